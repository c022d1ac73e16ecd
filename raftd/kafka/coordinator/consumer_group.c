/*
 * consumer_group.c - consumer groups: their members, and the rebalancing of
 * partitions.
 */
#include "raftd/kafka/coordinator/consumer_group.h"

#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/wire/gateway_users.h"
#include "raftd/kafka/coordinator/group_parts.h"
#include "raftd/kafka/coordinator/partition_owners.h"
#include "raftd/kafka/protocol/kafka_types.h"

/* ---- strings ------------------------------------------------------------- */

static bool
is_equal(const struct mp_buf *b, struct mp_span s)
{
	return kt_equal(consumer_groups_text(b), s);
}

void
groups_set_buf(struct consumer_groups *gs, struct mp_buf *b, struct mp_span s)
{
	gs->bytes -= b->len;
	mp_buf_reset(b);
	mp_put_raw(b, s.p, s.len);
	gs->bytes += b->len;
}

static void
release_buf(struct consumer_groups *gs, struct mp_buf *b)
{
	gs->bytes -= b->len;
	mp_buf_release(b);
}

/* ---- groups and members -------------------------------------------------- */

struct group *
groups_find_any(const struct consumer_groups *gs, struct mp_span id)
{
	struct group *g;

	LIST_FOREACH (g, &gs->bucket[kt_hash(id) % GROUPS_BUCKETS], bucket)
		if (is_equal(&g->id, id))
			return g;
	return NULL;
}

void
consumer_groups_add_tables(
    const struct consumer_groups *gs, struct fixed_tables *list)
{
	/* Requests are refused before the last byte is used. */
	const size_t request_len = 1u << 20;

	fixed_tables_add(list, "kafka_groups", gs->count, GROUPS_MAX,
	    "stop the Kafka consumers that each join a new group");
	fixed_tables_add(list, "kafka_group_bytes", gs->bytes,
	    GROUPS_BYTES_MAX - request_len,
	    "stop the Kafka consumers with the largest subscriptions or "
	    "assignments");
}

void
consumer_groups_add_users(
    const struct consumer_groups *gs, struct gateway_users *users)
{
	const struct member *m;
	const struct group *g;

	TAILQ_FOREACH (g, &gs->list, link)
		if ((m = TAILQ_FIRST(&g->members)) != NULL)
			gateway_users_add(users,
			    &(struct gateway_user){.who = member_who(m),
				.from = consumer_groups_text(&m->host),
				.program = consumer_groups_text(&m->client),
				.groups = 1});
}

struct group *
groups_add(struct consumer_groups *gs, struct mp_span id)
{
	struct group *g;

	if (gs->count >= GROUPS_MAX)
		return NULL;
	g = calloc(1, sizeof(*g));
	if (g == NULL)
		return NULL;
	mp_buf_init(&g->id);
	mp_buf_init(&g->type);
	mp_buf_init(&g->protocol);
	TAILQ_INIT(&g->members);
	TAILQ_INIT(&g->pending);
	g->generation = gs->floor;
	groups_set_buf(gs, &g->id, id);
	LIST_INSERT_HEAD(&gs->bucket[kt_hash(id) % GROUPS_BUCKETS], g, bucket);
	TAILQ_INSERT_TAIL(&gs->list, g, link);
	gs->count++;
	return g;
}

static void
pending_free(
    struct consumer_groups *gs, struct group *g, struct pending_member *p)
{
	TAILQ_REMOVE(&g->pending, p, link);
	g->pending_count--;
	release_buf(gs, &p->id);
	free(p);
}

/* Remove the pending members that end at `now` or earlier. */
static void
expire_pending(struct consumer_groups *gs, struct group *g, uint64_t now)
{
	struct pending_member *p, *next;

	for (p = TAILQ_FIRST(&g->pending); p != NULL; p = next) {
		next = TAILQ_NEXT(p, link);
		if (p->end_ms <= now)
			pending_free(gs, g, p);
	}
}

/* Remove a pending member.  Return false if the ID is not pending. */
static bool
take_pending(struct consumer_groups *gs, struct group *g, struct mp_span id)
{
	struct pending_member *p;

	if (g == NULL)
		return false;
	TAILQ_FOREACH (p, &g->pending, link)
		if (is_equal(&p->id, id)) {
			pending_free(gs, g, p);
			return true;
		}
	return false;
}

static bool
is_above_floor(const struct consumer_groups *gs, const struct group *g)
{
	return g->generation > gs->floor && g->generation <= GROUPS_FLOOR_MAX;
}

static void
group_free(struct consumer_groups *gs, struct group *g)
{
	expire_pending(gs, g, UINT64_MAX);
	owners_free(g);
	LIST_REMOVE(g, bucket);
	TAILQ_REMOVE(&gs->list, g, link);
	gs->count--;
	release_buf(gs, &g->id);
	release_buf(gs, &g->type);
	release_buf(gs, &g->protocol);
	free(g);
}

static void
member_free(struct consumer_groups *gs, struct group *g, struct member *m)
{
	if (g->owners != NULL)
		owners_remove_member(g, m);
	TAILQ_REMOVE(&g->members, m, link);
	g->count--;
	if (g->leader == m)
		g->leader = NULL;
	release_buf(gs, &m->id);
	release_buf(gs, &m->instance);
	release_buf(gs, &m->client);
	release_buf(gs, &m->host);
	release_buf(gs, &m->who);
	release_buf(gs, &m->protocols);
	release_buf(gs, &m->assignment);
	release_buf(gs, &m->pattern);
	release_buf(gs, &m->rack);
	free(m);
}

struct member *
groups_add_member(
    struct consumer_groups *gs, struct group *g, struct mp_span id)
{
	struct member *m = calloc(1, sizeof(*m));

	if (m == NULL)
		return NULL;
	mp_buf_init(&m->id);
	mp_buf_init(&m->instance);
	mp_buf_init(&m->client);
	mp_buf_init(&m->host);
	mp_buf_init(&m->who);
	mp_buf_init(&m->protocols);
	mp_buf_init(&m->assignment);
	mp_buf_init(&m->pattern);
	mp_buf_init(&m->rack);
	groups_set_buf(gs, &m->id, id);
	TAILQ_INSERT_TAIL(&g->members, m, link);
	g->count++;
	return m;
}

struct member *
groups_find_member(const struct group *g, struct mp_span id)
{
	struct member *m;

	TAILQ_FOREACH (m, &g->members, link)
		if (is_equal(&m->id, id))
			return m;
	return NULL;
}

struct member *
groups_find_instance(const struct group *g, struct mp_span instance)
{
	struct member *m;

	if (instance.len == 0)
		return NULL;
	TAILQ_FOREACH (m, &g->members, link)
		if (is_equal(&m->instance, instance))
			return m;
	return NULL;
}

/*
 * Return the error for a client whose instance ID belongs to the member
 * `other`.  If `other` was restored, the client may be its successor, which the
 * previous coordinator accepted but could not store.  The client may then join
 * again.
 */
static enum kafka_error
fence_error(const struct member *other)
{
	return other->is_restored ? KAFKA_UNKNOWN_MEMBER
				  : KAFKA_FENCED_INSTANCE;
}

/*
 * Find the member that sent a request, and check its instance ID and
 * generation.  An instance ID (group.instance.id) belongs to only one member at
 * a time.  Return FENCED_INSTANCE if `instance` now belongs to a different
 * member.
 */
static enum kafka_error
check_member(const struct group *g, struct mp_span id, struct mp_span instance,
    int32_t generation, struct member **out)
{
	struct member *m = g == NULL ? NULL : groups_find_member(g, id);
	struct member *other =
	    g == NULL ? NULL : groups_find_instance(g, instance);

	if (other != NULL && other != m)
		return fence_error(other);
	if (m == NULL || m->is_kip848 || (instance.len > 0 && other == NULL))
		return KAFKA_UNKNOWN_MEMBER;
	if (m->epoch != 0)
		generation = generation == m->epoch ? g->generation : -1;
	if (generation != g->generation)
		return KAFKA_ILLEGAL_GENERATION;
	m->is_restored = false;
	*out = m;
	return KAFKA_NONE;
}

/* ---- responses ----------------------------------------------------------- */

static void
respond_join(struct consumer_groups *gs, void *waiter, enum kafka_error error,
    const struct group *g, const struct member *m, struct mp_span leader)
{
	if (waiter != NULL)
		gs->events->joined(waiter, error, g, m, leader);
}

static void
fail_join(struct consumer_groups *gs, void *waiter, enum kafka_error error)
{
	respond_join(gs, waiter, error, NULL, NULL, mp_span("", 0));
}

static void
respond_sync(
    struct consumer_groups *gs, struct member *m, enum kafka_error error)
{
	void *waiter = m->syncing;

	m->syncing = NULL;
	if (waiter != NULL)
		gs->events->synced(waiter, error,
		    error == KAFKA_NONE ? consumer_groups_text(&m->assignment)
					: mp_span("", 0));
}

/* Send the current generation in response to a JoinGroup request. */
static void
respond_generation(
    struct consumer_groups *gs, struct group *g, struct member *m)
{
	void *waiter = m->joining;

	m->joining = NULL;
	respond_join(gs, waiter, KAFKA_NONE, g, m,
	    g->leader != NULL ? consumer_groups_text(&g->leader->id)
			      : mp_span("", 0));
}

/* ---- protocols ----------------------------------------------------------- */

static bool
supports_protocol(
    const struct member *m, struct mp_span name, struct mp_span *metadata)
{
	struct kt_reader f = kt_reader(consumer_groups_text(&m->protocols));
	struct mp_span is, data;

	for (int32_t i = 0; i < m->protocol_count; i++) {
		is = kt_text(&f);
		data = kt_bytes(&f);
		if (!kt_equal(is, name))
			continue;
		if (metadata != NULL)
			*metadata = data;
		return true;
	}
	return false;
}

struct mp_span
member_protocol(const struct group *g, const struct member *m)
{
	struct kt_reader f = kt_reader(consumer_groups_text(&m->protocols));
	const struct mp_span first = kt_text(&f);

	if (g->owners == NULL)
		return consumer_groups_text(&g->protocol);
	return first.p != NULL ? first : mp_span("", 0);
}

struct mp_span
member_metadata(const struct group *g, const struct member *m)
{
	struct mp_span s = {(const uint8_t *)"", 0};

	(void)supports_protocol(m, member_protocol(g, m), &s);
	return s;
}

struct mp_span
member_owned(const struct group *g, const struct member *m)
{
	struct kt_reader f = kt_reader(member_metadata(g, m));
	const int16_t version = kt_i16(&f);

	for (int32_t n = kt_count(&f, 2); n > 0; n--)
		(void)kt_text(&f);
	(void)kt_bytes(&f); /* data of the assignor */
	return mp_span(
	    f.p, f.is_bad || version < 1 ? 0 : (size_t)(f.end - f.p));
}

/*
 * Choose a protocol that all members support.  Try the protocols of the member
 * `first`, in that member's order of preference.
 */
static bool
choose_protocol(
    const struct group *g, const struct member *first, struct mp_span *out)
{
	struct kt_reader f = kt_reader(consumer_groups_text(&first->protocols));
	const struct member *m;
	struct mp_span name;

	for (int32_t i = 0; i < first->protocol_count; i++) {
		name = kt_text(&f);
		(void)kt_bytes(&f);
		TAILQ_FOREACH (m, &g->members, link)
			if (!supports_protocol(m, name, NULL))
				break;
		if (m == NULL) {
			*out = name;
			return true;
		}
	}
	return false;
}

/*
 * Return true if the joining member and all other classic members have a
 * protocol in common.
 */
static bool
has_common_protocol(const struct group *g, const struct join *j)
{
	struct kt_reader f = kt_reader(j->protocols);
	const struct member *m;
	struct mp_span name;

	if (g->count == 0)
		return true;
	if (!is_equal(&g->type, j->type))
		return false;
	if (j->is_kip848)
		return true;
	for (int32_t i = 0; i < j->protocol_count; i++) {
		name = kt_text(&f);
		(void)kt_bytes(&f);
		TAILQ_FOREACH (m, &g->members, link)
			if (!m->is_kip848 && !is_equal(&m->id, j->member) &&
			    (j->instance.len == 0 ||
				!is_equal(&m->instance, j->instance)) &&
			    !supports_protocol(m, name, NULL))
				break;
		if (m == NULL)
			return true;
	}
	return false;
}

/* ---- classic members in SERVER_ASSIGNS ----------------------------------- */

void
groups_raise_epoch(struct group *g, struct member *m)
{
	g->generation++;
	m->previous_epoch = m->epoch != 0 ? m->epoch : g->generation;
	m->epoch = g->generation;
	owners_note_change(g, m);
}

bool
groups_set_assignment(
    struct consumer_groups *gs, struct group *g, struct member *m)
{
	gs->bytes -= m->assignment.len;
	mp_buf_reset(&m->assignment);
	owners_put_classic(&m->assignment, g, m);
	gs->bytes += m->assignment.len;
	return !m->assignment.failed;
}

void
groups_answer_joins(struct consumer_groups *gs, struct group *g, uint64_t now)
{
	int64_t budget = GROUPS_REQUEST_BUDGET;
	struct member *m;

	TAILQ_FOREACH (m, &g->members, link) {
		void *waiter = m->joining;
		bool has_memory;

		if (waiter == NULL)
			continue;
		respond_sync(gs, m, KAFKA_REBALANCE_IN_PROGRESS);
		has_memory = owners_subscribe(g, m);
		owners_update(g, gs->catalog, &budget);
		m->revoke_end_ms = 0;
		(void)owners_step(g, m, OWNED_BY_NAME, member_owned(g, m), now);
		groups_raise_epoch(g, m);
		if (groups_set_assignment(gs, g, m) && has_memory) {
			respond_generation(gs, g, m);
		} else {
			m->joining = NULL;
			fail_join(gs, waiter, KAFKA_COORDINATOR_NOT_AVAILABLE);
		}
	}
}

/* Ask a classic member to join again if its partitions can change now. */
static enum kafka_error
check_progress(const struct group *g, struct member *m, uint64_t now)
{
	const enum member_progress progress = owners_progress(g, m);

	if (progress != MEMBER_MUST_GIVE)
		m->revoke_end_ms = 0;
	else if (m->revoke_end_ms == 0)
		m->revoke_end_ms = now + m->rebalance_ms;
	return progress == MEMBER_MUST_GIVE || progress == MEMBER_CAN_GAIN
		   ? KAFKA_REBALANCE_IN_PROGRESS
		   : KAFKA_NONE;
}

#define LONE_PAUSES 3
#define LONE_WRITES 128

/*
 * Return the ticks for which a group collects changes after its open write.
 * After LONE_PAUSES writes for single members, pause only once in LONE_WRITES,
 * to find out whether changes still arrive one by one.
 */
static unsigned
choose_pause(struct group *g)
{
	struct owners *o = g->owners;
	const struct member *m;
	unsigned served = 0;

	TAILQ_FOREACH (m, &g->members, link)
		served += m->changed > o->released;
	if (served != 1 || g->count < GROUPS_MEMBERS_PER_PAUSE)
		o->lone_writes = 0;
	else
		o->lone_writes++;
	return o->lone_writes <= LONE_PAUSES ||
		       o->lone_writes % LONE_WRITES == 0
		   ? g->count / GROUPS_MEMBERS_PER_PAUSE
		   : 0;
}

/* Respond to the members that have waited for a write that has ended. */
static void
end_owners_store(
    struct consumer_groups *gs, struct group *g, enum store_result result)
{
	struct owners *o = g->owners;
	struct member *m;

	o->pause = choose_pause(g);
	if (result == STORE_DONE && o->storing != 0)
		o->stored = o->storing;
	if (result != STORE_FAILED && o->storing != 0)
		o->released = o->storing;
	TAILQ_FOREACH (m, &g->members, link)
		if (m->changed <= o->released)
			respond_sync(gs, m, KAFKA_NONE);
		else if (result == STORE_FAILED)
			respond_sync(gs, m, KAFKA_NOT_COORDINATOR);
}

/* ---- rebalancing --------------------------------------------------------- */

/* Return the longest rebalance timeout of all members. */
static uint64_t
max_rebalance_ms(const struct group *g)
{
	const struct member *m;
	uint64_t longest = 0;

	TAILQ_FOREACH (m, &g->members, link)
		if (m->rebalance_ms > longest)
			longest = m->rebalance_ms;
	return longest;
}

void
groups_set_empty(struct group *g)
{
	owners_free(g);
	g->state = GROUP_EMPTY;
	g->is_unstored = true;
}

static void
start_rebalance(struct consumer_groups *gs, struct group *g, uint64_t now)
{
	struct member *m;

	if (g->owners != NULL)
		groups_answer_joins(gs, g, now);
	if (g->owners != NULL || g->state == GROUP_PREPARING)
		return;
	g->was_empty = g->state == GROUP_EMPTY;
	g->state = GROUP_PREPARING;
	g->is_assigned = false;
	TAILQ_FOREACH (m, &g->members, link)
		respond_sync(gs, m, KAFKA_REBALANCE_IN_PROGRESS);
	g->end_ms = now + (g->was_empty ? GROUPS_INITIAL_DELAY_MS
					: max_rebalance_ms(g));
}

static bool
have_all_joined(const struct group *g)
{
	const struct member *m;

	TAILQ_FOREACH (m, &g->members, link)
		if (m->joining == NULL)
			return false;
	return true;
}

/*
 * Remove members that have not joined again.  A static member (one with an
 * instance ID) may be restarting, so it remains until its session expires.
 */
static void
remove_absent(struct consumer_groups *gs, struct group *g)
{
	struct member *m, *next;

	for (m = TAILQ_FIRST(&g->members); m != NULL; m = next) {
		next = TAILQ_NEXT(m, link);
		if (m->joining == NULL && m->instance.len == 0)
			member_free(gs, g, m);
	}
}

static void
start_generation(struct consumer_groups *gs, struct group *g, uint64_t now)
{
	struct mp_span protocol = {(const uint8_t *)"", 0};
	struct member *m;

	remove_absent(gs, g);
	if (g->leader == NULL || g->leader->joining == NULL)
		TAILQ_FOREACH (g->leader, &g->members, link)
			if (g->leader->joining != NULL)
				break;
	if (g->leader == NULL) { /* no member has joined */
		if (g->count == 0)
			groups_set_empty(g);
		else
			g->end_ms = now + GROUPS_INITIAL_DELAY_MS;
		return;
	}
	(void)choose_protocol(g, g->leader, &protocol);
	groups_set_buf(gs, &g->protocol, protocol);
	g->generation++;
	g->state = GROUP_COMPLETING;
	g->end_ms = now + max_rebalance_ms(g);
	TAILQ_FOREACH (m, &g->members, link) {
		groups_set_buf(gs, &m->assignment, mp_span("", 0));
		m->epoch = m->previous_epoch = 0;
	}
	TAILQ_FOREACH (m, &g->members, link)
		if (m->joining != NULL)
			respond_generation(gs, g, m);
}

static void
start_if_ready(struct consumer_groups *gs, struct group *g, uint64_t now)
{
	if (g->state == GROUP_PREPARING &&
	    (now >= g->end_ms || (!g->was_empty && have_all_joined(g))))
		start_generation(gs, g, now);
}

void
groups_remove_member(
    struct consumer_groups *gs, struct group *g, struct member *m, uint64_t now)
{
	void *joining = m->joining;

	m->joining = NULL;
	fail_join(gs, joining, KAFKA_UNKNOWN_MEMBER);
	respond_sync(gs, m, KAFKA_UNKNOWN_MEMBER);
	member_free(gs, g, m);
	if (g->count == 0) {
		groups_set_empty(g);
		return;
	}
	start_rebalance(gs, g, now);
	start_if_ready(gs, g, now);
}

/* ---- JoinGroup ----------------------------------------------------------- */

bool
groups_update_member(
    struct consumer_groups *gs, struct member *m, const struct join *j)
{
	bool changes = !is_equal(&m->protocols, j->protocols);

	if (changes)
		groups_set_buf(gs, &m->protocols, j->protocols);
	m->protocol_count = j->protocol_count;
	m->session_ms = j->session_ms;
	m->rebalance_ms = j->rebalance_ms;
	if (!is_equal(&m->client, j->client))
		groups_set_buf(gs, &m->client, j->client);
	groups_set_buf(gs, &m->host, j->host);
	groups_set_buf(gs, &m->who, j->who);
	m->has_who = j->who.p != NULL;
	if (!is_equal(&m->pattern, j->pattern))
		groups_set_buf(gs, &m->pattern, j->pattern);
	if (!is_equal(&m->rack, j->rack))
		groups_set_buf(gs, &m->rack, j->rack);
	m->is_kip848 = j->is_kip848;
	m->is_restored = m->is_away = false;
	return changes;
}

/*
 * Return the part of a consumer's metadata that lists the subscribed topics.
 * Omit the rest, which lists previously owned partitions and therefore changes
 * when the consumer restarts.
 */
static struct mp_span
subscribed_topics(struct mp_span metadata)
{
	struct kt_reader f = kt_reader(metadata);

	(void)kt_i16(&f); /* version */
	for (int32_t n = kt_count(&f, 2); n > 0 && !f.is_bad; n--)
		(void)kt_text(&f);
	return f.is_bad ? metadata
			: mp_span(metadata.p, (size_t)(f.p - metadata.p));
}

static bool
has_same_topics(const struct member *m, const struct join *j)
{
	struct kt_reader old = kt_reader(consumer_groups_text(&m->protocols));
	struct kt_reader new = kt_reader(j->protocols);
	struct mp_span a, b;

	if (m->protocol_count != j->protocol_count)
		return false;
	for (int32_t i = 0; i < j->protocol_count * 2; i++) {
		a = i % 2 == 0 ? kt_text(&old)
			       : subscribed_topics(kt_bytes(&old));
		b = i % 2 == 0 ? kt_text(&new)
			       : subscribed_topics(kt_bytes(&new));
		if (!kt_equal(a, b))
			return false;
	}
	return true;
}

void
groups_fence_instance(
    struct consumer_groups *gs, struct member *m, struct mp_span new_id)
{
	void *before = m->joining;

	m->joining = NULL;
	fail_join(gs, before, KAFKA_FENCED_INSTANCE);
	respond_sync(gs, m, KAFKA_FENCED_INSTANCE);
	groups_set_buf(gs, &m->id, new_id);
}

/*
 * Replace a static member (one with an instance ID) after its restart.  If the
 * new member subscribes to the same topics, no rebalance is necessary.  If the
 * old member was the leader, the response names the old member ID as the
 * leader.  The client therefore does not assign partitions again, but fetches
 * its assignment like any other member.  A client that can skip the assignment
 * learns that it leads, so that it watches for new partitions (KIP-814).
 * Java clients before 3.2 cannot, and miss them until the next rebalance.
 */
static void
replace_instance(struct consumer_groups *gs, struct group *g, struct member *m,
    const struct join *j, void *waiter, uint64_t now)
{
	struct mp_buf old = m->id;
	bool is_leader = g->leader == m, changes = !has_same_topics(m, j);

	mp_buf_init(&m->id);
	groups_fence_instance(gs, m, j->new_id);
	(void)groups_update_member(gs, m, j);
	m->heartbeat_ms = now;
	m->joining = waiter;
	if (g->state == GROUP_STABLE && !changes) {
		m->joining = NULL;
		g->is_unstored = true;
		respond_join(gs, waiter, KAFKA_NONE, g, m,
		    is_leader && !j->can_skip_assignment
			? consumer_groups_text(&old)
			: consumer_groups_text(&g->leader->id));
	} else {
		start_rebalance(gs, g, now);
		start_if_ready(gs, g, now);
	}
	release_buf(gs, &old);
}

/* Process a JoinGroup request from an existing member. */
static void
rejoin_member(struct consumer_groups *gs, struct group *g, struct member *m,
    const struct join *j, void *waiter, uint64_t now)
{
	bool changes = groups_update_member(gs, m, j);
	void *before = m->joining;

	m->heartbeat_ms = now;
	m->joining = waiter;
	fail_join(gs, before, KAFKA_UNKNOWN_MEMBER);
	if (!changes && (g->state == GROUP_COMPLETING ||
			    (g->state == GROUP_STABLE && g->leader != m))) {
		respond_generation(gs, g, m);
		return;
	}
	start_rebalance(gs, g, now);
	start_if_ready(gs, g, now);
}

enum kafka_error
groups_check_join(const struct consumer_groups *gs, const struct group *g,
    const struct join *j)
{
	if (j->group.len == 0)
		return KAFKA_INVALID_GROUP_ID;
	if (j->session_ms < GROUPS_SESSION_MS_MIN ||
	    j->session_ms > GROUPS_SESSION_MS_MAX)
		return KAFKA_INVALID_SESSION_TIMEOUT;
	if (j->type.len == 0 || j->protocol_count <= 0 ||
	    (g != NULL && !has_common_protocol(g, j)))
		return KAFKA_INCONSISTENT_PROTOCOL;
	if (j->member.len > GROUPS_ID_MAX || j->instance.len > GROUPS_ID_MAX)
		return KAFKA_UNKNOWN_MEMBER;
	if (gs->bytes + j->protocols.len > GROUPS_BYTES_MAX ||
	    (g != NULL && g->count >= GROUPS_MEMBERS_MAX &&
		groups_find_member(g, j->member) == NULL &&
		groups_find_instance(g, j->instance) == NULL))
		return KAFKA_GROUP_MAX_SIZE;
	return KAFKA_NONE;
}

static void
add_member(struct consumer_groups *gs, struct group *g, const struct join *j,
    void *waiter, uint64_t now)
{
	struct member *m;

	if (g == NULL)
		g = groups_add(gs, j->group);
	m = g == NULL ? NULL
		      : groups_add_member(
			    gs, g, j->member.len > 0 ? j->member : j->new_id);
	if (m == NULL) {
		fail_join(gs, waiter, KAFKA_GROUP_MAX_SIZE);
		return;
	}
	if (g->count == 1)
		groups_set_buf(gs, &g->type, j->type);
	groups_set_buf(gs, &m->instance, j->instance);
	(void)groups_update_member(gs, m, j);
	m->heartbeat_ms = now;
	m->joining = waiter;
	start_rebalance(gs, g, now);
	start_if_ready(gs, g, now);
}

/*
 * Reserve the new member ID for one session timeout.  If too many IDs are
 * pending, drop the oldest; its client then asks for another one.
 */
static enum kafka_error
add_pending(struct consumer_groups *gs, struct group *g, const struct join *j,
    uint64_t now)
{
	struct pending_member *p;

	if (g == NULL)
		g = groups_add(gs, j->group);
	p = g == NULL ? NULL : calloc(1, sizeof(*p));
	if (p == NULL)
		return KAFKA_GROUP_MAX_SIZE;
	mp_buf_init(&p->id);
	groups_set_buf(gs, &p->id, j->new_id);
	p->end_ms = now + j->session_ms;
	TAILQ_INSERT_TAIL(&g->pending, p, link);
	if (++g->pending_count > GROUPS_MEMBERS_MAX)
		pending_free(gs, g, TAILQ_FIRST(&g->pending));
	return KAFKA_MEMBER_ID_REQUIRED;
}

void
consumer_groups_join(struct consumer_groups *gs, const struct join *j,
    void *waiter, uint64_t now_ms)
{
	struct group *g = groups_find_any(gs, j->group);
	struct member *m = g == NULL ? NULL : groups_find_member(g, j->member);
	struct member *other =
	    g == NULL ? NULL : groups_find_instance(g, j->instance);
	enum kafka_error error = groups_check_join(gs, g, j);
	const bool is_static = j->instance.len > 0;

	if (error != KAFKA_NONE)
		fail_join(gs, waiter, error);
	else if (other != NULL && j->member.len == 0)
		replace_instance(gs, g, other, j, waiter, now_ms);
	else if (other != NULL && other != m)
		fail_join(gs, waiter, fence_error(other));
	else if (m != NULL && (other == m || !is_static))
		rejoin_member(gs, g, m, j, waiter, now_ms);
	else if (j->member.len == 0 && j->needs_id && !is_static)
		fail_join(gs, waiter, add_pending(gs, g, j, now_ms));
	else if (j->member.len == 0 ||
		 (!is_static && take_pending(gs, g, j->member)))
		add_member(gs, g, j, waiter, now_ms);
	else
		fail_join(gs, waiter, KAFKA_UNKNOWN_MEMBER);
}

/* ---- other requests ------------------------------------------------------ */

/*
 * Return true if the leader's list names a member that is not in the group.
 * It then belongs to an earlier generation with the same number, which a
 * previous coordinator had begun but not stored.
 */
static bool
has_stranger(const struct group *g, struct mp_span list, int32_t count)
{
	struct kt_reader f = kt_reader(list);

	for (int32_t i = 0; i < count; i++) {
		const struct member *m = groups_find_member(g, kt_text(&f));

		if (kt_bytes(&f).len > 0 && m == NULL)
			return true;
	}
	return false;
}

static void
set_assignments(struct consumer_groups *gs, struct group *g,
    struct mp_span list, int32_t count)
{
	struct kt_reader f = kt_reader(list);
	struct mp_span id, part;
	struct member *m;

	for (int32_t i = 0; i < count; i++) {
		id = kt_text(&f);
		part = kt_bytes(&f);
		m = groups_find_member(g, id);
		if (m != NULL)
			groups_set_buf(gs, &m->assignment, part);
	}
	g->is_assigned = g->is_unstored = true;
}

void
consumer_groups_sync(struct consumer_groups *gs, struct mp_span group,
    struct mp_span member, struct mp_span instance, int32_t generation,
    struct mp_span assignments, int32_t count, void *waiter, uint64_t now_ms)
{
	struct group *g = groups_find_any(gs, group);
	struct member *m = NULL;
	enum kafka_error error =
	    check_member(g, member, instance, generation, &m);

	if (error == KAFKA_NONE && g->state == GROUP_PREPARING)
		error = KAFKA_REBALANCE_IN_PROGRESS;
	if (error == KAFKA_NONE && m == g->leader &&
	    gs->bytes + assignments.len > GROUPS_BYTES_MAX)
		error = KAFKA_GROUP_MAX_SIZE;
	if (error == KAFKA_NONE && m == g->leader && !g->is_assigned &&
	    has_stranger(g, assignments, count))
		error = KAFKA_REBALANCE_IN_PROGRESS;
	if (error != KAFKA_NONE) {
		gs->events->synced(waiter, error, mp_span("", 0));
		return;
	}
	respond_sync(gs, m, KAFKA_UNKNOWN_MEMBER); /* end its earlier request */
	m->heartbeat_ms = now_ms;
	m->syncing = waiter;
	/* The next coordinator must know who has the partitions. */
	if (g->state == GROUP_STABLE && !g->is_unstored && !g->is_storing)
		respond_sync(gs, m, KAFKA_NONE);
	else if (g->owners != NULL && m->changed <= g->owners->released)
		respond_sync(gs, m, KAFKA_NONE);
	else if (m == g->leader && !g->is_assigned)
		set_assignments(gs, g, assignments, count);
}

enum kafka_error
consumer_groups_heartbeat(struct consumer_groups *gs, struct mp_span group,
    struct mp_span member, struct mp_span instance, int32_t generation,
    uint64_t now_ms)
{
	struct group *g = groups_find_any(gs, group);
	struct member *m = NULL;
	enum kafka_error error =
	    check_member(g, member, instance, generation, &m);

	if (error != KAFKA_NONE)
		return error;
	m->heartbeat_ms = now_ms;
	if (g->owners != NULL)
		return check_progress(g, m, now_ms);
	return g->state == GROUP_PREPARING ? KAFKA_REBALANCE_IN_PROGRESS
					   : KAFKA_NONE;
}

enum kafka_error
consumer_groups_leave(struct consumer_groups *gs, struct mp_span group,
    struct mp_span member, struct mp_span instance, uint64_t now_ms)
{
	struct group *g = groups_find_any(gs, group);
	struct member *m = g == NULL ? NULL : groups_find_member(g, member);
	struct member *other =
	    g == NULL ? NULL : groups_find_instance(g, instance);

	if (member.len == 0)
		m = other;
	else if (other != NULL && other != m)
		return KAFKA_FENCED_INSTANCE;
	if (m == NULL)
		return take_pending(gs, g, member) ? KAFKA_NONE
						   : KAFKA_UNKNOWN_MEMBER;
	groups_remove_member(gs, g, m, now_ms);
	return KAFKA_NONE;
}

/* Accept an earlier epoch, too.  owners_may_commit() checks it (KIP-1251). */
static enum kafka_error
check_owner(const struct group *g, struct mp_span id, struct mp_span instance,
    int32_t epoch)
{
	const struct member *m = groups_find_member(g, id);
	const struct member *other = groups_find_instance(g, instance);

	if (other != NULL && other != m)
		return fence_error(other);
	if (m == NULL || m->is_away)
		return KAFKA_UNKNOWN_MEMBER;
	if (epoch <= 0 || epoch > m->epoch)
		return m->is_kip848 ? KAFKA_STALE_EPOCH
				    : KAFKA_ILLEGAL_GENERATION;
	return g->refusal;
}

enum kafka_error
consumer_groups_check_commit(struct consumer_groups *gs, struct mp_span group,
    struct mp_span member, struct mp_span instance, int32_t generation,
    uint64_t now_ms)
{
	struct group *g = groups_find_any(gs, group);
	struct member *m = NULL;
	enum kafka_error error;

	if (g == NULL || g->count == 0)
		return generation < 0 ? KAFKA_NONE : KAFKA_ILLEGAL_GENERATION;
	if (g->owners != NULL)
		return check_owner(g, member, instance, generation);
	error = check_member(g, member, instance, generation, &m);
	if (error != KAFKA_NONE)
		return error;
	m->heartbeat_ms = now_ms;
	if (g->state == GROUP_COMPLETING)
		return KAFKA_REBALANCE_IN_PROGRESS;
	return g->refusal;
}

void
consumer_groups_remove_waiter(struct consumer_groups *gs, void *waiter)
{
	struct member *m;
	struct group *g;

	TAILQ_FOREACH (g, &gs->list, link)
		TAILQ_FOREACH (m, &g->members, link) {
			if (m->joining == waiter)
				m->joining = NULL;
			if (m->syncing == waiter)
				m->syncing = NULL;
		}
}

/*
 * Remove one member whose session has expired, and return true.  Return false
 * if no session has expired.  Remove only one, because the removal can complete
 * a rebalance, and that can remove other members from the list.  The caller
 * must then search again from the beginning.  A member sends nothing while it
 * waits for a response, so its session timeout starts after the response.
 */
static bool
expire_member(struct consumer_groups *gs, struct group *g, uint64_t now)
{
	struct member *m;

	TAILQ_FOREACH (m, &g->members, link)
		if (m->joining != NULL || m->syncing != NULL)
			m->heartbeat_ms = now;
		else if (now > m->heartbeat_ms + m->session_ms) {
			groups_remove_member(gs, g, m, now);
			return true;
		}
	return false;
}

/*
 * Remove the members that keep revoked partitions for too long.  If only
 * classic members are left, let them assign the partitions again.
 */
static void
check_owners(struct consumer_groups *gs, struct group *g, uint64_t now)
{
	struct member *m, *next;
	bool has_kip848 = false;

	for (m = TAILQ_FIRST(&g->members); m != NULL; m = next) {
		next = TAILQ_NEXT(m, link);
		has_kip848 |= m->is_kip848;
		if (m->revoke_end_ms == 0 || now <= m->revoke_end_ms)
			continue;
		m->revoke_end_ms = 0;
		if (owners_progress(g, m) == MEMBER_MUST_GIVE)
			groups_remove_member(gs, g, m, now);
	}
	if (has_kip848 || g->is_unstored || g->is_storing || g->count == 0)
		return;
	owners_free(g);
	start_rebalance(gs, g, now);
}

void
consumer_groups_tick(struct consumer_groups *gs, uint64_t now_ms)
{
	int64_t budget = GROUPS_TICK_BUDGET;
	struct group *g, *next;

	for (g = TAILQ_FIRST(&gs->list); g != NULL; g = next) {
		next = TAILQ_NEXT(g, link);
		expire_pending(gs, g, now_ms);
		while (expire_member(gs, g, now_ms))
			;
		if (g->owners != NULL) {
			g->owners->pause -= g->owners->pause > 0;
			owners_update(g, gs->catalog, &budget);
			check_owners(gs, g, now_ms);
		}
		if (g->state == GROUP_COMPLETING && !g->is_assigned &&
		    now_ms >= g->end_ms)
			groups_remove_member(gs, g, g->leader, now_ms);
		else
			start_if_ready(gs, g, now_ms);
		/* Free groups only here, where no caller holds a pointer to
		 * them. */
		if (g->count == 0 && g->pending_count == 0 && !g->is_unstored &&
		    !g->is_storing && !g->is_kept)
			group_free(gs, g);
	}
}

static void
remove_group(struct consumer_groups *gs, struct group *g, bool responds)
{
	struct member *m;

	owners_free(g);
	while ((m = TAILQ_FIRST(&g->members)) != NULL) {
		if (responds) {
			fail_join(gs, m->joining, KAFKA_NOT_COORDINATOR);
			respond_sync(gs, m, KAFKA_NOT_COORDINATOR);
		}
		member_free(gs, g, m);
	}
	group_free(gs, g);
}

void
consumer_groups_remove_moved(struct consumer_groups *gs,
    bool (*is_coordinator)(const void *ctx, struct mp_span group),
    const void *ctx)
{
	struct group *g, *next;

	for (g = TAILQ_FIRST(&gs->list); g != NULL; g = next) {
		next = TAILQ_NEXT(g, link);
		if (!is_coordinator(ctx, consumer_groups_text(&g->id)))
			remove_group(gs, g, true);
	}
}

/* ---- storing and restoring ----------------------------------------------- */

const struct group *
consumer_groups_begin_store(struct consumer_groups *gs, struct mp_span group)
{
	struct group *g = groups_find_any(gs, group);

	if (g == NULL || !g->is_unstored || g->is_storing ||
	    (g->count > 0 && !g->is_assigned) ||
	    (g->owners != NULL && g->owners->pause > 0))
		return NULL;
	g->is_unstored = false;
	g->is_storing = true;
	if (g->owners != NULL)
		g->owners->storing = g->owners->changed;
	/* If the floor cannot be stored, leave room for groups with members. */
	g->is_kept = is_above_floor(gs, g) && gs->count < GROUPS_MAX / 10 * 9;
	return g;
}

void
consumer_groups_end_store(struct consumer_groups *gs, struct mp_span group,
    int32_t generation, enum store_result result)
{
	struct group *g = groups_find_any(gs, group);
	struct member *m;
	bool has_changed;

	if (g == NULL || !g->is_storing)
		return;
	has_changed = g->is_unstored;
	g->is_storing = false;
	g->is_unstored |= result != STORE_DONE;
	g->refusal = result == STORE_REFUSED   ? KAFKA_COORDINATOR_NOT_AVAILABLE
		     : result == STORE_NO_ROOM ? KAFKA_INVALID_COMMIT_SIZE
					       : KAFKA_NONE;
	if (g->owners != NULL)
		end_owners_store(gs, g, result);
	if (has_changed || g->owners != NULL || g->count == 0 ||
	    !g->is_assigned || g->generation != generation)
		return;
	g->state = GROUP_STABLE;
	TAILQ_FOREACH (m, &g->members, link)
		respond_sync(gs, m, KAFKA_NONE);
}

void
consumer_groups_discard_assignments(struct consumer_groups *gs,
    struct mp_span group, int32_t generation, uint64_t now_ms)
{
	struct group *g = groups_find_any(gs, group);
	struct member *m;

	if (g != NULL && g->owners != NULL)
		g->owners->storing = 0; /* release no change */
	if (g == NULL || g->generation != generation)
		return;
	TAILQ_FOREACH (m, &g->members, link)
		respond_sync(gs, m, KAFKA_NOT_COORDINATOR);
	if (g->state == GROUP_COMPLETING)
		start_rebalance(gs, g, now_ms);
}

int32_t
consumer_groups_wanted_floor(const struct consumer_groups *gs)
{
	const struct group *g;
	int32_t wanted = 0;

	TAILQ_FOREACH (g, &gs->list, link)
		if (g->count == 0 && is_above_floor(gs, g) &&
		    g->generation > wanted)
			wanted = g->generation;
	return wanted;
}

void
consumer_groups_raise_floor(struct consumer_groups *gs, int32_t floor)
{
	struct group *g;

	if (floor <= gs->floor)
		return;
	/* Delete the stored generations that the new floor replaces. */
	TAILQ_FOREACH (g, &gs->list, link)
		if (g->count == 0 && is_above_floor(gs, g) &&
		    g->generation <= floor)
			g->is_unstored = true;
	gs->floor = floor;
}

struct group *
consumer_groups_restore(
    struct consumer_groups *gs, const struct stored_group *s)
{
	struct group *g =
	    groups_find_any(gs, s->id) != NULL ? NULL : groups_add(gs, s->id);

	if (g == NULL)
		return NULL;
	groups_set_buf(gs, &g->type, s->type);
	groups_set_buf(gs, &g->protocol, s->protocol);
	if (s->generation > 0) /* else the record is invalid */
		g->generation = s->generation;
	groups_set_empty(g);
	return g;
}

struct member *
consumer_groups_restore_member(struct consumer_groups *gs, struct group *g,
    const struct stored_group *s, const struct join *j,
    struct mp_span assignment, uint64_t now_ms)
{
	struct member *m;

	if (groups_check_join(gs, g, j) != KAFKA_NONE ||
	    gs->bytes + assignment.len > GROUPS_BYTES_MAX ||
	    (s->server_assigns && g->owners == NULL &&
		(g->owners = owners_new(&gs->bytes)) == NULL) ||
	    (m = groups_add_member(gs, g, j->member)) == NULL)
		return NULL;
	groups_set_buf(gs, &m->instance, j->instance);
	groups_set_buf(gs, &m->assignment, assignment);
	(void)groups_update_member(gs, m, j);
	if (g->owners != NULL && !owners_subscribe(g, m)) {
		member_free(gs, g, m);
		return NULL;
	}
	m->heartbeat_ms = now_ms + GROUPS_RESTORE_MS;
	m->is_restored = true;
	if (g->owners == NULL &&
	    (g->leader == NULL || kt_equal(j->member, s->leader)))
		g->leader = m;
	g->state = g->owners != NULL ? GROUP_SERVER_ASSIGNS : GROUP_STABLE;
	g->is_assigned = true;
	g->is_unstored = false;
	return m;
}

/* ---- finding groups ------------------------------------------------------ */

const struct group *
consumer_groups_find(const struct consumer_groups *gs, struct mp_span group)
{
	const struct group *g = groups_find_any(gs, group);

	return g != NULL && g->count > 0 ? g : NULL;
}

const struct group *
consumer_groups_find_unlisted(
    struct consumer_groups *gs, struct mp_span group, uint64_t list_id)
{
	struct group *g = groups_find_any(gs, group);

	if (g == NULL || g->count == 0 || g->list_id == list_id)
		return NULL;
	g->list_id = list_id;
	return g;
}

const struct group *
consumer_groups_first(const struct consumer_groups *gs)
{
	return TAILQ_FIRST(&gs->list);
}

const struct member *
consumer_groups_member(const struct group *g, struct mp_span id)
{
	return g != NULL ? groups_find_member(g, id) : NULL;
}

void
consumer_groups_use_catalog(
    struct consumer_groups *gs, const struct topic_catalog *catalog)
{
	gs->catalog = catalog;
}

struct consumer_groups *
consumer_groups_new(const struct consumer_groups_events *events)
{
	struct consumer_groups *gs = calloc(1, sizeof(*gs));

	if (gs == NULL)
		return NULL;
	gs->events = events;
	TAILQ_INIT(&gs->list);
	return gs;
}

void
consumer_groups_free(struct consumer_groups *gs)
{
	while (gs != NULL && !TAILQ_EMPTY(&gs->list))
		remove_group(gs, TAILQ_FIRST(&gs->list), false);
	free(gs);
}
