/*
 * lag_report.h - measure the lag of consumer groups in the partitions of other
 * stream groups than their own, for the metrics of raftd.
 *
 * The process of a stream group cannot reach another group, but this process
 * can call all replicas on its server.  The leader of the partitions reports
 * their lag if it also has a replica of the group with the offsets.  Otherwise
 * each server that has both replicas reports it.
 */
#ifndef RAFTD_KAFKA_CONSUMERS_LAG_REPORT_H
#define RAFTD_KAFKA_CONSUMERS_LAG_REPORT_H

#include "raftctl/lib/wire/mp.h"
#include "raftd/kafka/cluster/own_calls.h"

struct lag_report {
	struct lag_work *work; /* NULL between two surveys */
	struct own_call call;
	struct mp_buf table; /* of the last survey, see lag_table.h */
	uint64_t due_ns;     /* of the next survey */
	bool is_wanted;	     /* raftd serves metrics */
};

/* Begin a survey if one is due.  Call this function regularly. */
void lag_report_poll(struct kafka *);
void lag_report_close(struct lag_report *);

#endif
