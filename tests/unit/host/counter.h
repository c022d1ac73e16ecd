/*
 * counter.h - a state machine that adds numbers.
 */
#ifndef TESTS_UNIT_HOST_COUNTER_H
#define TESTS_UNIT_HOST_COUNTER_H

#include "raftd/fsm/args.h"
#include "raftd/fsm/plain.h"

static inline const struct fsm_method *
counter_method(size_t i)
{
	static const struct fsm_method rows[] = {
	    {"add", FSM_COMMAND, FSM_RIGHT_WRITE_ALL, "number, {options}",
		"integer, map", "add to the counter"},
	    {"value", FSM_QUERY, FSM_RIGHT_READ_ALL, "", "", "the counter"},
	};

	return i < sizeof(rows) / sizeof(rows[0]) ? &rows[i] : NULL;
}

static inline enum wire_status
counter_query(const void *state, struct mp_span method, struct mp_span params,
    struct mp_buf *reply, struct wire_error *err)
{
	(void)method, (void)params, (void)err;
	mp_put_map(reply, 2);
	mp_put_kv_u64(reply, "value", *(const uint64_t *)state);
	mp_put_kv_bool(reply, "duplicate", false);
	return WIRE_OK;
}

static inline enum wire_status
counter_apply(void *state, struct mp_span method, struct mp_span params,
    struct mp_buf *reply, struct wire_error *err)
{
	struct mp_cur c = mp_cur_span(params);
	uint32_t count;
	uint64_t number;

	if (mp_read_array(&c, &count) < 0 || mp_read_u64(&c, &number) < 0)
		return kvargs_fail(err, WIRE_USAGE, "add needs a number");
	*(uint64_t *)state += number;
	return counter_query(state, method, params, reply, err);
}

static const struct plain_machine counter = {
    sizeof(uint64_t), counter_method, counter_apply, counter_query};

static inline struct fsm *
counter_new(uint32_t group)
{
	(void)group;
	return plain_new(&counter);
}

#endif
