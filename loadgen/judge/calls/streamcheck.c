/*
 * streamcheck.c - check whether the offsets of a stream group explain what
 * clients saw.
 */
#include "loadgen/judge/calls/streamcheck.h"

#include <errno.h>
#include <stdlib.h>

#include "loadgen/judge/calls/callreplay.h"
#include "loadgen/judge/history/callstream.h"

#define EXPIRED_EVERY 4096u
/*
 * After 2^31 - 1, the sequence numbers of a producer start again at 0.  Two
 * numbers are compared only if their difference is less than this limit.
 */
#define SEQ_STEP_MAX (UINT64_C(1) << 30)

/*
 * One response's statement that records with this content are at this offset.
 */
struct claim {
	uint64_t offset, count;
	size_t call;
	uint64_t gaps; /* number of lower offsets that no response contains */
	uint32_t part, content;
	/* reported by a read, not by the response to an append */
	bool is_read;
};

/*
 * The batch that a call appends.  Several calls can be attempts to append the
 * same batch.  Each call has its own struct batch, but only that of the first
 * attempt contains the offset.
 */
struct batch {
	size_t first;	/* call with the first attempt */
	uint64_t place; /* offset + 1; 0: unknown */
	/* Other batches with unknown outcome have the same content, so the
	 * offset may belong to one of those batches. */
	bool is_guess;
	/* the records may exist, although no client has read them */
	bool may_be_unread;
};

/* The first attempt to append a batch. */
struct attempt {
	size_t call;
	uint32_t part, content;
	uint8_t rank; /* enum rank */
};

enum rank { RANK_UNKNOWN, RANK_PLACED, RANK_REFUSED };

/* The known state of a partition. */
struct partition_state {
	/* lowest possible values, according to the responses so far */
	uint64_t start, end;
	size_t start_call, end_call;
	/* records before this offset may predate the history */
	uint64_t base;
	/* number of records that may exist, although no client has read them */
	uint64_t hidden;
	uint64_t trimmed; /* highest offset in a trim request */
	uint64_t listed;  /* first offset in the last listing */
	bool is_kept;	  /* the last listing showed no limit for age or size */
	/* for a topic: a response has shown that the topic exists */
	bool is_known;
};

struct streamcheck {
	const struct calls *h;
	const struct callcheck_opts *opts;
	struct callcheck_result *res;
	struct membudget *budget;
	struct batch *batches;	  /* indexed by call */
	struct attempt *attempts; /* sorted by partition and content */
	/* for each run of attempts with equal content: how many of them have an
	 * offset; indexed by the first attempt of the run */
	size_t *used;
	struct partition_state *states; /* indexed by key */
	size_t *order;
	struct claim *claims;
	size_t attempts_n, claims_n, claims_cap;
	uint32_t keys_n;
};

static int
report_violation(struct streamcheck *j, size_t call, size_t other,
    uint32_t part, const char *why)
{
	return callcheck_violation(j->res, call, other, part, why);
}

static const struct stream_call *
stream_of(const struct streamcheck *j, size_t call)
{
	return &j->h->streams.calls[call];
}

static bool
is_append(const struct streamcheck *j, size_t call)
{
	unsigned m = j->h->calls[call].method;

	return m == CALL_RECORDS || m == CALL_BATCH;
}

static bool
has_succeeded(const struct streamcheck *j, size_t call)
{
	const struct call *c = &j->h->calls[call];

	return c->result == HISTORY_OK && c->succeeded;
}

/* Return true if the call was refused and had no effect. */
static bool
is_refused(const struct streamcheck *j, size_t call)
{
	const struct call *c = &j->h->calls[call];

	return c->result == HISTORY_FAIL ||
	       (c->result == HISTORY_OK && !c->succeeded);
}

/* ---- batches ------------------------------------------------------------- */

static int
compare_batches(const struct streamcheck *j, size_t a, size_t b)
{
	const struct stream_call *x = stream_of(j, a), *y = stream_of(j, b);

	if (x->part != y->part)
		return x->part < y->part ? -1 : 1;
	if (x->producer != y->producer)
		return x->producer < y->producer ? -1 : 1;
	if (x->epoch != y->epoch)
		return x->epoch < y->epoch ? -1 : 1;
	if (x->seq != y->seq)
		return x->seq < y->seq ? -1 : 1;
	return (x->content > y->content) - (x->content < y->content);
}

static int
compare_numbered(const void *va, const void *vb, void *arg)
{
	size_t a = *(const size_t *)va, b = *(const size_t *)vb;
	int c = compare_batches(arg, a, b);

	return c != 0 ? c : (a > b) - (a < b);
}

/*
 * Fill j->order with the appends that have a producer number.  Sort them by
 * partition, producer, epoch and sequence number.  Return the number of these
 * appends.
 */
static size_t
sort_numbered(struct streamcheck *j)
{
	size_t n = 0, i;

	for (i = 0; i < j->h->calls_n; i++)
		if (is_append(j, i) && !is_refused(j, i) &&
		    stream_of(j, i)->is_numbered)
			j->order[n++] = i;
	if (n > 0)
		qsort_r(j->order, n, sizeof(*j->order), compare_numbered, j);
	return n;
}

/*
 * Combine appends with the same producer and sequence number into one batch,
 * because they are attempts to append the same records.
 */
static int
join_batches(struct streamcheck *j)
{
	size_t n = sort_numbered(j), i;

	for (i = 0; i < j->h->calls_n; i++)
		j->batches[i].first = i;
	for (i = 1; i < n; i++)
		if (compare_batches(j, j->order[i - 1], j->order[i]) == 0)
			j->batches[j->order[i]].first =
			    j->batches[j->order[i - 1]].first;
	for (i = 0; i < j->h->calls_n; i++) {
		struct batch *b = &j->batches[j->batches[i].first];
		uint64_t place = stream_of(j, i)->offset + 1;

		if (!is_append(j, i) || !has_succeeded(j, i))
			continue;
		if (b->place != 0 && b->place != place)
			return report_violation(j, i, b->first,
			    stream_of(j, i)->part,
			    "two attempts to append the same batch returned "
			    "different offsets");
		b->place = place;
	}
	return 0;
}

/*
 * Check that the offsets of a producer's batches increase with their sequence
 * numbers.
 */
static int
check_numbers(struct streamcheck *j)
{
	size_t n = sort_numbered(j), i, last = CALL_NONE;

	for (i = 0; i < n; i++) {
		size_t at = j->order[i];
		const struct stream_call *s = stream_of(j, at), *before;

		if (j->batches[at].place == 0 || j->batches[at].is_guess)
			continue;
		before = last != CALL_NONE ? stream_of(j, last) : NULL;
		if (before != NULL && before->part == s->part &&
		    before->producer == s->producer &&
		    before->epoch == s->epoch && before->seq < s->seq &&
		    s->seq - before->seq < SEQ_STEP_MAX &&
		    j->batches[last].place >= j->batches[at].place)
			return report_violation(j, at, last, s->part,
			    "the batches of a producer are out of order");
		last = at;
	}
	return 0;
}

static int
compare_attempts(const void *va, const void *vb)
{
	const struct attempt *a = va, *b = vb;

	if (a->part != b->part)
		return a->part < b->part ? -1 : 1;
	if (a->content != b->content)
		return a->content < b->content ? -1 : 1;
	if (a->rank != b->rank)
		return a->rank < b->rank ? -1 : 1;
	return (a->call > b->call) - (a->call < b->call);
}

static void
list_attempts(struct streamcheck *j)
{
	size_t i;

	for (i = 0; i < j->h->calls_n; i++) {
		const struct stream_call *s = stream_of(j, i);
		struct attempt *a = &j->attempts[j->attempts_n];

		if (!is_append(j, i) || j->batches[i].first != i)
			continue;
		*a = (struct attempt){i, s->part, s->content, RANK_UNKNOWN};
		if (is_refused(j, i))
			a->rank = RANK_REFUSED;
		else if (j->batches[i].place != 0)
			a->rank = RANK_PLACED;
		j->attempts_n++;
	}
	if (j->attempts_n > 0)
		qsort(j->attempts, j->attempts_n, sizeof(*j->attempts),
		    compare_attempts);
}

/* ---- records in responses ------------------------------------------------ */

static int
add_claim(struct streamcheck *j, const struct claim *c)
{
	int err = membudget_reserve(
	    j->budget, &j->claims, j->claims_n, &j->claims_cap, sizeof(*c));

	if (err == 0)
		j->claims[j->claims_n++] = *c;
	return err;
}

/*
 * Update `base`, the lowest end offset that any response reports for the
 * partition.  Ignore a stale response, because it can show a state that
 * predates the history.
 */
static void
update_base(struct streamcheck *j, size_t call, uint32_t part, uint64_t end)
{
	if (end < j->states[part].base && !j->h->calls[call].is_stale)
		j->states[part].base = end;
}

/*
 * Check that the entries of a read are consecutive and begin with the requested
 * offset.
 */
static int
check_entries(struct streamcheck *j, size_t call)
{
	const struct stream_call *s = stream_of(j, call);
	const struct stream_span *e = &j->h->streams.spans[s->spans];
	uint64_t next = s->offset;
	uint32_t i;
	int err = 0;

	if (s->spans_n == 0 && s->offset != s->end)
		return report_violation(j, call, CALL_NONE, s->part,
		    "a read returned nothing, but records exist");
	for (i = 0; i < s->spans_n && err == 0; i++, e++) {
		if (i == 0 ? next < e->offset || next - e->offset >= e->count
			   : next != e->offset)
			return report_violation(j, call, CALL_NONE, s->part,
			    i == 0 ? "a read did not begin with the requested "
				     "record"
				   : "a read left out records");
		next = e->offset + e->count;
		if (next > s->end)
			return report_violation(j, call, CALL_NONE, s->part,
			    "a record is beyond the end of its partition");
		if (!e->is_blank)
			err =
			    add_claim(j, &(struct claim){e->offset, e->count,
					     call, 0, s->part, e->what, true});
	}
	return err;
}

static int
list_claims(struct streamcheck *j)
{
	int err = membudget_reserve(
	    j->budget, &j->claims, 0, &j->claims_cap, sizeof(*j->claims));
	size_t i;
	uint32_t k;

	for (i = 0; i < j->h->calls_n && err == 0; i++) {
		const struct stream_call *s = stream_of(j, i);
		const struct stream_span *p = &j->h->streams.spans[s->spans];

		if (!has_succeeded(j, i))
			continue;
		if (is_append(j, i)) {
			update_base(j, i, s->part, s->offset);
			err =
			    add_claim(j, &(struct claim){s->offset, s->count, i,
					     0, s->part, s->content, false});
		} else if (j->h->calls[i].method == CALL_READ) {
			update_base(j, i, s->part, s->end);
			err = check_entries(j, i);
		}
		for (k = 0;
		     j->h->calls[i].method == CALL_TOPICS && k < s->spans_n;
		     k++, p++)
			update_base(j, i, p->part, p->offset + p->count);
	}
	return err;
}

/* ---- one record per offset ----------------------------------------------- */

static int
compare_offsets(const void *va, const void *vb)
{
	const struct claim *a = va, *b = vb;

	if (a->part != b->part)
		return a->part < b->part ? -1 : 1;
	if (a->offset != b->offset)
		return a->offset < b->offset ? -1 : 1;
	if (a->is_read != b->is_read)
		return a->is_read ? 1 : -1;
	return (a->call > b->call) - (a->call < b->call);
}

/*
 * Find the append that wrote the records at c->offset.  This is needed for
 * offsets that no response to an append contains.  Set *writer to CALL_NONE if
 * the records may predate the history.
 */
static int
find_writer(struct streamcheck *j, const struct claim *c, size_t *writer)
{
	struct attempt want = {0, c->part, c->content, 0};
	size_t lo = 0, hi = j->attempts_n, mid, *used;
	const struct attempt *a;

	*writer = CALL_NONE;
	if (j->opts->initial_any && c->offset < j->states[c->part].base)
		return 0;
	while (lo < hi) {
		mid = lo + (hi - lo) / 2;
		if (compare_attempts(&j->attempts[mid], &want) < 0)
			lo = mid + 1;
		else
			hi = mid;
	}
	/* Attempts with equal content get their offsets one after the other. */
	used = &j->used[lo];
	lo += *used;
	a = &j->attempts[lo];
	if (lo < j->attempts_n && a->part == c->part &&
	    a->content == c->content && a->rank == RANK_UNKNOWN) {
		++*used;
		j->batches[a->call].place = c->offset + 1;
		*writer = a->call;
		return 0;
	}
	if (lo < j->attempts_n && a->part == c->part &&
	    a->content == c->content && a->rank == RANK_REFUSED && *used == 0)
		return report_violation(j, c->call, a->call, c->part,
		    "a refused append took effect");
	if (*used > 0 || (lo < j->attempts_n && a->part == c->part &&
			     a->content == c->content))
		return report_violation(j, c->call,
		    j->attempts[lo - *used].call, c->part,
		    "records are duplicated");
	return report_violation(
	    j, c->call, CALL_NONE, c->part, "no client wrote this record");
}

/*
 * Check that all responses agree on the records at one offset.  The claims of
 * these responses begin at `first` and stop before `end`.
 */
static int
check_offset(
    struct streamcheck *j, const struct claim *first, const struct claim *end)
{
	size_t writer = first->call, early = CALL_NONE;
	const struct claim *c;
	int err = 0;

	for (c = first; c < end; c++) {
		if (c->count != first->count || c->content != first->content)
			return report_violation(j, c->call, first->call,
			    c->part, "two records have the same offset");
		if (!c->is_read &&
		    j->batches[c->call].first != j->batches[first->call].first)
			return report_violation(j, c->call, first->call,
			    c->part, "two appends received the same offset");
		if (c->is_read &&
		    (early == CALL_NONE ||
			j->h->calls[c->call].ret < j->h->calls[early].ret))
			early = c->call;
	}
	if (first->is_read)
		err = find_writer(j, first, &writer);
	if (err != 0 || writer == CALL_NONE || early == CALL_NONE)
		return err;
	writer = j->batches[writer].first;
	return j->h->calls[writer].call > j->h->calls[early].ret
		   ? report_violation(j, early, writer, first->part,
			 "a record was read before it was written")
		   : 0;
}

/*
 * Return the first offset that the check covers.  Every record at or after this
 * offset must come from a call in the history.  Records at lower offsets may
 * predate the history.
 */
static uint64_t
first_checked_offset(const struct streamcheck *j, uint32_t part)
{
	return j->opts->initial_any ? j->states[part].base : 0;
}

static int
check_offsets(struct streamcheck *j)
{
	struct claim *c = j->claims, *end = c + j->claims_n, *next;
	uint64_t at = 0, gaps = 0;
	int err = 0;

	qsort(j->claims, j->claims_n, sizeof(*j->claims), compare_offsets);
	for (; c < end && err == 0; c = next) {
		if (c == j->claims || c[-1].part != c->part) {
			gaps = 0;
			at = first_checked_offset(j, c->part);
		} else if (c->offset < c[-1].offset + c[-1].count) {
			return report_violation(j, c->call, c[-1].call, c->part,
			    "the offsets of two batches overlap");
		}
		gaps += c->offset > at ? c->offset - at : 0;
		for (next = c; next < end && next->part == c->part &&
			       next->offset == c->offset;
		     next++)
			next->gaps = gaps;
		err = check_offset(j, c, next);
		if (c->offset + c->count > at)
			at = c->offset + c->count;
	}
	return err;
}

/*
 * Mark the batches whose offset is a guess.  If several appends with unknown
 * outcome have the same content, find_writer() assigns the offsets to the
 * earliest appends.  However, the records may really come from the later
 * appends.
 */
static void
mark_guesses(struct streamcheck *j)
{
	const struct attempt *a = j->attempts;
	size_t i, k, n;

	for (i = 0; i < j->attempts_n; i += n) {
		for (n = 1;
		     i + n < j->attempts_n && a[i + n].part == a[i].part &&
		     a[i + n].content == a[i].content &&
		     a[i + n].rank == a[i].rank;
		     n++)
			;
		for (k = 0; a[i].rank == RANK_UNKNOWN && k < n; k++) {
			j->batches[a[i + k].call].is_guess = n > 1;
			j->batches[a[i + k].call].may_be_unread =
			    k < n - j->used[i];
		}
	}
}

/* Count the offsets below `offset` that appear in no response. */
static uint64_t
gaps_before(const struct streamcheck *j, uint32_t part, uint64_t offset)
{
	struct claim want = {.offset = offset, .part = part};
	uint64_t at = first_checked_offset(j, part), gaps = 0;
	size_t lo = 0, hi = j->claims_n, mid;

	while (lo < hi) {
		mid = lo + (hi - lo) / 2;
		if (compare_offsets(&j->claims[mid], &want) < 0)
			lo = mid + 1;
		else
			hi = mid;
	}
	if (lo > 0 && j->claims[lo - 1].part == part) {
		const struct claim *c = &j->claims[lo - 1];

		gaps = c->gaps;
		if (c->offset + c->count > at)
			at = c->offset + c->count;
	}
	return gaps + (offset > at ? offset - at : 0);
}

/* ---- real time ----------------------------------------------------------- */

static int
compare_stream_rets(const void *va, const void *vb, void *arg)
{
	const struct streamcheck *j = arg;
	uint64_t a = j->h->calls[*(const size_t *)va].ret,
		 b = j->h->calls[*(const size_t *)vb].ret;

	return (a > b) - (a < b);
}

/*
 * Update the known start and end offsets of a partition from a response.
 * Responses to later requests must not show lower values.  If some offsets
 * appear in no response, their records must come from appends with unknown
 * outcome.
 */
static int
update_bounds(struct streamcheck *j, size_t call, uint32_t part, uint64_t start,
    uint64_t end)
{
	struct partition_state *g = &j->states[part];

	if (start > g->start) {
		g->start = start;
		g->start_call = call;
	}
	if (end <= g->end)
		return 0;
	g->end = end;
	g->end_call = call;
	return gaps_before(j, part, end) > g->hidden
		   ? report_violation(j, call, CALL_NONE, part,
			 "some offsets have records that no client wrote")
		   : 0;
}

/*
 * Compare the start offset in a stream.topics response with the start offset in
 * earlier responses.  If the topic has no age or size limit, only a trim
 * request can raise the start offset.
 */
static int
update_listed(struct streamcheck *j, size_t call, const struct stream_span *p)
{
	struct partition_state *g = &j->states[p->part];

	j->states[p->what].is_known = true;
	if (!p->is_limited && g->is_kept && p->offset > g->listed &&
	    p->offset > g->trimmed)
		return report_violation(j, call, CALL_NONE, p->part,
		    "records were lost, although no client trimmed them");
	if (!g->is_kept || p->offset > g->listed)
		g->listed = p->offset;
	g->is_kept = !p->is_limited;
	return update_bounds(j, call, p->part, p->offset, p->offset + p->count);
}

static int
update_from_call(struct streamcheck *j, size_t call)
{
	const struct stream_call *s = stream_of(j, call);
	const struct stream_span *p = &j->h->streams.spans[s->spans];
	unsigned method = j->h->calls[call].method;
	uint32_t i;
	int err = 0;

	if (j->h->calls[call].result == HISTORY_OK &&
	    s->topic != HISTORY_NULL && method != CALL_TOPICS)
		j->states[s->topic].is_known = true;
	if (!has_succeeded(j, call))
		return 0;
	if (is_append(j, call))
		return update_bounds(
		    j, call, s->part, s->start, s->offset + s->count);
	if (method == CALL_TRIM || method == CALL_READ)
		return update_bounds(j, call, s->part, s->start, s->end);
	for (i = 0; method == CALL_TOPICS && i < s->spans_n && err == 0; i++)
		err = update_listed(j, call, p++);
	return err;
}

/* Compare a response with the state that was known before its request. */
static int
check_bounds(struct streamcheck *j, size_t call, uint32_t part, uint64_t start,
    uint64_t end)
{
	const struct partition_state *g = &j->states[part];

	if (end < g->end)
		return report_violation(j, call, g->end_call, part,
		    "the end offset of a partition decreased");
	return start < g->start
		   ? report_violation(j, call, g->start_call, part,
			 "the start offset of a partition decreased")
		   : 0;
}

static int
check_listing(struct streamcheck *j, size_t call)
{
	const struct stream_call *s = stream_of(j, call);
	const struct stream_span *p = &j->h->streams.spans[s->spans];
	bool is_listed = false;
	uint32_t i;
	int err = 0;

	for (i = 0; i < s->spans_n && err == 0; i++, p++) {
		is_listed |= p->what == s->topic;
		err = check_bounds(
		    j, call, p->part, p->offset, p->offset + p->count);
	}
	if (err == 0 && !is_listed && s->topic != HISTORY_NULL &&
	    j->states[s->topic].is_known)
		err = report_violation(
		    j, call, CALL_NONE, s->topic, "a topic disappeared");
	return err;
}

static int
check_call(struct streamcheck *j, size_t call)
{
	const struct call *c = &j->h->calls[call];
	const struct stream_call *s = stream_of(j, call);
	struct partition_state *g =
	    &j->states[s->part != HISTORY_NULL ? s->part : 0];
	const struct batch *b = &j->batches[call];

	if (b->may_be_unread)
		g->hidden += s->count;
	if (is_append(j, call) && b->first == call && b->place != 0 &&
	    b->place - 1 < g->end)
		return report_violation(j, call, g->end_call, s->part,
		    "an append has an offset below the known end of its "
		    "partition");
	if (c->method == CALL_TRIM && !is_refused(j, call)) {
		if (s->offset > g->trimmed)
			g->trimmed = s->offset;
		if (has_succeeded(j, call) && s->start < s->offset)
			return report_violation(j, call, CALL_NONE, s->part,
			    "a trim did not remove all requested records");
	}
	if (!has_succeeded(j, call) || c->is_stale)
		return 0;
	if (c->method == CALL_TOPICS)
		return check_listing(j, call);
	if (c->method != CALL_READ)
		return 0;
	return s->offset < g->start
		   ? report_violation(j, call, g->start_call, s->part,
			 "trimmed records exist again")
		   : check_bounds(j, call, s->part, s->start, s->end);
}

static int
check_stream_time(struct streamcheck *j)
{
	size_t i, n = 0, calls_n = j->h->calls_n;
	int err = 0;

	for (i = 0; i < calls_n; i++)
		j->order[i] = i;
	qsort_r(j->order, calls_n, sizeof(*j->order), compare_stream_rets, j);
	for (i = 0; i < calls_n && err == 0; i++) {
		for (; err == 0 &&
		       j->h->calls[j->order[n]].ret < j->h->calls[i].call;
		     n++)
			err = update_from_call(j, j->order[n]);
		if (err == 0)
			err = check_call(j, i);
		if (err == 0 && i % EXPIRED_EVERY == 0 &&
		    callcheck_is_expired(j->opts, j->res))
			err = 1;
	}
	for (; n < calls_n && err == 0; n++)
		err = update_from_call(j, j->order[n]);
	return err;
}

/* ---- run the check ------------------------------------------------------- */

static int
compare_producers(const void *va, const void *vb, void *arg)
{
	size_t a = *(const size_t *)va, b = *(const size_t *)vb;
	uint64_t x = stream_of(arg, a)->producer,
		 y = stream_of(arg, b)->producer;

	return x != y ? (x > y) - (x < y) : (a > b) - (a < b);
}

static int
check_producers(struct streamcheck *j)
{
	size_t i, n = 0;

	for (i = 0; i < j->h->calls_n; i++)
		if (j->h->calls[i].method == CALL_PRODUCER &&
		    has_succeeded(j, i))
			j->order[n++] = i;
	if (n > 0)
		qsort_r(j->order, n, sizeof(*j->order), compare_producers, j);
	for (i = 1; i < n; i++)
		if (stream_of(j, j->order[i - 1])->producer ==
		    stream_of(j, j->order[i])->producer)
			return report_violation(j, j->order[i], j->order[i - 1],
			    HISTORY_NULL,
			    "two producers received the same producer number");
	return 0;
}

static int
check_stream_calls(struct streamcheck *j)
{
	uint32_t i;
	int err;

	for (i = 0; i < j->keys_n; i++)
		j->states[i].base = UINT64_MAX;
	err = join_batches(j);
	if (err == 0)
		err = check_numbers(j);
	if (err == 0)
		err = check_producers(j);
	if (err == 0)
		err = list_claims(j);
	if (err == 0) {
		list_attempts(j);
		err = check_offsets(j);
	}
	if (err == 0)
		mark_guesses(j);
	/* Check the sequence numbers again, because find_writer() has found
	 * more offsets.  Skip this check if records may predate the history,
	 * because the offsets found can then be wrong. */
	if (err == 0 && !j->opts->initial_any)
		err = check_numbers(j);
	return err == 0 ? check_stream_time(j) : err;
}

void
streamcheck(const struct calls *h, const struct callcheck_opts *opts,
    struct callcheck_result *res)
{
	struct membudget *b = h->budget;
	size_t n = h->calls_n + 1, keys = (size_t)h->keys.items_n + 1;
	struct streamcheck j = {.h = h,
	    .opts = opts,
	    .res = res,
	    .budget = b,
	    .keys_n = h->keys.items_n};
	int err = -ENOMEM;

	j.batches = membudget_alloc(b, n * sizeof(*j.batches));
	j.attempts = membudget_alloc(b, n * sizeof(*j.attempts));
	j.used = membudget_alloc(b, n * sizeof(*j.used));
	j.order = membudget_alloc(b, n * sizeof(*j.order));
	j.states = membudget_alloc(b, keys * sizeof(*j.states));
	if (j.batches != NULL && j.attempts != NULL && j.used != NULL &&
	    j.order != NULL && j.states != NULL)
		err = check_stream_calls(&j);
	if (err == -ENOMEM) {
		res->verdict = LINCHECK_UNDECIDED;
		res->limit = LINCHECK_MEMORY;
	}
	membudget_free(b, j.batches, n * sizeof(*j.batches));
	membudget_free(b, j.attempts, n * sizeof(*j.attempts));
	membudget_free(b, j.used, n * sizeof(*j.used));
	membudget_free(b, j.order, n * sizeof(*j.order));
	membudget_free(b, j.states, keys * sizeof(*j.states));
	membudget_free(b, j.claims, j.claims_cap * sizeof(*j.claims));
}
