/*
 * kept_result.h - the key in which `job run --keep` records a success.
 *
 * jobs/QUEUE/done/ID is an ordinary key with a time to live.  Its value has the
 * format of an `attempts` key.  The worker writes it before it ends the job.
 * It therefore counts only for a job that is neither open nor failed.
 */
#ifndef RAFTCTL_COMMAND_JOBS_KEPT_RESULT_H
#define RAFTCTL_COMMAND_JOBS_KEPT_RESULT_H

#include <stdio.h>

#include "raftctl/lib/records/job_keys.h"

static inline void
kept_result_put_key(struct mp_buf *b, struct job_name name)
{
	char key[JOB_KEY_MAX];

	(void)snprintf(key, sizeof(key), "%.*sdone/%.*s", (int)name.queue.len,
	    (const char *)name.queue.p, (int)name.id.len,
	    (const char *)name.id.p);
	mp_put_bin(b, key, strlen(key));
}

#endif
