/*
 * streamreader.c - committed positions of readers.
 */
#include <errno.h>
#include <stdlib.h>

#include "raftd/fsm/streamstate.h"

#define PURGE_MS (3600u * 1000) /* how often expired readers are removed */

uint32_t
stream_reader_search(const struct fsm *f, struct mp_span name)
{
	uint32_t low = 0, high = f->readers;

	while (low < high) {
		uint32_t mid = low + (high - low) / 2;
		const struct stream_reader *r = f->reader[mid];

		if (stream_compare(name, r->name, r->len) > 0)
			low = mid + 1;
		else
			high = mid;
	}
	return low;
}

struct stream_reader *
stream_reader(const struct fsm *f, struct mp_span name)
{
	uint32_t i = stream_reader_search(f, name);

	return i < f->readers && stream_compare(name, f->reader[i]->name,
				     f->reader[i]->len) == 0
		   ? f->reader[i]
		   : NULL;
}

bool
stream_reader_has_expired(const struct fsm *f, const struct stream_reader *r)
{
	return r->members == NULL && r->stamp + STREAM_IDLE_MS <= f->time;
}

/*
 * Compute the digest of a reader.  The digest omits the time stamp, because two
 * servers that differ in the time stamp always differ in other state, too.
 */
static struct fsm_digest
reader_digest(const struct stream_reader *r)
{
	struct fsm_digest sum = digest_of(r->name, r->len);

	for (uint32_t i = 0; i < r->positions; i++) {
		const struct stream_position *p = r->position[i];
		struct fsm_digest d =
		    digest_of(p->data, p->topic_len + p->metadata_len);
		uint64_t n[] = {
		    sum.hi, sum.lo, d.hi, d.lo, p->partition, p->offset};

		sum = digest_of_u64(n, sizeof(n) / sizeof(n[0]));
	}
	if (r->members != NULL) {
		struct fsm_digest d = digest_of(r->members, r->members_len);
		uint64_t n[] = {sum.hi, sum.lo, d.hi, d.lo};

		sum = digest_of_u64(n, sizeof(n) / sizeof(n[0]));
	}
	return sum;
}

void
stream_reader_free(struct stream_reader *r)
{
	if (r == NULL)
		return;
	for (uint32_t i = 0; i < r->positions; i++)
		free(r->position[i]);
	free(r->position);
	free(r->members);
	free(r);
}

int
stream_reader_add(struct fsm *f, struct stream_reader *r)
{
	uint32_t i = stream_reader_search(f, mp_span(r->name, r->len));
	struct stream_reader **reader;

	if (f->readers == f->readers_cap) {
		uint32_t cap = f->readers_cap == 0 ? 8 : f->readers_cap * 2;

		reader = reallocarray(f->reader, cap, sizeof(*reader));
		if (reader == NULL)
			return -ENOMEM;
		f->reader = reader;
		f->readers_cap = cap;
	}
	memmove(f->reader + i + 1, f->reader + i,
	    (f->readers - i) * sizeof(*f->reader));
	f->reader[i] = r;
	f->readers++;
	digest_add(&f->sum, reader_digest(r));
	return 0;
}

static void
remove_reader(struct fsm *f, uint32_t i)
{
	digest_sub(&f->sum, reader_digest(f->reader[i]));
	stream_reader_free(f->reader[i]);
	f->readers--;
	memmove(f->reader + i, f->reader + i + 1,
	    (f->readers - i) * sizeof(*f->reader));
}

static int
compare_position(
    struct mp_span topic, uint64_t partition, const struct stream_position *p)
{
	int c = stream_compare(topic, p->data, p->topic_len);

	if (c != 0)
		return c;
	return partition < p->partition ? -1 : partition > p->partition;
}

struct stream_position *
stream_position_new(struct mp_span topic, uint64_t partition, uint64_t offset,
    struct mp_span metadata)
{
	struct stream_position *p =
	    malloc(sizeof(*p) + topic.len + metadata.len);

	if (p == NULL)
		return NULL;
	*p = (struct stream_position){.partition = partition,
	    .offset = offset,
	    .topic_len = (uint32_t)topic.len,
	    .metadata_len = (uint32_t)metadata.len};
	memcpy(p->data, topic.p, topic.len);
	memcpy(p->data + topic.len, metadata.p, metadata.len);
	return p;
}

/* Return the index at which this position is, or would be inserted. */
static uint32_t
search_position(
    const struct stream_reader *r, struct mp_span topic, uint64_t partition)
{
	uint32_t i = 0, high = r->positions;

	while (i < high) {
		uint32_t mid = i + (high - i) / 2;

		if (compare_position(topic, partition, r->position[mid]) > 0)
			i = mid + 1;
		else
			high = mid;
	}
	return i;
}

static int
set_position(struct stream_reader *r, struct mp_span topic, uint64_t partition,
    uint64_t offset, struct mp_span metadata)
{
	struct stream_position *p, **position;
	uint32_t i = search_position(r, topic, partition);
	bool known;

	known = i < r->positions &&
		compare_position(topic, partition, r->position[i]) == 0;
	if (!known && r->positions == STREAM_POSITIONS_MAX)
		return -E2BIG;
	p = stream_position_new(topic, partition, offset, metadata);
	if (p == NULL)
		return -ENOMEM;
	if (known) {
		free(r->position[i]);
		r->position[i] = p;
		return 0;
	}
	position = reallocarray(r->position, r->positions + 1, sizeof(p));
	if (position == NULL) {
		free(p);
		return -ENOMEM;
	}
	r->position = position;
	memmove(position + i + 1, position + i, (r->positions - i) * sizeof(p));
	position[i] = p;
	r->positions++;
	return 0;
}

static struct stream_reader *
reader_new(struct fsm *f, struct mp_span name)
{
	struct stream_reader *r = calloc(1, sizeof(*r) + name.len);

	if (r == NULL)
		return NULL;
	r->len = (uint32_t)name.len;
	memcpy(r->name, name.p, name.len);
	if (stream_reader_add(f, r) < 0) {
		free(r);
		return NULL;
	}
	return r;
}

/* Find or create a reader.  Return 0, -E2BIG or -ENOMEM. */
static int
open_reader(struct fsm *f, struct mp_span name, struct stream_reader **out)
{
	struct stream_reader *r = stream_reader(f, name);

	if (r != NULL && stream_reader_has_expired(f, r)) {
		remove_reader(f, stream_reader_search(f, name));
		r = NULL;
	}
	if (r == NULL && f->readers == STREAM_READERS_MAX)
		return -E2BIG;
	*out = r != NULL ? r : reader_new(f, name);
	return *out == NULL ? -ENOMEM : 0;
}

int
stream_reader_commit(struct fsm *f, const struct stream_args *a)
{
	struct stream_reader *r;
	struct mp_cur c = a->list;
	struct mp_span topic, metadata;
	uint64_t partition, offset;
	uint32_t four;
	int error = open_reader(f, a->topic, &r);

	if (error < 0)
		return error;
	digest_sub(&f->sum, reader_digest(r));
	for (uint32_t i = 0; i < a->list_count && error == 0; i++) {
		(void)mp_read_array(&c, &four);
		(void)mp_read_bytes(&c, &topic);
		(void)mp_read_u64(&c, &partition);
		(void)mp_read_u64(&c, &offset);
		(void)mp_read_bytes(&c, &metadata);
		error = set_position(r, topic, partition, offset, metadata);
	}
	r->stamp = f->time;
	digest_add(&f->sum, reader_digest(r));
	return error;
}

int
stream_reader_copy_members(struct stream_reader *r, struct mp_span data)
{
	uint8_t *copy = NULL;

	if (data.len > 0) {
		copy = malloc(data.len);
		if (copy == NULL)
			return -ENOMEM;
		memcpy(copy, data.p, data.len);
	}
	free(r->members);
	r->members = copy;
	r->members_len = (uint32_t)data.len;
	return 0;
}

static bool
is_empty(const struct stream_reader *r)
{
	return r->positions == 0 && r->members == NULL;
}

int
stream_reader_set_members(
    struct fsm *f, struct mp_span name, struct mp_span data)
{
	struct stream_reader *r;
	int error = open_reader(f, name, &r);

	if (error < 0)
		return error;
	digest_sub(&f->sum, reader_digest(r));
	error = stream_reader_copy_members(r, data);
	r->stamp = f->time;
	digest_add(&f->sum, reader_digest(r));
	if (is_empty(r))
		remove_reader(f, stream_reader_search(f, name));
	return error;
}

static bool
is_in_topic(const struct stream_position *p, struct mp_span topic)
{
	return stream_compare(topic, p->data, p->topic_len) == 0;
}

void
stream_readers_reset(struct fsm *f, struct mp_span topic)
{
	for (uint32_t i = f->readers; i > 0; i--) {
		struct stream_reader *r = f->reader[i - 1];
		uint32_t first = search_position(r, topic, 0), end = first;

		while (
		    end < r->positions && is_in_topic(r->position[end], topic))
			end++;
		if (end == first)
			continue;
		digest_sub(&f->sum, reader_digest(r));
		for (uint32_t k = first; k < end; k++)
			free(r->position[k]);
		memmove(r->position + first, r->position + end,
		    (r->positions - end) * sizeof(*r->position));
		r->positions -= end - first;
		digest_add(&f->sum, reader_digest(r));
		if (is_empty(r))
			remove_reader(f, i - 1);
	}
}

bool
stream_reader_forget(struct fsm *f, struct mp_span name)
{
	if (stream_reader(f, name) == NULL)
		return false;
	remove_reader(f, stream_reader_search(f, name));
	return true;
}

void
stream_readers_purge(struct fsm *f)
{
	if (f->time < f->purged + PURGE_MS)
		return;
	f->purged = f->time;
	for (uint32_t i = f->readers; i > 0; i--)
		if (stream_reader_has_expired(f, f->reader[i - 1]))
			remove_reader(f, i - 1);
}
