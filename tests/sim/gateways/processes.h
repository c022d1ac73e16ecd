/*
 * processes.h - run raftd-kafka and raftd-gateway on a simulated process_env.
 *
 * A process runs while the server of group 1 on its node does.  After it was
 * killed, it starts again with no state.
 */
#ifndef TESTS_SIM_GATEWAYS_PROCESSES_H
#define TESTS_SIM_GATEWAYS_PROCESSES_H

#include "raftd/gateway_common/process.h"
#include "tests/sim/gateways/links.h"
#include "tests/sim/gateways/node_rules.h"

/* The name of a client that must log in, for process_connect(). */
#define WITHOUT_CERTIFICATE "stranger"

/* Return true if the rights workload has Kafka clients that log in. */
static inline bool
has_kafka_logins(const struct world *w)
{
	return w->conf.rights_clients != 0 && w->conf.users_ms != 0 &&
	       has_access_rules(w);
}

void processes_init(struct world *);
void processes_free(struct world *);

/* Return the running process, or NULL. */
struct process *process_find(struct world *, unsigned node, enum service);
void process_kill(struct world *, unsigned node, enum service);
/* Pass the version of the node's access rules to its processes. */
void processes_reload(struct world *, unsigned node);
/* Return the newest version of the access rules that raftd-kafka knows of. */
uint64_t process_kafka_rules(struct world *, unsigned node);
/* Return the time until which the process handles no event. */
const uint64_t *process_stalled_until(
    struct world *, unsigned node, enum service);
/* Stop the process for a while.  Its clock continues. */
void process_stall(struct world *, unsigned node, enum service, uint64_t ns);
/*
 * Connect a client with the name `who`.  The caller must attach the client end
 * of the link.  Return NULL if the process accepts no clients.
 */
struct link *process_connect(
    struct world *, unsigned node, enum service, const char *who);

#endif
