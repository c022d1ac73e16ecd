/*
 * tls.h - TLS connections with certificates on both sides.
 *
 * A struct tls holds the certificates, and a struct tls_conn is one connection.
 * After the handshake, the caller waits for its socket as it would without TLS,
 * and calls tls_read() and tls_write() instead of read(2) and write(2).  These
 * functions keep no bytes that they could deliver, so the events of the socket
 * are the only ones.
 *
 * A handshake takes milliseconds of processor time.  A client runs it in its
 * own loop with tls_handshake().  A server leaves it to a thread with
 * tls_start().
 *
 * Each side has a certificate and accepts a peer's certificate only if a
 * trusted authority has signed it.  The connecting side also checks the name or
 * IP address in the certificate.  A server that asks for passwords can admit
 * clients without a certificate.
 *
 * An established connection cannot move to another process.  The connecting
 * side therefore names its Raft group in its first message, so that a server
 * can pass the socket on before the handshake.  Otherwise, tls_relay() is
 * needed.
 *
 * Limits: a handshake in the thread takes at most TLS_HANDSHAKE_S, unless it
 * waits for its turn.  Only a fixed number of idle connections have buffers.
 *
 * Threads: any thread can call these functions, but only one at a time for a
 * struct tls and its connections.  Clients can share a struct tls, though: each
 * thread can call tls_renew(), and create and use its own connections.
 */
#ifndef RAFTCTL_LIB_TLS_TLS_H
#define RAFTCTL_LIB_TLS_TLS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>
#include <sys/uio.h>

#include "raftctl/lib/base/errtext.h"

#define TLS_ROOM_MIN ((size_t)32 * 1024) /* for tls_read() */
#define TLS_HANDSHAKE_S 5
#define TLS_LINGER_S 2
#define TLS_REASON_MAX 256
#define TLS_DEFECT_MAX 80
#define TLS_NAMES_MAX 100     /* size of a list of names and addresses */
#define TLS_NAME_MAX 65	      /* includes the NUL */
#define TLS_REFUSAL_MARK 0xc1 /* see tls_relay(); unused in MessagePack */
/* the result of tls_refusal() if the peer left without a complaint */
#define TLS_PEER_LEFT "connection closed during the TLS handshake"

struct event_base;
struct tls;
struct tls_conn;

/*
 * PEM files.  In the file `certificate`, our own certificate can be followed by
 * the intermediate certificates that link it to the authority.
 */
struct tls_files {
	const char *authority, *certificate, *key;
	const char *strangers; /* authorities that are refused; can be NULL */
	/* refuse an encrypted key instead of asking for its passphrase */
	bool never_prompts;
	/* accept a client without a certificate; refuse a bad one as usual */
	bool admits_anybody;
};

/*
 * Read the files, and create the struct tls for the other functions.  Return 0,
 * -EINVAL with a reason, or -ENOMEM.
 */
int tls_new(const struct tls_files *, struct tls **, struct errtext *);
/*
 * Read the files again, and use their contents for new connections.  If they
 * revoke the peer of an existing connection, its socket becomes ready, and
 * reads and writes fail with EKEYREVOKED.  After an error, keep the previous
 * contents.
 */
int tls_renew(struct tls *, const struct tls_files *, struct errtext *);
/* Do the same with the contents of an unused struct tls, and free that. */
void tls_replace(struct tls *, struct tls *new);
/*
 * Give the relays a second to finish, and free everything.  Call this after the
 * last tls_close(), and before freeing the loop that tls_start() has used.  Do
 * nothing if the argument is NULL.
 */
void tls_free(struct tls *);

/* The validity of certificates, in seconds since 1970. */
struct tls_period {
	int64_t from, until;
	/* when a quarter of the lifetime is left, but at most 14 days */
	int64_t renew;
	bool ends_with_authority; /* `until` is the expiry of a CA */
};

/* Shorten a period to the time in which the other one is valid, too. */
static inline void
tls_period_limit(struct tls_period *p, struct tls_period other)
{
	const int64_t from = p->from > other.from ? p->from : other.from;

	if (other.until < p->until)
		*p = other;
	p->from = from;
}

/* Our own certificate, as a peer with our authorities sees it. */
struct tls_about {
	/* of the verified chain; if is_foreign, up to the first issuer */
	struct tls_period period;
	struct tls_period trust; /* of our authority that expires last */
	/* why peers refuse it, apart from dates and names; or "" */
	char defect[TLS_DEFECT_MAX];
	bool is_revoked; /* this is the defect */
	bool is_foreign; /* not signed by any of our authorities */
};
/* Verify it for accepting connections, and if `connects` for making them. */
void tls_about(
    const struct tls *, bool connects, int64_t now_s, struct tls_about *);
/*
 * Return true if our own certificate is valid for this host name or IP address.
 * List the names and addresses of the certificate in `names`.
 */
bool tls_is_for(
    const struct tls *, const char *host, char names[TLS_NAMES_MAX]);

/* ---- handshakes ---------------------------------------------------------- */

struct tls_target {
	const char
	    *host; /* name or IP address that the certificate must have */
	const char
	    *group; /* NULL: the first group.  Sent without encryption. */
};

/*
 * Create a connection on fd, which must be connected and nonblocking.  The
 * accepting side has no target.  Return NULL if memory runs out.  Otherwise,
 * tls_close() closes fd.
 */
struct tls_conn *tls_conn_new(struct tls *, int fd, const struct tls_target *);

enum tls_step {
	TLS_DONE,
	TLS_REFUSED, /* see tls_refusal() */
	TLS_PASSED,  /* another process has the socket; call tls_close() */
	TLS_NEEDS_READ,
	TLS_NEEDS_WRITE,
};

/*
 * Continue the handshake.  After TLS_NEEDS_READ or TLS_NEEDS_WRITE, call it
 * again when the socket is ready.  The caller limits the time.
 */
enum tls_step tls_handshake(struct tls_conn *);

struct tls_waiter {
	/* Receive TLS_DONE, TLS_REFUSED or TLS_PASSED. */
	void (*done_cb)(enum tls_step, void *ctx);
	/* Return true after passing the untouched socket to the process of the
	 * group that the peer has named.  NOTE: the peer is not authenticated
	 * yet.  Can be NULL. */
	bool (*pass_cb)(const char *group, void *ctx);
	void *ctx;
};

/*
 * Run the handshake in a thread.  The callbacks run later in the loop, which
 * must be the same for all connections of a struct tls.  Until done_cb(), do
 * not use the socket.  tls_close() cancels the callbacks.  Return 0 or -errno.
 */
int tls_start(
    struct tls_conn *, struct event_base *, const struct tls_waiter *);

/*
 * Return the reason if one side has refused the other, else NULL.  After a
 * refusal, the peer has received no data.  With TLS 1.3, the connecting side
 * learns of a refusal only in its first tls_read().
 */
const char *tls_refusal(const struct tls_conn *);

/* Return true if the peer has a certificate, which may have no name. */
bool tls_has_certificate(const struct tls_conn *);
/* Get the common name in the peer's certificate.  Return false if none. */
bool tls_name(const struct tls_conn *, char name[TLS_NAME_MAX]);

/* ---- established connections --------------------------------------------- */

/*
 * Read like read(2).  `room` must be at least TLS_ROOM_MIN.  All of it can be
 * overwritten, whatever the result is.
 */
ssize_t tls_read(struct tls_conn *, void *, size_t room);

/*
 * Return true if a read of `len` bytes suggests that more input is waiting.
 * The connection is NULL without TLS.  tls_read() rarely fills its room.
 */
static inline bool
tls_expects_more(const struct tls_conn *c, size_t len, size_t room)
{
	return c != NULL ? len > room / 4 : len == room;
}

/*
 * Write like writev(2), but without SIGPIPE.  The socket has all counted bytes,
 * so nothing needs a flush.  The peer cannot read any other byte, not even
 * after tls_read() or tls_close().  NOTE: the next call must begin with the
 * bytes that were not written, because up to 128 KiB of them are already
 * encrypted.  It fails with EINVAL if it has fewer bytes than those.
 */
ssize_t tls_writev(struct tls_conn *, const struct iovec *, int count);

static inline ssize_t
tls_write(struct tls_conn *c, const void *data, size_t len)
{
	const struct iovec all = {(void *)(uintptr_t)data, len};

	return tls_writev(c, &all, 1);
}

/* End the output like shutdown(2).  Return false after an error. */
bool tls_end_output(struct tls_conn *);

/*
 * Close the connection and its socket.  Delete the socket's events first.
 * After tls_start(), the thread discards input for up to TLS_LINGER_S, so that
 * no reset destroys the last output.  Do nothing if the argument is NULL.
 */
void tls_close(struct tls_conn *);

/*
 * Let the thread copy the plaintext to and from the nonblocking socket fd, for
 * another process.  Take ownership of fd and of the connection, which has
 * needed tls_start().  When one side closes, the other side gets the remaining
 * data and is closed, too.  After a refusal, fd gets TLS_REFUSAL_MARK and the
 * reason.
 */
void tls_relay(struct tls_conn *, int fd);
/* Return the number of open relays.  Each has two descriptors. */
unsigned tls_relays(const struct tls *);

#endif
