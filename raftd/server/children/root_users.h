/*
 * root_users.h - find the etcd users with the role root in the store of group
 * 1.  They take the place of missing access rules, see access_new_roots().
 *
 * Threads: the event thread of the first process.
 */
#ifndef RAFTD_SERVER_CHILDREN_ROOT_USERS_H
#define RAFTD_SERVER_CHILDREN_ROOT_USERS_H

#include "raftd/host/host.h"

struct root_users {
	uint64_t table_rev; /* of the table of users; 0: there is none */
	/* Each name is followed by a NUL.  The list is empty while etcd's
	 * authentication is disabled, and otherwise begins with the name "". */
	struct mp_buf names;
};

/* Follow the table of users.  Return true if the names have changed. */
bool root_users_update(struct root_users *, const struct host *);
struct mp_span root_users_get(const struct root_users *);

#endif
