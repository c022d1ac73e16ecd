/*
 * write_in_parts.h - multi-record writes that a server may reject as too long.
 *
 * The length limit depends on the --value-max option of the server that gets
 * the request.  If the server rejects the request as too long, the caller sends
 * the records again in smaller parts.
 */
#ifndef RAFTCTL_COMMAND_KEYS_WRITE_IN_PARTS_H
#define RAFTCTL_COMMAND_KEYS_WRITE_IN_PARTS_H

#include "raftctl/cli/cli.h"

/*
 * Write records in the command's session, and do not print errors.  After the
 * error WIRE_TOO_LARGE, no record was stored.  With several records, the caller
 * can then immediately retry with fewer records.
 */
enum wire_status write_records(struct cli *, const char *method,
    const struct mp_buf *params, uint32_t records, struct client_answer *);

#endif
