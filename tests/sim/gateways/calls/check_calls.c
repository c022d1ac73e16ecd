/*
 * check_calls.c - send etcd's calls over HTTP/2, and check the gateway's queue.
 */
#include "tests/sim/gateways/calls/check_calls.h"

#include <inttypes.h>
#include <nghttp2/nghttp2.h>
#include <stdio.h>

#include "raftd/gateway/gateway.h"
#include "raftd/gateway_common/connection.h"
#include "tests/sim/gateways/processes.h"
#include "tests/sim/gateways/task_socket.h"

#define FRAME_HEAD_LEN 9
#define KEY_PREFIX "call/" /* the number of the call follows */
#define LIGHT 0		   /* the light user */
#define USERS_MAX 4
/* A user has one turn before the light one, and one for a closed connection. */
#define TURNS_MAX 2

static const char *const user_names[USERS_MAX] = {
    "cn:light", "cn:ada", "cn:bob", "cn:eve"};

struct sent_call {
	uint64_t timeout_ns;
	uint64_t read_ns; /* by the gateway, on its clock */
	unsigned user, node;
	bool has_begun;
};

struct call_history {
	struct world *world;
	struct sent_call *call;
	size_t count, cap;
	unsigned clients; /* that have started */
	/* waiting calls that have begun since the light user's last call */
	unsigned turns[SIM_SERVERS_MAX][USERS_MAX];
};

/* ---- checks -------------------------------------------------------------- */

static struct sent_call *
find_call(const struct call_history *h, struct mp_span bytes)
{
	const char *key = bytes.len > 0 ? memmem(bytes.p, bytes.len, KEY_PREFIX,
					      strlen(KEY_PREFIX))
					: NULL;

	return key != NULL
		   ? &h->call[strtoul(key + strlen(KEY_PREFIX), NULL, 10)]
		   : NULL;
}

static void
on_read(void *state, const struct conn *conn, struct mp_span bytes)
{
	struct call_history *h = state;
	struct sent_call *c = find_call(h, bytes);

	if (c == NULL)
		return;
	c->read_ns = process_now(conn->process);
	if (c->user == LIGHT)
		memset(h->turns[c->node], 0, sizeof(h->turns[c->node]));
}

static bool
light_user_waits(const struct process *d)
{
	const struct conn *c;

	TAILQ_FOREACH (c, &d->conns, link)
		if (c->waiting_calls > 0 &&
		    strcmp(c->who, user_names[LIGHT]) == 0)
			return true;
	return false;
}

static void
on_call(void *state, struct process *d, const struct upstream_call *call)
{
	struct call_history *h = state;
	struct sent_call *c = find_call(h, call->params);
	const uint64_t now_ns = process_now(d);

	if (c == NULL)
		return;
	if (c->has_begun || now_ns >= c->read_ns + c->timeout_ns)
		world_fail(h->world, "call %zu begins %s",
		    (size_t)(c - h->call),
		    c->has_begun ? "twice" : "after its deadline");
	c->has_begun = true;
	/* Calls that wait for the table of users have had their turn. */
	if (now_ns > c->read_ns && gateway_of(d)->waiting == 0 &&
	    c->user != LIGHT && light_user_waits(d) &&
	    ++h->turns[c->node][c->user] > TURNS_MAX)
		world_fail(h->world,
		    "n%u lets '%s' pass the light user %u times", c->node + 1,
		    user_names[c->user], TURNS_MAX + 1);
}

/* ---- clients ------------------------------------------------------------- */

static void
put_frame(struct mp_buf *b, uint8_t type, uint8_t flags, uint32_t stream,
    struct mp_span payload)
{
	const uint8_t head[FRAME_HEAD_LEN] = {0, 0, (uint8_t)payload.len, type,
	    flags, 0, 0, (uint8_t)(stream >> 8), (uint8_t)stream};

	mp_put_raw(b, head, sizeof(head));
	mp_put_raw(b, payload.p, payload.len);
}

/* Append a header with a literal name and value (RFC 7541, 6.2.2). */
static void
put_header(struct mp_buf *b, const char *name, const char *value)
{
	mp_put_raw(b, (uint8_t[]){0, (uint8_t)strlen(name)}, 2);
	mp_put_raw(b, name, strlen(name));
	mp_put_raw(b, (uint8_t[]){(uint8_t)strlen(value)}, 1);
	mp_put_raw(b, value, strlen(value));
}

static void
send_put(struct call_history *h, struct task_socket *s, uint32_t stream,
    struct sent_call call)
{
	struct mp_buf head = {0}, frames = {0};
	char timeout[24], body[32] = "\0\0\0\0\20\12\16";

	snprintf(timeout, sizeof(timeout), "%" PRIu64 "m",
	    (uint64_t)(call.timeout_ns / SIM_MS));
	snprintf(body + 7, sizeof(body) - 7, KEY_PREFIX "%08zu/", h->count);
	h->call = grow_array(h->call, &h->cap, h->count, sizeof(*h->call));
	h->call[h->count++] = call;
	put_header(&head, ":method", "POST");
	put_header(&head, ":path", "/etcdserverpb.KV/Put");
	put_header(&head, "content-type", "application/grpc");
	put_header(&head, "grpc-timeout", timeout);
	if (stream == 1) {
		mp_put_raw(
		    &frames, NGHTTP2_CLIENT_MAGIC, NGHTTP2_CLIENT_MAGIC_LEN);
		put_frame(&frames, NGHTTP2_SETTINGS, 0, 0, mp_span("", 0));
	}
	put_frame(&frames, NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, stream,
	    mp_span(head.data, head.len));
	put_frame(&frames, NGHTTP2_DATA, NGHTTP2_FLAG_END_STREAM, stream,
	    mp_span(body, 21));
	socket_send(s, frames.data, frames.len);
	mp_buf_release(&head);
	mp_buf_release(&frames);
}

/* Wait for the end of this many calls, or of the connection. */
static void
await_responses(struct task_socket *s, unsigned count)
{
	while (count > 0 && socket_await(s, FRAME_HEAD_LEN, UINT64_MAX)) {
		const size_t len = FRAME_HEAD_LEN +
				   ((size_t)s->in.data[1] << 8 | s->in.data[2]);

		if (!socket_await(s, len, UINT64_MAX))
			return;
		count -= s->in.data[3] == NGHTTP2_HEADERS &&
			 (s->in.data[4] & NGHTTP2_FLAG_END_STREAM) != 0;
		socket_consume(s, len);
	}
}

/* The first client is the light user.  The others share the heavy users. */
static void
run_client(struct task *t, void *ctx)
{
	struct call_history *h = ctx;
	const struct swarm *conf = &t->world->conf;
	const unsigned number = h->clients++;
	struct sent_call call = {
	    .user = number == 0 ? LIGHT : 1 + number % (USERS_MAX - 1)};
	struct task_socket s;

	for (task_think(t); task_continues(t); task_think(t)) {
		const unsigned count =
		    number == 0 ? 1 : (unsigned)ONE_OF(&t->prng, 1, 30, 100);

		call.node = (unsigned)prng_below(&t->prng, conf->servers);
		if (!socket_open(&s, t, call.node, SERVICE_GATEWAY,
			user_names[call.user]))
			continue;
		for (unsigned i = 0; i < count; i++) {
			call.timeout_ns = SIM_MS * ONE_OF(&t->prng, 20, 300,
						       1000, 5000, 60000);
			send_put(h, &s, 2 * i + 1, call);
		}
		await_responses(&s, count);
		socket_close(&s, NULL);
		if (number != 0)
			task_sleep(t, prng_exp(&t->prng, 2 * SIM_S));
	}
}

static void *
start_calls(struct world *w)
{
	struct call_history *h;

	if (w->conf.heavy_callers == 0)
		return NULL;
	h = nonnull(calloc(1, sizeof(*h)));
	h->world = w;
	for (unsigned i = 0; i <= w->conf.heavy_callers; i++)
		task_start(w, "caller", run_client, h);
	return h;
}

static void
free_calls(void *state)
{
	struct call_history *h = state;

	if (h != NULL)
		free(h->call);
	free(h);
}

const struct workload calls_workload = {.start = start_calls,
    .free = free_calls,
    .read = on_read,
    .called = on_call};
