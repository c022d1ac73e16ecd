/*
 * group_record.c - encode and decode the stored form of a consumer group.
 */
#include "raftd/kafka/coordinator/group_record.h"

#define TEXT_MAX INT16_MAX /* longest string in Kafka's protocol */

static void
put_text(struct mp_buf *b, const char *key, const struct mp_buf *text)
{
	mp_put_kv_bin(b, key, consumer_groups_text(text).p, text->len);
}

static void
put_group(struct mp_buf *b, const struct group *g, bool with_members)
{
	const struct member *m;

	mp_put_map(b, 5);
	put_text(b, "type", &g->type);
	put_text(b, "protocol", &g->protocol);
	mp_put_kv_u64(b, "generation", (uint64_t)g->generation);
	if (g->leader != NULL)
		put_text(b, "leader", &g->leader->id);
	else
		mp_put_kv_bin(b, "leader", "", 0);
	mp_put_str(b, "members");
	mp_put_array(b, with_members ? g->count : 0);
	for (m = TAILQ_FIRST(&g->members); with_members && m != NULL;
	     m = TAILQ_NEXT(m, link)) {
		mp_put_map(b, 9 + m->has_who);
		if (m->has_who)
			put_text(b, "who", &m->who);
		put_text(b, "id", &m->id);
		put_text(b, "instance", &m->instance);
		put_text(b, "client", &m->client);
		put_text(b, "host", &m->host);
		put_text(b, "protocols", &m->protocols);
		mp_put_kv_u64(b, "protocol_count", (uint64_t)m->protocol_count);
		put_text(b, "assignment", &m->assignment);
		mp_put_kv_u64(b, "session_ms", m->session_ms);
		mp_put_kv_u64(b, "rebalance_ms", m->rebalance_ms);
	}
}

void
group_record_put(struct mp_buf *b, const struct group *g, size_t len_max)
{
	struct mp_buf record;

	mp_buf_init(&record);
	if (g->count > 0 || g->is_kept)
		put_group(&record, g, true);
	if (record.len > len_max) {
		mp_buf_reset(&record);
		put_group(&record, g, false);
	}
	mp_put_bin(b, consumer_groups_text(&record).p, record.len);
	b->failed |= record.failed;
	mp_buf_release(&record);
}

static bool
read_member(struct mp_cur *list, struct join *j, struct mp_span *assignment)
{
	struct mp_map m;
	uint64_t count;

	j->who = mp_span(NULL, 0);
	if (mp_read_mapping(list, &m) < 0 ||
	    mp_opt_bytes(&m, "who", &j->who, TEXT_MAX) < 0 ||
	    mp_get_bytes(&m, "id", &j->member, TEXT_MAX) < 0 ||
	    mp_get_bytes(&m, "instance", &j->instance, TEXT_MAX) < 0 ||
	    mp_get_bytes(&m, "client", &j->client, TEXT_MAX) < 0 ||
	    mp_get_bytes(&m, "host", &j->host, TEXT_MAX) < 0 ||
	    mp_get_bytes(&m, "protocols", &j->protocols, INT32_MAX) < 0 ||
	    mp_get_u64(&m, "protocol_count", &count) < 0 ||
	    mp_get_bytes(&m, "assignment", assignment, INT32_MAX) < 0 ||
	    mp_get_u64(&m, "session_ms", &j->session_ms) < 0 ||
	    mp_get_u64(&m, "rebalance_ms", &j->rebalance_ms) < 0 ||
	    count > j->protocols.len || j->rebalance_ms > INT32_MAX)
		return false;
	j->protocol_count = (int32_t)count;
	return true;
}

/* Read the record up to its members.  Return their number, or 0 if invalid. */
static uint32_t
read_group(struct mp_span record, struct stored_group *out, struct mp_cur *list)
{
	struct mp_cur c = mp_cur_span(record);
	struct stored_group s = *out;
	uint64_t generation;
	struct mp_map m;
	uint32_t count;

	if (mp_scan(record.p, record.len) < 0 || mp_read_mapping(&c, &m) < 0 ||
	    mp_get_bytes(&m, "type", &s.type, TEXT_MAX) < 0 ||
	    mp_get_bytes(&m, "protocol", &s.protocol, TEXT_MAX) < 0 ||
	    mp_get_bytes(&m, "leader", &s.leader, TEXT_MAX) < 0 ||
	    mp_get_u64(&m, "generation", &generation) < 0 ||
	    generation > INT32_MAX / 2 || mp_get(&m, "members", list) < 0 ||
	    mp_read_array(list, &count) < 0)
		return 0;
	s.generation = (int32_t)generation;
	*out = s;
	return count;
}

void
group_record_restore(struct consumer_groups *gs, struct mp_span group,
    struct mp_span record, uint64_t now_ms)
{
	const struct mp_span none = mp_span("", 0);
	struct stored_group s = {group, none, none, none, 0};
	struct mp_cur list;
	uint32_t count = read_group(record, &s, &list);
	struct group *g = consumer_groups_restore(gs, &s);
	struct join j = {.group = group, .type = s.type};
	struct mp_span assignment;

	for (; g != NULL && count > 0 && read_member(&list, &j, &assignment);
	     count--)
		consumer_groups_restore_member(
		    gs, g, &s, &j, assignment, now_ms);
}
