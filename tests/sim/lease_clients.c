/*
 * lease_clients.c - clients that hold leases, and a check of the expiry times.
 */
#include "tests/sim/lease_clients.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/wire/frame.h"
#include "raftctl/lib/wire/wire.h"
#include "tests/sim/check_state.h"
#include "tests/sim/sim_clients.h"
#include "tests/sim/sim_server.h"

#define HOLDERS_MAX 8
#define SAMPLE_NS (10 * SIM_MS)

enum { STEP, SAMPLE, STOP_CLOCK, RESTART_CLOCK };

enum request { GRANT, RENEW, SHOW };

struct holder {
	uint64_t lease; /* or 0 */
	uint64_t ttl_ms;
	unsigned renewals; /* number of remaining renewals */
	/* the open request: */
	bool open;
	enum request request;
	uint32_t msgid;
	uint64_t sent, sent_jumps;
	bool was_expired; /* the lease had expired before this request */
	/* the last successful renewal, or the grant: */
	uint64_t renewed_at;		    /* when it was sent */
	uint64_t leaders, jumps, snapshots; /* counters at that time */
};

/* Counters at the time when a lease got its deadline. */
struct lease_start {
	uint64_t due;
	uint64_t leader_time, leaders, jumps;
};

struct lease_holders {
	struct prng prng;
	unsigned count;
	struct holder holder[HOLDERS_MAX];
	uint64_t requests;
	/* regular samples: */
	uint64_t leader_time; /* time in which a leader committed entries */
	uint64_t commit;
	uint64_t term;		   /* highest term of a leader */
	uint64_t leaders;	   /* number of leaders */
	struct lease_start *lease; /* by lease number */
	size_t lease_cap;
	uint64_t first; /* all leases up to this one have expired */
	struct mp_buf buf;
};

void
leases_sim_init(struct sim *sim)
{
	struct lease_holders *w = nonnull(calloc(1, sizeof(*w)));

	prng_init(&w->prng, sim->options.seed, PRNG_LEASE + 1);
	w->count = sim->conf.leases < HOLDERS_MAX ? (unsigned)sim->conf.leases
						  : HOLDERS_MAX;
	mp_buf_init(&w->buf);
	sim->leases = w;
	if (w->count == 0 && sim->conf.lockers == 0)
		return;
	for (unsigned i = 0; i < w->count; i++)
		sim_schedule(sim, SIM_S + prng_below(&w->prng, SIM_S), EV_LEASE,
		    i, STEP, 0);
	sim_schedule(sim, SAMPLE_NS, EV_LEASE, 0, SAMPLE, 0);
	/* A stopped clock breaks the limit on drift that reads by lease rely
	 * on. */
	if (sim->conf.lease_ppm == 0 && prng_below(&w->prng, 2) == 0)
		sim_schedule(sim, 5 * SIM_S, EV_LEASE, 0, STOP_CLOCK, 0);
}

void
leases_sim_free(struct lease_holders *w)
{
	if (w == NULL)
		return;
	mp_buf_release(&w->buf);
	free(w->lease);
	free(w);
}

/* ---- limits ------------------------------------------------------------- */

uint64_t
lease_ns(uint64_t ms, int64_t ppm)
{
	return (uint64_t)((__int128)ms * SIM_MS * 1000000 / (1000000 + ppm));
}

/* Return the longest clock jump that a server can mistake for a slow turn. */
static uint64_t
jump_allowance(const struct sim *sim)
{
	/* With varied settings, a server may have twice the timeout. */
	uint64_t election_us =
	    sim->conf.election_us * (sim->conf.settings != 0 ? 2 : 1);

	return 2 * election_us * SIM_US + SIM_S;
}

/* Check that an existing lease has not outlived its limit. */
static void
check_lease_age(struct sim *sim, uint64_t id, const struct model_lease *l)
{
	struct lease_holders *w = sim->leases;
	struct lease_start *t = &w->lease[id], now;
	uint64_t worked, changes, most;

	now = (struct lease_start){
	    l->due, w->leader_time, w->leaders, sim->clock_jumps};
	if (t->due != l->due) {
		*t = now;
		return;
	}
	worked = now.leader_time - t->leader_time;
	changes = now.leaders - t->leaders;
	/* EXCUSE: "a lease can last longer than its time to live" */
	most = lease_ns(l->ttl, -(int64_t)sim->conf.drift_ppm) +
	       (changes + now.jumps - t->jumps + 1) * jump_allowance(sim) +
	       (changes + 1) * 4 *
		   (sim->conf.election_us +
		       4 * (sim->conf.slow_disk_us + sim->conf.slow_link_us)) *
		   SIM_US;
	if (worked > most)
		sim_fail(sim,
		    "lease %" PRIu64 " with a TTL of %" PRIu64 " ms still "
		    "exists after %" PRIu64 " ms with a leader and "
		    "%" PRIu64 " leader changes",
		    id, l->ttl, worked / SIM_MS, changes);
}

static void
check_lease_ages(struct sim *sim)
{
	struct lease_holders *w = sim->leases;
	const struct lock_model *t = model_locks(check_model(sim));
	uint64_t last = lock_model_last_lease(t);

	if (last == 0)
		return;
	w->lease =
	    grow_array(w->lease, &w->lease_cap, last, sizeof(w->lease[0]));
	for (uint64_t id = w->first + 1; id <= last; id++) {
		const struct model_lease *l = lock_model_lease(t, id);

		if (l->exists)
			check_lease_age(sim, id, l);
		else if (id == w->first + 1)
			w->first = id;
	}
}

/* ---- samples ------------------------------------------------------------ */

/* Measure the time in which a leader commits entries, and check all leases. */
static void
take_sample(struct sim *sim)
{
	struct lease_holders *w = sim->leases;
	struct server *s = server_leader(sim);
	struct raft_status st;
	bool works = false;

	if (s != NULL && server_status(s, &st)) {
		if (st.hard.term > w->term) {
			w->term = st.hard.term;
			w->leaders++;
		}
		works = st.ready && s->paused_until == 0 &&
			s->drift_ppm > -1000000 &&
			(st.commit == st.last || st.commit > w->commit);
		if (st.commit > w->commit)
			w->commit = st.commit;
	}
	if (works)
		w->leader_time += SAMPLE_NS;
	check_lease_ages(sim);
	sim_schedule(sim, SAMPLE_NS, EV_LEASE, 0, SAMPLE, 0);
}

static void
change_clock(struct sim *sim, const struct event *ev)
{
	struct lease_holders *w = sim->leases;
	struct server *s = sim->server[ev->target];

	if (ev->a == RESTART_CLOCK) {
		server_clock_drift(s, (int64_t)ev->b - 1000000);
	} else if (sim->phase == PHASE_FAULTS) {
		unsigned n = (unsigned)prng_below(&w->prng, sim->conf.servers);
		uint64_t end = sim->conf.duration_ms * SIM_MS;
		uint64_t wait =
		    prng_exp(&w->prng, 4 * sim->conf.election_us * SIM_US);

		s = sim->server[n];
		if (s->drift_ppm > -1000000) {
			mark(MARK_CLOCK_STOPPED);
			sim_log(sim, "s%u clock stops", n + 1);
			if (sim->now + wait > end)
				wait = end - sim->now;
			sim_schedule(sim, wait, EV_LEASE, n, RESTART_CLOCK,
			    (uint32_t)(s->drift_ppm + 1000000));
			server_clock_drift(s, -1000000);
		}
		sim_schedule(sim, prng_exp(&w->prng, 10 * SIM_S), EV_LEASE, 0,
		    STOP_CLOCK, 0);
	}
}

/* ---- requests ---------------------------------------------------------- */

static void
send_lease_request(struct sim *sim, unsigned i, enum request request)
{
	static const char *const method[] = {
	    "lease.grant", "lease.renew", "lease.show"};
	struct lease_holders *w = sim->leases;
	struct holder *h = &w->holder[i];
	struct server *s = conn_choose_server(sim, &w->prng, UINT32_MAX);
	const struct model_lease *l =
	    lock_model_lease(model_locks(check_model(sim)), h->lease);

	if (s == NULL || host_pause(s->host) != 0)
		return;
	h->open = true;
	h->request = request;
	h->msgid = (uint32_t)++w->requests;
	h->sent = sim->now;
	h->was_expired = l != NULL && !l->exists;
	h->sent_jumps = sim->clock_jumps;
	mp_buf_reset(&w->buf);
	frame_put_request(&w->buf, h->msgid, method[request]);
	mp_put_array(&w->buf, 1);
	mp_put_u64(&w->buf, request == GRANT ? h->ttl_ms : h->lease);
	(void)conn_send_request(s, conn_name(CONN_LEASE, i, 0), &w->buf);
}

static uint64_t
draw_ttl(struct lease_holders *w)
{
	uint64_t scale = UINT64_C(1) << prng_below(&w->prng, 15);

	return 50 + scale + prng_below(&w->prng, 1000);
}

/* Send the next request of a client and plan the following one. */
static void
run_holder(struct sim *sim, unsigned i)
{
	struct lease_holders *w = sim->leases;
	struct holder *h = &w->holder[i];
	uint64_t wait = h->ttl_ms / 4 + 1;

	/* Members can converge only when the log stops growing. */
	if (sim->phase == PHASE_CONVERGE)
		return;
	if (h->open &&
	    sim->now - h->sent < sim->conf.client_timeout_ms * SIM_MS) {
		wait = 5;
	} else {
		h->open = false;
		if (h->lease == 0) {
			h->ttl_ms = draw_ttl(w);
			h->renewals = (unsigned)prng_below(&w->prng, 6);
			send_lease_request(sim, i, GRANT);
			wait = 5;
		} else if (h->renewals > 0) {
			h->renewals--;
			send_lease_request(sim, i, RENEW);
			wait = prng_below(&w->prng, h->ttl_ms) + 1;
		} else {
			send_lease_request(sim, i, SHOW);
			wait = prng_below(&w->prng, h->ttl_ms / 8 + 10) + 1;
		}
	}
	sim_schedule(sim, wait * SIM_MS, EV_LEASE, i, STEP, 0);
}

void
leases_sim_event(struct sim *sim, const struct event *ev)
{
	if (ev->a == STEP)
		run_holder(sim, ev->target);
	else if (ev->a == SAMPLE)
		take_sample(sim);
	else
		change_clock(sim, ev);
}

/* ---- responses ---------------------------------------------------------- */

static void
handle_expiry(struct sim *sim, struct holder *h)
{
	struct lease_holders *w = sim->leases;
	uint64_t age = sim->now - h->renewed_at, least;
	uint64_t allowance =
	    (sim->clock_jumps - h->jumps) * jump_allowance(sim);

	least = lease_ns(h->ttl_ms, (int64_t)sim->conf.drift_ppm);
	/* Time stamps are rounded to milliseconds.  Allow one at each end.
	 * EXCUSE: "by no more than the time that the clock has gained" */
	if (age + allowance + 2 * SIM_MS < least)
		sim_fail(sim,
		    "lease %" PRIu64 " with a TTL of %" PRIu64 " ms expired "
		    "%" PRIu64 " ms after its renewal",
		    h->lease, h->ttl_ms, age / SIM_MS);
	mark(MARK_LEASE_ENDED);
	if (w->leaders - h->leaders >= 10)
		mark(MARK_LEASE_TEN_LEADERS);
	if (mark_count(MARK_SNAPSHOT_BEGUN_WITH) +
		mark_count(MARK_SNAPSHOT_INSTALLED) >
	    h->snapshots)
		mark(MARK_LEASE_SNAPSHOT);
	h->lease = 0;
}

static void
note_renewal(struct sim *sim, struct holder *h)
{
	struct lease_holders *w = sim->leases;

	h->renewed_at = h->sent;
	h->leaders = w->leaders;
	/* A clock may have jumped after the time stamp was set. */
	h->jumps = h->sent_jumps;
	h->snapshots = mark_count(MARK_SNAPSHOT_BEGUN_WITH) +
		       mark_count(MARK_SNAPSHOT_INSTALLED);
}

static void
on_lease_result(struct sim *sim, struct holder *h, struct mp_span raw)
{
	struct mp_cur c = mp_cur_span(raw);
	struct mp_map m;
	uint64_t lease = 0;

	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get_u64(&m, "lease", &lease) < 0 ||
	    (h->lease != 0 && lease != h->lease)) {
		sim_fail(sim, "a lease request returned an invalid result");
		return;
	}
	if (h->was_expired)
		sim_fail(sim,
		    "a request for lease %" PRIu64 " succeeded after the "
		    "lease expired",
		    lease);
	h->lease = lease;
	if (h->request == GRANT)
		mark(MARK_LEASE_GRANTED);
	if (h->request != SHOW)
		note_renewal(sim, h);
}

void
leases_sim_reply(struct sim *sim, uint64_t client, const struct piece *pieces,
    unsigned count)
{
	struct lease_holders *w = sim->leases;
	struct holder *h = &w->holder[conn_number(client)];
	struct wire_error e = {.status = WIRE_OK};
	struct frame f;
	struct mp_cur cur;

	mp_buf_reset(&w->buf);
	for (unsigned i = 0; i < count; i++)
		mp_put_raw(&w->buf, pieces[i].p, pieces[i].len);
	if (w->buf.failed || frame_parse(w->buf.data, w->buf.len, &f) < 0) {
		sim_fail(sim, "a lease client received an invalid response");
		return;
	}
	if (!h->open || f.msgid != h->msgid)
		return; /* response to an earlier request */
	h->open = false;
	sim_trace(sim, f.msgid);
	cur = mp_cur_span(f.error);
	if (mp_peek(&cur) == MP_NIL) {
		on_lease_result(sim, h, f.result);
		return;
	}
	wire_read_error(f.error, &e);
	if (e.status == WIRE_ABSENT && h->lease != 0)
		handle_expiry(sim, h);
}
