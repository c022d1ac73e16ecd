/*
 * cmd_recover.c - raftwal recover: carry out a recovery plan after a majority
 * of the servers was lost.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sysexits.h>
#include <time.h>

#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/base/text/text_file.h"
#include "raftctl/lib/client/servers/endpoint.h"
#include "raftctl/lib/program/replica_dirs.h"
#include "raftwal/repair/recover.h"
#include "raftwal/repair/undo_append.h"
#include "raftwal/tool/replica/recover_room.h"
#include "raftwal/tool/replica/stream_replica.h"
#include "raftwal/tool/show/print.h"
#include "raftwal/tool/waltool.h"

#define NOT_SEEN                                                        \
	"the plan has not seen this replica: make a new plan from the " \
	"complete directories"

/* Describe one of all groups.  Its member IDs are not those of the servers. */
static void
print_replica(const struct tool *t, const struct recover_job *job)
{
	if (job->role == RECOVER_DONOR)
		printf("%s: %s its log, and starts the new group\n", t->dir,
		    job->done ? "done: keeps" : "with --write, keeps");
	else
		printf("%s: %s its data to '%s', and will copy the donor's\n",
		    t->dir, job->done ? "done: moved" : "with --write, moves",
		    job->quarantine);
}

static int
print_result(const struct tool *t, const struct recover_plan *p,
    const struct recover_job *job, bool did)
{
	const char *role = job->role == RECOVER_DONOR ? "donor" : "member";
	char from[33], to[33];

	(void)tool_hex(p->cluster, from);
	(void)tool_hex(p->new_cluster, to);
	if (t->output == OUTPUT_JSON)
		return tool_print_json(json_pack(
		    "{s:o,s:I,s:s,s:b,s:b,s:s,s:s,s:I,s:I,s:I,s:s}", "dir",
		    jsontext_string(t->dir), "id", (json_int_t)job->id, "role",
		    role, "done", job->done, "written", did, "cluster", from,
		    "new_cluster", to, "epoch", (json_int_t)p->epoch, "term",
		    (json_int_t)p->term, "index", (json_int_t)job->index,
		    "quarantine", job->quarantine));
	if (t->all)
		print_replica(t, job);
	else if (job->done && job->role == RECOVER_DONOR)
		printf("%s: done: start server %llu, which has all data of the "
		       "new cluster %s\n",
		    t->dir, (unsigned long long)job->id, to);
	else if (job->done)
		printf("%s: done: start server %llu, which will copy all data "
		       "of the new cluster %s from server %llu\n",
		    t->dir, (unsigned long long)job->id, to,
		    (unsigned long long)p->donor);
	else if (job->role == RECOVER_DONOR)
		printf(
		    "%s: nothing was changed; with --write, server %llu keeps "
		    "its entries up to index %llu and starts the new cluster "
		    "%s\n",
		    t->dir, (unsigned long long)job->id,
		    (unsigned long long)p->donor_last, to);
	else
		printf("%s: nothing was changed; with --write, server %llu "
		       "moves its data to '%s' and joins the new cluster %s "
		       "without data\n",
		    t->dir, (unsigned long long)job->id, job->quarantine, to);
	return ferror(stdout) ? -EPIPE : 0;
}

/* Check that each member of the plan has one address of its own. */
static int
check_addresses(const struct recover_plan *p, struct errtext *et)
{
	for (unsigned i = 0; i < p->members; i++) {
		const struct recover_member *m = &p->member[i];
		struct errtext why = {"it is a list"};
		struct endpoint parsed;

		if (strchr(m->address, ',') != NULL ||
		    endpoint_parse(
			m->address, strlen(m->address), &parsed, &why) < 0)
			return errtext(et, -EBADMSG,
			    "invalid address of server %" PRIu64 ": %.200s",
			    m->id, why.text);
		for (unsigned k = 0; k < i; k++)
			if (strcmp(p->member[k].address, m->address) == 0)
				return errtext(et, -EBADMSG,
				    "servers %" PRIu64 " and %" PRIu64
				    " have the same address '%s'",
				    p->member[k].id, m->id, m->address);
	}
	return 0;
}

/*
 * Refuse a donor that lacks more records than the plan states.  A plan that was
 * made from a running server or by an older raftctl does not know the archive.
 */
static int
check_records(struct tool *t, const struct recover_plan *p, struct errtext *et)
{
	struct stream_replica r;
	struct identity id;
	uint64_t missing = 0;
	int error = identity_read(&t->files, &id, et);

	if (error < 0 || !id.streams)
		return error;
	error = stream_replica_inspect(&t->files, &r, et);
	for (size_t i = 0; i < r.gaps.count; i++)
		if (stream_replica_needs(&r, r.gaps.range[i]))
			missing +=
			    r.gaps.range[i].to - r.gaps.range[i].from + 1;
	if (error == 0 && !r.has_state)
		error = errtext(et, -EBADMSG,
		    "the donor has no valid snapshot: make a new plan from the "
		    "directories of all survivors");
	else if (error == 0 && missing > p->missing)
		error = errtext(et, -EBADMSG,
		    "the donor lacks %" PRIu64 " old entries, but the plan "
		    "states a loss of %" PRIu64 ": make a new plan from the "
		    "directories of all survivors",
		    missing, p->missing);
	stream_replica_release(&r);
	return error;
}

/* ---- one directory ----------------------------------------------------- */

/* Return a negative number if the command should continue, else the status. */
static int
check_confirmation(const struct tool *t, const uint8_t *cluster)
{
	char text[33];

	if (t->write && (t->confirm == NULL ||
			    strcmp(t->confirm, tool_hex(cluster, text)) != 0))
		return tool_fail(t, EX_USAGE,
		    "--write requires --confirm with the ID of the old "
		    "cluster: copy the value of 'cluster' in the plan");
	return -1;
}

/* Check that the plan matches t->dir.  Change nothing. */
static int
check_dir(struct tool *t, const struct recover_plan *p, struct recover_job *job,
    struct errtext *et)
{
	int error = recover_check(&t->disk, p, job, et);

	if (error != 0 || job->role != RECOVER_DONOR || job->done)
		return error;
	if (!disk_is_missing(&t->disk, UNDO_APPEND_PATH))
		return errtext(et, -EINVAL,
		    "a repair of the donor was interrupted: run 'raftwal "
		    "repair --write' again, and make a new plan");
	return check_records(t, p, et);
}

/* Carry out a plan that has passed check_dir().  Return the exit status. */
static int
finish_dir(
    struct tool *t, const struct recover_plan *p, struct recover_job *job)
{
	const bool did = t->write && !job->done;
	struct wal_options opt = {0};
	struct errtext et = {""};
	uint8_t random[32];
	int error = 0;

	if (did) {
		if (getrandom(random, sizeof(random), 0) != sizeof(random))
			return tool_fail(
			    t, EX_OSERR, "cannot get random numbers");
		memcpy(&opt.nonce, random, sizeof(opt.nonce));
		error = recover_run(&t->disk, p, &opt, random + 16,
		    (uint64_t)time(NULL) * 1000, job, &et);
	}
	if (error == 0)
		error = print_result(t, p, job, did);
	return tool_finish(t, error, &et);
}

static int
fail_plan(const struct tool *t, int error, const struct errtext *et)
{
	return tool_fail(t, tool_status(error), "'%s': %s", t->plan, et->text);
}

static int
recover_one_group(struct tool *t, const char *text, size_t len)
{
	struct recover_plan plan;
	struct recover_room room = {.count = 0};
	struct recover_job job;
	struct errtext et = {""};
	int status, error = recover_plan_read(text, len, &plan, &et);

	if (error == 0)
		error = check_addresses(&plan, &et);
	if (error < 0)
		return fail_plan(t, error, &et);
	status = check_confirmation(t, plan.cluster);
	if (status >= 0)
		return status;
	error = check_dir(t, &plan, &job, &et);
	if (error < 0)
		return tool_finish(t, error, &et);
	room_add(&room, t->dir, &job);
	room_warn(&room, t);
	return finish_dir(t, &plan, &job);
}

/* ---- all groups of a server -------------------------------------------- */

/* A replica on this server, and what the plan requires for it. */
struct replica {
	struct tool tool; /* with the directory of the replica */
	const struct recover_group *group;
	bool is_open;	  /* the replica owns tool.disk */
	bool is_checked;  /* `job` is valid, and can be carried out */
	bool is_left_out; /* the plan of the group does not list this member */
	struct recover_job job;
};

static const struct recover_group *
find_group(const struct recover_server_plan *p, const struct replica_dir *d)
{
	for (const struct recover_group *g = p->group; g < p->group + p->count;
	     g++)
		if (replica_dir_is_of(d, g->id, g->name, g->born))
			return g;
	return NULL;
}

/* Check a replica whose group has a plan.  Return 0 or -errno. */
static int
check_member(struct replica *r, struct errtext *et)
{
	static const uint8_t none[IDENTITY_ID_LEN];
	const struct recover_plan *p = &r->group->plan;
	struct identity id;
	int error = identity_read(&r->tool.disk, &id, et);

	/* The server deletes a replica that has never joined its group. */
	if (error < 0 || memcmp(id.cluster, none, sizeof(none)) == 0)
		return error;
	/* A running server can join a group that others have recovered. */
	if (!r->group->is_here)
		return memcmp(id.cluster, p->new_cluster, sizeof(none)) == 0
			   ? 0
			   : errtext(et, -EBADMSG, NOT_SEEN);
	r->is_left_out = !recover_has_member(p, id.id);
	if (r->is_left_out)
		return 0;
	error = check_addresses(p, et);
	if (error == 0)
		error = check_dir(&r->tool, p, &r->job, et);
	r->is_checked = error == 0;
	return error;
}

/* Check a replica of another group than 1, and keep it locked. */
static int
check_replica(struct replica *r, struct errtext *et)
{
	struct tool *t = &r->tool;
	int error;

	if (r->group == NULL)
		return errtext(et, -EBADMSG, NOT_SEEN);
	if (r->group->action != RECOVER_CARRY_OUT)
		return 0;
	error = t->write ? disk_real_open_stopped(t->dir, false, &t->disk, et)
			 : disk_real_open(t->dir, false, false, &t->disk, et);
	if (error < 0)
		return error;
	r->is_open = true;
	t->files = t->disk;
	return check_member(r, et);
}

/* Return a group whose replica the plan counts on, but the server lacks. */
static const struct recover_group *
find_missing(
    const struct recover_server_plan *p, const struct replica *r, size_t count)
{
	for (const struct recover_group *g = p->group; g < p->group + p->count;
	     g++) {
		bool is_missing = g->is_here && !g->is_left_out &&
				  (g->action == RECOVER_CARRY_OUT ||
				      g->action == RECOVER_KEEP);

		for (size_t i = 0; i < count && is_missing; i++)
			is_missing = r[i].group != g;
		if (is_missing)
			return g;
	}
	return NULL;
}

/*
 * Check all replicas; the last one is that of group 1.  Return 0 if the plan
 * matches each of them, else the exit status.
 */
static int
check_replicas(const struct tool *t, const struct recover_server_plan *p,
    struct replica *r, size_t count)
{
	const struct recover_group *missing = find_missing(p, r, count);
	int status = 0;

	for (size_t i = 0; i < count; i++) {
		struct errtext et = {""};
		int error = 0;

		if (i + 1 < count)
			error = check_replica(&r[i], &et);
		else if (r[i].group->action == RECOVER_CARRY_OUT)
			error = check_member(&r[i], &et);
		if (error < 0)
			status = tool_finish(&r[i].tool, error, &et);
	}
	if (missing != NULL)
		status = tool_fail(t, EX_DATAERR,
		    "'%s': the plan counts on a replica of group %u, which is "
		    "missing: put it back, or make a new plan",
		    t->dir, (unsigned)missing->id);
	return status;
}

/* Name the replicas that the plan does not recover.  Return the status. */
static int
report_remaining(const struct replica *all, size_t count)
{
	int status = 0;

	for (const struct replica *r = all; r < all + count; r++) {
		if (r->group->action == RECOVER_REFUSE)
			status = tool_fail(&r->tool, EX_DATAERR,
			    "'%s' is not recovered: 'recover plan' has "
			    "reported: %s",
			    r->tool.dir, r->group->problem);
		else if (r->is_left_out)
			status = tool_fail(&r->tool, EX_DATAERR,
			    "'%s' is not a member in the plan, and may have "
			    "the only copy of some entries: move it out of the "
			    "data directory, keep it, and repeat the command",
			    r->tool.dir);
	}
	return status;
}

static void
warn_of_room(const struct tool *t, const struct replica *r, size_t count)
{
	struct recover_room room = {.count = 0};

	/* Begin with group 1, so that a warning names the data directory. */
	for (size_t i = count; i-- > 0;)
		if (r[i].is_checked)
			room_add(&room, r[i].tool.dir, &r[i].job);
	room_warn(&room, t);
}

/*
 * Change nothing unless the plan matches all replicas.  Recover group 1 last,
 * so that the server stays in the old cluster until its other groups are done.
 */
static int
recover_replicas(struct tool *t, const struct recover_server_plan *p,
    const struct replica_dirs *dirs)
{
	const size_t count = dirs->count + 1;
	struct replica *r = calloc(count, sizeof(*r));
	int status;

	if (r == NULL)
		return tool_fail(t, EX_OSERR, "out of memory");
	for (size_t i = 0; i < dirs->count; i++) {
		r[i].tool = *t;
		r[i].tool.dir = dirs->dir[i].path;
		r[i].group = find_group(p, &dirs->dir[i]);
	}
	r[count - 1] = (struct replica){.tool = *t, .group = &p->group[0]};
	status = check_replicas(t, p, r, count);
	if (status == 0)
		warn_of_room(t, r, count);
	for (size_t i = 0; i < count && status == 0; i++)
		if (r[i].is_checked)
			status = finish_dir(
			    &r[i].tool, &r[i].group->plan, &r[i].job);
	if (status == 0)
		status = report_remaining(r, count);
	for (size_t i = 0; i < count; i++)
		if (r[i].is_open)
			disk_real_close(&r[i].tool.disk);
	free(r);
	return status;
}

static int
check_server(const struct identity *id, const struct recover_server_plan *p,
    struct errtext *et)
{
	if (memcmp(id->cluster, p->cluster, IDENTITY_ID_LEN) != 0 &&
	    !identity_had_cluster(id, p->cluster))
		return errtext(et, -EBADMSG,
		    "the directory and the plan belong to different clusters");
	if (!p->has_server)
		return errtext(et, -EBADMSG,
		    "server %" PRIu64 " is not a member in the plan: do not "
		    "start it again, or make a new plan that includes its "
		    "directory",
		    id->id);
	return 0;
}

static int
recover_all_groups(struct tool *t, const char *text, size_t len)
{
	struct recover_server_plan plan;
	struct replica_dirs dirs = {0};
	struct errtext et = {""};
	struct identity id;
	char cluster[33];
	int status, error = identity_read(&t->disk, &id, &et);

	if (error < 0)
		return tool_finish(t, error, &et);
	error = recover_server_plan_read(text, len, id.id, &plan, &et);
	if (error < 0)
		return fail_plan(t, error, &et);
	status = check_confirmation(t, plan.cluster);
	if (status >= 0)
		goto out;
	error = check_server(&id, &plan, &et);
	if (error == 0)
		error = replica_dirs_read(t->dir, &dirs, &et);
	status = error < 0 ? tool_finish(t, error, &et)
			   : recover_replicas(t, &plan, &dirs);
	if (status == 0 && !t->write && t->output != OUTPUT_JSON)
		printf("to carry out the plan, add: --write --confirm %s\n",
		    tool_hex(plan.cluster, cluster));
out:
	replica_dirs_release(&dirs);
	recover_server_plan_release(&plan);
	return status;
}

int
run_recover(struct tool *t)
{
	struct errtext et = {""};
	char *text = NULL;
	int error, status;

	if (t->plan == NULL)
		return tool_fail(t, EX_USAGE, "option --plan is required");
	if (t->all && t->group != NULL)
		return tool_fail(
		    t, EX_USAGE, "--all and --group cannot be combined");
	error =
	    text_load(t->plan, RECOVER_PLAN_LEN_MAX, TEXT_PLAIN, &text, &et);
	if (error < 0)
		return tool_fail(t,
		    tool_status(error == -EFBIG ? -EBADMSG : error), "%s",
		    et.text);
	status = t->all ? recover_all_groups(t, text, strlen(text))
			: recover_one_group(t, text, strlen(text));
	free(text);
	return status;
}
