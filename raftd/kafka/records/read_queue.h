/*
 * read_queue.h - limit the memory for reads of records, across all requests.
 *
 * Clients share the connections to raftd, and raftd closes a connection that
 * has too many unread replies.  A read therefore reserves the largest size of
 * its reply before it starts.  The reservations in one stream group total at
 * most half of raftd's --client-output.  While the reservations and the unsent
 * responses of this process reach PROCESS_OUTPUT_MAX, only the reads of small
 * clients start, see usage.h.
 *
 * The groups take turns, and so do the users and connections in each group.
 * If reads wait for memory, the clients that have stopped reading their
 * responses are disconnected, so that they cannot block the others.
 */
#ifndef RAFTD_KAFKA_RECORDS_READ_QUEUE_H
#define RAFTD_KAFKA_RECORDS_READ_QUEUE_H

#include <stdbool.h>
#include <stddef.h>

/* reads that one request may have in the queue or in progress */
#define READS_PER_REQUEST 16

struct kafka;
struct part;
struct read_queue;

struct read_queue *reads_new(struct kafka *); /* NULL if out of memory */
/* The caller must first end all reads.  The argument can be NULL. */
void reads_free(struct read_queue *);

/* Return the largest number of bytes that one read may request. */
size_t reads_len_max(const struct kafka *);
/*
 * Queue a read of `len` bytes from the part's group.  When the read may start,
 * call start(), and then request_continue().  If the read need not wait, call
 * only start(), before this function returns.  A read in the queue is not an
 * open call, but it counts in request.reads until reads_end().
 */
void reads_add(struct part *, size_t len, void (*start)(struct part *));
/*
 * Release the reservation of a read, or remove the read from the queue.  Do
 * nothing if the part has no read.  Call this function also when a request is
 * released, because the callbacks of a disconnected client do not run.
 */
void reads_end(struct part *);
/* Return true if no read can start until clients have read their responses. */
bool reads_lack_memory(const struct kafka *);

#endif
