/*
 * repro.c - two scenarios in which an unsafe mode loses a write.
 *
 * The scenarios use only crashes and pauses.  To the servers, crashes and
 * pauses look like network faults, but they are deterministic and do not need
 * root.
 */
#include "faults/repro.h"

#include <errno.h>
#include <jansson.h>
#include <signal.h>
#include <string.h>

#include "faults/demo_cluster.h"

#define WIDTH 76

struct repro {
	const char *name, *title, *unsafe;
	const char *story; /* introduction for the reader */
	unsigned kept;	   /* number of the step that acknowledges a write */
	unsigned lost;	   /* number of the step that reads an older value */
	const char *why;   /* why the write was lost */
	const char *safe;  /* behaviour of the safe cluster */
	int (*drive)(struct demo_cluster *);
};

/*
 * Run the scenario "early-vote".  Servers 1 and 2 have a write that servers 3,
 * 4 and 5 lack.  Server 3 cannot win an election among the voters, but it can
 * win if the votes of the learners 4 and 5 count.
 */
static int
drive_early_vote(struct demo_cluster *s)
{
	int ret = demo_make_leader(s, 1);

	if (ret < 0)
		return ret;
	demo_put(s, "1", "old");
	/* wait until all servers have this entry and know that it is
	 * committed */
	if ((ret = demo_make_leader(s, 1)) < 0 ||
	    (ret = demo_raftlab(s, "kill 3 4 5")) < 0)
		return ret;
	demo_put(s, "1 2", "new");
	if ((ret = demo_raftlab(s, "kill 1 2")) < 0 ||
	    (ret = demo_raftlab(s, "start 3 4 5")) < 0)
		return ret;
	(void)demo_leader(s, "3 4 5");
	if ((ret = demo_raftlab(s, "start 1")) < 0)
		return ret;
	demo_get(s, "1");
	ret = demo_raftlab(s, "start 2");
	demo_get(s, "2");
	return ret;
}

/*
 * Run the scenario "no-joint".  Server 3 alone makes all five servers voters,
 * so servers 3, 4 and 5 become a majority.  Servers 1 and 2 miss this change,
 * and are still a majority of the three old voters.
 */
static int
drive_no_joint(struct demo_cluster *s)
{
	static const char *const to_4[] = {"transfer", "4", NULL};
	char all[5 * 300];
	const char *const set[] = {"set", all, NULL};
	size_t len = 0;
	int ret = demo_make_leader(s, 3);

	if (ret < 0)
		return ret;
	for (unsigned i = 1; i <= DEMO_SERVERS; i++)
		len += (size_t)snprintf(all + len, sizeof(all) - len, "%s%u=%s",
		    i > 1 ? "," : "", i, s->peer[i]);
	demo_put(s, "3", "old");
	if ((ret = demo_make_leader(s, 3)) < 0 ||
	    (ret = demo_raftlab(s, "pause 1 2")) < 0)
		return ret;
	(void)demo_raftctl(s, 3, "ask 3 to let 1 2 3 4 5 vote", set);
	/* kill the suspended servers, so that messages to them are lost, too */
	if ((ret = demo_raftlab(s, "kill 1 2")) < 0)
		return ret;
	(void)demo_raftctl(s, 3, "ask 3 to let 4 lead", to_4);
	demo_put(s, "3 4 5", "new");
	if ((ret = demo_raftlab(s, "kill 3 4 5")) < 0 ||
	    (ret = demo_raftlab(s, "start 1 2")) < 0)
		return ret;
	(void)demo_leader(s, "1 2");
	demo_get(s, "1 2");
	demo_put(s, "1 2", "third");
	ret = demo_raftlab(s, "start 3 4 5");
	demo_get(s, "1 2 3 4 5");
	return ret;
}

/* Background for both scenarios. */
static const char basics[] =
    "Five servers keep copies of the same data, in this case a single value, "
    "x.  Some of the servers are voters.  They elect a leader, which receives "
    "all writes.  "
    "Each election begins a new term.  A write is acknowledged when a "
    "majority of the voters has it on disk.  After that, the write must never "
    "be lost, regardless of crashes: a restarted server still has the data "
    "on its disk.";

static const struct repro repros[] = {
    {"early-vote", "learners that vote too early", "--unsafe-early-vote",
	"Servers 1, 2 and 3 are voters.  Servers 4 and 5 are learners: they "
	"receive the writes, but they do not count for a majority, and have no "
	"vote.  --unsafe-early-vote gives them a vote.",
	3, 8,
	"x=new was acknowledged when two of the three voters had it: servers "
	"1 and 2.  Any two voters include server 1 or 2, and neither of these "
	"votes for a server without x=new.  As long as only the three voters "
	"vote, every leader therefore has x=new.  If learners vote, too, "
	"servers 3, 4 and 5 are a majority.  They never had x=new, so they "
	"continue with x=old.  If a server knows that x=new is committed, it "
	"keeps x=new.  Its data then differs permanently from the data of the "
	"others.",
	"Here only servers 1, 2 and 3 vote.  Server 3 alone is not a majority, "
	"so there is no leader until server 1 runs again.  Server 1 still has "
	"x=new.",
	drive_early_vote},
    {"no-joint", "from three voters to five in one step", "--unsafe-no-joint",
	"Servers 1, 2 and 3 are voters.  Servers 4 and 5 are learners and have "
	"all the data.  Now all five become voters.  With --unsafe-no-joint, "
	"this takes a single step.  Servers 1 and 2 do not receive this "
	"change, because they "
	"are suspended and then killed.",
	6, 10,
	"Three of five voters are a majority, and so are two of three voters.  "
	"After the change, servers 3, 4 and 5 decide without servers 1 and 2.  "
	"Servers 1 and 2 still know only three voters, so they decide without "
	"servers 3, 4 and 5.  The two majorities have no server in common.  "
	"Each majority elects a leader and acknowledges writes, without "
	"knowing about the other majority.",
	"Here the servers change the voters in two steps.  The first step, the "
	"joint configuration, needs a majority of the old voters and also a "
	"majority of the new voters.  Without servers 1 and 2, there is no "
	"majority of the old voters.  The change therefore waits, and x=new is "
	"not acknowledged.  Step 10 correctly reads x=old.",
	drive_no_joint},
};
#define REPROS (sizeof(repros) / sizeof(repros[0]))

const char *
repro_name(unsigned i)
{
	return i < REPROS ? repros[i].name : NULL;
}

/* ---- one run ------------------------------------------------------------- */

static int
run_once(const struct repro *r, bool is_unsafe, struct demo_cluster *s,
    struct demo_verdict *v, struct errtext *et)
{
	/* use a long election timeout, because the membership change must begin
	 * before the leader notices that servers are suspended */
	const char *const args[] = {
	    "--election=2s", is_unsafe ? r->unsafe : NULL, NULL};
	int ret = demo_open(s, args, et);

	if (ret < 0)
		return ret;
	ret = r->drive(s);
	if (s->failed > 0)
		ret = errtext(et, -EIO, "step %u, '%s', failed: %s", s->failed,
		    s->step[s->failed - 1].what,
		    s->step[s->failed - 1].outcome);
	else if (ret < 0)
		(void)errtext(
		    et, ret, "the cluster did not become healthy in time");
	else
		ret = demo_check(s, v, et);
	demo_close(s);
	return ret;
}

/* ---- reports ------------------------------------------------------------- */

/* Print indented lines of at most WIDTH columns. */
static void
print_text(const char *indent, const char *text)
{
	size_t at = 0;

	while (*text != '\0') {
		size_t len = strcspn(text, " ");

		if (at > 0 && at + 1 + len > WIDTH) {
			(void)putchar('\n');
			at = 0;
		}
		at += (size_t)printf(
		    "%s%.*s", at == 0 ? indent : " ", (int)len, text);
		text += len;
		while (*text == ' ')
			text++;
	}
	(void)putchar('\n');
}

static void
print_heading(const struct repro *r, bool is_unsafe)
{
	(void)printf("%s%s:\n\n",
	    is_unsafe ? "With raftd " : "The same steps without this option",
	    is_unsafe ? r->unsafe : "");
	/* show the text now: the steps take some seconds */
	(void)fflush(stdout);
}

static void
print_run(const struct repro *r, bool is_unsafe, const struct demo_cluster *s,
    const struct demo_verdict *v)
{
	char text[512];
	bool is_lost = is_unsafe && !v->is_linearizable;

	for (unsigned i = 0; i < s->count; i++)
		(void)printf("  %2u  %-34s %s%s\n", i + 1, s->step[i].what,
		    s->step[i].outcome,
		    is_lost && i + 1 == r->kept ? "  <-- must never be lost"
		    : is_lost && i + 1 == r->lost
			? "           <-- the write is lost"
			: "");
	(void)putchar('\n');
	if (v->term != 0)
		(void)printf("  Term %llu had two leaders, servers %u and %u. "
			     "A term must have at most one.\n",
		    (unsigned long long)v->term, v->leader[0], v->leader[1]);
	if (v->states > 1)
		(void)printf("  The data of the five servers differs "
			     "permanently: there are %u versions.\n",
		    v->states);
	(void)snprintf(text, sizeof(text),
	    "Result of 'loadgen check' for all requests and responses of the "
	    "clients: %s%s.",
	    v->is_linearizable
		? "linearizable, as if there were only one copy of the data"
		: "NOT linearizable, ",
	    v->why);
	print_text("  ", text);
	(void)putchar('\n');
	print_text("  ", is_unsafe ? r->why : r->safe);
	(void)putchar('\n');
}

static int
print_line(json_t *j)
{
	int ret = json_dumpf(j, stdout, JSON_COMPACT);

	(void)putchar('\n');
	(void)fflush(stdout);
	json_decref(j);
	return ret < 0 ? -EIO : 0;
}

static int
print_json(const struct repro *r, unsigned round, bool is_unsafe,
    const struct demo_cluster *s, const struct demo_verdict *v)
{
	json_t *steps = json_array();

	for (unsigned i = 0; i < s->count; i++)
		(void)json_array_append_new(
		    steps, json_pack("{s:s,s:s}", "what", s->step[i].what,
			       "outcome", s->step[i].outcome));
	return print_line(json_pack("{s:s,s:i,s:s,s:o,s:s,s:s,s:i,s:o}",
	    "repro", r->name, "round", (int)round, "mode",
	    is_unsafe ? "unsafe" : "safe", "steps", steps, "verdict",
	    v->is_linearizable ? "ok" : "violation", "why", v->why, "states",
	    (int)v->states, "two_leaders",
	    v->term == 0
		? json_null()
		: json_pack("{s:I,s:[i,i]}", "term", (json_int_t)v->term, "ids",
		      (int)v->leader[0], (int)v->leader[1])));
}

/*
 * Return true if the result is as expected: not linearizable with the unsafe
 * option, and linearizable without it.  Without the option, all servers must
 * also have the same final state, and no term may have two leaders.
 */
static bool
is_right(bool is_unsafe, const struct demo_verdict *v)
{
	if (is_unsafe)
		return !v->is_linearizable;
	return v->is_linearizable && v->states == 1 && v->term == 0;
}

int
repro_run(const char *name, unsigned rounds, bool is_json, struct errtext *et)
{
	static struct demo_cluster s;
	unsigned right[2] = {0, 0};
	struct demo_verdict v;
	const struct repro *r = repros;
	int ret;

	while (r < repros + REPROS && strcmp(r->name, name) != 0)
		r++;
	if (r == repros + REPROS)
		return errtext(et, -EINVAL, "unknown repro: '%s'", name);
	if (!is_json) {
		(void)printf("%s: %s\n\n", r->name, r->title);
		print_text("", basics);
		(void)putchar('\n');
		print_text("", r->story);
		(void)putchar('\n');
	}
	for (unsigned n = 1; n <= rounds; n++)
		for (int i = 0; i < 2; i++) {
			if (!is_json && n == 1)
				print_heading(r, i == 0);
			ret = run_once(r, i == 0, &s, &v, et);
			if (ret < 0)
				return ret;
			right[i] += is_right(i == 0, &v);
			if (is_json)
				(void)print_json(r, n, i == 0, &s, &v);
			else if (n == 1)
				print_run(r, i == 0, &s, &v);
			else if (!is_right(i == 0, &v)) {
				print_heading(r, i == 0);
				print_run(r, i == 0, &s, &v);
			}
			(void)fflush(stdout);
		}
	if (is_json)
		(void)print_line(json_pack("{s:s,s:i,s:i,s:i,s:b}", "repro",
		    r->name, "rounds", (int)rounds, "broken", (int)right[0],
		    "safe_passed", (int)right[1], "ok",
		    right[0] == rounds && right[1] == rounds));
	else
		(void)printf("The unsafe mode lost a write in %u of %u rounds. "
			     "The safe mode was correct in %u of %u.\n",
		    right[0], rounds, right[1], rounds);
	return right[0] == rounds && right[1] == rounds ? 0 : 1;
}
