/*
 * streamcopy.c - apply the entries that copy old segments.
 */
#include "raftd/fsm/stream/streamcopy.h"

#include "raftd/fsm/stream/state/streammerge.h"
#include "raftd/fsm/stream/streamblank.h"
#include "raftd/fsm/stream/streammethods.h"

/* ---- places in the log --------------------------------------------------- */

struct stream_list
streamcopy_list(const struct stream_part *p, enum stream_list_kind kind)
{
	const uint32_t pieces = p->clean.pieces;
	const struct stream_run *r = &p->run;

	if (p->marks == 0)
		return (struct stream_list){.kind = kind};
	if (kind == LIST_PIECES)
		return (struct stream_list){kind, p->mark, p->mark + pieces,
		    pieces < p->marks ? p->mark[pieces].sum : p->sum};
	if (kind == LIST_DIRTY)
		return (struct stream_list){
		    kind, p->mark + pieces, p->mark + p->marks, p->sum};
	/* A run whose whole range was deleted installs no pieces. */
	if (r->pieces == 0 || p->mark[0].offset >= r->end)
		return (struct stream_list){.kind = kind};
	return (struct stream_list){
	    kind, r->piece, r->piece + r->pieces, r->sum};
}

/* Return the lower of `index` and the first entry that a list needs. */
static uint64_t
lower_to_list(uint64_t index, struct stream_list list)
{
	for (const struct stream_mark *m = list.mark; m != list.end; m++) {
		if (streamcopy_place(m) < index)
			index = streamcopy_place(m);
		if (m->copy == 0)
			break;
	}
	return index;
}

uint64_t
stream_first_needed(const struct fsm *f)
{
	uint64_t index = f->applied + 1;

	for (uint32_t i = 0; i < f->topics; i++)
		for (uint32_t k = 0; k < f->topic[i]->parts; k++)
			for (int kind = 0; kind < LIST_KINDS; kind++)
				index = lower_to_list(
				    index, streamcopy_list(
					       f->topic[i]->part[k], kind));
	return index;
}

/* Return the segment whose original entries surround an index, or NULL. */
static struct stream_mark *
search_list(const struct stream_list *list, uint64_t index)
{
	struct stream_mark *low = list->mark, *high = list->end;

	while (low != high) {
		struct stream_mark *mid = low + (high - low) / 2;

		if (index < mid->index)
			high = mid;
		else if (index > mid->last)
			low = mid + 1;
		else
			return mid;
	}
	return NULL;
}

struct stream_mark *
streamcopy_find(const struct stream_part *p, const struct stream_original *o,
    struct stream_list *list)
{
	const uint64_t index = o->entry.index;
	struct stream_mark *m;

	if (p == NULL || stream_is_skipped(p, index))
		return NULL;
	if (o->args.method != STREAM_REWRITE) {
		*list = streamcopy_list(p, LIST_DIRTY);
		return search_list(list, index);
	}
	*list = streamcopy_list(p, LIST_PIECES);
	m = search_list(list, index);
	if (m != NULL)
		return m;
	*list = streamcopy_list(p, LIST_RUN);
	return search_list(list, index);
}

/* ---- the contents of a copy ---------------------------------------------- */

bool
streamcopy_parse(struct stream_original *o)
{
	return streammethods_read(o->entry.method, o->entry.params, NULL,
		   &o->args, NULL) == WIRE_OK &&
	       (o->args.method & (STREAM_APPEND_VALUES | STREAM_APPEND_DATA |
				     STREAM_REWRITE)) != 0;
}

static bool
read_head(struct mp_cur *c, struct mp_span *topic, uint64_t *partition)
{
	uint32_t count;

	return mp_read_array(c, &count) == 0 && count == 3 &&
	       mp_read_bytes(c, topic) == 0 && mp_read_u64(c, partition) == 0 &&
	       mp_read_array(c, &count) == 0;
}

bool
streamcopy_open(const struct fsm_command *c, struct mp_cur *cur)
{
	struct mp_span topic;
	uint64_t partition;

	*cur = mp_cur_span(c->params);
	return mp_span_eq(c->method, STREAM_COPY) &&
	       read_head(cur, &topic, &partition);
}

bool
streamcopy_next(struct mp_cur *c, struct stream_original *o)
{
	uint32_t count;

	o->entry = (struct fsm_command){.index = 0};
	return mp_read_array(c, &count) == 0 && count == 4 &&
	       mp_read_u64(c, &o->entry.index) == 0 &&
	       mp_read_u64(c, &o->entry.stamp) == 0 &&
	       mp_read_bytes(c, &o->entry.method) == 0 &&
	       mp_read_raw(c, &o->entry.params) == 0 && streamcopy_parse(o);
}

/* ---- applying ------------------------------------------------------------ */

/* The part of a segment that a copy has contained so far. */
struct progress {
	struct stream_mark *mark; /* NULL: the copy is not valid */
	uint64_t bytes, records;
	bool has_aborted;
	struct mp_cur entries; /* of the whole copy */
};

static void
use_copy(struct fsm *f, struct stream_part *p, const struct stream_list *list,
    const struct progress *seen)
{
	struct stream_mark *m = seen->mark;
	uint64_t n[] = {p->chain, f->applied, m->index};

	if (list->kind == LIST_DIRTY &&
	    seen->bytes != streamcopy_bytes(list, m))
		return;
	if (m != list->mark && m[-1].copy == 0)
		return;
	if (m == p->mark)
		streamblank_check(f, p, seen->entries);
	streamblank_check_aborted(f, m, seen->has_aborted);
	m->copy = f->applied;
	m->records = seen->records;
	m->is_wide = false;
	p->chain = digest_of_u64(n, sizeof(n) / sizeof(n[0])).lo;
	f->last_copy = f->applied;
}

static void
apply_copy(struct fsm *f, struct mp_cur c)
{
	struct progress seen = {.mark = NULL};
	uint64_t partition, before = 0;
	uint32_t from = 0, to = 0; /* dirty marks that the copy contains */
	struct stream_original o;
	struct stream_list list;
	struct stream_mark *m;
	struct stream_part *p;
	struct mp_span topic;

	if (!read_head(&c, &topic, &partition))
		return;
	p = stream_part(stream_topic(f, topic), partition);
	if (p == NULL) {
		stream_note_carried(f);
		return;
	}
	streamimage_pack(p->chunk);
	seen.entries = c;
	while (streamcopy_next(&c, &o) && o.entry.index > before &&
	       o.args.partition == partition &&
	       mp_span_compare(o.args.topic, topic) == 0) {
		before = o.entry.index;
		m = streamcopy_find(p, &o, &list);
		if (m != NULL && m->index == o.entry.index)
			seen = (struct progress){
			    .mark = m, .entries = seen.entries};
		if (m == NULL || m != seen.mark) {
			stream_note_carried(f);
			seen.mark = NULL;
			continue;
		}
		if (list.kind == LIST_DIRTY) {
			from = to == 0 ? (uint32_t)(m - p->mark) : from;
			to = (uint32_t)(m - p->mark) + 1;
		}
		seen.has_aborted |=
		    streamtxn_is_aborted(p, &o.args, m->offset + seen.records);
		seen.bytes += o.entry.params.len + ENTRY_EXTRA;
		seen.records += o.args.count;
		if (o.entry.index == m->last)
			use_copy(f, p, &list, &seen);
	}
	if (to > from)
		streammerge_copied(f, p, from, to);
	stream_update_digest(f, p);
}

static void
apply_seal(struct fsm *f, struct mp_cur c)
{
	uint64_t index;
	uint32_t count;

	if (mp_read_array(&c, &count) == 0 && mp_read_u64(&c, &index) == 0 &&
	    index > f->sealed && index <= f->applied)
		f->sealed = index;
}

bool
streamcopy_apply(struct fsm *f, const struct fsm_command *c)
{
	if (mp_span_eq(c->method, STREAM_COPY))
		apply_copy(f, mp_cur_span(c->params));
	else if (mp_span_eq(c->method, STREAM_SEAL))
		apply_seal(f, mp_cur_span(c->params));
	else
		return false;
	return true;
}
