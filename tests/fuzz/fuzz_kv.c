/*
 * fuzz_kv.c - apply arbitrary commands to the key-value store.
 *
 * The input is a list of commands: a byte that selects the method and the
 * elapsed time, two bytes of length, and the parameters.  Unlike in raftd, the
 * parameters were not scanned before.  An input of odd length uses the second
 * feature level.
 *
 * Two stores must return the same responses.  A command that was admitted must
 * not fail for a reason that admission checks.  The counters must equal a
 * recount.
 */
#include <assert.h>

#include "tests/unit/keys/kvhelp.h"

#define COMMANDS_MAX 64

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

static const char *const methods[] = {"put", "delete", "get", "list", "append",
    "incr", "history.compact", "txn", "lease.grant", "lease.renew",
    "lease.revoke", "lock", "unlock", "lock.list", "lease.list", "tick"};

static void
run_command(struct kvhelp *a, struct kvhelp *b, const char *method)
{
	struct fsm_command c = {
	    .index = 1,
	    .method = mp_span(method, strlen(method)),
	    .params = mp_span(a->params.data, a->params.len),
	};
	enum wire_status admitted, applied;
	uint64_t rev;

	/* Expire leases first, so that these changes are not attributed to the
	 * command. */
	assert(kv_ops.advance(a->f, ++a->index, a->stamp) == WIRE_OK);
	assert(kv_ops.advance(b->f, ++b->index, a->stamp) == WIRE_OK);
	b->stamp = a->stamp;
	rev = kv_ops.rev(a->f);
	admitted = kv_ops.admit(&c, NULL);
	applied = kvhelp_apply(a, method);
	assert(kvhelp_apply(b, method) == applied);
	assert(admitted == WIRE_OK || applied == admitted ||
	       strcmp(method, FSM_TICK) == 0);
	assert(applied == WIRE_OK || applied == WIRE_TOO_LARGE ||
	       applied == WIRE_DATA || applied == WIRE_SESSION ||
	       applied == WIRE_ABSENT || applied == WIRE_BUSY ||
	       applied == WIRE_USAGE || applied == WIRE_CONDITION ||
	       applied == WIRE_COMPACTED || admitted != WIRE_OK);
	assert(applied == WIRE_OK || kv_ops.rev(a->f) == rev);
	assert(a->reply.len == b->reply.len);
	if (applied == WIRE_OK) {
		assert(mp_scan(a->reply.data, a->reply.len) == 0);
		assert(memcmp(a->reply.data, b->reply.data, a->reply.len) == 0);
	} else {
		assert(a->reply.len == 0);
	}
	if (kvhelp_query(a, method) == WIRE_OK)
		assert(mp_scan(a->reply.data, a->reply.len) == 0);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct fsm_digest d, again;
	struct kvhelp a, b;
	unsigned n;
	size_t len, which;

	kvhelp_init(&a);
	kvhelp_init(&b);
	if (size % 2 == 1) {
		assert(kvhelp_rules(&a, 2, WIRE_VALUE_LEN_MAX) == WIRE_OK);
		assert(kvhelp_rules(&b, 2, WIRE_VALUE_LEN_MAX) == WIRE_OK);
	}
	for (n = 0; n < COMMANDS_MAX && size >= 3; n++) {
		which = data[0] % (sizeof(methods) / sizeof(methods[0]));
		a.stamp += data[0] / (sizeof(methods) / sizeof(methods[0]));
		len = (size_t)data[1] << 8 | data[2];
		data += 3;
		size -= 3;
		if (len > size)
			len = size;
		mp_buf_reset(&a.params);
		mp_buf_reset(&b.params);
		mp_put_raw(&a.params, data, len);
		mp_put_raw(&b.params, data, len);
		data += len;
		size -= len;
		run_command(&a, &b, methods[which]);
	}
	d = kv_ops.digest(a.f);
	again = kvstore_recount(a.f);
	assert(d.hi == again.hi && d.lo == again.lo);
	assert(kvstore_check(a.f));
	kvhelp_release(&a);
	kvhelp_release(&b);
	return 0;
}
