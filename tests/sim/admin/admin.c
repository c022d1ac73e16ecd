/*
 * admin.c - the start and end of a run with an administrator.
 *
 * A seed runs for 10 to 20 simulated minutes.  The real raftctl, raftsnap and
 * raftwal work on copies of the disks in TMPDIR, and are sometimes killed.
 * With --hours of 3 or more, the simulator continues until each kind of step
 * and fault has happened, and fails if one is still missing after 48 hours.
 * Two rare cases are required only with 8 hours or more.
 *
 * Processes, connections and the schedule of the scrub are only models.  The
 * faults pause while a group is removed, or an old copy is restored.  Runs with
 * rebuild-after damage no files.  The profile has no TLS, no archive on another
 * disk, and no programs of older releases.  An upgrade raises only the feature
 * level, from the floor to the last level.
 */
#include "tests/sim/admin/admin.h"

#include "raftd/host/base/base.h"
#include "raftd/host/records/records.h"
#include "tests/sim/admin/administrator.h"
#include "tests/sim/admin/check_groups.h"
#include "tests/sim/admin/directories.h"
#include "tests/sim/admin/harm.h"
#include "tests/sim/admin/items.h"
#include "tests/sim/admin/machines/processes.h"
#include "tests/sim/admin/nodes.h"
#include "tests/sim/admin/revisions.h"
#include "tests/sim/admin/volumes.h"
#include "tests/sim/sim_scrub.h"

/* The programs keep large structures on the stack. */
#define ADMINISTRATOR_STACK_LEN (1 << 20)
#define ENDING_NS (2000 * SIM_S) /* for the last step and the last check */
#define EVENTS_MAX 4000000	 /* ten times as many as usual */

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
	const unsigned slot = admin_slot_of(a, s);
	struct replica *r = &a->node[s->number].replica[slot];
	const bool is_used = (a->used & NODE_BIT(s->number)) != 0;
	const char *broken = NULL;

	if (s->fatal == 0 && s->sim->event_count % 16 == 0)
		broken = host_check(s->host);
	if (broken != NULL)
		sim_fail(s->sim, "s%u: %s", s->number + 1, broken);
	FOR_EACH_GROUP (g, a)
		if (is_used && a->group[g].slot == slot &&
		    host_applied(s->host) > a->group[g].commit)
			a->group[g].commit = host_applied(s->host);
	if (r->known_ns == UINT64_MAX && s->scrubs > r->scrubs)
		r->known_ns = s->sim->now;
	if (!replica_has_released_base(s->host))
		r->unreleased_ns = s->sim->now;
	r->turn_ns = s->sim->now;
	remember_damage(r, s);
	if (is_used)
		revisions_note_turn(a, s);
	histories_check(a, s);
	groups_check_stray(a, s);
	volumes_check_turn(a, s);
	sim_trace(s->sim, host_applied(s->host));
	process_end_turn(process_at(a, slot, s->number));
}

void
admin_run(const struct swarm_options *o, unsigned verbose, struct run_result *r)
{
	struct admin a = {.world.options = o,
	    .group = {[KEY_GROUP] = {.name = "1",
			  .number = KEY_GROUP,
			  .slot = KEY_GROUP},
		[STREAM_GROUP] = {.name = "logs"},
		[DATA_GROUP] = {.name = "data"},
		[SOLO_GROUP] = {.name = "solo"}},
	    .histories = histories_new()};
	struct world *w = &a.world;
	const struct sim_owner owner = {.ctx = &a,
	    .send = raftd_service_send,
	    .server_down = processes_down_cb,
	    .configure = nodes_configure_cb,
	    .check_turn = check_turn_cb,
	    .change_env = processes_change_env_cb,
	    .started = processes_started_cb,
	    .link_down = dials_link_down_cb};
	struct workplace place;

	workplace_enter(&place);
	world_open(w, owner, verbose);
	processes_start(&a);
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
	r->committed = a.group[KEY_GROUP].commit + a.group[STREAM_GROUP].commit;

	processes_end(&a);
	raftd_service_free(w);
	links_free(w);
	items_free(a.items);
	world_close(w);
	processes_release(&a);
	free(a.histories);
	workplace_leave(&place);
}
