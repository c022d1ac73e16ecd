/*
 * write_in_parts.h - multi-record writes that a server may reject as too long.
 *
 * The limit depends on --value-max of the server that gets the request.  After
 * such an error, the caller sends the records again in smaller parts.
 */
#ifndef RAFTCTL_COMMAND_WRITE_IN_PARTS_H
#define RAFTCTL_COMMAND_WRITE_IN_PARTS_H

#include "raftctl/cli.h"

/*
 * Write records like cli_write().  `request_id` is allowed only with a single
 * record.  With several records, do not print the error WIRE_TOO_LARGE: no
 * record was stored, and the caller can immediately retry with fewer records.
 */
enum wire_status write_records(struct cli *, const char *method,
    const struct mp_buf *params, uint32_t records, const char *request_id,
    struct client_answer *);

#endif
