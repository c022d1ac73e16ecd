/*
 * test_auth_table.c - permissions on ranges, the lifetime of tokens, and the
 * limits of the table.
 */
#include <check.h>

#include "raftctl/lib/users/auth_table.h"
#include "raftd/gateway/auth/auth_token.h"
#include "tests/common/suite.h"

#define S(text) mp_span(text, sizeof(text) - 1)
#define ISSUED 1000000

static struct auth_table table;
static struct token_uses uses;

static void
add(struct auth_row row)
{
	const struct auth_change c = {.add = row, .has_add = true};
	struct mp_buf b;

	mp_buf_init(&b);
	auth_table_write(&table, &c, &b);
	auth_table_release(&table);
	ck_assert_int_eq(auth_table_read(&table, mp_span(b.data, b.len)), 0);
	mp_buf_release(&b);
}

static void
grant(struct mp_span role, struct mp_span key, struct mp_span end,
    enum auth_right right)
{
	add((struct auth_row){AUTH_PERMISSION, role, key, end, right});
}

static bool
may_read(struct mp_span key, struct mp_span end)
{
	return auth_permits(&table, S("u"), AUTH_READ, key, end);
}

static void
setup(void)
{
	token_uses_init(&uses);
	add((struct auth_row){AUTH_MEMBER, S("u"), .key = S("two")});
	add((struct auth_row){AUTH_USER, S("u"), .number = 1});
	add((struct auth_row){AUTH_MEMBER, S("u"), .key = S("one")});
	add((struct auth_row){AUTH_ENABLED, .key = S("secret")});
}

static void
teardown(void)
{
	auth_table_release(&table);
	token_uses_release(&uses);
}

START_TEST(test_permissions_cover_a_range_together)
{
	grant(S("two"), S("a"), S("c"), AUTH_READ);
	grant(S("one"), S("c"), S("e"), AUTH_READ_WRITE);
	grant(S("two"), S("d"), S("g"), AUTH_READ);
	grant(S("one"), S("g"), S("h"), AUTH_WRITE);
	grant(S("other"), S("g"), S("h"), AUTH_READ);
	grant(S("one"), S("h"), S("\0"), AUTH_READ);
	ck_assert(may_read(S("a"), S("g")));
	ck_assert(may_read(S("x"), S("\0")));
	ck_assert(!may_read(S("a"), S("g\0")));
	ck_assert(!may_read(S("a"), S("\0")));
	ck_assert(!may_read(S("g"), S("")));
	ck_assert(!may_read(S(""), S("b")));
	ck_assert(!may_read(S("g"), S("a")));
	ck_assert(auth_permits(&table, S("u"), AUTH_READ_WRITE, S("d"), S("")));
	ck_assert(
	    !auth_permits(&table, S("u"), AUTH_READ_WRITE, S("b"), S("")));
}
END_TEST

START_TEST(test_permission_for_one_key_covers_no_other_key)
{
	grant(S("one"), S("k"), S(""), AUTH_READ);
	ck_assert(may_read(S("k"), S("")));
	ck_assert(may_read(S("k"), S("k\0")));
	ck_assert(!may_read(S("k\0"), S("")));
	ck_assert(!may_read(S("k"), S("k\1")));
	grant(S("two"), S("k\0"), S("l"), AUTH_READ);
	ck_assert(may_read(S("k"), S("l")));
}
END_TEST

START_TEST(test_malformed_table_refuses_all_clients)
{
	auth_table_release(&table);
	ck_assert_int_eq(auth_table_read(&table, S("\x92\x95\1")), 0);
	ck_assert(table.is_enabled);
	ck_assert_uint_eq(table.count, 0);
	ck_assert_ptr_null(token_check(&table, "75.00.00", NULL, 0));
}
END_TEST

static bool
is_valid(const char *token, uint64_t age_s)
{
	return token_check(&table, token, &uses, ISSUED + age_s) != NULL;
}

START_TEST(test_unused_token_expires)
{
	char token[TOKEN_SIZE];

	token_create(&table, auth_user(&table, S("u")), ISSUED, token);
	ck_assert(is_valid(token, TOKEN_LIFE_S / 2));
	ck_assert(!is_valid(token, TOKEN_LIFE_S));
	ck_assert(!is_valid(token, TOKEN_LIFE_S + 1));
	ck_assert_ptr_nonnull(token_check(&table, token, NULL, 2 * ISSUED));
}
END_TEST

START_TEST(test_token_stays_valid_while_it_is_used)
{
	char token[TOKEN_SIZE];
	uint64_t age_s = 0;

	token_create(&table, auth_user(&table, S("u")), ISSUED, token);
	for (; age_s < 3 * TOKEN_LIFE_S; age_s += TOKEN_IDLE_S)
		ck_assert(is_valid(token, age_s));
	ck_assert(!is_valid(token, age_s + 1));
	ck_assert_uint_eq(uses.count, 0);
}
END_TEST

START_TEST(test_each_character_of_a_token_is_checked)
{
	char token[TOKEN_SIZE], saved;

	token_create(&table, auth_user(&table, S("u")), ISSUED, token);
	for (char *p = token; *p != '\0'; *p++ = saved) {
		saved = *p;
		*p = saved == '1' ? '2' : '1';
		ck_assert(!is_valid(token, 0));
		*p = '\0';
		ck_assert(!is_valid(token, 0));
	}
	ck_assert(is_valid(token, 0));
}
END_TEST

/* ---- limits -------------------------------------------------------------- */

#define VALUE_MAX (2 * (size_t)AUTH_TABLE_LEN_MAX)
#define LONG_SECRETS_LEN 60000 /* fill the table in a few steps */

static struct auth_change
set_password(const char *name, size_t hash_len, size_t secrets_len)
{
	static const char zeros[LONG_SECRETS_LEN];
	const struct auth_row user = {AUTH_USER, .name = mp_span(name, 1)};
	struct auth_change c = {{user}, 1, .add = user, .has_add = true};

	c.add.key = mp_span(zeros, hash_len);
	c.add.end = mp_span(zeros, secrets_len);
	return c;
}

/* Add users as etcd's API does.  Return their number. */
static unsigned
fill_table(size_t secrets_len, size_t value_len_max)
{
	for (unsigned i = 0; i < 26; i++) {
		const char name = (char)('A' + i);
		struct auth_change c = set_password(&name, 25000, secrets_len);

		if (!auth_has_room_for_secrets(&table, &c, value_len_max))
			c.add.end.len = 0;
		if (!auth_size_fits(
			auth_table_measure(&table, &c), value_len_max))
			return i;
		add(c.add);
	}
	return 0;
}

START_TEST(test_secrets_do_not_reduce_the_number_of_users)
{
	const size_t len = _i == 0 ? 0 : LONG_SECRETS_LEN;

	ck_assert_uint_eq(fill_table(len, VALUE_MAX), 20);
	ck_assert_uint_eq(auth_user(&table, S("H"))->end.len, len);
	ck_assert_uint_eq(auth_user(&table, S("I"))->end.len, 0);
}
END_TEST

START_TEST(test_larger_values_have_room_for_all_secrets)
{
	ck_assert_uint_eq(fill_table(LONG_SECRETS_LEN, 2 * VALUE_MAX), 20);
	ck_assert_uint_gt(auth_user(&table, S("T"))->end.len, 0);
}
END_TEST

START_TEST(test_small_values_have_secrets_and_respect_their_limit)
{
	ck_assert_uint_eq(fill_table(LONG_SECRETS_LEN, 200000), 3);
	ck_assert_uint_gt(auth_user(&table, S("B"))->end.len, 0);
}
END_TEST

START_TEST(test_new_password_replaces_existing_secrets)
{
	struct auth_change c = set_password("J", 1, LONG_SECRETS_LEN);

	for (const char *name = "ABCDEFGHI"; *name != '\0'; name++)
		add(set_password(name, 1, LONG_SECRETS_LEN).add);
	ck_assert(!auth_has_room_for_secrets(&table, &c, VALUE_MAX));
	c = set_password("A", 2, LONG_SECRETS_LEN);
	ck_assert(auth_has_room_for_secrets(&table, &c, VALUE_MAX));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("auth_table");
	TCase *t = tcase_create("auth_table");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_permissions_cover_a_range_together);
	tcase_add_test(t, test_permission_for_one_key_covers_no_other_key);
	tcase_add_test(t, test_malformed_table_refuses_all_clients);
	tcase_add_test(t, test_unused_token_expires);
	tcase_add_test(t, test_token_stays_valid_while_it_is_used);
	tcase_add_test(t, test_each_character_of_a_token_is_checked);
	tcase_add_loop_test(
	    t, test_secrets_do_not_reduce_the_number_of_users, 0, 2);
	tcase_add_test(t, test_larger_values_have_room_for_all_secrets);
	tcase_add_test(
	    t, test_small_values_have_secrets_and_respect_their_limit);
	tcase_add_test(t, test_new_password_replaces_existing_secrets);
	suite_add_tcase(s, t);
	return run_suite(s);
}
