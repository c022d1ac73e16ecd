/*
 * sim_clients.c - connections of clients that hold leases or locks, or watch
 * keys.
 */
#include "tests/sim/sim_clients.h"

#include <stdlib.h>

#include "raftctl/lib/wire/frame.h"
#include "tests/sim/sim_server.h"

uint64_t
conn_name(enum conn_kind kind, unsigned number, uint32_t epoch)
{
	return (uint64_t)kind << 60 | (uint64_t)epoch << 8 | number;
}

enum conn_kind
conn_kind(uint64_t name)
{
	return (enum conn_kind)(name >> 60);
}

unsigned
conn_number(uint64_t name)
{
	return name & 0xff;
}

uint32_t
conn_epoch(uint64_t name)
{
	return (uint32_t)(name >> 8);
}

struct server *
conn_choose_server(struct sim *sim, struct prng *prng, uint32_t of)
{
	unsigned count = sim->server_count;
	unsigned n = (unsigned)prng_below(prng, count);

	for (unsigned i = 0; i < count; i++) {
		struct server *s = sim->server[(n + i) % count];

		if (server_is_up(s) && s->paused_until == 0 &&
		    (of & (1u << s->number)))
			return s;
	}
	return NULL;
}

bool
conn_send_request(struct server *s, uint64_t name, const struct mp_buf *request)
{
	struct frame frame;

	if (host_pause(s->host) != 0)
		return false;
	if (request->failed ||
	    frame_parse(request->data, request->len, &frame) < 0)
		abort();
	host_client_request(s->host, name, &frame, true);
	server_wake(s);
	return true;
}
