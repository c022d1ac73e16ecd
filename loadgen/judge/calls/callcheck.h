/*
 * callcheck.h - check complete requests and responses by replaying the calls in
 * the order of their revisions.
 *
 * Each change of the store gets a revision, and each response contains a
 * revision.  The revisions show in which order the servers made the changes.
 * The check replays all changes in this order.  Each response must match the
 * state of the replay at its revision.  In detail:
 *
 * - real time: consider the responses that arrived before a request was sent.
 *   If the request is a change, its revision is higher than all of theirs.  If
 *   it is a read, its revision is at least as high;
 * - conditions: all were true if the call succeeded, and at least one was false
 *   if it was refused;
 * - a transaction changed all of its keys or none;
 * - a range contains every record once and in order.  This includes topics,
 *   which are ranges whose keys the server creates;
 * - a key with a lease expires at the same time as its lease;
 * - a watch reports all changes after its start revision, exactly once and in
 *   order (callwatch.c);
 * - a lock has only one holder, and only the token of the holder permits writes
 *   (calllock.c).
 *
 * Calls of a stream group are checked by their offsets, see streamcheck.h.
 *
 * A change with unknown outcome took effect if another call saw the new value.
 * It also took effect if it deletes a key that another call then did not find.
 * The revision of such a change belongs to no other change.
 *
 * Clients should write distinct values, so that a value shows which call wrote
 * it.  If several calls could have made a change, the replay selects one of
 * them.  If later responses contradict this selection, call_assumptions.c tries
 * the other calls.
 *
 * The check first sorts the calls.  The remaining time is linear in the number
 * of records in the responses.
 *
 * The check accepts some incorrect histories.  If a put has an unknown outcome
 * and no call saw its values, each key of the put is checked separately.  The
 * same applies to a delete of several keys, because its response contains only
 * the number of deleted keys.  If a delete has an unknown outcome and appears
 * in no response, the check ignores the conditions of this delete.
 */
#ifndef LOADGEN_JUDGE_CALLS_CALLCHECK_H
#define LOADGEN_JUDGE_CALLS_CALLCHECK_H

#include "loadgen/judge/history/call_history.h"
#include "loadgen/judge/linear/lincheck.h"

struct callcheck_opts {
	/* The store may contain any data at the start of the history. */
	bool initial_any;
	/* Called regularly; can be NULL.  If this function returns true, the
	 * check stops. */
	bool (*expired_cb)(void *arg);
	void *expired_arg;
};

struct callcheck_result {
	enum lincheck_verdict verdict;
	/* the limit that was reached, if undecided */
	enum lincheck_limit limit;
	const char *why;
	/* key of the violation, or HISTORY_NULL if no single key is involved */
	uint32_t key;
	size_t window[2]; /* calls that show the violation, in order */
	size_t window_n;
};

/*
 * Check a history.  The check adds keys to the history, but changes nothing
 * else.
 */
void callcheck(
    struct calls *, const struct callcheck_opts *, struct callcheck_result *);

#endif
