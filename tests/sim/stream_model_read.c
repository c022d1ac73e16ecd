/*
 * stream_model_read.c - check the results of stream.read against the model.
 */
#include "tests/sim/marks.h"
#include "tests/sim/stream_state.h"

/* A result, and the index at which it has taken effect at the earliest. */
struct reading {
	const struct topics *topics;
	const struct part *part;
	bool is_uncommitted;
	uint64_t asked, start, end;
	struct mp_cur entries;
	uint32_t count;
	uint64_t index;
};

static void
raise_index(struct reading *r, uint64_t index)
{
	if (index > r->index)
		r->index = index;
}

static bool
has_flag(const struct mp_map *m, const char *name)
{
	bool flag = false;

	(void)mp_opt_bool(m, name, &flag);
	return flag;
}

static const char *
check_entry(struct reading *r, const struct batch *b, bool is_piece)
{
	bool is_aborted = b->is_empty;
	uint64_t offset, count;
	struct mp_span raw;
	struct mp_map m;
	struct mp_cur c;

	if (mp_read_mapping(&r->entries, &m) < 0 ||
	    mp_get_u64(&m, "offset", &offset) < 0 ||
	    mp_get_u64(&m, "count", &count) < 0)
		return "an invalid entry";
	if (has_flag(&m, "compacted") != is_piece)
		return is_piece ? "records that a compaction has replaced"
				: "a piece that has not replaced its records";
	if (b->offset != offset || b->count != count)
		return "an entry at a wrong offset";
	if (offset >= r->end)
		return "entries after the end";
	if (b->txn != 0 && !r->is_uncommitted) {
		const struct transaction *txn = &r->topics->txn[b->txn - 1];

		if (txn->ended == 0)
			return "records of an open transaction";
		raise_index(r, txn->ended);
		is_aborted = txn->is_aborted;
		mark(is_aborted ? MARK_STREAM_READ_ABORTED
				: MARK_STREAM_READ_COMMITTED);
	} else if (b->txn != 0 && r->topics->txn[b->txn - 1].ended == 0) {
		mark(MARK_STREAM_READ_OPEN);
	}
	if (has_flag(&m, "aborted") != is_aborted)
		return is_aborted ? "records of an aborted transaction"
				  : "records are wrongly marked as aborted";
	if (mp_get_bytes(&m, "data", &raw, SIZE_MAX) < 0 &&
	    (mp_get(&m, "values", &c) < 0 || mp_read_raw(&c, &raw) < 0))
		return "an entry without records";
	/* A cleaning can have overwritten the trimmed values of a batch. */
	if (b->is_copied && offset < r->start && mp_get(&m, "values", &c) == 0)
		return NULL;
	if (is_aborted ? raw.len > 0 : expected_hash(raw.p, raw.len) != b->hash)
		return "an entry with wrong records";
	if (b->is_copied)
		mark(is_piece	  ? MARK_COPY_READ_PIECE
		     : is_aborted ? MARK_COPY_READ_ABORTED
				  : MARK_COPY_READ);
	return NULL;
}

/* Compare the entries with the partition after a run, or before all runs. */
static const char *
check_entries(struct reading r, const struct run *run, uint64_t *index)
{
	const char *why = NULL;
	uint64_t next = r.asked;

	for (; r.count > 0 && why == NULL; r.count--) {
		bool is_piece = run != NULL && next < run->end;
		const struct batches *from =
		    is_piece ? &run->pieces : &r.part->appended;
		size_t i = batches_find(from, next);

		if (i == from->count)
			return "entries after the end";
		why = check_entry(&r, &from->batch[i], is_piece);
		next = from->batch[i].offset + from->batch[i].count;
		if (is_piece && why == NULL) {
			mark(MARK_CLEAN_READ);
			raise_index(&r, run->replaced);
		}
	}
	if (why == NULL)
		*index = r.index;
	return why;
}

/* Try each form that the partition has had since index floor, oldest first. */
static const char *
check_forms(const struct reading *r, uint64_t floor, uint64_t *index)
{
	const struct part *p = r->part;
	size_t n = p->runs;
	const char *why;

	while (n > 0 &&
	       (p->run[n - 1].replaced == 0 || p->run[n - 1].replaced > floor))
		n--;
	why = check_entries(*r, n > 0 ? &p->run[n - 1] : NULL, index);
	for (; n < p->runs && why != NULL; n++)
		if (p->run[n].replaced != 0 &&
		    check_entries(*r, &p->run[n], index) == NULL) {
			mark(MARK_CLEAN_DURING_READ);
			why = NULL;
		}
	return why;
}

const char *
topics_check_read(const struct topics *t, unsigned part, uint64_t asked,
    bool is_uncommitted, const struct mp_map *m, uint64_t floor,
    uint64_t *index)
{
	struct reading r = {.topics = t,
	    .part = &t->part[part],
	    .is_uncommitted = is_uncommitted,
	    .asked = asked,
	    .index = floor};
	uint64_t start, stable, written;
	const char *why;

	if (mp_get_u64(m, "start", &start) < 0 ||
	    mp_get_u64(m, "end", &r.end) < 0 ||
	    mp_get(m, "entries", &r.entries) < 0 ||
	    mp_read_array(&r.entries, &r.count) < 0)
		return "an invalid result";
	r.start = start;
	stable = written = r.end;
	(void)mp_opt_u64(m, "stable", &stable);
	(void)mp_opt_u64(m, "written", &written);
	why = topics_check_start(t, part, start, floor);
	if (why != NULL)
		return why;
	if (r.end != (is_uncommitted ? written : stable) ||
	    !topics_check_ends(t, part, start, stable, written, &r.index))
		return "a wrong end or stable offset";
	if (stable < written)
		mark(MARK_STREAM_READ_HELD);
	if (r.count == 0 && asked < r.end)
		return "no entries, although there are records";
	return check_forms(&r, floor, index);
}
