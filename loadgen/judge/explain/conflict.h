/*
 * conflict.h - reduce a violation to a few operations that a person can check.
 *
 * Removing operations from a history can create a violation: without its put, a
 * correct read looks wrong.  A conflict is therefore a statement about the
 * whole history.  Its operations contradict each other, whatever effect the
 * other operations had.
 *
 * conflict_match() proves the common kinds of violation directly.  For all
 * other kinds, conflict_reduce() repeats the search with fewer operations.
 * conflict_text.h turns a conflict into sentences.
 *
 * A conflict owns no memory.  These functions do not change the history.
 */
#ifndef LOADGEN_JUDGE_EXPLAIN_CONFLICT_H
#define LOADGEN_JUDGE_EXPLAIN_CONFLICT_H

#include "loadgen/judge/linear/lincheck.h"
#include "loadgen/judge/order/ordercheck.h"

/* Maximum number of operations in a conflict; more do not fit on a screen. */
#define CONFLICT_OPS_MAX 12
#define CONFLICT_NONE SIZE_MAX

enum conflict_kind {
	CONFLICT_GENERAL,	/* no order explains the operations */
	CONFLICT_REVISIONS,	/* ordercheck() has found the reason `why` */
	CONFLICT_NEVER_WRITTEN, /* the culprit saw a value without a source */
	CONFLICT_FAILED_WRITE,	/* the same, but a failed write has the value */
	CONFLICT_FUTURE_WRITE,	/* the same, but a later write has the value */
	CONFLICT_STALE,		/* the value was replaced before the culprit */
	CONFLICT_LOST,		/* the key vanished without a delete */
	CONFLICT_LOST_APPEND,	/* the value lacks a completed append */
	CONFLICT_APPEND_ORDER,	/* two appends appear in the wrong order */
	CONFLICT_REPEATED,	/* one write must have taken effect twice */
	CONFLICT_DISAGREEMENT,	/* reads differ while no write is in progress */
	CONFLICT_DOUBLE_CAS,	/* two cas replaced the result of one write */
	CONFLICT_WRONG_REFUSAL, /* a cas was refused despite a matching value */
	CONFLICT_KINDS
};

enum conflict_role {
	CONFLICT_CULPRIT, /* has the result that cannot be explained */
	CONFLICT_PARTY,	  /* contradicts the culprit */
	CONFLICT_CONTEXT  /* shows the origin of a value */
};

struct conflict_op {
	size_t op; /* index in the history */
	enum conflict_role role;
};

struct conflict {
	enum conflict_kind kind;
	const char *why;
	struct conflict_op ops[CONFLICT_OPS_MAX]; /* sorted by invocation */
	size_t ops_n;
	size_t omitted; /* number of parties that did not fit into `ops` */
	/* A limit ended the reduction.  `ops` can then contain needless
	 * operations, and none of them has the role of the culprit. */
	bool is_unfinished;
	/* the conflict may vanish if the key had a value before the history */
	bool assumes_absent;
	/* The following members are indexes in the history, or CONFLICT_NONE.
	 * The culprit saw or expected a value. */
	size_t culprit;
	size_t witness; /* shows the state of the key before the culprit */
	/* writes the value; for CONFLICT_GENERAL: an append that would explain
	 * the results if it had taken effect twice */
	size_t source;
	size_t seer;	/* also saw the value */
	size_t barrier; /* rules out older sources of the value */
};

/*
 * Try to prove that the result of one operation is impossible.  Return false if
 * no common kind of violation applies.  The time is linear in the history.
 */
bool conflict_match(
    struct conflict *, const struct history *, size_t op, bool initial_any);

/*
 * Describe a violation that lincheck() has found with these options.  If memory
 * runs out or expired_cb returns true, the conflict is correct but unfinished.
 */
void conflict_reduce(struct conflict *, const struct history *,
    const struct lincheck_opts *, const struct lincheck_result *);

/* Describe a violation that ordercheck() has found. */
void conflict_of_order(struct conflict *, const struct history *,
    bool initial_any, const struct ordercheck_result *);

/* Begin a conflict that contains only the culprit. */
void conflict_init(struct conflict *, enum conflict_kind, size_t culprit);
/* Add an operation.  Ignore CONFLICT_NONE and known operations. */
void conflict_add(struct conflict *, size_t op, enum conflict_role);

#endif
