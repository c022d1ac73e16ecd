/*
 * http_target.h - the target of an HTTP request (RFC 9112, 3.2).
 */
#ifndef RAFTCTL_LIB_BASE_HTTP_TARGET_H
#define RAFTCTL_LIB_BASE_HTTP_TARGET_H

#include <stddef.h>
#include <string.h>
#include <strings.h>

/*
 * Parse the part of a request line after the method and its space: TARGET SP
 * HTTP/1.x.  `end` is the end of the line, without the line terminator.  Return
 * the length of the target, or 0 if the text has another form.
 */
static inline size_t
http_target_len(const char *target, const char *end)
{
	const char *last = target;

	while (last != end && *last > ' ' && *last < 0x7f)
		last++;
	if (end - last != 9 || memcmp(last, " HTTP/1.", 8) != 0 ||
	    last[8] < '0' || last[8] > '9')
		return 0;
	return (size_t)(last - target);
}

/*
 * Return the length of "http://HOST:PORT" or "https://HOST:PORT" at the start
 * of a target.  Return 0 if the target is not such a URL.  Clients send whole
 * URLs to proxies, and servers must accept this form, too.
 */
static inline size_t
http_origin_len(const char *target, size_t len)
{
	size_t n = len > 7 && strncasecmp(target, "http://", 7) == 0	? 7
		   : len > 8 && strncasecmp(target, "https://", 8) == 0 ? 8
									: 0;

	while (n > 0 && n < len && target[n] != '/' && target[n] != '?')
		n++;
	return n;
}

#endif
