/*
 * world_knobs.c - the properties of a run with gateways.
 *
 * The other profiles test Raft with extreme settings.  Here the groups mostly
 * work, so that the clients complete many requests between the faults.
 */
#include "tests/sim/gateways/world_knobs.h"

#include "tests/sim/gateways/rights/rights.h"
#include "tests/sim/prng.h"

/* bits of late_methods, see is_often_late() in raftd_client.c */
#define LATE_COMMIT 2
#define LATE_MEMBERS 4
#define LATE_PROGRESS (1u << 11)

/* Faults that hit each group separately, except for disk faults. */
static const enum fault group_faults[] = {FAULT_KILL, FAULT_POWER,
    FAULT_KILL_LEADER, FAULT_PAUSE, FAULT_ISOLATE_LEADER, FAULT_ONEWAY,
    FAULT_CLOG, FAULT_RESET, FAULT_STALL, FAULT_STOP};

static void
draw_groups(struct swarm *s, struct prng *p)
{
	*s = (struct swarm){
	    .spares = 1,
	    .heartbeat_us = 200000,
	    .election_us = 1000000,
	    .request_timeout_ms = 10000,
	    .dial_ms = 100,
	    .link_timeout_ms = 3000,
	    .store_batch_max = 64,
	    .turn_us = 100,
	    .inflight_bytes_max = 1 << 20,
	    .uncommitted_bytes_max = 1 << 20,
	    .segment_size = 1 << 18,
	    .checks = 1,
	    .levels = 1u << 31,
	};
	s->servers = ONE_OF(p, 1, 3, 3, 3);
	s->stream_groups = ONE_OF(p, 1, 2, 2, 3);
	s->duration_ms = prng_range(p, 30000, 120000);
	s->delay_us = ONE_OF(p, 100, 1000, 10000);
	s->store_us = ONE_OF(p, 100, 2000, 20000);
	s->store_spike_ppm = ONE_OF(p, 0, 1000, 10000);
	s->append_entries_max = ONE_OF(p, 2, 16, 256);
	s->cache_bytes_max = ONE_OF(p, 512, 1 << 20);
	s->snapshot_entries = ONE_OF(p, 100, 500, 5000);
	if (prng_below(p, 5) == 0)
		s->levels |= 1 + prng_below(p, 7);
}

static void
draw_faults(struct swarm *s, struct prng *p)
{
	const size_t count = sizeof(group_faults) / sizeof(group_faults[0]);

	s->nemesis_ms = ONE_OF(p, 10000, 30000, 60000);
	s->fault_length_ms = ONE_OF(p, 300, 1500, 4000);
	s->restart_ms = ONE_OF(p, 10, 500, 2000);
	for (size_t i = 0; i < count; i++)
		s->faults |= prng_below(p, 2) << group_faults[i];
	s->world_faults = prng_below(p, 1 << 16);
	s->world_nemesis_ms = ONE_OF(p, 2000, 5000, 15000);
	s->late_ppm = ONE_OF(p, 0, 3000, 10000, 50000);
	s->late_call_ppm = ONE_OF(p, 0, 0, 1000, 10000);
	s->late_ms = ONE_OF(p, 300, 1000, 3000);
	/* A race needs one late message while all other messages are fast. */
	s->late_requests = prng_below(p, 1 << 8);
	if (prng_below(p, 2) == 0)
		s->late_requests &= prng_below(p, 1 << 8);
	s->late_methods = prng_below(p, 1 << 16);
	if (prng_below(p, 2) == 0)
		s->late_methods &= prng_below(p, 1 << 16);
	s->often_late_ppm = ONE_OF(p, 50000, 150000, 300000);
}

/* In some runs, disks fill, and bits flip on a minority of the servers. */
static void
draw_disk_faults(struct swarm *s, struct prng *p)
{
	if (prng_below(p, 3) == 0)
		s->faults |= 1ull << FAULT_NOSPACE;
	if (prng_below(p, 3) == 0) {
		s->faults |= 1ull << FAULT_ROT;
		s->scrub_ms = 10000;
	}
}

static void
draw_kafka_clients(struct swarm *s, struct prng *p)
{
	s->think_us = ONE_OF(p, 100000, 200000, 500000);
	s->client_timeout_ms = ONE_OF(p, 200, 500, 2000);
	s->partitions = ONE_OF(p, 1, 2, 4, 8);
	s->producers = ONE_OF(p, 0, 0, 1, 2);
	s->transactors = ONE_OF(p, 0, 1, 2, 3);
	s->shared_ids = prng_below(p, 4) == 0;
	s->new_protocol_ppm = ONE_OF(p, 0, 500000, 1000000);
	s->consumers = ONE_OF(p, 0, 1, 2);
	s->group_members = ONE_OF(p, 0, 2, 3);
	s->trim_ms = ONE_OF(p, 0, 0, 0, 300, 3000);
}

static void
draw_rights_clients(struct swarm *s, struct prng *p)
{
	if (prng_below(p, 3) != 0)
		return;
	s->rights_clients = prng_range(p, 3, 5);
	s->users_ms = ONE_OF(p, 0, 200, 500, 2000);
	s->reload_ms = ONE_OF(p, 0, 0, 1000, 5000);
	if (s->users_ms == 0 && s->reload_ms == 0)
		s->reload_ms = 2000;
}

/* Set several knobs together.  Few seeds would draw these combinations. */
static void
draw_focus(struct swarm *s, struct prng *p)
{
	const uint64_t focus = prng_below(p, 16);

	if (focus == 0) { /* DeleteRecords during a slow read */
		s->trim_ms = 300;
		s->cache_bytes_max = 512;
		s->store_us = 20000;
		s->partitions = 1;
		s->consumers = 2;
		s->transactors = 3;
	} else if (focus <= 3) { /* late writes of the consumer group */
		s->late_methods = LATE_COMMIT | LATE_MEMBERS;
		s->often_late_ppm = 300000;
		s->think_us = 100000;
		s->group_members = 3;
		s->producers = s->transactors = s->consumers = 0;
	}
}

void
world_draw_knobs(struct swarm *s, uint64_t seed)
{
	struct prng p;

	prng_init(&p, seed, PRNG_WORLD_KNOBS);
	draw_groups(s, &p);
	draw_faults(s, &p);
	draw_kafka_clients(s, &p);
	draw_focus(s, &p);
	draw_rights_clients(s, &p);
	if (s->servers > 1 && prng_below(&p, 4) == 0)
		s->node_without_kafka = prng_range(&p, 1, s->servers);
	s->busy_claim_ppm = ONE_OF(&p, 0, 0, 200000);
	draw_disk_faults(s, &p);
	s->kip848_ppm = ONE_OF(&p, 0, 0, 500000, 1000000);
	s->retention_ms = ONE_OF(&p, 0, 0, 0, 1000, 5000);
	s->limits_group = prng_below(&p, 3) == 0;
}

void
world_draw_watch_knobs(struct swarm *s, uint64_t seed)
{
	struct prng p;

	prng_init(&p, seed, PRNG_WORLD_KNOBS);
	draw_groups(s, &p);
	draw_faults(s, &p);
	s->stream_groups = 0;
	s->partitions = 1;
	s->levels = 1u << 31;
	s->duration_ms = prng_range(&p, 10000, 20000);
	s->snapshot_entries = ONE_OF(&p, 20, 100, 5000);
	s->think_us = ONE_OF(&p, 20000, 100000);
	s->late_methods = LATE_PROGRESS;
	s->watch_streams = prng_range(&p, 1, 3);
	s->unread_scale = ONE_OF(&p, 1, 32, 32);
	s->small_buffers = prng_below(&p, 2);
	s->users_ms = ONE_OF(&p, 0, 200, 1000);
	s->reload_ms = ONE_OF(&p, 0, 1000, 5000);
	if (prng_below(&p, 4) != 0)
		return;
	/* A feed has room for 4000.  Each new role restarts all of them. */
	s->idle_watches = ONE_OF(&p, 3990, 4200);
	s->users_ms = ONE_OF(&p, 0, 5000);
	s->snapshot_entries = 5000;
	s->late_call_ppm /= 100;
	s->late_ms = 100;
}

void
world_draw_call_knobs(struct swarm *s, uint64_t seed)
{
	struct prng p;

	prng_init(&p, seed, PRNG_WORLD_KNOBS);
	draw_groups(s, &p);
	draw_faults(s, &p);
	s->servers = ONE_OF(&p, 1, 1, 3);
	s->stream_groups = 0;
	s->partitions = 1;
	s->levels = 1u << 31;
	s->duration_ms = prng_range(&p, 5000, 15000);
	s->snapshot_entries = 5000;
	s->think_us = 20000;
	s->late_ppm /= 10;
	s->heavy_callers = ONE_OF(&p, 3, 12, 24);
	s->call_us = ONE_OF(&p, 0, 500, 5000);
	s->open_calls_max = ONE_OF(&p, 0, 1, 20);
}

void
world_draw_rule_knobs(struct swarm *s, uint64_t seed)
{
	struct prng p;

	prng_init(&p, seed, PRNG_WORLD_KNOBS);
	draw_groups(s, &p);
	draw_faults(s, &p);
	draw_disk_faults(s, &p);
	s->servers = ONE_OF(&p, 1, 3, 3, 3, 3);
	s->stream_groups = ONE_OF(&p, 1, 1, 2);
	s->partitions = 1;
	s->duration_ms = prng_range(&p, 15000, 40000);
	s->snapshot_entries = ONE_OF(&p, 20, 100, 5000);
	s->think_us = ONE_OF(&p, 100000, 300000);
	s->client_timeout_ms = 2000;
	s->rights_clients = USERS;
	s->users_ms = ONE_OF(&p, 0, 0, 2000);
	s->reload_ms = ONE_OF(&p, 0, 0, 5000);
	s->rules_ms = ONE_OF(&p, 300, 1000, 3000);
	s->rules_workers = ONE_OF(&p, 0, 4);
	s->late_policy_ppm = ONE_OF(&p, 0, 100000, 300000);
}

void
world_draw_job_knobs(struct swarm *s, uint64_t seed)
{
	struct prng p;

	prng_init(&p, seed, PRNG_WORLD_KNOBS);
	draw_groups(s, &p);
	draw_faults(s, &p);
	s->stream_groups = 1;
	s->partitions = 1;
	s->think_us = ONE_OF(&p, 100000, 500000);
	s->client_timeout_ms = ONE_OF(&p, 500, 2000, 5000);
	s->job_workers = ONE_OF(&p, 2, 4, 8);
	s->job_fault_ms = ONE_OF(&p, 0, 3000, 20000);
	s->job_import_ms = ONE_OF(&p, 0, 3000, 20000);
	draw_disk_faults(s, &p);
	s->job_running_max = ONE_OF(&p, 0, 0, 1, 3);
	s->job_stranger = prng_below(&p, 2);
}
