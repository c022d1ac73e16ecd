/*
 * recover_room.h - warn if a recovery can fill a disk.
 *
 * A replica that is not the donor keeps its old data in quarantine/, and gets
 * about as much again from the donor.  Only this tool sees the disk, because
 * a plan is made from copies.
 */
#ifndef RAFTWAL_TOOL_REPLICA_RECOVER_ROOM_H
#define RAFTWAL_TOOL_REPLICA_RECOVER_ROOM_H

#include <stdint.h>
#include <sys/types.h>

#include "raftwal/repair/recover.h"
#include "raftwal/tool/waltool.h"

#define ROOM_DISKS_MAX 16 /* further file systems are not checked */

/* Initialize this with zeroes. */
struct recover_room {
	struct room_disk {
		dev_t device;
		const char *dir;  /* of its first replica; borrowed */
		const char *part; /* "" or the archive */
		uint64_t old_bytes, free_bytes;
	} disk[ROOM_DISKS_MAX];
	unsigned count;
};

/* Count the data that the job will move to quarantine/, if any. */
void room_add(
    struct recover_room *, const char *dir, const struct recover_job *);
void room_warn(const struct recover_room *, const struct tool *);

#endif
