/*
 * check_rights.c - compare requests and entries with the rights.
 */
#include "tests/sim/gateways/rights/check_rights.h"

#include <inttypes.h>

#include "raftd/gateway/gateway.h"
#include "tests/sim/gateways/processes.h"
#include "tests/sim/gateways/rights/access_files.h"
#include "tests/sim/gateways/rights/ledger.h"
#include "tests/sim/gateways/rules/check_rules.h"
#include "tests/sim/sim_server.h"

/* The entries and the time in which a request may have been decided. */
struct window {
	uint64_t first, last;
	uint64_t since_ns;
	bool checks_lease;
	unsigned revealed; /* zones that the client must also be able to read */
};

/* The decisions that are possible in a window, as bits. */
enum { MAY_ALLOW = 1, MAY_DENY = 2 };

static void
fail(const struct rights *r, const struct request *q, const char *what)
{
	static const char *const kinds[REQUEST_KINDS] = {"read", "watch", "put",
	    "transaction", "delete", "grant", "show", "renewal", "revoke",
	    "lock", "job"};
	static const char *const apis[] = {"etcd", "curl", "raftd", "kafka"};

	world_fail(r->world,
	    "rights: request %" PRIu64 " (%s %s of u%u on n%u) %s", q->id,
	    apis[q->api], kinds[q->kind], q->user, q->node + 1, what);
}

/* ---- the rules of the manual --------------------------------------------- */

/* Return the rights that a request needs for its keys. */
static struct zones
needs_of(const struct request *q)
{
	const unsigned zone = 1u << q->zone;

	switch (q->kind) {
	case REQUEST_READ:
	case REQUEST_WATCH:
		return (struct zones){zone, 0};
	case REQUEST_PUT:
	case REQUEST_DELETE:
		return (struct zones){q->returns_previous ? zone : 0, zone};
	case REQUEST_TXN:
		return (struct zones){1u << q->other_zone, zone};
	case REQUEST_LOCK:
	case REQUEST_TAKE:
		return (struct zones){zone, zone};
	default:
		return (struct zones){0, 0};
	}
}

static bool
covers(struct zones have, struct zones need)
{
	return (need.read & ~have.read) == 0 && (need.write & ~have.write) == 0;
}

static bool
has_user(const struct users *t, const struct request *q)
{
	const struct user *u = &t->user[q->user];

	if (q->token.text[0] == '\0')
		return q->has_certificate && u->exists;
	return u->exists && u->password == q->token.password &&
	       t->secret == q->token.secret;
}

static bool
has_password(const struct users *t, const struct request *q)
{
	return t->user[q->user].exists &&
	       t->user[q->user].password == q->token.password;
}

/* `held` has the zones of the request's lease. */
static bool
table_allows(const struct users *t, const struct request *q, struct zones need,
    unsigned held)
{
	if (q->has_login)
		return has_password(t, q);
	if (q->api == API_RAFTD || q->api == API_KAFKA || t->secret == 0)
		return true;
	if (q->kind == REQUEST_SHOW)
		need.read |= held;
	else
		need.write |= held;
	return has_user(t, q) && covers(t->user[q->user].zones, need);
}

static bool
file_allows(const struct access_file *f, const struct request *q,
    struct zones need, unsigned held)
{
	const struct zones have = access_file_zones(f, q);
	const bool is_empty = held == 0;

	need.write |= held;
	if (is_empty && (q->kind == REQUEST_SHOW || q->kind == REQUEST_REVOKE))
		need.write |= EVERY_KEY;
	if (q->kind == REQUEST_GRANT || (is_empty && q->kind == REQUEST_RENEW))
		return have.write != 0;
	return covers(have, need);
}

/* ---- windows ------------------------------------------------------------- */

/* Return the decisions of the stored rules that the node may have used. */
static unsigned
decide_stored(const struct rights *r, const struct request *q,
    const struct window *w, struct zones need, unsigned held)
{
	const struct moment *m = r->ledger->moment;
	const uint64_t oldest = check_rules_oldest(r, q->node, w->since_ns);
	unsigned decisions = 0;

	for (uint64_t i = r->ledger->last;;
	     i = ledger_find(r->ledger, m[i].rules_rev) - 1) {
		const struct access_file *f = check_rules_at(r, i);

		decisions |= f == NULL || file_allows(f, q, need, held)
				 ? MAY_ALLOW
				 : MAY_DENY;
		if (m[i].rules_rev == m[oldest].rules_rev)
			return decisions;
	}
}

/* Return the decisions if the lease has the zones `held`. */
static unsigned
decide_with_lease(const struct rights *r, const struct request *q,
    const struct window *w, unsigned held)
{
	const struct access_file *file = r->files->version[q->node];
	struct zones need = needs_of(q);
	unsigned table = 0, files = 0, stored;

	need.read |= w->revealed;
	for (uint64_t i = w->first; i <= w->last; i++)
		table |=
		    table_allows(&r->ledger->moment[i].users, q, need, held)
			? MAY_ALLOW
			: MAY_DENY;
	/* EXCUSE: "A write that the server has accepted before the reload" */
	for (size_t n = r->files->count[q->node];
	     n-- > 0 && file[n].replaced_ns >= w->since_ns;)
		files |=
		    file_allows(&file[n], q, need, held) ? MAY_ALLOW : MAY_DENY;
	stored = decide_stored(r, q, w, need, held);
	return (table & files & stored & MAY_ALLOW) |
	       ((table | files | stored) & MAY_DENY);
}

static unsigned
decide(const struct rights *r, const struct request *q, const struct window *w)
{
	unsigned decisions = 0, tried = 0;

	for (uint64_t i = w->first; i <= w->last; i++) {
		const unsigned held =
		    w->checks_lease
			? moment_lease_zones(&r->ledger->moment[i], q->lease)
			: 0;

		if ((tried >> held & 1) == 0)
			decisions |= decide_with_lease(r, q, w, held);
		tried |= 1u << held;
	}
	return decisions;
}

uint64_t
node_applied(const struct rights *r, unsigned node)
{
	const struct server *s = r->world->group[1]->server[node];

	return server_is_up(s) ? host_applied(s->host) : 0;
}

static bool
is_local(const struct request *q)
{
	return !q->has_login && (q->is_stale || q->kind == REQUEST_WATCH);
}

/*
 * Return the oldest state that the request's server has had since the request
 * began.  After a restart, a server applies its log again.
 */
static uint64_t
oldest_applied(const struct rights *r, const struct request *q)
{
	return r->world->group[1]->server[q->node]->life != q->life
		   ? 0
		   : q->applied;
}

/* Return the window from the start of a request until now. */
static struct window
window_of(const struct rights *r, const struct request *q)
{
	struct window w = {.first = q->committed,
	    .last = r->ledger->last,
	    .since_ns = q->began_ns,
	    .checks_lease = true};

	/* EXCUSE: "reads and watches follow the users of their server" */
	if (is_local(q))
		w.first = oldest_applied(r, q);
	/* A new server must not rely on entries from before its start. */
	if (w.first < r->joined[q->node])
		w.first = r->joined[q->node];
	return w;
}

/* ---- responses ----------------------------------------------------------- */

void
check_request_start(struct rights *r, struct request *q)
{
	const struct server *s = r->world->group[1]->server[q->node];
	struct process *gateway =
	    process_find(r->world, q->node, SERVICE_GATEWAY);
	const uint64_t kafka_rules = process_kafka_rules(r->world, q->node);

	q->began_ns = r->world->now;
	q->committed = r->ledger->last;
	q->applied = node_applied(r, q->node);
	q->life = s->life;
	q->watched = q->rev;
	q->kafka_ns = kafka_rules != 0
			  ? node_rules_began_ns(r->world, q->node, kafka_rules)
			  : q->began_ns;
	if (gateway != NULL)
		q->gateway_table =
		    ledger_find(r->ledger, gateway_of(gateway)->auth.table_rev);
	if (is_local(q) && q->applied < r->joined[q->node])
		mark(MARK_RIGHTS_NEW_SERVER);
	else if (is_local(q) && r->ledger->moment[q->applied].users_rev !=
				    ledger_now(r->ledger)->users_rev)
		mark(MARK_RIGHTS_OLD_TABLE);
}

static void
check_revealed(struct rights *r, const struct request *q, struct revealed data,
    struct window w)
{
	const uint64_t index = ledger_find(r->ledger, data.rev);

	if (index > w.first)
		w.first = index;
	w.revealed = data.zones;
	if (index > w.last)
		fail(r, q, "gets a revision that is not committed");
	else if ((decide(r, q, &w) & MAY_ALLOW) == 0)
		fail(r, q, "gets data without the right");
}

void
check_request_served(struct rights *r, struct request *q, struct revealed data)
{
	struct window w = window_of(r, q);

	mark(MARK_RIGHTS_SERVED);
	/* check_rights_entry() has checked these, and they reveal nothing. */
	if (q->kind == REQUEST_RENEW || q->kind == REQUEST_REVOKE)
		return;
	w.checks_lease = q->kind == REQUEST_SHOW;
	if (q->kind == REQUEST_READ && q->rev > data.rev)
		data.rev = q->rev;
	if (q->kind == REQUEST_READ &&
	    q->rev > r->ledger->moment[q->committed].rev)
		mark(MARK_RIGHTS_FUTURE_READ);
	check_revealed(r, q, data, w);
}

/*
 * Return the window of a refusal, which can rely on an older state.
 * EXCUSE: "A server can deny a request that has just become allowed"
 */
static struct window
window_of_refusal(const struct rights *r, const struct request *q)
{
	struct window w = window_of(r, q);

	if (q->lease != 0 && oldest_applied(r, q) < w.first)
		w.first = oldest_applied(r, q);
	if (is_local(q))
		w.first = q->gateway_table;
	if (q->api == API_KAFKA)
		w.since_ns = q->kafka_ns;
	return w;
}

/* Count the waits that a change of the stored rules has ended. */
static void
mark_ended_wait(const struct rights *r, const struct request *q)
{
	const struct access_file *then = check_rules_at(r, q->committed);

	if (then == check_rules_at(r, r->ledger->last) ||
	    (then != NULL && !file_allows(then, q, needs_of(q), 0)))
		return;
	if (q->kind == REQUEST_TAKE)
		mark(MARK_RULES_WORKER_ENDED);
	else if (q->kind == REQUEST_WATCH)
		mark(q->api == API_KAFKA ? MARK_RULES_FETCH_ENDED
					 : MARK_RULES_WATCH_ENDED);
}

void
check_request_denied(struct rights *r, struct request *q)
{
	const struct window w = window_of_refusal(r, q);
	struct window start = w;

	start.first = start.last = q->committed;
	q->is_denied = true;
	mark(MARK_RIGHTS_DENIED);
	mark_ended_wait(r, q);
	if (decide(r, q, &start) & MAY_ALLOW) {
		const struct moment *then = &r->ledger->moment[q->committed];

		if (q->lease != 0 && moment_lease_zones(then, q->lease) == 0)
			mark(MARK_RIGHTS_LEASE_RACE);
		else if (q->kind == REQUEST_WATCH)
			mark(MARK_RIGHTS_WATCH_LOCKED_OUT);
		else if (then->users_rev != ledger_now(r->ledger)->users_rev)
			mark(MARK_RIGHTS_TABLE_RACE);
	}
	if (q->is_applied)
		fail(r, q, "is denied, but has taken effect");
	else if ((decide(r, q, &w) & MAY_DENY) == 0)
		fail(r, q, "is denied although it had the right all the time");
}

void
check_request_revoked(struct rights *r, struct request *q)
{
	struct zones had = {0};

	mark(MARK_RIGHTS_STREAM_REVOKED);
	for (uint64_t i = q->gateway_table; i <= r->ledger->last; i++) {
		const struct users *t = &r->ledger->moment[i].users;

		/* Without authentication, a client may use every key. */
		had.read |=
		    t->secret == 0 ? EVERY_KEY : t->user[q->user].zones.read;
		had.write |= t->user[q->user].zones.write;
		if (!table_allows(t, q, had, 0))
			return;
	}
	fail(r, q, "is ended although its user has lost no permission");
}

bool
check_login(struct rights *r, unsigned user, uint64_t since, struct token *k)
{
	bool is_unique = true;

	k->secret = 0;
	for (uint64_t i = since; i <= r->ledger->last; i++) {
		const struct users *t = &r->ledger->moment[i].users;

		if (t->secret == 0 || t->user[user].password != k->password)
			continue;
		is_unique &= k->secret == 0 || k->secret == t->secret;
		k->secret = t->secret;
	}
	mark(MARK_RIGHTS_LOGIN);
	if (k->secret == 0)
		world_fail(r->world,
		    "rights: u%u gets a token for an invalid password", user);
	return is_unique;
}

void
check_kafka_login(
    struct rights *r, const struct request *q, uint64_t since, bool is_accepted)
{
	mark(MARK_RIGHTS_LOGIN);
	for (uint64_t i = since; i <= r->ledger->last; i++)
		if (has_password(&r->ledger->moment[i].users, q) == is_accepted)
			return;
	world_fail(r->world, "rights: the Kafka login of u%u %s", q->user,
	    is_accepted ? "succeeds with an invalid password"
			: "fails with a valid password");
}

/* ---- watches ------------------------------------------------------------- */

bool
watch_is_behind(const struct rights *r, const struct request *q, uint64_t index)
{
	/* An entry has several revisions if leases expire with it. */
	for (uint64_t i = ledger_find(r->ledger, q->watched) + 1; i <= index;
	     i++)
		if (r->ledger->moment[i].changed >> q->zone & 1)
			return true;
	return false;
}

void
check_watch_event(struct rights *r, struct request *q, struct revealed data)
{
	const uint64_t index = ledger_find(r->ledger, data.rev);
	struct window w = window_of(r, q);

	mark(MARK_RIGHTS_EVENT);
	if (index <= w.last) {
		const struct moment *m = &r->ledger->moment[index];

		if (m->committed_ns > w.since_ns)
			w.since_ns = m->committed_ns;
		if (m->users_rev > r->ledger->moment[q->committed].users_rev)
			mark(MARK_RIGHTS_EVENT_AFTER_CHANGE);
	}
	check_revealed(r, q, data, w);
	if (data.rev < q->watched)
		fail(r, q, "gets an event out of order");
	else if (watch_is_behind(r, q, index - 1))
		fail(r, q, "loses an event");
	q->watched = data.rev;
}

void
check_fetched_record(struct rights *r, struct request *q, uint64_t id)
{
	struct window w = window_of(r, q), written;
	struct request *put = id <= r->request_count ? r->request[id] : NULL;

	mark(MARK_RIGHTS_RECORD);
	if (put == NULL || put->api != API_KAFKA || put->zone != q->zone) {
		fail(r, q, "gets a record that was not sent to its topic");
		return;
	}
	/* EXCUSE: "can therefore still write or delete records" */
	written = window_of(r, put);
	put->is_applied = true;
	if (put->is_denied || (decide(r, put, &written) & MAY_ALLOW) == 0)
		fail(r, put, "takes effect without the right");
	if (put->began_ns > w.since_ns)
		w.since_ns = put->began_ns;
	if (q->has_login && put->committed > w.first)
		w.first = put->committed;
	check_revealed(r, q, (struct revealed){0, 0}, w);
}

void
check_taken_job(struct rights *r, struct request *q, uint64_t sent_ns)
{
	struct window w = window_of(r, q);

	if (sent_ns != 0)
		mark(MARK_RULES_JOB_TAKEN);
	if (sent_ns > w.since_ns)
		w.since_ns = sent_ns;
	check_revealed(r, q, (struct revealed){0, 0}, w);
}

/* ---- entries ------------------------------------------------------------- */

/* Return true if the last entry may be the effect of this request. */
static bool
may_take_effect(const struct rights *r, const struct request *q)
{
	struct window w = window_of(r, q);

	w.first = w.last = r->ledger->last - 1;
	return (decide(r, q, &w) & MAY_ALLOW) != 0;
}

/*
 * Check an effect that does not name its request.  Some request of this kind
 * must have the right.  A lock of etcd can be denied while it is in the queue.
 * A renewal can be denied when the gateway repeats it after a timeout.
 * EXCUSE: "A denied lock or renewal can have taken effect"
 */
static void
check_effect(
    struct rights *r, enum request_kind kind, const char *name, uint64_t lease)
{
	const struct request *newest = NULL;

	for (size_t id = r->request_count; id > 0; id--) {
		const struct request *q = r->request[id];

		if (q->kind != kind || q->lease != lease ||
		    (name != NULL &&
			strncmp(q->key, name, strlen(q->key)) != 0))
			continue;
		if ((!q->is_denied || kind == REQUEST_LOCK ||
			kind == REQUEST_RENEW) &&
		    may_take_effect(r, q))
			return;
		if (newest == NULL)
			newest = q;
	}
	if (newest != NULL)
		fail(r, newest, "takes effect without the right");
	else
		world_fail(r->world,
		    "rights: entry %" PRIu64 " has an effect without a request",
		    r->ledger->last);
}

static void
check_new_item(struct rights *r, const struct item *it)
{
	struct request *q = r->request[it->request];

	if (it->request == 0) {
		check_effect(r, REQUEST_LOCK, it->name, it->lease);
		return;
	}
	q->is_applied = true;
	if (q->is_denied)
		fail(r, q, "is denied, but takes effect");
	else if (!may_take_effect(r, q))
		fail(r, q, "takes effect without the right");
}

static void
check_items(struct rights *r)
{
	const struct moment *now = ledger_now(r->ledger), *before = now - 1;

	for (size_t i = 0; i < now->item_count; i++) {
		const struct item *old = moment_find(before, &now->item[i]);

		if (now->item[i].zone != EVERY_KEY &&
		    (old == NULL || old->rev != now->item[i].rev))
			check_new_item(r, &now->item[i]);
	}
	for (size_t i = 0; i < before->item_count; i++) {
		const struct item *it = &before->item[i];

		/* The gateway removes a client from a lock's queue itself. */
		if (moment_find(now, it) == NULL &&
		    (it->request != 0 || it->is_lock) &&
		    (it->lease == 0 || ledger_has_lease(r->ledger, it->lease)))
			check_effect(r, REQUEST_DELETE, it->name, 0);
	}
}

/* The first parameter is a lease, or an array of leases. */
static void
check_named_leases(
    struct rights *r, enum request_kind kind, struct mp_span params)
{
	struct mp_cur cur = mp_cur_span(params);
	uint32_t count;
	uint64_t lease;

	(void)mp_read_array(&cur, &count);
	if (mp_read_array(&cur, &count) < 0)
		count = 1;
	while (count-- > 0 && mp_read_u64(&cur, &lease) == 0)
		if (kind == REQUEST_REVOKE ||
		    ledger_has_lease(r->ledger, lease))
			check_effect(r, kind, NULL, lease);
}

void
check_rights_entry(
    struct rights *r, struct fsm_command *c, struct mp_span payload)
{
	const struct world *w = r->world;
	const bool is_executed = ledger_apply(r->ledger, c, payload, w->now);

	for (unsigned n = 0; n < w->nodes; n++)
		if (n >= w->conf.servers && w->group[1]->server[n]->starts == 0)
			r->joined[n] = r->ledger->last;
	check_items(r);
	if (is_executed && mp_span_eq(c->method, "lease.revoke"))
		check_named_leases(r, REQUEST_REVOKE, c->params);
	if (is_executed && mp_span_eq(c->method, "lease.renew"))
		check_named_leases(r, REQUEST_RENEW, c->params);
}
