/*
 * change_notice.c - tell the Kafka process of this server that it must poll
 * again.
 */
#include "raftd/host/requests/watch/change_notice.h"

#include "raftctl/lib/records/registry.h"
#include "raftd/host/requests/reply.h"
#include "raftd/host/requests/requests.h"
#include "raftd/host/requests/watch/watcher.h"

static void
send_notice(struct host *h, struct change_notice *n)
{
	static const uint8_t nil = 0xc0;
	const struct host_reply reply = {
	    .type = REPLY_EVENT, .value = {NULL, &nil, 1}};
	const uint64_t client = n->client;

	n->client = 0;
	h->env.client_send(h->env.ctx, client, &reply);
}

static bool
wants_notice(const struct request *r)
{
	struct mp_cur cur = mp_cur_span(r->params);
	bool wants = false;
	struct mp_map opts;
	uint32_t count;

	return r->is_server && mp_read_array(&cur, &count) == 0 && count > 0 &&
	       mp_read_mapping(&cur, &opts) == 0 &&
	       mp_opt_bool(&opts, "notify", &wants) == 0 && wants;
}

void
notice_begin_status(struct host *h, struct request *r)
{
	struct change_notice *n = &h->requests.watchers->notice;

	if (wants_notice(r)) {
		/* The previous process may still be draining. */
		if (n->client != 0 && n->client != r->client)
			send_notice(h, n);
		*n = (struct change_notice){r->client, h->st.leader,
		    h->hard.term, host_level(h), h->ops->rev(h->fsm)};
	}
	request_move(h, r, REQUEST_READY);
}

/* Return true if a key under REGISTRY_OURS may have changed after n->rev. */
static bool
has_new_keys(const struct host *h, struct change_notice *n)
{
	const struct fsm_history_ops *history = h->ops->history;
	const uint64_t since = n->rev;
	struct fsm_event e;

	n->rev = h->ops->rev(h->fsm);
	if (since == n->rev)
		return false;
	if (since > n->rev || since < history->floor(h->fsm))
		return true;
	for (size_t i = history->since(h->fsm, since);
	     history->event(h->fsm, i, &e); i++)
		if (registry_is_ours(e.key))
			return true;
	return false;
}

void
notice_turn(struct host *h)
{
	struct change_notice *n = &h->requests.watchers->notice;

	if (n->client != 0 &&
	    (n->leader != h->st.leader || n->term != h->hard.term ||
		n->level != host_level(h) ||
		(h->group_id == 1 && has_new_keys(h, n))))
		send_notice(h, n);
}
