/*
 * streamlist.c - list topics and readers, in pages that fit into a message.
 *
 * The Kafka service and raftkit's tools use more than raftrpc(5) describes:
 *
 *   stream.topics
 *	The flag `hidden` also lists hidden topics (streamrestore.h).  A
 *	restored topic then has "restore" and "hidden", and the result has the
 *	group's "level" and the "bytes" of all its records.  With `exact`, too,
 *	"has_readers" says whether the group stores positions in the topic.
 *	"kafka" marks a topic with a version and an age limit, unless it was
 *	configured while it had no age limit.  With a finite age limit but no
 *	version, such a topic is "unclassified".  The group's size limit ignores
 *	a topic with "kafka", with `cleanup` 1, or with `retention_ms` 0.
 *	Gaps beyond the last eight are added to the first.  Below feature level
 *	17, only gaps after the start are known, and all but the last can be
 *	estimates.  Without `brief`, a reply holds 7600 partitions, or 3700 with
 *	gaps.
 *   stream.positions
 *	The flag `members` lists the readers that have members, with their data,
 *	and returns the group's "level".  `pending` lists the positions in open
 *	transactions, but at most one for each of the `partitions`.  Without
 *	that option, more than 14000 can be TOO_LARGE.  A reader is "standalone"
 *	until it gets members, unless it was created below feature level 15.
 *   stream.readers [prefix, topic, {after}]
 *	-> {"after", "readers": [[reader, topic, time,
 *	    [partition, offset, ...]], ...]}
 *	List the readers with this prefix in one topic, or with an empty name in
 *	all.  The time is that of the last commit, or nil while the reader has
 *	members.  Unless "after" is nil, it leads to the next page.
 */
#include <assert.h>

#include "raftd/fsm/stream/state/streamgaps.h"
#include "raftd/fsm/stream/state/streamstate.h"
#include "raftd/fsm/stream/streammethods.h"

#define TOPICS_LIMIT 1000	/* maximum number of topics per reply */
#define READERS_PAGE (1u << 20) /* bytes of readers that end a reply */
/* readers and positions that end a reply of stream.readers */
#define READERS_WORK 2048

/* MessagePack objects of the items of a reply */
#define PAGE_OBJECTS_MAX (MP_OBJECTS_MAX - 256) /* without the envelope */
#define TOPIC_OBJECTS 9 /* without partitions and optional fields */
#define PART_OBJECTS 13 /* without optional fields */
#define BRIEF_PART_OBJECTS 7
#define READER_OBJECTS 5   /* without positions */
#define POSITION_OBJECTS 6 /* without an epoch */

static_assert(2 * TOPIC_OBJECTS + STREAM_PARTS_MAX * BRIEF_PART_OBJECTS <=
		  PAGE_OBJECTS_MAX,
    "each topic fits in the brief form");

/* ---- stream.topics ------------------------------------------------------- */

static bool
name_begins_with(const uint8_t *name, uint32_t len, struct mp_span prefix)
{
	return len >= prefix.len && memcmp(name, prefix.p, prefix.len) == 0;
}

static void
put_number(struct mp_buf *b, const char *key, uint64_t n, bool given)
{
	if (given)
		mp_put_kv_u64(b, key, n);
	else
		mp_put_kv_nil(b, key);
}

static void
put_full_part(
    const struct fsm *f, struct mp_buf *b, const struct stream_part *p)
{
	const struct offset_gaps gaps = streamgaps_find(f, p);
	uint64_t gap = stream_gap(f, p);
	bool any = p->marks > 0, is_held = stream_stable(p) < p->end;

	mp_put_map(b, 6 + (gap != 0) + (gaps.count > 0) + is_held);
	mp_put_kv_u64(b, "partition", p->number);
	mp_put_kv_u64(b, "start", p->start);
	/* Include the offsets that are skipped after a recovery,
		 * because raftctl discards a reader position that is greater
		 * than `end`. */
	mp_put_kv_u64(b, "end", p->end + gap);
	if (gap != 0)
		mp_put_kv_u64(b, "gap", gap);
	if (gaps.count > 0) {
		mp_put_str(b, "gaps");
		offset_gaps_put(b, &gaps);
	}
	if (is_held)
		mp_put_kv_u64(b, "stable", stream_stable(p));
	mp_put_kv_u64(b, "bytes", stream_bytes(p));
	put_number(b, "first_time", any ? p->mark[0].time : 0, any);
	put_number(b, "last_time", any ? p->mark[p->marks - 1].time : 0, any);
}

static void
put_brief_part(
    const struct fsm *f, struct mp_buf *b, const struct stream_part *p)
{
	const uint64_t gap = stream_gap(f, p);

	mp_put_array(b, BRIEF_PART_OBJECTS - 1);
	mp_put_u64(b, p->number);
	mp_put_u64(b, p->start);
	mp_put_u64(b, p->end + gap);
	mp_put_u64(b, gap);
	mp_put_u64(b, stream_stable(p));
	mp_put_u64(b, stream_bytes(p));
}

/* Count the offsets that the gaps take between the starts and the ends. */
static uint64_t
count_skipped(const struct fsm *f, const struct stream_topic *t)
{
	uint64_t count = 0;

	for (uint32_t i = 0; i < t->parts; i++) {
		const struct stream_part *p = t->part[i];
		const struct offset_gaps gaps = streamgaps_find(f, p);

		count += p->end - p->start -
			 offset_gaps_count(&gaps, p->start, p->end);
	}
	return count;
}

static void
put_topic(const struct fsm *f, struct mp_buf *b, const struct stream_topic *t,
    bool is_brief)
{
	const uint64_t skipped = count_skipped(f, t);
	const bool is_kafka = stream_is_kafka_topic(f, t);
	const bool is_unclassified = stream_is_unclassified(t);

	mp_put_map(b, (t->restore != 0 ? 6u : 4u) + (skipped != 0) + is_kafka +
			  is_unclassified);
	mp_put_kv_bin(b, "topic", t->name, t->len);
	if (skipped != 0)
		mp_put_kv_u64(b, "skipped", skipped);
	if (is_kafka)
		mp_put_kv_bool(b, "kafka", true);
	if (is_unclassified)
		mp_put_kv_bool(b, "unclassified", true);
	if (t->restore != 0) {
		mp_put_kv_u64(b, "restore", t->restore);
		mp_put_kv_bool(b, "hidden", t->is_hidden);
	}
	put_number(b, "retention_ms", t->retention.ms, t->retention.has_ms);
	put_number(
	    b, "retention_bytes", t->retention.bytes, t->retention.bytes != 0);
	mp_put_str(b, "partitions");
	mp_put_array(b, t->parts);
	for (uint32_t i = 0; i < t->parts; i++)
		if (is_brief)
			put_brief_part(f, b, t->part[i]);
		else
			put_full_part(f, b, t->part[i]);
}

static size_t
count_topic_objects(
    const struct fsm *f, const struct stream_topic *t, bool is_brief)
{
	size_t objects = TOPIC_OBJECTS + (t->restore != 0 ? 4 : 0) +
			 (count_skipped(f, t) != 0 ? 2 : 0) +
			 (stream_is_kafka_topic(f, t) ? 2 : 0) +
			 (stream_is_unclassified(t) ? 2 : 0);

	if (is_brief)
		return objects + (size_t)t->parts * BRIEF_PART_OBJECTS;
	for (uint32_t i = 0; i < t->parts; i++) {
		const struct stream_part *p = t->part[i];
		const uint32_t gaps = streamgaps_find(f, p).count;

		objects += PART_OBJECTS + (stream_gap(f, p) != 0 ? 2 : 0) +
			   (gaps > 0 ? 2 + 2 * gaps : 0) +
			   (stream_stable(p) < p->end ? 2 : 0);
	}
	return objects;
}

static uint64_t
topics_limit(const struct stream_args *a)
{
	return (a->given & STREAM_HAS_LIMIT) == 0 || a->limit == 0 ||
		       a->limit > TOPICS_LIMIT
		   ? TOPICS_LIMIT
		   : a->limit;
}

/*
 * Return the position of the first name to list.  Skip names that sort before
 * the prefix a->topic.  If the option `after` is given, also skip names up to
 * and including a->after.
 */
static uint32_t
first_position(const struct fsm *f, const struct stream_args *a,
    uint32_t (*find)(const struct fsm *, struct mp_span))
{
	uint8_t next[STREAM_TOPIC_LEN_MAX + 1] = {0};
	uint32_t i = find(f, a->topic), k;

	if ((a->given & STREAM_HAS_AFTER) == 0)
		return i;
	/* The next possible name is `after` with a NUL at the end. */
	memcpy(next, a->after.p, a->after.len);
	k = find(f, mp_span(next, a->after.len + 1));
	return k > i ? k : i;
}

/* Return the position of the next topic to list from i on, or f->topics. */
static uint32_t
next_listed(const struct fsm *f, const struct stream_args *a, uint32_t i)
{
	for (; i < f->topics; i++) {
		const struct stream_topic *t = f->topic[i];

		if (!name_begins_with(t->name, t->len, a->topic) ||
		    (a->exact != 0 && t->len != a->topic.len))
			break;
		if (!t->is_hidden || a->hidden != 0)
			return i;
	}
	return f->topics;
}

static bool
has_readers(const struct fsm *f, struct mp_span topic)
{
	for (uint32_t i = 0; i < f->readers; i++)
		if (stream_reader_search_topic(f->reader[i], topic) <
		    f->reader[i]->positions)
			return true;
	return false;
}

void
stream_query_topics(
    const struct fsm *f, const struct stream_args *a, struct mp_buf *b)
{
	uint32_t first =
	    next_listed(f, a, first_position(f, a, stream_topic_search));
	uint32_t end = first, count = 0;
	const bool is_detailed = a->hidden != 0 && a->exact != 0;
	size_t objects = 0;

	for (; end < f->topics && count < topics_limit(a); count++) {
		objects += count_topic_objects(f, f->topic[end], a->brief != 0);
		if (count > 0 && objects > PAGE_OBJECTS_MAX)
			break;
		end = next_listed(f, a, end + 1);
	}
	mp_put_map(b, (a->hidden != 0 ? 8u : 5u) + is_detailed);
	if (is_detailed)
		mp_put_kv_bool(b, "has_readers", has_readers(f, a->topic));
	mp_put_kv_u64(b, "group", f->group);
	mp_put_kv_bool(b, "more", end < f->topics);
	if (a->hidden != 0) {
		mp_put_kv_u64(b, "bytes", f->bytes);
		mp_put_kv_u64(b, "level", f->rules.level);
		mp_put_kv_u64(b, "exempt_bytes", f->exempt_bytes);
	}
	put_number(b, "retention_ms", f->retention.ms, f->retention.has_ms);
	put_number(
	    b, "retention_bytes", f->retention.bytes, f->retention.bytes != 0);
	mp_put_str(b, "topics");
	mp_put_array(b, count);
	for (uint32_t k = first; k < end; k = next_listed(f, a, k + 1))
		put_topic(f, b, f->topic[k], a->brief != 0);
}

/* ---- stream.positions ---------------------------------------------------- */

/* The elements of an array whose length is not known in advance. */
struct position_list {
	struct mp_buf elements;
	uint32_t count;
};

static void
list_position(
    struct position_list *l, const struct stream_position *p, uint64_t age_ms)
{
	struct mp_buf *b = &l->elements;

	mp_put_array(b, 5 + (p->epoch != STREAM_NO_EPOCH));
	mp_put_bin(b, p->data, p->topic_len);
	mp_put_u64(b, p->partition);
	mp_put_u64(b, p->offset);
	mp_put_bin(b, p->data + p->topic_len, p->metadata_len);
	mp_put_u64(b, age_ms);
	if (p->epoch != STREAM_NO_EPOCH)
		mp_put_u64(b, (uint64_t)p->epoch);
	l->count++;
}

/* Write a list as a field of a map, and release the list. */
static void
move_positions(struct mp_buf *b, const char *key, struct position_list *l)
{
	mp_put_str(b, key);
	mp_put_array(b, l->count);
	mp_put_raw(b, l->elements.data, l->elements.len);
	b->failed |= l->elements.failed;
	mp_buf_release(&l->elements);
}

/* Write a reader.  Unless `wanted` is NULL, include only its partitions. */
static void
put_reader_positions(const struct fsm *f, struct mp_buf *b,
    const struct stream_reader *r, const struct stream_reader *wanted)
{
	const uint32_t count =
	    wanted != NULL ? wanted->positions : r->positions;
	struct position_list l = {.count = 0};

	for (uint32_t i = 0; i < count; i++) {
		const struct stream_position *p =
		    wanted != NULL ? stream_reader_find(r, wanted->position[i])
				   : r->position[i];

		if (p != NULL)
			list_position(&l, p, f->time - r->stamp);
	}
	mp_put_map(b, 2 + r->is_standalone);
	mp_put_kv_bin(b, "reader", r->name, r->len);
	if (r->is_standalone)
		mp_put_kv_bool(b, "standalone", true);
	move_positions(b, "positions", &l);
}

/*
 * Write the uncommitted positions of a reader.  Unless `wanted` is NULL, write
 * at most one for each of its partitions, and remove this partition from it.
 */
static void
put_pending(const struct fsm *f, struct mp_buf *b, struct mp_span reader,
    struct stream_reader *wanted)
{
	struct position_list l = {.count = 0};

	for (uint32_t i = 0; i < f->txns; i++) {
		const struct stream_reader *r =
		    streamtxn_pending(f->txn[i], reader);

		for (uint32_t k = 0; r != NULL && k < r->positions; k++)
			if (wanted == NULL ||
			    stream_reader_drop(wanted, r->position[k]))
				list_position(&l, r->position[k], 0);
	}
	move_positions(b, "pending", &l);
}

/* List the readers that have members, in pages of about READERS_PAGE bytes. */
static void
query_members(
    const struct fsm *f, const struct stream_args *a, struct mp_buf *b)
{
	uint32_t first = first_position(f, a, stream_reader_search);
	uint32_t end = first, count = 0;

	for (size_t len = 0;
	     end < f->readers && len < READERS_PAGE && count < topics_limit(a);
	     end++) {
		count += f->reader[end]->members != NULL;
		len += f->reader[end]->members_len;
	}
	mp_put_map(b, 5);
	mp_put_kv_u64(b, "group", f->group);
	mp_put_kv_u64(b, "level", f->rules.level);
	mp_put_kv_u64(b, "generation", f->generation);
	mp_put_kv_bool(b, "more", end < f->readers);
	mp_put_str(b, "readers");
	mp_put_array(b, count);
	for (uint32_t i = first; i < end; i++) {
		const struct stream_reader *r = f->reader[i];

		if (r->members == NULL)
			continue;
		mp_put_map(b, 2);
		mp_put_kv_bin(b, "reader", r->name, r->len);
		mp_put_kv_bin(b, "members", r->members, r->members_len);
	}
}

/*
 * Add a reader to the size of a page, and return false if it does not fit.  The
 * length is approximate.
 */
static bool
add_to_page(const struct stream_reader *r, size_t *len, size_t *objects)
{
	*len += r->len;
	*objects += READER_OBJECTS + (r->is_standalone ? 2 : 0);
	for (uint32_t i = 0; i < r->positions; i++) {
		const struct stream_position *p = r->position[i];

		*len += sizeof(*p) + p->topic_len + p->metadata_len;
		*objects += POSITION_OBJECTS + (p->epoch != STREAM_NO_EPOCH);
	}
	return *objects <= PAGE_OBJECTS_MAX;
}

/* Expired readers do not fill a page, because a client could not skip them. */
static void
query_positions(const struct fsm *f, const struct stream_args *a,
    struct stream_reader *wanted, struct mp_buf *b)
{
	const uint32_t first = a->topic.len > 0
				   ? stream_reader_search(f, a->topic)
				   : first_position(f, a, stream_reader_search);
	const uint32_t last = a->topic.len > 0
				  ? first + (stream_reader(f, a->topic) != NULL)
				  : f->readers;
	uint32_t end = first, count = 0;

	for (size_t len = 0, objects = 0;
	     end < last && len < READERS_PAGE && count < topics_limit(a); end++)
		if (!stream_reader_has_expired(f, f->reader[end])) {
			/* `wanted` is empty, or the page has one reader. */
			if (wanted == NULL &&
			    !add_to_page(f->reader[end], &len, &objects))
				break;
			count++;
		}
	mp_put_map(b, 3 + (a->pending != 0));
	mp_put_kv_u64(b, "group", f->group);
	mp_put_kv_bool(b, "more", a->topic.len == 0 && end < f->readers);
	mp_put_str(b, "readers");
	mp_put_array(b, count);
	for (uint32_t i = first; i < end; i++)
		if (!stream_reader_has_expired(f, f->reader[i]))
			put_reader_positions(f, b, f->reader[i], wanted);
	if (a->pending != 0)
		put_pending(f, b, a->topic, wanted);
}

void
stream_query_positions(
    const struct fsm *f, const struct stream_args *a, struct mp_buf *b)
{
	const bool has_filter = (a->given & STREAM_HAS_PARTITIONS) != 0;
	struct stream_reader *wanted =
	    has_filter ? stream_reader_of_partitions(a) : NULL;

	if (has_filter && wanted == NULL)
		b->failed = true;
	else if (a->members != 0)
		query_members(f, a, b);
	else
		query_positions(f, a, wanted, b);
	stream_reader_free(wanted);
}

/* ---- stream.readers ------------------------------------------------------ */

/*
 * List the positions of a reader in the topic of the position `first`.  Return
 * the index after them.  Kafka clients store negative offsets to reset them.
 */
static uint32_t
list_topic_offsets(const struct fsm *f, struct position_list *l,
    const struct stream_reader *r, uint32_t first)
{
	const struct mp_span topic =
	    mp_span(r->position[first]->data, r->position[first]->topic_len);
	struct mp_buf *b = &l->elements;
	uint32_t end = first, count = 0;

	for (;
	     end < r->positions && stream_compare(topic, r->position[end]->data,
				       r->position[end]->topic_len) == 0;
	     end++)
		count += r->position[end]->offset <= INT64_MAX;
	if (count == 0)
		return end;
	mp_put_array(b, 4);
	mp_put_bin(b, r->name, r->len);
	mp_put_bin(b, topic.p, topic.len);
	if (r->members != NULL)
		mp_put_nil(b);
	else
		mp_put_u64(b, stream_wall_time(f, f->applied, r->stamp));
	mp_put_array(b, 2 * count);
	for (uint32_t i = first; i < end; i++)
		if (r->position[i]->offset <= INT64_MAX) {
			mp_put_u64(b, r->position[i]->partition);
			mp_put_u64(b, r->position[i]->offset);
		}
	l->count++;
	return end;
}

/* List a reader's positions in one or all topics.  Return their number. */
static uint32_t
list_reader_offsets(const struct fsm *f, struct position_list *l,
    const struct stream_reader *r, struct mp_span topic)
{
	uint32_t i = 0;

	if (stream_reader_has_expired(f, r))
		return 0;
	if (topic.len > 0) {
		i = stream_reader_search_topic(r, topic);
		return i < r->positions ? list_topic_offsets(f, l, r, i) - i
					: 0;
	}
	while (i < r->positions)
		i = list_topic_offsets(f, l, r, i);
	return i;
}

static bool
is_listed_reader(const struct fsm *f, const struct stream_args *a, uint32_t i)
{
	return i < f->readers && name_begins_with(f->reader[i]->name,
				     f->reader[i]->len, a->topic);
}

void
stream_query_readers(
    const struct fsm *f, const struct stream_args *a, struct mp_buf *b)
{
	uint32_t i = first_position(f, a, stream_reader_search);
	struct position_list l = {.count = 0};

	for (uint32_t work = 0;
	     work < READERS_WORK && is_listed_reader(f, a, i); i++)
		work += 1 + list_reader_offsets(f, &l, f->reader[i], a->data);
	mp_put_map(b, 2);
	mp_put_str(b, "after");
	if (is_listed_reader(f, a, i))
		mp_put_bin(b, f->reader[i - 1]->name, f->reader[i - 1]->len);
	else
		mp_put_nil(b);
	move_positions(b, "readers", &l);
}
