/*
 * erase_report.h - report which deleted data a replica may still have in its
 * files, and let an administrator order its removal.
 *
 * The method "erase" is idempotent, and a replica forgets the order when it
 * restarts.  The client repeats the call until the result confirms the erasure.
 * raftrpc(5) describes the result and the key "erasure" of the status.
 */
#ifndef RAFTD_HOST_DISK_ERASE_REPORT_H
#define RAFTD_HOST_DISK_ERASE_REPORT_H

#include "raftd/host/base/base.h"

struct erase_report {
	bool has_deletion; /* deleted data may still be in the files */
	uint64_t age_ms;   /* since this replica noticed the oldest deletion */
	/* Why that data is still there, as one word and as a sentence; or
	 * NULL. */
	const char *waits, *detail;
	bool is_blocked; /* neither time nor work removes the cause */
	bool is_late;	 /* it is blocked a day after the step was due */
	uint64_t server; /* that lacks room for the copies, or 0 */
	uint64_t due_ms; /* until the next step, if it waits for its time */
};

struct erase_report erase_report(const struct host *);
/* Append the value of the key "erasure". */
void erase_put_status(const struct host *, struct mp_buf *);
/* Append the result of the method "directories". */
void erase_put_directories(struct host *, struct mp_buf *);
/* Handle the method "erase". */
void erase_request(struct host *, struct request *);
/* Handle the method "erase.compact". */
void erase_compact_request(struct host *, struct request *);

#endif
