/*
 * usage.h - count the memory of each request, connection and user.
 *
 * Each kind of memory has a limit for all clients together.  Beyond it, a
 * reserve of half that size serves only the users and connections that hold
 * little.  See share.h.  A connection's upstream holds the sums of its user.
 */
#ifndef RAFTD_GATEWAY_COMMON_USAGE_H
#define RAFTD_GATEWAY_COMMON_USAGE_H

#include <stddef.h>
#include <stdint.h>

enum usage_kind {
	USAGE_INPUT,  /* requests, complete or not */
	USAGE_CALLS,  /* open calls to raftd, except for long polls */
	USAGE_OUTPUT, /* responses that are not sent yet */
	USAGE_OPEN,   /* the state of open HTTP requests and of watches */
	USAGE_KINDS
};

struct usage {
	size_t bytes[USAGE_KINDS];
};

struct conn;

/*
 * Count more or fewer bytes for a connection and its user, and for `request`
 * unless that is NULL.  Do nothing if the connection is NULL.
 */
void usage_add(struct conn *, struct usage *request, enum usage_kind, int64_t);
/* Stop counting a request.  `request` can be the connection's own usage. */
void usage_end(struct conn *, struct usage *request);
size_t usage_of_user(const struct conn *, enum usage_kind);

/* The state of one limit.  `total` includes the bytes that are `wanted`. */
struct usage_limit {
	enum usage_kind kind;
	size_t wanted, total, max;
};

/* Return true if the connection may have the wanted bytes. */
bool usage_fits(const struct conn *, struct usage_limit);

#endif
