/*
 * tree.h - records ordered by key: a B+ tree in memory.
 *
 * A node holds up to TREE_FANOUT records in order.  The keys of a node usually
 * begin with the same bytes.  For each record, the node also stores the six
 * bytes of the key that follow these common bytes.  A search inside a node
 * therefore reads one array, and rarely needs to read a record.
 *
 * A binary tree would be slower and larger.  With a million keys, it would need
 * twenty steps per search, nearly all of them cache misses.  It would also need
 * three pointers per key, compared with 12 bytes per key in a leaf of this
 * tree.
 *
 * Invariants (tree_check):
 *  - record[i] of an inner node is the smallest record below child[i].
 *  - The first `skip` bytes of all keys in a node are equal, and prefix[i]
 *    contains the next six bytes of record[i], big-endian, padded with zeros.
 *  - All leaves have the same depth and are linked in order.  Only the root may
 *    be empty.
 *  - A leaf has a bit for each live record, and an inner node stores the number
 *    of live records below each child.  Counting the keys of a range is
 *    therefore as fast as finding a key.
 *  - No record below a node has a mod_rev above the node's `newest`.
 *
 * Ownership: the tree owns its nodes, and the caller owns the records.  Paths
 * and positions are valid until a record is inserted or removed.
 * tree_replace() leaves them valid.
 */
#ifndef RAFTD_FSM_KV_MEMORY_TREE_H
#define RAFTD_FSM_KV_MEMORY_TREE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftd/fsm/kv/memory/key_version.h"

#define TREE_FANOUT 64 /* number of bits in tree_node.live */
/*
 * Maximum depth of a tree.  No tree reaches it, because the depth grows only
 * when a root with TREE_FANOUT children is split.
 */
#define TREE_DEPTH_MAX 16
#define TREE_PREFETCH_MAX 16 /* about the cache misses that a CPU overlaps */

struct tree_node;

struct tree {
	struct tree_node *root; /* NULL before the first insertion */
	/* number of nodes on a path; 1: the root is a leaf */
	unsigned depth;
	uint64_t count;
	uint64_t nodes;
};

/* Position of a key, or the position where it would be inserted. */
struct tree_path {
	struct tree_node *node[TREE_DEPTH_MAX];
	uint16_t at[TREE_DEPTH_MAX];
	bool found;
};

/* A position between two records: tree_next() moves right, tree_prev() left. */
struct tree_pos {
	const struct tree *tree;
	struct tree_node *leaf;
	unsigned at; /* index of the record to the right of the position */
};

void tree_init(struct tree *);
void tree_release(struct tree *);

void tree_find(
    const struct tree *, const uint8_t *key, size_t len, struct tree_path *);
/*
 * Prefetch the nodes and records that tree_find() will read for these keys.
 * The cache misses of all keys overlap.  `count` is at most TREE_PREFETCH_MAX.
 */
void tree_prefetch(
    const struct tree *, const struct mp_span *keys, unsigned count);
/* Return the record at the path of a key that was found. */
struct record *tree_record(const struct tree *, const struct tree_path *);
/*
 * Insert a record at the path of a key that was not found.  Return 0 or
 * -ENOMEM.  After an error, the tree is unchanged.
 */
int tree_insert(struct tree *, struct tree_path *, struct record *);
/* Replace the record at a path by another record with the same key. */
void tree_replace(struct tree *, struct tree_path *, struct record *);
void tree_remove(struct tree *, struct tree_path *);

/*
 * Return the position before the first record whose key is >= `key`.
 */
struct tree_pos tree_seek(const struct tree *, const uint8_t *key, size_t len);
/* Return the position before the record at a path. */
struct tree_pos tree_pos_of(const struct tree *, const struct tree_path *);
/*
 * Set the path to the record before a position that tree_next() has moved.  The
 * path must be valid, or have `found` false.  Within its leaf, this is no
 * search.
 */
void tree_find_passed(const struct tree_pos *, struct tree_path *);
/* Return the position after the last record. */
struct tree_pos tree_end(const struct tree *);
/* Move past one record and return it, or return NULL at the end. */
struct record *tree_next(struct tree_pos *);
struct record *tree_prev(struct tree_pos *);
/*
 * Like tree_next() and tree_prev(), but skip tombstones.  Skipping any number
 * of tombstones takes about as long as finding a key.
 */
struct record *tree_next_live(struct tree_pos *);
struct record *tree_prev_live(struct tree_pos *);
/*
 * Like tree_next(), but skip the nodes that have not changed after revision
 * `rev`.  The result can still be an older record.
 */
struct record *tree_next_newer(struct tree_pos *, uint64_t rev);

/* Return the number of live records whose key is less than `key`. */
uint64_t tree_rank(const struct tree *, const uint8_t *key, size_t len);

/* Compare like memcmp(3); a key sorts after its own prefixes. */
int tree_compare(
    const uint8_t *a, size_t a_len, const uint8_t *b, size_t b_len);
/* Return the length of the common prefix of two keys. */
size_t tree_common_len(struct mp_span a, struct mp_span b);

/* For tests: return true if the invariants hold. */
bool tree_check(const struct tree *);

#endif
