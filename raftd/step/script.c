/*
 * script.c - execute commands on a simulated cluster.
 *
 * The letters of struct command.takes describe the arguments of a command.  The
 * arguments are checked before the command runs, so that an invalid line
 * changes nothing.
 *
 * These details are in neither the help nor raftstep(1):
 *
 *  - The types of messages are prevote, vote, append, heartbeat, read-index and
 *    snapshot, each also with the ending -reply, and timeout-now.
 *  - In `cluster`, window limits the unacknowledged bytes in flight to one
 *    follower, and budget limits the uncommitted bytes of a leader.  An entry
 *    counts as 100 bytes.  start is the initial time of the clocks.
 *  - In `peers`, match is the last entry that a follower has acknowledged, and
 *    next is the next entry to send.
 *  - After `doubt`, a server neither votes nor starts an election, until
 *    `doubt ID 0` ends this state.
 */
#include "raftd/step/script.h"

#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

/* Largest time argument of a command.  The election timeout is 1000 ms. */
#define RUN_MAX_MS 100000
#define COUNT_MAX 1000
#define TERM_MAX 500
#define P(x) ((unsigned long long)(x))

static int __attribute__((format(printf, 2, 3)))
set_error(struct script *s, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(s->error, sizeof(s->error), fmt, ap);
	va_end(ap);
	return -EINVAL;
}

/* ---- arguments --------------------------------------------------------- */

/*
 * Return argument `i` as a number.  If the argument is missing, return the
 * default value `otherwise`.  check_args() has already checked the argument.
 */
static uint64_t
get_arg_or(const struct script *s, unsigned i, uint64_t otherwise)
{
	return i < s->count ? strtoull(s->arg[i], NULL, 10) : otherwise;
}

static uint64_t
get_arg(const struct script *s, unsigned i)
{
	return get_arg_or(s, i, 0);
}

static unsigned
get_server(const struct script *s, unsigned i)
{
	return (unsigned)get_arg(s, i);
}

static bool
has_word(const struct script *s, const char *name)
{
	unsigned i;

	for (i = 1; i < s->count; i++)
		if (strcmp(s->arg[i], name) == 0)
			return true;
	return false;
}

static bool
is_number(const char *text, uint64_t max)
{
	size_t len = strspn(text, "0123456789");

	return len > 0 && len < 19 && text[len] == '\0' &&
	       strtoull(text, NULL, 10) <= max;
}

/* ---- commands ---------------------------------------------------------- */

/* An option of the command `cluster`: NAME=NUMBER, or only NAME. */
struct setting {
	const char *name;
	uint64_t max;
	uint64_t *number;
	bool *is_on;
};

static int
parse_setting(struct script *s, const struct setting *list, const char *word)
{
	size_t len;

	for (; list->name != NULL; list++) {
		len = strlen(list->name);
		if (list->is_on != NULL && strcmp(word, list->name) == 0) {
			*list->is_on = true;
			return 0;
		}
		if (list->number == NULL ||
		    strncmp(word, list->name, len) != 0 || word[len] != '=')
			continue;
		if (!is_number(word + len + 1, list->max))
			return set_error(s,
			    "'%s': the value must be a number no greater than "
			    "%llu",
			    word, P(list->max));
		*list->number = strtoull(word + len + 1, NULL, 10);
		return 0;
	}
	return set_error(s, "the command 'cluster' has no option '%s'", word);
}

static int
cmd_cluster(struct script *s)
{
	uint64_t count = get_arg(s, 1), voters = count, members = 0, seed = 1;
	uint64_t entries = 0, window = 0, budget = 0, start = 0;
	struct cluster_options o = {.count = (unsigned)count};
	const struct setting settings[] = {
	    {"voters", count, &voters, NULL},
	    {"members", count, &members, NULL},
	    {"seed", UINT32_MAX, &seed, NULL},
	    {"entries", 64, &entries, NULL},
	    {"window", UINT32_MAX, &window, NULL},
	    {"budget", UINT32_MAX, &budget, NULL},
	    {"start", UINT64_MAX, &start, NULL},
	    {"no-pre-vote", 0, NULL, &o.no_pre_vote},
	    {"no-check-quorum", 0, NULL, &o.no_check_quorum},
	    {"unsafe-early-vote", 0, NULL, &o.unsafe_early_vote},
	    {"unsafe-no-joint", 0, NULL, &o.unsafe_no_joint},
	    {NULL, 0, NULL, NULL},
	};

	if (count == 0 || count > CLUSTER_NODES_MAX)
		return set_error(s, "'%s': a cluster has 1 to %d servers",
		    s->arg[1], CLUSTER_NODES_MAX);
	for (unsigned i = 2; i < s->count; i++)
		if (parse_setting(s, settings, s->arg[i]) < 0)
			return -EINVAL;
	members = members == 0 ? voters : members;
	if (voters == 0 || voters > members)
		return set_error(s,
		    "cannot have %llu voters: use 1 to %llu (the number of "
		    "members)",
		    P(voters), P(members));
	o.voters = (unsigned)voters;
	o.members = (unsigned)members;
	o.seed = seed;
	o.append_entries_max = (uint32_t)entries;
	o.inflight_bytes_max = window;
	o.uncommitted_bytes_max = budget;
	o.start_ns = start;
	cluster_free(s->cluster);
	s->cluster = cluster_new(&o, s->quiet ? NULL : s->out);
	return 0;
}

static int
cmd_timeout(struct script *s)
{
	cluster_timeout(s->cluster, get_server(s, 1));
	return 0;
}

static int
cmd_tick(struct script *s)
{
	bool all = strcmp(s->arg[1], "all") == 0;

	for (unsigned id = 1; id <= s->cluster->count; id++)
		if (all || id == get_server(s, 1))
			cluster_tick(s->cluster, id, MS(get_arg(s, 2)));
	return 0;
}

static int
cmd_run(struct script *s)
{
	uint64_t step = get_arg_or(s, 2, 10);

	if (step == 0)
		return set_error(s, "a step of 0 ms is invalid");
	cluster_run(s->cluster, MS(get_arg(s, 1)), MS(step));
	return 0;
}

static int
cmd_propose(struct script *s)
{
	cluster_propose(
	    s->cluster, get_server(s, 1), (uint32_t)get_arg_or(s, 2, 1));
	return 0;
}

static int
cmd_read(struct script *s)
{
	if (get_arg(s, 2) >= CLUSTER_READS_MAX)
		return set_error(s, "'%s' is not a number from 0 to %d",
		    s->arg[2], CLUSTER_READS_MAX - 1);
	cluster_read(s->cluster, get_server(s, 1), get_arg(s, 2));
	return 0;
}

static int
cmd_transfer(struct script *s)
{
	cluster_peer(s->cluster, get_server(s, 1), RAFT_EV_TRANSFER,
	    get_arg_or(s, 2, 0));
	return 0;
}

static int
cmd_step_down(struct script *s)
{
	cluster_peer(s->cluster, get_server(s, 1), RAFT_EV_STEP_DOWN, 0);
	return 0;
}

static void
peer_event(struct script *s, enum raft_event_type type)
{
	unsigned i;

	for (i = 2; i < s->count || i == 2; i++)
		cluster_peer(s->cluster, get_server(s, 1), type, get_arg(s, i));
}

static int
cmd_down(struct script *s)
{
	peer_event(s, RAFT_EV_PEER_DOWN);
	return 0;
}

static int
cmd_up(struct script *s)
{
	peer_event(s, RAFT_EV_PEER_UP);
	return 0;
}

static int
cmd_doubt(struct script *s)
{
	cluster_doubt(s->cluster, get_server(s, 1), get_arg(s, 2));
	return 0;
}

/*
 * Parse a member: "4" (voter), "4l" (learner), "4o" (voter only in the old
 * configuration) or "4b" (voter in both configurations).
 */
static int
parse_member(struct script *s, const char *word, struct raft_config *c)
{
	static const struct {
		char letter;
		uint8_t voter;
	} kinds[] = {{'\0', RAFT_VOTER_NEW}, {'l', 0}, {'o', RAFT_VOTER_OLD},
	    {'b', RAFT_VOTER_OLD | RAFT_VOTER_NEW}};
	unsigned id = (unsigned)(word[0] - '0');

	for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
		if (id < 1 || id > CLUSTER_NODES_MAX ||
		    word[1] != kinds[i].letter ||
		    (word[1] != '\0' && word[2] != '\0'))
			continue;
		if (c->count > 0 && c->member[c->count - 1].id >= id)
			return set_error(s,
			    "'%s': list the members in ascending order of "
			    "their ids",
			    word);
		c->member[c->count].id = id;
		c->member[c->count++].voter = kinds[i].voter;
		c->joint = c->joint || (kinds[i].voter & RAFT_VOTER_OLD) != 0;
		return 0;
	}
	return set_error(s,
	    "invalid member '%s': use 4 (voter), 4l (learner), 4o (voter only "
	    "in the old configuration) or 4b (voter in both configurations)",
	    word);
}

static int
cmd_change(struct script *s)
{
	struct raft_config c = {.count = 0};

	for (unsigned i = 2; i < s->count; i++)
		if (parse_member(s, s->arg[i], &c) < 0)
			return -EINVAL;
	if (s->cluster->config_count == CLUSTER_CONFIGS_MAX)
		return set_error(s, "too many configurations in this cluster: "
				    "start a new one with \"cluster\"");
	cluster_change(s->cluster, get_server(s, 1), &c);
	return 0;
}

static int
cmd_crash(struct script *s)
{
	for (unsigned i = 1; i < s->count; i++)
		cluster_crash(s->cluster, get_server(s, i));
	return 0;
}

static int check_server(struct script *, const char *word, char takes);

/*
 * Check that the terms in the log never decrease and do not exceed the term of
 * the server.  Otherwise the server could not start.
 */
static int
check_terms(struct script *s, unsigned id)
{
	const struct cluster_disk *d = &s->cluster->node[id]->disk;
	uint64_t term = d->snapshot > 0 ? d->state[d->snapshot].term : 1;

	if (cluster_replaces_log(d))
		return 0;
	for (uint64_t i = d->snapshot + 1; i <= d->last; i++) {
		if (d->entry[i].term < term)
			return set_error(s,
			    "server %u cannot start: entry %llu has term %llu, "
			    "but must have at least term %llu",
			    id, P(i), P(d->entry[i].term), P(term));
		term = d->entry[i].term;
	}
	return d->last > 0 && d->hard.term < term
		   ? set_error(s,
			 "server %u cannot start: its term is %llu, but its "
			 "log has term %llu",
			 id, P(d->hard.term), P(term))
		   : 0;
}

static int
cmd_restart(struct script *s)
{
	bool damaged = has_word(s, "damaged");
	unsigned count = s->count - damaged;

	if (count < 2)
		return set_error(s, "restart requires: ID ... [damaged]");
	for (unsigned i = 1; i < count; i++)
		if (check_server(s, s->arg[i], 'd') < 0 ||
		    check_terms(s, get_server(s, i)) < 0)
			return -EINVAL;
	for (unsigned i = 1; i < count; i++)
		cluster_restart(s->cluster, get_server(s, i), damaged);
	return 0;
}

static int
cmd_save(struct script *s)
{
	cluster_save(s->cluster, get_server(s, 1));
	return 0;
}

static int
cmd_load(struct script *s)
{
	cluster_load(s->cluster, get_server(s, 1));
	return 0;
}

static int
cmd_lose(struct script *s)
{
	cluster_truncate_log(s->cluster, get_server(s, 1), get_arg(s, 2));
	return 0;
}

static int
cmd_write(struct script *s)
{
	cluster_append_log(
	    s->cluster, get_server(s, 1), get_arg(s, 2), get_arg_or(s, 3, 1));
	return 0;
}

static int
cmd_hard(struct script *s)
{
	cluster_set_hard(
	    s->cluster, get_server(s, 1), get_arg(s, 2), get_arg(s, 3));
	return 0;
}

static int
cmd_manual(struct script *s)
{
	s->cluster->node[get_server(s, 1)]->manual = true;
	return 0;
}

static int
cmd_auto(struct script *s)
{
	unsigned id = get_server(s, 1);

	s->cluster->node[id]->manual = false;
	while (s->cluster->node[id]->batch_count > 0)
		cluster_persist(s->cluster, id, 1);
	return 0;
}

static int
cmd_persist(struct script *s)
{
	cluster_persist(
	    s->cluster, get_server(s, 1), (unsigned)get_arg_or(s, 2, 1));
	return 0;
}

/* Parse one side of FROM->TO.  Return 0 for *, and -1 for an invalid server. */
static int
parse_end(const struct script *s, char c)
{
	int id = c - '0';

	if (c == '*')
		return 0;
	return id >= 1 && id <= (int)s->cluster->count ? id : -1;
}

static int
parse_type(struct script *s, const char *word)
{
	char known[200] = "";
	size_t len = 0;

	for (int type = 1; type < RAFT_MSG_TYPE_COUNT; type++) {
		const char *name = cluster_msg_name((enum raft_msg_type)type);

		if (strcmp(word, name) == 0)
			return type;
		len += (size_t)snprintf(known + len, sizeof(known) - len,
		    "%s%s", len > 0 ? " " : "", name);
	}
	return set_error(s,
	    "'%s': expected a message number, a server pair (A->B), or a "
	    "type (%s)",
	    word, known);
}

/* Parse [FROM->TO] [TYPE] [NTH]. FROM and TO can be *. */
static int
parse_match(struct script *s, struct cluster_match *f)
{
	*f = (struct cluster_match){.from = 0};
	for (unsigned i = 1; i < s->count; i++) {
		const char *a = s->arg[i];

		if (strlen(a) == 4 && a[1] == '-' && a[2] == '>') {
			if (parse_end(s, a[0]) < 0 || parse_end(s, a[3]) < 0)
				return set_error(s, "'%s': no such server", a);
			f->from = (unsigned)parse_end(s, a[0]);
			f->to = (unsigned)parse_end(s, a[3]);
		} else if (is_number(a, CLUSTER_NET_MAX) &&
			   strcmp(a, "0") != 0) {
			f->nth = (unsigned)strtoul(a, NULL, 10);
		} else if ((f->type = parse_type(s, a)) < 0) {
			return -EINVAL;
		}
	}
	return 0;
}

static int
cmd_deliver(struct script *s)
{
	struct cluster_match f;

	if (parse_match(s, &f) < 0)
		return -EINVAL;
	if (cluster_deliver(s->cluster, &f) == 0)
		fputs("nothing to deliver\n", s->out);
	return 0;
}

static int
cmd_drop(struct script *s)
{
	struct cluster_match f;

	if (parse_match(s, &f) < 0)
		return -EINVAL;
	fprintf(s->out, "dropped %u\n", cluster_drop(s->cluster, &f));
	return 0;
}

static int
cmd_repeat(struct script *s)
{
	struct cluster_match f;

	if (parse_match(s, &f) < 0)
		return -EINVAL;
	fprintf(s->out, "repeated %u\n", cluster_repeat(s->cluster, &f));
	return 0;
}

static int
cmd_hold(struct script *s)
{
	struct cluster_match f;

	if (parse_match(s, &f) < 0)
		return -EINVAL;
	fprintf(s->out, "held %u\n", cluster_hold(s->cluster, &f));
	return 0;
}

static int
cmd_release(struct script *s)
{
	cluster_release(s->cluster);
	return 0;
}

static int
cmd_settle(struct script *s)
{
	if (!cluster_settle(s->cluster) && s->cluster->broken[0] == '\0')
		fputs("the servers do not stop sending messages or writing to "
		      "disk\n",
		    s->out);
	return 0;
}

static int
cmd_cut(struct script *s)
{
	cluster_cut(s->cluster, get_server(s, 1), get_server(s, 2), true);
	cluster_cut(s->cluster, get_server(s, 2), get_server(s, 1), true);
	return 0;
}

static int
cmd_oneway(struct script *s)
{
	cluster_cut(s->cluster, get_server(s, 1), get_server(s, 2), true);
	return 0;
}

static int
cmd_isolate(struct script *s)
{
	unsigned id = get_server(s, 1), i;

	for (i = 1; i <= s->cluster->count; i++) {
		cluster_cut(s->cluster, id, i, true);
		cluster_cut(s->cluster, i, id, true);
	}
	return 0;
}

static int
cmd_heal(struct script *s)
{
	unsigned i, k;

	for (i = 1; i <= s->cluster->count; i++)
		for (k = 1; k <= s->cluster->count; k++)
			cluster_cut(s->cluster, i, k, false);
	return 0;
}

static int
cmd_quiet(struct script *s)
{
	s->quiet = true;
	return 0;
}

static int
cmd_loud(struct script *s)
{
	s->quiet = false;
	return 0;
}

#define P(x) ((unsigned long long)(x))

static void
print_log(FILE *out, const struct cluster_node *n)
{
	uint64_t i;
	bool any = false;

	fputs(" log=", out);
	for (i = 1; i <= n->last; i++) {
		if (i > 1 && n->entry[i].term == n->entry[i - 1].term)
			continue;
		fprintf(out, "%s%llu.%llu", any ? "," : "", P(i),
		    P(n->entry[i].term));
		any = true;
	}
	fprintf(out, "%s%llu", any ? ".." : "", P(n->last));
}

static void
print_config(FILE *out, const struct raft_config *c)
{
	uint32_t i;

	fputs(c->joint ? " joint=" : " members=", out);
	for (i = 0; i < c->count; i++)
		fprintf(out, "%s%llu%s", i > 0 ? "," : "", P(c->member[i].id),
		    c->member[i].voter == 0		   ? "l"
		    : c->member[i].voter == RAFT_VOTER_OLD ? "o"
		    : c->member[i].voter != RAFT_VOTER_NEW ? "b"
							   : "");
}

static int
cmd_status(struct script *s)
{
	const struct cluster_node *n;
	struct raft_status st;
	unsigned id;

	for (id = 1; id <= s->cluster->count; id++) {
		n = s->cluster->node[id];
		if (s->count > 1 && get_arg(s, 1) != id)
			continue;
		if (!n->alive) {
			fprintf(s->out, "%u: down\n", id);
			continue;
		}
		cluster_get_status(s->cluster, id, &st);
		fprintf(s->out, "%u: %s term=%llu vote=%llu leader=%llu", id,
		    raft_role_name(st.role), P(st.hard.term), P(st.hard.vote),
		    P(st.leader));
		print_log(s->out, n);
		fprintf(s->out, " durable=%llu commit=%llu%s%s%s\n",
		    P(st.durable), P(st.commit), st.ready ? " ready" : "",
		    st.damaged ? " damaged" : "",
		    st.doubt != 0 ? " in doubt" : "");
	}
	return 0;
}

static int
cmd_members(struct script *s)
{
	struct raft_status st;
	unsigned id;

	for (id = 1; id <= s->cluster->count; id++) {
		if (!s->cluster->node[id]->alive ||
		    (s->count > 1 && get_arg(s, 1) != id))
			continue;
		cluster_get_status(s->cluster, id, &st);
		fprintf(s->out, "%u: at %llu", id, P(st.config_index));
		print_config(s->out, &st.config);
		fputc('\n', s->out);
	}
	return 0;
}

static int
cmd_peers(struct script *s)
{
	static const char *const name[] = {
	    [RAFT_PROBE] = "probe",
	    [RAFT_REPLICATE] = "replicate",
	    [RAFT_SNAPSHOTTING] = "snapshotting",
	};
	struct raft_peer_status p;
	unsigned id = get_server(s, 1), i;

	for (i = 1; i <= s->cluster->count; i++) {
		if (i == id ||
		    raft_peer_status(s->cluster->node[id]->raft, i, &p) < 0)
			continue;
		fprintf(s->out,
		    "%u: %s match=%llu next=%llu inflight=%llu "
		    "bytes=%llu%s%s\n",
		    i, name[p.state], P(p.match), P(p.next),
		    P(p.inflight_count), P(p.inflight_bytes),
		    p.doubt != 0 ? " in doubt" : "",
		    p.redeemed ? " redeemed" : "");
	}
	return 0;
}

static int
cmd_net(struct script *s)
{
	unsigned i;

	for (i = 0; i < s->cluster->net_count; i++) {
		cluster_print_msg(s->out, &s->cluster->net[i].m);
		fputc('\n', s->out);
	}
	return 0;
}

static int
cmd_writes(struct script *s)
{
	const struct cluster_node *n = s->cluster->node[get_server(s, 1)];
	const struct cluster_batch *b;
	unsigned i;

	for (i = 0; i < n->batch_count; i++) {
		b = &n->batch[i];
		fprintf(s->out, "%u: term=%llu vote=%llu", i + 1,
		    P(b->hard.term), P(b->hard.vote));
		if (b->last >= b->first)
			fprintf(s->out, " entries=%llu..%llu.%llu", P(b->first),
			    P(b->last), P(b->report_term));
		fputs(b->durable ? " durable\n" : "\n", s->out);
	}
	return 0;
}

/* ---- look ------------------------------------------------------------ */

#define LOOK_ENTRIES 16

/*
 * Print the terms of the last entries.  Brackets enclose the entries that the
 * server knows to be committed.
 */
static void
print_terms(FILE *out, const struct cluster_node *n)
{
	uint64_t last = n->alive ? n->last : n->disk.last;
	const struct cluster_entry *e = n->alive ? n->entry : n->disk.entry;
	uint64_t commit = n->alive ? n->commit : 0;
	uint64_t first = last > LOOK_ENTRIES ? last - LOOK_ENTRIES + 1 : 1;

	if (last == 0)
		fputs("empty", out);
	if (first > 1)
		fputs("... ", out);
	for (uint64_t i = first; i <= last; i++)
		fprintf(out, "%s%s%llu%s", i > first ? " " : "",
		    i == first && commit >= first ? "[" : "", P(e[i].term),
		    i == commit ? "]" : "");
}

static int
cmd_look(struct script *s)
{
	const struct cluster *c = s->cluster;
	struct raft_status st;

	fputs("server  role          term  vote  log: terms of its entries, "
	      "[committed]\n",
	    s->out);
	for (unsigned id = 1; id <= c->count; id++) {
		const struct cluster_node *n = c->node[id];
		struct raft_hard hard = n->disk.hard;
		const char *role = "down";

		if (n->alive) {
			cluster_get_status(c, id, &st);
			hard = st.hard;
			role = raft_role_name(st.role);
		}
		fprintf(
		    s->out, "%-6u  %-12s  %-4llu  ", id, role, P(hard.term));
		if (hard.vote != 0)
			fprintf(s->out, "%-4llu  ", P(hard.vote));
		else
			fputs("-     ", s->out);
		print_terms(s->out, n);
		fputc('\n', s->out);
	}
	if (c->net_count > 0)
		fputs("undelivered messages:\n", s->out);
	for (unsigned i = 0; i < c->net_count; i++) {
		fprintf(s->out, "%4u  ", i + 1);
		cluster_print_msg(s->out, &c->net[i].m);
		fputc('\n', s->out);
	}
	if (c->held_count > 0)
		fprintf(s->out,
		    "held messages: %u; enter \"release\" to release them\n",
		    c->held_count);
	return 0;
}

/*
 * `takes` contains a letter for each argument of a command:
 *	s, r, d	any server, a running one, a stopped one
 *	a	a server, or "all"
 *	n, t	a number, a term
 *	m	a time in milliseconds
 *	x	the command checks the remaining arguments itself
 * A capital letter means that the argument is optional.  A plus sign allows
 * more arguments of the same kind.
 */
static const struct command {
	const char *name, *args, *takes, *help;
	int (*run)(struct script *);
} commands[] = {
    {"cluster",
	"N [voters=V] [members=M] [no-pre-vote] [no-check-quorum]\n"
	"\t[unsafe-early-vote] [unsafe-no-joint] [entries=N] [window=BYTES]\n"
	"\t[budget=BYTES] [start=NS] [seed=N]",
	"nx", "start a new cluster of N servers", cmd_cluster},
    {"look", "", "", "show all servers and the undelivered messages", cmd_look},
    {"timeout", "ID", "r", "advance the clock of a server to its next timeout",
	cmd_timeout},
    {"tick", "ID|all MS", "am",
	"advance the clock of one or all servers, without delivering messages",
	cmd_tick},
    {"run", "MS [STEP]", "mM",
	"advance all clocks by MS ms; deliver all messages every STEP ms",
	cmd_run},
    {"propose", "ID [N]", "rN", "append N entries on a leader; default 1",
	cmd_propose},
    {"read", "ID N", "rn",
	"request a linearizable read; N identifies the read in the output",
	cmd_read},
    {"transfer", "ID [TO]", "rN", "make a leader transfer its leadership",
	cmd_transfer},
    {"step-down", "ID", "r", "make a leader give up its leadership",
	cmd_step_down},
    {"down", "ID PEER ...", "rs+",
	"notify server ID that its connection to each PEER is closed",
	cmd_down},
    {"up", "ID PEER ...", "rs+",
	"notify server ID that its connection to each PEER is open", cmd_up},
    {"doubt", "ID NAME", "rn",
	"warn a server of possible data loss; NAME: a new number, or 0 to undo",
	cmd_doubt},
    {"change", "ID MEMBER[l|o|b] ...", "rx",
	"propose a member list; l: learner, o: old voter, b: old and new voter",
	cmd_change},
    {"crash", "ID ...", "r+", "stop servers and discard their unwritten data",
	cmd_crash},
    {"restart", "ID ... [damaged]", "x",
	"restart crashed servers from the data on their disks", cmd_restart},
    {"save", "ID", "r",
	"save a snapshot and delete the log entries that it covers", cmd_save},
    {"load", "ID", "r", "finish receiving the snapshot that a leader has sent",
	cmd_load},
    {"lose", "ID LAST", "dn",
	"delete the entries after LAST from the log of a stopped server",
	cmd_lose},
    {"write", "ID TERM [N]", "dtN",
	"append entries to the log of a stopped server", cmd_write},
    {"hard", "ID TERM VOTE", "dtn", "set the term and vote of a stopped server",
	cmd_hard},
    {"manual", "ID", "s",
	"delay a server's disk writes until you enter `persist`", cmd_manual},
    {"auto", "ID", "s",
	"complete a server's pending disk writes, and stop delaying new ones",
	cmd_auto},
    {"persist", "ID [NTH]", "rN",
	"complete disk writes 1 to NTH; report only the last one to the server",
	cmd_persist},
    {"deliver", "[A->B] [TYPE] [NTH]", "x", "deliver messages", cmd_deliver},
    {"drop", "[A->B] [TYPE] [NTH]", "x", "discard messages", cmd_drop},
    {"repeat", "[A->B] [TYPE] [NTH]", "x", "duplicate messages", cmd_repeat},
    {"hold", "[A->B] [TYPE] [NTH]", "x",
	"delay messages until you enter `release`", cmd_hold},
    {"release", "", "", "release delayed messages", cmd_release},
    {"settle", "", "", "deliver messages until none are left", cmd_settle},
    {"cut", "A B", "ss", "block messages between two servers", cmd_cut},
    {"oneway", "A B", "ss", "block messages from A to B", cmd_oneway},
    {"isolate", "ID", "s", "block all messages from and to a server",
	cmd_isolate},
    {"heal", "", "", "stop blocking messages", cmd_heal},
    {"quiet", "", "", "stop printing messages and state changes", cmd_quiet},
    {"loud", "", "", "resume printing messages and state changes", cmd_loud},
    {"status", "[ID]", "S", "show roles and logs in detail", cmd_status},
    {"members", "[ID]", "S", "show the configuration of each server",
	cmd_members},
    {"peers", "ID", "r", "show the progress of a leader's followers",
	cmd_peers},
    {"net", "", "", "show the undelivered messages", cmd_net},
    {"writes", "ID", "s", "show the incomplete disk writes", cmd_writes},
};
#define COMMANDS (sizeof(commands) / sizeof(commands[0]))

/* ---- checks ------------------------------------------------------------ */

static int
check_server(struct script *s, const char *word, char takes)
{
	unsigned id;

	if (!is_number(word, s->cluster->count) || strcmp(word, "0") == 0)
		return set_error(s,
		    "no such server '%s': the servers are 1 to %u", word,
		    s->cluster->count);
	id = (unsigned)strtoul(word, NULL, 10);
	if (takes == 'r' && !s->cluster->node[id]->alive)
		return set_error(
		    s, "server %u is down: start it with \"restart\"", id);
	if (takes == 'd' && s->cluster->node[id]->alive)
		return set_error(
		    s, "server %u is running: stop it with \"crash\"", id);
	return 0;
}

static int
check_arg(struct script *s, const char *word, char takes)
{
	uint64_t max = takes == 't'   ? TERM_MAX
		       : takes == 'm' ? RUN_MAX_MS
				      : COUNT_MAX;

	if (takes == 'a' && strcmp(word, "all") == 0)
		return 0;
	if (strchr("srda", takes) != NULL)
		return check_server(s, word, takes);
	if (!is_number(word, max))
		return set_error(
		    s, "'%s' is not a number from 0 to %llu", word, P(max));
	return 0;
}

static int
check_args(struct script *s, const struct command *c)
{
	const char *takes = c->takes;
	unsigned i = 1;

	for (; *takes != '\0' && *takes != 'x'; takes++, i++) {
		char kind = (char)tolower((unsigned char)*takes);

		if (i >= s->count && kind != *takes)
			return 0;
		if (i >= s->count)
			return set_error(
			    s, "%s requires: %s", c->name, c->args);
		if (check_arg(s, s->arg[i], kind) < 0)
			return -EINVAL;
		if (takes[1] != '+')
			continue;
		while (++i < s->count)
			if (check_arg(s, s->arg[i], kind) < 0)
				return -EINVAL;
		return 0;
	}
	if (*takes != 'x' && i < s->count)
		return set_error(s,
		    "%s: unexpected argument '%s', usage: %s %s", c->name,
		    s->arg[i], c->name, c->args);
	return 0;
}

/*
 * Return true if there is room for the messages and entries that a command can
 * create.
 */
static bool
has_room(const struct cluster *c)
{
	struct raft_status st;

	if (c->net_count + c->held_count > CLUSTER_NET_MAX * 3 / 4)
		return false;
	for (unsigned id = 1; id <= c->count; id++) {
		cluster_get_status(c, id, &st);
		if (c->node[id]->batch_count > CLUSTER_BATCHES_MAX * 3 / 4 ||
		    c->node[id]->last > CLUSTER_LOG_MAX - COUNT_MAX - 1 ||
		    c->node[id]->disk.last > CLUSTER_LOG_MAX - COUNT_MAX - 1 ||
		    st.hard.term > CLUSTER_TERMS_MAX * 3 / 4)
			return false;
	}
	return true;
}

int
script_run(struct script *s, char *line)
{
	char *word, *rest = line;
	size_t i;

	s->count = 0;
	while ((word = strsep(&rest, " \t")) != NULL) {
		if (*word == '\0')
			continue;
		if (s->count == SCRIPT_ARGS_MAX)
			return set_error(s,
			    "the command has more than %d words",
			    SCRIPT_ARGS_MAX);
		s->arg[s->count++] = word;
	}
	if (s->count == 0)
		return 0;
	for (i = 0; i < COMMANDS && strcmp(commands[i].name, s->arg[0]) != 0;
	     i++)
		;
	if (i == COMMANDS)
		return set_error(s,
		    "no such command '%s': enter \"help\" to list the commands",
		    s->arg[0]);
	if (s->cluster == NULL && commands[i].run != cmd_cluster &&
	    commands[i].run != cmd_quiet && commands[i].run != cmd_loud)
		return set_error(s,
		    "'%s' requires a cluster: start one with \"cluster\"",
		    s->arg[0]);
	if (check_args(s, &commands[i]) < 0)
		return -EINVAL;
	if (s->cluster != NULL && commands[i].run != cmd_cluster &&
	    !has_room(s->cluster))
		return set_error(s, "too many events in this cluster: start a "
				    "new one with \"cluster\"");
	if (s->cluster != NULL)
		s->cluster->trace = s->quiet ? NULL : s->out;
	return commands[i].run(s);
}

void
script_release(struct script *s)
{
	cluster_free(s->cluster);
	s->cluster = NULL;
}

void
script_help(FILE *out)
{
	for (size_t i = 0; i < COMMANDS; i++)
		fprintf(out, "  %s %s\n\t%s\n", commands[i].name,
		    commands[i].args, commands[i].help);
}

unsigned
script_complete(const char *begin, const char **name, unsigned max)
{
	unsigned n = 0;

	for (size_t i = 0; i < COMMANDS && n < max; i++)
		if (strncmp(commands[i].name, begin, strlen(begin)) == 0)
			name[n++] = commands[i].name;
	return n;
}
