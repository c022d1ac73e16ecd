/*
 * listeners.h - give each client the addresses of its listener.
 *
 * A server has the main listener of --kafka, and can have named ones.  A client
 * that came through a named listener gets the addresses that the servers
 * advertise for this name.  For that client, a server without the name is not a
 * broker.  It still leads its stream groups, as in Kafka.
 *
 * The addresses come from the leader of the first group.
 */
#ifndef RAFTD_KAFKA_CLUSTER_LISTENERS_H
#define RAFTD_KAFKA_CLUSTER_LISTENERS_H

#include "raftctl/lib/wire/kafka_listeners.h"
#include "raftd/kafka/cluster/kafka_cluster.h"

/* The addresses of a server, in the order of this server's names. */
struct named_addresses {
	uint64_t id;
	struct broker_address address[KAFKA_LISTENERS_MAX];
};

struct listeners {
	char name[KAFKA_LISTENERS_MAX][KAFKA_LISTENER_NAME_MAX];
	unsigned count;
	struct named_addresses server[CLUSTER_BROKERS_MAX];
	unsigned servers;
};

/* Read the names from raftd's settings.  Return false if they are invalid. */
bool listeners_read_names(struct listeners *, const struct mp_map *settings);
/* Read the addresses from the result of the method `members`. */
void listeners_read_members(struct kafka *, struct mp_span members);

/* Return a broker's address for this client, or NULL if there is none. */
const struct broker_address *listeners_address(
    const struct request *, const struct broker *);
/* Return true if the broker is usable, and has an address for this client. */
bool listeners_include(const struct request *, const struct broker *);
/* Like cluster_controller(), but return a node that this client can reach. */
int32_t listeners_controller(const struct request *);

#endif
