/*
 * judge_server.c - decide whether a server with slow links is busy or sick.
 */
#include "raftd/host/members/judge_server.h"

#include <inttypes.h>
#include <sys/param.h>

#include "raftd/host/members/link_probes.h"
#include "raftd/host/members/link_width.h"

/* Measure the work at most this often, because it takes a system call. */
#define MEASURE_NS (4 * MS_NS)
/* Links that lose packets are often quick for some seconds. */
#define RECOVERY_NS (10000 * MS_NS)
#define SECOND_NS 1e9

bool
judge_is_sick(const struct host *h)
{
	return h->members.judge.verdict == VERDICT_SICK;
}

bool
host_is_sick_follower(const struct host *h)
{
	return judge_is_sick(h) && h->st.role != RAFT_LEADER;
}

const char *
judge_verdict_name(const struct host *h)
{
	static const char *const name[] = {[VERDICT_OK] = "ok",
	    [VERDICT_BUSY] = "busy",
	    [VERDICT_SICK] = "sick"};

	return name[h->members.judge.verdict];
}

/* ---- the load ---------------------------------------------------------- */

void
judge_measure_work(struct host *h)
{
	struct judge_state *s = &h->members.judge;
	uint64_t cpu_ns;

	if (h->env.read_usage == NULL || h->env.cpu_clock == NULL ||
	    h->st.config.count < 2 ||
	    h->now.mono_ns - s->measured_ns < MEASURE_NS)
		return;
	cpu_ns = h->env.cpu_clock(h->env.ctx);
	if (s->measured_ns != 0)
		peaks_add(&s->work, cpu_ns - s->cpu_ns);
	s->cpu_ns = cpu_ns;
	s->measured_ns = h->now.mono_ns;
}

/* A total falls if a process or a network interface disappears. */
static double
get_increase(uint64_t before, uint64_t after)
{
	return after > before ? (double)(after - before) : 0;
}

/* Record the load of the interval.  Return false if it is unknown. */
static bool
measure_load(struct host *h)
{
	struct judge_state *s = &h->members.judge;
	const double ns = (double)(h->now.mono_ns - s->read_ns);
	struct host_usage u;
	double bytes;

	if (!h->env.read_usage(h->env.ctx, &u))
		return false;
	bytes = MAX(get_increase(s->received, u.received),
	    get_increase(s->sent, u.sent));
	/* A test of the links is no load, so keep the intervals before it. */
	if (s->read_ns != 0 && !width_was_tested(h)) {
		peaks_add(&s->bytes, (uint64_t)(bytes / ns * SECOND_NS));
		peaks_add(&s->millicores,
		    (uint64_t)(get_increase(s->server_cpu_ns, u.cpu_ns) / ns *
			       1000));
		peaks_end_interval(&s->bytes);
		peaks_end_interval(&s->millicores);
	}
	peaks_end_interval(&s->work);
	s->read_ns = h->now.mono_ns;
	s->received = u.received;
	s->sent = u.sent;
	s->server_cpu_ns = u.cpu_ns;
	return true;
}

/* ---- the verdict ------------------------------------------------------- */

/*
 * Return true if a server with the resources in `p` would be much quicker than
 * `slow_ns`, even if the load of `burst_ns` arrived at once.
 */
static bool
would_be_quicker(const struct host *h, const struct probe *p, uint64_t slow_ns,
    uint64_t burst_ns)
{
	const struct judge_state *s = &h->members.judge;
	const double burst = (double)burst_ns;
	double network_ns, cpu_ns, ns;

	if (p->padding_ns == 0 || p->millicores == 0)
		return false;
	network_ns = (double)peaks_of_spans(&s->bytes).highest * burst /
		     SECOND_NS / PROBE_PADDING_LEN * (double)p->padding_ns;
	cpu_ns = (double)peaks_of_spans(&s->millicores).highest * burst /
		 (double)p->millicores;
	/* A probe waits for one turn, and its echo for another. */
	ns = (double)(p->quorum_ns + 2 * peaks_of_spans(&s->work).middle) +
	     network_ns + cpu_ns;
	return PROBE_SLOWER_FACTOR * ns < (double)slow_ns;
}

static bool
has_used_quota(const struct host *h)
{
	return h->members.millicores != 0 &&
	       4 * peaks_of_spans(&h->members.judge.millicores).highest >=
		   3 * h->members.millicores;
}

/*
 * Return true if the load cannot cause these delays on the server in `p`.  One
 * burst with the load of a whole interval can delay some round trips.  The load
 * is steady if it uses up the quota, or if it delays all round trips by
 * `floor_ns`.
 */
static bool
excludes_load(const struct host *h, const struct probe *p, uint64_t slow_ns,
    uint64_t floor_ns)
{
	const uint64_t burst_ns =
	    has_used_quota(h) ? slow_ns : MAX(slow_ns, PROBE_INTERVAL_NS);

	return would_be_quicker(h, p, slow_ns, burst_ns) ||
	       would_be_quicker(h, p, floor_ns, floor_ns);
}

static bool
has_quicker_member(const struct host *h)
{
	/* Occasional delays from the leader alone can be bursts of its load,
	 * which the probes of another follower may miss. */
	const uint64_t slow_ns = probes_slow_quorum_ns(h);
	const uint64_t floor_ns = probes_floor_ns(h);

	for (uint32_t i = 0; i < h->st.config.count; i++) {
		const struct probe *p =
		    probes_last_from(h, h->st.config.member[i].id);

		if (p != NULL && p->quorum_ns != 0 &&
		    excludes_load(h, p, slow_ns, floor_ns))
			return true;
	}
	return false;
}

static enum verdict
judge_for_all_groups(struct host *h)
{
	struct judge_state *s = &h->members.judge;
	const struct probe own = {.padding_ns = width_best_padding_ns(h),
	    .millicores = h->members.millicores};
	const uint64_t slowest_ns = probes_slowest_ns(h);

	if (!measure_load(h))
		return VERDICT_OK;
	if (has_quicker_member(h))
		s->sick_until_ns = h->now.mono_ns + RECOVERY_NS;
	if (h->now.mono_ns < s->sick_until_ns)
		return VERDICT_SICK;
	if (slowest_ns == 0)
		return VERDICT_OK;
	return excludes_load(h, &own, slowest_ns, 0) ? VERDICT_OK
						     : VERDICT_BUSY;
}

/* The links of group 1 show any fault of the network, so these have load. */
static enum verdict
adopt_verdict(const struct host *h)
{
	if (h->group.notice.is_sick)
		return VERDICT_SICK;
	return probes_slowest_ns(h) != 0 ? VERDICT_BUSY : VERDICT_OK;
}

void
judge_end_interval(struct host *h)
{
	struct judge_state *s = &h->members.judge;
	const bool was_sick = judge_is_sick(h);

	if (h->env.read_usage == NULL) {
		s->verdict = adopt_verdict(h);
		return;
	}
	s->verdict = judge_for_all_groups(h);
	if (was_sick == judge_is_sick(h))
		return;
	s->changes++;
	host_log(h, was_sick ? HOST_INFO : HOST_WARN,
	    "event=%s ms=%" PRIu64 " bytes_per_s=%" PRIu64
	    " cpu_percent=%" PRIu64,
	    was_sick ? "server.well" : "server.sick",
	    probes_delay_ns(h) / MS_NS, peaks_of_spans(&s->bytes).highest,
	    peaks_of_spans(&s->millicores).highest / 10);
}
