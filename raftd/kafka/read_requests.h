/*
 * read_requests.h - read the requests of a connection, start their handlers,
 * and send the responses in order.
 *
 * Requests have a length prefix.  A connection gets the responses in the order
 * of the requests.  The requests of a connection are processed one after the
 * other, because some clients send a commit directly followed by LeaveGroup,
 * and the commit must be processed first.  Only appends are processed
 * concurrently.
 */
#ifndef RAFTD_KAFKA_READ_REQUESTS_H
#define RAFTD_KAFKA_READ_REQUESTS_H

struct conn_protocol;
extern const struct conn_protocol request_protocol;

#endif
