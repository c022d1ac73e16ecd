/*
 * slot_steps.h - the functions that a slot shares with its two protocols.
 */
#ifndef RAFTCTL_COMMAND_JOBS_SLOT_STEPS_H
#define RAFTCTL_COMMAND_JOBS_SLOT_STEPS_H

#include "raftctl/command/jobs/job_slot.h"

/* job_calls.c: the servers hand out the jobs, from FSM_LEVEL_JOBS on. */
extern const struct slot_protocol slot_calls;
/* job_txns.c: the worker searches and claims a job, at lower levels. */
extern const struct slot_protocol slot_txns;

/* Begin a request with this number of params, and return its buffer. */
struct mp_buf *slot_request(
    struct job_slot *, const char *method, uint32_t count);
/* Send the request until it succeeds, or until the slot must stop. */
void slot_send(struct job_slot *, unsigned flags, slot_step *then);
void slot_pause(struct job_slot *, uint64_t ms, slot_step *then);
/* Stop the slot, because a result is not valid. */
void slot_refuse_result(struct job_slot *);

/* Append the key of a part of the current job. */
void slot_put_key(struct job_slot *, enum job_part);
/* Return the current claim, or with ahead = 1 the next one. */
struct mp_span slot_claim(
    const struct job_slot *, unsigned ahead, char text[JOB_NAME_MAX + 1]);
/* Request a page of the keys of a part, after the job with the ID `after`. */
void slot_list(struct job_slot *, enum job_part, const char *after,
    unsigned limit, slot_step *then);
/* Find the records in the result of slot_list(), or return false. */
bool slot_read_page(
    struct mp_cur result, struct mp_cur *records, uint32_t *count, bool *more);
/* Read the next record of a page.  Return false if its key is not a job's. */
bool slot_read_record(
    struct mp_cur *records, struct mp_span *id, uint64_t *rev);

/* Return the delay after the current attempt. */
uint64_t slot_delay_ms(const struct job_slot *);

/* Run slot.job, which has the current claim since slot.renewed_ns. */
void slot_use_job(struct job_slot *);
/* Try again after this time.  is_empty: the queue seems to have no open job. */
void slot_found_none(struct job_slot *, bool is_empty, uint64_t pause_ms);
slot_step slot_take_next, slot_handle_renewal;

#endif
