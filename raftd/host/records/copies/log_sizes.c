/*
 * log_sizes.c - estimate how much disk space a part of the log takes.
 */
#include "raftd/host/records/copies/log_sizes.h"

#include <string.h>

static void
remove_sample(struct log_sizes *s, unsigned i)
{
	s->count--;
	memmove(s->sample + i, s->sample + i + 1,
	    (s->count - i) * sizeof(s->sample[0]));
}

static uint64_t
distance_around(const struct log_sizes *s, unsigned i)
{
	return s->sample[i + 1].position - s->sample[i - 1].position;
}

/* Remove the sample whose neighbours are closest together. */
static void
thin_out(struct log_sizes *s)
{
	unsigned best = 1;

	for (unsigned i = 2; i + 1 < s->count; i++)
		if (distance_around(s, i) < distance_around(s, best))
			best = i;
	remove_sample(s, best);
}

void
sizes_set_end(struct log_sizes *s, struct log_sample end, uint64_t step)
{
	const unsigned n = s->count;

	if (n >= 2 &&
	    s->sample[n - 1].position - s->sample[n - 2].position < step)
		s->count--;
	if (s->count == LOG_SAMPLES_MAX)
		thin_out(s);
	s->sample[s->count++] = end;
}

void
sizes_set_start(struct log_sizes *s, struct log_sample start)
{
	if (start.index >= s->sample[s->count - 1].index)
		return;
	while (s->sample[0].index <= start.index)
		remove_sample(s, 0);
	if (s->count == LOG_SAMPLES_MAX)
		thin_out(s);
	if (start.position > s->sample[0].position)
		start.position = s->sample[0].position;
	memmove(s->sample + 1, s->sample, s->count++ * sizeof(s->sample[0]));
	s->sample[0] = start;
}

void
sizes_forget(struct log_sizes *s, uint64_t index)
{
	while (s->count > 2 && s->sample[1].index <= index)
		remove_sample(s, 0);
}

static uint64_t
position_of(const struct log_sizes *s, uint64_t index)
{
	const struct log_sample *a = s->sample, *last = a + s->count - 1;
	double share;

	if (index >= last->index)
		return last->position;
	if (index < a->index)
		return a->position;
	while (a[1].index <= index)
		a++;
	share = (double)(index - a->index) / (double)(a[1].index - a->index);
	return a->position +
	       (uint64_t)(share * (double)(a[1].position - a->position));
}

uint64_t
sizes_between(const struct log_sizes *s, uint64_t from, uint64_t to)
{
	return s->count > 0 && from < to
		   ? position_of(s, to) - position_of(s, from)
		   : 0;
}

uint64_t
sizes_advance(
    const struct log_sizes *s, uint64_t from, uint64_t bytes, uint64_t limit)
{
	uint64_t low = from + 1, high = limit;

	while (low < high) {
		uint64_t mid = low + (high - low) / 2;

		if (sizes_between(s, from, mid) < bytes)
			low = mid + 1;
		else
			high = mid;
	}
	return high;
}
