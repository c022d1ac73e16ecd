/*
 * job_records.h - read the keys of a queue, and print its jobs.
 *
 * Functions that return int return a negative number if the command should
 * continue.  Otherwise, they print an error and return the exit status.
 */
#ifndef RAFTCTL_COMMAND_JOBS_JOB_RECORDS_H
#define RAFTCTL_COMMAND_JOBS_JOB_RECORDS_H

#include "raftctl/cli/many_calls.h"
#include "raftctl/command/keys/bulk/list_pages.h"
#include "raftctl/lib/records/job_keys.h"

/*
 * The reads of a procedure that runs again after each response.  Many such
 * procedures can then send their next reads together.
 */
struct read_replay {
	struct cli_request *reads;
	size_t count, cap;
	size_t next;	 /* read that the procedure repeats next */
	bool is_waiting; /* the last read has no answer yet */
};

struct queue {
	struct cli *cli;
	const char *name;
	struct mp_span prefix;	    /* "jobs/NAME/" */
	struct read_replay *replay; /* NULL: send each read at once */
};

/*
 * Read, and replace the answer in *storage.  Release the params.  In a replay,
 * a new read is only recorded, and fails.
 */
enum wire_status job_read(const struct queue *, const char *method,
    struct mp_buf *params, uint64_t limit_ms, struct client_answer *storage);
void read_replay_release(struct read_replay *);

/* A key of a job. */
struct job_record {
	bool exists;
	struct mp_span id, value;
	uint64_t rev, lease;
};

/* Append the params of `get` for a key at revision `rev`; 0: now. */
void job_record_put_get(const struct queue *, enum job_part, struct mp_span id,
    uint64_t rev, struct mp_buf *);
/* Decode a record.  It does not exist if it is nil or not a key of a job. */
struct job_record job_record_read(struct mp_span);
/* Append the params of a `list` that counts one key, without its value. */
void job_record_put_count(const struct queue *, enum job_part,
    struct mp_span id, uint64_t rev, struct mp_buf *);
/* Decode the result of that `list`.  If *rev is 0, set it, too. */
bool job_record_is_counted(const struct mp_buf *result, uint64_t *rev);
/* Read a key at revision `rev`; 0: now.  The record points into *storage. */
enum wire_status job_record_get(const struct queue *, enum job_part,
    struct mp_span id, uint64_t rev, struct job_record *,
    struct client_answer *storage);

/* The keys of one part of a queue, in the order of their IDs. */
struct job_walk {
	const struct queue *queue;
	char prefix[JOB_KEY_MAX];
	struct pages pages;
	struct mp_cur records;
	uint32_t left;
	struct job_record record; /* the current one; none after the last */
};

/* After a compaction, only a walk that changes jobs uses newer data. */
enum job_walk_use { JOB_WALK_TO_PRINT, JOB_WALK_TO_CHANGE };

/* Read the first record, at revision `rev`; 0: now. */
int job_walk_open(struct job_walk *, const struct queue *, enum job_part,
    uint64_t rev, enum job_walk_use);
int job_walk_next(struct job_walk *);
/* Advance to the job with this ID.  Set *r to its record, if it has one. */
int job_walk_find(struct job_walk *, struct mp_span id, struct job_record *r);
void job_walk_close(struct job_walk *);

/* A page of the changes of `open` keys. */
struct job_changes {
	uint64_t since; /* the revision before the page; afterwards, its last */
	bool is_prefix; /* treat the ID as a prefix */
	uint64_t wait_ms;  /* longest wait for a change */
	uint64_t limit_ms; /* of the request */
	struct mp_cur events;
	uint32_t left;
};

struct job_event {
	struct mp_span id;
	uint64_t rev;
	bool is_deletion;
};

/* Read the next changes of a job.  The page points into *storage. */
enum wire_status job_changes_read(const struct queue *, struct mp_span id,
    struct job_changes *, struct client_answer *storage);
/* Read the next event of the page, or return false. */
bool job_changes_next(struct job_changes *, struct job_event *);

/* Set *now to the cluster's replicated time, in which jobs have their times. */
int job_read_clock(struct cli *, uint64_t *now);
/* Append a pair with the time between two moments, or nil if one is 0. */
void job_put_duration(
    struct mp_buf *, const char *name, uint64_t from, uint64_t to);
/* Append a pair with the name of a job or queue, in one of the two fields. */
void job_put_name(struct mp_buf *, const char *field, const char *field_b64,
    struct mp_span name);

struct job_row {
	struct mp_span id, value; /* value.p is NULL for a job that is gone */
	const char *state;
	struct mp_span claim; /* of a running job */
	struct job_attempts attempts;
	bool is_done;
};

void job_table_begin(struct cli *, struct output_table *);
int job_table_add(
    struct cli *, struct output_table *, const struct job_row *, uint64_t now);

#endif
