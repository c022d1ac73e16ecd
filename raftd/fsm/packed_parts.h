/*
 * packed_parts.h - items that were packed before an image reached them.
 *
 * sessionsave.c writes an image of the sessions while these items continue to
 * change.  If an item changes before the image has reached it, its old content
 * is packed and stored here.  The image uses the stored content when it reaches
 * the item.
 */
#ifndef RAFTD_FSM_PACKED_PARTS_H
#define RAFTD_FSM_PACKED_PARTS_H

#include <bsd/sys/tree.h>

#include "raftctl/lib/wire/mp.h"

struct packed {
	RB_ENTRY(packed) node;
	int kind;
	uint64_t position;
	struct mp_buf bytes;
};
RB_HEAD(packed_tree, packed);

/*
 * Add an empty buffer for the item at this position.  The position must not
 * have a buffer yet.  Return NULL if out of memory.
 */
struct packed *packed_add(struct packed_tree *, int kind, uint64_t position);
/* Return the first buffer in the order of kind and position, or NULL. */
struct packed *packed_first(const struct packed_tree *);
/* Append the bytes of a buffer to b, and remove the buffer. */
void packed_take(struct packed_tree *, struct packed *, struct mp_buf *b);
void packed_release(struct packed_tree *);

#endif
