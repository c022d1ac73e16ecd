/*
 * check.c - check all invariants of one server's state, and hash that state.
 */
#include "raftd/core/raft_internal.h"

static const char *
check_log(const struct raft *r)
{
	const char *why = trail_check(&r->trail);

	if (why != NULL)
		return why;
	if (trail_last_term(&r->trail) > r->hard.term)
		return "the term of the last entry is higher than the current "
		       "term";
	if (r->durable > r->trail.last || r->durable < r->trail.prev_index)
		return "the durable index is outside the log";
	if (r->commit > r->trail.last || r->commit < r->trail.prev_index)
		return "the commit index is outside the log";
	if (r->applied > r->commit)
		return "the applied index is after the commit index";
	if (r->verified < r->commit)
		return "the verified index is before the commit index";
	if (r->role != RAFT_LEADER && r->verified > r->trail.last)
		return "the verified index is after the end of the log";
	if (r->acked > r->trail.last)
		return "the acknowledged index is after the end of the log";
	if (r->saved.term > r->hard.term)
		return "the durable term is higher than the current term";
	if (r->saved.term == r->hard.term && r->saved.vote != RAFT_NONE &&
	    r->saved.vote != r->hard.vote)
		return "the vote differs from the durable vote of the same "
		       "term";
	return NULL;
}

static const char *
check_configs(const struct raft *r)
{
	uint32_t i;

	if (r->config_count == 0 || r->config_count > 1 + RAFT_CONFIGS_MAX)
		return "the number of configurations is invalid";
	if (r->self != members_find(config_now(r), r->opt.id))
		return "the server's position in the configuration is wrong";
	for (i = 0; i < r->config_count; i++) {
		if (r->config[i].count != 0 && !members_valid(&r->config[i]))
			return "a configuration is invalid";
		if (r->config_index[i] > r->trail.last)
			return "the index of a configuration is after the end "
			       "of the log";
		if (i > 0 && r->config_index[i] <= r->config_index[i - 1])
			return "the indexes of the configurations do not "
			       "ascend";
		if (i > 0 && r->config_index[i] <= r->commit)
			return "an obsolete configuration was not discarded";
	}
	return NULL;
}

static const char *
check_role(const struct raft *r)
{
	switch (r->role) {
	case RAFT_FOLLOWER:
		if (r->leader == r->opt.id)
			return "a follower follows itself";
		break;
	case RAFT_PRECANDIDATE:
		if (r->leader != RAFT_NONE)
			return "a precandidate knows a leader";
		break;
	case RAFT_CANDIDATE:
		if (r->leader != RAFT_NONE)
			return "a candidate knows a leader";
		if (r->hard.vote != r->opt.id)
			return "a candidate voted for another server";
		break;
	case RAFT_LEADER:
		if (r->leader != r->opt.id || r->hard.vote != r->opt.id)
			return "a leader follows or voted for another server";
		if (r->saved.term != r->hard.term || r->saved.vote != r->opt.id)
			return "the leader's own vote is not durable";
		if (r->term_start >= r->trail.prev_index &&
		    trail_term(&r->trail, r->term_start) != r->hard.term)
			return "the leader's first entry has the wrong term";
		if (trail_last_term(&r->trail) != r->hard.term)
			return "the leader's last entry has the wrong term";
		break;
	}
	if (r->role != RAFT_FOLLOWER && r->ask.busy)
		return "a read waits for the leader, but the server is not a "
		       "follower";
	if (r->ask.busy && r->leader == RAFT_NONE)
		return "a read waits for the leader, but no leader is known";
	if ((r->yes & r->no) != 0 && r->role != RAFT_FOLLOWER &&
	    r->role != RAFT_LEADER)
		return "a vote was counted both as granted and as refused";
	return NULL;
}

static const char *
check_leader(const struct raft *r)
{
	const struct raft_config *c = config_now(r);
	uint64_t bytes = 0, last = r->commit;
	const struct pending *q;
	const char *why;
	uint32_t i;

	for (i = 0; i < r->pending_count; i++) {
		q = &r->pending[(r->pending_head + i) % RAFT_PENDING_MAX];
		if (q->last <= last)
			return "the indexes of the uncommitted proposals do "
			       "not ascend";
		last = q->last;
		bytes += q->bytes;
	}
	if (last > r->trail.last)
		return "the index of an uncommitted proposal is after the end "
		       "of the log";
	if (bytes != r->pending_bytes)
		return "the total size of the uncommitted proposals is wrong";
	if (r->role != RAFT_LEADER)
		return r->pending_count != 0 || r->round_open ||
			       r->reads_now.has_local ||
			       r->reads_next.has_local ||
			       r->reads_now.count != 0 ||
			       r->reads_next.count != 0 ||
			       r->handover.to != RAFT_NONE
			   ? "a server that is not the leader still has a "
			     "leader's proposals, reads or transfer"
			   : NULL;
	for (i = 0; i < c->count; i++) {
		if (r->progress[i].id != c->member[i].id)
			return "the leader's progress records and its members "
			       "have a different order";
		if (r->progress[i].match > r->trail.last ||
		    r->progress[i].next > r->trail.last + 1)
			return "the progress of a member is after the end of "
			       "the log";
		if ((why = progress_check(&r->progress[i])) != NULL)
			return why;
	}
	if (r->self >= 0 && r->progress[r->self].match > r->durable)
		return "the leader counted its own entries before they were "
		       "durable";
	if (!r->round_open &&
	    (r->reads_now.has_local || r->reads_now.count != 0))
		return "reads wait, but no read round is open";
	if (r->round_open && r->round_index > r->commit)
		return "the index of the read round is not committed";
	return NULL;
}

const char *
raft_check(const struct raft *r)
{
	const char *why;

	if ((why = check_log(r)) != NULL || (why = check_configs(r)) != NULL ||
	    (why = check_role(r)) != NULL)
		return why;
	return check_leader(r);
}

/* ---- hash -------------------------------------------------------------- */

static void
mix(uint64_t *h, uint64_t v)
{
	*h = (*h ^ v) * UINT64_C(0x9fb21c651e98df25);
	*h ^= *h >> 32;
}

/*
 * Hash a time relative to the current time, so that the same state has the same
 * hash at any time.
 */
static void
mix_time(uint64_t *h, const struct raft *r, struct raft_time at)
{
	mix(h, at.ns - r->now.ns);
}

static void
mix_config(uint64_t *h, const struct raft_config *c)
{
	uint32_t i;

	mix(h, c->count | (uint64_t)c->joint << 32);
	for (i = 0; i < c->count; i++) {
		mix(h, c->member[i].id);
		mix(h, c->member[i].voter);
	}
}

static void
mix_reads(uint64_t *h, const struct read_set *s)
{
	uint32_t i;

	mix(h, s->has_local ? s->local : 0);
	mix(h, s->count | (uint64_t)s->has_local << 32);
	for (i = 0; i < s->count; i++) {
		mix(h, s->ask[i].from);
		mix(h, s->ask[i].nonce);
		mix(h, s->ask[i].id);
	}
}

static void
mix_progress(uint64_t *h, const struct raft *r, const struct progress *p)
{
	const struct progress_flight *f;
	uint32_t i;

	mix(h, p->id);
	mix(h, p->match);
	mix(h, p->next);
	mix(h, p->commit_sent);
	mix(h, (unsigned)p->state | p->has_heard << 8 | p->waiting << 9 |
		   p->poke << 10 | progress_probes_full(p) << 11);
	mix_time(h, r, p->heard);
	mix_time(h, r, p->counted);
	mix_time(h, r, p->sent);
	mix_time(h, r, p->append_at);
	mix(h, p->promise_ns);
	if (p->promise_ns != 0)
		mix_time(h, r, p->promised_at);
	mix(h, p->doubt);
	if (p->doubt != 0 || r->opt.lease)
		mix(h, p->doubt_round);
	if (p->doubt != 0) {
		mix(h, p->doubt_since);
		mix(h, p->doubt_told.ns != 0);
	}
	for (i = 0; i < p->flight_count; i++) {
		f = &p->flight[(p->flight_head + i) % RAFT_INFLIGHT_MAX];
		mix(h, f->last);
		mix(h, f->bytes);
	}
}

static void
mix_leader(uint64_t *h, const struct raft *r)
{
	const struct pending *q;
	uint32_t i;

	mix(h, r->term_start);
	mix_time(h, r, r->beat_at);
	for (i = 0; i < r->pending_count; i++) {
		q = &r->pending[(r->pending_head + i) % RAFT_PENDING_MAX];
		mix(h, q->last);
		mix(h, q->bytes);
	}
	mix(h, r->handover.to);
	if (r->handover.to != RAFT_NONE) {
		mix_time(h, r, r->handover.until);
		mix(h, r->handover.told);
	}
	mix(h, r->snapshot_named);
	mix(h, r->round_open | r->lease_barred << 1);
	mix(h, r->round_open ? r->round_index : 0);
	mix(h, r->round_open ? r->round_yes : 0);
	mix_reads(h, &r->reads_now);
	mix_reads(h, &r->reads_next);
	for (i = 0; i < config_now(r)->count; i++)
		mix_progress(h, r, &r->progress[i]);
}

uint64_t
raft_hash(const struct raft *r)
{
	uint64_t h = UINT64_C(0x27d4eb2f165667c5);
	uint32_t i;

	mix(&h, r->opt.id);
	mix(&h, r->opt.boot);
	mix(&h, r->random);
	mix(&h, (unsigned)r->role | r->damaged << 8 | r->transfer << 9);
	mix(&h, r->doubt);
	mix(&h, r->leader);
	mix(&h, r->hard.term);
	mix(&h, r->hard.vote);
	mix(&h, r->saved.term);
	mix(&h, r->saved.vote);
	mix(&h, r->trail.prev_index);
	mix(&h, r->trail.prev_term);
	mix(&h, r->trail.last);
	for (i = 0; i < r->trail.count; i++) {
		mix(&h, r->trail.run[i].first);
		mix(&h, r->trail.run[i].term);
	}
	mix(&h, r->durable);
	mix(&h, r->rewrite_term);
	mix(&h, r->commit);
	mix(&h, r->applied);
	for (i = 0; i < r->config_count; i++) {
		mix(&h, r->config_index[i]);
		mix_config(&h, &r->config[i]);
	}
	mix(&h, r->verified);
	mix(&h, r->acked);
	mix(&h, r->told);
	mix(&h, r->round_seen);
	mix(&h, r->round_seq);
	if (r->role == RAFT_LEADER) {
		mix_leader(&h, r);
		return h;
	}
	mix_time(&h, r, r->election_at);
	mix_time(&h, r, r->leader_heard);
	mix(&h, r->undecided ? r->backoff + 1 : 0);
	if (r->undecided) {
		mix_time(&h, r, r->term_at);
		mix_time(&h, r, r->unsaved_at);
		mix(&h, r->was_late);
	}
	mix_time(&h, r, r->stuck.since);
	mix(&h, r->save_ns);
	mix(&h, r->stuck.commit);
	mix(&h, r->stuck.deposed);
	mix(&h, r->lost);
	if (r->lost != RAFT_NONE) {
		mix_time(&h, r, r->lost_at);
		mix(&h, r->lost_tries);
	}
	if (r->role != RAFT_FOLLOWER) {
		mix(&h, r->yes | (uint64_t)r->no << 32);
		mix_time(&h, r, r->retry_at);
	}
	mix(&h, r->ask.busy | r->ask.more << 1);
	mix(&h, r->ask.busy ? r->ask.id : 0);
	mix(&h, r->ask.more ? r->ask.more_id : 0);
	return h;
}
