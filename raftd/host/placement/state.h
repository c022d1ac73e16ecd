/*
 * state.h - the timers of the planner and of the moves.
 */
#ifndef RAFTD_HOST_PLACEMENT_STATE_H
#define RAFTD_HOST_PLACEMENT_STATE_H

#include <stdbool.h>
#include <stdint.h>

struct placement_state {
	/* disk_room.c */
	bool is_promoted; /* a peer has an entry that gives it a vote */
	/* the last report to the peers, and the time of the next one */
	uint64_t told_room, told_ns;
	uint32_t told_links;
	bool told_stopped;

	/* lead_groups.c */
	uint64_t version;     /* see host_notice_version() */
	uint64_t read_ns;     /* last look at the plan */
	uint64_t rev, config; /* revision and configuration at that time */
	uint32_t linked;
	bool is_current, is_trusted;
	bool is_busy; /* some group has a move */
	/* The planner has written a record at this revision of the store, and
	 * waits for the result until written_ns. */
	uint64_t written_rev, written_ns;

	/* carry_moves.c */
	uint64_t next_ns;     /* next look at the record */
	uint64_t seen_config; /* configuration at the last look */
	/* It has reported a change of this revision of the record, and waits
	 * for the result until reported_ns. */
	uint64_t reported_rev, reported_ns;
	uint64_t asked_rev;   /* of the record, at the last request */
	uint64_t failing_ns;  /* since when a step fails, or 0 */
	uint64_t orphan_ns;   /* since when a member may be lost, or 0 */
	uint64_t down_ns;     /* since when a voter may be down, or 0 */
	uint64_t transfer_ns; /* start of the transfer for `lead`, or 0 */
};

#endif
