/*
 * backup_format.h - the format of a backup.  A backup is a tar(1) file with a
 * snapshot of each group of a cluster:
 *
 *	1.snap		group 1, whose store lists the other groups
 *	N-NAME.snap	group N
 *	N-NAME/...	stream group N, see enum backup_part
 *	complete	last entry: hash and name of each snapshot
 *
 * A backup is written and read sequentially, so it can go through pipes.  A
 * backup without the entry "complete" may lack some groups.  The format is
 * described in raftsnap(5).
 *
 * These functions use no files and no clock.
 */
#ifndef RAFTWAL_SNAPSHOT_BACKUP_FORMAT_H
#define RAFTWAL_SNAPSHOT_BACKUP_FORMAT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/records/registry.h"
#include "raftctl/lib/wire/mp.h"
#include "raftwal/snapshot/snapshot.h"

#define BACKUP_BLOCK_LEN 512u
#define BACKUP_END_BLOCKS 2 /* number of zero blocks after the last entry */
#define BACKUP_GROUPS_MAX 4096
#define BACKUP_FIRST 1 /* number of the first group */

/* The kinds of entries.  A stream group has the last four, in this order. */
enum backup_part {
	BACKUP_SNAPSHOT, /* a key-value group, or the entry "complete" */
	BACKUP_HEAD,	 /* N-NAME/head: members and range of the log */
	BACKUP_BASE,	 /* N-NAME/base.snap: the state before the log */
	BACKUP_LOG,	 /* N-NAME/INDEX.log: log entries; any number */
	BACKUP_END,	 /* N-NAME/INDEX.end: empty */
};

struct backup_entry {
	uint32_t group; /* 0 for the last entry, "complete" */
	/* name of the group; "" for group 1 */
	char name[REGISTRY_NAME_MAX + 1];
	uint64_t len;	 /* length of the content */
	uint64_t time_s; /* when the entry was written */
	enum backup_part part;
	/* BACKUP_LOG, BACKUP_END: index of the next log entry; otherwise 0 */
	uint64_t index;
};

void backup_print(const struct backup_entry *, uint8_t block[BACKUP_BLOCK_LEN]);
/*
 * Parse a header.  Return -EBADMSG unless it is exactly as backup_print() would
 * write it.
 */
int backup_read(const uint8_t block[BACKUP_BLOCK_LEN], struct backup_entry *);
/* Return true if this is the first block of a backup, and not of a snapshot. */
bool backup_is(const uint8_t block[BACKUP_BLOCK_LEN]);
/*
 * Return true if a file that begins with these bytes can be a backup.  The
 * caller can pass any number of bytes.
 */
bool backup_may_be(const uint8_t *, size_t len);
/*
 * Return the number of zero bytes between the end of an entry and the next
 * block.
 */
size_t backup_padding(uint64_t len);

/*
 * Append a line for one group to the text of the last entry, "complete".  Pass
 * the first entry of the group.
 */
void backup_note(struct mp_buf *, const struct backup_entry *,
    const uint8_t id[SNAP_ID_LEN]);
/*
 * Append the line for a group that was removed during the backup.  Such lines
 * follow all lines of backup_note().
 */
void backup_note_removed(struct mp_buf *, const struct backup_entry *);
/* Count such lines.  Return -EBADMSG if the text has anything else. */
int backup_count_removed(struct mp_span);

/*
 * The groups that a user has left out.  The footer of group 1's snapshot has
 * this value, in a field that earlier releases ignore.
 */
enum backup_omits {
	BACKUP_OMITS_NONE,
	BACKUP_OMITS_STREAMS, /* the stream groups */
	BACKUP_OMITS_OTHERS,  /* all groups except group 1 */
};
#define BACKUP_FOOTER_LEN 64
enum backup_omits backup_get_omits(const uint8_t footer[BACKUP_FOOTER_LEN]);
void backup_set_omits(uint8_t footer[BACKUP_FOOTER_LEN], enum backup_omits);

#endif
