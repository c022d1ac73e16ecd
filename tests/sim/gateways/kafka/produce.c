/*
 * produce.c - send batches of records, several at a time.
 */
#include <inttypes.h>

#include "raftwal/file/crc32c.h"
#include "tests/sim/gateways/kafka/producer.h"

#define BATCHES_MAX 3 /* in flight */
#define RECORDS_MAX 3 /* in a batch */
#define SEND_TRIES_MAX 20
#define PRODUCE_MS 3000 /* timeout for the servers */
#define BATCH_MAGIC 2
#define BATCH_TRANSACTIONAL 0x10

struct sent_batch {
	uint32_t first, count; /* numbers of its records */
	int32_t sequence;
	bool is_acked;
};

struct window {
	unsigned partition, count;
	struct sent_batch batch[BATCHES_MAX];
};

/* Write a record without a key.  Its value is its number. */
static void
put_numbered_record(struct mp_buf *b, uint32_t place, uint32_t number)
{
	kt_put_zigzag(b, 10); /* length */
	kt_put_i8(b, 0);      /* attributes */
	kt_put_zigzag(b, 0);  /* time */
	kt_put_zigzag(b, place);
	kt_put_zigzag(b, -1); /* key */
	kt_put_zigzag(b, sizeof(number));
	kt_put_i32(b, (int32_t)number);
	kt_put_zigzag(b, 0); /* headers */
}

static void
put_batch(
    struct mp_buf *b, const struct producer *p, const struct sent_batch *s)
{
	size_t length_at, crc_at;

	kt_put_i64(b, 0); /* offset */
	length_at = b->len;
	kt_put_i32(b, 0);
	kt_put_i32(b, -1); /* epoch of the leader */
	kt_put_i8(b, BATCH_MAGIC);
	crc_at = b->len;
	kt_put_i32(b, 0);
	kt_put_i16(b, p->id != NULL ? BATCH_TRANSACTIONAL : 0);
	kt_put_i32(b, (int32_t)s->count - 1);
	kt_put_i64(b, 1); /* first and last time */
	kt_put_i64(b, 1);
	kt_put_i64(b, p->epoch->producer);
	kt_put_i16(b, p->epoch->epoch);
	kt_put_i32(b, s->sequence);
	kt_put_i32(b, (int32_t)s->count);
	for (uint32_t i = 0; i < s->count; i++)
		put_numbered_record(b, i, s->first + i);
	kt_set_i32(b, length_at, (int32_t)(b->len - length_at - 4));
	kt_set_i32(b, crc_at,
	    (int32_t)crc32c(0, b->data + crc_at + 4, b->len - crc_at - 4));
}

/* Choose a version.  From 12 on, a transaction must use KIP-890. */
static int
produce_version(const struct producer *p)
{
	if (p->client->knows_uuids && (p->id == NULL || p->uses_kip890))
		return 13;
	return p->uses_kip890 ? 12 : 7;
}

static bool
send_batch(struct producer *p, int node, unsigned partition,
    const struct sent_batch *s)
{
	struct kafka_client *c = p->client;
	const int version = produce_version(p);
	struct mp_buf batch;

	mp_buf_init(&batch);
	put_batch(&batch, p, s);
	kafka_begin(c, API_PRODUCE, version, version >= 9);
	kafka_put_text(c, p->id);
	kt_put_i16(&c->out, -1); /* acks */
	kt_put_i32(&c->out, PRODUCE_MS);
	kafka_put_partition(c, partition);
	kafka_put_count(c, (unsigned)batch.len);
	mp_put_raw(&c->out, batch.data, batch.len);
	kafka_end_partition(c);
	mp_buf_release(&batch);
	return kafka_send(c, node);
}

bool
producer_send_one(struct kafka_client *c, int node, uint32_t number,
    int64_t producer, int32_t sequence)
{
	const struct sent_batch s = {
	    .first = number, .count = 1, .sequence = sequence};
	struct producer_epoch e = {
	    .producer = producer, .epoch = producer < 0 ? -1 : 0};

	return send_batch(
	    &(struct producer){.client = c, .epoch = &e}, node, 0, &s);
}

bool
producer_send_plain(struct kafka_client *c, int node, uint32_t number)
{
	return producer_send_one(c, node, number, -1, -1);
}

static int
read_ack(struct producer *p, unsigned partition, struct sent_batch *s)
{
	struct kafka_client *c = p->client;
	int64_t offset;
	int error;

	kafka_skip_partition(c);
	error = kt_i16(&c->in);
	offset = kt_i64(&c->in);
	if (error != KAFKA_NONE)
		return error;
	world_log(p->history->world,
	    "c%u: record %" PRIu32 " has offset %" PRId64, c->task->number,
	    s->first, offset);
	mark(MARK_KAFKA_PRODUCED);
	s->is_acked = true;
	for (uint32_t i = 0; i < s->count; i++) {
		history_acknowledge(p->history, s->first + i);
		check_record_offset(
		    p->history, s->first + i, partition, offset + i);
	}
	return KAFKA_NONE;
}

/* Send all batches that are not acknowledged.  Return the first error. */
static int
send_window(struct producer *p, struct window *w)
{
	const int node = kafka_leader(p->client, w->partition);
	int first = KAFKA_NONE, error;

	for (unsigned i = 0; i < w->count; i++)
		if (!w->batch[i].is_acked &&
		    !send_batch(p, node, w->partition, &w->batch[i]))
			return NO_ANSWER;
	for (unsigned i = 0; i < w->count; i++) {
		if (w->batch[i].is_acked)
			continue;
		if (!kafka_receive(p->client, node, 0,
			&p->epoch->stray_writes[w->partition]))
			return NO_ANSWER;
		error = read_ack(p, w->partition, &w->batch[i]);
		if (first == KAFKA_NONE)
			first = error;
	}
	return first;
}

static void
fill_window(struct producer *p, struct window *w)
{
	const struct kafka_write record = {.partition = w->partition};
	struct prng *prng = &p->client->task->prng;

	w->count = (unsigned)ONE_OF(prng, 1, 1, 1, 2, BATCHES_MAX);
	for (unsigned i = 0; i < w->count; i++) {
		struct sent_batch *s = &w->batch[i];

		s->count = (uint32_t)prng_range(prng, 1, RECORDS_MAX);
		s->first = p->history->writes + 1;
		s->sequence = p->epoch->sequence[w->partition];
		p->epoch->sequence[w->partition] += (int32_t)s->count;
		for (uint32_t n = 0; n < s->count; n++)
			(void)producer_add_write(p, w->partition, record);
	}
	world_log(p->history->world,
	    "c%u: records %" PRIu32 " to %" PRIu32 " for partition %u",
	    p->client->task->number, w->batch[0].first, p->history->writes,
	    w->partition);
}

bool
producer_send(struct producer *p, unsigned partition)
{
	struct window w = {.partition = partition};
	uint64_t tries = ONE_OF(&p->client->task->prng, 1, 2, SEND_TRIES_MAX);
	int error;

	if (!producer_add(p, partition))
		return false;
	fill_window(p, &w);
	while ((error = send_window(p, &w)) != KAFKA_NONE) {
		kafka_back_off(p->client, error);
		if (--tries == 0 || !kafka_is_temporary(error))
			break;
	}
	if (error == KAFKA_NONE)
		return true;
	if (error == KAFKA_OUT_OF_ORDER_SEQUENCE && !p->epoch->has_gap)
		world_fail(p->history->world,
		    "kafka: lost batch: record %" PRIu32 " is out of order, "
		    "although all earlier batches were acknowledged",
		    w.batch[0].first);
	/* Some clients abort after a timeout, and keep their epoch. */
	p->epoch->has_gap = true;
	/* Its next requests may overtake its calls to raftd. */
	if (prng_below(&p->client->task->prng, 2) == 0)
		kafka_client_move(p->client);
	p->is_broken = p->id == NULL || !kafka_is_temporary(error);
	return false;
}
