/*
 * scan_result.h - the records that a scan has found, and their way to the
 * client.
 *
 * The state machine packs the records into `entries`.  Long data is left out:
 * the result refers to the blob that has the log entry.  It holds a reference
 * until it is reset, and a connection takes its own, see struct piece.
 *
 * The limits of output count bytes to send, not memory.  A result therefore
 * shares no buffer of which it needs less than a third.
 *
 * If the blob is a buffer of shared_reads.h, the reply has only the place of
 * the data.  The buffer is offered to the gateway together with the reply.
 */
#ifndef RAFTD_HOST_RECORDS_READS_SCAN_RESULT_H
#define RAFTD_HOST_RECORDS_READS_SCAN_RESULT_H

#include "raftctl/lib/wire/shared_reads.h"
#include "raftd/fsm/fsm.h"
#include "raftd/host/requests/reply.h"

#define SCAN_SHARED_MAX (REPLY_REST_MAX / 2) /* further data is copied */

struct host;
struct request;

/* A zeroed result is empty. */
struct scan_result {
	struct mp_buf entries;
	struct blob *source; /* borrowed: it has the entry that is scanned */
	struct {
		size_t at; /* bytes of `entries` that precede the data */
		struct piece data;
	} shared[SCAN_SHARED_MAX];
	unsigned shared_count;
	struct blob *placed[SHARED_BUFFERS]; /* `entries` has places in them */
	unsigned placed_count;
	size_t placed_len;
};

/* Implement the callbacks of struct fsm_scan.  The context is the result. */
bool scan_result_share_cb(struct mp_span data, void *ctx);
bool scan_result_place_cb(
    struct mp_span data, uint64_t place[FSM_PLACE_NUMBERS], void *ctx);
/*
 * Call answer_ok_with() for the result, and reset the result.  The caller must
 * not read the scanned blobs afterwards.
 */
void scan_result_answer(struct scan_result *, struct host *, struct request *);
void scan_result_reset(struct scan_result *);
void scan_result_release(struct scan_result *);

#endif
