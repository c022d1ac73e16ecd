/*
 * coordinator_slots.c - assignment of consumer groups to stream groups.
 */
#include "raftd/kafka/coordinator/coordinator_slots.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/client/client.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/cluster/own_keys.h"
#include "raftd/kafka/coordinator/coordinator.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/protocol/kafka_types.h"

#define RECORD_MAX (COORDINATOR_SLOTS * 11 + 1)
#define RETRY_NS 60000000000ull

static const struct streams *
streams_of_slot(const struct kafka *k, unsigned slot)
{
	const struct streams *s = cluster_streams(k, k->slots.group[slot]);

	return s != NULL ? s : cluster_first(k);
}

const struct streams *
coordinator_streams(const struct kafka *k, struct mp_span consumers)
{
	return streams_of_slot(k, coordinator_slot(consumers));
}

bool
slots_is_closed(const struct kafka *k, struct mp_span consumers)
{
	return k->slots.is_closed[coordinator_slot(consumers)];
}

void
slots_read(struct kafka *k, struct mp_span record, uint64_t rev)
{
	struct coordinator_slots *cs = &k->slots;
	uint32_t group[COORDINATOR_SLOTS];

	/*
	 * Ignore an outdated record.  A record can be outdated because the
	 * local raftd may not yet have applied this process's last write.
	 */
	if (rev < cs->rev || rev < cs->written_rev)
		return;
	own_keys_read_slots(record, group);
	for (unsigned i = 0; i < COORDINATOR_SLOTS; i++) {
		/* Wait for the next poll of the registry.  Until then, a new
		 * group would be treated as deleted, and lose its slots. */
		if (group[i] > k->cluster.last_group) {
			cluster_wake(k);
			return;
		}
	}
	cs->rev = rev;
	memcpy(cs->group, group, sizeof(group));
	if (cs->from == 0)
		memset(cs->is_closed, 0, sizeof(cs->is_closed));
}

/* ---- moving slots -------------------------------------------------------- */

static void
reopen_slots(struct coordinator_slots *cs)
{
	memset(cs->is_closed, 0, sizeof(cs->is_closed));
	cs->from = 0;
}

/*
 * Count the coordinator slots of each stream group.  count[i] is the result for
 * cluster.streams[i].
 */
static void
count_slots(const struct kafka *k, unsigned count[CLUSTER_STREAMS_MAX])
{
	memset(count, 0, CLUSTER_STREAMS_MAX * sizeof(count[0]));
	for (unsigned i = 0; i < COORDINATOR_SLOTS; i++)
		count[streams_of_slot(k, i) - k->cluster.streams]++;
}

static unsigned
find_emptiest(const struct kafka *k, const unsigned count[CLUSTER_STREAMS_MAX])
{
	unsigned best = CLUSTER_STREAMS_MAX;

	for (unsigned i = 0; i < k->cluster.groups; i++)
		if (!k->cluster.streams[i].is_deleted &&
		    (best == CLUSTER_STREAMS_MAX || count[i] < count[best]))
			best = i;
	return best;
}

/*
 * Return a stream group that this server leads and that has too many
 * coordinator slots: at least two more than the emptiest group.  Return 0 if
 * there is no such group.
 */
static uint32_t
find_overloaded(const struct kafka *k)
{
	const struct cluster *c = &k->cluster;
	unsigned count[CLUSTER_STREAMS_MAX], least;

	count_slots(k, count);
	least = find_emptiest(k, count);
	for (unsigned i = 0; i < c->groups; i++)
		if (!c->streams[i].is_deleted && c->streams[i].has_replica &&
		    c->streams[i].leader == c->self &&
		    count[i] > count[least] + 1)
			return c->streams[i].group;
	return 0;
}

/*
 * Process the reply to write_slots().  The closed slots accept no consumers
 * until this server has applied the new assignment.
 */
static void
on_slots_written(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	uint64_t rev;

	(void)call;
	if (own_keys_succeeded(r, &rev)) {
		k->slots.written_rev = rev;
		k->slots.from = 0;
	} else
		reopen_slots(&k->slots);
}

static void
write_slots(struct kafka *k, const uint32_t group[COORDINATOR_SLOTS])
{
	struct coordinator_slots *cs = &k->slots;
	const struct own_key key = own_key(OWN_KEYS_READERS);
	char text[RECORD_MAX];
	size_t len = 0;
	struct mp_buf b;

	for (unsigned i = 0; i < COORDINATOR_SLOTS; i++)
		len += (size_t)snprintf(text + len, sizeof(text) - len, "%s%u",
		    i == 0 ? "" : ",", group[i]);
	own_keys_begin(&b, 2);
	own_keys_if(&b, key, cs->rev);
	own_keys_if(&b, own_key(SETTINGS_KEY), cs->settings_rev);
	own_keys_then(&b, 1);
	own_keys_put(&b, key, text, len);
	if (!own_call_run(&cs->call, k, 1, "txn", &b, 0, on_slots_written))
		reopen_slots(cs);
}

static void
move_slots(struct kafka *k)
{
	struct coordinator_slots *cs = &k->slots;
	const struct streams *all = k->cluster.streams;
	const struct streams *from = cluster_streams(k, cs->from);
	unsigned count[CLUSTER_STREAMS_MAX], to;
	uint32_t group[COORDINATOR_SLOTS];
	bool is_changed = false;

	/* Give up if this server no longer leads the stream group, because the
	 * new leader may already accept consumers in these slots. */
	if (from == NULL || from->leader != k->cluster.self) {
		reopen_slots(cs);
		return;
	}
	count_slots(k, count);
	for (unsigned i = 0; i < COORDINATOR_SLOTS; i++) {
		group[i] = streams_of_slot(k, i)->group;
		to = find_emptiest(k, count);
		if (!cs->is_closed[i] || cs->is_used[i] ||
		    count[from - all] <= count[to] + 1)
			continue;
		count[from - all]--;
		count[to]++;
		group[i] = all[to].group;
		is_changed = true;
	}
	if (is_changed) {
		write_slots(k, group);
		return;
	}
	cs->next_ns = process_now(&k->process) + RETRY_NS;
	reopen_slots(cs);
}

static void query_slot_readers(struct kafka *);

static void
on_slot_readers(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	struct mp_cur list;
	struct coordinator_slots *cs = &k->slots;
	struct mp_span name = {NULL, 0};
	struct mp_map m, reader;
	uint32_t count;
	bool more;

	(void)call;
	if (r->status != WIRE_OK || reply_map(r, &m) < 0 ||
	    mp_get_bool(&m, "more", &more) < 0 ||
	    reply_list(&m, "readers", &list, &count) < 0) {
		reopen_slots(cs);
		return;
	}
	for (; count > 0; count--) {
		if (mp_read_mapping(&list, &reader) < 0 ||
		    mp_get_bytes(&reader, "reader", &name, SIZE_MAX) < 0) {
			reopen_slots(cs);
			return;
		}
		cs->is_used[coordinator_slot(name)] = true;
	}
	mp_buf_reset(&cs->after);
	mp_put_raw(&cs->after, name.p, name.len);
	if (more && name.len > 0)
		query_slot_readers(k);
	else
		move_slots(k);
}

void
slots_put_reader_query(
    struct mp_buf *b, struct mp_span reader, struct mp_span after)
{
	mp_buf_init(b);
	mp_put_array(b, 2);
	mp_put_bin(b, reader.p, reader.len);
	mp_put_map(b, 1 + (after.len > 0));
	mp_put_str(b, "partitions");
	mp_put_array(b, 0);
	if (after.len > 0)
		mp_put_kv_bin(b, "after", after.p, after.len);
}

/*
 * Ask the stream group which consumer groups have committed offsets.  Read from
 * the leader, so that the reply includes the latest commits.
 */
static void
query_slot_readers(struct kafka *k)
{
	struct coordinator_slots *cs = &k->slots;
	struct mp_buf b;

	slots_put_reader_query(
	    &b, mp_span("", 0), mp_span(cs->after.data, cs->after.len));
	if (!own_call_run(&cs->call, k, cs->from, "stream.positions", &b,
		CLIENT_READ, on_slot_readers))
		reopen_slots(cs);
}

static bool
has_no_open_commits(const struct coordinator_slots *cs)
{
	for (unsigned i = 0; i < COORDINATOR_SLOTS; i++)
		if (cs->is_closed[i] && cs->commits[i] > 0)
			return false;
	return true;
}

/*
 * Rebalance the coordinator slots.  Slots are hash buckets that map consumer
 * groups to stream groups.  If this server leads a stream group with too many
 * slots, close that group's empty slots to new consumers.  After the pending
 * commits finish, a later call reassigns the slots that are still empty.
 */
void
slots_rebalance(struct kafka *k)
{
	struct coordinator_slots *cs = &k->slots;

	if (own_call_is_open(&cs->call) || cluster_first(k) == NULL ||
	    process_now(&k->process) < cs->next_ns)
		return;
	if (cs->from != 0) {
		if (has_no_open_commits(cs))
			query_slot_readers(k);
		return;
	}
	/* `group` does not show the last move yet. */
	if (cs->rev < cs->written_rev)
		return;
	cs->from = find_overloaded(k);
	if (cs->from == 0)
		return;
	cs->settings_rev = k->cluster.settings;
	mp_buf_reset(&cs->after);
	memset(cs->is_used, 0, sizeof(cs->is_used));
	coordinator_mark_slots(k, cs->is_used);
	for (unsigned i = 0; i < COORDINATOR_SLOTS; i++)
		cs->is_closed[i] =
		    !cs->is_used[i] && streams_of_slot(k, i)->group == cs->from;
}

void
slots_close(struct kafka *k)
{
	mp_buf_release(&k->slots.after);
}
