/*
 * client.c - calls: choice of the server, retries, and results.
 */
#include "raftctl/lib/client/client.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/client/client_internal.h"
#include "raftctl/lib/client/discover.h"
#include "raftctl/lib/client/settings.h"
#include "raftctl/lib/client/tls_environment.h"
#include "raftctl/lib/wire/registry.h"

#define MS 1000000ull
#define LOOKUP_MS_DEFAULT 2000
#define CONNECT_MS_DEFAULT 1000
#define STALL_MS_DEFAULT 1000
#define RACE_MS_DEFAULT 30  /* several times a TLS handshake in one site */
#define SERVER_WAIT_MS 1000 /* longest wait for one server to respond */
#define STALL_DOUBLINGS_MAX 6
#define BACKOFF_MIN_NS (5 * MS)
/* longest pause before a retry; much shorter than an election */
#define BACKOFF_MAX_NS (250 * MS)
/*
 * Number of connection attempts per server before the client reports
 * "permission denied".  The attempts take about 250 ms in total.  The client
 * retries because raftd first creates its socket, and grants other users access
 * to it a moment later.
 */
#define DENIED_ROUNDS 6
/* longest time between the cancellation of a write and its deadline, if the
 * link is fast */
#define LAST_NS_MAX (250 * MS)
/* three to connect, and the others for servers that are as far apart */
#define FIRST_WRITE_TRIPS 10
/* A slow link behind a proxy looks like silence until the greeting arrives. */
#define REDIAL_MIN_NS (4000 * MS)
#define NO_WAIT_NS (250 * MS) /* see CLIENT_NO_WAIT */
/* The time for a call with CLIENT_UNTIL_KNOWN doubles while it is shorter. */
#define RENEWED_NS_MAX (8000 * MS)

/* ---- timer and wake-ups ----------------------------------------------- */

static void
start_timer(struct client_set *set, uint64_t at_ns)
{
	uint64_t now = mono_ns(), us;
	struct timeval tv;

	/* Wait at least 1 ms, because the event loop has a coarse clock and
	 * would spin with a shorter timer. */
	us = at_ns > now + MS ? (at_ns - now + 999) / 1000 : 1000;
	tv.tv_sec = (time_t)(us / 1000000);
	tv.tv_usec = (suseconds_t)(us % 1000000);
	event_add(&set->timer, &tv);
	set->timer_ns = at_ns;
}

void
client_set_deadline(struct client_set *set, struct deadline *d, uint64_t at_ns)
{
	deadline_set(&set->deadlines, d, at_ns);
	if (at_ns < set->timer_ns)
		start_timer(set, at_ns);
}

static void
timer_cb(evutil_socket_t fd, short what, void *ctx)
{
	struct client_set *set = ctx;
	struct deadline *d;
	uint64_t now = mono_ns();

	(void)fd;
	(void)what;
	set->timer_ns = UINT64_MAX;
	while (
	    (d = deadline_first(&set->deadlines)) != NULL && d->at_ns <= now) {
		deadline_cancel(&set->deadlines, d);
		d->expired_cb(d);
	}
	if (d != NULL && d->at_ns < set->timer_ns)
		start_timer(set, d->at_ns);
}

void
client_schedule(struct client *cl)
{
	if (cl->is_scheduled)
		return;
	cl->is_scheduled = true;
	if (TAILQ_EMPTY(&cl->set->scheduled))
		event_active(&cl->set->flush, EV_WRITE, 0);
	TAILQ_INSERT_TAIL(&cl->set->scheduled, cl, schedule_link);
}

static uint64_t
random_backoff_ns(struct client_set *set, uint32_t tries)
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

/* ---- failures --------------------------------------------------------- */

void
client_set_error(
    struct client *cl, enum wire_status status, const char *fmt, ...)
{
	va_list ap;

	cl->last.status = status;
	cl->last.reason = WIRE_REASON_NONE;
	cl->last.message[0] = '\0';
	cl->last.leader[0] = '\0';
	va_start(ap, fmt);
	(void)vsnprintf(cl->last.cause, sizeof(cl->last.cause), fmt, ap);
	va_end(ap);
}

/* Return true if there is another server to switch to. */
static bool
has_others(const struct client *cl)
{
	return servers_have_choice(cl->set) ||
	       !server_is_listed(cl->set, cl->current);
}

static void
select_next_server(struct client *cl)
{
	cl->current = server_next(cl->set, cl->current);
	cl->has_switched = true;
	client_schedule(cl);
}

/* Leave a server that has failed. */
static void
switch_server(struct client *cl)
{
	/* The name may have moved away from a silent or a wrong server. */
	cl->conns[cl->current].endpoint->failed = true;
	select_next_server(cl);
}

/* ---- results of calls ------------------------------------------------- */

static void
call_unlink(struct call *call)
{
	struct client *cl = call->client;

	switch ((enum call_place)call->place) {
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

static void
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
	call_free(call);
	cb(reply, ctx);
}

static void
call_fail(struct call *call, const struct wire_error *e, const char *endpoint)
{
	struct client_reply reply = {.status = e->status, .error = e};

	reply.endpoint = endpoint;
	call_end(call, &reply);
}

/*
 * End a write, and report that its outcome is unknown.  `c` is the connection
 * on which the write was sent, or NULL.
 */
static void
call_end_unknown(struct call *call, const struct conn *c, const char *message)
{
	struct wire_error e = {.status = WIRE_UNKNOWN};

	(void)snprintf(e.message, sizeof(e.message), "%s", message);
	memcpy(e.cause, call->client->last.cause, sizeof(e.cause));
	if (e.cause[0] == '\0' && c != NULL)
		(void)snprintf(e.cause, sizeof(e.cause), "%.200s: no answer",
		    c->endpoint->text);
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

/*
 * Stop retrying a call and report its failure.  The last attempt was not
 * applied, but an earlier attempt may have been.
 */
static void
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
	if (e.message[0] == '\0')
		(void)snprintf(e.message, sizeof(e.message), "%s",
		    explain_failure(call, e.status));
	call_fail(call, &e, NULL);
}

/* ---- retries ---------------------------------------------------------- */

/* Return the latest time at which the client must check the call again. */
static uint64_t
latest_check_ns(const struct call *call)
{
	uint64_t at =
	    call->flags & CLIENT_NO_WAIT ? mono_ns() + NO_WAIT_NS : UINT64_MAX;

	return at < call->limit_ns ? at : call->limit_ns;
}

/* Return when to cancel a write, so that the response is in time. */
static uint64_t
last_send_ns(const struct call *call, uint32_t round_trip_ms)
{
	const uint64_t quarter_ns = (call->limit_ns - call->begun_ns) / 4;
	const uint64_t margin_ns = LAST_NS_MAX + round_trip_ms * MS;

	return call->limit_ns -
	       (quarter_ns < margin_ns ? quarter_ns : margin_ns);
}

static void
call_queue(struct call *call)
{
	struct client *cl = call->client;

	call->place = CALL_QUEUED;
	TAILQ_INSERT_TAIL(&cl->queue, call, link);
	client_set_deadline(cl->set, &call->wake, latest_check_ns(call));
	client_schedule(cl);
}

static void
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

/*
 * Retry a call after a failed attempt.  The caller has already removed the call
 * from its list.
 */
static void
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
		call_wait(call, mono_ns() + random_backoff_ns(call->client->set,
						call->attempts));
}

static bool
another_server_may_help(enum wire_status status)
{
	return lacks_leader(status) || status == WIRE_STOPPING ||
	       status == WIRE_UNREACHABLE || status == WIRE_UNKNOWN;
}

/*
 * Record that this attempt may have been applied.  The response to the next
 * attempt will reveal the outcome.
 */
static void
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
	if (!again)
		cluster_note_response(c);
	if (!again || (call->flags & CLIENT_ONCE)) {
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
		switch_server(cl);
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
	struct client *cl = call->client;
	struct conn *c = call->conn;
	bool ignored = server_is_silent(call);

	call_unlink(call);
	if (call->place != CALL_SENT) {
		call_give_up(call);
	} else if (call->flags & CLIENT_READ) {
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

/*
 * Return the time at which the client must next check a call that is waiting
 * for its response.
 */
static uint64_t
next_action_ns(const struct call *call, uint64_t now)
{
	uint64_t at = stall_at(call), last = call->last_ns;
	uint64_t latest = latest_check_ns(call);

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

	if (has_others(cl) && now >= stall_at(call)) {
		if (!call->cancelled) {
			call_cancel(call, now + silence_limit_ns(call, c) / 4);
			return;
		}
		client_set_error(
		    cl, WIRE_UNREACHABLE, "%s: no answer", c->endpoint->text);
		if (c == &cl->conns[cl->current])
			switch_server(cl);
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
	client_set_deadline(cl->set, &call->wake, next_action_ns(call, now));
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
	call->limit_ns = now + (ns < RENEWED_NS_MAX ? 2 * ns + MS : ns);
	call->last_ns = last_send_ns(call, 0);
	call_queue(call);
}

static void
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
		call_cancel(call, next_action_ns(call, now));
	else if (call->place == CALL_SENT)
		call_stalled(call, now);
	else {
		call_unlink(call);
		call_queue(call);
	}
}

/* ---- events of connections -------------------------------------------- */

void
client_server_failed(struct client *cl, struct conn *c)
{
	if (c != &cl->conns[cl->current])
		return;
	switch_server(cl);
	if (++cl->failed < servers_count(cl->set))
		return;
	cl->failed = 0;
	cl->connect_after_ns =
	    mono_ns() + random_backoff_ns(cl->set, cl->rounds);
	if (cl->rounds < UINT16_MAX)
		cl->rounds++;
}

void
client_server_removed(struct client *cl, const struct conn *c)
{
	if (c == &cl->conns[cl->current])
		select_next_server(cl);
}

/*
 * Return true if the only address should get a new connection.  A load balancer
 * or a name that has moved may then lead to another server.
 */
static bool
should_dial_again(const struct client *cl, const struct conn *c)
{
	const struct call *call;

	if (has_others(cl) || c->endpoint->port[0] == '\0' ||
	    link_is_opening(c) || mono_ns() < c->dialed_ns + REDIAL_MIN_NS)
		return false;
	TAILQ_FOREACH (call, &c->calls, link)
		if (!call_is_repeatable(call) || (call->flags & CLIENT_ONCE))
			return false;
	return true;
}

void
client_server_silent(struct client *cl, struct conn *c)
{
	if (should_dial_again(cl, c)) {
		conn_abandon(c, "no answer");
		return;
	}
	/*
	 * Check again later, in case this server becomes the current one again.
	 */
	link_wait(c);
	if (c != &cl->conns[cl->current]) {
		cl->has_switched = true; /* the attempt may be over */
		client_schedule(cl);
		return;
	}
	client_set_error(cl, WIRE_UNREACHABLE,
	    c->state == CONN_OPEN ? "%s: no answer"
				  : "cannot connect to %s: timed out",
	    c->endpoint->text);
	switch_server(cl);
}

/*
 * Return true if a connection should stay open, because its server may still be
 * the first to respond.  A later server would execute the requests that have
 * moved on, and send the events of a second watch.
 */
static bool
may_be_first(const struct client *cl, const struct conn *c)
{
	return link_is_opening(c) && !cl->conns[cl->current].has_responded;
}

void
client_server_greeted(struct client *cl, struct conn *c)
{
	c->timeouts = 0;
	cl->has_switched = true; /* close the other connections */
	if (!cl->conns[cl->current].has_responded)
		cl->current = conn_server(c);
	/* Another connection is closed before it can confirm a measurement. */
	if (c == &cl->conns[cl->current]) {
		link_note_greeting(c);
		race_note_greeting(c);
	}
	/* Their responses may be ready for this turn of the event loop. */
	for (c = cl->conns; c < cl->conns + cl->set->server_max; c++)
		if (link_is_unfinished(c) && TAILQ_EMPTY(&c->calls))
			conn_close(c);
}

void
client_take_back_reads(struct conn *c)
{
	struct client *cl = c->client;
	struct call_list later = TAILQ_HEAD_INITIALIZER(later);
	struct call *call;

	TAILQ_CONCAT(&later, &cl->queue, link);
	while ((call = TAILQ_FIRST(&c->calls)) != NULL) {
		assert(call->flags & CLIENT_READ); /* see waits_for_hello() */
		call_unlink(call);
		call_queue(call);
	}
	TAILQ_CONCAT(&cl->queue, &later, link);
}

void
client_connection_lost(struct client *cl, struct conn *c, enum wire_status why)
{
	/* If a server's first message is an error, the server has not read the
	 * requests.  Either it has too many connections, or it is not raftd. */
	bool refused = !c->has_responded && why != WIRE_UNREACHABLE;
	struct call *call;
	bool sent;

	if (c->answered && c == &cl->conns[cl->current])
		switch_server(cl);
	while ((call = TAILQ_FIRST(&c->calls)) != NULL) {
		/* A server cannot apply an incomplete message. */
		sent = c->written_total >= call->out_end && !refused;
		call_unlink(call);
		if (sent && call_is_repeatable(call))
			call_mark_uncertain(call);
		if (!sent || call_is_repeatable(call))
			call_retry(call, refused ? why : WIRE_UNREACHABLE);
		else
			call_end_unknown(call, c,
			    "request sent, but the connection failed before "
			    "the response");
	}
}

void
client_refused(struct client *cl, struct conn *c, const struct wire_error *e)
{
	struct call *call;
	size_t count = 0;

	client_set_error(
	    cl, e->status, "%s: %s", c->endpoint->text, e->message);
	cl->last.reason = e->reason;
	if (wire_status_info(e->status)->retry)
		/* the server will disconnect, and the client will try the next
		 * server */
		return;
	/* End only the calls that are queued now.  Their callbacks can queue
	 * new calls, which must stay in the queue for a later attempt. */
	TAILQ_FOREACH (call, &cl->queue, link)
		count++;
	for (; count > 0 && (call = TAILQ_FIRST(&cl->queue)) != NULL; count--) {
		call_unlink(call);
		if (call->maybe_applied)
			call_give_up(call);
		else
			call_fail(call, e, c->endpoint->text);
	}
}

/* ---- turns of the event loop ------------------------------------------ */

static void
close_idle_conns(struct client *cl)
{
	struct conn *c;

	cl->has_switched = false;
	for (unsigned i = 0; i < cl->set->server_max; i++) {
		c = &cl->conns[i];
		if ((i == cl->current && !cl->reconnects) ||
		    c->state == CONN_CLOSED || may_be_first(cl, c))
			continue;
		if (TAILQ_EMPTY(&c->calls))
			conn_close(c);
		else if (i != cl->current)
			cl->has_switched = true;
	}
	cl->reconnects = false;
}

/*
 * Delay the calls in the list, because the client has just tried all servers
 * without success.  If access was denied, end all these calls with an error
 * instead.  Also end any call that has the flag CLIENT_ONCE.
 */
static void
delay_calls(struct client *cl, struct call_list *list, bool is_denied)
{
	struct call *call;

	while ((call = TAILQ_FIRST(list)) != NULL) {
		call_unlink(call);
		if (is_denied || (call->flags & CLIENT_ONCE) != 0)
			call_give_up(call);
		else
			call_wait(call, cl->connect_after_ns);
	}
}

/*
 * Return true if calls must wait for the response to the `hello` request.  When
 * this response arrives, handle_response() schedules the client again.
 */
static bool
waits_for_hello(const struct conn *c, const struct call *call)
{
	const struct client_set *set = c->client->set;

	if (c->has_responded)
		return false;
	/* Only the winner of a race gets a write. */
	if (servers_count(set) > 1 && (call->flags & CLIENT_READ) == 0 &&
	    call_suits_any_server(call))
		return true;
	if (c->is_unproven)
		return true;
	return c->uses_tls || set->group != NULL || set->explain ||
	       trace_is_sampled(&call->trace);
}

/*
 * Return true if a new write must wait, because its session has no free slot.
 */
static bool
must_be_held(const struct client *cl, const struct call *call)
{
	return (call->flags & CLIENT_SESSION) != 0 && call->seq == 0 &&
	       session_free_slots(cl) == 0;
}

/*
 * Move calls from the list cl->held to the front of the send queue, one call
 * for each free slot in the session.
 */
static void
requeue_held(struct client *cl)
{
	struct call_list list = TAILQ_HEAD_INITIALIZER(list);
	uint64_t room = TAILQ_EMPTY(&cl->held) ? 0 : session_free_slots(cl);
	struct call *call;

	for (; room > 0 && (call = TAILQ_FIRST(&cl->held)) != NULL; room--) {
		TAILQ_REMOVE(&cl->held, call, link);
		TAILQ_INSERT_TAIL(&list, call, link);
		call->place = CALL_QUEUED;
	}
	TAILQ_CONCAT(&list, &cl->queue, link);
	TAILQ_CONCAT(&cl->queue, &list, link);
}

/* Set the times of a write that was just sent. */
static void
fit_write_to_link(struct call *call, const struct conn *c)
{
	const uint64_t trip_ns = MS * c->round_trip_ms;

	if (c->client->set->has_soft_deadlines && call->attempts == 1) {
		/* The caller could not know the link of a new connection. */
		if (!c->has_responded || c->responded_ns > call->begun_ns)
			call->limit_ns += FIRST_WRITE_TRIPS * trip_ns;
		if (call->limit_ns < call->sent_ns + 2 * trip_ns)
			call->limit_ns = call->sent_ns + 2 * trip_ns;
	}
	call->last_ns = last_send_ns(call, c->round_trip_ms);
}

static void
send_queue(struct client *cl, struct conn *c)
{
	struct call *call;
	uint64_t now = mono_ns(), wake;
	unsigned count = 0;

	while ((call = TAILQ_FIRST(&cl->queue)) != NULL) {
		if (must_be_held(cl, call)) {
			TAILQ_REMOVE(&cl->queue, call, link);
			TAILQ_INSERT_TAIL(&cl->held, call, link);
			call->place = CALL_HELD;
			continue;
		}
		if (waits_for_hello(c, call) ||
		    !session_assign_number(cl, call))
			break;
		TAILQ_REMOVE(&cl->queue, call, link);
		if (!conn_send(c, call)) {
			TAILQ_INSERT_HEAD(&cl->queue, call, link);
			break;
		}
		call->place = CALL_SENT;
		call->attempts++;
		call->sent_ns = now;
		call->explained_as = 0;
		call->answered = false;
		if (c->responded_ns > call->begun_ns)
			call->connecting_ns =
			    c->responded_ns - (c->opened_ns > call->begun_ns
						      ? c->opened_ns
						      : call->begun_ns);
		call->cancelled = (call->flags & CLIENT_READ) != 0;
		if (!call->cancelled)
			fit_write_to_link(call, c);
		wake = next_action_ns(call, now);
		if (call->limit_ns > wake)
			client_set_deadline(cl->set, &call->wake, wake);
		count++;
	}
	conn_flush(c);
	if (count > 0 && call != NULL && !c->write_armed)
		client_schedule(cl);
}

static void
process_queue(struct client *cl)
{
	struct conn *c;
	bool is_denied;

	leader_move(cl);
	if (cl->has_switched)
		close_idle_conns(cl);
	requeue_held(cl);
	c = &cl->conns[cl->current];
	c->is_spare = false;
	if (c->check != NULL)
		conn_close(c); /* the race has consumed its greeting */
	if (TAILQ_EMPTY(&cl->queue) || leader_holds_calls(cl)) {
		if (c->ping_msgid != 0)
			conn_flush(c);
		return;
	}
	if (c->state == CONN_CLOSED) {
		if (mono_ns() < cl->connect_after_ns) {
			is_denied = cl->denied >=
				    DENIED_ROUNDS * servers_count(cl->set);
			if (is_denied)
				cl->denied = 0;
			delay_calls(cl, &cl->queue, is_denied);
			delay_calls(cl, &cl->held, is_denied);
			return;
		}
		conn_open(c);
		race_skip_delay(cl);
	}
	if (c == &cl->conns[cl->current] && c->state == CONN_OPEN)
		send_queue(cl, c);
}

static void
flush_cb(evutil_socket_t fd, short what, void *ctx)
{
	struct client_set *set = ctx;
	struct client_list list = TAILQ_HEAD_INITIALIZER(list);
	struct client *cl;

	(void)fd;
	(void)what;
	/* Clients that are scheduled from now on are processed in the next turn
	 * of the event loop. */
	TAILQ_CONCAT(&list, &set->scheduled, schedule_link);
	while ((cl = TAILQ_FIRST(&list)) != NULL) {
		TAILQ_REMOVE(&list, cl, schedule_link);
		cl->is_scheduled = false;
		process_queue(cl);
	}
}

/* ---- public functions ------------------------------------------------- */

const char *
client_group(const char *given)
{
	const char *group = given != NULL ? given : settings_get("RAFT_GROUP");

	if (group != NULL)
		group = registry_group_text(group);
	return group == NULL || group[0] == '\0' || strcmp(group, "1") == 0
		   ? NULL
		   : group;
}

uint32_t
client_server_wait_ms(uint32_t timeout_ms)
{
	return timeout_ms / 3 < SERVER_WAIT_MS ? timeout_ms / 3 + 1
					       : SERVER_WAIT_MS;
}

uint32_t
client_set_group(const struct client_set *set)
{
	return set->group_id;
}

void
client_set_server_wait(struct client_set *set, uint32_t ms)
{
	set->connect_ns = set->stall_ns = set->greet_ns = ms * MS;
}

int
client_set_new(struct event_base *base, const struct client_config *config,
    struct client_set **out, struct errtext *et)
{
	struct client_set *set;
	const char *group;
	char *found;
	int r;

	if (config->cluster_id != NULL && config->cluster_id[0] != '\0' &&
	    (r = settings_check_cluster_id(config->cluster_id, et)) < 0)
		return r;
	set = calloc(1, sizeof(*set));
	if (set == NULL)
		return -ENOMEM;
	r = discover(config->endpoints,
	    config->lookup_ms == 0 ? LOOKUP_MS_DEFAULT : config->lookup_ms,
	    &found, et);
	if (r == 0)
		r = endpoint_parse_list(
		    found != NULL ? found : config->endpoints, &set->endpoints,
		    &set->endpoint_count, et);
	free(found);
	if (r == 0 && client_tls_init(&set->tls, config, set->endpoints,
			  set->endpoint_count, et) < 0)
		r = -ENOKEY;
	group = client_group(config->group);
	if (r == 0 && group != NULL && (set->group = strdup(group)) == NULL)
		r = -ENOMEM;
	if (r == 0 && config->who != NULL &&
	    (set->who = strdup(config->who)) == NULL)
		r = -ENOMEM;
	if (r < 0) {
		free(set->group);
		tls_free(set->tls.own);
		free(set->endpoints);
		free(set);
		return r;
	}
	servers_init(set);
	set->base = base;
	set->delay = config->delay;
	set->has_soft_deadlines = config->has_soft_deadlines;
	set->group_id = 1;
	if (config->cluster_id != NULL)
		(void)snprintf(set->cluster_id, sizeof(set->cluster_id), "%s",
		    config->cluster_id);
	set->cluster_cb = config->cluster_cb;
	set->cluster_ctx = config->cluster_ctx;
	set->explain = config->explain;
	if (config->traceparent != NULL)
		set->trace = traceparent_parse(
		    mp_span(config->traceparent, strlen(config->traceparent)));
	set->seeks_leader = config->seeks_leader && !config->explain;
	set->connect_ns = MS * (config->connect_ms == 0 ? CONNECT_MS_DEFAULT
							: config->connect_ms);
	set->stall_ns =
	    MS * (config->stall_ms == 0 ? STALL_MS_DEFAULT : config->stall_ms);
	set->greet_ns =
	    config->greet_ms == 0 ? set->stall_ns : MS * config->greet_ms;
	set->race_ns =
	    MS * (config->race_ms == 0 ? RACE_MS_DEFAULT : config->race_ms);
	set->frame_len_max = config->frame_len_max == 0 ? WIRE_ANSWER_LEN_MAX
							: config->frame_len_max;
	set->timer_ns = UINT64_MAX;
	set->rng = mono_ns() | 1;
	TAILQ_INIT(&set->scheduled);
	event_assign(&set->timer, base, -1, EV_TIMEOUT, timer_cb, set);
	event_assign(&set->flush, base, -1, 0, flush_cb, set);
	*out = set;
	return 0;
}

void
client_set_free(struct client_set *set)
{
	if (set == NULL)
		return;
	assert(set->client_count == 0);
	event_del(&set->timer);
	event_del(&set->flush);
	deadlines_release(&set->deadlines);
	for (unsigned i = 0; i < set->endpoint_count; i++)
		endpoint_release(&set->endpoints[i]);
	tls_free(set->tls.own);
	free(set->group);
	free(set->who);
	free(set->endpoints);
	free(set);
}

bool
client_has_untried_server(const struct client *cl)
{
	const uint64_t now_ns = mono_ns();

	for (unsigned i = 0; i < cl->set->server_max; i++) {
		const struct conn *c = &cl->conns[i];

		if (server_is_listed(cl->set, i) &&
		    (c->opened_ns == 0 ||
			(link_is_unfinished(c) &&
			    now_ns - c->opened_ns < cl->set->connect_ns / 2)))
			return true;
	}
	return false;
}

unsigned
client_server(const struct client *cl)
{
	return cl->current;
}

struct client *
client_new(struct client_set *set, unsigned first)
{
	unsigned n = set->server_max;
	struct client *cl;

	/* Each connection has a deadline, and so has the race. */
	if (deadlines_reserve(&set->deadlines, set->deadline_users + n + 1) < 0)
		return NULL;
	cl = calloc(1, sizeof(*cl));
	if (cl == NULL)
		return NULL;
	cl->conns = calloc(n, sizeof(*cl->conns));
	if (cl->conns == NULL) {
		free(cl);
		return NULL;
	}
	cl->set = set;
	cl->current = first % set->endpoint_count;
	cl->trace = set->trace;
	cl->leader.is_wanted = set->seeks_leader && n > 1;
	TAILQ_INIT(&cl->queue);
	TAILQ_INIT(&cl->held);
	TAILQ_INIT(&cl->waiting);
	session_init(cl);
	for (unsigned i = 0; i < n; i++)
		conn_init(&cl->conns[i], cl, server_endpoint(set, i));
	set->deadline_users += n + 1;
	set->client_count++;
	return cl;
}

static void
drop_calls(struct call_list *list)
{
	struct call *call;

	while ((call = TAILQ_FIRST(list)) != NULL) {
		call_unlink(call);
		call_free(call);
	}
}

void
client_free(struct client *cl)
{
	struct client_set *set;

	if (cl == NULL)
		return;
	client_free(cl->leader.scout);
	set = cl->set;
	drop_calls(&cl->queue);
	drop_calls(&cl->held);
	drop_calls(&cl->waiting);
	for (unsigned i = 0; i < set->server_max; i++) {
		drop_calls(&cl->conns[i].calls);
		conn_release(&cl->conns[i]);
	}
	assert(cl->pending == 0);
	if (cl->is_scheduled)
		TAILQ_REMOVE(&set->scheduled, cl, schedule_link);
	deadline_cancel(&set->deadlines, &cl->race.delay);
	set->deadline_users -= set->server_max + 1;
	set->client_count--;
	free(cl->conns);
	free(cl);
}

void
client_on_notify(struct client *cl, client_notify_cb *cb, void *ctx)
{
	cl->notify = cb;
	cl->notify_ctx = ctx;
}

void
client_leave(struct client *cl)
{
	const struct conn *c = &cl->conns[cl->current];

	switch_server(cl);
	/* If there is only one server, reconnect, because the server's host
	 * name or a proxy may now point to a different machine.  In that case,
	 * the old connection might stay open forever. */
	cl->reconnects |=
	    c == &cl->conns[cl->current] && c->state == CONN_OPEN &&
	    mono_ns() >= c->received_ns + link_limit_ns(c, cl->set->stall_ns);
}

void
client_use_trace(struct client *cl, const struct trace_context *trace)
{
	cl->trace = trace != NULL ? *trace : (struct trace_context){0};
}

size_t
client_pending(const struct client *cl)
{
	return cl->pending;
}

int
client_call(struct client *cl, const char *method, struct mp_span params,
    unsigned flags, uint32_t timeout_ms, client_cb *cb, void *ctx)
{
	struct client_set *set = cl->set;
	size_t method_len = strlen(method), head;
	struct call *call;

	/* The name of the method is encoded as a fixstr, which has up to 31
	 * bytes. */
	assert(method_len < 32);
	if (deadlines_reserve(&set->deadlines, set->deadline_users + 1) < 0)
		return -ENOMEM;
	head = 1 + method_len;
	call = malloc(sizeof(*call) + head + (params.len > 0 ? params.len : 1));
	if (call == NULL)
		return -ENOMEM;
	memset(call, 0, sizeof(*call));
	call->data[0] = (uint8_t)(0xa0 | method_len);
	memcpy(call->data + 1, method, method_len);
	if (params.len > 0)
		memcpy(call->data + head, params.p, params.len);
	else
		call->data[head] = 0x90; /* [] */
	call->len = head + (params.len > 0 ? params.len : 1);
	call->client = cl;
	call->trace = cl->trace;
	call->cb = cb;
	call->ctx = ctx;
	call->flags = (uint16_t)flags;
	call->wake.expired_cb = call_deadline_cb;
	call->begun_ns = mono_ns();
	call->limit_ns = call->begun_ns + timeout_ms * MS;
	call->last_ns =
	    flags & CLIENT_READ ? call->limit_ns : last_send_ns(call, 0);
	leader_note_call(cl, method, flags);
	/* Without calls, the event loop may have paused since the last ping. */
	if (cl->pending == 0 && cl->conns[cl->current].ping_msgid != 0)
		conn_ping(&cl->conns[cl->current]);
	set->deadline_users++;
	cl->pending++;
	call_queue(call);
	return 0;
}
