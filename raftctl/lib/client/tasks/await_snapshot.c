/*
 * await_snapshot.c - request a snapshot, and wait as long as it advances.
 */
#include "raftctl/lib/client/tasks/await_snapshot.h"

#include <poll.h>
#include <stdio.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/client/client_internal.h"

#define POLL_MS 100
/*
 * The final sync of the file shows no progress.  Allow the time that a slow
 * disk needs for it.
 */
#define SYNC_BYTES_PER_MS 10000

struct watchdog {
	const struct snapshot_call *call;
	struct client *client;
	struct client_answer first; /* the status that has chosen the server */
	uint64_t written;	    /* the server's last report */
	uint64_t heard_ms, advanced_ms;
	uint64_t polled_ms; /* time of the first unanswered poll, or 0 */
	bool is_polling;
	enum { WAITING, SILENT, STUCK, STOPPED } state;
};

static bool
has_advanced(struct watchdog *w, struct mp_span status)
{
	struct mp_cur c = mp_cur_span(status);
	uint64_t written, before = w->written;
	bool is_running = false;
	struct mp_map m;

	if (mp_read_mapping(&c, &m) < 0 || mp_get(&m, "snapshots", &c) < 0 ||
	    mp_read_mapping(&c, &m) < 0 ||
	    mp_get_bool(&m, "running", &is_running) < 0 || !is_running ||
	    mp_get_u64(&m, "written_bytes", &written) < 0)
		return false;
	w->written = written;
	w->call->progress_cb(written >= before ? written - before : written);
	return written != before;
}

static void
status_cb(const struct client_reply *reply, void *ctx)
{
	struct watchdog *w = ctx;

	w->is_polling = false;
	if (reply->status != WIRE_OK)
		return;
	/* A pause of the server makes the client switch.  Switch back. */
	if (reply->server != w->first.server) {
		client_leave(w->client);
		return;
	}
	w->heard_ms = mono_ms();
	w->polled_ms = 0;
	if (has_advanced(w, reply->result))
		w->advanced_ms = w->heard_ms;
}

static void
start_poll(struct watchdog *w)
{
	if (w->polled_ms == 0)
		w->polled_ms = mono_ms();
	w->is_polling = client_call(w->client, "status", mp_span("", 0),
			    CLIENT_READ, UINT32_MAX, status_cb, w) == 0;
}

static void
poll_cb(evutil_socket_t fd, short what, void *ctx)
{
	struct watchdog *w = ctx;
	const struct snapshot_call *c = w->call;
	const uint64_t now = mono_ms();

	(void)fd;
	(void)what;
	if (c->stop != NULL && *c->stop != 0)
		w->state = STOPPED;
	else if (w->heard_ms - w->advanced_ms >
		 c->idle_ms + w->written / SYNC_BYTES_PER_MS)
		w->state = STUCK;
	else if (w->polled_ms != 0 && now - w->polled_ms > c->idle_ms)
		w->state = SILENT;
	if (w->state != WAITING)
		client_expire_calls(w->client);
	else if (!w->is_polling)
		start_poll(w);
}

/*
 * Send the request, and poll until it ends.  The server fails the request with
 * WIRE_UNKNOWN after its --request-timeout, but continues the snapshot.  A new
 * request then waits for the same snapshot.
 */
static void
call_and_poll(
    struct client_sync *sync, struct watchdog *w, struct client_answer *a)
{
	const struct timeval interval = {0, POLL_MS * 1000L};
	struct event timer;

	w->heard_ms = w->advanced_ms = mono_ms();
	event_assign(&timer, w->client->set->base, -1, EV_PERSIST, poll_cb, w);
	event_add(&timer, &interval);
	while (client_sync_call(sync, w->call->method, w->call->params,
		   CLIENT_READ | CLIENT_ONCE, UINT32_MAX, a) == WIRE_UNKNOWN &&
	       w->state == WAITING)
		mp_buf_release(&a->result);
	event_del(&timer);
	client_expire_calls(w->client);
}

static void
explain_give_up(const struct watchdog *w, struct client_answer *a)
{
	a->status = w->state == STUCK ? WIRE_TIMEOUT : WIRE_UNREACHABLE;
	a->error = (struct wire_error){.status = a->status};
	(void)snprintf(a->error.message, sizeof(a->error.message),
	    "%s; %.150s may still finish the snapshot",
	    w->state == STUCK	 ? "timeout: the snapshot does not advance"
	    : w->state == SILENT ? "the server has stopped responding"
				 : "interrupted",
	    w->first.endpoint);
}

/* Return true if the same or another server may accept a new request. */
static bool
may_retry(enum wire_status status)
{
	return wire_status_info(status)->retry && status != WIRE_NOSPACE;
}

enum wire_status
await_snapshot(struct client_sync *sync, const struct snapshot_call *call,
    struct client_answer *a)
{
	const uint64_t end_ms = mono_ms() + call->idle_ms;

	for (;;) {
		struct watchdog w = {
		    .call = call, .client = client_sync_client(sync)};

		if (client_sync_call(sync, "status", mp_span("", 0),
			CLIENT_READ, call->idle_ms, &w.first) != WIRE_OK) {
			*a = w.first;
			return a->status;
		}
		mp_buf_release(&w.first.result);
		call_and_poll(sync, &w, a);
		if (a->status != WIRE_OK && w.state != WAITING)
			explain_give_up(&w, a);
		if (w.state != WAITING || !may_retry(a->status) ||
		    mono_ms() + POLL_MS >= end_ms)
			return a->status;
		mp_buf_release(&a->result);
		client_sync_leave(sync);
		(void)poll(NULL, 0, POLL_MS);
	}
}
