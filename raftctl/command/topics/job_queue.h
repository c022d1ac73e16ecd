/*
 * job_queue.h - store the jobs of a queue in ordinary keys.
 *
 *	jobs/QUEUE/open/ID	value of a job that is not done yet
 *	jobs/QUEUE/failed/ID	value of a job that has used up its attempts
 *	jobs/QUEUE/attempts/ID	{"attempts": N, "status": last exit status}
 *	jobs/QUEUE/taken/ID	"HOST:PID RANDOM" of the worker that runs the
 *				job, or "" during the delay before a retry
 *
 * A `taken` key has a time to live, and no worker takes a job while this key
 * exists.  Each change of a job is one transaction, so a job is always either
 * open or failed until it is done.
 *
 * Functions that return int return a negative number if the command should
 * continue.  Otherwise, they print an error and return the exit status.
 */
#ifndef RAFTCTL_COMMAND_TOPICS_JOB_QUEUE_H
#define RAFTCTL_COMMAND_TOPICS_JOB_QUEUE_H

#include "raftctl/cli/cli.h"

#define JOB_NAME_MAX 255 /* bytes in the name of a queue or the ID of a job */
#define JOB_KEY_MAX (2 * JOB_NAME_MAX + 32)

struct job_queue {
	struct cli *cli;
	const char *name;
	/* Return true to repeat a request after this error.  NULL: never. */
	bool (*should_retry)(struct job_queue *, enum wire_status);
};

/*
 * Write the key of a job to `key`, and return `key`.  `part` is "open",
 * "failed", "attempts" or "taken".  An empty ID yields the prefix of the part.
 */
const char *job_key(const struct job_queue *, const char *part, const char *id,
    char key[JOB_KEY_MAX]);
/* Return the ID in the key of a record, or NULL if the ID is invalid. */
const char *job_id_of(
    const struct job_queue *, const char *part, const json_t *record);

/* Send a request once, without printing errors.  Release `params`. */
enum wire_status job_try_call(struct job_queue *, const char *method,
    json_t *params, unsigned flags, uint64_t limit_ms, json_t **result,
    struct wire_error *);
/* Read the record of a key of a job.  A missing key yields a JSON null. */
int job_get(
    struct job_queue *, const char *part, const char *id, json_t **record);
/* Read a page of keys, without values.  `after` is an ID, or "" to begin. */
int job_list(struct job_queue *, const char *part, const char *after,
    unsigned limit, json_t **page);
/*
 * Decode the value of a record into `storage`, which the caller initializes and
 * releases.  Return false if memory runs out.
 */
bool job_value(json_t *record, struct mp_buf *storage, struct mp_span *value);
/* Parse the value of an `attempts` record.  The caller releases the result. */
json_t *job_parse_attempts(const json_t *record);

/* A transaction on the keys of one job. */
struct job_txn {
	struct job_queue *queue;
	const char *id;
	json_t *conditions, *operations;
};

struct job_txn job_txn(struct job_queue *, const char *id);
/* Require that the key still has this record.  NULL or null: is missing. */
void job_txn_if_record(struct job_txn *, const char *part, const json_t *);
void job_txn_if_value(struct job_txn *, const char *part, const char *value);
/* Put a key.  A ttl_ms of 0 means that the key does not expire. */
void job_txn_put(
    struct job_txn *, const char *part, const char *value, uint64_t ttl_ms);
/* A negative status is stored as null: the attempt has not ended. */
void job_txn_put_attempts(struct job_txn *, uint64_t attempts, int status);
/* Move the value of `record` from one part to another. */
void job_txn_move(
    struct job_txn *, const json_t *record, const char *from, const char *to);
void job_txn_del(struct job_txn *, const char *part);
/* Execute the transaction and release it.  `succeeded` can be NULL. */
int job_txn_commit(struct job_txn *, bool *succeeded);

#endif
