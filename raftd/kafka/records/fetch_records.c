/*
 * fetch_records.c - turn a reply of stream.read into the records of a Fetch.
 */
#include "raftd/kafka/records/fetch_records.h"

#include <sys/param.h>

#include <endian.h>
#include <errno.h>
#include <string.h>

#include "raftctl/lib/wire/shared_reads.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/protocol/merged_times.h"
#include "raftd/kafka/protocol/old_messages.h"
#include "raftd/kafka/protocol/record_batch.h"
#include "raftd/kafka/records/leader_epochs.h"

/* First Fetch version in which clients support batches. */
#define BATCHES_VERSION 4
/* First Fetch version in which messages contain time stamps. */
#define TIMES_VERSION 2
#define SHARED_LEN_MIN (8u << 10) /* a shorter batch is cheaper to copy */
/* Above this, copy all batches, so that slow clients leave free buffers. */
#define HELD_MAX (SHARED_BUFFERS / 2)
#define HEAD_LEN 16 /* of a batch: its offset, length and leader epoch */

/* The state while one reply is read. */
struct reading {
	struct part *part;
	struct messages_wanted wanted;
	bool sets_epochs;
	struct shared_buffer *buffer; /* of the last place, or NULL */
	bool keeps_buffer;	      /* inserts may refer to it */
};

/*
 * Append a batch to p->records in the old message format, or split by time.  If
 * the conversion fails and p->records already contains messages, ignore the
 * error.  The client gets the error later, because its next request starts at
 * the faulty batch.
 */
static void
append_messages(struct part *p, struct mp_span batch, uint64_t offset,
    struct messages_wanted *old)
{
	size_t before = p->records.len;
	enum kafka_error error =
	    p->request->version < BATCHES_VERSION
		? messages_from_batch(&p->records, batch, offset, old)
		: merged_times_split(&p->records, batch, offset, old);

	if (error == KAFKA_NONE)
		return;
	old->is_full = true;
	if (before == 0) {
		mp_buf_reset(&p->records);
		p->error = error;
	}
}

/*
 * Append plain values, as written by raftctl, to p->records in Kafka's format.
 */
static int
append_values(struct part *p, struct mp_cur values, uint64_t offset,
    uint64_t time, struct messages_wanted *old)
{
	struct mp_buf batch;
	int ret;

	if (old == NULL)
		return batch_put_values(&p->records, values, offset, time);
	mp_buf_init(&batch);
	ret = batch_put_values(&batch, values, offset, time);
	if (ret == 0 && !batch.failed)
		append_messages(p, mp_span(batch.data, batch.len), offset, old);
	p->records.failed |= batch.failed;
	mp_buf_release(&batch);
	return ret;
}

/*
 * Make the client skip an aborted batch that ends at `end`.  The old message
 * format cannot express this, so read again after the batch instead.
 */
static void
skip_aborted(struct part *p, uint64_t end, uint64_t time, bool is_old)
{
	if (!is_old)
		batch_put_abort_marker(&p->records, end - 1, time);
	else if (p->records.len == 0)
		p->offset = (int64_t)end;
}

/* Find the bytes at a place of the reply.  Return 0, -EPROTO or -ESTALE. */
static int
claim_place(struct reading *g, struct mp_cur place, struct mp_span *bytes)
{
	struct shared_reads *memory = g->part->request->kafka->shared_reads;
	uint64_t ticket, at, len;
	uint32_t count;

	if (memory == NULL || mp_read_array(&place, &count) < 0 || count != 3 ||
	    mp_read_u64(&place, &ticket) < 0 || mp_read_u64(&place, &at) < 0 ||
	    mp_read_u64(&place, &len) < 0 || at > SHARED_BUFFER_LEN ||
	    len > SHARED_BUFFER_LEN - at)
		return -EPROTO;
	if (g->buffer == NULL || g->buffer->ticket != ticket) {
		shared_buffer_unref(g->buffer);
		g->buffer = shared_buffer_claim(memory, ticket);
		g->keeps_buffer = shared_reads_count_held(memory) <= HELD_MAX;
	}
	if (g->buffer == NULL)
		return -ESTALE;
	*bytes = mp_span(g->buffer->data + at, (size_t)len);
	return 0;
}

/* Return false for other data, which raftd also stores. */
static bool
is_one_batch(struct mp_span data)
{
	uint32_t len;

	memcpy(&len, data.p + BATCH_LENGTH_FROM - sizeof(len), sizeof(len));
	return be32toh(len) == data.len - BATCH_LENGTH_FROM;
}

/* Append a batch of g->buffer.  Copy only the bytes that must change. */
static void
append_shared(struct reading *g, struct mp_span batch, uint64_t offset)
{
	const uint32_t epoch = htobe32(LEADER_EPOCH);
	struct part *p = g->part;

	batch_put_stored(
	    &p->records, mp_span(batch.p, BATCH_LENGTH_FROM), offset);
	mp_put_raw(&p->records,
	    g->sets_epochs ? (const void *)&epoch : batch.p + BATCH_LENGTH_FROM,
	    sizeof(epoch));
	inserts_share(&p->inserts, &p->records, g->buffer,
	    mp_span(batch.p + HEAD_LEN, batch.len - HEAD_LEN));
	/* A later conversion sees only the length of p->records. */
	g->wanted.len_max -= MIN(batch.len - HEAD_LEN, g->wanted.len_max);
}

/* Set the leader epoch of the batches from position `at` of p->records on. */
static void
set_epochs(const struct reading *g, size_t at)
{
	const struct mp_buf *b = &g->part->records;

	if (g->sets_epochs && at < b->len)
		batch_set_leader_epochs(
		    &(struct mp_buf){.data = b->data + at, .len = b->len - at},
		    LEADER_EPOCH);
}

/* Append an entry with `values`, or with their place. */
static int
append_values_of(struct reading *g, const struct mp_map *m, uint64_t offset,
    uint64_t time, struct messages_wanted *old)
{
	struct mp_span bytes;
	struct mp_cur values;
	int ret;

	if (mp_get(m, "values", &values) == 0)
		return append_values(g->part, values, offset, time, old);
	if (mp_get(m, "values_at", &values) < 0)
		return -EPROTO;
	ret = claim_place(g, values, &bytes);
	return ret < 0 ? ret
		       : append_values(
			     g->part, mp_cur_span(bytes), offset, time, old);
}

/* Append the next entry of `list` to the records of the part. */
static int
append_entry(struct reading *g, struct mp_cur *list)
{
	struct part *p = g->part;
	struct messages_wanted *old =
	    p->request->version < BATCHES_VERSION ? &g->wanted : NULL;
	const size_t before = p->records.len;
	struct mp_span data = {NULL, 0};
	uint64_t offset, count, time = 0;
	bool may_share = false;
	struct mp_cur value;
	struct mp_map m;
	int ret = 0;

	if (mp_read_mapping(list, &m) < 0 ||
	    mp_get_u64(&m, "offset", &offset) < 0 ||
	    mp_opt_u64(&m, "time", &time) < 0 ||
	    mp_opt_bytes(&m, "data", &data, SIZE_MAX) < 0)
		return -EPROTO;
	if (data.p == NULL && mp_get(&m, "data_at", &value) == 0) {
		ret = claim_place(g, value, &data);
		if (ret < 0)
			return ret;
		may_share = g->keeps_buffer && data.len >= SHARED_LEN_MIN;
	}
	if (data.p == NULL) {
		ret = append_values_of(g, &m, offset, time, old);
	} else if (data.len == 0 && mp_get(&m, "aborted", &value) == 0 &&
		   mp_get_u64(&m, "count", &count) == 0) {
		skip_aborted(p, offset + count, time, old != NULL);
	} else if (old != NULL || merged_times_are_in(data)) {
		append_messages(p, data, offset, &g->wanted);
	} else if (may_share && is_one_batch(data)) {
		append_shared(g, data, offset);
		return 0;
	} else {
		batch_put_stored(&p->records, data, offset);
	}
	set_epochs(g, before);
	return ret;
}

bool
part_records_can_share(const struct part *p)
{
	/* A conversion can stop early, and leave offers unclaimed. */
	return p->request->kafka->shared_reads != NULL &&
	       p->request->version >= BATCHES_VERSION;
}

int
part_records_read(struct part *p, const struct mp_map *reply, size_t reply_len)
{
	const struct request *r = p->request;
	struct reading g = {.part = p,
	    .wanted = {.format = (int8_t)(r->version >= TIMES_VERSION),
		.from = (uint64_t)p->offset,
		.len_max = p->bytes_asked},
	    .sets_epochs = r->version >= BATCHES_VERSION};
	struct mp_cur entries;
	uint32_t count;
	int ret = reply_list(reply, "entries", &entries, &count);

	/* A buffer that grows with each batch would copy the earlier ones. */
	if (ret == 0 && count > 1)
		(void)mp_buf_reserve(&p->records, reply_len);
	while (ret == 0 && count-- > 0 && !g.wanted.is_full)
		ret = append_entry(&g, &entries);
	shared_buffer_unref(g.buffer);
	if (ret == 0 && p->records.failed)
		ret = -ENOMEM;
	if (ret < 0)
		part_records_release(p);
	return ret;
}

void
part_records_release(struct part *p)
{
	inserts_release(&p->inserts);
	mp_buf_release(&p->records);
	mp_buf_init(&p->records);
}
