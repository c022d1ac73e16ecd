/*
 * fetch_records.h - turn a reply of stream.read into the records of a Fetch.
 *
 * The records of a part consist of part.records and part.inserts.  The inserts
 * are batches that stay in the buffers into which raftd has read them, see
 * raftctl/lib/wire/shared_reads.h.
 */
#ifndef RAFTD_KAFKA_RECORDS_FETCH_RECORDS_H
#define RAFTD_KAFKA_RECORDS_FETCH_RECORDS_H

#include "raftd/kafka/cluster/kafka_request.h"

/* Return true if a read may have the option `shared`. */
bool part_records_can_share(const struct part *);
/*
 * Fill a part that has no records.  If the client's format cannot express the
 * aborted batches of the reply, advance p->offset instead.  After an error, the
 * part has no records.  -ESTALE: raftd has taken back a buffer.
 */
int part_records_read(
    struct part *, const struct mp_map *reply, size_t reply_len);
void part_records_release(struct part *);

static inline size_t
part_records_len(const struct part *p)
{
	return p->records.len + p->inserts.len;
}

#endif
