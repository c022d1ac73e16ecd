/*
 * handle.h - struct raftkit: settings, and the client that they describe.
 *
 * A watch and a lock each have their own copy of the handle.  They are
 * therefore independent of the original, and of its thread.
 *
 * Errors: functions return an enum raftkit_status.
 */
#ifndef RAFTCTL_LIB_PUBLIC_HANDLE_H
#define RAFTCTL_LIB_PUBLIC_HANDLE_H

#include "raftctl/lib/client/client.h"
#include "raftctl/lib/client/settings.h"
#include "raftctl/lib/public/status.h"

struct raftkit {
	pid_t pid; /* process that has created the handle */
	struct settings settings;
	struct client_sync *sync; /* NULL until a call needs it */
};

/* Refuse NULL, and a handle of another process. */
int handle_check(const struct raftkit *);
/* Copy the settings into a handle that is zero. */
int handle_copy(struct raftkit *to, const struct raftkit *from);
void handle_release(struct raftkit *);
uint32_t handle_timeout_ms(const struct raftkit *);
/* Describe a client with the settings of the handle, which it borrows. */
int handle_config(const struct raftkit *, struct client_config *);
/* Create rk->sync, unless it exists. */
int handle_connect(struct raftkit *);

/* Return the time at which a call that begins now must end, as mono_ms(). */
uint64_t handle_deadline_ms(const struct raftkit *);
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
