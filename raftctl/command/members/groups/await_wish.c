/*
 * await_wish.c - wait until the servers have carried out a move.
 */
#include <stdio.h>

#include "raftctl/command/members/groups/group_commands.h"
#include "raftctl/command/members/groups/run_moves.h"
#include "raftctl/command/members/voters/catch_up.h"
#include "raftctl/command/members/voters/change_members.h"
#include "raftctl/lib/program/output/progress_meter.h"

#define POLL_MS 30
#define ASK_MS 1000 /* timeout for the members of a group */
#define CONTINUES "; the servers keep trying, see 'raftctl group changes'"

struct waiter {
	struct cli *cli;
	struct cli named; /* for messages that name the group */
	const struct awaited *what;
	struct placement p; /* only the servers and the registry */
	uint64_t rev;	    /* newest change of any record */
	/* the group whose new member is shown, or 0 */
	uint32_t watched;
	char number[12], name[REGISTRY_NAME_MAX + 1];
	struct cli in;
	struct catch_up progress;
	struct members members;
	struct wire_error silence; /* why a read has failed, or WIRE_OK */
};

void
cancel_move(struct replica_set *s, unsigned at)
{
	/* The new server of a replacement may have replicas, so it stays. */
	if (replica_move_is_begun(&s->move[at]) && s->group != 1) {
		s->move[at].is_cancelled = true;
		s->error = (struct wire_error){.status = WIRE_OK};
	} else {
		replica_set_drop_move(s, at);
	}
}

/* ---- the record ---------------------------------------------------------- */

static struct replica_set *
find_set(struct waiter *w)
{
	struct plan_group *g = plan_find_group(&w->p.plan, w->what->group);

	if (w->what->group == 1)
		return &w->p.plan.first;
	return g != NULL ? &g->set : NULL;
}

/* The planner can give a move another target. */
static const struct replica_move *
find_move(const struct awaited *a, const struct replica_set *s)
{
	for (unsigned i = 0; i < s->moves; i++)
		if (!s->move[i].is_cancelled && s->move[i].from == a->from &&
		    (a->from != 0 || s->move[i].to == a->to))
			return &s->move[i];
	return NULL;
}

static bool
has_member(const struct waiter *w, const struct replica_set *s, uint64_t id)
{
	return s->group == 1 ? find_member(&w->p.servers, id) != NULL
			     : replica_set_find_member(s, id) != NULL;
}

/* Return true if the members are as the move should leave them. */
static bool
is_done(const struct waiter *w, const struct replica_set *s)
{
	const struct awaited *a = w->what;
	const struct member *server = find_member(&w->p.servers, a->to);
	const struct replica_place *r = replica_set_find_server(s, a->to);

	if (s->group == 1)
		return server != NULL && server->voter &&
		       !has_member(w, s, a->from);
	if (a->from == 0)
		return r != NULL && r->is_voter;
	return replica_set_find_server(s, a->from) == NULL &&
	       (r != NULL || a->takes_any);
}

/* The planner sends a replica straight to the target if its source is down. */
static bool
has_detour(const struct awaited *a, const struct replica_set *s)
{
	for (unsigned i = 0; i < s->moves && a->from != 0; i++)
		if (!s->move[i].is_cancelled && s->move[i].to == a->to)
			return replica_set_find_server(s, a->from) == NULL;
	return false;
}

static bool
is_reached(const struct waiter *w, const struct replica_set *s)
{
	const struct member *server = find_member(&w->p.servers, w->what->to);

	switch (w->what->goal) {
	case AWAIT_LEADER:
		return s->lead == 0 || s->error.status != WIRE_OK;
	case AWAIT_CANCELLED:
		return s->moves == 0 || !s->move[0].is_cancelled;
	case AWAIT_JOINED:
		return server != NULL && member_has_caught_up(server);
	default:
		return find_move(w->what, s) == NULL &&
		       !has_detour(w->what, s) &&
		       (w->what->is_interim || is_done(w, s));
	}
}

static bool
is_pending(const struct waiter *w, const struct replica_set *s)
{
	const struct awaited *a = w->what;

	return a->goal == AWAIT_LEADER || a->goal == AWAIT_CANCELLED ||
	       find_move(a, s) != NULL || has_detour(a, s) ||
	       replica_set_find_leaving(&w->p.plan.first, a->from) != NULL;
}

/* Read the registry, and restart the time limit if a record has changed. */
static bool
read_records(struct waiter *w)
{
	struct placement now;
	uint64_t rev;

	if (placement_read_registry(w->cli, &now, &w->silence) != WIRE_OK) {
		placement_release(&now);
		return false;
	}
	placement_release(&w->p);
	w->p = now;
	rev = now.plan.first.rev;
	/* A failing step changes the record, too, but does not advance. */
	for (size_t i = 0; i < now.plan.groups; i++)
		if (now.plan.group[i].set.rev > rev &&
		    now.plan.group[i].set.error.status == WIRE_OK)
			rev = now.plan.group[i].set.rev;
	if (rev > w->rev && now.plan.first.error.status == WIRE_OK) {
		cli_restart_timeout(w->cli);
		w->rev = rev;
	}
	return true;
}

/* ---- progress ------------------------------------------------------------ */

static bool
is_running(const struct replica_set *s)
{
	return s->moves > 0 && replica_move_is_begun(&s->move[0]);
}

/* Return the record with the move that must advance next. */
static const struct replica_set *
find_running(const struct waiter *w, const struct replica_set *own)
{
	const struct plan *p = &w->p.plan;

	if (is_running(own) &&
	    (own->group != 1 || w->what->goal == AWAIT_JOINED))
		return own;
	for (size_t i = 0; i < p->groups; i++)
		if (is_running(&p->group[i].set) &&
		    p->group[i].set.error.status == WIRE_OK)
			return &p->group[i].set;
	return own;
}

/* Show how the new member catches up, and extend the time limit meanwhile. */
static void
watch_move(struct waiter *w, const struct replica_set *s)
{
	const struct placed_group *g;
	const struct member *m;
	struct client_answer a;

	if (w->watched != s->group) {
		client_sync_close(w->in.sync);
		meter_end();
		(void)snprintf(w->number, sizeof(w->number), "%u", s->group);
		w->in = placement_select_group(w->cli, w->number);
		g = placement_find(&w->p, w->number);
		if (g != NULL)
			w->in.subject =
			    memcpy(w->name, g->record.name, sizeof(w->name));
		w->progress = (struct catch_up){.shown = 0};
		w->watched = s->group;
	}
	cli_set_time_left(&w->in, cli_left_ms(w->cli));
	(void)cli_try_call(
	    &w->in, "members", NULL, CLIENT_READ, cli_request_ms(ASK_MS), &a);
	if (a.status != WIRE_OK) {
		w->silence = a.error;
	} else if (parse_members(mp_span(a.result.data, a.result.len),
		       &w->members, &w->silence) == WIRE_OK &&
		   is_running(s)) {
		catch_up_poll(w->cli, &w->progress, &w->members);
		m = find_member(&w->members, s->move[0].new_member);
		if (m != NULL && !member_has_caught_up(m))
			catch_up_print_lag(
			    &w->in, &w->progress, m, s->move[0].to);
	}
	mp_buf_release(&a.result);
}

/* ---- errors -------------------------------------------------------------- */

/* Return true if more time would not help the move. */
static bool
is_refused(const struct waiter *w, const struct replica_set *s)
{
	const struct wire_error *e = &s->error;

	if (find_move(w->what, s) != &s->move[0] ||
	    w->what->goal == AWAIT_CANCELLED)
		return false;
	/* After a withdrawal, the planner first looks for another target. */
	if (e->reason == WIRE_REASON_NO_ROOM)
		return !is_running(s);
	return e->status == WIRE_CONDITION && e->reason != WIRE_REASON_TURNED &&
	       !(w->what->is_patient && e->reason == WIRE_REASON_UNSAFE);
}

/* Withdraw a move that has changed nothing.  Return true after success. */
static bool
withdraw(struct waiter *w)
{
	bool is_written = false;

	cli_restart_timeout(w->cli);
	for (int i = 0; i < GROUP_TRIES_MAX && !is_written && read_records(w);
	     i++) {
		struct replica_set *s = find_set(w);
		const struct replica_move *m =
		    s != NULL ? find_move(w->what, s) : NULL;

		if (m == NULL || has_member(w, s, m->new_member) ||
		    (m->old_member != 0 && !has_member(w, s, m->old_member)))
			return false;
		cancel_move(s, (unsigned)(m - s->move));
		if (placement_write_set(w->cli, s, &is_written) >= 0)
			return false;
	}
	return is_written;
}

static int
give_up(struct waiter *w, const struct replica_set *s)
{
	const struct awaited *a = w->what;
	const struct replica_move *m = s != NULL ? find_move(a, s) : NULL;
	const bool is_first = m != NULL && m == s->move;
	struct wire_error e = w->silence;
	char name[MEMBER_NAME_MAX];
	size_t len;

	if (is_first && s->error.status != WIRE_OK)
		e = s->error;
	else if (is_first && has_member(w, s, m->new_member))
		(void)wire_fail(&e, WIRE_TIMEOUT, WIRE_REASON_NONE,
		    "timeout: %s is still not in sync",
		    member_name(m->new_member, m->to, name));
	else if (e.status == WIRE_OK || e.status == WIRE_TIMEOUT)
		(void)wire_fail(&e, WIRE_TIMEOUT, WIRE_REASON_NONE,
		    "timeout: the change is not complete");
	if (a->is_patient && e.reason == WIRE_REASON_UNSAFE)
		e.status = WIRE_TIMEOUT;
	len = strlen(e.message);
	if (a->stays || a->goal > AWAIT_JOINED || !withdraw(w))
		(void)snprintf(
		    e.message + len, sizeof(e.message) - len, CONTINUES);
	return cli_error(&w->named, &e);
}

/* Return -1 to go on waiting, 0 after success, or the exit status. */
static int
poll_wish(struct waiter *w)
{
	const bool is_read = read_records(w);
	const struct replica_set *s =
	    w->p.servers.count > 0 ? find_set(w) : NULL;

	if (is_read && s == NULL)
		return cli_fail(&w->named, WIRE_ABSENT, "it was removed");
	if (is_read && is_reached(w, s))
		return 0;
	if (is_read && !is_pending(w, s))
		return cli_fail(
		    &w->named, WIRE_CONDITION, "the change was cancelled");
	if (is_read && is_refused(w, s))
		return give_up(w, s);
	if (is_read)
		watch_move(w, find_running(w, s));
	cli_sleep(POLL_MS);
	/* Keep the cause, which a request without any time would replace. */
	return cli_left_ms(w->cli) < POLL_MS ? give_up(w, s) : -1;
}

int
await_wish(struct cli *cli, const struct awaited *a)
{
	struct waiter w = {.cli = cli, .named = *cli, .what = a};
	int status;

	w.named.subject = a->name;
	cli_restart_timeout(cli);
	while ((status = poll_wish(&w)) < 0)
		;
	meter_end();
	client_sync_close(w.in.sync);
	placement_release(&w.p);
	cli_restart_timeout(cli);
	return status == 0 ? -1 : status;
}
