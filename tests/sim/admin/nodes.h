/*
 * nodes.h - machines, their volumes and their cables.
 *
 * This file also stands in for systemd.  A node that was retired can become
 * another machine, with a new ID.
 */
#ifndef TESTS_SIM_ADMIN_NODES_H
#define TESTS_SIM_ADMIN_NODES_H

#include "tests/sim/admin/admin.h"

void nodes_start(struct admin *);
/* for struct sim_owner */
void nodes_configure_cb(
    void *admin, const struct server *, struct host_options *);

/* Set up an empty machine, which is off and in no set of nodes. */
unsigned node_set_up(
    struct admin *, unsigned cluster, uint64_t id, unsigned address);
void node_switch_on(struct admin *, unsigned node);
void node_switch_off(struct admin *, unsigned node, bool power);
void node_crash(struct admin *, unsigned node, bool power);
/* Switch a node off, and destroy its data. */
void node_retire(struct admin *, unsigned node);
/* Do the same, or make it the former server, which keeps its data. */
void node_give_up(struct admin *, unsigned node, struct prng *);
/* Empty the volume of a node that is off. */
void node_empty(struct admin *, unsigned node);
/* Note that the cluster can no longer count on the data of this node. */
void node_note_loss(struct admin *, unsigned node);
/* Return true if a process has exited because of its data. */
bool node_is_halted(const struct admin *, unsigned node);
/* Cut or repair the cables between one node and others. */
void nodes_set_cut(struct admin *, unsigned node, uint32_t others, bool is_cut);
/* Isolate a node, or end that. */
void node_set_cut(struct admin *, unsigned node, bool is_cut);

/* Return the path of a group's directory, in a static buffer. */
const char *node_directory(const char *top, uint64_t server, uint32_t number);
/* Copy the data of a node to its folder below `top`, or back if it is off. */
void node_export(struct admin *, unsigned node, const char *top);
void node_import(struct admin *, unsigned node, const char *top);

/* Return a random node of a set that is not empty. */
unsigned node_choose(struct prng *, uint32_t set);
/* Return `count` random nodes of a set that has at least that many. */
uint32_t nodes_choose(struct prng *, uint32_t from, unsigned count);

#endif
