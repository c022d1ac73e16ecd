/*
 * watch_internal.h - the state of the watches of etcd clients.
 *
 * A call of Watch is a stream with any number of watches.  For each of them,
 * the gateway starts a watch in raftd.  Many watches share one connection to
 * raftd; such a connection is called a feed.  Each watch stores the last
 * revision whose events were all sent to its client.  After an interruption,
 * the watch resumes from this revision.  The client therefore does not notice
 * if the connection to raftd broke, or if the client itself was too slow.
 *
 * The watches of a stream can be in several feeds, and raftd's replies can
 * arrive in any order.  Therefore all responses pass through watch_responses.c,
 * which orders them:
 *
 *  - Each request to create or cancel a watch takes a place in the queue
 *    `answers`.  The calls to raftd overlap, but the answers leave in order.
 *  - A watch sends nothing before its answer.  If an event arrives earlier, the
 *    watch restarts after the answer.
 *  - Progress is never below a revision that the stream has reported.  If a
 *    feed has overtaken the others, newer events wait in `held` while the
 *    gateway asks all feeds again.
 *
 *	etcd_watch.c		requests that create and cancel watches
 *	watch_feed.c		watches in raftd, and their events
 *	watch_responses.c	responses to the client
 *	watch_progress.c	progress requests
 */
#ifndef RAFTD_GATEWAY_WATCH_WATCH_INTERNAL_H
#define RAFTD_GATEWAY_WATCH_WATCH_INTERNAL_H

#include <bsd/sys/tree.h>
#include <sys/queue.h>

#include "raftd/gateway/grpc/rpc.h"
#include "raftd/gateway/watch/etcd_watch.h"
#include "raftd/gateway_common/upstream.h"

#define FEED_SLOTS 1024
/* Least time from events to an empty list, see watch_send_checkpoint(). */
#define WATCH_QUIET_NS (5000 * TIMER_MS)

struct upstream;
struct stream;

/* The answer to a request that creates or cancels a watch. */
struct answer {
	struct watch *watch; /* the watch to be announced, or NULL */
	struct mp_buf message;
	bool is_ready;
	STAILQ_ENTRY(answer) link;
};

struct watch {
	/* NULL: the watch has ended, but raftd or a call still refers to it */
	struct stream *stream;
	struct feed *feed;
	int64_t id;
	uint64_t remote;   /* ID of raftd's watch; 0: none at the moment */
	uint64_t sent_rev; /* the client has all events up to this revision */
	bool has_sent_rev; /* false: the client wants only new events */
	/* revision of the last events or progress that the client received */
	uint64_t reported_rev;
	uint64_t quiet_ns;	  /* WATCH_QUIET_NS after the last events */
	struct timer *checkpoint; /* waits for quiet_ns; may be NULL */
	uint64_t progress_ms;	  /* interval of the current watch in raftd */
	bool had_events;	  /* events were sent in the current interval */
	struct mp_span key, end;  /* range of keys; both point into `text` */
	size_t prefix_len;	  /* length of the prefix that raftd watches */
	bool is_single, has_end;
	bool prev, progress, no_put, no_delete;
	/* the client accepts the events of one revision in several messages */
	bool takes_fragments;
	struct answer *answer; /* NULL: the client knows the watch */
	bool is_starting, is_due;
	bool is_paused; /* the client must read its output first */
	/* drop the events of the current watch in raftd, and start a new one */
	bool is_restarting;
	bool is_catching_up; /* the watch is receiving past events */
	/* unsent events: of one revision, or of several past revisions */
	struct mp_buf events;
	uint64_t events_rev; /* revision of the last event in `events` */
	RB_ENTRY(watch) same;
	TAILQ_ENTRY(watch) slot, due;
	uint8_t text[];
};
TAILQ_HEAD(watch_list, watch);
RB_HEAD(watch_tree, watch);

struct stream {
	struct exchange *x;
	/* callback that receives the responses instead of a client, or NULL */
	etcd_watch_cb *on_response;
	struct watch_tree watches; /* sorted by ID */
	unsigned count, paused;
	int64_t next_id;
	STAILQ_HEAD(, answer) answers;
	unsigned answer_count;
	size_t requests; /* since the client had read all output */
	/* highest revision of all events and progress that were sent or held */
	uint64_t reported_rev;
	/* responses above this revision wait in `held`; 0: none wait */
	uint64_t hold_rev;
	struct mp_buf held;
	/* State of a progress request, which needs a response from each
	 * feed. */
	struct timer *retry;
	unsigned open_calls, tries;
	LIST_ENTRY(stream) asking; /* in one feed while calls are open */
	uint64_t progress;
	/* false: a watch may not have sent all events up to revision
	 * `progress` */
	bool is_synced;
	/* the client has disconnected; the stream is freed after raftd's last
	 * response */
	bool is_closed;
};

struct feed {
	struct upstream *upstream;
	struct caller caller;
	struct timer *wake;
	unsigned count;
	struct watch_list slot[FEED_SLOTS]; /* hash table by `remote` */
	/* watches to be started or canceled in raftd; some can be paused */
	struct watch_list due;
	/* These wait for replies, which never come if the feed is closed. */
	struct watch_list orphans; /* ended while starting; linked by `due` */
	LIST_HEAD(, stream) asking;
	LIST_ENTRY(feed) link;
};

static inline int
watch_cmp(const struct watch *a, const struct watch *b)
{
	return a->id < b->id ? -1 : a->id > b->id;
}

RB_GENERATE_INTERNAL(
    watch_tree, watch, same, watch_cmp, __attribute__((unused)) static)

/* ---- watch_feed.c -------------------------------------------------------- */

/* Return a feed with room for another watch, or NULL if out of memory. */
struct feed *watch_feed_get(struct upstream *);
void watch_start_remote(struct watch *);
/* Return true if the client must read its output before it gets more. */
bool watch_has_much_unread(const struct stream *);
/* Start or cancel the watch in raftd after `ms` milliseconds. */
void watch_set_due(struct watch *, unsigned ms);
/*
 * Remove a watch from its stream.  has_ended is true if the corresponding watch
 * in raftd has already ended.  Otherwise that watch will be canceled soon.
 */
void watch_end(struct watch *, bool has_ended);

/* ---- watch_responses.c --------------------------------------------------- */

/*
 * Take the next place in the queue of answers.  If out of memory, end the call
 * and return NULL.
 */
struct answer *watch_add_answer(struct stream *);
/* Answer that a watch was refused.  The answer names no watch. */
void watch_answer_refusal(struct stream *, const char *reason);
/* Answer the request that canceled this watch. */
void watch_answer_cancel(struct watch *);
/* Report that the watch exists, unless this was done before. */
void watch_send_created(struct watch *, uint64_t rev);
/* Report that the server ends the watch. */
void watch_send_canceled(
    struct watch *, uint64_t compacted, const char *reason);
/* Report the progress of all watches. */
void watch_send_stream_progress(struct stream *, uint64_t rev);
/* Send the held responses, and hold no further ones. */
void watch_release_held(struct stream *);
/* Free the responses that wait, because the client has disconnected. */
void watch_discard_responses(struct stream *);
void watch_send_progress(struct watch *, uint64_t rev);
/* Keep a quiet watch resumable, if the client does not know `rev` yet. */
void watch_send_checkpoint(struct watch *, uint64_t rev);
/* Send the events in watch.events, if there are any. */
void watch_send_events(struct watch *, uint64_t rev);

/* ---- watch_progress.c ---------------------------------------------------- */

void watch_request_progress(struct stream *);
/* Free a stream without watches, now or after raftd's last response. */
void watch_stream_close(struct stream *);

#endif
