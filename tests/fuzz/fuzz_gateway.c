/*
 * fuzz_gateway.c - send arbitrary bytes to the gateway, as HTTP/1.1 or HTTP/2.
 *
 * A socket replaces raftd.  It serves the table of users, and refuses all
 * requests for data.  If the input contains $root or $user, authentication is
 * enabled, and these words are replaced by valid tokens.  After each client,
 * all resources must be free, and all counted calls must have ended.
 */
#include <assert.h>
#include <event2/event.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raftctl/lib/records/registry.h"
#include "raftctl/lib/wire/guard.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway/http/exchange.h"
#include "raftd/gateway/startup.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/os/os_process.h"
#include "tests/fuzz/fake_raftd.h"

#define TURNS 16
#define QUICK_TURNS 100
#define CLOSE_TURNS 8000
#define WORD_LEN 5 /* of $root and $user */
#define TOKENS_MAX 16

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct gateway gateway;

/* See auth_table.h.  "user" may read and write the keys from a to m. */
static const char users[] = "\x98\x95\x00\xa0\xa1s\xa0\x00"
			    "\x95\x01\xa4root\xa0\xa0\x01"
			    "\x95\x01\xa4user\xa0\xa0\x02"
			    "\x95\x02\xa1r\xa0\xa0\x00"
			    "\x95\x02\xa4root\xa0\xa0\x00"
			    "\x95\x03\xa4root\xa4root\xa0\x00"
			    "\x95\x03\xa4user\xa1r\xa0\x00"
			    "\x95\x04\xa1r\xa1"
			    "a\xa1n\x03";
static bool has_users;

static void
put_users(struct mp_buf *b)
{
	mp_put_map(b, 2);
	mp_put_kv_u64(b, "rev", 1);
	mp_put_str(b, "record");
	if (!has_users) {
		mp_put_nil(b);
		return;
	}
	mp_put_map(b, 2);
	mp_put_kv_u64(b, "mod_rev", 1);
	mp_put_kv_bin(b, "value", users, sizeof(users) - 1);
}

static void
put_reply(struct mp_buf *b, const struct frame *f)
{
	const struct wire_error e = {.status = WIRE_DATA, .message = "no"};
	struct frame inner = *f;

	assert(guard_unwrap(&inner) == 0);
	/* The calls of the Auth API begin with this request. */
	if (mp_span_eq(inner.method, "members")) {
		frame_put_ok(b, f->msgid);
		mp_put_array(b, 0);
		return;
	}
	if (mp_span_eq(f->method, "get") &&
	    memmem(f->params.p, f->params.len, REGISTRY_AUTH,
		strlen(REGISTRY_AUTH)) != NULL) {
		frame_put_ok(b, f->msgid);
		put_users(b);
		return;
	}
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
	    fake_raftd_start(os_of(&gateway.process)->base, put_reply));
	gateway.process.is_unix = true;
	gateway.txn_ops_max = GATEWAY_TXN_OPS;
	gateway.in_max = 4096;
	gateway.process.connections_max = 4;
	gateway.cluster = 1;
}

/* Copy the input, insert the tokens, and let the gateway read the users. */
static void
prepare_input(struct mp_buf *b, const uint8_t *data, size_t size)
{
	const struct auth_row *user;
	char token[TOKEN_SIZE];
	struct auth_table t;
	unsigned tokens = 0;

	assert(auth_table_read(&t, mp_span(users, sizeof(users) - 1)) == 0);
	assert(t.count > 0);
	mp_buf_init(b);
	for (size_t i = 0; i < size; i++) {
		user = data[i] == '$' && size - i >= WORD_LEN &&
			       tokens < TOKENS_MAX
			   ? auth_user(&t, mp_span(data + i + 1, WORD_LEN - 1))
			   : NULL;
		if (user == NULL) {
			mp_put_raw(b, data + i, 1);
			continue;
		}
		token_create(&t, user, UINT32_MAX, token);
		mp_put_raw(b, token, strlen(token));
		tokens++;
		i += WORD_LEN - 1;
	}
	auth_table_release(&t);
	if (has_users != (tokens > 0))
		gateway.auth.leader.valid_ns = gateway.auth.local.valid_ns = 0;
	has_users = tokens > 0;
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
	struct mp_buf in;
	int pair[2];

	if (gateway.process.env == NULL)
		start_gateway();
	if (size > 60000)
		return 0;
	assert(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair) == 0);
	sockets_add(&gateway.process, pair[0]);
	prepare_input(&in, data, size);
	assert(size == 0 || write(pair[1], in.data, in.len) == (ssize_t)in.len);
	mp_buf_release(&in);
	for (int i = 0; i < TURNS; i++) {
		(void)event_base_loop(
		    os_of(&gateway.process)->base, EVLOOP_NONBLOCK);
		while (read(pair[1], answer, sizeof(answer)) > 0)
			;
	}
	(void)close(pair[1]);
	/* Wait for the hash of a password, which another thread computes. */
	for (int i = 0; i < CLOSE_TURNS && gateway.process.connections > 0;
	     i++) {
		if (i >= QUICK_TURNS)
			(void)usleep(1000);
		(void)event_base_loop(
		    os_of(&gateway.process)->base, EVLOOP_NONBLOCK);
	}
	assert(gateway.process.connections == 0);
	assert(TAILQ_EMPTY(&gateway.unfinished));
	assert(gateway.input_bytes < 4 * gateway.in_max);
	check_calls(&gateway.calls);
	return 0;
}
