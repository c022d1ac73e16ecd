/*
 * notices.c - the messages between group 1 and another group of one server.
 *
 * Both ends are the same program, so the messages are plain structures: struct
 * group_notice in one direction, and struct replica_set in the other.
 */
#include <string.h>

#include "raftctl/lib/placement/next_move.h"
#include "raftd/host/group/group.h"
#include "raftd/host/members/group_members.h"
#include "raftd/host/members/judge_server.h"
#include "raftd/host/placement/placement.h"
#include "raftd/host/report/report.h"

/* ---- group 1 ------------------------------------------------------------- */

bool
host_is_trusted(const struct host *h)
{
	return !replica_needs_leader(&h->identity) &&
	       h->applied >= h->identity.life;
}

bool
host_needs_others(const struct host *h)
{
	return !group_config_self_is_quorum(h) && !h->identity.has_left;
}

bool
notice_is_current(const struct host *h)
{
	return host_is_trusted(h) && !h->removed && status_ready(h, &h->st) &&
	       h->replicate.current_rev.rev != UINT64_MAX;
}

uint32_t
notice_get_links(const struct host *h)
{
	const struct raft_config *c = &group_config(h)->config;
	uint32_t linked = 0;

	for (uint32_t i = 0; i < c->count; i++)
		if (c->member[i].id != h->opt.id &&
		    host_is_linked(h, c->member[i].id))
			linked |= plan_bit((int)i);
	return linked;
}

uint64_t
host_notice_version(const struct host *h)
{
	return h->placement.version + h->members.judge.changes;
}

void
host_fill_notice(const struct host *h, const struct plan *p, uint32_t group,
    struct group_notice *n)
{
	const struct plan_group *g = plan_find_group(p, group);

	memset(n, 0, sizeof(*n));
	n->is_trusted = host_is_trusted(h);
	n->is_on_trial = judge_is_on_trial(h);
	n->is_sick = judge_is_sick(h);
	if (g == NULL)
		return;
	memcpy(&n->set, &g->set, sizeof(n->set));
	n->is_reported = plan_is_reported(p, &g->set);
	n->is_current = notice_is_current(h);
	n->capacity = plan_capacity(p);
	n->lacks_room =
	    g->set.moves > 0 &&
	    !next_move_fits(p, g, plan_find_server(p, g->set.move[0].to));
	n->reserve = room_get_reserve(h, &h->log.space.disk);
	room_fill_notice(h, p, g, n);
	n->servers = p->servers;
	n->linked = notice_get_links(h);
	for (unsigned i = 0; i < p->servers; i++) {
		n->server[i].id = p->server[i].id;
		memcpy(
		    n->server[i].address, p->server[i].address, HOST_ADDR_MAX);
		memcpy(n->zone[i], p->server[i].zone, REPLICA_ZONE_MAX);
	}
}

void
host_set_unlisted(struct host *h, bool has_unlisted)
{
	h->report.has_unlisted = has_unlisted;
}

void
host_handle_report(struct host *h, const struct replica_set *s)
{
	if (notice_is_current(h) &&
	    memcmp(s->cluster, h->identity.cluster, IDENTITY_ID_LEN) == 0)
		own_write_set(h, s, NULL);
}

/* ---- other groups -------------------------------------------------------- */

bool
notice_names_others(const struct host *h)
{
	const struct replica_set *s = &h->group.notice.set;

	for (unsigned i = 0; i < s->count; i++)
		if (s->replica[i].member != h->opt.id &&
		    group_find_server(h, s->replica[i].server) != NULL)
			return true;
	return false;
}

void
notice_check_replica(struct host *h)
{
	const struct group_notice *n = &h->group.notice;
	const struct replica_facts f = group_get_facts(h, &h->st);
	/* If all newer replicas are given up, this one is the best that is
	 * left. */
	const bool is_outdated =
	    n->is_reported && replica_is_outdated(&h->identity, &f, &n->set) &&
	    notice_names_others(h);

	/* No other member could end the doubt of a lone voter. */
	h->group.is_unconfirmed =
	    n->is_suspect && !n->is_trusted && f.is_lone_voter;
	if (is_outdated == h->group.is_outdated)
		return;
	h->group.is_outdated = is_outdated;
	h->group.links_stale = true;
	if (is_outdated && group_config_self_is_quorum(h))
		host_log(h, HOST_WARN, "event=outdated group=%u text=\"%s\"",
		    h->group_id, GROUP_OUTDATED_TEXT);
}

void
host_handle_notice(struct host *h, const struct group_notice *n)
{
	if (n->is_suspect && !h->group.notice.is_suspect)
		data_loss_suspect(h);
	h->group.notice = *n;
	h->group.links_stale |= h->group.is_outdated;
	h->placement.next_ns = 0;
	notice_check_replica(h);
}
