/*
 * test_sasl.c - the messages and the cryptography of logins.
 */
#include <check.h>

#include "raftctl/lib/base/text/base64.h"
#include "raftd/kafka/login/sasl_messages.h"
#include "tests/common/suite.h"

#define S(text) mp_span(text, sizeof(text) - 1)

/* The example of RFC 7677, section 3. */
#define NONCE "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"
#define SALT "W22ZaJ0SNY7soEsUEjb6gQ=="
#define FIRST_BARE "n=user,r=rOprNGfwEbeRWgbNEkqO"
#define FINAL_BARE "c=biws,r=" NONCE
#define PROOF ",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="
#define SIGNED FIRST_BARE ",r=" NONCE ",s=" SALT ",i=4096," FINAL_BARE
#define SIGNATURE "6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="
#define KEYS_AT 20

static const struct password_cost cheap = {"$1$", 1};

static bool
reads_final(struct mp_span message, struct scram_final *out)
{
	return scram_read_final(message, S("n,,"), S(NONCE), out);
}

START_TEST(test_example_of_rfc_7677)
{
	uint8_t secrets[SCRAM_SECRETS_LEN] = {0}, bytes[32];
	uint8_t signature[SCRAM_KEY_MAX];
	const struct mp_span all = mp_span(secrets, sizeof(secrets));
	struct scram_salt salt = {.len = SCRAM_SALT_LEN, .iterations = 4096};
	char text[sizeof(SIGNATURE)] = "";
	struct scram_final final;
	struct mp_span proof;
	size_t len;

	ck_assert_int_eq(base64_decode(SALT, strlen(SALT), bytes, &len), 0);
	memcpy(salt.bytes, bytes, salt.len);
	ck_assert_uint_eq(scram_derive_keys(SCRAM_SHA_256, S("pencil"), &salt,
			      secrets + KEYS_AT),
	    32);
	ck_assert(reads_final(S(FINAL_BARE PROOF), &final));
	ck_assert(mp_span_eq(final.signed_part, FINAL_BARE));
	proof = mp_span(final.proof, final.proof_len);
	ck_assert(
	    scram_verify(SCRAM_SHA_256, all, S(SIGNED), proof, signature));
	base64_encode(signature, 32, text);
	ck_assert_str_eq(text, SIGNATURE);
	ck_assert(
	    !scram_verify(SCRAM_SHA_512, all, S(SIGNED), proof, signature));
	ck_assert(
	    !scram_verify(SCRAM_SHA_256, S(""), S(SIGNED), proof, signature));
	for (size_t i = 0; i < proof.len; i++) {
		final.proof[i] ^= 1;
		ck_assert(!scram_verify(
		    SCRAM_SHA_256, all, S(SIGNED), proof, signature));
		final.proof[i] ^= 1;
	}
}
END_TEST

START_TEST(test_first_message_is_checked)
{
	static const char *const invalid[] = {"", "n", "n,,", "n,,n=u",
	    "n,,n=,r=x", "n,,n=u,r=", "n,,r=x,n=u", "p=tls-unique,,n=u,r=x",
	    "n,a=other,n=u,r=x", "n,u,n=u,r=x", "n,,m=must,n=u,r=x",
	    "n,,n=u=,r=x", "n,,n=u=2,r=x", "n,,n=u=41,r=x", "n,,n=u,r=a b",
	    "n,,n=u,r=x,m=must"};
	struct scram_first f;

	ck_assert(scram_read_first(S("y,a=a=2Cb=3D,n=a=2Cb=3D,r=x,e=1"), &f));
	ck_assert(mp_span_eq(mp_span(f.user, f.user_len), "a,b="));
	ck_assert(mp_span_eq(f.header, "y,a=a=2Cb=3D,"));
	ck_assert(mp_span_eq(f.bare, "n=a=2Cb=3D,r=x,e=1"));
	ck_assert(mp_span_eq(f.nonce, "x"));
	ck_assert(!scram_read_first(S("n,,n=u\0v,r=x"), &f));
	for (size_t i = 0; i < sizeof(invalid) / sizeof(invalid[0]); i++)
		ck_assert_msg(!scram_read_first(
				  mp_span(invalid[i], strlen(invalid[i])), &f),
		    "accepts '%s'", invalid[i]);
}
END_TEST

START_TEST(test_final_message_must_repeat_nonce_and_header)
{
	struct scram_final f;

	ck_assert(reads_final(S("c=biws,r=again" NONCE ",e=1" PROOF), &f));
	ck_assert(!reads_final(S("c=biws,r=" NONCE "x" PROOF), &f));
	ck_assert(!reads_final(S("c=biws,r=k0" PROOF), &f));
	ck_assert(!reads_final(S("c=eSws,r=" NONCE PROOF), &f));
	ck_assert(!reads_final(S(FINAL_BARE), &f));
	ck_assert(!reads_final(S(FINAL_BARE ",m=must" PROOF), &f));
	ck_assert(!reads_final(S(FINAL_BARE ",p=" NONCE), &f));
	ck_assert(
	    !reads_final(S(FINAL_BARE ",p=" SIGNATURE SIGNATURE "AAAA"), &f));
}
END_TEST

START_TEST(test_plain_message_is_checked)
{
	struct sasl_plain p;

	ck_assert(sasl_read_plain(S("u\0u\0p"), &p));
	ck_assert(sasl_read_plain(S("\0u\0p w"), &p));
	ck_assert(mp_span_eq(p.user, "u") && mp_span_eq(p.password, "p w"));
	ck_assert(!sasl_read_plain(S("root\0u\0p"), &p));
	ck_assert(!sasl_read_plain(S("\0u\0"), &p));
	ck_assert(!sasl_read_plain(S("\0\0p"), &p));
	ck_assert(!sasl_read_plain(S("\0u\0p\0"), &p));
	ck_assert(!sasl_read_plain(S("u\0p"), &p));
}
END_TEST

static void
add_user(struct auth_table *t, struct mp_span name, uint8_t random)
{
	struct password_input in = {
	    t, name, S("secret"), true, cheap, {random}};
	struct auth_change c = {.has_add = true};
	struct password_work w;
	struct mp_buf b;

	ck_assert(password_prepare(&w, &in));
	password_compute(&w);
	c.add =
	    (struct auth_row){AUTH_USER, name, mp_span(w.hash, strlen(w.hash)),
		mp_span(w.secrets, sizeof(w.secrets)), random};
	mp_buf_init(&b);
	auth_table_write(t, &c, &b);
	auth_table_release(t);
	ck_assert_int_eq(auth_table_read(t, mp_span(b.data, b.len)), 0);
	mp_buf_release(&b);
}

static struct scram_salt
salt_of(const struct auth_table *t, struct mp_span name)
{
	struct scram_salt salt;

	ck_assert(
	    scram_find_salt(SCRAM_SHA_256, t, name, PASSWORD_COST, &salt));
	return salt;
}

static bool
are_same(struct scram_salt a, struct scram_salt b)
{
	return a.iterations == b.iterations && a.len == b.len &&
	       memcmp(a.bytes, b.bytes, a.len) == 0;
}

START_TEST(test_salt_does_not_show_whether_a_user_exists)
{
	struct auth_table t = {.count = 0}, other = {.count = 0};
	struct scram_salt before, unknown;

	add_user(&t, S("m"), 1);
	add_user(&other, S("m"), 2);
	before = salt_of(&t, S("a"));
	unknown = salt_of(&t, S("z"));
	add_user(&t, S("a"), 3);
	ck_assert(are_same(salt_of(&t, S("a")), before));
	ck_assert(are_same(salt_of(&t, S("z")), unknown));
	ck_assert(!are_same(before, unknown));
	ck_assert(!are_same(salt_of(&other, S("a")), before));
	auth_table_release(&t);
	auth_table_release(&other);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("sasl");
	TCase *t = tcase_create("sasl");

	tcase_add_test(t, test_example_of_rfc_7677);
	tcase_add_test(t, test_first_message_is_checked);
	tcase_add_test(t, test_final_message_must_repeat_nonce_and_header);
	tcase_add_test(t, test_plain_message_is_checked);
	tcase_add_test(t, test_salt_does_not_show_whether_a_user_exists);
	suite_add_tcase(s, t);
	return run_suite(s);
}
