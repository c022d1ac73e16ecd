/*
 * handshake.c - create a connection, run its handshake, and explain a refusal.
 */
#include <errno.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raftctl/lib/tls/authority.h"
#include "raftctl/lib/tls/certificate.h"
#include "raftctl/lib/tls/internal.h"

/* The connecting side offers this text and its group as a protocol in ALPN. */
#define GROUP_PREFIX "raftkit-group:"
#define GROUP_PREFIX_LEN (sizeof(GROUP_PREFIX) - 1)
#define PEEK_LEN 4096

/* ---- new connections ----------------------------------------------------- */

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

static bool
name_group(SSL *ssl, const char *group)
{
	char list[1 + GROUP_PREFIX_LEN + TLS_GROUP_MAX];
	int len;

	if (group == NULL || strlen(group) >= TLS_GROUP_MAX)
		return true;
	len = snprintf(list + 1, sizeof(list) - 1, GROUP_PREFIX "%s", group);
	list[0] = (char)len;
	return SSL_set_alpn_protos(ssl, (uint8_t *)list, (unsigned)len + 1) ==
	       0;
}

/*
 * Do not send the root at the end of our chain.  The peer must have it anyway,
 * and decoding it would be a third of the peer's work.
 */
static bool
omit_root(SSL *ssl)
{
	STACK_OF(X509) *chain = NULL;
	bool is_set;
	int count;

	(void)SSL_get0_chain_certs(ssl, &chain);
	count = sk_X509_num(chain);
	if (count <= 0 ||
	    X509_self_signed(sk_X509_value(chain, count - 1), 0) != 1)
		return true;
	chain = sk_X509_dup(chain);
	if (chain == NULL)
		return false;
	(void)sk_X509_pop(chain);
	is_set = SSL_set1_chain(ssl, chain) == 1;
	sk_X509_free(chain);
	return is_set;
}

static bool
set_side(struct tls_conn *c, const struct tls_target *to)
{
	if (to == NULL) {
		SSL_set_accept_state(c->ssl);
		return true;
	}
	SSL_set_connect_state(c->ssl);
	c->has_peeked = true;
	return set_expected_name(c->ssl, to->host) &&
	       name_group(c->ssl, to->group);
}

struct tls_conn *
handshake_new(struct tls *t, int fd, const struct tls_target *to)
{
	struct tls_conn *c = calloc(1, sizeof(*c));

	if (c == NULL)
		return NULL;
	c->tls = t;
	c->fd = fd;
	c->step = TLS_NEEDS_READ;
	(void)pthread_mutex_lock(&t->lock);
	c->ssl = SSL_new(t->ctx);
	(void)pthread_mutex_unlock(&t->lock);
	if (c->ssl == NULL || !transfer_init(c) || !omit_root(c->ssl) ||
	    !set_side(c, to) || SSL_set_app_data(c->ssl, c->refusal) != 1) {
		SSL_free(c->ssl);
		free(c);
		c = NULL;
	}
	ERR_clear_error();
	return c;
}

/* ---- refusals ------------------------------------------------------------ */

enum tls_step
handshake_refuse(struct tls_conn *c, const char *why)
{
	if (c->refusal[0] == '\0')
		(void)snprintf(c->refusal, sizeof(c->refusal), "%s", why);
	return TLS_REFUSED;
}

const char *
handshake_refusal(const struct tls_conn *c)
{
	return !c->is_away && c->refusal[0] != '\0' ? c->refusal : NULL;
}

static enum tls_step
explain_failure(struct tls_conn *c)
{
	unsigned long e = ERR_peek_last_error();
	long verified = SSL_get_verify_result(c->ssl);
	const char *why = ERR_reason_error_string(e);

	ERR_clear_error();
	if (verified != X509_V_OK)
		why = X509_verify_cert_error_string(verified);
	else if (ERR_GET_REASON(e) == SSL_R_WRONG_VERSION_NUMBER)
		why = "the server does not use TLS";
	else if (transfer_explain_alert(c, e))
		return TLS_REFUSED;
	return handshake_refuse(c, why != NULL ? why : TLS_PEER_LEFT);
}

/* Send an error to a client that does not use TLS. */
static void
send_alert(int fd, uint8_t first)
{
	static const uint8_t alert[] = {SSL3_RT_ALERT, SSL3_VERSION_MAJOR, 3, 0,
	    2, SSL3_AL_FATAL, SSL_AD_UNEXPECTED_MESSAGE};
	static const char http[] =
	    "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\n"
	    "Connection: close\r\n\r\nthis address requires TLS: use "
	    "https://\n";
	bool is_http = first >= 'A' && first <= 'Z';

	(void)send(fd, is_http ? http : (const void *)alert,
	    is_http ? sizeof(http) - 1 : sizeof(alert),
	    MSG_DONTWAIT | MSG_NOSIGNAL);
}

/* ---- open connections ---------------------------------------------------- */

/* The shutdown wakes the owner, whose next read or write fails. */
static void
end_if_revoked(struct tls_conn *c)
{
	if (SSL_get_SSL_CTX(c->ssl) == c->tls->ctx ||
	    !authority_revokes(c->tls->ctx, c->ssl))
		return;
	__atomic_store_n(&c->is_revoked, true, __ATOMIC_SEQ_CST);
	(void)shutdown(c->fd, SHUT_RDWR);
}

void
handshake_finish(struct tls_conn *c)
{
	struct tls *t = c->tls;

	if (c->step != TLS_DONE || c->is_open)
		return;
	c->is_open = true;
	(void)pthread_mutex_lock(&t->lock);
	/* The files can have changed during the handshake. */
	end_if_revoked(c);
	TAILQ_INSERT_TAIL(&t->open, c, open_link);
	(void)pthread_mutex_unlock(&t->lock);
}

void
handshake_end_revoked(struct tls *t)
{
	struct tls_conn *c;

	(void)pthread_mutex_lock(&t->lock);
	TAILQ_FOREACH (c, &t->open, open_link)
		end_if_revoked(c);
	(void)pthread_mutex_unlock(&t->lock);
}

void
handshake_free(struct tls_conn *c)
{
	struct tls *t = c->tls;

	if (c->is_open) {
		(void)pthread_mutex_lock(&t->lock);
		TAILQ_REMOVE(&t->open, c, open_link);
		(void)pthread_mutex_unlock(&t->lock);
	}
	SSL_free(c->ssl);
	(void)close(c->fd);
	free(c->unsent);
	free(c);
}

/* ---- steps --------------------------------------------------------------- */

/*
 * Find the group in the start of a ClientHello.  A search is enough, because a
 * wrong result costs only time: the `hello` request names the group again.
 */
static bool
find_group(const uint8_t *data, size_t len, char group[TLS_GROUP_MAX])
{
	const uint8_t *at =
	    memmem(data + 1, len - 1, GROUP_PREFIX, GROUP_PREFIX_LEN);

	if (at == NULL || at[-1] <= GROUP_PREFIX_LEN ||
	    at[-1] >= GROUP_PREFIX_LEN + TLS_GROUP_MAX ||
	    at[-1] > data + len - at)
		return false;
	(void)snprintf(group, TLS_GROUP_MAX, "%.*s",
	    (int)(at[-1] - GROUP_PREFIX_LEN), at + GROUP_PREFIX_LEN);
	return true;
}

/*
 * Check that the first byte belongs to a TLS handshake, so that a client
 * without TLS gets an error immediately.  Without this check, OpenSSL could
 * mistake the client's data for the handshake of an old SSL version, and wait
 * for thousands of bytes.  Return TLS_DONE if the handshake can begin.
 */
static enum tls_step
peek(struct tls_conn *c)
{
	uint8_t data[PEEK_LEN];
	ssize_t n = recv(c->fd, data, sizeof(data), MSG_PEEK);

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return TLS_NEEDS_READ;
	c->has_peeked = true;
	if (n <= 0) {
		c->has_ended = true;
		return handshake_refuse(c, TLS_PEER_LEFT);
	}
	if (data[0] != SSL3_RT_HANDSHAKE) {
		send_alert(c->fd, data[0]);
		return handshake_refuse(c, "the client does not use TLS");
	}
	return find_group(data, (size_t)n, c->group) ? TLS_PASSED : TLS_DONE;
}

enum tls_step
handshake_step(struct tls_conn *c)
{
	enum tls_step step = c->has_peeked ? TLS_DONE : peek(c);
	int error;

	if (step != TLS_DONE)
		return step;
	ERR_clear_error();
	error = SSL_get_error(c->ssl, SSL_do_handshake(c->ssl));
	if (error == SSL_ERROR_NONE) {
		transfer_begin(c);
		return TLS_DONE;
	}
	if (error == SSL_ERROR_WANT_READ && !c->has_ended)
		return TLS_NEEDS_READ;
	if (error == SSL_ERROR_WANT_WRITE && c->write_error == 0)
		return TLS_NEEDS_WRITE;
	return explain_failure(c);
}

enum tls_step
handshake_continue(struct tls_conn *c)
{
	do
		c->step = handshake_step(c);
	while (c->step == TLS_PASSED);
	handshake_finish(c);
	return c->step;
}

/* ---- names of peers ------------------------------------------------------ */

/*
 * Get the common name of a certificate.  Return the name's length, or -1 if the
 * name is missing or too long.  A truncated name could be that of another
 * client.
 */
static int
common_name(const X509 *cert, char text[TLS_NAME_MAX])
{
	const ASN1_STRING *name =
	    certificate_common_name(X509_get_subject_name(cert));
	const int len = name != NULL ? ASN1_STRING_length(name) : -1;

	if (len < 0 || len >= TLS_NAME_MAX)
		return -1;
	(void)snprintf(text, TLS_NAME_MAX, "%.*s", len,
	    (const char *)ASN1_STRING_get0_data(name));
	return len;
}

bool
handshake_has_certificate(const struct tls_conn *c)
{
	return c->is_open && SSL_get0_peer_certificate(c->ssl) != NULL;
}

/*
 * Ignore a name that contains whitespace, because names in a configuration file
 * are single words.
 */
bool
handshake_name(const struct tls_conn *c, char name[TLS_NAME_MAX])
{
	const X509 *cert =
	    c->is_open ? SSL_get0_peer_certificate(c->ssl) : NULL;
	int len = cert != NULL ? common_name(cert, name) : -1;

	return len > 0 && strcspn(name, " \t\r\n") == (size_t)len;
}
