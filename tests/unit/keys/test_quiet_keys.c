/*
 * test_quiet_keys.c - a watch resumes from a discarded revision if its keys
 * have not changed, and never skips a change.
 */
#include <check.h>
#include <errno.h>
#include <stdio.h>

#include "raftctl/lib/wire/old_levels.h"
#include "raftd/fsm/kv/store/long_queries.h"
#include "tests/common/suite.h"
#include "tests/unit/keys/kvhelp.h"
#include "tests/unit/keys/kvtext.h"

#define KEY_LEN 200
#define STEPS 6000

static struct kvhelp h;
static struct mp_buf image;
static uint64_t seed;

static unsigned
pick(unsigned count)
{
	seed = seed * UINT64_C(6364136223846793005) + 1442695040888963407;
	return (unsigned)(seed >> 33) % count;
}

static struct mp_span
span_of(const char *s)
{
	return mp_span(s, s != NULL ? strlen(s) : 0);
}

static void
apply(const char *method, const char *params)
{
	mp_buf_reset(&h.params);
	kvtext_pack(&h.params, params);
	ck_assert_int_eq(kvhelp_apply(&h, method), WIRE_OK);
}

/* Put a value of this length, or delete the key if the length is 0. */
static void
change(struct kvhelp *in, const char *key, size_t len)
{
	static const char value[KV_HISTORY_BYTES_MAX / 16];

	mp_buf_reset(&in->params);
	mp_put_array(&in->params, len > 0 ? 2 : 1);
	mp_put_str(&in->params, key);
	if (len > 0)
		mp_put_bin(&in->params, value,
		    len < sizeof(value) ? len : sizeof(value));
	if (kvhelp_apply(in, len > 0 ? "put" : "delete") != WIRE_OK)
		ck_abort_msg("cannot change '%s'", key);
}

static void
put(const char *key)
{
	change(&h, key, 1);
}

static void
del(const char *key)
{
	change(&h, key, 0);
}

static void
start_at_level(uint32_t level)
{
	kvhelp_release(&h);
	kvhelp_init(&h);
	ck_assert_int_eq(kvhelp_rules(&h, level, WIRE_VALUE_LEN_MAX), WIRE_OK);
}

static void
setup(void)
{
	seed = 1;
	kvhelp_init(&h);
	start_at_level(FSM_LEVEL_ERASURE);
}

static void
teardown(void)
{
	ck_assert(kvstore_check(h.f));
	kvhelp_release(&h);
	mp_buf_release(&image);
}

static int
write_image(void *ctx, const void *data, size_t len)
{
	mp_put_raw(ctx, data, len);
	return 0;
}

static int
read_image(void *ctx, void *data, size_t len)
{
	struct mp_cur *c = ctx;

	if (len > (size_t)(c->end - c->p))
		return -EBADMSG;
	memcpy(data, c->p, len);
	c->p += len;
	return 0;
}

static void
save(void)
{
	mp_buf_reset(&image);
	ck_assert_int_eq(kv_ops.save(h.f, write_image, &image), 0);
}

static int
load(void)
{
	struct mp_cur c = mp_cur(image.data, image.len);

	kvstore_reset(h.f);
	return kv_ops.load(h.f, read_image, &c);
}

static void
restart(void)
{
	save();
	ck_assert_int_eq(load(), 0);
}

/* Discard all changes so far: by a full history, or by a restart. */
static void
discard(bool restarts)
{
	const uint64_t rev = h.f->rev;

	for (int i = 0; i < (restarts ? 2 : 40); i++)
		change(&h, "~filler", restarts ? 1 : SIZE_MAX);
	if (restarts)
		restart();
	ck_assert_uint_gt(kv_ops.watch->floor(h.f, false), rev);
}

/* An entry has two revisions if keys expire before its command. */
START_TEST(test_large_expiry_stays_for_its_watchers)
{
	static const char value[KV_HISTORY_BYTES_MAX / 16];
	uint64_t rev;

	for (int i = 0; i < 20; i++) {
		const uint8_t key = (uint8_t)('a' + i);

		mp_buf_reset(&h.params);
		mp_put_array(&h.params, 3);
		mp_put_bin(&h.params, &key, 1);
		mp_put_bin(&h.params, value, sizeof(value));
		mp_put_map(&h.params, 1);
		mp_put_kv_u64(&h.params, "ttl", 10);
		ck_assert_int_eq(kvhelp_apply(&h, "put"), WIRE_OK);
	}
	rev = h.f->rev;
	h.stamp += 1000;
	put("x");
	ck_assert_uint_le(kv_ops.watch->floor(h.f, false), rev);
	kv_ops.watch->hold(h.f, rev + 1);
	put("y");
	ck_assert_uint_le(kv_ops.watch->floor(h.f, false), rev);
	kv_ops.watch->hold(h.f, 0);
	put("z");
	ck_assert_uint_gt(kv_ops.watch->floor(h.f, false), rev);
}
END_TEST

static bool
resumes_set(struct key_set keys, uint64_t since)
{
	const struct fsm_watch want = {.keys = keys, .since = since};
	uint64_t rev;

	return kv_ops.watch->resume(h.f, &want, &rev);
}

static bool
resumes(const char *prefix, uint64_t since)
{
	return resumes_set(
	    (struct key_set){.key = span_of(prefix), .prefix = true}, since);
}

static bool
resumes_key(const char *key, uint64_t since)
{
	return resumes_set((struct key_set){.key = span_of(key)}, since);
}

static bool
resumes_range(const char *from, const char *to, uint64_t since)
{
	return resumes_set(
	    (struct key_set){span_of(""), true, span_of(from), span_of(to)},
	    since);
}

START_TEST(test_only_unchanged_keys_resume)
{
	uint64_t since;

	put("a/1"), put("b/1"), put("c/1"), put("c/2"), put("d/1"), put("e/1");
	put("g/1"), del("g/1");
	since = h.f->rev;
	put("b/1"), del("c/2"), del("d/1"), put("f/1"), del("f/1");
	discard(_i);
	ck_assert(resumes("a/", since) && resumes("e", since));
	ck_assert(resumes("g/", since) && resumes("h/", since));
	ck_assert(resumes_key("g/1", since) && resumes_key("c/3", since));
	ck_assert(resumes_range("a", "b", since));
	ck_assert(!resumes("a/", 0) && !resumes("g/", since - 1));
	ck_assert(!resumes("b/", since) && !resumes("c/", since));
	ck_assert(!resumes("d/", since) && !resumes("f/", since));
	ck_assert(!resumes("", since) && !resumes_key("f/1", since));
	ck_assert(!resumes_range("a", "b/2", since));
	ck_assert(!resumes_range("e", "g", since));
}
END_TEST

START_TEST(test_later_changes_neither_prevent_nor_hide)
{
	uint64_t since;

	put("a/1"), put("a/2"), put("b/1"), put("c/1");
	since = h.f->rev;
	put("b/1"), put("c/1");
	discard(_i);
	put("a/1"), del("a/2"), put("a/3"), put("b/1"), del("c/1");
	ck_assert(resumes("a/", since));
	ck_assert(resumes_key("a/1", since) && resumes_key("a/2", since));
	ck_assert(!resumes("b/", since) && !resumes_key("b/1", since));
	ck_assert(!resumes("c/", since) && !resumes_key("c/1", since));
}
END_TEST

START_TEST(test_version_that_a_snapshot_lacks_is_not_skipped)
{
	put("a/1"), put("a/1"), put("b"), put("a/1");
	restart();
	ck_assert(!resumes("a/", 1));
}
END_TEST

START_TEST(test_poll_resumes_and_gets_the_later_change)
{
	uint64_t since = _i ? UINT64_MAX : 1; /* a new poll, or a waiting one */
	struct mp_span params;

	put("a/1");
	discard(true);
	put("a/2");
	mp_buf_reset(&h.params);
	kvtext_pack(&h.params, "['a/',{'prefix':t,'since':1}]");
	params = mp_span(h.params.data, h.params.len);
	mp_buf_reset(&h.reply);
	ck_assert_int_eq(
	    kv_ops.history->poll(h.f, params, &since, false, &h.reply, &h.err),
	    WIRE_OK);
	ck_assert_ptr_nonnull(memmem(h.reply.data, h.reply.len, "a/2", 3));
}
END_TEST

START_TEST(test_compaction_by_a_client_still_ends_a_watch)
{
	put("a/1"), put("b"), put("b"), put("b");
	apply("history.compact", "[3]");
	for (int i = 0; i < 2; i++) {
		ck_assert(!resumes("a/", 1) && !resumes_key("absent", 1));
		ck_assert(resumes("a/", 2) && resumes_key("a/1", 1));
		discard(true);
	}
}
END_TEST

START_TEST(test_no_watch_resumes_across_a_restore)
{
	put("a/1");
	kvstore_advance(h.f, 100, 100);
	discard(_i);
	ck_assert(!resumes("a/", 1) && !resumes("a/", 100));
	ck_assert(resumes("a/", 101));
}
END_TEST

START_TEST(test_earlier_snapshot_proves_nothing)
{
	start_at_level(FSM_LEVEL_YEARS);
	put("a/1"), put("a/2"), del("a/2");
	discard(false);
	ck_assert(resumes("a/", 3));
	if (_i)
		restart();
	ck_assert_int_eq(resumes("a/", 3), !_i);
	ck_assert_int_eq(
	    kvhelp_rules(&h, FSM_LEVEL_ERASURE, WIRE_VALUE_LEN_MAX), WIRE_OK);
	discard(true);
	ck_assert(!resumes("a/", 2) && !resumes("a/", 3));
	ck_assert(resumes("a/", h.f->rev - 2));
}
END_TEST

START_TEST(test_snapshot_has_no_deleted_name)
{
	put("secret/one"), put("secret/other"), put("patient/17");
	put("patient/18"), del("secret/one"), del("patient/17"), put("b");
	del("secret/other"), put("b");
	save();
	ck_assert_ptr_null(memmem(image.data, image.len, "sec", 3));
	ck_assert_ptr_null(memmem(image.data, image.len, "patient/17", 10));
}
END_TEST

START_TEST(test_erasure_empties_the_summaries)
{
	uint64_t since;

	put("a/1"), put("b"), del("b");
	discard(true);
	put("c"), del("c");
	since = h.f->rev;
	apply("history.erase", "[]");
	discard(_i);
	ck_assert_ptr_null(h.f->deleted.table);
	ck_assert_ptr_null(h.f->discarded.table);
	ck_assert(resumes("a/", since) && !resumes("a/", since - 1));
}
END_TEST

/* Each directory keeps 500 keys with random names, and deletes 10,000. */
START_TEST(test_constant_deletions_leave_other_prefixes_quiet)
{
	static const char *const busy[] = {"/registry/events/default/web.",
	    "/registry/leases/", "/registry/pods/default/", "/app/locks/", "j",
	    "app.lock."};
	static const char *const quiet[] = {"/registry/limitranges/",
	    "/registry/pods/kube-system/", "/registry/podtemplates/",
	    "/app/leader", "app.config", "jz", "/registry/endpoints/",
	    "/app/cache/", "config"};
	static char live[6][500][64];
	char key[64];
	uint64_t since;

	for (size_t i = 0; i < 6; i++) { /* the others stay empty */
		snprintf(key, sizeof(key), "%s1", quiet[i]);
		put(key);
	}
	since = h.f->rev;
	for (unsigned i = 0; i < 6 * 10500; i++) {
		char *slot = live[i % 6][i / 6 % 500];

		if (i >= 6 * 500)
			del(slot);
		snprintf(slot, sizeof(key), "%s%08x/%u", busy[i % 6],
		    pick(1u << 31) * 2, i);
		put(slot);
	}
	discard(_i);
	for (size_t i = 0; i < sizeof(quiet) / sizeof(quiet[0]); i++)
		ck_assert_msg(resumes(quiet[i], since), "%s", quiet[i]);
	mp_buf_reset(&image);
	deletions_save(&h.f->deleted, &image);
	ck_assert_uint_le(image.len, 100000);
}
END_TEST

START_TEST(test_proof_reads_few_keys_of_a_large_prefix)
{
	const unsigned count = 200000;
	char key[32];

	for (unsigned i = 0; i < count; i++) {
		snprintf(key, sizeof(key), "big/%06u", i * 7919 % count);
		put(key);
	}
	put("a"), put("c");
	discard(_i);
	put("big/100000");
	progress_set_limit(h.f->progress, 10000);
	ck_assert(resumes("big/", count));
	ck_assert_uint_ge(progress_scans_left(h.f->progress), 10000 - 4 * 64);
	ck_assert(!resumes("big/", count - 1));
	/* With many later changes, the proof gives up in a busy turn. */
	for (unsigned i = 0; i < count; i += 1000) {
		snprintf(key, sizeof(key), "big/%06u", i);
		put(key);
	}
	progress_set_limit(h.f->progress, 20000);
	ck_assert(resumes("big/", count));
	progress_set_limit(h.f->progress, 0);
	ck_assert(!resumes("big/", count) && resumes("big/0000", count));
}
END_TEST

/* The state ends with the cells and the one stem "a/" of this deletion. */
START_TEST(test_invalid_summary_is_refused)
{
	const size_t stem = KVFORM_TRAILER_LEN + 22, cell = stem + 10;
	const size_t first = stem + 4 * 10 + 12;
	const size_t from_end[] = {stem - 1, stem - 5, stem - 13, cell - 1,
	    cell - 3, cell + 9, first, first - 5, first + 7};

	put("a/1"), put("a/2"), del("a/1");
	save();
	ck_assert_mem_eq(image.data + image.len - first - KVFORM_SECTION_LEN,
	    "\5\0\0\0\0\0\0\0\2", 9);
	for (size_t i = 0; i < sizeof(from_end) / sizeof(from_end[0]); i++) {
		image.data[image.len - from_end[i]] ^= 0x41;
		ck_assert_int_eq(load(), -EBADMSG);
		image.data[image.len - from_end[i]] ^= 0x41;
	}
	ck_assert_int_eq(load(), 0);
}
END_TEST

/* ---- all changes --------------------------------------------------------- */

/* The key that each revision has changed, or "". */
static char changed[STEPS + 1][KEY_LEN];

/* Names are short, or have a long common start, so that they overlap often. */
static void
pick_name(char *name, unsigned letters)
{
	size_t len = pick(16) == 0 ? DELETIONS_STEM_LEN_MAX - 3 : 0;

	memset(name, 'b', len);
	for (unsigned i = 1 + pick(6); i > 0; i--)
		name[len++] = "/abcdefghijklmno"[pick(letters)];
	name[len] = '\0';
}

static void
pick_old_name(char *name, unsigned letters)
{
	memcpy(name, changed[pick((unsigned)h.f->rev + 1)], KEY_LEN);
	if (name[0] == '\0' || pick(4) == 0)
		pick_name(name, letters);
}

/* Watches without a change in their gap.  [1]: those that are_easy(). */
struct tally {
	unsigned quiet[2], resumed[2];
};

/* Return true for a key or a prefix that fits into a stem and is not empty. */
static bool
are_easy(const struct key_set *keys, uint64_t rev)
{
	struct tree_pos pos = tree_seek(&h.f->tree, keys->key.p, keys->key.len);
	const struct record *r = tree_next(&pos);

	/* The last change of a snapshot lacks the version that it replaced. */
	if (rev < h.f->floor &&
	    key_set_contains(keys, span_of(changed[h.f->floor])))
		return false;
	return keys->from.len == 0 && keys->key.len < DELETIONS_STEM_LEN_MAX &&
	       r != NULL && key_set_contains(keys, record_key_span(r)) &&
	       kvstore_version_at(r, rev) != NULL;
}

static void
check_random_watch(unsigned letters, struct tally *t)
{
	char key[KEY_LEN], from[KEY_LEN], to[KEY_LEN];
	const uint64_t floor = kv_ops.watch->floor(h.f, false);
	const unsigned gap = 1 + pick(1u << pick(13));
	struct fsm_watch want = {.needs_prev = pick(4) == 0};
	bool is_quiet = true, is_resumed;
	uint64_t rev;

	pick_old_name(key, letters);
	want.since = floor > gap ? floor - gap : 0;
	want.keys.key = span_of(key);
	want.keys.prefix = pick(4) != 0;
	if (want.keys.prefix)
		want.keys.key.len -= pick(want.keys.key.len > 3 ? 4 : 1);
	if (want.keys.prefix && pick(4) == 0) {
		pick_old_name(from, letters);
		memcpy(to, from, KEY_LEN);
		((uint8_t *)to)[strlen(to) - 1] += 1 + pick(3);
		want.keys = (struct key_set){mp_span(from, pick(2)), true,
		    span_of(from), span_of(pick(8) == 0 ? NULL : to)};
	}
	is_resumed = kv_ops.watch->resume(h.f, &want, &rev);
	for (uint64_t i = want.since + 1; is_quiet && i <= rev; i++)
		is_quiet = changed[i][0] == '\0' ||
			   !key_set_contains(&want.keys, span_of(changed[i]));
	if (is_resumed && (!is_quiet || rev < floor))
		ck_abort_msg("a watch of '%s' skips a change", key);
	if (want.since < floor && want.since >= h.f->compacted) {
		t->quiet[are_easy(&want.keys, rev)] += is_quiet;
		t->resumed[are_easy(&want.keys, rev)] += is_resumed;
	}
}

/* Apply a random change to both stores. */
static void
change_both(struct kvhelp *other, unsigned letters)
{
	const uint64_t rev = h.f->rev;
	const unsigned what = pick(32);
	const size_t len = what == 0 ? SIZE_MAX : what < 18;
	char key[KEY_LEN] = "~filler";

	if (what > 12)
		pick_old_name(key, letters);
	else if (what > 0)
		pick_name(key, letters);
	change(&h, key, len);
	change(other, key, len);
	if (h.f->rev > rev)
		memcpy(changed[h.f->rev], key, KEY_LEN);
}

/* The other store never restarts, but must save the same bytes. */
START_TEST(test_watches_against_all_changes)
{
	const unsigned letters = 3 + 4 * (unsigned)(_i % 4);
	struct tally t = {{0}, {0}};
	struct kvhelp other;

	seed = (uint64_t)_i;
	memset(changed, 0, sizeof(changed));
	kvhelp_init(&other);
	(void)kvhelp_rules(&other, FSM_LEVEL_ERASURE, WIRE_VALUE_LEN_MAX);
	for (unsigned i = 0; i < STEPS; i++) {
		if (_i >= 4 && pick(2000) == 0) {
			apply("history.erase", "[]");
			mp_buf_reset(&other.params);
			mp_put_array(&other.params, 0);
			(void)kvhelp_apply(&other, "history.erase");
		} else {
			change_both(&other, letters);
		}
		if (pick(_i % 2 == 0 ? 100 : 1500) == 0)
			restart();
		for (int k = 0; k < 8; k++)
			check_random_watch(letters, &t);
	}
	/* Here, each range has neighbours that are deleted all the time. */
	ck_assert_uint_gt(t.resumed[0], t.quiet[0] * 3 / 4);
	ck_assert_uint_gt(t.resumed[1], t.quiet[1] * 999 / 1000);
	save();
	mp_buf_reset(&other.reply);
	ck_assert_int_eq(kv_ops.save(other.f, write_image, &other.reply), 0);
	ck_assert_uint_eq(other.reply.len, image.len);
	ck_assert(memcmp(other.reply.data, image.data, image.len) == 0);
	kvhelp_release(&other);
}
END_TEST

/* So many different stems must merge several times. */
START_TEST(test_merged_stems_cover_their_deletions)
{
	static char keys[20000][24];
	const unsigned count = sizeof(keys) / sizeof(keys[0]);
	char key[32];
	uint64_t first;

	for (unsigned i = 0; i < count; i++) {
		snprintf(keys[i], sizeof(keys[i]), "%u.%u.%u.",
		    pick(1u << pick(8)), pick(1u << pick(8)), i);
		put(keys[i]);
		snprintf(key, sizeof(key), "%.23sstays", keys[i]);
		put(key);
	}
	first = h.f->rev;
	for (unsigned i = 0; i < count; i++)
		del(keys[i]);
	discard(_i);
	for (unsigned i = 0; i < count; i++)
		if (resumes(keys[i], first + i))
			ck_abort_msg("the deletion of '%s' is lost", keys[i]);
}
END_TEST

/* Write the key with this number.  Its bytes are 'a', 'b' and '/'. */
static struct mp_span
write_short_key(char *key, unsigned number)
{
	size_t len = 0;

	for (; number > 0; number = (number - 1) / 3)
		key[len++] = "ab/"[(number - 1) % 3];
	return mp_span(key, len);
}

/* Return true if the summary covers a deleted key, and each of its prefixes. */
static bool
is_covered(const struct deletions *d, struct mp_span key, uint64_t rev)
{
	struct key_set keys = {.key = key};
	bool is_lost = deletions_exclude(d, &keys, rev - 1, false);

	for (keys.prefix = true; keys.key.len > 0; keys.key.len--)
		is_lost =
		    is_lost || deletions_exclude(d, &keys, rev - 1, false);
	return !is_lost;
}

/* The second deletion is in the revision of the first, or in the next one. */
START_TEST(test_deletion_with_the_same_stem_marks_its_directories)
{
	const unsigned count = 3 + 9 + 27 + 81;
	const uint64_t rev = 1 + (uint64_t)_i;
	struct deletions d = {0};
	char text[2][4];

	for (unsigned i = 0; i < count * count; i++) {
		struct mp_span a = write_short_key(text[0], 1 + i / count);
		struct mp_span b = write_short_key(text[1], 1 + i % count);

		deletions_add(&d, a, tree_common_len(a, b), 1);
		deletions_add(&d, b, tree_common_len(a, b), rev);
		if (!is_covered(&d, b, rev))
			ck_abort_msg("'%.*s' is lost after '%.*s'", (int)b.len,
			    text[1], (int)a.len, text[0]);
		deletions_reset(&d, 0);
	}
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("quiet_keys");
	TCase *t = tcase_create("quiet_keys");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_set_timeout(t, 120);
	tcase_add_test(t, test_large_expiry_stays_for_its_watchers);
	tcase_add_loop_test(t, test_only_unchanged_keys_resume, 0, 2);
	tcase_add_loop_test(
	    t, test_later_changes_neither_prevent_nor_hide, 0, 2);
	tcase_add_test(t, test_version_that_a_snapshot_lacks_is_not_skipped);
	tcase_add_loop_test(
	    t, test_poll_resumes_and_gets_the_later_change, 0, 2);
	tcase_add_test(t, test_compaction_by_a_client_still_ends_a_watch);
	tcase_add_loop_test(t, test_no_watch_resumes_across_a_restore, 0, 2);
	tcase_add_loop_test(t, test_earlier_snapshot_proves_nothing, 0, 2);
	tcase_add_test(t, test_snapshot_has_no_deleted_name);
	tcase_add_loop_test(t, test_erasure_empties_the_summaries, 0, 2);
	tcase_add_loop_test(
	    t, test_constant_deletions_leave_other_prefixes_quiet, 0, 2);
	tcase_add_loop_test(
	    t, test_proof_reads_few_keys_of_a_large_prefix, 0, 2);
	tcase_add_test(t, test_invalid_summary_is_refused);
	tcase_add_loop_test(t, test_watches_against_all_changes, 0, 8);
	tcase_add_loop_test(t, test_merged_stems_cover_their_deletions, 0, 2);
	tcase_add_loop_test(
	    t, test_deletion_with_the_same_stem_marks_its_directories, 0, 2);
	suite_add_tcase(s, t);
	return run_suite(s);
}
