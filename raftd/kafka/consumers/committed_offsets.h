/*
 * committed_offsets.h - committed offsets of consumer groups.
 */
#ifndef RAFTD_KAFKA_CONSUMERS_COMMITTED_OFFSETS_H
#define RAFTD_KAFKA_CONSUMERS_COMMITTED_OFFSETS_H

struct request;

/*
 * Check a client that joins a group without members, and does not own it.  If
 * the group has offsets, the client must be allowed to read one of their
 * topics.  Store the result in r->error.
 */
void offsets_check_topics(struct request *);

#endif
