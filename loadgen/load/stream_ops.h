/*
 * stream_ops.h - operations on the topics of a stream group: producers append
 * records, and readers read and trim them.
 *
 * A producer appends to one partition for some time, and then chooses another.
 * For each partition, the producer chooses one of three forms: single values,
 * opaque batches, or batches with a producer number.  In the third form, if the
 * outcome of a batch is unknown, the producer sends this batch again until the
 * outcome is known.
 */
#ifndef LOADGEN_LOAD_STREAM_OPS_H
#define LOADGEN_LOAD_STREAM_OPS_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"
#include "raftctl/lib/wire/wire.h"

#define STREAM_PARTITIONS 4 /* number of partitions of each topic */

struct op;
struct ops;

enum stream_mode { STREAM_BATCHES, STREAM_VALUES, STREAM_NUMBERED };

struct stream_writer {
	enum stream_mode mode;
	unsigned left; /* remaining appends to this partition */
	uint64_t topic, partition;
	/* `producer` is 0 until the server assigns a producer number */
	uint64_t producer, epoch, seq;
	/* for the current batch: the ID of its first value, and its record
	 * count */
	uint64_t id, count;
	/* the outcome of the current batch is unknown: repeat it */
	bool is_open;
	uint8_t step; /* kind of the open request */
};

struct stream_reader {
	bool has_position;
	uint64_t topic, partition, offset;
};

void stream_produce(
    struct ops *, struct op *, uint32_t msgid, struct mp_buf *out);
void stream_fetch(
    struct ops *, struct op *, uint32_t msgid, struct mp_buf *out);
void stream_trim(struct ops *, struct op *, uint32_t msgid, struct mp_buf *out);

/*
 * Interpret the result in a response.  Return 0, or -1 if the result is
 * invalid.
 */
int stream_read_response(struct ops *, struct op *, const struct mp_map *);
void stream_failed(struct ops *, struct op *, enum wire_status);

#endif
