/*
 * subscribers.c - members with KIP-848 that read a topic while it is replaced.
 */
#include "tests/sim/gateways/kafka/subscribers.h"

#include <inttypes.h>
#include <string.h>

#include "raftd/kafka/topics/topic_ids.h"
#include "tests/sim/gateways/kafka/heartbeat.h"

#define NO_POSITION (-1)

void
subscribers_init(struct subscribers *s, struct kafka_client *c, struct world *w)
{
	struct kafka_history *h = history_new(w);

	for (unsigned i = 0; i < SUBSCRIBERS; i++) {
		s->member[i] = (struct member){.client = c, .history = h};
		s->position[i] = NO_POSITION;
	}
}

void
subscribers_release(struct subscribers *s)
{
	history_free(s->member[0].history);
}

static int
follow_assignment(struct subscribers *s, unsigned i)
{
	struct member *m = &s->member[i];
	const int error = heartbeat_exchange(m);

	if (error == KAFKA_UNKNOWN_MEMBER || error == KAFKA_FENCED_EPOCH)
		m->generation = m->partitions = 0;
	if (m->generation == 0)
		s->first_id[i] = 0;
	else if (s->first_id[i] == 0 && m->partitions != 0)
		s->first_id[i] = topic_uuid_id(m->uuid);
	if ((m->partitions & 1) == 0)
		s->position[i] = NO_POSITION;
	return error;
}

/* Start at the committed offset, or else at the first record. */
static int
find_position(struct subscribers *s, unsigned i)
{
	struct kafka_client *c = s->member[i].client;
	const int node = kafka_coordinator(c, COORDINATOR_GROUP, c->group);
	int64_t offset;
	int error;

	kafka_begin(c, API_OFFSET_FETCH, 1, false);
	kafka_put_text(c, c->group);
	kafka_put_partition(c, 0);
	if (!kafka_exchange(c, node, NULL))
		return NO_ANSWER;
	kafka_skip_partition(c);
	offset = kt_i64(&c->in);
	(void)kafka_text(c); /* metadata */
	error = kt_i16(&c->in);
	if (error != KAFKA_NONE)
		return error;
	s->position[i] = offset > 0 ? offset : 0;
	s->lacks_offset[i] =
	    offset < 0 && topic_uuid_id(s->member[i].uuid) != s->first_id[i];
	return error;
}

static int
commit_position(struct member *m, int64_t position, unsigned *strays)
{
	struct kafka_client *c = m->client;
	const int node = kafka_coordinator(c, COORDINATOR_GROUP, c->group);

	kafka_begin(c, API_OFFSET_COMMIT, 9, true);
	kafka_put_text(c, c->group);
	kt_put_i32(&c->out, m->generation);
	kafka_put_text(c, m->id);
	kafka_put_text(c, NULL); /* instance */
	kafka_put_partition(c, 0);
	kt_put_i64(&c->out, position);
	kt_put_i32(&c->out, -1); /* epoch and metadata */
	kafka_put_text(c, "");
	kafka_end_partition(c);
	return kafka_exchange(c, node, strays) ? kafka_read_partition_code(c)
					       : NO_ANSWER;
}

static void
read_records(struct subscribers *s, unsigned i, int64_t end)
{
	const struct member *m = &s->member[i];

	if (memcmp(m->uuid, m->client->uuid, sizeof(m->uuid)) == 0) {
		mark(MARK_KAFKA_SUBSCRIBER_READ);
		if (s->position[i] > s->read)
			world_fail(m->history->world,
			    "kafka: skipped records: a member is at offset "
			    "%" PRId64 " of a new topic instead of %" PRId64,
			    s->position[i], s->read);
	}
	if (s->position[i] <= s->read)
		s->read = end;
	if (s->position[i] < end)
		s->position[i] = end;
}

static int
poll_member(struct subscribers *s, int64_t end, unsigned *strays)
{
	struct kafka_client *c = s->member[0].client;
	const unsigned i = (unsigned)prng_below(&c->task->prng, SUBSCRIBERS);
	int error = KAFKA_NONE;

	if ((s->member[i].partitions & 1) == 0 ||
	    prng_below(&c->task->prng, 2) == 0)
		return follow_assignment(s, i);
	if (s->position[i] == NO_POSITION)
		error = find_position(s, i);
	if (error != KAFKA_NONE)
		return error;
	read_records(s, i, end);
	error = commit_position(&s->member[i], s->position[i], strays);
	/* The success proves that the group has always had this member. */
	if (error == KAFKA_NONE && s->lacks_offset[i])
		world_fail(c->task->world,
		    "kafka: skipped records: a replaced topic has no offset");
	return error;
}

int
subscribers_poll(struct subscribers *s, int64_t end, unsigned *strays)
{
	struct kafka_client *c = s->member[0].client;
	const char *group = c->group;
	int error;

	c->group = "subscribers";
	error = poll_member(s, end, strays);
	c->group = group;
	return error;
}
