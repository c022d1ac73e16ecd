/*
 * slot_steps.h - the functions that job_slot.c and job_calls.c share.
 */
#ifndef RAFTCTL_COMMAND_JOBS_SLOT_STEPS_H
#define RAFTCTL_COMMAND_JOBS_SLOT_STEPS_H

#include "raftctl/command/jobs/job_slot.h"

/* ---- job_calls.c --------------------------------------------------------- */

/* Request a job.  Continue with slot_use_job() or slot_found_none(). */
void slot_take_job(struct job_slot *);
/* Renew the claim.  Continue with slot_handle_renewal(). */
void slot_renew_claim(struct job_slot *);
/* Report slot.status.  Continue as slot_take_job() does. */
void slot_end_job(struct job_slot *);

/* ---- job_slot.c ---------------------------------------------------------- */

/* Begin a request with this number of params, and return its buffer. */
struct mp_buf *slot_request(
    struct job_slot *, const char *method, uint32_t count);
/* Send the request until it succeeds, or until the slot must stop. */
void slot_send(struct job_slot *, unsigned flags, slot_step *then);
/* Stop the slot, because a result is not valid. */
void slot_refuse_result(struct job_slot *);

/* Return the delay after the current attempt. */
uint64_t slot_delay_ms(const struct job_slot *);

/* Run slot.job, which has the current claim since slot.renewed_ns. */
void slot_use_job(struct job_slot *);
/* Try again.  is_empty: the queue seems to have no open job. */
void slot_found_none(struct job_slot *, bool is_empty);
slot_step slot_handle_renewal;

#endif
