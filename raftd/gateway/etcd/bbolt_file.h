/*
 * bbolt_file.h - write a bbolt file sequentially.  bbolt is the format in which
 * etcd stores its keys.
 *
 * The file consists of buckets.  Each bucket is a list of keys and values,
 * sorted by key.  All sizes must be known before the first byte is written,
 * because the file begins with the positions of the later pages:
 *
 *	page 0, 1	two copies of the meta page, which refers to page 3
 *	page 2		the list of free pages: empty
 *	page 3		the list of buckets
 *	page 4 ...	each bucket: its root, then its leaves; if there is
 *			only one leaf, that leaf is the root
 *
 * Pages have 4096 bytes.  A node (a root or a leaf) takes as many pages as it
 * needs.  Numbers are little-endian.  A root lists all leaves of its bucket,
 * and a bucket can have at most BOLT_LEAVES_MAX leaves.
 *
 * Source: bbolt's db.go, page.go and bucket.go.
 */
#ifndef RAFTD_GATEWAY_ETCD_BBOLT_FILE_H
#define RAFTD_GATEWAY_ETCD_BBOLT_FILE_H

#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"

#define BOLT_KEY_MAX 24
#define BOLT_BUCKETS_MAX 4
#define BOLT_LEAVES_MAX 65535

struct bolt_item {
	uint8_t key[BOLT_KEY_MAX];
	size_t key_len;
	struct mp_span value;
};

struct bolt_bucket {
	const char *name;
	size_t count;
	/* Return the item with this number.  The value of the item must stay
	 * valid until the file is complete. */
	void (*item)(const void *ctx, size_t number, struct bolt_item *);
	const void *ctx;
};

struct bolt;

/*
 * Compute the layout of a file.  The buckets must be sorted by name, and must
 * stay valid until bolt_free().  Return 0, -ENOMEM, or -E2BIG if there are too
 * many leaves.
 */
int bolt_new(const struct bolt_bucket *, unsigned count, struct bolt **);
void bolt_free(struct bolt *);
uint64_t bolt_size(const struct bolt *); /* size of the whole file in bytes */
/*
 * Append the next part of the file.  If the file was already complete, append
 * nothing and return false.
 */
bool bolt_next(struct bolt *, struct mp_buf *);

#endif
