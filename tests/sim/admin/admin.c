/*
 * admin.c - the start and end of a run with an administrator.
 */
#include "tests/sim/admin/admin.h"

#include "raftd/host/base/base.h"
#include "raftd/host/records/records.h"
#include "tests/sim/admin/administrator.h"
#include "tests/sim/admin/directories.h"
#include "tests/sim/admin/harm.h"
#include "tests/sim/admin/items.h"
#include "tests/sim/admin/nodes.h"
#include "tests/sim/admin/revisions.h"
#include "tests/sim/sim_scrub.h"

/* The programs keep large structures on the stack. */
#define ADMINISTRATOR_STACK_LEN (1 << 20)
#define ENDING_NS (2000 * SIM_S) /* for the last step and the last check */
#define EVENTS_MAX 2000000	 /* ten times as many as usual */

/* Check damage again after a restart, as raftd does by its file "scrub". */
static void
remember_damage(struct replica *r, struct server *s)
{
	if (r->damaged_life != 0 && r->damaged_life != s->life) {
		host_recall_damage(s->host);
		scrub_sim_request(s, 1, s->host->st.last);
	}
	r->damaged_life = s->host->records.damage.archive_damaged ? s->life : 0;
}

static void
check_turn_cb(void *ctx, struct server *s)
{
	struct admin *a = ctx;
	const uint32_t group = s->sim->group;
	struct replica *r = &a->node[s->number].replica[group];
	const char *broken = NULL;

	if (s->fatal == 0 && s->sim->event_count % 16 == 0)
		broken = host_check(s->host);
	if (broken != NULL)
		sim_fail(s->sim, "s%u: %s", s->number + 1, broken);
	if (host_applied(s->host) > a->commit[group])
		a->commit[group] = host_applied(s->host);
	if (r->known_ns == UINT64_MAX && s->scrubs > r->scrubs)
		r->known_ns = s->sim->now;
	if (!replica_has_released_base(s->host))
		r->unreleased_ns = s->sim->now;
	r->turn_ns = s->sim->now;
	remember_damage(r, s);
	revisions_note_turn(a, s);
	sim_trace(s->sim, host_applied(s->host));
}

void
admin_run(const struct swarm_options *o, unsigned verbose, struct run_result *r)
{
	struct admin a = {.world.options = o};
	struct world *w = &a.world;
	const struct sim_owner owner = {.ctx = &a,
	    .send = raftd_service_send,
	    .server_down = nodes_server_down_cb,
	    .configure = nodes_configure_cb,
	    .check_turn = check_turn_cb};
	struct workplace place;

	workplace_enter(&place);
	world_open(w, owner, verbose);
	nodes_start(&a);
	items_start(&a);
	harm_start(&a);
	task_start_with_stack(
	    w, "administrator", administrator_run, &a, ADMINISTRATOR_STACK_LEN);
	revisions_start(&a);
	for (uint64_t events = 0; !admin_is_over(&a); events++) {
		world_run_next_event(w);
		if (w->now > w->conf.duration_ms * SIM_MS + ENDING_NS)
			admin_fail(&a, "liveness: the last step does not end");
		if (events == EVENTS_MAX)
			admin_fail(
			    &a, "liveness: the servers do not come to rest");
	}
	world_end(w, r);
	r->committed = a.commit[KEY_GROUP] + a.commit[STREAM_GROUP];

	raftd_service_free(w);
	links_free(w);
	items_free(a.items);
	world_close(w);
	workplace_leave(&place);
}
