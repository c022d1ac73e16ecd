/*
 * apply_entry.c - apply an entry of the log to a state machine.
 */
#include <string.h>

#include "raftctl/lib/wire/guard.h"
#include "raftd/fsm/args.h"
#include "raftd/fsm/fsm.h"
#include "raftd/fsm/old_rules.h"

enum wire_status
fsm_run(const struct fsm_ops *ops, struct fsm *f, struct fsm_command *c,
    struct mp_span payload, struct mp_buf *reply, struct wire_error *err)
{
	static const char unknown[] =
	    "the entry was written by a newer version";
	static const char no_memory[] = "out of memory";
	struct mp_cur cur = mp_cur_span(payload);
	enum wire_status st;

	if (ops->log != NULL && ops->log->term(f, c->index, c->term) < 0) {
		err->status = WIRE_BUG;
		memcpy(err->message, no_memory, sizeof(no_memory));
		return WIRE_BUG;
	}
	if (payload.p == NULL)
		return ops->advance(f, c->index, c->stamp);
	if (mp_read_bytes(&cur, &c->method) == 0 &&
	    mp_read_raw(&cur, &c->params) == 0 &&
	    (mp_done(&cur) || ops->guards != NULL)) {
		c->guard = guard_of_call(payload, c->params);
		st = ops->apply(f, c, reply, err);
		if (st == WIRE_OK || st == WIRE_BUG || st == WIRE_NOT_APPLIED ||
		    mp_span_eq(c->method, FSM_TICK) ||
		    ops->admit(c, NULL) == WIRE_OK)
			return st;
	}
	err->status = WIRE_BUG;
	memcpy(err->message, unknown, sizeof(unknown));
	return WIRE_BUG;
}

/*
 * Maximum number of revisions, offsets or leases that a cluster creates per ms.
 */
#define COUNTS_A_MS 1000
/*
 * Number of revisions, offsets or leases that fsm_issued_max() adds as a safety
 * margin, because the clocks of the servers may differ.
 */
#define COUNTS_EXTRA UINT64_C(1000000000)

uint64_t
fsm_issued_max(uint64_t time, uint64_t now)
{
	uint64_t age = now > time ? now - time : 0;

	if (age > FSM_NUMBER_MAX / COUNTS_A_MS)
		age = 0; /* the clock is wrong by centuries */
	return COUNTS_EXTRA + age * COUNTS_A_MS;
}

enum wire_status
fsm_read_rules(struct mp_span params, struct fsm_rules *out,
    struct fsm_start *start, struct wire_error *err)
{
	struct mp_cur c = mp_cur_span(params);
	uint64_t level = 0, value_max;
	uint32_t count;

	if (mp_read_array(&c, &count) < 0 || count < 2 ||
	    mp_read_u64(&c, &level) < 0 || mp_read_u64(&c, &value_max) < 0 ||
	    level > FSM_LEVEL_LAST)
		return kvargs_fail(err, WIRE_BUG,
		    "the cluster's feature level is too high: this version "
		    "supports levels up to %u; use version 1.%llu or later",
		    (unsigned)FSM_LEVEL_LAST,
		    (unsigned long long)(level > FSM_LEVEL_LAST
					     ? level
					     : FSM_LEVEL_LAST + 1));
	if (value_max == 0 || value_max > WIRE_VALUE_LEN_MAX)
		value_max = WIRE_VALUE_LEN_MAX;
	*out = (struct fsm_rules){
	    .level = (uint32_t)level, .value_max = (uint32_t)value_max};
	*start = (struct fsm_start){.ms = FSM_NO_START};
	if (count >= 3 && mp_read_u64(&c, &start->ms) < 0)
		start->ms = FSM_NO_START;
	if (count >= 4 && mp_read_bool(&c, &start->recovered) < 0)
		start->recovered = false;
	if (count >= 5 && mp_read_u64(&c, &start->former_rev) < 0)
		start->former_rev = 0;
	return WIRE_OK;
}

bool
fsm_read_clock(const struct fsm_command *c, uint64_t *wall_ms)
{
	struct mp_cur cur = mp_cur_span(c->params);
	uint64_t level, value_max;
	uint32_t count;

	if (mp_span_eq(c->method, FSM_TICK))
		return mp_read_array(&cur, &count) == 0 && count == 1 &&
		       mp_read_u64(&cur, wall_ms) == 0;
	/* In the first entry of a recovered cluster, the params have four
	 * elements.  Ignore the wall clock in this entry, because the entry has
	 * no stamp. */
	return mp_span_eq(c->method, FSM_RULES) &&
	       mp_read_array(&cur, &count) == 0 && count == 3 &&
	       mp_read_u64(&cur, &level) == 0 &&
	       !old_rules_of(level).clockless_rules &&
	       mp_read_u64(&cur, &value_max) == 0 &&
	       mp_read_u64(&cur, wall_ms) == 0;
}
