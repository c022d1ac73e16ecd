/*
 * user_load.h - the figures that describe the load of a connection or a user.
 *
 * raftd reports them, and raftctl adds up the reports of all replicas.  Both
 * rank users by their weight.  raftctl-status(1) explains the figures.
 */
#ifndef RAFTCTL_LIB_WIRE_USER_LOAD_H
#define RAFTCTL_LIB_WIRE_USER_LOAD_H

#include <stdbool.h>

#include "raftctl/lib/wire/mp.h"

/* Each server keeps and reports this many users of a group. */
#define LOAD_USERS_MAX 1024
#define LOAD_PROGRAM_MAX 48 /* size of a program's name, with its NUL */

enum load_figure {
	/* totals */
	LOAD_REQUESTS,
	LOAD_BYTES,
	LOAD_READ_MS,
	LOAD_CONNECTS,
	/* their rates, in the same order */
	LOAD_REQUESTS_PER_S,
	LOAD_BYTES_PER_S,
	LOAD_READ_MS_PER_S,
	LOAD_CONNECTS_PER_S,
	/* current numbers */
	LOAD_CONNECTIONS,
	LOAD_OPEN,
	LOAD_WATCHES,
	/* The remaining figures exist for users, but not for connections. */
	LOAD_PEAK, /* highest notable weight of the last minutes, or 0 */
	/* Each of these counts the user's entries in a table of fixed size. */
	LOAD_GATEWAY_CONNECTIONS,
	LOAD_KAFKA_CONNECTIONS,
	LOAD_KAFKA_GROUPS,
	LOAD_LEASES, /* from here on, in the order of enum fsm_table */
	LOAD_LOCK_PLACES,
	LOAD_READERS,
	LOAD_PARTITIONS,
	LOAD_REQUEST_IDS,
	LOAD_FIGURES
};
#define LOAD_TOTALS LOAD_REQUESTS_PER_S
#define LOAD_OF_CONNECTION LOAD_PEAK
/* A user below this weight is too small to be the cause of a problem. */
#define LOAD_NOTABLE 0.02

struct load {
	double figure[LOAD_FIGURES];
};

struct load_info {
	const char *name; /* key in the protocol and in JSON */
	const char *unit; /* follows the number in a sentence */
	double heavy;	  /* amount that has weight 1; 0: never weighed */
	bool has_fraction;
};

const struct load_info *load_info(enum load_figure);
void load_add(struct load *sum, const struct load *);
/* Return the figure that is the largest in relation to its `heavy` amount. */
enum load_figure load_find_heaviest(const struct load *);
/* Return the weight: the heaviest figure divided by its `heavy` amount. */
double load_get_weight(const struct load *);
/*
 * Return a rank for sorting.  Users with a notable weight rank highest.  They
 * are followed by users that recently had a notable weight, and then the rest.
 */
double load_get_rank(const struct load *);
/* Round a value to three decimals. */
double load_round(double);
/* Store a program's name, truncated, with '?' for unprintable bytes. */
void load_set_program(char program[LOAD_PROGRAM_MAX], struct mp_span name);

#endif
