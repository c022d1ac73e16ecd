/*
 * state.h - the feature level, the plan, and what is known about lost data.
 */
#ifndef RAFTD_HOST_MEMBERS_STATE_H
#define RAFTD_HOST_MEMBERS_STATE_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/placement/plan.h"
#include "raftd/host/base/peaks.h"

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
enum verdict { VERDICT_OK, VERDICT_BUSY, VERDICT_SICK };

struct judge_state {
	enum verdict verdict;
	uint64_t sick_until_ns;
	uint64_t changes; /* to or from VERDICT_SICK */
	/* The load of the whole server in each interval: bytes per second, and
	 * thousandths of a processor. */
	struct peaks bytes, millicores;
	/* The totals at the start of the interval; `read_ns` 0: unknown. */
	uint64_t read_ns, received, sent, server_cpu_ns;
	/* The processor time of this process between two measurements. */
	struct peaks work;
	uint64_t measured_ns, cpu_ns; /* both clocks at the last measurement */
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

	/* link_width.c */
	uint64_t test_ns, test_pause_ns; /* next test, and the pause after it */
	uint64_t keep_ns;		 /* the results are valid until then */
	uint64_t tested_until_ns;
	uint64_t millicores; /* see struct probe */

	struct links_sent links_sent; /* link_reports.c */

	struct judge_state judge; /* judge_server.c */
	struct limp_state limp;	  /* limping_leader.c */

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
