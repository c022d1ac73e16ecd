/*
 * print_timeline.c - print timelines as text.
 */
#include "faults/view/print_timeline.h"

#include <errno.h>

struct losses
sum_losses(const struct timeline *s)
{
	struct losses sum = {0};

	for (size_t i = 0; i < s->count; i++) {
		const struct timeline_moment *m = &s->moment[i];
		int64_t ms = timeline_until(s, m) -
			     (m->at > s->since ? m->at : s->since);

		if (m->what != TIMELINE_LOST)
			continue;
		sum.lost++;
		sum.all_ms += ms;
		sum.longest_ms = ms > sum.longest_ms ? ms : sum.longest_ms;
	}
	return sum;
}

void
describe_losses(const struct timeline *s, char *text, size_t size)
{
	struct losses sum = sum_losses(s);
	double all = (double)sum.all_ms / 1e3;
	char start[64] = "The";

	if (s->since > s->begin)
		(void)snprintf(start, sizeof(start), "In the last %.3f s, the",
		    (double)(s->end - s->since) / 1e3);
	if (sum.lost == 0)
		(void)snprintf(text, size, "%s leader was never lost.", start);
	else if (sum.lost == 1)
		(void)snprintf(text, size,
		    "%s leader was lost once. There was no leader for %.3f s.",
		    start, all);
	else
		(void)snprintf(text, size,
		    "%s leader was lost %u times. There was no leader for "
		    "%.3f s in total, and for at most %.3f s at a time.",
		    start, sum.lost, all, (double)sum.longest_ms / 1e3);
}

int
print_timeline(FILE *to, const struct timeline *s)
{
	char text[256];

	(void)fprintf(to, "%9s  %-6s  %s\n", "SECONDS", "SERVER", "WHAT");
	for (size_t i = 0; i < s->count; i++) {
		const struct timeline_moment *m = &s->moment[i];
		char server[16] = "-";

		timeline_describe(m, text, sizeof(text));
		/* the texts of TIMELINE_LOST and TIMELINE_FAULT already name
		 * the server */
		if (m->server != 0 && m->what != TIMELINE_LOST &&
		    m->what != TIMELINE_FAULT)
			(void)snprintf(server, sizeof(server), "%u", m->server);
		(void)fprintf(to, "%9.3f  %-6s  %s",
		    (double)(m->at - s->begin) / 1e3, server, text);
		if (m->what == TIMELINE_FAULT && m->until != TIMELINE_OPEN)
			(void)fprintf(to, ", for %.3f s",
			    (double)(m->until - m->at) / 1e3);
		(void)fputc('\n', to);
	}
	describe_losses(s, text, sizeof(text));
	(void)fprintf(to, "%s\n", text);
	return ferror(to) ? -EIO : 0;
}
