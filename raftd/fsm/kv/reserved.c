/*
 * reserved.c - commands that change the cluster's own records.
 */
#include "raftd/fsm/kv/reserved.h"

#include <string.h>

#include "raftctl/lib/wire/registry.h"
#include "raftd/fsm/kv/store/range.h"
#include "raftd/fsm/kv/txnargs.h"

/* Options of a put that affect the request, but not the record. */
#define REQUEST_OPTIONS                                            \
	(KV_OPT_SESSION | KV_OPT_SEQ | KV_OPT_ACK | KV_OPT_SINCE | \
	    KV_OPT_HOST_GROUP)

/*
 * Return true if the key belongs to the registry: it is REGISTRY_LAST, or
 * begins with REGISTRY_PREFIX.
 */
static bool
is_registry_key(struct mp_span key)
{
	size_t len = strlen(REGISTRY_PREFIX);

	return mp_span_eq(key, REGISTRY_LAST) ||
	       (key.len >= len && memcmp(key.p, REGISTRY_PREFIX, len) == 0);
}

static bool
is_number(struct mp_span value)
{
	for (size_t i = 0; i < value.len; i++)
		if (value.p[i] < '0' || value.p[i] > '9')
			return false;
	return value.len > 0;
}

/*
 * Remove the first word and the space after it from the text.  Return the
 * length of the word, or 0 if there is no space.
 */
static size_t
take_word(struct mp_span *text)
{
	size_t len = 0;

	while (len < text->len && text->p[len] != ' ')
		len++;
	if (len == text->len)
		return 0;
	*text = mp_span(text->p + len + 1, text->len - len - 1);
	return len;
}

/*
 * Return true if the key and value are a valid record of the group registry.
 * The key must end with a number.  The value must contain a name, a number and
 * more text.
 */
static bool
is_registry_record(struct mp_span key, struct mp_span value)
{
	size_t prefix = strlen(REGISTRY_PREFIX), len;
	struct mp_span rest = value;

	if (!is_number(mp_span(key.p + prefix, key.len - prefix)))
		return false;
	len = take_word(&rest);
	if (len == 0 || len > REGISTRY_NAME_MAX)
		return false;
	value = rest;
	len = take_word(&rest);
	return is_number(mp_span(value.p, len)) && rest.len > 0;
}

/*
 * Return true if the key was packed as a string, not as bytes.  In MessagePack,
 * a string shorter than 32 bytes has a one-byte header with its type and
 * length.
 */
static bool
is_packed_text(struct mp_span key)
{
	return key.len < 32 && key.p[-1] == (0xa0 | key.len);
}

/*
 * Return the class of senders that may submit this put.  `is_plain` means that
 * the put has no options that affect the record.
 */
static enum fsm_writer
writer_of_put(struct mp_span key, struct mp_span value, bool is_plain)
{
	if (!registry_is_ours(key))
		return FSM_WRITER_CLIENT;
	if (!is_registry_key(key))
		return FSM_WRITER_SERVER;
	if (!is_plain ||
	    (mp_span_eq(key, REGISTRY_LAST) ? !is_number(value)
					    : !is_registry_record(key, value)))
		return FSM_WRITER_NONE;
	return is_packed_text(key) ? FSM_WRITER_CLIENT : FSM_WRITER_SERVER;
}

/* ---- transactions ------------------------------------------------------ */

static enum fsm_writer
writer_of_del(const struct txn_op *o)
{
	struct range g;

	if (o->is_range) {
		range_init(&g, &o->range, false);
		return registry_is_ours(g.low) ? FSM_WRITER_NONE
					       : FSM_WRITER_CLIENT;
	}
	if (!registry_is_ours(o->key) || registry_is_user_key(o->key))
		return FSM_WRITER_CLIENT;
	return is_registry_key(o->key) ? FSM_WRITER_NONE : FSM_WRITER_SERVER;
}

static enum fsm_writer writer_of_txn(struct mp_cur);

static enum fsm_writer
writer_of_list(struct mp_cur c, uint32_t count)
{
	enum fsm_writer all = FSM_WRITER_CLIENT, one;
	struct txn_op o;

	while (count-- > 0 && txn_read_op(&c, &o, NULL) == WIRE_OK) {
		one = FSM_WRITER_CLIENT;
		if (o.kind == TXN_GET && registry_is_auth(o.key))
			one = FSM_WRITER_SERVER;
		else if (o.kind == TXN_PUT)
			one = writer_of_put(o.key, o.value,
			    !o.append && !o.keep_value && o.lease == 0 &&
				o.ttl == 0);
		else if (o.kind == TXN_DEL)
			one = writer_of_del(&o);
		else if (o.kind == TXN_NESTED)
			one = writer_of_txn(o.txn);
		if (one > all)
			all = one;
	}
	return all;
}

static bool
compares_auth(struct mp_cur c, uint32_t count)
{
	struct txn_compare m;

	while (count-- > 0 && txn_read_compare(&c, &m, NULL) == WIRE_OK)
		if (!m.is_range && registry_is_auth(m.key))
			return true;
	return false;
}

/*
 * Return the class of senders that may submit this transaction.  This function
 * is recursive, but txn_check() has limited the depth of nested transactions.
 */
static enum fsm_writer
writer_of_txn(struct mp_cur c)
{
	enum fsm_writer yes, no;
	struct txn_lists l;

	if (txn_read_lists(c, &l, NULL) != WIRE_OK)
		return FSM_WRITER_NONE;
	yes = writer_of_list(l.yes, l.yes_ops);
	no = writer_of_list(l.no, l.no_ops);
	if (yes == FSM_WRITER_CLIENT && compares_auth(l.cond, l.conds))
		yes = FSM_WRITER_SERVER;
	return yes > no ? yes : no;
}

/*
 * Return true if REGISTRY_OURS, the prefix of the cluster's internal keys,
 * occurs anywhere in the text.  Most transactions do not contain this prefix
 * and need no further check.
 */
static bool
contains_own_prefix(const uint8_t *p, size_t len)
{
	for (; len >= REGISTRY_OURS_LEN; p++, len--)
		if (*p == REGISTRY_OURS[0] &&
		    memcmp(p, REGISTRY_OURS, REGISTRY_OURS_LEN) == 0)
			return true;
	return false;
}

/* ---- commands ---------------------------------------------------------- */

/*
 * Return true if a delete resets the users of etcd clients.  An option such as
 * `prev` or `if_rev` could return the password hashes.
 */
static bool
resets_auth(const struct kv_args *a, struct mp_span key)
{
	return registry_is_auth(key) && is_packed_text(key) &&
	       (a->given & ~(unsigned)REQUEST_OPTIONS) == 0;
}

static enum fsm_writer
writer_of_delete(const struct kv_args *a)
{
	struct mp_cur keys = a->keys;
	struct mp_span key;

	for (uint32_t i = 0; i < a->key_count; i++)
		if (mp_read_bytes(&keys, &key) < 0 ||
		    (registry_is_ours(key) && !registry_is_user_key(key) &&
			!resets_auth(a, key)))
			return FSM_WRITER_NONE;
	return FSM_WRITER_CLIENT;
}

enum fsm_writer
reserved_writer(unsigned method, const struct kv_args *a)
{
	switch (method) {
	case KV_PUT:
		return writer_of_put(a->key, a->value,
		    (a->given & ~(unsigned)REQUEST_OPTIONS) == 0);
	case KV_INCR:
		return registry_is_ours(a->key) ? FSM_WRITER_NONE
						: FSM_WRITER_CLIENT;
	case KV_APPEND: /* creates keys that begin with the topic and "/" */
		return registry_is_ours(a->key) ||
			       (a->key.len == REGISTRY_OURS_LEN - 1 &&
				   memcmp(a->key.p, REGISTRY_OURS,
				       a->key.len) == 0)
			   ? FSM_WRITER_NONE
			   : FSM_WRITER_CLIENT;
	case KV_DELETE:
		return writer_of_delete(a);
	case KV_TXN:
		return contains_own_prefix(a->txn.p, a->txn_len)
			   ? writer_of_txn(a->txn)
			   : FSM_WRITER_CLIENT;
	default:
		return FSM_WRITER_CLIENT;
	}
}
