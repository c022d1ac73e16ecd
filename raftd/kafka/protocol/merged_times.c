/*
 * merged_times.c - send compacted records of the timestamp type LogAppendTime.
 */
#include "raftd/kafka/protocol/merged_times.h"

#include "raftd/kafka/protocol/batch_records.h"

/*
 * Append a batch with *r and the following records of its time.  Return true if
 * *r is then the first record of another time.
 */
static bool
put_one_time(struct mp_buf *b, struct batch_records *records, uint64_t offset,
    struct batch_record *r)
{
	const int64_t time = r->time, first = r->place;
	struct batch_maker m;
	bool has_more;

	batch_begin(&m, b, offset + (uint64_t)first);
	batch_add_attributes(&m, BATCH_APPEND_TIME);
	do {
		batch_add_encoded(
		    &m, time, (uint32_t)(r->place - first), r->content);
		has_more = batch_records_next(records, r);
	} while (has_more && r->time == time);
	batch_end(&m);
	return has_more;
}

static void
put_wanted(struct mp_buf *b, struct batch_records *records, uint64_t offset,
    struct messages_wanted *wanted)
{
	struct batch_record r;
	bool has_more;
	size_t at;

	do
		has_more = batch_records_next(records, &r);
	while (has_more && offset + (uint64_t)r.place < wanted->from);
	while (has_more && !wanted->is_full) {
		at = b->len;
		has_more = put_one_time(b, records, offset, &r);
		if (at > 0 && b->len > wanted->len_max) {
			b->len = at;
			wanted->is_full = true;
		}
	}
}

enum kafka_error
merged_times_split(struct mp_buf *b, struct mp_span stored, uint64_t offset,
    struct messages_wanted *wanted)
{
	struct batch_records records;
	struct batch head;
	enum kafka_error error = batch_read_stored(stored, &head);

	if (error != KAFKA_NONE)
		return error;
	error = batch_records_open(&records, &head, MESSAGES_UNPACKED_MAX);
	if (error == KAFKA_NONE)
		put_wanted(b, &records, offset, wanted);
	batch_records_close(&records);
	return error;
}
