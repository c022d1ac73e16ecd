/*
 * lock_queue.c - the queue of waiting clients for v3lock and v3election.
 */
#include "raftd/gateway/etcd/lock_queue.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/client/client.h"
#include "raftd/gateway/auth/auth_call.h"
#include "raftd/gateway/etcd/etcd_methods.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway/watch/etcd_watch.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/gateway_common/upstream.h"

#define RETRY_MS 200
/*
 * Timeout for writing and deleting a key.  It is longer than a Raft election,
 * so that an election does not leave a key undeleted.  An undeleted key would
 * block the queue for as long as its lease is renewed.
 */
#define KEY_MS 60000
#define LEASE_LEN 18 /* size of "/", 16 digits and a NUL */

/* ---- requests to raftd --------------------------------------------------- */

static struct mp_span
key_of(const struct queued_client *t)
{
	return mp_span(t->key.data, t->key.len);
}

/* Return "NAME/", the prefix of all keys in the queue. */
static struct mp_span
prefix_of(const struct queued_client *t)
{
	return mp_span(t->key.data, t->name_len + 1);
}

static void
put_key_comparison(
    struct mp_buf *b, struct mp_span key, const char *what, uint64_t rev)
{
	mp_put_map(b, 2);
	mp_put_kv_bin(b, "key", key.p, key.len);
	mp_put_kv_u64(b, what, rev);
}

/* Append a transaction up to its only operation. */
static void
put_txn_head(
    struct mp_buf *b, struct mp_span key, const char *what, uint64_t rev)
{
	mp_put_map(b, 2);
	mp_put_str(b, "if");
	mp_put_array(b, 1);
	put_key_comparison(b, key, what, rev);
	mp_put_str(b, "then");
	mp_put_array(b, 1);
}

void
lock_queue_begin_txn(struct mp_buf *b, struct mp_span key, uint64_t created)
{
	mp_buf_init(b);
	mp_put_array(b, 2);
	put_txn_head(b, key, "create_rev", created);
}

void
lock_queue_put(
    struct mp_buf *b, struct mp_span key, struct mp_span value, uint64_t lease)
{
	mp_put_map(b, 1);
	mp_put_str(b, "put");
	mp_put_map(b, 3);
	mp_put_kv_bin(b, "key", key.p, key.len);
	mp_put_kv_bin(b, "value", value.p, value.len);
	mp_put_kv_u64(b, "lease", lease);
}

void
lock_queue_delete(struct mp_buf *b, struct mp_span key)
{
	mp_put_map(b, 1);
	mp_put_str(b, "del");
	mp_put_map(b, 1);
	mp_put_kv_bin(b, "key", key.p, key.len);
}

/*
 * Append an operation that reads the first key of the queue.  The owner of this
 * key holds the lock or is the leader.
 */
static void
put_first(struct mp_buf *b, const struct queued_client *t)
{
	struct mp_span prefix = prefix_of(t);

	mp_put_map(b, 1);
	mp_put_str(b, "range");
	mp_put_map(b, 4);
	mp_put_kv_bin(b, "prefix", prefix.p, prefix.len);
	mp_put_kv_str(b, "sort", "create_rev");
	mp_put_kv_bool(b, "keys_only", true);
	mp_put_kv_u64(b, "limit", 1);
}

/*
 * Build a transaction that writes this client's key and reads the first key of
 * the queue.
 *
 * If the client already has a key with this lease, the key keeps its position
 * in the queue, but gets a new revision.  If an earlier call is disconnected,
 * its delete_entry() then finds a different revision and does not delete the
 * key.
 */
static void
put_entry(struct mp_buf *b, const struct queued_client *t)
{
	etcd_begin_txn(b, 2);
	lock_queue_put(b, key_of(t), t->value, t->lease);
	put_first(b, t);
	mp_put_map(b, 0);
}

/* ---- leave the queue ----------------------------------------------------- */

static void
on_entry_deleted(const struct client_reply *r, void *ctx)
{
	struct process *d = ctx;

	(void)r;
	d->cleanups--;
}

/* Begin a transaction that runs a nested one unless the key is the first. */
static void
put_unless_first(struct mp_buf *b, const struct queued_client *t)
{
	const struct mp_span prefix = prefix_of(t);

	mp_put_map(b, 2);
	mp_put_str(b, "if");
	mp_put_array(b, 1);
	mp_put_map(b, 3);
	mp_put_kv_bin(b, "prefix", prefix.p, prefix.len);
	mp_put_kv_str(b, "op", ">");
	mp_put_kv_u64(b, "create_rev", t->created - 1);
	mp_put_str(b, "else");
	mp_put_array(b, 1);
	mp_put_map(b, 1);
	mp_put_str(b, "txn");
}

/*
 * Delete the client's key from the queue, unless a later call has rewritten the
 * key, or an earlier call can have received the lock with it.  The call has no
 * guard, because the key of a client that has lost its right would otherwise
 * block the queue.
 */
static void
delete_entry(const struct queued_client *t)
{
	struct process *d = t->upstream->process;
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	if (t->shares_key)
		put_unless_first(&b, t);
	put_txn_head(&b, key_of(t), "rev", t->entered);
	lock_queue_delete(&b, key_of(t));
	mp_put_map(&b, 0);
	if (!b.failed &&
	    upstream_call(t->upstream, "txn", mp_span(b.data, b.len),
		CLIENT_SESSION, KEY_MS, on_entry_deleted, d) == 0)
		d->cleanups++;
	mp_buf_release(&b);
}

static struct queued_clients *
writers_of(const struct queued_client *t)
{
	struct gateway *g = gateway_of(t->upstream->process);

	return &g->lock_writes[t->lease % GATEWAY_LOCK_LISTS];
}

/*
 * Pass an abandoned key to the calls that are writing it again.  This happens
 * if a client retries while there is no leader.  delete_entry() then comes too
 * late, and the next call would assume that the client holds the lock already.
 */
static void
hand_over_key(const struct queued_client *t)
{
	struct queued_client *next;

	LIST_FOREACH (next, writers_of(t), link)
		if (mp_span_compare(key_of(next), key_of(t)) == 0) {
			next->abandoned_created = t->created;
			next->abandoned_version = t->version;
		}
}

static bool
inherits_key(const struct queued_client *t)
{
	return t->created == t->abandoned_created &&
	       t->version == t->abandoned_version + 1;
}

static void
lock_queue_free(struct queued_client *t)
{
	if (t->owns_key && !t->shares_key)
		hand_over_key(t);
	if (t->owns_key)
		delete_entry(t);
	t->upstream->process->cleanups--;
	mp_buf_release(&t->key);
	free(t);
}

/* Return true if a successful response was sent completely. */
static bool
is_response_sent(const struct exchange *x)
{
	return x->out_ended && x->status == 200 && x->grpc_status == GRPC_OK &&
	       x->out_sent == x->out.len;
}

void
lock_queue_close(struct exchange *x)
{
	struct queued_client *t = rpc_of(x)->waiter;

	if (t == NULL)
		return;
	rpc_of(x)->waiter = NULL;
	if (is_response_sent(x)) /* now the client is responsible for its key */
		t->owns_key = false;
	etcd_watch_close(x);
	timer_stop(&t->retry);
	t->x = NULL;
	if (!t->is_writing)
		lock_queue_free(t);
}

/* ---- wait in the queue --------------------------------------------------- */

static void query_previous_key(struct queued_client *);

static void
queue_retry_cb(void *arg)
{
	struct queued_client *t = arg;

	etcd_watch_close(t->x);
	if (!t->x->out_ended)
		query_previous_key(t);
}

static void
start_turn(struct queued_client *t, uint64_t now)
{
	t->now = now;
	t->on_turn(t->x, t);
}

/*
 * Handle an event for the key that precedes this client's key in the queue.
 * Check the queue again if that key was deleted or if the watch was canceled.
 */
static void
on_previous_key_event(struct exchange *x, struct pb m)
{
	struct queued_client *t = rpc_of(x)->waiter;
	struct pb_field f;

	if (pb_u64(m, WATCHED_CANCELED) != 0)
		timer_start_if_idle(&t->retry, RETRY_MS);
	while (pb_next(&m, &f) > 0)
		if (f.number == WATCHED_EVENTS &&
		    pb_u64(pb_of(f.bytes), EVENT_TYPE) == EVENT_DELETE)
			timer_start_if_idle(&t->retry, 0);
}

/*
 * Return true if raftd's reply is a success.  After a temporary error (during
 * an election, for example), schedule a retry.  After any other error, fail the
 * call.
 */
static bool
check_reply(struct queued_client *t, const struct client_reply *r)
{
	if (r->status == WIRE_OK)
		return true;
	if (rpc_is_final(r->status))
		rpc_fail(t->x, r->error);
	else
		timer_start_if_idle(&t->retry, RETRY_MS);
	return false;
}

/*
 * Give the lock or the leadership to this client, which is now first in the
 * queue.  Fail the call if the client's key no longer exists, for example
 * because its lease expired.
 */
static void
on_own_key(struct exchange *x, const struct client_reply *r)
{
	struct mp_cur record;
	struct queued_client *t = rpc_of(x)->waiter;
	uint64_t rev, created = 0;
	struct mp_map m;

	if (!check_reply(t, r))
		return;
	if (reply_map(r, &m) < 0 || mp_get_u64(&m, "rev", &rev) < 0 ||
	    mp_get(&m, "record", &record) < 0) {
		rpc_end_bad_reply(x);
		return;
	}
	if (mp_read_mapping(&record, &m) == 0)
		(void)mp_get_u64(&m, "create_rev", &created);
	if (created == t->created)
		start_turn(t, rev);
	else
		rpc_end(x, GRPC_UNKNOWN,
		    t->has_value ? "election: not leader"
				 : "mutex: session is expired");
}

static void
query_own_key(struct queued_client *t)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, t->key.data, t->key.len);
	mp_put_map(&b, 1);
	mp_put_kv_bool(&b, "state", true);
	auth_call(t->x, "get", &b, CLIENT_READ, GATEWAY_REQUEST_MS, on_own_key);
}

static void
on_previous_key(struct exchange *x, const struct client_reply *r)
{
	struct mp_cur list;
	struct queued_client *t = rpc_of(x)->waiter;
	struct mp_span key;
	struct mp_map m;
	uint32_t count;
	uint64_t rev;

	if (!check_reply(t, r))
		return;
	if (reply_map(r, &m) < 0 || mp_get_u64(&m, "rev", &rev) < 0 ||
	    reply_list(&m, "records", &list, &count) < 0 ||
	    (count > 0 && (mp_read_mapping(&list, &m) < 0 ||
			      mp_get_bytes(&m, "key", &key, SIZE_MAX) < 0)))
		rpc_end_bad_reply(x);
	else if (count == 0)
		query_own_key(t);
	else
		etcd_watch_internal(
		    x, key, mp_span(NULL, 0), rev + 1, on_previous_key_event);
}

/*
 * Find the key that directly precedes this client's key in the queue.  Each
 * client watches only its predecessor, so releasing a lock wakes only one
 * client.
 */
static void
query_previous_key(struct queued_client *t)
{
	struct mp_span prefix = prefix_of(t);
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, prefix.p, prefix.len);
	mp_put_map(&b, 5);
	mp_put_kv_u64(&b, "max_create_rev", t->created - 1);
	mp_put_kv_str(&b, "sort", "create_rev");
	mp_put_kv_bool(&b, "reverse", true);
	mp_put_kv_bool(&b, "keys_only", true);
	mp_put_kv_u64(&b, "limit", 1);
	t->x->handles_errors = true;
	auth_call(
	    t->x, "list", &b, CLIENT_READ, GATEWAY_REQUEST_MS, on_previous_key);
}

/* ---- enter the queue ----------------------------------------------------- */

/*
 * Read the response to put_entry(): the creation revisions of our key and of
 * the first key in the queue.
 */
static bool
read_entry(struct queued_client *t, struct mp_span result, uint64_t *first)
{
	struct mp_cur c = mp_cur_span(result), list, records;
	struct mp_map m, own, range, record;
	uint32_t count;

	return mp_read_mapping(&c, &m) == 0 &&
	       mp_get_u64(&m, "rev", &t->entered) == 0 &&
	       reply_list(&m, "results", &list, &count) == 0 && count == 2 &&
	       mp_read_mapping(&list, &own) == 0 &&
	       mp_get_u64(&own, "create_rev", &t->created) == 0 &&
	       mp_get_u64(&own, "version", &t->version) == 0 &&
	       mp_read_mapping(&list, &range) == 0 &&
	       reply_list(&range, "records", &records, &count) == 0 &&
	       count > 0 && mp_read_mapping(&records, &record) == 0 &&
	       mp_get_u64(&record, "create_rev", first) == 0;
}

static void
on_entry_written(const struct client_reply *r, void *ctx)
{
	struct queued_client *t = ctx;
	uint64_t first = 0;
	bool is_read = r->status == WIRE_OK && read_entry(t, r->result, &first);

	t->is_writing = false;
	LIST_REMOVE(t, link);
	t->shares_key = t->created != t->entered && !inherits_key(t);
	/* If a shared key is first in the queue, the client may already hold
	 * the lock from an earlier call.  Do not delete such a key. */
	t->owns_key = is_read && (!t->shares_key || first != t->created);
	if (t->x == NULL) {
		lock_queue_free(t);
		return;
	}
	if (r->status != WIRE_OK) {
		rpc_fail(t->x, r->error);
		return;
	}
	if (!is_read) {
		rpc_end_bad_reply(t->x);
		return;
	}
	rpc_free_request(t->x);
	if (first == t->created)
		start_turn(t, t->entered);
	else
		query_previous_key(t);
}

/*
 * Write the key of this client.  If the client disconnects before raftd
 * responds, the gateway still needs the response in order to delete the key.
 * This call therefore does not use auth_call() or the client's timeout.
 */
static void
write_entry(struct exchange *x, uint64_t lease)
{
	struct queued_client *t = rpc_of(x)->waiter;
	const struct auth_call_options txn = {.method = "txn",
	    .flags = CLIENT_SESSION,
	    .timeout_ms = KEY_MS,
	    .cb = on_entry_written,
	    .ctx = t};
	char text[LEASE_LEN];
	struct mp_buf b;
	int n;

	t->lease = lease;
	n = snprintf(text, sizeof(text), "/%" PRIx64, lease);
	mp_put_raw(&t->key, text, (size_t)n);
	put_entry(&b, t);
	b.failed |= t->key.failed;
	t->is_writing = auth_begin_call(x, &txn, &b);
	if (t->is_writing)
		LIST_INSERT_HEAD(writers_of(t), t, link);
	else
		rpc_end(x, GRPC_RESOURCE_EXHAUSTED, "out of memory");
}

void
lock_queue_wait(struct exchange *x, struct mp_span name, uint64_t lease,
    const struct mp_span *value, lock_queue_cb *on_turn)
{
	struct queued_client *t;

	if (!exchange_check_limits(x))
		return;
	t = calloc(1, sizeof(*t));
	if (t == NULL) {
		rpc_end(x, GRPC_RESOURCE_EXHAUSTED, "out of memory");
		return;
	}
	t->x = x;
	t->upstream = x->upstream;
	t->on_turn = on_turn;
	t->name_len = name.len;
	t->has_value = value != NULL;
	if (value != NULL)
		t->value = *value;
	mp_buf_init(&t->key);
	mp_put_raw(&t->key, name.p, name.len);
	timer_init(&t->retry, &x->gateway->process, queue_retry_cb, t);
	rpc_of(x)->waiter = t;
	/* The write of the key can outlast the client. */
	x->gateway->process.cleanups++;
	/* If a client closes its sending side, treat this as leaving the
	 * queue. */
	x->is_endless = true;
	etcd_lease_get_or_grant(x, lease, write_entry);
}

bool
lock_queue_check_key(struct exchange *x, struct mp_span key)
{
	if (key.len == 0)
		rpc_end(x, GRPC_UNKNOWN, "etcdserver: key is not provided");
	return key.len > 0;
}
