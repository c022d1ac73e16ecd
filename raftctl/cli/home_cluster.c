/*
 * home_cluster.c - keep a command and its children in one cluster.
 */
#include "raftctl/cli/home_cluster.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

/* "ID=ENDPOINTS", or "ID~ENDPOINTS" if the child may follow a replacement */
#define VARIABLE "RAFT_PARENT_CLUSTER"

static struct client_home home;
static bool children_may_move;
/* the shell's endpoints, and their ID in memory that its lines share */
static const char *shell_endpoints;
static char *shell_id;
static const char *shell_variable; /* as the shell has inherited it, or NULL */

static void
export_id(const char *id, bool may_move)
{
	char *text;

	if (asprintf(
		&text, "%s%c%s", id, may_move ? '~' : '=', home.endpoints) < 0)
		return;
	(void)setenv(VARIABLE, text, 1);
	free(text);
}

static void
id_cb(void)
{
	export_id(home.id, children_may_move);
	if (shell_endpoints != NULL &&
	    (!home.has_moved || shell_id[0] == '\0') &&
	    strcmp(shell_endpoints, home.endpoints) == 0)
		memcpy(shell_id, home.id, sizeof(home.id));
}

struct client_home *
home_get(void)
{
	return &home;
}

void
home_select(const char *endpoints)
{
	const char *text = getenv(VARIABLE);
	const size_t len = text == NULL ? 0 : strcspn(text, "=~");

	home = (struct client_home){.endpoints = endpoints,
	    .is_needed = home.is_needed,
	    .id_cb = id_cb};
	if (endpoints == NULL || len == 0 || len >= sizeof(home.id) ||
	    text[len] == '\0' || strcmp(text + len + 1, endpoints) != 0)
		return;
	memcpy(home.id, text, len);
	home.may_move = text[len] == '~';
}

void
home_require(void)
{
	home.is_needed = true;
}

void
home_require_movable(void)
{
	home.is_needed = children_may_move = true;
}

int
home_open_shell(void)
{
	shell_id = mmap(NULL, sizeof(home.id), PROT_READ | PROT_WRITE,
	    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (shell_id == MAP_FAILED)
		return -errno;
	shell_endpoints = home.endpoints;
	shell_variable = getenv(VARIABLE);
	return 0;
}

void
home_begin_line(void)
{
	/* Undo what a previous line in this process has selected. */
	home.endpoints = shell_endpoints;
	if (shell_id[0] != '\0')
		export_id(shell_id, false);
	else if (shell_variable != NULL)
		(void)setenv(VARIABLE, shell_variable, 1);
	else
		(void)unsetenv(VARIABLE);
	home_select(shell_endpoints);
	home_require();
}
