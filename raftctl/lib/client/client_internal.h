/*
 * client_internal.h - shared by client.c and the files client_*.c.
 *
 * A call is in exactly one place:
 *	queued	in client.queue, until a connection is open
 *	held	in client.held, until its session has room for it
 *	waiting	in client.waiting, until the timer call.wake expires
 *	sent	in conn.calls and conn.slots, until a response arrives, the
 *		connection closes, or call.wake expires
 */
#ifndef RAFTCTL_LIB_CLIENT_CLIENT_INTERNAL_H
#define RAFTCTL_LIB_CLIENT_CLIENT_INTERNAL_H

#include <event2/event_struct.h>
#include <sys/queue.h>

#include "raftctl/lib/base/time_units.h"
#include "raftctl/lib/client/client.h"
#include "raftctl/lib/client/deadline.h"
#include "raftctl/lib/client/servers/endpoint.h"
#include "raftctl/lib/client/servers/tls_environment.h"
#include "raftctl/lib/wire/frame.h"

#define CLIENT_OUT_MAX (1024 * 1024) /* limit of unsent bytes per connection */
/* largest number of read(2) calls per connection and turn of the event loop */
#define CLIENT_READS_MAX 8

#define CLIENT_EMPTY_SERVER \
	"the server was not added to a cluster yet, and is empty"

enum call_place : uint8_t {
	CALL_QUEUED,
	CALL_HELD,
	CALL_WAITING,
	CALL_SENT,
};

struct call {
	struct deadline wake;	/* time of the next action; at most limit_ns */
	uint64_t limit_ns;	/* deadline given by the caller */
	uint64_t wait_until_ns; /* see client_let_wait() */
	/* do not send a write after this time */
	uint64_t last_ns;
	uint64_t begun_ns, sent_ns;
	/* value of conn.out_total after the request was appended */
	uint64_t out_end;
	TAILQ_ENTRY(call) link;
	struct client *client;
	struct conn *conn; /* NULL unless the call was sent */
	client_cb *cb;
	void *ctx;
	uint64_t connecting_ns; /* copied to client_reply */
	uint32_t explained_as;	/* copied to client_reply */
	uint32_t msgid;		/* valid only while conn is set */
	uint32_t attempts;
	uint16_t flags;
	enum call_place place;
	/* number of times that this call has moved away from a silent server */
	uint8_t silent_servers;
	/* status of the last failed attempt; WIRE_OK: no failure */
	uint8_t last_status;
	bool maybe_applied; /* an attempt may have been applied */
	/* the `cancel` notification was sent for the last attempt; always true
	 * for a read, which is cancelled only when it ends */
	bool cancelled;
	bool is_late;	   /* see call_handle_waiting() */
	bool is_abandoned; /* see client_abandon() */
	bool answered;	   /* the last attempt got a response */
	/* The write before this one has not succeeded yet, or has failed.  The
	 * links are to pending calls only.  See client_order_calls(). */
	bool is_conditional;
	struct call *earlier, *later;
	TAILQ_ENTRY(call) session_link; /* linked while seq is not 0 */
	/* `epoch` identifies the call's session, and `since` is the start time
	 * of that session.  `seq` is the call's sequence number. */
	uint64_t seq, since;
	uint32_t epoch;
	struct trace_context trace;
	struct mp_span lent; /* see client_lend() */
	size_t lent_at;	     /* its position in `data` */
	size_t len;
	uint8_t data[]; /* method and params, packed */
};
TAILQ_HEAD(call_list, call);

enum session_state {
	/* waiting for the `hello` response with the session's start time */
	SESSION_WANTED,
	SESSION_READY,
	SESSION_NONE, /* the servers do not support sessions */
};

enum conn_state {
	CONN_CLOSED,
	CONN_RESOLVING, /* no socket yet */
	CONN_CONNECTING,
	CONN_OPEN,
};

/* What a server has said since the client last reached its own cluster. */
enum conn_verdict : uint8_t {
	VERDICT_NONE,
	VERDICT_NO_REPLICA,
	VERDICT_OTHER_CLUSTER,
};

struct conn {
	enum conn_verdict verdict; /* outlasts the connection */
	enum conn_state state;
	struct client *client;
	struct endpoint *endpoint;
	struct event on_read, on_write;
	bool write_armed;
	bool answered;	 /* the server has responded to a call */
	bool sent_error; /* the server has sent an error and will disconnect */
	/* the server has responded to the `hello` request or to a call */
	bool has_responded;
	/* the connection uses TLS, so the server might reject our
	 * certificate */
	bool uses_tls;
	bool is_in_handshake;
	bool is_blocked; /* see awaits_block(); outlasts the connection */
	bool reads_much; /* a read has filled its buffer */
	bool is_spare;	 /* see race_is_spare() */
	/* ID of the server's group 1, if it suits client_set.home; else "" */
	char home_id[CLIENT_CLUSTER_LEN_MAX + 1];
	/* the next response must show the ID of group 1 */
	bool is_unproven;
	bool is_empty; /* the server was in no cluster at its last greeting */
	bool is_asked_again; /* see cluster_note_response() */
	char cluster[CLIENT_CLUSTER_LEN_MAX + 1]; /* from there; "": unknown */
	/* of a spare that has been greeted, and is not judged yet; or NULL */
	struct cluster_check *check;
	struct tls_conn *tls; /* NULL without TLS, and with an agent */
	bool explains;	      /* the server reports the timings of calls */
	bool accepts_traces;  /* the server knows TRACE_METHOD */
	/* opened_ns is the time at which the client began to connect.
	 * responded_ns is the time at which the first response arrived. */
	uint64_t opened_ns, responded_ns;
	int fd;
	struct deadline connect_limit; /* when to try another server */
	uint64_t dialed_ns;	       /* when connect(2) was called */
	uint64_t connect_trip_ns;      /* round trip of TCP's handshake, or 0 */
	uint64_t give_up_ns;	       /* when the attempt to connect ends */
	unsigned timeouts;	/* attempts in a row that have ended that way */
	uint32_t round_trip_ms; /* outlasts the connection; 0: short */
	uint64_t resolve_ns;	/* deadline of the resolver */
	struct frame_reader reader;
	struct mp_buf out; /* out.data[out_sent..len) is unsent */
	size_t out_sent;
	/* The unsent lent bytes of a call belong at position lent_at of `out`.
	 * At most one call has such bytes; without one, `lender` is NULL. */
	const struct call *lender;
	struct mp_span lent;
	size_t lent_at;
	uint64_t out_total;	/* total bytes appended to `out` */
	uint64_t written_total; /* total bytes written to the socket */
	uint64_t received_ns;
	uint64_t waiting_ns; /* arrival of the last WIRE_WAITING */
	uint64_t late_ns;    /* of the last one that has found a late call */
	uint32_t next_msgid;
	uint32_t hello_msgid;
	uint32_t leader_msgid; /* see conn_ask_for_leader(); 0: none */
	uint64_t pinged_ns;
	uint32_t ping_msgid; /* see conn_ping(); 0: none */
	struct call_list calls;
	struct call **slots; /* indexed by msgid & (slot_count - 1) */
	uint32_t slot_count, slots_used;
	/* With this many open calls, the server would stop reading, and would
	 * not see cancellations. */
	uint64_t requests_max;
};

enum leader_state {
	LEADER_IDLE,
	LEADER_SEARCHING, /* the scout asks the server `to` */
	LEADER_FOUND,	  /* the client will move to the server `to` */
};

struct leader_search {
	bool is_wanted;
	enum leader_state state;
	unsigned writes;     /* writes since the last check or read */
	uint64_t check_ns;   /* earliest time to ask who leads */
	uint64_t verdict_ns; /* when to ask if the server is sick; 0: not set */
	bool wants_leader; /* in the last check; else any server that is well */
	bool is_sick;	   /* the server of the last check */
	unsigned searches; /* number of checks in a row that began a search */
	struct client *scout; /* NULL before the first search */
	unsigned from, to;    /* `from` was current when the search began */
	char cluster[CLIENT_CLUSTER_LEN_MAX + 1];
	bool has_moved;
	bool has_gone_back; /* and no server has greeted the client since */
	unsigned home;	    /* current server before the first move */
};

enum race_verdict {
	RACE_OPEN, /* a response or a lookup is pending */
	RACE_WON,
	RACE_LOST,
};

struct race {
	bool is_early; /* it began without a delay, see race_skip_delay() */
	struct deadline delay; /* when to open the next spare connection */
	unsigned spares;       /* number of spare connections in this race */
	unsigned last;	   /* the last server that the race has considered */
	uint64_t usual_ns; /* expected time for a greeting; 0: not known */
};

struct group_search {
	const struct conn *refuser; /* see client_lacks_replica(); or NULL */
	struct client *asker;	    /* of group 1, in its own set; or NULL */
	bool is_open;
	uint64_t next_ns; /* earliest time for another search */
};

struct client {
	struct client_set *set;
	TAILQ_ENTRY(client) schedule_link;
	bool is_scheduled;
	bool is_scout; /* see client_leader.c */
	/* the client has switched servers, so an old connection may be idle */
	bool has_switched;
	bool reconnects; /* close the current connection if it is idle */
	struct call_list queue, held, waiting;
	size_t pending;
	struct conn *conns; /* one for each index in the list of servers */
	unsigned current;
	unsigned failed; /* number of servers that failed in a row */
	unsigned rounds; /* number of times that all servers have failed */
	/* number of attempts in a row that failed with EACCES */
	unsigned denied;
	uint64_t connect_after_ns;
	/* most recent failure; a call that gives up reports this error */
	struct wire_error last;
	/* The last response, if it reported a missing leader or majority. */
	struct {
		uint64_t at_ns; /* 0: it did not */
		char message[256];
	} no_leader;
	client_notify_cb *notify; /* or NULL */
	void *notify_ctx;
	struct trace_context trace;  /* for new calls */
	struct leader_search leader; /* client_leader.c */
	struct race race;	     /* client_race.c */
	struct group_search search;  /* client_search.c */
	/* ID from the last greeting of a current server; "": unknown */
	char cluster[CLIENT_CLUSTER_LEN_MAX + 1];
	bool has_new_round; /* see cluster_judge_round() */
	bool is_replaced;   /* see client_cluster_is_replaced() */
	/* session: client_session.c */
	enum session_state session_state;
	char session_base[20], session_name[32];
	/* epoch for which session_name was built, if session_name is set */
	uint32_t named_epoch;
	uint32_t epoch; /* epoch of the current session */
	uint64_t since; /* start of this session, in replicated time */
	uint64_t last_seq;
	uint64_t session_used_ns; /* boot_ns() of its start or newest call */
	struct call_list session_calls; /* sorted by epoch and seq */
};
TAILQ_HEAD(client_list, client);

struct client_set {
	struct event_base *base;
	struct endpoint *endpoints;
	/* The endpoints after the given ones are empty until a search. */
	unsigned endpoint_count, given_count;
	/* the ID of group 1 that those must have; "": none was found */
	char found_cluster[CLIENT_CLUSTER_LEN_MAX + 1];
	unsigned server_max;	  /* number of indexes, see client_servers.c */
	struct link_delay *delay; /* from client_config */
	struct client_tls tls;	  /* for connections over TCP */
	char *group;   /* NULL: the first group, which always exists */
	char *who;     /* clients act on behalf of this user; or NULL */
	char from[64]; /* the address of that user, or "" */
	uint32_t group_id;
	/* from client_config */
	char cluster_id[CLIENT_CLUSTER_LEN_MAX + 1];
	client_cluster_cb *cluster_cb;
	const void *cluster_ctx;
	/* the cluster in which the clients stay; "": none yet */
	char cluster[CLIENT_CLUSTER_LEN_MAX + 1];
	struct client_home *home; /* or NULL */
	bool accepts_any_cluster;
	bool shares_endpoints; /* see client_config.shared_path */
	/* a server of another cluster since the last own one; or "" */
	struct errtext stranger;
	bool has_reported_stranger;
	bool explain, seeks_leader, has_soft_deadlines;
	struct trace_context trace; /* for new clients */
	uint64_t connect_ns, greet_ns, stall_ns, race_ns;
	size_t frame_len_max;
	struct event timer, flush;
	uint64_t timer_ns; /* expiry of the timer; UINT64_MAX: not armed */
	struct deadlines deadlines;
	size_t deadline_users; /* number of reserved slots in `deadlines` */
	unsigned client_count;
	struct client_list scheduled;
	uint64_t rng;
};

/* client_timer.c */
void client_set_deadline(
    struct client_set *, struct deadline *, uint64_t at_ns);
/* Process the queue of the client in this turn of the event loop. */
void client_schedule(struct client *);
void client_timer_cb(evutil_socket_t fd, short what, void *ctx);

/* client_queue.c */
void client_flush_cb(evutil_socket_t fd, short what, void *ctx);

/* client_call.c */
void call_handle_response(struct call *, const struct frame *);
void call_unlink(struct call *);
void call_free(struct call *);
void call_fail(struct call *, const struct wire_error *, const char *endpoint);
/*
 * End a write, and report that its outcome is unknown.  `c` is the connection
 * on which the write was sent, or NULL.
 */
void call_end_unknown(struct call *, const struct conn *, const char *message);
/*
 * Stop retrying a call and report its failure.  The last attempt was not
 * applied, but an earlier attempt may have been.
 */
void call_give_up(struct call *);
uint64_t client_backoff_ns(struct client_set *, uint32_t tries);
/* Return when to cancel a write, so that the response is in time. */
uint64_t call_last_send_ns(const struct call *, uint32_t round_trip_ms);
void call_queue(struct call *);
void call_wait(struct call *, uint64_t until_ns);
/*
 * Retry a call after a failed attempt.  The caller has already removed the call
 * from its list.
 */
void call_retry(struct call *, enum wire_status status);
/*
 * Record that this attempt may have been applied.  The response to the next
 * attempt will reveal the outcome.
 */
void call_mark_uncertain(struct call *);
/* End all calls as if their deadlines had passed. */
void client_expire_calls(struct client *);
/*
 * Return the time at which the client must next check a call that is waiting
 * for its response.
 */
uint64_t call_next_action_ns(const struct call *, uint64_t now);
/* Return the latest time at which the client must check the call again. */
uint64_t call_latest_check_ns(const struct call *);
void call_deadline_cb(struct deadline *);
/* Return true if the server has just sent WIRE_WAITING, and after this time. */
bool call_server_has_queue(const struct client *, uint64_t since_ns);
/*
 * Handle WIRE_WAITING.  Extend the calls that may wait, and cancel those that
 * could not finish in time if they got their turn after the next notification.
 * For half a second after such a call, cancel short calls earlier.
 */
void call_handle_waiting(struct conn *, struct mp_span params);

/* client_failover.c */
/*
 * Store the cause of a failure.  A call that later gives up reports this
 * cause.
 */
__attribute__((format(printf, 3, 4))) void client_set_error(
    struct client *, enum wire_status, const char *fmt, ...);
void client_server_failed(struct client *, struct conn *);
/* Skip a server whose address a lookup has removed. */
void client_server_removed(struct client *, const struct conn *);
/*
 * Switch to the next server, because this server is slow to accept the
 * connection or to respond to `hello`.  The queued calls move to the next
 * server.
 */
void client_server_silent(struct client *, struct conn *);
/* Return to a server that has responded before the current one. */
void client_server_greeted(struct client *, struct conn *);
/*
 * Handle a server that does not serve our group.  If the error is retryable,
 * the queued calls move to the next server.  Otherwise, they fail.
 */
void client_refused(struct client *, struct conn *, const struct wire_error *);
/*
 * Retry or end the calls of a closed connection.  `why` is WIRE_UNREACHABLE, or
 * the status that the server sent instead of a response.
 */
void client_connection_lost(
    struct client *, struct conn *, enum wire_status why);
/* Queue the reads again that were sent before the server's greeting. */
void client_take_back_reads(struct conn *);
/* Return true if there is another server to switch to. */
bool client_has_others(const struct client *);
/* Leave a server that has failed. */
void client_switch_server(struct client *);
/*
 * Return true if a connection should stay open, because its server may still be
 * the first to respond.  A later server would execute the requests that have
 * moved on, and send the events of a second watch.
 */
bool conn_may_be_first(const struct client *, const struct conn *);

/* client_servers.c; the numbers are indexes in the list of servers */
int servers_init(struct client_set *, bool finds_replicas); /* 0 or -ENOMEM */
unsigned servers_count(const struct client_set *);
/*
 * Return true if another entry may lead to another server.  A lone name with
 * one IPv4 and one IPv6 address is treated as one server.
 */
bool servers_have_choice(const struct client_set *);
struct endpoint *server_endpoint(const struct client_set *, unsigned);
/* The len is 0 if the index is unused, or if its name is not resolved yet. */
const struct endpoint_addr *server_address(const struct client_set *, unsigned);
unsigned server_index(
    const struct client_set *, unsigned endpoint, unsigned address);
/* A lookup can remove any entry, even the current one of a client. */
bool server_is_listed(const struct client_set *, unsigned);
/* Return the next entry.  The first one follows the last. */
unsigned server_next(const struct client_set *, unsigned);
/* Include the unused indexes, so that a loop always returns to its start. */
unsigned server_next_index(const struct client_set *, unsigned);

/* client_session.c */
void session_init(struct client *);
/*
 * Process the response to the `hello` request.  `result` is empty if the
 * response was an error.
 */
void session_hello(struct client *, struct mp_span result);
/* If the call can be sent now, assign its sequence number and return true. */
bool session_assign_number(struct client *, struct call *);
/* Return how many more calls fit in the session. */
uint64_t session_free_slots(const struct client *);
/* Append the call's method and params, and add the session's options. */
void session_put_call(struct mp_buf *, struct call *);
void session_remove_call(struct call *);
/* Remove a call that ends from the order of client_order_calls(). */
void session_leave_order(struct call *, bool has_succeeded);
/*
 * Begin another session, because the servers have forgotten the session of this
 * call.
 */
void session_restart(struct client *, struct call *);
/* Return true if the call can be repeated even if it may have been applied. */
bool call_is_repeatable(const struct call *);

/* client_leader.c */
/* Delay or prevent the move if this new call needs the current server. */
void leader_note_call(struct client *, const char *method, unsigned flags);
/* Count a successful call.  Now and then, send `hello` to its server. */
void leader_count_call(const struct call *, struct conn *);
/* Process the response to conn_ask_for_leader(). */
void leader_handle_hello(struct client *, struct conn *, struct mp_span result);
/* Make the leader the current server, if it was found and no call is open. */
void leader_move(struct client *);
/* Return true if new calls must wait, so that the client can move. */
bool leader_holds_calls(const struct client *);
/* Move to another server by choice, so that leader_go_back() can undo it. */
void leader_leave_home(struct client *, unsigned server);
/*
 * Undo the move permanently if this error may come from the settings of the new
 * server.  If the result is true, the caller sends the refused call again.
 */
bool leader_go_back(struct client *, const struct conn *, enum wire_status);

/* client_race.c */
/* Return true if the result of the call does not depend on its server. */
bool call_suits_any_server(const struct call *);
void race_note_dialed(struct conn *);
/* Begin the race now if the server was late for the previous command. */
void race_skip_delay(struct client *);
/* Give a server more time after the handshake of TCP or TLS. */
void race_note_progress(struct conn *);
void race_note_greeting(struct conn *); /* of the current server */
/* Return true if the connection exists only for a race. */
bool race_is_spare(const struct conn *);
/*
 * Judge a spare connection after a message, or with NULL during a lookup.  The
 * winner becomes the current connection.  The caller closes a loser.
 */
enum race_verdict race_judge(struct conn *, const struct frame *);

/* client_search.c */
/*
 * Note the error with which a server has responded to `hello`.  Return true if
 * it would only hide why the servers that were found have failed.
 */
bool search_note_refusal(struct conn *, const struct wire_error *);
/* Ask for the other servers, if that may help after all servers have failed. */
void search_begin(struct client *);
/* Return true if the calls must wait for the result of the search. */
bool search_holds_calls(const struct client *);
/* Return the ID that group 1 of this server must have, or "". */
const char *search_wanted_cluster(const struct conn *);
void search_close(struct client *);

/* client_cluster.c; `greeting` is the result of `hello` */
void cluster_remember(struct conn *, struct mp_span greeting);
/* Learn the cluster of a server that was empty, and has now ended a call. */
void cluster_note_response(struct conn *);
/* Check that a response to `hello` is from our cluster.  Return 0 or -EPERM. */
int cluster_check_greeting(
    struct conn *, struct mp_span greeting, struct errtext *);
void cluster_set_home(struct client_set *, const struct client_config *);
/* Return true if a new connection must first get the greeting of group 1. */
bool cluster_needs_id(const struct conn *);
/* After all servers have failed, end the calls if the cluster was replaced. */
void cluster_judge_round(struct client *);
/* If a server of another cluster has responded, say so in a call's error. */
void cluster_explain(const struct client *, struct wire_error *);
/* Check that a greeting of group 1 has the wanted ID.  Return 0 or -EPERM. */
int cluster_check_id(struct conn *, struct mp_span greeting, struct errtext *);
/* Begin the check of a spare.  Set conn.check if it needs the members. */
enum race_verdict cluster_check_begin(struct conn *, struct mp_span greeting);
enum race_verdict cluster_check_response(struct conn *, const struct frame *);
enum race_verdict cluster_check_poll(struct conn *);
/* Free conn.check.  The caller gets the greeting, unless it passes NULL. */
void cluster_check_end(struct conn *, struct mp_buf *greeting);

/* client_link.c */
void link_note_connected(struct conn *); /* while c->fd is the socket */
/* Return true if a ping must confirm the measurement. */
bool link_note_greeting(struct conn *);
void link_note_pong(struct conn *);
void link_note_closed(struct conn *);
/* Extend a limit for a response, if the link is slow. */
uint64_t link_limit_ns(const struct conn *, uint64_t fast_ns);
/* Set the limits for the new state CONN_CONNECTING or CONN_OPEN. */
void link_begin_step(struct conn *);
/* Set the next time at which the client tries another server. */
void link_wait(struct conn *);
/* Return true if the server has neither accepted nor refused the connection. */
bool link_is_unfinished(const struct conn *);
/* Return true for such a connection if it has time left. */
bool link_is_opening(const struct conn *);

/* client_conn.c */
/* Append a `hello` request that only measures the round trip. */
void conn_ping(struct conn *);
/* Send a `hello` request that changes no setting, with the next call. */
void conn_ask_for_leader(struct conn *);
/* Send the request `members.local`, and return its msgid. */
uint32_t conn_ask_for_members(struct conn *);
void conn_poll_resolver(struct conn *); /* check a lookup again soon */
void conn_send_hello(struct conn *);	/* send hello again */
void conn_init(struct conn *, struct client *, struct endpoint *);
void conn_release(struct conn *);
/* Return the index of the connection's server. */
unsigned conn_server(const struct conn *);
void conn_open(struct conn *);
/* Close the connection, and retry or end its calls. */
void conn_abandon(struct conn *, const char *why);
void conn_close(struct conn *); /* c->calls must be empty */
/* Return true if the connection has as many open calls as its server allows. */
bool conn_is_full(const struct conn *);
/*
 * Append a queued call to the output.  Return false if there is no room or
 * memory for it now.
 */
bool conn_send(struct conn *, struct call *);
void conn_flush(struct conn *);
/*
 * Ask the server to cancel a call, unless execution has already begun.  If
 * sending fails, this function closes the connection and may end calls.
 */
void conn_cancel(struct conn *, const struct call *);
/*
 * Do the same later in this turn, so that no call ends meanwhile.  With
 * `only_queued`, the server cancels the call only if it waits for its turn.
 */
void conn_cancel_later(struct conn *, const struct call *, bool only_queued);
void conn_remove_call(struct conn *, struct call *); /* remove a sent call */

#endif
