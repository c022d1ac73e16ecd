/*
 * request.h - requests between arrival and answer.
 *
 * A request is always in exactly one queue of its group.  There is one queue
 * for each state.  Allowed transitions:
 *
 *	HELD      -> WAITING | answered
 *	WAITING   -> PENDING | FORWARDED | READING | READY | CHANGING | PARKED |
 *		     answered
 *	PENDING   -> WAITING (certainly not applied) | answered
 *	FORWARDED -> WAITING (certainly not applied, or in a session, which
 *		     makes another copy harmless) | answered
 *	READING   -> READY | WAITING | answered
 *	CHANGING  -> WAITING (certainly not applied) | answered
 *	READY     -> WAITING (the lease ended before the read) |
 *		     WATCHING (a read that waits for records) | answered
 *	WATCHING  -> READY (the records have arrived) | answered
 *	AWAITING  -> answered
 *	PARKED    -> WAITING | answered
 *
 * HELD		a write that waits for its turn, see overload.h
 * WAITING		not started; needs a leader, a link or the next turn
 * PENDING		in this server's log at (index, term); may be committed
 * FORWARDED	sent to the leader, which has not answered yet
 * READING		waits for the read index
 * CHANGING	the current change of members, or of the leader
 * READY		waits until the read index is applied
 * WATCHING	waits for a change, up to a time limit
 * AWAITING	waits for a lock, up to a time limit
 * PARKED		a command that waits for work, see parked_commands.h
 *
 * The call (method and parameters) is copied once, into a buffer that leaves
 * room in front for a record header.  A command can therefore go into the log
 * without another copy.
 *
 * Requests come from a pool, which has room for HOST_REQUESTS_MAX requests and
 * HOST_POLLS_MAX long polls.  The ID of a request contains its slot in the pool
 * and a generation, so that a late answer never matches a later request.
 */
#ifndef RAFTD_HOST_REQUESTS_REQUEST_H
#define RAFTD_HOST_REQUESTS_REQUEST_H

#include <bsd/sys/queue.h>
#include <bsd/sys/tree.h>
#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"
#include "raftctl/lib/wire/traceparent.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/host/base/blob.h"
#include "raftd/host/requests/interests.h"

enum request_state {
	REQUEST_FREE,
	REQUEST_WAITING,
	REQUEST_PENDING,
	REQUEST_FORWARDED,
	REQUEST_READING,
	REQUEST_READY,
	REQUEST_WATCHING,
	REQUEST_AWAITING,
	REQUEST_CHANGING,
	REQUEST_PARKED,
	REQUEST_HELD,
	REQUEST_STATE_COUNT
};

/* How a request is served.  method.c assigns a kind to each method. */
enum request_kind {
	REQUEST_COMMAND, /* goes through the log */
	REQUEST_QUERY,	 /* linearizable read of the state machine */
	REQUEST_STALE,	 /* read of this server's state, which may be stale */
	/* answered immediately by the server that receives it */
	REQUEST_LOCAL,
	REQUEST_LEADER, /* answered by the leader only */
	REQUEST_CHANGE, /* change of members, by the leader */
	REQUEST_TRANSFER,
	REQUEST_REMOVAL,     /* of the group, see group_removal.h */
	REQUEST_SUBSCRIBE,   /* watch: watchers.h */
	REQUEST_UNSUBSCRIBE, /* watch.cancel */
	REQUEST_PROGRESS,    /* watch.progress */
	/* long poll for changes that are applied here */
	REQUEST_WATCH,
	REQUEST_AWAIT, /* long poll for a lock */
	/* take a snapshot; answered when it is complete */
	REQUEST_SNAPSHOT,
	/* take a snapshot, and delete the log entries that it contains */
	REQUEST_COMPACT,
	REQUEST_LOG_READ,      /* read entries, for raftwal repair */
	REQUEST_SNAPSHOT_READ, /* read a part of an existing snapshot */
	/* answered by raftd/server/clients, never passed to the host */
	REQUEST_CONNECTION,
};

struct fair_node;
struct counted_item;
struct method;
struct user_count;

/* The part of a request that is used while it is a long poll. */
struct poll {
	/* user who owns the poll; NULL: not a long poll */
	struct user_count *taker;
	RB_ENTRY(request) of_client, by_time;
	struct interested interest;
	TAILQ_ENTRY(request) due;
	bool is_due;
};

/* The part of a request that request_trace.c uses. */
struct request_trace {
	struct trace_context context; /* of the sender */
	/* IDs of the spans for the request and for the last forwarding */
	uint64_t span, forward_span;
	const char *method;
};

struct request {
	TAILQ_ENTRY(request) link;
	enum request_state state;
	enum request_kind kind;
	/* row of the method in method.c; NULL: a method of the state machine */
	const struct method *own;
	uint64_t id; /* generation and slot in the pool */
	/* the sender: a client, or a peer that has forwarded the request */
	uint64_t client; /* ID of the client; 0: sent by a peer */
	uint64_t msgid;	 /* ID of the request, chosen by the sender */
	uint64_t peer, peer_nonce;
	void *change;	    /* see host_env.change_begin; usually NULL */
	bool as_map;	    /* return errors as maps */
	bool is_notify;	    /* the sender expects no answer */
	bool is_server;	    /* internal request from a process of this server */
	bool is_gateway;    /* a gateway sends it in the name of a client */
	bool is_limited;    /* the client may not read all keys */
	bool has_rules;	    /* access rules apply to the client */
	bool is_foreign;    /* the client does not use our library */
	bool is_for_leader; /* a read that a follower always forwards */
	bool grows;	    /* a command that may add to the store */
	bool is_fence;	    /* see fsm_traits */
	bool names_auth;    /* a command that may change REGISTRY_AUTH */
	bool names_session; /* the call has the option `session` */
	/* the call: method, params and guard, at blob->data + offset */
	struct blob *blob;
	uint32_t offset, len;
	uint32_t entry_len; /* bytes of the call that go into the log */
	struct mp_span method, params, guard;
	/* time of the last turn before the request arrived */
	uint64_t arrived_ns;
	uint64_t received_ns; /* arrival time, for request_times.h */
	uint64_t retry_ns;    /* WAITING: time of the next attempt */
	/* An earlier attempt may have been applied.  The request has a
	 * session, so another attempt returns the same result. */
	bool maybe_applied;
	/* host->requests.request_bytes includes the size of this request */
	bool counted;
	uint32_t touches;  /* the keys and other objects that a command names */
	bool has_range;	   /* the command reads or changes a range */
	bool is_in_window; /* of the term window_term, see write_window.h */
	uint64_t window_term;
	struct fair_node *place;    /* while it waits in a fair_queue */
	struct counted_item *grant; /* see table_shares.h */
	/* PENDING: position in the log; READY: only the index */
	uint64_t index, term;
	/* READING: ID under which the core confirms the read */
	uint64_t read_id;
	bool leased; /* a read that may rely on the leader's lease */
	/* for reads: the result includes everything committed by this time */
	uint64_t asked_ns;
	/* STALE: max_stale_ms limits the age of the state */
	bool is_bounded;
	uint64_t max_stale_ms;
	uint64_t sent_to; /* FORWARDED: server to which the request was sent */
	/*
	 * Times for request_times.h.  work_ns is when the server began to
	 * process the request (0: not yet).  gathered_ns is how long the
	 * request waited before work_ns for other writes to join its batch.
	 * confirmed_ns is when the read index became known.
	 */
	uint64_t work_ns, gathered_ns, confirmed_ns;
	/* When a read began to wait only for its turn, and when it was
	 * executed; 0: not yet. */
	uint64_t queued_ns, executed_ns;
	/* ID of the server whose answer confirmed the read index */
	uint64_t confirmed_by;
	bool explains;	/* the answer should report the times */
	uint64_t since; /* WATCHING: the poll was checked up to this revision */
	/* Deadline for the answer of a long poll.  In the state
	 * FORWARDED, there is a deadline only if the leader has changed or the
	 * answer may have been lost; otherwise the field is 0. */
	uint64_t until_ns;
	struct poll poll; /* used by long_polls.c */
	struct request_trace trace;
	/* A command that may wait for work, see parked_commands.h. */
	uint32_t wait_ms;
	bool is_released;
	bool is_hurried; /* it takes only work that exists on its arrival */
	TAILQ_ENTRY(request) released;
};
TAILQ_HEAD(request_queue, request);

static inline bool
request_is_traced(const struct request *r)
{
	return trace_is_sampled(&r->trace.context);
}

/*
 * Return true for a READY request whose answer is being read from disk.  Its
 * index is UINT64_MAX, so that apply_reads() does not serve it a second time.
 */
static inline bool
request_is_begun(const struct request *r)
{
	return r->state == REQUEST_READY && r->index == UINT64_MAX;
}

struct request_pool {
	struct request **chunk;
	uint32_t chunk_count, chunk_max;
	struct request_queue unused;
	uint32_t open; /* number of requests in use */
};

int request_pool_init(struct request_pool *, uint32_t requests_max);
void request_pool_release(struct request_pool *);
/* Pass the changes of all open requests to host_env.change_end. */
void request_pool_end_changes(
    struct request_pool *, void (*change_end)(void *, enum wire_status,
			       struct mp_span, struct mp_span));
/*
 * Return an unused request in state REQUEST_FREE.  Return NULL if the pool is
 * exhausted, or if out of memory.
 */
struct request *request_new(struct request_pool *);
/* Release a request and its blob.  The request must not be in a queue. */
void request_free(struct request_pool *, struct request *);
/* Return the request with this ID, or NULL if it has ended. */
struct request *request_by_id(struct request_pool *, uint64_t name);

#endif
