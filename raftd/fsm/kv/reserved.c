/*
 * reserved.c - commands that change the cluster's own records.
 */
#include "raftd/fsm/kv/reserved.h"

#include <string.h>

#include "raftctl/lib/records/partition_record.h"
#include "raftctl/lib/records/registry.h"
#include "raftctl/lib/records/replica_set.h"
#include "raftctl/lib/records/topic_keys.h"
#include "raftd/fsm/kv/memory/tree.h"

#define TOPIC_LEN_MAX 255 /* as in a stream group */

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

/* Return true if the key has the number of a group, and then this suffix. */
static bool
is_group_key(struct mp_span key, const char *suffix)
{
	const size_t before = strlen(REGISTRY_PREFIX), after = strlen(suffix);

	return key.len > before + after &&
	       is_number(mp_span(key.p + before, key.len - before - after)) &&
	       mp_span_eq(mp_span(key.p + key.len - after, after), suffix);
}

bool
reserved_is_replica_set(struct mp_span key)
{
	return is_registry_key(key) && is_group_key(key, REGISTRY_PLACE_SUFFIX);
}

static bool
is_registry_value(struct mp_span key, struct mp_span value)
{
	struct replica_set set;

	if (mp_span_eq(key, REGISTRY_LAST) ||
	    is_group_key(key, REGISTRY_REV_SUFFIX))
		return is_number(value);
	if (reserved_is_replica_set(key))
		return replica_set_read(value, &set) == 0;
	return is_registry_record(key, value);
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
 * Return true if the key of a transaction was packed as a string.  A string of
 * 32 bytes or more has a type, followed by one or two bytes for its length.
 */
static bool
is_any_text(struct mp_span key)
{
	if (key.len < 32)
		return is_packed_text(key);
	return key.len < 256 ? key.p[-2] == 0xd9 && key.p[-1] == key.len
			     : key.p[-3] == 0xda;
}

static bool
is_topic_value(struct mp_span key, struct mp_span value)
{
	struct partition_record layout;

	if (own_key_rest(key, OWN_KEYS_TOPICS).p == NULL)
		return value.len == 0 || mp_span_eq(value, REMOVAL_OFFSETS);
	if (partition_record_read(value, &layout) < 0)
		return false;
	partition_record_release(&layout);
	/* A stream group refuses higher limits. */
	return layout.settings.retention_ms <= INT64_MAX &&
	       layout.settings.retention_bytes <= INT64_MAX;
}

bool
reserved_changes_topic(const struct fsm_touch *t, struct mp_span *topic)
{
	if (t->object != FSM_KEY || t->is_simple ||
	    !own_keys_find_topic(t->name, topic) ||
	    topic->len > TOPIC_LEN_MAX || !is_any_text(t->name))
		return false;
	if (t->use == FSM_STORES)
		return t->is_plain && is_topic_value(t->name, t->value);
	return t->use == FSM_CHANGES && topic->len > 0;
}

/*
 * A gateway writes REGISTRY_AUTH in the name of its client, so that the access
 * rules apply.  It packs this key as text, but all keys of clients as bytes.
 */
static enum fsm_writer
writer_of_put(const struct fsm_touch *t)
{
	struct mp_span key = t->name, value = t->value;

	if (registry_is_auth(key) && t->is_simple && is_packed_text(key))
		return FSM_WRITER_GATEWAY;
	if (!is_registry_key(key))
		return FSM_WRITER_SERVER;
	if (!t->is_plain || !is_registry_value(key, value))
		return FSM_WRITER_NONE;
	return is_packed_text(key) ? FSM_WRITER_CLIENT : FSM_WRITER_SERVER;
}

/*
 * A simple delete can reset the users of etcd clients.  It must be plain,
 * because an option such as `prev` or `if_rev` could return the password
 * hashes.  The processes of a server delete their keys in transactions.
 */
static enum fsm_writer
writer_of_delete(const struct fsm_touch *t)
{
	if (registry_is_disposable(t->name) ||
	    (registry_is_auth(t->name) && t->is_simple && t->is_plain &&
		is_packed_text(t->name)))
		return FSM_WRITER_CLIENT;
	return t->is_simple || (is_registry_key(t->name) &&
				   !reserved_is_replica_set(t->name))
		   ? FSM_WRITER_NONE
		   : FSM_WRITER_SERVER;
}

/* Return true if the lower bound of a range or topic is one of our keys. */
static bool
begins_in_ours(const struct fsm_touch *t)
{
	struct mp_span name = t->name, from = t->from;

	if (t->object == FSM_TOPIC)
		return registry_is_ours(name) ||
		       (name.len == REGISTRY_OURS_LEN - 1 &&
			   memcmp(name.p, REGISTRY_OURS, name.len) == 0);
	if (from.len > 0 && (name.len == 0 || tree_compare(from.p, from.len,
						  name.p, name.len) > 0))
		return registry_is_ours(from);
	return registry_is_ours(name);
}

enum fsm_writer
reserved_writer(const struct fsm_touch *t)
{
	struct mp_span topic;

	if (t->use == FSM_READS || t->object == FSM_NAME)
		return registry_is_auth(t->name) ? FSM_WRITER_SERVER
						 : FSM_WRITER_CLIENT;
	if (t->object == FSM_RANGE || t->object == FSM_TOPIC)
		return begins_in_ours(t) ? FSM_WRITER_NONE : FSM_WRITER_CLIENT;
	if (!registry_is_ours(t->name) || reserved_changes_topic(t, &topic))
		return FSM_WRITER_CLIENT;
	if (t->use == FSM_COMPUTES || registry_is_access(t->name))
		return FSM_WRITER_NONE;
	return t->use == FSM_STORES ? writer_of_put(t) : writer_of_delete(t);
}
