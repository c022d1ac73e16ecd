/*
 * follower_lag.c - how far each member lags, as the leader sees it.
 */
#include "raftd/host/group/group.h"
#include "raftd/host/records/replica_report.h"
#include "raftd/host/replicate/replicate.h"

bool
members_is_reachable(const struct host *h, uint64_t id)
{
	struct raft_peer_status ps;

	if (id == h->opt.id)
		return true;
	return raft_peer_status(h->raft, id, &ps) == 0 && ps.heard.ns != 0 &&
	       ps.doubt == 0 &&
	       h->now.mono_ns - ps.heard.ns < h->opt.election_ns;
}

bool
members_is_connected(const struct host *h, uint64_t id)
{
	const struct peer *p = host_find_peer(h, id);

	return members_is_reachable(h, id) &&
	       (id == h->opt.id || (p != NULL && p->link_up));
}

uint64_t
members_lag(const struct host *h, uint64_t id)
{
	struct raft_peer_status ps;

	if (id == h->opt.id)
		return 0;
	if (raft_peer_status(h->raft, id, &ps) < 0)
		return h->st.last;
	return h->st.last > ps.match ? h->st.last - ps.match : 0;
}

/* Return true if the member receives a snapshot, or may still need one. */
static bool
needs_snapshot(const struct host *h, uint64_t id)
{
	struct raft_peer_status ps;

	return id != h->opt.id && raft_peer_status(h->raft, id, &ps) == 0 &&
	       (ps.state == RAFT_SNAPSHOTTING ||
		   (ps.match == 0 && h->st.first > 1));
}

bool
members_lag_within(const struct host *h, uint64_t id, uint64_t lag_max)
{
	/* A snapshot of few entries can be large. */
	return members_is_connected(h, id) && members_lag(h, id) <= lag_max &&
	       !needs_snapshot(h, id);
}

uint64_t
members_lag_bytes(const struct host *h, uint64_t match)
{
	const struct recent_slot *last = recent_at(&h->recent, h->recent.last);
	const struct recent_slot *at = recent_at(&h->recent, match);

	if (last == NULL || match >= h->recent.last)
		return 0;
	/* If entry `match` is not in memory, count all cached entries. */
	return last->total - (at != NULL ? at->total : h->recent.base_bytes);
}

uint64_t
members_lag_ms(const struct host *h, uint64_t match)
{
	uint64_t index = match + 1, now = replicated_now(h), stamp = 0;
	const struct recent_slot *s;

	/* If the first missing entry is not in memory, use the oldest cached
	 * entry.  The actual lag is then larger. */
	if (index < h->recent.first)
		index = h->recent.first;
	/* The first entry of a cluster has no stamp. */
	for (; index <= h->recent.last && stamp == 0; index++) {
		s = recent_at(&h->recent, index);
		if (s == NULL)
			return 0;
		stamp = record_stamp(s->blob->data + s->offset);
	}
	return stamp == 0 || now < stamp ? 0 : now - stamp;
}

/*
 * Return true if the member's lag is small, measured either in entries or in
 * time.  The number of entries alone would be too strict: under load, even a
 * fast follower lags by many entries, because entries and acknowledgements are
 * in transit.
 */
bool
members_caught_up(const struct host *h, uint64_t id)
{
	struct raft_peer_status ps;

	if (replica_lack_of(h, id).records)
		return false;
	if (members_lag_within(h, id, CATCH_UP_ENTRIES))
		return true;
	return members_is_connected(h, id) &&
	       raft_peer_status(h->raft, id, &ps) == 0 &&
	       ps.match + 1 >= h->recent.first &&
	       members_lag_ms(h, ps.match) < h->opt.election_ns / 2 / MS_NS;
}

bool
members_in_sync(const struct host *h, uint64_t id)
{
	const struct host_options *o = &h->opt;
	struct raft_peer_status ps;

	if (replica_lack_of(h, id).records)
		return false;
	if (id == o->id)
		return true;
	if (!members_lag_within(h, id,
		o->in_sync_entries != 0 ? o->in_sync_entries
					: IN_SYNC_ENTRIES) ||
	    raft_peer_status(h->raft, id, &ps) < 0)
		return false;
	return (o->in_sync_bytes == 0 ||
		   members_lag_bytes(h, ps.match) <= o->in_sync_bytes) &&
	       (o->in_sync_ns == 0 ||
		   members_lag_ms(h, ps.match) <= o->in_sync_ns / MS_NS);
}

bool
members_enough_in_sync(const struct host *h)
{
	const struct config_entry *e = group_config(h);
	uint64_t n = 0;

	if (h->opt.min_insync == 0)
		return true;
	for (uint32_t i = 0; i < e->config.count; i++)
		n += e->config.member[i].voter != 0 &&
		     members_in_sync(h, e->config.member[i].id);
	return n >= h->opt.min_insync;
}

/*
 * Return the priority of a member.  If the configuration has no priority for
 * the member, return the priority that the member has reported.
 */
uint64_t
members_priority(const struct host *h, uint32_t at)
{
	const struct config_entry *e = group_config(h);
	uint64_t id = e->config.member[at].id;
	const struct peer *p = host_find_peer(h, id);

	if (e->info[at].priority != 0)
		return e->info[at].priority;
	if (id == h->opt.id)
		return h->opt.priority;
	return p != NULL ? p->priority : 0;
}
