/*
 * watch.c - the watches of libraftkit.
 *
 * The check of the position and the `watch` request run in the background of
 * raftkit_watch_next().  Therefore, a watch also resumes if each wait is
 * shorter than these requests.
 */
#include <stdlib.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/client/watch_check.h"
#include "raftctl/lib/client/watch_stream.h"
#include "raftctl/lib/public/handle.h"
#include "raftctl/lib/public/result.h"

/* longest time until a failure of the `watch` request is noticed */
#define REQUEST_POLL_MS 20

struct raftkit_watch {
	struct raftkit rk;
	struct mp_buf key;
	bool prefix;
	struct watch_stream stream;
	bool is_requesting;
	/* error of the last request; WIRE_OK: none */
	struct wire_error failure;
	struct raftkit_result changes; /* received, but not yet returned */
};

static void
subscribed_cb(const struct client_reply *reply, void *ctx)
{
	struct raftkit_watch *w = ctx;

	w->is_requesting = false;
	w->failure.status = WIRE_OK;
	/* Earlier events are from old subscriptions, which may have this ID. */
	client_sync_discard(w->rk.sync);
	if (reply->status != WIRE_OK)
		w->failure = *reply->error;
	else
		(void)watch_stream_begin(
		    &w->stream, w->rk.sync, reply->result, &w->failure);
}

/* Begin a read, and release its params.  Without memory, receive() retries. */
static void
begin_request(struct raftkit_watch *w, const char *method, struct mp_buf *b,
    unsigned flags, client_cb *cb)
{
	w->is_requesting =
	    !b->failed && client_call(client_sync_client(w->rk.sync), method,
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
	begin_request(w, "watch", &b, 0, subscribed_cb);
}

static void
request_rev(struct raftkit_watch *w, bool is_local, client_cb *cb)
{
	struct mp_buf b = {0};
	const char *method = watch_put_rev_query(
	    &b, mp_span(w->key.data, w->key.len), w->prefix, is_local);

	begin_request(w, method, &b, is_local ? 0 : CLIENT_ONCE, cb);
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
		watch_stream_leave(&w->stream, w->rk.sync);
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

/*
 * Process one notification.  Return RAFTKIT_TIMEOUT, without an error text, if
 * none has arrived by end_ms.
 */
static int
receive(struct raftkit_watch *w, uint64_t end_ms)
{
	const uint64_t now_ms = mono_ms();
	uint64_t wait_ms =
	    w->stream.subscribed ? WATCH_PROGRESS_MS : REQUEST_POLL_MS;
	struct watch_news n;
	int status;

	if (!w->stream.subscribed && !w->is_requesting &&
	    (status = subscribe(w)) != RAFTKIT_OK)
		return status;
	if (now_ms + wait_ms > end_ms)
		wait_ms = end_ms > now_ms ? end_ms - now_ms : 0;
	watch_stream_next(&w->stream, w->rk.sync, wait_ms, &n);
	if (n.type == WATCH_QUIET)
		watch_stream_check_silence(&w->stream, w->rk.sync);
	if (n.type == WATCH_CHANGE)
		status = add_change(w, &n);
	else if (n.type == WATCH_FAILED)
		status = status_of_error(&n.error, false);
	else
		status = take_refusal(w);
	if (status == RAFTKIT_OK && n.type == WATCH_QUIET &&
	    mono_ms() >= end_ms)
		status = RAFTKIT_TIMEOUT;
	watch_news_release(&n);
	return status;
}

/* Wait until a server has accepted the watch, and its position is known. */
static int
begin_watch(struct raftkit_watch *w)
{
	const uint64_t end_ms = handle_deadline_ms(&w->rk);
	int status = handle_connect(&w->rk);

	while (status == RAFTKIT_OK &&
	       !(w->stream.subscribed && w->stream.has_since))
		status =
		    mono_ms() < end_ms ? receive(w, end_ms) : RAFTKIT_TIMEOUT;
	if (status != RAFTKIT_TIMEOUT)
		return status;
	/* End a pending request, because its error names the cause. */
	client_sync_expire(w->rk.sync);
	if (w->failure.status != WIRE_OK)
		return status_of_error(&w->failure, false);
	return status_set(
	    RAFTKIT_UNAVAILABLE, "no server has started the watch in time");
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
	status = handle_copy(&w->rk, rk);
	if (status == RAFTKIT_OK)
		status = w->key.failed ? status_no_memory() : begin_watch(w);
	if (status == RAFTKIT_OK)
		*out = w;
	else
		raftkit_watch_close(w);
	return status;
}

static bool
has_revision(const struct raftkit_watch *w)
{
	return w->changes.count > 0 && w->stream.since >= w->changes.rev;
}

int
raftkit_watch_next(
    struct raftkit_watch *w, uint32_t wait_ms, struct raftkit_result **out)
{
	const uint64_t end_ms = mono_ms() + wait_ms;
	int status;

	if (!result_clear(out) || w == NULL)
		return status_null_argument();
	status = handle_check(&w->rk);
	while (status == RAFTKIT_OK && !has_revision(w))
		status = receive(w, end_ms);
	if (status == RAFTKIT_OK && result_move(&w->changes, out) < 0)
		return status_no_memory();
	if (status != RAFTKIT_TIMEOUT)
		return status;
	if (w->failure.status != WIRE_OK)
		return status_of_error(&w->failure, false);
	return status_set(RAFTKIT_TIMEOUT, "timeout: no change has arrived");
}

void
raftkit_watch_close(struct raftkit_watch *w)
{
	if (w == NULL || w->rk.pid != getpid())
		return;
	handle_release(&w->rk);
	mp_buf_release(&w->key);
	result_release(&w->changes);
	free(w);
}
