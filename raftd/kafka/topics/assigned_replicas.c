/*
 * assigned_replicas.c - read the lists of servers that clients give for
 * partitions.
 */
#include "raftd/kafka/topics/assigned_replicas.h"

#include <string.h>

#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/topics/kafka_topics.h"

/* Return the index of a server in a->node, or -1 if there is no room for it. */
static int
add_node(struct assignment *a, int32_t node)
{
	unsigned i = 0;

	while (i < a->nodes && a->node[i] != node)
		i++;
	if (i == REGISTRY_MEMBERS_MAX)
		return -1;
	if (i == a->nodes)
		a->node[a->nodes++] = node;
	return (int)i;
}

void
assignment_read(struct request *r, struct assignment *a)
{
	bool is_listed[REGISTRY_MEMBERS_MAX] = {false};
	const int32_t count = field_count(r, 4);

	if (count <= 0)
		a->refusal = "a list of replicas is empty";
	else if (a->factor != 0 && a->factor != (unsigned)count)
		a->refusal = "the lists of replicas have different lengths";
	else
		a->factor = (unsigned)count;
	for (int32_t n = 0; n < count && !r->reader.is_bad; n++) {
		const int32_t node = kt_i32(&r->reader);
		const int i = add_node(a, node);

		if (cluster_broker(r->kafka, node) == NULL)
			a->refusal = "a list of replicas has an unknown server";
		else if (i < 0)
			a->refusal = "no stream group has this many replicas";
		else if (is_listed[i])
			a->refusal = "a list of replicas has a server twice";
		else
			is_listed[i] = true;
	}
}

void
assignment_store(struct part *p, const struct assignment *a)
{
	if (a->refusal != NULL)
		topics_set_error(p, KAFKA_INVALID_ASSIGNMENT, a->refusal);
	if (a->refusal != NULL || a->nodes == 0)
		return;
	p->factor = a->factor;
	p->servers = request_copy(
	    p->request, mp_span(a->node, a->nodes * sizeof(a->node[0])));
	if (p->servers.p == NULL)
		topics_set_error(
		    p, KAFKA_UNKNOWN_SERVER_ERROR, "out of memory");
}

static bool
has_voter(const struct streams *s, int32_t node)
{
	for (unsigned i = 0; i < s->replicas; i++)
		if (s->replica[i].node == node && s->replica[i].is_voter)
			return true;
	return false;
}

bool
assignment_fits(const struct part *p, const struct streams *s)
{
	int32_t node;

	for (size_t at = 0; at < p->servers.len; at += sizeof(node)) {
		memcpy(&node, p->servers.p + at, sizeof(node));
		if (!has_voter(s, node))
			return false;
	}
	return true;
}
