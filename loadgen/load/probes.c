/*
 * probes.c - measure the latency of watches and locks.
 */
#include "loadgen/load/probes.h"

#include <assert.h>
#include <errno.h>
#include <event2/event.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "loadgen/load/hist.h"
#include "loadgen/load/load_results.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/thread.h"
#include "raftctl/lib/base/time_units.h"
#include "raftctl/lib/client/client.h"

#define CALL_MS 10000
#define LEASE_MS 30000
#define RENEW_MS 10000 /* renew a lease that is older than this */
/*
 * Time limit for each `lock.wait` request.  The limit is short, because the
 * client library connects to another server if a response takes too long.
 */
#define WAIT_MS 700
#define NAME_LEN_MAX 128
/* Maximum number of puts in flight. */
#define OPEN_MAX 1024

static_assert(OPEN_MAX > CALL_MS / PROBES_EVERY_MS, "each has a place");

struct watcher {
	struct probes *all;
	struct client *client;
	bool is_requesting, is_watching;
	uint64_t rev; /* last reported revision; 0: unknown */
	uint64_t last_event_ns;
};

struct locker {
	struct probes *all;
	struct client *client;
	uint64_t lease, order;
	uint64_t renewed_ns;
	uint64_t requested_ns; /* time of the last request for the lock */
	/* time when the client got the lock; 0: it does not have the lock */
	uint64_t held_ns;
	/* a request has failed: start again at the next tick */
	bool has_failed;
};

/*
 * The value that each put writes.  It contains the start time of the run and
 * the time when the put was due.
 */
struct change {
	uint64_t run, due_ns;
};

struct open_put {
	struct probes *all;
	uint64_t due_ns;
};

struct probes {
	char key[NAME_LEN_MAX], lock[NAME_LEN_MAX];
	unsigned watcher_count, locker_count;
	pthread_t thread;
	bool has_thread;
	/* start and end of the measurement; 0: not reached yet */
	_Atomic uint64_t begin_ns, end_ns;
	/* is_ready: all watches have begun */
	atomic_bool stop, is_ready;

	/* While the thread is running, no other thread uses the following
	 * members. */
	struct event_base *base;
	struct client_set *set;
	struct event *tick;
	struct client *writer;
	/* start of the thread: put k is due at zero_ns + k * PROBES_EVERY_MS */
	uint64_t zero_ns;
	uint64_t next;
	struct open_put open[OPEN_MAX]; /* put k uses open[k % OPEN_MAX] */
	unsigned open_count;
	uint64_t released_ns;  /* time of the last release of the lock */
	uint64_t stopped_ns;   /* time of the request to stop */
	unsigned lockers_done; /* lockers that have finished */
	uint64_t changes, received;
	struct hist watch_hist, lock_hist;
	struct watcher *watcher;
	struct locker *locker;
};

static bool
is_measured(struct probes *p, uint64_t at_ns)
{
	uint64_t begin = p->begin_ns, end = p->end_ns;

	return begin != 0 && at_ns >= begin && (end == 0 || at_ns < end);
}

/* Send a request, and free the parameters. */
static void
send_request(struct client *c, const char *method, struct mp_buf *params,
    unsigned flags, client_cb *cb, void *ctx)
{
	/* If out of memory, continue without this client. */
	if (!params->failed)
		(void)client_call(c, method, mp_span(params->data, params->len),
		    flags, CALL_MS, cb, ctx);
	mp_buf_release(params);
}

/*
 * Begin the parameters [name, {options}].  The caller must then add n options.
 */
static void
begin_params(struct mp_buf *b, const char *name, uint32_t n)
{
	mp_buf_init(b);
	mp_put_array(b, 2);
	mp_put_bin(b, name, strlen(name));
	mp_put_map(b, n);
}

/* ---- changes ------------------------------------------------------------- */

static uint64_t
put_due_ns(const struct probes *p, uint64_t k)
{
	return p->zero_ns + k * PROBES_EVERY_MS * MS_NS;
}

bool
probes_is_own_value(struct mp_span value)
{
	const uint64_t every_ns = PROBES_EVERY_MS * MS_NS;
	struct change c;

	if (value.len != sizeof(c))
		return false;
	memcpy(&c, value.p, sizeof(c));
	/* Text and most random bytes mean an uptime of over 36 years. */
	return c.run > 0 && c.run <= c.due_ns && c.due_ns >> 60 == 0 &&
	       (c.due_ns - c.run) % every_ns == 0;
}

static void
put_cb(const struct client_reply *reply, void *ctx)
{
	struct open_put *o = ctx;

	o->all->open_count--;
	if (reply->status == WIRE_OK && is_measured(o->all, o->due_ns))
		o->all->changes++;
}

/*
 * Send all puts that are due.  The puts belong to a session, so the client
 * library can retry them if a server fails.  A retried put reaches the watchers
 * late.
 */
static void
put_due(struct probes *p, uint64_t now)
{
	struct mp_buf b;

	for (; put_due_ns(p, p->next) <= now; p->next++) {
		struct open_put *o = &p->open[p->next % OPEN_MAX];
		struct change c = {p->zero_ns, put_due_ns(p, p->next)};

		*o = (struct open_put){p, c.due_ns};
		p->open_count++;
		mp_buf_init(&b);
		mp_put_array(&b, 3);
		mp_put_bin(&b, p->key, strlen(p->key));
		mp_put_bin(&b, &c, sizeof(c));
		mp_put_map(&b, 0);
		send_request(p->writer, "put", &b, CLIENT_SESSION, put_cb, o);
	}
}

/*
 * Handle an event of a watch.  The events "end" and "compacted" end the watch.
 */
static void
handle_event(struct watcher *w, struct mp_cur *c, uint64_t now)
{
	struct mp_span type, value;
	struct change change;
	struct mp_map m;
	uint64_t rev;

	if (mp_read_mapping(c, &m) < 0 ||
	    mp_get_bytes(&m, "type", &type, 32) < 0 ||
	    mp_get_u64(&m, "rev", &rev) < 0)
		return;
	w->rev = rev;
	if (mp_span_eq(type, "end"))
		w->is_watching = false;
	if (mp_span_eq(type, "compacted")) {
		w->is_watching = false;
		w->rev = 0;
	}
	if (!mp_span_eq(type, "put") ||
	    mp_get_bytes(&m, "value", &value, sizeof(change)) < 0 ||
	    value.len != sizeof(change))
		return;
	memcpy(&change, value.p, sizeof(change));
	/* ignore changes by another loadgen that runs at the same time */
	if (change.run != w->all->zero_ns ||
	    !is_measured(w->all, change.due_ns))
		return;
	w->all->received++;
	hist_add(&w->all->watch_hist, now - change.due_ns);
}

static void
notify_cb(const struct frame *f, void *ctx)
{
	struct watcher *w = ctx;
	struct mp_cur c;
	uint32_t n;

	if (f == NULL) {
		w->is_watching = false;
		return;
	}
	w->last_event_ns = mono_ns();
	c = mp_cur_span(f->params);
	if (mp_span_eq(f->method, "watch.event") &&
	    mp_read_array(&c, &n) == 0 && n >= 2 && mp_skip(&c) == 0)
		handle_event(w, &c, w->last_event_ns);
}

static void
watch_cb(const struct client_reply *reply, void *ctx)
{
	struct watcher *w = ctx;

	w->is_requesting = false;
	w->is_watching = reply->status == WIRE_OK;
	w->last_event_ns = mono_ns();
	/* The server no longer has the changes after w->rev, so watch only new
	 * changes. */
	if (reply->status == WIRE_COMPACTED)
		w->rev = 0;
}

/*
 * Start the watch, or resume it after the last reported revision.  A resumed
 * watch receives all changes that it has missed, but with a delay.
 */
static void
restart_watch(struct watcher *w)
{
	struct mp_buf b;

	begin_params(&b, w->all->key, w->rev != 0);
	if (w->rev != 0)
		mp_put_kv_u64(&b, "since", w->rev);
	w->is_requesting =
	    !b.failed && client_call(w->client, "watch", mp_span(b.data, b.len),
			     CLIENT_READ, CALL_MS, watch_cb, w) == 0;
	mp_buf_release(&b);
}

static void
check_watcher(struct watcher *w, uint64_t now)
{
	const uint64_t limit_ms =
	    PROBES_SILENT_MS + 3 * client_round_trip_ms(w->client);

	if (w->is_watching && now - w->last_event_ns > limit_ms * MS_NS) {
		client_leave(w->client);
		w->is_watching = false;
	}
	if (!w->is_watching && !w->is_requesting)
		restart_watch(w);
}

/* ---- the lock ------------------------------------------------------------ */

static void request_lock(struct locker *);

/*
 * Handle a failed request.  At the next tick, the locker releases the lock
 * before requesting it again, because the locker may still be in the lock's
 * queue.
 */
static void
set_failed(struct locker *l, enum wire_status status)
{
	if (status == WIRE_ABSENT)
		l->lease = 0;
	l->has_failed = true;
}

static void
lease_cb(const struct client_reply *reply, void *ctx)
{
	struct mp_cur c = mp_cur_span(reply->result);
	struct locker *l = ctx;
	struct mp_map m;

	if (reply->status == WIRE_OK && mp_read_mapping(&c, &m) == 0 &&
	    mp_get_u64(&m, "lease", &l->lease) == 0) {
		l->renewed_ns = mono_ns();
		request_lock(l);
	} else {
		set_failed(l, reply->status);
	}
}

static void
unlock_cb(const struct client_reply *reply, void *ctx)
{
	struct locker *l = ctx;

	if (reply->status == WIRE_OK)
		request_lock(l);
	else
		set_failed(l, reply->status);
}

static void
request_unlock(struct locker *l)
{
	struct mp_buf b;

	begin_params(&b, l->all->lock, 1);
	mp_put_kv_u64(&b, "lease", l->lease);
	send_request(l->client, "unlock", &b, CLIENT_SESSION, unlock_cb, l);
}

static void
record_lock(struct locker *l)
{
	struct probes *p = l->all;

	l->held_ns = mono_ns();
	/* Ignore a client that requested the lock only after the lock was
	 * released, because this client did not wait. */
	if (p->released_ns != 0 && l->requested_ns < p->released_ns &&
	    is_measured(p, p->released_ns))
		hist_add(&p->lock_hist, l->held_ns - p->released_ns);
}

static void
release_lock(struct locker *l)
{
	l->held_ns = 0;
	l->all->released_ns = mono_ns();
	request_unlock(l);
}

static void
revoke_cb(const struct client_reply *reply, void *ctx)
{
	struct locker *l = ctx;

	(void)reply;
	l->all->lockers_done++;
}

/*
 * Revoke the lease.  This also releases the lock, or removes the client from
 * the queue.
 */
static void
revoke_lease(struct locker *l)
{
	struct mp_buf b;

	l->held_ns = 0;
	if (l->lease == 0) {
		l->all->lockers_done++;
		return;
	}
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_u64(&b, l->lease);
	mp_put_map(&b, 0);
	send_request(
	    l->client, "lease.revoke", &b, CLIENT_SESSION, revoke_cb, l);
}

static void lock_cb(const struct client_reply *, void *);

static void
wait_for_lock(struct locker *l)
{
	struct mp_buf b;

	begin_params(&b, l->all->lock, 3);
	mp_put_kv_u64(&b, "lease", l->lease);
	mp_put_kv_u64(&b, "order", l->order);
	mp_put_kv_u64(&b, "wait", WAIT_MS);
	send_request(l->client, "lock.wait", &b, CLIENT_READ, lock_cb, l);
}

/* Handle the response to a `lock` or `lock.wait` request. */
static void
lock_cb(const struct client_reply *reply, void *ctx)
{
	struct mp_cur c = mp_cur_span(reply->result);
	bool held = false, waiting = false;
	struct locker *l = ctx;
	struct mp_map m;
	bool is_good = reply->status == WIRE_OK &&
		       mp_read_mapping(&c, &m) == 0 &&
		       mp_get_bool(&m, "held", &held) == 0 &&
		       mp_get_bool(&m, "waiting", &waiting) == 0 &&
		       mp_get_u64(&m, "order", &l->order) == 0;

	if (l->all->stop)
		revoke_lease(l);
	else if (!is_good)
		set_failed(l, reply->status);
	else if (held)
		record_lock(l);
	else if (waiting)
		wait_for_lock(l);
	else
		request_lock(l);
}

/*
 * Request the lock.  If the lease is missing or due for renewal, first request
 * or renew the lease.  lease_cb() then calls this function again.
 */
static void
request_lock(struct locker *l)
{
	uint64_t now = mono_ns();
	bool is_new = l->lease == 0;
	struct mp_buf b;

	if (l->all->stop) {
		revoke_lease(l);
		return;
	}
	if (!is_new && now - l->renewed_ns < RENEW_MS * MS_NS) {
		l->requested_ns = now;
		begin_params(&b, l->all->lock, 1);
		mp_put_kv_u64(&b, "lease", l->lease);
		send_request(l->client, "lock", &b, CLIENT_SESSION, lock_cb, l);
		return;
	}
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_u64(&b, is_new ? LEASE_MS : l->lease);
	mp_put_map(&b, 0);
	send_request(l->client, is_new ? "lease.grant" : "lease.renew", &b,
	    CLIENT_SESSION, lease_cb, l);
}

/* ---- the thread ---------------------------------------------------------- */

/*
 * Return true if all responses have arrived, or if the time limit has passed.
 */
static bool
is_finished(const struct probes *p, uint64_t now)
{
	return now > p->stopped_ns + PROBES_FINISH_MS * MS_NS ||
	       (p->open_count == 0 &&
		   p->received >= p->changes * p->watcher_count &&
		   p->lockers_done == p->locker_count);
}

static void
check_locker(struct locker *l, uint64_t now)
{
	bool has_failed = l->has_failed;

	l->has_failed = false;
	if ((l->held_ns != 0 || has_failed) && l->all->stop)
		revoke_lease(l);
	else if (has_failed && l->lease != 0)
		request_unlock(l);
	else if (has_failed)
		request_lock(l);
	else if (l->held_ns != 0 && now - l->held_ns >= PROBES_EVERY_MS * MS_NS)
		release_lock(l);
}

static void
check_clients(struct probes *p, uint64_t now)
{
	bool is_ready = true;

	for (unsigned i = 0; i < p->watcher_count; i++) {
		check_watcher(&p->watcher[i], now);
		is_ready = is_ready && p->watcher[i].is_watching;
	}
	if (is_ready)
		p->is_ready = true;
	for (unsigned i = 0; i < p->locker_count; i++)
		check_locker(&p->locker[i], now);
}

/* Called when the next put is due. */
static void
tick_cb(evutil_socket_t fd, short what, void *ctx)
{
	struct timeval in = {0};
	struct probes *p = ctx;
	uint64_t now = mono_ns(), due;

	(void)fd;
	(void)what;
	if (p->stop && p->stopped_ns == 0)
		p->stopped_ns = now;
	if (p->stopped_ns == 0 && p->watcher_count > 0)
		put_due(p, now);
	else
		p->next = (now - p->zero_ns) / (PROBES_EVERY_MS * MS_NS) + 1;
	check_clients(p, now);
	if (p->stopped_ns != 0 && is_finished(p, now)) {
		(void)event_base_loopbreak(p->base);
		return;
	}
	due = put_due_ns(p, p->next);
	now = mono_ns();
	if (due > now)
		in.tv_usec = (suseconds_t)((due - now) / 1000);
	(void)event_add(p->tick, &in);
}

static void *
thread_main(void *ctx)
{
	struct probes *p = ctx;

	for (unsigned i = 0; i < p->locker_count; i++)
		request_lock(&p->locker[i]);
	(void)event_base_dispatch(p->base);
	return NULL;
}

static int
make_clients(struct probes *p)
{
	bool ok = true;

	for (unsigned i = 0; i < p->watcher_count; i++) {
		struct watcher *w = &p->watcher[i];

		w->all = p;
		w->client = client_new(p->set, i);
		ok = ok && w->client != NULL;
		if (w->client != NULL)
			client_on_notify(w->client, notify_cb, w);
	}
	for (unsigned i = 0; i < p->locker_count; i++) {
		p->locker[i].all = p;
		p->locker[i].client = client_new(p->set, i);
		ok = ok && p->locker[i].client != NULL;
	}
	p->writer = client_new(p->set, 0);
	return ok && p->writer != NULL ? 0 : -ENOMEM;
}

/* Create an event base with timers that are more precise than a millisecond. */
static struct event_base *
precise_base(void)
{
	struct event_config *c = event_config_new();
	struct event_base *base = NULL;

	if (c != NULL &&
	    event_config_set_flag(c, EVENT_BASE_FLAG_PRECISE_TIMER) == 0)
		base = event_base_new_with_config(c);
	if (c != NULL)
		event_config_free(c);
	return base;
}

int
probes_new(const char *endpoints, const char *cluster, const char *prefix,
    unsigned watchers, unsigned lockers, struct probes **out,
    struct errtext *et)
{
	static const struct timeval immediately;
	const struct client_config config = {
	    .endpoints = endpoints, .cluster = cluster};
	struct probes *p = calloc(1, sizeof(*p));
	int r = -ENOMEM;

	if (p == NULL)
		return errtext(et, r, "out of memory");
	hist_reset(&p->watch_hist);
	hist_reset(&p->lock_hist);
	p->watcher_count = watchers;
	p->locker_count = lockers;
	p->zero_ns = mono_ns();
	(void)snprintf(p->key, sizeof(p->key), "%swatched", prefix);
	/* Each run uses a new lock, because the clients of a killed run may
	 * still be queued for the old lock. */
	(void)snprintf(p->lock, sizeof(p->lock), "%slocked.%llx", prefix,
	    (unsigned long long)p->zero_ns);
	p->watcher = calloc(watchers + 1, sizeof(*p->watcher));
	p->locker = calloc(lockers + 1, sizeof(*p->locker));
	p->base = precise_base();
	if (p->watcher == NULL || p->locker == NULL || p->base == NULL)
		goto fail;
	r = client_set_new(p->base, &config, &p->set, et);
	if (r == 0)
		r = make_clients(p);
	if (r < 0)
		goto fail;
	p->tick = event_new(p->base, -1, 0, tick_cb, p);
	if (p->tick == NULL || event_add(p->tick, &immediately) < 0) {
		r = -ENOMEM;
		goto fail;
	}
	r = thread_start(&p->thread, thread_main, p);
	if (r < 0)
		goto fail;
	p->has_thread = true;
	*out = p;
	return 0;
fail:
	probes_free(p);
	if (et->text[0] == '\0')
		(void)errtext(et, r, "%s", strerror(-r));
	return r;
}

void
probes_await(struct probes *p, uint32_t limit_ms, const volatile int *stop)
{
	const struct timespec moment = {.tv_nsec = 2 * (long)MS_NS};
	uint64_t end = mono_ns() + limit_ms * MS_NS;

	while (!p->is_ready && *stop == 0 && mono_ns() < end)
		(void)nanosleep(&moment, NULL);
}

void
probes_begin(struct probes *p)
{
	p->begin_ns = mono_ns();
}

void
probes_end(struct probes *p)
{
	p->end_ns = mono_ns();
}

static void
stop_thread(struct probes *p)
{
	p->stop = true;
	if (p->has_thread)
		(void)pthread_join(p->thread, NULL);
	p->has_thread = false;
}

void
probes_finish(struct probes *p, json_t *result)
{
	stop_thread(p);
	if (p->watcher_count > 0)
		json_object_set_new(result, "watch",
		    json_pack("{s:I,s:I,s:I,s:o}", "watchers",
			(json_int_t)p->watcher_count, "changes",
			(json_int_t)p->changes, "told", (json_int_t)p->received,
			"latency_ms", tally_latency(&p->watch_hist)));
	if (p->locker_count > 0)
		json_object_set_new(result, "lock",
		    json_pack("{s:I,s:I,s:o}", "lockers",
			(json_int_t)p->locker_count, "passed",
			(json_int_t)p->lock_hist.count, "latency_ms",
			tally_latency(&p->lock_hist)));
}

void
probes_free(struct probes *p)
{
	if (p == NULL)
		return;
	stop_thread(p);
	for (unsigned i = 0; p->watcher != NULL && i < p->watcher_count; i++)
		client_free(p->watcher[i].client);
	for (unsigned i = 0; p->locker != NULL && i < p->locker_count; i++)
		client_free(p->locker[i].client);
	client_free(p->writer);
	if (p->tick != NULL)
		event_free(p->tick);
	client_set_free(p->set);
	if (p->base != NULL)
		event_base_free(p->base);
	free(p->watcher);
	free(p->locker);
	free(p);
}
