/*
 * random_scenario.c - generate random scenarios.
 *
 * There is one fault at a time, and no fault stops a majority permanently.
 * Faults last one to five seconds, with pauses of one to three seconds, so that
 * the cluster has to fail and recover repeatedly.
 */
#include <assert.h>
#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "faults/lab/lab.h"
#include "faults/plan.h"
#include "raftctl/lib/base/splitmix.h"
#include "raftctl/lib/base/text/units.h"

#define WINDOW_MIN_MS 1000u
#define WINDOW_MAX_MS 5000u
#define GAP_MIN_MS 1000u
#define GAP_MAX_MS 3000u
#define SERVERS_MAX LAB_SERVERS_MAX

static const struct {
	const char *name, *group;
} faults[] = {
    {"partition", "network"},
    {"isolate", "network"},
    {"oneway", "network"},
    {"cut", "network"},
    {"bridge", "network"},
    {"ring", "network"},
    {"delay", "network"},
    {"loss", "network"},
    {"dup", "network"},
    {"reorder", "network"},
    {"corrupt", "network"},
    {"reset", "network"},
    {"rate", "network"},
    {"kill", "process"},
    {"stop", "process"},
    {"pause", "process"},
    {"cpu", "process"},
    {"clock", "process"},
    {"slow", "disk"},
    {"eio", "disk"},
    {"full", "disk"},
    {"stall", "disk"},
    {"powerloss", "disk"},
    {"torn", "disk"},
    {"demote", "members"},
    {"add", "members"},
    {"remove", "members"},
    {"replace", "members"},
    {"clients", "clients"},
};
#define DRAWN (sizeof(faults) / sizeof(faults[0]))

int
nemesis_kinds(
    const char *words, const char *kinds[NEMESIS_KINDS_MAX], struct errtext *et)
{
	size_t count = 0;

	static_assert(DRAWN < NEMESIS_KINDS_MAX, "each fits once");
	while (*words != '\0') {
		size_t len, before = count;
		const char *word = units_item(&words, &len);

		for (size_t i = 0; i < DRAWN; i++)
			if ((strlen(faults[i].name) == len &&
				memcmp(faults[i].name, word, len) == 0) ||
			    (strlen(faults[i].group) == len &&
				memcmp(faults[i].group, word, len) == 0)) {
				if (count + 1 == NEMESIS_KINDS_MAX)
					break;
				kinds[count++] = faults[i].name;
			}
		if (count == before)
			return errtext(et, -EINVAL,
			    "unknown kind of fault: '%.*s'", (int)len, word);
		words += *words == ',';
	}
	kinds[count] = NULL;
	return count == 0 ? errtext(et, -EINVAL,
				"--kinds requires at least one kind of fault")
			  : 0;
}

static unsigned
random_between(uint64_t *seed, unsigned least, unsigned most)
{
	return least + (unsigned)(splitmix_next(seed) % (most - least + 1));
}

__attribute__((format(printf, 2, 3))) static void
add_word(struct action *a, const char *fmt, ...)
{
	va_list ap;

	assert(a->argc < PLAN_WORDS_MAX);
	va_start(ap, fmt);
	(void)vsnprintf(a->word[a->argc++], PLAN_WORD_LEN, fmt, ap);
	va_end(ap);
}

/*
 * The servers that exist when a fault begins, and the ID that the next new
 * server will get.
 */
struct roll {
	unsigned id[SERVERS_MAX];
	unsigned count, next;
	unsigned first; /* the first of the initial servers */
};

static void
init_servers(struct roll *r, const struct nemesis *n)
{
	*r = (struct roll){.next = n->servers + 1};
	for (unsigned id = 1; id <= n->servers; id++)
		if ((n->removed >> id & 1) == 0)
			r->id[r->count++] = id;
	r->first = r->id[0];
}

/*
 * Update the server IDs in `r` if the action adds, removes or replaces a
 * server.
 */
static void
update_servers(struct roll *r, const struct action *a)
{
	unsigned id = (unsigned)strtoul(a->word[1], NULL, 10);

	if (strcmp(a->word[0], "add") == 0)
		r->next++;
	if (strcmp(a->word[0], "remove") != 0 &&
	    strcmp(a->word[0], "replace") != 0)
		return;
	for (unsigned i = 0; i < r->count; i++)
		if (r->id[i] == id)
			r->id[i] = r->next;
	r->next++;
}

/* Return all servers in random order. */
static void
shuffle_servers(
    uint64_t *seed, const struct roll *r, unsigned order[SERVERS_MAX])
{
	unsigned n = r->count;

	memcpy(order, r->id, n * sizeof(order[0]));
	for (unsigned i = n; i > 1; i--) {
		unsigned j = (unsigned)(splitmix_next(seed) % i),
			 t = order[i - 1];

		order[i - 1] = order[j];
		order[j] = t;
	}
}

/*
 * Add a word that lists groups of servers, such as "3,1|2,5,4".  Insert a '|'
 * after the first `cut` servers and after the first `cut2` servers.  A value of
 * 0 inserts nothing.
 */
static void
add_groups(struct action *a, const unsigned *order, unsigned n, unsigned cut,
    unsigned cut2)
{
	char text[PLAN_WORD_LEN] = "";
	size_t len = 0;

	for (unsigned i = 0; i < n; i++)
		len += (size_t)snprintf(text + len, sizeof(text) - len, "%s%u",
		    i == 0		    ? ""
		    : i == cut || i == cut2 ? "|"
					    : ",",
		    order[i]);
	add_word(a, "%s", text);
}

static void
fill_action(
    struct action *a, const char *kind, uint64_t *seed, const struct roll *r)
{
	unsigned n = r->count;
	unsigned order[SERVERS_MAX], share = random_between(seed, 1, 30);
	unsigned delay = random_between(seed, 5, 300);

	shuffle_servers(seed, r, order);
	if (strcmp(kind, "slow") == 0 || strcmp(kind, "eio") == 0 ||
	    strcmp(kind, "full") == 0 || strcmp(kind, "stall") == 0 ||
	    strcmp(kind, "powerloss") == 0 || strcmp(kind, "torn") == 0) {
		add_word(a, "disk");
		add_word(a, "%s", kind);
		add_word(a, "%u", order[0]);
		return;
	}
	add_word(a, "%s", kind);
	if (strcmp(kind, "add") == 0)
		return;
	if (strcmp(kind, "remove") == 0 || strcmp(kind, "replace") == 0) {
		/* Never remove the first server.  One of the initial servers
		 * must remain, because clients may not know the servers added
		 * later. */
		add_word(a, "%u", order[order[0] == r->first]);
		return;
	}
	if (strcmp(kind, "partition") == 0) {
		add_groups(a, order, n, random_between(seed, 1, n - 1), 0);
	} else if (strcmp(kind, "bridge") == 0) {
		add_groups(a, order, n, (n - 1) / 2, (n - 1) / 2 + 1);
	} else if (strcmp(kind, "ring") == 0) {
		add_groups(a, order, n, 0, 0);
	} else {
		add_word(a, "%u", order[0]);
		if (strcmp(kind, "oneway") == 0 || strcmp(kind, "cut") == 0)
			add_word(a, "%u", order[1]);
		else if (strcmp(kind, "delay") == 0) {
			add_word(a, "%ums", delay);
			add_word(a, "%ums", random_between(seed, 1, delay));
		} else if (strcmp(kind, "clock") == 0) {
			/* add two arguments: a clock offset, and a drift of one
			 * to five times that of a poor quartz clock */
			add_word(
			    a, "%c%us", share % 2 == 0 ? '+' : '-', delay * 10);
			add_word(a, "%c0.0%u%%", delay % 2 == 0 ? '+' : '-',
			    random_between(seed, 1, 5));
		} else if (strcmp(kind, "rate") == 0)
			add_word(a, "%ukbit", random_between(seed, 100, 5000));
		else if (strcmp(kind, "loss") == 0 ||
			 strcmp(kind, "dup") == 0 ||
			 strcmp(kind, "reorder") == 0 ||
			 strcmp(kind, "corrupt") == 0 ||
			 strcmp(kind, "reset") == 0)
			add_word(a, "%u%%", share);
	}
}

/* Return false if the cluster has too few servers for the fault. */
static bool
is_possible(const char *kind, const struct roll *r)
{
	unsigned servers = r->count;

	if (strcmp(kind, "add") == 0)
		return r->next <= SERVERS_MAX && servers < LAB_MEMBERS_MAX;
	if (strcmp(kind, "remove") == 0)
		return r->next <= SERVERS_MAX && servers >= 3;
	if (strcmp(kind, "replace") == 0)
		return r->next <= SERVERS_MAX && servers >= 2;
	if (strcmp(kind, "ring") == 0)
		return servers >= 4;
	if (strcmp(kind, "bridge") == 0)
		return servers >= 3;
	return servers >= 2 || strcmp(kind, "kill") == 0 ||
	       strcmp(kind, "stop") == 0 || strcmp(kind, "pause") == 0 ||
	       strcmp(kind, "cpu") == 0 || strcmp(kind, "clock") == 0;
}

void
nemesis_plan(struct plan *p, const struct nemesis *n)
{
	uint64_t seed = n->seed, at = 0;
	unsigned kinds = 0, misses = 0;
	struct roll server_list;

	while (n->kinds[kinds] != NULL)
		kinds++;
	assert(kinds > 0 && n->servers >= 1 && n->servers <= SERVERS_MAX);
	p->count = 0;
	init_servers(&server_list, n);
	while (p->count < PLAN_ACTIONS_MAX && misses < 10000) {
		const char *kind = n->kinds[splitmix_next(&seed) % kinds];
		struct action a = {0};

		if (!is_possible(kind, &server_list)) {
			misses++;
			continue;
		}
		a.at_ms = at + random_between(&seed, GAP_MIN_MS, GAP_MAX_MS);
		a.for_ms = random_between(&seed, WINDOW_MIN_MS, WINDOW_MAX_MS);
		if (a.at_ms + a.for_ms > n->for_ms)
			break;
		fill_action(&a, kind, &seed, &server_list);
		update_servers(&server_list, &a);
		p->action[p->count++] = a;
		at = a.at_ms + a.for_ms;
	}
}
