/*
 * write_in_parts.c - multi-record writes that a server may reject as too long.
 */
#include "raftctl/command/keys/write_in_parts.h"

/*
 * Open a new connection after a server has rejected a message as too long.  The
 * server ignores all later messages on the old connection, and closes it.  If a
 * write were sent on the old connection, its outcome would be unknown.
 * Therefore, send a read request first.  When that request gets no response,
 * the client opens a new connection to retry it.
 */
static void
replace_connection(struct cli *cli)
{
	struct client_answer answer;

	(void)cli_try_call(
	    cli, "status", NULL, CLIENT_READ, UINT32_MAX, &answer);
	mp_buf_release(&answer.result);
}

enum wire_status
write_records(struct cli *cli, const char *method, const struct mp_buf *params,
    uint32_t records, struct client_answer *answer)
{
	enum wire_status st = cli_try_call(
	    cli, method, params, CLIENT_SESSION, UINT32_MAX, answer);

	if (st == WIRE_TOO_LARGE && records > 1)
		replace_connection(cli);
	return st;
}
