/*
 * streamtrim.c - track the trimmed records that share a segment with live ones.
 */
#include "raftd/fsm/stream/state/streamtrim.h"

#include <sys/param.h>

bool
streamtrim_begins_before(const struct stream_part *p, uint64_t offset)
{
	if (p->marks == 0 || offset == 0)
		return false;
	if (p->mark[0].offset != offset)
		return p->mark[0].offset < offset;
	/* The batch of a piece can begin before its mark. */
	return p->clean.pieces > 0 &&
	       (p->whole_from == 0 || p->mark[0].index < p->whole_from);
}

uint64_t
streamtrim_last_place(const struct stream_part *p)
{
	return p->mark[0].copy != 0 ? p->mark[0].copy : p->mark[0].last;
}

void
streamtrim_note(struct fsm *f, struct stream_part *p, uint64_t before)
{
	/* The retry of a trimmed append can come long after its segment. */
	if (p->skips > 0)
		stream_note_deleted(f, p->skip[p->skips - 1]);
	if (!streamtrim_begins_before(p, p->start))
		return;
	if (p->mark[0].offset < p->start)
		stream_note_deleted(f, streamtrim_last_place(p));
	if (!streamtrim_begins_before(p, before) ||
	    (before == p->blank_start && p->split_end == 0))
		p->trim_index = f->applied;
}

void
streamtrim_note_piece(struct stream_part *p, uint64_t index, bool is_whole)
{
	if (!is_whole)
		p->whole_from = 0;
	else if (p->whole_from == 0)
		p->whole_from = index;
}

static void
survey_part(const struct stream_part *p, uint64_t index, struct fsm_trimmed *t)
{
	if (!streamtrim_begins_before(p, p->start) || p->trim_index > index)
		return;
	/* A compaction can replace a checked segment by a piece. */
	if (p->blank_start != p->start || p->mark[0].copy == 0) {
		t->last = MAX(t->last, streamtrim_last_place(p));
	} else if (p->split_end != 0 && t->split_count++ == 0) {
		t->topic = mp_span(p->topic->name, p->topic->len);
		t->partition = p->number;
		t->split_end = p->split_end;
	}
}

static void
survey_aborts(
    const struct stream_part *p, uint64_t index, struct fsm_trimmed *t)
{
	if (p->txns.aborts == 0)
		return;
	for (const struct stream_mark *m = p->mark + p->clean.pieces;
	     m < p->mark + p->marks && m->index <= index; m++)
		if (m->has_aborted)
			t->last_aborted =
			    MAX(t->last_aborted, MAX(m->copy, m->last));
}

struct fsm_trimmed
streamtrim_survey(const struct fsm *f, uint64_t index)
{
	struct fsm_trimmed t = {.last_carried = f->last_carried};

	for (uint32_t i = 0; i < f->topics; i++)
		for (uint32_t k = 0; k < f->topic[i]->parts; k++) {
			survey_part(f->topic[i]->part[k], index, &t);
			survey_aborts(f->topic[i]->part[k], index, &t);
		}
	return t;
}
