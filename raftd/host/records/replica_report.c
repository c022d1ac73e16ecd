/*
 * replica_report.c - exchange reports of missing data between the replicas of a
 * stream group.
 */
#include "raftd/host/records/replica_report.h"

#include <errno.h>

#include "raftd/host/records/records.h"
#include "raftd/host/records/retains.h"

static void
report_erase_base(struct host *h, struct peer *p)
{
	if (p == NULL || !p->reads_erase || h->now.mono_ns < p->erase_ns)
		return;
	p->erase_ns = h->now.mono_ns + h->opt.election_ns;
	mp_buf_reset(&h->wire);
	erase_put(&h->wire, h->group_id, h->records.erase.base);
	host_send_wire(h, p->id);
}

void
replica_report_to(struct host *h, uint64_t peer)
{
	struct peer *p = retains(h) ? host_peer(h, peer) : NULL;
	struct replica_lack own;

	if (h->records.erase.base != 0)
		report_erase_base(h, host_peer(h, peer));
	if (p == NULL || !p->reads_reports)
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
	if (group == h->group_id)
		p->erase_base = base;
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
replica_read_hello(struct peer *p, const struct host_hello *hello)
{
	p->reads_reports = hello->level_known >= FSM_LEVEL_IDENTITY;
	p->reads_erase = hello->level_known >= FSM_LEVEL_YEARS;
	p->erase_base = 0;
	if (!p->reads_reports)
		p->lack = (struct replica_lack){0};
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
