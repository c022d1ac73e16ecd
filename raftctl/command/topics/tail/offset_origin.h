/*
 * offset_origin.h - the history in which an offset of a partition is valid.
 *
 * Offsets are used again after a restore, in a new cluster, and in a topic that
 * was created again.  A recovery changes the cluster's ID, too, but skips the
 * offsets that may be lost.  See stream.read in raftrpc(5).
 *
 * The origin of a cursor file (position_file.h) has one line per partition:
 * "PARTITION BORN SKIPPED TIME CLUSTER [OWN_TIME]".  OWN_TIME is omitted if it
 * equals TIME.
 */
#ifndef RAFTCTL_COMMAND_TOPICS_TAIL_OFFSET_ORIGIN_H
#define RAFTCTL_COMMAND_TOPICS_TAIL_OFFSET_ORIGIN_H

#include "raftctl/lib/client/client.h"
#include "raftctl/lib/wire/topic_part.h"

struct offset_origin {
	char cluster[CLIENT_CLUSTER_LEN_MAX + 1]; /* "": unknown */
	uint64_t born, skipped;			  /* born 0: neither is known */
	uint64_t time; /* of the record before the offset; 0: unknown */
	/* `time` can be that of the batch, which a compaction does not keep. */
	uint64_t own_time;
};

/* Return the origin of the offsets in `m`, the result of stream.read. */
struct offset_origin origin_of_result(
    const struct mp_map *m, const char *cluster);
/* Return true unless the history `now` may have reused the offsets of `old`. */
bool origin_continues(
    const struct offset_origin *old, const struct offset_origin *now);
/* Return true if `now` looks like `old` after a recovery.  That is no proof. */
bool origin_is_recovered(
    const struct offset_origin *old, const struct offset_origin *now);
/* Return true if `now` is another topic of the same name and cluster. */
bool origin_is_recreated(
    const struct offset_origin *old, const struct offset_origin *now);
/*
 * Return the number of records that had the deleted offsets from `from` to just
 * before `start`, or UINT64_MAX if gaps make that number unknown.
 */
uint64_t origin_count_lost(const struct offset_origin *now,
    const struct offset_gaps *, uint64_t from, uint64_t start);
/* Move an offset that is valid in the history `now` into that history. */
void origin_update(struct offset_origin *, const struct offset_origin *now);
/* Append the line of a partition, unless its origin is unknown. */
void origin_put_line(
    struct mp_buf *, uint64_t partition, const struct offset_origin *);
bool origin_parse_line(
    const char *line, uint64_t *partition, struct offset_origin *);

#endif
