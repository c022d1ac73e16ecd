/*
 * replace_replicas.c - give the replicas of a replaced server to its successor.
 *
 * Each replica moves as in `group move`.  Only if the servers cannot move it, a
 * replica at the successor's address keeps its member ID.  As soon as the
 * successor is in group 1, the group treats that member like one with a lost
 * disk, and sends it the data.
 */
#include <stdio.h>
#include <string.h>

#include "raftctl/command/members/groups/group_commands.h"
#include "raftctl/command/members/groups/run_moves.h"
#include "raftctl/command/members/voters/change_members.h"
#include "raftctl/lib/base/clock.h"

struct handover {
	uint64_t old;
	const struct member *with;
	bool is_patient;
};

/* Return true if the old or the new server may have a replica of the group. */
static bool
is_affected(const struct placement *p, const struct placed_group *g,
    uint64_t old, const struct member *with)
{
	const int to = placement_find_server(p, with->id);

	if (g->members.count > 0)
		return placement_find_old(p, g, old) != NULL ||
		       find_member_at(&g->members, with->address) != NULL;
	return placement_has_replica(g, placement_find_server(p, old)) ||
	       (to != PLAN_NOWHERE && placement_has_replica(g, to));
}

/*
 * Return true if the other voters form a majority that has every entry that the
 * lost member has acknowledged.  The member can then forget these entries.
 */
static bool
can_spare(const struct members *all, const struct member *lost)
{
	unsigned voters = 0, complete = 0;

	for (const struct member *m = all->member; m < all->member + all->count;
	     m++) {
		voters += m->voter;
		complete +=
		    m->voter && m != lost && m->in_sync && m->lag <= lost->lag;
	}
	return complete > voters / 2;
}

/* Return why the command cannot continue with this group yet, or NULL. */
static const char *
find_obstacle(const struct placement *p, const struct placed_group *g,
    uint64_t old, const struct member *with)
{
	const struct member *lost = find_member_at(&g->members, with->address);

	if (!is_affected(p, g, old, with))
		return NULL;
	if (g->members.count == 0)
		return "no leader responds";
	if (g->members.joint || !g->members.config_committed)
		return "a change of its members is not complete";
	if (lost == NULL || find_member(&p->servers, with->id) != NULL)
		return NULL;
	/* The address can lead to different machines from different servers. */
	if (lost->in_sync)
		return "the old server still runs, and must be stopped";
	return can_spare(&g->members, lost)
		   ? NULL
		   : "no majority is in sync without the old server";
}

static int
fail_group(struct cli *cli, const struct placed_group *g, const char *obstacle)
{
	struct cli in = *cli;

	in.subject = g->record.name;
	if (g->members.count == 0 && g->error.status == WIRE_DENIED)
		return cli_error(&in, &g->error);
	return cli_fail(&in, WIRE_UNREACHABLE,
	    "%s; repair the group, and repeat this command; see "
	    "raftctl-members(1)",
	    obstacle);
}

/* Ask the groups again until they have no obstacle or the time is up. */
static void
await_groups(struct moves *m, const struct handover *h)
{
	struct placement *p = &m->placement;
	const uint64_t end_ms = mono_ms() + cli_limit_ms(m->cli);

	placement_ask_replicas(m->cli, p);
	for (struct placed_group *g = p->group;
	     g != NULL && g != p->group + p->count; g++)
		while (find_obstacle(p, g, h->old, h->with) != NULL &&
		       mono_ms() < end_ms) {
			cli_sleep(5 * GROUP_POLL_MS);
			cli_restart_timeout(m->cli);
			placement_read_group(m->cli, p, g);
			placement_ask_replicas(m->cli, p);
		}
}

static int
plan_check(struct moves *m, const void *ctx)
{
	const struct handover *h = ctx;
	const struct placement *p = &m->placement;

	await_groups(m, h);
	placement_warn_of_silent(m->cli, p, h->old);
	for (unsigned i = 0; i < p->count; i++) {
		const char *obstacle =
		    find_obstacle(p, &p->group[i], h->old, h->with);

		if (obstacle != NULL)
			(void)moves_note_failure(
			    m, fail_group(m->cli, &p->group[i], obstacle));
	}
	return -1;
}

static int
run_plan(struct cli *cli, bool dry_run, moves_plan_cb *plan,
    const struct handover *h)
{
	const int status = moves_run(cli, dry_run, plan, h);

	cli_restart_timeout(cli);
	return status == 0 ? -1 : status;
}

int
replicas_check(struct cli *cli, uint64_t old, const struct member *with)
{
	return run_plan(cli, true, plan_check,
	    &(struct handover){.old = old, .with = with});
}

/* Fail if both servers vote in the group. */
static int
check_votes(
    struct moves *m, const struct placed_group *g, const struct handover *h)
{
	const struct member *from =
	    placement_find_old(&m->placement, g, h->old);
	const struct member *here =
	    find_member_at(&g->members, h->with->address);

	if (from == NULL || here == NULL || here == from || !from->voter ||
	    !here->voter)
		return -1;
	return cli_fail(m->cli, WIRE_CONDITION,
	    "server %llu already has a replica of group '%s', which would lose "
	    "a voter: add another with 'raftctl group grow %s' if necessary, "
	    "run 'raftctl -g %s remove %llu', and repeat this command",
	    (unsigned long long)h->with->id, g->record.name, g->record.name,
	    g->record.name, (unsigned long long)from->id);
}

/* Wait until the successor has the data of a member that it has inherited. */
static int
await_member(struct cli *cli, const struct placed_group *g, uint64_t member)
{
	struct cli in;
	int status;

	cli_restart_timeout(cli);
	in = placement_select_group(cli, g->record.name);
	in.subject = g->record.name;
	status = member_wait(&in, member, false);
	client_sync_close(in.sync);
	return status;
}

static int
hand_over_group(
    struct moves *m, struct placed_group *g, const struct handover *h)
{
	const struct placement *p = &m->placement;
	const struct member *from = placement_find_old(p, g, h->old);
	const struct member *here =
	    find_member_at(&g->members, h->with->address);
	const char *obstacle = find_obstacle(p, g, h->old, h->with);
	const int status = obstacle != NULL ? fail_group(m->cli, g, obstacle)
					    : check_votes(m, g, h);

	if (status >= 0)
		return status;
	if (from == NULL && (here == NULL || here->in_sync))
		return -1;
	if (!m->dry_run &&
	    placement_find_server(p, h->with->id) == PLAN_NOWHERE)
		return change_fail_no_member(m->cli, h->with->id);
	if (!m->dry_run && from == NULL)
		return await_member(m->cli, g, here->id);
	(void)moves_add(m, g, h->old, h->with->id);
	return -1;
}

/* After an error, the other groups still need their replicas. */
static int
plan_hand_over(struct moves *m, const void *ctx)
{
	await_groups(m, ctx);
	for (unsigned i = 0; i < m->placement.count; i++)
		(void)moves_note_failure(
		    m, hand_over_group(m, &m->placement.group[i], ctx));
	return -1;
}

int
replicas_hand_over(
    struct cli *cli, uint64_t old, const struct member *with, bool dry_run)
{
	return run_plan(cli, dry_run, plan_hand_over,
	    &(struct handover){.old = old, .with = with});
}

/* ---- the wish ------------------------------------------------------------ */

/* Add the replacement to the record of group 1, unless it is there. */
static int
record_replacement(struct moves *m, const struct handover *h)
{
	struct placement *p = &m->placement;
	struct replica_set *s = &p->plan.first;
	const struct replica_move *pending =
	    replica_set_find_leaving(s, h->old);
	struct replica_move *new = &s->move[s->moves];

	if (pending != NULL && pending->to == h->with->id)
		return -1;
	if (pending != NULL || s->moves == REPLICA_MOVES_MAX)
		return cli_fail(m->cli, WIRE_CONDITION,
		    "another replacement is in progress: wait for it, or end "
		    "it with 'raftctl group cancel 1'");
	*new = (struct replica_move){.from = h->old,
	    .to = h->with->id,
	    .old_member = h->old,
	    .new_member = h->with->id};
	memcpy(new->address, h->with->address, sizeof(new->address));
	memcpy(s->cluster, p->plan.cluster, sizeof(s->cluster));
	s->index = p->servers.config_index + 1;
	s->moves++;
	p->is_first_changed = true;
	return -1;
}

static int
plan_wish(struct moves *m, const void *ctx)
{
	const struct handover *h = ctx;
	struct placement *p = &m->placement;
	int status = -1;

	m->replacement = (struct awaited){.group = 1,
	    .from = h->old,
	    .to = h->with->id,
	    .is_patient = h->is_patient};
	for (unsigned i = 0; i < p->count && status < 0; i++) {
		struct placed_group *g = &p->group[i];
		const struct replica_set *s = &placement_planned(p, g)->set;

		status = check_votes(m, g, h);
		if (replica_set_find_server(s, h->old) != NULL ||
		    replica_set_find_leaving(s, h->old) != NULL)
			(void)moves_add(m, g, h->old, h->with->id);
	}
	return status >= 0 ? status : record_replacement(m, h);
}

int
replicas_wish(
    struct cli *cli, uint64_t old, const struct member *with, bool is_patient)
{
	return run_plan(
	    cli, false, plan_wish, &(struct handover){old, with, is_patient});
}
