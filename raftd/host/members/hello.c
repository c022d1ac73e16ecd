/*
 * hello.c - the handshake of peers, and the decision whether to accept a link.
 *
 * A hello and its response are maps, whose keys are named like the fields of
 * struct host_hello.  The last key is the checksum "sum".  An absent "group"
 * means 1.  "server_cluster" has the cluster ID of the sender's group 1,
 * followed by its IDs from before recoveries.  "known" is absent before the
 * first contact.
 *
 * A server that waits to join a cluster has a cluster ID of zeros.  It adopts
 * and stores the ID of the first hello that names it as the receiver and comes
 * from one of its join addresses.  A hello creates a replica of a group only if
 * both servers have the same current cluster ID in group 1.
 *
 * A server refuses a hello in these cases:
 *
 * - There is no common version of the protocol.
 * - The sender supports or accepts no feature level from 16 on, or does not
 *   support the level of the group.
 * - The sender belongs to another cluster: its "cluster" differs, or its
 *   "server_cluster" shares no ID with that of the receiver.  One that is
 *   absent or consists of zeros is not compared.
 * - The sender belongs to another restore of the same backup.  It then
 *   remembers another directory in place of the receiver's restored one, and
 *   the receiver has had a leader but has never met the sender's directory.
 * - The sender was removed from the cluster, or has the ID of the receiver.
 * - The sender is not a member, and the receiver has a leader.  Without one,
 *   the receiver's own configuration may be too old to tell.  See also
 *   stray_replica.h.
 * - Another process with the sender's ID is still connected, so one of the two
 *   must be using a copy of the other's data directory.  However, a sender at
 *   the configured address replaces a process that the receiver cannot reach at
 *   another address.
 *
 * If a member's address differs from the configuration, the member has moved,
 * see member_address.c.  If it is unreachable at its configured address, a
 * server tries a second one with the flag "seeks": the address that the member
 * last reported, or the one on the connecting server's command line.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "raftd/host/base/join_list.h"
#include "raftd/host/base/message.h"
#include "raftd/host/base/message_checksum.h"
#include "raftd/host/disk/store_limit.h"
#include "raftd/host/group/group.h"
#include "raftd/host/members/group_members.h"
#include "raftd/host/members/link_probes.h"
#include "raftd/host/members/link_reports.h"
#include "raftd/host/members/stray_replica.h"
#include "raftd/host/records/replica_report.h"
#include "raftd/host/replicate/replicate.h"

#define PEER_PROTOCOL 3
#define PEER_PROTOCOL_MIN 3

static const char not_member[] =
    "the server that sent the hello message is not a member of the cluster";
static const char not_invited[] =
    "the new server's --join list lacks the address of a member: compare the "
    "list with 'raftctl members'";
static const char stray[] = "the leader has not added this replica";
static const char removed[] = "removed from the cluster";
/* The cluster ID depends on everything that this text lists. */
static const char foreign[] =
    "another cluster: created or restored with different members, name, "
    "snapshot, --start or --advance";
static const char other_id[] =
    "the hello message is addressed to a server with a different ID";
static const char old_copy[] =
    "the server that received the hello message is restarting, because its "
    "data directory is an old copy";

bool
hello_is_unbound(const uint8_t *cluster)
{
	static const uint8_t none[IDENTITY_ID_LEN];

	return memcmp(cluster, none, IDENTITY_ID_LEN) == 0;
}

void
host_hello_fill(const struct host *h, uint64_t to, struct host_hello *hello)
{
	size_t at = 0;

	*hello = (struct host_hello){.protocol_min = PEER_PROTOCOL_MIN,
	    .protocol_max = PEER_PROTOCOL,
	    .group = h->opt.group,
	    .server_cluster = h->opt.server_cluster,
	    .server = h->opt.server,
	    .id = h->opt.id,
	    .to = to,
	    .boot = h->identity.boot,
	    .nonce = h->nonce,
	    .priority = h->opt.priority,
	    .life = h->identity.life,
	    .untrusted = h->identity.forgetful,
	    .joining = h->identity.joining};
	data_loss_put_quorum(h, hello);
	level_fill_hello(h, hello);
	store_limit_fill_hello(h, hello);
	for (unsigned i = 0; i < h->peer_count; i++) {
		if (h->peer[i].id != to)
			continue;
		hello->known = h->peer[i].known;
		hello->heard = h->peer[i].nonce;
	}
	memcpy(hello->cluster, h->identity.cluster, IDENTITY_ID_LEN);
	memcpy(hello->uuid, h->identity.uuid, IDENTITY_ID_LEN);
	memcpy(hello->address, address_of_self(h), HOST_ADDR_MAX);
	memcpy(hello->gateway, h->opt.gateway, HOST_ADDR_MAX);
	memcpy(hello->kafka, h->opt.kafka, HOST_ADDR_MAX);
	memcpy(
	    hello->kafka_listeners, h->opt.kafka_listeners, HOST_LISTENERS_MAX);
	memcpy(hello->http, h->opt.http, HOST_ADDR_MAX);
	memcpy(hello->name, h->opt.name, HOST_TITLE_MAX);
	for (unsigned i = 0; i < h->opt.client_count; i++)
		at += (size_t)snprintf(hello->client + at,
		    sizeof(hello->client) - at, "%s%s", i > 0 ? "," : "",
		    h->opt.client[i]);
}

/*
 * Return true if a process that uses this peer's ID is connected to this server
 * and has sent a message recently.
 */
static bool
is_running(const struct host *h, const struct peer *p, struct host_time now)
{
	return p->linked_in &&
	       now.mono_ns - p->heard_ns < 2 * h->opt.election_ns;
}

/*
 * Return true if the sender of a hello replaces the connected process with the
 * same ID.  The sender must have the member's configured address.  The
 * connected process must have another address, which this server cannot reach.
 * Otherwise, an unreachable clone would keep the original server out.
 */
static bool
replaces_clone(
    const struct host *h, const struct host_hello *hello, const struct peer *p)
{
	const char *address = group_find_member_address(h, hello->id);

	return address != NULL && strcmp(hello->address, address) == 0 &&
	       strcmp(p->address, address) != 0 && !p->link_up;
}

static const char *
check_invitation(const struct host *h, const char *address)
{
	const int at =
	    join_find_address(h, h->opt.join, h->opt.join_count, address);

	if (at == -EAGAIN)
		return host_hello_undecided;
	return at >= 0 ? NULL : not_invited;
}

static bool
is_known_cluster(const struct host_cluster *c)
{
	return c->count > 0 && !hello_is_unbound(c->id[0]);
}

/*
 * Return true if two servers belong to clusters that never had the same ID.
 * A server that was left out of a recovery, or has yet to join again, keeps its
 * links: its replicas can be needed for a majority.
 */
static bool
are_unrelated(const struct host_cluster *a, const struct host_cluster *b)
{
	if (!is_known_cluster(a) || !is_known_cluster(b))
		return false;
	for (unsigned i = 0; i < a->count; i++)
		for (unsigned k = 0; k < b->count; k++)
			if (memcmp(a->id[i], b->id[k], IDENTITY_ID_LEN) == 0)
				return false;
	return true;
}

bool
host_hello_is_from_cluster(const struct host *h, const struct host_hello *hello)
{
	const struct host_cluster *c = &hello->server_cluster;

	return is_known_cluster(c) &&
	       memcmp(c->id[0], h->identity.cluster, IDENTITY_ID_LEN) == 0;
}

/* Return why this process refuses the hello of another group. */
static const char *
refuse_other_group(const struct host *h, const struct host_hello *hello)
{
	if (h->opt.group == HOST_GROUP_DEFAULT &&
	    !hello_is_unbound(h->identity.cluster) &&
	    is_known_cluster(&hello->server_cluster) &&
	    !host_hello_is_from_cluster(h, hello))
		return foreign;
	return "the process that received the hello message serves a "
	       "different group";
}

static const char *
check_cluster(const struct host *h, const struct host_hello *hello)
{
	if (!hello_is_unbound(h->identity.cluster)) {
		if (hello_is_unbound(hello->cluster))
			return "the server that sent the hello message is not "
			       "in a cluster yet";
		if (identity_had_cluster(&h->identity, hello->cluster))
			return "the cluster was recovered, but the server that "
			       "sent the hello message belongs to the old "
			       "cluster";
		return memcmp(hello->cluster, h->identity.cluster,
			   IDENTITY_ID_LEN) != 0
			   ? foreign
			   : NULL;
	}
	if (hello_is_unbound(hello->cluster))
		return "neither server is in a cluster yet";
	if (hello->seeks)
		return "the server that received the hello message is not in a "
		       "cluster yet, so it is not the expected member";
	return check_invitation(h, hello->address);
}

/*
 * Return true if the sender of a hello may be a member, although this server's
 * configuration does not list it.  A newer configuration may list the sender.
 * The link matters because the sender may be a leader that needs responses, or
 * a candidate that needs this server's vote (bug 17 of
 * tests/cluster/project/bugs.txt).  If this server knows that another server is
 * the leader, it can refuse the sender, because that leader will send the newer
 * configuration.
 */
static bool
may_be_member(
    const struct host *h, const struct host_hello *hello, const struct peer *p)
{
	if (h->removed || stray_is_known(h, hello->id))
		return false;
	return h->st.leader == RAFT_NONE || h->st.leader == hello->id ||
	       group_config(h)->config.count == 0 ||
	       (p != NULL && p->linked_in);
}

static const char *
check_member(const struct host *h, const struct host_hello *hello,
    const struct peer *p, struct host_time now)
{
	const char *address = group_find_member_address(h, hello->id);

	if (address != NULL)
		return strcmp(address, hello->address) != 0
			   ? address_check_hello(h, hello, p, now)
			   : NULL;
	/* Use only the committed configuration, because a removal that is not
	 * committed may be rolled back. */
	if (config_was_removed(&h->group.config[0].e, hello->id))
		return removed;
	return may_be_member(h, hello, p) ? NULL : not_member;
}

/* Return the server that has a member or is about to get it, or 0. */
static uint64_t
find_recorded_server(const struct replica_set *s, uint64_t member)
{
	const struct replica_place *r = replica_set_find_member(s, member);

	if (r != NULL)
		return r->server;
	return s->moves > 0 && s->move[0].new_member == member ? s->move[0].to
							       : 0;
}

/*
 * Return true if the sender claims a member that is on another server.  The
 * member of a server that has left the cluster can pass to a successor.
 */
static bool
is_on_other_server(const struct host *h, const struct host_hello *hello)
{
	const uint64_t server =
	    find_recorded_server(&h->group.notice.set, hello->id);

	return hello->server != 0 && hello->server != server &&
	       group_is_recorded(h) && group_find_server(h, server) != NULL;
}

static const char *
check_hello(const struct host *h, const struct host_hello *hello,
    const struct peer *p, struct host_time now)
{
	const char *why = level_check_floor(hello);

	if (why != NULL)
		return why;
	if (hello->protocol_max < PEER_PROTOCOL_MIN ||
	    hello->protocol_min > PEER_PROTOCOL)
		return "the two servers have no common protocol version";
	if (hello->group != h->opt.group)
		return refuse_other_group(h, hello);
	if (are_unrelated(&h->opt.server_cluster, &hello->server_cluster))
		return foreign;
	why = check_cluster(h, hello);
	if (why != NULL)
		return why;
	if (hello->to != h->opt.id)
		return other_id;
	if (hello->id == h->opt.id)
		return "both servers have the same ID: one of them is a clone";
	if (is_on_other_server(h, hello))
		return "the member that sent the hello message belongs to "
		       "another server";
	if (data_loss_is_other_restore(h, hello, p))
		return "another cluster: the same backup was restored twice, "
		       "and "
		       "the two servers are from different restores";
	why = check_member(h, hello, p, now);
	if (why == NULL)
		why = level_check_hello(h, hello);
	if (why != NULL)
		return why;
	return p != NULL && p->nonce != 0 && hello->nonce != p->nonce &&
		       is_running(h, p, now) && !replaces_clone(h, hello, p)
		   ? "another process with this server ID is still connected: "
		     "either a clone, or the process from before a restart"
		   : NULL;
}

/*
 * Save the ID of the cluster that this server is joining.  The ID must be
 * durable before the server responds.
 */
static const char *
adopt_cluster(struct host *h, const struct host_hello *hello)
{
	struct identity id = h->identity;

	memcpy(id.cluster, hello->cluster, IDENTITY_ID_LEN);
	if (identity_write(h->disk, &id, NULL) < 0)
		return "the cluster ID cannot be saved";
	h->identity = id;
	host_log(h, HOST_INFO, "event=joined peer=%llu address=%s",
	    (unsigned long long)hello->id, hello->address);
	return NULL;
}

const char *
host_hello_check(
    struct host *h, const struct host_hello *hello, struct host_time now)
{
	struct peer *p = host_peer(h, hello->id);
	const char *why = check_hello(h, hello, p, now);

	/* See rule 4 in found_cluster.h. */
	if ((why == not_invited || why == host_hello_undecided) &&
	    hello->to == h->opt.id) {
		if (why == not_invited)
			h->members.asked_by = hello->id;
		h->members.asked_ns = now.mono_ns;
	}
	if (why == NULL && p == NULL &&
	    (p = host_add_peer(h, hello->id)) == NULL)
		why = "too many servers";
	if (why == NULL && hello_is_unbound(h->identity.cluster))
		why = adopt_cluster(h, hello);
	/* This server may have started with an old copy of its directory, from
	 * a time when it was the only member.  It then does not know the
	 * members that joined later, but those members have a record about this
	 * server. */
	if (why == NULL ||
	    (why == not_member && group_config_self_is_quorum(h)))
		data_loss_check_hello(
		    h, hello, group_find_member_address(h, hello->id) != NULL);
	if (why == NULL || why == not_member)
		why = h->identity.has_own_entries ? old_copy : why;
	if (why == not_member && stray_is_known(h, hello->id))
		return stray;
	if (why != NULL)
		return why;
	probes_read_hello(p, hello);
	data_loss_update_peer(h, p, hello);
	level_read_hello(p, hello);
	replica_note_hello(p);
	links_note_hello(p, now.mono_ns);
	p->nonce = hello->nonce;
	p->server = hello->server;
	p->heard_ns = now.mono_ns;
	memcpy(p->client, hello->client, sizeof(p->client));
	memcpy(p->gateway, hello->gateway, sizeof(p->gateway));
	memcpy(p->kafka, hello->kafka, sizeof(p->kafka));
	memcpy(p->kafka_listeners, hello->kafka_listeners, HOST_LISTENERS_MAX);
	memcpy(p->http, hello->http, sizeof(p->http));
	memcpy(p->name, hello->name, sizeof(p->name));
	memcpy(p->address, hello->address, sizeof(p->address));
	h->group.addresses_current = false;
	p->priority = hello->priority;
	store_limit_read_hello(h, p, hello);
	return NULL;
}

enum wire_reason
host_hello_reason(const char *why)
{
	if (why == removed)
		return WIRE_REASON_REMOVED;
	if (why == stray)
		return WIRE_REASON_NO_MEMBER;
	if (why == foreign)
		return WIRE_REASON_FOREIGN;
	return why == other_id ? WIRE_REASON_OTHER_ID : WIRE_REASON_NONE;
}

void
host_hello_put_removed(const struct host *h, const char *why, struct mp_buf *b)
{
	if (why == removed)
		removed_put(b, h->group_id);
}

void
hello_peer_linked(struct host *h, uint64_t peer, struct host_time now)
{
	struct peer *p = host_peer(h, peer);
	const char *address = group_find_member_address(h, peer);

	if (p == NULL)
		return;
	if (address == NULL || strcmp(address, p->address) != 0)
		h->group.links_stale = true;
	p->linked_in = true;
	p->heard_ns = now.mono_ns;
	core_reset_rtt(p);
}

static void
put_peer_record(struct mp_buf *b, const struct peer_record *m)
{
	mp_put_map(b, 6);
	mp_put_kv_u64(b, "life", m->life);
	mp_put_kv_u64(b, "boot", m->boot);
	mp_put_kv_u64(b, "nonce", m->nonce);
	mp_put_kv_u64(b, "term", m->term);
	mp_put_kv_u64(b, "last", m->last);
	mp_put_kv_bin(b, "uuid", m->uuid, IDENTITY_ID_LEN);
}

void
host_hello_put(struct mp_buf *b, const struct host_hello *h)
{
	bool other = h->group != HOST_GROUP_DEFAULT;
	size_t start = b->len;

	mp_put_map(b, 17 + (h->known.boot != 0) + (h->priority != 0) +
			  (h->store_max != 0) + h->store_is_default +
			  h->untrusted + h->joining + h->seeks + other +
			  (h->gateway[0] != '\0') + (h->kafka[0] != '\0') +
			  (h->http[0] != '\0') + (h->name[0] != '\0') +
			  (h->ip[0] != '\0') + (h->server_cluster.count > 0) +
			  (h->server != 0) + (h->kafka_listeners[0] != '\0'));
	mp_put_kv_u64(b, "protocol_min", h->protocol_min);
	mp_put_kv_u64(b, "protocol_max", h->protocol_max);
	mp_put_kv_bin(b, "cluster", h->cluster, IDENTITY_ID_LEN);
	mp_put_kv_bin(b, "uuid", h->uuid, IDENTITY_ID_LEN);
	mp_put_kv_u64(b, "id", h->id);
	mp_put_kv_u64(b, "to", h->to);
	mp_put_kv_u64(b, "boot", h->boot);
	mp_put_kv_u64(b, "nonce", h->nonce);
	mp_put_kv_str(b, "address", h->address);
	mp_put_kv_str(b, "client", h->client);
	mp_put_kv_u64(b, "heard", h->heard);
	mp_put_kv_u64(b, "life", h->life);
	mp_put_kv_u64(b, "config", h->config);
	mp_put_kv_u64(b, "quorum", h->quorum);
	mp_put_kv_u64(b, "level", h->level);
	mp_put_kv_u64(b, "level_known", h->level_known);
	if (h->known.boot != 0) {
		mp_put_str(b, "known");
		put_peer_record(b, &h->known);
	}
	if (h->priority != 0)
		mp_put_kv_u64(b, "priority", h->priority);
	if (h->store_max != 0)
		mp_put_kv_u64(b, "store_max", h->store_max);
	if (h->store_is_default)
		mp_put_kv_u64(b, "store_room", h->store_room);
	if (h->untrusted)
		mp_put_kv_bool(b, "untrusted", true);
	if (h->joining)
		mp_put_kv_bool(b, "joining", true);
	if (h->seeks)
		mp_put_kv_bool(b, "seeks", true);
	if (other)
		mp_put_kv_u64(b, "group", h->group);
	if (h->server_cluster.count > 0)
		mp_put_kv_bin(b, "server_cluster", h->server_cluster.id,
		    (size_t)h->server_cluster.count * IDENTITY_ID_LEN);
	if (h->server != 0)
		mp_put_kv_u64(b, "server", h->server);
	if (h->gateway[0] != '\0')
		mp_put_kv_str(b, "gateway", h->gateway);
	if (h->kafka[0] != '\0')
		mp_put_kv_str(b, "kafka", h->kafka);
	if (h->kafka_listeners[0] != '\0')
		mp_put_kv_str(b, "kafka_listeners", h->kafka_listeners);
	if (h->http[0] != '\0')
		mp_put_kv_str(b, "http", h->http);
	if (h->name[0] != '\0')
		mp_put_kv_str(b, "name", h->name);
	if (h->ip[0] != '\0')
		mp_put_kv_str(b, "ip", h->ip);
	mp_put_str(b, "sum");
	checksum_put(b, start);
}

static int
get_text(const struct mp_map *m, const char *key, char *out, size_t size)
{
	struct mp_span s;

	if (mp_get_bytes(m, key, &s, size - 1) < 0 ||
	    memchr(s.p, '\0', s.len) != NULL)
		return -EPROTO;
	memcpy(out, s.p, s.len);
	out[s.len] = '\0';
	return 0;
}

static int
get_id(const struct mp_map *m, const char *key, uint8_t *out)
{
	struct mp_span s;

	if (mp_get_bytes(m, key, &s, IDENTITY_ID_LEN) < 0 ||
	    s.len != IDENTITY_ID_LEN)
		return -EPROTO;
	memcpy(out, s.p, IDENTITY_ID_LEN);
	return 0;
}

int
host_cluster_read(const struct mp_map *m, struct host_cluster *out)
{
	struct mp_span s = mp_span("", 0);

	if (mp_opt_bytes(m, "server_cluster", &s, sizeof(out->id)) < 0 ||
	    s.len % IDENTITY_ID_LEN != 0)
		return -EPROTO;
	memcpy(out->id, s.p, s.len);
	out->count = (unsigned)(s.len / IDENTITY_ID_LEN);
	return 0;
}

/*
 * Read the sender's record about this server.  If the record is missing, the
 * two servers were never linked.
 */
static int
get_peer_record(const struct mp_map *hello, struct peer_record *out)
{
	struct peer_record v;
	struct mp_cur cur;
	struct mp_map m;
	int err = mp_get(hello, "known", &cur);

	if (err == -ENOENT)
		return 0;
	if (err < 0 || mp_read_mapping(&cur, &m) < 0 ||
	    mp_get_u64(&m, "life", &v.life) < 0 ||
	    mp_get_u64(&m, "boot", &v.boot) < 0 ||
	    mp_get_u64(&m, "nonce", &v.nonce) < 0 ||
	    mp_get_u64(&m, "term", &v.term) < 0 ||
	    mp_get_u64(&m, "last", &v.last) < 0 ||
	    get_id(&m, "uuid", v.uuid) < 0)
		return -EPROTO;
	*out = v;
	return 0;
}

int
host_hello_read(struct mp_span params, struct host_hello *out)
{
	struct mp_cur cur = mp_cur_span(params), at;
	struct host_hello h = {0};
	uint64_t group = HOST_GROUP_DEFAULT;
	const uint8_t *start;
	struct mp_map m;
	uint32_t count;

	if (mp_scan(params.p, params.len) < 0)
		return -EPROTO;
	/* In a request, the map is wrapped in an array of one element.  In an
	 * answer, the map is not wrapped. */
	if (mp_peek(&cur) == MP_ARRAY &&
	    (mp_read_array(&cur, &count) < 0 || count != 1))
		return -EPROTO;
	start = cur.p;
	if (mp_read_mapping(&cur, &m) < 0 ||
	    (mp_get(&m, "gateway", &at) == 0 &&
		get_text(&m, "gateway", h.gateway, sizeof(h.gateway)) < 0) ||
	    (mp_get(&m, "kafka", &at) == 0 &&
		get_text(&m, "kafka", h.kafka, sizeof(h.kafka)) < 0) ||
	    (mp_get(&m, "kafka_listeners", &at) == 0 &&
		get_text(&m, "kafka_listeners", h.kafka_listeners,
		    sizeof(h.kafka_listeners)) < 0) ||
	    (mp_get(&m, "http", &at) == 0 &&
		get_text(&m, "http", h.http, sizeof(h.http)) < 0) ||
	    (mp_get(&m, "name", &at) == 0 &&
		get_text(&m, "name", h.name, sizeof(h.name)) < 0) ||
	    (mp_get(&m, "ip", &at) == 0 &&
		get_text(&m, "ip", h.ip, sizeof(h.ip)) < 0) ||
	    mp_get_u64(&m, "protocol_min", &h.protocol_min) < 0 ||
	    mp_get_u64(&m, "protocol_max", &h.protocol_max) < 0 ||
	    get_id(&m, "cluster", h.cluster) < 0 ||
	    get_id(&m, "uuid", h.uuid) < 0 || mp_get_u64(&m, "id", &h.id) < 0 ||
	    mp_get_u64(&m, "to", &h.to) < 0 ||
	    mp_get_u64(&m, "boot", &h.boot) < 0 ||
	    mp_get_u64(&m, "nonce", &h.nonce) < 0 ||
	    get_text(&m, "address", h.address, sizeof(h.address)) < 0 ||
	    get_text(&m, "client", h.client, sizeof(h.client)) < 0 ||
	    mp_opt_u64(&m, "heard", &h.heard) < 0 ||
	    mp_opt_u64(&m, "life", &h.life) < 0 ||
	    mp_opt_u64(&m, "config", &h.config) < 0 ||
	    mp_opt_u64(&m, "quorum", &h.quorum) < 0 ||
	    mp_opt_u64(&m, "level", &h.level) < 0 ||
	    mp_opt_u64(&m, "level_known", &h.level_known) < 0 ||
	    get_peer_record(&m, &h.known) < 0 ||
	    host_cluster_read(&m, &h.server_cluster) < 0 ||
	    mp_opt_u64(&m, "server", &h.server) < 0 ||
	    mp_opt_bool(&m, "untrusted", &h.untrusted) < 0 ||
	    mp_opt_bool(&m, "joining", &h.joining) < 0 ||
	    mp_opt_bool(&m, "seeks", &h.seeks) < 0 ||
	    mp_opt_u64(&m, "priority", &h.priority) < 0 ||
	    mp_opt_u64(&m, "store_max", &h.store_max) < 0 ||
	    mp_opt_u64(&m, "store_room", &h.store_room) < 0 ||
	    mp_opt_u64(&m, "group", &group) < 0 || group == 0 ||
	    group > UINT32_MAX)
		return -EPROTO;
	h.group = (uint32_t)group;
	/* A hello message of protocol version 1 has no checksum.  Such a
	 * message is refused later because of its version. */
	if (h.protocol_max >= 2 &&
	    checksum_check(mp_span(start, (size_t)(cur.end - start))) < 0)
		return -EPROTO;
	h.store_is_default = mp_get(&m, "store_room", &at) == 0;
	*out = h;
	return 0;
}
