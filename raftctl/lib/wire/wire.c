/*
 * wire.c - status codes and errors.
 */
#include "raftctl/lib/wire/wire.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/lib/base/text/utf8.h"

static const struct wire_status_info infos[] = {
    [WIRE_OK] = {"OK", 0, false},
    [WIRE_ABSENT] = {"ABSENT", 1, false},
    [WIRE_CONDITION] = {"CONDITION", 1, false},
    [WIRE_UNKNOWN] = {"UNKNOWN", 3, false},
    [WIRE_SESSION] = {"SESSION", 3, false},
    [WIRE_USAGE] = {"USAGE", 64, false},
    [WIRE_TOO_LARGE] = {"TOO_LARGE", 64, false},
    [WIRE_DATA] = {"DATA", 65, false},
    [WIRE_NO_LEADER] = {"NO_LEADER", 69, true},
    [WIRE_NO_QUORUM] = {"NO_QUORUM", 69, true},
    [WIRE_UNREACHABLE] = {"UNREACHABLE", 69, true},
    [WIRE_BUG] = {"BUG", 70, false},
    [WIRE_BUSY] = {"BUSY", 75, true},
    [WIRE_NOSPACE] = {"NOSPACE", 75, true},
    [WIRE_STOPPING] = {"STOPPING", 75, true},
    /* a retry would fail again: the client must request a newer revision */
    [WIRE_COMPACTED] = {"COMPACTED", 75, false},
    [WIRE_NOT_APPLIED] = {"NOT_APPLIED", 75, true},
    [WIRE_PROTOCOL_ERROR] = {"PROTOCOL", 76, false},
    [WIRE_METHOD] = {"METHOD", 76, false},
    [WIRE_DENIED] = {"DENIED", 77, false},
    [WIRE_TIMEOUT] = {"TIMEOUT", 124, false},
};
static_assert(sizeof(infos) / sizeof(infos[0]) == WIRE_STATUS_COUNT,
    "a row for each status");

const struct wire_status_info *
wire_status_info(enum wire_status status)
{
	if ((unsigned)status >= WIRE_STATUS_COUNT)
		status = WIRE_BUG;
	return &infos[status];
}

static bool
status_find(struct mp_span name, enum wire_status *status)
{
	for (unsigned i = 0; i < WIRE_STATUS_COUNT; i++)
		if (mp_span_eq(name, infos[i].name)) {
			*status = (enum wire_status)i;
			return true;
		}
	return false;
}

enum wire_status
wire_status_by_name(struct mp_span name)
{
	enum wire_status status = WIRE_BUG;

	(void)status_find(name, &status);
	return status;
}

enum wire_status
wire_fail(struct wire_error *e, enum wire_status status,
    enum wire_reason reason, const char *fmt, ...)
{
	va_list ap;

	*e = (struct wire_error){.status = status, .reason = reason};
	va_start(ap, fmt);
	(void)vsnprintf(e->message, sizeof(e->message), fmt, ap);
	va_end(ap);
	return status;
}

void
wire_copy_text(char *dst, size_t cap, const uint8_t *p, size_t len)
{
	size_t n, used = 0;
	uint32_t code;

	for (size_t i = 0; i < len; i += n) {
		n = utf8_decode(p + i, len - i, &code);
		if (used + (n == 0 ? 1 : n) >= cap)
			break;
		if (n == 0 || p[i] < 0x20 || p[i] == 0x7f) {
			dst[used++] = '?';
			n = 1;
		} else {
			memcpy(dst + used, p + i, n);
			used += n;
		}
	}
	dst[used] = '\0';
}

static void
put_text(struct mp_buf *b, const char *text, size_t cap, bool or_nil)
{
	char clean[sizeof(((struct wire_error *)0)->cause)];

	static_assert(
	    sizeof(clean) >= sizeof(((struct wire_error *)0)->message),
	    "every text of an error fits");
	wire_copy_text(
	    clean, sizeof(clean), (const uint8_t *)text, strnlen(text, cap));
	if (clean[0] == '\0' && or_nil)
		mp_put_nil(b);
	else
		mp_put_str(b, clean);
}

/*
 * Return true for an error METHOD whose text names an unknown method.  It is
 * sent without a reason, which the receiver derives from the text.
 */
static bool
is_reason_implied(const struct wire_error *e)
{
	return e->status == WIRE_METHOD &&
	       wire_reason_of_text(e->status, e->message) == e->reason;
}

void
wire_put_error(struct mp_buf *b, const struct wire_error *e, bool as_map)
{
	const struct wire_status_info *info = wire_status_info(e->status);
	const char *reason =
	    is_reason_implied(e) ? NULL : wire_reason_name(e->reason);
	const char *detail = wire_reason_detail(e->reason);
	char line[sizeof(e->message) + 32], clean[sizeof(line)];

	if (as_map) {
		mp_put_map(b, 5u + (reason != NULL) + (detail != NULL));
		mp_put_kv_str(b, "code", info->name);
		mp_put_str(b, "message");
		put_text(b, e->message, sizeof(e->message), false);
		mp_put_kv_bool(b, "retry", info->retry);
		mp_put_str(b, "leader");
		put_text(b, e->leader, sizeof(e->leader), true);
		mp_put_str(b, "cause");
		put_text(b, e->cause, sizeof(e->cause), true);
		if (reason != NULL)
			mp_put_kv_str(b, "reason", reason);
		if (detail != NULL)
			mp_put_kv_str(b, "detail", detail);
		return;
	}
	(void)snprintf(line, sizeof(line), "%s: %.*s", info->name,
	    (int)strnlen(e->message, sizeof(e->message)), e->message);
	wire_copy_text(
	    clean, sizeof(clean), (const uint8_t *)line, strlen(line));
	mp_put_array(b, 2);
	mp_put_u64(b, 0);
	mp_put_str(b, clean);
}

/* Read an error that has the form [n, "CODE: text"]. */
static bool
read_pair(struct mp_cur c, struct wire_error *e)
{
	struct mp_span text, name;
	const uint8_t *colon;
	size_t skip;
	uint32_t count;

	if (mp_read_array(&c, &count) < 0 || count != 2 || mp_skip(&c) < 0 ||
	    mp_read_bytes(&c, &text) < 0)
		return false;
	colon = text.len == 0 ? NULL : memchr(text.p, ':', text.len);
	name = colon == NULL ? text : mp_span(text.p, (size_t)(colon - text.p));
	if (!status_find(name, &e->status)) {
		/* The server is not raftd: keep the whole error text. */
		wire_copy_text(
		    e->message, sizeof(e->message), text.p, text.len);
		return true;
	}
	skip = name.len;
	if (colon != NULL)
		skip++;
	if (skip < text.len && text.p[skip] == ' ')
		skip++;
	wire_copy_text(
	    e->message, sizeof(e->message), text.p + skip, text.len - skip);
	return true;
}

static bool
read_map(struct mp_cur c, struct wire_error *e)
{
	struct mp_map m;
	struct mp_span code, message = {NULL, 0}, leader = {NULL, 0},
			     cause = {NULL, 0}, reason = {NULL, 0},
			     detail = {NULL, 0};

	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get_bytes(&m, "code", &code, SIZE_MAX) < 0 ||
	    mp_opt_bytes(&m, "message", &message, SIZE_MAX) < 0 ||
	    mp_opt_bytes(&m, "leader", &leader, SIZE_MAX) < 0 ||
	    mp_opt_bytes(&m, "cause", &cause, SIZE_MAX) < 0 ||
	    mp_opt_bytes(&m, "reason", &reason, SIZE_MAX) < 0 ||
	    mp_opt_bytes(&m, "detail", &detail, SIZE_MAX) < 0)
		return false;
	if (!status_find(code, &e->status) && message.len == 0)
		message = code;
	wire_copy_text(e->message, sizeof(e->message), message.p, message.len);
	wire_copy_text(e->leader, sizeof(e->leader), leader.p, leader.len);
	wire_copy_text(e->cause, sizeof(e->cause), cause.p, cause.len);
	e->reason = wire_reason_by_id(detail);
	if (e->reason == WIRE_REASON_NONE)
		e->reason = wire_reason_by_id(reason);
	return true;
}

static void
describe_unknown_error(struct mp_span raw, struct wire_error *e)
{
	struct mp_cur c = mp_cur_span(raw);
	struct mp_span text;
	size_t used;

	if (mp_read_bytes(&c, &text) == 0) {
		wire_copy_text(
		    e->message, sizeof(e->message), text.p, text.len);
		return;
	}
	used = (size_t)snprintf(e->message, sizeof(e->message),
	    "cannot decode the error response of %zu bytes:", raw.len);
	for (size_t i = 0; i < raw.len && i < 16; i++)
		used += (size_t)snprintf(e->message + used,
		    sizeof(e->message) - used, " %02x", raw.p[i]);
}

/* Return the reason of an error that was received, see is_reason_implied(). */
static enum wire_reason
complete_reason(const struct wire_error *e)
{
	return e->reason != WIRE_REASON_NONE
		   ? e->reason
		   : wire_reason_of_text(e->status, e->message);
}

void
wire_read_error(struct mp_span raw, struct wire_error *e)
{
	struct wire_error out;

	memset(&out, 0, sizeof(out));
	out.status = WIRE_BUG;
	if (!read_pair(mp_cur_span(raw), &out) &&
	    !read_map(mp_cur_span(raw), &out))
		describe_unknown_error(raw, &out);
	/* an error with the code OK is invalid */
	if (out.status == WIRE_OK)
		out.status = WIRE_BUG;
	out.reason = complete_reason(&out);
	*e = out;
}

const char *
wire_error_text(const struct wire_error *e, char text[WIRE_ERROR_TEXT_MAX])
{
	const char *message = e->message, *cause = e->cause;

	static_assert(
	    WIRE_ERROR_TEXT_MAX >= sizeof(e->message) + 2 + sizeof(e->cause),
	    "both fit");
	if (strstr(message, cause) != NULL)
		cause = "";
	else if (strstr(cause, message) != NULL)
		message = "";
	(void)snprintf(text, WIRE_ERROR_TEXT_MAX, "%s%s%s", message,
	    message[0] != '\0' && cause[0] != '\0' ? ": " : "", cause);
	return text;
}
