/*
 * greedy_client.c - PLANNED_GREEDY, and the checks that go with it.
 */
#include "tests/sim/greedy_client.h"

#include <inttypes.h>

#include "raftctl/lib/wire/frame.h"
#include "tests/sim/planned_faults.h"
#include "tests/sim/sim_clients.h"
#include "tests/sim/sim_network.h"
#include "tests/sim/sim_server.h"

#define GRANT_NS (8 * SIM_S) /* the cluster has a leader by then */
#define BEGIN_NS (GRANT_NS + SIM_S)
#define END_NS (BEGIN_NS + 9 * SIM_S)
#define DURATION_NS (END_NS + 2 * SIM_S)
#define TTL_MS 5000
#define RENEWAL_NS (500 * SIM_MS)
/* The first writes are not measured yet, see WINDOW_FIRST. */
#define MEASURED_NS (BEGIN_NS + 6 * SIM_S)
#define WAIT_MAX_NS (TTL_MS / 3 * SIM_MS)
#define BYTES_PER_S 4000000 /* that a leader can send to each follower */
#define OPEN_BYTES (9 * BYTES_PER_S)
#define CONNECTIONS_MAX 32
#define CAREFUL CONNECTIONS_MAX /* the number of its connection */

struct greedy {
	struct prng prng;
	unsigned connections, open_max; /* open_max: of each connection */
	size_t value_len;
	struct server *server[CONNECTIONS_MAX + 1];
	unsigned open[CONNECTIONS_MAX + 1];
	uint64_t msgid, written; /* bytes that were acknowledged in time */
	uint64_t lease, sent_ns; /* of the careful client */
	bool has_ended;
	struct mp_buf buf;
};

void
greedy_draw_knobs(struct swarm *s, uint64_t seed)
{
	struct prng p;

	prng_init(&p, seed, ((uint64_t)PRNG_PLOT << 32) + PLANNED_GREEDY + 1);
	planned_calm_down(s, &p);
	s->election_us = 2000000;
	s->link_timeout_ms = 4000;
	s->append_entries_max = 16;
	s->inflight_bytes_max = s->uncommitted_bytes_max = 64 << 20;
	s->cache_bytes_max = 128 << 20;
	s->segment_size = 4 << 20;
	s->levels = s->slow_turn_every = s->quiet_days = 0;
	s->clients = 2;
	s->value_max = 16;
	s->think_us = 300000;
	s->client_timeout_ms = 10000;
	s->duration_ms = DURATION_NS / SIM_MS;
}

static struct greedy *
greedy_new(struct sim *sim)
{
	struct greedy *g = nonnull(calloc(1, sizeof(*g)));
	bool is_spread;

	prng_init(&g->prng, sim->options.seed,
	    ((uint64_t)PRNG_PLOT << 32) + PLANNED_GREEDY + 2);
	g->connections = ONE_OF(&g->prng, 1, 3, CONNECTIONS_MAX);
	g->value_len = ONE_OF(&g->prng, 10000, 50000, 100000);
	g->open_max = (unsigned)(OPEN_BYTES / g->value_len / g->connections);
	is_spread = prng_below(&g->prng, 3) == 0;
	for (unsigned i = 0; i <= CAREFUL; i++)
		g->server[i] =
		    i == 0 || i == CAREFUL || is_spread
			? sim->server[prng_below(&g->prng, sim->server_count)]
			: g->server[0];
	for (unsigned i = 0; i < sim->server_count; i++)
		net_slow_down(
		    sim, i, 0, (uint64_t)BYTES_PER_S * (sim->server_count - 1));
	return g;
}

void
greedy_free(struct greedy *g)
{
	if (g != NULL)
		mp_buf_release(&g->buf);
	free(g);
}

/* Send the request in g->buf, unless the server would not read it. */
static bool
send_request(struct greedy *g, unsigned number)
{
	const uint64_t name = conn_name(CONN_GREEDY, number, 0);
	struct server *s = g->server[number];

	if (host_client_must_yield(s->host, name, g->buf.len) ||
	    !conn_send_request(s, name, &g->buf))
		return false;
	g->open[number]++;
	return true;
}

static void
begin_request(struct greedy *g, const char *method, uint32_t params)
{
	mp_buf_reset(&g->buf);
	frame_put_request(&g->buf, ++g->msgid, method);
	mp_put_array(&g->buf, params);
}

static bool
send_put(struct greedy *g, unsigned number)
{
	static const uint8_t value[100000];

	begin_request(g, "put", 2);
	mp_put_str(&g->buf, "t03"); /* a key of the model that no client has */
	mp_put_bin(&g->buf, value, g->value_len);
	return send_request(g, number);
}

static void
renew_lease(struct sim *sim, struct greedy *g)
{
	if (g->open[CAREFUL] > 0 || sim->now - g->sent_ns < RENEWAL_NS)
		return;
	begin_request(g, g->lease == 0 ? "lease.grant" : "lease.renew", 1);
	mp_put_u64(&g->buf, g->lease == 0 ? TTL_MS : g->lease);
	g->sent_ns = sim->now;
	if (!send_request(g, CAREFUL))
		sim_fail(sim, "greedy client: a renewal was not read");
}

static void
end_load(struct sim *sim, struct greedy *g)
{
	const uint64_t possible = BYTES_PER_S * (END_NS - BEGIN_NS) / SIM_S;

	g->has_ended = true;
	if (g->written < possible / 4 * 3)
		sim_fail(sim,
		    "greedy client: it wrote only %" PRIu64 " of %" PRIu64
		    " possible bytes",
		    g->written, possible);
	for (unsigned i = 0; i < g->connections; i++)
		host_client_gone(
		    g->server[i]->host, conn_name(CONN_GREEDY, i, 0));
	mark(MARK_PLOT_GREEDY);
}

void
greedy_step(struct sim *sim)
{
	struct greedy *g = sim->greedy;

	if (sim->now < GRANT_NS)
		return;
	if (g == NULL)
		g = sim->greedy = greedy_new(sim);
	renew_lease(sim, g);
	if (sim->now >= END_NS && !g->has_ended)
		end_load(sim, g);
	if (sim->now < BEGIN_NS || g->has_ended)
		return;
	for (unsigned i = 0; i < g->connections; i++)
		while (g->open[i] < g->open_max && send_put(g, i))
			continue;
}

static void
check_renewal(struct sim *sim, struct greedy *g, struct mp_span result)
{
	struct mp_cur c = mp_cur_span(result);
	struct mp_map m;

	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get_u64(&m, "lease", &g->lease) < 0)
		sim_fail(sim, "greedy client: invalid result of a renewal");
	else if (g->sent_ns >= MEASURED_NS &&
		 sim->now - g->sent_ns > WAIT_MAX_NS)
		sim_fail(sim, "greedy client: a renewal took %" PRIu64 " ms",
		    (sim->now - g->sent_ns) / SIM_MS);
}

void
greedy_reply(struct sim *sim, uint64_t client, const struct piece *pieces,
    unsigned count)
{
	const unsigned number = conn_number(client);
	struct greedy *g = sim->greedy;
	struct mp_buf b = {0};
	struct wire_error e;
	struct frame f;

	for (unsigned i = 0; i < count; i++)
		mp_put_raw(&b, pieces[i].p, pieces[i].len);
	if (b.failed || frame_parse(b.data, b.len, &f) < 0)
		abort();
	g->open[number]--;
	if (!mp_span_eq(f.error, "\xc0")) {
		wire_read_error(f.error, &e);
		if (sim->phase == PHASE_FAULTS)
			sim_fail(sim, "greedy client: %s has failed: %s",
			    number == CAREFUL ? "a renewal" : "a put",
			    e.message);
	} else if (number == CAREFUL) {
		check_renewal(sim, g, f.result);
	} else {
		g->written += g->value_len;
	}
	mp_buf_release(&b);
}
