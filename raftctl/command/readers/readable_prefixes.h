/*
 * readable_prefixes.h - ask a group which names this client may read.
 */
#ifndef RAFTCTL_COMMAND_READERS_READABLE_PREFIXES_H
#define RAFTCTL_COMMAND_READERS_READABLE_PREFIXES_H

#include "raftctl/lib/kafka/topic_calls.h"

struct readable_prefixes {
	struct mp_span *prefix; /* none begins with another */
	size_t count;
	struct mp_buf answer; /* holds their bytes */
};

/* Fail as topic_calls.h describes.  Release the result even after an error. */
enum wire_status prefixes_ask(
    struct readable_prefixes *, struct topic_cluster *, struct topic_group *);
void prefixes_release(struct readable_prefixes *);

#endif
