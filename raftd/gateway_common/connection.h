/*
 * connection.h - read and write the bytes of client connections.
 *
 * A struct conn_protocol interprets the bytes.  Output is collected and written
 * once per turn of the loop (conn_flush_all).
 *
 * Limits: the head of a request has at most CONN_HEAD_MAX bytes and must arrive
 * within CONN_HEAD_NS.  A client that reads nothing of its response for
 * CONN_STALL_NS is disconnected.  If the connection limit is reached or the
 * total unread output is large, the timeout is CONN_STALL_SHORT_NS instead.
 * See also connection_limit.h and usage.h.
 */
#ifndef RAFTD_GATEWAY_COMMON_CONNECTION_H
#define RAFTD_GATEWAY_COMMON_CONNECTION_H

#include "raftctl/lib/base/shares/fair_queue.h"
#include "raftctl/lib/wire/user_load.h"
#include "raftd/gateway_common/inserts.h"
#include "raftd/gateway_common/process.h"
#include "raftd/gateway_common/usage.h"

#define CONN_HEAD_MAX 32768
#define CONN_HEAD_NS 10000000000ull
/*
 * Disconnect a client that reads nothing of its response for this long.  The
 * timeout is generous, because the client may be stopped in a debugger, or its
 * machine may be suspended.  etcd would wait for such a client, too.
 */
#define CONN_STALL_NS 600000000000ull
/*
 * Use this shorter timeout at the connection limit, or if the unread output of
 * all clients exceeds half of PROCESS_OUTPUT_MAX.
 */
#define CONN_STALL_SHORT_NS 30000000000ull
/*
 * After refusing a request, keep reading the rest of the request until
 * CONN_LINGER_NS have passed or CONN_LINGER_BYTES have arrived.  Closing the
 * connection earlier would reset it, and the client would lose the response.
 */
#define CONN_LINGER_NS 2000000000ull
#define CONN_LINGER_BYTES (8u << 20)
/*
 * While the process drains, wait this long for the first bytes of a new
 * connection.  They may follow a TLS handshake.
 */
#define CONN_FIRST_INPUT_NS 1000000000ull
#define CONN_OUT_HIGH (256u * 1024) /* limit of a connection's output buffer */
#define CONN_ADDRESS_MAX 64
#define CONN_WHO_MAX 72

struct conn_protocol {
	/* Create conn->state.  Return 0 or -ENOMEM. */
	int (*open)(struct conn *);
	/* Handle received bytes.  Return false to stop reading; the connection
	 * is then closed after its responses were written. */
	bool (*input)(struct conn *, const uint8_t *, size_t);
	/* Return memory for the next *len bytes, which input() then need not
	 * copy, or NULL.  This function can be NULL. */
	uint8_t *(*input_room)(struct conn *, size_t *len);
	/* Fill conn->out up to CONN_OUT_HIGH. */
	void (*output)(struct conn *);
	/* Return true if the head of a request is incomplete. */
	bool (*has_partial_head)(const struct conn *);
	/* Return true if there are responses that cannot be moved to conn->out
	 * until the client reads.  NULL: the protocol has no such responses. */
	bool (*has_unsent)(const struct conn *);
	/* Return true if no request is open. */
	bool (*is_idle)(const struct conn *);
	/*
	 * Called when the client has closed its sending side.  Return true if
	 * the client may still be reading its responses.  NULL: assume that the
	 * client has disconnected.
	 */
	bool (*may_still_read)(const struct conn *);
	/*
	 * Called when the client has disconnected, or does not read its
	 * responses.  Drop the read-only requests.  The other requests still
	 * run to completion before the connection is closed.  NULL: close the
	 * connection immediately.
	 */
	void (*on_disconnect)(struct conn *);
	/*
	 * Called repeatedly while the process drains.  Make the client leave,
	 * and end the requests that wait for an event.  Return true if the
	 * connection can be closed once the client is silent.
	 */
	bool (*drain)(struct conn *);
	void (*close)(struct conn *);
};

struct conn {
	struct process *process;
	/* NULL if out of memory */
	const struct conn_protocol *protocol;
	void *state; /* belongs to the protocol */
	struct mp_buf out;
	struct inserts inserts; /* of `out` */
	size_t out_sent;	/* of conn_output_len() */
	/* bytes of output that are included in process.output_bytes */
	size_t output_counted;
	/* the next write is probably one of many with the same bytes */
	bool has_shared_output;
	uint64_t active_ns;  /* time of the last read or write */
	uint64_t head_ns;    /* start of the wait for a request head */
	bool is_input_ended; /* no more input will be read */
	bool is_paused;	     /* no input is read until conn_resume() */
	bool has_resumed;    /* and has begun no call since then */
	uint64_t resumed_ns;
	/* the connection is closed after all output was written */
	bool is_closing;
	bool resets;	   /* see conn_set_reset() */
	bool is_lingering; /* everything was written; discard further input */
	bool discards_output; /* write nothing: the client has disconnected */
	/* the client has disconnected, and its input was read */
	bool is_disconnected;
	size_t linger_bytes;
	bool is_dead, is_dirty, is_writing;
	bool is_waiting; /* it is dirty, but in the list process.waiting */
	char address[CONN_ADDRESS_MAX]; /* IP address of the client, or "" */
	unsigned listener; /* 0: the main one; else 1 + index of a named one */
	struct user_count *origin; /* see connection_limit.h */
	struct fair_sender sender; /* its user is 0 until has_who is set */
	struct usage usage;
	bool has_who;
	/* the process has logins, and the client has shown no certificate */
	bool needs_login;
	bool has_login; /* the client has proved that it is a user */
	char who[CONN_WHO_MAX];
	char program[LOAD_PROGRAM_MAX]; /* as the client has named it, or "" */
	char last_login[CONN_WHO_MAX];	/* if each request has its own */
	uint8_t block_steps;	   /* 0: not blocked, see blocked_conns.h */
	bool holds_output;	   /* until the next of these steps */
	struct upstream *upstream; /* calls to raftd for this client */
	/* These belong to the service, see gateway/grpc/call_queue.h. */
	uint32_t waiting_calls, begun_calls;
	uint64_t strict_until_ns, lost_after_ns;
	TAILQ_ENTRY(conn) link, dirty, paused;
};

static inline size_t
conn_output_len(const struct conn *c)
{
	return c->out.len + c->inserts.len;
}

static inline const char *
conn_get_origin(const struct conn *c)
{
	return c->origin->address;
}

static inline const struct block *
conn_find_block(const struct conn *c)
{
	return blocks_find(&c->process->blocks, c->who, conn_get_origin(c));
}

/*
 * Write the name that a user has in raftd.access(5).  Return false if the user
 * has none, because its name is too long or contains a NUL.
 */
bool conn_format_login(char who[CONN_WHO_MAX], struct mp_span user);
/* Change the protocol of the connection.  Return 0 or -ENOMEM. */
int conn_set_protocol(struct conn *, const struct conn_protocol *);
/*
 * Stop reading until conn_resume().  Bytes that were already read are still
 * handled.
 */
void conn_pause(struct conn *);
void conn_resume(struct conn *);
/* Begin or stop to read, without pausing.  Return false if out of memory. */
bool conn_set_reading(struct conn *, bool reads);
/* Schedule a write.  Call this when the connection has new output. */
void conn_mark_dirty(struct conn *);
/* Stop reading, and close after all responses were written. */
void conn_finish(struct conn *);
void conn_abort(struct conn *); /* close now, without writing the rest */
/*
 * Choose whether the client sees the end of the connection as an error, even if
 * this process dies.  This works only for TCP without TLS.
 */
void conn_set_reset(struct conn *, bool resets);
/* Show the client the end of the connection, but keep handling its input. */
void conn_end_output(struct conn *);
void conn_drain_all(struct process *); /* see process_drain() */
void conn_flush_all(struct process *);
void conn_tick(struct process *); /* check timeouts, about once per second */
void conn_close_all(struct process *);

/* ---- called by the process_env ------------------------------------------- */

/*
 * Serve a new client, after conn_make_room().  The struct is zero, except for
 * its address and its listener.
 */
void conn_start(struct process *, struct conn *, const char *origin);
/* Replace *buf and *len if the protocol has its own memory for the input. */
void conn_choose_buffer(struct conn *, uint8_t **buf, size_t *len);
/* Handle received bytes.  Return true if more may follow in this turn. */
bool conn_input(struct conn *, const uint8_t *, size_t);
void conn_input_ended(struct conn *);
void conn_writable(struct conn *);

static inline bool
conn_wants_input(const struct conn *c)
{
	return !c->is_dead && !c->is_input_ended && !c->is_paused;
}

#endif
