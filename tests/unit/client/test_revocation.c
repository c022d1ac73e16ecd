/*
 * test_revocation.c - compare our verdicts on generated certificate chains and
 * revocation lists with those of `openssl verify`.
 *
 * Each verdict is taken on a new connection, and on one that existed before the
 * lists were loaded.  We are the server of one and the client of the other.
 * Every expectation that differs from OpenSSL's verdict states why, and so does
 * raftd.conf(5).
 */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <poll.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "raftctl/lib/program/module.h"
#include "raftctl/lib/tls/tls_module.h"
#include "tests/common/suite.h"

#define HOUR 3600L
#define STEPS_MAX 10
#define LISTS_MAX 3
#define BIT(n) (1U << (n))
#define COUNT(a) ((int)(sizeof(a) / sizeof((a)[0])))
#define ALL_LEVELS (BIT(ROOT) | BIT(MIDDLE) | BIT(ISSUING))

enum who {
	NOBODY = -1,
	ROOT,
	MIDDLE,
	ISSUING,
	ROOT_PEER,
	MIDDLE_PEER,
	ISSUING_PEER,
	NAMESAKE_PEER,
	NAMESAKE, /* has the name of ROOT, but another key */
	RENEWED,  /* has the name and the key of MIDDLE */
	JUDGE,	  /* the side whose verdicts are tested */
	EVERYBODY,
};

/* Different issuers use the same serial numbers. */
static struct holder {
	const char *name;
	enum who issuer;
	long serial;
	EVP_PKEY *key;
	X509 *certificate;
	struct tls *tls;
} holders[EVERYBODY] = {
    [ROOT] = {.name = "root", .issuer = ROOT, .serial = 1},
    [MIDDLE] = {.name = "middle", .issuer = ROOT, .serial = 2},
    [ISSUING] = {.name = "issuing", .issuer = MIDDLE, .serial = 2},
    [ROOT_PEER] = {.name = "peer0", .issuer = ROOT, .serial = 3},
    [MIDDLE_PEER] = {.name = "peer1", .issuer = MIDDLE, .serial = 3},
    [ISSUING_PEER] = {.name = "peer2", .issuer = ISSUING, .serial = 3},
    [NAMESAKE_PEER] = {.name = "peer3", .issuer = NAMESAKE, .serial = 3},
    [NAMESAKE] = {.name = "root", .issuer = NAMESAKE, .serial = 1},
    [RENEWED] = {.name = "middle", .issuer = ROOT, .serial = 4},
    [JUDGE] = {.name = "judge", .issuer = JUDGE, .serial = 1},
};

enum entry { EMPTY, REVOKES, HOLDS, RELEASES };
enum kind { ABSENT, FULL, DELTA, PART, EXPIRED, FUTURE, DAMAGED };

struct list {
	enum kind kind;
	enum entry entry;
};

static bool has_key_ids; /* in the lists */

/* Return the functions of tls.so, whose objects are linked into this test. */
const void *
module_load(const char *file, const char *name, struct errtext *et)
{
	(void)file;
	(void)name;
	(void)et;
	return &tls_calls_4;
}

/* ---- certificates and lists ---------------------------------------------- */

static bool
is_peer(enum who who)
{
	return who >= ROOT_PEER && who <= NAMESAKE_PEER;
}

static X509_EXTENSION *
new_extension(enum who issuer, X509 *x, const char *name, const char *value)
{
	X509_EXTENSION *e;
	X509V3_CTX ctx;

	X509V3_set_ctx(&ctx, holders[issuer].certificate, x, NULL, NULL, 0);
	e = X509V3_EXT_nconf(NULL, &ctx, name, value);
	ck_assert_msg(e != NULL, "%s", name);
	return e;
}

static void
extend_certificate(const struct holder *h, const char *name, const char *value)
{
	X509_EXTENSION *e =
	    new_extension(h->issuer, h->certificate, name, value);

	ck_assert(X509_add_ext(h->certificate, e, -1));
	X509_EXTENSION_free(e);
}

static void
extend_list(X509_CRL *l, enum who issuer, const char *name, const char *value)
{
	X509_EXTENSION *e = new_extension(issuer, NULL, name, value);

	ck_assert(X509_CRL_add_ext(l, e, -1));
	X509_EXTENSION_free(e);
}

static void
create_certificate(enum who who)
{
	struct holder *h = &holders[who];
	X509 *x = h->certificate = X509_new();

	h->key = who == RENEWED ? EVP_PKEY_dup(holders[MIDDLE].key)
				: EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
	X509_set_version(x, X509_VERSION_3);
	ASN1_INTEGER_set(X509_get_serialNumber(x), h->serial);
	X509_NAME_add_entry_by_txt(X509_get_subject_name(x), "CN", MBSTRING_ASC,
	    (const unsigned char *)h->name, -1, -1, 0);
	X509_set_issuer_name(
	    x, X509_get_subject_name(holders[h->issuer].certificate));
	X509_gmtime_adj(X509_getm_notBefore(x), -100 * HOUR);
	X509_gmtime_adj(X509_getm_notAfter(x), 100 * HOUR);
	X509_set_pubkey(x, h->key);
	extend_certificate(h, "basicConstraints",
	    is_peer(who) || who == JUDGE ? "CA:FALSE" : "critical,CA:TRUE");
	extend_certificate(h, "subjectAltName", "IP:127.0.0.1");
	extend_certificate(h, "subjectKeyIdentifier", "hash");
	if (h->issuer != who)
		extend_certificate(h, "authorityKeyIdentifier", "keyid");
	ck_assert(X509_sign(x, holders[h->issuer].key, EVP_sha256()));
}

static void
add_entry(X509_CRL *l, enum who target, enum entry entry, ASN1_TIME *when)
{
	X509_REVOKED *e = X509_REVOKED_new();
	ASN1_ENUMERATED *reason = ASN1_ENUMERATED_new();

	X509_REVOKED_set_serialNumber(
	    e, X509_get_serialNumber(holders[target].certificate));
	X509_REVOKED_set_revocationDate(e, when);
	ASN1_ENUMERATED_set(reason, entry == HOLDS
					? CRL_REASON_CERTIFICATE_HOLD
					: CRL_REASON_REMOVE_FROM_CRL);
	if (entry != REVOKES)
		X509_REVOKED_add1_ext_i2d(e, NID_crl_reason, reason, 0, 0);
	ASN1_ENUMERATED_free(reason);
	ck_assert(X509_CRL_add0_revoked(l, e));
}

/* Write a list.  One with a higher number is newer; a delta is based on 1. */
static void
write_list(FILE *f, enum who issuer, struct list s, enum who target, int number)
{
	const long from = (s.kind == FUTURE ? 5 : number - 10) * HOUR;
	ASN1_TIME *t = X509_gmtime_adj(NULL, from);
	X509_CRL *l = X509_CRL_new();
	char text[32];

	X509_CRL_set_version(l, X509_CRL_VERSION_2);
	X509_CRL_set_issuer_name(
	    l, X509_get_subject_name(holders[issuer].certificate));
	X509_CRL_set1_lastUpdate(l, t);
	if (s.entry != EMPTY)
		add_entry(l, target, s.entry, t);
	X509_gmtime_adj(t, (s.kind == EXPIRED ? -1 : 50) * HOUR);
	X509_CRL_set1_nextUpdate(l, t);
	(void)snprintf(text, sizeof(text), "ASN1:INTEGER:%d", number);
	extend_list(l, issuer, "crlNumber", text);
	if (has_key_ids)
		extend_list(l, issuer, "authorityKeyIdentifier", "keyid");
	if (s.kind == DELTA)
		extend_list(l, issuer, "deltaCRL", "critical,ASN1:INTEGER:1");
	else
		extend_list(l, issuer, "freshestCRL", "URI:file:delta");
	if (s.kind == PART)
		extend_list(l, issuer, "issuingDistributionPoint",
		    is_peer(target) ? "critical,onlyCA:TRUE"
				    : "critical,onlyuser:TRUE");
	ck_assert(X509_CRL_sign(
	    l, holders[s.kind == DAMAGED ? JUDGE : issuer].key, EVP_sha256()));
	ck_assert(PEM_write_X509_CRL(f, l));
	X509_CRL_free(l);
	ASN1_TIME_free(t);
}

/* Begin a CA file with this set of certificates. */
static FILE *
begin_file(const char *name, unsigned set)
{
	FILE *f = fopen(name, "w");

	ck_assert_ptr_nonnull(f);
	for (int i = 0; i < EVERYBODY; i++)
		if ((set & BIT(i)) != 0)
			ck_assert(PEM_write_X509(f, holders[i].certificate));
	return f;
}

static void
end_file(FILE *f)
{
	ck_assert_int_eq(fclose(f), 0);
}

/* Write a list for each level, except `omitted`. */
static void
write_lists(FILE *f, enum who revoked, enum who omitted)
{
	for (enum who ca = ROOT; ca <= ISSUING; ca++) {
		const bool has_entry =
		    revoked != NOBODY && holders[revoked].issuer == ca;
		const struct list s = {FULL, has_entry ? REVOKES : EMPTY};

		if (ca != omitted)
			write_list(f, ca, s, revoked, 1);
	}
}

/* Load the certificate, the CAs below its root, and the key. */
static void
load(enum who who)
{
	struct holder *h = &holders[who];
	const struct tls_files files = {
	    .authority = "ca", .certificate = h->name, .key = h->name};
	FILE *f = begin_file(h->name, BIT(who));
	struct errtext et = {""};

	for (enum who ca = h->issuer; ca != holders[ca].issuer;
	     ca = holders[ca].issuer)
		ck_assert(PEM_write_X509(f, holders[ca].certificate));
	ck_assert(PEM_write_PrivateKey(f, h->key, NULL, NULL, 0, NULL, NULL));
	end_file(f);
	ck_assert_msg(tls_new(&files, &h->tls, &et) == 0, "%s", et.text);
}

static char directory[32];

static void
set_up(void)
{
	(void)snprintf(directory, sizeof(directory), "/tmp/test_crl.XXXXXX");
	ck_assert_ptr_nonnull(mkdtemp(directory));
	ck_assert_int_eq(chdir(directory), 0);
	for (enum who who = ROOT; who < EVERYBODY; who++)
		if (!is_peer(who))
			create_certificate(who);
	end_file(begin_file("sent", BIT(MIDDLE) | BIT(ISSUING)));
	end_file(begin_file("ca", BIT(JUDGE)));
	for (enum who who = ROOT_PEER; is_peer(who); who++) {
		create_certificate(who);
		load(who);
	}
	load(JUDGE);
}

static void
tear_down(void)
{
	static const char *const files[] = {"ca", "plain", "sent", "out"};

	for (int i = 0; i < EVERYBODY; i++) {
		tls_free(holders[i].tls);
		X509_free(holders[i].certificate);
		EVP_PKEY_free(holders[i].key);
		(void)unlink(holders[i].name);
	}
	for (int i = 0; i < COUNT(files); i++)
		(void)unlink(files[i]);
	ck_assert_int_eq(rmdir(directory), 0);
}

/* ---- verdicts ------------------------------------------------------------ */

/* Return the set of peers that `openssl verify` accepts with the file "ca". */
static unsigned
ask_openssl(const char *options)
{
	char line[256], text[4096] = "", *argv[24], *rest = line;
	posix_spawn_file_actions_t actions;
	unsigned accepted = 0;
	int argc = 0, status, fd;
	pid_t pid;

	(void)snprintf(line, sizeof(line),
	    "openssl verify %s -CAfile ca -no-CApath -no-CAstore -untrusted "
	    "sent peer0 peer1 peer2 "
	    "peer3",
	    options);
	while ((argv[argc] = strsep(&rest, " ")) != NULL)
		argc++;
	fd = open("out", O_RDWR | O_CREAT | O_TRUNC, 0600);
	posix_spawn_file_actions_init(&actions);
	posix_spawn_file_actions_adddup2(&actions, fd, STDOUT_FILENO);
	posix_spawn_file_actions_adddup2(&actions, fd, STDERR_FILENO);
	status = posix_spawnp(&pid, "openssl", &actions, NULL, argv, environ);
	ck_assert_msg(status == 0, "cannot run openssl");
	posix_spawn_file_actions_destroy(&actions);
	ck_assert_int_eq(waitpid(pid, &status, 0), pid);
	ck_assert_int_gt(pread(fd, text, sizeof(text) - 1, 0), 0);
	close(fd);
	for (enum who who = ROOT_PEER; is_peer(who); who++) {
		(void)snprintf(line, sizeof(line), "%s: ", holders[who].name);
		rest = strstr(text, line);
		ck_assert_msg(rest != NULL, "%s", text);
		if (strncmp(rest + strlen(line), "OK", 2) == 0)
			accepted |= BIT(who);
	}
	return accepted;
}

static unsigned
ask_openssl_with_lists(void)
{
	return ask_openssl("-crl_check_all -extended_crl -use_deltas");
}

struct link {
	struct tls_conn *judge, *peer;
	int fd; /* the judge's */
};

static struct link
begin_link(enum who peer, bool is_server)
{
	const struct tls_target to = {"127.0.0.1", NULL};
	int fd[2];

	ck_assert_int_eq(
	    socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fd), 0);
	return (struct link){
	    tls_conn_new(holders[JUDGE].tls, fd[0], is_server ? NULL : &to),
	    tls_conn_new(holders[peer].tls, fd[1], is_server ? &to : NULL),
	    fd[0]};
}

/* Return true if the judge accepts the peer. */
static bool
shake_hands(const struct link *l)
{
	enum tls_step step = TLS_NEEDS_READ;

	for (int i = 0; i < STEPS_MAX && step == TLS_NEEDS_READ; i++) {
		ck_assert_int_ne(tls_handshake(l->peer), TLS_REFUSED);
		step = tls_handshake(l->judge);
	}
	ck_assert(step == TLS_DONE || step == TLS_REFUSED);
	return step == TLS_DONE;
}

static void
close_link(const struct link *l)
{
	tls_close(l->judge);
	tls_close(l->peer);
}

/* Return false if the judge has ended the connection, and woken its owner. */
static bool
is_alive(const struct link *l)
{
	static char data[TLS_ROOM_MIN];
	struct pollfd p = {.fd = l->fd, .events = POLLIN};
	const bool is_quiet = poll(&p, 1, 0) == 0;

	ck_assert_int_eq(tls_read(l->judge, data, sizeof(data)), -1);
	ck_assert_int_eq(errno, is_quiet ? EAGAIN : EKEYREVOKED);
	ck_assert_int_eq(tls_write(l->judge, "x", 1), is_quiet ? 1 : -1);
	return is_quiet;
}

static void
reload(const char *file)
{
	const struct tls_files files = {
	    .authority = file, .certificate = "judge", .key = "judge"};
	struct errtext et = {""};

	ck_assert_msg(
	    tls_renew(holders[JUDGE].tls, &files, &et) == 0, "%s", et.text);
}

/*
 * Return those of the peers that we accept with the file "ca".  `cas` is the
 * set of its certificates.
 */
static unsigned
ask_us(unsigned cas, unsigned peers)
{
	struct link old[EVERYBODY];
	unsigned trusted = 0, accepted = 0;
	static bool is_server;

	is_server = !is_server;
	end_file(begin_file("plain", cas));
	reload("plain");
	for (enum who who = ROOT_PEER; is_peer(who); who++) {
		if ((peers & BIT(who)) == 0)
			continue;
		old[who] = begin_link(who, !is_server);
		trusted |= shake_hands(&old[who]) ? BIT(who) : 0;
	}
	reload("ca");
	for (enum who who = ROOT_PEER; is_peer(who); who++) {
		const bool was_trusted = (trusted & BIT(who)) != 0;
		bool is_accepted;
		struct link l;

		if ((peers & BIT(who)) == 0)
			continue;
		is_accepted = was_trusted && is_alive(&old[who]);
		close_link(&old[who]);
		l = begin_link(who, is_server);
		ck_assert_msg(shake_hands(&l) == is_accepted,
		    "an old and a new connection of %s disagree",
		    holders[who].name);
		if (was_trusted && !is_accepted)
			ck_assert_ptr_nonnull(strstr(
			    tls_refusal(l.judge), "certificate revoked"));
		close_link(&l);
		accepted |= is_accepted ? BIT(who) : 0;
	}
	return accepted;
}

/* ---- chains -------------------------------------------------------------- */

/*
 * Try each set of levels in the file, and revoke each certificate in turn.
 * OpenSSL can check the lists only with a chain up to the root, so it gets the
 * missing upper levels, too.
 */
START_TEST(test_chains)
{
	const unsigned cas = (unsigned)_i;
	const unsigned peers = ALL_LEVELS << ROOT_PEER;
	unsigned trusted, expected, ours;
	FILE *f;

	end_file(begin_file("ca", cas));
	trusted = ask_openssl("-partial_chain");
	ck_assert_uint_ne(trusted, 0);
	for (enum who revoked = NOBODY; revoked <= ISSUING_PEER; revoked++) {
		has_key_ids = (_i / 2 + revoked) % 2 == 0;
		f = begin_file("ca", cas | cas >> 1 | cas >> 2);
		write_lists(f, revoked, NOBODY);
		end_file(f);
		expected = trusted & ask_openssl_with_lists();
		if (revoked == NOBODY)
			ck_assert_uint_eq(expected, trusted);
		/* Difference: the check ends below a CA that the file lacks. */
		for (enum who ca = MIDDLE; ca <= ISSUING; ca++)
			if ((cas & BIT(ca)) != 0 && (cas & BIT(ca - 1)) == 0 &&
			    revoked != NOBODY && revoked < ca)
				expected |= peers & ~(BIT(ROOT_PEER + ca) - 1);
		f = begin_file("ca", cas);
		write_lists(f, revoked, NOBODY);
		end_file(f);
		ours = ask_us(cas, peers);
		ck_assert_msg(ours == expected,
		    "revoked %d, key IDs %d: we accept %#x, not %#x", revoked,
		    has_key_ids, ours, expected);
	}
}
END_TEST

/* ---- the lists of one issuer --------------------------------------------- */

#define OPTIONAL "lists are optional"
#define DATES "the dates of a list do not matter"
#define TRUSTED "the file is trusted, so a list needs no valid signature"
#define ALL_COUNT "all lists count, and only a hold can end"

static const struct {
	struct list lists[LISTS_MAX]; /* the oldest first */
	bool is_accepted;
	const char *difference; /* NULL: OpenSSL agrees */
} rows[] = {
    {{{ABSENT, EMPTY}}, true, OPTIONAL},
    {{{DELTA, EMPTY}}, true, OPTIONAL},
    {{{PART, EMPTY}}, true, OPTIONAL},
    {{{DELTA, REVOKES}}, false, NULL},
    {{{EXPIRED, EMPTY}}, true, DATES},
    {{{EXPIRED, REVOKES}}, false, NULL},
    {{{FUTURE, EMPTY}}, true, DATES},
    {{{FULL, EMPTY}, {EXPIRED, REVOKES}}, false, DATES},
    {{{FULL, EMPTY}, {FUTURE, REVOKES}}, false, DATES},
    {{{DAMAGED, EMPTY}}, true, TRUSTED},
    {{{DAMAGED, REVOKES}}, false, NULL},
    {{{FULL, EMPTY}, {FULL, REVOKES}}, false, NULL},
    {{{FULL, REVOKES}, {FULL, EMPTY}}, false, ALL_COUNT},
    {{{FULL, REVOKES}, {PART, EMPTY}}, false, NULL},
    {{{FULL, EMPTY}, {DELTA, EMPTY}}, true, NULL},
    {{{FULL, REVOKES}, {DELTA, EMPTY}}, false, NULL},
    {{{FULL, EMPTY}, {DELTA, REVOKES}}, false, NULL},
    {{{FULL, REVOKES}, {DELTA, RELEASES}}, false, ALL_COUNT},
    {{{FULL, HOLDS}, {FULL, EMPTY}}, true, NULL},
    {{{FULL, EMPTY}, {FULL, HOLDS}}, false, NULL},
    {{{FULL, HOLDS}, {PART, EMPTY}}, false, NULL},
    {{{FULL, HOLDS}, {DELTA, EMPTY}}, false, NULL},
    {{{FULL, HOLDS}, {DELTA, RELEASES}}, true, NULL},
    {{{FULL, HOLDS}, {FULL, EMPTY}, {FULL, HOLDS}}, false, NULL},
};

START_TEST(test_lists_of_one_issuer)
{
	const unsigned peer = BIT(ISSUING_PEER);
	const bool is_accepted = rows[_i].is_accepted;

	for (int i = 0; i < 2; i++) {
		const enum who target = i == 0 ? ISSUING_PEER : MIDDLE;
		const enum who issuer = holders[target].issuer;
		FILE *f = begin_file("ca", ALL_LEVELS);

		has_key_ids = (_i + i) % 2 == 1;
		write_lists(f, NOBODY, issuer);
		for (int k = 0; k < LISTS_MAX; k++)
			if (rows[_i].lists[k].kind != ABSENT)
				write_list(f, issuer, rows[_i].lists[k], target,
				    k + 1);
		end_file(f);
		ck_assert_msg((ask_us(ALL_LEVELS, peer) != 0) == is_accepted,
		    "variant %d: our verdict is wrong", i);
		ck_assert_msg(((ask_openssl_with_lists() & peer) != 0) ==
				  (rows[_i].difference == NULL ? is_accepted
							       : !is_accepted),
		    "variant %d: OpenSSL's verdict is not as stated", i);
	}
}
END_TEST

/* ---- special authorities, and reloads ------------------------------------ */

/* The old and the new root of a rotation can have the same name. */
START_TEST(test_list_of_a_namesake_does_not_apply)
{
	const unsigned peers = BIT(ROOT_PEER) | BIT(NAMESAKE_PEER);
	const unsigned cas = BIT(ROOT) | (_i < 2 ? BIT(NAMESAKE) : 0);
	FILE *f = begin_file("ca", cas);

	has_key_ids = _i > 0;
	write_list(f, ROOT, (struct list){FULL, EMPTY}, NOBODY, 1);
	write_list(f, NAMESAKE, (struct list){FULL, REVOKES}, NAMESAKE_PEER, 2);
	end_file(f);
	ck_assert_uint_eq(ask_us(cas, peers), BIT(ROOT_PEER));
	/* Difference: without key identifiers, OpenSSL takes the newest list of
	 * this name, and fails on its signature. */
	ck_assert_uint_eq(
	    ask_openssl_with_lists() & peers, has_key_ids ? BIT(ROOT_PEER) : 0);
}
END_TEST

START_TEST(test_any_revoked_certificate_of_a_ca_counts)
{
	const unsigned peers = ALL_LEVELS << ROOT_PEER;
	const unsigned cas = ALL_LEVELS | BIT(RENEWED);
	FILE *f = begin_file("ca", cas);

	write_lists(f, _i == 0 ? MIDDLE : RENEWED, NOBODY);
	end_file(f);
	ck_assert_uint_eq(ask_us(cas, peers), BIT(ROOT_PEER));
	/* Difference: OpenSSL checks only the first of them in the file. */
	ck_assert_uint_eq(
	    ask_openssl_with_lists(), _i == 0 ? BIT(ROOT_PEER) : peers);
}
END_TEST

/* RFC 5280, 5.3.3: an entry of an indirect list names the issuer. */
START_TEST(test_indirect_list_applies_to_the_named_ca)
{
	const unsigned peers = ALL_LEVELS << ROOT_PEER;
	ASN1_TIME *t = X509_gmtime_adj(NULL, -HOUR);
	GENERAL_NAMES *names = GENERAL_NAMES_new();
	GENERAL_NAME *name = GENERAL_NAME_new();
	FILE *f = begin_file("ca", ALL_LEVELS);
	X509_CRL *l = X509_CRL_new();

	X509_CRL_set_version(l, X509_CRL_VERSION_2);
	X509_CRL_set_issuer_name(
	    l, X509_get_subject_name(holders[ROOT].certificate));
	X509_CRL_set1_lastUpdate(l, t);
	extend_list(
	    l, ROOT, "issuingDistributionPoint", "critical,indirectCRL:TRUE");
	add_entry(l, ISSUING_PEER, REVOKES, t);
	GENERAL_NAME_set0_value(name, GEN_DIRNAME,
	    X509_NAME_dup(X509_get_subject_name(holders[ISSUING].certificate)));
	ck_assert(sk_GENERAL_NAME_push(names, name));
	ck_assert(X509_REVOKED_add1_ext_i2d(
	    sk_X509_REVOKED_value(X509_CRL_get_REVOKED(l), 0),
	    NID_certificate_issuer, names, 1, 0));
	ck_assert(X509_CRL_sign(l, holders[ROOT].key, EVP_sha256()));
	ck_assert(PEM_write_X509_CRL(f, l));
	end_file(f);
	GENERAL_NAMES_free(names);
	X509_CRL_free(l);
	ASN1_TIME_free(t);
	ck_assert_uint_eq(
	    ask_us(ALL_LEVELS, peers), BIT(ROOT_PEER) | BIT(MIDDLE_PEER));
}
END_TEST

START_TEST(test_reload_during_a_handshake)
{
	struct link l;
	FILE *f;

	end_file(begin_file("plain", ALL_LEVELS));
	reload("plain");
	l = begin_link(ISSUING_PEER, true);
	f = begin_file("ca", ALL_LEVELS);
	write_lists(f, _i == 0 ? MIDDLE : NOBODY, NOBODY);
	end_file(f);
	reload("ca");
	ck_assert(shake_hands(&l));
	ck_assert_int_eq(is_alive(&l), _i != 0);
	close_link(&l);
}
END_TEST

START_TEST(test_ca_is_revoked_and_removed_at_once)
{
	struct link l;
	FILE *f;

	end_file(begin_file("plain", ALL_LEVELS));
	reload("plain");
	l = begin_link(ISSUING_PEER, true);
	ck_assert(shake_hands(&l));
	f = begin_file("ca", _i == 0 ? BIT(ROOT) | BIT(MIDDLE) : BIT(ROOT));
	write_lists(f, _i == 1 ? ISSUING : MIDDLE, NOBODY);
	end_file(f);
	reload("ca");
	ck_assert(!is_alive(&l));
	close_link(&l);
}
END_TEST

static Suite *
suite(void)
{
	Suite *s = suite_create("revocation");
	TCase *t = tcase_create("revocation");

	tcase_add_unchecked_fixture(t, set_up, tear_down);
	tcase_add_loop_test(t, test_chains, 1, ALL_LEVELS + 1);
	tcase_add_loop_test(t, test_lists_of_one_issuer, 0, COUNT(rows));
	tcase_add_loop_test(t, test_list_of_a_namesake_does_not_apply, 0, 3);
	tcase_add_loop_test(
	    t, test_any_revoked_certificate_of_a_ca_counts, 0, 2);
	tcase_add_test(t, test_indirect_list_applies_to_the_named_ca);
	tcase_add_loop_test(t, test_reload_during_a_handshake, 0, 2);
	tcase_add_loop_test(t, test_ca_is_revoked_and_removed_at_once, 0, 3);
	suite_add_tcase(s, t);
	return s;
}

int
main(void)
{
	return run_suite(suite());
}
