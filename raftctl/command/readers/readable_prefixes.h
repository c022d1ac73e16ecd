/*
 * readable_prefixes.h - ask a group which names this client may read.
 *
 * Servers log each denied request as a warning, so a command asks before it
 * sends a request that it can do without.
 */
#ifndef RAFTCTL_COMMAND_READERS_READABLE_PREFIXES_H
#define RAFTCTL_COMMAND_READERS_READABLE_PREFIXES_H

#include "raftctl/lib/client/client.h"

struct readable_prefixes {
	struct mp_span *prefix; /* none begins with another */
	size_t count;
	struct mp_buf answer; /* holds their bytes */
};

enum prefix_scope { PREFIXES_IN_GROUP, PREFIXES_IN_ALL_GROUPS };

/*
 * Ask with the flags and the time limit of client_sync_call().  A server of
 * version 1.16 causes WIRE_METHOD.  Release the result even after an error.
 */
enum wire_status prefixes_ask(struct readable_prefixes *, enum prefix_scope,
    struct client_sync *, unsigned flags, uint32_t timeout_ms,
    struct wire_error *);
/* Return true if a prefix covers the topic's name, followed by `next`. */
bool prefixes_cover(
    const struct readable_prefixes *, struct mp_span topic, char next);
void prefixes_release(struct readable_prefixes *);

#endif
