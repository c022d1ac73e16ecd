/*
 * scan.h - read a whole log in order, and classify its parts as valid, torn or
 * damaged.  raftwal(5) defines these classes.
 *
 * Private to raftwal/.  A scan changes nothing on disk.
 */
#ifndef RAFTWAL_LOG_SCAN_H
#define RAFTWAL_LOG_SCAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/base/errtext.h"
#include "raftwal/file/disk.h"
#include "raftwal/log/evidence.h"
#include "raftwal/log/segment_format.h"
#include "raftwal/log/wal.h"

#define SEGMENTS_MAX 1000000
#define SEGMENT_PATH_LEN 32

struct segment {
	uint64_t number;
	uint64_t size; /* file size, rounded down to whole blocks */
	uint64_t nonce;
	unsigned copies; /* valid copies of the header: 0 to 2 */
	bool changed;	 /* the padding between the copies is damaged */
	bool truncated;	 /* shorter than its original size */
	bool begun;   /* contains data, so the previous segment is complete */
	bool written; /* evidence.c found data in it */
	bool blank;   /* evidence.c found only zeroes */
};

void segment_path(uint64_t number, char path[SEGMENT_PATH_LEN]);
/*
 * Parse a name such as "0000000000000001.wal".  Return false for any other
 * name.
 */
bool segment_name_parse(const char *name, uint64_t *number);

struct scan_batch {
	const struct segment *segment;
	uint64_t offset, len;
	const struct batch_head *head;
	bool valid; /* false: damaged, possibly with some readable records */
};

/*
 * Callbacks of a scan.  Each callback can be NULL.  A return value other than 0
 * stops the scan, and scan_run() returns it.
 */
struct scan_visitor {
	int (*batch)(void *ctx, const struct scan_batch *);
	/*
	 * Called for each record.  `pos` is the record's position: see
	 * pos_make().  If the record is damaged, its fields come from the copy
	 * in the batch's head, and `pos` is 0.  If record_has_number() is true,
	 * the copy also holds the number at the start of the payload.  In that
	 * case, `ok` is true despite the damage, and the payload contains only
	 * this number.  For all other damaged records, `ok` is false and the
	 * payload is NULL.
	 */
	int (*record)(void *ctx, const struct record *, uint64_t pos,
	    const struct scan_batch *, bool ok);
	/* Called if batches up to last_sequence are lost, and their content
	 * is unknown.  If state_lost is set, the batches may have contained
	 * hard state. */
	int (*lost_batches)(void *ctx, uint64_t last_sequence, bool state_lost);
	int (*problem)(void *ctx, const struct wal_problem *);
};

struct scan_end {
	size_t segment;	 /* index of the last segment; 0 if there is none */
	uint64_t offset; /* position of the next batch */
	uint64_t sequence;
	uint64_t state;
	uint32_t chain;
	bool last_is_mark;
	uint64_t torn_len; /* length of the torn tail at `offset` */
	/* All data before this offset of the segment is known to be synced. */
	uint64_t synced_end;
	uint64_t batches;
};

struct scan {
	struct disk *disk;
	bool live;   /* a server may be writing */
	bool follow; /* ignore unfinished writes at the end */
	struct segment *segments;
	size_t count, cap;
	/* read buffer, which holds part of one file */
	struct disk_file *file;
	size_t file_segment;
	uint8_t *buf;
	size_t buf_cap, buf_len;
	uint64_t buf_offset;
	/* current position of the scan */
	const struct scan_visitor *visitor;
	void *ctx;
	size_t at; /* index of the segment */
	uint64_t offset;
	uint64_t sequence, state;
	uint32_t chain;
	bool chain_known, last_is_mark;
	uint64_t batches;
	size_t synced_segment; /* segment that synced_end belongs to */
	uint64_t synced_end;
	struct heads heads; /* cache used by evidence.c */
	struct scan_end end;
};

/*
 * List the segments and read their headers.  -ENOENT: the directory wal/ does
 * not exist.
 */
int scan_init(struct scan *, struct disk *, struct errtext *);
void scan_release(struct scan *);
/* Return true if the first segments were deleted or lost. */
bool scan_first_deleted(const struct scan *);
/* Read the whole log.  This function may be called more than once. */
int scan_run(
    struct scan *, const struct scan_visitor *, void *ctx, struct errtext *);
/* Read the data that was written since the last call. */
int scan_more(
    struct scan *, const struct scan_visitor *, void *ctx, struct errtext *);
/*
 * Read bytes [offset, offset + len) of a segment.  The result is valid until
 * the next call, and bytes after the end of the file are 0.  If the disk has
 * eio_is_damage set, unreadable blocks are filled with 0xff; otherwise the call
 * fails with -EIO.
 */
int scan_bytes(
    struct scan *, size_t segment, uint64_t offset, size_t len, uint8_t **);
/* Describe an error of scan_bytes(). */
int scan_read_failed(const struct scan *, int error, struct errtext *);
/* Close the file whose data is in the read buffer. */
void scan_close_file(struct scan *);

#endif
