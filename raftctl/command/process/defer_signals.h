/*
 * defer_signals.h - postpone SIGINT, SIGTERM, SIGHUP and SIGQUIT until the
 * process has recorded the work that it has done.
 *
 * Ignored signals stay ignored.  A handler for these signals must end the
 * process, and must be set before the first call of signals_defer().
 *
 * A deferred signal cannot be kept waiting for long.  After a second, system
 * calls that block begin to fail with EINTR, such as a write to a full pipe.
 * After five seconds, the signal ends the process.  The module uses SIGALRM for
 * that.
 */
#ifndef RAFTCTL_COMMAND_PROCESS_DEFER_SIGNALS_H
#define RAFTCTL_COMMAND_PROCESS_DEFER_SIGNALS_H

#include <signal.h>

/* Defer the signals from now on.  Repeated calls have no effect. */
void signals_defer(void);
/* Return the signal that has arrived since signals_defer(), or 0. */
int signals_deferred(void);
/* Stop deferring.  If a signal has arrived, it ends the process. */
void signals_deliver(void);
/* Block the signals, and store the previous mask. */
void signals_block(sigset_t *old);

#endif
