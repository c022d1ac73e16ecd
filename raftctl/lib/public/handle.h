/*
 * handle.h - struct raftkit: settings, and the client that they describe.
 *
 * Each watch, lock and ephemeral key has its own copy of the handle.  It is
 * therefore independent of the original, and of its thread.
 *
 * Errors: functions return an enum raftkit_status.
 */
#ifndef RAFTCTL_LIB_PUBLIC_HANDLE_H
#define RAFTCTL_LIB_PUBLIC_HANDLE_H

#include "raftctl/lib/public/pool.h"
#include "raftctl/lib/public/status.h"

struct raftkit {
	pid_t pid; /* process that has created the handle */
	struct settings settings;
	int cancel_fd;		 /* belongs to the program; -1: none */
	struct pool *pool;	 /* NULL until it is needed, and in a copy */
	struct connection *conn; /* NULL until a call needs it */
};

/* Refuse NULL, and a handle of another process. */
int handle_check(const struct raftkit *);
/* Also refuse an invalid key. */
int handle_check_key(const struct raftkit *, const void *key, size_t key_len);
/* Give the settings and a connection to a handle that is zero. */
int handle_copy(struct raftkit *to, struct raftkit *from);
void handle_release(struct raftkit *);
uint32_t handle_timeout_ms(const struct raftkit *);

bool handle_is_cancelled(const struct raftkit *);
/*
 * Wait until fd is readable or wait_ms has passed.  Both give RAFTKIT_OK,
 * unless the program cancels the wait.
 */
int handle_wait(const struct raftkit *, int fd, uint32_t wait_ms);

/* Return the time at which a call that begins now must end, as mono_ms(). */
uint64_t handle_deadline_ms(const struct raftkit *);
/* Return the time until a mono_ms(), but at least 1. */
uint32_t handle_time_left_ms(uint64_t end_ms);
/*
 * Send a request with the flags of client_call(), and wait until end_ms.  The
 * function releases `params`.  The caller always releases `result`.
 */
int handle_call(struct raftkit *, const char *method, struct mp_buf *params,
    unsigned flags, uint64_t end_ms, struct mp_buf *result);
/*
 * Send a write like handle_call(), in a session or with a request ID.  `params`
 * lacks its last element, the options.  These are `options`, or none for NULL.
 */
int handle_write(struct raftkit *, const char *method, struct mp_buf *params,
    const struct mp_map *options, const char *request_id,
    struct mp_buf *result);

#endif
