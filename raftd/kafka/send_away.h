/*
 * send_away.h - make clients leave a server that has lost its majority.
 *
 * kafka_cluster.h decides when a group is lost, and when the server is cut off.
 * New requests then get errors, and Metadata names only other servers.  That is
 * not enough, because librdkafka and kafkajs keep asking a server to which they
 * are connected.  A server that is cut off therefore closes idle connections.
 */
#ifndef RAFTD_KAFKA_SEND_AWAY_H
#define RAFTD_KAFKA_SEND_AWAY_H

struct kafka;

/* End waiting fetches, and close connections.  Called regularly. */
void send_clients_away(struct kafka *);

#endif
