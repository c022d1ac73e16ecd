/*
 * internal.h - the state of tls.so and of its connections.
 *
 * Each of these files calls only the files after it:
 *	context.c	certificates and settings, and the table of calls
 *	relay.c		plaintext for another process
 *	worker.c	the thread: handshakes, and the end of a connection
 *	handshake.c	new connections, their steps and their refusals
 *	transfer.c	reads and writes
 *
 * A connection belongs either to the caller or to the thread.  It moves between
 * them through the two lists that `lock` protects.
 */
#ifndef RAFTCTL_LIB_TLS_INTERNAL_H
#define RAFTCTL_LIB_TLS_INTERNAL_H

#include <event2/event.h>
#include <event2/event_struct.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <sys/queue.h>

#include "raftctl/lib/base/shares/fair_queue.h"
#include "raftctl/lib/tls/tls.h"

#define TLS_GROUP_MAX 64 /* includes the NUL */
#define TLS_BATCH_MAX 8	 /* records with data in one send(2) */

/* A record with data that the socket has not taken completely. */
struct unsent_record {
	/* its bytes in `unsent`, with the messages of TLS that precede it */
	uint16_t rest_len;
	uint16_t data_len; /* bytes of the caller's data */
};

struct tls_conn {
	struct tls *tls;
	SSL *ssl;
	int fd;
	/* Used only by the caller, even while the thread has the connection. */
	struct tls_waiter waiter;
	bool is_away;	   /* the thread runs the handshake */
	bool is_abandoned; /* closed during this time */
	bool is_open;	   /* the handshake has succeeded */
	/* Used by both. */
	bool is_revoked; /* atomic: new files revoke the peer's certificate */
	TAILQ_ENTRY(tls_conn) open_link; /* if is_open */
	/* Used by the owner. */
	enum tls_step step;	   /* last result of the handshake */
	char group[TLS_GROUP_MAX]; /* with TLS_PASSED: named by the peer */
	bool has_peeked;	   /* the peer's first bytes were checked */
	bool has_received;	   /* the peer has sent data */
	bool has_ended;		   /* no further input can be read */
	bool is_broken;		   /* OpenSSL has reported a fatal error */
	bool is_batching;	   /* keep the records for one send(2) */
	int read_error, write_error;
	/* during transfer_read(): encrypted bytes that OpenSSL has not taken */
	uint8_t *input;
	size_t input_len;
	size_t record_len_max; /* bytes of data in a record that we send */
	/* Encrypted bytes that the socket has not taken, or NULL.  They begin
	 * with the listed records.  All others are messages of TLS itself. */
	uint8_t *unsent;
	size_t unsent_len, unsent_cap;
	struct unsent_record record[TLS_BATCH_MAX];
	unsigned records;
	/* why the peer's certificate was refused, see authority.c; later the
	 * result of tls_refusal(), or "" */
	char refusal[TLS_REASON_MAX];
	/* Used by the thread. */
	void (*begin)(struct tls_conn *);
	struct event ready, limit;
	struct fair_node *place; /* in tls.steps */
	bool is_late;		 /* the next step is the last one */
	struct relay *relay;
	void (*end_relay)(struct tls_conn *);
	TAILQ_ENTRY(tls_conn) link;
};
TAILQ_HEAD(tls_conns, tls_conn);

struct tls {
	SSL_CTX *ctx;	 /* replaced under the lock */
	bool is_started; /* the thread and the following fields exist */
	pthread_t thread;
	struct event on_wake;	    /* eventfd in the thread's loop */
	struct event on_return;	    /* eventfd in the caller's loop */
	unsigned relays, lingering; /* atomic */
	/* Used only by the thread. */
	struct event_base *base;
	struct tls_conns held;
	struct fair_queue steps; /* of handshakes whose sockets are ready */
	bool is_stopping;
	/* Protected by lock. */
	pthread_mutex_t lock;  /* exists without the thread, too */
	struct tls_conns open; /* established connections of both owners */
	struct tls_conns submitted, returned;
	bool must_stop;
};

/* relay.c */
void relay_start(struct tls_conn *, int fd);
unsigned relay_count(const struct tls *);

/* worker.c */
int worker_start_handshake(
    struct tls_conn *, struct event_base *, const struct tls_waiter *);
void worker_close(struct tls_conn *);
/* Give the connection to the running thread, which calls begin(). */
void worker_submit(struct tls_conn *, void (*begin)(struct tls_conn *));
/* Close a connection in the thread. */
void worker_finish(struct tls_conn *);
void worker_stop(struct tls *);

/* handshake.c */
struct tls_conn *handshake_new(struct tls *, int fd, const struct tls_target *);
/*
 * Continue the handshake, in any thread.  Return TLS_PASSED once if the peer
 * names a group.
 */
enum tls_step handshake_step(struct tls_conn *);
enum tls_step handshake_continue(struct tls_conn *);
/* Open the connection if its handshake has succeeded.  Not in the thread. */
void handshake_finish(struct tls_conn *);
/* End the connections that the current lists revoke.  Not in the thread. */
void handshake_end_revoked(struct tls *);
/* Free the connection and close its socket, in any thread. */
void handshake_free(struct tls_conn *);
enum tls_step handshake_refuse(struct tls_conn *, const char *why);
const char *handshake_refusal(const struct tls_conn *);
bool handshake_has_certificate(const struct tls_conn *);
bool handshake_name(const struct tls_conn *, char name[TLS_NAME_MAX]);

/* transfer.c */
/* Connect the SSL object to the socket.  Return false if out of memory. */
bool transfer_init(struct tls_conn *);
/* Prepare for data, after the handshake. */
void transfer_begin(struct tls_conn *);
ssize_t transfer_read(struct tls_conn *, void *, size_t room);
ssize_t transfer_writev(struct tls_conn *, const struct iovec *, int count);
bool transfer_end_output(struct tls_conn *);
/* Set the refusal and return true if the error blames our certificate. */
bool transfer_explain_alert(struct tls_conn *, unsigned long error);

#endif
