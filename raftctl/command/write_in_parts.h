/*
 * write_in_parts.h - multi-record writes that a server may reject as too long.
 *
 * The length limit depends on the --value-max option of the server that gets
 * the request.  If the server rejects the request as too long, the caller sends
 * the records again in smaller parts.
 */
#ifndef RAFTCTL_COMMAND_WRITE_IN_PARTS_H
#define RAFTCTL_COMMAND_WRITE_IN_PARTS_H

#include "raftctl/cli.h"

/*
 * Write records like cli_write().  `request_id` is allowed only with a single
 * record.  With several records, return the error WIRE_TOO_LARGE without
 * printing it, because the caller can immediately retry with fewer records.  No
 * record was stored in that case.
 */
enum wire_status write_records(struct cli *, const char *method,
    const struct mp_buf *params, uint32_t records, const char *request_id,
    struct client_answer *);

#endif
