/*
 * save_groups.c - raftsnap save --all and --streams: save the groups of a
 * running cluster in one file.
 *
 * Group 1 is saved first, because its store lists the other groups.  The backup
 * therefore includes every group that existed when the backup began.  With
 * --streams, the steps around group 1 are those of stream_cut.h.
 */
#include "raftsnap/save/save_groups.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/program/progress_meter.h"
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
	bool is_listed; /* the snapshot of group 1 has the group */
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
add_group(struct saving *s, const struct registry_group *g, bool is_listed)
{
	struct saved_group *more;

	for (unsigned i = 0; i < s->count; i++)
		if (s->other[i].entry.group == g->id) {
			s->other[i].is_listed = is_listed;
			return 0;
		}
	if (s->count == BACKUP_GROUPS_MAX)
		return -E2BIG;
	more = realloc(s->other, (s->count + 1) * sizeof(*more));
	if (more == NULL)
		return -ENOMEM;
	s->other = more;
	more += s->count++;
	*more = (struct saved_group){.is_listed = is_listed,
	    .entry = {.group = g->id,
		.part = g->streams ? BACKUP_HEAD : BACKUP_SNAPSHOT}};
	memcpy(more->entry.name, g->name, sizeof(g->name));
	return 0;
}

static int
add_stream_group(const struct registry_group *g, void *saving)
{
	return g->streams ? add_group(saving, g, false) : 0;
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
		return add_group(s, &g, true);
	fprintf(stderr,
	    "raftsnap: the backup does not include stream group '%s', "
	    "because snapshots do not contain the records of streams: use "
	    "--streams to include it\n",
	    g.name);
	return 0;
}

static int
add_records(void *saving, struct snap_reader *reader)
{
	struct saving *s = saving;
	struct image image;
	struct image_record r;
	uint8_t *key = malloc(WIRE_KEY_LEN_MAX);
	int error = key != NULL ? image_open(&image, reader) : -ENOMEM;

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
report_group(const struct backup_entry *e, int status)
{
	if (status != TOOL_OK)
		fprintf(stderr,
		    "raftsnap: backup canceled: cannot save group '%s'\n",
		    e->name);
	return status;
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

/* Run a step for each stream group, unless the group was removed meanwhile. */
static int
for_each_stream(struct saving *s, int (*step)(struct stream_source *))
{
	for (unsigned i = 0; i < s->count; i++) {
		struct saved_group *g = &s->other[i];
		int status = TOOL_OK;

		if (g->entry.part != BACKUP_HEAD)
			continue;
		if (g->source == NULL)
			status = stream_source_open(g->entry.group, &g->source);
		if (status == TOOL_OK)
			status = step(g->source);
		if (status == TOOL_USAGE) {
			stream_source_close(g->source);
			g->source = NULL;
		} else if (status != TOOL_OK) {
			return report_group(&g->entry, status);
		}
	}
	return TOOL_OK;
}

/* Do step 1, and make sure that the snapshot of group 1 is later. */
static int
mark_streams(struct saving *s)
{
	struct tool_input in = {.name = snaptool.server, .fd = -1};
	uint64_t unused;
	int error, status = download_new(snaptool.server, "1", &in.remote);

	if (status != TOOL_OK)
		return status;
	error = download_index(in.remote, &unused, &s->cut.rev_before);
	if (error == 0)
		error =
		    download_list_groups(in.remote, false, add_stream_group, s);
	if (error == 0)
		status = for_each_stream(s, stream_source_mark);
	if (error == 0 && status == TOOL_OK)
		error = download_index(in.remote, &s->first_index, &unused);
	if (error < 0)
		status = snaptool_input_fail(&in, error, NULL);
	snaptool_close(&in);
	return status;
}

/* ---- the backup ---------------------------------------------------------- */

static int
save_store(struct saving *s, const struct backup_entry *e)
{
	const bool is_first = e->group == BACKUP_FIRST;
	struct tool_input in = {.name = snaptool.server, .fd = -1};
	struct snap_sum sum;
	char number[12];
	int status;

	(void)snprintf(number, sizeof(number), "%u", e->group);
	status = download_open(snaptool.server, number,
	    is_first ? s->first_index : 0, &in.remote, &in.total);
	/* Skip a group that was removed after the first group was read. */
	if (status != TOOL_OK)
		return status == TOOL_USAGE && !is_first ? TOOL_OK : status;
	meter_begin("save", in.total);
	status = backup_write_snapshot(
	    &s->writer, e, &in, is_first ? add_records : NULL, s, &sum);
	meter_end();
	snaptool_close(&in);
	if (status == TOOL_OK)
		backup_note(&s->writer.list, e, sum.id);
	return status;
}

static int
save_other(struct saving *s, struct saved_group *g)
{
	int status = TOOL_OK;

	if (g->entry.part == BACKUP_SNAPSHOT)
		status = save_store(s, &g->entry);
	else if (g->is_listed && g->source != NULL)
		status = stream_source_save(
		    g->source, &s->cut, &s->writer, &g->entry);
	stream_source_close(g->source);
	g->source = NULL;
	return report_group(&g->entry, status);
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
