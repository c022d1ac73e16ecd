/*
 * timed_faults.h - run faults for a limited time.  The calling process ends
 * each fault when its time has passed, or after a signal.  If the calling
 * process dies, a watchdog ends the faults.
 */
#ifndef FAULTS_TIMED_FAULTS_H
#define FAULTS_TIMED_FAULTS_H

#include "faults/kinds/fault.h"
#include "faults/plan.h"

/*
 * Run one fault for for_ms milliseconds.  Return 0, -errno, or the number of
 * the signal that ended the fault early.  In each case, the fault has ended
 * when this function returns.
 */
int run_timed_fault(const struct lab *, int argc, char *const argv[],
    uint64_t for_ms, struct errtext *);
/*
 * Run a whole scenario.  If an action fails, print the reason on stderr,
 * increment *refused, and continue.
 */
int run_scenario(const struct lab *, const struct plan *, unsigned *refused,
    struct errtext *);

#endif
