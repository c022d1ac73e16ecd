/*
 * dials.h - connect to the members of a group, in place of
 * raftd/server/peers.
 *
 * A hello goes to the machine that has the member's address now.  That can be
 * another server, or one of another cluster.
 */
#ifndef TESTS_SIM_ADMIN_MACHINES_DIALS_H
#define TESTS_SIM_ADMIN_MACHINES_DIALS_H

#include "tests/sim/admin/admin.h"

struct dial {
	struct host_member to;
	uint64_t next_ns, backoff_ns;
	unsigned attempts;
};

struct dialer {
	struct server *server;
	struct dial dial[HOST_MEMBERS_MAX];
	unsigned count;
	struct alarm alarm;
};

void dialer_init(struct dialer *, struct server *);
void dialer_reset(struct dialer *);
void dialer_set_members(
    struct dialer *, const struct host_member *, unsigned count);
/* for struct sim_owner */
void dials_link_down_cb(void *admin, struct server *);
/* Return the running node that gets the connections to an address, or -1. */
int dials_find_node(const struct admin *, unsigned address);
/* Return the number in a PEER_ADDRESS. */
unsigned dials_read_address(const char *);

#endif
