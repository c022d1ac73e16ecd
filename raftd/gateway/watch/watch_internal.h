/*
 * watch_internal.h - the state of the watches of etcd clients.
 *
 * A call of Watch is a stream with any number of watches.  For each of them,
 * the gateway starts a watch in raftd with the client's rights, called a
 * source.  Many sources share one connection to raftd, called a feed.  Each
 * watch stores the last revision whose events were all sent to its client.
 * After an interruption, the watch resumes from this revision.  The client
 * therefore does not notice if the connection to raftd broke, or if the client
 * itself was too slow.
 *
 * Watches with the same terms become members of one source, whoever their
 * clients are.  Its events are encoded once, and the responses share the bytes.
 * The own source of such a watch is muted, and only counts for its user.  A
 * source lasts as long as it has members or its owner.  When it ends, each
 * member starts again with its own rights.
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
 *	watch_feed.c		calls that start and cancel sources
 *	watch_source.c		the members of sources, and their events
 *	watch_turns.c		watches that wait for memory
 *	watch_responses.c	responses to the client
 *	watch_progress.c	progress requests
 */
#ifndef RAFTD_GATEWAY_WATCH_WATCH_INTERNAL_H
#define RAFTD_GATEWAY_WATCH_WATCH_INTERNAL_H

#include <bsd/sys/tree.h>
#include <sys/queue.h>

#include "raftd/gateway/grpc/require_leader.h"
#include "raftd/gateway/grpc/rpc.h"
#include "raftd/gateway/watch/etcd_watch.h"
#include "raftd/gateway_common/upstream.h"

#define WATCH_RETRY_MS 200
/* Bytes of past events per message.  A longer revision counts as long. */
#define WATCH_BATCH_LEN (64u << 10)

struct upstream;
struct stream;

/* The answer to a request that creates or cancels a watch. */
struct answer {
	struct watch *watch; /* the watch to be announced, or NULL */
	struct mp_buf message;
	bool is_ready;
	STAILQ_ENTRY(answer) link;
};

struct watch_filter {
	bool prev, no_put, no_delete;
};

/* The watches of a stream that get their events through one feed. */
struct route {
	struct feed *feed;
	unsigned count;
	LIST_ENTRY(route) link;
};

struct watch {
	struct turn turn; /* first member, see watch_turns.c */
	/* NULL: the watch has ended, but a call or a loop still refers to it */
	struct stream *stream;
	struct feed *feed;
	int64_t id;
	/* The source that was started for this watch, and the one that sends
	 * its events.  Both are NULL during an interruption. */
	struct source *own, *source;
	struct route *route; /* NULL without `source`, or if out of memory */
	uint64_t sent_rev;   /* see watch_sent_rev() */
	uint64_t progress_count; /* of the stream when the watch was created */
	bool has_sent_rev;	 /* false: the client wants only new events */
	uint64_t progress_ms;	 /* interval of the current watch in raftd */
	bool had_events;	 /* events were sent in the current interval */
	struct mp_span key, end; /* range of keys; both point into `text` */
	size_t prefix_len;	 /* length of the prefix that raftd watches */
	bool is_single, has_end;
	struct watch_filter filter;
	bool progress;
	/* the client accepts the events of one revision in several messages */
	bool takes_fragments;
	struct answer *answer; /* NULL: the client knows the watch */
	bool is_starting, is_due;
	bool is_paused; /* the client must read its output first */
	/* A ring of the watches that have left one source to wait, or NULL. */
	struct watch *next_waiting, *prev_waiting;
	size_t wanted; /* bytes that must be free to end the wait */
	RB_ENTRY(watch) same;
	TAILQ_ENTRY(watch) member, due;
	uint8_t text[];
};
TAILQ_HEAD(watch_list, watch);
RB_HEAD(watch_tree, watch);

/* A watch in raftd. */
struct source {
	struct feed *feed;
	uint64_t remote; /* its ID there */
	bool has_ended;	 /* in raftd */
	bool is_due;
	struct watch *owner; /* NULL: it has left */
	bool is_counted;     /* in its feed, since its first owner has left */
	struct watch_list members;
	unsigned member_count;
	struct watch *next_member; /* during a loop */
	struct mp_buf terms;	   /* empty: the source cannot be shared */
	bool is_listed;		   /* in gateway.watch_sources */
	uint64_t sent_rev;	   /* no member has less */
	bool is_catching_up;	   /* the source is receiving past events */
	/* unsent events: of one revision, or of several past revisions */
	struct mp_buf events;
	uint64_t events_rev; /* revision of the last event in `events` */
	/* Between two events, they count as output of this user, or NULL. */
	struct upstream *payer;
	size_t counted_len;
	/* the revision that is arriving, and the events before it */
	uint64_t open_rev, earlier_rev;
	size_t earlier_len;
	struct watch_filter filter;
	RB_ENTRY(source) node;
	TAILQ_ENTRY(source) slot, due;
	size_t end_len; /* 0: raftd applies the end of the range */
	uint8_t end[];
};
TAILQ_HEAD(source_list, source);

/* The events of one response, for all members of a source. */
struct event_batch {
	struct rpc_part whole;	   /* without `grpc`, the events are copied */
	struct rpc_part *fragment; /* NULL until a client needs them */
	size_t fragment_count;
	size_t event_count;	  /* 0 until it is needed */
	uint64_t rev, events_rev; /* of the header, and of the last event */
	struct watch *waiting;	  /* ring of the members that had no room */
	bool has_failed;	  /* out of memory */
};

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
	/* the last response to a progress request, and the number of them */
	uint64_t progress_rev, progress_count;
	/* responses above this revision wait in `held`; 0: none wait */
	uint64_t hold_rev;
	struct mp_buf held;
	LIST_ENTRY(stream) link; /* in gateway.watch_streams */
	size_t swept_unsent;	 /* see end_stalled() */
	/* State of a progress request, which needs a response from each
	 * feed. */
	LIST_HEAD(, route) routes;
	struct timer *retry;
	unsigned open_calls, tries;
	uint64_t progress;
	/* false: a watch may not have sent all events up to revision
	 * `progress` */
	bool is_synced;
	bool names_watches; /* see watch_request_progress() */
	/* the client has disconnected; the stream is freed after raftd's last
	 * response */
	bool is_closed;
};

struct feed {
	struct upstream *upstream;
	struct caller caller;
	struct timer *wake;
	unsigned count;		  /* watches, and sources with `is_counted` */
	unsigned slot_count;	  /* a power of two */
	struct source_list *slot; /* hash table by `remote` */
	/* watches to be started or freed; some can be paused */
	struct watch_list due;
	struct source_list idle; /* to be muted or canceled; linked by `due` */
	/* These wait for replies, which never come if the feed is closed. */
	struct watch_list orphans; /* ended while starting; linked by `due` */
	LIST_HEAD(, progress_call) asking;
	LIST_ENTRY(feed) link;
};

static inline int
watch_cmp(const struct watch *a, const struct watch *b)
{
	return a->id < b->id ? -1 : a->id > b->id;
}

RB_GENERATE_INTERNAL(
    watch_tree, watch, same, watch_cmp, [[maybe_unused]] static)

/* ---- watch_feed.c -------------------------------------------------------- */

/* Return a feed with room for another watch, or NULL if out of memory. */
struct feed *watch_feed_get(struct upstream *);
void watch_start_remote(struct watch *);
/* Start the watch in raftd after `ms` milliseconds. */
void watch_set_due(struct watch *, unsigned ms);
/* Mute or cancel the source then, if it has no members. */
void source_set_due(struct source *, unsigned ms);
/* Remove a watch from its stream.  It is freed later. */
void watch_end(struct watch *);
/* End the stream because the disk keeps changes out. */
void watch_end_blocked(struct watch *);

/* Return the memory of a watch and its source, which copy the range. */
static inline size_t
watch_state_len(size_t range_len)
{
	return sizeof(struct watch) + sizeof(struct source) + 256 +
	       3 * range_len;
}

/*
 * Return the revision up to which the client has all events of a watch.  A
 * watch that restarts must not need history before the progress of its stream.
 */
static inline uint64_t
watch_sent_rev(const struct watch *w)
{
	const struct stream *s = w->stream;

	return s->progress_count != w->progress_count &&
		       s->progress_rev > w->sent_rev
		   ? s->progress_rev
		   : w->sent_rev;
}

static inline bool
watch_needs_leader(const struct watch *w)
{
	return require_leader_ends(w->stream->x);
}

/* Return true if the watch waits for the answers to earlier requests. */
static inline bool
watch_awaits_turn(const struct watch *w)
{
	return w->answer != NULL && w->answer->is_ready;
}

/* ---- watch_source.c ------------------------------------------------------ */

/*
 * Return a source for the reply of raftd, with its owner as a member.  Both may
 * be NULL.  Return NULL if out of memory.
 */
struct source *source_new(struct feed *, uint64_t remote, struct watch *owner,
    const struct mp_map *reply);
/* Free a source that has neither an owner nor members. */
void source_free(struct source *);
void source_handle_event(struct source *, struct mp_cur event, bool more);
/* Let the owner and the members start again. */
void source_restart_watches(struct source *);
void watch_leave_sources(struct watch *);
/* Return true if the client must read its output before it gets more. */
bool watch_has_much_unread(const struct stream *);

/* ---- watch_turns.c ------------------------------------------------------- */

/* Return true if a watch may have bytes that are counted already, and more. */
bool watch_fits(const struct watch *, size_t counted, size_t more);
/* Return true if the source may keep its events.  It may take the turn. */
bool source_may_collect(struct source *);
/*
 * Interrupt a watch until it has a turn, and `wanted` bytes are free.  It joins
 * the watches in *ring.  That is NULL at first, and valid during one callback.
 */
void watch_wait(struct watch *, struct watch **ring, size_t wanted);
/* End the wait or the turn of a watch, if it has one. */
void watch_leave_turns(struct watch *);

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
/* Return the most memory that the response needs in addition to the batch. */
size_t watch_measure_events(const struct watch *, struct event_batch *);
void watch_send_events(struct watch *, struct event_batch *);
void event_batch_release(struct event_batch *);

/* ---- watch_progress.c ---------------------------------------------------- */

/* Count a watch that has got a source, and one that has lost it. */
void watch_add_route(struct watch *);
void watch_remove_route(struct watch *);
void watch_request_progress(struct stream *);
/* Free a stream without watches, now or after raftd's last response. */
void watch_stream_close(struct stream *);
/* Forget the calls of a feed that was closed. */
void watch_forget_progress_calls(struct feed *);

#endif
