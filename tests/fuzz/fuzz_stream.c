/*
 * fuzz_stream.c - apply arbitrary commands to the state machine of stream
 * groups.
 *
 * The input has the same format as in fuzz_kv.c.  Two state machines must
 * return the same responses.  A saved state must be the same after loading.  A
 * reader must find exactly the records in the log that the state counts.
 *
 * The length of the input selects the command at which the level rises, unless
 * an earlier command needs that.
 */
#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/fsm/stream/state/streamstate.h"
#include "raftd/fsm/stream/streammethods.h"

#define COMMANDS_MAX 64

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

static const char *const methods[] = {"append", "stream.append",
    "stream.create", "stream.delete", "stream.trim", "stream.keep",
    "stream.producer", "stream.commit", "stream.forget", "tick",
    "stream.topics", "stream.positions", "stream.members", "stream.reset",
    "stream.configure", "stream.clean", "stream.rewrite", "stream.replace",
    "stream.dirty", "stream.end", "stream.overdue", "stream.fence",
    "stream.held", "stream.producers", "stream.readers", "stream.lag"};

static struct fsm_command entry[COMMANDS_MAX + 1];

struct input {
	const uint8_t *p;
	size_t len;
};

static int
input_read(void *ctx, void *data, size_t len)
{
	struct input *in = ctx;

	if (len > in->len)
		return -ENODATA;
	memcpy(data, in->p, len);
	in->p += len;
	in->len -= len;
	return 0;
}

static int
output_write(void *ctx, const void *data, size_t len)
{
	mp_put_raw(ctx, data, len);
	return 0;
}

static void
run_command(struct fsm *a, struct fsm *b, const struct fsm_command *c)
{
	enum wire_status admitted = stream_ops.admit(c, NULL), applied;
	struct mp_buf x, y;

	mp_buf_init(&x);
	mp_buf_init(&y);
	assert(stream_ops.log->term(a, c->index, 1) == 0);
	assert(stream_ops.log->term(b, c->index, 1) == 0);
	applied = stream_ops.apply(a, c, &x, NULL);
	assert(stream_ops.apply(b, c, &y, NULL) == applied);
	assert(applied != WIRE_BUG);
	assert(admitted == WIRE_OK || applied == admitted ||
	       mp_span_eq(c->method, FSM_TICK));
	assert(x.len == y.len);
	assert(x.len == 0 || memcmp(x.data, y.data, x.len) == 0);
	assert(applied != WIRE_OK || mp_scan(x.data, x.len) == 0);
	mp_buf_reset(&x);
	if (stream_ops.query(a, c->method, c->params, &x, NULL) == WIRE_OK)
		assert(mp_scan(x.data, x.len) == 0);
	mp_buf_release(&x);
	mp_buf_release(&y);
}

/* Read from an offset, and return the offset after the last record. */
static uint64_t
read_from(const struct fsm *f, const struct stream_part *p, uint64_t offset)
{
	struct mp_buf params, found;
	struct fsm_scan s;

	mp_buf_init(&params);
	mp_buf_init(&found);
	mp_put_array(&params, 4);
	mp_put_bin(&params, p->topic->name, p->topic->len);
	mp_put_u64(&params, p->number);
	mp_put_u64(&params, offset);
	mp_put_map(&params, 2);
	mp_put_kv_u64(&params, "uncommitted", 1);
	mp_put_kv_u64(&params, "bytes", 1u << 24);
	assert(
	    streamscan_begin(f, mp_span("stream.read", 11),
		mp_span(params.data, params.len), true, &s, NULL) == WIRE_OK);
	assert(s.index != 0 && s.last <= f->applied);
	while (s.index <= s.last &&
	       streamscan_take(f, &s, &entry[s.index], &found))
		;
	mp_buf_release(&params);
	mp_buf_release(&found);
	return s.next;
}

/* Read all records of a partition and check their number. */
static void
check_part(const struct fsm *f, const struct stream_part *p)
{
	uint64_t next = p->start;

	assert(p->start <= stream_stable(p) && stream_stable(p) <= p->end);
	assert((p->marks == 0) == (p->start == p->end));
	if (p->clean.pieces > 0) {
		next = read_from(f, p, next);
		assert(next == p->clean.end);
	}
	if (p->marks > p->clean.pieces)
		next = read_from(f, p, next);
	assert(next == p->end);
}

static void
check_reader(const struct fsm *f, const struct stream_reader *r)
{
	assert(r->generation <= f->generation);
	for (uint32_t i = 0; i < r->positions; i++)
		assert(r->position[i]->index == 0);
}

static void
check_state(struct fsm *f)
{
	struct fsm *copy = stream_ops.new(1);
	struct fsm_digest x, y;
	struct mp_buf out;
	struct input in;

	for (uint32_t i = 0; i < f->topics; i++)
		for (uint32_t k = 0; k < f->topic[i]->parts; k++)
			check_part(f, f->topic[i]->part[k]);
	for (uint32_t i = 0; i < f->readers; i++)
		check_reader(f, f->reader[i]);
	mp_buf_init(&out);
	assert(stream_ops.save(f, output_write, &out) == 0);
	in = (struct input){out.data, out.len};
	assert(stream_ops.load(copy, input_read, &in) == 0);
	assert(in.len == 0);
	x = stream_ops.digest(f);
	y = stream_ops.digest(copy);
	assert(x.hi == y.hi && x.lo == y.lo);
	stream_ops.free(copy);
	mp_buf_release(&out);
}

/*
 * Return true if the saved form of the first level has no room for the effect
 * of a command.  No release has logged such a command at that level.
 */
static bool
needs_later_level(const struct fsm_command *c)
{
	struct stream_args a;

	if (streammethods_read(c->method, c->params, NULL, &a, NULL) != WIRE_OK)
		return false;
	for (uint32_t i = 0; a.method == STREAM_COMMIT && i < a.list_count; i++)
		if (streamargs_next_position(&a.list).epoch != STREAM_NO_EPOCH)
			return true;
	return (a.generation | a.topic_id | a.lag_max_ms) != 0;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct fsm *a = stream_ops.new(1), *b = stream_ops.new(1);
	size_t len, count = sizeof(methods) / sizeof(methods[0]);
	const size_t upgrade_at = 1 + size % 8;
	uint64_t stamp = 1000;

	for (unsigned n = 1; n <= COMMANDS_MAX && size >= 3; n++) {
		const char *method = methods[data[0] % count];

		stamp += data[0] / count * 1000;
		len = (size_t)data[1] << 8 | data[2];
		data += 3;
		size -= 3;
		if (len > size)
			len = size;
		entry[n] = (struct fsm_command){.index = n,
		    .term = 1,
		    .stamp = stamp,
		    .method = mp_span(method, strlen(method)),
		    .params = mp_span(data, len)};
		data += len;
		size -= len;
		if (n == upgrade_at || needs_later_level(&entry[n])) {
			const struct fsm_rules last = {.level = FSM_LEVEL_LAST,
			    .value_max = a->rules.value_max};

			stream_set_rules(a, last);
			stream_set_rules(b, last);
		}
		run_command(a, b, &entry[n]);
	}
	check_state(a);
	stream_ops.free(a);
	stream_ops.free(b);
	return 0;
}
