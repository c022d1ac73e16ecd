/*
 * found_batch.c - the first batch in a result of stream.read.
 */
#include "raftctl/command/topics/tail/found_batch.h"

#include <sys/param.h>

#include "raftctl/command/topics/tail/kafka_batch.h"

struct search {
	struct found_batch *batch;
	uint64_t next;
};

static int
note_record_cb(
    void *ctx, uint64_t place, int64_t time, const struct batch_record *record)
{
	const struct search *s = ctx;
	struct found_batch *b = s->batch;
	const struct found_record r = {
	    true, b->offset + place, time > 0 ? (uint64_t)time : b->time};

	(void)record;
	if (r.offset < s->next) {
		b->before = r;
		return -1;
	}
	b->after = r;
	return 0;
}

static void
find_records(struct found_batch *b, const struct mp_map *entry, uint64_t next)
{
	const uint64_t end = b->offset + b->count;
	struct search s = {b, next};
	struct mp_span data;

	if (mp_get_bytes(entry, "data", &data, SIZE_MAX) == 0)
		(void)read_kafka_batch(data, b->count, note_record_cb, &s);
	if (b->before.exists || b->after.exists)
		return;
	b->before = (struct found_record){
	    b->offset < next, MIN(end, next) - 1, b->time};
	b->after =
	    (struct found_record){end > next, MAX(b->offset, next), b->time};
}

struct found_batch
found_batch_parse(const struct client_answer *a, uint64_t next)
{
	struct mp_cur c = mp_cur(a->result.data, a->result.len);
	struct found_batch b = {.exists = false};
	struct mp_map m;
	uint32_t count;

	if (a->status != WIRE_OK || mp_read_mapping(&c, &m) < 0)
		return b;
	b.origin = origin_of_result(&m, a->cluster);
	b.exists = mp_get(&m, "entries", &c) == 0 &&
		   mp_read_array(&c, &count) == 0 && count > 0 &&
		   mp_read_mapping(&c, &m) == 0 &&
		   mp_get_u64(&m, "offset", &b.offset) == 0 &&
		   mp_get_u64(&m, "count", &b.count) == 0 &&
		   mp_get_u64(&m, "time", &b.time) == 0 &&
		   mp_opt_bool(&m, "compacted", &b.is_compacted) == 0 &&
		   mp_opt_bool(&m, "aborted", &b.is_aborted) == 0;
	if (b.exists && !b.is_aborted)
		find_records(&b, &m, next);
	return b;
}
