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

#include "raftctl/lib/program/progress_meter.h"
#include "raftwal/directory/identity.h"
#include "raftwal/repair/repair.h"
#include "raftwal/tool/offline.h"
#include "raftwal/tool/print.h"
#include "raftwal/tool/remote.h"
#include "raftwal/tool/waltool.h"

#define SOMETHING_TO_DO 1

/* The source of missing entries: a running server, or a data directory. */
struct source {
	struct remote *remote;
	struct offline *offline;
};

static int
print_step(const struct repair_step *s, void *ctx)
{
	const struct tool *t = ctx;

	meter_hide();
	if (t->output == OUTPUT_JSON)
		return tool_print_json(
		    json_pack("{s:s,s:I,s:I,s:I,s:I,s:I,s:s,s:s}", "file",
			s->file, "offset", (json_int_t)s->offset, "len",
			(json_int_t)s->len, "group", (json_int_t)s->group,
			"from", (json_int_t)s->from, "to", (json_int_t)s->to,
			"action", s->action, "detail", s->detail));
	if (t->output == OUTPUT_FIELDS)
		printf("%s\t%" PRIu64 "\t%" PRIu64 "\t%" PRIu32 "\t%" PRIu64
		       "\t%" PRIu64 "\t%s\t%s\n",
		    s->file, s->offset, s->len, s->group, s->from, s->to,
		    s->action, s->detail);
	else if (s->file[0] != '\0')
		printf("%s offset %" PRIu64 " len %" PRIu64 ": %s: %s\n",
		    s->file, s->offset, s->len, s->action, s->detail);
	else
		printf("group %" PRIu32 " entries %" PRIu64 " to %" PRIu64
		       ": %s: %s\n",
		    s->group, s->from, s->to, s->action, s->detail);
	return ferror(stdout) ? -EPIPE : 0;
}

static int
print_end(const struct tool *t, const struct repair_result *r)
{
	if (t->output == OUTPUT_JSON)
		return tool_print_json(json_pack("{s:b,s:b,s:I,s:I}", "ok",
		    r->whole, "written", t->write, "steps",
		    (json_int_t)r->steps, "left", (json_int_t)r->left));
	printf(t->output == OUTPUT_FIELDS ? "%s\t%" PRIu64 "\t%" PRIu64 "\n"
					  : "%s: %" PRIu64 " steps, %" PRIu64
					    " places not repaired\n",
	    r->whole ? "ok" : "damaged", r->steps, r->left);
	return ferror(stdout) ? -EPIPE : 0;
}

static int
repair_log(struct tool *t, const struct source *from)
{
	struct repair_options opt = {.write = t->write,
	    .force = t->force,
	    .fetch = from->remote != NULL    ? remote_fetch
		     : from->offline != NULL ? offline_fetch
					     : NULL,
	    .fetch_ctx = from->remote != NULL ? (void *)from->remote
					      : (void *)from->offline,
	    .step = print_step,
	    .step_ctx = t};
	struct repair_result result;
	struct identity id;
	struct errtext et = {""};
	int error;

	/* The log may be intact even if the identity is damaged. */
	if (identity_read(&t->disk, &id, NULL) == 0)
		opt.wal.server_id = id.id;
	if (getrandom(&opt.wal.nonce, sizeof(opt.wal.nonce), 0) !=
	    sizeof(opt.wal.nonce))
		return tool_fail(t, EX_OSERR, "cannot get random numbers");
	error = repair_run(&t->disk, &opt, &result, &et);
	meter_end();
	if (error == 0)
		error = print_end(t, &result);
	if (error != 0)
		return tool_finish(t, error, &et);
	if (t->write)
		return result.whole
			   ? 0
			   : tool_fail(t, EX_DATAERR,
				 "'%s': entries are still missing", t->dir);
	return result.steps + result.left > 0 ? SOMETHING_TO_DO : 0;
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

int
run_repair(struct tool *t)
{
	struct source from = {NULL, NULL};
	struct errtext et = {""};
	struct stat st;
	int status = 0, error;

	if (t->peer != NULL && stat(t->peer, &st) == 0 && S_ISDIR(st.st_mode)) {
		error = offline_open(t->peer, &from.offline, &et);
		status = error < 0 ? tool_status(error) : 0;
	} else if (t->peer != NULL) {
		status = remote_open(t->peer, &from.remote, &et);
	}
	if (status != 0)
		return tool_fail(t, status, "'%s': %s", t->peer, et.text);
	if (t->peer != NULL)
		status = check_cluster(t, &from);
	if (status == 0)
		status = repair_log(t, &from);
	remote_close(from.remote);
	offline_close(from.offline);
	return status;
}
