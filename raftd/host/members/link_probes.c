/*
 * link_probes.c - measure the links between all members of a group.
 */
#include "raftd/host/members/link_probes.h"

#include <errno.h>
#include <inttypes.h>
#include <sys/param.h>

#include "raftd/core/quorum.h"

/* A busy machine delays a process by this much. */
#define SLOWER_MIN_NS (25 * MS_NS)
#define PROBE_VALID_NS (4 * PROBE_INTERVAL_NS)
/* With this many steps, a lasting change becomes usual in about two days. */
#define USUAL_STEPS (1u << 19)
#define NEVER UINT64_MAX

bool
probes_is_much_slower(uint64_t ns, uint64_t other_ns)
{
	return ns > SLOWER_MIN_NS &&
	       (ns - SLOWER_MIN_NS) / PROBE_SLOWER_FACTOR > other_ns;
}

/* ---- messages ---------------------------------------------------------- */

void
probes_read_hello(struct peer *p, const struct host_hello *hello)
{
	/* A restart can cure the process, but does not move its machine. */
	if (p->nonce != hello->nonce)
		p->times = (struct link_times){.usual_ns = p->times.usual_ns};
}

int
probes_handle_probe(struct host *h, struct peer *p, const struct frame *f)
{
	struct probe probe;
	uint32_t group;

	if (probe_read(f, &group, &probe) < 0)
		return -EPROTO;
	if (group != h->group_id)
		return 0;
	p->times.theirs = probe;
	p->times.theirs_until_ns = h->now.mono_ns + PROBE_VALID_NS;
	mp_buf_reset(&h->wire);
	echo_put(&h->wire, group, probe.sent_ns);
	host_send_wire(h, p->id);
	return 0;
}

int
probes_handle_echo(struct host *h, struct peer *p, const struct frame *f)
{
	struct link_times *t = &p->times;
	uint64_t sent_ns, trip_ns;
	uint32_t group;

	if (echo_read(f, &group, &sent_ns) < 0)
		return -EPROTO;
	if (group != h->group_id)
		return 0;
	t->echo_ns = h->now.mono_ns;
	if (t->waiting_ns == 0 || sent_ns < t->waiting_ns ||
	    sent_ns > t->ours.sent_ns)
		return 0;
	trip_ns = h->env.clock(h->env.ctx) - sent_ns;
	t->waiting_ns =
	    sent_ns == t->ours.sent_ns ? 0 : sent_ns + PROBE_INTERVAL_NS;
	peaks_add(&t->trips, trip_ns);
	if (t->usual_ns == 0 || trip_ns < t->usual_ns)
		t->usual_ns = trip_ns;
	/* Under load, a leader sends no heartbeats to measure this. */
	if (h->st.role == RAFT_LEADER)
		p->rtt_ns = trip_ns;
	return 0;
}

/* ---- results ----------------------------------------------------------- */

static bool
is_responding(const struct host *h, const struct peer *p)
{
	return p != NULL && p->link_up && p->linked_in &&
	       h->now.mono_ns < p->heard_ns + PROBE_VALID_NS;
}

const struct probe *
probes_last_from(const struct host *h, uint64_t id)
{
	const struct peer *p = host_find_peer(h, id);

	return p != NULL && h->now.mono_ns < p->times.theirs_until_ns
		   ? &p->times.theirs
		   : NULL;
}

bool
probes_is_resting(const struct host *h, uint64_t id)
{
	const struct peer *p = host_find_peer(h, id);

	return p != NULL && p->times.theirs.is_resting;
}

uint64_t
probes_slow_ns(const struct host *h, uint64_t id)
{
	const struct probe *theirs = probes_last_from(h, id);
	const struct peer *p = host_find_peer(h, id);

	if (!is_responding(h, p))
		return 0;
	return MAX(p->times.slow_ns, theirs != NULL ? theirs->slow_ns : 0);
}

uint64_t
probes_slowest_ns(const struct host *h)
{
	uint64_t ns = 0;

	for (uint32_t i = 0; i < h->st.config.count; i++)
		ns = MAX(ns, probes_slow_ns(h, h->st.config.member[i].id));
	return ns;
}

/*
 * Return the time in which a majority responds, or 0 if it never does.  The
 * member `without` does not count.
 */
static uint64_t
time_of_quorum(const struct host *h, uint64_t without,
    uint64_t (*time_of)(const struct host *, const struct peer *))
{
	const struct raft_config *c = &h->st.config;
	uint64_t left[RAFT_MEMBERS_MAX] = {0}, most;

	/* quorum_index() looks for the highest values. */
	for (uint32_t i = 0; i < c->count; i++) {
		const struct peer *p = host_find_peer(h, c->member[i].id);

		if (c->member[i].id == h->opt.id)
			left[i] = NEVER;
		else if (is_responding(h, p) && p->id != without)
			left[i] = NEVER - time_of(h, p);
	}
	most = quorum_index(c, left);
	return most != 0 ? NEVER - most : 0;
}

static uint64_t
time_if_slow(const struct host *h, const struct peer *p)
{
	return probes_slow_ns(h, p->id);
}

uint64_t
probes_slow_quorum_ns(const struct host *h)
{
	return time_of_quorum(h, RAFT_NONE, time_if_slow);
}

bool
host_is_slow(const struct host *h)
{
	return probes_slow_quorum_ns(h) != 0;
}

/* Do the same as time_of_quorum(), but also wait for the leader. */
static uint64_t
time_with_leader(const struct host *h, uint64_t without,
    uint64_t (*time_of)(const struct host *, const struct peer *))
{
	const struct peer *p = host_find_peer(h, h->st.leader);
	const uint64_t ns = time_of_quorum(h, without, time_of);

	if (!is_responding(h, p) || p->id == without)
		return ns;
	return MAX(ns, time_of(h, p));
}

static uint64_t
time_of_floor(const struct host *h, const struct peer *p)
{
	return MIN(peaks_floor(&p->times.trips), probes_slow_ns(h, p->id));
}

static uint64_t
time_as_usual(const struct host *h, const struct peer *p)
{
	(void)h;
	return p->times.usual_ns;
}

uint64_t
probes_usual_ns(const struct host *h)
{
	return time_with_leader(h, RAFT_NONE, time_as_usual);
}

/*
 * The middle span rises before a link counts as slow, and falls afterwards.  If
 * all links change together, no follower therefore seems better for a moment.
 */
static uint64_t
time_of_trip(const struct host *h, const struct peer *p)
{
	return MAX(
	    peaks_of_spans(&p->times.trips).middle, probes_slow_ns(h, p->id));
}

uint64_t
probes_trip_ns(const struct host *h)
{
	return time_with_leader(h, RAFT_NONE, time_of_trip);
}

uint64_t
probes_delay_ns(const struct host *h)
{
	/* One long message can fill a narrow link for many seconds. */
	if (h->st.role != RAFT_LEADER &&
	    !is_responding(h, host_find_peer(h, h->st.leader)))
		return PROBE_NS_MAX;
	return time_with_leader(h, RAFT_NONE, time_if_slow);
}

uint64_t
probes_own_delay_ns(const struct host *h)
{
	const uint64_t ns = time_with_leader(h, RAFT_NONE, time_if_slow);
	const uint64_t others_ns = time_of_quorum(h, RAFT_NONE, time_of_trip);
	const uint64_t steady_ns =
	    time_with_leader(h, RAFT_NONE, time_of_floor);

	if (others_ns <= SLOWER_MIN_NS)
		return steady_ns;
	return MAX(MIN(ns, others_ns), steady_ns);
}

void
probes_put_slow(const struct host *h, struct mp_buf *b)
{
	const struct raft_config *c = &h->st.config;
	uint32_t count = 0;

	for (uint32_t i = 0; i < c->count; i++)
		count += probes_slow_ns(h, c->member[i].id) != 0;
	mp_put_array(b, count);
	for (uint32_t i = 0; i < c->count; i++) {
		const uint64_t ns = probes_slow_ns(h, c->member[i].id);

		if (ns == 0)
			continue;
		mp_put_map(b, 2);
		mp_put_kv_u64(b, "id", c->member[i].id);
		mp_put_kv_u64(b, "rtt_ms", ns / MS_NS);
	}
}

/* ---- the turn ---------------------------------------------------------- */

static bool
is_unusual(const struct link_times *t, uint64_t ns)
{
	return t->usual_ns != 0 && probes_is_much_slower(ns, t->usual_ns);
}

static void
end_interval(struct host *h, struct peer *p)
{
	struct link_times *t = &p->times;
	const bool was_slow = t->slow_ns != 0;
	uint64_t ns;

	/* Silence says nothing about the speed. */
	if (p->heard_ns < h->members.probed_ns)
		return;
	if (t->waiting_ns != 0)
		peaks_add(&t->trips, h->now.mono_ns - t->waiting_ns);
	peaks_end_interval(&t->trips);
	ns = peaks_of_spans(&t->trips).lowest;
	/* A delay near the limit must not seem to end when some load leaves. */
	t->slow_ns =
	    is_unusual(t, was_slow ? 2 * ns : ns) ? MIN(ns, PROBE_NS_MAX) : 0;
	t->usual_ns += t->slow_ns / USUAL_STEPS;
	if (was_slow != (t->slow_ns != 0))
		host_log(h, was_slow ? HOST_INFO : HOST_WARN,
		    "event=%s peer=%" PRIu64 " ms=%" PRIu64
		    " usual_ms=%" PRIu64,
		    was_slow ? "link.quick" : "link.slow", p->id, ns / MS_NS,
		    t->usual_ns / MS_NS);
}

/* Return the peer at this position of the configuration if it gets probes. */
static struct peer *
get_probed(struct host *h, uint32_t i)
{
	struct peer *p = host_peer(h, h->st.config.member[i].id);

	return p != NULL && p->link_up ? p : NULL;
}

uint64_t
probes_deadline(const struct host *h)
{
	if (h->st.config.count < 2 || h->broken || h->stopping)
		return UINT64_MAX;
	return h->members.probed_ns + PROBE_INTERVAL_NS;
}

bool
probes_end_interval(struct host *h)
{
	struct peer *p;

	if (h->now.mono_ns < probes_deadline(h))
		return false;
	for (uint32_t i = 0; i < h->st.config.count; i++)
		if ((p = get_probed(h, i)) != NULL)
			end_interval(h, p);
	h->members.probed_ns = h->now.mono_ns;
	h->members.probes++;
	return true;
}

static void
send_probe(struct host *h, struct peer *p, const struct probe *own)
{
	struct link_times *t = &p->times;

	t->ours = *own;
	t->ours.sent_ns = h->now.mono_ns;
	t->ours.slow_ns = t->slow_ns;
	t->ours.quorum_ns = time_with_leader(h, p->id, time_of_trip);
	if (t->waiting_ns == 0)
		t->waiting_ns = h->now.mono_ns;
	mp_buf_reset(&h->wire);
	probe_put(&h->wire, h->group_id, &t->ours);
	host_send_wire(h, p->id);
}

void
probes_send(struct host *h, const struct probe *own)
{
	struct peer *p;

	for (uint32_t i = 0; i < h->st.config.count; i++)
		if ((p = get_probed(h, i)) != NULL)
			send_probe(h, p, own);
}
