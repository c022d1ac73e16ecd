/*
 * index_key.c - the key under which an index lists an entry of a stream group.
 *
 * NOTE: this file must find the same partition in an entry with records as
 * raftd/fsm/stream, or reads miss the entry.
 */
#include "raftwal/archive/index_key.h"

#define FNV_BASIS UINT64_C(0xcbf29ce484222325)
#define FNV_PRIME UINT64_C(0x100000001b3)

uint64_t
index_key_of_partition(struct mp_span topic, uint64_t partition)
{
	uint64_t hash = FNV_BASIS;

	for (size_t i = 0; i < topic.len; i++)
		hash = (hash ^ topic.p[i]) * FNV_PRIME;
	for (unsigned shift = 0; shift < 32; shift += 8)
		hash = (hash ^ (uint8_t)(partition >> shift)) * FNV_PRIME;
	return hash;
}

uint64_t
index_key_of_rewrites(struct mp_span topic, uint64_t partition)
{
	return ~index_key_of_partition(topic, partition);
}

/*
 * Skip the values of an `append`, and return its option "partition".  The last
 * option that is not nil counts.
 */
static uint64_t
read_partition_option(struct mp_cur *c)
{
	uint64_t partition = 0;
	struct mp_span name;
	uint32_t pairs;

	if (mp_skip(c) < 0 || mp_read_map(c, &pairs) < 0)
		return 0;
	while (pairs-- > 0 && mp_read_bytes(c, &name) == 0) {
		bool is_set =
		    mp_span_eq(name, "partition") && mp_peek(c) != MP_NIL;

		if ((is_set ? mp_read_u64(c, &partition) : mp_skip(c)) < 0)
			break;
	}
	return partition;
}

uint64_t
index_key(const struct record *r)
{
	struct mp_cur c = mp_cur(r->payload, r->len);
	struct mp_span method, topic;
	uint64_t partition;
	uint32_t params;

	if (r->kind != RECORD_COMMAND || mp_read_bytes(&c, &method) < 0 ||
	    mp_read_array(&c, &params) < 0 || params < 2 ||
	    mp_read_bytes(&c, &topic) < 0)
		return INDEX_KEY_OTHER;
	if (mp_span_eq(method, "append"))
		return index_key_of_partition(
		    topic, params > 2 ? read_partition_option(&c) : 0);
	if (mp_read_u64(&c, &partition) < 0)
		return INDEX_KEY_OTHER;
	if (mp_span_eq(method, "stream.append"))
		return index_key_of_partition(topic, partition);
	if (mp_span_eq(method, "stream.rewrite") ||
	    mp_span_eq(method, "stream.copy"))
		return index_key_of_rewrites(topic, partition);
	return INDEX_KEY_OTHER;
}
