/*
 * link_advice.h - what an operator can do about a failed connection between two
 * servers.
 */
#ifndef RAFTD_SERVER_PEERS_LINK_ADVICE_H
#define RAFTD_SERVER_PEERS_LINK_ADVICE_H

#include <stdbool.h>

#define LINK_CAUSE_MAX 288 /* size of a cause, including the NUL */

/* Causes of failed links, in addition to system and TLS errors. */
#define LINK_NO_CONNECTION "timeout: no response to the connection attempt"
#define LINK_NO_HELLO "timeout: connected, but no response to the handshake"
#define LINK_CLOSED "closed by peer"
#define LINK_CLIENT_PORT "this is an address for clients, not for other servers"
/* NOTE: raftctl reads the ID after this text, see old_errors.c. */
#define LINK_OTHER_ID "this address belongs to server "

/* Facts about a failed attempt that narrow down its cause. */
enum link_fact {
	LINK_PEER_RUNS = 1,	/* the member sends to this server */
	LINK_NAME_LOOPBACK = 2, /* its host name has a loopback address */
	LINK_OTHER_GROUP = 4,	/* the link belongs to a group other than 1 */
};

/*
 * Return advice for a cause, or NULL for an unknown cause.  `facts` is a set
 * of enum link_fact.
 */
const char *link_advice(const char *cause, unsigned facts);

/*
 * Return the cause of a failed handshake, given the first two bytes that the
 * other side has sent instead of a message.  `is_inbound` is true if the other
 * side has opened the connection.
 */
const char *link_identify_protocol(const char start[2], bool is_inbound);

#endif
