/*
 * watch_stream.h - receive each change of the watched keys once and in order,
 * even after switching to another server.
 *
 * The position of a watch has two parts: the last completely handled revision,
 * and the number of changes already handled in the next revision.  Whenever
 * `subscribed` is false, the owner sends a `watch` request, which continues
 * from that position.  Before that, it checks the position, see watch_check.h.
 */
#ifndef RAFTCTL_LIB_CLIENT_TASKS_WATCH_STREAM_H
#define RAFTCTL_LIB_CLIENT_TASKS_WATCH_STREAM_H

#include "raftctl/lib/client/client.h"

/* interval at which the server must send heartbeats */
#define WATCH_PROGRESS_MS 500

struct watch_stream {
	bool has_since; /* `since` is set */
	uint64_t since;
	/* the cluster that has assigned the revisions; "": unknown */
	char cluster[CLIENT_CLUSTER_LEN_MAX + 1];
	/* Both fields count changes of revision `since` + 1: the changes that
	 * were handled, and the changes that the current server has sent.  A
	 * server always begins with the first change of the revision. */
	uint64_t handled, received;
	bool subscribed;      /* a server sends the changes */
	uint64_t id;	      /* ID that the server assigned to the watch */
	uint64_t received_ms; /* time of its last message, as mono_ms() */
};

enum watch_news_type {
	WATCH_QUIET,   /* nothing has arrived */
	WATCH_IGNORED, /* a notification that the owner need not handle */
	WATCH_CHANGE,
	WATCH_SYNC, /* the server has sent all past changes */
	WATCH_PROGRESS,
	WATCH_FAILED, /* WIRE_COMPACTED, or an invalid event */
};

struct watch_news {
	enum watch_news_type type;
	bool has_advanced; /* this news has advanced the position */
	/* For a change: */
	struct mp_span raw; /* the event, as the server sent it */
	uint64_t rev;
	bool more;		 /* other changes of this revision follow */
	bool is_repeated;	 /* the owner has handled it before */
	struct wire_error error; /* for WATCH_FAILED */
	struct client_notice notice;
};

/* Return the revision that the store must have reached; 0: skip the check. */
uint64_t watch_stream_seen_rev(const struct watch_stream *);

/* Append the params of the `watch` request.  `prev` adds the old records. */
void watch_stream_put_params(const struct watch_stream *, struct mp_buf *,
    struct mp_span key, bool prefix, bool prev);
/*
 * Process the result of that request, which is from `cluster`.  Return false
 * after an error; WIRE_COMPACTED: the position is from another cluster.
 */
bool watch_stream_begin(struct watch_stream *, struct client_sync *,
    struct mp_span result, const char *cluster, struct wire_error *);
/* Return false with WIRE_COMPACTED if the position is from another cluster. */
bool watch_stream_check_cluster(
    const struct watch_stream *, const char *cluster, struct wire_error *);
/* Wait up to wait_ms for a notification.  The caller releases the news. */
void watch_stream_next(struct watch_stream *, struct client_sync *,
    uint64_t wait_ms, struct watch_news *);
void watch_news_release(struct watch_news *);
/* Leave a server that sends no heartbeats.  Call this after WATCH_QUIET. */
void watch_stream_check_silence(struct watch_stream *, struct client_sync *);
/*
 * Move the position past a change, even a repeated one.  Return true if that
 * has advanced the position to the next revision.
 */
bool watch_stream_pass(struct watch_stream *, const struct watch_news *);
/*
 * Advance the position to `rev`, or return false if it is there already.  All
 * changes up to `rev` must have been handled.
 */
bool watch_stream_advance(struct watch_stream *, uint64_t rev);
/* End the subscription, and switch to another server. */
void watch_stream_leave(struct watch_stream *, struct client_sync *);

#endif
