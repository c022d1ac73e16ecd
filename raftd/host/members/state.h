/*
 * state.h - the feature level, the plan, and what is known about lost data.
 */
#ifndef RAFTD_HOST_MEMBERS_STATE_H
#define RAFTD_HOST_MEMBERS_STATE_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/placement/plan.h"
#include "raftd/host/base/peaks.h"
#include "raftd/host/host.h"

/*
 * The entry that this leader has written to raise the feature level, if any.
 */
struct level_raise {
	uint64_t index, term;
	uint32_t level;
	/* level in the last "event=level" log message */
	uint32_t logged;
};

/* See judge_server.h. */
struct judge_state {
	bool is_on_trial, is_sick;
	uint64_t changes; /* of these two */
	bool was_slowest; /* in the last interval */
	/* The last trial: its start, the last times at which the server led and
	 * at which it was the slow one, and its longest delay. */
	uint64_t began_ns, led_ns, slow_at_ns, tried_ns;
	uint64_t leader; /* at its start */
	uint64_t sick_until_ns;
	uint64_t busy_ns, busy_until_ns; /* see struct probe */
	struct peaks sent, received;	 /* bytes per second */
	struct host_traffic total;	 /* at `counted_ns` */
	uint64_t counted_ns;
};

struct limp_state {
	uint64_t to, until_ns;		 /* the handover; RAFT_NONE: none */
	uint64_t rest_ns, rest_until_ns; /* length and end of the last rest */
};

/* The state at the last report of link_reports.c. */
struct links_sent {
	uint64_t leader, probes;
	uint32_t linked; /* bits of host.peer */
};

struct stray_state {
	/* the leader's first and last report about this replica; 0: none */
	uint64_t first_ns, last_ns;
	uint64_t check_ns; /* of the record and the peers */
	bool has_report;   /* since the last turn */
};

struct members_state {
	struct level_raise raise;
	/* when this server became leader; 0: this server does not lead */
	uint64_t leads_ns;

	/* hello.c: the last server that has asked for this empty server as a
	 * member of its cluster, but that the setting `join` does not list.
	 * The time also counts servers whose names are being resolved. */
	uint64_t asked_by, asked_ns;

	/* link_probes.c */
	uint64_t probed_ns; /* start of the current interval */
	uint64_t probes;    /* number of ended intervals */

	struct links_sent links_sent; /* link_reports.c */

	struct judge_state judge; /* judge_server.c */
	struct limp_state limp;	  /* limping_leader.c */
	struct stray_state stray; /* stray_replica.c */

	/* cluster_plan.c */
	struct plan plan;
	uint64_t plan_rev; /* revision at which it was read */

	/* data_loss.c */
	/* A server is "in doubt" if it may have forgotten a vote or lost
	 * entries that it had acknowledged.  This ID identifies the current
	 * doubt to the core; 0: not in doubt. */
	uint64_t doubt;
	uint64_t doubts; /* doubts since the start */
	/* The server has lost data, and its log still has entries that it wrote
	 * as the only voter. */
	bool wrote_alone;
	/* index and quorum size of the newest configuration that a peer has
	 * reported in a hello message */
	uint64_t hello_config, hello_quorum;
};

#endif
