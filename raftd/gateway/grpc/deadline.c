/*
 * deadline.c - the time limit that a client sets with the header grpc-timeout.
 */
#include "raftd/gateway/grpc/deadline.h"

#include <sys/param.h>

#include "raftctl/lib/base/time_units.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway/grpc/rpc.h"
#include "raftd/gateway_common/timer.h"

/* Longer timeouts count as none, so that no timer overflows. */
#define TIMEOUT_NS_MAX (SECOND_NS * 3600 * 24 * 3650)

/* Return the length of a unit, or 0 if it is unknown. */
static uint64_t
unit_ns(char unit)
{
	switch (unit) {
	case 'H':
		return 3600 * SECOND_NS;
	case 'M':
		return 60 * SECOND_NS;
	case 'S':
		return SECOND_NS;
	case 'm':
		return TIMER_MS;
	case 'u':
		return 1000;
	default:
		return unit == 'n';
	}
}

/*
 * Read the header, a number and a unit such as "100m".  Set *ns to UINT64_MAX
 * if there is no limit.  Return false if the header is invalid.
 */
static bool
read_timeout(const struct exchange *x, uint64_t *ns)
{
	const char *text = x->header[HEADER_GRPC_TIMEOUT], *p = text;
	uint64_t n = 0, unit;

	*ns = UINT64_MAX;
	if (text == NULL || *text == '\0')
		return true;
	for (; *p >= '0' && *p <= '9'; p++)
		if (n <= TIMEOUT_NS_MAX)
			n = n * 10 + (uint64_t)(*p - '0');
	unit = unit_ns(*p);
	if (p == text || unit == 0 || p[1] != '\0')
		return false;
	/* In etcd's JSON interface, 0 means no limit. */
	if (n <= TIMEOUT_NS_MAX / unit && (n > 0 || x->is_grpc))
		*ns = n * unit;
	return true;
}

void
deadline_init(struct exchange *x)
{
	struct rpc *r = rpc_of(x);

	r->has_bad_timeout = !read_timeout(x, &r->timeout_ns);
}

bool
deadline_check(struct exchange *x)
{
	if (!rpc_of(x)->has_bad_timeout)
		return true;
	rpc_end(x, x->is_grpc ? GRPC_INTERNAL : GRPC_INVALID_ARGUMENT,
	    "invalid grpc-timeout: use a number and one of the units H, M, S, "
	    "m, u and n");
	return false;
}

uint64_t
deadline_left_ns(const struct exchange *x)
{
	const uint64_t ns = rpc_of(x)->timeout_ns;
	uint64_t spent;

	if (ns == UINT64_MAX)
		return UINT64_MAX;
	spent = process_now(&x->gateway->process) - x->began_ns;
	return ns > spent ? ns - spent : 0;
}

static void
deadline_cb(void *arg)
{
	rpc_end(arg, GRPC_DEADLINE_EXCEEDED, "context deadline exceeded");
}

bool
deadline_allows(struct exchange *x)
{
	if (rpc_of(x)->deadline != NULL || deadline_left_ns(x) > 0)
		return true;
	deadline_cb(x);
	return false;
}

bool
deadline_start(struct exchange *x, uint64_t ns_max, void (*cb)(void *exchange))
{
	const uint64_t left_ns = MIN(deadline_left_ns(x), ns_max);
	struct rpc *r = rpc_of(x);

	if (left_ns == UINT64_MAX || r->deadline != NULL)
		return true;
	r->deadline = timer_new(&x->gateway->process, cb, x);
	if (r->deadline != NULL && timer_start(r->deadline, left_ns))
		return true;
	deadline_close(x);
	return false;
}

static bool
start_or_fail(struct exchange *x, uint64_t ns_max, void (*cb)(void *exchange))
{
	if (deadline_start(x, ns_max, cb))
		return true;
	rpc_end(x, GRPC_RESOURCE_EXHAUSTED, "out of memory");
	return false;
}

bool
deadline_enforce(struct exchange *x)
{
	return start_or_fail(x, UINT64_MAX, deadline_cb);
}

/*
 * End the call, and discard its unsent output.  That needs a reset of the
 * stream, because a status must not follow an incomplete message.
 */
static void
discard_cb(void *arg)
{
	struct exchange *x = arg;

	deadline_cb(x);
	if (exchange_unsent(x) == 0)
		return;
	exchange_free_output(x);
	exchange_end_with_error(x);
}

bool
deadline_renew(struct exchange *x, uint64_t ns_max)
{
	deadline_close(x);
	return start_or_fail(x, ns_max, discard_cb);
}

void
deadline_close(struct exchange *x)
{
	timer_free(rpc_of(x)->deadline);
	rpc_of(x)->deadline = NULL;
}
