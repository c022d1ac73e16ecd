/*
 * serve_reads.c - answer the reads that are ready, within the time of a turn.
 *
 * While there is time, reads are served in their order of arrival.  The others
 * wait in a fair queue, see overload.h.
 */
#include <sys/param.h>

#include "raftd/host/dispatch/dispatch.h"
#include "raftd/host/dispatch/key_limits.h"
#include "raftd/host/dispatch/method.h"
#include "raftd/host/dispatch/overload.h"
#include "raftd/host/records/reads/log_scans.h"
#include "raftd/host/replicate/replicate.h"
#include "raftd/host/requests/guards.h"
#include "raftd/host/requests/requests.h"

/*
 * Maximum number of records and changes that all queries together read in one
 * turn.  These reads take a few ms in total.  Long polls have a separate limit
 * of the same size.
 */
#define TURN_READS_MAX (1u << 15)
/*
 * Longest time for the reads of one turn.  Other messages wait for up to two
 * turns, and a delay of 25 ms would make the links count as slow.
 */
#define TURN_NS_MAX (4 * MS_NS)
/* Unread answers of a gateway, see is_gateway_slow(). */
#define UNREAD_BYTES_MAX (2u << 20)
/* A turn looks at only this many queued reads of such gateways. */
#define SKIPS_MAX 8
/* The assumed time for the first read of a connection. */
#define FIRST_KEY_NS 10000
#define FIRST_SCAN_NS 100000

/* The progress of apply_reads(). */
struct pass {
	uint64_t now_ns, until_ns; /* 0 before the first read */
	unsigned skips;		   /* since the last answer */
	bool has_unfinished, has_outdated;
};

/*
 * Return true if the result of a read is still valid.  Return false if the read
 * relied on a leader lease that has since expired.  In that case, move the
 * request to WAITING, so that it is confirmed without a lease.
 */
static bool
confirm_read(struct host *h, struct request *r)
{
	if (r->leased && !core_has_lease(h)) {
		r->leased = false;
		request_move(h, r, REQUEST_WAITING);
		return false;
	}
	if (r->kind == REQUEST_QUERY && r->asked_ns > h->dispatch.fresh_ns)
		h->dispatch.fresh_ns = r->asked_ns;
	return true;
}

static uint64_t get_cost(struct host *, const struct request *);

static void
begin_scan(struct host *h, struct request *r)
{
	struct fair_queue *q = scans_begin(h, r);

	if (q != NULL)
		(void)overload_enqueue(
		    h, q, r, overload_get_reader(h, r, false), get_cost(h, r));
}

/* Answer a read.  Return false if the read must continue in the next turn. */
static bool
serve_read(struct host *h, struct request *r)
{
	struct wire_error err = {0};
	struct mp_buf *reply = answer_begin(h);
	enum wire_status status = WIRE_OK;

	if (overload_drop_orphan(h, r) || guards_refuse(h, r))
		return true;
	/* A scan sees the state as it was when the scan began, however long it
	 * runs. */
	if (r->own == NULL && scans_is_query(h, r)) {
		if (confirm_read(h, r))
			begin_scan(h, r);
		return true;
	}
	if (r->own != NULL && r->is_limited && r->own->put_limited != NULL)
		r->own->put_limited(h, reply);
	else if (r->own != NULL)
		r->own->put(h, reply);
	else
		status =
		    h->ops->query(h->fsm, r->method, r->params, reply, &err);
	if (status == WIRE_NOT_APPLIED)
		return false;
	if (!confirm_read(h, r))
		return true;
	/* Reading one key hardly takes longer than reading the clock. */
	if (r->own == NULL && !mp_span_eq(r->method, "get"))
		r->executed_ns = h->env.clock(h->env.ctx);
	if (status == WIRE_OK)
		answer_ok(h, r);
	else
		answer_failed(h, r, &err);
	return true;
}

void
reads_prepare(struct host *h)
{
	if (h->ops->keys == NULL)
		return;
	h->ops->keys->allow(h->fsm, TURN_READS_MAX);
	h->ops->keys->set_query_time(h->fsm, replicated_now(h));
}

/*
 * Return true if a peer forwarded this read, and too much data is already
 * queued for that peer.  The caller then delays the answer, which could be
 * large.
 */
static bool
is_peer_slow(const struct host *h, const struct request *r)
{
	const struct host_env *env = &h->env;
	size_t backlog =
	    r->client == 0 ? env->peer_backlog(env->ctx, r->peer) : 0;

	return backlog > HOST_BACKLOG_MAX && backlog != SIZE_MAX;
}

/*
 * Return true if a gateway sent this read, and has many unread answers.  The
 * caller then delays the answer.  Otherwise the server would close the
 * connection, which several clients of the gateway share.  The gateway can
 * also cancel a read that waits, but must convert every answer.
 */
static bool
is_gateway_slow(const struct host *h, const struct request *r)
{
	const struct host_env *env = &h->env;
	const uint64_t max = h->opt.client_output_max;

	return (r->is_gateway || r->is_server) && r->client != 0 && max != 0 &&
	       env->client_backlog != NULL &&
	       env->client_backlog(env->ctx, r->client) >
		   MIN(max / 4, UNREAD_BYTES_MAX);
}

/* Return true for a `get`, and for a `list` whose range is a single key. */
static bool
reads_one_key(const struct request *r)
{
	struct mp_cur cur = mp_cur_span(r->params);
	struct mp_span from, to;
	struct mp_map opts;
	uint32_t count;

	if (!mp_span_eq(r->method, "list"))
		return mp_span_eq(r->method, "get");
	return mp_read_array(&cur, &count) == 0 && count > 1 &&
	       mp_skip(&cur) == 0 && mp_read_mapping(&cur, &opts) == 0 &&
	       mp_get_bytes(&opts, "from", &from, SIZE_MAX) == 0 &&
	       mp_get_bytes(&opts, "to", &to, SIZE_MAX) == 0 &&
	       limits_is_one_key(from, to);
}

/* ---- the cost of a read -------------------------------------------------- */

static struct read_times *
get_times(struct host *h, const struct request *r)
{
	const uint64_t sender = r->client + r->peer;
	struct read_times *t =
	    &h->dispatch.read_times[sender % READ_TIMES_MAX][reads_one_key(r)];

	if (t->sender != sender)
		*t = (struct read_times){.sender = sender};
	return t;
}

/*
 * Expect a read to take as long as the last ones of its connection.  Use the
 * shorter of two times, because the process may have been interrupted.
 */
static uint64_t
get_cost(struct host *h, const struct request *r)
{
	const struct read_times *t = get_times(h, r);

	if (t->last_ns == 0)
		return reads_one_key(r) ? FIRST_KEY_NS : FIRST_SCAN_NS;
	return t->previous_ns != 0 ? MIN(t->last_ns, t->previous_ns)
				   : t->last_ns;
}

static void
serve_timed(struct host *h, struct request *r, struct pass *p)
{
	struct read_times *t = get_times(h, r);
	const uint64_t client = r->client;
	uint64_t begun_ns = p->now_ns;

	if (p->until_ns == 0) {
		begun_ns = h->env.clock(h->env.ctx);
		p->until_ns =
		    begun_ns + MIN(dispatch_budget_ns(h), TURN_NS_MAX);
	}
	r->executed_ns = begun_ns;
	if (!serve_read(h, r) && !p->has_unfinished) {
		p->has_unfinished = true;
		h->dispatch.unfinished_read = r->id;
	}
	p->now_ns = h->env.clock(h->env.ctx);
	t->previous_ns = t->last_ns;
	t->last_ns = (uint32_t)MIN(p->now_ns - begun_ns + 1, UINT32_MAX);
	host_charge_read(h, client, p->now_ns - begun_ns);
}

/* ---- the order of reads -------------------------------------------------- */

static bool
can_serve(const struct host *h, const struct request *r)
{
	return r->index <= h->applied && !is_peer_slow(h, r) &&
	       !is_gateway_slow(h, r) &&
	       (r->own != NULL || !host_has_paused_entry(h));
}

static struct fair_sender
get_sender(const struct host *h, const struct request *r)
{
	return overload_get_reader(h, r, reads_one_key(r));
}

static void
queue_read(struct host *h, struct request *r)
{
	(void)overload_enqueue(
	    h, &h->requests.reads, r, get_sender(h, r), get_cost(h, r));
}

static void
serve_or_queue(struct host *h, struct request *r, struct pass *p)
{
	struct fair_queue *q = &h->requests.reads;

	if (r->queued_ns == 0)
		r->queued_ns = h->requests.done_ns;
	/* The server's own methods, such as `status`, never wait.  An
	 * unfinished read continues first, because the state machine stores the
	 * progress of only a few reads. */
	if (r->own != NULL)
		(void)serve_read(h, r);
	else if (r->id == h->dispatch.unfinished_read ||
		 (q->root == NULL && p->now_ns <= p->until_ns &&
		     !p->has_unfinished))
		serve_timed(h, r, p);
	else
		queue_read(h, r);
}

static void
serve_next(struct host *h, struct fair_queue *q, struct pass *p)
{
	struct request_queue *ready = &h->requests.queue[REQUEST_READY];
	struct request *r = fair_take(q);
	const struct fair_sender sender = get_sender(h, r);

	/* Reads that stay unanswered keep this order for the next turn. */
	TAILQ_REMOVE(ready, r, link);
	TAILQ_INSERT_TAIL(ready, r, link);
	p->skips = is_gateway_slow(h, r) ? p->skips + 1 : 0;
	if (!dispatch_check_age(h, r))
		p->has_outdated = true;
	else if (can_serve(h, r))
		serve_timed(h, r, p);
	r = fair_first_of(q, sender);
	/* The reads of a slow gateway must not pass any others. */
	if (r != NULL)
		fair_set_cost(r->place,
		    p->skips > 0 ? dispatch_budget_ns(h) : get_cost(h, r));
}

/* Give free slots to the waiting scans.  Return true if more can begin. */
static bool
serve_waiting_scans(struct host *h, bool is_old, struct pass *p)
{
	struct fair_queue *q;
	bool has_more;

	while ((q = scans_get_due(h, is_old)) != NULL &&
	       p->now_ns <= p->until_ns && p->skips < SKIPS_MAX)
		serve_next(h, q, p);
	has_more = q != NULL && p->skips < SKIPS_MAX;
	p->skips = 0;
	return has_more;
}

bool
apply_reads(struct host *h)
{
	struct fair_queue *q = &h->requests.reads;
	struct request *r, *next;
	struct pass p = {0};
	bool has_more = false;

	reads_prepare(h);
	if (!host_has_paused_entry(h)) {
		has_more |= serve_waiting_scans(h, false, &p);
		has_more |= serve_waiting_scans(h, true, &p);
	}
	for (r = overload_first_unqueued(h); r != NULL; r = next) {
		next = TAILQ_NEXT(r, link);
		if (r->place == NULL && can_serve(h, r))
			serve_or_queue(h, r, &p);
	}
	if (host_has_paused_entry(h))
		return false;
	while (q->root != NULL && p.now_ns <= p.until_ns && p.skips < SKIPS_MAX)
		serve_next(h, q, &p);
	has_more |= p.has_unfinished || p.has_outdated ||
		    (q->root != NULL && p.skips < SKIPS_MAX);
	/* In the queue, they can be cancelled, and cause WIRE_WAITING. */
	for (r = overload_first_unqueued(h); r != NULL; r = next) {
		next = TAILQ_NEXT(r, link);
		if (r->place == NULL && r->own == NULL &&
		    r->index <= h->applied && is_gateway_slow(h, r))
			queue_read(h, r);
	}
	return has_more;
}
