/*
 * cmd_check.c - raftwal check: look for damage in the groups of a server.
 */
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/program/output/progress_meter.h"
#include "raftwal/archive/archive_view.h"
#include "raftwal/tool/replica/check_directory.h"
#include "raftwal/tool/show/print.h"
#include "raftwal/tool/skipped.h"
#include "raftwal/tool/waltool.h"

/* The exit statuses of fsck(8). */
#define CHECK_CLEAN 0
#define CHECK_DAMAGE 4
#define CHECK_ERROR 8
#define PROBLEMS_MAX 100000

struct problems {
	struct wal_problem *p;
	size_t count, cap;
	uint64_t unsaid; /* number of problems that were not printed */
	const struct tool *archive; /* set for that of a key-value group */
	bool is_damaged;
};

struct verdict {
	struct wal_report log; /* sums; `first` and `last` are of one group */
	json_t *skipped;
	unsigned groups; /* that could be read */
};

/* An archive begins anywhere, and a snapshot can interrupt it. */
static bool
concerns_archive(const struct tool *t, const struct wal_problem *p)
{
	char file[TOOL_FILE_MAX];

	(void)snprintf(file, sizeof(file), ARCHIVE_VIEW_DIR "/%s", p->file);
	return (strcmp(p->problem, "damaged") == 0 ||
		   strcmp(p->problem, "snapshot") == 0) &&
	       tool_has_file(t, file);
}

static int
store_problem(
    const struct wal_problem *p, struct entry_range entries, void *ctx)
{
	struct problems *all = ctx;
	struct wal_problem *more;

	(void)entries;
	if (all->archive != NULL && !concerns_archive(all->archive, p))
		return 0;
	all->is_damaged |= wal_is_damage(p);
	if (all->count == PROBLEMS_MAX) {
		all->unsaid++;
		return 0;
	}
	if (all->count == all->cap) {
		all->cap = all->cap == 0 ? 16 : all->cap * 2;
		more = reallocarray(all->p, all->cap, sizeof(*more));
		if (more == NULL)
			return -ENOMEM;
		all->p = more;
	}
	all->p[all->count++] = *p;
	return 0;
}

static int
problem_print(
    const struct tool *t, const char *folder, const struct wal_problem *p)
{
	char file[TOOL_FILE_MAX];

	(void)snprintf(
	    file, sizeof(file), "%s%s%s", t->prefix, folder, p->file);
	if (t->output == OUTPUT_JSON)
		return tool_print_json(json_pack(
		    "{s:s,s:I,s:I,s:I,s:I,s:I,s:s,s:s}", "file", file, "offset",
		    (json_int_t)p->offset, "len", (json_int_t)p->len, "group",
		    (json_int_t)p->group, "index", (json_int_t)p->index, "term",
		    (json_int_t)p->term, "problem", p->problem, "detail",
		    p->detail));
	printf(t->output == OUTPUT_TEXT
		   ? "%s offset %" PRIu64 " len %" PRIu64 " group %" PRIu32
		     " index %" PRIu64 " term %" PRIu64 ": %s: %s\n"
		   : "%s\t%" PRIu64 "\t%" PRIu64 "\t%" PRIu32 "\t%" PRIu64
		     "\t%" PRIu64 "\t%s\t%s\n",
	    file, p->offset, p->len, p->group, p->index, p->term, p->problem,
	    p->detail);
	return ferror(stdout) ? -EPIPE : 0;
}

static int
verdict_print(const struct tool *t, const struct verdict *v, bool ok)
{
	const struct wal_report *r = &v->log;

	if (t->output == OUTPUT_JSON)
		return tool_print_json(json_pack(
		    "{s:b,s:I,s:I,s:I,s:I,s:I,s:O}", "ok", ok, "segments",
		    (json_int_t)r->segments, "records", (json_int_t)r->records,
		    "first", (json_int_t)r->first, "last", (json_int_t)r->last,
		    "bytes", (json_int_t)r->bytes, "skipped", v->skipped));
	printf(t->output == OUTPUT_TEXT ? "%s: %" PRIu64 " segments, %" PRIu64
					  " records, entries %" PRIu64
					  " to %" PRIu64 ", %" PRIu64 " bytes\n"
					: "%s\t%" PRIu64 "\t%" PRIu64
					  "\t%" PRIu64 "\t%" PRIu64 "\t%" PRIu64
					  "\n",
	    ok ? "ok" : "damaged", r->segments, r->records, r->first, r->last,
	    r->bytes);
	return ferror(stdout) ? -EPIPE : 0;
}

/* Check the directory.  Repeat the check if a server may be changing it. */
static int
find_problems(struct check *c, struct problems *all)
{
	for (int tries = 1;; tries++) {
		bool is_clean;
		int error;

		all->count = 0;
		all->unsaid = 0;
		all->is_damaged = false;
		error = check_log(c);
		is_clean = all->count == 0;
		if (error == 0)
			error = check_other_files(c);
		is_clean &= error == 0 && !all->is_damaged;
		if (is_clean || (error != 0 && error != -ENOENT) ||
		    !check_should_retry(c->tool, tries))
			return error;
	}
}

/* Check the files of a group or of its archive, and print the problems. */
static int
check_files(struct tool *t, bool is_archive, struct wal_report *log)
{
	const char *folder = is_archive ? ARCHIVE_VIEW_DIR "/" : "";
	struct problems all = {.archive = is_archive ? t : NULL};
	struct check c = {.tool = t, .problem_cb = store_problem, .ctx = &all};
	int error = find_problems(&c, &all);

	meter_hide();
	*log = c.log;
	if (error != 0) {
		free(all.p);
		return tool_fail(t, CHECK_ERROR, "'%s': %s%s", t->dir,
		    is_archive ? "in the archive: " : "",
		    c.error.text[0] != '\0' ? c.error.text : strerror(-error));
	}
	for (size_t i = 0; i < all.count && error == 0; i++)
		error = problem_print(t, folder, &all.p[i]);
	if (all.unsaid > 0)
		fprintf(stderr,
		    "raftwal: %" PRIu64 " more problems not shown\n",
		    all.unsaid);
	free(all.p);
	if (!all.is_damaged || error == -EPIPE)
		return all.is_damaged ? CHECK_DAMAGE : CHECK_CLEAN;
	return tool_fail(t, CHECK_DAMAGE, "'%s': %s", t->dir,
	    is_archive		? "the archive is damaged"
	    : c.log.damaged > 0 ? "the log is damaged"
				: "a file is damaged or missing");
}

/* Check the archive of a key-value group, which is no part of its log. */
static int
check_archive(const struct tool *group)
{
	/* Include wal/, which may say that a damaged place was mended. */
	struct archive_view view = {.under = group->files, .last = UINT64_MAX};
	struct tool t = *group;
	struct errtext et = {""};
	struct wal_report log;
	char path[PATH_MAX];
	int status;

	if (t.is_stream || !tool_has_file(&t, ARCHIVE_VIEW_DIR "/wal"))
		return CHECK_CLEAN;
	(void)snprintf(path, sizeof(path), "%s/" ARCHIVE_VIEW_DIR, t.dir);
	if (disk_real_open(path, false, false, &t.files, &et) < 0)
		return tool_fail(&t, CHECK_ERROR, "%s", et.text);
	t.disk = archive_view_disk(&view);
	status = check_files(&t, true, &log);
	disk_real_close(&t.files);
	return status;
}

static int
check_group_cb(struct tool *t, void *ctx)
{
	struct verdict *v = ctx;
	struct wal_report log;
	const int status = check_files(t, false, &log);
	int archive;

	if (status == CHECK_ERROR)
		return status;
	if (v->groups++ == 0) {
		v->log = log;
	} else {
		v->log.segments += log.segments;
		v->log.records += log.records;
		v->log.bytes += log.bytes;
	}
	skipped_add_files(t, log.damaged > 0, v->skipped);
	archive = check_archive(t);
	return status != CHECK_CLEAN ? status : archive;
}

int
run_check(struct tool *t)
{
	struct verdict v = {.skipped = json_array()};
	const int status = tool_each_group(t, check_group_cb, &v);

	meter_end();
	if (status != CHECK_ERROR)
		(void)verdict_print(t, &v, status == CHECK_CLEAN);
	json_decref(v.skipped);
	return status;
}
