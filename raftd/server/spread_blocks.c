/*
 * spread_blocks.c - pass the list of blocked clients to all processes of this
 * server.
 */
#include "raftd/server/spread_blocks.h"

#include "raftd/server/children/start_gateways.h"
#include "raftd/server/children/start_groups.h"
#include "raftd/server/clients/service.h"
#include "raftd/server/os/log.h"
#include "raftd/server/server.h"

#define RETRY_NS UINT64_C(100000000) /* if the channel of a process is full */

/* Log the clients of one list that the other lacks. */
static void
log_difference(
    const struct blocks *list, const struct blocks *other, bool is_new)
{
	char quoted[6 * BLOCK_CLIENT_MAX];

	for (unsigned i = 0; i < list->count; i++)
		if (blocks_find(other, list->row[i].client, "") == NULL)
			log_event(HOST_INFO, "event=%s client=%s",
			    is_new ? "block.start" : "block.end",
			    log_quote(
				quoted, sizeof(quoted), list->row[i].client));
}

static void
adopt_list(struct server *s)
{
	struct mp_span value;
	const uint64_t rev = host_blocks(s->host, &value);
	struct blocks list;

	(void)blocks_read(value, &list);
	log_difference(&s->blocks.list, &list, false);
	log_difference(&list, &s->blocks.list, true);
	s->blocks = (struct spread_blocks){list, rev};
	service_set_blocks(s->service, &list);
}

uint64_t
spread_blocks_tick(struct server *s, uint64_t now_ns)
{
	const struct spread_blocks *b = &s->blocks;
	const bool has_changed = host_blocks(s->host, NULL) != b->rev;
	bool is_sent;

	if (has_changed)
		adopt_list(s);
	is_sent = groups_send_blocks(s->groups, &b->list, b->rev);
	for (unsigned i = 0; i < GATEWAYS; i++)
		if (s->gateway[i] != NULL)
			is_sent &= gateway_process_send_blocks(
			    s->gateway[i], &b->list, b->rev);
	if (is_sent)
		service_confirm_blocks(s->service, host_rev(s->host));
	/* Another turn frees the connections that were closed. */
	return has_changed ? now_ns : is_sent ? UINT64_MAX : now_ns + RETRY_NS;
}
