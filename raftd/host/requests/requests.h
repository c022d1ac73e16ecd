/*
 * requests.h - the queues of requests, and their answers.  The other headers of
 * this folder cover long polls, watches, guards, times and traces.
 */
#ifndef RAFTD_HOST_REQUESTS_REQUESTS_H
#define RAFTD_HOST_REQUESTS_REQUESTS_H

#include "raftd/host/base/base.h"

/* answer.c */
void request_move(struct host *, struct request *, enum request_state);
/*
 * answer_ok(), answer_error() and answer_failed() send an answer, remove the
 * request from its queue and free it.  answer_ok() sends the content of
 * host->requests.reply.  To build that content, call answer_begin(), which
 * clears and returns the buffer.
 */
struct mp_buf *answer_begin(struct host *);
void answer_ok(struct host *, struct request *);
/*
 * Return false if the receiver would close its connection because of the size
 * of this content.  Only our library and our peers are known to have limits.
 */
bool answer_fits(const struct host *, const struct request *);
/* Like answer_ok(), but up to REPLY_REST_MAX pieces continue the result. */
void answer_ok_with(
    struct host *, struct request *, const struct piece *rest, unsigned count);
void answer_error(struct host *, struct request *, enum wire_status,
    const char *fmt, ...) __attribute__((format(printf, 4, 5)));
void answer_failed(struct host *, struct request *, const struct wire_error *);
/*
 * Send an error, but do not free the request.  The request need not be from the
 * pool.
 */
void answer_send_error(
    struct host *, const struct request *, const struct wire_error *);
/* Return the number of waiting long polls. */
uint32_t host_count_polls(const struct host *);

#endif
