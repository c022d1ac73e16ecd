/*
 * apply.c - apply committed entries to the state machine, and answer the
 * requests that wait for them.
 */
#include <assert.h>

#include "raftd/host/dispatch/dispatch.h"
#include "raftd/host/dispatch/group_removal.h"
#include "raftd/host/dispatch/key_limits.h"
#include "raftd/host/dispatch/method.h"
#include "raftd/host/dispatch/parked_commands.h"
#include "raftd/host/group/group.h"
#include "raftd/host/records/reads/log_scans.h"
#include "raftd/host/replicate/replicate.h"
#include "raftd/host/requests/guards.h"
#include "raftd/host/requests/requests.h"
#include "raftd/host/requests/watch/watchers.h"

/* entries applied per turn, see count_for_turn() */
#define APPLY_TURN_MIN 128
#define APPLY_TURN_MAX 4096
/* After more changes, each long poll searches the history, within a budget. */
#define POLL_CHANGES_MAX 65536

static enum wire_status
apply_record(struct host *h, const struct record *r, bool may_pause,
    struct mp_buf *reply, struct wire_error *err)
{
	struct fsm_command c = {.index = r->index,
	    .term = r->term,
	    .stamp = r->stamp,
	    .may_pause = may_pause};
	struct mp_span payload = mp_span(NULL, 0);
	enum wire_status st;
	uint64_t wall_ms;

	if (r->kind == RECORD_COMMAND)
		payload = mp_span(r->payload, r->len);
	st = fsm_run(h->ops, h->fsm, &c, payload, reply, err);
	if (fsm_read_clock(&c, &wall_ms))
		h->clock.offset = wall_ms - r->stamp;
	if (st == WIRE_BUG)
		host_log(h, HOST_ERROR,
		    "event=apply_failed group=%u index=%llu error=\"%s\" "
		    "advice=\"if this version is too old for the feature "
		    "level, install the newer one again\"",
		    h->group_id, (unsigned long long)r->index, err->message);
	return st;
}

/*
 * Save the digest of the state in h->state.mark.  The array slot depends only
 * on the applied index, so all servers choose the same slot.  Because some
 * slots are rarely overwritten, two servers have digests for some of the same
 * indexes, even if one server lags.  The smaller the lag, the more recent the
 * digests that can be compared.
 */
static void
save_digest(struct host *h)
{
	unsigned i = (unsigned)__builtin_ctzll(h->applied / HASH_MARK_EVERY);

	h->state.mark[i < HASH_MARKS ? i : HASH_MARKS - 1] =
	    (struct hash_mark){.index = h->applied,
		.rev = h->ops->rev(h->fsm),
		.digest = h->ops->digest(h->fsm)};
}

static void
set_applied(struct host *h, const struct record *r)
{
	h->applied = r->index;
	h->state.applied_bytes += record_size(r->len);
	if (r->stamp > h->state.applied_stamp)
		h->state.applied_stamp = r->stamp;
	core_update_current_rev(h);
	if (h->applied % HASH_MARK_EVERY == 0)
		save_digest(h);
}

int
apply_entry(struct host *h, const struct record *r)
{
	struct wire_error err = {0};

	assert(r->index == h->applied + 1);
	if (removal_check_entry(h, r))
		return 0;
	if (apply_record(h, r, false, NULL, &err) == WIRE_BUG)
		return -1;
	set_applied(h, r);
	return 0;
}

/*
 * Move a request back to WAITING if a different entry was committed at its
 * index.  The request's own entry can then never be committed.
 */
static void
requeue_replaced(struct host *h, const struct record *r)
{
	struct request *q;

	while ((q = TAILQ_FIRST(&h->requests.queue[REQUEST_PENDING])) != NULL &&
	       q->index <= r->index) {
		if (q->index == r->index && q->term == r->term)
			break;
		request_move(h, q, REQUEST_WAITING);
	}
}

void
host_count_entries(const struct host *h, struct fsm_entries *e)
{
	*e = (struct fsm_entries){{0}};
	if (h->ops->count_entries != NULL)
		h->ops->count_entries(h->fsm, e);
}

/* Turn earlier counts into the changes since.  Return NULL if all are 0. */
static const struct fsm_entries *
count_added(const struct host *h, struct fsm_entries *e)
{
	struct fsm_entries now;
	int32_t any = 0;

	host_count_entries(h, &now);
	for (int i = 0; i < FSM_TABLES; i++) {
		e->count[i] = now.count[i] - e->count[i];
		any |= e->count[i];
	}
	return any != 0 ? e : NULL;
}

/* Return 0, 1 if the entry continues in the next turn, or -1. */
static int
apply_and_answer(struct host *h, const struct record *r)
{
	struct wire_error err = {0};
	struct fsm_entries entries;
	struct mp_buf *reply = NULL;
	enum wire_status status;
	struct request *q;

	requeue_replaced(h, r);
	q = TAILQ_FIRST(&h->requests.queue[REQUEST_PENDING]);
	if (q != NULL && (q->index != r->index || q->term != r->term))
		q = NULL;
	if (q != NULL) {
		reply = answer_begin(h);
		host_count_entries(h, &entries);
	}
	status = apply_record(h, r, true, reply, &err);
	if (status == WIRE_BUG)
		return -1;
	h->requests.done_ns = h->env.clock(h->env.ctx);
	if (status == WIRE_NOT_APPLIED)
		return 1;
	set_applied(h, r);
	if (q == NULL)
		return 0;
	h->requests.added = count_added(h, &entries);
	if (status == WIRE_OK)
		answer_ok(h, q);
	else
		answer_failed(h, q, &err);
	h->requests.added = NULL;
	return 0;
}

static void
report_applied(struct host *h)
{
	struct raft_event ev = {
	    .type = RAFT_EV_APPLIED, .now = {h->now.mono_ns}};

	ev.u.applied.index = h->applied;
	core_handle_event(h, &ev);
}

/*
 * Prefetch the keys of the next entries, up to entry `last`.  In a large store,
 * each search for a key would otherwise wait for several cache misses.
 */
static void
prefetch_keys(const struct host *h, uint64_t last)
{
	struct mp_span payloads[FSM_PREFETCH_MAX];
	const struct recent_slot *s;
	unsigned count = 0;
	struct record r;

	for (uint64_t i = h->applied + 1;
	     i <= last && count < FSM_PREFETCH_MAX &&
	     (s = recent_at(&h->recent, i)) != NULL;
	     i++) {
		(void)record_decode(s->blob->data + s->offset, &r);
		payloads[count++] = mp_span(r.payload, r.len);
	}
	if (count > 1 && h->ops->keys != NULL)
		h->ops->keys->prefetch(h->fsm, payloads, count);
}

/*
 * Return how many of the waiting entries to apply in this turn.  If a large
 * batch is answered in parts, its clients, the network and the disk already
 * work on the next requests while this server applies the rest.  The parts grow
 * with the backlog, so that a server that is behind catches up.
 */
static uint64_t
count_for_turn(uint64_t waiting)
{
	uint64_t count = APPLY_TURN_MIN + waiting / 32;

	if (count > APPLY_TURN_MAX)
		count = APPLY_TURN_MAX;
	return count < waiting ? count : waiting;
}

bool
apply_sets_rules(const struct record *r)
{
	struct mp_cur c = mp_cur(r->payload, r->len);
	struct mp_span method;

	return mp_read_bytes(&c, &method) == 0 &&
	       mp_span_eq(method, "access.set");
}

/*
 * Return true if an entry must be on this server's disk before it is applied.
 * Without the first access rules in its log, the server would allow everything
 * again after a loss of power.
 */
static bool
waits_for_disk(const struct host *h, const struct record *r)
{
	return r->index > h->st.durable && h->report.rules.rev == 0 &&
	       apply_sets_rules(r);
}

int
apply_committed(struct host *h)
{
	uint64_t before = h->applied, to = h->commit;
	const bool was_paused = host_has_paused_entry(h);
	uint64_t until, keep;
	int paused = 0;

	h->requests.done_ns = h->env.clock(h->env.ctx);
	until = h->requests.done_ns + dispatch_budget_ns(h);
	to = before + count_for_turn(to - before);
	while (h->applied < to && h->requests.done_ns <= until) {
		const struct recent_slot *s =
		    recent_at(&h->recent, h->applied + 1);
		struct record r;

		if ((h->applied - before) % FSM_PREFETCH_MAX == 0)
			prefetch_keys(h, to);
		if (s == NULL)
			return -1;
		/* The entry was sealed or checked when it arrived. */
		(void)record_decode(s->blob->data + s->offset, &r);
		if (waits_for_disk(h, &r) || removal_check_entry(h, &r))
			break;
		paused = apply_and_answer(h, &r);
		if (paused < 0)
			return -1;
		/* After a long entry, first serve the waiting reads. */
		if (paused || was_paused)
			break;
		if (watchers_pass_is_due(h)) {
			watchers_send_changes(h);
			/* Serve the long polls now, because the next entry may
			 * delete the changes that they wait for. */
			while (apply_polls(h, false))
				;
			h->requests.done_ns = h->env.clock(h->env.ctx);
		}
	}
	removal_answer_requests(h);
	/* Also report the entries that were applied at the start.  The core
	 * frees no log before that, and a new entry may never come. */
	if (h->applied > before ||
	    (h->applied > h->st.applied && h->applied <= h->st.commit))
		report_applied(h);
	if (h->applied == before)
		return paused;
	limits_warn_of_appends(h);
	keep = h->st.durable < h->applied ? h->st.durable : h->applied;
	recent_trim(&h->recent, h->opt.cache_bytes_max, keep);
	return h->applied < h->commit;
}

/* ---- long polls -------------------------------------------------------- */

/*
 * Make a long poll wait for its key or prefix.  Return false if out of memory.
 * The parameters are valid, because the poll was checked before.
 */
static bool
wait_for_key(struct host *h, struct request *r)
{
	struct mp_cur cur = mp_cur_span(r->params);
	struct mp_span key = mp_span("", 0);
	struct mp_map opts;
	bool prefix = false;
	uint32_t count;

	if (mp_read_array(&cur, &count) == 0 &&
	    mp_read_bytes(&cur, &key) == 0 && count > 1 &&
	    mp_read_mapping(&cur, &opts) == 0)
		(void)mp_opt_bool(&opts, "prefix", &prefix);
	return polls_set_key(h->requests.polls, r, key, prefix);
}

/* Answer a request that waits for a lock, or let it wait for its subject. */
static void
serve_wait(struct host *h, struct request *r, bool over)
{
	const struct fsm_wait_ops *waits = h->ops->waits;
	struct wire_error err = {0};
	enum wire_status status;

	if (guards_refuse(h, r))
		return;
	status = waits->answer(h->fsm, r->params, over, answer_begin(h), &err);
	if (status == WIRE_OK && !answer_fits(h, r))
		status =
		    waits->shorten(h->fsm, r->params, answer_begin(h), &err);
	if (status == WIRE_OK)
		answer_ok(h, r);
	else if (status != WIRE_ABSENT)
		answer_failed(h, r, &err);
	else if (!polls_set_subject(
		     h->requests.polls, r, waits->subject(h->fsm, r->params)))
		answer_error(h, r, WIRE_BUSY, "out of memory");
}

/*
 * Check a long poll, and answer it if possible.  Return false if the check
 * continues in the next turn.
 */
static bool
serve_poll(struct host *h, struct request *r)
{
	struct wire_error err = {0};
	struct mp_buf *reply = answer_begin(h);
	bool over = h->now.mono_ns >= r->until_ns;
	enum wire_status status;

	if (r->state == REQUEST_AWAITING) {
		serve_wait(h, r, over);
		return true;
	}
	if (r->state == REQUEST_PARKED) {
		parked_answer_no_work(h, r);
		return true;
	}
	if (scans_is_query(h, r)) {
		scans_check_poll(h, r, over);
		return true;
	}
	if (guards_refuse(h, r))
		return true;
	status = h->ops->history->poll(
	    h->fsm, r->params, &r->since, over, reply, &err);
	if (status == WIRE_NOT_APPLIED) {
		polls_recheck(h->requests.polls, r);
		return false;
	}
	watchers_note_position(h, r->since);
	if (status == WIRE_OK)
		answer_ok(h, r);
	else if (status != WIRE_ABSENT)
		answer_failed(h, r, &err);
	else if (!wait_for_key(h, r))
		answer_error(h, r, WIRE_BUSY, "out of memory");
	return true;
}

/* Return true if the history has all changes since the last check, and few. */
static bool
can_match_changes(const struct host *h)
{
	const struct fsm_history_ops *history = h->ops->history;
	const uint64_t rev = h->dispatch.polls_rev;
	struct fsm_event e;

	return rev >= history->floor(h->fsm) &&
	       !history->event(
		   h->fsm, history->since(h->fsm, rev) + POLL_CHANGES_MAX, &e);
}

/* Find the long polls whose keys have changed. */
static void
find_due_polls(struct host *h)
{
	struct request_queue *q = &h->requests.queue[REQUEST_WATCHING];
	uint64_t rev = h->ops->rev(h->fsm);
	struct request *r;
	struct fsm_event e;

	if (rev == h->dispatch.polls_rev)
		return;
	if (TAILQ_EMPTY(q)) {
		;
	} else if (!can_match_changes(h)) {
		TAILQ_FOREACH (r, q, link)
			polls_set_due(
			    h->requests.polls, r, h->dispatch.polls_rev);
	} else {
		for (size_t i =
			 h->ops->history->since(h->fsm, h->dispatch.polls_rev);
		     h->ops->history->event(h->fsm, i, &e); i++)
			polls_key_changed(
			    h->requests.polls, e.key, h->dispatch.polls_rev);
	}
	h->dispatch.polls_rev = rev;
}

/* Find the requests whose locks have changed. */
static void
find_due_waits(struct host *h)
{
	struct request_queue *q = &h->requests.queue[REQUEST_AWAITING];
	const struct fsm_wait_ops *waits = h->ops->waits;
	const uint64_t last = waits != NULL ? waits->changes(h->fsm) : 0;
	uint64_t at = h->dispatch.wait_changes;
	const uint64_t *subject;
	struct request *r;

	h->dispatch.wait_changes = last;
	if (TAILQ_EMPTY(q))
		return;
	for (; at < last && (subject = waits->changed(h->fsm, at + 1)) != NULL;
	     at++)
		for (unsigned i = 0; i < FSM_WAIT_SUBJECTS; i++)
			polls_subject_changed(h->requests.polls, subject[i]);
	/* There were too many changes, or a snapshot has replaced the state. */
	if (at != last)
		TAILQ_FOREACH (r, q, link)
			polls_set_due(h->requests.polls, r, 0);
}

static void
end_polls(struct host *h, enum wire_status status, const char *why)
{
	static const enum request_state states[] = {
	    REQUEST_WATCHING, REQUEST_AWAITING, REQUEST_PARKED};
	struct request *r;

	for (size_t i = 0; i < sizeof(states) / sizeof(states[0]); i++)
		while ((r = TAILQ_FIRST(&h->requests.queue[states[i]])) != NULL)
			answer_error(h, r, status, "%s", why);
}

/*
 * Check the long polls.  If no leader is known, end them all, because this
 * server gets no new entries.  The clients can then ask another server.
 */
bool
apply_polls(struct host *h, bool late)
{
	struct request *r;
	bool more = false;

	if (group_get_refusal(h) != NULL) {
		end_polls(h, WIRE_STOPPING, group_get_refusal(h));
		return false;
	}
	if (h->now.mono_ns - h->requests.leader_seen_ns >
	    2 * h->opt.election_ns) {
		end_polls(h, WIRE_NO_LEADER, group_explain_no_leader(h));
		return false;
	}
	if (h->requests.blockage != NULL) {
		end_polls(h, WIRE_NO_LEADER, h->requests.blockage);
		return false;
	}
	if (host_has_paused_entry(h))
		return false;
	find_due_polls(h);
	find_due_waits(h);
	reads_prepare(h);
	while (!more && (r = polls_next_due(h->requests.polls)) != NULL)
		more = !serve_poll(h, r);
	while (late && (r = polls_find_expired(
			    h->requests.polls, h->now.mono_ns)) != NULL) {
		/* Tell the poll how far it counts as checked. */
		if (r->kind == REQUEST_WATCH)
			polls_set_due(
			    h->requests.polls, r, h->dispatch.polls_rev);
		(void)serve_poll(h, r);
	}
	return more;
}
