/*
 * errtext.h - a readable description of an error, such as "segment 12 offset
 * 4096: checksum".  Library functions that return -errno take an optional
 * struct errtext.
 */
#ifndef RAFTCTL_LIB_BASE_ERRTEXT_H
#define RAFTCTL_LIB_BASE_ERRTEXT_H

#include <stdarg.h>
#include <stdio.h>

struct errtext {
	char text[256];
};

/*
 * Format a text into et, which can be NULL, and return err.  This allows
 * `return errtext(et, -EBADMSG, "...")`.
 */
static inline __attribute__((format(printf, 3, 4))) int
errtext(struct errtext *et, int err, const char *fmt, ...)
{
	va_list ap;

	if (et != NULL) {
		va_start(ap, fmt);
		(void)vsnprintf(et->text, sizeof(et->text), fmt, ap);
		va_end(ap);
	}
	return err;
}

#endif
