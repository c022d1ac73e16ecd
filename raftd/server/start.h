/*
 * start.h - run one raftd server: the host with its sockets, its storage
 * threads, its signals and the event loop.
 */
#ifndef RAFTD_SERVER_START_H
#define RAFTD_SERVER_START_H

#include "raftd/server/conf/conf.h"

/*
 * Serve until the server stops, and return the exit status.  argc and argv are
 * parsed again on SIGHUP.
 */
int server_run(struct conf *, int argc, char **argv);

#endif
