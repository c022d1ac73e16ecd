/*
 * streamhelp.h - apply commands to a stream group, and to a replica that checks
 * the saved state.
 */
#ifndef TESTS_UNIT_STREAMS_STREAMHELP_H
#define TESTS_UNIT_STREAMS_STREAMHELP_H

#include <check.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/fsm/stream/state/streamstate.h"

#define ENTRIES_MAX 4096

static struct fsm_command entry[ENTRIES_MAX];
static struct mp_buf params[ENTRIES_MAX], reply;
static uint64_t last, stamp;
static const char *subject; /* first parameter of each call */
/* The replica is loaded from its saved state after each entry. */
static struct fsm *f, *replica;

/*
 * Write the parameters of a call about `subject`.  The words of `shape` are:
 * "#" for a number, "d" for data, "e" for empty data, "p" for the list [0], "c"
 * for a position in topic "t", and names of options.  Numbers, positions and
 * options take their values from the arguments.  Only `owner` is a string.
 */
static inline void
put_params(struct mp_buf *b, const char *shape, va_list ap)
{
	char text[128], *word[16], *rest = text;
	uint32_t words = 0, plain = 0;

	(void)snprintf(text, sizeof(text), "%s", shape);
	while (rest != NULL) {
		word[words] = strsep(&rest, " ");
		plain += strlen(word[words++]) == 1;
	}
	mp_buf_init(b);
	mp_put_array(b, 2 + plain);
	mp_put_str(b, subject);
	for (uint32_t i = 0; i < plain; i++) {
		if (word[i][0] == 'c')
			mp_put_raw(b, "\x91\x94\xa1t\x00", 5);
		if (word[i][0] == 'p')
			mp_put_raw(b, "\x91\x00", 2);
		else if (word[i][0] == 'd')
			mp_put_str(b, "data");
		else if (word[i][0] != 'e')
			mp_put_u64(b, (uint64_t)va_arg(ap, int));
		if (word[i][0] == 'c' || word[i][0] == 'e')
			mp_put_str(b, "");
	}
	mp_put_map(b, words - plain);
	for (uint32_t i = plain; i < words; i++)
		if (strcmp(word[i], "owner") == 0)
			mp_put_kv_str(b, word[i], va_arg(ap, const char *));
		else
			mp_put_kv_u64(b, word[i], (uint64_t)va_arg(ap, int));
}

static inline int
write_state(void *ctx, const void *data, size_t len)
{
	mp_put_raw(ctx, data, len);
	return 0;
}

static inline int
read_state(void *ctx, void *data, size_t len)
{
	struct mp_cur *c = ctx;

	memcpy(data, c->p, len);
	c->p += len;
	return 0;
}

static inline void
reload_replica(void)
{
	struct fsm_digest x = stream_ops.digest(f), y;
	struct mp_buf b;
	struct mp_cur c;

	mp_buf_init(&b);
	ck_assert_int_eq(stream_ops.save(replica, write_state, &b), 0);
	stream_ops.free(replica);
	replica = stream_ops.new(7);
	c = mp_cur(b.data, b.len);
	ck_assert_int_eq(stream_ops.load(replica, read_state, &c), 0);
	mp_buf_release(&b);
	y = stream_ops.digest(replica);
	ck_assert(x.hi == y.hi && x.lo == y.lo);
	ck_assert_uint_eq(f->bytes, replica->bytes);
}

/* Begin an image of `f`, and save the bytes that it must have. */
static inline void
begin_image(struct mp_buf *wanted)
{
	mp_buf_init(wanted);
	ck_assert_int_eq(stream_ops.save(f, write_state, wanted), 0);
	ck_assert_int_eq(stream_ops.image(f), 0);
}

/* Read and end the image, compare it, and release `wanted`. */
static inline void
check_image(struct mp_buf *wanted)
{
	struct mp_buf b = {0};

	while (stream_ops.image_read(f, &b, 100) > 0)
		continue;
	stream_ops.image_end(f);
	ck_assert_uint_eq(b.len, wanted->len);
	ck_assert(memcmp(b.data, wanted->data, b.len) == 0);
	mp_buf_release(&b);
	mp_buf_release(wanted);
}

/*
 * Apply an entry with the parameters params[last] to both states.  The entry
 * must not change an image that has begun before it.
 */
static inline enum wire_status
apply_last(const char *method)
{
	const struct mp_buf *b = &params[last];
	struct mp_buf before;
	enum wire_status st;

	entry[last] = (struct fsm_command){.index = last,
	    .term = 1,
	    .stamp = stamp,
	    .method = mp_span(method, strlen(method)),
	    .params = mp_span(b->data, b->len)};
	mp_buf_reset(&reply);
	begin_image(&before);
	st = stream_ops.apply(f, &entry[last], &reply, NULL);
	check_image(&before);
	ck_assert_int_eq(
	    stream_ops.apply(replica, &entry[last], NULL, NULL), st);
	reload_replica();
	return st;
}

static inline enum wire_status
call(const char *method, const char *shape, ...)
{
	va_list ap;

	last++;
	ck_assert_uint_lt(last, ENTRIES_MAX);
	va_start(ap, shape);
	put_params(&params[last], shape, ap);
	va_end(ap);
	return apply_last(method);
}

#define MUST(...) ck_assert_int_eq(call(__VA_ARGS__), WIRE_OK)
#define REFUSED(...) ck_assert_int_eq(call(__VA_ARGS__), WIRE_CONDITION)

static inline int
replied(const char *key)
{
	struct mp_cur c = mp_cur(reply.data, reply.len);
	struct mp_map m;
	uint64_t n;

	ck_assert_int_eq(mp_read_mapping(&c, &m), 0);
	return mp_get_u64(&m, key, &n) == 0 ? (int)n : -1;
}

static inline void
append(int count)
{
	MUST("stream.append", "# d count", 0, count);
}

static inline struct stream_part *
part(void)
{
	return f->topic[0]->part[0];
}

static inline void
pass_time(uint64_t ms)
{
	stamp += ms;
	MUST(FSM_TICK, "#", 0);
}

/* Change the level of one state, without the conversions of a rise. */
static inline void
set_level_of(struct fsm *state, uint32_t level)
{
	struct fsm_rules rules = state->rules;

	rules.level = level;
	stream_set_rules(state, rules);
}

static inline void
set_level(uint32_t level)
{
	set_level_of(f, level);
	set_level_of(replica, level);
	reload_replica();
}

static inline void
start_group(void)
{
	f = stream_ops.new(7);
	replica = stream_ops.new(7);
	last = 0;
	stamp = 1000000;
	subject = "t";
	mp_buf_init(&reply);
}

static inline void
stop_group(void)
{
	stream_ops.free(f);
	stream_ops.free(replica);
	for (uint64_t i = 1; i <= last; i++)
		mp_buf_release(&params[i]);
	mp_buf_release(&reply);
}

#endif
