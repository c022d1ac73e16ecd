/*
 * thread.c - threads with blocked signals.
 */
#include "raftctl/lib/base/thread.h"

void
thread_shield(sigset_t *old)
{
	static const int own[] = {
	    SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT, SIGTRAP, SIGSYS};
	sigset_t set;

	(void)sigfillset(&set);
	for (size_t i = 0; i < sizeof(own) / sizeof(own[0]); i++)
		(void)sigdelset(&set, own[i]);
	(void)pthread_sigmask(SIG_BLOCK, &set, old);
}

int
thread_start(pthread_t *t, void *(*run)(void *arg), void *arg)
{
	sigset_t old;
	int ret;

	thread_shield(&old);
	ret = pthread_create(t, NULL, run, arg);
	(void)pthread_sigmask(SIG_SETMASK, &old, NULL);
	return -ret;
}
