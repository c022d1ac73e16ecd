/*
 * import_queue.c - store the keys of `import` in batches.
 */
#include "raftctl/command/keys/import_queue.h"

#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/jsontext.h"

#define BATCH_BYTES ((size_t)256 * 1024) /* send a batch at this size */
#define OPERATION_OVERHEAD 48 /* bytes of a put, apart from its data */
#define READS_GROWTH 8	      /* factor between the first rounds of reads */
/*
 * A batch costs two round trips, so it grows on a link that is long but not
 * narrow.  A server with the default limits accepts the largest size.
 */
#define DOUBLINGS_MAX 2
#define LONG_TRIP_MS 20
#define BATCHES_PER_LIMIT 8 /* only a batch this quick may double */
#define LEASE_KEYS_MAX 4096 /* the limit of the servers */

static size_t
item_len(const struct import_item *item)
{
	return item->in.key.len + item->in.value.len + OPERATION_OVERHEAD;
}

static size_t
batch_bytes(const struct import_queue *q)
{
	return BATCH_BYTES << q->doublings;
}

/* Return the size of a batch, or less if the server accepts less. */
static size_t
batch_bytes_max(const struct import_queue *q)
{
	return q->refused_bytes != 0 ? q->refused_bytes / 2 : batch_bytes(q);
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
set_error(struct import_queue *q, enum wire_status status, const char *text)
{
	q->error = (struct wire_error){.status = status};
	(void)snprintf(q->error.message, sizeof(q->error.message), "%s", text);
}

static void
record_cb(const struct client_reply *reply, void *ctx)
{
	struct import_item *item = ctx;
	struct import_queue *q = item->queue;

	if (q->error.status != WIRE_OK)
		return;
	if (reply->status != WIRE_OK)
		q->error = *reply->error;
	else if (!compare_result(item, reply->result))
		set_error(
		    q, WIRE_PROTOCOL_ERROR, "malformed response to 'get'");
}

static void
begin_read(struct cli *cli, struct import_item *item)
{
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
		set_error(item->queue, WIRE_BUG, "out of memory");
	mp_buf_release(&b);
}

/*
 * Read some keys at the same time, and choose the size of the next round.  The
 * stored values can be much longer than the new ones, and a server disconnects
 * a client that has too much unread output.  Return the index of the next item.
 */
static unsigned
read_round(struct cli *cli, struct import_queue *q, unsigned from)
{
	size_t longest = 1, count = q->round_keys > 0 ? q->round_keys : 1;
	unsigned to;

	cli_restart_timeout(cli);
	for (to = from; to < q->count && to - from < count; to++)
		if (!q->item[to].is_replaced)
			begin_read(cli, &q->item[to]);
	client_sync_finish(cli->sync);
	for (unsigned i = from; i < to; i++)
		if (q->item[i].old_len > longest)
			longest = q->item[i].old_len;
	count *= READS_GROWTH;
	q->round_keys =
	    count < batch_bytes(q) / longest ? count : batch_bytes(q) / longest;
	return to;
}

/* Read the queued keys, and choose their actions. */
static int
compare_items(struct cli *cli, struct import_queue *q)
{
	struct client_answer a;

	cli_restart_timeout(cli);
	if (cli_connect(cli, &a) != WIRE_OK)
		return cli_error(cli, &a.error);
	q->error.status = WIRE_OK;
	for (unsigned i = 0; i < q->count && q->error.status == WIRE_OK;)
		i = read_round(cli, q, i);
	return q->error.status == WIRE_OK ? -1 : cli_error(cli, &q->error);
}

/* ---- writing ----------------------------------------------------------- */

/* Items that one request covers. */
struct part {
	unsigned from, to;
	unsigned writes; /* items that need a write */
	size_t len;	 /* of these writes */
	bool is_put;	 /* the only write is sent without a transaction */
};

static bool
needs_write(const struct import_item *item)
{
	return !item->is_replaced && item->action != IMPORT_KEEP;
}

/* Return true if the next item joins a lease that the part will create. */
static bool
awaits_lease(const struct import_queue *q, const struct part *p)
{
	const struct import_item *next = &q->item[p->to];

	if (q->changes->dry_run || next->in.lease == 0 ||
	    find_lease(q, next) != NULL)
		return false;
	for (unsigned i = p->from; i < p->to; i++)
		if (needs_write(&q->item[i]) &&
		    q->item[i].in.lease == next->in.lease)
			return true;
	return false;
}

/*
 * Return true if the item's lease is too full for a transaction.  The servers
 * assume that each transaction adds the largest number of keys.
 */
static bool
needs_own_put(const struct import_queue *q, const struct import_item *item)
{
	const struct copied_lease *l = find_lease(q, item);

	return l != NULL && l->keys + IMPORT_BATCH_KEYS > LEASE_KEYS_MAX;
}

/*
 * Choose a part that begins with a write, or one item that needs no write.  The
 * part ends before `end`.
 */
static struct part
choose_part(const struct import_queue *q, unsigned from, unsigned end)
{
	struct part p = {.from = from, .to = from + 1};

	if (!needs_write(&q->item[from]))
		return p;
	for (p.to = from; p.to < end; p.to++) {
		const struct import_item *item = &q->item[p.to];

		if (!needs_write(item))
			continue;
		if (p.writes > 0 &&
		    (p.is_put || needs_own_put(q, item) ||
			p.len + item_len(item) > batch_bytes_max(q) ||
			awaits_lease(q, &p)))
			break;
		p.is_put = needs_own_put(q, item);
		p.writes++;
		p.len += item_len(item);
	}
	return p;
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

static enum wire_status
send_put(struct cli *cli, const struct import_queue *q,
    const struct import_item *item, struct mp_buf *b, struct client_answer *a)
{
	mp_put_array(b, 3);
	mp_put_bin(b, item->in.key.p, item->in.key.len);
	mp_put_bin(b, item->in.value.p, item->in.value.len);
	mp_put_map(b, 1);
	mp_put_kv_u64(b, "lease", find_lease(q, item)->copy);
	return cli_try_call(cli, "put", b, CLIENT_SESSION, UINT32_MAX, a);
}

static enum wire_status
send_txn(struct cli *cli, struct import_queue *q, const struct part *p,
    struct mp_buf *b, struct client_answer *a)
{
	size_t checked_len = q->dry.value_len;

	import_begin_txn(q->changes, b, q->item[p->from].in.key, p->writes);
	for (unsigned i = p->from; i < p->to; i++)
		if (needs_write(&q->item[i]))
			put_operation(q, b, &q->item[i], &checked_len);
	mp_put_map(b, 0);
	if (import_send_txn(cli, q->changes, b, p->writes, a) == WIRE_OK)
		q->dry.value_len = checked_len;
	return a->status;
}

/* Send the writes.  After an error, store it in q->error. */
static enum wire_status
write_part(struct cli *cli, struct import_queue *q, const struct part *p)
{
	struct client_answer a;
	struct mp_buf b;
	struct mp_cur c;
	struct mp_map m;

	mp_buf_init(&b);
	cli_restart_timeout(cli);
	if ((p->is_put ? send_put(cli, q, &q->item[p->from], &b, &a)
		       : send_txn(cli, q, p, &b, &a)) == WIRE_OK) {
		c = mp_cur(a.result.data, a.result.len);
		if (mp_read_mapping(&c, &m) == 0) {
			(void)mp_get_u64(&m, "rev", &q->rev);
			read_leases(q, p, &m);
		}
	} else {
		q->error = a.error;
	}
	mp_buf_release(&b);
	mp_buf_release(&a.result);
	return a.status;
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
fail_write(struct cli *cli, struct import_queue *q, const struct part *p)
{
	const struct import_item *item = &q->item[p->from];
	char key[INPUT_KEY_NAME_MAX];

	if (q->error.status != WIRE_TOO_LARGE)
		return cli_error(cli, &q->error);
	/* Name the key, because all keys from etcdctl are on one line. */
	return cli_fail(cli, WIRE_TOO_LARGE,
	    "'%.100s' line %llu: %.120s: key '%s'; see the servers' "
	    "--value-max and --key-max",
	    q->name, (unsigned long long)item->in.line, q->error.message,
	    input_key_name(&item->in, key));
}

/* Write the items that differ.  Set *done to the number of finished items. */
static int
write_items(struct cli *cli, struct import_queue *q, unsigned *done)
{
	unsigned singles_end = 0; /* items before this one are sent singly */
	int status = -1;

	while (*done < q->count && status < 0) {
		const struct part p = choose_part(
		    q, *done, *done < singles_end ? *done + 1 : q->count);
		enum wire_status st =
		    p.writes > 0 ? write_part(cli, q, &p) : WIRE_OK;

		/* The server has stored nothing.  Retry with smaller
		 * transactions: the limit depends on its --value-max. */
		if (st == WIRE_TOO_LARGE && p.writes > 1) {
			q->refused_bytes = p.len;
			continue;
		}
		/* A new lease has already ended.  Find it, and replace it. */
		if (st == WIRE_ABSENT && p.writes > 1) {
			singles_end = p.to;
			continue;
		}
		if (st == WIRE_ABSENT && forget_lease(q, &q->item[p.from]))
			continue;
		if (st != WIRE_OK)
			status = fail_write(cli, q, &p);
		else if (q->changes->dry_run && !q->changes->is_reader &&
			 p.writes > 0)
			status = check_room(cli, q, &p);
		for (; status < 0 && *done < p.to; ++*done)
			if (!q->item[*done].is_replaced)
				import_changes_add(cli, q->changes,
				    q->item[*done].action,
				    q->item[*done].in.key);
	}
	return status;
}

static bool
may_double(const struct cli *cli, const struct import_queue *q,
    uint64_t read_ms, uint64_t total_ms)
{
	return q->doublings < DOUBLINGS_MAX && q->bytes > batch_bytes(q) / 2 &&
	       read_ms >= LONG_TRIP_MS &&
	       total_ms < cli->timeout_ms / BATCHES_PER_LIMIT;
}

int
import_queue_flush(struct cli *cli, struct import_queue *q)
{
	const uint64_t begun_ms = mono_ms();
	int status = q->count > 0 ? compare_items(cli, q) : -1;
	const uint64_t read_ms = mono_ms() - begun_ms;
	unsigned done = 0;

	if (status < 0)
		status = write_items(cli, q, &done);
	if (may_double(cli, q, read_ms, mono_ms() - begun_ms))
		q->doublings++;
	q->keys += done;
	if (status >= 0 && !q->changes->dry_run)
		fprintf(stderr,
		    "raftctl: %llu keys were stored; keys on line %llu and "
		    "later may be missing\n",
		    (unsigned long long)q->keys,
		    (unsigned long long)q->item[done].in.line);
	for (unsigned i = 0; i < q->count; i++)
		mp_buf_release(&q->item[i].in.data);
	q->count = 0;
	q->bytes = 0;
	return status;
}

/* Return the queued item that has this key and is not replaced, or NULL. */
static struct import_item *
find_item(struct import_queue *q, struct mp_span key)
{
	for (unsigned i = q->count; i-- > 0;)
		if (q->item[i].in.key.len == key.len &&
		    memcmp(q->item[i].in.key.p, key.p, key.len) == 0)
			return &q->item[i];
	return NULL;
}

int
import_queue_add(struct cli *cli, struct import_queue *q, struct input_key *k)
{
	const struct import_item item = {
	    .in = *k, .action = IMPORT_ADD, .queue = q};
	struct import_item *same = find_item(q, k->key);
	int status = -1;

	/* A transaction can write each key only once.  A key without a value
	 * must not replace the queued value. */
	if (q->count == IMPORT_BATCH_KEYS ||
	    q->bytes + item_len(&item) > batch_bytes(q) ||
	    (same != NULL && k->lacks_value))
		status = import_queue_flush(cli, q);
	else if (same != NULL)
		same->is_replaced = true;
	if (status >= 0)
		return status;
	q->bytes += item_len(&item);
	q->item[q->count++] = item;
	mp_buf_init(&k->data);
	return -1;
}
