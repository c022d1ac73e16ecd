/*
 * partition_record.h - the location of a topic's partitions, as a record in the
 * first group of the cluster (kafka_keys.h):
 *
 *	RETENTION_MS RETENTION_BYTES [policy=C,T,L] [given=NAME:VALUE;...]
 *	    COUNT=GROUP,GROUP,... ...
 *
 * COUNT partitions are assigned round-robin to the listed stream groups.  For
 * partitions that were added later, another COUNT and list follow.  A retention
 * of 0 means no limit.  A record is written in one transaction, so a topic
 * exists with all its partitions or not at all.  A partition never moves to
 * another group, unless raftsnap restores it after the removal of its group.
 *
 * The field `policy` contains the members cleanup, tombstone_ms and lag_ms of
 * struct topic_settings.  It is omitted if they have their defaults.
 *
 * For the field `given`, see topic_settings.h.  It is padded with underscores.
 *
 * A leading zero in RETENTION_BYTES is the member follows_all.  It is no field,
 * because scripts find the groups of a plain topic after the first "=".
 *
 * These functions parse and format records; they make no calls to raftd.
 */
#ifndef RAFTCTL_LIB_RECORDS_PARTITION_RECORD_H
#define RAFTCTL_LIB_RECORDS_PARTITION_RECORD_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"

#define PARTITION_PARTS_MAX 65536
#define PARTITION_GROUPS_MAX 64 /* groups with partitions of one topic */
#define TOPIC_GIVEN_MAX 2048	/* length of `given`, with its NUL */

/* Values of cleanup.policy, and of the option `cleanup` of a stream group. */
enum { CLEANUP_DELETE, CLEANUP_COMPACT, CLEANUP_BOTH };

struct topic_settings {
	uint64_t retention_ms, retention_bytes; /* 0: no limit */
	uint64_t cleanup;
	uint64_t tombstone_ms; /* delete.retention.ms */
	uint64_t lag_ms;       /* min.compaction.lag.ms */
	const char *given;     /* NAME:VALUE; for further settings, or NULL */
	bool follows_all;      /* see topic_settings.h */
};

/* Default settings, as in Kafka. */
#define TOPIC_DAY_MS (24ull * 3600 * 1000)
#define TOPIC_SETTINGS_DEFAULT                                                 \
	{                                                                      \
		.retention_ms = 7 * TOPIC_DAY_MS, .tombstone_ms = TOPIC_DAY_MS \
	}

struct partition_record {
	struct topic_settings settings;
	char *given; /* memory of settings.given */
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
/* Like partition_record_read(), but ignore the partitions, if there are any. */
int partition_record_read_settings(
    struct mp_span record, struct partition_record *out);
void partition_record_release(struct partition_record *);

/*
 * partition_record_begin() writes a record without partitions.
 * partition_record_add() adds partitions, and assigns them round-robin to the
 * given groups.
 */
void partition_record_begin(
    struct mp_buf *record, const struct topic_settings *);
void partition_record_add(struct mp_buf *record, uint32_t parts,
    const uint32_t *group, unsigned groups);

/* Write a copy of the valid record `old` with other settings. */
void partition_record_change(
    struct mp_buf *record, struct mp_span old, const struct topic_settings *);

/*
 * Write a record with these settings and the partitions of a layout.  Replace
 * each layout->group[i] by group[i].
 */
void partition_record_move(struct mp_buf *record, const struct topic_settings *,
    const struct partition_record *layout, const uint32_t *group);

static inline uint32_t
partition_record_group(const struct partition_record *p, uint32_t part)
{
	return p->group[p->at[part]];
}

#endif
