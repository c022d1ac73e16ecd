/*
 * member_address.c - members whose address differs from the configuration.
 *
 * A server sends its address in its hello message.  If the configuration has a
 * different address for that ID, the other servers accept the link only if the
 * sender proves its identity.  The leader then writes a configuration in which
 * only this address changes.  Until then, the members link with the server at
 * its new address (group_config.c).  The change therefore works even if no
 * majority is reachable at the old addresses.
 *
 * The proof has three conditions.  First, the sender has the member's last
 * known data directory.  Second, the sender's boot counter is not lower than
 * the last known one.  Third, the member has sent nothing from its old address
 * for two election timeouts.  A copy of the directory therefore cannot replace
 * a server that is still running.  The leader also waits until the sender is
 * not in doubt (data_loss.c).  This wait catches an old copy that has been
 * restarted often enough to pass the boot counter check.
 */
#include <string.h>

#include "raftctl/lib/base/text/address.h"
#include "raftd/host/group/group.h"
#include "raftd/host/log/log.h"
#include "raftd/host/members/group_members.h"
#include "raftd/host/replicate/replicate.h"

#define ULL(n) ((unsigned long long)(n))
#define DIFFERS "the address of the member has changed, but "

/*
 * Return true if other servers can dial this address.  They cannot dial a
 * wildcard address such as 0.0.0.0, which only means that the server listens on
 * all of its addresses.
 */
static bool
is_usable(const char *address)
{
	size_t len = strlen(address);

	return address_path(address) != NULL ||
	       (len > 2 && strcmp(address + len - 2, ":0") != 0 &&
		   !address_is_wildcard(address));
}

const char *
address_of_self(const struct host *h)
{
	const struct config_entry *e = group_config(h);
	int at = config_find_member(e, h->opt.id);

	return at >= 0 && !is_usable(h->opt.address) ? e->address[at]
						     : h->opt.address;
}

const char *
address_check_hello(const struct host *h, const struct host_hello *hello,
    const struct peer *p, struct host_time now)
{
	uint64_t heard;

	if (!is_usable(hello->address))
		return DIFFERS "other servers cannot connect to the new one";
	if (p == NULL || p->known.boot == 0)
		return DIFFERS
		    "this server has never been linked with the member";
	if (memcmp(hello->uuid, p->known.uuid, IDENTITY_ID_LEN) != 0)
		return DIFFERS "the data directory is a different one";
	if (hello->life < p->known.life || hello->boot < p->known.boot ||
	    (hello->boot == p->known.boot && hello->nonce != p->known.nonce))
		return DIFFERS "the data directory is an old copy";
	if (hello->nonce == p->nonce)
		return NULL;
	heard = p->heard_ns > h->started_ns ? p->heard_ns : h->started_ns;
	/* Followers send each other no messages, but an open link proves that
	 * the member is still running. */
	if ((p->linked_in && p->link_up) ||
	    now.mono_ns - heard < 2 * h->opt.election_ns)
		return DIFFERS "the member may still run at the old address";
	return NULL;
}

unsigned
host_find_moved(const struct host *h, struct host_move move[HOST_MEMBERS_MAX])
{
	const struct config_entry *e = group_config(h);
	const struct host_member *m;
	unsigned count = 0;
	int at;

	for (unsigned i = 0; i < h->opt.bootstrap_count; i++) {
		m = &h->opt.bootstrap[i];
		at = config_find_member(e, m->id);
		if (at < 0 || strcmp(e->address[at], m->address) == 0)
			continue;
		memcpy(move[count].from, e->address[at], HOST_ADDR_MAX);
		memcpy(move[count++].to, m->address, HOST_ADDR_MAX);
	}
	return count;
}

bool
host_has_moved(const struct host *h)
{
	const struct config_entry *e = group_config(h);
	int at = config_find_member(e, h->opt.id);

	return at >= 0 && strcmp(e->address[at], address_of_self(h)) != 0;
}

bool
address_all_current(const struct host *h)
{
	const struct config_entry *e = group_config(h);

	for (uint32_t i = 0; i < e->config.count; i++) {
		uint64_t id = e->config.member[i].id;
		const struct peer *p = host_find_peer(h, id);

		if (id == h->opt.id
			? strcmp(address_of_self(h), e->address[i]) != 0
			: p == NULL || strcmp(p->address, e->address[i]) != 0)
			return false;
	}
	return true;
}

/*
 * Return the confirmed address of a member, or NULL if only its configured
 * address is known.
 */
static const char *
get_confirmed_address(const struct host *h, uint64_t id)
{
	const struct peer *p = host_find_peer(h, id);
	struct raft_peer_status ps;

	if (id == h->opt.id)
		return address_of_self(h);
	if (p == NULL || !p->linked_in || !p->link_up || p->untrusted ||
	    raft_peer_status(h->raft, id, &ps) < 0 || ps.heard.ns == 0 ||
	    ps.doubt != 0 || h->now.mono_ns - ps.heard.ns >= h->opt.election_ns)
		return NULL;
	return p->address;
}

static bool
has_moved(const struct host *h, uint32_t at)
{
	const struct config_entry *e = group_config(h);
	uint64_t id = e->config.member[at].id;
	const struct peer *p = host_find_peer(h, id);
	const char *address;

	/* Check this first, to avoid calling the core in every turn. */
	if (p != NULL && strcmp(p->address, e->address[at]) == 0)
		return false;
	address = get_confirmed_address(h, id);
	return address != NULL && strcmp(address, e->address[at]) != 0;
}

/*
 * Return true if another member has the same address.  This can happen if that
 * member has moved too, but has not yet sent a hello from its new address.
 */
static bool
is_duplicate(const struct config_entry *e, uint32_t at)
{
	for (uint32_t i = 0; i < e->config.count; i++)
		if (i != at && strcmp(e->address[i], e->address[at]) == 0)
			return true;
	return false;
}

/*
 * Set *e to the configuration with the new addresses.  Return how many
 * addresses differ from the current configuration.
 */
static unsigned
get_new_addresses(const struct host *h, struct config_entry *e)
{
	const struct config_entry *now = group_config(h);
	unsigned moved = 0;
	bool again = true;

	/* Check this first, to avoid a copy of the configuration (several
	 * kilobytes) in every turn. */
	for (uint32_t i = 0; i < now->config.count; i++)
		moved += has_moved(h, i);
	if (moved == 0)
		return 0;
	*e = *now;
	for (uint32_t i = 0; i < e->config.count; i++)
		if (has_moved(h, i))
			memcpy(e->address[i],
			    get_confirmed_address(h, e->config.member[i].id),
			    HOST_ADDR_MAX);
	/* If a move is undone, the member's old address may collide with the
	 * new address of another member.  Therefore check again after each
	 * undo. */
	while (moved > 0 && again) {
		again = false;
		for (uint32_t i = 0; i < e->config.count; i++) {
			if (strcmp(e->address[i], now->address[i]) == 0 ||
			    !is_duplicate(e, i))
				continue;
			memcpy(e->address[i], now->address[i], HOST_ADDR_MAX);
			moved--;
			again = true;
		}
	}
	return moved;
}

bool
address_propose_moves(struct host *h)
{
	struct config_entry before, e;

	if (!h->group.addresses_current)
		h->group.addresses_current = address_all_current(h);
	if (h->group.addresses_current || h->stopping ||
	    get_new_addresses(h, &e) == 0)
		return false;
	before = *group_config(h);
	if (core_propose_config(h, &e) != NULL)
		return false;
	core_refresh_status(h);
	for (uint32_t i = 0; i < e.config.count; i++)
		if (strcmp(e.address[i], before.address[i]) != 0)
			host_log(h, HOST_WARN,
			    "event=moved group=%u index=%llu member=%llu "
			    "from=%s to=%s "
			    "advice=\"if you have not moved this member, "
			    "look for a second process with its ID\"",
			    h->group_id, ULL(h->log.last),
			    ULL(e.config.member[i].id), before.address[i],
			    e.address[i]);
	return true;
}
