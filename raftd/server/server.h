/*
 * server.h - the state of one raftd server, and its event loop.
 *
 * Each of these files calls only the files after it:
 *	start.c		opens and closes all parts of the server
 *	server.c	runs the event loop
 *	open_port.c	warns of a port that bypasses authentication
 *	spread_policy.c	passes on the blocks and the stored access rules
 *	root_users.c	finds the etcd users with the role root
 *	store_memory.c	warns if the stores outgrow the memory
 *	reload.c	applies the settings that can change
 *	host_env.c	serves the calls of the host
 */
#ifndef RAFTD_SERVER_SERVER_H
#define RAFTD_SERVER_SERVER_H

#include <event2/event.h>
#include <stdbool.h>
#include <stdint.h>

#include "raftd/host/host.h"
#include "raftd/server/conf/conf.h"
#include "raftd/server/conf/wildcard_hint.h"
#include "raftd/server/monitor/monitor.h"
#include "raftd/server/open_port.h"
#include "raftd/server/os/fdpass.h"
#include "raftd/server/os/net.h"
#include "raftd/server/rules/rule_set.h"
#include "raftd/server/spread_policy.h"
#include "raftd/server/store_memory.h"

#define SERVER_SIGNALS 5
/*
 * The event thread may sync the log itself if at most this many requests and
 * messages arrive per millisecond.  At that rate, the sync delays only a few of
 * them.  The rate is measured every SERVER_COUNT_NS.
 */
#define SERVER_QUIET_MAX 20

/* Programs that serve clients of other protocols, see start_gateways.h. */
enum gateway_kind { GATEWAY_HTTP, GATEWAY_KAFKA, GATEWAYS };

static const char *const gateway_name[GATEWAYS] = {
    [GATEWAY_HTTP] = "gateway",
    [GATEWAY_KAFKA] = "kafka",
};

struct server {
	struct conf *conf;
	int argc;
	char **argv;
	struct event_base *base;
	struct disk disk;
	bool has_disk;
	int archive_fd; /* holds the lock of archive_claim(), or is -1 */
	struct host *host;
	struct storage *storage;
	struct peers *peers;
	struct address_cache *addresses; /* NULL until `join` needs it */
	struct service *service;
	struct tls *client_tls, *peer_tls; /* NULL: no TLS */
	uint64_t certificate_check_ms;	   /* wall time of the next check */
	struct rule_set rules;
	char access_digest[ACCESS_DIGEST_MAX]; /* of rules.file, or "" */
	/* number of request IDs that each user has taken */
	/* client listeners; the last one is a copy of `internal` */
	struct net_listener client[CONF_CLIENTS_MAX + 1];
	/* number of listeners that `service` does not own yet */
	unsigned clients;
	struct open_port open_port;
	struct wildcard_hint wildcard;
	struct store_memory store_memory;
	struct health_sender health; /* in a group process */
	struct policy policy;
	struct net_listener http;
	struct net_listener gateway_listener[GATEWAYS];
	/* in the order of conf->kafka_listener */
	struct net_listener kafka_listener[KAFKA_LISTENERS_MAX];
	unsigned kafka_listeners;
	struct gateway_process *gateway[GATEWAYS]; /* NULL: not started */
	/* The gateways connect to this listener.  After startup, `service` owns
	 * it. */
	struct net_listener internal;
	char internal_address[HOST_ADDR_MAX];
	size_t frame_len_max; /* longest message of a client */
	/* for the Kafka gateway; NULL and -1 without one */
	struct shared_reads *shared_reads;
	int shared_reads_fd;
	struct event *timer;
	uint64_t timer_ns; /* when `timer` fires; UINT64_MAX: never */
	bool due;	   /* run the next turn without waiting for an event */
	struct event *signal[SERVER_SIGNALS];
	bool stopping, done;
	bool has_refused_tls; /* the last reload has kept the old TLS files */
	uint64_t stop_ns;     /* end of the grace period */
	/* end of the wait for the gateways; 0: the server is not waiting */
	uint64_t drain_ns;
	uint64_t stopping_ns; /* time when the server stopped serving */
	/* the last measurement: its message count and its time */
	uint64_t input, input_ns;
	uint64_t input_rate; /* messages per millisecond */
	/* while stopping: the request count, and the time of its last change */
	uint64_t requests, request_ns;
	unsigned last_reads;	/* see SERVER_LAST_READS_MAX */
	uint64_t measure_ns;	/* next measurement of the free space */
	struct saver *snapshot; /* NULL: no snapshot is being written */
	struct scrub *scrub;
	struct span_writer *spans; /* NULL: no trace file */
	struct monitor monitor;
	struct groups *groups; /* NULL except in the first process */
	/* the next two are NULL in the first process */
	struct group_process *group_process;
	struct event *channel; /* channel to the first process */
	uint32_t share;	       /* number of groups that share the memory */
	const char *waits_for; /* as last reported, see host_waits_for() */
	bool is_group_removed;
	bool is_unneeded; /* this replica was never added to its group */
	bool is_restart;  /* not the first start in this process */
	bool restarts;	  /* start the server again, see host_needs_restart() */
};

/* Create the event base and the events of the loop.  Return 0 or -errno. */
int server_open_base(struct server *);
int server_open_signals(struct server *);
int server_open_channel(struct server *);
/* Handle a message of a channel.  Take ownership of its descriptor and data. */
void server_handle_message(void *server, struct fdpass_message *);
/* After startup, let the event loop handle SIGTERM and SIGINT. */
int server_handle_stop_signals(struct server *);
/*
 * Run the event loop until the server stops or another thread becomes the event
 * thread.  storage_serve() calls this function on different threads.
 */
bool server_run_loop(void *ctx);
/*
 * Close all connections.  Call this before s->host is freed, because s->host is
 * notified of each closed connection.
 */
void server_close_connections(struct server *);
/*
 * Return how much memory old revisions may use in this process.  By default,
 * all groups of the server share a tenth of the memory.  This leaves enough
 * memory for the key-value store, even at its size limit.
 */
uint64_t server_history_bytes(const struct server *);

#endif
