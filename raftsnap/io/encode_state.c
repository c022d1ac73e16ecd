/*
 * encode_state.c - read a key-value state in memory as a snapshot.
 */
#include "raftsnap/io/encode_state.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/wire/mp.h"
#include "raftd/fsm/kv/kv.h"

struct encoder {
	struct fsm *fsm;
	struct snap_meta meta;
	struct snap_writer *writer; /* NULL before the first read */
	struct mp_buf plain;	    /* the current piece of the state */
	struct mp_buf encoded;	    /* output of the writer */
	size_t read_len;	    /* part of `encoded` that was read */
	int more;		    /* 1; 0 after the footer; or -errno */
	uint8_t config[];	    /* memory for meta.config */
};

struct encoder *
encoder_new(struct fsm *fsm, const struct snap_meta *meta)
{
	struct encoder *e = calloc(1, sizeof(*e) + meta->config_len);

	if (e == NULL)
		return NULL;
	e->fsm = fsm;
	e->meta = *meta;
	e->meta.config = e->config;
	if (meta->config_len > 0)
		memcpy(e->config, meta->config, meta->config_len);
	mp_buf_init(&e->plain);
	mp_buf_init(&e->encoded);
	e->more = 1;
	return e;
}

void
encoder_rewind(struct encoder *e)
{
	if (e->writer != NULL)
		kv_ops.image_end(e->fsm);
	snap_writer_free(e->writer);
	e->writer = NULL;
	mp_buf_reset(&e->encoded);
	e->read_len = 0;
	e->more = 1;
}

struct fsm *
encoder_take_state(struct encoder *e)
{
	struct fsm *fsm = e->fsm;

	encoder_rewind(e);
	e->fsm = NULL;
	return fsm;
}

void
encoder_free(struct encoder *e)
{
	if (e == NULL)
		return;
	if (e->fsm != NULL)
		kv_ops.free(encoder_take_state(e));
	mp_buf_release(&e->plain);
	mp_buf_release(&e->encoded);
	free(e);
}

static int
keep_bytes_cb(void *ctx, const void *data, size_t len)
{
	struct mp_buf *encoded = ctx;

	mp_put_raw(encoded, data, len);
	return encoded->failed ? -ENOMEM : 0;
}

/* Encode the header.  Return 1 or -errno. */
static int
encode_header(struct encoder *e)
{
	int error = kv_ops.image(e->fsm);

	if (error < 0)
		return error;
	error = snap_writer_new(
	    &e->meta, 0, keep_bytes_cb, &e->encoded, &e->writer);
	if (error < 0)
		kv_ops.image_end(e->fsm);
	return error < 0 ? error : 1;
}

/* Encode the next piece.  Return 1, 0 after the footer, or -errno. */
static int
encode_piece(struct encoder *e)
{
	int more, error;

	mp_buf_reset(&e->plain);
	more = kv_ops.image_read(e->fsm, &e->plain, SNAP_BLOCK_LEN);
	if (more < 0)
		return more;
	error = snap_write(e->writer, e->plain.data, e->plain.len);
	if (error == 0 && more == 0)
		error = snap_writer_finish(e->writer, NULL);
	return error < 0 ? error : more;
}

int64_t
encoder_get(struct encoder *e, void *buf, size_t len)
{
	while (e->read_len == e->encoded.len && e->more > 0) {
		mp_buf_reset(&e->encoded);
		e->read_len = 0;
		e->more =
		    e->writer == NULL ? encode_header(e) : encode_piece(e);
	}
	if (e->more < 0 || e->read_len == e->encoded.len)
		return e->more;
	if (len > e->encoded.len - e->read_len)
		len = e->encoded.len - e->read_len;
	memcpy(buf, e->encoded.data + e->read_len, len);
	e->read_len += len;
	return (int64_t)len;
}
