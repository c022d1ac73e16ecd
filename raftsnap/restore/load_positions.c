/*
 * load_positions.c - restore the positions of the readers of a topic.
 *
 * A reader of raftctl has the name TOPIC@NAME, and keeps its positions in the
 * group of the partition.  A consumer group of Kafka keeps all its positions in
 * the group of its coordinator.
 *
 * A reader may commit while this runs, and its own position must win.  A commit
 * has no condition, but a transaction has the same effect: any later commit
 * removes the positions that a transaction has staged (streamtxn.h).  So the
 * missing positions are staged, and the reader is read again.  The transaction
 * commits only if they are still missing.
 */
#include <poll.h>
#include <stdio.h>

#include "raftctl/lib/base/clock.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/restore/load_records.h"

#define COMMIT_POSITIONS 64 /* per request; each can have 4 KiB of metadata */
#define ROUNDS_MAX 8
#define CONFLICT_PAUSE_MS 100
/* raftd-kafka aborts the transaction of a killed command after this time. */
#define TRANSACTION_MS 60000

/* A set of the partitions of a topic. */
struct partitions {
	uint8_t bit[(STREAM_PARTITION_MAX + 1) / 8];
};

struct committer {
	struct load *load;
	const struct load_job *job;
	uint32_t slot[COORDINATOR_SLOTS];
	/* A repeated command has the same owner and higher numbers, so it
	 * aborts the transaction of an interrupted one. */
	char owner[40];
	uint64_t transaction;
	bool has_consumers; /* a consumer group of Kafka has positions */
	/* the current reader: */
	const struct source_group *from;
	const struct stream_reader *saved;
	bool is_of_raftctl;
	struct own_key reader;
	struct topic_group *group;
	struct partitions committed, staged, pending;
	bool has_conflict; /* the reader has written a staged position, too */
	struct mp_buf list;
	uint32_t count;
};

static bool
has_partition(const struct partitions *set, uint64_t number)
{
	return (set->bit[number / 8] & 1U << number % 8) != 0;
}

static void
add_partition(struct partitions *set, uint64_t number)
{
	set->bit[number / 8] |= 1U << number % 8;
}

static struct topic_group *
find_coordinator(const struct committer *c, struct mp_span reader)
{
	const struct topic_cluster *cluster = &c->load->cluster;
	struct topic_group *g, *first = NULL;

	STAILQ_FOREACH (g, &cluster->groups, link) {
		if (!g->is_streams)
			continue;
		if (g->id == c->slot[coordinator_slot(reader)])
			return g;
		if (first == NULL || g->id < first->id)
			first = g;
	}
	return first;
}

static bool
is_consumer_group(const struct committer *c)
{
	return !c->is_of_raftctl && c->job->saved.rev != 0;
}

/* Return the group that gets a position of the current reader, or NULL. */
static struct topic_group *
place_position(const struct committer *c, const struct stream_position *p)
{
	const struct load_job *j = c->job;
	const struct load_part *part;

	if (mp_span_compare(
		mp_span(p->data, p->topic_len), load_span(&j->old_name)) != 0)
		return NULL;
	/* Early releases stored a deletion like a position. */
	if (p->offset == STREAM_NO_POSITION && p->metadata_len == 0)
		return NULL;
	part = load_find_part(j, p->partition);
	if (!is_consumer_group(c))
		return part != NULL && part->from == c->from ? part->to : NULL;
	if (j->mode == LOAD_COPY || p->partition >= j->saved.layout.parts)
		return NULL;
	return find_coordinator(c, load_span(&c->reader));
}

/* ---- positions in the cluster -------------------------------------------- */

/* Add the positions of a list that are in the topic to a set. */
static enum wire_status
note_positions(struct committer *c, struct mp_cur list, struct partitions *set)
{
	uint32_t count;

	if (mp_read_array(&list, &count) < 0)
		return topic_fail_response(&c->load->cluster);
	for (; count > 0; count--) {
		struct mp_cur one = list;
		struct mp_span topic;
		uint64_t number;
		uint32_t fields;

		if (mp_skip(&list) < 0 || mp_read_array(&one, &fields) < 0 ||
		    mp_read_bytes(&one, &topic) < 0 ||
		    mp_read_u64(&one, &number) < 0 ||
		    number > STREAM_PARTITION_MAX)
			return topic_fail_response(&c->load->cluster);
		if (mp_span_compare(topic, load_span(&c->job->name)) != 0)
			continue;
		/* One of the pending positions is the staged one. */
		if (has_partition(&c->staged, number) &&
		    (set == &c->committed || has_partition(set, number)))
			c->has_conflict = true;
		add_partition(set, number);
	}
	return WIRE_OK;
}

/* Find the partitions in which the reader has a position, and any conflict. */
static enum wire_status
read_positions(struct committer *c)
{
	struct topic_cluster *cluster = &c->load->cluster;
	struct mp_cur readers, list;
	enum wire_status st;
	struct mp_buf b;
	struct mp_map m;
	uint32_t count;

	c->committed = c->pending = (struct partitions){{0}};
	c->has_conflict = false;
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, c->reader.text, c->reader.len);
	mp_put_map(&b, 1);
	mp_put_kv_u64(&b, "pending", 1);
	st = topic_call(
	    cluster, c->group, "stream.positions", &b, CLIENT_READ, &m);
	if (st != WIRE_OK)
		return st;
	if (mp_get(&m, "pending", &list) < 0 ||
	    mp_get(&m, "readers", &readers) < 0 ||
	    mp_read_array(&readers, &count) < 0)
		return topic_fail_response(cluster);
	st = note_positions(c, list, &c->pending);
	if (st != WIRE_OK || count == 0)
		return st;
	if (mp_read_mapping(&readers, &m) < 0 ||
	    mp_get(&m, "positions", &list) < 0)
		return topic_fail_response(cluster);
	return note_positions(c, list, &c->committed);
}

static bool
is_missing(const struct committer *c, const struct stream_position *p)
{
	return !has_partition(&c->committed, p->partition) &&
	       place_position(c, p) != NULL;
}

static bool
has_missing(const struct committer *c)
{
	for (uint32_t i = 0; i < c->saved->positions; i++)
		if (is_missing(c, c->saved->position[i]))
			return true;
	return false;
}

/* ---- transactions -------------------------------------------------------- */

static enum wire_status
stage_list(struct committer *c)
{
	const bool has_keep =
	    c->saved->keep_ms != 0 && c->group->level >= FSM_LEVEL_KEEP;
	struct mp_buf b;

	if (c->count == 0)
		return WIRE_OK;
	mp_buf_init(&b);
	mp_put_array(&b, 3);
	mp_put_bin(&b, c->reader.text, c->reader.len);
	mp_put_array(&b, c->count);
	mp_put_raw(&b, c->list.data, c->list.len);
	mp_put_map(&b, 3 + has_keep);
	if (has_keep)
		mp_put_kv_u64(&b, "keep_ms", c->saved->keep_ms);
	mp_put_kv_str(&b, "owner", c->owner);
	mp_put_kv_u64(&b, "transaction", c->transaction);
	mp_put_kv_u64(&b, "timeout_ms", TRANSACTION_MS);
	b.failed |= c->list.failed;
	mp_buf_reset(&c->list);
	c->count = 0;
	return topic_call(&c->load->cluster, c->group, "stream.commit", &b,
	    CLIENT_SESSION, NULL);
}

static void
add_position(struct committer *c, const struct stream_position *p)
{
	const struct load_job *j = c->job;
	const bool has_epoch = p->epoch != STREAM_NO_EPOCH;

	mp_put_array(&c->list, 5 + has_epoch);
	mp_put_bin(&c->list, j->name.text, j->name.len);
	mp_put_u64(&c->list, p->partition);
	mp_put_u64(&c->list, p->offset);
	mp_put_bin(&c->list, p->data + p->topic_len, p->metadata_len);
	/* With the ID, the group refuses a topic that was deleted meanwhile. */
	mp_put_u64(&c->list, j->offsets_from != NULL ? j->live.id : 0);
	if (has_epoch)
		mp_put_u64(&c->list, (uint64_t)p->epoch);
	add_partition(&c->staged, p->partition);
	c->count++;
}

static enum wire_status
end_transaction(struct committer *c, bool commits)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 3);
	mp_put_str(&b, c->owner);
	mp_put_u64(&b, c->transaction);
	mp_put_map(&b, 1);
	mp_put_kv_u64(&b, "commit", commits);
	return topic_call(&c->load->cluster, c->group, "stream.end", &b,
	    CLIENT_IDEMPOTENT, NULL);
}

/* Commit the missing positions, or none if the reader writes one of them. */
static enum wire_status
try_commit(struct committer *c)
{
	const uint64_t now_us = clock_ns(CLOCK_REALTIME) / 1000;
	enum wire_status st = WIRE_OK;

	c->transaction = now_us > c->transaction ? now_us : c->transaction + 1;
	for (uint32_t i = 0; i < c->saved->positions && st == WIRE_OK; i++) {
		if (is_missing(c, c->saved->position[i]))
			add_position(c, c->saved->position[i]);
		if (c->count == COMMIT_POSITIONS)
			st = stage_list(c);
	}
	if (st == WIRE_OK)
		st = stage_list(c);
	if (st == WIRE_OK)
		st = read_positions(c);
	c->staged = (struct partitions){{0}};
	return st == WIRE_OK ? end_transaction(c, !c->has_conflict) : st;
}

/* Try until the reader has all positions.  Wait for its own transactions. */
static enum wire_status
commit_missing(struct committer *c)
{
	struct topic_cluster *cluster = &c->load->cluster;
	const uint64_t until_ms = mono_ms() + cluster->timeout_ms;
	enum wire_status st = WIRE_OK;

	for (int round = 0; st == WIRE_OK && snaptool_signal == 0; round++) {
		st = read_positions(c);
		if (st != WIRE_OK || !has_missing(c))
			break;
		if (round >= ROUNDS_MAX && mono_ms() >= until_ms)
			return topic_fail(cluster, WIRE_BUSY,
			    "reader '%.*s' has offsets in an open transaction: "
			    "repeat the command",
			    (int)c->reader.len, c->reader.text);
		if (round > 0)
			(void)poll(NULL, 0, CONFLICT_PAUSE_MS);
		st = try_commit(c);
	}
	return st;
}

/* ---- readers ------------------------------------------------------------- */

static enum wire_status
load_reader(struct committer *c, const struct source_group *g,
    const struct stream_reader *r)
{
	const struct own_key *old = &c->job->old_name;
	struct topic_listing unused;
	size_t skip;

	c->from = g;
	c->saved = r;
	c->is_of_raftctl = r->len > old->len &&
			   memcmp(r->name, old->text, old->len) == 0 &&
			   r->name[old->len] == '@';
	skip = c->is_of_raftctl ? old->len : 0;
	c->reader = own_key_add(c->is_of_raftctl ? c->job->name : own_key(""),
	    mp_span(r->name + skip, r->len - skip));
	/* No reader could use a longer name. */
	if (c->reader.len > STREAM_TOPIC_LEN_MAX ||
	    stream_reader_has_expired(g->fsm, r))
		return WIRE_OK;
	/* All positions of a saved reader go to the same group. */
	c->group = NULL;
	for (uint32_t i = 0; i < r->positions && c->group == NULL; i++)
		c->group = place_position(c, r->position[i]);
	if (c->group == NULL)
		return WIRE_OK;
	/* A listing tells whether the group accepts keep_ms. */
	if (r->keep_ms != 0 && c->group->level == 0 &&
	    topic_describe(&c->load->cluster, c->group,
		load_span(&c->job->name), &unused) != WIRE_OK)
		return c->load->cluster.error.status;
	c->has_consumers |= is_consumer_group(c);
	return commit_missing(c);
}

static enum wire_status
load_readers(struct committer *c)
{
	const struct source_group *only = c->job->offsets_from;
	enum wire_status st = WIRE_OK;

	for (const struct source_group *g = c->load->source.groups; g != NULL;
	     g = g->next)
		for (uint32_t i = 0; i < g->fsm->readers; i++)
			if (st == WIRE_OK && snaptool_signal == 0 &&
			    (only == NULL || g == only))
				st = load_reader(c, g, g->fsm->reader[i]);
	return st;
}

/*
 * Make every move of coordinator slots fail that has begun by now, see
 * raftd/kafka/coordinator/coordinator_slots.h.  Return WIRE_CONDITION if the
 * slots have moved since their revision `rev`.
 */
static enum wire_status
cancel_moves(struct topic_cluster *cluster, uint64_t rev)
{
	struct mp_buf b;

	own_keys_begin(&b, 1);
	own_keys_if(&b, own_key(OWN_KEYS_READERS), rev);
	own_keys_then(&b, 1);
	own_keys_put(&b, own_key(SETTINGS_KEY), "", 0);
	return topic_txn(cluster, &b, NULL);
}

/*
 * raftd-kafka moves consumer groups without offsets to other coordinators,
 * above all to a new stream group.  Repeat the work if it has done so.
 */
static enum wire_status
follow_coordinators(struct committer *c)
{
	struct topic_cluster *cluster = &c->load->cluster;

	for (int round = 0; round < ROUNDS_MAX; round++) {
		struct topic_key slots;
		enum wire_status st =
		    topic_get(cluster, own_key(OWN_KEYS_READERS), &slots);

		if (st != WIRE_OK)
			return st;
		own_keys_read_slots(slots.value, c->slot);
		st = load_readers(c);
		if (st != WIRE_OK || !c->has_consumers)
			return st;
		st = cancel_moves(cluster, slots.rev);
		if (st != WIRE_CONDITION)
			return st;
	}
	return topic_fail(cluster, WIRE_BUSY,
	    "consumer groups are moving to other coordinators: repeat the "
	    "command");
}

int
load_positions(struct load *l, const struct load_job *j)
{
	struct committer c = {.load = l, .job = j};
	enum wire_status st;

	(void)snprintf(c.owner, sizeof(c.owner), "raftsnap load %016llx",
	    (unsigned long long)j->restore);
	st = follow_coordinators(&c);
	mp_buf_release(&c.list);
	return snaptool_signal != 0 ? TOOL_IO : load_status(l, st);
}
