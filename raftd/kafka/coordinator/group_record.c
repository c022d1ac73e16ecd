/*
 * group_record.c - encode and decode the stored form of a consumer group.
 */
#include "raftd/kafka/coordinator/group_record.h"

#include "raftd/kafka/coordinator/partition_owners.h"
#include "raftd/kafka/protocol/kafka_types.h"

#define TEXT_MAX INT16_MAX /* longest string in Kafka's protocol */

static void
put_text(struct mp_buf *b, const char *key, const struct mp_buf *text)
{
	mp_put_kv_bin(b, key, consumer_groups_text(text).p, text->len);
}

static void
put_owners(struct mp_buf *b, const struct group *g)
{
	struct mp_buf all;
	struct member *m;
	unsigned number = 0;

	TAILQ_FOREACH (m, &g->members, link)
		m->number = ++number;
	mp_buf_init(&all);
	for (uint32_t i = 0; i < g->owners->topics; i++) {
		const struct owned_topic *t = g->owners->topic[i];

		kt_put_compact(&all, t->name);
		kt_put_varint(&all, t->id);
		kt_put_varint(&all, t->count);
		for (uint32_t n = 0; n < t->count; n++) {
			const struct owned_partition *p = &t->partition[n];

			kt_put_varint(
			    &all, p->owner == NULL
				      ? 0
				      : 2 * p->owner->number + p->is_revoked);
			if (p->owner != NULL)
				kt_put_varint(&all, (uint64_t)p->epoch);
		}
	}
	put_text(b, "owners", &all);
	b->failed |= all.failed;
	mp_buf_release(&all);
}

static void
put_deleted(struct mp_buf *b, const struct owners *o)
{
	struct mp_buf all;

	mp_buf_init(&all);
	for (uint32_t i = 0; i < o->topics; i++)
		if (o->topic[i]->deletion != 0)
			kt_put_compact(&all, o->topic[i]->name);
	put_text(b, "deleted", &all);
	b->failed |= all.failed;
	mp_buf_release(&all);
}

static void
put_epochs(struct mp_buf *b, const struct member *m)
{
	mp_put_kv_u64(b, "epoch", (uint64_t)m->epoch);
	mp_put_kv_u64(b, "previous", (uint64_t)m->previous_epoch);
	mp_put_kv_bool(b, "kip848", m->is_kip848);
	mp_put_kv_bool(b, "away", m->is_away);
	put_text(b, "pattern", &m->pattern);
	put_text(b, "rack", &m->rack);
}

static void
put_group(struct mp_buf *b, const struct group *g, bool with_members)
{
	const bool has_owners = with_members && g->owners != NULL;
	const bool has_deleted = has_owners && g->owners->deletions > 0;
	const struct member *m;

	mp_put_map(b, 5u + has_owners + has_deleted);
	if (has_owners)
		put_owners(b, g);
	if (has_deleted)
		put_deleted(b, g->owners);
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
		mp_put_map(b, 9 + m->has_who + (has_owners ? 6 : 0));
		if (has_owners)
			put_epochs(b, m);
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

struct stored_member {
	struct mp_span assignment;
	uint64_t epoch, previous;
	bool is_away;
};

static bool
read_epochs(const struct mp_map *m, const struct stored_group *g,
    struct join *j, struct stored_member *s)
{
	return mp_get_u64(m, "epoch", &s->epoch) == 0 &&
	       mp_get_u64(m, "previous", &s->previous) == 0 &&
	       mp_get_bool(m, "kip848", &j->is_kip848) == 0 &&
	       mp_get_bool(m, "away", &s->is_away) == 0 &&
	       mp_get_bytes(m, "pattern", &j->pattern, TEXT_MAX) == 0 &&
	       mp_get_bytes(m, "rack", &j->rack, TEXT_MAX) == 0 &&
	       s->previous <= s->epoch && s->epoch <= (uint64_t)g->generation;
}

static bool
read_member(struct mp_cur *list, const struct stored_group *g, struct join *j,
    struct stored_member *s)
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
	    mp_get_bytes(&m, "assignment", &s->assignment, INT32_MAX) < 0 ||
	    mp_get_u64(&m, "session_ms", &j->session_ms) < 0 ||
	    mp_get_u64(&m, "rebalance_ms", &j->rebalance_ms) < 0 ||
	    count > j->protocols.len || j->rebalance_ms > INT32_MAX ||
	    (g->server_assigns && !read_epochs(&m, g, j, s)))
		return false;
	j->protocol_count = (int32_t)count;
	return true;
}

/* Read the record up to its members.  Return their number, or 0 if invalid. */
static uint32_t
read_group(struct mp_span record, struct stored_group *out, struct mp_cur *list,
    struct mp_span *owners, struct mp_span *deleted)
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
	    mp_opt_bytes(&m, "owners", owners, INT32_MAX) < 0 ||
	    mp_opt_bytes(&m, "deleted", deleted, INT32_MAX) < 0 ||
	    mp_get_u64(&m, "generation", &generation) < 0 ||
	    generation > INT32_MAX / 2 || mp_get(&m, "members", list) < 0 ||
	    mp_read_array(list, &count) < 0)
		return 0;
	s.generation = (int32_t)generation;
	s.server_assigns = owners->p != NULL;
	*out = s;
	return count;
}

/* member[] has the members in the order of the record; NULL: skipped. */
static void
restore_owners(struct group *g, struct mp_span owners,
    struct member *const member[GROUPS_MEMBERS_MAX])
{
	struct kt_reader f = kt_reader(owners);

	while (f.p < f.end) {
		const struct mp_span name = kt_compact(&f);
		const uint64_t id = kt_varint(&f), count = kt_varint(&f);
		struct owned_topic *t;

		if (f.is_bad || count > (uint64_t)(f.end - f.p))
			return;
		t = owners_add_topic(g->owners, name, id, (uint32_t)count);
		for (uint64_t i = 0; i < count; i++) {
			const uint64_t code = kt_varint(&f), at = code / 2 - 1;
			const uint64_t epoch = code != 0 ? kt_varint(&f) : 0;
			struct member *m =
			    at < GROUPS_MEMBERS_MAX ? member[at] : NULL;

			if (t != NULL && m != NULL &&
			    epoch <= (uint64_t)m->epoch)
				t->partition[i] = (struct owned_partition){m,
				    code % 2 == 0 ? m : NULL, (int32_t)epoch,
				    code % 2 != 0, false};
		}
	}
}

static void
restore_deleted(struct group *g, struct mp_span names)
{
	struct kt_reader f = kt_reader(names);

	while (f.p < f.end && !f.is_bad)
		owners_add_deletion(g->owners, kt_compact(&f));
}

void
group_record_restore(struct consumer_groups *gs, struct mp_span group,
    struct mp_span record, uint64_t now_ms)
{
	const struct mp_span none = mp_span("", 0);
	struct stored_group s = {group, none, none, none, 0, false};
	struct mp_span owners = {NULL, 0}, deleted = none;
	struct mp_cur list;
	const uint32_t count = read_group(record, &s, &list, &owners, &deleted);
	struct group *g = consumer_groups_restore(gs, &s);
	struct join j = {.group = group, .type = s.type};
	struct member *member[GROUPS_MEMBERS_MAX] = {NULL}, *m;
	struct stored_member one = {.epoch = 0};

	if (g == NULL)
		return;
	for (uint32_t i = 0; i < count && i < GROUPS_MEMBERS_MAX &&
			     read_member(&list, &s, &j, &one);
	     i++) {
		m = member[i] = consumer_groups_restore_member(
		    gs, g, &s, &j, one.assignment, now_ms);
		if (m == NULL)
			continue;
		m->epoch = (int32_t)one.epoch;
		m->previous_epoch = (int32_t)one.previous;
		m->is_away = one.is_away;
	}
	if (g->count == 0)
		owners_free(g);
	if (g->owners == NULL)
		return;
	restore_owners(g, owners, member);
	restore_deleted(g, deleted);
}
