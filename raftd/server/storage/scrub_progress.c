/*
 * scrub_progress.c - the file that lets the scrub continue after a restart.
 */
#include "raftd/server/storage/scrub_progress.h"

#include <errno.h>
#include <stdlib.h>

#include "raftctl/lib/base/time_units.h"
#include "raftwal/file/bytes.h"
#include "raftwal/file/crc32c.h"

#define PATH "scrub"
#define FIELDS_LEN 48
#define FILE_LEN (FIELDS_LEN + 4)
/* An overdue pass waits for the connections to the other members. */
#define START_PART 10 /* of the interval */
#define START_MAX_NS UINT64_C(10000000000)

int
scrub_progress_read(struct disk *disk, struct scrub_progress *out)
{
	uint8_t *data;
	size_t len;
	int error = disk_read_file(disk, PATH, FILE_LEN, &data, &len);

	if (error < 0)
		return error;
	if (len != FILE_LEN ||
	    get_le32(data + FIELDS_LEN) != crc32c(0, data, FIELDS_LEN))
		error = -EBADMSG;
	else
		*out = (struct scrub_progress){.ended_ms = get_le64(data),
		    .place = {.is_begun = get_le64(data + 8) != 0,
			.segment = get_le64(data + 16),
			.snapshot = get_le64(data + 24)},
		    .segment = get_le64(data + 32),
		    .last_segment = get_le64(data + 40)};
	free(data);
	return error;
}

int
scrub_progress_write(struct disk *disk, const struct scrub_progress *p)
{
	uint8_t data[FILE_LEN];
	struct disk_file *f;
	uint64_t size;
	int error = disk->ops->open(disk->ctx, PATH, DISK_WRITE, &f);

	if (error == -ENOENT)
		error = disk->ops->open(
		    disk->ctx, PATH, DISK_WRITE | DISK_CREATE, &f);
	if (error < 0)
		return error;
	put_le64(data, p->ended_ms);
	put_le64(data + 8, p->place.is_begun);
	put_le64(data + 16, p->place.segment);
	put_le64(data + 24, p->place.snapshot);
	put_le64(data + 32, p->segment);
	put_le64(data + 40, p->last_segment);
	put_le32(data + FIELDS_LEN, crc32c(0, data, FIELDS_LEN));
	error = disk->ops->write(disk->ctx, f, data, sizeof(data), 0);
	if (error == 0)
		error = disk->ops->size(disk->ctx, f, &size);
	if (error == 0 && size > FILE_LEN)
		error = disk->ops->truncate(disk->ctx, f, FILE_LEN);
	disk->ops->close(disk->ctx, f);
	return error;
}

uint64_t
scrub_progress_wait_ns(
    const struct scrub_progress *p, uint64_t interval_ns, uint64_t now_ms)
{
	const uint64_t part = interval_ns / START_PART;
	const uint64_t least = part < START_MAX_NS ? part : START_MAX_NS;
	uint64_t left;

	/* A time in the future says nothing, because a clock was set. */
	if (p->place.is_begun || p->ended_ms > now_ms ||
	    now_ms - p->ended_ms > interval_ns / MS_NS)
		return least;
	left = interval_ns - (now_ms - p->ended_ms) * MS_NS;
	return left > least ? left : least;
}
