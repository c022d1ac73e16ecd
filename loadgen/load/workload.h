/*
 * workload.h - the mix of operations and the distribution of keys.
 *
 * The same options and seed produce the same sequence of operations and keys.
 */
#ifndef LOADGEN_LOAD_WORKLOAD_H
#define LOADGEN_LOAD_WORKLOAD_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/base/errtext.h"

enum work_op {
	WORK_PUT,
	WORK_GET,
	WORK_DELETE,
	WORK_CAS,
	WORK_APPEND,
	WORK_INSERT, /* put a new key */
	WORK_SCAN,   /* list up to WORK_SCAN_MAX records */
	WORK_RMW,    /* get a key, then put it */
	/* The following operations test guarantees for several keys, topics
	 * and locks; see store_ops.h. */
	/* put a key, if its revision has not changed */
	WORK_IFREV,
	WORK_RANGE,   /* list up to WORK_RANGE_MAX records */
	WORK_TXN,     /* compare, write and read several keys at once */
	WORK_PUBLISH, /* append records to a topic */
	WORK_CONSUME, /* read the next records of a topic */
	WORK_LOCK,    /* take a lock, write with its token, release it */
	WORK_LEASE,   /* put a key with a lease, and renew the lease */
	WORK_WATCH,   /* wait for the next changes of any key */
	/* The following operations are for stream groups; see stream_ops.h. */
	WORK_PRODUCE, /* append records to a partition */
	WORK_FETCH,   /* read the next records of a partition */
	WORK_TRIM,    /* delete the records that the client has read */
	WORK_OPS
};

enum work_dist {
	WORK_UNIFORM,
	WORK_ZIPF,   /* a few hot keys, distributed over the key space */
	WORK_SEQ,    /* all keys in sequence, repeatedly */
	WORK_LATEST, /* like WORK_ZIPF, but the newest keys are hot */
	WORK_DISTS
};

#define WORK_SCAN_MAX 100
#define WORK_RANGE_MAX 20
#define WORK_KEYS_MAX 10000000000u
#define WORK_ZIPF_THETA 0.99 /* the exponent that YCSB uses */

struct work_options {
	unsigned share[WORK_OPS]; /* relative frequency of each operation */
	enum work_dist dist;
	uint64_t keys;
	uint64_t seed;
};

struct work {
	struct work_options opt;
	unsigned total; /* sum of the shares */
	uint64_t keys;	/* number of keys, including inserted ones */
	uint64_t rng[4];
	uint64_t next; /* next key of WORK_SEQ */
	double zetan, eta, alpha, half;
};

/* Return true if the mix contains a write. */
bool work_writes(const struct work_options *);
/* Return true if this operation is a write. */
bool work_op_writes(enum work_op);
/* Return true if the mix has operations for stream groups. */
bool work_has_streams(const struct work_options *);
/* Return true if the mix has operations for key-value groups. */
bool work_has_keys(const struct work_options *);
/*
 * Return true if the history must contain complete requests and responses.
 * This is the case if the mix has operations on several keys, topics, locks or
 * stream groups.
 */
bool work_needs_calls(const struct work_options *);
const char *work_op_name(enum work_op);
const char *work_dist_name(enum work_dist);

/*
 * Parse a mix such as "put=50,get=50".  Return 0, or -EINVAL with the reason.
 */
int work_parse_mix(const char *text, struct work_options *, struct errtext *);
/* Parse the name of a distribution.  Return 0, or -EINVAL with the reason. */
int work_parse_dist(const char *text, struct work_options *, struct errtext *);
/*
 * Parse the name of a YCSB workload, from "ycsb-a" to "ycsb-f", and set its mix
 * and distribution.  Return 0, or -EINVAL with the reason.
 */
int work_parse_preset(
    const char *text, struct work_options *, struct errtext *);

/*
 * Initialise the sequence of operations.  The caller must have set the number
 * of keys to 1..WORK_KEYS_MAX, and at least one share to more than 0.
 */
void work_init(struct work *, const struct work_options *);
/* Return the next operation and the number of its key. */
enum work_op work_next(struct work *, uint64_t *key);
/* Return a random number below n.  The same seed produces the same numbers. */
uint64_t work_below(struct work *, uint64_t n);

#endif
