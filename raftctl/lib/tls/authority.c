/*
 * authority.c - verify certificates.
 */
#include "raftctl/lib/tls/authority.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <pthread.h>
#include <string.h>

#include "raftctl/lib/tls/certificate.h"

#define CHAIN_MAX 16 /* longest chain of authorities */

/* ---- files ------------------------------------------------------------- */

int
authority_file_error(const char *file, struct errtext *et)
{
	unsigned long e = ERR_peek_error();
	const char *reason = ERR_SYSTEM_ERROR(e) ? strerror(ERR_GET_REASON(e))
						 : ERR_reason_error_string(e);

	ERR_clear_error();
	return errtext(et, -EINVAL, "'%.120s': %.100s", file,
	    reason != NULL ? reason : "cannot be used");
}

/* Add the certificates of a file to the list.  Return 0 or -errno. */
static int
add_certificates(STACK_OF(X509) * list, const char *file, struct errtext *et)
{
	BIO *in = BIO_new_file(file, "r");
	bool added = true;
	X509 *x;

	if (in == NULL)
		return authority_file_error(file, et);
	while (added && (x = PEM_read_bio_X509_AUX(in, NULL, NULL, NULL))) {
		added = sk_X509_push(list, x) > 0;
		if (!added)
			X509_free(x);
	}
	BIO_free(in);
	ERR_clear_error();
	return added ? 0 : errtext(et, -ENOMEM, "out of memory");
}

static void
free_certificates(STACK_OF(X509) * list)
{
	sk_X509_pop_free(list, X509_free);
}

/* ---- certificate chains -------------------------------------------------- */

/*
 * Return true if both certificates belong to the same authority.  After a
 * renewal, for example, an authority has several certificates with the same
 * name and key.
 */
static bool
is_same_authority(const X509 *a, const X509 *b)
{
	return X509_NAME_cmp(
		   X509_get_subject_name(a), X509_get_subject_name(b)) == 0 &&
	       EVP_PKEY_eq(X509_get0_pubkey(a), X509_get0_pubkey(b)) == 1;
}

static bool
has_authority(const STACK_OF(X509) * list, const X509 *x)
{
	for (int i = 0; i < sk_X509_num(list); i++)
		if (is_same_authority(sk_X509_value(list, i), x))
			return true;
	return false;
}

/*
 * Return the authority in the list `known` that signed the certificate `x`.
 * Return NULL if there is no such authority, or if `x` is self-signed.
 */
static X509 *
find_issuer(const STACK_OF(X509) * known, X509 *x)
{
	for (int i = 0; i < sk_X509_num(known); i++) {
		X509 *k = sk_X509_value(known, i);

		if (!is_same_authority(k, x) &&
		    X509_check_issued(k, x) == X509_V_OK &&
		    X509_verify(x, X509_get0_pubkey(k)) == 1)
			return k;
	}
	return NULL;
}

/*
 * Follow the issuer chain of each certificate in the list `some`, starting with
 * the certificate itself.  Return true if any authority in these chains is in
 * the list `others`.
 */
static bool
has_common_authority(const STACK_OF(X509) * some, const STACK_OF(X509) * others,
    const STACK_OF(X509) * known)
{
	for (int i = 0; i < sk_X509_num(some); i++) {
		X509 *x = sk_X509_value(some, i);

		for (int n = 0; x != NULL && n < CHAIN_MAX; n++) {
			if (has_authority(others, x))
				return true;
			x = find_issuer(known, x);
		}
	}
	return false;
}

/* ---- verification ------------------------------------------------------ */

/*
 * Index at which an SSL_CTX stores the foreign authorities.  These are the
 * authorities to refuse, from tls_files.strangers.
 */
static int strangers_at = -1;

static void
free_foreign_cb(
    void *parent, void *list, CRYPTO_EX_DATA *ad, int at, long l, void *arg)
{
	(void)parent;
	(void)ad;
	(void)at;
	(void)l;
	(void)arg;
	free_certificates(list);
}

static void
init_context_index(void)
{
	strangers_at =
	    SSL_CTX_get_ex_new_index(0, NULL, NULL, NULL, free_foreign_cb);
}

/*
 * Return true if the error only means that there is no current revocation list.
 * The caller ignores such an error, because revocation lists are optional and
 * remain in use after they expire.  If an expired list were an error, renewing
 * the list too late would disconnect all servers.
 */
static bool
is_about_missing_list(int error)
{
	return error == X509_V_ERR_UNABLE_TO_GET_CRL ||
	       error == X509_V_ERR_CRL_HAS_EXPIRED ||
	       error == X509_V_ERR_CRL_NOT_YET_VALID;
}

/*
 * Refuse a peer whose certificate chain contains an authority from
 * tls_files.strangers.  OpenSSL calls this function for each certificate in the
 * chain.  The check in refuse_foreign() is not enough, because the local files
 * may lack intermediate certificates.  Without those certificates,
 * refuse_foreign() cannot see that a refused authority descends from a trusted
 * authority.
 *
 * Describe a failure in the application data of the SSL object, which is a
 * buffer of TLS_REASON_MAX bytes.
 */
static int
verify_cb(int is_good, X509_STORE_CTX *store)
{
	const SSL *ssl = X509_STORE_CTX_get_ex_data(
	    store, SSL_get_ex_data_X509_STORE_CTX_idx());
	const STACK_OF(X509) *strangers =
	    SSL_CTX_get_ex_data(SSL_get_SSL_CTX(ssl), strangers_at);
	X509 *x = X509_STORE_CTX_get_current_cert(store);

	if (is_good == 0 &&
	    is_about_missing_list(X509_STORE_CTX_get_error(store))) {
		X509_STORE_CTX_set_error(store, X509_V_OK);
		is_good = 1;
	}
	if (is_good != 0 && has_authority(strangers, x)) {
		X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REJECTED);
		is_good = 0;
	}
	if (is_good == 0)
		certificate_explain(store,
		    x != NULL && (has_authority(strangers, x) ||
				     find_issuer(strangers, x) != NULL),
		    SSL_get_app_data(ssl));
	return is_good;
}

/*
 * Make the context refuse the certificate authorities in the file f->strangers.
 * Return an error if a refused authority and a trusted authority are in the
 * same certificate chain.  To build the chains, also use the intermediate
 * certificates from our own certificate file.
 */
static int
refuse_foreign(SSL_CTX *ctx, const struct tls_files *f, struct errtext *et)
{
	STACK_OF(X509) *ours = sk_X509_new_null();
	STACK_OF(X509) *strangers = sk_X509_new_null();
	STACK_OF(X509) *known = sk_X509_new_null();
	int ret = 0;

	if (ours == NULL || strangers == NULL || known == NULL)
		ret = errtext(et, -ENOMEM, "out of memory");
	else if (add_certificates(ours, f->authority, et) < 0 ||
		 add_certificates(strangers, f->strangers, et) < 0 ||
		 add_certificates(known, f->authority, et) < 0 ||
		 add_certificates(known, f->strangers, et) < 0 ||
		 add_certificates(known, f->certificate, et) < 0)
		ret = -EINVAL;
	else if (has_common_authority(ours, strangers, known) ||
		 has_common_authority(strangers, ours, known))
		ret = errtext(et, -EINVAL,
		    "'%.100s' and '%.100s' must not share a CA in their chains",
		    f->authority, f->strangers);
	else if (SSL_CTX_set_ex_data(ctx, strangers_at, strangers) == 1)
		strangers = NULL; /* now owned by the context */
	else
		ret = errtext(et, -ENOMEM, "out of memory");
	free_certificates(ours);
	free_certificates(strangers);
	free_certificates(known);
	return ret;
}

static bool
has_revocations(SSL_CTX *ctx)
{
	STACK_OF(X509_OBJECT) *all =
	    X509_STORE_get0_objects(SSL_CTX_get_cert_store(ctx));

	for (int i = 0; i < sk_X509_OBJECT_num(all); i++)
		if (X509_OBJECT_get_type(sk_X509_OBJECT_value(all, i)) ==
		    X509_LU_CRL)
			return true;
	return false;
}

/*
 * Return true if an authority is not a root.  OpenSSL can then complete the
 * chain of our own certificate with it.  Otherwise, OpenSSL would only add the
 * root, see omit_root() in handshake.c.
 */
static bool
has_intermediates(SSL_CTX *ctx)
{
	STACK_OF(X509_OBJECT) *all =
	    X509_STORE_get0_objects(SSL_CTX_get_cert_store(ctx));

	for (int i = 0; i < sk_X509_OBJECT_num(all); i++) {
		X509 *x = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(all, i));

		if (x != NULL && X509_self_signed(x, 0) != 1)
			return true;
	}
	return false;
}

int
authority_use(SSL_CTX *ctx, const struct tls_files *f, struct errtext *et)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	unsigned long flags = X509_V_FLAG_PARTIAL_CHAIN;
	STACK_OF(X509_NAME) * names;

	(void)pthread_once(&once, init_context_index);
	if (SSL_CTX_load_verify_file(ctx, f->authority) != 1 ||
	    (names = SSL_load_client_CA_file(f->authority)) == NULL)
		return authority_file_error(f->authority, et);
	SSL_CTX_set_client_CA_list(ctx, names);
	if (!has_intermediates(ctx))
		(void)SSL_CTX_set_mode(ctx, SSL_MODE_NO_AUTO_CHAIN);
	if (has_revocations(ctx))
		flags |= X509_V_FLAG_CRL_CHECK | X509_V_FLAG_CRL_CHECK_ALL;
	(void)X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(ctx), flags);
	SSL_CTX_set_verify(ctx,
	    SSL_VERIFY_PEER |
		(f->admits_anybody ? 0 : SSL_VERIFY_FAIL_IF_NO_PEER_CERT),
	    verify_cb);
	return f->strangers != NULL ? refuse_foreign(ctx, f, et) : 0;
}
