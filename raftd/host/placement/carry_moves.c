/*
 * carry_moves.c - report the members of a group, and carry out its moves.
 */
#include <string.h>

#include "raftctl/lib/placement/move_steps.h"
#include "raftctl/lib/placement/next_move.h"
#include "raftd/host/group/group.h"
#include "raftd/host/log/log.h"
#include "raftd/host/members/can_lead.h"
#include "raftd/host/members/group_members.h"
#include "raftd/host/placement/placement.h"
#include "raftd/host/replicate/replicate.h"
#include "raftd/host/report/report.h"

#define BUSY_NS (20 * MS_NS) /* between two checks of a move */
#define IDLE_NS (1000 * MS_NS)
/* A new replica often refuses its first link, so report only lasting errors. */
#define FAILING_NS (1000 * MS_NS)
/* A silent replica may be restarting, or a successor may inherit it. */
#define SILENT_NS (5000 * MS_NS)
#define SIZE_PART 8 /* a group's recorded size may be off by this fraction */

static uint64_t
get_config_index(const struct host *h)
{
	return h->group.config[h->group.config_count - 1].index;
}

/* ---- the members --------------------------------------------------------- */

static bool
has_waited(const struct host *h, uint64_t since_ns)
{
	return since_ns != 0 &&
	       h->now.mono_ns - since_ns >= SILENT_NS + h->opt.election_ns;
}

static void
set_waiting(const struct host *h, uint64_t *since_ns, bool waits)
{
	if (!waits)
		*since_ns = 0;
	else if (*since_ns == 0)
		*since_ns = h->now.mono_ns;
}

static bool
is_linked(const struct group_notice *n, uint64_t server)
{
	for (unsigned i = 0; i < n->servers; i++)
		if (n->server[i].id == server)
			return (n->linked & plan_bit((int)i)) != 0;
	return false;
}

/*
 * Mark the silent voters on running servers.  Group 1 notices a dead server
 * itself, but not a damaged replica.
 */
static void
mark_down(struct host *h, struct replica_set *seen)
{
	const struct group_notice *n = &h->group.notice;
	const bool is_due = has_waited(h, h->placement.down_ns);
	bool waits = false;

	for (struct replica_place *r = seen->replica;
	     r != seen->replica + seen->count; r++) {
		const struct replica_place *was =
		    replica_set_find_member(&n->set, r->member);

		if (!r->is_voter || members_is_reachable(h, r->member))
			continue;
		r->is_gone = cluster_is_gone(h, r->member);
		r->is_down = was != NULL && was->is_down;
		if (!r->is_down && is_linked(n, r->server)) {
			r->is_down = is_due;
			waits = true;
		}
	}
	set_waiting(h, &h->placement.down_ns, waits);
}

/* Mark the silent members on servers that have left the cluster. */
static void
mark_lost(struct host *h, struct replica_set *seen)
{
	const bool is_due = has_waited(h, h->placement.orphan_ns);
	bool waits = false;

	for (struct replica_place *r = seen->replica;
	     r != seen->replica + seen->count; r++) {
		const struct replica_place *was =
		    replica_set_find_member(&h->group.notice.set, r->member);

		if (group_find_server(h, r->server) != NULL ||
		    members_is_reachable(h, r->member))
			continue;
		r->is_lost = is_due || (was != NULL && was->is_lost);
		waits |= was == NULL || !was->is_lost;
	}
	set_waiting(h, &h->placement.orphan_ns, waits);
}

static void
follow_members(struct host *h, struct replica_set *s)
{
	const struct config_entry *e = group_config(h);
	struct replica_set seen = {.index = get_config_index(h),
	    .formers = h->identity.former_count,
	    .count = e->config.count};

	memcpy(seen.cluster, h->opt.server_cluster.id[0], IDENTITY_ID_LEN);
	memcpy(seen.history, h->identity.cluster, IDENTITY_ID_LEN);
	memcpy(seen.former, h->identity.former, sizeof(seen.former));
	for (uint32_t i = 0; i < e->config.count; i++) {
		const uint64_t id = e->config.member[i].id;

		seen.replica[i] = (struct replica_place){id,
		    group_locate_member(h, id, e->address[i]),
		    .is_voter =
			e->config.member[i].voter != 0 || e->info[i].promote};
	}
	mark_down(h, &seen);
	mark_lost(h, &seen);
	move_follow(s, &seen);
}

/* Report large changes of the group's size while a copy is due. */
static void
follow_size(const struct host *h, struct replica_set *s)
{
	const uint64_t bytes = h->log.space.disk.used;

	if ((s->moves > 0 || s->error.reason == WIRE_REASON_NO_ROOM) &&
	    bytes != 0 &&
	    (bytes - bytes / SIZE_PART > s->bytes ||
		bytes + bytes / SIZE_PART < s->bytes))
		s->bytes = bytes;
}

/* Record a server's zone and priority for its successor, while it exists. */
static void
follow_servers(const struct host *h, struct replica_set *s)
{
	const struct config_entry *e = group_config(h);
	const int at = config_find_member(e, s->move[0].from);

	s->index = get_config_index(h);
	if (at < 0)
		return;
	memcpy(s->move[0].zone, e->info[at].zone, sizeof(s->move[0].zone));
	s->move[0].priority = e->info[at].priority;
}

/* Return true if another leader has reported newer members. */
static bool
is_deposed(const struct host *h, const struct replica_set *s)
{
	return group_is_recorded(h) && s->index > get_config_index(h) &&
	       s->index > h->commit && notice_names_others(h);
}

/* ---- the first move ------------------------------------------------------ */

/*
 * Return true if a step of a replacement must wait until the old server has no
 * replicas.  The server leaves earlier only if its successor needs its address.
 */
static bool
needs_drained_server(const struct config_entry *e, const struct replica_move *m,
    struct move_step step)
{
	return step.action == MOVE_REPLACE || step.action == MOVE_DONE ||
	       (step.action == MOVE_REMOVE &&
		   config_find_member(e, m->new_member) >= 0);
}

/*
 * Return true if a member has caught up.  A few entries can be large, so a copy
 * that watches its disk must have stored the entry that added it.
 */
static bool
has_caught_up(const struct host *h, const struct replica_set *s,
    const struct raft_member *m)
{
	return members_caught_up(h, m->id) &&
	       (s->bytes == 0 || m->voter != 0 ||
		   m->id != s->move[0].new_member ||
		   members_match(h, m->id) >= get_config_index(h));
}

static struct move_step
find_step(struct host *h, const struct replica_set *s)
{
	const struct config_entry *e = group_config(h);
	const struct replica_move *m = &s->move[0];
	struct move_member all[RAFT_MEMBERS_MAX];
	struct move_step step;

	for (uint32_t i = 0; i < e->config.count; i++) {
		const uint64_t id = e->config.member[i].id;
		const struct replica_place *r = replica_set_find_member(s, id);

		all[i] = (struct move_member){id, e->address[i],
		    e->config.member[i].voter != 0,
		    has_caught_up(h, s, &e->config.member[i]),
		    r != NULL && r->is_lost};
	}
	step = move_next_step(m, all, e->config.count);
	/* A client has removed the new member, and so ended the move. */
	if (step.action == MOVE_ADD && config_was_removed(e, step.member))
		step.action = MOVE_DONE;
	else if (h->group_id == HOST_GROUP_DEFAULT &&
		 needs_drained_server(e, m, step) &&
		 next_move_uses_server(host_plan(h), m->from))
		step.action = MOVE_WAIT;
	return step;
}

/* Let a move begin again if another member has appeared on its target. */
static bool
restart_move(struct replica_set *s)
{
	struct replica_move *m = &s->move[0];
	const struct replica_place *r = replica_set_find_server(s, m->to);

	if (r == NULL || r->member == m->new_member || m->is_cancelled)
		return false;
	if (m->is_unasked)
		replica_set_drop_move(s, 0);
	else
		m->old_member = m->new_member = 0;
	s->error = (struct wire_error){.status = WIRE_OK};
	return true;
}

/* Put the answer to the last step into the record.  Return false to pause. */
static bool
read_answer(struct host *h, struct replica_set *s)
{
	struct placement_state *ps = &h->placement;
	struct wire_error *e = &h->requests.own.error;

	if (e->status == WIRE_OK)
		return true;
	if (ps->asked_rev == s->rev && e->reason != WIRE_REASON_BEHIND &&
	    h->now.mono_ns - ps->failing_ns >= FAILING_NS &&
	    (e->status != s->error.status || e->reason != s->error.reason))
		s->error = *e;
	e->status = WIRE_OK;
	ps->next_ns = h->now.mono_ns +
		      (s->error.status == WIRE_OK ? 5 * BUSY_NS : IDLE_NS / 2);
	return false;
}

/*
 * Return true if the target has no room for the copy, and note that in the
 * record.  The leader of group 1 then withdraws the move.
 */
static bool
check_room(const struct host *h, struct replica_set *s, struct move_step step)
{
	const struct config_entry *e = group_config(h);
	const struct replica_move *m = &s->move[0];
	const int at = config_find_member(e, m->new_member);
	bool lacks_room = step.action == MOVE_ADD && h->group.notice.lacks_room;

	/* Without a size, the planner could not decide when to retry. */
	if (h->group_id == HOST_GROUP_DEFAULT || m->is_cancelled ||
	    m->has_replica || s->bytes == 0)
		return false;
	if (at >= 0 && e->config.member[at].voter == 0 &&
	    step.action != MOVE_DONE)
		lacks_room = host_disk_is_full(h, m->new_member);
	if (lacks_room && s->error.reason != WIRE_REASON_NO_ROOM)
		plan_fail_no_room(&s->error, s, m->to);
	else if (!lacks_room && s->error.reason == WIRE_REASON_NO_ROOM)
		s->error = (struct wire_error){.status = WIRE_OK};
	return lacks_room;
}

/* Take the next step, or remove the finished move from the record. */
static void
continue_move(struct host *h, struct replica_set *s)
{
	struct placement_state *ps = &h->placement;
	struct move_step step;
	struct mp_buf params;

	if (h->requests.own.is_open || !read_answer(h, s) || restart_move(s))
		return;
	step = find_step(h, s);
	if (check_room(h, s, step))
		return;
	if (step.action == MOVE_DONE && !s->move[0].is_cancelled) {
		s->refusers = s->withdrawals = s->withdrawn_ms = 0;
		s->bytes = s->moves > 1 ? s->bytes : 0;
	}
	if (step.action == MOVE_DONE)
		replica_set_drop_move(s, 0);
	if (step.action == MOVE_DONE || step.action == MOVE_WAIT)
		return;
	if (ps->asked_rev != s->rev)
		ps->failing_ns = h->now.mono_ns;
	ps->asked_rev = s->rev;
	mp_buf_init(&params);
	move_put_step(&params, &s->move[0], step);
	own_change_members(h, &params);
	mp_buf_release(&params);
}

/* Try once to transfer the leadership to the server that the record names. */
static void
move_leader(struct host *h, struct replica_set *s)
{
	const struct replica_place *r = replica_set_find_server(s, s->lead);
	struct placement_state *ps = &h->placement;

	if (r != NULL && r->member != h->opt.id && ps->transfer_ns == 0) {
		ps->transfer_ns = h->now.mono_ns;
		if (member_can_lead(h, r->member, LEAD_FORCED) &&
		    core_transfer(h, r->member))
			core_refresh_status(h);
	} else if (r == NULL || r->member == h->opt.id ||
		   h->now.mono_ns - ps->transfer_ns >= h->opt.election_ns) {
		s->lead = 0;
	}
}

/* ---- the turn ------------------------------------------------------------ */

static bool
is_equal(const struct replica_set *a, const struct replica_set *b)
{
	struct mp_buf x, y;
	bool is_same;

	mp_buf_init(&x);
	mp_buf_init(&y);
	replica_set_put(&x, a);
	replica_set_put(&y, b);
	is_same = !x.failed && !y.failed && x.len == y.len &&
		  memcmp(x.data, y.data, x.len) == 0;
	mp_buf_release(&x);
	mp_buf_release(&y);
	return is_same;
}

static void
update_record(struct host *h, const struct replica_set *stored)
{
	struct placement_state *ps = &h->placement;
	struct replica_set s = *stored;

	if (h->group_id != HOST_GROUP_DEFAULT) {
		follow_members(h, &s);
		follow_size(h, &s);
	} else {
		follow_servers(h, &s);
	}
	/* The last step has worked. */
	if (s.index != stored->index)
		s.error = (struct wire_error){.status = WIRE_OK};
	if (s.lead == 0)
		ps->transfer_ns = 0;
	if (is_equal(&s, stored)) {
		if (s.moves > 0 && replica_move_is_begun(&s.move[0]))
			continue_move(h, &s);
		else if (s.moves == 0 && s.lead != 0)
			move_leader(h, &s);
		if (is_equal(&s, stored))
			return;
	}
	ps->reported_rev = s.rev;
	ps->reported_ns = h->now.mono_ns + h->opt.election_ns;
	if (h->group_id == HOST_GROUP_DEFAULT)
		own_write_set(h, &s, NULL);
	else
		h->env.report_replicas(h->env.ctx, &s);
}

uint64_t
moves_turn(struct host *h, const struct replica_set *s)
{
	struct placement_state *ps = &h->placement;
	const uint64_t index = get_config_index(h), now_ns = h->now.mono_ns;
	const bool is_busy =
	    s->moves > 0 ? replica_move_is_begun(&s->move[0]) : s->lead != 0;

	if (h->st.role != RAFT_LEADER) {
		ps->orphan_ns = ps->down_ns = ps->next_ns = 0;
		return UINT64_MAX;
	}
	if (ps->reported_rev == s->rev && now_ns < ps->reported_ns)
		return ps->reported_ns;
	if (now_ns < ps->next_ns && index == ps->seen_config)
		return is_busy ? ps->next_ns : UINT64_MAX;
	if (!status_ready(h, &h->st) || index > h->commit ||
	    group_config(h)->config.joint || h->st.transfer_to != RAFT_NONE ||
	    group_get_refusal(h) != NULL || is_deposed(h, s))
		return UINT64_MAX;
	ps->seen_config = index;
	ps->next_ns = now_ns + (is_busy ? BUSY_NS : IDLE_NS);
	update_record(h, s);
	/* A request needs another turn. */
	return h->requests.queued[REQUEST_WAITING] > 0 && is_busy ? now_ns
								  : ps->next_ns;
}
