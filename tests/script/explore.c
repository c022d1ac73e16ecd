/*
 * explore.c - visit all reachable states of three Raft cores in small scopes.
 *
 *	explore [-l STATES] [SCOPE ...]
 *
 * The search is depth-first over all orders of events.  Any message in transit
 * may arrive next, once, twice (limited by a budget) or never.  Any write may
 * complete next.  Within their budgets, servers time out, crash and restart
 * from disk, propose entries, change members and read.  States that were
 * visited before are skipped.  Time does not pass: timeouts are events.
 *
 * scopes[] sets the bounds.  Each scope has two timeouts in all, and only two
 * of the servers time out.  It adds at most one of these: a crash, a closed
 * connection, a read, a proposal with a repeated message, or the change from
 * two to three voters.  Two to four messages can be in transit, and any further
 * message is lost.  No scope has periodic heartbeats, snapshots, transfers,
 * removals, read leases, or servers that are damaged or in doubt.
 *
 * A scope fails if it has more than STATES states, because the search is then
 * incomplete.  The largest scope has 1.4 million states, but they are only
 * combinations of a few thousand states of single servers.  The search
 * therefore stores the effect of each event on a server, and reuses it.
 *
 * After each event the program checks the invariants of the core (raft_check),
 * election safety, log matching, leader completeness and commit safety.  Votes
 * and acknowledgements must be durable before they are sent.  A committed entry
 * must be on the disks of a majority.  A read must return all entries that were
 * committed when it began.
 *
 * For a violation, the program prints the events that lead to it.
 */
#include <err.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/core/raft_internal.h"
#include "raftd/step/cluster.h"

#define NODES 3
#define LOG_MAX 10
#define NET_MAX 4
#define WRITES_MAX 3
#define WAIT_MAX 8
#define SENT_MAX 12 /* messages from one event */
#define TERMS 8
#define RUNS_MAX (LOG_MAX + 2 * RAFT_RUNS_MAX)
#define MESSAGES_MAX 1024
#define SERVERS_MAX 16384
#define EFFECTS_MAX 131072
#define STATES_MAX 2000000 /* default of -l */
#define DEPTH_MAX 600
#define BASE_NS MS(1000000)
#define BEAT_NS MS(100)
#define ELECTION_NS MS(1000)

enum act {
	ACT_DELIVER,
	ACT_REPEAT, /* deliver, and keep a copy in transit */
	ACT_PERSIST,
	ACT_TIMEOUT,
	ACT_PROPOSE,
	ACT_CRASH,
	ACT_DOWN, /* the connection to the leader closes */
	ACT_READ,
	ACT_CHANGE,
	ACT_COUNT
};

static const char *const act_name[ACT_COUNT] = {"deliver", "repeat", "persist",
    "timeout", "propose", "crash", "down", "read", "change"};

struct scope {
	const char *name, *help;
	uint8_t budget[ACT_COUNT]; /* unused for deliver and persist */
	uint8_t voters;
	uint8_t entries; /* maximum per append */
	uint8_t net;	 /* messages in transit; further ones are lost */
	bool slow;	 /* writes complete later, not immediately */
	bool pre_vote;	 /* pre-vote and check-quorum */
	uint8_t rival;	 /* only this server and server 1 time out */
	/* Terms of the entries in the initial logs. */
	uint8_t start[NODES][4];
};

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
};

static const struct scope *scope; /* the current one */

/* ---- tables -------------------------------------------------------------- */

/*
 * A table numbers the different values of one kind.  It compares only hashes,
 * because collisions of 64 bits are unlikely with this number of values.
 */
struct table {
	const char *name;
	uint32_t count, count_max;
	struct slot {
		uint64_t hash; /* 0: free */
		uint32_t number;
	} * slot;
};

static char broken[200]; /* why the search has failed, or "" */

static void
fail(const char *what, unsigned id)
{
	if (broken[0] == '\0')
		(void)snprintf(
		    broken, sizeof(broken), "server %u: %s", id, what);
}

static void
mix(uint64_t *h, uint64_t v)
{
	*h = (*h ^ v) * UINT64_C(0x9fb21c651e98df25);
	*h ^= *h >> 29;
}

static void
mix_bytes(uint64_t *h, const void *data, size_t len)
{
	const unsigned char *p = data;
	uint64_t v;

	for (; len >= 8; len -= 8, p += 8) {
		memcpy(&v, p, 8);
		mix(h, v);
	}
	v = len;
	memcpy(&v, p, len);
	mix(h, v ^ (uint64_t)len << 56);
}

static void *
must_alloc(void *p)
{
	if (p == NULL)
		err(71, "cannot allocate");
	return p;
}

static void
table_reset(struct table *t)
{
	const size_t size = 2 * (size_t)t->count_max * sizeof(*t->slot);

	if (t->slot == NULL)
		t->slot = must_alloc(malloc(size));
	memset(t->slot, 0, size);
	t->count = 0;
}

/* Get the number of the value with this hash.  Return true if it is new. */
static bool
table_add(struct table *t, uint64_t hash, uint32_t *number)
{
	const uint64_t slots = 2 * (uint64_t)t->count_max;
	uint64_t at = (hash >> 32) * slots >> 32;

	hash += hash == 0;
	while (t->slot[at].hash != 0 && t->slot[at].hash != hash)
		at = at + 1 < slots ? at + 1 : 0;
	if (t->slot[at].hash == hash) {
		*number = t->slot[at].number;
		return false;
	}
	if (t->count == t->count_max)
		errx(1, "scope %s is incomplete: it has more than %u %s",
		    scope->name, t->count_max, t->name);
	*number = t->count++;
	t->slot[at] = (struct slot){hash, *number};
	return true;
}

/* ---- messages ------------------------------------------------------------ */

struct message {
	struct raft_msg m;
	uint8_t term[LOG_MAX + 1]; /* of the entries, by index */
	uint8_t config[LOG_MAX + 1];
};

static struct message messages[MESSAGES_MAX];
static struct table message_table = {"messages", .count_max = MESSAGES_MAX};

/* Return the number of a message.  All unused bytes of x must be 0. */
static uint16_t
message_number(const struct message *x)
{
	uint64_t h = 1;
	uint32_t number;

	mix_bytes(&h, x, sizeof(*x));
	if (table_add(&message_table, h, &number))
		messages[number] = *x;
	return (uint16_t)number;
}

/* ---- one server ---------------------------------------------------------- */

struct write {
	struct raft_hard hard;
	uint8_t first, last;
	uint8_t term[LOG_MAX + 1], config[LOG_MAX + 1];
	uint8_t wait_count;
	uint16_t wait[WAIT_MAX];
};

/* The state of a server outside its core. */
struct node {
	uint8_t id;
	uint8_t last, term[LOG_MAX + 1], config[LOG_MAX + 1];
	uint8_t disk_last, disk_term[LOG_MAX + 1], disk_config[LOG_MAX + 1];
	struct raft_hard disk_hard;
	uint8_t commit, boots, reads;
	uint8_t write_count;
	struct write write[WRITES_MAX];
};

struct choice {
	uint8_t act, node;
	uint16_t message;
};

/* The result of an event in one state of a server. */
struct effect {
	uint32_t server;    /* number of the next state */
	uint8_t read_index; /* of a read that has succeeded; else UINT8_MAX */
	uint8_t sent_count;
	uint16_t sent[SENT_MAX];
};

/* The server that executes an event, and the result so far. */
static struct node node;
static struct raft *core;
static struct raft_run runs[RUNS_MAX];
static struct raft_output out;
static struct effect effect;

static struct raft_config configs[3];

static void
check_core(void)
{
	const char *why = raft_check(core);

	if (why != NULL)
		fail(why, node.id);
	if (core->trail.last != node.last)
		fail("host and core disagree about the log", node.id);
	if (core->commit < node.commit)
		fail("commit fell", node.id);
	if (core->commit > node.last)
		fail("committed beyond its log", node.id);
	node.commit = (uint8_t)core->commit;
}

static void
check_sent(const struct raft_msg *m)
{
	if (m->type == RAFT_VOTE_REPLY && m->u.vote_reply.granted &&
	    node.disk_hard.term <= m->term &&
	    (node.disk_hard.term < m->term || node.disk_hard.vote != m->to))
		fail("a vote left before it was durable", node.id);
	if (m->type == RAFT_APPEND_REPLY && m->u.append_reply.ok &&
	    (node.disk_last < m->u.append_reply.match ||
		node.disk_hard.term < m->term))
		fail("acknowledged before it was durable", node.id);
}

static void
transmit(uint16_t message)
{
	check_sent(&messages[message].m);
	if (effect.sent_count == SENT_MAX)
		errx(70, "an event sends too many messages");
	effect.sent[effect.sent_count++] = message;
}

static void
send_msg(const struct raft_msg *m, const struct message *entries)
{
	static struct message x;
	struct write *last;
	uint16_t number;

	if (m->to == 0 || m->to > NODES)
		return;
	memset(&x, 0, sizeof(x));
	if (entries != NULL)
		x = *entries;
	x.m.type = m->type;
	x.m.from = m->from;
	x.m.to = m->to;
	x.m.term = m->term;
	switch (m->type) {
	case RAFT_PREVOTE:
	case RAFT_VOTE:
		x.m.u.vote.term = m->u.vote.term;
		x.m.u.vote.last_index = m->u.vote.last_index;
		x.m.u.vote.last_term = m->u.vote.last_term;
		x.m.u.vote.transfer = m->u.vote.transfer;
		break;
	case RAFT_PREVOTE_REPLY:
	case RAFT_VOTE_REPLY:
		x.m.u.vote_reply.term = m->u.vote_reply.term;
		x.m.u.vote_reply.granted = m->u.vote_reply.granted;
		break;
	case RAFT_APPEND:
		break; /* copied from entries */
	case RAFT_APPEND_REPLY:
		x.m.u.append_reply.ok = m->u.append_reply.ok;
		x.m.u.append_reply.match = m->u.append_reply.match;
		x.m.u.append_reply.prev_index = m->u.append_reply.prev_index;
		x.m.u.append_reply.hint_index = m->u.append_reply.hint_index;
		x.m.u.append_reply.hint_term = m->u.append_reply.hint_term;
		x.m.u.append_reply.last = m->u.append_reply.last;
		x.m.u.append_reply.round = m->u.append_reply.round;
		break;
	case RAFT_HEARTBEAT:
		x.m.u.heartbeat.commit = m->u.heartbeat.commit;
		x.m.u.heartbeat.round = m->u.heartbeat.round;
		break;
	case RAFT_HEARTBEAT_REPLY:
		x.m.u.heartbeat_reply.round = m->u.heartbeat_reply.round;
		x.m.u.heartbeat_reply.last = m->u.heartbeat_reply.last;
		break;
	case RAFT_READ_INDEX:
	case RAFT_READ_INDEX_REPLY:
		x.m.u.read.nonce = m->u.read.nonce;
		x.m.u.read.id = m->u.read.id;
		x.m.u.read.index = m->u.read.index;
		x.m.u.read.ok = m->u.read.ok;
		break;
	default:
		break;
	}
	number = message_number(&x);
	if (!m->wait || node.write_count == 0) {
		transmit(number);
		return;
	}
	last = &node.write[node.write_count - 1];
	if (last->wait_count < WAIT_MAX)
		last->wait[last->wait_count++] = number;
}

static void step(struct raft_event *ev, const struct message *x);

static void
persist(void)
{
	struct raft_event ev = {.type = RAFT_EV_PERSISTED};
	struct write b = node.write[0];
	unsigned i;

	memmove(&node.write[0], &node.write[1],
	    (node.write_count - 1u) * sizeof(node.write[0]));
	node.write_count--;
	memset(&node.write[node.write_count], 0, sizeof(node.write[0]));
	node.disk_hard = b.hard;
	for (i = b.first; i <= b.last; i++) {
		node.disk_term[i] = b.term[i];
		node.disk_config[i] = b.config[i];
	}
	if (b.last >= b.first) {
		node.disk_last = b.last;
		memset(&node.disk_term[b.last + 1], 0, LOG_MAX - b.last);
		memset(&node.disk_config[b.last + 1], 0, LOG_MAX - b.last);
		ev.u.persisted.index = b.last;
		ev.u.persisted.term = b.term[b.last];
	}
	ev.u.persisted.hard = b.hard;
	for (i = 0; i < b.wait_count; i++)
		transmit(b.wait[i]);
	step(&ev, NULL);
}

static void
write_out(const struct raft_event *ev, const struct message *x)
{
	struct write *b;
	uint64_t i;

	if (out.persist_last < out.persist_first && !out.hard_changed)
		return;
	if (out.persist_last > LOG_MAX)
		errx(70, "the log exceeds the limit");
	b = &node.write[node.write_count++];
	memset(b, 0, sizeof(*b));
	b->hard = out.hard;
	b->first = 1;
	if (out.persist_last < out.persist_first)
		return;
	b->first = (uint8_t)out.persist_first;
	b->last = (uint8_t)out.persist_last;
	for (i = b->first; i <= b->last; i++) {
		if (ev->type == RAFT_EV_MESSAGE && !out.noop) {
			b->term[i] = x->term[i];
			b->config[i] = x->config[i];
		} else {
			b->term[i] = (uint8_t)out.hard.term;
			if (ev->type == RAFT_EV_CHANGE)
				b->config[i] = ev->u.config.joint ? 1 : 2;
		}
		node.term[i] = b->term[i];
		node.config[i] = b->config[i];
	}
	node.last = b->last;
	memset(&node.term[node.last + 1], 0, LOG_MAX - node.last);
	memset(&node.config[node.last + 1], 0, LOG_MAX - node.last);
}

/* Send all appends that the leader may send now. */
static void
send_appends(void)
{
	static struct message x;
	static struct raft_msg m;
	struct raft_want want;
	uint64_t i;
	uint32_t k;
	unsigned peer;

	for (peer = 1; peer <= NODES; peer++) {
		while (raft_append_wanted(core, peer, core->now, &want, &m)) {
			raft_appended(
			    core, &m, want.last, want.last + 1 - want.first);
			memset(&x, 0, sizeof(x));
			x.m.u.append.prev_index = m.u.append.prev_index;
			x.m.u.append.prev_term = m.u.append.prev_term;
			x.m.u.append.last = m.u.append.last;
			x.m.u.append.commit = m.u.append.commit;
			x.m.u.append.round = m.u.append.round;
			x.m.u.append.run_count = m.u.append.run_count;
			for (k = 0; k < m.u.append.run_count; k++)
				x.m.u.append.run[k] = m.u.append.run[k];
			for (i = want.first; i <= want.last; i++) {
				x.term[i] = node.term[i];
				x.config[i] = node.config[i];
				if (node.config[i] == 0)
					continue;
				k = x.m.u.append.config_count++;
				x.m.u.append.config_index[k] = i;
				x.m.u.append.config[k] =
				    configs[node.config[i]];
			}
			send_msg(&m, &x);
		}
	}
}

static void
note_reads(void)
{
	uint32_t i;

	for (i = 0; i < out.read_count; i++) {
		if (out.read[i].ok && out.read[i].id == node.reads &&
		    out.read[i].index < effect.read_index)
			effect.read_index = (uint8_t)out.read[i].index;
	}
}

/*
 * Reset all times and random numbers, so that they do not distinguish states.
 */
static void
normalise(struct raft *r)
{
	uint32_t i;

	r->now.ns = BASE_NS;
	r->random = 0;
	r->election_at.ns = BASE_NS + ELECTION_NS;
	r->retry_at.ns = BASE_NS + ELECTION_NS;
	r->leader_heard.ns = BASE_NS;
	r->lost_at.ns = BASE_NS;
	r->lost_tries = 0;
	r->beat_at.ns = BASE_NS + BEAT_NS;
	r->ask.at.ns = BASE_NS;
	for (i = 0; i < NODES; i++) {
		r->progress[i].heard.ns = BASE_NS;
		r->progress[i].sent.ns = BASE_NS;
		r->progress[i].append_at.ns = BASE_NS;
	}
}

static void
step(struct raft_event *ev, const struct message *x)
{
	uint32_t i;

	if (node.write_count == WRITES_MAX)
		persist();
	ev->now = core->now;
	raft_step(core, ev, &out);
	write_out(ev, x);
	note_reads();
	for (i = 0; i < out.msg_count; i++)
		send_msg(&out.msg[i], NULL);
	send_appends();
	normalise(core);
	check_core();
	while (!scope->slow && node.write_count > 0 && broken[0] == '\0')
		persist();
}

static void
boot(void)
{
	static struct raft_config config[LOG_MAX + 1];
	static uint64_t config_index[LOG_MAX + 1];
	struct raft_run run[LOG_MAX + 1];
	struct raft_options o = {.id = node.id,
	    .seed = 1,
	    .heartbeat = {BEAT_NS},
	    .election = {ELECTION_NS},
	    .inflight_bytes_max = 1000,
	    .uncommitted_bytes_max = 1000,
	    .append_entries_max = scope->entries,
	    .pre_vote = scope->pre_vote,
	    .check_quorum = scope->pre_vote};
	struct raft_boot b = {.first = 1,
	    .run = run,
	    .config = config,
	    .config_index = config_index,
	    .config_count = 1};
	uint64_t i;

	o.nonce = o.boot = ++node.boots;
	node.last = node.disk_last;
	memcpy(node.term, node.disk_term, sizeof(node.term));
	memcpy(node.config, node.disk_config, sizeof(node.config));
	node.commit = 0;
	node.write_count = 0;
	memset(node.write, 0, sizeof(node.write));
	config[0] = configs[0];
	config_index[0] = 0;
	for (i = 1; i <= node.last; i++) {
		if (i == 1 || node.term[i] != node.term[i - 1]) {
			run[b.run_count].first = i;
			run[b.run_count++].term = node.term[i];
		}
		if (node.config[i] != 0) {
			config[b.config_count] = configs[node.config[i]];
			config_index[b.config_count++] = i;
		}
	}
	b.last = node.last;
	b.hard = node.disk_hard;
	if (raft_init(
		core, &o, &b, runs, RUNS_MAX, (struct raft_time){BASE_NS}) < 0)
		errx(70, "a core does not start");
	normalise(core);
	check_core();
}

/*
 * Set configs[0] to the initial members, configs[1] to the joint configuration,
 * and configs[2] to all three servers.
 */
static void
configs_init(void)
{
	uint32_t i;

	memset(configs, 0, sizeof(configs));
	configs[0].count = scope->voters;
	configs[1].count = configs[2].count = NODES;
	configs[1].joint = true;
	for (i = 0; i < NODES; i++) {
		configs[0].member[i].id = i + 1;
		configs[0].member[i].voter = RAFT_VOTER_NEW;
		configs[2].member[i] = configs[0].member[i];
		configs[1].member[i] = configs[0].member[i];
		if (i < scope->voters)
			configs[1].member[i].voter |= RAFT_VOTER_OLD;
	}
}

static void
run_event(const struct choice *c)
{
	const struct message *x = &messages[c->message];
	struct raft_event ev = {.type = RAFT_EV_TICK};

	switch ((enum act)c->act) {
	case ACT_DELIVER:
	case ACT_REPEAT:
		ev.type = RAFT_EV_MESSAGE;
		ev.u.msg = &x->m;
		step(&ev, x);
		break;
	case ACT_PERSIST:
		persist();
		break;
	case ACT_TIMEOUT:
		core->election_at = core->now;
		step(&ev, NULL);
		break;
	case ACT_PROPOSE:
		ev.type = RAFT_EV_PROPOSE;
		ev.u.propose.count = 1;
		ev.u.propose.bytes = 1;
		step(&ev, NULL);
		break;
	case ACT_CRASH:
		boot();
		break;
	case ACT_DOWN:
		ev.type = RAFT_EV_PEER_DOWN;
		ev.u.peer.id = core->leader;
		step(&ev, NULL);
		break;
	case ACT_READ:
		ev.type = RAFT_EV_READ;
		ev.u.read.id = ++node.reads;
		step(&ev, NULL);
		break;
	case ACT_CHANGE:
		ev.type = RAFT_EV_CHANGE;
		ev.u.config = configs[config_now(core)->joint ? 2 : 1];
		step(&ev, NULL);
		break;
	case ACT_COUNT:
		break;
	}
}

/* Return the events that the server can begin, one bit each. */
static unsigned
get_acts(void)
{
	const struct raft_config *c = config_now(core);
	unsigned acts = 1u << ACT_CRASH;

	if (node.write_count > 0)
		acts |= 1u << ACT_PERSIST;
	if (core->role != RAFT_LEADER) {
		if (node.id == 1 || node.id == scope->rival)
			acts |= 1u << ACT_TIMEOUT;
		if (core->leader != RAFT_NONE)
			acts |= 1u << ACT_DOWN | 1u << ACT_READ;
		return acts;
	}
	if (config_now_index(core) <= core->commit && replicate_ready(core) &&
	    (c->joint || c->count < NODES))
		acts |= 1u << ACT_CHANGE;
	return acts | 1u << ACT_PROPOSE | 1u << ACT_READ;
}

/* ---- known states of single servers, and the effects of events ----------- */

/* Three cores do not use the rest of progress[]. */
#define CORE_LEN \
	(offsetof(struct raft, progress) + NODES * sizeof(struct progress))

struct server {
	struct node node;
	unsigned acts; /* see get_acts() */
	struct raft_run run[LOG_MAX];
	struct raft *core; /* only CORE_LEN bytes */
};

static struct server servers[SERVERS_MAX];
static struct table server_table = {
    "states of single servers", .count_max = SERVERS_MAX};
static struct effect effects[EFFECTS_MAX];
static struct table effect_table = {
    "events of single servers", .count_max = EFFECTS_MAX};

/* Return the number of the server's state. */
static uint32_t
save_server(void)
{
	uint64_t h = raft_hash(core);
	struct server *s;
	uint32_t number;

	mix_bytes(&h, &node, sizeof(node));
	if (!table_add(&server_table, h, &number))
		return number;
	s = &servers[number];
	s->node = node;
	s->acts = get_acts();
	memcpy(s->run, runs, sizeof(s->run));
	if (s->core == NULL)
		s->core = must_alloc(malloc(CORE_LEN));
	memcpy(s->core, core, CORE_LEN);
	return number;
}

static void
load_server(const struct server *s)
{
	node = s->node;
	memcpy(runs, s->run, sizeof(s->run));
	memcpy(core, s->core, CORE_LEN);
}

/* Return the effect of an event.  Run the core only if the effect is new. */
static const struct effect *
get_effect(uint32_t server, const struct choice *c)
{
	const uint64_t act = c->act == ACT_REPEAT ? ACT_DELIVER : c->act;
	uint64_t h = 1;
	uint32_t number;

	mix(&h, (uint64_t)server << 32 | act << 16 | c->message);
	if (table_add(&effect_table, h, &number)) {
		load_server(&servers[server]);
		effect = (struct effect){.read_index = UINT8_MAX};
		run_event(c);
		effect.server = save_server();
		effects[number] = effect;
	}
	return &effects[number];
}

/* ---- the cluster --------------------------------------------------------- */

struct world {
	uint32_t server[NODES];
	uint16_t net[NET_MAX]; /* a set, in ascending order */
	uint8_t net_count;
	uint8_t used[ACT_COUNT];
	/* the history that the invariants need */
	uint8_t leader_of[TERMS];
	uint8_t committed, commit_term[LOG_MAX + 1], commit_when[LOG_MAX + 1];
	uint8_t read_floor[NODES];
};

static struct world w;

static const struct node *
node_at(uint64_t i)
{
	return &servers[w.server[i]].node;
}

static bool
durable_majority(const struct raft_config *c, uint64_t index, uint8_t term)
{
	unsigned half, have, all;
	const struct node *n;
	uint32_t i;

	for (half = RAFT_VOTER_NEW; half <= RAFT_VOTER_OLD; half++) {
		have = all = 0;
		for (i = 0; i < c->count; i++) {
			if ((c->member[i].voter & half) == 0)
				continue;
			n = node_at(c->member[i].id - 1);
			all++;
			have += n->disk_last >= index &&
				n->disk_term[index] == term;
		}
		if (all > 0 && have * 2 <= all)
			return false;
	}
	return true;
}

static void
check_matching(const struct node *a)
{
	const struct node *b;
	unsigned k;
	uint8_t i, top;

	for (k = 0; k < NODES; k++) {
		b = node_at(k);
		top = a->last < b->last ? a->last : b->last;
		while (top > 0 && a->term[top] != b->term[top])
			top--;
		for (i = 1; i < top; i++)
			if (a->term[i] != b->term[i])
				fail("logs match and differ before", a->id);
	}
}

static void
check_leader(const struct node *n, uint64_t term)
{
	if (term >= TERMS)
		errx(70, "the term exceeds the limit");
	if (w.leader_of[term] == n->id)
		return;
	if (w.leader_of[term] != 0)
		fail("a second leader in its term", n->id);
	w.leader_of[term] = n->id;
	for (unsigned i = 1; i <= w.committed; i++)
		if (w.commit_when[i] < term &&
		    (i > n->last || n->term[i] != w.commit_term[i]))
			fail("leads without a committed entry", n->id);
}

/* Check the entries that a server has committed after the index `old`. */
static void
check_commit(const struct server *s, unsigned old)
{
	const struct node *n = &s->node;

	for (unsigned i = old + 1; i <= n->commit; i++) {
		if (i <= w.committed) {
			if (n->term[i] != w.commit_term[i])
				fail("another entry is committed", n->id);
			continue;
		}
		w.commit_term[i] = n->term[i];
		w.commit_when[i] = (uint8_t)s->core->hard.term;
		w.committed = (uint8_t)i;
	}
	if (n->commit > old && s->core->role == RAFT_LEADER &&
	    !durable_majority(
		config_now(s->core), n->commit, n->term[n->commit]))
		fail("committed without a durable majority", n->id);
}

static void
add_message(uint16_t message)
{
	unsigned i;

	for (i = 0; i < w.net_count; i++)
		if (w.net[i] >= message)
			break;
	/* Keep each message only once, because ACT_REPEAT delivers a message
	 * twice.  Drop messages above the limit of the scope. */
	if ((i < w.net_count && w.net[i] == message) ||
	    w.net_count >= scope->net)
		return;
	memmove(&w.net[i + 1], &w.net[i], (w.net_count - i) * sizeof(w.net[0]));
	w.net[i] = message;
	w.net_count++;
}

static void
remove_message(uint16_t message)
{
	unsigned i;

	for (i = 0; i < w.net_count && w.net[i] != message; i++)
		;
	memmove(
	    &w.net[i], &w.net[i + 1], (w.net_count - i - 1) * sizeof(w.net[0]));
	w.net_count--;
	w.net[w.net_count] = 0;
}

/*
 * Drop responses of an older term than the receiver's.  The receiver would
 * ignore them, so they do not distinguish states.
 */
static void
drop_old_responses(void)
{
	const struct raft_msg *m;
	unsigned i;

	for (i = 0; i < w.net_count;) {
		m = &messages[w.net[i]].m;
		if ((m->type == RAFT_VOTE_REPLY ||
			m->type == RAFT_APPEND_REPLY ||
			m->type == RAFT_HEARTBEAT_REPLY ||
			m->type == RAFT_READ_INDEX_REPLY) &&
		    m->term < servers[w.server[m->to - 1]].core->hard.term)
			remove_message(w.net[i]);
		else
			i++;
	}
}

static bool
has_budget(unsigned act)
{
	return act == ACT_PERSIST || w.used[act] < scope->budget[act];
}

static unsigned
list_choices(struct choice *list)
{
	unsigned n = 0;

	for (unsigned i = 0; i < w.net_count; i++) {
		const uint8_t to = (uint8_t)(messages[w.net[i]].m.to - 1);

		list[n++] = (struct choice){ACT_DELIVER, to, w.net[i]};
		if (has_budget(ACT_REPEAT))
			list[n++] = (struct choice){ACT_REPEAT, to, w.net[i]};
	}
	for (uint8_t act = ACT_PERSIST; act < ACT_COUNT; act++)
		for (uint8_t i = 0; i < NODES && has_budget(act); i++)
			if ((servers[w.server[i]].acts >> act & 1) != 0)
				list[n++] = (struct choice){act, i, 0};
	return n;
}

static void
run_choice(const struct choice *c)
{
	const unsigned old_commit = node_at(c->node)->commit;
	const struct effect *e = get_effect(w.server[c->node], c);
	const struct server *s = &servers[e->server];

	if (broken[0] != '\0')
		return;
	if (c->act == ACT_DELIVER)
		remove_message(c->message);
	else if (c->act != ACT_PERSIST)
		w.used[c->act]++;
	if (c->act == ACT_READ)
		w.read_floor[c->node] = w.committed;
	w.server[c->node] = e->server;
	for (unsigned i = 0; i < e->sent_count; i++)
		add_message(e->sent[i]);
	drop_old_responses();
	if (e->read_index < w.read_floor[c->node])
		fail("a read is older than it may be", s->node.id);
	check_matching(&s->node);
	if (s->core->role == RAFT_LEADER)
		check_leader(&s->node, s->core->hard.term);
	check_commit(s, old_commit);
}

/* ---- the search ---------------------------------------------------------- */

struct level {
	struct world w;
	struct choice list[NET_MAX * 2 + NODES * ACT_COUNT];
	unsigned count, next;
};

static struct level levels[DEPTH_MAX];
static unsigned depth; /* number of levels in use */
static struct table state_table = {"states", .count_max = STATES_MAX};

/* Add a level for the current state, unless it was visited before. */
static void
visit(void)
{
	uint64_t h = 7;
	uint32_t number;
	struct level *l;

	mix_bytes(&h, &w, sizeof(w));
	if (!table_add(&state_table, h, &number))
		return;
	if (depth == DEPTH_MAX)
		errx(70, "the search exceeds the depth limit");
	l = &levels[depth++];
	l->w = w;
	l->count = list_choices(l->list);
	l->next = 0;
}

/* Visit all states, or stop at a violation. */
static void
search(void)
{
	depth = 0;
	visit();
	while (depth > 0 && broken[0] == '\0') {
		struct level *l = &levels[depth - 1];

		if (l->next == l->count) {
			depth--;
			continue;
		}
		w = l->w;
		run_choice(&l->list[l->next++]);
		if (broken[0] == '\0')
			visit();
	}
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

/* Set the initial log on disk.  If it is not empty, the server is in term 3. */
static void
set_initial_log(struct node *n, const uint8_t *term)
{
	for (; n->disk_last < 4 && term[n->disk_last] != 0; n->disk_last++)
		n->disk_term[n->disk_last + 1] = term[n->disk_last];
	if (n->disk_last > 0)
		n->disk_hard.term = 3;
}

static bool
explore(const struct scope *s)
{
	scope = s;
	configs_init();
	memset(&w, 0, sizeof(w));
	broken[0] = '\0';
	table_reset(&message_table);
	table_reset(&server_table);
	table_reset(&effect_table);
	table_reset(&state_table);
	for (unsigned i = 0; i < NODES; i++) {
		memset(&node, 0, sizeof(node));
		node.id = (uint8_t)(i + 1);
		set_initial_log(&node, s->start[i]);
		boot();
		w.server[i] = save_server();
	}
	search();
	printf("%s %s: %s: %u states, %u of single servers, %u events, %u "
	       "messages\n",
	    broken[0] != '\0' ? "not ok" : "ok", s->name, s->help,
	    state_table.count, server_table.count, effect_table.count,
	    message_table.count);
	if (broken[0] != '\0') {
		printf("  %s\n", broken);
		print_path();
	}
	return broken[0] == '\0';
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
	unsigned long limit;
	int ch;

	while ((ch = getopt(argc, argv, "l:")) != -1) {
		limit = ch == 'l' ? strtoul(optarg, NULL, 10) : 0;
		if (limit == 0 || limit > INT32_MAX)
			errx(64, "usage: explore [-l states] [scope ...]");
		state_table.count_max = (uint32_t)limit;
	}
	core = must_alloc(calloc(1, raft_sizeof()));
	for (size_t i = 0; i < n; i++) {
		if (!is_selected(&scopes[i], argc - optind, argv + optind))
			continue;
		if (explore(&scopes[i]))
			passed++;
		else
			failed++;
	}
	if (passed + failed == 0)
		errx(64, "no such scope: '%s'", argv[optind]);
	printf(
	    "1..%u\n%u passed, %u failed\n", passed + failed, passed, failed);
	return failed == 0 ? 0 : 1;
}
