/*
 * cmd_diff.c - raftwal diff: find the first difference between the logs of two
 * servers.
 *
 * An entry has the same bytes in every log.  The command therefore compares raw
 * bytes, over the range of indexes that both logs contain.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>

#include "raftctl/lib/program/output/progress_meter.h"
#include "raftwal/repair/directory_info.h"
#include "raftwal/tool/show/print.h"
#include "raftwal/tool/skipped.h"
#include "raftwal/tool/waltool.h"

#define READ_LEN (1u << 20)
#define DIFFERS 1
#define UNKNOWN 3 /* the logs of a group have no entry in common */

/* One of the two logs, which is read entry by entry. */
struct side {
	const char *dir;
	struct wal *wal;
	struct facts facts;
	uint8_t *buf;
	size_t cap, len, at;
	uint64_t next; /* index of the entry at `at` */
};

struct verdict {
	uint32_t group;
	uint64_t from, to; /* range of entries that both logs contain */
	uint64_t last[2], commit[2];
	uint64_t at; /* index of the first difference, or 0 */
	struct record r[2];
	/* If only one log has the group: the directory of that log.  Otherwise
	 * NULL. */
	const char *only;
};

struct summary {
	unsigned groups;
	bool differs, is_unknown;
};

static bool
is_unknown(const struct verdict *v)
{
	return v->only == NULL && v->from > v->to;
}

static int
side_open(struct side *s, struct disk *disk, struct errtext *et)
{
	const struct wal_options opt = {.read_only = true};
	int error = directory_info_read(disk, &s->facts, et);

	if (error < 0)
		return error;
	error = wal_open(disk, &opt, NULL, NULL, &s->wal, NULL, et);
	s->cap = READ_LEN;
	s->buf = malloc(s->cap);
	return error == 0 && s->buf == NULL ? -ENOMEM : error;
}

static void
side_close(struct side *s)
{
	wal_close(s->wal);
	directory_info_release(&s->facts);
	free(s->buf);
}

static int
side_fill(struct side *s, uint32_t group, uint64_t to)
{
	uint64_t last;
	uint8_t *more;
	size_t need = 0;
	int error =
	    wal_read(s->wal, group, s->next, to, s->buf, s->cap, &need, &last);

	if (error == -EMSGSIZE) {
		more = realloc(s->buf, need);
		if (more == NULL)
			return -ENOMEM;
		s->buf = more;
		s->cap = need;
		error = wal_read(
		    s->wal, group, s->next, to, s->buf, s->cap, &need, &last);
	}
	s->len = error == 0 ? need : 0;
	s->at = 0;
	return error;
}

/* Read the next entry, which is valid until the next call. */
static int
side_next(struct side *s, uint32_t group, uint64_t to, struct record *r,
    const uint8_t **bytes, size_t *size)
{
	int error = s->at == s->len ? side_fill(s, group, to) : 0;

	if (error < 0)
		return error;
	*bytes = s->buf + s->at;
	*size = record_read(*bytes, s->len - s->at, r);
	if (*size == 0)
		return -EBADMSG;
	s->at += *size;
	s->next++;
	return 0;
}

static int
compare_logs(struct side side[2], struct verdict *v)
{
	const uint8_t *bytes[2];
	size_t size[2];
	int error = 0;

	for (int i = 0; i < 2; i++) {
		side[i].next = v->from;
		side[i].len = side[i].at = 0;
	}
	for (uint64_t x = v->from; x <= v->to && error == 0; x++) {
		for (int i = 0; i < 2 && error == 0; i++)
			error = side_next(&side[i], v->group, v->to, &v->r[i],
			    &bytes[i], &size[i]);
		if (error == 0 &&
		    (size[0] != size[1] ||
			memcmp(bytes[0], bytes[1], size[0]) != 0)) {
			v->at = x;
			return 0;
		}
	}
	return error;
}

/* Write one of the two entries that differ, or null. */
static void
write_entry(const struct tool *t, struct jsonwriter *w, const char *name,
    const struct record *r)
{
	struct record hidden;

	if (r == NULL) {
		jsonwriter_null(w, name);
		return;
	}
	r = tool_hide_secret(t, r, &hidden);
	jsonwriter_begin(w, name);
	jsonwriter_string(w, "kind", show_kind(r));
	jsonwriter_i64(w, "term", (int64_t)r->term);
	jsonwriter_i64(w, "stamp", (int64_t)r->stamp);
	show_op(w, r);
	jsonwriter_raw(w, "}");
}

static int
verdict_print(const struct tool *t, const struct verdict *v)
{
	bool committed =
	    v->at > 0 && v->at <= v->commit[0] && v->at <= v->commit[1];
	bool same = v->at == 0 && v->only == NULL && !is_unknown(v);

	meter_hide();
	if (t->output == OUTPUT_JSON) {
		struct jsonwriter w = tool_begin_line(t);

		jsonwriter_i64(&w, "group", v->group);
		jsonwriter_bool(&w, "ok", same);
		jsonwriter_i64(&w, "from", (int64_t)v->from);
		jsonwriter_i64(&w, "to", (int64_t)v->to);
		jsonwriter_i64(&w, "last", (int64_t)v->last[0]);
		jsonwriter_i64(&w, "last2", (int64_t)v->last[1]);
		jsonwriter_i64(&w, "index", (int64_t)v->at);
		jsonwriter_bool(&w, "committed", committed);
		write_entry(t, &w, "entry", v->at > 0 ? &v->r[0] : NULL);
		write_entry(t, &w, "entry2", v->at > 0 ? &v->r[1] : NULL);
		return tool_end_line(&w);
	}
	if (t->output == OUTPUT_FIELDS)
		printf("%" PRIu32 "\t%s\t%" PRIu64 "\t%" PRIu64 "\t%" PRIu64
		       "\t%" PRIu64 "\t%" PRIu64 "\n",
		    v->group,
		    same	    ? "same"
		    : is_unknown(v) ? "unknown"
				    : "differs",
		    v->from, v->to, v->last[0], v->last[1], v->at);
	else if (v->only != NULL)
		printf("group %" PRIu32 ": only in '%s'\n", v->group, v->only);
	else if (is_unknown(v))
		printf("group %" PRIu32 ": no common entries; the logs end at "
		       "%" PRIu64 " and %" PRIu64 "\n",
		    v->group, v->last[0], v->last[1]);
	else if (same)
		printf("group %" PRIu32 ": identical from index %" PRIu64
		       " to %" PRIu64 "; the logs end at %" PRIu64
		       " and %" PRIu64 "\n",
		    v->group, v->from, v->to, v->last[0], v->last[1]);
	else
		printf("group %" PRIu32 ": first difference at index %" PRIu64
		       ", terms %" PRIu64 " and %" PRIu64 "%s\n",
		    v->group, v->at, v->r[0].term, v->r[1].term,
		    committed ? "; both entries are committed" : "");
	return ferror(stdout) ? -EPIPE : 0;
}

/*
 * Compare one group.  has[i] describes the group in log i, or is NULL if that
 * log does not contain the group.
 */
static int
diff_group(struct tool *t, struct side side[2],
    const struct group_facts *const has[2], struct summary *sum)
{
	struct verdict v = {.from = 0};
	int error;

	for (int i = 0; i < 2; i++) {
		if (has[i] == NULL) {
			v.only = side[1 - i].dir;
			continue;
		}
		v.group = has[i]->log.group;
		v.last[i] = has[i]->log.last;
		v.commit[i] = has[i]->commit;
		if (has[i]->log.first > v.from)
			v.from = has[i]->log.first;
	}
	v.to = v.last[0] < v.last[1] ? v.last[0] : v.last[1];
	error = v.only == NULL ? compare_logs(side, &v) : 0;
	if (error < 0)
		return error;
	sum->groups++;
	sum->differs |= v.at > 0 || v.only != NULL;
	sum->is_unknown |= is_unknown(&v);
	return verdict_print(t, &v);
}

/*
 * Compare each group in side[log] with the same group in the other log.  Call
 * this function for log 0 and then for log 1.  For log 1, skip the groups that
 * log 0 also has, because they have already been compared.
 */
static int
diff_groups(struct tool *t, struct side side[2], int log, struct summary *sum)
{
	const struct group_facts *has[2];
	const struct facts *facts = &side[log].facts;
	int error = 0;

	for (size_t i = 0; i < facts->count && error == 0; i++) {
		has[log] = &facts->group[i];
		has[1 - log] = directory_info_group(
		    &side[1 - log].facts, has[log]->log.group);
		if (log == 0 || has[0] == NULL)
			error = diff_group(t, side, has, sum);
	}
	return error;
}

/* Name the parts of a directory that the comparison skips. */
static void
warn_skipped(const struct tool *t, const struct side *s)
{
	const struct facts *f = &s->facts;

	for (size_t i = 0; i < f->count; i++)
		(void)skipped_warn_entries(t, s->dir, f, &f->group[i].log);
}

static int
diff_logs_cb(struct tool *t, void *differs)
{
	struct side side[2] = {{.dir = t->dir}, {.dir = t->dir2}};
	struct errtext et = {""};
	struct summary sum = {0};
	int error = side_open(&side[0], &t->disk, &et);

	if (error == 0) {
		error = side_open(&side[1], &t->disk2, &et);
		if (error < 0)
			/* name the second directory in the error */
			t->dir = t->dir2;
	}
	for (int i = 0; i < 2 && error == 0; i++)
		error = diff_groups(t, side, i, &sum);
	for (int i = 0; i < 2 && error == 0; i++)
		warn_skipped(t, &side[i]);
	side_close(&side[0]);
	side_close(&side[1]);
	*(bool *)differs |= sum.differs;
	if (sum.differs && (error == 0 || error == -EPIPE))
		return DIFFERS;
	if (error != 0 && error != -EPIPE)
		return tool_finish(t, error, &et);
	if (sum.groups == 0)
		return tool_fail(t, EX_NOINPUT,
		    "'%s': nothing was compared: both logs are empty", t->dir);
	if (sum.is_unknown)
		return tool_fail(t, UNKNOWN,
		    "'%s': nothing was compared: the logs have no common "
		    "entries",
		    t->dir);
	return 0;
}

int
run_diff(struct tool *t)
{
	bool differs = false;
	const int status = tool_each_group(t, diff_logs_cb, &differs);

	return differs ? DIFFERS : status;
}
