/*
 * gateway_users.h - the users of a gateway, as it reports them to its raftd.
 *
 * raftd sees the requests of a gateway's clients, but neither their connections
 * nor their Kafka groups.  The list is an array of
 * [who, from, program, connections, groups].
 */
#ifndef RAFTCTL_LIB_WIRE_GATEWAY_USERS_H
#define RAFTCTL_LIB_WIRE_GATEWAY_USERS_H

#include "raftctl/lib/wire/mp.h"

#define GATEWAY_USERS_MAX 256	 /* the list omits the smaller users */
#define GATEWAY_USER_TEXT_MAX 71 /* it truncates longer texts */

/* The spans are borrowed. */
struct gateway_user {
	struct mp_span who, from, program;
	uint64_t connections, groups;
};

/* A list that is filled with zeroes is empty. */
struct gateway_users {
	struct gateway_user *user;
	size_t count, cap;
};

/* Add a part of a user.  If memory runs out, the part is not counted. */
void gateway_users_add(struct gateway_users *, const struct gateway_user *);
/* Add up the parts of each user, and write the list. */
void gateway_users_put(struct mp_buf *, struct gateway_users *);
void gateway_users_release(struct gateway_users *);

/* Read one element of the array.  Return 0 or -EPROTO. */
int gateway_user_read(struct mp_cur *, struct gateway_user *);

#endif
