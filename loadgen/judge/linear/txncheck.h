/*
 * txncheck.h - check whether transactions on several registers are strictly
 * serializable.
 *
 * A history of transactions cannot be split by key, so the search covers all
 * keys together.  After each completion of a transaction, the search keeps all
 * possible states of the registers.  For each state, it records which open (not
 * yet completed) transactions have taken effect.  The search executes an open
 * transaction only when this is necessary to explain the next completion.  The
 * cost grows with the number of completions, and much faster with the number of
 * transactions that are open at the same time.  A write transaction with
 * unknown outcome stays open until the end.
 *
 * As in lincheck.h, these functions use no clock and do no input or output.
 * Options and result are the same as in lincheck().
 */
#ifndef LOADGEN_JUDGE_LINEAR_TXNCHECK_H
#define LOADGEN_JUDGE_LINEAR_TXNCHECK_H

#include "loadgen/judge/linear/lincheck.h"

/*
 * Check a history that contains only transactions.  After a violation,
 * `culprit` in the result is the transaction whose completion cannot be
 * explained.  `window` lists the transactions that were open at that
 * completion.  For each register that the culprit used, `window` also lists the
 * last preceding write.  The caller must free this list with
 * lincheck_release().
 */
void txncheck(const struct history *, const struct lincheck_opts *,
    struct lincheck_result *);

#endif
