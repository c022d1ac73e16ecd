/*
 * test_fingerprints.c - check that the fingerprints in sessions never change,
 * and that they cover each operand and option of each command.
 *
 * Two different writes with one request ID look alike if the fingerprint omits
 * their difference.  The second one is then not applied, but reports success.
 */
#include "raftd/fsm/kv/args/kvargs.h"
#include "tests/common/suite.h"
#include "tests/unit/keys/kvhelp.h"
#include "tests/unit/keys/kvtext.h"

#define SESSION "'session':'s','seq':1"
#define SESSION_VALUES 2
#define COMMON "session seq ack since group "
#define FENCE "if_lock if_token "
#define TAKE "ttl attempts override max_running "

/*
 * A sample has all operands, and the options that the fingerprint covers.
 * `ignored` lists the other options, which the fingerprints of earlier releases
 * omit.  Do not add an option to that list if it changes what a write stores.
 *
 * The expected fingerprints must never change.  They come from version 1.15,
 * except for the commands that this version lacks.
 */
static const struct sample {
	const char *method, *operands, *options, *ignored;
	uint64_t fingerprint;
} samples[] = {
    {"put", "`k`,`v`,", "'append':t,",
	FENCE "if_absent if_rev if_value if_changed prev lease ttl ",
	0x19a80fadb6e19455},
    {"delete", "[`k`,`l`],", "", FENCE "if_rev if_seq prev ",
	0x3e71bd2f520dc4db},
    {"delete", "`k`,", "", "", 0xffd857af12776a0a},
    {"incr", "`k`,2,", "", FENCE "if_rev ", 0x06fc0ce6bb62522a},
    {"append", "`t`,[`v`,`w`],", "", FENCE "if_seq ttl attempts delay ",
	0x532e84daec1ff290},
    {"txn", "{'then':[{'put':{'key':`k`,'value':`v`}}]},", "", "if_seq ",
	0xee94ed9b0a4791a9},
    {"history.compact", "2,", "", "", 0xbb386cb722404c90},
    {"history.erase", "", "", "", 0xc7daf0db6cb3df78},
    {"alarm.activate", "2,", "", "", 0xb78c200c1718645b},
    {"alarm.deactivate", "2,", "", "", 0xfd3e5e65be42f449},
    {"clients.block", "`cn:a`,2,", "", "", 0xa22e500602449b20},
    {"access.set", "`r`,", "", "if_rev ", 0x1e662491b91d72b5},
    {"streams.upgrade", "", "", "", 0xc600c2bc4ff1a7c4},
    {"lease.grant", "2,", "'lease':4,", "", 0xcc774de8ba97d042},
    {"lease.renew", "2,", "", "", 0x7a35a204bf7b9d68},
    {"lease.revoke", "2,", "", "", 0x2714dfb1e56d69c5},
    {"lock", "`k`,", "'ttl':2,'slots':4,'holder':`h`,'pid':6,", "host ",
	0xc663a202d30a3593},
    {"lock", "`k`,", "'lease':2,'shared':t,'queue':f,", "", 0xd6e2863e112a7f89},
    {"unlock", "`k`,", "'lease':2,", "", 0xae8c9f5834dd3cde},
    {"job.take", "`jobs/q/`,", "'claim':`c`,", TAKE "wait drain ",
	0x9e4717aa5a1a43bc},
    {"job.renew", "`jobs/q/`,", "'claim':`c`,'id':`2`,", "",
	0xafa556a69c73d0e4},
    {"job.end", "`jobs/q/`,", "'claim':`c`,'id':`2`,'status':4,",
	TAKE "delay next final ", 0x51cd37c005333a7f},
    {"job.retry", "`jobs/q/`,[`2`,`4`],", "", "", 0x5c2948ec30f7d99a},
};
#define SAMPLES (sizeof(samples) / sizeof(samples[0]))

/* Skip *left values, and change the next one.  Keys of maps do not count. */
static void
change_value(struct mp_cur *c, int *left)
{
	uint32_t count;

	if (mp_peek(c) == MP_ARRAY && mp_read_array(c, &count) == 0) {
		while (count-- > 0)
			change_value(c, left);
	} else if (mp_peek(c) == MP_MAP && mp_read_map(c, &count) == 0) {
		while (count-- > 0 && mp_skip(c) == 0)
			change_value(c, left);
	} else if (mp_skip(c) == 0 && (*left)-- == 0) {
		*(uint8_t *)(uintptr_t)(c->p - 1) ^= 1;
	}
}

/*
 * Apply a sample with one changed value, or unchanged if `value` is -1.  Return
 * the stored fingerprint, or 0 if the sample has fewer values.
 */
static uint64_t
get_fingerprint(const struct sample *s, int value)
{
	/* This method needs an option that its fingerprint ignores. */
	const bool is_take = strcmp(s->method, "job.take") == 0;
	const int appended = SESSION_VALUES + is_take;
	const struct session *session;
	uint64_t fingerprint;
	struct kvhelp h;
	struct mp_cur c;
	char text[200];
	int left = value;

	kvhelp_init(&h);
	ck_assert_int_eq(kvhelp_rules(&h, FSM_LEVEL_LAST, 1000), WIRE_OK);
	(void)snprintf(text, sizeof(text), "[%s{%s%s" SESSION "}]", s->operands,
	    s->options, is_take ? "'ttl':2," : "");
	mp_buf_reset(&h.params);
	kvtext_pack(&h.params, text);
	c = mp_cur(h.params.data, h.params.len);
	change_value(&c, &left);
	if (left + appended >= 0 && value >= 0) {
		kvhelp_release(&h);
		return 0;
	}
	(void)kvhelp_apply(&h, s->method);
	session = RB_ROOT(&h.f->sessions.tree);
	ck_assert_msg(session != NULL && session->outcome_count == 1,
	    "%s %s: %s", s->method, text, h.err.message);
	fingerprint = TAILQ_FIRST(&session->outcomes)->fingerprint;
	kvhelp_release(&h);
	return fingerprint;
}

START_TEST(test_fingerprints_are_those_of_the_last_release)
{
	const uint64_t is = get_fingerprint(&samples[_i], -1);

	ck_assert_msg(is == samples[_i].fingerprint, "%s has 0x%016llx",
	    samples[_i].method, (unsigned long long)is);
}
END_TEST

START_TEST(test_each_value_changes_the_fingerprint)
{
	const struct sample *s = &samples[_i];
	const uint64_t unchanged = get_fingerprint(s, -1);
	uint64_t changed;

	for (int i = 0; (changed = get_fingerprint(s, i)) != 0; i++)
		ck_assert_msg(changed != unchanged,
		    "the fingerprint of %s ignores value %d", s->method, i + 1);
}
END_TEST

/* Return true unless the method reports that it has no such option. */
static bool
has_option(const struct sample *s, const char *name)
{
	struct fsm_command c = {
	    .method = mp_span(s->method, strlen(s->method))};
	struct wire_error err = {0};
	struct mp_buf b = {0};
	char text[200];

	(void)snprintf(text, sizeof(text), "[%s{'%s':n}]", s->operands, name);
	kvtext_pack(&b, text);
	c.params = mp_span(b.data, b.len);
	(void)kv_ops.admit(&c, &err);
	mp_buf_release(&b);
	return err.reason != WIRE_REASON_UNKNOWN;
}

static void
check_options(const char *method)
{
	const struct sample *last = NULL;
	char covered[200] = "", ignored[300] = " " COMMON, word[64];
	const char *name;
	uint32_t level;

	for (const struct sample *s = samples; s < samples + SAMPLES; s++) {
		if (strcmp(s->method, method) != 0)
			continue;
		last = s;
		(void)snprintf(strchr(covered, '\0'),
		    sizeof(covered) - strlen(covered), "%s", s->options);
		(void)snprintf(strchr(ignored, '\0'),
		    sizeof(ignored) - strlen(ignored), "%s", s->ignored);
	}
	ck_assert_msg(last != NULL, "%s has no sample", method);
	for (size_t i = 0; (name = kvargs_option_name(i, &level)) != NULL;
	     i++) {
		(void)snprintf(word, sizeof(word), "'%s':", name);
		if (!has_option(last, name) || strstr(covered, word) != NULL)
			continue;
		(void)snprintf(word, sizeof(word), " %s ", name);
		ck_assert_msg(strstr(ignored, word) != NULL,
		    "no sample of %s has the option %s", method, name);
	}
}

START_TEST(test_each_command_and_option_has_a_sample)
{
	const struct fsm_method *m;

	for (size_t i = 0; (m = kv_ops.method(i)) != NULL; i++)
		if (m->kind == FSM_COMMAND)
			check_options(m->name);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("fingerprints");
	TCase *tc = tcase_create("fingerprints");

	tcase_add_loop_test(
	    tc, test_fingerprints_are_those_of_the_last_release, 0, SAMPLES);
	tcase_add_loop_test(
	    tc, test_each_value_changes_the_fingerprint, 0, SAMPLES);
	tcase_add_test(tc, test_each_command_and_option_has_a_sample);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
