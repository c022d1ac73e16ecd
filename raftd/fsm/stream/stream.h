/*
 * stream.h - topics whose records stay in the replicated log: the state machine
 * of stream groups, raftkit-streams(7).
 *
 * The state does not contain the records.  For each partition, the state
 * contains the range of existing offsets, the size and age of the records, and
 * a list of marks.  A mark is the position in the log where a segment of
 * records begins.  The state therefore stays small, whatever the size of the
 * topics.  The state also determines which entries of the log are still needed
 * (fsm_log_ops.needs).
 *
 * Records are removed in whole segments, and only by the configured age or size
 * limit, by stream.trim, or by stream.delete.  In a compacted topic, a client
 * can also replace segments, see streamclean.c.  The leader copies old segments
 * to the end of the log, see streamcopy.h.
 *
 * Commands:
 *
 *   append [topic, [value, ...], {partition}]
 *   stream.append [topic, partition, data, {count, time, producer, epoch, seq}]
 *	-> {"rev", "group", "succeeded", "duplicate", "offset", "start",
 *	    "time", "cause"}
 *	Add records as one entry of the log.  If the topic does not exist,
 *	`append` creates it, but stream.append fails.  `data` contains `count`
 *	records; the server does not parse them.  A producer that numbers its
 *	batches can safely repeat a batch: the server appends it only once.  If
 *	"succeeded" is false, "cause" is "sequence", "epoch" or "producer".
 *	With the option `fit`, an append fails with the cause "room" instead of
 *	exceeding the size limit of the group, which would delete old records.
 *   stream.create [topic, [partition, ...], {retention_ms, retention_bytes}]
 *	If one of the partitions exists, create nothing and return "succeeded":
 *	false.
 *   stream.delete [topic], stream.trim [topic, partition, offset],
 *   stream.keep [{retention_ms, retention_bytes}], stream.producer [],
 *   stream.commit [reader, [[topic, partition, offset, metadata], ...]],
 *   stream.forget [reader], stream.members [reader, data, {term}],
 *   stream.reset [topic], stream.configure [topic, {settings}]
 *   stream.end [owner, transaction, {commit}]
 *	End a transaction.  With the options owner, transaction and timeout_ms,
 *	stream.append and stream.commit write in a transaction, see streamtxn.h.
 *	An append can then also fail with the cause "ended" or "transactions".
 *   stream.fence [reader, {generation, term}]
 *	Only raise the generation of a reader.  stream.commit, stream.members
 *	and stream.forget accept the option `generation`, too.  Each of the four
 *	fails with the cause "generation" if the reader has seen a higher one.
 *	With an empty name, stream.fence applies to all readers.
 *
 * The commands that change a topic accept the option topic_id, and a position
 * can have such an ID as its fifth element, see streamids.h.  Its sixth element
 * is an epoch, which the group stores and returns but does not interpret.
 *
 * The option restore fills a topic from a backup, see streamrestore.h.
 *
 * Queries: those of streamlist.c, streamlag.c and streamwriters.c read only the
 * state.  stream.read and stream.find also read the log, see struct fsm_scan.
 */
#ifndef RAFTD_FSM_STREAM_STREAM_H
#define RAFTD_FSM_STREAM_STREAM_H

#include "raftd/fsm/fsm.h"

#define STREAM_TOPIC_LEN_MAX 255
#define STREAM_PARTITION_MAX 65535 /* highest partition number */
#define STREAM_PARTS_MAX 16384	   /* partitions per group */
#define STREAM_VALUES_MAX 16384	   /* values per append */
#define STREAM_READERS_MAX 65536
#define STREAM_POSITIONS_MAX 4096 /* stored positions per reader */
#define STREAM_METADATA_MAX 4096
/*
 * Each partition has room for STREAM_PRODUCERS_OWN producers.  It can have up
 * to STREAM_PRODUCERS_MAX.  All partitions of a group together have at most
 * STREAM_PRODUCERS_SHARED additional producers.
 */
#define STREAM_PRODUCERS_OWN 4096
#define STREAM_PRODUCERS_MAX 65536
#define STREAM_PRODUCERS_SHARED 262144
#define STREAM_BATCHES 5 /* stored batches per producer */
/*
 * A write can raise the highest generation of a group by at most this much, so
 * that no client can use up the generations of all readers.
 */
#define STREAM_GENERATION_STEP (1u << 26)
/* Without metadata, this offset deletes a position. */
#define STREAM_NO_POSITION UINT64_MAX
#define STREAM_NO_EPOCH (-1) /* of a position */
/*
 * The positions of a reader expire after this time without a commit and without
 * members, except those of TOPIC@NAME.  Producers that were idle this long are
 * removed.
 */
#define STREAM_IDLE_MS (7ull * 24 * 3600 * 1000)

/* Values of the option `cleanup`. */
enum stream_cleanup {
	STREAM_CLEANUP_DELETE,
	STREAM_CLEANUP_COMPACT, /* exempt from the size limit of the group */
	STREAM_CLEANUP_BOTH,
};

extern const struct fsm_ops stream_ops;

#endif
