/*
 * process.h - code that all gateway processes share: client connections, timers
 * and calls to raftd.
 *
 * The process has no persistent state: if it is killed, raftd starts it again,
 * and clients reconnect.  Before an orderly stop, the process drains: it
 * accepts no new clients, finishes the open requests, and closes each
 * connection when the client loses nothing.
 *
 *	connection.h	connections: read and write bytes, for any protocol
 *	connection_limit.h	which client to drop when connections run out
 *	blocked_conns.h	clients that are shut out
 *	usage.h		the memory of each connection and user
 *	upstream.h	calls to raftd, with the rights of a client
 *	timer.h		timers
 *	process_env.h	what all of this needs from the outside
 *	os/		the real implementation of that
 *
 * The struct of each gateway process, such as struct gateway, begins with a
 * struct process.  Each gateway provides its callbacks in a struct
 * process_service.
 *
 * One thread, one event loop.
 */
#ifndef RAFTD_GATEWAY_COMMON_PROCESS_H
#define RAFTD_GATEWAY_COMMON_PROCESS_H

#include <bsd/sys/tree.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "raftctl/lib/base/shares/user_counts.h"
#include "raftctl/lib/records/blocks.h"
#include "raftctl/lib/wire/mp.h"
#include "raftd/gateway_common/process_env.h"
#include "raftd/gateway_common/timer.h"

/*
 * Limit on the total buffered output for all clients; above it, large responses
 * are refused, see usage.h.
 */
#define PROCESS_OUTPUT_MAX (512u << 20)
/*
 * While the process drains, a client gets this long to react: to read a
 * response, or to send a request that it has already begun.
 */
#define PROCESS_REACTION_NS (200 * TIMER_MS)

struct conn;
struct conn_protocol;
struct fixed_tables;
struct gateway_users;
struct process;
struct upstream;
TAILQ_HEAD(conn_list, conn);
RB_HEAD(upstream_tree, upstream);

struct process_service {
	const char *program; /* name in error messages */
	/* option of raftd that starts this program */
	const char *option;
	const struct conn_protocol *protocol; /* protocol of new connections */
	/* Read the settings that only this service has.  Return false if they
	 * are invalid. */
	bool (*settings)(struct process *, const struct mp_map *);
	/* Create the state of the service.  Return false if out of memory.
	 * NULL: the service has no state. */
	bool (*start)(struct process *);
	void (*stop)(struct process *);
	/* called at the start and then once per second */
	void (*tick)(struct process *);
	/* Add a row for each table that clients can fill, for raftd. */
	void (*add_tables)(struct process *, struct fixed_tables *);
	/* Add the users that have Kafka groups.  This can be NULL. */
	void (*add_users)(struct process *, struct gateway_users *);
	/* Return the encoded lag of readers, or nothing.  This can be NULL. */
	struct mp_span (*get_lag)(struct process *);
	/* The service can attach state to an upstream.  is_used() returns true
	 * while this state is in use, and free_state() frees it.  NULL: there
	 * is no such state. */
	bool (*is_used)(const struct upstream *);
	void (*free_state)(struct upstream *);
	/* Apply new blocks to requests that have a login of their own.  NULL:
	 * all requests of a connection have the same name. */
	void (*review_blocks)(struct process *);
	/* Note a new version of the access rules.  NULL: raftd checks all
	 * requests of the service. */
	void (*expect_rules)(struct process *, uint64_t version);
	/* Gets the notifications for the calls of the process itself, like
	 * client_on_notify().  Its context is the process.  It can be NULL. */
	client_notify_cb *on_notice;
};

struct process {
	const struct process_service *service;
	struct process_env *env;
	struct timer tick, flush, block_step;
	bool is_unix; /* the listening socket is a Unix socket */
	bool has_tls; /* clients over TCP use TLS */
	/* a client without a certificate must log in with a password */
	bool has_logins;
	bool is_open; /* the process accepts clients */
	bool is_draining;
	uint64_t drain_ns; /* time when the draining began */
	/* tasks that outlive their connections, and delay the end of a drain */
	size_t cleanups;
	size_t value_len_max;
	uint32_t connections_max, connections;
	struct conn_list conns, dirty, paused;
	struct conn_list waiting;   /* for their turn to write shared output */
	struct user_counts origins; /* of the connections */
	uint64_t accepted;	    /* connections so far */
	uint64_t refused; /* connections refused, or closed to make room */
	uint64_t refusal_warning_ns; /* earliest time for the next one */
	size_t output_bytes;
	size_t turn_bytes; /* written by the current conn_flush_all() */
	struct upstream_tree upstreams;
	uint32_t upstream_count;
	LIST_HEAD(, caller) callers; /* the connections to raftd */
	uint64_t caller_count;
	uint64_t spare_fds; /* beyond those for clients and the process */
	struct blocks blocks;
};

/* Return the monotonic time in ns. */
static inline uint64_t
process_now(const struct process *d)
{
	return d->env->now_ns(d);
}

/* Return the milliseconds since 1970. */
static inline uint64_t
process_wall_ms(const struct process *d)
{
	return d->env->wall_ms(d);
}

/* Get at most 256 secret random bytes.  Return false after an error. */
static inline bool
process_random(const struct process *d, void *out, size_t len)
{
	return d->env->random(d, out, len);
}

/* A callback that ignores the result of a call. */
void process_ignore_reply(const struct client_reply *, void *ctx);

/*
 * Start the service and the timers.  The caller has set `service` and `env`,
 * and has passed the settings to the service.  The rest of the struct is zero,
 * except for the limits.  Return false if out of memory.
 */
bool process_open(struct process *);
void process_close(struct process *);
/* Begin to accept clients.  Call this when the service is ready. */
void process_accept_clients(struct process *);
/*
 * Begin or continue to drain.  Call this every few milliseconds after the last
 * client was accepted.  Return true when the process can exit.
 */
bool process_drain(struct process *);

#endif
