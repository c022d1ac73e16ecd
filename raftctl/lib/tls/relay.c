/*
 * relay.c - tls.so: TLS connections with certificates on both sides.
 *
 * A relay forwards data between two sockets.  `far` is the connection to the
 * other machine.  `near` is our end of a socket pair; the caller of tls_wrap()
 * has the other end.  A single thread runs all relays.  New relays reach the
 * thread through the list `new_relays`.
 */
#include <errno.h>
#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/bufferevent_ssl.h>
#include <event2/event.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/queue.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raftctl/lib/base/event_loop.h"
#include "raftctl/lib/base/thread.h"
#include "raftctl/lib/tls/authority.h"
#include "raftctl/lib/tls/certificate.h"
#include "raftctl/lib/tls/tls_module.h"

#define REFUSALS_MAX 64 /* failed handshakes to remember */

struct relay {
	struct tls *tls;
	SSL *ssl;
	int far_fd, near_fd;
	ino_t inode; /* inode of the caller's end of the socket pair */
	enum tls_side side;
	struct bufferevent *far, *near;
	struct event *limit_timer;
	/* waits for the first byte, before `far` exists */
	struct event *first_byte;
	bool is_connected; /* the handshake is complete */
	bool has_received; /* the other machine has sent data */
	/* `far` was closed; the rest of its data goes to `near` */
	bool far_closed;
	/* `near` was closed; the rest of its data goes to `far` */
	bool near_closed;
	struct name *name; /* name of the peer, or NULL */
	/* why the peer's certificate was refused, or ""; see authority.c */
	char unverified[TLS_REASON_MAX];
	TAILQ_ENTRY(relay) link;
};
TAILQ_HEAD(relay_list, relay);

/* The name in the certificate of a connected peer. */
struct name {
	ino_t inode;
	char text[TLS_NAME_MAX];
	LIST_ENTRY(name) link;
};

struct refusal {
	/* inode of the caller's socket; 0: this entry is unused.  A descriptor
	 * number cannot identify the socket, because such numbers are quickly
	 * reused. */
	ino_t inode;
	char reason[TLS_REASON_MAX];
};

struct tls {
	pthread_t thread;
	bool is_started;
	int efd; /* eventfd that wakes the thread */
	/* Used only by the thread. */
	struct event_base *base;
	struct relay_list relays;
	bool is_stopping;
	/* Protected by lock. */
	pthread_mutex_t lock;
	SSL_CTX *ctx;
	struct relay_list new_relays;
	unsigned open;		 /* number of relays; atomic */
	LIST_HEAD(, name) names; /* newest first */
	bool stop;
	struct refusal refusal[REFUSALS_MAX];
	unsigned refusals;
};

/* ---- certificates and settings ------------------------------------------- */

static int
no_passphrase_cb(char *text, int size, int is_writing, void *ctx)
{
	(void)text;
	(void)size;
	(void)is_writing;
	(void)ctx;
	return -1;
}

static int
read_files(SSL_CTX *ctx, const struct tls_files *f, struct errtext *et)
{
	int r;

	if (f->never_prompts)
		SSL_CTX_set_default_passwd_cb(ctx, no_passphrase_cb);
	ERR_clear_error();
	r = authority_use(ctx, f, et);
	if (r < 0)
		return r;
	/* The files can be replaced after the certificate was read. */
	for (int attempt = 0; attempt < 2; attempt++) {
		ERR_clear_error();
		if (SSL_CTX_use_certificate_chain_file(ctx, f->certificate) !=
		    1)
			return authority_file_error(f->certificate, et);
		if (SSL_CTX_use_PrivateKey_file(
			ctx, f->key, SSL_FILETYPE_PEM) == 1 &&
		    SSL_CTX_check_private_key(ctx) == 1)
			return 0;
	}
	return authority_file_error(f->key, et);
}

/*
 * Select HTTP/2 or HTTP/1.1 for clients that use ALPN.  raftkit's own clients
 * do not use ALPN.
 */
static int
choose_protocol(SSL *ssl, const unsigned char **out, unsigned char *len,
    const unsigned char *offered, unsigned int offered_len, void *arg)
{
	static const unsigned char ours[] = "\x02h2\x08http/1.1";
	unsigned char *chosen;

	(void)ssl;
	(void)arg;
	if (SSL_select_next_proto(&chosen, len, ours, sizeof(ours) - 1, offered,
		offered_len) != OPENSSL_NPN_NEGOTIATED)
		return SSL_TLSEXT_ERR_NOACK;
	*out = chosen;
	return SSL_TLSEXT_ERR_OK;
}

static int
context_new(const struct tls_files *f, SSL_CTX **out, struct errtext *et)
{
	SSL_CTX *ctx;
	int r;

	/* OpenSSL must not free its data at exit, because threads can still use
	 * it. */
	(void)OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL);
	ctx = SSL_CTX_new(TLS_method());
	if (ctx == NULL)
		return errtext(et, -ENOMEM, "out of memory");
	(void)SSL_CTX_set_min_proto_version(ctx, TLS1_2_VERSION);
	SSL_CTX_set_alpn_select_cb(ctx, choose_protocol, NULL);
	/* Connections are few and long-lived, so session resumption is
	 * unnecessary. */
	(void)SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
	(void)SSL_CTX_set_num_tickets(ctx, 0);
	(void)SSL_CTX_set_options(
	    ctx, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION);
	r = read_files(ctx, f, et);
	if (r < 0)
		SSL_CTX_free(ctx);
	else
		*out = ctx;
	return r;
}

static int
calls_new(const struct tls_files *f, struct tls **out, struct errtext *et)
{
	struct tls *t;
	SSL_CTX *ctx;
	int r = context_new(f, &ctx, et);

	if (r < 0)
		return r;
	t = calloc(1, sizeof(*t));
	if (t == NULL) {
		SSL_CTX_free(ctx);
		return errtext(et, -ENOMEM, "out of memory");
	}
	t->ctx = ctx;
	t->efd = -1;
	pthread_mutex_init(&t->lock, NULL);
	TAILQ_INIT(&t->new_relays);
	LIST_INIT(&t->names);
	TAILQ_INIT(&t->relays);
	*out = t;
	return 0;
}

static int
calls_renew(struct tls *t, const struct tls_files *f, struct errtext *et)
{
	SSL_CTX *ctx, *old;
	int r = context_new(f, &ctx, et);

	if (r < 0)
		return r;
	pthread_mutex_lock(&t->lock);
	old = t->ctx;
	t->ctx = ctx;
	pthread_mutex_unlock(&t->lock);
	SSL_CTX_free(old); /* existing connections still have a reference */
	return 0;
}

static void
calls_about(const struct tls *t, struct tls_about *out)
{
	certificate_about(t->ctx, out);
}

static bool
calls_is_for(const struct tls *t, const char *host, char names[TLS_NAMES_MAX])
{
	return certificate_is_for(t->ctx, host, names);
}

/* ---- failed handshakes --------------------------------------------------- */

static void
refusal_add(struct relay *r, const char *why)
{
	struct tls *t = r->tls;
	struct refusal *f;

	pthread_mutex_lock(&t->lock);
	f = &t->refusal[t->refusals++ % REFUSALS_MAX];
	f->inode = r->inode;
	(void)snprintf(f->reason, sizeof(f->reason), "%s", why);
	pthread_mutex_unlock(&t->lock);
}

static bool
calls_refused(struct tls *t, int fd, char why[TLS_REASON_MAX])
{
	struct stat st;
	bool found = false;

	if (fstat(fd, &st) < 0)
		return false;
	pthread_mutex_lock(&t->lock);
	for (unsigned i = 0; i < REFUSALS_MAX && !found; i++) {
		found = t->refusal[i].inode == st.st_ino;
		if (found) {
			memcpy(why, t->refusal[i].reason, TLS_REASON_MAX);
			t->refusal[i].inode = 0;
		}
	}
	pthread_mutex_unlock(&t->lock);
	return found;
}

/* ---- names of peers ------------------------------------------------------ */

/*
 * Get the common name of a certificate.  Return the name's length, or -1 if the
 * name is missing or too long.  A long name is refused because OpenSSL would
 * truncate it, and the result could be the name of another client.
 */
static int
common_name(const X509 *cert, char text[TLS_NAME_MAX])
{
	X509_NAME *subject = X509_get_subject_name(cert);

	if (X509_NAME_get_text_by_NID(subject, NID_commonName, NULL, 0) >=
	    TLS_NAME_MAX)
		return -1;
	return X509_NAME_get_text_by_NID(
	    subject, NID_commonName, text, TLS_NAME_MAX);
}

/*
 * Read the name from the peer's certificate and add it to the list `names`, so
 * that tls_name() can return it.  Ignore a name that contains whitespace,
 * because names in a configuration file are single words.
 */
static void
name_add(struct relay *r)
{
	X509 *cert = SSL_get1_peer_certificate(r->ssl);
	struct name *n = cert != NULL ? calloc(1, sizeof(*n)) : NULL;
	int len = -1;

	if (n != NULL)
		len = common_name(cert, n->text);
	X509_free(cert);
	if (len <= 0 || strlen(n->text) != (size_t)len ||
	    n->text[strcspn(n->text, " \t\r\n")] != '\0') {
		free(n);
		return;
	}
	n->inode = r->inode;
	r->name = n;
	pthread_mutex_lock(&r->tls->lock);
	LIST_INSERT_HEAD(&r->tls->names, n, link);
	pthread_mutex_unlock(&r->tls->lock);
}

static void
name_remove(struct relay *r)
{
	if (r->name == NULL)
		return;
	pthread_mutex_lock(&r->tls->lock);
	LIST_REMOVE(r->name, link);
	pthread_mutex_unlock(&r->tls->lock);
	free(r->name);
}

static bool
calls_name(struct tls *t, int fd, char text[TLS_NAME_MAX])
{
	struct stat st;
	struct name *n;

	if (fstat(fd, &st) < 0)
		return false;
	pthread_mutex_lock(&t->lock);
	LIST_FOREACH (n, &t->names, link)
		if (n->inode == st.st_ino)
			break;
	if (n != NULL)
		memcpy(text, n->text, TLS_NAME_MAX);
	pthread_mutex_unlock(&t->lock);
	return n != NULL;
}

/*
 * Return true if the peer has refused our certificate.  In TLS 1.3, this error
 * arrives after the handshake is complete on our side, but before the peer has
 * read any data (RFC 8446, 6.2).
 */
static bool
is_about_certificate(unsigned long e)
{
	int alert = ERR_GET_REASON(e) - SSL_AD_REASON_OFFSET;

	return ERR_GET_LIB(e) == ERR_LIB_SSL &&
	       ((alert >= SSL3_AD_HANDSHAKE_FAILURE &&
		    alert <= TLS1_AD_ACCESS_DENIED) ||
		   alert == TLS13_AD_CERTIFICATE_REQUIRED);
}

/* Return true if the error is an alert that blames our certificate. */
static bool
is_bad_certificate(unsigned long e)
{
	return is_about_certificate(e) &&
	       ERR_GET_REASON(e) != SSL_R_SSLV3_ALERT_HANDSHAKE_FAILURE;
}

/*
 * Forward the data that the peer sent before the TLS connection was closed.
 * This is necessary because libevent stops reading after a failed write,
 * although a response or an error report may have arrived.  Return the OpenSSL
 * error that ended the reading, or 0.
 */
static unsigned long
read_rest(struct relay *r)
{
	struct evbuffer *to = bufferevent_get_output(r->near);
	uint8_t buf[4096];
	int n;

	ERR_clear_error();
	while (evbuffer_get_length(to) < TLS_HOLD_MAX &&
	       (n = SSL_read(r->ssl, buf, sizeof(buf))) > 0) {
		r->has_received = true;
		(void)evbuffer_add(to, buf, (size_t)n);
	}
	return ERR_get_error();
}

/*
 * If the TLS connection was closed because the handshake failed, record the
 * reason, so that tls_refused() can return it.  If OpenSSL reports no reason,
 * record the text in `otherwise`.
 */
static void
store_handshake_error(struct relay *r, const char *otherwise)
{
	unsigned long e = bufferevent_get_openssl_error(r->far);
	long verified = SSL_get_verify_result(r->ssl);
	char alert[TLS_REASON_MAX];
	const char *why;

	/* After a failed write, libevent returns an errno instead of an OpenSSL
	 * error. */
	if (r->is_connected && ERR_GET_LIB(e) != ERR_LIB_SSL)
		e = read_rest(r);
	why = ERR_reason_error_string(e);
	if (r->has_received || (r->is_connected && !is_about_certificate(e)))
		return;
	if (r->unverified[0] != '\0') {
		why = r->unverified;
	} else if (verified != X509_V_OK) {
		why = X509_verify_cert_error_string(verified);
	} else if (ERR_GET_REASON(e) == SSL_R_WRONG_VERSION_NUMBER) {
		why = "the server does not use TLS";
	} else if (why != NULL && is_bad_certificate(e)) {
		(void)snprintf(alert, sizeof(alert),
		    "%s: the other side refuses our certificate", why);
		why = alert;
	}
	refusal_add(r, why != NULL ? why : otherwise);
}

/* ---- relays, in the thread --------------------------------------------- */

static void
relay_free(struct relay *r)
{
	TAILQ_REMOVE(&r->tls->relays, r, link);
	(void)__atomic_sub_fetch(&r->tls->open, 1, __ATOMIC_RELAXED);
	name_remove(r);
	if (r->limit_timer != NULL)
		event_free(r->limit_timer);
	if (r->first_byte != NULL)
		event_free(r->first_byte);
	/* A bufferevent owns its socket and the SSL object. */
	if (r->far != NULL)
		bufferevent_free(r->far);
	else {
		SSL_free(r->ssl);
		(void)close(r->far_fd);
	}
	if (r->near != NULL)
		bufferevent_free(r->near);
	else
		(void)close(r->near_fd);
	free(r);
}

static void
start_limit_timer(struct relay *r, int seconds)
{
	const struct timeval tv = {seconds, 0};

	(void)event_add(r->limit_timer, &tv);
}

static void
limit_cb(evutil_socket_t fd, short what, void *ctx)
{
	struct relay *r = ctx;

	(void)fd;
	(void)what;
	if (!r->is_connected)
		refusal_add(r, "TLS handshake timed out");
	relay_free(r);
}

static bool
is_empty(struct bufferevent *b)
{
	return evbuffer_get_length(bufferevent_get_output(b)) == 0;
}

/*
 * Shut down the TLS connection for writing, and wait for the peer's remaining
 * data.  All local data must already have been sent.
 */
static void
shut_down_far(struct relay *r)
{
	if (r->tls->is_stopping) {
		(void)SSL_shutdown(r->ssl);
		relay_free(r);
		return;
	}
	(void)SSL_shutdown(r->ssl);
	(void)shutdown(r->far_fd, SHUT_WR);
	start_limit_timer(r, TLS_LINGER_S);
}

static void
read_cb(struct bufferevent *from, void *ctx)
{
	struct relay *r = ctx;
	struct bufferevent *to = from == r->far ? r->near : r->far;

	r->has_received |= from == r->far &&
			   evbuffer_get_length(bufferevent_get_input(from)) > 0;
	(void)bufferevent_write_buffer(to, bufferevent_get_input(from));
	if (evbuffer_get_length(bufferevent_get_output(to)) >= TLS_HOLD_MAX)
		(void)bufferevent_disable(from, EV_READ);
}

/*
 * Resume reading from the side of the relay that supplies the data for `to`.
 * If that side has closed, shut down `to` once its output buffer is empty.
 * libevent calls this function when the buffer has drained to half its limit,
 * and again when the buffer is empty.
 */
static void
write_cb(struct bufferevent *to, void *ctx)
{
	struct relay *r = ctx;

	if (!r->is_connected)
		return;
	if (to == r->near && r->far_closed) {
		if (is_empty(to))
			relay_free(r);
	} else if (to == r->far && r->near_closed) {
		if (is_empty(to))
			shut_down_far(r);
		else
			start_limit_timer(r, TLS_LINGER_S);
	} else
		(void)bufferevent_enable(
		    to == r->far ? r->near : r->far, EV_READ);
}

static void
far_event_cb(struct bufferevent *b, short what, void *ctx)
{
	struct relay *r = ctx;

	if ((what & BEV_EVENT_CONNECTED) != 0) {
		r->is_connected = true;
		if (r->side == TLS_ACCEPT)
			name_add(r);
		(void)event_del(r->limit_timer);
		(void)bufferevent_enable(r->near, EV_READ);
		return;
	}
	read_cb(b, r);
	store_handshake_error(r, "connection closed during the TLS handshake");
	r->far_closed = true;
	/* If `near` still has data, wait without a time limit until the caller
	 * has read the data or closed its end. */
	if (is_empty(r->near))
		relay_free(r);
	else
		(void)event_del(r->limit_timer);
}

static void
near_event_cb(struct bufferevent *b, short what, void *ctx)
{
	struct relay *r = ctx;

	if ((what & BEV_EVENT_EOF) == 0 || r->far_closed) {
		relay_free(r);
		return;
	}
	r->near_closed = true;
	(void)bufferevent_disable(b, EV_READ);
	if (is_empty(r->far)) {
		shut_down_far(r);
		return;
	}
	/* Keep the connection open as long as the peer accepts data.  The
	 * watermark makes libevent call write_cb() after each write, and
	 * write_cb() restarts the timer. */
	bufferevent_setwatermark(r->far, EV_WRITE, SIZE_MAX, 0);
	start_limit_timer(r, TLS_LINGER_S);
}

/* Start the TLS handshake. */
static void
start_handshake(struct relay *r)
{
	r->far = bufferevent_openssl_socket_new(r->tls->base, r->far_fd, r->ssl,
	    r->side == TLS_ACCEPT ? BUFFEREVENT_SSL_ACCEPTING
				  : BUFFEREVENT_SSL_CONNECTING,
	    BEV_OPT_CLOSE_ON_FREE);
	if (r->far == NULL) {
		r->ssl = NULL; /* it was freed with the bufferevent */
		relay_free(r);
		return;
	}
	bufferevent_openssl_set_allow_dirty_shutdown(r->far, 1);
	bufferevent_setcb(r->far, read_cb, write_cb, far_event_cb, r);
	bufferevent_setwatermark(r->far, EV_WRITE, TLS_HOLD_MAX / 2, 0);
	(void)bufferevent_enable(r->far, EV_READ | EV_WRITE);
}

/*
 * Send an error to a client that does not use TLS.  Read its request first:
 * closing a socket with unread data would discard our response.
 */
static void
send_alert(int fd)
{
	static const uint8_t alert[] = {SSL3_RT_ALERT, SSL3_VERSION_MAJOR, 3, 0,
	    2, SSL3_AL_FATAL, SSL_AD_UNEXPECTED_MESSAGE};
	static const char http[] =
	    "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\n"
	    "Connection: close\r\n\r\nthis address requires TLS: use "
	    "https://\n";
	char sent[4096];
	bool is_http = read(fd, sent, sizeof(sent)) > 0 && sent[0] >= 'A' &&
		       sent[0] <= 'Z';

	(void)send(fd, is_http ? http : (const void *)alert,
	    is_http ? sizeof(http) - 1 : sizeof(alert),
	    MSG_DONTWAIT | MSG_NOSIGNAL);
}

/*
 * Check that the first byte belongs to a TLS handshake, so that a client
 * without TLS gets an error immediately.  Without this check, OpenSSL could
 * mistake the client's data for the handshake of an old SSL version, and wait
 * for thousands of bytes.
 */
static void
first_byte_cb(evutil_socket_t fd, short what, void *ctx)
{
	struct relay *r = ctx;
	uint8_t type = 0;
	bool has_data = recv(fd, &type, 1, MSG_PEEK) == 1;

	(void)what;
	if (has_data && type == SSL3_RT_HANDSHAKE) {
		start_handshake(r);
		return;
	}
	refusal_add(r, has_data ? "the client does not use TLS"
				: "connection closed before the TLS handshake");
	send_alert(fd);
	relay_free(r);
}

static void
relay_begin(struct tls *t, struct relay *r)
{
	TAILQ_INSERT_TAIL(&t->relays, r, link);
	r->limit_timer = event_new(t->base, -1, 0, limit_cb, r);
	r->first_byte =
	    event_new(t->base, r->far_fd, EV_READ, first_byte_cb, r);
	r->near =
	    bufferevent_socket_new(t->base, r->near_fd, BEV_OPT_CLOSE_ON_FREE);
	if (r->limit_timer == NULL || r->first_byte == NULL ||
	    r->near == NULL) {
		relay_free(r);
		return;
	}
	bufferevent_setcb(r->near, read_cb, write_cb, near_event_cb, r);
	bufferevent_setwatermark(r->near, EV_WRITE, TLS_HOLD_MAX / 2, 0);
	(void)bufferevent_disable(r->near, EV_READ);
	start_limit_timer(r, TLS_HANDSHAKE_S);
	if (r->side == TLS_CONNECT)
		start_handshake(r);
	else
		(void)event_add(r->first_byte, NULL);
}

static void
close_relays(struct tls *t)
{
	const struct timeval tv = {1, 0};
	struct relay *r, *next;

	if (t->is_stopping)
		return;
	t->is_stopping = true;
	for (r = TAILQ_FIRST(&t->relays); r != NULL; r = next) {
		next = TAILQ_NEXT(r, link);
		if (!r->is_connected || (r->near_closed && is_empty(r->far)))
			relay_free(r);
	}
	(void)event_base_loopexit(t->base, &tv);
}

static void
wake_cb(evutil_socket_t fd, short what, void *ctx)
{
	struct relay_list fresh = TAILQ_HEAD_INITIALIZER(fresh);
	struct tls *t = ctx;
	struct relay *r;
	uint64_t count;
	bool stop;

	(void)what;
	(void)!read(fd, &count, sizeof(count));
	pthread_mutex_lock(&t->lock);
	TAILQ_CONCAT(&fresh, &t->new_relays, link);
	stop = t->stop;
	pthread_mutex_unlock(&t->lock);
	while ((r = TAILQ_FIRST(&fresh)) != NULL) {
		TAILQ_REMOVE(&fresh, r, link);
		relay_begin(t, r);
	}
	if (stop)
		close_relays(t);
}

static void *
thread_main(void *arg)
{
	struct tls *t = arg;
	struct event *wake =
	    event_new(t->base, t->efd, EV_READ | EV_PERSIST, wake_cb, t);
	struct relay *r;

	if (wake != NULL && event_add(wake, NULL) == 0)
		while (!event_base_got_exit(t->base) &&
		       !(t->is_stopping && TAILQ_EMPTY(&t->relays)))
			(void)event_base_loop(t->base, EVLOOP_ONCE);
	while ((r = TAILQ_FIRST(&t->relays)) != NULL)
		relay_free(r);
	if (wake != NULL)
		event_free(wake);
	return NULL;
}

/* ---- functions for callers ----------------------------------------------- */

static void
wake_thread(struct tls *t)
{
	uint64_t one = 1;

	(void)!write(t->efd, &one, sizeof(one));
}

static int
start_thread(struct tls *t)
{
	int r;

	if (t->is_started)
		return 0;
	t->efd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
	t->base = t->efd < 0 ? NULL : event_loop_new();
	r = t->base == NULL ? -ENOMEM
			    : thread_start(&t->thread, thread_main, t);
	t->is_started = r == 0;
	if (r == 0)
		return 0;
	if (t->base != NULL)
		event_base_free(t->base);
	if (t->efd >= 0)
		(void)close(t->efd);
	return r;
}

/* Set the name or IP address that the peer's certificate must contain. */
static bool
set_expected_name(SSL *ssl, const char *name)
{
	char host[CERTIFICATE_HOST_MAX];

	certificate_host(name, host);
	if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), host) == 1)
		return true;
	/* Also accept a certificate that has the final dot. */
	return SSL_set1_host(ssl, host) == 1 &&
	       (strcmp(host, name) == 0 || SSL_add1_host(ssl, name) == 1) &&
	       SSL_set_tlsext_host_name(ssl, host) == 1;
}

/*
 * Create the SSL object for a connection.  Return NULL if memory runs out or if
 * OpenSSL refuses `name`.
 */
static SSL *
new_ssl(struct tls *t, enum tls_side side, const char *name)
{
	SSL *ssl;

	pthread_mutex_lock(&t->lock);
	ssl = SSL_new(t->ctx);
	pthread_mutex_unlock(&t->lock);
	if (ssl == NULL || side == TLS_ACCEPT || set_expected_name(ssl, name))
		return ssl;
	SSL_free(ssl);
	return NULL;
}

static int
calls_wrap(struct tls *t, int fd, enum tls_side side, const char *name)
{
	struct relay *r = calloc(1, sizeof(*r));
	SSL *ssl = new_ssl(t, side, name);
	int pair[2] = {-1, -1}, ret = start_thread(t);
	struct stat st;

	if (ret == 0 && (r == NULL || ssl == NULL))
		ret = -ENOMEM;
	if (ret == 0 &&
	    (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0,
		 pair) < 0 ||
		fstat(pair[1], &st) < 0))
		ret = -errno;
	if (ret < 0) {
		for (int i = 0; i < 2; i++)
			if (pair[i] >= 0)
				(void)close(pair[i]);
		SSL_free(ssl);
		free(r);
		(void)close(fd);
		return ret;
	}
	*r = (struct relay){.tls = t,
	    .ssl = ssl,
	    .far_fd = fd,
	    .near_fd = pair[0],
	    .inode = st.st_ino,
	    .side = side};
	(void)SSL_set_app_data(ssl, r->unverified);
	(void)__atomic_add_fetch(&t->open, 1, __ATOMIC_RELAXED);
	pthread_mutex_lock(&t->lock);
	TAILQ_INSERT_TAIL(&t->new_relays, r, link);
	pthread_mutex_unlock(&t->lock);
	wake_thread(t);
	return pair[1];
}

static unsigned
calls_open(const struct tls *t)
{
	return __atomic_load_n(&t->open, __ATOMIC_RELAXED);
}

static void
calls_free(struct tls *t)
{
	if (t == NULL)
		return;
	if (t->is_started) {
		pthread_mutex_lock(&t->lock);
		t->stop = true;
		pthread_mutex_unlock(&t->lock);
		wake_thread(t);
		(void)pthread_join(t->thread, NULL);
		event_base_free(t->base);
		(void)close(t->efd);
	}
	SSL_CTX_free(t->ctx);
	pthread_mutex_destroy(&t->lock);
	free(t);
}

/* ---- exported functions -------------------------------------------------- */

const struct tls_calls tls_calls = {
    .new = calls_new,
    .renew = calls_renew,
    .free = calls_free,
    .about = calls_about,
    .wrap = calls_wrap,
    .refused = calls_refused,
    .name = calls_name,
    .open = calls_open,
    .is_for = calls_is_for,
};
