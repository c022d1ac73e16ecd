/*
 * save_groups.c - save the groups of a cluster or a data directory in one file.
 *
 * Group 1 is saved first, because its store lists the other groups.  The backup
 * therefore includes every group that existed when the backup began.  For
 * stream groups, stream_cut.h describes the steps before and after group 1.
 */
#include "raftsnap/save/save_groups.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/program/output/progress_meter.h"
#include "raftctl/lib/records/revision_schedule.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/base/option_values.h"
#include "raftsnap/io/backup_writer.h"
#include "raftsnap/io/output.h"
#include "raftsnap/io/read_source.h"
#include "raftsnap/io/server_snapshot.h"
#include "raftsnap/save/save_stream.h"
#include "raftsnap/save/stream_cut.h"
#include "raftsnap/state/image.h"
#include "raftsnap/state/open_snapshot.h"
#include "raftwal/directory/registry_note.h"

#define HOLD_EVERY_MS 5000 /* a server keeps its log for a minute */

struct saved_group {
	struct backup_entry entry;
	uint64_t born;
	bool is_removed; /* after group 1 has listed it */
	bool is_listed;	 /* in the last list that was read from group 1 */
	struct stream_source *source; /* of a stream group, until it is saved */
};

struct saving {
	struct backup_writer writer;
	const char *dir;	   /* the source; NULL: the servers */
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
	    .born = g->born,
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
add_record_cb(void *saving, const struct image_record *r)
{
	struct saving *s = saving;
	struct registry_group g;

	if (registry_read(mp_span(r->key, r->key_len),
		mp_span(r->value, r->value_len), &g) < 0)
		return snaptool.no_streams ? 0 : stream_cut_add(&s->cut, r);
	return g.removed || (g.streams && snaptool.no_streams)
		   ? 0
		   : add_group(s, &g);
}

int
backup_read_registry(struct snap_reader *reader,
    int (*each)(void *, const struct image_record *), void *ctx, uint64_t *rev)
{
	const struct mp_span ours = mp_span(REGISTRY_OURS, REGISTRY_OURS_LEN);
	struct image image;
	struct image_record r;
	uint8_t *key = malloc(WIRE_KEY_LEN_MAX);
	int error = key != NULL ? image_open(&image, reader) : -ENOMEM;

	if (error == 0) {
		*rev = image.rev;
		while (
		    error >= 0 && (error = image_next(&image, &r, key)) == 1) {
			if (registry_is_ours(mp_span(r.key, r.key_len)))
				error = each(ctx, &r);
			else if (mp_span_compare(
				     mp_span(r.key, r.key_len), ours) > 0)
				break;
		}
		image_close(&image);
	}
	free(key);
	return error < 0 ? error : 0;
}

static int
add_records(struct saving *s, struct snap_reader *reader)
{
	/* Forget the records of an earlier attempt. */
	stream_cut_release(&s->cut);
	s->cut = (struct stream_cut){.rev_before = s->cut.rev_before};
	for (unsigned i = 0; i < s->count; i++)
		s->other[i].is_listed = s->other[i].is_removed = false;
	return backup_read_registry(reader, add_record_cb, s, &s->cut.rev);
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
	if (status == TOOL_USAGE && s->dir == NULL &&
	    output_rewind(s->writer.out) && is_removed(g->entry.group)) {
		fprintf(stderr,
		    "raftsnap: the backup does not include group '%s', because "
		    "the group was removed meanwhile\n",
		    g->entry.name);
		g->is_listed = false;
		g->is_removed = true;
		return TOOL_OK;
	}
	fprintf(stderr, "raftsnap: backup canceled: cannot save group '%s'%s\n",
	    g->entry.name,
	    s->writer.out->status != TOOL_OK || snaptool_signal != 0 ? ""
	    : g->entry.part == BACKUP_SNAPSHOT
		? "; to save only a part of the cluster, use --group"
		: "; to save only the key-value groups, use --no-streams");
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
	if (status == TOOL_OK)
		download_pin_cluster(in.remote);
	snaptool_close(&in);
	return status;
}

/* Do step 1, and make sure that the snapshot of group 1 is later. */
static int
mark_streams(struct saving *s)
{
	int status = ask_first_group(s, list_streams);

	if (s->count > 0 || snaptool.streams)
		output_expect_streams(s->writer.out);
	if (status == TOOL_OK)
		status = for_each_stream(s, stream_source_mark);
	return status == TOOL_OK ? ask_first_group(s, read_first_index)
				 : status;
}

/* Refuse the groups that this source or these options cannot provide. */
static int
check_groups(struct saving *s)
{
	const enum earlier_state_kind at = snaptool.at.kind;

	for (unsigned i = 0; i < s->count; i++) {
		struct saved_group *g = &s->other[i];
		const char *why = NULL;

		if (at != MOMENT_NOW && at != MOMENT_TIME)
			why =
			    "each group has its own revisions, indexes and "
			    "keys: give --at a time, or select one group with "
			    "--group";
		else if (g->entry.part == BACKUP_HEAD &&
			 (s->dir != NULL || snaptool.newest))
			why = "a stream group needs a running cluster and no "
			      "--newest: save only the key-value groups with "
			      "--no-streams, or stop a server and copy its "
			      "directory";
		if (g->is_listed && why != NULL) {
			fprintf(stderr,
			    "raftsnap: backup canceled: cannot save group "
			    "'%s': %s\n",
			    g->entry.name, why);
			return TOOL_USAGE;
		}
	}
	return TOOL_OK;
}

/* ---- data directories ---------------------------------------------------- */

/* Refuse a replica that another group with this number has left behind. */
static int
check_replica(const struct saving *s, const struct saved_group *g)
{
	struct registry_note note;
	char path[PATH_MAX];

	(void)snprintf(
	    path, sizeof(path), "%s/groups/%u", s->dir, g->entry.group);
	return note_read(path, &note) && note.born != g->born
		   ? snaptool_fail(-ENOENT, path,
			 "the replica belongs to an earlier group")
		   : TOOL_OK;
}

/* Open a group, and find the length of its snapshot for the tar header. */
static int
open_replica(const char *dir, const char *group, struct tool_input *in)
{
	uint8_t buf[65536];
	int64_t n;
	const int status = snaptool_open_dir(in, dir, group);

	if (status != TOOL_OK || in->replayed == NULL)
		return status;
	meter_begin("read", 0);
	while ((n = snaptool_get(in, buf, sizeof(buf))) > 0)
		in->total += (uint64_t)n;
	meter_end();
	return n < 0 ? snaptool_input_fail(in, (int)n, NULL)
		     : snaptool_rewind(in, 0);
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
	struct tool_input in = {.name = snaptool.server, .fd = -1};
	struct snap_sum sum;
	char number[12];
	int status;

	(void)snprintf(number, sizeof(number), "%u", e->group);
	status = s->dir != NULL ? open_replica(s->dir, number, &in)
				: download_open(snaptool.server, number, index,
				      &in.remote, &in.total);
	if (status != TOOL_OK) {
		snaptool_close(&in);
		return status;
	}
	in.copy = s->writer.out;
	if (is_first && snaptool.no_streams)
		in.omits = BACKUP_OMITS_STREAMS;
	do {
		meter_begin("save", in.total);
		status = backup_write_snapshot(&s->writer, e, &in,
		    read_store_cb, is_first ? s : NULL, &sum);
		meter_end();
	} while (snaptool_fail_over(&in, index, &status));
	if (status == TOOL_OK && is_first)
		download_pin_cluster(in.remote);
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
	status = s->dir != NULL ? check_replica(s, g) : TOOL_OK;
	if (status == TOOL_OK)
		status = g->entry.part == BACKUP_SNAPSHOT
			     ? save_store(s, &g->entry)
			     : stream_source_save(
				   g->source, &s->cut, &s->writer, &g->entry);
	stream_source_close(g->source);
	g->source = NULL;
	return report_group(s, g, status);
}

int
backup_save(struct tool_output *out, const char *dir)
{
	const struct backup_entry first = {.group = BACKUP_FIRST};
	struct saving s = {
	    .writer = {.out = out, .time_s = (uint64_t)time(NULL)},
	    .dir = dir,
	    .held_ms = mono_ms()};
	int status = TOOL_OK;

	mp_buf_init(&s.writer.list);
	out->write_cb = hold_logs_cb;
	out->ctx = &s;
	if (!snaptool.no_streams && !snaptool.newest && dir == NULL)
		status = mark_streams(&s);
	if (status == TOOL_OK)
		status = save_store(&s, &first);
	if (status == TOOL_OK)
		status = check_groups(&s);
	if (status == TOOL_OK)
		status = for_each_stream(&s, stream_source_limit);
	if (s.count > 0)
		qsort(s.other, s.count, sizeof(s.other[0]), by_number);
	for (unsigned i = 0; i < s.count && status == TOOL_OK; i++)
		status = save_other(&s, &s.other[i]);
	for (unsigned i = 0; i < s.count; i++)
		if (s.other[i].is_removed)
			backup_note_removed(&s.writer.list, &s.other[i].entry);
	if (status == TOOL_OK)
		status = backup_write_end(&s.writer);
	out->write_cb = NULL;
	out->ctx = NULL;
	for (unsigned i = 0; i < s.count; i++)
		stream_source_close(s.other[i].source);
	download_pin_cluster(NULL);
	stream_cut_release(&s.cut);
	mp_buf_release(&s.writer.list);
	free(s.other);
	return status;
}
