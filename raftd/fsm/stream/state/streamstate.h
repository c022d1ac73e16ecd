/*
 * streamstate.h - the state of a stream group: topics, their partitions, and
 * the location of their records in the log.
 *
 * The records of a partition are divided into segments (SEGMENT_ constants).  A
 * mark contains the first offset of a segment, and the index of its first entry
 * in the log.  The log range of a segment also contains entries of other
 * partitions.  The range can also contain appends that added no records, such
 * as retries.  The array `skip` lists the indexes of these appends, because
 * their content looks like that of any other append.  Small segments can merge,
 * see streammerge.h.
 *
 * After a recovery or a restore, a partition skips the offsets that may have
 * been lost (streamgaps.h).  They form a gap before the mark of the next
 * segment.  Until the next append creates that segment, the gap begins at
 * `end`, see stream_gap().
 *
 * Compaction replaces the first segments with pieces, see streamclean.c.  A
 * piece is a segment that consists of one stream.rewrite entry.  Its mark has
 * the offset at which the previous piece ends, so each offset leads to the next
 * surviving record.  The segments after the pieces are called dirty.
 *
 * Invariants: marks are sorted by offset and sum.  The pieces are sorted by
 * index, and so are the dirty segments.  The first mark is at
 * or before `start`, unless there is a gap between them.  The first segment may
 * contain records before `start`; they are no longer needed.  A partition has
 * marks if and only if `start` < `end`.  `bytes` is the total size of all
 * segments of all partitions.  Topics and readers are sorted by name, and
 * partitions and producers by number, so that equal states have equal saved
 * forms.
 */
#ifndef RAFTD_FSM_STREAM_STATE_STREAMSTATE_H
#define RAFTD_FSM_STREAM_STATE_STREAMSTATE_H

#include <bsd/sys/tree.h>

#include "raftctl/lib/wire/topic_part.h"
#include "raftd/fsm/digest.h"
#include "raftd/fsm/old_rules.h"
#include "raftd/fsm/session.h"
#include "raftd/fsm/stream/state/streamargs.h"
#include "raftd/fsm/stream/state/streamids.h"
#include "raftd/fsm/stream/state/streamimage.h"
#include "raftd/fsm/stream/state/streamtxn.h"
#include "raftd/fsm/stream/stream.h"

#define SEGMENT_BYTES (512u * 1024) /* a segment is full at this size */
/* a segment is also full when the log has grown by this many bytes */
#define SEGMENT_LOG (64u << 20)
/* A larger batch begins a segment, so that copies fit. */
#define SEGMENT_BATCH_MAX (32u << 20)
#define SEGMENTS_PER_AGE 32 /* segments per retention time */
/* A lower lag_max_ms would rewrite a busy partition without a pause. */
#define LAG_MAX_MS_MIN 5000
#define ENTRY_EXTRA 48	     /* overhead of an entry in the log, in bytes */
#define TERMS_MAX (1u << 20) /* maximum number of stored terms */
#define CHANGES 1024	     /* changes that are kept for long polls */
#define CLOCKS_MAX 256	     /* maximum length of fsm.clock */

struct stream_mark {
	uint64_t offset, index;
	uint64_t sum;	/* bytes of all earlier records */
	uint64_t time;	/* largest time stamp in the segment */
	uint64_t stamp; /* replicated time of the last entry in the segment */
	uint64_t last;	/* index of the last entry in the segment */
	/* Entry that contains a copy of the segment, or 0; see streamcopy.h.
	 * The number of records is known only for a copied segment. */
	uint64_t copy, records : 62;
	/* The segment has merged without a copy, see streammerge.h. */
	uint64_t is_wide : 1;
	/* Its place may have aborted records.  This is not part of the state,
	 * see streamblank.h. */
	uint64_t has_aborted : 1;
};

struct stream_batch {
	uint64_t seq, count, offset;
};

struct stream_producer {
	RB_ENTRY(stream_producer) by_id, by_stamp;
	uint64_t id, epoch;
	uint64_t stamp; /* time of its last batch */
	uint32_t count;
	uint32_t changed; /* fsm.images at its last change */
	struct stream_batch batch[STREAM_BATCHES]; /* latest batch last */
};

RB_HEAD(stream_producer_ids, stream_producer);
RB_HEAD(stream_producer_stamps, stream_producer);

/* The result of the runs that compacted a partition. */
struct stream_clean {
	uint32_t pieces;    /* number of marks that are pieces */
	uint64_t end;	    /* offset after the last piece */
	uint64_t log_bytes; /* fsm.log_bytes when the last run began */
	/* The tombstones before this offset were already clean at this time.
	 * Offset 0: no tombstone waits for its removal. */
	uint64_t tombstones_end, tombstones_time;
};

/* A compaction in progress. */
struct stream_run {
	uint64_t id;	/* index of its first entry; 0: no run */
	uint64_t next;	/* offset after the last piece */
	uint64_t end;	/* end of the range to replace; a segment ends here */
	uint64_t purge; /* tombstones before this offset have expired */
	uint64_t sum;	/* size of the pieces */
	uint64_t log_bytes;
	struct stream_mark *piece;
	uint32_t pieces, pieces_cap;
	bool erases; /* its cleaner was urged; not part of the state */
};

struct stream_topic;

struct stream_part {
	/* Position in fsm.ages, which is sorted by `age`.  `age` is the index
	 * of the last entry of the first segment.  If `age` is out of date, it
	 * is too low, never too high. */
	RB_ENTRY(stream_part) by_age;
	uint64_t age;
	bool is_aged; /* the partition is in fsm.ages */
	struct stream_topic *topic;
	uint32_t number;
	uint64_t born; /* index of the entry that created the partition */
	uint64_t start, end;
	uint64_t sum;	 /* size of all records, including removed records */
	uint64_t opened; /* fsm.log_bytes when the last segment began */
	uint64_t since;	 /* time when the last segment began */
	uint64_t chain;	 /* hash over all appends, copies and merges */
	/* Records of the last append, or 0 if unknown.  This is not part of the
	 * replicated state, and only shortens scans. */
	uint64_t last_count;
	/* These are not part of the state either, see streamtrim.h. */
	uint64_t trim_index;  /* no trim before this entry has left records */
	uint64_t blank_start; /* `start` at the last copy that was filled */
	uint64_t split_end;   /* of a batch that it could not fill, or 0 */
	uint64_t whole_from;  /* first of the pieces without a split, or 0 */
	/* Nor are these.  An erasure needs a run up to the first offset, and
	 * has had one up to the second, see streamclean.c. */
	uint64_t urged_end, erased_end;
	struct stream_mark *mark; /* first mark, at ->mark_array + ->gone */
	uint32_t marks, marks_cap, gone;
	struct stream_mark *mark_array;
	uint64_t *skip; /* indexes of entries that added no records */
	uint32_t skips, skips_cap;
	struct offset_gaps *gaps;	  /* or NULL, see streamgaps.h */
	struct stream_arrivals *arrivals; /* or NULL, see streamlag.h */
	struct stream_producer_ids producer_ids;
	struct stream_producer_stamps producer_stamps; /* the same producers */
	uint32_t producers;
	struct stream_clean clean;
	struct stream_run run;
	struct stream_part_txns txns;
	/* See streamimage.h.  `chunk` has the offsets, segments and runs. */
	struct stream_chunk *chunk, *producer_chunk;
	struct fsm_digest digest; /* included in fsm.sum */
};

RB_HEAD(stream_ages, stream_part);

struct stream_retention {
	uint64_t ms, bytes; /* maximum age and size of records; 0: no limit */
	bool has_ms;	    /* `ms` was set explicitly */
};

struct stream_policy {
	uint64_t version;    /* older settings are refused */
	uint64_t cleanup;    /* enum stream_cleanup */
	uint64_t lag_ms;     /* younger records are not compacted */
	uint64_t lag_max_ms; /* older records must be compacted; 0: no limit */
	uint64_t tombstone_ms; /* minimum life of a clean tombstone */
};

struct stream_topic {
	struct stream_retention retention;
	struct stream_policy policy;
	uint64_t restore; /* see streamrestore.h; 0: not restored */
	bool is_hidden;	  /* the restore is not complete */
	/* It was configured while it had no age limit, so it is a stream. */
	bool is_adopted;
	struct stream_part **part;
	uint32_t parts;
	uint32_t len;
	uint8_t name[];
};

struct stream_position {
	uint64_t partition, offset;
	/* In a transaction: the entry that wrote the position.  0 if it is
	 * committed, or under the old rule unordered_positions. */
	uint64_t index;
	int32_t epoch; /* or STREAM_NO_EPOCH */
	uint32_t topic_len, metadata_len;
	uint8_t data[]; /* topic, metadata */
};

struct stream_reader {
	uint64_t stamp;	     /* time of its last commit or change of members */
	uint64_t generation; /* see stream_reader_fence() */
	uint64_t keep_ms; /* longest time that a commit has asked for, or 0 */
	uint8_t *members; /* data of stream.members; NULL: no members */
	uint32_t members_len;
	bool is_standalone; /* it is known never to have had members */
	struct stream_position **position; /* sorted by topic and partition */
	uint32_t positions;
	bool is_hashed; /* `digest` is current, see stream_reader_digests */
	struct fsm_digest digest;
	LIST_ENTRY(stream_reader) in_unhashed;
	struct stream_chunk *chunk; /* see streamimage.h */
	uint32_t len;
	uint8_t name[];
};

/*
 * The digest of a reader is a chain over all its positions, and must equal that
 * of earlier releases.  It is computed on demand, so that many commits share
 * the cost.  Each reader of fsm.reader is either in the sum or in the list.
 */
struct stream_reader_digests {
	struct fsm_digest sum;
	LIST_HEAD(, stream_reader) unhashed;
};

/*
 * A wall-clock time that a leader wrote to the log at `index`.  For each entry
 * at or after `index`, the wall time is the entry's `stamp` plus `ahead` ms,
 * modulo 2^64.
 */
struct stream_clock {
	uint64_t index, ahead;
};

/* The newest part of the log, in two halves.  See streammerge.h. */
struct stream_span {
	uint64_t first, middle; /* indexes at which the halves begin */
	uint64_t log_bytes;	/* fsm.log_bytes at `middle` */
};

struct fsm {
	uint32_t group;
	struct fsm_rules rules;
	uint64_t applied, time, rev;
	uint64_t log_bytes;    /* size of all applied entries */
	uint64_t bytes;	       /* size of the records of all partitions */
	uint64_t exempt_bytes; /* part of `bytes`, see stream_is_exempt() */
	struct stream_retention retention;
	/* time when the next segment expires; UINT64_MAX: never */
	uint64_t due;
	uint64_t producers; /* last producer number that was assigned */
	/* producers beyond STREAM_PRODUCERS_OWN, summed over all partitions */
	uint64_t shared_producers;
	/* A recovery may have lost records whose offsets clients have seen.
	 * Therefore the next append to each partition leaves a gap; `offsets`
	 * is the size of the gap. */
	struct {
		uint64_t offsets;   /* 0: no recovery */
		uint64_t log_bytes; /* value of log_bytes at the recovery */
	} recovery;
	uint64_t purged;     /* time of the last search for expired readers */
	uint64_t generation; /* highest generation that any reader has had */
	uint64_t claim;	     /* generation of the last fence for all readers */
	uint64_t sealed; /* segments that begin before this index are full */
	struct stream_span span;
	struct stream_topic **topic;
	uint32_t topics, topics_cap, parts;
	struct stream_name **name; /* see streamids.h */
	uint32_t names, names_cap;
	struct stream_reader **reader;
	uint32_t readers, readers_cap;
	struct stream_txn **txn;
	uint32_t txns, txns_cap;
	struct fsm_term *term; /* known terms of the log */
	uint32_t terms, terms_cap;
	struct stream_clock clock[CLOCKS_MAX]; /* sorted by index */
	uint32_t clocks;
	/* sum of the digests of partitions, names and transactions */
	struct fsm_digest sum;
	struct sessions sessions;
	/* The following members are not part of the replicated state. */
	struct old_rules old; /* see stream_set_rules() */
	struct stream_reader_digests *reader_digests;
	/* all partitions that have records, and possibly some empty ones */
	struct stream_ages ages;
	/* change[i % CHANGES] is the partition changed by revision i + 1 */
	struct stream_part *change[CHANGES];
	uint64_t floor;	       /* changes after this revision are available */
	uint64_t last_copy;    /* index of the last valid stream.copy */
	uint64_t last_carried; /* see fsm_trimmed; not part of the state */
	uint64_t last_deleted; /* see fsm_ops.last_deleted */
	uint64_t urged_index, urged_until; /* see fsm_ops.urge_compaction */
	uint64_t stored_producers;	   /* summed over all partitions */
	struct stream_image *image;	   /* or NULL */
	uint32_t images; /* number of images that have begun */
};

/* Set the rules of a state, and the old rules that follow from them. */
static inline void
stream_set_rules(struct fsm *f, struct fsm_rules rules)
{
	f->rules = rules;
	f->old = old_rules_of(rules.level);
}

/* Return the size of the existing records of a partition. */
static inline uint64_t
stream_bytes(const struct stream_part *p)
{
	return p->marks > 0 ? p->sum - p->mark[0].sum : 0;
}

/*
 * Return the offset at which the first open transaction begins, or the end.
 * The offset can be before the start of the partition.
 */
static inline uint64_t
stream_first_held(const struct stream_part *p)
{
	const struct stream_hold *h = TAILQ_FIRST(&p->txns.holds);

	return h == NULL ? p->end : h->first;
}

/* Like stream_first_held(), but return at least the start. */
static inline uint64_t
stream_stable(const struct stream_part *p)
{
	const uint64_t held = stream_first_held(p);

	return held > p->start ? held : p->start;
}

/* Return the age limit of a partition, or 0. */
static inline uint64_t
stream_keep_ms(const struct fsm *f, const struct stream_part *p)
{
	return p->topic->retention.has_ms ? p->topic->retention.ms
					  : f->retention.ms;
}

/* Return true if there can be a gap between two segments of a partition. */
static inline bool
stream_may_have_gaps(const struct fsm *f, const struct stream_part *p)
{
	return f->recovery.offsets != 0 || p->gaps != NULL;
}

/* Return true if a Kafka client has created the topic, as far as is known. */
static inline bool
stream_is_kafka_topic(const struct fsm *f, const struct stream_topic *t)
{
	return f->rules.level >= FSM_LEVEL_EXEMPT && t->policy.version != 0 &&
	       t->retention.has_ms && !t->is_adopted;
}

/* Return true if the topic can be a stream as well as a topic of Kafka. */
static inline bool
stream_is_unclassified(const struct stream_topic *t)
{
	return t->policy.version == 0 && t->retention.has_ms &&
	       t->retention.ms != 0 && !t->is_adopted && !t->is_hidden;
}

/*
 * Return true if the size limit of the group neither deletes nor counts the
 * records of a topic.  If it counted them, they would displace all others.  A
 * restore must fit into the limit, because its settings are not known yet.
 */
static inline bool
stream_is_exempt(const struct fsm *f, const struct stream_topic *t)
{
	return f->rules.level >= FSM_LEVEL_EXEMPT && !t->is_hidden &&
	       (stream_is_kafka_topic(f, t) ||
		   t->policy.cleanup == STREAM_CLEANUP_COMPACT ||
		   (t->retention.has_ms && t->retention.ms == 0));
}

/* Return the size of the records that count for the limit of the group. */
static inline uint64_t
stream_limited_bytes(const struct fsm *f)
{
	return f->bytes - f->exempt_bytes;
}

/* Add to the size of the group, modulo 2^64, for the records of a topic. */
static inline void
stream_count_bytes(struct fsm *f, const struct stream_topic *t, uint64_t bytes)
{
	f->bytes += bytes;
	if (stream_is_exempt(f, t))
		f->exempt_bytes += bytes;
}

/* Return true if a copy exists or is planned, so the segment must not grow. */
static inline bool
stream_is_sealed(const struct fsm *f, const struct stream_mark *m)
{
	return m->copy != 0 || m->index < f->sealed;
}

/* Note that this entry contains records that are no longer needed. */
static inline void
stream_note_deleted(struct fsm *f, uint64_t index)
{
	if (index > f->last_deleted)
		f->last_deleted = index;
}

/* Note that the current entry is a copy that contains deleted records. */
static inline void
stream_note_carried(struct fsm *f)
{
	stream_note_deleted(f, f->applied);
	f->last_carried = f->applied;
}

/* Return true if the topic has settings other than its retention. */
static inline bool
stream_has_policy(const struct stream_topic *t)
{
	return (t->policy.version | t->policy.cleanup | t->policy.lag_ms |
		   t->policy.lag_max_ms | t->policy.tombstone_ms | t->restore |
		   t->is_adopted) != 0;
}

/* Return the age at which the records of a topic must be compacted, or 0. */
static inline uint64_t
stream_lag_max_ms(const struct stream_topic *t)
{
	const uint64_t ms = t->policy.lag_max_ms;

	return ms == 0 || ms > LAG_MAX_MS_MIN ? ms : LAG_MAX_MS_MIN;
}

/* Return true if a run has changed the partition, or is in progress. */
static inline bool
stream_has_runs(const struct stream_part *p)
{
	return p->run.id != 0 || p->clean.log_bytes != 0 ||
	       p->clean.tombstones_time != 0 || p->clean.tombstones_end != 0;
}

static inline struct stream_retention
stream_retention_of(const struct stream_args *a)
{
	return (struct stream_retention){.ms = a->retention_ms,
	    .bytes = a->retention_bytes,
	    .has_ms = (a->given & STREAM_HAS_RETENTION_MS) != 0};
}

/* Reserve memory for another element of an array.  Return 0 or -ENOMEM. */
int stream_reserve(void *array, uint32_t count, uint32_t *cap, size_t size);
/* Compare like memcmp(3); a string sorts after its own prefixes. */
int stream_compare(struct mp_span, const uint8_t *, size_t len);
struct stream_topic *stream_topic(const struct fsm *, struct mp_span name);
/* Return the position of the first topic whose name is not less than `name`. */
uint32_t stream_topic_search(const struct fsm *, struct mp_span name);
struct stream_part *stream_part(const struct stream_topic *, uint64_t number);
enum wire_status stream_no_partition(
    struct mp_span topic, uint64_t partition, struct wire_error *);
/*
 * Create a topic or a partition.  It must not exist yet.  Return NULL if out of
 * memory.  After stream_topic_new(), the caller must immediately add a
 * partition.
 */
struct stream_topic *stream_topic_new(struct fsm *, struct mp_span name);
struct stream_part *stream_part_new(
    struct fsm *, struct stream_topic *, uint32_t number);
void stream_topic_free(struct fsm *, struct stream_topic *);

/*
 * Add a non-empty partition to fsm.ages, so that stream_retain() can find the
 * oldest records.
 */
void stream_add_age(struct fsm *, struct stream_part *);
/* Update fsm.ages after a change that can make a partition older. */
void stream_reset_age(struct fsm *, struct stream_part *);
/* Update fsm.ages and fsm.exempt_bytes after a rise of the level. */
void stream_exempt_topics(struct fsm *);
/* Restore the invariants after a run has replaced segments. */
void stream_segments_replaced(struct fsm *, struct stream_part *);
/*
 * Add the records of the entry that is being applied.  Set *offset to the
 * offset of the first record.  Return 0 or -ENOMEM.
 */
int stream_add_records(struct fsm *, struct stream_part *, uint64_t count,
    uint64_t bytes, uint64_t time, uint64_t *offset);
/* Do the same for an entry that has only the last offset of a new gap. */
int stream_add_gap(struct fsm *, struct stream_part *, uint64_t gap,
    uint64_t bytes, uint64_t time, uint64_t *offset);
/*
 * After a recovery of the cluster at start_ms, skip the revisions, producer
 * numbers and offsets that lost entries may have used.
 */
void stream_recover(struct fsm *, uint64_t start_ms);
/*
 * Return the number of offsets that the next append to a partition skips.
 * Only the first append after a recovery skips offsets.
 */
uint64_t stream_gap(const struct fsm *, const struct stream_part *);
/*
 * Mark the entry at this index as having added no records.  Return 0 or
 * -ENOMEM.
 */
int stream_skip_entry(struct stream_part *, uint64_t index);
bool stream_is_skipped(const struct stream_part *, uint64_t index);
/* Return the last mark at or before an offset, or NULL. */
const struct stream_mark *stream_mark(
    const struct stream_part *, uint64_t offset);
/* Return the mark of the dirty segment that contains this entry. */
const struct stream_mark *stream_mark_at(
    const struct stream_part *, uint64_t index);

/*
 * Remove records that exceed the retention limits.  The limits on age and on
 * the total size are checked for all partitions.  The limit on the size of a
 * single partition is checked only for the given one, which can be NULL.
 */
void stream_retain(struct fsm *, struct stream_part *);
/*
 * Hide all records before this offset, and remove the segments that contain
 * only such records.
 */
void stream_trim_to(struct fsm *, struct stream_part *, uint64_t offset);
/*
 * Store a wall-clock time that a leader wrote to the log.  If fsm.clock is
 * full, forget the smallest correction, which shifts the times of the entries
 * up to the next one.  Earlier releases forget another element.  That needs no
 * feature level: the digest omits the table, and a new entry uses only its end.
 */
void stream_add_clock(struct fsm *, uint64_t index, uint64_t ahead);
/* Return the wall time of the entry with this index and stamp. */
uint64_t stream_wall_time(const struct fsm *, uint64_t index, uint64_t stamp);

/*
 * Update the digest, and end the long polls that wait for a change of the
 * partition.  Call this function after each change of a partition.
 */
void stream_changed(struct fsm *, struct stream_part *);
void stream_update_digest(
    struct fsm *, struct stream_part *); /* update only the digest */

/*
 * Check the sequence number of a batch.  Return NULL if the batch has the next
 * expected number.  Return "" if the batch was already appended, and set
 * *offset to the offset of its first record.  Otherwise return the reason for
 * the refusal.
 */
const char *stream_check_batch(
    const struct stream_part *, const struct stream_args *, uint64_t *offset);
/*
 * Store the sequence number of a batch that was appended.  Return 0 or -ENOMEM.
 */
int stream_store_batch(struct fsm *, struct stream_part *,
    const struct stream_args *, uint64_t offset);
/* Add a producer without batches.  Its ID must be new.  NULL: out of memory. */
struct stream_producer *stream_producer_new(
    struct fsm *, struct stream_part *, uint64_t id, uint64_t stamp);
/* Return the producer with the next ID, or the first one after NULL. */
struct stream_producer *stream_producer_next(
    const struct stream_part *, struct stream_producer *);
/* Return the first producer whose ID is at least `id`, or NULL. */
struct stream_producer *stream_producer_from(
    const struct stream_part *, uint64_t id);
/* Remove idle producers. */
void stream_producers_purge(struct fsm *);

/* streamreader.c: committed positions of readers. */
struct stream_reader *stream_reader(const struct fsm *, struct mp_span name);
uint32_t stream_reader_search(const struct fsm *, struct mp_span name);
bool stream_reader_has_expired(
    const struct fsm *, const struct stream_reader *);
/*
 * Check the option `generation` of a write, and raise the generation of its
 * reader.  Return false if the reader has a higher one.  A reader that does not
 * exist has fsm.generation, so deleting a reader never lowers its generation.
 * The empty name means all readers, and needs a generation that is new.
 */
bool stream_reader_fence(struct fsm *, const struct stream_args *);
/*
 * Apply stream.commit.  Return 0, -E2BIG if the group has too many readers,
 * -EFBIG if the reader has too many positions, or -ENOMEM.
 */
int stream_reader_commit(struct fsm *, const struct stream_args *);
/*
 * Create the reader of stream.commit.  Check that it has room for the listed
 * positions and those of `pending`, which can be NULL.  Return as above.
 */
int stream_reader_prepare(struct fsm *, const struct stream_args *,
    const struct stream_reader *pending);
/* Commit the positions of a reader outside fsm.reader.  Return as above. */
int stream_reader_merge(struct fsm *, const struct stream_reader *);
/* Store the positions of stream.commit, without updating a digest. */
int stream_reader_set_positions(
    struct stream_reader *, const struct stream_args *, uint64_t index);
/* Delete some positions, without updating a digest. */
void stream_reader_drop_range(
    struct stream_reader *, uint32_t first, uint32_t end);
void stream_reader_drop_listed(
    struct stream_reader *, const struct stream_args *);
/* Delete the positions that `newer` has written in a later entry. */
void stream_reader_drop_older(
    struct stream_reader *, const struct stream_reader *newer);
/* Return the index of a reader's first position in a topic, or its count. */
uint32_t stream_reader_search_topic(
    const struct stream_reader *, struct mp_span topic);
void stream_reader_drop_topic(struct stream_reader *, struct mp_span topic);
/* Return the position of a reader in the same partition as `like`, or NULL. */
const struct stream_position *stream_reader_find(
    const struct stream_reader *, const struct stream_position *like);
/* Return a reader with the partitions of the option `partitions`, or NULL. */
struct stream_reader *stream_reader_of_partitions(const struct stream_args *);
/* Delete the position in the same partition as `like`, or return false. */
bool stream_reader_drop(
    struct stream_reader *, const struct stream_position *like);
struct fsm_digest stream_reader_digest(const struct stream_reader *);
/* Return the sum of the digests of fsm.reader. */
struct fsm_digest stream_readers_digest(const struct fsm *);
/* Store the members of a reader.  Return 0, -E2BIG or -ENOMEM. */
int stream_reader_set_members(
    struct fsm *, struct mp_span name, struct mp_span data);
/* Replace the members of a reader with a copy.  Return 0 or -ENOMEM. */
int stream_reader_copy_members(struct stream_reader *, struct mp_span data);
bool stream_reader_forget(struct fsm *, struct mp_span name);
/* Delete the positions of all readers in a topic. */
void stream_readers_reset(struct fsm *, struct mp_span topic);
/* Remove expired readers. */
void stream_readers_purge(struct fsm *);
void stream_reader_free(struct stream_reader *);
/* Create a reader or a position.  Return NULL if out of memory. */
struct stream_reader *stream_reader_new(struct mp_span name);
struct stream_position *stream_position_new(const struct listed_position *);
/* For streamsave.c: add a reader.  Return 0 or -ENOMEM. */
int stream_reader_add(struct fsm *, struct stream_reader *);

/* streamclean.c */
void stream_set_settings(struct stream_topic *, const struct stream_args *);
enum wire_status streamclean_apply(struct fsm *, const struct fsm_command *,
    const struct stream_args *, struct mp_buf *reply, struct wire_error *);
void streamclean_query(
    const struct fsm *, const struct stream_args *, struct mp_buf *reply);
/*
 * Lower fsm.due to the next time at which a compacted partition may need a run.
 * The time of an idle group advances only at fsm.due.
 */
void streamclean_set_due(struct fsm *, const struct stream_part *);
struct fsm_compaction streamclean_urge(
    struct fsm *, uint64_t index, uint64_t until_ms);

/* In streamcopy.c: return the first entry of the log that is still needed. */
uint64_t stream_first_needed(const struct fsm *);

/* streamscan.c */
enum wire_status streamscan_begin(const struct fsm *, struct mp_span method,
    struct mp_span params, bool over, struct fsm_scan *, struct wire_error *);
/*
 * Advance s->index over a part of the log that has no records for the scan.
 * `entries` is the reply so far.
 */
struct fsm_need streamscan_seek(
    const struct fsm *, struct fsm_scan *s, const struct mp_buf *entries);
bool streamscan_take(const struct fsm *, struct fsm_scan *,
    const struct fsm_command *, struct mp_buf *entries);
enum wire_status streamscan_end(const struct fsm *, const struct fsm_scan *,
    const struct mp_buf *entries, struct mp_buf *reply, struct wire_error *);

/* streamsave.c */
int streamsave_begin(struct fsm *);
int streamsave_read(struct fsm *, struct mp_buf *, size_t want);
void streamsave_end(struct fsm *);
int streamsave_all(
    struct fsm *, int (*write)(void *, const void *, size_t), void *ctx);
int stream_load(struct fsm *, int (*read)(void *, void *, size_t), void *ctx);

#endif
