/*
 * snapshot_send.c - send snapshots to peers that need deleted log entries, and
 * receive snapshots from the leader.
 *
 * The sender first sends a chunk without data, and the receiver replies with
 * the number of bytes that it already has.  The hash of the file identifies the
 * snapshot, so a transfer can continue after a restart of either server.  The
 * receiver acknowledges each chunk, and snapshot_window.h limits the
 * unacknowledged bytes.  If a receiver is silent, the sender repeats the chunk
 * without data.
 *
 * A receiver may have a part of another snapshot, from an earlier leader.  It
 * then answers the first chunk with the hash of that snapshot.  If the current
 * leader took a snapshot at the same index, its file is identical, and the
 * leader resumes the interrupted transfer.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "raftd/host/log/log.h"
#include "raftd/host/replicate/replicate.h"
#include "raftd/host/snapshots/snapshots.h"

#define ASK_AGAIN_NS UINT64_C(500000000)
/* end a transfer if the peer is silent for this long */
#define GIVE_UP_NS UINT64_C(10000000000)
#define RETRY_NS UINT64_C(1000000000)
#define MILLION UINT64_C(1000000)
/*
 * A receiver queues this many writes, and drops further chunks.  A window must
 * fit, with the smaller chunks from before its last growth.
 */
#define JOBS_MAX 40
#define JOBS_SPARE 4

/* ---- sending ----------------------------------------------------------- */

static struct snap_send *
find_send(struct host *h, uint64_t peer)
{
	for (unsigned i = 0; i < SNAP_SENDS_MAX; i++)
		if (h->snap->send[i].peer == peer)
			return &h->snap->send[i];
	return NULL;
}

struct transfers
snapshot_transfers(const struct host *h)
{
	struct transfers t = {0};

	for (unsigned i = 0; i < SNAP_SENDS_MAX; i++)
		if (h->snap->send[i].peer != 0)
			t.index[t.count++] = h->snap->send[i].held.file.index;
	return t;
}

void
snapshot_send_put(const struct host *h, struct mp_buf *b, uint64_t peer)
{
	for (unsigned i = 0; i < SNAP_SENDS_MAX; i++) {
		const struct snap_send *w = &h->snap->send[i];

		if (peer == 0 || w->peer != peer)
			continue;
		mp_put_str(b, "snapshot");
		mp_put_map(b, 2);
		mp_put_kv_u64(b, "sent", w->acked);
		mp_put_kv_u64(b, "total", w->held.sum.file_len);
		return;
	}
	mp_put_kv_nil(b, "snapshot");
}

/* Return true if a majority of these voters can append the leader's entries. */
static bool
has_majority(const struct host *h, unsigned half)
{
	const struct raft_config *c = &h->st.config;
	struct raft_peer_status ps;
	unsigned voters = 0, able = 0;

	for (uint32_t i = 0; i < c->count; i++) {
		const uint64_t id = c->member[i].id;

		if ((c->member[i].voter & half) == 0)
			continue;
		voters++;
		able += id == h->opt.id ||
			(members_is_reachable(h, id) &&
			    raft_peer_status(h->raft, id, &ps) == 0 &&
			    ps.state != RAFT_SNAPSHOTTING);
	}
	return voters == 0 || able > voters / 2;
}

static uint64_t
get_window_max(const struct host *h)
{
	return MIN(h->opt.inflight_bytes_max,
	    (uint64_t)(JOBS_MAX - JOBS_SPARE) * CHUNK_LEN_MAX);
}

void
snapshot_send_start(struct host *h, uint64_t peer)
{
	struct snap_send *w = find_send(h, peer);
	const struct snap_held *held;

	if (w != NULL)
		return;
	held = retain_choose_snapshot(h,
	    has_majority(h, RAFT_VOTER_NEW) && has_majority(h, RAFT_VOTER_OLD));
	if (held == NULL) {
		h->snap->requested |= retain_needs_new_snapshot(h);
		return;
	}
	/* If SNAP_SENDS_MAX transfers are running, this peer must wait. */
	w = find_send(h, 0);
	if (w == NULL || !host_is_linked(h, peer))
		return;
	*w = (struct snap_send){
	    .peer = peer, .held = *held, .heard_ns = h->now.mono_ns};
	window_init(&w->window, get_window_max(h), h->opt.election_ns);
	host_log(h, HOST_INFO,
	    "event=snapshot_send group=%u peer=%llu index=%llu bytes=%llu",
	    h->group_id, (unsigned long long)peer,
	    (unsigned long long)w->held.file.index,
	    (unsigned long long)w->held.sum.file_len);
}

static void
send_chunk(struct host *h, struct snap_send *w, uint64_t offset, struct blob *b,
    size_t len)
{
	struct chunk c = {.group = h->group_id,
	    .term = h->hard.term,
	    .index = w->held.file.index,
	    .log_term = w->held.file.term,
	    .total = w->held.sum.file_len,
	    .offset = offset,
	    .data = mp_span("", len)};
	struct piece piece[2];

	memcpy(c.id, w->held.sum.id, sizeof(c.id));
	mp_buf_reset(&h->wire);
	chunk_put(&h->wire, &c);
	if (h->wire.failed)
		return;
	piece[0] = (struct piece){NULL, h->wire.data, h->wire.len};
	if (len > 0)
		piece[1] = (struct piece){b, b->data, len};
	h->env.peer_send(h->env.ctx, w->peer, piece, 1 + (len > 0));
	w->sent += len;
	h->snap->sent_bytes += len;
}

/*
 * Return true if the rate limit allows this many bytes now.  Tokens are counted
 * in millionths of a byte, so that rounding errors do not add up at a low rate
 * or after many calls.
 */
static bool
rate_allows(struct host *h, size_t len)
{
	struct snapshots *s = h->snap;
	uint64_t rate = h->opt.snapshot_rate, now = h->now.mono_ns;
	uint64_t passed_us = (now - s->tokens_ns) / 1000;
	uint64_t most = (rate > CHUNK_LEN_MAX ? rate : CHUNK_LEN_MAX) * MILLION;

	if (rate == 0)
		return true;
	if (passed_us > MILLION) {
		passed_us = MILLION;
		s->tokens_ns = now - MILLION * 1000;
	}
	s->tokens += passed_us * rate;
	s->tokens_ns += passed_us * 1000;
	if (s->tokens > most)
		s->tokens = most;
	if (s->tokens < len * MILLION)
		return false;
	s->tokens -= len * MILLION;
	return true;
}

static void
read_piece(struct host *h, struct snap_send *w)
{
	uint64_t left = w->held.sum.file_len - w->next;
	size_t len = (size_t)MIN(left, window_chunk_len(&w->window));
	struct job *j;

	if (h->opt.snapshot_rate != 0 && len > h->opt.snapshot_rate)
		len = (size_t)h->opt.snapshot_rate;
	if (h->log.jobs_out >= JOB_JOBS_MAX || !rate_allows(h, len))
		return;
	j = host_new_read(h, JOB_SNAP_READ, len);
	if (j == NULL)
		return;
	memcpy(j->path, w->held.file.path, sizeof(j->path));
	memcpy(j->sum.id, w->held.sum.id, sizeof(j->sum.id));
	j->from = w->next;
	/* A read job needs no sequence number, so `seq` holds the peer's ID. */
	j->seq = w->peer;
	w->reading = true;
	host_submit_job(h, j);
}

static void
handle_piece(struct host *h, struct job *j)
{
	struct snap_send *w = find_send(h, j->seq);

	if (j->seq != 0 && w != NULL &&
	    memcmp(w->held.sum.id, j->sum.id, SNAP_ID_LEN) == 0) {
		w->reading = false;
		if (j->error < 0 || j->out->len == 0) {
			host_log(h, HOST_ERROR,
			    "event=snapshot_read group=%u file=%s error=\"%s\" "
			    "advice=\"check the disk and the kernel's log\"",
			    h->group_id, j->path, strerror(-j->error));
			w->peer = 0; /* the transfer begins again */
			snapshot_check_all(h);
		} else if (w->is_known && j->from == w->next) {
			send_chunk(h, w, j->from, j->out, j->out->len);
			w->next += j->out->len;
		}
	}
	blob_unref(j->out);
	j->out = NULL;
}

/*
 * Restart a transfer, because the receiver already has part of a different
 * snapshot, `id`.  Switch to that snapshot if this server has its file and the
 * log entries that follow it.
 */
static void
change_snapshot(struct host *h, struct snap_send *w, const uint8_t *id)
{
	const struct snap_held *held = retain_find_resumable(h, id);

	if (w->is_known)
		return; /* a late answer to an earlier transfer */
	if (held != NULL)
		w->held = *held;
	w->heard_ns = h->now.mono_ns;
	w->offered_ns = 0;
}

void
snapshot_send_ack(struct host *h, const struct chunk_ack *a, uint64_t peer)
{
	struct snap_send *w = find_send(h, peer);

	if (peer == 0 || w == NULL)
		return;
	if (memcmp(a->id, w->held.sum.id, SNAP_ID_LEN) != 0) {
		change_snapshot(h, w, a->id);
		return;
	}
	if (a->offset > w->held.sum.file_len)
		return;
	w->heard_ns = h->now.mono_ns;
	/* The receiver has discarded the whole file, which may be damaged. */
	if (w->acked == w->held.sum.file_len && a->offset == 0)
		snapshot_check_all(h);
	/* If this is the receiver's first answer, or if the receiver has lost
	 * data, continue at the offset that it reports. */
	if (!w->is_known || a->offset < w->acked) {
		w->is_known = true;
		w->next = a->offset;
	} else {
		window_add_acked(&w->window, a->offset - w->acked);
	}
	w->acked = a->offset;
	if (w->next < w->acked)
		w->next = w->acked;
}

/* Give each round trip of a heartbeat to the window, once. */
static void
follow_heartbeats(struct snap_send *w, const struct peer *p)
{
	if (p->rtt_start_ns == w->trip_start_ns)
		return;
	if (w->trip_start_ns != 0 && p->rtt_ns != 0)
		window_add_trip(&w->window, p->rtt_ns);
	w->trip_start_ns = p->rtt_start_ns;
}

static void
send_turn(struct host *h, struct snap_send *w)
{
	const struct peer *p = host_find_peer(h, w->peer);
	uint64_t now = h->now.mono_ns, silence_ns;
	struct raft_peer_status ps;

	if (h->st.role != RAFT_LEADER || p == NULL ||
	    !host_is_linked(h, w->peer) ||
	    raft_peer_status(h->raft, w->peer, &ps) < 0 ||
	    ps.state != RAFT_SNAPSHOTTING || now - w->heard_ns > GIVE_UP_NS) {
		host_log(h, HOST_INFO,
		    "event=snapshot_sent group=%u peer=%llu index=%llu "
		    "sent=%llu acked=%llu total=%llu",
		    h->group_id, (unsigned long long)w->peer,
		    (unsigned long long)w->held.file.index,
		    (unsigned long long)w->sent, (unsigned long long)w->acked,
		    (unsigned long long)w->held.sum.file_len);
		w->peer = 0;
		return;
	}
	follow_heartbeats(w, p);
	/* A repeated offer makes the whole window travel again. */
	silence_ns = MIN(ASK_AGAIN_NS + 2 * p->rtt_ns, GIVE_UP_NS / 2);
	if (now - w->heard_ns >= silence_ns || w->offered_ns == 0) {
		if (w->offered_ns != 0 && now - w->offered_ns < silence_ns)
			return;
		/* Keep the position if no chunk can be lost.  Otherwise a piece
		 * that the disk reads slowly could be discarded each time. */
		if (w->offered_ns == 0 || w->next > w->acked)
			w->is_known = false;
		w->offered_ns = now;
		send_chunk(h, w, 0, NULL, 0);
		return;
	}
	if (w->is_known && !w->reading && w->next < w->held.sum.file_len &&
	    w->next - w->acked + window_chunk_len(&w->window) <=
		w->window.len &&
	    h->env.peer_backlog(h->env.ctx, w->peer) < HOST_BACKLOG_MAX)
		read_piece(h, w);
}

void
snapshot_send_turn(struct host *h)
{
	for (unsigned i = 0; i < SNAP_SENDS_MAX; i++)
		if (h->snap->send[i].peer != 0)
			send_turn(h, &h->snap->send[i]);
}

/* ---- receiving --------------------------------------------------------- */

static void
send_ack(struct host *h, uint64_t peer, const struct chunk_ack *a)
{
	mp_buf_reset(&h->wire);
	chunk_ack_put(&h->wire, a);
	host_send_wire(h, peer);
}

static void
ack_received(struct host *h)
{
	struct snap_receive *r = &h->snap->receive;
	struct chunk_ack a = {
	    .group = h->group_id, .index = r->index, .offset = r->written};

	memcpy(a.id, r->id, sizeof(a.id));
	send_ack(h, r->peer, &a);
}

/* Submit the job that prepares the file for an offered snapshot. */
static void
prepare_receive(struct host *h, const struct chunk *c, uint64_t peer)
{
	struct snap_receive *r = &h->snap->receive;
	struct job *j;

	if (r->jobs > 0 || r->finishing || h->now.mono_ns < r->retry_ns ||
	    h->snap->repair_jobs > 0 ||
	    (j = host_new_job(h, JOB_SNAP_PREPARE)) == NULL)
		return;
	j->seq = peer;
	j->index = c->index;
	j->term = c->log_term;
	j->sum.file_len = c->total;
	memcpy(j->sum.id, c->id, SNAP_ID_LEN);
	j->from =
	    c->data.len == 0 && memcmp(r->reported, c->id, SNAP_ID_LEN) != 0;
	memcpy(r->reported, c->id, SNAP_ID_LEN);
	r->preparing = true;
	host_submit_job(h, j);
}

/* Report that this server has a part of a snapshot that was not offered. */
static void
report_other_part(struct host *h, const struct job *j)
{
	struct chunk_ack a = {.group = h->group_id, .offset = j->last};

	memcpy(a.id, j->sum.id, sizeof(a.id));
	send_ack(h, j->seq, &a);
}

static void
start_receive(struct host *h, const struct job *j)
{
	struct snap_receive *r = &h->snap->receive;

	*r = (struct snap_receive){.active = true,
	    .peer = j->seq,
	    .index = j->index,
	    .term = j->term,
	    .total = j->sum.file_len,
	    .have = j->last};
	memcpy(r->id, j->sum.id, sizeof(r->id));
	memcpy(r->reported, j->sum.id, sizeof(r->reported));
	memcpy(r->path, j->path, sizeof(r->path));
	if (r->have > r->total)
		r->have = 0;
	r->written = r->have;
	host_log(h, HOST_INFO,
	    "event=snapshot_receive group=%u index=%llu bytes=%llu have=%llu",
	    h->group_id, (unsigned long long)r->index,
	    (unsigned long long)r->total, (unsigned long long)r->have);
}

void
snapshot_load_received(struct host *h)
{
	struct snap_receive *r = &h->snap->receive;
	struct snap_state *into;
	struct job *j;

	r->finishing = true;
	if (h->snap->running)
		return;
	into = snapshot_state_new(h);
	j = into != NULL ? host_new_job(h, JOB_SNAP_FINISH) : NULL;
	if (j == NULL) {
		snapshot_state_free(into);
		r->finishing = false; /* the sender repeats its offer */
		return;
	}
	j->use = snapshot_read_state;
	j->release = snapshot_state_free;
	j->into = into;
	memcpy(j->path, r->path, sizeof(j->path));
	memcpy(j->sum.id, r->id, sizeof(j->sum.id));
	j->meta = (struct snap_meta){
	    .group = h->group_id, .index = r->index, .term = r->term};
	memcpy(j->meta.cluster, h->identity.cluster, sizeof(j->meta.cluster));
	host_submit_job(h, j);
}

static void
prepare_done(struct host *h, const struct job *j)
{
	struct snap_receive *r = &h->snap->receive;

	r->preparing = false;
	if (j->error < 0)
		return; /* the sender repeats its offer */
	if (j->to != 0) {
		report_other_part(h, j);
		return;
	}
	start_receive(h, j);
	ack_received(h);
	if (r->written == r->total)
		snapshot_load_received(h);
}

static void
write_piece(struct host *h, const struct chunk *c, struct blob *b)
{
	struct snap_receive *r = &h->snap->receive;
	struct job *j;

	if (r->jobs >= JOBS_MAX ||
	    (j = host_new_job(h, JOB_SNAP_WRITE)) == NULL)
		return;
	memcpy(j->path, r->path, sizeof(j->path));
	memcpy(j->sum.id, r->id, sizeof(j->sum.id));
	j->from = c->offset;
	j->blob[0] = blob_ref(b);
	j->iov[0].iov_base = b->data + (c->data.p - b->data);
	j->iov[0].iov_len = c->data.len;
	j->iovcnt = 1;
	j->bytes = c->data.len;
	r->have += c->data.len;
	r->jobs++;
	h->snap->received_bytes += c->data.len;
	host_submit_job(h, j);
}

void
snapshot_receive_chunk(struct host *h, const struct chunk *c, uint64_t peer,
    struct blob *b, bool wanted)
{
	struct snap_receive *r = &h->snap->receive;

	if (!wanted || r->preparing || h->log.space.is_copy_stopped)
		return;
	if (!r->active || memcmp(r->id, c->id, SNAP_ID_LEN) != 0) {
		prepare_receive(h, c, peer);
		return;
	}
	r->peer = peer;
	/* Loading a large state is slow, so send an ack now.  Otherwise the
	 * sender would give up, and cut its log beyond the end of this
	 * snapshot. */
	if (r->finishing) {
		ack_received(h);
		return;
	}
	if (c->data.len > 0 && c->offset == r->have)
		write_piece(h, c, b);
	else if (r->jobs == 0)
		ack_received(h);
	if (r->jobs == 0 && r->written == r->total)
		snapshot_load_received(h);
}

static void
receive_failed(struct host *h, const struct job *j)
{
	struct snap_receive *r = &h->snap->receive;

	host_log(h, HOST_ERROR,
	    "event=snapshot_receive_failed group=%u index=%llu error=\"%s\" "
	    "advice=\"the server retries: check the free space and the "
	    "memory\"",
	    h->group_id, (unsigned long long)r->index, strerror(-j->error));
	/* This job runs after the queued writes. */
	(void)snapshot_submit_drop(h, JOB_SNAP_DISCARD, r->path);
	if (job_is_nospace(j->error))
		snapshot_make_room(h, r->total);
	r->active = false;
	r->finishing = false;
	r->retry_ns = h->now.mono_ns + RETRY_NS;
}

static void
write_done(struct host *h, struct job *j)
{
	struct snap_receive *r = &h->snap->receive;

	if (r->jobs > 0)
		r->jobs--;
	if (!r->active)
		return; /* an earlier write has failed */
	if (j->error < 0) {
		/* The disk may be full, so delete the received part. */
		receive_failed(h, j);
		return;
	}
	r->written = j->from + j->bytes;
	ack_received(h);
	if (r->written == r->total && r->jobs == 0)
		snapshot_load_received(h);
}

static void
load_done(struct host *h, struct job *j)
{
	struct snap_receive *r = &h->snap->receive;
	struct snap_held held = {.sum = j->sum,
	    .file = {.group = h->group_id,
		.term = j->meta.term,
		.index = j->meta.index}};
	struct snap_state *into = j->into;

	j->into = NULL;
	if (j->error < 0) {
		snapshot_state_free(into);
		receive_failed(h, j);
		r->retry_ns = 0; /* accept the next offer immediately */
		return;
	}
	snap_path(h->group_id, held.file.term, held.file.index, held.file.path);
	r->active = r->finishing = false;
	if (!snapshot_install(h, into))
		snapshot_state_free(into);
	snapshot_add(h, &held);
}

void
snapshot_receive_put(const struct host *h, struct mp_buf *b)
{
	const struct snap_receive *r = &h->snap->receive;

	if (!r->active) {
		mp_put_kv_nil(b, "receiving");
		return;
	}
	mp_put_str(b, "receiving");
	mp_put_map(b, 3);
	mp_put_kv_u64(b, "index", r->index);
	mp_put_kv_u64(b, "have", r->written);
	mp_put_kv_u64(b, "total", r->total);
}

void
snapshot_job_done(struct host *h, struct job *j)
{
	if (j->kind == JOB_SNAP_READ && j->request != 0)
		snapshot_download_done(h, j);
	else if (j->kind == JOB_SNAP_READ)
		handle_piece(h, j);
	else if (j->kind == JOB_SNAP_PREPARE)
		prepare_done(h, j);
	else if (j->kind == JOB_SNAP_WRITE)
		write_done(h, j);
	else if (j->kind == JOB_SNAP_FINISH)
		load_done(h, j);
	else
		snapshot_drop_done(h, j);
}
