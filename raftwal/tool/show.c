/*
 * show.c - print records as text and as JSON.
 */
#include "raftwal/tool/show.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/jsontext.h"
#include "raftctl/lib/wire/mp.h"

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

/* ---- JSON -------------------------------------------------------------- */

/*
 * Encode bytes as a JSON string.  *suffix names the encoding, and the caller
 * appends it to the JSON key.
 */
static json_t *
encode_bytes(
    const uint8_t *p, size_t len, enum show_encoding how, const char **suffix)
{
	json_t *s;

	*suffix = "";
	if (how == SHOW_AUTO) {
		/* NULL if the bytes are not valid UTF-8 */
		s = json_stringn(p == NULL ? "" : (const char *)p, len);
		if (s != NULL)
			return s;
	}
	*suffix = how == SHOW_HEX ? "_hex" : "_b64";
	return how == SHOW_HEX ? jsontext_hex(p, len) : jsontext_base64(p, len);
}

int
show_bytes(json_t *object, const char *key, const uint8_t *p, size_t len,
    enum show_encoding how)
{
	const char *suffix;
	char name[64];
	json_t *s = encode_bytes(p, len, how, &suffix);

	(void)snprintf(name, sizeof(name), "%s%s", key, suffix);
	return json_object_set_new(object, name, s);
}

static json_t *
number_json(uint64_t n)
{
	char text[24];

	if (n <= JSON_INT_MAX)
		return json_integer((json_int_t)n);
	(void)snprintf(text, sizeof(text), "%" PRIu64, n);
	return json_string(text);
}

static json_t *value_json(struct mp_cur *, enum show_encoding);

/*
 * Encode bytes that have no JSON key, such as an array element.  There is no
 * key suffix to name the encoding, so wrap base64 or hex in an object such as
 * {"b64": ...}.
 */
static json_t *
bytes_json(struct mp_span b, enum show_encoding how)
{
	const char *suffix;
	json_t *s = encode_bytes(b.p, b.len, how, &suffix);

	return *suffix == '\0' ? s : json_pack("{s:o}", suffix + 1, s);
}

static json_t *
array_json(struct mp_cur *c, enum show_encoding how)
{
	json_t *a = json_array();
	uint32_t n;

	if (mp_read_array(c, &n) < 0)
		n = 0;
	for (uint32_t i = 0; i < n && a != NULL; i++)
		if (json_array_append_new(a, value_json(c, how)) < 0) {
			json_decref(a);
			return NULL;
		}
	return a;
}

static json_t *
map_json(struct mp_cur *c, enum show_encoding how)
{
	json_t *o = json_object();
	uint32_t n;

	if (mp_read_map(c, &n) < 0)
		n = 0;
	for (uint32_t i = 0; i < n && o != NULL; i++) {
		struct mp_span k = {0};
		char key[128] = "";

		if (mp_read_bytes(c, &k) < 0)
			(void)mp_skip(c);
		/* Keys in raftkit's own maps are short.  Longer ones are
		 * truncated. */
		for (size_t x = 0; x < k.len && x < sizeof(key) - 1; x++)
			key[x] =
			    k.p[x] >= ' ' && k.p[x] < 127 ? (char)k.p[x] : '?';
		if (json_object_set_new(o, key, value_json(c, how)) < 0) {
			json_decref(o);
			return NULL;
		}
	}
	return o;
}

/*
 * Convert any MessagePack value to JSON.  mp_scan() has already validated the
 * value and its nesting depth.
 */
static json_t *
value_json(struct mp_cur *c, enum show_encoding how)
{
	struct mp_span b;
	uint64_t u;
	int64_t i;
	double d;
	bool truth;

	switch (mp_peek(c)) {
	case MP_BOOL:
		return mp_read_bool(c, &truth) < 0 ? NULL : json_boolean(truth);
	case MP_UINT:
		return mp_read_u64(c, &u) < 0 ? NULL : number_json(u);
	case MP_INT:
		return mp_read_i64(c, &i) < 0 ? NULL : json_integer(i);
	case MP_FLOAT:
		if (mp_read_double(c, &d) < 0)
			return NULL;
		return d - d == 0 ? json_real(d) : json_null();
	case MP_STR:
	case MP_BIN:
		return mp_read_bytes(c, &b) < 0 ? NULL : bytes_json(b, how);
	case MP_ARRAY:
		return array_json(c, how);
	case MP_MAP:
		return map_json(c, how);
	default:
		(void)mp_skip(c);
		return json_null();
	}
}

json_t *
show_value(struct mp_cur *c, enum show_encoding how)
{
	return value_json(c, how);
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

/*
 * Convert a command to JSON.  For "put" and "delete", show the key and the
 * value as separate fields.
 */
static json_t *
command_json(const struct command *cmd, enum show_encoding how)
{
	struct mp_cur c = mp_cur_span(cmd->params);
	json_t *op = json_object();
	struct mp_span b;
	uint32_t n = 0;
	bool put = mp_span_eq(cmd->method, "put");

	show_bytes(op, "method", cmd->method.p, cmd->method.len, SHOW_AUTO);
	if ((!put && !mp_span_eq(cmd->method, "delete")) ||
	    mp_read_array(&c, &n) < 0 || n < (put ? 2 : 1) ||
	    mp_read_bytes(&c, &b) < 0) {
		c = mp_cur_span(cmd->params);
		json_object_set_new(op, "params", value_json(&c, how));
		return op;
	}
	show_bytes(op, "key", b.p, b.len, how);
	n--;
	if (put) {
		if (mp_read_bytes(&c, &b) == 0)
			show_bytes(op, "value", b.p, b.len, how);
		else
			json_object_set_new(op, "value", value_json(&c, how));
		n--;
	}
	if (n > 0)
		json_object_set_new(op, "options", value_json(&c, how));
	return op;
}

static json_t *
peer_json(const struct record *r)
{
	json_t *op =
	    json_pack("{s:o,s:o,s:o}", "id", number_json(get_le64(r->payload)),
		"boot", number_json(get_le64(r->payload + 8)), "uuid",
		jsontext_hex(r->payload + 16, 16));

	if (r->len < 56)
		return op;
	(void)json_object_set_new(
	    op, "nonce", number_json(get_le64(r->payload + 32)));
	(void)json_object_set_new(
	    op, "acked_term", number_json(get_le64(r->payload + 40)));
	(void)json_object_set_new(
	    op, "acked", number_json(get_le64(r->payload + 48)));
	return op;
}

static json_t *
config_json(const struct record *r, enum show_encoding how)
{
	struct mp_cur c = mp_cur(r->payload, r->len);

	if (mp_scan(r->payload, r->len) < 0)
		return NULL;
	return json_pack("{s:o}", "config", value_json(&c, how));
}

json_t *
show_op(const struct record *r, enum show_encoding how)
{
	struct command cmd;
	json_t *op = NULL;
	uint64_t n;

	if (r->payload == NULL)
		return json_null();
	n = r->len >= 8 ? get_le64(r->payload) : 0;
	switch (r->kind) {
	case RECORD_NOOP:
		op = json_object();
		break;
	case RECORD_COMMAND:
		if (command_read(r, &cmd) == 0)
			op = command_json(&cmd, how);
		break;
	case RECORD_CONFIG:
		op = config_json(r, how);
		break;
	case RECORD_STATE:
		if (r->len == 8)
			op = json_pack("{s:o}", "vote",
			    n == 0 ? json_null() : number_json(n));
		break;
	case RECORD_COMMIT:
		if (r->len >= 8)
			op = json_pack("{s:o}", "commit", number_json(n));
		break;
	case RECORD_START:
	case RECORD_RESET:
		if (r->len >= 8)
			op = json_pack(
			    "{s:o}", "prev", number_json(get_le64(r->payload)));
		break;
	case RECORD_DAMAGE:
		if (r->len == 8)
			op = json_pack("{s:o}", "last_known",
			    n == UINT64_MAX ? json_null() : number_json(n));
		break;
	case RECORD_PEER:
		if (r->len == 32 || r->len == 56)
			op = peer_json(r);
		break;
	case RECORD_INVALID:
		break;
	}
	if (op == NULL) {
		op = json_object();
		show_bytes(op, "payload", r->payload, r->len,
		    how == SHOW_AUTO ? SHOW_BASE64 : how);
	}
	return op;
}

json_t *
show_record(const struct wal_place *p, const struct record *r, json_t *time_ms,
    enum show_encoding how)
{
	return json_pack("{s:s,s:o,s:o,s:o,s:s,s:o,s:o,s:o,s:o,s:s,s:b,s:o}",
	    "file", p->file, "offset", number_json(p->offset), "len",
	    number_json(p->len), "group", number_json(r->group), "kind",
	    show_kind(r), "index", number_json(r->index), "term",
	    number_json(r->term), "stamp", number_json(r->stamp), "time_ms",
	    time_ms, "checksum", p->checksum_ok ? "ok" : "bad", "hidden",
	    p->hidden, "op", show_op(r, how));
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

/* Return the length of the first character if it is printable UTF-8, or 0. */
static size_t
printable_len(const uint8_t *p, size_t len)
{
	const size_t n = *p >= 0xf0 ? 4 : *p >= 0xe0 ? 3 : 2;
	json_t *valid;

	if (*p < 0x80)
		return *p >= ' ' && *p < 127;
	if (n > len || (*p == 0xc2 && p[1] < 0xa0))
		return 0;
	valid = json_stringn((const char *)p, n);
	if (valid == NULL)
		return 0;
	json_decref(valid);
	return n;
}

/* Add as many whole characters as fit, and escape all other bytes. */
static void
line_escaped(struct line *l, struct mp_span b)
{
	const size_t escape_len = strlen("\\xff");

	for (size_t i = 0, n; i < b.len && l->len + escape_len < l->size;
	     i += n == 0 ? 1 : n) {
		n = printable_len(b.p + i, b.len - i);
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
	json_t *j = value_json(&c, SHOW_AUTO);
	char *text = json_dumps(j, JSON_COMPACT);

	if (text != NULL)
		line_word(l, mp_span(text, strlen(text)));
	free(text);
	json_decref(j);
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
