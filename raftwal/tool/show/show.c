/*
 * show.c - print records as text and as JSON.
 */
#include "raftwal/tool/show/show.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/text/hex.h"
#include "raftctl/lib/base/text/utf8.h"
#include "raftctl/lib/wire/mp.h"
#include "raftctl/lib/wire/wire.h"

#include "raftwal/file/bytes.h"
#include "raftwal/repair/directory_info.h"

#define JSON_INT_MAX (UINT64_C(1) << 53) /* largest exact integer in jq */
/* Maximum number of characters of a key or value in one-line output. */
#define WORD_LEN_MAX 40

/*
 * Return true for the command that raises the feature level of the cluster.
 * The servers write this command themselves, without a client request.
 */
static bool
is_level(const struct record *r)
{
	static const char method[] = "\xa5"
				     "rules";

	return r->payload != NULL && r->len >= sizeof(method) - 1 &&
	       memcmp(r->payload, method, sizeof(method) - 1) == 0;
}

const char *
show_kind(const struct record *r)
{
	switch (r->kind) {
	case RECORD_NOOP:
		return "noop";
	case RECORD_COMMAND:
		return is_level(r) ? "level" : "entry";
	case RECORD_CONFIG:
		return "config";
	case RECORD_STATE:
		return "state";
	case RECORD_PEER:
		return "peer";
	case RECORD_DAMAGE:
		return "damage";
	case RECORD_COMMIT:
		return "commit";
	case RECORD_START:
		return "start";
	case RECORD_RESET:
		return "reset";
	case RECORD_INVALID:
		break;
	}
	return "unknown";
}

/* ---- operations -------------------------------------------------------- */

struct command {
	struct mp_span method;
	struct mp_span params; /* one value, checked by mp_scan() */
};

static int
command_read(const struct record *r, struct command *out)
{
	struct mp_cur c = mp_cur(r->payload, r->len);
	struct mp_scan scan;
	struct command cmd;
	size_t len;

	/* A stream.copy can have more objects than a request. */
	mp_scan_init(&scan, r->len, r->len);
	if (mp_read_bytes(&c, &cmd.method) < 0 ||
	    mp_read_raw(&c, &cmd.params) < 0 ||
	    mp_scan_feed(&scan, cmd.params.p, cmd.params.len, &len) != 1)
		return -EPROTO;
	*out = cmd;
	return 0;
}

/* For "put" and "delete", show the key and the value as separate members. */
static void
write_command(struct jsonwriter *w, const struct command *cmd)
{
	struct mp_cur c = mp_cur_span(cmd->params);
	struct mp_span b;
	uint32_t n = 0;
	bool put = mp_span_eq(cmd->method, "put");

	jsonwriter_bytes(w, "method", cmd->method, OUTPUT_AUTO);
	if ((!put && !mp_span_eq(cmd->method, "delete")) ||
	    mp_read_array(&c, &n) < 0 || n < (put ? 2 : 1) ||
	    mp_read_bytes(&c, &b) < 0) {
		c = mp_cur_span(cmd->params);
		(void)jsonwriter_value(w, "params", &c);
		return;
	}
	jsonwriter_bytes(w, "key", b, w->encoding);
	n--;
	if (put) {
		if (mp_read_bytes(&c, &b) == 0)
			jsonwriter_bytes(w, "value", b, w->encoding);
		else
			(void)jsonwriter_value(w, "value", &c);
		n--;
	}
	if (n > 0)
		(void)jsonwriter_value(w, "options", &c);
}

static void
write_peer(struct jsonwriter *w, const struct record *r)
{
	char uuid[33];

	jsonwriter_u64(w, "id", get_le64(r->payload));
	jsonwriter_u64(w, "boot", get_le64(r->payload + 8));
	jsonwriter_string(w, "uuid", hex_encode(r->payload + 16, 16, uuid));
	if (r->len < 56)
		return;
	jsonwriter_u64(w, "nonce", get_le64(r->payload + 32));
	jsonwriter_u64(w, "acked_term", get_le64(r->payload + 40));
	jsonwriter_u64(w, "acked", get_le64(r->payload + 48));
}

static void
write_number(struct jsonwriter *w, const char *name, uint64_t n, bool is_null)
{
	if (is_null)
		jsonwriter_null(w, name);
	else
		jsonwriter_u64(w, name, n);
}

/* Write the members of an operation, or nothing if its payload is invalid. */
static void
write_op(struct jsonwriter *w, const struct record *r)
{
	const uint64_t n = r->len >= 8 ? get_le64(r->payload) : 0;
	struct mp_cur c = mp_cur(r->payload, r->len);
	struct command cmd;

	switch (r->kind) {
	case RECORD_COMMAND:
		if (command_read(r, &cmd) == 0)
			write_command(w, &cmd);
		break;
	case RECORD_CONFIG:
		if (mp_scan(r->payload, r->len) == 0)
			(void)jsonwriter_value(w, "config", &c);
		break;
	case RECORD_STATE:
		if (r->len == 8)
			write_number(w, "vote", n, n == 0);
		break;
	case RECORD_COMMIT:
		if (r->len >= 8)
			jsonwriter_u64(w, "commit", n);
		break;
	case RECORD_START:
	case RECORD_RESET:
		if (r->len >= 8)
			jsonwriter_u64(w, "prev", n);
		break;
	case RECORD_DAMAGE:
		if (r->len == 8)
			write_number(w, "last_known", n, n == UINT64_MAX);
		break;
	case RECORD_PEER:
		if (r->len == 32 || r->len == 56)
			write_peer(w, r);
		break;
	case RECORD_NOOP:
	case RECORD_INVALID:
		break;
	}
}

void
show_op(struct jsonwriter *w, const struct record *r)
{
	size_t empty_len;

	if (r->payload == NULL) {
		jsonwriter_null(w, "op");
		return;
	}
	jsonwriter_begin(w, "op");
	empty_len = w->text.len;
	write_op(w, r);
	if (w->text.len == empty_len && r->kind != RECORD_NOOP)
		jsonwriter_bytes(w, "payload", mp_span(r->payload, r->len),
		    w->encoding == OUTPUT_AUTO ? OUTPUT_BASE64 : w->encoding);
	jsonwriter_raw(w, "}");
}

void
show_time(struct jsonwriter *w, uint64_t ms)
{
	write_number(w, "time_ms", ms, ms == 0 || ms >= JSON_INT_MAX);
}

void
show_record(struct jsonwriter *w, const struct wal_place *p,
    const struct record *r, uint64_t time_ms)
{
	jsonwriter_string(w, "file", p->file);
	jsonwriter_u64(w, "offset", p->offset);
	jsonwriter_u64(w, "len", p->len);
	jsonwriter_u64(w, "group", r->group);
	jsonwriter_string(w, "kind", show_kind(r));
	jsonwriter_u64(w, "index", r->index);
	jsonwriter_u64(w, "term", r->term);
	jsonwriter_u64(w, "stamp", r->stamp);
	show_time(w, time_ms);
	jsonwriter_string(w, "checksum", p->checksum_ok ? "ok" : "bad");
	jsonwriter_bool(w, "hidden", p->hidden);
	show_op(w, r);
}

/* ---- one line ---------------------------------------------------------- */

struct line {
	char *buf;
	size_t size, len;
	bool is_terminal;
};

static void
line_add(struct line *l, const char *text, size_t len)
{
	for (size_t i = 0; i < len && l->len + 1 < l->size; i++)
		l->buf[l->len++] =
		    text[i] >= ' ' && text[i] < 127 ? text[i] : '.';
	l->buf[l->len] = '\0';
}

/* Add as many whole characters as fit, and escape all other bytes. */
static void
line_escaped(struct line *l, struct mp_span b)
{
	const size_t escape_len = strlen("\\xff");

	for (size_t i = 0, n; i < b.len && l->len + escape_len < l->size;
	     i += n == 0 ? 1 : n) {
		n = utf8_printable_len(b.p + i, b.len - i);
		if (n == 0)
			(void)snprintf(
			    l->buf + l->len, escape_len + 1, "\\x%02x", b.p[i]);
		memcpy(l->buf + l->len, b.p + i, n);
		l->len += n == 0 ? escape_len : n;
		l->buf[l->len] = '\0';
	}
}

static void
line_word(struct line *l, struct mp_span b)
{
	char head[WORD_LEN_MAX];
	size_t n = b.len < sizeof(head) ? b.len : sizeof(head);

	if (l->is_terminal && b.len > 0) {
		line_add(l, " ", 1);
		line_escaped(l, b);
		return;
	}
	memcpy(head, b.len == 0 ? (const void *)"" : b.p, n);
	line_add(l, " ", 1);
	line_add(l, b.len == 0 ? "''" : head, b.len == 0 ? 2 : n);
	if (b.len > n) {
		char more[32];
		int k = snprintf(more, sizeof(more), "...(%zu)", b.len);

		line_add(l, more, (size_t)k);
	}
}

static void
line_text(struct line *l, const char *text)
{
	line_add(l, text, strlen(text));
}

static void
line_number(struct line *l, const char *before, uint64_t n)
{
	char text[24];

	line_text(l, before);
	(void)snprintf(text, sizeof(text), "%" PRIu64, n);
	line_text(l, text);
}

/*
 * Print the ids of the members whose `voter` field has any of `bits` set.  If
 * `bits` is 0, print the learners.
 */
static void
line_ids(struct line *l, const char *title, const json_t *members, int bits)
{
	const json_t *m;
	size_t i;

	json_array_foreach(members, i, m)
	{
		json_int_t voter =
		    json_integer_value(json_object_get(m, "voter"));

		if (bits == 0 ? voter != 0 : (voter & bits) == 0)
			continue;
		line_number(l, title,
		    (uint64_t)json_integer_value(json_object_get(m, "id")));
		title = ",";
	}
}

/*
 * Print a configuration, such as "voters 1,2,3, learners 4" or "joint: old
 * voters 1,2,3, new voters 1,2,4".
 */
static void
line_config(struct line *l, struct mp_span payload)
{
	json_t *config = directory_info_config(payload);
	const json_t *members = json_object_get(config, "members");

	if (config == NULL) {
		line_text(l, "invalid configuration");
	} else if (json_is_true(json_object_get(config, "joint"))) {
		line_ids(l, "joint: old voters ", members, 2);
		line_ids(l, ", new voters ", members, 1);
	} else {
		line_ids(l, "voters ", members, 1);
	}
	line_ids(l, ", learners ", members, 0);
	json_decref(config);
}

/* Add the parameters as JSON, for a command such as a transaction. */
static void
line_params(struct line *l, struct mp_span params)
{
	struct mp_cur c = mp_cur_span(params);
	struct jsonwriter w = {.is_verbatim = true};

	if (jsonwriter_value(&w, NULL, &c) == 0 && !w.text.failed)
		line_word(l, mp_span(w.text.data, w.text.len));
	mp_buf_release(&w.text);
}

static void
line_command(struct line *l, const struct command *cmd)
{
	struct mp_cur c = mp_cur_span(cmd->params);
	struct mp_span b;
	uint32_t i, n;

	line_add(l, (const char *)cmd->method.p, cmd->method.len);
	if (mp_read_array(&c, &n) < 0)
		return;
	for (i = 0; i < n && mp_read_bytes(&c, &b) == 0; i++)
		line_word(l, b);
	if (l->is_terminal && i == 0 && n > 0)
		line_params(l, cmd->params);
}

static void
line_record(struct line *l, const struct record *r)
{
	struct command cmd;
	char text[64];
	int k = 0;

	if (r->kind == RECORD_COMMAND && command_read(r, &cmd) == 0) {
		line_command(l, &cmd);
		return;
	}
	if (r->kind == RECORD_CONFIG) {
		line_config(l, mp_span(r->payload, r->len));
		return;
	}
	if ((r->kind == RECORD_START || r->kind == RECORD_RESET) &&
	    r->len > 16) {
		line_number(l, "index ", get_le64(r->payload));
		line_text(l, ", ");
		line_config(l, mp_span(r->payload + 16, r->len - 16));
		return;
	}
	if (r->kind == RECORD_PEER && r->len >= 16) {
		line_number(l, "server ", get_le64(r->payload));
		line_number(l, ", boot ", get_le64(r->payload + 8));
		return;
	}
	if ((r->len == 8 && r->kind != RECORD_COMMAND) ||
	    (r->len > 8 && record_has_number(r->kind)))
		k = snprintf(text, sizeof(text), "%s %" PRIu64,
		    r->kind == RECORD_STATE ? "vote" : "index",
		    get_le64(r->payload));
	else
		k = snprintf(text, sizeof(text), "%" PRIu32 " bytes", r->len);
	line_add(l, text, (size_t)k);
}

void
show_op_line(const struct record *r, char *buf, size_t size)
{
	struct line l = {buf, size, 0, false};

	buf[0] = '\0';
	if (r->payload != NULL && size >= 2)
		line_record(&l, r);
}

void
show_op_for_terminal(const struct record *r, char *buf, size_t size)
{
	struct line l = {buf, size, 0, true};

	buf[0] = '\0';
	if (r->kind != RECORD_COMMAND || r->payload == NULL)
		line_text(&l, show_kind(r));
	if (r->payload == NULL || r->kind == RECORD_NOOP)
		return;
	if (l.len > 0)
		line_text(&l, ": ");
	line_record(&l, r);
}
