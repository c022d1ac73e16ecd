/*
 * connection.h - the state of the service and of its connections.
 *
 * Only the files that implement service.h use this header.  Each of these files
 * calls only the files after it:
 *	service.c		listeners, new connections, answers of the host
 *	socket_io.c		reads and writes
 *	handle_request.c	requests
 *	blocked_clients.c	clients that are shut out
 *	list_clients.c		the lists of connections and users
 *	add_up_users.c		the figures of each user
 *	log_changes.c		the log of the setting log-changes
 *	log_requests.c		log lines that name a client
 *	backpressure.c		clients that send too fast
 *	accept.c		the limit of connections
 *	connection.c		queued answers, and the end of a connection
 *	count_load.c		the load of each connection and user
 */
#ifndef RAFTD_SERVER_CLIENTS_CONNECTIONS_CONNECTION_H
#define RAFTD_SERVER_CLIENTS_CONNECTIONS_CONNECTION_H

#include <event2/event.h>
#include <event2/event_struct.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/queue.h>

#include "raftctl/lib/base/shares/user_counts.h"
#include "raftctl/lib/wire/frame.h"
#include "raftctl/lib/wire/traceparent.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/server/clients/connections/user_totals.h"
#include "raftd/server/clients/service.h"
#include "raftd/server/os/log.h"
#include "raftd/server/os/output_queue.h"

/*
 * Placeholder name for a TLS client whose certificate contains no name.  It is
 * used only when a connection is passed to the process of another group.
 */
#define NAMELESS "cn:"

#define CONN_FROM_MAX USER_FROM_MAX

/* The ID of a client consists of a slot (24 bits) and a number (32 bits). */
#define SLOT_BITS 24
#define SLOTS_MAX (1u << SLOT_BITS)

enum conn_state {
	CONN_OPEN,
	CONN_ENDED,   /* end of input; answers are still sent */
	CONN_REFUSED, /* malformed input: send the error, then close */
	CONN_LINGER,  /* the error was sent; input is discarded */
	CONN_DEAD,    /* freed at the next flush */
};

/* Timing breakdown of a request, up to the moment its answer was queued. */
struct answer_times {
	STAILQ_ENTRY(answer_times) link;
	uint64_t msgid;
	struct request_times spent;
};

struct conn {
	struct service *service;
	uint64_t id;	      /* number and slot, see conn_id() */
	int fd;		      /* -1 after a relay has taken the connection */
	struct tls_conn *tls; /* NULL: no TLS in this process */
	enum conn_state state;
	unsigned pause;	   /* reasons for a pause, PAUSE_CONN_* */
	uint32_t requests; /* number of open requests */
	uint64_t requests_total, since_ns;
	/* if both are false, errors are sent as [0, text] */
	bool errors_as_map, errors_as_string;
	/* the client asked in its hello request for the timing of requests */
	bool explains;
	bool wants_waiting;	       /* it asked there for WIRE_WAITING */
	uint64_t impatient_until_ns;   /* after a cancellation */
	uint64_t short_queue_until_ns; /* see refuse_excess.h */
	STAILQ_HEAD(, answer_times) times;
	unsigned times_count;
	struct trace_context trace; /* for the next message */
	struct user_count *user;    /* by its address alone, see share.h */
	struct user_count
	    *sharer; /* with its name; NULL until the first request */
	char from[CONN_FROM_MAX]; /* address of a gateway's client, or "" */
	/* start of the turn in which the last request arrived */
	uint64_t request_ns;
	uint64_t input_ns; /* of the last input, or the end of a pause */
	bool has_notified; /* it has sent a call that gets no answer */
	bool watches;	   /* the client has received events of a watch */
	bool must_leave;   /* will be closed to make room for another user */
	bool is_unix;
	bool is_named;	     /* the handshake is over, and `who` is known */
	bool has_refusal;    /* see blocked_pause() */
	uint8_t block_steps; /* 0: not blocked, see blocked_clients.h */
	bool has_logged_snapshot, has_logged_log; /* see enum audit */
	/* the client is a gateway that acts on behalf of `who` */
	bool represents;
	bool is_raftctl; /* its hello has named raftctl or its library */
	/* client's name; "" if none or not known yet */
	char who[ACCESS_WHO_MAX];
	struct access_grants *grants;
	unsigned grants_version;
	uint64_t rules_ns; /* end of its wait for the rules; 0: no wait yet */
	uint64_t checked_version; /* see WIRE_SERVER_CHECKED; 0: any version */
	char *wanted_group;	  /* group that is being looked up, or NULL */
	uint64_t hello_msgid;
	bool is_dirty, is_paused; /* in the lists `dirty` and `paused` */
	bool is_writing;	  /* write_ev is active */
	struct frame_reader reader;
	size_t held; /* memory of the reader, as counted in input_bytes */
	struct outq out;
	struct event read_ev, write_ev;
	uint64_t linger_ns;
	size_t linger_bytes;
	TAILQ_ENTRY(conn) dirty, paused, linger, holding, leaving;
	/* see count_load.h */
	bool is_passed;	    /* to another group, which counts it */
	uint64_t sample_ns; /* when the next request becomes `recent` */
	struct meter meter;
	struct recent_request recent;
	uint32_t pid; /* 0: not known */
	char program[LOAD_PROGRAM_MAX];
};
TAILQ_HEAD(conn_list, conn);

struct listening {
	struct service *service;
	struct net_listener listener;
	struct event *event;
};

struct service {
	struct event_base *base;
	struct host *host;
	struct service_options opt;
	struct listening listening[SERVICE_LISTENERS_MAX];
	unsigned listeners;
	/* when to resume accepting; 0 if not paused */
	uint64_t accept_retry_ns;
	/* conn.user, in the normal places and in the two kinds of extra ones */
	struct user_counts users, admins, gateways;
	struct user_counts sharers; /* conn.sharer */
	struct user_totals totals;  /* see count_load.h */
	/* the times of meter.older and meter.newer */
	uint64_t older_ns, newer_ns;
	struct conn **slot;
	uint32_t slots;	     /* number of allocated slots */
	uint32_t *free_slot; /* stack of free slots */
	uint32_t free_slots;
	uint32_t number; /* number of the last connection */
	uint32_t open;	 /* number of connections */
	struct conn_list dirty, paused, linger;
	/* connections that hold a buffer, least recently active first */
	struct conn_list holding;
	/* connections with must_leave set, see make_room() */
	struct conn_list leaving;
	uint32_t leaving_count;
	uint64_t turn_ns;	    /* start of this turn */
	uint64_t notice_ns;	    /* earliest time for WIRE_WAITING */
	unsigned further_reads;	    /* in this turn, see refuse_excess.h */
	struct frame_reader shared; /* owns the shared read buffer */
	struct mp_buf head;	    /* start of the answer being queued */
	size_t output_bytes;	    /* queued output of all connections */
	size_t input_bytes;
	struct service_stat stat;
	struct blocks blocks;
	uint64_t blocks_rev;	/* see service_confirm_blocks() */
	uint64_t block_step_ns; /* UINT64_MAX: no connection waits for a step */
	bool lacks_rules;	/* see access_is_unknown() */
	struct log_limit denials;
	struct log_recent refusals; /* recent log lines about refusals */
};

/*
 * Mark a connection as dead.  The caller may still be using the connection, so
 * it is not freed until the next flush.
 */
void conn_kill(struct conn *);
void conn_free(struct conn *);
/* Stop reading, and close the connection after its answers were sent. */
void conn_stop_reading(struct conn *);

void conn_queue_answer(struct conn *, const struct piece *, unsigned count);
/*
 * Write an error in the form that the client has requested: as a map, as a
 * string, or as [0, string].
 */
void conn_put_error(
    const struct conn *, struct mp_buf *, const struct wire_error *);
/* Queue the message in `b`, and release `b`. */
void conn_send_answer(struct conn *, struct mp_buf *);
void conn_send_error(struct conn *, uint64_t msgid, enum wire_status,
    const char *fmt, ...) __attribute__((format(printf, 4, 5)));
void conn_send_failure(
    struct conn *, uint64_t msgid, const struct wire_error *);

static inline uint32_t
conn_slot_of(uint64_t id)
{
	return (uint32_t)(id & (SLOTS_MAX - 1));
}

static inline struct conn *
conn_by_id(const struct service *s, uint64_t id)
{
	uint32_t i = conn_slot_of(id);

	if (i >= s->slots || s->slot[i] == NULL || s->slot[i]->id != id)
		return NULL;
	return s->slot[i];
}

/* Return the address of the client, also if it uses a gateway. */
static inline const char *
conn_get_address(const struct conn *c)
{
	return c->from[0] != '\0' ? c->from : c->user->address;
}

/* Return the user of share.h, or 0 before the first request. */
static inline uint64_t
conn_get_user(const struct conn *c)
{
	return c->sharer != NULL ? c->sharer->id : 0;
}

/* Do the same, but return "" if a gateway has not named the address. */
static inline const char *
conn_get_origin(const struct conn *c)
{
	return c->represents ? c->from : conn_get_address(c);
}

static inline void
conn_mark_dirty(struct conn *c)
{
	if (c->is_dirty)
		return;
	c->is_dirty = true;
	TAILQ_INSERT_TAIL(&c->service->dirty, c, dirty);
}

static inline void
conn_pause(struct conn *c, unsigned bits)
{
	c->pause |= bits;
	if (c->is_paused)
		return;
	c->is_paused = true;
	TAILQ_INSERT_TAIL(&c->service->paused, c, paused);
	if (c->state == CONN_OPEN)
		(void)event_del(&c->read_ev);
}

static inline void
conn_free_times(struct conn *c)
{
	struct answer_times *u;

	while ((u = STAILQ_FIRST(&c->times)) != NULL) {
		STAILQ_REMOVE_HEAD(&c->times, link);
		free(u);
	}
	c->times_count = 0;
}

#endif
