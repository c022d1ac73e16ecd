/*
 * host.c - one server without its sockets: input, the turn, and completed jobs.
 */
#include "raftd/host/host.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/compare.h"
#include "raftctl/lib/wire/guard.h"
#include "raftd/host/boot.h"
#include "raftd/host/disk/disk_pressure.h"
#include "raftd/host/disk/erase_deleted.h"
#include "raftd/host/disk/repair_online.h"
#include "raftd/host/disk/return_memory.h"
#include "raftd/host/disk/search_deletions.h"
#include "raftd/host/disk/store_limit.h"
#include "raftd/host/dispatch/dispatch.h"
#include "raftd/host/dispatch/method.h"
#include "raftd/host/dispatch/overload.h"
#include "raftd/host/dispatch/parked_commands.h"
#include "raftd/host/group/group.h"
#include "raftd/host/log/log.h"
#include "raftd/host/log/probe_disk.h"
#include "raftd/host/members/can_lead.h"
#include "raftd/host/members/group_members.h"
#include "raftd/host/members/limping_leader.h"
#include "raftd/host/members/link_probes.h"
#include "raftd/host/members/link_reports.h"
#include "raftd/host/members/stray_replica.h"
#include "raftd/host/placement/placement.h"
#include "raftd/host/records/copies/copy_forward.h"
#include "raftd/host/records/fetch_entries.h"
#include "raftd/host/records/reads/log_scans.h"
#include "raftd/host/records/replica_report.h"
#include "raftd/host/records/watch_archive.h"
#include "raftd/host/replicate/replicate.h"
#include "raftd/host/requests/request_trace.h"
#include "raftd/host/requests/requests.h"
#include "raftd/host/requests/watch/change_notice.h"
#include "raftd/host/requests/watch/watchers.h"
#include "raftd/host/snapshots/snapshots.h"
#include "raftd/host/stored_rules.h"

#define SWEEP_NS (50u * 1000 * 1000) /* time between checks of timeouts */
/*
 * If there is no other record to write, the commit index is written on its own
 * after this delay.
 */
#define COMMIT_IDLE_NS 1000000000ull
#define INBOX_MAX 65536 /* messages per turn; links have limits, too */
/*
 * Delay before an unused replica exits.  A leader that cannot add the replica
 * gives up before this time has passed.
 */
#define UNNEEDED_NS (3ull * 1000 * 1000 * 1000)
/* The same after a leader has begun to send data, which it could resume. */
#define ABANDONED_NS (60ull * 1000 * 1000 * 1000)

/* ---- links ------------------------------------------------------------- */

static struct peer_event *
inbox_add(struct host *h)
{
	struct peer_event *in;

	if (h->turn.inbox_count == h->turn.inbox_cap) {
		size_t cap =
		    h->turn.inbox_cap != 0 ? h->turn.inbox_cap * 2 : 64;

		in = cap <= INBOX_MAX
			 ? realloc(h->turn.inbox, cap * sizeof(*in))
			 : NULL;
		if (in == NULL)
			return NULL;
		h->turn.inbox = in;
		h->turn.inbox_cap = cap;
	}
	return &h->turn.inbox[h->turn.inbox_count++];
}

/*
 * Queue a link event for the core, after the messages already received from
 * that peer.
 */
static void
queue_event(struct host *h, enum raft_event_type type, uint64_t peer)
{
	struct peer_event *in = inbox_add(h);

	if (in == NULL) {
		host_fail(h, 71, "out of memory");
		return;
	}
	*in = (struct peer_event){.peer = peer, .event = type};
}

void
host_link_up(struct host *h, uint64_t peer)
{
	struct peer *p = host_peer(h, peer);

	if (p == NULL)
		return;
	p->link_up = true;
	p->report_ns = 0;
	p->link_error[0] = '\0';
	core_reset_rtt(p);
	tick_note_link(h);
	queue_event(h, RAFT_EV_PEER_UP, peer);
}

void
host_link_down(struct host *h, uint64_t peer)
{
	struct peer *p = host_peer(h, peer);

	if (p == NULL || !p->link_up)
		return;
	p->link_up = false;
	queue_event(h, RAFT_EV_PEER_DOWN, peer);
}

void
host_peer_linked(struct host *h, uint64_t peer, struct host_time now)
{
	const struct peer *p = host_peer(h, peer);

	/* The same process has connected again, before this server has noticed
	 * the end of the old connection.  This happens after a short network
	 * failure. */
	if (p != NULL && p->linked_in)
		dispatch_answers_lost(h, peer);
	hello_peer_linked(h, peer, now);
}

void
host_peer_gone(struct host *h, uint64_t peer, struct host_time now)
{
	struct peer *p = host_peer(h, peer);

	(void)now;
	if (p == NULL || !p->linked_in)
		return;
	p->linked_in = false;
	h->group.links_stale = true;
	queue_event(h, RAFT_EV_PEER_DOWN, peer);
}

/*
 * Save why the link failed.  A peer refuses this server as REMOVED only if the
 * committed configuration no longer contains this server.  In that case the
 * members no longer need this server, so it can stop.
 */
void
host_link_failed(struct host *h, uint64_t peer, bool is_refused,
    enum wire_reason reason, const char *cause)
{
	struct peer *p = host_peer(h, peer);

	if (p == NULL)
		return;
	(void)snprintf(p->link_error, sizeof(p->link_error), "%s", cause);
	p->is_refusing = is_refused;
	p->is_foreign = !is_refused && reason == WIRE_REASON_FOREIGN;
	if (is_refused && reason == WIRE_REASON_REMOVED)
		members_set_removed(h, peer);
	if (is_refused && reason == WIRE_REASON_NO_MEMBER)
		stray_note_report(h);
}

/* ---- input ------------------------------------------------------------- */

/*
 * Read a call that a peer has forwarded.  Return false if it is invalid; the
 * frame reader has not checked it.
 */
static bool
read_call(struct mp_span call, struct frame *f)
{
	struct mp_cur cur = mp_cur_span(call);

	f->call = call;
	return call.len <= RECORD_PAYLOAD_MAX &&
	       mp_read_bytes(&cur, &f->method) == 0 &&
	       mp_scan(cur.p, (size_t)(cur.end - cur.p)) == 0 &&
	       mp_peek(&cur) == MP_ARRAY && mp_read_raw(&cur, &f->params) == 0;
}

/* Remove the envelope of a guarded request, and dispatch the request. */
static void
dispatch_frame(struct host *h, struct request *r, const struct frame *outer)
{
	struct frame f = *outer;
	int error = guard_unwrap(&f);

	r->method = f.method;
	r->params = f.params;
	if (error < 0)
		answer_error(h, r, WIRE_USAGE, "%s", GUARD_USAGE);
	else
		dispatch_call(h, r, f.call);
}

/* Begin the span of a request.  Never name it with the client's own text. */
static void
begin_trace(struct host *h, struct request *r, struct frame f,
    const struct trace_context *context)
{
	const struct fsm_method *m =
	    guard_unwrap(&f) == 0 ? method_find(h->ops, f.method) : NULL;

	r->trace.context = *context;
	trace_begin(h, r, m != NULL ? m->name : "unknown");
}

/* Accept a request that a peer has forwarded. */
static int
handle_forward(struct host *h, struct peer *p, const struct frame *f)
{
	const uint64_t peer = p->id;
	struct frame call = {0};
	struct forward fw;
	struct request *r;
	bool is_valid;

	if (forward_read(f, &fw) < 0 || fw.group != h->group_id)
		return -EPROTO;
	if (!h->removed)
		h->turn.forwards_until = h->now.mono_ns + h->opt.election_ns;
	is_valid = read_call(fw.call, &call);
	if (is_valid && mp_span_eq(call.method, PARKED_CANCEL)) {
		parked_handle_cancel(h, peer, &fw, call.params);
		return 0;
	}
	r = request_new(&h->requests.pool);
	if (r == NULL) {
		struct answer a = {.group = fw.group,
		    .nonce = fw.nonce,
		    .id = fw.id,
		    .status = WIRE_BUSY,
		    .text = mp_span("too many requests", 17),
		    .result = mp_span("", 0)};

		mp_buf_reset(&h->wire);
		answer_put(&h->wire, &a);
		host_send_wire(h, peer);
		return 0;
	}
	r->peer = peer;
	r->peer_nonce = fw.nonce;
	r->msgid = fw.id;
	r->explains = fw.explains;
	r->received_ns = dispatch_input_ns(h);
	if (!is_valid) {
		answer_error(h, r, WIRE_USAGE,
		    "the request must consist of a method and its parameters");
		return 0;
	}
	if (trace_is_sampled(&fw.trace))
		begin_trace(h, r, call, &fw.trace);
	dispatch_frame(h, r, &call);
	return 0;
}

static int
handle_answer(struct host *h, struct peer *p, const struct frame *f)
{
	struct answer a;

	if (answer_read(f, &a) < 0)
		return -EPROTO;
	dispatch_handle_answer(h, &a, p->id);
	return 0;
}

static int
handle_removed(struct host *h, struct peer *p, const struct frame *f)
{
	uint32_t group;

	if (removed_read(f, &group) < 0)
		return -EPROTO;
	if (group == h->group_id)
		members_set_removed(h, p->id);
	return 0;
}

static int
handle_space(struct host *h, struct peer *p, const struct frame *f)
{
	uint32_t group;
	bool full;

	if (space_read(f, &group, &full) < 0)
		return -EPROTO;
	if (group == h->group_id) {
		pressure_set_peer(h, p->id, full);
		room_handle_report(h, p, f);
	}
	return 0;
}

/* Copy a message into a blob of this arena, and keep it for the next turn. */
static int
queue_message(
    struct host *h, struct blob **arena, uint64_t peer, const struct frame *f)
{
	const size_t len = f->call.len;
	struct peer_event *in;
	size_t offset;
	struct blob *b = arena_reserve(arena, len, &offset);

	if (b == NULL)
		return -EPROTO;
	memcpy(b->data + offset, f->call.p, len);
	b->len = offset + len;
	in = inbox_add(h);
	if (in == NULL)
		return -EPROTO;
	*in = (struct peer_event){.peer = peer,
	    .blob = blob_ref(b),
	    .offset = (uint32_t)offset,
	    .len = (uint32_t)len};
	return 0;
}

/*
 * The log, the cache and the state machine use the entries directly from their
 * blob, and keep all of it in memory.  So other messages use another arena.
 */
static int
queue_append(struct host *h, struct peer *p, const struct frame *f)
{
	return queue_message(h, &h->log.arena, p->id, f);
}

static int
queue_other(struct host *h, struct peer *p, const struct frame *f)
{
	return queue_message(h, &h->log.scratch, p->id, f);
}

/* The messages of peers, the most frequent ones first. */
static const struct peer_method {
	const char *name;
	int (*handle)(struct host *, struct peer *, const struct frame *);
} peer_methods[] = {
    {"append", queue_append},
    {"raft", queue_other},
    {"forward", handle_forward},
    {"answer", handle_answer},
    {"removed", handle_removed},
    {"life", data_loss_handle_life},
    {"vouch", data_loss_handle_vouch},
    {"probe", probes_handle_probe},
    {"echo", probes_handle_echo},
    {"links", links_handle_report},
    {"store", store_limit_handle_report},
    {"lack", replica_handle_report},
    {"erase", replica_handle_erase},
    {"space", handle_space},
};

int
host_peer_message(struct host *h, uint64_t peer, const struct frame *f)
{
	const size_t count = sizeof(peer_methods) / sizeof(peer_methods[0]);
	struct peer *p = host_peer(h, peer);

	if (p == NULL || f->type != FRAME_NOTIFY)
		return -EPROTO;
	p->heard_ns = h->now.mono_ns;
	/* Unrolled, each comparison is one with a constant. */
#pragma GCC unroll 16
	for (size_t i = 0; i < count; i++)
		if (mp_span_eq(f->method, peer_methods[i].name))
			return peer_methods[i].handle(h, p, f);
	return queue_other(h, p, f);
}

static inline void
accept_request(struct host *h, uint64_t client, const struct frame *f,
    unsigned flags, const struct trace_context *trace)
{
	static const struct wire_error err = {
	    .status = WIRE_BUSY, .message = "too many requests"};
	struct request *r, full;

	if (f->type == FRAME_RESPONSE)
		return; /* the specification says to ignore responses */
	if (f->type == FRAME_NOTIFY && mp_span_eq(f->method, "cancel")) {
		dispatch_cancel(h, client, f->params);
		return;
	}
	r = request_new(&h->requests.pool);
	if (r == NULL) {
		full = (struct request){0};
		r = &full;
	}
	r->client = client;
	r->msgid = f->msgid;
	r->method = f->method;
	r->as_map = (flags & HOST_ERRORS_AS_MAP) != 0;
	r->explains = (flags & HOST_EXPLAIN) != 0;
	r->is_server = (flags & HOST_SERVER) != 0;
	r->is_gateway = (flags & HOST_GATEWAY) != 0;
	r->is_limited = (flags & HOST_LIMITED) != 0;
	r->has_rules = (flags & HOST_HAS_RULES) != 0;
	r->is_for_leader = (flags & HOST_AT_LEADER) != 0;
	r->is_foreign = (flags & HOST_FOREIGN) != 0;
	r->is_notify = f->type == FRAME_NOTIFY;
	r->received_ns = dispatch_input_ns(h);
	if (trace != NULL)
		begin_trace(h, r, *f, trace);
	if (r == &full) {
		answer_send_error(h, r, &err);
		return;
	}
	if ((flags & HOST_LOGGED) != 0)
		r->change = h->env.change_begin(h->env.ctx, client, f);
	dispatch_frame(h, r, f);
}

void
host_client_request(
    struct host *h, uint64_t client, const struct frame *f, unsigned flags)
{
	accept_request(h, client, f, flags, NULL);
}

void
host_client_traced(struct host *h, uint64_t client, const struct frame *f,
    unsigned flags, const struct trace_context *trace)
{
	accept_request(h, client, f, flags, trace);
}

void
host_client_ended(struct host *h, uint64_t client, bool may_read)
{
	struct request *r;

	overload_drop_client(h, client, true);
	parked_client_ended(h, client);
	/* Our library never closes only its sending side. */
	while ((r = polls_find_by_client(h->requests.polls, client)) != NULL &&
	       !(may_read && r->is_foreign))
		answer_error(h, r, WIRE_NOT_APPLIED, "client gone");
}

void
host_client_gone(struct host *h, uint64_t client)
{
	struct request_queue *q = &h->requests.queue[REQUEST_WAITING];
	struct request *r, *tmp;

	watchers_client_gone(h, client);
	parked_client_gone(h, client);
	overload_drop_client(h, client, false);
	/* Cancel the requests that have not begun.  The other requests
	 * continue, but their answers are dropped. */
	TAILQ_FOREACH_SAFE (r, q, link, tmp) {
		if (r->client != client)
			continue;
		r->is_notify = true;
		answer_error(h, r, WIRE_NOT_APPLIED, "client gone");
	}
	while ((r = polls_find_by_client(h->requests.polls, client)) != NULL) {
		r->is_notify = true;
		answer_error(h, r, WIRE_NOT_APPLIED, "client gone");
	}
}

static bool
is_open_read(const struct request *r)
{
	return r->kind == REQUEST_QUERY || r->kind == REQUEST_STALE ||
	       r->kind == REQUEST_WATCH || r->kind == REQUEST_AWAIT;
}

void
host_review_reads(struct host *h, host_review_cb *allows, void *ctx)
{
	struct request *r, *tmp;

	watchers_review(h, allows, ctx);
	for (int s = REQUEST_FREE + 1; s < REQUEST_STATE_COUNT; s++)
		TAILQ_FOREACH_SAFE (r, &h->requests.queue[s], link, tmp) {
			if (r->client == 0 ||
			    !(is_open_read(r) || parked_may_wait(r)) ||
			    allows(r->client, r->method, r->params, ctx))
				continue;
			if (parked_may_wait(r))
				parked_deny(h, r);
			else
				answer_error(h, r, WIRE_DENIED,
				    "the access rules have changed, and no "
				    "longer allow this request");
		}
}

unsigned
host_pause(const struct host *h)
{
	unsigned bits = 0;

	/* Do not count long polls, because they wait for writes.  If the server
	 * stopped reading from clients, these writes could not arrive. */
	if (h->requests.pool.open - host_count_polls(h) >=
		HOST_REQUESTS_MAX / 4 * 3 ||
	    h->requests.request_bytes >= HOST_REQUEST_BYTES_MAX)
		bits |= PAUSE_REQUESTS;
	/* With a stalled disk, the pause might never end, and no client could
	 * ask for the cause.  The limit above still applies. */
	if ((h->log.jobs_out >= JOB_JOBS_MAX ||
		h->log.bytes_out >= JOB_BYTES_MAX) &&
	    !h->disk_state.pressure.is_stalled)
		bits |= PAUSE_STORE;
	return bits;
}

/* ---- storage ----------------------------------------------------------- */

void
host_stored(struct host *h, struct job *j)
{
	STAILQ_INSERT_TAIL(&h->log.stored, j, link);
}

static void
release_pieces(struct job *j)
{
	for (int i = 0; i < j->iovcnt; i++)
		blob_unref(j->blob[i]);
	j->iovcnt = 0;
}

/*
 * Handle a job that has read log entries for a client.  Pass the entries to the
 * query that scans them, or else to serve_log.c.
 */
static void
handle_client_read(struct host *h, struct job *j)
{
	if (scans_is_read(h, j))
		scans_read_done(h, j);
	else
		serve_log_done(h, j);
}

static void
handle_done_jobs(struct host *h)
{
	struct job *j;

	while ((j = STAILQ_FIRST(&h->log.stored)) != NULL) {
		STAILQ_REMOVE_HEAD(&h->log.stored, link);
		assert(h->log.jobs_out > 0 && h->log.bytes_out >= j->bytes);
		h->log.jobs_out--;
		h->log.bytes_out -= j->bytes;
		probe_note_job(h, j);
		if (j->kind == JOB_WRITE && j->into != NULL)
			scans_store_index(h, j);
		if (j->kind == JOB_WRITE && pressure_write_done(h, j))
			continue;
		if (j->kind == JOB_READ && j->request == COPY_REQUEST) {
			copy_read_done(h, j);
		} else if (j->kind == JOB_READ &&
			   j->request == SEARCH_REQUEST) {
			deletions_search_read_done(h, j);
		} else if (j->kind == JOB_READ && j->request != 0) {
			handle_client_read(h, j);
		} else if (j->kind == JOB_READ) {
			send_read_done(h, j);
		} else if (j->kind == JOB_READ_KEY) {
			scans_read_done(h, j);
		} else if (j->kind == JOB_COMPACT) {
			if (j->error != 0)
				host_log(h, HOST_ERROR,
				    "event=compact_failed error=\"%s\" "
				    "advice=\"check the permissions and the "
				    "disk\"",
				    strerror(-j->error));
			else if (j->last > 0)
				h->log.compact.wanted = true;
			h->log.compact.left = j->to;
			repair_compact_done(h, j->from);
			erase_compact_done(h, j);
		} else if (erase_owns_job(j)) {
			erase_job_done(h, j);
		} else if (j->kind == JOB_ROLL) {
			repair_roll_done(h, j);
		} else if (j->kind == JOB_FIND_DELETED) {
			repair_search_done(h, j);
		} else if (j->kind == JOB_FIND_MISSING) {
			watch_archive_done(h, j);
		} else if (j->kind == JOB_SNAP_FIND_LOST) {
			repair_lost_snapshots(h, j);
		} else if (j->kind == JOB_RETRY) {
			pressure_retry_done(h, j);
		} else if (j->kind == JOB_DROP_ARCHIVED) {
			retain_drop_done(h, j);
		} else if (j->kind == JOB_RELEASE) {
			memory_release_done(h, j);
		} else if (j->kind == JOB_PROBE || j->kind == JOB_STORE_INDEX) {
			; /* nothing to do */
		} else if (j->kind != JOB_WRITE) {
			snapshot_job_done(h, j);
		} else if (j->error != 0) {
			host_fail_log(h, j->error);
		} else {
			h->log.stored_seq = j->seq;
			if (j->sync_ns != 0) {
				h->log
				    .sync[h->log.sync_count++ % FSYNC_SAMPLES] =
				    (struct sync_sample){
					h->now.mono_ns, j->sync_ns};
				histogram_add(&h->counters.fsync, j->sync_ns);
			}
			core_write_done(h, j);
		}
		release_pieces(j);
		STAILQ_INSERT_HEAD(&h->log.idle, j, link);
	}
}

/* ---- the turn ---------------------------------------------------------- */

static void
handle_link_event(struct host *h, const struct peer_event *in)
{
	struct raft_event ev = {.type = in->event, .now = {h->now.mono_ns}};

	ev.u.peer.id = in->peer;
	if (ev.type == RAFT_EV_PEER_DOWN)
		data_loss_save_acked(h, in->peer);
	core_handle_event(h, &ev);
	if (ev.type == RAFT_EV_PEER_DOWN)
		dispatch_peer_lost(h, in->peer);
}

/* Process a piece of a snapshot, or the acknowledgement of one. */
static int
handle_chunk(struct host *h, const struct peer_event *in, const struct frame *f)
{
	struct raft_msg m = {
	    .type = RAFT_SNAPSHOT, .from = in->peer, .to = h->opt.id};
	struct raft_event ev = {
	    .type = RAFT_EV_MESSAGE, .now = {h->now.mono_ns}, .u.msg = &m};
	struct chunk_ack a;
	struct chunk c;

	if (mp_span_eq(f->method, "snapshot.ack")) {
		if (chunk_ack_read(f, &a) < 0)
			return -EPROTO;
		if (a.group == h->group_id)
			snapshot_send_ack(h, &a, in->peer);
		return 0;
	}
	if (chunk_read(f, &c) < 0)
		return -EPROTO;
	if (c.group != h->group_id || !data_loss_check_leader(h))
		return 0;
	m.term = c.term;
	m.u.snapshot.index = c.index;
	m.u.snapshot.log_term = c.log_term;
	core_handle_event(h, &ev);
	snapshot_receive_chunk(
	    h, &c, in->peer, in->blob, h->replicate.out->snapshot_wanted);
	return 0;
}

/*
 * Record that a follower has entries on disk.  `times` is the last part of the
 * message in h->replicate.msg, and says how long the follower needed to write
 * them.
 */
static void
record_stored(struct host *h, struct mp_span times)
{
	struct message_times t = message_read_times(times);
	const struct stored_at at = {.server = h->replicate.msg->from,
	    .match = h->replicate.msg->u.append_reply.match,
	    .at_ns = h->now.mono_ns,
	    .took_ns = t.took_ns,
	    .sync_ns = t.sync_ns};
	struct peer *p = host_peer(h, at.server);

	if (p != NULL && t.took_ns != 0)
		p->write_ns = t.took_ns;
	explain_stored(h, &at);
}

static int
handle_frame(struct host *h, const struct peer_event *in, const struct frame *f)
{
	struct mp_span records;
	uint32_t group;

	if (mp_span_eq(f->method, "snapshot") ||
	    mp_span_eq(f->method, "snapshot.ack"))
		return handle_chunk(h, in, f);
	if (message_read(
		f, in->peer, h->opt.id, &group, h->replicate.msg, &records) < 0)
		return -EPROTO;
	if (group != h->group_id)
		return 0;
	if ((h->replicate.msg->type == RAFT_APPEND ||
		h->replicate.msg->type == RAFT_HEARTBEAT) &&
	    !data_loss_check_leader(h))
		return 0;
	if (h->replicate.msg->type == RAFT_APPEND_REPLY &&
	    h->replicate.msg->u.append_reply.ok)
		record_stored(h, records);
	h->replicate.message_from = in->peer;
	core_receive(h, h->replicate.msg, in->blob, records.p);
	h->replicate.message_from = 0;
	return 0;
}

static void
handle_message(struct host *h, const struct peer_event *in)
{
	struct mp_cur cur = mp_cur(in->blob->data + in->offset, in->len);
	struct frame f = {.type = FRAME_NOTIFY};
	int error = mp_read_bytes(&cur, &f.method);

	/* The frame was parsed on arrival.  The remaining bytes are the
	 * parameters. */
	f.params = mp_span(cur.p, (size_t)(cur.end - cur.p));
	if (error < 0 || handle_frame(h, in, &f) < 0)
		host_log(h, HOST_WARN,
		    "event=bad_message peer=%llu "
		    "advice=\"check the network and the version of this "
		    "member\"",
		    (unsigned long long)in->peer);
}

static void
handle_inbox(struct host *h)
{
	for (size_t i = 0; i < h->turn.inbox_count; i++) {
		struct peer_event *in = &h->turn.inbox[i];

		if (in->blob == NULL)
			handle_link_event(h, in);
		else if (!h->broken && !h->group.is_founding)
			handle_message(h, in);
		blob_unref(in->blob);
	}
	h->turn.inbox_count = 0;
}

static void
send_tick(struct host *h)
{
	struct raft_event ev = {.type = RAFT_EV_TICK, .now = {h->now.mono_ns}};

	core_handle_event(h, &ev);
}

/*
 * Return true if the commit index needs a separate write.  An idle server has
 * no other write that could carry the index.  Without the separate write, tools
 * that read the log would see a stale commit index.
 */
static bool
is_commit_due(struct host *h)
{
	if (h->commit <= h->log.commit_logged || h->log.space.is_short ||
	    h->broken) {
		h->log.commit_ns = 0;
		return false;
	}
	if (h->log.commit_ns == 0)
		h->log.commit_ns = h->now.mono_ns + COMMIT_IDLE_NS;
	return h->now.mono_ns >= h->log.commit_ns;
}

/*
 * Return true if this server was removed so soon after its leadership that a
 * slow follower may still forward writes to it.  That follower needs a refusal:
 * a closed connection would leave the outcome of the writes unknown.
 */
static bool
expects_forwards(const struct host *h)
{
	return h->removed && h->now.mono_ns < h->turn.forwards_until;
}

/* Propose copies of old records.  Return true if there is more to do. */
static bool
copy_records(struct host *h)
{
	const bool more = copy_turn(h);
	const struct mp_buf *call;

	while (copy_has_calls(h) &&
	       (call = copy_next_call(h, members_enough_in_sync(h))) != NULL &&
	       core_propose_own(h, call))
		copy_proposed(h);
	return more;
}

/* Pass the time, the completed jobs and the messages to the core. */
static void
handle_input(struct host *h, struct host_time now)
{
	const bool slept = now.mono_ns - h->now.mono_ns >= h->opt.election_ns;

	assert(now.mono_ns >= h->now.mono_ns);
	replicated_time_advance(h, now.mono_ns);
	/* A server that did not run has not searched for a leader in vain. */
	if (slept && h->requests.leader_seen_ns == h->now.mono_ns)
		h->requests.leader_seen_ns = now.mono_ns - 1; /* not now */
	h->now = now;
	h->requests.done_ns = now.mono_ns;
	h->dispatch.input_ns = 0;
	/* If the process was paused, the inbox may hold messages from before
	 * the pause.  They do not prove that other servers still follow this
	 * leader.  Step the core first, so that a leader without recent
	 * messages steps down. */
	if (slept && h->st.role == RAFT_LEADER)
		send_tick(h);
	data_loss_turn(h);
	if (h->turn.promise_until != 0 && now.mono_ns >= h->turn.promise_until)
		boot_end_promise(h);
	handle_done_jobs(h);
	handle_inbox(h);
	if (now.mono_ns >= h->replicate.deadline_ns)
		send_tick(h);
	core_refresh_status(h);
}

/* Return true for a Raft message without entries, such as a heartbeat. */
static bool
is_short_message(const struct peer_event *in)
{
	struct mp_span method;
	struct mp_cur cur;

	if (in->blob == NULL)
		return false;
	cur = mp_cur(in->blob->data + in->offset, in->len);
	return mp_read_bytes(&cur, &method) == 0 && mp_span_eq(method, "raft");
}

/* Return true if the only input is a read, or may confirm a read. */
static bool
has_lone_read(const struct host *h)
{
	const unsigned *queued = h->requests.queued;
	const struct request *r =
	    TAILQ_FIRST(&h->requests.queue[REQUEST_WAITING]);

	if (h->turn.inbox_count + queued[REQUEST_WAITING] != 1 ||
	    queued[REQUEST_WAITING] + queued[REQUEST_READING] > 1 ||
	    queued[REQUEST_READY] > 0 || queued[REQUEST_PENDING] > 0 ||
	    queued[REQUEST_FORWARDED] > 0 || h->log.jobs_out > 0)
		return false;
	return r != NULL ? r->kind == REQUEST_QUERY
			 : is_short_message(&h->turn.inbox[0]);
}

bool
host_advance_lone_read(struct host *h, struct host_time now)
{
	if (h->broken || h->group.is_ended || !has_lone_read(h) ||
	    host_is_below_floor(h))
		return false;
	handle_input(h, now);
	if (h->st.role == RAFT_LEADER && !h->broken) {
		core_start_reads(h);
		(void)apply_reads(h);
	}
	return true;
}

uint64_t
host_turn(struct host *h, struct host_time now)
{
	uint64_t next, fetch_ns;
	int more;
	bool copies, sends, was_below_floor;

	handle_input(h, now);
	pressure_turn(h);
	yield_disk_turn(h);
	limp_turn(h);
	links_turn(h);
	members_turn(h);
	level_start(h);
	tick_note_clock(h);
	copies = copy_records(h);
	dispatch_turn(h);
	core_request_current_rev(h);
	tick_turn(h);
	level_turn(h);
	store_limit_update(h);
	/* Submit the write before sending messages, so that the disk can work
	 * in parallel.  The write contains the commit index, so that a replay
	 * does not depend on other servers. */
	if (h->log.next_write != NULL || is_commit_due(h))
		records_put_commit(h);
	if (h->log.next_write != NULL && host_can_submit(h))
		host_submit_write(h);
	sends = send_entries(h);
	was_below_floor = host_is_below_floor(h);
	more = apply_committed(h);
	if (more < 0)
		host_fail(h, 70, "the state machine cannot apply an entry");
	else if (was_below_floor && !host_is_below_floor(h))
		more = 1; /* requests have waited for this */
	repair_turn(h);
	for (unsigned i = 0; i < h->replicate.needs_snapshot_count; i++)
		snapshot_send_start(h, h->replicate.needs_snapshot[i]);
	h->replicate.needs_snapshot_count = 0;
	snapshot_turn(h);
	erase_turn(h);
	deletions_search_turn(h);
	if (memory_turn(h))
		more = 1;
	if (apply_reads(h))
		more = 1;
	if (apply_polls(h, now.mono_ns >= h->turn.sweep_ns))
		more = 1;
	fetch_ns = fetch_turn(h);
	if (scans_turn(h))
		more = 1;
	if (parked_is_due(h))
		more = 1;
	if (now.mono_ns >= h->turn.sweep_ns) {
		dispatch_check_timeouts(h);
		shares_expire_ids(h);
		explain_copy_counters(h);
		h->turn.sweep_ns = now.mono_ns + SWEEP_NS;
	}
	if (sends || overload_can_begin_write(h))
		more = 1;
	next = min_u64(h->replicate.deadline_ns, h->replicate.notice.due_ns);
	if (h->dispatch.is_gathering)
		next = min_u64(next, gather_deadline(&h->dispatch.gather));
	if (h->log.commit_ns != 0)
		next = min_u64(next, h->log.commit_ns);
	next = min_u64(next, snapshot_deadline(h));
	next = min_u64(next, tick_deadline(h));
	next = min_u64(next, repair_deadline(h));
	next = min_u64(next, erase_deadline(h));
	next = min_u64(next, deletions_search_deadline(h));
	next = min_u64(next, pressure_deadline(h));
	next = min_u64(next, probes_deadline(h));
	next = min_u64(next, fetch_ns);
	next = min_u64(next, placement_turn(h));
	next = min_u64(next, scans_deadline(h));
	next = min_u64(next, watchers_turn(h));
	notice_turn(h);
	if (h->requests.pool.open > 0)
		next = min_u64(next, h->turn.sweep_ns);
	if (expects_forwards(h))
		next = min_u64(next, h->turn.forwards_until);
	probe_end_turn(h);
	return more > 0 || copies || host_busy(h) ? now.mono_ns : next;
}

bool
host_busy(const struct host *h)
{
	return h->turn.inbox_count > 0 || !STAILQ_EMPTY(&h->log.stored) ||
	       (h->log.next_write != NULL && host_can_submit(h)) ||
	       h->snap->done;
}

void
host_stop(struct host *h)
{
	struct raft_event ev = {
	    .type = RAFT_EV_TRANSFER, .now = {h->now.mono_ns}};

	if (h->stopping)
		return;
	h->stopping = true;
	/* Write the commit index in the next turn, see is_commit_due(). */
	h->log.commit_ns = h->now.mono_ns;
	core_refresh_status(h);
	if (h->st.role != RAFT_LEADER)
		return;
	tick_before_stop(h);
	/* With RAFT_NONE, the core takes any voter that responds. */
	ev.u.peer.id = members_find_successor(h);
	core_handle_event(h, &ev);
}

void
host_set_warning(struct host *h, const char *text)
{
	h->report.warning = text;
}

void
host_set_restart_for(struct host *h, const char *names)
{
	(void)snprintf(
	    h->report.restart_for, sizeof(h->report.restart_for), "%s", names);
}

void
host_set_certificates(struct host *h, const struct host_certificates *c)
{
	h->report.certificates = *c;
}

bool
host_removed(const struct host *h)
{
	return h->removed;
}

bool
host_needs_restart(const struct host *h)
{
	return h->identity.has_own_entries ||
	       (h->group.is_founding && h->log.jobs_out == 0 &&
		   !host_has_queued_records(h));
}

uint64_t
host_unused_exit_ns(const struct host *h)
{
	uint64_t last = h->started_ns;

	if (stray_is_confirmed(h))
		return last;
	if (h->opt.group == HOST_GROUP_DEFAULT ||
	    group_config(h)->config.count != 0)
		return UINT64_MAX;
	/* It has joined a history that a recovery has ended. */
	if (h->group.is_outdated)
		return last;
	/* A replica without a vote has promised nothing in its term. */
	if (h->hard.term != 0 && !replica_needs_leader(&h->identity))
		return UINT64_MAX;
	for (unsigned i = 0; i < h->peer_count; i++) {
		if (h->peer[i].linked_in)
			return UINT64_MAX;
		if (h->peer[i].heard_ns > last)
			last = h->peer[i].heard_ns;
	}
	return last + (h->hard.term != 0 ? ABANDONED_NS : UNNEEDED_NS);
}

bool
host_drained(const struct host *h)
{
	return h->broken ||
	       (h->requests.pool.open == 0 && h->log.jobs_out == 0 &&
		   pressure_drained(h) && !expects_forwards(h));
}

/* ---- start and end ------------------------------------------------------ */

static void
free_jobs(struct job_queue *q)
{
	struct job *j;

	while ((j = STAILQ_FIRST(q)) != NULL) {
		STAILQ_REMOVE_HEAD(q, link);
		release_pieces(j);
		blob_unref(j->out);
		if (j->into != NULL)
			j->release(j->into);
		free(j);
	}
}

/*
 * Free the host.  The caller must first call host_stored() for each job that
 * the storage layer has not returned yet.
 */
void
host_close(struct host *h)
{
	if (h == NULL)
		return;
	free_jobs(&h->log.writes.parked);
	free_jobs(&h->log.stored);
	if (h->log.next_write != NULL) {
		release_pieces(h->log.next_write);
		free(h->log.next_write);
	}
	free_jobs(&h->log.idle);
	for (size_t i = 0; i < h->turn.inbox_count; i++)
		blob_unref(h->turn.inbox[i].blob);
	free(h->turn.inbox);
	copier_free(h);
	plan_release(&h->members.plan);
	boot_free(h);
	fair_release(&h->requests.writes);
	fair_release(&h->requests.reads);
	request_pool_end_changes(&h->requests.pool, h->env.change_end);
	request_pool_release(&h->requests.pool);
	blob_unref(h->log.arena);
	blob_unref(h->log.scratch);
	mp_buf_release(&h->requests.reply);
	mp_buf_release(&h->wire);
	free(h->replicate.out);
	free(h->replicate.msg);
	wal_close(h->wal);
	stream_log_close(h->records.stream_log);
	index_writer_free(h->log.index_writer);
	free(h);
}

int
host_open(const struct host_options *opt, struct disk *disk,
    const struct host_env *env, struct host_time now, struct host **out,
    struct errtext *et)
{
	struct host *h = calloc(1, sizeof(*h));
	int err;

	if (h == NULL)
		return errtext(et, -ENOMEM, "out of memory");
	h->opt = *opt;
	if (h->opt.group == 0)
		h->opt.group = HOST_GROUP_DEFAULT;
	h->env = *env;
	h->disk = disk;
	h->now = now;
	h->started_ns = now.mono_ns;
	STAILQ_INIT(&h->log.stored);
	STAILQ_INIT(&h->log.writes.parked);
	h->log.space.log_most = UINT64_MAX;
	h->disk_state.pressure.report_ns = UINT64_MAX;
	STAILQ_INIT(&h->log.idle);
	mp_buf_init(&h->requests.reply);
	mp_buf_init(&h->wire);
	h->replicate.out = malloc(sizeof(*h->replicate.out));
	h->replicate.msg = calloc(1, sizeof(*h->replicate.msg));
	err = h->replicate.out == NULL || h->replicate.msg == NULL
		  ? errtext(et, -ENOMEM, "out of memory")
		  : request_pool_init(
			&h->requests.pool, HOST_REQUESTS_MAX + HOST_POLLS_MAX);
	if (err == 0)
		err = boot_open(h, et);
	if (err == 0) {
		erase_open(h);
		err = history_replay(h, et);
	}
	if (err < 0) {
		host_close(h);
		return err;
	}
	stored_rules_open(h);
	*out = h;
	return 0;
}

bool
host_has_queued_records(const struct host *h)
{
	return h->log.next_write != NULL ||
	       !STAILQ_EMPTY(&h->log.writes.parked);
}

enum wire_status
host_query(const struct host *h, const char *method, struct mp_span params,
    struct mp_buf *reply)
{
	return h->ops->query(
	    h->fsm, mp_span(method, strlen(method)), params, reply, NULL);
}

uint64_t
host_rev(const struct host *h)
{
	return h->ops->rev(h->fsm);
}

uint64_t
host_blocks(const struct host *h, struct mp_span *value)
{
	return h->ops->keys != NULL ? h->ops->keys->blocks(h->fsm, value) : 0;
}

struct wal *
host_wal(struct host *h)
{
	return h->wal;
}

const struct identity *
host_identity(const struct host *h)
{
	return &h->identity;
}
