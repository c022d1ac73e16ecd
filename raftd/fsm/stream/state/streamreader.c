/*
 * streamreader.c - committed positions of readers.
 *
 * The Kafka service uses more than raftrpc(5) describes:
 *
 *   stream.members [reader, data, {term}]
 *	Store the members of a reader as opaque bytes; empty means none.
 *   stream.reset [topic]
 *	Delete all positions in a topic of another group.  If this group has the
 *	topic, "succeeded" is false.
 *   stream.commit
 *	The option `keep_ms` (level 17) raises the time after which positions
 *	expire, for as long as the reader exists.  A position can have an epoch
 *	from 0 to 2^31-1.  With one, a commit that would exceed
 *	STREAM_POSITIONS_MAX fails with TOO_LARGE instead of BUSY.
 *
 * With the option `term`, a method fails with CONDITION unless the group is
 * still in this Raft term.
 *
 * A new reader has the highest generation that the group has seen.  Refused
 * writes and lists of members report it in "generation", and a write may exceed
 * it by at most 2^26.  A fence for all readers needs a higher generation, so
 * only one client can claim each.  Other clients must not use generations in a
 * cluster that serves Kafka.
 */
#include <errno.h>
#include <stdlib.h>

#include "raftd/fsm/stream/state/streamstate.h"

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

/*
 * Return true for TOPIC@NAME, the reader of `raftctl tail`, if its topic
 * exists.  All its positions are in that topic, unlike those of most consumer
 * groups with such a name.
 */
static bool
belongs_to_topic(const struct fsm *f, const struct stream_reader *r)
{
	const struct stream_position *first, *last;
	struct mp_span topic;

	if (r->positions == 0)
		return false;
	first = r->position[0];
	last = r->position[r->positions - 1];
	topic = mp_span(first->data, first->topic_len);
	return r->len > topic.len && r->name[topic.len] == '@' &&
	       memcmp(r->name, topic.p, topic.len) == 0 &&
	       stream_compare(topic, last->data, last->topic_len) == 0 &&
	       stream_topic(f, topic) != NULL;
}

bool
stream_reader_has_expired(const struct fsm *f, const struct stream_reader *r)
{
	return r->members == NULL && r->stamp + STREAM_IDLE_MS <= f->time &&
	       f->time - r->stamp >= r->keep_ms &&
	       (f->old.topic_readers_expire || !belongs_to_topic(f, r));
}

/* Combine a digest with a number.  The number 0 leaves it unchanged. */
static struct fsm_digest
digest_with(struct fsm_digest sum, uint64_t number)
{
	uint64_t n[] = {sum.hi, sum.lo, number};

	return number == 0 ? sum : digest_of_u64(n, sizeof(n) / sizeof(n[0]));
}

/*
 * Compute the digest of a reader.  The digest omits the time stamp, because two
 * servers that differ in the time stamp always differ in other state, too.
 */
struct fsm_digest
stream_reader_digest(const struct stream_reader *r)
{
	struct fsm_digest sum = digest_of(r->name, r->len);

	for (uint32_t i = 0; i < r->positions; i++) {
		const struct stream_position *p = r->position[i];
		struct fsm_digest d =
		    digest_of(p->data, p->topic_len + p->metadata_len);
		uint64_t n[] = {
		    sum.hi, sum.lo, d.hi, d.lo, p->partition, p->offset};

		sum = digest_of_u64(n, sizeof(n) / sizeof(n[0]));
		sum = digest_with(sum, p->index);
		sum = digest_with(sum, (uint64_t)(p->epoch + INT64_C(1)) << 32);
	}
	if (r->members != NULL) {
		struct fsm_digest d = digest_of(r->members, r->members_len);
		uint64_t n[] = {sum.hi, sum.lo, d.hi, d.lo};

		sum = digest_of_u64(n, sizeof(n) / sizeof(n[0]));
	}
	sum = digest_with(sum, (uint64_t)r->is_standalone << 63);
	sum = digest_with(sum, r->keep_ms);
	return digest_with(sum, r->generation);
}

/*
 * NOTE: this hashes all positions of each changed reader, every 64 entries.
 * Commits cost more if many readers with thousands of positions take turns.
 */
struct fsm_digest
stream_readers_digest(const struct fsm *f)
{
	struct stream_reader_digests *d = f->reader_digests;
	struct stream_reader *r;

	LIST_FOREACH (r, &d->unhashed, in_unhashed) {
		r->digest = stream_reader_digest(r);
		r->is_hashed = true;
		digest_add(&d->sum, r->digest);
	}
	LIST_INIT(&d->unhashed);
	return d->sum;
}

/* Prepare a reader of fsm.reader for a change. */
static void
begin_change(struct fsm *f, struct stream_reader *r)
{
	streamimage_pack(r->chunk);
	if (!r->is_hashed)
		return;
	r->is_hashed = false;
	digest_sub(&f->reader_digests->sum, r->digest);
	LIST_INSERT_HEAD(&f->reader_digests->unhashed, r, in_unhashed);
}

bool
stream_reader_fence(struct fsm *f, const struct stream_args *a)
{
	struct stream_reader *r;

	if (a->generation == 0)
		return true;
	r = stream_reader(f, a->topic);
	if (a->generation < (r != NULL ? r->generation : f->generation))
		return false;
	if (a->generation < f->claim)
		return false;
	if (a->generation > f->generation + STREAM_GENERATION_STEP)
		return false;
	if (a->topic.len == 0) {
		if (a->generation == f->generation)
			return false;
		f->claim = a->generation;
	}
	if (a->generation > f->generation)
		f->generation = a->generation;
	if (r != NULL && a->generation > r->generation) {
		begin_change(f, r);
		r->generation = a->generation;
	}
	return true;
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
	LIST_INSERT_HEAD(&f->reader_digests->unhashed, r, in_unhashed);
	return 0;
}

static void
remove_reader(struct fsm *f, uint32_t i)
{
	begin_change(f, f->reader[i]);
	LIST_REMOVE(f->reader[i], in_unhashed);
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
stream_position_new(const struct listed_position *from)
{
	struct stream_position *p =
	    malloc(sizeof(*p) + from->topic.len + from->metadata.len);

	if (p == NULL)
		return NULL;
	*p = (struct stream_position){.partition = from->partition,
	    .offset = from->offset,
	    .epoch = from->epoch,
	    .topic_len = (uint32_t)from->topic.len,
	    .metadata_len = (uint32_t)from->metadata.len};
	memcpy(p->data, from->topic.p, p->topic_len);
	memcpy(p->data + p->topic_len, from->metadata.p, p->metadata_len);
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

static bool
has_position(const struct stream_reader *r, uint32_t i, struct mp_span topic,
    uint64_t partition)
{
	return i < r->positions &&
	       compare_position(topic, partition, r->position[i]) == 0;
}

static int
set_position(
    struct stream_reader *r, const struct listed_position *to, uint64_t index)
{
	struct stream_position *p, **position;
	uint32_t i = search_position(r, to->topic, to->partition);
	bool known = has_position(r, i, to->topic, to->partition);

	if (!known && r->positions == STREAM_POSITIONS_MAX)
		return -EFBIG;
	p = stream_position_new(to);
	if (p == NULL)
		return -ENOMEM;
	p->index = index;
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

struct stream_reader *
stream_reader_new(struct mp_span name)
{
	struct stream_reader *r = calloc(1, sizeof(*r) + name.len);

	if (r == NULL)
		return NULL;
	r->len = (uint32_t)name.len;
	memcpy(r->name, name.p, name.len);
	return r;
}

static struct stream_reader *
add_new_reader(struct fsm *f, struct mp_span name)
{
	struct stream_reader *r = stream_reader_new(name);

	if (r == NULL)
		return NULL;
	r->generation = f->generation;
	r->is_standalone = !f->old.unmarked_readers;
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
	*out = r != NULL ? r : add_new_reader(f, name);
	return *out == NULL ? -ENOMEM : 0;
}

int
stream_reader_set_positions(
    struct stream_reader *r, const struct stream_args *a, uint64_t index)
{
	struct mp_cur c = a->list;
	int error = 0;

	for (uint32_t i = 0; i < a->list_count && error == 0; i++) {
		struct listed_position p = streamargs_next_position(&c);

		error = set_position(r, &p, index);
	}
	return error;
}

static bool
is_deletion(const struct fsm *f, uint64_t offset, size_t metadata_len)
{
	return !f->old.stored_deletions && offset == STREAM_NO_POSITION &&
	       metadata_len == 0;
}

/* Remove the deletions that the old rule stored_deletions has left. */
static void
drop_deletions(struct fsm *f, struct stream_reader *r)
{
	uint32_t kept = 0;

	begin_change(f, r);
	for (uint32_t i = 0; i < r->positions; i++) {
		struct stream_position *p = r->position[i];

		if (is_deletion(f, p->offset, p->metadata_len))
			free(p);
		else
			r->position[kept++] = p;
	}
	r->positions = kept;
}

static void
drop_position(struct stream_reader *r, struct mp_span topic, uint64_t partition)
{
	const uint32_t i = search_position(r, topic, partition);

	if (has_position(r, i, topic, partition))
		stream_reader_drop_range(r, i, i + 1);
}

/* Store or delete a committed position. */
static int
commit_position(
    const struct fsm *f, struct stream_reader *r, struct listed_position p)
{
	if (!is_deletion(f, p.offset, p.metadata.len))
		return set_position(r, &p, 0);
	drop_position(r, p.topic, p.partition);
	return 0;
}

static bool
lacks_position(
    const struct stream_reader *r, struct mp_span topic, uint64_t partition)
{
	return r == NULL ||
	       !has_position(
		   r, search_position(r, topic, partition), topic, partition);
}

/* Return true if the listed positions and those of `pending` fit. */
static bool
has_room(const struct fsm *f, const struct stream_reader *r,
    const struct stream_args *a, const struct stream_reader *pending)
{
	struct mp_cur c = a->list;
	uint32_t added = 0;

	for (uint32_t i = 0; pending != NULL && i < pending->positions; i++) {
		const struct stream_position *p = pending->position[i];

		added += lacks_position(
		    r, mp_span(p->data, p->topic_len), p->partition);
	}
	for (uint32_t i = 0; i < a->list_count; i++) {
		struct listed_position p = streamargs_next_position(&c);

		added += lacks_position(r, p.topic, p.partition) &&
			 lacks_position(pending, p.topic, p.partition) &&
			 (a->transaction != 0 ||
			     !is_deletion(f, p.offset, p.metadata.len));
	}
	return r->positions + added <= STREAM_POSITIONS_MAX;
}

int
stream_reader_prepare(struct fsm *f, const struct stream_args *a,
    const struct stream_reader *pending)
{
	struct stream_reader *r;
	int error = open_reader(f, a->topic, &r);

	if (error < 0)
		return error;
	streamimage_pack(r->chunk);
	r->stamp = f->time;
	if (a->keep_ms > r->keep_ms) {
		begin_change(f, r);
		r->keep_ms = a->keep_ms;
	}
	if (has_room(f, r, a, pending))
		return 0;
	drop_deletions(f, r);
	return has_room(f, r, a, pending) ? 0 : -EFBIG;
}

int
stream_reader_commit(struct fsm *f, const struct stream_args *a)
{
	struct mp_cur c = a->list;
	struct stream_reader *r;
	int error =
	    f->old.partial_commits ? 0 : stream_reader_prepare(f, a, NULL);

	if (error < 0)
		return error;
	streamtxn_override(f, a);
	error = open_reader(f, a->topic, &r);
	if (error < 0)
		return error;
	begin_change(f, r);
	for (uint32_t i = 0; i < a->list_count && error == 0; i++)
		error = commit_position(f, r, streamargs_next_position(&c));
	r->stamp = f->time;
	return error;
}

int
stream_reader_merge(struct fsm *f, const struct stream_reader *from)
{
	struct stream_reader *r;
	int error = open_reader(f, mp_span(from->name, from->len), &r);

	if (error < 0)
		return error;
	begin_change(f, r);
	for (uint32_t i = 0; i < from->positions && error != -ENOMEM; i++) {
		const struct stream_position *p = from->position[i];

		error = commit_position(f, r,
		    (struct listed_position){mp_span(p->data, p->topic_len),
			mp_span(p->data + p->topic_len, p->metadata_len),
			p->partition, p->offset, 0, p->epoch});
	}
	r->stamp = f->time;
	return error;
}

const struct stream_position *
stream_reader_find(
    const struct stream_reader *r, const struct stream_position *like)
{
	const struct mp_span topic = mp_span(like->data, like->topic_len);
	const uint32_t i = search_position(r, topic, like->partition);

	return has_position(r, i, topic, like->partition) ? r->position[i]
							  : NULL;
}

bool
stream_reader_drop(struct stream_reader *r, const struct stream_position *like)
{
	const uint32_t before = r->positions;

	drop_position(r, mp_span(like->data, like->topic_len), like->partition);
	return r->positions < before;
}

struct stream_reader *
stream_reader_of_partitions(const struct stream_args *a)
{
	struct stream_reader *r = stream_reader_new(a->topic);
	struct mp_cur c = a->list;

	for (uint32_t i = 0; r != NULL && i < a->list_count; i++) {
		const struct listed_position p = streamargs_next_partition(&c);

		if (set_position(r, &p, 0) < 0) {
			stream_reader_free(r);
			return NULL;
		}
	}
	return r;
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
	r->is_standalone &= data.len == 0;
	return 0;
}

static bool
is_empty(const struct fsm *f, const struct stream_reader *r)
{
	return r->positions == 0 && r->members == NULL &&
	       !streamtxn_has_pending(f, mp_span(r->name, r->len));
}

int
stream_reader_set_members(
    struct fsm *f, struct mp_span name, struct mp_span data)
{
	struct stream_reader *r;
	int error = open_reader(f, name, &r);

	if (error < 0)
		return error;
	begin_change(f, r);
	error = stream_reader_copy_members(r, data);
	r->stamp = f->time;
	if (is_empty(f, r))
		remove_reader(f, stream_reader_search(f, name));
	return error;
}

static bool
is_in_topic(const struct stream_reader *r, uint32_t i, struct mp_span topic)
{
	return i < r->positions && stream_compare(topic, r->position[i]->data,
				       r->position[i]->topic_len) == 0;
}

uint32_t
stream_reader_search_topic(const struct stream_reader *r, struct mp_span topic)
{
	const uint32_t i = search_position(r, topic, 0);

	return is_in_topic(r, i, topic) ? i : r->positions;
}

void
stream_reader_drop_range(struct stream_reader *r, uint32_t first, uint32_t end)
{
	if (end == first)
		return;
	for (uint32_t i = first; i < end; i++)
		free(r->position[i]);
	memmove(r->position + first, r->position + end,
	    (r->positions - end) * sizeof(*r->position));
	r->positions -= end - first;
}

void
stream_reader_drop_listed(struct stream_reader *r, const struct stream_args *a)
{
	struct mp_cur c = a->list;

	for (uint32_t n = 0; n < a->list_count; n++) {
		struct listed_position p = streamargs_next_position(&c);

		drop_position(r, p.topic, p.partition);
	}
}

void
stream_reader_drop_older(
    struct stream_reader *r, const struct stream_reader *newer)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < r->positions; i++) {
		struct stream_position *p = r->position[i];
		const struct mp_span topic = mp_span(p->data, p->topic_len);
		const uint32_t k = search_position(newer, topic, p->partition);

		if (has_position(newer, k, topic, p->partition) &&
		    newer->position[k]->index > p->index)
			free(p);
		else
			r->position[kept++] = p;
	}
	r->positions = kept;
}

void
stream_reader_drop_topic(struct stream_reader *r, struct mp_span topic)
{
	uint32_t first = search_position(r, topic, 0), end = first;

	while (is_in_topic(r, end, topic))
		end++;
	stream_reader_drop_range(r, first, end);
}

void
stream_readers_reset(struct fsm *f, struct mp_span topic)
{
	streamtxn_reset_topic(f, topic);
	for (uint32_t i = f->readers; i > 0; i--) {
		struct stream_reader *r = f->reader[i - 1];

		if (!is_in_topic(r, search_position(r, topic, 0), topic))
			continue;
		begin_change(f, r);
		stream_reader_drop_topic(r, topic);
		if (is_empty(f, r))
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
	for (uint32_t i = f->readers; i > 0; i--)
		if (stream_reader_has_expired(f, f->reader[i - 1]))
			remove_reader(f, i - 1);
}
