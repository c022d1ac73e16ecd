/*
 * raftd_service.c - raftd's end of a connection.
 */
#include "tests/sim/gateways/raftd_service.h"

#include <inttypes.h>
#include <stdio.h>

#include "raftd/server/clients/decide.h"
#include "tests/sim/gateways/node_rules.h"
#include "tests/sim/sim_clients.h"
#include "tests/sim/sim_server.h"

#define LOCAL_DELAY_NS (50 * SIM_US)
#define PAUSE_NS (5 * SIM_MS) /* until a busy server reads again */

struct raftd_conn {
	struct world *world;
	struct server *server;
	struct link_end *end;
	uint32_t number;
	char who[80];
	bool represents;
	uint64_t checked_version;     /* see WIRE_SERVER_CHECKED; 0: none */
	struct access_grants *grants; /* NULL: not collected yet */
};

static uint64_t
name_of(const struct raftd_conn *c)
{
	return conn_name(CONN_OWNER, 0, c->number);
}

static void
close_conn(struct raftd_conn *c)
{
	c->world->raftd_conn[c->number] = NULL;
	link_close(c->end);
	access_grants_free(c->grants);
	free(c);
}

/* ---- access rules -------------------------------------------------------- */

static const struct rule_set *
rules_of(const struct raftd_conn *c)
{
	return node_rules_get(
	    c->world, c->server->number, c->server->sim->group);
}

static struct sender
sender_of(struct raftd_conn *c)
{
	const struct access *rules = rule_set_get(rules_of(c));

	if (c->grants == NULL && rules != NULL)
		c->grants = nonnull(access_grants_new(
		    rules, c->who, c->server->sim->group, NULL));
	return (struct sender){c->who, c->represents, c->grants};
}

static bool
may_continue(
    uint64_t conn, struct mp_span method, struct mp_span params, void *world)
{
	struct raftd_conn *c =
	    ((struct world *)world)->raftd_conn[conn_epoch(conn)];
	struct sender sender;

	if (c == NULL)
		return true;
	sender = sender_of(c);
	return decide_may_continue(c->server->host, &sender, method, params);
}

void
raftd_service_review(struct world *w, struct server *s)
{
	for (size_t i = 0; i < w->raftd_conn_count; i++) {
		struct raftd_conn *c = w->raftd_conn[i];

		if (c != NULL && c->server == s) {
			access_grants_free(c->grants);
			c->grants = NULL;
		}
	}
	if (!server_is_up(s))
		return;
	host_review_reads(s->host, may_continue, w);
	server_wake(s);
}

/* ---- requests ------------------------------------------------------------ */

static void
refuse(struct raftd_conn *c, const struct frame *f, const struct wire_error *e)
{
	struct mp_buf b = {0};

	if (f->type != FRAME_REQUEST)
		return;
	frame_put_error(&b, f->msgid);
	wire_put_error(&b, e, true);
	mp_put_nil(&b);
	link_send(c->end, b.data, b.len);
	mp_buf_release(&b);
}

/* Answer the methods access.rules and access.denied.  Return false if not. */
static bool
answer_access(struct raftd_conn *c, const struct frame *f)
{
	static const struct wire_error unknown = {
	    .status = WIRE_BUSY, .message = "the rules are not known yet"};
	const struct access *rules = rule_set_get(rules_of(c));
	const bool wants_rules = mp_span_eq(f->method, "access.rules");
	struct mp_buf b = {0};

	if (!wants_rules && !mp_span_eq(f->method, "access.denied"))
		return false;
	if (wants_rules && access_is_unknown(rules)) {
		refuse(c, f, &unknown);
		return true;
	}
	frame_put_ok(&b, f->msgid);
	if (wants_rules)
		access_put_rules(&b, rules, rules_of(c)->version);
	else
		mp_put_nil(&b);
	link_send(c->end, b.data, b.len);
	mp_buf_release(&b);
	return true;
}

static void
handle_frame(struct raftd_conn *c, struct frame *f)
{
	static const struct wire_error reloaded = {
	    .status = WIRE_CONDITION, .message = "the rules have changed"};
	const struct sender sender = sender_of(c);
	struct host *h = c->server->host;
	struct mp_buf room = {0};
	struct decision d;

	if (c->checked_version != 0 &&
	    c->checked_version != rules_of(c)->version)
		refuse(c, f, &reloaded);
	else if (decide_is_server(&sender) && answer_access(c, f))
		return;
	else if (decide_request(h, &sender, f, &room, &d) != WIRE_OK)
		refuse(c, f, &d.why);
	else
		host_client_request(
		    h, name_of(c), f, d.flags | HOST_ERRORS_AS_MAP);
	mp_buf_release(&room);
}

static bool
on_request(void *ctx, const uint8_t *data, size_t len)
{
	struct raftd_conn *c = ctx;
	struct server *s = c->server;
	struct frame f;

	if (host_pause(s->host) != 0) {
		link_retry(c->end, PAUSE_NS);
		return false;
	}
	if (frame_parse(data, len, &f) < 0)
		abort();
	sim_log_verbose(s->sim, "s%u gets %.*s %u.%u", s->number + 1,
	    (int)f.method.len, (const char *)f.method.p, c->number,
	    (unsigned)f.msgid);
	handle_frame(c, &f);
	server_wake(s);
	return true;
}

static void
on_client_gone(void *ctx)
{
	struct raftd_conn *c = ctx;

	host_client_gone(c->server->host, name_of(c));
	server_wake(c->server);
	close_conn(c);
}

struct link *
raftd_service_connect(
    struct world *w, const struct raftd_hello *h, enum wire_status *why)
{
	static const struct link_handler handler = {on_request, on_client_gone};
	struct raftd_conn *c;
	struct link *l;

	/* The process of group 1 accepts all connections. */
	*why = !server_is_up(w->group[1]->server[h->node]) ? WIRE_UNREACHABLE
	       : h->group == 0 || h->group > w->groups	   ? WIRE_USAGE
	       : !server_is_up(w->group[h->group]->server[h->node])
		   ? WIRE_NO_LEADER
		   : WIRE_OK;
	if (*why != WIRE_OK)
		return NULL;
	l = link_new(w, LOCAL_DELAY_NS, w->conf.late_call_ppm);
	c = nonnull(malloc(sizeof(*c)));
	*c = (struct raftd_conn){.world = w,
	    .server = w->group[h->group]->server[h->node],
	    .end = &l->server,
	    .number = (uint32_t)w->raftd_conn_count++,
	    .represents = h->represents};
	snprintf(c->who, sizeof(c->who), "%s", h->who);
	if (sscanf(c->who, WIRE_SERVER_CHECKED "%" SCNu64,
		&c->checked_version) == 1)
		c->who[strlen(WIRE_SERVER)] = '\0';
	w->raftd_conn = grow_array(w->raftd_conn, &w->raftd_conn_cap, c->number,
	    sizeof(struct raftd_conn *));
	w->raftd_conn[c->number] = c;
	link_attach(c->end, &handler, c, &c->server->paused_until);
	return l;
}

void
raftd_service_send(
    void *world, uint64_t conn, const struct piece *pieces, unsigned count)
{
	const struct world *w = world;
	struct raftd_conn *c = w->raftd_conn[conn_epoch(conn)];
	struct mp_buf b;

	if (c == NULL)
		return;
	mp_buf_init(&b);
	for (unsigned i = 0; i < count; i++)
		mp_put_raw(&b, pieces[i].p, pieces[i].len);
	link_send(c->end, b.data, b.len);
	mp_buf_release(&b);
}

size_t
raftd_service_backlog(void *world, uint64_t conn)
{
	const struct world *w = world;
	const struct raftd_conn *c = w->raftd_conn[conn_epoch(conn)];

	return c != NULL ? c->end->link->client.unread * w->conf.unread_scale
			 : 0;
}

void
raftd_service_close_all(struct world *w, const struct server *s)
{
	for (size_t i = 0; i < w->raftd_conn_count; i++)
		if (w->raftd_conn[i] != NULL && w->raftd_conn[i]->server == s)
			close_conn(w->raftd_conn[i]);
}

void
raftd_service_free(struct world *w)
{
	for (size_t i = 0; i < w->raftd_conn_count; i++) {
		if (w->raftd_conn[i] != NULL)
			access_grants_free(w->raftd_conn[i]->grants);
		free(w->raftd_conn[i]);
	}
	free(w->raftd_conn);
	w->raftd_conn_count = 0;
}
