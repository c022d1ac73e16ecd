/*
 * shared_reads.h - memory in which raftd passes records to its Kafka gateway.
 *
 * The process of a stream group reads the log into a buffer, checks the
 * entries, and replies with their places in the buffer.  The gateway sends the
 * records from there.  That saves three of five copies.  The gateway never
 * touches a file, so nothing that happens to the disk or the log can block it,
 * or change bytes that were checked.
 *
 * The memory has no name.  The first process of a server creates it, and passes
 * the descriptor to its own children only.  A seal prevents truncation, and
 * thereby SIGBUS.  The gateway cannot write to the buffers.
 *
 * A buffer is free, or held by one process, or offered:
 *
 *	free -> take() -> held by raftd -> offer() -> offered
 *	offered -> claim() -> held by the gateway -> unref() -> free
 *
 * No read waits for a buffer.  If all are in use, raftd takes back one whose
 * holder is dead, or whose offer was not claimed within SHARED_OFFER_MS.  A
 * late claim then fails, because each use has a new ticket.  Without a buffer,
 * the records go through the socket.
 *
 * Threads: only one thread at a time may use a buffer.
 *
 * The gateway gives the random ID of the memory to stream.read, in the option
 * `shared`.  Entries from the disk can then have "data_at" or "values_at" as
 * [ticket, position, length], instead of "data" or "values".  The option has no
 * effect for other clients, or with another ID.  If the gateway cannot claim a
 * ticket, it repeats the read without the option.
 */
#ifndef RAFTCTL_LIB_WIRE_SHARED_READS_H
#define RAFTCTL_LIB_WIRE_SHARED_READS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SHARED_BUFFERS 32
#define SHARED_BUFFER_LEN ((1u << 20) + (64u << 10))
#define SHARED_OFFER_MS 1000
#define SHARED_READS_FD 5 /* the descriptor in the gateway */

struct shared_reads;

struct shared_buffer {
	struct shared_reads *memory;
	uint8_t *data;
	uint64_t ticket;
	unsigned refs; /* in this process */
};

/* Return a new descriptor above SHARED_READS_FD, or -errno. */
int shared_reads_create(void);
/*
 * Map the memory.  The process must hold no buffer, and keeps the descriptor.
 * Return NULL after an error, or if the descriptor is something else.
 */
struct shared_reads *shared_reads_open(int fd, bool writes);
void shared_reads_close(struct shared_reads *); /* accepts NULL */
/* Return a random number from 1 to INT64_MAX that identifies the memory. */
uint64_t shared_reads_id(const struct shared_reads *);
/* Return the number of buffers that this process holds. */
unsigned shared_reads_count_held(const struct shared_reads *);

/* Return a buffer with one reference, or NULL if all are in use. */
struct shared_buffer *shared_buffer_take(
    struct shared_reads *, uint64_t now_ms);
/* Give up the only reference, and keep the content for a claim. */
void shared_buffer_offer(struct shared_buffer *, uint64_t now_ms);
/* Return an offered buffer with one reference, or NULL if it is too late. */
struct shared_buffer *shared_buffer_claim(
    struct shared_reads *, uint64_t ticket);
struct shared_buffer *shared_buffer_ref(struct shared_buffer *);
void shared_buffer_unref(struct shared_buffer *); /* accepts NULL */

#endif
