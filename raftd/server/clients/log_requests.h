/*
 * log_requests.h - write the log lines that name a client and its keys.
 */
#ifndef RAFTD_SERVER_CLIENTS_LOG_REQUESTS_H
#define RAFTD_SERVER_CLIENTS_LOG_REQUESTS_H

#include "raftd/server/clients/connection.h"

/*
 * If a request is a command, log one line for each key or range that it can
 * change, and at least one.  service_flush() waits for all these lines
 * together, before the host executes the requests.
 */
void log_change(struct conn *, const struct frame *);
void log_slow_request(struct conn *, const struct request_times *);

#endif
