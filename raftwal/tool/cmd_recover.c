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

#include "raftctl/lib/base/jsontext.h"
#include "raftctl/lib/base/text_file.h"
#include "raftctl/lib/client/endpoint.h"
#include "raftwal/repair/recover.h"
#include "raftwal/tool/print.h"
#include "raftwal/tool/stream_replica.h"
#include "raftwal/tool/waltool.h"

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
	if (job->done && job->role == RECOVER_DONOR)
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

static int
recover_dir(struct tool *t, const struct recover_plan *p)
{
	struct wal_options opt = {0};
	struct recover_job job;
	struct errtext et = {""};
	uint8_t random[32];
	char cluster[33];
	bool did = false;
	int error;

	if (t->write &&
	    (t->confirm == NULL ||
		strcmp(t->confirm, tool_hex(p->cluster, cluster)) != 0))
		return tool_fail(t, EX_USAGE,
		    "--write requires --confirm with the ID of the old "
		    "cluster: copy the value of 'cluster' in the plan");
	error = recover_check(&t->disk, p, &job, &et);
	if (error == 0 && job.role == RECOVER_DONOR && !job.done)
		error = check_records(t, p, &et);
	if (error == 0 && t->write && !job.done) {
		if (getrandom(random, sizeof(random), 0) != sizeof(random))
			return tool_fail(
			    t, EX_OSERR, "cannot get random numbers");
		memcpy(&opt.nonce, random, sizeof(opt.nonce));
		error = recover_run(&t->disk, p, &opt, random + 16,
		    (uint64_t)time(NULL) * 1000, &job, &et);
		did = true;
	}
	if (error == 0)
		error = print_result(t, p, &job, did);
	return tool_finish(t, error, &et);
}

int
run_recover(struct tool *t)
{
	struct recover_plan plan;
	struct errtext et = {""};
	char *text = NULL;
	size_t len = 0;
	int error, status;

	if (t->plan == NULL)
		return tool_fail(t, EX_USAGE, "option --plan is required");
	error = text_load(t->plan, RECOVER_PLAN_LEN_MAX, &text, &len, &et);
	if (error < 0)
		return tool_fail(t,
		    tool_status(error == -EFBIG ? -EBADMSG : error), "%s",
		    et.text);
	error = recover_plan_read(text, len, &plan, &et);
	if (error == 0)
		error = check_addresses(&plan, &et);
	status = error < 0 ? tool_fail(t, tool_status(error), "'%s': %s",
				 t->plan, et.text)
			   : recover_dir(t, &plan);
	free(text);
	return status;
}
