/*
 * run_options.c - the options of `loadgen run`.
 */
#include "loadgen/load/run_options.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#include "loadgen/load/probes.h"
#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/client/client.h"
#include "raftctl/lib/client/servers/discover.h"
#include "raftctl/lib/client/servers/endpoint.h"
#include "raftctl/lib/client/servers/settings.h"
#include "raftctl/lib/client/servers/tls_environment.h"
#include "raftctl/lib/program/options.h"
#include "raftctl/lib/tls/tls.h"
#include "raftctl/lib/wire/wire.h"

/* A longer duration is reduced, because a run counts in nanoseconds. */
#define DURATION_MS_MAX (100000 * UINT64_C(86400000))
/* Limits of the keys that are stored unasked, and take the servers' memory. */
#define PRELOAD_KEYS_MAX 1000000u
#define PRELOAD_BYTES_MAX (64u << 20)

const char *const run_read_names[RUN_READS] = {
    "linearizable", "lease", "stale"};
const char *const run_target_names[RUN_TARGETS] = {"any", "leader"};
const char *const run_values_names[RUN_VALUES_KINDS] = {"random", "text"};
static const char *const progress_names[RUN_PROGRESSES] = {
    "text", "json", "none"};
static const char *const output_names[] = {"text", "json"};

enum {
	OPT_ENDPOINTS,
	OPT_GROUP,
	OPT_CLIENTS,
	OPT_PIPELINE,
	OPT_CONNECTIONS,
	OPT_RATE,
	OPT_TIME,
	OPT_OPS,
	OPT_WARMUP,
	OPT_TIMEOUT,
	OPT_MIX,
	OPT_PRESET,
	OPT_DIST,
	OPT_KEYS,
	OPT_PREFIX,
	OPT_FRESH,
	OPT_VALUE_SIZE,
	OPT_VALUES,
	OPT_WATCHERS,
	OPT_LOCKERS,
	OPT_LOAD,
	OPT_READ,
	OPT_TARGET,
	OPT_SEED,
	OPT_HISTORY,
	OPT_HGRM,
	OPT_PROGRESS,
	OPT_JSON,
	OPT_OUTPUT,
	OPT_HELP,
};

static const struct program_option run_options[] = {
    [OPT_ENDPOINTS] = {"endpoints", 's', "ADDR,...",
	"server addresses; default $RAFT_ENDPOINTS"},
    [OPT_GROUP] = {"group", 'g', "GROUP",
	"Raft group name or number; default $RAFT_GROUP"},
    [OPT_CLIENTS] = {"clients", 0, "N", "number of clients; default 1"},
    [OPT_PIPELINE] = {"pipeline", 0, "N",
	"maximum requests in flight per client; default 1"},
    [OPT_CONNECTIONS] = {"connections", 0, "N",
	"connections, at most one per client; default 16"},
    [OPT_RATE] = {"rate", 0, "R", "start R operations per second (open loop)"},
    [OPT_TIME] = {"time", 0, "D", "duration of the measurement; default 10s"},
    [OPT_OPS] = {"ops", 0, "N",
	"measure exactly N operations; overrides --time"},
    [OPT_WARMUP] = {"warmup", 0, "D",
	"warm-up time; default 1s, or 0s with --ops"},
    [OPT_TIMEOUT] = {"timeout", 0, "D",
	"time limit for each operation; default 5s"},
    [OPT_MIX] = {"mix", 0, "OP=N,...",
	"weight of each operation; default put=50,get=50"},
    [OPT_PRESET] = {"preset", 0, "NAME",
	"YCSB workload, ycsb-a to ycsb-f; implies --load"},
    [OPT_DIST] = {"dist", 0, "NAME", "key distribution; default uniform"},
    [OPT_KEYS] = {"keys", 0, "N", "number of keys; default 100000"},
    [OPT_PREFIX] = {"prefix", 0, "TEXT",
	"prefix of the generated keys; default empty"},
    [OPT_FRESH] = {"fresh", 0, NULL,
	"use a new prefix, and delete its keys at the end"},
    [OPT_VALUE_SIZE] = {"value-size", 0, "SIZE",
	"size of each value; default 256 bytes"},
    [OPT_VALUES] = {"values", 0, "KIND",
	"content of the values: random (default) or text"},
    [OPT_WATCHERS] = {"watchers", 0, "N",
	"also measure watch latency with N watchers"},
    [OPT_LOCKERS] = {"lockers", 0, "N",
	"also measure lock handover time among N clients"},
    [OPT_LOAD] = {"load", 0, NULL, "store every key once before the warm-up"},
    [OPT_READ] = {"read", 0, "MODE",
	"read mode: linearizable (default), lease or stale"},
    [OPT_TARGET] = {"target", 0, "WHICH",
	"connect to any or leader; default: by the mix"},
    [OPT_SEED] = {"seed", 0, "N", "seed of all random choices; default 1"},
    [OPT_HISTORY] = {"history", 0, "FILE",
	"record all operations in FILE for 'loadgen check'"},
    [OPT_HGRM] = {"hgrm", 0, "FILE",
	"write latencies to FILE in HdrHistogram format"},
    [OPT_PROGRESS] = {"progress", 0, "FORMAT",
	"progress output: text (default), json or none"},
    [OPT_JSON] = {"json", 'j', NULL, "print JSON; same as -o json"},
    [OPT_OUTPUT] = {"output", 'o', "FORMAT",
	"format of the result: text or json"},
    [OPT_HELP] = {"help", 0, NULL, "print this help"},
    {0},
};

static void
run_usage(FILE *to)
{
	fprintf(to, "usage: loadgen run [-s ADDR,...] [-g GROUP] [options]\n");
	options_print(to, run_options);
	fputs(
	    "Operations for --mix: put get delete cas append insert scan rmw\n"
	    "  ifrev range txn publish consume lock lease watch\n"
	    "Operations for --mix on stream groups: produce fetch trim\n"
	    "Distributions for --dist: uniform, zipf (a few hot keys),\n"
	    "  seq (sequential), latest (mostly the newest keys)\n",
	    to);
}

static int
option_error(const char *option, const char *arg, const char *expected)
{
	fprintf(stderr, "loadgen: --%s must be %s, not '%s'\n", option,
	    expected, arg);
	return EX_USAGE;
}

/* Parse a number.  Set *rest to the text after the number, such as a unit. */
static int
parse_integer(const char *text, uint64_t *v, const char **rest)
{
	char *end;

	if (*text < '0' || *text > '9')
		return -EINVAL;
	errno = 0;
	*v = strtoull(text, &end, 10);
	*rest = end;
	return errno != 0 ? -EINVAL : 0;
}

/* Return the factor of the text after a count or a rate, or 0 if invalid. */
static uint64_t
parse_factor(const char *unit)
{
	if (strcmp(unit, "k") == 0 || strcmp(unit, "K") == 0)
		return 1000;
	return strcmp(unit, "M") == 0 ? 1000000 : unit[0] == '\0';
}

static int
parse_count(const char *name, const char *arg, uint64_t min, uint64_t max,
    uint64_t *out)
{
	const char *rest;
	uint64_t v;

	if (parse_integer(arg, &v, &rest) < 0 || parse_factor(rest) == 0 ||
	    __builtin_mul_overflow(v, parse_factor(rest), &v))
		return option_error(name, arg, "a number");
	if (v < min || v > max) {
		fprintf(stderr,
		    "loadgen: --%s must be from %llu to %llu, not %s\n", name,
		    (unsigned long long)min, (unsigned long long)max, arg);
		return EX_USAGE;
	}
	*out = v;
	return -1;
}

static int
parse_count32(const char *name, const char *arg, uint32_t min, uint32_t max,
    uint32_t *out)
{
	uint64_t v;
	int r = parse_count(name, arg, min, max, &v);

	if (r < 0)
		*out = (uint32_t)v;
	return r;
}

static int
parse_duration(const char *name, const char *arg, uint64_t *ms)
{
	uint64_t v;

	if (units_duration_ms(arg, &v) < 0)
		return option_error(
		    name, arg, "a duration with a unit, such as 5s or 1h30m");
	*ms = v < DURATION_MS_MAX ? v : DURATION_MS_MAX;
	return -1;
}

static int
parse_value_size(const char *name, const char *arg, uint32_t max, uint32_t *out)
{
	uint64_t v;

	if (units_size(arg, &v) < 0)
		return option_error(name, arg, "a size such as 256 or 4K");
	if (v > max) {
		fprintf(stderr,
		    "loadgen: --%s must be at most %u bytes, not '%s'\n", name,
		    max, arg);
		return EX_USAGE;
	}
	*out = (uint32_t)v;
	return -1;
}

static int
parse_name(const char *name, const char *arg, const char *const *names,
    unsigned count, unsigned *out)
{
	unsigned i;

	for (i = 0; i < count; i++) {
		if (strcmp(arg, names[i]) == 0) {
			*out = i;
			return -1;
		}
	}
	return option_error(
	    name, arg, "one of the values in 'loadgen run --help'");
}

static int
parse_rate(const char *arg, double *rate)
{
	char *end;

	errno = 0;
	*rate = strtod(arg, &end);
	*rate *= (double)parse_factor(end);
	if (errno != 0 || end == arg || !(*rate > 0) || *rate > 1e9)
		return option_error(
		    "rate", arg, "a number of operations per second");
	return -1;
}

/*
 * Check the key prefix.  The prefix must not need JSON escapes, because the
 * recorder writes keys to the history unescaped.
 */
static int
parse_prefix(const char *arg, const char **prefix)
{
	const char *p;

	for (p = arg; *p != '\0'; p++)
		if (*p < ' ' || *p > '~' || *p == '"' || *p == '\\')
			return option_error(
			    "prefix", arg, "printable ASCII without \" and \\");
	if (strlen(arg) > RUN_PREFIX_MAX) {
		fprintf(stderr,
		    "loadgen: --prefix must have at most %d bytes\n",
		    RUN_PREFIX_MAX);
		return EX_USAGE;
	}
	*prefix = arg;
	return -1;
}

static int
parse_work(int c, const char *arg, struct run_options *o)
{
	struct errtext et;
	int r;

	if (c == OPT_MIX) {
		r = work_parse_mix(arg, &o->work, &et);
	} else if (c == OPT_DIST) {
		r = work_parse_dist(arg, &o->work, &et);
	} else {
		r = work_parse_preset(arg, &o->work, &et);
		o->load = true;
	}
	if (r == 0)
		return -1;
	fprintf(stderr, "loadgen: %s\n", et.text);
	return EX_USAGE;
}

static int
set_run_option(int c, const char *name, const char *arg, struct run_options *o)
{
	unsigned choice;
	uint64_t n;
	int r;

	switch (c) {
	case OPT_ENDPOINTS:
		o->endpoints = arg;
		return -1;
	case OPT_GROUP: /* the connection code gets the group from RAFT_GROUP */
		return setenv("RAFT_GROUP", arg, 1) < 0 ? EX_OSERR : -1;
	case OPT_CLIENTS:
		return parse_count32(name, arg, 1, RUN_SLOTS_MAX, &o->clients);
	case OPT_PIPELINE:
		return parse_count32(name, arg, 1, RUN_SLOTS_MAX, &o->pipeline);
	case OPT_CONNECTIONS:
		return parse_count32(
		    name, arg, 1, RUN_LINKS_MAX, &o->asked_connections);
	case OPT_RATE:
		return parse_rate(arg, &o->rate);
	case OPT_TIME:
		return parse_duration(name, arg, &o->time_ms);
	case OPT_OPS:
		return parse_count(name, arg, 1, INT64_MAX, &o->ops);
	case OPT_WARMUP:
		return parse_duration(name, arg, &o->warmup_ms);
	case OPT_TIMEOUT:
		r = parse_duration(name, arg, &n);
		if (r < 0 && (n == 0 || n > 3600000))
			return option_error(name, arg, "from 1ms to 1h");
		o->timeout_ms = r < 0 ? (uint32_t)n : o->timeout_ms;
		return r;
	case OPT_KEYS:
		return parse_count(name, arg, 1, WORK_KEYS_MAX, &o->work.keys);
	case OPT_SEED:
		return parse_count(name, arg, 0, UINT64_MAX, &o->work.seed);
	case OPT_VALUE_SIZE:
		return parse_value_size(
		    name, arg, WIRE_VALUE_LEN_MAX, &o->value_size);
	case OPT_PREFIX:
		o->has_prefix = true;
		return parse_prefix(arg, &o->prefix);
	case OPT_FRESH:
		o->is_fresh = true;
		return -1;
	case OPT_VALUES:
		r = parse_name(
		    name, arg, run_values_names, RUN_VALUES_KINDS, &choice);
		o->values = r < 0 ? (enum run_values)choice : o->values;
		return r;
	case OPT_WATCHERS:
		return parse_count32(
		    name, arg, 1, PROBES_CLIENTS_MAX, &o->watchers);
	case OPT_LOCKERS:
		return parse_count32(
		    name, arg, 2, PROBES_CLIENTS_MAX, &o->lockers);
	case OPT_HISTORY:
		o->history = arg;
		return -1;
	case OPT_HGRM:
		o->hgrm = arg;
		return -1;
	case OPT_LOAD:
		o->load = true;
		return -1;
	case OPT_READ:
		r = parse_name(name, arg, run_read_names, RUN_READS, &choice);
		o->read = r < 0 ? (enum run_read)choice : o->read;
		return r;
	case OPT_TARGET:
		r = parse_name(
		    name, arg, run_target_names, RUN_TARGETS, &choice);
		o->target = r < 0 ? (enum run_target)choice : o->target;
		o->has_target = true;
		return r;
	case OPT_PROGRESS:
		r = parse_name(
		    name, arg, progress_names, RUN_PROGRESSES, &choice);
		o->progress = r < 0 ? (enum run_progress)choice : o->progress;
		return r;
	case OPT_JSON:
		o->output = RUN_OUTPUT_JSON;
		return -1;
	case OPT_OUTPUT:
		r = parse_name(name, arg, output_names, 2, &choice);
		o->output = r < 0 ? (enum run_output)choice : o->output;
		return r;
	case OPT_HELP:
		run_usage(stdout);
		return 0;
	default: /* mix, preset, dist */
		return parse_work(c, arg, o);
	}
}

static void
set_defaults(struct run_options *o)
{
	memset(o, 0, sizeof(*o));
	o->endpoints = settings_get("RAFT_ENDPOINTS");
	o->clients = o->pipeline = 1;
	o->time_ms = 10000;
	o->warmup_ms = UINT64_MAX;
	o->timeout_ms = 5000;
	o->work.share[WORK_PUT] = o->work.share[WORK_GET] = 50;
	o->work.keys = 100000;
	o->work.seed = 1;
	o->value_size = 256;
	o->values = RUN_VALUES_KINDS;
	o->prefix = "";
	o->output = RUN_OUTPUT_AUTO;
}

/*
 * Check the addresses and the TLS settings before the run creates connections.
 */
static int
check_servers(const char *servers, struct errtext *et)
{
	struct endpoint *endpoints;
	struct tls *tls;
	unsigned count;
	int error = endpoint_parse_list(servers, &endpoints, &count, et);

	if (error < 0)
		return error;
	error = tls_from_environment(endpoints, count, &tls, et);
	tls_free(tls);
	free(endpoints);
	return error;
}

/* Check whether --history can be combined with the other options. */
static int
check_files(const struct run_options *o)
{
	if (o->history == NULL)
		return -1;
	if (o->work.share[WORK_SCAN] > 0 && !work_needs_calls(&o->work)) {
		fprintf(stderr, "loadgen: --history does not support the "
				"operation 'scan': use 'range'\n");
		return EX_USAGE;
	}
	if (o->hgrm != NULL && strcmp(o->history, o->hgrm) == 0) {
		fprintf(stderr,
		    "loadgen: --history and --hgrm must be different files\n");
		return EX_USAGE;
	}
	if (o->watchers + o->lockers > 0 && work_needs_calls(&o->work)) {
		fprintf(stderr, "loadgen: if --mix contains 'ifrev', 'range', "
				"'txn', 'publish', 'consume', 'lock', 'lease' "
				"or 'watch', then --history cannot be combined "
				"with --watchers or --lockers\n");
		return EX_USAGE;
	}
	return -1;
}

/*
 * If the workload uses a stream group, reject options that need keys, because
 * stream groups have no keys.
 */
static int
check_work(const struct run_options *o)
{
	if (!work_has_streams(&o->work))
		return -1;
	if (work_has_keys(&o->work)) {
		fprintf(stderr,
		    "loadgen: --mix cannot combine the stream operations "
		    "'produce', 'fetch' and 'trim' with operations on keys\n");
		return EX_USAGE;
	}
	if (o->load || o->watchers + o->lockers > 0) {
		fprintf(stderr,
		    "loadgen: --load, --watchers and --lockers need keys, "
		    "which stream groups do not have\n");
		return EX_USAGE;
	}
	return -1;
}

static int
check_fresh(const struct run_options *o)
{
	if (!o->is_fresh)
		return -1;
	if (work_has_streams(&o->work)) {
		fprintf(stderr,
		    "loadgen: --fresh needs keys; for streams, use "
		    "a new group: raftctl group add --streams NAME\n");
		return EX_USAGE;
	}
	if (strlen(o->prefix) > RUN_PREFIX_MAX - RUN_FRESH_LEN) {
		fprintf(stderr,
		    "loadgen: with --fresh, --prefix must have at most %d "
		    "bytes\n",
		    RUN_PREFIX_MAX - RUN_FRESH_LEN);
		return EX_USAGE;
	}
	return -1;
}

/*
 * If the given servers lack the group, use a server that has it.  Leave all
 * errors to the load.
 */
static void
find_replica(struct run_options *o)
{
	static char found[ENDPOINT_TEXT_MAX];
	const uint32_t wait_ms = client_server_wait_ms(o->timeout_ms);
	const struct client_config config = {.endpoints = o->endpoints,
	    .finds_replicas = true,
	    .connect_ms = wait_ms,
	    .greet_ms = wait_ms};
	struct client_answer a;
	struct client_sync *c;

	if (client_group(NULL) == NULL ||
	    client_sync_open(&config, &c, NULL) < 0)
		return;
	if (client_sync_call(c, "hello", mp_span(NULL, 0),
		CLIENT_READ | CLIENT_ONCE, o->timeout_ms, &a) == WIRE_OK &&
	    !client_set_is_given(client_sync_set(c), a.server)) {
		(void)snprintf(found, sizeof(found), "%s", a.endpoint);
		o->endpoints = found;
	}
	mp_buf_release(&a.result);
	client_sync_close(c);
}

/* Check combinations of options. */
static int
check_run_options(struct run_options *o)
{
	struct errtext et = {""};
	static char *found; /* never freed */

	if (o->endpoints == NULL || o->endpoints[0] == '\0') {
		fprintf(stderr, "loadgen: no server given: use -s ADDR or set "
				"RAFT_ENDPOINTS\n");
		return EX_USAGE;
	}
	if (discover(o->endpoints, o->timeout_ms, &found, &et) < 0) {
		fprintf(stderr, "loadgen: %s\n", et.text);
		return EX_UNAVAILABLE;
	}
	if (found != NULL)
		o->endpoints = found;
	if (check_servers(o->endpoints, &et) < 0) {
		fprintf(stderr, "loadgen: %s\n", et.text);
		return EX_USAGE;
	}
	if ((uint64_t)o->clients * o->pipeline > RUN_SLOTS_MAX) {
		fprintf(stderr,
		    "loadgen: the product of --clients and --pipeline must be "
		    "at most %u\n",
		    RUN_SLOTS_MAX);
		return EX_USAGE;
	}
	if (check_work(o) >= 0 || check_files(o) >= 0 || check_fresh(o) >= 0)
		return EX_USAGE;
	find_replica(o);
	if (o->is_fresh)
		run_options_start_empty(o);
	/* Choose the default for --values.  A history of complete requests
	 * contains the whole values, so use readable text in that case. */
	if (o->values == RUN_VALUES_KINDS)
		o->values = o->history != NULL && work_needs_calls(&o->work)
				? RUN_VALUES_TEXT
				: RUN_VALUES_RANDOM;
	o->connections = o->asked_connections > 0 ? o->asked_connections : 16;
	if (o->connections > o->clients)
		o->connections = o->clients;
	if (o->warmup_ms == UINT64_MAX)
		o->warmup_ms = o->ops > 0 ? 0 : 1000;
	return -1;
}

int
run_options_parse(int argc, char **argv, struct run_options *o)
{
	int c, r;

	set_defaults(o);
	optind = 0; /* reset getopt, because an earlier call may have used it */
	while ((c = options_next(run_options, NULL, true, argc, argv, NULL)) !=
	       OPTIONS_END) {
		if (c == OPTIONS_ERROR)
			return EX_USAGE;
		r = set_run_option(c, run_options[c].name, optarg, o);
		if (r >= 0)
			return r;
	}
	if (optind < argc) {
		fprintf(stderr, "loadgen: unexpected argument '%s'\n",
		    argv[optind]);
		return EX_USAGE;
	}
	return check_run_options(o);
}

static bool
is_stdout(const char *file)
{
	return file != NULL && strcmp(file, "-") == 0;
}

bool
run_options_fill_stdout(const struct run_options *o)
{
	return is_stdout(o->history) || is_stdout(o->hgrm);
}

bool
run_options_want_text(const struct run_options *o)
{
	return o->output == RUN_OUTPUT_TEXT ||
	       (o->output == RUN_OUTPUT_AUTO && isatty(STDOUT_FILENO));
}

bool
run_options_want_warnings(const struct run_options *o)
{
	return o->progress == RUN_TEXT || run_options_want_text(o);
}

void
run_options_warn_connections(const struct run_options *o)
{
	if (o->asked_connections > o->clients && run_options_want_warnings(o))
		fprintf(stderr,
		    "loadgen: warning: opening only %u of %u connections, one "
		    "per client; add --clients %u\n",
		    o->connections, o->asked_connections, o->asked_connections);
}

void
run_options_start_empty(struct run_options *o)
{
	const unsigned *share = o->work.share;
	bool reads = share[WORK_GET] > 0 || share[WORK_RMW] > 0 ||
		     share[WORK_SCAN] > 0 || share[WORK_RANGE] > 0;

	/* A history must contain every write. */
	o->preloads = reads && !o->load && o->history == NULL &&
		      o->work.keys <= PRELOAD_KEYS_MAX &&
		      o->work.keys * o->value_size <= PRELOAD_BYTES_MAX;
}
