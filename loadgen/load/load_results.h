/*
 * load_results.h - count the results of a load, and convert them to a JSON
 * object.
 *
 * Only operations that were scheduled to start after the warm-up are counted.
 * Latency is recorded only for successful operations.
 */
#ifndef LOADGEN_LOAD_LOAD_RESULTS_H
#define LOADGEN_LOAD_LOAD_RESULTS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "loadgen/load/hist.h"
#include "loadgen/load/workload.h"
#include "raftctl/lib/wire/wire.h"

/*
 * Maximum number of intervals; at one per second, this is enough for 12 days.
 */
#define TALLY_INTERVALS_MAX (1u << 20)
#define TALLY_OUTAGES_MAX 1000u
#define TALLY_OUTAGE_S 0.1 /* minimum length of an outage */

struct tally_interval {
	/* end of the interval, in seconds since the start of the measurement */
	double t;
	uint64_t ops, errors;
	uint64_t p50_ns, p90_ns, p99_ns, p999_ns, max_ns;
};

/*
 * A period in which the load waited for a successful write, in seconds since
 * the start of the measurement.
 */
struct tally_outage {
	double from, to;
	uint64_t failed; /* writes with an error or an unknown outcome */
};

struct tally {
	struct hist all, by_op[WORK_OPS];
	uint64_t errors[WIRE_STATUS_COUNT]; /* all errors except WIRE_UNKNOWN */
	uint64_t unknown;
	struct hist now; /* latencies of the current interval */
	uint64_t now_errors;
	struct tally_interval *intervals;
	uint32_t interval_count, interval_cap;
	/* time of the last successful write; 0: none yet */
	double last_write;
	bool awaits_write;
	struct tally_outage wait; /* only with awaits_write; `to` is not set */
	uint32_t outage_count;	  /* at most TALLY_OUTAGES_MAX */
	struct tally_outage outages[TALLY_OUTAGES_MAX];
};

void tally_init(struct tally *);
void tally_release(struct tally *);

void tally_ok(struct tally *, enum work_op, uint64_t latency_ns);
/*
 * Record that the load has been waiting for a successful write since t seconds.
 * The wait lasts until tally_write(), even if this write fails.
 */
void tally_await_write(struct tally *, double t);
/*
 * Record a successful write at t seconds.  Also call this function at the end
 * of the run, to record an outage that is still in progress.
 */
void tally_write(struct tally *, double t);
void tally_error(struct tally *, enum wire_status);
/*
 * End the current interval at t seconds and return it.  Return NULL if there is
 * no space for another interval.
 */
const struct tally_interval *tally_end_interval(struct tally *, double t);

/* Return {"p50", "p90", "p99", "p999", "max", "mean"} in milliseconds. */
json_t *tally_latency(const struct hist *);
/*
 * Return {"ops", "seconds", "ops_per_s", ...} as in loadgen-history(5), but
 * without the member "conditions".  Return NULL if out of memory.
 */
json_t *tally_json(const struct tally *, double seconds);

#endif
