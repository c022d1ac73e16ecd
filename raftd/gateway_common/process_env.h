/*
 * process_env.h - everything that a gateway process needs from the outside.
 *
 * raftd-kafka and raftd-gateway reach clocks, random numbers, timers, raftd and
 * their clients only through a struct process_env.  os/ implements it with
 * libevent and the client library, and tests/sim/gateways/ simulates it.
 *
 * The services do not use this struct themselves.  They call the functions of
 * process.h, timer.h, upstream.h and connection.h.
 *
 * No function of the struct runs a callback before it returns.
 */
#ifndef RAFTD_GATEWAY_COMMON_PROCESS_ENV_H
#define RAFTD_GATEWAY_COMMON_PROCESS_ENV_H

#include <sys/types.h>
#include <sys/uio.h>

#include "raftctl/lib/client/client.h"
#include "raftctl/lib/users/password.h"

struct caller;
struct conn;
struct process;
struct timer;

/* A call to raftd.  The fields are the arguments of client_call(). */
struct upstream_call {
	const char *method;
	struct mp_span params;
	unsigned flags;
	uint32_t timeout_ms;
	client_cb *cb;
	void *ctx;
	const struct trace_context *trace; /* NULL: none */
	uint32_t wait_ms;		   /* see client_let_wait() */
	void **handle; /* gets the argument for abandon(); can be NULL */
	/* further bytes of the params and their position, see client_lend() */
	struct mp_span lent;
	size_t lent_at;
};

/* Work that would take too long for the event loop. */
struct process_job {
	/* Runs at any time, maybe in a thread.  It may use only `ctx`. */
	void (*work)(void *ctx);
	void (*done)(void *ctx); /* runs in the event loop, after work() */
	void *ctx;
};

struct process_env {
	uint64_t (*now_ns)(const struct process *);
	uint64_t (*wall_ms)(const struct process *);
	bool (*random)(const struct process *, void *out, size_t len);
	/* Write one line to the server's log, unless that would block. */
	void (*warn)(const struct process *, const char *text);

	/* Timers; see timer.h. */
	void (*timer_init)(struct timer *);
	bool (*timer_start)(struct timer *, uint64_t ns);
	void (*timer_fire)(struct timer *);
	void (*timer_stop)(struct timer *);
	bool (*timer_is_pending)(const struct timer *);

	/* Calls to raftd.  The contract is that of client.h. */
	bool (*caller_open)(struct caller *, client_notify_cb *, void *ctx);
	void (*caller_close)(struct caller *);
	int (*call)(struct caller *, const struct upstream_call *);
	size_t (*pending)(const struct caller *);
	bool (*is_full)(const struct caller *);
	void (*abandon)(void *handle, bool is_certain);

	/* Accept clients from now on: call conn_start() for each of them. */
	void (*listen)(struct process *);
	/* Begin or stop to call conn_input() and conn_input_ended(). */
	bool (*conn_read)(struct conn *, bool reads);
	/*
	 * Return the number of bytes written, or -1 if the connection is
	 * broken.  After returning 0, call conn_writable() when there is room.
	 */
	ssize_t (*conn_write)(struct conn *, const struct iovec *, int count);
	/*
	 * Write the name of the client to conn->who, if it is known.  Return
	 * true if the client has a certificate or is a Unix user.
	 */
	bool (*conn_identify)(struct conn *);
	void (*conn_set_reset)(struct conn *, bool resets);
	bool (*conn_shutdown)(struct conn *); /* end the output */
	void (*conn_free)(struct conn *);

	/* Start a job.  A process runs at most one job at a time. */
	bool (*job_start)(struct process *, const struct process_job *);
	/* Wait until work() is not running, and never call done(). */
	void (*job_cancel)(struct process *);
	struct password_cost password_cost;
};

#endif
