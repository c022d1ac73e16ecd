/*
 * os_process.h - run a gateway process on the operating system.
 *
 * raftd starts such a process (raftd/server/children/start_gateways.h) with a
 * listening socket on PROCESS_FD_LISTENER and settings on PROCESS_FD_CHANNEL.
 * The process exits when it has drained, or when raftd closes this channel.
 *
 *	os_process.c	the event loop and the settings
 *	os_env.c	clocks, timers, calls to raftd, and the thread for jobs
 *	sockets.c	the sockets of clients
 */
#ifndef RAFTD_GATEWAY_COMMON_OS_OS_PROCESS_H
#define RAFTD_GATEWAY_COMMON_OS_OS_PROCESS_H

#include <event2/event.h>
#include <event2/event_struct.h>
#include <pthread.h>

#include "raftctl/lib/base/listener_address.h"
#include "raftctl/lib/client/servers/endpoint.h"
#include "raftctl/lib/tls/tls.h"
#include "raftctl/lib/wire/kafka_listeners.h"
#include "raftd/gateway_common/os/refusal_log.h"
#include "raftd/gateway_common/process.h"

#define PROCESS_FD_CHANNEL 3
#define PROCESS_FD_LISTENER 4
#define OS_READ_LEN 65536
#define OS_LISTENERS_MAX ((1 + KAFKA_LISTENERS_MAX) * LISTENER_SOCKETS_MAX)

struct os_process {
	struct process_env env; /* first member, see os_of() */
	struct event_base *base;
	struct refusal_log refusals;
	/* the listening sockets, and the number of each one's listener */
	struct event accept[OS_LISTENERS_MAX];
	unsigned listener_of[OS_LISTENERS_MAX];
	unsigned listeners;
	struct event channel, drain;
	struct tls *tls;	  /* for clients over TCP; NULL: no TLS */
	char socket[256];	  /* of raftd */
	struct endpoint endpoint; /* the same, parsed for the first call */
	struct process_job job;
	pthread_t job_thread;
	int job_fd; /* readable when the thread has finished */
	struct event job_finished;
	uint8_t input[OS_READ_LEN];
};

static inline struct os_process *
os_of(const struct process *d)
{
	return (struct os_process *)d->env;
}

/*
 * Run the process and return its exit status.  The caller must first set the
 * struct to zero.
 */
int os_process_run(struct process *, const struct process_service *);
/*
 * Open a process without a listening socket and without settings, for tests.
 * Return false if out of memory.
 */
bool os_process_open(struct process *, const struct process_service *);
void os_process_close(struct process *);

/* os_env.c */
void os_env_init(struct process_env *);

/* sockets.c */
void sockets_init_env(struct process_env *);
/*
 * Add a socket, which accepts clients when the process is ready.  `listener` is
 * 0 for the main listener, and counts the named ones from 1.
 */
void sockets_add_listener(struct process *, int fd, unsigned listener);
/*
 * Stop listening in two steps, a few milliseconds apart.  The first step admits
 * no new clients.  The second step accepts those that have connected.
 */
void sockets_hold_new_clients(struct process *);
void sockets_close_listeners(struct process *);
/* Serve a client.  The process closes the descriptor. */
void sockets_add(struct process *, int fd);

#endif
