/*
 * found_batch.h - the first batch in a result of stream.read, and its records
 * on both sides of a reader's offset.
 */
#ifndef RAFTCTL_COMMAND_TOPICS_TAIL_FOUND_BATCH_H
#define RAFTCTL_COMMAND_TOPICS_TAIL_FOUND_BATCH_H

#include "raftctl/command/topics/tail/offset_origin.h"

struct found_record {
	bool exists;
	uint64_t offset, time;
};

/* The batch that contains or follows the offset that was asked for. */
struct found_batch {
	bool exists, is_compacted;
	bool is_aborted; /* has no records, like a gap after raftsnap load */
	uint64_t offset, count, time; /* 0 if it does not exist */
	struct found_record before;   /* last record before `next` */
	struct found_record after;    /* first record at or after `next` */
	struct offset_origin origin;
};

/*
 * Parse a response.  If the data is not a readable batch of Kafka, each of its
 * offsets counts as a record with the time of the batch.
 */
struct found_batch found_batch_parse(
    const struct client_answer *, uint64_t next);

#endif
