/*
 * registry_note.c - read the file REGISTRY_NOTE, which describes the directory
 * of a group.
 */
#include "raftwal/directory/registry_note.h"

#include <stdlib.h>

#include "raftwal/file/disk.h"

bool
note_read(const char *dir, struct registry_note *n)
{
	uint8_t *data;
	struct disk disk;
	size_t len;
	bool found;
	int error = disk_real_open(dir, false, false, &disk, NULL);

	if (error == 0) {
		error = disk_read_file(
		    &disk, REGISTRY_NOTE, REGISTRY_NOTE_MAX, &data, &len);
		disk_real_close(&disk);
	}
	if (error < 0)
		return false;
	found = registry_read_note(mp_span(data, len), n);
	free(data);
	return found;
}
