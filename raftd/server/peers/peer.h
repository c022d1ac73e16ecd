/*
 * peer.h - the connections between servers.
 *
 * Each server opens a connection, called a link, to every other server and
 * sends its messages over that link.  The accepting side answers the handshake,
 * and then only reads.  Two servers therefore have two connections.  If one
 * process exits, both connections are closed, and the surviving server
 * immediately calls host_peer_gone().
 *
 * Handshake: the connecting side sends a "hello" request with a map as its
 * parameter.  The accepting side checks the request, and answers with its own
 * map or with an error.  The connecting side checks the answer.  An incoming
 * connection that has not completed the handshake is called a stranger.  Its
 * messages are limited to PEER_HELLO_LEN_MAX bytes, and the handshake has a
 * timeout.  There are at most PEER_STRANGERS_MAX strangers; a new one replaces
 * the oldest.
 *
 * The connecting side allows one election timeout for each round trip: for TCP,
 * for TLS and for the hello.  The time for the last two doubles whenever it was
 * too short.  The accepting side always allows the longest time.
 *
 * After a failure, the server reconnects immediately.  If that attempt fails,
 * the delay between attempts grows up to a quarter of the election timeout.
 * The server resolves host names for each attempt.  If the resolver does not
 * respond, the server uses the last known address.  If the member is connected
 * from another IP address, every second attempt uses that address.  If a member
 * has two possible addresses, the server tries them alternately.
 *
 * Limits: the send queue of a link holds at most backlog_bytes_max bytes plus
 * the longest message.  If a peer reads so slowly that the queue exceeds this
 * limit, the link is closed and the queue is discarded.  A single message can
 * be longer than the limit.
 *
 * If a length in a message is damaged, the following messages look like a part
 * of it, and its checksum may not be checked for hours.  The receiver therefore
 * closes the connection if a message takes longer than PEER_MESSAGE_NS.  The
 * link may only be slow, so each timeout doubles this limit for PEER_RAISED_NS.
 *
 * Threads: the event thread.
 *
 * Format: raftd/host/members/hello.c and raftd/host/base/message.c.
 */
#ifndef RAFTD_SERVER_PEERS_PEER_H
#define RAFTD_SERVER_PEERS_PEER_H

#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/base/errtext.h"
#include "raftctl/lib/tls/tls.h"
#include "raftd/host/host.h"
#include "raftd/server/os/net.h"
#include "raftd/server/peers/resolve_host.h"

#define PEER_HELLO_LEN_MAX 4096
#define PEER_STRANGERS_MAX 64
#define PEER_BACKOFF_MIN_NS 5000000ull
#define PEER_HANDSHAKE_MIN_NS 200000000ull
#define PEER_HANDSHAKE_MAX_NS 5000000000ull
/* longest time for TLS and the hello, in multiples of the connect timeout */
#define PEER_HELLO_FACTOR_MAX 8
#define PEER_MESSAGE_NS 10000000000ull
#define PEER_RAISED_NS 600000000000ull
#define PEER_READS_MAX 4 /* reads from one connection in one turn */

/*
 * Pass an accepted connection to the process of another group, with the bytes
 * that were read from the connection.  Return true if that process has received
 * the connection.
 */
typedef bool (*peers_pass_cb)(
    void *ctx, const struct host_hello *, int fd, const void *, size_t len);

struct peers_options {
	uint64_t id;	/* number of this server */
	uint32_t group; /* group that this process serves */
	/* passes connections to other groups; NULL if there are none */
	peers_pass_cb pass;
	/* With `pass` and TLS: pass a socket before its handshake, or only
	 * start the process of a group.  Both return true on success. */
	bool (*pass_socket)(void *ctx, const char *group, int fd);
	bool (*start_group)(void *ctx, const struct host_hello *);
	void *pass_ctx;
	uint64_t election_ns;
	size_t frame_len_max; /* longest message after the handshake */
	size_t backlog_bytes_max;
	struct tls *tls;      /* for links over TCP; NULL: no TLS */
	resolve_name resolve; /* NULL: the system's resolver */
};

struct event_base;
struct peers;

struct peers_stat {
	uint64_t dials, links, accepted, refused;
	uint64_t messages; /* number of received messages */
};

/*
 * Create the object that manages all connections between servers.  This
 * function takes ownership of the listener, even after an error.  If the
 * listener has no descriptor, peers_add_connection() is the only source of
 * incoming connections.  The address of the listener must be valid even then,
 * because links can use it as their local address.
 */
int peers_new(struct event_base *, const struct peers_options *,
    struct net_listener *, struct peers **);
/* Start accepting and opening connections.  The host must be open. */
int peers_start(struct peers *, struct host *);
void peers_free(struct peers *);
void peers_set_backlog_max(struct peers *, size_t backlog_bytes_max);

/*
 * Add a connection that another process has accepted, with the bytes that were
 * already read from it.  This function takes ownership of `fd` and of the
 * buffer, which must come from malloc().
 */
void peers_add_connection(struct peers *, int fd, uint8_t *, size_t len);
/* Add a socket that another process has passed before the TLS handshake. */
void peers_add_tls_socket(struct peers *, int fd);

/*
 * The next four functions implement the callbacks `peers_changed`, `peer_send`,
 * `peer_backlog` and `peer_unsent` of struct host_env.
 */
void peers_set_members(
    struct peers *, const struct host_member *, unsigned count);
void peers_send(
    struct peers *, uint64_t id, const struct piece *, unsigned count);
size_t peers_backlog(struct peers *, uint64_t id);
size_t peers_unsent(struct peers *, uint64_t id);
void peers_reset(struct peers *);

/* Write the queued messages.  Call this after each turn. */
void peers_flush(struct peers *);
/*
 * Send TCP's acknowledgements for the input.  Call this before each turn.
 *
 * A connection has data in only one direction, so the kernel normally sends a
 * separate acknowledgement within read(2), which delays the reply.  With
 * `defer_next`, the connections that had input leave that to the next call.
 */
void peers_acknowledge(struct peers *, bool defer_next);
/*
 * Start connections and handle timeouts.  Return the next deadline (mono_ns).
 */
uint64_t peers_tick(struct peers *, struct host_time);
void peers_stat(const struct peers *, struct peers_stat *);
const struct net_listener *peers_listener(const struct peers *);
/* Append the keys `links` and `refused` of the status, with their values. */
void peers_put_links(const struct peers *, struct mp_buf *);

#endif
