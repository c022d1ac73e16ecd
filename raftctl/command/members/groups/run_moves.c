/*
 * run_moves.c - carry out the moves that a command has planned.
 */
#include "raftctl/command/members/groups/run_moves.h"

#include <stdlib.h>

#include "raftctl/command/members/groups/group_commands.h"
#include "raftctl/lib/base/array.h"
#include "raftctl/lib/base/clock.h"

#define REPORT_MS 3000 /* for a leader to report its members */

static void
print_step(const struct moves *m, const struct wish *w)
{
	json_t *step;

	if (w->is_unasked || (!m->dry_run && !cli_wants_record(m->cli)))
		return;
	step = json_pack("{s:s, s:s}", "step",
	    w->is_transfer ? "transfer"
	    : w->from == 0 ? "grow"
			   : "move",
	    "group", w->group->record.name);
	if (w->from != 0)
		(void)json_object_set_new(
		    step, "from", json_integer((json_int_t)w->from));
	(void)json_object_set_new(step, "to", json_integer((json_int_t)w->to));
	cli_print_record(m->cli, step, NULL);
}

bool
moves_note_failure(struct moves *m, int status)
{
	if (status > 0 && m->failed == 0)
		m->failed = status;
	return status >= 0;
}

bool
moves_are_wishes(const struct moves *m, const struct placed_group *g)
{
	const struct placement *p = &m->placement;

	return m->replacement.group != 0 ||
	       (placement_is_recorded(p, g) && !g->is_led_from_outside &&
		   !g->is_ahead);
}

/* Remember a step that the servers will take. */
static bool
add_wish(struct moves *m, const struct wish *w)
{
	struct wish *all =
	    array_grow(m->wish, &m->cap, m->count + 1, sizeof(*all));

	if (all == NULL)
		return !moves_note_failure(
		    m, cli_fail(m->cli, WIRE_BUG, "out of memory"));
	m->wish = all;
	all[m->count++] = *w;
	return true;
}

bool
moves_need(const struct moves *m, const struct placed_group *g, uint64_t from,
    uint64_t to)
{
	const struct placement *p = &m->placement;
	const uint32_t later = placement_planned(p, g)->later;

	return (later & plan_bit(placement_find_server(p, to))) == 0 &&
	       (from == 0 ||
		   (later & plan_bit(placement_find_server(p, from))) != 0);
}

/*
 * Add a move to the record, unless it is there and not marked as new.  Return
 * false if the record is full.
 */
static bool
record_move(struct placed_group *g, struct replica_set *s, const struct wish *w)
{
	for (unsigned i = 0; i < s->moves && !w->is_new; i++)
		if (s->move[i].from == w->from && s->move[i].to == w->to &&
		    !s->move[i].is_cancelled)
			return true;
	if (s->moves == REPLICA_MOVES_MAX)
		return false;
	if (s->moves == 0)
		s->error = (struct wire_error){.status = WIRE_OK};
	s->move[s->moves++] = (struct replica_move){.from = w->from,
	    .to = w->to,
	    .is_unasked = w->is_unasked,
	    .takes_any = w->takes_any};
	g->is_changed = true;
	return true;
}

/* Let the servers try again, even if the record already has the move. */
static void
forget_withdrawals(struct placed_group *g, struct replica_set *s)
{
	if (!g->has_withdrawals)
		return;
	s->withdrawals = 0;
	if (s->error.reason == WIRE_REASON_NO_ROOM &&
	    !replica_move_is_begun(&s->move[0]))
		s->error = (struct wire_error){.status = WIRE_OK};
	g->is_changed = true;
}

/* After a failed move, check again which servers can take a replica. */
static bool
run_own_move(struct moves *m, const struct wish *w)
{
	struct placement *p = &m->placement;

	print_step(m, w);
	if (!moves_note_failure(
		m, own_move_run(m->cli, p, w->group, w->from, w->to)))
		return true;
	cli_restart_timeout(m->cli);
	(void)moves_note_failure(m, placement_update_sync(m->cli, p));
	return false;
}

static int
fail_no_room(struct moves *m, const struct placed_group *g, int server)
{
	const struct placement *p = &m->placement;
	struct cli in = *m->cli;
	struct wire_error e;

	in.subject = g->record.name;
	plan_fail_no_room(
	    &e, &placement_planned(p, g)->set, p->plan.server[server].id);
	return cli_error(&in, &e);
}

bool
moves_add(struct moves *m, struct placed_group *g, uint64_t from, uint64_t to)
{
	struct placement *p = &m->placement;
	struct plan_group *planned = placement_planned(p, g);
	const unsigned moves = planned->set.moves;
	const int at = placement_find_server(p, to);
	struct wish w = {.group = g,
	    .from = from,
	    .to = to,
	    .is_unasked = m->is_unasked,
	    .takes_any = m->takes_any};

	/* The servers add the moves of a replacement, and check them. */
	if (m->replacement.group == 0 && moves_need(m, g, from, to)) {
		if (!plan_fits(&p->plan, planned, at))
			return !moves_note_failure(m, fail_no_room(m, g, at));
		plan_reserve(&p->plan, planned, at);
	}
	if (!m->dry_run && !moves_are_wishes(m, g))
		return run_own_move(m, &w);
	w.is_new = moves_need(m, g, from, to);
	if (m->replacement.group == 0 && !record_move(g, &planned->set, &w))
		return !moves_note_failure(
		    m, cli_fail(m->cli, WIRE_BUSY,
			   "group '%s' has too many changes in progress",
			   g->record.name));
	w.is_new = planned->set.moves != moves;
	forget_withdrawals(g, &planned->set);
	plan_count(&p->plan);
	return add_wish(m, &w);
}

bool
moves_add_transfer(struct moves *m, struct placed_group *g, int to)
{
	struct placement *p = &m->placement;
	const struct wish w = {g, p->plan.server[g->leader].id,
	    p->plan.server[to].id, .is_transfer = true};

	if (m->dry_run || moves_are_wishes(m, g)) {
		placement_planned(p, g)->set.lead = w.to;
		g->is_changed = true;
		return add_wish(m, &w);
	}
	print_step(m, &w);
	return !moves_note_failure(
	    m, own_move_transfer(m->cli, g, placement_find_member(g, to)->id));
}

/* The servers try a transfer only once, and keep no error. */
static int
check_transfer(struct moves *m, const struct wish *w)
{
	struct placement *p = &m->placement;
	const int to = placement_find_server(p, w->to);
	struct cli in = *m->cli;
	const struct member *member;

	in.subject = w->group->record.name;
	placement_read_group(m->cli, p, w->group);
	if (!placement_await_group(m->cli, p, w->group, UINT32_MAX))
		return cli_error(&in, &w->group->error);
	member = placement_find_member(w->group, to);
	/* Without the replica, its move has failed, which was reported. */
	return member == NULL || member->leader
		   ? -1
		   : own_move_transfer(m->cli, w->group, member->id);
}

/* Return true if a later wish empties the target, or fills the source again. */
static bool
is_interim(const struct moves *m, const struct wish *w)
{
	for (const struct wish *v = w + 1; v != m->wish + m->count; v++)
		if (v->group == w->group && !v->is_transfer &&
		    (v->from == w->to || v->to == w->from))
			return true;
	return false;
}

static void
await_all(struct moves *m)
{
	for (size_t i = 0; i < m->count; i++)
		print_step(m, &m->wish[i]);
	if (!m->dry_run)
		(void)output_flush();
	for (size_t i = 0; i < m->count && !m->dry_run; i++) {
		const struct wish *w = &m->wish[i];
		const struct awaited a = {w->group->record.id,
		    w->group->record.name, w->from, w->to,
		    w->is_transfer ? AWAIT_LEADER : AWAIT_DONE,
		    .stays = m->replacement.group != 0,
		    .takes_any = m->takes_any, .is_interim = is_interim(m, w)};

		if (!moves_note_failure(m, await_wish(m->cli, &a)) &&
		    w->is_transfer)
			(void)moves_note_failure(m, check_transfer(m, w));
	}
}

/* The new server joins first, and takes the old one's vote last. */
static void
await_replacement(struct moves *m)
{
	struct awaited a = m->replacement;

	a.goal = AWAIT_JOINED;
	if (moves_note_failure(m, await_wish(m->cli, &a)))
		return;
	await_all(m);
	a.goal = AWAIT_DONE;
	if (m->failed == 0)
		(void)moves_note_failure(m, await_wish(m->cli, &a));
}

/* Return true if a record leads to the same servers as the stored one. */
static bool
has_same_goal(const struct plan *now, const struct plan_group *g,
    const struct placement *then, const struct placed_group *was)
{
	uint32_t later = 0;

	for (int i = 0; i < (int)now->servers; i++)
		if ((g->later & plan_bit(i)) != 0)
			later |= plan_bit(
			    placement_find_server(then, now->server[i].id));
	return later == was->planned_before &&
	       plan_is_reported(&then->plan, &g->set);
}

/* Add the new wishes for a group to its current record. */
static bool
add_wishes(struct moves *m, struct placed_group *g, struct replica_set *s)
{
	bool fits = true;

	for (const struct wish *w = m->wish;
	     w != NULL && w != m->wish + m->count; w++)
		if (w->group == g && w->is_transfer)
			s->lead = w->to;
		else if (w->group == g && w->is_new)
			fits = fits && record_move(g, s, w);
	forget_withdrawals(g, s);
	s->is_unnamed &= !g->is_named;
	return fits;
}

/*
 * Running moves keep changing their records, so one transaction for all groups
 * can fail again and again.  Write the wishes of each group separately, as long
 * as its record still leads to the servers that the plan has assumed.
 */
static int
write_apart(struct moves *m, struct placed_group *g, bool *is_written)
{
	struct placement now = {.count = 0};
	struct plan_group *current;
	struct wire_error e;
	int status = placement_write_set(
	    m->cli, &placement_planned(&m->placement, g)->set, is_written);

	for (int i = 0; i < GROUP_TRIES_MAX && status < 0 && !*is_written;
	     i++) {
		placement_release(&now);
		cli_restart_timeout(m->cli);
		if (placement_read_registry(m->cli, &now, &e) != WIRE_OK) {
			status = cli_error(m->cli, &e);
			break;
		}
		current = plan_find_group(&now.plan, g->record.id);
		if (current == NULL || g->is_claimed ||
		    !has_same_goal(&now.plan, current, &m->placement, g) ||
		    !add_wishes(m, g, &current->set))
			break;
		status = placement_write_set(m->cli, &current->set, is_written);
	}
	placement_release(&now);
	return status;
}

static int
write_wishes(struct moves *m, bool *is_written)
{
	struct placement *p = &m->placement;
	int status = placement_write(m->cli, p, is_written);

	if (status >= 0 || *is_written || p->is_first_changed)
		return status;
	*is_written = true;
	for (unsigned i = 0; i < p->count && status < 0 && *is_written; i++)
		if (p->group[i].is_changed)
			status = write_apart(m, &p->group[i], is_written);
	return status;
}

/* Load the placement, and again while a record lags behind its group. */
static int
load_current(struct moves *m)
{
	struct placement *p = &m->placement;
	const uint64_t end_ms = mono_ms() + REPORT_MS;

	for (;;) {
		bool lags = false;
		int status;

		placement_release(p);
		cli_restart_timeout(m->cli);
		status = placement_load(m->cli, p);
		for (unsigned i = 0; i < p->count && status < 0; i++) {
			lags |= p->group[i].is_ahead;
			p->group[i].planned_before = p->plan.group[i].later;
		}
		if (!lags || mono_ms() >= end_ms)
			return status;
		cli_sleep(5 * GROUP_POLL_MS);
	}
}

int
moves_run(struct cli *cli, bool dry_run, moves_plan_cb *plan, const void *ctx)
{
	struct moves m = {.cli = cli, .dry_run = dry_run};
	int status = -1;
	bool is_written = false;

	for (int i = 0; i < GROUP_TRIES_MAX && status < 0 && !is_written; i++) {
		m.count = 0;
		status = load_current(&m);
		if (status < 0)
			status = plan(&m, ctx);
		is_written = dry_run;
		cli_restart_timeout(cli);
		if (status < 0 && !dry_run)
			status = write_wishes(&m, &is_written);
	}
	if (status < 0 && !is_written)
		status = placement_fail_busy(cli);
	if (status < 0 && m.replacement.group != 0)
		await_replacement(&m);
	else if (status < 0)
		await_all(&m);
	placement_release(&m.placement);
	free(m.wish);
	return status >= 0 ? status : m.failed;
}
