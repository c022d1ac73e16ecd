/*
 * write_in_parts.h - send the parts of a long write in rounds.
 *
 * The requests of a round share their round trip.  The servers apply each only
 * after the one before it, so the stored parts never have a gap.  The first
 * round has one request.  Later ones grow as long as they are quick.
 *
 * The length limit of a request depends on the --value-max option of the server
 * that gets it.  After the error WIRE_TOO_LARGE, the caller can immediately
 * send the records of that request again in smaller parts.
 */
#ifndef RAFTCTL_COMMAND_KEYS_BULK_WRITE_IN_PARTS_H
#define RAFTCTL_COMMAND_KEYS_BULK_WRITE_IN_PARTS_H

#include "raftctl/cli/cli.h"

#define ROUND_WRITES_MAX 16
#define ROUND_BYTES_MAX ((size_t)2 * 1024 * 1024)

struct round_write {
	const char *method;
	struct mp_buf params;
	struct client_answer answer;
	bool has_ended;
};

/* Initialize it with zeros. */
struct write_round {
	struct round_write write[ROUND_WRITES_MAX];
	size_t bytes_max; /* of the next round, unless it has only one write */
	unsigned count;
	/* Send one write at a time.  This is set if the servers cannot keep the
	 * order.  The caller can set it, too. */
	bool is_serial;
};

/* Return true if a write of about `len` bytes can join the round. */
bool round_has_room(const struct write_round *, size_t len);
/* Add a write, and return the buffer for its params. */
struct mp_buf *round_add(struct write_round *, const char *method);
/*
 * Send the writes in the command's session, and do not print errors.  Return
 * how many of the first writes have an answer, which is at least one.  Only the
 * last of these can be an error.  If that is WIRE_UNKNOWN, the outcome of all
 * further writes is unknown, too.  Otherwise they were not applied, and the
 * caller can add them to the next round.
 */
unsigned round_send(struct cli *, struct write_round *);
/* Release the writes and their answers.  Another round can follow. */
void round_clear(struct write_round *);

/*
 * Return the size for the next round, in any unit.  The last one was allowed to
 * have `allowed`, has had `done`, and has begun at this time of mono_ms().
 */
size_t round_next_size(
    const struct cli *, size_t allowed, size_t done, uint64_t begun_ms);

#endif
