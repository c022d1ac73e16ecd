/*
 * await_snapshot.h - request a snapshot, and wait as long as it advances.
 *
 * The time for a snapshot grows with the store, so no fixed limit fits.  While
 * the request is pending, the client polls the status of the same server.
 */
#ifndef RAFTCTL_LIB_CLIENT_TASKS_AWAIT_SNAPSHOT_H
#define RAFTCTL_LIB_CLIENT_TASKS_AWAIT_SNAPSHOT_H

#include <signal.h>

#include "raftctl/lib/client/client.h"

struct snapshot_call {
	const char *method; /* "snapshot" or "compact" */
	struct mp_span params;
	uint32_t idle_ms; /* give up after this time without progress */
	/* gets the bytes that were written since its previous call */
	void (*progress_cb)(uint64_t bytes);
	const volatile sig_atomic_t *stop; /* give up if not 0; can be NULL */
};

/*
 * Make the call like client_sync_call().  Return WIRE_TIMEOUT if the server
 * responds, but the snapshot does not advance.
 */
enum wire_status await_snapshot(
    struct client_sync *, const struct snapshot_call *, struct client_answer *);

#endif
