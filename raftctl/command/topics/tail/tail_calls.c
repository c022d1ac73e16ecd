/*
 * tail_calls.c - call a method for many partitions in few round trips.
 *
 * The calls go out in batches, and their answers are handled in the order of
 * the partitions.  The length of an answer is not known in advance.  A batch
 * therefore drops the answers that do not fit, and the next one repeats these
 * calls.  Its size follows the length of the previous answers.
 */
#include "raftctl/command/topics/tail/tail_state.h"

#include <event2/event_struct.h>
#include <stdlib.h>
#include <sys/param.h>

#include "raftctl/lib/base/event_loop.h"

#define WINDOW_FIRST 4
#define WINDOW_MAX 256
#define WINDOW_GROWTH 4
#define HELD_LEN_MAX (4u << 20) /* besides the first answer of a batch */
#define PAUSE_MS 100		/* see part_calls.pause */

struct part_call {
	struct batch *batch;
	struct part *part;
	struct call *open; /* NULL: it has ended */
	bool is_dropped;
	struct client_answer answer;
};

struct batch {
	size_t count, open;
	size_t answers, received_len;
	struct part_call call[];
};

static void
answer_cb(const struct client_reply *reply, void *ctx)
{
	struct part_call *c = ctx;
	struct batch *b = c->batch;

	c->open = NULL;
	b->open--;
	b->answers += reply->status == WIRE_OK;
	b->received_len += reply->result.len;
	c->is_dropped |= c != b->call && b->received_len > HELD_LEN_MAX;
	if (!c->is_dropped)
		client_store_answer(reply, &c->answer);
}

static void
begin_call(struct tail *t, const struct part_calls *calls, struct part_call *c,
    const struct mp_buf *params)
{
	const unsigned flags =
	    CLIENT_READ |
	    (calls->ignores_errors ? CLIENT_ONCE : CLIENT_IN_CLUSTER);
	struct client *client;

	route_select(t->options->route, c->part->group);
	cli_restart_timeout(t->cli);
	if (t->cli->explain) { /* a report covers one request at a time */
		(void)cli_try_call(t->cli, calls->method, params, flags,
		    UINT32_MAX, &c->answer);
		return;
	}
	client = tail_client(t);
	if (client == NULL || params->failed ||
	    client_call(client, calls->method,
		mp_span(params->data, params->len), flags, cli_left_ms(t->cli),
		answer_cb, c) < 0) {
		(void)cli_set_error(&c->answer, WIRE_BUG, "out of memory");
		return;
	}
	c->open = client_last_call(client);
	c->batch->open++;
}

/* Begin the calls for the partitions from *next on, and advance *next. */
static void
begin_batch(struct tail *t, const struct part_calls *calls, struct batch *b,
    size_t *next)
{
	struct mp_buf params = {0};

	for (; *next < t->parts && b->count < calls->window; ++*next) {
		struct part_call *c = &b->call[b->count];

		if (!calls->put_params(t, &t->part[*next], &params))
			continue;
		*c = (struct part_call){.batch = b, .part = &t->part[*next]};
		b->count++;
		begin_call(t, calls, c, &params);
		mp_buf_reset(&params);
	}
	mp_buf_release(&params);
}

static void
abandon_calls(struct batch *b, size_t first)
{
	for (struct part_call *c = b->call + first; c < b->call + b->count; c++)
		if (c->open != NULL && !c->is_dropped) {
			c->is_dropped = true;
			client_abandon(c->open, true);
		}
}

static void
late_cb(evutil_socket_t fd, short what, void *ctx)
{
	(void)fd;
	(void)what;
	*(bool *)ctx = true;
}

/* Wait until all calls have ended, even if the command must exit. */
static int
await_batch(struct tail *t, const struct part_calls *calls, struct batch *b)
{
	bool is_late = false;
	struct event timer;
	int status = -1;

	if (b->open == 0)
		return -1;
	(void)evtimer_assign(&timer, t->base, late_cb, &is_late);
	(void)event_loop_set_timer(&timer, PAUSE_MS);
	while (b->open > 0) {
		tail_run_loop(t);
		if (is_late && calls->pause != NULL)
			status = calls->pause(t);
		is_late = false;
		if (status >= 0 || b->received_len > HELD_LEN_MAX)
			abandon_calls(b, status < 0);
	}
	(void)evtimer_del(&timer);
	return status;
}

/* Let the next batch fill about half of the room for answers. */
static void
fit_window(struct part_calls *calls, const struct batch *b)
{
	const size_t most = b->count == calls->window
				? MIN(WINDOW_GROWTH * b->count, WINDOW_MAX)
				: calls->window;

	if (b->received_len > 0)
		calls->window = MAX(1,
		    MIN(most, HELD_LEN_MAX / 2 * b->answers / b->received_len));
}

/* Return true if a call must be repeated as the first one of a batch. */
static bool
must_repeat(struct tail *t, struct part_calls *calls, const struct part_call *c)
{
	if (c->is_dropped)
		return true;
	if (c->answer.status == WIRE_OK || calls->ignores_errors)
		return false;
	if (wire_status_info(c->answer.status)->retry) {
		calls->window = 1;
		/* It may only have waited too long for the other answers. */
		if (c->batch->answers > 0)
			return true;
	}
	return tail_wait_for_retry(t, c->answer.status);
}

/* Handle the answers.  Move *next back if a call must be repeated. */
static int
handle_batch(
    struct tail *t, struct part_calls *calls, struct batch *b, size_t *next)
{
	int status = -1;

	for (size_t i = 0; i < b->count && status < 0; i++) {
		struct part_call *c = &b->call[i];

		if (c->answer.status != WIRE_OK && calls->pause != NULL &&
		    (status = calls->pause(t)) >= 0)
			break;
		route_select(t->options->route, c->part->group);
		if (must_repeat(t, calls, c)) {
			*next = (size_t)(c->part - t->part);
			break;
		}
		if (!calls->ignores_errors)
			status = tail_check_answer(t, &c->answer);
		if (status < 0)
			status = calls->handle(t, c->part, &c->answer);
		if (calls->ends_at_change && t->is_discarded) {
			*next = t->parts;
			break;
		}
	}
	return status;
}

int
tail_call_parts(struct tail *t, struct part_calls *calls)
{
	struct batch *b = malloc(sizeof(*b) + WINDOW_MAX * sizeof(b->call[0]));
	int status = -1;

	if (b == NULL)
		return cli_fail(t->cli, WIRE_BUG, "out of memory");
	if (calls->window == 0)
		calls->window = t->cli->explain ? 1 : WINDOW_FIRST;
	for (size_t next = 0; status < 0 && next < t->parts;) {
		*b = (struct batch){.count = 0};
		begin_batch(t, calls, b, &next);
		status = await_batch(t, calls, b);
		fit_window(calls, b);
		if (status < 0)
			status = handle_batch(t, calls, b, &next);
		for (size_t i = 0; i < b->count; i++)
			mp_buf_release(&b->call[i].answer.result);
	}
	free(b);
	return status;
}
