/*
 * limping_leader.c - hand over the leadership if the server is on trial.
 */
#include "raftd/host/members/limping_leader.h"

#include <inttypes.h>
#include <sys/param.h>

#include "raftd/host/group/group.h"
#include "raftd/host/log/log.h"
#include "raftd/host/members/can_lead.h"
#include "raftd/host/members/judge_server.h"
#include "raftd/host/members/link_probes.h"
#include "raftd/host/replicate/replicate.h"

#define REST_MIN_NS (60000 * MS_NS)
#define REST_FACTOR 4
#define REST_MAX_NS (64 * REST_MIN_NS)
/* The time for the successor to catch up, in election timeouts. */
#define HANDOVER_TIMEOUTS 3

/* ---- the decision ------------------------------------------------------ */

/* With such round trips, requests pile up and elections are near. */
static bool
is_overwhelmed(const struct host *h, uint64_t slow_ns)
{
	return slow_ns > h->opt.election_ns / 2;
}

/* Return the round trip of a member to a majority without this server. */
static uint64_t
get_trip_ns(const struct host *h, uint64_t id)
{
	const struct probe *p = probes_last_from(h, id);

	return p != NULL && p->quorum_ns != 0 ? p->quorum_ns : UINT64_MAX;
}

/* Return the voter that would be much quicker than `slow_ns`, or RAFT_NONE. */
static uint64_t
find_successor(const struct host *h, uint64_t slow_ns)
{
	const struct config_entry *e = group_config(h);
	const int self = config_find_member(e, h->opt.id);
	uint64_t to = RAFT_NONE, best_ns = UINT64_MAX, best_priority = 0;

	if (self >= 0 && !is_overwhelmed(h, slow_ns))
		best_priority = members_priority(h, (uint32_t)self);
	for (uint32_t i = 0; i < e->config.count; i++) {
		const struct raft_member *m = &e->config.member[i];
		const uint64_t priority = members_priority(h, i);
		const uint64_t ns = get_trip_ns(h, m->id);

		if (m->id == h->opt.id ||
		    !member_can_lead(h, m->id, LEAD_SLOW_LINKS) ||
		    !probes_is_much_slower(slow_ns, ns))
			continue;
		if (priority > best_priority ||
		    (priority == best_priority && ns < best_ns)) {
			to = m->id;
			best_ns = ns;
			best_priority = priority;
		}
	}
	return to;
}

/* ---- the handover ------------------------------------------------------ */

static void
start_rest(struct host *h)
{
	struct limp_state *s = &h->members.limp;

	if (s->rest_ns == 0 || h->now.mono_ns > s->rest_until_ns + REST_MAX_NS)
		s->rest_ns = REST_MIN_NS;
	else
		s->rest_ns = MIN(s->rest_ns * REST_FACTOR, REST_MAX_NS);
	s->rest_until_ns = h->now.mono_ns + s->rest_ns;
}

static void
start_handover(struct host *h, uint64_t slow_ns)
{
	struct limp_state *s = &h->members.limp;
	const uint64_t to = find_successor(h, slow_ns);

	if (to == RAFT_NONE || !core_transfer(h, to))
		return;
	s->to = to;
	s->until_ns = h->now.mono_ns + HANDOVER_TIMEOUTS * h->opt.election_ns;
	start_rest(h);
	host_log(h, HOST_WARN,
	    "event=handover group=%u to=%" PRIu64 " reason=\"slow links\" "
	    "ms=%" PRIu64,
	    h->group_id, to, slow_ns / MS_NS);
}

/*
 * Step down, and discard the queues of the links.  The followers would take
 * each queued message as a sign of life, and elect nobody.
 */
static void
give_up(struct host *h)
{
	const struct raft_event ev = {
	    .type = RAFT_EV_STEP_DOWN, .now = {h->now.mono_ns}};

	host_log(h, HOST_WARN, "event=step_down group=%u reason=\"slow links\"",
	    h->group_id);
	core_handle_event(h, &ev);
	h->env.peers_reset(h->env.ctx);
}

static void
lead(struct host *h, uint64_t slow_ns)
{
	struct limp_state *s = &h->members.limp;

	if (h->st.transfer_to != RAFT_NONE)
		return;
	if (s->to == RAFT_NONE) {
		if (slow_ns != 0 && judge_is_on_trial(h))
			start_handover(h, slow_ns);
	} else if (h->now.mono_ns >= s->until_ns ||
		   !members_is_reachable(h, s->to) ||
		   !core_transfer(h, s->to)) {
		give_up(h);
	}
	core_refresh_status(h);
}

void
limp_turn(struct host *h)
{
	struct limp_state *s = &h->members.limp;
	const uint64_t now_ns = h->now.mono_ns;
	uint64_t slow_ns = 0;

	if (probes_end_interval(h)) {
		struct probe own = {0};

		judge_end_interval(h, &own);
		own.is_resting =
		    judge_is_on_trial(h) || now_ns < s->rest_until_ns;
		probes_send(h, &own);
		slow_ns = probes_slow_quorum_ns(h);
	}
	if (h->st.role != RAFT_LEADER)
		s->to = RAFT_NONE;
	else if (!h->opt.keeps_slow_leader && !h->stopping && !h->broken)
		lead(h, slow_ns);
}
