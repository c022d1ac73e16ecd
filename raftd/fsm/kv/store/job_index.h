/*
 * job_index.h - find the next job of a queue without scanning its keys.
 *
 * The index is derived from the keys (raftctl/lib/records/job_keys.h), and is
 * not part of the saved state.  The store reports each change of a record, so
 * the index is right no matter which method has changed the key.
 *
 * Invariant (job_index_check): each `open` record is counted in the state that
 * its `taken` record determines, and is listed as the table below says.
 *
 * Ownership: the index borrows live records from the store.
 */
#ifndef RAFTD_FSM_KV_STORE_JOB_INDEX_H
#define RAFTD_FSM_KV_STORE_JOB_INDEX_H

#include <bsd/sys/tree.h>

#include "raftd/fsm/kv/memory/tree.h"

enum job_state {
	JOB_IS_WAITING, /* no `taken` key; listed in job_index.waiting */
	JOB_IS_RUNNING, /* it has a claim; listed in job_index.claims */
	JOB_IS_DELAYED, /* it is empty */
	/* It has no lease, as after an import, and would never expire.  Listed
	 * in job_index.stuck. */
	JOB_IS_STUCK,
	JOB_IS_FAILED, /* a `failed` key */
	JOB_STATES
};

/* A queue that has at least one job. */
struct queue_counts {
	RB_ENTRY(queue_counts) node;
	struct mp_span prefix; /* "jobs/QUEUE/" */
	uint64_t count[JOB_STATES];
	/* The oldest waiting job that has lost its claim, or NULL, and the time
	 * of that loss.  A restart forgets it, so only reports may use it. */
	const struct record *returned;
	uint64_t returned_ms;
};

RB_HEAD(job_queue_tree, queue_counts);
RB_HEAD(job_claim_tree, job_claim);

/* An index that is filled with zeroes is empty. */
struct job_index {
	struct job_queue_tree queues;
	struct job_claim_tree claims;
	struct tree waiting, stuck; /* `open` records */
	/* grows when a job becomes available or stops running, or no job of a
	 * queue is open */
	uint64_t changes;
};

void job_index_release(struct job_index *);

/*
 * Report that a live record has entered the store, or will leave it.  If memory
 * runs out, set f->broken.
 */
void job_index_add(struct fsm *, struct record *);
void job_index_remove(struct fsm *, const struct record *);

/*
 * Return the `open` record with the lowest ID in this state, or NULL.  The
 * state is JOB_IS_WAITING or JOB_IS_STUCK.
 */
const struct record *job_index_first(
    const struct job_index *, struct mp_span queue, enum job_state);
/* Return the `taken` record of an open job that has this claim, or NULL. */
const struct record *job_index_find_claim(
    const struct job_index *, struct mp_span queue, struct mp_span claim);

/* Return the queue with this prefix, or NULL. */
const struct queue_counts *job_index_find_queue(
    const struct job_index *, struct mp_span prefix);
/* Return the first queue whose prefix is not less than `from`, or NULL. */
const struct queue_counts *job_index_seek_queue(
    const struct job_index *, struct mp_span from);
const struct queue_counts *job_index_next_queue(const struct queue_counts *);
/* Return the number of open jobs.  The queue can be NULL. */
uint64_t job_index_count_open(const struct queue_counts *);

/* For tests: return true if the invariant holds. */
bool job_index_check(const struct fsm *);

#endif
