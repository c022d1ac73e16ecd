/*
 * http2.h - let a request body wait in the client.
 *
 * Clients interleave the bodies of their streams.  If the gateway read all of
 * them at once, they could fill its memory before the first one is complete.
 * A body is paced from http2_hold_body() until it ends.  Meanwhile each stream
 * of the connection has only a small window, and the connection never pauses.
 */
#ifndef RAFTD_GATEWAY_HTTP_HTTP2_H
#define RAFTD_GATEWAY_HTTP_HTTP2_H

#include <stddef.h>

/* A body up to this length never waits for a window. */
#define HTTP2_SMALL_WINDOW 8192

struct conn;
struct exchange;

/* Stop a body.  Bytes that the client has already sent still arrive. */
void http2_hold_body(struct exchange *);
/* Let the client send a held body of this total length. */
void http2_release_body(struct exchange *, size_t len);
/* Return true if the connection uses HTTP/2, and has a paced body. */
bool http2_has_paced_body(const struct conn *);

#endif
