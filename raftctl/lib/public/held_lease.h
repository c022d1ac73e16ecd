/*
 * held_lease.h - renew the lease of a lock or a key, and report its loss.
 *
 * The caller's thread runs the event loop before held_lease_start() and after
 * held_lease_stop().  In between, a thread of the lease runs it.
 *
 * The lease counts as lost once the timer `loss_fd` has expired, and each
 * renewal moves that timer.  The kernel therefore reports the loss in time,
 * even if the renewing thread gets no processor or the machine was suspended.
 *
 * Errors: functions of type int return an enum raftkit_status.
 */
#ifndef RAFTCTL_LIB_PUBLIC_HELD_LEASE_H
#define RAFTCTL_LIB_PUBLIC_HELD_LEASE_H

#include <pthread.h>

#include "raftctl/lib/client/tasks/lock_holder.h"
#include "raftctl/lib/public/handle.h"

#define LEASE_SUBJECT_MAX 224 /* includes the NUL */

struct held_lease {
	/* Constant while the thread runs. */
	struct raftkit rk;
	char subject[LEASE_SUBJECT_MAX]; /* for errors; set by the owner */
	int loss_fd;
	/* last action of the thread, with holder.ctx; can be NULL */
	void (*ended_cb)(void *ctx);
	pthread_t thread;
	pthread_mutex_t mutex; /* protects the timer of loss_fd */
	/* Used by the thread that runs the event loop. */
	struct event_base *base;
	struct lock_holder holder;
	bool is_done; /* leave the event loop */
	int status;
};

/* Prepare a lease that is zero.  Release it even after an error. */
int held_lease_init(struct held_lease *, struct raftkit *, uint32_t ttl_ms);
void held_lease_release(struct held_lease *);

/*
 * Handle a grant, a renewal, a loss or the end of a release.  An owner that
 * replaces holder.cb passes all events on, with the lease as the context.
 */
lock_holder_cb held_lease_cb;
/*
 * Leave a silent server early enough for the lease.  While a request must also
 * end within the time limit of the handle, leave it early enough for that.
 */
void held_lease_set_server_wait(struct held_lease *, bool has_time_limit);
/* Run the event loop until held_lease_finish(), and return that status. */
int held_lease_run(struct held_lease *);
/* Leave the event loop before any other event. */
void held_lease_finish(struct held_lease *, int status);

/* Start the thread.  It ends when the lease is lost. */
int held_lease_start(struct held_lease *);
/* Return RAFTKIT_OK, or RAFTKIT_LOST.  Any thread can call this function. */
int held_lease_check(struct held_lease *);
/* End the thread.  Return false if the lease was lost before. */
bool held_lease_stop(struct held_lease *);
/* Revoke the lease, if there is one.  Pass the result of held_lease_stop(). */
int held_lease_revoke(struct held_lease *, bool was_held);
/* Revoke the lease after the error `status`, and keep its text. */
int held_lease_give_up(struct held_lease *, int status);

#endif
