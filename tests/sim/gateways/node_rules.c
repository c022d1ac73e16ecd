/*
 * node_rules.c - the access rules in the processes of a node.
 */
#include "tests/sim/gateways/node_rules.h"

#include <inttypes.h>

#include "raftd/gateway_common/take_policy.h"
#include "raftd/server/children/policy.h"
#include "tests/sim/gateways/processes.h"
#include "tests/sim/gateways/raftd_service.h"
#include "tests/sim/sim_server.h"

#define CHANNEL_DELAY_NS (100 * SIM_US)
#define OWN_UID 1000
/* The children of the first process: the services, and then the groups. */
#define CHILDREN (SERVICE_COUNT + WORLD_GROUPS_MAX - 1)

/* The first process has the client end of the link. */
struct child {
	struct node_rules *node;
	uint32_t group; /* 0: a gateway process */
	enum service service;
	struct link *link; /* NULL: it does not run */
	struct policy_link policy;
};

struct node_rules {
	struct world *world;
	unsigned number;
	char *file; /* NULL: there is none */
	struct rule_set rules[WORLD_GROUPS_MAX + 1];
	uint64_t *began_ns; /* by the version of rules[1] */
	size_t began_cap;
	struct policy policy;
	struct child child[CHILDREN];
};

static struct server *
server_of(const struct node_rules *n, uint32_t group)
{
	return n->world->group[group]->server[n->number];
}

/* ---- rule sets ----------------------------------------------------------- */

const struct rule_set *
node_rules_get(const struct world *w, unsigned node, uint32_t group)
{
	static const struct rule_set none;

	return w->rules[node] != NULL ? &w->rules[node]->rules[group] : &none;
}

uint64_t
node_rules_began_ns(const struct world *w, unsigned node, uint64_t version)
{
	return w->rules[node]->began_ns[version];
}

/* Apply a change of a rule set to the clients of its server. */
static void
enforce(struct node_rules *n, uint32_t group)
{
	const unsigned version = n->rules[group].version;

	if (group == 1) {
		n->began_ns = grow_array(
		    n->began_ns, &n->began_cap, version, sizeof(uint64_t));
		n->began_ns[version] = n->world->now;
	}
	raftd_service_review(n->world, server_of(n, group));
}

static void
read_file(struct node_rules *n, uint32_t group)
{
	struct access *file;

	if (access_parse(n->file, strlen(n->file), &file, NULL) < 0)
		abort();
	rule_set_replace_file(&n->rules[group], file);
	enforce(n, group);
}

void
node_rules_load_file(struct world *w, unsigned node, const char *text)
{
	struct node_rules *n = w->rules[node];

	free(n->file);
	n->file = nonnull(strdup(text));
	for (uint32_t g = 1; g <= w->groups; g++)
		read_file(n, g);
}

/* Give a process the rule set that it has at its start. */
static void
reset_rules(struct node_rules *n, uint32_t group)
{
	rule_set_release(&n->rules[group]);
	if (rule_set_init(&n->rules[group], OWN_UID) < 0)
		abort();
	if (n->file != NULL)
		read_file(n, group);
}

/* ---- the other processes ------------------------------------------------- */

/* Return the serial to confirm, or 0. */
static uint64_t
follow_message(struct node_rules *n, uint32_t group, struct mp_span message)
{
	const unsigned version = n->rules[group].version;
	struct errtext et = {""};
	struct mp_span roots;
	struct blocks blocks;
	const uint64_t serial =
	    policy_follow(message, &n->rules[group], &blocks, &roots, &et);

	if (et.text[0] != '\0')
		world_fail(n->world, "rules: invalid message: %s", et.text);
	if (n->rules[group].version != version)
		enforce(n, group);
	return serial;
}

static uint64_t
follow_packet(const struct child *c, struct mp_span packet)
{
	struct mp_cur cur = mp_cur_span(packet);
	struct mp_map m;

	if (mp_read_mapping(&cur, &m) < 0)
		abort();
	return process_take_policy(
	    process_find(c->node->world, c->node->number, c->service), &m);
}

static bool
on_policy(void *ctx, const uint8_t *data, size_t len)
{
	struct child *c = ctx;
	const uint64_t serial =
	    c->group != 0
		? follow_message(c->node, c->group, mp_span(data, len))
		: follow_packet(c, mp_span(data, len));

	link_send(&c->link->server, &serial, sizeof(serial));
	return true;
}

/* ---- the first process --------------------------------------------------- */

static bool
on_confirmation(void *ctx, const uint8_t *data, size_t len)
{
	struct child *c = ctx;

	memcpy(&c->policy.confirmed, data, len);
	server_wake(server_of(c->node, 1));
	return true;
}

static void
open_channel(struct child *c)
{
	static const struct link_handler first = {.receive = on_confirmation};
	static const struct link_handler other = {.receive = on_policy};
	const struct node_rules *n = c->node;
	struct world *w = n->world;

	c->link = link_new(w, CHANNEL_DELAY_NS, w->conf.late_policy_ppm);
	link_attach(
	    &c->link->client, &first, c, &server_of(n, 1)->paused_until);
	link_attach(&c->link->server, &other, c,
	    c->group != 0 ? &server_of(n, c->group)->paused_until
			  : process_stalled_until(w, n->number, c->service));
}

static void
close_channel(struct child *c)
{
	if (c->link != NULL) {
		link_close(&c->link->client);
		link_close(&c->link->server);
	}
	c->link = NULL;
	c->policy = (struct policy_link){};
}

static bool
is_running(const struct child *c)
{
	const struct node_rules *n = c->node;

	if (c->group == 0)
		return process_find(n->world, n->number, c->service) != NULL;
	return c->group <= n->world->groups &&
	       server_is_up(server_of(n, c->group));
}

static enum policy_state
send_policy(struct child *c)
{
	const struct policy *p = &c->node->policy;
	const struct policy_message *m =
	    c->group != 0 ? &p->message : &p->packet;
	const uint64_t now = c->node->world->now;

	if (c->link == NULL)
		open_channel(c);
	if (policy_is_due(&c->policy, m->serial, now)) {
		link_send(&c->link->client, m->bytes.data, m->bytes.len);
		c->policy.sent = m->serial;
		c->policy.sent_ns = now;
	}
	return policy_get_state(&c->policy, m->serial);
}

void
node_rules_after_turn(void *world, struct server *s)
{
	struct world *w = world;
	struct node_rules *n = w->rules[s->number];
	enum policy_state all = POLICY_ENFORCED;
	struct errtext et = {""};
	unsigned version;

	if (w->conf.rules_ms == 0 || s->sim->group != 1)
		return;
	version = n->rules[1].version;
	(void)policy_take(&n->policy, s->host, &n->rules[1], &et);
	if (n->rules[1].version != version) {
		world_log(w, "n%u enforces the rules of revision %" PRId64,
		    s->number + 1, (int64_t)n->rules[1].stored_version);
		enforce(n, 1);
	}
	world_note_rules(w, s->number, n->rules[1].stored_version);
	if (et.text[0] != '\0')
		world_fail(w, "rules: invalid stored rules: %s", et.text);
	policy_pack(&n->policy, s->host, &n->rules[1]);
	for (struct child *c = n->child; c < n->child + CHILDREN; c++) {
		const enum policy_state one =
		    is_running(c) ? send_policy(c) : POLICY_ENFORCED;

		all = one < all ? one : all;
	}
	policy_report(&n->policy, s->host, &n->rules[1], all);
}

/* ---- starts and ends ----------------------------------------------------- */

static void
restart_child(struct node_rules *n, uint32_t group)
{
	close_channel(&n->child[SERVICE_COUNT + group - 2]);
	raftd_service_close_all(n->world, server_of(n, group));
	reset_rules(n, group);
	(void)follow_message(n, group, mp_span(NULL, 0));
}

void
node_rules_started(void *world, struct server *s)
{
	struct world *w = world;
	struct node_rules *n = w->rules[s->number];

	/* node_rules_init() handles the first start of the founders. */
	if (n == NULL || w->conf.rules_ms == 0 || !server_is_up(s))
		return;
	if (s->sim->group == 1) {
		reset_rules(n, 1);
		node_rules_after_turn(w, s);
	} else if (server_is_up(server_of(n, 1))) {
		server_wake(server_of(n, 1));
	}
}

/* A real group ends with the first process.  Here it only loses its rules. */
void
node_rules_server_down(struct world *w, const struct server *s)
{
	struct node_rules *n = w->rules[s->number];

	if (w->conf.rules_ms == 0)
		return;
	for (uint32_t g = 2; g <= w->groups; g++)
		if (s->sim->group == 1 || s->sim->group == g)
			restart_child(n, g);
	if (s->sim->group == 1) {
		policy_release(&n->policy);
		memset(&n->policy, 0, sizeof(n->policy));
	}
}

void
node_rules_process_down(struct world *w, unsigned node, enum service service)
{
	close_channel(&w->rules[node]->child[service]);
}

void
node_rules_init(struct world *w)
{
	for (unsigned i = 0; i < w->nodes; i++) {
		struct node_rules *n = nonnull(calloc(1, sizeof(*n)));

		w->rules[i] = n;
		n->world = w;
		n->number = i;
		for (unsigned k = 0; k < CHILDREN; k++)
			n->child[k] = (struct child){.node = n,
			    .group =
				k < SERVICE_COUNT ? 0 : k - SERVICE_COUNT + 2,
			    .service = (enum service)(k % SERVICE_COUNT)};
		for (uint32_t g = 1; g <= w->groups; g++)
			reset_rules(n, g);
		node_rules_server_down(w, server_of(n, 1));
		node_rules_started(w, server_of(n, 1));
	}
}

void
node_rules_free(struct world *w)
{
	for (unsigned i = 0; i < w->nodes; i++) {
		struct node_rules *n = w->rules[i];

		for (uint32_t g = 1; g <= w->groups; g++)
			rule_set_release(&n->rules[g]);
		policy_release(&n->policy);
		free(n->began_ns);
		free(n->file);
		free(n);
	}
}
