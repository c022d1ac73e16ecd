/*
 * state.h - the progress of batches, forwarded requests and reads.
 */
#ifndef RAFTD_HOST_DISPATCH_STATE_H
#define RAFTD_HOST_DISPATCH_STATE_H

#include <stdbool.h>
#include <stdint.h>

#include "raftd/host/dispatch/gather.h"

#define READ_TIMES_MAX 4096 /* more connections replace each other's times */

/* The durations of a connection's last reads; 0: unknown. */
struct read_times {
	uint64_t sender;
	uint32_t last_ns, previous_ns;
};

struct dispatch_state {
	/* arrival of the first input since the last turn; 0: no input */
	uint64_t input_ns;
	struct gather gather;
	bool is_gathering; /* the leader waits for more writes, see gather.h */
	/* ID of the leader at the last check of the forwarded requests */
	uint64_t last_leader;
	/* The applied state contains every entry that was committed before the
	 * time fresh_ns; 0: unknown. */
	uint64_t fresh_ns;
	uint64_t warned_len; /* see limits_warn_of_appends() */
	uint64_t polls_rev;  /* revision up to which long polls were checked */
	uint64_t wait_changes;	 /* at the last check of waits for locks */
	uint64_t supply_changes; /* at the last check of parked commands */
	uint64_t removal_term;	 /* in which this server proposed the removal */
	uint64_t unfinished_read; /* ID of the read that continues first */
	/* for scans, and for reads of one key */
	struct read_times read_times[READ_TIMES_MAX][2];
};

#endif
