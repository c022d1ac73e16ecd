/*
 * hist.h - a latency histogram with buckets of increasing size.
 *
 * The histogram covers latencies up to HIST_MAX nanoseconds (18 minutes).
 * Larger values are counted in the last bucket.  Each power of two is divided
 * into HIST_SUB buckets, so quantiles have an error of at most 1/256.  Minimum,
 * maximum and sum are exact.
 *
 * Adding a value takes a few instructions.
 */
#ifndef LOADGEN_LOAD_HIST_H
#define LOADGEN_LOAD_HIST_H

#include <stdint.h>

#define HIST_SUB_BITS 7
#define HIST_SUB (1u << HIST_SUB_BITS)
#define HIST_MAX_BITS 40
#define HIST_MAX (((uint64_t)1 << HIST_MAX_BITS) - 1)
/*
 * Each value below 2 * HIST_SUB has its own bucket.  Above that, each power of
 * two has HIST_SUB buckets.
 */
#define HIST_BUCKETS ((HIST_MAX_BITS - HIST_SUB_BITS + 1) * HIST_SUB)

struct hist {
	uint64_t count;
	uint64_t sum;
	uint64_t min, max; /* min is UINT64_MAX if the histogram is empty */
	uint64_t bucket[HIST_BUCKETS];
};

static inline double
hist_ms(uint64_t ns)
{
	return (double)ns / 1e6;
}

void hist_reset(struct hist *);
void hist_add(struct hist *, uint64_t ns);

/*
 * Return a quantile.  For example, q = 0.5 returns the median, and q = 0.99
 * returns the latency that 99 % of all operations do not exceed.  The result is
 * approximate: the middle of a bucket, limited to min..max.  Return 0 if the
 * histogram is empty.
 */
uint64_t hist_quantile(const struct hist *, double q);
double hist_mean(const struct hist *);

/* Return the limits of bucket i.  `from` is inclusive and `to` is exclusive. */
void hist_bucket(unsigned i, uint64_t *from, uint64_t *to);

/*
 * For printing, several buckets are combined into a step.  Each power of two
 * has 2^HIST_STEPS_BITS steps.
 */
#define HIST_STEPS_BITS 3
#define HIST_STEPS_MAX \
	((HIST_MAX_BITS - HIST_STEPS_BITS + 1) << HIST_STEPS_BITS)
struct hist_step {
	uint64_t from, to; /* the step contains `from`, but not `to` */
	uint64_t count;
};
/*
 * Fill the array with the non-empty steps, in ascending order.  Return the
 * number of these steps.
 */
unsigned hist_steps(const struct hist *, struct hist_step[HIST_STEPS_MAX]);

#endif
