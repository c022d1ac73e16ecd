/*
 * replica_report.c - exchange reports of missing data between the replicas of a
 * stream group.
 */
#include "raftd/host/records/replica_report.h"

#include <errno.h>

#include "raftd/host/records/copies/erase_records.h"
#include "raftd/host/records/records.h"
#include "raftd/host/records/retains.h"

/* A leader passes the wish of any member on, so that all report their room. */
static void
report_erase_base(struct host *h, struct peer *p)
{
	const struct erase_room *room = &h->records.erase_room;
	const uint64_t base =
	    room->wants_copies ? replica_erase_base(h) : h->records.erase.base;
	const bool has_spare = room->is_known && p->id == h->st.leader;
	const uint64_t every_ns =
	    has_spare ? ERASE_ROOM_NS : h->opt.election_ns;

	if ((base == 0 && !has_spare) ||
	    (p->erase_ns != 0 && h->now.mono_ns - p->erase_ns < every_ns))
		return;
	p->erase_ns = h->now.mono_ns;
	mp_buf_reset(&h->wire);
	if (has_spare)
		erase_put_spare(&h->wire, h->group_id, base, room->spare);
	else
		erase_put(&h->wire, h->group_id, base);
	host_send_wire(h, p->id);
}

void
replica_report_to(struct host *h, uint64_t peer)
{
	struct peer *p = host_peer(h, peer);
	struct replica_lack own;

	if (p == NULL)
		return;
	report_erase_base(h, p);
	if (!retains(h))
		return;
	own = replica_lack_of(h, h->opt.id);
	if (h->now.mono_ns < p->report_ns &&
	    own.records == p->reported.records &&
	    own.copy_before == p->reported.copy_before)
		return;
	p->reported = own;
	/* Repeat the report, because a link can drop a message. */
	p->report_ns = h->now.mono_ns + h->opt.election_ns;
	mp_buf_reset(&h->wire);
	lack_put(&h->wire, h->group_id, &own);
	host_send_wire(h, peer);
}

int
replica_handle_report(struct host *h, struct peer *p, const struct frame *f)
{
	struct replica_lack lack;
	uint32_t group;

	if (lack_read(f, &group, &lack) < 0)
		return -EPROTO;
	if (group == h->group_id)
		p->lack = lack;
	return 0;
}

int
replica_handle_erase(struct host *h, struct peer *p, const struct frame *f)
{
	uint32_t group;
	uint64_t base;

	if (erase_read(f, &group, &base) < 0)
		return -EPROTO;
	if (group != h->group_id)
		return 0;
	p->erase_base = base;
	if (base != 0)
		h->records.erase_room.asked_ns = h->now.mono_ns;
	if (erase_read_spare(f, &p->spare) == 0)
		p->spare_ns = h->now.mono_ns;
	return 0;
}

uint64_t
replica_erase_base(const struct host *h)
{
	uint64_t base = h->records.erase.base;

	/* A later index is from another history, or not committed here. */
	for (unsigned i = 0; i < h->peer_count; i++)
		if (h->peer[i].erase_base > base &&
		    h->peer[i].erase_base <= h->applied)
			base = h->peer[i].erase_base;
	return base;
}

void
replica_note_hello(struct peer *p)
{
	p->erase_base = p->erase_ns = p->spare_ns = p->report_ns = 0;
}

bool
replica_needs_damaged(const struct host *h)
{
	return h->records.damage.archive_damaged &&
	       h->records.damage.last_unreadable >= h->records.retained.needs;
}

bool
replica_needs_old_entries(const struct host *h, uint64_t match)
{
	return retains(h) &&
	       (match < h->st.config_index || match < h->records.log_from);
}

struct replica_lack
replica_lack_of(const struct host *h, uint64_t id)
{
	const struct peer *p = host_find_peer(h, id);
	struct replica_lack own = h->records.retained.lack;

	if (id != h->opt.id)
		return p != NULL ? p->lack : (struct replica_lack){0};
	own.records |= replica_needs_damaged(h);
	if (repair_copy_goal(h) > own.copy_before)
		own.copy_before = repair_copy_goal(h);
	return own;
}

uint64_t
replica_copy_goal(const struct host *h)
{
	uint64_t goal = 0;

	for (uint32_t i = 0; i < h->st.config.count; i++) {
		const struct replica_lack lack =
		    replica_lack_of(h, h->st.config.member[i].id);

		if (lack.copy_before > goal)
			goal = lack.copy_before;
	}
	return goal;
}
