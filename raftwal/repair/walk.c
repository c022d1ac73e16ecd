/*
 * walk.c - functions that the tools use to list the content and the problems of
 * a whole log.  Nothing on disk is changed.
 */
#include "raftwal/repair/walk.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftwal/log/log_groups.h"
#include "raftwal/log/repaired_places.h"
#include "raftwal/log/scan.h"
#include "raftwal/log/skim.h"
#include "raftwal/repair/compact.h"

struct walk {
	struct scan scan;
	struct groups groups;
	struct repaired_places repaired;
	bool has_repaired;
	struct wal_report *report;
	void (*preview_cb)(const struct record *, void *ctx);
	wal_walk_cb walk_cb;
	wal_problem_cb problem_cb;
	void *ctx;
	size_t headers;		 /* number of segment headers reported so far */
	uint64_t known_sequence; /* the last batch that `groups` includes */
	bool omits_start;	 /* the range omits the first segments */
	uint64_t start_pos;	 /* of the last RECORD_START or RECORD_RESET */
};

static bool
is_start(const struct record *r)
{
	return r->kind == RECORD_START || r->kind == RECORD_RESET;
}

static int
add_record(void *ctx, const struct record *r, uint64_t pos,
    const struct scan_batch *b, bool ok)
{
	struct walk *w = ctx;
	int error;

	if (w->report != NULL)
		w->report->records++;
	if (w->preview_cb != NULL)
		w->preview_cb(r, w->ctx);
	if (b->head->sequence > w->known_sequence)
		w->known_sequence = b->head->sequence;
	if (!ok) {
		repaired_add_loss(&w->repaired);
		return groups_lost_record(&w->groups, r, b->head->sequence);
	}
	if (is_start(r))
		w->start_pos = pos;
	repaired_add_record(&w->repaired, r);
	error = groups_record(&w->groups, r, pos, b->head->sequence);
	return error == -EINVAL || error == 1 ? 0 : error;
}

static int
add_lost(void *ctx, uint64_t last_sequence, bool state_lost)
{
	struct walk *w = ctx;

	repaired_add_loss(&w->repaired);
	groups_lost_batches(&w->groups, last_sequence, state_lost);
	return 0;
}

/* ---- walking ----------------------------------------------------------- */

static int
report_headers(struct walk *w, size_t end)
{
	int error = 0;

	for (; w->headers < end && error == 0; w->headers++) {
		const struct segment *g = &w->scan.segments[w->headers];
		struct wal_place p = {.len = SEGMENT_HEADER_LEN,
		    .checksum_ok = g->copies > 0,
		    .what = "header"};

		segment_path(g->number, p.file);
		error = w->walk_cb(&p, NULL, w->ctx);
	}
	return error;
}

static int
report_batch(void *ctx, const struct scan_batch *b)
{
	struct walk *w = ctx;
	struct wal_place p = {.offset = b->offset,
	    .len = b->len,
	    .checksum_ok = b->valid,
	    .what = b->head->count == 0 ? "mark" : "batch"};
	int error;

	error = report_headers(w, (size_t)(b->segment - w->scan.segments) + 1);
	if (error != 0)
		return error;
	segment_path(b->segment->number, p.file);
	return w->walk_cb(&p, NULL, w->ctx);
}

static int
report_record(void *ctx, const struct record *r, uint64_t pos,
    const struct scan_batch *b, bool ok)
{
	struct walk *w = ctx;
	struct wal_place p = {.offset = pos == 0 ? b->offset : pos_offset(pos),
	    .len = record_size(r->len),
	    .checksum_ok = ok && pos != 0,
	    .what = "record"};

	segment_path(b->segment->number, p.file);
	/* To `groups`, a start before the range looks outdated. */
	p.hidden = b->head->sequence <= w->known_sequence &&
		   (w->omits_start && is_start(r)
			   ? pos != w->start_pos
			   : !groups_is_in_force(&w->groups, r, pos));
	return w->walk_cb(&p, r, w->ctx);
}

static const struct scan_visitor group_visitor = {
    .record = add_record,
    .lost_batches = add_lost,
};

static const struct scan_visitor report_visitor = {
    .batch = report_batch,
    .record = report_record,
};

/* Remove the segments before the range from the scan. */
static void
omit_first_segments(struct walk *w, uint64_t first)
{
	struct scan *s = &w->scan;
	size_t n = 0;

	while (n + 1 < s->count && s->segments[n].number < first)
		n++;
	if (n == 0)
		return;
	scan_close_file(s);
	s->count -= n;
	memmove(s->segments, s->segments + n, s->count * sizeof(*s->segments));
	w->omits_start = true;
}

/*
 * Scan the first `count` segments, and skim the others, whose records can hide
 * earlier ones.
 */
static int
read_groups(struct walk *w, size_t count, struct errtext *et)
{
	const size_t all = w->scan.count;
	int error;

	w->scan.count = count;
	error = scan_run(&w->scan, &group_visitor, w, et);
	w->scan.count = all;
	for (size_t i = count; i < all && error == 0; i++) {
		error = skim_segment(&w->scan, i, &group_visitor, w);
		if (error < 0)
			errtext(et, error, "cannot read the log: %s",
			    strerror(-error));
	}
	return error;
}

int
walk_open(struct disk *disk, const struct walk_options *opt, struct walk **out,
    struct errtext *et)
{
	struct walk *w = malloc(sizeof(*w));
	size_t count;
	int error;

	if (w == NULL)
		return errtext(et, -ENOMEM, "out of memory");
	*w = (struct walk){.preview_cb = opt->preview_cb,
	    .walk_cb = opt->walk_cb,
	    .ctx = opt->ctx};
	error = scan_init(&w->scan, disk, et);
	if (error < 0) {
		free(w);
		return error;
	}
	w->scan.live = true;
	w->scan.follow = opt->follow;
	omit_first_segments(w, opt->range.first);
	/* The segment after the range proves that its last batch was synced. */
	count = w->scan.count;
	while (opt->range.last != 0 && count > 1 &&
	       w->scan.segments[count - 2].number > opt->range.last)
		count--;
	w->groups.first_deleted = scan_first_deleted(&w->scan);
	error = read_groups(w, count, et);
	w->preview_cb = NULL;
	if (error == 0 && groups_need_second_scan(&w->groups))
		error = read_groups(w, count, et);
	w->scan.count = count;
	if (error == 0)
		*out = w;
	else
		walk_close(w);
	return error;
}

void
walk_close(struct walk *w)
{
	if (w == NULL)
		return;
	repaired_release(&w->repaired);
	groups_release(&w->groups);
	scan_release(&w->scan);
	free(w);
}

int
walk_run(struct walk *w, struct errtext *et)
{
	const int error = scan_run(&w->scan, &report_visitor, w, et);

	return error != 0 ? error : report_headers(w, w->scan.count);
}

int
walk_more(struct walk *w, struct errtext *et)
{
	static const struct scan_visitor visitor = {.record = report_record};

	return scan_more(&w->scan, &visitor, w, et);
}

int
walk_once(struct disk *disk, const struct walk_options *opt, struct errtext *et)
{
	struct walk *w = NULL;
	int error = walk_open(disk, opt, &w, et);

	if (w != NULL)
		error = walk_run(w, et);
	walk_close(w);
	return error;
}

int
wal_walk(struct disk *disk, wal_walk_cb cb, void *ctx, struct errtext *et)
{
	const struct walk_options opt = {.walk_cb = cb, .ctx = ctx};

	return walk_once(disk, &opt, et);
}

/* ---- checking ---------------------------------------------------------- */

/* "index" and "snapshot" describe files that a server can do without. */
bool
wal_is_damage(const struct wal_problem *p)
{
	return strcmp(p->problem, "torn") != 0 &&
	       strcmp(p->problem, "mended") != 0 &&
	       strcmp(p->problem, "index") != 0 &&
	       strcmp(p->problem, "snapshot") != 0;
}

static int
add_problem(void *ctx, const struct wal_problem *p)
{
	struct walk *w = ctx;

	return repaired_add_problem(&w->repaired, p);
}

static int
report_problem(void *ctx, const struct wal_problem *found)
{
	struct walk *w = ctx;
	struct wal_problem p = *found;

	if (w->has_repaired && repaired_next(&w->repaired))
		p.problem = "mended";
	if (strcmp(p.problem, "torn") == 0)
		w->report->torn_bytes += p.len;
	w->report->damaged += wal_is_damage(&p);
	if (w->report->text[0] == '\0' && strcmp(p.problem, "mended") != 0)
		(void)snprintf(w->report->text, sizeof(w->report->text),
		    "%s offset %llu: %s: %s", p.file,
		    (unsigned long long)p.offset, p.problem, p.detail);
	return w->problem_cb == NULL ? 0 : w->problem_cb(&p, w->ctx);
}

static const struct scan_visitor check_visitor = {
    .record = add_record,
    .lost_batches = add_lost,
    .problem = add_problem,
};

static const struct scan_visitor problem_visitor = {
    .problem = report_problem,
};

struct newest {
	uint32_t group;
	uint64_t index; /* index of the group's newest snapshot, or 0 */
};

static int
find_newest(void *arg, const char *name)
{
	struct newest *n = arg;
	uint64_t term, index;
	uint32_t group;

	if (compact_name_read(name, &group, &term, &index) &&
	    group == n->group && index > n->index)
		n->index = index;
	return 0;
}

/*
 * Report a group whose log is intact but useless, because no snapshot covers
 * the entries that precede the log.
 */
static int
check_snapshot(struct walk *w, const struct wal_group *g)
{
	struct disk *disk = w->scan.disk;
	struct newest newest = {.group = g->group};
	struct wal_problem p = {.group = g->group, .problem = "missing"};
	int error = disk->ops->list(disk->ctx, "snap", find_newest, &newest);

	if ((error < 0 && error != -ENOENT) || newest.index + 1 >= g->first)
		return error == -ENOENT ? 0 : error;
	(void)snprintf(p.detail, sizeof(p.detail),
	    "the log begins with entry %llu, and no snapshot contains the data "
	    "before it",
	    (unsigned long long)g->first);
	return report_problem(w, &p);
}

static int
report_missing(struct walk *w)
{
	int error = 0;

	for (size_t i = 0; i < w->groups.count && error == 0; i++) {
		const struct wal_group *g = &w->groups.pub[i];
		struct wal_problem p = {.group = g->group,
		    .index = g->last + 1,
		    .problem = "missing"};

		if (g->first > 1)
			error = check_snapshot(w, g);
		if (error != 0 || !g->damaged)
			continue;
		if (g->last_known > g->last)
			(void)snprintf(p.detail, sizeof(p.detail),
			    "the log ends at entry %llu, but once contained "
			    "entry %llu",
			    (unsigned long long)g->last,
			    (unsigned long long)g->last_known);
		else
			(void)snprintf(p.detail, sizeof(p.detail),
			    "the log ends at entry %llu, but may have been "
			    "longer",
			    (unsigned long long)g->last);
		error = report_problem(w, &p);
	}
	if (error == 0 && groups_state_lost(&w->groups)) {
		struct wal_problem p = {.problem = "missing"};

		(void)snprintf(p.detail, sizeof(p.detail),
		    "terms and votes may be lost: replace this server with a "
		    "new server that has a new ID");
		error = report_problem(w, &p);
	}
	return error;
}

int
wal_check(struct disk *disk, wal_problem_cb cb, void *ctx,
    struct wal_report *report, struct errtext *et)
{
	struct walk w = {.report = report, .problem_cb = cb, .ctx = ctx};
	int error;

	memset(report, 0, sizeof(*report));
	error = scan_init(&w.scan, disk, et);
	if (error < 0)
		return error;
	w.scan.live = true;
	w.groups.first_deleted = scan_first_deleted(&w.scan);
	report->segments = w.scan.count;
	for (size_t i = 0; i < w.scan.count; i++)
		report->bytes += w.scan.segments[i].size;
	error = scan_run(&w.scan, &check_visitor, &w, et);
	w.report = NULL;
	if (error == 0 && groups_need_second_scan(&w.groups)) {
		repaired_reset(&w.repaired);
		error = scan_run(&w.scan, &check_visitor, &w, et);
	}
	w.report = report;
	groups_find_damage(&w.groups);
	w.has_repaired = repaired_any(&w.repaired, &w.groups);
	if (error == 0 && w.repaired.count > 0)
		error = scan_run(&w.scan, &problem_visitor, &w, et);
	w.has_repaired = false;
	if (error == 0)
		error = report_missing(&w);
	for (size_t i = 0; i < w.groups.count; i++) {
		const struct wal_group *g = &w.groups.pub[i];

		if (g->last >= g->first &&
		    (report->first == 0 || g->first < report->first))
			report->first = g->first;
		if (g->last > report->last)
			report->last = g->last;
	}
	repaired_release(&w.repaired);
	groups_release(&w.groups);
	scan_release(&w.scan);
	return error;
}
