/*
 * nodes.h - machines, and the processes of the groups on them.
 *
 * This file stands in for systemd and for raftd/server/children.  The process
 * of the stream group runs only while that of group 1 does.  A node creates a
 * replica when a member dials it, and deletes a replica that was removed.
 */
#ifndef TESTS_SIM_ADMIN_NODES_H
#define TESTS_SIM_ADMIN_NODES_H

#include "tests/sim/admin/admin.h"

void nodes_start(struct admin *);
/* for struct sim_owner */
void nodes_server_down_cb(void *admin, const struct server *);
void nodes_configure_cb(
    void *admin, const struct server *, struct host_options *);

void node_switch_on(struct admin *, unsigned node);
void node_switch_off(struct admin *, unsigned node, bool power);
/* Switch a node off, and never on again. */
void node_retire(struct admin *, unsigned node);
/* Empty the directory of a group, which must not be running. */
void node_empty(struct admin *, unsigned node, uint32_t group);
bool node_has_replica(const struct admin *, unsigned node);
/* Return true if a process has exited because of its data. */
bool node_is_halted(const struct admin *, unsigned node);
void node_set_cut(struct admin *, unsigned node, bool is_cut);

/* Return the path of a group's directory, in a static buffer. */
const char *node_directory(const char *top, unsigned node, uint32_t group);
/* Copy the data of a stopped node to its directory below `top`, or back. */
void node_export(struct admin *, unsigned node, const char *top);
void node_import(struct admin *, unsigned node, const char *top);

/* Return the node of a member, or -1 if the node has lost this member. */
int node_of_member(const struct admin *, uint32_t group, uint64_t id);
/* Return a random node of a set that is not empty. */
unsigned node_choose(struct prng *, uint32_t set);
/* Return `count` random nodes of a set that has at least that many. */
uint32_t nodes_choose(struct prng *, uint32_t from, int count);

#endif
