/*
 * checkpoint.h - decide when quiet watches need a newer position.
 *
 * A client resumes a watch after the last revision that it has received.  If
 * the watched keys do not change, this revision gets old and leaves the
 * history.  A checkpoint is an event that gives the client a newer revision in
 * time.  Checkpoints are rare, because each one goes to many watchers.
 */
#ifndef RAFTD_HOST_REQUESTS_CHECKPOINT_H
#define RAFTD_HOST_REQUESTS_CHECKPOINT_H

#include <stdbool.h>
#include <stdint.h>

struct host;

/* The state of the server at the last checkpoint. */
struct checkpoint {
	uint64_t rev;
	uint64_t weight;	 /* see fsm_watch_ops.weight */
	uint64_t snapshot_index; /* of the last snapshot that began */
};

/* If a new checkpoint is due, store the current state and return true. */
bool checkpoint_advance(struct checkpoint *, const struct host *);

#endif
