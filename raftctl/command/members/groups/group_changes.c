/*
 * group_changes.c - group changes and group cancel: list and end the moves that
 * the servers are carrying out.
 */
#include <string.h>

#include "raftctl/command/members/groups/group_commands.h"
#include "raftctl/command/members/groups/run_moves.h"

static const struct output_column columns[] = {
    {"GROUP", "group"},
    {"STEP", "step"},
    {"FROM", "from"},
    {"TO", "to"},
    {"STATE", "state"},
    {"ASKED", "asked"},
    {"ERROR", "error.message"},
    {0},
};

enum cancel_extent {
	CANCEL_ALL,
	CANCEL_ASKED,	    /* not what the cluster does by itself */
	CANCEL_REPLACEMENT, /* only the moves from a server that is replaced */
};

static json_t *
server_json(uint64_t id)
{
	return id != 0 ? json_integer((json_int_t)id) : json_null();
}

static json_t *
move_json(const char *group, const struct replica_set *s, unsigned at)
{
	const struct replica_move *m = &s->move[at];
	const bool is_begun = at == 0 && replica_move_is_begun(m);
	json_t *j =
	    json_pack("{s:s, s:s, s:o, s:o, s:s, s:b}", "group", group, "step",
		s->group == 1			     ? "replace"
		: is_begun && m->new_member == 0     ? "remove"
		: m->from == 0 && m->old_member == 0 ? "grow"
						     : "move",
		"from", server_json(m->from), "to", server_json(m->to), "state",
		m->is_cancelled ? "cancelled"
		: is_begun	? "running"
				: "waiting",
		"asked", !m->is_unasked);

	if (at == 0 && s->error.status != WIRE_OK)
		(void)json_object_set_new(j, "error", output_error(&s->error));
	return j;
}

static bool
is_short(const struct plan *p, const struct replica_set *s)
{
	return plan_is_reported(p, s) &&
	       replica_set_count_voters(s) < plan_wanted(s, plan_capacity(p));
}

/* ---- changes ------------------------------------------------------------- */

static void
list_moves(struct output_table *t, const struct plan *p, const char *name,
    const struct replica_set *s)
{
	struct replica_set missing = {
	    .move = {{.is_unasked = true}}, .error = s->error};

	for (unsigned i = 0; i < s->moves; i++)
		output_record(t, move_json(name, s, i));
	for (unsigned i = 0; i < s->count; i++)
		if (s->replica[i].is_gone && !s->replica[i].is_lost)
			missing.move[0].from = s->replica[i].server;
	if (s->moves == 0 && (is_short(p, s) || s->error.status != WIRE_OK ||
				 missing.move[0].from != 0))
		output_record(t, move_json(name, &missing, 0));
}

int
group_changes(struct cli *cli, const struct group_args *a)
{
	struct output_table t;
	struct placement p;
	int status;

	if (a->operands > 0)
		return cli_usage(cli, "'group changes' takes no operands");
	status = placement_load_records(cli, &p);
	if (status < 0) {
		output_begin(&t, cli->format, columns);
		list_moves(&t, &p.plan, "1", &p.plan.first);
		for (size_t i = 0; i < p.plan.groups; i++)
			list_moves(&t, &p.plan, p.plan.group[i].name,
			    &p.plan.group[i].set);
		output_end(&t);
	}
	placement_release(&p);
	return status < 0 ? 0 : status;
}

/* ---- cancel -------------------------------------------------------------- */

static bool
is_named(const struct group_args *a, struct placement *p,
    const struct placed_group *g)
{
	for (int i = 0; i < a->operands; i++)
		if (g != NULL ? placement_find(p, a->operand[i]) == g
			      : strcmp(a->operand[i], "1") == 0)
			return true;
	return false;
}

/* Keep the cluster from beginning a cancelled move between zones again. */
static void
pin_replicas(struct replica_set *s)
{
	s->is_unnamed = false;
	for (unsigned i = 0; i < s->count; i++)
		s->replica[i].is_unasked = false;
}

/*
 * Cancel moves of a record, and append them to `done`.  Return true after a
 * change.
 */
static bool
cancel_moves(const struct plan *p, const char *name, struct replica_set *s,
    enum cancel_extent extent, json_t *done)
{
	const struct replica_set was = *s;

	for (unsigned i = was.moves; i-- > 0;) {
		const struct replica_move *m = &was.move[i];

		if (m->is_cancelled ||
		    (extent == CANCEL_ASKED && m->is_unasked) ||
		    (extent == CANCEL_REPLACEMENT && !m->is_replacing))
			continue;
		(void)json_array_append_new(done, move_json(name, &was, i));
		cancel_move(s, i);
		if (m->spreads)
			pin_replicas(s);
	}
	if (extent != CANCEL_REPLACEMENT)
		s->lead = 0;
	if (extent == CANCEL_ALL && is_short(p, s))
		s->wanted = replica_set_count_voters(s);
	/* A difference in the padding would only store the same record. */
	/* NOLINTNEXTLINE(bugprone-suspicious-memory-comparison) */
	return memcmp(&was, s, sizeof(was)) != 0;
}

static int
plan_cancel(struct cli *cli, const struct group_args *a, struct placement *p,
    json_t *done)
{
	const bool ends_replacement = a->operands == 0 || is_named(a, p, NULL);

	for (int i = 0; i < a->operands; i++)
		if (strcmp(a->operand[i], "1") != 0 &&
		    placement_find(p, a->operand[i]) == NULL)
			return cli_fail(cli, WIRE_ABSENT, "no such group: '%s'",
			    a->operand[i]);
	for (struct placed_group *g = p->group;
	     g != NULL && g != p->group + p->count; g++) {
		struct replica_set *s = &placement_planned(p, g)->set;
		const enum cancel_extent extent = is_named(a, p, g) ? CANCEL_ALL
						  : a->operands == 0
						      ? CANCEL_ASKED
						      : CANCEL_REPLACEMENT;

		if (extent == CANCEL_ALL && !ends_replacement &&
		    p->plan.first.moves > 0 &&
		    replica_set_find_server(s, p->plan.first.move[0].from))
			return cli_fail(cli, WIRE_CONDITION,
			    "a server of group '%s' is being replaced: cancel "
			    "that with 'raftctl group cancel 1'",
			    g->record.name);
		if (extent != CANCEL_REPLACEMENT || ends_replacement)
			g->is_changed = cancel_moves(
			    &p->plan, g->record.name, s, extent, done);
	}
	if (ends_replacement)
		p->is_first_changed = cancel_moves(
		    &p->plan, "1", &p->plan.first, CANCEL_ASKED, done);
	return -1;
}

/* Wait until the groups have removed the learners of the cancelled moves. */
static int
await_cancel(struct cli *cli, const struct placement *p)
{
	int failed = -1;

	for (unsigned i = 0; i < p->count; i++) {
		const struct placed_group *g = &p->group[i];
		const struct awaited a = {
		    g->record.id, g->record.name, .goal = AWAIT_CANCELLED};
		const int status = g->is_changed ? await_wish(cli, &a) : -1;

		if (failed < 0)
			failed = status;
	}
	return failed;
}

int
group_cancel(struct cli *cli, const struct group_args *a)
{
	json_t *done = json_array(), *move;
	struct placement p = {.count = 0};
	bool is_written = false;
	int status = -1;
	size_t k;

	for (int i = 0; i < GROUP_TRIES_MAX && status < 0 && !is_written; i++) {
		placement_release(&p);
		(void)json_array_clear(done);
		status = placement_load_records(cli, &p);
		if (status < 0)
			status = plan_cancel(cli, a, &p, done);
		is_written = a->dry_run;
		if (status < 0 && !a->dry_run)
			status = placement_write(cli, &p, &is_written);
	}
	if (status < 0 && !is_written)
		status = placement_fail_busy(cli);
	json_array_foreach(done, k, move)
	{
		if (status < 0 && (a->dry_run || cli_wants_record(cli)))
			cli_print_record(cli, json_incref(move), NULL);
	}
	if (status < 0 && !a->dry_run)
		status = await_cancel(cli, &p);
	json_decref(done);
	placement_release(&p);
	return status < 0 ? 0 : status;
}
