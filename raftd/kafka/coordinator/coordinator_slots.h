/*
 * coordinator_slots.h - assignment of consumer groups to stream groups.  Each
 * consumer group is assigned to one stream group, which stores its offsets.
 * The leader of that stream group is the coordinator.
 *
 * The names of consumer groups are hashed to COORDINATOR_SLOTS slots, and each
 * slot belongs to a stream group.  The assignment is stored in the first group
 * of the cluster, under the key OWN_KEYS_READERS.  The value is a
 * comma-separated list with one group number per slot.  If there is no such
 * record, all slots belong to the first stream group.  The slots of a deleted
 * stream group belong to the first stream group, too.
 *
 * A slot moves only while it is empty.  The leader of the stream group first
 * closes the empty slots to new consumers.  Then it checks that these slots are
 * still empty, and assigns them to stream groups that have fewer slots.
 *
 * `raftsnap load` stores offsets without a coordinator, so a closed slot does
 * not stop it.  It writes SETTINGS_KEY afterwards, which clients may do.  A
 * move fails if this key has changed since the slots were closed.
 */
#ifndef RAFTD_KAFKA_COORDINATOR_COORDINATOR_SLOTS_H
#define RAFTD_KAFKA_COORDINATOR_COORDINATOR_SLOTS_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/kafka/kafka_keys.h"
#include "raftctl/lib/wire/mp.h"
#include "raftd/kafka/cluster/own_calls.h"

struct streams;

struct coordinator_slots {
	/* stream group of each slot; 0: the first stream group */
	uint32_t group[COORDINATOR_SLOTS];
	uint64_t rev;	      /* of the record in `group`, or 0 */
	uint64_t written_rev; /* of this process's last write, or 0 */
	/*
	 * is_closed: the slot is about to move away from the stream group
	 * `from`; is_used: the slot has consumers or committed offsets
	 */
	bool is_closed[COORDINATOR_SLOTS], is_used[COORDINATOR_SLOTS];
	unsigned commits[COORDINATOR_SLOTS]; /* open commits per slot */
	uint32_t from;
	uint64_t settings_rev; /* of SETTINGS_KEY when the slots were closed */
	struct mp_buf after;   /* last consumer group of the previous page */
	uint64_t next_ns;      /* time of the next attempt */
	struct own_call call;
};

/*
 * Return the stream group of a consumer group, or NULL if there are no stream
 * groups.
 */
const struct streams *coordinator_streams(
    const struct kafka *, struct mp_span consumers);
/*
 * Return true if the slot of this consumer group is about to move.  No consumer
 * may join until the slot has moved.
 */
bool slots_is_closed(const struct kafka *, struct mp_span consumers);

/*
 * Read the assignment from its record in the first group.  `record` is {NULL,
 * 0} if there is no record.
 */
void slots_read(struct kafka *, struct mp_span record, uint64_t rev);
/*
 * Write the parameters of stream.positions.  A reader is raftd's term for a
 * consumer group.  Request the one named `reader`, or all readers if that name
 * is empty.  The page begins after the reader `after`.  The reply omits the
 * positions.
 */
void slots_put_reader_query(
    struct mp_buf *, struct mp_span reader, struct mp_span after);

/*
 * Move slots to other stream groups if this server leads a group with too many
 * slots.  Call this function regularly.
 */
void slots_rebalance(struct kafka *);
void slots_close(struct kafka *);

#endif
