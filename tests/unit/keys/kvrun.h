/*
 * kvrun.h - a long, repeatable sequence of commands of all kinds.
 *
 * It shows whether different versions of the key-value store reach the same
 * state.  It only uses functions of the first release, so that an old version
 * can also compute the numbers in test_level.c.
 */
#ifndef TESTS_UNIT_KEYS_KVRUN_H
#define TESTS_UNIT_KEYS_KVRUN_H

#include <stdio.h>

#include "tests/common/random.h"
#include "tests/unit/keys/kvhelp.h"

#define KVRUN_STEPS 20000

struct kvrun {
	struct kvhelp h;
	uint64_t random;
	uint64_t seq[8];  /* of the sessions */
	uint64_t deleted; /* keys that the transaction deletes, as bits */
	bool deletes_twice;
	struct fsm_digest image;
	uint64_t image_len;
};

static inline uint64_t
kvrun_below(struct kvrun *k, uint64_t n)
{
	return (random_xor(&k->random) >> 11) % n;
}

/* Add a key, and return its number. */
static inline unsigned
kvrun_key(struct kvrun *k, const char *name)
{
	const unsigned number = (unsigned)kvrun_below(k, 40);
	char key[16];

	(void)snprintf(key, sizeof(key), "k%u", number);
	if (name != NULL)
		mp_put_str(&k->h.params, name);
	mp_put_str(&k->h.params, key);
	return number;
}

static inline void
kvrun_value(struct kvrun *k, const char *name)
{
	static const char bytes[2048] = "0123456789";
	uint64_t kind = kvrun_below(k, 8);

	if (name != NULL)
		mp_put_str(&k->h.params, name);
	mp_put_bin(&k->h.params, bytes,
	    kind == 0	? kvrun_below(k, sizeof(bytes))
	    : kind == 1 ? 0
			: 1 + kvrun_below(k, 9));
}

/* Add the options of a session in four of five cases; some numbers repeat. */
static inline void
kvrun_options(struct kvrun *k, uint32_t count)
{
	uint64_t s = kvrun_below(k, 10);
	char name[8];

	if (s >= 8) {
		mp_put_map(&k->h.params, count);
		return;
	}
	mp_put_map(&k->h.params, count + (s < 4 ? 4 : 3));
	(void)snprintf(name, sizeof(name), "s%u", (unsigned)s);
	if (kvrun_below(k, 8) != 0 || k->seq[s] == 0)
		k->seq[s]++;
	mp_put_kv_str(&k->h.params, "session", name);
	mp_put_kv_u64(&k->h.params, "seq", k->seq[s]);
	mp_put_kv_u64(&k->h.params, "ack", k->seq[s] > 20 ? k->seq[s] - 20 : 0);
	if (s < 4)
		mp_put_kv_u64(&k->h.params, "since", 1000);
}

static inline void
kvrun_operation(struct kvrun *k)
{
	uint64_t kind = kvrun_below(k, 5), key;

	mp_put_map(&k->h.params, 1);
	mp_put_str(&k->h.params, kind == 0   ? "del"
				 : kind == 1 ? "get"
				 : kind == 2 ? "range"
					     : "put");
	if (kind == 2) {
		mp_put_map(&k->h.params, 1);
		mp_put_kv_str(&k->h.params, "prefix", "k1");
		return;
	}
	mp_put_map(&k->h.params, kind < 2 ? 1 : 3);
	key = UINT64_C(1) << kvrun_key(k, "key");
	if (kind == 0) {
		k->deletes_twice |= (k->deleted & key) != 0;
		k->deleted |= key;
	}
	if (kind < 2)
		return;
	kvrun_value(k, "value");
	if (kind == 3)
		mp_put_kv_u64(&k->h.params, "lease",
		    1 + kvrun_below(k, k->h.index / 4 + 2));
	else
		mp_put_kv_bool(&k->h.params, "append", true);
}

static inline const char *
kvrun_txn(struct kvrun *k)
{
	uint32_t count = 1 + (uint32_t)kvrun_below(k, 4);

	mp_put_map(&k->h.params, 2);
	mp_put_str(&k->h.params, "if");
	mp_put_array(&k->h.params, 1);
	mp_put_map(&k->h.params, 2);
	kvrun_key(k, "key");
	mp_put_kv_bool(&k->h.params, "exists", true);
	mp_put_str(&k->h.params, kvrun_below(k, 3) == 0 ? "else" : "then");
	mp_put_array(&k->h.params, count);
	while (count-- > 0)
		kvrun_operation(k);
	kvrun_options(k, 0);
	return "txn";
}

/* Rename a key and keep its lease, as users do. */
static inline const char *
kvrun_rename(struct kvrun *k)
{
	uint64_t lease = k->h.f->leases.last_id;

	mp_put_map(&k->h.params, 1);
	mp_put_str(&k->h.params, "then");
	mp_put_array(&k->h.params, 2);
	mp_put_map(&k->h.params, 1);
	mp_put_str(&k->h.params, "del");
	mp_put_map(&k->h.params, 1);
	mp_put_kv_str(&k->h.params, "key", "renamed");
	mp_put_map(&k->h.params, 1);
	mp_put_str(&k->h.params, "put");
	mp_put_map(&k->h.params, 3);
	kvrun_key(k, "key");
	kvrun_value(k, "value");
	mp_put_kv_u64(&k->h.params, "lease", lease == 0 ? 1 : lease);
	kvrun_options(k, 0);
	return "txn";
}

static inline const char *
kvrun_put(struct kvrun *k, uint64_t kind)
{
	static const char *const flags[] = {"if_absent", "append", "prev"};

	if (kind == 3)
		mp_put_str(&k->h.params, "renamed");
	else
		kvrun_key(k, NULL);
	kvrun_value(k, NULL);
	kvrun_options(k, 1);
	if (kind < 3)
		mp_put_kv_bool(&k->h.params, flags[kind], true);
	else if (kind < 6)
		mp_put_kv_u64(&k->h.params, "ttl", 1 + kvrun_below(k, 20000));
	else if (kind == 6)
		mp_put_kv_u64(&k->h.params, "lease",
		    1 + kvrun_below(k, k->h.index / 4 + 2));
	else
		mp_put_kv_u64(&k->h.params, "if_rev", kvrun_below(k, 4));
	return "put";
}

/* Run a command for locks, leases, counters or topics. */
static inline const char *
kvrun_other(struct kvrun *k, uint64_t kind)
{
	static const char *const leases[] = {"lease.renew", "lease.revoke"};

	switch (kind) {
	case 0:
		mp_put_u64(&k->h.params, 1 + kvrun_below(k, 50000));
		kvrun_options(k, 0);
		return "lease.grant";
	case 1:
	case 2:
		mp_put_u64(
		    &k->h.params, 1 + kvrun_below(k, k->h.index / 4 + 2));
		kvrun_options(k, 0);
		return leases[kind - 1];
	case 3:
	case 4:
		kvrun_key(k, NULL);
		kvrun_options(k, 1);
		mp_put_kv_u64(&k->h.params, "ttl", 1 + kvrun_below(k, 9000));
		return "lock";
	case 5:
		kvrun_key(k, NULL);
		mp_put_u64(&k->h.params, 7);
		kvrun_options(k, 0);
		return "incr";
	case 6:
		mp_put_str(&k->h.params, "topic");
		mp_put_array(&k->h.params, 2);
		kvrun_value(k, NULL);
		kvrun_value(k, NULL);
		kvrun_options(k, 1);
		mp_put_kv_u64(&k->h.params, "ttl", 1 + kvrun_below(k, 9000));
		return "append";
	default:
		kvrun_key(k, NULL);
		kvrun_options(k, 0);
		return "delete";
	}
}

static inline void
kvrun_step(struct kvrun *k)
{
	uint64_t kind = kvrun_below(k, 24);
	const char *method;
	bool three = kind >= 4 && kind < 14;

	mp_buf_reset(&k->h.params);
	k->deleted = 0;
	k->deletes_twice = false;
	three = three || kind == 19 || kind == 20;
	mp_put_array(&k->h.params, three ? 3 : 2);
	if (kind < 3)
		method = kvrun_txn(k);
	else if (kind == 3)
		method = kvrun_rename(k);
	else if (kind < 14)
		method = kvrun_put(k, kind - 4);
	else
		method = kvrun_other(k, kind < 22 ? kind - 14 : 7);
	k->h.stamp += kvrun_below(k, 100);
	/* The first release refused such a transaction before it reached the
	 * log. */
	if (k->deletes_twice)
		(void)kv_ops.advance(k->h.f, ++k->h.index, k->h.stamp);
	else
		(void)kvhelp_apply(&k->h, method);
}

static inline int
kvrun_take(void *ctx, const void *data, size_t len)
{
	struct kvrun *k = ctx;
	const uint8_t *p = data;

	/* FNV needs no buffer, and is sufficient to detect a difference. */
	while (len-- > 0) {
		k->image.lo = (k->image.lo ^ *p++) * 0x100000001b3u;
		k->image_len++;
	}
	return 0;
}

/* Run all commands, and compute a checksum of the saved state. */
static inline void
kvrun(struct kvrun *k, uint64_t seed)
{
	memset(k, 0, sizeof(*k));
	kvhelp_init(&k->h);
	k->random = seed * 0x9e3779b97f4a7c15u + 1;
	for (int i = 0; i < KVRUN_STEPS; i++)
		kvrun_step(k);
	(void)kv_ops.save(k->h.f, kvrun_take, k);
}

#endif
