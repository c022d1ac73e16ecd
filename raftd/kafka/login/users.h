/*
 * users.h - keep a copy of the table of users, and end the logins that a change
 * has made invalid.
 *
 * The table is in the first group, but records and offsets are in stream groups
 * with logs of their own.  No guard can connect the two.  Therefore a request
 * of a user waits until a linearizable read has confirmed the copy, and the
 * read must begin after the request has arrived.  A response with data waits
 * for another read.  All requests that wait at the same time share one read,
 * which transfers the table only if it has changed.
 *
 * A login belongs to the random number of a user, which changes with the
 * password.  If the number is gone, or if a read fails, the connection ends.
 */
#ifndef RAFTD_KAFKA_LOGIN_USERS_H
#define RAFTD_KAFKA_LOGIN_USERS_H

#include <sys/queue.h>

#include "raftctl/lib/users/auth_table.h"
#include "raftd/gateway_common/password_queue.h"
#include "raftd/gateway_common/timer.h"

struct kafka;
struct request;
struct request_queue;
struct upstream;

struct users_copy {
	struct auth_table table;
	uint64_t table_rev; /* revision of the last change; 0: no table */
	/* Reads have numbers from 1 on.  One is open if begun > ended. */
	uint64_t begun, ended;
	uint64_t confirmed; /* the last read that has succeeded */
	bool is_wanted;	    /* somebody waits for the next read */
	struct timer next_read;
	struct upstream *self;
	LIST_HEAD(, request_queue) waiting;
	struct password_queue hashes;
	unsigned logged; /* failed logins since the last tick */
};

void users_open(struct kafka *);
void users_close(struct kafka *);
/* Confirm the copy if a user is connected.  Call this once per second. */
void users_tick(struct kafka *);

/*
 * Return true if the copy was confirmed after the first call for this request.
 * Otherwise mark its connection as dirty when a read has ended.  To wait again,
 * set r->users_read to 0.
 */
bool users_are_confirmed(struct request *);
/* Return true if a connection that has logged in is valid in this table. */
bool users_admit(const struct auth_table *, const struct request_queue *);
/* Forget a connection that is being closed. */
void users_forget(struct request_queue *);

#endif
