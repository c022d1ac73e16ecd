/*
 * lab.h - read the state of a lab from the files of raftlab(1).
 *
 * These functions do not change the lab.  Like raftlab, they identify the
 * process of a server by its PID and its start time within one boot of the
 * machine.  An unrelated process that reuses the PID therefore never receives a
 * signal.
 *
 * raftlab(1) documents the files.
 */
#ifndef FAULTS_LAB_LAB_H
#define FAULTS_LAB_LAB_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "raftctl/lib/base/errtext.h"

#define LAB_SERVERS_MAX 31 /* highest ID; IDs are not reused */
#define LAB_MEMBERS_MAX 16 /* highest number of members in a group */

struct lab_server {
	/* peer address; empty if the server uses a Unix socket */
	char host[64];
	/* address for `raftctl -s`; empty: the server was removed */
	char client[256];
	unsigned port;
};

struct lab {
	char dir[PATH_MAX];
	char boot[64];	/* ID of the machine's current boot */
	bool same_boot; /* the lab was started during the current boot */
	unsigned count; /* highest ID; some servers may have been removed */
	struct lab_server server[LAB_SERVERS_MAX + 1]; /* indexed by ID */
	/* prefix for the names of the lab's network namespaces; empty: the lab
	 * has no namespaces */
	char netns[32];
	bool disk; /* each server has its own file system */
	/* hash of `dir`; used in the names of firewall chains and control
	 * groups */
	char run[16];
	bool really; /* allow non-loopback addresses */
};

/*
 * Open a lab.  If `dir` is NULL, use $RAFT_LAB.  -ENOENT: there is no lab;
 * -EBADMSG: its files are invalid.  For a lab with TLS, set RAFT_TLS_CA,
 * RAFT_TLS_CERT and RAFT_TLS_KEY for the programs that this process starts.
 */
int lab_open(struct lab *, const char *dir, struct errtext *);

/*
 * Read the list of servers again, because some may have been added or removed.
 */
int lab_read_again(struct lab *, struct errtext *);
bool lab_has(const struct lab *, unsigned id);
/* Return the number of servers. */
unsigned lab_size(const struct lab *);
#define LAB_ENDPOINTS_MAX (LAB_SERVERS_MAX * 257)
/* Write the client addresses of all servers to `text`, separated by commas. */
void lab_endpoints(const struct lab *, char text[LAB_ENDPOINTS_MAX]);

/*
 * Initialize the struct for a lab that was deleted, so that the caller can
 * remove the lab's firewall rules.  Set lab->count to 0.  Return -ENOENT if the
 * parent of `dir` does not exist.
 */
int lab_open_deleted(struct lab *, const char *dir);

/*
 * Read the state and start time of a process.  -ESRCH: the process does not
 * exist, or is a zombie.
 */
int proc_start(pid_t, char *state, uint64_t *start);
/* Find the process that a pid file names.  -ESRCH: it is not running. */
int proc_from_file(const char *path, pid_t *, uint64_t *start);
/* Find the process of a server.  -ESRCH: it is not running. */
int lab_pid(const struct lab *, unsigned id, pid_t *, uint64_t *start);
bool proc_is(pid_t, uint64_t start);
/* Wait until the process has exited, or return -ETIMEDOUT. */
int proc_wait_gone(pid_t, uint64_t start, unsigned limit_ms);

void sleep_ms(unsigned);

#endif
