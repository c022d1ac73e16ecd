/*
 * backup_writer.c - write the entries of a backup.
 */
#include "raftsnap/io/backup_writer.h"

#include <errno.h>

#include "raftsnap/base/errors.h"
#include "raftsnap/io/output.h"
#include "raftsnap/io/read_source.h"

static const uint8_t zeroes[BACKUP_END_BLOCKS * BACKUP_BLOCK_LEN];

static int
write_header(struct backup_writer *w, struct backup_entry e, uint64_t len)
{
	uint8_t block[BACKUP_BLOCK_LEN];

	e.len = len;
	e.time_s = w->time_s;
	backup_print(&e, block);
	return output_write(w->out, block, sizeof(block));
}

int
backup_write_entry(struct backup_writer *w, const struct backup_entry *e,
    const struct mp_buf *content)
{
	if (content->failed)
		return snaptool_fail(-ENOMEM, "output", NULL);
	/* After a failure, the output repeats its status. */
	(void)write_header(w, *e, content->len);
	(void)output_write(w->out, content->data, content->len);
	return output_write(w->out, zeroes, backup_padding(content->len));
}

int
backup_copy_snapshot(struct tool_input *in, snap_use use, void *ctx,
    struct snap_sum *sum, struct errtext *et)
{
	struct snap_reader *r = NULL;
	int error;

	in->holds_tail = true;
	in->tail_len = 0;
	error = snaptool_reader(in, &r, et);
	if (error == 0) {
		const int use_error = use(ctx, r);

		/* Damage is the likely cause if the state is unreadable. */
		error = snap_reader_finish(r, sum, et);
		if (error == 0)
			error = use_error;
	}
	snap_reader_free(r);
	in->holds_tail = false;
	if (error < 0)
		return error;
	if (in->omits != BACKUP_OMITS_NONE)
		backup_set_omits(in->tail, in->omits);
	return output_put(in->copy, in->tail, in->tail_len);
}

int
backup_write_snapshot(struct backup_writer *w, const struct backup_entry *e,
    struct tool_input *in, snap_use use, void *ctx, struct snap_sum *sum)
{
	struct errtext et = {""};
	int error, status = write_header(w, *e, in->total);

	if (status != TOOL_OK)
		return status;
	in->copy = w->out;
	error = backup_copy_snapshot(in, use, ctx, sum, &et);
	return error < 0
		   ? snaptool_input_fail(in, error, et.text)
		   : output_write(w->out, zeroes, backup_padding(in->total));
}

int
backup_write_end(struct backup_writer *w)
{
	const struct backup_entry last = {.group = 0};
	const int status = backup_write_entry(w, &last, &w->list);

	return status != TOOL_OK ? status
				 : output_write(w->out, zeroes, sizeof(zeroes));
}
