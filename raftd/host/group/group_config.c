/*
 * group_config.c - the configurations of a group, and the servers to link with.
 */
#include <errno.h>
#include <string.h>

#include "raftd/core/quorum.h"
#include "raftd/host/group/group.h"

const struct config_entry *
group_config(const struct host *h)
{
	return &h->group.config[h->group.config_count - 1].e;
}

const char *
host_waits_for(const struct host *h)
{
	static const uint8_t none[IDENTITY_ID_LEN];

	if (!group_is_empty(h) || h->group.is_founding)
		return NULL;
	if (memcmp(h->identity.cluster, none, sizeof(none)) != 0)
		return "the server has no data yet, and waits for a leader";
	return "the server was not added to a cluster yet, and is empty: use "
	       "'raftctl init' for a new cluster, 'raftctl add' for a new "
	       "server, or start the other members";
}

const char *
group_explain_no_leader(const struct host *h)
{
	const char *why = host_waits_for(h);

	return why != NULL ? why : "no leader is known";
}

bool
group_config_self_is_quorum(const struct host *h)
{
	const struct config_entry *e = group_config(h);
	int self = config_find_member(e, h->opt.id);

	return self >= 0 && quorum_reached(&e->config, UINT32_C(1) << self);
}

/*
 * Handle the members that were removed from `e`, the configuration that was in
 * force until now.  The links to these members stay open for two election
 * timeouts, so that their forwarded requests can still be answered.  The leader
 * notifies each removed member.  A removed member exits once it has no open
 * requests.
 */
static void
handle_removed_members(struct host *h, const struct config_entry *e)
{
	struct peer *p;

	for (uint32_t i = 0; i < e->config.count; i++) {
		p = host_peer(h, e->config.member[i].id);
		if (p == NULL ||
		    config_find_member(&h->group.config[1].e, p->id) >= 0 ||
		    !config_was_removed(&h->group.config[1].e, p->id))
			continue;
		p->linger_until = h->now.mono_ns + 2 * h->opt.election_ns;
		memcpy(p->address, e->address[i], HOST_ADDR_MAX);
		h->group.linger_until = p->linger_until;
		if (h->raft == NULL || h->st.role != RAFT_LEADER)
			continue;
		mp_buf_reset(&h->wire);
		removed_put(&h->wire, h->group_id);
		host_send_wire(h, p->id);
	}
}

bool
group_config_drop_old(struct host *h)
{
	bool any = false;

	while (h->group.config_count > 1 &&
	       h->group.config[1].index <= h->commit) {
		handle_removed_members(h, &h->group.config[0].e);
		memmove(h->group.config, h->group.config + 1,
		    (h->group.config_count - 1) * sizeof(h->group.config[0]));
		h->group.config_count--;
		any = true;
	}
	return any;
}

/*
 * Record the time of a membership change.  `leaves` means that the entry ends a
 * joint configuration.  Such an entry is not recorded, because it only
 * completes an earlier change.
 */
static void
record_change(struct host *h, uint64_t index, uint64_t stamp, bool leaves)
{
	while (h->group.changed_count > 0 &&
	       h->group.changed[h->group.changed_count - 1].index >= index)
		h->group.changed_count--;
	if (leaves || stamp == 0)
		return;
	if (h->group.changed_count == GROUP_CHANGES_KEPT)
		memmove(h->group.changed, h->group.changed + 1,
		    --h->group.changed_count * sizeof(h->group.changed[0]));
	h->group.changed[h->group.changed_count++] =
	    (struct changed_at){index, stamp};
}

int
group_config_add(struct host *h, uint64_t index, uint64_t stamp,
    const struct config_entry *e)
{
	while (h->group.config_count > 1 &&
	       h->group.config[h->group.config_count - 1].index >= index)
		h->group.config_count--;
	record_change(
	    h, index, stamp, group_config(h)->config.joint && !e->config.joint);
	(void)group_config_drop_old(h);
	if (h->group.config_count == GROUP_CONFIGS_MAX)
		return -ENOBUFS;
	h->group.config[h->group.config_count].index = index;
	h->group.config[h->group.config_count].e = *e;
	h->group.config[h->group.config_count].stamp = stamp;
	h->group.config_count++;
	h->group.addresses_current = false;
	return 0;
}

/* ---- the record in group 1 ----------------------------------------------- */

bool
group_is_recorded(const struct host *h)
{
	return h->group.notice.is_reported &&
	       memcmp(h->group.notice.set.history, h->identity.cluster,
		   IDENTITY_ID_LEN) == 0;
}

struct replica_facts
group_get_facts(const struct host *h, const struct raft_status *st)
{
	const struct config_at *committed = &h->group.config[0];

	return (struct replica_facts){.term = st->hard.term,
	    .last = st->durable,
	    .is_damaged = st->damaged,
	    .has_config = group_config(h)->config.count != 0,
	    .config = h->group.config[h->group.config_count - 1].index,
	    .committed_config = committed->index,
	    .is_lone_voter = group_config_self_is_quorum(h),
	    .is_member = config_find_member(&committed->e, h->opt.id) >= 0,
	    .is_removed = h->removed};
}

const char *
group_find_server(const struct host *h, uint64_t server)
{
	const struct group_notice *n = &h->group.notice;

	for (unsigned i = 0; i < n->servers; i++)
		if (n->server[i].id == server)
			return n->server[i].address;
	return NULL;
}

static uint64_t
find_server_at(const struct group_notice *n, const char *address)
{
	for (unsigned i = 0; i < n->servers; i++)
		if (strcmp(n->server[i].address, address) == 0)
			return n->server[i].id;
	return 0;
}

/* The member's address counts only if nothing else is known. */
uint64_t
group_locate_member(const struct host *h, uint64_t member, const char *address)
{
	const struct group_notice *n = &h->group.notice;
	const struct replica_place *r =
	    replica_set_find_member(&n->set, member);
	const struct peer *p = host_find_peer(h, member);
	const uint64_t recorded = r != NULL ? r->server : 0;
	uint64_t there;

	if (h->group_id == HOST_GROUP_DEFAULT)
		return member;
	if (member == h->opt.id)
		return h->opt.server;
	if (p != NULL && p->linked_in && p->server != 0)
		return p->server;
	if (recorded != 0 && n->is_reported)
		return recorded;
	there = find_server_at(n, address);
	return there != 0 ? there : recorded;
}

uint64_t
group_shown_server(const struct host *h, uint64_t member, const char *address)
{
	const uint64_t server = group_locate_member(h, member, address);

	return server != 0 ? server : member;
}

/* ---- links -------------------------------------------------------------- */

const struct config_at *
group_config_at(const struct host *h, uint64_t index)
{
	const struct config_at *found = NULL;

	for (unsigned i = 0; i < h->group.config_count; i++)
		if (h->group.config[i].index <= index &&
		    h->group.config[i].e.config.count > 0)
			found = &h->group.config[i];
	return found;
}

/*
 * Return true if any known configuration has this member.  Older configurations
 * count too, because an uncommitted configuration may be rolled back.  A
 * rollback restores the members of the previous configuration.
 */
static bool
is_possible_member(const struct host *h, uint64_t id)
{
	for (unsigned i = 0; i < h->group.config_count; i++)
		if (config_find_member(&h->group.config[i].e, id) >= 0)
			return true;
	return false;
}

struct peer *
host_add_peer(struct host *h, uint64_t id)
{
	struct peer *p = host_peer(h, id);

	if (p != NULL)
		return p;
	if (h->peer_count < HOST_MEMBERS_MAX) {
		p = &h->peer[h->peer_count++];
	} else {
		/* Reuse the slot of a peer that is no longer a member. */
		for (unsigned i = 0; i < h->peer_count && p == NULL; i++)
			if (!is_possible_member(h, h->peer[i].id) &&
			    !h->peer[i].link_up && !h->peer[i].linked_in)
				p = &h->peer[i];
		if (p == NULL)
			return NULL;
	}
	*p = (struct peer){.id = id};
	return p;
}

/* The servers to link with. */
struct links {
	struct host_member m[HOST_MEMBERS_MAX];
	unsigned count;
};

/*
 * Return the address that the options give for a member.  The options come from
 * the command line or from the process that started this group.  If the options
 * give no address, return the configured address.
 */
static const char *
get_given_address(const struct host *h, uint64_t id, const char *configured)
{
	for (unsigned i = 0; i < h->opt.moved_count; i++)
		if (strcmp(h->opt.moved[i].from, configured) == 0)
			return h->opt.moved[i].to;
	for (unsigned i = 0; i < h->opt.bootstrap_count; i++)
		if (h->opt.bootstrap[i].id == id)
			return h->opt.bootstrap[i].address;
	return configured;
}

/*
 * Set the addresses at which to dial a peer.  If the peer is connected to this
 * server, use the address from its hello.  Otherwise try the configured address
 * first.  The fallback is the address that the peer last reported, or the one
 * from the command line.  The command line is needed because it is the only
 * source of valid addresses if all servers have moved.
 */
static void
set_addresses(const struct host *h, const struct peer *p,
    const char *configured, struct host_member *m)
{
	const char *other = p->address;

	m->id = p->id;
	m->other[0] = '\0';
	memcpy(m->address, configured, HOST_ADDR_MAX);
	if (other[0] != '\0' && strcmp(other, configured) != 0 &&
	    p->linked_in) {
		memcpy(m->address, other, HOST_ADDR_MAX);
		return;
	}
	if (other[0] == '\0' || strcmp(other, configured) == 0)
		other = get_given_address(h, p->id, configured);
	if (strcmp(other, configured) != 0)
		memcpy(m->other, other, HOST_ADDR_MAX);
}

static void
add_link(struct host *h, struct links *l, uint64_t id, const char *address)
{
	const struct peer *p;

	if (id == h->opt.id || l->count == HOST_MEMBERS_MAX)
		return;
	for (unsigned i = 0; i < l->count; i++)
		if (l->m[i].id == id)
			return;
	p = host_add_peer(h, id);
	if (p != NULL)
		set_addresses(h, p, address, &l->m[l->count++]);
}

/*
 * Add the members that group 1 knows.  An outdated or stray replica may know
 * none of them, and deletes its files only when one has confirmed that.
 */
static void
add_recorded_links(struct host *h, struct links *l)
{
	const struct replica_set *s = &h->group.notice.set;

	for (unsigned i = 0; i < s->count; i++) {
		const char *address =
		    group_find_server(h, s->replica[i].server);

		if (address != NULL && s->replica[i].server != h->opt.server)
			add_link(h, l, s->replica[i].member, address);
	}
}

/*
 * Mark the link to a peer as down if the peer is not in the list `l`.  Such a
 * link is about to be closed, and no event will report the closing.  Without
 * this mark, the peer would keep its slot in the peer table.
 */
static void
mark_dropped(struct host *h, const struct links *l)
{
	for (unsigned i = 0; i < h->peer_count; i++) {
		bool kept = false;

		for (unsigned k = 0; k < l->count; k++)
			kept |= l->m[k].id == h->peer[i].id;
		h->peer[i].link_up &= kept;
	}
}

/*
 * Build the list of servers to link with.  The list has the members of the
 * current configuration, then those of older configurations that a rollback
 * could restore.  A server that is being added is included, too.  Servers that
 * were removed stay in the list for a while.
 *
 * Servers that have linked to this server are also in the list, even if this
 * server does not know them.  Such a server has a newer configuration.  It may
 * be the leader, and then it needs responses from this server.
 */
void
host_update_links(struct host *h)
{
	struct links l = {.count = 0};
	/* A removed server keeps its links for a while, so that it still gets
	 * the answers to its forwarded requests. */
	bool has_left = h->removed && h->group.linger_until == 0;

	h->group.links_stale = h->group.addresses_current = false;
	for (unsigned c = has_left ? 0 : h->group.config_count; c-- > 0;) {
		const struct config_entry *e = &h->group.config[c].e;

		for (uint32_t i = 0; i < e->config.count; i++)
			add_link(h, &l, e->config.member[i].id, e->address[i]);
	}
	if ((h->group.is_outdated || h->group.may_be_stray) &&
	    group_is_recorded(h) && !has_left)
		add_recorded_links(h, &l);
	if (h->group.change.linking)
		add_link(h, &l, h->group.change.change.id,
		    h->group.change.change.address);
	for (unsigned i = 0; i < h->peer_count && !has_left; i++)
		if (h->peer[i].linger_until > h->now.mono_ns ||
		    (h->peer[i].linked_in &&
			!config_was_removed(
			    &h->group.config[0].e, h->peer[i].id)))
			add_link(h, &l, h->peer[i].id, h->peer[i].address);
	mark_dropped(h, &l);
	h->env.peers_changed(h->env.ctx, l.m, l.count);
}

const char *
group_find_member_address(const struct host *h, uint64_t id)
{
	int at;

	for (unsigned c = h->group.config_count; c-- > 0;) {
		at = config_find_member(&h->group.config[c].e, id);
		if (at >= 0)
			return h->group.config[c].e.address[at];
	}
	if (h->group.change.linking && h->group.change.change.id == id)
		return h->group.change.change.address;
	return NULL;
}

bool
group_has_member(const struct host *h, uint64_t peer)
{
	for (uint32_t i = 0; i < h->st.config.count; i++)
		if (h->st.config.member[i].id == peer)
			return true;
	return false;
}
