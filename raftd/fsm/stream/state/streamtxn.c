/*
 * streamtxn.c - transactions of a stream group.
 *
 * A client needs the right to write the key that is named like the owner.  The
 * first write of a transaction aborts the owner's earlier one.  Writes in an
 * ended transaction do not succeed, and stream.end can be repeated.  A producer
 * that repeats a batch from before the transaction's first write gets the cause
 * "producer", and needs a higher epoch.
 *
 *   stream.overdue [owner, {term}]
 *	Return the "owner" and "transaction" of one that is open after its
 *	timeout, if any.  An empty owner selects all.
 */
#include "raftd/fsm/stream/state/streamtxn.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "raftd/fsm/stream/state/streamstate.h"

/* ---- digests ------------------------------------------------------------- */

static struct fsm_digest
range_digest(const struct stream_part *p, struct stream_aborted range)
{
	uint64_t n[] = {p->born, p->number, range.owner, range.number,
	    range.first, range.end};

	return digest_of_u64(n, sizeof(n) / sizeof(n[0]));
}

/* Return the range of a hold, up to the offset `end`. */
static struct stream_aborted
range_of(const struct stream_hold *h, uint64_t end)
{
	return (struct stream_aborted){digest_of(h->txn->owner, h->txn->len).lo,
	    h->txn->number, h->first, end};
}

static struct fsm_digest
hold_digest(const struct stream_hold *h)
{
	/* The end is 0 for STREAM_NO_PRODUCER, as old digests require. */
	return range_digest(h->part, range_of(h, ~h->producer));
}

void
streamtxn_update_digest(struct fsm *f, struct stream_txn *t)
{
	struct fsm_digest owner = digest_of(t->owner, t->len);
	uint64_t n[] = {owner.hi, owner.lo, t->number, t->is_open, t->until};

	digest_sub(&f->sum, t->digest);
	t->digest = digest_of_u64(n, sizeof(n) / sizeof(n[0]));
	for (uint32_t i = 0; i < t->pendings; i++)
		digest_add(&t->digest, stream_reader_digest(t->pending[i]));
	digest_add(&f->sum, t->digest);
}

/* ---- holds and aborted ranges -------------------------------------------- */

int
streamtxn_add_hold(struct fsm *f, struct stream_txn *t, struct stream_part *p,
    uint64_t first, uint64_t producer)
{
	struct stream_hold *h = malloc(sizeof(*h));

	if (h == NULL)
		return -ENOMEM;
	*h = (struct stream_hold){
	    .txn = t, .part = p, .first = first, .producer = producer};
	LIST_INSERT_HEAD(&t->holds, h, in_txn);
	TAILQ_INSERT_TAIL(&p->txns.holds, h, in_part);
	digest_add(&f->sum, hold_digest(h));
	return 0;
}

static void
remove_hold(struct fsm *f, struct stream_hold *h)
{
	digest_sub(&f->sum, hold_digest(h));
	LIST_REMOVE(h, in_txn);
	TAILQ_REMOVE(&h->part->txns.holds, h, in_part);
	free(h);
}

/* Return the index of the first range whose number is greater than `number`. */
static uint32_t
search_aborted(const struct stream_part_txns *s, uint64_t number)
{
	uint32_t low = 0, high = s->aborts;

	while (low < high) {
		uint32_t mid = low + (high - low) / 2;

		if (s->aborted[mid].number <= number)
			low = mid + 1;
		else
			high = mid;
	}
	return low;
}

/* Flag the segments that an erasure must overwrite, see streamblank.h. */
static void
mark_aborted(struct stream_part *p, struct stream_aborted range)
{
	const struct stream_mark *m = stream_mark(p, range.first);
	uint32_t i = m != NULL ? (uint32_t)(m - p->mark) : 0;

	for (i = MAX(i, p->clean.pieces);
	     i < p->marks && p->mark[i].offset < range.end; i++)
		p->mark[i].has_aborted = true;
}

int
streamtxn_add_aborted(
    struct fsm *f, struct stream_part *p, struct stream_aborted range)
{
	struct stream_part_txns *s = &p->txns;
	uint32_t i = search_aborted(s, range.number);

	if (stream_reserve(
		&s->aborted, s->aborts, &s->aborts_cap, sizeof(range)) < 0)
		return -ENOMEM;
	memmove(s->aborted + i + 1, s->aborted + i,
	    (s->aborts - i) * sizeof(range));
	s->aborted[i] = range;
	s->aborts++;
	mark_aborted(p, range);
	digest_add(&f->sum, range_digest(p, range));
	return 0;
}

bool
streamtxn_is_aborted(
    const struct stream_part *p, const struct stream_args *a, uint64_t offset)
{
	const struct stream_aborted *range = p->txns.aborted;

	for (uint32_t i = search_aborted(&p->txns, a->transaction);
	     i > 0 && range[i - 1].number == a->transaction; i--)
		if (offset >= range[i - 1].first && offset < range[i - 1].end &&
		    range[i - 1].owner ==
			digest_of(a->owner.p, a->owner.len).lo)
			return true;
	return false;
}

/*
 * Stop at the first range that is still needed.  The order by number is close
 * to the order by offset, so a later call removes the rest.
 */
void
streamtxn_drop_aborted(struct fsm *f, struct stream_part *p, uint64_t offset)
{
	struct stream_part_txns *s = &p->txns;
	uint32_t n = 0;

	for (; n < s->aborts && s->aborted[n].end <= offset; n++)
		digest_sub(&f->sum, range_digest(p, s->aborted[n]));
	if (n == 0)
		return;
	s->aborts -= n;
	memmove(s->aborted, s->aborted + n, s->aborts * sizeof(*s->aborted));
}

void
streamtxn_release_part(struct fsm *f, struct stream_part *p)
{
	while (!TAILQ_EMPTY(&p->txns.holds))
		remove_hold(f, TAILQ_FIRST(&p->txns.holds));
	streamtxn_drop_aborted(f, p, UINT64_MAX);
	free(p->txns.aborted);
}

/* ---- owners -------------------------------------------------------------- */

uint32_t
streamtxn_search(const struct fsm *f, struct mp_span owner)
{
	uint32_t low = 0, high = f->txns;

	while (low < high) {
		uint32_t mid = low + (high - low) / 2;
		const struct stream_txn *t = f->txn[mid];

		if (stream_compare(owner, t->owner, t->len) > 0)
			low = mid + 1;
		else
			high = mid;
	}
	return low;
}

struct stream_txn *
streamtxn_find(const struct fsm *f, struct mp_span owner)
{
	uint32_t i = streamtxn_search(f, owner);

	return i < f->txns && stream_compare(
				  owner, f->txn[i]->owner, f->txn[i]->len) == 0
		   ? f->txn[i]
		   : NULL;
}

int
streamtxn_new(struct fsm *f, struct mp_span owner, struct stream_txn **out)
{
	uint32_t i = streamtxn_search(f, owner);
	struct stream_txn *t;

	if (stream_reserve(&f->txn, f->txns, &f->txns_cap, sizeof(t)) < 0)
		return -ENOMEM;
	t = calloc(1, sizeof(*t) + owner.len);
	if (t == NULL)
		return -ENOMEM;
	t->len = (uint32_t)owner.len;
	memcpy(t->owner, owner.p, owner.len);
	memmove(f->txn + i + 1, f->txn + i, (f->txns - i) * sizeof(t));
	f->txn[i] = *out = t;
	f->txns++;
	return 0;
}

static struct stream_reader *
find_pending(const struct stream_txn *t, struct mp_span reader)
{
	for (uint32_t i = 0; i < t->pendings; i++)
		if (stream_compare(
			reader, t->pending[i]->name, t->pending[i]->len) == 0)
			return t->pending[i];
	return NULL;
}

static void
drop_pending(struct stream_txn *t)
{
	while (t->pendings > 0)
		stream_reader_free(t->pending[--t->pendings]);
}

static void
free_owner(struct fsm *f, struct stream_txn *t)
{
	digest_sub(&f->sum, t->digest);
	drop_pending(t);
	free(t->pending);
	free(t);
}

void
streamtxn_release(struct fsm *f)
{
	while (f->txns > 0)
		free_owner(f, f->txn[--f->txns]);
	free(f->txn);
}

uint32_t
streamtxn_count_open(const struct fsm *f)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < f->txns; i++)
		count += f->txn[i]->is_open;
	return count;
}

/* Forget the old ended transactions, or all of them if the table is full. */
static void
forget_ended(struct fsm *f)
{
	bool is_full = f->txns == STREAM_TXNS_MAX;
	uint32_t kept = 0;

	for (uint32_t i = 0; i < f->txns; i++) {
		struct stream_txn *t = f->txn[i];

		if (t->is_open || (t->until > f->time && !is_full))
			f->txn[kept++] = t;
		else
			free_owner(f, t);
	}
	f->txns = kept;
}

/* Find or create the entry of an owner.  Return 0, -E2BIG or -ENOMEM. */
static int
open_owner(struct fsm *f, struct mp_span owner, struct stream_txn **out)
{
	struct stream_txn *t = *out = streamtxn_find(f, owner);

	/* Accept lower numbers again: the client may have been restored. */
	if (t != NULL && !t->is_open && t->until <= f->time)
		t->number = 0;
	if (t != NULL)
		return 0;
	forget_ended(f);
	return f->txns == STREAM_TXNS_MAX ? -E2BIG
					  : streamtxn_new(f, owner, out);
}

/* ---- the end of a transaction -------------------------------------------- */

static int
release_holds(struct fsm *f, struct stream_txn *t, bool commits)
{
	struct stream_hold *h;

	while ((h = LIST_FIRST(&t->holds)) != NULL) {
		struct stream_part *p = h->part;
		struct stream_aborted range = range_of(h, p->end);

		if (!commits && range.first < range.end &&
		    streamtxn_add_aborted(f, p, range) < 0)
			return -ENOMEM;
		streamimage_pack(p->chunk);
		remove_hold(f, h);
		if (p->topic->policy.cleanup != STREAM_CLEANUP_DELETE)
			streamclean_set_due(f, p);
		stream_changed(f, p);
	}
	return 0;
}

/*
 * Commit the positions of a transaction for one reader.  Other transactions
 * lose the positions that they wrote earlier, so that the last write wins.
 */
static int
commit_pending(struct fsm *f, const struct stream_reader *from)
{
	for (uint32_t i = 0; i < f->txns; i++) {
		struct stream_reader *r =
		    find_pending(f->txn[i], mp_span(from->name, from->len));

		if (r == NULL || r == from)
			continue;
		stream_reader_drop_older(r, from);
		streamtxn_update_digest(f, f->txn[i]);
	}
	return stream_reader_merge(f, from);
}

/* End the open transaction of an owner, if there is one. */
static int
close_transaction(struct fsm *f, struct stream_txn *t, bool commits)
{
	if (release_holds(f, t, commits) < 0)
		return -ENOMEM;
	/* A commit must not fail.  It omits positions only if other commits
	 * have reached a limit since streamtxn_add_positions() checked it. */
	for (uint32_t i = 0; commits && i < t->pendings; i++)
		if (t->pending[i]->positions > 0 &&
		    commit_pending(f, t->pending[i]) == -ENOMEM)
			return -ENOMEM;
	drop_pending(t);
	t->is_open = false;
	return 0;
}

int
streamtxn_end(struct fsm *f, const struct stream_args *a)
{
	struct stream_txn *t;
	int error = open_owner(f, a->topic, &t);

	if (error < 0) /* -E2BIG: this owner has nothing to end */
		return error == -E2BIG ? 0 : error;
	if (a->offset < t->number)
		return 0;
	if (close_transaction(f, t, a->commit != 0 && a->offset == t->number) <
	    0)
		return -ENOMEM;
	t->number = a->offset;
	t->until = f->time + STREAM_TXN_ENDED_MS;
	streamtxn_update_digest(f, t);
	return 0;
}

/* ---- writes -------------------------------------------------------------- */

/* Find or open the transaction of a write.  Return as streamtxn_hold(). */
static int
open_transaction(
    struct fsm *f, const struct stream_args *a, struct stream_txn **out)
{
	int error = open_owner(f, a->owner, out);
	struct stream_txn *t = *out;

	if (error < 0)
		return error;
	if (a->transaction <= t->number)
		return a->transaction == t->number && t->is_open ? 0 : -ESTALE;
	if (close_transaction(f, t, false) < 0)
		return -ENOMEM;
	t->number = a->transaction;
	t->is_open = true;
	t->until = f->time + a->timeout_ms;
	if (t->until < f->due)
		f->due = t->until;
	streamtxn_update_digest(f, t);
	return 0;
}

static struct stream_hold *
find_hold(const struct stream_part *p, const struct stream_txn *t)
{
	struct stream_hold *h;

	TAILQ_FOREACH (h, &p->txns.holds, in_part)
		if (h->txn == t)
			break;
	return h;
}

uint64_t
streamtxn_first(
    const struct fsm *f, const struct stream_part *p, struct mp_span owner)
{
	return find_hold(p, streamtxn_find(f, owner))->first;
}

int
streamtxn_hold(
    struct fsm *f, struct stream_part *p, const struct stream_args *a)
{
	const uint64_t producer =
	    !f->old.anonymous_holds && (a->given & STREAM_HAS_PRODUCER) != 0
		? a->producer
		: STREAM_NO_PRODUCER;
	struct stream_hold *h;
	struct stream_txn *t;
	int error = open_transaction(f, a, &t);

	if (error < 0)
		return error;
	h = find_hold(p, t);
	if (h == NULL)
		return streamtxn_add_hold(f, t, p, p->end, producer);
	if (h->producer == STREAM_NO_PRODUCER && producer != h->producer) {
		digest_sub(&f->sum, hold_digest(h));
		h->producer = producer;
		digest_add(&f->sum, hold_digest(h));
	}
	return 0;
}

int
streamtxn_add_reader(struct stream_txn *t, struct stream_reader *r)
{
	if (r == NULL || stream_reserve(&t->pending, t->pendings,
			     &t->pendings_cap, sizeof(r)) < 0) {
		stream_reader_free(r);
		return -ENOMEM;
	}
	t->pending[t->pendings++] = r;
	return 0;
}

int
streamtxn_add_positions(struct fsm *f, const struct stream_args *a)
{
	struct stream_txn *t;
	int error = open_transaction(f, a, &t);

	if (error == 0)
		error = stream_reader_prepare(f, a, find_pending(t, a->topic));
	if (error == 0 && find_pending(t, a->topic) == NULL)
		error =
		    t->pendings == STREAM_TXN_READERS_MAX
			? -EFBIG
			: streamtxn_add_reader(t, stream_reader_new(a->topic));
	if (error < 0)
		return error;
	error = stream_reader_set_positions(find_pending(t, a->topic), a,
	    f->old.unordered_positions ? 0 : f->applied);
	streamtxn_update_digest(f, t);
	return error;
}

bool
streamtxn_has_pending(const struct fsm *f, struct mp_span reader)
{
	for (uint32_t i = 0; i < f->txns; i++)
		if (find_pending(f->txn[i], reader) != NULL)
			return true;
	return false;
}

void
streamtxn_override(struct fsm *f, const struct stream_args *a)
{
	for (uint32_t i = 0; i < f->txns; i++) {
		struct stream_reader *r = find_pending(f->txn[i], a->topic);

		if (r == NULL)
			continue;
		if (a->method == STREAM_COMMIT)
			stream_reader_drop_listed(r, a);
		else
			stream_reader_drop_range(r, 0, r->positions);
		streamtxn_update_digest(f, f->txn[i]);
	}
}

void
streamtxn_reset_topic(struct fsm *f, struct mp_span topic)
{
	for (uint32_t i = 0; i < f->txns; i++) {
		struct stream_txn *t = f->txn[i];

		for (uint32_t k = 0; k < t->pendings; k++)
			stream_reader_drop_topic(t->pending[k], topic);
		streamtxn_update_digest(f, t);
	}
}

/* ---- timeouts and queries ------------------------------------------------ */

void
streamtxn_set_due(struct fsm *f)
{
	for (uint32_t i = 0; i < f->txns; i++) {
		const struct stream_txn *t = f->txn[i];

		if (t->is_open && t->until > f->time && t->until < f->due)
			f->due = t->until;
	}
}

static bool
is_overdue(const struct fsm *f, const struct stream_txn *t)
{
	return t != NULL && t->is_open && t->until <= f->time;
}

void
streamtxn_put_overdue(
    const struct fsm *f, struct mp_span owner, struct mp_buf *b)
{
	const struct stream_txn *t = streamtxn_find(f, owner);

	for (uint32_t i = 0; owner.len == 0 && i < f->txns && !is_overdue(f, t);
	     i++)
		t = f->txn[i];
	mp_put_map(b, is_overdue(f, t) ? 3 : 1);
	mp_put_kv_u64(b, "group", f->group);
	if (!is_overdue(f, t))
		return;
	mp_put_kv_bin(b, "owner", t->owner, t->len);
	mp_put_kv_u64(b, "transaction", t->number);
}

const struct stream_reader *
streamtxn_pending(const struct stream_txn *t, struct mp_span reader)
{
	return find_pending(t, reader);
}
