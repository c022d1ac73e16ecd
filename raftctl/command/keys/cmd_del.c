/*
 * cmd_del.c - del: delete keys.
 */
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/cli/many_calls.h"
#include "raftctl/command/keys/bulk/list_pages.h"
#include "raftctl/command/keys/bulk/write_in_parts.h"
#include "raftctl/command/keys/commands.h"
#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/program/output/progress_meter.h"
#include "raftctl/lib/records/registry.h"

/* largest number of keys that a server accepts in a delete request */
#define DELETE_KEYS_MAX 1000
#define COUNT_KEYS_MAX 256 /* keys that --dry-run reads together */
/* send a delete request once its keys total this many bytes */
#define DELETE_BYTES_MAX (512u * 1024)

const struct program_option cmd_del_options[] = {
    {"prefix", 0, "P", "delete all keys that begin with P"},
    {"range", 0, NULL, "delete keys from A (inclusive) to B (exclusive)"},
    {"all", 0, NULL, "delete all keys"},
    {"dry-run", 'n', NULL, "only print how many keys would be deleted"},
    {"if-rev", 0, "N", "delete a single KEY only if it has revision N"},
    {"if-lock", 0, "NAME=TOKEN",
	"delete only if TOKEN is still valid for lock NAME"},
    {"request-id", 0, "ID", "idempotency key; a retry is not applied again"},
    {0},
};
enum {
	DEL_PREFIX,
	DEL_RANGE,
	DEL_ALL,
	DEL_DRY_RUN,
	DEL_IF_REV,
	DEL_IF_LOCK,
	DEL_REQUEST_ID
};

struct del_args {
	const char *prefix;
	bool range, all, dry_run, has_rev, refused;
	uint64_t if_rev;
	struct cli_if_lock if_lock;
	const char *request_id;
	uint64_t deleted;
	uint64_t rev;
	/* after a false condition: the key's current revision, or 0 if the key
	 * does not exist */
	uint64_t found_rev;
	json_t *outcome; /* last response, for -j */
};

/* The keys that wait for their deletion. */
struct key_queue {
	struct mp_buf keys; /* packed keys, one after the other */
	struct write_round round;
};

static int
parse_del_option(struct cli *cli, int option, struct del_args *a)
{
	switch (option) {
	case DEL_PREFIX:
		a->prefix = optarg;
		break;
	case DEL_RANGE:
		a->range = true;
		break;
	case DEL_ALL:
		a->all = true;
		break;
	case DEL_DRY_RUN:
		a->dry_run = true;
		break;
	case DEL_IF_REV:
		if (units_u64(optarg, &a->if_rev) < 0)
			return cli_usage(cli,
			    "--if-rev must be a revision, not '%s'", optarg);
		a->has_rev = true;
		break;
	case DEL_IF_LOCK:
		return cli_parse_if_lock(cli, optarg, &a->if_lock);
	case DEL_REQUEST_ID:
		a->request_id = optarg;
		return cli_check_request_id(cli, optarg);
	}
	return -1;
}

static int
read_del_response(struct cli *cli, struct del_args *a, struct mp_span raw)
{
	struct mp_cur c = mp_cur_span(raw);
	struct mp_map m, prev;
	uint64_t deleted;
	bool succeeded;

	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get_bool(&m, "succeeded", &succeeded) < 0 ||
	    mp_get_u64(&m, "deleted", &deleted) < 0 ||
	    mp_get_u64(&m, "rev", &a->rev) < 0)
		return cli_fail(cli, WIRE_PROTOCOL_ERROR,
		    "the response does not contain the outcome of 'delete'");
	a->deleted += deleted;
	meter_add(deleted);
	a->refused |= !succeeded;
	a->found_rev = 0;
	if (mp_get(&m, "prev", &c) == 0 && mp_read_mapping(&c, &prev) == 0)
		(void)mp_get_u64(&prev, "mod_rev", &a->found_rev);
	json_decref(a->outcome);
	a->outcome = cli_wants_record(cli) ? cli_outcome_json(cli, raw) : NULL;
	return -1;
}

/*
 * Move *c past the keys of one request, and return their number.  Set *is_full
 * if no further key would fit.
 */
static uint32_t
choose_keys(const struct del_args *a, struct mp_cur *c, bool *is_full)
{
	/* The servers apply only one request per --request-id, so send all keys
	 * in one request.  check_del_args() has limited their number. */
	size_t max = a->request_id != NULL ? SIZE_MAX : DELETE_BYTES_MAX;
	const uint8_t *begin = c->p;
	uint32_t count = 0;

	*is_full = false;
	while (!*is_full && mp_skip(c) == 0)
		*is_full =
		    ++count == DELETE_KEYS_MAX || (size_t)(c->p - begin) >= max;
	return count;
}

static void
put_delete_params(const struct cli *cli, const struct del_args *a,
    struct mp_buf *b, struct mp_span keys, uint32_t count)
{
	const bool prev = cli_wants_record(cli) && count == 1;

	mp_put_array(b, 2);
	if (count > 1)
		mp_put_array(b, count);
	mp_put_raw(b, keys.p, keys.len);
	cli_put_write_options(b,
	    (uint32_t)prev + a->has_rev +
		(a->if_lock.name != NULL ? CLI_IF_LOCK_PAIRS : 0),
	    a->request_id);
	cli_put_if_lock(b, &a->if_lock);
	if (prev)
		mp_put_kv_bool(b, "prev", true);
	if (a->has_rev)
		mp_put_kv_u64(b, "if_rev", a->if_rev);
}

/* Send a round, and set *answered to the number of its finished requests. */
static int
send_deletes(struct cli *cli, struct del_args *a, struct write_round *r,
    unsigned *answered)
{
	struct round_write *w = r->write;
	int status = -1;

	*answered = 1;
	cli_restart_timeout(cli);
	if (a->request_id == NULL)
		*answered = round_send(cli, r);
	else if (cli_write(cli, w->method, &w->params, a->request_id,
		     &w->answer) != WIRE_OK)
		return wire_status_info(w->answer.status)->exit;
	for (; w < r->write + *answered && status < 0; w++)
		status = w->answer.status != WIRE_OK
			     ? cli_error(cli, &w->answer.error)
			     : read_del_response(cli, a,
				   mp_span(w->answer.result.data,
				       w->answer.result.len));
	return status;
}

/* Delete the queued keys.  Unless is_last, keep those that fill no request. */
static int
delete_queued(
    struct cli *cli, struct del_args *a, struct key_queue *q, bool is_last)
{
	struct mp_cur rest = mp_cur(q->keys.data, q->keys.len);
	struct mp_cur after[ROUND_WRITES_MAX];
	int status = -1;

	if (q->keys.failed)
		return cli_fail(cli, WIRE_BUG, "out of memory");
	while (status < 0) {
		struct mp_cur from = rest, to = rest;
		unsigned answered;
		uint32_t count;
		bool is_full;

		while ((count = choose_keys(a, &to, &is_full)) > 0 &&
		       (is_full || is_last) &&
		       round_has_room(&q->round, (size_t)(to.p - from.p))) {
			after[q->round.count] = to;
			put_delete_params(cli, a,
			    round_add(&q->round, "delete"),
			    mp_span(from.p, (size_t)(to.p - from.p)), count);
			from = to;
		}
		if (q->round.count == 0)
			break;
		status = send_deletes(cli, a, &q->round, &answered);
		round_clear(&q->round);
		rest = after[answered - 1];
	}
	q->keys.len = (size_t)(rest.end - rest.p);
	if (q->keys.len > 0)
		memmove(q->keys.data, rest.p, q->keys.len);
	return status;
}

static void
queue_key(struct key_queue *q, struct mp_span key)
{
	if (registry_is_auth(key)) /* see raftd/fsm/kv/reserved.h */
		mp_put_str(&q->keys, REGISTRY_AUTH);
	else
		mp_put_bin(&q->keys, key.p, key.len);
}

/* Delete the keys that the user has named. */
static int
delete_keys(struct cli *cli, struct del_args *a, int count, char **keys)
{
	struct key_queue q = {};
	int status;

	for (int i = 0; i < count; i++)
		queue_key(&q, mp_span(keys[i], strlen(keys[i])));
	status = delete_queued(cli, a, &q, true);
	mp_buf_release(&q.keys);
	return status;
}

/*
 * Delete the keys in the prefix or range that `p` selects.  Skip keys that were
 * created after the first page was read.
 */
static int
delete_matching(struct cli *cli, struct del_args *a, struct pages *p)
{
	struct key_queue q = {};
	struct mp_cur records;
	struct mp_span raw, key;
	uint32_t count = 0;
	int status = -1, any;

	p->keys_only = p->may_grow = true;
	p->follows_compaction = true;
	meter_begin_count("del", "keys", 0);
	while (p->more && status < 0) {
		status = pages_next(cli, p, &records, &count);
		for (uint32_t i = 0; i < count && status < 0; i++) {
			any = pages_next_record(p, &records, &raw, &key);
			if (any < 0)
				status = pages_fail(cli);
			else if (any > 0)
				queue_key(&q, key);
		}
		if (status < 0)
			status = delete_queued(cli, a, &q, !p->more);
	}
	if (status < 0)
		meter_end();
	mp_buf_release(&q.keys);
	return status;
}

static int
count_matching(struct cli *cli, struct del_args *a, struct pages *p)
{
	int status = pages_count(cli, p);

	a->deleted = p->total;
	a->rev = p->rev;
	return status;
}

/*
 * Parse the response to a read.  Store the current revision in a->rev, and
 * return true if the key exists.
 */
static bool
read_exists(struct del_args *a, const struct mp_buf *result)
{
	struct mp_cur c = mp_cur(result->data, result->len), record;
	struct mp_map m;

	return mp_read_mapping(&c, &m) == 0 &&
	       mp_get_u64(&m, "rev", &a->rev) == 0 &&
	       mp_get(&m, "record", &record) == 0 && mp_peek(&record) != MP_NIL;
}

static int
compare_keys(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Count how many of up to COUNT_KEYS_MAX keys exist. */
static int
count_batch(struct cli *cli, struct del_args *a, int count, char **keys)
{
	struct cli_request *r = calloc((size_t)count, sizeof(*r));
	struct cli_request *all[COUNT_KEYS_MAX];
	int status = -1;

	if (r == NULL)
		return cli_fail(cli, WIRE_BUG, "out of memory");
	for (int i = 0; i < count; i++) {
		all[i] = &r[i];
		r[i].method = "get";
		mp_put_array(&r[i].params, 2);
		mp_put_bin(&r[i].params, keys[i], strlen(keys[i]));
		mp_put_map(&r[i].params, 1);
		mp_put_kv_bool(&r[i].params, "state", true);
	}
	for (int i = 0, answered = 0; i < count; i++) {
		if (i == answered && status < 0)
			answered += (int)cli_read_some(
			    cli, all + i, (size_t)(count - i));
		if (status < 0 && r[i].answer.status == WIRE_OK)
			a->deleted += read_exists(a, &r[i].answer.result);
		else if (status < 0)
			status = cli_error(cli, &r[i].answer.error);
		cli_request_release(&r[i]);
	}
	free(r);
	return status;
}

/*
 * Count how many of `keys` exist, ignoring duplicates.  Sort `keys` in place.
 */
static int
count_named(struct cli *cli, struct del_args *a, int count, char **keys)
{
	char *batch[COUNT_KEYS_MAX];
	int status = -1, used = 0;

	qsort(keys, (size_t)count, sizeof(*keys), compare_keys);
	for (int i = 0; i < count && status < 0; i++) {
		if (i == 0 || strcmp(keys[i], keys[i - 1]) != 0)
			batch[used++] = keys[i];
		if (used == COUNT_KEYS_MAX || (i == count - 1 && used > 0)) {
			status = count_batch(cli, a, used, batch);
			used = 0;
		}
	}
	return status;
}

/* Print why the condition was false. */
static void
print_not_deleted(const struct del_args *a)
{
	char found[64] = "there is no such key";

	if (a->found_rev != 0)
		(void)snprintf(found, sizeof(found),
		    "the key is at revision %llu",
		    (unsigned long long)a->found_rev);
	fprintf(stderr, "raftctl: not deleted: %s%s%s\n",
	    a->has_rev ? found : "",
	    a->has_rev && a->if_lock.name != NULL ? ", or " : "",
	    a->if_lock.name != NULL
		? "the lock given with --if-lock is no longer held"
		: "");
}

static int
print_del(struct cli *cli, struct del_args *a)
{
	char line[32];
	json_t *j = a->outcome;

	a->outcome = NULL;
	if (cli_wants_record(cli)) {
		if (j == NULL)
			j = json_pack("{s:I, s:I, s:b, s:b, s:n}", "rev",
			    (json_int_t)a->rev, "group",
			    (json_int_t)cli_group(cli), "duplicate", 0,
			    "succeeded", 1, "prev");
		(void)json_object_set_new(
		    j, "deleted", json_integer((json_int_t)a->deleted));
		cli_print_record(cli, j, NULL);
	} else if (a->dry_run) {
		(void)snprintf(line, sizeof(line), "%llu\n",
		    (unsigned long long)a->deleted);
		output_bytes(line, strlen(line));
	}
	if (a->refused && !cli_wants_record(cli))
		print_not_deleted(a);
	return a->deleted > 0 && !a->refused ? 0 : 1;
}

static int
process_matching(struct cli *cli, struct del_args *a, char **bounds)
{
	struct pages p;
	int status;

	pages_init(&p, a->prefix == NULL ? "" : a->prefix);
	if (a->range) {
		p.from = mp_span(bounds[0], strlen(bounds[0]));
		p.to = mp_span(bounds[1], strlen(bounds[1]));
	}
	status = a->dry_run ? count_matching(cli, a, &p)
			    : delete_matching(cli, a, &p);
	if (a->rev == 0)
		/* no key was deleted: use the revision of the listing */
		a->rev = p.rev;
	pages_release(&p);
	return status;
}

/*
 * Check the arguments.  Return a negative number if they are valid, else the
 * exit status.
 */
static int
check_del_args(struct cli *cli, const struct del_args *a, int count)
{
	bool listed = a->prefix != NULL || a->range || a->all;

	if (a->range && (a->prefix != NULL || a->all))
		return cli_usage(
		    cli, "--range cannot be combined with --prefix or --all");
	if (a->range && count != 2)
		return cli_usage(cli, "--range takes two keys");
	if (listed && !a->range && count > 0)
		return cli_usage(cli,
		    "--prefix and --all cannot be combined with KEY operands");
	if (a->prefix != NULL && a->prefix[0] == '\0' && !a->all)
		return cli_usage(
		    cli, "an empty prefix matches all keys: use --all");
	if (!listed && count == 0)
		return cli_usage(cli, "no key given");
	if (a->has_rev && (listed || count != 1))
		return cli_usage(cli, "--if-rev requires exactly one key");
	if (a->has_rev && a->dry_run)
		return cli_usage(
		    cli, "--if-rev cannot be combined with --dry-run");
	if (a->request_id != NULL && (listed || count > DELETE_KEYS_MAX))
		return cli_usage(cli,
		    "--request-id requires 1 to %d keys as operands",
		    DELETE_KEYS_MAX);
	return -1;
}

int
cmd_del(struct cli *cli, int argc, char **argv)
{
	struct del_args a = {0};
	int option, status;

	while ((option = cli_next_option(cli, argc, argv)) >= 0) {
		status = parse_del_option(cli, option, &a);
		if (status >= 0)
			return status;
	}
	if (option == CLI_EXIT)
		return cli->status;
	status = cli_check_operands(cli, argc, argv);
	if (status >= 0)
		return status;
	/* Accept `del --` without keys, because xargs(1) runs that command if
	 * `raftctl ls` has printed no keys. */
	if (argc == optind && strcmp(argv[optind - 1], "--") == 0 &&
	    a.prefix == NULL && !a.range && !a.all && !a.has_rev)
		return 0;
	argc -= optind;
	argv += optind;
	status = check_del_args(cli, &a, argc);
	if (status >= 0)
		return status;
	if (a.prefix != NULL || a.range || a.all)
		status = process_matching(cli, &a, argv);
	else if (a.dry_run)
		status = count_named(cli, &a, argc, argv);
	else
		status = delete_keys(cli, &a, argc, argv);
	if (status < 0)
		status = print_del(cli, &a);
	else if (a.deleted > 0 && cli->format != OUTPUT_JSON)
		fprintf(stderr,
		    "raftctl: %llu keys were deleted before the error\n",
		    (unsigned long long)a.deleted);
	json_decref(a.outcome);
	return status;
}
