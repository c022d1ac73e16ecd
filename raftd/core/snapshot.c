/*
 * snapshot.c - snapshots instead of entries (paper 7, diss. 5).
 *
 * The host transfers the data.  The core decides which peers need a snapshot,
 * whether to accept an incoming one, and which part of the log to keep after
 * accepting it.
 */
#include <assert.h>

#include "raftd/core/raft_internal.h"

/* ---- leader ------------------------------------------------------------ */

/*
 * Choose the next peer that needs a snapshot.  struct raft_output has room for
 * only one peer.  If several peers need a snapshot, each tick chooses the next
 * one in ID order.
 */
void
snapshot_name_next(struct raft *r)
{
	uint64_t first = RAFT_NONE, next = RAFT_NONE;
	const struct progress *p;
	uint32_t i;

	for (i = 0; i < config_now(r)->count; i++) {
		p = &r->progress[i];
		if (p->state != RAFT_SNAPSHOTTING)
			continue;
		if (first == RAFT_NONE)
			first = p->id;
		if (next == RAFT_NONE && p->id > r->snapshot_named)
			next = p->id;
	}
	if (first == RAFT_NONE)
		return;
	r->snapshot_to = r->snapshot_named = next != RAFT_NONE ? next : first;
}

void
snapshot_reply(struct raft *r, const struct raft_msg *m)
{
	struct progress *p = members_progress(r, m->from);

	if (r->role != RAFT_LEADER || p == NULL ||
	    p->state != RAFT_SNAPSHOTTING || !m->u.snapshot_reply.ok ||
	    m->u.snapshot_reply.index > r->trail.last)
		return;
	progress_probe(p, m->u.snapshot_reply.index + 1);
}

/* ---- follower ---------------------------------------------------------- */

static void
reply_ok(struct raft *r, uint64_t index)
{
	struct raft_msg *m;

	if (r->role != RAFT_FOLLOWER || r->leader == RAFT_NONE)
		return;
	m = raft_send(r, RAFT_SNAPSHOT_REPLY, r->leader);
	m->u.snapshot_reply.ok = true;
	m->u.snapshot_reply.index = index;
}

/*
 * Return true if a snapshot ends at or before the commit index.  Such a
 * snapshot contains nothing new, and installing it would undo later commits
 * (bug 56).
 */
static bool
is_stale(const struct raft *r, uint64_t index)
{
	return index <= r->commit;
}

void
snapshot_piece(struct raft *r, const struct raft_msg *m)
{
	if (is_stale(r, m->u.snapshot.index))
		reply_ok(r, m->u.snapshot.index);
	else
		r->out->snapshot_wanted = true;
}

/*
 * Replace the whole log with the snapshot.  Also discard the entries after the
 * snapshot's last index, because the log does not match the snapshot at that
 * index (bug 52).
 */
static void
install(struct raft *r, const struct raft_event *ev)
{
	uint64_t index = ev->u.snapshot.index;

	/* If this server is a candidate, end its campaign, because the votes
	 * that it received are no longer valid.  The votes were requested with
	 * the old log, and are stored by position in the configuration, which
	 * changes now. */
	raft_follow(r, r->hard.term, r->leader);
	trail_init(
	    &r->trail, r->trail.run, r->trail.cap, index, ev->u.snapshot.term);
	r->rewrite_term = r->hard.term;
	r->durable = r->commit = r->applied = index;
	r->verified = index;
	if (r->acked > index)
		r->acked = index;
	r->config[0] = ev->u.snapshot.config;
	r->config_index[0] = ev->u.snapshot.config_index;
	r->config_count = 1;
	r->self = members_find(config_now(r), r->opt.id);
	r->out->snapshot_installed = true;
}

void
snapshot_received(struct raft *r, const struct raft_event *ev)
{
	uint64_t index = ev->u.snapshot.index;

	if (r->role == RAFT_LEADER || index > RAFT_NUMBER_MAX || index == 0 ||
	    ev->u.snapshot.term == 0 || ev->u.snapshot.term > r->hard.term ||
	    ev->u.snapshot.config_index > index ||
	    !members_valid(&ev->u.snapshot.config))
		return;
	if (!is_stale(r, index)) {
		if (trail_term(&r->trail, index) == ev->u.snapshot.term) {
			/* The log already has these entries.  They are
			 * committed, because a snapshot contains only committed
			 * entries. */
			r->commit = index;
			if (r->verified < index)
				r->verified = index;
			members_commit(r);
		} else {
			install(r, ev);
		}
	}
	reply_ok(r, index);
}

/* ---- leader and follower ----------------------------------------------- */

void
snapshot_saved(struct raft *r, uint64_t index)
{
	if (index <= r->trail.prev_index || index > r->applied ||
	    index > r->durable)
		return;
	trail_compact(&r->trail, index);
}
