/*
 * cmd_repair.c - raftwal repair: repair the log of a stopped server.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sysexits.h>

#include "raftctl/lib/program/output/progress_meter.h"
#include "raftwal/directory/identity.h"
#include "raftwal/open/data_directory.h"
#include "raftwal/repair/repair.h"
#include "raftwal/tool/remote.h"
#include "raftwal/tool/replica/check_directory.h"
#include "raftwal/tool/replica/offline.h"
#include "raftwal/tool/replica/repair_archive.h"
#include "raftwal/tool/show/print.h"
#include "raftwal/tool/skipped.h"
#include "raftwal/tool/waltool.h"

#define SOMETHING_TO_DO 1

/* The source of missing entries: a running server, or a data directory. */
struct source {
	struct remote *remote;
	struct offline *offline;
};

struct outcome {
	struct tool *tool;
	struct repair_result result;
	/* A damage note will declare the unrepaired places obsolete. */
	bool has_note;
	bool skips_index;
	bool is_ok; /* `check` passes, or would pass after a real run */
};

struct verdict {
	uint64_t steps, left;
	json_t *skipped;
	bool is_ok;
	unsigned groups; /* whose repair has come to its end */
};

static int
print_step(const struct tool *t, const struct repair_step *s)
{
	char file[TOOL_FILE_MAX];

	(void)snprintf(file, sizeof(file), "%s%s",
	    s->file[0] != '\0' ? t->prefix : "", s->file);
	meter_hide();
	if (t->output == OUTPUT_JSON)
		return tool_print_json(
		    json_pack("{s:s,s:I,s:I,s:I,s:I,s:I,s:s,s:s}", "file", file,
			"offset", (json_int_t)s->offset, "len",
			(json_int_t)s->len, "group", (json_int_t)s->group,
			"from", (json_int_t)s->from, "to", (json_int_t)s->to,
			"action", s->action, "detail", s->detail));
	if (t->output == OUTPUT_FIELDS)
		printf("%s\t%" PRIu64 "\t%" PRIu64 "\t%" PRIu32 "\t%" PRIu64
		       "\t%" PRIu64 "\t%s\t%s\n",
		    file, s->offset, s->len, s->group, s->from, s->to,
		    s->action, s->detail);
	else if (s->file[0] != '\0')
		printf("%s offset %" PRIu64 " len %" PRIu64 ": %s: %s\n", file,
		    s->offset, s->len, s->action, s->detail);
	else
		printf("group %" PRIu32 " entries %" PRIu64 " to %" PRIu64
		       ": %s: %s\n",
		    s->group, s->from, s->to, s->action, s->detail);
	return ferror(stdout) ? -EPIPE : 0;
}

static int
print_step_cb(const struct repair_step *s, void *ctx)
{
	struct outcome *o = ctx;

	o->has_note |=
	    strcmp(s->action, "append") == 0 || strcmp(s->action, "whole") == 0;
	return print_step(o->tool, s);
}

/* Print the damage that a check has found as a step "leave". */
static int
leave_cb(const struct wal_problem *p, struct entry_range entries, void *ctx)
{
	struct repair_step s = {.offset = p->offset,
	    .len = p->len,
	    .group = p->group,
	    .from = entries.from,
	    .to = entries.to,
	    .action = "leave"};
	struct outcome *o = ctx;

	if (!wal_is_damage(p))
		return 0;
	o->is_ok = o->result.awaits_leader = false;
	o->result.left++;
	(void)snprintf(s.file, sizeof(s.file), "%s", p->file);
	(void)snprintf(s.detail, sizeof(s.detail), "%s", p->detail);
	return print_step(o->tool, &s);
}

/* Note damage in the segments.  Print it unless the repair has done so. */
static int
leave_once_cb(
    const struct wal_problem *p, struct entry_range entries, void *ctx)
{
	struct outcome *o = ctx;

	o->is_ok &= !wal_is_damage(p);
	return o->result.left == 0 ? leave_cb(p, entries, ctx) : 0;
}

/* Run the checks of `raftwal check`, or predict their result. */
static int
judge_repair(struct outcome *o, struct errtext *et)
{
	struct check c = {
	    .tool = o->tool, .problem_cb = leave_once_cb, .ctx = o};
	const struct repair_result *r = &o->result;
	int error = 0;

	o->is_ok = r->whole;
	if (o->tool->write) {
		error = check_log(&c);
	} else {
		o->is_ok &= r->left == 0 || o->has_note;
		c.is_repair_pending = r->steps + r->left > 0;
	}
	c.problem_cb = leave_cb;
	if (error == 0)
		error = check_other_files(&c);
	o->skips_index = c.log.damaged > 0 || c.is_repair_pending;
	*et = c.error;
	return error;
}

static void
print_end(const struct tool *t, const struct verdict *v)
{
	if (t->output == OUTPUT_JSON)
		(void)tool_print_json(
		    json_pack("{s:b,s:b,s:I,s:I,s:O}", "ok", v->is_ok,
			"written", t->write, "steps", (json_int_t)v->steps,
			"left", (json_int_t)v->left, "skipped", v->skipped));
	else
		printf(t->output == OUTPUT_FIELDS
			   ? "%s\t%" PRIu64 "\t%" PRIu64 "\n"
			   : "%s: %" PRIu64 " steps, %" PRIu64
			     " places not repaired\n",
		    v->is_ok ? "ok" : "damaged", v->steps, v->left);
}

static const char *
describe_failure(const struct repair_result *r)
{
	if (r->awaits_leader)
		return "all known entries are restored; start the server, so "
		       "that a leader can confirm the end of its log";
	return r->whole ? "some damage is not repaired"
			: "entries are still missing";
}

static int
repair_log(struct tool *t, const struct source *from, struct verdict *v)
{
	struct outcome o = {.tool = t};
	struct repair_options opt = {.write = t->write,
	    .force = t->force,
	    .fetch = from->remote != NULL    ? remote_fetch
		     : from->offline != NULL ? offline_fetch
					     : NULL,
	    .fetch_ctx = from->remote != NULL ? (void *)from->remote
					      : (void *)from->offline,
	    .step = print_step_cb,
	    .step_ctx = &o};
	struct identity id;
	struct errtext et = {""};
	int error;

	/* The log may be intact even if the identity is damaged. */
	if (identity_read(&t->disk, &id, NULL) == 0)
		opt.wal.server_id = id.id;
	if (getrandom(&opt.wal.nonce, sizeof(opt.wal.nonce), 0) !=
	    sizeof(opt.wal.nonce))
		return tool_fail(t, EX_OSERR, "cannot get random numbers");
	error = t->is_stream
		    ? repair_with_archive(&t->files, &opt, &o.result, &et)
		    : repair_run(&t->disk, &opt, &o.result, &et);
	if (error == 0)
		error = judge_repair(&o, &et);
	meter_hide();
	if (error == -EPIPE)
		return tool_fail(t, EX_IOERR,
		    "'%s': the repair stopped, because its output was closed",
		    t->dir);
	if (error != 0)
		return tool_finish(t, error, &et);
	v->groups++;
	v->steps += o.result.steps;
	v->left += o.result.left;
	v->is_ok &= o.is_ok;
	skipped_add_files(t, o.skips_index, v->skipped);
	if (!t->write)
		return o.result.steps + o.result.left > 0 ? SOMETHING_TO_DO : 0;
	return o.is_ok ? 0
		       : tool_fail(t, EX_DATAERR, "'%s': %s", t->dir,
			     describe_failure(&o.result));
}

/*
 * Check that the peer belongs to the same cluster, because entries of another
 * cluster could have matching indexes and terms.
 */
static int
check_cluster(struct tool *t, const struct source *from)
{
	char theirs[33], ours[33];
	struct identity id;
	struct errtext et = {""};
	int status = EX_UNAVAILABLE, error;

	error = identity_read(&t->disk, &id, &et);
	if (error < 0)
		return tool_finish(t, error, &et);
	error = from->remote != NULL
		    ? remote_cluster(from->remote, theirs, &status, &et)
		    : offline_cluster(from->offline, theirs, &et);
	if (error < 0)
		return tool_fail(t,
		    from->remote != NULL ? status : tool_status(error),
		    "'%s': %s", t->peer, et.text);
	if (strcmp(theirs, tool_hex(id.cluster, ours)) != 0)
		return tool_fail(t, EX_DATAERR,
		    "'%s' belongs to cluster %s, but the damaged log belongs "
		    "to cluster %s",
		    t->peer, theirs, ours);
	return 0;
}

/*
 * Open the peer's replica of the group that is being repaired.  Return an exit
 * status.
 */
static int
open_peer(struct tool *t, struct source *from)
{
	const uint32_t own = data_directory_group(&t->files);
	/* If no file and no option shows the group, the peer's directory or
	 * RAFT_GROUP selects it. */
	const char *group = t->group;
	struct errtext et = {""};
	char number[16];
	struct stat st;
	int status;

	if (own != 0) {
		(void)snprintf(number, sizeof(number), "%" PRIu32, own);
		group = number;
	}
	if (stat(t->peer, &st) == 0 && S_ISDIR(st.st_mode)) {
		const int error =
		    offline_open(t->peer, group, &from->offline, &et);

		status = error < 0 ? tool_status(error) : 0;
	} else {
		status = remote_open(t->peer, group, &from->remote, &et);
	}
	if (status != 0)
		return tool_fail(t, status, "'%s': %s", t->peer, et.text);
	return check_cluster(t, from);
}

static int
ignore_problem_cb(
    const struct wal_problem *p, struct entry_range entries, void *ctx)
{
	(void)p, (void)entries, (void)ctx;
	return 0;
}

static bool
is_intact(struct tool *t)
{
	struct check c = {.tool = t, .problem_cb = ignore_problem_cb};

	return check_log(&c) == 0 && check_other_files(&c) == 0 &&
	       c.damaged == 0;
}

static int
repair_group_cb(struct tool *t, void *ctx)
{
	struct source from = {NULL, NULL};
	struct verdict *v = ctx;
	const unsigned groups = v->groups;
	int status;

	/* The peer need not have a replica of each group. */
	if (t->prefix[0] != '\0' && is_intact(t))
		return 0;
	status = t->peer != NULL ? open_peer(t, &from) : 0;
	if (status == 0)
		status = repair_log(t, &from, v);
	v->is_ok &= v->groups > groups;
	remote_close(from.remote);
	offline_close(from.offline);
	return status;
}

int
run_repair(struct tool *t)
{
	struct verdict v = {.skipped = json_array(), .is_ok = true};
	const int status = tool_each_group(t, repair_group_cb, &v);

	meter_end();
	v.is_ok &= status == 0 || status == SOMETHING_TO_DO;
	if (v.groups > 0)
		print_end(t, &v);
	json_decref(v.skipped);
	return status;
}
