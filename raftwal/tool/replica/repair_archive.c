/*
 * repair_archive.c - rebuild the archived segments of a stopped stream group
 * that cannot be restored in place.
 */
#include "raftwal/tool/replica/repair_archive.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftwal/archive/archive_view.h"
#include "raftwal/log/scan.h"
#include "raftwal/repair/undo_append.h"
#include "raftwal/tool/replica/stranded.h"
#include "raftwal/tool/replica/stream_replica.h"

struct archive_repair {
	struct disk *disk;
	const struct repair_options *opt;
	struct repair_result *result;
	struct errtext *et;
	struct stream_replica replica;
	uint64_t live;	   /* first segment that is not archived */
	uint64_t *damaged; /* numbers of archived segments, ascending */
	size_t count, cap;
	uint64_t next; /* all segments before this one had their turn */
};

static int
find_live_cb(void *ctx, const char *name)
{
	struct archive_repair *a = ctx;
	uint64_t number;

	if (segment_name_parse(name, &number) &&
	    (a->live == 0 || number < a->live))
		a->live = number;
	return 0;
}

/* Remember a damaged segment if it is archived. */
static int
defer_cb(uint64_t number, void *ctx)
{
	struct archive_repair *a = ctx;
	uint64_t *more;

	if (number >= a->live)
		return 0;
	if (a->count == a->cap) {
		a->cap = a->cap == 0 ? 16 : a->cap * 2;
		more = reallocarray(a->damaged, a->cap, sizeof(*more));
		if (more == NULL)
			return -ENOMEM;
		a->damaged = more;
	}
	a->damaged[a->count++] = number;
	return 1;
}

static int
collect_stranded_cb(void *ctx, uint64_t from, const struct repair_sink *sink,
    struct repair_entries *e, struct errtext *et)
{
	struct archive_repair *a = ctx;

	return stranded_collect(a->disk, a->opt, from, sink, e, et);
}

/* Report a segment as rebuilt, or as still damaged if `why` is not NULL. */
static int
report_segment(struct archive_repair *a, uint64_t number,
    const struct rebuild_plan *plan, const char *why)
{
	struct repair_step s = {.group = a->replica.log.group,
	    .from = plan->from,
	    .to = plan->to,
	    .action = why == NULL ? "rebuild" : "leave"};

	segment_path(number, s.file);
	if (why == NULL) {
		a->result->steps++;
		(void)snprintf(s.detail, sizeof(s.detail),
		    "the archived segment is written again, from its intact "
		    "entries and those of the peer");
	} else {
		a->result->left++;
		a->result->whole = false;
		(void)snprintf(s.detail, sizeof(s.detail),
		    "cannot rebuild the archived segment: %.150s", why);
	}
	return a->opt->step == NULL ? 0 : a->opt->step(&s, a->opt->step_ctx);
}

/* Return true if an error concerns only the segment that is being rebuilt. */
static bool
is_unrepairable(int error)
{
	return error == -ENOENT || error == -EBADMSG || error == -EPROTO ||
	       error == -EAGAIN;
}

/* Rebuild a segment, and the missing segments next to it. */
static int
rebuild_segment(struct archive_repair *a, uint64_t number)
{
	const struct rebuild_options *log = &a->replica.log;
	struct rebuild_plan plan = {0};
	struct errtext why = {""};
	int error;

	if (number < a->next)
		return 0;
	a->next = number + 1;
	if (!a->replica.has_state)
		return report_segment(
		    a, number, &plan, "no valid snapshot has the terms");
	error = rebuild_try(a->disk, log, number, &plan, &why);
	if (plan.next > a->next)
		a->next = plan.next;
	if (is_unrepairable(error))
		return report_segment(a, number, &plan, why.text);
	if (error == 0 && a->opt->write)
		error = rebuild_all(a->disk, log, number, &why);
	if (error < 0)
		return errtext(a->et, error,
		    "cannot rebuild the archive: %.200s", why.text);
	return report_segment(a, number, &plan, NULL);
}

static int
rebuild_segments(struct archive_repair *a)
{
	struct wal_problem problem;
	uint64_t number = 0;
	int error = stream_replica_read(a->disk, &a->replica, a->et);

	a->replica.log.fetch = a->opt->fetch;
	a->replica.log.fetch_ctx = a->opt->fetch_ctx;
	/* With an empty range, this looks only for missing first segments. */
	if (error == 0 && a->replica.has_state)
		error = rebuild_find(
		    a->disk, &a->replica.log, 0, 0, &number, &problem);
	if (error > 0)
		error = rebuild_segment(a, number);
	for (size_t i = 0; i < a->count && error == 0; i++)
		error = rebuild_segment(a, a->damaged[i]);
	stream_replica_release(&a->replica);
	return error;
}

int
repair_with_archive(struct disk *disk, const struct repair_options *opt,
    struct repair_result *result, struct errtext *et)
{
	struct archive_repair a = {
	    .disk = disk, .opt = opt, .result = result, .et = et};
	struct archive_view archive = {
	    .under = *disk, .last = UINT64_MAX, .is_writable = opt->write};
	struct disk all = archive_view_disk(&archive);
	struct repair_options in_place = *opt;
	int error = opt->write ? undo_append(disk, et) : 0;

	in_place.defer = defer_cb;
	in_place.defer_ctx = &a;
	in_place.collect = collect_stranded_cb;
	in_place.collect_ctx = &a;
	if (error == 0)
		error = disk->ops->list(disk->ctx, "wal", find_live_cb, &a);
	if (error == 0)
		error = repair_run(&all, &in_place, result, et);
	/* If this fails too, the next start or repair tries it again. */
	if (error != 0 && opt->write)
		(void)undo_append(disk, NULL);
	if (error == 0)
		error = rebuild_segments(&a);
	if (error == -ENOENT && a.live == 0)
		error = errtext(
		    et, error, "the log is missing: 'wal' has no segment");
	free(a.damaged);
	return error;
}
