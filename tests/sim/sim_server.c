/*
 * sim_server.c - a simulated server: raftd's host code with a simulated disk
 * and clock.
 */
#include "tests/sim/sim_server.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/wire/feature_level.h"
#include "raftd/fsm/fsm.h"
#include "raftd/fsm/stream/stream.h"
#include "raftd/host/base/base.h"
#include "raftd/host/snapshots/state.h"
#include "tests/sim/check_storage.h"
#include "tests/sim/greedy_client.h"
#include "tests/sim/kv_clients.h"
#include "tests/sim/lease_clients.h"
#include "tests/sim/limping.h"
#include "tests/sim/lock_clients.h"
#include "tests/sim/planned_faults.h"
#include "tests/sim/quiet_days.h"
#include "tests/sim/sim_clients.h"
#include "tests/sim/sim_network.h"
#include "tests/sim/sim_scrub.h"
#include "tests/sim/small_tables.h"
#include "tests/sim/watch_clients.h"

#define IDLE_MS 5	 /* without jobs, until storage prepares a segment */
#define MARK_MS 20	 /* until it writes a mark; as in raftd */
#define PREPARE_MAX 4096 /* steps to prepare one segment */

/* ---- time --------------------------------------------------------------- */

static uint64_t
scale_by_drift(uint64_t ns, int64_t ppm)
{
	int64_t product;

	/* A division of 128 bits is slow, and only very long runs need it. */
	if (!__builtin_mul_overflow(ns, ppm, &product))
		return ns + (uint64_t)(product / 1000000);
	return ns + (uint64_t)((__int128)ns * ppm / 1000000);
}

struct host_time
server_time(const struct server *s)
{
	uint64_t since = s->sim->now - s->clock_synced_at;

	return (struct host_time){
	    .mono_ns = s->clock_base + scale_by_drift(since, s->drift_ppm),
	    .wall_ms = s->wall_ms + s->sim->now / SIM_MS,
	};
}

static void
rebase_clock(struct server *s)
{
	s->clock_base = server_time(s).mono_ns;
	s->clock_synced_at = s->sim->now;
}

void
server_clock_jump(struct server *s, uint64_t ns)
{
	rebase_clock(s);
	s->clock_base += ns;
	s->sim->clock_jumps++;
	server_wake(s);
}

void
server_clock_drift(struct server *s, int64_t ppm)
{
	rebase_clock(s);
	if (s->drift_ppm <= -1000000 && ppm > -1000000)
		check_clock_restarted(s);
	s->drift_ppm = ppm;
	server_wake(s);
}

/* ---- functions that the host calls -------------------------------------- */

static void start_batch(struct server *);
static void on_turn(struct server *);
static void cancel_turns(struct server *);

static void
env_store_submit(void *ctx, struct job *job)
{
	struct server *s = ctx;
	struct raft_status st;

	if (job->kind == JOB_WRITE && !job->again) {
		floor_check_write(s, job);
		check_submitted(s, job);
	}
	if (job->kind == JOB_RETRY && job->iovcnt > 0 && server_status(s, &st))
		s->ahead[s->ahead_count++ % SERVER_AHEAD_MAX] = st.hard;
	/* With so many jobs, the host starts to collect records of several
	 * turns. */
	if (++s->open_jobs == JOB_JOBS_MAX / 2)
		mark(MARK_STORE_CROWDED);
	if (s->open_jobs > SERVER_JOBS_MAX)
		sim_fail(s->sim, "s%u: %u storage jobs are waiting",
		    s->number + 1, s->open_jobs);
	STAILQ_INSERT_TAIL(
	    job_is_apart(job) ? &s->unordered : &s->waiting, job, link);
	start_batch(s);
}

static void
env_peer_send(
    void *ctx, uint64_t peer, const struct piece *pieces, unsigned count)
{
	struct server *s = ctx;

	net_send(s->sim, s->number, peer, pieces, count);
}

static size_t
env_peer_backlog(void *ctx, uint64_t peer)
{
	struct server *s = ctx;

	return net_backlog(s->sim, s->number, peer);
}

static void
env_peers_reset(void *ctx)
{
	struct server *s = ctx;

	for (unsigned i = 0; i < s->sim->server_count; i++)
		net_reset(s->sim, s->number, i);
}

static void
env_peers_changed(void *ctx, const struct host_member *members, unsigned count)
{
	struct server *s = ctx;
	uint32_t wanted = 0;

	for (unsigned i = 0; i < count; i++) {
		const struct server *to = server_by_id(s->sim, members[i].id);

		if (to != NULL)
			wanted |= 1u << to->number;
	}
	net_set_peers(s->sim, s->number, wanted);
}

void
server_send_reply(void *ctx, uint64_t client, const struct host_reply *reply)
{
	struct server *s = ctx;
	struct piece pieces[REPLY_PIECES_MAX];
	struct mp_buf head;
	unsigned count;

	if (s->unchecked ||
	    (s->sim->phase == PHASE_QUIET && conn_kind(client) != CONN_QUIET))
		return;
	floor_check_reply(s, reply);
	mp_buf_init(&head);
	count = reply_pack(reply, &head, pieces);
	switch (conn_kind(client)) {
	case CONN_LEASE:
		leases_sim_reply(s->sim, client, pieces, count);
		break;
	case CONN_LOCK:
		locks_sim_reply(s->sim, client, pieces, count);
		break;
	case CONN_WATCHER:
		watches_sim_receive(s->sim, client, pieces, count);
		break;
	case CONN_QUIET:
		quiet_reply(s->sim, pieces, count);
		break;
	case CONN_GREEDY:
		greedy_reply(s->sim, client, pieces, count);
		break;
	case CONN_OWNER:
		s->sim->owner.send(s->sim->owner.ctx, client, pieces, count);
		break;
	case CONN_CLIENT:
		clients_reply(s->sim, s->number, client, pieces, count);
		break;
	}
	mp_buf_release(&head);
}

static size_t
env_client_backlog(void *ctx, uint64_t client)
{
	const struct server *s = ctx;

	if (client != 0 && conn_kind(client) == CONN_OWNER &&
	    s->sim->owner.backlog != NULL)
		return s->sim->owner.backlog(s->sim->owner.ctx, client);
	return watches_sim_backlog(s->sim, client);
}

static uint64_t
env_clock(void *ctx)
{
	struct server *s = ctx;

	if (s->slow_steps == 0)
		return server_time(s).mono_ns;
	return server_time(s).mono_ns +
	       s->slow_steps++ * s->host->opt.heartbeat_ns / 3;
}

static struct host_traffic
env_traffic(void *ctx)
{
	return ((struct server *)ctx)->traffic;
}

static void
env_log(void *ctx, enum host_log_level level, const char *fields)
{
	struct server *s = ctx;
	struct simdisk_stat disk;

	sim_log(s->sim, "s%u log%d %s", s->number + 1, level, fields);
	/* After a read error the server ignores a snapshot.  If the log begins
	 * after that snapshot, the server knows that entries are missing. */
	if (strncmp(fields, "event=snapshot_missing", 22) == 0) {
		simdisk_stat(s->disk, &disk);
		s->damaged |= disk.reads_failed > 0;
	}
	if (strncmp(fields, "event=joined", 12) == 0)
		mark(MARK_JOINER_LINKED);
	if (strncmp(fields, "event=log_base", 14) == 0)
		mark(MARK_STREAM_BASE);
	if (strncmp(fields, "event=erased", 12) == 0)
		mark(MARK_ERASED);
	if (strncmp(fields, "event=copy ", 11) == 0)
		s->sim->is_copy_usual = true;
	if (strncmp(fields, "event=erase_copy", 16) == 0)
		s->sim->is_copy_usual = false;
	if (strncmp(fields, "event=base_released", 19) == 0)
		mark(MARK_STREAM_RELEASED);
	if (strncmp(fields, "event=copy_failed", 17) == 0) {
		simdisk_stat(s->disk, &disk);
		/* The repair of another member's base can lack space.
		 * EXCUSE: "twice their size in free space" */
		if (disk.faults == 0 && !s->damaged && !s->unchecked &&
		    (strstr(fields, strerror(ENOSPC)) == NULL ||
			simdisk_free_space(s->disk) >
			    simdisk_memory(s->disk) * 2))
			sim_fail(s->sim, "s%u: %s", s->number + 1, fields);
	}
	if (strncmp(fields, "event=quarantine g", 18) == 0) {
		mark(MARK_FORGOT_TOLD);
		if (!s->replaced && !s->damaged)
			sim_fail(s->sim,
			    "s%u starts a quarantine although its disk is "
			    "complete",
			    s->number + 1);
	}
	if (strncmp(fields, "event=damaged_", 14) != 0)
		return;
	mark(MARK_DAMAGE_FOUND);
	if (!s->damaged && !s->unchecked)
		sim_fail(s->sim,
		    "s%u reports damage, but there was only a crash: %s",
		    s->number + 1, fields);
}

static void
schedule_snapshot(struct server *s, uint64_t mean)
{
	sim_schedule(s->sim, prng_exp(&s->store_prng, mean) + 1, EV_SNAPSHOT,
	    s->number, 0, s->life);
}

static int
env_snapshot_start(void *ctx, const struct snap_meta *meta)
{
	struct server *s = ctx;
	struct raft_status st;

	if (server_status(s, &st) && st.config.joint)
		mark(MARK_JOINT_SNAPSHOT);
	if (s->host->snap->receive.finishing)
		sim_fail(s->sim, "s%u takes a snapshot while it loads one",
		    s->number + 1);
	s->saving = meta;
	mp_buf_reset(&s->saved);
	schedule_snapshot(s, 10 * SIM_MS);
	return 0;
}

static void
env_check_entries(void *ctx, uint64_t from, uint64_t to)
{
	scrub_sim_request(ctx, from, to);
}

static void
env_check_snapshots(void *ctx)
{
	scrub_sim_request_snapshots(ctx);
}

static void
env_fatal(void *ctx, int status, const char *cause)
{
	struct server *s = ctx;

	sim_log(s->sim, "s%u fatal %d: %s", s->number + 1, status, cause);
	if (s->fatal == 0)
		s->fatal = status;
}

/*
 * Return the time until a crashed server restarts.  It is short after the phase
 * with faults.
 */
static uint64_t
restart_delay(struct server *s)
{
	if (s->sim->phase != PHASE_FAULTS)
		return SIM_MS;
	return prng_exp(&s->crash_prng, s->sim->conf.restart_ms * SIM_MS);
}

/* ---- storage ------------------------------------------------------------ */

/*
 * Return the next job.  Jobs that do not access the log run in any order
 * relative to the others.
 */
static struct job *
next_job(struct server *s)
{
	struct job_queue *q = &s->waiting;
	struct job *job;

	if (!STAILQ_EMPTY(&s->unordered) &&
	    (STAILQ_EMPTY(q) || prng_below(&s->store_prng, 2) == 0))
		q = &s->unordered;
	job = STAILQ_FIRST(q);
	if (job != NULL)
		STAILQ_REMOVE_HEAD(q, link);
	return job;
}

static void
start_batch(struct server *s)
{
	const struct swarm *c = &s->sim->conf;
	uint64_t delay;
	struct job *job;

	if (s->batch_count > 0)
		return;
	while (s->batch_count < c->store_batch_max &&
	       s->batch_count < SERVER_BATCH_MAX && (job = next_job(s)) != NULL)
		s->batch[s->batch_count++] = job;
	if (s->batch_count == 0)
		return;
	for (unsigned i = 0; i < s->batch_count; i++)
		if (s->batch[i]->kind == JOB_WRITE)
			s->writing_since = s->sim->now;
	delay = prng_exp(&s->store_prng, c->store_us * SIM_US) + 1000;
	if (s->sim->phase == PHASE_FAULTS &&
	    prng_ppm(&s->store_prng, (uint32_t)c->store_spike_ppm)) {
		delay *= 1 + prng_below(&s->store_prng, 200);
		mark(MARK_STORE_SPIKE);
	}
	delay += c->slow_disk_us * SIM_US;
	if (s->stalled_until > s->sim->now + delay) {
		delay = s->stalled_until - s->sim->now;
		mark(MARK_STORE_STALLED);
	}
	delay = planned_batch_start(s, delay);
	s->batch_token++;
	sim_schedule(
	    s->sim, delay, EV_STORE, s->number, s->batch_token, s->life);
}

void
server_end_stall(struct server *s)
{
	s->stalled_until = 0;
	if (s->batch_count == 0)
		return;
	s->batch_token++;
	sim_schedule(s->sim,
	    prng_exp(&s->store_prng, s->sim->conf.store_us * SIM_US), EV_STORE,
	    s->number, s->batch_token, s->life);
}

/* Note the time if a client's scan has continued after its last read. */
static void
note_scan(struct server *s, const struct job *j)
{
	uint64_t *last = &s->scanned[j->request % SERVER_SCANS_MAX];

	if (j->from == *last + 1 && j->last >= j->from)
		s->sim->scanned_ns = s->sim->now;
	*last = j->last;
}

/* Execute the current jobs, which may fail. */
static void
run_batch(struct server *s)
{
	job_run(host_wal(s->host), s->batch, s->batch_count);
	for (unsigned i = 0; i < s->batch_count; i++) {
		if (s->batch[i]->error != 0)
			continue;
		if (s->batch[i]->kind == JOB_WRITE)
			check_synced(s, s->batch[i]);
		else if (s->batch[i]->kind == JOB_READ_KEY)
			note_scan(s, s->batch[i]);
	}
}

static void
on_store(struct server *s)
{
	uint64_t delay;

	if (s->midwrite != 0) {
		bool power = s->midwrite == 2;

		s->midwrite = 0;
		server_crash(s, power, true);
		server_start_in(s, restart_delay(s));
		return;
	}
	if (s->batch_count > 1)
		mark(MARK_STORE_GROUPED);
	run_batch(s);
	if (planned_batch_end(s))
		return;
	for (unsigned i = 0; i < s->batch_count; i++) {
		if (s->batch[i]->error < 0)
			mark(MARK_STORE_FAILED);
		STAILQ_INSERT_TAIL(&s->done, s->batch[i], link);
	}
	s->batch_count = 0;
	s->writing_since = 0;
	s->idle_since = s->sim->now;
	delay = prng_exp(&s->store_prng, s->sim->conf.turn_us * SIM_US);
	sim_schedule(s->sim, delay, EV_STORED, s->number, 0, s->life);
	start_batch(s);
	if (s->batch_count == 0 && !s->idle_queued) {
		s->idle_queued = true;
		sim_schedule(s->sim, IDLE_MS * SIM_MS, EV_STORE_IDLE, s->number,
		    0, s->life);
	}
}

static void
return_done_jobs(struct server *s)
{
	struct job *job;

	while ((job = STAILQ_FIRST(&s->done)) != NULL) {
		STAILQ_REMOVE_HEAD(&s->done, link);
		s->open_jobs--;
		s->has_done_job = true;
		host_stored(s->host, job);
	}
}

static void
on_stored(struct server *s)
{
	return_done_jobs(s);
	server_wake(s);
}

/*
 * Do the work of an idle storage thread: prepare a segment, later write a mark.
 */
static void
on_store_idle(struct server *s)
{
	uint64_t mark_at = s->idle_since + MARK_MS * SIM_MS;
	int more = 1;

	s->idle_queued = false;
	if (s->batch_count > 0)
		return;
	for (int i = 0; i < PREPARE_MAX && more > 0; i++)
		more = wal_prepare(host_wal(s->host));
	if (more == -ENOSPC)
		mark(MARK_STORE_NOSPACE);
	if (s->sim->now >= mark_at) {
		(void)wal_mark(host_wal(s->host));
		return;
	}
	s->idle_queued = true;
	sim_schedule(s->sim, mark_at - s->sim->now, EV_STORE_IDLE, s->number, 0,
	    s->life);
}

bool
server_wrote_ahead(const struct server *s, struct raft_hard hard)
{
	for (unsigned i = 0; i < s->ahead_count && i < SERVER_AHEAD_MAX; i++)
		if (s->ahead[i].term == hard.term &&
		    s->ahead[i].vote == hard.vote)
			return true;
	return false;
}

bool
server_has_jobs(const struct server *s)
{
	return s->batch_count > 0 || !STAILQ_EMPTY(&s->waiting) ||
	       !STAILQ_EMPTY(&s->unordered);
}

/* ---- start, crash, stop and pause --------------------------------------- */

bool
server_is_up(const struct server *s)
{
	return s->state == SERVER_UP;
}

bool
server_status(const struct server *s, struct raft_status *st)
{
	if (s->state != SERVER_UP)
		return false;
	raft_status(host_core(s->host, s->sim->group), st);
	return true;
}

struct server *
server_by_id(struct sim *sim, uint64_t id)
{
	for (unsigned i = 0; i < sim->server_count; i++)
		if (sim->server[i]->id == id)
			return sim->server[i];
	return NULL;
}

struct server *
server_leader(struct sim *sim)
{
	struct server *best = NULL;
	struct raft_status st;
	uint64_t term = 0;

	for (unsigned i = 0; i < sim->server_count; i++) {
		struct server *s = sim->server[i];

		if (!server_status(s, &st) || st.role != RAFT_LEADER ||
		    st.hard.term <= term || s->unchecked)
			continue;
		term = st.hard.term;
		best = s;
	}
	return best;
}

static uint64_t
draw_id(struct sim *sim, unsigned number)
{
	struct prng p;
	uint64_t id;

	if (sim->conf.ids == 0)
		return number + 1;
	/* Use IDs of any size, in an order that does not follow the server
	 * numbers. */
	prng_init(&p, sim->options.seed, PRNG_CLOCK + 50 + number);
	id = prng_next(&p);
	return (id >> (6 + prng_below(&p, 50))) * SIM_SERVERS_MAX + number + 1;
}

void
server_init(struct sim *sim, unsigned number)
{
	struct server *s = nonnull(calloc(1, sizeof(*s)));
	uint64_t seed = sim->options.seed;
	uint64_t spread = sim->conf.drift_ppm;

	s->sim = sim;
	s->number = number;
	s->id = draw_id(sim, number);
	s->disk = simdisk_new(seed, number);
	prng_init(&s->store_prng, seed, PRNG_STORE + number);
	prng_init(&s->crash_prng, seed, PRNG_CRASH + number);
	prng_init(&s->clock_prng, seed, PRNG_CLOCK + number);
	STAILQ_INIT(&s->waiting);
	STAILQ_INIT(&s->unordered);
	STAILQ_INIT(&s->done);
	s->clock_base =
	    sim->conf.clock_base + prng_below(&s->clock_prng, 10 * SIM_S);
	s->wall_ms = 1700000000000ull + prng_below(&s->clock_prng, 100000) *
					    prng_below(&s->clock_prng, 9);
	s->drift_ppm = (int64_t)prng_below(&s->clock_prng, 2 * spread + 1) -
		       (int64_t)spread;
	sim->server[number] = s;
}

uint32_t
server_first_group_level(const struct server *s)
{
	const struct sim *sim = s->sim;

	if (sim->owner.first != NULL)
		return sim->owner.first->server[s->number]->level;
	if (sim->phase != PHASE_FAULTS)
		return FSM_LEVEL_LAST;
	if (sim->now < sim->conf.first_floor_ms * SIM_MS)
		return FSM_LEVEL_FLOOR - 1;
	return sim->now < sim->conf.first_group_ms * SIM_MS ? FSM_LEVEL_FLOOR
							    : FSM_LEVEL_LAST;
}

static uint32_t
env_first_group_level(void *ctx)
{
	return server_first_group_level(ctx);
}

bool
server_is_upgraded(const struct server *s)
{
	uint64_t levels = s->sim->conf.levels;

	return levels != 0 && (s->starts > 1 || (levels >> s->number & 1) == 0);
}

/*
 * Vary the settings, which may differ between servers and change with each
 * start.
 */
static void
vary_options(const struct server *s, struct host_options *o)
{
	struct prng p;

	prng_init(&p, s->sim->options.seed,
	    PRNG_SETTING + s->number + s->starts * 100000);
	o->election_ns = o->election_ns * ONE_OF(&p, 4, 4, 6, 8) / 4;
	o->heartbeat_ns = o->heartbeat_ns * ONE_OF(&p, 2, 4) / 4;
	if (prng_below(&p, 3) == 0)
		o->lease_drift_ppm = 0;
	o->min_insync = ONE_OF(&p, 0, 0, 0, 1, 2);
	o->priority = ONE_OF(&p, 0, 0, 1, 2);
	o->follower_reads =
	    ONE_OF(&p, FOLLOWER_READS_LOCAL, FOLLOWER_READS_LOCAL,
		FOLLOWER_READS_FORWARD, FOLLOWER_READS_REFUSE);
	o->snapshot_rate = ONE_OF(&p, 0, 0, 5000, 100000);
	o->snapshot_bytes = ONE_OF(&p, 0, 100000, 1 << 20);
	o->in_sync_entries = ONE_OF(&p, 0, 1, 10);
	o->in_sync_ns = ONE_OF(&p, 0, 0, 100 * SIM_MS);
	o->append_entries_max = ONE_OF(&p,
	    s->sim->conf.slow_disk_us != 0 ? SWARM_SLOW_ENTRIES_MIN : 1, 2, 16,
	    256, 1024);
	o->inflight_bytes_max = ONE_OF(&p, 4096, 65536, 1 << 20);
	o->uncommitted_bytes_max = ONE_OF(&p, 65536, 1 << 20, 64 << 20);
	o->cache_bytes_max = ONE_OF(&p, 4096, 65536, 1 << 20, 16 << 20);
	o->wal_segment_size = ONE_OF(&p, 65536, 131072, 1 << 18);
	o->store_max = ONE_OF(&p, 0, 100000, 300000, 1 << 20);
	o->client_output_max = ONE_OF(&p, 0, 65536, 1 << 20);
	o->slow_ns = ONE_OF(&p, 0, 1000000);
	o->history_bytes = ONE_OF(&p, 0, 1000, 1 << 20);
	o->history_ns = ONE_OF(&p, 0, SIM_S, 100 * SIM_S);
	o->watch_work_max = ONE_OF(&p, 0, 2000, 320000);
}

static void
add_gateways(const struct server *s, struct host_options *o)
{
	if (s->sim->conf.unread_scale != 0)
		o->client_output_max = 65536;
	if (s->number + 1 != s->sim->conf.node_without_kafka)
		snprintf(
		    o->kafka, sizeof(o->kafka), "kafka%u:1", s->number + 1);
	snprintf(o->gateway, sizeof(o->gateway), "gateway%u:1", s->number + 1);
}

static const struct fsm_ops *
env_choose_machine(const struct identity *id)
{
	return id->streams ? &stream_ops : small_tables_ops();
}

static void
set_options(const struct server *s, struct host_options *o)
{
	const struct sim *sim = s->sim;
	const struct swarm *c = &sim->conf;

	*o = (struct host_options){
	    .id = s->id,
	    .group = sim->group,
	    .client_count = 1,
	    .version = "sim",
	    .seed = sim->options.seed * 31 + s->number + s->starts * 1000003,
	    .heartbeat_ns = c->heartbeat_us * SIM_US,
	    .election_ns = c->election_us * SIM_US,
	    .request_timeout_ns = c->request_timeout_ms * SIM_MS,
	    .key_len_max = WIRE_KEY_LEN_MAX,
	    .value_len_max = WIRE_VALUE_LEN_DEFAULT,
	    .cache_bytes_max = c->cache_bytes_max,
	    .inflight_bytes_max = c->inflight_bytes_max,
	    .uncommitted_bytes_max = c->uncommitted_bytes_max,
	    .append_entries_max = (uint32_t)c->append_entries_max,
	    .wal_segment_size = (uint32_t)c->segment_size,
	    .wal_first_size = WAL_SEGMENT_SIZE_MIN,
	    .snapshot_entries = c->snapshot_entries,
	    .archive_bytes = c->archive_bytes,
	    .clean_ms = c->clean_ms,
	    .streams = c->streams != 0,
	    .level_max =
		server_is_upgraded(s) ? FSM_LEVEL_LAST : FSM_LEVEL_FLOOR,
	    .lease_drift_ppm = (uint32_t)c->lease_drift_ppm,
	    .follower_reads = c->forward_reads != 0 ? FOLLOWER_READS_FORWARD
						    : FOLLOWER_READS_LOCAL,
	    .cluster = "sim",
	};
	if (!sim_is_alone(sim))
		add_gateways(s, o);
	if (c->settings != 0)
		vary_options(s, o);
	if (c->plots == PLANNED_LIMP)
		limping_set_options(s, o);
	snprintf(o->name, sizeof(o->name), "s%u", s->number + 1);
	snprintf(o->address, sizeof(o->address), "peer%u:1", s->number + 1);
	snprintf(
	    o->client[0], sizeof(o->client[0]), "client%u:1", s->number + 1);
	if (s->number >= c->servers) {
		/* Any of these servers may add it to the cluster. */
		o->join_count = sim->server_count < HOST_MEMBERS_MAX
				    ? sim->server_count
				    : HOST_MEMBERS_MAX;
		for (unsigned i = 0; i < o->join_count; i++)
			snprintf(
			    o->join[i], sizeof(o->join[i]), "peer%u:1", i + 1);
		return;
	}
	o->bootstrap_count = (unsigned)c->servers;
	for (unsigned i = 0; i < c->servers; i++) {
		o->bootstrap[i].id = sim->server[i]->id;
		snprintf(o->bootstrap[i].address,
		    sizeof(o->bootstrap[i].address), "peer%u:1", i + 1);
	}
}

static void
get_options(const struct server *s, struct host_options *o)
{
	set_options(s, o);
	if (s->sim->owner.configure != NULL)
		s->sim->owner.configure(s->sim->owner.ctx, s, o);
}

static void
ignore_job(void *ctx, struct job *job)
{
	STAILQ_INSERT_TAIL((struct job_queue *)ctx, job, link);
}

static void
ignore_peers(void *ctx, const struct host_member *members, unsigned count)
{
	(void)ctx;
	(void)members;
	(void)count;
}

static void
ignore_log(void *ctx, enum host_log_level level, const char *fields)
{
	(void)ctx;
	(void)level;
	(void)fields;
}

int
server_try_disk(const struct server *s, struct simdisk *disk,
    struct raft_status *st, struct errtext *et)
{
	struct job_queue jobs = STAILQ_HEAD_INITIALIZER(jobs);
	const struct host_env env = {.ctx = &jobs,
	    .choose_machine = env_choose_machine,
	    .job_submit = ignore_job,
	    .peers_changed = ignore_peers,
	    .log = ignore_log};
	struct host_options options;
	struct identity id;
	struct host *h;
	struct job *job;
	int error = identity_read(simdisk_disk(disk), &id, et);

	if (error < 0)
		return error;
	get_options(s, &options);
	options.id = id.id;
	error = host_open(
	    &options, simdisk_disk(disk), &env, server_time(s), &h, et);
	if (error < 0)
		return error;
	raft_status(host_core(h, s->sim->group), st);
	while ((job = STAILQ_FIRST(&jobs)) != NULL) {
		STAILQ_REMOVE_HEAD(&jobs, link);
		job->error = -EIO;
		host_stored(h, job);
	}
	host_close(h);
	return 0;
}

/* Handle a failed start: try again later, stay down, or report a violation. */
static void
handle_failed_start(struct server *s, int err, const char *text)
{
	struct sim *sim = s->sim;
	bool died = simdisk_frozen(s->disk);

	sim_log(sim, "s%u start failed: %s: %s", s->number + 1,
	    died ? "killed during recovery" : strerror(-err), text);
	simdisk_crash(s->disk, died && prng_ppm(&s->crash_prng, 500000));
	if (died) {
		mark(MARK_CRASH_RECOVERY);
	} else if (err == -EBADMSG || err == -EINVAL) {
		if (!s->damaged && !s->unchecked) {
			sim_fail(sim, "s%u refuses an undamaged disk: %s (%s)",
			    s->number + 1, text, strerror(-err));
			return;
		}
		mark(MARK_START_REFUSED);
		s->state = SERVER_HALTED;
		return;
	} else {
		mark(MARK_START_FAILED);
	}
	server_start_in(s, restart_delay(s));
}

static void
open_server(struct server *s)
{
	struct sim *sim = s->sim;
	struct host_options options;
	struct host_env env = {
	    .ctx = s,
	    .choose_machine = env_choose_machine,
	    .job_submit = env_store_submit,
	    .peer_send = env_peer_send,
	    .peer_backlog = env_peer_backlog,
	    .peers_changed = env_peers_changed,
	    .peers_reset = env_peers_reset,
	    .client_send = server_send_reply,
	    .client_backlog = env_client_backlog,
	    .clock = env_clock,
	    .traffic = env_traffic,
	    .log = env_log,
	    .snapshot_start = env_snapshot_start,
	    .check_entries = env_check_entries,
	    .check_snapshots = env_check_snapshots,
	    .fatal = env_fatal,
	    .first_group_level = env_first_group_level,
	};
	struct errtext et = {""};
	int err;

	if (sim->owner.change_env != NULL)
		sim->owner.change_env(sim->owner.ctx, &env);
	s->life++;
	s->starts++;
	s->fatal = 0;
	s->stopping = s->has_stopped = false;
	if (s->recovery_crash > 0) {
		simdisk_freeze_after(s->disk, s->recovery_crash - 1);
		s->recovery_crash = 0;
	}
	get_options(s, &options);
	err = host_open(&options, simdisk_disk(s->disk), &env, server_time(s),
	    &s->host, &et);
	sim_trace(sim, prng_mix((uint64_t)-err, s->number));
	if (err < 0) {
		s->host = NULL;
		handle_failed_start(s, err, et.text);
		return;
	}
	s->state = SERVER_UP;
	s->floor = (struct floor_state){0};
	s->saving = NULL;
	s->rot_from = s->rot_to = 0;
	cancel_turns(s);
	s->unchecked = s->unchecked && !host_identity(s->host)->forgetful;
	sim_log(sim, "s%u started, life %u", s->number + 1, s->life);
	mark(MARK_SERVER_STARTED);
	check_started(s);
	if (simdisk_frozen(s->disk)) {
		server_crash(s, prng_ppm(&s->crash_prng, 500000), false);
		server_start_in(s, restart_delay(s));
		return;
	}
	simdisk_cancel_freeze(s->disk);
	scrub_sim_started(s);
	net_server_up(sim, s->number);
	server_wake(s);
}

void
server_start(struct server *s)
{
	const struct sim_owner *owner = &s->sim->owner;

	if (s->state != SERVER_DOWN)
		return;
	open_server(s);
	if (owner->started != NULL)
		owner->started(owner->ctx, s);
}

void
server_start_in(struct server *s, uint64_t delay)
{
	s->start_token++;
	sim_schedule(s->sim, delay, EV_START, s->number, s->start_token, 0);
}

/* Return all jobs to the host, which frees them. */
static void
return_all_jobs(struct server *s)
{
	struct job *job;

	return_done_jobs(s);
	for (unsigned i = 0; i < s->batch_count; i++) {
		s->batch[i]->error = -EIO;
		host_stored(s->host, s->batch[i]);
	}
	while ((job = next_job(s)) != NULL) {
		job->error = -EIO;
		host_stored(s->host, job);
	}
	s->open_jobs = s->batch_count = 0;
	s->writing_since = 0;
}

static void
close_clients(struct server *s, bool power)
{
	if (sim_is_alone(s->sim))
		clients_server_down(s->sim, s->number, power);
	else
		s->sim->owner.server_down(s->sim->owner.ctx, s);
}

void
server_crash(struct server *s, bool power, bool midwrite)
{
	struct sim *sim = s->sim;

	if (s->state != SERVER_UP)
		return;
	floor_note_crash(s);
	sim_log(sim, "s%u %s%s", s->number + 1,
	    power ? "loses power" : "is killed", midwrite ? " mid-write" : "");
	mark(power ? MARK_CRASH_POWER : MARK_CRASH_KILL);
	if (server_has_jobs(s))
		mark(MARK_CRASH_WRITES_PENDING);
	if (midwrite && s->batch_count > 0) {
		unsigned n = (unsigned)prng_below(&s->crash_prng, 5);

		mark(MARK_CRASH_MIDWRITE);
		simdisk_freeze_after(s->disk, n);
		job_run(host_wal(s->host), s->batch, s->batch_count);
	}
	simdisk_freeze(s->disk);
	s->state = SERVER_DOWN;
	s->idle_queued = false;
	cancel_turns(s);
	server_resume(s);

	return_all_jobs(s);
	host_close(s->host);
	s->host = NULL;
	simdisk_crash(s->disk, power);
	net_server_down(sim, s->number, power);
	close_clients(s, power);
}

/* Called when an orderly stop is complete, or has taken too long. */
static void
finish_stop(struct server *s)
{
	struct sim *sim = s->sim;

	sim_log(sim, "s%u has stopped", s->number + 1);
	mark(MARK_SERVER_STOPPED);
	s->has_stopped = true;
	s->state = SERVER_DOWN;
	s->idle_queued = false;
	cancel_turns(s);
	/* The server may have been paused during its last turn. */
	server_resume(s);

	return_all_jobs(s);
	host_close(s->host);
	s->host = NULL;
	simdisk_crash(s->disk, false);
	net_server_down(sim, s->number, false);
	close_clients(s, false);
	if (s->leaving)
		s->state = SERVER_GONE;
	else
		server_start_in(s, restart_delay(s));
}

void
server_stop(struct server *s)
{
	if (s->state != SERVER_UP || s->stopping)
		return;
	s->stopping = true;
	s->stop_by = s->sim->now + s->sim->conf.election_us * SIM_US * 4;
	host_stop(s->host);
	server_wake(s);
}

void
server_pause(struct server *s, uint64_t length)
{
	if (s->state != SERVER_UP)
		return;
	mark(MARK_PAUSE);
	/* In half of the cases the pause begins in a turn, just after the turn
	 * has read the clock. */
	if (s->paused_until == 0 && s->sim->conf.lease_drift_ppm != 0 &&
	    prng_ppm(&s->crash_prng, 500000))
		s->paused_clock_ns = server_time(s).mono_ns;
	if (s->paused_until < s->sim->now + length)
		s->paused_until = s->sim->now + length;
	events_add(&s->sim->events, s->paused_until, EV_RESUME,
	    (uint16_t)s->number, s->paused_until, 0);
	sim_log(s->sim, "s%u pauses for %" PRIu64 " ms", s->number + 1,
	    length / SIM_MS);
}

bool
server_defer(struct server *s, const struct event *ev)
{
	if (s->state != SERVER_UP || s->paused_until == 0)
		return false;
	s->deferred = grow_array(s->deferred, &s->deferred_cap,
	    s->deferred_count, sizeof(s->deferred[0]));
	s->deferred[s->deferred_count++] = *ev;
	return true;
}

/* End a pause and deliver the events that arrived meanwhile, in order. */
void
server_resume(struct server *s)
{
	size_t n = s->deferred_count;
	bool mid_turn = s->paused_clock_ns != 0 && s->state == SERVER_UP;

	s->paused_until = 0;
	if (mid_turn) {
		mark(MARK_PAUSE_MID_TURN);
		on_turn(s);
		/* The server may have died in this turn.  Then server_crash()
		 * has already called this function. */
		if (s->state != SERVER_UP)
			return;
	}
	s->paused_clock_ns = 0;
	s->deferred_count = 0;
	for (size_t i = 0; i < n; i++)
		events_add(&s->sim->events, s->sim->now, s->deferred[i].type,
		    s->deferred[i].target, s->deferred[i].a, s->deferred[i].b);
}

void
server_free(struct server *s)
{
	if (s == NULL)
		return;
	if (s->host != NULL) {
		simdisk_freeze(s->disk);
		return_all_jobs(s);
		host_close(s->host);
	}
	simdisk_free(s->disk);
	mp_buf_release(&s->saved);
	free(s->deferred);
	free(s);
}

/* ---- turns -------------------------------------------------------------- */

/* Run a turn after this delay, unless one is already planned. */
static void
schedule_turn(struct server *s, uint64_t delay)
{
	if (s->turn_queued)
		return;
	s->turn_queued = true;
	s->turn_token++;
	sim_schedule(s->sim, delay, EV_TURN, s->number, s->turn_token, 0);
}

/*
 * Set the host's deadline.  Most turns move it to a later time, but events
 * cannot be moved.  If the event comes too early, on_timer() sets a new one.
 */
static void
set_timer(struct server *s, uint64_t at)
{
	s->timer_at = at;
	if (at >= s->timer_queued)
		return;
	s->timer_queued = at;
	s->timer_token++;
	sim_schedule(s->sim, at - s->sim->now, EV_TIMER, s->number,
	    s->timer_token, s->life);
}

static void
cancel_turns(struct server *s)
{
	s->turn_queued = false;
	s->turn_token++;
	s->timer_token++;
	s->timer_at = s->timer_queued = UINT64_MAX;
}

void
server_wake(struct server *s)
{
	if (s->state == SERVER_UP)
		schedule_turn(s, s->sim->conf.turn_us * SIM_US);
}

/*
 * Stop a server that was removed from the cluster, as raftd does.  With the
 * knob removed_stay it keeps running and sending requests (bug 17 of
 * tests/cluster/project/bugs.txt).
 */
static void
handle_removal(struct server *s)
{
	if (!s->removed)
		mark(MARK_REMOVED_LEARNS);
	s->removed = true;
	if (s->sim->conf.removed_stay == 0) {
		s->leaving = true;
		server_stop(s);
	}
}

static int
write_saved_state(void *ctx, struct snap_writer *w)
{
	const struct server *s = ctx;

	return snap_write(w, s->saved.data, s->saved.len);
}

/* Kill a server that froze while it wrote a snapshot. */
static void
crash_while_saving(struct server *s)
{
	mark(MARK_SNAPSHOT_CRASH);
	server_crash(s, prng_ppm(&s->crash_prng, 500000), false);
	server_start_in(s, restart_delay(s));
}

/*
 * Write a snapshot whose state was read completely.  Sometimes the server dies
 * meanwhile.
 */
static void
write_snapshot(struct server *s)
{
	if (s->sim->phase == PHASE_FAULTS && s->sim->conf.faults != 0 &&
	    prng_ppm(&s->crash_prng, 10000))
		simdisk_freeze_after(
		    s->disk, (unsigned)prng_below(&s->crash_prng, 8));
	s->saving_result = snap_save_checked(simdisk_disk(s->disk), s->saving,
	    write_saved_state, s, &s->saving_sum);
	mark(
	    s->saving_result == 0 ? MARK_SNAPSHOT_TAKEN : MARK_SNAPSHOT_FAILED);
	if (simdisk_frozen(s->disk))
		crash_while_saving(s);
	else
		simdisk_cancel_freeze(s->disk);
}

static int
read_saved_state(void *ctx, void *data, size_t len)
{
	struct mp_span *rest = ctx;

	if (len > rest->len)
		return -EBADMSG;
	memcpy(data, rest->p, len);
	*rest = mp_span(rest->p + len, rest->len - len);
	return 0;
}

/* Load the state that was read.  That checks the digest from its beginning. */
static void
check_saved_state(struct server *s)
{
	const struct fsm_ops *ops = s->host->ops;
	struct mp_span rest = mp_span(s->saved.data, s->saved.len);
	struct fsm *f = host_new_fsm(s->host);

	if (f == NULL || ops->load(f, read_saved_state, &rest) < 0)
		sim_fail(s->sim, "s%u: later entries have changed a snapshot",
		    s->number + 1);
	ops->free(f);
}

/*
 * Continue a snapshot.  The state is read in steps while it changes, and
 * written in one step.  The host is notified later.
 */
static void
on_snapshot(struct server *s)
{
	struct raft_status st;
	int more;

	if (s->saving == NULL) {
		host_snapshot_done(s->host, s->saving_result, &s->saving_sum);
		server_wake(s);
		return;
	}
	if (s->host->snap->receive.finishing)
		mark(MARK_SNAPSHOT_DELAYS_LOAD);
	more = host_snapshot_read(s->host, &s->saved,
	    s->saved.len + 1 + prng_below(&s->store_prng, 4096));
	if (more == 0) {
		if (server_status(s, &st) && st.commit > s->saving->index) {
			mark(MARK_SNAPSHOT_OF_BEFORE);
			check_saved_state(s);
		}
		write_snapshot(s);
		if (s->state != SERVER_UP)
			return;
	} else if (more < 0) {
		s->saving_result = more;
	}
	if (more <= 0)
		s->saving = NULL;
	schedule_snapshot(s, (more > 0 ? 5 : 20) * SIM_MS);
}

/*
 * Run a turn of the host.  In a slow turn, the budget of time seems to end
 * after the first entry and after the first read.  No simulated time passes.
 */
static uint64_t
run_turn(struct server *s, struct host_time t)
{
	const uint64_t every = s->sim->conf.slow_turn_every;
	const struct request *r;
	uint64_t deadline;

	/* The steps of a deletion leave no time for on_snapshot(). */
	if (s->saving != NULL && host_has_paused_entry(s->host) &&
	    host_snapshot_read(s->host, &s->saved, s->saved.len + 1) > 0)
		mark(MARK_SNAPSHOT_DELETION);
	if (host_advance_lone_read(s->host, t))
		mark(MARK_READ_LONE);
	if (every == 0 || s->turn_token % every != 0)
		return host_turn(s->host, t);
	s->slow_steps = 1;
	deadline = host_turn(s->host, t);
	s->slow_steps = 0;
	r = TAILQ_FIRST(&s->host->requests.queue[REQUEST_READY]);
	if (r != NULL && r->own == NULL && r->index <= s->host->applied)
		mark(MARK_READ_POSTPONED);
	return deadline;
}

/* Return a number that changes when a doubt about the data begins or ends. */
static uint64_t
get_trust(const struct identity *id)
{
	return id->life << 4 |
	       (uint64_t)(id->forgetful << 3 | id->joining << 2 |
			  id->suspect << 1 | id->has_own_entries);
}

/*
 * Run a turn, and check that a frozen disk could not have blocked it.  A turn
 * may only write the identity, in the cases that raftd(8) lists.
 */
static uint64_t
turn_without_disk(struct server *s, struct host_time t)
{
	const struct identity *id = host_identity(s->host);
	const uint64_t trust = get_trust(id);
	struct simdisk_stat old, now;
	uint64_t deadline;
	bool uses_identity;

	simdisk_stat(s->disk, &old);
	deadline = run_turn(s, t);
	simdisk_stat(s->disk, &now);
	uses_identity = now.identity_calls != old.identity_calls;
	if (now.name_calls != old.name_calls ||
	    (!uses_identity &&
		(now.reads != old.reads || now.writes != old.writes ||
		    now.syncs != old.syncs)))
		sim_fail(
		    s->sim, "s%u calls its disk during a turn", s->number + 1);
	if (uses_identity && !s->has_done_job && get_trust(id) == trust &&
	    s->fatal == 0)
		sim_fail(s->sim,
		    "s%u writes its identity before its disk has responded",
		    s->number + 1);
	s->has_done_job = false;
	return deadline;
}

static void
on_turn(struct server *s)
{
	struct sim *sim = s->sim;
	struct host_time t = server_time(s);
	uint64_t deadline, wait;

	if (s->paused_clock_ns != 0)
		t.mono_ns = s->paused_clock_ns;
	s->turn_queued = false;
	s->turn_token++;
	if (host_identity(s->host)->streams)
		host_set_space(s->host, simdisk_free_space(s->disk),
		    simdisk_memory(s->disk));
	if (simdisk_volume_size(s->disk) != 0)
		host_set_disk(s->host,
		    (struct host_disk){.size = simdisk_volume_size(s->disk),
			.free = simdisk_free_space(s->disk),
			.used = simdisk_used_space(s->disk)});
	deadline = turn_without_disk(s, t);
	s->level = host_level(s->host);
	floor_check_turn(s);
	if (sim->owner.check_turn != NULL)
		sim->owner.check_turn(sim->owner.ctx, s);
	else
		check_turn(s);
	s->paused_clock_ns = 0;
	if (sim->owner.after_turn != NULL && s->fatal == 0)
		sim->owner.after_turn(sim->owner.ctx, s);
	if (s->fatal != 0) {
		s->fatal_count++;
		mark(MARK_FATAL);
		/* Only the process ends, not its machine. */
		server_crash(s, false, false);
		server_start_in(s, restart_delay(s));
		return;
	}
	if (host_needs_restart(s->host)) {
		server_crash(s, false, false);
		check_disk_replaced(s);
		server_start_in(s, SIM_MS);
		return;
	}
	if (floor_interrupt_leader(s))
		return;
	if (host_removed(s->host))
		handle_removal(s);
	if (s->stopping && ((host_drained(s->host) && !s->has_children) ||
			       sim->now >= s->stop_by)) {
		finish_stop(s);
		return;
	}
	if (host_busy(s->host)) {
		schedule_turn(s, sim->conf.turn_us * SIM_US);
		return;
	}
	if (deadline == UINT64_MAX) {
		s->timer_at = UINT64_MAX;
		return;
	}
	t = server_time(s);
	wait = deadline > t.mono_ns ? deadline - t.mono_ns : 0;
	/* Convert from the server's clock to simulated time, rounded up. */
	if (s->drift_ppm <= -1000000)
		return; /* its clock is stopped */
	wait = (uint64_t)((unsigned __int128)wait * 1000000 /
			  (uint64_t)(1000000 + s->drift_ppm)) +
	       1;
	if (__builtin_add_overflow(sim->now, wait, &wait))
		wait = UINT64_MAX; /* never */
	set_timer(s, wait);
}

static void
on_timer(struct server *s)
{
	s->timer_queued = UINT64_MAX;
	if (s->sim->now >= s->timer_at)
		on_turn(s);
	else
		set_timer(s, s->timer_at);
}

void
server_event(struct sim *sim, const struct event *ev)
{
	struct server *s = sim->server[ev->target];

	if (ev->type == EV_START) {
		if (ev->a == s->start_token)
			server_start(s);
		return;
	}
	if (ev->type == EV_RESUME) {
		if (ev->a == s->paused_until)
			server_resume(s);
		return;
	}
	if (s->state != SERVER_UP)
		return;
	if (ev->type == EV_TURN ? ev->a != s->turn_token : ev->b != s->life)
		return;
	if (server_defer(s, ev))
		return;
	switch ((enum event_type)ev->type) {
	case EV_TURN:
		on_turn(s);
		break;
	case EV_TIMER:
		if (ev->a == s->timer_token)
			on_timer(s);
		break;
	case EV_STORE:
		if (ev->a == s->batch_token)
			on_store(s);
		break;
	case EV_STORED:
		on_stored(s);
		break;
	case EV_STORE_IDLE:
		on_store_idle(s);
		break;
	case EV_SNAPSHOT:
		on_snapshot(s);
		break;
	case EV_SCRUB:
		scrub_sim_round(s, (enum scrub_scope)ev->a);
		break;
	default:
		break;
	}
}
