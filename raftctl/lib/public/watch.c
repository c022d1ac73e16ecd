/*
 * watch.c - the watches of libraftkit.
 *
 * raftkit_watch_open() subscribes in the caller's thread.  Afterwards, a thread
 * of the watch receives the changes and reconnects, so the watch does not
 * depend on how often the program calls it.
 */
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/event_loop.h"
#include "raftctl/lib/base/thread.h"
#include "raftctl/lib/client/tasks/watch_check.h"
#include "raftctl/lib/client/tasks/watch_stream.h"
#include "raftctl/lib/public/handle.h"
#include "raftctl/lib/public/watch_queue.h"

#define RETRY_MS 20 /* pause after a failed request */

struct raftkit_watch {
	struct watch_queue queue;
	/* Constant while the thread runs. */
	struct raftkit rk;
	struct mp_buf key;
	bool prefix;
	int stop_fd; /* eventfd that wakes the thread */
	pthread_t thread;
	/* Used by the thread. */
	struct client_sync *sync; /* of rk */
	struct watch_stream stream;
	bool is_requesting;
	/* error of the last request; WIRE_OK: none */
	struct wire_error failure;
	struct raftkit_result changes; /* received, but not yet queued */
};

static void
subscribed_cb(const struct client_reply *reply, void *ctx)
{
	struct raftkit_watch *w = ctx;

	w->is_requesting = false;
	w->failure.status = WIRE_OK;
	/* Earlier events are from old subscriptions, which may have this ID. */
	client_sync_discard(w->sync);
	if (reply->status != WIRE_OK)
		w->failure = *reply->error;
	else if (watch_stream_begin(&w->stream, w->sync, reply->result,
		     reply->cluster, &w->failure))
		pool_confirm(w->rk.conn);
}

/* Begin a read, and release its params.  Without memory, receive() retries. */
static void
begin_request(struct raftkit_watch *w, const char *method, struct mp_buf *b,
    unsigned flags, client_cb *cb)
{
	w->is_requesting =
	    !b->failed && client_call(client_sync_client(w->sync), method,
			      mp_span(b->data, b->len), CLIENT_READ | flags,
			      handle_timeout_ms(&w->rk), cb, w) == 0;
	mp_buf_release(b);
}

static void
request_watch(struct raftkit_watch *w)
{
	struct mp_buf b = {0};

	watch_stream_put_params(
	    &w->stream, &b, mp_span(w->key.data, w->key.len), w->prefix, false);
	begin_request(w, "watch", &b, CLIENT_IN_CLUSTER, subscribed_cb);
}

static void
request_rev(struct raftkit_watch *w, bool is_local, client_cb *cb)
{
	struct mp_buf b = {0};
	const char *method = watch_put_rev_query(
	    &b, mp_span(w->key.data, w->key.len), w->prefix, is_local);

	begin_request(
	    w, method, &b, is_local ? CLIENT_IN_CLUSTER : CLIENT_ONCE, cb);
}

static void
cluster_rev_cb(const struct client_reply *reply, void *ctx)
{
	struct raftkit_watch *w = ctx;

	w->is_requesting = false;
	if (reply->status != WIRE_OK ||
	    watch_check_rev(
		watch_stream_seen_rev(&w->stream), reply->result, &w->failure))
		request_watch(w);
}

static void
server_rev_cb(const struct client_reply *reply, void *ctx)
{
	struct raftkit_watch *w = ctx;
	struct wire_error lag;

	w->is_requesting = false;
	if (reply->status != WIRE_OK)
		w->failure = *reply->error;
	else if (!watch_stream_check_cluster(
		     &w->stream, reply->cluster, &w->failure))
		return;
	else if (watch_check_rev(
		     watch_stream_seen_rev(&w->stream), reply->result, &lag))
		request_watch(w);
	else
		request_rev(w, false, cluster_rev_cb);
}

static int
subscribe(struct raftkit_watch *w)
{
	if (watch_stream_seen_rev(&w->stream) == 0)
		request_watch(w);
	else
		request_rev(w, true, server_rev_cb);
	return w->is_requesting ? RAFTKIT_OK : status_no_memory();
}

static int
add_change(struct raftkit_watch *w, const struct watch_news *n)
{
	const int error = n->is_repeated ? 0 : result_add(&w->changes, n->raw);

	if (error < 0) {
		/* The next subscription delivers this change again. */
		watch_stream_leave(&w->stream, w->sync);
		return status_of_response(error, false);
	}
	w->changes.rev = n->rev;
	(void)watch_stream_pass(&w->stream, n);
	return RAFTKIT_OK;
}

/* Report and forget a final error of a request. */
static int
take_refusal(struct raftkit_watch *w)
{
	int status;

	if (w->failure.status == WIRE_OK ||
	    wire_status_info(w->failure.status)->retry)
		return RAFTKIT_OK;
	status = status_of_error(&w->failure, false);
	w->failure.status = WIRE_OK;
	return status;
}

static void
wake_cb(evutil_socket_t fd, short what, void *ctx)
{
	(void)fd;
	(void)what;
	(void)ctx;
}

/* Wait until the client has handled an event, or the watch is being closed. */
static int
await_event(struct raftkit_watch *w, uint32_t limit_ms)
{
	struct event_base *base = client_sync_base(w->sync);
	struct event wake;
	int error;

	if (!w->stream.subscribed && !w->is_requesting && limit_ms > RETRY_MS)
		limit_ms = RETRY_MS;
	(void)event_assign(&wake, base, w->stop_fd, EV_READ, wake_cb, NULL);
	(void)event_loop_set_timer(&wake, limit_ms);
	error = event_base_loop(base, EVLOOP_ONCE);
	(void)event_del(&wake);
	if (error != 0)
		return status_set(RAFTKIT_FAILED, "the event loop has failed");
	return RAFTKIT_OK;
}

/* Process one notification.  If there is none, wait for up to limit_ms. */
static int
receive(struct raftkit_watch *w, uint32_t limit_ms)
{
	struct watch_news n;
	int status = RAFTKIT_OK;

	if (!w->stream.subscribed && !w->is_requesting &&
	    (status = subscribe(w)) != RAFTKIT_OK)
		return status;
	watch_stream_next(&w->stream, w->sync, 0, &n);
	if (n.type == WATCH_CHANGE) {
		status = add_change(w, &n);
	} else if (n.type == WATCH_FAILED) {
		status = status_of_error(&n.error, false);
	} else if (n.type == WATCH_QUIET) {
		watch_stream_check_silence(&w->stream, w->sync);
		status = await_event(w, limit_ms);
	}
	watch_news_release(&n);
	return status == RAFTKIT_OK ? take_refusal(w) : status;
}

static bool
has_revision(const struct raftkit_watch *w)
{
	return w->changes.count > 0 && w->stream.since >= w->changes.rev;
}

static int
queue_revision(struct raftkit_watch *w)
{
	struct raftkit_result *r;

	if (result_move(&w->changes, &r) < 0)
		return status_no_memory();
	watch_queue_add(&w->queue, r);
	return RAFTKIT_OK;
}

static void *
watch_thread(void *arg)
{
	struct raftkit_watch *w = arg;

	while (watch_queue_await_room(&w->queue)) {
		const int status = has_revision(w)
				       ? queue_revision(w)
				       : receive(w, WATCH_PROGRESS_MS);

		if (status != RAFTKIT_OK)
			watch_queue_add_error(&w->queue, status);
		watch_queue_set_outage(
		    &w->queue, w->failure.status != WIRE_OK
				   ? status_of_error(&w->failure, false)
				   : RAFTKIT_OK);
	}
	return NULL;
}

/* Wait until a server has accepted the watch, and its position is known. */
static int
await_subscription(struct raftkit_watch *w, uint64_t end_ms)
{
	while (mono_ms() < end_ms) {
		const uint32_t left_ms = handle_time_left_ms(end_ms);
		const int status =
		    receive(w, left_ms < RETRY_MS ? left_ms : RETRY_MS);

		if (status != RAFTKIT_OK ||
		    (w->stream.subscribed && w->stream.has_since))
			return status;
	}
	/* End a pending request, because its error names the cause. */
	client_sync_expire(w->sync);
	if (w->failure.status != WIRE_OK)
		return status_of_error(&w->failure, false);
	return status_set(
	    RAFTKIT_UNAVAILABLE, "no server has started the watch in time");
}

static int
begin_watch(struct raftkit_watch *w, struct raftkit *rk)
{
	const uint64_t end_ms = handle_deadline_ms(rk);
	int status;

	w->stop_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (w->stop_fd < 0)
		return status_no_descriptor();
	status = handle_copy(&w->rk, rk);
	if (status != RAFTKIT_OK)
		return status;
	w->sync = w->rk.conn->sync;
	client_sync_fit(w->sync, handle_timeout_ms(rk));
	status = await_subscription(w, end_ms);
	if (status == RAFTKIT_OK &&
	    thread_start(&w->thread, watch_thread, w) < 0)
		return status_set(
		    RAFTKIT_FAILED, "cannot start a thread for the watch");
	return status;
}

static void
free_watch(struct raftkit_watch *w)
{
	handle_release(&w->rk);
	if (w->stop_fd >= 0)
		(void)close(w->stop_fd);
	watch_queue_release(&w->queue);
	mp_buf_release(&w->key);
	result_release(&w->changes);
	free(w);
}

int
raftkit_watch_open(struct raftkit *rk, const void *key, size_t key_len,
    unsigned flags, uint64_t since, struct raftkit_watch **out)
{
	struct raftkit_watch *w;
	int status = handle_check(rk);

	if (out != NULL)
		*out = NULL;
	if (status != RAFTKIT_OK)
		return status;
	if (out == NULL || status_lacks_bytes(key, key_len))
		return status_null_argument();
	if ((flags & ~RAFTKIT_WATCH_PREFIX) != 0 || key_len > WIRE_KEY_LEN_MAX)
		return status_set(RAFTKIT_INVALID,
		    "a flag of the watch is unknown, or its key is too long");
	w = calloc(1, sizeof(*w));
	if (w == NULL)
		return status_no_memory();
	mp_put_raw(&w->key, key, key_len);
	w->prefix = flags == RAFTKIT_WATCH_PREFIX;
	if (since != RAFTKIT_NOW)
		(void)watch_stream_advance(&w->stream, since);
	w->stop_fd = -1;
	status = watch_queue_init(&w->queue);
	if (status == RAFTKIT_OK)
		status =
		    w->key.failed ? status_no_memory() : begin_watch(w, rk);
	if (status == RAFTKIT_OK)
		*out = w;
	else
		free_watch(w);
	return status;
}

int
raftkit_watch_fd(const struct raftkit_watch *w)
{
	return w != NULL ? w->queue.fd : -1;
}

int
raftkit_watch_next(
    struct raftkit_watch *w, uint32_t wait_ms, struct raftkit_result **out)
{
	int status;

	if (!result_clear(out) || w == NULL)
		return status_null_argument();
	status = handle_check(&w->rk);
	if (status == RAFTKIT_OK)
		status = handle_wait(&w->rk, w->queue.fd, wait_ms);
	return status == RAFTKIT_OK ? watch_queue_take(&w->queue, out) : status;
}

void
raftkit_watch_close(struct raftkit_watch *w)
{
	if (w == NULL || w->rk.pid != getpid())
		return;
	watch_queue_stop(&w->queue);
	(void)eventfd_write(w->stop_fd, 1);
	(void)pthread_join(w->thread, NULL);
	free_watch(w);
}
