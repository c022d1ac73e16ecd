/*
 * time_report.h - the time that a request spent in each step, and on which
 * server.
 *
 * The parts follow one another without gaps.  Their sum is the time since the
 * request arrived at the client's server.  For a write, the report also lists
 * the servers that have stored it so far.  The times of these servers are not
 * part of the sum, because the servers write in parallel.
 *
 * raftrpc(5) describes the form in which clients get these times.  For a
 * forwarded request, the leader reports the times to the follower in the same
 * form.
 *
 * Pure: no clock, no host.
 */
#ifndef RAFTD_HOST_REQUESTS_TIME_REPORT_H
#define RAFTD_HOST_REQUESTS_TIME_REPORT_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"
#include "raftd/host/requests/main_key.h"

enum request_part {
	/* time until the server began to process the request */
	TIME_QUEUEING,
	/* time spent waiting for more writes to join the batch, see gather.h */
	TIME_GATHERING,
	TIME_WAITING, /* wait for the requested event: a lock, a change */
	/* time at the leader, if the leader sent no breakdown */
	TIME_FORWARDING,
	TIME_CONFIRMING, /* a read: the round that confirms the leader */
	/* wait for the leader's sync, if that sync completed the majority */
	TIME_LEADER_SYNC,
	TIME_NETWORK, /* time on the network to a server and back */
	/* wait for the follower whose sync completed the majority */
	TIME_FOLLOWER_SYNC,
	/* wait for a majority, if none was reached or no details are known */
	TIME_MAJORITY,
	TIME_APPLYING,	/* time to apply the entry, and the entries before it */
	TIME_ANSWERING, /* execute a read; send the answer */
	TIME_PARTS
};

#define REQUEST_TIMES_MAX 16
#define REQUEST_STORES_MAX 16 /* one for each member */

struct request_time {
	enum request_part part;
	uint64_t server, ns;
};

/* A server that had the write on disk. */
struct request_store {
	uint64_t server;
	/* time until the leader knew that the write was on disk */
	uint64_t after_ns;
	uint64_t took_ns; /* part of after_ns spent on that server */
	uint64_t sync_ns; /* part of took_ns for writing and syncing */
};

struct request_times {
	uint64_t done_ns; /* end of the last part */
	bool is_slow;	  /* the request was slow and must be logged */
	char method[24];
	struct main_key key; /* only if is_slow */
	unsigned count, stores;
	struct request_time time[REQUEST_TIMES_MAX];
	struct request_store store[REQUEST_STORES_MAX];
};

/* Return the name of a processing phase, for example "leader_sync". */
const char *request_times_name(enum request_part);
/*
 * Add the duration of one processing phase.  Do nothing if there are already
 * REQUEST_TIMES_MAX durations.
 */
void request_times_add(
    struct request_times *, enum request_part, uint64_t server, uint64_t ns);
uint64_t request_times_total_ns(const struct request_times *);

/* Append the times as one MessagePack value. */
void request_times_put(struct mp_buf *, const struct request_times *);
/*
 * Decode a value written by request_times_put().  Return 0, or -EPROTO if the
 * value is invalid.
 */
int request_times_read(struct mp_span, struct request_times *);

#endif
