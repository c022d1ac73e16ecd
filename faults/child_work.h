/*
 * child_work.h - run a function in a child process.
 *
 * A signal can end the child at any point.  Use child_work() only if another
 * process cleans up after the work, as the keeper process does (see
 * demo_cluster.h).  child_work() also waits until the cleanup process has
 * exited.
 */
#ifndef FAULTS_CHILD_WORK_H
#define FAULTS_CHILD_WORK_H

/*
 * Run work() in a child process, and wait until the child has exited.  Also
 * wait for all processes that work() has forked, except those that called exec.
 * Return the exit status of the child, 128 + n after signal n (SIGINT, SIGTERM
 * or SIGHUP), or -errno if the child could not be started.
 */
int child_work(int (*work)(void *ctx), void *ctx);

#endif
