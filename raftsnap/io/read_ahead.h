/*
 * read_ahead.h - request the next pieces of a snapshot before they are needed,
 * so that a download over a slow link does not wait a round trip for each.
 */
#ifndef RAFTSNAP_IO_READ_AHEAD_H
#define RAFTSNAP_IO_READ_AHEAD_H

#include "raftctl/lib/client/client.h"

#define READ_AHEAD_MAX 16 /* pieces; a server sends 256 KiB in each */

struct requested_piece {
	struct client_answer answer;
	bool has_ended;
};

struct read_ahead {
	/* The owner sets these four. */
	struct client_sync *sync;
	const char *hash;
	uint64_t total;
	uint64_t piece_len; /* of the first piece; 0: it has not arrived */

	struct requested_piece piece[READ_AHEAD_MAX]; /* a ring */
	unsigned first, count;
	uint64_t offset;  /* of piece[first] */
	unsigned distant; /* pieces in a row that showed a long link */
};

/*
 * Get the response to `snapshot.read` for this offset.  Wait at most limit_ms.
 * The caller releases the result.
 */
enum wire_status read_ahead_get(struct read_ahead *, uint64_t offset,
    uint32_t limit_ms, struct client_answer *);
/* Discard all requests.  Call this before `sync` is closed. */
void read_ahead_reset(struct read_ahead *);

#endif
