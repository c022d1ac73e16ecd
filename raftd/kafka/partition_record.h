/*
 * partition_record.h - the location of a topic's partitions, as a record in the
 * first group of the cluster (own_keys.h):
 *
 *	RETENTION_MS RETENTION_BYTES COUNT=GROUP,GROUP,... ...
 *
 * COUNT partitions are assigned round-robin to the listed stream groups.  For
 * partitions that were added later, another COUNT and list follow.  A retention
 * of 0 means no limit.  A record is written in one transaction, so a topic
 * exists with all its partitions or not at all.  A partition never moves to
 * another group.
 *
 * These functions parse and format records; they make no calls to raftd.
 */
#ifndef RAFTD_KAFKA_PARTITION_RECORD_H
#define RAFTD_KAFKA_PARTITION_RECORD_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/wire/mp.h"

#define PARTITION_PARTS_MAX 65536
#define PARTITION_GROUPS_MAX 64 /* groups with partitions of one topic */

struct partition_record {
	uint64_t retention_ms, retention_bytes;
	uint32_t parts;
	uint8_t *at; /* index in group[] for each partition */
	uint32_t group[PARTITION_GROUPS_MAX];
	unsigned groups;
};

/*
 * Parse a record.  Return 0 on success, -EBADMSG if the record is invalid, or
 * -ENOMEM.  After a success, the caller must release *out.
 */
int partition_record_read(struct mp_span record, struct partition_record *out);
void partition_record_release(struct partition_record *);

/*
 * partition_record_begin() writes a record without partitions.
 * partition_record_add() adds partitions, and assigns them round-robin to the
 * given groups.
 */
void partition_record_begin(
    struct mp_buf *record, uint64_t retention_ms, uint64_t retention_bytes);
void partition_record_add(struct mp_buf *record, uint32_t parts,
    const uint32_t *group, unsigned groups);

static inline uint32_t
partition_record_group(const struct partition_record *p, uint32_t part)
{
	return p->group[p->at[part]];
}

#endif
