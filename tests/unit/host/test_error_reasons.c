/*
 * test_error_reasons.c - the reason that a server sets is also the one that
 * earlier releases derive from the text.  tests/cli/project/test_error_texts.sh
 * checks that current programs need only the reason.
 */
#include "tests/common/suite.h"
#include "tests/unit/host/requesthelp.h"

#define PUT_K "{'put':{'key':'k','value':'v'}}"

static const struct {
	const char *method, *params;
	enum wire_reason reason;
	bool streams;
} cases[] = {
    {"put", "['k','w',{'session':'s','seq':1}]", WIRE_REASON_REUSED, false},
    {"put", "['k','v',{'color':1}]", WIRE_REASON_UNKNOWN, false},
    {"txn", "[{'color':1}]", WIRE_REASON_UNKNOWN, false},
    {"txn", "[{'if':[{'color':1}]}]", WIRE_REASON_UNKNOWN, false},
    {"txn", "[{'then':[{'del':{'color':1}}]}]", WIRE_REASON_UNKNOWN, false},
    {"paint", "[]", WIRE_REASON_UNKNOWN, false},
    {"put", "['k','v',{'partition':1}]", WIRE_REASON_OTHER_KIND, false},
    {"put", "['k','v']", WIRE_REASON_OTHER_KIND, true},
    {"watch", "['k']", WIRE_REASON_NO_KEYS, true},
    {"get", "['k',{'rev':99}]", WIRE_REASON_FUTURE, false},
    {"get", "['k',{'rev':99,'read':'stale'}]", WIRE_REASON_FUTURE, false},
    {"watch.next", "['k',{'since':99,'wait':0}]", WIRE_REASON_FUTURE, false},
    {"history.compact", "[99]", WIRE_REASON_FUTURE, false},
    {"history.compact", "[0]", WIRE_REASON_UNCOMPACTED, false},
    {"txn", "[{'then':[" PUT_K "," PUT_K "]}]", WIRE_REASON_TWICE, false},
    {"member.change", "[{'op':'demote','id':9}]", WIRE_REASON_NO_MEMBER, false},
    {"member.change", "[{'op':'promote','id':1}]", WIRE_REASON_VOTES, false},
    {"member.change", "[{'op':'remove','id':1,'mode':'no-joint'}]",
	WIRE_REASON_UNSAFE, false},
    {"incr", "['k',1]", WIRE_REASON_NONE, false},
};

START_TEST(test_error_has_its_reason)
{
	start_server(cases[_i].streams);
	if (!cases[_i].streams)
		must(&anyone, "put", "['k','v',{'session':'s','seq':1}]");
	ck_assert_int_ne(
	    ask(&anyone, cases[_i].method, cases[_i].params), WIRE_OK);
	ck_assert_msg(refusal.reason == cases[_i].reason, "reason '%s': %s",
	    wire_reason_id(refusal.reason), refusal.message);
	/* The response itself has the reason, unless its status implies it. */
	if (refusal.status != WIRE_METHOD ||
	    refusal.reason != WIRE_REASON_UNKNOWN)
		ck_assert(last_reply_has(wire_reason_id(refusal.reason)));
}
END_TEST

START_TEST(test_stored_error_keeps_its_reason)
{
	start_server(false);
	for (int i = 0; i < 2; i++) {
		ck_assert_int_eq(ask(&anyone, "history.compact",
				     "[1,{'session':'s','seq':1}]"),
		    WIRE_USAGE);
		ck_assert(last_reply_has(wire_reason_id(WIRE_REASON_FUTURE)));
		/* Now only the stored outcome is an error. */
		must(&anyone, "put", "['k','v']");
	}
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("error_reasons");
	TCase *t = tcase_create("error_reasons");

	tcase_add_checked_fixture(t, NULL, stop_server);
	tcase_add_loop_test(
	    t, test_error_has_its_reason, 0, sizeof(cases) / sizeof(cases[0]));
	tcase_add_test(t, test_stored_error_keeps_its_reason);
	suite_add_tcase(s, t);
	return run_suite(s);
}
