/*
 * own_keys.h - read the replies about the keys of this process in the first
 * group of the cluster.  raftctl/lib/kafka/kafka_keys.h lists the keys.
 */
#ifndef RAFTD_KAFKA_CLUSTER_OWN_KEYS_H
#define RAFTD_KAFKA_CLUSTER_OWN_KEYS_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/kafka/kafka_keys.h"
#include "raftctl/lib/wire/mp.h"

struct client_reply;

/*
 * Return true if a transaction or a conditional write was executed, and set
 * *rev to its revision.
 */
bool own_keys_succeeded(const struct client_reply *, uint64_t *rev);
/*
 * Read the reply of the method `get`.  Return 1 if the key exists, 0 if not, or
 * -EPROTO.
 */
int own_keys_read(
    const struct client_reply *, struct mp_span *value, uint64_t *rev);
/* Return the revision that created the key in such a reply, or 0. */
uint64_t own_keys_created(const struct client_reply *);

#endif
