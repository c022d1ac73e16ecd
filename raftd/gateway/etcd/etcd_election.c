/*
 * etcd_election.c - etcd's service v3election: leader elections for clients
 * whose etcd library does not implement them.
 *
 * Candidates wait in a queue (lock_queue.h), and the first client in the queue
 * is the leader.  The Proclaim call stores a value in the leader's key.
 */
#include <stdlib.h>

#include "raftctl/lib/client/client.h"
#include "raftd/gateway/auth/auth_call.h"
#include "raftd/gateway/etcd/etcd_methods.h"
#include "raftd/gateway/etcd/lock_queue.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway/watch/etcd_watch.h"
#include "raftd/gateway_common/reply.h"

#define RETRY_MS 200

/* ---- Campaign, Proclaim, Resign ------------------------------------------ */

static void
send_elected(struct exchange *x, const struct queued_client *t)
{
	struct mp_buf b;
	size_t begun;

	rpc_begin(x, &b, t->entered);
	begun = pb_begin(&b, ELECTED_LEADER);
	pb_put_bytes(&b, LEADER_NAME, mp_span(t->key.data, t->name_len));
	pb_put_bytes(&b, LEADER_KEY, mp_span(t->key.data, t->key.len));
	pb_put_u64(&b, LEADER_REV, t->created);
	pb_put_u64(&b, LEADER_LEASE, t->lease);
	pb_end(&b, begun);
	rpc_reply(x, &b);
}

void
etcd_campaign(struct exchange *x, struct pb m)
{
	struct mp_span value = pb_bytes(m, CAMPAIGN_VALUE);

	lock_queue_wait(x, pb_bytes(m, CAMPAIGN_NAME),
	    pb_u64(m, CAMPAIGN_LEASE), &value, send_elected);
}

/*
 * Read the leader key that the client received when it was elected.  If the
 * request does not contain this key, end the call and return false.
 */
static bool
read_leader_key(struct exchange *x, struct pb m, struct pb *leader)
{
	if (pb_message(m, PROCLAIM_LEADER, leader))
		return lock_queue_check_key(x, pb_bytes(*leader, LEADER_KEY));
	rpc_end(x, GRPC_UNKNOWN, "\"leader\" field must be provided");
	return false;
}

static void
on_proclaim(struct exchange *x, const struct client_reply *r)
{
	struct mp_map m;
	bool succeeded;

	if (reply_map(r, &m) < 0 ||
	    mp_get_bool(&m, "succeeded", &succeeded) < 0)
		rpc_end_bad_reply(x);
	else if (succeeded)
		rpc_reply_revision(x, r);
	else
		rpc_end(x, GRPC_UNKNOWN, "election: not leader");
}

static void
send_proclaim(struct exchange *x, uint64_t lease)
{
	struct pb m = rpc_of(x)->request, leader;
	struct mp_span key;
	struct mp_buf b;

	if (!read_leader_key(x, m, &leader))
		return;
	key = pb_bytes(leader, LEADER_KEY);
	lock_queue_begin_txn(&b, key, pb_u64(leader, LEADER_REV));
	lock_queue_put(&b, key, pb_bytes(m, PROCLAIM_VALUE), lease);
	mp_put_map(&b, 0);
	rpc_call(x, "txn", &b, CLIENT_SESSION, on_proclaim);
}

void
etcd_proclaim(struct exchange *x, struct pb m)
{
	struct pb leader;

	if (read_leader_key(x, m, &leader))
		etcd_lease_get_or_grant(
		    x, pb_u64(leader, LEADER_LEASE), send_proclaim);
}

/*
 * Give up the leadership.  The call succeeds even if another client is already
 * the leader.
 */
void
etcd_resign(struct exchange *x, struct pb m)
{
	struct mp_span key;
	struct pb leader;
	struct mp_buf b;

	if (!read_leader_key(x, m, &leader))
		return;
	key = pb_bytes(leader, LEADER_KEY);
	lock_queue_begin_txn(&b, key, pb_u64(leader, LEADER_REV));
	lock_queue_delete(&b, key);
	mp_put_map(&b, 0);
	rpc_call(x, "txn", &b, CLIENT_SESSION, rpc_reply_revision);
}

/* ---- Leader -------------------------------------------------------------- */

/* Set b to "NAME/", the prefix of all candidates' keys. */
static void
put_candidate_prefix(struct mp_buf *b, struct pb m)
{
	struct mp_span name = pb_bytes(m, LEADS_NAME);

	mp_buf_init(b);
	mp_put_raw(b, name.p, name.len);
	mp_put_raw(b, "/", 1);
}

static void
query_leader(struct exchange *x, const struct mp_buf *prefix,
    uint32_t timeout_ms, exchange_reply_cb *cb)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, prefix->data, prefix->len);
	mp_put_map(&b, 2);
	mp_put_kv_str(&b, "sort", "create_rev");
	mp_put_kv_u64(&b, "limit", 1);
	b.failed |= prefix->failed;
	auth_call(x, "list", &b, CLIENT_READ, timeout_ms, cb);
}

/*
 * Read the revision and the leader's record from a response.  Without a leader,
 * the record is empty.  Return false if the response is invalid.
 */
static bool
read_leader_record(
    const struct client_reply *r, uint64_t *rev, struct mp_span *record)
{
	struct mp_cur list;
	struct mp_map m;
	uint32_t count;

	*record = mp_span(NULL, 0);
	return reply_map(r, &m) == 0 && mp_get_u64(&m, "rev", rev) == 0 &&
	       reply_list(&m, "records", &list, &count) == 0 &&
	       (count == 0 || mp_read_raw(&list, record) == 0);
}

static void
on_leader(struct exchange *x, const struct client_reply *r)
{
	struct mp_span record;
	struct mp_buf b;
	uint64_t rev;

	if (!read_leader_record(r, &rev, &record)) {
		rpc_end_bad_reply(x);
		return;
	}
	if (record.len == 0) {
		rpc_end(x, GRPC_UNKNOWN, "election: no leader");
		return;
	}
	rpc_begin(x, &b, rev);
	rpc_reply_or_fail(x, &b, rpc_put_record(&b, LEADS_KV, record));
}

void
etcd_leader(struct exchange *x, struct pb m)
{
	struct mp_buf prefix;

	put_candidate_prefix(&prefix, m);
	query_leader(x, &prefix, rpc_timeout_ms(x), on_leader);
	mp_buf_release(&prefix);
}

/* ---- Observe ------------------------------------------------------------- */

struct observer {
	struct exchange *x;
	struct timer retry;
	struct mp_buf prefix;
	struct mp_buf leader; /* key of the leader; empty: unknown */
	uint64_t sent_rev;    /* the next watch starts after this revision */
};

static void
send_leader(struct observer *o, uint64_t rev, struct mp_span kv)
{
	struct mp_buf b;

	rpc_begin(o->x, &b, rev);
	pb_put_bytes(&b, LEADS_KV, kv);
	rpc_send(o->x, &b);
}

static void
set_leader(struct observer *o, struct pb kv)
{
	struct mp_span key = pb_bytes(kv, KV_KEY);

	mp_buf_reset(&o->leader);
	mp_put_raw(&o->leader, key.p, key.len);
}

/*
 * Handle a watch event.  Return true if the leader has changed; the caller must
 * then start a new watch.
 */
static bool
handle_leader_event(struct observer *o, uint64_t rev, struct pb event)
{
	struct mp_span kv = pb_bytes(event, EVENT_KV);

	if (pb_u64(event, EVENT_TYPE) == EVENT_DELETE) {
		if (o->leader.len == 0)
			/* the deleted key belonged to a candidate that was not
			 * the leader */
			return false;
		mp_buf_reset(&o->leader);
		return true;
	}
	if (o->leader.len > 0) {
		send_leader(o, rev, kv);
		return false;
	}
	set_leader(o, pb_of(kv));
	o->sent_rev = pb_u64(pb_of(kv), KV_MOD);
	send_leader(o, o->sent_rev, kv);
	return true;
}

static void
on_leader_watch(struct exchange *x, struct pb m)
{
	struct observer *o = rpc_of(x)->waiter;
	struct pb header = m;
	struct pb_field f;

	if (timer_is_pending(&o->retry))
		return; /* this watch will be replaced */
	(void)pb_message(m, ANSWER_HEADER, &header);
	if (pb_u64(m, WATCHED_CANCELED) != 0) {
		mp_buf_reset(&o->leader);
		timer_start_if_idle(&o->retry, RETRY_MS);
		return;
	}
	while (pb_next(&m, &f) > 0)
		if (f.number == WATCHED_EVENTS &&
		    handle_leader_event(
			o, pb_u64(header, HEADER_REVISION), pb_of(f.bytes))) {
			timer_start_if_idle(&o->retry, 0);
			return;
		}
}

/*
 * Watch the key of the leader.  If there is no leader, watch the keys of all
 * candidates until the first candidate appears.
 */
static void
watch_leader(struct observer *o)
{
	struct mp_buf end;

	if (o->leader.len > 0) {
		etcd_watch_internal(o->x,
		    mp_span(o->leader.data, o->leader.len), mp_span(NULL, 0),
		    o->sent_rev + 1, on_leader_watch);
		return;
	}
	mp_buf_init(&end);
	mp_put_raw(&end, o->prefix.data, o->prefix.len - 1);
	mp_put_raw(&end, "0", 1); /* the character after "/" */
	etcd_watch_internal(o->x, mp_span(o->prefix.data, o->prefix.len),
	    mp_span(end.data, end.len), o->sent_rev + 1, on_leader_watch);
	mp_buf_release(&end);
}

static void
on_observed_leader(struct exchange *x, const struct client_reply *r)
{
	struct observer *o = rpc_of(x)->waiter;
	struct mp_span record;
	struct mp_buf b;
	struct pb kv;

	if (r->status != WIRE_OK) {
		if (rpc_is_final(r->status))
			rpc_fail(x, r->error);
		else
			timer_start_if_idle(&o->retry, RETRY_MS);
		return;
	}
	mp_buf_init(&b);
	if (!read_leader_record(r, &o->sent_rev, &record) ||
	    (record.len > 0 && rpc_put_record(&b, LEADS_KV, record) < 0)) {
		rpc_end_bad_reply(x);
	} else {
		if (pb_message(pb_of(mp_span(b.data, b.len)), LEADS_KV, &kv)) {
			set_leader(o, kv);
			send_leader(o, o->sent_rev,
			    mp_span(kv.p, (size_t)(kv.end - kv.p)));
		}
		watch_leader(o);
	}
	mp_buf_release(&b);
}

static void
observer_retry_cb(void *arg)
{
	struct observer *o = arg;

	etcd_watch_close(o->x);
	if (o->x->out_ended)
		return;
	if (o->leader.len > 0)
		watch_leader(o);
	else
		query_leader(
		    o->x, &o->prefix, GATEWAY_REQUEST_MS, on_observed_leader);
}

void
etcd_observe(struct exchange *x, struct pb m)
{
	struct observer *o;

	if (rpc_of(x)->waiter != NULL)
		return; /* ignore further requests */
	o = calloc(1, sizeof(*o));
	if (o == NULL) {
		rpc_end(x, GRPC_RESOURCE_EXHAUSTED, "out of memory");
		return;
	}
	o->x = x;
	put_candidate_prefix(&o->prefix, m);
	mp_buf_init(&o->leader);
	timer_init(&o->retry, &x->gateway->process, observer_retry_cb, o);
	rpc_of(x)->waiter = o;
	x->handles_errors = true;
	query_leader(x, &o->prefix, GATEWAY_REQUEST_MS, on_observed_leader);
}

void
etcd_observe_close(struct exchange *x)
{
	struct observer *o = rpc_of(x)->waiter;

	if (o == NULL)
		return;
	rpc_of(x)->waiter = NULL;
	etcd_watch_close(x);
	timer_stop(&o->retry);
	mp_buf_release(&o->prefix);
	mp_buf_release(&o->leader);
	free(o);
}
