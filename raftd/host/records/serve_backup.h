/*
 * serve_backup.h - the methods with which raftsnap(8) saves a stream group:
 * raftrpc(5).
 *
 * A backup consists of the base (retain_log.h) and the entries after it.  The
 * base stays in place while a client repeats backup.hold, so that retention
 * does not delete entries that the client has yet to read.
 */
#ifndef RAFTD_HOST_RECORDS_SERVE_BACKUP_H
#define RAFTD_HOST_RECORDS_SERVE_BACKUP_H

#include "raftd/host/base/base.h"

/* how long one call of backup.hold keeps the base */
#define BACKUP_HOLD_NS UINT64_C(60000000000)

void serve_backup_hold(struct host *, struct request *);
void serve_backup_read(struct host *, struct request *);
void serve_backup_put_index(struct host *, struct mp_buf *);

#endif
