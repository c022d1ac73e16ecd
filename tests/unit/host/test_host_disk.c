/*
 * test_host_disk.c - a server's log and snapshots, on a disk that is full,
 * slow or damaged.
 */
#include "tests/unit/host/hosthelp.h"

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

int
main(void)
{
	Suite *s = suite_create("host_disk");
	TCase *t = tcase_create("host_disk");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_set_timeout(t, 60);
	tcase_add_test(t, test_write_without_disk_space_is_retried);
	tcase_add_test(t, test_received_snapshot_deletes_archived_files);
	tcase_add_test(t, test_server_responds_while_it_loads_a_snapshot);
	tcase_add_test(t, test_received_snapshot_waits_for_a_running_one);
	tcase_add_test(t, test_no_snapshot_begins_while_one_is_loaded);
	tcase_add_test(t, test_log_truncation_overtakes_a_blocked_write);
	tcase_add_test(t, test_full_disk_truncates_log_at_the_newest_snapshot);
	tcase_add_test(
	    t, test_full_disk_replaces_small_entries_with_a_snapshot);
	tcase_add_test(t, test_status_shows_the_progress_of_a_snapshot);
	tcase_add_test(t, test_old_snapshot_loses_its_name_before_the_answer);
	tcase_add_test(t, test_snapshot_starts_before_the_disk_is_full);
	tcase_add_test(t, test_store_larger_than_the_free_space_is_saved);
	tcase_add_test(t, test_short_log_causes_no_early_snapshot);
	tcase_add_test(t, test_disabled_snapshots_never_start);
	tcase_add_test(t, test_write_waits_while_a_snapshot_needs_the_space);
	tcase_add_test(t, test_unusable_snapshot_is_deleted_for_the_next_one);
	tcase_add_test(t, test_space_check_waits_for_a_retried_snapshot);
	tcase_add_test(t, test_log_truncation_overtakes_an_earlier_one);
	tcase_add_test(t, test_records_of_a_turn_may_exceed_a_batch);
	tcase_add_test(t, test_delayed_repair_does_not_spin);
	tcase_add_test(t, test_repair_waits_for_space);
	tcase_add_test(t, test_start_continues_a_repair);
	tcase_add_test(t, test_full_follower_truncates_only_durable_entries);
	tcase_add_test(
	    t, test_follower_refuses_entries_while_a_snapshot_needs_space);
	tcase_add_test(t, test_job_confirms_only_the_term_it_wrote);
	suite_add_tcase(s, t);
	return run_suite(s);
}
