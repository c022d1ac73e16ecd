/*
 * process.h - code that all gateway processes share: the listening socket from
 * raftd, client connections, and calls to raftd.
 *
 * raftd starts such a process (raftd/server/children/start_gateways.h) with a
 * listening socket on PROCESS_FD_LISTENER and settings on PROCESS_FD_CHANNEL.
 * The process exits when raftd closes this channel.  The process has no
 * persistent state: if it is killed, raftd starts it again, and clients
 * reconnect.
 *
 *	connection.h	connections: read and write bytes, for any protocol
 *	upstream.h	calls to raftd, with the rights of a client
 *
 * The struct of each gateway process, such as struct gateway, begins with a
 * struct process.  Each gateway provides its callbacks in a struct
 * process_service.
 *
 * One thread, one event loop.
 */
#ifndef RAFTD_GATEWAY_COMMON_PROCESS_H
#define RAFTD_GATEWAY_COMMON_PROCESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "raftctl/lib/tls/tls.h"
#include "raftctl/lib/wire/mp.h"

#define PROCESS_FD_CHANNEL 3
#define PROCESS_FD_LISTENER 4
/*
 * Limit on the total buffered output for all clients; above it, large responses
 * are refused.
 */
#define PROCESS_OUTPUT_MAX (512u << 20)

struct client_reply;
struct conn;
struct conn_protocol;
struct process;
struct event;
struct event_base;
struct upstream;
TAILQ_HEAD(conn_list, conn);
TAILQ_HEAD(upstream_list, upstream);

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
	/* The service can attach state to an upstream.  is_used() returns true
	 * while this state is in use, and free_state() frees it.  NULL: there
	 * is no such state. */
	bool (*is_used)(const struct upstream *);
	void (*free_state)(struct upstream *);
};

struct process {
	const struct process_service *service;
	struct event_base *base;
	struct event *accept, *channel, *tick, *flush;
	struct tls *tls; /* for clients over TCP; NULL: no TLS */
	bool is_unix;	 /* the listening socket is a Unix socket */
	bool is_open;	 /* the process accepts clients */
	char socket[256];
	size_t value_len_max;
	uint32_t connections_max, connections;
	struct conn_list conns, dirty;
	size_t output_bytes;
	struct upstream_list upstreams;
	uint32_t upstream_count;
};

uint64_t process_now(void); /* monotonic time in ns */

/* Start a timer, unless it is pending already. */
void process_start_timer(struct event *, unsigned ms);

/* A callback that ignores the result of a call. */
void process_ignore_reply(const struct client_reply *, void *ctx);

/*
 * Run the process and return its exit status.  The caller must first set the
 * struct to zero.
 */
int process_run(struct process *, const struct process_service *);
/*
 * Create the event loop.  Return false if out of memory.  Tests pass -1 for
 * `listener` and `channel`, because they have neither.
 */
bool process_open(struct process *, const struct process_service *,
    int listener, int channel);
void process_close(struct process *);
/* Begin to accept clients.  Call this when the service is ready. */
void process_accept_clients(struct process *);

#endif
