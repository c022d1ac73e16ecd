/*
 * status.h - the statuses of libraftkit, and the text for raftkit_error().
 */
#ifndef RAFTCTL_LIB_PUBLIC_STATUS_H
#define RAFTCTL_LIB_PUBLIC_STATUS_H

#include <sys/types.h>

#include "raftctl/lib/base/errtext.h"
#include "raftctl/lib/public/raftkit.h"
#include "raftctl/lib/wire/wire.h"

/* A status with its text, for another thread or for later. */
struct saved_status {
	int status;
	char text[WIRE_ERROR_TEXT_MAX];
};

/* Set this thread's error text, and return `status`. */
__attribute__((format(printf, 2, 3))) int status_set(
    int status, const char *fmt, ...);
/* Store a status together with this thread's error text. */
void status_save(struct saved_status *, int status);
int status_restore(const struct saved_status *);
/* Convert an error.  A write that may have been applied is RAFTKIT_UNKNOWN. */
int status_of_error(const struct wire_error *, bool is_write);
/* Convert an error of client_set_new() or of the settings. */
int status_of_errno(int error, const struct errtext *);
/*
 * Convert -ENOMEM or -EPROTO from the decoding of a response.  The caller
 * cannot report the outcome of a write then, so it is RAFTKIT_UNKNOWN.
 */
int status_of_response(int error, bool is_write);
int status_no_memory(void);
int status_no_descriptor(void); /* errno has the cause */
int status_cancelled(void);
int status_null_argument(void);
int status_check_value(const void *value, size_t len);
/* Refuse a handle that another process has created. */
int status_check_process(pid_t creator);

/* Return true for a pointer that cannot have this length. */
static inline bool
status_lacks_bytes(const void *p, size_t len)
{
	return p == NULL && len > 0;
}

#endif
