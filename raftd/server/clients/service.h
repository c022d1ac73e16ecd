/*
 * service.h - serve the clients that use MessagePack-RPC: listeners,
 * connections, requests and answers.
 *
 * A read callback reads at most one buffer and splits it into messages.  It
 * passes the messages to host_client_request(), which queues them.  Answers are
 * queued per connection, and service_flush() writes them with one writev(2) per
 * connection in each turn.
 *
 * Each connection has a unique number, which the host uses as the ID of the
 * client.
 *
 * The PAUSE_CONN_* bits are the reasons to stop reading from a connection.
 * The service resumes reading when no bit is set.  backpressure.h says when it
 * refuses requests instead.
 *
 * An idle connection has no buffer.  All connections read into one shared
 * buffer, and a connection needs its own buffer only for an incomplete message.
 *
 * The hello request of a client can name a group.  If another process on this
 * server serves that group, the service passes the connection to that process.
 * Otherwise the service looks up the group in the cluster, and sends the client
 * an error that contains the result of the lookup.
 *
 * accept.c decides which client is dropped when connections run out.
 *
 * The answer to a malformed message is [1, 0, error, nil].  After sending this
 * answer, the service closes the connection.
 *
 * Threads: the event thread.
 *
 * Format: raftrpc(5).
 */
#ifndef RAFTD_SERVER_CLIENTS_SERVICE_H
#define RAFTD_SERVER_CLIENTS_SERVICE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/base/errtext.h"
#include "raftctl/lib/records/blocks.h"
#include "raftctl/lib/tls/tls.h"
#include "raftd/host/host.h"
#include "raftd/server/os/net.h"
#include "raftd/server/rules/rule_set.h"

#define SERVICE_LISTENERS_MAX 5
/*
 * Size of the name with which a client is passed to another group.  For a TLS
 * client, a space and its address follow, because the other process sees only
 * a local socket.
 */
#define SERVICE_PASSED_NAME_MAX (ACCESS_WHO_MAX + 64)
/*
 * Maximum total bytes of answers that clients have not read yet.  Above this
 * limit, the user with the most unread bytes loses its largest connection.
 */
#define SERVICE_OUTPUT_TOTAL_MAX (1024u << 20)
/*
 * Maximum total bytes of incomplete messages from all clients.  Above this
 * limit, the client that has been silent for the longest time gets an error.
 */
#define SERVICE_INPUT_TOTAL_MAX (512u << 20)
/*
 * An incomplete message of up to this length is copied out of the shared
 * buffer.  If the message is longer, the connection keeps the buffer.
 */
#define SERVICE_STASH_MAX 4096
/*
 * After sending an error, read and discard input until SERVICE_LINGER_NS have
 * passed or SERVICE_LINGER_BYTES have been read.  Otherwise the kernel may
 * reset the connection, and the client would lose the error.
 */
#define SERVICE_LINGER_NS 2000000000ull
#define SERVICE_LINGER_BYTES (8u << 20)

enum {
	PAUSE_CONN_REQUESTS = 1, /* too many open requests */
	PAUSE_CONN_OUTPUT = 2,	 /* the client does not read its answers */
	PAUSE_CONN_HOST = 4,	 /* see backpressure_lacks_room() */
	PAUSE_CONN_LOOKUP = 8,	 /* the group is being looked up */
	PAUSE_CONN_END = 16,	 /* notifications wait at the end of input */
	PAUSE_CONN_BLOCK = 32,	 /* see blocked_clients.h */
	PAUSE_CONN_RULES = 64,	 /* the access rules are not known yet */
};

/* Functions to reach the other groups. */
struct service_route {
	void *ctx;
	/* Pass a connection to another group, with the name of the client and
	 * the bytes that were read.  Return 1 on success, and 0 if this server
	 * does not know the group.  After an error, return a negative value
	 * with the reason in *why. */
	int (*pass)(void *ctx, const char *group, const char *who, int fd,
	    const void *, size_t len, struct wire_error *why);
	/* Pass a socket before its TLS handshake.  Return false unless a
	 * process of the group has received it. */
	bool (*pass_socket)(void *ctx, const char *group, int fd);
	/* Look up a group in the list of the cluster's groups, which can have
	 * several pages.  put_lookup() writes the parameters of a "list"
	 * request for the page after the key `after`.  read_lookup() reads the
	 * answer.  It sets *after and returns 1 if the next page is needed.
	 * Otherwise it returns 0, with the error for the client in *why. */
	void (*put_lookup)(
	    void *ctx, struct mp_span after, struct mp_buf *params);
	int (*read_lookup)(void *ctx, const char *group, struct mp_span answer,
	    struct mp_span *after, struct wire_error *why);
};

struct service_options {
	size_t frame_len_max;
	uint32_t connections_max;
	uint32_t admins_max;   /* extra connections for local administrators */
	uint32_t gateways_max; /* extra connections for gateways */
	uint32_t requests_max; /* limit of open requests per connection */
	/* maximum bytes of unread answers per connection; the service stops
	 * reading requests at 1/16 of this limit */
	size_t output_bytes_max;
	/* maximum total bytes of incomplete messages from all clients */
	size_t input_bytes_max;
	struct tls *tls;	/* for TCP; NULL: no TLS */
	uint32_t group;		/* group that this process serves */
	const char *group_name; /* its name, or NULL */
	/* NULL if there are no other groups */
	const struct service_route *route;
	const struct access *access; /* NULL: everything is allowed */
	unsigned access_version;     /* increased for each new `access` */
	bool log_changes;	     /* log each change and its client */
	/* Return the users in the last report of a gateway, or NULL.  See
	 * raftctl/lib/wire/gateway_users.h.  This function can be NULL. */
	const struct mp_buf *(*get_gateway_users)(
	    const void *ctx, bool is_kafka);
	const void *gateway_ctx;
};

struct event_base;
struct service;

struct service_stat {
	uint64_t connections, accepted, refused;
	/* slow: clients disconnected because they did not read their answers */
	uint64_t requests, malformed, slow;
	uint64_t flooded; /* requests refused because of overload */
	size_t output_bytes, input_bytes;
};

/*
 * Create the service.  This function takes ownership of the listeners, even
 * after an error.
 */
int service_new(struct event_base *, struct host *,
    const struct service_options *, struct net_listener *, unsigned count,
    struct service **);
void service_free(struct service *);
/* New access rules end the open reads and watches that they forbid. */
void service_set_options(struct service *, const struct service_options *);
/* Change only the access rules in the options. */
void service_set_rules(struct service *, const struct rule_set *);
/* Set the list of blocked clients, see blocked_clients.h. */
void service_set_blocks(struct service *, const struct blocks *);
/* Note that all processes of the server have the list of this revision. */
void service_confirm_blocks(struct service *, uint64_t rev);

/*
 * Add a connection that another process has accepted, with the name of the
 * client and the bytes that were already read.  The service takes ownership of
 * `fd` and of the buffer, which must come from malloc().
 */
void service_add_connection(
    struct service *, int fd, const char *name, uint8_t *, size_t len);
/* Add a socket that another process has passed before the TLS handshake. */
void service_add_tls_socket(struct service *, int fd);

/* Implementation of host_env.client_send. */
void service_send(struct service *, uint64_t client, const struct host_reply *);
/* Implementation of host_env.client_backlog. */
size_t service_backlog(const struct service *, uint64_t client);
/* Implementation of host_env.client_user. */
uint64_t service_user(const struct service *, uint64_t client);
/* Implementations of host_env.client_has_read and client_has_added. */
void service_count_read(struct service *, uint64_t client, uint64_t ns);
void service_count_added(
    struct service *, uint64_t client, const struct fsm_entries *);
/*
 * Write the queued answers, and resume reading from connections that no longer
 * need a pause.  Call this after each turn.  Call it before a turn, too,
 * because it waits until the log has the line of each queued change.
 */
void service_flush(struct service *);
/* Handle timeouts.  Return the next deadline (mono_ns), or UINT64_MAX. */
uint64_t service_tick(struct service *, struct host_time);
/*
 * Write the listening addresses to buf, comma-separated, with the actual ports.
 */
void service_addresses(const struct service *, char *buf, size_t size);
/* Close the listeners, so that no new clients connect. */
void service_stop_listening(struct service *);
/* Accept the connections that wait in the backlog of the listeners. */
void service_accept_waiting(struct service *);
/*
 * Make further writes of clients on Unix sockets fail, so that these clients
 * know that their request was not sent.  TCP cannot do that.  Return true if
 * no connection has unread input.
 */
bool service_end_input(struct service *);
/* Return whether all queued answers were written. */
bool service_is_flushed(const struct service *);
void service_stat(const struct service *, struct service_stat *);

#endif
