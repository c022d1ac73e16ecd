/*
 * group_settings.c - the stored settings of a consumer group.
 */
#include "raftd/kafka/coordinator/group_settings.h"

/*
 * The numbers are those of Kafka's class GroupCoordinatorConfig, except for the
 * default interval, which is five seconds there.
 *
 * NOTE: librdkafka also uses the interval as the timeout of the request.
 */
const struct group_setting_rule group_setting_rules[GROUP_SETTINGS] = {
    [GROUP_SESSION] = {"consumer.session.timeout.ms", 45000, 60000,
	"kafka-session-min"},
    [GROUP_INTERVAL] = {"consumer.heartbeat.interval.ms", 3000, 15000,
	"kafka-heartbeat-min"},
};

static struct own_key
key_of(struct mp_span group)
{
	return own_key_add(own_key(REGISTRY_CONSUMERS), group);
}

uint32_t
group_settings_get(const struct group_settings *s, enum group_setting which)
{
	return s->ms[which] != 0 ? s->ms[which]
				 : group_setting_rules[which].default_ms;
}

void
group_settings_read(struct group_settings *s, struct mp_span value)
{
	struct mp_cur c = mp_cur_span(value);
	struct mp_map m;
	const bool is_map = value.len > 0 && mp_scan(value.p, value.len) == 0 &&
			    mp_read_mapping(&c, &m) == 0;

	for (unsigned i = 0; i < GROUP_SETTINGS; i++) {
		const struct group_setting_rule *rule = &group_setting_rules[i];
		uint64_t ms = 0;

		if (is_map)
			(void)mp_opt_u64(&m, rule->name, &ms);
		s->ms[i] = ms <= rule->max_ms ? (uint32_t)ms : 0;
	}
}

void
group_settings_put_query(struct mp_buf *b, struct mp_span group, bool is_stale)
{
	const struct own_key key = key_of(group);

	mp_buf_init(b);
	mp_put_array(b, 2);
	mp_put_strn(b, key.text, key.len);
	mp_put_map(b, is_stale);
	if (is_stale)
		mp_put_kv_str(b, "read", "stale");
}

void
group_settings_put_change(struct mp_buf *b, struct mp_span group, uint64_t rev,
    const struct group_settings *s)
{
	struct mp_buf value;
	uint32_t count = 0;

	for (unsigned i = 0; i < GROUP_SETTINGS; i++)
		count += s->ms[i] != 0;
	mp_buf_init(&value);
	mp_put_map(&value, count);
	for (unsigned i = 0; i < GROUP_SETTINGS; i++)
		if (s->ms[i] != 0)
			mp_put_kv_u64(
			    &value, group_setting_rules[i].name, s->ms[i]);
	own_keys_begin(b, 1);
	own_keys_if(b, key_of(group), rev);
	own_keys_then(b, 2);
	if (count > 0)
		own_keys_put(b, key_of(group), value.data, value.len);
	else
		own_keys_delete(b, key_of(group));
	own_keys_put(b, own_key(GROUP_SETTINGS_CHANGES), "", 0);
	b->failed |= value.failed;
	mp_buf_release(&value);
}
