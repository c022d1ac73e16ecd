/*
 * topic_keys.c - recognize the reserved keys that belong to a topic.
 */
#include "raftctl/lib/records/topic_keys.h"

#include <stdint.h>
#include <string.h>

struct mp_span
own_key_rest(struct mp_span key, const char *prefix)
{
	size_t len = strlen(prefix);

	return key.len >= len && memcmp(key.p, prefix, len) == 0
		   ? mp_span(key.p + len, key.len - len)
		   : mp_span(NULL, 0);
}

/*
 * Return the topic in GROUP/TOPIC, or an empty span.  Accept only the form that
 * own_keys_removed() writes, because no gateway would delete another one.
 */
static struct mp_span
skip_group(struct mp_span s)
{
	uint64_t group = 0;
	size_t i = 0;

	for (; i < s.len && s.p[i] >= '0' && s.p[i] <= '9'; i++) {
		group = group * 10 + (uint64_t)(s.p[i] - '0');
		if (group == 0 || group > UINT32_MAX)
			return mp_span(NULL, 0);
	}
	return i > 0 && i < s.len && s.p[i] == '/'
		   ? mp_span(s.p + i + 1, s.len - i - 1)
		   : mp_span(NULL, 0);
}

bool
own_keys_find_topic(struct mp_span key, struct mp_span *topic)
{
	*topic = own_key_rest(key, OWN_KEYS_TOPICS);
	if (topic->len == 0)
		*topic = skip_group(own_key_rest(key, OWN_KEYS_REMOVED));
	if (topic->len == 0)
		*topic = skip_group(own_key_rest(key, SETTINGS_NOTES));
	return topic->len > 0 || mp_span_eq(key, OWN_KEYS_REMOVALS) ||
	       mp_span_eq(key, SETTINGS_KEY);
}
