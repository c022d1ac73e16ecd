/*
 * partition_ends.c - a copy of the offsets of all partitions in a stream group.
 */
#include "raftd/kafka/records/partition_ends.h"

#include <stdlib.h>
#include <string.h>

#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/protocol/kafka_types.h"

struct partition_ends *
ends_new(void)
{
	struct partition_ends *e = calloc(1, sizeof(*e));

	if (e != NULL)
		e->rev = ENDS_UNKNOWN;
	return e;
}

void
ends_free(struct partition_ends *e)
{
	struct tail *t;

	for (unsigned i = 0; e != NULL && i < ENDS_BUCKETS; i++)
		while ((t = SLIST_FIRST(&e->bucket[i])) != NULL) {
			SLIST_REMOVE_HEAD(&e->bucket[i], link);
			free(t);
		}
	free(e);
}

/* Adjacent partitions use adjacent buckets, which are cheap to read in turn. */
static uint32_t
bucket_index(uint32_t hash, uint32_t number)
{
	return (hash + number) % ENDS_BUCKETS;
}

static struct mp_span
tail_topic(const struct tail *t)
{
	return mp_span(t->topic, t->topic_len);
}

struct tail *
ends_find(const struct partition_ends *e, struct mp_span topic, uint32_t hash,
    uint32_t number)
{
	struct tail *t;

	SLIST_FOREACH (t, &e->bucket[bucket_index(hash, number)], link)
		if (t->number == number && kt_equal(tail_topic(t), topic))
			return t;
	return NULL;
}

struct tail *
ends_get(struct partition_ends *e, struct mp_span topic, uint32_t number)
{
	const uint32_t hash = kt_hash(topic);
	struct tail *t = ends_find(e, topic, hash, number);

	if (t != NULL || topic.len > UINT8_MAX)
		return t;
	t = calloc(1, sizeof(*t) + topic.len);
	if (t == NULL)
		return NULL;
	t->start = t->stable = t->end = -1;
	t->number = number;
	t->topic_len = (uint8_t)topic.len;
	memcpy(t->topic, topic.p, topic.len);
	SLIST_INSERT_HEAD(&e->bucket[bucket_index(hash, number)], t, link);
	return t;
}

void
ends_drop_if_unused(struct partition_ends *e, struct tail *t)
{
	struct tail_list *list;

	if (t->end >= 0 || !LIST_EMPTY(&t->waiting))
		return;
	list = &e->bucket[bucket_index(kt_hash(tail_topic(t)), t->number)];
	SLIST_REMOVE(list, t, tail, link);
	free(t);
}

static void
remove_unlisted(struct partition_ends *e, ends_cb *changed, void *ctx)
{
	struct tail *t, *next;

	for (unsigned i = 0; i < ENDS_BUCKETS; i++)
		for (t = SLIST_FIRST(&e->bucket[i]); t != NULL; t = next) {
			next = SLIST_NEXT(t, link);
			if (t->is_listed) {
				t->is_listed = false;
				continue;
			}
			t->start = t->stable = t->end = -1;
			changed(t, ctx);
			ends_drop_if_unused(e, t);
		}
}

void
ends_reset(struct partition_ends *e, ends_cb *changed, void *ctx)
{
	e->rev = ENDS_UNKNOWN;
	remove_unlisted(e, changed, ctx);
}

/* Store the next partition of a reply.  Return NULL after an error. */
static struct tail *
store_offsets(struct partition_ends *e, struct mp_cur *list)
{
	uint64_t number, start, stable, end;
	struct mp_span topic;
	struct tail *t;
	uint32_t count;

	if (mp_read_array(list, &count) < 0 || count != 5 ||
	    mp_read_bytes(list, &topic) < 0 || mp_read_u64(list, &number) < 0 ||
	    mp_read_u64(list, &start) < 0 || mp_read_u64(list, &stable) < 0 ||
	    mp_read_u64(list, &end) < 0 || end > INT64_MAX)
		return NULL;
	t = ends_get(e, topic, (uint32_t)number);
	if (t == NULL)
		return NULL;
	t->start = (int64_t)start;
	t->stable = (int64_t)stable;
	t->end = (int64_t)end;
	return t;
}

bool
ends_update(struct partition_ends *e, uint64_t since, struct mp_span result,
    ends_cb *changed, void *ctx)
{
	const uint64_t before = e->rev;
	struct mp_cur list = mp_cur_span(result);
	struct mp_map m;
	struct tail *t;
	uint32_t count;
	uint64_t rev;
	bool is_complete;

	e->rev = ENDS_UNKNOWN;
	if (mp_read_mapping(&list, &m) < 0 || mp_get_u64(&m, "rev", &rev) < 0 ||
	    mp_get_bool(&m, "complete", &is_complete) < 0 ||
	    reply_list(&m, "partitions", &list, &count) < 0)
		return false;
	/* The changes must continue the copy, without a gap. */
	if (!is_complete && (before < since || before > rev))
		return false;
	for (; count > 0 && (t = store_offsets(e, &list)) != NULL; count--) {
		t->is_listed = is_complete;
		changed(t, ctx);
	}
	if (is_complete)
		remove_unlisted(e, changed, ctx);
	if (count == 0)
		e->rev = rev;
	return count == 0;
}
