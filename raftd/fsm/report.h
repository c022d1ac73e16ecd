/*
 * report.h - the report of the keys, ranges, values and leases that a request
 * touches.
 *
 * fsm_ops.accept() parses a request and reports each touch.  Access rules, size
 * limits, reserved keys and guards are checked only from this report.  They
 * therefore apply to each method that reports its touches.
 *
 * The report covers everything that the request can touch in any state, such as
 * both branches of a transaction.
 *
 * Ownership: the spans of a touch point into the params.
 */
#ifndef RAFTD_FSM_REPORT_H
#define RAFTD_FSM_REPORT_H

#include "raftctl/lib/wire/mp.h"

enum fsm_object {
	FSM_KEY,
	FSM_RANGE, /* the keys that begin with `name`, within from and to */
	FSM_TOPIC, /* the keys that begin with `name` and "/" */
	FSM_NAME, /* a lock, a reader of streams, or an owner of transactions */
	FSM_LEASE, /* the keys and locks that the lease holds */
};

enum fsm_use {
	FSM_READS,
	FSM_CHANGES,  /* deletes or changes the object, and stores no value */
	FSM_STORES,   /* stores `value` */
	FSM_COMPUTES, /* stores a value that depends on the state */
};

struct fsm_touch {
	enum fsm_object object;
	enum fsm_use use;
	struct mp_span name;
	struct mp_span from, to; /* FSM_RANGE; p is NULL if there is no bound */
	struct mp_span value;	 /* FSM_STORES; the longest of several values */
	uint64_t lease;
	/* FSM_TOPIC: length of the keys that the request creates, or 0 */
	size_t key_len;
	/* The request only gets, puts or deletes keys by name.  The positions
	 * of a topic's readers can be used only in this way. */
	bool is_simple;
	/* No option affects the record or returns it. */
	bool is_plain;
	/* The request renews the lease or attaches something to it.  It
	 * neither shows nor ends the lease. */
	bool keeps_lease;
};

struct fsm_report {
	void (*touch)(void *ctx, const struct fsm_touch *);
	void *ctx;
};

/* Report a touch.  The report can be NULL. */
static inline void
fsm_report(const struct fsm_report *r, const struct fsm_touch *t)
{
	if (r != NULL)
		r->touch(r->ctx, t);
}

/* Return the longest value of a list that the parser has checked. */
static inline struct mp_span
fsm_longest_value(struct mp_cur values, uint32_t count)
{
	struct mp_span longest = {NULL, 0}, value;

	while (count-- > 0 && mp_read_bytes(&values, &value) == 0)
		if (value.len > longest.len)
			longest = value;
	return longest;
}

#endif
