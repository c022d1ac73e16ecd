/*
 * run.c - the engine of `loadgen run`.
 *
 * The connections are spread over the addresses that respond within 100 ms.
 * Operations that are due within 50 microseconds start together.
 */
#include "loadgen/load/run.h"

#include <assert.h>
#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/client/client.h"
#include "raftctl/lib/client/servers/tls_environment.h"

/*
 * The lower bits of a message ID contain the number of the slot.  The upper
 * bits contain a counter, which grows with each request of the slot.  If the
 * response to an abandoned request arrives late, its counter is old, and the
 * response is ignored.
 */
#define SLOT_BITS 20
#define SLOT_MASK (RUN_SLOTS_MAX - 1)
#define EVENTS 64

static_assert(RUN_SLOTS_MAX == 1u << SLOT_BITS, "slots fit into a msgid");
static_assert(RUN_LINKS_MAX <= UINT16_MAX, "run_slot.link");

static struct run *
run_of(struct link *l)
{
	return (
	    struct run *)(void *)((char *)l->set - offsetof(struct run, set));
}

static bool
is_open_loop(const struct run *r)
{
	return r->opt->rate > 0 && r->phase != RUN_LOADING;
}

static bool
waits_on_purpose(const struct op *op)
{
	return op->kind == WORK_WATCH || op->kind == WORK_FETCH;
}

/* ---- outages ----------------------------------------------------------- */

/* Convert a time to seconds since the start of the measurement. */
static double
measured_s(const struct run *r, uint64_t ns)
{
	return ns > r->begin_ns ? (double)(ns - r->begin_ns) / 1e9 : 0;
}

static void
await_write(struct run *r, uint64_t since_ns)
{
	if (r->begin_ns != 0)
		tally_await_write(&r->tally, measured_s(r, since_ns));
}

/*
 * Return true if a stalled read has kept a client of a closed loop from its
 * next write.
 */
static bool
has_delayed_write(const struct run *r, const struct run_slot *s, uint64_t now)
{
	return (double)(now - s->start_ns) >= TALLY_OUTAGE_S * 1e9 &&
	       measured_s(r, now) - r->tally.last_write >= TALLY_OUTAGE_S &&
	       !is_open_loop(r) && work_writes(&r->opt->work) &&
	       !waits_on_purpose(&s->op);
}

/* Update the outages for an operation that has ended. */
static void
track_outage(
    struct run *r, const struct run_slot *s, enum wire_status st, uint64_t now)
{
	if (!work_op_writes(s->op.kind)) {
		if (now > s->start_ns && has_delayed_write(r, s, now))
			await_write(r, s->start_ns);
		return;
	}
	r->open_writes--;
	if (r->begin_ns == 0)
		return;
	if (s->op.measured)
		r->writes_ns = now;
	if (st != WIRE_OK) {
		r->tally.wait.failed++;
		return;
	}
	tally_write(&r->tally, measured_s(r, now));
	if (r->open_writes > 0)
		await_write(r, now);
}

/* ---- slots ------------------------------------------------------------- */

static void
slot_free(struct run *r, struct run_slot *s, uint64_t ready_ns)
{
	struct run_link *l = &r->links[s->link];

	s->start_ns = ready_ns;
	s->next = l->free;
	l->free = (uint32_t)(s - r->slots);
}

/* Pause a client after an error. */
static void
slot_pause(struct run *r, struct run_slot *s, uint64_t now)
{
	uint32_t i = (uint32_t)(s - r->slots);

	s->start_ns = now + RUN_PAUSE_NS;
	s->next = RUN_NO_SLOT;
	if (r->pause_last == RUN_NO_SLOT)
		r->pause_first = i;
	else
		r->slots[r->pause_last].next = i;
	r->pause_last = i;
}

static void
pauses_end(struct run *r, uint64_t now)
{
	struct run_slot *s;

	while (r->pause_first != RUN_NO_SLOT) {
		s = &r->slots[r->pause_first];
		if (s->start_ns > now)
			return;
		r->pause_first = s->next;
		if (r->pause_first == RUN_NO_SLOT)
			r->pause_last = RUN_NO_SLOT;
		slot_free(r, s, s->start_ns);
	}
}

static void
slot_send(struct run *r, struct run_slot *s, uint64_t now)
{
	uint32_t i = (uint32_t)(s - r->slots);

	s->msgid = i | ((s->msgid >> SLOT_BITS) + 1) << SLOT_BITS;
	if (s->msgid == LINK_MSGID_OWN)
		s->msgid = i;
	s->sent_ns = now;
	ops_put_request(&r->ops, &s->op, s->msgid, now - r->zero_ns,
	    &r->links[s->link].link.out);
	s->end = link_end(&r->links[s->link].link);
}

static void
slot_begin(struct run *r, struct run_slot *s, uint64_t start, uint64_t now)
{
	s->busy = true;
	s->start_ns = start;
	s->op.second = false;
	s->loading = r->phase == RUN_LOADING;
	s->op.measured = r->phase == RUN_MEASURE;
	if (s->loading) {
		s->op.kind = WORK_PUT;
		s->op.key = r->loaded++;
	} else {
		s->op.kind = work_next(&r->work, &s->op.key);
	}
	r->issued += s->op.measured;
	r->open++;
	if (work_op_writes(s->op.kind)) {
		r->open_writes++;
		await_write(r, start);
	}
	slot_send(r, s, now);
}

static void
slot_end(struct run *r, struct run_slot *s, enum wire_status st, uint64_t now)
{
	s->busy = false;
	r->open--;
	if (st == WIRE_OK && s->op.measured)
		tally_ok(&r->tally, s->op.kind,
		    now > s->start_ns ? now - s->start_ns : 0);
	else if (s->op.measured)
		tally_error(&r->tally, st);
	if (s->op.measured)
		r->last_ns = now;
	track_outage(r, s, st, now);
	/* If the outcome is unknown, the operation may still take effect, so it
	 * remains open in the history.  The client therefore continues with a
	 * new process number. */
	if (st == WIRE_UNKNOWN || st == WIRE_PROTOCOL_ERROR) {
		s->op.process += r->slot_count;
		r->has_unknown = true;
	}
	/* The put may not have stored this key, so make --load continue from
	 * this key. */
	if (st != WIRE_OK && s->loading && s->op.key < r->loaded)
		r->loaded = s->op.key;
	if (st != WIRE_OK && !is_open_loop(r))
		slot_pause(r, s, now);
	else
		slot_free(r, s, now);
}

static void
slot_fail(struct run *r, struct run_slot *s, enum wire_status st, uint64_t now)
{
	ops_failed(&r->ops, &s->op, st, now - r->zero_ns);
	slot_end(r, s, st, now);
}

/*
 * Stop waiting for the response to a request.  If the request was a write and
 * was sent, its outcome is unknown.
 */
static void
slot_give_up(
    struct run *r, struct run_slot *s, enum wire_status st, uint64_t now)
{
	if (op_is_write(&s->op) &&
	    link_has_sent(&r->links[s->link].link, s->end))
		st = WIRE_UNKNOWN;
	slot_fail(r, s, st, now);
}

/* ---- callbacks of links ------------------------------------------------ */

static void
up_cb(struct link *l)
{
	run_of(l)->answered = true;
	run_of(l)->links[l->index].leaving = false;
	run_of(l)->links[l->index].moving = false;
}

static void
down_cb(struct link *l, const char *why)
{
	struct run *r = run_of(l);
	uint64_t now = mono_ns();
	uint32_t i;

	r->connected_ns = now;
	(void)snprintf(r->why, sizeof(r->why), "%s", why);
	for (i = 0; i < r->slot_count; i++) {
		struct run_slot *s = &r->slots[i];

		if (s->busy && s->link == l->index)
			slot_give_up(r, s, WIRE_UNREACHABLE, now);
	}
}

static void
answer_cb(struct link *l, const struct frame *f, uint64_t now)
{
	struct run *r = run_of(l);
	struct run_slot *s;
	struct wire_error err;
	enum wire_status st;
	bool has_second_part;

	if (sick_servers_read(&r->servers, l, f))
		return;
	if (f->msgid > UINT32_MAX || (f->msgid & SLOT_MASK) >= r->slot_count) {
		r->stray++;
		return;
	}
	s = &r->slots[f->msgid & SLOT_MASK];
	if (!s->busy || s->link != l->index || s->msgid != f->msgid) {
		r->stray++;
		return;
	}
	if (f->error.len != 1 || f->error.p[0] != 0xc0) {
		wire_read_error(f->error, &err);
		if (err.status == WIRE_STOPPING)
			r->links[l->index].leaving = true;
		if (err.status == WIRE_METHOD) {
			r->refused_op = s->op.kind;
			r->refusal = err;
		}
		slot_fail(r, s, err.status, now);
		return;
	}
	st = ops_read_response(
	    &r->ops, &s->op, f->result, now - r->zero_ns, &has_second_part);
	if (st == WIRE_OK && has_second_part)
		slot_send(r, s, now);
	else
		slot_end(r, s, st, now);
}

/* ---- phases ------------------------------------------------------------ */

static void
phase_enter(struct run *r, enum run_phase phase, uint64_t now)
{
	r->phase = phase;
	r->phase_ns = now;
	r->arrivals = 0;
	if (phase == RUN_MEASURE) {
		r->begin_ns = r->last_ns = now;
		r->next_interval_ns = now + 1000000000u;
		r->began_ms = wall_ms();
		if (r->open_writes > 0)
			await_write(r, now);
	}
	if (phase == RUN_DRAIN)
		r->end_ns = now;
	if (r->phase_cb != NULL)
		r->phase_cb(phase, r->phase_ctx);
}

/* Return the time at which a measurement with --time ends. */
static uint64_t
planned_end_ns(const struct run *r)
{
	return r->begin_ns + r->opt->time_ms * 1000000u;
}

static bool
is_time_over(const struct run *r, uint64_t now)
{
	return r->phase == RUN_MEASURE && r->opt->ops == 0 &&
	       now >= planned_end_ns(r);
}

static void
phase_advance(struct run *r, uint64_t now)
{
	const struct run_options *o = r->opt;

	if (r->phase == RUN_LOADING && r->loaded >= o->work.keys &&
	    r->open == 0 && r->pause_first == RUN_NO_SLOT)
		phase_enter(r, RUN_WARMUP, now);
	/* Begin the measurement only when a server is connected, so that the
	 * results do not include the time to connect. */
	if (r->phase == RUN_WARMUP && r->answered &&
	    now >= r->phase_ns + o->warmup_ms * 1000000u)
		phase_enter(r, RUN_MEASURE, now);
	if (is_time_over(r, now) ||
	    (r->phase == RUN_MEASURE && o->ops > 0 && r->issued >= o->ops))
		phase_enter(r, RUN_DRAIN, now);
}

static bool
may_begin(const struct run *r)
{
	switch (r->phase) {
	case RUN_LOADING:
		return r->loaded < r->opt->work.keys;
	case RUN_WARMUP:
		return true;
	case RUN_MEASURE:
		return r->opt->ops == 0 || r->issued < r->opt->ops;
	case RUN_DRAIN:
		break;
	}
	return false;
}

/* Return the time when the next operation is due under --rate. */
static uint64_t
due_ns(const struct run *r)
{
	return r->phase_ns +
	       (uint64_t)((double)r->arrivals * 1e9 / r->opt->rate);
}

static struct run_slot *
slot_get(struct run *r, struct run_link *l)
{
	struct run_slot *s;

	if (l->link.state != LINK_UP || l->leaving || l->moving ||
	    l->free == RUN_NO_SLOT)
		return NULL;
	s = &r->slots[l->free];
	l->free = s->next;
	return s;
}

static void
pump_closed(struct run *r, uint64_t now)
{
	struct run_slot *s;
	unsigned i;

	for (i = 0; i < r->opt->connections; i++)
		while (may_begin(r) && (s = slot_get(r, &r->links[i])) != NULL)
			/* If the slot became free in an earlier phase, measure
			 * the latency from the start of this phase. */
			slot_begin(r, s,
			    s->start_ns > r->phase_ns ? s->start_ns
						      : r->phase_ns,
			    now);
}

/*
 * Return a free slot, or NULL.  Use the links round-robin, to distribute the
 * load over the servers.
 */
static struct run_slot *
slot_get_any(struct run *r)
{
	struct run_slot *s;
	unsigned i;

	for (i = 0; i < r->opt->connections; i++) {
		r->last_link = (r->last_link + 1) % r->opt->connections;
		s = slot_get(r, &r->links[r->last_link]);
		if (s != NULL)
			return s;
	}
	return NULL;
}

/* Start the operations that are due until `until`, while slots are free. */
static void
start_due(struct run *r, uint64_t until, uint64_t now)
{
	struct run_slot *s;
	uint64_t due;

	while (may_begin(r) && (due = due_ns(r)) <= until) {
		s = slot_get_any(r);
		if (s == NULL)
			return;
		r->arrivals++;
		r->pumped_ns = now;
		slot_begin(r, s, due, now);
	}
}

static void
pump_open(struct run *r, uint64_t now)
{
	if (now >= r->pumped_ns + RUN_TICK_NS)
		start_due(r, now, now);
}

static void
check_timeouts(struct run *r, uint64_t now)
{
	uint64_t limit = (uint64_t)r->opt->timeout_ms * 1000000u;
	struct run_slot *s;
	struct link *l;
	uint32_t i;

	for (i = 0; i < r->slot_count; i++) {
		s = &r->slots[i];
		if (!s->busy || now - s->sent_ns < limit)
			continue;
		l = &r->links[s->link].link;
		slot_give_up(r, s, WIRE_TIMEOUT, now);
		/* The server may never respond on this connection, so use
		 * another one. */
		link_fail(l, "timed out");
	}
	for (i = 0; i < r->opt->connections; i++) {
		l = &r->links[i].link;
		link_tick(l, now);
		if (l->state == LINK_UP)
			r->connected_ns = now;
		if (l->state == LINK_CLOSED && l->why[0] != '\0')
			memcpy(r->why, l->why, sizeof(r->why));
	}
}

/*
 * If the server is stopping or another server leads, disconnect as soon as the
 * link has no open request.
 */
static void
leave_server(struct run *r, struct run_link *l)
{
	uint32_t i;

	if (!(l->leaving || l->moving) || l->link.state != LINK_UP)
		return;
	for (i = 0; i < r->slot_count; i++)
		if (r->slots[i].busy && r->slots[i].link == l->link.index)
			return;
	if (l->leaving) {
		link_fail(&l->link, "the server is stopping");
	} else {
		link_move(&l->link, r->finder.found);
		link_tick(&l->link, mono_ns());
	}
}

static void
follow_leader(struct run *r, uint64_t now)
{
	uint64_t to_leave;

	if (!r->seeks_leader)
		return;
	to_leave = r->only_writes ? UINT64_MAX : r->servers.sick;
	if ((to_leave == 0 && r->finder.link.state == LINK_CLOSED) ||
	    !finder_poll(&r->finder, now))
		return;
	to_leave &= ~(UINT64_C(1) << r->finder.found.endpoint);
	for (unsigned i = 0; i < r->opt->connections; i++)
		r->links[i].moving = to_leave >> r->links[i].link.endpoint & 1;
}

/* ---- the loop ---------------------------------------------------------- */

static void
print_interval(const struct run *r, const struct tally_interval *i)
{
	switch (r->opt->progress) {
	case RUN_TEXT:
		fprintf(stderr,
		    "%.0f s: %llu ops/s, p50 %.2f ms, p99 %.2f ms, %llu "
		    "errors\n",
		    i->t, (unsigned long long)i->ops, (double)i->p50_ns / 1e6,
		    (double)i->p99_ns / 1e6, (unsigned long long)i->errors);
		break;
	case RUN_JSON:
		fprintf(stderr,
		    "{\"t\":%.3f,\"ops\":%llu,\"errors\":%llu,"
		    "\"p50\":%.4f,\"p99\":%.4f}\n",
		    i->t, (unsigned long long)i->ops,
		    (unsigned long long)i->errors, (double)i->p50_ns / 1e6,
		    (double)i->p99_ns / 1e6);
		break;
	case RUN_QUIET:
	case RUN_PROGRESSES:
		break;
	}
}

static void
end_interval(struct run *r, uint64_t now)
{
	const struct tally_interval *i;

	if (r->phase == RUN_LOADING && r->opt->progress == RUN_TEXT)
		fprintf(stderr, "loaded %llu of %llu keys\n",
		    (unsigned long long)(r->loaded > r->open
					     ? r->loaded - r->open
					     : 0),
		    (unsigned long long)r->opt->work.keys);
	r->next_interval_ns = now + 1000000000u;
	if (r->begin_ns == 0)
		return;
	i = tally_end_interval(&r->tally, (double)(now - r->begin_ns) / 1e9);
	if (i != NULL)
		print_interval(r, i);
}

/* Return the time in nanoseconds for which the loop can sleep. */
static uint64_t
idle_ns(const struct run *r, uint64_t now)
{
	uint64_t until = r->next_sweep_ns, due;

	if (r->next_interval_ns < until)
		until = r->next_interval_ns;
	if (r->pause_first != RUN_NO_SLOT &&
	    r->slots[r->pause_first].start_ns < until)
		until = r->slots[r->pause_first].start_ns;
	if (is_open_loop(r) && may_begin(r)) {
		due = due_ns(r);
		if (due < r->pumped_ns + RUN_TICK_NS)
			due = r->pumped_ns + RUN_TICK_NS;
		/* An operation that is already due waits for a free slot.
		 * No timer is necessary, because the response that frees a
		 * slot wakes the loop. */
		if (due > now && due < until)
			until = due;
	}
	return until > now ? until - now : 0;
}

static void
wait_events(struct run *r, uint64_t ns)
{
	struct timespec ts = {.tv_sec = (time_t)(ns / 1000000000u),
	    .tv_nsec = (long)(ns % 1000000000u)};
	struct epoll_event ev[EVENTS];
	int n, i;

#if __GLIBC_PREREQ(2, 35)
	/* Unlike the system call, tests/stall can replace this function. */
	n = epoll_pwait2(r->set.epoll, ev, EVENTS, &ts, NULL);
#else
	n = (int)syscall(
	    SYS_epoll_pwait2, r->set.epoll, ev, EVENTS, &ts, NULL, (size_t)0);
#endif
	if (n < 0 && errno == ENOSYS) /* before Linux 5.11 */
		n = epoll_wait(
		    r->set.epoll, ev, EVENTS, (int)((ns + 999999) / 1000000));
	for (i = 0; i < n; i++)
		link_event(ev[i].data.ptr, ev[i].events);
}

static void
flush_links(struct run *r)
{
	const bool asks = r->seeks_leader && !r->only_writes;
	const uint64_t now = asks ? mono_ns() : 0;

	for (unsigned i = 0; i < r->opt->connections; i++) {
		if (asks)
			sick_servers_ask(&r->servers, &r->links[i].link, now);
		if (r->links[i].link.out.len > 0)
			link_flush(&r->links[i].link);
		leave_server(r, &r->links[i]);
	}
}

static void
run_timers(struct run *r, uint64_t now)
{
	if (now >= r->next_sweep_ns) {
		check_timeouts(r, now);
		r->next_sweep_ns = now + RUN_SWEEP_NS;
	}
	follow_leader(r, now);
	pauses_end(r, now);
	if (now >= r->next_interval_ns)
		end_interval(r, now);
}

/* Abandon all operations in flight. */
static void
abandon_operations(struct run *r, uint64_t now)
{
	uint32_t i;

	for (i = 0; i < r->slot_count; i++)
		if (r->slots[i].busy)
			slot_give_up(r, &r->slots[i], WIRE_TIMEOUT, now);
}

/* Wait for the open requests, so that none stores a key after the cleanup. */
static void
await_responses(struct run *r)
{
	uint64_t end = mono_ns() + r->opt->timeout_ms * UINT64_C(1000000);

	while (r->open > 0 && mono_ns() < end) {
		flush_links(r);
		wait_events(r, RUN_SWEEP_NS);
	}
}

static bool
has_failed(const struct run *r)
{
	return r->refusal.status != WIRE_OK ||
	       (r->ends_at_error && r->tally.now_errors > 0);
}

/*
 * Start no more operations, because of a signal or a refusal.  Return true as
 * long as the loop may still wait for outstanding responses.
 */
static bool
may_finish(struct run *r, uint64_t now)
{
	if (r->phase == RUN_MEASURE)
		phase_enter(r, RUN_DRAIN, now);
	return r->phase == RUN_DRAIN && now - r->phase_ns < RUN_FINISH_NS;
}

/* Count the operations that could not start, for example without a server. */
static void
await_unstarted(struct run *r)
{
	if (r->opt->rate > 0) {
		if (run_late(r) > 0)
			await_write(
			    r, r->begin_ns + (uint64_t)((double)r->issued *
							1e9 / r->opt->rate));
		return;
	}
	for (uint32_t i = 0; i < r->slot_count; i++)
		await_write(r, r->slots[i].start_ns);
}

/*
 * If the run ends during a write outage, record this outage.  The outage lasts
 * until the end of the measurement.  If writes were still in flight at that
 * time, it lasts until the last of them has ended.
 */
static void
end_outage(struct run *r)
{
	uint64_t end = r->opt->ops > 0 ? 0 : r->end_ns;

	if (r->begin_ns == 0 || !work_writes(&r->opt->work))
		return;
	if (r->opt->ops == 0)
		await_unstarted(r);
	if (r->writes_ns > end)
		end = r->writes_ns;
	if (end > r->begin_ns)
		tally_write(&r->tally, measured_s(r, end));
}

/* Return true if the run should fail, because it reaches no server. */
static bool
is_unreachable(const struct run *r, uint64_t now)
{
	uint64_t limit = r->opt->timeout_ms * UINT64_C(1000000);

	if (!r->answered)
		return now - r->zero_ns > limit;
	/* A measurement with --time ends without a server, too. */
	if (r->opt->ops == 0 && r->phase != RUN_LOADING)
		return false;
	return now > r->connected_ns + limit + r->reconnect_ns;
}

int
run_go(struct run *r, const volatile int *stop)
{
	uint64_t now = mono_ns();

	r->zero_ns = r->connected_ns = now;
	r->next_interval_ns = now + 1000000000u;
	phase_enter(r, r->opt->load ? RUN_LOADING : RUN_WARMUP, now);
	for (;;) {
		run_timers(r, now);
		/* The loop may have slept past the last operations. */
		if (is_open_loop(r) && is_time_over(r, now))
			start_due(r, planned_end_ns(r) - 1, now);
		phase_advance(r, now);
		if (r->phase == RUN_DRAIN && r->open == 0)
			break;
		if (is_unreachable(r, now))
			return -EHOSTUNREACH;
		if ((*stop != 0 || has_failed(r)) && !may_finish(r, now))
			break;
		if (is_open_loop(r))
			pump_open(r, now);
		else
			pump_closed(r, now);
		flush_links(r);
		wait_events(r, idle_ns(r, now));
		now = mono_ns();
	}
	if (r->phase == RUN_MEASURE)
		r->end_ns = now;
	if (r->opt->is_fresh) {
		await_responses(r);
		now = mono_ns();
	}
	abandon_operations(r, now);
	end_outage(r);
	if (r->tally.now.count > 0 || r->tally.now_errors > 0)
		(void)tally_end_interval(
		    &r->tally, (double)(now - r->begin_ns) / 1e9);
	return 0;
}

static bool
has_only_writes(const struct run_options *o)
{
	for (unsigned i = 0; i < WORK_OPS; i++)
		if (o->work.share[i] > 0 && !work_op_writes((enum work_op)i))
			return false;
	return true;
}

int
run_init(struct run *r, const struct run_options *opt,
    struct endpoint *endpoints, unsigned count, struct recorder *recorder)
{
	uint32_t i, link;
	int err;

	memset(r, 0, sizeof(*r));
	r->opt = opt;
	r->reconnect_ns = RUN_RECONNECT_NS;
	r->slot_count = opt->clients * opt->pipeline;
	r->pause_first = r->pause_last = RUN_NO_SLOT;
	r->set = (struct link_set){.endpoints = endpoints,
	    .count = count,
	    .leader_only = opt->target == RUN_LEADER,
	    .group = client_group(NULL),
	    .cluster = opt->cluster,
	    .now_cb = mono_ns,
	    .up_cb = up_cb,
	    .down_cb = down_cb,
	    .answer_cb = answer_cb};
	tally_init(&r->tally);
	work_init(&r->work, &opt->work);
	r->set.epoll = epoll_create1(EPOLL_CLOEXEC);
	if (r->set.epoll < 0)
		return -errno;
	err = tls_from_environment(endpoints, count, &r->set.tls, NULL);
	if (err == 0)
		err = ops_init(&r->ops, opt, &r->work, recorder);
	r->links = calloc(opt->connections, sizeof(*r->links));
	r->slots = calloc(r->slot_count, sizeof(*r->slots));
	if (err < 0 || r->links == NULL || r->slots == NULL) {
		run_release(r);
		return -ENOMEM;
	}
	for (i = 0; i < opt->connections; i++) {
		link_init(&r->links[i].link, &r->set, i);
		r->links[i].free = RUN_NO_SLOT;
	}
	for (i = 0; i < r->slot_count; i++) {
		link = (i / opt->pipeline) % opt->connections;
		r->slots[i].link = (uint16_t)link;
		r->slots[i].op.process = i;
		slot_free(r, &r->slots[i], 0);
	}
	/* A history should include the writes that followers forward. */
	r->seeks_leader = count > 1 && opt->target == RUN_ANY &&
			  !opt->has_target && opt->history == NULL;
	r->only_writes = has_only_writes(opt);
	if (r->seeks_leader)
		finder_init(&r->finder, &r->set);
	return 0;
}

void
run_release(struct run *r)
{
	unsigned i;

	for (i = 0; r->links != NULL && i < r->opt->connections; i++)
		link_release(&r->links[i].link);
	if (r->seeks_leader)
		finder_release(&r->finder);
	r->seeks_leader = false;
	for (i = 0; i < r->set.count; i++)
		endpoint_release(&r->set.endpoints[i]);
	free(r->links);
	free(r->slots);
	tls_free(r->set.tls);
	r->set.tls = NULL;
	if (r->set.epoll >= 0)
		close(r->set.epoll);
	ops_release(&r->ops);
	tally_release(&r->tally);
	r->links = NULL;
	r->slots = NULL;
}

double
run_seconds(const struct run *r)
{
	uint64_t end = r->opt->ops > 0 ? r->last_ns : r->end_ns;

	if (r->last_ns > end)
		end = r->last_ns;
	return end > r->begin_ns ? (double)(end - r->begin_ns) / 1e9 : 0;
}

uint64_t
run_late(const struct run *r)
{
	uint64_t end = r->end_ns;
	double due;

	if (r->opt->rate <= 0 || r->opt->ops > 0 || r->end_ns == 0)
		return 0;
	if (end > planned_end_ns(r))
		end = planned_end_ns(r);
	/* Do not count the operation that is due exactly at the end. */
	due = ceil(((double)(end - r->begin_ns) - 0.5) * r->opt->rate / 1e9);
	return due > (double)r->issued ? (uint64_t)due - r->issued : 0;
}
