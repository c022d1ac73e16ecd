/*
 * activity.c - requests, disk syncs and leaders of the last hour.
 */
#include "raftd/server/monitor/activity.h"

#include <string.h>

/* Return the number of the slot that contains a time; the first is 0. */
static uint64_t
number_of(const struct activity *a, uint64_t at_ns)
{
	return (at_ns - a->start_ns) / ACTIVITY_SLOT_NS;
}

bool
activity_is_due(const struct activity *a, uint64_t now_ns, uint64_t leader)
{
	return a->start_ns == 0 || leader != a->leader ||
	       now_ns >= a->sampled_ns + ACTIVITY_SAMPLE_NS;
}

/*
 * Clear the slots that began after the last sample, and add the time without a
 * leader since then.
 */
static void
advance(struct activity *a, uint64_t now_ns)
{
	uint64_t old = number_of(a, a->sampled_ns), last = number_of(a, now_ns);
	uint64_t n =
	    last - old < ACTIVITY_SLOTS ? old : last - ACTIVITY_SLOTS + 1;

	for (; n <= last; n++) {
		struct activity_slot *s = &a->slot[n % ACTIVITY_SLOTS];
		uint64_t begin = a->start_ns + n * ACTIVITY_SLOT_NS;

		if (n > old)
			memset(s, 0, sizeof(*s));
		if (a->leader == 0)
			s->leaderless_ns +=
			    (n == last ? now_ns : begin + ACTIVITY_SLOT_NS) -
			    (n == old ? a->sampled_ns : begin);
	}
}

void
activity_add(struct activity *a, uint64_t now_ns, uint64_t leader,
    const uint64_t total[ACTIVITY_TOTALS])
{
	struct activity_slot *s;
	uint64_t ns;

	if (a->start_ns == 0)
		a->start_ns = a->sampled_ns = now_ns;
	advance(a, now_ns);
	s = &a->slot[number_of(a, now_ns) % ACTIVITY_SLOTS];
	ns = now_ns - a->sampled_ns;
	for (int i = 0; i < ACTIVITY_TOTALS; i++) {
		uint64_t grown = total[i] - a->total[i];

		s->grown[i] += grown;
		a->total[i] = total[i];
		/* A new leader causes an early sample, which is too short for a
		 * meaningful rate. */
		if (ns >= ACTIVITY_SAMPLE_NS)
			a->rate[i] = (double)grown * 1e9 / (double)ns;
	}
	if (leader != a->leader && a->leader != 0) {
		a->lost_leader = a->leader;
		a->lost_ns = now_ns;
	}
	if (leader != a->leader && leader != 0)
		a->found_ns = now_ns;
	a->leader = leader;
	a->sampled_ns = now_ns;
}

unsigned
activity_slots(const struct activity *a)
{
	uint64_t count = number_of(a, a->sampled_ns) + 1;

	return count < ACTIVITY_SLOTS ? (unsigned)count : ACTIVITY_SLOTS;
}

const struct activity_slot *
activity_slot(const struct activity *a, unsigned index, double *seconds)
{
	uint64_t last = number_of(a, a->sampled_ns), ns = ACTIVITY_SLOT_NS;
	uint64_t n = last + 1 - activity_slots(a) + index;

	/* The first sample of a slot includes the second before the slot. */
	if (n == last)
		ns = (a->sampled_ns - a->start_ns) % ACTIVITY_SLOT_NS +
		     ACTIVITY_SAMPLE_NS;
	*seconds =
	    (double)(ns < ACTIVITY_SLOT_NS ? ns : ACTIVITY_SLOT_NS) / 1e9;
	return &a->slot[n % ACTIVITY_SLOTS];
}
