/*
 * processes.c - run raftd-kafka and raftd-gateway on a simulated process_env.
 */
#include "tests/sim/gateways/processes.h"

#include <stdio.h>
#include <sys/param.h>

#include "raftd/gateway/gateway.h"
#include "raftd/gateway/startup.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/connection_limit.h"
#include "raftd/gateway_common/upstream.h"
#include "raftd/kafka/kafka.h"
#include "tests/sim/gateways/raftd_client.h"
#include "tests/sim/sim_server.h"

#define START_NS (100 * SIM_MS) /* between attempts to start a process */
#define JOB_NS (20 * SIM_MS)	/* mean time of a password hash */
#define CLOCK_BASE_NS (1000 * SIM_S)
#define CONNECTIONS_MAX 1000
#define SMALL_SOCKET_LEN 4096
#define FULL_SOCKET_NS (10 * SIM_MS) /* until the next attempt to write */

struct sim_process {
	struct process_env env; /* first member, see sim_of() */
	struct world *world;
	unsigned node;
	enum service service;
	struct process *process; /* NULL: not running */
	/* The process is being freed.  Nothing that it sends may arrive. */
	bool is_killed;
	uint64_t stalled_until;
	uint64_t busy_until; /* with the calls that it has begun */
	struct alarm start, job_alarm, reload;
	struct process_job job;
};

static struct sim_process *
sim_of(const struct process *d)
{
	return (struct sim_process *)d->env;
}

/* During an event, the clock of a process advances with its work. */
static uint64_t
get_time(const struct sim_process *p)
{
	return MAX(p->world->now, p->busy_until);
}

static uint64_t
read_now_ns(const struct process *d)
{
	return CLOCK_BASE_NS + get_time(sim_of(d));
}

static uint64_t
read_wall_ms(const struct process *d)
{
	const struct sim_process *p = sim_of(d);

	return server_time(p->world->group[1]->server[p->node]).wall_ms;
}

static bool
read_random(const struct process *d, void *out, size_t len)
{
	prng_bytes(&sim_of(d)->world->prng, out, len);
	return true;
}

/* ---- timers and jobs ----------------------------------------------------- */

/* A timer has an alarm only while it is pending. */
static void
init_timer(struct timer *t)
{
	t->handle = NULL;
}

static void
stop_timer(struct timer *t)
{
	if (t->handle != NULL)
		alarm_stop(t->handle);
	free(t->handle);
	t->handle = NULL;
}

static void
on_timer_alarm(void *ctx)
{
	struct timer *t = ctx;

	if (t->period_ns > 0)
		(void)timer_start(t, t->period_ns);
	else
		stop_timer(t);
	t->cb(t->ctx);
}

static bool
start_timer(struct timer *t, uint64_t ns)
{
	struct sim_process *p = sim_of(t->process);

	if (t->handle == NULL) {
		t->handle = nonnull(malloc(sizeof(struct alarm)));
		alarm_init(
		    t->handle, p->world, &p->stalled_until, on_timer_alarm, t);
	}
	alarm_set(t->handle, get_time(p) + ns);
	return true;
}

static void
fire_timer(struct timer *t)
{
	(void)start_timer(t, 0);
}

static bool
is_timer_pending(const struct timer *t)
{
	return t->handle != NULL;
}

static void
on_job_alarm(void *ctx)
{
	const struct process_job job = ((struct sim_process *)ctx)->job;

	job.work(job.ctx);
	job.done(job.ctx);
}

static bool
start_job(struct process *d, const struct process_job *job)
{
	struct sim_process *p = sim_of(d);

	p->job = *job;
	alarm_set(
	    &p->job_alarm, p->world->now + prng_exp(&p->world->prng, JOB_NS));
	return true;
}

static void
cancel_job(struct process *d)
{
	alarm_stop(&sim_of(d)->job_alarm);
}

/* ---- calls to raftd ------------------------------------------------------ */

static bool
open_caller(struct caller *c, client_notify_cb *notify, void *ctx)
{
	const struct upstream *u = c->upstream;
	struct sim_process *p = sim_of(u->process);
	const struct raftd_hello hello = {.node = p->node,
	    .group = (uint32_t)strtoul(u->group, NULL, 10),
	    .who = u->who,
	    .represents = true};

	c->handle = raftd_client_new(p->world, &hello, &p->stalled_until);
	raftd_client_on_notify(c->handle, notify, ctx);
	return true;
}

static void
close_caller(struct caller *c)
{
	raftd_client_free(c->handle);
}

static int
begin_call(struct caller *c, const struct upstream_call *call)
{
	struct sim_process *p = sim_of(c->upstream->process);

	if (p->is_killed)
		return 0;
	world_note_call(p->world, p->process, call);
	raftd_client_call(c->handle, call);
	if (p->world->conf.call_us != 0) {
		p->busy_until = get_time(p) + p->world->conf.call_us * SIM_US;
		p->stalled_until = MAX(p->stalled_until, p->busy_until);
	}
	return 0;
}

static size_t
count_pending(const struct caller *c)
{
	return raftd_client_pending(c->handle);
}

/* The model has no WIRE_WAITING, and its sockets take everything. */
static bool
is_full(const struct caller *c)
{
	const uint64_t max =
	    sim_of(c->upstream->process)->world->conf.open_calls_max;

	return max != 0 && raftd_client_pending(c->handle) >= max;
}

/* ---- connections of clients ---------------------------------------------- */

struct linked_conn {
	struct conn conn; /* first member, see linked_of() */
	struct link_end *end;
	char who[CONN_WHO_MAX];
	bool reads;
	bool has_ended; /* the client has closed; not reported yet */
	struct alarm ended, writable;
};

static struct linked_conn *
linked_of(struct conn *c)
{
	return (struct linked_conn *)c;
}

static bool
on_input(void *ctx, const uint8_t *data, size_t len)
{
	struct linked_conn *l = ctx;

	if (!l->reads)
		return false;
	world_note_read(l->end->link->world, &l->conn, mp_span(data, len));
	(void)conn_input(&l->conn, data, len);
	return true;
}

static void
on_input_end(void *ctx)
{
	struct linked_conn *l = ctx;

	l->has_ended = true;
	if (l->reads)
		conn_input_ended(&l->conn);
}

static bool
set_reading(struct conn *c, bool reads)
{
	struct linked_conn *l = linked_of(c);

	if (reads && !l->reads && l->has_ended)
		alarm_set(&l->ended, 0);
	else if (reads && !l->reads)
		link_retry(l->end, 0);
	l->reads = reads;
	return true;
}

static void
on_writable(void *conn)
{
	conn_writable(conn);
}

static ssize_t
write_output(struct conn *c, const struct iovec *piece, int count)
{
	const struct link *link = linked_of(c)->end->link;

	if (link->world->conf.small_buffers != 0 &&
	    link->client.unread > SMALL_SOCKET_LEN) {
		mark(MARK_WATCHES_SOCKET_FULL);
		alarm_set(
		    &linked_of(c)->writable, link->world->now + FULL_SOCKET_NS);
		return 0;
	}
	(void)count; /* like a socket, take only a part of a long response */
	link_send(linked_of(c)->end, piece->iov_base, piece->iov_len);
	return (ssize_t)piece->iov_len;
}

static bool
identify(struct conn *c)
{
	memcpy(c->who, linked_of(c)->who, sizeof(c->who));
	return strcmp(linked_of(c)->who, WITHOUT_CERTIFICATE) != 0;
}

static void
set_reset(struct conn *c, bool resets)
{
	(void)c, (void)resets; /* clients treat both kinds of end alike */
}

/* A link cannot close in one direction.  The failure closes it in both. */
static bool
end_output(struct conn *c)
{
	(void)c;
	return false;
}

static void
free_conn(struct conn *c)
{
	struct linked_conn *l = linked_of(c);

	alarm_stop(&l->ended);
	alarm_stop(&l->writable);
	link_close(l->end);
	free(l);
}

static void
start_listening(struct process *d)
{
	(void)d; /* process_connect() checks d->is_open */
}

struct link *
process_connect(
    struct world *w, unsigned node, enum service service, const char *who)
{
	static const struct link_handler handler = {on_input, on_input_end};
	struct sim_process *p = w->process[node][service];
	struct linked_conn *l;
	struct link *link;

	if (p->process == NULL || !p->process->is_open ||
	    !conn_make_room(p->process, ""))
		return NULL;
	link = link_new(w, w->conf.delay_us * SIM_US, w->conf.late_ppm);
	l = nonnull(calloc(1, sizeof(*l)));
	l->end = &link->server;
	snprintf(l->who, sizeof(l->who), "%s", who);
	alarm_init(&l->ended, w, &p->stalled_until, on_input_end, l);
	alarm_init(&l->writable, w, &p->stalled_until, on_writable, l);
	link_attach(l->end, &handler, l, &p->stalled_until);
	conn_start(p->process, &l->conn, "");
	return link;
}

/* ---- start and end ------------------------------------------------------- */

static void
ignore_warning(const struct process *d, const char *text)
{
	(void)d, (void)text;
}

static const struct process_env simulated_env = {
    .now_ns = read_now_ns,
    .wall_ms = read_wall_ms,
    .random = read_random,
    .warn = ignore_warning,
    .timer_init = init_timer,
    .timer_start = start_timer,
    .timer_fire = fire_timer,
    .timer_stop = stop_timer,
    .timer_is_pending = is_timer_pending,
    .caller_open = open_caller,
    .caller_close = close_caller,
    .call = begin_call,
    .pending = count_pending,
    .is_full = is_full,
    .abandon = raftd_client_abandon,
    .listen = start_listening,
    .conn_read = set_reading,
    .conn_write = write_output,
    .conn_identify = identify,
    .conn_set_reset = set_reset,
    .conn_shutdown = end_output,
    .conn_free = free_conn,
    .job_start = start_job,
    .job_cancel = cancel_job,
    .password_cost = {"$1$", 1}, /* MD5, because it is fast */
};

/* Pass the settings of both services, as start_gateways.c does. */
static void
send_settings(struct sim_process *p)
{
	struct mp_buf b;
	struct mp_cur cur;
	struct mp_map m;

	mp_buf_init(&b);
	mp_put_map(&b, 7);
	/* With room for only a few reads, other reads wait in a queue. */
	mp_put_kv_u64(&b, "client_output",
	    (p->node + 1) * 3 * (uint64_t)WIRE_VALUE_LEN_DEFAULT);
	mp_put_kv_u64(&b, "partitions", p->world->conf.partitions);
	mp_put_kv_u64(
	    &b, "access", node_rules_get(p->world, p->node, 1)->version);
	mp_put_kv_u64(&b, "election_ms", p->world->conf.election_us / 1000);
	mp_put_kv_bool(&b, "creates", true);
	mp_put_kv_bool(&b, "insecure", true);
	mp_put_kv_u64(&b, "progress_ms", 5000);
	cur = mp_cur(b.data, b.len);
	if (mp_read_mapping(&cur, &m) < 0 ||
	    !p->process->service->settings(p->process, &m))
		abort();
	mp_buf_release(&b);
}

static void
on_reload_alarm(void *ctx)
{
	struct sim_process *p = ctx;

	if (p->process != NULL)
		send_settings(p);
}

void
processes_reload(struct world *w, unsigned node)
{
	for (int i = 0; i < SERVICE_COUNT; i++)
		alarm_set(&w->process[node][i]->reload, w->now);
}

static void
on_start_alarm(void *ctx)
{
	struct sim_process *p = ctx;
	struct world *w = p->world;
	const bool is_kafka = p->service == SERVICE_KAFKA;
	struct process *d;

	if (is_kafka &&
	    (p->node + 1 == w->conf.node_without_kafka ||
		w->conf.watch_streams != 0 || w->conf.heavy_callers != 0))
		return;
	if (!w->is_registered || !server_is_up(w->group[1]->server[p->node])) {
		alarm_set(&p->start, w->now + START_NS);
		return;
	}
	d = p->process = nonnull(calloc(
	    1, is_kafka ? sizeof(struct kafka) : sizeof(struct gateway)));
	d->service = is_kafka ? &kafka_service : &gateway_service;
	d->env = &p->env;
	d->value_len_max = WIRE_VALUE_LEN_DEFAULT;
	d->connections_max = CONNECTIONS_MAX;
	/* With this much output, the gateway lowers its limits. */
	if (w->conf.small_buffers != 0)
		d->output_bytes = PROCESS_OUTPUT_MAX / 2 + 1;
	d->has_logins = is_kafka && has_kafka_logins(w);
	world_log(w, "n%u starts %s", p->node + 1, d->service->program);
	send_settings(p);
	if (!process_open(d))
		abort();
	d->service->tick(d);
}

void
processes_init(struct world *w)
{
	for (unsigned i = 0; i < w->nodes * SERVICE_COUNT; i++) {
		struct sim_process *p = nonnull(calloc(1, sizeof(*p)));

		p->env = simulated_env;
		p->world = w;
		p->node = i / SERVICE_COUNT;
		p->service = (enum service)(i % SERVICE_COUNT);
		alarm_init(&p->start, w, NULL, on_start_alarm, p);
		alarm_init(
		    &p->job_alarm, w, &p->stalled_until, on_job_alarm, p);
		alarm_init(
		    &p->reload, w, &p->stalled_until, on_reload_alarm, p);
		alarm_set(&p->start, prng_below(&w->prng, START_NS));
		w->process[p->node][p->service] = p;
	}
}

void
processes_free(struct world *w)
{
	for (unsigned n = 0; n < w->nodes; n++)
		for (int i = 0; i < SERVICE_COUNT; i++) {
			process_kill(w, n, (enum service)i);
			alarm_stop(&w->process[n][i]->start);
			alarm_stop(&w->process[n][i]->reload);
			free(w->process[n][i]);
		}
}

struct process *
process_find(struct world *w, unsigned node, enum service service)
{
	return w->process[node][service]->process;
}

uint64_t
process_kafka_rules(struct world *w, unsigned node)
{
	struct process *d = process_find(w, node, SERVICE_KAFKA);

	return d != NULL ? kafka_of(d)->rules.wanted : 0;
}

void
process_kill(struct world *w, unsigned node, enum service service)
{
	struct sim_process *p = w->process[node][service];

	if (p->process == NULL)
		return;
	world_log(w, "n%u loses %s", node + 1, p->process->service->program);
	node_rules_process_down(w, node, service);
	p->is_killed = true;
	process_close(p->process);
	free(p->process);
	p->process = NULL;
	p->is_killed = false;
	p->stalled_until = p->busy_until = 0;
	alarm_set(&p->start, w->now + prng_exp(&w->prng, START_NS));
}

const uint64_t *
process_stalled_until(struct world *w, unsigned node, enum service service)
{
	return &w->process[node][service]->stalled_until;
}

void
process_stall(struct world *w, unsigned node, enum service service, uint64_t ns)
{
	struct sim_process *p = w->process[node][service];

	if (p->process != NULL && p->stalled_until < w->now + ns)
		p->stalled_until = w->now + ns;
}
