/*
 * client_call.c - the course of a call: results, retries and timeouts.
 */
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/client/client_internal.h"

#define BACKOFF_MIN_NS (5 * MS_NS)
/* longest pause before a retry; much shorter than an election */
#define BACKOFF_MAX_NS (250 * MS_NS)
/* longest time between the cancellation of a write and its deadline, if the
 * link is fast */
#define LAST_NS_MAX (250 * MS_NS)
#define NO_WAIT_NS (250 * MS_NS) /* see CLIENT_NO_WAIT */
#define STALL_DOUBLINGS_MAX 6
/* The time for a call with CLIENT_UNTIL_KNOWN doubles while it is shorter. */
#define RENEWED_NS_MAX (8000 * MS_NS)

/* ---- results of calls ------------------------------------------------- */

void
call_unlink(struct call *call)
{
	struct client *cl = call->client;

	switch (call->place) {
	case CALL_QUEUED:
		TAILQ_REMOVE(&cl->queue, call, link);
		break;
	case CALL_HELD:
		TAILQ_REMOVE(&cl->held, call, link);
		break;
	case CALL_WAITING:
		TAILQ_REMOVE(&cl->waiting, call, link);
		break;
	case CALL_SENT:
		conn_remove_call(call->conn, call);
		if (cl->leader.state == LEADER_FOUND)
			client_schedule(cl); /* see leader_holds_calls() */
		break;
	}
}

void
call_free(struct call *call)
{
	struct client_set *set = call->client->set;

	session_remove_call(call);
	deadline_cancel(&set->deadlines, &call->wake);
	set->deadline_users--;
	call->client->pending--;
	free(call);
}

/*
 * Free a call and run its callback.  The caller has already removed the call
 * from its list.
 */
static void
call_end(struct call *call, struct client_reply *reply)
{
	client_cb *cb = call->cb;
	void *ctx = call->ctx;

	reply->attempts = call->attempts;
	reply->sent_ns = call->sent_ns;
	reply->connecting_ns = call->connecting_ns;
	reply->is_answered = call->answered;
	reply->explained_as = call->explained_as;
	session_leave_order(call, reply->status == WIRE_OK);
	call_free(call);
	cb(reply, ctx);
}

void
call_fail(struct call *call, const struct wire_error *e, const char *endpoint)
{
	struct client_reply reply = {.status = e->status, .error = e};

	reply.endpoint = endpoint;
	call_end(call, &reply);
}

void
call_end_unknown(struct call *call, const struct conn *c, const char *message)
{
	struct wire_error e = {.status = WIRE_UNKNOWN};

	(void)snprintf(e.message, sizeof(e.message), "%s", message);
	memcpy(e.cause, call->client->last.cause, sizeof(e.cause));
	if (e.cause[0] == '\0' && c != NULL)
		(void)snprintf(e.cause, sizeof(e.cause), "%.200s: no answer",
		    c->endpoint->text);
	cluster_explain(call->client, &e);
	call_fail(call, &e, c == NULL ? NULL : c->endpoint->text);
}

static bool
lacks_leader(enum wire_status status)
{
	return status == WIRE_NO_LEADER || status == WIRE_NO_QUORUM;
}

/* Return the message for a call whose last attempt got no response. */
static const char *
explain_failure(const struct call *call, enum wire_status status)
{
	const struct client *cl = call->client;

	if (cl->no_leader.at_ns > call->begun_ns &&
	    (status == WIRE_UNREACHABLE || lacks_leader(status)))
		return cl->no_leader.message;
	return status == WIRE_UNREACHABLE ? "no server responds"
					  : "the request was not applied";
}

void
call_give_up(struct call *call)
{
	struct client *cl = call->client;
	struct wire_error e = cl->last;
	enum wire_status status = (enum wire_status)call->last_status;

	if (call->maybe_applied) {
		call_end_unknown(call, NULL,
		    "request sent, but no server reported the outcome");
		return;
	}
	/* Report the server's last error for this call, because it is more
	 * informative than a later connection failure. */
	if (status != WIRE_OK && status != e.status) {
		e.status = status;
		e.reason = WIRE_REASON_NONE;
		e.message[0] = '\0';
		e.leader[0] = '\0';
	}
	if (e.status == WIRE_OK)
		e.status = WIRE_UNREACHABLE;
	if ((e.status == WIRE_UNREACHABLE || e.message[0] == '\0') &&
	    call_server_has_queue(cl, call->begun_ns))
		(void)wire_fail(&e, WIRE_BUSY, WIRE_REASON_OVERLOADED,
		    "the request timed out: the server is overloaded");
	if (e.message[0] == '\0')
		(void)snprintf(e.message, sizeof(e.message), "%s",
		    explain_failure(call, e.status));
	cluster_explain(cl, &e);
	call_fail(call, &e, NULL);
}

/* ---- retries ---------------------------------------------------------- */

uint64_t
client_backoff_ns(struct client_set *set, uint32_t tries)
{
	uint64_t ns = BACKOFF_MIN_NS << (tries > 8 ? 8 : tries);

	if (ns > BACKOFF_MAX_NS)
		ns = BACKOFF_MAX_NS;
	/* xorshift: random enough to prevent clients from retrying in
	 * lockstep */
	set->rng ^= set->rng << 13;
	set->rng ^= set->rng >> 7;
	set->rng ^= set->rng << 17;
	return ns / 2 + set->rng % (ns / 2);
}

uint64_t
call_latest_check_ns(const struct call *call)
{
	uint64_t at =
	    call->flags & CLIENT_NO_WAIT ? mono_ns() + NO_WAIT_NS : UINT64_MAX;

	return at < call->limit_ns ? at : call->limit_ns;
}

uint64_t
call_last_send_ns(const struct call *call, uint32_t round_trip_ms)
{
	const uint64_t quarter_ns = (call->limit_ns - call->begun_ns) / 4;
	const uint64_t margin_ns = LAST_NS_MAX + round_trip_ms * MS_NS;

	return call->limit_ns -
	       (quarter_ns < margin_ns ? quarter_ns : margin_ns);
}

void
call_queue(struct call *call)
{
	struct client *cl = call->client;

	call->place = CALL_QUEUED;
	TAILQ_INSERT_TAIL(&cl->queue, call, link);
	client_set_deadline(cl->set, &call->wake, call_latest_check_ns(call));
	client_schedule(cl);
}

void
call_wait(struct call *call, uint64_t until_ns)
{
	struct client *cl = call->client;

	/* Do not send a write after last_ns, because the server would have no
	 * time to refuse the write, and the outcome would be unknown. */
	if (until_ns >= call->last_ns)
		until_ns = call->limit_ns;
	call->place = CALL_WAITING;
	TAILQ_INSERT_TAIL(&cl->waiting, call, link);
	client_set_deadline(cl->set, &call->wake,
	    until_ns < call->limit_ns ? until_ns : call->limit_ns);
}

void
call_retry(struct call *call, enum wire_status status)
{
	call->last_status = (uint8_t)status;
	/* Release the call's sequence number, because a busy server may refuse
	 * the call for a long time.  The session then has room for other
	 * calls. */
	if (status == WIRE_BUSY && !call->maybe_applied)
		session_remove_call(call);
	if (call->flags & CLIENT_ONCE)
		call_give_up(call);
	else if (status == WIRE_UNREACHABLE && call->attempts <= 1)
		call_queue(call);
	else
		call_wait(call, mono_ns() + client_backoff_ns(call->client->set,
						call->attempts));
}

static bool
another_server_may_help(enum wire_status status)
{
	return lacks_leader(status) || status == WIRE_STOPPING ||
	       status == WIRE_UNREACHABLE || status == WIRE_UNKNOWN;
}

void
call_mark_uncertain(struct call *call)
{
	call->maybe_applied = (call->flags & CLIENT_READ) == 0;
}

/*
 * Return true for errors that a server detects before it checks the log.  Such
 * an error does not show whether an earlier attempt of the call was applied.
 */
static bool
is_about_attempt(enum wire_status status)
{
	return status == WIRE_DENIED || status == WIRE_TOO_LARGE ||
	       status == WIRE_METHOD || status == WIRE_PROTOCOL_ERROR ||
	       status == WIRE_BUG || status == WIRE_NOSPACE;
}

/*
 * Adjust an error's status so that it describes the whole call.  The server
 * reports only the outcome of the last attempt, but an earlier attempt may have
 * been applied.
 */
static void
correct_call_error(struct call *call, struct wire_error *e)
{
	if (e->status == WIRE_SESSION && call->seq != 0 &&
	    !call->maybe_applied) {
		session_restart(call->client, call);
		e->status = WIRE_NOT_APPLIED;
	} else if (e->status == WIRE_SESSION ||
		   (is_about_attempt(e->status) && call->maybe_applied)) {
		e->status = WIRE_UNKNOWN;
		call->flags |= CLIENT_ONCE;
	}
}

void
call_handle_response(struct call *call, const struct frame *f)
{
	struct client *cl = call->client;
	struct conn *c = call->conn;
	struct client_reply reply = {.status = WIRE_OK, .result = f->result};
	struct wire_error e;
	bool again;

	cl->no_leader.at_ns = 0;
	call->answered = true;
	call->explained_as = c->explains ? call->msgid : 0;
	call_unlink(call);
	if (f->error.len == 1 && f->error.p[0] == 0xc0) {
		cl->last.status = WIRE_OK;
		cl->last.reason = WIRE_REASON_NONE;
		cl->last.message[0] = cl->last.cause[0] = '\0';
		reply.endpoint = c->endpoint->text;
		reply.cluster = c->cluster;
		reply.server = conn_server(c);
		cluster_note_response(c);
		leader_count_call(call, c);
		call_end(call, &reply);
		return;
	}
	wire_read_error(f->error, &e);
	if (!call->maybe_applied && leader_go_back(cl, c, e.status)) {
		call_queue(call);
		return;
	}
	if (e.cause[0] == '\0')
		(void)snprintf(e.cause, sizeof(e.cause), "%.120s: %s",
		    c->endpoint->text, e.message);
	correct_call_error(call, &e);
	/* Do not retry if the disk is full, because a retry would fail for the
	 * same reason. */
	again = wire_status_info(e.status)->retry && e.status != WIRE_NOSPACE;
	if (e.status == WIRE_UNKNOWN && call_is_repeatable(call)) {
		call_mark_uncertain(call);
		again = true;
	}
	if (call->is_conditional && !call->maybe_applied &&
	    e.reason == WIRE_REASON_LEVEL)
		again = false;
	if (!again || (call->flags & CLIENT_ONCE) ||
	    (call->is_late && !call->maybe_applied &&
		e.reason == WIRE_REASON_OVERLOADED)) {
		call_fail(call, &e, c->endpoint->text);
		return;
	}
	cl->last = e;
	if (lacks_leader(e.status)) {
		cl->no_leader.at_ns = mono_ns();
		(void)snprintf(cl->no_leader.message,
		    sizeof(cl->no_leader.message), "%s", e.message);
	}
	if (another_server_may_help(e.status) && c == &cl->conns[cl->current])
		client_switch_server(cl);
	/* Replace WIRE_UNKNOWN by WIRE_UNREACHABLE for this attempt.  A read
	 * has no unknown outcome, and maybe_applied records that a write may
	 * have been applied. */
	call_retry(
	    call, e.status == WIRE_UNKNOWN ? WIRE_UNREACHABLE : e.status);
}

/* ---- timeouts --------------------------------------------------------- */

/*
 * Return how long the server of this call can be silent before the client
 * switches to another one.  A server that has responded before is probably
 * slow, not dead.  Such a server gets more time for a write than for a read,
 * because a write must be synced to disk.  The limit doubles after each switch,
 * because all servers may be slow.
 */
static uint64_t
silence_limit_ns(const struct call *call, const struct conn *c)
{
	const struct client_set *set = call->client->set;

	if (!c->has_responded)
		return link_limit_ns(c, set->greet_ns);
	return link_limit_ns(
		   c, call->flags & CLIENT_READ ? set->greet_ns : set->stall_ns)
	       << call->silent_servers;
}

/*
 * Return true if the client should switch to another server, because the
 * current one has been silent for too long.  The silence is measured from the
 * server's last message or the call's last attempt, whichever was later.
 */
static bool
server_is_silent(const struct call *call)
{
	const struct client *cl = call->client;
	const struct conn *c = &cl->conns[cl->current];
	uint64_t since = call->begun_ns;

	if (call->place == CALL_WAITING || c->state != CONN_OPEN ||
	    (call->place == CALL_SENT && call->conn != c))
		return false;
	if (call->place == CALL_SENT)
		since = call->sent_ns;
	if (c->received_ns > since)
		since = c->received_ns;
	return mono_ns() >= since + silence_limit_ns(call, c);
}

static void
call_expired(struct call *call)
{
	static const struct wire_error abandoned = {
	    .status = WIRE_TIMEOUT, .message = "the call was abandoned"};
	struct client *cl = call->client;
	struct conn *c = call->conn;
	bool ignored = server_is_silent(call);

	call_unlink(call);
	if (call->is_abandoned) {
		call_fail(call, &abandoned, NULL);
	} else if (call->place != CALL_SENT) {
		call_give_up(call);
	} else if (call->flags & CLIENT_READ) {
		conn_cancel_later(c, call, false);
		/* If a server refused an earlier attempt and the last attempt
		 * merely ran out of time, report the refusal, because it
		 * explains the failure better than a timeout. */
		if (ignored || call->last_status == WIRE_OK ||
		    call->last_status == WIRE_UNREACHABLE) {
			call->last_status = WIRE_UNREACHABLE;
			client_set_error(cl, WIRE_UNREACHABLE,
			    "%s: no answer in time", c->endpoint->text);
		}
		call_give_up(call);
	} else if (c->written_total < call->out_end && TAILQ_EMPTY(&c->calls)) {
		/* Close the connection, so that the rest of the request is not
		 * sent. */
		conn_abandon(c, "the server is not reading requests");
		call_give_up(call);
	} else
		call_end_unknown(
		    call, c, "request sent, but no response in time");
	if (ignored)
		client_leave(cl);
}

static void
expire_list(struct call_list *list)
{
	struct call *call;

	while ((call = TAILQ_FIRST(list)) != NULL)
		call_expired(call);
}

void
client_expire_calls(struct client *cl)
{
	for (unsigned i = 0; i < cl->set->server_max; i++)
		expire_list(&cl->conns[i].calls);
	expire_list(&cl->queue);
	expire_list(&cl->held);
	expire_list(&cl->waiting);
}

/*
 * Return the deadline for the next message from the call's server.  After this
 * deadline, the call counts as stalled.
 */
static uint64_t
stall_at(const struct call *call)
{
	uint64_t received_ns = call->conn->received_ns;

	return (received_ns > call->sent_ns ? received_ns : call->sent_ns) +
	       silence_limit_ns(call, call->conn);
}

uint64_t
call_next_action_ns(const struct call *call, uint64_t now)
{
	uint64_t at = stall_at(call), last = call->last_ns;
	uint64_t latest = call_latest_check_ns(call);

	if (at <= now)
		at = now + silence_limit_ns(call, call->conn);
	if (last <= now) /* the call was sent late */
		last = now + (call->limit_ns - now) / 2;
	if (!call->cancelled && last < at)
		at = last;
	return at < latest ? at : latest;
}

/*
 * Ask the server to cancel a write, so that the client learns the outcome
 * before the deadline.  If the server has already begun the write, it sends the
 * normal response.  Otherwise, for example if there is no leader, the server
 * responds that the write was not applied.
 */
static void
call_cancel(struct call *call, uint64_t wake_ns)
{
	call->cancelled = true;
	client_set_deadline(call->client->set, &call->wake,
	    wake_ns < call->limit_ns ? wake_ns : call->limit_ns);
	conn_cancel(call->conn, call);
}

/*
 * Check whether the server of this call has been silent for too long.  If so,
 * cancel the call first.  If the server still does not respond, switch to the
 * next server and resend repeatable calls there.  A write that is not
 * repeatable keeps waiting for its response.
 */
static void
call_stalled(struct call *call, uint64_t now)
{
	struct client *cl = call->client;
	struct conn *c = call->conn;

	if (client_has_others(cl) && now >= stall_at(call)) {
		if (!call->cancelled) {
			call_cancel(call, now + silence_limit_ns(call, c) / 4);
			return;
		}
		client_set_error(
		    cl, WIRE_UNREACHABLE, "%s: no answer", c->endpoint->text);
		if (c == &cl->conns[cl->current])
			client_switch_server(cl);
		if (call_is_repeatable(call) &&
		    (call->flags & CLIENT_ONCE) == 0) {
			call_mark_uncertain(call);
			call_unlink(call);
			call->silent_servers +=
			    call->silent_servers < STALL_DOUBLINGS_MAX;
			call_queue(call);
			return;
		}
	}
	client_set_deadline(
	    cl->set, &call->wake, call_next_action_ns(call, now));
}

/* Return true if a call must not end at its deadline. */
static bool
outlasts_deadline(const struct call *call)
{
	return (call->flags & CLIENT_UNTIL_KNOWN) && call_is_repeatable(call) &&
	       (call->maybe_applied || call->place == CALL_SENT);
}

/* Give a call a new deadline, and send it again. */
static void
call_renew(struct call *call, uint64_t now)
{
	const uint64_t ns = call->limit_ns - call->begun_ns;

	if (server_is_silent(call))
		client_leave(call->client);
	call_mark_uncertain(call);
	call_unlink(call);
	call->silent_servers = 0;
	call->begun_ns = now;
	call->limit_ns = now + (ns < RENEWED_NS_MAX ? 2 * ns + MS_NS : ns);
	call->last_ns = call_last_send_ns(call, 0);
	call_queue(call);
}

void
call_deadline_cb(struct deadline *d)
{
	struct call *call =
	    (struct call *)((char *)d - offsetof(struct call, wake));
	uint64_t now = mono_ns();
	/* Cancel such a call repeatedly: after a change of the leader, a
	 * request that had begun can be waiting again. */
	bool no_wait = (call->flags & CLIENT_NO_WAIT) != 0;

	if (now >= call->limit_ns && outlasts_deadline(call))
		call_renew(call, now);
	else if (now >= call->limit_ns || (no_wait && call->place != CALL_SENT))
		call_expired(call);
	else if (call->place == CALL_SENT &&
		 (no_wait || (!call->cancelled && now >= call->last_ns)))
		call_cancel(call, call_next_action_ns(call, now));
	else if (call->place == CALL_SENT)
		call_stalled(call, now);
	else {
		call_unlink(call);
		call_queue(call);
	}
}

/* ---- a server that is overloaded ----------------------------------------- */

/* A call that may wait keeps this much time, in addition to what it needs. */
#define SPARE_NS (2000 * MS_NS)

bool
call_server_has_queue(const struct client *cl, uint64_t since_ns)
{
	const struct conn *c = &cl->conns[cl->current];

	return c->state == CONN_OPEN && c->waiting_ns > since_ns &&
	       mono_ns() - c->waiting_ns < 5 * WIRE_WAITING_NS;
}

/* Give each call that may wait at least until `needed_ns`. */
static void
extend_calls(struct call_list *list, uint64_t needed_ns, uint32_t trip_ms)
{
	struct call *call;

	TAILQ_FOREACH (call, list, link) {
		if (call->limit_ns >= MIN(needed_ns, call->wait_until_ns))
			continue;
		call->limit_ns = MIN(needed_ns + SPARE_NS, call->wait_until_ns);
		call->last_ns = call->flags & CLIENT_READ
				    ? call->limit_ns
				    : call_last_send_ns(call, trip_ms);
		/* A sent call finds its next deadline by itself. */
		if (call->place != CALL_SENT)
			client_set_deadline(call->client->set, &call->wake,
			    call_latest_check_ns(call));
	}
}

/*
 * Return true if a call has no time to wait for the next notification.  Even a
 * call with little time may wait for a third of it.
 */
static bool
is_late(const struct call *call, uint64_t now_ns, uint64_t work_ns,
    bool has_late_calls)
{
	const uint64_t total_ns = call->limit_ns - call->begun_ns;
	uint64_t margin_ns = 2 * WIRE_WAITING_NS;

	/* A single burst may still end in time. */
	if (!has_late_calls)
		margin_ns = MIN(margin_ns, total_ns / 4);
	return now_ns + margin_ns + work_ns >= call->limit_ns &&
	       now_ns - call->begun_ns >= total_ns / 3 && !call->maybe_applied;
}

void
call_handle_waiting(struct conn *c, struct mp_span params)
{
	const uint64_t now_ns = mono_ns();
	const uint64_t read_ns = c->round_trip_ms * MS_NS;
	const bool has_late_calls = now_ns - c->late_ns < 5 * WIRE_WAITING_NS;
	struct mp_cur cur = mp_cur_span(params);
	uint64_t write_ms = 0, write_ns, needed_ns;
	struct call *call;
	uint32_t count;

	c->waiting_ns = now_ns;
	if (mp_read_array(&cur, &count) == 0 && count > 0)
		(void)mp_read_u64(&cur, &write_ms);
	write_ns = read_ns + MIN(write_ms, UINT32_MAX) * MS_NS;
	needed_ns = now_ns + 2 * WIRE_WAITING_NS + write_ns + SPARE_NS;
	extend_calls(&c->calls, needed_ns, c->round_trip_ms);
	extend_calls(&c->client->queue, needed_ns, 0);
	extend_calls(&c->client->held, needed_ns, 0);
	TAILQ_FOREACH (call, &c->calls, link) {
		if (!is_late(call, now_ns,
			call->flags & CLIENT_READ ? read_ns : write_ns,
			has_late_calls))
			continue;
		c->late_ns = now_ns;
		call->is_late = true;
		conn_cancel_later(c, call, true);
	}
}
