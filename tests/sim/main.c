/*
 * main.c - the simulator: complete servers with a simulated disk, network and
 * clock.
 *
 * The seed determines everything in a run (swarm.h), so the same source repeats
 * the run exactly.  For a failed seed, the program prints the violation and a
 * command that reproduces it.  It then shrinks the run, and prints the command
 * for the smallest run that fails in the same way.  The exit status is 1 if a
 * seed failed, and 64 for wrong usage.
 *
 *	--seed N	run one seed, and print its settings
 *	--seeds A..B	run these seeds
 *	--hours H	run seeds for this many simulated hours
 *	--budget S	run seeds for this many seconds of processor time
 *	--first N	begin --hours or --budget with this seed
 *	--profile NAME	see below; --profiles prints the names
 *	--set KNOB=N	override a setting of the seed, see knobs.def; with
 *			streams=1, every cluster is a stream group
 *	--without FAULT	omit a kind of fault, see faults.def
 *	--drop STEPS	omit these steps of the plan of faults, such as 3,7-12
 *	--twice N	run every Nth seed twice, and compare the results;
 *			default 100, and 0 turns this off
 *	--keep-going N	stop at the Nth failed seed instead of the first
 *	--no-shrink	do not shrink a failing run
 *	--marks		count how often each kind of event occurred, such as a
 *			crash during a write
 *	--traces	print a hash of each seed's events, see tests/sim/same
 *	--verbose	print all events, and if given twice, all messages
 *	--here		run the seed without forking, for a debugger
 *	--selftest	test the simulator itself
 *
 * Profiles.  The default is normal, but in a run of several seeds, one in ten
 * uses beyond.
 *
 *	normal		only faults under which all guarantees hold
 *	beyond		also old copies of disks, deleted disks, and damage on
 *			half of the servers or more; servers may stop, but must
 *			not return wrong results
 *	gateways	group 1, up to three stream groups and both gateways,
 *			with checks for Kafka and rights, see gateways/world.h
 *	jobs		the same faults, and workers with the code of raftctl
 *	watches		the same faults, and streams of etcd's Watch
 *	calls		the same faults, and an overload of the gateway's queue
 *	rules		changes of the stored access rules; a server must never
 *			enforce older rules than it has reported, nor fall back
 *			to allowing everything
 *	admin		an administrator follows the manual, see admin/admin.h
 *
 * Faults.  Servers are suspended, stopped, killed or lose power, also all at
 * once, and during a write or a recovery.  Disks fail, fill, hang and flip bits
 * (simdisk.h).  Connections are delayed, reset or blocked, and carry random
 * bytes; one seed in three uses datagrams (sim_network.h).  Clocks drift, jump,
 * or start at very high values to expose overflows.  Clients disconnect or stop
 * waiting.  planned_faults.h has scenarios with their own checks.
 *
 * Checks.  check_storage.h lists the invariants that hold after each step.  A
 * model that is separate from raftd checks transactions, lists and streams.
 * Each group begins below the floor (floor.h), but no run begins with the log
 * of an older level.
 *
 * For liveness, a run ends by stopping the faults of a random majority, while
 * all other faults continue.  Within ten election timeouts, this majority must
 * have a leader.  Within twenty, all operations must be complete, and its
 * members must have the same log and state.  A read may take longer while it
 * advances through the log.  If all disks or all links are slow from start to
 * end, these limits grow with the delays, and the cluster must keep its leader.
 *
 * A check may accept a result that weakens a guarantee only if that limit is
 * documented.  tests/cli/project/test_guarantees.sh says how the check must
 * quote it.
 *
 * Speed.  The last line of a run has its speed, which varies widely from seed
 * to seed.  This command measures the simulator itself, with clients that
 * together complete fifty operations per second:
 *
 *	sim --hours 2 --twice 0 --set servers=5 --set clients=5 \
 *	    --set leases=0 --set lockers=0 --set watchers=0 \
 *	    --set think_us=50000 --set faults=0 --set duration_ms=600000
 *
 * To measure with random faults, replace its last line by
 * `--set think_us=40000`.  A build with sanitizers is several times slower.
 */
#include <err.h>
#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/program/large_pages.h"
#include "tests/sim/run_seeds.h"
#include "tests/sim/selftest.h"

static const char usage_text[] =
    "usage: sim [--seed N | --seeds A..B | --hours H | --budget SECONDS]\n"
    "           [--first N] [--profile NAME] [--set KNOB=N] ...\n"
    "           [--drop STEPS] [--without FAULT] ... [--twice N] [--keep-going "
    "N] [--no-shrink]\n"
    "           [--marks] [--traces] [--quiet] [--verbose] [--here]\n"
    "       sim --profiles | --selftest\n";

enum {
	OPT_SEED = 256,
	OPT_SEEDS,
	OPT_HOURS,
	OPT_BUDGET,
	OPT_FIRST,
	OPT_PROFILE,
	OPT_SET,
	OPT_DROP,
	OPT_WITHOUT,
	OPT_TWICE,
	OPT_KEEP_GOING,
	OPT_NO_SHRINK,
	OPT_MARKS,
	OPT_TRACES,
	OPT_QUIET,
	OPT_VERBOSE,
	OPT_HERE,
	OPT_PROFILES,
	OPT_SELFTEST,
	OPT_HELP,
};

static const struct option long_options[] = {
    {"seed", required_argument, NULL, OPT_SEED},
    {"seeds", required_argument, NULL, OPT_SEEDS},
    {"hours", required_argument, NULL, OPT_HOURS},
    {"budget", required_argument, NULL, OPT_BUDGET},
    {"first", required_argument, NULL, OPT_FIRST},
    {"profile", required_argument, NULL, OPT_PROFILE},
    {"set", required_argument, NULL, OPT_SET},
    {"drop", required_argument, NULL, OPT_DROP},
    {"without", required_argument, NULL, OPT_WITHOUT},
    {"twice", required_argument, NULL, OPT_TWICE},
    {"keep-going", required_argument, NULL, OPT_KEEP_GOING},
    {"no-shrink", no_argument, NULL, OPT_NO_SHRINK},
    {"marks", no_argument, NULL, OPT_MARKS},
    {"traces", no_argument, NULL, OPT_TRACES},
    {"quiet", no_argument, NULL, OPT_QUIET},
    {"verbose", no_argument, NULL, OPT_VERBOSE},
    {"here", no_argument, NULL, OPT_HERE},
    {"profiles", no_argument, NULL, OPT_PROFILES},
    {"selftest", no_argument, NULL, OPT_SELFTEST},
    {"help", no_argument, NULL, OPT_HELP},
    {NULL, 0, NULL, 0},
};

struct arguments {
	struct run_plan plan;
	unsigned verbose;
	bool one, here, selftest;
};

static uint64_t
parse_number(const char *text)
{
	char *end;
	uint64_t n = strtoull(text, &end, 0);

	if (end == text || *end != '\0')
		errx(64, "not a number: '%s'", text);
	return n;
}

static enum profile
parse_profile(const char *text)
{
	for (enum profile p = 0; p < PROFILE_COUNT; p++)
		if (strcmp(text, profile_name(p)) == 0)
			return p;
	errx(64, "no such profile: '%s'", text);
}

static void
parse_set(struct swarm_options *o, const char *text)
{
	const char *eq = strchr(text, '=');
	char name[32];

	if (eq == NULL || (size_t)(eq - text) >= sizeof(name))
		errx(64, "not KNOB=N: '%s'", text);
	snprintf(name, sizeof(name), "%.*s", (int)(eq - text), text);
	if (!swarm_knob(name))
		errx(64, "no such knob: '%s'", name);
	if (!swarm_set(o, name, parse_number(eq + 1)))
		errx(64, "too many --set");
}

/* Parse a list such as "1,3-7". */
static void
parse_drop(struct swarm_options *o, const char *text)
{
	while (*text != '\0') {
		char *end;
		uint64_t a = strtoull(text, &end, 10), b = a;

		if (end == text)
			errx(64, "not a list of steps: '%s'", text);
		if (*end == '-') {
			text = end + 1;
			b = strtoull(text, &end, 10);
		}
		for (; a <= b && o->drop_count < SWARM_DROPS_MAX; a++)
			o->drop[o->drop_count++] = (uint32_t)a;
		text = *end == ',' ? end + 1 : end;
	}
}

static void
parse_seeds(struct run_plan *plan, const char *text)
{
	char *end;
	uint64_t a = strtoull(text, &end, 0), b;

	if (strncmp(end, "..", 2) != 0)
		errx(64, "not A..B: '%s'", text);
	b = parse_number(end + 2);
	if (b < a)
		errx(64, "no seeds in '%s'", text);
	plan->options.seed = a;
	plan->count = b - a + 1;
}

static void
parse_option(struct arguments *a, int c)
{
	struct run_plan *p = &a->plan;

	switch (c) {
	case OPT_SEED:
		p->options.seed = parse_number(optarg);
		p->count = 1;
		a->one = true;
		break;
	case OPT_SEEDS:
		parse_seeds(p, optarg);
		break;
	case OPT_HOURS:
		p->hours = strtod(optarg, NULL);
		break;
	case OPT_BUDGET:
		p->budget_s = strtod(optarg, NULL);
		break;
	case OPT_FIRST:
		p->options.seed = parse_number(optarg);
		break;
	case OPT_PROFILE:
		p->mixed = false;
		p->options.profile = parse_profile(optarg);
		break;
	case OPT_SET:
		parse_set(&p->options, optarg);
		break;
	case OPT_DROP:
		parse_drop(&p->options, optarg);
		break;
	case OPT_WITHOUT:
		if (fault_by_name(optarg) == FAULT_COUNT)
			errx(64, "no such fault: '%s'", optarg);
		p->options.without |= 1ull << fault_by_name(optarg);
		break;
	case OPT_TWICE:
		p->twice = (unsigned)parse_number(optarg);
		break;
	case OPT_KEEP_GOING:
		p->keep_going = (unsigned)parse_number(optarg);
		break;
	case OPT_NO_SHRINK:
		p->shrink = false;
		break;
	case OPT_MARKS:
		p->marks = true;
		break;
	case OPT_TRACES:
		p->traces = true;
		break;
	case OPT_QUIET:
		p->quiet = true;
		break;
	case OPT_VERBOSE:
		a->verbose++;
		break;
	case OPT_HERE:
		a->here = true;
		break;
	case OPT_PROFILES:
		for (enum profile i = 0; i < PROFILE_COUNT; i++)
			puts(profile_name(i));
		exit(0);
	case OPT_SELFTEST:
		a->selftest = true;
		break;
	case OPT_HELP:
		fputs(usage_text, stdout);
		exit(0);
	default:
		fputs(usage_text, stderr);
		exit(64);
	}
}

static int
run_one(const struct arguments *a)
{
	const struct swarm_options *o = &a->plan.options;
	struct run_result r;
	struct swarm conf;

	swarm_draw(&conf, o);
	swarm_print(&conf, o, stdout);
	if (a->here)
		run_here(o, a->verbose, &r);
	else
		run_child(o, a->verbose, &r);
	marks_reset();
	marks_add(r.marks);
	if (a->plan.marks)
		(void)marks_print(stdout);
	printf("trace %016" PRIx64 " simulated_s %.3f events %" PRIu64
	       " operations %" PRIu64 " committed %" PRIu64 " steps %" PRIu32
	       " cpu_s %.3f\n",
	    r.trace, (double)r.simulated_ns / 1e9, r.events, r.ops, r.committed,
	    r.steps, r.cpu_s);
	if (r.failed)
		printf("FAILED seed %" PRIu64 ": %s\n", o->seed, r.failure);
	return r.failed ? 1 : 0;
}

#ifdef SANITIZED
/*
 * Limit the quarantine and the fill size of AddressSanitizer.  By default it
 * keeps freed memory for long, so that each run touches new memory.  That takes
 * a fifth of the time and finds nothing more.
 */
const char *__asan_default_options(void);
const char *
__asan_default_options(void)
{
	return "quarantine_size_mb=1:thread_local_quarantine_size_kb=64:"
	       "max_malloc_fill_size=64";
}
#endif

int
main(int argc, char **argv)
{
	static struct arguments a;
	int c;

	/* Each run allocates the same memory again and accesses it randomly. */
	heap_init(argv);
	a.plan.shrink = true;
	a.plan.twice = 100;
	a.plan.mixed = true;
	a.plan.keep_going = 1;
	a.plan.program = argv[0];
	a.plan.options.seed = 1;
	while ((c = getopt_long(argc, argv, "", long_options, NULL)) != -1)
		parse_option(&a, c);
	if (optind < argc) {
		fputs(usage_text, stderr);
		return 64;
	}
	if (a.selftest)
		return selftest();
	if (a.one)
		a.plan.mixed = false;
	if (a.one && !a.plan.quiet)
		return run_one(&a);
	if (a.plan.count == 0 && a.plan.hours == 0 && a.plan.budget_s == 0)
		a.plan.count = 100;
	return run_many(&a.plan);
}
