/*
 * stream_replica.c - find out which old entries the replica of a stream group
 * needs, and which of them its directory lacks.
 */
#include "raftwal/tool/replica/stream_replica.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "raftd/fsm/stream/stream.h"
#include "raftwal/archive/archive_view.h"
#include "raftwal/log/scan.h"
#include "raftwal/tool/replica/snapshot_list.h"

/* ---- the state --------------------------------------------------------- */

struct replay {
	struct fsm *fsm; /* NULL before the group is known */
	uint32_t group;
	uint64_t index, term; /* last entry that the state includes */
	bool is_replaced;     /* the snapshot contradicts the log */
	struct errtext *et;
};

static int
load_state_cb(void *ctx, struct snap_reader *reader)
{
	return stream_ops.load(ctx, snap_read, reader);
}

static int
load_snapshot(struct disk *disk, const struct snap_file *f, struct replay *p)
{
	p->group = f->group;
	p->index = f->index;
	p->term = f->term;
	p->fsm = stream_ops.new(f->group);
	if (p->fsm == NULL)
		return -ENOMEM;
	return snap_load_once(
	    disk, f->path, load_state_cb, p->fsm, NULL, p->et);
}

static int
apply_entry_cb(const struct record *r, void *ctx)
{
	struct fsm_command c = {
	    .index = r->index, .term = r->term, .stamp = r->stamp};
	struct wire_error why = {0};
	struct replay *p = ctx;

	if (!record_is_entry(r->kind))
		return 0;
	p->is_replaced |= r->index == p->index && r->term != p->term;
	if (p->is_replaced || r->index != p->index + 1)
		return 0;
	if (p->fsm == NULL) {
		p->group = r->group;
		p->fsm = stream_ops.new(r->group);
	}
	if (p->fsm == NULL)
		return -ENOMEM;
	if (fsm_run(&stream_ops, p->fsm, &c,
		r->kind == RECORD_COMMAND ? mp_span(r->payload, r->len)
					  : mp_span(NULL, 0),
		NULL, &why) == WIRE_BUG)
		return errtext(p->et, -EPROTO,
		    "cannot apply entry %" PRIu64 ": %.160s", r->index,
		    why.message);
	p->index = r->index;
	p->term = r->term;
	return 0;
}

/* Apply the entries in wal/, and set r->has_state. */
static int
apply_log(struct disk *disk, struct replay *p, struct stream_replica *r)
{
	const struct wal_options opt = {.read_only = true};
	const struct wal_group *group;
	struct wal *wal;
	int error = wal_open(disk, &opt, apply_entry_cb, p, &wal, NULL, p->et);

	if (error < 0)
		return error;
	r->has_state = true;
	if (wal_groups(wal, &group) > 0) {
		r->has_state = group->first <= p->index + 1;
		r->is_damaged = group->damaged;
	}
	wal_close(wal);
	return 0;
}

static int
describe_state(const struct replay *p, struct stream_replica *r)
{
	const struct fsm_term *term;
	const uint32_t terms = stream_ops.log->terms(p->fsm, &term);

	r->needs = stream_ops.log->needs(p->fsm);
	r->log = (struct rebuild_options){.group = p->group, .last = p->index};
	r->log.term = calloc((size_t)terms + 1, sizeof(*r->log.term));
	if (r->log.term == NULL)
		return -ENOMEM;
	r->log.terms = terms;
	for (uint32_t i = 0; i < terms; i++)
		r->log.term[i] =
		    (struct rebuild_term){term[i].first, term[i].term};
	return 0;
}

int
stream_replica_read(
    struct disk *disk, struct stream_replica *r, struct errtext *et)
{
	struct snapshot_list snapshots = {0};
	const struct snap_file *newest;
	struct replay p = {.et = et};
	struct identity id;
	/* Read the base first: a running server advances it with the state. */
	int error = identity_read(disk, &id, et);

	*r = (struct stream_replica){.needs = 1};
	if (error < 0)
		return error;
	r->base = id.kept;
	error = snapshot_list_read(disk, &id, &snapshots, et);
	newest = snapshot_list_find(&snapshots, 0, UINT64_MAX);
	if (error == 0 && newest != NULL)
		error = load_snapshot(disk, newest, &p);
	if (error == 0)
		error = apply_log(disk, &p, r);
	if (error == 0 && r->has_state && p.fsm != NULL)
		error = describe_state(&p, r);
	r->has_base_snapshot =
	    r->base == 0 ||
	    snapshot_list_find(&snapshots, r->base, r->needs - 1) != NULL;
	if (p.fsm != NULL)
		stream_ops.free(p.fsm);
	snapshot_list_release(&snapshots);
	return error;
}

void
stream_replica_release(struct stream_replica *r)
{
	free(r->log.term);
	free(r->gaps.range);
	*r = (struct stream_replica){0};
}

/* ---- gaps -------------------------------------------------------------- */

struct search {
	const struct rebuild_options *log;
	struct entry_ranges found; /* in the order of the files */
};

/* Append the range [from..to] unless it is empty. */
static int
add_range(struct entry_ranges *all, uint64_t from, uint64_t to)
{
	struct entry_range *more;

	if (from > to)
		return 0;
	if (all->count == all->cap) {
		all->cap = all->cap == 0 ? 16 : all->cap * 2;
		more = reallocarray(all->range, all->cap, sizeof(*more));
		if (more == NULL)
			return -ENOMEM;
		all->range = more;
	}
	all->range[all->count++] = (struct entry_range){from, to};
	return 0;
}

/* Note an intact entry, unless a leader has replaced it. */
static int
add_entry_cb(void *ctx, const struct record *r, uint64_t pos,
    const struct scan_batch *b, bool ok)
{
	struct search *s = ctx;
	struct entry_ranges *f = &s->found;

	(void)pos, (void)b;
	if (!ok || !record_is_entry(r->kind) || r->group != s->log->group ||
	    r->index > s->log->last ||
	    r->term != rebuild_term_of(s->log, r->index))
		return 0;
	if (f->count == 0 || f->range[f->count - 1].to + 1 != r->index)
		return add_range(f, r->index, r->index);
	f->range[f->count - 1].to = r->index;
	return 0;
}

static int
compare_ranges(const void *a, const void *b)
{
	const struct entry_range *x = a, *y = b;

	return x->from < y->from ? -1 : x->from > y->from;
}

static int
find_entries(struct disk *disk, struct search *s, struct errtext *et)
{
	static const struct scan_visitor visitor = {.record = add_entry_cb};
	struct archive_view archive = {.under = *disk, .last = UINT64_MAX};
	struct disk all = archive_view_disk(&archive);
	struct scan scan;
	int error = scan_init(&scan, &all, et);

	if (error < 0)
		return error;
	scan.live = true;
	error = scan_run(&scan, &visitor, s, et);
	scan_release(&scan);
	if (s->found.count > 0)
		qsort(s->found.range, s->found.count, sizeof(*s->found.range),
		    compare_ranges);
	return error;
}

/* Add the gap [from..to], in two parts if the state needs only its end. */
static int
add_gap(struct stream_replica *r, uint64_t from, uint64_t to)
{
	int error = 0;

	if (from < r->needs && r->needs <= to) {
		error = add_range(&r->gaps, from, r->needs - 1);
		from = r->needs;
	}
	return error < 0 ? error : add_range(&r->gaps, from, to);
}

int
stream_replica_inspect(
    struct disk *disk, struct stream_replica *r, struct errtext *et)
{
	struct search s = {.log = &r->log};
	struct identity id = {0};
	uint64_t next;
	int error = stream_replica_read(disk, r, et);

	if (error < 0 || !r->has_state)
		return error;
	error = add_range(&r->gaps, r->needs, r->base);
	if (error == 0)
		error = find_entries(disk, &s, et);
	/* Read the base again: a server advances it before it deletes files. */
	if (error == 0)
		error = identity_read(disk, &id, et);
	next = id.kept + 1;
	for (size_t i = 0; i < s.found.count && error == 0; i++) {
		error = add_gap(r, next, s.found.range[i].from - 1);
		if (s.found.range[i].to >= next)
			next = s.found.range[i].to + 1;
	}
	free(s.found.range);
	return error < 0 ? error : add_gap(r, next, r->log.last);
}
