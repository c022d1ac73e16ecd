/*
 * explore.c - visit all reachable states of three Raft cores in small scopes.
 *
 *	explore [-l STATES] [SCOPE ...]
 *
 * The search is depth-first over all orders of events.  Any message in transit
 * may arrive next, once, twice (limited by a budget) or never.  Any write may
 * complete next.  The other events of enum act happen within their budgets.
 * States that were visited before are skipped.  Timeouts are events, too.  Time
 * passes only for leases, in steps of an election timeout and without drift.
 *
 * scopes[] sets the bounds.  A scope fails if it has more than STATES states,
 * because the search is then incomplete.
 *
 * After each event the program checks the invariants of the core (raft_check),
 * election safety, log matching, leader completeness and commit safety.  Votes
 * and acknowledgements must be durable before they are sent.  A committed entry
 * must be on the disks of a majority.  A read must return all entries that were
 * committed when it began.  While a leader has a lease, no later term may have
 * a leader.  A server that knows of its removal must be a follower.
 *
 * For a violation, the program prints the events that lead to it.
 */
#include <err.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/step/cluster.h"
#include "tests/script/explore_table.h"
#include "tests/script/explore_world.h"

#define STATES_MAX 2000000 /* default of -l */
#define DEPTH_MAX 600

static const char *const act_name[ACT_COUNT] = {"deliver", "repeat", "persist",
    "timeout", "propose", "crash", "down", "read", "change", "beat", "transfer",
    "forget", "damage", "wait", "unlink"};

static const struct scope scopes[] = {
    {.name = "votes",
	.help = "elections over crashes and slow disks",
	.budget = {[ACT_TIMEOUT] = 2, [ACT_CRASH] = 1},
	.entries = 4,
	.voters = 3,
	.net = 3,
	.slow = true,
	.rival = 2},
    {.name = "prevotes",
	.help = "elections with pre-vote, check-quorum and a closed connection",
	.budget = {[ACT_TIMEOUT] = 2, [ACT_DOWN] = 1},
	.entries = 4,
	.voters = 3,
	.net = 4,
	.pre_vote = true,
	.rival = 2},
    {.name = "logs",
	.help = "replication over changes of leaders",
	.budget = {[ACT_TIMEOUT] = 2, [ACT_PROPOSE] = 1, [ACT_REPEAT] = 1},
	.entries = 4,
	.voters = 3,
	.net = 3,
	.rival = 2},
    {.name = "disks",
	.help = "replication over a crash and slow disks",
	.budget = {[ACT_TIMEOUT] = 2, [ACT_CRASH] = 1},
	.entries = 4,
	.voters = 3,
	.net = 2,
	.slow = true,
	.rival = 2},
    {.name = "reads",
	.help = "reads over a change of leaders",
	.budget = {[ACT_TIMEOUT] = 2, [ACT_READ] = 1},
	.entries = 4,
	.voters = 3,
	.net = 3,
	.rival = 2},
    {.name = "members",
	.help = "a joint change over a change of leaders",
	.budget = {[ACT_TIMEOUT] = 2, [ACT_CHANGE] = 2},
	.entries = 4,
	.voters = 2,
	.net = 4,
	.rival = 2},
    {.name = "figure8",
	.help = "logs of three terms that differ, figure 8 of the paper",
	.budget = {[ACT_TIMEOUT] = 2},
	.entries = 1,
	.voters = 3,
	.net = 3,
	.rival = 3,
	.start = {{1, 2}, {1}, {1, 3}}},
    {.name = "doubt",
	.help =
	    "a lost disk, and the end of the doubt, over a change of leaders",
	.budget = {[ACT_TIMEOUT] = 1,
	    [ACT_FORGET] = 1,
	    [ACT_PROPOSE] = 1,
	    [ACT_BEAT] = 2},
	.entries = 4,
	.voters = 3,
	.net = 3,
	.rival = 3,
	.has_leader = true},
    {.name = "damage",
	.help = "a lost log, and its repair, over changes of leaders",
	.budget = {[ACT_TIMEOUT] = 2, [ACT_DAMAGE] = 1, [ACT_PROPOSE] = 1},
	.entries = 1,
	.voters = 3,
	.net = 3,
	.rival = 3,
	.has_leader = true},
    {.name = "transfer",
	.help = "a transfer that can time out, with pre-vote and a read lease",
	.budget = {[ACT_TRANSFER] = 1,
	    [ACT_PROPOSE] = 1,
	    [ACT_WAIT] = 1,
	    [ACT_BEAT] = 1},
	.entries = 4,
	.voters = 3,
	.net = 3,
	.pre_vote = true,
	.rival = 2,
	.has_leader = true,
	.lease = true},
    {.name = "removal",
	.help = "the removal of the leader over changes of leaders",
	.budget = {[ACT_TIMEOUT] = 2, [ACT_CHANGE] = 2},
	.entries = 4,
	.voters = 3,
	.net = 3,
	.rival = 2,
	.has_leader = true,
	.removes = true},
    {.name = "lease",
	.help = "a read lease over a crash and a change of leaders",
	.budget = {[ACT_TIMEOUT] = 1,
	    [ACT_CRASH] = 1,
	    [ACT_WAIT] = 2,
	    [ACT_BEAT] = 1},
	.entries = 4,
	.voters = 3,
	.net = 3,
	.rival = 3,
	.has_leader = true,
	.lease = true},
};

/* ---- the search ---------------------------------------------------------- */

struct level {
	struct world w;
	struct choice list[CHOICES_MAX];
	unsigned count, next;
};

static struct level levels[DEPTH_MAX];
static unsigned depth; /* number of levels in use */
static struct table state_table = {.name = "states"};

/* Add a level for a state, unless it was visited before. */
static void
visit(const struct world *w)
{
	uint64_t h = 7;
	uint32_t number;
	struct level *l;

	mix_bytes(&h, w, sizeof(*w));
	if (!table_add(&state_table, h, &number))
		return;
	if (depth == DEPTH_MAX)
		errx(70, "the search exceeds the depth limit");
	l = &levels[depth++];
	l->w = *w;
	l->count = list_choices(w, l->list);
	l->next = 0;
}

/* Visit all states.  Return false at a violation or a limit. */
static bool
search(const struct scope *s, uint32_t states_max)
{
	struct world w;

	broken[0] = '\0';
	depth = 0;
	state_table.count_max = states_max;
	table_reset(&state_table);
	servers_reset(s);
	world_init(&w);
	visit(&w);
	while (depth > 0 && broken[0] == '\0') {
		struct level *l = &levels[depth - 1];

		if (l->next == l->count) {
			depth--;
			continue;
		}
		w = l->w;
		run_choice(&w, &l->list[l->next++]);
		if (broken[0] == '\0')
			visit(&w);
	}
	return broken[0] == '\0';
}

static void
print_path(void)
{
	for (unsigned i = 0; i < depth && levels[i].next > 0; i++) {
		const struct choice *c = &levels[i].list[levels[i].next - 1];

		printf("  %3u %s ", i + 1, act_name[c->act]);
		if (c->act == ACT_DELIVER || c->act == ACT_REPEAT)
			cluster_print_msg(stdout, &messages[c->message].m);
		else
			printf("%u", c->node + 1u);
		putchar('\n');
	}
}

static bool
explore(const struct scope *s, uint32_t states_max)
{
	const bool is_ok = search(s, states_max);

	printf("%s %s: %s: %u states\n", is_ok ? "ok" : "not ok", s->name,
	    s->help, state_table.count);
	if (!is_ok) {
		printf("  %s\n", broken);
		print_path();
	}
	return is_ok;
}

/* Check that a search fails if it stops at the limit of states. */
static bool
check_limit(void)
{
	const uint32_t states_max = 100;
	const bool is_ok =
	    !search(&scopes[0], states_max) && state_table.count == states_max;

	printf("%s a search that reaches the limit of states fails\n",
	    is_ok ? "ok" : "not ok");
	return is_ok;
}

static bool
is_selected(const struct scope *s, int argc, char *argv[])
{
	int i;

	for (i = 0; i < argc; i++)
		if (strcmp(argv[i], s->name) == 0)
			return true;
	return argc == 0;
}

int
main(int argc, char *argv[])
{
	const size_t n = sizeof(scopes) / sizeof(scopes[0]);
	unsigned passed = 0, failed = 0;
	unsigned long limit = STATES_MAX;
	int ch;

	while ((ch = getopt(argc, argv, "l:")) != -1) {
		limit = ch == 'l' ? strtoul(optarg, NULL, 10) : 0;
		if (limit == 0 || limit > INT32_MAX)
			errx(64, "usage: explore [-l states] [scope ...]");
	}
	for (size_t i = 0; i < n; i++) {
		if (!is_selected(&scopes[i], argc - optind, argv + optind))
			continue;
		if (explore(&scopes[i], (uint32_t)limit))
			passed++;
		else
			failed++;
	}
	if (passed + failed == 0)
		errx(64, "no such scope: '%s'", argv[optind]);
	if (check_limit())
		passed++;
	else
		failed++;
	printf(
	    "1..%u\n%u passed, %u failed\n", passed + failed, passed, failed);
	return failed == 0 ? 0 : 1;
}
