/*
 * kv_clients.c - clients and the history of their operations.
 */
#include "tests/sim/kv_clients.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/wire/frame.h"
#include "raftctl/lib/wire/wire.h"
#include "tests/sim/check_storage.h"
#include "tests/sim/model.h"
#include "tests/sim/operator.h"
#include "tests/sim/planned_faults.h"
#include "tests/sim/sim_server.h"
#include "tests/sim/stream_clients.h"
#include "tests/sim/txn_clients.h"

#define NO_SERVER UINT32_MAX
#define PAUSED_WAIT_MS 5
#define TRIES_MAX 20
#define NAME_LEN_MAX 32 /* a short prefix and 20 digits */
/* bit of the knob `levels` that enables choose_extra(); no server uses it */
#define LEVELS_EXTRA (1u << 17)

struct client {
	unsigned server;	  /* NO_SERVER: not connected */
	uint32_t epoch;		  /* number of the connection */
	uint64_t op;		  /* the open operation, or 0 */
	uint64_t seq;		  /* last number in its session */
	const struct op *earlier; /* for the next if_seq, or NULL */
	bool retrying;		  /* the open operation will be sent again */
	bool delivered;		  /* the server has received the request */
	uint32_t life;		  /* life of that server */
	uint32_t token;		  /* of the next EV_CLIENT event */
	bool timer_set;		  /* the timer runs, see start_timer() */
};

/* A request or a response in transit. */
struct packet {
	unsigned client, server;
	uint32_t epoch;
	uint64_t op;
	uint8_t *data;
	size_t len;
};

struct clients {
	struct prng prng;
	struct client client[SIM_CLIENTS_MAX];
	bool stopped;
	bool had_alarm;	  /* a client has tried to activate the alarm */
	bool disarms;	  /* the next operation deactivates the alarm */
	uint32_t servers; /* allowed servers, one bit each */
	struct op **chunk;
	size_t op_count, chunk_count;
	struct packet *packet;
	uint32_t *free_packet;
	uint32_t packet_count, free_count;
	struct mp_buf buf;
};

#define OPS_PER_CHUNK 4096

/* ---- operations --------------------------------------------------------- */

struct op *
clients_op(struct sim *sim, uint64_t id)
{
	struct clients *c = sim->clients;

	if (id == 0 || id > c->op_count)
		return NULL;
	return &c->chunk[(id - 1) / OPS_PER_CHUNK][(id - 1) % OPS_PER_CHUNK];
}

uint64_t
clients_op_count(const struct sim *sim)
{
	return sim->clients->op_count;
}

static struct op *
add_op(struct sim *sim)
{
	struct clients *c = sim->clients;

	if (c->op_count == c->chunk_count * OPS_PER_CHUNK) {
		c->chunk = nonnull(realloc(
		    c->chunk, (c->chunk_count + 1) * sizeof(c->chunk[0])));
		c->chunk[c->chunk_count++] =
		    nonnull(calloc(OPS_PER_CHUNK, sizeof(struct op)));
	}
	c->op_count++;
	clients_op(sim, c->op_count)->id = c->op_count;
	return clients_op(sim, c->op_count);
}

/*
 * Write a prefix and a number, such as "k7", and return the length.  The result
 * has no NUL.  snprintf() would take longer than the rest of a request.
 */
static size_t
format_name(char buf[NAME_LEN_MAX], const char *prefix, uint64_t number)
{
	size_t len = strlen(prefix), end = len + 1;

	memcpy(buf, prefix, len);
	for (uint64_t n = number; n >= 10; n /= 10)
		end++;
	for (size_t at = end; at > len; number /= 10)
		buf[--at] = (char)('0' + number % 10);
	return end;
}

/* Encode the value that operation id writes: "o17." and padding. */
void
clients_put_value(struct sim *sim, struct mp_buf *b, uint64_t id)
{
	uint64_t max = sim->conf.value_max;
	size_t pad = max > 24 ? id * 2654435761u % (max - 24) : 0;
	size_t len;
	char *dst;

	if (pad > 64 && id % 8 != 0 && sim->conf.plots != PLANNED_LIMP)
		pad %= 64;
	dst = nonnull(malloc(NAME_LEN_MAX + pad));
	len = format_name(dst, "o", id);
	dst[len++] = '.';
	memset(dst + len, 'x', pad);
	mp_put_bin(b, dst, len + pad);
	free(dst);
}

void
clients_put_session(struct mp_buf *b, const struct op *op)
{
	char name[NAME_LEN_MAX];

	mp_put_str(b, "session");
	mp_put_strn(b, name, format_name(name, "c", op->client));
	mp_put_kv_u64(b, "seq", op->seq);
	/* Only one operation is open, but if_seq needs an earlier outcome. */
	mp_put_kv_u64(b, "ack", (op->earlier != NULL ? op->earlier : op)->seq);
	if (op->earlier != NULL)
		mp_put_kv_u64(b, "if_seq", op->earlier->seq);
}

/*
 * Choose by the ID, because an additional random number would change the
 * following ones.
 */
static bool
reads_by_lease(const struct sim *sim, const struct op *op)
{
	return op->id * 7919 % 1000003 < sim->conf.lease_ppm;
}

static bool
is_alarm(const struct op *op)
{
	return op->kind == OP_ALARM_ON || op->kind == OP_ALARM_OFF;
}

/* Encode the params of OP_IMPORT or OP_ENTRY, except for the options. */
static void
encode_entry(struct sim *sim, const struct op *op, struct mp_buf *b)
{
	char key[NAME_LEN_MAX];

	if (op->kind == OP_ENTRY) {
		mp_put_str(b, MODEL_TOPIC);
		mp_put_array(b, 1);
	} else {
		/* The ID can be lower or higher than the revision. */
		snprintf(key, sizeof(key), MODEL_TOPIC "/%016" PRIu64 "-0000",
		    op->id * (1 + op->key % 3));
		mp_put_str(b, key);
	}
	clients_put_value(sim, b, op->id);
}

/* Encode the request of an operation. */
static void
encode_request(struct sim *sim, const struct op *op, struct mp_buf *b)
{
	static const char *const method[OP_KIND_COUNT] = {"put", "get", "put",
	    "put", "delete", "put", "append", "alarm.activate",
	    "alarm.deactivate"};
	char key[NAME_LEN_MAX], name[NAME_LEN_MAX];
	size_t len = format_name(key, "k", op->key);
	uint32_t session =
	    op->seq > 0 ? CLIENT_SESSION_PAIRS + (op->earlier != NULL) : 0;
	bool cond = op->kind == OP_APPEND || op->kind == OP_CAS;

	if (op->command.len > 0) {
		mp_buf_reset(b);
		mp_put_array(b, 4);
		mp_put_u64(b, FRAME_REQUEST);
		mp_put_u64(b, (uint32_t)op->id);
		mp_put_raw(b, op->command.data, op->command.len);
		return;
	}
	if (sim->conf.streams != 0) {
		streams_sim_encode(sim, op, b);
		return;
	}
	mp_buf_reset(b);
	frame_put_request(b, (uint32_t)op->id, method[op->kind]);
	switch (op->kind) {
	case OP_GET:
		mp_put_array(b, 2);
		mp_put_bin(b, key, len);
		mp_put_map(b, 1);
		mp_put_kv_str(b, "read",
		    reads_by_lease(sim, op) ? "lease" : "linearizable");
		break;
	case OP_DELETE:
		/* The second key never exists.  It contains the ID of the
		 * operation. */
		mp_put_array(b, session > 0 ? 2 : 1);
		mp_put_array(b, 2);
		mp_put_bin(b, key, len);
		len = format_name(name, "~o", op->id);
		name[len++] = '.';
		mp_put_bin(b, name, len);
		if (session > 0)
			mp_put_map(b, session);
		break;
	case OP_IMPORT:
	case OP_ENTRY:
		mp_put_array(b, 3);
		encode_entry(sim, op, b);
		mp_put_map(b, session);
		break;
	case OP_ALARM_ON:
	case OP_ALARM_OFF:
		mp_put_array(b, 2);
		mp_put_u64(b, 1);
		mp_put_map(b, session);
		break;
	default:
		mp_put_array(b, cond || session > 0 ? 3 : 2);
		mp_put_bin(b, key, len);
		clients_put_value(sim, b, op->id);
		if (cond || session > 0)
			mp_put_map(b, cond + session);
		if (op->kind == OP_APPEND) {
			mp_put_kv_bool(b, "append", true);
		} else if (op->kind == OP_CAS) {
			if (op->expect == 0) {
				mp_put_kv_bool(b, "if_absent", true);
			} else {
				mp_put_str(b, "if_value");
				clients_put_value(sim, b, op->expect);
			}
		}
		break;
	}
	if (session > 0)
		clients_put_session(b, op);
	if (b->failed)
		abort();
}

/* ---- connections and requests ------------------------------------------- */

void
clients_init(struct sim *sim)
{
	struct clients *c = nonnull(calloc(1, sizeof(*c)));

	prng_init(&c->prng, sim->options.seed, PRNG_CLIENT);
	mp_buf_init(&c->buf);
	c->servers = UINT32_MAX;
	for (unsigned i = 0; i < SIM_CLIENTS_MAX; i++)
		c->client[i].server = NO_SERVER;
	sim->clients = c;
	for (unsigned i = 0; i < sim->conf.clients; i++)
		sim_schedule(
		    sim, prng_below(&c->prng, SIM_S), EV_CLIENT, i, 0, 0);
}

void
clients_free(struct clients *c)
{
	if (c == NULL)
		return;
	for (size_t i = 0; i < c->op_count; i++)
		mp_buf_release(
		    &c->chunk[i / OPS_PER_CHUNK][i % OPS_PER_CHUNK].command);
	for (size_t i = 0; i < c->chunk_count; i++)
		free(c->chunk[i]);
	free(c->chunk);
	for (uint32_t i = 0; i < c->packet_count; i++)
		free(c->packet[i].data);
	free(c->packet);
	free(c->free_packet);
	mp_buf_release(&c->buf);
	free(c);
}

static uint32_t
add_packet(struct clients *c, struct packet p)
{
	uint32_t i;

	if (c->free_count > 0) {
		i = c->free_packet[--c->free_count];
	} else {
		if (c->packet_count % 256 == 0) {
			size_t cap = c->packet_count + 256;

			c->packet = nonnull(
			    realloc(c->packet, cap * sizeof(*c->packet)));
			c->free_packet = nonnull(realloc(
			    c->free_packet, cap * sizeof(*c->free_packet)));
		}
		i = c->packet_count++;
	}
	c->packet[i] = p;
	return i;
}

static struct packet
remove_packet(struct clients *c, uint64_t i)
{
	struct packet p = c->packet[i];

	c->packet[i].data = NULL;
	c->free_packet[c->free_count++] = (uint32_t)i;
	return p;
}

static uint64_t
draw_client_delay(struct sim *sim)
{
	return sim->conf.delay_floor_us * SIM_US +
	       prng_exp(&sim->clients->prng, sim->conf.delay_us * SIM_US) + 1;
}

/* Return the name under which a host knows the connection. */
static uint64_t
connection_id(unsigned client, uint32_t epoch)
{
	return ((uint64_t)epoch << 8) + client + 1;
}

static void
schedule_client(struct sim *sim, unsigned i, uint64_t wait)
{
	struct client *c = &sim->clients->client[i];

	c->token++;
	sim_schedule(sim, wait, EV_CLIENT, i, 0, c->token);
}

/* Return true if the operation can be sent again without a second effect. */
static bool
is_repeatable(const struct sim *sim, const struct op *op)
{
	return op->seq > 0 ||
	       (sim->conf.streams != 0 && streams_sim_is_repeatable(op));
}

/*
 * Return true if a server has refused an attempt while the last responses are
 * due.  A refusal can be permanent, for example with fewer voters than
 * min-insync, and the pauses between attempts could outlast that phase.
 */
static bool
is_final_refusal(const struct sim *sim, enum op_outcome outcome)
{
	return outcome == OUTCOME_NOT_APPLIED && sim->clients->stopped &&
	       sim->phase == PHASE_RESPONSES;
}

static void
finish_attempt(struct sim *sim, unsigned i, enum op_outcome outcome)
{
	struct client *c = &sim->clients->client[i];
	struct op *op = clients_op(sim, c->op);

	/* Each attempt may have been executed, not only the last one. */
	op->maybe_applied |= outcome == OUTCOME_UNKNOWN;
	if (is_repeatable(sim, op) && outcome != OUTCOME_DONE &&
	    op->tries < TRIES_MAX && !is_final_refusal(sim, outcome)) {
		mark(MARK_SESSION_AGAIN);
		c->retrying = true;
		c->delivered = false;
		schedule_client(sim, i,
		    prng_exp(&sim->clients->prng,
			sim->conf.election_us * SIM_US / 4));
		return;
	}
	if (op->maybe_applied && outcome == OUTCOME_NOT_APPLIED)
		outcome = OUTCOME_UNKNOWN;
	op->outcome = outcome;
	op->returned = sim->now;
	c->op = 0;
	if (sim->conf.streams != 0)
		streams_sim_finished(sim, op);
	mp_buf_release(&op->command);
	sim_trace(sim, op->id * 4 + outcome);
	if (outcome == OUTCOME_NOT_APPLIED) {
		mark(MARK_OP_NOT_APPLIED);
		check_not_applied(sim, op);
	} else if (outcome == OUTCOME_UNKNOWN) {
		mark(MARK_OP_UNKNOWN);
	} else {
		mark(MARK_OP_DONE);
	}
	schedule_client(
	    sim, i, prng_exp(&sim->clients->prng, sim->conf.think_us * SIM_US));
}

/*
 * Close the connection.  The server may still execute the open operation.  If
 * notify is true, the server is notified.
 */
static void
close_connection(struct sim *sim, unsigned i, bool notify)
{
	struct client *c = &sim->clients->client[i];
	struct server *s;

	if (c->server == NO_SERVER)
		return;
	s = sim->server[c->server];
	if (notify && server_is_up(s)) {
		host_client_gone(s->host, connection_id(i, c->epoch));
		server_wake(s);
	}
	c->server = NO_SERVER;
	c->epoch++;
	c->delivered = false;
}

static void
choose_server(struct sim *sim, unsigned i)
{
	struct clients *cs = sim->clients;
	struct client *c = &cs->client[i];
	unsigned n = sim->server_count, tries = 0;
	bool stay = prng_ppm(&cs->prng, (uint32_t)sim->conf.client_sticky_ppm);
	unsigned next = (unsigned)prng_below(&cs->prng, n);

	if (c->server != NO_SERVER && stay && (cs->servers & (1u << c->server)))
		return;
	/* Choose an allowed server that can start again. */
	while (tries++ < n && (!(cs->servers & (1u << next)) ||
				  sim->server[next]->starts == 0 ||
				  sim->server[next]->state == SERVER_GONE))
		next = (next + 1) % n;
	if (next == c->server)
		return;
	close_connection(sim, i, true);
	c->server = next;
}

static enum op_kind
choose_kind(struct sim *sim)
{
	const struct swarm *f = &sim->conf;
	const uint64_t weight[OP_KIND_COUNT] = {
	    f->mix_put, f->mix_get, f->mix_cas, f->mix_append, f->mix_delete};
	size_t kind = prng_weighted(&sim->clients->prng, weight, OP_KIND_COUNT);

	return kind < OP_KIND_COUNT ? (enum op_kind)kind : OP_GET;
}

/*
 * Replace some operations by imports, appends to a topic, and alarms.
 * Choose by the ID, as in reads_by_lease().
 */
static void
choose_extra(struct sim *sim, struct op *op)
{
	struct clients *cs = sim->clients;
	uint64_t n = prng_mix(sim->options.seed, op->id) % 64;

	if (n < 4)
		op->kind = OP_IMPORT;
	else if (n < 12)
		op->kind = OP_ENTRY;
	else if (n == 12 && sim->phase == PHASE_FAULTS)
		op->kind = OP_ALARM_ON;
	if (cs->disarms)
		op->kind = OP_ALARM_OFF;
	cs->had_alarm |= op->kind == OP_ALARM_ON;
	cs->disarms = false;
}

bool
clients_draw_compound(const struct sim *sim, struct prng *p)
{
	/* Without the knob, draw no number, so that kept seeds still hold. */
	return sim->conf.compound_ppm != 0 &&
	       prng_ppm(p, (uint32_t)sim->conf.compound_ppm);
}

/*
 * Let a write depend on an earlier one of its session.  Sometimes keep an older
 * one, whose outcome the servers may have discarded.
 */
static void
choose_order(struct client *c, struct op *op)
{
	if (op->kind == OP_DELETE || op->kind == OP_ENTRY)
		op->earlier = c->earlier;
	if (op->kind < OP_ALARM_ON && op->id % 4 != 0)
		c->earlier = op;
}

/* Create the next operation of a client. */
static struct op *
create_op(struct sim *sim, unsigned client)
{
	struct clients *cs = sim->clients;
	struct client *c = &cs->client[client];
	struct op *op = add_op(sim);

	op->client = client;
	op->invoked = sim->now;
	if (sim->conf.streams != 0) {
		check_op_started(sim, op);
		streams_sim_next(sim, op, &cs->prng, &c->seq);
		c->op = op->id;
		return op;
	}
	op->kind = choose_kind(sim);
	op->key = (unsigned)prng_below(&cs->prng, sim->conf.keys);
	if (clients_draw_compound(sim, &cs->prng))
		op->kind = (enum op_kind)ONE_OF(
		    &cs->prng, OP_TXN, OP_TXN, OP_INCR, OP_LIST);
	if ((sim->conf.levels & LEVELS_EXTRA) != 0)
		choose_extra(sim, op);
	if (op->kind == OP_CAS)
		op->expect = check_key_op(sim, op->key);
	if (op->kind != OP_GET && op->kind != OP_LIST &&
	    prng_ppm(&cs->prng, (uint32_t)sim->conf.session_ppm))
		op->seq = ++c->seq;
	/* An alarm has no value, so its `seq` is the ID of the operation. */
	if (is_alarm(op))
		op->seq = c->seq = op->id;
	if (sim->conf.ordered != 0 && op->seq > 0)
		choose_order(c, op);
	check_op_started(sim, op);
	if (op->kind >= OP_TXN)
		txns_sim_create(sim, op, &cs->prng);
	c->op = op->id;
	return op;
}

/*
 * Set the timer of a client.  There is only one, which is set again while an
 * operation is open.  Most operations are complete long before their timeout.
 */
static void
start_timer(struct sim *sim, unsigned i, uint64_t wait)
{
	sim->clients->client[i].timer_set = true;
	sim_schedule(sim, wait, EV_CLIENT_TIMEOUT, i, 0, 0);
}

static void
send_next_request(struct sim *sim, const struct event *ev)
{
	struct clients *cs = sim->clients;
	struct client *c = &cs->client[ev->target];
	struct packet p = {0};
	struct op *op;

	if (ev->b != c->token || (c->op != 0 && !c->retrying) ||
	    (c->op == 0 && cs->stopped))
		return;
	choose_server(sim, ev->target);
	op = c->op != 0 ? clients_op(sim, c->op) : create_op(sim, ev->target);
	op->tries++;
	op->sent = sim->now;
	c->retrying = false;
	c->delivered = false;
	encode_request(sim, op, &cs->buf);
	p.client = ev->target;
	p.server = c->server;
	p.epoch = c->epoch;
	p.op = op->id;
	p.len = cs->buf.len;
	p.data = nonnull(malloc(p.len));
	memcpy(p.data, cs->buf.data, p.len);
	sim_schedule(sim, draw_client_delay(sim), EV_CLIENT_REQUEST, ev->target,
	    add_packet(cs, p), 0);
	if (!c->timer_set)
		start_timer(
		    sim, ev->target, sim->conf.client_timeout_ms * SIM_MS);
}

static void
on_request(struct sim *sim, const struct event *ev)
{
	struct clients *cs = sim->clients;
	struct client *c = &cs->client[ev->target];
	struct packet *p = &cs->packet[ev->a];
	struct server *s = sim->server[p->server];
	struct frame frame;

	if (c->op == p->op && c->epoch == p->epoch && server_is_up(s)) {
		/* The client cannot know whether the server executes the
		 * request. */
		c->delivered = true;
		if (server_defer(s, ev))
			return;
		if (host_pause(s->host) != 0) {
			sim_schedule(sim, PAUSED_WAIT_MS * SIM_MS,
			    EV_CLIENT_REQUEST, ev->target, ev->a, 0);
			return;
		}
		c->life = s->life;
		if (frame_parse(p->data, p->len, &frame) < 0)
			abort();
		host_client_request(s->host,
		    connection_id(ev->target, c->epoch), &frame,
		    p->op % 2 == 0);
		server_wake(s);
	} else if (c->op == p->op && c->epoch == p->epoch) {
		/* Connection refused: the request was not sent. */
		close_connection(sim, ev->target, false);
		finish_attempt(sim, ev->target, OUTCOME_NOT_APPLIED);
	}
	free(remove_packet(cs, ev->a).data);
}

static void
on_timeout(struct sim *sim, const struct event *ev)
{
	struct client *c = &sim->clients->client[ev->target];
	uint64_t limit;

	c->timer_set = false;
	if (c->op == 0 || c->retrying)
		return; /* set again with the next request */
	limit =
	    clients_op(sim, c->op)->sent + sim->conf.client_timeout_ms * SIM_MS;
	if (limit > sim->now) {
		start_timer(sim, ev->target, limit - sim->now);
		return;
	}
	mark(MARK_OP_LATE);
	close_connection(sim, ev->target, true);
	finish_attempt(sim, ev->target, OUTCOME_UNKNOWN);
}

void
clients_disconnect(struct sim *sim, unsigned client)
{
	struct client *c = &sim->clients->client[client];

	if (c->op == 0 || c->retrying || !c->delivered)
		return;
	mark(MARK_CLIENT_GONE);
	close_connection(sim, client, true);
	finish_attempt(sim, client, OUTCOME_UNKNOWN);
}

void
clients_server_down(struct sim *sim, unsigned server, bool power)
{
	for (unsigned i = 0; i < sim->conf.clients; i++) {
		struct client *c = &sim->clients->client[i];
		bool delivered = c->delivered;

		if (c->server != server)
			continue;
		if (power && c->op != 0 && delivered)
			continue; /* the client waits for its timeout */
		close_connection(sim, i, false);
		if (c->retrying)
			continue;
		if (c->op != 0 && delivered)
			finish_attempt(sim, i, OUTCOME_UNKNOWN);
		else if (c->op != 0)
			finish_attempt(sim, i, OUTCOME_NOT_APPLIED);
	}
}

void
clients_stop(struct sim *sim)
{
	sim->clients->stopped = true;
}

void
clients_resume(struct sim *sim, uint32_t servers)
{
	struct clients *cs = sim->clients;

	cs->stopped = false;
	cs->disarms = cs->had_alarm;
	cs->servers = servers != 0 ? servers : UINT32_MAX;
	for (unsigned i = 0; i < sim->conf.clients; i++) {
		struct client *c = &cs->client[i];

		if (c->op != 0) {
			close_connection(sim, i, true);
			clients_op(sim, c->op)->tries = TRIES_MAX;
			c->retrying = false;
			finish_attempt(sim, i, OUTCOME_UNKNOWN);
		}
		schedule_client(sim, i, prng_below(&cs->prng, 10 * SIM_MS));
	}
}

unsigned
clients_open_ops(const struct sim *sim)
{
	unsigned n = 0;

	for (unsigned i = 0; i < sim->conf.clients; i++)
		n += sim->clients->client[i].op != 0;
	return n;
}

uint32_t
clients_busy_servers(const struct sim *sim)
{
	uint32_t servers = 0;

	for (unsigned i = 0; i < sim->conf.clients; i++) {
		const struct client *c = &sim->clients->client[i];

		if (c->op != 0 && c->server != NO_SERVER)
			servers |= 1u << c->server;
	}
	return servers;
}

/* ---- responses ---------------------------------------------------------- */

void
clients_reply(struct sim *sim, unsigned server, uint64_t conn,
    const struct piece *pieces, unsigned count)
{
	struct packet p = {0};
	size_t at = 0;

	p.client = (unsigned)((conn & 0xff) - 1);
	p.epoch = (uint32_t)(conn >> 8);
	p.server = server;
	for (unsigned i = 0; i < count; i++)
		p.len += pieces[i].len;
	p.data = nonnull(malloc(p.len));
	for (unsigned i = 0; i < count; i++) {
		memcpy(p.data + at, pieces[i].p, pieces[i].len);
		at += pieces[i].len;
	}
	sim_trace_bytes(sim, p.data, p.len);
	sim_schedule(sim, draw_client_delay(sim), EV_CLIENT_REPLY, p.client,
	    add_packet(sim->clients, p), 0);
}

bool
clients_check_response(struct sim *sim, const struct op *op,
    const struct expected *e, enum wire_status status, struct mp_span result)
{
	struct mp_span command = mp_span(op->command.data, op->command.len);
	struct mp_cur cur = mp_cur_span(command);
	uint64_t index = op->floor;
	const char *wrong = expected_find(e, command, status, result, &index);
	struct mp_span method = {0};

	if (wrong == NULL) {
		check_done_at(sim, op, index);
		return true;
	}
	(void)mp_read_bytes(&cur, &method);
	sim_fail(sim, "operation %" PRIu64 ", %.*s, returns %s with a wrong %s",
	    op->id, (int)method.len, (const char *)method.p,
	    wire_status_info(status)->name, wrong);
	return false;
}

/* Handle the response to an operation that has op->command. */
static void
on_command_response(struct sim *sim, struct op *op, enum wire_status status,
    struct mp_span result)
{
	enum op_outcome outcome = OUTCOME_DONE;

	if (sim->conf.streams != 0)
		streams_sim_response(sim, op, status, result);
	else
		outcome = txns_sim_response(sim, op, status, result);
	if (!sim->failed)
		finish_attempt(sim, op->client, outcome);
}

static void
on_op_error(struct sim *sim, struct op *op, struct mp_span raw)
{
	struct wire_error e;
	const struct wire_status_info *info;

	wire_read_error(raw, &e);
	info = wire_status_info(e.status);
	sim_log(sim, "c%u o%" PRIu64 " %s: %s", op->client + 1, op->id,
	    info->name, e.message);
	if (e.status == WIRE_UNKNOWN) {
		mark(MARK_REPLY_UNKNOWN);
		finish_attempt(sim, op->client, OUTCOME_UNKNOWN);
	} else if (info->retry) {
		mark(MARK_REPLY_RETRY);
		sim->clients->disarms |=
		    sim->clients->had_alarm && e.status == WIRE_NOSPACE;
		finish_attempt(sim, op->client, OUTCOME_NOT_APPLIED);
	} else if (e.status == WIRE_CONDITION && op->is_out_of_order) {
		finish_attempt(sim, op->client, OUTCOME_NOT_APPLIED);
	} else if (op->command.len > 0) {
		on_command_response(sim, op, e.status, mp_span(NULL, 0));
	} else if (sim->conf.streams != 0) {
		streams_sim_error(sim, op, &e);
		if (!sim->failed)
			finish_attempt(sim, op->client, OUTCOME_UNKNOWN);
	} else if (op->kind == OP_GET && e.status != WIRE_BUG &&
		   e.status != WIRE_USAGE) {
		/* A failed read has no effect. */
		finish_attempt(sim, op->client, OUTCOME_UNKNOWN);
	} else {
		sim_fail(sim, "operation %" PRIu64 " failed: %s: %s", op->id,
		    info->name, e.message);
	}
}

static void
on_op_result(struct sim *sim, struct op *op, struct mp_span raw)
{
	struct mp_cur cur = mp_cur_span(raw);
	struct mp_map map;
	struct mp_span value = {0};
	uint64_t rev;
	bool succeeded = true, found = false;

	if (sim->conf.streams != 0) {
		streams_sim_result(sim, op, raw);
	} else if (op->kind == OP_GET) {
		if (mp_peek(&cur) != MP_NIL) {
			if (mp_read_mapping(&cur, &map) < 0 ||
			    mp_get_bytes(&map, "value", &value, SIZE_MAX) < 0) {
				sim_fail(
				    sim, "a get returned an invalid record");
				return;
			}
			found = true;
		}
		if (reads_by_lease(sim, op))
			mark(MARK_READ_LEASE);
		check_read_done(sim, op, found, value.p, value.len);
	} else {
		if (mp_read_mapping(&cur, &map) < 0 ||
		    mp_get_u64(&map, "rev", &rev) < 0 ||
		    (!is_alarm(op) &&
			mp_get_bool(&map, "succeeded", &succeeded) < 0)) {
			sim_fail(sim, "a write returned no revision");
			return;
		}
		check_write_done(sim, op, succeeded, rev);
	}
	if (!sim->failed)
		finish_attempt(sim, op->client, OUTCOME_DONE);
}

static void
on_reply(struct sim *sim, const struct event *ev)
{
	struct clients *cs = sim->clients;
	struct packet p = remove_packet(cs, ev->a);
	struct client *c = &cs->client[ev->target];
	struct frame frame;
	struct op *op;

	if (ev->target == OPERATOR) {
		operator_reply(sim, p.data, p.len);
		free(p.data);
		return;
	}
	if (c->epoch != p.epoch || c->server != p.server) {
		free(p.data);
		return; /* the client has closed this connection */
	}
	if (frame_parse(p.data, p.len, &frame) < 0 ||
	    frame.type != FRAME_RESPONSE) {
		sim_fail(sim, "a client received an invalid response");
	} else if (frame.msgid != (uint32_t)c->op || c->op == 0 ||
		   c->retrying) {
		sim_fail(sim, "operation %u has two responses",
		    (uint32_t)frame.msgid);
	} else {
		struct mp_cur e = mp_cur_span(frame.error);

		op = clients_op(sim, c->op);
		if (mp_peek(&e) != MP_NIL)
			on_op_error(sim, op, frame.error);
		else if (op->command.len > 0)
			on_command_response(sim, op, WIRE_OK, frame.result);
		else
			on_op_result(sim, op, frame.result);
	}
	free(p.data);
}

void
clients_event(struct sim *sim, const struct event *ev)
{
	switch ((enum event_type)ev->type) {
	case EV_CLIENT:
		send_next_request(sim, ev);
		break;
	case EV_CLIENT_REQUEST:
		on_request(sim, ev);
		break;
	case EV_CLIENT_REPLY:
		on_reply(sim, ev);
		break;
	case EV_CLIENT_TIMEOUT:
		on_timeout(sim, ev);
		break;
	default:
		break;
	}
}
