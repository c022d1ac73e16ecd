/*
 * reserved.h - commands that change the cluster's own records.
 *
 * The registry of groups (raftctl/lib/records/registry.h) and the topics of
 * Kafka (raftd/kafka/cluster/own_keys.h) are stored in the first group, under
 * keys that begin with "raftkit/".  If one of these keys is lost, its group or
 * topic can no longer be reached.
 *
 * Therefore each server checks requests when they arrive.  The check reads only
 * the report of a request.  This means that the check also works if a server
 * with an older release has forwarded the command.
 *
 *	registry	written by `raftctl group`, which packs its keys as
 *			text.  The gateways and all other raftctl commands pack
 *			keys as bytes.  A record must be well-formed, and is
 *			never deleted.
 *	REGISTRY_AUTH	read and written only by the processes of a server.
 *			`raftctl del` can delete this key, and packs it as text.
 *	REGISTRY_ACCESS	changed only by the method access.set.
 *	Kafka topics	also changed by `raftctl topic` and raftsnap, in
 *			transactions with keys that are packed as text.  Each
 *			value must be well-formed.
 *	other keys	written only by the processes of a server.  Clients can
 *			delete them by name if the cluster does not use them,
 *			see registry_is_disposable().
 */
#ifndef RAFTD_FSM_KV_RESERVED_H
#define RAFTD_FSM_KV_RESERVED_H

#include "raftd/fsm/fsm.h"

/* Return the class of senders that may submit a request with this touch. */
enum fsm_writer reserved_writer(const struct fsm_touch *);
/*
 * Return true if this is a valid change of the record or a note of a Kafka
 * topic.  Set *topic as own_keys_find_topic() does.
 */
bool reserved_changes_topic(const struct fsm_touch *, struct mp_span *topic);
/* Return true for the key of a record of replicas, see replica_set.h. */
bool reserved_is_replica_set(struct mp_span key);

#endif
