/*
 * log_space.c - check whether the logs of this server and of its peers have
 * room for more entries.  disk_pressure.h explains the rules.
 */
#include "raftd/host/log/log.h"

#define BATCH_EXTRA 8192 /* header and footer of a batch, in whole blocks */
/* reserve 1/8 of a segment for the first entry of a new leader */
#define LEADERS_PART 8
/* number of leadership transfers to try before clients get an error */
#define HANDOVERS_MAX 3

void
host_set_space(struct host *h, uint64_t free_bytes, uint64_t log_bytes)
{
	struct log_space *s = &h->log.space;

	/* The log always has the current segment and the next one. */
	if (s->log_bytes == 0)
		s->log_least = 2 * wal_segment_size(h->wal);
	s->free_bytes = free_bytes;
	s->log_bytes = log_bytes;
	if (log_bytes < s->log_least)
		s->log_least = log_bytes;
}

void
host_set_unmeasured(struct host *h, bool is_unmeasured)
{
	h->log.space.is_unmeasured = is_unmeasured;
}

bool
snapshot_blocks_log(const struct host *h)
{
	return h->log.space.log_bytes > h->log.space.log_most;
}

bool
host_has_entry_space(const struct host *h, uint64_t bytes, bool leads)
{
	uint64_t kept = leads ? 0 : wal_segment_size(h->wal) / LEADERS_PART;

	if (h->log.space.is_copy_stopped)
		return false;
	/* On a full disk, accept a few entries that certainly fit, one batch at
	 * a time.  This is necessary because a new leader must commit its first
	 * entry before it can serve reads. */
	if (h->log.space.is_short &&
	    (h->log.writes.writes_out > 0 || h->log.next_write != NULL ||
		!STAILQ_EMPTY(&h->log.writes.parked) ||
		bytes > h->log.space.room / 2 ||
		2 * bytes + BATCH_EXTRA + kept > h->log.space.room))
		return false;
	return h->log.jobs_out < JOB_JOBS_MAX &&
	       h->log.bytes_out < JOB_BYTES_MAX;
}

uint64_t
members_match(const struct host *h, uint64_t id)
{
	const struct peer *p = host_find_peer(h, id);
	struct raft_peer_status ps;

	if (id == h->opt.id)
		return h->st.durable;
	if (raft_peer_status(h->raft, id, &ps) < 0)
		return 0;
	/* The core forgets the position of a member when the link closes.  In
	 * that case use the last acknowledged position, unless the member has
	 * since rejected an append at that position. */
	if (ps.match == 0 && p != NULL && !p->untrusted &&
	    p->known.term == h->hard.term && p->known.last < ps.next)
		return p->known.last;
	return ps.match;
}

bool
host_disk_is_full(const struct host *h, uint64_t peer)
{
	const struct peer *p = host_find_peer(h, peer);

	if (peer == h->opt.id)
		return h->log.space.is_short;
	return p != NULL && p->full_until > h->now.mono_ns;
}

bool
host_get_room(const struct host *h, uint64_t peer, uint64_t *room)
{
	const struct peer *p = host_find_peer(h, peer);

	*room = p != NULL ? p->room : 0;
	if (peer != h->opt.id)
		return p != NULL && p->room_until > h->now.mono_ns &&
		       *room != ROOM_UNKNOWN;
	*room = h->log.space.copy_room;
	return h->opt.places_groups && h->log.space.disk.size != 0 &&
	       *room != ROOM_UNKNOWN;
}

/*
 * Return true if a majority of the voters has space for an entry.  `half`
 * selects the old or the new voters of a joint configuration.
 */
static bool
majority_has_space(const struct host *h, uint8_t half)
{
	unsigned all = 0, able = 0;

	for (uint32_t i = 0; i < h->st.config.count; i++) {
		const struct raft_member *m = &h->st.config.member[i];

		if ((m->voter & half) == 0)
			continue;
		all++;
		able += !host_disk_is_full(h, m->id);
	}
	return all == 0 || able > all / 2;
}

enum write_gate
pressure_write_gate(const struct host *h)
{
	if (!h->log.space.is_short)
		return majority_has_space(h, RAFT_VOTER_NEW) &&
			       majority_has_space(h, RAFT_VOTER_OLD)
			   ? GATE_OPEN
			   : GATE_CLOSED;
	return h->st.transfer_to != RAFT_NONE &&
		       h->log.space.handovers <= HANDOVERS_MAX
		   ? GATE_WAIT
		   : GATE_CLOSED;
}
