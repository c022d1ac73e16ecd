/*
 * run_moves.c - carry out the moves that a command has planned.
 */
#include "raftctl/command/members/run_moves.h"

#include <stdlib.h>

#include "raftctl/command/members/group_commands.h"
#include "raftctl/lib/base/array.h"
#include "raftctl/lib/base/clock.h"

#define REPORT_MS 3000 /* for a leader to report its members */

static void
print_step(const struct moves *m, const struct wish *w)
{
	json_t *step;

	if (!m->dry_run && !cli_wants_record(m->cli))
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

/* Put a move into the record, unless it is there.  Return false if it is full. */
static bool
record_move(struct placed_group *g, struct replica_set *s, const struct wish *w)
{
	for (unsigned i = 0; i < s->moves; i++)
		if (s->move[i].from == w->from && s->move[i].to == w->to &&
		    !s->move[i].is_cancelled)
			return true;
	if (s->moves == REPLICA_MOVES_MAX)
		return false;
	s->move[s->moves++] =
	    (struct replica_move){.from = w->from, .to = w->to};
	g->is_changed = true;
	return true;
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

bool
moves_add(struct moves *m, struct placed_group *g, uint64_t from, uint64_t to)
{
	struct placement *p = &m->placement;
	struct plan_group *planned = placement_planned(p, g);
	const struct wish w = {g, from, to, false};

	if (!m->dry_run && !moves_are_wishes(m, g))
		return run_own_move(m, &w);
	if (m->replacement.group == 0 && !record_move(g, &planned->set, &w))
		return !moves_note_failure(
		    m, cli_fail(m->cli, WIRE_BUSY,
			   "group '%s' has too many changes in progress",
			   g->record.name));
	plan_count(&p->plan);
	return add_wish(m, &w);
}

bool
moves_add_transfer(struct moves *m, struct placed_group *g, int to)
{
	struct placement *p = &m->placement;
	const struct wish w = {
	    g, p->plan.server[g->leader].id, p->plan.server[to].id, true};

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

static void
await_all(struct moves *m)
{
	for (size_t i = 0; i < m->count; i++)
		print_step(m, &m->wish[i]);
	for (size_t i = 0; i < m->count && !m->dry_run; i++) {
		const struct wish *w = &m->wish[i];
		const struct awaited a = {w->group->record.id,
		    w->group->record.name, w->from, w->to,
		    w->is_transfer ? AWAIT_LEADER : AWAIT_DONE,
		    .stays = m->replacement.group != 0,
		    .takes_any = m->takes_any};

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
		for (unsigned i = 0; i < p->count && status < 0; i++)
			lags |= p->group[i].is_ahead;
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
			status =
			    placement_write(cli, &m.placement, &is_written);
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
