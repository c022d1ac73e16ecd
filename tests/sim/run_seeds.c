/*
 * run_seeds.c - run many seeds in a child process.
 */
#include "tests/sim/run_seeds.h"

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#if defined(__SANITIZE_ADDRESS__)
#define FINDS_LEAKS
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define FINDS_LEAKS
#endif
#endif
#ifdef FINDS_LEAKS
#include <sanitizer/lsan_interface.h>
#endif

#include "tests/sim/admin/admin.h"
#include "tests/sim/check_storage.h"
#include "tests/sim/gateways/world.h"
#include "tests/sim/kv_clients.h"
#include "tests/sim/sim.h"
#include "tests/sim/sim_faults.h"

#define RUN_CPU_MAX_S 120 /* per seed; more: an endless loop */

#define WORKER_RUNS 250 /* seeds per process */
#define BEYOND_EVERY 10 /* one of this many seeds uses PROFILE_BEYOND */
/* With this many hours, the profile "admin" must reach each of its marks. */
#define ALL_STEPS_HOURS 3
#define RARE_STEPS_HOURS 8     /* the same for those of is_rare() */
#define ALL_STEPS_HOURS_MAX 48 /* it continues this long to reach them */

struct worker {
	pid_t pid; /* 0: not running */
	int to, from;
	unsigned runs;
};

static double
cpu_now(int who)
{
	struct rusage u;

	(void)getrusage(who, &u);
	return (double)(u.ru_utime.tv_sec + u.ru_stime.tv_sec) +
	       (double)(u.ru_utime.tv_usec + u.ru_stime.tv_usec) / 1e6;
}

static void
run_alone(const struct swarm_options *o, unsigned verbose, struct run_result *r)
{
	struct sim *sim = sim_new(o, verbose);

	r->failed = sim_run(sim) != 0;
	snprintf(r->failure, sizeof(r->failure), "%s", sim->failure);
	r->trace = sim->trace;
	r->simulated_ns = sim->now;
	r->events = sim->event_count;
	r->ops = clients_op_count(sim);
	r->committed = check_committed(sim);
	r->steps = nemesis_steps(sim);
	sim_free(sim);
}

void
run_here(const struct swarm_options *o, unsigned verbose, struct run_result *r)
{
	double start = cpu_now(RUSAGE_SELF);

	*r = (struct run_result){0};
	marks_reset();
	if (o->profile == PROFILE_GATEWAYS || o->profile == PROFILE_JOBS ||
	    o->profile == PROFILE_WATCHES || o->profile == PROFILE_CALLS ||
	    o->profile == PROFILE_RULES)
		world_run(o, verbose, r);
	else if (o->profile == PROFILE_ADMIN)
		admin_run(o, verbose, r);
	else
		run_alone(o, verbose, r);
	marks_get(r->marks);
	r->cpu_s = cpu_now(RUSAGE_SELF) - start;
}

/* ---- the child process -------------------------------------------------- */

/* Write or read all bytes.  Return false if the other process has exited. */
static bool
write_all(int fd, const void *data, size_t len)
{
	const char *p = data;

	while (len > 0) {
		ssize_t n = write(fd, p, len);

		if (n < 0 && errno == EINTR)
			continue;
		if (n <= 0)
			return false;
		p += n;
		len -= (size_t)n;
	}
	return true;
}

static bool
read_all(int fd, void *data, size_t len)
{
	char *p = data;

	while (len > 0) {
		ssize_t n = read(fd, p, len);

		if (n < 0 && errno == EINTR)
			continue;
		if (n <= 0)
			return false;
		p += n;
		len -= (size_t)n;
	}
	return true;
}

/* Check for leaks after each seed, to assign a leak to its seed. */
static void
check_leaks(struct run_result *r)
{
#ifdef FINDS_LEAKS
	if (r->failed || __lsan_do_recoverable_leak_check() == 0)
		return;
	r->failed = true;
	snprintf(r->failure, sizeof(r->failure), "memory leak");
#else
	(void)r;
#endif
}

/* Run seeds until the pipe is closed. */
static void
run_worker(int in, int out, unsigned verbose)
{
	static struct swarm_options o;
	struct rlimit no_core = {0, 0};
	struct run_result r;

	(void)setrlimit(RLIMIT_CORE, &no_core);
	while (read_all(in, &o, sizeof(o))) {
		rlim_t until = (rlim_t)cpu_now(RUSAGE_SELF) + RUN_CPU_MAX_S;
		struct rlimit limit = {until, RLIM_INFINITY};

		(void)setrlimit(RLIMIT_CPU, &limit);
		run_here(&o, verbose, &r);
		check_leaks(&r);
		fflush(stdout);
		if (!write_all(out, &r, sizeof(r)))
			_exit(70);
	}
	exit(0); /* not _exit, which would skip the leak checker */
}

static void
worker_start(struct worker *w, unsigned verbose)
{
	int to[2], from[2];

	fflush(stdout);
	if (pipe(to) < 0 || pipe(from) < 0)
		err(71, "pipe");
	w->pid = fork();
	if (w->pid < 0)
		err(71, "fork");
	if (w->pid == 0) {
		close(to[1]);
		close(from[0]);
		run_worker(to[0], from[1], verbose);
	}
	close(to[0]);
	close(from[1]);
	w->to = to[1];
	w->from = from[0];
	w->runs = 0;
}

/* Return the wait status of the process. */
static int
worker_end(struct worker *w)
{
	int status = 0;

	if (w->pid == 0)
		return 0;
	close(w->to);
	close(w->from);
	while (waitpid(w->pid, &status, 0) < 0)
		if (errno != EINTR)
			err(71, "waitpid");
	w->pid = 0;
	return status;
}

static void
set_death(struct run_result *r, int status)
{
	r->failed = true;
	if (WIFSIGNALED(status))
		snprintf(r->failure, sizeof(r->failure),
		    "killed by signal %d%s", WTERMSIG(status),
		    WTERMSIG(status) == SIGABRT	  ? " (assertion)"
		    : WTERMSIG(status) == SIGXCPU ? " (CPU time limit)"
						  : "");
	else
		snprintf(r->failure, sizeof(r->failure),
		    "exit status %d (sanitizer error?)", WEXITSTATUS(status));
}

/*
 * Run one seed in w.  A process runs many seeds, so that memory is faulted in
 * only once.  If the process dies, its last seed has failed.
 */
static void
worker_run(struct worker *w, const struct swarm_options *o, unsigned verbose,
    struct run_result *r)
{
	int status;

	*r = (struct run_result){0};
	if (w->pid == 0)
		worker_start(w, verbose);
	if (!write_all(w->to, o, sizeof(*o)) ||
	    !read_all(w->from, r, sizeof(*r))) {
		*r = (struct run_result){0};
		set_death(r, worker_end(w));
	} else if (++w->runs == WORKER_RUNS) {
		status = worker_end(w);
		if (status != 0)
			set_death(r, status);
	}
}

void
run_child(const struct swarm_options *o, unsigned verbose, struct run_result *r)
{
	struct worker w = {.runs = 0};
	int status;

	worker_run(&w, o, verbose, r);
	status = worker_end(&w);
	if (status != 0 && !r->failed)
		set_death(r, status);
}

void
print_command(const char *program, const struct swarm_options *o)
{
	printf("%s --seed %" PRIu64, program, o->seed);
	if (o->profile != PROFILE_NORMAL)
		printf(" --profile %s", profile_name(o->profile));
	for (unsigned i = 0; i < o->set_count; i++)
		printf(" --set %s=%" PRIu64, o->set[i].name, o->set[i].value);
	for (int f = 0; f < FAULT_COUNT; f++)
		if (o->without & (1ull << f))
			printf(" --without %s", fault_name((enum fault)f));
	for (unsigned i = 0; i < o->drop_count;) {
		unsigned k = i;

		while (
		    k + 1 < o->drop_count && o->drop[k + 1] == o->drop[k] + 1)
			k++;
		printf("%s%" PRIu32, i == 0 ? " --drop " : ",", o->drop[i]);
		if (k > i)
			printf("-%" PRIu32, o->drop[k]);
		i = k + 1;
	}
	printf("\n");
}

struct totals {
	uint64_t seeds, failures, ops, events;
	double hours, cpu_s;
};

static void
print_totals(const struct totals *t, const struct run_plan *plan)
{
	if (plan->marks) {
		unsigned zero = marks_print(stdout);

		printf("marks %d, at zero %u\n", MARK_COUNT, zero);
	}
	printf("seeds %" PRIu64 " failed %" PRIu64 " hours %.3f operations "
	       "%" PRIu64 " events %" PRIu64
	       " cpu_s %.1f hours_per_cpu_minute %.2f\n",
	    t->seeds, t->failures, t->hours, t->ops, t->events, t->cpu_s,
	    t->cpu_s > 0 ? t->hours * 60 / t->cpu_s : 0);
}

static void
report_failure(const struct run_plan *plan, struct swarm_options *o,
    const struct run_result *r)
{
	struct swarm conf;

	swarm_draw(&conf, o);
	printf("FAILED seed %" PRIu64 " at %.3f s: %s\n", o->seed,
	    (double)r->simulated_ns / 1e9, r->failure);
	if (!plan->quiet)
		swarm_print(&conf, o, stdout);
	printf("replay: ");
	print_command(plan->program, o);
	fflush(stdout);
	if (plan->shrink)
		run_shrink(plan->program, o, r);
}

/*
 * Run a seed again in a new process and compare the traces.  Do so after each
 * failure, and for every Nth seed (plan->twice).
 */
static void
check_repeatable(const struct run_plan *plan, const struct swarm_options *o,
    struct run_result *r)
{
	struct run_result again;

	if (!r->failed && (plan->twice == 0 || o->seed % plan->twice != 0))
		return;
	run_child(o, 0, &again);
	if (again.failed == r->failed && again.trace == r->trace)
		return;
	r->failed = true;
	snprintf(r->failure, sizeof(r->failure),
	    "two runs differ: trace %016" PRIx64 " and %016" PRIx64, r->trace,
	    again.trace);
}

static void
totals_add(struct totals *t, const struct run_result *r)
{
	t->seeds++;
	t->ops += r->ops;
	t->events += r->events;
	t->hours += (double)r->simulated_ns / 3600e9;
	t->cpu_s += r->cpu_s;
	marks_add(r->marks);
}

static bool
is_complete(const struct run_plan *plan, const struct totals *t)
{
	return (plan->count > 0 && t->seeds >= plan->count) ||
	       (plan->hours > 0 && t->hours >= plan->hours) ||
	       (plan->budget_s > 0 && t->cpu_s >= plan->budget_s) ||
	       t->failures >= plan->keep_going;
}

/* Each of these happens about once in ten hours. */
static bool
is_rare(enum mark m)
{
	return m == MARK_ADMIN_DONOR_INCOMPLETE ||
	       m == MARK_ADMIN_REPAIRED_OFFLINE;
}

/*
 * Return a step of the administrator that a long run has never taken, or
 * MARK_COUNT.
 */
static enum mark
find_missing_step(const struct run_plan *plan, const struct totals *t)
{
	if (plan->options.profile != PROFILE_ADMIN ||
	    plan->options.set_count > 0 || plan->hours < ALL_STEPS_HOURS ||
	    t->failures > 0)
		return MARK_COUNT;
	for (enum mark m = MARK_ADMIN_HEALTHY; m <= MARK_ADMIN_CRASHED; m++)
		if (mark_count(m) == 0 &&
		    (plan->hours >= RARE_STEPS_HOURS || !is_rare(m)))
			return m;
	return MARK_COUNT;
}

/* Some steps happen only once in five hours, so a run can miss them. */
static bool
needs_overtime(const struct run_plan *plan, const struct totals *t)
{
	struct run_plan longer = *plan;

	longer.hours = ALL_STEPS_HOURS_MAX;
	return find_missing_step(plan, t) != MARK_COUNT &&
	       !is_complete(&longer, t);
}

int
run_many(const struct run_plan *plan)
{
	struct swarm_options *o = malloc(sizeof(*o));
	struct worker w = {.runs = 0};
	struct totals t = {0};
	enum mark missing;

	if (o == NULL)
		err(71, "malloc");
	/* worker_run() reports a dead worker */
	(void)signal(SIGPIPE, SIG_IGN);
	marks_reset();
	*o = plan->options;
	for (; !is_complete(plan, &t) || needs_overtime(plan, &t); o->seed++) {
		struct run_result r;

		if (plan->mixed)
			o->profile = o->seed % BEYOND_EVERY == 0
					 ? PROFILE_BEYOND
					 : PROFILE_NORMAL;
		worker_run(&w, o, 0, &r);
		totals_add(&t, &r);
		if (plan->traces)
			printf("seed %" PRIu64 " trace %016" PRIx64 "\n",
			    o->seed, r.trace);
		check_repeatable(plan, o, &r);
		if (r.failed) {
			struct swarm_options copy = *o;

			t.failures++;
			report_failure(plan, &copy, &r);
		}
	}
	(void)worker_end(&w);
	print_totals(&t, plan);
	free(o);
	missing = find_missing_step(plan, &t);
	if (missing != MARK_COUNT)
		printf("FAILED: mark %s is zero\n", mark_name(missing));
	return t.failures == 0 && missing == MARK_COUNT ? 0 : 1;
}
