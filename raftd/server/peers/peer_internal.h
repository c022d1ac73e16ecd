/*
 * peer_internal.h - shared by the files that implement peer.h.
 */
#ifndef RAFTD_SERVER_PEERS_PEER_INTERNAL_H
#define RAFTD_SERVER_PEERS_PEER_INTERNAL_H

#include <arpa/inet.h>
#include <event2/event.h>
#include <event2/event_struct.h>
#include <sys/queue.h>

#include "raftctl/lib/base/shares/user_counts.h"
#include "raftctl/lib/wire/frame.h"
#include "raftd/server/os/output_queue.h"
#include "raftd/server/peers/link_report.h"
#include "raftd/server/peers/peer.h"

/* Notification in place of the answer to hello, see inbound_ask_to_redial(). */
#define PEER_REDIAL "redial"

/* Socket of an outgoing or incoming connection. */
struct chan {
	int fd;		      /* -1: closed */
	struct tls_conn *tls; /* NULL: no TLS in this process */
	struct frame_reader reader;
	struct outq out;
	struct event read_ev, write_ev;
	bool is_writing;
	char start[2]; /* first bytes that were received */
};

enum link_state {
	LINK_DOWN, /* no connection attempt before redial_ns */
	/* this state and the next two time out at deadline_ns */
	LINK_RESOLVING,
	LINK_CONNECTING,
	LINK_HELLO,
	LINK_UP,
};

/* State of the name lookup for an address that contains a host name. */
struct named {
	struct link *link;
	struct lookup *lookup;	 /* NULL: no lookup in progress */
	struct net_sock last;	 /* last resolved address, if len > 0 */
	struct net_sock dialled; /* address of the last attempt */
	struct net_sock linked;	 /* address of the last successful link */
	unsigned answers;	 /* number of successful lookups */
	unsigned guesses;	 /* attempts with a cached address */
	bool is_new;		 /* `last` was resolved, but not tried yet */
	bool has_resolved;	 /* link_dial_back() gets the next attempt */
};

/* Our connection to a member. */
struct link {
	struct peers *peers;
	uint64_t id;
	struct net_addr address[2]; /* possible addresses, tried in turn */
	unsigned addresses;
	struct named named[2]; /* for addresses with a host name */
	struct net_addr addr;  /* address that was tried last */
	enum link_state state;
	struct chan chan;
	uint64_t redial_ns, deadline_ns, backoff_ns;
	/* The time for TLS and the hello is this multiple of handshake_ns().
	 * 0: not chosen yet. */
	unsigned hello_factor;
	uint64_t up_ns; /* time when the state became LINK_UP */
	unsigned attempts;
	struct link_report report;
	struct inbound *inbound; /* the member's connection to us, or NULL */
	size_t longest;		 /* longest message since the queue was empty */
	bool is_dirty;
	bool is_second;	    /* addr is address[1] */
	bool has_redialled; /* the last attempt has ended with PEER_REDIAL */
	/* If not NULL, the next tick connects again for this cause. */
	const char *redial_cause;
};

/* Incoming connection from another server. */
struct inbound {
	struct peers *peers;
	struct chan chan;
	uint64_t id; /* 0 until the handshake is complete */
	uint64_t boot, nonce;
	uint64_t deadline_ns;
	/* when the incomplete message began (0: none), and its time limit */
	uint64_t message_began_ns, message_limit_ns;
	char from[USERS_NAME_MAX]; /* origin of the connection; "" if unknown */
	char ip[INET6_ADDRSTRLEN]; /* the sender's own report, or "" */
	bool closing;		   /* refused: close after sending the error */
	bool has_input, defers_acks; /* see peers_acknowledge() */
	TAILQ_ENTRY(inbound) link;
};
TAILQ_HEAD(inbound_list, inbound);

struct peers {
	struct event_base *base;
	struct host *host;
	struct peers_options opt;
	struct net_listener listener;
	struct event *accept_ev;
	struct net_sock from; /* local address of links, if has_from */
	bool has_from;
	struct link *peer[HOST_MEMBERS_MAX];
	unsigned count;
	struct inbound_list strangers, linked;
	unsigned strangers_count;
	struct refusals refusals;
	/* when to resume accepting; 0 if not paused */
	uint64_t accept_retry_ns;
	/* time limit of the messages that begin before raised_until_ns */
	uint64_t raised_limit_ns, raised_until_ns;
	bool is_set; /* members may have changed since the last tick */
	struct peers_stat stat;
};

static inline uint64_t
handshake_ns(const struct peers *ps)
{
	if (ps->opt.election_ns < PEER_HANDSHAKE_MIN_NS)
		return PEER_HANDSHAKE_MIN_NS;
	if (ps->opt.election_ns > PEER_HANDSHAKE_MAX_NS)
		return PEER_HANDSHAKE_MAX_NS;
	return ps->opt.election_ns;
}

static inline struct link *
find_link(struct peers *ps, uint64_t id)
{
	unsigned i;

	for (i = 0; i < ps->count; i++)
		if (ps->peer[i]->id == id)
			return ps->peer[i];
	return NULL;
}

/* channel.c */
int chan_open(struct chan *, struct event_base *, int fd,
    event_callback_fn read_cb, event_callback_fn write_cb, void *arg);
void chan_close(struct chan *);
/* Start the TLS handshake.  Return 0 or -errno. */
int chan_start_tls(struct chan *, const struct peers *,
    const struct tls_target *to, const struct tls_waiter *);
/*
 * Write the queued bytes.  Return 0 if all were written, 1 if some must wait
 * until the socket is writable, or -errno.
 */
int chan_flush(struct chan *);
void chan_set_frame_max(struct chan *, size_t frame_len_max);
/*
 * Read into the buffer.  Return the number of bytes, 0 if there are no bytes
 * now, or -errno.  At the end of the stream, return -ECONNRESET.
 */
int chan_read(struct chan *, size_t *room);
void chan_queue(struct chan *, struct mp_buf *);

/* link.c */
void link_set_inbound(struct link *, struct inbound *);
void link_fail_cause(struct link *, const char *cause);
void link_fail_errno(struct link *, int err);
void link_resolve_timeout(struct link *);
void link_hello_timeout(struct link *);
void link_dial(struct link *, uint64_t now_ns);
void link_free(struct link *);

/* inbound.c */
void inbound_free(struct inbound *);
/*
 * Close a connection from another server.  If the handshake was complete, also
 * report to the host that the other server has disconnected.
 */
void inbound_end(struct inbound *, const char *cause);
void inbound_accept_cb(evutil_socket_t lfd, short what, void *arg);

#endif
