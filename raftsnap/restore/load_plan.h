/*
 * load_plan.h - decide which partitions raftsnap load restores, and where.
 *
 * Planning only reads from the cluster.  An int result is 0, or an exit status
 * after the error was printed.
 */
#ifndef RAFTSNAP_RESTORE_LOAD_PLAN_H
#define RAFTSNAP_RESTORE_LOAD_PLAN_H

#include "raftsnap/restore/load_source.h"

enum load_mode {
	LOAD_NEW,    /* a topic whose name is free */
	LOAD_REPAIR, /* the partitions that a Kafka topic has lost */
	LOAD_COPY,   /* in another group than the Kafka topic with this name */
};

struct load_part {
	uint32_t number, from_id;
	/* NULL if the partition was never used, or its group was removed */
	const struct source_group *from;
	const struct stream_part *source;
	struct topic_group *to; /* NULL: the partition is not restored */
	struct topic_part live; /* its state in the cluster */
	uint64_t end; /* offset of its first new record, after the gap */
	/* Its size after the last append, or 0 if no append is missing. */
	uint64_t final_bytes;
	bool exists, is_done; /* in the cluster: at all, and not hidden */
};

/* A topic to restore. */
struct load_job {
	struct own_key old_name, name;
	uint64_t restore; /* see raftd/fsm/stream/streamrestore.h */
	enum load_mode mode;
	struct topic_record saved, live; /* in the backup and the cluster */
	struct load_part *part;		 /* sorted by number */
	uint32_t parts;
	struct topic_group *target[PARTITION_GROUPS_MAX];
	unsigned targets;
	/* If not NULL, the job has no partitions.  It restores the offsets that
	 * this group has stored for a topic of other groups. */
	const struct source_group *offsets_from;
	struct load_job *next;
};

struct load {
	struct load_source source;
	struct topic_cluster cluster;
	struct topic_group *into; /* the group of --into, or NULL */
	struct load_job *jobs, **last;
	bool has_begun;	 /* a hidden topic exists */
	bool is_partial; /* a topic was skipped, or lacks records */
};

static inline struct mp_span
load_span(const struct own_key *name)
{
	return mp_span(name->text, name->len);
}

static inline uint64_t
load_start(const struct load_part *p)
{
	return p->source != NULL ? p->source->start : 0;
}

/* Return the gaps that a partition has after its restore. */
struct offset_gaps load_gaps(const struct load_part *);

/* Return 0 for WIRE_OK.  Otherwise print the error of the cluster. */
int load_status(struct load *, enum wire_status);
int load_plan(struct load *);
void load_release_jobs(struct load *);
/* Return a partition of a job, or NULL. */
struct load_part *load_find_part(const struct load_job *, uint64_t number);
/* Read the state of the partitions in one target, and check their origin. */
int load_read_target(struct load *, struct load_job *, struct topic_group *);
/* Write the record that a Kafka topic needs after its restore. */
void load_put_record(
    const struct load *, const struct load_job *, struct mp_buf *);

#endif
