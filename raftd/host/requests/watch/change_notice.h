/*
 * change_notice.h - tell the Kafka process of this server that it must poll
 * again.
 *
 * The process asks for the notice with the option `notify` of `status`.  It
 * gets one empty watch event when the leader, the term or the feature level
 * changes.  Group 1 also sends it when a key under REGISTRY_OURS changes.
 *
 * A long poll would wake an idle server for each check of the timeouts.
 */
#ifndef RAFTD_HOST_REQUESTS_WATCH_CHANGE_NOTICE_H
#define RAFTD_HOST_REQUESTS_WATCH_CHANGE_NOTICE_H

#include "raftd/host/base/base.h"

struct change_notice {
	uint64_t client; /* 0: no notice is wanted */
	uint64_t leader, term, level;
	uint64_t rev; /* the keys are unchanged up to this revision */
};

/* Begin a `status` request.  Only a process of this server gets a notice. */
void notice_begin_status(struct host *, struct request *);
/* Send the notice if it is due.  Call this at the end of each turn. */
void notice_turn(struct host *);

#endif
