/*
 * use_agent.h - let short commands use the TLS agent, and start the agent.
 *
 * raftctl/agent/address.h explains the agent.  A command works without it, and
 * is then only slower.
 */
#ifndef RAFTCTL_CLI_USE_AGENT_H
#define RAFTCTL_CLI_USE_AGENT_H

#include "raftctl/lib/client/servers/tls_environment.h"

/* Name of the process that guards a command, in ps(1) and for killall(1). */
#define GUARD_NAME "lock-guard"

/* Return the agent, or NULL if the command must run TLS itself. */
const struct tls_agent *agent_get(void);
/* Use no agent, because this form of a short command runs for long. */
void agent_decline(void);

#endif
