/*
 * stream_model.h - a second implementation of the topics of a stream group, as
 * raftkit-streams(7) describes them.  It is simple and slow, and serves to
 * check the real one.
 *
 * It receives the committed entries in order.  For each append it keeps the
 * offsets, the index and the time.  It does not know where segments of the log
 * begin and end.  For records that were deleted because of their age it
 * therefore checks only limits.
 */
#ifndef TESTS_SIM_STREAM_MODEL_H
#define TESTS_SIM_STREAM_MODEL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"

#define TOPICS_PARTS 4	 /* two topics with two partitions each */
#define TOPICS_READERS 4 /* readers r0 and up with committed positions */

struct topics;

/* Records of the first topic may be deleted after keep_ms; 0: never. */
struct topics *topics_new(uint64_t keep_ms);
void topics_free(struct topics *);

/* Return the topic and the number of a partition. */
const char *topics_name(unsigned part);
uint64_t topics_number(unsigned part);

/* The origin of a command: an operation, or a request in a client's session. */
struct topics_command {
	uint64_t op; /* 0: not in the command */
	unsigned client;
	uint64_t seq; /* 0: no session */
};
void topics_parse(const uint8_t *payload, size_t len, struct topics_command *);

struct topics_result {
	bool succeeded;
	bool is_repeat;
	/* append: of the first record; trim: first one kept */
	uint64_t offset;
};
void topics_time(struct topics *, uint64_t index, uint64_t stamp);
void topics_apply(struct topics *, uint64_t index, const uint8_t *payload,
    size_t len, struct topics_result *);

bool topics_exists(const struct topics *, unsigned part);
/*
 * Return the offset after the last record that was committed up to this index.
 */
uint64_t topics_end(const struct topics *, unsigned part, uint64_t index);

/*
 * Check the response to stream.read.  If it is correct, return NULL and set
 * *place to the index at which the read took effect, at least floor.  Otherwise
 * return the reason.
 */
const char *topics_check_read(const struct topics *, unsigned part,
    uint64_t asked, const struct mp_map *, uint64_t floor, uint64_t *index);
/* Return true if the record at this offset may have been deleted. */
bool topics_may_be_deleted(
    const struct topics *, unsigned part, uint64_t offset);
/*
 * Return true if the reader had this position, committed by operation op, at
 * some time since index floor.  Then set *place to the index. op 0: the reader
 * had no position.
 */
bool topics_check_position(const struct topics *, unsigned reader, uint64_t op,
    uint64_t offset, uint64_t floor, uint64_t *index);

#endif
