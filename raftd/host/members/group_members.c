/*
 * group_members.c - carry out membership changes while this server is the
 * leader, and detect when this server has been removed from the cluster.
 *
 * The leader executes one change at a time.  It checks a change against the
 * committed configuration and the state of its links.  A new server must
 * respond before it is added to the configuration.
 *
 * The leader takes two steps without a request: it leaves a joint
 * configuration, and promotes learners that have caught up.  A new leader
 * therefore completes a change that its predecessor began.
 */
#include <stdio.h>
#include <string.h>

#include "raftd/host/group/group.h"
#include "raftd/host/log/log.h"
#include "raftd/host/log/probe_disk.h"
#include "raftd/host/members/can_lead.h"
#include "raftd/host/members/group_members.h"
#include "raftd/host/members/stray_replica.h"
#include "raftd/host/replicate/replicate.h"
#include "raftd/host/requests/requests.h"

#define ULL(n) ((unsigned long long)(n))
#define LINK_NS (2ull * 1000 * 1000 * 1000)

/* ---- removal of this server -------------------------------------------- */

/*
 * Let the other groups of this server work after its next start, too.  If it
 * was down until now, it may have missed their removal, so they must wait.
 */
static void
save_removal(struct host *h)
{
	const struct current_rev *c = &h->replicate.current_rev;

	if (!c->is_wanted || c->rev == UINT64_MAX)
		return;
	h->identity.has_left = true;
	probe_save_identity(h);
}

void
members_set_removed(struct host *h, uint64_t by)
{
	if (h->removed)
		return;
	save_removal(h);
	h->removed = true;
	h->group.linger_until = h->now.mono_ns + 2 * h->opt.election_ns;
	host_log(h, HOST_WARN,
	    "event=removed group=%u text=\"server %llu reports that this "
	    "server was removed from the cluster\"%s",
	    h->group_id, ULL(by),
	    h->group_id == HOST_GROUP_DEFAULT
		? " advice=\"disable its service\""
		: "");
}

/*
 * End the pending reads after this server was removed from the cluster.  The
 * reads cannot complete, because the members no longer answer this server's
 * requests or send it entries.
 */
static void
end_reads(struct host *h)
{
	struct request *r, *tmp;

	while ((r = TAILQ_FIRST(&h->requests.queue[REQUEST_READING])) != NULL)
		request_move(h, r, REQUEST_WAITING);
	TAILQ_FOREACH_SAFE (r, &h->requests.queue[REQUEST_READY], link, tmp)
		if (r->index > h->commit)
			answer_error(h, r, WIRE_NO_LEADER,
			    "this server was removed from the cluster");
}

static void
check_removal(struct host *h)
{
	if (!h->removed &&
	    h->group.config[h->group.config_count - 1].index <= h->commit &&
	    config_was_removed(group_config(h), h->opt.id))
		members_set_removed(h, h->opt.id);
	if (h->removed)
		end_reads(h);
	if (h->group.linger_until == 0 ||
	    h->now.mono_ns < h->group.linger_until)
		return;
	h->group.linger_until = 0;
	h->group.links_stale = true;
}

/* ---- proposals --------------------------------------------------------- */

static enum wire_status
propose_step(
    struct host *h, const struct config_entry *e, struct wire_error *err)
{
	const char *why = core_propose_config(h, e);

	if (why != NULL)
		return wire_fail(err, WIRE_BUSY, WIRE_REASON_NONE, "%s", why);
	quorums_log(h, e, e->config.joint ? "enter" : "change");
	h->group.change.index = h->log.last;
	h->group.change.term = h->log.last_term;
	core_refresh_status(h);
	return WIRE_OK;
}

static enum wire_status
begin_change(struct host *h, const struct change *c, struct wire_error *err)
{
	const struct config_entry *now = group_config(h);
	struct config_entry target, step;
	enum wire_status status = change_target(now, c, &target, err);

	if (status == WIRE_OK)
		status = quorums_check(h, c, &target, err);
	if (status != WIRE_OK)
		return status;
	if (quorums_skip_joint(h, c)) {
		step = target;
		host_log(h, HOST_WARN,
		    "event=unsafe group=%u text=\"voters change without a "
		    "joint configuration\"",
		    h->group_id);
	} else if (change_enter(now, &target, &step) < 0) {
		return wire_fail(err, WIRE_CONDITION, WIRE_REASON_NONE,
		    "the joint configuration would have more than %d "
		    "members: change fewer members at once",
		    RAFT_MEMBERS_MAX);
	}
	return propose_step(h, &step, err);
}

/* ---- answers ----------------------------------------------------------- */

static void
answer_change(struct host *h, struct request *r, uint64_t index,
    const struct config_entry *now, const struct config_entry *target)
{
	struct mp_buf *b = answer_begin(h);

	mp_put_map(b, 4);
	mp_put_kv_u64(b, "index", index);
	mp_put_kv_bool(b, "dry_run", index == 0);
	mp_put_kv_u64(b, "members", target->config.count);
	mp_put_str(b, "plan");
	quorums_put(
	    b, h, now, target, quorums_skip_joint(h, &h->group.change.change));
	answer_ok(h, r);
}

static void
stop_linking(struct host *h)
{
	if (!h->group.change.linking)
		return;
	h->group.change.linking = false;
	h->group.links_stale = true;
}

/* ---- requests ---------------------------------------------------------- */

static void
enter_change(struct host *h, struct request *r)
{
	struct wire_error err = {0};

	stop_linking(h);
	if (begin_change(h, &h->group.change.change, &err) != WIRE_OK)
		answer_failed(h, r, &err);
	else if (h->group.change.change.entered)
		answer_change(h, r, h->group.change.index, group_config(h),
		    group_config(h));
}

/*
 * Add the new server once the link to it is up.  Fail the request if that
 * server refuses the link or does not respond in time.
 */
static void
wait_for_link(struct host *h, struct request *r)
{
	struct peer *p = host_peer(h, h->group.change.change.id);
	const bool has_failed = p != NULL && p->link_error[0] != '\0';
	const bool is_turned = has_failed && p->is_refusing;
	const bool refused = is_turned || (has_failed && p->is_foreign);
	struct wire_error err;

	if (p != NULL && p->link_up) {
		enter_change(h, r);
		return;
	}
	if (!refused && h->now.mono_ns < h->group.change.until_ns)
		return;
	/* Let the first attempt finish: it needs up to three round trips, and
	 * has its own timeouts. */
	if (p != NULL && p->link_error[0] == '\0' &&
	    h->now.mono_ns < r->arrived_ns + h->opt.request_timeout_ns / 2)
		return;
	stop_linking(h);
	(void)wire_fail(&err, refused ? WIRE_CONDITION : WIRE_UNREACHABLE,
	    is_turned ? WIRE_REASON_TURNED : WIRE_REASON_NOT_ADDED,
	    "server %llu at %s cannot be added: %s",
	    ULL(group_shown_server(
		h, h->group.change.change.id, h->group.change.change.address)),
	    h->group.change.change.address,
	    p == NULL	 ? "too many servers"
	    : has_failed ? p->link_error
			 : "no answer");
	answer_failed(h, r, &err);
}

/*
 * If this leader is not a voter in the target configuration, transfer
 * leadership to a server that remains a voter.  The new leader then executes
 * the change, and this server can still answer the requests that it has
 * accepted.
 *
 * Return true if a transfer has begun.  Return false if a transfer is
 * unnecessary or impossible, or was already tried within the last four election
 * timeouts.  In these cases this leader executes the change, even if it thereby
 * removes itself (Raft dissertation, 4.2.2).
 */
static bool
hand_over_change(struct host *h, const struct config_entry *target)
{
	int self = config_find_member(target, h->opt.id);
	uint64_t to = RAFT_NONE;

	if (self >= 0 && target->config.member[self].voter != 0)
		return false;
	if (h->group.change.handover_ns != 0 &&
	    h->now.mono_ns - h->group.change.handover_ns <
		4 * h->opt.election_ns)
		return false;
	for (uint32_t i = 0; i < target->config.count; i++) {
		uint64_t id = target->config.member[i].id;

		if (target->config.member[i].voter != 0 &&
		    member_is_better_successor(h, id, to))
			to = id;
	}
	if (to == RAFT_NONE || !core_transfer(h, to))
		return false;
	h->group.change.handover_ns = h->now.mono_ns;
	core_refresh_status(h);
	return true;
}

static void
start_change(struct host *h, struct request *r)
{
	struct config_entry target;
	struct wire_error err = {0};
	struct change *c = &h->group.change.change;
	struct peer *p;

	if (change_read(r->params, c, &err) != WIRE_OK ||
	    quorums_check_mode(h, c, &err) != WIRE_OK ||
	    change_target(group_config(h), c, &target, &err) != WIRE_OK ||
	    quorums_check(h, c, &target, &err) != WIRE_OK) {
		answer_failed(h, r, &err);
		return;
	}
	if (c->dry_run) {
		answer_change(h, r, 0, group_config(h), &target);
		return;
	}
	/* The change is already complete.  The client has sent the request
	 * again, because it got no answer. */
	if (memcmp(&target, group_config(h), sizeof(target)) == 0) {
		answer_change(h, r,
		    h->group.config[h->group.config_count - 1].index,
		    group_config(h), &target);
		return;
	}
	if (hand_over_change(h, &target))
		return;
	h->group.change.index = 0;
	h->group.change.request = r;
	request_move(h, r, REQUEST_CHANGING);
	if (c->op != CHANGE_ADD) {
		enter_change(h, r);
		return;
	}
	h->group.change.linking = true;
	h->group.change.until_ns =
	    h->now.mono_ns + (h->opt.request_timeout_ns / 2 < LINK_NS
				     ? h->opt.request_timeout_ns / 2
				     : LINK_NS);
	p = host_add_peer(h, c->id);
	if (p != NULL)
		p->link_error[0] = '\0';
	host_update_links(h);
	wait_for_link(h, r);
}

static void
start_next_change(struct host *h)
{
	struct request *r, *tmp;

	TAILQ_FOREACH_SAFE (r, &h->requests.queue[REQUEST_WAITING], link, tmp) {
		if (r->kind != REQUEST_CHANGE)
			continue;
		start_change(h, r);
		if (h->group.change.request != NULL ||
		    h->group.config[h->group.config_count - 1].index >
			h->commit ||
		    h->st.transfer_to != RAFT_NONE || h->st.role != RAFT_LEADER)
			return;
	}
}

/*
 * Return true if a learner stores new entries.  A small lag does not prove
 * that: in a quiet group, a learner can respond for days while it lacks the
 * same few entries.  As a voter, it could then block all writes.
 */
static bool
is_advancing(const struct host *h, uint64_t id)
{
	struct raft_peer_status ps;

	return raft_peer_status(h->raft, id, &ps) == 0 &&
	       ps.match >= h->st.config_index && ps.match >= h->st.term_start &&
	       (h->opt.in_sync_ns == 0 ||
		   members_lag_ms(h, ps.match) <= h->opt.in_sync_ns / MS_NS);
}

/* Promote the first learner that is marked for promotion and has caught up. */
static void
promote_ready(struct host *h)
{
	const struct config_entry *e = group_config(h);

	for (uint32_t i = 0; i < e->config.count; i++) {
		uint64_t id = e->config.member[i].id;
		struct wire_error err;
		struct change c;

		if (!e->info[i].promote || e->config.member[i].voter != 0)
			continue;
		/* Fill this large struct only if necessary, not for each member
		 * in each turn. */
		c = (struct change){.op = CHANGE_PROMOTE, .id = id};
		if (!quorums_early_vote(h, &c) &&
		    !(members_caught_up(h, id) && is_advancing(h, id)))
			continue;
		if (begin_change(h, &c, &err) == WIRE_OK)
			return;
	}
}

static void
leave_joint(struct host *h)
{
	struct config_entry step;
	struct wire_error err = {0};

	change_leave(group_config(h), &step);
	(void)propose_step(h, &step, &err);
}

/*
 * Do the next step of a membership change.  The leader calls this function in
 * each turn of its event loop.
 */
static void
lead_changes(struct host *h)
{
	uint64_t index = h->group.config[h->group.config_count - 1].index;
	struct request *r = h->group.change.request;

	if (!h->st.ready || h->st.transfer_to != RAFT_NONE)
		return;
	if (r != NULL && h->group.change.linking) {
		wait_for_link(h, r);
		return;
	}
	/* The request has ended, so the link to the new server is not
	 * needed. */
	if (r == NULL)
		stop_linking(h);
	if (index > h->commit)
		return;
	if (group_config(h)->config.joint) {
		leave_joint(h);
		return;
	}
	if (r != NULL) {
		answer_change(h, r, index, group_config(h), group_config(h));
		return;
	}
	if (address_propose_moves(h))
		return;
	start_next_change(h);
	if (h->group.change.request == NULL && h->st.role == RAFT_LEADER &&
	    h->st.transfer_to == RAFT_NONE &&
	    h->group.config[h->group.config_count - 1].index <= h->commit)
		promote_ready(h);
}

/*
 * End or requeue the current request when this server no longer leads.  The
 * next leader may still complete a change that was proposed.
 */
static void
end_changes(struct host *h)
{
	struct request *r = h->group.change.request;
	bool proposed = h->group.change.index != 0;

	stop_linking(h);
	if (r == NULL)
		return;
	h->group.change.request = NULL;
	if (!proposed)
		request_move(h, r, REQUEST_WAITING);
	else if (h->group.config[h->group.config_count - 1].index <=
		     h->commit &&
		 !group_config(h)->config.joint &&
		 /*
		  * Another leader may have written its own entry at this index.
		  */
		 raft_term_at(h->raft, h->group.change.index) ==
		     h->group.change.term &&
		 h->group.config[h->group.config_count - 1].index >=
		     h->group.change.index)
		/* A leader that removed itself no longer leads, but knows the
		 * result. */
		answer_change(h, r,
		    h->group.config[h->group.config_count - 1].index,
		    group_config(h), group_config(h));
	else
		answer_error(h, r, WIRE_UNKNOWN,
		    "this server lost leadership before the change was "
		    "complete");
}

/* ---- the turn ---------------------------------------------------------- */

void
members_turn(struct host *h)
{
	if (h->broken)
		return;
	data_loss_turn(h);
	check_removal(h);
	stray_turn(h);
	transfer_check(h);
	if (h->st.role == RAFT_LEADER) {
		if (h->members.leads_ns == 0) {
			h->members.leads_ns = h->now.mono_ns;
			h->group.transfer.preferred_ns = 0;
		}
		lead_changes(h);
		if (h->st.role == RAFT_LEADER)
			transfer_turn(h);
	} else {
		h->members.leads_ns = 0;
		end_changes(h);
	}
	if (h->group.links_stale)
		host_update_links(h);
}
