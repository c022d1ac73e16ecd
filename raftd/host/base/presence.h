/*
 * presence.h - how long a server must be back before replicas return to it.
 *
 * The wait is twice the time of rebuild-after, but at most ten minutes.  Each
 * further outage that causes a rebuild doubles it, so a zone that keeps failing
 * stops causing copies.  A server that stays long enough is forgiven.
 */
#ifndef RAFTD_HOST_BASE_PRESENCE_H
#define RAFTD_HOST_BASE_PRESENCE_H

#include <stdbool.h>
#include <stdint.h>

enum presence_sight {
	PRESENCE_HERE,
	PRESENCE_AWAY,
	PRESENCE_GONE, /* away for the time of rebuild-after */
};

/* Must be zero at first. */
struct presence {
	uint64_t away_ns; /* when the server was last found away */
	unsigned outages;
	bool is_counted; /* the current outage */
};

void presence_note(struct presence *, enum presence_sight, uint64_t now_ns,
    uint64_t rebuild_ns);
/* Return the time from which a server is steady, if watched since `from_ns`. */
uint64_t presence_steady_ns(
    const struct presence *, uint64_t from_ns, uint64_t rebuild_ns);

#endif
