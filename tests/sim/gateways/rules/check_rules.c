/*
 * check_rules.c - the oldest stored rules that each node may enforce.
 */
#include "tests/sim/gateways/rules/check_rules.h"

#include <inttypes.h>

#include "raftd/host/stored_rules.h"
#include "tests/sim/gateways/rights/ledger.h"
#include "tests/sim/sim_server.h"

uint64_t
check_rules_oldest(const struct rights *r, unsigned node, uint64_t ns)
{
	const struct promise *p = r->stored->promise[node];
	size_t n = r->stored->count[node];

	while (n > 0 && p[n - 1].ns >= ns)
		n--;
	return n > 0 ? p[n - 1].index : 0;
}

const struct access_file *
check_rules_at(const struct rights *r, uint64_t index)
{
	const struct moment *m = &r->ledger->moment[index];

	return m->rules_rev != 0 ? &r->stored->text[m->rules_number] : NULL;
}

static void
add_promise(struct rights *r, unsigned node, uint64_t index)
{
	struct stored_history *h = r->stored;

	if (index <= check_rules_oldest(r, node, UINT64_MAX))
		return;
	h->promise[node] = grow_array(h->promise[node], &h->cap[node],
	    h->count[node], sizeof(struct promise));
	h->promise[node][h->count[node]++] =
	    (struct promise){r->world->now, index};
}

void
check_rules_reported(struct rights *r, unsigned node, uint64_t version)
{
	const uint64_t index = ledger_find(r->ledger, version);

	if (index > r->ledger->last ||
	    r->ledger->moment[index].rules_rev != version)
		world_fail(r->world,
		    "rules: n%u reports the unknown version %" PRIu64, node + 1,
		    version);
	else
		add_promise(r, node, index);
}

static struct raft_status
get_status(const struct rights *r, unsigned node)
{
	struct raft_status st;

	raft_status(host_core(r->world->group[1]->server[node]->host, 1), &st);
	return st;
}

/* A node with an empty disk must learn all rules that are committed. */
static void
note_start(struct rights *r, unsigned node)
{
	const struct server *s = r->world->group[1]->server[node];

	if (r->stored->life[node] == s->life)
		return;
	r->stored->life[node] = s->life;
	if (get_status(r, node).last > 1 ||
	    ledger_now(r->ledger)->rules_rev == 0)
		return;
	mark(MARK_RULES_EMPTY_DISK);
	add_promise(r, node, r->ledger->last);
}

void
check_rules_enforced(struct rights *r, unsigned node, uint64_t version)
{
	uint64_t promised;

	note_start(r, node);
	promised = r->ledger->moment[check_rules_oldest(r, node, UINT64_MAX)]
		       .rules_rev;
	if (version == RULES_UNKNOWN) {
		if (ledger_now(r->ledger)->rules_rev != 0)
			mark(MARK_RULES_UNKNOWN);
	} else if (version == 0 && r->stored->has_enforced[node]) {
		world_fail(r->world,
		    "rules: n%u falls back to allowing everything", node + 1);
	} else if (version < promised) {
		world_fail(r->world,
		    "rules: n%u enforces version %" PRIu64 ", but must know "
		    "version %" PRIu64,
		    node + 1, version, promised);
	} else if (version != 0) {
		r->stored->has_enforced[node] = true;
	}
}

void
check_rules_start(struct rights *r)
{
	struct world *w = r->world;

	r->stored = nonnull(calloc(1, sizeof(*r->stored)));
	if (w->conf.rules_ms == 0)
		return;
	task_start(w, "root of the rules", change_rules, r);
	if (w->conf.rules_workers != 0)
		task_start(w, "producer of jobs", run_rules_producer, r);
	for (unsigned i = 0; i < w->conf.rules_workers; i++)
		task_start(w, "job worker", run_rules_worker, r);
}

void
check_rules_free(struct stored_history *h)
{
	for (unsigned n = 0; n < SIM_SERVERS_MAX; n++)
		free(h->promise[n]);
	free(h->text);
	free(h);
}
