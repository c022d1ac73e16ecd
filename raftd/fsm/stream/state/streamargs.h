/*
 * streamargs.h - parse and check the parameters of the methods of stream
 * groups.
 *
 * These functions depend only on the bytes of a command, not on the state.
 * Therefore admit(), apply() and the code that scans the log all get the same
 * result.
 *
 * The spans and cursors in struct stream_args point into the params.
 */
#ifndef RAFTD_FSM_STREAM_STATE_STREAMARGS_H
#define RAFTD_FSM_STREAM_STATE_STREAMARGS_H

#include "raftd/fsm/args.h"

enum stream_method {		       /* bits */
	STREAM_APPEND_VALUES = 1 << 0, /* "append" */
	STREAM_APPEND_DATA = 1 << 1,
	STREAM_CREATE = 1 << 2,
	STREAM_DELETE = 1 << 3,
	STREAM_TRIM = 1 << 4,
	STREAM_KEEP = 1 << 5,
	STREAM_PRODUCER = 1 << 6,
	STREAM_COMMIT = 1 << 7,
	STREAM_FORGET = 1 << 8,
	STREAM_TOPICS = 1 << 9,
	STREAM_READ = 1 << 10,
	STREAM_FIND = 1 << 11,
	STREAM_POSITIONS = 1 << 12,
	STREAM_MEMBERS = 1 << 13,
	STREAM_RESET = 1 << 14,
	STREAM_CONFIGURE = 1 << 15,
	STREAM_CLEAN = 1 << 16,
	STREAM_REWRITE = 1 << 17,
	STREAM_REPLACE = 1 << 18,
	STREAM_DIRTY = 1 << 19,
	STREAM_END = 1 << 20,
	STREAM_OVERDUE = 1 << 21,
	STREAM_FENCE = 1 << 22,
	STREAM_READERS = 1 << 26,
	STREAM_LAG = 1 << 27,
	STREAM_PRODUCERS = 1 << 28,
	STREAM_HELD = 1 << 29,
	STREAM_CHANGES = 1 << 30,
};
/* commands of streamclean.c */
#define STREAM_CLEANING \
	(STREAM_CONFIGURE | STREAM_CLEAN | STREAM_REWRITE | STREAM_REPLACE)
#define STREAM_COMMANDS                                                  \
	(((unsigned)STREAM_TOPICS - 1) | STREAM_MEMBERS | STREAM_RESET | \
	    STREAM_CLEANING | STREAM_END | STREAM_FENCE)

enum stream_option { /* bits of stream_args.given */
	STREAM_HAS_COUNT = 1 << 0,
	STREAM_HAS_TIME = 1 << 1,
	STREAM_HAS_PRODUCER = 1 << 2,
	STREAM_HAS_EPOCH = 1 << 3,
	STREAM_HAS_SEQ = 1 << 4,
	STREAM_HAS_PARTITION = 1 << 5,
	STREAM_HAS_RETENTION_MS = 1 << 6,
	STREAM_HAS_RETENTION_BYTES = 1 << 7,
	STREAM_HAS_BYTES = 1 << 8,
	STREAM_HAS_WAIT = 1 << 9,
	STREAM_HAS_BYTES_MIN = 1 << 10,
	STREAM_HAS_LIMIT = 1 << 11,
	STREAM_HAS_AFTER = 1 << 12,
	STREAM_HAS_TERM = 1 << 13,
	STREAM_HAS_OWNER = 1 << 14,
	STREAM_HAS_TRANSACTION = 1 << 15,
	STREAM_HAS_TIMEOUT = 1 << 16,
	STREAM_HAS_PARTITIONS = 1 << 17, /* they are in `list` */
};

struct stream_args {
	enum stream_method method;
	struct mp_span topic; /* topic, reader, owner or prefix */
	uint64_t partition;
	uint64_t offset; /* also a time, a producer, or a transaction */
	struct mp_span data;
	struct mp_span raw; /* array of values, partitions or positions */
	struct mp_cur list; /* cursor at the first element of raw */
	uint32_t list_count;
	unsigned given;
	uint64_t count, time, producer, epoch, seq;
	uint64_t resume; /* not 0: an unknown producer may have any `seq` */
	uint64_t from;	 /* a search ignores the records before this offset */
	uint64_t retention_ms, retention_bytes;
	uint64_t bytes_max, wait, bytes_min, limit;
	struct mp_span after;
	uint64_t term;
	uint64_t topic_id;   /* 0: none, see streamids.h */
	uint64_t generation; /* 0: none, see stream_reader_fence() */
	uint64_t keep_ms;    /* of a commit; 0: STREAM_IDLE_MS */
	uint64_t members; /* not 0: list the members instead of the positions */
	uint64_t version, cleanup, lag_ms, lag_max_ms, tombstone_ms;
	uint64_t run, pieces, tombstones;
	/* not 0: a read may stop at the end of a segment, and stream.topics
	 * lists partitions as arrays */
	uint64_t brief;
	uint64_t shared; /* of a read, for the host */
	/* options of transactions, for streamtxn.h */
	struct mp_span owner;
	uint64_t transaction; /* 0: the write is not in a transaction */
	uint64_t timeout_ms, commit, uncommitted, pending;
	/* options of a restore, for streamrestore.h */
	uint64_t restore; /* 0: the command is not part of a restore */
	uint64_t at, aborted, compacted, gap;
	uint64_t fit; /* not 0: fail instead of exceeding the group's size */
	uint64_t hidden, exact; /* of stream.topics */
	/* options of a session, for session.h */
	struct session_args session;
	uint32_t level; /* feature level that the method and its options need */
	bool skips_unknown; /* see streamargs_read() */
};

/* An element of the list of stream.commit. */
struct listed_position {
	struct mp_span topic, metadata;
	uint64_t partition, offset;
	uint64_t topic_id; /* 0: none */
	int32_t epoch;	   /* STREAM_NO_EPOCH: none */
};

/* An element of the list of stream.lag. */
struct listed_offsets {
	struct mp_span topic;
	struct mp_cur pairs; /* of a partition and an offset */
	uint32_t count;
};

/* The parameters of a method before its options. */
struct stream_syntax {
	uint32_t level; /* feature level that the method needs */
	enum stream_method method;
	/* One letter per parameter.  t: name, e: name that may be empty,
	 * n: partition, o: offset, d: data, v: values, p: partitions,
	 * c: positions, l: offsets by topic */
	const char *shape;
	const char *usage; /* for error messages */
};

/*
 * Return the name of option i.  Set *methods to the methods that accept the
 * option, and *level to the feature level that it needs.  Return NULL if i is
 * after the last option.
 */
const char *streamargs_name(size_t i, unsigned *methods, uint32_t *level);
/*
 * Parse the params of a method.  Return WIRE_OK, or set *err and return its
 * status.  `err` can be NULL.  With `skips_unknown`, an unknown option is no
 * error.
 */
enum wire_status streamargs_read(const struct stream_syntax *,
    bool skips_unknown, struct mp_span params, struct stream_args *,
    struct wire_error *err);
/* Read an element from a copy of stream_args.list of stream.commit. */
struct listed_position streamargs_next_position(struct mp_cur *);
/* Do the same for the option `partitions`, which has no offsets. */
struct listed_position streamargs_next_partition(struct mp_cur *);
/* Do the same for the list of stream.lag. */
struct listed_offsets streamargs_next_offsets(struct mp_cur *);

#endif
