/*
 * alarm.c - the alarm NOSPACE, as activated by clients.
 */
#include "raftd/fsm/kv/alarm.h"

#include "raftd/fsm/kv/store/kvstore.h"
#include "raftd/fsm/write_result.h"

bool
alarm_is_active(const struct fsm *f)
{
	return f->alarms > 0 && !f->old.ignored_alarms;
}

enum wire_status
alarm_apply(struct fsm *f, const struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	bool activates = a->method == KV_ALARM_ACTIVATE;
	uint8_t text[ALARM_KEY_LEN];
	struct mp_span key = alarm_make_key(a->number, text);
	struct tree_path path;
	bool changes = (kvstore_find(f, key, &path) == NULL) == activates;
	int ret = 0;

	if (changes && activates && f->alarms >= ALARMS_MAX)
		return kvargs_fail(err, WIRE_USAGE,
		    "too many alarms: the limit is %u", (unsigned)ALARMS_MAX);
	if (changes && activates)
		ret = kvstore_put(
		    f, f->rev + 1, &path, key, mp_span(NULL, 0), false, NULL);
	else if (changes)
		ret = kvstore_delete(f, f->rev + 1, &path, 0);
	if (ret < 0)
		return kvargs_no_memory(err);
	if (reply == NULL)
		return WIRE_OK;
	write_result_begin(reply, f->rev, f->group, 1);
	mp_put_kv_bool(reply, "changed", changes);
	return WIRE_OK;
}

enum wire_status
alarm_list(struct fsm *f, struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	uint8_t text[ALARM_KEY_LEN];
	struct mp_span key = alarm_make_key(a->number, text);
	struct tree_pos pos = tree_seek(&f->tree, key.p, key.len);
	uint64_t member[ALARMS_MAX];
	const struct record *r;
	uint32_t count = 0;

	(void)err;
	while (count < ALARMS_MAX && (r = tree_next_live(&pos)) != NULL &&
	       alarm_has_prefix(r))
		count += alarm_read_member(r, &member[count]);
	mp_put_map(reply, 3);
	mp_put_kv_u64(reply, "rev", f->rev);
	mp_put_kv_u64(reply, "group", f->group);
	mp_put_str(reply, "members");
	mp_put_array(reply, count);
	for (uint32_t i = 0; i < count; i++)
		mp_put_u64(reply, member[i]);
	return WIRE_OK;
}
