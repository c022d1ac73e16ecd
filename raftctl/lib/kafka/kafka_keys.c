/*
 * kafka_keys.c - the keys of the Kafka service, and transactions on them.
 */
#include "raftctl/lib/kafka/kafka_keys.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define TOPIC_LEN_MAX 249 /* as in Kafka */

/* ---- names --------------------------------------------------------------- */

bool
topics_is_name(struct mp_span s)
{
	if (s.p == NULL || s.len == 0 || s.len > TOPIC_LEN_MAX ||
	    mp_span_eq(s, ".") || mp_span_eq(s, ".."))
		return false;
	for (size_t i = 0; i < s.len; i++)
		if (!(s.p[i] >= 'a' && s.p[i] <= 'z') &&
		    !(s.p[i] >= 'A' && s.p[i] <= 'Z') &&
		    !(s.p[i] >= '0' && s.p[i] <= '9') && s.p[i] != '.' &&
		    s.p[i] != '_' && s.p[i] != '-')
			return false;
	return true;
}

uint32_t
kt_hash(struct mp_span s)
{
	uint32_t n = 2166136261u;

	for (size_t i = 0; i < s.len; i++)
		n = (n ^ s.p[i]) * 16777619u;
	return n;
}

unsigned
coordinator_slot(struct mp_span consumers)
{
	return kt_hash(consumers) % COORDINATOR_SLOTS;
}

void
own_keys_read_slots(struct mp_span s, uint32_t group[COORDINATOR_SLOTS])
{
	unsigned slot = 0;

	memset(group, 0, COORDINATOR_SLOTS * sizeof(group[0]));
	for (size_t i = 0; i < s.len && slot < COORDINATOR_SLOTS; i++)
		if (s.p[i] == ',')
			slot++;
		else
			group[slot] = group[slot] * 10 + (s.p[i] - '0');
}

/* ---- keys ---------------------------------------------------------------- */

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

struct own_key
own_keys_settings(uint32_t group, struct mp_span topic)
{
	struct own_key key;

	key.len = (size_t)snprintf(
	    key.text, sizeof(key.text), SETTINGS_NOTES "%u/", group);
	return own_key_add(key, topic);
}

struct own_key
transaction_note_key(uint32_t group, uint64_t number)
{
	struct own_key key;

	key.len = (size_t)snprintf(key.text, sizeof(key.text),
	    TRANSACTION_NOTES "%u/%" PRIu64, group, number);
	return key;
}

/* ---- transactions -------------------------------------------------------- */

static void
put_key(struct mp_buf *b, const struct own_key *key)
{
	mp_put_str(b, "key");
	mp_put_strn(b, key->text, key->len);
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
	put_key(b, &key);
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
	put_key(b, &key);
	mp_put_kv_bin(b, "value", value, len);
}

void
own_keys_delete(struct mp_buf *b, struct own_key key)
{
	mp_put_map(b, 1);
	mp_put_str(b, "del");
	mp_put_map(b, 1);
	put_key(b, &key);
}

void
own_keys_put_removal(struct mp_buf *b, struct mp_span topic,
    const struct removal_note *note, unsigned count)
{
	own_keys_then(b, 2 + count);
	own_keys_delete(b, own_keys_topic(topic));
	own_keys_put(b, own_key(OWN_KEYS_REMOVALS), "", 0);
	for (unsigned i = 0; i < count; i++)
		own_keys_put(b, own_keys_removed(note[i].group, topic),
		    REMOVAL_OFFSETS,
		    note[i].has_only_offsets ? strlen(REMOVAL_OFFSETS) : 0);
}

void
own_keys_end_removal(
    struct mp_buf *b, uint32_t group, struct mp_span topic, uint64_t rev)
{
	const struct own_key key = own_keys_removed(group, topic);

	own_keys_begin(b, 1);
	own_keys_if(b, key, rev);
	own_keys_then(b, 2);
	own_keys_delete(b, key);
	own_keys_put(b, own_key(OWN_KEYS_REMOVALS), "", 0);
}

void
settings_put_notes(struct mp_buf *b, struct mp_span topic,
    const struct partition_record *layout, uint32_t more)
{
	own_keys_then(b, 1 + layout->groups + more);
	own_keys_put(b, own_key(SETTINGS_KEY), "", 0);
	for (unsigned i = 0; i < layout->groups; i++)
		own_keys_put(
		    b, own_keys_settings(layout->group[i], topic), "", 0);
}

void
own_keys_change_topic(struct mp_buf *b, struct mp_span topic, uint64_t rev,
    const struct partition_record *layout, const struct mp_buf *record)
{
	own_keys_begin(b, 1);
	own_keys_if(b, own_keys_topic(topic), rev);
	settings_put_notes(b, topic, layout, 1);
	own_keys_put(b, own_keys_topic(topic), record->data, record->len);
	b->failed |= record->failed;
}

void
own_keys_end_settings(
    struct mp_buf *b, uint32_t group, struct mp_span topic, uint64_t rev)
{
	const struct own_key note = own_keys_settings(group, topic);

	own_keys_begin(b, 1);
	own_keys_if(b, note, rev);
	own_keys_then(b, 1);
	own_keys_delete(b, note);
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
