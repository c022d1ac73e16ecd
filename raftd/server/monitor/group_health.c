/*
 * group_health.c - report the health of a group to the first process.
 */
#include "raftd/server/monitor/group_health.h"

#include <stdio.h>
#include <string.h>

#include "raftd/server/os/fdpass.h"

#define REPORT_NS UINT64_C(1000000000)

uint64_t
group_health_send(
    struct health_sender *s, const struct host *h, int channel, uint64_t now_ns)
{
	struct health_report r;
	struct host_health health;

	/* Report the end of a problem at once, as `wait healthy` does. */
	if (now_ns < s->next_ns && s->sent.kinds == 0)
		return s->next_ns;
	host_health(h, &health);
	memset(&r, 0, sizeof(r));
	for (unsigned i = 0; i < health.problems; i++)
		r.kinds |= health.kind[i];
	if (now_ns < s->next_ns && r.kinds == s->sent.kinds)
		return s->next_ns;
	if (health.problems > 0)
		(void)snprintf(
		    r.problem, sizeof(r.problem), "%s", health.problem[0]);
	/* If the channel is full, the next report replaces this one. */
	(void)fdpass_send(channel, FDPASS_HEALTH, -1, &r, sizeof(r));
	*s = (struct health_sender){r, now_ns + REPORT_NS};
	return s->next_ns;
}
