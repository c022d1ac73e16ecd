/*
 * own_move.c - take the steps of a move, if the servers cannot do that.
 */
#include <getopt.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/command/members/commands.h"
#include "raftctl/command/members/groups/group_commands.h"
#include "raftctl/command/members/groups/run_moves.h"
#include "raftctl/command/members/voters/catch_up.h"
#include "raftctl/command/members/voters/change_members.h"
#include "raftctl/lib/placement/move_steps.h"

struct own_move {
	struct cli in; /* with the group selected */
	char number[12];
	struct replica_move move;
	struct members now;
	struct catch_up progress;
	struct wire_error unknown; /* of a request that got no answer */
};

static void
select_group(struct own_move *o, struct cli *cli, const struct placed_group *g)
{
	cli_restart_timeout(cli); /* the time limit applies to each replica */
	(void)snprintf(o->number, sizeof(o->number), "%u", g->record.id);
	o->in = placement_select_group(cli, o->number);
	o->in.format = OUTPUT_DEFAULT;
	o->in.subject = g->record.name;
}

static int
take_member_id(struct cli *cli, struct replica_move *m)
{
	struct placement p;
	uint64_t number = 0;
	int r = 1;

	for (int tries = 0; r > 0 && tries < GROUP_TRIES_MAX; tries++) {
		cli->status = placement_load_registry(cli, &p);
		r = cli->status >= 0
			? -1
			: placement_assign_number(cli, &p, NULL, &number);
		placement_release(&p);
	}
	m->new_member = plan_member_id(number, m->to);
	if (r > 0)
		return placement_fail_busy(cli);
	return r < 0 ? cli->status : -1;
}

static struct move_step
find_step(struct own_move *o)
{
	const struct member *there = find_member_at(&o->now, o->move.address);
	struct move_member all[MEMBERS_MAX];

	/* The last request of an interrupted command can arrive late. */
	if (there != NULL && there->id != o->move.old_member)
		o->move.new_member = there->id;
	if (o->now.joint || !o->now.config_committed)
		return (struct move_step){MOVE_WAIT, o->move.new_member};
	for (unsigned i = 0; i < o->now.count; i++) {
		const struct member *m = &o->now.member[i];

		all[i] = (struct move_member){m->id, m->address, m->voter,
		    member_has_caught_up(m), false};
	}
	return move_next_step(&o->move, all, o->now.count);
}

/* Read the members.  Return true if they have changed. */
static bool
read_again(struct own_move *o)
{
	struct members now;
	bool is_changed;

	if (read_members(&o->in, &now, &(struct wire_error){0}) != WIRE_OK)
		return false;
	is_changed = now.config_index != o->now.config_index;
	o->now = now;
	catch_up_poll(&o->in, &o->progress, &now);
	return is_changed;
}

/*
 * Request a step.  The target refuses to join until it has learned of the group
 * and deleted any old replica.  A step with an unknown outcome can be repeated,
 * because the next one follows from the members.
 */
static int
take_step(struct own_move *o, struct move_step step)
{
	struct client_answer a;
	struct mp_buf b;
	bool retries;

	mp_buf_init(&b);
	move_put_step(&b, &o->move, step);
	(void)cli_try_call(
	    &o->in, "member.change", &b, CLIENT_ONCE, UINT32_MAX, &a);
	mp_buf_release(&b);
	mp_buf_release(&a.result);
	if (a.status == WIRE_UNKNOWN)
		o->unknown = a.error;
	if (a.status == WIRE_OK)
		cli_restart_timeout(&o->in);
	if (read_again(o) || a.status == WIRE_OK)
		return -1;
	retries = a.status == WIRE_UNKNOWN ||
		  a.error.reason == WIRE_REASON_TURNED ||
		  a.error.reason == WIRE_REASON_BEHIND;
	if (retries)
		cli_sleep(GROUP_POLL_MS);
	if (retries ? !cli_timed_out(&o->in)
		    : change_pause_for_retry(&o->in, &a.error))
		return -1;
	/* A later refusal does not prove that the unanswered request failed. */
	return cli_error(
	    &o->in, o->unknown.status == WIRE_UNKNOWN ? &o->unknown : &a.error);
}

static int
take_steps(struct own_move *o)
{
	struct move_step step;
	int status = -1;

	while (status < 0 && (step = find_step(o)).action != MOVE_DONE) {
		const uint64_t server = step.member == o->move.new_member
					    ? o->move.to
					    : o->move.from;

		if (step.action != MOVE_WAIT) {
			status = take_step(o, step);
		} else if (cli_timed_out(&o->in)) {
			status = member_fail_timeout(
			    &o->in, step.member, server, false);
		} else {
			catch_up_print_lag(&o->in, &o->progress,
			    find_member(&o->now, step.member), server);
			cli_sleep(GROUP_POLL_MS);
			(void)read_again(o);
		}
	}
	return status;
}

int
own_move_run(struct cli *cli, struct placement *p, struct placed_group *g,
    uint64_t from, uint64_t to)
{
	const int at = placement_find_server(p, to);
	const struct member *old = placement_find_old(p, g, from);
	const struct member *new = placement_find_member(g, at);
	struct own_move o = {.now = g->members,
	    .move = {.from = from,
		.to = to,
		.old_member = old != NULL ? old->id : 0,
		.new_member = new != NULL ? new->id : 0,
		.is_learner = old != NULL && !old->voter}};
	int status = -1;

	memcpy(o.move.address, p->servers.member[at].address,
	    sizeof(o.move.address));
	cli_restart_timeout(cli);
	if (new == NULL)
		status = take_member_id(cli, &o.move);
	if (status >= 0)
		return status;
	select_group(&o, cli, g);
	status = take_steps(&o);
	client_sync_close(o.in.sync);
	if (status < 0) {
		g->members = o.now;
		placement_locate(p, g);
		plan_count(&p->plan);
	}
	return status;
}

int
own_move_transfer(
    struct cli *cli, const struct placed_group *g, uint64_t member)
{
	char id[24], name[] = "transfer";
	char *argv[] = {name, id, NULL};
	struct own_move o;
	int status;

	(void)snprintf(id, sizeof(id), "%llu", (unsigned long long)member);
	select_group(&o, cli, g);
	o.in.command = cli_find_command(cli, name);
	optind = 0;
	status = cmd_transfer(&o.in, 2, argv);
	client_sync_close(o.in.sync);
	return status == 0 ? -1 : status;
}
