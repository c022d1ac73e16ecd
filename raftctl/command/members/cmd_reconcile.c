/*
 * cmd_reconcile.c - reconcile: change the membership of a cluster to match a
 * declaration.
 *
 * Each round reads the current members, finds the first difference, and
 * performs one step.  A round needs no data from earlier rounds.  After a
 * crash, another run can therefore continue.  The steps have this order:
 *
 *  1. The leader completes a change that has begun.
 *  2. Missing servers are added as learners.
 *  3. The learners catch up.
 *  4. Leadership moves to a voter that stays.
 *  5. All voters change in one joint change, which is entered, committed and
 *     left.
 *  6. Names, zones and priorities are set.
 *
 * A removal is permanent, so no step may follow an outdated declaration.  The
 * file is read again after every wait, and no request waits for a leader.
 */
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "raftctl/command/members/commands.h"
#include "raftctl/command/members/declaration.h"
#include "raftctl/command/members/groups/group_commands.h"
#include "raftctl/command/members/voters/catch_up.h"
#include "raftctl/command/members/voters/change_members.h"
#include "raftctl/lib/program/output/progress_meter.h"

#define ROUND_MS 50  /* pause between two rounds */
#define CLOSE_MS 5   /* pause during a joint change */
#define WATCH_MS 500 /* pause if no step is possible or necessary */
/* Reads of an invalid file, WATCH_MS apart: it may be half written. */
#define BAD_READS_MAX 3

enum { RECONCILE_WATCH, RECONCILE_DRY_RUN };
const struct program_option cmd_reconcile_options[] = {
    {"watch", 'w', NULL, "keep running and reconcile continuously"},
    {"dry-run", 'n', NULL, "print the next step, but make no changes"},
    {0},
};

enum phase {
	CONVERGED,
	ADD_LEARNER,
	CATCH_UP,
	TRANSFER,
	ENTER_JOINT,
	COMMIT_NEW,
	LEAVE_JOINT,
	NO_JOINT,
	CHANGE_LEARNERS,
	TUNE,
	COOLDOWN,
	RATE_LIMIT,
	REFUSED,
};

struct step {
	enum phase phase;
	json_t *change;	   /* parameters of member.change, or NULL to wait */
	uint64_t transfer; /* the new leader, or 0 */
	char reason[200];
};

/* ---- differences ------------------------------------------------------ */

static const struct declared *
find_declared(const struct declaration *d, uint64_t id)
{
	for (unsigned i = 0; i < d->count; i++)
		if (d->member[i].id == id)
			return &d->member[i];
	return NULL;
}

static bool
plan_missing_member(
    const struct declaration *d, const struct members *now, struct step *s)
{
	for (unsigned i = 0; i < d->count; i++) {
		const struct declared *m = &d->member[i];
		const struct member *at = find_member(now, m->id);

		if (at != NULL && strcmp(at->address, m->address) != 0) {
			s->phase = REFUSED;
			(void)snprintf(s->reason, sizeof(s->reason),
			    "the address of member %llu differs from the "
			    "declaration: if the server has moved, declare it "
			    "with a new ID",
			    (unsigned long long)m->id);
			return true;
		}
		if (at != NULL)
			continue;
		s->phase = ADD_LEARNER;
		s->change = json_pack("{s:s, s:I, s:s, s:b, s:s}", "op", "add",
		    "id", (json_int_t)m->id, "address", m->address, "learner",
		    1, "mode", d->mode);
		(void)snprintf(s->reason, sizeof(s->reason),
		    "server %llu is not a member", (unsigned long long)m->id);
		return true;
	}
	return false;
}

static bool
plan_catch_up(
    const struct declaration *d, const struct members *now, struct step *s)
{
	if (strcmp(d->mode, "early-vote") == 0)
		return false;
	for (unsigned i = 0; i < now->count; i++) {
		const struct member *m = &now->member[i];
		const struct declared *want = find_declared(d, m->id);

		if (want == NULL || !want->voter || m->voter ||
		    (m->in_sync && m->lag <= d->lag_max))
			continue;
		s->phase = CATCH_UP;
		(void)snprintf(s->reason, sizeof(s->reason),
		    "learner %llu is %llu entries behind",
		    (unsigned long long)m->id, (unsigned long long)m->lag);
		return true;
	}
	return false;
}

/* Return true if a current member's role (voter or learner) must change. */
static bool
voters_differ(const struct declaration *d, const struct members *now)
{
	for (unsigned i = 0; i < now->count; i++) {
		const struct declared *want =
		    find_declared(d, now->member[i].id);

		if ((want != NULL && want->voter) != now->member[i].voter)
			return true;
	}
	return false;
}

/*
 * If the change demotes or removes the leader, first move leadership to a
 * remaining voter, so that clients still get the responses to their requests.
 * If none of the current voters remains, the leader steps down at the end of
 * the change.
 */
static bool
plan_transfer(
    const struct declaration *d, const struct members *now, struct step *s)
{
	const struct member *best = NULL;

	for (unsigned i = 0; i < now->count; i++) {
		const struct member *m = &now->member[i];
		const struct declared *want = find_declared(d, m->id);
		bool stays = want != NULL && want->voter && m->voter;

		if (m->leader && stays)
			return false;
		if (stays && m->can_lead && m->lag <= MEMBERS_LAG_MAX &&
		    (best == NULL || m->priority > best->priority ||
			(m->priority == best->priority && m->lag < best->lag)))
			best = m;
	}
	if (best == NULL)
		return false;
	s->phase = TRANSFER;
	s->transfer = best->id;
	(void)snprintf(s->reason, sizeof(s->reason),
	    "the leader will no longer be a voter, so voter %llu becomes the "
	    "leader",
	    (unsigned long long)best->id);
	return true;
}

static bool
plan_voter_change(
    const struct declaration *d, const struct members *now, struct step *s)
{
	json_t *ids = json_array(), *learners = json_array();
	bool voters = voters_differ(d, now), differs = voters;

	for (unsigned i = 0; i < now->count; i++)
		differs |= find_declared(d, now->member[i].id) == NULL;
	for (unsigned i = 0; i < d->count; i++)
		(void)json_array_append_new(d->member[i].voter ? ids : learners,
		    json_integer((json_int_t)d->member[i].id));
	if (differs && !(voters && plan_transfer(d, now, s))) {
		s->phase = !voters			      ? CHANGE_LEARNERS
			   : strcmp(d->mode, "no-joint") == 0 ? NO_JOINT
							      : ENTER_JOINT;
		s->change = json_pack("{s:s, s:b, s:O, s:O, s:s, s:s}", "op",
		    "set", "keep_replicas", 0, "ids", ids, "learners", learners,
		    "mode", d->mode, "until",
		    s->phase == ENTER_JOINT ? "entered" : "complete");
		(void)snprintf(s->reason, sizeof(s->reason),
		    voters ? "the voters differ from the declaration"
			   : "a learner is not in the declaration");
	}
	json_decref(ids);
	json_decref(learners);
	return differs;
}

static bool
plan_tune(
    const struct declaration *d, const struct members *now, struct step *s)
{
	for (unsigned i = 0; i < d->count; i++) {
		const struct declared *m = &d->member[i];
		const struct member *at = find_member(now, m->id);

		if ((m->name[0] == '\0' || strcmp(m->name, at->name) == 0) &&
		    (m->zone[0] == '\0' || strcmp(m->zone, at->zone) == 0) &&
		    (m->priority == 0 || m->priority == at->priority))
			continue;
		s->phase = TUNE;
		s->change = json_pack(
		    "{s:s, s:I}", "op", "tune", "id", (json_int_t)m->id);
		if (m->name[0] != '\0')
			(void)json_object_set_new(
			    s->change, "name", json_string(m->name));
		if (m->zone[0] != '\0')
			(void)json_object_set_new(
			    s->change, "zone", json_string(m->zone));
		if (m->priority != 0)
			(void)json_object_set_new(s->change, "priority",
			    json_integer((json_int_t)m->priority));
		(void)snprintf(s->reason, sizeof(s->reason),
		    "the name, zone or priority of member %llu differs from "
		    "the declaration",
		    (unsigned long long)m->id);
		return true;
	}
	return false;
}

/*
 * If a membership change is in progress, make `s` a step that waits for it, and
 * return true.  Any leader can complete the change.
 */
static bool
plan_wait_for_change(const struct members *now, struct step *s)
{
	if (!now->joint && now->config_committed)
		return false;
	s->phase =
	    now->joint && !now->config_committed ? COMMIT_NEW : LEAVE_JOINT;
	(void)snprintf(s->reason, sizeof(s->reason),
	    "the %sconfiguration at index %llu is %scommitted",
	    now->joint ? "joint " : "", (unsigned long long)now->config_index,
	    now->config_committed ? "" : "not yet ");
	return true;
}

static void
plan_next_step(
    const struct declaration *d, const struct members *now, struct step *s)
{
	memset(s, 0, sizeof(*s));
	if (!plan_wait_for_change(now, s) && !plan_missing_member(d, now, s) &&
	    !plan_catch_up(d, now, s) && !plan_voter_change(d, now, s))
		(void)plan_tune(d, now, s);
}

/* ---- output ----------------------------------------------------------- */

static void
print_phase(const struct members *now, enum phase p, const char *state,
    const char *reason)
{
	static const char *const phase[] = {
	    [CONVERGED] = "converged",
	    [ADD_LEARNER] = "add-learner",
	    [CATCH_UP] = "catch-up",
	    [TRANSFER] = "transfer-leadership",
	    [ENTER_JOINT] = "enter-joint",
	    [COMMIT_NEW] = "commit-new",
	    [LEAVE_JOINT] = "leave-joint",
	    [NO_JOINT] = "no-joint",
	    [CHANGE_LEARNERS] = "change-learners",
	    [TUNE] = "tune",
	    [COOLDOWN] = "cooldown",
	    [RATE_LIMIT] = "rate-limit",
	    [REFUSED] = "refused",
	};
	json_t *members = json_array(), *line;

	for (unsigned i = 0; i < now->count; i++)
		(void)json_array_append_new(
		    members, json_pack("{s:I, s:b, s:I, s:b}", "id",
				 (json_int_t)now->member[i].id, "voter",
				 now->member[i].voter, "lag_entries",
				 (json_int_t)now->member[i].lag, "leader",
				 now->member[i].leader));
	line = json_pack("{s:s, s:s, s:o, s:b, s:s}", "phase", phase[p], "step",
	    state, "members", members, "joint", now->joint, "reason", reason);
	meter_hide();
	(void)json_dumpf(line, stdout, JSON_COMPACT);
	(void)fputc('\n', stdout);
	(void)fflush(stdout);
	json_decref(line);
}

/* ---- rounds ------------------------------------------------------------ */

struct reconcile {
	struct declaration_file file;
	unsigned bad_reads; /* consecutive rounds without a valid file */
	bool watch, dry_run;
	enum phase last_phase; /* last reported phase */
	bool has_last_phase;
	/* index of the joint configuration that we began, or 0 */
	uint64_t entered;
	enum phase joint; /* last known phase of that joint change */
	struct catch_up progress;
	struct declaration warned; /* see warn_of_empty_values() */
};

static void
warn_of_kept_value(struct cli *cli, const char *id, const char *key)
{
	cli_warn(cli,
	    "member %s keeps its %s, because 0 and \"\" in a declaration mean "
	    "no change: use 'raftctl tune' to reset it",
	    id, key);
}

/*
 * Warn once per declaration of the empty values that plan_tune() has ignored.
 * Generated files can rely on that to keep the values from `tune`.
 */
static void
warn_of_empty_values(
    struct cli *cli, struct reconcile *rc, const struct members *now)
{
	const struct declaration *d = &rc->file.content;
	char id[24]; /* also the default name */

	if (memcmp(&rc->warned, d, sizeof(*d)) == 0)
		return;
	memcpy(&rc->warned, d, sizeof(*d));
	for (unsigned i = 0; i < d->count; i++) {
		const struct declared *m = &d->member[i];
		const struct member *at = find_member(now, m->id);

		(void)snprintf(
		    id, sizeof(id), "%llu", (unsigned long long)m->id);
		if (m->has_name && m->name[0] == '\0' &&
		    strcmp(at->name, id) != 0)
			warn_of_kept_value(cli, id, "name");
		if (m->has_zone && strcmp(m->zone, at->zone) != 0)
			warn_of_kept_value(cli, id, "zone");
		if (m->has_priority && m->priority != at->priority)
			warn_of_kept_value(cli, id, "priority");
	}
}

static void
print_new_phase(
    struct reconcile *rc, const struct members *now, const struct step *s)
{
	bool acts = s->change != NULL || s->transfer != 0;

	if (rc->has_last_phase && rc->last_phase == s->phase && !acts)
		return;
	rc->has_last_phase = true;
	rc->last_phase = s->phase;
	print_phase(now, s->phase,
	    acts		    ? "begin"
	    : s->phase == CONVERGED ? "done"
				    : "wait",
	    s->reason);
}

/*
 * Report the completed steps of a joint-consensus change.  Also report the
 * steps that no poll has seen.  They must have happened, because a joint change
 * never skips a step.
 */
static void
print_joint_steps(struct reconcile *rc, const struct members *now)
{
	enum phase seen;

	if (rc->entered == 0 || now->config_index < rc->entered)
		return;
	seen = now->config_index > rc->entered
		   ? (now->config_committed ? LEAVE_JOINT : COMMIT_NEW)
	       : now->config_committed ? COMMIT_NEW
				       : ENTER_JOINT;
	while (rc->joint < seen) {
		rc->joint++;
		print_phase(now, rc->joint, "done",
		    rc->joint == COMMIT_NEW
			? "the joint configuration is committed by both the "
			  "old and the new voters"
			: "only the new voters count toward the quorum");
	}
	if (rc->joint == LEAVE_JOINT)
		rc->entered = 0;
}

/*
 * Postpone a change if the cooldown or the rate limit requires it.  Changes by
 * other clients count as well.  The cluster stores the times of all changes, so
 * that the limits also apply after a restart of this program.
 */
static bool
postpone_step(
    const struct declaration *d, const struct members *now, struct step *s)
{
	if (s->change == NULL && s->transfer == 0)
		return false;
	if (now->config_age_ms < d->cooldown_ms) {
		s->phase = COOLDOWN;
		(void)snprintf(s->reason, sizeof(s->reason),
		    "cooldown: the membership changed only %llu ms ago",
		    (unsigned long long)now->config_age_ms);
	} else if (d->rate > 0 && now->changes >= d->rate &&
		   now->change_ms[d->rate - 1] < d->rate_ms) {
		s->phase = RATE_LIMIT;
		(void)snprintf(s->reason, sizeof(s->reason),
		    "rate limit: the membership changed %llu times in %llu ms",
		    (unsigned long long)d->rate,
		    (unsigned long long)now->change_ms[d->rate - 1]);
	} else {
		return false;
	}
	json_decref(s->change);
	s->change = NULL;
	s->transfer = 0;
	return true;
}

static enum wire_status
transfer_leadership(struct cli *cli, uint64_t to, struct wire_error *e)
{
	struct client_answer answer;
	struct mp_buf params;

	mp_buf_init(&params);
	mp_put_array(&params, 1);
	mp_put_u64(&params, to);
	(void)cli_try_call(cli, "transfer", &params,
	    CLIENT_ONCE | CLIENT_NO_WAIT, UINT32_MAX, &answer);
	mp_buf_release(&params);
	mp_buf_release(&answer.result);
	*e = answer.error;
	return answer.status;
}

static bool
has_id(json_t *ids, uint64_t id)
{
	json_t *item;
	size_t i;

	json_array_foreach(ids, i, item)
	{
		if ((uint64_t)json_integer_value(item) == id)
			return true;
	}
	return false;
}

/*
 * Refuse to remove a server that still hosts replicas of other groups.  Return
 * a negative number if the command should continue, else the exit status.
 */
static int
check_removed_servers(
    struct cli *cli, const struct members *now, json_t *change)
{
	json_t *ids = json_object_get(change, "ids");
	json_t *learners = json_object_get(change, "learners");
	struct change_args a = {.dry_run = false};
	uint64_t leaving[MEMBERS_MAX];
	unsigned count = 0;

	for (unsigned i = 0; i < now->count && ids != NULL; i++)
		if (!has_id(ids, now->member[i].id) &&
		    !has_id(learners, now->member[i].id))
			leaving[count++] = now->member[i].id;
	return replicas_release(cli, &a, leaving, count);
}

/*
 * Request a step, and retry after temporary errors as long as the file declares
 * the same.
 */
static enum wire_status
request_step(struct cli *cli, struct reconcile *rc, const struct step *s,
    json_t **answer, struct wire_error *e)
{
	struct declaration planned;
	enum wire_status status;

	memcpy(&planned, &rc->file.content, sizeof(planned));
	do {
		if (declaration_read(cli, &rc->file) >= 0 ||
		    memcmp(&planned, &rc->file.content, sizeof(planned)) != 0) {
			(void)snprintf(e->message, sizeof(e->message),
			    "the declaration has changed");
			return WIRE_NOT_APPLIED;
		}
		if (s->transfer != 0)
			return transfer_leadership(cli, s->transfer, e);
		status = change_members_once(
		    cli, s->change, CLIENT_NO_WAIT, answer, e);
	} while (status != WIRE_OK && change_pause_for_retry(cli, e));
	return status;
}

/*
 * Perform one reconciliation step.  Return a negative number if the command
 * should continue, else the exit status.
 */
static int
run_step(struct cli *cli, struct reconcile *rc, const struct members *now,
    const struct step *s)
{
	struct wire_error e = {0};
	enum wire_status status;
	json_t *answer = NULL;
	int refused = check_removed_servers(cli, now, s->change);

	if (refused >= 0) {
		print_phase(now, s->phase, "failed",
		    "a server that would be removed has replicas of other "
		    "groups");
		return refused;
	}
	status = request_step(cli, rc, s, &answer, &e);
	if (status != WIRE_OK) {
		print_phase(now, s->phase, "failed", e.message);
		/* Retry a failed transfer later, because its target may not
		 * have caught up yet. */
		return status == WIRE_CONDITION && s->transfer == 0
			   ? cli_error(cli, &e)
			   : -1;
	}
	print_phase(now, s->phase, "done", s->reason);
	if (s->phase == ENTER_JOINT) {
		rc->entered = (uint64_t)json_integer_value(
		    json_object_get(answer, "index"));
		rc->joint = ENTER_JOINT;
	}
	json_decref(answer);
	return -1;
}

/*
 * Compare the membership with the declaration once, and take the next step.
 * Return a negative number if the command should continue, else the exit
 * status.
 */
static int
run_round(struct cli *cli, struct reconcile *rc)
{
	struct wire_error e = {0};
	struct members now;
	struct step s;
	int status;

	if (read_members(cli, &now, &e) != WIRE_OK) {
		/* If earlier requests were successful, the last request
		 * probably just ran out of time.  In this case, return without
		 * printing the error, because the caller reports the
		 * timeout. */
		if (!cli_timed_out(cli) || (rc->has_last_phase && !rc->watch))
			return -1;
		return cli_error(cli, &e);
	}
	catch_up_poll(cli, &rc->progress, &now);
	print_joint_steps(rc, &now);
	status = declaration_read(cli, &rc->file);
	rc->bad_reads = status >= 0 ? rc->bad_reads + 1 : 0;
	if (status >= 0)
		return rc->bad_reads < BAD_READS_MAX && !cli_timed_out(cli)
			   ? -1
			   : status;
	plan_next_step(&rc->file.content, &now, &s);
	(void)postpone_step(&rc->file.content, &now, &s);
	if (s.phase == CONVERGED)
		warn_of_empty_values(cli, rc, &now);
	print_new_phase(rc, &now, &s);
	status = -1;
	if (s.phase == REFUSED)
		status = 1;
	else if (s.phase == CONVERGED || rc->dry_run)
		status = 0;
	else if (s.change != NULL || s.transfer != 0)
		status = run_step(cli, rc, &now, &s);
	json_decref(s.change);
	return status;
}

/* Return the pause after a round that has returned `status`. */
static uint32_t
pause_ms(const struct reconcile *rc, int status)
{
	if (status >= 0 || rc->bad_reads > 0)
		return WATCH_MS;
	return rc->entered != 0 ? CLOSE_MS : ROUND_MS;
}

int
cmd_reconcile(struct cli *cli, int argc, char **argv)
{
	struct reconcile rc = {.watch = false};
	int option, status;

	while ((option = cli_next_option(cli, argc, argv)) >= 0) {
		rc.watch |= option == RECONCILE_WATCH;
		rc.dry_run |= option == RECONCILE_DRY_RUN;
	}
	if (option == CLI_EXIT)
		return cli->status;
	if (argc - optind != 1)
		return cli_usage(cli, "'reconcile' takes one FILE");
	rc.file.path = argv[optind];
	/* Report an invalid file without waiting for the cluster. */
	status = declaration_read(cli, &rc.file);
	if (status >= 0 && !rc.watch)
		return status;
	for (;;) {
		status = run_round(cli, &rc);
		if (rc.watch) {
			/*
			 * Continue even after a refusal, because a later round
			 * may succeed.  The time limit applies to each round.
			 */
			cli_restart_timeout(cli);
			cli_sleep(pause_ms(&rc, status));
			continue;
		}
		if (status >= 0)
			return status;
		if (cli_timed_out(cli))
			return cli_fail(cli, WIRE_TIMEOUT,
			    "timeout: the cluster does not match the "
			    "declaration yet");
		cli_sleep(pause_ms(&rc, status));
	}
}
