/*
 * etcd_snapshot.c - all keys and leases as a database file of etcd, for
 * `etcdctl snapshot save`.  A new etcd cluster can start with this file.
 *
 * The file contains the keys of one revision without their history, as after a
 * compaction, and the current leases.  The gateway reads all keys as one range,
 * and keeps them in memory until the file is sent.  The file has neither other
 * groups nor users, so a cluster with those must ask for a partial file.
 */
#include <endian.h>
#include <errno.h>
#include <openssl/evp.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/client/client.h"
#include "raftctl/lib/records/registry.h"
#include "raftd/gateway/etcd/bbolt_file.h"
#include "raftd/gateway/etcd/etcd_methods.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway_common/reply.h"

/* length of the key "MAIN_SUB": two big-endian numbers of 8 bytes, and "_" */
#define REVISION_LEN 17

/* Fields of a stored lease, from etcd's lease.proto. */
enum { STORED_ID = 1, STORED_TTL };
#define LEASE_LEN 24

struct key {
	uint64_t revision;
	/* SUB in "MAIN_SUB": position among the keys with this revision */
	uint32_t part;
	uint32_t len;
	const uint8_t *record; /* a KeyValue in rpc.answer */
};

struct lease {
	uint64_t id;
	size_t len;
	uint8_t text[LEASE_LEN];
};

struct snapshot {
	uint64_t revision;
	struct key *key;
	size_t keys;
	struct lease *lease;
	size_t leases;
	size_t output_counted; /* bytes included in process.output_bytes */
	struct bolt_bucket bucket[3];
	uint8_t compacted[REVISION_LEN];
	struct bolt *file;
	uint64_t left; /* bytes that were not sent yet */
	EVP_MD_CTX *sha;
};

/* ---- content of the file ------------------------------------------------- */

static void
put_revision(uint8_t out[REVISION_LEN], uint64_t main, uint64_t part)
{
	main = htobe64(main);
	part = htobe64(part);
	memcpy(out, &main, sizeof(main));
	out[8] = '_';
	memcpy(out + 9, &part, sizeof(part));
}

static void
key_item(const void *ctx, size_t i, struct bolt_item *it)
{
	const struct snapshot *s = ctx;
	const struct key *k = &s->key[i];

	put_revision(it->key, k->revision, k->part);
	it->key_len = REVISION_LEN;
	it->value = mp_span(k->record, k->len);
}

static void
lease_item(const void *ctx, size_t i, struct bolt_item *it)
{
	const struct snapshot *s = ctx;
	uint64_t id = htobe64(s->lease[i].id);

	memcpy(it->key, &id, sizeof(id));
	it->key_len = sizeof(id);
	it->value = mp_span(s->lease[i].text, s->lease[i].len);
}

/*
 * Return item i of the "meta" bucket.  The file has no history, so the items
 * say that it was compacted at its latest revision.
 */
static void
meta_item(const void *ctx, size_t i, struct bolt_item *it)
{
	static const char *const name[] = {
	    "finishedCompactRev", "scheduledCompactRev"};
	const struct snapshot *s = ctx;

	it->key_len = strlen(name[i]);
	memcpy(it->key, name[i], it->key_len);
	it->value = mp_span(s->compacted, REVISION_LEN);
}

/* ---- the keys ------------------------------------------------------------ */

/*
 * Compare by revision, and then by key.  The records are in memory in the order
 * of their keys, so comparing the addresses compares the keys.
 */
static int
compare_keys(const void *a, const void *b)
{
	const struct key *x = a, *y = b;

	if (x->revision != y->revision)
		return x->revision < y->revision ? -1 : 1;
	return x->record < y->record ? -1 : x->record > y->record;
}

static int
compare_lease(const void *id, const void *lease)
{
	const uint64_t *x = id;
	const struct lease *l = lease;

	return *x < l->id ? -1 : *x > l->id;
}

/*
 * Return true if the key belongs in the snapshot file.  Omit raftkit's internal
 * keys, which are useless in etcd.  Also omit a key if its lease expired after
 * the key was read.
 */
static bool
is_exported(const struct snapshot *s, struct pb record)
{
	struct mp_span key = pb_bytes(record, KV_KEY);
	uint64_t lease = pb_u64(record, KV_LEASE);

	if (registry_is_ours(key) && !registry_is_user_key(key))
		return false;
	return lease == 0 ||
	       (s->leases > 0 && bsearch(&lease, s->lease, s->leases,
				     sizeof(*s->lease), compare_lease) != NULL);
}

static size_t
count_keys(struct pb answer)
{
	struct pb_field f;
	size_t n = 0;

	while (pb_next(&answer, &f) > 0)
		n++;
	return n;
}

/*
 * Allocate memory for count elements, and add the size to process.output_bytes.
 * Return NULL if the total would exceed the limit, or if out of memory.
 */
static void *
alloc_counted(struct exchange *x, struct snapshot *s, size_t count, size_t size)
{
	if (count > PROCESS_OUTPUT_MAX / size ||
	    !exchange_may_grow(x, count * size))
		return NULL;
	s->output_counted += count * size;
	exchange_count(x, USAGE_OUTPUT, (int64_t)(count * size));
	return calloc(count > 0 ? count : 1, size);
}

static int
sort_keys(struct exchange *x, struct snapshot *s)
{
	const struct mp_buf *answer = &rpc_of(x)->answer;
	struct pb list = pb_of(mp_span(answer->data, answer->len));
	struct pb_field f;
	struct key *k;

	s->key = alloc_counted(x, s, count_keys(list), sizeof(*s->key));
	if (s->key == NULL)
		return -ENOMEM;
	while (pb_next(&list, &f) > 0) {
		if (!is_exported(s, pb_of(f.bytes)))
			continue;
		k = &s->key[s->keys++];
		k->revision = pb_u64(pb_of(f.bytes), KV_MOD);
		k->record = f.bytes.p;
		k->len = (uint32_t)f.bytes.len;
	}
	qsort(s->key, s->keys, sizeof(*s->key), compare_keys);
	for (size_t i = 1; i < s->keys; i++)
		if (s->key[i].revision == s->key[i - 1].revision)
			s->key[i].part = s->key[i - 1].part + 1;
	return 0;
}

/* ---- sending ------------------------------------------------------------- */

static void
send_blob(struct exchange *x, struct snapshot *s, const void *p, size_t len)
{
	struct mp_buf b;

	s->left -= len;
	rpc_begin(x, &b, s->revision);
	pb_put_u64(&b, SNAPSHOT_LEFT, s->left);
	pb_put_bytes(&b, SNAPSHOT_BLOB, mp_span(p, len));
	pb_put_text(&b, SNAPSHOT_VERSION, ETCD_CLUSTER_VERSION);
	rpc_send(x, &b);
}

/*
 * Send the next part of the file.  The last part is the SHA-256 digest of
 * everything before it.
 */
static void
send_next(struct exchange *x, struct snapshot *s)
{
	uint8_t digest[SHA256_DIGEST_LENGTH];
	struct mp_buf node;
	bool has_node;

	mp_buf_init(&node);
	has_node = bolt_next(s->file, &node);
	if (node.failed ||
	    (has_node ? EVP_DigestUpdate(s->sha, node.data, node.len)
		      : EVP_DigestFinal_ex(s->sha, digest, NULL)) != 1) {
		rpc_end(x, GRPC_RESOURCE_EXHAUSTED, "out of memory");
	} else if (has_node) {
		send_blob(x, s, node.data, node.len);
	} else {
		send_blob(x, s, digest, sizeof(digest));
		rpc_end(x, GRPC_OK, "");
	}
	mp_buf_release(&node);
}

void
etcd_snapshot_resume(struct exchange *x)
{
	struct snapshot *s = rpc_of(x)->stream;

	while (s != NULL && s->file != NULL && x->conn != NULL &&
	       !x->out_ended && x->out.len - x->out_sent < EXCHANGE_OUT_HIGH)
		send_next(x, s);
}

static void
begin_file(struct exchange *x)
{
	struct snapshot *s = rpc_of(x)->stream;
	int ret = sort_keys(x, s);

	put_revision(s->compacted, s->revision, 0);
	s->bucket[0] = (struct bolt_bucket){"key", s->keys, key_item, s};
	s->bucket[1] = (struct bolt_bucket){"lease", s->leases, lease_item, s};
	s->bucket[2] = (struct bolt_bucket){"meta", 2, meta_item, s};
	if (ret == 0)
		ret = bolt_new(s->bucket, 3, &s->file);
	if (ret < 0) {
		rpc_end(x, GRPC_RESOURCE_EXHAUSTED,
		    "too many keys for an etcd snapshot: use raftsnap");
		return;
	}
	s->left = bolt_size(s->file) + SHA256_DIGEST_LENGTH;
	s->sha = EVP_MD_CTX_new();
	if (s->sha == NULL || EVP_DigestInit(s->sha, EVP_sha256()) != 1)
		rpc_end(x, GRPC_RESOURCE_EXHAUSTED, "out of memory");
	else
		etcd_snapshot_resume(x);
}

/* ---- read keys and leases ------------------------------------------------ */

static void query_snapshot_leases(struct exchange *);

static int
add_lease(struct snapshot *s, struct mp_cur *list)
{
	struct lease *l = &s->lease[s->leases];
	struct mp_map m;
	struct mp_buf b;
	uint64_t ttl_ms;

	if (mp_read_mapping(list, &m) < 0 ||
	    mp_get_u64(&m, "lease", &l->id) < 0 ||
	    mp_get_u64(&m, "ttl_ms", &ttl_ms) < 0)
		return -EPROTO;
	mp_buf_init(&b);
	pb_put_u64(&b, STORED_ID, l->id);
	pb_put_u64(&b, STORED_TTL, (ttl_ms + 999) / 1000);
	if (b.failed || b.len > sizeof(l->text)) {
		mp_buf_release(&b);
		return -ENOMEM;
	}
	memcpy(l->text, b.data, b.len);
	l->len = b.len;
	mp_buf_release(&b);
	s->leases++;
	return 0;
}

static void
on_snapshot_leases(struct exchange *x, const struct client_reply *reply)
{
	struct mp_cur list;
	struct snapshot *s = rpc_of(x)->stream;
	struct lease *p;
	struct mp_map m;
	uint32_t count;
	bool more;

	if (reply_map(reply, &m) < 0 || mp_get_bool(&m, "more", &more) < 0 ||
	    reply_list(&m, "leases", &list, &count) < 0) {
		rpc_end_bad_reply(x);
		return;
	}
	p = reallocarray(s->lease, s->leases + count + 1, sizeof(*p));
	if (p == NULL) {
		rpc_end(x, GRPC_RESOURCE_EXHAUSTED, "out of memory");
		return;
	}
	s->lease = p;
	for (; count > 0; count--)
		if (add_lease(s, &list) < 0) {
			rpc_end_bad_reply(x);
			return;
		}
	if (more)
		query_snapshot_leases(x);
	else
		begin_file(x);
}

static void
query_snapshot_leases(struct exchange *x)
{
	const struct snapshot *s = rpc_of(x)->stream;

	etcd_query_leases(x, s->leases > 0 ? s->lease[s->leases - 1].id : 0,
	    on_snapshot_leases);
}

static void
on_snapshot_keys(struct exchange *x, uint64_t revision)
{
	struct snapshot *s = rpc_of(x)->stream;

	s->revision = revision;
	x->handles_errors = false;
	query_snapshot_leases(x);
}

/* ---- refuse an incomplete file ------------------------------------------- */

static void
refuse_part(struct exchange *x, const char *lacks)
{
	char text[256];

	(void)snprintf(text, sizeof(text),
	    "an etcd snapshot would lack %s: use 'raftsnap save' for a backup, "
	    "or see 'Moving back to etcd' in raftkit-etcd(7) for the keys "
	    "alone",
	    lacks);
	rpc_end(x, GRPC_FAILED_PRECONDITION, text);
}

static void
check_users(struct exchange *x)
{
	if (x->gateway->auth.table.count > 0)
		refuse_part(x, "the users and roles");
	else
		etcd_get_all(x, on_snapshot_keys);
}

static void query_groups(struct exchange *, struct mp_span after);

static void
on_groups(struct exchange *x, const struct client_reply *reply)
{
	char lacks[sizeof("the group ''") + REGISTRY_NAME_MAX];
	struct registry_page page;
	struct registry_group g;

	if (registry_page(reply->result, &page) < 0) {
		rpc_end_bad_reply(x);
		return;
	}
	while (registry_next(&page, &g) == 1) {
		if (g.removed)
			continue;
		(void)snprintf(lacks, sizeof(lacks), "the group '%s'", g.name);
		refuse_part(x, lacks);
		return;
	}
	if (page.more && page.last.len > 0)
		query_groups(x, page.last);
	else
		auth_wait(x, AUTH_LATEST, rpc_timeout_ms(x), check_users);
}

static void
query_groups(struct exchange *x, struct mp_span after)
{
	struct mp_buf b;

	mp_buf_init(&b);
	registry_put_list(&b, after);
	rpc_call(x, "list", &b, CLIENT_READ, on_groups);
}

void
etcd_snapshot(struct exchange *x, struct pb m)
{
	struct rpc *r = rpc_of(x);

	if (r->stream != NULL)
		return; /* ignore further requests */
	r->stream = calloc(1, sizeof(struct snapshot));
	if (r->stream == NULL)
		rpc_end(x, GRPC_RESOURCE_EXHAUSTED, "out of memory");
	else if (pb_u64(m, SNAPSHOT_PARTIAL) != 0)
		etcd_get_all(x, on_snapshot_keys);
	else
		query_groups(x, mp_span("", 0));
}

void
etcd_snapshot_close(struct exchange *x)
{
	struct rpc *r = rpc_of(x);
	struct snapshot *s = r->stream;

	r->stream = NULL;
	if (s == NULL)
		return;
	exchange_count(x, USAGE_OUTPUT, -(int64_t)s->output_counted);
	bolt_free(s->file);
	EVP_MD_CTX_free(s->sha);
	free(s->key);
	free(s->lease);
	free(s);
}
