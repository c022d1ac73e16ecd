/*
 * watch_workload.c - the writer, the administrator, and the committed changes.
 */
#include <stdio.h>

#include "raftd/fsm/kv/kv.h"
#include "tests/sim/gateways/processes.h"
#include "tests/sim/gateways/rights/http_client.h"
#include "tests/sim/gateways/watches/watches.h"
#include "tests/sim/sim_server.h"

#define CALL_MS 2000
#define VALUE_LEN_MAX 1000

/* ---- committed changes --------------------------------------------------- */

/* List the keys, so that the checks do not depend on the store's history. */
static void
read_keys(const struct watch_history *h, struct revision *r)
{
	struct mp_buf params = {0}, result = {0};
	struct wire_error err;
	struct mp_span key;
	struct mp_cur c;
	struct mp_map m;
	uint32_t count;

	mp_put_array(&params, 1);
	mp_put_str(&params, "z");
	if (kv_ops.query(h->store, mp_span("list", 4),
		mp_span(params.data, params.len), &result, &err) != WIRE_OK)
		abort();
	c = mp_cur(result.data, result.len);
	if (mp_read_mapping(&c, &m) < 0 || mp_get(&m, "records", &c) < 0 ||
	    mp_read_array(&c, &count) < 0)
		abort();
	while (count-- > 0)
		if (mp_read_mapping(&c, &m) < 0 ||
		    mp_get_bytes(&m, "key", &key, SIZE_MAX) < 0 ||
		    mp_get_u64(&m, "mod_rev",
			&r->mod_rev[watched_key_number(key)]) < 0)
			abort();
	mp_buf_release(&params);
	mp_buf_release(&result);
}

static void
on_commit(void *state, struct fsm_command *c, struct mp_span payload)
{
	struct watch_history *h = state;
	struct mp_buf reply = {0};
	struct wire_error err;
	struct revision *r;

	(void)fsm_run(&kv_ops, h->store, c, payload, &reply, &err);
	mp_buf_release(&reply);
	if (kv_ops.rev(h->store) == h->rev)
		return;
	if (kv_ops.rev(h->store) != ++h->rev)
		abort();
	h->revision = grow_array(h->revision, &h->cap, h->rev, sizeof(*r));
	r = &h->revision[h->rev];
	read_keys(h, r);
	for (unsigned k = 0; k < WATCHED_KEYS; k++)
		r->changed |= (uint64_t)(r->mod_rev[k] != r[-1].mod_rev[k])
			      << k;
}

/* ---- the writer ---------------------------------------------------------- */

static void
put_operation(struct task *t, struct mp_buf *b, struct key_name key, bool puts)
{
	static const char value[VALUE_LEN_MAX];

	mp_put_map(b, 1);
	mp_put_str(b, puts ? "put" : "del");
	mp_put_map(b, 1 + puts);
	mp_put_kv_str(b, "key", key.s);
	if (puts)
		mp_put_kv_bin(b, "value", value,
		    ONE_OF(&t->prng, 1, 1, 1, 10, VALUE_LEN_MAX));
}

/* Write a transaction that changes adjacent keys of one zone. */
static void
put_transaction(struct task *t, struct mp_buf *b)
{
	const unsigned zone = (unsigned)prng_below(&t->prng, ZONES);
	const unsigned first = (unsigned)prng_below(&t->prng, ZONE_KEYS);
	const unsigned count = (unsigned)ONE_OF(&t->prng, 1, 1, 3, ZONE_KEYS);
	const uint32_t put_ppm = (uint32_t)ONE_OF(&t->prng, 0, 800000, 1000000);

	mp_put_map(b, 1);
	mp_put_str(b, "then");
	mp_put_array(b, count);
	for (unsigned i = 0; i < count; i++)
		put_operation(t, b, watched_key(zone, (first + i) % ZONE_KEYS),
		    prng_ppm(&t->prng, put_ppm));
}

static void
write_once(struct task *t, const struct watch_history *h, bool compacts)
{
	const struct raftd_hello hello = {
	    (unsigned)prng_below(&t->prng, t->world->conf.servers), 1,
	    WIRE_SERVER, true};
	struct mp_buf b = {0};

	mp_put_array(&b, 1);
	if (compacts)
		mp_put_u64(&b, h->rev - prng_below(&t->prng, 2) * h->rev / 4);
	else
		put_transaction(t, &b);
	(void)task_call(t, &hello,
	    (struct upstream_call){
		.method = compacts ? "history.compact" : "txn",
		.params = mp_span(b.data, b.len),
		.timeout_ms = CALL_MS},
	    NULL);
	mp_buf_release(&b);
}

/* Stop the writes, so that a server restarts from the current revision. */
static void
restart_from_snapshot(struct task *t)
{
	struct world *w = t->world;
	const struct raftd_hello hello = {
	    (unsigned)prng_below(&t->prng, w->conf.servers), 1, WIRE_SERVER,
	    true};
	struct server *s = w->group[1]->server[hello.node];

	if (task_call(t, &hello,
		(struct upstream_call){
		    .method = "snapshot", .timeout_ms = CALL_MS},
		NULL) != WIRE_OK ||
	    !task_continues(t) || !server_is_up(s))
		return;
	server_crash(s, false, false);
	server_start_in(s, 10 * SIM_MS);
	mark(MARK_WATCHES_RESTART);
	task_sleep(t, 2 * SIM_S);
}

static void
run_writer(struct task *t, void *ctx)
{
	struct watch_history *h = ctx;

	for (task_think(t); task_continues(t); task_think(t))
		if (prng_below(&t->prng, 200) == 0)
			restart_from_snapshot(t);
		else
			write_once(t, h, prng_below(&t->prng, 60) == 0);
	h->is_writing = false;
}

/* ---- the administrator --------------------------------------------------- */

static void
load_rules(const struct watch_history *h)
{
	char text[256] = "cn:root admin\n" TRUSTED_NAME " read 1 z\n";
	size_t len = strlen(text);

	for (unsigned z = 0; z < ZONES; z++)
		if (h->readable >> z & 1)
			len += (size_t)snprintf(text + len, sizeof(text) - len,
			    WATCHER_NAME " read 1 %s\n", zone_prefix(z));
	for (unsigned n = 0; n < h->world->nodes; n++) {
		node_rules_load_file(h->world, n, text);
		processes_reload(h->world, n);
	}
}

/* Remove and grant rights.  The first zone is always readable. */
static void
run_reloads(struct task *t, void *ctx)
{
	struct watch_history *h = ctx;
	struct world *w = h->world;

	while (task_continues(t)) {
		const unsigned z =
		    1 + (unsigned)prng_below(&t->prng, ZONES - 1);

		task_sleep(t, prng_exp(&t->prng, w->conf.reload_ms * SIM_MS));
		h->readable ^= 1u << z;
		if (h->readable >> z & 1)
			h->granted_ns[z] = w->now;
		else
			h->removed_rev[z] = h->rev;
		world_log(w, "the readable zones are %u", h->readable);
		load_rules(h);
	}
}

static void
run_role_changes(struct task *t, void *ctx)
{
	struct world *w = ctx;
	struct http_call call;
	char body[32];

	for (unsigned i = 0; task_continues(t); i++) {
		const struct http_request q = {
		    (unsigned)prng_below(&t->prng, w->conf.servers), "cn:root",
		    "POST", "/v3/auth/role/add", body, NULL, NULL};

		task_sleep(t, prng_exp(&t->prng, w->conf.users_ms * SIM_MS));
		snprintf(body, sizeof(body), "{\"name\":\"r%u\"}", i);
		if (http_open(&call, t, &q) &&
		    http_finish(&call, w->now + CALL_MS * SIM_MS) == 200)
			mark(MARK_WATCHES_NEW_ROLE);
		http_close(&call);
	}
}

/* ---- the workload -------------------------------------------------------- */

static void *
start_watches(struct world *w)
{
	struct watch_history *h;

	if (w->conf.watch_streams == 0)
		return NULL;
	h = nonnull(malloc(sizeof(*h)));
	*h = (struct watch_history){.world = w,
	    .store = nonnull(kv_ops.new(1)),
	    .readable = ALL_ZONES,
	    .is_writing = true};
	h->revision = grow_array(NULL, &h->cap, 0, sizeof(*h->revision));
	load_rules(h);
	task_start(w, "writer", run_writer, h);
	if (w->conf.reload_ms != 0)
		task_start(w, "reloader", run_reloads, h);
	if (w->conf.users_ms != 0)
		task_start(w, "root", run_role_changes, w);
	for (unsigned i = 0; i < w->conf.watch_streams; i++)
		task_start(w, "watch stream", run_watch_streams, h);
	return h;
}

static void
free_watches(void *state)
{
	struct watch_history *h = state;

	if (h == NULL)
		return;
	kv_ops.free(h->store);
	free(h->revision);
	free(h);
}

const struct workload watches_workload = {
    .start = start_watches, .free = free_watches, .committed = on_commit};
