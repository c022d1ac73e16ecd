/*
 * sockets.h - the servers' end of the connections of a program.
 *
 * A connection is a pair of real sockets, so that the program can use the real
 * client library.  Its requests continue on a link of raftd_service.h.  No
 * other address can be reached.
 */
#ifndef TESTS_SIM_ADMIN_SOCKETS_H
#define TESTS_SIM_ADMIN_SOCKETS_H

#include "tests/sim/admin/admin.h"

#define SOCKET_PATH "/simulated/%u" /* with node.address */

struct sockets {
	LIST_HEAD(, socket_end) ends;
	uint64_t requests_left; /* until the program is killed; 0: never */
	bool is_killed;		/* all further connections fail */
};

/* Connect the socket `fd` to the node with this path.  Return 0 or -errno. */
int sockets_connect(struct sockets *, struct admin *, int fd, const char *path);
/* Read what the program has written.  A response wakes the administrator. */
void sockets_read(struct sockets *);
void sockets_close(struct sockets *);

#endif
