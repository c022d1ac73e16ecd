/*
 * inserts.h - long pieces of output that stay in their own buffers.
 *
 * Output consists of a struct mp_buf and a struct inserts.  Each insert is sent
 * at a position of that main buffer, so its bytes need no copy.  An insert
 * follows at least one byte: the output is empty if the main buffer is.
 *
 * An insert has one owner, the list that contains it.  A zeroed list is
 * empty.  If memory runs out, the main buffer is marked as failed.
 */
#ifndef RAFTD_GATEWAY_COMMON_INSERTS_H
#define RAFTD_GATEWAY_COMMON_INSERTS_H

#include <sys/uio.h>

#include "raftctl/lib/wire/mp.h"

#define INSERT_LEN_MIN (32u << 10) /* shorter pieces are cheaper to copy */
/* Shared bytes are copied below this length.  Longer ones save memory. */
#define BORROW_LEN_MIN 2048

struct shared_buffer;
struct shared_view;

struct inserts {
	struct insert *first, *last;
	size_t len;	     /* sum of their lengths */
	size_t borrowed_len; /* the part of it that is in shared_bytes */
};

/* Append the bytes of `from` to the output, and leave `from` released. */
void inserts_take(struct inserts *, struct mp_buf *out, struct mp_buf *from);
/* Append bytes of a shared buffer.  An insert adds a reference to it. */
void inserts_share(struct inserts *, struct mp_buf *out, struct shared_buffer *,
    struct mp_span);
/* Do the same for shared bytes.  Without a view, copy them. */
void inserts_borrow(
    struct inserts *, struct mp_buf *out, struct shared_view *, struct mp_span);
/*
 * Move the first `len` bytes of a queue to the end of other output.  The queue
 * has only borrowed inserts, and begins at *sent in its main buffer.
 */
void inserts_pull(struct inserts *, struct mp_buf *out, struct inserts *queue,
    const struct mp_buf *queue_out, size_t *sent, size_t len);
/* Return the length of the inserts before a position of the main buffer. */
size_t inserts_len_before(const struct inserts *, size_t at);
/* Adjust the positions after the main buffer has lost its first bytes. */
void inserts_shift(struct inserts *, size_t len);
/* Copy all inserts into the main buffer, and release them. */
void inserts_flatten(struct inserts *, struct mp_buf *out);
/*
 * Move all inserts to the end of another list.  The caller appends their main
 * buffer to the other one, at position `at`.
 */
void inserts_move(struct inserts *to, struct inserts *from, size_t at);
/*
 * Describe the output after its first `sent` bytes in up to count_max pieces,
 * and return their number.  They are valid until the output changes.
 */
int inserts_gather(const struct inserts *, const struct mp_buf *out,
    size_t sent, struct iovec *, int count_max);
void inserts_release(struct inserts *);

#endif
