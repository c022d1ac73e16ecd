/*
 * historygen.h - generate histories with a known verdict.
 *
 * Clients perform random operations on a store that is linearizable by
 * construction: each operation takes effect at one moment between its
 * invocation and its completion.  The outcome of some operations remains
 * unknown.  They took effect, will do so later, or never will.  Such a history
 * is linearizable.  On request it also contains one anomaly, which makes it not
 * linearizable.  Written and appended values are unique by default.
 *
 * The same options produce the same history.
 */
#ifndef TESTS_COMMON_HISTORYGEN_H
#define TESTS_COMMON_HISTORYGEN_H

#include "loadgen/judge/history/history.h"

#include <stdio.h>

enum historygen_anomaly {
	HISTORYGEN_NONE,
	/* These change one result of a random operation: */
	HISTORYGEN_STALE_READ,	  /* reads a value that was replaced before */
	HISTORYGEN_NEVER_WRITTEN, /* reads a value that no client wrote */
	HISTORYGEN_LOST_WRITE,	  /* reads nothing after a successful write */
	HISTORYGEN_DUPLICATE_APPEND,
	HISTORYGEN_LOST_APPEND,
	HISTORYGEN_FAILED_WRITE_SEEN, /* reads the value of a failed write */
	HISTORYGEN_WRONG_SWAP,	      /* cas succeeds with a replaced value */
	/* These add a few operations on a separate key: */
	HISTORYGEN_REVIVED,	     /* a value exists after its deletion */
	HISTORYGEN_LOST_UPDATE,	     /* two cas succeed with the same value */
	HISTORYGEN_BACKWARDS,	     /* reads return A, B, then A again */
	HISTORYGEN_UNKNOWN_VANISHES, /* an unknown write is read, then not */
	HISTORYGEN_WRONG_REFUSAL,    /* a cas fails with the current value */
	HISTORYGEN_REORDERED_APPENDS,
	HISTORYGEN_TWICE_UNKNOWN, /* an unknown append takes effect twice */
	HISTORYGEN_ANOMALIES
};

struct historygen_opts {
	uint64_t seed;
	size_t ops;
	uint32_t keys, clients;
	uint32_t mix[HISTORY_F_N]; /* weights */
	uint32_t unknown_permille, fail_permille;
	/* number of different values; 0: all are unique */
	uint32_t values;
	bool with_rev;
	enum historygen_anomaly anomaly;
};

/* Set 1000 operations by 10 clients on 10 keys, without an anomaly. */
void historygen_defaults(struct historygen_opts *);

/*
 * Fill an empty history.  Return 0 or -errno. -EAGAIN: no operation was
 * suitable for the anomaly, and the history is linearizable.
 */
int historygen_run(struct history *, const struct historygen_opts *);

/*
 * Write the history in the format of loadgen-history(5).  Return 0 or -errno.
 */
int historygen_print(const struct history *, FILE *);

const char *historygen_anomaly_name(unsigned anomaly);

#endif
