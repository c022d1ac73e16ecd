/*
 * stream_model.h - a second implementation of the topics of a stream group, as
 * raftkit-streams(7) describes them.  It is simple and slow, and serves to
 * check the real one.
 *
 * It receives the committed entries in order.  For each append it keeps the
 * offsets, the index and the time.  It does not know where segments of the log
 * begin and end.  For records that were deleted because of their age it
 * therefore checks only limits.
 *
 * The model also has transactions, readers, compaction and the IDs of topics.
 * Its files share stream_state.h.
 */
#ifndef TESTS_SIM_STREAM_MODEL_H
#define TESTS_SIM_STREAM_MODEL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"
#include "tests/sim/prng.h"

#define TOPICS_PARTS 4	 /* two topics with two partitions each */
#define TOPICS_READERS 4 /* readers r0 and up with committed positions */
#define TOPICS_OWNERS 3	 /* of transactions */

struct expected;
struct topics;

/* Records of the first topic may be deleted after keep_ms; 0: never. */
struct topics *topics_new(uint64_t keep_ms);
void topics_free(struct topics *);

/* Return the topic and the number of a partition. */
const char *topics_name(unsigned part);
uint64_t topics_number(unsigned part);
/* Return a name.  That of the owner TOPICS_OWNERS is empty. */
const char *topics_reader(unsigned reader);
const char *topics_owner(unsigned owner);
/* Return TOPICS_PARTS or TOPICS_OWNERS for an unknown name. */
unsigned topics_find_part(struct mp_span topic, uint64_t number);
unsigned topics_find_owner(struct mp_span name);
/* Parse "o17.xxx" to 17. */
uint64_t topics_read_op(struct mp_span);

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

bool topics_have_size_limit(const struct topics *);
/* Return the responses to the commands of transactions and compaction. */
const struct expected *topics_expected(const struct topics *);
bool topics_exists(const struct topics *, unsigned part);
/* Return the offset of the first write of an open transaction, or the end. */
uint64_t topics_held(const struct topics *, unsigned part);
bool topics_is_compacted(const struct topics *, unsigned part);
bool topics_was_configured(const struct topics *, unsigned part);
/*
 * Return the offset after the last record that was committed up to this index.
 */
uint64_t topics_end(const struct topics *, unsigned part, uint64_t index);

/*
 * Check the response to stream.read.  If it is correct, return NULL and set
 * *index to the index at which the read took effect, at least floor.  Otherwise
 * return the reason.
 */
const char *topics_check_read(const struct topics *, unsigned part,
    uint64_t asked, bool is_uncommitted, const struct mp_map *, uint64_t floor,
    uint64_t *index);
/*
 * Check that start can be the first remaining offset at some time since index
 * floor.  Return NULL or the reason.
 */
const char *topics_check_start(
    const struct topics *, unsigned part, uint64_t start, uint64_t floor);
/* Return true if the record at this offset may have been deleted. */
bool topics_may_be_deleted(
    const struct topics *, unsigned part, uint64_t offset);

/*
 * The next three functions return true if the group had a state at some time
 * since *index.  They raise *index to this time.
 */
bool topics_check_ends(const struct topics *, unsigned part, uint64_t start,
    uint64_t stable, uint64_t written, uint64_t *index);
/* Transaction 0: none is overdue.  Owner TOPICS_OWNERS: of all owners. */
bool topics_check_overdue(const struct topics *, unsigned owner,
    uint64_t transaction, uint64_t *index);
/*
 * committed is the hash of a position, or 0.  Unless pending is NULL, it is the
 * sum of the hashes of the reader's positions in open transactions.
 */
bool topics_check_position(const struct topics *, unsigned reader,
    uint64_t committed, const uint64_t *pending, uint64_t *index);

static inline uint64_t
topics_position_hash(uint64_t op, uint64_t offset, uint64_t epoch)
{
	return prng_mix(prng_mix(1 + epoch, op), offset);
}

/*
 * Check the fields of a result of stream.clean that topics_expected() omits,
 * and store the end of the run.  Return NULL or the reason.
 */
const char *topics_run_begun(
    struct topics *, unsigned part, uint64_t run, uint64_t end, uint64_t purge);

#endif
