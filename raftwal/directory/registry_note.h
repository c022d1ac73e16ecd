/*
 * registry_note.h - read the file REGISTRY_NOTE, which describes the directory
 * of a group.
 */
#ifndef RAFTWAL_DIRECTORY_REGISTRY_NOTE_H
#define RAFTWAL_DIRECTORY_REGISTRY_NOTE_H

#include <stdbool.h>

#include "raftctl/lib/records/registry.h"
#include "raftwal/file/disk.h"

/* Return false if there is no readable note. */
bool note_read(const char *dir, struct registry_note *);
bool note_read_disk(struct disk *, struct registry_note *);

#endif
