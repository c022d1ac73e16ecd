/*
 * snapshot_commands.c - the commands info, ls, cat, export and diff.
 */
#include "raftsnap/snapshot_commands.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/program/output/progress_meter.h"
#include "raftctl/lib/records/registry.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/base/option_values.h"
#include "raftsnap/io/backup_groups.h"
#include "raftsnap/io/read_source.h"
#include "raftsnap/state/image.h"
#include "raftsnap/state/json.h"
#include "raftsnap/state/leased_keys.h"
#include "raftsnap/state/open_snapshot.h"
#include "raftsnap/state/stream_backup.h"

/* ---- reading ----------------------------------------------------------- */

/* A snapshot that is being read, with its current record. */
struct source {
	struct tool_input own, *in;
	struct snap_reader *reader;
	struct image image;
	struct errtext et;
	uint8_t key[WIRE_KEY_LEN_MAX];
	struct image_record rec;
	int state; /* result of the last image_next() */
};

/*
 * Read the rest of the snapshot, and report any damage.  If the snapshot is
 * intact but `error` is set, report that the content is not supported.
 */
static int
explain_error(struct source *s, int error, struct snap_sum *sum)
{
	int damaged = snap_reader_finish(s->reader, sum, &s->et);

	if (damaged < 0 || error == 0)
		return damaged;
	return errtext(&s->et, error,
	    "the snapshot does not contain the state of a key-value store");
}

static int
source_begin(struct source *s, struct tool_input *in, bool image)
{
	int error;

	s->in = in;
	meter_begin(snaptool.command, in->is_backup ? in->left : in->total);
	error = snaptool_reader(in, &s->reader, &s->et);
	if (error == 0 && image) {
		error = image_open(&s->image, s->reader);
		if (error < 0)
			error = explain_error(s, error, NULL);
	}
	return error < 0 ? snaptool_input_fail(in, error, s->et.text) : TOOL_OK;
}

static int
source_open(struct source *s, const char *name, bool image)
{
	int status;

	memset(s, 0, sizeof(*s));
	status = snaptool_open(name, &s->own);
	return status == TOOL_OK ? source_begin(s, &s->own, image) : status;
}

static void
source_end(struct source *s)
{
	meter_end();
	image_close(&s->image);
	snap_reader_free(s->reader);
}

static void
source_close(struct source *s)
{
	source_end(s);
	snaptool_close(&s->own);
}

static int
source_next(struct source *s)
{
	s->state = image_next(&s->image, &s->rec, s->key);
	return s->state;
}

/*
 * Verify the snapshot.  Read it to the end first, because the verification
 * needs the footer.
 */
static int
source_finish(struct source *s, struct snap_sum *sum)
{
	int error = explain_error(s, s->state < 0 ? s->state : 0, sum);

	return error < 0 ? snaptool_input_fail(s->in, error, s->et.text)
			 : TOOL_OK;
}

/*
 * Remove the first operand, which is the file name, and store it in *file.  If
 * an option such as --dir selects the input, set *file to NULL instead.  Return
 * false if the number of remaining operands is outside the range min..max.
 */
static bool
take_operands(int *argc, char ***argv, int min, int max, const char **file)
{
	*file = NULL;
	if (!snaptool_has_source()) {
		if (*argc < 1)
			return false;
		*file = (*argv)[0];
		(*argc)--;
		(*argv)++;
	}
	return *argc >= min && *argc <= max;
}

/* ---- commands ---------------------------------------------------------- */

/* Replace milliseconds since 1970 by the local time. */
static void
convert_to_date(json_t *o, const char *name)
{
	const time_t at = (time_t)(jsontext_integer(o, name) / 1000);
	char text[64];
	struct tm tm;

	if (at > 0 && localtime_r(&at, &tm) != NULL &&
	    strftime(text, sizeof(text), "%F %T %z", &tm) > 0)
		(void)json_object_set_new(o, name, json_string(text));
}

/* Print a JSON object for a terminal, one field per line. */
static void
print_lines(json_t *o)
{
	const char *name;
	json_t *value;

	convert_to_date(o, "created");
	json_object_foreach(o, name, value)
	{
		char *text =
		    json_is_string(value)
			? NULL
			: json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY);

		printf("%-17s%s\n", name,
		    json_is_string(value) ? json_string_value(value)
		    : text != NULL	  ? text
					  : "");
		free(text);
	}
	json_decref(o);
}

static json_t *
info_json(const struct source *s, const struct snap_sum *sum)
{
	const struct snap_meta *m = snap_reader_meta(s->reader);
	json_t *o = json_pack(
	    "{s:o,s:I,s:I,s:I,s:o,s:o,s:I,s:I,s:I,s:I,s:I,s:o,s:I,s:i,s:o,s:b}",
	    "file", jsontext_string(s->in->name), "group", (json_int_t)m->group,
	    "index", (json_int_t)m->index, "term", (json_int_t)m->term,
	    "cluster", jsontext_hex(m->cluster, SNAP_ID_LEN), "members",
	    json_members(m), "keys", (json_int_t)s->image.keys, "rev",
	    (json_int_t)m->rev, "stamp", (json_int_t)m->stamp, "bytes",
	    (json_int_t)sum->plain_len, "compressed_bytes",
	    (json_int_t)sum->file_len, "digest",
	    jsontext_hex(m->digest, sizeof(m->digest)), "created",
	    (json_int_t)m->created_ms, "format", (int)snap_format(m), "id",
	    jsontext_hex(sum->id, SNAP_ID_LEN), "ok", 1);

	for (int i = 0; i < IMAGE_TABLES; i++)
		(void)json_object_set_new(o, image_table_name[i],
		    json_integer((json_int_t)s->image.table[i].items));
	/* A snapshot does not contain the group's name, so take the name from
	 * the backup. */
	(void)json_object_set_new(o, "name",
	    s->in->entry.name[0] != '\0' ? json_string(s->in->entry.name)
					 : json_null());
	return o;
}

static void
print_object(json_t *o)
{
	meter_hide();
	if (isatty(STDOUT_FILENO) == 1 && !snaptool.json)
		print_lines(o);
	else
		json_print(o);
}

static int
print_stream_info(struct tool_input *in, struct snap_sum *sum)
{
	json_t *o = json_object();
	int status;

	meter_begin(snaptool.command, 0);
	status = stream_backup_verify(in, sum, o);
	meter_end();
	if (status == TOOL_OK)
		print_object(o);
	else
		json_decref(o);
	return status;
}

static int
print_info(void *ctx, struct tool_input *in, struct snap_sum *sum)
{
	struct source s = {.state = 0};
	int status;

	(void)ctx;
	if (backup_at_stream(in))
		return print_stream_info(in, sum);
	status = source_begin(&s, in, true);
	while (status == TOOL_OK && source_next(&s) == 1)
		;
	if (status == TOOL_OK)
		status = source_finish(&s, sum);
	if (status == TOOL_OK)
		print_object(info_json(&s, sum));
	source_end(&s);
	return status;
}

int
snapcmd_info(int argc, char **argv)
{
	struct tool_input in;
	struct snap_sum sum;
	const char *file;
	int status;

	if (!take_operands(&argc, &argv, 0, 0, &file))
		return TOOL_USAGE;
	status = snaptool_open_whole(file, &in);
	if (status == TOOL_OK)
		status = in.is_backup && snaptool.group == NULL
			     ? backup_walk(&in, print_info, NULL)
			     : print_info(NULL, &in, &sum);
	snaptool_close(&in);
	return status;
}

/* Run the callback on each record of a snapshot. */
static int
each_record(const char *name, void (*what)(const struct image_record *, void *),
    void *ctx)
{
	struct source s;
	int status = source_open(&s, name, true);

	while (status == TOOL_OK && !ferror(stdout) && source_next(&s) == 1)
		what(&s.rec, ctx);
	/* If a write to standard output failed, run_command() decides whether
	 * to report the failure. */
	if (status == TOOL_OK && !ferror(stdout))
		status = source_finish(&s, NULL);
	source_close(&s);
	return status;
}

static void
print_key(const struct image_record *r, void *ctx)
{
	const char *prefix = ctx;
	size_t len = strlen(prefix);

	if (r->key_len < len || memcmp(r->key, prefix, len) != 0)
		return;
	if (snaptool.json) {
		output_end_line(json_begin_record(r, snaptool.secrets));
		return;
	}
	(void)fwrite(r->key, 1, r->key_len, stdout);
	(void)putchar(snaptool.zero ? '\0' : '\n');
}

int
snapcmd_ls(int argc, char **argv)
{
	char none[] = "";
	const char *file;

	if (!take_operands(&argc, &argv, 0, 1, &file))
		return TOOL_USAGE;
	return each_record(file, print_key, argc == 1 ? argv[0] : none);
}

struct wanted {
	const char *key;
	uint8_t *value;
	size_t len;
	bool found;
};

static void
find_value(const struct image_record *r, void *ctx)
{
	struct wanted *w = ctx;

	if (r->key_len != strlen(w->key) ||
	    memcmp(r->key, w->key, r->key_len) != 0)
		return;
	w->found = true;
	w->value = malloc(r->value_len + 1);
	if (w->value != NULL)
		memcpy(w->value, r->value, r->value_len);
	w->len = r->value_len;
}

/* Verify the whole snapshot, and then print the value of one key. */
int
snapcmd_cat(int argc, char **argv)
{
	struct wanted w = {0};
	const char *file;
	int status;

	if (!take_operands(&argc, &argv, 1, 1, &file))
		return TOOL_USAGE;
	w.key = argv[0];
	status = each_record(file, find_value, &w);
	if (status == TOOL_OK && w.found && w.value == NULL)
		status = snaptool_fail(-ENOMEM, w.key, NULL);
	else if (status == TOOL_OK && !w.found)
		status = TOOL_NO;
	if (status == TOOL_OK)
		(void)fwrite(w.value, 1, w.len, stdout);
	free(w.value);
	return status;
}

/*
 * Collect the leases, which follow the records, and rewind the input.  Ignore
 * errors in the snapshot, because the second pass reports them.
 */
static int
read_leases(struct tool_input *in, struct leased_keys *leases)
{
	const struct tool_input start = *in;
	const off_t at = lseek(in->fd, 0, SEEK_CUR);
	struct source s = {.in = in};

	if (snaptool_reader(in, &s.reader, &s.et) == 0 &&
	    image_open(&s.image, s.reader) == 0) {
		s.image.leases = leases;
		while (source_next(&s) == 1)
			continue;
	}
	image_close(&s.image);
	snap_reader_free(s.reader);
	*in = start;
	if (s.state == -ENOMEM)
		return snaptool_fail(s.state, in->name, NULL);
	return snaptool_rewind(in, at);
}

/* Print a record.  `now` is the replicated time of the snapshot. */
static void
print_record(
    const struct image_record *r, struct leased_keys *leases, uint64_t now)
{
	const struct key_lease l = leased_keys_find(leases, r->key, r->key_len);
	struct jsonwriter *w = json_begin_record(r, snaptool.secrets);

	jsonwriter_id(w, "lease", l.id);
	if (l.id != 0)
		jsonwriter_u64(
		    w, "remaining_ms", l.due > now ? l.due - now : 0);
	else
		jsonwriter_null(w, "remaining_ms");
	output_end_line(w);
}

/*
 * End a failed export with the mark of `raftctl export`.  An import at the
 * other end of a pipe cannot see the exit status.
 */
static void
mark_failure(void)
{
	(void)puts("{\"failed\":true,\"last\":false}");
}

int
snapcmd_export(int argc, char **argv)
{
	struct leased_keys leases = {.count = 0};
	struct source s = {.state = 0};
	const char *file;
	int status;

	if (!take_operands(&argc, &argv, 0, 0, &file))
		return TOOL_USAGE;
	status = snaptool_open(file, &s.own);
	if (status == TOOL_OK)
		status = snaptool_make_seekable(&s.own);
	if (status == TOOL_OK)
		status = read_leases(&s.own, &leases);
	if (status == TOOL_OK)
		status = source_begin(&s, &s.own, true);
	while (status == TOOL_OK && !ferror(stdout) && source_next(&s) == 1)
		print_record(&s.rec, &leases, s.image.time);
	if (status == TOOL_OK && !ferror(stdout))
		status = source_finish(&s, NULL);
	source_close(&s);
	leased_keys_release(&leases);
	if (status != TOOL_OK || json_has_lost_line() ||
	    (ferror(stdout) && snaptool_signal != 0))
		mark_failure();
	return status;
}

/* ---- diff -------------------------------------------------------------- */

static int
compare_keys(const struct source *a, const struct source *b)
{
	size_t n =
	    a->rec.key_len < b->rec.key_len ? a->rec.key_len : b->rec.key_len;
	int c;

	if (a->state != 1 || b->state != 1)
		return b->state != 1 ? -1 : 1;
	c = memcmp(a->rec.key, b->rec.key, n);
	if (c != 0)
		return c;
	return a->rec.key_len < b->rec.key_len
		   ? -1
		   : a->rec.key_len > b->rec.key_len;
}

static bool
records_equal(const struct image_record *a, const struct image_record *b)
{
	return a->value_len == b->value_len && a->mod_rev == b->mod_rev &&
	       a->create_rev == b->create_rev && a->version == b->version &&
	       memcmp(a->value, b->value, a->value_len) == 0;
}

/* Begin a line of diff.  `group` is 0 unless several groups are compared. */
static struct jsonwriter *
begin_change(const char *change, uint32_t group)
{
	struct jsonwriter *w = output_begin_line(OUTPUT_AUTO);

	jsonwriter_string(w, "change", change);
	if (group != 0)
		jsonwriter_u64(w, "group", group);
	return w;
}

static void
print_change(const char *change, uint32_t group, const struct image_record *r)
{
	struct jsonwriter *w = begin_change(change, group);

	jsonwriter_bytes(w, "key", mp_span(r->key, r->key_len), OUTPUT_AUTO);
	output_end_line(w);
}

/* Compare the records of two open snapshots.  Return true if they differ. */
static bool
differ_in_records(struct source *a, struct source *b, uint32_t group)
{
	bool differ = false;

	(void)source_next(a);
	(void)source_next(b);
	while (a->state >= 0 && b->state >= 0 && !ferror(stdout) &&
	       (a->state == 1 || b->state == 1)) {
		int c = compare_keys(a, b);
		bool equal = c == 0 && records_equal(&a->rec, &b->rec);

		differ |= !equal;
		if (!equal)
			print_change(c < 0   ? "removed"
				     : c > 0 ? "added"
					     : "changed",
			    group, c > 0 ? &b->rec : &a->rec);
		if (c <= 0)
			(void)source_next(a);
		if (c >= 0)
			(void)source_next(b);
	}
	return differ;
}

static bool
differ_in_tables(const struct image *a, const struct image *b, uint32_t group)
{
	bool differ = false;

	for (int i = 0; i < IMAGE_TABLES; i++) {
		struct jsonwriter *w;

		if (a->table[i].items == 0 && b->table[i].items == 0)
			continue;
		if (memcmp(a->table[i].hash, b->table[i].hash,
			sizeof(a->table[i].hash)) == 0)
			continue;
		w = begin_change("changed", group);
		jsonwriter_string(w, "table", image_table_name[i]);
		output_end_line(w);
		differ = true;
	}
	return differ;
}

/* Compare the current snapshots of two inputs.  Return an exit status. */
static int
diff_stores(struct tool_input in[2], uint32_t group, bool *differ)
{
	struct source *s = calloc(2, sizeof(*s));
	int status;

	if (s == NULL)
		return TOOL_OS;
	status = source_begin(&s[0], &in[0], true);
	if (status == TOOL_OK)
		status = source_begin(&s[1], &in[1], true);
	if (status == TOOL_OK)
		*differ |= differ_in_records(&s[0], &s[1], group);
	for (int i = 0; i < 2 && status == TOOL_OK && !ferror(stdout); i++)
		status = source_finish(&s[i], NULL);
	if (status == TOOL_OK && !ferror(stdout))
		*differ |= differ_in_tables(&s[0].image, &s[1].image, group);
	source_end(&s[0]);
	source_end(&s[1]);
	free(s);
	return status;
}

/* Go to the next group of a backup.  Describe a stream group in `info`. */
static int
leave_group(struct tool_input *in, json_t *info)
{
	struct snap_sum sum;
	const int status = backup_at_stream(in)
			       ? stream_backup_verify(in, &sum, info)
			       : TOOL_OK;

	return status == TOOL_OK ? backup_next_part(in) : status;
}

/* Compare a group that both backups have, and go to the next groups. */
static int
diff_group(struct tool_input in[2], bool *differ)
{
	const uint32_t group = in[0].entry.group;
	json_t *info[2] = {json_object(), json_object()};
	const bool has_streams =
	    backup_at_stream(&in[0]) || backup_at_stream(&in[1]);
	int status = has_streams ? TOOL_OK : diff_stores(in, group, differ);

	for (int i = 0; i < 2 && status == TOOL_OK && !ferror(stdout); i++)
		status = leave_group(&in[i], info[i]);
	if (status == TOOL_OK && has_streams &&
	    !json_equal(json_object_get(info[0], "digest"),
		json_object_get(info[1], "digest"))) {
		output_end_line(begin_change("changed", group));
		*differ = true;
	}
	json_decref(info[0]);
	json_decref(info[1]);
	return status;
}

/* Compare all groups of two backups, which are sorted by their numbers. */
static int
diff_backups(struct tool_input in[2], bool *differ)
{
	int status = TOOL_OK;

	while (status == TOOL_OK && !ferror(stdout)) {
		const uint32_t a = in[0].entry.group, b = in[1].entry.group;
		const bool is_added = a == 0 || (b != 0 && b < a);

		if (a == 0 && b == 0)
			break;
		if (a == b) {
			status = diff_group(in, differ);
			continue;
		}
		output_end_line(begin_change(
		    is_added ? "added" : "removed", is_added ? b : a));
		*differ = true;
		status = leave_group(&in[is_added], NULL);
	}
	return status;
}

int
snapcmd_diff(int argc, char **argv)
{
	struct tool_input in[2] = {{.fd = -1}, {.fd = -1}};
	const char *file;
	bool differ = false;
	int status, backups;

	if (!take_operands(&argc, &argv, 1, 1, &file))
		return TOOL_USAGE;
	status = snaptool_open(file, &in[0]);
	if (status == TOOL_OK)
		status = snaptool_open(argv[0], &in[1]);
	backups =
	    snaptool.group == NULL ? in[0].is_backup + in[1].is_backup : 0;
	if (status == TOOL_OK && backups == 1)
		fprintf(stderr,
		    "raftsnap: comparing only group 1 of the backup: "
		    "select another group with --group\n");
	if (status == TOOL_OK)
		status = backups == 2 ? diff_backups(in, &differ)
				      : diff_stores(in, 0, &differ);
	snaptool_close(&in[0]);
	snaptool_close(&in[1]);
	return status == TOOL_OK && differ ? TOOL_NO : status;
}
