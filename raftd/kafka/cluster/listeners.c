/*
 * listeners.c - give each client the addresses of its listener.
 */
#include "raftd/kafka/cluster/listeners.h"

#include <string.h>

#include "raftd/gateway_common/connection.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/kafka.h"

bool
listeners_read_names(struct listeners *l, const struct mp_map *settings)
{
	struct mp_span name;
	struct mp_cur list;
	uint32_t count;

	if (mp_get(settings, "listeners", &list) < 0)
		return true;
	if (mp_read_array(&list, &count) < 0 || count > KAFKA_LISTENERS_MAX)
		return false;
	for (uint32_t i = 0; i < count; i++) {
		if (mp_read_bytes(&list, &name) < 0 ||
		    name.len >= sizeof(l->name[i]))
			return false;
		memcpy(l->name[i], name.p, name.len);
		l->name[i][name.len] = '\0';
	}
	l->count = count;
	return true;
}

/* Return false, and change nothing, if the member is malformed. */
static bool
read_member(
    const struct listeners *l, struct mp_cur *list, struct named_addresses *out)
{
	struct mp_span peer, text;
	struct mp_map m, named;
	struct mp_cur at;
	uint64_t id;

	if (mp_read_mapping(list, &m) < 0 || mp_get_u64(&m, "id", &id) < 0 ||
	    mp_get_bytes(&m, "address", &peer, SIZE_MAX) < 0 ||
	    mp_get(&m, "kafka_listeners", &at) < 0 ||
	    mp_read_mapping(&at, &named) < 0)
		return false;
	*out = (struct named_addresses){.id = id};
	for (unsigned i = 0; i < l->count; i++)
		if (mp_get_bytes(&named, l->name[i], &text, SIZE_MAX) == 0)
			cluster_read_address(&out->address[i], text, peer);
	return true;
}

void
listeners_read_members(struct kafka *k, struct mp_span members)
{
	struct listeners *l = &k->listeners;
	struct mp_cur list = mp_cur_span(members);
	uint32_t count;
	unsigned i;

	if (l->count == 0 || mp_read_array(&list, &count) < 0)
		return;
	for (i = 0; i < count && i < CLUSTER_BROKERS_MAX; i++)
		if (!read_member(l, &list, &l->server[i]))
			return;
	l->servers = i;
}

const struct broker_address *
listeners_address(const struct request *r, const struct broker *b)
{
	const struct listeners *l = &r->kafka->listeners;
	const struct conn *c = request_conn(r);
	const struct broker_address *a = NULL;

	if (c == NULL || c->listener == 0)
		a = &b->address;
	for (unsigned i = 0; a == NULL && i < l->servers; i++)
		if (l->server[i].id == b->id)
			a = &l->server[i].address[c->listener - 1];
	return a != NULL && a->port != 0 ? a : NULL;
}

bool
listeners_include(const struct request *r, const struct broker *b)
{
	return cluster_is_usable(r->kafka, b) &&
	       listeners_address(r, b) != NULL;
}

int32_t
listeners_controller(const struct request *r)
{
	const struct cluster *c = &r->kafka->cluster;
	const int32_t node = cluster_controller(r->kafka);
	const struct broker *b = cluster_broker(r->kafka, node);

	if (b == NULL || node == c->self || listeners_address(r, b) != NULL)
		return node;
	for (unsigned i = 0; i < c->brokers; i++)
		if (listeners_include(r, &c->broker[i]))
			return c->broker[i].node;
	return c->is_cut_off ? -1 : c->self;
}
