/*
 * judge_server.c - decide whether a server with slow links is busy or sick.
 */
#include "raftd/host/members/judge_server.h"

#include <inttypes.h>
#include <sys/param.h>

#include "raftd/host/members/link_probes.h"

/* In this time, the load leaves a server, and the probes show the effect. */
#define RELIEF_NS (5000 * MS_NS)
/* Links that lose packets are often quick for some seconds. */
#define RECOVERY_NS (10000 * MS_NS)
/* For this time after a trial, a delay elsewhere counts as its result. */
#define FOLLOW_NS (60000 * MS_NS)
#define BUSY_MS UINT64_C(3600000)
/* Heartbeats and monitoring stay below these bytes per second. */
#define IDLE_TRAFFIC 65536

/* ---- the verdict ------------------------------------------------------- */

bool
judge_is_on_trial(const struct host *h)
{
	return h->members.judge.is_on_trial || h->group.notice.is_on_trial;
}

bool
judge_is_sick(const struct host *h)
{
	return h->members.judge.is_sick || h->group.notice.is_sick;
}

const char *
judge_verdict_name(const struct host *h)
{
	if (judge_is_sick(h))
		return "sick";
	return probes_slowest_ns(h) != 0 ? "busy" : "ok";
}

bool
host_sheds_clients(const struct host *h)
{
	return judge_is_on_trial(h) && h->st.role != RAFT_LEADER;
}

/* ---- the comparison with the other members ----------------------------- */

static void
measure_traffic(struct host *h, struct probe *own)
{
	struct judge_state *s = &h->members.judge;
	const struct host_traffic t = h->env.traffic(h->env.ctx);
	const uint64_t ms = MAX((h->now.mono_ns - s->counted_ns) / MS_NS, 1);

	peaks_add(&s->sent, (t.sent - s->total.sent) * 1000 / ms);
	peaks_add(&s->received, (t.received - s->total.received) * 1000 / ms);
	peaks_end_interval(&s->sent);
	peaks_end_interval(&s->received);
	s->total = t;
	s->counted_ns = h->now.mono_ns;
	/* A new load shows in these no earlier than in the round trips. */
	own->sent_per_s = peaks_of_spans(&s->sent).middle;
	own->received_per_s = peaks_of_spans(&s->received).middle;
}

static bool
is_quicker(const struct probe *p, uint64_t slow_ns)
{
	return p != NULL && p->quorum_ns != 0 &&
	       PROBE_SLOWER_FACTOR * p->quorum_ns < slow_ns;
}

static bool
is_comparable(uint64_t per_s, const struct peaks *own)
{
	const uint64_t own_per_s = peaks_of_spans(own).highest;

	return own_per_s <= IDLE_TRAFFIC || own_per_s / 2 <= per_s;
}

/*
 * Return true if another member is much quicker.  The leader does not count:
 * the others' round trips include it, and its reports can be stuck in a queue.
 */
static bool
has_quicker_member(const struct host *h, uint64_t slow_ns)
{
	for (uint32_t i = 0; i < h->st.config.count; i++) {
		const uint64_t id = h->st.config.member[i].id;
		const struct probe *p = probes_last_from(h, id);

		if (id != h->st.leader && is_quicker(p, slow_ns))
			return true;
	}
	return false;
}

/* Return true if a much quicker member has comparable traffic. */
static bool
is_load_bearable(const struct host *h, uint64_t slow_ns)
{
	const struct judge_state *s = &h->members.judge;

	for (uint32_t i = 0; i < h->st.config.count; i++) {
		const struct probe *p =
		    probes_last_from(h, h->st.config.member[i].id);

		if (is_quicker(p, slow_ns) &&
		    is_comparable(p->sent_per_s, &s->sent) &&
		    is_comparable(p->received_per_s, &s->received))
			return true;
	}
	return false;
}

/* ---- the trial --------------------------------------------------------- */

static void
set_busy(struct host *h, uint64_t slow_ns, uint64_t ms)
{
	/* A server is sick only if it is still the slow one. */
	h->members.judge.sick_until_ns = 0;
	h->members.judge.busy_ns = slow_ns;
	h->members.judge.busy_until_ns = h->now.mono_ns + ms * MS_NS;
	host_log(h, HOST_INFO,
	    "event=cluster.busy ms=%" PRIu64 " for_s=%" PRIu64, slow_ns / MS_NS,
	    ms / 1000);
}

/* Copy "busy" from the members.  Return the delay of their recent trials. */
static uint64_t
read_reports(struct host *h)
{
	struct judge_state *s = &h->members.judge;
	uint64_t tried_ns = 0;

	if (h->now.mono_ns >= s->busy_until_ns)
		s->busy_ns = 0;
	for (uint32_t i = 0; i < h->st.config.count; i++) {
		const struct probe *p =
		    probes_last_from(h, h->st.config.member[i].id);

		if (p == NULL)
			continue;
		tried_ns = MAX(tried_ns, p->tried_ns);
		/* Each copy ends a little later, so copy none near its end. */
		if (p->busy_ns > s->busy_ns && p->busy_ms > FOLLOW_NS / MS_NS)
			set_busy(h, p->busy_ns, MIN(p->busy_ms, BUSY_MS));
	}
	return tried_ns;
}

static bool
is_explained(uint64_t slow_ns, uint64_t known_ns)
{
	return known_ns != 0 && !probes_is_much_slower(slow_ns, known_ns);
}

/* Begin a trial, unless an earlier one has explained the delay. */
static void
consider_trial(struct host *h, uint64_t slow_ns, uint64_t tried_ns)
{
	struct judge_state *s = &h->members.judge;

	if (is_explained(slow_ns, s->busy_ns))
		return;
	if (is_explained(slow_ns, tried_ns)) {
		set_busy(h, MAX(slow_ns, probes_trip_ns(h)), BUSY_MS);
		return;
	}
	s->is_on_trial = true;
	s->leader = h->st.leader;
	s->began_ns = s->led_ns = h->now.mono_ns;
	s->tried_ns = 0;
	s->changes++;
	host_log(h, HOST_WARN,
	    "event=server.trial ms=%" PRIu64 " sent_per_s=%" PRIu64,
	    slow_ns / MS_NS, peaks_of_spans(&s->sent).highest);
}

/* Record that the server is still the slow one. */
static void
extend_trial(struct host *h, uint64_t slow_ns)
{
	struct judge_state *s = &h->members.judge;

	s->slow_at_ns = h->now.mono_ns;
	/* The fault of one server explains no delay of another.  But a load
	 * that moves slowly can look like a fault for a moment. */
	if (!s->is_sick)
		s->tried_ns = MAX(s->tried_ns, probes_trip_ns(h));
	else if (h->now.mono_ns >= s->led_ns + 2 * RELIEF_NS)
		s->tried_ns = 0;
	if (h->st.role == RAFT_LEADER)
		s->led_ns = h->now.mono_ns;
	else if (h->now.mono_ns >= s->led_ns + RELIEF_NS &&
		 is_load_bearable(h, slow_ns))
		s->sick_until_ns = h->now.mono_ns + RECOVERY_NS;
}

static void
update_result(struct host *h, uint64_t slow_ns, const struct probe *own)
{
	struct judge_state *s = &h->members.judge;
	const uint64_t now_ns = h->now.mono_ns;

	s->is_on_trial = now_ns < s->slow_at_ns + RECOVERY_NS;
	s->changes += !s->is_on_trial;
	if (s->is_sick == (now_ns < s->sick_until_ns))
		return;
	s->is_sick = !s->is_sick;
	s->changes++;
	host_log(h, s->is_sick ? HOST_WARN : HOST_INFO,
	    "event=%s ms=%" PRIu64 " bytes_per_s=%" PRIu64 "%s",
	    s->is_sick ? "server.sick" : "server.well", slow_ns / MS_NS,
	    MAX(own->sent_per_s, own->received_per_s),
	    s->is_sick ? " advice=\"check the network and the processor time "
			 "of this server\""
		       : "");
}

/*
 * Return true if the load of the trial may now slow down another server.  A
 * delay that shows earlier had begun before the trial, and needs its own.
 */
static bool
may_have_moved_load(const struct host *h)
{
	const struct judge_state *s = &h->members.judge;
	const uint64_t now_ns = h->now.mono_ns;

	return now_ns > MAX(s->slow_at_ns, s->began_ns + RELIEF_NS / 2) &&
	       now_ns < s->slow_at_ns + FOLLOW_NS;
}

/*
 * Return the delay that counts against this server.  A running trial continues
 * with any delay to its leader.  A new leader may be slow because it has got
 * the load, so its link continues the trial only if it is silent.
 */
static uint64_t
get_delay_ns(const struct host *h)
{
	const struct judge_state *s = &h->members.judge;
	const uint64_t ns = probes_delay_ns(h);

	if (s->is_on_trial && (h->st.leader == s->leader || ns == PROBE_NS_MAX))
		return ns;
	return probes_own_delay_ns(h);
}

void
judge_end_interval(struct host *h, struct probe *own)
{
	struct judge_state *s = &h->members.judge;
	uint64_t slow_ns, tried_ns;
	bool is_slowest;

	if (h->env.traffic == NULL)
		return;
	measure_traffic(h, own);
	tried_ns = read_reports(h);
	slow_ns = get_delay_ns(h);
	is_slowest = has_quicker_member(h, slow_ns);
	/* The reports of the others can be one interval late. */
	if (is_slowest && s->was_slowest) {
		if (!s->is_on_trial)
			consider_trial(h, slow_ns, tried_ns);
		if (s->is_on_trial)
			extend_trial(h, slow_ns);
	}
	s->was_slowest = is_slowest;
	if (s->is_on_trial)
		update_result(h, slow_ns, own);
	own->tried_ns = may_have_moved_load(h) ? s->tried_ns : 0;
	own->busy_ns = s->busy_ns;
	if (s->busy_ns != 0)
		own->busy_ms = (s->busy_until_ns - h->now.mono_ns) / MS_NS;
}
