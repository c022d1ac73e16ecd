/*
 * test_regroup.c - a restore marks the groups that its backup lacks.
 */
#include <check.h>

#include "raftsnap/restore/regroup.h"
#include "tests/common/suite.h"
#include "tests/unit/keys/kvhelp.h"

static struct kvhelp store;

/* Put a key, or delete it if the value is NULL. */
static void
write_key(const char *key, const char *value)
{
	mp_buf_reset(&store.params);
	mp_put_array(&store.params, value != NULL ? 2 : 1);
	mp_put_str(&store.params, key);
	if (value != NULL)
		mp_put_str(&store.params, value);
	ck_assert_int_eq(
	    kvhelp_apply(&store, value != NULL ? "put" : "delete"), WIRE_OK);
}

/* The first mark removes the tombstone, which moves the later records. */
START_TEST(test_deleted_key_hides_no_lost_group)
{
	struct registry_group g;
	unsigned lost = 0;

	kvhelp_init(&store);
	write_key("a", "value");
	write_key(REGISTRY_PREFIX "2", "orders 1 1=peer");
	write_key(REGISTRY_PREFIX "3", "users 1 1=peer");
	write_key("a", NULL);
	ck_assert_int_eq(regroup_mark_lost(store.f, NULL, 0, NULL, &lost), 0);
	ck_assert_uint_eq(lost, 2);
	ck_assert_int_eq(regroup_find(store.f, 3, &g), 0);
	ck_assert_str_eq(g.member[0].address, "lost");
	kvhelp_release(&store);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("regroup");
	TCase *t = tcase_create("regroup");

	tcase_add_test(t, test_deleted_key_hides_no_lost_group);
	suite_add_tcase(s, t);
	return run_suite(s);
}
