/*
 * floor.c - check and hinder the rise of a group to the floor.
 */
#include "tests/sim/floor.h"

#include <inttypes.h>
#include <sys/param.h>

#include "raftctl/lib/wire/feature_level.h"
#include "raftd/host/base/base.h"
#include "raftwal/log/record.h"
#include "tests/sim/sim_faults.h"
#include "tests/sim/sim_server.h"

static uint32_t
get_floor(const struct server *s)
{
	return host_identity(s->host)->streams ? FSM_LEVEL_FLOOR_STREAMS
					       : FSM_LEVEL_FLOOR;
}

static bool
is_below_floor(const struct server *s)
{
	return host_level(s->host) < get_floor(s);
}

/*
 * Return the highest level that group 1 has shown to this server.  The current
 * one is lower while group 1 replays its log, and a write can be late.
 */
static uint32_t
note_first_level(struct server *s)
{
	const struct host_env *env = &s->host->env;
	const uint32_t level = env->first_group_level != NULL
				   ? env->first_group_level(env->ctx)
				   : FSM_LEVEL_LAST;

	s->floor.first_level = MAX(s->floor.first_level, level);
	return s->floor.first_level;
}

/* ---- entries ------------------------------------------------------------- */

/* Return the level of a `rules` entry, or 0 for another command. */
static uint64_t
read_level(const struct record *r)
{
	struct mp_cur c = mp_cur(r->payload, r->len);
	struct mp_span method;
	uint32_t count;
	uint64_t level;

	if (mp_read_bytes(&c, &method) < 0 || !mp_span_eq(method, "rules") ||
	    mp_read_array(&c, &count) < 0 || mp_read_u64(&c, &level) < 0)
		return 0;
	return level;
}

static void
check_proposal(struct server *s, const struct record *r)
{
	const uint64_t level = read_level(r);

	if (is_below_floor(s) && level < get_floor(s)) {
		sim_fail(s->sim,
		    "s%u proposes entry %" PRIu64 " below the floor",
		    s->number + 1, r->index);
	} else if (level > host_level(s->host) &&
		   note_first_level(s) < MAX(level, FSM_LEVEL_FLOOR)) {
		sim_fail(s->sim, "s%u raises the feature level before group 1",
		    s->number + 1);
	} else if (is_below_floor(s)) {
		s->floor.index = r->index;
		s->floor.term = r->term;
		s->floor.has_just_proposed = true;
	}
}

void
floor_check_write(struct server *s, const struct job *job)
{
	struct raft_status st;

	if (!server_is_up(s) || host_level(s->host) == FSM_LEVEL_LAST ||
	    !server_status(s, &st) || st.role != RAFT_LEADER)
		return;
	for (int i = 0; i < job->iovcnt; i++) {
		const uint8_t *data = job->iov[i].iov_base;
		size_t len = job->iov[i].iov_len, n;
		struct record r;

		for (; len > 0 && (n = record_read(data, len, &r)) > 0;
		     data += n, len -= n)
			if (r.kind == RECORD_COMMAND && r.term == st.hard.term)
				check_proposal(s, &r);
	}
}

/* ---- requests ------------------------------------------------------------ */

static bool
leads(const struct server *s)
{
	return s->host->st.role == RAFT_LEADER &&
	       s->host->members.leads_ns != 0;
}

static void
check_reads(struct server *s)
{
	static const enum request_state states[] = {
	    REQUEST_READING, REQUEST_READY};
	const struct host *h = s->host;
	const struct request *r;

	for (size_t i = 0; i < sizeof(states) / sizeof(states[0]); i++)
		TAILQ_FOREACH (r, &h->requests.queue[states[i]], link)
			if (r->kind == REQUEST_QUERY)
				sim_fail(s->sim,
				    "s%u serves a read below the floor",
				    s->number + 1);
}

static void
check_waiting(struct server *s)
{
	const struct host *h = s->host;
	const bool must_refuse =
	    s->floor.first_level < FSM_LEVEL_FLOOR &&
	    h->now.mono_ns - h->members.leads_ns >= h->opt.election_ns;
	const struct request *r;

	TAILQ_FOREACH (r, &h->requests.queue[REQUEST_WAITING], link) {
		if (r->kind != REQUEST_COMMAND && r->kind != REQUEST_QUERY)
			continue;
		mark(MARK_FLOOR_HELD);
		if (must_refuse)
			sim_fail(s->sim,
			    "s%u holds a request although it waits for group 1",
			    s->number + 1);
	}
}

void
floor_check_reply(struct server *s, const struct host_reply *reply)
{
	if (!server_is_up(s))
		return;
	if (!is_below_floor(s)) {
		if (s->floor.has_refused && reply->type == REPLY_RESULT) {
			s->floor.has_refused = false;
			mark(MARK_FLOOR_AFTER_FIRST);
		}
		return;
	}
	check_reads(s);
	if (leads(s) && reply->type == REPLY_ERROR &&
	    reply->error->status == WIRE_BUSY &&
	    note_first_level(s) < FSM_LEVEL_FLOOR) {
		s->floor.has_refused = true;
		mark(MARK_FLOOR_REFUSED);
	}
}

/* ---- the rise ------------------------------------------------------------ */

static void
mark_founders(const struct sim *sim)
{
	for (unsigned i = 0; i < sim->conf.servers; i++)
		if (sim->server[i]->starts == 0)
			mark(MARK_FLOOR_ABSENT);
		else if (!server_is_upgraded(sim->server[i]))
			mark(MARK_FLOOR_LIMITED);
}

/* Note how the pending entry of a leader ends. */
static void
follow_proposal(struct server *s)
{
	struct raft_status st;

	if (s->floor.index == 0 || !server_status(s, &st))
		return;
	if (st.role != RAFT_LEADER || st.hard.term != s->floor.term)
		mark(MARK_FLOOR_DEPOSED);
	else if (st.commit >= s->floor.index)
		mark_founders(s->sim);
	else
		return;
	s->floor.index = 0;
}

void
floor_check_turn(struct server *s)
{
	if (s->fatal != 0)
		return;
	(void)note_first_level(s);
	follow_proposal(s);
	if (!is_below_floor(s))
		return;
	check_reads(s);
	if (leads(s))
		check_waiting(s);
}

void
floor_check_reached(const struct server *s)
{
	if (is_below_floor(s))
		sim_fail(s->sim, "liveness: the group stays below the floor");
}

/* ---- faults -------------------------------------------------------------- */

void
floor_note_crash(const struct server *s)
{
	if (s->floor.index != 0)
		mark(MARK_FLOOR_CRASH);
}

bool
floor_interrupt_leader(struct server *s)
{
	static const enum fault faults[] = {
	    FAULT_KILL, FAULT_POWER, FAULT_ISOLATE_LEADER};
	struct sim *sim = s->sim;
	const uint64_t election_ns = sim->conf.election_us * SIM_US;
	const bool is_due = s->floor.has_just_proposed && s->floor.index != 0;
	enum fault f;

	s->floor.has_just_proposed = false;
	if (!is_due || sim->phase != PHASE_FAULTS ||
	    sim->floor_faults == sim->conf.floor_faults)
		return false;
	sim->floor_faults++;
	f = faults[prng_below(
	    &s->crash_prng, sizeof(faults) / sizeof(faults[0]))];
	if ((sim->conf.faults >> f & 1) == 0)
		return false;
	if (f == FAULT_ISOLATE_LEADER) {
		nemesis_isolate(s, 3 * election_ns);
		return false;
	}
	server_crash(s, f == FAULT_POWER, true);
	server_start_in(s, prng_exp(&s->crash_prng, election_ns));
	return true;
}
