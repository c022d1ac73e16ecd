/*
 * state.h - the reaction to a full, slow or damaged disk.
 */
#ifndef RAFTD_HOST_DISK_STATE_H
#define RAFTD_HOST_DISK_STATE_H

#include <stdbool.h>
#include <stdint.h>

/* State of disk_pressure.c. */
struct disk_pressure {
	uint64_t write_ns; /* duration of the last finished write */
	bool retrying;	   /* a job is checking for free space */
	bool is_stalled;
	bool is_low;	    /* the disk is nearly full, see health.c */
	uint64_t check_ns;  /* time of the next check for space */
	uint64_t report_ns; /* time of the next report to the peers */
	/* earliest time of the next transfer of leadership */
	uint64_t handover_ns;
	/* The disk may have kept new entries from this follower since
	 * blocked_ns (0: it has not), at this applied index. */
	uint64_t blocked_ns, blocked_index;
};

/* State of repair_online.c. */
struct online_repair {
	bool rolled;
	/* the new snapshot must contain the entries up to this index */
	uint64_t snapshot_min;
	uint64_t next_ns;
	bool is_searching;  /* a job looks for deleted files */
	uint64_t search_ns; /* time of the next search */
	/* number of scrubs, and of the problems that they found */
	uint64_t scrubs, problems;
};

struct disk_state {
	struct disk_pressure pressure;
	struct online_repair repair;
	/* first index of the log when cut_when_full() last copied a START
	 * record */
	uint64_t copied_cut;
	bool store_warned; /* store_limit.c has logged its warning */
	/* time of the next message "store"; 0: the limit has never changed */
	uint64_t store_report_ns;
	/* when the store was last full; 0: the log says that it is not full */
	uint64_t store_full_ns;
};

#endif
