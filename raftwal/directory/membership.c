/*
 * membership.c - encode the payload of RECORD_CONFIG: the members of a group.
 */
#include "raftwal/directory/membership.h"

static bool
is_given(const char *text)
{
	return text != NULL && text[0] != '\0';
}

void
membership_begin(struct mp_buf *b, const struct membership *m)
{
	mp_put_map(b, 2 + (m->removed_count > 0) + (m->removed_floor > 0));
	mp_put_kv_bool(b, "joint", m->joint);
	mp_put_str(b, "members");
	mp_put_array(b, m->count);
}

void
membership_put(struct mp_buf *b, const struct membership_member *m)
{
	mp_put_map(b, 3 + is_given(m->name) + is_given(m->zone) +
			  (m->priority != 0) + m->promote + m->leaving);
	mp_put_kv_u64(b, "id", m->id);
	mp_put_kv_u64(b, "voter", m->voter);
	mp_put_kv_str(b, "address", m->address);
	if (is_given(m->name))
		mp_put_kv_str(b, "name", m->name);
	if (is_given(m->zone))
		mp_put_kv_str(b, "zone", m->zone);
	if (m->priority != 0)
		mp_put_kv_u64(b, "priority", m->priority);
	if (m->promote)
		mp_put_kv_bool(b, "promote", true);
	if (m->leaving)
		mp_put_kv_bool(b, "leaving", true);
}

void
membership_end(struct mp_buf *b, const struct membership *m)
{
	if (m->removed_count > 0) {
		mp_put_str(b, "removed");
		mp_put_array(b, m->removed_count);
		for (uint32_t i = 0; i < m->removed_count; i++)
			mp_put_u64(b, m->removed[i]);
	}
	if (m->removed_floor > 0)
		mp_put_kv_u64(b, "removed_floor", m->removed_floor);
}
