/*
 * test_reserved.c - who may change and read the records of the cluster itself.
 */
#include <check.h>

#include "raftd/fsm/kv/alarm.h"
#include "raftd/fsm/kv/kv.h"
#include "tests/common/suite.h"
#include "tests/unit/keys/kvhelp.h"
#include "tests/unit/keys/kvtext.h"

static struct kvhelp h;

static void
setup(void)
{
	kvhelp_init(&h);
}

static void
teardown(void)
{
	kvhelp_release(&h);
}

static struct fsm_command
make_command(const char *method, const char *params)
{
	mp_buf_reset(&h.params);
	kvtext_pack(&h.params, params);
	return (struct fsm_command){.method = mp_span(method, strlen(method)),
	    .params = mp_span(h.params.data, h.params.len)};
}

/* ---- writes ------------------------------------------------------------ */

#define GROUP_ADD                                                          \
	"[{'if':[{'key':'raftkit/groups','rev':0}],'then':[{'put':{'key':" \
	"'raftkit/groups','value':`2`}},{'put':{'key':'raftkit/groups/2'," \
	"'value':`orders 7 1=unix:/a`}}]}]"
#define TOPIC_DELETE                                                  \
	"[{'then':[{'del':{'key':`raftkit/topics/t`}},{'put':{'key':" \
	"`raftkit/kafka/removals`,'value':``}}]}]"

#define TXN(operations) "[{'then':[" operations "]}]"
#define PUT_TXN(key, value) TXN("{'put':{'key':" key ",'value':'" value "'}}")

/* 145 digits, so that the length of the key looks like the type of a string. */
#define TEN "1000000000"
#define FIFTY TEN TEN TEN TEN TEN
#define DIGITS FIFTY FIFTY TEN TEN TEN TEN "10000"

static const struct {
	const char *method, *params;
	enum fsm_writer writer;
} writes[] = {
    /* Commands of raftctl group and raftd-kafka in all releases. */
    {"txn", GROUP_ADD, FSM_WRITER_CLIENT},
    {"put", "['raftkit/groups/2',`orders 7 removed`]", FSM_WRITER_CLIENT},
    {"put", "['raftkit/kafka/leader/2',`1`]", FSM_WRITER_SERVER},
    {"txn", TOPIC_DELETE, FSM_WRITER_SERVER},
    /* Transactions of raftctl topic and raftsnap load. */
    {"txn", TXN("{'del':{'key':'raftkit/topics/t'}}"), FSM_WRITER_CLIENT},
    {"txn", PUT_TXN("'raftkit/topics/" FIFTY "'", "0 0 1=2"),
	FSM_WRITER_CLIENT},
    {"txn", PUT_TXN("'raftkit/kafka/removed/2/t'", ""), FSM_WRITER_CLIENT},
    {"txn", PUT_TXN("`raftkit/topics/" FIFTY "`", "0 0 1=2"),
	FSM_WRITER_SERVER},
    {"txn", PUT_TXN("'raftkit/topics/t'", "0 0 x"), FSM_WRITER_SERVER},
    {"txn", PUT_TXN("'raftkit/kafka/removed/2/t'", "x"), FSM_WRITER_SERVER},
    /* A gateway could never complete these notes, or pass on these limits. */
    {"txn", PUT_TXN("'raftkit/kafka/removed/02/t'", ""), FSM_WRITER_SERVER},
    {"txn", PUT_TXN("'raftkit/kafka/removed/0/t'", ""), FSM_WRITER_SERVER},
    {"txn", PUT_TXN("'raftkit/kafka/settings/4294967298/t'", ""),
	FSM_WRITER_SERVER},
    {"txn", PUT_TXN("'raftkit/topics/t'", "9223372036854775808 0 1=2"),
	FSM_WRITER_SERVER},
    {"txn", PUT_TXN("'raftkit/topics/t'", "0 9223372036854775808 1=2"),
	FSM_WRITER_SERVER},
    {"txn", PUT_TXN("'raftkit/kafka/readers'", ""), FSM_WRITER_SERVER},
    {"txn", TXN("{'del':{'key':'raftkit/kafka/removals'}}"), FSM_WRITER_SERVER},
    {"put", "['raftkit/topics/t','0 0 1=2']", FSM_WRITER_SERVER},
    /* Commands of users, typed or created from a list. */
    {"put", "[`raftkit/groups/2`,`orders 7 removed`]", FSM_WRITER_SERVER},
    {"put", "[`raftkit/groups`,`1`]", FSM_WRITER_SERVER},
    {"put", "[`raftkit/groups/" DIGITS "`,`orders 7 removed`]",
	FSM_WRITER_SERVER},
    {"put", "['raftkit/groups','x']", FSM_WRITER_NONE},
    {"put", "['raftkit/groups/2',`x`]", FSM_WRITER_NONE},
    {"put", "['raftkit/groups/2',`orders 7 removed`,{'ttl':1000}]",
	FSM_WRITER_NONE},
    {"put", "[`raftkit/topics/t`,`x`]", FSM_WRITER_SERVER},
    {"put", "[`raftkits`,`x`]", FSM_WRITER_CLIENT},
    {"delete", "[[`a`,`raftkit/groups`]]", FSM_WRITER_NONE},
    {"delete", "[`raftkit/topics/t`]", FSM_WRITER_NONE},
    {"delete", "[`raftkit`]", FSM_WRITER_CLIENT},
    {"delete", "[`raftkit/kafka/readers`]", FSM_WRITER_NONE},
    {"delete", "[`raftkit/transactions/t`]", FSM_WRITER_NONE},
    {"delete", "[`raftkit/consumer-groups/g`]", FSM_WRITER_NONE},
    {"delete", "[`" ALARM_PREFIX "0000000000000001`]", FSM_WRITER_NONE},
    {"delete", "[`raftkit/etcd/auth`]", FSM_WRITER_NONE},
    /* Keys that users have stored with an earlier release. */
    {"delete", "[[`raftkit/app/a`,`raftkit/groupsx`]]", FSM_WRITER_CLIENT},
    {"txn", "[{'then':[{'del':{'key':`raftkit/app/a`}}]}]", FSM_WRITER_CLIENT},
    {"put", "[`raftkit/app/a`,`x`]", FSM_WRITER_SERVER},
    {"incr", "[`raftkit/groups`,1]", FSM_WRITER_NONE},
    {"append", "[`raftkit`,[`x`]]", FSM_WRITER_NONE},
    {"append", "[`raftkit/topics`,[`x`]]", FSM_WRITER_NONE},
    {"append", "[`raftkits`,[`x`]]", FSM_WRITER_CLIENT},
    {"txn", "[{'else':[{'del':{'key':`raftkit/groups/2`}}]}]", FSM_WRITER_NONE},
    {"txn", "[{'then':[{'txn':{'then':[{'del':{'from':`raftkit/`}}]}}]}]",
	FSM_WRITER_NONE},
    {"txn", "[{'then':[{'del':{'prefix':``}},{'get':{'key':`raftkit/x`}}]}]",
	FSM_WRITER_CLIENT},
};

START_TEST(test_write_of_an_internal_record_requires_its_owner)
{
	for (size_t i = 0; i < sizeof(writes) / sizeof(writes[0]); i++) {
		struct fsm_command c =
		    make_command(writes[i].method, writes[i].params);
		struct fsm_traits t;

		ck_assert_msg(kv_ops.accept(&c, &t, NULL, &h.err) == WIRE_OK,
		    "%s: %s", writes[i].params, h.err.message);
		ck_assert_msg(t.writer == writes[i].writer, "%s %s: %d",
		    writes[i].method, writes[i].params, t.writer);
	}
}
END_TEST

/* ---- reads ------------------------------------------------------------- */

static void
put_record(const char *key)
{
	char params[64];

	(void)snprintf(params, sizeof(params), "[`%s`,``]", key);
	(void)make_command("put", params);
	ck_assert_int_eq(kvhelp_apply(&h, "put"), WIRE_OK);
}

static void
fill(void)
{
	put_record("a");
	put_record("raftkit/groups");
	put_record("raftkit/topics/t");
	put_record("z");
}

static void
assert_listed(
    const char *params, uint64_t records, uint64_t count, uint64_t total)
{
	struct fsm_command c = make_command("list", params);
	struct mp_cur cur, list;
	struct mp_map m;
	uint64_t n;
	uint32_t len;

	mp_buf_reset(&h.reply);
	ck_assert_int_eq(
	    kv_ops.query(h.f, c.method, c.params, &h.reply, &h.err), WIRE_OK);
	cur = mp_cur(h.reply.data, h.reply.len);
	ck_assert_int_eq(mp_read_mapping(&cur, &m), 0);
	ck_assert_int_eq(mp_get(&m, "records", &list), 0);
	ck_assert_int_eq(mp_read_array(&list, &len), 0);
	ck_assert_uint_eq(len, records);
	ck_assert_int_eq(mp_get_u64(&m, "count", &n), 0);
	ck_assert_uint_eq(n, count);
	ck_assert_int_eq(mp_get_u64(&m, "total", &n), 0);
	ck_assert_uint_eq(n, total);
}

START_TEST(test_lists_omit_internal_records)
{
	fill();
	assert_listed("['']", 2, 2, 2);
	assert_listed("['',{'reverse':t,'limit':1}]", 1, 1, 2);
	assert_listed("['',{'sort':'mod_rev'}]", 2, 2, 2);
	assert_listed("['r']", 0, 0, 0);
	assert_listed("['',{'from':'b'}]", 1, 1, 1);
	assert_listed("['raftkit/']", 2, 2, 2);
	assert_listed("['',{'from':'raftkit/'}]", 3, 3, 3);
	/* A count includes these records, because raftctl of all releases
	 * subtracts them. */
	assert_listed("['',{'count':t}]", 0, 4, 2);
	/* The same applies to older revisions. */
	put_record("b");
	assert_listed("['',{'rev':4}]", 2, 2, 2);
	assert_listed("['',{'rev':2}]", 1, 1, 1);
}
END_TEST

static uint32_t
count_events(const char *params)
{
	struct fsm_command c = make_command("watch.next", params);
	uint64_t since = 0;
	struct mp_cur cur, list;
	struct mp_map m;
	uint32_t len;

	mp_buf_reset(&h.reply);
	ck_assert_int_eq(
	    kv_ops.history->poll(h.f, c.params, &since, true, &h.reply, &h.err),
	    WIRE_OK);
	cur = mp_cur(h.reply.data, h.reply.len);
	ck_assert_int_eq(mp_read_mapping(&cur, &m), 0);
	ck_assert_int_eq(mp_get(&m, "events", &list), 0);
	ck_assert_int_eq(mp_read_array(&list, &len), 0);
	return len;
}

START_TEST(test_watches_omit_internal_records)
{
	fill();
	ck_assert_uint_eq(count_events("['',{'prefix':t}]"), 2);
	ck_assert_uint_eq(count_events("['raftkit',{'prefix':t}]"), 0);
	ck_assert_uint_eq(count_events("['raftkit/',{'prefix':t}]"), 2);
	ck_assert_uint_eq(count_events("['raftkit/groups']"), 1);
}
END_TEST

int
main(void)
{
	const TTest *const tests[] = {
	    test_write_of_an_internal_record_requires_its_owner,
	    test_lists_omit_internal_records,
	    test_watches_omit_internal_records,
	};
	Suite *s = suite_create("reserved");
	TCase *tc = tcase_create("records");

	tcase_add_checked_fixture(tc, setup, teardown);
	for (size_t i = 0; i < sizeof(tests) / sizeof(tests[0]); i++)
		tcase_add_test(tc, tests[i]);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
