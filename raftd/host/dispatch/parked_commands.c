/*
 * parked_commands.c - commands that wait for work before they enter the log.
 */
#include "raftd/host/dispatch/parked_commands.h"

#include "raftd/host/requests/requests.h"

/* Return the name of a command's supply, which is its first parameter. */
static struct mp_span
get_supply_name(const struct request *r)
{
	struct mp_cur c = mp_cur_span(r->params);
	struct mp_span name = {NULL, 0};
	uint32_t count;

	if (mp_read_array(&c, &count) == 0)
		(void)mp_read_bytes(&c, &name);
	return name;
}

/* Return true if the released commands leave work for this one. */
static bool
has_work(const struct host *h, const struct request *r, struct fsm_supply s)
{
	const struct mp_span name = get_supply_name(r);
	const struct request *other;

	if (s.is_urgent || s.count > h->requests.released_count)
		return true;
	TAILQ_FOREACH (other, &h->requests.released, released) {
		if (s.count == 0)
			break;
		s.count -= mp_span_compare(get_supply_name(other), name) == 0;
	}
	return s.count > 0;
}

static void
unpark(struct host *h, struct request *r)
{
	polls_remove(h->requests.polls, r);
	r->until_ns = 0;
	r->arrived_ns = h->now.mono_ns;
	request_move(h, r, REQUEST_WAITING);
}

static void
release(struct host *h, struct request *r)
{
	if (r->state == REQUEST_PARKED)
		unpark(h, r);
	r->is_released = true;
	h->requests.released_count++;
	TAILQ_INSERT_TAIL(&h->requests.released, r, released);
}

void
parked_answer_no_work(struct host *h, struct request *r)
{
	(void)h->ops->supply->find(h->fsm, r->params, answer_begin(h));
	answer_ok(h, r);
}

static void
park(struct host *h, struct request *r)
{
	uint64_t wait_ns = r->wait_ms * MS_NS;
	int error;

	/* The follower that has forwarded the command must not give up. */
	if (wait_ns > h->opt.request_timeout_ns / 2)
		wait_ns = h->opt.request_timeout_ns / 2;
	r->until_ns = h->now.mono_ns + wait_ns;
	error = polls_add(h->requests.polls, r, host_client_user(h, r->client));
	if (error < 0)
		answer_error(h, r, WIRE_BUSY, "%s",
		    error == -EBUSY ? "too many long polls" : "out of memory");
	else
		request_move(h, r, REQUEST_PARKED);
}

static void
check_parked(struct host *h)
{
	/* The last supply that has nothing for its parked commands.  The span
	 * points into a request that stays parked. */
	struct mp_span used_up = {NULL, 0};
	struct request *r, *tmp;
	struct fsm_supply s;

	TAILQ_FOREACH_SAFE (r, &h->requests.queue[REQUEST_PARKED], link, tmp) {
		if (mp_span_compare(get_supply_name(r), used_up) == 0)
			continue;
		s = h->ops->supply->find(h->fsm, r->params, NULL);
		if (has_work(h, r, s))
			release(h, r);
		else if (s.is_over)
			parked_answer_no_work(h, r);
		else if (!s.is_empty && !s.is_limited)
			used_up = get_supply_name(r);
	}
}

static void
check_arrivals(struct host *h)
{
	struct request *r, *tmp;
	struct fsm_supply s;

	TAILQ_FOREACH_SAFE (r, &h->requests.queue[REQUEST_WAITING], link, tmp) {
		if (r->wait_ms == 0 || r->is_released)
			continue;
		s = h->ops->supply->find(h->fsm, r->params, NULL);
		/* During a paused entry, the supply is unknown. */
		if (has_work(h, r, s) || host_has_paused_entry(h))
			release(h, r);
		else if (s.is_over || r->is_hurried)
			parked_answer_no_work(h, r);
		else
			park(h, r);
	}
}

/*
 * End the hurried commands that would wait for a leader, or go to a leader for
 * the second time.  They could get work that is added meanwhile.
 */
static void
end_hurried(struct host *h)
{
	const bool has_leader =
	    h->st.role == RAFT_LEADER ||
	    (h->st.leader != RAFT_NONE && host_is_linked(h, h->st.leader));
	struct request *r, *tmp;

	TAILQ_FOREACH_SAFE (r, &h->requests.queue[REQUEST_WAITING], link, tmp) {
		if (!r->is_hurried)
			continue;
		if (!has_leader || r->maybe_applied)
			answer_error(h, r, WIRE_NO_LEADER,
			    "this server has lost its leader");
		else if (r->sent_to != RAFT_NONE &&
			 !has_work(h, r,
			     h->ops->supply->find(h->fsm, r->params, NULL)))
			parked_answer_no_work(h, r);
	}
}

bool
parked_is_due(const struct host *h)
{
	return h->requests.queued[REQUEST_PARKED] > 0 &&
	       (h->requests.has_ended_release ||
		   h->dispatch.supply_changes !=
		       h->ops->supply->changes(h->fsm));
}

void
parked_turn(struct host *h)
{
	struct request *r;

	if (h->ops->supply == NULL)
		return;
	if (h->st.role != RAFT_LEADER || h->broken)
		while ((r = TAILQ_FIRST(&h->requests.queue[REQUEST_PARKED])) !=
		       NULL)
			unpark(h, r);
	end_hurried(h);
	if (!host_has_paused_entry(h)) {
		if (parked_is_due(h))
			check_parked(h);
		h->requests.has_ended_release = false;
		h->dispatch.supply_changes = h->ops->supply->changes(h->fsm);
	}
	if (h->st.role == RAFT_LEADER && !h->broken)
		check_arrivals(h);
}

/* ---- the early end of a wait --------------------------------------------- */

bool
parked_may_wait(const struct request *r)
{
	return r->wait_ms > 0 &&
	       (r->state == REQUEST_WAITING || r->state == REQUEST_PARKED ||
		   r->state == REQUEST_FORWARDED || r->state == REQUEST_HELD);
}

static void
send_cancel(struct host *h, const struct request *r, bool only_hurries)
{
	struct forward f = {
	    .group = h->group_id, .nonce = h->nonce, .id = r->id};
	struct mp_buf call = {0};

	mp_put_str(&call, PARKED_CANCEL);
	mp_put_array(&call, only_hurries);
	if (only_hurries)
		mp_put_bool(&call, true);
	f.call = mp_span(call.data, call.len);
	mp_buf_reset(&h->wire);
	forward_put(&h->wire, &f);
	if (!call.failed && !h->wire.failed)
		host_send_wire(h, r->sent_to);
	mp_buf_release(&call);
}

void
parked_deny(struct host *h, struct request *r)
{
	const bool is_forwarded = r->state == REQUEST_FORWARDED;

	if (is_forwarded)
		send_cancel(h, r, false);
	answer_error(h, r,
	    is_forwarded || r->maybe_applied ? WIRE_UNKNOWN : WIRE_DENIED,
	    "the access rules have changed, and no longer allow this request");
}

void
parked_note_forward(struct host *h, const struct request *r, bool is_repeated)
{
	if (r->is_hurried && !is_repeated)
		send_cancel(h, r, true);
}

static void
hurry(struct host *h, struct request *r)
{
	r->is_hurried = true;
	if (r->state == REQUEST_PARKED)
		parked_answer_no_work(h, r);
	else if (r->state == REQUEST_FORWARDED)
		send_cancel(h, r, true);
}

static void
cancel(struct host *h, struct request *r)
{
	answer_error(h, r, WIRE_NOT_APPLIED,
	    "the request was cancelled before it started");
}

static const enum request_state wait_states[] = {
    REQUEST_PARKED, REQUEST_WAITING, REQUEST_FORWARDED, REQUEST_HELD};
#define WAIT_STATES (sizeof(wait_states) / sizeof(wait_states[0]))

void
parked_client_ended(struct host *h, uint64_t client)
{
	struct request *r, *tmp;

	for (size_t i = 0; i < WAIT_STATES; i++)
		TAILQ_FOREACH_SAFE (
		    r, &h->requests.queue[wait_states[i]], link, tmp)
			if (r->client == client && parked_may_wait(r))
				hurry(h, r);
}

void
parked_client_gone(struct host *h, uint64_t client)
{
	struct request *r, *tmp;

	TAILQ_FOREACH_SAFE (
	    r, &h->requests.queue[REQUEST_FORWARDED], link, tmp) {
		if (r->client != client || !parked_may_wait(r))
			continue;
		send_cancel(h, r, false);
		r->is_notify = true;
		cancel(h, r);
	}
}

void
parked_peer_lost(struct host *h, uint64_t peer)
{
	struct request *r, *tmp;

	TAILQ_FOREACH_SAFE (r, &h->requests.queue[REQUEST_PARKED], link, tmp)
		if (r->peer == peer)
			cancel(h, r);
}

void
parked_handle_cancel(struct host *h, uint64_t peer, const struct forward *f,
    struct mp_span params)
{
	struct mp_cur c = mp_cur_span(params);
	bool only_hurries = false;
	struct request *r;
	uint32_t count;

	if (mp_read_array(&c, &count) == 0 && count > 0)
		(void)mp_read_bool(&c, &only_hurries);
	for (size_t i = 0; i < WAIT_STATES; i++)
		TAILQ_FOREACH (r, &h->requests.queue[wait_states[i]], link) {
			if (r->peer != peer || r->peer_nonce != f->nonce ||
			    r->msgid != f->id || !parked_may_wait(r))
				continue;
			if (only_hurries)
				hurry(h, r);
			else
				cancel(h, r);
			return;
		}
}
