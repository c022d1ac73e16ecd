/*
 * fuzz_kvload.c - load arbitrary bytes as the saved state of a group of keys,
 * and of a stream group.
 *
 * An accepted state of keys must be consistent, and must produce the same bytes
 * when it is saved again.  Streams accept several encodings of a state, so
 * their digest must survive saving and loading.
 */
#include <assert.h>
#include <errno.h>

#include "raftd/fsm/stream/stream.h"
#include "tests/unit/keys/kvhelp.h"

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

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
load_streams(const uint8_t *data, size_t size)
{
	struct input in = {data, size};
	struct fsm *f = stream_ops.new(1), *copy = stream_ops.new(1);
	struct fsm_digest x, y;
	struct mp_buf out;

	mp_buf_init(&out);
	if (stream_ops.load(f, input_read, &in) == 0) {
		assert(stream_ops.save(f, output_write, &out) == 0);
		in = (struct input){out.data, out.len};
		assert(stream_ops.load(copy, input_read, &in) == 0);
		x = stream_ops.digest(f);
		y = stream_ops.digest(copy);
		assert(x.hi == y.hi && x.lo == y.lo);
	}
	mp_buf_release(&out);
	stream_ops.free(f);
	stream_ops.free(copy);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct input in = {data, size};
	struct fsm *f = kv_ops.new(1);
	struct mp_buf out;

	mp_buf_init(&out);
	if (kv_ops.load(f, input_read, &in) == 0) {
		assert(kvstore_check(f));
		assert(kv_ops.save(f, output_write, &out) == 0);
		assert(out.len == size - in.len);
		assert(memcmp(out.data, data, out.len) == 0);
	} else {
		assert(f->tree.count == 0);
	}
	mp_buf_release(&out);
	kv_ops.free(f);
	load_streams(data, size);
	return 0;
}
