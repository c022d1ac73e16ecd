/*
 * http2_client.h - a client of HTTP/2 that can send malformed requests.  A
 * connection has only one request.
 */
#ifndef TESTS_COMMON_HTTP2_CLIENT_H
#define TESTS_COMMON_HTTP2_CLIENT_H

#include <stdbool.h>

#include "raftctl/lib/wire/mp.h"

/* Select the stream of the next frames.  The default, 1, opens a connection. */
void http2_use_stream(unsigned id);
/* Begin the request.  `fields` has names and values, and ends with NULL. */
void http2_send_head(int fd, const char *const *fields, bool is_last);
void http2_send_data(int fd, struct mp_span, bool is_last);
void http2_cancel(int fd);
/*
 * Return the response that has arrived: a line "name: value" for each header
 * and trailer, and the bytes of the body in hexadecimal.  Call this only once
 * for a connection.  The text is valid until the next call.
 */
const char *http2_read_response(int fd);

#endif
