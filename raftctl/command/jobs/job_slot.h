/*
 * job_slot.h - the decisions of a worker for one job after another: take it,
 * keep its claim alive while its command runs, and report the result.
 *
 * A slot has no clock, sockets or processes.  Its owner provides them in struct
 * slot_env, so the simulator runs the same code as `raftctl job run`.
 *
 * The owner must end the command at the deadlines that the slot sets.  They lie
 * before the earliest expiry of the claim (lease_times.h), so two attempts of a
 * job never overlap.
 *
 * A slot has at most one call or one timer at a time.  Each request can be
 * repeated without a second effect.
 */
#ifndef RAFTCTL_COMMAND_JOBS_JOB_SLOT_H
#define RAFTCTL_COMMAND_JOBS_JOB_SLOT_H

#include "raftctl/lib/client/client.h"
#include "raftctl/lib/records/job_keys.h"

#define SLOT_INTERRUPTED (-1) /* as a status: the attempt does not count */
#define SLOT_STATUSES 256

struct slot_options {
	struct mp_span queue;  /* "jobs/QUEUE/" */
	uint64_t attempts;     /* for jobs that have no number of their own */
	uint64_t delay_ms;     /* between a failed attempt and the next one */
	uint64_t delay_ms_max; /* the delay doubles up to this; 0: it stays */
	uint64_t ttl_ms;
	uint64_t grace_ms; /* between SIGTERM and SIGKILL for a removed job */
	uint64_t keep_ms;  /* time to live of a success, see kept_result.h */
	uint64_t running_max; /* jobs of the queue on all machines; 0: any */
	bool is_final[SLOT_STATUSES]; /* statuses that end the attempts */
	uint32_t call_ms;	      /* time limit of one call */
	bool overrides; /* `attempts` wins over that of a job's first worker */
	bool gives_up;	/* stop if a request fails for that long */
	bool drain;	/* stop when no job is open */
};

enum slot_event {
	SLOT_RETRIES,  /* a request has failed, and will be repeated */
	SLOT_RECOVERS, /* that request has succeeded */
	SLOT_LOST,     /* the command was stopped, because its claim was lost */
	SLOT_FAILED,   /* the attempt has failed with slot.status */
	SLOT_GAVE_UP,  /* slot.given_up jobs had no attempt left */
	SLOT_UNKEPT,   /* the servers have refused to keep a success */
	/* The slot has stopped: */
	SLOT_STOPPED,	     /* as requested, or with an error */
	SLOT_DRAINED,	     /* no job is open or failed */
	SLOT_DRAINED_FAILED, /* no job is open, but slot.job.id has failed */
};

struct job_slot;

/* No function may call the slot before it returns. */
struct slot_env {
	uint64_t (*now_ns)(const struct job_slot *);
	/* Begin a call, as client_call() does, for slot_handle_reply(). */
	void (*call)(struct job_slot *, const char *method,
	    struct mp_span params, unsigned flags, uint32_t limit_ms);
	/* Set the timer for slot_handle_timer().  UINT64_MAX stops it. */
	void (*set_timer)(struct job_slot *, uint64_t ms);
	/* Start the command for slot.job, with the deadlines of the slot. */
	void (*start)(struct job_slot *);
	/* Apply the new deadlines of the slot to the running command. */
	void (*set_deadlines)(struct job_slot *);
	/* The error is NULL unless a request has failed. */
	void (*report)(
	    struct job_slot *, enum slot_event, const struct wire_error *);
};

struct slot_job {
	char id[JOB_NAME_MAX + 1];
	uint64_t attempt, attempts; /* this attempt, and the last one */
	struct mp_buf value;
	bool has_value;
};

/* A step continues with the result of a call.  After a pause, it is empty. */
typedef void slot_step(struct job_slot *, struct mp_cur result);

enum slot_state {
	SLOT_TAKING,
	SLOT_PREPARING, /* has a claim, but the command has not started */
	SLOT_RUNNING,
	SLOT_KEEPING, /* the command has succeeded, see kept_result.h */
	SLOT_ENDING,
	SLOT_DONE,
};

struct job_slot {
	const struct slot_env *env;
	const struct slot_options *options;
	enum slot_state state;
	char worker[JOB_NAME_MAX - 20];
	uint64_t claim_number;
	struct slot_job job;
	/* when the last successful claim or renewal was sent */
	uint64_t renewed_ns;
	uint64_t term_ns, kill_ns; /* SIGTERM and SIGKILL for the command */
	unsigned early_renewals;   /* before the start of the command */
	bool is_lost, has_exited;
	int status;    /* of the command, or SLOT_INTERRUPTED */
	bool is_final; /* that status allows no other attempt */
	uint64_t given_up;
	bool is_stopping, is_hurried;
	/* the current request */
	const char *method;
	struct mp_buf params;
	unsigned flags;
	uint64_t first_sent_ns, sent_ns;
	bool is_calling, has_retried;
	slot_step *then, *after_pause;
};

/*
 * Start to take jobs.  `worker` begins each claim.  It must be unique among all
 * slots of the queue, and have a blank after the part that users see.
 */
void slot_start(struct job_slot *, const struct slot_env *,
    const struct slot_options *, const char *worker);
void slot_release(struct job_slot *);
/*
 * Start no more jobs, and stop after the current one.  A slot that hurries
 * repeats no failed request, and treats a failed attempt as interrupted.
 */
void slot_stop(struct job_slot *, bool hurries);

void slot_handle_reply(struct job_slot *, const struct client_reply *);
void slot_handle_timer(struct job_slot *);
/* Report that the command has reached its deadline for SIGTERM. */
void slot_handle_deadline(struct job_slot *);
/* Report the end of the command: its exit status, or SLOT_INTERRUPTED. */
void slot_handle_exit(struct job_slot *, int status);

#endif
