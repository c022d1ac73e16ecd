/*
 * test_topic_settings.c - a topic keeps its settings as they were given.
 */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/lib/kafka/topic_settings.h"
#include "tests/common/suite.h"

static struct settings_cluster cluster;
static struct settings_draft draft;

static void
setup(void)
{
	cluster = (struct settings_cluster){.replicas = 3};
	settings_begin(&draft, NULL);
}

static struct mp_span
span_of(const char *s)
{
	return mp_span(s, s != NULL ? strlen(s) : 0);
}

static bool
apply(int operation, const char *name, const char *value)
{
	return settings_apply(cluster, &draft, operation, span_of(name),
		   span_of(value)) == NULL;
}

/* Return the record of the draft, with three partitions in groups 7 and 8. */
static const char *
record(void)
{
	static const uint32_t group[] = {7, 8};
	static char text[2 * TOPIC_GIVEN_MAX];
	struct mp_buf b;

	mp_buf_init(&b);
	partition_record_begin(&b, &draft.settings);
	partition_record_add(&b, 3, group, 2);
	(void)snprintf(text, sizeof(text), "%.*s", (int)b.len, b.data);
	mp_buf_release(&b);
	return text;
}

/* Return a value from the record, or "unset". */
static const char *
stored(const char *name)
{
	static char value[TOPIC_GIVEN_MAX];
	struct partition_record layout;
	bool is_set;

	ck_assert_int_eq(partition_record_read(span_of(record()), &layout), 0);
	ck_assert(settings_equal(&layout.settings, &draft.settings));
	is_set = settings_describe(
	    &layout.settings, known_setting_find(span_of(name)), value);
	partition_record_release(&layout);
	return is_set ? value : "unset";
}

static const struct {
	const char *name, *given, *stored; /* stored is NULL if invalid */
} values[] = {
    {"retention.ms", "0", "0"},
    {"retention.ms", "604800000", "604800000"},
    {"retention.ms", " +05 ", "5"},
    {"retention.ms", "-2", NULL},
    {"retention.ms", "9223372036854775808", NULL},
    {"retention.ms", "", NULL},
    {"retention.ms", NULL, NULL},
    {"retention.bytes", "-7", "-7"},
    {"cleanup.policy", "delete", "delete"},
    {"cleanup.policy", "delete, compact", "delete,compact"},
    {"cleanup.policy", "", ""},
    {"compression.type", "lz4", "lz4"},
    {"compression.type", "bogus", NULL},
    {"compression.gzip.level", "-1", "-1"},
    {"compression.gzip.level", "0", NULL},
    {"compression.lz4.level", "17", "17"},
    {"compression.lz4.level", "18", NULL},
    {"segment.bytes", "abc", NULL},
    {"segment.bytes", "2147483648", NULL},
    {"min.insync.replicas", "2", "2"},
    {"min.insync.replicas", "3", NULL},
    {"min.insync.replicas", "-1", NULL},
    {"min.cleanable.dirty.ratio", "0.05", "0.05"},
    {"min.cleanable.dirty.ratio", "1.5", NULL},
    {"min.cleanable.dirty.ratio", "nan", NULL},
    {"preallocate", "TRUE", "true"},
    {"preallocate", "1", NULL},
    {"message.format.version", "3.0-IV1", "3.0-IV1"},
    {"message.format.version", "3;", NULL},
    {"leader.replication.throttled.replicas", "0:1, 12:3", "0:1,12:3"},
    {"leader.replication.throttled.replicas", "", ""},
    {"leader.replication.throttled.replicas", "*,0:1", NULL},
    {"max.compaction.lag.ms", "0", NULL},
    {"message.timestamp.type", "logappendtime", NULL},
    {"message.timestamp.after.max.ms", "1000", "1000"},
    {"internal.segment.bytes", "100", "100"},
    {"no.such", "1", NULL},
};
#define VALUES ((int)(sizeof(values) / sizeof(values[0])))

START_TEST(test_value_is_stored_or_refused)
{
	const char *name = values[_i].name;

	settings_begin_new(&draft, 0);
	ck_assert_int_eq(apply(SETTING_SET, name, values[_i].given),
	    values[_i].stored != NULL);
	if (values[_i].stored == NULL)
		return;
	ck_assert_str_eq(stored(name), values[_i].stored);
	ck_assert(apply(SETTING_RESET, name, NULL));
	ck_assert_str_eq(stored(name), "unset");
	ck_assert_str_eq(record(), "604800000 00 3=7,8");
}
END_TEST

/* raftsnap load compares its record with the stored one as text. */
START_TEST(test_record_keeps_its_padding)
{
	ck_assert(apply(SETTING_SET, "max.message.bytes", "200"));
	ck_assert(apply(SETTING_SET, "retention.ms", "0"));
	ck_assert_str_eq(record(),
	    "1 0 given=max.message.bytes:_200;retention.ms:0;_ 3=7,8");
}
END_TEST

START_TEST(test_changes_keep_the_replication_factor)
{
	settings_begin(&draft, NULL);
	ck_assert_ptr_null(settings_set_factor(&draft, 2));
	ck_assert(apply(SETTING_SET, "segment.ms", "5"));
	ck_assert(apply(SETTING_RESET, "replication.factor", NULL));
	ck_assert(!apply(SETTING_SET, "replication.factor", "3"));
	ck_assert_str_eq(stored("segment.ms"), "5");
	ck_assert_uint_eq(settings_factor(&draft.settings), 2);
}
END_TEST

START_TEST(test_elements_are_added_and_removed)
{
	ck_assert(apply(SETTING_ADD, "cleanup.policy", "compact,delete"));
	ck_assert_str_eq(stored("cleanup.policy"), "delete,compact");
	ck_assert_uint_eq(draft.settings.cleanup, CLEANUP_BOTH);
	ck_assert(apply(SETTING_REMOVE, "cleanup.policy", "delete"));
	ck_assert_uint_eq(draft.settings.cleanup, CLEANUP_COMPACT);
	ck_assert(apply(SETTING_REMOVE, "cleanup.policy", "compact"));
	ck_assert_str_eq(stored("cleanup.policy"), "");
	ck_assert(!apply(SETTING_ADD, "retention.ms", "5"));
}
END_TEST

START_TEST(test_empty_policy_suspends_the_limits)
{
	const struct topic_settings *s = &draft.settings;

	ck_assert(apply(SETTING_SET, "retention.bytes", "9"));
	ck_assert(apply(SETTING_REMOVE, "cleanup.policy", "delete"));
	ck_assert_str_eq(stored("cleanup.policy"), "");
	ck_assert_str_eq(stored("retention.bytes"), "9");
	ck_assert_str_eq(stored("retention.ms"), "unset");
	ck_assert(apply(SETTING_SET, "retention.ms", "5"));
	ck_assert_str_eq(stored("retention.ms"), "5");
	ck_assert(apply(SETTING_RESET, "retention.ms", NULL));
	ck_assert_uint_eq(s->retention_ms, 0);
	ck_assert_uint_eq(s->retention_bytes, 0);
	ck_assert(apply(_i, "cleanup.policy", "delete"));
	ck_assert_uint_eq(s->retention_ms, 7 * TOPIC_DAY_MS);
	ck_assert_uint_eq(s->retention_bytes, 9);
}
END_TEST

START_TEST(test_stream_group_gets_the_largest_lag)
{
	uint64_t ms = 0;
	struct mp_buf b;
	struct mp_map m;
	struct mp_cur c;

	ck_assert(apply(SETTING_SET, "cleanup.policy", "compact"));
	ck_assert(apply(SETTING_SET, "max.compaction.lag.ms", "70"));
	mp_buf_init(&b);
	settings_put_options(&b, &draft.settings, 5, 6);
	c = mp_cur(b.data, b.len);
	ck_assert_int_eq(mp_read_mapping(&c, &m), 0);
	ck_assert(mp_done(&c));
	ck_assert_int_eq(mp_get_u64(&m, "lag_max_ms", &ms), 0);
	ck_assert_uint_eq(ms, 70);
	mp_buf_release(&b);
}
END_TEST

START_TEST(test_long_settings_are_refused)
{
	char list[TOPIC_GIVEN_MAX / 2 + 4] = "";

	for (size_t i = 0; i < TOPIC_GIVEN_MAX / 2; i += 4)
		memcpy(list + i, "1:2,", 4);
	ck_assert(
	    apply(SETTING_SET, "leader.replication.throttled.replicas", list));
	ck_assert(!apply(
	    SETTING_SET, "follower.replication.throttled.replicas", list));
}
END_TEST

START_TEST(test_time_limit_applies)
{
	ck_assert(apply(SETTING_SET, "message.timestamp.after.max.ms", "5"));
	ck_assert_uint_eq(settings_future_ms_max(&draft.settings), 5);
}
END_TEST

/* Change a default, or remove it if `value` is NULL.  Then update the draft. */
static void
change_default(const char *name, const char *value)
{
	static struct settings_draft defaults;

	if (cluster.defaults == NULL)
		settings_begin(&defaults, NULL);
	cluster.defaults = &defaults.settings;
	ck_assert_ptr_null(settings_apply_default(cluster, &defaults,
	    value != NULL ? SETTING_SET : SETTING_RESET, span_of(name),
	    span_of(value)));
	ck_assert_ptr_null(settings_finish(cluster, &draft));
}

START_TEST(test_topic_follows_the_defaults)
{
	settings_begin_new(&draft, 0);
	change_default("log.retention.ms", "70");
	change_default("log.retention.bytes", "9");
	change_default("log.cleanup.policy", "");
	ck_assert_uint_eq(draft.settings.retention_ms, 0);
	change_default("log.retention.ms", "80");
	change_default("log.cleanup.policy", "compact,delete");
	ck_assert_uint_eq(draft.settings.retention_ms, 80);
	ck_assert_uint_eq(draft.settings.retention_bytes, 9);
	change_default("log.cleanup.policy", NULL);
	change_default("log.retention.ms", NULL);
	change_default("log.retention.bytes", NULL);
	ck_assert_str_eq(record(), "604800000 00 3=7,8");
}
END_TEST

START_TEST(test_own_values_do_not_follow_the_defaults)
{
	settings_begin_new(&draft, 0);
	change_default("log.retention.ms", "70");
	ck_assert(apply(SETTING_SET, "retention.ms", "70"));
	ck_assert(apply(SETTING_SET, "retention.bytes", "-1"));
	ck_assert(apply(SETTING_SET, "max.compaction.lag.ms", "5"));
	change_default("log.retention.ms", "1");
	change_default("log.retention.bytes", "1");
	change_default("log.cleaner.min.compaction.lag.ms", "6");
	ck_assert_uint_eq(draft.settings.retention_ms, 70);
	ck_assert_uint_eq(draft.settings.retention_bytes, 0);
	ck_assert_uint_eq(draft.settings.lag_ms, 0);
}
END_TEST

static void
begin_stored(const char *text)
{
	struct partition_record layout;

	ck_assert_int_eq(partition_record_read(span_of(text), &layout), 0);
	settings_begin(&draft, &layout.settings);
	partition_record_release(&layout);
}

#define WEEK "604800000"
#define PLAIN WEEK " 0 1=2" /* a stream with --keep 7d, or a Kafka topic */
#define FACTOR " given=replication.factor:3; 1=2"
#define COPY(name) " given=inherited:" name "; 1=2"

/* A record, two successive values of a default, and the topic's last value. */
static const struct {
	const char *record, *name, *first, *second, *value;
	bool is_inherited;
} doubts[] = {
    {WEEK " 00 1=2", "retention.ms", "-1", "1", "1", true},
    {WEEK " 09 1=2", "retention.bytes", "-1", "1", "9", false},
    {PLAIN, "retention.ms", "1", "0", WEEK, false},
    {WEEK " 0" FACTOR, "retention.ms", "1", "1", WEEK, false},
    {PLAIN, "retention.ms", "1", "-1", "-1", true},
    {PLAIN, "retention.ms", "-1", "1", WEEK, false},
    {PLAIN, "retention.ms", "-1", WEEK "0", WEEK "0", true},
    {PLAIN, "retention.ms", "1", NULL, "unset", false},
    {"70 0" COPY("retention.ms"), "retention.ms", "70", "70", "70", true},
    {"70 0" COPY("retention.ms"), "retention.ms", "80", "1", "80", false},
    {"0 0" COPY("retention.ms"), "retention.ms", "-1", "1", WEEK, false},
    {PLAIN, "retention.bytes", "9", "9", "-1", false},
    {"0 9" COPY("retention.bytes"), "retention.bytes", "1", "10", "10", true},
    {PLAIN, "delete.retention.ms", "1", "1", "86400000", false},
    {PLAIN, "min.compaction.lag.ms", "9", "1", "1", true},
    {PLAIN, "max.message.bytes", "900", "500", "500", true},
    {PLAIN, "cleanup.policy", "compact", "compact", "", false},
    {PLAIN, "cleanup.policy", "compact", "compact,delete", "delete", false},
    {PLAIN, "cleanup.policy", "compact", "", "", true},
    {PLAIN, "cleanup.policy", "compact", NULL, "unset", false},
    {"70 0 1=2", "cleanup.policy", "compact", "", "delete", false},
    {"70 0" FACTOR, "cleanup.policy", "compact", "compact", "", false},
    {"70 0 policy=1,5,6" COPY("cleanup.policy"), "cleanup.policy", "compact",
	"compact", "compact", true},
};

START_TEST(test_setting_in_doubt_keeps_what_either_reading_keeps)
{
	const struct known_setting *k =
	    known_setting_find(span_of(doubts[_i].name));

	begin_stored(doubts[_i].record);
	change_default(k->default_name, doubts[_i].first);
	begin_stored(record());
	change_default(k->default_name, doubts[_i].second);
	ck_assert_str_eq(stored(k->name), doubts[_i].value);
	ck_assert_int_eq(
	    settings_is_inherited(&draft.settings, k), doubts[_i].is_inherited);
}
END_TEST

START_TEST(test_reset_ends_the_doubt_about_one_setting)
{
	begin_stored(PLAIN);
	change_default("log.retention.ms", "1");
	ck_assert(apply(SETTING_RESET, "retention.ms", NULL));
	change_default("log.retention.ms", NULL);
	change_default("log.retention.ms", "1");
	change_default("log.retention.bytes", "1");
	ck_assert_uint_eq(draft.settings.retention_ms, 1);
	ck_assert_uint_eq(draft.settings.retention_bytes, 0);
}
END_TEST

START_TEST(test_held_value_can_become_the_own_value)
{
	begin_stored(PLAIN);
	change_default("log.retention.ms", "1");
	ck_assert(apply(SETTING_SET, "retention.ms", WEEK));
	change_default("log.retention.ms", "-1");
	ck_assert_str_eq(stored("retention.ms"), WEEK);
}
END_TEST

START_TEST(test_restored_topic_keeps_a_held_value)
{
	begin_stored(PLAIN);
	change_default("log.cleanup.policy", "compact");
	settings_stop_following(&draft);
	change_default("log.cleanup.policy", NULL);
	ck_assert_uint_eq(draft.settings.retention_ms, 0);
}
END_TEST

START_TEST(test_chosen_value_can_equal_the_usual_one)
{
	settings_begin_new(&draft, 0);
	ck_assert(apply(SETTING_SET, "retention.ms", "604800000"));
	change_default("log.retention.ms", "1");
	ck_assert_uint_eq(draft.settings.retention_ms, 604800000);
}
END_TEST

START_TEST(test_lowered_size_limit_is_remembered)
{
	struct settings_draft old;

	ck_assert(apply(SETTING_SET, "max.message.bytes", "9000000"));
	for (int i = 0; i < 2; i++) { /* AlterConfigs replaces all settings */
		settings_begin(&old, &draft.settings);
		settings_begin(&draft, NULL);
		ck_assert_ptr_null(
		    settings_finish_existing(cluster, &draft, &old.settings));
		ck_assert_uint_eq(
		    settings_stored_len_max(&draft.settings), 9000000);
	}
	ck_assert_uint_eq(settings_batch_len_max(&draft.settings), INT64_MAX);
}
END_TEST

/* An earlier raftsnap may have brought such a topic from another cluster. */
START_TEST(test_inherited_value_stays_in_a_cluster_without_defaults)
{
	settings_begin_new(&draft, 0);
	change_default("log.retention.ms", "-1");
	cluster.defaults = NULL;
	ck_assert_ptr_null(settings_finish(cluster, &draft));
	ck_assert_uint_eq(draft.settings.retention_ms, 0);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("topic_settings");
	TCase *t = tcase_create("topic_settings");

	tcase_add_checked_fixture(t, setup, NULL);
	tcase_add_loop_test(t, test_value_is_stored_or_refused, 0, VALUES);
	tcase_add_test(t, test_record_keeps_its_padding);
	tcase_add_test(t, test_changes_keep_the_replication_factor);
	tcase_add_test(t, test_elements_are_added_and_removed);
	tcase_add_loop_test(t, test_empty_policy_suspends_the_limits,
	    SETTING_SET, SETTING_ADD + 1);
	tcase_add_test(t, test_stream_group_gets_the_largest_lag);
	tcase_add_test(t, test_long_settings_are_refused);
	tcase_add_test(t, test_time_limit_applies);
	tcase_add_test(t, test_lowered_size_limit_is_remembered);
	tcase_add_test(t, test_topic_follows_the_defaults);
	tcase_add_test(t, test_own_values_do_not_follow_the_defaults);
	tcase_add_test(
	    t, test_inherited_value_stays_in_a_cluster_without_defaults);
	tcase_add_loop_test(t,
	    test_setting_in_doubt_keeps_what_either_reading_keeps, 0,
	    sizeof(doubts) / sizeof(doubts[0]));
	tcase_add_test(t, test_reset_ends_the_doubt_about_one_setting);
	tcase_add_test(t, test_held_value_can_become_the_own_value);
	tcase_add_test(t, test_restored_topic_keeps_a_held_value);
	tcase_add_test(t, test_chosen_value_can_equal_the_usual_one);
	suite_add_tcase(s, t);
	return run_suite(s);
}
