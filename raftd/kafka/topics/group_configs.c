/*
 * group_configs.c - describe and change the settings of consumer groups.
 */
#include "raftd/kafka/topics/group_configs.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_rights.h"
#include "raftd/kafka/cluster/own_keys.h"
#include "raftd/kafka/coordinator/consumer_group.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/topics/kafka_topics.h"

/* Check the right and the name, and ask the leader for the settings. */
static void
query_settings(struct request *r, struct part *p, request_cb *cb)
{
	struct mp_buf b;

	if (p->topic.len == 0)
		p->error = KAFKA_INVALID_REQUEST;
	else if (p->topic.len > GROUPS_NAME_MAX)
		p->error = KAFKA_INVALID_GROUP_ID;
	else
		p->error = rights_check_group_name(
		    r, p->topic, coordinator_streams(r->kafka, p->topic));
	if (p->error != KAFKA_NONE)
		return;
	group_settings_put_query(&b, p->topic, false);
	request_call_internal(r, p, 1, "get", &b, CLIENT_READ, cb);
}

/* ---- DescribeConfigs ----------------------------------------------------- */

static void
on_loaded(struct request *r, struct part *p, const struct client_reply *reply)
{
	struct mp_span value;

	(void)r;
	if (own_keys_read(reply, &value, &p->rev) > 0)
		mp_put_raw(&p->records, value.p, value.len);
	if (p->records.failed)
		p->error = KAFKA_UNKNOWN_SERVER_ERROR;
}

void
group_configs_load(struct request *r, struct part *p)
{
	query_settings(r, p, on_loaded);
}

void
group_configs_list(const struct part *p, config_cb *put, void *ctx)
{
	struct group_settings s;
	char value[12];

	group_settings_read(&s, mp_span(p->records.data, p->records.len));
	for (unsigned i = 0; i < GROUP_SETTINGS; i++) {
		const struct config c = {.name = group_setting_rules[i].name,
		    .value = value,
		    .type = SETTING_INT,
		    .source = s.ms[i] != 0 ? SOURCE_GROUP : SOURCE_DEFAULT};

		(void)snprintf(value, sizeof(value), "%" PRIu32,
		    group_settings_get(&s, i));
		put(&c, ctx);
	}
}

/* ---- changes ------------------------------------------------------------- */

static void
refuse_value(struct request *r, struct part *p, enum group_setting which)
{
	const struct group_setting_rule *rule = &group_setting_rules[which];
	char why[200];

	(void)snprintf(why, sizeof(why),
	    "%s must be a number from %" PRIu64 " to %" PRIu32
	    "; raftd's setting '%s' is the lower bound",
	    rule->name, r->kafka->group_min_ms[which], rule->max_ms,
	    rule->min_option);
	p->error = KAFKA_INVALID_CONFIG;
	p->data = request_copy(r, mp_span(why, strlen(why)));
}

static void
set_value(struct request *r, struct part *p, struct group_settings *s,
    enum group_setting which, struct mp_span value)
{
	const struct known_setting bounds = {.type = SETTING_INT,
	    .least = (int64_t)r->kafka->group_min_ms[which],
	    .most = group_setting_rules[which].max_ms};
	char text[12];

	if (known_setting_read(&bounds, value, text, sizeof(text)))
		s->ms[which] = (uint32_t)strtoul(text, NULL, 10);
	else
		refuse_value(r, p, which);
}

/* Return the setting with this name, or GROUP_SETTINGS. */
static enum group_setting
find_setting(struct mp_span name)
{
	unsigned i = 0;

	while (i < GROUP_SETTINGS &&
	       !mp_span_eq(name, group_setting_rules[i].name))
		i++;
	return i;
}

static void
read_changes(struct request *r, struct part *p, bool is_incremental,
    struct group_settings *s)
{
	bool is_seen[GROUP_SETTINGS] = {false};

	r->reader = kt_reader(mp_span(p->records.data, p->records.len));
	for (int32_t n = field_count(r, 2 + 2); n > 0 && p->error == KAFKA_NONE;
	     n--) {
		const struct mp_span name = field_name(r);
		const enum group_setting which = find_setting(name);
		const int operation =
		    is_incremental ? kt_i8(&r->reader) : SETTING_SET;
		const struct mp_span value = field_text(r);

		field_end(r);
		if (which == GROUP_SETTINGS && operation == SETTING_RESET)
			continue;
		if (operation != SETTING_RESET && value.p == NULL)
			topics_set_error(p, KAFKA_INVALID_REQUEST,
			    "the value of a setting is null");
		else if (which == GROUP_SETTINGS)
			topics_set_error(p, KAFKA_INVALID_CONFIG,
			    configs_name_refusal(r, name,
				"a group has only the settings "
				"consumer.session.timeout.ms and "
				"consumer.heartbeat.interval.ms"));
		else if (is_seen[which])
			topics_set_error(p, KAFKA_INVALID_REQUEST,
			    "a setting is listed twice");
		else if (operation == SETTING_RESET)
			s->ms[which] = 0;
		else if (operation == SETTING_SET)
			set_value(r, p, s, which, value);
		else
			topics_set_error(p, KAFKA_INVALID_CONFIG,
			    "the settings of a group are not lists");
		if (which != GROUP_SETTINGS)
			is_seen[which] = true;
	}
}

static void
on_written(struct request *r, struct part *p, const struct client_reply *reply)
{
	(void)r;
	if (reply->status == WIRE_OK && !own_keys_succeeded(reply, &p->rev))
		topics_set_error(p, KAFKA_REQUEST_TIMED_OUT,
		    "other clients are changing this group: try again");
}

static void
apply_changes(struct request *r, struct part *p,
    const struct client_reply *reply, bool is_incremental)
{
	struct group_settings old, s = {.changes = 0};
	struct mp_span value = {NULL, 0};
	uint64_t rev = 0;
	struct mp_buf b;

	if (own_keys_read(reply, &value, &rev) < 0) {
		topics_set_error(p, KAFKA_UNKNOWN_SERVER_ERROR,
		    "cannot read the settings of the group");
		return;
	}
	group_settings_read(&old, value);
	if (is_incremental)
		memcpy(s.ms, old.ms, sizeof(s.ms));
	read_changes(r, p, is_incremental, &s);
	if (group_settings_get(&s, GROUP_SESSION) <=
	    group_settings_get(&s, GROUP_INTERVAL))
		topics_set_error(p, KAFKA_INVALID_CONFIG,
		    "consumer.session.timeout.ms must be greater than "
		    "consumer.heartbeat.interval.ms");
	if (p->error != KAFKA_NONE || r->validates_only ||
	    memcmp(s.ms, old.ms, sizeof(s.ms)) == 0)
		return;
	group_settings_put_change(&b, p->topic, rev, &s);
	request_call_checked(r, p, &b, on_written);
}

static void
replace_cb(struct request *r, struct part *p, const struct client_reply *reply)
{
	apply_changes(r, p, reply, false);
}

static void
update_cb(struct request *r, struct part *p, const struct client_reply *reply)
{
	apply_changes(r, p, reply, true);
}

void
group_configs_alter(struct request *r, struct part *p, bool is_incremental)
{
	query_settings(r, p, is_incremental ? update_cb : replace_cb);
}
