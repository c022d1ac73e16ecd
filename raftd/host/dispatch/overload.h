/*
 * overload.h - let requests wait for their turn while a server has more work
 * than it can do.
 *
 * A write is HELD while the window is full (write_window.h).  A read stays
 * READY while the turns of the event loop have no time for it (serve_reads.c).
 * Each kind waits in a fair_queue.  Such a request has not begun, so it can be
 * cancelled.  Without overload, no request enters these queues.
 *
 * Each server holds the writes of its own clients only.  The leader does not
 * hold forwarded writes, because they have passed the follower's window.
 */
#ifndef RAFTD_HOST_DISPATCH_OVERLOAD_H
#define RAFTD_HOST_DISPATCH_OVERLOAD_H

#include "raftd/host/base/base.h"

/* Above this size of a queue, the server stops reading from large users. */
#define OVERLOAD_BYTES_MAX (32u << 20)

/*
 * Return the sender of a read.  Several clients can share a connection of a
 * gateway or a peer, so its reads of one key count as another connection.
 */
struct fair_sender overload_get_reader(
    const struct host *, const struct request *, bool reads_one_key);
/* Add a request to a queue.  Return false after answering with an error. */
bool overload_enqueue(struct host *, struct fair_queue *, struct request *,
    struct fair_sender, uint64_t cost);
/*
 * Return the first READY request that is not in a fair queue, or NULL.
 * Such requests are usually the newest, so a loop from there on is short.
 */
struct request *overload_first_unqueued(struct host *);
/* Make a new command WAITING or HELD. */
void overload_add_write(struct host *, struct request *);
/* Begin the held writes for which the window has room. */
void overload_begin_writes(struct host *);
bool overload_can_begin_write(struct host *);
/* Return the time at which the timeout of a request begins. */
uint64_t overload_get_start(const struct host *, const struct request *);
/* Return a request that waits for its turn, or NULL. */
struct request *overload_find(
    const struct host *, uint64_t client, uint64_t msgid);
/* Answer such a request with an error. */
void overload_refuse(struct host *, struct request *);
/*
 * Drop the requests of a client that wait for their turn.  `may_read` is true
 * if only the input of the client has ended.
 */
void overload_drop_client(struct host *, uint64_t client, bool may_read);
/* Drop a read, and return true, if its client has left since it began. */
bool overload_drop_orphan(struct host *, struct request *);

#endif
