/*
 * jepsen.h - read histories in the formats of Jepsen, Knossos and Porcupine.
 *
 * There are three formats: EDN maps, one per line or in a list; the lines of
 * Jepsen's history.txt, such as "0 :invoke :read nil"; and the same lines in a
 * log, after "INFO jepsen.util - ".
 *
 * The operations act on a register (read, write, cas), a store of strings (get,
 * put, append) or a mutex (acquire, release).  If the values are [key value]
 * pairs, each key names a separate object.  Transactions read and write several
 * registers: [[:read :x 1] [:write :y 2]].
 *
 * The parser follows the conventions of these projects:
 *
 * - A read can return nil.  In EDN, the result of this read is unknown, as in
 *   Knossos.  In a log, the register was empty, as in Porcupine.
 * - A cas can fail.  In EDN, the cas did not happen.  In a log, the cas found a
 *   different value.
 * - In a store of strings, a read of an absent key returns the empty string.
 */
#ifndef LOADGEN_JUDGE_HISTORY_JEPSEN_H
#define LOADGEN_JUDGE_HISTORY_JEPSEN_H

#include "loadgen/judge/history/history.h"

/* Return true if a file that begins with this text has one of these formats. */
bool jepsen_detect(const char *text, size_t len);

/*
 * Add all events in the text to the history.  This function changes the text.
 * A register with the value opts->initial is treated as absent.  Return the
 * same errors as history_read().
 */
int jepsen_read(struct history *, char *text, size_t len,
    const struct history_read_opts *, struct errtext *);

#endif
