/*
 * erase_records.c - how the removal of deleted data differs in a stream group.
 */
#include "raftd/host/records/copies/erase_records.h"

#include <sys/param.h>

#include "raftd/host/log/log.h"
#include "raftd/host/records/copies/copy_forward.h"
#include "raftd/host/records/copies/log_sizes.h"
#include "raftd/host/records/records.h"
#include "raftd/host/records/retain_log.h"
#include "raftd/host/records/retains.h"

#define STREAM_PERIODS 7
/* Copies per period, in multiples of the size between snapshots: 2 GB. */
#define COPIES_PER_PERIOD 32
#define ASKED_TIMEOUTS 4	 /* a peer repeats its question after each */
#define OVERHEAD_PART 8		 /* of the copies, for headers and padding */
#define PIECE_BYTES (512 * 1024) /* can stay unused at the end of a segment */
#define SLACK_SEGMENTS 2	 /* above the reserve */
/* Rounds begin only early in a turn, so that their effect is known in time. */
#define TURN_MS 5000
#define TURN_OPEN_MS 2500

unsigned
retain_erase_periods(const struct host *h)
{
	return retains(h) ? STREAM_PERIODS : 1;
}

uint64_t
retain_copy_periods(const struct host *h, uint64_t index)
{
	const uint64_t size =
	    MAX(h->opt.snapshot_bytes, h->opt.wal_segment_size);

	if (!retains(h))
		return 0;
	return h->ops->copy->survey(h->fsm, index + 1).bytes /
	       (COPIES_PER_PERIOD * size);
}

bool
retain_suspects_deletions(const struct host *h)
{
	return !retains(h) || h->ops->copy->has_removed(h->fsm);
}

bool
retain_may_remove(const struct host *h, struct mp_span method)
{
	return h->ops->copy->removes(method);
}

bool
retain_search_segment(struct host *h, uint64_t index)
{
	struct job *j =
	    retains(h) ? host_new_job(h, JOB_FIND_NEXT_SEGMENT) : NULL;

	if (j == NULL)
		return false;
	j->stream_log = h->records.stream_log;
	j->from = index;
	host_submit_job(h, j);
	return true;
}

/* Wait for the copies, because a start cannot use an older snapshot later. */
bool
retain_prepare_cut(struct host *h, uint64_t index)
{
	if (!retains(h))
		return true;
	h->records.erase.base = index;
	return index <= h->st.durable && index < h->ops->log->needs(h->fsm);
}

uint64_t
retain_bytes_to_copy(const struct host *h)
{
	const uint64_t base = h->records.erase.base;

	return retains(h) && base != 0
		   ? h->ops->copy->survey(h->fsm, base + 1).bytes
		   : 0;
}

/* Only a later entry shows where an archived segment ends. */
bool
retain_has_cut(const struct host *h, uint64_t index)
{
	return h->st.first > index && (!retains(h) || h->st.durable > index);
}

/* ---- the room of this replica -------------------------------------------- */

static uint64_t
subtract(uint64_t a, uint64_t b)
{
	return a - MIN(a, b);
}

/* Return the space for the copies that let the base advance again. */
static uint64_t
get_need(const struct host *h)
{
	const uint64_t stop = retain_next_stop(h, h->ops->log->needs(h->fsm));
	const uint64_t bytes = h->ops->copy->survey(h->fsm, stop).bytes;

	/* With too low an estimate, a group could stop halfway. */
	return bytes + bytes / OVERHEAD_PART +
	       bytes / MAX(h->opt.wal_segment_size / PIECE_BYTES, 2);
}

/*
 * Count the unused part of the current segment as free.  The result then stays
 * the same while the group copies, although the log grows by whole segments.
 */
static uint64_t
measure_spare(const struct host *h)
{
	const struct log_space *s = &h->log.space;
	const uint64_t own =
	    pressure_reserve(h) + SLACK_SEGMENTS * wal_segment_size(h->wal);
	/* Up to one allocated segment counts as free. */
	const uint64_t kept =
	    s->is_archive_apart ? own : MAX(own, s->margin + s->margin_segment);

	if (s->is_short || (s->is_unmeasured && s->log_bytes == 0))
		return 0;
	if (s->log_bytes == 0)
		return INT64_MAX;
	return subtract(MIN(retain_free_bytes(h), INT64_MAX) + s->unused,
	    kept + get_need(h));
}

/* Return true if the disk of the log has the reserve of a stream group. */
static bool
may_take_reserve(const struct host *h)
{
	const struct log_space *s = &h->log.space;

	return (s->stream_groups != 0 || h->group.notice.stream_groups != 0) &&
	       s->log_bytes != 0 && !s->is_archive_apart;
}

/* The margin covers one segment, but all groups may begin one at once. */
bool
erase_room_allows_start(const struct host *h, uint64_t snapshot_bytes)
{
	const struct log_space *s = &h->log.space;
	const uint64_t others =
	    subtract(MAX(s->groups, h->group.notice.groups), 1);

	return !may_take_reserve(h) ||
	       s->free_bytes >=
		   s->margin + others * s->margin_segment + snapshot_bytes;
}

bool
erase_room_is_recent(const struct host *h)
{
	return !h->log.space.is_unmeasured ||
	       (h->log.space.log_bytes != 0 && !may_take_reserve(h));
}

void
erase_room_turn(struct host *h, const struct log_sizes *sizes)
{
	struct erase_room *r = &h->records.erase_room;
	const bool is_asked =
	    r->asked_ns != 0 &&
	    h->now.mono_ns - r->asked_ns < ASKED_TIMEOUTS * h->opt.election_ns;

	r->sizes = sizes;
	if (!r->wants_copies && h->records.erase.base == 0 && !is_asked) {
		r->next_ns = 0;
		r->is_known = false;
	} else if (r->next_ns == 0) {
		/* The disk was rarely measured so far. */
		r->next_ns = h->now.mono_ns + 2 * ERASE_ROOM_NS;
	} else if (h->now.mono_ns >= r->next_ns) {
		r->next_ns = h->now.mono_ns + ERASE_ROOM_NS;
		r->spare = measure_spare(h);
		r->is_known = true;
	}
}

/* ---- the room of the members --------------------------------------------- */

static uint64_t
get_server(const struct host *h, uint64_t member)
{
	const struct replica_place *place =
	    replica_set_find_member(&h->group.notice.set, member);

	return place != NULL ? place->server : member;
}

/* Use the room for moves if the member is down. */
static uint64_t
estimate_spare(const struct host *h, uint64_t member)
{
	const struct group_notice *n = &h->group.notice;

	for (unsigned i = 0; i < n->servers; i++)
		if (n->knows_room[i] &&
		    n->server[i].id == get_server(h, member))
			return subtract(n->room[i], get_need(h));
	return UINT64_MAX;
}

static bool
is_silent(const struct host *h, const struct peer *p)
{
	return p == NULL || p->heard_ns == 0 ||
	       h->now.mono_ns - p->heard_ns > h->opt.election_ns;
}

/*
 * Return the size of the entries that a member has yet to store.  Assume that
 * its replicas of the other stream groups lag as much.
 */
static uint64_t
get_lag(const struct host *h, const struct peer *p)
{
	/* If its position is unknown, the member may lack the whole log. */
	const uint64_t next = MAX(members_match(h, p->id) + 1, h->st.first);

	return sizes_between(
		   h->records.erase_room.sizes, next, h->applied + 1) *
	       MAX(h->group.notice.stream_groups, 1);
}

/* Another group may write two rounds and begin a segment before that shows. */
static bool
needs_turns(const struct host *h, uint64_t spare)
{
	return spare / (2 * (uint64_t)ROUND_BYTES + h->opt.wal_segment_size) <
	       subtract(h->group.notice.stream_groups, 1);
}

/*
 * Return the spare room of a member.  An unknown room counts as 0 if the member
 * is silent, and otherwise as UINT64_MAX, because awaits_report() then decides.
 */
static uint64_t
get_spare(const struct host *h, uint64_t member)
{
	const struct erase_room *r = &h->records.erase_room;
	const struct peer *p = host_find_peer(h, member);
	uint64_t spare;

	if (member == h->opt.id)
		return r->is_known ? r->spare : UINT64_MAX;
	if (p == NULL || host_disk_is_full(h, member))
		return 0;
	spare = p->spare_ns != 0 && !is_silent(h, p)
		    ? p->spare
		    : estimate_spare(h, member);
	if (spare == UINT64_MAX)
		return is_silent(h, p) ? 0 : UINT64_MAX;
	/* Turns do not help if the groups cannot see each other's effect. */
	if (is_silent(h, p) && needs_turns(h, spare))
		return 0;
	return subtract(spare, get_lag(h, p));
}

/* Return the least spare room, and set *member to its owner. */
static uint64_t
find_least(const struct host *h, uint64_t *member)
{
	uint64_t least = UINT64_MAX;

	for (uint32_t i = 0; i < h->st.config.count; i++) {
		const uint64_t spare = get_spare(h, h->st.config.member[i].id);

		if (spare < least) {
			least = spare;
			*member = h->st.config.member[i].id;
		}
	}
	return least;
}

/* Return true if a running member has not reported since the last copy. */
static bool
awaits_report(const struct host *h)
{
	const struct erase_room *r = &h->records.erase_room;

	for (uint32_t i = 0; i < h->st.config.count; i++) {
		const struct peer *p =
		    host_find_peer(h, h->st.config.member[i].id);

		if (p != NULL && p->id != h->opt.id && !is_silent(h, p) &&
		    p->spare_ns < r->fresh_ns)
			return true;
	}
	return !r->is_known || h->now.mono_ns < r->fresh_ns;
}

/* ---- the decision of the leader ------------------------------------------ */

static bool
has_turn(const struct host *h)
{
	const struct group_notice *n = &h->group.notice;

	return h->now.wall_ms / TURN_MS % n->stream_groups == n->position &&
	       h->now.wall_ms % TURN_MS < TURN_OPEN_MS;
}

void
erase_room_set_wanted(struct host *h, bool wants_copies)
{
	struct erase_room *r = &h->records.erase_room;

	if (wants_copies && !r->wants_copies)
		r->fresh_ns = MAX(r->fresh_ns, h->now.mono_ns);
	r->wants_copies = wants_copies;
}

void
erase_room_note_copy(struct host *h)
{
	h->records.erase_room.fresh_ns = h->now.mono_ns + 2 * ERASE_ROOM_NS;
}

/* A round can pass a member's snapshot, and must then fit into the rest. */
uint64_t
erase_room_allow(const struct host *h)
{
	uint64_t member;
	const uint64_t spare = find_least(h, &member);

	if (spare == 0 || awaits_report(h) ||
	    (needs_turns(h, spare) && !has_turn(h)))
		return 0;
	return spare / 2 + wal_segment_size(h->wal) / 2;
}

bool
retain_lacks_room(const struct host *h, uint64_t *server)
{
	uint64_t member = 0;

	if (!h->records.erase_room.wants_copies || find_least(h, &member) != 0)
		return false;
	*server = get_server(h, member);
	return true;
}

bool
retain_awaits_member(const struct host *h)
{
	uint64_t member = 0;

	return find_least(h, &member) == 0 && member != h->opt.id &&
	       is_silent(h, host_find_peer(h, member));
}

bool
retain_awaits_turn(const struct host *h)
{
	uint64_t member, spare;

	if (!h->records.erase_room.wants_copies)
		return false;
	spare = find_least(h, &member);
	return spare != 0 && needs_turns(h, spare) && !has_turn(h);
}
