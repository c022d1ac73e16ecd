/*
 * ordercheck.h - check whether the revisions in the responses are correct.
 *
 * A completion can contain the revision that the server has assigned.  The
 * check replays the writes in the order of their revisions, and verifies that
 *
 * - two writes that took effect never have the same revision in a group;
 * - a write has a higher revision than all responses that arrived before its
 *   invocation;
 * - the revision of a read is not lower than that of any earlier response for
 *   its key;
 * - a read returns the value that the key has in the replay at the revision of
 *   the read.  A cas that did not find the expected value counts as a read in
 *   this rule and the previous rule;
 * - an operation without a revision, such as a read of an absent key, has a
 *   possible position between the others.  A write also needs an unused
 *   revision at this position.
 *
 * A `get` can report the revision of the store or the revision of the record.
 * For an absent key, a `get` reports the revision of the store.  The check
 * assumes that a write with unknown outcome took effect if this is necessary to
 * explain the results of other operations.
 *
 * Each key is checked separately.  The check therefore misses this case: two
 * writes to different keys report no revision, and only one unused revision is
 * available for both.
 *
 * callcheck() cannot replace this check, because callcheck() needs the revision
 * of the store in every response.  In histories of single keys, a response may
 * contain no revision at all, or only the revision of the record.  Conversely,
 * ordercheck() cannot replace callcheck(), because ordercheck() replays each
 * key separately, without transactions, leases and locks.
 *
 * This check shares no code with lincheck.h, so each of the two checks can
 * verify the other.  If all responses contain revisions, one pass over the
 * history is sufficient.  For operations without a revision, ordersearch.c
 * searches for possible positions.  The maximum number of search steps is
 * proportional to the size of the history.
 */
#ifndef LOADGEN_JUDGE_ORDER_ORDERCHECK_H
#define LOADGEN_JUDGE_ORDER_ORDERCHECK_H

#include "loadgen/judge/history/history.h"
#include "loadgen/judge/linear/lincheck.h"

struct ordercheck_result {
	enum lincheck_verdict verdict;
	/* the limit that was reached, if undecided */
	enum lincheck_limit limit;
	size_t with_rev; /* number of completions with a revision */
	size_t keys;
	/* For a violation: the key, the reason, and the operations that show
	 * the violation, sorted by invocation.  If the check is undecided,
	 * these members describe the first reason for that verdict. */
	uint32_t key;
	const char *why;
	size_t window[3];
	size_t window_n;
	size_t culprit; /* the operation in the window with the wrong result */
};

/*
 * Check a history.  If initial_any is set, each key can have any value when the
 * history begins.  Otherwise no key exists at that time.
 *
 * expired_cb is called regularly, and can be NULL.  If
 * expired_cb returns true, the check stops, and the verdict is "undecided".
 * This is also the verdict if operations without a revision have too many
 * possible positions.  Return 0, or -ENOMEM if the memory budget is used up.
 */
int ordercheck(const struct history *, bool initial_any,
    bool (*expired_cb)(void *arg), void *expired_arg,
    struct ordercheck_result *);

#endif
