/*
 * send_entries.c - send entries to the peers: from memory, or from the log on
 * disk if a peer needs older entries.
 */
#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "raftd/host/group/group.h"
#include "raftd/host/log/log.h"
#include "raftd/host/records/records.h"
#include "raftd/host/replicate/replicate.h"

#define SEND_BYTES_MAX (1u << 20) /* bytes of entries per message, soft limit */
#define SEND_PIECES_MAX 32
#define CATCHUP_READ_LEN (1u << 20) /* bytes of old entries per read */
#define SEND_MESSAGES_MAX 8	    /* messages per peer and turn */

/* Entries that may wait in the queue of a link, see has_enough_queued(). */
#define QUEUED_BYTES_MAX (256u << 10)

static_assert(CATCHUP_READ_LEN <= JOB_READ_MAX,
    "the entries of one read must fit into a message to a peer");

static void
release_blob(struct catchup *c)
{
	blob_unref(c->blob);
	c->blob = NULL;
}

static struct catchup *
catchup_find(struct host *h, uint64_t peer)
{
	for (unsigned i = 0; i < RAFT_MEMBERS_MAX; i++)
		if (h->replicate.catchup[i].peer == peer)
			return &h->replicate.catchup[i];
	return NULL;
}

/* Return the catchup state of a member.  There is room for every member. */
static struct catchup *
catchup_get(struct host *h, uint64_t peer)
{
	struct catchup *c = catchup_find(h, peer);

	if (c != NULL)
		return c;
	c = catchup_find(h, 0);
	assert(c != NULL);
	c->peer = peer;
	h->replicate.catchups++;
	return c;
}

/*
 * Free the catchup state of removed members.  If this server is not the leader,
 * free the catchup state of all members.
 */
static void
free_catchups(struct host *h)
{
	for (unsigned i = 0; i < RAFT_MEMBERS_MAX && h->replicate.catchups > 0;
	     i++) {
		struct catchup *c = &h->replicate.catchup[i];

		if (c->peer == 0 ||
		    (h->st.role == RAFT_LEADER && group_has_member(h, c->peer)))
			continue;
		release_blob(c);
		*c = (struct catchup){0};
		h->replicate.catchups--;
	}
}

void
send_release(struct host *h)
{
	for (unsigned i = 0; i < RAFT_MEMBERS_MAX; i++)
		release_blob(&h->replicate.catchup[i]);
}

/*
 * Submit a job that reads entries from disk, because they are no longer in
 * memory.
 */
static void
read_from_disk(struct host *h, struct catchup *c, const struct raft_want *w)
{
	struct job *j;

	if (h->log.jobs_out >= JOB_JOBS_MAX)
		return;
	j = host_new_read(h, JOB_READ, CATCHUP_READ_LEN);
	if (j == NULL)
		return;
	j->from = w->first;
	j->to = w->last < h->recent.first ? w->last : h->recent.first - 1;
	/* a read job needs no sequence number, so `seq` holds the peer's ID */
	j->seq = c->peer;
	retain_set_source(h, j);
	c->reading = true;
	host_submit_job(h, j);
}

void
send_read_done(struct host *h, struct job *j)
{
	struct catchup *c = catchup_find(h, j->seq);

	/* The peer may have left, or this server may no longer lead. */
	if (c != NULL && c->reading) {
		c->reading = false;
		release_blob(c);
		if (j->error == 0) {
			c->blob = j->out;
			c->from = j->from;
			c->last = j->last;
			j->out = NULL;
		} else if (j->error != -ENOENT || j->from >= h->st.first) {
			/* This is a real error: the entries were not simply
			 * compacted away in the meantime. */
			c->retry_ns = h->now.mono_ns + h->opt.election_ns;
			/* The state in memory is intact.  The repair takes a
			 * snapshot of this state, and deletes the log entries
			 * that the snapshot covers.  The peer then gets the
			 * snapshot. */
			repair_failed_read(h, j);
			host_log(h, HOST_ERROR,
			    "event=log_read group=%u first=%llu last=%llu "
			    "error=\"%s\" "
			    "advice=\"check the disk and the kernel's log\"",
			    h->group_id, (unsigned long long)j->from,
			    (unsigned long long)j->to, strerror(-j->error));
		}
	}
	blob_unref(j->out);
	j->out = NULL;
}

/*
 * Shorten a message that has more than RAFT_APPEND_CONFIGS_MAX configurations,
 * because the receiver would refuse it.  The message then ends before the first
 * excess configuration.
 */
static void
limit_configs(
    struct piece *piece, unsigned *count, size_t *bytes, uint64_t *last)
{
	unsigned configs = 0;
	size_t sum = 0;

	for (unsigned i = 0; i < *count; i++) {
		const uint8_t *p = piece[i].p;
		size_t off = 0;

		while (off < piece[i].len) {
			struct record r;
			/* The receiver verifies the checksum. */
			size_t size = record_decode(p + off, &r);

			if (r.kind == RECORD_CONFIG &&
			    ++configs > RAFT_APPEND_CONFIGS_MAX) {
				piece[i].len = off;
				*count = off > 0 ? i + 1 : i;
				*bytes = sum + off;
				*last = r.index - 1;
				return;
			}
			off += size;
		}
		sum += off;
	}
}

static void
send_append(struct host *h, uint64_t peer, struct raft_msg *m, uint64_t last,
    struct piece *piece, unsigned count, size_t bytes)
{
	raft_appended(h->raft, m, last, bytes);
	mp_buf_reset(&h->wire);
	message_put_append(&h->wire, h->group_id, m, bytes);
	if (h->wire.failed)
		return;
	piece[0] = (struct piece){NULL, h->wire.data, h->wire.len};
	h->env.peer_send(h->env.ctx, peer, piece, count + 1);
	if (bytes > 0)
		notice_entries_sent(&h->replicate.notice, h->now.mono_ns);
}

/*
 * Return true if the next entries of a peer shall stay in the log for now.  The
 * answers to its clients use the same link, and cannot pass entries.  A
 * follower that lags would otherwise get each answer seconds late.
 */
static bool
has_enough_queued(struct host *h, uint64_t peer, const struct raft_want *w)
{
	const uint64_t unconfirmed = h->opt.inflight_bytes_max - w->bytes_max;

	return w->first <= h->commit && unconfirmed > QUEUED_BYTES_MAX &&
	       host_get_unsent(h, peer) > QUEUED_BYTES_MAX;
}

/*
 * Send the next message to a peer.  Return true if the message had entries and
 * more entries may remain to be sent.
 */
static bool
send_next(struct host *h, uint64_t peer)
{
	/* the first piece is the header */
	struct piece piece[1 + SEND_PIECES_MAX];
	struct raft_want w;
	struct raft_msg *m = h->replicate.msg;
	struct catchup *c;
	uint64_t last;
	unsigned count = 0;
	size_t bytes = 0, bytes_max;

	if (!raft_append_wanted(
		h->raft, peer, (struct raft_time){h->now.mono_ns}, &w, m))
		return false;
	if (w.last < w.first) {
		if (m->u.append.round == 0 &&
		    notice_should_wait(&h->replicate.notice, h->now.mono_ns))
			return false;
		send_append(h, peer, m, w.first - 1, piece, 0, 0);
		return false;
	}
	if (has_enough_queued(h, peer, &w))
		return false;
	if (w.first >= h->recent.first) {
		bytes_max = (size_t)MIN(w.bytes_max,
		    w.first <= h->commit ? QUEUED_BYTES_MAX : SEND_BYTES_MAX);
		last = recent_pieces(&h->recent, w.first, w.last, bytes_max,
		    piece + 1, SEND_PIECES_MAX, &count, &bytes);
		if (h->group.config_count > 1 ||
		    w.first <= h->group.config[0].index)
			limit_configs(piece + 1, &count, &bytes, &last);
		send_append(h, peer, m, last, piece, count, bytes);
		return last < h->st.last;
	}
	c = catchup_get(h, peer);
	if (c->reading || c->retry_ns > h->now.mono_ns)
		return false;
	if (c->blob == NULL || c->from != w.first || c->last > w.last) {
		release_blob(c);
		read_from_disk(h, c, &w);
		return false;
	}
	piece[1] = (struct piece){c->blob, c->blob->data, c->blob->len};
	count = 1;
	bytes = c->blob->len;
	last = c->last;
	limit_configs(piece + 1, &count, &bytes, &last);
	send_append(h, peer, m, last, piece, count, bytes);
	release_blob(c);
	return true;
}

/* Return true if messages were sent, and more may follow at once. */
static bool
send_to_peer(struct host *h, uint64_t peer)
{
	int n = 0;

	while (n < SEND_MESSAGES_MAX &&
	       h->env.peer_backlog(h->env.ctx, peer) <= HOST_BACKLOG_MAX &&
	       send_next(h, peer))
		n++;
	return n > 0;
}

bool
send_entries(struct host *h)
{
	bool more = false;

	core_refresh_status(h);
	free_catchups(h);
	h->replicate.notice.due_ns = UINT64_MAX;
	if (h->st.role != RAFT_LEADER)
		return false;
	for (uint32_t i = 0; i < h->st.config.count; i++) {
		uint64_t peer = h->st.config.member[i].id;

		if (peer != h->opt.id)
			more |= send_to_peer(h, peer);
	}
	return more;
}
