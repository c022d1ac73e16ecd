/*
 * cmd_import.c - import: load keys and values from an export or from another
 * key-value store.
 *
 * Each JSON object has a key and a value.  Several objects are stored in one
 * transaction, so that disk speed, not round trips, limits the import.
 */
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/command/keys/commands.h"
#include "raftctl/command/keys/etcd_output.h"
#include "raftctl/command/keys/prune_keys.h"
#include "raftctl/command/keys/write_in_parts.h"
#include "raftctl/lib/base/jsontext.h"
#include "raftctl/lib/program/json_input.h"
#include "raftctl/lib/wire/registry.h"

/* largest number of operations in a transaction */
#define BATCH_OPS 128
#define BATCH_BYTES (256 * 1024) /* send a transaction at this size */
/*
 * Limit for the length of a JSON object.  An object with the longest allowed
 * value fits, even if each byte is written as an escape sequence.
 */
#define OBJECT_LEN_MAX ((size_t)8 * WIRE_VALUE_LEN_MAX)

const struct program_option cmd_import_options[] = {
    {"prune", 0, "PREFIX", "delete the keys with PREFIX that the input lacks"},
    {"prune-all", 0, NULL, "delete all keys that the input lacks"},
    {"skip-leased", 0, NULL, "skip keys that had a lease or a time to live"},
    {"dry-run", 'n', NULL, "change nothing; print the keys to be deleted"},
    {0},
};
enum { IMPORT_PRUNE, IMPORT_PRUNE_ALL, IMPORT_SKIP_LEASED, IMPORT_DRY_RUN };

struct import {
	struct mp_buf op[BATCH_OPS]; /* {"put": {"key": k, "value": v}} */
	/* offset in op[i] at which the key ends */
	size_t key_end[BATCH_OPS];
	uint64_t line[BATCH_OPS];
	unsigned count;
	/* bytes_max is BATCH_BYTES, or less if the server accepts less */
	size_t bytes, bytes_max;
	uint64_t keys, rev, skipped, leased;
	bool skip_leased, dry_run;
	struct prune prune;
	/* the newest field "last" was false, so more objects must follow */
	bool expects_more;
	bool has_end; /* the input marks its end with "last" or with ']' */
	struct {
		bool is_key;	/* the current object is an element of "kvs" */
		bool has_value; /* a key had a value: not --keys-only */
		bool has_more;	/* --limit has cut the last response */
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
	struct jsonreader in;
};

/* Return the key of an operation from put_operation(). */
static struct mp_span
operation_key(const struct mp_buf *op)
{
	struct mp_cur c = mp_cur(op->data, op->len);
	struct mp_span key = mp_span("", 0);
	struct mp_map m, put;

	if (mp_read_mapping(&c, &m) == 0 && mp_get(&m, "put", &c) == 0 &&
	    mp_read_mapping(&c, &put) == 0)
		(void)mp_get_bytes(&put, "key", &key, SIZE_MAX);
	return key;
}

/*
 * Choose the operations for the next transaction, starting at index `from`.
 * Return their count, and set *len to their total size.
 */
static unsigned
choose_operations(const struct import *im, unsigned from, size_t *len)
{
	unsigned n = 1;

	*len = im->op[from].len;
	while (from + n < im->count &&
	       *len + im->op[from + n].len <= im->bytes_max)
		*len += im->op[from + n++].len;
	return n;
}

static enum wire_status
write_operations(struct cli *cli, struct import *im, unsigned from, unsigned n)
{
	struct client_answer answer;
	struct mp_buf b;
	struct mp_cur c;
	struct mp_map m;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_map(&b, 1);
	mp_put_str(&b, "then");
	mp_put_array(&b, n);
	for (unsigned i = from; i < from + n; i++)
		mp_put_raw(&b, im->op[i].data, im->op[i].len);
	mp_put_map(&b, 0);
	/* the time limit applies to each transaction */
	cli_restart_timeout(cli);
	if (write_records(cli, "txn", &b, n, &answer) == WIRE_OK) {
		c = mp_cur(answer.result.data, answer.result.len);
		if (mp_read_mapping(&c, &m) == 0)
			(void)mp_get_u64(&m, "rev", &im->rev);
		im->keys += n;
	} else if (answer.status != WIRE_TOO_LARGE || n == 1) {
		(void)cli_error(cli, &answer.error);
	}
	mp_buf_release(&b);
	mp_buf_release(&answer.result);
	return answer.status;
}

/*
 * Store all queued objects.  Return a negative number if the command should
 * continue, else the exit status.
 */
static int
write_queue(struct cli *cli, struct import *im)
{
	enum wire_status st = WIRE_OK;
	unsigned from = 0, n;
	int status = -1;
	size_t len;

	while (from < im->count) {
		n = choose_operations(im, from, &len);
		st = write_operations(cli, im, from, n);
		if (st == WIRE_OK)
			from += n;
		else if (st == WIRE_TOO_LARGE && n > 1)
			/* The server has stored nothing.  Retry with smaller
			 * transactions: the limit depends on the server's
			 * --value-max. */
			im->bytes_max = len / 2;
		else
			break;
	}
	if (st != WIRE_OK) {
		status = wire_status_info(st)->exit;
		fprintf(stderr,
		    "raftctl: %llu keys were stored; keys on line %llu and "
		    "later may be missing\n",
		    (unsigned long long)im->keys,
		    (unsigned long long)im->line[from]);
	}
	for (unsigned i = 0; i < im->count; i++)
		mp_buf_release(&im->op[i]);
	im->count = 0;
	im->bytes = 0;
	return status;
}

/*
 * Return true if a queued operation has the same key as `op`.  This matters
 * because a transaction can write each key only once.
 */
static bool
is_queued(const struct import *im, const struct mp_buf *op, size_t end)
{
	for (unsigned i = 0; i < im->count; i++)
		if (im->key_end[i] == end &&
		    memcmp(im->op[i].data, op->data, end) == 0)
			return true;
	return false;
}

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

/*
 * Append {"put": {"key": k, "value": v}} to `b`.  Set *end to the offset in `b`
 * at which the key ends.
 */
static int
put_operation(const struct import *im, struct mp_buf *b, json_t *j, size_t *end)
{
	int r;

	mp_put_map(b, 1);
	mp_put_str(b, "put");
	mp_put_map(b, 2);
	mp_put_str(b, "key");
	r = json_input_put_bytes(b, j, "key");
	*end = b->len;
	mp_put_str(b, "value");
	if (r < 0)
		return r;
	return is_of_consul(im, j)
		   ? json_input_put_base64(b, json_object_get(j, "value"))
		   : json_input_put_bytes(b, j, "value");
}

/*
 * Return true if the key and the value in `j` are both strings.  The caller
 * passes an object that put_operation() has rejected, so true means that a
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

/* Report an invalid object.  `error` is the result of put_operation(). */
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
	if ((im->skip_leased || im->etcd.is_key) && had_lease(j))
		return false;
	count_undecoded(im, j);
	im->keys += im->dry_run;
	return !im->dry_run;
}

/* Queue an operation whose key ends at `end`.  Takes ownership of `op`. */
static int
queue_operation(struct cli *cli, struct import *im, struct mp_buf *op,
    size_t end, uint64_t line)
{
	int status = -1;

	if (op->failed)
		status = cli_fail(cli, WIRE_BUG, "out of memory");
	else if (im->count == BATCH_OPS ||
		 im->bytes + op->len > im->bytes_max || is_queued(im, op, end))
		status = write_queue(cli, im);
	if (status >= 0) {
		mp_buf_release(op);
		return status;
	}
	im->bytes += op->len;
	im->line[im->count] = line;
	im->key_end[im->count] = end;
	im->op[im->count++] = *op;
	return -1;
}

/* Queue a put of an empty value.  With `keeps`, an existing value stays. */
static int
queue_empty(struct cli *cli, struct import *im, struct mp_span key, bool keeps,
    uint64_t line)
{
	struct mp_buf op;
	size_t end;

	mp_buf_init(&op);
	mp_put_map(&op, 1);
	mp_put_str(&op, "put");
	mp_put_map(&op, 2 + keeps);
	mp_put_kv_bin(&op, "key", key.p, key.len);
	end = op.len;
	mp_put_kv_bin(&op, "value", "", 0);
	if (keeps)
		mp_put_kv_bool(&op, "append", true);
	im->etcd.unsure += keeps;
	return queue_operation(cli, im, &op, end, line);
}

/*
 * In etcd's output, an empty value looks like the effect of --keys-only, so the
 * keys before the first value are held back.  Store these keys now.  If no key
 * has had a value, erase no existing value.  Use transactions of their own,
 * because is_queued() compares only operations of the same form.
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
	status = write_queue(cli, im);
	while (status < 0 && mp_read_u64(&c, &line) == 0 &&
	       mp_read_bytes(&c, &key) == 0)
		status = queue_empty(cli, im, key, !im->etcd.has_value, line);
	mp_buf_reset(held);
	return status < 0 ? write_queue(cli, im) : status;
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
	struct mp_buf op;
	size_t end = 0;

	if (status >= 0)
		return status;
	mp_buf_init(&op);
	r = put_operation(im, &op, j, &end);
	if (r == 0 && op.failed)
		r = -ENOMEM;
	if (r < 0) {
		status = fail_invalid_object(cli, im, j, r);
	} else if (accept_object(im, j, operation_key(&op))) {
		if (!holds)
			return queue_operation(
			    cli, im, &op, end, jsonreader_line(&im->in));
		status = hold_key(cli, im, operation_key(&op));
	}
	mp_buf_release(&op);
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
	return -1;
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
	int status;

	if (j == NULL)
		return cli_fail(
		    cli, WIRE_DATA, "'%.100s' %s", im->name, et.text);
	if (json_is_boolean(last))
		im->expects_more = json_is_false(last);
	im->has_end =
	    json_is_boolean(last) || im->in.split.array != 0 || im->has_end;
	if (o->part == JSONSPLIT_ITEM)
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
		else if (o.part != JSONSPLIT_HEAD)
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
	}
	/* After an error, still store the valid objects that came before it. */
	last = write_held(cli, im);
	if (last < 0)
		last = write_queue(cli, im);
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
		    "nothing was deleted: '%.100s' is truncated: its last "
		    "object has \"last\": false",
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
	if (status >= 0 && im->prune.deleted > 0 && !im->dry_run)
		fprintf(stderr,
		    "raftctl: %llu keys were deleted before the error\n",
		    (unsigned long long)im->prune.deleted);
}

/* Print the warnings that the JSON record cannot express. */
static void
print_warnings(const struct import *im)
{
	if (im->etcd.leased > 0 && !im->skip_leased)
		fprintf(stderr,
		    "raftctl: %llu keys were skipped, because they have a "
		    "lease in etcd: their owners must create them again\n",
		    (unsigned long long)im->etcd.leased);
	if (im->undecoded > 0 && !im->is_decoded)
		fprintf(stderr,
		    "raftctl: %llu objects look like base64 from Consul or "
		    "etcd, but were not decoded, the first on line %llu: "
		    "import the original output, or use the fields 'key_b64' "
		    "and 'value_b64'\n",
		    (unsigned long long)im->undecoded,
		    (unsigned long long)im->first_undecoded_line);
	if (im->etcd.unsure > 0)
		fprintf(stderr,
		    "raftctl: %llu keys have no value, as after 'etcdctl get "
		    "--keys-only': new keys are empty, and existing keys keep "
		    "their values\n",
		    (unsigned long long)im->etcd.unsure);
}

static int
parse_import_option(struct cli *cli, int option, struct import *im)
{
	switch (option) {
	case IMPORT_SKIP_LEASED:
		im->skip_leased = true;
		return -1;
	case IMPORT_DRY_RUN:
		im->dry_run = im->prune.dry_run = true;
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

int
cmd_import(struct cli *cli, int argc, char **argv)
{
	struct import im = {.name = "-", .bytes_max = BATCH_BYTES};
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
	im.in = (struct jsonreader){
	    .fill = jsonreader_from_fd, .ctx = &fd, .len_max = OBJECT_LEN_MAX};
	im.in.split.is_wrapper_cb = etcd_output_is_head;
	mp_buf_init(&im.etcd.held);
	status = import_objects(cli, &im);
	mp_buf_release(&im.etcd.held);
	jsonreader_release(&im.in);
	if (fd != STDIN_FILENO)
		(void)close(fd);
	if (status < 0 && im.prune.prefix != NULL)
		status = prune_missing_keys(cli, &im);
	prune_release(&im.prune);
	if (status < 0 || cli->format != OUTPUT_JSON)
		print_warnings(&im);
	if (cli->format != OUTPUT_JSON)
		print_notes(&im, status);
	if (status >= 0)
		return status;
	if (cli_wants_record(cli))
		cli_print_record(cli,
		    json_pack("{s:I, s:I, s:I, s:I, s:I, s:I}", "keys",
			(json_int_t)im.keys, "skipped", (json_int_t)im.skipped,
			"rev",
			(json_int_t)(im.prune.rev != 0 ? im.prune.rev : im.rev),
			"group", (json_int_t)cli_group(cli), "leased",
			(json_int_t)im.leased, "deleted",
			(json_int_t)im.prune.deleted),
		    NULL);
	return 0;
}
