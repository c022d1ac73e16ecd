/*
 * fuzz_access.c - check that an authorized request accesses only authorized
 * keys.
 *
 * raftd checks the rights from the report of a request.  If the report omits a
 * key that the method uses, a client can bypass the check.
 *
 * The input is a byte that selects the client and the method, followed by the
 * parameters.  One client may write a/ and read b/. The other one may write all
 * keys except raftkit's own.  If a request is allowed, no other key changes,
 * and no response contains a hidden value.
 */
#include <assert.h>
#include <errno.h>

#include "raftctl/lib/records/registry.h"
#include "raftctl/lib/wire/frame.h"
#include "raftd/host/dispatch/method.h"
#include "raftd/server/rules/access.h"
#include "tests/unit/keys/kvhelp.h"

/* part of all values that the client must not read */
#define HIDDEN "\x01hidden\x02"

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

static const char rules[] =
    "cn:part write * a/\ncn:part read * b/\ncn:all write *\n";
static const char *const clients[] = {"cn:part", "cn:all"};
static const char *const methods[] = {"put", "delete", "get", "list", "append",
    "incr", "txn", "lock", "unlock", "lock.list", "lock.wait", "watch.next",
    "lease.renew", "lease.grant", "lease.revoke", "lease.list"};
#define METHODS (sizeof(methods) / sizeof(methods[0]))

/* Store a key. lease 0: no lease. */
static void
put_key(struct kvhelp *h, const char *key, const char *value, uint64_t lease)
{
	mp_buf_reset(&h->params);
	mp_put_array(&h->params, 3);
	mp_put_str(&h->params, key);
	mp_put_str(&h->params, value);
	mp_put_map(&h->params, lease != 0);
	if (lease != 0)
		mp_put_kv_u64(&h->params, "lease", lease);
	assert(kvhelp_apply(h, "put") == WIRE_OK);
}

static uint64_t
grant_lease(struct kvhelp *h)
{
	struct mp_cur c;
	struct mp_map m;
	uint64_t id;

	mp_buf_reset(&h->params);
	mp_put_array(&h->params, 2);
	mp_put_u64(&h->params, 100000);
	mp_put_map(&h->params, 0);
	assert(kvhelp_apply(h, "lease.grant") == WIRE_OK);
	c = mp_cur(h->reply.data, h->reply.len);
	assert(
	    mp_read_mapping(&c, &m) == 0 && mp_get_u64(&m, "lease", &id) == 0);
	return id;
}

static bool
begins_with(struct mp_span key, const char *prefix)
{
	return key.len >= strlen(prefix) &&
	       memcmp(key.p, prefix, strlen(prefix)) == 0;
}

/*
 * Return true if the right to write a/ includes this key.  It also includes
 * a@NAME, which contains the positions of a topic's readers.
 */
static bool
is_writable(struct mp_span key)
{
	return begins_with(key, "a/") ||
	       (begins_with(key, "a@") && key.len > 2 &&
		   memchr(key.p, '/', key.len) == NULL);
}

/* List the records that the client must not change. */
static void
list_protected(struct kvhelp *h, bool is_part, struct mp_buf *out)
{
	struct mp_cur c, records, record;
	struct mp_span key;
	struct mp_map m;
	uint32_t count;

	mp_buf_reset(&h->params);
	mp_put_array(&h->params, 2);
	/* A list of all keys leaves out raftkit's own. */
	mp_put_str(&h->params, is_part ? "" : REGISTRY_OURS);
	mp_put_map(&h->params, 0);
	assert(kvhelp_query(h, "list") == WIRE_OK);
	c = mp_cur(h->reply.data, h->reply.len);
	assert(mp_read_mapping(&c, &m) == 0);
	assert(mp_get(&m, "records", &records) == 0);
	assert(mp_read_array(&records, &count) == 0);
	for (; count > 0; count--) {
		record = records;
		assert(mp_skip(&records) == 0);
		c = record;
		assert(mp_read_mapping(&c, &m) == 0);
		assert(mp_get_bytes(&m, "key", &key, SIZE_MAX) == 0);
		if (is_part ? !is_writable(key)
			    : begins_with(key, REGISTRY_OURS))
			mp_put_raw(
			    out, record.p, (size_t)(records.p - record.p));
	}
}

/* Each store in this test has one lease, which has a hidden key. */
static int
visit_lease_keys(const void *ctx, uint64_t lease,
    bool (*visit)(void *arg, struct mp_span name), void *arg)
{
	(void)ctx;
	if (lease != 1)
		return lease == 0 ? -ENOENT : -EAGAIN;
	(void)visit(arg, mp_span("c/leased", 8));
	return 1;
}

static bool
is_allowed(
    unsigned client, const char *method, const uint8_t *params, size_t len)
{
	static struct access_grants *grants[2];
	static const struct access_leases leases = {NULL, visit_lease_keys};
	static struct access *file;
	struct wire_error err;
	struct mp_buf b;
	struct frame f;
	struct access_verdict v = {0};
	bool ok;

	if (file == NULL)
		assert(access_parse(rules, strlen(rules), &file, NULL) == 0);
	if (grants[client] == NULL) {
		grants[client] =
		    access_grants_new(file, clients[client], 1, "");
		assert(grants[client] != NULL);
	}
	mp_buf_init(&b);
	frame_put_request(&b, 1, method);
	mp_put_raw(&b, params, len);
	ok = mp_scan(b.data, b.len) == 0 &&
	     frame_parse(b.data, b.len, &f) == 0 &&
	     access_check(grants[client], &kv_ops, &f, &leases, &v, &err) ==
		 WIRE_OK;
	access_verdict_release(&v);
	mp_buf_release(&b);
	return ok;
}

static void
check_reply(const struct kvhelp *h, unsigned client)
{
	assert(client != 0 || h->reply.len == 0 ||
	       memmem(h->reply.data, h->reply.len, HIDDEN, strlen(HIDDEN)) ==
		   NULL);
}

static void
run_query(struct kvhelp *h, unsigned client, const char *method)
{
	uint64_t since = 0;

	(void)kvhelp_query(h, method);
	check_reply(h, client);
	mp_buf_reset(&h->reply);
	if (strcmp(method, "watch.next") == 0)
		(void)kv_ops.history->poll(h->f,
		    mp_span(h->params.data, h->params.len), &since, true,
		    &h->reply, &h->err);
	else if (strcmp(method, "lock.wait") == 0)
		(void)kv_ops.waits->answer(h->f,
		    mp_span(h->params.data, h->params.len), true, &h->reply,
		    &h->err);
	check_reply(h, client);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct mp_buf before, after;
	const char *method;
	unsigned client;
	struct kvhelp h;

	if (size < 2 || memmem(data, size, HIDDEN, strlen(HIDDEN)) != NULL)
		return 0;
	method = methods[data[0] % METHODS];
	client = data[0] / METHODS % 2;
	if (!is_allowed(client, method, data + 1, size - 1))
		return 0;
	kvhelp_init(&h);
	assert(kvhelp_rules(&h, 2, WIRE_VALUE_LEN_MAX) == WIRE_OK);
	mp_buf_init(&before);
	mp_buf_init(&after);
	put_key(&h, "a/own", "own", 0);
	put_key(&h, "b/seen", "seen", 0);
	put_key(&h, "a", HIDDEN "1", 0);
	put_key(&h, "a@r/x", HIDDEN "5", 0);
	put_key(&h, "c/leased", HIDDEN "2", grant_lease(&h));
	put_key(&h, "c/1", HIDDEN "3", 0);
	put_key(&h, "raftkit/groups", HIDDEN "4", 0);
	list_protected(&h, client == 0, &before);
	mp_buf_reset(&h.params);
	mp_put_raw(&h.params, data + 1, size - 1);
	run_query(&h, client, method);
	(void)kvhelp_apply(&h, method);
	check_reply(&h, client);
	list_protected(&h, client == 0, &after);
	assert(before.len > 0 && before.len == after.len &&
	       memcmp(before.data, after.data, before.len) == 0);
	mp_buf_release(&before);
	mp_buf_release(&after);
	kvhelp_release(&h);
	return 0;
}
