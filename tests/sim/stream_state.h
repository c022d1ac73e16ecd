/*
 * stream_state.h - data of the model of streams, used only by its own files.
 */
#ifndef TESTS_SIM_STREAM_STATE_H
#define TESTS_SIM_STREAM_STATE_H

#include "tests/sim/expected.h"
#include "tests/sim/history.h"
#include "tests/sim/stream_model.h"

#define PRODUCERS 32 /* maximum number of clients */
#define BATCHES 5    /* per producer; a repetition is detected */

/* The records of one append, or a piece of a compaction. */
struct batch {
	uint64_t offset, count;
	uint64_t index, time;
	uint64_t hash;
	size_t txn;    /* position in topics.txn plus 1; 0: no transaction */
	bool is_empty; /* a piece without data */
	bool is_copied;
};

struct batches {
	struct batch *batch;
	size_t count, cap;
};

struct trim {
	uint64_t index, offset;
};

struct producer {
	uint64_t epoch;
	unsigned count;
	uint64_t seq[BATCHES], records[BATCHES], offset[BATCHES];
};

/* An entry stream.clean that may have begun a run. */
struct run {
	uint64_t index, time;
	uint64_t start, dirty;
	uint64_t end_min, end_max;
	uint64_t lag_ms, tombstone_ms;
	bool is_certain; /* the server cannot have refused the entry */
	uint64_t end;	 /* from the response; 0: not known yet */
	struct batches pieces;
	/* index and time of its stream.replace; 0: not replaced */
	uint64_t replaced, replaced_time;
	bool has_tombstones;
};

struct part {
	bool exists;
	uint64_t id_min; /* lowest valid ID of the topic */
	struct batches appended;
	struct history ends; /* {offset of the first hold or the end, end} */
	struct trim *trim;
	size_t trims, trims_cap;
	struct producer producer[PRODUCERS + 1];
	/* the settings of the topic, and the index of their last change */
	uint64_t version, cleanup, lag_ms, tombstone_ms, configured;
	struct run *run;
	size_t runs, runs_cap;
	uint64_t compacted; /* pieces replace the records before this offset */
};

struct position {
	bool exists;
	uint64_t index; /* of its write */
	uint64_t op, offset;
	uint64_t epoch; /* 0: none */
};

struct reader {
	bool exists;
	uint64_t generation;
	struct position position;
	struct history states; /* hashes: {position, sum of the pending ones} */
};

struct transaction {
	uint64_t ended; /* index; 0: open */
	bool is_aborted;
};

/* The latest transaction of an owner. */
struct owner {
	uint64_t number;
	size_t txn;	/* as in struct batch; 0: not open */
	uint64_t until; /* timeout, or when an ended one is forgotten */
	bool holds[TOPICS_PARTS];
	uint64_t first[TOPICS_PARTS];
	struct position pending[TOPICS_READERS];
	struct history overdue; /* {number or 0, 0} */
};

/* The topic of stream_restores.h. */
struct restored {
	bool exists;
	uint64_t number; /* of the restore that hides it, or 0 */
	uint64_t end;
	uint64_t shown; /* index of the last command that found it complete */
};

struct topics {
	struct restored restored;
	struct part part[TOPICS_PARTS];
	struct reader reader[TOPICS_READERS];
	struct owner owner[TOPICS_OWNERS];
	struct transaction *txn;
	size_t txns, txns_cap;
	struct history overdue; /* {1 if any transaction is overdue, 0} */
	uint64_t index, time, keep_ms;
	uint64_t bytes, bytes_max; /* of all appends, and from stream.keep */
	uint64_t generation;	   /* the highest one of all readers */
	struct expected expected;
};

struct stream_command {
	struct mp_span payload, method, topic, raw;
	struct mp_map options;
	unsigned part; /* TOPICS_PARTS: none of ours */
	uint64_t offset, count, producer, epoch, seq;
	bool is_numbered;
	unsigned reader; /* TOPICS_READERS: not a command for a reader */
	unsigned owner;
	uint64_t transaction;	/* 0: none */
	uint64_t topic_id;	/* 0: none */
	struct mp_span id_name; /* topic that has this ID */
	struct topics_command by;
};

/* Return a numeric option, or 0. */
static inline uint64_t
option_of(const struct stream_command *c, const char *name)
{
	uint64_t n = 0;

	(void)mp_opt_u64(&c->options, name, &n);
	return n;
}

/* in stream_model.c: */
uint64_t batches_end(const struct batches *);
/* Return the position of the first batch that ends after the offset. */
size_t batches_find(const struct batches *, uint64_t offset);
void batches_add(struct batches *, struct batch);
uint64_t topics_trimmed(const struct part *, uint64_t index);
/* Expect an error, or a result with the field `succeeded`. */
void topics_expect(struct topics *, const struct stream_command *,
    enum wire_status, bool succeeded);

/* in stream_model_txn.c: */
/*
 * Open or continue the transaction of a write.  Return NULL, or the cause of
 * the refusal.
 */
const char *topics_join(struct topics *, const struct stream_command *);
void topics_end_transaction(struct topics *, const struct stream_command *);
/* Add the current state to all histories. */
void topics_record(struct topics *);

/* in stream_model_reader.c: */
/* Apply stream.commit, stream.forget or stream.fence.  Return `succeeded`. */
bool topics_write_reader(struct topics *, const struct stream_command *);
/* Commit a position.  It replaces the pending ones with a lower index. */
void topics_set_position(struct topics *, unsigned reader, struct position);
void topics_record_reader(struct topics *, unsigned reader);

/* in stream_model_copy.c: */
/* Note the batches of stream.copy.  Return false for any other entry. */
bool topics_note_copy(struct topics *, struct mp_cur);

/* in stream_model_clean.c: */
void topics_configure(struct topics *, const struct stream_command *);
void topics_clean(struct topics *, const struct stream_command *);
/* Apply stream.rewrite or stream.replace. */
void topics_continue_run(struct topics *, const struct stream_command *);

#endif
