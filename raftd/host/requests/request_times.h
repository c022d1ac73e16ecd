/*
 * request_times.h - measure where the time of a request went.  time_report.h
 * defines the parts into which the time is split.
 *
 * Each request contains its arrival time, the time when the server began to
 * work on it, and its state.  Two more facts are recorded in tables that all
 * requests share: when each server had entries on disk, and which server's
 * acknowledgement completed the majority.  A follower reports in its
 * acknowledgement how long it took to store the entries.
 *
 * All times come from the clock of the turn, from env.clock, or from jobs.
 */
#ifndef RAFTD_HOST_REQUESTS_REQUEST_TIMES_H
#define RAFTD_HOST_REQUESTS_REQUEST_TIMES_H

#include "raftd/host/base/host_counters.h"
#include "raftd/host/requests/time_report.h"

#define EXPLAIN_STORED_MAX 1024
#define EXPLAIN_COMMITS_MAX 64
#define EXPLAIN_LOGGED_MAX 4 /* slow requests logged per second */
/* Mean times cover the requests of the last 10 to 20 s. */
#define EXPLAIN_RECENT_NS UINT64_C(10000000000)

/*
 * At time at_ns, this server learned that `server` has all entries up to
 * `match` on disk.
 */
struct stored_at {
	uint64_t server, match, at_ns;
	uint64_t took_ns, sync_ns; /* see struct request_store */
};

struct commit_at {
	uint64_t index;
	/* The acknowledgement that completed the majority.  by.server is 0 if
	 * it is unknown, as it is on a follower. */
	struct stored_at by;
};

/* Copy of some counters of host_counters.h, taken at at_ns. */
struct spent_sums {
	uint64_t at_ns, count[CLASS_OTHER], ns[CLASS_OTHER][TIME_PARTS];
};

struct explain {
	struct stored_at stored[EXPLAIN_STORED_MAX]; /* ring buffer */
	uint64_t stored_count;
	struct commit_at commit[EXPLAIN_COMMITS_MAX]; /* ring buffer */
	/* commits that are not fully applied */
	uint64_t commit_first, commit_end;
	/* when the leader began to wait for more writes; 0: not waiting */
	uint64_t gather_ns;
	/* start of the one-second interval that `logged` covers */
	uint64_t second_ns;
	unsigned logged;
	/* slow requests that were not logged since the last logged one */
	uint64_t left_out;
	struct spent_sums older, newer;
	/* While the core handles a completed disk write: the times of that
	 * write.  Otherwise NULL. */
	const struct message_times *times;
	/* While an answer from the leader is being processed: the times in that
	 * answer.  Otherwise NULL. */
	const struct request_times *leader_times;
};

struct host;
struct request;

/*
 * Record that the server begins to work on a request: it proposes or forwards
 * the request, or asks for the read index.
 */
void explain_request_started(const struct host *, struct request *);
/*
 * Record that a server has entries on disk.  Call this before the core gets the
 * event.
 */
void explain_stored(struct host *, const struct stored_at *);
/* Record that the core has committed the entries up to `index`. */
void explain_committed(struct host *, uint64_t index);

/*
 * Store in *s how much time a request spent in each processing phase, and
 * return `s`.  Return NULL if the times are needed neither for the client nor
 * for the slow-request log.  Always update the counters of host_counters.h.
 * Call this immediately before sending the answer.
 */
const struct request_times *explain_answer(struct host *,
    const struct request *, enum request_class, struct request_times *s);
/*
 * Store in *s the times that this server has measured, without those that the
 * leader has reported.  Update no counters.
 */
void explain_own_times(
    struct host *, const struct request *, struct request_times *s);
/* Log a slow request in one line, which ends with the fields in `sender`. */
void explain_log(
    struct host *, const struct request_times *, const char *sender);

/*
 * Return true if requests of this class can spend time in this processing
 * phase.
 */
bool explain_has(enum request_class, enum request_part);
/*
 * Save a copy of the request counters if the latest copy is too old.  Mean
 * times are computed relative to a saved copy.  Call this regularly, so that
 * the mean times cover only recent requests.
 */
void explain_copy_counters(struct host *);
/*
 * Append the mean times of recent requests as one MessagePack value, for the
 * status.
 */
void explain_put_recent(struct host *, struct mp_buf *);

#endif
