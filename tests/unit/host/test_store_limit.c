/*
 * test_store_limit.c - the size limit of the store.
 */
#include <check.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/base/time_units.h"
#include "raftd/host/base/base.h"
#include "raftd/host/disk/store_limit.h"
#include "raftd/host/report/health.h"
#include "tests/common/suite.h"
#include "tests/crash/memserver.h"

#define LIMIT (1u << 20)
#define VALUE 100000u

static struct memdisk *mem;
static struct server server;

static void
setup(void)
{
	struct errtext et = {""};

	mem = mem_new();
	ck_assert_msg(server_open(&server, mem, &et) == 0, "%s", et.text);
	ck_assert(becomes_leader(&server));
	server.host->opt.store_max = LIMIT;
}

static void
teardown(void)
{
	server_close(&server);
	mem_free(mem);
}

/* Send the request in b and release b.  Return true if the store is full. */
static bool
is_refused(struct mp_buf *b)
{
	uint64_t before = server.replies;
	struct frame f;

	ck_assert_int_eq(frame_parse(b->data, b->len, &f), 0);
	host_client_request(server.host, 1, &f, false);
	mp_buf_release(b);
	for (int i = 0; i < 1000 && server.replies == before; i++)
		turn(&server);
	ck_assert_uint_eq(server.replies, before + 1);
	return memmem(server.reply.data, server.reply.len, "NOSPACE", 7) !=
	       NULL;
}

static void
begin_request(struct mp_buf *b, const char *method, uint32_t count)
{
	mp_buf_init(b);
	frame_put_request(b, 7, method);
	mp_put_array(b, count);
}

static bool
put_is_refused(unsigned key)
{
	static const uint8_t value[VALUE];
	char name[16];
	struct mp_buf b;

	(void)snprintf(name, sizeof(name), "%u", key);
	begin_request(&b, "put", 2);
	mp_put_str(&b, name);
	mp_put_bin(&b, value, sizeof(value));
	return is_refused(&b);
}

static bool
delete_is_refused(const char *key)
{
	struct mp_buf b;

	begin_request(&b, "delete", 1);
	mp_put_str(&b, key);
	return is_refused(&b);
}

/*
 * Run {"then": [{OPERATION: {"key": KEY, ...}}]}, nested in this number of
 * other transactions.
 */
static bool
txn_is_refused(const char *operation, const char *key, unsigned depth)
{
	bool puts = strcmp(operation, "put") == 0;
	struct mp_buf b;

	begin_request(&b, "txn", 1);
	for (unsigned i = 0; i <= depth; i++) {
		mp_put_map(&b, 1);
		mp_put_str(&b, "then");
		mp_put_array(&b, 1);
		mp_put_map(&b, 1);
		mp_put_str(&b, i < depth ? "txn" : operation);
	}
	mp_put_map(&b, 1 + puts);
	mp_put_kv_str(&b, "key", key);
	if (puts)
		mp_put_kv_str(&b, "value", "v");
	return is_refused(&b);
}

/* Put keys until the store is full.  Return their number. */
static unsigned
fill(void)
{
	unsigned keys = 0;

	while (keys < 100 && !put_is_refused(keys))
		keys++;
	return keys;
}

START_TEST(test_full_store_accepts_only_deletes)
{
	unsigned keys;

	keys = fill();
	ck_assert_uint_ge(keys, LIMIT / (VALUE + 200));
	ck_assert_uint_le(keys, LIMIT / VALUE + 1);
	ck_assert(put_is_refused(0));
	for (unsigned depth = 0; depth < 3; depth++) {
		ck_assert(txn_is_refused("put", "small", depth));
		ck_assert(!txn_is_refused("get", "0", depth));
	}
	ck_assert(!txn_is_refused("del", "0", 0));
	ck_assert(!delete_is_refused("1"));
	ck_assert(!put_is_refused(0));
}
END_TEST

/* Send a put, but do not wait for its response. */
static void
send_put(unsigned key, size_t value_len)
{
	static const uint8_t value[VALUE];
	char name[16];
	struct frame f;
	struct mp_buf b;

	(void)snprintf(name, sizeof(name), "%u", key);
	begin_request(&b, "put", 2);
	mp_put_str(&b, name);
	mp_put_bin(&b, value, value_len);
	ck_assert_int_eq(frame_parse(b.data, b.len, &f), 0);
	host_client_request(server.host, 1, &f, false);
	mp_buf_release(&b);
}

/* The limit includes waiting writes, because all of them may be applied. */
START_TEST(test_waiting_writes_count_toward_the_limit)
{
	const struct host *h = server.host;
	uint64_t before;

	/* A single turn accepts as much data as the limit allows in total. */
	for (unsigned i = 100; i < 107; i++)
		ck_assert(!put_is_refused(i));
	before = server.replies;
	for (unsigned i = 0; i < 30; i++)
		send_put(i, VALUE);
	for (int i = 0; i < 1000 && server.replies < before + 30; i++)
		turn(&server);
	ck_assert_uint_eq(server.replies, before + 30);
	ck_assert_uint_gt(h->ops->used(h->fsm), LIMIT / 2);
	ck_assert_uint_le(h->ops->used(h->fsm), LIMIT + VALUE + 200);
}
END_TEST

/* A large batch is applied in several turns, and more writes arrive. */
START_TEST(test_committed_writes_count_toward_the_limit)
{
	struct host *h = server.host;
	const uint64_t before = server.replies;
	struct job *j;

	for (unsigned i = 0; i < 900; i++)
		send_put(i, 1000);
	(void)host_turn(h, time_of(&server));
	while ((j = STAILQ_FIRST(&server.jobs)) != NULL) {
		STAILQ_REMOVE_HEAD(&server.jobs, link);
		job_run(host_wal(h), &j, 1);
		host_stored(h, j);
	}
	(void)host_turn(h, time_of(&server));
	ck_assert_uint_gt(h->commit, h->applied + 500);
	for (unsigned i = 900; i < 1800; i++)
		send_put(i, 1000);
	for (int i = 0; i < 1000 && server.replies < before + 1800; i++)
		turn(&server);
	ck_assert_uint_eq(server.replies, before + 1800);
	ck_assert_uint_le(h->ops->used(h->fsm), LIMIT + LIMIT / 8);
}
END_TEST

START_TEST(test_warning_precedes_a_full_store)
{
	struct host_health health;
	unsigned keys = 0;

	for (;;) {
		ck_assert_uint_lt(keys, 100);
		host_health(server.host, &health);
		ck_assert_uint_eq(health.problems, 0);
		if (health.warning != NULL)
			break;
		ck_assert(!put_is_refused(keys++));
	}
	ck_assert_ptr_nonnull(strstr(health.warning, "nearly full"));
	ck_assert(!put_is_refused(keys));
	(void)fill();
	host_health(server.host, &health);
	ck_assert_ptr_null(health.warning);
	ck_assert_uint_eq(health.problems, 1);
	ck_assert_ptr_nonnull(strstr(health.problem[0], "writes are refused"));
}
END_TEST

/* Clients that delete data may need locks and leases. */
START_TEST(test_full_store_still_grants_locks)
{
	struct mp_buf b;

	(void)fill();
	begin_request(&b, "lock", 2);
	mp_put_str(&b, "cleaning");
	mp_put_map(&b, 1);
	mp_put_kv_u64(&b, "ttl", 60000);
	ck_assert(!is_refused(&b));
	begin_request(&b, "lease.grant", 1);
	mp_put_u64(&b, 60000);
	ck_assert(is_refused(&b));
}
END_TEST

static struct fsm_rules
floor_rules(const struct fsm *f)
{
	(void)f;
	return (struct fsm_rules){.level = FSM_LEVEL_FLOOR, .value_max = VALUE};
}

/* Open server 1 of three, as if it had reached the floor. */
static struct host *
open_three(void)
{
	static struct fsm_ops ops;
	struct errtext et = {""};
	struct host *h;

	server_close(&server);
	mem_free(mem);
	mem = mem_new();
	ck_assert_int_eq(server_open_of(&server, mem, 3, &et), 0);
	h = server.host;
	ops = *h->ops;
	ops.rules = floor_rules;
	h->ops = &ops;
	return h;
}

/*
 * Process the hello of a server with this limit.  If room is not 0, the limit
 * is the default of that server.
 */
static void
receive_hello(uint64_t id, uint64_t store_max, uint64_t room)
{
	struct host_hello hello;
	struct mp_buf b;

	host_hello_fill(server.host, id, &hello);
	hello.id = id;
	hello.to = 1;
	hello.store_max = store_max;
	hello.store_is_default = room != 0;
	hello.store_room = room;
	hello.uuid[0] ^= (uint8_t)id;
	(void)snprintf(
	    hello.address, sizeof(hello.address), "peer:%u", (unsigned)id);
	mp_buf_init(&b);
	host_hello_put(&b, &hello);
	ck_assert_int_eq(host_hello_read(mp_span(b.data, b.len), &hello), 0);
	mp_buf_release(&b);
	ck_assert_ptr_null(
	    host_hello_check(server.host, &hello, time_of(&server)));
}

START_TEST(test_smallest_limit_of_a_member_applies)
{
	struct host *h = open_three();
	struct host_hello hello;

	ck_assert_uint_eq(store_limit(h), 0);
	server.host->opt.store_max = LIMIT;
	host_hello_fill(server.host, 2, &hello);
	ck_assert_uint_eq(hello.store_max, LIMIT);
	ck_assert(!hello.store_is_default);
	receive_hello(2, LIMIT / 2, 0);
	receive_hello(3, 0, 0);
	ck_assert_uint_eq(store_limit(h), LIMIT / 2);
}
END_TEST

/* ---- a reload, and the log ----------------------------------------------- */

static unsigned reports[4];   /* messages to each peer */
static unsigned fulls, rooms; /* lines of the log */

static void
count_report(void *ctx, uint64_t peer, const struct piece *p, unsigned count)
{
	(void)ctx, (void)p, (void)count;
	reports[peer]++;
}

static void
count_line(void *ctx, enum host_log_level level, const char *line)
{
	(void)ctx, (void)level;
	fulls += strstr(line, "event=store_full ") != NULL;
	rooms += strstr(line, "event=store_ok ") != NULL;
}

static void
reload_after(uint64_t ns, uint64_t store_max)
{
	server.host->now.mono_ns += ns;
	host_set_store_max(server.host, store_max);
	store_limit_update(server.host);
}

START_TEST(test_only_a_changed_limit_is_reported_to_linked_peers)
{
	struct host *h = open_three();

	receive_hello(2, 0, 0);
	receive_hello(3, 0, 0);
	host_peer(h, 2)->link_up = true;
	h->env.peer_send = count_report;
	reload_after(SECOND_NS, 0);
	ck_assert_uint_eq(reports[2], 0);
	reload_after(1, LIMIT);
	reload_after(1, LIMIT);
	ck_assert_uint_eq(reports[2], 1);
	reload_after(SECOND_NS, LIMIT);
	ck_assert_uint_eq(reports[2], 2);
	ck_assert_uint_eq(reports[3], 0);
}
END_TEST

START_TEST(test_a_store_at_its_limit_is_logged_once)
{
	server.host->env.log = count_line;
	(void)fill();
	for (int i = 0; i < 10; i++) {
		reload_after(SECOND_NS, 2 * LIMIT);
		reload_after(SECOND_NS, LIMIT);
	}
	ck_assert(fulls == 1 && rooms == 0);
	reload_after(6 * SECOND_NS, 2 * LIMIT);
	reload_after(6 * SECOND_NS, 2 * LIMIT);
	ck_assert(fulls == 1 && rooms == 1);
}
END_TEST

/* ---- the default limit --------------------------------------------------- */

static void
open_again(void)
{
	struct errtext et = {""};

	server_close(&server);
	ck_assert_msg(server_open(&server, mem, &et) == 0, "%s", et.text);
	server.host->opt.store_default = LIMIT;
	ck_assert(becomes_leader(&server));
}

START_TEST(test_default_limit_exceeds_the_data_of_older_servers)
{
	const struct host *h = server.host;
	uint64_t limit;
	unsigned key = 0;

	server.host->opt.store_max = 0;
	/* The first release had no limit. */
	while (key < 20 * LIMIT / VALUE)
		ck_assert(!put_is_refused(key++));
	server.host->opt.store_default = LIMIT;
	for (int i = 0; i < 1000 && store_limit(h) == 0; i++)
		turn(&server);
	limit = store_limit(h);
	ck_assert_uint_ge(limit, 24 * LIMIT);
	ck_assert_uint_le(limit, 40 * LIMIT);
	/* The limit is fixed and does not grow with each start. */
	while (key < 40 * LIMIT / VALUE && !put_is_refused(key))
		key++;
	ck_assert_uint_lt(key, 40 * LIMIT / VALUE);
	open_again();
	ck_assert_uint_eq(store_limit(server.host), limit);
	ck_assert(put_is_refused(key));
}
END_TEST

START_TEST(test_members_agree_on_the_default_limit)
{
	struct host *h = open_three();
	struct host_hello hello;

	server.host->opt.store_default = 2 * LIMIT;
	receive_hello(2, LIMIT, 1);
	ck_assert_uint_eq(store_limit(h), LIMIT);
	/* The store of server 3 already had this size. */
	receive_hello(3, 8 * LIMIT, 8 * LIMIT);
	ck_assert_uint_eq(store_limit(h), 8 * LIMIT);
	host_hello_fill(server.host, 2, &hello);
	ck_assert(hello.store_is_default);
	ck_assert_uint_eq(hello.store_max, 8 * LIMIT);
	ck_assert_uint_eq(hello.store_room, 8 * LIMIT);
	/* A limit that an operator has set always applies. */
	receive_hello(2, LIMIT / 2, 0);
	ck_assert_uint_eq(store_limit(h), LIMIT / 2);
}
END_TEST

static bool
batch_is_refused(unsigned producer)
{
	struct mp_buf b;

	begin_request(&b, "stream.append", 4);
	mp_put_str(&b, "t");
	mp_put_u64(&b, 0);
	mp_put_str(&b, "data");
	mp_put_map(&b, 3);
	mp_put_kv_u64(&b, "producer", producer);
	mp_put_kv_u64(&b, "epoch", 0);
	mp_put_kv_u64(&b, "seq", 0);
	return is_refused(&b);
}

START_TEST(test_producers_do_not_fill_the_store)
{
	struct host_options o = server_options("peer:1", 1);
	struct errtext et = {""};
	struct mp_buf b;

	teardown();
	mem = mem_new();
	o.streams = true;
	ck_assert_int_eq(server_open_as(&server, mem, &o, &et), 0);
	ck_assert(becomes_leader(&server));
	begin_request(&b, "stream.create", 2);
	mp_put_str(&b, "t");
	mp_put_array(&b, 1);
	mp_put_u64(&b, 0);
	ck_assert(!is_refused(&b));
	server.host->opt.store_max =
	    2 * server.host->ops->used(server.host->fsm);
	for (unsigned i = 0; i < 500; i++)
		ck_assert(!batch_is_refused(i));
	ck_assert_uint_gt(
	    server.host->ops->used(server.host->fsm), store_limit(server.host));
	ck_assert_int_eq(store_limit_state(server.host), QUOTA_OK);
	server.host->opt.store_max /= 2;
	ck_assert(batch_is_refused(500));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("store_limit");
	TCase *t = tcase_create("store");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_set_timeout(t, 60);
	tcase_add_test(t, test_full_store_accepts_only_deletes);
	tcase_add_test(t, test_waiting_writes_count_toward_the_limit);
	tcase_add_test(t, test_committed_writes_count_toward_the_limit);
	tcase_add_test(t, test_warning_precedes_a_full_store);
	tcase_add_test(t, test_full_store_still_grants_locks);
	tcase_add_test(t, test_smallest_limit_of_a_member_applies);
	tcase_add_test(
	    t, test_only_a_changed_limit_is_reported_to_linked_peers);
	tcase_add_test(t, test_a_store_at_its_limit_is_logged_once);
	tcase_add_test(t, test_default_limit_exceeds_the_data_of_older_servers);
	tcase_add_test(t, test_members_agree_on_the_default_limit);
	tcase_add_test(t, test_producers_do_not_fill_the_store);
	suite_add_tcase(s, t);
	return run_suite(s);
}
