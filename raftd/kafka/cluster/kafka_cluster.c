/*
 * kafka_cluster.c - servers and leaders, as Kafka clients see them.
 */
#include "raftd/kafka/cluster/kafka_cluster.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/text/address.h"
#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/client/client.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/cluster/create_stream_groups.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/cluster/own_keys.h"
#include "raftd/kafka/kafka.h"

#define NOTE_LIMITED ";limited"
#define SKIPPED_POLLS_MAX 2 /* see are_replicas_due() */
#define DEAD_MS 5000 /* a server that is silent this long counts as down */
/* Work that has begun in a group ends within this time after its deletion. */
#define REUSE_MS (3 * OWN_CALL_MS)

/* ---- names --------------------------------------------------------------- */

/* Convert a server ID to the 31-bit node number that clients use. */
static int32_t
node_of(uint64_t id)
{
	return (int32_t)(id <= INT32_MAX ? id : id % INT32_MAX);
}

static void
copy_text(char *out, size_t size, struct mp_span s)
{
	(void)snprintf(out, size, "%.*s", (int)(s.len < size ? s.len : size),
	    s.p == NULL ? "" : (const char *)s.p);
}

void
cluster_read_address(
    struct broker_address *a, struct mp_span kafka, struct mp_span peer)
{
	char text[ADDRESS_TEXT_MAX];
	struct address parts;
	bool has_host;

	copy_text(text, sizeof(text), kafka);
	has_host =
	    address_replace_wildcard(text, sizeof(text), peer.p, peer.len);
	if (address_parse(text, &parts, NULL) < 0 || parts.path != NULL)
		return;
	a->port = parts.port;
	(void)snprintf(a->host, sizeof(a->host), "%.*s",
	    (int)sizeof(a->host) - 1, has_host ? parts.host : "127.0.0.1");
}

const struct broker *
cluster_broker(const struct kafka *k, int32_t node)
{
	for (unsigned i = 0; i < k->cluster.brokers; i++)
		if (k->cluster.broker[i].node == node)
			return &k->cluster.broker[i];
	return NULL;
}

/* Return a member's Kafka node ID, or -1 if the member is not known yet. */
static int32_t
node_of_member(const struct streams *s, uint64_t member)
{
	for (unsigned i = 0; i < s->replicas; i++)
		if (s->replica[i].member == member && member != 0)
			return s->replica[i].node;
	return -1;
}

/*
 * Return true if group 1 has contact with a server, or if this server follows
 * it in a stream group.  A note proves nothing, because it outlives its writer.
 */
static bool
is_running(const struct cluster *c, const struct broker *b)
{
	for (unsigned i = 0; i < c->groups && !b->is_up; i++)
		if (!c->streams[i].is_deleted &&
		    node_of_member(&c->streams[i], c->streams[i].member) ==
			b->node)
			return true;
	return b->is_up;
}

const struct broker *
cluster_reachable_broker(const struct kafka *k, int32_t node)
{
	const struct broker *b = cluster_broker(k, node);

	return b != NULL && b->address.port != 0 &&
		       is_running(&k->cluster, b) && !k->cluster.is_cut_off
		   ? b
		   : NULL;
}

bool
cluster_can_serve(const struct kafka *k, int32_t node)
{
	const struct broker *b = cluster_reachable_broker(k, node);

	return b != NULL && b->is_up;
}

/* ---- stream groups ------------------------------------------------------- */

const struct streams *
cluster_streams(const struct kafka *k, uint32_t group)
{
	const struct cluster *c = &k->cluster;

	for (unsigned i = 0; i < c->groups; i++)
		if (c->streams[i].group == group && !c->streams[i].is_deleted)
			return &c->streams[i];
	return NULL;
}

unsigned
cluster_count_copies(const struct streams *s)
{
	unsigned count = s->replicas == 0 ? s->founders : 0;

	for (unsigned i = 0; i < s->replicas; i++)
		count += s->replica[i].is_voter;
	return count > 0 ? count : 1;
}

const struct streams *
cluster_first(const struct kafka *k)
{
	const struct streams *s, *first = NULL;

	for (unsigned i = 0; i < k->cluster.groups; i++) {
		s = &k->cluster.streams[i];
		if (!s->is_deleted &&
		    (first == NULL || s->group < first->group))
			first = s;
	}
	return first;
}

const struct streams *
cluster_local(const struct kafka *k)
{
	const struct streams *s, *best = NULL;

	for (unsigned i = 0; i < k->cluster.groups; i++) {
		s = &k->cluster.streams[i];
		if (s->has_replica && !s->is_deleted &&
		    (best == NULL || (best->leader == -1 && s->leader != -1)))
			best = s;
	}
	return best;
}

bool
cluster_accepts_partitions(const struct kafka *k, const struct streams *s)
{
	if (s->leader != -1)
		return true;
	if (s->had_leader)
		return !s->contact.is_lost;
	return process_now(&k->process) - s->added_ns < CLUSTER_NEW_NS;
}

bool
cluster_is_limited(const struct streams *s)
{
	return s->has_size_limit || strstr(s->note, NOTE_LIMITED) != NULL;
}

bool
cluster_leads(const struct kafka *k, const struct streams *s)
{
	return s->has_replica && !s->contact.is_lost &&
	       (s->leader == -1 || s->leader == k->cluster.self);
}

bool
cluster_forwards(const struct kafka *k, const struct streams *s)
{
	return s->has_replica && !s->contact.is_lost &&
	       process_now(&k->process) - s->leader_ns < CLUSTER_MOVED_NS;
}

/*
 * Return true if the group is new and its first leader has not reported the
 * members yet.  The members may still be starting.
 */
static bool
is_starting(const struct kafka *k, const struct streams *s)
{
	return s->note[0] == '\0' &&
	       process_now(&k->process) - s->added_ns < CLUSTER_NEW_NS;
}

bool
cluster_has_no_replica(const struct kafka *k)
{
	const struct cluster *c = &k->cluster;
	bool is_any = false;

	for (unsigned i = 0; i < c->groups; i++) {
		if (c->streams[i].is_deleted)
			continue;
		if (c->streams[i].failures < CLUSTER_FAILURES ||
		    is_starting(k, &c->streams[i]))
			return false;
		is_any = true;
	}
	return is_any;
}

static bool
is_started(const struct streams *s)
{
	return s->had_leader && (s->leader == -1 || s->replicas > 0);
}

/*
 * Return true if every stream group has had a leader.  If there are several
 * stream groups, the coordinator slots must also have been assigned, which is
 * the last step of startup.
 */
static bool
are_all_started(const struct kafka *k)
{
	const struct cluster *c = &k->cluster;
	unsigned groups = 0;

	for (unsigned i = 0; i < c->groups; i++) {
		if (c->streams[i].is_deleted)
			continue;
		if (!is_started(&c->streams[i]))
			return false;
		groups++;
	}
	return groups > 0 && (groups == 1 || k->slots.rev != 0);
}

bool
cluster_is_ready(struct kafka *k)
{
	struct cluster *c = &k->cluster;

	if (!c->is_ready)
		c->is_ready =
		    are_all_started(k) || cluster_has_no_replica(k) ||
		    process_now(&k->process) - c->began_ns > CLUSTER_READY_NS;
	return c->is_ready;
}

bool
cluster_is_usable(const struct kafka *k, const struct broker *b)
{
	const struct cluster *c = &k->cluster;
	bool is_any = false;

	/* A server that is cut off does not know which servers are up. */
	if (b->address.port == 0 ||
	    (c->is_cut_off ? b->node == c->self : !is_running(c, b)))
		return false;
	for (unsigned i = 0; i < c->groups; i++) {
		const struct streams *s = &c->streams[i];

		for (unsigned n = 0; n < s->replicas && !s->is_deleted; n++) {
			if (s->replica[n].node == b->node)
				return true;
			is_any = true;
		}
	}
	return !is_any;
}

int32_t
cluster_controller(const struct kafka *k)
{
	const struct cluster *c = &k->cluster;
	const struct broker *leader = cluster_broker(k, c->first_leader);

	/* Any server can act as the controller, but all should name the same.
	 * Without a leader in group 1, only this server is known to be up. */
	if (leader == NULL && !c->is_cut_off)
		return c->self;
	if (leader != NULL && cluster_is_usable(k, leader))
		return leader->node;
	for (unsigned i = 0; i < c->brokers; i++)
		if (cluster_is_usable(k, &c->broker[i]))
			return c->broker[i].node;
	return c->is_cut_off ? -1 : c->self;
}

static void query_replicas(struct kafka *, struct streams *);

/* ---- lost groups --------------------------------------------------------- */

static bool
are_all_lost(const struct cluster *c)
{
	for (unsigned i = 0; i < c->groups; i++)
		if (!c->streams[i].is_deleted && !c->streams[i].contact.is_lost)
			return false;
	return c->contact.is_lost;
}

/*
 * Record whether raftd has just named a leader.  Only its replies count, so a
 * stall of this process loses no group.
 */
static void
update_contact(struct kafka *k, struct contact *contact, bool has_leader)
{
	const uint64_t now = process_now(&k->process);
	const bool was_lost = contact->is_lost;
	uint64_t ms = CLUSTER_LOST_ELECTIONS * k->election_ms;

	if (ms < CLUSTER_LOST_MS_MIN)
		ms = CLUSTER_LOST_MS_MIN;
	if (has_leader)
		contact->leaderless_ns = 0;
	else if (contact->leaderless_ns == 0)
		contact->leaderless_ns = now;
	contact->is_lost =
	    !has_leader && now - contact->leaderless_ns >= ms * TIMER_MS;
	if (contact->is_lost && !was_lost)
		k->cluster.lost_ns = now;
	k->cluster.is_cut_off = are_all_lost(&k->cluster);
}

/* ---- replies ------------------------------------------------------------- */

static void
on_self_status(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	struct mp_span cluster;
	struct mp_map m;
	uint64_t id, leader = 0;

	(void)call;
	if (r->status != WIRE_OK || reply_map(r, &m) < 0 ||
	    mp_get_u64(&m, "id", &id) < 0 ||
	    mp_opt_u64(&m, "leader", &leader) < 0 ||
	    mp_get_bytes(&m, "cluster", &cluster, SIZE_MAX) < 0) {
		cluster_wake(k);
		return;
	}
	copy_text(k->cluster.id, sizeof(k->cluster.id), cluster);
	k->cluster.self = node_of(id);
	update_contact(k, &k->cluster.contact, leader != 0);
	if (k->cluster.contact.is_lost)
		k->cluster.first_leader = -1;
}

static bool
read_server(struct kafka *k, struct mp_cur *list, struct broker *b)
{
	struct mp_span address, role, kafka = {NULL, 0}, zone = mp_span("", 0);
	uint64_t id, contact = UINT64_MAX;
	struct mp_map m;

	*b = (struct broker){0};
	if (mp_read_mapping(list, &m) < 0 || mp_get_u64(&m, "id", &id) < 0 ||
	    mp_get_bytes(&m, "address", &address, SIZE_MAX) < 0 ||
	    mp_get_bytes(&m, "role", &role, SIZE_MAX) < 0 ||
	    mp_get_bool(&m, "voter", &b->is_voter) < 0 ||
	    mp_opt_bytes(&m, "kafka", &kafka, SIZE_MAX) < 0 ||
	    mp_opt_bytes(&m, "zone", &zone, SIZE_MAX) < 0 ||
	    mp_opt_u64(&m, "contact_ms", &contact) < 0)
		return false;
	b->id = id;
	b->node = node_of(id);
	if (contact < DEAD_MS)
		b->up_until_ns =
		    process_now(&k->process) + (DEAD_MS - contact) * TIMER_MS;
	copy_text(b->peer, sizeof(b->peer), address);
	copy_text(b->zone, sizeof(b->zone), zone);
	cluster_read_address(&b->address, kafka, address);
	if (mp_span_eq(role, "leader"))
		k->cluster.first_leader = b->node;
	return true;
}

/*
 * Read the servers.  A new leader reports no contact with a server that it has
 * not heard yet, so the previous list counts, too.  librdkafka can hang if a
 * server leaves the list before its successor as coordinator is known.
 */
static void
on_servers(struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	struct mp_cur list = mp_cur_span(r->result);
	struct cluster *c = &k->cluster;
	const unsigned known = c->brokers;
	struct {
		uint64_t id, up_until_ns;
	} old[CLUSTER_BROKERS_MAX];
	struct broker b;
	uint32_t count;

	(void)call;
	if (r->status != WIRE_OK || mp_read_array(&list, &count) < 0) {
		cluster_wake(k);
		return;
	}
	for (unsigned i = 0; i < known; i++) {
		old[i].id = c->broker[i].id;
		old[i].up_until_ns = c->broker[i].up_until_ns;
	}
	c->brokers = 0;
	c->first_leader = -1;
	while (count-- > 0 && c->brokers < CLUSTER_BROKERS_MAX &&
	       read_server(k, &list, &b)) {
		for (unsigned i = 0; i < known && b.up_until_ns == 0; i++)
			if (old[i].id == b.id)
				b.up_until_ns = old[i].up_until_ns;
		b.is_up = b.node == c->self ||
			  process_now(&k->process) < b.up_until_ns;
		c->broker[c->brokers++] = b;
	}
	listeners_read_members(k, r->result);
}

static struct streams *
find_streams(struct cluster *c, uint32_t group)
{
	for (unsigned i = 0; i < c->groups; i++)
		if (c->streams[i].group == group)
			return &c->streams[i];
	return NULL;
}

static bool
is_reusable(const struct kafka *k, const struct streams *s)
{
	return s->is_deleted &&
	       process_now(&k->process) - s->deleted_ns >=
		   REUSE_MS * TIMER_MS &&
	       !own_call_is_open(&s->status_call) &&
	       !own_call_is_open(&s->members_call) &&
	       !own_call_is_open(&s->note_call) &&
	       !own_call_is_open(&s->limit_call);
}

/* Return an empty place for a group, or NULL. */
static struct streams *
take_place(struct kafka *k)
{
	struct cluster *c = &k->cluster;

	if (c->groups < CLUSTER_STREAMS_MAX)
		return &c->streams[c->groups++];
	for (struct streams *s = c->streams; s < c->streams + c->groups; s++)
		if (is_reusable(k, s) && c->release_cb(k, s)) {
			*s = (struct streams){.group = 0};
			return s;
		}
	return NULL;
}

static void
add_streams(struct kafka *k, const struct registry_group *g)
{
	struct cluster *c = &k->cluster;
	struct streams *s = find_streams(c, g->id);

	if (s == NULL && (s = take_place(k)) != NULL) {
		s->group = g->id;
		memcpy(s->name, g->name, sizeof(s->name));
		s->founders = g->count;
		s->leader = -1;
		s->added_ns = process_now(&k->process);
	}
	if (s != NULL)
		s->is_listed = true;
	else
		cluster_wake(k); /* a deleted group may free its place */
}

/*
 * Mark a group as deleted if no page of the registry listed it.  The pages come
 * from the local replica, which may not yet have a group that the leader named.
 */
static void
finish_registry(struct cluster *c, uint64_t now_ns)
{
	for (unsigned i = 0; i < c->groups; i++) {
		if (!c->streams[i].is_deleted)
			c->streams[i].deleted_ns = now_ns;
		c->streams[i].is_deleted = !c->streams[i].is_listed &&
					   c->streams[i].group <= c->last_group;
		c->streams[i].is_listed = false;
	}
	mp_buf_reset(&c->after);
	c->is_read = true;
}

static void
on_registry(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	struct cluster *c = &k->cluster;
	bool is_whole = c->after.len == 0;
	struct registry_group g;
	struct registry_page p;

	(void)call;
	if (r->status != WIRE_OK || registry_page(r->result, &p) < 0) {
		cluster_wake(k);
		return;
	}
	while (registry_next(&p, &g) > 0) {
		if (g.streams && !g.removed)
			add_streams(k, &g);
		if (g.id > c->last_group)
			c->last_group = g.id;
	}
	mp_buf_reset(&c->after);
	if (p.more && p.last.len > 0) {
		mp_put_raw(&c->after, p.last.p, p.last.len);
		return;
	}
	finish_registry(c, process_now(&k->process));
	if (is_whole && cluster_first(k) == NULL)
		newgroup_create(k, r->result);
}

/*
 * Return the node that clients use as the leader.  If the leader accepts no
 * Kafka clients, choose the first replica that does.  Prefer one that is in
 * sync, because another may have lost the group.  The Kafka address of a server
 * is known only while group 1 has contact with that server.
 */
static int32_t
leader_for_clients(const struct kafka *k, const struct streams *s, int32_t node)
{
	const struct broker *b = cluster_broker(k, node);

	if (b == NULL || b->address.port != 0 || !b->is_up)
		return node;
	for (unsigned i = 0; i < s->replicas; i++)
		if (s->replica[i].is_insync &&
		    cluster_can_serve(k, s->replica[i].node))
			return s->replica[i].node;
	for (unsigned i = 0; i < s->replicas; i++)
		if (cluster_can_serve(k, s->replica[i].node))
			return s->replica[i].node;
	return -1;
}

/* Return the leader that the note names, unless that is this server. */
static int32_t
leader_in_note(const struct kafka *k, const struct streams *s)
{
	const int32_t node =
	    s->note[0] == '\0' ? -1 : (int32_t)strtol(s->note, NULL, 10);

	return node != k->cluster.self ? node : -1;
}

static void
set_leader(const struct kafka *k, struct streams *s, int32_t node)
{
	if (s->leader != node)
		s->leader_ns = process_now(&k->process);
	s->leader = node;
	s->had_leader |= node != -1;
}

/*
 * Parse s->note, which names the group's leader and replicas.  This server
 * needs the note only if it has no replica of the group.
 */
static void
read_note(struct kafka *k, struct streams *s)
{
	char *at = s->note + strcspn(s->note, " ");
	const struct broker *b;
	struct replica *one;
	unsigned long voters;

	set_leader(k, s, leader_in_note(k, s));
	s->replicas = 0;
	while (
	    (*at == ' ' || *at == ',') && s->replicas < REGISTRY_MEMBERS_MAX) {
		one = &s->replica[s->replicas++];
		*one =
		    (struct replica){.node = (int32_t)strtol(at + 1, &at, 10)};
		b = cluster_broker(k, one->node);
		one->is_insync = b != NULL && b->is_up;
	}
	voters = *at == '/' ? strtoul(at + 1, NULL, 10) : s->replicas;
	for (unsigned i = 0; i < s->replicas; i++)
		s->replica[i].is_voter = i < voters;
}

/* Update the group's leader from raftd's reply to a "status" call. */
static void
read_status(struct kafka *k, struct streams *s, const struct client_reply *r)
{
	uint64_t leader = 0;
	struct mp_map m;

	if (reply_map(r, &m) < 0 || mp_opt_u64(&m, "leader", &leader) < 0 ||
	    mp_opt_u64(&m, "level", &s->level) < 0 ||
	    mp_opt_u64(&m, "term", &s->term) < 0)
		return;
	if (!s->has_replica)
		cluster_wake(k);
	s->has_replica = true;
	update_contact(k, &s->contact, leader != 0);
	if (leader == s->member && s->leader != -1 && !s->contact.is_lost)
		return;
	s->member = leader;
	set_leader(k, s,
	    s->contact.is_lost
		? leader_in_note(k, s)
		: leader_for_clients(k, s, node_of_member(s, leader)));
	if (leader != 0)
		query_replicas(k, s);
}

static void
on_leader_status(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	struct streams *s = find_streams(&k->cluster, call->group);

	if (r->status == WIRE_OK) {
		s->failures = 0;
		read_status(k, s, r);
		return;
	}
	s->failures++;
	/* Tolerate a few failed calls, because raftd may have the replica and
	 * just be slow. */
	if (r->status != WIRE_NO_LEADER && r->status != WIRE_USAGE &&
	    s->failures < CLUSTER_FAILURES)
		return;
	s->member = 0;
	s->has_replica = s->has_size_limit = false;
	update_contact(k, &s->contact, false);
	read_note(k, s);
}

static int32_t
find_node(const struct cluster *c, struct mp_span peer)
{
	for (unsigned i = 0; i < c->brokers; i++)
		if (mp_span_eq(peer, c->broker[i].peer))
			return c->broker[i].node;
	return -1;
}

static void
on_note_written(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	(void)k, (void)call, (void)r; /* the next poll reads the result */
}

/* Append the voters, or the learners, to a note.  Return its new length. */
static size_t
print_members(
    char note[CLUSTER_NOTE_MAX], const struct streams *s, bool wants_voters)
{
	size_t len = strlen(note);

	for (unsigned i = 0; i < s->replicas; i++)
		if (s->replica[i].is_voter == wants_voters)
			len += (size_t)snprintf(note + len,
			    CLUSTER_NOTE_MAX - len, "%c%" PRId32,
			    strchr(note, ' ') == NULL ? ' ' : ',',
			    s->replica[i].node);
	return len;
}

/*
 * Publish the group's leader and replicas in a key, the group's "note"
 * (kafka_cluster.h).  Servers without a replica of the group read this key.
 */
static void
write_note(struct kafka *k, struct streams *s)
{
	char key[64], note[CLUSTER_NOTE_MAX];
	const unsigned voters = cluster_count_copies(s);
	struct mp_buf b;
	size_t len;

	(void)snprintf(note, sizeof(note), "%" PRId32, s->leader);
	(void)print_members(note, s, true);
	len = print_members(note, s, false);
	if (voters < s->replicas)
		len += (size_t)snprintf(
		    note + len, sizeof(note) - len, "/%u", voters);
	if (s->has_size_limit)
		len += (size_t)snprintf(
		    note + len, sizeof(note) - len, NOTE_LIMITED);
	if (strcmp(note, s->note) == 0)
		return;
	(void)snprintf(key, sizeof(key), OWN_KEYS_LEADER "%u", s->group);
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_str(&b, key);
	mp_put_bin(&b, note, len);
	(void)own_call_run(&s->note_call, k, 1, "put", &b, 0, on_note_written);
}

static int
read_replica(const struct cluster *c, struct mp_cur *list, struct streams *s,
    struct replica *out)
{
	uint64_t priority = 0;
	struct mp_span address;
	struct mp_map m;

	if (mp_read_mapping(list, &m) < 0 ||
	    mp_get_u64(&m, "id", &out->member) < 0 ||
	    mp_get_bool(&m, "in_sync", &out->is_insync) < 0 ||
	    mp_get_bool(&m, "voter", &out->is_voter) < 0 ||
	    mp_get_bool(&m, "can_lead", &out->can_lead) < 0 ||
	    mp_opt_u64(&m, "priority", &priority) < 0 ||
	    mp_get_bytes(&m, "address", &address, SIZE_MAX) < 0)
		return -1;
	s->has_priorities |= priority != 0;
	out->node = find_node(c, address);
	out->is_insync |= out->member == s->member;
	return 0;
}

static void
on_replicas(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	struct streams *s = find_streams(&k->cluster, call->group);
	struct mp_cur list = mp_cur_span(r->result);
	int32_t leader = -1;
	struct replica one;
	uint32_t count;

	if (r->status != WIRE_OK || mp_read_array(&list, &count) < 0) {
		cluster_wake(k);
		return;
	}
	s->replicas = 0;
	s->has_priorities = false;
	while (count-- > 0 && s->replicas < REGISTRY_MEMBERS_MAX) {
		if (read_replica(&k->cluster, &list, s, &one) < 0)
			return;
		if (one.node == -1)
			continue;
		if (one.member == s->member)
			leader = one.node;
		s->replica[s->replicas++] = one;
	}
	set_leader(k, s, leader_for_clients(k, s, leader));
	if (s->leader != -1 && s->leader == k->cluster.self)
		write_note(k, s);
}

/* ---- notes --------------------------------------------------------------- */

void
cluster_read_note(struct kafka *k, struct mp_span group, struct mp_span value)
{
	struct streams *s;
	char number[12];

	copy_text(number, sizeof(number), group);
	s = find_streams(&k->cluster, (uint32_t)strtoul(number, NULL, 10));
	if (s == NULL)
		return;
	copy_text(s->note, sizeof(s->note), value);
	if (!s->has_replica)
		read_note(k, s);
}

/* ---- size limits --------------------------------------------------------- */

static void
put_limit_query(struct mp_buf *b, bool is_stale)
{
	mp_buf_init(b);
	mp_put_array(b, 2);
	mp_put_str(b, "");
	mp_put_map(b, 1 + is_stale);
	mp_put_kv_u64(b, "exact", 1); /* no topic has the empty name */
	if (is_stale)
		mp_put_kv_str(b, "read", "stale");
}

static void
read_limit(struct kafka *k, const struct client_reply *r)
{
	uint64_t group, bytes = 0;
	struct streams *s;
	struct mp_map m;

	if (r->status != WIRE_OK || reply_map(r, &m) < 0 ||
	    mp_get_u64(&m, "group", &group) < 0 ||
	    mp_opt_u64(&m, "retention_bytes", &bytes) < 0)
		return;
	s = find_streams(&k->cluster, (uint32_t)group);
	if (s != NULL)
		s->has_size_limit = bytes != 0;
}

static void
on_polled_limit(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	(void)call;
	read_limit(k, r);
}

static void
on_refreshed_limit(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	(void)p;
	read_limit(r->kafka, reply);
}

/* Ask for the limit if this server writes the note. */
static void
poll_limit(struct kafka *k, struct streams *s)
{
	struct mp_buf b;

	if (s->leader == -1 || s->leader != k->cluster.self)
		return;
	put_limit_query(&b, true);
	(void)own_call_run(&s->limit_call, k, s->group, "stream.topics", &b,
	    CLIENT_READ, on_polled_limit);
}

/* Ask for the limit now, because the note can be two seconds old. */
static void
refresh_limit(struct request *r, const struct streams *s)
{
	struct mp_buf b;

	if (s->is_deleted ||
	    !((s->has_replica && s->member != 0) || is_starting(r->kafka, s)))
		return;
	put_limit_query(&b, false);
	request_call_quick(
	    r, s->group, "stream.topics", &b, on_refreshed_limit);
}

/* ---- requests to raftd --------------------------------------------------- */

static void
query_replicas(struct kafka *k, struct streams *s)
{
	(void)own_call_run(&s->members_call, k, s->group, "members", NULL,
	    CLIENT_READ, on_replicas);
}

/* Ask for the status of a group, and for a notice of its next change. */
static void
query_status(
    struct kafka *k, struct own_call *call, uint32_t group, own_call_cb *cb)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 1);
	mp_put_map(&b, 1);
	mp_put_kv_bool(&b, "notify", true);
	(void)own_call_run(call, k, group, "status", &b, CLIENT_READ, cb);
}

void
cluster_query_list(struct kafka *k, struct own_call *call, const char *prefix,
    struct mp_span after, own_call_cb *cb)
{
	struct mp_buf b;

	own_keys_put_list(&b, prefix, after, true);
	(void)own_call_run(call, k, 1, "list", &b, CLIENT_READ, cb);
}

/*
 * Return true if the group's leader has listed this server as a replica in
 * s->note, or has not published a list yet.
 */
static bool
is_replica_expected(const struct cluster *c, const struct streams *s)
{
	for (unsigned i = 0; i < s->replicas; i++)
		if (s->replica[i].node == c->self)
			return true;
	return s->note[0] == '\0';
}

/*
 * Return true if this poll asks for the replicas.  A sleeping follower needs
 * them only for Metadata, and its query wakes the leader, too.
 */
static bool
are_replicas_due(const struct cluster *c, struct streams *s)
{
	const bool only_follows = c->is_asleep && s->leader != c->self &&
				  s->leader == node_of_member(s, s->member);

	if (only_follows && s->skipped_polls < SKIPPED_POLLS_MAX) {
		s->skipped_polls++;
		return false;
	}
	s->skipped_polls = 0;
	return true;
}

static void
poll_streams(struct kafka *k, struct streams *s, bool all)
{
	if (s->is_deleted || (s->failures >= CLUSTER_FAILURES && !all &&
				 !is_replica_expected(&k->cluster, s)))
		return;
	if (!k->cluster.is_asleep || !s->has_replica)
		query_status(k, &s->status_call, s->group, on_leader_status);
	if (s->has_replica && all && are_replicas_due(&k->cluster, s)) {
		poll_limit(k, s);
		query_replicas(k, s);
	}
}

void
cluster_poll_servers(struct kafka *k, bool all)
{
	struct cluster *c = &k->cluster;

	if (c->self != -1 && (all || c->brokers == 0))
		(void)own_call_run(&c->servers, k, 1, "members", NULL,
		    CLIENT_READ, on_servers);
	if (c->is_asleep)
		return;
	if (c->self == -1 || all || c->contact.leaderless_ns != 0)
		query_status(k, &c->status, 1, on_self_status);
	/* The list begins with the key REGISTRY_LAST, which contains the last
	 * group number that was issued. */
	if (all || cluster_first(k) == NULL || c->after.len > 0)
		cluster_query_list(k, &c->registry, REGISTRY_LAST,
		    mp_span(c->after.data, c->after.len), on_registry);
}

void
cluster_poll_streams(struct kafka *k, bool all)
{
	struct cluster *c = &k->cluster;

	for (unsigned i = 0; i < c->groups; i++)
		poll_streams(k, &c->streams[i], all);
}

/* ---- functions for requests ---------------------------------------------- */

static void
on_refreshed_status(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	struct streams *s = NULL;
	struct mp_map m;
	uint64_t group;

	(void)p;
	if (reply->status == WIRE_OK && reply_map(reply, &m) == 0 &&
	    mp_get_u64(&m, "group", &group) == 0)
		s = find_streams(&r->kafka->cluster, (uint32_t)group);
	if (s == NULL)
		return;
	s->failures = 0;
	read_status(r->kafka, s, reply);
}

void
cluster_refresh(struct request *r, uint32_t group)
{
	struct streams *s = find_streams(&r->kafka->cluster, group);
	uint64_t now = process_now(&r->kafka->process);
	struct mp_buf b;

	/* Also ask about groups without a replica on this server, but less
	 * often: this server may just have received a replica and become the
	 * leader. */
	if (s == NULL || s->is_deleted ||
	    now - s->refreshed_ns < (s->has_replica
					    ? CLUSTER_FRESH_NS
					    : CLUSTER_POLL_MS * 1000000ull))
		return;
	s->refreshed_ns = now;
	mp_buf_init(&b);
	mp_put_array(&b, 0);
	request_call_quick(r, group, "status", &b, on_refreshed_status);
}

void
cluster_refresh_all(struct request *r)
{
	struct cluster *c = &r->kafka->cluster;
	uint64_t now = process_now(&r->kafka->process);
	bool is_any_elsewhere = false;
	struct mp_buf b;

	for (unsigned i = 0; i < c->groups; i++) {
		if (c->streams[i].has_replica)
			cluster_refresh(r, c->streams[i].group);
		is_any_elsewhere |= !c->streams[i].has_replica;
	}
	if (!is_any_elsewhere || now - c->refreshed_ns < CLUSTER_FRESH_NS)
		return;
	c->refreshed_ns = now;
	own_keys_put_list(&b, OWN_KEYS_PREFIX, mp_span(NULL, 0), true);
	request_call_quick(r, 1, "list", &b, c->notes_cb);
}

void
cluster_add_new_groups(struct request *r, struct mp_span registry)
{
	struct kafka *k = r->kafka;
	struct registry_group g;
	struct registry_page page;

	if (registry_page(registry, &page) < 0)
		return;
	while (registry_next(&page, &g) > 0)
		if (g.streams && !g.removed &&
		    find_streams(&k->cluster, g.id) == NULL) {
			add_streams(k, &g);
			cluster_refresh(r, g.id);
		}
}

static void
on_new_groups(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	const struct cluster *c = &r->kafka->cluster;

	for (uint32_t i = 0; reply->status != WIRE_OK && i < r->parts; i++) {
		p = &r->part[i];
		if (p->is_due && p->error == KAFKA_NONE)
			p->error = kafka_error_of(reply->error);
	}
	if (reply->status != WIRE_OK)
		return;
	cluster_add_new_groups(r, reply->result);
	for (unsigned i = 0; i < c->groups; i++)
		refresh_limit(r, &c->streams[i]);
}

void
cluster_find_new_groups(struct request *r)
{
	struct mp_buf b;

	own_keys_put_list(&b, REGISTRY_LAST, mp_span(NULL, 0), false);
	request_call_internal(
	    r, NULL, 1, "list", &b, CLIENT_READ, on_new_groups);
}

/* ---- timer --------------------------------------------------------------- */

void
cluster_poll_now(struct kafka *k)
{
	k->cluster.has_news = true;
	k->cluster.is_asleep = false;
	timer_fire(k->cluster.timer);
}

void
cluster_wake(struct kafka *k)
{
	k->cluster.has_news = true;
	if (k->cluster.is_asleep)
		cluster_poll_now(k);
}

static bool
is_group_settled(const struct cluster *c, const struct streams *s)
{
	if (!s->has_replica)
		return s->failures >= CLUSTER_FAILURES && s->contact.is_lost &&
		       !is_replica_expected(c, s);
	return s->failures == 0 && s->member != 0 && s->leader != -1 &&
	       s->stranded_ns == 0;
}

bool
cluster_is_settled(const struct kafka *k)
{
	const struct cluster *c = &k->cluster;

	for (unsigned i = 0; i < c->groups; i++)
		if (!c->streams[i].is_deleted &&
		    !is_group_settled(c, &c->streams[i]))
			return false;
	return c->self != -1 && c->contact.leaderless_ns == 0 &&
	       c->after.len == 0 && cluster_first(k) != NULL;
}
