/*
 * rights_clients.c - clients that work while their rights change.  This file
 * also starts all tasks.
 */
#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/gateways/kafka/requests.h"
#include "tests/sim/gateways/processes.h"
#include "tests/sim/gateways/rights/access_files.h"
#include "tests/sim/gateways/rights/change_users.h"
#include "tests/sim/gateways/rights/check_rights.h"
#include "tests/sim/gateways/rights/ledger.h"
#include "tests/sim/gateways/rights/send_request.h"
#include "tests/sim/gateways/rules/check_rules.h"
#include "tests/sim/sim_server.h"

#define KEYS_PER_ZONE 2
#define WATCH_NS (10 * SIM_S) /* longest watch */

/* One task of a user. */
struct client {
	struct rights *rights;
	struct task *task;
	struct prng *prng;
	unsigned user;
	struct token token;
};

/* ---- choose a request ---------------------------------------------------- */

/* Prefer a node that lags, because it may not know the users. */
static unsigned
draw_node(struct client *c)
{
	const struct rights *r = c->rights;
	const struct world *w = r->world;
	uint64_t weight[SIM_SERVERS_MAX];

	for (unsigned n = 0; n < w->nodes; n++)
		weight[n] =
		    n >= w->conf.servers && w->group[1]->server[n]->starts == 0
			? 0
		    : node_applied(r, n) + 2 < r->ledger->last ? 2
							       : 1;
	return (unsigned)prng_weighted(c->prng, weight, w->nodes);
}

/* Prefer a zone in which the client may write. */
static unsigned
draw_zone(struct client *c, const struct request *q)
{
	const struct access_files *a = c->rights->files;
	const struct users *t = &ledger_now(c->rights->ledger)->users;
	const struct access_file *f =
	    &a->version[q->node][a->count[q->node] - 1];
	unsigned zones = access_file_zones(f, q).write;
	const struct access_file *stored =
	    check_rules_at(c->rights, c->rights->ledger->last);
	uint64_t weight[ZONES];

	if (stored != NULL)
		zones &= access_file_zones(stored, q).write;
	if (q->api < API_RAFTD && t->secret != 0)
		zones &= t->user[c->user].zones.write;
	for (unsigned z = 0; z < ZONES; z++)
		weight[z] = zones >> z & 1 ? 8 : 1;
	return (unsigned)prng_weighted(c->prng, weight, ZONES);
}

/* Use a token or a certificate, or sometimes neither.  Keep old tokens. */
static void
draw_credentials(struct client *c, struct request *q)
{
	const struct users *t = &ledger_now(c->rights->ledger)->users;
	const uint64_t password = t->user[c->user].password;
	const bool is_outdated = c->token.text[0] == '\0' ||
				 c->token.password != password ||
				 c->token.secret != t->secret;

	q->has_certificate = prng_below(c->prng, 6) != 0;
	if (q->api == API_RAFTD || prng_below(c->prng, 2) == 0)
		return;
	if (t->secret != 0 && is_outdated && prng_below(c->prng, 2) == 0) {
		if (prng_below(c->prng, 4) != 0)
			c->token.password = password;
		gateway_login(c->rights, c->task, q, &c->token);
	}
	q->token = c->token;
}

static struct request
draw_request(struct client *c, enum request_kind kind)
{
	const bool is_for_curl = kind <= REQUEST_PUT || kind == REQUEST_DELETE;
	struct request q = {.kind = kind, .user = c->user};

	q.api = (enum api)ONE_OF(
	    c->prng, API_ETCD, is_for_curl ? API_CURL : API_ETCD, API_RAFTD);
	q.node = draw_node(c);
	draw_credentials(c, &q);
	q.zone = draw_zone(c, &q);
	q.other_zone = draw_zone(c, &q);
	q.returns_previous = q.api != API_CURL && prng_below(c->prng, 4) == 0;
	snprintf(q.key, sizeof(q.key), "%s%c%u", zone_prefix(q.zone),
	    kind == REQUEST_LOCK ? 'l' : 'k',
	    (unsigned)prng_below(c->prng, KEYS_PER_ZONE));
	return q;
}

/* ---- send requests ------------------------------------------------------- */

struct request *
rights_start_request(struct rights *r, const struct request *draft)
{
	struct request *q = nonnull(malloc(sizeof(*q)));

	*q = *draft;
	q->id = ++r->request_count;
	r->request = grow_array(
	    r->request, &r->request_cap, q->id, sizeof(struct request *));
	r->request[q->id] = q;
	check_request_start(r, q);
	world_log(r->world,
	    "request %" PRIu64 ": kind %d of '%s'%s on n%u at entry %" PRIu64
	    " of %" PRIu64 ", %s, lease %" PRIu64,
	    q->id, q->kind, request_who(q),
	    q->token.text[0] ? " with token" : "", q->node + 1, q->applied,
	    q->committed, q->key, q->lease);
	return q;
}

static uint64_t
send_request(struct client *c, const struct request *draft)
{
	struct request *q = rights_start_request(c->rights, draft);

	return q->api == API_RAFTD ? raftd_request(c->rights, c->task, q)
				   : gateway_request(c->rights, c->task, q);
}

/* Wait about as long as a request takes. */
static void
hesitate(struct client *c)
{
	const struct swarm *conf = &c->rights->world->conf;

	task_sleep(
	    c->task, prng_below(c->prng,
			 2 * (conf->delay_us + conf->store_us) * SIM_US));
}

/* Create a lease and use it, while other clients guess its number. */
static void
use_new_lease(struct client *c, const struct request *grant)
{
	struct request q = draw_request(
	    c, prng_below(c->prng, 2) == 0 ? REQUEST_PUT : REQUEST_LOCK);

	q.lease = send_request(c, grant);
	if (q.lease == 0)
		return;
	c->rights->newest_lease = q.lease;
	rights_alert(c->rights, c->task);
	hesitate(c);
	(void)send_request(c, &q);
}

static void
make_request(struct client *c)
{
	static const uint64_t weight[REQUEST_KINDS] = {[REQUEST_READ] = 5,
	    [REQUEST_PUT] = 4,
	    [REQUEST_TXN] = 2,
	    [REQUEST_DELETE] = 1,
	    [REQUEST_GRANT] = 4,
	    [REQUEST_SHOW] = 2,
	    [REQUEST_RENEW] = 2,
	    [REQUEST_REVOKE] = 4,
	    [REQUEST_LOCK] = 1};
	struct rights *r = c->rights;
	struct request q = draw_request(c,
	    (enum request_kind)prng_weighted(c->prng, weight, REQUEST_KINDS));
	const bool may_attach = q.kind == REQUEST_PUT || q.kind == REQUEST_TXN;
	/* The ledger does not know the leases of jobs. */
	const bool guesses = r->world->conf.rules_workers == 0;

	if (q.kind > REQUEST_GRANT ||
	    (may_attach && prng_below(c->prng, 3) == 0))
		q.lease = r->newest_lease + ONE_OF(c->prng, 0, 0, 0, guesses);
	if (q.kind == REQUEST_READ) {
		q.is_stale = prng_below(c->prng, 2) == 0;
		if (prng_below(c->prng, 3) == 0)
			q.rev =
			    ledger_now(r->ledger)->rev + prng_below(c->prng, 3);
	}
	if (q.kind == REQUEST_GRANT)
		use_new_lease(c, &q);
	else
		(void)send_request(c, &q);
}

/* Cause an event for a watcher while its rights are changing. */
static void
write_to_suspect(struct client *c)
{
	struct rights *r = c->rights;
	struct request q = {.kind = REQUEST_PUT,
	    .api = API_RAFTD,
	    .has_certificate = true,
	    .zone = r->watched_zone[r->suspect]};

	r->suspect = STEADY_USER;
	q.node = draw_node(c);
	snprintf(q.key, sizeof(q.key), "%sk0", zone_prefix(q.zone));
	(void)send_request(c, &q);
}

static void
run_client(struct task *t, void *ctx)
{
	struct rights *r = ctx;
	struct world *w = r->world;
	struct client c = {r, t, &t->prng, r->client_count++, {.text = ""}};

	r->client[c.user] = t;
	while (task_continues(t)) {
		/* rights_alert() ends this wait early. */
		(void)task_wait(t,
		    w->now + prng_exp(c.prng, 2 * w->conf.think_us * SIM_US));
		hesitate(&c);
		if (c.user == STEADY_USER && r->suspect != STEADY_USER)
			write_to_suspect(&c);
		else
			make_request(&c);
	}
	r->client[c.user] = NULL;
}

static void
run_watcher(struct task *t, void *ctx)
{
	struct rights *r = ctx;
	struct world *w = r->world;
	struct client c = {r, t, &t->prng, r->watcher_count++, {.text = ""}};

	for (task_think(t); task_continues(t); task_think(t)) {
		struct request draft = draw_request(&c, REQUEST_WATCH), *q;
		const uint64_t rev = ledger_now(r->ledger)->rev;
		const uint64_t until = w->now + prng_below(c.prng, WATCH_NS);

		draft.rev = rev > 4 ? rev - prng_below(c.prng, 4) : 1;
		r->watched_zone[c.user] = draft.zone;
		q = rights_start_request(r, &draft);
		if (!(q->api == API_RAFTD ? raftd_watch(r, t, q, until)
					  : gateway_watch(r, t, q, until)))
			world_fail(w,
			    "rights: the watch of request %" PRIu64 " remains "
			    "open, but gets no events",
			    q->id);
	}
}

static void
run_kafka_client(struct task *t, void *ctx)
{
	struct rights *r = ctx;
	struct client c = {r, t, &t->prng, r->kafka_count++, {.text = ""}};

	for (task_think(t); task_continues(t); task_think(t)) {
		struct request q = {.api = API_KAFKA, .user = c.user};

		q.kind = c.user == STEADY_USER
			     ? REQUEST_PUT
			     : (enum request_kind)ONE_OF(c.prng, REQUEST_READ,
				   REQUEST_WATCH, REQUEST_WATCH, REQUEST_PUT);
		q.has_certificate = prng_below(c.prng, 6) != 0;
		q.node = draw_node(&c);
		q.zone = draw_zone(&c, &q);
		kafka_choose_node(r, t, &q);
		kafka_send_request(r, t, rights_start_request(r, &q));
	}
}

/* Send requests on one connection, until it fails. */
static void
use_kafka_login(struct client *c, struct request q)
{
	struct rights *r = c->rights;
	struct kafka_client k;
	bool is_open;

	kafka_client_init(&k, c->task);
	is_open = kafka_log_in(r, &k, &q);
	while (is_open && task_continues(c->task)) {
		q.kind = (enum request_kind)ONE_OF(
		    c->prng, REQUEST_READ, REQUEST_WATCH, REQUEST_PUT);
		is_open = kafka_send_on(r, &k, rights_start_request(r, &q)) ==
			  KAFKA_NONE;
		task_think(c->task);
	}
	kafka_client_release(&k);
}

/* Log in with the current password, or sometimes with the previous one. */
static void
run_kafka_user(struct task *t, void *ctx)
{
	struct rights *r = ctx;
	struct client c = {r, t, &t->prng, r->login_count++, {.text = ""}};
	struct request q = {
	    .api = API_KAFKA, .user = c.user, .has_login = true};

	for (task_think(t); task_continues(t); task_think(t)) {
		if (prng_below(c.prng, 4) != 0)
			q.token.password =
			    ledger_now(r->ledger)->users.user[c.user].password;
		q.node = draw_node(&c);
		q.zone = draw_zone(&c, &q);
		kafka_choose_node(r, t, &q);
		use_kafka_login(&c, q);
	}
}

/* ---- the workload -------------------------------------------------------- */

/* Start the spare server, which serves clients until the operator adds it. */
static void
start_spare(struct task *t, void *ctx)
{
	struct world *w = ctx;
	struct server *spare = w->group[1]->server[w->nodes - 1];

	task_sleep(t, prng_below(&t->prng, w->conf.duration_ms * SIM_MS));
	if (task_continues(t) && spare->starts == 0)
		server_start(spare);
}

static void *
start_clients(struct world *w)
{
	struct rights *r;

	if (w->conf.rights_clients == 0)
		return NULL;
	r = nonnull(calloc(1, sizeof(*r)));
	r->world = w;
	r->ledger = ledger_new();
	r->newest_lease = w->conf.rules_workers == 0 ? 1 : UINT32_MAX;
	access_files_start(r);
	check_rules_start(r);
	if (prng_below(&w->prng, 3) == 0)
		task_start(w, "starter of the spare", start_spare, w);
	if (w->conf.users_ms != 0)
		task_start(w, "root", change_users, r);
	for (unsigned i = 0; i < w->conf.rights_clients && i < USERS; i++) {
		task_start(w, "client", run_client, r);
		task_start(w, "watcher", run_watcher, r);
		if (has_access_rules(w))
			task_start(w, "Kafka client", run_kafka_client, r);
		if (has_kafka_logins(w))
			task_start(w, "Kafka user", run_kafka_user, r);
	}
	return r;
}

static void
on_commit(void *state, struct fsm_command *c, struct mp_span payload)
{
	check_rights_entry(state, c, payload);
}

static void
on_enforced(void *state, unsigned node, uint64_t version)
{
	check_rules_enforced(state, node, version);
}

static void
free_clients(void *state)
{
	struct rights *r = state;

	if (r == NULL)
		return;
	for (size_t id = 1; id <= r->request_count; id++)
		free(r->request[id]);
	free(r->request);
	access_files_free(r->files);
	check_rules_free(r->stored);
	ledger_free(r->ledger);
	free(r);
}

const struct workload rights_workload = {.start = start_clients,
    .free = free_clients,
    .committed = on_commit,
    .enforced = on_enforced};
