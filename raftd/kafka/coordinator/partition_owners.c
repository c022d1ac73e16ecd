/*
 * partition_owners.c - the topics of a consumer group, and the steps that move
 * their partitions between its members.
 */
#include "raftd/kafka/coordinator/partition_owners.h"

#include <stdlib.h>
#include <string.h>

#include "raftd/kafka/coordinator/assignors.h"
#include "raftd/kafka/coordinator/topic_pattern.h"
#include "raftd/kafka/protocol/kafka_types.h"

#define TOPICS_PER_UNIT 16 /* of the budget, for a search by name */

/* Loop over the slot `p` of each partition.  `break` ends only one topic. */
/* NOLINTBEGIN(bugprone-macro-parentheses): `p` is declared here */
#define FOR_EACH_SLOT(p, o)                                                  \
	for (uint32_t at_ = 0; at_ < (o)->topics; at_++)                     \
		for (struct owned_partition *p = (o)->topic[at_]->partition, \
					    *end_ =                          \
						p + (o)->topic[at_]->count;  \
		     p < end_; p++)
/* NOLINTEND(bugprone-macro-parentheses) */

/* ---- topics -------------------------------------------------------------- */

/* Return the index of the first topic whose name is not less than `name`. */
static uint32_t
search_name(const struct owners *o, struct mp_span name)
{
	uint32_t low = 0, high = o->topics;

	while (low < high) {
		const uint32_t middle = low + (high - low) / 2;

		if (mp_span_compare(o->topic[middle]->name, name) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static struct owned_topic *
find_owned(const struct owners *o, struct mp_span name)
{
	const uint32_t at = search_name(o, name);

	return at < o->topics && kt_equal(o->topic[at]->name, name)
		   ? o->topic[at]
		   : NULL;
}

const struct owned_topic *
owners_find_topic(const struct owners *o, struct mp_span name)
{
	return find_owned(o, name);
}

static bool
grow_topic(struct owners *o, struct owned_topic *t, uint32_t count)
{
	const uint32_t more = count - t->count;
	struct owned_partition *all;

	if (more > OWNERS_PARTITIONS_MAX - o->partitions ||
	    *o->bytes + more * sizeof(*all) > GROUPS_BYTES_MAX ||
	    (all = reallocarray(t->partition, count, sizeof(*all))) == NULL)
		return false;
	memset(all + t->count, 0, more * sizeof(*all));
	t->partition = all;
	t->count = count;
	o->partitions += more;
	*o->bytes += more * sizeof(*all);
	return true;
}

static void
drop_partitions(struct owners *o, struct owned_topic *t)
{
	o->partitions -= t->count;
	o->deleted -= t->is_deleted;
	*o->bytes -= t->count * sizeof(t->partition[0]);
	free(t->partition);
	t->partition = NULL;
	t->count = 0;
	t->is_deleted = false;
}

static void
owned_topic_free(struct owners *o, struct owned_topic *t)
{
	drop_partitions(o, t);
	*o->bytes -= sizeof(*t) + t->name.len;
	free(t);
}

/* Add a name that does not exist yet.  Return NULL at a limit. */
static struct owned_topic *
insert_topic(
    struct owners *o, struct mp_span name, uint64_t id, uint32_t partitions)
{
	const size_t size = sizeof(struct owned_topic *);
	struct owned_topic *t, **all = o->topic;
	uint32_t at;

	if (o->topics == o->room) {
		all = reallocarray(all, 2 * o->room + 4, size);
		if (all == NULL)
			return NULL;
		o->topic = all;
		o->room = 2 * o->room + 4;
	}
	if (name.len == 0 || (t = calloc(1, sizeof(*t) + name.len)) == NULL)
		return NULL;
	memcpy(t->text, name.p, name.len);
	t->name = mp_span(t->text, name.len);
	t->id = id;
	*o->bytes += sizeof(*t) + name.len;
	if (partitions > 0 && !grow_topic(o, t, partitions)) {
		owned_topic_free(o, t);
		return NULL;
	}
	at = search_name(o, name);
	memmove(all + at + 1, all + at, (o->topics++ - at) * size);
	all[at] = t;
	return t;
}

struct owned_topic *
owners_add_topic(
    struct owners *o, struct mp_span name, uint64_t id, uint32_t partitions)
{
	struct owned_topic *t = find_owned(o, name);

	if (t == NULL)
		return partitions > 0 ? insert_topic(o, name, id, partitions)
				      : NULL;
	return partitions <= t->count || grow_topic(o, t, partitions) ? t
								      : NULL;
}

void
owners_add_deletion(struct owners *o, struct mp_span name)
{
	struct owned_topic *t = find_owned(o, name);

	if (t == NULL)
		t = insert_topic(o, name, 0, 0);
	if (t != NULL)
		t->deletion = ++o->deletions;
}

bool
owners_starts_at_zero(const struct group *g, struct mp_span topic)
{
	const struct owned_topic *t = g != NULL && g->owners != NULL
					  ? find_owned(g->owners, topic)
					  : NULL;

	return t != NULL && t->deletion != 0;
}

bool
owners_has_subscribers(const struct owned_topic *t)
{
	static const uint64_t none[sizeof(t->subscribers) / sizeof(uint64_t)];

	return memcmp(t->subscribers, none, sizeof(none)) != 0;
}

/* An owner that has stopped has no position in a deleted topic. */
static bool
has_owners(const struct owned_topic *t)
{
	for (uint32_t i = 0; i < t->count; i++) {
		const struct member *m = t->partition[i].owner;

		if (m != NULL && !(m->is_away && t->is_deleted))
			return true;
	}
	return false;
}

/* A catalog that is older than the topic says nothing about it. */
static bool
is_deleted(const struct owned_topic *t, const struct topic_catalog *c)
{
	const struct catalog_entry *e = catalog_find(c, t->name);

	if (e != NULL && (e->id == t->id || t->id == 0))
		return false;
	return c->rev >= t->id || (e != NULL && e->id > t->id);
}

/* Make the owners of each deleted topic give it up. */
static void
mark_deleted(struct owners *o, const struct topic_catalog *c)
{
	for (uint32_t i = 0; i < o->topics; i++) {
		struct owned_topic *t = o->topic[i];

		if (t->is_deleted || t->count == 0 || !is_deleted(t, c))
			continue;
		t->is_deleted = true;
		/* Without an ID, the catalog may only be lagging. */
		if (t->id != 0)
			t->deletion = ++o->deletions;
		o->deleted++;
		memset(t->subscribers, 0, sizeof(t->subscribers));
		for (uint32_t n = 0; n < t->count; n++)
			t->partition[n].target = NULL;
	}
}

/*
 * Keep only the name of each deleted topic that has no owners left.  Then
 * search the catalog again, because it may have a new topic of that name.
 */
static void
release_deleted(struct owners *o)
{
	const uint32_t deleted = o->deleted;
	struct subscription *s;

	for (uint32_t i = 0; i < o->topics; i++) {
		struct owned_topic *t = o->topic[i];

		if (!t->is_deleted || has_owners(t))
			continue;
		drop_partitions(o, t);
		t->id = 0;
	}
	if (o->deleted == deleted)
		return;
	o->version = 0;
	TAILQ_FOREACH (s, &o->subscriptions, link)
		s->version = 0;
}

/* Remove the topics without subscribers and owners, and the oldest names. */
static void
remove_unused(struct owners *o)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < o->topics; i++) {
		struct owned_topic *t = o->topic[i];

		if (t->count == 0
			? t->deletion == 0 ||
			      o->deletions - t->deletion >= OWNERS_DELETIONS_MAX
			: !owners_has_subscribers(t) && !has_owners(t))
			owned_topic_free(o, t);
		else
			o->topic[kept++] = t;
	}
	o->topics = kept;
}

/* ---- subscriptions ------------------------------------------------------- */

static void
set_subscriber(struct owned_topic *t, const struct subscription *s, bool is_set)
{
	const uint64_t bit = UINT64_C(1) << s->number % 64;

	if (is_set)
		t->subscribers[s->number / 64] |= bit;
	else
		t->subscribers[s->number / 64] &= ~bit;
}

static void
unsubscribe(struct owners *o, struct member *m)
{
	struct subscription *s = m->subscription;

	m->subscription = NULL;
	o->needs_targets = true;
	if (s == NULL || --s->members > 0)
		return;
	for (uint32_t i = 0; i < o->topics; i++)
		set_subscriber(o->topic[i], s, false);
	TAILQ_REMOVE(&o->subscriptions, s, link);
	*o->bytes -= s->bytes;
	topic_pattern_free(s->pattern);
	mp_buf_release(&s->key);
	free(s);
}

/* Add a subscription with the lowest free number.  It takes the key. */
static struct subscription *
subscription_new(struct owners *o, struct mp_buf *key, struct mp_span pattern)
{
	struct subscription *s = calloc(1, sizeof(*s)), *next;

	if (s == NULL || (pattern.len > 0 && (s->pattern = topic_pattern_new(
						  pattern)) == NULL)) {
		free(s);
		return NULL;
	}
	s->key = *key;
	mp_buf_init(key);
	s->bytes = s->key.len + pattern.len;
	*o->bytes += s->bytes;
	o->version = 0;
	TAILQ_FOREACH (next, &o->subscriptions, link) {
		if (next->number != s->number) {
			TAILQ_INSERT_BEFORE(next, s, link);
			return s;
		}
		s->number++;
	}
	TAILQ_INSERT_TAIL(&o->subscriptions, s, link);
	return s;
}

/* Read a consumer's metadata up to the end of its topics, and return those. */
static struct mp_span
read_subscribed(struct kt_reader *f)
{
	const uint8_t *first;

	(void)kt_i16(f); /* version */
	first = f->p;
	for (int32_t n = kt_count(f, 2); n > 0; n--)
		(void)kt_text(f);
	return mp_span(first, f->is_bad ? 0 : (size_t)(f->p - first));
}

bool
owners_subscribe(struct group *g, struct member *m)
{
	const struct mp_span pattern = consumer_groups_text(&m->pattern);
	struct kt_reader metadata = kt_reader(member_metadata(g, m));
	const struct mp_span names = read_subscribed(&metadata);
	struct owners *o = g->owners;
	struct subscription *s;
	struct mp_buf key;

	mp_buf_init(&key);
	kt_put_text(&key, member_who(m));
	kt_put_text(&key, pattern);
	mp_put_raw(&key, names.p, names.len);
	TAILQ_FOREACH (s, &o->subscriptions, link)
		if (kt_equal(consumer_groups_text(&s->key),
			consumer_groups_text(&key)))
			break;
	if (key.failed)
		s = NULL;
	else if (s == NULL)
		s = subscription_new(o, &key, pattern);
	mp_buf_release(&key);
	if (s != NULL && s != m->subscription) {
		unsubscribe(o, m);
		s->members++;
		m->subscription = s;
	}
	return s != NULL;
}

static void
include_topic(struct owners *o, struct subscription *s,
    const struct topic_catalog *c, const struct catalog_entry *e)
{
	struct kt_reader key = kt_reader(consumer_groups_text(&s->key));
	struct owned_topic *t;

	if (e == NULL || e->id == 0 || !catalog_allows(c, kt_text(&key), e))
		return;
	t = find_owned(o, e->name);
	if (t != NULL && t->is_deleted)
		return;
	t = owners_add_topic(o, e->name, e->id, e->layout.parts);
	s->is_too_large |= t == NULL;
	if (t == NULL)
		return;
	t->id = e->id;
	set_subscriber(t, s, true);
}

/* Set the bits of a subscription.  Return false if the budget is used up. */
static bool
resolve(struct owners *o, struct subscription *s, const struct topic_catalog *c,
    int64_t *budget)
{
	struct kt_reader key = kt_reader(consumer_groups_text(&s->key));
	int32_t names;

	if (*budget <= 0 || (s->pattern != NULL &&
				!topic_pattern_search(s->pattern, c, budget)))
		return false;
	for (uint32_t i = 0; i < o->topics; i++)
		set_subscriber(o->topic[i], s, false);
	s->is_too_large = false;
	(void)kt_text(&key); /* client */
	(void)kt_text(&key); /* pattern */
	names = kt_count(&key, 2);
	for (int32_t i = 0; i < names; i++)
		include_topic(o, s, c, catalog_find(c, kt_text(&key)));
	for (uint32_t i = 0; s->pattern != NULL && i < c->count; i++)
		if (topic_pattern_has(s->pattern, i))
			include_topic(o, s, c, c->entry[i]);
	*budget -= 1 + ((int64_t)o->topics + names) / TOPICS_PER_UNIT;
	s->version = c->version;
	return true;
}

/* Return true if the catalog lacks a topic that an earlier coordinator knew. */
static bool
is_catalog_behind(const struct owners *o, const struct topic_catalog *c)
{
	for (uint32_t i = 0; i < o->topics; i++) {
		const struct owned_topic *t = o->topic[i];
		const struct catalog_entry *e = catalog_find(c, t->name);

		if (t->id != 0 && !t->is_deleted &&
		    (e == NULL || e->id != t->id))
			return true;
	}
	return false;
}

static bool
update_topics(struct owners *o, const struct topic_catalog *c, int64_t *budget)
{
	struct subscription *s;

	o->needs_targets = true;
	if (is_catalog_behind(o, c))
		return false;
	TAILQ_FOREACH (s, &o->subscriptions, link)
		if (s->version != c->version && !resolve(o, s, c, budget))
			return false;
	o->version = c->version;
	return true;
}

/* ---- members ------------------------------------------------------------- */

struct owners *
owners_new(size_t *bytes)
{
	struct owners *o = calloc(1, sizeof(*o));

	if (o == NULL)
		return NULL;
	TAILQ_INIT(&o->subscriptions);
	o->bytes = bytes;
	return o;
}

void
owners_free(struct group *g)
{
	struct owners *o = g->owners;
	struct member *m;

	if (o == NULL)
		return;
	while (o->topics > 0)
		owned_topic_free(o, o->topic[--o->topics]);
	TAILQ_FOREACH (m, &g->members, link) {
		unsubscribe(o, m);
		m->changed = m->revoke_end_ms = 0;
	}
	free(o->topic);
	free(o);
	g->owners = NULL;
}

void
owners_note_change(struct group *g, struct member *m)
{
	m->changed = ++g->owners->changed;
	g->is_unstored = true;
}

static void
release_partition(struct owned_partition *p)
{
	*p = (struct owned_partition){.target = p->target};
}

void
owners_release_all(struct group *g, struct member *m)
{
	FOR_EACH_SLOT (p, g->owners)
		if (p->owner == m)
			release_partition(p);
	m->revoke_end_ms = 0;
	owners_note_change(g, m);
}

void
owners_remove_member(struct group *g, struct member *m)
{
	owners_release_all(g, m);
	FOR_EACH_SLOT (p, g->owners)
		if (p->target == m)
			p->target = NULL;
	unsubscribe(g->owners, m);
}

bool
owners_adopt(struct group *g, struct member *m, bool are_revoked)
{
	struct kt_reader f =
	    kt_reader(are_revoked ? member_owned(g, m)
				  : consumer_groups_text(&m->assignment));

	if (!are_revoked)
		(void)kt_i16(&f); /* version */
	for (int32_t topics = kt_count(&f, 2 + 4); topics > 0; topics--) {
		const struct mp_span name = kt_text(&f);

		for (int32_t n = kt_count(&f, 4); n > 0; n--) {
			const uint32_t i = (uint32_t)kt_i32(&f);
			struct owned_topic *t =
			    owners_add_topic(g->owners, name, 0, i + 1);

			if (t == NULL || i >= t->count)
				return false;
			if (t->partition[i].owner == NULL)
				t->partition[i] = (struct owned_partition){
				    m, m, m->epoch, are_revoked, false};
		}
	}
	return true;
}

void
owners_update(struct group *g, const struct topic_catalog *c, int64_t *budget)
{
	struct owners *o = g->owners;

	if (c == NULL || !c->is_ready)
		return;
	if (o->version != c->version)
		mark_deleted(o, c);
	if (o->deleted > 0)
		release_deleted(o);
	if (o->version != c->version && !update_topics(o, c, budget))
		return;
	if (o->needs_targets) {
		remove_unused(o);
		o->needs_targets = !assignors_run(g);
	}
}

/* ---- steps --------------------------------------------------------------- */

static int
compare_ids(const void *a, const void *b)
{
	const uint64_t x = (*(struct owned_topic *const *)a)->id;
	const uint64_t y = (*(struct owned_topic *const *)b)->id;

	return (x > y) - (x < y);
}

/* Read the next topic of a list.  by_id is NULL if the list has names. */
static struct owned_topic *
read_owned_topic(
    const struct owners *o, struct owned_topic **by_id, struct kt_reader *f)
{
	struct owned_topic wanted, *key = &wanted, **found;

	if (by_id == NULL)
		return find_owned(o, kt_text(f));
	wanted.id = (uint64_t)kt_i64(f); /* the first half of the UUID */
	(void)kt_i64(f);
	found = bsearch(
	    &key, by_id, o->topics, sizeof(struct owned_topic *), compare_ids);
	return found != NULL ? *found : NULL;
}

/* Set is_reported for the listed partitions.  Return false without memory. */
static bool
mark_reported(struct owners *o, const struct member *m, bool has_uuids,
    struct mp_span owned)
{
	const size_t size = sizeof(struct owned_topic *);
	struct kt_reader f = kt_reader(owned);
	struct owned_topic **by_id = NULL;

	if (has_uuids) {
		by_id = o->topics > 0 ? calloc(o->topics, size) : NULL;
		if (by_id == NULL)
			return false;
		memcpy(by_id, o->topic, o->topics * size);
		qsort(by_id, o->topics, size, compare_ids);
	}
	for (int32_t topics = has_uuids ? kt_compact_count(&f, 1)
					: kt_count(&f, 1);
	     topics > 0; topics--) {
		struct owned_topic *t = read_owned_topic(o, by_id, &f);

		for (int32_t n = has_uuids ? kt_compact_count(&f, 4)
					   : kt_count(&f, 4);
		     n > 0; n--) {
			const uint32_t i = (uint32_t)kt_i32(&f);

			if (t != NULL && i < t->count &&
			    t->partition[i].owner == m)
				t->partition[i].is_reported = true;
		}
		if (has_uuids)
			kt_skip_tags(&f);
	}
	free(by_id);
	return true;
}

static bool
must_leave(const struct owned_partition *p)
{
	return p->is_revoked || p->target != p->owner;
}

/*
 * Take the steps 1 and 2.  Return true if a revoked partition is left.  Also
 * free each partition that a classic member does not report, because the member
 * reads its offset again.
 */
static bool
revoke_partitions(struct group *g, struct member *m, bool has_report)
{
	bool has_revoked = false;

	FOR_EACH_SLOT (p, g->owners) {
		if (p->owner != m)
			continue;
		if (must_leave(p) && !p->is_revoked) {
			p->is_revoked = true;
			owners_note_change(g, m);
		}
		if ((p->is_revoked || !m->is_kip848) && has_report &&
		    !p->is_reported) {
			release_partition(p);
			owners_note_change(g, m);
		}
		has_revoked |= p->is_revoked;
		p->is_reported = false;
	}
	return has_revoked;
}

/* Return true if the partition is free, or if its owner has stopped. */
static bool
is_available(const struct owned_partition *p)
{
	return p->owner == NULL || (p->owner->is_away && p->owner != p->target);
}

bool
owners_step(struct group *g, struct member *m, enum owned_format format,
    struct mp_span owned, uint64_t now_ms)
{
	const bool has_report =
	    format != OWNED_UNKNOWN &&
	    mark_reported(g->owners, m, format == OWNED_BY_UUID, owned);
	bool gains = false;

	if (revoke_partitions(g, m, has_report)) {
		if (m->revoke_end_ms == 0)
			m->revoke_end_ms = now_ms + m->rebalance_ms;
		return false;
	}
	m->revoke_end_ms = 0;
	m->was_asked_to_report = false;
	FOR_EACH_SLOT (p, g->owners)
		if (p->target == m && is_available(p)) {
			*p = (struct owned_partition){
			    m, m, g->generation + 1, false, false};
			gains = true;
		}
	return gains;
}

/* ---- queries ------------------------------------------------------------- */

bool
owners_has_deleted(const struct owners *o, const struct member *m)
{
	for (uint32_t i = 0; o->deleted > 0 && i < o->topics; i++) {
		const struct owned_topic *t = o->topic[i];

		for (uint32_t n = 0; t->is_deleted && n < t->count; n++)
			if (t->partition[n].owner == m)
				return true;
	}
	return false;
}

enum member_progress
owners_progress(const struct group *g, const struct member *m)
{
	const struct owners *o = g->owners;
	bool waits = o->needs_targets || o->deleted > 0, can_gain = false;

	FOR_EACH_SLOT (p, o) {
		if (p->owner == m && must_leave(p))
			return MEMBER_MUST_GIVE;
		if (p->target == m && p->owner != m) {
			waits = true;
			can_gain |= is_available(p);
		}
	}
	return can_gain ? MEMBER_CAN_GAIN
	       : waits	? MEMBER_WAITS
			: MEMBER_SETTLED;
}

const char *
owners_state_name(const struct group *g)
{
	if (g->owners->needs_targets)
		return "Assigning";
	FOR_EACH_SLOT (p, g->owners)
		if (must_leave(p))
			return "Reconciling";
	return "Stable";
}

bool
owners_may_commit(const struct group *g, const struct member *m, int32_t epoch,
    struct mp_span topic, uint64_t id, int32_t partition)
{
	const struct owned_topic *t = find_owned(g->owners, topic);

	if (t != NULL && t->id != 0 && id != 0 && t->id != id)
		return false;
	/* A program may also store offsets of topics that it does not read. */
	if (t == NULL || (uint32_t)partition >= t->count)
		return epoch >= m->previous_epoch;
	return t->partition[partition].owner == m &&
	       t->partition[partition].epoch <= epoch;
}

uint32_t
owners_count_listed(
    const struct owned_topic *t, const struct member *m, bool is_target)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < t->count; i++)
		count += owners_is_listed(&t->partition[i], m, is_target);
	return count;
}

void
owners_put_classic(
    struct mp_buf *b, const struct group *g, const struct member *m)
{
	int32_t topics = 0;
	size_t at;

	kt_put_i16(b, 0); /* version */
	at = b->len;
	kt_put_i32(b, 0);
	for (uint32_t i = 0; i < g->owners->topics; i++) {
		const struct owned_topic *t = g->owners->topic[i];
		const uint32_t count = owners_count_listed(t, m, false);

		if (count == 0)
			continue;
		topics++;
		kt_put_text(b, t->name);
		kt_put_i32(b, (int32_t)count);
		for (uint32_t n = 0; n < t->count; n++)
			if (owners_is_listed(&t->partition[n], m, false))
				kt_put_i32(b, (int32_t)n);
	}
	kt_set_i32(b, at, topics);
	kt_put_bytes(b, mp_span("", 0)); /* data of the assignor */
}
