/*
 * fuzz_raft_step.c - pass arbitrary events to the Raft core.
 *
 * The input determines the initial state of the core and then the events.  Most
 * numbers are close to those in the core, so that many messages are plausible.
 * Some are arbitrary.  No assertion may fail, all invariants must hold after
 * each step, and term, vote, commit and applied index never go back.
 */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/core/raft.h"

#define STEPS_MAX 400
#define RUNS_CAP 4096

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

struct input {
	const uint8_t *p;
	size_t len;
};

static struct raft *raft;
static struct raft_run runs[RUNS_CAP];
static struct raft_output out;
static struct raft_msg msg;

static uint8_t
get_byte(struct input *in)
{
	if (in->len == 0)
		return 0;
	in->len--;
	return *in->p++;
}

static uint64_t
get_u64(struct input *in)
{
	uint64_t v = 0;
	int i;

	for (i = 0; i < 8; i++)
		v = v << 8 | get_byte(in);
	return v;
}

/* Return a number close to base, or an arbitrary one. */
static uint64_t
get_near(struct input *in, uint64_t base)
{
	uint8_t b = get_byte(in);

	if (b >= 250)
		return get_u64(in);
	if (b >= 240)
		return b - 240;
	return base + b % 16 - (base >= 8 ? 8 : base);
}

static uint64_t
get_server(struct input *in)
{
	uint8_t b = get_byte(in);

	return b >= 240 ? get_near(in, 0) : 1 + b % 6u;
}

static void
get_config(struct input *in, struct raft_config *c)
{
	uint32_t i;
	uint8_t b = get_byte(in);

	memset(c, 0, sizeof(*c));
	c->count = b >= 250 ? b : b % 7;
	for (i = 0; i < c->count && i < RAFT_MEMBERS_MAX; i++) {
		b = get_byte(in);
		c->member[i].id = b >= 250 ? get_u64(in) : i + 1;
		c->member[i].voter = b >= 240 ? b : b & 3;
		c->joint =
		    c->joint || (c->member[i].voter & RAFT_VOTER_OLD) != 0;
	}
	if (get_byte(in) >= 250)
		c->joint = !c->joint;
}

static void
get_append(struct input *in, const struct raft_status *s)
{
	uint64_t at, term;
	uint32_t i;
	uint8_t b;

	at = get_near(in, s->last);
	msg.u.append.prev_index = at;
	term = raft_term_at(raft, at);
	msg.u.append.prev_term = get_byte(in) < 200 ? term : get_near(in, term);
	b = get_byte(in);
	msg.u.append.run_count = b >= 250 ? b : b % 4;
	for (i = 0; i < msg.u.append.run_count && i < RAFT_RUNS_MAX; i++) {
		term += get_byte(in) % 3 + (term == 0 || i > 0);
		msg.u.append.run[i].first =
		    get_byte(in) >= 245 ? get_u64(in) : at + 1;
		msg.u.append.run[i].term =
		    get_byte(in) >= 245 ? get_u64(in) : term;
		at += 1 + get_byte(in) % 5;
	}
	msg.u.append.last = get_byte(in) >= 245 ? get_u64(in) : at;
	msg.u.append.commit = get_near(in, s->commit);
	msg.u.append.round = get_byte(in) % 2;
	msg.u.append.bytes = get_byte(in);
	b = get_byte(in);
	msg.u.append.config_count = b >= 250 ? b : b % 8 == 0;
	for (i = 0;
	     i < msg.u.append.config_count && i < RAFT_APPEND_CONFIGS_MAX;
	     i++) {
		msg.u.append.config_index[i] = get_near(in, at);
		get_config(in, &msg.u.append.config[i]);
	}
}

static void
get_message(struct input *in, const struct raft_status *s)
{
	/* Fill the other fields with garbage, as in a reused buffer. */
	memset(&msg, 0x5a, sizeof(msg));
	msg.wait = false;
	msg.type =
	    (enum raft_msg_type)(get_byte(in) % (RAFT_MSG_TYPE_COUNT + 2));
	msg.from = get_server(in);
	msg.to = get_byte(in) >= 250 ? get_u64(in) : s->id;
	msg.term =
	    get_byte(in) < 180 ? s->hard.term : get_near(in, s->hard.term);
	switch (msg.type) {
	case RAFT_PREVOTE:
	case RAFT_VOTE:
		msg.u.vote.term = get_byte(in) < 220
				      ? msg.term + (msg.type == RAFT_PREVOTE)
				      : get_near(in, msg.term);
		msg.u.vote.last_index = get_near(in, s->last);
		msg.u.vote.last_term = get_near(in, s->last_term);
		msg.u.vote.transfer = get_byte(in) % 2 != 0;
		break;
	case RAFT_PREVOTE_REPLY:
	case RAFT_VOTE_REPLY:
		msg.u.vote_reply.term = get_near(in, s->hard.term);
		msg.u.vote_reply.granted = get_byte(in) % 4 != 0;
		break;
	case RAFT_APPEND:
		get_append(in, s);
		break;
	case RAFT_APPEND_REPLY:
		msg.u.append_reply.ok = get_byte(in) % 4 != 0;
		msg.u.append_reply.match = get_near(in, s->last);
		msg.u.append_reply.prev_index = get_near(in, s->last);
		msg.u.append_reply.hint_index = get_near(in, s->last);
		msg.u.append_reply.hint_term = get_near(in, s->last_term);
		msg.u.append_reply.last = get_near(in, s->last);
		msg.u.append_reply.round = get_near(in, UINT64_C(1) << 40);
		msg.u.append_reply.promise_ns = msg.u.append_reply.round % 5;
		break;
	case RAFT_HEARTBEAT:
		msg.u.heartbeat.commit = get_near(in, s->commit);
		msg.u.heartbeat.round = get_byte(in);
		break;
	case RAFT_HEARTBEAT_REPLY:
		msg.u.heartbeat_reply.round = get_near(in, UINT64_C(1) << 40);
		msg.u.heartbeat_reply.last = get_near(in, s->last);
		msg.u.heartbeat_reply.promise_ns =
		    msg.u.heartbeat_reply.round % 5;
		break;
	case RAFT_READ_INDEX:
	case RAFT_READ_INDEX_REPLY:
		msg.u.read.nonce = 1 + get_byte(in) / 128;
		msg.u.read.id = get_byte(in) % 16;
		msg.u.read.index = get_near(in, s->commit);
		msg.u.read.ok = get_byte(in) % 2 != 0;
		break;
	case RAFT_SNAPSHOT:
		msg.u.snapshot.index = get_near(in, s->commit);
		msg.u.snapshot.log_term = get_near(in, s->last_term);
		break;
	case RAFT_SNAPSHOT_REPLY:
		msg.u.snapshot_reply.ok = get_byte(in) % 2 != 0;
		msg.u.snapshot_reply.index = get_near(in, s->commit);
		break;
	case RAFT_TIMEOUT_NOW:
	case RAFT_MSG_TYPE_COUNT:
	default:
		break;
	}
}

static void
get_event(struct input *in, struct raft_event *ev, const struct raft_status *s)
{
	uint8_t b = get_byte(in);

	/* At least half of the events are messages. */
	ev->type = b < 128
		       ? RAFT_EV_MESSAGE
		       : (enum raft_event_type)(b % (RAFT_EV_TYPE_COUNT + 1));
	switch (ev->type) {
	case RAFT_EV_MESSAGE:
		get_message(in, s);
		ev->u.msg = &msg;
		break;
	case RAFT_EV_PROPOSE:
		b = get_byte(in);
		ev->u.propose.count = b >= 250 ? UINT32_MAX : b % 5;
		ev->u.propose.bytes = get_near(in, 100);
		break;
	case RAFT_EV_READ:
		ev->u.read.id = get_byte(in);
		break;
	case RAFT_EV_PERSISTED:
		ev->u.persisted.index = get_near(in, s->last);
		ev->u.persisted.term =
		    get_byte(in) < 220
			? raft_term_at(raft, ev->u.persisted.index)
			: get_near(in, s->last_term);
		ev->u.persisted.hard = s->hard;
		if (get_byte(in) >= 200) {
			ev->u.persisted.hard.term = get_near(in, s->hard.term);
			ev->u.persisted.hard.vote = get_server(in);
		}
		break;
	case RAFT_EV_APPLIED:
		ev->u.applied.index = get_near(in, s->commit);
		break;
	case RAFT_EV_PEER_DOWN:
	case RAFT_EV_PEER_UP:
	case RAFT_EV_TRANSFER:
	case RAFT_EV_STEP_DOWN:
		ev->u.peer.id = get_server(in);
		break;
	case RAFT_EV_DOUBT:
		ev->u.doubt = get_byte(in) % 4;
		break;
	case RAFT_EV_CHANGE:
		get_config(in, &ev->u.config);
		break;
	case RAFT_EV_SNAPSHOT_SAVED:
	case RAFT_EV_SNAPSHOT_RECEIVED:
		ev->u.snapshot.index = get_near(in, s->commit);
		ev->u.snapshot.term =
		    get_byte(in) < 100
			? raft_term_at(raft, ev->u.snapshot.index)
			: get_near(in, s->last_term);
		ev->u.snapshot.config_index = get_near(in, s->config_index);
		get_config(in, &ev->u.snapshot.config);
		break;
	case RAFT_EV_TICK:
	case RAFT_EV_TYPE_COUNT:
	default:
		break;
	}
}

static void
check_invariants(void)
{
	const char *why = raft_check(raft);

	if (why == NULL)
		return;
	fprintf(stderr, "%s\n", why);
	abort();
}

static void
check_step(const struct raft_status *a, const struct raft_status *b,
    enum raft_event_type type)
{
	uint32_t i;

	check_invariants();
	assert(b->hard.term >= a->hard.term);
	assert(b->hard.term > a->hard.term || a->hard.vote == RAFT_NONE ||
	       b->hard.vote == a->hard.vote);
	assert(b->commit >= a->commit && b->applied >= a->applied);
	assert(out.hard_changed ==
	       (a->hard.term != b->hard.term || a->hard.vote != b->hard.vote));
	/* A snapshot that replaces the log is already durable. */
	assert(b->last == a->last || out.persist_last >= out.persist_first ||
	       type == RAFT_EV_SNAPSHOT_RECEIVED);
	assert(out.msg_count <= RAFT_MSGS_MAX);
	assert(out.read_count <= RAFT_READS_MAX);
	if (out.persist_last >= out.persist_first) {
		assert(out.persist_last == b->last);
		assert(out.persist_first > a->commit);
		assert(out.persist_first <= a->last + 1);
		/* Durable entries must not be written again, unless they were
		 * replaced. */
		assert(b->durable < out.persist_first);
	}
	for (i = 0; i < out.msg_count; i++) {
		assert(out.msg[i].from == b->id && out.msg[i].to != b->id);
		assert(out.msg[i].term <= b->hard.term);
	}
}

static void
send_appends(struct input *in, struct raft_time now)
{
	struct raft_want w;
	uint64_t peer, last;
	uint8_t b;

	for (peer = 1; peer <= 6; peer++) {
		if (!raft_append_wanted(raft, peer, now, &w, &msg))
			continue;
		assert(w.first >= 1 && w.last + 1 >= w.first);
		b = get_byte(in);
		if (b >= 200)
			continue;
		last = w.last >= w.first ? w.first + b % (w.last - w.first + 1)
					 : w.last;
		raft_appended(
		    raft, &msg, last, (uint64_t)b % 7 * (last + 1 - w.first));
		check_invariants();
	}
}

static bool
start_core(struct input *in)
{
	static struct raft_config config[3];
	static uint64_t config_index[3];
	static struct raft_run run[8];
	struct raft_options o = {.boot = 1, .heartbeat = {10}};
	struct raft_boot b = {.config = config, .config_index = config_index};
	uint32_t i;

	o.id = 1 + get_byte(in) % 6;
	o.seed = get_byte(in);
	o.election.ns = 11 + get_byte(in);
	o.inflight_bytes_max = 1 + get_byte(in);
	o.uncommitted_bytes_max = 1 + get_byte(in);
	o.append_entries_max = 1 + get_byte(in) % 8;
	o.pre_vote = get_byte(in) % 4 != 0;
	o.check_quorum = get_byte(in) % 4 != 0;
	b.first = 1 + get_byte(in) % 3;
	b.prev_term = b.first > 1;
	b.last = b.first - 1;
	b.run_count = get_byte(in) % 6;
	for (i = 0; i < b.run_count; i++) {
		run[i].first = b.last + 1;
		run[i].term = 1 + 2 * i;
		b.last += 1 + get_byte(in) % 4;
	}
	b.run = run;
	b.commit = get_near(in, b.last);
	b.hard.term = 12 + get_byte(in) % 8;
	b.hard.vote = get_byte(in) % 7;
	b.config_count = get_byte(in) % 4;
	for (i = 0; i < b.config_count; i++) {
		config_index[i] = get_near(in, 3 * i);
		get_config(in, &config[i]);
	}
	b.damaged = get_byte(in) >= 240;
	if (raft == NULL)
		raft = malloc(raft_sizeof());
	return raft_init(raft, &o, &b, runs, RUNS_CAP,
		   (struct raft_time){UINT64_MAX - 500}) == 0;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct input in = {data, size};
	struct raft_time now = {UINT64_MAX - 500};
	struct raft_status before, after;
	struct raft_event ev;
	unsigned n;

	if (!start_core(&in))
		return 0;
	check_invariants();
	for (n = 0; n < STEPS_MAX && in.len > 0; n++) {
		memset(&ev, 0x5a, sizeof(ev));
		raft_status(raft, &before);
		get_event(&in, &ev, &before);
		now.ns += get_byte(&in) / 4;
		ev.now = now;
		raft_step(raft, &ev, &out);
		raft_status(raft, &after);
		check_step(&before, &after, ev.type);
		send_appends(&in, now);
	}
	return 0;
}
