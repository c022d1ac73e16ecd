/*
 * test_retain_log.c - a stream replica notices that it lacks its base or old
 * records, and the leader repairs that.
 */
#include "raftd/host/dispatch/dispatch.h"
#include "raftd/host/records/replica_report.h"
#include "raftd/host/records/retain_log.h"
#include "raftd/host/replicate/replicate.h"
#include "raftd/host/report/health.h"
#include "raftd/server/storage/scrub.h"
#include "tests/common/suite.h"
#include "tests/unit/host/copyhelp.h"
#include "tests/unit/host/requesthelp.h"

#define RECORDS 60

static bool takes_snapshots, searches, copies;
static char events[1 << 16];

static void
store_event(void *ctx, enum host_log_level severity, const char *fields)
{
	const size_t len = strlen(events);

	(void)ctx, (void)severity;
	(void)snprintf(events + len, sizeof(events) - len, "%s\n", fields);
}

static void
pass_seconds(int seconds)
{
	for (int i = 0; i < 10 * seconds; i++)
		turn(&server);
}

static void
setup(void)
{
	copies = true;
}

static void
open_group(void)
{
	struct host_options o = server_options("peer:1", 1);
	struct errtext et = {""};

	o.streams = true;
	o.snapshot_entries = takes_snapshots ? 10 : 0;
	o.wal_segment_size = 256 * 1024; /* too large for other copies */
	o.cache_bytes_max = 4096;
	o.search_deleted_ns = searches ? 2000000000 : 0;
	ck_assert_msg(
	    server_open_as(&server, mem, &o, &et) == 0, "%s", et.text);
	server.host->env.log = store_event;
	if (!copies)
		prevent_copies(server.host);
	events[0] = '\0';
}

/* Free the beginning of the log.  Several snapshots then follow the base. */
static void
start(void)
{
	mem = mem_new();
	takes_snapshots = true;
	open_group();
	ck_assert(becomes_leader(&server));
	pass_seconds(1);
	for (int i = 0; i < 15; i++)
		must(&anyone, "append", "[`scratch`,[`x`]]");
	for (int i = 0; i < RECORDS; i++)
		must(&anyone, "append",
		    format("[`orders`,[`order %d.%900s`]]", i, ""));
	must(&anyone, "stream.delete", "[`scratch`]");
	pass_seconds(6);
	ck_assert_uint_gt(server.host->st.first, 1);
	ck_assert_uint_gt(server.host->records.count, 4);
}

static const struct snap_held *
get_base(void)
{
	const struct snap_held *base = retain_find_base(server.host);

	ck_assert_ptr_nonnull(base);
	return base;
}

static void
delete_base(void)
{
	ck_assert_int_eq(
	    server.disk.ops->unlink(server.disk.ctx, get_base()->file.path), 0);
}

/* Leave the directory as if the leader had sent the second snapshot. */
static void
lose_records(void)
{
	struct identity id = server.host->identity;

	id.kept = get_base()[-1].file.index;
	id.kept_term = get_base()[-1].file.term;
	ck_assert_int_eq(identity_write(&server.disk, &id, NULL), 0);
}

static void
restart(void)
{
	server_close(&server);
	open_group();
}

static bool
has_problem(const char *text)
{
	struct host_health health;

	host_health(server.host, &health);
	for (unsigned i = 0; i < health.problems; i++)
		if (strstr(health.problem[i], text) != NULL)
			return true;
	return false;
}

static void
check_complete(void)
{
	ck_assert(!has_problem("damaged"));
	ck_assert(members_in_sync(server.host, 1));
	must(&anyone, "backup.hold", "[]");
	for (int i = 0; i < RECORDS; i++) {
		must(&anyone, "stream.read", format("[`orders`,0,%d]", i));
		ck_assert(last_reply_has(format("order %d.", i)));
	}
}

START_TEST(test_intact_replica_reports_and_copies_nothing)
{
	start();
	restart();
	pass_seconds(10);
	ck_assert_ptr_null(strstr(events, "_missing"));
	ck_assert_ptr_null(strstr(events, "event=copy"));
	check_complete();
}
END_TEST

START_TEST(test_later_snapshot_does_not_replace_the_base)
{
	copies = false;
	start();
	delete_base();
	restart();
	pass_seconds(10);
	ck_assert_ptr_null(retain_find_base(server.host));
	ck_assert(has_problem("the oldest snapshot is missing"));
	ck_assert_ptr_nonnull(strstr(events, "event=base_missing"));
	ck_assert(members_in_sync(server.host, 1));
}
END_TEST

START_TEST(test_only_server_repairs_its_base)
{
	start();
	delete_base();
	takes_snapshots = _i == 0;
	restart();
	pass_seconds(10);
	ck_assert_ptr_nonnull(strstr(events, "event=complete"));
	check_complete();
}
END_TEST

START_TEST(test_scrub_notices_a_deleted_base)
{
	const struct scrub_result result = {
	    .is_part = _i == 1, .is_snapshots_only = _i == 1};
	uint64_t index;

	start();
	index = get_base()->file.index;
	delete_base();
	host_scrubbed(server.host, &result);
	pass_seconds(10);
	ck_assert_uint_gt(get_base()->file.index, index);
	check_complete();
}
END_TEST

START_TEST(test_repair_waits_for_disk_space)
{
	start();
	delete_base();
	restart();
	host_set_space(server.host, 1500, 1);
	pass_seconds(5);
	ck_assert_ptr_nonnull(strstr(events, "event=copy_failed"));
	ck_assert_ptr_null(strstr(events, "event=copy "));
	host_set_space(server.host, 1u << 30, 1);
	pass_seconds(15);
	check_complete();
}
END_TEST

START_TEST(test_replica_without_old_records_is_not_in_sync)
{
	struct host_health health;

	start();
	lose_records();
	restart();
	ck_assert(replica_lack_of(server.host, 1).records);
	pass_seconds(10);
	host_health(server.host, &health);
	ck_assert(health.ready && !health.in_sync);
	ck_assert(!members_in_sync(server.host, 1));
	ck_assert(!members_caught_up(server.host, 1));
	ck_assert(has_problem("old records are missing"));
	ck_assert_ptr_nonnull(strstr(events, "event=records_missing"));
	/* No server has the records, so the operator gives them up. */
	must(&anyone, "stream.delete", "[`orders`]");
	pass_seconds(1);
	ck_assert(members_in_sync(server.host, 1));
	ck_assert(!has_problem("damaged"));
}
END_TEST

START_TEST(test_replica_with_a_damaged_archive_is_not_in_sync)
{
	struct scrub_result result = {
	    .old = {.left = 1, .last_unreadable = UINT64_MAX}};

	start();
	result.old.problem.problem = "missing";
	host_scrubbed(server.host, &result);
	ck_assert(!members_in_sync(server.host, 1));
	host_scrubbed(server.host, &(struct scrub_result){0});
	ck_assert(members_in_sync(server.host, 1));
}
END_TEST

START_TEST(test_damage_before_a_restart_counts_until_it_is_checked)
{
	start();
	host_recall_damage(server.host);
	ck_assert(has_problem("damaged"));
	ck_assert(!members_in_sync(server.host, 1));
	host_scrubbed(server.host, &(struct scrub_result){.is_part = true});
	check_complete();
}
END_TEST

/* Damage the entries with this text in all files. */
static void
damage(const char *text)
{
	for (unsigned i = 0; i < mem->files; i++) {
		uint8_t *at = mem->file[i].size == 0
				  ? NULL
				  : memmem(mem->file[i].data, mem->file[i].size,
					text, strlen(text));

		if (at != NULL)
			*at ^= 1;
	}
}

static int
read_terms(void *ctx, struct rebuild_options *o)
{
	(void)ctx;
	return host_log_terms(server.host, o);
}

static struct scrub_old
scrub(struct scrub_limit limit)
{
	struct scrub_result result;

	limit.terms = read_terms;
	scrub_check(&server.disk, server.host->group_id, &limit, &result);
	ck_assert_int_eq(result.error, 0);
	host_scrubbed(server.host, &result);
	pass_seconds(1);
	return result.old;
}

/* Archive a deleted record and two others that share its segment. */
static void
archive_deleted_record(void)
{
	mem = mem_new();
	takes_snapshots = false;
	open_group();
	ck_assert(becomes_leader(&server));
	pass_seconds(1);
	must(&anyone, "append", "[`scratch`,[`deleted record`]]");
	must(&anyone, "append", "[`orders`,[`first order`]]");
	must(&anyone, "append", "[`scratch`,[`surrounded record`]]");
	must(&anyone, "append", "[`orders`,[`second order`]]");
	must(&anyone, "stream.delete", "[`scratch`]");
	for (int i = 1; i <= 600; i++) {
		must(&anyone, "append", "[`orders`,[`x`]]");
		if (i % 200 == 0)
			must(&anyone, "snapshot", "[]");
	}
	pass_seconds(6);
}

START_TEST(test_only_damage_in_needed_entries_ends_the_sync)
{
	archive_deleted_record();
	damage("deleted record");
	ck_assert_uint_eq(scrub((struct scrub_limit){0}).left, 1);
	ck_assert(has_problem("damaged"));
	ck_assert(members_in_sync(server.host, 1));
	damage(_i == 0 ? "first order" : "second order");
	ck_assert_uint_eq(scrub((struct scrub_limit){0}).left, 1);
	ck_assert(!members_in_sync(server.host, 1));
	must(&anyone, "stream.delete", "[`orders`]");
	pass_seconds(1);
	ck_assert(members_in_sync(server.host, 1));
}
END_TEST

static int
fetch_nothing(void *ctx, uint32_t group, uint64_t from, uint64_t to,
    struct repair_entries *e, struct errtext *et)
{
	(void)ctx, (void)group, (void)from, (void)to, (void)e;
	return errtext(et, -ENOENT, "no member has the entry");
}

static unsigned checks;

static void
count_check(void *ctx, uint64_t from, uint64_t to)
{
	(void)ctx, (void)from, (void)to;
	checks++;
}

/* The deleted record precedes all others, or is between two of them. */
START_TEST(test_damage_in_deleted_records_heals)
{
	const struct scrub_limit limit = {.fetch = fetch_nothing};
	uint64_t lost;

	archive_deleted_record();
	server.host->env.check_entries = count_check;
	damage(_i == 0 ? "deleted record" : "surrounded record");
	must(&anyone, "backup.hold", "[]");
	lost = scrub(limit).first_lost;
	ck_assert_uint_ge(lost, server.host->st.first);
	pass_seconds(1);
	checks = 0;
	pass_seconds(10);
	ck_assert_uint_gt(server.host->st.first, lost);
	ck_assert_uint_eq(checks, 1);
	ck_assert_uint_eq(scrub(limit).left, 0);
	ck_assert(!has_problem("damaged"));
	ck_assert(members_in_sync(server.host, 1));
	must(&anyone, "stream.read", "[`orders`,0,0]");
	ck_assert(last_reply_has("first order"));
	ck_assert(last_reply_has("second order"));
	must(&anyone, "backup.hold", "[]");
	must(&anyone, "backup.read",
	    format("[%llu,%llu]", (unsigned long long)server.host->st.first,
		(unsigned long long)server.host->applied));
}
END_TEST

/* Leave only the newest snapshot, which ends after the start of wal/. */
static void
lose_older_snapshots(void)
{
	const struct records_state *kept = &server.host->records;

	for (unsigned i = 1; i < kept->count; i++) {
		const char *path = kept->held[i].file.path;

		ck_assert_int_eq(
		    server.disk.ops->unlink(server.disk.ctx, path), 0);
	}
	restart();
	ck_assert(becomes_leader(&server));
	kept = &server.host->records;
	ck_assert_uint_gt(kept->held[0].file.index, kept->log_from);
}

/* The deleted record precedes all others, or is between two of them. */
START_TEST(test_idle_group_heals_with_a_snapshot_inside_wal)
{
	const struct scrub_limit limit = {.fetch = fetch_nothing};
	uint64_t lost;

	archive_deleted_record();
	lose_older_snapshots();
	damage(_i == 0 ? "deleted record" : "surrounded record");
	lost = scrub(limit).first_lost;
	ck_assert_uint_ne(lost, 0);
	pass_seconds(11);
	ck_assert_uint_gt(server.host->st.first, lost);
	ck_assert_uint_eq(scrub(limit).left, 0);
	ck_assert(!has_problem("damaged"));
	restart();
	pass_seconds(6);
	ck_assert(!has_problem("damaged"));
	must(&anyone, "stream.read", "[`orders`,0,0]");
	ck_assert(last_reply_has("first order"));
	ck_assert(last_reply_has("second order"));
}
END_TEST

START_TEST(test_hopeless_repair_leaves_wal_alone)
{
	const struct scrub_limit limit = {.fetch = fetch_nothing};
	uint64_t log_from;

	archive_deleted_record();
	lose_older_snapshots();
	log_from = server.host->records.log_from;
	damage("first order");
	ck_assert_uint_ne(scrub(limit).first_lost, 0);
	pass_seconds(11);
	ck_assert(has_problem("damaged"));
	ck_assert_uint_eq(server.host->records.log_from, log_from);
}
END_TEST

/*
 * A follower of a quiet group applies no entry after its start, and the base
 * cannot pass the last entry that the core regards as applied.
 */
START_TEST(test_core_learns_what_the_start_has_applied)
{
	struct raft_status st;
	uint64_t applied;

	start();
	restart();
	applied = server.host->applied;
	ck_assert_uint_gt(applied, server.host->st.first);
	ck_assert_int_eq(apply_committed(server.host), 0);
	raft_status(server.host->raft, &st);
	ck_assert_uint_eq(st.applied, applied);
}
END_TEST

START_TEST(test_check_of_other_entries_keeps_known_damage)
{
	struct scrub_old old;

	archive_deleted_record();
	damage("first order");
	old = scrub((struct scrub_limit){0});
	old = scrub((struct scrub_limit){.from = server.host->records.log_from,
	    .to = server.host->records.log_from,
	    .segment = old.segment,
	    .last_segment = old.last_segment});
	ck_assert_uint_eq(old.left, 1);
	ck_assert(!members_in_sync(server.host, 1));
}
END_TEST

START_TEST(test_unreadable_identity_fails_the_scrub)
{
	struct scrub_limit limit = {.terms = read_terms};
	struct scrub_result result;

	archive_deleted_record();
	damage("first order");
	(void)scrub(limit);
	ck_assert_int_eq(
	    server.disk.ops->unlink(server.disk.ctx, "identity"), 0);
	scrub_check(&server.disk, server.host->group_id, &limit, &result);
	ck_assert_int_eq(result.error, -ENOENT);
	host_scrubbed(server.host, &result);
	ck_assert(has_problem("'identity' is unreadable"));
	ck_assert(!members_in_sync(server.host, 1));
}
END_TEST

static void
ignore_move(void *ctx)
{
	(void)ctx;
}

START_TEST(test_continued_pass_skips_only_intact_segments)
{
	struct scrub_place place = {0};
	struct scrub_limit limit = {.place = &place, .moved = ignore_move};
	struct scrub_old old;

	archive_deleted_record();
	damage("first order");
	old = scrub(limit);
	ck_assert_uint_eq(old.left, 1);
	ck_assert_uint_gt(place.segment, old.segment + 1);
	ck_assert_uint_eq(scrub(limit).left, 0);
	limit.segment = limit.last_segment = old.segment;
	ck_assert_uint_eq(scrub(limit).left, 1);
}
END_TEST

static void
fill_archive(void)
{
	copies = false;
	start();
	for (int i = 0; i < 300; i++)
		must(&anyone, "append", "[`orders`,[`x`]]");
}

/* Return the name of an archived segment; 0 is the oldest one. */
static struct mem_name *
find_archived(int position)
{
	struct mem_name *name = NULL;

	for (int number = 1, left = position + 1; left > 0; number++) {
		ck_assert_int_lt(number, 20);
		name = mem_find(mem, format("archive/wal/%016x.wal", number));
		left -= name != NULL;
	}
	return name;
}

START_TEST(test_start_notices_a_deleted_segment)
{
	fill_archive();
	restart();
	pass_seconds(1);
	ck_assert(!has_problem("damaged"));
	find_archived(_i)->used = false;
	restart();
	pass_seconds(1);
	ck_assert(has_problem("damaged"));
	ck_assert(!members_in_sync(server.host, 1));
}
END_TEST

static struct scrub_limit requested;
static unsigned requests;

static void
note_request(void *ctx, uint64_t from, uint64_t to)
{
	(void)ctx;
	requested = (struct scrub_limit){.from = from, .to = to};
	requests++;
}

static void
start_watching(void)
{
	searches = true;
	fill_archive();
	searches = false;
	server.host->env.check_entries = note_request;
	requests = 0;
	pass_seconds(10);
}

START_TEST(test_running_server_notices_a_deleted_segment)
{
	struct mem_name *name;

	start_watching();
	name = find_archived(_i);
	name->used = false;
	pass_seconds(12);
	ck_assert(has_problem("damaged"));
	ck_assert(!members_in_sync(server.host, 1));
	ck_assert_uint_eq(scrub(requested).left, 1);
	pass_seconds(20);
	ck_assert_uint_eq(requests, 1);
	name->used = true;
	ck_assert_uint_eq(scrub(requested).left, 0);
	pass_seconds(20);
	ck_assert(!has_problem("damaged"));
}
END_TEST

START_TEST(test_absent_archive_counts_only_after_a_minute)
{
	struct mem_name *dir;

	start_watching();
	dir = mem_find(mem, "archive/wal");
	for (int i = 0; i < 2; i++) {
		dir->used = false;
		pass_seconds(50);
		dir->used = true;
		pass_seconds(10);
	}
	ck_assert_uint_eq(requests, 0);
	dir->used = false;
	pass_seconds(75);
	ck_assert(has_problem("damaged"));
}
END_TEST

/* Run turns until a search is submitted, and take it from the queue. */
static struct job *
hold_search(void)
{
	for (int i = 0; i < 1000; i++) {
		struct job *j;

		server.now_ns += 100000000;
		(void)host_turn(server.host, time_of(&server));
		STAILQ_FOREACH (j, &server.jobs, link)
			if (j->kind == JOB_FIND_MISSING) {
				STAILQ_REMOVE(&server.jobs, j, job, link);
				return j;
			}
		server.now_ns -= 100000000;
		turn(&server);
	}
	return NULL;
}

static void
finish_search(struct job *j)
{
	ck_assert_ptr_nonnull(j);
	ck_assert(job_is_apart(j));
	job_run(host_wal(server.host), &j, 1);
	host_stored(server.host, j);
}

START_TEST(test_single_finding_and_errors_start_no_repair)
{
	struct mem_name *name;
	struct job *j;

	start_watching();
	name = find_archived(1);
	j = hold_search();
	name->used = false;
	finish_search(j);
	name->used = true;
	pass_seconds(10);
	for (int i = 0; i < 4; i++) {
		j = hold_search();
		mem->fail_read = -EIO;
		mem->fail_read_after = 1;
		finish_search(j);
	}
	pass_seconds(10);
	ck_assert_uint_eq(requests, 0);
}
END_TEST

START_TEST(test_slow_archive_delays_only_the_next_search)
{
	struct job *j;

	start_watching();
	j = hold_search();
	must(&anyone, "append", "[`orders`,[`x`]]");
	ck_assert_ptr_null(hold_search());
	finish_search(j);
	ck_assert_ptr_null(hold_search());
	ck_assert_uint_eq(requests, 0);
}
END_TEST

START_TEST(test_quiet_archive_is_searched_rarely)
{
	start_watching();
	pass_seconds(10);
	server.now_ns += UINT64_C(86400000000000);
	finish_search(hold_search());
	ck_assert_ptr_null(hold_search()); /* for 100 seconds */
	server.now_ns += UINT64_C(500000000000);
	finish_search(hold_search());
}
END_TEST

START_TEST(test_quiet_archive_loses_no_segment_unnoticed)
{
	start_watching();
	pass_seconds(10);
	server.now_ns += UINT64_C(86400000000000);
	finish_search(hold_search());
	pass_seconds(1);
	find_archived(1)->used = false;
	server.now_ns += UINT64_C(600000000000);
	pass_seconds(12);
	ck_assert(has_problem("damaged"));
}
END_TEST

START_TEST(test_search_ignores_archiving_and_retention)
{
	uint64_t first, bytes_read;

	start_watching();
	first = server.host->st.first;
	for (int i = 1; i <= 600; i++) {
		must(&anyone, "append", "[`orders`,[`x`]]");
		if (i % 200 == 100)
			must(&anyone, "stream.delete", "[`orders`]");
		if (i % 200 == 150)
			must(&anyone, "compact", "[]");
	}
	pass_seconds(20);
	ck_assert_uint_gt(server.host->st.first, first + 300);
	/* An idle group reads only names. */
	bytes_read = mem->bytes_read;
	finish_search(hold_search());
	pass_seconds(20);
	ck_assert_uint_eq(mem->bytes_read, bytes_read);
	ck_assert_uint_eq(requests, 0);
}
END_TEST

/* Return the index at which the backup begins. */
static uint64_t
hold(const char *params)
{
	uint64_t base;
	struct frame f;
	struct mp_map m;
	struct mp_cur cur;

	must(&anyone, "backup.hold", params);
	ck_assert_int_eq(
	    frame_parse(server.reply.data, server.reply.len, &f), 0);
	cur = mp_cur_span(f.result);
	ck_assert_int_eq(mp_read_mapping(&cur, &m), 0);
	ck_assert_int_eq(mp_get_u64(&m, "base", &base), 0);
	return base;
}

/* Replace all records, and give the server time to free the old ones. */
static void
replace_records(void)
{
	must(&anyone, "stream.delete", "[`orders`]");
	for (int i = 0; i < 40; i++)
		must(&anyone, "append", "[`orders`,[`x`]]");
	pass_seconds(6);
}

START_TEST(test_overlapping_backups_let_the_base_advance)
{
	uint64_t base;

	start();
	base = hold("[{`id`:1}]");
	for (int id = 1; id < 3 * BACKUP_HOLDS_MAX; id++) {
		const uint64_t old = base;

		replace_records();
		base = hold(format("[{`id`:%d}]", id + 1));
		ck_assert_uint_gt(base, old);
		ck_assert_uint_eq(hold(format("[{`id`:%d}]", id)), old);
		ck_assert_uint_eq(server.host->st.first, old + 1);
		hold(format("[{`id`:%d,`release`:true}]", id));
	}
}
END_TEST

START_TEST(test_snapshot_of_a_backup_stays)
{
	uint64_t base;

	start();
	hold("[{`id`:1}]");
	replace_records();
	base = hold("[{`id`:2}]");
	for (int i = 0; i < 15; i++) {
		replace_records();
		hold("[{`id`:1}]");
		ck_assert_uint_eq(hold("[{`id`:2}]"), base);
	}
}
END_TEST

START_TEST(test_backup_from_another_server_holds_the_old_base)
{
	uint64_t base;

	start();
	base = hold("[{`id`:1}]");
	replace_records();
	ck_assert_uint_eq(
	    hold(format("[{`id`:2,`base_max`:%d}]", (int)base)), base);
	hold("[{`id`:1,`release`:true}]");
	pass_seconds(6);
	ck_assert_uint_eq(server.host->st.first, base + 1);
}
END_TEST

/* Loop 0 has no ID, loop 1 finds no free hold, and loop 2 has its own. */
START_TEST(test_hold_lasts_a_minute)
{
	uint64_t base;

	start();
	for (int id = 1; id < BACKUP_HOLDS_MAX && _i == 1; id++)
		hold(format("[{`id`:%d}]", id));
	base = hold(_i == 0 ? "[]" : "[{`id`:100}]");
	for (int id = 0; id < BACKUP_HOLDS_MAX && _i == 1; id++)
		hold(format("[{`id`:%d,`release`:true}]", id));
	replace_records();
	pass_seconds(40);
	ck_assert_uint_eq(server.host->st.first, base + 1);
	pass_seconds(20);
	ck_assert_uint_gt(server.host->st.first, base + 1);
}
END_TEST

START_TEST(test_terms_before_the_base_are_known)
{
	uint64_t first, term;

	start();
	first = server.host->st.first;
	term = raft_term_at(server.host->raft, first);
	ck_assert_uint_eq(raft_term_at(server.host->raft, first - 2), 0);
	ck_assert_uint_eq(retain_term_at(server.host, first - 2), term);
	ck_assert_uint_eq(retain_term_at(server.host, 2), term);
	ck_assert_uint_eq(retain_term_at(server.host, 1), 1);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("retain_log");
	TCase *t = tcase_create("completeness");

	tcase_add_checked_fixture(t, setup, stop_server);
	tcase_set_timeout(t, 120);
	tcase_add_test(t, test_intact_replica_reports_and_copies_nothing);
	tcase_add_test(t, test_later_snapshot_does_not_replace_the_base);
	tcase_add_loop_test(t, test_only_server_repairs_its_base, 0, 2);
	tcase_add_loop_test(t, test_scrub_notices_a_deleted_base, 0, 2);
	tcase_add_test(t, test_repair_waits_for_disk_space);
	tcase_add_test(t, test_replica_without_old_records_is_not_in_sync);
	tcase_add_test(t, test_replica_with_a_damaged_archive_is_not_in_sync);
	tcase_add_loop_test(
	    t, test_only_damage_in_needed_entries_ends_the_sync, 0, 2);
	tcase_add_loop_test(t, test_damage_in_deleted_records_heals, 0, 2);
	tcase_add_loop_test(
	    t, test_idle_group_heals_with_a_snapshot_inside_wal, 0, 2);
	tcase_add_test(t, test_hopeless_repair_leaves_wal_alone);
	tcase_add_test(t, test_core_learns_what_the_start_has_applied);
	tcase_add_test(t, test_unreadable_identity_fails_the_scrub);
	tcase_add_test(t, test_continued_pass_skips_only_intact_segments);
	tcase_add_test(
	    t, test_damage_before_a_restart_counts_until_it_is_checked);
	tcase_add_test(t, test_check_of_other_entries_keeps_known_damage);
	tcase_add_loop_test(t, test_start_notices_a_deleted_segment, 0, 2);
	tcase_add_loop_test(
	    t, test_running_server_notices_a_deleted_segment, 0, 2);
	tcase_add_test(t, test_absent_archive_counts_only_after_a_minute);
	tcase_add_test(t, test_single_finding_and_errors_start_no_repair);
	tcase_add_test(t, test_slow_archive_delays_only_the_next_search);
	tcase_add_test(t, test_quiet_archive_is_searched_rarely);
	tcase_add_test(t, test_quiet_archive_loses_no_segment_unnoticed);
	tcase_add_test(t, test_search_ignores_archiving_and_retention);
	tcase_add_test(t, test_terms_before_the_base_are_known);
	tcase_add_test(t, test_overlapping_backups_let_the_base_advance);
	tcase_add_test(t, test_snapshot_of_a_backup_stays);
	tcase_add_test(t, test_backup_from_another_server_holds_the_old_base);
	tcase_add_loop_test(t, test_hold_lasts_a_minute, 0, 3);
	suite_add_tcase(s, t);
	return run_suite(s);
}
