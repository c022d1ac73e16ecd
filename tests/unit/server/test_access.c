/*
 * test_access.c - access rules: which user may call which method on which keys.
 */
#include <check.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/fsm/kv/kv.h"
#include "raftd/fsm/stream/stream.h"
#include "raftd/host/dispatch/method.h"
#include "raftd/server/rules/access.h"
#include "tests/common/suite.h"
#include "tests/unit/keys/kvtext.h"

static const char file[] = "# who          may    group   keys\n"
			   "uid:0          admin\n"
			   "cn:web         read   *       site/\n"
			   "cn:deploy      write  1       site/\n"
			   "  cn:deploy    read   1       conf/ \n"
			   "cn:jobs        write  orders\n"
			   "cn:all         write  *\n"
			   "cn:zero        write  007\n"
			   "cn:cron        backup\n"
			   "\n"
			   "*              read   1       public/\n";

static struct access *rules;
static const struct fsm_ops *machine = &kv_ops;

static void
setup(void)
{
	struct errtext et = {""};

	ck_assert_msg(
	    access_parse(file, strlen(file), &rules, &et) == 0, "%s", et.text);
}

static void
teardown(void)
{
	access_free(rules);
}

/* ---- requests ---------------------------------------------------------- */

static struct mp_buf b;

static void
call(const char *method, uint32_t params)
{
	mp_buf_reset(&b);
	frame_put_request(&b, 1, method);
	mp_put_array(&b, params);
}

/* Pack a valid call of a method, with this key if the method takes a key. */
static void
call_with_key(const char *method, const char *key)
{
	const char *more = strcmp(method, "put") == 0	   ? "'v'"
			   : strcmp(method, "incr") == 0   ? "1"
			   : strcmp(method, "append") == 0 ? "['v']"
			   : strcmp(method, "lock") == 0   ? "{'ttl':1000}"
			   : strcmp(method, "unlock") == 0 ? "{'lease':1}"
							   : "";

	call(method, 1 + (more[0] != '\0'));
	if (strncmp(method, "lease.", 6) == 0 ||
	    strcmp(method, "keys.hash") == 0)
		mp_put_u64(&b, 2); /* a lease with the keys of two users */
	else
		mp_put_str(&b, key);
	kvtext_pack(&b, more);
}

/*
 * Leases and the names that they hold.  Leases after the last one do not exist
 * yet.
 */
static const struct {
	const char *name[3];
} held[] = {
    {{NULL}}, /* 0 is not a lease */
    {{"site/l", "site/a", NULL}}, {{"site/a", "other", NULL}},
    {{NULL}}, /* holds nothing */
    {{"-"}},  /* expired */
};
#define LEASES (sizeof(held) / sizeof(held[0]))
enum { OWN = 1, MIXED, EMPTY, OVER, TO_COME };

static int
visit_lease_keys(const void *ctx, uint64_t lease,
    bool (*visit)(void *arg, struct mp_span name), void *arg)
{
	int n = 0;

	ck_assert_ptr_eq(ctx, held);
	if (lease >= LEASES)
		return -EAGAIN;
	if (lease == 0 || lease == OVER)
		return -ENOENT;
	for (; held[lease].name[n] != NULL; n++)
		if (!visit(arg, mp_span(held[lease].name[n],
				    strlen(held[lease].name[n]))))
			return n + 1;
	return n;
}

static const struct access_leases leases = {held, visit_lease_keys};
static char refusal[256];

static enum wire_status
check_call(const char *who, uint32_t group, const char *name)
{
	struct access_grants *g = access_grants_new(rules, who, group, name);
	struct wire_error err = {.status = WIRE_OK};
	enum wire_status status;
	struct frame f;
	struct access_verdict v;

	ck_assert_int_eq(frame_parse(b.data, b.len, &f), 0);
	status = access_check(g, machine, &f, &leases, &v, &err);
	access_verdict_release(&v);
	ck_assert_int_eq(err.status, status);
	ck_assert((err.message[0] != '\0') == (status != WIRE_OK));
	(void)snprintf(refusal, sizeof(refusal), "%s", err.message);
	access_grants_free(g);
	return status;
}

static bool
is_allowed(const char *who, uint32_t group, const char *name)
{
	enum wire_status status = check_call(who, group, name);

	ck_assert(status == WIRE_OK || status == WIRE_DENIED);
	return status == WIRE_OK;
}

/*
 * Methods whose first parameter is a key: method, key, user, group, and whether
 * the call is allowed.
 */
static const struct {
	const char *method, *key, *who;
	uint32_t group;
	bool may;
} keys[] = {
    {"get", "site/a", "cn:web", 1, true},
    {"get", "site/a", "cn:web", 7, true},
    {"get", "sit", "cn:web", 1, false},
    {"put", "site/a", "cn:web", 1, false},
    {"list", "site/", "cn:web", 1, true},
    {"list", "", "cn:web", 1, false},
    {"watch", "site/x", "cn:web", 1, true},
    {"watch", "s", "cn:web", 1, false},
    {"watch.next", "site/x", "cn:web", 1, true},
    {"lock.list", "site/", "cn:web", 1, true},
    {"lock.wait", "site/l", "cn:web", 1, true},
    {"lock", "site/l", "cn:web", 1, false},
    {"lock", "site/l", "cn:deploy", 1, true},
    {"unlock", "site/l", "cn:deploy", 1, true},
    {"incr", "site/n", "cn:deploy", 1, true},
    {"put", "site/a", "cn:deploy", 7, false},
    {"put", "conf/a", "cn:deploy", 1, false},
    {"get", "conf/a", "cn:deploy", 1, true},
    {"append", "site", "cn:deploy", 1, true}, /* site/... */
    {"append", "sit", "cn:deploy", 1, false},
    /* Positions of a topic's readers, but no other keys next to them. */
    {"put", "site@r", "cn:deploy", 1, true},
    {"get", "site@r", "cn:deploy", 1, true},
    {"delete", "site@r", "cn:deploy", 1, true},
    {"get", "site@r", "cn:web", 1, true},
    {"put", "site@r", "cn:web", 1, false},
    {"put", "site@", "cn:deploy", 1, false},
    {"put", "site@r/a", "cn:deploy", 1, false},
    {"put", "sites@r", "cn:deploy", 1, false},
    {"put", "conf@r", "cn:deploy", 1, false},
    {"list", "site@r", "cn:deploy", 1, false},
    {"watch", "site@r", "cn:deploy", 1, false},
    {"lock", "site@r", "cn:deploy", 1, false},
    /* The record of a Kafka topic, for a right to the topic in any group. */
    {"get", "raftkit/topics/site", "cn:web", 1, true},
    {"get", "raftkit/topics/any", "cn:jobs", 1, true},
    {"get", "raftkit/topics/sit", "cn:web", 1, false},
    {"get", "raftkit/topics/sites", "cn:web", 1, false},
    {"get", "raftkit/topics/site", "cn:who", 1, false},
    {"get", "raftkit/topics/any", "cn:jobs", 7, false},
    {"get", "raftkit/groups/2", "cn:jobs", 1, false},
    {"get", "any", "cn:jobs", 1, false},
    {"put", "raftkit/topics/any", "cn:jobs", 1, false},
    {"list", "raftkit/topics/", "cn:jobs", 1, false},
    {"watch", "raftkit/topics/any", "cn:jobs", 1, false},
    {"put", "any", "cn:jobs", 3, true},
    {"put", "any", "cn:jobs", 1, false},
    {"put", "any", "cn:all", 1, true},
    {"put", "any", "cn:zero", 7, true},
    {"put", "any", "cn:zero", 1, false},
    {"get", "raftkit/groups/2", "cn:all", 1, true},
    {"put", "raftkit/groups/2", "cn:all", 1, false},
    {"put", "raftkit/groups/2", "uid:0", 1, true},
    {"get", "public/a", "", 1, true},
    {"get", "public/a", "cn:who", 1, true},
    {"get", "public/a", "", 7, false},
    {"get", "site/a", "uid:00", 1, false},
    {"member.change", "", "cn:all", 1, false},
    {"member.change", "", "uid:0", 1, true},
    {"snapshot.read", "", "cn:all", 1, false},
    {"log.read", "", "cn:all", 1, false},
    {"transfer", "", "cn:all", 1, false},
    {"a-method-to-come", "", "cn:all", 1, false},
    {"lease.revoke", "", "cn:deploy", 1, false},
    {"lease.revoke", "", "cn:all", 1, true},
    {"lease.grant", "", "cn:deploy", 1, true},
    {"lease.grant", "", "cn:web", 1, false},
    {"lease.renew", "", "cn:deploy", 1, false},
    {"lease.list", "", "cn:deploy", 1, false},
    {"lease.list", "", "cn:all", 1, true},
    {"snapshot", "", "cn:cron", 1, true},
    {"snapshot.read", "", "cn:cron", 7, true},
    {"snapshot", "", "uid:0", 1, true},
    {"backup.hold", "", "cn:cron", 7, true},
    {"backup.index", "", "cn:cron", 7, true},
    {"backup.read", "", "cn:cron", 7, true},
    {"backup.hold", "", "cn:all", 1, false},
    {"backup.index", "", "cn:all", 1, false},
    {"backup.read", "", "cn:all", 1, false},
    {"compact", "", "cn:cron", 1, false},
    {"log.read", "", "cn:cron", 1, false},
    {"get", "site/a", "cn:cron", 1, false},
    {"list", "", "cn:cron", 1, false},
    {"list", "raftkit/", "cn:cron", 1, true},
    {"put", "raftkit/groups/2", "cn:cron", 1, false},
    {"lease.grant", "", "cn:cron", 1, false},
    {"keys.hash", "", "cn:web", 1, false},
    {"keys.hash", "", "cn:all", 1, true},
    {"status", "", "cn:cron", 1, true},
    {"status", "", "cn:web", 1, true},
    {"status", "", "", 7, false},
};

START_TEST(test_rights_depend_on_method_key_and_group)
{
	call_with_key(keys[_i].method, keys[_i].key);
	ck_assert_msg(
	    is_allowed(keys[_i].who, keys[_i].group,
		keys[_i].group == 3 ? "orders" : NULL) == keys[_i].may,
	    "%s %s by %s", keys[_i].method, keys[_i].key, keys[_i].who);
}
END_TEST

START_TEST(test_delete_requires_rights_to_all_keys)
{
	call("delete", 1);
	mp_put_array(&b, 2);
	mp_put_str(&b, "site/a");
	mp_put_str(&b, "site/b");
	ck_assert(is_allowed("cn:deploy", 1, NULL));
	call("delete", 1);
	mp_put_array(&b, 2);
	mp_put_str(&b, "site/a");
	mp_put_str(&b, "conf/b");
	ck_assert(!is_allowed("cn:deploy", 1, NULL));
}
END_TEST

/* Methods with a lease, called by a user who may write site/ and read conf/. */
static const struct {
	const char *method;
	unsigned lease;
	enum wire_status status;
} of_leases[] = {
    {"lease.renew", OWN, WIRE_OK},
    {"lease.renew", MIXED, WIRE_DENIED},
    {"lease.renew", EMPTY, WIRE_OK},
    {"lease.renew", OVER, WIRE_OK}, /* the server reports the expiry */
    {"lease.renew", TO_COME, WIRE_BUSY},
    {"lease.revoke", OWN, WIRE_OK},
    {"lease.revoke", MIXED, WIRE_DENIED},
    {"lease.revoke", EMPTY, WIRE_DENIED},
    {"lease.revoke", TO_COME, WIRE_BUSY},
    {"lease.show", OWN, WIRE_OK},
    {"lease.show", MIXED, WIRE_DENIED},
    {"put", OWN, WIRE_OK},
    {"put", MIXED, WIRE_DENIED},
    {"put", EMPTY, WIRE_OK},
    {"put", TO_COME, WIRE_BUSY},
    {"lock", OWN, WIRE_OK},
    {"lock", MIXED, WIRE_DENIED},
    {"unlock", MIXED, WIRE_OK}, /* only the lock's name matters */
    {"txn", OWN, WIRE_OK},
    {"txn", MIXED, WIRE_DENIED},
    {"txn", TO_COME, WIRE_BUSY},
};

START_TEST(test_lease_requires_write_access_to_its_keys)
{
	const char *method = of_leases[_i].method;
	unsigned lease = of_leases[_i].lease;

	call(method, strcmp(method, "put") == 0 ? 3 : 2);
	if (strncmp(method, "lease.", 6) == 0) {
		mp_put_u64(&b, lease);
		mp_put_map(&b, 0);
	} else if (strcmp(method, "txn") == 0) {
		mp_put_map(&b, 1);
		mp_put_str(&b, "then");
		mp_put_array(&b, 1);
		mp_put_map(&b, 1);
		mp_put_str(&b, "put");
		mp_put_map(&b, 3);
		mp_put_kv_str(&b, "key", "site/b");
		mp_put_kv_str(&b, "value", "v");
		mp_put_kv_u64(&b, "lease", lease);
		mp_put_map(&b, 0);
	} else {
		mp_put_str(&b, "site/b");
		if (strcmp(method, "put") == 0)
			mp_put_str(&b, "v");
		mp_put_map(&b, 1);
		mp_put_kv_u64(&b, "lease", lease);
	}
	ck_assert_msg(check_call("cn:deploy", 1, NULL) == of_leases[_i].status,
	    "%s of lease %u: %s", method, lease, refusal);
	if (lease == MIXED) /* do not reveal keys of other users */
		ck_assert_ptr_null(strstr(refusal, "other"));
	ck_assert_int_eq(check_call("cn:all", 1, NULL), WIRE_OK);
	if (lease != TO_COME && lease != OVER)
		ck_assert(!is_allowed("cn:web", 1, NULL));
}
END_TEST

START_TEST(test_renewal_of_many_leases_checks_each_lease)
{
	for (int i = 0; i < 2; i++) {
		call("lease.renew", 1);
		mp_put_array(&b, 3);
		mp_put_u64(&b, OWN);
		mp_put_u64(&b, i == 0 ? EMPTY : MIXED);
		mp_put_u64(&b, OWN);
		ck_assert(is_allowed("cn:deploy", 1, NULL) == (i == 0));
	}
}
END_TEST

START_TEST(test_lock_condition_requires_read_access)
{
	static const char *const locks[] = {"site/l", "conf/l", "other"};

	for (int i = 0; i < 3; i++) {
		call("put", 3);
		mp_put_str(&b, "site/a");
		mp_put_str(&b, "v");
		mp_put_map(&b, 2);
		mp_put_kv_str(&b, "if_lock", locks[i]);
		mp_put_kv_u64(&b, "if_token", 7);
		ck_assert(is_allowed("cn:deploy", 1, NULL) == (i < 2));
	}
	ck_assert_str_eq(refusal, "cn:deploy is not allowed to read 'other'");
}
END_TEST

START_TEST(test_transaction_needs_a_right_for_its_owner)
{
	static const char *const owners[] = {"site/copy", "other"};

	machine = &stream_ops;
	for (int i = 0; i < 2; i++) {
		call("stream.append", 4);
		mp_put_str(&b, "site");
		mp_put_u64(&b, 0);
		mp_put_str(&b, "data");
		mp_put_map(&b, 3);
		mp_put_kv_str(&b, "owner", owners[i]);
		mp_put_kv_u64(&b, "transaction", 1);
		mp_put_kv_u64(&b, "timeout_ms", 1);
		ck_assert(is_allowed("cn:deploy", 1, NULL) == (i == 0));
	}
	machine = &kv_ops;
	ck_assert_str_eq(refusal, "cn:deploy is not allowed to write 'other'");
}
END_TEST

/* list PREFIX {from, to} by a user who may read site/. */
static const struct {
	const char *prefix, *from, *to;
	bool may;
} ranges[] = {
    {"", "site/a", "site/b", true},
    {"", "site/", "site0", true}, /* '0' follows '/' */
    {"s", "site/a", "site/b", true},
    {"", "site/a", "site1", false},
    {"", "site/a", "t", false},
    {"", "site/a", "", false},
    {"", "site", "site/b", false},
    {"site/", "a", "z", true},
};

START_TEST(test_range_requires_access_to_all_its_keys)
{
	for (int txn = 0; txn < 2; txn++) {
		call(txn ? "txn" : "list", 2);
		if (txn) {
			mp_put_map(&b, 1);
			mp_put_str(&b, "then");
			mp_put_array(&b, 1);
			mp_put_map(&b, 1);
			mp_put_str(&b, "range");
			mp_put_map(&b, 3);
			mp_put_kv_str(&b, "prefix", ranges[_i].prefix);
		} else {
			mp_put_str(&b, ranges[_i].prefix);
			mp_put_map(&b, 2);
		}
		mp_put_kv_str(&b, "from", ranges[_i].from);
		mp_put_kv_str(&b, "to", ranges[_i].to);
		if (txn)
			mp_put_map(&b, 0);
		ck_assert_int_eq(is_allowed("cn:web", 1, NULL), ranges[_i].may);
		ck_assert(is_allowed("cn:all", 1, NULL));
	}
}
END_TEST

/*
 * Build a transaction with a condition on one key and an operation on another.
 */
static void
txn(const char *compared, const char *op, const char *key)
{
	call("txn", 2);
	mp_put_map(&b, 2);
	mp_put_str(&b, "if");
	mp_put_array(&b, 1);
	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "rev", 0);
	mp_put_kv_str(&b, "key", compared);
	mp_put_str(&b, "else");
	mp_put_array(&b, 1);
	mp_put_map(&b, 1);
	mp_put_str(&b, op);
	mp_put_map(&b, 1 + (strcmp(op, "put") == 0));
	if (strcmp(op, "put") == 0)
		mp_put_kv_str(&b, "value", "v");
	mp_put_kv_str(&b, strcmp(op, "range") == 0 ? "prefix" : "key", key);
	mp_put_map(&b, 0);
}

START_TEST(test_txn_requires_rights_for_all_its_parts)
{
	txn("conf/a", "put", "site/a");
	ck_assert(is_allowed("cn:deploy", 1, NULL));
	txn("other", "put", "site/a");
	ck_assert(!is_allowed("cn:deploy", 1, NULL));
	txn("conf/a", "del", "conf/a");
	ck_assert(!is_allowed("cn:deploy", 1, NULL));
	txn("conf/a", "range", "conf/");
	ck_assert(is_allowed("cn:deploy", 1, NULL));
	txn("conf/a", "range", "");
	ck_assert(!is_allowed("cn:deploy", 1, NULL));
	txn("conf/a", "what", "conf/a");
	ck_assert_int_eq(check_call("cn:deploy", 1, NULL), WIRE_USAGE);
}
END_TEST

/* Operations in the list `then`, and whether a user may run them. */
static const struct {
	const char *op, *who;
	bool may;
} parts[] = {
    {"{'del':{'prefix':'site/'}}", "cn:deploy", true},
    {"{'del':{'prefix':'site/','from':'a','to':'z'}}", "cn:deploy", true},
    {"{'del':{'from':'site/a','to':'site/b'}}", "cn:deploy", true},
    {"{'del':{'from':'site/a'}}", "cn:deploy", false},
    {"{'del':{'prefix':'conf/'}}", "cn:deploy", false},
    {"{'del':{'from':'site/a','to':'site/b'}}", "cn:web", false},
    {"{'del':{'prefix':''}}", "cn:all", true},
    {"{'del':{'prefix':'raftkit/'}}", "cn:all", false},
    {"{'del':{'from':'raftkit/a','to':'raftkit/b'}}", "cn:all", false},
    {"{'del':{'from':'raftkit/'}}", "uid:0", true},
    /* Only a rule for all groups lets a client change a Kafka topic. */
    {"{'del':{'key':'raftkit/topics/site'}}", "cn:all", true},
    {"{'del':{'key':'raftkit/topics/site'}}", "cn:deploy", false},
    {"{'del':{'key':'raftkit/topics/site'}}", "cn:web", false},
    {"{'del':{'key':'raftkit/kafka/readers'}}", "cn:all", false},
    {"{'del':{'from':'a','from':'raftkit/'}}", "cn:all", false},
    {"{'del':{'prefix':'a','prefix':'raftkit/'}}", "cn:all", false},
    {"{'del':{'key':'a','key':'raftkit/groups'}}", "cn:all", false},
    {"{'txn':{'then':[{'put':{'key':'site/a','value':''}}]}}", "cn:deploy",
	true},
    {"{'txn':{'then':[{'put':{'key':'conf/a','value':''}}]}}", "cn:deploy",
	false},
    {"{'txn':{'if':[{'rev':0,'prefix':'conf/'}]}}", "cn:deploy", true},
    {"{'txn':{'if':[{'rev':0,'from':'conf/a','to':'conf/b'}]}}", "cn:deploy",
	true},
    {"{'txn':{'if':[{'rev':0,'from':'conf/a'}]}}", "cn:deploy", false},
    {"{'txn':{'if':[{'rev':0,'prefix':''}]}}", "cn:deploy", false},
};

START_TEST(test_txn_checks_ranges_and_nested_txns)
{
	call("txn", 1);
	mp_put_map(&b, 1);
	mp_put_str(&b, "then");
	mp_put_array(&b, 1);
	kvtext_pack(&b, parts[_i].op);
	ck_assert_int_eq(is_allowed(parts[_i].who, 1, NULL), parts[_i].may);
}
END_TEST

/* The state machine uses the last of two lists. fuzz_access found this case. */
START_TEST(test_duplicate_then_list_requires_admin)
{
	call("txn", 2);
	mp_put_map(&b, 2);
	for (int i = 0; i < 2; i++) {
		mp_put_str(&b, "then");
		mp_put_array(&b, 1);
		mp_put_map(&b, 1);
		mp_put_str(&b, "put");
		mp_put_map(&b, 2);
		mp_put_kv_str(&b, "key", i == 0 ? "site/a" : "raftkit/groups");
		mp_put_kv_str(&b, "value", "v");
	}
	mp_put_map(&b, 0);
	ck_assert(!is_allowed("cn:deploy", 1, NULL));
	ck_assert(!is_allowed("cn:all", 1, NULL));
	ck_assert(is_allowed("uid:0", 1, NULL));
}
END_TEST

START_TEST(test_malformed_request_is_refused)
{
	static const char *const all[] = {
	    "get", "put", "delete", "txn", "append", "list", "watch"};

	for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++)
		for (int n = 0; n < 2; n++) {
			call(all[i], (uint32_t)n);
			if (n == 1)
				mp_put_u64(&b, 7);
			ck_assert_int_eq(
			    check_call("cn:deploy", 1, NULL), WIRE_USAGE);
		}
}
END_TEST

static const struct {
	const char *text, *why;
} bad[] = {
    {"cn:a", "line 1: invalid right ''"},
    {"\n\nbob read", "line 3: invalid client 'bob'"},
    {"cn: read", "line 1"},
    {"uid:x read", "line 1"},
    {"cn:a own", "invalid right 'own'"},
    {"cn:a read 7x", "invalid group '7x'"},
    {"* read\ncn:a admin * keys", "line 2: the right 'admin' applies to"},
    {"* read * site/ # all", "line 1: a comment after a key prefix"},
    {"* read * # all", "line 1: a comment after a key prefix"},
};

START_TEST(test_invalid_rule_is_refused)
{
	struct errtext et = {""};
	struct access *a;

	ck_assert_int_eq(
	    access_parse(bad[_i].text, strlen(bad[_i].text), &a, &et), -EINVAL);
	ck_assert_msg(strstr(et.text, bad[_i].why) != NULL, "%s", et.text);
}
END_TEST

START_TEST(test_nul_byte_is_reported_with_its_line)
{
	static const char text[] = "cn:a read\n\ncn:b\0 read\ncn:c read\n";
	struct errtext et = {""};
	struct access *a;

	ck_assert_int_eq(
	    access_parse(text, sizeof(text) - 1, &a, &et), -EINVAL);
	ck_assert_str_eq(et.text, "line 3: the line contains a NUL byte");
}
END_TEST

START_TEST(test_unix_user_is_matched_by_uid)
{
	static const char text[] = "user:root write # him\n"
				   "uid:007 write * \n\n # nobody else";
	struct access *a, *was = rules;

	ck_assert_int_eq(access_parse(text, strlen(text), &a, NULL), 0);
	rules = a;
	call_with_key("put", "a");
	ck_assert(is_allowed("uid:0", 1, NULL));
	ck_assert(!is_allowed("user:root", 1, NULL));
	ck_assert(is_allowed("uid:7", 1, NULL));
	ck_assert(!is_allowed("uid:70", 1, NULL));
	access_free(a);
	rules = was;
}
END_TEST

/* Texts of the refusals for METHOD KEY by a user. */
static const struct {
	const char *method, *key, *who, *text;
} refusals[] = {
    {"get", "a", "cn:web", "cn:web is not allowed to read 'a'"},
    {"put", "site/a", "cn:web", "cn:web is not allowed to write 'site/a'"},
    {"put", "raftkit/a", "cn:all",
	"cn:all is not allowed to write 'raftkit/a': the right 'admin' is "
	"needed"},
    {"list", "", "cn:web",
	"cn:web is not allowed to send this request, which requires the right "
	"'read' for all keys"},
    {"lease.grant", "", "cn:web",
	"cn:web is not allowed to send this request, which requires the right "
	"'write' for at least one key"},
    {"snapshot", "", "cn:all",
	"cn:all is not allowed to send this request, which requires the right "
	"'backup'"},
    {"append", "news", "cn:web", "cn:web is not allowed to write 'news/'"},
    {"put", "a", "", "a client without a name is not allowed to write 'a'"},
};

START_TEST(test_a_refusal_names_the_missing_right)
{
	call_with_key(refusals[_i].method, refusals[_i].key);
	ck_assert(!is_allowed(refusals[_i].who, 1, NULL));
	ck_assert_str_eq(refusal, refusals[_i].text);
}
END_TEST

/* Rights of root and cn:web with different access files. */
static const struct {
	const char *text, *note;
	bool root, web;
} files[] = {
    {"", "", true, false},
    {"# nothing\n\n", "", true, false},
    {"cn:web write\n", "", true, true},
    /* each of these rules results in the maximum number of grants */
    {"* backup\n* backup\n* backup\n* backup\n", "", true, false},
    {"uid:0 read\ncn:web write", "", false, true},
    {"user:no-such-user-here write\ncn:web write",
	"line 1: no such user 'no-such-user-here'", true, true},
    {"cn:web write\ncn:web write 0", "line 2: no such group '0'", true, true},
};

START_TEST(test_root_keeps_access_and_unknown_names_are_noted)
{
	struct access *a, *was = rules;
	const char *warning;
	size_t next = 0;

	ck_assert_int_eq(
	    access_parse(files[_i].text, strlen(files[_i].text), &a, NULL), 0);
	warning = access_next_warning(a, &next);
	ck_assert_str_eq(warning != NULL ? warning : "", files[_i].note);
	ck_assert_ptr_null(access_next_warning(a, &next));
	ck_assert_int_eq(access_is_empty(a), _i < 2);
	rules = a;
	call_with_key("put", "a");
	ck_assert_int_eq(is_allowed("uid:0", 1, NULL), files[_i].root);
	ck_assert_int_eq(is_allowed("cn:web", 1, NULL), files[_i].web);
	ck_assert(!is_allowed("uid:1", 1, NULL));
	access_free(a);
	rules = was;
}
END_TEST

/* Rules with a syntax that the file lacks, and others that resemble them. */
static const struct {
	const char *rule, *warning;
} literals[] = {
    {"cn:web write * web/ shared/", "one key prefix"},
    {"cn:web write * web/,data/", "one key prefix"},
    {"cn:web write * orders\tbills", "one key prefix"},
    {"cn:a,cn:b write", "one name"}, {"login:a,uid:7 write", "one name"},
    {"cn:web write * web/\u00a0", "invisible"},
    {"cn:web write * \u200bweb/", "invisible"},
    {"cn:web\u00a0 write", "invisible"}, {"cn:*.example.org read", NULL},
    {"cn:web write * site/it's", NULL}, {"cn:web\twrite\t*\tweb/ \t", NULL},
    {"cn:web write * voil\u00e0", NULL}, /* ends with the byte a0 */
};

START_TEST(test_lists_and_invisible_characters_cause_a_warning)
{
	const char *rule = literals[_i].rule, *warning;
	struct access *a = NULL;
	size_t next = 0;

	ck_assert_int_eq(access_parse(rule, strlen(rule), &a, NULL), 0);
	warning = access_next_warning(a, &next);
	if (literals[_i].warning == NULL)
		ck_assert_ptr_null(warning);
	else
		ck_assert(warning != NULL &&
			  strstr(warning, literals[_i].warning) != NULL);
	access_free(a);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("access");
	TCase *t = tcase_create("access");
	int failed;

	mp_buf_init(&b);
	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_loop_test(t, test_rights_depend_on_method_key_and_group, 0,
	    sizeof(keys) / sizeof(keys[0]));
	tcase_add_loop_test(t,
	    test_lists_and_invisible_characters_cause_a_warning, 0,
	    sizeof(literals) / sizeof(literals[0]));
	tcase_add_test(t, test_delete_requires_rights_to_all_keys);
	tcase_add_loop_test(t, test_lease_requires_write_access_to_its_keys, 0,
	    sizeof(of_leases) / sizeof(of_leases[0]));
	tcase_add_test(t, test_renewal_of_many_leases_checks_each_lease);
	tcase_add_test(t, test_lock_condition_requires_read_access);
	tcase_add_loop_test(t, test_range_requires_access_to_all_its_keys, 0,
	    sizeof(ranges) / sizeof(ranges[0]));
	tcase_add_loop_test(t, test_a_refusal_names_the_missing_right, 0,
	    sizeof(refusals) / sizeof(refusals[0]));
	tcase_add_loop_test(t,
	    test_root_keeps_access_and_unknown_names_are_noted, 0,
	    sizeof(files) / sizeof(files[0]));
	tcase_add_loop_test(t, test_txn_checks_ranges_and_nested_txns, 0,
	    sizeof(parts) / sizeof(parts[0]));
	tcase_add_test(t, test_txn_requires_rights_for_all_its_parts);
	tcase_add_test(t, test_duplicate_then_list_requires_admin);
	tcase_add_test(t, test_malformed_request_is_refused);
	tcase_add_loop_test(
	    t, test_invalid_rule_is_refused, 0, sizeof(bad) / sizeof(bad[0]));
	tcase_add_test(t, test_nul_byte_is_reported_with_its_line);
	tcase_add_test(t, test_unix_user_is_matched_by_uid);
	tcase_add_test(t, test_transaction_needs_a_right_for_its_owner);
	suite_add_tcase(s, t);
	failed = run_suite(s);
	mp_buf_release(&b);
	return failed;
}
