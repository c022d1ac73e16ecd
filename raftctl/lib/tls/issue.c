/*
 * issue.c - tls.so: create and read certificates.
 */
#include "raftctl/lib/tls/issue.h"

#include <arpa/inet.h>
#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define SERIAL_BITS 127 /* RFC 5280 4.1.2.2: positive, at most 20 bytes */

struct identity {
	X509 *own;
	X509 *authority; /* NULL in the identity of an authority */
	EVP_PKEY *key;
};

static void
identity_release(struct identity *id)
{
	X509_free(id->own);
	X509_free(id->authority);
	EVP_PKEY_free(id->key);
	ERR_clear_error();
}

/* ---- reading ----------------------------------------------------------- */

/* Parse and verify a PEM text.  The caller releases *id, even on an error. */
static int
identity_read(const char *text, struct identity *id, struct errtext *et)
{
	char no_password[] = ""; /* prevents a prompt */
	BIO *in = BIO_new_mem_buf(text, -1);
	X509 *signer;

	if (in != NULL) {
		id->own = PEM_read_bio_X509(in, NULL, NULL, no_password);
		id->authority = PEM_read_bio_X509(in, NULL, NULL, no_password);
		(void)BIO_reset(in);
		id->key = PEM_read_bio_PrivateKey(in, NULL, NULL, no_password);
		BIO_free(in);
	}
	if (id->own == NULL)
		return errtext(et, -EBADMSG, "no certificate found");
	if (id->key == NULL)
		return errtext(et, -EBADMSG, "no private key found");
	if (X509_check_private_key(id->own, id->key) != 1)
		return errtext(
		    et, -EBADMSG, "the key does not match the certificate");
	signer = id->authority != NULL ? id->authority : id->own;
	if (X509_verify(id->own, X509_get0_pubkey(signer)) != 1)
		return errtext(et, -EBADMSG, "the signature is invalid");
	return 0;
}

static int64_t
seconds_of(const ASN1_TIME *t)
{
	struct tm tm;

	return ASN1_TIME_to_tm(t, &tm) == 1 ? (int64_t)timegm(&tm) : 0;
}

/* Append a DNS name or an IP address to the list.  Skip other names. */
static void
append_host(const GENERAL_NAME *name, char hosts[ISSUE_HOSTS_MAX])
{
	char ip[INET6_ADDRSTRLEN];
	size_t used = strlen(hosts);
	int type, len;
	const ASN1_STRING *value = GENERAL_NAME_get0_value(name, &type);
	const char *text;

	if (type != GEN_DNS && type != GEN_IPADD)
		return;
	text = (const char *)ASN1_STRING_get0_data(value);
	len = ASN1_STRING_length(value);
	if (type == GEN_IPADD) {
		if (len != 4 && len != 16)
			return;
		text = inet_ntop(
		    len == 4 ? AF_INET : AF_INET6, text, ip, sizeof(ip));
		len = (int)strlen(text);
	}
	(void)snprintf(hosts + used, ISSUE_HOSTS_MAX - used, "%s%.*s",
	    used > 0 ? "," : "", len, text);
}

static bool
describe_serial(const X509 *x, char out[ISSUE_SERIAL_MAX])
{
	BIGNUM *number = ASN1_INTEGER_to_BN(X509_get0_serialNumber(x), NULL);
	char *hex = number != NULL ? BN_bn2hex(number) : NULL;
	const bool ok = hex != NULL && snprintf(out, ISSUE_SERIAL_MAX, "%s",
					   hex) < ISSUE_SERIAL_MAX;

	OPENSSL_free(hex);
	BN_free(number);
	return ok;
}

static void
describe_identity(const struct identity *id, struct issue_about *out)
{
	GENERAL_NAMES *names =
	    X509_get_ext_d2i(id->own, NID_subject_alt_name, NULL, NULL);
	struct issue_subject *s = &out->subject;

	memset(out, 0, sizeof(*out));
	(void)X509_NAME_get_text_by_NID(X509_get_subject_name(id->own),
	    NID_commonName, s->name, sizeof(s->name));
	(void)X509_NAME_get_text_by_NID(X509_get_issuer_name(id->own),
	    NID_commonName, out->issuer, sizeof(out->issuer));
	for (int i = 0; i < sk_GENERAL_NAME_num(names); i++)
		append_host(sk_GENERAL_NAME_value(names, i), s->hosts);
	GENERAL_NAMES_free(names);
	s->from = seconds_of(X509_get0_notBefore(id->own));
	s->until = out->expires = seconds_of(X509_get0_notAfter(id->own));
	if (id->authority != NULL &&
	    seconds_of(X509_get0_notAfter(id->authority)) < s->until)
		out->expires = seconds_of(X509_get0_notAfter(id->authority));
}

static int
calls_describe(const char *text, struct issue_about *out, struct errtext *et)
{
	struct identity id = {0};
	int ret = identity_read(text, &id, et);

	if (ret == 0)
		describe_identity(&id, out);
	if (ret == 0 && !describe_serial(id.own, out->serial))
		ret = errtext(et, -EBADMSG, "the serial number is invalid");
	identity_release(&id);
	return ret;
}

/* ---- creating ---------------------------------------------------------- */

static bool
set_subject(X509 *x, const struct issue_subject *s)
{
	BIGNUM *serial = BN_new();
	bool ok = serial != NULL &&
		  BN_rand(serial, SERIAL_BITS, BN_RAND_TOP_ONE,
		      BN_RAND_BOTTOM_ANY) == 1 &&
		  BN_to_ASN1_INTEGER(serial, X509_get_serialNumber(x)) != NULL;

	BN_free(serial);
	return ok && X509_set_version(x, X509_VERSION_3) == 1 &&
	       X509_NAME_add_entry_by_NID(X509_get_subject_name(x),
		   NID_commonName, MBSTRING_ASC, (const unsigned char *)s->name,
		   -1, -1, 0) == 1 &&
	       ASN1_TIME_set(X509_getm_notBefore(x), (time_t)s->from) != NULL &&
	       ASN1_TIME_set(X509_getm_notAfter(x), (time_t)s->until) != NULL;
}

static bool
add_host(GENERAL_NAMES *names, const char *host)
{
	struct in6_addr ip;
	bool is_ip = inet_pton(AF_INET, host, &ip) == 1 ||
		     inet_pton(AF_INET6, host, &ip) == 1;
	GENERAL_NAME *name = a2i_GENERAL_NAME(
	    NULL, NULL, NULL, is_ip ? GEN_IPADD : GEN_DNS, host, 0);

	if (name != NULL && sk_GENERAL_NAME_push(names, name) > 0)
		return true;
	GENERAL_NAME_free(name);
	return false;
}

static bool
add_hosts(X509 *x, const char *hosts)
{
	GENERAL_NAMES *names = GENERAL_NAMES_new();
	char copy[ISSUE_HOSTS_MAX], *rest = copy;
	bool ok = names != NULL;

	(void)snprintf(copy, sizeof(copy), "%s", hosts);
	while (ok && rest != NULL)
		ok = add_host(names, strsep(&rest, ","));
	ok = ok && X509_add1_ext_i2d(x, NID_subject_alt_name, names, 0,
		       X509V3_ADD_DEFAULT) == 1;
	GENERAL_NAMES_free(names);
	return ok;
}

/* Add an extension.  x509v3_config(5) describes the syntax of `value`. */
static bool
add_extension(X509 *x, X509 *signer, int nid, const char *value)
{
	X509_EXTENSION *e;
	X509V3_CTX ctx;
	bool ok;

	X509V3_set_ctx(&ctx, signer, x, NULL, NULL, 0);
	e = X509V3_EXT_conf_nid(NULL, &ctx, nid, value);
	ok = e != NULL && X509_add_ext(x, e, -1) == 1;
	X509_EXTENSION_free(e);
	return ok;
}

/*
 * Limit the certificate to its role.  One authority signs the certificates of
 * clients and the certificates that servers show to clients.  Without the
 * limit, a client could act as a server.
 */
static bool
add_role(X509 *x, X509 *signer, enum issue_role role)
{
	static const char *const usage[] = {
	    [ISSUE_PEER] = "serverAuth,clientAuth",
	    [ISSUE_SERVER] = "serverAuth",
	    [ISSUE_CLIENT] = "clientAuth",
	};

	if (!add_extension(x, signer, NID_subject_key_identifier, "hash"))
		return false;
	if (role == ISSUE_AUTHORITY)
		return add_extension(x, signer, NID_basic_constraints,
			   "critical,CA:TRUE,pathlen:0") &&
		       add_extension(x, signer, NID_key_usage,
			   "critical,keyCertSign,cRLSign");
	return add_extension(
		   x, signer, NID_basic_constraints, "critical,CA:FALSE") &&
	       add_extension(
		   x, signer, NID_key_usage, "critical,digitalSignature") &&
	       add_extension(x, signer, NID_ext_key_usage, usage[role]) &&
	       add_extension(x, signer, NID_authority_key_identifier, "keyid");
}

/* Create the key and the certificate of `id`.  `signer` can be `id` itself. */
static bool
identity_create(struct identity *id, enum issue_role role,
    const struct issue_subject *s, const struct identity *signer)
{
	id->key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
	id->own = X509_new();
	return id->key != NULL && id->own != NULL && set_subject(id->own, s) &&
	       X509_set_pubkey(id->own, id->key) == 1 &&
	       X509_set_issuer_name(
		   id->own, X509_get_subject_name(signer->own)) == 1 &&
	       add_role(id->own, signer->own, role) &&
	       (s->hosts[0] == '\0' || add_hosts(id->own, s->hosts)) &&
	       X509_sign(id->own, signer->key, EVP_sha256()) > 0;
}

/* Return the PEM text of an identity, or NULL.  `authority` can be NULL. */
static char *
identity_text(const struct identity *id, const X509 *authority)
{
	BIO *out = BIO_new(BIO_s_mem());
	char *data, *text = NULL;
	long len;

	if (out != NULL && PEM_write_bio_X509(out, id->own) == 1 &&
	    (authority == NULL || PEM_write_bio_X509(out, authority) == 1) &&
	    PEM_write_bio_PrivateKey(out, id->key, NULL, NULL, 0, NULL, NULL) ==
		1 &&
	    (len = BIO_get_mem_data(out, &data)) > 0)
		text = strndup(data, (size_t)len);
	BIO_free(out);
	return text;
}

static char *
calls_create(enum issue_role role, const struct issue_subject *s,
    const char *authority, struct errtext *et)
{
	struct identity id = {0}, signer = {0};
	const char *reason;
	char *text = NULL;

	if (authority != NULL && identity_read(authority, &signer, et) < 0)
		goto out;
	ERR_clear_error();
	if (identity_create(&id, role, s, authority != NULL ? &signer : &id))
		text = identity_text(&id, signer.own);
	if (text == NULL) {
		reason = ERR_reason_error_string(ERR_peek_error());
		(void)errtext(
		    et, 0, "%s", reason != NULL ? reason : "out of memory");
	}
out:
	identity_release(&id);
	identity_release(&signer);
	return text;
}

/* ---- revoking ---------------------------------------------------------- */

/* Create an empty list that is valid as long as its authority. */
static X509_CRL *
create_list(X509 *ca)
{
	X509_CRL *list = X509_CRL_new();
	X509_EXTENSION *key_id;
	X509V3_CTX ctx;

	X509V3_set_ctx(&ctx, ca, NULL, NULL, list, 0);
	key_id = X509V3_EXT_conf_nid(
	    NULL, &ctx, NID_authority_key_identifier, "keyid");
	if (list == NULL || key_id == NULL ||
	    X509_CRL_set_version(list, X509_CRL_VERSION_2) != 1 ||
	    X509_CRL_set_issuer_name(list, X509_get_subject_name(ca)) != 1 ||
	    X509_CRL_set1_nextUpdate(list, X509_get0_notAfter(ca)) != 1 ||
	    X509_CRL_add_ext(list, key_id, -1) != 1) {
		X509_CRL_free(list);
		list = NULL;
	}
	X509_EXTENSION_free(key_id);
	return list;
}

/*
 * The number and the time of a list.  Programs use one of them to choose among
 * the lists of an authority, so both must increase.
 */
struct edition {
	int64_t number, time;
};

static void
advance_past(struct edition *e, const X509_CRL *old)
{
	ASN1_INTEGER *field =
	    X509_CRL_get_ext_d2i(old, NID_crl_number, NULL, NULL);
	const int64_t time = seconds_of(X509_CRL_get0_lastUpdate(old));
	int64_t number;

	if (field != NULL && ASN1_INTEGER_get_int64(&number, field) == 1 &&
	    number >= e->number && number < INT64_MAX)
		e->number = number + 1;
	if (time >= e->time)
		e->time = time + 1;
	ASN1_INTEGER_free(field);
}

static bool
set_edition(X509_CRL *list, const struct edition *e)
{
	ASN1_INTEGER *number = ASN1_INTEGER_new();
	ASN1_TIME *time = ASN1_TIME_set(NULL, (time_t)e->time);
	const bool ok = number != NULL && time != NULL &&
			ASN1_INTEGER_set_int64(number, e->number) == 1 &&
			X509_CRL_add1_ext_i2d(list, NID_crl_number, number, 0,
			    X509V3_ADD_DEFAULT) == 1 &&
			X509_CRL_set1_lastUpdate(list, time) == 1;

	ASN1_INTEGER_free(number);
	ASN1_TIME_free(time);
	return ok;
}

/* Append an entry, and take ownership of it.  Fail if it is NULL. */
static bool
add_entry(X509_CRL *list, X509_REVOKED *entry)
{
	if (entry != NULL && X509_CRL_add0_revoked(list, entry) == 1)
		return true;
	X509_REVOKED_free(entry);
	return false;
}

/* Return NULL after an error. */
static X509_REVOKED *
create_entry(const char *hex, int64_t time)
{
	X509_REVOKED *entry = X509_REVOKED_new();
	ASN1_INTEGER *serial = NULL;
	ASN1_TIME *date = ASN1_TIME_set(NULL, (time_t)time);
	BIGNUM *number = NULL;

	if (entry == NULL || date == NULL || BN_hex2bn(&number, hex) == 0 ||
	    (serial = BN_to_ASN1_INTEGER(number, NULL)) == NULL ||
	    X509_REVOKED_set_serialNumber(entry, serial) != 1 ||
	    X509_REVOKED_set_revocationDate(entry, date) != 1) {
		X509_REVOKED_free(entry);
		entry = NULL;
	}
	BN_free(number);
	ASN1_INTEGER_free(serial);
	ASN1_TIME_free(date);
	return entry;
}

/* Copy the entries of the lists in a text.  Fail unless `ca` has signed all. */
static bool
merge_lists(X509_CRL *list, struct edition *e, const char *text, const X509 *ca)
{
	char no_password[] = "";
	BIO *in = BIO_new_mem_buf(text, -1);
	bool ok = in != NULL;

	while (ok && (text = strstr(text, "-----END ")) != NULL) {
		X509_CRL *old =
		    PEM_read_bio_X509_CRL(in, NULL, NULL, no_password);
		const STACK_OF(X509_REVOKED) *entries =
		    old != NULL ? X509_CRL_get_REVOKED(old) : NULL;

		ok = old != NULL &&
		     X509_CRL_verify(old, X509_get0_pubkey(ca)) == 1;
		if (ok)
			advance_past(e, old);
		for (int i = 0; ok && i < sk_X509_REVOKED_num(entries); i++)
			ok = add_entry(
			    list, X509_REVOKED_dup(
				      sk_X509_REVOKED_value(entries, i)));
		X509_CRL_free(old);
		text++;
	}
	BIO_free(in);
	return ok;
}

static void
drop_duplicates(X509_CRL *list)
{
	STACK_OF(X509_REVOKED) *entries = X509_CRL_get_REVOKED(list);

	(void)X509_CRL_sort(list);
	for (int i = sk_X509_REVOKED_num(entries) - 1; i > 0; i--)
		if (ASN1_INTEGER_cmp(X509_REVOKED_get0_serialNumber(
					 sk_X509_REVOKED_value(entries, i)),
			X509_REVOKED_get0_serialNumber(
			    sk_X509_REVOKED_value(entries, i - 1))) == 0)
			X509_REVOKED_free(sk_X509_REVOKED_delete(entries, i));
}

/* Sign a list, and return its PEM text or NULL. */
static char *
sign_list(X509_CRL *list, EVP_PKEY *key)
{
	BIO *out = BIO_new(BIO_s_mem());
	char *data, *text = NULL;
	long len;

	if (out != NULL && X509_CRL_sign(list, key, EVP_sha256()) > 0 &&
	    PEM_write_bio_X509_CRL(out, list) == 1 &&
	    (len = BIO_get_mem_data(out, &data)) > 0)
		text = strndup(data, (size_t)len);
	BIO_free(out);
	return text;
}

static char *
calls_revoke(const char *lists, const char *const *serials, int64_t from,
    const char *authority, struct errtext *et)
{
	struct edition edition = {.number = 1, .time = from};
	struct identity signer = {0};
	X509_CRL *list = NULL;
	char *text = NULL;
	bool ok;

	if (identity_read(authority, &signer, et) < 0)
		goto out;
	list = create_list(signer.own);
	if (list != NULL && !merge_lists(list, &edition, lists, signer.own)) {
		(void)errtext(et, 0, "the list is damaged");
		goto out;
	}
	ok = list != NULL && set_edition(list, &edition);
	for (; ok && *serials != NULL; serials++)
		ok = add_entry(list, create_entry(*serials, edition.time));
	if (ok) {
		drop_duplicates(list);
		text = sign_list(list, signer.key);
	}
	if (text == NULL)
		(void)errtext(et, 0, "the list cannot be signed");
out:
	X509_CRL_free(list);
	identity_release(&signer);
	return text;
}

const struct issue_calls issue_calls = {
    .create = calls_create,
    .describe = calls_describe,
    .revoke = calls_revoke,
};
