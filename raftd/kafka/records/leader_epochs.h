/*
 * leader_epochs.h - the only leader epoch of a partition.
 *
 * All batches are served with the same leader epoch, because some consumers
 * compare epochs before offsets.  A stored batch has the producer's value, 0 or
 * -1.
 *
 * The epoch never grows.  A new one would make a consumer check for a truncated
 * log, but consumers read only committed records here.  The Raft term is not
 * suitable either: it decreases with a restore, and clients ignore metadata
 * whose epoch is lower than one that they have seen.
 */
#ifndef RAFTD_KAFKA_RECORDS_LEADER_EPOCHS_H
#define RAFTD_KAFKA_RECORDS_LEADER_EPOCHS_H

#define LEADER_EPOCH 0

#endif
