/*
 * prng.h - random numbers: one seed, many independent streams.
 *
 * Each component (network, each disk, clients, nemesis ...) uses its own
 * stream.  An additional number in one stream therefore does not change the
 * others.  A shrunk run remains as similar as possible to the original run.
 *
 * The generator is xoshiro256**, seeded by splitmix64 (Blackman and Vigna).
 */
#ifndef TESTS_SIM_PRNG_H
#define TESTS_SIM_PRNG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct prng {
	uint64_t s[4];
};

/* Names of the streams.  A stream per server is name + server number. */
enum prng_stream {
	PRNG_SWARM = 1,
	PRNG_NEMESIS,
	PRNG_LIVENESS,
	PRNG_OPERATOR,
	PRNG_NET = 100,
	PRNG_DISK = 200,
	PRNG_STORE = 300,
	PRNG_CLIENT = 400,
	PRNG_CRASH = 500,
	PRNG_CLOCK = 600,
	PRNG_READS = 700,
	PRNG_LEASE = 800,
	PRNG_LOCK = 900,
	PRNG_WATCH = 1000,
	PRNG_SCRUB = 1100,
	PRNG_ARCHIVE = 1200,
	PRNG_PLOT = 1300,
	PRNG_LEVEL = 1400,
	PRNG_STREAM = 1500,
	PRNG_SETTING = 1600,
	PRNG_MEMBERS = 1700,
	PRNG_SLOW = 1800,
	PRNG_COMPOUND = 2500,
	PRNG_QUIET = 2700,
	PRNG_WORLD = 10000,
	PRNG_WORLD_KNOBS,
	PRNG_WORLD_FAULTS,
	PRNG_ADMIN_PROGRAMS,
	PRNG_TASK = 10100,
};

void prng_init(struct prng *, uint64_t seed, uint64_t stream);
uint64_t prng_next(struct prng *);
/* Return a uniform number in [0, n), or 0 if n is 0. */
uint64_t prng_below(struct prng *, uint64_t n);
/* Return a uniform number in [lo, hi]. */
uint64_t prng_range(struct prng *, uint64_t lo, uint64_t hi);
/* Return true with a probability of ppm parts per million. */
bool prng_ppm(struct prng *, uint32_t ppm);
/*
 * Return an exponentially distributed number with this mean, at most 20 times
 * the mean.
 */
uint64_t prng_exp(struct prng *, uint64_t mean);
void prng_bytes(struct prng *, void *, size_t);
/*
 * Return a random index, whose probability is proportional to its weight.
 * Return count if all weights are 0.
 */
size_t prng_weighted(struct prng *, const uint64_t *weight, size_t count);

/*
 * Add a word to a hash.  The result is the same on all machines; used for
 * traces.
 */
uint64_t prng_mix(uint64_t hash, uint64_t word);

/* Return one of n values. */
static inline uint64_t
prng_one_of(struct prng *p, const uint64_t *values, size_t n)
{
	return values[prng_below(p, n)];
}
#define ONE_OF(p, ...)                                  \
	prng_one_of(p, (const uint64_t[]){__VA_ARGS__}, \
	    sizeof((const uint64_t[]){__VA_ARGS__}) / sizeof(uint64_t))

#endif
