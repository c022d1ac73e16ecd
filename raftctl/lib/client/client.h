/*
 * client.h - the client library: calls to a cluster from one event loop.
 *
 * All clients in a client_set share one list of servers and one timer.  Each
 * address of a host name is an entry of that list.  Once per turn of the event
 * loop, the set sends the new calls of all its clients.
 * A client uses one connection, with any number of calls in flight.  When it
 * switches to another server, it keeps the old connection open until all
 * outstanding responses have arrived.
 *
 * Every call ends exactly once, through its callback, no later than its
 * deadline.  There are three possible outcomes:
 *	done		WIRE_OK, or a final response of the server
 *	not applied	any other status except WIRE_UNKNOWN
 *	unknown		WIRE_UNKNOWN: a write was sent, but no response came
 *
 * To avoid an unknown outcome, the client sends a `cancel` notification shortly
 * before the deadline of a write.  The margin is a quarter of the timeout, but
 * at most 250 ms and a round trip.
 *
 * Until the deadline, the client retries each read, and each write that was
 * certainly not applied.  A write was certainly not applied if the client never
 * sent it or the server refused it.  If another server can help, the client
 * switches to it.
 *
 * The client also retries a write in a session (CLIENT_SESSION) if its outcome
 * is unknown.  Such a write carries the session name and a sequence number, so
 * that the servers apply it only once.  The outcome remains unknown only if no
 * server reports it before the deadline, which CLIENT_UNTIL_KNOWN postpones.
 * Any other write with an unknown outcome is never sent again.
 *
 * A set stays in the first cluster that has greeted it, see client_cluster.c.
 *
 * The limits for a silent server are those of a fast link.  The client measures
 * the round trip of each connection, and extends them on a slow link.  If a
 * server is slow to accept a connection, the client tries the next one, but
 * keeps the attempt open, and uses the server that responds first.  The time
 * for an attempt doubles whenever it was too short.  The deadline of a call
 * does not depend on the link, except with has_soft_deadlines.
 *
 * Calls can go to any server: a follower forwards them to the leader.
 * With seeks_leader, a client moves to the leader if it writes often, or if its
 * follower is slow.
 *
 * Ownership: client_call() copies the spans passed to it.  Spans in a reply are
 * valid during the callback.  A callback may make calls, but must not free its
 * client or set.
 * Threads: a set and its clients belong to the thread of their event_base.
 */
#ifndef RAFTCTL_LIB_CLIENT_CLIENT_H
#define RAFTCTL_LIB_CLIENT_CLIENT_H

#include <event2/event.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/base/errtext.h"
#include "raftctl/lib/client/servers/endpoint.h"
#include "raftctl/lib/wire/frame.h"
#include "raftctl/lib/wire/mp.h"
#include "raftctl/lib/wire/traceparent.h"
#include "raftctl/lib/wire/wire.h"

#define CLIENT_CLUSTER_LEN_MAX 32 /* length of a cluster's ID as text */

struct client;
struct client_set;
struct settings;

struct tls;
struct tls_agent;

/* The round trip that several sets have measured; 0 below WIRE_SLOW_MS. */
struct link_delay {
	bool is_measured; /* a server has responded */
	uint32_t longest_ms;
	uint32_t
	    estimate_ms; /* of the last connection, until it is confirmed */
};

uint32_t link_delay_ms(const struct link_delay *);

/* Warn the user that a server belongs to another cluster. */
typedef void client_cluster_cb(const char *text, const void *ctx);

/*
 * The cluster in which all sets with the same list of endpoints begin, whatever
 * their group.  The sets must belong to one thread.
 */
struct client_home {
	const char *endpoints;
	char id[CLIENT_CLUSTER_LEN_MAX + 1]; /* of group 1; "": none yet */
	/* the endpoint that has last shown the ID; "" if the ID is inherited */
	char witness[ENDPOINT_TEXT_MAX];
	/* spend a round trip to learn the ID in another group */
	bool is_needed;
	bool may_move;	     /* leave an inherited cluster if it was replaced */
	bool has_moved;	     /* a set has followed a replacement */
	void (*id_cb)(void); /* called when a server has shown the ID */
};

struct client_config {
	/* list such as "host:port,/path"; see endpoint.h and discover.h */
	const char *endpoints;
	/* The same as one parsed path, or NULL.  Many sets can share it.  It
	 * must outlive them, and excludes finds_replicas. */
	struct endpoint *shared_path;
	/* name or number of the group; if NULL, use RAFT_GROUP, or group 1 if
	 * RAFT_GROUP is unset */
	const char *group;
	/* If no endpoint has a replica of the group, also use the other servers
	 * of their cluster, see client_search.c. */
	bool finds_replicas;
	/* use only servers whose group 1 has this ID; NULL or "": any */
	const char *cluster_id;
	/* client_set_cluster() of an earlier set for this group; or NULL */
	const char *cluster;
	/* ignored for other endpoints, and with cluster_id; or NULL */
	struct client_home *home;
	/* do not stay in the first cluster; for a server's own processes */
	bool accepts_any_cluster;
	/* called if the set waits for its cluster, or leaves it; or NULL */
	client_cluster_cb *cluster_cb;
	const void *cluster_ctx;
	/* user on whose behalf the client sends requests, see raftrpc(5); or
	 * NULL */
	const char *who;
	const char *from; /* with `who`: the address of that user, or NULL */
	/* `first` of client_new(), for client_sync_open() */
	unsigned first;
	/* timeout of the DNS lookup in discover.h; 0: 2000 ms */
	uint32_t lookup_ms;
	/* try another server if connecting takes this long; 0: 1000 ms */
	uint32_t connect_ms;
	/* switch to another server after this much silence; 0: 1000 ms */
	uint32_t stall_ms;
	/* like stall_ms, but for the `hello` request and for reads; 0: use
	 * stall_ms */
	uint32_t greet_ms;
	/* also connect to the next server if a greeting is this late, and any
	 * server of the cluster can take the calls; 0: 30 ms */
	uint32_t race_ms;
	/* maximum length of a response; 0: the protocol's limit */
	size_t frame_len_max;
	/* ask the servers to report how long each part of a call takes */
	bool explain;
	/* trace of all calls, as text; NULL or an invalid text: none */
	const char *traceparent;
	/* Move to the leader, see client_leader.c.  A client does not move
	 * after a `watch`, or if `explain` is set. */
	bool seeks_leader;
	/* On a slow link, postpone the deadline of a write that had to wait for
	 * its connection, or whose response could not arrive in time. */
	bool has_soft_deadlines;
	/* TCP connections use TLS if these settings configure it.  They must
	 * outlive the set.  NULL: the settings of the process. */
	const struct settings *settings;
	/* TLS of several sets, which the first of them creates.  The caller
	 * frees it after the last set.  NULL: the set has its own. */
	struct tls **shared_tls;
	/* tried before this process loads TLS; or NULL */
	const struct tls_agent *tls_agent;
	/* receives the measurements, and must outlive the set; or NULL */
	struct link_delay *delay;
};

/*
 * Return a value for connect_ms and greet_ms that leaves a call with this time
 * limit enough time to try the next server.
 */
uint32_t client_server_wait_ms(uint32_t timeout_ms);

enum client_flags {
	/* the call changes nothing, so the client can safely repeat it */
	CLIENT_READ = 1,
	CLIENT_ONCE = 2, /* make one attempt; never retry */
	/* A write in a session.  Its last parameter must be a map of options.
	 * The client adds the options of the session to this map.  If the
	 * servers do not support sessions, the client sends the params
	 * unchanged, and treats the call like any other write.  For the method
	 * `guarded`, this applies to the params of the inner request. */
	CLIENT_SESSION = 4,
	/* A write whose params already contain a session name and a sequence
	 * number. */
	CLIENT_IDEMPOTENT = 8,
	/* With CLIENT_ONCE: a write that can become outdated.  The client gives
	 * up or cancels it if it has waited 250 ms for a connection or a
	 * leader.  A write that has begun has until its deadline. */
	CLIENT_NO_WAIT = 16,
	/* With CLIENT_READ: the read only prepares a write, so it does not keep
	 * the client from moving to the leader. */
	CLIENT_FOR_WRITE = 32,
	/* With CLIENT_READ: the method describes a server, but the caller needs
	 * only facts about the group.  See race_ms. */
	CLIENT_ANY_SERVER = 64,
	/* With CLIENT_SESSION: if the outcome is unknown at the deadline, set a
	 * new deadline, and repeat the same write. */
	CLIENT_UNTIL_KNOWN = 128,
	/* With CLIENT_READ: the caller needs client_reply.cluster.  Repeat the
	 * call on a new connection if the greeting had no cluster yet.  Such a
	 * call implies client_follow_replacement(). */
	CLIENT_IN_CLUSTER = 256,
};

struct client_reply {
	enum wire_status status;
	/* result of the call as raw MessagePack; empty after an error */
	struct mp_span result;
	const struct wire_error *error; /* NULL if there is no error */
	/* endpoint of the last attempt, or NULL */
	const char *endpoint;
	/* with WIRE_OK: the cluster ID of the server's group; "": unknown */
	const char *cluster;
	unsigned server;   /* with WIRE_OK: its index, as in client_server() */
	uint32_t attempts; /* number of times the call was sent */
	/* connecting_ns is the time spent waiting for a connection.  sent_ns is
	 * the time at which the call was last sent; 0: never sent. */
	uint64_t connecting_ns, sent_ns;
	bool is_answered; /* a server has responded, even if with an error */
	/* The call's msgid if the server will report the call's timings in a
	 * notification, see raftrpc(5).  Otherwise 0. */
	uint64_t explained_as;
};

typedef void client_cb(const struct client_reply *, void *ctx);

/*
 * Return 0, -ENOMEM, -EINVAL, -EHOSTUNREACH, or -ENOKEY if the TLS settings are
 * unusable.  Except for -ENOMEM, the errtext contains a message for the user.
 */
int client_set_new(struct event_base *, const struct client_config *,
    struct client_set **, struct errtext *);
void client_set_free(struct client_set *); /* free its clients first */
/* Return the number of the group if a server has reported it, else 1. */
uint32_t client_set_group(const struct client_set *);
/* Return the ID of the group in which the set stays; "": none yet. */
const char *client_set_cluster(const struct client_set *);
/* Return false if finds_replicas has added the server with this index. */
bool client_set_is_given(const struct client_set *, unsigned server);
/* Change connect_ms, stall_ms and greet_ms to this time. */
void client_set_server_wait(struct client_set *, uint32_t ms);

/*
 * Return the group to use: the argument `given`, or the value of RAFT_GROUP if
 * that argument is NULL.  Return NULL for group 1, because it is the default.
 */
const char *client_group(const char *given);

/* Return true if both cluster IDs are known, and differ. */
bool client_clusters_differ(const char *, const char *);
/*
 * For a program with its own connections: return false unless the result of
 * `hello` is from `cluster`.  Store the ID if it is "", or after a recovery.
 */
bool client_stay_in_cluster(
    char cluster[CLIENT_CLUSTER_LEN_MAX + 1], struct mp_span greeting);

/*
 * Create a client.  `first`, modulo the number of endpoints, selects the one to
 * try first.  Therefore, clients with successive values of `first` spread over
 * the endpoints.  Return NULL if memory runs out.
 */
struct client *client_new(struct client_set *, unsigned first);
/*
 * Return the index of the current server.  Pass the index as `first` to start
 * another client on the same endpoint.
 */
unsigned client_server(const struct client *);
/* Return true if a server has not had the time for a first response yet. */
bool client_has_untried_server(const struct client *);
/* Return true if a server has refused the group since the last greeting. */
bool client_lacks_replica(const struct client *);
/* Return true if finds_replicas has added servers. */
bool client_has_found_servers(const struct client *);
/* Return the round trip to the current server; 0: short, or not known. */
uint32_t client_round_trip_ms(const struct client *);
/* Return true if a first connection to a server still waits for `hello`. */
bool client_awaits_greeting(const struct client *);
/* Return true if calls fail because another cluster has replaced the set's. */
bool client_cluster_is_replaced(const struct client *);
/* Return the last error if it reports a block of this client, else NULL. */
const struct wire_error *client_find_block(const struct client *);
/* If the cluster was replaced, let the next calls use the new one. */
void client_follow_replacement(struct client *);
/* Free the client.  The callbacks of its pending calls are not called. */
void client_free(struct client *);

/*
 * Begin a call.  `params` is a raw MessagePack array; an empty span means [].
 * The callback never runs before this function returns.  Return 0, or -ENOMEM
 * if no call was begun.
 */
int client_call(struct client *, const char *method, struct mp_span params,
    unsigned flags, uint32_t timeout_ms, client_cb *, void *ctx);

/*
 * Append the options that make the servers apply only the first write with this
 * ID.  Send such a write with CLIENT_IDEMPOTENT.
 */
#define CLIENT_REQUEST_ID_MAX 60 /* bytes */
#define CLIENT_REQUEST_ID_PAIRS 2
void client_put_request_id(struct mp_buf *, const char *id);

/*
 * Set the trace of the calls that begin from now on; NULL: none.  The client
 * does not send it to a server without support for traces.
 */
void client_use_trace(struct client *, const struct trace_context *);

/*
 * Return the call that client_call() has just begun.  The result is valid until
 * the callback of that call runs.
 */
struct call *client_last_call(const struct client *);
/*
 * Insert bytes at position `at` of the params of a call that has just begun,
 * see client_last_call().  The bytes must stay valid until the callback runs,
 * or until the client is freed.  The call must not have CLIENT_SESSION.
 */
void client_lend(struct call *, size_t at, struct mp_span bytes);
/*
 * Let the servers apply the write `second` only after `first` has succeeded.
 * Both have CLIENT_SESSION, and were begun in this turn.  `second` ends with
 * WIRE_CONDITION if `first` has failed, or if a retry has reversed their order.
 * Below feature level 17, it ends with WIRE_USAGE or WIRE_REASON_LEVEL.
 */
void client_order_calls(struct call *first, struct call *second);
/*
 * Extend the timeout of a call while the server reports that requests wait for
 * their turn, up to a total of `ms`.
 */
void client_let_wait(struct call *, uint32_t ms);
/*
 * Tell the library that nobody needs the result of a call.  Its server skips a
 * read, and a write that waits for its turn.  The callback still runs in a
 * later turn, usually with an error.  Without `is_certain`, skip only a read
 * that waits for its turn.
 */
void client_abandon(struct call *, bool is_certain);
/*
 * Return true if the server has enough calls for now.  It does not read more,
 * or has just let calls wait until they were late.
 */
bool client_is_full(const struct client *);

/*
 * Free the empty buffers of connections that have received nothing since this
 * time of mono_ns().  Do not call this function from a callback of the client.
 */
void client_release_buffers(struct client *, uint64_t since_ns);

/* Return the number of pending calls. */
size_t client_pending(const struct client *);

/*
 * Handle a notification from the server.  The frame is valid during the
 * callback.  When a connection closes, the client runs the callback with NULL,
 * because no further notifications will arrive on that connection.  The
 * callback must not make calls.
 */
typedef void client_notify_cb(const struct frame *, void *ctx);
void client_on_notify(struct client *, client_notify_cb *, void *ctx);
/*
 * Switch to the next server.  With only one server, reconnect if that server
 * has been silent for stall_ms.
 */
void client_leave(struct client *);

/* ---- blocking calls, for commands ------------------------------------- */

struct client_answer {
	enum wire_status status;
	struct mp_buf result;
	struct wire_error error;
	char endpoint[256];
	char cluster[CLIENT_CLUSTER_LEN_MAX + 1];
	unsigned server;
};

/* Copy a reply into an answer that is all zeros. */
void client_store_answer(const struct client_reply *, struct client_answer *);

struct client_sync;

/* Duration of the last call, as measured by this process. */
struct client_times {
	uint64_t total_ns;
	uint64_t connecting_ns;
	/* time before the last attempt: earlier attempts and pauses */
	uint64_t trying_ns;
	/* duration of each part of the call, as reported by the server, see
	 * raftrpc(5); empty if no report arrived */
	struct mp_span spent;
	/* a server has responded, even if with an error */
	bool is_answered;
	uint32_t attempts; /* number of times the call was sent */
};

/* A notification, queued for client_sync_next(). */
struct client_notice {
	struct mp_buf method, params; /* `params` is a raw MessagePack array */
};

int client_sync_open(
    const struct client_config *, struct client_sync **, struct errtext *);
/*
 * Like client_sync_open(), but use the loop of `owner`, which must be closed
 * last.  A command can then wait for calls in several groups at once.  If
 * `owner` is NULL, create a loop.
 */
int client_sync_open_beside(struct client_sync *owner,
    const struct client_config *, struct client_sync **, struct errtext *);
void client_sync_close(struct client_sync *);
uint32_t client_sync_group(const struct client_sync *);
/* Return the client, for calls that run at the same time. */
struct client *client_sync_client(struct client_sync *);
struct client_set *client_sync_set(struct client_sync *);
struct event_base *client_sync_base(struct client_sync *);
/* Run the event loop until all such calls have ended. */
void client_sync_finish(struct client_sync *);
/* Run it until *has_ended is set.  After limit_ms, expire all calls. */
void client_sync_await(
    struct client_sync *, const bool *has_ended, uint32_t limit_ms);
unsigned client_sync_server(
    const struct client_sync *); /* same as client_server() */
/*
 * Run the event loop until the call has ended.  The caller releases
 * answer->result with mp_buf_release().
 */
enum wire_status client_sync_call(struct client_sync *, const char *method,
    struct mp_span params, unsigned flags, uint32_t timeout_ms,
    struct client_answer *);
/*
 * Return the timings of the last call.  The caller must have set
 * client_config.explain.  The timings are valid until the next call.
 */
const struct client_times *client_sync_times(const struct client_sync *);
/*
 * Return the next notification, in order of arrival:
 *	1	*notice is set; the caller releases its two buffers
 *	0	no notification arrived within wait_ms
 *	-EPIPE	the queue is empty, and notifications may have been lost:
 *		either a connection has closed since the last
 *		client_sync_reset_lost(), or memory ran out
 */
int client_sync_next(
    struct client_sync *, uint64_t wait_ms, struct client_notice *);
void client_sync_reset_lost(struct client_sync *);
/*
 * Process what has happened since the last call, without waiting.  A write then
 * avoids a connection that has closed, which would make its outcome uncertain.
 */
void client_sync_catch_up(struct client_sync *);
/* End all pending calls as if their deadlines had passed. */
void client_sync_expire(struct client_sync *);
/* Discard the queued notifications. */
void client_sync_discard(struct client_sync *);
/* Leave a silent server early enough for calls with this time limit. */
void client_sync_fit(struct client_sync *, uint32_t timeout_ms);
void client_sync_leave(struct client_sync *);
/* Return true if a message is incomplete, and has grown within the last ms. */
bool client_sync_is_receiving(const struct client_sync *, uint32_t ms);

#endif
