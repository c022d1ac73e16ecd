/*
 * core_events.c - pass events to the Raft core, and process its output.
 */
#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/host/group/group.h"
#include "raftd/host/log/log.h"
#include "raftd/host/records/records.h"
#include "raftd/host/records/replica_report.h"
#include "raftd/host/replicate/replicate.h"
#include "raftd/host/requests/guards.h"
#include "raftd/host/requests/requests.h"

#define PROPOSE_MAX 256 /* commands per proposal */
/*
 * See raft_options.read_delay.  A timer that ends before the kernel's next tick
 * makes each wait reprogram the hardware, which is slow in a virtual machine.
 */
#define READ_DELAY_NS (20 * MS_NS)
#define RUNS_CAP_MIN 1024
/* largest size of a held message */
#define HELD_BYTES_MAX (64u * 1024)
#define HELD_MAX 4096 /* maximum number of held messages */

/* ---- sending messages --------------------------------------------------- */

/*
 * Copy the message from h->wire, and hold the copy until write `seq` is
 * durable.
 */
static void
hold_message(struct host *h, uint64_t seq, uint64_t peer)
{
	struct held_message *m = malloc(sizeof(*m) + h->wire.len);

	/* Dropping the message is safe, because Raft tolerates lost
	 * messages. */
	if (m == NULL || h->wire.len > HELD_BYTES_MAX ||
	    h->replicate.held_count == HELD_MAX) {
		free(m);
		return;
	}
	m->seq = seq;
	m->peer = peer;
	m->len = h->wire.len;
	memcpy(m->data, h->wire.data, m->len);
	STAILQ_INSERT_TAIL(&h->replicate.held, m, link);
	h->replicate.held_count++;
}

/*
 * Count a heartbeat to a peer.  Use the heartbeat to measure the round-trip
 * time, unless a measurement is already in progress.
 */
static void
count_heartbeat(struct host *h, uint64_t to)
{
	struct peer *p = host_peer(h, to);

	if (p == NULL)
		return;
	p->unanswered++;
	if (p->rtt_start_ns == 0) {
		p->rtt_start_ns = h->now.mono_ns;
		p->rtt_unanswered = p->unanswered;
	}
}

/*
 * Handle the answer to a heartbeat, which may complete a round-trip
 * measurement.
 */
static void
measure_rtt(struct host *h, uint64_t from)
{
	struct peer *p = host_peer(h, from);

	if (p == NULL || p->unanswered == 0)
		return;
	p->unanswered--;
	if (p->rtt_start_ns == 0 || --p->rtt_unanswered > 0)
		return;
	p->rtt_ns = h->now.mono_ns - p->rtt_start_ns;
	p->rtt_start_ns = 0;
}

void
core_reset_rtt(struct peer *p)
{
	p->rtt_start_ns = p->rtt_ns = 0;
	p->unanswered = p->rtt_unanswered = 0;
}

static void
send_message(struct host *h, const struct raft_msg *m)
{
	uint64_t seq =
	    h->log.next_write != NULL ? h->log.job_seq + 1 : h->log.job_seq;

	replica_report_to(h, m->to);
	mp_buf_reset(&h->wire);
	if (m->type == RAFT_APPEND_REPLY)
		message_put_reply(
		    &h->wire, h->group_id, m, h->requests.explain.times);
	else
		message_put(&h->wire, h->group_id, m);
	if (h->wire.failed)
		return;
	/* Rule 3 of the core's contract, see raft.h: the writes that a message
	 * depends on must be durable first. */
	if (m->wait && seq > h->log.stored_seq) {
		hold_message(h, seq, m->to);
		return;
	}
	host_send_wire(h, m->to);
	if (m->type == RAFT_HEARTBEAT)
		count_heartbeat(h, m->to);
}

/* Send the messages that were held until their log entries were durable. */
static void
send_held(struct host *h)
{
	struct held_message *m;
	struct piece piece;

	while ((m = STAILQ_FIRST(&h->replicate.held)) != NULL &&
	       m->seq <= h->log.stored_seq) {
		STAILQ_REMOVE_HEAD(&h->replicate.held, link);
		h->replicate.held_count--;
		replica_report_to(h, m->peer);
		piece = (struct piece){NULL, m->data, m->len};
		h->env.peer_send(h->env.ctx, m->peer, &piece, 1);
		free(m);
	}
}

/* ---- outputs ----------------------------------------------------------- */

static void
handle_reads(struct host *h, const struct raft_output *o)
{
	struct request_queue *q = &h->requests.queue[REQUEST_READING];
	struct request *r;

	for (uint32_t i = 0; i < o->read_count; i++) {
		const struct raft_read_done *d = &o->read[i];

		while ((r = TAILQ_FIRST(q)) != NULL && r->read_id <= d->id) {
			r->index = d->index;
			r->confirmed_ns = h->now.mono_ns;
			r->confirmed_by = h->replicate.message_from != 0
					      ? h->replicate.message_from
					      : h->opt.id;
			request_move(
			    h, r, d->ok ? REQUEST_READY : REQUEST_WAITING);
		}
	}
}

void
core_update_current_rev(struct host *h)
{
	struct current_rev *c = &h->replicate.current_rev;

	if (c->rev == UINT64_MAX && c->index != 0 && h->applied >= c->index)
		c->rev = h->ops->rev(h->fsm);
}

static void
handle_current_rev(struct host *h, const struct raft_output *o)
{
	struct current_rev *c = &h->replicate.current_rev;

	for (uint32_t i = 0; i < o->read_count && c->index == 0; i++) {
		if (c->read_id == 0 || c->read_id > o->read[i].id)
			continue;
		if (o->read[i].ok)
			c->index = o->read[i].index;
		else
			c->read_id = 0;
	}
	core_update_current_rev(h);
}

uint64_t
host_current_rev(struct host *h)
{
	struct current_rev *c = &h->replicate.current_rev;

	if (!c->is_wanted)
		*c = (struct current_rev){.is_wanted = true, .rev = UINT64_MAX};
	core_update_current_rev(h);
	return c->rev;
}

/*
 * Return true until the leader has answered the read for host_current_rev().
 * A doubt must last that long.  Afterwards the server is in sync, and can get a
 * new group, which it would mistake for an old one with lost files.
 */
static bool
awaits_current_rev(const struct host *h)
{
	const struct current_rev *c = &h->replicate.current_rev;

	return c->is_wanted && c->index == 0;
}

static void
update_role(struct host *h)
{
	enum raft_role was = h->st.role;
	uint64_t leader = h->st.leader;

	raft_status(h->raft, &h->st);
	if (h->st.role == was && h->st.leader == leader)
		return;
	h->counters.leaders +=
	    h->st.leader != leader && h->st.leader != RAFT_NONE;
	for (unsigned i = 0; i < h->peer_count; i++)
		core_reset_rtt(&h->peer[i]);
	host_log(h, HOST_INFO,
	    "event=role group=%u term=%llu role=%s leader=%llu last=%llu "
	    "commit=%llu",
	    h->group_id, (unsigned long long)h->st.hard.term,
	    raft_role_name(h->st.role), (unsigned long long)h->st.leader,
	    (unsigned long long)h->st.last, (unsigned long long)h->st.commit);
}

static void
log_vote(const struct host *h, const struct raft_hard *now)
{
	if (now->vote == RAFT_NONE ||
	    (now->vote == h->hard.vote && now->term == h->hard.term))
		return;
	host_log(h, HOST_INFO, "event=vote group=%u term=%llu to=%llu",
	    h->group_id, (unsigned long long)now->term,
	    (unsigned long long)now->vote);
}

/*
 * Log a message if entries from a new leader replace local entries at index
 * `first` and higher.
 */
static void
log_replaced(const struct host *h, uint64_t first, const struct raft_msg *m)
{
	if (first > h->log.last)
		return;
	host_log(h, HOST_INFO,
	    "event=replaced group=%u first=%llu last=%llu term=%llu by=%llu",
	    h->group_id, (unsigned long long)first,
	    (unsigned long long)h->log.last, (unsigned long long)m->term,
	    (unsigned long long)m->from);
}

/*
 * Create an entry in the current term, and write it to the log.  Leader only.
 */
static void
put_entry(struct host *h, enum record_kind kind, uint64_t index,
    const void *payload, size_t len)
{
	struct record r = {.kind = kind,
	    .index = index,
	    .term = h->hard.term,
	    .stamp = replicated_next_stamp(h),
	    .payload = payload,
	    .len = (uint32_t)len};

	records_put(h, &r);
}

/*
 * Record that a peer needs a snapshot.  snapshot_send.c checks these peers once
 * per turn.
 */
static void
add_snapshot_peer(struct host *h, uint64_t peer)
{
	for (unsigned i = 0; i < h->replicate.needs_snapshot_count; i++)
		if (h->replicate.needs_snapshot[i] == peer)
			return;
	if (h->replicate.needs_snapshot_count < RAFT_MEMBERS_MAX)
		h->replicate
		    .needs_snapshot[h->replicate.needs_snapshot_count++] = peer;
}

/*
 * Process the output of the core, except for new entries: the caller has
 * written them to the log.
 */
static void
handle_output(struct host *h)
{
	struct raft_output *o = h->replicate.out;

	for (uint32_t i = 0; i < o->msg_count; i++)
		send_message(h, &o->msg[i]);
	handle_reads(h, o);
	handle_current_rev(h, o);
	assert(o->commit >= h->commit);
	if (o->commit > h->commit)
		explain_committed(h, o->commit);
	h->commit = o->commit;
	if (o->cleared != 0 && !awaits_current_rev(h))
		h->replicate.cleared = o->cleared;
	/* A link to a removed member is only dropped after the removal is
	 * committed. */
	if (h->group.config_count > 1 && group_config_drop_old(h))
		h->group.links_stale = true;
	h->replicate.deadline_ns = o->deadline.ns;
	if (o->leader_changed)
		update_role(h);
	if (o->snapshot_to != 0)
		add_snapshot_peer(h, o->snapshot_to);
}

/*
 * Give the core a larger array of runs if the present array is nearly full.  A
 * run is a series of entries with the same term.
 */
static void
enlarge_runs(struct host *h)
{
	struct raft_status st;
	struct raft_run *runs;
	size_t cap;

	if (!raft_runs_low(h->raft))
		return;
	raft_status(h->raft, &st);
	/* Each run has its own term, so the log has at most as many runs as
	 * terms. */
	cap = (size_t)(st.hard.term + 1) * 2 + RUNS_CAP_MIN;
	if (cap > st.last - st.first + 2 + RUNS_CAP_MIN)
		cap = (size_t)(st.last - st.first + 2) * 2 + RUNS_CAP_MIN;
	runs = calloc(cap, sizeof(*runs));
	if (runs == NULL) {
		host_fail(h, 71, "out of memory");
		return;
	}
	h->replicate.runs = runs;
	free(raft_runs_give(h->raft, runs, (uint32_t)cap));
}

/*
 * Pass an event to the core.  The hard state is written to the log before the
 * entries of the same step.
 */
static struct raft_output *
step_core(struct host *h, const struct raft_event *ev)
{
	struct raft_output *o = h->replicate.out;

	enlarge_runs(h);
	raft_step(h->raft, ev, o);
	h->dirty = true;
	if (o->hard_changed) {
		/* Add the record before changing h->hard.  If the current job
		 * is full, adding the record submits that job first.  The
		 * submitted job lacks the new hard state, so it must not report
		 * the new state as durable. */
		records_put_number(h, RECORD_STATE, o->hard.term, o->hard.vote);
		log_vote(h, &o->hard);
		h->hard = o->hard;
	}
	return o;
}

void
core_handle_event(struct host *h, const struct raft_event *ev)
{
	struct raft_output *o = step_core(h, ev);

	if (o->noop)
		put_entry(h, RECORD_NOOP, o->persist_first, "", 0);
	else
		assert(o->persist_last < o->persist_first);
	handle_output(h);
}

/*
 * Write the records of an APPEND message to the log, beginning with index
 * `first`.
 */
static void
append_records(struct host *h, uint64_t first, struct blob *b, const uint8_t *p,
    const struct raft_msg *m)
{
	const uint8_t *end = p + m->u.append.bytes;
	struct config_entry e;
	struct record r;
	size_t size;

	if (h->log.keeps_log)
		records_put_start(h, RECORD_RESET);
	for (; p < end; p += size) {
		size_t offset = (size_t)(p - b->data);

		size = record_decode(p, &r); /* checked by message_read() */
		if (r.index < first)
			continue;
		if (recent_append(&h->recent, r.index, b, offset, size) < 0)
			host_fail(h, 71, "out of memory");
		host_put_record(h, b, offset, size);
		h->log.last = r.index;
		h->log.last_term = r.term;
		replicated_set_stamp(h, r.stamp);
		if (r.kind == RECORD_CONFIG &&
		    config_read(mp_span(r.payload, r.len), &e) == 0 &&
		    group_config_add(h, r.index, r.stamp, &e) < 0)
			host_fail(h, 70, "too many configurations");
	}
}

bool
core_install_snapshot(struct host *h, const struct raft_event *ev)
{
	struct raft_output *o = step_core(h, ev);
	bool installed = o->snapshot_installed;

	handle_output(h);
	return installed;
}

/* Return true if the last record is the first entry of a new leader. */
static bool
ends_with_noop(const uint8_t *p, uint64_t bytes)
{
	const uint8_t *end = p + bytes;
	struct record r = {.kind = RECORD_COMMAND};
	size_t size;

	for (; p < end; p += size) {
		size = record_read(p, (size_t)(end - p), &r);
		assert(size != 0); /* checked by message_read() */
	}
	return r.kind == RECORD_NOOP;
}

/*
 * Turn an APPEND message into a heartbeat if the disk has no room for its
 * entries.  Some space is reserved for the first entry of a new leader, because
 * nothing can be committed without that entry.
 */
static void
drop_entries_without_space(
    const struct host *h, struct raft_msg *m, const uint8_t *records)
{
	uint64_t commit = m->u.append.commit, round = m->u.append.round;
	bool waits = snapshot_blocks_log(h), leads;

	if (m->type != RAFT_APPEND ||
	    m->u.append.last <= m->u.append.prev_index)
		return;
	leads = (h->log.space.is_short || waits) &&
		ends_with_noop(records, m->u.append.bytes);
	if ((leads || !waits) &&
	    host_has_entry_space(h, m->u.append.bytes, leads))
		return;
	m->type = RAFT_HEARTBEAT;
	m->u.heartbeat.commit = commit;
	m->u.heartbeat.round = round;
}

void
core_receive(
    struct host *h, struct raft_msg *m, struct blob *b, const uint8_t *records)
{
	struct raft_event ev = {
	    .type = RAFT_EV_MESSAGE, .now = {h->now.mono_ns}, .u.msg = m};
	unsigned configs = h->group.config_count;
	uint64_t newest = h->group.config[configs - 1].index;
	bool replaced = false;
	struct raft_output *o;

	if (m->type == RAFT_HEARTBEAT_REPLY)
		measure_rtt(h, m->from);
	drop_entries_without_space(h, m, records);
	o = step_core(h, &ev);

	if (o->noop) {
		/* A vote reply has made this server the leader. */
		put_entry(h, RECORD_NOOP, o->persist_first, "", 0);
	} else if (o->persist_last >= o->persist_first) {
		/* A configuration is rolled back together with its entry. */
		for (; h->group.config_count > 1 &&
		       h->group.config[h->group.config_count - 1].index >=
			   o->persist_first;
		     h->group.config_count--)
			replaced = true;
		log_replaced(h, o->persist_first, m);
		append_records(h, o->persist_first, b, records, m);
		if (replaced || h->group.config_count != configs ||
		    h->group.config[h->group.config_count - 1].index != newest)
			host_update_links(h);
	}
	handle_output(h);
}

void
core_write_done(struct host *h, const struct job *j)
{
	struct raft_event ev = {
	    .type = RAFT_EV_PERSISTED, .now = {h->now.mono_ns}};
	const struct stored_at at = {.server = h->opt.id,
	    .match = j->index,
	    .at_ns = h->now.mono_ns,
	    .sync_ns = j->sync_ns};
	const struct message_times times = {
	    h->now.mono_ns - j->since_ns, j->sync_ns};

	ev.u.persisted.index = j->index;
	ev.u.persisted.term = j->term;
	ev.u.persisted.hard.term = j->hard_term;
	ev.u.persisted.hard.vote = j->hard_vote;
	send_held(h);
	explain_stored(h, &at);
	h->requests.explain.times = &times;
	core_handle_event(h, &ev);
	h->requests.explain.times = NULL;
}

/* ---- proposals --------------------------------------------------------- */

/*
 * Write a proposed command to the log.  The record is built in the request's
 * buffer, without a copy.  A request with a guard is copied, because the
 * padding of the record could overwrite the guard.
 */
static void
append_command(struct host *h, struct request *r, uint64_t index)
{
	size_t offset = r->offset - RECORD_HEADER_LEN;
	size_t size = record_size(r->entry_len);
	struct blob *b = r->blob;
	struct record rec = {.group = h->group_id,
	    .kind = RECORD_COMMAND,
	    .index = index,
	    .term = h->hard.term,
	    .stamp = h->clock.stamp,
	    .len = r->entry_len};

	if (r->guard.len > 0) {
		b = arena_reserve(&h->log.arena, size, &offset);
		if (b == NULL) {
			host_fail(h, 71, "out of memory");
			return;
		}
		memcpy(b->data + offset + RECORD_HEADER_LEN,
		    r->blob->data + r->offset, r->entry_len);
		b->len = offset + size;
	}
	record_seal(b->data + offset, &rec);
	host_put_record(h, b, offset, size);
	if (recent_append(&h->recent, index, b, offset, size) < 0)
		host_fail(h, 71, "out of memory");
	h->log.last = index;
	h->log.last_term = h->hard.term;
	r->index = index;
	r->term = h->hard.term;
	explain_request_started(h, r);
	request_move(h, r, REQUEST_PENDING);
}

/*
 * Propose up to PROPOSE_MAX waiting commands, as long as uncommitted_bytes_max
 * is not exceeded.  Always propose the first command, even if it exceeds this
 * limit.  Return 1 if the commands were accepted, 0 if no command waits, or <0
 * if the core refuses them.
 */
static int
propose_batch(struct host *h)
{
	struct raft_event ev = {
	    .type = RAFT_EV_PROPOSE, .now = {h->now.mono_ns}};
	struct request *r, *tmp, *some[PROPOSE_MAX];
	struct raft_output *o;
	uint64_t most = h->opt.uncommitted_bytes_max;
	uint32_t n = 0;

	if (TAILQ_EMPTY(&h->requests.queue[REQUEST_WAITING]) ||
	    snapshot_blocks_log(h))
		return 0;
	core_refresh_status(h);
	TAILQ_FOREACH_SAFE (r, &h->requests.queue[REQUEST_WAITING], link, tmp) {
		if (r->kind != REQUEST_COMMAND)
			continue;
		guards_prepare_entry(h, r, h->st.last + n + 1);
		if (n > 0 && h->st.uncommitted_bytes + ev.u.propose.bytes +
				     record_size(r->entry_len) >
				 most)
			break;
		some[n++] = r;
		ev.u.propose.bytes += record_size(r->entry_len);
		if (n == PROPOSE_MAX)
			break;
	}
	if (n == 0)
		return 0;
	ev.u.propose.count = n;
	o = step_core(h, &ev);
	if (!o->rejected) {
		assert(o->persist_last - o->persist_first + 1 == n);
		(void)replicated_next_stamp(h);
		for (uint32_t i = 0; i < n && !h->broken; i++)
			append_command(h, some[i], o->persist_first + i);
	}
	handle_output(h);
	return o->rejected ? -EBUSY : 1;
}

void
core_propose_waiting(struct host *h)
{
	int rc;

	do {
		rc = propose_batch(h);
	} while (rc > 0 && !h->broken);
}

bool
core_has_lease(struct host *h)
{
	struct raft_time at = {h->env.clock(h->env.ctx)};

	return raft_lease(h->raft, at);
}

bool
core_propose_own(struct host *h, const struct mp_buf *call)
{
	struct raft_event ev = {
	    .type = RAFT_EV_PROPOSE, .now = {h->now.mono_ns}};
	struct raft_output *o;
	bool taken;

	if (call->failed)
		return false;
	ev.u.propose.count = 1;
	ev.u.propose.bytes = record_size((uint32_t)call->len);
	o = step_core(h, &ev);
	taken = !o->rejected;
	if (taken)
		put_entry(
		    h, RECORD_COMMAND, o->persist_first, call->data, call->len);
	handle_output(h);
	return taken;
}

bool
core_propose_tick(struct host *h, uint64_t wall_ms)
{
	struct mp_buf b;
	bool taken;

	if (host_is_below_floor(h))
		return false;
	mp_buf_init(&b);
	mp_put_str(&b, FSM_TICK);
	mp_put_array(&b, wall_ms != 0);
	if (wall_ms != 0)
		mp_put_u64(&b, wall_ms);
	taken = core_propose_own(h, &b);
	mp_buf_release(&b);
	return taken;
}

void
core_start_reads(struct host *h)
{
	struct raft_event ev = {.type = RAFT_EV_READ, .now = {h->now.mono_ns}};
	bool leased = raft_lease(h->raft, ev.now);
	struct request *r, *tmp;
	struct raft_output *o;
	uint64_t id = h->replicate.read_id + 1;
	bool any = false;

	/* All reads of this turn share one ID.  Change their state before
	 * stepping the core, because that step already confirms the reads if
	 * this server is the only voter. */
	TAILQ_FOREACH_SAFE (r, &h->requests.queue[REQUEST_WAITING], link, tmp) {
		if (r->kind != REQUEST_QUERY)
			continue;
		r->asked_ns = ev.now.ns;
		explain_request_started(h, r);
		/* apply.c checks the lease again after reading. */
		if (r->leased && leased) {
			r->index = h->commit;
			r->confirmed_ns = ev.now.ns;
			r->confirmed_by = h->opt.id;
			request_move(h, r, REQUEST_READY);
			continue;
		}
		r->leased = false;
		r->read_id = id;
		request_move(h, r, REQUEST_READING);
		any = true;
	}
	if (!any)
		return;
	h->replicate.read_id = id;
	ev.u.read.id = id;
	o = step_core(h, &ev);
	if (o->rejected) {
		struct request_queue *q = &h->requests.queue[REQUEST_READING];

		while ((r = TAILQ_LAST(q, request_queue)) != NULL &&
		       r->read_id == id)
			request_move(h, r, REQUEST_WAITING);
	}
	handle_output(h);
}

void
core_request_current_rev(struct host *h)
{
	struct raft_event ev = {.type = RAFT_EV_READ, .now = {h->now.mono_ns}};
	struct raft_output *o;

	if (!h->replicate.current_rev.is_wanted ||
	    h->replicate.current_rev.read_id != 0 || h->st.leader == RAFT_NONE)
		return;
	ev.u.read.id = h->replicate.current_rev.read_id =
	    ++h->replicate.read_id;
	o = step_core(h, &ev);
	if (o->rejected)
		h->replicate.current_rev.read_id = 0;
	handle_output(h);
}

/* ---- members ----------------------------------------------------------- */

const char *
core_propose_config(struct host *h, const struct config_entry *e)
{
	struct raft_event ev = {
	    .type = RAFT_EV_CHANGE, .now = {h->now.mono_ns}};
	struct raft_output *o;
	struct mp_buf b;
	bool taken;

	if (h->log.space.is_short)
		return "the disk is full";
	mp_buf_init(&b);
	config_put(&b, e);
	if (b.failed) {
		mp_buf_release(&b);
		return "out of memory";
	}
	ev.u.config = e->config;
	o = step_core(h, &ev);
	taken = !o->rejected;
	if (taken) {
		assert(o->persist_last == o->persist_first);
		put_entry(h, RECORD_CONFIG, o->persist_first, b.data, b.len);
		if (group_config_add(h, o->persist_first, h->clock.stamp, e) <
		    0)
			host_fail(h, 70, "too many configurations");
		host_update_links(h);
	}
	handle_output(h);
	mp_buf_release(&b);
	return taken ? NULL : raft_change_refusal(h->raft);
}

bool
core_transfer(struct host *h, uint64_t to)
{
	struct raft_event ev = {
	    .type = RAFT_EV_TRANSFER, .now = {h->now.mono_ns}};
	struct raft_output *o;
	bool taken;

	ev.u.peer.id = to;
	o = step_core(h, &ev);
	taken = !o->rejected;
	handle_output(h);
	return taken;
}

/* ---- start -------------------------------------------------------------- */

int
core_create(struct host *h, const struct raft_boot *boot, struct errtext *et)
{
	const struct host_options *opt = &h->opt;
	struct raft_options o = {.id = opt->id,
	    .boot = h->identity.boot,
	    .nonce = h->nonce,
	    .seed = opt->seed ^ (opt->id * 0x9e3779b97f4a7c15u),
	    .heartbeat = {opt->heartbeat_ns},
	    .election = {opt->election_ns},
	    .read_delay = {READ_DELAY_NS},
	    .inflight_bytes_max = opt->inflight_bytes_max,
	    .uncommitted_bytes_max = opt->uncommitted_bytes_max,
	    .append_entries_max = opt->append_entries_max,
	    .pre_vote = true,
	    .check_quorum = true,
	    .lease = opt->lease_drift_ppm != 0,
	    .drift_ppm = opt->lease_drift_ppm,
	    .unsafe_early_vote = opt->early_vote,
	    .unsafe_no_joint = opt->no_joint};
	struct raft_time now = {h->now.mono_ns};
	uint32_t cap = boot->run_count + RUNS_CAP_MIN;

	h->raft = malloc(raft_sizeof());
	h->replicate.runs = calloc(cap, sizeof(*h->replicate.runs));
	if (h->raft == NULL || h->replicate.runs == NULL)
		return errtext(et, -ENOMEM, "out of memory");
	if (raft_init(h->raft, &o, boot, h->replicate.runs, cap, now) < 0)
		return errtext(et, -EINVAL,
		    "group %u: invalid options, or the log is inconsistent",
		    h->group_id);
	raft_status(h->raft, &h->st);
	h->log.damaged = boot->damaged;
	h->hard = boot->hard;
	h->replicate.deadline_ns = now.ns;
	h->requests.leader_seen_ns = now.ns;
	return 0;
}
