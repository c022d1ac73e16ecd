/*
 * bench_steps.c - `loadgen bench snapshot` and `loadgen bench reconfigure`.
 *
 * The same load runs twice: first on its own, then while a thread executes
 * steps such as taking a snapshot or adding a server.  The difference shows the
 * cost of the steps.
 */
#include "loadgen/bench_steps.h"

#include <err.h>
#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <time.h>

#include "loadgen/bench_cluster.h"
#include "loadgen/measure.h"
#include "loadgen/summary.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/thread.h"
#include "raftctl/lib/client/client.h"

#define ARGS_MAX 256
#define STEP_MS 120000
#define SETTLE_MS 1000 /* how long the load continues after the last step */

struct bench {
	const struct kind *kind;
	struct lab_config lab_config;
	struct lab lab;
	struct run_options run;
	json_t *steps;	 /* results of the executed steps */
	char why[400];	 /* reason for a failure */
	int load_status; /* exit status of the last load */
};

struct kind {
	const char *name;
	const char *const *run; /* default options of the load */
	int (*steps)(struct bench *);
};

/*
 * `signalled` is the signal that arrived, or 0.  `ended` is not 0 if the load
 * must stop.
 */
static volatile int signalled, ended;

static void
signal_cb(int sig)
{
	signalled = ended = sig;
}

/* ---- steps -------------------------------------------------------------- */

static int
fail_step(struct bench *b, const char *what, const char *why)
{
	if (signalled == 0)
		(void)snprintf(b->why, sizeof(b->why), "'%.64s' failed: %.300s",
		    what, why);
	return -1;
}

/*
 * Record the result of a step.  `details` can be NULL.  This function takes
 * ownership of `details`.
 */
static void
add_step_result(
    struct bench *b, const char *what, uint64_t since_ns, json_t *details)
{
	json_t *o = json_pack("{s:s,s:f}", "what", what, "ms",
	    (double)(mono_ns() - since_ns) / 1e6);

	if (o != NULL && details != NULL)
		json_object_update(o, details);
	json_decref(details);
	json_array_append_new(b->steps, o);
}

static int
run_raftctl_step(struct bench *b, const char *what, const char *const words[])
{
	uint64_t t = mono_ns();

	if (signalled != 0 || lab_raftctl(&b->lab, words) < 0)
		return fail_step(b, what, "raftctl reported an error");
	add_step_result(b, what, t, NULL);
	return 0;
}

/*
 * Call a method on one server, and read the numeric response fields named in
 * `keys`.
 */
static int
call_server(struct bench *b, const char *endpoint, const char *method,
    const char *const keys[], json_int_t *values)
{
	const struct client_config c = {
	    .endpoints = endpoint, .stall_ms = STEP_MS};
	struct client_answer a;
	struct client_sync *sync;
	struct errtext et = {""};
	struct mp_cur cur;
	struct mp_map m;
	int r = 0;

	if (client_sync_open(&c, &sync, &et) < 0)
		return fail_step(b, method, et.text);
	if (client_sync_call(sync, method, mp_span("\x90", 1), CLIENT_READ,
		STEP_MS, &a) != WIRE_OK)
		r = fail_step(b, method,
		    a.error.message[0] != '\0' ? a.error.message
					       : a.error.cause);
	cur = mp_cur(a.result.data, a.result.len);
	if (r == 0 && mp_read_mapping(&cur, &m) < 0)
		r = fail_step(b, method, "the response is not a map");
	if (r == 0 && strcmp(method, "status") == 0) {
		struct mp_cur inner;

		if (mp_get(&m, "snapshots", &inner) < 0 ||
		    mp_read_mapping(&inner, &m) < 0)
			r = fail_step(
			    b, method, "the response has no \"snapshots\"");
	}
	for (int i = 0; r == 0 && keys[i] != NULL; i++) {
		char missing[80];
		uint64_t v;

		(void)snprintf(missing, sizeof(missing),
		    "the response has no \"%s\"", keys[i]);
		if (mp_get_u64(&m, keys[i], &v) < 0)
			r = fail_step(b, method, missing);
		else
			values[i] = (json_int_t)v;
	}
	mp_buf_release(&a.result);
	client_sync_close(sync);
	return r;
}

/* Call fn with the address of each server. */
static int
for_each_server(
    struct bench *b, int (*fn)(struct bench *, const char *, void *), void *ctx)
{
	char *list = strdup(b->lab.endpoints), *rest;
	int r = list == NULL ? fail_step(b, "snapshot", "out of memory") : 0;

	for (char *e = list != NULL ? strtok_r(list, ",", &rest) : NULL;
	     r == 0 && e != NULL; e = strtok_r(NULL, ",", &rest))
		r = signalled != 0 ? -1 : fn(b, e, ctx);
	free(list);
	return r;
}

static int
take_snapshot(struct bench *b, const char *endpoint, void *ctx)
{
	static const char *const keys[] = {"id", "index", "bytes", NULL};
	uint64_t t = mono_ns();
	json_int_t v[3];

	(void)ctx;
	if (call_server(b, endpoint, "snapshot", keys, v) < 0)
		return -1;
	add_step_result(b, "snapshot", t,
	    json_pack(
		"{s:I,s:I,s:I}", "id", v[0], "index", v[1], "bytes", v[2]));
	return 0;
}

static int
compact_server(struct bench *b, const char *endpoint, void *ctx)
{
	static const char *const keys[] = {"bytes", NULL};

	return call_server(b, endpoint, "compact", keys, ctx);
}

static int
add_sent_bytes(struct bench *b, const char *endpoint, void *ctx)
{
	static const char *const keys[] = {"sent_bytes", NULL};
	json_int_t *sum = ctx, v;

	if (call_server(b, endpoint, "status", keys, &v) < 0)
		return -1;
	*sum += v;
	return 0;
}

/* Add a server and wait until it is a voter. */
static int
add_server(struct bench *b, json_t *details)
{
	char id[16];
	const char *const wait[] = {"wait", "member", id, "voter", NULL};
	uint64_t t = mono_ns();

	(void)snprintf(id, sizeof(id), "%u", b->lab_config.servers + 1);
	if (signalled != 0 || lab_add(&b->lab) < 0 ||
	    lab_raftctl(&b->lab, wait) < 0) {
		json_decref(details);
		return fail_step(
		    b, "add", "raftlab or raftctl reported an error");
	}
	add_step_result(b, "add", t, details);
	return 0;
}

static int
snapshot_steps(struct bench *b)
{
	json_int_t bytes = 0, before = 0, after = 0;
	json_t *details = json_object();

	if (for_each_server(b, take_snapshot, NULL) < 0 ||
	    for_each_server(b, compact_server, &bytes) < 0 ||
	    for_each_server(b, add_sent_bytes, &before) < 0 ||
	    add_server(b, json_incref(details)) < 0 ||
	    for_each_server(b, add_sent_bytes, &after) < 0) {
		json_decref(details);
		return -1;
	}
	json_decref(details);
	json_object_update_new(
	    json_array_get(b->steps, json_array_size(b->steps) - 1),
	    json_pack("{s:I,s:I}", "snapshot_bytes", bytes, "sent_bytes",
		after - before));
	return 0;
}

static int
reconfigure_steps(struct bench *b)
{
	char id[16];
	const char *const demote[] = {"demote", id, NULL};
	const char *const promote[] = {"promote", id, NULL};
	const char *const removal[] = {"remove", id, NULL};
	const char *const transfer[] = {"transfer", NULL};

	(void)snprintf(id, sizeof(id), "%u", b->lab_config.servers + 1);
	return add_server(b, NULL) < 0 ||
		       run_raftctl_step(b, "transfer", transfer) < 0 ||
		       run_raftctl_step(b, "demote", demote) < 0 ||
		       run_raftctl_step(b, "promote", promote) < 0 ||
		       run_raftctl_step(b, "remove", removal) < 0
		   ? -1
		   : 0;
}

static void *
steps_main(void *arg)
{
	struct bench *b = arg;
	struct timespec settle = {
	    SETTLE_MS / 1000, SETTLE_MS % 1000 * 1000000L};

	if (b->kind->steps(b) == 0)
		(void)nanosleep(&settle, NULL);
	ended = 1;
	return NULL;
}

/* ---- the load ------------------------------------------------------------ */

struct measurement {
	struct bench *bench;
	bool with_steps, started;
	pthread_t thread;
};

static void
steps_phase_cb(enum run_phase phase, void *ctx)
{
	struct measurement *m = ctx;

	if (phase != RUN_MEASURE || !m->with_steps || m->started)
		return;
	m->started = thread_start(&m->thread, steps_main, m->bench) == 0;
	if (!m->started) {
		(void)fail_step(
		    m->bench, m->bench->kind->name, "cannot start a thread");
		ended = 1;
	}
}

/*
 * Copy the result fields that the bench prints for each of its two load runs.
 */
static json_t *
select_results(json_t *result)
{
	static const char *const keys[] = {"ops", "seconds", "ops_per_s",
	    "errors", "unknown", "latency_ms", "by_op", "intervals", "late",
	    "absent", "watch", "lock"};
	json_t *o = json_object();

	for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
		if (json_object_get(result, keys[i]) != NULL)
			json_object_set(
			    o, keys[i], json_object_get(result, keys[i]));
	return o;
}

/*
 * Run the load.  If with_steps is set, execute the steps of the bench during
 * the load.  Return NULL after an error.
 */
static json_t *
run_load(struct bench *b, const struct run_options *opt, bool with_steps,
    json_t **conditions)
{
	struct measurement m = {.bench = b, .with_steps = with_steps};
	const struct measure how = {.opt = opt,
	    .stop = &ended,
	    .phase_cb = steps_phase_cb,
	    .phase_ctx = &m};
	json_t *result, *out = NULL;

	result = measure(&how, &b->load_status);
	if (m.started)
		(void)pthread_join(m.thread, NULL);
	if (result != NULL && b->load_status == 0 && b->why[0] == '\0' &&
	    signalled == 0) {
		out = select_results(result);
		*conditions =
		    json_incref(json_object_get(result, "conditions"));
	}
	json_decref(result);
	return out;
}

static int
run_steps_bench(struct bench *b)
{
	struct run_options opt = b->run;
	json_t *quiet, *during = NULL, *c = NULL, *o;
	int status;

	opt.endpoints = b->lab.endpoints;
	run_options_warn_connections(&opt);
	run_options_start_empty(&opt);
	quiet = run_load(b, &opt, false, &c);
	json_decref(c);
	c = NULL;
	/* The second load runs until steps_main() has completed all steps. */
	opt.load = opt.preloads = false;
	opt.ops = 0;
	opt.time_ms = UINT64_C(3600) * 1000;
	if (quiet != NULL)
		during = run_load(b, &opt, true, &c);
	if (during == NULL) {
		if (b->why[0] != '\0')
			warnx("%s", b->why);
		json_decref(quiet);
		if (signalled != 0)
			return 128 + signalled;
		return b->load_status != 0 ? b->load_status : EX_UNAVAILABLE;
	}
	lab_config_json(&b->lab_config, c);
	json_object_set_new(c, "fsync_ms", lab_fsync(&b->lab));
	o = json_pack("{s:s,s:O,s:o,s:o,s:o}", "bench", b->kind->name, "steps",
	    b->steps, "quiet", quiet, "during", during, "conditions", c);
	if (o == NULL) {
		warnx("out of memory");
		return EX_OSERR;
	}
	status = summary_output(o, &b->run);
	json_decref(o);
	return status;
}

/* ---- options ------------------------------------------------------------- */

static const char *const snapshot_run[] = {"--load", "--keys", "100000",
    "--mix", "put=50,get=50", "--clients", "64", "--rate", "1000", "--time",
    "3s", "--warmup", "500ms", NULL};
static const char *const reconfigure_run[] = {"--keys", "10000", "--mix",
    "put=50,get=50", "--clients", "8", "--time", "3s", "--warmup", "500ms",
    NULL};

static const struct kind kinds[] = {{"snapshot", snapshot_run, snapshot_steps},
    {"reconfigure", reconfigure_run, reconfigure_steps}};

static const struct kind *
find_kind(const char *name)
{
	for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++)
		if (strcmp(kinds[i].name, name) == 0)
			return &kinds[i];
	return NULL;
}

bool
bench_steps_has(const char *name)
{
	return find_kind(name) != NULL;
}

/*
 * Parse the options.  Return -1 if they are valid.  After --help or an error,
 * return the exit status.
 */
static int
parse_steps_options(struct bench *b, int argc, char **argv)
{
	char *rest[ARGS_MAX + 32];
	int i, k = 0, status = -1;

	b->kind = find_kind(argv[1]);
	lab_config_init(&b->lab_config);
	if (argc > ARGS_MAX) {
		fprintf(stderr, "loadgen: too many arguments\n");
		return EX_USAGE;
	}
	rest[k++] = argv[0];
	for (const char *const *o = b->kind->run; *o != NULL; o++)
		rest[k++] = (char *)(uintptr_t)*o;
	for (i = 2; i < argc && strcmp(argv[i], "--") != 0;) {
		int n = lab_config_parse(
		    &b->lab_config, LAB_SERVERS_MAX - 1, argv, i, &status);

		if (status >= 0)
			return status;
		if (n == 0)
			rest[k++] = argv[i++];
		i += n;
	}
	rest[k] = NULL;
	b->lab_config.raftd_args = i < argc ? argv + i + 1 : argv + argc;
	if (setenv("RAFT_ENDPOINTS", LAB_NO_ENDPOINTS, 1) < 0)
		return EX_OSERR;
	status = run_options_parse(k, rest, &b->run);
	if (status < 0 && (strcmp(b->run.endpoints, LAB_NO_ENDPOINTS) != 0 ||
			      b->run.history != NULL || b->run.hgrm != NULL)) {
		fprintf(stderr,
		    "loadgen: bench %s does not support -s, --history or "
		    "--hgrm\n",
		    b->kind->name);
		return EX_USAGE;
	}
	return status;
}

int
bench_steps(int argc, char **argv)
{
	static struct bench b;
	struct errtext et;
	int status = parse_steps_options(&b, argc, argv), error;

	if (status >= 0)
		return status;
	measure_catch_signals(signal_cb);
	measure_catch_hangup(signal_cb);
	b.steps = json_array();
	error = lab_start(&b.lab, &b.lab_config, &signalled, &et);
	if (error < 0) {
		if (error != -EINTR)
			warnx("%s", et.text);
		status = error == -EINTR ? 128 + signalled : EX_UNAVAILABLE;
	} else {
		status = run_steps_bench(&b);
	}
	json_decref(b.steps);
	if (lab_stop(&b.lab) < 0)
		warnx("cannot remove '%s'", b.lab.dir);
	return status;
}
