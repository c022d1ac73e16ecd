/*
 * create_stream_groups.c - create the stream groups of the Kafka service.
 *
 * This module registers the groups in the same way as `raftctl group add` does.
 * One transaction writes all records.  The transaction fails if another client
 * has used one of the group numbers meanwhile.
 */
#include "raftd/kafka/cluster/create_stream_groups.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/client/client.h"
#include "raftctl/lib/placement/plan.h"
#include "raftd/kafka/cluster/own_keys.h"
#include "raftd/kafka/kafka.h"

/* number of names to try; a server has at most this many groups */
#define NAMES 64

/* Content of the registry. */
struct registry_state {
	/* last: highest group number that was issued; rev: revision of the key
	 * REGISTRY_LAST, which contains this number */
	uint64_t last, rev;
	unsigned groups; /* without the removed ones */
	bool is_taken[NAMES];
};

/* Store the n-th possible name for a new group in `name`; n starts at 0. */
static void
group_name(unsigned n, char name[REGISTRY_NAME_MAX + 1])
{
	if (n == 0)
		(void)snprintf(name, REGISTRY_NAME_MAX + 1, PLAN_KAFKA_NAME);
	else
		(void)snprintf(
		    name, REGISTRY_NAME_MAX + 1, PLAN_KAFKA_NAME "-%u", n + 1);
}

static void
add_registered_group(
    struct registry_state *state, const struct registry_group *g)
{
	char name[REGISTRY_NAME_MAX + 1];

	/* Never issue a number twice, even if the key REGISTRY_LAST was
	 * lost. */
	if (g->id > state->last)
		state->last = g->id;
	state->groups += !g->removed;
	for (unsigned n = 0; n < NAMES && !g->removed; n++) {
		group_name(n, name);
		state->is_taken[n] |= strcmp(name, g->name) == 0;
	}
}

static bool
read_registry(struct mp_span registry, struct registry_state *state)
{
	struct registry_group g;
	struct registry_page p;
	struct mp_span key, value;
	struct mp_map m;
	char text[24];

	memset(state, 0, sizeof(*state));
	if (registry_page(registry, &p) < 0 || p.more)
		return false;
	for (; p.left > 0; p.left--) {
		if (mp_read_mapping(&p.at, &m) < 0 ||
		    mp_get_bytes(&m, "key", &key, SIZE_MAX) < 0 ||
		    mp_get_bytes(&m, "value", &value, SIZE_MAX) < 0)
			return false;
		if (registry_read(key, value, &g) == 0)
			add_registered_group(state, &g);
		if (!mp_span_eq(key, REGISTRY_LAST))
			continue;
		if (value.len >= sizeof(text) ||
		    mp_get_u64(&m, "mod_rev", &state->rev) < 0)
			return false;
		memcpy(text, value.p, value.len);
		text[value.len] = '\0';
		if (strtoull(text, NULL, 10) > state->last)
			state->last = strtoull(text, NULL, 10);
	}
	return true;
}

/* List the voters.  Return true if a majority of them is running. */
static bool
list_servers(const struct cluster *c, struct plan *p)
{
	unsigned up = 0;

	for (const struct broker *b = c->broker;
	     b < c->broker + c->brokers && p->servers < REGISTRY_MEMBERS_MAX;
	     b++) {
		struct plan_server *s = &p->server[p->servers];

		if (!b->is_voter)
			continue;
		*s = (struct plan_server){
		    .id = b->id, .is_voter = true, .is_in_sync = true};
		/* A server that is down gets a replica only if necessary. */
		s->is_drained = !b->is_up;
		memcpy(s->address, b->peer, sizeof(s->address));
		memcpy(s->zone, b->zone, sizeof(s->zone));
		up += b->is_up;
		p->servers++;
	}
	return up * 2 > p->servers;
}

static void
choose_members(struct registry_group *g, struct plan *p)
{
	uint32_t has = 0;
	int at;

	while (g->count < PLAN_REPLICAS &&
	       (at = plan_choose(p, has, PLAN_NOWHERE)) != PLAN_NOWHERE) {
		has |= plan_bit(at);
		p->server[at].replicas++;
		g->member[g->count].id = p->server[at].id;
		memcpy(g->member[g->count++].address, p->server[at].address,
		    REGISTRY_ADDRESS_MAX);
	}
}

static void
put_group_record(struct mp_buf *b, const struct registry_group *g)
{
	char key[48], value[REGISTRY_VALUE_MAX];
	size_t len = registry_print(g, value);

	(void)snprintf(key, sizeof(key), REGISTRY_PREFIX "%u", g->id);
	own_keys_put(b, own_key(key), value, len);
}

/* Let a group want the default number of replicas, once it has the servers. */
static void
put_replica_record(struct mp_buf *b, const struct registry_group *g)
{
	struct replica_set s = {.group = g->id,
	    .born = g->born,
	    .wanted = PLAN_REPLICAS,
	    .is_unnamed = true,
	    .count = g->count};

	for (unsigned i = 0; i < g->count; i++)
		s.replica[i] = (struct replica_place){
		    g->member[i].id, g->member[i].id, .is_voter = true};
	replica_set_put_then(b, &s);
}

/* Read the registry again to see the result. */
static void
on_groups_created(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	(void)call, (void)r;
	cluster_poll_now(k);
}

/* Build the transaction that registers one group per server. */
static void
put_groups(struct mp_buf *b, const struct registry_state *state, struct plan *p,
    uint64_t now_ms)
{
	const unsigned servers = p->servers;
	uint32_t id = state->last < REGISTRY_FIRST ? REGISTRY_FIRST
						   : (uint32_t)state->last + 1;
	struct registry_group g;
	char last[24];

	(void)snprintf(last, sizeof(last), "%u", id + servers - 1);
	own_keys_begin(b, 1);
	own_keys_if(b, own_key(REGISTRY_LAST), state->rev);
	own_keys_then(b, 2 * servers + 1);
	own_keys_put(b, own_key(REGISTRY_LAST), last, strlen(last));
	for (unsigned n = 0, i = 0; n < servers; i++) {
		if (state->is_taken[i])
			continue;
		g = (struct registry_group){
		    .streams = true, .id = id + n, .born = now_ms};
		group_name(i, g.name);
		choose_members(&g, p);
		n++;
		put_group_record(b, &g);
		put_replica_record(b, &g);
	}
}

bool
newgroup_put_txn(
    struct mp_buf *b, const struct kafka *k, struct mp_span registry)
{
	struct plan p = {.servers = 0};
	unsigned room = 0;
	struct registry_state state;

	if (!read_registry(registry, &state))
		return false;
	for (unsigned i = 0; i < NAMES; i++)
		room += !state.is_taken[i];
	if (!list_servers(&k->cluster, &p) || room < p.servers)
		return false;
	/* Existing groups work, so do not exceed the number that can run. */
	if (cluster_first(k) != NULL && state.groups + p.servers > NAMES)
		return false;
	put_groups(b, &state, &p, process_wall_ms(&k->process));
	return true;
}

void
newgroup_create(struct kafka *k, struct mp_span registry)
{
	const struct cluster *c = &k->cluster;
	struct mp_buf b;

	if (c->self != -1 && c->first_leader == c->self &&
	    newgroup_put_txn(&b, k, registry))
		(void)own_call_run(
		    &k->newgroup, k, 1, "txn", &b, 0, on_groups_created);
}
