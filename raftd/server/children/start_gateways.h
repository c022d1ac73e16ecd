/*
 * start_gateways.h - start and restart the programs that serve clients of other
 * protocols: lib/raftkit/raftd-gateway for HTTP and etcd, raftd-kafka for
 * Kafka.
 *
 * These gateways are separate programs, so that raftd does not parse other
 * protocols.  A gateway is a client of raftd, over a Unix socket that only the
 * server's own user can access.  In its `hello` request, the gateway names the
 * client that it acts for.  raftd keeps the listening socket open while a
 * gateway restarts.  New clients therefore wait instead of being refused, and
 * the port stays the same.
 *
 * A gateway inherits a control channel to raftd as descriptor
 * GATEWAY_FD_CHANNEL, and the listening socket as GATEWAY_FD_LISTENER.  Each
 * packet on the channel is a map of settings.  raftd sends a packet when the
 * gateway starts, and after each change of the settings:
 *	socket		address at which the gateway connects to raftd
 *	value_max	maximum length of a value
 *	batch_max	maximum length of a Kafka batch; 0: value_max
 *	connections	limit of connected clients
 *	progress_ms	interval of progress notifications for etcd's watches
 *	request_max	maximum size of a request; 0: derived from value_max
 *	txn_ops_max	maximum number of operations in a transaction
 *	partitions	default number of partitions of a Kafka topic
 *	creates		true: create a missing Kafka topic when a client uses it
 *	session_min_ms, heartbeat_min_ms
 *			lower bounds for the settings of consumer groups
 *	access		version of the access rules; 0: there are none
 *	login		true: a client without a certificate must log in
 *	insecure	true: accept passwords without TLS
 *	metrics		true: raftd serves metrics, so report the lag
 *	listeners	names of the further listeners, in their order
 *	sockets		for each additional socket, the number of its listener:
 *			0 for the main one, 1 for the first name, and so on
 *	ca, cert, key	TLS files; missing without TLS
 * A packet with the key `drain` has no settings.  It makes the gateway refuse
 * new clients, finish its requests and exit.  The gateway exits immediately
 * when the channel is closed.  It therefore also exits if raftd is killed.
 * A packet with the key `blocks` has only the list of blocked clients.
 *
 * A gateway sends a report on the same channel at its start, and within a
 * second after each change.  A report is a map:
 *	tables		its fixed tables, see raftctl/lib/wire/fixed_tables.h
 *	users		see raftctl/lib/wire/gateway_users.h
 *	refused		connections that it has refused, or closed to make room
 *	lag		nil, or see raftctl/lib/lag/lag_table.h
 *
 * raftd-kafka also inherits the memory of raftctl/lib/wire/shared_reads.h, and
 * the listeners of raftctl/lib/wire/kafka_listeners.h.  If a listener has
 * several sockets, the additional ones follow in the next descriptors.
 *
 * Threads: the event thread.
 */
#ifndef RAFTD_SERVER_CHILDREN_START_GATEWAYS_H
#define RAFTD_SERVER_CHILDREN_START_GATEWAYS_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/base/errtext.h"
#include "raftctl/lib/tls/tls.h"
#include "raftctl/lib/wire/kafka_listeners.h"
#include "raftd/server/children/policy.h"

#define GATEWAY_FD_CHANNEL \
	3 /* same numbers as in raftd/gateway_common/process.h */
#define GATEWAY_FD_LISTENER 4
#define GATEWAY_RETRY_MIN_NS 100000000ull
#define GATEWAY_RETRY_MAX_NS 10000000000ull
/*
 * If a program has run for at least this long when it exits, reset its restart
 * delay to the minimum.
 */
#define GATEWAY_SETTLED_NS 30000000000ull

struct net_listener;

struct gateway_options {
	const char *name; /* "gateway" or "kafka", a static string */
	/* the main listener, and then the further ones, which have names */
	const struct net_listener *listener[1 + KAFKA_LISTENERS_MAX];
	const char *names[KAFKA_LISTENERS_MAX];
	unsigned named_count;
	int shared_reads_fd; /* -1: none; stays open, like the listener */
	const char *socket;
	uint64_t value_len_max, connections_max, client_output_max;
	uint64_t batch_len_max;
	uint64_t progress_ms, request_max, txn_ops_max;
	uint64_t partitions, election_ms;
	uint64_t session_min_ms, heartbeat_min_ms;
	bool creates;
	bool has_logins, is_insecure, has_metrics;
	uint64_t access_version;
	struct tls_files tls;
	/* Has the reported lag while the program runs, or is NULL.  It must
	 * stay valid like the listeners. */
	struct mp_buf *lag;
};

struct blocks;
struct event_base;
struct fixed_tables;
struct gateway_process;
struct mp_buf;

/*
 * Start the program.  The listeners and the name must stay valid until
 * gateway_process_free().  The other strings are needed only during this call.
 * The refusals of its reports are added to *refused.  Return 0, -ENOENT if the
 * program is not installed, or another -errno.
 */
int gateway_process_new(struct event_base *, const struct gateway_options *,
    uint64_t *refused, struct gateway_process **, struct errtext *);
/*
 * Send changed settings to the program.  Later restarts also use them.  The
 * listeners cannot change.
 */
void gateway_process_update(
    struct gateway_process *, const struct gateway_options *);
/* Change the settings only for later restarts. */
void gateway_process_store_settings(
    struct gateway_process *, const struct gateway_options *);
/* Send the packet of a policy, unless the program has it. */
enum policy_state gateway_process_send_policy(
    struct gateway_process *, const struct policy_message *, uint64_t now_ns);
/* Ask the program to finish its requests and exit.  Do not restart it. */
void gateway_process_drain(struct gateway_process *);
bool gateway_process_is_running(const struct gateway_process *);
/* Add the tables of the last report, unless the program has exited since. */
void gateway_process_add_tables(
    const struct gateway_process *, struct fixed_tables *);
/* Return the encoded users of that report.  The buffer can be empty. */
const struct mp_buf *gateway_process_users(const struct gateway_process *);
/* Kill the program if it is still running.  The argument can be NULL. */
void gateway_process_free(struct gateway_process *);

#endif
