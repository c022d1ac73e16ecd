/*
 * streamblank.c - overwrite dead records in the copy of their segment.
 */
#include "raftd/fsm/stream/streamblank.h"

#include <assert.h>
#include <string.h>
#include <sys/param.h>

#include "raftd/fsm/stream/state/streamtrim.h"
#include "raftd/fsm/stream/streamcopy.h"

/* The head of MessagePack's longest form of bytes, which fits any length. */
#define BIN32 0xc6
#define BIN32_LEN 5

/* A walk through the trimmed records in a copy of the first segment. */
struct walk {
	const struct stream_part *part;
	struct mp_buf *filled; /* has the copy; NULL: only check it */
	bool has_data;	       /* a trimmed record is not filled */
	uint64_t split_end;    /* see stream_part.split_end */
};

static void
visit_bytes(struct walk *w, struct mp_span bytes)
{
	if (w->filled != NULL && bytes.len > 0)
		memset(w->filled->data + (bytes.p - w->filled->data), 0,
		    bytes.len);
	for (size_t i = 0; i < bytes.len && !w->has_data; i++)
		w->has_data = bytes.p[i] != 0;
}

/* Visit the trimmed records of an entry whose first record has this offset. */
static void
visit_entry(struct walk *w, const struct stream_args *a, uint64_t offset)
{
	const uint64_t trimmed = MIN(w->part->start - offset, a->count);
	struct mp_cur values = a->list;
	struct mp_span value;

	if (a->method == STREAM_APPEND_VALUES)
		for (uint64_t i = 0;
		     i < trimmed && mp_read_bytes(&values, &value) == 0; i++)
			visit_bytes(w, value);
	else if (trimmed == a->count)
		visit_bytes(w, a->data);
	else if (a->data.len > 0 && a->aborted == 0)
		w->split_end = offset + a->count;
}

static void
visit_segment(struct walk *w, struct mp_cur c)
{
	const struct stream_mark *m = &w->part->mark[0];
	uint64_t offset = m->offset;
	struct stream_original o;

	while (streamcopy_next(&c, &o) && o.entry.index <= m->last) {
		if (o.entry.index < m->index)
			continue;
		if (o.args.method == STREAM_REWRITE)
			offset = o.args.offset;
		if (offset >= w->part->start)
			return;
		visit_entry(w, &o.args, offset);
		offset += o.args.count;
	}
}

void
streamblank_fill(const struct stream_part *p, struct mp_buf *entries)
{
	struct walk w = {.part = p, .filled = entries};

	if (streamtrim_begins_before(p, p->start))
		visit_segment(&w, mp_cur(entries->data, entries->len));
}

void
streamblank_check(struct fsm *f, struct stream_part *p, struct mp_cur c)
{
	struct walk w = {.part = p};

	if (!streamtrim_begins_before(p, p->start))
		return;
	visit_segment(&w, c);
	if (w.has_data) {
		stream_note_carried(f);
		p->blank_start = 0;
		return;
	}
	/* This replica may have loaded the trim from a snapshot. */
	if (p->blank_start != p->start)
		stream_note_deleted(f, streamtrim_last_place(p));
	p->blank_start = p->start;
	p->split_end = w.split_end;
}

/* ---- aborted records ----------------------------------------------------- */

/*
 * Replace the parameters of an append by those of an aborted one with the same
 * length.  The new options are shorter than those of a transaction.
 */
static void
fill_append(const struct stream_original *o, struct mp_buf *entries)
{
	const struct stream_args *a = &o->args;
	const bool has_time = (a->given & STREAM_HAS_TIME) != 0;
	uint8_t *const params =
	    entries->data + (o->entry.params.p - entries->data);
	struct mp_buf head, options;
	size_t len;

	mp_buf_init(&head);
	mp_put_array(&head, 4);
	mp_put_bin(&head, a->topic.p, a->topic.len);
	mp_put_u64(&head, a->partition);
	mp_buf_init(&options);
	mp_put_map(&options, 2 + (a->count != 1) + has_time);
	mp_put_kv_u64(&options, "restore", 1);
	mp_put_kv_u64(&options, "aborted", 1);
	if (a->count != 1)
		mp_put_kv_u64(&options, "count", a->count);
	if (has_time)
		mp_put_kv_u64(&options, "time", a->time);
	entries->failed |= head.failed || options.failed;
	if (!entries->failed) {
		assert(
		    head.len + BIN32_LEN + options.len <= o->entry.params.len);
		len = o->entry.params.len - head.len - BIN32_LEN - options.len;
		memset(params, 0, o->entry.params.len);
		memcpy(params, head.data, head.len);
		params[head.len] = BIN32;
		for (int i = 1; i < BIN32_LEN; i++)
			params[head.len + BIN32_LEN - i] =
			    (uint8_t)(len >> 8 * (i - 1));
		memcpy(params + head.len + BIN32_LEN + len, options.data,
		    options.len);
	}
	mp_buf_release(&head);
	mp_buf_release(&options);
}

void
streamblank_fill_aborted(const struct stream_part *p,
    const struct stream_mark *m, struct mp_buf *entries)
{
	struct mp_cur c = mp_cur(entries->data, entries->len);
	struct stream_original o;

	for (uint64_t offset = m->offset; streamcopy_next(&c, &o);
	     offset += o.args.count)
		if (streamtxn_is_aborted(p, &o.args, offset))
			fill_append(&o, entries);
}

void
streamblank_check_aborted(
    struct fsm *f, struct stream_mark *m, bool has_aborted)
{
	if (m->has_aborted && !has_aborted)
		stream_note_deleted(f, m->copy != 0 ? m->copy : m->last);
	m->has_aborted = has_aborted;
}
