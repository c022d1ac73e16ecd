/*
 * backlog.h - entries that were read ahead for the consumers of a backlog.
 *
 * A Kafka consumer has one request at a time.  While it receives a response,
 * the next entries of its partition are read into a shared buffer.  Committed
 * entries never change, so the result is as good as that of a later read.  The
 * scan that takes it decides, with the state of that time, which records still
 * exist.
 *
 * Errors are ignored: the scan repeats the read, and handles them.  A result is
 * dropped after BACKLOG_KEEP_NS, because the consumer may be gone.
 */
#ifndef RAFTD_HOST_LOG_BACKLOG_H
#define RAFTD_HOST_LOG_BACKLOG_H

#include "raftd/host/base/base.h"

#define BACKLOG_READS_MAX 4 /* all groups of a server share the buffers */
#define BACKLOG_KEEP_NS UINT64_C(1000000000)

struct backlog_read {
	uint64_t key, from, to; /* of the job; `from` is 0 in a free slot */
	const struct job *job;	/* NULL: finished */
	struct blob *blob;	/* the entries with the key, up to `last` */
	uint64_t last, until_ns;
};

/* A backlog that is all zeros is empty. */
struct backlog {
	struct backlog_read read[BACKLOG_READS_MAX];
};

void backlog_release(struct backlog *);
/* Return the read with the entries of a key from `from` on, or NULL. */
struct backlog_read *backlog_find(
    struct backlog *, uint64_t key, uint64_t from);
bool backlog_has_room(struct backlog *);
/* Keep the result of a JOB_READ_KEY without a request.  It needs room. */
void backlog_add(struct backlog *, const struct job *);
/* Take the result of such a job. */
void backlog_read_done(struct backlog *, struct job *, uint64_t now_ns);
/* Free the slot of a finished read.  The caller gets its entries. */
struct blob *backlog_take(struct backlog_read *);
void backlog_expire(struct backlog *, uint64_t now_ns);
uint64_t backlog_deadline(const struct backlog *); /* UINT64_MAX: none */

#endif
