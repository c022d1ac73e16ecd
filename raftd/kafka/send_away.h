/*
 * send_away.h - make clients leave a server that cannot serve them.
 *
 * kafka_cluster.h decides when a group is lost, and when the server is cut off.
 * New requests then get errors, and Metadata names only other servers.  That is
 * not enough, because librdkafka and kafkajs keep asking a server to which they
 * are connected.  A server that is cut off therefore closes idle connections.
 *
 * A server without a replica of any stream group knows the other servers.  It
 * names them to a client, and closes the connection after any other request.
 */
#ifndef RAFTD_KAFKA_SEND_AWAY_H
#define RAFTD_KAFKA_SEND_AWAY_H

#include <stdbool.h>

struct kafka;
struct request;

/* End waiting fetches, and close connections.  Called regularly. */
void send_clients_away(struct kafka *);
/* Return true if the client must send this request to another server. */
bool send_away_refuses(const struct request *);

#endif
