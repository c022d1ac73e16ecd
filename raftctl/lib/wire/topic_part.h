/*
 * topic_part.h - a partition in a result of stream.topics, see raftrpc(5).
 */
#ifndef RAFTCTL_LIB_WIRE_TOPIC_PART_H
#define RAFTCTL_LIB_WIRE_TOPIC_PART_H

#include "raftctl/lib/wire/mp.h"

struct topic_part {
	uint64_t number, start, end, gap, stable, bytes;
};

/* Read a partition in the full or the brief form.  Return 0 or -EPROTO. */
int topic_part_read(struct mp_cur *, struct topic_part *);

#endif
