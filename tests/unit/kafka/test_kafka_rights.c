/*
 * test_kafka_rights.c - raftd-kafka's copy of the access rules.
 */
#include <check.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "raftd/fsm/stream/stream.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/kafka/api.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/consumers/group_rights.h"
#include "raftd/kafka/coordinator/consumer_group.h"
#include "raftd/kafka/kafka.h"
#include "raftd/server/rules/access.h"
#include "tests/common/suite.h"

#define TOPICS 10000

static struct kafka kafka;
static struct access *rules;
static struct mp_buf file;

static struct mp_span
text(const char *s)
{
	return mp_span(s, strlen(s));
}

static void
add_rule(
    const char *who, const char *right, const char *group, const char *keys)
{
	char line[100];

	(void)snprintf(
	    line, sizeof(line), "%s %s %s %s\n", who, right, group, keys);
	mp_put_raw(&file, line, strlen(line));
}

/* Give the file to raftd and to raftd-kafka, which knows one stream group. */
static void
load_rules(void)
{
	struct errtext et = {""};
	struct mp_buf b;

	ck_assert_int_eq(
	    access_parse((const char *)file.data, file.len, &rules, &et), 0);
	mp_buf_release(&file);
	mp_buf_init(&file);
	mp_buf_init(&b);
	access_put_rules(&b, rules, 1);
	kafka.rules = (struct access_rules){.wanted = 1};
	ck_assert(rules_read(&kafka.rules, mp_span(b.data, b.len)));
	mp_buf_release(&b);
	kafka.cluster.groups = 1;
	kafka.cluster.streams[0] = (struct streams){.group = 2, .name = "s"};
}

static void
free_rules(void)
{
	rules_release(&kafka.rules);
	access_free(rules);
}

/* Call a method with the params [name, 0, ...].  `count` can be 0. */
static bool
raftd_allows(
    const char *who, const char *method, uint32_t count, const char *name)
{
	struct access_grants *g = access_grants_new(rules, who, 2, "s");
	struct frame f = {.method = text(method)};
	struct access_verdict v;
	struct wire_error err;
	enum wire_status st;
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, count);
	if (count > 0)
		mp_put_str(&b, name);
	for (uint32_t i = 1; i < count; i++)
		mp_put_u64(&b, 0);
	f.params = mp_span(b.data, b.len);
	st = access_check(g, &stream_ops, &f, NULL, &v, &err);
	ck_assert_msg(st == WIRE_OK || st == WIRE_DENIED, "%s", err.message);
	access_verdict_release(&v);
	mp_buf_release(&b);
	access_grants_free(g);
	return st == WIRE_OK;
}

static void
compare_with_raftd(const char *who, const char *name, bool only_writes)
{
	static const struct {
		const char *method;
		uint32_t params;
		struct rules_query query;
	} ask[] = {
	    {"stream.positions", 1, {.kind = RULES_KEY}},
	    {"stream.forget", 1, {.kind = RULES_KEY, .writes = true}},
	    {"stream.read", 3, {.kind = RULES_TOPIC}},
	    {"stream.delete", 1, {.kind = RULES_TOPIC, .writes = true}},
	    {"stream.producer", 0, {.kind = RULES_ANY_KEY, .writes = true}},
	};
	struct rules_query q;

	for (size_t i = 0; i < sizeof(ask) / sizeof(ask[0]); i++) {
		q = ask[i].query;
		/* Only a list of positions accepts an empty name. */
		if ((only_writes && !q.writes) ||
		    (name[0] == '\0' && i > 0 && ask[i].params > 0))
			continue;
		q.who = text(who);
		q.name = text(name);
		q.streams = &kafka.cluster.streams[0];
		if (rules_allow(&kafka, &q) !=
		    raftd_allows(who, ask[i].method, ask[i].params, name))
			ck_abort_msg("'%s', '%s', query %zu", who, name, i);
	}
}

static unsigned
pick(unsigned count)
{
	static uint32_t state = 1;

	state = state * 1664525 + 1013904223;
	return (state >> 16) % count;
}

START_TEST(test_copy_decides_like_raftd)
{
	static const char *const who[] = {
	    "*", "uid:0", "cn:a", "cn:b", "cn:ab", ""};
	static const char *const right[] = {"read", "write", "admin", "backup"};
	static const char *const group[] = {"*", "s", "2", "02", "1", "other"};
	static const char *const keys[] = {"", "a", "a/", "a/b", "ab", "ab/"};
	unsigned r;

	for (int round = 0; round < 500; round++) {
		for (unsigned n = 1 + pick(8); n > 0; n--) {
			r = pick(2) == 0 ? pick(2) : pick(4);
			add_rule(who[pick(5)], right[r], group[pick(6)],
			    r < 2 ? keys[pick(6)] : "");
		}
		load_rules();
		for (int w = 1; w < 6; w++) {
			for (int k = 1; k < 6; k++)
				compare_with_raftd(who[w], keys[k], false);
			/* The copy omits `backup`, which can read these. */
			compare_with_raftd(who[w], "raftkit", true);
			compare_with_raftd(who[w], "raftkit/a", true);
		}
		free_rules();
	}
}
END_TEST

/* Write the protocols of a consumer of the topics t0, t1, ... and `last`. */
static void
put_subscription(struct mp_buf *b, const char *last)
{
	struct mp_buf m;
	char name[16];

	mp_buf_init(&m);
	kt_put_i16(&m, 0);
	kt_put_i32(&m, TOPICS + 1);
	for (int i = 0; i < TOPICS; i++) {
		(void)snprintf(name, sizeof(name), "t%d", i);
		kt_put_str(&m, name);
	}
	kt_put_str(&m, last);
	mp_buf_init(b);
	kt_put_str(b, "range");
	kt_put_bytes(b, mp_span(m.data, m.len));
	mp_buf_release(&m);
}

/* ListGroups makes this check for every group, and blocks all other clients. */
START_TEST(test_check_of_a_large_group_is_quick)
{
	static struct member member[GROUPS_MEMBERS_MAX];
	static struct conn conn = {.who = "cn:7"};
	struct request_queue queue = {.conn = &conn};
	const struct request r = {.kafka = &kafka, .queue = &queue};
	struct mp_buf usual, special;
	struct group g = {.count = 0};
	char who[16];
	clock_t start;

	for (int i = 0; i < ACCESS_LINES_MAX; i++) {
		(void)snprintf(who, sizeof(who), "cn:%d", i);
		add_rule(who, "read", "*", "mine/");
	}
	load_rules();
	put_subscription(&usual, "some");
	put_subscription(&special, "mine");
	mp_put_raw(&g.type, "consumer", strlen("consumer"));
	TAILQ_INIT(&g.members);
	for (int i = 0; i < GROUPS_MEMBERS_MAX; i++) {
		member[i].protocols = usual;
		TAILQ_INSERT_TAIL(&g.members, &member[i], link);
	}
	start = clock();
	ck_assert(!rights_may_join(&r, &g));
	member[GROUPS_MEMBERS_MAX - 1].protocols = special;
	ck_assert(rights_may_join(&r, &g));
	ck_assert_int_lt(clock() - start, CLOCKS_PER_SEC);
	mp_buf_release(&usual);
	mp_buf_release(&special);
	mp_buf_release(&g.type);
	free_rules();
}
END_TEST

/* A delayed request of a transaction is dropped: it could join the next one. */
START_TEST(test_each_write_outside_transactions_survives_its_client)
{
	const unsigned writes = NEEDS_WRITE_TOPIC | NEEDS_WHOLE_TOPIC |
				NEEDS_WRITE_GROUP | NEEDS_WRITE_ANY;

	for (const struct api *a = api_table; a->name != NULL; a++)
		ck_assert_msg(a->changes || (a->needs & writes) == 0 ||
				  (a->needs & NEEDS_TRANSACTION) != 0,
		    "%s needs the right to write, but lacks .changes", a->name);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("kafka_rights");
	TCase *t = tcase_create("kafka_rights");

	tcase_add_test(t, test_copy_decides_like_raftd);
	tcase_add_test(t, test_check_of_a_large_group_is_quick);
	tcase_add_test(
	    t, test_each_write_outside_transactions_survives_its_client);
	suite_add_tcase(s, t);
	return run_suite(s);
}
