/*
 * slow_servers.c - find the servers that respond much later than the others.
 */
#include "loadgen/load/slow_servers.h"

#include <assert.h>
#include <string.h>

#define PERIOD_NS 1000000000u
/* A healthy follower also needs longer than its leader, but less than this. */
#define SLOW_FACTOR 4
#define MARGIN_NS 2000000u
#define ASSUMED_NS 1000000u /* of the others, if only one server is in use */

static_assert(ENDPOINTS_MAX <= 64, "a set of servers is a uint64_t");

void
slow_servers_count(
    struct slow_servers *s, unsigned endpoint, uint64_t latency_ns)
{
	s->sum_ns[endpoint] += latency_ns;
	s->responses[endpoint]++;
}

static uint64_t
mean_ns(const struct slow_servers *s, unsigned i)
{
	return s->responses[i] > 0 ? s->sum_ns[i] / s->responses[i]
				   : UINT64_MAX;
}

static uint64_t
limit_ns(const struct slow_servers *s, unsigned endpoint)
{
	uint64_t best = UINT64_MAX;

	for (unsigned i = 0; i < ENDPOINTS_MAX; i++)
		if (i != endpoint && mean_ns(s, i) < best)
			best = mean_ns(s, i);
	return SLOW_FACTOR * (best < UINT64_MAX ? best : ASSUMED_NS) +
	       MARGIN_NS;
}

uint64_t
slow_servers_find(struct slow_servers *s, uint64_t now_ns)
{
	if (now_ns < s->next_ns)
		return s->slow;
	s->slow = 0;
	for (unsigned i = 0; i < ENDPOINTS_MAX; i++) {
		const uint64_t bit = UINT64_C(1) << i;

		if (s->responses[i] == 0)
			continue;
		if (mean_ns(s, i) > limit_ns(s, i)) {
			s->slow |= s->failed & bit;
			s->failed |= bit;
		} else {
			s->failed &= ~bit;
		}
	}
	memset(s->sum_ns, 0, sizeof(s->sum_ns));
	memset(s->responses, 0, sizeof(s->responses));
	s->next_ns = now_ns + PERIOD_NS;
	return s->slow;
}
