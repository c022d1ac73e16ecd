/*
 * tail_state.h - the state that the files of `tail` for stream groups share.
 *
 * Unless a comment says otherwise, a function that returns an int returns a
 * negative number if the command should continue, else the exit status.
 */
#ifndef RAFTCTL_COMMAND_TOPICS_TAIL_TAIL_STATE_H
#define RAFTCTL_COMMAND_TOPICS_TAIL_TAIL_STATE_H

#include "raftctl/command/keys/watch/watch_changes.h"
#include "raftctl/command/topics/tail/found_batch.h"
#include "raftctl/command/topics/tail/offset_origin.h"
#include "raftctl/command/topics/tail/stream_tail.h"

#define RETRY_MS 100 /* pause before a retry */
#define WAIT_MS 500  /* how long a server may wait for new records */

struct part {
	uint64_t number, start, end;
	uint32_t group; /* in the route; 0: the selected group */
	/* Offset after the last readable record.  It is before `end` after a
	 * recovery, and while a transaction is open. */
	uint64_t stable;
	uint64_t read_end; /* `stable` at the last read of records */
	struct offset_gaps gaps;
	uint64_t next;		     /* offset to read next */
	struct offset_origin origin; /* of `next` */
	/* A new reader begins with the records that exist at its first read.
	 * Until then, deletions before this offset are no loss. */
	uint64_t owed_from;
	/* Skip compacted records until one has at least this time. */
	uint64_t from_ms;
	bool is_due;	      /* with -f: it may have unread records */
	bool is_counted_back; /* `next` is from -n, not a stored position */
	bool is_stored;	      /* the stored position has this partition */
	bool is_marked;	      /* this process has stored it, with tail.mark */
	uint64_t stored;      /* the offset in that position */
};

/* The calls of stream.wait in a group. */
struct group_wait {
	enum wait_state { WAIT_NONE, WAIT_OPEN, WAIT_ANSWERED } state;
	uint32_t group;
	struct call *call;    /* if it is open */
	struct mp_buf result; /* empty after an error */
	uint64_t rev;	      /* of the last result */
	bool has_rev;
	bool has_moved; /* the result is from another cluster than `rev` */
	char cluster[CLIENT_CLUSTER_LEN_MAX + 1];
};

struct tail {
	const struct stream_tail_options *options;
	struct cli *cli;
	struct watch watch; /* only runs handlers, and reports losses */
	struct part *part;
	size_t parts, part_cap;
	/* With -p, the lines of the cursor file for other partitions. */
	struct mp_buf other_offsets, other_origins;
	struct mp_buf record;	 /* reused for each printed record */
	struct event_base *base; /* of all connections, or NULL */
	struct group_wait wait[PARTITION_GROUPS_MAX];
	uint64_t routed_ms;    /* last route_refresh(), as mono_ms() */
	uint64_t read_wait_ms; /* option `wait` of the next reads */
	/* The results that were printed, but not stored. */
	size_t unsaved_len, unsaved_records;
	uint64_t from_ms; /* the time in --from */
	uint64_t left;
	char mark[17]; /* tells its positions from those of other processes */
	/* the topic exists, even if the selected partition does not */
	bool exists;
	bool begun;	   /* a server has responded */
	bool has_advanced; /* an offset has changed in this pass */
	bool outage_reported;
	bool has_position; /* a stored position was found */
	/* records were handled since the position was stored */
	bool is_unsaved;
	bool is_discarded; /* the next records were already discarded */
	uint64_t renew_ns; /* in boot_ns(); UINT64_MAX: no stored position */
};

/* ---- tail_parts.c -------------------------------------------------------- */

/*
 * If a failed request should be retried, sleep briefly and return true.  Once a
 * server has responded, `tail` keeps retrying during elections and while there
 * is no quorum.  See cli_should_retry().
 */
bool tail_wait_for_retry(struct tail *t, enum wire_status status);
/* Send a request, and repeat it while no server is available. */
enum wire_status tail_call_with_retries(struct tail *t, const char *method,
    const struct mp_buf *params, unsigned flags, struct client_answer *a);
/* Report the error in an answer.  WIRE_ABSENT sets t->is_discarded instead. */
int tail_check_answer(struct tail *t, const struct client_answer *a);
/* Send a request, release params, and check the answer. */
int tail_call_stream(struct tail *t, const char *method, struct mp_buf *params,
    struct client_answer *a);
int tail_fail_bad_response(struct tail *t);
/* Return the client of the selected group, or NULL.  Its loop is t->base. */
struct client *tail_client(struct tail *t);
/* Run a turn of that loop. */
void tail_run_loop(struct tail *t);
/*
 * Select the group with index i of those that the command reads, and set *group
 * to its value in struct part.  Return false after the last one.
 */
bool tail_select_group_at(struct tail *t, unsigned i, uint32_t *group);
/* Return the partition with this number in a sorted list, or NULL. */
struct part *tail_find_part(struct part *list, size_t count, uint64_t number);
bool tail_is_other_part(const struct tail *t, uint64_t partition);
/* Find the partitions of the topic.  A missing topic has no partitions. */
int tail_find_parts(struct tail *t);

/* ---- tail_calls.c -------------------------------------------------------- */

/* A read that tail_call_parts() sends for each partition that needs it. */
struct part_calls {
	const char *method;
	/* Write the params, or return false to skip the partition. */
	bool (*put_params)(struct tail *, struct part *, struct mp_buf *);
	/* Handle an answer after tail_check_answer().  This may make calls. */
	int (*handle)(
	    struct tail *, struct part *, const struct client_answer *);
	/* Called if the answers are late or have failed; or NULL. */
	int (*pause)(struct tail *);
	bool ignores_errors; /* make one attempt, and do not check its answer */
	bool ends_at_change; /* skip the remaining calls at t->is_discarded */
	size_t window;	     /* private: the number of calls in a batch */
};

int tail_call_parts(struct tail *t, struct part_calls *);

/* ---- tail_wait.c --------------------------------------------------------- */

enum tail_news {
	NEWS_MARKED,   /* the changed partitions are due */
	NEWS_ANYWHERE, /* any partition may have changed, or may be new */
	NEWS_NONE,     /* a server has failed, or cannot wait for a topic */
};

/* Find the changes.  With may_block, wait up to about WAIT_MS for one. */
enum tail_news tail_await_news(struct tail *t, bool may_block);
/* Call this before the groups of the route change, and at the end. */
void tail_end_waits(struct tail *t);

/* ---- tail_position.c ----------------------------------------------------- */

void tail_set_next_offset(struct part *p, uint64_t offset);
/*
 * Read lines of "PARTITION OFFSET" from the file.  A missing file is not an
 * error.
 */
int tail_read_offsets_file(struct tail *t);
int tail_read_reader_offsets(struct tail *t);
int tail_store_offsets(struct tail *t);

/* ---- tail_start.c -------------------------------------------------------- */

void tail_put_batch_query(struct mp_buf *b, const struct tail *t,
    const struct part *p, uint64_t offset);
int tail_find_batch(struct tail *t, const struct part *p, uint64_t offset,
    struct found_batch *found);
int tail_find_first_records(struct tail *t);

/* ---- tail_losses.c ------------------------------------------------------- */

/* Report the unread records before `end` in a topic that was deleted. */
int tail_leave_deleted_part(struct tail *t, const struct part *p, uint64_t end);
/* Correct an offset that is before or after the records of its partition. */
int tail_move_into_range(struct tail *t, struct part *p);
/*
 * Move p->next into the history `now`.  If it is not valid there, start again.
 * With t->is_discarded, the partition has changed, and nothing was done.
 */
int tail_enter_history(
    struct tail *t, struct part *p, const struct offset_origin *now);
/* Check the first offsets, even if their partitions have nothing new. */
int tail_check_origins(struct tail *t);

#endif
