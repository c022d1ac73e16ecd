/*
 * thread.h - threads with blocked signals.
 */
#ifndef RAFTCTL_LIB_BASE_THREAD_H
#define RAFTCTL_LIB_BASE_THREAD_H

#include <pthread.h>
#include <signal.h>

/*
 * Block all signals in this thread, except those that report its own faults,
 * such as SIGSEGV. *old receives the previous mask.
 */
void thread_shield(sigset_t *old);
/* Start a thread with blocked signals.  Return 0 or -errno. */
int thread_start(pthread_t *, void *(*run)(void *arg), void *arg);

#endif
