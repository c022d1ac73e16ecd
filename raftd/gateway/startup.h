/*
 * startup.h - start raftd-gateway.
 */
#ifndef RAFTD_GATEWAY_STARTUP_H
#define RAFTD_GATEWAY_STARTUP_H

#include <stdbool.h>

struct gateway;

/* Run the process and return its exit status. */
int gateway_run(void);
/*
 * Initialize only the event loop, for tests.  The caller must first set the
 * struct to zero.  Return false if out of memory.
 */
bool gateway_open(struct gateway *);

#endif
