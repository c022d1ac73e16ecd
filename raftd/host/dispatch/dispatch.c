/*
 * dispatch.c - accept requests, propose or forward them, and check their
 * timeouts.
 */
#include <assert.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/lib/records/registry.h"
#include "raftctl/lib/wire/guard.h"
#include "raftd/fsm/args.h"
#include "raftd/host/disk/disk_pressure.h"
#include "raftd/host/disk/store_limit.h"
#include "raftd/host/dispatch/common_options.h"
#include "raftd/host/dispatch/dispatch.h"
#include "raftd/host/dispatch/group_removal.h"
#include "raftd/host/dispatch/key_limits.h"
#include "raftd/host/dispatch/method.h"
#include "raftd/host/dispatch/overload.h"
#include "raftd/host/dispatch/parked_commands.h"
#include "raftd/host/dispatch/repeated_fields.h"
#include "raftd/host/group/group.h"
#include "raftd/host/log/log.h"
#include "raftd/host/members/group_members.h"
#include "raftd/host/records/copies/copy_forward.h"
#include "raftd/host/records/fetch_entries.h"
#include "raftd/host/records/records.h"
#include "raftd/host/replicate/replicate.h"
#include "raftd/host/report/report.h"
#include "raftd/host/requests/guards.h"
#include "raftd/host/requests/request_trace.h"
#include "raftd/host/requests/requests.h"

#define WATCH_WAIT_DEFAULT_MS 1000
#define WATCH_WAIT_MAX_MS (60u * 1000)
/*
 * Delay before the next attempt after a server has replied that it is not the
 * leader.
 */
#define RETRY_NS (5u * 1000 * 1000)

/* ---- arrival ----------------------------------------------------------- */

static bool
set_kind(struct request *r, const struct fsm_method *m)
{
	static const enum request_kind kind[] = {
	    [FSM_COMMAND] = REQUEST_COMMAND,
	    [FSM_QUERY] = REQUEST_QUERY,
	    [FSM_WATCH] = REQUEST_WATCH,
	    [FSM_WAIT] = REQUEST_AWAIT,
	};

	if (m == NULL)
		return false;
	if (m->kind != FSM_NO_METHOD) {
		r->kind = kind[m->kind];
		return true;
	}
	r->own = method_own(m);
	if (r->own == NULL || r->own->kind == REQUEST_CONNECTION)
		return false;
	r->kind = r->own->kind;
	return true;
}

/*
 * Apply the options `read` and `max_stale` of a query.  Return NULL on success,
 * or an error text.
 */
static const char *
set_read_mode(struct request *r, const struct common_options *o)
{
	const struct mp_span mode = (o->given & COMMON_READ) != 0
					? o->read
					: mp_span("linearizable", 12);

	if (!o->is_array)
		return "the parameters must be an array";
	if ((o->invalid & (COMMON_READ | COMMON_MAX_STALE)) != 0)
		return "invalid options: 'read' must be a string, and "
		       "'max_stale' a number of milliseconds";
	if (mp_span_eq(mode, "stale"))
		r->kind = REQUEST_STALE;
	else if (mp_span_eq(mode, "lease"))
		r->leased = true;
	else if (!mp_span_eq(mode, "linearizable"))
		return "invalid option 'read': expected linearizable, lease or "
		       "stale";
	if ((o->given & COMMON_MAX_STALE) == 0)
		return NULL;
	if (r->kind != REQUEST_STALE)
		return "the option 'max_stale' requires the option 'read' to "
		       "be 'stale'";
	/* Do not check the age of the data here: h->now is the time of the last
	 * turn, which may have been long ago.  The turn that serves the read
	 * checks the age. */
	r->is_bounded = true;
	r->max_stale_ms = o->max_stale_ms;
	return NULL;
}

/*
 * Check that the sender may change the records that are reserved for the
 * cluster.  A peer may change them, because the requests that it forwards
 * include its own internal requests.
 */
static enum wire_status
check_writer(
    const struct request *r, const struct fsm_traits *t, struct wire_error *err)
{
	enum fsm_writer sender = r->is_server || r->client == 0
				     ? FSM_WRITER_SERVER
				 : r->is_gateway ? FSM_WRITER_GATEWAY
						 : FSM_WRITER_CLIENT;

	if (t->writer <= sender)
		return WIRE_OK;
	if (t->names_auth && t->writer != FSM_WRITER_NONE)
		return kvargs_fail(err, WIRE_DENIED,
		    "the key '" REGISTRY_AUTH "' contains password hashes, and "
		    "only the server can use it: see raftkit-etcd-auth(7)");
	return kvargs_fail(err, WIRE_DENIED,
	    "keys that begin with " REGISTRY_OURS
	    " are reserved for the cluster: "
	    "use 'raftctl group' to change a group, or 'raftctl topic' to "
	    "change a topic");
}

/* Check a request against the limits of this server, and set its traits. */
static enum wire_status
check_params(struct host *h, struct request *r, struct fsm_traits *t,
    struct wire_error *err)
{
	const struct fsm_command c = {.method = r->method, .params = r->params};
	struct limits limits = {
	    .host = h, .has_batch = limits_is_batch(r->method), .err = err};
	const struct fsm_report report = {limits_check_touch, &limits};
	enum wire_status st = h->ops->accept(&c, t, &report, err);

	if (st == WIRE_OK)
		st = limits_check_request(&limits, r, t);
	if (st == WIRE_OK)
		st = fields_check_unique(r->params, err);
	if (st == WIRE_OK)
		st = check_writer(r, t, err);
	r->touches = limits.touches;
	r->has_range = limits.has_range;
	return st;
}

static enum wire_status
check_command(struct host *h, struct request *r, const struct common_options *o,
    struct wire_error *err)
{
	struct fsm_traits t;
	enum wire_status st = check_params(h, r, &t, err);

	if (st != WIRE_OK)
		return st;
	r->grows = t.grows;
	r->is_fence = t.is_fence;
	r->wait_ms =
	    (uint32_t)(t.wait_ms < PARK_MS_MAX ? t.wait_ms : PARK_MS_MAX);
	r->names_auth = t.names_auth;
	st = level_check_command(h, t.level, err);
	if (st == WIRE_OK && r->has_rules && r->names_session &&
	    o->since == UINT64_MAX)
		st = shares_take_id(h, r, o->session, err);
	return st != WIRE_OK ? st : shares_take_grant(h, r, err);
}

/* Return true if REGISTRY_OURS occurs anywhere in the bytes. */
static bool
mentions_ours(struct mp_span s)
{
	const uint8_t *end = s.p + s.len, *p = s.p;

	for (; (p = memchr(p, REGISTRY_OURS[0], (size_t)(end - p))) != NULL;
	     p++)
		if (registry_is_ours(mp_span(p, (size_t)(end - p))))
			return true;
	return false;
}

static enum wire_status
check_request(struct host *h, struct request *r, const struct fsm_method *m,
    const struct common_options *o, struct wire_error *err)
{
	struct fsm_traits t;
	enum wire_status st;
	const char *why;

	if (r->guard.len > 0 && h->ops->guards == NULL)
		return kvargs_fail(
		    err, WIRE_USAGE, "%s accepts no guards", h->ops->noun);
	if (r->kind == REQUEST_COMMAND)
		return check_command(h, r, o, err);
	why = r->kind == REQUEST_QUERY ? set_read_mode(r, o) : NULL;
	if (why != NULL)
		return kvargs_fail(err, WIRE_USAGE, "%s", why);
	if (mp_span_eq(r->method, "txn.read"))
		return check_params(h, r, &t, err);
	/* A read is parsed when it is served.  Most need no earlier check. */
	if (!mentions_ours(r->params))
		return WIRE_OK;
	st = method_accept(h->ops, m, r->params, &t, NULL, err);
	return st != WIRE_OK ? st : check_writer(r, &t, err);
}

/* Return true if the applied state was up to date less than `ms` ago. */
static bool
is_fresh(const struct host *h, uint64_t ms)
{
	return h->dispatch.fresh_ns != 0 &&
	       (h->now.mono_ns - h->dispatch.fresh_ns) / MS_NS < ms;
}

/*
 * Begin a long poll.  The option `wait` limits how long the poll waits for an
 * event.  Refuse it if the state is older than the option `max_stale`.
 */
static void
start_long_poll(
    struct host *h, struct request *r, const struct common_options *o)
{
	uint64_t wait_ms =
	    (o->given & COMMON_WAIT) != 0 ? o->wait_ms : WATCH_WAIT_DEFAULT_MS;
	int error;

	if ((o->given & COMMON_MAX_STALE) != 0 &&
	    !is_fresh(h, o->max_stale_ms)) {
		answer_error(
		    h, r, WIRE_BUSY, "this replica may be out of date");
		return;
	}
	if (wait_ms > WATCH_WAIT_MAX_MS)
		wait_ms = WATCH_WAIT_MAX_MS;
	r->until_ns = h->now.mono_ns + wait_ms * 1000000;
	error = polls_add(h->requests.polls, r, host_client_user(h, r->client));
	if (error < 0) {
		answer_error(h, r, WIRE_BUSY, "%s",
		    error == -EBUSY ? "too many long polls" : "out of memory");
		return;
	}
	if (r->kind == REQUEST_AWAIT) {
		request_move(h, r, REQUEST_AWAITING);
	} else {
		r->since = UINT64_MAX;
		request_move(h, r, REQUEST_WATCHING);
	}
	polls_set_due(h->requests.polls, r, 0);
}

/*
 * Copy the method and parameters (`call`) to a blob.  Leave room for a record
 * header in front of the copy.
 */
static int
copy_call(struct host *h, struct request *r, struct mp_span call)
{
	struct blob **arena = r->kind == REQUEST_COMMAND && r->guard.len == 0
				  ? &h->log.arena
				  : &h->log.scratch;
	size_t room = record_size((uint32_t)call.len), offset = 0;
	struct blob *b;
	uint8_t *copy;

	/* A long poll gets its own blob, because it would keep a shared
	 * arena in memory for a long time. */
	if (r->kind == REQUEST_WATCH || r->kind == REQUEST_AWAIT)
		r->blob = b = blob_new(room);
	else
		b = arena_reserve(arena, room, &offset);
	if (b == NULL)
		return -1;
	r->offset = (uint32_t)(offset + RECORD_HEADER_LEN);
	copy = b->data + r->offset;
	memcpy(copy, call.p, call.len);
	b->len = offset + room;
	if (r->blob == NULL)
		r->blob = blob_ref(b);
	r->method.p = copy + (r->method.p - call.p);
	r->params.p = copy + (r->params.p - call.p);
	r->guard.p = r->params.p + r->params.len;
	return 0;
}

/* Return true if the option `group` names this group or is missing. */
static bool
is_for_group(const struct host *h, const struct common_options *o)
{
	return (o->given & COMMON_GROUP) != 0
		   ? o->group == h->group_id
		   : (o->invalid & COMMON_GROUP) == 0;
}

static void
refuse_method(struct host *h, struct request *r)
{
	const int len = (int)(r->method.len < 64 ? r->method.len : 64);
	const char *name = (const char *)r->method.p;
	struct wire_error err;

	if (h->ops->keys != NULL)
		(void)wire_fail(&err, WIRE_METHOD, WIRE_REASON_UNKNOWN,
		    "no method '%.*s'", len, name);
	else
		(void)wire_fail(&err, WIRE_METHOD, WIRE_REASON_OTHER_KIND,
		    "no method '%.*s': this is %s, without keys", len, name,
		    h->ops->noun);
	answer_failed(h, r, &err);
}

/* Without group 1, an administrator can read the data, and move the group. */
static bool
needs_current_replica(const struct request *r)
{
	if (r->kind == REQUEST_STALE)
		return r->is_bounded;
	return r->kind != REQUEST_LOCAL && r->kind != REQUEST_LEADER &&
	       r->kind != REQUEST_CHANGE && r->kind != REQUEST_REMOVAL;
}

void
dispatch_call(struct host *h, struct request *r, struct mp_span call)
{
	const struct fsm_method *m = method_find(h->ops, r->method);
	struct wire_error err = {0};
	struct common_options options;

	r->arrived_ns = h->now.mono_ns;
	r->len = (uint32_t)call.len;
	r->guard = guard_of_call(call, r->params);
	if (!set_kind(r, m)) {
		refuse_method(h, r);
		return;
	}
	common_options_read(r->params, &options);
	r->names_session = (options.given & COMMON_SESSION) != 0;
	if (!is_for_group(h, &options)) {
		answer_error(h, r, WIRE_USAGE,
		    "no such group: this address serves only group %u",
		    h->group_id);
		return;
	}
	if (group_get_refusal(h) != NULL &&
	    (r->own == NULL || !r->own->always)) {
		answer_error(h, r, WIRE_STOPPING, "%s", group_get_refusal(h));
		return;
	}
	err.status = check_request(h, r, m, &options, &err);
	if (err.status != WIRE_OK) {
		answer_failed(h, r, &err);
		return;
	}
	if (group_is_tentative(h) && needs_current_replica(r)) {
		answer_error(h, r, WIRE_STOPPING, GROUP_TENTATIVE_TEXT);
		return;
	}
	if (r->own != NULL && guards_refuse(h, r))
		return;
	/* An empty server would report that no key exists. */
	if (r->kind == REQUEST_STALE && !r->is_server && group_is_empty(h))
		r->kind = REQUEST_QUERY;
	if (copy_call(h, r, call) < 0) {
		answer_error(h, r, WIRE_BUSY, "out of memory");
		return;
	}
	if (r->own != NULL && r->own->begin != NULL)
		r->own->begin(h, r);
	else if (r->kind == REQUEST_WATCH || r->kind == REQUEST_AWAIT)
		start_long_poll(h, r, &options);
	else if (r->kind == REQUEST_LOCAL || r->kind == REQUEST_STALE)
		/* index 0: wait for no entry */
		request_move(h, r, REQUEST_READY);
	else if (r->kind == REQUEST_COMMAND)
		overload_add_write(h, r);
	else
		request_move(h, r, REQUEST_WAITING);
}

/* ---- the turn ---------------------------------------------------------- */

/* Return the call as a request GUARD_METHOD, in h->requests.reply. */
static struct mp_span
wrap_guarded(struct host *h, struct mp_span call)
{
	struct mp_buf *b = answer_begin(h);

	mp_put_str(b, GUARD_METHOD);
	mp_put_array(b, 3);
	mp_put_raw(b, call.p, call.len);
	return mp_span(b->data, b->failed ? 0 : b->len);
}

static void
forward_request(struct host *h, struct request *r, uint64_t leader)
{
	struct forward f = {.group = h->group_id,
	    .nonce = h->nonce,
	    .id = r->id,
	    .call = mp_span(r->blob->data + r->offset, r->len),
	    .explains = r->explains};
	const bool is_repeated = r->sent_to != RAFT_NONE;

	if (r->guard.len > 0)
		f.call = wrap_guarded(h, f.call);
	if (request_is_traced(r))
		f.trace = trace_forward(h, r);
	mp_buf_reset(&h->wire);
	forward_put(&h->wire, &f);
	if (h->wire.failed || f.call.len == 0)
		return;
	host_send_wire(h, leader);
	r->sent_to = leader;
	r->until_ns = 0;
	explain_request_started(h, r);
	request_move(h, r, REQUEST_FORWARDED);
	parked_note_forward(h, r, is_repeated);
}

/*
 * Return true if a follower serves this linearizable read itself.  It always
 * does for a stale read whose data was too old, so that later ones are fresh.
 * Below the floor, its state has old rules, so it leaves reads to the leader.
 */
static bool
is_local_read(const struct host *h, const struct request *r)
{
	return r->kind == REQUEST_QUERY && !host_is_below_floor(h) &&
	       (r->is_bounded || h->opt.follower_reads == FOLLOWER_READS_LOCAL);
}

static bool
has_local_read(const struct host *h)
{
	const struct request *r;

	TAILQ_FOREACH (r, &h->requests.queue[REQUEST_WAITING], link) {
		if (is_local_read(h, r))
			return true;
	}
	return false;
}

static void
forward_waiting(struct host *h)
{
	struct request *r, *tmp;

	TAILQ_FOREACH_SAFE (r, &h->requests.queue[REQUEST_WAITING], link, tmp) {
		/* Do not forward reads if this follower is configured to serve
		 * them.  Forward them anyway if it may get no new entries. */
		if (r->retry_ns > h->now.mono_ns ||
		    (is_local_read(h, r) && !pressure_forwards_reads(h) &&
			!r->is_for_leader))
			continue;
		if (r->client == 0) {
			/* Forward a request only once.  Otherwise two servers
			 * that regard each other as leader would send it back
			 * and forth. */
			answer_error(h, r, WIRE_NO_LEADER,
			    "this server is not the leader");
			continue;
		}
		/* The gateway must read its users even to forward writes.  All
		 * transactions are forwarded, whether they write or not. */
		if (r->kind == REQUEST_QUERY && !r->is_server &&
		    h->opt.follower_reads == FOLLOWER_READS_REFUSE &&
		    !mp_span_eq(r->method, "txn.read")) {
			answer_error(h, r, WIRE_NO_LEADER,
			    "this server serves reads only while it is the "
			    "leader");
			continue;
		}
		if (h->env.peer_backlog(h->env.ctx, h->st.leader) >
		    HOST_BACKLOG_MAX)
			return;
		forward_request(h, r, h->st.leader);
	}
}

/*
 * Refuse writes, because fewer than min_insync voters are in sync.  Accept
 * fences, because consumers need them to go on reading.
 */
static void
refuse_writes(struct host *h)
{
	struct request *r, *tmp;

	TAILQ_FOREACH_SAFE (r, &h->requests.queue[REQUEST_WAITING], link, tmp)
		if (r->kind == REQUEST_COMMAND && !r->is_fence)
			answer_error(h, r, WIRE_BUSY,
			    "writes are refused, because fewer than %llu "
			    "voters are in sync (setting min-insync)",
			    (unsigned long long)h->opt.min_insync);
}

static void
refuse_full(struct host *h)
{
	struct request *r, *tmp;

	TAILQ_FOREACH_SAFE (r, &h->requests.queue[REQUEST_WAITING], link, tmp)
		if (r->kind == REQUEST_COMMAND && !retain_makes_room(h, r))
			answer_error(h, r, WIRE_NOSPACE, "%s",
			    h->log.space.is_short
				? "the leader's disk is full"
				: "the disks of a majority are full");
}

/*
 * Return true if writes must wait until group 1 has stored the first report.
 * Data proves that this has happened, even if this server's group 1 lags.  The
 * successor of a removed group begins with a revision other than 0.
 */
static bool
awaits_first_report(const struct host *h)
{
	if (!h->group.notice.is_young)
		return false;
	return h->opt.former_rev != 0 && h->ops->keys != NULL
		   ? h->ops->used(h->fsm) == 0
		   : h->ops->rev(h->fsm) == 0;
}

/* Group 1 needs a moment, so the requests to a new leader wait at first. */
static bool
has_waited_for_first_group(const struct host *h)
{
	return h->members.leads_ns != 0 &&
	       h->now.mono_ns - h->members.leads_ns >= h->opt.election_ns;
}

static void
refuse_unreported(struct host *h)
{
	struct request *r, *tmp;

	TAILQ_FOREACH_SAFE (r, &h->requests.queue[REQUEST_WAITING], link, tmp)
		if (r->kind == REQUEST_COMMAND)
			answer_error(h, r, WIRE_BUSY,
			    "this new group accepts no write until a leader of "
			    "group 1 has stored its members");
}

static void
refuse_below_floor(struct host *h, const char *why)
{
	struct request *r, *tmp;

	TAILQ_FOREACH_SAFE (r, &h->requests.queue[REQUEST_WAITING], link, tmp)
		if (r->kind == REQUEST_COMMAND || r->kind == REQUEST_QUERY)
			answer_error(h, r, WIRE_BUSY, "%s", why);
}

/*
 * Propose the waiting writes, or wait for more.  Waiting reads are counted as
 * if they were writes, so a batch may be proposed slightly early.
 */
static void
gather_or_propose(struct host *h)
{
	unsigned waiting = h->requests.queued[REQUEST_WAITING];

	if (waiting == 0)
		return;
	h->dispatch.is_gathering = !gather_is_complete(&h->dispatch.gather,
	    waiting, h->requests.queued[REQUEST_PENDING], h->now.mono_ns);
	if (!h->dispatch.is_gathering) {
		core_propose_waiting(h);
		h->requests.explain.gather_ns = 0;
	} else if (h->requests.explain.gather_ns == 0)
		h->requests.explain.gather_ns = h->now.mono_ns;
}

static void
process_as_leader(struct host *h)
{
	struct request *r, *tmp;
	enum write_gate gate;

	TAILQ_FOREACH_SAFE (r, &h->requests.queue[REQUEST_WAITING], link, tmp) {
		if (r->kind == REQUEST_LEADER) {
			r->index = 0;
			request_move(h, r, REQUEST_READY);
		} else if (r->kind == REQUEST_REMOVAL) {
			removal_propose(h);
		}
	}
	if (host_is_below_floor(h)) {
		if (level_awaits_first_group(h) &&
		    has_waited_for_first_group(h))
			refuse_below_floor(h, LEVEL_AWAITS_TEXT);
		return;
	}
	if (awaits_first_report(h)) {
		if (has_waited_for_first_group(h))
			refuse_unreported(h);
		core_start_reads(h);
		return;
	}
	if (!members_enough_in_sync(h))
		refuse_writes(h);
	gate = pressure_write_gate(h);
	if (gate == GATE_CLOSED && !retain_awaits_write(h)) {
		refuse_full(h);
		core_propose_waiting(h); /* the commands that make room */
	}
	store_limit_refuse_writes(h);
	if (gate == GATE_OPEN && host_can_submit(h) &&
	    h->log.bytes_out < JOB_BYTES_MAX && !copy_delays_writes(h))
		gather_or_propose(h);
	core_start_reads(h);
	if (h->dispatch.is_gathering)
		return;
	/* The core refuses writes while too many bytes are uncommitted.  Answer
	 * the refused writes with an error. */
	TAILQ_FOREACH_SAFE (r, &h->requests.queue[REQUEST_WAITING], link, tmp) {
		raft_status(h->raft, &h->st);
		if (h->st.role != RAFT_LEADER ||
		    h->st.uncommitted_bytes + record_size(r->len) <=
			h->opt.uncommitted_bytes_max)
			return;
		if (r->kind == REQUEST_COMMAND)
			answer_error(h, r, WIRE_BUSY,
			    "too many writes are waiting for a majority "
			    "(setting uncommitted)");
	}
}

/*
 * Refuse waiting requests if there is no leader.
 *
 * Requests wait up to two election timeouts for an election to finish.  If
 * there is still no leader after that time, there is no quorum.  The client
 * then gets an error, and knows that the request was not executed.  If the
 * request timed out instead, its outcome would be unknown to the client.
 */
static void
refuse_waiting(struct host *h)
{
	bool hopeless = h->now.mono_ns - h->requests.leader_seen_ns >
			2 * h->opt.election_ns;
	struct request *r, *tmp;

	TAILQ_FOREACH_SAFE (r, &h->requests.queue[REQUEST_WAITING], link, tmp) {
		if (r->client == 0)
			answer_error(h, r, WIRE_NO_LEADER,
			    "this server is not the leader");
		else if (h->removed)
			answer_error(h, r, WIRE_NO_LEADER,
			    "this server was removed from the cluster");
		else if (hopeless)
			answer_error(h, r, WIRE_NO_LEADER, "%s",
			    group_explain_no_leader(h));
	}
}

/*
 * Return true if a command has a session.  Resending such a command is safe,
 * because the state machine detects duplicates.
 */
static bool
has_session(const struct request *r)
{
	return r->client != 0 && r->kind == REQUEST_COMMAND && r->names_session;
}

/*
 * Return true if the request changes state, so that resending it could repeat
 * the change.
 */
static bool
changes_state(const struct request *r)
{
	return r->kind == REQUEST_COMMAND || r->kind == REQUEST_CHANGE ||
	       r->kind == REQUEST_TRANSFER;
}

static bool
may_repeat(const struct request *r)
{
	return !changes_state(r) || has_session(r);
}

static void
requeue_forwarded(struct host *h, struct request *r)
{
	if (request_is_traced(r))
		trace_forward_failed(h, r);
	request_move(h, r, REQUEST_WAITING);
}

/*
 * Handle forwarded requests after the leader has changed.  The old leader might
 * never answer, for example if it is paused or its messages are lost.
 *
 * Requests that are safe to repeat are sent again.  Other commands fail if no
 * answer arrives within an election timeout.  A server that has transferred its
 * leadership answers within that time.
 */
static void
retry_forwarded(struct host *h)
{
	struct request *r, *tmp;

	h->dispatch.last_leader = h->st.leader;
	TAILQ_FOREACH_SAFE (
	    r, &h->requests.queue[REQUEST_FORWARDED], link, tmp) {
		if (r->sent_to == h->dispatch.last_leader || !may_repeat(r)) {
			r->until_ns = r->sent_to != h->dispatch.last_leader &&
					      r->kind == REQUEST_COMMAND
					  ? h->now.mono_ns + h->opt.election_ns
					  : 0;
			continue;
		}
		r->maybe_applied = r->kind == REQUEST_COMMAND;
		requeue_forwarded(h, r);
	}
}

/*
 * h->dispatch.fresh_ns is the last time at which the applied state was known to
 * be up to date.  Serving a linearizable read updates it.
 */
bool
dispatch_check_age(struct host *h, struct request *r)
{
	if (r->kind != REQUEST_STALE || !r->is_bounded || request_is_begun(r) ||
	    is_fresh(h, r->max_stale_ms))
		return true;
	r->kind = REQUEST_QUERY;
	request_move(h, r, REQUEST_WAITING);
	return false;
}

/* A queued read is checked when it gets its turn. */
static void
check_ages(struct host *h)
{
	struct request *r, *next;

	for (r = overload_first_unqueued(h); r != NULL; r = next) {
		next = TAILQ_NEXT(r, link);
		(void)dispatch_check_age(h, r);
	}
}

void
dispatch_turn(struct host *h)
{
	bool leads = h->st.role == RAFT_LEADER;

	removal_answer_requests(h);
	overload_begin_writes(h);
	check_ages(h);
	parked_turn(h);
	h->dispatch.is_gathering = false;
	if (leads ||
	    (h->st.leader != RAFT_NONE && host_is_linked(h, h->st.leader)))
		h->requests.leader_seen_ns = h->now.mono_ns;
	if (h->st.leader != RAFT_NONE &&
	    h->st.leader != h->dispatch.last_leader)
		retry_forwarded(h);
	if (!leads || TAILQ_EMPTY(&h->requests.queue[REQUEST_WAITING]))
		h->requests.explain.gather_ns = 0;
	if (h->broken || TAILQ_EMPTY(&h->requests.queue[REQUEST_WAITING]))
		return;
	if (leads) {
		process_as_leader(h);
		return;
	}
	if (h->requests.leader_seen_ns != h->now.mono_ns || h->removed) {
		refuse_waiting(h);
		return;
	}
	if (level_has_low_leader(h))
		refuse_below_floor(h, LEVEL_LOW_LEADER_TEXT);
	forward_waiting(h);
	if (has_local_read(h))
		core_start_reads(h);
}

void
dispatch_peer_lost(struct host *h, uint64_t peer)
{
	struct request *r, *tmp;

	parked_peer_lost(h, peer);
	TAILQ_FOREACH_SAFE (
	    r, &h->requests.queue[REQUEST_FORWARDED], link, tmp) {
		if (r->sent_to != peer)
			continue;
		if (!may_repeat(r)) {
			answer_error(h, r, WIRE_UNKNOWN,
			    "the connection to the leader closed before the "
			    "leader answered");
			continue;
		}
		r->maybe_applied = r->kind == REQUEST_COMMAND;
		requeue_forwarded(h, r);
	}
}

void
dispatch_answers_lost(struct host *h, uint64_t peer)
{
	struct request *r, *tmp;

	TAILQ_FOREACH_SAFE (
	    r, &h->requests.queue[REQUEST_FORWARDED], link, tmp) {
		if (r->sent_to != peer)
			continue;
		if (may_repeat(r)) {
			r->maybe_applied = r->kind == REQUEST_COMMAND;
			requeue_forwarded(h, r);
		} else if (r->kind == REQUEST_COMMAND && r->until_ns == 0) {
			r->until_ns = h->now.mono_ns + h->opt.election_ns;
		}
	}
}

static void
handle_answer(struct host *h, struct request *r, const struct answer *a)
{
	struct wire_error err = {.status = a->status};

	if (a->status == WIRE_OK) {
		struct mp_buf *reply = answer_begin(h);

		mp_put_raw(reply, a->result.p, a->result.len);
		answer_ok(h, r);
		return;
	}
	switch (a->status) {
	case WIRE_NO_LEADER:
	case WIRE_NOT_APPLIED:
	case WIRE_STOPPING:
		/* The request was not applied.  Ask the next leader. */
		r->retry_ns = h->now.mono_ns + RETRY_NS;
		requeue_forwarded(h, r);
		return;
	default:
		break;
	}
	(void)snprintf(err.message, sizeof(err.message), "%.*s",
	    (int)(a->text.len < sizeof(err.message) ? a->text.len
						    : sizeof(err.message) - 1),
	    (const char *)a->text.p);
	err.reason = wire_reason_by_id(a->result);
	answer_failed(h, r, &err);
}

uint64_t
dispatch_input_ns(struct host *h)
{
	if (h->dispatch.input_ns == 0)
		h->dispatch.input_ns = h->env.clock(h->env.ctx);
	return h->dispatch.input_ns;
}

void
dispatch_handle_answer(struct host *h, const struct answer *a, uint64_t peer)
{
	struct request *r;
	struct request_times leader_times;
	uint64_t now_ns;

	if (a->nonce != h->nonce || fetch_handle_answer(h, a, peer))
		return;
	r = request_by_id(&h->requests.pool, a->id);
	if (r == NULL || r->state != REQUEST_FORWARDED || r->sent_to != peer)
		return;
	now_ns = r->explains || request_is_traced(r) ? h->env.clock(h->env.ctx)
						     : dispatch_input_ns(h);
	if (h->requests.done_ns < now_ns)
		h->requests.done_ns = now_ns;
	if (r->explains && request_times_read(a->spent, &leader_times) == 0)
		h->requests.explain.leader_times = &leader_times;
	h->requests.added = a->has_added ? &a->added : NULL;
	handle_answer(h, r, a);
	h->requests.added = NULL;
	h->requests.explain.leader_times = NULL;
}

/* ---- time limits ------------------------------------------------------- */

static void
end_expired(struct host *h, struct request *r)
{
	bool leads = h->st.role == RAFT_LEADER;

	switch (r->state) {
	case REQUEST_PENDING:
		answer_error(h, r, WIRE_UNKNOWN,
		    "the request was written to the log at index %llu, but no "
		    "majority confirmed it in time",
		    (unsigned long long)r->index);
		break;
	case REQUEST_CHANGING:
		answer_error(h, r, WIRE_UNKNOWN,
		    "the change was started, but not finished in time");
		break;
	case REQUEST_FORWARDED:
		if (changes_state(r))
			answer_error(h, r, WIRE_UNKNOWN,
			    "the leader did not answer in time");
		else
			answer_error(h, r, WIRE_NO_LEADER,
			    "the leader did not answer in time");
		break;
	case REQUEST_READY:
		if (r->kind == REQUEST_SNAPSHOT || r->kind == REQUEST_COMPACT) {
			answer_error(h, r, WIRE_UNKNOWN,
			    "the snapshot is still being written");
			break;
		}
		if (r->own == NULL && r->index <= h->applied) {
			overload_refuse(h, r);
			break;
		}
		[[fallthrough]];
	default:
		if (leads || h->st.leader != RAFT_NONE)
			answer_error(h, r, WIRE_NO_QUORUM,
			    "no majority responded in time");
		else
			answer_error(h, r, WIRE_NO_LEADER, "%s",
			    group_explain_no_leader(h));
		break;
	}
}

/*
 * The search is short, because clients cancel their oldest requests first, and
 * these are at the front of the queue.
 */
static struct request *
find_request(const struct host *h, enum request_state state, uint64_t client,
    uint64_t msgid)
{
	struct request *r;

	TAILQ_FOREACH (r, &h->requests.queue[state], link)
		if (r->client == client && r->msgid == msgid)
			break;
	return r;
}

void
dispatch_cancel(struct host *h, uint64_t client, struct mp_span params)
{
	struct mp_cur c = mp_cur_span(params);
	bool only_queued = false;
	struct request *r;
	uint64_t msgid;
	uint32_t count;

	if (mp_read_array(&c, &count) < 0 || count == 0 ||
	    mp_read_u64(&c, &msgid) < 0)
		return;
	if (count > 1)
		(void)mp_read_bool(&c, &only_queued);
	/* A leader may still execute a request that was forwarded or is in a
	 * log, so such a request cannot be cancelled. */
	r = overload_find(h, client, msgid);
	if (r == NULL && !only_queued)
		r = find_request(h, REQUEST_WAITING, client, msgid);
	if (r == NULL)
		return;
	if (r->place != NULL && !host_is_stalled(h))
		overload_refuse(h, r);
	else if (status_ready(h, &h->st))
		answer_error(h, r, WIRE_NOT_APPLIED,
		    "the request was cancelled before it started");
	else
		end_expired(h, r);
}

void
dispatch_check_timeouts(struct host *h)
{
	struct request *r, *tmp;

	core_refresh_status(h);
	for (int s = REQUEST_FREE + 1; s < REQUEST_STATE_COUNT; s++) {
		if (s == REQUEST_WATCHING || s == REQUEST_AWAITING ||
		    s == REQUEST_PARKED)
			continue; /* long polls have their own timeout */
		TAILQ_FOREACH_SAFE (r, &h->requests.queue[s], link, tmp) {
			if (h->now.mono_ns - overload_get_start(h, r) >
			    h->opt.request_timeout_ns)
				end_expired(h, r);
			else if (s == REQUEST_FORWARDED && r->until_ns != 0 &&
				 h->now.mono_ns > r->until_ns)
				answer_error(h, r, WIRE_UNKNOWN,
				    "the previous leader did not answer in "
				    "time");
		}
	}
}
