/*
 * test_host.c - a single server, or one of three, on a disk in memory.
 *
 * The disk completes its jobs when the test tells it to.
 */
#include <check.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/core/raft_internal.h"
#include "raftd/fsm/kv/kv.h"
#include "raftd/host/base/base.h"
#include "raftd/host/base/message.h"
#include "raftd/host/disk/disk_pressure.h"
#include "raftd/host/disk/repair_online.h"
#include "raftd/host/dispatch/dispatch.h"
#include "raftd/host/group/group.h"
#include "raftd/host/log/log.h"
#include "raftd/host/members/group_members.h"
#include "raftd/host/members/judge_server.h"
#include "raftd/host/members/link_probes.h"
#include "raftd/host/replicate/replicate.h"
#include "raftd/host/report/metrics.h"
#include "raftd/host/report/report.h"
#include "raftd/host/requests/requests.h"
#include "raftd/host/snapshots/snapshot_chunk.h"
#include "raftd/host/snapshots/snapshots.h"
#include "raftd/server/storage/scrub.h"
#include "raftwal/directory/identity.h"
#include "raftwal/file/bytes.h"
#include "raftwal/log/record.h"
#include "raftwal/repair/recover.h"
#include "tests/common/suite.h"
#include "tests/crash/memserver.h"
#include "tests/unit/keys/kvtext.h"

#define LARGE (400u * 1024) /* two fit into 1 MiB uncommitted, three do not */

static struct memdisk *mem;
static struct server server;
static uint64_t sender; /* server that sends the next messages */

static void
setup(void)
{
	struct errtext et = {""};

	sender = 2;
	mem = mem_new();
	ck_assert_msg(server_open(&server, mem, &et) == 0, "%s", et.text);
	ck_assert(becomes_leader(&server));
}

static void
teardown(void)
{
	server_close(&server);
	mem_free(mem);
}

/* Send the request in b to the server, and release b. */
static void
send_request(struct mp_buf *b)
{
	struct frame f;

	ck_assert_int_eq(frame_parse(b->data, b->len, &f), 0);
	host_client_request(server.host, 1, &f, false);
	mp_buf_release(b);
}

static void
send_put_to(const char *key, size_t value_len)
{
	char *value = calloc(1, value_len);
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_request(&b, 7, "put");
	mp_put_array(&b, 2);
	mp_put_str(&b, key);
	mp_put_bin(&b, value, value_len);
	send_request(&b);
	free(value);
}

static void
send_put(size_t value_len)
{
	send_put_to("key", value_len);
}

/*
 * Run a turn without completing disk jobs.  Return the time of the next turn.
 */
static uint64_t
turn_without_disk(void)
{
	server.now_ns += 1000000;
	return host_turn(server.host, time_of(&server));
}

/* Complete only the oldest disk job, which must be of this kind. */
static void
run_one_job(enum job_kind kind)
{
	struct job *j = STAILQ_FIRST(&server.jobs);

	ck_assert_ptr_nonnull(j);
	ck_assert_int_eq(j->kind, kind);
	STAILQ_REMOVE_HEAD(&server.jobs, link);
	job_run(host_wal(server.host), &j, 1);
	host_stored(server.host, j);
}

/*
 * If a batch exceeds the limit for uncommitted bytes, the server accepts the
 * part that fits and refuses the rest at once.
 */
START_TEST(test_batch_over_the_uncommitted_limit_is_accepted_in_part)
{
	uint64_t before = server.replies;
	struct raft_status st;
	struct fsm_digest digest;
	uint64_t applied;

	send_put(1);
	turn_without_disk();
	ck_assert_uint_eq(server.replies, before);
	send_put(LARGE);
	send_put(LARGE);
	send_put(LARGE);
	turn_without_disk();
	inspect(&server, &st, &digest, &applied);
	ck_assert_uint_gt(st.uncommitted_bytes, 2 * LARGE);
	ck_assert_uint_eq(server.replies, before + 1);
	turn(&server);
	ck_assert_uint_eq(server.replies, before + 4);
}
END_TEST

/* The disk had space when the write was submitted, but has none now. */
START_TEST(test_write_without_disk_space_is_retried)
{
	uint64_t before = server.replies;
	struct job *j;

	send_put(1);
	turn_without_disk();
	j = STAILQ_FIRST(&server.jobs);
	ck_assert_ptr_nonnull(j);
	ck_assert_int_eq(j->kind, JOB_WRITE);
	STAILQ_REMOVE_HEAD(&server.jobs, link);
	j->error = -ENOSPC;
	host_stored(server.host, j);
	for (int i = 0; i < 10000 && server.replies == before; i++)
		turn(&server);
	ck_assert(!server.fatal);
	ck_assert_uint_eq(server.replies, before + 1);
}
END_TEST

/*
 * The server remembers a member in order to detect an old copy of its
 * directory.  It keeps this record as long as the member may return.
 */
START_TEST(test_member_stays_known_until_its_removal_commits)
{
	const uint64_t leaving = 100;
	struct host *h = server.host;
	struct raft_config *c = &h->group.config[0].e.config;
	uint64_t id = leaving;

	ck_assert_uint_eq(h->group.config_count, 1);
	h->group.config[h->group.config_count++] = h->group.config[0];
	c->member[c->count++] =
	    (struct raft_member){.id = leaving, .voter = RAFT_VOTER_NEW};
	while (h->peer_count < HOST_MEMBERS_MAX)
		ck_assert_ptr_nonnull(host_add_peer(h, id++));
	ck_assert_ptr_nonnull(host_add_peer(h, id));
	ck_assert_ptr_nonnull(host_peer(h, id));
	ck_assert_ptr_nonnull(host_peer(h, leaving));
	c->count--;
	h->group.config_count = 1;
	ck_assert_ptr_nonnull(host_add_peer(h, id + 1));
	ck_assert_ptr_null(host_peer(h, leaving));
}
END_TEST

/*
 * A leader relies on a promise for its whole duration, even if the server that
 * gave it restarted with a shorter election timeout.
 */
START_TEST(test_restart_keeps_the_longer_promise)
{
	const uint64_t second = 1000000000, before = 4 * second;
	struct errtext et = {""};

	server_close(&server);
	ck_assert_int_eq(server_open_with(&server, mem, 1, before, 1, &et), 0);
	for (int i = 0; i < 2; i++) {
		server_close(&server);
		ck_assert_int_eq(
		    server_open_with(&server, mem, 1, second, 1, &et), 0);
		ck_assert_uint_eq(
		    host_identity(server.host)->promise_ns, before);
	}
	while (server.now_ns < 1 * second + before)
		turn(&server);
	ck_assert_uint_eq(host_identity(server.host)->promise_ns, second);
	server_close(&server);
	ck_assert_int_eq(server_open_with(&server, mem, 1, second, 0, &et), 0);
	ck_assert_uint_eq(host_identity(server.host)->promise_ns, second);
}
END_TEST

/*
 * IDs of members are never reused, so the number of former members has no
 * limit.
 */
START_TEST(test_catchup_data_of_former_members_is_freed)
{
	struct host *h = server.host;

	for (unsigned i = 0; i < RAFT_MEMBERS_MAX; i++)
		h->replicate.catchup[i] =
		    (struct catchup){.peer = 100 + i, .blob = blob_new(1)};
	h->replicate.catchups = RAFT_MEMBERS_MAX;
	ck_assert_ptr_nonnull(host_check(server.host));
	turn(&server);
	ck_assert_ptr_null(host_check(server.host));
	for (unsigned i = 0; i < RAFT_MEMBERS_MAX; i++)
		ck_assert_ptr_null(h->replicate.catchup[i].blob);
}
END_TEST

/* If learner is set, an added member stays a learner. */
static bool
change_member(const char *op, uint64_t id, bool learner)
{
	char address[HOST_ADDR_MAX];
	struct frame f;
	struct mp_buf b;
	bool added = strcmp(op, "add") == 0, ok;

	(void)snprintf(
	    address, sizeof(address), "peer:%llu", (unsigned long long)id);
	mp_buf_init(&b);
	frame_put_request(&b, 7, "member.change");
	mp_put_array(&b, 1);
	mp_put_map(&b, 2 + 2 * added);
	mp_put_kv_str(&b, "op", op);
	mp_put_kv_u64(&b, "id", id);
	if (added) {
		mp_put_kv_str(&b, "address", address);
		mp_put_kv_bool(&b, "learner", learner);
	}
	ok = send_and_wait(&server, &b, &f);
	mp_buf_release(&b);
	return ok;
}

static bool
is_dialled(uint64_t id)
{
	for (unsigned i = 0; i < server.linked_count; i++)
		if (server.linked[i].id == id)
			return true;
	return false;
}

/*
 * The host itself drops the link to a removed member, and no event reports that
 * the link is down.
 */
START_TEST(test_removed_member_loses_its_link)
{
	const struct peer *p;

	for (uint64_t id = 2; id < 2 * HOST_MEMBERS_MAX; id++) {
		ck_assert_ptr_nonnull(host_add_peer(server.host, id));
		host_link_up(server.host, id);
		ck_assert(change_member("add", id, true));
		ck_assert(is_dialled(id));
		ck_assert(change_member("remove", id, true));
		for (int i = 0; i < 20; i++)
			turn(&server);
		ck_assert(!is_dialled(id));
		p = host_peer(server.host, id);
		ck_assert(p == NULL || !p->link_up);
	}
}
END_TEST

/* Offer a snapshot, let the server prepare its file, and send the chunk. */
static void
receive_first_chunk(const struct chunk *c, struct blob *b)
{
	struct chunk offer = *c;

	offer.data.len = 0;
	snapshot_receive_chunk(server.host, &offer, 2, b, true);
	run_one_job(JOB_SNAP_PREPARE);
	(void)turn_without_disk();
	snapshot_receive_chunk(server.host, c, 2, b, true);
}

/*
 * The server deletes archived files to make space for a snapshot from the
 * leader.
 */
START_TEST(test_received_snapshot_deletes_archived_files)
{
	struct blob *b = blob_new(100);
	const struct chunk c = {.group = 1,
	    .index = 50,
	    .log_term = 1,
	    .total = 5000,
	    .data = mp_span(b->data, 100)};
	struct job *j;

	server.host->log.archives = true;
	receive_first_chunk(&c, b);
	j = STAILQ_FIRST(&server.jobs);
	ck_assert_ptr_nonnull(j);
	ck_assert_int_eq(j->kind, JOB_SNAP_WRITE);
	STAILQ_REMOVE_HEAD(&server.jobs, link);
	j->error = -ENOSPC;
	host_stored(server.host, j);
	turn_without_disk();
	run_one_job(JOB_SNAP_DISCARD);
	j = STAILQ_FIRST(&server.jobs);
	ck_assert_ptr_nonnull(j);
	ck_assert_int_eq(j->kind, JOB_ARCHIVE);
	ck_assert_str_eq(j->path, "");
	ck_assert_uint_eq(j->from, 5000);
	server.host->log.archives = false;
	blob_unref(b);
}
END_TEST

static unsigned messages; /* sent to peers */

static void
count_sent(void *ctx, uint64_t peer, const struct piece *p, unsigned count)
{
	(void)ctx, (void)peer, (void)p, (void)count;
	messages++;
}

/*
 * Without these responses, the sender would not keep the entries after the
 * snapshot.
 */
START_TEST(test_server_responds_while_it_loads_a_snapshot)
{
	struct host *h = server.host;
	struct blob *b = blob_new(100);
	struct chunk c = {.group = 1,
	    .index = 50,
	    .log_term = 1,
	    .total = 100,
	    .data = mp_span(b->data, 100)};

	server.host->env.peer_send = count_sent;
	memset(b->data, 0, 100);
	receive_first_chunk(&c, b);
	run_one_job(JOB_SNAP_WRITE);
	(void)turn_without_disk();
	ck_assert_int_eq(STAILQ_FIRST(&server.jobs)->kind, JOB_SNAP_FINISH);
	c.data.len = 0;
	for (int i = 0; i < 3; i++) {
		messages = 0;
		snapshot_receive_chunk(h, &c, 2, b, true);
		ck_assert_uint_eq(messages, 1);
		ck_assert_ptr_null(
		    STAILQ_NEXT(STAILQ_FIRST(&server.jobs), link));
	}
	blob_unref(b);
}
END_TEST

static void
request_snapshot(void)
{
	struct mp_buf b = {0};

	frame_put_request(&b, 8, "snapshot");
	mp_put_array(&b, 0);
	send_request(&b);
	(void)turn_without_disk();
}

/* Receive all bytes of a snapshot, which are invalid. */
static void
receive_whole_snapshot(void)
{
	struct blob *b = blob_new(100);
	const struct chunk c = {.group = 1,
	    .index = 50,
	    .log_term = 1,
	    .total = 100,
	    .data = mp_span(b->data, 100)};

	server.host->env.peer_send = count_sent;
	memset(b->data, 0, 100);
	receive_first_chunk(&c, b);
	run_one_job(JOB_SNAP_WRITE);
	(void)turn_without_disk();
	blob_unref(b);
}

/* Together, they could need the memory of three states. */
START_TEST(test_received_snapshot_waits_for_a_running_one)
{
	request_snapshot();
	ck_assert_ptr_nonnull(server.snapshot);
	receive_whole_snapshot();
	ck_assert(STAILQ_EMPTY(&server.jobs));
	server.snapshot = NULL;
	host_snapshot_done(server.host, -EIO, NULL);
	(void)turn_without_disk();
	run_one_job(JOB_SNAP_FINISH);
}
END_TEST

START_TEST(test_no_snapshot_begins_while_one_is_loaded)
{
	receive_whole_snapshot();
	request_snapshot();
	ck_assert_ptr_null(server.snapshot);
	run_one_job(JOB_SNAP_FINISH);
	(void)turn_without_disk();
	ck_assert_ptr_nonnull(server.snapshot);
}
END_TEST

/*
 * The record that truncates the log and frees space is queued after a write
 * that finds no space.
 */
START_TEST(test_log_truncation_overtakes_a_blocked_write)
{
	struct snap_sum sum;
	uint64_t before;
	struct frame f;
	struct mp_buf b;

	for (int i = 0; i < 20; i++) {
		send_put(20000);
		turn(&server);
	}
	mp_buf_init(&b);
	frame_put_request(&b, 8, "compact");
	mp_put_array(&b, 0);
	ck_assert_int_eq(frame_parse(b.data, b.len, &f), 0);
	host_client_request(server.host, 1, &f, false);
	mp_buf_release(&b);
	turn_without_disk();
	ck_assert_ptr_nonnull(server.snapshot);
	ck_assert_int_eq(snap_save(&server.disk, server.snapshot, 0,
			     snapshot_fill, &server, &sum),
	    0);
	server.snapshot = NULL;
	before = server.replies;
	mem->space_left = 0;
	send_put(100000);
	for (int i = 0; i < 5; i++)
		turn(&server);
	ck_assert(!STAILQ_EMPTY(&server.host->log.writes.parked));
	ck_assert_uint_eq(server.replies, before);
	host_snapshot_done(server.host, 0, &sum);
	for (int i = 0; i < 30; i++)
		turn(&server);
	ck_assert(!server.fatal);
	ck_assert(STAILQ_EMPTY(&server.host->log.writes.parked));
	ck_assert_uint_eq(server.replies, before + 2);
	/* The next start does not treat the reordered writes as damage. */
	server_close(&server);
	mem->space_left = UINT64_MAX;
	ck_assert_int_eq(server_open(&server, mem, NULL), 0);
	ck_assert(becomes_leader(&server));
	ck_assert(call(&server, "get", "key", NULL));
}
END_TEST

/*
 * The snapshot was written while there was space.  The log was not truncated,
 * because no older snapshot existed.
 */
START_TEST(test_full_disk_truncates_log_at_the_newest_snapshot)
{
	const struct host *h = server.host;
	uint64_t before;

	for (int i = 0; i < 20; i++) {
		send_put(20000);
		turn(&server);
	}
	ck_assert(call(&server, "snapshot", NULL, NULL));
	ck_assert_uint_eq(h->st.first, 1);
	before = server.replies;
	mem->space_left = 0;
	send_put(100000);
	for (int i = 0; i < 30; i++)
		turn(&server);
	ck_assert(!server.fatal);
	ck_assert_uint_gt(h->st.first, 20);
	ck_assert(!server.host->log.space.is_short);
	ck_assert_uint_eq(server.replies, before + 1);
}
END_TEST

/*
 * Each entry takes a whole block of the log, but has only a fortieth of its
 * size.
 */
START_TEST(test_full_disk_replaces_small_entries_with_a_snapshot)
{
	enum { PUTS = 200 };
	unsigned refused = 0;

	server.host->opt.snapshot_bytes = 64 << 20;
	mem->space_left = 3 * WAL_SEGMENT_SIZE_MIN + 20000;
	for (int i = 0; i < PUTS; i++) {
		if (call(&server, "put", "key", "value"))
			continue;
		refused++;
		for (int k = 0; k < 100 && server.host->log.space.is_short; k++)
			turn(&server);
		ck_assert(call(&server, "put", "key", "value"));
	}
	ck_assert_uint_gt(server.host->counters.snapshots, 1);
	ck_assert_uint_lt(refused, PUTS / 10);
}
END_TEST

/* Return the size of all files below wal/. */
static uint64_t
log_bytes(void)
{
	uint64_t sum = 0;

	for (unsigned i = 0; i < MEM_FILES_MAX; i++) {
		const struct mem_name *n = &mem->name[i];

		if (n->used && !n->is_dir && strncmp(n->path, "wal/", 4) == 0)
			sum += mem->file[n->file].size;
	}
	return sum;
}

/*
 * Put values of 20000 bytes, in turn to this number of keys.  Return false if a
 * put is refused.
 */
static bool
fill_store(unsigned puts, unsigned keys)
{
	char key[16], value[20001];

	memset(value, 'v', sizeof(value) - 1);
	value[sizeof(value) - 1] = '\0';
	for (unsigned i = 0; i < puts; i++) {
		(void)snprintf(key, sizeof(key), "%u", i % keys);
		host_set_space(server.host, mem->space_left, log_bytes());
		if (!call(&server, "put", key, value))
			return false;
	}
	return true;
}

static uint64_t
reported_snapshot_bytes(void)
{
	uint64_t bytes = UINT64_MAX;
	struct mp_buf b;
	struct mp_cur c;
	struct mp_map m;

	mp_buf_init(&b);
	snapshot_put_state(server.host, &b);
	c = mp_cur(b.data, b.len);
	ck_assert_int_eq(mp_read_mapping(&c, &m), 0);
	ck_assert_int_eq(mp_get_u64(&m, "written_bytes", &bytes), 0);
	mp_buf_release(&b);
	return bytes;
}

START_TEST(test_status_shows_the_progress_of_a_snapshot)
{
	struct mp_buf piece;

	for (int i = 0; i < 20; i++) {
		send_put(20000);
		turn(&server);
	}
	snapshot_take_and_cut(server.host);
	turn_without_disk();
	ck_assert_uint_eq(reported_snapshot_bytes(), 0);
	mp_buf_init(&piece);
	for (int i = 0; i < 2; i++) {
		ck_assert_int_ge(
		    host_snapshot_read(server.host, &piece, 100), 0);
		ck_assert_uint_gt(piece.len, 0);
		ck_assert_uint_eq(reported_snapshot_bytes(), piece.len);
	}
	mp_buf_release(&piece);
	server.snapshot = NULL;
	host_snapshot_done(server.host, -EIO, NULL);
	turn_without_disk();
	ck_assert_uint_eq(reported_snapshot_bytes(), 0);
}
END_TEST

START_TEST(test_old_snapshot_loses_its_name_before_the_answer)
{
	struct snap_file file[SNAP_KEEP + 1];

	for (int i = 0; i <= SNAP_KEEP; i++) {
		ck_assert(call(&server, "put", "key", "value"));
		ck_assert(call(&server, "snapshot", NULL, NULL));
	}
	ck_assert_int_eq(
	    snap_list(&server.disk, 1, file, SNAP_KEEP + 1), SNAP_KEEP);
}
END_TEST

/* A log that has filled the disk would leave no space for the snapshot. */
START_TEST(test_snapshot_starts_before_the_disk_is_full)
{
	server.host->opt.snapshot_bytes = 64 << 20;
	mem->space_left = 30 * WAL_SEGMENT_SIZE_MIN;
	ck_assert(fill_store(400, 25));
	ck_assert_uint_gt(server.host->counters.snapshots, 2);
	ck_assert_uint_eq(server.host->counters.snapshots_failed, 0);
}
END_TEST

/*
 * These values compress well: the store uses more memory than the disk has
 * space.
 */
START_TEST(test_store_larger_than_the_free_space_is_saved)
{
	server.host->opt.snapshot_bytes = 64 << 20;
	mem->space_left = 12 * WAL_SEGMENT_SIZE_MIN;
	ck_assert(fill_store(800, 60));
	ck_assert_uint_gt(server.host->ops->used(server.host->fsm),
	    12 * WAL_SEGMENT_SIZE_MIN);
	ck_assert_uint_eq(server.host->counters.snapshots_failed, 0);
}
END_TEST

/* Other files fill the disk, so a snapshot would free no space. */
START_TEST(test_short_log_causes_no_early_snapshot)
{
	server.host->opt.snapshot_bytes = 64 << 20;
	ck_assert(call(&server, "put", "key", "value"));
	ck_assert_uint_ge(log_bytes(), WAL_SEGMENT_SIZE_MIN);
	for (int i = 0; i < 20; i++) {
		host_set_space(server.host, 10000, log_bytes());
		turn(&server);
	}
	ck_assert_uint_eq(server.host->counters.snapshots, 0);
}
END_TEST

/* The option snapshot-size 0 disables snapshots. */
START_TEST(test_disabled_snapshots_never_start)
{
	mem->space_left = 30 * WAL_SEGMENT_SIZE_MIN;
	ck_assert(!fill_store(400, 25));
	ck_assert_uint_eq(server.host->counters.snapshots, 0);
}
END_TEST

/* Simulate a running snapshot that needs the space which the log would use. */
static void
start_large_snapshot(void)
{
	server.host->snap->running = true;
	server.host->log.space.log_most = 1;
	host_set_space(server.host, 0, 2);
}

static void
end_large_snapshot(void)
{
	server.host->snap->running = false;
	server.host->log.space.log_most = UINT64_MAX;
}

START_TEST(test_write_waits_while_a_snapshot_needs_the_space)
{
	uint64_t before = server.replies;

	start_large_snapshot();
	send_put(10);
	for (int i = 0; i < 5; i++)
		(void)turn_without_disk();
	ck_assert(STAILQ_EMPTY(&server.jobs));
	end_large_snapshot();
	for (int i = 0; i < 5; i++)
		turn(&server);
	ck_assert_uint_eq(server.replies, before + 1);
}
END_TEST

/*
 * The log is truncated up to the newest snapshot, so a server cannot start from
 * an older one.
 */
START_TEST(test_unusable_snapshot_is_deleted_for_the_next_one)
{
	struct host *h = server.host;

	for (int i = 0; i < 2; i++) {
		ck_assert(call(&server, "put", "key", "value"));
		ck_assert(call(&server, "snapshot", NULL, NULL));
	}
	snapshot_make_room(h, 0);
	ck_assert_uint_eq(h->records.count, 2);
	ck_assert(call(&server, "compact", NULL, NULL));
	ck_assert_uint_eq(h->records.count, 2);
	snapshot_make_room(h, 0);
	ck_assert_uint_eq(h->records.count, 1);
	ck_assert_uint_eq(h->records.held[0].file.index + 1, h->st.first);
}
END_TEST

static bool
checks_for_space(void)
{
	struct job *j;

	server.now_ns += 100000000;
	(void)turn_without_disk();
	STAILQ_FOREACH (j, &server.jobs, link)
		if (j->kind == JOB_RETRY)
			return true;
	return false;
}

/*
 * The check for free space allocates the next log segment, which would take the
 * space of the snapshot.
 */
START_TEST(test_space_check_waits_for_a_retried_snapshot)
{
	struct snapshots *s = server.host->snap;

	server.host->log.space.is_short = true;
	s->running = true;
	s->failures = 1;
	ck_assert(!checks_for_space());
	s->running = false;
	ck_assert(checks_for_space());
}
END_TEST

/*
 * The first truncation frees no space, and its record waits after a write.  The
 * second one overtakes both.
 */
START_TEST(test_log_truncation_overtakes_an_earlier_one)
{
	uint64_t before;

	send_put(20000);
	turn(&server);
	ck_assert(call(&server, "snapshot", NULL, NULL));
	for (int i = 0; i < 20; i++) {
		send_put(20000);
		turn(&server);
	}
	server.host->opt.snapshot_bytes = 64 << 20;
	before = server.replies;
	mem->space_left = 30000;
	send_put(100000);
	for (int i = 0; i < 100 && !server.fatal; i++)
		turn(&server);
	ck_assert(!server.fatal);
	ck_assert(STAILQ_EMPTY(&server.host->log.writes.parked));
	ck_assert_uint_eq(server.replies, before + 1);
	server_close(&server);
	ck_assert_int_eq(server_open(&server, mem, NULL), 0);
	ck_assert(becomes_leader(&server));
	ck_assert(call(&server, "get", "key", NULL));
}
END_TEST

/* More records may wait for a slow disk than fit into one batch of the log. */
START_TEST(test_records_of_a_turn_may_exceed_a_batch)
{
	uint8_t *much = calloc(1, WAL_BATCH_LEN_MAX / 3);
	struct record r = {
	    .kind = RECORD_PEER, .payload = much, .len = WAL_BATCH_LEN_MAX / 3};

	for (int i = 0; i < 4; i++)
		records_put(server.host, &r);
	for (int i = 0; i < 5; i++)
		turn(&server);
	ck_assert(!server.fatal);
	ck_assert(call(&server, "put", "key", "value"));
	free(much);
}
END_TEST

/*
 * Long work is split over several turns, so that the server can process
 * messages of the leader in between.
 */
START_TEST(test_time_to_apply_entries_per_turn_is_limited)
{
	enum { PUTS = 40 };
	struct fsm_digest digest;
	struct raft_status st;
	uint64_t before, applied;

	for (int i = 0; i < PUTS; i++)
		send_put(1);
	(void)turn_without_disk();
	run_one_job(JOB_WRITE);
	inspect(&server, &st, &digest, &before);
	server.look_ns = 10000000;
	ck_assert_uint_le(turn_without_disk(), server.now_ns);
	inspect(&server, &st, &digest, &applied);
	ck_assert_uint_gt(applied, before);
	ck_assert_uint_lt(applied, before + 5);
	for (int i = 0; i < PUTS; i++)
		(void)turn_without_disk();
	inspect(&server, &st, &digest, &applied);
	ck_assert_uint_eq(applied, before + PUTS);
	server.look_ns = 0;
}
END_TEST

/* A batch of a hundred writes needs one turn, and a larger one several. */
START_TEST(test_large_batch_is_answered_in_parts)
{
	const unsigned puts = _i == 0 ? 100 : 1000;
	const uint64_t all = server.replies + puts;
	unsigned turns = 1;

	for (unsigned i = 0; i < puts; i++)
		send_put(1);
	(void)turn_without_disk();
	run_one_job(JOB_WRITE);
	for (; turn_without_disk() <= server.now_ns && server.replies < all;
	     turns++)
		ck_assert_uint_lt(turns, 10);
	ck_assert_uint_eq(server.replies, all);
	ck_assert_int_eq(turns > 1, puts > 100);
}
END_TEST

/* Together these values exceed the limit of the history. */
#define LARGE_KEYS 24

static void
put_large(void)
{
	char key[16];

	for (int i = 0; i < LARGE_KEYS; i++) {
		(void)snprintf(key, sizeof(key), "k%d", i);
		send_put_to(key, 2 * LARGE);
		turn(&server);
	}
}

static void
send_delete_large(void)
{
	struct mp_buf b;
	char key[16];

	mp_buf_init(&b);
	frame_put_request(&b, 9, "delete");
	mp_put_array(&b, 1);
	mp_put_array(&b, LARGE_KEYS);
	for (int i = 0; i < LARGE_KEYS; i++) {
		(void)snprintf(key, sizeof(key), "k%d", i);
		mp_put_str(&b, key);
	}
	send_request(&b);
}

/*
 * One entry deletes more data than the history keeps, and the next entry is
 * applied in the same turn.  A watcher of another key must still get its event.
 */
START_TEST(test_large_delete_loses_no_event_of_a_watcher)
{
	struct mp_buf b;

	put_large();
	mp_buf_init(&b);
	frame_put_request(&b, 8, "watch");
	mp_put_array(&b, 1);
	mp_put_str(&b, "lamp");
	send_request(&b);
	turn(&server);
	send_delete_large();
	send_put_to("lamp", 1);
	send_put_to("other", 1);
	turn(&server);
	/* Check the last message that the server sent. */
	ck_assert_ptr_nonnull(
	    memmem(server.reply.data, server.reply.len, "watch.event", 11));
	ck_assert_ptr_nonnull(
	    memmem(server.reply.data, server.reply.len, "lamp", 4));
}
END_TEST

/*
 * The entries of the log cannot be committed yet, so no snapshot can replace
 * the damaged part.  The server must wait without using the processor.
 */
START_TEST(test_delayed_repair_does_not_spin)
{
	struct scrub_result rot = {.log_damaged = true,
	    .problem = {.file = "wal/1", .problem = "damaged"}};

	host_scrubbed(server.host, &rot);
	send_put(1);
	(void)turn_without_disk();
	run_one_job(JOB_ROLL);
	(void)turn_without_disk();
	for (int i = 0; i < 3; i++)
		ck_assert_uint_gt(turn_without_disk(), server.now_ns);
	/* The server repairs the damage as soon as a snapshot is possible. */
	for (int i = 0; i < 10; i++)
		turn(&server);
	ck_assert_uint_gt(wal_first_segment(host_wal(server.host)), 1);
}
END_TEST

/* The damage must not be forgotten until the next scrub. */
START_TEST(test_repair_waits_for_space)
{
	struct scrub_result rot = {.log_damaged = true,
	    .problem = {.file = "wal/1", .problem = "damaged"}};
	struct job *j;

	host_scrubbed(server.host, &rot);
	j = STAILQ_FIRST(&server.jobs);
	ck_assert_int_eq(j->kind, JOB_ROLL);
	STAILQ_REMOVE_HEAD(&server.jobs, link);
	j->error = -ENOSPC;
	host_stored(server.host, j);
	ck_assert_uint_gt(turn_without_disk(), server.now_ns);
	ck_assert_str_eq(pressure_disk_state(server.host), "damaged");
	server.now_ns += UINT64_C(5000000000);
	for (int i = 0; i < 10; i++)
		turn(&server);
	ck_assert_uint_gt(wal_first_segment(host_wal(server.host)), 1);
	ck_assert_str_eq(pressure_disk_state(server.host), "ok");
}
END_TEST

START_TEST(test_start_continues_a_repair)
{
	repair_plan(server.host);
	ck_assert_str_eq(pressure_disk_state(server.host), "damaged");
	(void)turn_without_disk();
	run_one_job(JOB_ROLL);
	for (int i = 0; i < 10; i++)
		turn(&server);
	ck_assert_uint_gt(wal_first_segment(host_wal(server.host)), 1);
	ck_assert_str_eq(pressure_disk_state(server.host), "ok");
}
END_TEST

/*
 * Create a directory as a server before format 3 left it: the record of its
 * quarantine is in the log, and stays there after the quarantine has ended.
 */
static void
create_old_directory(uint64_t quarantined)
{
	struct disk disk = mem_disk(mem);
	struct errtext et = {""};
	uint8_t payload[56] = {0}, buf[256];
	struct record r = {.group = 1, .kind = RECORD_PEER, .payload = payload};
	struct iovec iov = {buf, record_size(sizeof(payload))};
	struct wal *wal = host_wal(server.host);
	struct identity id;

	put_le64(payload, 1);
	put_le64(payload + 8, quarantined);
	r.len = sizeof(payload);
	memset(buf, 0, sizeof(buf));
	memcpy(buf + RECORD_HEADER_LEN, payload, sizeof(payload));
	record_seal(buf, &r);
	ck_assert_int_eq(wal_write(wal, &iov, 1), 0);
	ck_assert_int_eq(wal_sync(wal), 0);
	server_close(&server);
	ck_assert_int_eq(identity_read(&disk, &id, &et), 0);
	memset(id.nonce, 0, sizeof(id.nonce));
	id.format = IDENTITY_FORMAT;
	ck_assert_int_eq(identity_write(&disk, &id, &et), 0);
}

static bool
is_quarantined(void)
{
	struct disk disk = mem_disk(mem);
	struct errtext et = {""};
	struct identity id;

	ck_assert_int_eq(identity_read(&disk, &id, &et), 0);
	ck_assert_uint_eq(id.format, IDENTITY_FORMAT_STARTED);
	return id.forgetful;
}

START_TEST(test_quarantine_of_an_old_directory_continues)
{
	struct errtext et = {""};

	create_old_directory(1);
	ck_assert_int_eq(server_open(&server, mem, &et), 0);
	ck_assert(is_quarantined());
	ck_assert(!becomes_leader(&server));
	create_old_directory(0);
	ck_assert_int_eq(server_open(&server, mem, &et), 0);
	ck_assert(!is_quarantined());
	ck_assert(becomes_leader(&server));
}
END_TEST

static void
start_with_three_members(void)
{
	struct errtext et = {""};

	server_close(&server);
	mem_free(mem);
	mem = mem_new();
	ck_assert_int_eq(server_open_of(&server, mem, 3, &et), 0);
}

/*
 * Process the hello of a peer; known is what the peer remembers of this server,
 * or NULL.
 */
static void
receive_hello(const struct peer_record *known)
{
	struct host_hello theirs;

	host_hello_fill(server.host, 2, &theirs);
	theirs.id = 2;
	theirs.to = 1;
	theirs.nonce = 77;
	if (known != NULL)
		theirs.known = *known;
	(void)snprintf(theirs.address, HOST_ADDR_MAX, "peer:2");
	ck_assert_ptr_null(
	    host_hello_check(server.host, &theirs, time_of(&server)));
}

START_TEST(test_doubt_ends_after_the_hello_of_a_majority)
{
	struct fsm_digest digest;
	struct raft_status st;
	uint64_t applied;

	start_with_three_members();
	inspect(&server, &st, &digest, &applied);
	ck_assert_uint_ne(st.doubt, 0);
	turn(&server);
	inspect(&server, &st, &digest, &applied);
	ck_assert_uint_ne(st.doubt, 0);
	receive_hello(NULL);
	turn(&server);
	inspect(&server, &st, &digest, &applied);
	ck_assert_uint_eq(st.doubt, 0);
}
END_TEST

/*
 * The new directory was started several times before it met a peer.  So neither
 * the number of starts nor the nonce reveals it, only the UUID of the
 * directory.
 */
START_TEST(test_new_directory_is_recognised_by_its_uuid)
{
	struct peer_record known = {.boot = 3, .nonce = 5, .uuid = {9}};
	struct errtext et = {""};
	struct identity id;
	struct disk disk;

	server_close(&server);
	mem_free(mem);
	mem = mem_new();
	disk = mem_disk(mem);
	ck_assert_int_eq(server_open_of(&server, mem, 3, &et), 0);
	server_close(&server);
	ck_assert_int_eq(identity_read(&disk, &id, &et), 0);
	id.boot = known.boot + IDENTITY_NONCES_MAX;
	ck_assert_int_eq(identity_write(&disk, &id, &et), 0);
	ck_assert_int_eq(server_open_of(&server, mem, 3, &et), 0);
	ck_assert(!is_quarantined());
	receive_hello(&known);
	ck_assert(is_quarantined());
}
END_TEST

static void
send_from(uint64_t peer, const struct mp_buf *b)
{
	struct frame f;

	ck_assert_int_eq(frame_parse(b->data, b->len, &f), 0);
	ck_assert_int_eq(host_peer_message(server.host, peer, &f), 0);
}

/* Send an entry of term 1 from server 2. */
static void
send_entry(uint64_t index)
{
	struct raft_msg m = {.type = RAFT_APPEND, .term = 1};
	struct record r = {
	    .group = 1, .kind = RECORD_NOOP, .index = index, .term = 1};
	uint8_t sealed[RECORD_HEADER_LEN] = {0};
	struct mp_buf b;

	m.u.append.prev_index = index - 1;
	m.u.append.prev_term = index > 1;
	record_seal(sealed, &r);
	mp_buf_init(&b);
	message_put_append(&b, 1, &m, sizeof(sealed));
	mp_put_raw(&b, sealed, sizeof(sealed));
	send_from(2, &b);
	mp_buf_release(&b);
}

/* Send the second entry: the first configuration with an additional learner. */
static void
send_learner(uint64_t leader, uint64_t term, uint64_t learner)
{
	struct raft_msg m = {.type = RAFT_APPEND, .term = term};
	struct config_entry e = server.host->group.config[0].e;
	struct raft_member *added = &e.config.member[e.config.count];
	struct record r = {
	    .group = 1, .kind = RECORD_CONFIG, .index = 2, .term = term};
	struct mp_buf b, payload;

	m.u.append.prev_index = 1;
	m.u.append.prev_term = 1;
	*added = (struct raft_member){.id = learner};
	(void)snprintf(e.address[e.config.count++], HOST_ADDR_MAX, "peer:%llu",
	    (unsigned long long)learner);
	mp_buf_init(&payload);
	config_put(&payload, &e);
	r.payload = payload.data;
	r.len = (uint32_t)payload.len;
	mp_buf_init(&b);
	message_put_append(&b, 1, &m, record_size(r.len));
	record_put(&b, &r);
	send_from(leader, &b);
	mp_buf_release(&b);
	mp_buf_release(&payload);
}

static void
send_commit(uint64_t index)
{
	struct raft_msg m = {.type = RAFT_HEARTBEAT, .term = 1};
	struct mp_buf b;

	m.u.heartbeat.commit = index;
	mp_buf_init(&b);
	message_put(&b, 1, &m);
	send_from(2, &b);
	mp_buf_release(&b);
}

/* The leader could otherwise give the server a group that looks lost to it. */
START_TEST(test_doubt_lasts_until_the_current_revision_is_known)
{
	struct raft_msg end = {.type = RAFT_HEARTBEAT, .term = 1};
	struct raft_msg reply = {.type = RAFT_READ_INDEX_REPLY, .term = 1};
	struct mp_buf b = {0};
	struct host *h;

	start_with_three_members();
	h = server.host;
	host_link_up(h, 2);
	ck_assert_uint_eq(host_current_rev(h), UINT64_MAX);
	turn(&server);
	end.doubt = h->st.doubt;
	end.u.heartbeat.commit = 1;
	message_put(&b, 1, &end);
	for (int i = 0; i < 3; i++) {
		send_from(2, &b);
		turn(&server);
	}
	ck_assert_uint_ne(h->st.doubt, 0);

	reply.u.read.nonce = h->raft->opt.nonce;
	reply.u.read.id = h->replicate.current_rev.read_id;
	reply.u.read.index = 1;
	reply.u.read.ok = true;
	mp_buf_reset(&b);
	message_put(&b, 1, &reply);
	send_from(2, &b);
	mp_buf_reset(&b);
	message_put(&b, 1, &end);
	send_from(2, &b);
	turn(&server);
	mp_buf_release(&b);
	ck_assert_uint_ne(host_current_rev(h), UINT64_MAX);
	ck_assert_uint_eq(h->st.doubt, 0);
}
END_TEST

static void
send_vote_request(uint64_t term, uint64_t last_index)
{
	struct raft_msg m = {.type = RAFT_VOTE, .term = term};
	struct mp_buf b;

	m.u.vote.term = term;
	m.u.vote.last_index = last_index;
	m.u.vote.last_term = 1;
	m.u.vote.transfer = true;
	mp_buf_init(&b);
	message_put(&b, 1, &m);
	send_from(3, &b);
	mp_buf_release(&b);
}

/*
 * Return the hello of a server that this one does not know, but that has met
 * this one.
 */
static struct host_hello
hello_of_unknown(void)
{
	const struct identity *id = host_identity(server.host);
	struct host_hello h;

	host_hello_fill(server.host, 4, &h);
	h.id = 4;
	h.to = 1;
	h.nonce = 77;
	(void)snprintf(h.address, HOST_ADDR_MAX, "peer:4");
	h.known.boot = id->boot;
	h.known.nonce = id->nonce[id->boot % IDENTITY_NONCES_MAX];
	memcpy(h.known.uuid, id->uuid, IDENTITY_ID_LEN);
	return h;
}

static const char *
refuse_unknown(const struct host_hello *h)
{
	const char *why = host_hello_check(server.host, h, time_of(&server));

	ck_assert_ptr_nonnull(why);
	turn(&server);
	return why;
}

/*
 * Check that the server starts with an empty log after the restart and waits
 * for a leader.
 */
static void
restart_old_copy(void)
{
	struct errtext et = {""};
	struct fsm_digest digest;
	struct raft_status st;
	uint64_t applied;

	for (int i = 0; i < 2; i++) {
		server_close(&server);
		ck_assert_int_eq(server_open(&server, mem, &et), 0);
		ck_assert(!host_needs_restart(server.host));
		server.now_ns += UINT64_C(5000000000);
		turn(&server);
		inspect(&server, &st, &digest, &applied);
		ck_assert_int_eq(st.role, RAFT_FOLLOWER);
		ck_assert_uint_ne(st.doubt, 0);
		ck_assert_uint_eq(st.last, 0);
	}
}

START_TEST(test_old_copy_of_a_single_server_restarts_without_log)
{
	struct host_hello h = hello_of_unknown();
	const char *why;

	send_put(1);
	turn(&server);
	ck_assert_ptr_nonnull(strstr(refuse_unknown(&h), "not a member"));
	ck_assert(becomes_leader(&server));
	h.known.boot++;
	why = refuse_unknown(&h);
	ck_assert_ptr_nonnull(strstr(why, "old copy"));
	ck_assert(!becomes_leader(&server));
	/* A known member must also wait for the restart. */
	ck_assert_str_eq(refuse_unknown(&h), why);
	ck_assert(host_needs_restart(server.host));
	restart_old_copy();
}
END_TEST

/* A removed server can return at the address of its successor. */
START_TEST(test_only_the_target_of_a_move_can_be_its_new_member)
{
	struct group_notice *n = &server.host->group.notice;
	struct host_hello h = hello_of_unknown();

	n->is_reported = true;
	memcpy(n->set.history, h.cluster, IDENTITY_ID_LEN);
	n->server[n->servers++].id = 8;
	n->set.move[n->set.moves++] =
	    (struct replica_move){.to = 8, .new_member = h.id};
	h.server = 7;
	ck_assert_ptr_nonnull(strstr(refuse_unknown(&h), "another server"));
	h.server = 8;
	ck_assert_ptr_null(strstr(refuse_unknown(&h), "another server"));
}
END_TEST

/*
 * The server crashed after it moved its log away, but before it recorded that.
 */
START_TEST(test_crash_while_moving_the_log_away_is_harmless)
{
	struct host_hello h = hello_of_unknown();
	struct disk disk = mem_disk(mem);
	struct errtext et = {""};
	struct identity before, id;
	struct disk_file *f;
	char name[64], kept[128];

	send_put(1);
	turn(&server);
	h.known.boot++;
	(void)refuse_unknown(&h);
	server_close(&server);
	ck_assert_int_eq(identity_read(&disk, &before, &et), 0);
	(void)snprintf(name, sizeof(name), "old-copy-%llu-%08x",
	    (unsigned long long)before.boot,
	    (unsigned)(before.nonce[before.boot % IDENTITY_NONCES_MAX] >> 32));
	(void)snprintf(
	    kept, sizeof(kept), "quarantine/%s/wal/0000000000000001.wal", name);
	ck_assert_int_eq(recover_move_away(&disk, name), 0);
	ck_assert_int_eq(server_open(&server, mem, &et), 0);
	server_close(&server);
	/* Without the record, the next start deletes only files of the crashed
	 * attempt. */
	ck_assert_int_eq(identity_read(&disk, &id, &et), 0);
	id.has_own_entries = true;
	id.boot = before.boot;
	ck_assert_int_eq(identity_write(&disk, &id, &et), 0);
	ck_assert_int_eq(server_open(&server, mem, &et), 0);
	restart_old_copy();
	ck_assert_int_eq(disk.ops->open(disk.ctx, kept, DISK_READ, &f), 0);
	disk.ops->close(disk.ctx, f);
}
END_TEST

/*
 * The copy has the same start number as the others know, and a longer log than
 * they saw.  Only the index of their configuration reveals that it is old.
 */
START_TEST(test_copy_of_a_running_single_server_is_recognised)
{
	struct host_hello h = hello_of_unknown();

	send_put(1);
	turn(&server);
	h.config = server.host->group.config[0].index;
	ck_assert_ptr_nonnull(strstr(refuse_unknown(&h), "not a member"));
	ck_assert(becomes_leader(&server));
	h.config++;
	ck_assert_ptr_nonnull(strstr(refuse_unknown(&h), "old copy"));
	restart_old_copy();
}
END_TEST

/*
 * Case 0: the server rejoined with an empty directory before the copy was
 * restored, so the others know another uuid.  Case 1: they never met it.
 */
START_TEST(test_old_copy_is_recognised_without_its_uuid)
{
	struct host_hello h = hello_of_unknown();

	send_put(1);
	turn(&server);
	h.known.uuid[0] ^= 1;
	if (_i == 1)
		h.known = (struct peer_record){0};
	h.config = server.host->group.config[0].index + 1;
	ck_assert_ptr_nonnull(strstr(refuse_unknown(&h), "old copy"));
	restart_old_copy();
}
END_TEST

/*
 * The single server is the last of several founding members.  An earlier
 * cluster with the same name and members had the same ID, and one of its
 * servers still runs.
 */
START_TEST(test_unrelated_server_does_not_stop_a_single_server)
{
	struct host_hello h = hello_of_unknown();

	server.host->group.config[0].e.removed_floor = 3;
	h.known.boot += 9;
	h.config += 100;
	h.known.uuid[0] ^= 1;
	ck_assert_ptr_nonnull(strstr(refuse_unknown(&h), "not a member"));
	h.known.uuid[0] ^= 1;
	h.cluster[0] ^= 1;
	ck_assert_ptr_nonnull(strstr(refuse_unknown(&h), "another cluster"));
	h.cluster[0] ^= 1;
	server.host->group.config[0].e.removed_floor = 4;
	ck_assert_int_eq(
	    host_hello_reason(refuse_unknown(&h)), WIRE_REASON_REMOVED);
	ck_assert(becomes_leader(&server));
}
END_TEST

/* Let a learner report that the only voter has lost data. */
static void
hear_of_loss_from_learner(void)
{
	struct host_hello h;

	ck_assert_ptr_nonnull(host_add_peer(server.host, 4));
	host_link_up(server.host, 4);
	ck_assert(change_member("add", 4, true));
	h = hello_of_unknown();
	h.known.boot++;
	ck_assert_ptr_null(host_hello_check(server.host, &h, time_of(&server)));
	turn(&server);
	ck_assert(is_quarantined() && !becomes_leader(&server));
}

/* No other server could become leader and send it a log. */
START_TEST(test_only_voter_keeps_its_log_if_a_learner_has_more)
{
	hear_of_loss_from_learner();
	ck_assert(!host_needs_restart(server.host));
}
END_TEST

/* Write a heartbeat (kind 0), an append (1) or a chunk of a snapshot (2). */
static void
put_message_of_leader(struct mp_buf *b, int kind)
{
	struct raft_msg m = {
	    .type = kind == 0 ? RAFT_HEARTBEAT : RAFT_APPEND, .term = 9};
	struct chunk c = {.group = 1,
	    .term = 9,
	    .index = 50,
	    .log_term = 9,
	    .total = 4096,
	    .data = mp_span("x", 1)};

	if (kind == 0) {
		message_put(b, 1, &m);
	} else if (kind == 1) {
		message_put_append(b, 1, &m, 0);
	} else {
		chunk_put(b, &c);
		mp_put_raw(b, c.data.p, c.data.len);
	}
}

/*
 * The learner lagged, and did not know that the cluster has other voters.  In
 * the odd cases, the server restarts before their leader contacts it.
 */
START_TEST(test_old_copy_discards_its_log_when_a_leader_appears)
{
	struct errtext et = {""};
	struct host_hello h;
	struct mp_buf b;

	hear_of_loss_from_learner();
	if (_i % 2 == 1) {
		server_close(&server);
		ck_assert_int_eq(server_open(&server, mem, &et), 0);
		h = hello_of_unknown();
		ck_assert_ptr_null(
		    host_hello_check(server.host, &h, time_of(&server)));
	}
	mp_buf_init(&b);
	put_message_of_leader(&b, _i / 2);
	send_from(4, &b);
	mp_buf_release(&b);
	turn(&server);
	ck_assert(host_needs_restart(server.host));
	ck_assert_uint_ne(server.host->st.leader, 4);
	restart_old_copy();
}
END_TEST

/* An operator may have restored a majority from old copies on purpose. */
START_TEST(test_unknown_server_does_not_stop_a_majority)
{
	struct host_hello h;

	start_with_three_members();
	receive_hello(NULL);
	host_peer_linked(server.host, 2, time_of(&server));
	send_entry(2);
	turn(&server);
	h = hello_of_unknown();
	h.known.boot += 9;
	h.config += 100;
	ck_assert_ptr_nonnull(strstr(refuse_unknown(&h), "not a member"));
	ck_assert(!is_quarantined());
}
END_TEST

/*
 * Its vote could elect a second leader for a term that it no longer remembers.
 */
START_TEST(test_a_removed_server_neither_votes_nor_campaigns)
{
	struct fsm_digest digest;
	struct raft_status st;
	uint64_t applied;

	start_with_three_members();
	receive_hello(NULL);
	turn(&server);
	host_link_failed(server.host, 2, true, WIRE_REASON_REMOVED, "refused");
	send_vote_request(5, 9);
	turn(&server);
	inspect(&server, &st, &digest, &applied);
	ck_assert_uint_eq(st.hard.term, 5);
	ck_assert_uint_eq(st.hard.vote, RAFT_NONE);
	server.now_ns += UINT64_C(5000000000);
	turn(&server);
	inspect(&server, &st, &digest, &applied);
	ck_assert_int_eq(st.role, RAFT_FOLLOWER);
}
END_TEST

/* Its forwarded writes would otherwise end with an unknown outcome. */
START_TEST(test_a_removed_server_keeps_its_links_for_a_while)
{
	start_with_three_members();
	receive_hello(NULL);
	host_peer_linked(server.host, 2, time_of(&server));
	turn(&server);
	host_link_failed(server.host, 2, true, WIRE_REASON_REMOVED, "refused");
	host_peer_gone(server.host, 2, time_of(&server));
	turn(&server);
	ck_assert(is_dialled(3));
	server.now_ns += 2 * server.host->opt.election_ns;
	turn(&server);
	ck_assert(!is_dialled(3));
}
END_TEST

static size_t
no_backlog(void *ctx, uint64_t peer)
{
	(void)ctx;
	(void)peer;
	return 0;
}

static void
send_forward(void)
{
	struct mp_buf b;

	mp_buf_init(&b);
	forward_put(&b, &(struct forward){.group = 1,
			    .nonce = 1,
			    .id = 1,
			    .call = mp_span("\xa3put\x92\xa1k\xa1v", 9)});
	send_from(2, &b);
	mp_buf_release(&b);
}

/* A follower that is slow to notice the new leader needs a refusal. */
START_TEST(test_a_removed_server_waits_for_late_forwards)
{
	start_with_three_members();
	receive_hello(NULL);
	turn(&server);
	send_forward();
	host_link_failed(server.host, 2, true, WIRE_REASON_REMOVED, "refused");
	host_stop(server.host);
	turn(&server);
	ck_assert(!host_drained(server.host));
	server.now_ns += server.host->opt.election_ns;
	turn(&server);
	send_forward(); /* does not prolong the wait */
	turn(&server);
	ck_assert(host_drained(server.host));
}
END_TEST

static uint64_t doubt; /* in the next messages */

static void
send_message(const struct raft_msg *m)
{
	struct mp_buf b;

	mp_buf_init(&b);
	message_put(&b, 1, m);
	send_from(sender, &b);
	mp_buf_release(&b);
}

/* Send the positive response of the sender to a candidate or leader. */
static void
send_success(const struct raft_status *st)
{
	struct raft_msg m = {.term = st->hard.term, .doubt = doubt};

	if (st->role == RAFT_LEADER) {
		m.type = RAFT_APPEND_REPLY;
		m.u.append_reply.ok = true;
		m.u.append_reply.match = m.u.append_reply.last = st->last;
		m.u.append_reply.round = UINT64_MAX; /* not an old answer */
	} else {
		m.type = st->role == RAFT_CANDIDATE ? RAFT_VOTE_REPLY
						    : RAFT_PREVOTE_REPLY;
		m.u.vote_reply.term =
		    st->hard.term + (st->role != RAFT_CANDIDATE);
		m.u.vote_reply.granted = true;
	}
	send_message(&m);
}

/*
 * A response that arrived just before the leader was paused does not prove that
 * the follower still follows it.
 */
START_TEST(test_paused_leader_ignores_earlier_responses)
{
	struct raft_msg late = {.type = RAFT_HEARTBEAT_REPLY};
	struct fsm_digest digest;
	struct raft_status st;
	uint64_t applied;

	start_with_three_members();
	receive_hello(NULL);
	host_link_up(server.host, 2);
	host_peer_linked(server.host, 2, time_of(&server));
	inspect(&server, &st, &digest, &applied);
	for (int i = 0; i < 100 && !(st.role == RAFT_LEADER && st.ready); i++) {
		turn(&server);
		inspect(&server, &st, &digest, &applied);
		send_success(&st);
	}
	ck_assert_int_eq(st.role, RAFT_LEADER);
	turn(&server);
	inspect(&server, &st, &digest, &applied);
	ck_assert_int_eq(st.role, RAFT_LEADER);
	late.term = st.hard.term;
	late.u.heartbeat_reply.last = st.last;
	send_message(&late);
	server.now_ns += UINT64_C(5000000000);
	(void)turn_without_disk();
	inspect(&server, &st, &digest, &applied);
	ck_assert_int_ne(st.role, RAFT_LEADER);
}
END_TEST

/* Process the hello of the sender. Return the reason for a refusal, or NULL. */
static const char *
receive_hello_from(
    const char *address, uint64_t boot, uint64_t nonce, uint8_t directory)
{
	struct host_hello theirs;

	host_hello_fill(server.host, sender, &theirs);
	theirs.id = sender;
	theirs.to = 1;
	theirs.heard = theirs.nonce;
	theirs.boot = boot;
	theirs.nonce = nonce;
	theirs.known = (struct peer_record){0};
	memset(theirs.uuid, directory, sizeof(theirs.uuid));
	(void)snprintf(theirs.address, HOST_ADDR_MAX, "%s", address);
	return host_hello_check(server.host, &theirs, time_of(&server));
}

START_TEST(test_new_address_is_accepted_only_from_the_member)
{
	start_with_three_members();
	server.now_ns += UINT64_C(2000000000);
	ck_assert_ptr_nonnull(
	    receive_hello_from("moved:2", 3, 30, 7)); /* never met */
	ck_assert_ptr_null(receive_hello_from("peer:2", 3, 30, 7));
	ck_assert_ptr_nonnull(
	    receive_hello_from("moved:2", 4, 40, 7)); /* too early */
	server.now_ns += UINT64_C(2000000000);
	host_link_up(server.host, 2);
	host_peer_linked(server.host, 2, time_of(&server));
	server.now_ns += UINT64_C(2000000000);
	/* The member is still connected. */
	ck_assert_ptr_nonnull(receive_hello_from("moved:2", 4, 40, 7));
	host_link_down(server.host, 2);
	ck_assert_ptr_nonnull(receive_hello_from("moved:2", 4, 40, 8));
	ck_assert_ptr_nonnull(receive_hello_from("moved:2", 2, 20, 7));
	ck_assert_ptr_nonnull(receive_hello_from("moved:2", 3, 31, 7));
	ck_assert_ptr_nonnull(receive_hello_from("0.0.0.0:2", 4, 40, 7));
	ck_assert_ptr_null(receive_hello_from("moved:2", 4, 40, 7));
	host_peer_linked(server.host, 2, time_of(&server));
	turn(&server);
	ck_assert_uint_eq(server.linked_count, 2);
	ck_assert_str_eq(server.linked[0].address, "moved:2");
	ck_assert_str_eq(server.linked[0].other, "");
	/* After another disconnect, the server tries both addresses. */
	host_peer_gone(server.host, 2, time_of(&server));
	turn(&server);
	ck_assert_str_eq(server.linked[0].address, "peer:2");
	ck_assert_str_eq(server.linked[0].other, "moved:2");
}
END_TEST

/*
 * The other members have stored entries for which this disk has no space.  The
 * server applies them, and its snapshot ends after the last entry in its log.
 */
START_TEST(test_full_follower_truncates_only_durable_entries)
{
	struct snap_sum sum;
	const struct host *h;
	struct job *j;

	start_with_three_members();
	h = server.host;
	for (uint64_t index = 2; index <= 5; index++) {
		send_entry(index);
		turn(&server);
	}
	server.host->opt.snapshot_bytes = 64 << 20;
	send_entry(6);
	turn_without_disk();
	j = STAILQ_FIRST(&server.jobs);
	ck_assert_ptr_nonnull(j);
	STAILQ_REMOVE_HEAD(&server.jobs, link);
	j->error = -ENOSPC;
	host_stored(server.host, j);
	send_commit(6);
	turn_without_disk();
	ck_assert_ptr_nonnull(server.snapshot);
	ck_assert_uint_eq(server.snapshot->index, 6);
	ck_assert_int_eq(snap_save(&server.disk, server.snapshot, 0,
			     snapshot_fill, &server, &sum),
	    0);
	server.snapshot = NULL;
	host_snapshot_done(server.host, 0, &sum);
	turn_without_disk();
	ck_assert_uint_eq(h->st.durable, 5);
	ck_assert_uint_eq(h->st.first, 6);
}
END_TEST

START_TEST(test_follower_refuses_entries_while_a_snapshot_needs_space)
{
	struct fsm_digest digest;
	struct raft_status st;
	uint64_t applied;

	start_with_three_members();
	send_entry(1);
	turn(&server);
	start_large_snapshot();
	send_learner(2, 1, 4);
	turn(&server);
	inspect(&server, &st, &digest, &applied);
	ck_assert_uint_eq(st.last, 1);
	end_large_snapshot();
	send_learner(2, 1, 4);
	turn(&server);
	inspect(&server, &st, &digest, &applied);
	ck_assert_uint_eq(st.last, 2);
}
END_TEST

static unsigned quarantines; /* logged quarantines of other servers */

static void
count_quarantined(void *ctx, enum host_log_level level, const char *fields)
{
	(void)ctx, (void)level;
	quarantines += strncmp(fields, "event=quarantined ", 18) == 0;
}

/*
 * Process a hello of server 2 that may have lost its state; the nonce
 * identifies the start.
 */
static void
receive_untrusted_hello(uint64_t nonce)
{
	struct host_hello theirs;

	host_hello_fill(server.host, 2, &theirs);
	theirs.id = 2;
	theirs.to = 1;
	theirs.nonce = nonce;
	theirs.untrusted = true;
	(void)snprintf(theirs.address, HOST_ADDR_MAX, "peer:2");
	ck_assert_ptr_null(
	    host_hello_check(server.host, &theirs, time_of(&server)));
}

/*
 * The server returned without its directory, caught up, and then lost it again.
 */
START_TEST(test_each_start_without_state_is_logged)
{
	start_with_three_members();
	server.host->env.log = count_quarantined;
	quarantines = 0;
	receive_untrusted_hello(30);
	ck_assert_uint_eq(quarantines, 1);
	receive_untrusted_hello(30); /* its other connection */
	ck_assert_uint_eq(quarantines, 1);
	server.now_ns += UINT64_C(5000000000);
	receive_untrusted_hello(40);
	ck_assert_uint_eq(quarantines, 2);
}
END_TEST

/*
 * A guessed address may belong to a server that waits to be added.  It must not
 * act as the member that is being searched.
 */
START_TEST(test_new_server_refuses_a_hello_that_seeks_a_member)
{
	struct host_hello sent, read;
	struct mp_buf b;
	const char *why;

	start_with_three_members();
	host_hello_fill(server.host, 2, &sent);
	sent.id = 2;
	sent.to = 1;
	sent.seeks = true;
	mp_buf_init(&b);
	host_hello_put(&b, &sent);
	ck_assert_int_eq(host_hello_read(mp_span(b.data, b.len), &read), 0);
	mp_buf_release(&b);
	ck_assert(read.seeks);
	memset(server.host->identity.cluster, 0, IDENTITY_ID_LEN);
	why = host_hello_check(server.host, &read, time_of(&server));
	ck_assert_str_eq(why,
	    "the server that received the hello message is not in a "
	    "cluster yet, so it is not the expected member");
}
END_TEST

/*
 * Let both other servers follow this leader.  Server 2 sends this value as its
 * doubt.
 */
static void
gain_followers(uint64_t doubt_of_2)
{
	struct fsm_digest digest;
	struct raft_status st;
	uint64_t applied;

	for (int i = 0; i < 60; i++) {
		turn(&server);
		for (sender = 3; sender > 1; sender--) {
			doubt = sender == 2 ? doubt_of_2 : 0;
			inspect(&server, &st, &digest, &applied);
			send_success(&st);
		}
	}
	sender = 2;
	doubt = 0;
	ck_assert_int_eq(st.role, RAFT_LEADER);
}

START_TEST(test_leader_updates_the_address_of_a_member)
{
	const struct config_at *now;

	start_with_three_members();
	ck_assert_ptr_null(receive_hello_from("peer:2", 3, 30, 7));
	server.now_ns += UINT64_C(2000000000);
	ck_assert_ptr_null(receive_hello_from("moved:2", 4, 40, 7));
	sender = 3;
	ck_assert_ptr_null(receive_hello_from("peer:3", 1, 10, 8));
	for (uint64_t id = 2; id <= 3; id++) {
		host_link_up(server.host, id);
		host_peer_linked(server.host, id, time_of(&server));
	}
	/* An old copy of the directory of server 2 would send a doubt. */
	gain_followers(5);
	now = &server.host->group.config[0];
	ck_assert_str_eq(now->e.address[1], "peer:2");
	gain_followers(0);
	ck_assert_uint_gt(now->index, 1);
	ck_assert_str_eq(now->e.address[0], "peer:1");
	ck_assert_str_eq(now->e.address[1], "moved:2");
	ck_assert_str_eq(now->e.address[2], "peer:3");
}
END_TEST

/*
 * All members were at their configured addresses, so the leader stopped
 * comparing them.  It must resume when a member reports a new address.
 */
START_TEST(test_leader_notices_a_later_move_of_a_member)
{
	const struct config_at *now;

	start_with_three_members();
	ck_assert_ptr_null(receive_hello_from("peer:2", 3, 30, 7));
	sender = 3;
	ck_assert_ptr_null(receive_hello_from("peer:3", 1, 10, 8));
	for (uint64_t id = 2; id <= 3; id++) {
		host_link_up(server.host, id);
		host_peer_linked(server.host, id, time_of(&server));
	}
	gain_followers(0);
	ck_assert(server.host->group.addresses_current);
	ck_assert_ptr_null(receive_hello_from("moved:2", 3, 30, 7));
	gain_followers(0);
	ck_assert_ptr_null(host_check(server.host));
	now = &server.host->group.config[0];
	ck_assert_str_eq(now->e.address[1], "moved:2");
}
END_TEST

#define SLOW_STEP_NS UINT64_C(50000000)

static void
lead_three_members(void)
{
	start_with_three_members();
	ck_assert_ptr_null(receive_hello_from("peer:2", 3, 30, 7));
	host_link_up(server.host, 2);
	host_peer_linked(server.host, 2, time_of(&server));
	gain_followers(0);
}

/* Report that server 2 has stored all entries, and how long it needed. */
static void
send_stored(uint64_t took_ns)
{
	const struct raft_status *st = &server.host->st;
	struct raft_msg m = {.type = RAFT_APPEND_REPLY, .term = st->hard.term};
	struct mp_buf b;

	m.u.append_reply.ok = true;
	m.u.append_reply.match = m.u.append_reply.last = server.host->log.last;
	mp_buf_init(&b);
	message_put_reply(&b, 1, &m, &(struct message_times){took_ns, took_ns});
	send_from(2, &b);
	mp_buf_release(&b);
}

/* Let `ms` pass.  Server 2 answers heartbeats, and no disk completes a job. */
static void
wait_without_disks(uint64_t ms)
{
	struct raft_msg m = {
	    .type = RAFT_HEARTBEAT_REPLY, .term = server.host->hard.term};

	for (uint64_t i = 0; i < ms * MS_NS / SLOW_STEP_NS; i++) {
		server.now_ns += SLOW_STEP_NS;
		send_message(&m);
		(void)host_turn(server.host, time_of(&server));
	}
}

static bool
keeps_leading(void)
{
	return server.host->st.role == RAFT_LEADER &&
	       server.host->st.transfer_to == RAFT_NONE;
}

/* Once the leader knows that writes are slow, they may become slower still. */
START_TEST(test_slow_leader_stays_if_no_voter_is_faster)
{
	lead_three_members();
	for (uint64_t ms = 600; ms <= 2400; ms *= 2) {
		send_put(1);
		wait_without_disks(ms);
		ck_assert(keeps_leading());
		send_stored(ms * MS_NS);
		wait_without_disks(100);
		ck_assert(keeps_leading());
		while (!STAILQ_EMPTY(&server.jobs))
			run_one_job(JOB_WRITE);
		(void)turn_without_disk();
	}
}
END_TEST

/* The slow write contains an entry (1), or only another record (0). */
START_TEST(test_slow_leader_yields_to_a_faster_voter)
{
	lead_three_members();
	if (_i)
		send_put(1);
	else
		records_put_peer(server.host, host_peer(server.host, 2));
	wait_without_disks(300);
	ck_assert(keeps_leading());
	wait_without_disks(50);
	send_stored(MS_NS);
	wait_without_disks(50);
	ck_assert_uint_eq(server.host->st.transfer_to, 2);
	wait_without_disks(200);
	ck_assert_int_eq(server.host->st.role, RAFT_FOLLOWER);
}
END_TEST

/* The voter with the higher priority is slow (1) or fast (0). */
START_TEST(test_slow_voter_is_not_preferred)
{
	uint64_t last;

	lead_three_members();
	last = server.host->log.last;
	host_peer(server.host, 2)->priority = 1;
	send_stored(_i ? 300 * MS_NS : MS_NS);
	for (int i = 0; i < 100 && keeps_leading(); i++) {
		send_stored(0);
		turn(&server);
	}
	ck_assert(keeps_leading() == _i);
	/* New entries show when the voter is fast again. */
	ck_assert((server.host->log.last > last) == _i);
}
END_TEST

START_TEST(test_leader_with_a_hung_disk_steps_down)
{
	lead_three_members();
	send_put(1);
	wait_without_disks(1500);
	ck_assert(keeps_leading());
	wait_without_disks(100);
	ck_assert_int_eq(server.host->st.role, RAFT_FOLLOWER);
}
END_TEST

static void
send_echo(const struct peer *p)
{
	struct mp_buf b;
	struct frame f;

	mp_buf_init(&b);
	echo_put(&b, server.host->group_id, p->times.ours.sent_ns);
	ck_assert_int_eq(frame_parse(b.data, b.len, &f), 0);
	ck_assert_int_eq(host_peer_message(server.host, p->id, &f), 0);
	mp_buf_release(&b);
}

/*
 * The voter with the higher priority answers one heartbeat late.  Afterwards,
 * constant writes replace the regular heartbeats.
 */
START_TEST(test_voter_is_preferred_again_after_a_pause)
{
	struct raft_msg m = {.type = RAFT_HEARTBEAT_REPLY};
	struct peer *p;

	lead_three_members();
	server.host->env.peer_backlog = no_backlog;
	m.term = server.host->hard.term;
	p = host_peer(server.host, 2);
	core_reset_rtt(p);
	p->link_up = true;
	for (int i = 0; i < 1000 && keeps_leading(); i++) {
		if (i == 20) {
			p->priority = 1;
			p->rtt_ns = 3000 * MS_NS;
		}
		if (p->unanswered > 0)
			send_message(&m);
		send_echo(p);
		send_stored(MS_NS);
		(void)turn_without_disk();
		(void)core_propose_tick(server.host, 0);
		server.now_ns += 10 * MS_NS;
		(void)turn_without_disk();
		while (!STAILQ_EMPTY(&server.jobs))
			run_one_job(STAILQ_FIRST(&server.jobs)->kind);
	}
	ck_assert_uint_eq(server.host->st.transfer_to, 2);
}
END_TEST

static struct host_traffic
no_traffic(void *ctx)
{
	(void)ctx;
	return (struct host_traffic){0};
}

/* Let server 2 send this probe, with quick links to the other servers. */
static void
send_probes(struct probe probe, uint64_t seconds)
{
	const uint64_t end_ns = server.now_ns + seconds * 1000 * MS_NS;
	struct mp_buf b;

	probe.quorum_ns = MS_NS;
	mp_buf_init(&b);
	probe_put(&b, server.host->group_id, &probe);
	while (server.now_ns < end_ns && keeps_leading()) {
		send_from(2, &b);
		send_stored(MS_NS);
		wait_without_disks(SLOW_STEP_NS / MS_NS);
		while (!STAILQ_EMPTY(&server.jobs))
			run_one_job(STAILQ_FIRST(&server.jobs)->kind);
	}
	mp_buf_release(&b);
}

START_TEST(test_leader_tries_unless_a_trial_explains_the_delay)
{
	static const struct {
		uint64_t slow_ms, tried_ms, busy_ms, left_s;
		bool tries;
	} row[] = {{0, 0, 0, 0, false}, {250, 0, 0, 0, true},
	    {250, 100, 0, 0, false}, {400, 100, 0, 0, true},
	    {250, 0, 100, 600, false}, {400, 0, 100, 600, true},
	    {250, 0, 100, 1, true}};

	lead_three_members();
	server.host->env.traffic = no_traffic;
	send_probes((struct probe){.slow_ns = row[_i].slow_ms * MS_NS,
			.tried_ns = row[_i].tried_ms * MS_NS,
			.busy_ns = row[_i].busy_ms * MS_NS,
			.busy_ms = row[_i].left_s * 1000},
	    8);
	ck_assert_str_eq(judge_verdict_name(server.host), _i ? "busy" : "ok");
	ck_assert_uint_eq(
	    server.host->st.transfer_to, row[_i].tries ? 2 : RAFT_NONE);
}
END_TEST

START_TEST(test_busy_cluster_tries_again_after_an_hour)
{
	const struct probe slow = {.slow_ns = 250 * MS_NS};

	lead_three_members();
	server.host->env.traffic = no_traffic;
	send_probes(
	    (struct probe){.slow_ns = slow.slow_ns, .tried_ns = slow.slow_ns},
	    1);
	send_probes(slow, 3595);
	ck_assert(keeps_leading());
	send_probes(slow, 10);
	ck_assert_uint_eq(server.host->st.transfer_to, 2);
}
END_TEST

/* Only group 1 knows the traffic, and decides on a trial. */
START_TEST(test_other_group_follows_the_trial_of_its_server)
{
	lead_three_members();
	server.host->group.notice.is_on_trial = _i;
	send_probes((struct probe){.slow_ns = 250 * MS_NS}, 5);
	ck_assert_uint_eq(server.host->st.transfer_to, _i ? 2 : RAFT_NONE);
	ck_assert(!host_sheds_clients(server.host));
}
END_TEST

/* A slow link can be the leader's own load, so only the follower can tell. */
START_TEST(test_follower_is_unfit_only_by_its_own_report)
{
	struct link_times *t;

	lead_three_members();
	t = &host_peer(server.host, 2)->times;
	t->slow_ns = 160 * MS_NS;
	ck_assert(!probes_is_resting(server.host, 2));
	t->theirs.is_resting = true;
	ck_assert(probes_is_resting(server.host, 2));
}
END_TEST

/* The sender repeats its offer while its disk reads the first piece. */
START_TEST(test_slowly_read_piece_of_a_snapshot_is_sent)
{
	struct chunk_ack a = {.group = 1};
	struct host *h;

	lead_three_members();
	h = server.host;
	ck_assert(call(&server, "snapshot", NULL, NULL));
	gain_followers(0);
	(void)turn_without_disk();
	h->env.peer_backlog = no_backlog;
	progress_snapshot(members_progress(h->raft, 2));
	wait_without_disks(100);
	memcpy(a.id, h->records.held[0].sum.id, sizeof(a.id));
	snapshot_send_ack(h, &a, 2);
	wait_without_disks(600);
	run_one_job(JOB_SNAP_READ);
	(void)turn_without_disk();
	ck_assert_uint_gt(h->snap->sent_bytes, 0);
}
END_TEST

/* The first attempt to connect has not failed, but takes long. */
START_TEST(test_add_waits_for_a_slow_handshake)
{
	struct host *h = server.host;
	uint64_t began_ns = server.now_ns;

	h->opt.request_timeout_ns = 10000 * MS_NS;
	ck_assert(!change_member("add", 2, true));
	ck_assert_uint_ge(server.now_ns - began_ns, 5000 * MS_NS);
	ck_assert_uint_lt(server.now_ns - began_ns, 6000 * MS_NS);
}
END_TEST

/* Return true if the response to members has this value for a member. */
static bool
reports_member(uint64_t id, const char *key, uint64_t value)
{
	struct mp_buf b;
	struct mp_cur list;
	struct mp_map m;
	uint32_t n;
	uint64_t x = 0;
	bool is = false;

	mp_buf_init(&b);
	status_members(server.host, &b);
	list = mp_cur_span(mp_span(b.data, b.len));
	ck_assert_int_eq(mp_read_array(&list, &n), 0);
	for (; n > 0; n--) {
		ck_assert_int_eq(mp_read_mapping(&list, &m), 0);
		ck_assert_int_eq(mp_get_u64(&m, "id", &x), 0);
		if (x == id)
			is = mp_get_u64(&m, key, &x) == 0 && x == value;
	}
	mp_buf_release(&b);
	return is;
}

/* Return the value of a member's metric, or NULL. */
static const char *
metric_of(const char *name, uint64_t id, char value[32])
{
	char line[96];
	struct mp_buf b;
	const char *at;

	mp_buf_init(&b);
	host_metrics(server.host, &b);
	mp_put_raw(&b, "", 1);
	(void)snprintf(line, sizeof(line), "\n%s{peer=\"%llu\"} ", name,
	    (unsigned long long)id);
	at = strstr((const char *)b.data, line);
	if (at != NULL)
		(void)snprintf(value, 32, "%.*s",
		    (int)strcspn(at + strlen(line), "\n"), at + strlen(line));
	mp_buf_release(&b);
	return at != NULL ? value : NULL;
}

/*
 * A member without any response to the leader counts as empty.  When its link
 * breaks, its last acknowledged index is still known.
 */
START_TEST(test_disconnected_member_keeps_its_match_index)
{
	struct raft_status st;
	struct fsm_digest digest;
	uint64_t applied, acked;
	char value[32];

	start_with_three_members();
	for (sender = 3; sender > 1; sender--) {
		ck_assert_ptr_null(
		    receive_hello_from(sender == 2 ? "peer:2" : "peer:3", 1,
			10 * sender, (uint8_t)sender));
		host_link_up(server.host, sender);
		host_peer_linked(server.host, sender, time_of(&server));
	}
	sender = 2;
	for (int i = 0; i < 60; i++) {
		turn(&server);
		inspect(&server, &st, &digest, &applied);
		send_success(&st);
	}
	ck_assert_int_eq(st.role, RAFT_LEADER);
	acked = st.last;
	ck_assert(reports_member(2, "match", acked));
	ck_assert(reports_member(2, "lag_entries", 0));
	ck_assert(reports_member(3, "match", 0));
	ck_assert(reports_member(3, "lag_entries", st.last));

	host_link_down(server.host, 2);
	send_put(1);
	turn(&server);
	inspect(&server, &st, &digest, &applied);
	ck_assert_uint_eq(st.last, acked + 1);
	ck_assert(reports_member(2, "match", acked));
	ck_assert(reports_member(2, "lag_entries", 1));
	ck_assert_str_eq(metric_of("raftd_peer_lag_entries", 2, value), "1");
}
END_TEST

/* Return the leader's verdict on a change of the members. */
static enum wire_status
judge_change(enum change_op op, uint64_t id)
{
	const struct change c = {.op = op, .id = id};
	struct config_entry target;
	struct wire_error err;

	ck_assert_int_eq(
	    change_target(group_config(server.host), &c, &target, &err),
	    WIRE_OK);
	return quorums_check(server.host, &c, &target, &err);
}

/* Its last response is recent, and the whole log is within the lag limits. */
START_TEST(test_crashed_member_does_not_count)
{
	struct host *h;

	start_with_three_members();
	h = server.host;
	for (sender = 3; sender > 1; sender--) {
		ck_assert_ptr_null(
		    receive_hello_from(sender == 2 ? "peer:2" : "peer:3", 1,
			10 * sender, (uint8_t)sender));
		host_link_up(h, sender);
		host_peer_linked(h, sender, time_of(&server));
	}
	gain_followers(0);
	h->members.leads_ns = h->now.mono_ns - h->opt.election_ns;
	ck_assert(members_in_sync(h, 2) && members_caught_up(h, 2));
	ck_assert_int_eq(judge_change(CHANGE_REMOVE, 3), WIRE_OK);

	host_link_down(h, 2);
	turn(&server);
	ck_assert(members_is_reachable(h, 2));
	ck_assert(!members_in_sync(h, 2));
	ck_assert(!members_caught_up(h, 2));
	ck_assert(!host_plan(h)->server[1].is_in_sync);
	ck_assert_int_eq(judge_change(CHANGE_REMOVE, 2), WIRE_OK);
	/* The member may connect again, so the client is asked to retry. */
	ck_assert_int_eq(judge_change(CHANGE_REMOVE, 3), WIRE_BUSY);
	h->now.mono_ns += h->opt.election_ns;
	ck_assert_int_eq(judge_change(CHANGE_REMOVE, 3), WIRE_CONDITION);
}
END_TEST

/*
 * A member responds but makes no progress: it has lacked a single entry for a
 * long time.
 */
START_TEST(test_member_without_progress_is_not_in_sync)
{
	struct raft_msg stuck = {.type = RAFT_HEARTBEAT_REPLY};
	struct host *h;
	struct raft_status st;
	struct fsm_digest digest;
	uint64_t applied, match;

	start_with_three_members();
	for (sender = 3; sender > 1; sender--) {
		ck_assert_ptr_null(
		    receive_hello_from(sender == 2 ? "peer:2" : "peer:3", 1,
			10 * sender, (uint8_t)sender));
		host_link_up(server.host, sender);
		host_peer_linked(server.host, sender, time_of(&server));
	}
	gain_followers(0);
	h = server.host;
	server.host->opt.in_sync_ns = UINT64_C(3000000000);
	inspect(&server, &st, &digest, &applied);
	match = st.last;
	send_put(10);
	stuck.term = st.hard.term;
	stuck.u.heartbeat_reply.last = match;
	for (int i = 0; i < 50; i++) {
		server.now_ns += UINT64_C(100000000);
		turn(&server);
		inspect(&server, &st, &digest, &applied);
		sender = 3;
		send_success(&st);
		sender = 2;
		send_message(&stuck);
		turn(&server);
		ck_assert(members_lag_within(h, 2, 1024));
		if (members_lag_ms(h, match) < 3000)
			ck_assert(members_in_sync(h, 2));
	}
	ck_assert_uint_ge(members_lag_ms(h, match), 3000);
	ck_assert(!members_in_sync(h, 2));
	ck_assert(members_in_sync(h, 3));
}
END_TEST

START_TEST(test_old_entries_stay_cached_while_a_member_lacks_them)
{
	struct raft_status st;
	struct fsm_digest digest;
	uint64_t applied, match;

	start_with_three_members();
	for (sender = 3; sender > 1; sender--) {
		ck_assert_ptr_null(
		    receive_hello_from(sender == 2 ? "peer:2" : "peer:3", 1,
			10 * sender, (uint8_t)sender));
		host_link_up(server.host, sender);
		host_peer_linked(server.host, sender, time_of(&server));
	}
	gain_followers(0);
	server.host->opt.clean_ms = 2400;
	server.host->opt.cache_bytes_max = 16u << 20;
	inspect(&server, &st, &digest, &applied);
	match = st.last;
	for (int i = 0; i < 30; i++) {
		if (i < 10)
			send_put(20000);
		server.now_ns += UINT64_C(100000000);
		turn(&server);
		inspect(&server, &st, &digest, &applied);
		sender = 3;
		send_success(&st);
		turn(&server);
	}
	ck_assert_uint_gt(members_lag_bytes(server.host, match), 200000);
}
END_TEST

/*
 * While clients write, each turn brings more entries than a learner may lack,
 * and the acknowledgements for the turn before.  So a learner counts as up to
 * date even though recent entries are still being sent.  A learner that
 * responds without progress has not caught up.
 */
START_TEST(test_a_learner_catches_up_under_load)
{
	const struct raft_config *c = &server.host->st.config;
	struct raft_msg stuck = {.type = RAFT_HEARTBEAT_REPLY};
	struct raft_status st;
	struct fsm_digest digest;
	uint64_t applied;

	ck_assert_ptr_nonnull(host_add_peer(server.host, 2));
	host_link_up(server.host, 2);
	ck_assert(change_member("add", 2, false));
	/* The first entry has no time; the lag must not count from 1970. */
	ck_assert_uint_lt(members_lag_ms(server.host, 0), 1000000);
	for (int i = 0; i < 30; i++) {
		inspect(&server, &st, &digest, &applied);
		for (int k = 0; k < 2 * CATCH_UP_ENTRIES; k++)
			send_put(1);
		turn(&server);
		stuck.term = st.hard.term;
		if (i < 20)
			send_message(&stuck);
		else
			send_success(&st);
		ck_assert_uint_eq(c->count, 2);
		ck_assert(i >= 20 || c->member[1].voter == 0);
	}
	ck_assert_uint_ne(c->member[1].voter, 0);
}
END_TEST

/*
 * The learner responds and lacks only a few entries, but does not store them.
 * In case 0, it has stored nothing.  In case 1, it has stored the entry that
 * added it, but has lacked the next one for a long time.
 */
START_TEST(test_stuck_learner_is_not_promoted)
{
	struct host *h = server.host;
	const struct raft_config *c = &h->st.config;
	struct raft_status stuck;

	h->opt.in_sync_ns = 3000 * MS_NS;
	ck_assert_ptr_nonnull(host_add_peer(h, 2));
	host_link_up(h, 2);
	ck_assert(change_member("add", 2, false));
	stuck = h->st;
	if (_i == 0)
		stuck.last = 0;
	for (int i = 0; i < 40 * _i; i++) {
		send_put(1);
		server.now_ns += 100 * MS_NS;
		turn(&server);
	}
	for (int i = 0; i < 10; i++) {
		send_success(&stuck);
		turn(&server);
		ck_assert_uint_eq(c->member[1].voter, 0);
	}
	ck_assert(members_lag_within(h, 2, CATCH_UP_ENTRIES));
	send_success(&h->st);
	turn(&server);
	ck_assert_uint_ne(c->member[1].voter, 0);
}
END_TEST

START_TEST(test_single_server_updates_its_own_address)
{
	struct errtext et = {""};
	const struct config_at *now;

	server_close(&server);
	ck_assert_int_eq(
	    server_open_at(&server, mem, "0.0.0.0:1", 1, 500000000, 0, &et), 0);
	ck_assert(becomes_leader(&server));
	for (int i = 0; i < 5; i++)
		turn(&server);
	now = &server.host->group.config[0];
	ck_assert_str_eq(now->e.address[0], "peer:1");
	server_close(&server);
	ck_assert_int_eq(
	    server_open_at(&server, mem, "moved:1", 1, 500000000, 0, &et), 0);
	ck_assert(becomes_leader(&server));
	for (int i = 0; i < 5; i++)
		turn(&server);
	now = &server.host->group.config[0];
	ck_assert_str_eq(now->e.address[0], "moved:1");
}
END_TEST

/* Return the last term that a job writes, or before if it writes none. */
static uint64_t
term_written(const struct job *j, uint64_t before)
{
	struct record r;
	size_t size;

	for (int i = 0; i < j->iovcnt; i++)
		for (size_t at = 0; at < j->iov[i].iov_len; at += size) {
			size = record_read(
			    (const uint8_t *)j->iov[i].iov_base + at,
			    j->iov[i].iov_len - at, &r);
			ck_assert_uint_gt(size, 0);
			if (r.kind == RECORD_STATE)
				before = r.term;
		}
	return before;
}

/*
 * A completed job makes only the term durable that it wrote, whatever the next
 * job contains.
 */
START_TEST(test_job_confirms_only_the_term_it_wrote)
{
	struct job *j;
	unsigned jobs_max = 0, jobs;
	struct raft_status st;
	struct fsm_digest digest;
	uint64_t term, applied;

	for (unsigned entries = 1; entries <= JOB_PIECES_MAX + 4; entries++) {
		start_with_three_members();
		inspect(&server, &st, &digest, &applied);
		term = st.hard.term;
		for (unsigned i = 1; i <= entries; i++)
			send_entry(st.last + i);
		/* This entry is not written again, so the next one begins a new
		 * piece. */
		send_entry(st.last + entries);
		send_vote_request(2, st.last + entries);
		turn_without_disk();
		jobs = 0;
		STAILQ_FOREACH (j, &server.jobs, link) {
			if (j->kind != JOB_WRITE)
				continue;
			term = term_written(j, term);
			ck_assert_uint_eq(j->hard_term, term);
			jobs++;
		}
		ck_assert_uint_eq(term, 2);
		if (jobs > jobs_max)
			jobs_max = jobs;
	}
	ck_assert_uint_gt(jobs_max, 1);
}
END_TEST

/* Call a method with a number, and return the response. */
static struct frame
call_with_number(const char *method, uint64_t number)
{
	uint64_t before = server.replies;
	struct frame f;
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_request(&b, 7, method);
	mp_put_array(&b, 1);
	mp_put_u64(&b, number);
	ck_assert_int_eq(frame_parse(b.data, b.len, &f), 0);
	host_client_request(server.host, 1, &f, false);
	mp_buf_release(&b);
	for (int i = 0; i < 100 && server.replies == before; i++)
		turn(&server);
	ck_assert_uint_gt(server.replies, before);
	ck_assert_int_eq(
	    frame_parse(server.reply.data, server.reply.len, &f), 0);
	return f;
}

/* After a change of the clock or a suspended machine, no lease has expired. */
START_TEST(test_clock_jump_expires_no_lease)
{
	struct frame f = call_with_number("lease.grant", 10000);

	ck_assert_uint_eq(f.error.len, 1); /* nil */
	server.now_ns += UINT64_C(3600) * 1000000000;
	turn(&server);
	ck_assert(becomes_leader(&server));
	f = call_with_number("lease.show", 1);
	ck_assert_uint_eq(f.error.len, 1);
}
END_TEST

/*
 * The cluster had no server for an hour.  The record of the clock precedes the
 * next write and is the only one.  The lease does not expire.
 */
START_TEST(test_clock_record_precedes_the_next_write)
{
	struct host *h = server.host;
	uint64_t last, wall_ms;

	(void)call_with_number("lease.grant", 1000000);
	server.now_ns += UINT64_C(3600) * 1000000000;
	last = h->log.last;
	send_put(1);
	(void)turn_without_disk();
	ck_assert_uint_eq(h->log.last, last + 2);
	for (int i = 0; i < 5; i++)
		turn(&server);
	ck_assert_uint_eq(h->log.last, last + 2);
	wall_ms = time_of(&server).wall_ms;
	ck_assert_uint_le(h->state.applied_stamp + h->clock.offset, wall_ms);
	ck_assert_uint_ge(
	    h->state.applied_stamp + h->clock.offset, wall_ms - 1000);
	ck_assert_uint_le(h->state.applied_stamp, wall_ms - 3599000);
	ck_assert_uint_eq(call_with_number("lease.show", 1).error.len, 1);
}
END_TEST

START_TEST(test_long_log_repeats_the_clock_record)
{
	struct host *h = server.host;
	const uint64_t offset = h->clock.offset;
	const uint64_t noted = h->replicate.clock_note_index;

	for (int n = 0; n < 400 && h->replicate.clock_note_index == noted;
	     n++) {
		for (int i = 0; i < 100; i++)
			send_put(1);
		for (int i = 0; i < 3; i++)
			turn(&server);
	}
	ck_assert_uint_gt(h->replicate.clock_note_index, noted + 32768);
	ck_assert_uint_le(h->replicate.clock_note_index, noted + 33000);
	ck_assert_uint_ge(h->applied, h->replicate.clock_note_index);
	ck_assert_uint_eq(h->clock.offset, offset);
}
END_TEST

/* The record of the clock takes effect only when it is applied. */
START_TEST(test_slow_commit_gets_only_one_clock_record)
{
	struct host *h = server.host;
	uint64_t last;

	server.now_ns += UINT64_C(3600) * 1000000000;
	last = h->log.last;
	send_put(1);
	for (int i = 0; i < 50; i++) {
		server.now_ns += 100 * MS_NS;
		(void)turn_without_disk();
	}
	ck_assert_uint_eq(h->log.last, last + 2);
}
END_TEST

static bool
ignore_name(void *ctx, struct mp_span name)
{
	(void)ctx, (void)name;
	return false;
}

/*
 * Other servers may have granted a lease that a follower does not know yet.  A
 * leader knows all leases, even if a client chose the ID.
 */
START_TEST(test_leader_knows_that_a_lease_does_not_exist)
{
	(void)call_with_number("lease.grant", 10000);
	ck_assert_int_eq(
	    host_lease_holds(server.host, 1, ignore_name, NULL), 0);
	ck_assert_int_eq(
	    host_lease_holds(server.host, 4711, ignore_name, NULL), -ENOENT);
}
END_TEST

/*
 * Waiting long polls do not prevent the server from reading other requests, and
 * one user cannot take all places for polls.
 */
START_TEST(test_long_polls_do_not_block_other_clients)
{
	struct frame f;
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_request(&b, 7, "watch.next");
	mp_put_array(&b, 2);
	mp_put_str(&b, "k");
	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "since", 0);
	mp_put_kv_u64(&b, "wait", 60000);
	ck_assert_int_eq(frame_parse(b.data, b.len, &f), 0);
	for (int i = 0; i < HOST_POLLS_MAX / 32 * 31 + 10; i++)
		host_client_request(server.host, 2, &f, false);
	ck_assert_uint_eq(
	    host_count_polls(server.host), HOST_POLLS_MAX / 32 * 31);
	host_client_request(server.host, 3, &f, false);
	mp_buf_release(&b);
	ck_assert_uint_gt(
	    host_count_polls(server.host), HOST_POLLS_MAX / 32 * 31);
	ck_assert_uint_eq(host_pause(server.host), 0);
	host_client_gone(server.host, 2);
	ck_assert_uint_eq(host_count_polls(server.host), 1);
	host_client_gone(server.host, 3);
	ck_assert_uint_eq(host_count_polls(server.host), 0);
}
END_TEST

START_TEST(test_long_polls_end_if_the_client_cannot_read)
{
	struct frame f;
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_request(&b, 7, "watch.next");
	mp_put_array(&b, 2);
	mp_put_str(&b, "k");
	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "since", 0);
	mp_put_kv_u64(&b, "wait", 60000);
	ck_assert_int_eq(frame_parse(b.data, b.len, &f), 0);
	host_client_request(server.host, 2, &f, HOST_FOREIGN);
	host_client_request(server.host, 3, &f, 0);
	mp_buf_release(&b);
	host_client_ended(server.host, 2, true);
	ck_assert_uint_eq(host_count_polls(server.host), 2);
	host_client_ended(server.host, 3, true);
	ck_assert_uint_eq(host_count_polls(server.host), 1);
	host_client_ended(server.host, 2, false);
	ck_assert_uint_eq(host_count_polls(server.host), 0);
}
END_TEST

/*
 * Make more changes than queries scan in a few turns, with few revisions.  The
 * prefix "quiet" gets so many keys that its polls must scan the history.
 */
static void
change_many(void)
{
	struct mp_buf b;

	for (int i = 0; i < 150; i++) {
		mp_buf_init(&b);
		frame_put_request(&b, 7, "append");
		mp_put_array(&b, 2);
		mp_put_str(&b, i == 0 ? "quiet" : "topic");
		mp_put_array(&b, KV_APPEND_VALUES_MAX);
		for (int k = 0; k < KV_APPEND_VALUES_MAX; k++)
			mp_put_str(&b, "");
		send_request(&b);
		turn(&server);
	}
}

/* Request the next change of a key, or of "quiet", after a revision. */
static void
wait_for_change(const char *key, uint64_t since)
{
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_request(&b, 8, "watch.next");
	mp_put_array(&b, 2);
	mp_put_str(&b, key);
	mp_put_map(&b, 3);
	mp_put_kv_bool(&b, "prefix", strcmp(key, "quiet") == 0);
	mp_put_kv_u64(&b, "since", since);
	mp_put_kv_u64(&b, "wait", 60000);
	send_request(&b);
}

/* Return true if the last reply contains this text. */
static bool
reply_has(const char *text)
{
	return memmem(server.reply.data, server.reply.len, text,
		   strlen(text)) != NULL;
}

/*
 * An answer that exceeds the output limit would close the connection, and the
 * client would repeat the request.  The answer cannot be split, because it must
 * have all changes of a revision.
 */
START_TEST(test_answer_over_the_output_limit_is_an_error)
{
	uint64_t before;

	send_put_to("lamp", LARGE);
	turn(&server);
	server.host->opt.client_output_max = LARGE;
	before = server.replies;
	wait_for_change("lamp", 0);
	turn(&server);
	ck_assert_uint_eq(server.replies, before + 1);
	ck_assert(reply_has("TOO_LARGE"));
	server.host->opt.client_output_max = 2 * LARGE;
	wait_for_change("lamp", 0);
	turn(&server);
	ck_assert(reply_has("events") && server.reply.len > LARGE);
}
END_TEST

/*
 * {"put": {"key": "12345678", "value": ...}}
 */
static void
put_operation(struct mp_buf *b, size_t key_len, size_t value_len)
{
	static const uint8_t bytes[16];

	mp_put_map(b, 1);
	mp_put_str(b, "put");
	mp_put_map(b, 2);
	mp_put_kv_bin(b, "key", bytes, key_len);
	mp_put_kv_bin(b, "value", bytes, value_len);
}

enum way { PUT, INCR, APPEND, TXN, TXN_ELSE, TXN_WITHIN, WAYS };

static void
write_by(enum way way, size_t key_len, size_t value_len)
{
	static const char *const methods[] = {
	    "put", "incr", "append", "txn", "txn", "txn"};
	static const uint8_t bytes[16];
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_request(&b, 7, methods[way]);
	mp_put_array(&b, way < TXN ? 2 : 1);
	if (way < TXN)
		mp_put_bin(&b, bytes, way == APPEND ? key_len - 22 : key_len);
	if (way == INCR)
		mp_put_u64(&b, 1);
	if (way == APPEND)
		mp_put_array(&b, 1);
	if (way == PUT || way == APPEND)
		mp_put_bin(&b, bytes, value_len);
	for (int nested = way == TXN_WITHIN; way >= TXN && nested >= 0;
	     nested--) {
		mp_put_map(&b, 1);
		mp_put_str(&b, way == TXN_ELSE ? "else" : "then");
		mp_put_array(&b, 1);
		if (nested == 0)
			put_operation(&b, key_len, value_len);
		else {
			mp_put_map(&b, 1);
			mp_put_str(&b, "txn");
		}
	}
	send_request(&b);
	turn(&server);
}

/* The limits apply even if the store itself would accept more. */
START_TEST(test_key_and_value_limits_apply_to_every_write)
{
	enum way way = (enum way)_i;

	server.host->opt.key_len_max = way == APPEND ? 30 : 8;
	server.host->opt.value_len_max = 8;
	write_by(way, server.host->opt.key_len_max, 8);
	ck_assert(!reply_has("TOO_LARGE"));
	write_by(way, server.host->opt.key_len_max + 1, 8);
	ck_assert(reply_has("TOO_LARGE: key too long"));
	if (way == INCR)
		return;
	write_by(way, server.host->opt.key_len_max, 9);
	ck_assert(
	    reply_has("TOO_LARGE: value too long: 9 bytes, the limit is 8"));
}
END_TEST

static void
put_by_txn(const char *key)
{
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_request(&b, 7, "txn");
	mp_put_array(&b, 1);
	mp_put_map(&b, 1);
	mp_put_str(&b, "then");
	mp_put_array(&b, 1);
	mp_put_map(&b, 1);
	mp_put_str(&b, "put");
	mp_put_map(&b, 2);
	mp_put_kv_str(&b, "key", key);
	mp_put_kv_str(&b, "value", "longer than 8");
	send_request(&b);
	turn(&server);
}

/* The names of groups and topics have their own limit. */
START_TEST(test_internal_keys_may_exceed_the_limits)
{
	server.host->opt.key_len_max = 8;
	send_put_to("raftkit/groups/2", 1);
	turn(&server);
	ck_assert(reply_has("DENIED"));
	send_put_to("raftkits/groups/2", 1);
	turn(&server);
	ck_assert(reply_has("TOO_LARGE"));
	/* The cluster writes its own keys in this way. */
	server.host->opt.value_len_max = 8;
	put_by_txn("raftkit/groups/3");
	ck_assert(!reply_has("TOO_LARGE"));
	put_by_txn("raftkits/groups/3");
	ck_assert(reply_has("TOO_LARGE"));
}
END_TEST

/*
 * Processes of a server, and other servers on their behalf, write records that
 * clients must not write.
 */
START_TEST(test_clients_cannot_write_internal_records)
{
	struct mp_buf b;
	struct frame f;

	for (int i = 0; i < 2; i++) {
		mp_buf_init(&b);
		frame_put_request(&b, 7, "put");
		mp_put_array(&b, 2);
		mp_put_str(&b, "raftkit/topics/t");
		mp_put_str(&b, "0 0 1=2");
		ck_assert_int_eq(frame_parse(b.data, b.len, &f), 0);
		host_client_request(
		    server.host, 1, &f, i == 0 ? 0 : HOST_SERVER);
		mp_buf_release(&b);
		turn(&server);
		ck_assert_int_eq(reply_has("DENIED"), i == 0);
	}
}
END_TEST

/* A check of a limit must see the same field as the state machine. */
START_TEST(test_write_with_a_repeated_field_is_refused)
{
	static const char *const params[] = {
	    "[{'then':[],'then':[{'put':{'key':'a','value':''}}]}]",
	    "[{'else':[{'txn':{'then':[],`then`:[]}}]}]",
	    "[{'then':[{'put':{'key':'a','value':'','key':'b'}}]}]",
	    "[{'if':[{'lock':'a','lock':'b','token':1}]}]",
	};
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_request(&b, 7, "txn");
	kvtext_pack(&b, params[_i]);
	send_request(&b);
	turn(&server);
	ck_assert(reply_has("is given twice"));
}
END_TEST

/*
 * A poll gets an answer even if other requests scan the history for a long
 * time.
 */
START_TEST(test_poll_is_answered_while_other_requests_scan)
{
	struct mp_buf b;
	uint64_t before;

	change_many();
	wait_for_change("lamp", 150);
	turn(&server);
	mp_buf_init(&b);
	frame_put_request(&b, 9, "list");
	mp_put_array(&b, 2);
	mp_put_str(&b, "");
	mp_put_map(&b, 1);
	mp_put_kv_u64(&b, "rev", 1);
	send_request(&b);
	send_put_to("lamp", 1);
	before = server.replies;
	turn(&server);
	ck_assert_uint_eq(server.replies, before + 2);
	ck_assert(reply_has("events") && reply_has("lamp"));
}
END_TEST

/*
 * One poll scans the whole history, while the change that the other poll waits
 * for is about to be deleted from it.
 */
START_TEST(test_poll_keeps_its_change_while_another_poll_scans)
{
	uint64_t before;

	change_many();
	put_large();
	wait_for_change("lamp", 150 + LARGE_KEYS);
	turn(&server);
	wait_for_change("quiet", 1);
	send_put_to("lamp", 1);
	send_delete_large();
	send_put_to("other", 1);
	before = server.replies;
	turn(&server);
	ck_assert_uint_eq(server.replies, before + 4);
	ck_assert(!reply_has("COMPACTED"));
}
END_TEST

/* The changes arrive one per turn, while other requests scan the history. */
START_TEST(test_delayed_poll_returns_all_changes)
{
	change_many();
	wait_for_change("lamp", 150);
	turn(&server);
	wait_for_change("quiet", 1);
	send_put_to("lamp", 2000);
	(void)turn_without_disk();
	send_put_to("lamp", 1);
	for (int i = 0; i < 2; i++) {
		ck_assert(!reply_has("events"));
		run_one_job(JOB_WRITE);
		(void)turn_without_disk();
	}
	ck_assert(reply_has("events") && reply_has("lamp"));
	ck_assert_uint_gt(server.reply.len, 2000);
}
END_TEST

/* Get k with a maximum age of 50 ms. */
static void
send_bounded_get(void)
{
	struct frame f;
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_request(&b, 7, "get");
	mp_put_array(&b, 2);
	mp_put_str(&b, "k");
	mp_put_map(&b, 2);
	mp_put_kv_str(&b, "read", "stale");
	mp_put_kv_u64(&b, "max_stale", 50);
	ck_assert_int_eq(frame_parse(b.data, b.len, &f), 0);
	host_client_request(server.host, 1, &f, false);
	mp_buf_release(&b);
}

/* The age of a value includes the time between two turns. */
START_TEST(test_age_of_a_read_includes_the_waiting_time)
{
	struct host *h = server.host;
	uint64_t before;

	send_bounded_get();
	turn(&server);
	turn(&server);
	h->dispatch.fresh_ns = server.host->now.mono_ns;
	before = h->dispatch.fresh_ns;
	send_bounded_get();
	(void)turn_without_disk();
	ck_assert_uint_eq(h->dispatch.fresh_ns, before); /* recent enough */
	send_bounded_get();
	server.now_ns += UINT64_C(400000000);
	(void)turn_without_disk();
	turn(&server);
	/* The server asked the leader. */
	ck_assert_uint_gt(h->dispatch.fresh_ns, before);
}
END_TEST

/*
 * A change failed if an entry of another leader replaced its entry, even if a
 * later configuration is committed.
 */
START_TEST(test_replaced_change_is_reported_as_unknown)
{
	struct raft_msg m = {.type = RAFT_HEARTBEAT, .term = 1};
	struct host *h;

	m.u.heartbeat.commit = 1;
	for (int replaced = 0; replaced < 2; replaced++) {
		struct request *r;
		uint64_t before;

		start_with_three_members();
		send_entry(1);
		turn(&server);
		send_message(&m);
		turn(&server);
		h = server.host;
		ck_assert_uint_eq(h->commit, 1);
		h->group.config[0].index = 1;
		r = request_new(&server.host->requests.pool);
		r->client = 1;
		r->msgid = 7;
		r->kind = REQUEST_CHANGE;
		request_move(h, r, REQUEST_WAITING);
		request_move(h, r, REQUEST_CHANGING);
		h->group.change.request = r;
		h->group.change.index = 1;
		h->group.change.term = 1 + (uint64_t)replaced;
		before = server.replies;
		turn(&server);
		ck_assert_uint_eq(server.replies, before + 1);
		ck_assert_int_eq(memmem(server.reply.data, server.reply.len,
				     "UNKNOWN", 7) != NULL,
		    replaced);
	}
}
END_TEST

/* A replaced entry also replaces its configuration. */
START_TEST(test_follower_connects_to_members_of_a_replacing_change)
{
	start_with_three_members();
	turn(&server);
	send_learner(2, 1, 4);
	turn(&server);
	ck_assert_ptr_nonnull(host_peer(server.host, 4));
	ck_assert_ptr_null(host_peer(server.host, 5));
	send_learner(3, 2, 5);
	turn(&server);
	ck_assert_ptr_nonnull(host_peer(server.host, 5));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("host");
	TCase *t = tcase_create("host");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_set_timeout(t, 60);
	tcase_add_test(t, test_records_of_a_turn_may_exceed_a_batch);
	tcase_add_test(t, test_time_to_apply_entries_per_turn_is_limited);
	tcase_add_loop_test(t, test_large_batch_is_answered_in_parts, 0, 2);
	tcase_add_test(t, test_large_delete_loses_no_event_of_a_watcher);
	tcase_add_test(
	    t, test_batch_over_the_uncommitted_limit_is_accepted_in_part);
	tcase_add_test(t, test_write_without_disk_space_is_retried);
	tcase_add_test(t, test_member_stays_known_until_its_removal_commits);
	tcase_add_test(t, test_restart_keeps_the_longer_promise);
	tcase_add_test(t, test_catchup_data_of_former_members_is_freed);
	tcase_add_test(t, test_removed_member_loses_its_link);
	tcase_add_test(t, test_received_snapshot_deletes_archived_files);
	tcase_add_test(t, test_server_responds_while_it_loads_a_snapshot);
	tcase_add_test(t, test_received_snapshot_waits_for_a_running_one);
	tcase_add_test(t, test_no_snapshot_begins_while_one_is_loaded);
	tcase_add_test(t, test_log_truncation_overtakes_a_blocked_write);
	tcase_add_test(t, test_log_truncation_overtakes_an_earlier_one);
	tcase_add_test(t, test_full_disk_truncates_log_at_the_newest_snapshot);
	tcase_add_test(
	    t, test_full_disk_replaces_small_entries_with_a_snapshot);
	tcase_add_test(t, test_unusable_snapshot_is_deleted_for_the_next_one);
	tcase_add_test(t, test_space_check_waits_for_a_retried_snapshot);
	tcase_add_test(t, test_status_shows_the_progress_of_a_snapshot);
	tcase_add_test(t, test_old_snapshot_loses_its_name_before_the_answer);
	tcase_add_test(t, test_snapshot_starts_before_the_disk_is_full);
	tcase_add_test(t, test_store_larger_than_the_free_space_is_saved);
	tcase_add_test(t, test_short_log_causes_no_early_snapshot);
	tcase_add_test(t, test_disabled_snapshots_never_start);
	tcase_add_test(t, test_write_waits_while_a_snapshot_needs_the_space);
	tcase_add_test(t, test_delayed_repair_does_not_spin);
	tcase_add_test(t, test_repair_waits_for_space);
	tcase_add_test(t, test_start_continues_a_repair);
	tcase_add_test(t, test_quarantine_of_an_old_directory_continues);
	tcase_add_test(t, test_doubt_ends_after_the_hello_of_a_majority);
	tcase_add_test(t, test_doubt_lasts_until_the_current_revision_is_known);
	tcase_add_test(t, test_new_directory_is_recognised_by_its_uuid);
	tcase_add_test(
	    t, test_old_copy_of_a_single_server_restarts_without_log);
	tcase_add_test(t, test_only_the_target_of_a_move_can_be_its_new_member);
	tcase_add_test(t, test_crash_while_moving_the_log_away_is_harmless);
	tcase_add_test(t, test_copy_of_a_running_single_server_is_recognised);
	tcase_add_loop_test(
	    t, test_old_copy_is_recognised_without_its_uuid, 0, 2);
	tcase_add_test(t, test_unrelated_server_does_not_stop_a_single_server);
	tcase_add_test(t, test_only_voter_keeps_its_log_if_a_learner_has_more);
	tcase_add_loop_test(
	    t, test_old_copy_discards_its_log_when_a_leader_appears, 0, 6);
	tcase_add_test(t, test_unknown_server_does_not_stop_a_majority);
	tcase_add_test(t, test_a_removed_server_neither_votes_nor_campaigns);
	tcase_add_test(t, test_a_removed_server_keeps_its_links_for_a_while);
	tcase_add_test(t, test_a_removed_server_waits_for_late_forwards);
	tcase_add_test(t, test_paused_leader_ignores_earlier_responses);
	tcase_add_test(t, test_new_address_is_accepted_only_from_the_member);
	tcase_add_test(t, test_full_follower_truncates_only_durable_entries);
	tcase_add_test(
	    t, test_follower_refuses_entries_while_a_snapshot_needs_space);
	tcase_add_test(t, test_each_start_without_state_is_logged);
	tcase_add_test(t, test_new_server_refuses_a_hello_that_seeks_a_member);
	tcase_add_test(t, test_leader_updates_the_address_of_a_member);
	tcase_add_test(t, test_leader_notices_a_later_move_of_a_member);
	tcase_add_test(t, test_disconnected_member_keeps_its_match_index);
	tcase_add_test(t, test_crashed_member_does_not_count);
	tcase_add_test(t, test_member_without_progress_is_not_in_sync);
	tcase_add_test(
	    t, test_old_entries_stay_cached_while_a_member_lacks_them);
	tcase_add_test(t, test_a_learner_catches_up_under_load);
	tcase_add_loop_test(t, test_stuck_learner_is_not_promoted, 0, 2);
	tcase_add_test(t, test_single_server_updates_its_own_address);
	tcase_add_test(t, test_job_confirms_only_the_term_it_wrote);
	tcase_add_test(t, test_clock_jump_expires_no_lease);
	tcase_add_test(t, test_clock_record_precedes_the_next_write);
	tcase_add_test(t, test_long_log_repeats_the_clock_record);
	tcase_add_test(t, test_slow_commit_gets_only_one_clock_record);
	tcase_add_test(t, test_leader_knows_that_a_lease_does_not_exist);
	tcase_add_test(t, test_long_polls_do_not_block_other_clients);
	tcase_add_test(t, test_long_polls_end_if_the_client_cannot_read);
	tcase_add_test(t, test_answer_over_the_output_limit_is_an_error);
	tcase_add_test(t, test_internal_keys_may_exceed_the_limits);
	tcase_add_test(t, test_clients_cannot_write_internal_records);
	tcase_add_loop_test(
	    t, test_write_with_a_repeated_field_is_refused, 0, 4);
	tcase_add_loop_test(
	    t, test_key_and_value_limits_apply_to_every_write, 0, WAYS);
	tcase_add_test(t, test_poll_is_answered_while_other_requests_scan);
	tcase_add_test(t, test_poll_keeps_its_change_while_another_poll_scans);
	tcase_add_test(t, test_delayed_poll_returns_all_changes);
	tcase_add_test(t, test_age_of_a_read_includes_the_waiting_time);
	tcase_add_test(t, test_replaced_change_is_reported_as_unknown);
	tcase_add_test(
	    t, test_follower_connects_to_members_of_a_replacing_change);
	tcase_add_test(t, test_slow_leader_stays_if_no_voter_is_faster);
	tcase_add_loop_test(t, test_slow_leader_yields_to_a_faster_voter, 0, 2);
	tcase_add_loop_test(t, test_slow_voter_is_not_preferred, 0, 2);
	tcase_add_test(t, test_voter_is_preferred_again_after_a_pause);
	tcase_add_loop_test(
	    t, test_leader_tries_unless_a_trial_explains_the_delay, 0, 7);
	tcase_add_test(t, test_busy_cluster_tries_again_after_an_hour);
	tcase_add_loop_test(
	    t, test_other_group_follows_the_trial_of_its_server, 0, 2);
	tcase_add_test(t, test_follower_is_unfit_only_by_its_own_report);
	tcase_add_test(t, test_leader_with_a_hung_disk_steps_down);
	tcase_add_test(t, test_slowly_read_piece_of_a_snapshot_is_sent);
	tcase_add_test(t, test_add_waits_for_a_slow_handshake);
	suite_add_tcase(s, t);
	return run_suite(s);
}
