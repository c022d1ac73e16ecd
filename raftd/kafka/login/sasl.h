/*
 * sasl.h - let Kafka clients log in with a password.
 *
 * A client chooses a mechanism with SaslHandshake, and then sends its messages
 * with SaslAuthenticate.  After a handshake of version 0, it sends them raw,
 * with only their length.  Only ApiVersions may precede the handshake.
 *
 * A login lasts as long as its connection, which users.h ends if the password
 * changes.  The session therefore has no lifetime, and clients never log in
 * again.  As in Kafka, a second handshake is then an error.
 *
 * The responses and their times are the same for a wrong password and for an
 * unknown user.  Only the log shows the difference.
 */
#ifndef RAFTD_KAFKA_LOGIN_SASL_H
#define RAFTD_KAFKA_LOGIN_SASL_H

#include "raftd/kafka/cluster/kafka_request.h"

#define SASL_AUTHENTICATE_KEY 36
#define SASL_RAW_VERSION (-1)	  /* of a message without a header */
#define SASL_FAILURE_DELAY_MS 100 /* Kafka's default */
/* Limits of a connection until its login is complete. */
#define SASL_REQUEST_LEN_MAX 8192
#define SASL_REQUESTS_MAX 8

/* Return true if the client must log in, or has begun to. */
bool sasl_is_pending(const struct request_queue *);
/* Return true if the next request is a raw message. */
bool sasl_expects_raw(const struct request_queue *);

/* Prepare for a new request.  Return false if the client has sent too many. */
bool sasl_accept_request(struct request *);
/*
 * Return true if the next request of a connection may start now.  Otherwise the
 * connection is closed, or becomes dirty later.
 */
bool sasl_may_start(struct request *);
/* Do the same for sending its response. */
bool sasl_may_respond(struct request *);
void sasl_release(struct request_queue *);

#endif
