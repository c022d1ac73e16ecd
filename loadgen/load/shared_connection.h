/*
 * shared_connection.h - a connection that several clients of a load share.
 *
 * A load does not use the client library.  The library allocates memory for
 * each call, copies the parameters, and manages deadlines and retries.  That
 * overhead would take too much processor time from servers on the same machine.
 * Instead, a shared connection, called a link, writes requests directly into
 * its output buffer, and sends the buffer once per iteration of the loop.  The
 * link passes responses to a callback without copying them.
 *
 * When a connection fails, the link calls down_cb once, and then connects to
 * the next address.  With leader_only, the link requests the role of each
 * server until it finds the leader.
 *
 * All links stay in one cluster, and skip the servers of others.
 *
 * If a server is late to accept a link, a second link (the spare) tries the
 * other addresses.  The link keeps the connection that is ready first.
 *
 * All links belong to the same thread and use the same epoll descriptor.
 */
#ifndef LOADGEN_LOAD_SHARED_CONNECTION_H
#define LOADGEN_LOAD_SHARED_CONNECTION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/client/servers/endpoint.h"
#include "raftctl/lib/tls/tls.h"
#include "raftctl/lib/wire/frame.h"

#define LINK_RETRY_NS 20000000u /* pause after all addresses have failed */
/* Limit for one attempt to connect.  It doubles if no server was in time. */
#define LINK_CONNECT_NS 1000000000u
#define LINK_RACE_NS 100000000u /* silence before the spare connects */
#define LINK_DOUBLINGS_MAX 4
#define LINK_CHECK_TRIPS 4 /* that the limit gains for TLS and the check */
/*
 * Maximum number of reads per event.  Each read has room for at least
 * FRAME_READ_SIZE bytes.
 */
#define LINK_READS_MAX 16
/* The link uses this message ID and all higher ones for its own requests. */
#define LINK_MSGID_OWN 0xfffffffeu
#define LINK_MSGID_HELLO LINK_MSGID_OWN
#define LINK_MSGID_STATUS (LINK_MSGID_OWN + 1)

enum link_state {
	LINK_CLOSED, /* waits until retry_ns, then connects */
	LINK_CONNECTING,
	LINK_HANDSHAKE, /* of TLS */
	/* waits for the server to report its role or to accept the
	 * connection */
	LINK_CHECKING,
	LINK_UP,
};

struct link;

struct link_set {
	int epoll;
	struct endpoint *endpoints;
	unsigned count;
	struct tls *tls; /* for TCP connections; NULL: unencrypted */
	bool leader_only;
	/* when each server last made progress with a new connection */
	uint64_t heard_ns[ENDPOINTS_MAX];
	const char *group;	  /* name or number, NULL: the first group */
	char *cluster;		  /* as in run_options */
	uint64_t (*now_cb)(void); /* current time in ns */
	void (*up_cb)(struct link *);
	/* Called after a connection has failed.  The responses to open
	 * requests will not arrive. */
	void (*down_cb)(struct link *, const char *why);
	void (*answer_cb)(struct link *, const struct frame *, uint64_t now_ns);
};

struct link_place {
	unsigned endpoint; /* index in the list of addresses */
	unsigned pass;	   /* selects one of the IP addresses of a host name */
};

struct link {
	struct link_set *set;
	unsigned index;
	enum link_state state;
	int fd;
	struct tls_conn *tls; /* NULL: no TLS */
	unsigned endpoint;    /* index of the current address */
	unsigned failures;    /* number of consecutive failures */
	unsigned timeouts;    /* of these, the attempts that were too slow */
	/* in LINK_CLOSED, when to connect; while connecting, when to give up */
	uint64_t retry_ns;
	uint64_t dialed_ns; /* start of the last attempt */
	bool wants_write;   /* the socket's send buffer is full */
	uint64_t race_ns;   /* when the spare connects; UINT64_MAX: it has */
	struct link *spare; /* NULL before the first race */
	struct link *owner; /* of a spare, while it races; otherwise NULL */
	struct frame_reader in;
	struct mp_buf out;
	size_t out_sent;
	/* number of bytes that the kernel has accepted on this and all earlier
	 * connections */
	uint64_t sent;
	char why[128]; /* reason for the last failure */
};

void link_init(struct link *, struct link_set *, unsigned index);
void link_release(struct link *);

/* Handle an event of epoll.  data.ptr of the event points to the link. */
void link_event(struct link *, uint32_t events);
/* Connect if the pause is over, or give up an attempt that takes too long. */
void link_tick(struct link *, uint64_t now_ns);
/* Send the output buffer. */
void link_flush(struct link *);
/*
 * Return the position at which the output buffer ends.  A position counts the
 * bytes of the current connection and of all earlier connections of this link.
 */
uint64_t link_end(const struct link *);
/*
 * Return true if the kernel has accepted all bytes before the position `end`.
 * If the connection fails before that, the server never applies the request
 * that ends there, because the request is incomplete.  It is safe to call this
 * function from down_cb.
 */
bool link_has_sent(const struct link *, uint64_t end);
/*
 * Close the connection as if the server had closed it.  The reason is passed to
 * down_cb.
 */
void link_fail(struct link *, const char *why);
/*
 * Close a connection that has no open requests, without calling down_cb.  The
 * next link_tick() connects to the new place.
 */
void link_move(struct link *, struct link_place);

#endif
