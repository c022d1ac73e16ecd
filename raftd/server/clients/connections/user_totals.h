/*
 * user_totals.h - a table with the load of each user.
 *
 * A user is a name at an address.  A table with a limit makes room by
 * forgetting the user that has added the fewest entries to the fixed tables,
 * and among these the one that was changed least recently.
 *
 * Threads: the event thread.
 */
#ifndef RAFTD_SERVER_CLIENTS_CONNECTIONS_USER_TOTALS_H
#define RAFTD_SERVER_CLIENTS_CONNECTIONS_USER_TOTALS_H

#include <bsd/sys/tree.h>
#include <stdint.h>

#include "raftctl/lib/wire/user_load.h"
#include "raftd/host/requests/main_key.h"
#include "raftd/server/rules/access.h"

#define USER_FROM_MAX 64

/* The totals of user_load.h, and two earlier copies.  Reads count in ns. */
struct meter {
	uint64_t total[LOAD_TOTALS], newer[LOAD_TOTALS], older[LOAD_TOTALS];
};

struct recent_request {
	char method[24]; /* "": there was none */
	struct main_key key;
};

struct user_total {
	RB_ENTRY(user_total) node;
	char who[ACCESS_WHO_MAX], from[USER_FROM_MAX];
	char program[LOAD_PROGRAM_MAX];
	struct recent_request recent;
	double recent_weight; /* of the connection that has sent `recent` */
	struct meter meter;
	struct load load; /* the figures that no meter has */
	uint64_t peak_ns; /* time of LOAD_PEAK */
	uint64_t change;  /* number of the last change */
};
RB_HEAD(user_total_tree, user_total);

/* A table that is filled with zeroes is empty. */
struct user_totals {
	struct user_total_tree all;
	size_t count;
	uint64_t changes;
};

/*
 * Return a user for a change.  Add it if necessary, so that the table has at
 * most `max` users.  Return NULL if out of memory.  The result is valid until
 * the next call.
 */
struct user_total *totals_get(
    struct user_totals *, const char *who, const char *from, size_t max);
/* Return the user after this one, or the first after NULL. */
struct user_total *totals_next(struct user_totals *, struct user_total *);
void totals_release(struct user_totals *);

#endif
