/*
 * import_queue.c - store the keys of `import` in batches.
 */
#include "raftctl/command/keys/bulk/import_queue.h"

#include <poll.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/jsontext.h"

#define BATCH_BYTES ((size_t)256 * 1024) /* a batch is full at this size */
#define OPERATION_OVERHEAD 48 /* bytes of a put, apart from its data */
#define READS_GROWTH 8	      /* factor between the first rounds of reads */
#define INPUT_WAIT_MS 100     /* how long a full batch waits for further ones */
#define LEASE_KEYS_MAX 4096   /* the limit of the servers */

static size_t
item_len(const struct import_item *item)
{
	return item->in.key.len + item->in.value.len + OPERATION_OVERHEAD;
}

/* Return the size of a batch, or less if the server accepts less. */
static size_t
batch_bytes_max(const struct import_queue *q)
{
	return q->refused_bytes != 0 ? q->refused_bytes / 2 : BATCH_BYTES;
}

/* ---- leases ------------------------------------------------------------ */

struct copied_lease {
	uint64_t lease, remaining_ms; /* as in the input */
	uint64_t copy;		      /* its ID in this cluster */
	unsigned keys;		      /* stored so far; below LEASE_KEYS_MAX */
};

static int
compare_leases(const void *left, const void *right)
{
	const struct copied_lease *a = left, *b = right;

	if (a->lease != b->lease)
		return a->lease < b->lease ? -1 : 1;
	return (a->remaining_ms > b->remaining_ms) -
	       (a->remaining_ms < b->remaining_ms);
}

/* Return the lease that an item must join, or NULL. */
static struct copied_lease *
find_lease(const struct import_queue *q, const struct import_item *item)
{
	const struct copied_lease wanted = {
	    .lease = item->in.lease, .remaining_ms = item->in.remaining_ms};
	struct copied_lease **found =
	    tfind(&wanted, &q->leases, compare_leases);

	return found != NULL ? *found : NULL;
}

/* Remember the lease that an item has created.  Without memory, do nothing. */
static void
add_lease(struct import_queue *q, const struct import_item *item, uint64_t id)
{
	struct copied_lease *l = malloc(sizeof(*l));

	if (l == NULL)
		return;
	*l =
	    (struct copied_lease){item->in.lease, item->in.remaining_ms, id, 1};
	if (tsearch(l, &q->leases, compare_leases) == NULL)
		free(l);
}

/* Forget a lease that is full or has ended.  Return false if there is none. */
static bool
forget_lease(struct import_queue *q, const struct import_item *item)
{
	struct copied_lease *l = find_lease(q, item);

	if (l == NULL)
		return false;
	(void)tdelete(l, &q->leases, compare_leases);
	free(l);
	return true;
}

void
import_queue_release(struct import_queue *q)
{
	tdestroy(q->leases, free);
	q->leases = NULL;
	free(q->item);
	q->item = NULL;
}

/* ---- comparing --------------------------------------------------------- */

/* Choose the action of an item.  Return false if the record is malformed. */
static bool
compare_record(struct import_item *item, struct mp_cur c)
{
	uint64_t lease = 0;
	struct mp_span value;
	struct mp_map m;

	if (mp_peek(&c) == MP_NIL)
		return true;
	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get_bytes(&m, "value", &value, SIZE_MAX) < 0 ||
	    mp_opt_u64(&m, "lease", &lease) < 0)
		return false;
	item->old_len = item->in.key.len + value.len;
	item->action = item->in.lacks_value ||
			       (lease == item->in.lease &&
				   mp_span_compare(value, item->in.value) == 0)
			   ? IMPORT_KEEP
			   : IMPORT_CHANGE;
	return true;
}

/* Do the same for the result of `get`, and remember the store's revision. */
static bool
compare_result(struct import_item *item, struct mp_span result)
{
	struct mp_cur c = mp_cur_span(result);
	struct mp_map m;
	uint64_t rev;

	if (mp_read_mapping(&c, &m) < 0 || mp_get_u64(&m, "rev", &rev) < 0 ||
	    mp_get(&m, "record", &c) < 0)
		return false;
	if (rev > item->queue->rev)
		item->queue->rev = rev;
	return compare_record(item, c);
}

static void
fail_read(struct import_queue *q, const struct wire_error *e)
{
	if (q->reads.error.status == WIRE_OK)
		q->reads.error = *e;
}

static void
record_cb(const struct client_reply *reply, void *ctx)
{
	static const struct wire_error malformed = {
	    .status = WIRE_PROTOCOL_ERROR,
	    .message = "malformed response to 'get'"};
	struct import_item *item = ctx;
	struct import_queue *q = item->queue;

	item->is_compared =
	    reply->status == WIRE_OK && compare_result(item, reply->result);
	if (!item->is_compared)
		fail_read(
		    q, reply->status != WIRE_OK ? reply->error : &malformed);
	q->reads.bytes += item->old_len;
	q->reads.longest = MAX(q->reads.longest, item->old_len);
	q->reads.open--;
	q->reads.has_ended |=
	    q->reads.open == 0 ||
	    (q->reads.is_large && (!item->is_compared || reply->attempts > 1 ||
				      q->reads.bytes > 2 * ROUND_BYTES_MAX));
}

static void
begin_read(struct cli *cli, struct import_item *item)
{
	static const struct wire_error no_memory = {
	    .status = WIRE_BUG, .message = "out of memory"};
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, item->in.key.p, item->in.key.len);
	mp_put_map(&b, 1);
	mp_put_kv_bool(&b, "state", true);
	if (b.failed ||
	    client_call(client_sync_client(cli->sync), "get",
		mp_span(b.data, b.len), CLIENT_READ | CLIENT_FOR_WRITE,
		cli_left_ms(cli), record_cb, item) < 0)
		fail_read(item->queue, &no_memory);
	else
		item->queue->reads.open++;
	mp_buf_release(&b);
}

static bool
needs_read(const struct import_item *item)
{
	return !item->is_replaced && !item->is_compared;
}

/* Choose the size of the next round.  Only a quick one can exceed a batch. */
static void
size_reads(const struct cli *cli, struct import_queue *q, size_t count,
    uint64_t begun_ms)
{
	const size_t before = MAX(q->reads.keys_max, 1);
	const size_t longest = MAX(q->reads.longest, 1);
	const size_t small = MIN(MIN(before * READS_GROWTH, IMPORT_BATCH_KEYS),
	    BATCH_BYTES / longest);
	const size_t large = round_next_size(cli, before, count, begun_ms);

	q->reads.keys_max =
	    MAX(small, MIN(large, ROUND_BYTES_MAX / 2 / longest));
}

/*
 * Read some keys at the same time.  The stored values can be much longer than
 * the previous ones, and a server disconnects a client that has too much unread
 * output.  A round with more keys than a batch therefore ends at the first sign
 * of trouble, and small rounds read the rest.
 */
static void
read_round(struct cli *cli, struct import_queue *q, unsigned from, unsigned end)
{
	const uint64_t begun_ms = mono_ms();
	size_t count;

	q->reads = (typeof(q->reads)){.keys_max = q->reads.keys_max};
	for (; from < end && q->reads.open < MAX(q->reads.keys_max, 1); from++)
		if (needs_read(&q->item[from]))
			begin_read(cli, &q->item[from]);
	count = q->reads.open;
	q->reads.is_large = count > IMPORT_BATCH_KEYS;
	if (count > 0)
		client_sync_await(cli->sync, &q->reads.has_ended,
		    q->reads.is_large ? cli_left_ms(cli) / 2 : UINT32_MAX);
	client_sync_expire(cli->sync);
	if (q->reads.error.status == WIRE_OK) {
		size_reads(cli, q, count, begun_ms);
	} else if (q->reads.is_large) {
		q->reads.error.status = WIRE_OK;
		q->reads.keys_max = 0;
	}
}

/*
 * Read the keys before `end`, and choose their actions.  After an error, store
 * it in q->reads.error.  Return the number of items that can be written.
 */
static unsigned
compare_items(struct cli *cli, struct import_queue *q, unsigned end)
{
	struct client_answer a;
	unsigned i = 0;

	cli_restart_timeout(cli);
	q->reads.error.status = WIRE_OK;
	if (cli_connect(cli, &a) != WIRE_OK)
		fail_read(q, &a.error);
	while (i < end) {
		if (!needs_read(&q->item[i]))
			i++;
		else if (q->reads.error.status != WIRE_OK)
			break;
		else
			read_round(cli, q, i, end);
		/* The time limit applies to each step forward. */
		if (i < end && q->item[i].is_compared)
			cli_restart_timeout(cli);
	}
	if (i == end)
		return end;
	/* During an outage, a write would only wait again. */
	if (wire_status_info(q->reads.error.status)->retry)
		return 0;
	while (!q->item[i].begins_batch)
		i--;
	return i;
}

/* ---- writing ----------------------------------------------------------- */

/* Items that one request covers. */
struct part {
	unsigned from, to;
	unsigned writes;    /* items that need a write */
	size_t len;	    /* of these writes */
	size_t checked_len; /* see put_dummy_value() */
	bool is_put;	    /* the only write is sent without a transaction */
};

static bool
needs_write(const struct import_item *item)
{
	return !item->is_replaced && item->action != IMPORT_KEEP;
}

/* Return true if item `at` joins a lease that an item since `from` creates. */
static bool
awaits_lease(const struct import_queue *q, unsigned from, unsigned at)
{
	const struct import_item *item = &q->item[at];

	if (q->changes->dry_run || item->in.lease == 0 ||
	    find_lease(q, item) != NULL)
		return false;
	for (unsigned i = from; i < at; i++)
		if (q->item[i].in.lease == item->in.lease &&
		    needs_write(&q->item[i]))
			return true;
	return false;
}

/*
 * Return true if the item's lease is too full for a transaction, once it has
 * `more` further keys.  The servers assume that each transaction adds the
 * largest number of keys.
 */
static bool
needs_own_put(
    const struct import_queue *q, const struct import_item *item, unsigned more)
{
	const struct copied_lease *l = find_lease(q, item);

	return l != NULL && l->keys + more + IMPORT_BATCH_KEYS > LEASE_KEYS_MAX;
}

/* Choose a part that begins with the write `from`, and ends before `end`. */
static struct part
choose_part(const struct import_queue *q, unsigned from, unsigned end)
{
	struct part p = {.from = from};

	for (p.to = from; p.to < end; p.to++) {
		const struct import_item *item = &q->item[p.to];

		if (p.writes > 0 && item->begins_batch)
			break;
		if (!needs_write(item))
			continue;
		if (p.writes > 0 &&
		    (p.is_put || needs_own_put(q, item, 0) ||
			p.len + item_len(item) > batch_bytes_max(q) ||
			awaits_lease(q, from, p.to)))
			break;
		p.is_put = needs_own_put(q, item, 0);
		p.writes++;
		p.len += item_len(item);
	}
	return p;
}

/* Return true if the writes from `from` up to a part can change its leases. */
static bool
awaits_results(
    const struct import_queue *q, unsigned from, const struct part *p)
{
	for (unsigned i = p->from; from < p->from && i < p->to; i++)
		if (needs_write(&q->item[i]) &&
		    (awaits_lease(q, from, i) ||
			needs_own_put(q, &q->item[i], p->from - from)))
			return true;
	return false;
}

/*
 * Append a value that makes the server check this length.  The transaction of a
 * dry run is written to the log, so it must not contain the real value.
 */
static void
put_dummy_value(struct mp_buf *b, struct mp_span value, size_t *checked_len)
{
	if (value.len <= *checked_len)
		value.len = 0;
	else
		*checked_len = value.len;
	mp_put_kv_bin(b, "value", value.p, value.len);
	if (!b->failed)
		memset(b->data + b->len - value.len, 0, value.len);
}

static void
put_operation(const struct import_queue *q, struct mp_buf *b,
    const struct import_item *item, size_t *checked_len)
{
	const struct copied_lease *lease = find_lease(q, item);

	mp_put_map(b, 1);
	mp_put_str(b, "put");
	mp_put_map(b, 2 + item->in.lacks_value + (item->in.lease != 0));
	mp_put_kv_bin(b, "key", item->in.key.p, item->in.key.len);
	if (q->changes->dry_run)
		put_dummy_value(b, item->in.value, checked_len);
	else
		mp_put_kv_bin(b, "value", item->in.value.p, item->in.value.len);
	if (item->in.lacks_value)
		mp_put_kv_bool(b, "append", true);
	if (lease != NULL)
		mp_put_kv_u64(b, "lease", lease->copy);
	else if (item->in.lease != 0)
		mp_put_kv_u64(b, "ttl", item->in.remaining_ms);
}

/* Record the leases in the result of a write. */
static void
read_leases(
    struct import_queue *q, const struct part *p, const struct mp_map *m)
{
	struct mp_cur results = {0};
	struct mp_map record = {0};
	uint32_t count;
	uint64_t id;

	if (q->changes->dry_run ||
	    (!p->is_put &&
		(mp_get(m, "results", &results) < 0 ||
		    mp_read_array(&results, &count) < 0 || count != p->writes)))
		return;
	for (unsigned i = p->from; i < p->to; i++) {
		const struct import_item *item = &q->item[i];
		struct copied_lease *l = find_lease(q, item);

		if (!needs_write(item) ||
		    (!p->is_put && mp_read_mapping(&results, &record) < 0))
			continue;
		if (l != NULL && ++l->keys == LEASE_KEYS_MAX)
			(void)forget_lease(q, item);
		else if (l == NULL && item->in.lease != 0 &&
			 mp_get_u64(&record, "lease", &id) == 0)
			add_lease(q, item, id);
	}
}

static void
add_put(struct import_queue *q, const struct import_item *item)
{
	struct mp_buf *b = round_add(&q->round, "put");

	mp_put_array(b, 3);
	mp_put_bin(b, item->in.key.p, item->in.key.len);
	mp_put_bin(b, item->in.value.p, item->in.value.len);
	mp_put_map(b, 1);
	mp_put_kv_u64(b, "lease", find_lease(q, item)->copy);
}

static void
add_txn(struct import_queue *q, const struct part *p, size_t *checked_len)
{
	struct mp_buf *b = round_add(&q->round, "txn");

	import_begin_txn(q->changes, b, q->item[p->from].in.key, p->writes);
	for (unsigned i = p->from; i < p->to; i++)
		if (needs_write(&q->item[i]))
			put_operation(q, b, &q->item[i], checked_len);
	mp_put_map(b, 0);
}

/*
 * Fail if the earlier parts of a dry run would have filled the store.  Count
 * only the bytes of keys and values, because the server's overhead is unknown.
 */
static int
check_room(struct cli *cli, struct import_queue *q, const struct part *p)
{
	json_t *j;
	int status;

	if (!q->dry.knows_room) {
		j = cli_call_object(cli, "status", &status);
		if (j == NULL)
			return status;
		q->dry.room = jsontext_integer(j, "store_max") == 0
				  ? INT64_MAX / 2
				  : jsontext_integer(j, "store_max") -
					jsontext_integer(j, "store_bytes");
		q->dry.knows_room = true;
		json_decref(j);
	}
	if (q->dry.room < 0)
		return cli_fail(cli, WIRE_NOSPACE,
		    "'%.100s' line %llu: the store would be full: delete keys, "
		    "or raise the servers' --store-max",
		    q->name, (unsigned long long)q->item[p->from].in.line);
	for (unsigned i = p->from; i < p->to; i++)
		if (needs_write(&q->item[i]))
			q->dry.room -= (int64_t)(q->item[i].in.key.len +
						 q->item[i].in.value.len) -
				       (int64_t)q->item[i].old_len;
	return -1;
}

static int
fail_write(struct cli *cli, const struct import_queue *q, const struct part *p,
    const struct wire_error *e)
{
	const struct import_item *item = &q->item[p->from];
	char key[INPUT_KEY_NAME_MAX];

	if (e->status != WIRE_TOO_LARGE)
		return cli_error(cli, e);
	/* Name the key, because all keys from etcdctl are on one line. */
	return cli_fail(cli, WIRE_TOO_LARGE,
	    "'%.100s' line %llu: %.120s: key '%s'; see the servers' "
	    "--value-max and --key-max",
	    q->name, (unsigned long long)item->in.line, e->message,
	    input_key_name(&item->in, key));
}

/* The progress of write_items(). */
struct writing {
	unsigned done, end;   /* finished items, and all items */
	unsigned singles_end; /* items before this one are sent singly */
	struct part part[ROUND_WRITES_MAX]; /* of the round */
};

static void
fill_round(struct import_queue *q, struct writing *w)
{
	size_t checked_len = q->dry.value_len;
	struct part p = {.to = w->done};

	for (unsigned from = p.to; from < w->end; from = MAX(from + 1, p.to)) {
		if (!needs_write(&q->item[from]))
			continue;
		p = choose_part(
		    q, from, from < w->singles_end ? from + 1 : w->end);
		if (!round_has_room(&q->round, p.len) ||
		    (q->round.count > 0 &&
			awaits_results(q, w->part[0].from, &p)))
			break;
		if (p.is_put)
			add_put(q, &q->item[from]);
		else
			add_txn(q, &p, &checked_len);
		p.checked_len = checked_len;
		w->part[q->round.count - 1] = p;
	}
}

static void
finish_items(
    struct cli *cli, struct import_queue *q, struct writing *w, unsigned to)
{
	for (; w->done < to; w->done++)
		if (!q->item[w->done].is_replaced)
			import_changes_add(cli, q->changes,
			    q->item[w->done].action, q->item[w->done].in.key);
}

/* Finish the items of a part, or prepare another attempt, or fail. */
static int
read_answer(struct cli *cli, struct import_queue *q, struct writing *w,
    const struct part *p, const struct client_answer *a)
{
	struct mp_cur c = mp_cur(a->result.data, a->result.len);
	struct mp_map m;
	int status = -1;

	finish_items(cli, q, w, p->from);
	/* The server has stored nothing.  Retry with smaller transactions: the
	 * limit depends on its --value-max. */
	if (a->status == WIRE_TOO_LARGE && p->writes > 1) {
		q->refused_bytes = p->len;
		return -1;
	}
	/* A new lease has already ended.  Find it, and replace it. */
	if (a->status == WIRE_ABSENT && p->writes > 1) {
		w->singles_end = p->to;
		return -1;
	}
	if (a->status == WIRE_ABSENT && forget_lease(q, &q->item[p->from]))
		return -1;
	if (a->status != WIRE_OK)
		return fail_write(cli, q, p, &a->error);
	q->dry.value_len = p->checked_len;
	if (mp_read_mapping(&c, &m) == 0) {
		(void)mp_get_u64(&m, "rev", &q->rev);
		read_leases(q, p, &m);
	}
	if (q->changes->dry_run && !q->changes->is_reader)
		status = check_room(cli, q, p);
	if (status < 0)
		finish_items(cli, q, w, p->to);
	return status;
}

/* Write the items that differ. */
static int
write_items(struct cli *cli, struct import_queue *q, struct writing *w)
{
	int status = -1;

	while (w->done < w->end && status < 0) {
		unsigned answered;

		fill_round(q, w);
		if (q->round.count == 0) {
			finish_items(cli, q, w, w->end);
			break;
		}
		cli_restart_timeout(cli);
		answered = import_send_round(cli, q->changes, &q->round);
		for (unsigned i = 0; i < answered && status < 0; i++)
			status = read_answer(
			    cli, q, w, &w->part[i], &q->round.write[i].answer);
		round_clear(&q->round);
	}
	return status;
}

/* ---- the queue --------------------------------------------------------- */

static int
compare_keys(const void *left, const void *right)
{
	const struct import_item *a = left, *b = right;

	return mp_span_compare(a->in.key, b->in.key);
}

static void
keep_item_cb(void *item)
{
	(void)item;
}

/* Make an item the newest one with its key.  Return false without memory. */
static bool
index_item(struct import_queue *q, struct import_item *item)
{
	struct import_item **node = tsearch(item, &q->by_key, compare_keys);

	if (node != NULL)
		*node = item;
	return node != NULL;
}

/* Remove the full batches, or all items.  Return false without memory. */
static bool
remove_items(struct import_queue *q, unsigned count)
{
	bool ok = true;

	tdestroy(q->by_key, keep_item_cb);
	q->by_key = NULL;
	for (unsigned i = 0; i < count; i++)
		mp_buf_release(&q->item[i].in.data);
	q->count -= count;
	memmove(q->item, q->item + count, q->count * sizeof(*q->item));
	q->full = 0;
	q->bytes = q->batch_bytes = q->count > 0 ? q->batch_bytes : 0;
	for (unsigned i = 0; i < q->count && ok; i++)
		ok = index_item(q, &q->item[i]);
	return ok;
}

int
import_queue_store_full(struct cli *cli, struct import_queue *q)
{
	struct writing w = {};
	int status;

	if (q->full == 0)
		return -1;
	w.end = compare_items(cli, q, q->full);
	status = write_items(cli, q, &w);
	if (status < 0 && w.end < q->full)
		status = cli_error(cli, &q->reads.error);
	q->keys += w.done;
	if (status >= 0 && !q->changes->dry_run)
		fprintf(stderr,
		    "raftctl: %llu keys were stored; keys on line %llu and "
		    "later may be missing\n",
		    (unsigned long long)q->keys,
		    (unsigned long long)q->item[w.done].in.line);
	if (status < 0 && !remove_items(q, q->full))
		status = cli_fail(cli, WIRE_BUG, "out of memory");
	if (status >= 0)
		(void)remove_items(q, q->count);
	return status;
}

static void
end_batch(struct import_queue *q)
{
	if (q->full == 0)
		q->full_ms = mono_ms();
	q->full = q->count;
	q->batch_bytes = 0;
}

int
import_queue_flush(struct cli *cli, struct import_queue *q)
{
	end_batch(q);
	return import_queue_store_full(cli, q);
}

int
import_queue_await_input(struct cli *cli, struct import_queue *q, int fd)
{
	const uint64_t waited_ms = MIN(mono_ms() - q->full_ms, INPUT_WAIT_MS);
	struct pollfd p = {.fd = fd, .events = POLLIN};

	if (q->full == 0 || poll(&p, 1, (int)(INPUT_WAIT_MS - waited_ms)) > 0)
		return -1;
	return import_queue_store_full(cli, q);
}

int
import_queue_add(struct cli *cli, struct import_queue *q, struct input_key *k)
{
	struct import_item item = {.in = *k, .action = IMPORT_ADD, .queue = q};
	struct import_item **node = tfind(&item, &q->by_key, compare_keys);
	struct import_item *same = node != NULL ? *node : NULL;
	int status = -1;

	if (q->item == NULL)
		q->item = calloc((size_t)IMPORT_QUEUE_KEYS, sizeof(*q->item));
	if (q->item == NULL)
		return cli_fail(cli, WIRE_BUG, "out of memory");
	/* A transaction can write each key only once.  A key without a value
	 * must not replace the queued value. */
	if (q->count - q->full == IMPORT_BATCH_KEYS ||
	    q->batch_bytes + item_len(&item) > BATCH_BYTES ||
	    (same != NULL && same >= q->item + q->full && k->lacks_value))
		end_batch(q);
	/* The read of a repeated key must follow its earlier write. */
	if (same != NULL && same >= q->item + q->full)
		same->is_replaced = true;
	else if (same != NULL ||
		 q->full + IMPORT_BATCH_KEYS > IMPORT_QUEUE_KEYS ||
		 q->bytes + item_len(&item) > ROUND_BYTES_MAX)
		status = import_queue_store_full(cli, q);
	if (status >= 0)
		return status;
	item.begins_batch = q->count == q->full;
	q->item[q->count] = item;
	if (!index_item(q, &q->item[q->count]))
		return cli_fail(cli, WIRE_BUG, "out of memory");
	q->count++;
	q->bytes += item_len(&item);
	q->batch_bytes += item_len(&item);
	mp_buf_init(&k->data);
	return -1;
}
