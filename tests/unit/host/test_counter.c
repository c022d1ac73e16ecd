/*
 * test_counter.c - three hosts replicate a state machine that they do not know.
 *
 * The test uses only the public functions of the host.
 */
#include <check.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "tests/common/suite.h"
#include "tests/crash/memserver.h"
#include "tests/unit/host/counter.h"

#define SERVERS 3
#define STEPS_MAX 2000

static struct node {
	struct server server; /* first, because it is the context of the env */
	struct memdisk *mem;
	bool is_up;
	struct mp_buf outbox; /* the receiver and the bytes of each message */
	unsigned installs;    /* snapshots from a leader */
} node[SERVERS];
static struct fsm_ops counter_ops;
static uint64_t now_ns;

/* ---- the cluster ------------------------------------------------------- */

static const struct fsm_ops *
choose_counter(const struct identity *id)
{
	(void)id;
	return &counter_ops;
}

static void
queue_message(void *ctx, uint64_t peer, const struct piece *p, unsigned count)
{
	struct node *n = ctx;

	mp_put_u64(&n->outbox, peer);
	for (unsigned i = 0; i < count; i++)
		mp_put_raw(&n->outbox, p[i].p, p[i].len);
}

static size_t
get_backlog(void *ctx, uint64_t peer)
{
	(void)ctx;
	return node[peer - 1].is_up ? 0 : SIZE_MAX;
}

static void
count_installs(void *ctx, enum host_log_level level, const char *fields)
{
	struct node *n = ctx;

	ck_assert_msg(level != HOST_ERROR, "%s", fields);
	n->installs += strstr(fields, "event=snapshot_install") != NULL &&
		       strstr(fields, "used=1") != NULL;
}

static uint64_t
id_of(const struct node *n)
{
	return (uint64_t)(n - node) + 1;
}

static void
link_nodes(struct node *from, struct node *to)
{
	struct host *a = from->server.host, *b = to->server.host;
	struct host_hello hello;

	host_hello_fill(a, id_of(to), &hello);
	ck_assert_pstr_eq(
	    host_hello_check(b, &hello, time_of(&to->server)), NULL);
	host_hello_fill(b, id_of(from), &hello);
	ck_assert_pstr_eq(
	    host_hello_check(a, &hello, time_of(&from->server)), NULL);
	host_peer_linked(b, id_of(from), time_of(&to->server));
	host_link_up(a, id_of(to));
}

static void
start_node(struct node *n)
{
	const struct host_env env = {.ctx = n,
	    .choose_machine = choose_counter,
	    .job_submit = env_submit,
	    .peer_send = queue_message,
	    .peer_backlog = get_backlog,
	    .peers_changed = env_peers,
	    .client_send = env_client_send,
	    .clock = env_clock,
	    .log = count_installs,
	    .snapshot_start = env_snapshot,
	    .fatal = env_fatal};
	struct host_options o = server_options("", SERVERS);
	struct server *s = &n->server;
	struct errtext et = {""};

	o.id = id_of(n);
	o.seed = now_ns + o.id;
	o.election_ns = 2000000000;
	memcpy(o.address, o.bootstrap[o.id - 1].address, sizeof(o.address));
	*s = (struct server){.disk = mem_disk(n->mem), .now_ns = now_ns};
	STAILQ_INIT(&s->jobs);
	mp_buf_init(&s->reply);
	mp_buf_init(&n->outbox);
	ck_assert_msg(
	    host_open(&o, &s->disk, &env, time_of(s), &s->host, &et) == 0, "%s",
	    et.text);
	n->is_up = true;
	for (struct node *other = node; other < node + SERVERS; other++) {
		if (other == n || !other->is_up)
			continue;
		link_nodes(n, other);
		link_nodes(other, n);
	}
}

static void
stop_node(struct node *n)
{
	server_close(&n->server);
	mp_buf_release(&n->outbox);
	n->is_up = false;
	for (struct node *other = node; other < node + SERVERS; other++) {
		struct server *s = &other->server;

		if (!other->is_up)
			continue;
		host_link_down(s->host, id_of(n));
		host_peer_gone(s->host, id_of(n), time_of(s));
	}
}

static void
deliver_messages(struct node *n)
{
	struct mp_cur c = mp_cur(n->outbox.data, n->outbox.len);
	struct mp_span bytes;
	struct frame f;
	uint64_t to;

	while (!mp_done(&c)) {
		ck_assert_int_eq(mp_read_u64(&c, &to), 0);
		ck_assert_int_eq(mp_read_raw(&c, &bytes), 0);
		ck_assert_int_eq(frame_parse(bytes.p, bytes.len, &f), 0);
		if (node[to - 1].is_up)
			ck_assert_int_eq(
			    host_peer_message(
				node[to - 1].server.host, id_of(n), &f),
			    0);
	}
	mp_buf_reset(&n->outbox);
}

/* Run each server once.  Fail if the caller has waited for too many steps. */
static void
step(unsigned count)
{
	ck_assert_uint_lt(count, STEPS_MAX);
	for (struct node *n = node; n < node + SERVERS; n++) {
		if (!n->is_up)
			continue;
		turn(&n->server);
		ck_assert(!n->server.fatal);
		now_ns = n->server.now_ns;
		if (n->outbox.len > 0)
			deliver_messages(n);
	}
}

static struct node *
wait_for_leader(void)
{
	struct raft_status st;

	for (unsigned i = 0;; step(i++))
		for (struct node *n = node; n < node + SERVERS; n++) {
			if (!n->is_up)
				continue;
			raft_status(host_core(n->server.host, 1), &st);
			if (st.role == RAFT_LEADER && st.ready)
				return n;
		}
}

static void
wait_for_state(const struct node *n, const struct node *leader)
{
	const struct host *a = n->server.host, *b = leader->server.host;

	for (unsigned i = 0; host_applied(a) != host_applied(b); i++)
		step(i);
	ck_assert_uint_eq(host_digest(a).hi, host_digest(b).hi);
	ck_assert_uint_eq(host_digest(a).lo, host_digest(b).lo);
}

static void
setup(void)
{
	counter_ops = plain_ops("counter", "a counter", &counter, counter_new);
	now_ns = 1000000000;
	memset(node, 0, sizeof(node));
	for (struct node *n = node; n < node + SERVERS; n++) {
		n->mem = mem_new();
		start_node(n);
	}
}

static void
teardown(void)
{
	for (struct node *n = node; n < node + SERVERS; n++) {
		if (n->is_up)
			stop_node(n);
		mem_free(n->mem);
	}
}

/* ---- requests ---------------------------------------------------------- */

struct result {
	bool ok, duplicate;
	uint64_t value;
};

/* Send a request and release it.  The result has the fields that it finds. */
static struct result
ask(struct node *n, struct mp_buf *b)
{
	struct server *s = &n->server;
	const uint64_t before = s->replies;
	struct result r = {0};
	struct mp_cur c;
	struct mp_map m;
	struct frame f;

	ck_assert_int_eq(frame_parse(b->data, b->len, &f), 0);
	host_client_request(s->host, 1, &f, 0);
	mp_buf_release(b);
	for (unsigned i = 0; s->replies == before; i++)
		step(i);
	ck_assert_int_eq(frame_parse(s->reply.data, s->reply.len, &f), 0);
	c = mp_cur_span(f.result);
	r.ok = mp_read_mapping(&c, &m) == 0;
	if (r.ok) {
		ck_assert_int_eq(mp_opt_u64(&m, "value", &r.value), 0);
		ck_assert_int_eq(mp_opt_bool(&m, "duplicate", &r.duplicate), 0);
	}
	return r;
}

static struct result
ask_method(struct node *n, const char *method)
{
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_request(&b, 7, method);
	mp_put_array(&b, 0);
	return ask(n, &b);
}

/* Add a number.  `id` is the ID of the request, or NULL. */
static struct result
add(struct node *n, uint64_t number, const char *id)
{
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_request(&b, 7, "add");
	mp_put_array(&b, 1 + (id != NULL));
	mp_put_u64(&b, number);
	if (id != NULL) {
		mp_put_map(&b, 2);
		mp_put_kv_str(&b, "session", id);
		mp_put_kv_u64(&b, "seq", 1);
	}
	return ask(n, &b);
}

static void
check_repeated(struct node *n, uint64_t number, const char *id, uint64_t value)
{
	const struct result r = add(n, number, id);

	ck_assert(r.duplicate);
	ck_assert_uint_eq(r.value, value);
}

/* ---- tests ------------------------------------------------------------- */

START_TEST(test_counter_survives_a_new_leader_a_snapshot_and_a_retry)
{
	struct node *old = wait_for_leader(), *leader;

	ck_assert_uint_eq(add(old, 5, "first").value, 5);
	stop_node(old);
	leader = wait_for_leader();
	check_repeated(leader, 5, "first", 5);
	ck_assert_uint_eq(add(leader, 7, "second").value, 12);
	ck_assert_uint_eq(add(leader, 1, NULL).value, 13);

	/* The old leader learns of "second" only from a snapshot. */
	ck_assert(ask_method(leader, "compact").ok);
	start_node(old);
	wait_for_state(old, leader);
	ck_assert_uint_eq(old->installs, 1);
	check_repeated(old, 7, "second", 12);
	wait_for_state(old, leader);
	ck_assert_uint_eq(ask_method(old, "value").value, 13);

	/* It also starts from this snapshot. */
	stop_node(old);
	start_node(old);
	wait_for_state(old, leader);
	ck_assert_uint_eq(old->installs, 1);
	ck_assert_uint_eq(host_level(old->server.host), FSM_LEVEL_LAST);
}
END_TEST

START_TEST(test_host_needs_none_of_the_optional_tables)
{
	struct node *leader = wait_for_leader();

	ck_assert(ask_method(leader, "status").ok);
	ck_assert(ask_method(leader, "watch.progress").ok);
	ck_assert(!ask_method(leader, "watch").ok);
	ck_assert(!ask_method(leader, "backup.hold").ok);
	ck_assert(!ask_method(leader, "put").ok);
	host_set_history(leader->server.host, 1);
	ck_assert_int_eq(
	    host_lease_holds(leader->server.host, 1, NULL, NULL), -ENOENT);
}
END_TEST

START_TEST(test_invalid_commands_change_nothing)
{
	struct node *leader = wait_for_leader();

	ck_assert(add(leader, 5, "id").ok);
	ck_assert(!add(leader, 6, "id").ok);
	ck_assert(!add(leader, 6, "").ok);
	ck_assert(!ask_method(leader, "add").ok);
	ck_assert_uint_eq(ask_method(leader, "value").value, 5);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("counter");
	TCase *tc = tcase_create("counter");

	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_set_timeout(tc, 120);
	tcase_add_test(
	    tc, test_counter_survives_a_new_leader_a_snapshot_and_a_retry);
	tcase_add_test(tc, test_host_needs_none_of_the_optional_tables);
	tcase_add_test(tc, test_invalid_commands_change_nothing);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
