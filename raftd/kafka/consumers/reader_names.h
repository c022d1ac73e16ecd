/*
 * reader_names.h - the reader that stores the offsets of a consumer group.
 *
 * A reader has the name of its consumer group.  Kafka also stores offsets for
 * the empty name, which a stream group refuses.  That group therefore uses
 * READER_OF_EMPTY_NAME.
 *
 * NOTE: both names must have the same coordinator_slot(), because the servers
 * and raftsnap compute the slots of stored readers.
 */
#ifndef RAFTD_KAFKA_CONSUMERS_READER_NAMES_H
#define RAFTD_KAFKA_CONSUMERS_READER_NAMES_H

#include "raftctl/lib/wire/mp.h"

#define READER_OF_EMPTY_NAME "__kafka_empty_group_name"

static inline struct mp_span
reader_of_group(struct mp_span group)
{
	if (group.len > 0)
		return group;
	return mp_span(READER_OF_EMPTY_NAME, sizeof(READER_OF_EMPTY_NAME) - 1);
}

static inline struct mp_span
group_of_reader(struct mp_span reader)
{
	return mp_span_eq(reader, READER_OF_EMPTY_NAME) ? mp_span("", 0)
							: reader;
}

#endif
