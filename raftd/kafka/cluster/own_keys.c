/*
 * own_keys.c - transactions on the keys of this process in the first group.
 */
#include "raftd/kafka/cluster/own_keys.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/lib/client/client.h"
#include "raftd/gateway_common/reply.h"

struct own_key
own_key(const char *text)
{
	struct own_key key;

	key.len = (size_t)snprintf(key.text, sizeof(key.text), "%s", text);
	return key;
}

struct own_key
own_key_add(struct own_key key, struct mp_span name)
{
	size_t room = sizeof(key.text) - key.len;
	size_t len = name.len < room ? name.len : room;

	if (len > 0)
		memcpy(key.text + key.len, name.p, len);
	key.len += len;
	return key;
}

struct mp_span
own_key_rest(struct mp_span key, const char *prefix)
{
	size_t len = strlen(prefix);

	return key.len >= len && memcmp(key.p, prefix, len) == 0
		   ? mp_span(key.p + len, key.len - len)
		   : mp_span(NULL, 0);
}

struct own_key
own_keys_topic(struct mp_span topic)
{
	return own_key_add(own_key(OWN_KEYS_TOPICS), topic);
}

struct own_key
own_keys_removed(uint32_t group, struct mp_span topic)
{
	struct own_key key;

	key.len = (size_t)snprintf(
	    key.text, sizeof(key.text), OWN_KEYS_REMOVED "%u/", group);
	return own_key_add(key, topic);
}

void
own_keys_begin(struct mp_buf *b, uint32_t comparisons)
{
	mp_buf_init(b);
	mp_put_array(b, 1);
	mp_put_map(b, 2);
	mp_put_str(b, "if");
	mp_put_array(b, comparisons);
}

void
own_keys_if(struct mp_buf *b, struct own_key key, uint64_t rev)
{
	mp_put_map(b, 2);
	mp_put_kv_bin(b, "key", key.text, key.len);
	mp_put_kv_u64(b, "rev", rev);
}

void
own_keys_then(struct mp_buf *b, uint32_t operations)
{
	mp_put_str(b, "then");
	mp_put_array(b, operations);
}

void
own_keys_put(
    struct mp_buf *b, struct own_key key, const void *value, size_t len)
{
	mp_put_map(b, 1);
	mp_put_str(b, "put");
	mp_put_map(b, 2);
	mp_put_kv_bin(b, "key", key.text, key.len);
	mp_put_kv_bin(b, "value", value, len);
}

void
own_keys_delete(struct mp_buf *b, struct own_key key)
{
	mp_put_map(b, 1);
	mp_put_str(b, "del");
	mp_put_map(b, 1);
	mp_put_kv_bin(b, "key", key.text, key.len);
}

bool
own_keys_succeeded(const struct client_reply *r, uint64_t *rev)
{
	bool succeeded = false;
	struct mp_map m;

	return r->status == WIRE_OK && reply_map(r, &m) == 0 &&
	       mp_get_bool(&m, "succeeded", &succeeded) == 0 &&
	       mp_get_u64(&m, "rev", rev) == 0 && succeeded;
}

int
own_keys_read(
    const struct client_reply *r, struct mp_span *value, uint64_t *rev)
{
	struct mp_cur c = mp_cur_span(r->result);
	struct mp_map m;

	if (r->status == WIRE_OK && mp_peek(&c) == MP_NIL)
		return 0;
	return r->status != WIRE_OK || mp_read_mapping(&c, &m) < 0 ||
		       mp_get_bytes(&m, "value", value, SIZE_MAX) < 0 ||
		       mp_get_u64(&m, "mod_rev", rev) < 0
		   ? -EPROTO
		   : 1;
}

uint64_t
own_keys_created(const struct client_reply *r)
{
	uint64_t rev = 0;
	struct mp_map m;

	if (reply_map(r, &m) == 0)
		(void)mp_opt_u64(&m, "create_rev", &rev);
	return rev;
}

void
own_keys_put_list(
    struct mp_buf *b, const char *prefix, struct mp_span after, bool is_stale)
{
	mp_buf_init(b);
	mp_put_array(b, 2);
	mp_put_str(b, prefix);
	mp_put_map(b, (after.len > 0) + is_stale);
	if (after.len > 0)
		mp_put_kv_bin(b, "after", after.p, after.len);
	if (is_stale)
		mp_put_kv_str(b, "read", "stale");
}
