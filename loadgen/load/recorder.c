/*
 * recorder.c - write a history of operations.
 */
#include "loadgen/load/recorder.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/base/text/base64.h"

struct recorder {
	int fd;
	int error;
	uint64_t index;
	size_t len;
	char buffer[RECORDER_BUFFER];
};

static const char *const types[] = {"invoke", "ok", "fail", "info"};

int
recorder_open(const char *path, struct recorder **out)
{
	struct recorder *r = malloc(sizeof(*r));

	if (r == NULL)
		return -ENOMEM;
	r->fd =
	    strcmp(path, "-") == 0
		? fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0)
		: open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0666);
	if (r->fd < 0) {
		int error = -errno;

		free(r);
		return error;
	}
	r->error = 0;
	r->index = 0;
	r->len = 0;
	*out = r;
	return 0;
}

static void
flush_buffer(struct recorder *r)
{
	size_t done = 0;
	ssize_t n;

	while (done < r->len && r->error == 0) {
		n = write(r->fd, r->buffer + done, r->len - done);
		if (n > 0)
			done += (size_t)n;
		else if (n < 0 && errno != EINTR)
			r->error = -errno;
	}
	r->len = 0;
}

static void
append_data(struct recorder *r, const void *data, size_t len)
{
	const char *p = data;
	size_t n;

	while (len > 0) {
		if (r->len == sizeof(r->buffer))
			flush_buffer(r);
		n = sizeof(r->buffer) - r->len;
		if (n > len)
			n = len;
		memcpy(r->buffer + r->len, p, n);
		r->len += n;
		p += n;
		len -= n;
	}
}

static void
append_text(struct recorder *r, const char *s)
{
	append_data(r, s, strlen(s));
}

static void
append_number(struct recorder *r, uint64_t v)
{
	char digits[20];
	size_t i = sizeof(digits);

	do {
		digits[--i] = (char)('0' + v % 10);
		v /= 10;
	} while (v > 0);
	append_data(r, digits + i, sizeof(digits) - i);
}

/* Return true if JSON needs no escapes for this string. */
static bool
is_plain(struct mp_span s)
{
	size_t i;

	for (i = 0; i < s.len; i++)
		if (s.p[i] < ' ' || s.p[i] > '~' || s.p[i] == '"' ||
		    s.p[i] == '\\')
			return false;
	return true;
}

static void
append_base64(struct recorder *r, struct mp_span s)
{
	/* Each piece has a multiple of 3 bytes, so only the last is padded. */
	enum { PIECE_LEN = 3 * 64 };
	char text[BASE64_LEN(PIECE_LEN)];
	size_t i, n;

	for (i = 0; i < s.len; i += n) {
		n = s.len - i < PIECE_LEN ? s.len - i : PIECE_LEN;
		base64_encode(s.p + i, n, text);
		append_data(r, text, BASE64_LEN(n));
	}
}

static void
append_string(struct recorder *r, struct mp_span s, bool plain)
{
	append_data(r, "\"", 1);
	if (plain)
		append_data(r, s.p, s.len);
	else
		append_base64(r, s);
	append_data(r, "\"", 1);
}

static void
append_value(struct recorder *r, const struct record_line *l)
{
	bool plain = is_plain(l->value[0]);

	if (l->kind == RECORD_PAIR)
		plain = plain && is_plain(l->value[1]);
	append_text(r, plain ? ",\"value\":" : ",\"value_b64\":");
	if (l->kind == RECORD_PAIR)
		append_data(r, "[", 1);
	append_string(r, l->value[0], plain);
	if (l->kind == RECORD_PAIR) {
		append_data(r, ",", 1);
		append_string(r, l->value[1], plain);
		append_data(r, "]", 1);
	}
}

void
recorder_write(struct recorder *r, const struct record_line *l)
{
	append_text(r, "{\"index\":");
	append_number(r, r->index++);
	append_text(r, ",\"time\":");
	append_number(r, l->time_ns);
	append_text(r, ",\"process\":");
	append_number(r, l->process);
	append_text(r, ",\"type\":\"");
	append_text(r, types[l->type]);
	append_text(r, "\",\"f\":\"");
	append_text(r, l->f);
	append_text(r, "\",\"key\":\"");
	append_text(r, l->key);
	append_data(r, "\"", 1);
	if (l->kind == RECORD_NULL)
		append_text(r, ",\"value\":null");
	else if (l->kind != RECORD_NO_VALUE)
		append_value(r, l);
	if (l->not_swapped)
		append_text(r, ",\"swapped\":false");
	if (l->rev != 0) {
		append_text(r, ",\"rev\":");
		append_number(r, l->rev);
	}
	append_data(r, "}\n", 2);
}

/* ---- requests and responses --------------------------------------------- */

static void
append_event(struct recorder *r, uint64_t process, uint64_t time_ns,
    enum record_type type)
{
	append_text(r, "{\"index\":");
	append_number(r, r->index++);
	append_text(r, ",\"time\":");
	append_number(r, time_ns);
	append_text(r, ",\"process\":");
	append_number(r, process);
	append_text(r, ",\"type\":\"");
	append_text(r, types[type]);
	append_data(r, "\"", 1);
}

static void append_json(struct recorder *, struct mp_cur *);

/* Write the pairs of a map or the items of an array. */
static void
append_items(struct recorder *r, struct mp_cur *c, uint32_t n, bool is_map)
{
	uint32_t i;

	append_data(r, is_map ? "{" : "[", 1);
	for (i = 0; i < n; i++) {
		if (i > 0)
			append_data(r, ",", 1);
		append_json(r, c);
		if (!is_map)
			continue;
		append_data(r, ":", 1);
		append_json(r, c);
	}
	append_data(r, is_map ? "}" : "]", 1);
}

static void
append_bytes(struct recorder *r, struct mp_span s)
{
	bool plain = is_plain(s);

	if (!plain)
		append_text(r, "{\"b64\":");
	append_string(r, s, plain);
	if (!plain)
		append_data(r, "}", 1);
}

/*
 * Write a value as JSON.  The depth of this recursion is limited, because
 * frame_next() refuses messages with too many levels.
 */
static void
append_json(struct recorder *r, struct mp_cur *c)
{
	struct mp_span s;
	uint64_t u = 0;
	uint32_t n = 0;
	bool b = false;

	switch (mp_peek(c)) {
	case MP_BOOL:
		(void)mp_read_bool(c, &b);
		append_text(r, b ? "true" : "false");
		return;
	case MP_UINT:
		(void)mp_read_u64(c, &u);
		append_number(r, u);
		return;
	case MP_STR:
	case MP_BIN:
		if (mp_read_bytes(c, &s) == 0)
			append_bytes(r, s);
		return;
	case MP_ARRAY:
		(void)mp_read_array(c, &n);
		append_items(r, c, n, false);
		return;
	case MP_MAP:
		(void)mp_read_map(c, &n);
		append_items(r, c, n, true);
		return;
	/* the value must be nil, because requests and responses contain no
	 * negative numbers or fractions */
	default:
		(void)mp_skip(c);
		append_text(r, "null");
	}
}

void
recorder_request(struct recorder *r, uint64_t process, uint64_t time_ns,
    struct mp_span request)
{
	struct mp_cur c = mp_cur_span(request);
	uint32_t n;

	append_event(r, process, time_ns, RECORD_INVOKE);
	(void)mp_read_array(&c, &n);
	(void)mp_skip(&c);
	(void)mp_skip(&c);
	append_text(r, ",\"method\":");
	append_json(r, &c);
	append_text(r, ",\"params\":");
	append_json(r, &c);
	append_data(r, "}\n", 2);
}

void
recorder_result(struct recorder *r, uint64_t process, uint64_t time_ns,
    struct mp_span result)
{
	struct mp_cur c = mp_cur_span(result);

	append_event(r, process, time_ns, RECORD_OK);
	append_text(r, ",\"result\":");
	append_json(r, &c);
	append_data(r, "}\n", 2);
}

void
recorder_end(struct recorder *r, uint64_t process, uint64_t time_ns,
    enum record_type type)
{
	append_event(r, process, time_ns, type);
	append_data(r, "}\n", 2);
}

int
recorder_close(struct recorder *r)
{
	int error;

	if (r == NULL)
		return 0;
	flush_buffer(r);
	error = r->error;
	if (close(r->fd) < 0 && error == 0)
		error = -errno;
	free(r);
	return error;
}
