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

struct limp_state {
	/* The leader's bytes in flight, and its processor time between two
	 * measurements. */
	struct peaks bytes, work;
	uint64_t measured_ns, cpu_ns; /* both clocks at the last measurement */
	uint64_t to, until_ns;	      /* the handover; RAFT_NONE: none */
	uint64_t rest_ns, rest_until_ns; /* length and end of the last rest */
};

struct members_state {
	struct level_raise raise;
	/* when this server became leader; 0: this server does not lead */
	uint64_t leads_ns;

	/* link_probes.c */
	uint64_t probed_ns; /* start of the current interval */
	uint64_t probes;    /* number of ended intervals */

	struct limp_state limp; /* limping_leader.c */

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
