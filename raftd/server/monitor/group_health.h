/*
 * group_health.h - the health of the other groups on this server.
 *
 * Each group process reports its problems to the first process, at least once a
 * second.  The pages of the first process therefore cover all groups, and never
 * wait for one that hangs.
 *
 * Threads: the event thread.
 */
#ifndef RAFTD_SERVER_MONITOR_GROUP_HEALTH_H
#define RAFTD_SERVER_MONITOR_GROUP_HEALTH_H

#include "raftctl/lib/records/registry.h"
#include "raftd/host/report/health.h"

/* The data of FDPASS_HEALTH. */
struct health_report {
	unsigned kinds; /* enum health_kind of all problems; 0: none */
	char problem[TABLE_TEXT_MAX]; /* the first one */
};

/* A replica that this server has, or should have. */
struct group_health {
	char name[REGISTRY_NAME_MAX + 1]; /* of the group, or its number */
	bool is_up;			  /* its process runs and responds */
	struct health_report report;
};

/* The state of a group process.  It must be zero at first. */
struct health_sender {
	struct health_report sent;
	uint64_t next_ns;
};

/* Report to the first process.  Call this in each turn; return a deadline. */
uint64_t group_health_send(
    struct health_sender *, const struct host *, int channel, uint64_t now_ns);

#endif
