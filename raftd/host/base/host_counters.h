/*
 * host_counters.h - counters of the host for the metrics and the status.  They
 * do not affect the behaviour of the host.
 *
 * Threads: the event thread.
 */
#ifndef RAFTD_HOST_BASE_HOST_COUNTERS_H
#define RAFTD_HOST_BASE_HOST_COUNTERS_H

#include <stdint.h>

#include "raftctl/lib/wire/wire.h"
#include "raftd/host/requests/time_report.h"

/*
 * Upper bound of the first bucket of a histogram.  The bound doubles with each
 * bucket, and the last bucket has no upper bound.
 */
#define HISTOGRAM_UNIT_NS 125000u
/* 17 buckets up to 8 s, and one for longer times */
#define HISTOGRAM_BUCKETS 18

struct histogram {
	uint64_t bucket[HISTOGRAM_BUCKETS];
	uint64_t sum_ns;
};

/* Add `count` requests that took `ns` each. */
static inline void
histogram_add_many(struct histogram *h, uint64_t ns, uint64_t count)
{
	uint64_t units = ns > 0 ? (ns - 1) / HISTOGRAM_UNIT_NS : 0;
	unsigned i = units > 0 ? 64u - (unsigned)__builtin_clzll(units) : 0;

	h->bucket[i < HISTOGRAM_BUCKETS ? i : HISTOGRAM_BUCKETS - 1] += count;
	h->sum_ns += ns * count;
}

static inline void
histogram_add(struct histogram *h, uint64_t ns)
{
	histogram_add_many(h, ns, 1);
}

enum request_class { CLASS_WRITE, CLASS_READ, CLASS_OTHER, CLASS_COUNT };

struct host_counters {
	/* Number of answered requests from this server's clients, including
	 * requests that another server executed. */
	uint64_t answered[CLASS_COUNT][WIRE_STATUS_COUNT];
	struct histogram took[CLASS_OTHER]; /* time from arrival to answer */
	uint64_t measured[CLASS_OTHER];	    /* number of requests in `took` */
	/* Time from arrival until the answer was sent, split into parts. */
	struct histogram part[CLASS_OTHER][TIME_PARTS];
	/* Number of answers created in this turn that may not have been sent
	 * yet.  unsent_ns is the sum of their creation times, measured from the
	 * start of the turn. */
	uint64_t unsent[CLASS_OTHER], unsent_ns[CLASS_OTHER];
	struct histogram fsync;
	/* number of times that this server has seen a new leader */
	uint64_t leaders;
	uint64_t snapshots, snapshots_failed;
	uint64_t placed_bytes; /* of replies, in shared memory */
};

#endif
