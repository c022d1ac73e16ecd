/*
 * log_commands.c - the commands `ls`, `stat`, `dump` and `tail`.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "raftctl/lib/base/errtext.h"

#include "raftctl/lib/program/output/progress_meter.h"
#include "raftwal/log/log_groups.h"
#include "raftwal/log/scan.h"
#include "raftwal/repair/directory_info.h"
#include "raftwal/repair/walk.h"
#include "raftwal/tool/replica/check_directory.h"
#include "raftwal/tool/show/print.h"
#include "raftwal/tool/show/record_table.h"
#include "raftwal/tool/show/select_records.h"
#include "raftwal/tool/waltool.h"

#define POLL_NS 100000000L

/* ---- printing ---------------------------------------------------------- */

static void
print_head(struct tool *t, uint64_t first_segment)
{
	record_table_open(t, first_segment);
	if (t->output == OUTPUT_TEXT && t->table == NULL)
		printf("%-24s %10s %8s %5s %-6s %8s %6s %-3s %s\n", "FILE",
		    "OFFSET", "LEN", "GROUP", "KIND", "INDEX", "TERM", "SUM",
		    "OPERATION");
}

static int
print_record(
    const struct tool *t, const struct wal_place *p, const struct record *r)
{
	struct record hidden;
	struct jsonwriter w;
	char line[160];

	r = tool_hide_secret(t, r, &hidden);
	if (t->table != NULL) {
		record_table_add(t, p, r);
		return 0;
	}
	switch (t->output) {
	case OUTPUT_JSON:
		w = tool_begin_line(t);
		show_record(&w, p, r, record_clock_ms(&t->clock, r));
		return tool_end_line(&w);
	case OUTPUT_RAW:
		if (r->payload != NULL)
			(void)fwrite(r->payload, 1, r->len, stdout);
		break;
	case OUTPUT_DEFAULT:
	case OUTPUT_TEXT:
	case OUTPUT_FIELDS:
		show_op_line(r, line, sizeof(line));
		printf(t->output == OUTPUT_TEXT
			   ? "%-24s %10" PRIu64 " %8" PRIu64 " %5" PRIu32
			     " %-6s %8" PRIu64 " %6" PRIu64 " %-3s %s%s\n"
			   : "%s\t%" PRIu64 "\t%" PRIu64 "\t%" PRIu32
			     "\t%s\t%" PRIu64 "\t%" PRIu64 "\t%s\t%s%s\n",
		    p->file, p->offset, p->len, r->group, show_kind(r),
		    r->index, r->term, p->checksum_ok ? "ok" : "bad",
		    p->hidden ? "(hidden) " : "", line);
		break;
	}
	return ferror(stdout) ? -EPIPE : 0;
}

/* ---- dump and tail ----------------------------------------------------- */

struct printer {
	struct tool *tool;
	uint64_t count; /* of the last records to print; UINT64_MAX: all */
	uint64_t left;	/* counted records that are still to come */
};

static void
preview_record(const struct record *r, void *ctx)
{
	struct printer *printer = ctx;
	struct tool *t = printer->tool;

	if (t->clock.first_note == 0)
		(void)record_clock_search_cb(r, &t->clock);
	printer->left += select_matches(t, r);
}

static int
print_place(const struct wal_place *p, const struct record *r, void *ctx)
{
	struct printer *printer = ctx;
	struct tool *t = printer->tool;

	if (r == NULL)
		return 0;
	record_clock_read(&t->clock, r);
	if (!select_matches(t, r))
		return 0;
	/* Without --follow, `tail` omits what was written since the count. */
	if (printer->left == 0 && !t->follow && printer->count != UINT64_MAX)
		return 0;
	if (printer->left > 0 && printer->left-- > printer->count)
		return 0;
	return print_record(t, p, r);
}

/* Open a walk, count its selected records, and set the clock for its start. */
static int
open_range(struct printer *printer, struct walk_range range, struct walk **w,
    struct errtext *et)
{
	struct tool *t = printer->tool;
	const struct walk_options opt = {.range = range,
	    .follow = t->follow,
	    .preview_cb = preview_record,
	    .walk_cb = print_place,
	    .ctx = printer};
	int error;

	walk_close(*w);
	*w = NULL;
	printer->left = 0;
	t->clock = (struct record_clock){};
	error = walk_open(&t->disk, &opt, w, et);
	if (error != 0 ||
	    (t->output != OUTPUT_JSON && t->output != OUTPUT_TEXT))
		return error;
	record_clock_begin(&t->clock, &t->disk);
	return range.first == 0
		   ? 0
		   : record_clock_skip(&t->clock, &t->disk, range.first);
}

static int
follow_log(const struct tool *t, struct walk *w, struct errtext *et)
{
	const struct timespec pause = {.tv_nsec = POLL_NS};
	int error = 0;

	while (error == 0) {
		record_table_flush(t);
		if (fflush(stdout) != 0)
			return -EPIPE;
		(void)nanosleep(&pause, NULL);
		error = walk_more(w, et);
	}
	return error;
}

static int
print_last_records(struct tool *t, uint64_t count)
{
	struct printer printer = {.tool = t, .count = count};
	struct walk_range range = select_segments(t, count);
	struct errtext et = {""};
	struct walk *w = NULL;
	int error;

	select_check_options(t, false);
	error = open_range(&printer, range, &w, &et);
	/* Read the whole log after damage, or if selected records were torn. */
	if ((range.first != 0 || range.last != 0) &&
	    (error != 0 || (count != UINT64_MAX && printer.left < count))) {
		range = (struct walk_range){};
		et = (struct errtext){""};
		error = open_range(&printer, range, &w, &et);
	}
	if (error == 0) {
		print_head(t, range.first);
		error = walk_run(w, &et);
	}
	if (error == 0 && t->follow)
		error = follow_log(t, w, &et);
	record_table_close(t);
	walk_close(w);
	return tool_finish(t, error, &et);
}

static int
run_dump(struct tool *t)
{
	return print_last_records(t, UINT64_MAX);
}

static int
run_tail(struct tool *t)
{
	return print_last_records(t, t->count);
}

/* ---- ls ---------------------------------------------------------------- */

struct listing {
	struct tool *tool;
	char file[32]; /* "" before the first file */
	uint64_t used, batches, records, first, last;
	bool ok;
	/* Numbers of the damaged segments, ascending.  A walk cannot show a
	 * batch that is lost completely. */
	uint64_t *damaged;
	size_t count, cap, at;
};

static int
store_damaged_cb(const struct wal_problem *p, void *ctx)
{
	struct listing *l = ctx;
	uint64_t number, *more;

	if (p->file[0] == '\0' || strcmp(p->problem, "damaged") != 0 ||
	    !segment_name_parse(p->file + strlen("wal/"), &number))
		return 0;
	if (l->count == l->cap) {
		l->cap = l->cap == 0 ? 16 : l->cap * 2;
		more = reallocarray(l->damaged, l->cap, sizeof(*more));
		if (more == NULL)
			return -ENOMEM;
		l->damaged = more;
	}
	l->damaged[l->count++] = number;
	return 0;
}

/* Begin the line of the next segment. */
static void
listing_begin(struct listing *l, const char *file)
{
	uint64_t number = 0;

	(void)segment_name_parse(file + strlen("wal/"), &number);
	while (l->at < l->count && l->damaged[l->at] < number)
		l->at++;
	l->ok = l->at == l->count || l->damaged[l->at] != number;
	l->used = l->batches = l->records = l->first = l->last = 0;
	(void)snprintf(l->file, sizeof(l->file), "%s", file);
}

static int
listing_print(struct listing *l)
{
	enum output_format o = l->tool->output;

	if (l->file[0] == '\0')
		return 0;
	if (o == OUTPUT_JSON)
		return tool_print_json(
		    json_pack("{s:s,s:I,s:I,s:I,s:I,s:I,s:b}", "file", l->file,
			"used", (json_int_t)l->used, "batches",
			(json_int_t)l->batches, "records",
			(json_int_t)l->records, "first", (json_int_t)l->first,
			"last", (json_int_t)l->last, "ok", l->ok));
	printf(o == OUTPUT_TEXT ? "%-24s %10" PRIu64 " %8" PRIu64 " %8" PRIu64
				  " %10" PRIu64 " %10" PRIu64 " %s\n"
				: "%s\t%" PRIu64 "\t%" PRIu64 "\t%" PRIu64
				  "\t%" PRIu64 "\t%" PRIu64 "\t%s\n",
	    l->file, l->used, l->batches, l->records, l->first, l->last,
	    l->ok ? "ok" : "bad");
	return ferror(stdout) ? -EPIPE : 0;
}

static int
ls_place(const struct wal_place *p, const struct record *r, void *ctx)
{
	struct listing *l = ctx;
	int error;

	if (strcmp(l->file, p->file) != 0) {
		error = listing_print(l);
		if (error < 0)
			return error;
		listing_begin(l, p->file);
	}
	l->ok = l->ok && p->checksum_ok;
	if (p->offset + p->len > l->used)
		l->used = p->offset + p->len;
	if (strcmp(p->what, "batch") == 0)
		l->batches++;
	if (r == NULL)
		return 0;
	l->records++;
	if (!record_is_entry(r->kind))
		return 0;
	if (l->first == 0 || r->index < l->first)
		l->first = r->index;
	if (r->index > l->last)
		l->last = r->index;
	return 0;
}

static int
run_ls(struct tool *t)
{
	struct listing l = {.tool = t};
	struct wal_report report;
	struct errtext et = {""};
	int error;

	if (t->output == OUTPUT_TEXT)
		printf("%-24s %10s %8s %8s %10s %10s %s\n", "FILE", "USED",
		    "BATCHES", "RECORDS", "FIRST", "LAST", "SUM");
	error = wal_check(&t->disk, store_damaged_cb, &l, &report, &et);
	if (error == 0)
		error = wal_walk(&t->disk, ls_place, &l, &et);
	if (error == 0)
		error = listing_print(&l);
	free(l.damaged);
	return tool_finish(t, error, &et);
}

/* ---- stat -------------------------------------------------------------- */

static int
stat_place(const struct wal_place *p, const struct record *r, void *ctx)
{
	uint64_t *batches = ctx;

	(void)r;
	*batches += strcmp(p->what, "batch") == 0;
	return 0;
}

static json_t *
group_json(const struct group_facts *g)
{
	return json_pack("{s:I,s:I,s:I,s:I,s:I,s:I,s:I,s:I,s:b,s:I,s:O?}",
	    "group", (json_int_t)g->log.group, "first",
	    (json_int_t)g->log.first, "last", (json_int_t)g->log.last,
	    "last_term", (json_int_t)g->last_term, "term",
	    (json_int_t)g->log.term, "vote", (json_int_t)g->log.vote, "commit",
	    (json_int_t)g->commit, "committed", (json_int_t)g->committed,
	    "damaged", g->log.damaged, "last_known",
	    (json_int_t)g->log.last_known, "config", g->config);
}

/* Describe the old entries of a stream group. */
static json_t *
stream_json(const struct stream_replica *r)
{
	json_t *missing = r->has_state ? json_array() : json_null();

	for (size_t i = 0; i < r->gaps.count; i++)
		if (stream_replica_needs(r, r->gaps.range[i]))
			(void)json_array_append_new(missing,
			    json_pack("{s:I,s:I}", "from",
				(json_int_t)r->gaps.range[i].from, "to",
				(json_int_t)r->gaps.range[i].to));
	return json_pack("{s:I,s:I,s:o,s:b,s:b}", "base", (json_int_t)r->base,
	    "needs", (json_int_t)r->needs, "missing", missing, "base_snapshot",
	    r->has_base_snapshot, "complete", stream_replica_is_complete(r));
}

/* A nonce has too many bits for a JSON number. */
static json_t *
nonce_json(uint64_t nonce)
{
	return json_sprintf("%016" PRIx64, nonce);
}

static json_t *
identity_json(const struct facts *f)
{
	const struct identity *id = &f->identity;
	char cluster[33], uuid[33];
	json_t *nonces;

	if (!f->has_identity)
		return json_null();
	nonces = json_array();
	for (size_t i = 0; i < IDENTITY_NONCES_MAX; i++)
		(void)json_array_append_new(nonces, nonce_json(id->nonce[i]));
	return json_pack("{s:s,s:s,s:I,s:I,s:I,s:I,s:b,s:I,s:I,s:o,s:b}",
	    "cluster", tool_hex(id->cluster, cluster), "uuid",
	    tool_hex(id->uuid, uuid), "id", (json_int_t)id->id, "boot",
	    (json_int_t)id->boot, "epoch", (json_int_t)id->epoch, "life",
	    (json_int_t)id->life, "quarantined", !replica_may_vote(id),
	    "boots_missed", (json_int_t)id->boots_missed, "life_boot",
	    (json_int_t)id->life_boot, "nonces", nonces, "streams",
	    id->streams);
}

static json_t *
peers_json(const struct facts *f)
{
	json_t *list = json_array();
	char uuid[33];

	for (size_t i = 0; i < f->peer_count; i++) {
		const struct peer_record *m = &f->peer[i].known;

		(void)json_array_append_new(list,
		    json_pack("{s:I,s:s,s:I,s:I,s:o,s:I,s:I}", "id",
			(json_int_t)f->peer[i].id, "uuid",
			tool_hex(m->uuid, uuid), "boot", (json_int_t)m->boot,
			"life", (json_int_t)m->life, "nonce",
			nonce_json(m->nonce), "term", (json_int_t)m->term,
			"last", (json_int_t)m->last));
	}
	return list;
}

static int
stat_json(const struct facts *f, const struct stream_replica *stream,
    uint64_t batches)
{
	json_t *list = json_array();

	for (size_t i = 0; i < f->count; i++)
		json_array_append_new(list, group_json(&f->group[i]));
	return tool_print_json(
	    json_pack("{s:o,s:o,s:I,s:I,s:I,s:I,s:I,s:I,s:o,s:o}", "identity",
		identity_json(f), "peers", peers_json(f), "segments",
		(json_int_t)f->report.segments, "bytes",
		(json_int_t)f->report.bytes, "batches", (json_int_t)batches,
		"records", (json_int_t)f->report.records, "torn_bytes",
		(json_int_t)f->report.torn_bytes, "problems",
		(json_int_t)f->report.damaged, "groups", list, "stream",
		stream != NULL ? stream_json(stream) : json_null()));
}

static void
stat_head(const struct facts *f, uint64_t batches)
{
	char cluster[33];

	if (f->has_identity)
		printf("server %" PRIu64 "  cluster %s  boot %" PRIu64
		       "  epoch %" PRIu64 "\n",
		    f->identity.id, tool_hex(f->identity.cluster, cluster),
		    f->identity.boot, f->identity.epoch);
	else
		printf("cannot read the identity of the server: %s\n",
		    f->identity_error.text);
	printf("segments %" PRIu64 "  bytes %" PRIu64 "  batches %" PRIu64
	       "  records %" PRIu64 "  torn %" PRIu64 "  problems %" PRIu64
	       "\n%5s %8s %10s %8s %8s %8s %s\n",
	    f->report.segments, f->report.bytes, batches, f->report.records,
	    f->report.torn_bytes, f->report.damaged, "GROUP", "FIRST", "LAST",
	    "TERM", "VOTE", "COMMIT", "STATE");
}

static int
stat_print(const struct tool *t, const struct facts *f,
    const struct stream_replica *stream, uint64_t batches)
{
	const bool is_complete =
	    stream == NULL || stream_replica_is_complete(stream);

	if (t->output == OUTPUT_JSON)
		return stat_json(f, stream, batches);
	if (t->output == OUTPUT_TEXT)
		stat_head(f, batches);
	for (size_t i = 0; i < f->count; i++) {
		const struct group_facts *g = &f->group[i];

		printf(t->output == OUTPUT_TEXT
			   ? "%5" PRIu32 " %8" PRIu64 " %10" PRIu64 " %8" PRIu64
			     " %8" PRIu64 " %8" PRIu64 " %s\n"
			   : "%" PRIu32 "\t%" PRIu64 "\t%" PRIu64 "\t%" PRIu64
			     "\t%" PRIu64 "\t%" PRIu64 "\t%s\n",
		    g->log.group, g->log.first, g->log.last, g->log.term,
		    g->log.vote, g->commit,
		    g->log.damaged || !is_complete ? "damaged" : "whole");
	}
	return ferror(stdout) ? -EPIPE : 0;
}

/* Read the directory.  The caller releases the results even after an error. */
static int
stat_read(struct tool *t, struct facts *f, struct stream_replica *stream,
    uint64_t *batches, struct errtext *et)
{
	int error = wal_walk(&t->disk, stat_place, batches, et);

	if (error == 0)
		error = directory_info_read(&t->disk, f, et);
	if (error == 0 && t->is_stream)
		error = stream_replica_inspect(&t->files, stream, et);
	return error;
}

static int
run_stat(struct tool *t)
{
	for (int tries = 1;; tries++) {
		struct errtext et = {""};
		struct stream_replica stream = {0};
		struct facts f = {0};
		uint64_t batches = 0;
		int error = stat_read(t, &f, &stream, &batches, &et);
		/* A server moves and deletes files after they were listed. */
		const bool is_final =
		    error != -ENOENT || !check_should_retry(t, tries);

		if (error == 0)
			error = stat_print(
			    t, &f, t->is_stream ? &stream : NULL, batches);
		stream_replica_release(&stream);
		directory_info_release(&f);
		if (is_final)
			return tool_finish(t, error, &et);
	}
}

const struct tool_command tool_commands[] = {
    {"ls", "[-g GROUP] [DIR]",
	"list the segment files of the log, with a summary of each", 0, run_ls},
    {"stat", "[-g GROUP] [DIR]",
	"show the server's identity, log statistics and each group's state", 0,
	run_stat},
    {"dump", "[--from INDEX] [--to INDEX] [-t TYPE] [-g GROUP] [DIR]",
	"print the records of the log in decoded form",
	OPTION_RANGE | OPTION_ENCODING | OPTION_RAW | OPTION_SECRETS, run_dump},
    {"tail", "[-f] [-n COUNT] [-t TYPE] [-g GROUP] [DIR]",
	"print the last records; with -f, keep printing new records",
	OPTION_RANGE | OPTION_ENCODING | OPTION_RAW | OPTION_FOLLOW |
	    OPTION_COUNT | OPTION_SECRETS,
	run_tail},
    {"check", "[-g GROUP] [--progress HOW] [DIR]",
	"check all groups; exit with 0 if intact, 4 if damaged, 8 if "
	"unreadable",
	OPTION_PROGRESS | EACH_GROUP, run_check},
    {"diff", "[-g GROUP] [--progress HOW] DIR1 DIR2",
	"find the first difference between two logs; exit with 1 if they "
	"differ",
	DIRS_TWO | OPTION_ENCODING | OPTION_PROGRESS | OPTION_SECRETS |
	    EACH_GROUP,
	run_diff},
    {"export",
	"[--history] [--from INDEX] [--to INDEX] [-t TYPE] [-g GROUP] [DIR]",
	"print the logged operations as JSON, or as input for 'loadgen check'",
	OPTION_RANGE | OPTION_ENCODING | OPTION_HISTORY | OPTION_SECRETS,
	run_export},
    {"compact", "[--progress HOW] [-g GROUP] [--write] [DIR | -s ADDR]",
	"delete the log entries that the newest snapshot covers",
	OPTION_WRITE | OPTION_SERVER | OPTION_PROGRESS, run_compact},
    {"repair", "[-g GROUP] [--write] [--force] [--from-peer ADDR] [DIR]",
	"repair a damaged log, but only where checksums can verify the result",
	OPTION_WRITE | OPTION_FORCE | OPTION_PEER | OPTION_PROGRESS |
	    EACH_GROUP,
	run_repair},
    {"recover",
	"[--all | -g GROUP] --plan FILE [--write --confirm CLUSTER] [DIR]",
	"make DIR part of a new cluster after a permanent loss of quorum",
	OPTION_PLAN | OPTION_WRITE | OPTION_ALL, run_recover},
    {NULL, NULL, NULL, 0, NULL},
};
