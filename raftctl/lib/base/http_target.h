/*
 * http_target.h - the target of an HTTP request (RFC 9112, 3.2).
 */
#ifndef RAFTCTL_LIB_BASE_HTTP_TARGET_H
#define RAFTCTL_LIB_BASE_HTTP_TARGET_H

#include <stddef.h>
#include <strings.h>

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
