/*
 * http.h - a small HTTP server for the metrics and health pages.
 *
 * Pages are generated on demand.  A connection serves one request: GET or HEAD,
 * HTTP/1.0 or 1.1.
 *
 * This server does not use libevent's evhttp, because evhttp limits neither the
 * number of connections nor the time to receive a request.  Idle clients could
 * use up all descriptors and keep other Raft servers from connecting.
 *
 * Limits: HTTP_CONNECTIONS_MAX connections, HTTP_HEAD_LEN_MAX bytes for a
 * request, and HTTP_TIME_MS for a connection.  If there are too many
 * connections, a new one replaces the oldest.
 *
 * Threads: the event thread.
 */
#ifndef RAFTD_SERVER_MONITOR_HTTP_H
#define RAFTD_SERVER_MONITOR_HTTP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"
#include "raftd/server/os/net.h"

#define HTTP_CONNECTIONS_MAX 16
#define HTTP_HEAD_LEN_MAX 8192
#define HTTP_PATH_LEN_MAX 64 /* no page has a longer path */
#define HTTP_QUERY_LEN_MAX 128
#define HTTP_TIME_MS 5000
#define HTTP_DRAIN_MAX 65536 /* limit of discarded bytes per request */

struct http_request {
	/* path without the query string; "" if the path was too long */
	char path[HTTP_PATH_LEN_MAX];
	/* the text after '?'; "" if it is missing or too long */
	char query[HTTP_QUERY_LEN_MAX];
	bool is_get, is_head; /* both false for any other method */
};

/*
 * Parse the head of a request.  Return 1 if it is complete, 0 if more bytes are
 * needed, or -EPROTO if it is not a request.  Bytes after the head are ignored.
 */
int http_parse(const char *data, size_t len, struct http_request *);

struct http_answer {
	const char *query; /* of the request, or NULL */
	int status;	   /* HTTP status, initially 200 */
	const char *type;
	struct mp_buf body; /* bytes, not MessagePack */
};

/*
 * Generate the page that `path` names.  The answer initially has status 200 and
 * is empty.  If there is no such page, set the status to 404.
 */
typedef void (*http_page_cb)(void *ctx, const char *path, struct http_answer *);

struct http_stat {
	uint64_t accepted, answered;
	uint64_t late;	  /* connections closed after a timeout */
	uint64_t crowded; /* connections closed to make room for newer ones */
};

/*
 * Pass a connection to another process, with the bytes that were read from it.
 * Return false if this process must respond itself.
 */
typedef bool (*http_pass_cb)(
    void *ctx, const char *path, int fd, const void *, size_t len);

struct event_base;
struct http;

/*
 * Start an HTTP server.  The server owns the listener, even after an error.  If
 * the listener has no descriptor, http_add_connection() is the only source of
 * connections.
 */
int http_new(struct event_base *, struct net_listener *, http_page_cb,
    void *ctx, struct http **);
void http_set_pass(struct http *, http_pass_cb, void *ctx);
/*
 * Serve a connection that another process has accepted.  The buffer contains
 * the bytes that were already read from the connection.
 */
void http_add_connection(struct http *, int fd, const void *, size_t len);
void http_free(struct http *); /* the argument can be NULL */
void http_stat(const struct http *, struct http_stat *);
/* Override HTTP_TIME_MS, for tests. */
void http_set_time_limit(struct http *, unsigned ms);

#endif
