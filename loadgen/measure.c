/*
 * measure.c - put load on a cluster and return the results.
 */
#include "loadgen/measure.h"

#include <err.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sysexits.h>

#include "loadgen/conditions.h"
#include "loadgen/load/hgrm.h"
#include "loadgen/load/probes.h"
#include "loadgen/option.h"
#include "raftctl/lib/program/child.h"

#define PRELOAD_PIPELINE 256

static bool has_unknown_writes;

struct running {
	const struct measure *m;
	struct recorder *recorder;
	FILE *hgrm;
	struct probes *probes;
};

static void
phase_cb(enum run_phase phase, void *ctx)
{
	struct running *r = ctx;

	if (r->probes != NULL && phase == RUN_MEASURE)
		probes_begin(r->probes);
	if (r->probes != NULL && phase == RUN_DRAIN)
		probes_end(r->probes);
	if (r->m->phase_cb != NULL)
		r->m->phase_cb(phase, r->m->phase_ctx);
}

/*
 * Create the output files before the measurement, so that a wrong path is
 * reported immediately.
 */
static int
open_files(struct running *r)
{
	const struct run_options *o = r->m->opt;
	int err;

	if (o->history != NULL &&
	    (err = recorder_open(o->history, &r->recorder)) < 0) {
		warnx("cannot create '%s': %s", o->history, strerror(-err));
		return EX_CANTCREAT;
	}
	if (o->hgrm != NULL && (r->hgrm = option_create(o->hgrm)) == NULL) {
		warn("cannot create '%s'", o->hgrm);
		return EX_CANTCREAT;
	}
	return 0;
}

static int
close_files(struct running *r, const struct hist *latency)
{
	const struct run_options *o = r->m->opt;
	int status = 0, err;
	bool is_written;

	if (r->hgrm != NULL) {
		if (latency != NULL)
			hgrm_write(r->hgrm, latency);
		is_written = fflush(r->hgrm) == 0;
		if (fclose(r->hgrm) != 0 || !is_written) {
			warn("cannot write '%s'", o->hgrm);
			status = EX_IOERR;
		}
	}
	err = recorder_close(r->recorder);
	if (err < 0) {
		warnx("cannot write '%s': %s", o->history, strerror(-err));
		status = EX_IOERR;
	}
	return status;
}

static int
start_probes(struct running *r)
{
	const struct run_options *o = r->m->opt;
	struct errtext et = {""};

	if (o->watchers + o->lockers == 0)
		return 0;
	if (probes_new(o->endpoints, o->cluster, o->prefix, o->watchers,
		o->lockers, &r->probes, &et) < 0) {
		warnx("%s", et.text);
		return EX_OSERR;
	}
	probes_await(r->probes, o->timeout_ms, r->m->stop);
	return 0;
}

static bool
is_connected(const struct run *run)
{
	for (unsigned i = 0; i < run->opt->connections; i++)
		if (run->links[i].link.state == LINK_UP)
			return true;
	return false;
}

static int
report_refusal(const struct run *run)
{
	bool is_for_streams = work_has_streams(&run->opt->work);

	warnx("the group cannot serve '%s', an operation for %s groups: %s",
	    work_op_name(run->refused_op),
	    is_for_streams ? "stream" : "key-value", run->refusal.message);
	return EX_PROTOCOL;
}

/*
 * Return the exit status of a run, which fails without a successful operation.
 * A signal or a short --time can also end a run before its first operation.
 */
static int
check_outcomes(const struct run *run, bool is_interrupted)
{
	const struct tally *t = &run->tally;
	enum wire_status most = WIRE_UNKNOWN;
	uint64_t count = t->unknown;

	if (run->refusal.status != WIRE_OK)
		return report_refusal(run);
	if (t->all.count > 0)
		return 0;
	for (int i = 0; i < WIRE_STATUS_COUNT; i++)
		if (t->errors[i] > count) {
			most = (enum wire_status)i;
			count = t->errors[i];
		}
	if (count > 0) {
		warnx("no operation succeeded: %llu ended with %s",
		    (unsigned long long)count, wire_status_info(most)->name);
		return EX_UNAVAILABLE;
	}
	if (!is_interrupted && !is_connected(run)) {
		warnx("no operation succeeded: %s", run->why);
		return EX_UNAVAILABLE;
	}
	warnx("the run ended before its first measured operation");
	return 0;
}

static json_t *
run_measurement(struct running *r, struct run *run, int *status)
{
	const volatile int *stop = r->m->stop;
	json_t *result, *leader;
	int err;

	run->phase_cb = phase_cb;
	run->phase_ctx = r;
	*status = start_probes(r);
	if (*status != 0)
		return NULL;
	leader = conditions_leader(run->set.endpoints, run->set.count);
	err = run_go(run, stop);
	has_unknown_writes |= run->has_unknown;
	if (err == -EHOSTUNREACH) {
		json_decref(leader);
		warnx("found no usable server: %s", run->why);
		*status = EX_UNAVAILABLE;
		return NULL;
	}
	*status = check_outcomes(run, *stop != 0);
	result = conditions_result(run, *stop != 0);
	/* Without a result, this call only frees `leader`. */
	json_object_set_new(
	    json_object_get(result, "conditions"), "first_leader", leader);
	if (result == NULL) {
		warnx("out of memory");
		*status = EX_OSERR;
	} else if (r->probes != NULL) {
		probes_finish(r->probes, result);
	}
	return result;
}

/*
 * Store each key once, with many puts in flight: a load of one client would
 * need minutes.  Give up at the first error.  The measurement then reports
 * either the same error, or the reads that found no key.
 */
static void
preload(const struct measure *m, struct run *run, struct endpoint *endpoints,
    unsigned count)
{
	struct run_options o = *m->opt;

	o.work = (struct work_options){
	    .share[WORK_PUT] = 1, .dist = WORK_SEQ, .keys = o.work.keys};
	o.ops = o.work.keys;
	o.clients = o.connections = 1;
	o.pipeline = PRELOAD_PIPELINE;
	o.rate = 0;
	o.warmup_ms = 0;
	o.progress = RUN_QUIET;
	if (run_init(run, &o, endpoints, count, NULL) < 0)
		return;
	run->ends_at_error = true;
	(void)run_go(run, m->stop);
	has_unknown_writes |= run->has_unknown;
	run_release(run);
}

json_t *
measure(const struct measure *m, int *status)
{
	static struct run run;
	struct running r = {.m = m};
	struct endpoint *endpoints;
	json_t *result = NULL;
	unsigned count;
	int err, closed;

	/* run_options_parse() has checked the addresses, so this cannot fail */
	if (endpoint_parse_list(m->opt->endpoints, &endpoints, &count, NULL) <
	    0) {
		*status = EX_SOFTWARE;
		return NULL;
	}
	*status = open_files(&r);
	if (*status != 0) {
		(void)close_files(&r, NULL);
		free(endpoints);
		return NULL;
	}
	if (m->opt->preloads)
		preload(m, &run, endpoints, count);
	err = run_init(&run, m->opt, endpoints, count, r.recorder);
	if (err < 0) {
		warnx("cannot start the load: %s", strerror(-err));
		*status = EX_OSERR;
	} else {
		result = run_measurement(&r, &run, status);
	}
	probes_free(r.probes);
	closed = close_files(&r, result != NULL ? &run.tally.all : NULL);
	if (*status == 0)
		*status = closed;
	if (err == 0)
		run_release(&run);
	free(endpoints);
	return result;
}

bool
measure_has_unknown_writes(void)
{
	return has_unknown_writes;
}

static void
catch_signal(int sig, void (*cb)(int))
{
	struct sigaction sa = {.sa_handler = cb};

	(void)sigemptyset(&sa.sa_mask);
	/* a second signal terminates the program */
	sa.sa_flags = (int)SA_RESETHAND;
	(void)sigaction(sig, &sa, NULL);
}

void
measure_catch_signals(void (*cb)(int))
{
	catch_signal(SIGINT, cb);
	catch_signal(SIGTERM, cb);
	(void)signal(SIGPIPE, SIG_IGN);
	/* An open loop needs timers with a precision of microseconds. */
	(void)prctl(PR_SET_TIMERSLACK, 1000);
}

void
measure_catch_hangup(void (*cb)(int))
{
	if (!child_was_ignored(SIGHUP))
		catch_signal(SIGHUP, cb);
}
