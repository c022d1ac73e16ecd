/*
 * disk_room.c - keep the copies of groups from filling a disk.
 *
 * The groups of a server share its disk, so a copy leaves a margin free for the
 * others.  Group 1 of each server reports the room above that margin, and the
 * planner begins only copies that fit.  Reports can be stale, and a group can
 * grow.  The new replica therefore checks its disk, too.  It stops if the rest
 * of the copy would cut into the margin, and reports a full disk to its leader.
 * That protects the other groups even if no server withdraws the move.
 *
 * The copies of a cleaning leave the same margin, see records/erase_records.h.
 *
 * A disk that is mounted for an archive adds room for only one group.  Until it
 * is in use, the server reports an unknown room, and the new replica decides.
 *
 * The report can cross with the entry that gives the replica its vote.  The
 * group may then need the replica to commit anything, so a member that has this
 * entry answers with an unlimited room, and the replica continues.
 */
#include <sys/param.h>

#include "raftd/host/group/group.h"
#include "raftd/host/log/log.h"
#include "raftd/host/placement/placement.h"
#include "raftd/host/records/copies/erase_records.h"

/*
 * A stream group refuses writes with less than four segments and 1/32 of its
 * log, see pressure_reserve().  The copy allocates two segments ahead.
 */
#define MARGIN_SEGMENTS 6
#define MARGIN_PART 32
/* Round up, so that the notices of the groups rarely change. */
#define RESERVE_STEP (UINT64_C(1) << 30)
/* Begin only with this much more, so that a copy that just fits can finish. */
#define SLACK_SEGMENTS 2
#define COPY_MEASURE_NS (100 * MS_NS)
#define ROOM_MEASURE_NS (1000 * MS_NS)
#define REPEAT_NS (2000 * MS_NS)     /* because a link can drop a report */
#define REPEATS_MISSED_MAX 5	     /* until the room of a peer is unknown */
#define ARCHIVING_NS (10000 * MS_NS) /* for a log to make room */

static bool
has_other_groups(const struct host *h)
{
	return h->opt.places_groups && h->members.plan.groups > 0;
}

static bool
is_new_member(const struct host *h, uint64_t id)
{
	const struct replica_set *s = &h->group.notice.set;

	return s->moves > 0 && s->move[0].new_member == id;
}

static bool
is_voter(const struct host *h, uint64_t id)
{
	const struct config_entry *e = group_config(h);
	const int at = config_find_member(e, id);

	return at >= 0 && e->config.member[at].voter != 0;
}

/*
 * Return true if a move is adding this replica, which has no vote yet.  The
 * leader must have reported the size of the group.
 */
static bool
is_copy(const struct host *h)
{
	const struct replica_set *s = &h->group.notice.set;

	return is_new_member(h, h->opt.id) && s->bytes != 0 &&
	       !s->move[0].has_replica && !is_voter(h, h->opt.id) &&
	       !h->placement.is_promoted;
}

/* Return the bytes that this copy has yet to write to the disk of its log. */
static uint64_t
get_rest(const struct host *h)
{
	const uint64_t total = h->group.notice.set.bytes;
	const uint64_t used = h->log.space.disk.used;

	return total > used && !h->log.space.is_archive_apart ? total - used
							      : 0;
}

/* The log knows its free space earlier, because it looks at each segment. */
static bool
lacks_margin(const struct host *h, uint64_t margin)
{
	return h->log.space.disk.free < margin + get_rest(h) ||
	       (h->log.space.log_bytes != 0 &&
		   h->log.space.free_bytes < margin);
}

/*
 * A copy can arrive faster than its log moves to an archive on another disk.
 * The margin then acts as a full disk, so the replica cuts its log.  Its leader
 * learns of that only if it lasts.
 */
static void
await_archiving(struct host *h, uint64_t margin)
{
	struct log_space *s = &h->log.space;

	s->copy_margin = is_copy(h) && s->is_archive_apart ? margin : 0;
	if (s->copy_margin == 0 || (!s->is_copy_stopped && !s->is_short))
		s->cramped_ns = 0;
	else if (s->cramped_ns == 0)
		s->cramped_ns = h->now.mono_ns;
	s->hides_shortage = s->copy_margin != 0 &&
			    (s->cramped_ns == 0 ||
				h->now.mono_ns - s->cramped_ns < ARCHIVING_NS);
}

uint64_t
room_get_reserve(const struct host *h, const struct host_disk *d)
{
	const uint64_t part = (d->largest + d->free) / MARGIN_PART;

	if (h->group_id != HOST_GROUP_DEFAULT)
		return h->group.notice.reserve;
	return d->size != 0 ? (part / RESERVE_STEP + 1) * RESERVE_STEP : 0;
}

static uint64_t
get_margin_part(const struct host *h, const struct host_disk *d)
{
	const uint64_t most = d->size / MARGIN_PART;
	const uint64_t reserve = room_get_reserve(h, d);

	return reserve != 0 && reserve < most ? reserve : most;
}

/* The groups may have a smaller disk, and then use smaller segments. */
static uint64_t
get_segment(const struct host *h, const struct host_disk *d)
{
	const uint64_t part = get_margin_part(h, d);

	return h->opt.wal_segment_size < part ? h->opt.wal_segment_size : part;
}

static uint64_t
get_margin(const struct host *h, const struct host_disk *d)
{
	return MARGIN_SEGMENTS * get_segment(h, d) + get_margin_part(h, d);
}

void
host_set_disk(struct host *h, struct host_disk disk)
{
	const uint64_t segment = get_segment(h, &disk);
	const uint64_t margin = get_margin(h, &disk);
	const uint64_t kept = margin + SLACK_SEGMENTS * segment;

	h->log.space.disk = disk;
	h->log.space.margin = margin;
	h->log.space.margin_segment = segment;
	h->log.space.groups = (unsigned)h->members.plan.groups;
	h->log.space.stream_groups =
	    plan_count_streams(&h->members.plan, h->members.plan.groups);
	h->log.space.copy_room = disk.free > kept ? disk.free - kept : 0;
	h->log.space.is_copy_stopped = is_copy(h) && lacks_margin(h, margin);
	if (disk.has_empty_archive)
		h->log.space.copy_room = ROOM_UNKNOWN;
	await_archiving(h, margin);
}

uint64_t
host_measure_ns(const struct host *h)
{
	if (is_copy(h))
		return COPY_MEASURE_NS;
	if (h->records.erase_room.next_ns != 0 ||
	    h->records.erase_room.awaits_measurement)
		return ERASE_ROOM_NS;
	return has_other_groups(h) ? ROOM_MEASURE_NS : UINT64_MAX;
}

void
room_fill_notice(const struct host *h, const struct plan *p,
    const struct plan_group *g, struct group_notice *n)
{
	const size_t at = (size_t)(g - p->group);

	n->groups = (unsigned)p->groups;
	n->stream_groups = plan_count_streams(p, p->groups);
	n->position = plan_count_streams(p, at);
	/* Only a stream group copies for a cleaning. */
	if (plan_count_streams(p, at + 1) == n->position)
		return;
	/* The last report of a server that is down stays valid here. */
	for (unsigned i = 0; i < p->servers; i++) {
		const struct peer *peer = host_find_peer(h, p->server[i].id);

		n->knows_room[i] = peer != NULL && peer->room_until != 0 &&
				   peer->room != ROOM_UNKNOWN && !peer->link_up;
		n->room[i] = n->knows_room[i] ? peer->room : 0;
	}
}

static void
send_to_peers(struct host *h)
{
	for (unsigned i = 0; i < h->peer_count; i++)
		if (h->peer[i].link_up)
			host_send_wire(h, h->peer[i].id);
}

static void
report_room(struct host *h)
{
	struct placement_state *ps = &h->placement;
	const uint32_t links = ps->linked;

	if (h->log.space.copy_room == ps->told_room &&
	    links == ps->told_links && h->now.mono_ns < ps->told_ns)
		return;
	ps->told_room = h->log.space.copy_room;
	ps->told_links = links;
	ps->told_ns = h->now.mono_ns + REPEAT_NS;
	mp_buf_reset(&h->wire);
	space_put_room(&h->wire, h->group_id, h->log.space.is_short,
	    h->log.space.copy_room);
	send_to_peers(h);
}

/* Repeat the report as often as that of a full disk, which expires. */
static void
report_stop(struct host *h)
{
	struct placement_state *ps = &h->placement;

	if (h->log.space.is_copy_stopped == ps->told_stopped &&
	    h->now.mono_ns < ps->told_ns)
		return;
	if (h->log.space.is_copy_stopped && !ps->told_stopped)
		host_log(h, HOST_WARN,
		    "event=copy_stopped group=%u free=%llu "
		    "advice=\"the other groups need the rest of the disk: "
		    "make room for this new replica\"",
		    h->group_id, (unsigned long long)h->log.space.disk.free);
	ps->told_stopped = h->log.space.is_copy_stopped;
	ps->told_ns = h->now.mono_ns + h->opt.heartbeat_ns;
	mp_buf_reset(&h->wire);
	space_put(&h->wire, h->group_id,
	    h->log.space.is_copy_stopped || h->log.space.is_short);
	send_to_peers(h);
}

void
room_turn(struct host *h)
{
	const struct placement_state *ps = &h->placement;

	if (h->log.space.hides_shortage && !ps->told_stopped)
		return;
	if (h->log.space.is_copy_stopped || ps->told_stopped)
		report_stop(h);
	else if (h->log.space.disk.size != 0 && has_other_groups(h))
		report_room(h);
}

void
room_handle_report(struct host *h, struct peer *p, const struct frame *f)
{
	if (space_read_room(f, &p->room) == 0) {
		p->room_until = h->now.mono_ns + REPEATS_MISSED_MAX * REPEAT_NS;
		h->placement.is_promoted |= p->room == UINT64_MAX;
	} else if (h->group_id != HOST_GROUP_DEFAULT &&
		   host_disk_is_full(h, p->id) && is_voter(h, p->id) &&
		   is_new_member(h, p->id)) {
		mp_buf_reset(&h->wire);
		space_put_room(
		    &h->wire, h->group_id, h->log.space.is_short, UINT64_MAX);
		host_send_wire(h, p->id);
	}
}
