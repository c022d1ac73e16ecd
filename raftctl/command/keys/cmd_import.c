/*
 * cmd_import.c - import: load keys and values from an export or from another
 * key-value store.
 *
 * Each JSON object has a key and a value.  This file reads the objects, and
 * import_queue.c stores them.
 */
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raftctl/command/keys/commands.h"
#include "raftctl/command/keys/etcd_output.h"
#include "raftctl/command/keys/import_queue.h"
#include "raftctl/command/keys/prune_keys.h"
#include "raftctl/lib/base/jsontext.h"
#include "raftctl/lib/program/json_input.h"
#include "raftctl/lib/program/progress_meter.h"
#include "raftctl/lib/wire/feature_level.h"
#include "raftctl/lib/wire/job_keys.h"
#include "raftctl/lib/wire/registry.h"

/*
 * Limit for the length of a JSON object.  An object with the longest allowed
 * value fits, even if each byte is written as an escape sequence.
 */
#define OBJECT_LEN_MAX ((size_t)8 * WIRE_VALUE_LEN_MAX)

const struct program_option cmd_import_options[] = {
    {"prune", 0, "PREFIX", "delete the keys with PREFIX that the input lacks"},
    {"prune-all", 0, NULL, "delete all keys that the input lacks"},
    {"skip-leased", 0, NULL, "skip keys that had a lease or a time to live"},
    {"dry-run", 'n', NULL, "check the input and show the changes; make none"},
    {"changes", 0, NULL, "print a record per added, changed or deleted key"},
    {0},
};
enum {
	IMPORT_PRUNE,
	IMPORT_PRUNE_ALL,
	IMPORT_SKIP_LEASED,
	IMPORT_DRY_RUN,
	IMPORT_CHANGES
};

struct import {
	struct import_changes changes;
	struct import_queue queue;
	uint64_t skipped, leased;
	bool skip_leased;
	struct { /* jobs whose claim or delay was skipped */
		uint64_t count;
		char queue[JOB_NAME_MAX + 1]; /* of the first one */
		bool has_other_queue;
	} jobs;
	bool is_offline; /* a dry run without a server checks only the input */
	struct wire_error
	    outage; /* why no server was found; WIRE_OK: no error */
	struct prune prune;
	/* the newest field "last" was false, so more objects must follow */
	bool expects_more;
	bool has_failed_export; /* an object had the field "failed" */
	bool has_end; /* the input marks its end with "last" or with ']' */
	struct {
		bool is_key; /* the current object is an element of "kvs" */
		/* a key of this listing had a value: not --keys-only */
		bool has_value;
		bool has_more; /* --limit has cut the last response */
		struct etcd_pages pages;
		uint64_t leased;
		/* line and key of each object before the first value */
		struct mp_buf held;
		uint64_t unsure; /* keys that were queued without has_value */
	} etcd;
	/* objects that look like base64 of another store, but count as text */
	uint64_t undecoded, first_undecoded_line;
	bool has_consul; /* an object was of Consul */
	/* a JSON line with "flags" had text: a script has decoded the values */
	bool is_decoded;
	const char *name;
	int fd;
	bool has_input; /* at least one byte was read */
	struct jsonreader in;
};

/*
 * Return true for an object of `consul kv export`, whose value is base64.
 * Consul writes an array, so JSON lines were already converted by a script.
 */
static bool
is_of_consul(const struct import *im, json_t *j)
{
	size_t optional = (size_t)(json_object_get(j, "namespace") != NULL) +
			  (json_object_get(j, "partition") != NULL);

	return im->in.split.array != 0 &&
	       json_is_string(json_object_get(j, "key")) &&
	       json_is_number(json_object_get(j, "flags")) &&
	       json_is_string(json_object_get(j, "value")) &&
	       json_object_size(j) == 3 + optional;
}

/* Point the item's key and value into its data.  Return 0 or -ENOMEM. */
static int
finish_item(struct import_item *item)
{
	struct mp_cur c = mp_cur(item->data.data, item->data.len);

	return item->data.failed || mp_read_bytes(&c, &item->key) < 0 ||
		       mp_read_bytes(&c, &item->value) < 0
		   ? -ENOMEM
		   : 0;
}

/* Read the key and the value of an object.  Return 0 or -errno. */
static int
read_item(const struct import *im, struct import_item *item, json_t *j)
{
	struct mp_buf *b = &item->data;
	int r = json_input_put_bytes(b, j, "key");

	if (r == 0)
		r = is_of_consul(im, j)
			? json_input_put_base64(b, json_object_get(j, "value"))
			: json_input_put_bytes(b, j, "value");
	return r == 0 ? finish_item(item) : r;
}

/* Check the limits of the protocol.  A server can have lower ones. */
static int
check_item(
    struct cli *cli, const struct import *im, const struct import_item *item)
{
	const bool is_key = item->key.len > WIRE_KEY_LEN_MAX;
	char key[IMPORT_NAME_MAX];

	if (item->key.len == 0)
		return cli_fail(cli, WIRE_USAGE,
		    "'%.100s' line %llu: the key is empty", im->name,
		    (unsigned long long)item->line);
	if (!is_key && item->value.len <= (size_t)WIRE_VALUE_LEN_MAX)
		return -1;
	return cli_fail(cli, WIRE_TOO_LARGE,
	    "'%.80s' line %llu: %s too long: %zu bytes, the limit is %u: key "
	    "'%s'",
	    im->name, (unsigned long long)item->line, is_key ? "key" : "value",
	    is_key ? item->key.len : item->value.len,
	    is_key ? WIRE_KEY_LEN_MAX : WIRE_VALUE_LEN_MAX,
	    import_item_name(item, key));
}

/*
 * Return true if the key and the value in `j` are both strings.  The caller
 * passes an object that read_item() has rejected, so true means that a
 * string is invalid base64.
 */
static bool
has_bad_base64(json_t *j)
{
	json_t *key = json_object_get(j, "key");
	json_t *value = json_object_get(j, "value");

	if (key == NULL)
		key = json_object_get(j, "key_b64");
	if (value == NULL)
		value = json_object_get(j, "value_b64");
	return json_is_string(key) && json_is_string(value);
}

/* Report an invalid object.  `error` is the result of read_item(). */
static int
fail_invalid_object(struct cli *cli, struct import *im, json_t *j, int error)
{
	return cli_fail(cli, error == -ENOMEM ? WIRE_BUG : WIRE_DATA,
	    "'%.100s' line %llu: %s", im->name,
	    (unsigned long long)jsonreader_line(&im->in),
	    error == -ENOMEM ? "out of memory"
	    : im->etcd.is_key
		? "'key' or 'value' in etcd's 'kvs' is missing or not base64"
	    : error == -ENOENT ? "'key' or 'value' is missing"
	    : is_of_consul(im, j)
		? "'value' is not base64, but 'flags' indicates "
		  "an export of Consul"
	    : has_bad_base64(j) ? "'key_b64' or 'value_b64' is not base64"
				: "'key' and 'value' must be strings");
}

static bool
had_lease(json_t *j)
{
	json_t *lease = json_object_get(j, "lease");

	return json_is_string(lease)
		   ? json_string_length(lease) > 0 &&
			 strcmp(json_string_value(lease), "0") != 0
		   : json_number_value(lease) != 0;
}

static bool
is_base64(json_t *text)
{
	struct mp_buf b;
	int r;

	if (json_string_length(text) == 0)
		return false;
	mp_buf_init(&b);
	r = json_input_put_base64(&b, text);
	mp_buf_release(&b);
	return r == 0;
}

/*
 * Count an object that is stored as text, but is probably base64: an edited
 * object of Consul, or an element that a script has taken from etcd's "kvs".
 */
static void
count_undecoded(struct import *im, json_t *j)
{
	json_t *value = json_object_get(j, "value");
	bool in_array = im->in.split.array != 0;
	bool like_consul =
	    (in_array && im->has_consul) || json_object_get(j, "flags") != NULL;

	if (like_consul && !in_array && json_string_length(value) > 0 &&
	    !is_base64(value))
		im->is_decoded = true;
	if (is_of_consul(im, j))
		im->has_consul = true;
	else if (((like_consul && is_base64(value)) ||
		     (json_object_get(j, "create_revision") != NULL &&
			 is_base64(json_object_get(j, "key")))) &&
		 im->undecoded++ == 0)
		im->first_undecoded_line = jsonreader_line(&im->in);
}

static void
count_skipped_job(struct import *im, struct mp_span key)
{
	char queue[sizeof(im->jobs.queue)];
	struct job_name name;
	enum job_part part;

	if (!job_key_read(key, &name, &part) || part != JOB_PART_TAKEN)
		return;
	wire_copy_text(queue, sizeof(queue), name.queue.p + JOBS_PREFIX_LEN,
	    name.queue.len - JOBS_PREFIX_LEN - 1);
	if (im->jobs.count++ == 0)
		memcpy(im->jobs.queue, queue, sizeof(queue));
	im->jobs.has_other_queue |= strcmp(im->jobs.queue, queue) != 0;
}

/* Count a valid object, and return true if the command must store it. */
static bool
accept_object(struct import *im, json_t *j, struct mp_span key)
{
	/* An export of raftsnap contains the group registry.  Its records could
	 * overwrite those of existing groups, or register missing groups. */
	if (registry_is_ours(key)) {
		im->skipped++;
		return false;
	}
	prune_keep(&im->prune, key);
	im->leased += had_lease(j);
	im->etcd.leased += im->etcd.is_key && had_lease(j);
	if ((im->skip_leased || im->etcd.is_key) && had_lease(j)) {
		count_skipped_job(im, key);
		return false;
	}
	count_undecoded(im, j);
	im->queue.keys += im->is_offline;
	return !im->is_offline;
}

/* Queue a put of an empty value.  With `keeps`, an existing value stays. */
static int
queue_empty(struct cli *cli, struct import *im, struct mp_span key, bool keeps,
    uint64_t line)
{
	struct import_item item = {.line = line, .keeps = keeps};

	mp_put_bin(&item.data, key.p, key.len);
	mp_put_bin(&item.data, "", 0);
	if (finish_item(&item) < 0) {
		mp_buf_release(&item.data);
		return cli_fail(cli, WIRE_BUG, "out of memory");
	}
	im->etcd.unsure += keeps;
	return import_queue_add(cli, &im->queue, &item);
}

/*
 * In etcd's output, an empty value looks like the effect of --keys-only, so the
 * keys before the first value are held back.  Store these keys now.  If no key
 * has had a value, erase no existing value.  Use batches of their own, because
 * a key that keeps its value must not replace a queued key.
 */
static int
write_held(struct cli *cli, struct import *im)
{
	struct mp_buf *held = &im->etcd.held;
	struct mp_span key;
	struct mp_cur c;
	uint64_t line;
	int status;

	if (held->len == 0)
		return -1;
	c = mp_cur(held->data, held->len);
	status = import_queue_flush(cli, &im->queue);
	while (status < 0 && mp_read_u64(&c, &line) == 0 &&
	       mp_read_bytes(&c, &key) == 0)
		status = queue_empty(cli, im, key, !im->etcd.has_value, line);
	mp_buf_reset(held);
	return status < 0 ? import_queue_flush(cli, &im->queue) : status;
}

static int
hold_key(struct cli *cli, struct import *im, struct mp_span key)
{
	mp_put_u64(&im->etcd.held, jsonreader_line(&im->in));
	mp_put_bin(&im->etcd.held, key.p, key.len);
	return im->etcd.held.failed ? cli_fail(cli, WIRE_BUG, "out of memory")
				    : -1;
}

static int
queue_object(struct cli *cli, struct import *im, json_t *j)
{
	bool holds = im->etcd.is_key && !im->etcd.has_value;
	int status = holds ? -1 : write_held(cli, im), r;
	struct import_item item = {.line = jsonreader_line(&im->in)};

	if (status >= 0)
		return status;
	r = read_item(im, &item, j);
	status = r < 0 ? fail_invalid_object(cli, im, j, r)
		       : check_item(cli, im, &item);
	if (status < 0 && accept_object(im, j, item.key)) {
		if (!holds)
			return import_queue_add(cli, &im->queue, &item);
		status = hold_key(cli, im, item.key);
	}
	mp_buf_release(&item.data);
	return status;
}

static int
queue_etcd_key(struct cli *cli, struct import *im, json_t *kv)
{
	json_t *j = etcd_output_convert(kv);
	int status;

	if (j == NULL)
		return cli_fail(cli, WIRE_BUG, "out of memory");
	im->etcd.has_value |= json_object_get(kv, "value") != NULL;
	im->etcd.pages.keys++;
	im->etcd.is_key = true;
	status = queue_object(cli, im, j);
	im->etcd.is_key = false;
	json_decref(j);
	return status;
}

/* Check the fields of etcd's response that follow the keys. */
static int
end_etcd_response(struct cli *cli, struct import *im, json_t *j)
{
	const char *why = NULL;
	int status;

	if (j == NULL)
		why = "the end of etcd's output is truncated or invalid";
	else if (json_object_get(j, "key") != NULL ||
		 json_object_get(j, "key_b64") != NULL)
		why = "the object begins like etcd's output, but has a key";
	else if (json_object_get(j, "kvs") == NULL &&
		 json_is_number(json_object_get(j, "count")) &&
		 json_number_value(json_object_get(j, "count")) > 0)
		why = "etcd's output has a count, but no keys";
	if (why != NULL)
		return cli_fail(cli, WIRE_DATA, "'%.100s' line %llu: %s",
		    im->name, (unsigned long long)jsonreader_line(&im->in),
		    why);
	im->etcd.has_more = json_is_true(json_object_get(j, "more"));
	im->has_end = true;
	etcd_pages_read(&im->etcd.pages, j);
	etcd_pages_end(&im->etcd.pages, im->etcd.has_more);
	if (im->etcd.has_more)
		return -1;
	/* The next listing can have other options. */
	status = write_held(cli, im);
	im->etcd.has_value = false;
	return status;
}

static void
parse_etcd_head(struct import *im, const struct jsonsplit_object *o)
{
	json_t *j = etcd_output_parse_head(o->text, o->len);

	etcd_pages_read(&im->etcd.pages, j);
	json_decref(j);
}

static int
parse_etcd_tail(
    struct cli *cli, struct import *im, const struct jsonsplit_object *o)
{
	json_t *j = etcd_output_parse_tail(o->text, o->len);
	int status = end_etcd_response(cli, im, j);

	json_decref(j);
	return status;
}

static int
parse_object(
    struct cli *cli, struct import *im, const struct jsonsplit_object *o)
{
	struct errtext et = {""};
	/* Read integers as reals, because Consul's flags can exceed 2^63. */
	json_t *j = jsontext_parse(o->text, o->len, jsonreader_line(&im->in),
	    JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, &et);
	json_t *last = json_object_get(j, "last");
	const bool has_failed =
	    json_is_false(last) && json_is_true(json_object_get(j, "failed"));
	int status;

	if (j == NULL)
		return cli_fail(
		    cli, WIRE_DATA, "'%.100s' %s", im->name, et.text);
	/* An array has an end of its own, and jq may have filtered or sorted
	 * the objects of an export. */
	if (json_is_boolean(last) && im->in.split.array == 0)
		im->expects_more = json_is_false(last);
	im->has_failed_export |= has_failed;
	im->has_end =
	    json_is_boolean(last) || im->in.split.array != 0 || im->has_end;
	if (has_failed && json_object_size(j) == 2)
		status = -1; /* the export has failed before its first key */
	else if (o->part == JSONSPLIT_ITEM)
		status = queue_etcd_key(cli, im, j);
	else if (etcd_output_is_empty(j))
		status = end_etcd_response(cli, im, j);
	else
		status = queue_object(cli, im, j);
	json_decref(j);
	return status;
}

static int
import_objects(struct cli *cli, struct import *im)
{
	struct jsonsplit_object o;
	struct errtext et = {""};
	int status = -1, last, got = 0;

	while (status < 0 && (got = jsonreader_next(&im->in, &o, &et)) > 0)
		if (o.part == JSONSPLIT_TAIL)
			status = parse_etcd_tail(cli, im, &o);
		else if (o.part == JSONSPLIT_HEAD)
			parse_etcd_head(im, &o);
		else
			status = parse_object(cli, im, &o);
	if (got == -EBADMSG || got == -E2BIG) {
		status =
		    cli_fail(cli, WIRE_DATA, "'%.100s': %s", im->name, et.text);
	} else if (got < 0) {
		errno = -got;
		status = cli_fail_file(cli, CLI_EXIT_IO, "read", im->name);
	} else if (status < 0 && im->etcd.has_more) {
		status = cli_fail(cli, WIRE_DATA,
		    "'%.100s' is incomplete: etcd has more keys; run etcdctl "
		    "without --limit",
		    im->name);
	} else if (status < 0 && im->etcd.pages.missing > 0 &&
		   im->prune.prefix != NULL) {
		status = cli_fail(cli, WIRE_DATA,
		    "nothing was deleted: '%.100s' is incomplete: %llu keys "
		    "are missing between the pages of etcd's output",
		    im->name, (unsigned long long)im->etcd.pages.missing);
	} else if (status < 0 && im->has_failed_export) {
		status = cli_fail(cli, WIRE_DATA,
		    "%s'%.100s' is truncated: the export has failed",
		    im->prune.prefix != NULL ? "nothing was deleted: " : "",
		    im->name);
	}
	/* After an error, still store the valid objects that came before it. */
	last = write_held(cli, im);
	if (last < 0)
		last = import_queue_flush(cli, &im->queue);
	return status < 0 ? last : status;
}

/* Delete the keys that the input lacks, but only if the input is complete. */
static int
prune_missing_keys(struct cli *cli, struct import *im)
{
	if (im->prune.kept_count == 0)
		return cli_fail(cli, WIRE_DATA,
		    "nothing was deleted: '%.80s' contains no key%s%.80s%s",
		    im->name,
		    im->prune.prefix[0] != '\0' ? " that begins with '" : "",
		    im->prune.prefix, im->prune.prefix[0] != '\0' ? "'" : "");
	if (im->expects_more)
		return cli_fail(cli, WIRE_DATA,
		    "nothing was deleted: '%.80s' is truncated: its last "
		    "object has \"last\": false; if you have filtered an "
		    "export, "
		    "make an array of it with 'jq -s'",
		    im->name);
	if (!im->has_end)
		return cli_fail(cli, WIRE_DATA,
		    "nothing was deleted: '%.100s' has no end mark, so it "
		    "could be "
		    "truncated: use 'raftctl export', or put the objects into "
		    "a "
		    "JSON array",
		    im->name);
	return prune_run(cli, &im->prune);
}

static void
print_notes(const struct import *im, int status)
{
	if (im->skipped > 0)
		fprintf(stderr,
		    "raftctl: %llu keys that begin with " REGISTRY_OURS
		    " were skipped: this prefix is reserved; to import keys of "
		    "users, rename them first\n",
		    (unsigned long long)im->skipped);
	if (im->leased > im->etcd.leased && !im->skip_leased)
		fprintf(stderr,
		    "raftctl: %llu keys had a lease, but imported keys never "
		    "expire: use --skip-leased to omit them\n",
		    (unsigned long long)(im->leased - im->etcd.leased));
	if (status < 0 && im->is_offline && im->outage.status == WIRE_OK)
		fprintf(stderr,
		    "raftctl: no server given: only the input was checked\n");
	if (status >= 0 && im->prune.deleted > 0 && !im->changes.dry_run)
		fprintf(stderr,
		    "raftctl: %llu keys were deleted before the error\n",
		    (unsigned long long)im->prune.deleted);
}

/* Print the warnings that the JSON record cannot express. */
static void
print_warnings(const struct import *im, int status)
{
	char text[WIRE_ERROR_TEXT_MAX];

	if (im->etcd.leased > 0 && !im->skip_leased)
		fprintf(stderr,
		    "raftctl: %llu keys were skipped, because they have a "
		    "lease in etcd: their owners must create them again\n",
		    (unsigned long long)im->etcd.leased);
	if (im->outage.status != WIRE_OK && status < 0)
		fprintf(stderr, "raftctl: only the input was checked: %s\n",
		    wire_error_text(&im->outage, text));
	if (im->undecoded > 0 && !im->is_decoded)
		fprintf(stderr,
		    "raftctl: %llu objects look like base64 from Consul or "
		    "etcd, but were not decoded, the first on line %llu: "
		    "import the original output, or use the fields 'key_b64' "
		    "and 'value_b64'\n",
		    (unsigned long long)im->undecoded,
		    (unsigned long long)im->first_undecoded_line);
	/* A filter that drops the last line has the same effect as a cut. */
	if (im->expects_more && status < 0)
		output_message(
		    "'%.100s' lacks the last line of its export: keys "
		    "are missing, unless you have filtered it",
		    im->name);
	if (im->etcd.pages.missing > 0 && status < 0)
		fprintf(stderr,
		    "raftctl: %llu keys are missing between the pages of "
		    "etcd's output, unless they were filtered or deleted\n",
		    (unsigned long long)im->etcd.pages.missing);
	/* This is no error, because an export of no keys is empty, too. */
	if (!im->has_input && status < 0)
		output_message("'%.100s' is empty, so nothing was imported: "
			       "check the command that has written it",
		    im->name);
	if (im->etcd.unsure > 0)
		fprintf(stderr,
		    "raftctl: %llu keys have no value, as after 'etcdctl get "
		    "--keys-only': new keys are empty, and existing keys keep "
		    "their values\n",
		    (unsigned long long)im->etcd.unsure);
}

static void
warn_of_delays(struct cli *cli, const struct import *im)
{
	if (im->jobs.count == 0)
		return;
	output_message(
	    "%llu jobs were delayed or running, and keep their "
	    "delays: to start them now, run 'raftctl%s%s job retry --delayed "
	    "%s'%s",
	    (unsigned long long)im->jobs.count,
	    cli->group != NULL ? " -g " : "",
	    cli->group != NULL ? cli->group : "",
	    im->jobs.has_other_queue ? "QUEUE" : im->jobs.queue,
	    im->jobs.has_other_queue ? " for each queue" : "");
}

static int
parse_import_option(struct cli *cli, int option, struct import *im)
{
	switch (option) {
	case IMPORT_SKIP_LEASED:
		im->skip_leased = true;
		return -1;
	case IMPORT_DRY_RUN:
		im->changes.dry_run = true;
		return -1;
	case IMPORT_CHANGES:
		im->changes.prints_records = true;
		return -1;
	}
	if (im->prune.prefix != NULL)
		return cli_usage(cli, "give --prune or --prune-all only once");
	if (option == IMPORT_PRUNE && optarg[0] == '\0')
		return cli_usage(
		    cli, "an empty prefix matches all keys: use --prune-all");
	im->prune.prefix = option == IMPORT_PRUNE ? optarg : "";
	return -1;
}

static ssize_t
read_input_cb(void *buf, size_t len, void *ctx)
{
	struct import *im = ctx;
	ssize_t n = jsonreader_from_fd(buf, len, &im->fd);

	im->has_input |= n > 0;
	if (n > 0)
		meter_add((uint64_t)n);
	return n;
}

static int
import_file(struct cli *cli, struct import *im, int fd)
{
	struct stat st;
	int status;

	im->fd = fd;
	im->in = (struct jsonreader){
	    .fill = read_input_cb, .ctx = im, .len_max = OBJECT_LEN_MAX};
	im->in.split.is_wrapper_cb = etcd_output_is_head;
	if (cli->progress != NULL || !isatty(fd))
		meter_begin("import", fstat(fd, &st) == 0 && S_ISREG(st.st_mode)
					  ? (uint64_t)st.st_size
					  : 0);
	status = import_objects(cli, im);
	if (status < 0)
		meter_end();
	mp_buf_release(&im->etcd.held);
	jsonreader_release(&im->in);
	return status;
}

static void
print_summary(struct cli *cli, const struct import *im)
{
	const uint64_t *count = im->changes.count;
	uint64_t rev = im->prune.rev != 0 ? im->prune.rev : im->queue.rev;

	cli_print_record(cli,
	    json_pack("{s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I}", "keys",
		(json_int_t)im->queue.keys, "skipped", (json_int_t)im->skipped,
		"rev", (json_int_t)(im->changes.dry_run ? 0 : rev), "group",
		(json_int_t)cli_group(cli), "leased", (json_int_t)im->leased,
		"deleted", (json_int_t)im->prune.deleted, "added",
		(json_int_t)count[IMPORT_ADD], "changed",
		(json_int_t)count[IMPORT_CHANGE], "unchanged",
		(json_int_t)count[IMPORT_KEEP]),
	    NULL);
}

/*
 * Return true for a dry run that has no cluster, and needs none for its output.
 * Set im->outage if the cluster is out of reach or has no leader.
 */
static bool
checks_only_input(struct cli *cli, struct import *im)
{
	struct client_answer a;
	struct mp_buf b = {0};

	if (!im->changes.dry_run || im->changes.prints_records)
		return false;
	if (cli->endpoints == NULL || cli->endpoints[0] == '\0')
		return true;
	if (im->prune.prefix != NULL)
		return false;
	/* This query needs a leader, but no right. */
	mp_put_array(&b, 2);
	mp_put_u64(&b, 0);
	mp_put_map(&b, 0);
	(void)cli_try_call(cli, "alarm.list", &b, CLIENT_READ, UINT32_MAX, &a);
	if (wire_status_info(a.status)->exit ==
	    wire_status_info(WIRE_UNREACHABLE)->exit)
		im->outage = a.error;
	mp_buf_release(&b);
	mp_buf_release(&a.result);
	return im->outage.status != WIRE_OK;
}

int
cmd_import(struct cli *cli, int argc, char **argv)
{
	struct import im = {.name = "-"};
	int option, status, fd = STDIN_FILENO;

	while ((option = cli_next_option(cli, argc, argv)) >= 0)
		if ((status = parse_import_option(cli, option, &im)) >= 0)
			return status;
	if (option == CLI_EXIT)
		return cli->status;
	if (argc - optind > 1)
		return cli_usage(cli, "'import' takes at most one file");
	if (argc > optind)
		im.name = argv[optind];
	if (strcmp(im.name, "-") != 0)
		fd = open(im.name, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return cli_fail_file(cli, CLI_EXIT_INPUT, "open", im.name);
	im.is_offline = checks_only_input(cli, &im);
	im.queue.name = im.name;
	im.queue.changes = im.prune.changes = &im.changes;
	import_changes_begin(cli, &im.changes);
	status = import_file(cli, &im, fd);
	if (fd != STDIN_FILENO)
		(void)close(fd);
	if (status < 0 && im.prune.prefix != NULL)
		status = prune_missing_keys(cli, &im);
	prune_release(&im.prune);
	import_changes_end(&im.changes);
	if (status < 0 || cli->format != OUTPUT_JSON)
		print_warnings(&im, status);
	if (cli->format != OUTPUT_JSON)
		print_notes(&im, status);
	if (status >= 0)
		return status;
	warn_of_delays(cli, &im);
	if (cli_wants_record(cli) && !im.changes.prints_records)
		print_summary(cli, &im);
	return 0;
}
