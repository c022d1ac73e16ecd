/*
 * watch_clients.c - clients that watch keys.
 */
#include "tests/sim/watch_clients.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/wire/frame.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/fsm/kv/kv.h"
#include "raftd/host/base/base.h"
#include "tests/sim/check_storage.h"
#include "tests/sim/model.h"
#include "tests/sim/sim_clients.h"
#include "tests/sim/sim_server.h"

#define WATCHERS_MAX 8
/*
 * Count each unread byte as this many.  A server may queue megabytes for a
 * connection, more than the events of a run.
 */
#define UNREAD_SCALE 128
#define SLOW_READ 512 /* bytes per read */
#define FRAME_MAX (1u << 26)
#define PROGRESS_MS 500
#define SILENCE_NS (5 * SIM_S)
#define VERSION_LEN 256 /* history bytes per version, without its value */

struct watcher {
	char key[8];
	bool prefix, slow;
	bool resumes_at_event; /* it ignores the revisions of other notices */
	uint64_t read_ns;      /* time between two reads */
	/* NULL: not connected */
	struct server *server;
	uint32_t life, epoch;
	uint64_t id;	   /* ID of the watch; 0: no response yet */
	bool is_discarded; /* the watch began before the server's history */
	uint64_t last_read;
	struct mp_buf in; /* sent by the server, read up to `taken` */
	size_t taken;
	struct frame_reader reader;
	/* The client has received all events up to revision pos, and some later
	 * ones. at_pos and at are the numbers of the following model events. */
	uint64_t pos;
	size_t at_pos, at;
	uint64_t rev; /* revision with more events to come, or 0 */
};

struct watches {
	struct prng prng;
	unsigned count;
	uint32_t servers;
	struct watcher watcher[WATCHERS_MAX];
	struct mp_buf buf;
};

static void
choose_key(struct watches *w, struct watcher *x)
{
	unsigned n = (unsigned)prng_below(&w->prng, 10);

	x->prefix = prng_below(&w->prng, 4) != 0;
	if (!x->prefix)
		snprintf(x->key, sizeof(x->key),
		    prng_below(&w->prng, 2) == 0 ? "k%u" : "t%02u", n);
	else if (n < 8)
		snprintf(x->key, sizeof(x->key), "%s",
		    n < 4   ? ""
		    : n < 6 ? "t"
		    : n < 7 ? "k"
			    : "k1");
	else
		snprintf(x->key, sizeof(x->key), "t1");
}

void
watches_sim_init(struct sim *sim)
{
	struct watches *w = nonnull(calloc(1, sizeof(*w)));

	prng_init(&w->prng, sim->options.seed, PRNG_WATCH + 1);
	w->count = sim->conf.watchers < WATCHERS_MAX
		       ? (unsigned)sim->conf.watchers
		       : WATCHERS_MAX;
	w->servers = UINT32_MAX;
	mp_buf_init(&w->buf);
	for (unsigned i = 0; i < w->count; i++) {
		struct watcher *x = &w->watcher[i];

		choose_key(w, x);
		x->resumes_at_event = (sim->options.seed + i) % 2 == 0;
		x->slow = prng_below(&w->prng, 3) == 0;
		x->read_ns = (UINT64_C(4) << prng_below(&w->prng, 7)) * SIM_MS;
		mp_buf_init(&x->in);
		frame_reader_init(&x->reader, FRAME_MAX);
		sim_schedule(sim, SIM_S + prng_below(&w->prng, SIM_S), EV_WATCH,
		    i, 0, 0);
	}
	sim->watches = w;
}

void
watches_sim_free(struct watches *w)
{
	if (w == NULL)
		return;
	for (unsigned i = 0; i < w->count; i++) {
		mp_buf_release(&w->watcher[i].in);
		frame_reader_release(&w->watcher[i].reader);
	}
	mp_buf_release(&w->buf);
	free(w);
}

/* ---- the connection ----------------------------------------------------- */

void
watches_sim_receive(
    struct sim *sim, uint64_t name, const struct piece *pieces, unsigned count)
{
	struct watcher *x = &sim->watches->watcher[conn_number(name)];

	if (conn_epoch(name) != x->epoch)
		return;
	for (unsigned i = 0; i < count; i++)
		mp_put_raw(&x->in, pieces[i].p, pieces[i].len);
}

size_t
watches_sim_backlog(const struct sim *sim, uint64_t name)
{
	const struct watches *w = sim->watches;
	const struct watcher *x = &w->watcher[conn_number(name)];
	size_t sum = 0;

	if (name != 0)
		return conn_kind(name) == CONN_WATCHER &&
			       conn_epoch(name) == x->epoch
			   ? (x->in.len - x->taken) * UNREAD_SCALE
			   : 0;
	for (unsigned i = 0; i < w->count; i++)
		sum += w->watcher[i].in.len - w->watcher[i].taken;
	return sum * UNREAD_SCALE;
}

static bool
is_connected(const struct watcher *x)
{
	return x->server != NULL && server_is_up(x->server) &&
	       x->server->life == x->life;
}

/* Disconnect.  Unread events and an incomplete revision are lost. */
static void
close_watch(struct watches *w, struct watcher *x)
{
	if (is_connected(x)) {
		host_client_gone(
		    x->server->host, conn_name(CONN_WATCHER,
					 (unsigned)(x - w->watcher), x->epoch));
		server_wake(x->server);
	}
	x->server = NULL;
	x->epoch++;
	x->id = x->rev = 0;
	x->at = x->at_pos;
	x->taken = 0;
	mp_buf_reset(&x->in);
	frame_reader_release(&x->reader);
	frame_reader_init(&x->reader, FRAME_MAX);
}

static void
start_watch(struct sim *sim, struct watcher *x)
{
	struct watches *w = sim->watches;
	struct server *s = conn_choose_server(sim, &w->prng, w->servers);
	struct mp_buf *b = &w->buf;

	if (s == NULL)
		return;
	mp_buf_reset(b);
	frame_put_request(b, x->epoch, "watch");
	mp_put_array(b, 2);
	mp_put_str(b, x->key);
	mp_put_map(b, 3);
	mp_put_kv_bool(b, "prefix", x->prefix);
	mp_put_kv_u64(b, "since", x->pos);
	mp_put_kv_u64(b, "progress", PROGRESS_MS);
	if (!conn_send_request(s,
		conn_name(CONN_WATCHER, (unsigned)(x - w->watcher), x->epoch),
		b))
		return;
	x->server = s;
	x->life = s->life;
	x->last_read = sim->now;
	x->is_discarded =
	    x->pos < s->host->ops->watch->floor(s->host->fsm, false);
	mark(MARK_WATCH_BEGUN);
}

/* ---- events ------------------------------------------------------------- */

static bool
matches_key(const struct watcher *x, const struct model_event *e)
{
	size_t len = strlen(x->key);

	return x->prefix ? strncmp(e->key, x->key, len) == 0
			 : strcmp(e->key, x->key) == 0;
}

/* Return the next event for this client, starting at *at, or NULL. */
static const struct model_event *
next_expected(struct sim *sim, const struct watcher *x, size_t *at)
{
	const struct model *m = check_model(sim);
	const struct model_event *e;

	while ((e = model_event(m, *at)) != NULL && !matches_key(x, e))
		++*at;
	return e;
}

static void
on_change(struct sim *sim, struct watcher *x, const struct mp_map *m,
    struct mp_span type, uint64_t rev, bool more)
{
	const struct model_event *e = next_expected(sim, x, &x->at), *next;
	struct mp_span key = {0}, value = {0};

	(void)mp_opt_bytes(m, "key", &key, SIZE_MAX);
	(void)mp_opt_bytes(m, "value", &value, SIZE_MAX);
	if (e == NULL || e->rev != rev || !mp_span_eq(key, e->key) ||
	    !model_event_is(e, type, value)) {
		sim_fail(sim,
		    "watcher of '%s' after revision %" PRIu64 " receives %.*s "
		    "'%.*s' at revision %" PRIu64 ", expected %s '%s' at "
		    "revision %" PRIu64,
		    x->key, x->pos, (int)type.len, (const char *)type.p,
		    (int)key.len, (const char *)key.p, rev,
		    e == NULL ? "nothing" : e->type, e == NULL ? "" : e->key,
		    e == NULL ? 0 : e->rev);
		return;
	}
	x->at++;
	next = next_expected(sim, x, &x->at);
	if (more != (next != NULL && next->rev == rev)) {
		sim_fail(sim, "watcher of '%s': revision %" PRIu64 " %s",
		    x->key, rev,
		    more ? "is marked as incomplete, but has no more events"
			 : "is marked as complete, but has more events");
		return;
	}
	mark(MARK_WATCH_EVENT);
	if (more)
		mark(MARK_WATCH_MANY);
	x->rev = more ? rev : 0;
	if (!more) {
		x->pos = rev;
		x->at_pos = x->at;
	}
}

/*
 * Handle a progress event: the client must have received all events up to rev.
 */
static void
on_progress(struct sim *sim, struct watcher *x, uint64_t rev)
{
	const struct model_event *e = next_expected(sim, x, &x->at);

	if (x->rev != 0 || rev < x->pos || (e != NULL && e->rev <= rev)) {
		sim_fail(sim,
		    "watcher of '%s' after revision %" PRIu64 " receives "
		    "progress to revision %" PRIu64 ", but not the event at "
		    "revision %" PRIu64,
		    x->key, x->pos, rev, e == NULL ? 0 : e->rev);
		return;
	}
	if (x->resumes_at_event)
		return;
	x->pos = rev;
	x->at_pos = x->at;
}

/*
 * Return true if the changes since rev may exceed the history limits, so that a
 * server may discard some.  Each change stores one version, which is at most as
 * long as the longest value.
 */
static bool
exceeds_history(const struct model *m, uint64_t rev)
{
	const struct model_event *e;
	uint64_t longest = 0, count = 0;

	for (size_t n = 0; (e = model_event(m, n)) != NULL; n++) {
		if (e->len > longest)
			longest = e->len;
		count += e->rev >= rev;
	}
	return count >= KV_HISTORY_REVS_MAX ||
	       count * (longest + VERSION_LEN) > KV_HISTORY_BYTES_MAX;
}

/*
 * Handle the report that changes before rev were discarded.  This happens after
 * a restart from a snapshot, and when the history is full.
 * EXCUSE: "when their history is full or they load a snapshot"
 */
static void
on_compacted(struct sim *sim, struct watcher *x, uint64_t rev)
{
	const struct model_event *e;
	bool restored = mark_count(MARK_SNAPSHOT_TAKEN) > 0 ||
			mark_count(MARK_SNAPSHOT_INSTALLED) > 0;

	if (rev <= x->pos ||
	    (!restored && !exceeds_history(check_model(sim), rev))) {
		sim_fail(sim,
		    "changes after revision %" PRIu64 " were discarded "
		    "without a reason, the oldest revision is %" PRIu64,
		    x->pos, rev);
		return;
	}
	mark(MARK_WATCH_COMPACTED);
	x->at = x->at_pos;
	while ((e = next_expected(sim, x, &x->at)) != NULL && e->rev <= rev)
		x->at++;
	x->at_pos = x->at;
	x->pos = rev;
}

/*
 * Handle [2, "watch.event", [id, event, more]]. Return false if the watch has
 * ended.
 */
static bool
on_event(struct sim *sim, struct watcher *x, struct mp_span params)
{
	struct mp_cur cur = mp_cur_span(params);
	struct mp_span type;
	struct mp_map m;
	uint64_t id, rev;
	uint32_t count;
	bool more;

	if (mp_read_array(&cur, &count) < 0 || mp_read_u64(&cur, &id) < 0 ||
	    mp_read_mapping(&cur, &m) < 0 || mp_read_bool(&cur, &more) < 0 ||
	    mp_get_u64(&m, "rev", &rev) < 0 ||
	    mp_get_bytes(&m, "type", &type, 16) < 0 || id != x->id) {
		sim_fail(sim, "a watcher received an invalid event");
		return false;
	}
	if (mp_span_eq(type, "compacted")) {
		on_compacted(sim, x, rev);
		return false;
	}
	if (mp_span_eq(type, "end")) {
		mark(MARK_WATCH_ENDED);
		/* The next watch repeats an incomplete revision. */
		if (x->rev != 0)
			mark(MARK_WATCH_ENDED_INSIDE);
		x->rev = 0;
		x->at = x->at_pos;
		on_progress(sim, x, rev);
		return false;
	}
	if (mp_span_eq(type, "sync") && x->is_discarded)
		mark(MARK_WATCH_RESUMED);
	if (mp_span_eq(type, "sync") || mp_span_eq(type, "progress"))
		on_progress(sim, x, rev);
	else
		on_change(sim, x, &m, type, rev, more);
	return !sim->failed;
}

static bool
on_frame(struct sim *sim, struct watcher *x, const struct frame *f)
{
	struct mp_cur cur;

	if (f->type == FRAME_NOTIFY)
		return on_event(sim, x, f->params);
	/* After an error, for example from a server without a leader, try
	 * another one. */
	cur = mp_cur_span(f->result);
	return mp_read_u64(&cur, &x->id) == 0;
}

/* ---- clients ------------------------------------------------------------ */

/* Read some bytes.  Return false if the client must disconnect. */
static bool
read_some(struct sim *sim, struct watcher *x)
{
	size_t n = x->in.len - x->taken, space;
	struct frame f;
	uint8_t *to;

	if (x->slow && sim->phase == PHASE_FAULTS && n > SLOW_READ) {
		mark(MARK_WATCH_SLOW);
		n = SLOW_READ;
	}
	if (n == 0)
		return sim->now - x->last_read < SILENCE_NS;
	x->last_read = sim->now;
	to = nonnull(frame_room(&x->reader, &space));
	if (n > space)
		n = space;
	memcpy(to, x->in.data + x->taken, n);
	frame_filled(&x->reader, n);
	x->taken += n;
	if (x->taken == x->in.len) {
		x->taken = 0;
		mp_buf_reset(&x->in);
	}
	while (frame_next(&x->reader, &f) > 0)
		if (!on_frame(sim, x, &f))
			return false;
	return true;
}

void
watches_sim_event(struct sim *sim, const struct event *ev)
{
	struct watches *w = sim->watches;
	struct watcher *x = &w->watcher[ev->target];
	uint64_t wait = x->read_ns;

	if (x->server == NULL)
		start_watch(sim, x);
	else if (!is_connected(x) ||
		 !(w->servers & (1u << x->server->number)) ||
		 !read_some(sim, x) || prng_below(&w->prng, 256) == 0)
		close_watch(w, x);
	if (sim->phase != PHASE_FAULTS)
		wait = 10 * SIM_MS;
	sim_schedule(sim, wait, EV_WATCH, ev->target, 0, 0);
}

bool
watches_sim_done(struct sim *sim, uint32_t servers)
{
	struct watches *w = sim->watches;
	bool done = true;

	w->servers = servers;
	for (unsigned i = 0; i < w->count; i++) {
		struct watcher *x = &w->watcher[i];

		done = done && next_expected(sim, x, &x->at) == NULL &&
		       x->rev == 0;
	}
	return done;
}

uint64_t
watches_sim_received(const struct sim *sim)
{
	const struct watches *w = sim->watches;
	uint64_t sum = 0;

	for (unsigned i = 0; i < w->count; i++)
		sum += w->watcher[i].at;
	return sum;
}
