/*
 * failed_read.h - report and repair damage that log.read or backup.read finds.
 */
#ifndef RAFTD_HOST_RECORDS_READS_FAILED_READ_H
#define RAFTD_HOST_RECORDS_READS_FAILED_READ_H

#include <stdbool.h>

#include "raftd/host/base/base.h"

/*
 * Log the error of a JOB_READ and start the repair, unless the entries were
 * deleted or moved during the read.
 */
void failed_read_report(struct host *, const struct job *, bool is_backup);

#endif
