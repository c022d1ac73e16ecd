/*
 * test_run.c - loadgen run with a single server that causes faults on request.
 */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "loadgen/judge/linear/lincheck.h"
#include "loadgen/judge/order/ordercheck.h"
#include "loadgen/load/run.h"
#include "raftctl/lib/base/clock.h"
#include "tests/common/suite.h"
#include "tests/unit/kvserver.h"

static struct kvserver server, other;
static struct run_options opt;
static struct run run;
static struct endpoint *endpoints;
static struct recorder *recorder;
static char history[128];
static const volatile int never;

static void
setup(void)
{
	memset(&opt, 0, sizeof(opt));
	memset(&server, 0, sizeof(server));
	memset(&other, 0, sizeof(other));
	recorder = NULL;
	history[0] = '\0';
	opt.clients = 8;
	opt.pipeline = 2;
	opt.connections = 3;
	opt.ops = 2000;
	opt.time_ms = 1000;
	opt.timeout_ms = 10000;
	opt.work.share[WORK_PUT] = opt.work.share[WORK_GET] = 50;
	opt.work.keys = 20;
	opt.work.seed = 1;
	opt.value_size = 40;
	opt.progress = RUN_QUIET;
	opt.prefix = "k";
}

static void
teardown(void)
{
	run_release(&run);
	free(endpoints);
	endpoints = NULL;
	kvserver_stop(&server);
	if (other.pid > 0)
		kvserver_stop(&other);
	if (history[0] != '\0')
		(void)unlink(history);
}

static void
run_load_on(const char *list)
{
	unsigned count;

	ck_assert_int_eq(
	    endpoint_parse_list(list, &endpoints, &count, NULL), 0);
	ck_assert_int_eq(run_init(&run, &opt, endpoints, count, recorder), 0);
	ck_assert_int_eq(run_go(&run, &never), 0);
	ck_assert_uint_eq(run.open, 0);
}

static void
run_load(const struct kvserver_faults *faults)
{
	kvserver_start(&server, faults);
	run_load_on(server.path);
}

static uint64_t
count_errors(const struct tally *t)
{
	uint64_t sum = 0;

	for (unsigned i = 0; i < WIRE_STATUS_COUNT; i++)
		sum += t->errors[i];
	return sum;
}

/* Check that each started operation ended exactly once. */
static void
assert_adds_up(uint64_t issued)
{
	ck_assert_uint_eq(run.issued, issued);
	ck_assert_uint_eq(
	    run.tally.all.count + count_errors(&run.tally) + run.tally.unknown,
	    issued);
}

START_TEST(test_outage_can_begin_before_the_first_write)
{
	static struct tally t;

	tally_init(&t);
	tally_await_write(&t, 0);
	tally_write(&t, 0.5);
	tally_write(&t, 0.55);
	tally_await_write(&t, 0.7);
	tally_await_write(&t, 0.2);
	tally_write(&t, 1.5);
	ck_assert_uint_eq(t.outage_count, 2);
	ck_assert(t.outages[0].from == 0 && t.outages[0].to == 0.5);
	ck_assert(t.outages[1].from == 0.55 && t.outages[1].to == 1.5);
	tally_release(&t);
}
END_TEST

/* A write never gets a response, so the run ends with an outage. */
START_TEST(test_outage_can_last_until_the_end)
{
	struct kvserver_faults faults = {.mute_every = 1};
	const struct tally_outage *last = &run.tally.outages[0];

	opt.clients = opt.pipeline = opt.connections = 1;
	opt.work.share[WORK_GET] = 0;
	opt.ops = 1;
	opt.timeout_ms = 300;
	run_load(&faults);
	ck_assert_uint_eq(run.tally.unknown, 1);
	ck_assert_uint_eq(run.tally.outage_count, 1);
	ck_assert(last->to - last->from > 0.29);
	ck_assert(last->to <= run_seconds(&run) + 0.001);
}
END_TEST

/* Only a slow write can explain an outage, even on a slow machine. */
START_TEST(test_pauses_of_a_low_rate_are_no_outages)
{
	double outages_s = 0;

	opt.work.share[WORK_GET] = 0;
	opt.ops = 0;
	opt.rate = 4;
	opt.time_ms = 700;
	run_load(NULL);
	for (unsigned i = 0; i < run.tally.outage_count; i++)
		outages_s +=
		    run.tally.outages[i].to - run.tally.outages[i].from;
	ck_assert_uint_eq(run.tally.all.count, 3);
	ck_assert(outages_s <= hist_mean(&run.tally.all) * 3 / 1e9 + 0.05);
}
END_TEST

START_TEST(test_outage_continues_between_refused_writes)
{
	struct kvserver_faults faults = {.refuse_every = 1};

	opt.work.share[WORK_GET] = 0;
	opt.ops = 3;
	opt.rate = 10;
	run_load(&faults);
	ck_assert_uint_eq(run.tally.outage_count, 1);
	ck_assert(run.tally.outages[0].from == 0);
	ck_assert(run.tally.outages[0].to > 0.19);
	ck_assert_uint_eq(run.tally.outages[0].failed, 3);
}
END_TEST

/* The only client hangs in a read, and never gets to its rare write. */
START_TEST(test_stalled_read_of_a_closed_loop_is_an_outage)
{
	struct kvserver_faults faults = {.mute_every = 1};

	opt.clients = opt.pipeline = opt.connections = 1;
	opt.work.share[WORK_PUT] = 1;
	opt.work.share[WORK_GET] = 100000;
	opt.ops = 0;
	opt.time_ms = 200;
	opt.timeout_ms = 300;
	run_load(&faults);
	ck_assert_uint_eq(run.tally.unknown, 0);
	ck_assert_uint_eq(run.tally.outage_count, 1);
	ck_assert(run.tally.outages[0].from == 0);
}
END_TEST

START_TEST(test_unknown_method_ends_the_run)
{
	opt.work.share[WORK_PUT] = opt.work.share[WORK_GET] = 0;
	opt.work.share[WORK_PRODUCE] = 1;
	opt.warmup_ms = 20000;
	run_load(NULL);
	ck_assert_int_eq(run.refusal.status, WIRE_METHOD);
	ck_assert_int_eq(run.refused_op, WORK_PRODUCE);
	ck_assert_uint_eq(run.issued, 0);
}
END_TEST

START_TEST(test_closed_loop_runs_the_requested_operations)
{
	run_load(NULL);
	assert_adds_up(2000);
	ck_assert_uint_eq(run.tally.all.count, 2000);
	ck_assert_uint_gt(run.tally.by_op[WORK_PUT].count, 900);
	ck_assert_uint_gt(run.tally.by_op[WORK_GET].count, 900);
	ck_assert_uint_gt(run.tally.all.min, 0);
	ck_assert_uint_eq(run.stray, 0);
	ck_assert(run_seconds(&run) > 0);
}
END_TEST

START_TEST(test_warm_up_is_not_measured)
{
	opt.warmup_ms = 100;
	run_load(NULL);
	assert_adds_up(2000);
	ck_assert_uint_gt(run.begin_ns - run.zero_ns, 100 * 1000000 - 1);
}
END_TEST

START_TEST(test_load_puts_every_key)
{
	opt.load = true;
	opt.work.keys = 3000;
	opt.work.share[WORK_PUT] = 0;
	run_load(NULL);
	assert_adds_up(2000);
	ck_assert_uint_eq(run.loaded, 3000);
	ck_assert_uint_eq(run.ops.absent, 0);
}
END_TEST

START_TEST(test_load_continues_after_errors)
{
	struct kvserver_faults faults = {.refuse_every = 50};

	opt.load = true;
	opt.work.keys = 1000;
	opt.ops = 1;
	run_load(&faults);
	ck_assert_uint_eq(run.loaded, 1000);
}
END_TEST

/*
 * The other operations need a complete store: see
 * tests/cli/loadgen/test_calls.sh.
 */
START_TEST(test_each_kind_of_operation_succeeds)
{
	unsigned i;

	for (i = 0; i <= WORK_RMW; i++)
		opt.work.share[i] = 1;
	run_load(NULL);
	assert_adds_up(2000);
	ck_assert_uint_eq(run.tally.all.count, 2000);
	for (i = 0; i <= WORK_RMW; i++)
		ck_assert_uint_gt(run.tally.by_op[i].count, 150);
}
END_TEST

/*
 * The run keeps its rate as far as the machine allows, and counts all late
 * operations.
 */
START_TEST(test_open_loop_starts_operations_on_time)
{
	opt.ops = 0;
	opt.rate = 2000;
	opt.time_ms = 500;
	run_load(NULL);
	ck_assert_uint_eq(run.issued + run_late(&run), 1000);
	assert_adds_up(run.issued);
}
END_TEST

START_TEST(test_no_operation_is_late_while_slots_are_free)
{
	opt.ops = 0;
	opt.rate = 100;
	opt.time_ms = 100;
	run_load(NULL);
	ck_assert_uint_eq(run.issued, 10);
	ck_assert_uint_eq(run_late(&run), 0);
}
END_TEST

/*
 * A single client with one slot cannot keep the rate.  The latency counts from
 * the time at which an operation was due, so it grows with the queue.
 */
START_TEST(test_open_loop_latency_includes_the_waiting_time)
{
	struct kvserver_faults faults = {.mute_every = 100};

	opt.clients = opt.pipeline = opt.connections = 1;
	opt.ops = 300;
	opt.rate = 100000;
	opt.timeout_ms = 100;
	run_load(&faults);
	assert_adds_up(300);
	ck_assert_uint_eq(run.tally.all.count, 297);
	/* Operations after the first missing response had to wait for its
	 * timeout. */
	ck_assert_uint_gt(hist_quantile(&run.tally.all, 0.5), 90 * 1000000);
}
END_TEST

START_TEST(test_errors_are_counted_by_status)
{
	struct kvserver_faults faults = {.refuse_every = 10};

	run_load(&faults);
	assert_adds_up(2000);
	ck_assert_uint_eq(run.tally.errors[WIRE_BUSY], 200);
	ck_assert_uint_eq(run.tally.unknown, 0);
}
END_TEST

START_TEST(test_a_lost_connection_leaves_writes_unknown)
{
	struct kvserver_faults faults = {.drop_every = 200};

	run_load(&faults);
	assert_adds_up(2000);
	ck_assert_uint_gt(run.tally.unknown, 0);
	ck_assert_uint_gt(run.tally.errors[WIRE_UNREACHABLE], 0);
	ck_assert_uint_gt(run.tally.all.count, 1000);
	ck_assert_uint_gt(strlen(run.why), 0);
}
END_TEST

START_TEST(test_missing_answer_ends_at_the_timeout)
{
	struct kvserver_faults faults = {.mute_every = 500};

	opt.timeout_ms = 200;
	run_load(&faults);
	assert_adds_up(2000);
	ck_assert_uint_gt(run.tally.unknown + run.tally.errors[WIRE_TIMEOUT] +
			      run.tally.errors[WIRE_UNREACHABLE],
	    2);
	ck_assert_uint_gt(run.tally.all.count, 1800);
}
END_TEST

START_TEST(test_unsent_requests_are_not_unknown)
{
	/* This server accepts connections but reads nothing, and the requests
	 * exceed the buffers of the kernel. */
	struct sockaddr_un sun = {.sun_family = AF_UNIX};
	char dir[] = "/tmp/test_run.XXXXXX";
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

	ck_assert_ptr_nonnull(mkdtemp(dir));
	(void)snprintf(sun.sun_path, sizeof(sun.sun_path), "%s/s", dir);
	ck_assert_int_eq(bind(fd, (struct sockaddr *)&sun, sizeof(sun)), 0);
	ck_assert_int_eq(listen(fd, 16), 0);
	opt.work.share[WORK_GET] = 0;
	opt.connections = 1;
	opt.clients = 500;
	opt.ops = 1000;
	opt.value_size = 2000;
	opt.timeout_ms = 200;
	run_load_on(sun.sun_path);
	(void)close(fd);
	(void)unlink(sun.sun_path);
	(void)rmdir(dir);
	assert_adds_up(1000);
	ck_assert_uint_gt(run.tally.unknown, 0);
	ck_assert_uint_gt(
	    run.tally.errors[WIRE_TIMEOUT] + run.tally.errors[WIRE_UNREACHABLE],
	    500);
}
END_TEST

START_TEST(test_missing_server_is_reported)
{
	unsigned count;

	opt.timeout_ms = 100;
	ck_assert_int_eq(
	    endpoint_parse_list("/nowhere/sock", &endpoints, &count, NULL), 0);
	ck_assert_int_eq(run_init(&run, &opt, endpoints, count, NULL), 0);
	ck_assert_int_eq(run_go(&run, &never), -EHOSTUNREACH);
	ck_assert_ptr_nonnull(strstr(run.why, "/nowhere/sock"));
}
END_TEST

static void
stop_server_cb(enum run_phase phase, void *ctx)
{
	(void)ctx;
	if (phase != RUN_MEASURE)
		return;
	kvserver_stop(&other);
	other.pid = 0;
	opt.timeout_ms = 50;
}

START_TEST(test_counted_run_ends_if_its_server_is_gone)
{
	unsigned count;

	kvserver_start(&server, NULL);
	kvserver_start(&other, NULL);
	ck_assert_int_eq(
	    endpoint_parse_list(other.path, &endpoints, &count, NULL), 0);
	ck_assert_int_eq(run_init(&run, &opt, endpoints, count, NULL), 0);
	run.phase_cb = stop_server_cb;
	run.reconnect_ns = 0;
	ck_assert_int_eq(run_go(&run, &never), -EHOSTUNREACH);
	ck_assert(run.answered);
	ck_assert_ptr_nonnull(strstr(run.why, other.path));
}
END_TEST

/*
 * A name such as localhost may resolve to ::1 first.  The client must also try
 * the other addresses, however many servers there are.
 */
START_TEST(test_each_address_of_a_name_is_tried)
{
	struct endpoint_addr live;
	unsigned count;
	char list[256];

	kvserver_start(&server, NULL);
	(void)snprintf(list, sizeof(list), "%s,/nowhere/sock", server.path);
	ck_assert_int_eq(
	    endpoint_parse_list(list, &endpoints, &count, NULL), 0);
	live = endpoints[0].addr[0];
	endpoints[0].addr[0] = endpoints[1].addr[0];
	endpoints[0].addr[1] = live;
	endpoints[0].count = 2;
	opt.connections = 1;
	opt.timeout_ms = 2000;
	ck_assert_int_eq(run_init(&run, &opt, endpoints, count, NULL), 0);
	ck_assert_int_eq(run_go(&run, &never), 0);
	assert_adds_up(2000);
}
END_TEST

START_TEST(test_the_leader_is_found)
{
	struct kvserver_faults faults = {.follower = true};
	char list[256];
	unsigned i;

	kvserver_start(&other, &faults);
	kvserver_start(&server, NULL);
	(void)snprintf(list, sizeof(list), "%s,%s", other.path, server.path);
	opt.target = RUN_LEADER;
	run_load_on(list);
	assert_adds_up(2000);
	for (i = 0; i < opt.connections; i++)
		ck_assert_uint_eq(run.links[i].link.endpoint, 1);
}
END_TEST

static void (*run_up_cb)(struct link *);
static unsigned connects_left;

static void
count_connects_cb(struct link *l)
{
	run_up_cb(l);
	if (connects_left > 0 && --connects_left == 0)
		opt.ops = run.issued + 200;
}

/* Start a follower and a leader, in this order. */
static void
start_two_servers(bool is_sick)
{
	struct kvserver_faults faults = {.follower = true, .sick = is_sick};
	unsigned count;
	char list[256];

	kvserver_start(&other, &faults);
	kvserver_start(&server, NULL);
	(void)snprintf(list, sizeof(list), "%s,%s", other.path, server.path);
	ck_assert_int_eq(
	    endpoint_parse_list(list, &endpoints, &count, NULL), 0);
	opt.work.share[WORK_GET] = 0;
}

static void
wait_until_up(const struct link *l)
{
	struct epoll_event ev;

	while (l->state != LINK_UP) {
		ck_assert_int_eq(epoll_wait(run.set.epoll, &ev, 1, 10000), 1);
		link_event(ev.data.ptr, ev.events);
	}
}

/* Prepare a run, and connect each link to its first server, however slow. */
static void
init_connected_run(void)
{
	ck_assert_int_eq(run_init(&run, &opt, endpoints, 2, NULL), 0);
	for (unsigned i = 0; i < opt.connections; i++) {
		link_tick(&run.links[i].link, 0);
		wait_until_up(&run.links[i].link);
	}
	/* Start no spare for the first link that moves to the leader. */
	run.set.heard_ns[1] = INT64_MAX;
}

/* Run until the links have reconnected this often.  No operation may fail. */
static void
run_until_reconnects(unsigned count)
{
	opt.ops = 0;
	opt.time_ms = 20000;
	connects_left = count;
	run_up_cb = run.set.up_cb;
	run.set.up_cb = count_connects_cb;
	ck_assert_int_eq(run_go(&run, &never), 0);
	ck_assert_uint_eq(connects_left, 0);
	ck_assert_uint_eq(run.tally.all.count, run.issued);
}

START_TEST(test_writes_move_to_the_second_address_of_the_leader)
{
	struct endpoint dead;

	start_two_servers(false);
	ck_assert_int_eq(endpoint_parse("/nowhere", 8, &dead, NULL), 0);
	endpoints[1].addr[1] = endpoints[1].addr[0];
	endpoints[1].addr[0] = dead.addr[0];
	endpoints[1].count = 2;
	opt.connections = 1;
	opt.rate = 500;
	init_connected_run();
	run_until_reconnects(1);
	ck_assert_uint_eq(run.links[0].link.endpoint, 1);
}
END_TEST

/*
 * The leader has room for only a part of the connections.  Once it is full, it
 * refuses the search for the leader too, so the links try to move only once.
 */
START_TEST(test_no_write_fails_if_the_leader_refuses_a_connection)
{
	start_two_servers(false);
	opt.clients = opt.connections = KVSERVER_CONNS_MAX * 3 / 2;
	init_connected_run();
	run_until_reconnects(opt.connections / 2);
}
END_TEST

START_TEST(test_reads_histories_and_target_any_keep_all_servers)
{
	start_two_servers(false);
	opt.work.share[WORK_GET] = _i == 0;
	opt.history = _i == 1 ? "-" : NULL;
	opt.has_target = _i == 2;
	init_connected_run();
	ck_assert_int_eq(run_go(&run, &never), 0);
	ck_assert_uint_eq(run.links[0].link.endpoint, 0);
}
END_TEST

static uint64_t
stopped_clock_cb(void)
{
	return 0;
}

START_TEST(test_link_avoids_a_silent_server_before_its_limit)
{
	struct link *l;

	start_two_servers(false);
	ck_assert_int_eq(kill(other.pid, SIGSTOP), 0);
	ck_assert_int_eq(waitpid(other.pid, NULL, WUNTRACED), other.pid);
	opt.connections = 1;
	ck_assert_int_eq(run_init(&run, &opt, endpoints, 2, NULL), 0);
	run.set.now_cb = stopped_clock_cb;
	l = &run.links[0].link;
	link_tick(l, LINK_RACE_NS - 1);
	ck_assert_ptr_null(l->spare);
	link_tick(l, LINK_RACE_NS);
	wait_until_up(l);
	ck_assert_int_eq(kill(other.pid, SIGCONT), 0);
	ck_assert_uint_eq(l->endpoint, 1);
	run.set.now_cb = mono_ns;
	ck_assert_int_eq(run_go(&run, &never), 0);
	ck_assert_uint_eq(run.tally.all.count, 2000);
}
END_TEST

START_TEST(test_reads_leave_a_sick_follower)
{
	start_two_servers(true);
	opt.work.share[WORK_GET] = 50;
	opt.connections = 1;
	opt.rate = 500;
	init_connected_run();
	run_until_reconnects(1);
	ck_assert_uint_eq(run.links[0].link.endpoint, 1);
}
END_TEST

START_TEST(test_a_signal_ends_the_run)
{
	volatile int stop = 2;
	unsigned count;

	kvserver_start(&server, NULL);
	ck_assert_int_eq(
	    endpoint_parse_list(server.path, &endpoints, &count, NULL), 0);
	ck_assert_int_eq(run_init(&run, &opt, endpoints, count, NULL), 0);
	ck_assert_int_eq(run_go(&run, &stop), 0);
	ck_assert_uint_lt(run.issued, 2000);
	ck_assert_uint_eq(run.open, 0);
}
END_TEST

/* ---- histories --------------------------------------------------------- */

static enum lincheck_verdict
check_history(size_t *ops)
{
	struct membudget budget = {.max = (size_t)1 << 30};
	struct history_read_opts how = {0};
	struct lincheck_opts opts = {0};
	struct lincheck_result result;
	struct ordercheck_result order;
	enum lincheck_verdict verdict;
	struct errtext et = {""};
	struct history h;
	int fd;

	ck_assert_int_eq(recorder_close(recorder), 0);
	fd = open(history, O_RDONLY);
	ck_assert_int_ge(fd, 0);
	history_init_empty(&h, &budget);
	ck_assert_msg(history_read(&h, fd, &how, &et) == 0, "%s", et.text);
	close(fd);
	*ops = h.ops_n;
	lincheck(&h, &opts, &result);
	verdict = result.verdict;
	lincheck_release(&h, &result);
	/* The check by revisions gives the same verdict. */
	ck_assert_int_eq(ordercheck(&h, false, NULL, NULL, &order), 0);
	ck_assert_uint_gt(order.with_rev, *ops / 4);
	ck_assert_msg(
	    order.verdict == verdict || order.verdict == LINCHECK_UNDECIDED,
	    "%s", order.why);
	history_release(&h);
	return verdict;
}

static void
start_recording(void)
{
	int fd;

	(void)snprintf(history, sizeof(history), "/tmp/history.XXXXXX");
	fd = mkstemp(history);
	ck_assert_int_ge(fd, 0);
	close(fd);
	ck_assert_int_eq(recorder_open(history, &recorder), 0);
	ck_assert_int_eq(
	    work_parse_mix("put=3,get=5,cas=3,delete=1,rmw=1", &opt.work, NULL),
	    0);
}

START_TEST(test_the_history_of_a_good_server_is_linearizable)
{
	size_t ops;

	start_recording();
	run_load(NULL);
	ck_assert_uint_gt(run.ops.not_swapped, 0);
	ck_assert_uint_lt(run.ops.not_swapped, run.tally.by_op[WORK_CAS].count);
	ck_assert_int_eq(check_history(&ops), LINCHECK_OK);
	/* An rmw counts as two operations. */
	ck_assert_uint_eq(ops, 2000 + run.tally.by_op[WORK_RMW].count);
}
END_TEST

START_TEST(test_unknown_outcomes_are_recorded)
{
	struct kvserver_faults faults = {.drop_every = 100, .refuse_every = 33};
	size_t ops;

	start_recording();
	run_load(&faults);
	ck_assert_uint_gt(run.tally.unknown, 0);
	ck_assert_int_eq(check_history(&ops), LINCHECK_OK);
	ck_assert_uint_ge(ops, 2000);
}
END_TEST

START_TEST(test_appended_values_are_recorded_completely)
{
	size_t ops;

	start_recording();
	ck_assert_int_eq(
	    work_parse_mix("put=1,append=4,get=4,delete=1", &opt.work, NULL),
	    0);
	run_load(NULL);
	ck_assert_int_eq(check_history(&ops), LINCHECK_OK);
	ck_assert_uint_eq(ops, 2000);
}
END_TEST

START_TEST(test_stale_reads_of_a_server_are_detected)
{
	struct kvserver_faults faults = {.stale_every = 7};
	size_t ops;

	start_recording();
	opt.work.keys = 1;
	run_load(&faults);
	ck_assert_int_eq(check_history(&ops), LINCHECK_VIOLATION);
}
END_TEST

/* ---- options ----------------------------------------------------------- */

static int
parse(const char *text, struct run_options *o)
{
	static char copy[512]; /* the options point into it */
	char *argv[32], *save = NULL, *word;
	int argc = 0;

	(void)snprintf(copy, sizeof(copy), "run %s", text);
	for (word = strtok_r(copy, " ", &save); word != NULL;
	     word = strtok_r(NULL, " ", &save))
		argv[argc++] = word;
	argv[argc] = NULL;
	return run_options_parse(argc, argv, o);
}

START_TEST(test_options_are_parsed)
{
	struct run_options o;

	ck_assert_int_eq(
	    parse("-s a:1,b:2 --clients 1000 --pipeline 4 --rate 1.5e3 "
		  "--time 2m --mix put=1 --keys 1000000 --dist zipf "
		  "--value-size 4K --read stale --timeout 250ms --history f",
		&o),
	    -1);
	ck_assert_str_eq(o.endpoints, "a:1,b:2");
	ck_assert_uint_eq(o.clients, 1000);
	ck_assert_uint_eq(o.connections, 16);
	ck_assert(o.rate == 1500);
	ck_assert_uint_eq(o.time_ms, 120000);
	ck_assert_uint_eq(o.work.share[WORK_GET], 0);
	ck_assert_int_eq(o.work.dist, WORK_ZIPF);
	ck_assert_uint_eq(o.value_size, 4096);
	ck_assert_int_eq(o.read, RUN_STALE);
	ck_assert_uint_eq(o.timeout_ms, 250);
	ck_assert_uint_eq(o.warmup_ms, 1000);
	ck_assert_int_eq(parse("-s a:1 --ops 5 --preset ycsb-c", &o), -1);
	ck_assert_uint_eq(o.warmup_ms, 0);
	ck_assert_uint_eq(o.connections, 1);
	ck_assert(o.load);
	ck_assert(!o.has_target);
	ck_assert_int_eq(parse("-s a:1 --target any", &o), -1);
	ck_assert(o.has_target);
}
END_TEST

START_TEST(test_invalid_options_are_usage_errors)
{
	static const char *const bad[] = {"-s a:1 --time 5", "-s a:1 --time 5x",
	    "-s a:1 --clients 0", "-s a:1 --clients x", "-s a:1 --rate 0",
	    "-s a:1 --rate nan", "-s a:1 --mix scan", "-s a:1 --value-size 1T",
	    "-s a:1 --value-size 65M", "-s a:1 --dist normal",
	    "-s a:1 --read fast", "-s a:1 extra", "-s a:1 --nothing",
	    "-s a:1 --clients 1000000 --pipeline 2", "-s a:1 --prefix \"",
	    "-s a:1 --timeout 0ms", "-s a:1 --preset ycsb-e --history f"};
	struct run_options o;
	size_t i;

	ck_assert_ptr_nonnull(freopen("/dev/null", "w", stderr));
	(void)unsetenv("RAFT_ENDPOINTS");
	for (i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		ck_assert_msg(parse(bad[i], &o) == 64, "%s", bad[i]);
	ck_assert_int_eq(parse("", &o), 64);
	(void)setenv("RAFT_ENDPOINTS", "/sock", 1);
	ck_assert_int_eq(parse("", &o), -1);
	ck_assert_str_eq(o.endpoints, "/sock");
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("run");
	TCase *load = tcase_create("load"), *options = tcase_create("options");
	TCase *rules = tcase_create("rules");

	tcase_set_timeout(load, 60);
	tcase_add_checked_fixture(load, setup, teardown);
	tcase_add_test(load, test_outage_can_begin_before_the_first_write);
	tcase_add_test(load, test_outage_can_last_until_the_end);
	tcase_add_test(load, test_pauses_of_a_low_rate_are_no_outages);
	tcase_add_test(load, test_outage_continues_between_refused_writes);
	tcase_add_test(load, test_stalled_read_of_a_closed_loop_is_an_outage);
	tcase_add_test(load, test_unknown_method_ends_the_run);
	tcase_add_test(load, test_closed_loop_runs_the_requested_operations);
	tcase_add_test(load, test_warm_up_is_not_measured);
	tcase_add_test(load, test_load_puts_every_key);
	tcase_add_test(load, test_load_continues_after_errors);
	tcase_add_test(load, test_each_kind_of_operation_succeeds);
	tcase_add_test(load, test_open_loop_starts_operations_on_time);
	tcase_add_test(load, test_no_operation_is_late_while_slots_are_free);
	tcase_add_test(load, test_open_loop_latency_includes_the_waiting_time);
	tcase_add_test(load, test_errors_are_counted_by_status);
	tcase_add_test(load, test_a_lost_connection_leaves_writes_unknown);
	tcase_add_test(load, test_missing_answer_ends_at_the_timeout);
	tcase_add_test(load, test_unsent_requests_are_not_unknown);
	tcase_add_test(load, test_missing_server_is_reported);
	tcase_add_test(load, test_counted_run_ends_if_its_server_is_gone);
	tcase_add_test(load, test_each_address_of_a_name_is_tried);
	tcase_add_test(load, test_the_leader_is_found);
	tcase_add_test(
	    load, test_writes_move_to_the_second_address_of_the_leader);
	tcase_add_test(
	    load, test_no_write_fails_if_the_leader_refuses_a_connection);
	tcase_add_loop_test(
	    load, test_reads_histories_and_target_any_keep_all_servers, 0, 3);
	tcase_add_test(load, test_link_avoids_a_silent_server_before_its_limit);
	tcase_add_test(load, test_reads_leave_a_sick_follower);
	tcase_add_test(load, test_a_signal_ends_the_run);
	tcase_add_test(load, test_the_history_of_a_good_server_is_linearizable);
	tcase_add_test(load, test_unknown_outcomes_are_recorded);
	tcase_add_test(load, test_appended_values_are_recorded_completely);
	tcase_add_test(load, test_stale_reads_of_a_server_are_detected);
	tcase_add_test(options, test_options_are_parsed);
	tcase_add_test(options, test_invalid_options_are_usage_errors);
	suite_add_tcase(s, load);
	suite_add_tcase(s, options);
	suite_add_tcase(s, rules);
	return run_suite(s);
}
