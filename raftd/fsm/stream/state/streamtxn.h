/*
 * streamtxn.h - transactions of a stream group.
 *
 * A transaction has an owner, which is a name, and a number that grows with
 * each transaction of this owner.  The first write that names a transaction
 * opens it, and stream.end commits or aborts it.  The client decides the
 * outcome, because a transaction can span several groups
 * (raftd/kafka/transactions/transaction_record.h).  The group never ends a
 * transaction at its timeout, it only reports the transaction in
 * stream.overdue.
 *
 * The records of a transaction are ordinary entries of the log.  An open
 * transaction has a "hold" on each partition that it has written to.  Readers
 * stop at the first hold, which is called the stable offset.  After an abort,
 * the partition lists the range of the transaction, and scans omit its data.
 * Positions of readers stay in the transaction until it commits.  If several
 * writes of a position are committed, the one that is last in the log wins.
 *
 * Invariants: owners are sorted by name, holds by offset, and aborted ranges by
 * number.  Only an open transaction has holds and positions.
 */
#ifndef RAFTD_FSM_STREAM_STATE_STREAMTXN_H
#define RAFTD_FSM_STREAM_STATE_STREAMTXN_H

#include <sys/queue.h>

#include "raftd/fsm/fsm.h"

#define STREAM_TXNS_MAX 16384	  /* open transactions per group */
#define STREAM_TXN_READERS_MAX 64 /* readers with positions per transaction */
/* Refuse late writes of an ended transaction for this long. */
#define STREAM_TXN_ENDED_MS (10u * 60 * 1000)
#define STREAM_NO_PRODUCER UINT64_MAX

struct stream_args;
struct stream_input;
struct stream_part;
struct stream_reader;

struct stream_hold {
	struct stream_txn *txn;
	struct stream_part *part;
	uint64_t first; /* end of the partition before the first write */
	/* of the first numbered write, or STREAM_NO_PRODUCER */
	uint64_t producer;
	LIST_ENTRY(stream_hold) in_txn;
	TAILQ_ENTRY(stream_hold) in_part;
};

/* The range of offsets that contains the records of an aborted transaction. */
struct stream_aborted {
	uint64_t owner; /* hash of the name */
	uint64_t number, first, end;
};

/* The transactions of a partition. */
struct stream_part_txns {
	TAILQ_HEAD(stream_holds, stream_hold) holds;
	struct stream_aborted *aborted;
	uint32_t aborts, aborts_cap;
};

/* The latest transaction of an owner. */
struct stream_txn {
	uint64_t number;
	bool is_open;
	/* time of the timeout if open, else time when it may be forgotten */
	uint64_t until;
	LIST_HEAD(, stream_hold) holds;
	struct stream_reader **pending; /* uncommitted positions */
	uint32_t pendings, pendings_cap;
	struct fsm_digest digest; /* included in fsm.sum */
	uint32_t len;
	uint8_t owner[];
};

/*
 * Add the partition to the transaction of an append, before the append is
 * applied.  Return 0, -ESTALE if the transaction has ended, -E2BIG if too many
 * transactions are open, or -ENOMEM.
 */
int streamtxn_hold(
    struct fsm *, struct stream_part *, const struct stream_args *);
/*
 * Add the positions of stream.commit to its transaction.  Return as above, or
 * -EFBIG if it would have too many readers or positions.
 */
int streamtxn_add_positions(struct fsm *, const struct stream_args *);
/* After streamtxn_hold(), return the offset at which the transaction began. */
uint64_t streamtxn_first(
    const struct fsm *, const struct stream_part *, struct mp_span owner);
/* Apply stream.end.  Return 0 or -ENOMEM. */
int streamtxn_end(struct fsm *, const struct stream_args *);

/* Return true if an append at this offset belongs to an aborted transaction. */
bool streamtxn_is_aborted(
    const struct stream_part *, const struct stream_args *, uint64_t offset);
/* Return true if an open transaction has positions of this reader. */
bool streamtxn_has_pending(const struct fsm *, struct mp_span reader);
/* Write the result of stream.overdue. */
void streamtxn_put_overdue(
    const struct fsm *, struct mp_span owner, struct mp_buf *);
/* Return the uncommitted positions of a reader in a transaction, or NULL. */
const struct stream_reader *streamtxn_pending(
    const struct stream_txn *, struct mp_span reader);

/* Lower fsm.due to the next timeout. */
void streamtxn_set_due(struct fsm *);
/* Forget the aborted ranges that end at or before an offset. */
void streamtxn_drop_aborted(struct fsm *, struct stream_part *, uint64_t);
/*
 * Delete the uncommitted positions that a later stream.commit or stream.forget
 * replaces.
 */
void streamtxn_override(struct fsm *, const struct stream_args *);
/* Delete the uncommitted positions in a topic. */
void streamtxn_reset_topic(struct fsm *, struct mp_span topic);
/* Remove a partition from all transactions, before it is freed. */
void streamtxn_release_part(struct fsm *, struct stream_part *);
/* Free all transactions, after all partitions were released. */
void streamtxn_release(struct fsm *);
/* Count only open transactions, because ended ones give way to new ones. */
uint32_t streamtxn_count_open(const struct fsm *);

/* Write or read the end of the saved form, see streamtxnsave.c. */
void streamtxn_save(struct mp_buf *, const struct fsm *);
void streamtxn_load(struct stream_input *, struct fsm *);

/* Functions for streamtxnsave.c.  An int result is 0 or -ENOMEM. */
uint32_t streamtxn_search(const struct fsm *, struct mp_span owner);
struct stream_txn *streamtxn_find(const struct fsm *, struct mp_span owner);
void streamtxn_update_digest(struct fsm *, struct stream_txn *);
int streamtxn_new(struct fsm *, struct mp_span owner, struct stream_txn **);
int streamtxn_add_hold(struct fsm *, struct stream_txn *, struct stream_part *,
    uint64_t first, uint64_t producer);
int streamtxn_add_aborted(
    struct fsm *, struct stream_part *, struct stream_aborted);
/* Take ownership of the reader, even after an error.  NULL is an error. */
int streamtxn_add_reader(struct stream_txn *, struct stream_reader *);

#endif
