/*
 * undo_append.c - undo an append that a repair has not completed.
 */
#include "raftwal/repair/undo_append.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftwal/directory/identity.h"
#include "raftwal/file/bytes.h"
#include "raftwal/file/crc32c.h"
#include "raftwal/log/scan.h"

#define FILE_LEN 28

/* Build the content of the file for the current identity. */
static int
put_file(struct disk *disk, uint64_t segment, uint8_t out[FILE_LEN])
{
	struct identity id;
	const int error = identity_read(disk, &id, NULL);

	if (error < 0)
		return error;
	put_le64(out, segment);
	put_le64(out + 8, id.boot + id.boots_missed);
	put_le64(out + 16, id.epoch);
	put_le32(out + 24, crc32c(0, out, 24));
	return 0;
}

int
undo_append_prepare(struct disk *disk, struct wal *wal)
{
	uint8_t file[FILE_LEN];
	int error = wal_roll(wal);

	if (error == 0)
		error = put_file(disk, wal_last_segment(wal), file);
	return error < 0 ? error
			 : disk_replace(disk, UNDO_APPEND_PATH, file, FILE_LEN);
}

int
undo_append_commit(struct disk *disk, struct wal *wal)
{
	const int error = wal_sync(wal);

	return error < 0 ? error
			 : disk_unlink_tmp(disk, UNDO_APPEND_PATH, "wal");
}

static int
find_last_cb(void *last, const char *name)
{
	uint64_t number;

	if (segment_name_parse(name, &number))
		*(uint64_t *)last = number;
	return 0;
}

/* Delete the newest segment first, so that a crash leaves no gap. */
static int
delete_segments(struct disk *disk, uint64_t first)
{
	char path[SEGMENT_PATH_LEN];
	uint64_t last = 0;
	int error = disk->ops->list(disk->ctx, "wal", find_last_cb, &last);

	for (; last >= first && error == 0; last--) {
		segment_path(last, path);
		error = disk_unlink_tmp(disk, path, "wal");
	}
	return error;
}

int
undo_append(struct disk *disk, struct errtext *et)
{
	uint8_t *found = NULL, valid[FILE_LEN];
	size_t len = 0;
	int error =
	    disk_read_file(disk, UNDO_APPEND_PATH, FILE_LEN, &found, &len);

	if (error == -ENOENT)
		return 0;
	if (error == 0 && len == FILE_LEN) {
		error = put_file(disk, get_le64(found), valid);
		if (error == 0 && memcmp(found, valid, FILE_LEN) == 0)
			error = delete_segments(disk, get_le64(found));
	}
	free(found);
	if (error == 0)
		error = disk_unlink_tmp(disk, UNDO_APPEND_PATH, "wal");
	return error == 0 ? 0
			  : errtext(et, error,
				"cannot undo the interrupted repair that '%s' "
				"describes: %s",
				UNDO_APPEND_PATH, strerror(-error));
}
