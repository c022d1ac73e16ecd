/*
 * os_env.c - clocks, timers, calls to raftd, and the thread for jobs.
 */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/gateway_common/os/os_process.h"
#include "raftd/gateway_common/upstream.h"

static uint64_t
read_now_ns(const struct process *d)
{
	(void)d;
	return mono_ns();
}

static uint64_t
read_wall_ms(const struct process *d)
{
	(void)d;
	return wall_ms();
}

static bool
read_random(const struct process *d, void *out, size_t len)
{
	(void)d;
	return getentropy(out, len) == 0;
}

/* ---- timers -------------------------------------------------------------- */

static struct event *
event_of(struct timer *t)
{
	_Static_assert(sizeof(struct event) <= sizeof(t->event), "it fits");

	return (struct event *)t->event;
}

static void
expired_cb(evutil_socket_t fd, short what, void *arg)
{
	struct timer *t = arg;

	(void)fd;
	(void)what;
	t->cb(t->ctx);
}

static void
init_timer(struct timer *t)
{
	(void)event_assign(event_of(t), os_of(t->process)->base, -1,
	    t->period_ns > 0 ? EV_PERSIST : 0, expired_cb, t);
}

static bool
start_timer(struct timer *t, uint64_t ns)
{
	const struct timeval tv = {
	    (time_t)(ns / 1000000000), (suseconds_t)(ns % 1000000000 / 1000)};

	return event_add(event_of(t), &tv) == 0;
}

static void
fire_timer(struct timer *t)
{
	event_active(event_of(t), EV_TIMEOUT, 0);
}

static void
stop_timer(struct timer *t)
{
	(void)event_del(event_of(t));
}

static bool
is_timer_pending(const struct timer *t)
{
	return evtimer_pending((const struct event *)t->event, NULL);
}

/* ---- calls --------------------------------------------------------------- */

/* The callers of an upstream share one client_set.  Its first one ends last. */
static void
close_caller(struct caller *c)
{
	client_free(c->handle);
	if (c == &c->upstream->lane[0])
		client_set_free(c->upstream->handle);
}

static bool
create_client(struct caller *c)
{
	struct upstream *u = c->upstream;
	struct os_process *os = os_of(u->process);
	const struct client_config config = {.endpoints = os->socket,
	    .shared_path = &os->endpoint,
	    .group = u->group,
	    .accepts_any_cluster = true,
	    .who = u->who,
	    .from = u->from};
	struct client_set *set = u->handle;
	struct errtext et;

	if (os->endpoint.count == 0 &&
	    endpoint_parse(os->socket, strlen(os->socket), &os->endpoint, &et) <
		0)
		return false;
	if (set == NULL && client_set_new(os->base, &config, &set, &et) < 0)
		return false;
	u->handle = set;
	c->handle = client_new(set, 0);
	return c->handle != NULL;
}

/* Many callers never make a call, so most get their client only then. */
static bool
open_caller(struct caller *c, client_notify_cb *notify, void *ctx)
{
	if (notify != NULL && create_client(c))
		client_on_notify(c->handle, notify, ctx);
	return notify == NULL || c->handle != NULL;
}

static int
call(struct caller *c, const struct upstream_call *a)
{
	int ret;

	if (c->handle == NULL && !create_client(c))
		return -ENOMEM;
	client_use_trace(c->handle, a->trace);
	ret = client_call(c->handle, a->method, a->params, a->flags,
	    a->timeout_ms, a->cb, a->ctx);
	if (ret < 0)
		return ret;
	client_let_wait(client_last_call(c->handle), a->wait_ms);
	if (a->lent.len > 0)
		client_lend(client_last_call(c->handle), a->lent_at, a->lent);
	if (a->handle != NULL)
		*a->handle = client_last_call(c->handle);
	return 0;
}

static size_t
count_pending(const struct caller *c)
{
	return c->handle != NULL ? client_pending(c->handle) : 0;
}

static bool
is_full(const struct caller *c)
{
	return c->handle != NULL && client_is_full(c->handle);
}

static void
abandon(void *handle, bool is_certain)
{
	client_abandon(handle, is_certain);
}

/* ---- jobs ---------------------------------------------------------------- */

static void *
job_thread(void *arg)
{
	struct os_process *os = arg;

	os->job.work(os->job.ctx);
	(void)eventfd_write(os->job_fd, 1);
	return NULL;
}

static void
join_job(struct process *d)
{
	struct os_process *os = os_of(d);

	(void)pthread_join(os->job_thread, NULL);
	(void)event_del(&os->job_finished);
	(void)close(os->job_fd);
}

static void
job_finished_cb(evutil_socket_t fd, short what, void *arg)
{
	const struct process_job job = os_of(arg)->job;

	(void)fd;
	(void)what;
	join_job(arg);
	job.done(job.ctx);
}

static bool
start_job(struct process *d, const struct process_job *job)
{
	struct os_process *os = os_of(d);

	os->job = *job;
	os->job_fd = eventfd(0, EFD_CLOEXEC);
	if (os->job_fd < 0)
		return false;
	(void)event_assign(&os->job_finished, os->base, os->job_fd, EV_READ,
	    job_finished_cb, d);
	if (event_add(&os->job_finished, NULL) == 0 &&
	    pthread_create(&os->job_thread, NULL, job_thread, os) == 0)
		return true;
	(void)event_del(&os->job_finished);
	(void)close(os->job_fd);
	return false;
}

static void
print_warning(const struct process *d, const char *text)
{
	struct pollfd log = {.fd = STDERR_FILENO, .events = POLLOUT};

	if (poll(&log, 1, 0) == 1 && log.revents == POLLOUT)
		(void)fprintf(
		    stderr, "%s: warning: %s\n", d->service->program, text);
}

void
os_env_init(struct process_env *env)
{
	*env = (struct process_env){
	    .now_ns = read_now_ns,
	    .wall_ms = read_wall_ms,
	    .random = read_random,
	    .warn = print_warning,
	    .timer_init = init_timer,
	    .timer_start = start_timer,
	    .timer_fire = fire_timer,
	    .timer_stop = stop_timer,
	    .timer_is_pending = is_timer_pending,
	    .caller_open = open_caller,
	    .caller_close = close_caller,
	    .call = call,
	    .pending = count_pending,
	    .is_full = is_full,
	    .abandon = abandon,
	    .job_start = start_job,
	    .job_cancel = join_job,
	    .password_cost = PASSWORD_COST,
	};
	sockets_init_env(env);
}
