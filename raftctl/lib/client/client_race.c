/*
 * client_race.c - connect to further servers while the current one is late.
 *
 * If the current server does not greet the client soon, the client opens a
 * spare connection to the next server, and later to the others.  A spare
 * carries no calls.  It becomes the current connection if it is greeted first
 * and is in the same cluster (client_cluster.c).  Otherwise it affects no call.
 *
 * A busy machine is enough to start such a race.  A race therefore requires
 * that the results of all calls are independent of the server.  Other calls
 * leave their server only after connect_ms or greet_ms.
 */
#include <stddef.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/client/client_internal.h"

/* TLS and `hello` need two round trips; the third is a margin. */
#define GREETING_TRIPS 3
#define DELAY_DOUBLINGS_MAX 3

/* ---- calls that any server can take -------------------------------------- */

/* Return true for a read that is linearizable by default. */
static bool
is_cluster_read(struct mp_span method)
{
	static const char *const names[] = {"get", "list", "txn", "txn.read",
	    "lease.show", "lease.list", "lock.list", "job.queues", "keys.usage",
	    "stream.topics", "backup.index", NULL};

	for (const char *const *name = names; *name != NULL; name++)
		if (mp_span_eq(method, *name))
			return true;
	return false;
}

static bool
is_stale(struct mp_cur params)
{
	struct mp_span mode;
	struct mp_map options;
	uint32_t count = 0;

	(void)mp_read_array(&params, &count);
	while (count > 1 && mp_skip(&params) == 0)
		count--;
	return mp_read_mapping(&params, &options) == 0 &&
	       mp_get_bytes(&options, "read", &mode, SIZE_MAX) == 0 &&
	       mp_span_eq(mode, "stale");
}

bool
call_suits_any_server(const struct call *call)
{
	struct mp_cur c = mp_cur(call->data, call->len);
	struct mp_span method;

	if (call->flags & CLIENT_ONCE)
		return false;
	if (call->flags &
	    (CLIENT_SESSION | CLIENT_IDEMPOTENT | CLIENT_ANY_SERVER))
		return true;
	return (call->flags & CLIENT_READ) && mp_read_bytes(&c, &method) == 0 &&
	       is_cluster_read(method) && !is_stale(c);
}

static bool
may_move(const struct call_list *list)
{
	const struct call *call;

	TAILQ_FOREACH (call, list, link)
		if (!call_suits_any_server(call))
			return false;
	return true;
}

/* A server gets a write before its greeting while it is the only entry. */
static bool
has_write(const struct conn *c)
{
	const struct call *call;

	TAILQ_FOREACH (call, &c->calls, link)
		if ((call->flags & CLIENT_READ) == 0)
			return true;
	return false;
}

/* ---- the race ------------------------------------------------------------ */

static bool
may_race(const struct client *cl)
{
	const struct conn *c = &cl->conns[cl->current];

	return cl->pending > 0 && !cl->set->explain &&
	       !cl->leader.has_gone_back && link_is_unfinished(c) &&
	       may_move(&cl->queue) && may_move(&cl->waiting) &&
	       may_move(&c->calls) && !has_write(c);
}

static void delay_cb(struct deadline *);

static void
start_delay(struct client *cl)
{
	struct race *r = &cl->race;
	const unsigned doublings =
	    r->spares < DELAY_DOUBLINGS_MAX ? r->spares : DELAY_DOUBLINGS_MAX;

	r->delay.expired_cb = delay_cb;
	client_set_deadline(cl->set, &r->delay,
	    mono_ns() + ((cl->set->race_ns + r->usual_ns) << doublings));
}

static void
open_spare(struct client *cl)
{
	struct race *r = &cl->race;
	unsigned next;
	struct conn *c;

	while ((next = server_next_index(cl->set, r->last)) != cl->current &&
	       may_race(cl)) {
		r->last = next;
		c = &cl->conns[next];
		if (!server_is_listed(cl->set, next) ||
		    c->state != CONN_CLOSED ||
		    !endpoint_is_same_kind(
			c->endpoint, cl->conns[cl->current].endpoint))
			continue;
		r->spares++;
		c->is_spare = true;
		conn_open(c);
		start_delay(cl);
		return;
	}
}

static void
delay_cb(struct deadline *d)
{
	open_spare(
	    (struct client *)((char *)d - offsetof(struct client, race.delay)));
}

void
race_note_dialed(struct conn *c)
{
	struct client *cl = c->client;

	if (c != &cl->conns[cl->current] || servers_count(cl->set) == 1)
		return;
	cl->race.spares = 0;
	cl->race.last = cl->current;
	start_delay(cl);
}

void
race_skip_delay(struct client *cl)
{
	const struct tls_agent *agent = cl->set->tls.agent;
	char address[ENDPOINT_TEXT_MAX];

	cl->race.is_early = false;
	if (agent == NULL || servers_count(cl->set) == 1 || !may_race(cl))
		return;
	endpoint_addr_text(server_address(cl->set, cl->current), address);
	cl->race.is_early = agent->was_late(address);
	if (cl->race.is_early)
		open_spare(cl);
}

/* Record whether the current server was late. */
static void
tell_later_commands(const struct client *cl, bool is_late)
{
	char address[ENDPOINT_TEXT_MAX];

	if (cl->set->tls.agent == NULL)
		return;
	endpoint_addr_text(server_address(cl->set, cl->current), address);
	(void)cl->set->tls.agent->set_late(is_late ? address : NULL);
}

void
race_note_progress(struct conn *c)
{
	struct client *cl = c->client;

	if (c != &cl->conns[cl->current] || servers_count(cl->set) == 1)
		return;
	if (c->state == CONN_CONNECTING && !cl->race.is_early) {
		const uint64_t ns = GREETING_TRIPS * c->connect_trip_ns;

		if (ns > cl->race.usual_ns)
			cl->race.usual_ns = ns;
		/* All servers may be this distant, so save the handshakes. */
		for (unsigned i = 0; i < cl->set->server_max; i++)
			if (race_is_spare(&cl->conns[i]) &&
			    cl->conns[i].state != CONN_OPEN)
				conn_close(&cl->conns[i]);
		cl->race.spares = 0;
		cl->race.last = cl->current;
	}
	start_delay(cl);
}

bool
race_is_spare(const struct conn *c)
{
	return c->is_spare && c != &c->client->conns[c->client->current];
}

/* Return true if the server is in contact with a leader of our group. */
static bool
is_useful(const struct conn *c, const struct frame *f)
{
	struct mp_cur result = mp_cur_span(f->result);
	struct mp_map m;
	uint64_t n;

	return f->type == FRAME_RESPONSE && f->msgid == c->hello_msgid &&
	       mp_read_mapping(&result, &m) == 0 &&
	       mp_get_u64(&m, "leader", &n) == 0 &&
	       (c->client->set->group == NULL ||
		   mp_get_u64(&m, "group", &n) == 0);
}

enum race_verdict
race_judge(struct conn *c, const struct frame *f)
{
	struct client *cl = c->client;
	struct conn *late = &cl->conns[cl->current];
	enum race_verdict verdict;

	if (!may_race(cl))
		return RACE_LOST;
	if (f == NULL)
		verdict = cluster_check_poll(c);
	else if (c->check != NULL)
		verdict = cluster_check_response(c, f);
	else
		verdict = is_useful(c, f) ? cluster_check_begin(c, f->result)
					  : RACE_LOST;
	if (verdict != RACE_WON)
		return verdict;
	if (!cl->race.is_early)
		tell_later_commands(cl, true);
	late->endpoint->failed = true;
	client_take_back_reads(late);
	leader_leave_home(cl, conn_server(c));
	return RACE_WON;
}

void
race_note_greeting(struct conn *c)
{
	struct client *cl = c->client;

	if (cl->race.is_early && !c->is_spare)
		tell_later_commands(cl, false);
	c->is_spare = cl->leader.has_gone_back = false;
	cl->race.usual_ns = c->responded_ns - c->dialed_ns;
	deadline_cancel(&cl->set->deadlines, &cl->race.delay);
}
