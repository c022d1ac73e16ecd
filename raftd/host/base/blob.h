/*
 * blob.h - reference-counted bytes.
 *
 * An entry is encoded once.  The log, the peers and the cache of recent entries
 * share its bytes.
 *
 * Only the event thread adds and drops references.  That thread holds
 * references to the bytes of a job until the storage thread has completed the
 * job.  While a blob is shared, its first `len` bytes do not change, but the
 * code that fills the blob may still append to it.
 */
#ifndef RAFTD_HOST_BASE_BLOB_H
#define RAFTD_HOST_BASE_BLOB_H

#include <stddef.h>
#include <stdint.h>

struct shared_buffer;

struct blob {
	uint32_t refs;
	size_t len, cap;
	uint8_t *data;
	void *adopted; /* see blob_adopt(); NULL: the bytes follow the struct */
	struct shared_buffer *shared; /* see blob_share() */
};

/* Return a blob with one reference, or NULL if out of memory. */
struct blob *blob_new(size_t cap);
/*
 * Return a full blob that takes ownership of `data`, which is from malloc().
 * If out of memory, return NULL; the caller then keeps `data`.
 */
struct blob *blob_adopt(uint8_t *data, size_t len);
/*
 * Return an empty blob that uses `cap` bytes of a shared buffer, and takes
 * ownership of the reference.  If out of memory, return NULL and drop it.
 */
struct blob *blob_share(struct shared_buffer *, size_t cap);
struct blob *blob_ref(struct blob *);
void blob_unref(struct blob *); /* accepts NULL */
/*
 * Enlarge an unused blob (one reference, len 0) to `cap` bytes.  Return its new
 * address.  If out of memory, return NULL and leave the old blob valid.
 */
struct blob *blob_widen(struct blob *, size_t cap);

/*
 * A piece of an outgoing message.  If `blob` is NULL, the function that
 * receives the piece copies the bytes before it returns.  Otherwise the
 * function takes its own reference to the blob, and drops this reference when
 * it no longer needs the bytes.
 */
struct piece {
	struct blob *blob;
	const void *p;
	size_t len;
};

#endif
