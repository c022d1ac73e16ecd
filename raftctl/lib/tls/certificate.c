/*
 * certificate.c - check and describe certificates.
 */
#include "raftctl/lib/tls/certificate.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/x509_vfy.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

int64_t
certificate_time(const ASN1_TIME *t)
{
	struct tm tm;

	return ASN1_TIME_to_tm(t, &tm) == 1 ? (int64_t)timegm(&tm) : 0;
}

const ASN1_STRING *
certificate_common_name(const X509_NAME *name)
{
	for (int i = X509_NAME_entry_count(name) - 1; i >= 0; i--) {
		const X509_NAME_ENTRY *e = X509_NAME_get_entry(name, i);

		if (OBJ_obj2nid(X509_NAME_ENTRY_get_object(e)) ==
		    NID_commonName)
			return X509_NAME_ENTRY_get_data(e);
	}
	return NULL;
}

/* ---- descriptions -------------------------------------------------------- */

#define SHORT_TEXT_MAX 48 /* size of a common name or a time in a message */

/* Replace the bytes that are not printable, because a peer has chosen them. */
static char *
make_printable(char *text)
{
	for (char *p = text; *p != '\0'; p++)
		if (*p < ' ' || *p >= 0x7f)
			*p = '?';
	return text;
}

static const char *
format_name(const X509_NAME *name, char text[SHORT_TEXT_MAX])
{
	const ASN1_STRING *common = certificate_common_name(name);

	if (common != NULL)
		(void)snprintf(text, SHORT_TEXT_MAX, "%.*s",
		    ASN1_STRING_length(common),
		    (const char *)ASN1_STRING_get0_data(common));
	else
		(void)X509_NAME_oneline(name, text, SHORT_TEXT_MAX);
	return make_printable(text);
}

static const char *
format_time(time_t t, char text[SHORT_TEXT_MAX])
{
	struct tm tm;

	if (gmtime_r(&t, &tm) == NULL ||
	    strftime(text, SHORT_TEXT_MAX, "%Y-%m-%d %H:%M UTC", &tm) == 0)
		return "an invalid time";
	return text;
}

/* Append a host name or IP address to a list.  Ignore other kinds of names. */
static void
add_name(char names[TLS_NAMES_MAX], const GENERAL_NAME *name)
{
	char ip[INET6_ADDRSTRLEN];
	const ASN1_STRING *value;
	const char *text;
	size_t used = strlen(names);
	int len;

	if (name->type != GEN_DNS && name->type != GEN_IPADD)
		return;
	value = name->type == GEN_DNS ? name->d.dNSName : name->d.iPAddress;
	text = (const char *)ASN1_STRING_get0_data(value);
	len = ASN1_STRING_length(value);
	if (name->type == GEN_IPADD) {
		if (len != 4 && len != 16)
			return;
		text = inet_ntop(
		    len == 4 ? AF_INET : AF_INET6, text, ip, sizeof(ip));
		len = sizeof(ip);
	}
	if (text != NULL)
		(void)snprintf(names + used, TLS_NAMES_MAX - used, "%s%.*s",
		    used > 0 ? ", " : "", len, text);
}

/* List the host names and IP addresses for which a certificate is valid. */
static const char *
format_names(const X509 *x, char names[TLS_NAMES_MAX])
{
	GENERAL_NAMES *all =
	    X509_get_ext_d2i(x, NID_subject_alt_name, NULL, NULL);
	char name[SHORT_TEXT_MAX] = "";

	names[0] = '\0';
	for (int i = 0; i < sk_GENERAL_NAME_num(all); i++)
		add_name(names, sk_GENERAL_NAME_value(all, i));
	GENERAL_NAMES_free(all);
	if (names[0] == '\0')
		(void)snprintf(names, TLS_NAMES_MAX, "'%s' (no subjectAltName)",
		    format_name(X509_get_subject_name(x), name));
	return make_printable(names);
}

void
certificate_host(const char *host, char out[CERTIFICATE_HOST_MAX])
{
	size_t len = strcspn(host, "%");

	if (len > 1 && host[len - 1] == '.')
		len--;
	(void)snprintf(out, CERTIFICATE_HOST_MAX, "%.*s", (int)len, host);
}

bool
certificate_is_for(SSL_CTX *ctx, const char *host, char names[TLS_NAMES_MAX])
{
	X509 *own = SSL_CTX_get0_certificate(ctx);
	char plain[CERTIFICATE_HOST_MAX];
	int found;

	certificate_host(host, plain);
	found = X509_check_ip_asc(own, plain, 0);
	if (found == -2) /* not an IP address */
		found = X509_check_host(own, plain, 0, 0, NULL) == 1 ||
			X509_check_host(own, host, 0, 0, NULL) == 1;
	(void)format_names(own, names);
	ERR_clear_error();
	return found == 1;
}

static void
explain_mismatch(X509_STORE_CTX *store, const char *error, char *why)
{
	X509_VERIFY_PARAM *param = X509_STORE_CTX_get0_param(store);
	const char *host = X509_VERIFY_PARAM_get0_host(param, 0);
	char *ip = host == NULL ? X509_VERIFY_PARAM_get1_ip_asc(param) : NULL;
	char names[TLS_NAMES_MAX];

	if (host == NULL)
		host = ip != NULL ? ip : "this address";
	(void)snprintf(why, TLS_REASON_MAX,
	    "%.30s: the server's certificate is for %s, not for %.80s", error,
	    format_names(X509_STORE_CTX_get0_cert(store), names), host);
	OPENSSL_free(ip);
}

static void
explain_issuer(
    X509_STORE_CTX *store, const char *error, bool is_stranger, char *why)
{
	const X509 *x = X509_STORE_CTX_get0_cert(store);
	char name[SHORT_TEXT_MAX] = "", issuer[SHORT_TEXT_MAX] = "";
	const char *remark = "";

	switch (X509_STORE_CTX_get_error(store)) {
	case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
	case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
	case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
	case X509_V_ERR_CERT_SIGNATURE_FAILURE:
		remark = ", a CA that is not trusted here";
		break;
	case X509_V_ERR_CERT_REVOKED:
		if (X509_STORE_CTX_get_error_depth(store) > 0)
			remark = ", and this CA or one above it is revoked";
	}
	(void)snprintf(why, TLS_REASON_MAX,
	    "%.70s: the certificate '%s' is signed by '%s'%s", error,
	    format_name(X509_get_subject_name(x), name),
	    format_name(X509_get_issuer_name(x), issuer),
	    is_stranger ? ", the CA for clients" : remark);
}

void
certificate_explain(
    X509_STORE_CTX *store, bool is_stranger, char why[TLS_REASON_MAX])
{
	int code = X509_STORE_CTX_get_error(store);
	const char *error = X509_verify_cert_error_string(code);
	const X509 *x = X509_STORE_CTX_get_current_cert(store);
	char name[SHORT_TEXT_MAX] = "", other[SHORT_TEXT_MAX] = "";
	char now[SHORT_TEXT_MAX];
	bool is_early = code == X509_V_ERR_CERT_NOT_YET_VALID;

	if (x == NULL)
		return;
	(void)format_name(X509_get_subject_name(x), name);
	if (code == X509_V_ERR_HOSTNAME_MISMATCH ||
	    code == X509_V_ERR_IP_ADDRESS_MISMATCH)
		explain_mismatch(store, error, why);
	else if (is_early || code == X509_V_ERR_CERT_HAS_EXPIRED)
		(void)snprintf(why, TLS_REASON_MAX,
		    "%.30s: '%s' is valid %s %s, and the clock of this machine "
		    "shows %s",
		    error, name, is_early ? "from" : "until",
		    format_time(
			certificate_time(is_early ? X509_get0_notBefore(x)
						  : X509_get0_notAfter(x)),
			other),
		    format_time(time(NULL), now));
	else
		explain_issuer(store, error, is_stranger, why);
}
