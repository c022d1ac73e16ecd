/*
 * poll.h - poll raftd, pass the notes (own_keys.h) to their readers, and run
 * the regular work of each subject.
 *
 * The process polls every CLUSTER_POLL_MS only while something changes, or is
 * unfinished.  Otherwise it sleeps: raftd reports new leaders and keys
 * (raftd/host/requests/watch/change_notice.h), and one poll per second asks for
 * the rest, such as the replicas that are in sync.
 */
#ifndef RAFTD_KAFKA_POLL_H
#define RAFTD_KAFKA_POLL_H

#include <stdbool.h>

struct frame;
struct kafka;

/*
 * Start to poll raftd.  The process accepts clients as soon as it knows the ID
 * and the stream groups of its server.
 */
bool poll_open(struct kafka *);
void poll_close(struct kafka *);
/* Handle a notice of raftd, or the end of a connection to it. */
void poll_handle_notice(const struct frame *, void *process);

#endif
