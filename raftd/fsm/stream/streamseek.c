/*
 * streamseek.c - which entries a scan needs next.
 */
#include "raftd/fsm/stream/streamseek.h"

#include "raftd/fsm/stream/streamstate.h"

/*
 * Skip the log between two segments.  If the scan is before the first segment,
 * its records may have been removed.  The scan then stays where it is, so that
 * streamscan_take() notices the removal.
 */
static void
seek_segment(const struct stream_part *p, struct fsm_scan *s)
{
	const struct stream_mark *m;

	if (p->marks == p->clean.pieces)
		return;
	m = stream_mark_at(p, s->index);
	if (s->index > m->last && m + 1 < p->mark + p->marks)
		s->index = m[1].index;
}

struct fsm_need
streamseek(
    const struct fsm *f, struct fsm_scan *s, const struct mp_buf *entries)
{
	const struct stream_part *p =
	    stream_part(stream_topic(f, s->topic), s->partition);
	struct fsm_need need = {.is_appends = s->method != STREAM_REWRITE,
	    .topic = s->topic,
	    .partition = s->partition};

	if (entries->len < s->bytes_max)
		need.bytes = s->bytes_max - entries->len;
	/* A scan of pieces or copies jumps in streamscan_take(). */
	if (need.is_appends && p != NULL && p->born == s->born)
		seek_segment(p, s);
	return need;
}
