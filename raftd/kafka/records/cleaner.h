/*
 * cleaner.h - compact the partitions of the stream groups that this server
 * leads.
 *
 * A stream group decides when a partition needs a run, and applies the result
 * atomically (raftd/fsm/stream/state/streamclean.c).  The cleaner reads the
 * records and writes the survivors (survivors.h).  It cleans one partition at a
 * time, with one call at a time.  After an error, it abandons the run.  The
 * partition is then unchanged, and a later search finds it again.
 */
#ifndef RAFTD_KAFKA_RECORDS_CLEANER_H
#define RAFTD_KAFKA_RECORDS_CLEANER_H

#include "raftd/kafka/cluster/own_calls.h"
#include "raftd/kafka/records/survivors.h"

struct cleaner {
	struct own_call call;
	uint64_t next_ns; /* time of the next search through all groups */
	bool has_cleaned, has_failed; /* results of the current search */
	/* position of the search */
	unsigned at; /* index in the cluster's list of groups */
	uint8_t topic[255];
	size_t topic_len;
	uint64_t partition;
	/* current run */
	uint64_t run, end;
	uint64_t next;	    /* next offset to read */
	uint64_t copy_from; /* offset at which the second pass begins */
	bool is_copying;    /* second pass */
	unsigned failed_reads;
	struct survivors survivors;
	uint64_t pieces;
	/* parameters of stream.rewrite calls, unsent from `sent` on */
	struct mp_buf queue;
	size_t sent;
};

/* Start a search if the cleaner is idle.  Called regularly. */
void cleaner_poll(struct kafka *);
void cleaner_close(struct kafka *);

#endif
