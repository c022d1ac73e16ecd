/*
 * fetch_list.c - the partitions of a Fetch: read their list from the request,
 * and write it to the response.
 */
#include "raftd/kafka/records/fetch_list.h"

#include <assert.h>
#include <endian.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/protocol/record_batch.h"
#include "raftd/kafka/records/fetch_records.h"
#include "raftd/kafka/records/partition_ends.h"

#define TOPIC_LEN_MIN (2 + 4) /* of a topic in the request */
#define HEAD_LEN_MAX 42 /* of a partition in the response, without records */

_Static_assert(CLUSTER_STREAMS_MAX <= 64, "each group has a bit");

/* ---- parts --------------------------------------------------------------- */

/* Return the index of the topic that contains entry number `i`. */
static uint32_t
topic_of_entry(const struct fetch_list *l, uint32_t i)
{
	uint32_t low = 0, high = l->topics - 1, middle;

	while (low < high) {
		middle = low + (high - low) / 2;
		if (l->topic[middle].end <= i)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

struct part *
fetch_list_part(const struct fetch_list *l, struct fetch_entry *e)
{
	struct request *r = e->waiter.request;
	struct part *p;

	if (e->part != NULL)
		return e->part;
	assert(r->parts < r->parts_room);
	p = e->part = request_add_part(r);
	p->entry = e;
	p->topic_number = topic_of_entry(l, (uint32_t)(e - l->entry));
	p->topic = l->topic[p->topic_number].name;
	p->uuid = l->topic[p->topic_number].uuid;
	p->topic_id = p->uuid != NULL ? topic_uuid_id(p->uuid) : 0;
	p->number = e->number;
	p->offset = e->waiter.end;
	p->bytes_max = e->bytes_max;
	p->is_due = true;
	if (e->waiter.group_index != PARTITIONS_NO_ROUTE) {
		p->group_index = e->waiter.group_index;
		p->group = r->kafka->cluster.streams[p->group_index].group;
	}
	return p;
}

/* ---- request ------------------------------------------------------------- */

/*
 * The fields of a partition have fixed lengths.  They are read and written
 * directly, because one call of kt_i32() or kt_put_i32() per field would take
 * most of the time of a large Fetch.
 */
static int32_t
load_i32(const uint8_t *at)
{
	uint32_t n;

	memcpy(&n, at, sizeof(n));
	return (int32_t)be32toh(n);
}

static int64_t
load_i64(const uint8_t *at)
{
	uint64_t n;

	memcpy(&n, at, sizeof(n));
	return (int64_t)be64toh(n);
}

/* Return the position of the offset, after the number and a leader epoch. */
static size_t
offset_position(const struct request *r)
{
	return r->version >= 9 ? 4 + 4 : 4;
}

/*
 * Return the length of a partition without its tagged fields.  The offset is
 * followed by an epoch and a start offset for followers, and by a size limit.
 */
static size_t
entry_len(const struct request *r)
{
	return offset_position(r) + 8 + (r->version >= 12 ? 4 : 0) +
	       (r->version >= 5 ? 8 : 0) + 4;
}

/* Advance past a partition of `len` bytes, and past its tagged fields. */
static void
skip_entry(struct kt_reader *f, size_t len, bool has_tags)
{
	f->p += len;
	if (has_tags && f->p < f->end && *f->p == 0)
		f->p++;
	else if (has_tags)
		kt_skip_tags(f);
}

/* Read the partitions of a topic.  Return false if they are incomplete. */
static bool
read_entries(
    struct fetch_list *l, struct request *r, const struct fetch_topic *topic)
{
	const size_t len = entry_len(r), offset_at = offset_position(r);
	const bool has_tags = request_is_compact(r);
	uint8_t route[PARTITION_GROUPS_MAX];
	const struct partition_record *layout =
	    partitions_route(r, topic->name, topic->uuid, route);

	for (; l->entries < topic->end; l->entries++) {
		struct fetch_entry *e = &l->entry[l->entries];
		int32_t most;

		if ((size_t)(r->reader.end - r->reader.p) < len)
			return false;
		most = load_i32(r->reader.p + len - 4);
		e->waiter.request = r;
		e->waiter.tail = NULL;
		e->waiter.end = load_i64(r->reader.p + offset_at);
		e->waiter.group_index = PARTITIONS_NO_ROUTE;
		e->part = NULL;
		e->number = load_i32(r->reader.p);
		e->bytes_max = most < 1 ? 1 : (uint32_t)most;
		if (layout != NULL && (uint32_t)e->number < layout->parts &&
		    e->waiter.end >= 0)
			e->waiter.group_index = route[layout->at[e->number]];
		if (e->waiter.group_index == PARTITIONS_NO_ROUTE)
			(void)fetch_list_part(l, e);
		else
			l->groups |= UINT64_C(1) << e->waiter.group_index;
		skip_entry(&r->reader, len, has_tags);
	}
	return true;
}

/* Read a topic.  The list has room for `room` partitions. */
static bool
read_fetch_topic(struct fetch_list *l, struct request *r, size_t room)
{
	struct fetch_topic topic = {.first = l->entries};
	int32_t count;

	if (request_has_uuids(r))
		topic.uuid = kt_uuid(&r->reader);
	else
		topic.name = field_text(r);
	count = field_count(r, entry_len(r));
	if (count > 0) {
		if ((size_t)count > room - l->entries)
			return false;
		if (topic.uuid != NULL)
			topic.name = topic_ids_find(r, topic.uuid);
		topic.end = topic.first + (uint32_t)count;
		l->topic[l->topics++] = topic;
		if (!read_entries(l, r, &topic))
			return false;
	}
	field_end(r);
	return !r->reader.is_bad;
}

bool
fetch_list_read(struct fetch_list *l, struct request *r)
{
	int32_t topics = field_count(r, TOPIC_LEN_MIN);
	size_t room = (size_t)(r->reader.end - r->reader.p) / entry_len(r);

	if (topics <= 0)
		return !r->reader.is_bad;
	if (room > REQUEST_PARTS_MAX)
		room = REQUEST_PARTS_MAX;
	l->entry = reallocarray(NULL, room + 1, sizeof(*l->entry));
	l->topic = reallocarray(NULL, room + 1, sizeof(*l->topic));
	if (l->entry == NULL || l->topic == NULL ||
	    !request_reserve_parts(r, (uint32_t)room + 1))
		return false;
	for (; topics > 0; topics--)
		if (!read_fetch_topic(l, r, room))
			return false;
	return true;
}

/* ---- idle partitions ----------------------------------------------------- */

static void
find_idle_entries(
    struct fetch_list *l, const struct fetch_topic *topic, bool has_ends)
{
	const uint32_t hash = kt_hash(topic->name);

	for (uint32_t i = topic->first; i < topic->end; i++) {
		struct fetch_entry *e = &l->entry[i];

		if (e->part != NULL)
			continue;
		if (!has_ends || !tail_wait_if_idle(&e->waiter, topic->name,
				     hash, (uint32_t)e->number)) {
			(void)fetch_list_part(l, e);
			continue;
		}
		e->start = e->waiter.tail->start;
		e->stable = e->waiter.tail->stable;
		e->written = e->waiter.tail->end;
	}
}

void
fetch_list_find_idle(struct fetch_list *l, bool has_ends)
{
	for (uint32_t i = 0; i < l->topics; i++)
		find_idle_entries(l, &l->topic[i], has_ends);
}

/* ---- response ------------------------------------------------------------ */

/* The fields of a partition in the response. */
struct fetched {
	int32_t number;
	enum kafka_error error;
	int64_t start, stable, end;
	bool has_records; /* the caller writes them, and ends the partition */
};

static uint8_t *
store_number(uint8_t *at, int64_t n, size_t len)
{
	const uint64_t big = htobe64((uint64_t)n);

	memcpy(at, (const uint8_t *)&big + sizeof(big) - len, len);
	return at + len;
}

static inline void
put_fields(struct request *r, const struct fetched *h)
{
	const bool is_compact = request_is_compact(r);
	const int16_t version = r->version;
	uint8_t *at = mp_buf_reserve(&r->out, HEAD_LEN_MAX);

	if (at == NULL)
		return;
	at = store_number(at, h->number, 4);
	at = store_number(at, h->error, 2);
	at = store_number(at, h->end, 8);
	if (version >= 4)
		at = store_number(at, h->stable, 8);
	if (version >= 5)
		at = store_number(at, h->start, 8);
	if (is_compact) /* a null list of aborted transactions */
		*at++ = 0;
	else if (version >= 4)
		at = store_number(at, -1, 4);
	if (version >= 11)
		at = store_number(at, -1, 4); /* no preferred replica */
	if (is_compact && !h->has_records)
		at = store_number(at, 0x0100, 2); /* length, and no tags */
	else if (!h->has_records)
		at = store_number(at, 0, 4);
	r->out.len = (size_t)(at - r->out.data);
}

/* Write a partition, and move `len` bytes of its records to the response. */
static void
put_fetched(struct request *r, struct part *p, size_t len)
{
	int64_t end = p->written >= 0 ? p->written : p->end;

	/* After a recovery, the offset of a consumer can lie beyond the last
	 * record, because records were lost.  Report the consumer's offset as
	 * the end, because the consumer detects the end of the partition only
	 * if the two are equal. */
	if (p->error == KAFKA_NONE && end >= 0 && end < p->offset)
		end = p->offset;
	put_fields(r, &(struct fetched){.number = p->number,
			  .error = kafka_read_error(p->error),
			  .start = p->start,
			  .stable = p->stable >= 0 ? p->stable : end,
			  .end = end,
			  .has_records = len > 0});
	if (len == 0)
		return;
	field_put_count(r, &r->out, (uint32_t)len);
	p->records.len = len - p->inserts.len;
	if (p->inserts.len > 0) {
		inserts_move(&r->inserts, &p->inserts, r->out.len);
		mp_put_raw(&r->out, p->records.data, p->records.len);
	} else {
		inserts_take(&r->inserts, &r->out, &p->records);
	}
	field_put_end(r, &r->out);
}

static void
put_idle(struct request *r, const struct fetch_entry *e)
{
	put_fields(r, &(struct fetched){.number = e->number,
			  .start = e->start,
			  .stable = e->stable,
			  .end = e->written});
}

/* Write a partition, and add the size of its records to *bytes. */
static void
put_entry(struct request *r, const struct fetch_entry *e, size_t *bytes,
    size_t bytes_max)
{
	const size_t room = *bytes < bytes_max ? bytes_max - *bytes : 0;
	struct part *p = e->part;
	size_t len;

	if (p == NULL) {
		put_idle(r, e);
		return;
	}
	len = part_records_len(p);
	if (len > room) {
		inserts_flatten(&p->inserts, &p->records);
		r->out.failed |= p->records.failed;
		len =
		    batch_fitting_len(mp_span(p->records.data, p->records.len),
			room, *bytes == 0);
	}
	*bytes += len;
	put_fetched(r, p, len);
}

void
fetch_list_put(struct fetch_list *l, struct request *r, size_t bytes_max)
{
	size_t bytes = 0, copied_len = (size_t)l->entries * HEAD_LEN_MAX;

	for (uint32_t i = 0; i < r->parts; i++)
		if (r->part[i].records.len < INSERT_LEN_MIN)
			copied_len += r->part[i].records.len;
	(void)mp_buf_reserve(&r->out, copied_len);
	field_put_count(r, &r->out, l->topics);
	for (uint32_t i = 0; i < l->topics; i++) {
		const struct fetch_topic *topic = &l->topic[i];

		if (topic->uuid != NULL)
			mp_put_raw(&r->out, topic->uuid, KT_UUID_LEN);
		else
			field_put_text(r, &r->out, topic->name);
		field_put_count(r, &r->out, topic->end - topic->first);
		for (uint32_t k = topic->first; k < topic->end; k++) {
			tail_cancel(&l->entry[k].waiter);
			put_entry(r, &l->entry[k], &bytes, bytes_max);
		}
		field_put_end(r, &r->out);
	}
	l->entries = l->topics = 0;
}

void
fetch_list_release(struct fetch_list *l)
{
	for (uint32_t i = 0; i < l->entries; i++)
		tail_cancel(&l->entry[i].waiter);
	free(l->entry);
	free(l->topic);
}
