/*
 * kept_connection.h - pass the connection of a shell's line on to the next.
 *
 * The process keeps at most one connection.  A line gets it only if it would
 * have opened an equal one, and if nothing has happened to it.  In any doubt,
 * the line connects as a new process does.
 */
#ifndef RAFTCTL_CLI_KEPT_CONNECTION_H
#define RAFTCTL_CLI_KEPT_CONNECTION_H

#include "raftctl/cli/cli.h"

/*
 * Take over the connection of a line that has ended with this status, and keep
 * or close it.  All lines must use the same memory for their struct cli.
 */
void kept_connection_store(
    const struct cli *shell, struct cli *line, int status);
/* Return the connection if it suits this line.  Otherwise close it. */
struct client_sync *kept_connection_take(const struct cli *line);
void kept_connection_close(void);

#endif
