/*
 * fuzz_gateway.c - send arbitrary bytes to the gateway, as HTTP/1.1 or HTTP/2.
 *
 * A socket that refuses every request replaces raftd.  After each client, all
 * resources must be free, and all counted calls must have ended.
 */
#include <assert.h>
#include <event2/event.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raftctl/lib/wire/wire.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway/http/exchange.h"
#include "raftd/gateway/startup.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/os/os_process.h"
#include "tests/fuzz/fake_raftd.h"

#define TURNS 12

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct gateway gateway;

static void
put_error(struct mp_buf *b, const struct frame *f)
{
	const struct wire_error e = {.status = WIRE_DATA, .message = "no"};

	frame_put_error(b, f->msgid);
	wire_put_error(b, &e, true);
	mp_put_nil(b);
}

static void
start_gateway(void)
{
	assert(os_process_open(&gateway.process, &gateway_service));
	(void)snprintf(os_of(&gateway.process)->socket,
	    sizeof(os_of(&gateway.process)->socket), "%s",
	    fake_raftd_start(os_of(&gateway.process)->base, put_error));
	gateway.process.is_unix = true;
	gateway.txn_ops_max = GATEWAY_TXN_OPS;
	gateway.in_max = 4096;
	gateway.process.connections_max = 4;
	gateway.cluster = 1;
	gateway.auth.leader.valid_ns = UINT64_MAX;
}

static void
check_calls(const struct calls *c)
{
	uint64_t ended;

	for (int i = 0; i < CALLS_METHODS_MAX; i++) {
		ended = 0;
		for (int code = 0; code < CALLS_CODES; code++)
			ended += c->ended[i][code];
		assert(ended == c->started[i]);
	}
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char answer[65536];
	int pair[2];

	if (gateway.process.env == NULL)
		start_gateway();
	if (size > 60000)
		return 0;
	assert(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair) == 0);
	sockets_add(&gateway.process, pair[0]);
	assert(write(pair[1], data, size) == (ssize_t)size);
	for (int i = 0; i < TURNS; i++) {
		(void)event_base_loop(
		    os_of(&gateway.process)->base, EVLOOP_NONBLOCK);
		while (read(pair[1], answer, sizeof(answer)) > 0)
			;
	}
	(void)close(pair[1]);
	for (int i = 0; i < 100 && gateway.process.connections > 0; i++)
		(void)event_base_loop(
		    os_of(&gateway.process)->base, EVLOOP_NONBLOCK);
	assert(gateway.process.connections == 0);
	assert(TAILQ_EMPTY(&gateway.unfinished));
	assert(gateway.input_bytes < 4 * gateway.in_max);
	check_calls(&gateway.calls);
	return 0;
}
