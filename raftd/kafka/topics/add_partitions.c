/*
 * add_partitions.c - create topics, and add partitions to them.
 *
 * A single transaction records which stream group holds each partition.  The
 * transaction runs in the first group of the cluster.  If two servers create
 * the same topic, the second transaction fails, and the server that sent it
 * uses the existing topic.  After the transaction, the stream groups create
 * their partitions.
 */
#include <string.h>

#include "raftctl/lib/client/client.h"
#include "raftctl/lib/placement/plan.h"
#include "raftd/kafka/cluster/create_stream_groups.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/cluster/kafka_rights.h"
#include "raftd/kafka/cluster/own_keys.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/topics/assigned_replicas.h"
#include "raftd/kafka/topics/kafka_topics.h"

#define REMOVAL_MS 500

static void write_topic(struct request *, struct part *);

/* ---- choice of groups ---------------------------------------------------- */

/*
 * Find the last group in group[] whose leader has the node ID `by`.  Return
 * that group's position, counted from the end and starting at 1.  If there is
 * no such group, return a value greater than any position.
 */
static unsigned
leader_distance(
    const struct kafka *k, const uint32_t *group, unsigned count, int32_t by)
{
	for (unsigned i = 1; i <= count; i++)
		if (cluster_streams(k, group[count - i])->leader == by)
			return i;
	return CLUSTER_STREAMS_MAX + 1;
}

static bool
may_use_group(const struct part *p, const struct streams *s)
{
	return !s->is_deleted && rights_may_write(p->request, p->topic, s) &&
	       assignment_fits(p, s);
}

void
topics_check_servers(struct part *p)
{
	const struct cluster *c = &p->request->kafka->cluster;
	bool is_any_unknown = false;

	if (p->servers.len == 0)
		return;
	for (const struct streams *s = c->streams; s < c->streams + c->groups;
	     s++) {
		if (may_use_group(p, s))
			return;
		is_any_unknown |= !s->is_deleted && s->replicas == 0;
	}
	if (is_any_unknown)
		topics_set_error(p, KAFKA_LEADER_NOT_AVAILABLE,
		    "the replicas of a stream group are not known yet");
	else
		topics_set_error(p, KAFKA_INVALID_ASSIGNMENT,
		    "no stream group has replicas on all these servers: give "
		    "only a replication factor");
}

unsigned
topics_factor_max(const struct part *p)
{
	const struct cluster *c = &p->request->kafka->cluster;
	unsigned most = 1;

	for (const struct streams *s = c->streams; s < c->streams + c->groups;
	     s++)
		if (cluster_count_copies(s) > most && may_use_group(p, s))
			most = cluster_count_copies(s);
	return most;
}

/*
 * Rate a group for new partitions, from 1 to 4.  Above all, it should work.  A
 * group with a size limit is meant for other topics, and is often temporary.
 */
static unsigned
rate_group(const struct kafka *k, const struct streams *s)
{
	return 1 + 2u * cluster_accepts_partitions(k, s) +
	       !cluster_is_limited(s);
}

/*
 * List the stream groups in which the client may write the topic, and which
 * have enough copies for its settings.  If all have shrunk below that number,
 * list the largest.  List only those with the best rating.  Order the list so
 * that groups with the same leader are as far apart as possible.
 */
static unsigned
order_groups(const struct part *p, uint32_t group[CLUSTER_STREAMS_MAX])
{
	const struct kafka *k = p->request->kafka;
	const struct cluster *c = &k->cluster;
	const unsigned most = topics_factor_max(p);
	const unsigned copies = p->copies < most ? p->copies : most;
	unsigned rating[CLUSTER_STREAMS_MAX] = {0}, top = 1; /* 0: skip it */
	unsigned count = 0, best, longest, n;

	for (unsigned i = 0; i < c->groups; i++) {
		if (may_use_group(p, &c->streams[i]) &&
		    cluster_count_copies(&c->streams[i]) >= copies)
			rating[i] = rate_group(k, &c->streams[i]);
		if (rating[i] > top)
			top = rating[i];
	}
	for (;;) {
		longest = best = 0;
		for (unsigned i = 0; i < c->groups; i++) {
			if (rating[i] != top)
				continue;
			n = leader_distance(
			    k, group, count, c->streams[i].leader);
			if (n > longest) {
				longest = n;
				best = i;
			}
		}
		if (longest == 0)
			return count;
		rating[best] = 0;
		group[count++] = c->streams[best].group;
	}
}

/*
 * Choose the groups for new partitions, starting with partition `from`.  The
 * choice for partition 0 depends on the name of the topic, so that
 * single-partition topics are spread over the groups, too.
 */
static unsigned
choose_groups(const struct part *p, uint32_t from, uint32_t parts,
    uint32_t group[CLUSTER_STREAMS_MAX])
{
	uint32_t all[CLUSTER_STREAMS_MAX];
	unsigned count = order_groups(p, all);
	uint32_t first = coordinator_slot(p->topic) + from;

	for (unsigned i = 0; i < count; i++)
		group[i] = all[(first + i) % count];
	return count < parts ? count : parts;
}

/* ---- new groups ---------------------------------------------------------- */

/* Return true if all groups have a size limit, and new ones would be used. */
static bool
needs_new_groups(const struct part *p)
{
	/* Only a rule for all groups matches a group that does not exist. */
	static const struct streams later = {.group = 0};
	const struct cluster *c = &p->request->kafka->cluster;

	for (unsigned i = 0; i < c->groups; i++)
		if (!c->streams[i].is_deleted &&
		    !cluster_is_limited(&c->streams[i]))
			return false;
	return !p->has_added_groups && p->copies <= PLAN_REPLICAS &&
	       may_use_group(p, &later);
}

static void query_registry(struct request *, struct part *);

/* The transaction fails if another request has added groups meanwhile. */
static void
on_groups_added(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	if (reply->status == WIRE_OK)
		query_registry(r, p);
}

static void
on_registry_to_extend(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	struct mp_buf b;
	bool adds;

	if (reply->status != WIRE_OK)
		return;
	cluster_add_new_groups(r, reply->result);
	adds = needs_new_groups(p) &&
	       newgroup_put_txn(&b, r->kafka, reply->result);
	p->has_added_groups = true;
	if (adds)
		request_call_internal(r, p, 1, "txn", &b, 0, on_groups_added);
	else
		write_topic(r, p);
}

static void
query_registry(struct request *r, struct part *p)
{
	struct mp_buf b;

	own_keys_put_list(&b, REGISTRY_LAST, mp_span(NULL, 0), false);
	request_call_internal(
	    r, p, 1, "list", &b, CLIENT_READ, on_registry_to_extend);
}

/* ---- record -------------------------------------------------------------- */

static void
watch_removal(
    struct request *r, struct part *p, struct own_key key, bool is_prefix)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, key.text, key.len);
	mp_put_map(&b, 3);
	mp_put_kv_bool(&b, "prefix", is_prefix);
	mp_put_kv_u64(&b, "since", p->rev);
	mp_put_kv_u64(&b, "wait", REMOVAL_MS);
	request_call_internal(
	    r, p, 1, "watch.next", &b, CLIENT_READ, p->removal_cb);
}

static struct own_key
next_note_key(const struct request *r, const struct part *p)
{
	return own_keys_removed(
	    r->kafka->cluster.streams[p->cleared].group, p->topic);
}

static void find_own_note(struct request *, struct part *);

static void
on_own_note(struct request *r, struct part *p, const struct client_reply *reply)
{
	struct mp_span value;
	uint64_t rev;

	if (own_keys_read(reply, &value, &rev) != 0) {
		watch_removal(r, p, next_note_key(r, p), false);
		return;
	}
	p->cleared++;
	find_own_note(r, p);
}

/*
 * Search the groups for a note of the topic.  If there is none, its removal has
 * just ended, or the removal of another topic has interfered.
 */
static void
find_own_note(struct request *r, struct part *p)
{
	struct own_key key;
	struct mp_buf b;

	if (p->cleared == r->kafka->cluster.groups) {
		watch_removal(r, p, own_key(OWN_KEYS_REMOVED), true);
		return;
	}
	key = next_note_key(r, p);
	mp_buf_init(&b);
	mp_put_array(&b, 1);
	mp_put_bin(&b, key.text, key.len);
	request_call_internal(r, p, 1, "get", &b, CLIENT_READ, on_own_note);
}

bool
topics_wait_for_removal(struct request *r, struct part *p, request_cb *cb)
{
	if (!request_is_younger(r, REQUEST_MS) &&
	    (request_is_abandoned(r) || !request_is_younger(r, r->timeout_ms)))
		return false;
	p->removal_cb = cb;
	p->cleared = 0;
	find_own_note(r, p);
	return true;
}

static void
on_removal_wait(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	(void)reply;
	p->error = KAFKA_NONE;
	write_topic(r, p);
}

/*
 * Find the reason why a topic could not be created: either the topic exists, or
 * a deleted topic with this name has not yet been removed from all groups.
 */
static void
on_existing_topic(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	struct mp_span record;
	uint64_t rev;
	int found = own_keys_read(reply, &record, &rev);

	if (found < 0)
		return;
	if (found > 0 || !topics_wait_for_removal(r, p, on_removal_wait))
		topics_set_error(p, KAFKA_TOPIC_EXISTS,
		    found > 0 ? "the topic already exists"
			      : "a deleted topic with this name is still being "
				"removed");
}

static void
on_topic_written(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	struct own_key key = own_keys_topic(p->topic);
	struct mp_buf b;

	if (reply->status != WIRE_OK)
		return;
	if (own_keys_succeeded(reply, &p->rev)) {
		if (p->is_new)
			p->topic_id = p->rev;
		if (partitions_add(r->kafka, p->topic,
			mp_span(p->records.data, p->records.len), p->rev,
			p->topic_id))
			partitions_create(r, p);
		return;
	}
	if (!p->is_new) {
		partitions_remove(r->kafka, p->topic);
		topics_set_error(p, KAFKA_REQUEST_TIMED_OUT,
		    "other clients are changing the topic: try again");
		return;
	}
	mp_buf_init(&b);
	mp_put_array(&b, 1);
	mp_put_bin(&b, key.text, key.len);
	request_call_internal(
	    r, p, 1, "get", &b, CLIENT_READ, on_existing_topic);
}

static void
write_topic(struct request *r, struct part *p)
{
	const struct topic *t = partitions_find(r->kafka, p->topic);
	uint32_t from = t == NULL ? 0 : t->layout.parts;
	uint32_t group[CLUSTER_STREAMS_MAX];
	struct mp_buf b;
	unsigned count;

	/* another request has created the topic meanwhile */
	if (p->is_new && t != NULL) {
		topics_set_error(
		    p, KAFKA_TOPIC_EXISTS, "the topic already exists");
		return;
	}
	if (t != NULL)
		p->copies = settings_copies_min(&t->layout.settings);
	if (needs_new_groups(p)) {
		query_registry(r, p);
		return;
	}
	count = choose_groups(p, from, p->parts_wanted - from, group);
	if (p->is_new) {
		p->records.len = p->count; /* keep only the settings */
	} else if (t != NULL) {
		mp_buf_reset(&p->records);
		mp_put_raw(&p->records, t->record.data, t->record.len);
	}
	partition_record_add(&p->records, p->parts_wanted - from, group, count);
	if (count == 0 || p->records.failed) {
		p->error = KAFKA_LEADER_NOT_AVAILABLE;
		return;
	}
	p->topic_id = t == NULL ? 0 : t->id;
	removal_begin_if_done(&b, r->kafka, p->topic, 1);
	own_keys_if(&b, own_keys_topic(p->topic), t == NULL ? 0 : t->rev);
	own_keys_then(&b, 1);
	own_keys_put(
	    &b, own_keys_topic(p->topic), p->records.data, p->records.len);
	request_call_checked(r, p, &b, on_topic_written);
}

void
topics_create(struct request *r, struct part *p, uint32_t parts)
{
	p->count = (uint32_t)p->records.len;
	p->is_new = true;
	p->parts_wanted = parts;
	write_topic(r, p);
}

void
topics_add_partitions(struct request *r, struct part *p, uint32_t parts)
{
	p->is_new = false;
	p->parts_wanted = parts;
	write_topic(r, p);
}
