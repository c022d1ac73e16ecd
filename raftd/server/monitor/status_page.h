/*
 * status_page.h - an HTML page that shows the state of this server and its
 * cluster.
 *
 * The page is generated for each request, and the browser reloads it every two
 * seconds.  It has no scripts and loads no other files.
 */
#ifndef RAFTD_SERVER_MONITOR_STATUS_PAGE_H
#define RAFTD_SERVER_MONITOR_STATUS_PAGE_H

#include <stdint.h>

#include "raftctl/lib/wire/mp.h"
#include "raftd/server/monitor/activity.h"

struct page_facts {
	/* results of the methods "status" and "members" */
	struct mp_span status, members;
	uint64_t disk_free, disk_size; /* bytes; 0: unknown */
	uint64_t clients, now_ns;
	const struct activity *activity;
	const char *const *group_problem; /* of the other groups */
	unsigned group_problems;
};

void status_page_put(struct mp_buf *, const struct page_facts *);

#endif
