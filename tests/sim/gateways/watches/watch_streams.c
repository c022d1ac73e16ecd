/*
 * watch_streams.c - clients that create and cancel watches, and ask for their
 * progress, without waiting for the responses.
 */
#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/gateways/rights/http_client.h"
#include "tests/sim/gateways/rights/send_request.h"
#include "tests/sim/gateways/watches/watches.h"

#define ACTIVE_MAX 8 /* watches of a stream whose keys change */
#define HEAD                                     \
	"POST /v3/watch HTTP/1.1\r\nHost: x\r\n" \
	"Transfer-Encoding: chunked\r\n\r\n"

struct stream_client {
	struct task *task;
	struct client_stream s;
	struct http_call call;
	struct mp_buf out; /* requests that were not sent yet */
	unsigned node;
	size_t active[ACTIVE_MAX]; /* IDs; 0: unused */
};

#define ADD_REQUEST(c, ...)                                               \
	do {                                                              \
		char text_[256];                                          \
		mp_put_raw(&(c)->out, text_,                              \
		    (size_t)snprintf(text_, sizeof(text_), __VA_ARGS__)); \
	} while (0)

/* ---- requests ------------------------------------------------------------ */

static void
await_answer(struct client_stream *s, enum answer_kind kind, size_t id)
{
	s->answer = grow_array(
	    s->answer, &s->answer_cap, s->answer_count, sizeof(*s->answer));
	s->answer[s->answer_count++] = (struct awaited_answer){kind, id};
}

static size_t
create_watch(struct stream_client *c, struct client_watch w, const char *key,
    const char *end)
{
	struct client_stream *s = &c->s;
	const size_t id = ++s->last_id;

	s->watch = grow_array(s->watch, &s->watch_cap, id, sizeof(w));
	w.requested_ns = c->task->world->now;
	w.wants_progress = w.keys != 0 && id % 2 == 0;
	s->watch[id] = w;
	await_answer(s, ANSWER_CREATED, id);
	ADD_REQUEST(c,
	    "{\"create_request\":{\"watch_id\":%zu,\"key\":\"%s\","
	    "\"range_end\":\"%s\",\"start_revision\":%" PRIu64 "%s%s%s}}",
	    id, in_base64(key).s, in_base64(end).s, w.start,
	    w.wants_previous ? ",\"prev_kv\":true" : "",
	    w.omits_puts ? ",\"filters\":[\"NOPUT\"]" : "",
	    w.wants_progress ? ",\"progress_notify\":true" : "");
	return id;
}

static uint64_t
draw_start(struct stream_client *c)
{
	struct prng *p = &c->task->prng;
	const uint64_t rev = c->s.history->rev;

	return ONE_OF(p, 0, 0, rev, rev, rev + 1, rev + 2,
	    rev - prng_below(p, rev < 20 ? rev + 1 : 20));
}

/* Watch a zone, a range in it, or one key. */
static size_t
create_active_watch(struct stream_client *c)
{
	struct prng *p = &c->task->prng;
	const unsigned zone = (unsigned)prng_below(p, ZONES);
	const unsigned some = (unsigned)prng_below(p, ZONE_KEYS);
	const unsigned from = prng_below(p, 2) == 0 ? 0 : some;
	const unsigned to =
	    (unsigned)ONE_OF(p, some + 1, ZONE_KEYS, ZONE_KEYS, ZONE_KEYS);
	const struct key_name key = watched_key(zone, from);
	const struct key_name end = watched_key(zone, to);
	struct client_watch w = {.zone = zone,
	    .keys = ((1ull << to) - (1ull << from)) << zone * ZONE_KEYS};

	w.start = draw_start(c);
	w.wants_previous = prng_below(p, 2) == 0;
	w.omits_puts = prng_below(p, 8) == 0;
	if (to == from + 1)
		return create_watch(c, w, key.s, "");
	return create_watch(c, w, from == 0 ? zone_prefix(zone) : key.s,
	    to == ZONE_KEYS ? zone_end(zone) : end.s);
}

static void
cancel_watch(struct stream_client *c, size_t id)
{
	if (id == 0 || c->s.watch[id].is_canceled)
		return;
	c->s.watch[id].is_canceled = true;
	await_answer(&c->s, ANSWER_CANCELED, id);
	ADD_REQUEST(c, "{\"cancel_request\":{\"watch_id\":%zu}}", id);
}

static void
replace_watch(struct stream_client *c, size_t *id)
{
	cancel_watch(c, *id);
	*id = create_active_watch(c);
}

static void
add_random_request(struct stream_client *c)
{
	struct prng *p = &c->task->prng;
	const uint64_t n = prng_below(p, 8);

	if (n == 0) {
		await_answer(&c->s, ANSWER_REFUSED, 0);
		ADD_REQUEST(c, "{\"create_request\":{\"key\":\"Yg==\","
			       "\"range_end\":\"YQ==\"}}");
	} else if (n == 1) {
		cancel_watch(c, create_active_watch(c));
	} else {
		replace_watch(c, &c->active[prng_below(p, ACTIVE_MAX)]);
	}
}

static void
send_requests(struct stream_client *c)
{
	char size[24];

	socket_send(&c->call.socket, size,
	    (size_t)snprintf(size, sizeof(size), "%zx\r\n", c->out.len));
	mp_put_raw(&c->out, "\r\n", 2);
	socket_send(&c->call.socket, c->out.data, c->out.len);
	mp_buf_reset(&c->out);
}

static void
request_progress(struct stream_client *c)
{
	ADD_REQUEST(c, "{\"progress_request\":{}}");
	send_requests(c);
}

/* ---- a stream ------------------------------------------------------------ */

static bool
is_open(const struct stream_client *c)
{
	return !c->call.socket.has_ended && !c->call.is_complete &&
	       !c->s.has_failed && !c->task->world->is_over;
}

static void
read_responses(struct stream_client *c, uint64_t ns)
{
	const uint64_t until = c->task->world->now + ns;

	while (is_open(c) && http_read(&c->call, until)) {
		char *line = http_text(&c->call), *end;

		for (; (end = strchr(line, '\n')) != NULL; line = end + 1)
			check_watch_response(&c->s, line, (size_t)(end - line));
		c->call.body.len = strlen(line);
		memmove(c->call.body.data, line, c->call.body.len + 1);
	}
}

/* Put the idle watches between active ones, so that all feeds have events. */
static void
create_first_watches(struct stream_client *c, uint64_t idle)
{
	for (unsigned i = 0; i < ACTIVE_MAX / 2; i++)
		replace_watch(c, &c->active[i]);
	if (idle > 0)
		(void)create_watch(c,
		    (struct client_watch){.keys = (1ull << ZONE_KEYS) - 1},
		    zone_prefix(0), zone_end(0));
	for (uint64_t i = 0; i < idle; i++)
		(void)create_watch(c, (struct client_watch){0}, "za/idle", "");
	for (unsigned i = ACTIVE_MAX / 2; i < ACTIVE_MAX; i++)
		replace_watch(c, &c->active[i]);
	send_requests(c);
}

static void
take_step(struct stream_client *c)
{
	struct task *t = c->task;
	const uint64_t n = prng_below(&t->prng, 32);

	if (n == 0) { /* stop reading */
		link_hold(&c->call.socket.end->link->server,
		    t->world->now + prng_exp(&t->prng, 2 * SIM_S));
	} else if (n < 8) {
		for (uint64_t i = ONE_OF(&t->prng, 1, 2, 6); i > 0; i--)
			add_random_request(c);
		send_requests(c);
	} else if (n < 24) {
		request_progress(c);
	}
	read_responses(c, prng_exp(&t->prng, 150 * SIM_MS));
}

/* Return the revision of the stream's server, or 0 if it does not respond. */
static uint64_t
ask_revision(const struct stream_client *c)
{
	const struct raftd_hello hello = {c->node, 1, WIRE_SERVER, true};
	const struct upstream_call call = {.method = "watch.progress",
	    .flags = CLIENT_READ,
	    .timeout_ms = REQUEST_MS};
	struct mp_buf result = {0};
	struct mp_cur cur;
	struct mp_map m;
	uint64_t rev = 0;

	if (task_call(c->task, &hello, call, &result) == WIRE_OK) {
		cur = mp_cur(result.data, result.len);
		if (mp_read_mapping(&cur, &m) < 0 ||
		    mp_get_u64(&m, "rev", &rev) < 0)
			abort();
	}
	mp_buf_release(&result);
	return rev;
}

/* Require all answers, and progress up to the revision of the server. */
static void
await_last_progress(struct stream_client *c)
{
	struct world *w = c->task->world;
	const uint64_t rev = ask_revision(c), until = w->now + CATCH_UP_NS;

	if (rev == 0)
		return;
	/* A watch that starts in the future prevents progress. */
	for (size_t id = 1; id <= c->s.last_id; id++)
		if (c->s.watch[id].start > rev + 1)
			cancel_watch(c, id);
	c->s.progress = 0;
	while (is_open(c) && c->s.progress < rev) {
		if (w->now > until)
			world_fail(w,
			    "watches: no progress up to revision %" PRIu64,
			    rev);
		request_progress(c);
		read_responses(c, SIM_S);
	}
	if (c->s.progress >= rev)
		mark(MARK_WATCHES_COMPLETE);
}

static void
run_stream(struct stream_client *c, uint64_t idle)
{
	struct task *t = c->task;
	const uint64_t until =
	    idle > 0 ? UINT64_MAX
		     : t->world->now + prng_exp(&t->prng, 10 * SIM_S);

	socket_send(&c->call.socket, HEAD, strlen(HEAD));
	create_first_watches(c, idle);
	while (is_open(c) && c->s.history->is_writing && t->world->now < until)
		take_step(c);
	if (is_open(c) && !c->s.history->is_writing)
		await_last_progress(c);
}

void
run_watch_streams(struct task *t, void *history)
{
	struct watch_history *h = history;
	const struct swarm *conf = &t->world->conf;
	const unsigned number = h->stream_count++;
	const uint64_t idle = number == 0 ? conf->idle_watches : 0;

	for (task_think(t); task_continues(t); task_think(t)) {
		struct stream_client c = {.task = t,
		    .s = {.history = h, .is_trusted = number % 2 == 1}};

		/* Most streams share their feeds with the idle watches. */
		if (idle == 0 && prng_below(&t->prng, 2) == 0)
			c.node = (unsigned)prng_below(&t->prng, conf->servers);
		if (socket_open(&c.call.socket, t, c.node, SERVICE_GATEWAY,
			c.s.is_trusted ? TRUSTED_NAME : WATCHER_NAME))
			run_stream(&c, idle);
		http_close(&c.call);
		mp_buf_release(&c.out);
		free(c.s.watch);
		free(c.s.answer);
	}
}
