/*
 * snapshot_view.h - present a snapshot file with another feature level, without
 * writing a second file.
 *
 * The level and the digest are in the header, and in the first and the last
 * bytes of the state.  A view is therefore a new head, followed by the
 * unchanged blocks of the file and by a new tail.  Together they are a valid
 * snapshot (raftsnap(5)) with its own hash.
 *
 * Threads: each view belongs to one thread.
 */
#ifndef RAFTWAL_SNAPSHOT_SNAPSHOT_VIEW_H
#define RAFTWAL_SNAPSHOT_SNAPSHOT_VIEW_H

#include "raftctl/lib/wire/mp.h"
#include "raftwal/snapshot/snapshot.h"

#define SNAP_LABEL_LEN 16

/* The values that differ in a view. */
struct snap_label {
	uint32_t level; /* 0: the snapshot has no view */
	uint8_t digest[16];
	uint8_t first[SNAP_LABEL_LEN], last[SNAP_LABEL_LEN]; /* of the state */
	uint64_t omitted_len; /* bytes before `last` that the view lacks */
};

struct snap_view {
	struct snap_sum source; /* of the file */
	struct snap_label label;
	/* set by snap_view_build() */
	struct snap_sum sum;
	struct mp_buf head, tail;
	uint64_t middle_offset, middle_len; /* in the file */
};

/* Return a view that is not built yet, or NULL if out of memory. */
struct snap_view *snap_view_new(
    const struct snap_sum *source, const struct snap_label *);
void snap_view_free(void *view);
/*
 * Read and verify the whole file.  Return 0 or -errno; -EBADMSG means that the
 * file is damaged, or is not the source.
 */
int snap_view_build(struct snap_view *, struct disk *, const char *path);
/*
 * Return how many bytes of the file a piece of the view contains, and set
 * *file_offset to their position.
 */
size_t snap_view_locate(const struct snap_view *, uint64_t offset, size_t len,
    uint64_t *file_offset);
/* Append that piece to `out`.  `middle` has those bytes of the file. */
void snap_view_put(const struct snap_view *, uint64_t offset, size_t len,
    struct mp_span middle, struct mp_buf *out);

#endif
