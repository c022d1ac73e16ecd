/*
 * lincheck.h - check whether a history is linearizable.
 *
 * A history is linearizable if the history of each key is linearizable, so each
 * key is checked separately.  The check searches for an order of the operations
 * that respects real time and explains every result.
 *
 * The algorithm is that of Wing and Gong with the improvements by Lowe
 * ("Testing for linearizability").  The search remembers the configurations
 * that failed, and executes an operation only when the next completion needs
 * it.  linsearch.c describes the rules that shorten the search.
 *
 * An operation with unknown outcome can take effect at any time after its
 * invocation, or never.  A failed operation never took effect.
 *
 * These functions use no clock and do no input or output.  The same history
 * always gives the same result and the same number of configurations.  The
 * history is not changed.
 */
#ifndef LOADGEN_JUDGE_LINEAR_LINCHECK_H
#define LOADGEN_JUDGE_LINEAR_LINCHECK_H

#include "loadgen/judge/history/history.h"

enum lincheck_verdict { LINCHECK_OK, LINCHECK_VIOLATION, LINCHECK_UNDECIDED };

enum lincheck_limit {
	LINCHECK_NO_LIMIT,
	LINCHECK_TIME,
	LINCHECK_MEMORY,
	LINCHECK_CONFIGS
};

struct lincheck_opts {
	/* If true, the keys can have any value when the history begins.  If
	 * false, no key exists at that time. */
	bool initial_any;
	/* Limit for the number of configurations; 0: no limit. */
	uint64_t configs_max;
	/* Called regularly; can be NULL.  If this function returns true, the
	 * search ends. */
	bool (*expired_cb)(void *arg);
	void *expired_arg;
};

struct lincheck_result {
	enum lincheck_verdict verdict;
	/* the first limit that was reached, if undecided */
	enum lincheck_limit limit;
	size_t ops, keys;
	size_t keys_undecided;
	uint64_t configs; /* number of visited configurations */
	/* For a violation: the key, and the shortest range of events that
	 * cannot be explained, regardless of the key's earlier value.  The
	 * range includes `from` and `to`.  `from` is 0 if the violation depends
	 * on all events since the start of the history. */
	uint32_t key;
	uint64_t from, to;
	/* The relevant operations of the key in this range, as indexes into the
	 * history's `ops`, sorted by invocation. */
	size_t *window;
	size_t window_n, window_cap;
	/* The completed operation that no order can explain, as an index into
	 * the history's `ops`. */
	size_t culprit;
};

/*
 * Check a history.  The check takes its memory from the budget of the history.
 * The caller must free the window in the result with lincheck_release().
 */
void lincheck(const struct history *, const struct lincheck_opts *,
    struct lincheck_result *);
void lincheck_release(const struct history *, struct lincheck_result *);

const char *lincheck_verdict_name(enum lincheck_verdict);

#endif
