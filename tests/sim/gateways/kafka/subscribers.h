/*
 * subscribers.h - members with KIP-848 that read a topic while it is replaced.
 *
 * Like real clients, a member knows a partition by its name.  It keeps its
 * position until an assignment lacks the partition, and otherwise starts at the
 * committed offset.  Once it has the ID of the current topic, its position must
 * not be beyond the records that the group has read.  A member that has had an
 * earlier topic must find an offset, because auto.offset.reset can skip
 * records.
 */
#ifndef TESTS_SIM_GATEWAYS_KAFKA_SUBSCRIBERS_H
#define TESTS_SIM_GATEWAYS_KAFKA_SUBSCRIBERS_H

#include "tests/sim/gateways/kafka/member.h"

#define SUBSCRIBERS 2

struct subscribers {
	struct member member[SUBSCRIBERS];
	int64_t position[SUBSCRIBERS];	/* in partition 0; negative: none */
	uint64_t first_id[SUBSCRIBERS]; /* of its topics since its join, or 0 */
	bool lacks_offset[SUBSCRIBERS]; /* for a later topic */
	int64_t read; /* without a gap; set it to 0 for a new topic */
};

void subscribers_init(
    struct subscribers *, struct kafka_client *, struct world *);
void subscribers_release(struct subscribers *);
/*
 * Let one member send a heartbeat, or read up to `end` and commit.  Return the
 * error.  See socket_close() for `strays`.
 */
int subscribers_poll(struct subscribers *, int64_t end, unsigned *strays);

#endif
