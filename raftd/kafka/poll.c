/*
 * poll.c - poll raftd, pass the notes (own_keys.h) to their readers, and run
 * the regular work of each subject.
 */
#include "raftd/kafka/poll.h"

#include "raftctl/lib/client/client.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/cluster/own_keys.h"
#include "raftd/kafka/coordinator/coordinator.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/send_away.h"

/* only every tenth poll asks for the data that rarely changes */
#define FULL_POLLS 10

/* ---- notes --------------------------------------------------------------- */

/* Process a page of notes.  Return its last key if more pages follow. */
static struct mp_span
read_notes(struct kafka *k, const struct client_reply *r)
{
	struct mp_cur list;
	struct mp_span key = {NULL, 0}, value, rest, homes = {NULL, 0};
	struct mp_map m, record;
	uint64_t rev, homes_rev = 0;
	uint32_t count;
	bool more = false;

	if (r->status != WIRE_OK || reply_map(r, &m) < 0 ||
	    reply_list(&m, "records", &list, &count) < 0)
		return mp_span(NULL, 0);
	for (; count > 0; count--) {
		if (mp_read_mapping(&list, &record) < 0 ||
		    mp_get_bytes(&record, "key", &key, SIZE_MAX) < 0 ||
		    mp_get_bytes(&record, "value", &value, SIZE_MAX) < 0 ||
		    mp_get_u64(&record, "mod_rev", &rev) < 0)
			return mp_span(NULL, 0);
		if ((rest = own_key_rest(key, OWN_KEYS_LEADER)).p != NULL)
			cluster_read_note(k, rest, value);
		else if (mp_span_eq(key, OWN_KEYS_GENERATION))
			coordinator_read_floor(k, value, rev);
		else if (mp_span_eq(key, OWN_KEYS_READERS)) {
			homes = value;
			homes_rev = rev;
		} else if (mp_span_eq(key, OWN_KEYS_REMOVALS))
			k->cluster.removals = rev;
		else if ((rest = own_key_rest(key, OWN_KEYS_REMOVED)).p != NULL)
			removal_handle_note(k, rest, value, rev);
		else if (mp_span_eq(key, SETTINGS_KEY))
			k->cluster.settings = rev;
		else if ((rest = own_key_rest(key, SETTINGS_NOTES)).p != NULL)
			settings_handle_note(k, rest, rev);
		else if ((rest = own_key_rest(key, TRANSACTION_NOTES)).p !=
			 NULL)
			transaction_handle_note(k, rest, value);
	}
	slots_read(k, homes, homes_rev);
	(void)mp_opt_bool(&m, "more", &more);
	return more ? key : mp_span(NULL, 0);
}

static void
on_notes(struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	const struct mp_span after = read_notes(k, r);
	struct mp_buf b;

	if (after.len == 0)
		return;
	own_keys_put_list(&b, OWN_KEYS_PREFIX, after, true);
	(void)own_call_run(call, k, 1, "list", &b, CLIENT_READ, on_notes);
}

static void
on_refreshed_notes(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	(void)p;
	(void)read_notes(r->kafka, reply);
}

/* ---- timer --------------------------------------------------------------- */

/*
 * Start accepting clients once the stream groups are known.  A client that
 * connected before then would get an empty list of topics.
 */
static void
accept_if_ready(struct kafka *k)
{
	struct cluster *c = &k->cluster;

	/* The other servers of a new cluster may start much later. */
	if (!k->process.is_open)
		c->began_ns = process_now(&k->process);
	if (c->brokers > 0 && c->is_read &&
	    (cluster_first(k) == NULL || cluster_local(k) != NULL ||
		cluster_has_no_replica(k)))
		process_accept_clients(&k->process);
}

static void
poll_raftd(struct kafka *k)
{
	struct cluster *c = &k->cluster;
	bool all = c->polls++ % FULL_POLLS == 0;

	accept_if_ready(k);
	cluster_poll_servers(k, all);
	cluster_query_list(
	    k, &c->notes, OWN_KEYS_PREFIX, mp_span(NULL, 0), on_notes);
	cluster_poll_streams(k, all);
	if (c->self == -1)
		return;
	send_clients_away(k);
	spread_leaders(k);
	slots_rebalance(k);
	partitions_adopt_topics(k);
	cleaner_poll(k);
	transaction_expiry_poll(k);
}

static void
poll_cb(void *arg)
{
	poll_raftd(arg);
}

bool
poll_open(struct kafka *k)
{
	struct cluster *c = &k->cluster;

	c->self = c->first_leader = -1;
	c->began_ns = process_now(&k->process);
	c->notes_cb = on_refreshed_notes;
	mp_buf_init(&c->after);
	c->timer = timer_new(&k->process, poll_cb, k);
	return c->timer != NULL &&
	       timer_repeat(c->timer, CLUSTER_POLL_MS * TIMER_MS);
}

void
poll_close(struct kafka *k)
{
	mp_buf_release(&k->cluster.after);
	timer_free(k->cluster.timer);
}
