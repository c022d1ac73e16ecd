/*
 * wildcard_hint.h - warn if a server listens only on IPv4, but sends others to
 * an IPv6 address.
 *
 * A server that listens at 0.0.0.0 announces the host of its peer address
 * instead.  That host can be a name, and the start must not wait for the
 * resolver, so the warning can come later.
 */
#ifndef RAFTD_SERVER_CONF_WILDCARD_HINT_H
#define RAFTD_SERVER_CONF_WILDCARD_HINT_H

#include "raftd/server/conf/conf.h"

#define WILDCARD_HINT_MAX 640

struct event_base;
struct lookup;

struct wildcard_hint {
	const struct conf *conf;
	struct lookup *lookup;	      /* NULL: none is in progress */
	char text[WILDCARD_HINT_MAX]; /* "": no mistake is known */
};

/* Start the check.  If it finds the mistake, it sets the text and logs it. */
void wildcard_hint_start(
    struct wildcard_hint *, struct event_base *, const struct conf *);
void wildcard_hint_release(struct wildcard_hint *);
/* Check now, and wait for the resolver.  Return true if there is a hint. */
bool wildcard_hint_find(const struct conf *, char text[WILDCARD_HINT_MAX]);

#endif
