/*
 * http1.h - parse the request line and headers of an HTTP/1.1 request.
 */
#ifndef RAFTD_GATEWAY_HTTP_HTTP1_H
#define RAFTD_GATEWAY_HTTP_HTTP1_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct http1_head {
	char method[16];
	const char *target; /* points into the parsed text */
	size_t target_len;
	size_t len;	 /* length of the request line and all headers */
	uint64_t length; /* Content-Length, or 0 */
	bool has_length, is_chunked;
	bool is_old;  /* HTTP/1.0 */
	bool is_last; /* the connection closes after the response */
	bool expects; /* the client waits for 100 Continue */
};

/* Called for each header.  A negative result ends the parsing. */
typedef int http1_header_cb(
    const char *name, size_t n, const char *value, size_t len, void *ctx);

/*
 * Parse the headers at the beginning of text.  Return 1 if they are complete,
 * or 0 if more data is needed.  Return -EPROTO if a header is invalid, or if
 * the length of the body is ambiguous.  If the callback returns an error,
 * return this error.
 */
int http1_parse(const char *text, size_t len, struct http1_head *,
    http1_header_cb *, void *ctx);

#endif
