/*
 * kafka_listeners.h - the limits of the named listeners for Kafka clients.
 *
 * raftd opens the listeners, and tells the other servers their names and
 * advertised addresses.  raftd/kafka/cluster/listeners.h describes their use.
 */
#ifndef RAFTCTL_LIB_WIRE_KAFKA_LISTENERS_H
#define RAFTCTL_LIB_WIRE_KAFKA_LISTENERS_H

/* All listeners of a server must fit into its hello message. */
#define KAFKA_LISTENERS_MAX 4
#define KAFKA_LISTENER_NAME_MAX 32 /* includes the NUL */
/* raftd-kafka inherits the listeners in this descriptor and the next ones. */
#define KAFKA_LISTENERS_FD 6

#endif
