/*
 * registry_note.c - read the file REGISTRY_NOTE, which describes the directory
 * of a group.
 */
#include "raftwal/directory/registry_note.h"

#include <stdlib.h>

bool
note_read_disk(struct disk *disk, struct registry_note *n)
{
	uint8_t *data;
	size_t len;
	bool found;

	if (disk_read_file(
		disk, REGISTRY_NOTE, REGISTRY_NOTE_MAX, &data, &len) < 0)
		return false;
	found = registry_read_note(mp_span(data, len), n);
	free(data);
	return found;
}

bool
note_read(const char *dir, struct registry_note *n)
{
	struct disk disk;
	bool found;

	if (disk_real_open(dir, false, false, &disk, NULL) < 0)
		return false;
	found = note_read_disk(&disk, n);
	disk_real_close(&disk);
	return found;
}
