/*
 * args.c - format the errors that the state machines return for requests.
 */
#include "raftd/fsm/args.h"

#include <assert.h>
#include <stdarg.h>
#include <string.h>

struct text {
	char *at;
	size_t left;
};

static void
text_put(struct text *t, const char *s, size_t len)
{
	if (len > t->left)
		len = t->left;
	memcpy(t->at, s, len);
	t->at += len;
	t->left -= len;
}

static void
text_put_number(struct text *t, unsigned long long v)
{
	char digits[20];
	size_t i = sizeof(digits);

	do {
		digits[--i] = (char)('0' + v % 10);
		v /= 10;
	} while (v > 0);
	text_put(t, digits + i, sizeof(digits) - i);
}

/*
 * Append bytes from a client to the text.  Replace each character that is not
 * printable ASCII by '?'.
 */
static void
text_put_bytes(struct text *t, const char *s, size_t len)
{
	size_t i;

	for (i = 0; i < len; i++)
		text_put(t, s[i] >= ' ' && s[i] <= '~' ? s + i : "?", 1);
}

/*
 * Format a text with a subset of printf: %s %.*s %u %zu %llu.  A state machine
 * does not use stdio, because stdio output may depend on the locale.
 */
static void
text_format(struct text *t, const char *fmt, va_list ap)
{
	size_t len;

	for (; *fmt != '\0'; fmt++) {
		if (*fmt != '%') {
			text_put(t, fmt, 1);
		} else if (*++fmt == 's') {
			const char *s = va_arg(ap, const char *);

			text_put(t, s, strlen(s));
		} else if (*fmt == '.') {
			fmt += 2;
			len = (size_t)va_arg(ap, int);
			text_put_bytes(t, va_arg(ap, const char *), len);
		} else if (*fmt == 'u') {
			text_put_number(t, va_arg(ap, unsigned));
		} else if (*fmt == 'z') {
			fmt++;
			text_put_number(t, va_arg(ap, size_t));
		} else {
			assert(*fmt == 'l');
			fmt += 2;
			text_put_number(t, va_arg(ap, unsigned long long));
		}
	}
}

static void
set_error(struct wire_error *err, enum wire_status status,
    enum wire_reason reason, const char *fmt, va_list ap)
{
	struct text t;

	if (err == NULL)
		return;
	memset(err, 0, sizeof(*err));
	err->status = status;
	err->reason = reason;
	t.at = err->message;
	t.left = sizeof(err->message) - 1;
	text_format(&t, fmt, ap);
}

enum wire_status
kvargs_fail(
    struct wire_error *err, enum wire_status status, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	set_error(err, status, WIRE_REASON_NONE, fmt, ap);
	va_end(ap);
	return status;
}

enum wire_status
kvargs_fail_for(struct wire_error *err, enum wire_status status,
    enum wire_reason reason, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	set_error(err, status, reason, fmt, ap);
	va_end(ap);
	return status;
}

enum wire_status
kvargs_no_memory(struct wire_error *err)
{
	return kvargs_fail(err, WIRE_BUG, "out of memory");
}
