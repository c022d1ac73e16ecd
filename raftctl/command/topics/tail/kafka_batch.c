/*
 * kafka_batch.c - read the records of a Kafka client's batch.
 */
#include "raftctl/command/topics/tail/kafka_batch.h"

#include <errno.h>
#include <stdlib.h>

#include "raftctl/lib/program/module.h"
#include "raftctl/lib/unpack/unpack.h"

#define PLAIN_MAX (256u << 20) /* limit for a decompressed batch */

/* Decompress the records.  If unpack.so is missing, return -ENOTSUP. */
static int
unpack_records(enum codec codec, struct mp_span packed, struct mp_buf *out)
{
	static const struct unpack_module *module;
	static bool is_loaded;

	if (!is_loaded)
		module = module_load("unpack.so", UNPACK_MODULE, NULL);
	is_loaded = true;
	return module == NULL ? -ENOTSUP
			      : module->unpack(codec, packed, PLAIN_MAX, out);
}

/*
 * Return true if there are `count` records, and each of them gets its own
 * offset below `offsets`.
 */
static bool
are_records_valid(struct mp_cur c, uint32_t count, uint64_t offsets)
{
	struct batch_record r;
	int64_t last = -1;

	for (uint32_t i = 0; i < count; i++, last = r.place)
		if (!batch_parse_record(&c, 0, &r) ||
		    (count != offsets &&
			(r.place <= last || (uint64_t)r.place >= offsets)))
			return false;
	return true;
}

int
read_kafka_batch(
    struct mp_span data, uint64_t offsets, kafka_record_fn each, void *ctx)
{
	struct batch_record r;
	struct mp_buf plain;
	struct mp_cur c;
	struct batch b;
	int result = -1;

	if (batch_parse_head(data, &b) < 0)
		return -EBADMSG;
	c = mp_cur_span(b.records);
	mp_buf_init(&plain);
	if (b.codec != CODEC_NONE) {
		result = unpack_records(b.codec, b.records, &plain);
		c = mp_cur(plain.data, plain.len);
		result = result < 0 ? result : -1;
	}
	if (result == -1 && !are_records_valid(c, b.count, offsets))
		result = -EBADMSG;
	for (uint32_t i = 0; i < b.count && result == -1; i++) {
		(void)batch_parse_record(&c, b.first_time, &r);
		result = each(ctx, b.count == offsets ? i : (uint64_t)r.place,
		    batch_record_time(&b, &r), &r);
		result = result < 0 ? -1 : result;
	}
	mp_buf_release(&plain);
	return result;
}
