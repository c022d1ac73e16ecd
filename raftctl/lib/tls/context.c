/*
 * context.c - tls.so: the certificates and settings of TLS connections.
 */
#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "raftctl/lib/tls/authority.h"
#include "raftctl/lib/tls/certificate.h"
#include "raftctl/lib/tls/internal.h"
#include "raftctl/lib/tls/own_certificate.h"
#include "raftctl/lib/tls/tls_module.h"

#define CURVES_MAX 64
#define SUITES_LEN_MAX 512

static int
no_passphrase_cb(char *text, int size, int is_writing, void *ctx)
{
	(void)text;
	(void)size;
	(void)is_writing;
	(void)ctx;
	return -1;
}

/*
 * Load an unencrypted PKCS #8 key of the certificate's type, or return false.
 * OpenSSL's general function prepares the decoders of all types and formats.
 */
static bool
use_plain_key(SSL_CTX *ctx, const char *file)
{
	const EVP_PKEY *key = X509_get0_pubkey(SSL_CTX_get0_certificate(ctx));
	unsigned char *der = NULL;
	struct stat st;
	bool is_used;
	long len = 0;
	BIO *in;

	/* After a failure, a pipe could not be read again. */
	if (key == NULL || stat(file, &st) < 0 || !S_ISREG(st.st_mode))
		return false;
	in = BIO_new_file(file, "r");
	is_used = in != NULL &&
		  PEM_bytes_read_bio_secmem(&der, &len, NULL,
		      PEM_STRING_PKCS8INF, in, no_passphrase_cb, NULL) == 1 &&
		  SSL_CTX_use_PrivateKey_ASN1(
		      EVP_PKEY_get_base_id(key), ctx, der, len) == 1;
	OPENSSL_secure_clear_free(der, (size_t)len);
	BIO_free(in);
	ERR_clear_error();
	return is_used;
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
		if ((use_plain_key(ctx, f->key) ||
			SSL_CTX_use_PrivateKey_file(
			    ctx, f->key, SSL_FILETYPE_PEM) == 1) &&
		    SSL_CTX_check_private_key(ctx) == 1)
			return 0;
	}
	return authority_file_error(f->key, et);
}

/*
 * Select HTTP/2 or HTTP/1.1 for clients that use ALPN.  raftkit's own clients
 * use ALPN only to name their group, and expect no answer.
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

struct curves {
	int nid[CURVES_MAX], count;
	bool is_incomplete; /* a curve has no NID, or found no room */
};

/* Record and refuse each curve, and allow everything else. */
static int
collect_curve_cb(const SSL *ssl, const SSL_CTX *ctx, int operation, int bits,
    int nid, void *other, void *arg)
{
	struct curves *c = arg;

	(void)ssl, (void)ctx, (void)bits, (void)other;
	if (operation != SSL_SECOP_CURVE_SUPPORTED)
		return 1;
	for (int i = 0; i < c->count; i++)
		if (c->nid[i] == nid)
			return 0;
	if (nid == NID_undef || c->count == CURVES_MAX)
		c->is_incomplete = true;
	else
		c->nid[c->count++] = nid;
	return 0;
}

/*
 * Get the curves that the system allows.  OpenSSL has no function for this, but
 * asks the security callback about each one for a ClientHello.  If all are
 * refused, it stops before the expensive generation of a key.
 */
static void
get_curves(SSL_CTX *ctx, struct curves *c)
{
	SSL *ssl = SSL_new(ctx);
	BIO *nowhere = ssl != NULL ? BIO_new(BIO_s_null()) : NULL;

	if (nowhere != NULL) {
		SSL_set_bio(ssl, nowhere, nowhere);
		SSL_set_security_callback(ssl, collect_curve_cb);
		SSL_set0_security_ex_data(ssl, c);
		(void)SSL_connect(ssl);
	}
	SSL_free(ssl);
}

/*
 * Offer X25519 first if the system allows it.  A system may prefer P-384, which
 * adds several milliseconds on each side.  Keep a list that may have a
 * post-quantum key exchange: one of a provider, or any from OpenSSL 3.5 on.
 */
static void
prefer_fast_curve(SSL_CTX *ctx)
{
	struct curves c = {.count = 0};
	int fast = 0;

	if (OPENSSL_version_major() != 3 || OPENSSL_version_minor() >= 5)
		return;
	get_curves(ctx, &c);
	for (int i = 0; i < c.count; i++)
		if (c.nid[i] == NID_X25519)
			fast = i;
	if (fast == 0 || c.is_incomplete)
		return;
	memmove(c.nid + 1, c.nid, (size_t)fast * sizeof(*c.nid));
	c.nid[0] = NID_X25519;
	(void)SSL_CTX_set1_groups(ctx, c.nid, c.count);
}

/* Offer AES-128 first if the system allows it, as Go and browsers do. */
static void
prefer_fast_cipher(SSL_CTX *ctx)
{
	const STACK_OF(SSL_CIPHER) *allowed = SSL_CTX_get_ciphers(ctx);
	char list[SUITES_LEN_MAX] = TLS1_3_RFC_AES_128_GCM_SHA256;
	bool is_allowed = false;

	for (int i = 0; i < sk_SSL_CIPHER_num(allowed); i++) {
		const SSL_CIPHER *c = sk_SSL_CIPHER_value(allowed, i);
		const size_t len = strlen(list);

		if (SSL_CIPHER_get_id(c) == TLS1_3_CK_AES_128_GCM_SHA256)
			is_allowed = true;
		else if (SSL_CIPHER_get_kx_nid(c) == NID_kx_any) /* TLS 1.3 */
			(void)snprintf(list + len, sizeof(list) - len, ":%s",
			    SSL_CIPHER_standard_name(c));
	}
	if (is_allowed)
		(void)SSL_CTX_set_ciphersuites(ctx, list);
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
	/* Do not resume sessions, so that each connection has its certificate
	 * checked. */
	(void)SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
	(void)SSL_CTX_set_num_tickets(ctx, 0);
	(void)SSL_CTX_set_options(
	    ctx, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION);
	prefer_fast_curve(ctx);
	prefer_fast_cipher(ctx);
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
	SSL_CTX *ctx = NULL;
	int r = context_new(f, &ctx, et);

	if (r < 0)
		return r;
	t = calloc(1, sizeof(*t));
	if (t == NULL) {
		SSL_CTX_free(ctx);
		return errtext(et, -ENOMEM, "out of memory");
	}
	t->ctx = ctx;
	t->lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
	TAILQ_INIT(&t->open);
	*out = t;
	return 0;
}

static void
calls_free(struct tls *t)
{
	worker_stop(t);
	SSL_CTX_free(t->ctx);
	free(t);
}

static void
calls_replace(struct tls *t, struct tls *new)
{
	SSL_CTX *old;

	(void)pthread_mutex_lock(&t->lock);
	old = t->ctx; /* existing connections still have a reference */
	t->ctx = new->ctx;
	(void)pthread_mutex_unlock(&t->lock);
	new->ctx = old;
	calls_free(new);
	handshake_end_revoked(t);
}

static int
calls_renew(struct tls *t, const struct tls_files *f, struct errtext *et)
{
	struct tls *new = NULL;
	int r = calls_new(f, &new, et);

	if (new != NULL)
		calls_replace(t, new);
	return r;
}

static void
calls_about(
    const struct tls *t, bool connects, int64_t now_s, struct tls_about *out)
{
	own_certificate_about(t->ctx, connects, now_s, out);
}

static bool
calls_is_for(const struct tls *t, const char *host, char names[TLS_NAMES_MAX])
{
	return certificate_is_for(t->ctx, host, names);
}

const struct tls_calls tls_calls_4 = {
    .new = calls_new,
    .renew = calls_renew,
    .replace = calls_replace,
    .free = calls_free,
    .about = calls_about,
    .is_for = calls_is_for,
    .conn_new = handshake_new,
    .handshake = handshake_continue,
    .start = worker_start_handshake,
    .refusal = handshake_refusal,
    .has_certificate = handshake_has_certificate,
    .name = handshake_name,
    .read = transfer_read,
    .writev = transfer_writev,
    .end_output = transfer_end_output,
    .close = worker_close,
    .relay = relay_start,
    .relays = relay_count,
};
