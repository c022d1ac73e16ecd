/*
 * authority.c - verify certificates.
 */
#include "raftctl/lib/tls/authority.h"

#include <ctype.h>
#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "raftctl/lib/tls/certificate.h"
#include "raftctl/lib/tls/indented_list.h"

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

/* Add the list that follows a note, and move its end to a new line. */
static bool
add_indented_list(X509_STORE *store, char *note)
{
	char no_password[] = "";
	char *begin = note + strlen(INDENTED_LIST_NOTE);
	char *end = strstr(begin, INDENTED_LIST_END);
	X509_CRL *list = NULL;
	BIO *in;
	bool ok;

	begin += strspn(begin, " \t\r\n");
	if (end == NULL || strncmp(begin, INDENTED_LIST_BEGIN,
			       strlen(INDENTED_LIST_BEGIN)) != 0)
		return false;
	if (end[-1] == ' ')
		end[-1] = '\n';
	in = BIO_new_mem_buf(
	    begin, (int)(end - begin) + (int)strlen(INDENTED_LIST_END));
	if (in != NULL)
		list = PEM_read_bio_X509_CRL(in, NULL, NULL, no_password);
	ok = list != NULL && X509_STORE_add_crl(store, list) == 1;
	X509_CRL_free(list);
	BIO_free(in);
	return ok;
}

/* Return true if base64 and spaces precede the end of a list on its line. */
static bool
has_indented_end(const char *text)
{
	for (const char *end = text;
	     (end = strstr(end, " " INDENTED_LIST_END)) != NULL; end++) {
		const char *p = end;

		while (p > text && (*p == ' ' || *p == '\t'))
			p--;
		if (isalnum((unsigned char)*p) || strchr("+/=", *p) != NULL)
			return true;
	}
	return false;
}

/* Add all lists, and return false if one is damaged.  This changes the text. */
static bool
add_lists_of_text(X509_STORE *store, char *text)
{
	for (char *note = text;
	     (note = strstr(note, INDENTED_LIST_NOTE)) != NULL; note++)
		if (!add_indented_list(store, note))
			return false;
	/* A program that strips comments leaves the rest of a list. */
	return !has_indented_end(text);
}

/*
 * Add the lists of indented_list.h, which OpenSSL skips silently if their
 * spaces have changed.  The store ignores a list that it has.  Return 0 or
 * -errno.
 */
static int
add_indented_lists(X509_STORE *store, const char *file, struct errtext *et)
{
	char *text = NULL;
	size_t room = 0;
	struct stat st;
	int ret = 0;
	FILE *in;

	/* OpenSSL has consumed the content of a pipe. */
	if (stat(file, &st) == 0 && !S_ISREG(st.st_mode))
		return 0;
	in = fopen(file, "re");
	if (in == NULL || getdelim(&text, &room, '\0', in) < 0)
		ret = errtext(et, -EIO, "'%.120s': %s", file, strerror(errno));
	else if (!add_lists_of_text(store, text))
		ret = errtext(et, -EINVAL,
		    "'%.120s': a revocation list is damaged: copy the file "
		    "again",
		    file);
	if (in != NULL)
		(void)fclose(in);
	free(text);
	ERR_clear_error();
	return ret;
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

/* ---- revocation ---------------------------------------------------------- */

/*
 * The revocation lists of a file of authorities.  OpenSSL's own check does not
 * fit: it stops at the first trusted authority, uses only one list of each
 * issuer, and needs a current list for every certificate.  The lists need no
 * valid signature, because their file is trusted.
 *
 * The verdict is that of `openssl verify -crl_check_all -extended_crl
 * -use_deltas`, with these differences:
 *
 * - An authority needs no list, and a delta list needs no full list.
 * - All lists of an authority count, whatever their dates.  A later list can
 *   end a hold, unless an indirect list has it, but no other revocation.
 * - The file need not contain the root.  Above an authority of the file, the
 *   check follows only other authorities of the file.
 * - If the file has several certificates with the name and key of one
 *   authority, the revocation of any of them revokes that authority.
 */
struct revocations {
	STACK_OF(X509_CRL) * lists;
	STACK_OF(X509) * authorities; /* all of the file */
	STACK_OF(X509) * revoked;     /* those that are not trusted any more */
};

static bool
names_other_key(const X509_CRL *list, X509 *x)
{
	const ASN1_OCTET_STRING *id = X509_get0_authority_key_id(x);
	AUTHORITY_KEYID *signer = X509_CRL_get_ext_d2i(
	    list, NID_authority_key_identifier, NULL, NULL);
	bool is_other = id != NULL && signer != NULL && signer->keyid != NULL &&
			ASN1_OCTET_STRING_cmp(id, signer->keyid) != 0;

	AUTHORITY_KEYID_free(signer);
	return is_other;
}

/*
 * Return true if the list is from the issuer of `x`.  Another authority can
 * have the same name and use the same serial numbers.  If neither key
 * identifiers nor signatures tell them apart, the name decides.
 */
static bool
is_from_issuer(const struct revocations *r, X509_CRL *list, X509 *x)
{
	const X509_NAME *name = X509_CRL_get_issuer(list);

	if (X509_NAME_cmp(name, X509_get_issuer_name(x)) != 0)
		return false;
	for (int i = 0; i < sk_X509_num(r->authorities); i++) {
		const X509 *k = sk_X509_value(r->authorities, i);

		if (X509_NAME_cmp(name, X509_get_subject_name(k)) == 0 &&
		    X509_CRL_verify(list, X509_get0_pubkey(k)) == 1)
			return X509_verify(x, X509_get0_pubkey(k)) == 1;
	}
	return !names_other_key(list, x);
}

/*
 * Return true if the list's entry for `x` counts.  A list with another name has
 * such an entry only if the entry names the issuer of `x` (RFC 5280, 5.3.3).
 */
static bool
does_entry_count(const struct revocations *r, X509_CRL *list, X509 *x)
{
	return X509_NAME_cmp(
		   X509_CRL_get_issuer(list), X509_get_issuer_name(x)) != 0 ||
	       is_from_issuer(r, list, x);
}

/* Return the reason code of the entry for `x`, or CRL_REASON_NONE. */
static long
find_reason(X509_CRL *list, X509 *x)
{
	long reason = CRL_REASON_UNSPECIFIED;
	X509_REVOKED *entry;
	ASN1_ENUMERATED *code;

	if (X509_CRL_get0_by_cert(list, &entry, x) == 0)
		return CRL_REASON_NONE;
	code = X509_REVOKED_get_ext_d2i(entry, NID_crl_reason, NULL, NULL);
	if (code != NULL && ASN1_ENUMERATED_get(code) > 0)
		reason = ASN1_ENUMERATED_get(code);
	ASN1_ENUMERATED_free(code);
	return reason;
}

/* Return the value of an extension of the list, or NULL. */
static const ASN1_OCTET_STRING *
find_extension(const X509_CRL *list, int nid)
{
	const int at = X509_CRL_get_ext_by_NID(list, nid, -1);

	return at < 0 ? NULL
		      : X509_EXTENSION_get_data(X509_CRL_get_ext(list, at));
}

/* Return true if `list` is complete for the certificates that `old` covers. */
static bool
is_complete_for(const X509_CRL *list, const X509_CRL *old)
{
	const ASN1_OCTET_STRING *scope =
	    find_extension(list, NID_issuing_distribution_point);
	const ASN1_OCTET_STRING *old_scope =
	    find_extension(old, NID_issuing_distribution_point);

	return find_extension(list, NID_delta_crl) == NULL &&
	       (scope == NULL ||
		   (old_scope != NULL &&
		       ASN1_OCTET_STRING_cmp(scope, old_scope) == 0));
}

/* RFC 5280, 5.3.1: a later list can end a hold, but no other revocation. */
static bool
has_hold_ended(const struct revocations *r, const X509_CRL *hold, X509 *x)
{
	for (int i = 0; i < sk_X509_CRL_num(r->lists); i++) {
		X509_CRL *list = sk_X509_CRL_value(r->lists, i);
		const long reason = find_reason(list, x);

		if (ASN1_TIME_compare(X509_CRL_get0_lastUpdate(list),
			X509_CRL_get0_lastUpdate(hold)) == 1 &&
		    (reason == CRL_REASON_REMOVE_FROM_CRL ||
			(reason == CRL_REASON_NONE &&
			    is_complete_for(list, hold))) &&
		    is_from_issuer(r, list, x))
			return true;
	}
	return false;
}

/*
 * Return true if any list revokes `x`.  Ignore the dates of the lists: if an
 * expired list were an error, renewing it too late would disconnect all
 * servers.
 */
static bool
is_listed(const struct revocations *r, X509 *x)
{
	for (int i = 0; i < sk_X509_CRL_num(r->lists); i++) {
		X509_CRL *list = sk_X509_CRL_value(r->lists, i);
		const long reason = find_reason(list, x);

		if (reason != CRL_REASON_NONE &&
		    reason != CRL_REASON_REMOVE_FROM_CRL &&
		    does_entry_count(r, list, x) &&
		    (reason != CRL_REASON_CERTIFICATE_HOLD ||
			!has_hold_ended(r, list, x)))
			return true;
	}
	return false;
}

static bool
is_revoked(const struct revocations *r, X509 *x)
{
	bool found;

	/* A signature of another authority is no error of the connection. */
	(void)ERR_set_mark();
	found = is_listed(r, x) || has_authority(r->revoked, x) ||
		find_issuer(r->revoked, x) != NULL;
	(void)ERR_pop_to_mark();
	return found;
}

/*
 * Collect the revoked authorities and all that descend from them.  A peer's
 * chain ends at the lowest authority of the file, so it does not show the
 * others.  Return false if out of memory.
 */
static bool
find_revoked_authorities(struct revocations *r)
{
	int count;

	do {
		count = sk_X509_num(r->revoked);
		for (int i = 0; i < sk_X509_num(r->authorities); i++) {
			X509 *x = sk_X509_value(r->authorities, i);

			if (!has_authority(r->revoked, x) && is_revoked(r, x) &&
			    X509_add_cert(
				r->revoked, x, X509_ADD_FLAG_NO_DUP) != 1)
				return false;
		}
	} while (sk_X509_num(r->revoked) > count);
	return true;
}

/* Borrow the objects of the store.  Return false if out of memory. */
static bool
init_revocations(struct revocations *r, X509_STORE *store)
{
	STACK_OF(X509_OBJECT) *all = X509_STORE_get0_objects(store);

	r->lists = sk_X509_CRL_new_null();
	r->authorities = sk_X509_new_null();
	r->revoked = sk_X509_new_null();
	if (r->lists == NULL || r->authorities == NULL || r->revoked == NULL)
		return false;
	for (int i = 0; i < sk_X509_OBJECT_num(all); i++) {
		const X509_OBJECT *object = sk_X509_OBJECT_value(all, i);
		X509_CRL *list = X509_OBJECT_get0_X509_CRL(object);
		X509 *x = X509_OBJECT_get0_X509(object);

		if ((x != NULL && sk_X509_push(r->authorities, x) <= 0) ||
		    (list != NULL && sk_X509_CRL_push(r->lists, list) <= 0))
			return false;
		/* The first search would sort while another thread reads. */
		if (list != NULL)
			sk_X509_REVOKED_sort(X509_CRL_get_REVOKED(list));
	}
	return find_revoked_authorities(r);
}

static void
free_revocations(struct revocations *r)
{
	if (r == NULL)
		return;
	sk_X509_CRL_free(r->lists);
	sk_X509_free(r->authorities);
	sk_X509_free(r->revoked);
	free(r);
}

/* ---- verification ------------------------------------------------------ */

/*
 * Index at which an SSL_CTX stores the foreign authorities.  These are the
 * authorities to refuse, from tls_files.strangers.
 */
static int strangers_at = -1;
static int revocations_at = -1; /* the same for its struct revocations */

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
free_revocations_cb(
    void *parent, void *r, CRYPTO_EX_DATA *ad, int at, long l, void *arg)
{
	(void)parent;
	(void)ad;
	(void)at;
	(void)l;
	(void)arg;
	free_revocations(r);
}

static void
init_context_index(void)
{
	revocations_at =
	    SSL_CTX_get_ex_new_index(0, NULL, NULL, NULL, free_revocations_cb);
	strangers_at =
	    SSL_CTX_get_ex_new_index(0, NULL, NULL, NULL, free_foreign_cb);
}

/*
 * Like find_issuer(), but check no signature, because a reload calls this for
 * each connection.  After a wrong guess, a peer only has to connect again.
 */
static X509 *
guess_issuer(const STACK_OF(X509) * known, X509 *x)
{
	for (int i = 0; i < sk_X509_num(known); i++) {
		X509 *k = sk_X509_value(known, i);

		if (!is_same_authority(k, x) &&
		    X509_check_issued(k, x) == X509_V_OK)
			return k;
	}
	return NULL;
}

/* Continue the chain with the old file, because the new one may lack a CA. */
bool
authority_revokes(const SSL_CTX *ctx, const SSL *ssl)
{
	const struct revocations *r = SSL_CTX_get_ex_data(ctx, revocations_at);
	const struct revocations *old =
	    SSL_CTX_get_ex_data(SSL_get_SSL_CTX(ssl), revocations_at);
	const STACK_OF(X509) *chain = SSL_get0_verified_chain(ssl);
	const int count = sk_X509_num(chain);
	X509 *x = NULL;

	if (count <= 0 || sk_X509_CRL_num(r->lists) == 0)
		return false;
	for (int i = 0; i < count + CHAIN_MAX; i++) {
		x = i < count ? sk_X509_value(chain, i)
			      : guess_issuer(old->authorities, x);
		if (x == NULL || is_revoked(r, x))
			return x != NULL;
	}
	return false;
}

const STACK_OF(X509) * authority_get_all(const SSL_CTX *ctx)
{
	const struct revocations *r = SSL_CTX_get_ex_data(ctx, revocations_at);

	return r->authorities;
}

int
authority_find_refusal(const SSL_CTX *ctx, X509 *x)
{
	if (is_revoked(SSL_CTX_get_ex_data(ctx, revocations_at), x))
		return X509_V_ERR_CERT_REVOKED;
	if (has_authority(SSL_CTX_get_ex_data(ctx, strangers_at), x))
		return X509_V_ERR_CERT_REJECTED;
	return X509_V_OK;
}

/*
 * Refuse a peer whose chain contains a revoked certificate, or an authority
 * from tls_files.strangers.  OpenSSL calls this function for each certificate
 * in the chain.  The check in refuse_foreign() is not enough, because the local
 * files may lack intermediate certificates.  Without those certificates,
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
	const int refusal =
	    is_good != 0 ? authority_find_refusal(SSL_get_SSL_CTX(ssl), x)
			 : X509_V_OK;

	if (refusal != X509_V_OK) {
		X509_STORE_CTX_set_error(store, refusal);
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
use_revocations(SSL_CTX *ctx)
{
	struct revocations *r = calloc(1, sizeof(*r));

	if (r != NULL && init_revocations(r, SSL_CTX_get_cert_store(ctx)) &&
	    SSL_CTX_set_ex_data(ctx, revocations_at, r) == 1)
		return true;
	free_revocations(r);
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

static bool
has_name(const STACK_OF(X509_NAME) * names, const X509_NAME *name)
{
	for (int i = 0; i < sk_X509_NAME_num(names); i++)
		if (X509_NAME_cmp(sk_X509_NAME_value(names, i), name) == 0)
			return true;
	return false;
}

/* Name our authorities to clients.  Return false if out of memory. */
static bool
announce_authorities(SSL_CTX *ctx)
{
	const struct revocations *r = SSL_CTX_get_ex_data(ctx, revocations_at);

	for (int i = 0; i < sk_X509_num(r->authorities); i++) {
		X509 *x = sk_X509_value(r->authorities, i);

		if (!has_name(SSL_CTX_get_client_CA_list(ctx),
			X509_get_subject_name(x)) &&
		    SSL_CTX_add_client_CA(ctx, x) != 1)
			return false;
	}
	return true;
}

int
authority_use(SSL_CTX *ctx, const struct tls_files *f, struct errtext *et)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	int ret;

	(void)pthread_once(&once, init_context_index);
	if (SSL_CTX_load_verify_file(ctx, f->authority) != 1)
		return authority_file_error(f->authority, et);
	ret = add_indented_lists(SSL_CTX_get_cert_store(ctx), f->authority, et);
	if (ret < 0)
		return ret;
	if (!has_intermediates(ctx))
		(void)SSL_CTX_set_mode(ctx, SSL_MODE_NO_AUTO_CHAIN);
	if (!use_revocations(ctx) || !announce_authorities(ctx))
		return errtext(et, -ENOMEM, "out of memory");
	if (sk_X509_NAME_num(SSL_CTX_get_client_CA_list(ctx)) <= 0)
		return errtext(et, -EINVAL, "'%.120s': no certificate found",
		    f->authority);
	(void)X509_VERIFY_PARAM_set_flags(
	    SSL_CTX_get0_param(ctx), X509_V_FLAG_PARTIAL_CHAIN);
	SSL_CTX_set_verify(ctx,
	    SSL_VERIFY_PEER |
		(f->admits_anybody ? 0 : SSL_VERIFY_FAIL_IF_NO_PEER_CERT),
	    verify_cb);
	return f->strangers != NULL ? refuse_foreign(ctx, f, et) : 0;
}
