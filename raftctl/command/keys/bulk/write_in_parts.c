/*
 * write_in_parts.c - send the parts of a long write in rounds.
 */
#include "raftctl/command/keys/bulk/write_in_parts.h"

#include <assert.h>
#include <sys/param.h>

#include "raftctl/lib/base/clock.h"

/*
 * A round should need only a small part of the time limit, so that it survives
 * a link that slows down.  It must also be short on a narrow link, because the
 * client sends all of it again when it changes the server.
 */
#define ROUNDS_PER_LIMIT 8
#define ROUND_MS_MAX 2000
#define GROWTH_MAX 8

size_t
round_next_size(
    const struct cli *cli, size_t allowed, size_t done, uint64_t begun_ms)
{
	const uint64_t ms = MAX(mono_ms() - begun_ms, 1);
	const uint64_t wanted_ms = MIN(
	    cli_limit_ms(cli) / ROUNDS_PER_LIMIT, cli_request_ms(ROUND_MS_MAX));
	const size_t size = MIN(done * wanted_ms / ms, done * GROWTH_MAX);

	return ms > wanted_ms ? size : MAX(size, allowed);
}

static size_t
count_bytes(const struct write_round *r, unsigned count)
{
	size_t sum = 0;

	for (unsigned i = 0; i < count; i++)
		sum += r->write[i].params.len;
	return sum;
}

bool
round_has_room(const struct write_round *r, size_t len)
{
	return r->count == 0 ||
	       (!r->is_serial && r->count < ROUND_WRITES_MAX &&
		   count_bytes(r, r->count) + len <= r->bytes_max);
}

struct mp_buf *
round_add(struct write_round *r, const char *method)
{
	assert(r->count < ROUND_WRITES_MAX);
	r->write[r->count] = (struct round_write){.method = method};
	return &r->write[r->count++].params;
}

void
round_clear(struct write_round *r)
{
	for (unsigned i = 0; i < r->count; i++) {
		mp_buf_release(&r->write[i].params);
		mp_buf_release(&r->write[i].answer.result);
	}
	r->count = 0;
}

/*
 * Open a new connection after a server has rejected a message as too long.  The
 * server ignores all later messages on the old connection, and closes it.  If a
 * write were sent on the old connection, its outcome would be unknown.
 * Therefore, send a read request first.  When that request gets no response,
 * the client opens a new connection to retry it.
 */
static void
replace_connection(struct cli *cli)
{
	struct client_answer answer;

	(void)cli_try_call(
	    cli, "status", NULL, CLIENT_READ, UINT32_MAX, &answer);
	mp_buf_release(&answer.result);
}

static void
answer_cb(const struct client_reply *reply, void *ctx)
{
	struct round_write *w = ctx;

	client_store_answer(reply, &w->answer);
	w->has_ended = true;
}

/* Begin the calls.  Return their number, which is lower without memory. */
static unsigned
begin_writes(struct cli *cli, struct write_round *r)
{
	struct client *client = client_sync_client(cli->sync);
	struct call *previous = NULL;

	for (unsigned i = 0; i < r->count; i++) {
		struct round_write *w = &r->write[i];

		if (w->params.failed ||
		    client_call(client, w->method,
			mp_span(w->params.data, w->params.len), CLIENT_SESSION,
			cli_left_ms(cli), answer_cb, w) < 0)
			return i;
		if (previous != NULL)
			client_order_calls(previous, client_last_call(client));
		previous = client_last_call(client);
	}
	return r->count;
}

/*
 * Return true if a write may have failed only because it was not the first of
 * its round.  Servers below feature level 17 refuse all such writes.
 */
static bool
needs_own_round(struct write_round *r, const struct wire_error *e)
{
	if (e->status == WIRE_USAGE || e->reason == WIRE_REASON_LEVEL) {
		r->is_serial = true;
		return true;
	}
	return e->status != WIRE_UNKNOWN && !wire_status_info(e->status)->retry;
}

/*
 * Wait for the writes up to the first error, and return their number.  The
 * others cannot succeed unless that write does.
 */
static unsigned
await_writes(struct cli *cli, struct write_round *r, unsigned count)
{
	unsigned n = 0;

	do
		client_sync_await(
		    cli->sync, &r->write[n].has_ended, UINT32_MAX);
	while (r->write[n++].answer.status == WIRE_OK && n < count);
	client_sync_expire(cli->sync);
	return n;
}

unsigned
round_send(struct cli *cli, struct write_round *r)
{
	const uint64_t begun_ms = mono_ms();
	struct round_write *last = &r->write[0];
	unsigned n;

	/* A report covers one request at a time. */
	r->is_serial |= cli->explain;
	n = r->count > 1 && cli->sync != NULL ? begin_writes(cli, r) : 0;
	if (n > 0) {
		n = await_writes(cli, r, n);
		last = &r->write[n - 1];
	} else {
		n = 1;
		(void)cli_try_call(cli, last->method, &last->params,
		    CLIENT_SESSION, UINT32_MAX, &last->answer);
	}
	if (last->answer.status == WIRE_OK) {
		r->bytes_max = round_next_size(
		    cli, r->bytes_max, count_bytes(r, n), begun_ms);
		r->bytes_max = MIN(r->bytes_max, ROUND_BYTES_MAX);
		return n;
	}
	r->bytes_max = 0;
	if (last->answer.status == WIRE_TOO_LARGE)
		replace_connection(cli);
	return n > 1 && needs_own_round(r, &last->answer.error) ? n - 1 : n;
}
