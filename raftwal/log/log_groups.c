/*
 * log_groups.c - the state of each group in the log, and the positions of its
 * entries.
 */
#include "raftwal/log/log_groups.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/compare.h"
#include "raftwal/file/bytes.h"

#define KNOWN_NOTHING UINT64_MAX /* in a damage note: last index unknown */

void
groups_release(struct groups *gs)
{
	for (size_t i = 0; i < gs->count; i++)
		positions_release(&gs->log[i].places);
	free(gs->pub);
	free(gs->log);
	memset(gs, 0, sizeof(*gs));
}

void
groups_tighten(struct groups *gs)
{
	for (size_t i = 0; i < gs->count; i++) {
		const struct wal_group *g = &gs->pub[i];

		positions_tighten(&gs->log[i].places, g->last + 1 - g->first);
	}
}

/* Return the array position of the first group whose number is >= `group`. */
static size_t
lower_bound(const struct groups *gs, uint32_t group)
{
	size_t lo = 0, hi = gs->count;

	while (lo < hi) {
		size_t mid = lo + (hi - lo) / 2;

		if (gs->pub[mid].group < group)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo;
}

int
groups_find(struct groups *gs, uint32_t group, size_t *i)
{
	size_t at = gs->last_found;

	if (at >= gs->count || gs->pub[at].group != group)
		at = lower_bound(gs, group);
	if (at >= gs->count || gs->pub[at].group != group)
		return -ENOENT;
	gs->last_found = at;
	*i = at;
	return 0;
}

static int
extend_arrays(struct groups *gs)
{
	size_t cap = gs->cap == 0 ? 8 : gs->cap * 2;
	struct wal_group *pub;
	struct group_log *log;

	pub = reallocarray(gs->pub, cap, sizeof(*pub));
	if (pub == NULL)
		return -ENOMEM;
	gs->pub = pub;
	log = reallocarray(gs->log, cap, sizeof(*log));
	if (log == NULL)
		return -ENOMEM;
	gs->log = log;
	gs->cap = cap;
	return 0;
}

int
groups_get(struct groups *gs, uint32_t group, size_t *i)
{
	size_t at;
	int error;

	if (groups_find(gs, group, i) == 0)
		return 0;
	if (gs->count == gs->cap && (error = extend_arrays(gs)) < 0)
		return error;
	at = lower_bound(gs, group);
	memmove(gs->pub + at + 1, gs->pub + at,
	    (gs->count - at) * sizeof(*gs->pub));
	memmove(gs->log + at + 1, gs->log + at,
	    (gs->count - at) * sizeof(*gs->log));
	gs->count++;
	memset(&gs->pub[at], 0, sizeof(gs->pub[at]));
	memset(&gs->log[at], 0, sizeof(gs->log[at]));
	gs->pub[at].group = group;
	gs->pub[at].first = 1;
	gs->last_found = at;
	*i = at;
	return 0;
}

static bool
is_start(const struct record *r)
{
	return (r->kind == RECORD_START || r->kind == RECORD_RESET) &&
	       r->len >= 8;
}

static int
check_start(struct group_log *l, const struct record *r)
{
	uint64_t prev = get_le64(r->payload);

	if (prev == UINT64_MAX || (r->kind == RECORD_START &&
				      (prev + 1 < l->first || prev > l->tail)))
		return -EINVAL;
	l->first = prev + 1;
	if (r->kind == RECORD_RESET)
		l->tail = prev;
	return 0;
}

int
groups_admit(struct groups *gs, const struct record *r, uint64_t admission)
{
	struct group_log *l;
	struct wal_group *g;
	size_t i;
	int error;

	error = groups_get(gs, r->group, &i);
	if (error < 0)
		return error;
	l = &gs->log[i];
	g = &gs->pub[i];
	if (l->admission != admission) {
		l->admission = admission;
		l->first = g->first;
		l->tail = g->last;
		l->entries = 0;
	}
	if (is_start(r))
		return check_start(l, r);
	if (!record_is_entry(r->kind))
		return 0;
	if (r->index < l->first || r->index - 1 > l->tail)
		return -EINVAL;
	l->tail = r->index;
	return positions_reserve(&l->places, r->index - l->first, ++l->entries);
}

static void
clear_damage(struct wal_group *g, struct group_log *l)
{
	l->hole = false;
	l->suspect = false;
	l->noted = false;
	l->lost_after_note = false;
	l->known = g->last;
}

/*
 * Check whether the last known entry really precedes r, because a lost record
 * may have replaced that entry.  If the entry has the same term as r, it was
 * not replaced: a replacement would have a higher term, and terms never
 * decrease along a log (section 5.3 of the Raft paper).
 */
static bool
continues_log(const struct wal_group *g, const struct group_log *l,
    const struct record *r)
{
	if (!l->suspect || !l->lost_after_note || r->index == g->first)
		return true;
	return r->index - 1 == g->last && r->term == l->last_term;
}

/*
 * Guess the first index of a group if the first segments of the log were
 * deleted.  Until a RECORD_START is read, use the index of the first entry that
 * was found.
 */
static void
guess_first(struct wal_group *g, struct group_log *l, uint64_t index)
{
	/* A gap between the START and this entry means that the START is
	 * outdated. */
	if (l->start_only && index > g->last + 1) {
		l->started = false;
		l->first_known = false;
	}
	l->start_only = false;
	if (l->started || (l->first_known && index >= g->first) || index == 0)
		return;
	l->first_known = true;
	g->first = index;
	g->last = index - 1;
	g->prev_term = 0; /* it can be from the outdated START */
}

/*
 * Mark the group as intact if the entry r proves that no entry is missing.
 *
 * A server that restarts with missing entries writes a damage note
 * (RECORD_DAMAGE).  After such a note, the group is intact only if r's index is
 * at least the note's index, or if r's term is higher than the note's term.
 *
 * Without a note, the server had all earlier entries in memory when it wrote r.
 * The log is then complete if r directly follows the previous entry.
 */
static void
check_repaired(struct wal_group *g, struct group_log *l, const struct record *r)
{
	if (!l->noted || r->term > l->note_term ||
	    (l->note_known != KNOWN_NOTHING && r->index >= l->note_known))
		clear_damage(g, l);
}

/* Return true if r is an entry with an index below the first needed index. */
static bool
is_early_entry(const struct group_log *l, const struct record *r)
{
	return record_is_entry(r->kind) && r->index != 0 &&
	       r->index <= l->floor;
}

/*
 * Process an entry with an index below the first needed index.  The entry is
 * not stored.  It still invalidates all entries read so far, because they have
 * higher indexes.
 */
static void
add_early_entry(
    struct wal_group *g, struct group_log *l, const struct record *r)
{
	l->term_max = max_u64(l->term_max, r->term);
	g->last = l->floor;
	l->last_term = r->index == l->floor ? r->term : 0;
	check_repaired(g, l, r);
}

static int
add_entry(struct wal_group *g, struct group_log *l, const struct record *r,
    uint64_t pos)
{
	int error;

	if (r->index < g->first)
		return -EINVAL;
	l->term_max = max_u64(l->term_max, r->term);
	l->known = max_u64(l->known, r->index);
	if (r->index - 1 > g->last || !continues_log(g, l, r)) {
		if (r->index <= g->last) {
			g->last = r->index - 1;
			l->last_term = 0;
		}
		l->hole = true;
		l->lost_after_note = true;
		return 1;
	}
	error = positions_reserve(&l->places, r->index - g->first, 1);
	if (error < 0)
		return error;
	positions_put(&l->places, r->index - g->first, pos);
	g->last = r->index;
	l->last_term = r->term;
	check_repaired(g, l, r);
	return 0;
}

static void
set_state(struct wal_group *g, struct group_log *l, uint64_t term,
    uint64_t vote, uint64_t pos, uint64_t sequence)
{
	g->term = term;
	g->vote = vote;
	l->term_max = max_u64(l->term_max, term);
	l->state_seq = sequence;
	l->state_pos = pos;
}

static void
set_note(
    struct wal_group *g, struct group_log *l, uint64_t known, uint64_t term)
{
	if (known == 0) {
		clear_damage(g, l);
		return;
	}
	l->noted = true;
	l->lost_after_note = false;
	l->note_known = known;
	l->note_term = term;
	l->term_max = max_u64(l->term_max, term);
	if (known != KNOWN_NOTHING)
		l->known = max_u64(l->known, known);
}

/*
 * Return true if a RECORD_START or RECORD_RESET makes a damaged group intact
 * again.
 */
static bool
start_repairs(
    const struct group_log *l, uint64_t prev, uint64_t term, bool reset)
{
	if (!reset && (l->known > prev || l->suspect))
		return false;
	return !l->noted || term > l->note_term ||
	       (l->note_known != KNOWN_NOTHING && prev >= l->note_known);
}

static void
set_start(struct wal_group *g, struct group_log *l, const struct record *r,
    uint64_t pos)
{
	uint64_t prev = get_le64(r->payload);
	bool reset = r->kind == RECORD_RESET;

	if (prev == UINT64_MAX)
		return;
	l->start_max = max_u64(l->start_max, prev);
	if (prev < l->floor) {
		if (!reset)
			return;
		g->last = l->floor;
		l->last_term = 0;
		if (start_repairs(l, prev, r->term, true))
			clear_damage(g, l);
		return;
	}
	/* Ignore an outdated START: the entries that followed its index were
	 * deleted when a later START was written. */
	if (!reset && l->first_known && !l->started && prev + 1 < g->first)
		return;
	if (!reset && prev <= g->last && prev + 1 >= g->first) {
		if (g->last > prev)
			positions_drop(
			    &l->places, prev + 1 - g->first, g->last - prev);
	} else {
		g->last = prev;
		l->last_term = r->term;
	}
	g->first = prev + 1;
	g->prev_term = r->term;
	/* Only an entry or a RESET shows how far the log reached.  A START does
	 * not, even if it is repeated. */
	if (reset)
		l->start_only = false;
	else if (!l->first_known)
		l->start_only = true;
	l->first_known = true;
	l->started = true;
	l->start_pos = pos;
	if (start_repairs(l, prev, r->term, reset))
		clear_damage(g, l);
}

int
groups_record(
    struct groups *gs, const struct record *r, uint64_t pos, uint64_t sequence)
{
	struct wal_group *g;
	struct group_log *l;
	size_t i;
	int error;

	error = groups_get(gs, r->group, &i);
	if (error < 0)
		return error;
	g = &gs->pub[i];
	l = &gs->log[i];
	if (is_early_entry(l, r)) {
		add_early_entry(g, l, r);
		return 0;
	}
	if (record_is_entry(r->kind)) {
		if (gs->first_deleted)
			guess_first(g, l, r->index);
		return add_entry(g, l, r, pos);
	}
	if (r->kind == RECORD_STATE && r->len == 8)
		set_state(g, l, r->term, get_le64(r->payload), pos, sequence);
	else if (r->kind == RECORD_DAMAGE && r->len == 8)
		set_note(g, l, get_le64(r->payload), r->term);
	else if (is_start(r))
		set_start(g, l, r, pos);
	return 0;
}

int
groups_lost_record(struct groups *gs, const struct record *r, uint64_t sequence)
{
	struct wal_group *g;
	struct group_log *l;
	size_t i;
	int error;

	(void)sequence;
	error = groups_get(gs, r->group, &i);
	if (error < 0)
		return error;
	g = &gs->pub[i];
	l = &gs->log[i];
	if (is_early_entry(l, r)) {
		g->last = l->floor;
		l->last_term = 0;
		return 0;
	}
	if (gs->first_deleted && record_is_entry(r->kind))
		guess_first(g, l, r->index);
	if (!record_is_entry(r->kind) || r->index < g->first)
		return 0;
	l->term_max = max_u64(l->term_max, r->term);
	l->known = max_u64(l->known, r->index);
	/* The lost entry replaced all entries with the same or a higher
	 * index. */
	if (r->index <= g->last) {
		g->last = r->index - 1;
		l->last_term = 0;
	}
	l->hole = true;
	l->lost_after_note = true;
	return 0;
}

void
groups_lost_batches(struct groups *gs, uint64_t last_sequence, bool state_lost)
{
	for (size_t i = 0; i < gs->count; i++) {
		gs->log[i].suspect = true;
		gs->log[i].lost_after_note = true;
	}
	if (state_lost) {
		gs->lost_state = true;
		gs->lost_state_seq = max_u64(gs->lost_state_seq, last_sequence);
	}
}

bool
groups_need_second_scan(struct groups *gs)
{
	bool damaged = false;

	for (size_t i = 0; i < gs->count; i++)
		damaged |= (gs->log[i].hole || gs->log[i].suspect) &&
			   gs->log[i].started && gs->pub[i].first > 1;
	if (!damaged || gs->second_scan)
		return false;
	gs->second_scan = true;
	gs->lost_state = false;
	gs->lost_state_seq = 0;
	for (size_t i = 0; i < gs->count; i++) {
		struct wal_group *g = &gs->pub[i];
		struct group_log *l = &gs->log[i];
		/* If the last START has a lower index than an earlier one, make
		 * no assumption about the beginning of the log. */
		bool known = l->started && l->start_max == g->first - 1;
		uint64_t floor = known ? l->start_max : 0;

		*g = (struct wal_group){
		    .group = g->group, .first = floor + 1, .last = floor};
		*l = (struct group_log){.places = l->places,
		    .floor = floor,
		    .first_known = floor > 0};
	}
	return true;
}

void
groups_find_damage(struct groups *gs)
{
	for (size_t i = 0; i < gs->count; i++) {
		const struct group_log *l = &gs->log[i];
		struct wal_group *g = &gs->pub[i];

		g->damaged = l->hole || l->suspect || l->noted ||
			     (gs->first_deleted && !l->started);
		g->last_known =
		    g->damaged ? max_u64(l->known, g->last) : g->last;
	}
}

bool
groups_state_lost(const struct groups *gs)
{
	if (gs->first_deleted)
		for (size_t i = 0; i < gs->count; i++)
			if (gs->log[i].state_seq == 0)
				return true;
	if (gs->first_deleted && gs->count == 0)
		return true;
	if (!gs->lost_state)
		return false;
	/* A group that lost all its records does not appear in `gs`.  If `gs`
	 * has no groups, hard state may therefore have been lost. */
	if (gs->count == 0)
		return true;
	for (size_t i = 0; i < gs->count; i++)
		if (gs->log[i].state_seq <= gs->lost_state_seq)
			return true;
	return false;
}

bool
groups_is_in_force(struct groups *gs, const struct record *r, uint64_t pos)
{
	const struct wal_group *g;
	size_t i;

	if (groups_find(gs, r->group, &i) < 0)
		return false;
	g = &gs->pub[i];
	if (record_is_entry(r->kind))
		return r->index >= g->first && r->index <= g->last &&
		       positions_get(&gs->log[i].places, r->index - g->first) ==
			   pos;
	if (r->kind == RECORD_STATE)
		return gs->log[i].state_seq != 0 && gs->log[i].state_pos == pos;
	if (r->kind == RECORD_START || r->kind == RECORD_RESET)
		return gs->log[i].started && gs->log[i].start_pos == pos;
	return true;
}

bool
groups_damage_note(
    const struct groups *gs, size_t i, struct record *r, uint64_t *last_known)
{
	const struct group_log *l = &gs->log[i];
	const struct wal_group *g = &gs->pub[i];
	bool vague = l->suspect || (l->noted && l->note_known == KNOWN_NOTHING);
	uint64_t term = max_u64(l->term_max, g->term);

	if (!g->damaged)
		return false;
	memset(r, 0, sizeof(*r));
	r->group = g->group;
	r->kind = RECORD_DAMAGE;
	r->len = 8;
	r->term = term;
	*last_known = vague ? KNOWN_NOTHING : g->last_known;
	/* Keep the existing note unless more data was lost after it.  Entries
	 * after the note are part of the repair, and must not raise the index
	 * or term that the repair has to reach. */
	return !l->noted || l->lost_after_note;
}

static_assert(
    WAL_SEGMENT_SIZE_MAX / RECORD_ALIGN < (UINT64_C(1) << POS_OFFSET_BITS),
    "an offset fits");
