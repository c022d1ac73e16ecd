/*
 * load_positions.c - restore the positions of the readers of a topic.
 *
 * A reader of raftctl has the name TOPIC@NAME, and keeps its positions in the
 * group of the partition.  A consumer group of Kafka keeps all its positions in
 * the group of its coordinator.
 */
#include <stdlib.h>

#include "raftctl/lib/wire/feature_level.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/restore/load_records.h"

#define COMMIT_POSITIONS 64 /* per request; each can have 4 KiB of metadata */
#define ROUNDS_MAX 8

struct committer {
	struct load *load;
	const struct load_job *job;
	uint32_t slot[COORDINATOR_SLOTS];
	/* the current reader: */
	struct own_key reader;
	struct topic_group *group;
	uint8_t has[(STREAM_PARTITION_MAX + 1) / 8]; /* a bit per partition */
	struct mp_buf list;
	uint32_t count;
};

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

static enum wire_status
note_positions(struct committer *c, struct mp_cur list, uint32_t count)
{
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
		if (mp_span_compare(topic, load_span(&c->job->name)) == 0)
			c->has[number / 8] |= 1u << number % 8;
	}
	return WIRE_OK;
}

/* Find the partitions in which the reader already has a position. */
static enum wire_status
read_positions(struct committer *c)
{
	struct topic_cluster *cluster = &c->load->cluster;
	enum wire_status st;
	struct mp_cur list;
	struct mp_buf b;
	struct mp_map m;
	uint32_t count;

	memset(c->has, 0, sizeof(c->has));
	mp_buf_init(&b);
	mp_put_array(&b, 1);
	mp_put_bin(&b, c->reader.text, c->reader.len);
	st = topic_call(
	    cluster, c->group, "stream.positions", &b, CLIENT_READ, &m);
	if (st != WIRE_OK)
		return st;
	if (mp_get(&m, "readers", &list) < 0 ||
	    mp_read_array(&list, &count) < 0 ||
	    (count > 0 && (mp_read_mapping(&list, &m) < 0 ||
			      mp_get(&m, "positions", &list) < 0 ||
			      mp_read_array(&list, &count) < 0)))
		return topic_fail_response(cluster);
	return note_positions(c, list, count);
}

static enum wire_status
commit_list(struct committer *c)
{
	struct mp_buf b;

	if (c->count == 0)
		return WIRE_OK;
	mp_buf_init(&b);
	mp_put_array(&b, 3);
	mp_put_bin(&b, c->reader.text, c->reader.len);
	mp_put_array(&b, c->count);
	mp_put_raw(&b, c->list.data, c->list.len);
	mp_put_map(&b, 0);
	b.failed |= c->list.failed;
	mp_buf_reset(&c->list);
	c->count = 0;
	return topic_call(&c->load->cluster, c->group, "stream.commit", &b,
	    CLIENT_SESSION, NULL);
}

static enum wire_status
add_position(struct committer *c, struct topic_group *group,
    const struct stream_position *p)
{
	enum wire_status st = WIRE_OK;
	bool has_epoch;

	if (group != c->group || c->count == COMMIT_POSITIONS)
		st = commit_list(c);
	if (group != c->group && st == WIRE_OK) {
		c->group = group;
		st = read_positions(c);
	}
	if (st != WIRE_OK ||
	    (c->has[p->partition / 8] & 1u << p->partition % 8) != 0)
		return st;
	if (p->epoch != STREAM_NO_EPOCH && group->level == 0)
		st = topic_read_status(&c->load->cluster, group);
	if (st != WIRE_OK)
		return st;
	has_epoch =
	    p->epoch != STREAM_NO_EPOCH && group->level >= FSM_LEVEL_TIMERS;
	mp_put_array(&c->list, has_epoch ? 6 : 4);
	mp_put_bin(&c->list, c->job->name.text, c->job->name.len);
	mp_put_u64(&c->list, p->partition);
	mp_put_u64(&c->list, p->offset);
	mp_put_bin(&c->list, p->data + p->topic_len, p->metadata_len);
	if (has_epoch) {
		mp_put_u64(&c->list, 0); /* no topic ID */
		mp_put_u64(&c->list, (uint64_t)p->epoch);
	}
	c->count++;
	return WIRE_OK;
}

/* Return the group that gets a position from the group `g`, or NULL. */
static struct topic_group *
place_position(const struct committer *c, const struct source_group *g,
    bool is_of_raftctl, const struct stream_position *p)
{
	const struct load_job *j = c->job;
	const struct load_part *part = load_find_part(j, p->partition);

	if (mp_span_compare(
		mp_span(p->data, p->topic_len), load_span(&j->old_name)) != 0)
		return NULL;
	if (is_of_raftctl || j->saved.rev == 0)
		return part != NULL && part->from == g ? part->to : NULL;
	if (j->mode == LOAD_COPY || p->partition >= j->saved.layout.parts)
		return NULL;
	return find_coordinator(c, load_span(&c->reader));
}

static enum wire_status
load_reader(struct committer *c, const struct source_group *g,
    const struct stream_reader *r)
{
	const struct own_key *old = &c->job->old_name;
	const bool is_of_raftctl = r->len > old->len &&
				   memcmp(r->name, old->text, old->len) == 0 &&
				   r->name[old->len] == '@';
	const size_t skip = is_of_raftctl ? old->len : 0;
	enum wire_status st = WIRE_OK;

	c->reader = own_key_add(is_of_raftctl ? c->job->name : own_key(""),
	    mp_span(r->name + skip, r->len - skip));
	c->group = NULL;
	/* No reader could use a longer name. */
	if (c->reader.len > STREAM_TOPIC_LEN_MAX ||
	    stream_reader_has_expired(g->fsm, r))
		return WIRE_OK;
	for (uint32_t i = 0; i < r->positions && st == WIRE_OK; i++) {
		struct topic_group *to =
		    place_position(c, g, is_of_raftctl, r->position[i]);

		if (to != NULL)
			st = add_position(c, to, r->position[i]);
	}
	return st == WIRE_OK ? commit_list(c) : st;
}

static enum wire_status
load_readers(struct committer *c)
{
	enum wire_status st = WIRE_OK;

	for (const struct source_group *g = c->load->source.groups; g != NULL;
	     g = g->next)
		for (uint32_t i = 0; i < g->fsm->readers; i++)
			if (st == WIRE_OK && snaptool_signal == 0)
				st = load_reader(c, g, g->fsm->reader[i]);
	return st;
}

/*
 * raftd-kafka moves consumer groups without offsets to other coordinators,
 * above all to a new stream group.  Repeat the work if it has done so.
 */
static enum wire_status
follow_coordinators(struct committer *c)
{
	struct topic_cluster *cluster = &c->load->cluster;
	uint64_t rev = 0;

	for (int round = 0; round < ROUNDS_MAX; round++) {
		struct topic_key slots;
		enum wire_status st =
		    topic_get(cluster, own_key(OWN_KEYS_READERS), &slots);

		if (st != WIRE_OK || (round > 0 && slots.rev == rev))
			return st;
		rev = slots.rev;
		own_keys_read_slots(slots.value, c->slot);
		st = load_readers(c);
		if (st != WIRE_OK)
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
	const enum wire_status st = follow_coordinators(&c);

	mp_buf_release(&c.list);
	return snaptool_signal != 0 ? TOOL_IO : load_status(l, st);
}
