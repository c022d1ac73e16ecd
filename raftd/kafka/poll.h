/*
 * poll.h - poll raftd, pass the notes (own_keys.h) to their readers, and run
 * the regular work of each subject.
 */
#ifndef RAFTD_KAFKA_POLL_H
#define RAFTD_KAFKA_POLL_H

#include <stdbool.h>

struct kafka;

/*
 * Start to poll raftd.  The process accepts clients as soon as it knows the ID
 * and the stream groups of its server.
 */
bool poll_open(struct kafka *);
void poll_close(struct kafka *);

#endif
