/*
 * own_certificate.c - verify our own certificate as a peer would.
 */
#include "raftctl/lib/tls/own_certificate.h"

#include <openssl/err.h>
#include <openssl/x509_vfy.h>
#include <stdio.h>
#include <sys/param.h>

#include "raftctl/lib/tls/authority.h"
#include "raftctl/lib/tls/certificate.h"

#define RENEW_S_MAX (14 * 24 * 3600) /* longest warning before an expiry */
#define LATER_CHAINS_MAX 4

/* The result of one verification. */
struct verdict {
	SSL_CTX *ctx;
	struct tls_period period;
	int foreign_error; /* why no authority of ours is in the chain */
	int error;	   /* the first other error, except for dates */
	int known;	   /* certificates of the chain that every peer uses */
	bool lacks_usage;  /* our own certificate does not allow the purpose */
};

static struct tls_period
get_period(const X509 *x, bool is_authority)
{
	const int64_t from = certificate_time(X509_get0_notBefore(x));
	const int64_t until = certificate_time(X509_get0_notAfter(x));

	return (struct tls_period){.from = from,
	    .until = until,
	    .renew = until - MIN(RENEW_S_MAX, MAX(until - from, 0) / 4),
	    .ends_with_authority = is_authority};
}

/* Record each error, and let the verification continue. */
static int
note_error_cb(int is_good, X509_STORE_CTX *store)
{
	struct verdict *v = X509_STORE_CTX_get_app_data(store);
	const int depth = X509_STORE_CTX_get_error_depth(store);
	const int error = is_good != 0
			      ? authority_find_refusal(v->ctx,
				    X509_STORE_CTX_get_current_cert(store))
			      : X509_STORE_CTX_get_error(store);

	switch (error) {
	case X509_V_OK:
	case X509_V_ERR_CERT_NOT_YET_VALID:
	case X509_V_ERR_CERT_HAS_EXPIRED:
		break;
	case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
	case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
	case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
	case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
	case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
	case X509_V_ERR_CERT_UNTRUSTED:
		/* The peer's authority is unknown.  A certificate above our
		 * issuer can be a cross certificate that nobody needs. */
		v->foreign_error = error;
		v->known = MIN(v->known, 2);
		break;
	case X509_V_ERR_CERT_SIGNATURE_FAILURE:
		/* Our authority only has the name of the real issuer. */
		v->foreign_error = error;
		v->known = MIN(v->known, MIN(depth + 1, 2));
		break;
	default:
		v->lacks_usage |=
		    error == X509_V_ERR_INVALID_PURPOSE && depth == 0;
		if (v->error == X509_V_OK)
			v->error = error;
	}
	return 1;
}

/* Verify with the settings of a handshake.  Without memory, find no error. */
static struct verdict
verify(SSL_CTX *ctx, const char *purpose, int64_t time_s)
{
	X509 *own = SSL_CTX_get0_certificate(ctx);
	X509_STORE_CTX *store = X509_STORE_CTX_new();
	STACK_OF(X509) *chain = NULL;
	struct verdict v = {
	    .ctx = ctx, .period = get_period(own, false), .known = INT_MAX};

	(void)SSL_CTX_get0_chain_certs(ctx, &chain);
	if (store != NULL &&
	    X509_STORE_CTX_init(
		store, SSL_CTX_get_cert_store(ctx), own, chain) == 1 &&
	    X509_STORE_CTX_set_default(store, purpose) == 1 &&
	    X509_STORE_CTX_set_app_data(store, &v) == 1) {
		X509_VERIFY_PARAM *param = X509_STORE_CTX_get0_param(store);

		(void)X509_VERIFY_PARAM_set1(param, SSL_CTX_get0_param(ctx));
		X509_VERIFY_PARAM_set_auth_level(
		    param, SSL_CTX_get_security_level(ctx));
		X509_VERIFY_PARAM_set_time(param, (time_t)time_s);
		X509_STORE_CTX_set_verify_cb(store, note_error_cb);
		(void)X509_verify_cert(store);
		chain = X509_STORE_CTX_get0_chain(store);
		for (int i = 1; i < MIN(sk_X509_num(chain), v.known); i++)
			tls_period_limit(&v.period,
			    get_period(sk_X509_value(chain, i), true));
	}
	X509_STORE_CTX_free(store);
	ERR_clear_error();
	return v;
}

/* Extend a period if a renewed authority is ready to replace an expired one. */
static void
follow_later_chains(SSL_CTX *ctx, struct tls_period *p)
{
	for (int i = 0; i < LATER_CHAINS_MAX && p->ends_with_authority; i++) {
		struct verdict next = verify(ctx, "ssl_server", p->until + 1);

		if (next.foreign_error != X509_V_OK ||
		    next.error != X509_V_OK || next.period.until <= p->until ||
		    next.period.from > p->until + 1)
			return;
		next.period.from = p->from;
		*p = next.period;
	}
}

/* Return the period of the authority that expires last. */
static struct tls_period
get_trust_period(SSL_CTX *ctx)
{
	const STACK_OF(X509) *all = authority_get_all(ctx);
	struct tls_period last = {.until = INT64_MIN};

	for (int i = 0; i < sk_X509_num(all); i++) {
		const struct tls_period p =
		    get_period(sk_X509_value(all, i), true);

		if (p.until > last.until)
			last = p;
	}
	last.from = INT64_MIN;
	return last;
}

/* Put the verdict for one purpose into `out`, unless that has a defect. */
static void
note_defect(const struct verdict *v, const char *usage, struct tls_about *out)
{
	if (out->defect[0] != '\0')
		return;
	if (v->lacks_usage) {
		(void)snprintf(out->defect, sizeof(out->defect),
		    "its key usage does not allow %s", usage);
	} else if (v->error != X509_V_OK && v->foreign_error == X509_V_OK) {
		out->is_revoked = v->error == X509_V_ERR_CERT_REVOKED;
		(void)snprintf(out->defect, sizeof(out->defect), "%s",
		    X509_verify_cert_error_string(v->error));
	}
}

void
own_certificate_about(
    SSL_CTX *ctx, bool connects, int64_t now_s, struct tls_about *out)
{
	struct verdict v = verify(ctx, "ssl_server", now_s);

	*out = (struct tls_about){.period = v.period,
	    .trust = get_trust_period(ctx),
	    .is_foreign = v.foreign_error != X509_V_OK};
	follow_later_chains(ctx, &out->period);
	note_defect(&v, "serverAuth", out);
	if (connects) {
		v = verify(ctx, "ssl_client", now_s);
		note_defect(&v, "clientAuth", out);
	}
}
