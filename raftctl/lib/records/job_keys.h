/*
 * job_keys.h - the keys in which a queue stores its jobs.
 *
 *	jobs/QUEUE/open/ID	value of a job that is not done yet
 *	jobs/QUEUE/failed/ID	value of a job that has used up its attempts
 *	jobs/QUEUE/attempts/ID	struct job_attempts, as a JSON object
 *	jobs/QUEUE/taken/ID	the claim of the worker that runs the job, or ""
 *				while the job is delayed
 *
 * A `taken` key has a time to live, and no worker gets a job while this key
 * exists.  A claim is a name that is unique to one attempt.  Its text up to the
 * first blank names the worker.
 *
 * The servers' methods change these keys (raftd/fsm/kv/jobs/job_methods.h), but
 * clients can also write them directly, as an import does.
 *
 * NOTE: the state machine calls these functions, so their results must never
 * change without a new feature level.
 */
#ifndef RAFTCTL_LIB_RECORDS_JOB_KEYS_H
#define RAFTCTL_LIB_RECORDS_JOB_KEYS_H

#include "raftctl/lib/wire/mp.h"

#define JOBS_PREFIX "jobs/"
#define JOBS_PREFIX_LEN (sizeof(JOBS_PREFIX) - 1)
/* bytes in the name of a queue, the ID of a job, or a claim */
#define JOB_NAME_MAX 255
#define JOB_KEY_MAX (2 * JOB_NAME_MAX + 32)

enum job_part {
	JOB_PART_OPEN,
	JOB_PART_TAKEN,
	JOB_PART_ATTEMPTS,
	JOB_PART_FAILED,
};

struct job_name {
	struct mp_span queue; /* the prefix of its keys: "jobs/QUEUE/" */
	struct mp_span id;
};

/* Return true if the bytes have the form "jobs/QUEUE/". */
bool job_key_is_queue(struct mp_span);
/* Return true for 1 to JOB_NAME_MAX bytes without a NUL. */
bool job_key_is_name(struct mp_span);
/* If the topic is "jobs/QUEUE/open", set *queue and return true. */
bool job_key_read_topic(struct mp_span topic, struct mp_span *queue);
/* Split the key of a job.  Return false for any other key. */
bool job_key_read(struct mp_span key, struct job_name *, enum job_part *);
/* Do the same for jobs/QUEUE/done/ID, the result that a worker has kept. */
bool job_key_read_result(struct mp_span key, struct job_name *);
/*
 * Write a key with a final NUL to `key`, and return it without the NUL.  An
 * empty ID yields the prefix of the part.
 */
struct mp_span job_key_write(
    struct job_name, enum job_part, char key[JOB_KEY_MAX]);

/* Times are replicated times in ms.  A number is 0 if it is not known. */
struct job_attempts {
	uint64_t count;	 /* attempts that have begun */
	uint64_t status; /* exit status of the last one, if it has failed */
	uint64_t limit;	 /* most attempts, as set when the job was added */
	uint64_t worker_limit; /* the same, as set by its first worker */
	uint64_t added;
	uint64_t started, ended; /* the last attempt */
	uint64_t due;		 /* end of the last delay */
};

#define JOB_ATTEMPTS_LEN_MAX 288

/* Parse the value of an `attempts` key.  Ignore all that is not understood. */
struct job_attempts job_attempts_read(struct mp_span);
struct mp_span job_attempts_write(
    const struct job_attempts *, char text[JOB_ATTEMPTS_LEN_MAX]);
/*
 * Return the job's number of attempts, or `usual` if it has none yet.  With
 * `overrides`, `usual` also wins over the number of the first worker.
 */
uint64_t job_attempts_limit(
    const struct job_attempts *, uint64_t usual, bool overrides);
/* Count a new attempt.  `usual` is the limit that the worker proposes. */
void job_attempts_begin(struct job_attempts *, uint64_t usual, uint64_t now);
/* Remove the last attempt from the count, because it was interrupted. */
void job_attempts_undo(struct job_attempts *);

#endif
