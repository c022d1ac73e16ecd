/*
 * presence.c - how long a server must be back before replicas return to it.
 */
#include "raftd/host/base/presence.h"

#include <sys/param.h>

#define FIRST_WAIT_NS_MAX (600 * UINT64_C(1000000000))
#define DOUBLINGS_MAX 4
#define FORGIVEN_WAITS 8

static uint64_t
get_wait_ns(const struct presence *p, uint64_t rebuild_ns)
{
	return MIN(2 * rebuild_ns, FIRST_WAIT_NS_MAX)
	       << (p->outages > 0 ? p->outages - 1 : 0);
}

void
presence_note(struct presence *p, enum presence_sight sight, uint64_t now_ns,
    uint64_t rebuild_ns)
{
	if (sight == PRESENCE_GONE && !p->is_counted) {
		p->outages += p->outages <= DOUBLINGS_MAX;
		p->is_counted = true;
	}
	if (sight != PRESENCE_HERE) {
		p->away_ns = now_ns;
		return;
	}
	p->is_counted = false;
	if (now_ns - p->away_ns >= FORGIVEN_WAITS * get_wait_ns(p, rebuild_ns))
		p->outages = 0;
}

uint64_t
presence_steady_ns(
    const struct presence *p, uint64_t from_ns, uint64_t rebuild_ns)
{
	return MAX(from_ns, p->away_ns) + get_wait_ns(p, rebuild_ns);
}
