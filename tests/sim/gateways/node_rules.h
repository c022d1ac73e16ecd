/*
 * node_rules.h - the access rules in the processes of a node, in place of
 * raftd/server/spread_policy.c.
 *
 * Each server has its own struct rule_set.  With conf.rules_ms, the real
 * policy.h takes the stored rules from group 1, and passes them to the other
 * processes over links that can be slow.  Otherwise only the file applies.
 * etcd's authentication does not close the other ports, as with auth-exempt *.
 */
#ifndef TESTS_SIM_GATEWAYS_NODE_RULES_H
#define TESTS_SIM_GATEWAYS_NODE_RULES_H

#include "raftd/server/rules/rule_set.h"
#include "tests/sim/gateways/world.h"

/* Return true if the run has access files or stored rules. */
static inline bool
has_access_rules(const struct world *w)
{
	return w->conf.reload_ms != 0 || w->conf.rules_ms != 0;
}

void node_rules_init(struct world *);
void node_rules_free(struct world *);

const struct rule_set *node_rules_get(
    const struct world *, unsigned node, uint32_t group);
/* Return the time at which the rule set of group 1 got this version. */
uint64_t node_rules_began_ns(
    const struct world *, unsigned node, uint64_t version);
/* Replace the access file of a node. */
void node_rules_load_file(struct world *, unsigned node, const char *text);

/* The functions of struct sim_owner. */
void node_rules_started(void *world, struct server *);
void node_rules_after_turn(void *world, struct server *);
/* Forget the state of a process that has ended. */
void node_rules_server_down(struct world *, const struct server *);
void node_rules_process_down(struct world *, unsigned node, enum service);

#endif
