/*
 * leader_epochs.h - the only leader epoch of a partition.
 *
 * All batches are served with the same leader epoch, because some consumers
 * compare epochs before offsets.  Older servers return the producer's value, 0
 * or -1.  The epoch is therefore 0, and is set only once all servers do so.
 */
#ifndef RAFTD_KAFKA_RECORDS_LEADER_EPOCHS_H
#define RAFTD_KAFKA_RECORDS_LEADER_EPOCHS_H

#define LEADER_EPOCH 0

#endif
