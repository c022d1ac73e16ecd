/*
 * kvserver.h - a single server for tests of clients.
 *
 * It serves the key-value store on a Unix socket, in a child process, without
 * Raft, and with the faults that a test requests.
 */
#ifndef TESTS_UNIT_KVSERVER_H
#define TESTS_UNIT_KVSERVER_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#define KVSERVER_CONNS_MAX 256 /* the server closes further connections */

struct kvserver_faults {
	uint32_t refuse_every; /* return BUSY for each n-th request */
	uint32_t drop_every;   /* close the connection on each n-th */
	uint32_t mute_every;   /* never respond to each n-th */
	uint32_t stale_every;  /* return an old value for each n-th get */
	bool follower;	       /* role in status */
	bool sick;	       /* verdict in hello */
};

struct kvserver {
	char dir[64];
	char path[96];
	pid_t pid;
};

/* Start the server, and return when it listens. */
void kvserver_start(struct kvserver *, const struct kvserver_faults *);
void kvserver_stop(struct kvserver *);

#endif
