/*
 * certificate.c - check our own certificate.
 */
#include "raftctl/tls/certificate.h"

#include <openssl/err.h>
#include <openssl/x509_vfy.h>
#include <string.h>
#include <time.h>

/* Return seconds since 1970, or 0 for an invalid time. */
static int64_t
time_from_asn1(const ASN1_TIME *t)
{
	struct tm tm;

	return ASN1_TIME_to_tm(t, &tm) == 1 ? (int64_t)timegm(&tm) : 0;
}

static void
limit_validity(const X509 *x, struct tls_about *out)
{
	int64_t from = time_from_asn1(X509_get0_notBefore(x));
	int64_t until = time_from_asn1(X509_get0_notAfter(x));

	if (from > out->from)
		out->from = from;
	if (until < out->until)
		out->until = until;
}

/*
 * Return true if our own certificate chains up to an authority that we trust.
 * Ignore the validity period.
 */
static bool
is_signed_by_ours(SSL_CTX *ctx, X509 *own, STACK_OF(X509) * chain)
{
	X509_STORE_CTX *store = X509_STORE_CTX_new();
	/* if memory runs out, do not report the certificate as foreign */
	bool is_ours = true;

	if (store != NULL &&
	    X509_STORE_CTX_init(
		store, SSL_CTX_get_cert_store(ctx), own, chain) == 1) {
		X509_STORE_CTX_set_flags(store,
		    X509_V_FLAG_NO_CHECK_TIME | X509_V_FLAG_PARTIAL_CHAIN);
		is_ours = X509_verify_cert(store) == 1;
	}
	X509_STORE_CTX_free(store);
	ERR_clear_error();
	return is_ours;
}

void
certificate_about(SSL_CTX *ctx, struct tls_about *out)
{
	X509 *own = SSL_CTX_get0_certificate(ctx);
	STACK_OF(X509) *chain = NULL;

	*out = (struct tls_about){.from = INT64_MIN, .until = INT64_MAX};
	(void)SSL_CTX_get0_chain_certs(ctx, &chain);
	limit_validity(own, out);
	for (int i = 0; i < sk_X509_num(chain); i++)
		limit_validity(sk_X509_value(chain, i), out);
	out->is_foreign = !is_signed_by_ours(ctx, own, chain);
}
