/*
 * cmd_bench.c - loadgen bench: start a cluster and measure it.
 */
#include <err.h>
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <sysexits.h>
#include <time.h>
#include <unistd.h>

#include "loadgen/bench_cluster.h"
#include "loadgen/bench_steps.h"
#include "loadgen/conditions.h"
#include "loadgen/load/writers.h"
#include "loadgen/loadgen_commands.h"
#include "loadgen/measure.h"
#include "loadgen/option.h"
#include "loadgen/summary.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/client/client.h"
#include "raftctl/lib/client/servers/endpoint.h"
#include "raftctl/lib/program/options.h"
#include "raftctl/lib/program/version.h"

#define KILLS 10
#define KILLS_MAX 10000
#define VANISH 3
#define WRITERS "4"
#define ARGS_MAX 256
#define PUT_MS 30000
/*
 * Timeout of a put in ms, used if the fault can leave the leader connected but
 * unresponsive.
 */
#define PUT_SILENT_MS 2000
#define FAILOVER_MS 30000 /* each client must complete a put in this time */

struct bench {
	const char *name;
	unsigned kills, vanish;
	const char *fault; /* name in fault_kinds[] */
	struct lab_config lab_config;
	struct run_options run;
	struct lab lab;
	json_t *fsync, *result;
	double cpu_begin_s, cpu_end_s;
};

static volatile int stop;

static void
bench_stop_cb(int sig)
{
	stop = sig;
}

static const struct program_option bench_options[] = {
    {"servers", 0, "N", "number of servers; default 3"},
    {"dir", 0, "DIR", "put the cluster in DIR; default $TMPDIR or /tmp"},
    {"help", 0, NULL, "print this help"},
    {0},
};

static const struct program_option failover_options[] = {
    {"kills", 0, "N", "kill the current leader N times; default 10"},
    {"vanish", 0, "N", "suspend N leaders; default 3, or 0 with --fault"},
    {"fault", 0, "KIND", "inject this fault instead of killing the leader"},
    {"clients", 0, "N", "number of clients; default 4"},
    {"value-size", 0, "SIZE", "size of each value; default 256 bytes"},
    {"progress", 0, "FORMAT", "progress output: text (default), json or none"},
    {"json", 'j', NULL, "print JSON, even on a terminal"},
    {"output", 'o', "FORMAT", "format of the result: text or json"},
    {0},
};

static void
bench_usage(FILE *to)
{
	fputs("usage: loadgen bench steady [options] [-- raftd's options]\n"
	      "       loadgen bench failover [options] [-- raftd's options]\n"
	      "       loadgen bench snapshot|reconfigure [options] "
	      "[-- raftd's options]\n"
	      "All benchmarks except 'failover' also accept the options of "
	      "'loadgen run'.\n",
	    to);
	options_print(to, bench_options);
	fputs("Faults that 'loadgen bench failover' can inject (KIND):\n"
	      "  kill     kill the leader (default)\n"
	      "  pause    suspend the leader\n"
	      "  isolate  block packets between the leader and its peers\n"
	      "  oneway   block packets from the leader to its peers\n"
	      "  deaf     block packets from the peers to the leader\n"
	      "  stall    block writes to the leader's disk\n"
	      "Options of 'loadgen bench failover':\n",
	    to);
	options_print(to, failover_options);
}

/* ---- options ------------------------------------------------------------ */

static bool
is_failover(const struct bench *b)
{
	return strcmp(b->name, "failover") == 0;
}

/*
 * The faults that can be injected into a leader, with the raftlab options that
 * each fault needs.
 */
static const struct {
	const char *name, *lab_args[3];
} fault_kinds[] = {{"kill", {NULL}}, {"pause", {NULL}},
    {"isolate", {"--tcp", NULL}}, {"oneway", {"--tcp", NULL}},
    {"deaf", {"--tcp", NULL}}, {"stall", {"--disk", "64M", NULL}}};

/*
 * Choose the fault with this name.  Return -1 if the fault exists, otherwise
 * the exit status.
 */
static int
choose_fault(struct bench *b, const char *name)
{
	size_t n = sizeof(fault_kinds) / sizeof(fault_kinds[0]), i = 0;

	while (
	    i < n && (name == NULL || strcmp(fault_kinds[i].name, name) != 0))
		i++;
	if (i == n) {
		fprintf(stderr, "loadgen: --fault must be kill, pause, "
				"isolate, oneway, deaf or stall\n");
		return EX_USAGE;
	}
	b->fault = fault_kinds[i].name;
	memcpy(b->lab_config.raftlab_args, fault_kinds[i].lab_args,
	    sizeof(fault_kinds[i].lab_args));
	return -1;
}

/* Return true if this argument alone selects the format of the result. */
static bool
is_format(const char *arg)
{
	return strcmp(arg, "-j") == 0 || strcmp(arg, "--json") == 0 ||
	       strcmp(arg, "-ojson") == 0 || strcmp(arg, "-otext") == 0;
}

/*
 * Parse argv[i] if it is an option of `loadgen bench`.  Return the number of
 * arguments that the option uses, or 0 if argv[i] is not such an option.  Set
 * *status to -1, or to the exit status after an error.
 */
static int
parse_bench_option(struct bench *b, char **argv, int i, int *status)
{
	const char *value;
	int n;

	*status = -1;
	n = lab_config_parse(&b->lab_config, LAB_SERVERS_MAX, argv, i, status);
	if (n > 0 || !is_failover(b))
		return n;
	if ((n = option_matches(argv, i, "--kills", &value)) > 0)
		*status =
		    option_number("--kills", value, 1, KILLS_MAX, &b->kills);
	else if ((n = option_matches(argv, i, "--vanish", &value)) > 0)
		*status =
		    option_number("--vanish", value, 0, KILLS_MAX, &b->vanish);
	else if ((n = option_matches(argv, i, "--fault", &value)) > 0)
		*status = choose_fault(b, value);
	/* `bench failover` accepts only these options of `loadgen run` */
	else if (!is_format(argv[i]) &&
		 option_matches(argv, i, "--clients", &value) == 0 &&
		 option_matches(argv, i, "--value-size", &value) == 0 &&
		 option_matches(argv, i, "--output", &value) == 0 &&
		 option_matches(argv, i, "-o", &value) == 0 &&
		 option_matches(argv, i, "--progress", &value) == 0) {
		fprintf(stderr, "loadgen: bench failover has no option '%s'\n",
		    argv[i]);
		*status = EX_USAGE;
	}
	return n;
}

static int
check_bench_options(struct bench *b)
{
	/* --vanish is the number of leaders to suspend after the other faults.
	 * Its default is 0 if --fault is set. */
	if (b->vanish == UINT_MAX)
		b->vanish = b->fault == NULL ? VANISH : 0;
	if (b->fault == NULL)
		b->fault = fault_kinds[0].name;
	if (strcmp(b->run.endpoints, LAB_NO_ENDPOINTS) != 0) {
		fprintf(stderr, "loadgen: bench does not support -s: it starts "
				"its own servers\n");
		return EX_USAGE;
	}
	if (is_failover(b) && b->run.clients > WRITERS_MAX) {
		fprintf(stderr, "loadgen: --clients must be at most %d\n",
		    WRITERS_MAX);
		return EX_USAGE;
	}
	if (is_failover(b) && b->lab_config.servers < 3) {
		fprintf(stderr,
		    "loadgen: bench failover needs at least 3 servers, but "
		    "--servers is %u\n",
		    b->lab_config.servers);
		return EX_USAGE;
	}
	return -1;
}

/*
 * Parse the options.  Return -1 if they are valid.  After --help or an error,
 * return the exit status.
 */
static int
parse_bench_options(struct bench *b, int argc, char **argv)
{
	static char clients[] = "--clients", four[] = WRITERS;
	char *rest[ARGS_MAX + 4];
	int i, n, k = 0, status;

	for (i = 1; i < argc && strcmp(argv[i], "--") != 0; i++)
		if (strcmp(argv[i], "--help") == 0) {
			bench_usage(stdout);
			return 0;
		}
	if (argc < 2 || (strcmp(argv[1], "steady") != 0 &&
			    strcmp(argv[1], "failover") != 0)) {
		warnx("bench requires steady, failover, snapshot or "
		      "reconfigure as its first argument");
		return EX_USAGE;
	}
	b->name = argv[1];
	lab_config_init(&b->lab_config);
	b->kills = KILLS;
	b->vanish = UINT_MAX;
	if (argc > ARGS_MAX) {
		fprintf(stderr, "loadgen: too many arguments\n");
		return EX_USAGE;
	}
	rest[k++] = argv[0];
	if (is_failover(b)) {
		rest[k++] = clients;
		rest[k++] = four;
	}
	for (i = 2; i < argc && strcmp(argv[i], "--") != 0; i += n) {
		n = parse_bench_option(b, argv, i, &status);
		if (status >= 0)
			return status;
		if (n > 0)
			continue;
		rest[k++] = argv[i];
		n = 1;
		/* The next argument is the value of this option, so copy it,
		 * too. */
		if (is_failover(b) && strchr(argv[i], '=') == NULL &&
		    !is_format(argv[i]) && i + 1 < argc) {
			rest[k++] = argv[i + 1];
			n = 2;
		}
	}
	rest[k] = NULL;
	b->lab_config.raftd_args = i < argc ? argv + i + 1 : argv + argc;
	if (setenv("RAFT_ENDPOINTS", LAB_NO_ENDPOINTS, 1) < 0)
		return EX_OSERR;
	status = run_options_parse(k, rest, &b->run);
	return status >= 0 ? status : check_bench_options(b);
}

/* ---- steady ------------------------------------------------------------- */

static void
steady_phase_cb(enum run_phase phase, void *ctx)
{
	struct bench *b = ctx;

	if (phase == RUN_MEASURE)
		b->cpu_begin_s = lab_cpu_s(&b->lab);
	if (phase == RUN_DRAIN)
		b->cpu_end_s = lab_cpu_s(&b->lab);
}

/*
 * Add the test conditions to `c`: the cluster configuration and the fsync time.
 */
static void
add_conditions(struct bench *b, json_t *c)
{
	lab_config_json(&b->lab_config, c);
	json_object_set(c, "fsync_ms", b->fsync);
}

static int
run_steady(struct bench *b)
{
	const struct measure m = {.opt = &b->run,
	    .stop = &stop,
	    .phase_cb = steady_phase_cb,
	    .phase_ctx = b};
	int status;
	double ops;

	b->result = measure(&m, &status);
	if (b->result == NULL)
		return status;
	ops = json_number_value(json_object_get(b->result, "ops"));
	if (stop == 0)
		json_object_set_new(b->result, "server_cpu_us",
		    ops > 0
			? json_real((b->cpu_end_s - b->cpu_begin_s) * 1e6 / ops)
			: json_null());
	add_conditions(b, json_object_get(b->result, "conditions"));
	return status;
}

/* ---- failover ----------------------------------------------------------- */

static unsigned
leader_id(const char *endpoints)
{
	json_t *all = conditions_servers(endpoints), *s;
	json_int_t id, found = 0;
	const char *role;
	size_t i;

	json_array_foreach(all, i,
	    s) if (json_unpack(s, "{s:I,s:s}", "id", &id, "role", &role) == 0 &&
		   strcmp(role, "leader") == 0) found = id;
	json_decref(all);
	return found > 0 && found <= LAB_SERVERS_MAX ? (unsigned)found : 0;
}

static void
print_failure(
    const struct bench *b, unsigned n, unsigned of, double ms, double all_ms)
{
	if (b->run.progress == RUN_TEXT)
		fprintf(stderr,
		    "%s %u of %u: the first client resumed writing after %.1f "
		    "ms, the last after %.1f ms\n",
		    b->fault, n, of, ms, all_ms);
	if (b->run.progress == RUN_JSON)
		fprintf(stderr, "{\"kill\":%u,\"ms\":%.3f,\"all_ms\":%.3f}\n",
		    n, ms, all_ms);
}

/*
 * Inject the fault into the leader.  "oneway" blocks packets from the leader,
 * and "deaf" blocks packets to the leader.
 */
static int
inject_fault(struct bench *b, unsigned leader)
{
	char id[16], others[LAB_SERVERS_MAX * 4] = "";
	const char *kind = b->fault;
	const char *const one[] = {kind, id, NULL};
	const char *const stall[] = {"disk", "stall", id, NULL};
	const char *const oneway[] = {"oneway", id, others, NULL};
	const char *const deaf[] = {"oneway", others, id, NULL};
	size_t len = 0;

	(void)snprintf(id, sizeof(id), "%u", leader);
	for (unsigned i = 1; i <= b->lab_config.servers; i++)
		if (i != leader)
			len +=
			    (size_t)snprintf(others + len, sizeof(others) - len,
				"%s%u", len > 0 ? "," : "", i);
	return lab_faults(&b->lab, strcmp(kind, "stall") == 0	 ? stall
				   : strcmp(kind, "oneway") == 0 ? oneway
				   : strcmp(kind, "deaf") == 0	 ? deaf
								 : one);
}

/* Begin the fault.  Return the time when it began, or 0 after an error. */
static uint64_t
begin_fault(struct bench *b, struct writers *w, unsigned leader)
{
	uint64_t t;

	writers_gap_begin(w);
	if (strcmp(b->fault, "kill") == 0)
		return lab_kill(&b->lab, leader);
	t = mono_ns();
	return inject_fault(b, leader) < 0 ? 0 : t;
}

static int
end_fault(struct bench *b, unsigned leader)
{
	static const char *const heal[] = {"heal", "--all", NULL};

	if (strcmp(b->fault, "kill") == 0)
		return lab_start_server(&b->lab, leader);
	return lab_faults(&b->lab, heal);
}

/* The results for one kind of fault. */
struct outages {
	json_t *failover, *all, *outage; /* lists of times in ms */
	struct writers_count count;
};

/*
 * Inject the fault into the leader, and measure the outage.  Return a negative
 * number after an error.
 */
static int
fail_leader(struct bench *b, struct writers *w, unsigned n, unsigned of,
    const struct outages *outages)
{
	uint64_t t, first, all;
	double ms, all_ms;
	unsigned id;
	int err, healed;

	/* begin with a healthy cluster and working clients */
	if (lab_wait_healthy(&b->lab) < 0)
		return stop != 0 ? -EINTR : -ETIMEDOUT;
	err = writers_await(w, FAILOVER_MS, &first, &all);
	if (err < 0)
		return err;
	id = leader_id(b->lab.endpoints);
	t = id != 0 ? begin_fault(b, w, id) : 0;
	if (t == 0)
		return -ESRCH;
	/* The fault is now active.  Count only puts that begin after this
	 * time. */
	writers_mark(w, strcmp(b->fault, "kill") == 0 ? t : mono_ns());
	err = writers_await(w, FAILOVER_MS, &first, &all);
	healed = end_fault(b, id);
	if (err < 0)
		return err;
	ms = (double)(first - t) / 1e6;
	all_ms = (double)(all - t) / 1e6;
	json_array_append_new(outages->failover, json_real(ms));
	json_array_append_new(outages->all, json_real(all_ms));
	json_array_append_new(
	    outages->outage, json_real((double)writers_gap_ns(w) / 1e6));
	print_failure(b, n, of, ms, all_ms);
	return healed;
}

static int
compare_double(const void *va, const void *vb)
{
	double a = *(const double *)va, b = *(const double *)vb;

	return (a > b) - (a < b);
}

/*
 * Return {"median", "worst", "list"}; this function takes ownership of `list`.
 */
static json_t *
summarize_times(json_t *list)
{
	size_t n = json_array_size(list), i;
	double *v = calloc(n + 1, sizeof(*v)), median = 0;

	if (v == NULL) {
		json_decref(list);
		return NULL;
	}
	for (i = 0; i < n; i++)
		v[i] = json_real_value(json_array_get(list, i));
	qsort(v, n, sizeof(*v), compare_double);
	if (n > 0)
		median = (v[n / 2] + v[(n - 1) / 2]) / 2;
	list = json_pack("{s:f,s:f,s:o}", "median", median, "worst",
	    n > 0 ? v[n - 1] : 0.0, "list", list);
	free(v);
	return list;
}

static json_t *
failover_conditions(struct bench *b)
{
	struct utsname un = {0};
	json_t *c;

	(void)uname(&un);
	c = json_pack("{s:s,s:i,s:s,s:I,s:I,s:o,s:o}", "version",
	    raftkit_version, "cores", (int)sysconf(_SC_NPROCESSORS_ONLN),
	    "kernel", un.release, "clients", (json_int_t)b->run.clients,
	    "value_size", (json_int_t)b->run.value_size, "servers",
	    conditions_servers(b->lab.endpoints), "command",
	    conditions_command());
	if (c != NULL)
		add_conditions(b, c);
	return c;
}

/*
 * Inject b->fault into the current leader while clients write.  `times` is the
 * number of injections.  Then check that all acknowledged values exist.  Return
 * 0 on success.  On failure, print the reason and return the exit status.
 */
static int
fail_leaders(struct bench *b, unsigned times, struct outages *h)
{
	bool is_kill = strcmp(b->fault, "kill") == 0;
	struct writers *w;
	struct errtext et;
	int err = 0, failed = 0;

	*h = (struct outages){.failover = json_array(),
	    .all = json_array(),
	    .outage = json_array()};
	/* With any fault other than "kill", the faulty server can stay
	 * connected without responding.  Use a session, so that clients can
	 * retry a put on another server. */
	if (writers_new(b->lab.endpoints, b->fault, b->run.clients,
		b->run.value_size, is_kill ? PUT_MS : PUT_SILENT_MS,
		is_kill ? 0 : CLIENT_SESSION, &stop, &w, &et) < 0) {
		warnx("%s", et.text);
		return EX_OSERR;
	}
	writers_mark(w, 1);
	for (unsigned n = 1; n <= times && failed == 0 && stop == 0; n++)
		failed = fail_leader(b, w, n, times, h);
	writers_end(w);
	if (stop == 0)
		err = writers_check(w, &h->count, &et);
	writers_free(w);
	if (err == 0 && (failed == 0 || stop != 0))
		return 0;
	if (err < 0)
		warnx("%s", et.text);
	else
		warnx("cannot measure a failover: %s", strerror(-failed));
	return EX_UNAVAILABLE;
}

static void
free_outages(struct outages *h)
{
	json_decref(h->failover);
	json_decref(h->all);
	json_decref(h->outage);
}

/*
 * Print the median times until writes resumed, for killed and for suspended
 * leaders.
 */
static void
print_medians(
    const struct bench *b, const json_t *killed, const json_t *vanished)
{
	if (b->run.progress == RUN_TEXT && stop == 0)
		fprintf(stderr,
		    "median time until writes resumed: %.0f ms (leader "
		    "killed), %.0f ms (leader suspended)\n",
		    json_number_value(json_object_get(killed, "median")),
		    json_number_value(json_object_get(vanished, "median")));
}

static int
run_failover(struct bench *b)
{
	struct outages outages, gone = {.failover = NULL};
	const char *fault = b->fault;
	json_t *vanished = json_null(), *took;
	int status = fail_leaders(b, b->kills, &outages);

	if (status == 0 && b->vanish > 0 && stop == 0) {
		/* A suspended server is silent, but keeps its connections
		 * open.  To clients, this looks like a failed machine. */
		b->fault = "pause";
		status = fail_leaders(b, b->vanish, &gone);
	}
	if (status != 0) {
		free_outages(&outages);
		free_outages(&gone);
		return status;
	}
	took = summarize_times(json_incref(outages.failover));
	if (gone.failover != NULL) {
		vanished = summarize_times(json_incref(gone.failover));
		if (strcmp(fault, "kill") == 0)
			print_medians(b, took, vanished);
	}
	b->result = json_pack("{s:s,s:s,s:I,s:o,s:o,s:o,s:o,s:b}", "bench",
	    b->name, "fault", fault, "kills",
	    (json_int_t)json_array_size(outages.failover), "failover_ms", took,
	    "vanished_ms", vanished, "all_clients_ms",
	    summarize_times(json_incref(outages.all)), "outage_ms",
	    summarize_times(json_incref(outages.outage)), "interrupted",
	    (int)(stop != 0));
	free_outages(&outages);
	free_outages(&gone);
	/* After an interruption, omit the put counts, because the stored values
	 * were not checked. */
	if (b->result != NULL && stop == 0)
		json_object_update_new(b->result,
		    json_pack("{s:I,s:I,s:I,s:I}", "acknowledged",
			(json_int_t)(outages.count.acknowledged +
				     gone.count.acknowledged),
			"unknown",
			(json_int_t)(outages.count.unknown +
				     gone.count.unknown),
			"errors",
			(json_int_t)(outages.count.errors + gone.count.errors),
			"lost",
			(json_int_t)(outages.count.lost + gone.count.lost)));
	if (b->result != NULL)
		json_object_set_new(
		    b->result, "conditions", failover_conditions(b));
	return stop == 0 && outages.count.lost + gone.count.lost > 0 ? 1 : 0;
}

/* ---- all benches -------------------------------------------------------- */

static int
print_bench(struct bench *b)
{
	int status;

	if (b->result == NULL) {
		warnx("out of memory");
		return EX_OSERR;
	}
	json_object_set_new(b->result, "bench", json_string(b->name));
	status = summary_output(b->result, &b->run);
	json_decref(b->result);
	return status;
}

int
cmd_bench(int argc, char **argv)
{
	static struct bench b;
	struct errtext et;
	int status, err;

	/* The cluster of a bench has only one group, and no TLS. */
	(void)setenv("RAFT_GROUP", "", 1);
	(void)setenv("RAFT_TLS_CA", "", 1);
	(void)setenv("RAFT_TLS_CERT", "", 1);
	(void)setenv("RAFT_TLS_KEY", "", 1);
	if (argc > 1 && bench_steps_has(argv[1]))
		return bench_steps(argc, argv);
	status = parse_bench_options(&b, argc, argv);
	if (status >= 0)
		return status;
	if (b.run.history != NULL) {
		fprintf(stderr, "loadgen: bench does not support --history\n");
		return EX_USAGE;
	}
	measure_catch_signals(bench_stop_cb);
	measure_catch_hangup(bench_stop_cb);
	err = lab_start(&b.lab, &b.lab_config, &stop, &et);
	if (err < 0) {
		if (err != -EINTR)
			warnx("%s", et.text);
		return err == -EINTR ? 128 + stop : EX_UNAVAILABLE;
	}
	b.run.endpoints = b.lab.endpoints;
	run_options_warn_connections(&b.run);
	run_options_start_empty(&b.run);
	b.fsync = lab_fsync(&b.lab);
	status = is_failover(&b) ? run_failover(&b) : run_steady(&b);
	if (status <= 1 || b.result != NULL) {
		err = print_bench(&b);
		status = err != 0 ? err : status;
	}
	json_decref(b.fsync);
	if (lab_stop(&b.lab) < 0)
		warnx("cannot remove '%s'", b.lab.dir);
	return status;
}
