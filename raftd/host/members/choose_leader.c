/*
 * choose_leader.c - transfer leadership on request, to a member with a higher
 * priority, or to a member that can send a snapshot.
 */
#include "raftd/host/group/group.h"
#include "raftd/host/log/log.h"
#include "raftd/host/members/can_lead.h"
#include "raftd/host/members/group_members.h"
#include "raftd/host/records/replica_report.h"
#include "raftd/host/replicate/replicate.h"
#include "raftd/host/requests/requests.h"

#define ULL(n) ((unsigned long long)(n))
/* minimum time between priority-based transfers, in election timeouts */
#define PREFER_INTERVAL 8

/*
 * Return the voter with the highest priority among the voters that can take
 * over.  If `any` is false, a voter qualifies only if it has a higher priority
 * than this server.  Return RAFT_NONE if no voter qualifies.
 */
static uint64_t
find_best_voter(struct host *h, enum lead_reason reason, bool any)
{
	const struct config_entry *e = group_config(h);
	uint64_t best = 0, lag = 0, to = RAFT_NONE;
	int self = config_find_member(e, h->opt.id);

	if (!any && self >= 0)
		best = members_priority(h, (uint32_t)self);
	for (uint32_t i = 0; i < e->config.count; i++) {
		uint64_t id = e->config.member[i].id;
		uint64_t priority = members_priority(h, i);

		if (id == h->opt.id || !member_can_lead(h, id, reason))
			continue;
		if (priority > best ||
		    (any &&
			(to == RAFT_NONE ||
			    (priority == best && members_lag(h, id) < lag)))) {
			best = priority;
			lag = members_lag(h, id);
			to = id;
		}
	}
	return to;
}

static void
answer_leader(struct host *h, struct request *r, uint64_t leader)
{
	struct mp_buf *b = answer_begin(h);

	mp_put_map(b, 2);
	mp_put_kv_u64(b, "leader", leader);
	mp_put_kv_u64(b, "term", h->st.hard.term);
	answer_ok(h, r);
}

static int
read_transfer(struct mp_span params, uint64_t *id)
{
	struct mp_cur cur = mp_cur_span(params);
	uint32_t count;

	*id = RAFT_NONE;
	if (mp_read_array(&cur, &count) < 0 || count > 2)
		return -1;
	return count == 0 || mp_peek(&cur) == MP_NIL ||
		       mp_read_u64(&cur, id) == 0
		   ? 0
		   : -1;
}

/* The first response of a connected member may still be on its way. */
static enum wire_status
unreachable_target_status(const struct host *h, uint64_t to)
{
	const struct peer *p = host_find_peer(h, to);

	return p != NULL && (p->link_up || p->linked_in)
		   ? quorums_unreachable_status(h)
		   : WIRE_CONDITION;
}

static void
start_transfer(struct host *h, struct request *r)
{
	const struct config_entry *e = group_config(h);
	uint64_t to;
	int at;

	if (read_transfer(r->params, &to) < 0) {
		answer_error(h, r, WIRE_USAGE,
		    "invalid parameters: expected the ID of a member");
		return;
	}
	if (to == h->opt.id) {
		answer_leader(h, r, to);
		return;
	}
	at = config_find_member(e, to);
	if (to != RAFT_NONE && (at < 0 || e->config.member[at].voter == 0)) {
		answer_error(h, r, WIRE_CONDITION, "member %llu is not a voter",
		    ULL(to));
		return;
	}
	if (to != RAFT_NONE && !members_is_reachable(h, to)) {
		answer_error(h, r, unreachable_target_status(h, to),
		    "member %llu cannot be reached", ULL(to));
		return;
	}
	if (to == RAFT_NONE)
		to = find_best_voter(h, LEAD_REQUESTED, true);
	if (!core_transfer(h, to)) {
		answer_error(h, r, WIRE_CONDITION,
		    "no other voter can become leader: none is both reachable "
		    "and up to date");
		return;
	}
	h->group.transfer.request = r;
	h->group.transfer.to = to;
	h->group.transfer.term = h->st.hard.term;
	request_move(h, r, REQUEST_CHANGING);
	core_refresh_status(h);
}

void
transfer_check(struct host *h)
{
	struct request *r = h->group.transfer.request;
	uint64_t to = h->group.transfer.to, leader = h->st.leader;

	if (r == NULL)
		return;
	if (h->st.role == RAFT_LEADER &&
	    h->st.hard.term == h->group.transfer.term) {
		if (h->st.transfer_to == RAFT_NONE)
			answer_error(h, r, WIRE_BUSY,
			    "server %llu did not become leader in time",
			    ULL(group_shown_server(h, to, "")));
	} else if (leader != RAFT_NONE) {
		if (to == RAFT_NONE || leader == to)
			answer_leader(h, r, leader);
		else
			answer_error(h, r, WIRE_BUSY,
			    "server %llu became leader instead",
			    ULL(group_shown_server(h, leader, "")));
	}
}

/* Write an entry if a voter may have recovered from its last slow write. */
static void
measure_disks(struct host *h)
{
	const struct raft_config *c = &group_config(h)->config;
	bool is_needed = false;

	for (uint32_t i = 0; i < c->count; i++)
		is_needed |= member_needs_new_write(h, c->member[i].id);
	if (is_needed && !h->log.space.is_short)
		(void)core_propose_tick(h, 0);
}

/* Return true if a member waits for a base that this leader does not have. */
static bool
blocks_member(const struct host *h)
{
	struct raft_peer_status ps;

	if (replica_lack_of(h, h->opt.id).copy_before == 0)
		return false;
	for (uint32_t i = 0; i < h->st.config.count; i++)
		if (raft_peer_status(h->raft, h->st.config.member[i].id, &ps) ==
			0 &&
		    ps.state == RAFT_SNAPSHOTTING)
			return true;
	return false;
}

void
transfer_turn(struct host *h)
{
	struct request *r, *tmp;
	uint64_t to, every = PREFER_INTERVAL * h->opt.election_ns;

	/* During a change of members, a transfer would hide its outcome. */
	if (h->group.change.request != NULL && h->group.change.index != 0)
		return;
	TAILQ_FOREACH_SAFE (r, &h->requests.queue[REQUEST_WAITING], link, tmp) {
		if (h->group.transfer.request != NULL ||
		    h->st.role != RAFT_LEADER || !h->st.ready)
			return;
		if (r->kind == REQUEST_TRANSFER)
			start_transfer(h, r);
	}
	/* Transfer leadership if a member with a higher priority has caught
	 * up. */
	if (!h->st.ready || h->st.transfer_to != RAFT_NONE || h->stopping ||
	    h->now.mono_ns - h->members.leads_ns < 2 * h->opt.election_ns ||
	    h->now.mono_ns - h->group.transfer.preferred_ns < every)
		return;
	h->group.transfer.preferred_ns = h->now.mono_ns;
	to = find_best_voter(h, LEAD_OPTIONAL, blocks_member(h));
	if (to == RAFT_NONE && blocks_member(h))
		to = find_best_voter(h, LEAD_REQUESTED, true);
	if (to == RAFT_NONE) {
		measure_disks(h);
		return;
	}
	host_log(h, HOST_INFO, "event=prefer group=%u to=%llu", h->group_id,
	    ULL(to));
	(void)core_transfer(h, to);
	core_refresh_status(h);
}
