/*
 * test_level.c - the feature levels of the key-value store.
 *
 * At level 1 the store behaves as in the first release.  Other tests check the
 * changes of later levels.
 */
#include <check.h>
#include <errno.h>
#include <malloc.h>

#include "raftctl/lib/records/registry.h"
#include "raftctl/lib/wire/old_levels.h"
#include "raftd/fsm/kv/store/alarm_record.h"
#include "raftd/fsm/kv/store/level.h"
#include "raftd/fsm/kv/store/restored_cluster.h"
#include "raftd/fsm/kv/txn.h"
#include "raftd/fsm/stream/state/streamargs.h"
#include "raftd/fsm/stream/streammethods.h"
#include "tests/common/suite.h"
#include "tests/unit/keys/kvrun.h"
#include "tests/unit/keys/kvtext.h"

#define VALUE_MAX 1000u

static struct kvhelp h;

static void
setup(void)
{
	kvhelp_init(&h);
}

static void
teardown(void)
{
	ck_assert(kvstore_check(h.f));
	kvhelp_release(&h);
}

static enum wire_status
set_rules(uint64_t level, uint64_t value_max)
{
	return kvhelp_rules(&h, level, value_max);
}

static enum wire_status
apply(const char *method, const char *params)
{
	mp_buf_reset(&h.params);
	kvtext_pack(&h.params, params);
	return kvhelp_apply(&h, method);
}

/* ---- the level ----------------------------------------------------------- */

/* The programs of the first release computed these values with the same run. */
START_TEST(test_level_1_matches_the_first_release)
{
	static const struct {
		uint64_t digest, image, image_len;
	} want[] = {
	    {0xa19e18959116b444, 0xe697b8d0a668ce77, 18695},
	    {0xd83aeb68fbcbb730, 0xce28027d919a36b1, 26406},
	    {0x36ea617d65ef4031, 0xd65ab8ba59875958, 21248},
	};
	struct kvrun k;

	kvrun(&k, (uint64_t)_i + 1);
	ck_assert_uint_eq(kv_ops.digest(k.h.f).lo, want[_i].digest);
	ck_assert_uint_eq(k.image.lo, want[_i].image);
	ck_assert_uint_eq(k.image_len, want[_i].image_len);
	ck_assert(kvstore_check(k.h.f));
	kvhelp_release(&k.h);
}
END_TEST

START_TEST(test_the_level_rises_and_never_falls)
{
	struct fsm_digest before = kv_ops.digest(h.f), after;

	ck_assert_uint_eq(kv_ops.rules(h.f).level, 1);
	ck_assert_int_eq(set_rules(2, VALUE_MAX), WIRE_OK);
	ck_assert_uint_eq(kv_ops.rules(h.f).level, 2);
	ck_assert_uint_eq(kv_ops.rules(h.f).value_max, VALUE_MAX);
	after = kv_ops.digest(h.f);
	ck_assert(before.lo != after.lo);
	ck_assert_int_eq(set_rules(1, 7), WIRE_OK);
	ck_assert_uint_eq(kv_ops.rules(h.f).level, 2);
	ck_assert_uint_eq(kv_ops.rules(h.f).value_max, VALUE_MAX);
}
END_TEST

/* A server stops if an entry of a newer version requires an unknown level. */
START_TEST(test_unknown_level_is_a_fatal_error)
{
	struct fsm_command c = {.index = 1, .term = 1, .stamp = 1000};
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_str(&b, FSM_RULES);
	mp_put_array(&b, 2);
	mp_put_u64(&b, FSM_LEVEL_LAST + 1);
	mp_put_u64(&b, VALUE_MAX);
	ck_assert_int_eq(
	    fsm_run(&kv_ops, h.f, &c, mp_span(b.data, b.len), NULL, &h.err),
	    WIRE_BUG);
	ck_assert_ptr_nonnull(strstr(h.err.message, "feature level"));
	mp_buf_release(&b);
}
END_TEST

START_TEST(test_rules_of_the_first_level_are_ignored)
{
	ck_assert_int_eq(set_rules(1, VALUE_MAX), WIRE_OK);
	ck_assert_uint_eq(kv_ops.rules(h.f).value_max, WIRE_VALUE_LEN_MAX);
}
END_TEST

/* At level 3, only the start of a restored cluster has a time. */
START_TEST(test_rules_have_a_wall_clock_from_level_4_on)
{
	struct fsm_command c = {
	    .method = mp_span(FSM_RULES, strlen(FSM_RULES))};
	uint64_t wall_ms;

	kvtext_pack(&h.params, _i == 3 ? "[3,0,5000]" : "[4,0,5000]");
	c.params = mp_span(h.params.data, h.params.len);
	ck_assert_int_eq(fsm_read_clock(&c, &wall_ms), _i == 4);
}
END_TEST

/* ---- the flag streams_upgraded ------------------------------------------- */

START_TEST(test_only_a_new_cluster_gets_the_flag_by_a_rise)
{
	static const struct {
		uint32_t from, to;
		bool has_flag;
	} rises[] = {{1, 14, false}, {1, 15, true}, {1, FSM_LEVEL_FLOOR, true},
	    {1, FSM_LEVEL_LAST, true}, {2, FSM_LEVEL_FLOOR, false}};

	ck_assert_int_eq(set_rules(rises[_i].from, VALUE_MAX), WIRE_OK);
	ck_assert_int_eq(set_rules(rises[_i].to, VALUE_MAX), WIRE_OK);
	ck_assert_int_eq(
	    kv_ops.rules(h.f).streams_upgraded, rises[_i].has_flag);
	ck_assert_int_eq(set_rules(FSM_LEVEL_LAST, VALUE_MAX), WIRE_OK);
	ck_assert_int_eq(
	    kv_ops.rules(h.f).streams_upgraded, rises[_i].has_flag);
}
END_TEST

START_TEST(test_streams_upgrade_is_applied_but_not_offered)
{
	const struct fsm_method *m;
	struct fsm_digest before;

	ck_assert_int_eq(set_rules(14, VALUE_MAX), WIRE_OK);
	ck_assert_int_eq(set_rules(FSM_LEVEL_FLOOR, VALUE_MAX), WIRE_OK);
	before = kv_ops.digest(h.f);
	ck_assert_int_eq(apply("streams.upgrade", "[]"), WIRE_OK);
	ck_assert(kv_ops.rules(h.f).streams_upgraded);
	ck_assert_uint_ne(kv_ops.digest(h.f).lo, before.lo);
	for (size_t i = 0; (m = kv_ops.method(i)) != NULL; i++)
		ck_assert_str_ne(m->name, "streams.upgrade");
}
END_TEST

/* ---- alarms -------------------------------------------------------------- */

/* The first releases let clients write any key. */
START_TEST(test_key_of_an_alarm_counts_from_level_5_on)
{
	uint8_t text[ALARM_KEY_LEN];
	const struct mp_span key = alarm_make_key(1, text);

	ck_assert_int_eq(set_rules((uint64_t)_i, VALUE_MAX), WIRE_OK);
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 2);
	mp_put_bin(&h.params, key.p, key.len);
	mp_put_str(&h.params, "");
	ck_assert_int_eq(kvhelp_apply(&h, "put"), WIRE_OK);
	ck_assert_int_eq(
	    apply("put", "['k','v']"), _i == 4 ? WIRE_OK : WIRE_NOSPACE);
}
END_TEST

START_TEST(test_alarm_allows_new_users_from_level_8_on)
{
	ck_assert_int_eq(set_rules((uint64_t)_i, VALUE_MAX), WIRE_OK);
	ck_assert_int_eq(apply("alarm.activate", "[1]"), WIRE_OK);
	ck_assert_int_eq(apply("put", "['" REGISTRY_AUTH "','v']"),
	    _i == 7 ? WIRE_NOSPACE : WIRE_OK);
}
END_TEST

/* ---- names --------------------------------------------------------------- */

/*
 * Names that the last release knows, with the methods that accept them.  An
 * older server stops at an entry with an unknown name.  So a new name in a
 * command requires a new level, and is added here only when the floor has
 * reached that level.
 */
static const char released[] =
    "put delete incr append txn get list history.compact history.erase "
    "keys.hash keys.usage alarm.activate alarm.deactivate alarm.list "
    "clients.block watch.next lease.grant lease.renew lease.revoke lease.show "
    "lease.list lock unlock lock.list lock.wait job.take job.renew job.end "
    "job.retry job.queues txn.read session:c6f66733 seq:c6f66733 ack:c6f66733 "
    "since:c6f76773 if_absent:1 if_rev:13 if_value:1 if_changed:1 append:1 "
    "prev:43 from:80008 to:80008 after:21008008 limit:1089048 reverse:80008 "
    "sort:80008 min_mod_rev:80008 max_mod_rev:80008 min_create_rev:80008 "
    "max_create_rev:80008 rev:c keys_only:80008 count:80008 slice:8 "
    "read:3900980c "
    "max_stale:2000000c state:4 group:fff7ff7f progress:40 offset:40 "
    "prefix:40 state:40 stale:40 checkpoints:40 prev_optional:40 from:40 to:40 "
    "wait:110040 "
    "lease:16001 lease:100 ttl:522001 if_lock:20013 if_token:20013 slots:2000 "
    "shared:2000 queue:2000 holder:2000 host:2000 pid:2000 order:10000 "
    "changed:10000 claim:700000 id:600000 attempts:520000 delay:420000 "
    "drain:100000 status:400000 next:400000 override:500000 "
    "max_running:500000 final:400000 from_token:8000 depth:20000000 "
    "separator:20000000 key:27 value:21 op:20 rev:20 mod_rev:20 create_rev:20 "
    "version:20 exists:20 lock:20 token:20 lease:20 prefix:22 from:22 to:22 "
    "append:1 lease:1 ttl:1 keep_value:1 keep_lease:1 prev:3 prefix:8 put del "
    "get range txn group:ffffffff read:ffa81e00 max_stale:ffa81e00 "
    "session:1fd seq:1fd ack:1fd since:1fd partition:1 count:2 time:2 "
    "producer:2 epoch:2 seq:2 retention_ms:24 retention_bytes:24 bytes:400 "
    "wait:400 least:400 limit:1200 after:1200 term:2080 members:1000 "
    "retention_ms:8000 retention_bytes:8000 version:8004 cleanup:8004 "
    "lag_ms:8004 tombstone_ms:8004 lag_max_ms:8004 run:60000 count:20000 "
    "time:20000 pieces:40000 tombstones:40000 brief:400 owner:82 "
    "transaction:82 timeout_ms:82 commit:100000 term:200000 uncommitted:c00 "
    "pending:1000 wait:40000000 term:400100 generation:402180 topic_id:c01e "
    "restore:8017 at:3 time:1 aborted:2 compacted:2 hidden:200 exact:200 "
    "resume:2 topic_id:c00 from:800 brief:200 partitions:1000 fit:3 "
    "shared:400 append stream.append stream.create stream.delete stream.trim "
    "stream.keep stream.producer stream.commit stream.members stream.reset "
    "stream.forget stream.fence stream.configure stream.clean stream.rewrite "
    "stream.replace stream.end stream.overdue stream.held stream.producers "
    "stream.dirty stream.topics stream.read stream.find stream.changes "
    "stream.positions ";

static void
print_words(FILE *f, const char *(*word)(size_t, unsigned *, uint32_t *))
{
	unsigned methods;
	const char *name;
	uint32_t level;

	for (size_t i = 0; (name = word(i, &methods, &level)) != NULL; i++) {
		ck_assert(level == 0 ||
			  (level > FSM_LEVEL_FLOOR && level <= FSM_LEVEL_LAST));
		if (level == 0 && methods == 0)
			fprintf(f, "%s ", name);
		else if (level == 0)
			fprintf(f, "%s:%x ", name, methods);
	}
}

static const char *
method_word(size_t i, unsigned *methods, uint32_t *level)
{
	*methods = 0;
	return kv_method_name(i, level);
}

static const char *
stream_method_word(size_t i, unsigned *methods, uint32_t *level)
{
	const struct stream_row *m = streammethods_at(i);

	if (m == NULL)
		return NULL;
	*methods = 0;
	*level = m->syntax.level;
	return m->is.name;
}

/* Return an option, and omit the methods that released servers do not know. */
static const char *
option_word(size_t i, unsigned *methods, uint32_t *level)
{
	/* The position is the bit in `released`.  Bit 7 was never used. */
	static const enum kv_method known[] = {KV_PUT, KV_DELETE, KV_GET,
	    KV_LIST, KV_INCR, KV_TXN, KV_WATCH, KV_NO_METHOD, KV_LEASE_GRANT,
	    KV_LEASE_RENEW, KV_LEASE_REVOKE, KV_LEASE_SHOW, KV_LEASE_LIST,
	    KV_LOCK, KV_UNLOCK, KV_LOCK_LIST, KV_LOCK_WAIT, KV_APPEND,
	    KV_COMPACT, KV_RANGE, KV_JOB_TAKE, KV_JOB_RENEW, KV_JOB_END,
	    KV_JOB_RETRY, KV_JOB_QUEUES, KV_ALARM_ACTIVATE, KV_ALARM_DEACTIVATE,
	    KV_ALARM_LIST, KV_HASH, KV_USAGE, KV_ERASE, KV_BLOCK};
	const char *name = kvargs_option_name(i, level);

	*methods = 0;
	for (size_t k = 0; name != NULL && k < sizeof(known) / sizeof(known[0]);
	     k++)
		if (known[k] != KV_NO_METHOD &&
		    kvargs_option_is_for(i, known[k]))
			*methods |= 1u << k;
	return name;
}

START_TEST(test_new_names_require_a_new_level)
{
	char *text;
	size_t len;
	FILE *f = open_memstream(&text, &len);

	print_words(f, method_word);
	print_words(f, option_word);
	print_words(f, txn_word);
	print_words(f, streamargs_name);
	print_words(f, stream_method_word);
	fclose(f);
	ck_assert_str_eq(text, released);
	free(text);
}
END_TEST

/* ---- the saved state --------------------------------------------------- */

static int
image_write(void *ctx, const void *data, size_t len)
{
	mp_put_raw(ctx, data, len);
	return 0;
}

static int
image_read(void *ctx, void *data, size_t len)
{
	struct mp_span *s = ctx;

	if (len > s->len)
		return -ENODATA;
	memcpy(data, s->p, len);
	s->p += len;
	s->len -= len;
	return 0;
}

static int
load(struct fsm *f, const struct mp_buf *image)
{
	struct mp_span in = mp_span(image->data, image->len);
	int error = kv_ops.load(f, image_read, &in);

	return error < 0 ? error : in.len == 0 ? 0 : -EBADMSG;
}

/* Load the state that the run produced at this level, and save it again. */
START_TEST(test_saved_state_contains_the_level)
{
	struct mp_buf image, again;
	struct fsm *f = kv_ops.new(1);
	struct kvrun k;

	mp_buf_init(&image);
	mp_buf_init(&again);
	kvrun(&k, 1);
	for (uint32_t level = 1; level <= 2; level++) {
		level_enter(
		    k.h.f, (struct fsm_rules){.level = level,
			       .value_max = level == 1 ? WIRE_VALUE_LEN_MAX
						       : VALUE_MAX});
		ck_assert(kvstore_check(k.h.f));
		mp_buf_reset(&image);
		mp_buf_reset(&again);
		ck_assert_int_eq(kv_ops.save(k.h.f, image_write, &image), 0);
		ck_assert_mem_eq(
		    image.data, level == 1 ? "raftkv3\n" : "raftkv4\n", 8);
		kvstore_reset(f);
		ck_assert_int_eq(load(f, &image), 0);
		ck_assert_uint_eq(kv_ops.rules(f).level, level);
		ck_assert_int_eq(kv_ops.save(f, image_write, &again), 0);
		ck_assert_uint_eq(image.len, again.len);
		ck_assert_mem_eq(image.data, again.data, image.len);
	}
	image.data[12] = FSM_LEVEL_LAST + 1;
	kvstore_reset(f);
	ck_assert_int_eq(load(f, &image), -EPROTO);
	kv_ops.free(f);
	kvhelp_release(&k.h);
	mp_buf_release(&image);
	mp_buf_release(&again);
}
END_TEST

/* An empty store has neither leases nor locks, but their sections exist. */
START_TEST(test_empty_state_contains_the_level)
{
	struct fsm *f = kv_ops.new(1);
	struct mp_buf image;

	mp_buf_init(&image);
	ck_assert_int_eq(set_rules(2, VALUE_MAX), WIRE_OK);
	ck_assert_int_eq(kv_ops.save(h.f, image_write, &image), 0);
	ck_assert_int_eq(load(f, &image), 0);
	ck_assert_uint_eq(kv_ops.digest(f).lo, kv_ops.digest(h.f).lo);
	kv_ops.free(f);
	mp_buf_release(&image);
}
END_TEST

/* ---- the start of a restored cluster ------------------------------------- */

static enum wire_status
start_at(uint64_t start_ms)
{
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 3);
	mp_put_u64(&h.params, 2);
	mp_put_u64(&h.params, VALUE_MAX);
	mp_put_u64(&h.params, start_ms);
	return kvhelp_apply(&h, FSM_RULES);
}

static enum wire_status put(const char *key, const void *value, size_t len,
    const char *option, uint64_t number);

/*
 * If the same state is started at two different times, both must not use the
 * same revisions.  With _i set, the state is saved and loaded before the start,
 * as in a member that restarts.
 */
START_TEST(test_a_restored_state_waits_for_its_start)
{
	struct mp_buf image;
	uint64_t rev[2];

	mp_buf_init(&image);
	h.stamp = UINT64_C(1797740000000);
	ck_assert_int_eq(put("k", "v", 1, "ttl", 500), WIRE_OK);
	ck_assert_int_eq(kv_ops.save(h.f, image_write, &image), 0);
	for (int i = 0; i < 2; i++) {
		kvstore_reset(h.f);
		ck_assert_int_eq(load(h.f, &image), 0);
		restored_mark_unstarted(h.f);
		if (_i == 1) {
			struct mp_buf again;

			mp_buf_init(&again);
			ck_assert_int_eq(
			    kv_ops.save(h.f, image_write, &again), 0);
			kvstore_reset(h.f);
			ck_assert_int_eq(load(h.f, &again), 0);
			mp_buf_release(&again);
		}
		ck_assert(kv_ops.rules(h.f).unstarted);
		/*
		 * Before the start, neither commands nor time change the state.
		 */
		h.stamp += 1000;
		ck_assert_int_eq(put("new", "v", 1, NULL, 0), WIRE_BUSY);
		ck_assert_uint_eq(kv_ops.due(h.f), UINT64_MAX);
		ck_assert_uint_eq(h.f->keys, 1);
		ck_assert_uint_eq(kv_ops.rev(h.f), 1);
		ck_assert_int_eq(
		    start_at(UINT64_C(1797750000000) + (uint64_t)i), WIRE_OK);
		ck_assert(!kv_ops.rules(h.f).unstarted);
		rev[i] = kv_ops.rev(h.f);
		ck_assert_uint_eq(kv_ops.history->floor(h.f), rev[i]);
		/* A second start has no effect.  Expired keys are deleted after
		 * the start. */
		ck_assert_int_eq(start_at(UINT64_C(1797760000000)), WIRE_OK);
		ck_assert_uint_eq(kv_ops.rev(h.f), rev[i] + 1);
		ck_assert_uint_eq(h.f->keys, 0);
		ck_assert_int_eq(put("new", "v", 1, NULL, 0), WIRE_OK);
		ck_assert(kvstore_check(h.f));
	}
	ck_assert_uint_eq(rev[0], UINT64_C(1797750000000000));
	ck_assert_uint_eq(rev[1], rev[0] + 1000);
	mp_buf_release(&image);
}
END_TEST

/* raftsnap advances a state at the level of its backup, which is _i. */
START_TEST(test_jump_of_ids_depends_on_the_level)
{
	ck_assert_int_eq(set_rules((uint64_t)_i, VALUE_MAX), WIRE_OK);
	kvstore_advance(h.f, 100, 100);
	ck_assert_uint_eq(h.f->leases.last_id, _i < 2 ? 0 : 100);
	ck_assert_uint_eq(h.f->locks.last_order, _i < 4 ? 0 : 100);
}
END_TEST

/* ---- a recovered cluster ------------------------------------------------ */

static enum wire_status
recover_at(uint64_t now_ms)
{
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 4);
	mp_put_u64(&h.params, FSM_LEVEL_CLOCK);
	mp_put_u64(&h.params, 0);
	mp_put_u64(&h.params, now_ms);
	mp_put_bool(&h.params, true);
	return kvhelp_apply(&h, FSM_RULES);
}

/*
 * Clients may remember numbers that the donor of the data never had. _i is the
 * level before the recovery.
 */
START_TEST(test_recovery_issues_no_number_twice)
{
	const uint64_t now = UINT64_C(1797740000000);
	uint64_t rev, lease, lock, order, value_max;

	h.stamp = now;
	if (_i > 1)
		ck_assert_int_eq(set_rules((uint64_t)_i, VALUE_MAX), WIRE_OK);
	value_max = kv_ops.rules(h.f).value_max;
	ck_assert_int_eq(put("k", "v", 1, "ttl", 5000), WIRE_OK);
	ck_assert_int_eq(put("other", "v", 1, NULL, 0), WIRE_OK);
	for (int i = 0; i < 3; i++) {
		/* The third recovery has a wrong clock. */
		const uint64_t at[] = {now + 1000, now + 2000, UINT64_MAX};

		rev = kv_ops.rev(h.f);
		lease = h.f->leases.last_id;
		lock = h.f->locks.changes;
		order = h.f->locks.last_order;
		ck_assert_int_eq(recover_at(at[i]), WIRE_OK);
		ck_assert_uint_ge(kv_ops.rev(h.f), rev + 1000000000);
		ck_assert_uint_ge(h.f->leases.last_id, lease + 1000000000);
		ck_assert_uint_ge(h.f->locks.changes, lock + 1000000000);
		ck_assert_uint_ge(h.f->locks.last_order, order + 1000000000);
		/* The store refuses a watch after a lost revision. */
		ck_assert_uint_eq(kv_ops.history->floor(h.f), kv_ops.rev(h.f));
		ck_assert_uint_eq(h.f->history.changes.count, 0);
		ck_assert_uint_eq(h.f->keys, 2);
		ck_assert(kvstore_check(h.f));
	}
	ck_assert_uint_eq(kv_ops.rules(h.f).level, 4);
	ck_assert_uint_eq(kv_ops.rules(h.f).value_max, value_max);
	ck_assert_int_eq(put("new", "v", 1, NULL, 0), WIRE_OK);
}
END_TEST

/* ---- transactions ------------------------------------------------------ */

static void
put_key(const char *name, uint32_t pairs, const char *key)
{
	mp_put_map(&h.params, 1);
	mp_put_str(&h.params, name);
	mp_put_map(&h.params, pairs);
	mp_put_kv_str(&h.params, "key", key);
}

/*
 * Begin a transaction {then: [...]}. The caller appends this number of
 * operations.
 */
static void
begin_txn(uint32_t operations)
{
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 1);
	mp_put_map(&h.params, 1);
	mp_put_str(&h.params, "then");
	mp_put_array(&h.params, operations);
}

static enum wire_status
put(const char *key, const void *value, size_t len, const char *option,
    uint64_t number)
{
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 3);
	mp_put_str(&h.params, key);
	mp_put_bin(&h.params, value, len);
	mp_put_map(&h.params, option != NULL);
	if (option != NULL && number == 0)
		mp_put_kv_bool(&h.params, option, true);
	else if (option != NULL)
		mp_put_kv_u64(&h.params, option, number);
	return kvhelp_apply(&h, "put");
}

/*
 * Delete old, and put new with the lease of old.  At level 1 the lease ends in
 * between, so that new never expires.
 */
START_TEST(test_a_renamed_key_keeps_its_time_to_live)
{
	bool second = _i == 2;

	ck_assert_int_eq(set_rules((uint64_t)_i, VALUE_MAX), WIRE_OK);
	ck_assert_int_eq(put("old", "v", 1, "ttl", 500), WIRE_OK);
	begin_txn(2);
	put_key("del", 1, "old");
	put_key("put", 3, "new");
	mp_put_kv_str(&h.params, "value", "v");
	mp_put_kv_u64(&h.params, "lease", 1);
	ck_assert_int_eq(kvhelp_apply(&h, "txn"), WIRE_OK);
	ck_assert(kvstore_check(h.f));
	ck_assert_uint_eq(h.f->leases.count, second);
	h.stamp += 501;
	ck_assert_int_eq(kv_ops.advance(h.f, ++h.index, h.stamp), WIRE_OK);
	ck_assert_uint_eq(h.f->keys, !second);
}
END_TEST

static void
put_with_ttl(void)
{
	begin_txn(1);
	put_key("put", 3, "k");
	mp_put_kv_str(&h.params, "value", "v");
	mp_put_kv_u64(&h.params, "ttl", 500);
}

START_TEST(test_txn_puts_a_key_with_a_ttl)
{
	ck_assert_int_eq(set_rules(2, VALUE_MAX), WIRE_OK);
	put_with_ttl();
	ck_assert_int_eq(kvhelp_apply(&h, "txn"), WIRE_OK);
	ck_assert_uint_eq(h.f->leases.count, 1);
	h.stamp += 501;
	ck_assert_int_eq(kv_ops.advance(h.f, ++h.index, h.stamp), WIRE_OK);
	ck_assert_uint_eq(h.f->keys, 0);
}
END_TEST

static enum wire_status
append_in_txn(const char *value, size_t len)
{
	begin_txn(1);
	put_key("put", 3, "k");
	mp_put_kv_bin(&h.params, "value", value, len);
	mp_put_kv_bool(&h.params, "append", true);
	return kvhelp_apply(&h, "txn");
}

START_TEST(test_append_respects_value_max)
{
	static const char bytes[VALUE_MAX + 1];

	ck_assert_int_eq(put("k", bytes, VALUE_MAX, "append", 0), WIRE_OK);
	ck_assert_int_eq(append_in_txn(bytes, 1), WIRE_OK);
	ck_assert_int_eq(set_rules(2, VALUE_MAX), WIRE_OK);
	ck_assert_int_eq(put("k", bytes, 1, "append", 0), WIRE_TOO_LARGE);
	ck_assert_int_eq(append_in_txn(bytes, 1), WIRE_TOO_LARGE);
	ck_assert_int_eq(put("k", bytes, VALUE_MAX - 1, NULL, 0), WIRE_OK);
	ck_assert_int_eq(put("k", bytes, 1, "append", 0), WIRE_OK);
	ck_assert_int_eq(put("k", bytes, 1, "append", 0), WIRE_TOO_LARGE);
}
END_TEST

/* ---- memory limit of an entry -------------------------------------------- */

static size_t
allocated_bytes(void)
{
	struct mallinfo2 m = mallinfo2();

	return m.uordblks + m.hblkhd;
}

/* Put k with a time to live and the option if_changed.  Return the revision. */
static uint64_t
put_if_changed(const char *value, uint64_t ttl)
{
	struct mp_cur c;
	struct mp_map m;
	uint64_t rev = 0;

	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 3);
	mp_put_str(&h.params, "k");
	mp_put_str(&h.params, value);
	mp_put_map(&h.params, 2);
	mp_put_kv_u64(&h.params, "ttl", ttl);
	mp_put_kv_bool(&h.params, "if_changed", true);
	ck_assert_int_eq(kvhelp_apply(&h, "put"), WIRE_OK);
	c = mp_cur(h.reply.data, h.reply.len);
	ck_assert_int_eq(mp_read_mapping(&c, &m), 0);
	ck_assert_int_eq(mp_get_u64(&m, "rev", &rev), 0);
	return rev;
}

START_TEST(test_renewing_a_ttl_uses_no_revision)
{
	struct fsm_digest before;

	ck_assert_uint_eq(put_if_changed("1", 500), 1);
	ck_assert_uint_eq(put_if_changed("1", 500), 2);
	ck_assert_int_eq(set_rules(2, VALUE_MAX), WIRE_OK);
	h.stamp += 400;
	before = kv_ops.digest(h.f);
	ck_assert_uint_eq(put_if_changed("1", 500), 2);
	ck_assert(before.lo != kv_ops.digest(h.f).lo);
	h.stamp += 400; /* the first time to live is over */
	ck_assert_uint_eq(put_if_changed("1", 500), 2);
	ck_assert_uint_eq(put_if_changed("1", 600), 3);
	ck_assert_uint_eq(put_if_changed("2", 600), 4);
	ck_assert_uint_eq(h.f->leases.count, 1);
	h.stamp += 601;
	/* The key has expired, and is created again. */
	ck_assert_uint_eq(put_if_changed("2", 600), 6);
}
END_TEST

/*
 * If no client waits for the answer, a small command must not use more memory
 * than the largest value.  An answer has a limit, too.
 */
START_TEST(test_a_small_entry_takes_little_memory)
{
	enum { LEN = 1 << 20 };
	struct fsm_command c = {.term = 1, .stamp = 1000};
	char *big = calloc(1, LEN);
	size_t before;

	ck_assert_ptr_nonnull(big);
	ck_assert_int_eq(put("big", big, LEN, NULL, 0), WIRE_OK);
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 2);
	mp_put_map(&h.params, 1);
	mp_put_str(&h.params, "then");
	mp_put_array(&h.params, TXN_OPS_MAX);
	for (int i = 0; i < TXN_OPS_MAX; i++) {
		bool range = i % 4 != 0;

		mp_put_map(&h.params, 1);
		mp_put_str(&h.params, range ? "range" : "get");
		mp_put_map(&h.params, 1);
		mp_put_kv_str(
		    &h.params, range ? "prefix" : "key", range ? "b" : "big");
	}
	mp_put_map(&h.params, _i == 0 ? 0 : 2);
	if (_i == 1) {
		mp_put_kv_str(&h.params, "session", "s");
		mp_put_kv_u64(&h.params, "seq", 1);
	}
	c.method = mp_span("txn", 3);
	c.params = mp_span(h.params.data, h.params.len);
	before = allocated_bytes();
	c.index = ++h.index;
	ck_assert_int_eq(kv_ops.apply(h.f, &c, NULL, NULL), WIRE_OK);
	ck_assert_uint_le(allocated_bytes(), before + 3 * (size_t)LEN);
	mp_buf_reset(&h.reply);
	c.index = ++h.index;
	c.params = mp_span(h.params.data, h.params.len);
	if (_i == 0)
		ck_assert_int_eq(
		    kv_ops.apply(h.f, &c, &h.reply, NULL), WIRE_OK);
	ck_assert_uint_le(h.reply.len,
	    (TXN_OPS_MAX / 4 + 1) * (size_t)LEN + TXN_RANGE_BYTES_MAX);
	free(big);
}
END_TEST

/*
 * A transaction may copy 64 values of 1 MiB in total for its reads and appends.
 * At level 1 the values to which it appends did not count.
 */
START_TEST(test_txn_limits_the_bytes_that_it_copies)
{
	enum { LEN = 1 << 20, COUNT = WIRE_VALUE_LEN_MAX / LEN };
	char *big = calloc(1, LEN), key[16];
	enum wire_status st;
	uint64_t rev;

	ck_assert_ptr_nonnull(big);
	ck_assert_int_eq(put("one", big, 1, NULL, 0), WIRE_OK);
	for (int i = 0; i < COUNT; i++) {
		(void)snprintf(key, sizeof(key), "k%d", i);
		ck_assert_int_eq(put(key, big, LEN, NULL, 0), WIRE_OK);
	}
	free(big);
	if (_i / 2 == 1)
		ck_assert_int_eq(set_rules(2, WIRE_VALUE_LEN_MAX), WIRE_OK);
	rev = kv_ops.rev(h.f);
	begin_txn(COUNT + (uint32_t)(_i % 2));
	for (int i = 0; i < COUNT; i++) {
		(void)snprintf(key, sizeof(key), "k%d", i);
		put_key("put", 3, key);
		mp_put_kv_str(&h.params, "value", "");
		mp_put_kv_bool(&h.params, "append", true);
	}
	if (_i % 2 == 1)
		put_key("get", 1, "one");
	st = kvhelp_apply(&h, "txn");
	ck_assert_int_eq(st, _i == 3 ? WIRE_TOO_LARGE : WIRE_OK);
	ck_assert_uint_eq(kv_ops.rev(h.f), rev + (_i != 3));
}
END_TEST

/* The same limit applies to all commands of the run. */
START_TEST(test_no_command_of_a_long_run_uses_much_memory)
{
	struct kvrun k;
	size_t before, most = 0;

	memset(&k, 0, sizeof(k));
	kvhelp_init(&k.h);
	k.random = 99;
	for (int i = 0; i < KVRUN_STEPS / 4; i++) {
		before = allocated_bytes();
		kvrun_step(&k);
		if (allocated_bytes() > before + most)
			most = allocated_bytes() - before;
	}
	/* Sometimes a table doubles its size; values have 2 KiB and grow. */
	ck_assert_uint_le(most, 512 << 10);
	kvhelp_release(&k.h);
}
END_TEST

/* ---- sessions ---------------------------------------------------------- */

/*
 * Put a key into a lease: BUSY if the lease is full, an error if it does not
 * exist.
 */
static enum wire_status
put_in_session(uint64_t lease, uint64_t seq)
{
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 3);
	mp_put_str(&h.params, "k");
	mp_put_str(&h.params, "v");
	mp_put_map(&h.params, 3);
	mp_put_kv_u64(&h.params, "lease", lease);
	mp_put_kv_str(&h.params, "session", "s");
	mp_put_kv_u64(&h.params, "seq", seq);
	return kvhelp_apply(&h, "put");
}

static void
fill_lease(void)
{
	char key[16];

	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 1);
	mp_put_u64(&h.params, 100000);
	ck_assert_int_eq(kvhelp_apply(&h, "lease.grant"), WIRE_OK);
	for (unsigned i = 0; i < LEASE_KEYS_MAX; i++) {
		(void)snprintf(key, sizeof(key), "f%u", i);
		ck_assert_int_eq(put(key, "", 0, "lease", 1), WIRE_OK);
	}
}

static void delete (const char *key)
{
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 1);
	mp_put_str(&h.params, key);
	ck_assert_int_eq(kvhelp_apply(&h, "delete"), WIRE_OK);
}

START_TEST(test_busy_error_is_not_stored_in_the_session)
{
	fill_lease();
	ck_assert_int_eq(put_in_session(1, 1), WIRE_BUSY);
	delete ("f1");
	/* The session repeats the result. */
	ck_assert_int_eq(put_in_session(1, 1), WIRE_BUSY);
	ck_assert_int_eq(set_rules(2, VALUE_MAX), WIRE_OK);
	ck_assert_int_eq(put_in_session(1, 1), WIRE_OK);
	delete ("k");
	ck_assert_int_eq(put("f1", "", 0, "lease", 1), WIRE_OK);
	ck_assert_int_eq(put_in_session(1, 2), WIRE_BUSY);
	ck_assert_uint_eq(RB_ROOT(&h.f->sessions.tree)->outcome_count, 1);
	delete ("f1");
	ck_assert_int_eq(put_in_session(1, 2), WIRE_OK);
}
END_TEST

#define RETRIED "{'session':'s','seq':1}]"

START_TEST(test_repeated_error_keeps_its_reason)
{
	static const struct {
		const char *method, *params;
		enum wire_reason reason;
	} cases[] = {
	    {"history.compact", "[9," RETRIED, WIRE_REASON_FUTURE},
	    {"history.compact", "[0," RETRIED, WIRE_REASON_UNCOMPACTED},
	    {"txn",
		"[{'then':[{'del':{'key':'k'}},"
		"{'txn':{'then':[{'put':{'key':'k','value':''}}]}}]}," RETRIED,
		WIRE_REASON_TWICE},
	    {"lease.renew", "[7," RETRIED, WIRE_REASON_NONE},
	};

	ck_assert_int_eq(set_rules(FSM_LEVEL_LAST, VALUE_MAX), WIRE_OK);
	for (int attempt = 0; attempt < 2; attempt++) {
		h.err = (struct wire_error){0};
		ck_assert_int_ne(
		    apply(cases[_i].method, cases[_i].params), WIRE_OK);
		ck_assert_int_eq(h.err.reason, cases[_i].reason);
		ck_assert_uint_eq(
		    RB_ROOT(&h.f->sessions.tree)->outcome_count, 1);
	}
}
END_TEST

/* Another release may use a different text, but must have the same digest. */
START_TEST(test_digest_ignores_the_text_of_errors)
{
	static const char text[] = "no such lease";
	struct fsm *f = kv_ops.new(1);
	struct mp_buf image;
	uint8_t *at;

	mp_buf_init(&image);
	ck_assert_int_eq(set_rules((uint64_t)_i, VALUE_MAX), WIRE_OK);
	ck_assert_int_eq(put_in_session(77, 1), WIRE_ABSENT);
	ck_assert_int_eq(kv_ops.save(h.f, image_write, &image), 0);
	at = memmem(image.data, image.len, text, strlen(text));
	ck_assert_ptr_nonnull(at);
	at[0] = 'N';
	ck_assert_int_eq(load(f, &image), _i == 1 ? -EBADMSG : 0);
	if (_i == 2) {
		ck_assert_uint_eq(kv_ops.digest(f).lo, kv_ops.digest(h.f).lo);
		ck_assert(kvstore_check(f));
	}
	kv_ops.free(f);
	mp_buf_release(&image);
}
END_TEST

/*
 * Put a value in a permanent session, with results of about 1 KiB that are
 * never acknowledged.
 */
static enum wire_status
put_and_store_result(const char *value, unsigned session, uint64_t seq)
{
	char name[16];

	(void)snprintf(name, sizeof(name), "%u", session);
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 3);
	mp_put_str(&h.params, "k");
	mp_put_str(&h.params, value);
	mp_put_map(&h.params, 3);
	mp_put_kv_bool(&h.params, "prev", true);
	mp_put_kv_str(&h.params, "session", name);
	mp_put_kv_u64(&h.params, "seq", seq);
	return kvhelp_apply(&h, "put");
}

START_TEST(test_stored_results_are_limited_in_bytes)
{
	enum { SESSIONS = 80, MORE = 20 };
	enum wire_status st = WIRE_OK;
	char value[800];

	memset(value, 'v', sizeof(value) - 1);
	value[sizeof(value) - 1] = '\0';
	ck_assert_int_eq(set_rules((uint64_t)_i, VALUE_MAX), WIRE_OK);
	for (unsigned s = 0; s < SESSIONS; s++)
		ck_assert_int_eq(put_and_store_result(value, s, 1), WIRE_OK);
	for (uint64_t seq = 2; st == WIRE_OK && seq <= SESSION_OUTCOMES_MAX;
	     seq++)
		for (unsigned s = 0; st == WIRE_OK && s < SESSIONS; s++)
			st = put_and_store_result(value, s, seq);
	if (_i == 1) {
		ck_assert_int_eq(st, WIRE_OK);
		return;
	}
	ck_assert_int_eq(st, WIRE_BUSY);
	ck_assert_uint_le(
	    h.f->sessions.bytes[SESSION_WITHOUT_TEXT][SESSION_LASTING],
	    SESSION_BYTES_MAX + 4096);
	/* Stored results are still returned. */
	ck_assert_int_eq(put_and_store_result(value, 0, 1), WIRE_OK);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("level");
	TCase *tc = tcase_create("level");

	tcase_set_timeout(tc, 60);
	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_add_loop_test(tc, test_level_1_matches_the_first_release, 0, 3);
	tcase_add_test(tc, test_the_level_rises_and_never_falls);
	tcase_add_test(tc, test_unknown_level_is_a_fatal_error);
	tcase_add_test(tc, test_rules_of_the_first_level_are_ignored);
	tcase_add_loop_test(
	    tc, test_rules_have_a_wall_clock_from_level_4_on, 3, 5);
	tcase_add_loop_test(
	    tc, test_only_a_new_cluster_gets_the_flag_by_a_rise, 0, 5);
	tcase_add_test(tc, test_streams_upgrade_is_applied_but_not_offered);
	tcase_add_loop_test(
	    tc, test_key_of_an_alarm_counts_from_level_5_on, 4, 6);
	tcase_add_loop_test(
	    tc, test_alarm_allows_new_users_from_level_8_on, 7, 9);
	tcase_add_test(tc, test_new_names_require_a_new_level);
	tcase_add_test(tc, test_saved_state_contains_the_level);
	tcase_add_test(tc, test_empty_state_contains_the_level);
	tcase_add_loop_test(
	    tc, test_a_restored_state_waits_for_its_start, 0, 2);
	tcase_add_loop_test(tc, test_jump_of_ids_depends_on_the_level, 1, 5);
	tcase_add_loop_test(tc, test_recovery_issues_no_number_twice, 1, 5);
	tcase_add_loop_test(
	    tc, test_a_renamed_key_keeps_its_time_to_live, 1, 3);
	tcase_add_test(tc, test_txn_puts_a_key_with_a_ttl);
	tcase_add_test(tc, test_append_respects_value_max);
	tcase_add_test(tc, test_renewing_a_ttl_uses_no_revision);
	tcase_add_loop_test(tc, test_a_small_entry_takes_little_memory, 0, 2);
	tcase_add_loop_test(tc, test_txn_limits_the_bytes_that_it_copies, 0, 4);
	tcase_add_test(tc, test_no_command_of_a_long_run_uses_much_memory);
	tcase_add_test(tc, test_busy_error_is_not_stored_in_the_session);
	tcase_add_loop_test(tc, test_repeated_error_keeps_its_reason, 0, 4);
	tcase_add_loop_test(tc, test_digest_ignores_the_text_of_errors, 1, 3);
	tcase_add_loop_test(tc, test_stored_results_are_limited_in_bytes, 1, 3);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
