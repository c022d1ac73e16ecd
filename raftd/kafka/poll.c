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
#include "raftd/kafka/records/wait_for_records.h"
#include "raftd/kafka/send_away.h"

/* only every tenth poll asks for the data that rarely changes */
#define FULL_POLLS 10

/* ---- notes --------------------------------------------------------------- */

/* Return true for a note that remains until some server has done its work. */
static bool
is_task(struct mp_span key)
{
	return own_key_rest(key, OWN_KEYS_REMOVED).p != NULL ||
	       own_key_rest(key, SETTINGS_NOTES).p != NULL ||
	       own_key_rest(key, TRANSACTION_NOTES).p != NULL;
}

/*
 * Process a page of notes.  Return its last key if more pages follow.  Set
 * *is_unwanted if that key is a note whose group can be skipped.
 */
static struct mp_span
read_notes(struct kafka *k, const struct client_reply *r, bool *is_unwanted)
{
	struct mp_cur list;
	struct mp_span key = {NULL, 0}, value, rest, homes = {NULL, 0};
	struct mp_map m, record;
	uint64_t rev, homes_rev = 0;
	uint32_t count;
	bool more = false;

	if (r->status != WIRE_OK || reply_map(r, &m) < 0 ||
	    reply_list(&m, "records", &list, &count) < 0) {
		cluster_wake(k);
		return mp_span(NULL, 0);
	}
	for (; count > 0; count--) {
		if (mp_read_mapping(&list, &record) < 0 ||
		    mp_get_bytes(&record, "key", &key, SIZE_MAX) < 0 ||
		    mp_get_bytes(&record, "value", &value, SIZE_MAX) < 0 ||
		    mp_get_u64(&record, "mod_rev", &rev) < 0)
			return mp_span(NULL, 0);
		*is_unwanted = false;
		if (is_task(key))
			cluster_wake(k);
		if ((rest = own_key_rest(key, OWN_KEYS_LEADER)).p != NULL)
			cluster_read_note(k, rest, value);
		else if (mp_span_eq(key, DEFAULTS_KEY))
			defaults_read(k, value, rev);
		else if (mp_span_eq(key, GROUP_SETTINGS_CHANGES))
			k->group_changes = rev;
		else if (mp_span_eq(key, OWN_KEYS_GENERATION))
			coordinator_read_floor(k, value, rev);
		else if (mp_span_eq(key, OWN_KEYS_READERS)) {
			homes = value;
			homes_rev = rev;
		} else if (mp_span_eq(key, OWN_KEYS_REMOVALS))
			k->cluster.removals = rev;
		else if ((rest = own_key_rest(key, OWN_KEYS_REMOVED)).p != NULL)
			*is_unwanted =
			    !removal_handle_note(k, rest, value, rev);
		else if (mp_span_eq(key, SETTINGS_KEY))
			k->cluster.settings = rev;
		else if ((rest = own_key_rest(key, SETTINGS_NOTES)).p != NULL)
			*is_unwanted = !settings_handle_note(k, rest, rev);
		else if ((rest = own_key_rest(key, TRANSACTION_NOTES)).p !=
			 NULL)
			transaction_handle_note(k, rest, value);
	}
	slots_read(k, homes, homes_rev);
	(void)mp_opt_bool(&m, "more", &more);
	return more ? key : mp_span(NULL, 0);
}

/* Return a key that follows all notes of the same kind and group as `note`. */
static struct own_key
key_after_group(struct mp_span note)
{
	const char *kind = own_key_rest(note, SETTINGS_NOTES).p != NULL
			       ? SETTINGS_NOTES
			       : OWN_KEYS_REMOVED;
	const struct mp_span name = own_key_rest(note, kind);
	const uint8_t *slash = memchr(name.p, '/', name.len);
	struct own_key key = own_key_add(
	    own_key(kind), mp_span(name.p, (size_t)(slash - name.p)));

	return own_key_add(key, mp_span("0", 1)); /* the byte after '/' */
}

static void
on_notes(struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	bool is_unwanted = false;
	struct mp_span after = read_notes(k, r, &is_unwanted);
	struct own_key next;
	struct mp_buf b;

	if (after.len == 0)
		return;
	if (is_unwanted) {
		next = key_after_group(after);
		after = mp_span(next.text, next.len);
	}
	own_keys_put_list(&b, OWN_KEYS_PREFIX, after, true);
	(void)own_call_run(call, k, 1, "list", &b, CLIENT_READ, on_notes);
}

static void
on_refreshed_notes(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	bool is_unwanted;

	(void)p;
	(void)read_notes(r->kafka, reply, &is_unwanted);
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
poll_raftd(struct kafka *k, bool all)
{
	struct cluster *c = &k->cluster;

	accept_if_ready(k);
	cluster_poll_servers(k, all);
	if (!c->is_asleep)
		cluster_query_list(
		    k, &c->notes, OWN_KEYS_PREFIX, mp_span(NULL, 0), on_notes);
	cluster_poll_streams(k, all);
	if (c->self == -1)
		return;
	coordinator_poll(k);
	send_clients_away(k);
	spread_leaders(k);
	slots_rebalance(k);
	partitions_adopt_topics(k);
	cleaner_poll(k);
	transaction_expiry_poll(k);
	lag_report_poll(k);
}

static bool
release_streams_cb(struct kafka *k, const struct streams *s)
{
	return coordinator_release(k, s) &&
	       tails_release(k->tails, (unsigned)(s - k->cluster.streams));
}

/* Sleep after a full poll if nothing has happened since the previous one. */
static void
poll_cb(void *arg)
{
	struct kafka *k = arg;
	struct cluster *c = &k->cluster;
	const bool all = c->polls++ % FULL_POLLS == 0;

	poll_raftd(k, all);
	c->has_news |=
	    !k->process.is_open || k->slots.from != 0 || !cluster_is_settled(k);
	c->is_asleep = all && !c->has_news;
	c->has_news &= !all;
	if (c->is_asleep)
		c->polls = 0;
	(void)timer_start(c->timer,
	    (c->is_asleep ? FULL_POLLS : 1) * (CLUSTER_POLL_MS * TIMER_MS));
}

void
poll_handle_notice(const struct frame *f, void *process)
{
	struct kafka *k = kafka_of(process);

	(void)f;
	if (k->cluster.timer != NULL)
		cluster_wake(k);
}

bool
poll_open(struct kafka *k)
{
	struct cluster *c = &k->cluster;

	c->self = c->first_leader = -1;
	c->began_ns = process_now(&k->process);
	c->notes_cb = on_refreshed_notes;
	c->release_cb = release_streams_cb;
	mp_buf_init(&c->after);
	c->timer = timer_new(&k->process, poll_cb, k);
	return c->timer != NULL &&
	       timer_start(c->timer, CLUSTER_POLL_MS * TIMER_MS);
}

void
poll_close(struct kafka *k)
{
	mp_buf_release(&k->cluster.after);
	timer_free(k->cluster.timer);
	k->cluster.timer = NULL;
}
