/*
 * failed_read.c - report and repair damage that log.read or backup.read finds.
 */
#include "raftd/host/records/reads/failed_read.h"

#include <errno.h>
#include <string.h>

#include "raftd/host/records/records.h"

void
failed_read_report(struct host *h, const struct job *j, bool is_backup)
{
	const bool is_archived = j->stream_log != NULL;

	if (j->from < h->st.first || (!is_archived && j->error == -ENOENT))
		return;
	/* Servers repair their archives with log.read.  Two servers with the
	 * same damage must not keep restarting each other's repair. */
	if (is_archived && h->records.damage.archive_damaged && !is_backup)
		return;
	host_log(h, HOST_ERROR,
	    "event=log_read group=%u first=%llu last=%llu error=\"%s\" "
	    "advice=\"check the disk and the kernel's log\"",
	    h->group_id, (unsigned long long)j->from, (unsigned long long)j->to,
	    strerror(-j->error));
	repair_failed_read(h, j);
}
