/*
 * record_clock.c - find the time of day of an entry.
 */
#include "raftwal/tool/show/record_clock.h"

#include <errno.h>

#include "raftd/fsm/fsm.h"
#include "raftwal/log/skim.h"
#include "raftwal/snapshot/snapshot.h"

/* Return true if the record has a clock note, see raftwal(5). */
static bool
read_note(const struct record *r, uint64_t *wall_ms)
{
	struct fsm_command c = {.index = r->index};
	struct mp_cur cur;

	if (r->kind != RECORD_COMMAND || r->payload == NULL)
		return false;
	cur = mp_cur(r->payload, r->len);
	return mp_read_bytes(&cur, &c.method) == 0 &&
	       mp_read_raw(&cur, &c.params) == 0 && fsm_read_clock(&c, wall_ms);
}

int
record_clock_search_cb(const struct record *r, void *clock)
{
	struct record_clock *c = clock;
	uint64_t wall_ms;

	c->group = r->group;
	if (!read_note(r, &wall_ms))
		return 0;
	c->first_note = r->index;
	return -ECANCELED;
}

/* Take the clock from the newest snapshot before the first note. */
void
record_clock_begin(struct record_clock *c, struct disk *disk)
{
	struct snap_file file[SNAP_FILES_MAX];
	struct errtext et = {""};
	struct snap_meta m;
	struct snap_sum sum;
	const int count = snap_list(disk, c->group, file, SNAP_FILES_MAX);

	for (int i = 0; i < count && !c->is_known; i++) {
		if ((c->first_note != 0 && file[i].index >= c->first_note) ||
		    snap_peek(disk, file[i].path, &m, &sum, &et) < 0)
			continue;
		c->is_known = true;
		c->snapshot = file[i].index;
		c->ahead_ms = m.created_ms - m.stamp;
	}
}

void
record_clock_read(struct record_clock *c, const struct record *r)
{
	uint64_t wall_ms;

	if (!read_note(r, &wall_ms))
		return;
	c->is_known = true;
	c->ahead_ms = wall_ms - r->stamp;
}

struct earlier_notes {
	struct record_clock clock; /* from the last note of a segment */
	uint64_t first;		   /* index of the segment's first entry */
};

static int
read_earlier_cb(void *ctx, const struct record *r, uint64_t,
    const struct scan_batch *, bool)
{
	struct earlier_notes *e = ctx;

	if (e->first == 0 && record_is_entry(r->kind))
		e->first = r->index;
	record_clock_read(&e->clock, r);
	return 0;
}

int
record_clock_skip(struct record_clock *c, struct disk *disk, uint64_t segment)
{
	static const struct scan_visitor visitor = {.record = read_earlier_cb};
	struct errtext et = {""};
	struct scan scan;
	int error = scan_init(&scan, disk, &et);

	for (size_t i = scan.count; i-- > 0 && error == 0;) {
		struct earlier_notes e = {};

		if (scan.segments[i].number >= segment)
			continue;
		error = skim_segment(&scan, i, &visitor, &e);
		if (e.clock.is_known) {
			c->is_known = true;
			c->ahead_ms = e.clock.ahead_ms;
		}
		if (e.clock.is_known ||
		    (e.first != 0 && e.first <= c->snapshot))
			break;
	}
	scan_release(&scan);
	return error;
}

uint64_t
record_clock_ms(const struct record_clock *c, const struct record *r)
{
	return c->is_known && r->stamp != 0 && record_is_entry(r->kind)
		   ? r->stamp + c->ahead_ms
		   : 0;
}
