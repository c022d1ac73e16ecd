/*
 * raftd_service.c - raftd's end of a connection.
 */
#include "tests/sim/gateways/raftd_service.h"

#include <stdio.h>

#include "raftctl/lib/wire/guard.h"
#include "raftctl/lib/wire/registry.h"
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
	free(c);
}

/* Return true for the server's processes, and for their write of the users. */
static bool
is_from_server(const struct raftd_conn *c, const struct frame *f)
{
	struct mp_cur cur = mp_cur_span(f->params);
	struct mp_span key;
	uint32_t count;

	return c->represents && (strcmp(c->who, WIRE_SERVER) == 0 ||
				    (mp_span_eq(f->method, "put") &&
					mp_read_array(&cur, &count) == 0 &&
					mp_peek(&cur) == MP_STR &&
					mp_read_bytes(&cur, &key) == 0 &&
					registry_is_auth(key)));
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
	if (frame_parse(data, len, &f) < 0 || guard_unwrap(&f) < 0)
		abort();
	sim_log_verbose(s->sim, "s%u gets %.*s %u.%u", s->number + 1,
	    (int)f.method.len, (const char *)f.method.p, c->number,
	    (unsigned)f.msgid);
	host_client_request(s->host, name_of(c), &f,
	    HOST_ERRORS_AS_MAP | (is_from_server(c, &f) ? HOST_SERVER : 0));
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
	for (size_t i = 0; i < w->raftd_conn_count; i++)
		free(w->raftd_conn[i]);
	free(w->raftd_conn);
	w->raftd_conn_count = 0;
}
