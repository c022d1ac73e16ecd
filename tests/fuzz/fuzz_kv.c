/*
 * fuzz_kv.c - apply arbitrary commands to the key-value store.
 *
 * The input is a list of commands: a byte that selects the method and the
 * elapsed time, two bytes of length, and the parameters.  Unlike in raftd, the
 * parameters were not scanned before.  An input of odd length begins at the
 * second or the last feature level.
 *
 * Two stores must return the same responses.  A command that was admitted must
 * not fail for a reason that admission checks.  The counters must equal a
 * recount.
 */
#include <assert.h>

#include "raftctl/lib/wire/guard.h"
#include "raftd/fsm/kv/args/kvargs.h"
#include "raftd/host/dispatch/repeated_fields.h"
#include "tests/unit/keys/kvhelp.h"

#define COMMANDS_MAX 64

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

static const char *const methods[] = {"put", "delete", "get", "list", "append",
    "incr", "history.compact", "txn", "lease.grant", "lease.renew",
    "lease.revoke", "lock", "unlock", "lock.list", "lease.list", "tick",
    "lease.show", "keys.hash", "alarm.activate", "alarm.deactivate",
    "alarm.list", GUARD_METHOD};

/* The highest first bytes select these methods. */
#define LATER_BYTE_MIN 249
static const char *const later_methods[] = {"keys.usage", "clients.block",
    "job.retry", "job.take", "job.renew", "job.end", "job.queues"};

static void
run_command(struct kvhelp *a, struct kvhelp *b, const char *method)
{
	struct fsm_command c = {
	    .index = 1,
	    .method = mp_span(method, strlen(method)),
	    .params = mp_span(a->params.data, a->params.len),
	};
	enum wire_status admitted, applied;
	struct fsm_traits traits;
	uint64_t rev;

	/* Expire leases first, so that these changes are not attributed to the
	 * command. */
	assert(kv_ops.advance(a->f, ++a->index, a->stamp) == WIRE_OK);
	assert(kv_ops.advance(b->f, ++b->index, a->stamp) == WIRE_OK);
	b->stamp = a->stamp;
	rev = kv_ops.rev(a->f);
	admitted = kv_ops.admit(&c, NULL);
	if (mp_scan(c.params.p, c.params.len) == 0)
		(void)fields_check_unique(c.params, &a->err);
	(void)kv_ops.accept(&c, &traits, NULL, NULL);
	applied = kvhelp_apply(a, method);
	assert(kvhelp_apply(b, method) == applied);
	assert(admitted == WIRE_OK || applied == admitted ||
	       strcmp(method, FSM_TICK) == 0);
	assert(applied == WIRE_OK || applied == WIRE_TOO_LARGE ||
	       applied == WIRE_DATA || applied == WIRE_SESSION ||
	       applied == WIRE_ABSENT || applied == WIRE_BUSY ||
	       applied == WIRE_USAGE || applied == WIRE_CONDITION ||
	       applied == WIRE_COMPACTED || applied == WIRE_NOSPACE ||
	       admitted != WIRE_OK);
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

/* Unwrap a guarded request as a server does, and apply it to both stores. */
static void
run_guarded(struct kvhelp *a, struct kvhelp *b)
{
	struct kvhelp *const store[] = {a, b};
	struct fsm_command c = {.term = 1, .stamp = a->stamp};
	enum wire_status applied[2];
	struct mp_buf request;
	struct frame f;

	mp_buf_init(&request);
	frame_put_request(&request, 1, GUARD_METHOD);
	mp_put_raw(&request, a->params.data, a->params.len);
	if (mp_scan(request.data, request.len) == 0 &&
	    frame_parse(request.data, request.len, &f) == 0 &&
	    guard_unwrap(&f) == 0 && !mp_span_eq(f.method, FSM_RULES)) {
		c.method = f.method;
		c.params = f.params;
		c.guard = guard_of_call(f.call, f.params);
		/* A check on only one server must not change its state. */
		(void)kv_ops.guards->check(a->f, &c, &a->err);
		for (int i = 0; i < 2; i++) {
			c.index = ++store[i]->index;
			mp_buf_reset(&store[i]->reply);
			applied[i] = fsm_run(&kv_ops, store[i]->f, &c, f.call,
			    &store[i]->reply, &store[i]->err);
		}
		assert(applied[0] == applied[1]);
	}
	mp_buf_release(&request);
}

static void
raise_level(struct kvhelp *a, struct kvhelp *b, uint64_t level)
{
	b->stamp = a->stamp;
	assert(kvhelp_rules(a, level, WIRE_VALUE_LEN_MAX) == WIRE_OK);
	assert(kvhelp_rules(b, level, WIRE_VALUE_LEN_MAX) == WIRE_OK);
}

/*
 * Return true if a command can append a job with a delay.  The old rule
 * bare_jobs would leave an empty lease, but no release has logged such an
 * append under that rule.
 */
static bool
may_delay_job(const char *method, struct mp_span params)
{
	struct kv_args a;

	return strcmp(method, GUARD_METHOD) == 0 ||
	       (strcmp(method, "append") == 0 &&
		   kvargs_read(KV_APPEND, &kvargs_values, params, &a, NULL) ==
		       WIRE_OK &&
		   a.delay > 0);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const uint64_t level = size % 4 == 1 ? 2 : FSM_LEVEL_LAST;
	struct fsm_digest d, again;
	struct kvhelp a, b;
	unsigned n;
	size_t len, which;
	const char *method;

	kvhelp_init(&a);
	kvhelp_init(&b);
	if (size % 2 == 1)
		raise_level(&a, &b, level);
	for (n = 0; n < COMMANDS_MAX && size >= 3; n++) {
		which = data[0] % (sizeof(methods) / sizeof(methods[0]));
		method = data[0] >= LATER_BYTE_MIN
			     ? later_methods[data[0] - LATER_BYTE_MIN]
			     : methods[which];
		a.stamp += data[0] / (sizeof(methods) / sizeof(methods[0]));
		len = (size_t)data[1] << 8 | data[2];
		data += 3;
		size -= 3;
		if (len > size)
			len = size;
		if (a.f->old.bare_jobs &&
		    may_delay_job(method, mp_span(data, len)))
			raise_level(&a, &b, FSM_LEVEL_LAST);
		mp_buf_reset(&a.params);
		mp_buf_reset(&b.params);
		mp_put_raw(&a.params, data, len);
		mp_put_raw(&b.params, data, len);
		data += len;
		size -= len;
		if (strcmp(method, GUARD_METHOD) == 0)
			run_guarded(&a, &b);
		else
			run_command(&a, &b, method);
	}
	d = kv_ops.digest(a.f);
	again = kvstore_recount(a.f);
	assert(d.hi == again.hi && d.lo == again.lo);
	assert(kvstore_check(a.f));
	kvhelp_release(&a);
	kvhelp_release(&b);
	return 0;
}
