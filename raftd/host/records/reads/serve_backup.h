/*
 * serve_backup.h - the methods with which raftsnap(8) saves a stream group:
 * raftrpc(5).
 *
 * A client repeats backup.hold (backup_holds.h), so that retention does not
 * delete entries that the client has yet to read.
 */
#ifndef RAFTD_HOST_RECORDS_READS_SERVE_BACKUP_H
#define RAFTD_HOST_RECORDS_READS_SERVE_BACKUP_H

#include "raftd/host/base/base.h"

void serve_backup_hold(struct host *, struct request *);
void serve_backup_read(struct host *, struct request *);
void serve_backup_put_index(struct host *, struct mp_buf *);

#endif
