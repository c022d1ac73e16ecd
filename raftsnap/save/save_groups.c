/*
 * save_groups.c - raftsnap save --all and --streams: save the groups of a
 * running cluster in one file.
 *
 * Group 1 is saved first, because its store lists the other groups.  The backup
 * therefore includes every group that existed when the backup began.  With
 * --streams, stream_cut.h describes the steps before and after group 1.
 */
#include "raftsnap/save/save_groups.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/program/progress_meter.h"
#include "raftctl/lib/wire/revision_schedule.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/base/option_values.h"
#include "raftsnap/io/backup_writer.h"
#include "raftsnap/io/output.h"
#include "raftsnap/io/read_source.h"
#include "raftsnap/io/server_snapshot.h"
#include "raftsnap/save/save_stream.h"
#include "raftsnap/save/stream_cut.h"
#include "raftsnap/state/image.h"

#define HOLD_EVERY_MS 5000 /* a server keeps its log for a minute */

struct saved_group {
	struct backup_entry entry;
	bool is_listed; /* in the last list that was read from group 1 */
	struct stream_source *source; /* of a stream group, until it is saved */
};

struct saving {
	struct backup_writer writer;
	struct saved_group *other; /* the groups except group 1 */
	unsigned count;
	uint64_t first_index; /* lowest index for the snapshot of group 1 */
	struct stream_cut cut;
	uint64_t held_ms; /* time of the last backup.hold */
};

/* ---- the list of groups -------------------------------------------------- */

/* Find a group in s->other, or add it. */
static int
add_group(struct saving *s, const struct registry_group *g)
{
	struct saved_group *more;

	for (unsigned i = 0; i < s->count; i++)
		if (s->other[i].entry.group == g->id) {
			s->other[i].is_listed = true;
			return 0;
		}
	if (s->count == BACKUP_GROUPS_MAX)
		return -E2BIG;
	more = realloc(s->other, (s->count + 1) * sizeof(*more));
	if (more == NULL)
		return -ENOMEM;
	s->other = more;
	more += s->count++;
	*more = (struct saved_group){.is_listed = true,
	    .entry = {.group = g->id,
		.part = g->streams ? BACKUP_HEAD : BACKUP_SNAPSHOT}};
	memcpy(more->entry.name, g->name, sizeof(g->name));
	return 0;
}

static int
add_stream_group(const struct registry_group *g, void *saving)
{
	return g->streams ? add_group(saving, g) : 0;
}

/* Process a record in the snapshot of group 1. */
static int
add_record(struct saving *s, const struct image_record *r)
{
	struct registry_group g;

	if (registry_read(mp_span(r->key, r->key_len),
		mp_span(r->value, r->value_len), &g) < 0)
		return snaptool.streams ? stream_cut_add(&s->cut, r) : 0;
	if (g.removed)
		return 0;
	if (!g.streams || snaptool.streams)
		return add_group(s, &g);
	fprintf(stderr,
	    "raftsnap: the backup does not include stream group '%s', "
	    "because snapshots do not contain the records of streams: use "
	    "--streams to include it\n",
	    g.name);
	return 0;
}

static int
add_records(struct saving *s, struct snap_reader *reader)
{
	struct image image;
	struct image_record r;
	uint8_t *key = malloc(WIRE_KEY_LEN_MAX);
	int error = key != NULL ? image_open(&image, reader) : -ENOMEM;

	/* Forget the records of an earlier attempt. */
	stream_cut_release(&s->cut);
	s->cut = (struct stream_cut){.rev_before = s->cut.rev_before};
	for (unsigned i = 0; i < s->count; i++)
		s->other[i].is_listed = false;
	if (error == 0) {
		s->cut.rev = image.rev;
		while ((error = image_next(&image, &r, key)) == 1 &&
		       (error = add_record(s, &r)) == 0)
			;
		image_close(&image);
	}
	free(key);
	return error;
}

static int
by_number(const void *a, const void *b)
{
	const struct saved_group *x = a, *y = b;

	return x->entry.group < y->entry.group
		   ? -1
		   : x->entry.group > y->entry.group;
}

static int
is_group_cb(const struct registry_group *g, void *id)
{
	return g->id == *(const uint32_t *)id;
}

/* Return true if group 1 confirms that a group no longer exists. */
static bool
is_removed(uint32_t id)
{
	struct download *d = NULL;
	const bool removed =
	    download_new(snaptool.server, "1", &d) == TOOL_OK &&
	    download_list_groups(d, false, is_group_cb, &id) == 0;

	download_close(d);
	return removed;
}

/*
 * Report the failure of a step for a group.  Return TOOL_OK if the backup can
 * continue without the group, whose entries begin at the output's mark.
 */
static int
report_group(struct saving *s, struct saved_group *g, int status)
{
	if (status == TOOL_OK)
		return TOOL_OK;
	if (status == TOOL_USAGE && output_rewind(s->writer.out) &&
	    is_removed(g->entry.group)) {
		fprintf(stderr,
		    "raftsnap: the backup does not include group '%s', because "
		    "the group was removed meanwhile\n",
		    g->entry.name);
		g->is_listed = false;
		return TOOL_OK;
	}
	fprintf(stderr, "raftsnap: backup canceled: cannot save group '%s'\n",
	    g->entry.name);
	return status == TOOL_USAGE ? TOOL_BUSY : status;
}

/* ---- stream groups ------------------------------------------------------- */

static void
hold_logs_cb(void *saving)
{
	struct saving *s = saving;

	if (mono_ms() - s->held_ms < HOLD_EVERY_MS)
		return;
	for (unsigned i = 0; i < s->count && snaptool_signal == 0; i++)
		if (s->other[i].source != NULL)
			stream_source_hold(s->other[i].source);
	s->held_ms = mono_ms();
}

/* Run a step for each stream group that is listed. */
static int
for_each_stream(struct saving *s, int (*step)(struct stream_source *))
{
	int status = TOOL_OK;

	output_mark(s->writer.out);
	for (unsigned i = 0; i < s->count && status == TOOL_OK; i++) {
		struct saved_group *g = &s->other[i];

		if (g->entry.part == BACKUP_HEAD && g->is_listed) {
			if (g->source == NULL)
				status = stream_source_open(
				    g->entry.group, &g->source);
			if (status == TOOL_OK)
				status = step(g->source);
			status = report_group(s, g, status);
		}
		if (!g->is_listed) {
			stream_source_close(g->source);
			g->source = NULL;
		}
	}
	return status;
}

/* Read the revision of group 1, and the stream groups in its list. */
static int
list_streams(struct saving *s, struct download *d)
{
	uint64_t index;
	const int error = download_index(d, &index, &s->cut.rev_before);

	return error < 0 ? error
			 : download_list_groups(d, false, add_stream_group, s);
}

static int
read_first_index(struct saving *s, struct download *d)
{
	uint64_t rev;

	return download_index(d, &s->first_index, &rev);
}

static int
ask_first_group(
    struct saving *s, int (*step)(struct saving *, struct download *))
{
	struct tool_input in = {.name = snaptool.server, .fd = -1};
	int status = download_new(snaptool.server, "1", &in.remote);

	if (status != TOOL_OK)
		return status;
	do {
		const int error = step(s, in.remote);

		status =
		    error < 0 ? snaptool_input_fail(&in, error, NULL) : TOOL_OK;
	} while (download_fail_over(in.remote, status));
	snaptool_close(&in);
	return status;
}

/* Do step 1, and make sure that the snapshot of group 1 is later. */
static int
mark_streams(struct saving *s)
{
	int status = ask_first_group(s, list_streams);

	if (status == TOOL_OK)
		status = for_each_stream(s, stream_source_mark);
	return status == TOOL_OK ? ask_first_group(s, read_first_index)
				 : status;
}

/* ---- the backup ---------------------------------------------------------- */

void
backup_check_revision(const struct snap_meta *m)
{
	if (!schedule_is_outrun(m->rev, wall_ms()))
		return;
	meter_hide();
	fprintf(stderr, "raftsnap: " SCHEDULE_WARNING "\n",
	    (unsigned long long)m->rev, (unsigned)m->group);
}

/* `saving` is NULL except for group 1, whose records list the other groups. */
static int
read_store_cb(void *saving, struct snap_reader *reader)
{
	backup_check_revision(snap_reader_meta(reader));
	return saving != NULL ? add_records(saving, reader) : 0;
}

static int
save_store(struct saving *s, const struct backup_entry *e)
{
	const bool is_first = e->group == BACKUP_FIRST;
	const uint64_t index = is_first ? s->first_index : 0;
	struct tool_input in = {
	    .name = snaptool.server, .fd = -1, .copy = s->writer.out};
	struct snap_sum sum;
	char number[12];
	int status;

	(void)snprintf(number, sizeof(number), "%u", e->group);
	status = download_open(
	    snaptool.server, number, index, &in.remote, &in.total);
	if (status != TOOL_OK)
		return status;
	do {
		meter_begin("save", in.total);
		status = backup_write_snapshot(&s->writer, e, &in,
		    read_store_cb, is_first ? s : NULL, &sum);
		meter_end();
	} while (snaptool_fail_over(&in, index, &status));
	snaptool_close(&in);
	if (status == TOOL_OK)
		backup_note(&s->writer.list, e, sum.id);
	return status;
}

static int
save_other(struct saving *s, struct saved_group *g)
{
	int status;

	if (!g->is_listed)
		return TOOL_OK;
	output_mark(s->writer.out);
	status =
	    g->entry.part == BACKUP_SNAPSHOT
		? save_store(s, &g->entry)
		: stream_source_save(g->source, &s->cut, &s->writer, &g->entry);
	stream_source_close(g->source);
	g->source = NULL;
	return report_group(s, g, status);
}

int
backup_save(struct tool_output *out)
{
	const struct backup_entry first = {.group = BACKUP_FIRST};
	struct saving s = {
	    .writer = {.out = out, .time_s = (uint64_t)time(NULL)},
	    .held_ms = mono_ms()};
	int status = TOOL_OK;

	mp_buf_init(&s.writer.list);
	out->write_cb = hold_logs_cb;
	out->ctx = &s;
	if (snaptool.streams) {
		output_expect_streams(out);
		status = mark_streams(&s);
	}
	if (status == TOOL_OK)
		status = save_store(&s, &first);
	if (status == TOOL_OK)
		status = for_each_stream(&s, stream_source_limit);
	if (s.count > 0)
		qsort(s.other, s.count, sizeof(s.other[0]), by_number);
	for (unsigned i = 0; i < s.count && status == TOOL_OK; i++)
		status = save_other(&s, &s.other[i]);
	if (status == TOOL_OK)
		status = backup_write_end(&s.writer);
	out->write_cb = NULL;
	out->ctx = NULL;
	for (unsigned i = 0; i < s.count; i++)
		stream_source_close(s.other[i].source);
	stream_cut_release(&s.cut);
	mp_buf_release(&s.writer.list);
	free(s.other);
	return status;
}
