/*
 * link_reports.c - report to the leader which followers reach each other.
 */
#include "raftd/host/members/link_reports.h"

#include <errno.h>
#include <sys/param.h>

#include "raftctl/lib/placement/tolerance.h"
#include "raftd/host/group/group.h"
#include "raftd/host/members/link_probes.h"

/* An echo waits for the next report, and that report for its successor. */
#define REPORT_DELAY_NS (2 * PROBE_INTERVAL_NS)

static uint64_t
get_age_ns(const struct host *h, uint64_t then_ns)
{
	return h->now.mono_ns - MIN(then_ns, h->now.mono_ns);
}

/* A handshake is a round trip, too, so a new link needs no echo. */
void
links_note_hello(struct peer *p, uint64_t now_ns)
{
	p->times.echo_ns = now_ns;
}

/* ---- the follower -------------------------------------------------------- */

/* Return a bit for each peer that is connected in both directions. */
static uint32_t
find_linked(const struct host *h)
{
	uint32_t linked = 0;

	for (unsigned i = 0; i < h->peer_count; i++)
		if (h->peer[i].link_up && h->peer[i].linked_in)
			linked |= UINT32_C(1) << i;
	return linked;
}

static void
send_report(struct host *h, uint32_t linked)
{
	struct link_list list = {.count = 0};

	for (unsigned i = 0; i < h->peer_count; i++) {
		const struct link_times *t = &h->peer[i].times;

		if ((linked >> i & 1) == 0)
			continue;
		list.link[list.count].id = h->peer[i].id;
		list.link[list.count++].age_ns = get_age_ns(h, t->echo_ns);
	}
	mp_buf_reset(&h->wire);
	link_list_put(&h->wire, h->group_id, &list);
	host_send_wire(h, h->st.leader);
}

void
links_turn(struct host *h)
{
	struct links_sent *sent = &h->members.links_sent;
	const struct peer *leader;
	uint32_t linked;

	if (h->st.role != RAFT_FOLLOWER || h->broken)
		return;
	linked = find_linked(h);
	if (sent->linked == linked && sent->leader == h->st.leader &&
	    sent->probes == h->members.probes)
		return;
	*sent = (struct links_sent){h->st.leader, h->members.probes, linked};
	leader = host_find_peer(h, h->st.leader);
	if (leader != NULL && leader->link_up)
		send_report(h, linked);
}

/* ---- the leader ---------------------------------------------------------- */

int
links_handle_report(struct host *h, struct peer *p, const struct frame *f)
{
	struct link_list list;
	uint32_t group;

	if (link_list_read(f, &group, &list) < 0)
		return -EPROTO;
	if (group == h->group_id) {
		p->times.links = list;
		p->times.links_ns = h->now.mono_ns;
	}
	return 0;
}

/* Return the age of a link, or UINT64_MAX.  The leader knows its own links. */
static uint64_t
find_age_ns(const struct host *h, uint64_t from, uint64_t to)
{
	const struct peer *p = host_find_peer(h, from == h->opt.id ? to : from);

	if (p == NULL)
		return UINT64_MAX;
	if (from == h->opt.id || to == h->opt.id)
		return p->link_up && p->linked_in ? get_age_ns(h, p->heard_ns)
						  : UINT64_MAX;
	for (unsigned i = 0; i < p->times.links.count; i++)
		if (p->times.links.link[i].id == to)
			return p->times.links.link[i].age_ns +
			       get_age_ns(h, p->times.links_ns);
	return UINT64_MAX;
}

uint32_t
links_age_ms(const struct host *h, uint64_t from, uint64_t to)
{
	uint64_t ns;

	if (from == to || h->st.role != RAFT_LEADER)
		return 0;
	ns = find_age_ns(h, from, to);
	if (ns > MAX(h->opt.election_ns, REPORT_DELAY_NS) + REPORT_DELAY_NS)
		return TOLERANCE_NO_LINK;
	return (uint32_t)MIN(ns / MS_NS, TOLERANCE_NO_LINK);
}

static bool
is_listed(const struct host *h, uint64_t from, uint64_t to)
{
	return from != to && links_age_ms(h, from, to) != TOLERANCE_NO_LINK;
}

void
links_put_member(const struct host *h, struct mp_buf *b, uint64_t id)
{
	const struct raft_config *c = &group_config(h)->config;
	uint32_t count = 0;

	if (h->st.role != RAFT_LEADER) {
		mp_put_nil(b);
		return;
	}
	for (uint32_t i = 0; i < c->count; i++)
		count += is_listed(h, id, c->member[i].id);
	mp_put_array(b, count);
	for (uint32_t i = 0; i < c->count; i++) {
		if (!is_listed(h, id, c->member[i].id))
			continue;
		mp_put_map(b, 2);
		mp_put_kv_u64(b, "id", c->member[i].id);
		mp_put_kv_u64(
		    b, "contact_ms", links_age_ms(h, id, c->member[i].id));
	}
}
