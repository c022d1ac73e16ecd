/*
 * handle_request.h - handle the requests of a client.
 */
#ifndef RAFTD_SERVER_CLIENTS_HANDLE_REQUEST_H
#define RAFTD_SERVER_CLIENTS_HANDLE_REQUEST_H

#include <stdint.h>

#include "raftd/server/clients/connections/connection.h"

/* Find the name of a new client, and apply the blocks before it is read. */
void conn_admit(struct conn *);
/*
 * Handle the complete messages in the buffer, until the connection is paused.
 */
void conn_read_frames(struct conn *);
/* Return the message ID of the incomplete request in the buffer, or 0. */
uint64_t conn_get_partial_msgid(const struct frame_reader *);
/* Handle the host's answer to the lookup of the group `wanted_group`. */
void conn_handle_lookup_answer(struct conn *, const struct host_reply *);
/* Log an error if it is DENIED and the server has access rules. */
void conn_log_denial(
    struct conn *, struct mp_span method, const struct wire_error *);
/* Check an open read against the current rules, see host_review_reads(). */
host_review_cb conn_may_continue;
/* Return true if a request may wait longer for unknown access rules. */
bool conn_may_await_rules(const struct conn *);

#endif
