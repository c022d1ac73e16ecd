/*
 * replace_replicas.c - give the replicas of a replaced server to its successor.
 *
 * A replica at another address moves as in `group move`.  A replica at the
 * successor's address keeps its member ID, because a group cannot have two
 * members at one address.  As soon as the successor is in group 1, the group
 * treats that member like one with a lost disk, and sends it the data.
 */
#include "raftctl/command/members/change_members.h"
#include "raftctl/command/members/group_commands.h"
#include "raftctl/lib/base/clock.h"

/* Return true if a member's ID names this server, see raftkit-groups(7). */
static bool
is_id_of(uint64_t member, uint64_t server)
{
	uint64_t scale = 1000;

	while (scale <= server && scale < INT64_MAX / 10)
		scale *= 10;
	return member % scale == server;
}

/*
 * Return the member on the old server, or NULL.  If that server has left group
 * 1, its address is unknown, and only the ID identifies the member.
 */
static const struct member *
find_old(const struct placement *p, const struct placed_group *g, uint64_t old)
{
	const int from = placement_find_server(p, old);

	for (unsigned i = 0; i < g->members.count; i++)
		if (g->server[i] == from &&
		    (from != PLACEMENT_NOWHERE ||
			is_id_of(g->members.member[i].id, old)))
			return &g->members.member[i];
	return NULL;
}

/* Return true if the old or the new server may have a replica of the group. */
static bool
is_affected(const struct placement *p, const struct placed_group *g,
    uint64_t old, const struct member *with)
{
	const int to = placement_find_server(p, with->id);

	if (g->members.count > 0)
		return find_old(p, g, old) != NULL ||
		       find_member_at(&g->members, with->address) != NULL;
	return placement_has_replica(g, placement_find_server(p, old)) ||
	       (to != PLACEMENT_NOWHERE && placement_has_replica(g, to));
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

/* Load the groups, and retry until they have no obstacle or the time is up. */
static int
load_groups(struct cli *cli, struct placement *p, uint64_t old,
    const struct member *with)
{
	const uint64_t start_ms = mono_ms();

	for (;;) {
		bool is_ready = true;
		int status;

		cli_restart_timeout(cli);
		status = placement_load(cli, p);
		if (status >= 0)
			return status;
		placement_ask_replicas(cli, p);
		for (unsigned i = 0; i < p->count && is_ready; i++)
			is_ready =
			    find_obstacle(p, &p->group[i], old, with) == NULL;
		if (is_ready || mono_ms() - start_ms >= cli_limit_ms(cli))
			return -1;
		placement_release(p);
		cli_sleep(5 * GROUP_POLL_MS);
	}
}

int
replicas_check(struct cli *cli, uint64_t old, const struct member *with)
{
	struct placement p;
	int status = load_groups(cli, &p, old, with), failed = -1;

	for (unsigned i = 0; i < p.count && status < 0; i++) {
		const char *obstacle =
		    find_obstacle(&p, &p.group[i], old, with);

		if (obstacle != NULL)
			failed = fail_group(cli, &p.group[i], obstacle);
	}
	placement_release(&p);
	cli_restart_timeout(cli);
	return status >= 0 ? status : failed;
}

/*
 * Fail if a member may have been on the old server, which has left group 1.  A
 * member that the old server has inherited has the ID of an earlier server.
 */
static int
check_unplaced(struct cli *cli, const struct placement *p,
    const struct placed_group *g, uint64_t old)
{
	if (placement_find_server(p, old) != PLACEMENT_NOWHERE)
		return -1;
	for (unsigned i = 0; i < g->members.count; i++)
		if (g->server[i] == PLACEMENT_NOWHERE)
			return cli_fail(cli, WIRE_CONDITION,
			    "member %llu of group '%s' is on a removed server: "
			    "see \"Complete the groups\" in "
			    "raftkit-recovery(7)",
			    (unsigned long long)g->members.member[i].id,
			    g->record.name);
	return -1;
}

static int
hand_over_group(struct cli *cli, const struct placement *p,
    const struct placed_group *g, uint64_t old, const struct member *with,
    bool dry_run)
{
	const struct member *from = find_old(p, g, old),
			    *here = find_member_at(&g->members, with->address);
	const char *obstacle = find_obstacle(p, g, old, with);
	const int to = placement_find_server(p, with->id);

	if (obstacle != NULL)
		return fail_group(cli, g, obstacle);
	if (from != NULL && here != NULL && here != from && from->voter &&
	    here->voter)
		return cli_fail(cli, WIRE_CONDITION,
		    "server %llu already has a replica of group '%s', which "
		    "would lose a voter: add another with 'raftctl group grow "
		    "%s' if necessary, run 'raftctl -g %s remove %llu', and "
		    "repeat this command",
		    (unsigned long long)with->id, g->record.name,
		    g->record.name, g->record.name,
		    (unsigned long long)from->id);
	if (from == NULL && here == NULL)
		return check_unplaced(cli, p, g, old);
	if (from == NULL && here->in_sync)
		return -1;
	if (cli_wants_record(cli) || dry_run)
		cli_print_record(cli,
		    json_pack("{s:s, s:s, s:I, s:I}", "step", "move", "group",
			g->record.name, "from", (json_int_t)old, "to",
			(json_int_t)with->id),
		    NULL);
	if (dry_run)
		return -1;
	if (to == PLACEMENT_NOWHERE)
		return change_fail_no_member(cli, with->id);
	return from != NULL ? group_move_member(cli, p, g, from, here, to)
			    : group_wait_for_member(cli, g, here->id);
}

int
replicas_hand_over(
    struct cli *cli, uint64_t old, const struct member *with, bool dry_run)
{
	struct placement p;
	int status = load_groups(cli, &p, old, with), failed = -1;

	/* After an error, the other groups still need their replicas. */
	for (unsigned i = 0; i < p.count && status < 0; i++) {
		const int one =
		    hand_over_group(cli, &p, &p.group[i], old, with, dry_run);

		if (failed < 0)
			failed = one;
	}
	placement_release(&p);
	cli_restart_timeout(cli);
	return status >= 0 ? status : failed;
}
