/*
 * client_sync.c - blocking calls, for commands.
 */
#include <errno.h>
#include <event2/event.h>
#include <event2/event_struct.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/event_loop.h"
#include "raftctl/lib/client/client_internal.h"

struct queued {
	STAILQ_ENTRY(queued) link;
	struct client_notice notice;
};

/*
 * NOTE: the queue of notifications needs no limit, because the client reads
 * only during a call or while the queue is empty.  A server stops sending if
 * the client does not read.
 */
struct client_sync {
	bool explain;
	bool owns_base;
	/* msgid of the last call for which a server has reported timings */
	uint64_t explained;
	struct mp_buf spent;
	struct client_times times;
	struct event_base *base;
	struct client_set *set;
	struct client *client;
	STAILQ_HEAD(, queued) queued;
	bool lost;   /* a connection was closed */
	bool failed; /* out of memory */
};

/*
 * Longest wait for the notification that contains the timings of a call.  The
 * server sends this notification directly after the response.
 */
#define EXPLAIN_MS_MAX 1000

struct waiter {
	struct client_sync *sync;
	struct client_answer *answer;
	uint64_t begun_ns, explained_as;
	bool done;
};

void
client_sync_discard(struct client_sync *s)
{
	struct queued *k;

	while ((k = STAILQ_FIRST(&s->queued)) != NULL) {
		STAILQ_REMOVE_HEAD(&s->queued, link);
		mp_buf_release(&k->notice.method);
		mp_buf_release(&k->notice.params);
		free(k);
	}
}

/*
 * Store the timings that the server reports for a call.  `f` is a notification
 * with the params [msgid, times].
 */
static void
store_explanation(struct client_sync *s, const struct frame *f)
{
	struct mp_cur cur = mp_cur_span(f->params);
	uint32_t count;

	if (mp_read_array(&cur, &count) < 0 || count < 2 ||
	    mp_read_u64(&cur, &s->explained) < 0)
		return;
	mp_buf_reset(&s->spent);
	mp_put_raw(&s->spent, cur.p, (size_t)(cur.end - cur.p));
}

static void
notify_cb(const struct frame *f, void *ctx)
{
	struct client_sync *s = ctx;
	struct queued *k;

	if (f == NULL) {
		s->lost = true;
		return;
	}
	if (s->explain && mp_span_eq(f->method, "explain")) {
		store_explanation(s, f);
		return;
	}
	if (s->failed)
		return;
	k = calloc(1, sizeof(*k));
	if (k == NULL) {
		s->failed = true;
		return;
	}
	mp_put_raw(&k->notice.method, f->method.p, f->method.len);
	mp_put_raw(&k->notice.params, f->params.p, f->params.len);
	s->failed = k->notice.method.failed || k->notice.params.failed;
	STAILQ_INSERT_TAIL(&s->queued, k, link);
}

int
client_sync_open(const struct client_config *config, struct client_sync **out,
    struct errtext *et)
{
	return client_sync_open_beside(NULL, config, out, et);
}

int
client_sync_open_beside(struct client_sync *owner,
    const struct client_config *config, struct client_sync **out,
    struct errtext *et)
{
	struct client_sync *s;
	int r = -ENOMEM;

	s = calloc(1, sizeof(*s));
	if (s == NULL)
		return -ENOMEM;
	STAILQ_INIT(&s->queued);
	s->explain = config->explain;
	s->owns_base = owner == NULL;
	s->base = s->owns_base ? event_loop_new() : owner->base;
	if (s->base == NULL) {
		r = errtext(et, -errno, "cannot create an event loop: %m");
		goto fail;
	}
	r = client_set_new(s->base, config, &s->set, et);
	if (r < 0)
		goto fail;
	r = -ENOMEM;
	s->client = client_new(s->set, config->first);
	if (s->client == NULL)
		goto fail;
	client_on_notify(s->client, notify_cb, s);
	*out = s;
	return 0;
fail:
	client_sync_close(s);
	return r;
}

void
client_sync_close(struct client_sync *s)
{
	if (s == NULL)
		return;
	client_free(s->client);
	client_sync_discard(s);
	mp_buf_release(&s->spent);
	client_set_free(s->set);
	if (s->owns_base && s->base != NULL)
		event_base_free(s->base);
	free(s);
}

uint32_t
client_sync_group(const struct client_sync *s)
{
	return client_set_group(s->set);
}

unsigned
client_sync_server(const struct client_sync *s)
{
	return client_server(s->client);
}

struct client *
client_sync_client(struct client_sync *s)
{
	return s->client;
}

struct client_set *
client_sync_set(struct client_sync *s)
{
	return s->set;
}

struct event_base *
client_sync_base(struct client_sync *s)
{
	return s->base;
}

void
client_sync_fit(struct client_sync *s, uint32_t timeout_ms)
{
	client_set_server_wait(s->set, client_server_wait_ms(timeout_ms));
}

void
client_sync_catch_up(struct client_sync *s)
{
	(void)event_base_loop(s->base, EVLOOP_ONCE | EVLOOP_NONBLOCK);
}

void
client_sync_expire(struct client_sync *s)
{
	client_expire_calls(s->client);
}

/* Run one turn of the event loop.  If the loop fails, end all calls. */
static void
run_turn(struct client_sync *s)
{
	if (event_base_loop(s->base, EVLOOP_ONCE) != 0)
		client_expire_calls(s->client);
}

void
client_sync_finish(struct client_sync *s)
{
	while (client_pending(s->client) > 0)
		run_turn(s);
}

static void
store_times(struct waiter *w, const struct client_reply *reply)
{
	struct client_times *t = &w->sync->times;
	uint64_t sent = reply->sent_ns;

	w->explained_as = reply->explained_as;
	*t = (struct client_times){.total_ns = mono_ns() - w->begun_ns,
	    .connecting_ns = reply->connecting_ns,
	    .is_answered = reply->is_answered,
	    .attempts = reply->attempts};
	t->trying_ns =
	    (sent != 0 ? sent - w->begun_ns : t->total_ns) - t->connecting_ns;
}

void
client_store_answer(const struct client_reply *reply, struct client_answer *a)
{
	a->status = reply->status;
	a->server = reply->server;
	if (reply->error != NULL)
		a->error = *reply->error;
	mp_put_raw(&a->result, reply->result.p, reply->result.len);
	if (a->result.failed) {
		a->status = a->error.status = WIRE_BUG;
		(void)snprintf(a->error.message, sizeof(a->error.message),
		    "out of memory: the response has %zu bytes",
		    reply->result.len);
	}
	if (reply->cluster != NULL)
		(void)snprintf(
		    a->cluster, sizeof(a->cluster), "%s", reply->cluster);
	if (reply->endpoint != NULL)
		(void)snprintf(
		    a->endpoint, sizeof(a->endpoint), "%s", reply->endpoint);
}

static void
done_cb(const struct client_reply *reply, void *ctx)
{
	struct waiter *w = ctx;

	if (w->sync->explain)
		store_times(w, reply);
	w->done = true;
	client_store_answer(reply, w->answer);
}

static void
expired_cb(evutil_socket_t fd, short what, void *ctx)
{
	(void)fd;
	(void)what;
	*(bool *)ctx = true;
}

void
client_sync_await(
    struct client_sync *s, const bool *has_ended, uint32_t limit_ms)
{
	struct event timer;
	bool late = false;

	evtimer_assign(&timer, s->base, expired_cb, &late);
	(void)event_loop_set_timer(&timer, limit_ms);
	while (!*has_ended && !late)
		run_turn(s);
	evtimer_del(&timer);
	if (!*has_ended)
		client_expire_calls(s->client);
}

/*
 * Wait up to EXPLAIN_MS_MAX for the server to report how long each part of a
 * call took.  This report is a notification that follows the response.
 * `explained_as` is the call's msgid.
 */
static void
wait_for_explanation(struct client_sync *s, uint64_t explained_as)
{
	struct timeval tv = {EXPLAIN_MS_MAX / 1000, 0};
	struct event timer;
	bool late = false, lost = s->lost;

	evtimer_assign(&timer, s->base, expired_cb, &late);
	evtimer_add(&timer, &tv);
	while (s->explained != explained_as && s->lost == lost && !late)
		if (event_base_loop(s->base, EVLOOP_ONCE) != 0)
			break;
	evtimer_del(&timer);
	if (s->explained == explained_as && !s->spent.failed)
		s->times.spent = mp_span(s->spent.data, s->spent.len);
}

const struct client_times *
client_sync_times(const struct client_sync *s)
{
	return &s->times;
}

enum wire_status
client_sync_call(struct client_sync *s, const char *method,
    struct mp_span params, unsigned flags, uint32_t timeout_ms,
    struct client_answer *a)
{
	struct waiter w = {.sync = s, .answer = a, .begun_ns = mono_ns()};

	s->explained = 0;
	memset(a, 0, sizeof(*a));
	mp_buf_init(&a->result);
	if (client_call(s->client, method, params, flags, timeout_ms, done_cb,
		&w) < 0) {
		a->status = a->error.status = WIRE_BUG;
		(void)snprintf(a->error.message, sizeof(a->error.message),
		    "out of memory");
		return a->status;
	}
	while (!w.done)
		run_turn(s);
	if (w.explained_as != 0)
		wait_for_explanation(s, w.explained_as);
	return a->status;
}

static void
await_notice(struct client_sync *s, uint64_t wait_ms)
{
	struct timeval tv = {
	    (time_t)(wait_ms / 1000), (suseconds_t)(wait_ms % 1000 * 1000)};
	struct event timer;
	bool late = false;

	evtimer_assign(&timer, s->base, expired_cb, &late);
	evtimer_add(&timer, &tv);
	while (STAILQ_EMPTY(&s->queued) && !s->lost && !s->failed && !late)
		if (event_base_loop(s->base, EVLOOP_ONCE) != 0)
			break;
	evtimer_del(&timer);
}

int
client_sync_next(
    struct client_sync *s, uint64_t wait_ms, struct client_notice *notice)
{
	struct queued *k;

	if (STAILQ_EMPTY(&s->queued))
		await_notice(s, wait_ms);
	k = STAILQ_FIRST(&s->queued);
	if (k != NULL) {
		STAILQ_REMOVE_HEAD(&s->queued, link);
		*notice = k->notice;
		free(k);
		return 1;
	}
	if (!s->lost && !s->failed)
		return 0;
	s->lost = s->failed = false;
	return -EPIPE;
}

void
client_sync_reset_lost(struct client_sync *s)
{
	s->lost = false;
}

void
client_sync_leave(struct client_sync *s)
{
	client_leave(s->client);
}

bool
client_sync_is_receiving(const struct client_sync *s, uint32_t ms)
{
	const struct conn *c = &s->client->conns[s->client->current];

	return c->reader.end > c->reader.start &&
	       mono_ns() - c->received_ns <= ms * UINT64_C(1000000);
}
