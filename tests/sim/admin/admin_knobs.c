/*
 * admin_knobs.c - the properties of a run with an administrator.
 *
 * The segments are small, so that a stream group archives and frees its log
 * every few minutes.  The client is slow, because a run must cover many scrubs.
 * In some runs it is so slow that old files outlive several scrubs.
 */
#include "tests/sim/admin/admin_knobs.h"

#include "tests/sim/admin/admin.h"
#include "tests/sim/prng.h"

#define SERVERS_MAX 5 /* at first */

/* Draw a set of bits, in which each bit is set with a probability of 3/4. */
static uint64_t
draw_most(struct prng *p)
{
	const uint64_t half = prng_below(p, UINT64_C(1) << 32);

	return half | prng_below(p, UINT64_C(1) << 32);
}

void
admin_draw_knobs(struct swarm *s, uint64_t seed)
{
	struct prng p;

	prng_init(&p, seed, PRNG_WORLD_KNOBS);
	*s = (struct swarm){
	    .removed_stay = 1, /* until machines/processes.c stops them */
	    .heartbeat_us = 500000,
	    .election_us = 2000000,
	    .request_timeout_ms = 10000,
	    .dial_ms = 200,
	    .link_timeout_ms = 4000,
	    .store_batch_max = 64,
	    .turn_us = 100,
	    .append_entries_max = 64,
	    .inflight_bytes_max = 1 << 20,
	    .uncommitted_bytes_max = 1 << 20,
	    .segment_size = 65536,
	    .value_max = 3000,
	    .fault_length_ms = 15000,
	    .restart_ms = 1000,
	    .checks = 1,
	    .levels = 1u << 31,
	};
	s->servers = ONE_OF(&p, 1, 3, 3, 3, 5, 5);
	s->spares = SIM_SERVERS_MAX - SERVERS_MAX;
	s->duration_ms = prng_range(&p, 600000, 1200000);
	s->delay_us = ONE_OF(&p, 100, 1000, 5000);
	s->store_us = ONE_OF(&p, 100, 2000, 20000);
	s->cache_bytes_max = ONE_OF(&p, 4096, 65536);
	s->snapshot_entries = ONE_OF(&p, 10, 20, 40);
	s->scrub_ms = ONE_OF(&p, 30000, 60000);
	s->world_faults = draw_most(&p);
	s->world_nemesis_ms = ONE_OF(&p, 10000, 20000, 40000);
	s->admin_steps = draw_most(&p);
	s->admin_ms = ONE_OF(&p, 10000, 20000);
	s->kept_ppm = ONE_OF(&p, 10000, 30000, 100000);
	s->think_us = ONE_OF(&p, 1000000, 1000000, 4000000);
	s->old_release = prng_below(&p, 3) == 0;
	/* With the default, the lag of a voter can be most of the run. */
	s->in_sync_entries = ONE_OF(&p, 8, 8, 1024);
	/* Leave half of the runs with a group 1 that can be idle. */
	s->stranger_ms = ONE_OF(&p, 0, 10000);
	s->disk_bytes = ONE_OF(&p, 0, 16 << 20);
	s->admin_steps |= ONE_OF(&p, 0, 1) * ADMIN_STEP_INIT;
	s->rebuild_ms = ONE_OF(&p, 0, 0, 0, 0, 20000, 60000);
	s->zones = ONE_OF(&p, 0, 0, 2, 3);
}
