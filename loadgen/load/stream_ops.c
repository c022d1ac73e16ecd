/*
 * stream_ops.c - operations on the topics of a stream group.
 *
 * A produce sends its records as values, as a batch, or as a numbered batch
 * that is repeated until its outcome is known.
 */
#include "loadgen/load/stream_ops.h"

#include "loadgen/load/operations.h"
#include "raftctl/lib/wire/frame.h"

#define APPENDS_MAX 50u	   /* maximum number of appends to a partition */
#define RECORDS_MAX 3u	   /* maximum number of records per append */
#define EPOCH_MAX 32767u   /* highest epoch of a producer, as in Kafka */
#define FETCH_WAIT_MS 100u /* how long to wait at the end of a partition */

enum step { STEP_CREATE, STEP_PRODUCER, STEP_APPEND };

static void
begin_topic_request(struct ops *o, uint32_t msgid, const char *method,
    uint64_t topic, uint32_t params, struct mp_buf *out)
{
	struct mp_span name = ops_key(o, topic);

	frame_put_request(out, msgid, method);
	mp_put_array(out, params);
	mp_put_bin(out, name.p, name.len);
}

/*
 * Return a pointer to a flag, which is 1 if the topic was created.  The flags
 * are stored in o->revs, because stream workloads do not otherwise use this
 * array.
 */
static uint64_t *
created_flag(struct ops *o, uint64_t topic)
{
	return &o->revs[topic % o->opt->work.keys];
}

/* ---- producers ---------------------------------------------------------- */

static void
put_create(struct ops *o, uint64_t topic, uint32_t msgid, struct mp_buf *out)
{
	begin_topic_request(o, msgid, "stream.create", topic, 2, out);
	mp_put_array(out, STREAM_PARTITIONS);
	for (uint64_t i = 0; i < STREAM_PARTITIONS; i++)
		mp_put_u64(out, i);
}

static void
choose_partition(struct ops *o, const struct op *op, struct stream_writer *w)
{
	w->topic = op->key;
	w->partition = work_below(o->work, STREAM_PARTITIONS);
	w->left = 1 + (unsigned)work_below(o->work, APPENDS_MAX);
	w->mode = (enum stream_mode)work_below(o->work, 3);
	/* Begin a new epoch, in which the sequence numbers start at 0.
	 * After the last epoch, request a new producer number. */
	w->seq = 0;
	if (w->mode == STREAM_NUMBERED && w->epoch++ == EPOCH_MAX)
		w->producer = w->epoch = 0;
}

static void
put_append(struct ops *o, struct op *op, uint32_t msgid, struct mp_buf *out)
{
	struct stream_writer *w = &op->state.writer;
	bool is_numbered = w->mode == STREAM_NUMBERED;
	struct mp_span value;

	if (!w->is_open) {
		w->id = o->next_id;
		w->count = 1 + work_below(o->work, RECORDS_MAX);
		o->next_id += w->count;
	}
	if (w->mode == STREAM_VALUES) {
		begin_topic_request(o, msgid, "append", w->topic, 3, out);
		mp_put_array(out, (uint32_t)w->count);
		for (uint64_t i = 0; i < w->count; i++) {
			value = ops_value(o, w->id + i);
			mp_put_bin(out, value.p, value.len);
		}
		mp_put_map(out, 1);
		mp_put_kv_u64(out, "partition", w->partition);
		return;
	}
	begin_topic_request(o, msgid, "stream.append", w->topic, 4, out);
	mp_put_u64(out, w->partition);
	value = ops_value(o, w->id);
	mp_put_bin(out, value.p, value.len);
	mp_put_map(out, is_numbered ? 4 : 1);
	mp_put_kv_u64(out, "count", w->count);
	if (!is_numbered)
		return;
	mp_put_kv_u64(out, "producer", w->producer);
	mp_put_kv_u64(out, "epoch", w->epoch);
	mp_put_kv_u64(out, "seq", w->seq);
}

void
stream_produce(struct ops *o, struct op *op, uint32_t msgid, struct mp_buf *out)
{
	struct stream_writer *w = &op->state.writer;

	if (w->left == 0 && !w->is_open)
		choose_partition(o, op, w);
	if (*created_flag(o, w->topic) == 0) {
		w->step = STEP_CREATE;
		put_create(o, w->topic, msgid, out);
	} else if (w->mode == STREAM_NUMBERED && w->producer == 0) {
		w->step = STEP_PRODUCER;
		frame_put_request(out, msgid, "stream.producer");
		mp_put_array(out, 0);
	} else {
		w->step = STEP_APPEND;
		put_append(o, op, msgid, out);
	}
}

static int
advance_producer(struct ops *o, struct op *op, const struct mp_map *m)
{
	struct stream_writer *w = &op->state.writer;
	bool succeeded;

	if (w->step == STEP_CREATE) {
		*created_flag(o, w->topic) = 1;
		return 0;
	}
	if (w->step == STEP_PRODUCER)
		return mp_get_u64(m, "producer", &w->producer);
	if (mp_get_bool(m, "succeeded", &succeeded) < 0)
		return -1;
	w->is_open = false;
	w->seq += w->count;
	w->left--;
	/* The server expected a different sequence number, so get a new
	 * producer number. */
	if (!succeeded) {
		o->not_swapped += op->measured;
		w->producer = 0;
		w->left = 0;
	}
	return 0;
}

static void
produce_failed(struct ops *o, struct op *op, enum wire_status status)
{
	struct stream_writer *w = &op->state.writer;

	if (w->step != STEP_APPEND)
		return;
	/* The topic no longer exists, so create it again. */
	if (status == WIRE_ABSENT)
		*created_flag(o, w->topic) = 0;
	w->is_open = w->mode == STREAM_NUMBERED;
}

/* ---- readers ------------------------------------------------------------ */

/*
 * Write a request that lists the partitions of the topic and their offset
 * ranges.
 */
static void
put_listing(struct ops *o, struct op *op, uint32_t msgid, struct mp_buf *out)
{
	op->state.reader.topic = op->key;
	begin_topic_request(o, msgid, "stream.topics", op->key, 2, out);
	mp_put_map(out, 1 + (o->opt->read != RUN_LINEARIZABLE));
	mp_put_kv_u64(out, "limit", 1);
	if (o->opt->read != RUN_LINEARIZABLE)
		mp_put_kv_str(out, "read", run_read_names[o->opt->read]);
}

void
stream_fetch(struct ops *o, struct op *op, uint32_t msgid, struct mp_buf *out)
{
	const struct stream_reader *r = &op->state.reader;

	if (!r->has_position) {
		put_listing(o, op, msgid, out);
		return;
	}
	begin_topic_request(o, msgid, "stream.read", r->topic, 4, out);
	mp_put_u64(out, r->partition);
	mp_put_u64(out, r->offset);
	mp_put_map(out, 2 + (o->opt->read != RUN_LINEARIZABLE));
	mp_put_kv_u64(out, "bytes", 1 + work_below(o->work, 65536));
	mp_put_kv_u64(out, "wait", FETCH_WAIT_MS);
	if (o->opt->read != RUN_LINEARIZABLE)
		mp_put_kv_str(out, "read", run_read_names[o->opt->read]);
}

void
stream_trim(struct ops *o, struct op *op, uint32_t msgid, struct mp_buf *out)
{
	const struct stream_reader *r = &op->state.reader;

	if (!r->has_position) {
		put_listing(o, op, msgid, out);
		return;
	}
	begin_topic_request(o, msgid, "stream.trim", r->topic, 3, out);
	mp_put_u64(out, r->partition);
	mp_put_u64(out, r->offset);
}

/*
 * Choose a partition of the topic.  Start at the first record or at the end of
 * this partition.
 */
static int
choose_start(struct ops *o, struct stream_reader *r, struct mp_cur *topics)
{
	struct mp_span name, want = ops_key(o, r->topic);
	struct mp_map topic, part;
	struct mp_cur parts;
	uint64_t start, end;
	uint32_t n, skip;

	if (mp_read_array(topics, &n) < 0)
		return -1;
	if (n == 0)
		return 0;
	if (mp_read_mapping(topics, &topic) < 0 ||
	    mp_get_bytes(&topic, "topic", &name, SIZE_MAX) < 0 ||
	    mp_get(&topic, "partitions", &parts) < 0 ||
	    mp_read_array(&parts, &n) < 0)
		return -1;
	/* The server lists topics by prefix, so the result can be a different
	 * topic. */
	if (n == 0 || name.len != want.len ||
	    memcmp(name.p, want.p, want.len) != 0)
		return 0;
	for (skip = (uint32_t)work_below(o->work, n); skip > 0; skip--)
		if (mp_skip(&parts) < 0)
			return -1;
	if (mp_read_mapping(&parts, &part) < 0 ||
	    mp_get_u64(&part, "partition", &r->partition) < 0 ||
	    mp_get_u64(&part, "start", &start) < 0 ||
	    mp_get_u64(&part, "end", &end) < 0)
		return -1;
	r->offset = work_below(o->work, 4) == 0 ? end : start;
	r->has_position = true;
	return 0;
}

/*
 * Set the read position to the offset that follows the last entry.  At the end
 * of the partition, sometimes switch to another partition.
 */
static int
save_offset(struct ops *o, struct stream_reader *r, struct mp_cur *entries)
{
	uint64_t offset, count;
	struct mp_map entry;
	uint32_t n, i;

	if (mp_read_array(entries, &n) < 0)
		return -1;
	for (i = 0; i < n; i++) {
		if (mp_read_mapping(entries, &entry) < 0 ||
		    mp_get_u64(&entry, "offset", &offset) < 0 ||
		    mp_get_u64(&entry, "count", &count) < 0)
			return -1;
		r->offset = offset + count;
	}
	if (n == 0 && work_below(o->work, 4) == 0)
		r->has_position = false;
	return 0;
}

/* ---- responses ---------------------------------------------------------- */

int
stream_read_response(struct ops *o, struct op *op, const struct mp_map *m)
{
	struct stream_reader *r = &op->state.reader;
	struct mp_cur c;

	if (op->kind == WORK_PRODUCE)
		return advance_producer(o, op, m);
	if (!r->has_position)
		return mp_get(m, "topics", &c) < 0 ? -1
						   : choose_start(o, r, &c);
	if (op->kind == WORK_TRIM)
		return 0;
	return mp_get(m, "entries", &c) < 0 ? -1 : save_offset(o, r, &c);
}

void
stream_failed(struct ops *o, struct op *op, enum wire_status status)
{
	if (op->kind == WORK_PRODUCE)
		produce_failed(o, op, status);
	/* The server has deleted the record at this position.  Choose a new
	 * position. */
	else if (status == WIRE_ABSENT)
		op->state.reader.has_position = false;
}
