/*
 * log_requests.h - write the log lines that name a client.
 */
#ifndef RAFTD_SERVER_CLIENTS_LOG_REQUESTS_H
#define RAFTD_SERVER_CLIENTS_LOG_REQUESTS_H

#include "raftd/server/clients/connections/connection.h"

#define LOG_SENDER_MAX 400

/* Write the fields `who` and `from`. */
void log_name_sender(const struct conn *, char sender[LOG_SENDER_MAX]);
void log_slow_request(struct conn *, const struct request_times *);

#endif
