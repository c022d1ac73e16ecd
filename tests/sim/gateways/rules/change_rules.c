/*
 * change_rules.c - root, which stores rules like `raftctl access set`, and
 * causes faults just before and after a change.
 */
#include <inttypes.h>
#include <limits.h>

#include "tests/sim/gateways/node_rules.h"
#include "tests/sim/gateways/rights/ledger.h"
#include "tests/sim/gateways/rules/check_rules.h"
#include "tests/sim/gateways/world_faults.h"
#include "tests/sim/sim_faults.h"
#include "tests/sim/sim_server.h"

#define POLL_NS (5 * SIM_MS)
#define STATUS_MS 300
#define AWAIT_NS (3 * SIM_S)
#define SETTLE_NS (60 * SIM_S) /* for all members, after the faults */
#define NO_NODE UINT_MAX

struct root {
	struct rights *rights;
	struct task *task;
	struct world *world;
	unsigned isolated;
};

static bool
draw_chance(struct root *o, uint64_t one_in)
{
	return prng_below(&o->task->prng, one_in) == 0;
}

/* Call raftd, and release the params.  Return a number of the result, or 0. */
static uint64_t
call_for_number(struct root *o, unsigned node, const char *method,
    struct mp_buf *params, const char *key)
{
	const bool is_read = strcmp(method, "status") == 0;
	const struct raftd_hello hello = {node, 1, "cn:root", false};
	struct mp_buf result = {0};
	const enum wire_status status = task_call(o->task, &hello,
	    (struct upstream_call){.method = method,
		.params = mp_span(params->data, params->len),
		.flags = is_read ? CLIENT_READ | CLIENT_ONCE : CLIENT_SESSION,
		.timeout_ms = is_read ? STATUS_MS : REQUEST_MS},
	    &result);
	struct mp_cur cur = mp_cur(result.data, result.len);
	struct mp_map m;
	uint64_t n = 0;

	if (status == WIRE_OK && mp_read_mapping(&cur, &m) == 0)
		(void)mp_opt_u64(&m, key, &n);
	if (status == WIRE_DENIED || status == WIRE_DATA)
		world_fail(o->world, "rules: n%u refuses %s of root", node + 1,
		    method);
	mp_buf_release(params);
	mp_buf_release(&result);
	return n;
}

static uint64_t
get_version(struct root *o, unsigned node)
{
	struct mp_buf b = {0};
	uint64_t version;

	mp_put_array(&b, 0);
	version = call_for_number(o, node, "status", &b, "access_version");
	if (version != 0)
		check_rules_reported(o->rights, node, version);
	return version;
}

/* ---- faults -------------------------------------------------------------- */

static void
isolate(struct root *o, unsigned node)
{
	if (o->isolated != NO_NODE)
		world_isolate(o->world, o->isolated, 1, false);
	o->isolated = task_continues(o->task) ? node : NO_NODE;
	if (o->isolated != NO_NODE)
		world_isolate(o->world, node, 1, true);
}

/* Take the power from a node.  It starts again without the others. */
static void
restart_alone(struct root *o, unsigned node)
{
	struct server *s = o->world->group[1]->server[node];

	if (!server_is_up(s) || !task_continues(o->task))
		return;
	mark(MARK_RULES_RESTART_ALONE);
	isolate(o, node);
	server_crash(s, true, false);
	server_start_in(s, SIM_MS);
}

/* Restart a node as soon as it has applied the next change. */
static void
restart_early(struct task *t, void *ctx)
{
	struct root *o = ctx;
	struct world *w = o->world;
	const unsigned node = (unsigned)prng_below(&t->prng, w->conf.servers);
	const uint64_t version = node_rules_get(w, node, 1)->stored_version;
	const uint64_t until = w->now + SIM_S;

	while (task_continues(t) && w->now < until &&
	       node_rules_get(w, node, 1)->stored_version == version)
		task_sleep(t, SIM_MS);
	restart_alone(o, node);
}

static void
cause_fault(struct root *o)
{
	struct world *w = o->world;
	const unsigned node =
	    (unsigned)prng_below(&o->task->prng, w->conf.servers);

	isolate(o, draw_chance(o, 4) ? node : NO_NODE);
	if (o->isolated == NO_NODE && draw_chance(o, 8))
		(void)nemesis_plan_wipe(w->group[1], w->group[1]->server[node]);
	else if (o->isolated == NO_NODE &&
		 draw_chance(o, o->rights->stored->text_count == 0 ? 2 : 8))
		task_start(w, "restarter", restart_early, o);
}

/* ---- changes ------------------------------------------------------------- */

/* Store new rules.  Return their version, or 0 if the call has failed. */
static uint64_t
store_rules(struct root *o, struct access_file *f)
{
	struct stored_history *h = o->rights->stored;
	struct prng *p = &o->task->prng;
	const unsigned first = 1 + (unsigned)prng_below(p, USERS);
	struct mp_buf b = {0};
	char *text;

	for (unsigned i = first; i <= USERS && i < first + 2; i++)
		f->zones[i] = access_file_draw_zones(p, i);
	h->text = grow_array(h->text, &h->text_cap, h->text_count, sizeof(*f));
	h->text[h->text_count] = *f;
	world_log(o->world, "root stores the rules %zu", h->text_count);
	text = access_file_print(o->world, f, h->text_count++);
	mp_put_array(&b, 2);
	mp_put_str(&b, text);
	mp_put_map(&b, 0);
	free(text);
	return call_for_number(o,
	    (unsigned)prng_below(p, o->world->conf.servers), "access.set", &b,
	    "version");
}

/* Ask each node until it reports the version, and then provoke the clients. */
static void
await_nodes(struct root *o, uint64_t version)
{
	struct rights *r = o->rights;
	struct world *w = o->world;
	const uint64_t until = w->now + AWAIT_NS;
	unsigned late = (1u << w->nodes) - 1;

	for (; late != 0 && w->now < until && !w->is_over;
	     task_sleep(o->task, POLL_NS))
		for (unsigned n = 0; n < w->nodes; n++) {
			if (n == o->isolated ||
			    !server_is_up(w->group[1]->server[n]))
				late &= ~(1u << n);
			if ((late >> n & 1) == 0 || get_version(o, n) < version)
				continue;
			late &= ~(1u << n);
			mark(MARK_RULES_COUNTED);
			r->suspect =
			    (unsigned)prng_below(&o->task->prng, USERS);
			rights_alert(r, o->task);
			if (o->isolated == NO_NODE && draw_chance(o, 12))
				restart_alone(o, n);
		}
	if (r->stored->producer != NULL)
		task_wake(r->stored->producer);
}

/* After the faults, each running founder must report the last rules. */
static void
await_founders(struct root *o)
{
	struct world *w = o->world;
	const uint64_t until = w->now + SETTLE_NS;

	for (unsigned n = 0; n < w->conf.servers; n++)
		while (!w->is_over && server_is_up(w->group[1]->server[n]) &&
		       get_version(o, n) <
			   ledger_now(o->rights->ledger)->rules_rev) {
			if (w->now > until)
				world_fail(w,
				    "rules: n%u does not report the last rules",
				    n + 1);
			task_sleep(o->task, 100 * POLL_NS);
		}
}

void
change_rules(struct task *t, void *rights)
{
	struct world *w = t->world;
	struct root o = {rights, t, w, NO_NODE};
	struct access_file f = {.zones[STEADY_USER].write = ALL_ZONES};

	for (unsigned i = 1; i <= USERS; i++)
		f.zones[i] = access_file_draw_zones(&t->prng, i);
	task_sleep(t, prng_below(&t->prng, w->conf.duration_ms * SIM_MS / 3));
	while (task_continues(t)) {
		uint64_t version;

		cause_fault(&o);
		version = store_rules(&o, &f);
		if (version != 0)
			await_nodes(&o, version);
		task_sleep(
		    t, prng_below(&t->prng, 2 * w->conf.rules_ms * SIM_MS));
	}
	isolate(&o, NO_NODE);
	task_sleep(t, 2 * SIM_MS); /* restart_early() uses `o` */
	await_founders(&o);
}
