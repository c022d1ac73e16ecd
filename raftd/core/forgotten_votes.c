/*
 * forgotten_votes.c - servers that may have forgotten their promises, because
 * they came back with an empty data directory, or with an old copy of the
 * directory.
 *
 * Such a server may have granted a vote that it no longer knows of.  It may
 * also have acknowledged entries that it no longer has.  The host, which is the
 * code around this core, detects this (raftd/host/members/data_loss.c).  The
 * server is then "in doubt".  Only the server's own host can put it in doubt;
 * other servers cannot.  The host gives each doubt an ID that is never reused.
 * The rules:
 *
 *  1. A server in doubt remains a follower.  It neither campaigns nor votes,
 *     and each of its replies to a leader contains the doubt ID.
 *  2. A leader does not count a reply that contains a doubt ID: not for
 *     commits, read rounds, its lease or check-quorum.  When a new ID arrives,
 *     the leader discards the server's earlier acknowledgements and promises.
 *  3. After the leader first receives the ID, it must append an entry and
 *     commit it without counting the server in doubt.  Once that server has
 *     also acknowledged the entry, the doubt may end.  The leader signals this
 *     by sending the ID back in its heartbeats.  The leader does not wait until
 *     the server has all later entries, because under load there are always new
 *     entries.
 *  4. The server receives its doubt ID back from the leader of the current
 *     term.  If the server does not know of any vote that it gave in this term,
 *     it votes for that leader.  Once this vote is durable, the core sets
 *     raft_output.cleared, and the host ends the doubt.
 *
 * After that, nothing that the server has forgotten can do harm:
 *
 *  - A candidate of a later term may still count a vote that the server has
 *    forgotten, but this candidate lacks the entry of rule 3.  To win, the
 *    candidate needs the vote of a server that has this entry, and such a
 *    server refuses.
 *  - All entries that were ever committed with the help of the server are
 *    before the entry of rule 3, so the server has them again.
 *  - Other candidates of the current term lack the entry of rule 3, so the
 *    server refuses them.  The vote of rule 4 is a second protection against
 *    them, which does not depend on the log.
 *
 * These rules require that (index, term) identifies the same entry on all
 * servers.  Suppose that a server started with an old copy of its directory and
 * elected itself.  It may then have written different entries with the same
 * (index, term).  The server's host therefore replaces the log with an empty
 * one before the server follows a leader (raftd/host/members/data_loss.c).
 *
 * Each reply repeats the ID.  Once the doubt may end, each heartbeat repeats
 * the ID too.  The loss of one of these messages therefore does no harm.  A
 * late reply from the time before the doubt does no harm either, because a
 * leader begins a read round when it receives a new ID.  Only a reply to this
 * round or a later round can show that the doubt has ended.  A leader remembers
 * doubts only during its own term, so a wrongly recorded doubt disappears when
 * the term ends.
 */
#include "raftd/core/raft_internal.h"

bool
trust_is(const struct raft *r, uint64_t id)
{
	int at = members_find(config_now(r), id);

	if (id == r->opt.id)
		return r->doubt == 0;
	return at < 0 || r->progress[at].doubt == 0;
}

/* ---- a server in doubt ------------------------------------------------- */

void
trust_doubt(struct raft *r, uint64_t doubt)
{
	r->doubt = doubt;
	if (doubt != 0 && r->role != RAFT_FOLLOWER)
		raft_follow(r, r->hard.term, RAFT_NONE);
	/* This server did not campaign while it was in doubt, so there may be
	 * no leader.  Set the election timer in the same way as at startup. */
	if (doubt == 0 && r->role == RAFT_FOLLOWER && r->leader == RAFT_NONE)
		election_start(r);
}

void
trust_cleared(struct raft *r, const struct raft_msg *m)
{
	if (r->doubt == 0 || m->doubt != r->doubt ||
	    r->commit < m->u.heartbeat.commit)
		return;
	/* This server may have voted in this term and forgotten it.  Only a
	 * vote for the leader of the term is safe, because no other server can
	 * win an election in this term. */
	if (r->hard.vote == RAFT_NONE)
		r->hard.vote = r->leader;
	if (r->saved.term == r->hard.term && r->saved.vote == r->hard.vote)
		r->out->cleared = m->u.heartbeat.commit;
}

/* ---- leader ------------------------------------------------------------ */

bool
trust_heard(struct raft *r, struct progress *p, uint64_t doubt, uint64_t round)
{
	if (r->role != RAFT_LEADER || p->doubt == doubt)
		return true;
	if (p->doubt != 0 && round < p->doubt_round)
		return false;
	p->doubt = doubt;
	if (doubt == 0) {
		replicate_commit(r);
		return true;
	}
	p->doubt_since = r->trail.last;
	p->match = 0;
	p->promise_ns = 0;
	progress_probe(p, p->next);
	p->doubt_round = read_mark(r);
	return true;
}

bool
trust_redeemed(const struct raft *r, const struct progress *p)
{
	return r->role == RAFT_LEADER && p->doubt != 0 && replicate_ready(r) &&
	       r->commit > p->doubt_since && p->match > p->doubt_since;
}

/*
 * Send a heartbeat to each server whose doubt may now end.  A server is "in
 * doubt" if it may have forgotten votes.  The regular heartbeats are not
 * enough, because under load the leader sends appends instead.
 *
 * The doubt cannot end until the leader commits a new entry (rule 3 at the top
 * of this file).  If clients write nothing, the leader therefore appends an
 * empty entry.
 */
void
trust_tick(struct raft *r)
{
	struct progress *p;
	bool wanted = false;
	uint32_t i;

	for (i = 0; i < config_now(r)->count; i++) {
		p = &r->progress[i];
		if (p->doubt == 0)
			continue;
		if (trust_redeemed(r, p) &&
		    !time_within(r->now, p->doubt_told, r->opt.heartbeat))
			replicate_beat(r, p);
		wanted |= p->match >= r->trail.last &&
			  r->trail.last <= p->doubt_since;
	}
	if (!wanted || r->commit < r->trail.last || !trail_room(&r->trail, 1) ||
	    r->handover.to != RAFT_NONE)
		return;
	trail_append(&r->trail, r->trail.last + 1, r->hard.term);
	raft_persist(r, r->trail.last, r->trail.last);
	r->out->noop = true;
}

void
trust_matches(const struct raft *r, uint64_t match[RAFT_MEMBERS_MAX])
{
	const struct raft_config *c = config_now(r);
	uint32_t i;

	for (i = 0; i < c->count; i++)
		match[i] = r->progress[i].doubt == 0 ? r->progress[i].match : 0;
}
