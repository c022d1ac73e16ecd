/*
 * kept_connection.c - pass the connection of a shell's line on to the next.
 */
#include "raftctl/cli/kept_connection.h"

#include <stdio.h>
#include <string.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/records/registry.h"

/* After a longer pause, the server may be gone without a notice. */
#define IDLE_NS_MAX UINT64_C(10000000000)

static struct {
	struct client_sync *sync; /* NULL: none */
	const char *endpoints;
	uint64_t timeout_ms, stored_ns;
	bool has_timeout;
	bool may_use_agent; /* also valid while a line has the connection */
	bool is_taken;
	char group[REGISTRY_NAME_MAX + 1];
} kept;

static const char *
group_text(const struct cli *cli)
{
	return cli->group != NULL ? cli->group : "";
}

/* Such a line describes its server, or the time that it needs to connect. */
static bool
needs_own_connection(const struct cli *line)
{
	return line->is_about_server || line->explain;
}

static void
close_connection(struct client_sync *sync)
{
	client_sync_close(sync);
	*cli_link_delay() = (struct link_delay){.is_measured = false};
}

void
kept_connection_close(void)
{
	if (kept.sync != NULL)
		close_connection(kept.sync);
	kept.sync = NULL;
}

void
kept_connection_store(const struct cli *shell, struct cli *line, int status)
{
	struct client_sync *sync = line->sync;

	if (sync == NULL)
		return;
	line->sync = NULL;
	if (!kept.is_taken)
		kept.may_use_agent = line->command->tls == AGENT_TLS;
	kept.is_taken = false;
	/* Status 1 is an answer, such as "no such key". */
	if (status > 1 || line->endpoints != shell->endpoints ||
	    needs_own_connection(line) ||
	    client_pending(client_sync_client(sync)) > 0 ||
	    strlen(group_text(line)) >= sizeof(kept.group)) {
		close_connection(sync);
		return;
	}
	client_sync_reset_lost(sync);
	kept.sync = sync;
	kept.endpoints = line->endpoints;
	kept.timeout_ms = line->timeout_ms;
	kept.has_timeout = line->has_timeout;
	kept.stored_ns = boot_ns();
	(void)snprintf(kept.group, sizeof(kept.group), "%s", group_text(line));
}

static bool
suits(const struct cli *line)
{
	return line->endpoints == kept.endpoints &&
	       strcmp(group_text(line), kept.group) == 0 &&
	       line->timeout_ms == kept.timeout_ms &&
	       line->has_timeout == kept.has_timeout &&
	       !needs_own_connection(line) &&
	       (!kept.may_use_agent || line->command->tls == AGENT_TLS);
}

/* A closed connection can mean that its group or cluster was replaced. */
static bool
is_undisturbed(void)
{
	struct client_notice notice = {};
	const int got = client_sync_next(kept.sync, 0, &notice);

	mp_buf_release(&notice.method);
	mp_buf_release(&notice.params);
	return got == 0;
}

struct client_sync *
kept_connection_take(const struct cli *line)
{
	struct client_sync *sync = kept.sync;

	if (sync == NULL || !suits(line) ||
	    boot_ns() - kept.stored_ns > IDLE_NS_MAX || !is_undisturbed()) {
		kept_connection_close();
		return NULL;
	}
	kept.sync = NULL;
	kept.is_taken = true;
	return sync;
}
