/*
 * held_clients.c - hold new clients of other groups until the leader of group 1
 * has sent the current registry.
 */
#include "raftd/server/children/held_clients.h"

#include <bsd/sys/queue.h>
#include <errno.h>
#include <stdlib.h>

#include "raftd/core/raft.h"

#define RETRY_NS 10000000ull /* after a failed read, or a failed release */

struct held {
	TAILQ_ENTRY(held) link;
	uint32_t group;
	/* number of the first read that began after it arrived */
	uint64_t read;
	void *client;
};

struct held_clients {
	struct host *host;
	struct held_calls calls;
	TAILQ_HEAD(held_queue, held) queue;
	unsigned count, count_max;
	uint64_t begun, done; /* numbers of the last read, and last good read */
	bool is_asking;	      /* the host has an open request */
	/* key before the next page; empty: the first page */
	struct mp_buf after;
	uint64_t known_rev;
	bool has_failed; /* the last read */
	uint64_t retry_ns;
	uint64_t wait_ns;
	uint64_t silent_ns; /* since when group 1 has not answered, or 0 */
	bool is_stopping;
};

static bool
has_leader(const struct held_clients *hc)
{
	struct raft_status st;

	raft_status(host_core(hc->host, HOST_GROUP_DEFAULT), &st);
	return st.leader != RAFT_NONE;
}

static bool
is_read_needed(const struct held_clients *hc)
{
	return hc->count > 0 &&
	       TAILQ_LAST(&hc->queue, held_queue)->read > hc->done;
}

/*
 * Write the params of `list`.  Omit the filter after a failure, because a
 * huge registry exceeds its limit.
 */
static void
put_params(const struct held_clients *hc, struct mp_buf *b)
{
	mp_put_array(b, 2);
	mp_put_str(b, REGISTRY_PREFIX);
	mp_put_map(b, (uint32_t)!hc->has_failed + (hc->after.len > 0));
	if (!hc->has_failed)
		mp_put_kv_u64(b, "min_mod_rev", hc->known_rev + 1);
	if (hc->after.len > 0)
		mp_put_kv_bin(b, "after", hc->after.data, hc->after.len);
}

/* Request the next page if a client needs it.  Return true if it did so. */
static bool
request_page(struct held_clients *hc, uint64_t now_ns)
{
	struct frame f;
	struct mp_buf b;

	if (hc->is_asking || hc->is_stopping || now_ns < hc->retry_ns ||
	    !is_read_needed(hc) || !has_leader(hc))
		return false;
	hc->begun += hc->after.len == 0;
	mp_buf_init(&b);
	frame_put_request(&b, 1, "list");
	put_params(hc, &b);
	hc->is_asking = !b.failed && frame_parse(b.data, b.len, &f) == 0;
	if (hc->is_asking)
		host_client_request(
		    hc->host, HELD_CLIENT_ID, &f, HOST_SERVER | HOST_AT_LEADER);
	mp_buf_release(&b);
	return hc->is_asking;
}

void
held_handle_reply(
    struct held_clients *hc, const struct host_reply *reply, uint64_t now_ns)
{
	struct registry_page page;
	struct registry_group g;

	hc->is_asking = false;
	mp_buf_reset(&hc->after);
	if (reply->type == REPLY_ERROR ||
	    registry_page(mp_span(reply->value.p, reply->value.len), &page) <
		0) {
		hc->retry_ns = now_ns + RETRY_NS;
		hc->has_failed = true;
		return;
	}
	while (registry_next(&page, &g) > 0)
		if (g.removed)
			hc->calls.removed(hc->calls.ctx, &g);
	if (page.more && page.last.len > 0) {
		mp_put_raw(&hc->after, page.last.p, page.last.len);
		return;
	}
	hc->done = hc->begun;
	hc->silent_ns = 0;
	hc->has_failed = false;
}

void
held_set_known_rev(struct held_clients *hc, uint64_t rev)
{
	hc->known_rev = rev;
}

void
held_set_limit(struct held_clients *hc, uint64_t spare_fds)
{
	hc->count_max = spare_fds < HELD_CLIENTS_MAX - HELD_CLIENTS_MIN
			    ? HELD_CLIENTS_MIN + (unsigned)spare_fds
			    : HELD_CLIENTS_MAX;
}

int
held_add(struct held_clients *hc, uint32_t group, void *client)
{
	struct held *c;

	if (hc->count >= hc->count_max)
		return -EBUSY;
	c = malloc(sizeof(*c));
	if (c == NULL)
		return -ENOBUFS;
	*c = (struct held){
	    .group = group, .read = hc->begun + 1, .client = client};
	TAILQ_INSERT_TAIL(&hc->queue, c, link);
	hc->count++;
	return 0;
}

/* Release the clients that wait for the read `read` or an earlier one. */
static void
release_clients(struct held_clients *hc, uint64_t read)
{
	struct held *c, *tmp;

	TAILQ_FOREACH_SAFE (c, &hc->queue, link, tmp) {
		if (c->read > read)
			break;
		if (!hc->calls.release(hc->calls.ctx, c->group, c->client))
			continue;
		TAILQ_REMOVE(&hc->queue, c, link);
		hc->count--;
		free(c);
	}
}

uint64_t
held_tick(struct held_clients *hc, uint64_t now_ns)
{
	const unsigned count = hc->count;
	const bool has_asked = request_page(hc, now_ns);
	bool is_over;

	if (!is_read_needed(hc) && !hc->is_asking && has_leader(hc))
		hc->silent_ns = 0;
	else if (hc->silent_ns == 0)
		hc->silent_ns = now_ns;
	is_over = hc->is_stopping ||
		  (hc->silent_ns != 0 && now_ns - hc->silent_ns >= hc->wait_ns);
	release_clients(hc, is_over ? hc->begun + 1 : hc->done);
	/* The host needs a turn for the read, or for a client taken back. */
	if (has_asked || hc->count != count)
		return now_ns;
	return hc->count > 0 ? now_ns + RETRY_NS : UINT64_MAX;
}

void
held_stop(struct held_clients *hc)
{
	hc->is_stopping = true;
	host_client_gone(hc->host, HELD_CLIENT_ID);
}

struct held_clients *
held_new(
    struct host *host, uint64_t election_ns, const struct held_calls *calls)
{
	struct held_clients *hc = calloc(1, sizeof(*hc));

	if (hc == NULL)
		return NULL;
	hc->host = host;
	hc->calls = *calls;
	hc->count_max = HELD_CLIENTS_MIN;
	hc->wait_ns = 2 * election_ns > HELD_WAIT_MIN_NS ? 2 * election_ns
							 : HELD_WAIT_MIN_NS;
	TAILQ_INIT(&hc->queue);
	mp_buf_init(&hc->after);
	return hc;
}

void
held_free(struct held_clients *hc)
{
	struct held *c, *tmp;

	if (hc == NULL)
		return;
	TAILQ_FOREACH_SAFE (c, &hc->queue, link, tmp) {
		hc->calls.drop(hc->calls.ctx, c->client);
		free(c);
	}
	mp_buf_release(&hc->after);
	free(hc);
}
