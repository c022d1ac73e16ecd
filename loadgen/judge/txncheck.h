/*
 * txncheck.h - check whether transactions on several registers are strictly
 * serializable.
 *
 * A history of transactions cannot be split by key, so the search covers all
 * keys together.  For each completion, the search keeps all possible states
 * and, for each state, the open transactions that have taken effect.  An open
 * transaction is executed only when the next completion needs it.  The cost
 * grows with the number of completions, and much faster with the number of
 * transactions that are open at the same time.  A write transaction with
 * unknown outcome stays open until the end.
 *
 * As in lincheck.h, these functions use no clock and do no input or output.
 * Options and result are the same as in lincheck().
 */
#ifndef LOADGEN_JUDGE_TXNCHECK_H
#define LOADGEN_JUDGE_TXNCHECK_H

#include "loadgen/judge/lincheck.h"

/*
 * Check a history that contains only transactions.  For a violation, the
 * culprit is the transaction whose completion cannot be explained.  The window
 * contains the transactions that were open at that completion.  For each
 * register that the culprit used, the window also contains the last preceding
 * write.  The caller must free the window with lincheck_release().
 */
void txncheck(const struct history *, const struct lincheck_opts *,
    struct lincheck_result *);

#endif
