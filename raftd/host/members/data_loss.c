/*
 * data_loss.c - detect that this server has lost data, because it started with
 * an empty data directory or with an old copy of its directory.
 *
 * Such a server has lost votes that it gave, or entries that it acknowledged.
 * The server cannot detect the loss by itself, because an old copy of a
 * directory looks intact.  Each server therefore keeps a record about each
 * other server (struct peer_record).  When two servers connect, each sends
 * a message called "hello", which contains the sender's record about the
 * receiver.  The receiver compares the record with its own directory.  A server
 * decides only about itself.  It never decides that another server has lost
 * data.
 *
 * A server that may have lost data is "in doubt": it follows, but has no vote.
 * raftd/core/forgotten_votes.c describes how such a server and its leader end
 * the doubt.  This file implements the following rules, with the comparisons of
 * raftwal/directory/judge_replica.h:
 *
 *  1. The record contains the directory (uuid) and the last start (boot counter
 *     and nonce) of the other server.  It also contains the other server's life
 *     number (defined in rule 4) and the last entry that the other server
 *     acknowledged.  The record is saved in the log (RECORD_PEER).  A hello
 *     updates the record only if the hello's sender has already received the
 *     old record.  As proof, the sender echoes the receiver's nonce
 *     (host_hello.heard).  A server therefore sees the record about itself
 *     before its own hello can replace that record.  The recorded life number
 *     never decreases.  The record about a server that has lost data stays
 *     until its doubt ends.  Until then it has promised nothing, so its proper
 *     directory may still return, such as a volume that was mounted late.
 *  2. A server has lost data if a record about it does not match its own
 *     directory.  A mismatch is a different uuid, a start that is not in the
 *     server's list of starts, or an acknowledged entry beyond the end of the
 *     server's log.  The server saves this result in its identity before it
 *     sends anything.  The server then stays in doubt until a leader ends the
 *     doubt.
 *  3. A server that has just started has not received any record yet.  It is
 *     therefore in doubt, too.  This doubt ends when the server has heard from
 *     enough other servers to form a majority with them.  A leader may end the
 *     doubt sooner.
 *  4. When a leader ends a doubt, the server begins a new "life".  The life
 *     number is the commit index at that time.  Records of earlier lives no
 *     longer count.  A record with a higher life number than the server's own
 *     proves that the server has lost data.  Life numbers always increase,
 *     because a doubt can only end after the leader has written a new entry.
 *     The server reports its new life to the linked peers.  Otherwise their
 *     records about a later directory would seem to be from an earlier life.
 *  5. A server that was removed from the cluster stays in doubt.  Otherwise a
 *     removed server that has lost the record of its vote could help to elect
 *     another removed server, in a term that already had a leader.
 *  6. A server that can elect itself does not wait for others.  If it starts
 *     with an old copy of its directory, it leads until another server
 *     connects.  The connecting server may have joined after the copy was made,
 *     and is then missing from the local configuration.  A server that can
 *     elect itself therefore also checks the hellos of unknown servers.  If a
 *     hello proves data loss, the server steps down immediately and restarts
 *     with an empty log.  Otherwise it could hold entries that differ from the
 *     cluster's entries with the same index and term, and no server would
 *     notice.  The restart has one exception: if only learners from its own
 *     configuration have connected, the server keeps its log until a leader
 *     contacts it.
 *  7. A server that joins with an empty directory needs no record: it is in
 *     doubt until a leader ends the doubt, also after a restart.  It cannot
 *     know whether it is new, or was a voter before.  A new server is a
 *     learner, so its doubt ends before its vote is needed.  The option
 *     --unsafe-early-vote switches this rule off.
 *  8. The first voters of a group can join, too, if they have missed its
 *     creation.  If no majority exists without them, no leader could end their
 *     doubt.  A voter that has never had a leader then vouches for them, which
 *     ends the doubt of rule 7.  This is safe if at most one of them has lost
 *     data, because each earlier majority would have included that voter.
 *     A founder of `raftctl init` never vouches, because that command gives
 *     each first voter its vote, see raftd/host/dispatch/found_cluster.h.
 *
 * These rules are about one group, but all groups of a server share its
 * directory.  If group 1 has lost data, the server's other replicas are
 * therefore suspect, also after a restart.  Their doubt of rule 3 then lasts
 * until a leader ends it, or until they have heard from all other voters.
 *
 * Safety: A server that has lost data must be in doubt before its vote counts
 * towards a majority.  Rule 7 guarantees this for a server that joins.  The
 * rest of this section is about a copy, and about an empty directory that is
 * bootstrapped again, which looks like the first start of a member.
 *
 * A peer is "aware" if its record shows the loss.  For an empty directory, any
 * record does.  For a copy, the record must be of a later start outside a
 * quarantine, and the peer must have been linked in the copy's life or a later
 * one.  If the copy was made while the server was running, a recorded term or
 * entry can also show the loss.
 *
 * Detection is guaranteed if more than half of the other voters are aware, in
 * each configuration that any server may still use.  Every majority that
 * includes this server then also includes an aware voter.  If fewer voters are
 * aware, the situation can look the same as if they had been unreachable.
 *
 * If the cluster has learners, all other members must be aware, including the
 * learners.  The reason is that rule 3 counts a learner as a voter.  It must do
 * so because the learner may have been promoted, even if neither the learner
 * nor the restarted server knows about the promotion yet.
 *
 * tests/cluster/model checks this guarantee, and shows what fails without each
 * rule.  Rule 3 is needed from five voters on.  Rule 5 helps outside of the
 * guarantee, because members drop their records about a removed server.  Safety
 * would allow the restart of rule 6 to wait for a leader.  The early restart
 * keeps clients from reading the writes that the cluster lacks.
 *
 * Rule 6 applies only to a server that can elect itself.  If a majority of the
 * servers starts with old copies, these servers ignore the records that unknown
 * servers send, because an operator may have restored the copies on purpose.
 *
 * Liveness: If a majority of the servers is intact and running, the cluster
 * works without the server in doubt.  If a second server is down, the remaining
 * servers may not form a majority.  In this case nothing is committed until the
 * second server is back, because it may be the only one that knows what was
 * lost.
 */
#include <errno.h>
#include <string.h>

#include "raftd/core/quorum.h"
#include "raftd/host/base/message.h"
#include "raftd/host/group/group.h"
#include "raftd/host/log/log.h"
#include "raftd/host/members/group_members.h"
#include "raftd/host/replicate/replicate.h"

#define ULL(n) ((unsigned long long)(n))

/* ---- number of servers to hear from ------------------------------------ */

/*
 * Return the size of a majority.  In a joint configuration, return the size of
 * the larger of the two majorities.
 */
static unsigned
get_quorum(const struct raft_config *c)
{
	unsigned count[2] = {0, 0};

	for (uint32_t i = 0; i < c->count; i++) {
		count[0] += (c->member[i].voter & RAFT_VOTER_NEW) != 0;
		count[1] += (c->member[i].voter & RAFT_VOTER_OLD) != 0;
	}
	if (count[1] > count[0])
		count[0] = count[1];
	return c->count == 0 ? 0 : count[0] / 2 + 1;
}

/*
 * Store the `index` of a configuration in *config, and the `size` of its quorum
 * in *quorum.  Do nothing if `index` is lower than *config.  If `index` equals
 * *config, keep the smaller quorum.
 */
static void
update_quorum(uint64_t *config, uint64_t *quorum, uint64_t index, uint64_t size)
{
	if (size == 0 ||
	    (*quorum != 0 &&
		(index < *config || (index == *config && size > *quorum))))
		return;
	*config = index;
	*quorum = size;
}

/*
 * Put the index and the quorum size of the newest known committed configuration
 * into `hello`.  These values may come from a peer's hello, because the local
 * configuration may still list members that were removed long ago.
 *
 * The log may have a later configuration that is not known to be committed.
 * Use the quorum of that configuration only if it is smaller, so that no server
 * waits for more peers than necessary.
 */
void
data_loss_put_quorum(const struct host *h, struct host_hello *hello)
{
	const struct config_at *last =
	    &h->group.config[h->group.config_count - 1];
	/* A configuration in the log proves that the previous configuration is
	 * committed. */
	const struct config_at *sure =
	    last->index <= h->commit || h->group.config_count == 1 ? last
								   : last - 1;

	hello->config = h->members.hello_config;
	hello->quorum = h->members.hello_quorum;
	update_quorum(&hello->config, &hello->quorum, sure->index,
	    get_quorum(&sure->e.config));
	if (hello->config <= sure->index)
		update_quorum(&hello->config, &hello->quorum, sure->index,
		    get_quorum(&last->e.config));
}

static bool
has_heard_quorum(const struct host *h)
{
	struct host_hello now = {0};
	unsigned heard = 1;

	data_loss_put_quorum(h, &now);
	for (unsigned i = 0; i < h->peer_count; i++)
		heard += h->peer[i].nonce != 0;
	/* Without any configuration, stay in doubt.  This does no harm: no
	 * candidate asks this server for its vote, and another server will send
	 * the quorum size in its hello. */
	return now.quorum != 0 && heard >= now.quorum;
}

static bool
has_heard_voters(const struct host *h)
{
	const struct raft_config *c = &group_config(h)->config;

	for (uint32_t i = 0; i < c->count; i++) {
		const struct peer *p = host_find_peer(h, c->member[i].id);

		if (c->member[i].voter != 0 && c->member[i].id != h->opt.id &&
		    (p == NULL || p->nonce == 0))
			return false;
	}
	return true;
}

static bool
has_heard_enough(const struct host *h)
{
	return has_heard_quorum(h) &&
	       (!h->identity.suspect || has_heard_voters(h));
}

static bool
is_voter(const struct host *h, uint64_t id)
{
	const struct config_entry *e = group_config(h);
	const int at = config_find_member(e, id);

	return at >= 0 && e->config.member[at].voter != 0;
}

bool
data_loss_is_quarantined(const struct host *h)
{
	return replica_is_quarantined(&h->identity, is_voter(h, h->opt.id));
}

/* ---- records about this server ----------------------------------------- */

/* Return true if this server has always been the only member of its cluster. */
static bool
was_always_alone(const struct host *h)
{
	const struct config_entry *e = group_config(h);

	return e->config.count == 1 && e->removed_count == 0 &&
	       e->removed_floor == 0;
}

/*
 * Return true if a hello proves that this server has lost data.
 *
 * The sender must belong to this cluster, but the cluster ID does not always
 * prove that.  Two clusters get the same ID if they are bootstrapped with the
 * same name and the same two or more members.  If this cluster may have begun
 * with several members, an unknown sender must therefore also know the uuid of
 * this directory.  A cluster that began with one member needs no such check,
 * because its ID is unique.
 */
static bool
has_lost_data(
    const struct host *h, const struct host_hello *hello, bool is_known_here)
{
	const struct identity *id = &h->identity;
	struct replica_facts f;
	struct raft_status st;

	raft_status(h->raft, &st);
	f = group_get_facts(h, &st);
	if (f.is_lone_voter && !is_known_here && !was_always_alone(h) &&
	    memcmp(hello->known.uuid, id->uuid, IDENTITY_ID_LEN) != 0)
		return false;
	return replica_has_lost_data(id, &f, &hello->known, hello->config);
}

/*
 * Return true if this server may have committed entries on its own, as the only
 * voter.
 */
static bool
may_have_written_alone(const struct host *h)
{
	return group_config_self_is_quorum(h) && h->log.last > 1;
}

/*
 * Return true if a hello shows a membership change that this server's log
 * lacks.  If the hello shows no such change, this server may be the only voter.
 * In that case, no other server has a better log.
 */
static bool
members_have_changed(
    const struct host *h, const struct host_hello *hello, bool is_known_here)
{
	return !is_known_here ||
	       hello->config > h->group.config[h->group.config_count - 1].index;
}

/*
 * Two restores of one backup can get the same cluster ID, see is_id_fixed() in
 * raftsnap/restore/restore.c.  A server of the other restore remembers another
 * directory in place of this one, and this server has never met its directory.
 * Once both clusters have had a leader, their logs differ at the same index and
 * term, so they must not link.  Before that, this server may just have replaced
 * a lost disk, and rule 2 applies.
 */
bool
data_loss_is_other_restore(
    const struct host *h, const struct host_hello *hello, const struct peer *p)
{
	const struct identity *id = &h->identity;

	return id->restored != 0 && h->log.last > id->restored &&
	       !group_config_self_is_quorum(h) && hello->known.boot != 0 &&
	       memcmp(hello->known.uuid, id->uuid, IDENTITY_ID_LEN) != 0 &&
	       (p == NULL ||
		   memcmp(p->known.uuid, hello->uuid, IDENTITY_ID_LEN) != 0);
}

void
data_loss_check_hello(
    struct host *h, const struct host_hello *hello, bool is_known_here)
{
	struct identity id = h->identity;
	uint64_t by = hello->id;

	if (id.forgetful || !has_lost_data(h, hello, is_known_here))
		return;
	id.forgetful = true;
	id.joining = false;
	id.restored = 0;
	h->members.wrote_alone = may_have_written_alone(h);
	id.has_own_entries = h->members.wrote_alone &&
			     members_have_changed(h, hello, is_known_here);
	host_save_identity(h, &id);
	/* Use a new doubt ID, so that the new doubt is not ended by a
	 * permission that a leader gave for the previous doubt. */
	h->members.doubt = h->nonce + ++h->members.doubts;
	host_log(h, HOST_ERROR,
	    "event=quarantine group=%u by=%llu what=server "
	    "text=\"server %llu reports that "
	    "this server started with an empty or an old data directory: this "
	    "server has no vote until it has caught up; if it cannot catch up, "
	    "remove it and add it with a new ID\"",
	    h->group_id, ULL(by), ULL(by));
}

void
data_loss_suspect(struct host *h)
{
	struct identity id = h->identity;

	if (!replica_may_vote(&id) || has_heard_voters(h))
		return;
	id.suspect = true;
	host_save_identity(h, &id);
	h->members.doubt = h->nonce + ++h->members.doubts;
	host_log(h, HOST_WARN,
	    "event=suspect group=%u text=\"group 1 of this server has lost "
	    "data: this replica has no vote until a leader or all other voters "
	    "have checked it\"",
	    h->group_id);
}

bool
data_loss_check_leader(struct host *h)
{
	struct identity id;

	if (h->members.wrote_alone && !h->identity.has_own_entries) {
		id = h->identity;
		id.has_own_entries = true;
		host_save_identity(h, &id);
	}
	return !h->members.wrote_alone;
}

uint64_t
data_loss_start(struct host *h)
{
	h->members.wrote_alone =
	    h->identity.forgetful && may_have_written_alone(h);
	h->members.doubt =
	    replica_needs_leader(&h->identity) || !has_heard_enough(h)
		? h->nonce
		: 0;
	return h->members.doubt;
}

/* ---- records about other servers --------------------------------------- */

/* Return true if the log is still as it was bootstrapped or restored. */
static bool
never_had_leader(const struct host *h)
{
	return !replica_needs_leader(&h->identity) &&
	       h->log.last ==
		   (h->identity.restored != 0 ? h->identity.restored : 1);
}

/* Return true if entry 1 is from `init`, provided that it is the only one. */
static bool
is_founded_by_init(const struct host *h)
{
	return h->group_id == HOST_GROUP_DEFAULT &&
	       h->opt.bootstrap_count == 0 && h->identity.restored == 0;
}

/* Replace the record about a peer by the one from its hello (rule 1). */
static void
accept_record(struct host *h, struct peer *p)
{
	struct peer_record now = p->offered;

	/* An untrusted peer will report its new life. */
	if (now.nonce != p->nonce || now.boot == 0 || p->untrusted)
		return;
	/* The other founders may have worked without this one.  A record of an
	 * empty directory would quarantine the proper one when it returns. */
	if (p->joining && never_had_leader(h) && is_founded_by_init(h))
		return;
	/* A report uses another connection, and can overtake the hello. */
	if (now.life < p->heard_life)
		now.life = p->heard_life;
	/* Acknowledgements from before the loss of data no longer count. */
	if (!p->untrusted && now.life == p->known.life) {
		now.term = p->known.term;
		now.last = p->known.last;
	}
	/*
	 * The life number is 0 in an empty directory, and outdated in an old
	 * copy.  Keep the highest number seen, so that another old copy is
	 * detected as well.
	 */
	if (now.life < p->known.life)
		now.life = p->known.life;
	if (memcmp(&now, &p->known, sizeof(now)) == 0)
		return;
	p->known = now;
	records_put_peer(h, p);
}

void
data_loss_update_peer(
    struct host *h, struct peer *p, const struct host_hello *hello)
{
	const bool is_restarted = p->nonce != hello->nonce;
	const bool was_untrusted = p->untrusted || p->joining;

	if (is_restarted)
		p->heard_life = 0;
	p->nonce = hello->nonce;
	p->hello_life = hello->life;
	p->untrusted = hello->untrusted && p->heard_life <= hello->life;
	p->joining = hello->joining && p->heard_life == 0;
	/* Log this warning again after each restart of the peer, because no
	 * hello announces the end of the previous doubt. */
	if ((p->untrusted || (p->joining && is_voter(h, p->id))) &&
	    (!was_untrusted || is_restarted))
		host_log(h, HOST_WARN,
		    "event=quarantined group=%u peer=%llu text=\"the other "
		    "server started with an empty or an old data directory: it "
		    "has no vote until it has caught up\"",
		    h->group_id, ULL(p->id));
	update_quorum(&h->members.hello_config, &h->members.hello_quorum,
	    hello->config, hello->quorum);
	/* The peer has not received the old record yet, so do not replace
	 * it. */
	if (hello->heard != h->nonce)
		return;
	p->offered = (struct peer_record){
	    .life = hello->life, .boot = hello->boot, .nonce = hello->nonce};
	memcpy(p->offered.uuid, hello->uuid, IDENTITY_ID_LEN);
	accept_record(h, p);
}

int
data_loss_handle_life(struct host *h, struct peer *p, const struct frame *f)
{
	uint32_t group;
	uint64_t life;

	if (life_read(f, &group, &life) < 0)
		return -EPROTO;
	if (group != h->group_id)
		return 0;
	p->heard_life = life;
	if (life > p->hello_life)
		p->untrusted = p->joining = false;
	accept_record(h, p);
	return 0;
}

/*
 * If the peer is this server's leader, save the current term in the record
 * about that peer.  The peer has that term on disk, even if it acknowledged
 * nothing to this server.
 */
static void
save_leader_term(struct host *h, struct peer *p)
{
	if (h->st.leader != p->id || h->st.hard.term <= p->known.term)
		return;
	p->known.last = 0;
	p->known.term = h->st.hard.term;
	records_put_peer(h, p);
}

void
data_loss_save_acked(struct host *h, uint64_t peer)
{
	struct peer *p = host_peer(h, peer);
	struct raft_peer_status ps;

	if (p == NULL || p->known.boot == 0)
		return;
	save_leader_term(h, p);
	if (raft_peer_status(h->raft, p->id, &ps) < 0 || ps.doubt != 0 ||
	    ps.match == 0)
		return;
	if (h->hard.term < p->known.term ||
	    (h->hard.term == p->known.term && ps.match <= p->known.last))
		return;
	p->known.last = ps.match;
	p->known.term = h->hard.term;
	records_put_peer(h, p);
}

bool
data_loss_peer_in_doubt(const struct host *h, const struct peer *p)
{
	struct raft_peer_status ps;

	if (raft_peer_status(h->raft, p->id, &ps) < 0)
		return p->untrusted;
	return ps.doubt != 0 &&
	       (p->untrusted || (p->joining && is_voter(h, p->id)));
}

/* ---- first voters that join -------------------------------------------- */

/*
 * Vouch for the joining voters if no majority exists without them (rule 8).
 * A leader with --unsafe-early-vote can create such voters at any time.
 */
static void
vouch_for_joiners(struct host *h)
{
	const struct raft_config *c = &group_config(h)->config;
	const bool may_vouch = never_had_leader(h) && !is_founded_by_init(h);
	uint32_t others = 0;

	if (!(may_vouch || h->opt.early_vote) || !is_voter(h, h->opt.id))
		return;
	for (uint32_t i = 0; i < c->count; i++) {
		const struct peer *p = host_peer(h, c->member[i].id);

		if (p == NULL || !p->joining || !p->link_up)
			others |= UINT32_C(1) << i;
	}
	if (quorum_reached(c, others))
		return;
	for (uint32_t i = 0; i < c->count; i++) {
		struct peer *p = host_peer(h, c->member[i].id);

		if ((others >> i & 1) != 0 || c->member[i].voter == 0)
			continue;
		p->joining = false;
		mp_buf_reset(&h->wire);
		vouch_put(&h->wire, h->group_id, p->nonce);
		host_send_wire(h, p->id);
	}
}

int
data_loss_handle_vouch(struct host *h, struct peer *p, const struct frame *f)
{
	struct identity id = h->identity;
	uint32_t group;
	uint64_t nonce;

	if (vouch_read(f, &group, &nonce) < 0)
		return -EPROTO;
	if (group != h->group_id || nonce != h->nonce || !id.joining)
		return 0;
	id.joining = false;
	host_save_identity(h, &id);
	host_log(h, HOST_INFO,
	    "event=trusted group=%u by=%llu term=%llu last=%llu", h->group_id,
	    ULL(p->id), ULL(h->hard.term), ULL(h->log.last));
	return 0;
}

/* ---- the turn ---------------------------------------------------------- */

static void
end_doubt(struct host *h)
{
	struct identity id = h->identity;

	id.life = h->replicate.cleared;
	id.life_boot = id.boot;
	id.forgetful = id.joining = id.suspect = false;
	host_save_identity(h, &id);
	if (h->broken)
		return;
	h->members.doubt = 0;
	host_log(h, HOST_INFO,
	    "event=trusted group=%u by=%llu term=%llu last=%llu", h->group_id,
	    ULL(h->st.leader), ULL(h->hard.term), ULL(h->log.last));
}

/* End a doubt that the hellos have not confirmed. */
static void
drop_doubt(struct host *h)
{
	struct identity id = h->identity;

	id.suspect = false;
	if (h->identity.suspect)
		host_save_identity(h, &id);
	if (!h->broken)
		h->members.doubt = 0;
}

/* Report a life that began in this run.  Earlier ones are in each hello. */
static void
report_life(struct host *h)
{
	const struct identity *id = &h->identity;

	if (id->life_boot != id->boot)
		return;
	for (unsigned i = 0; i < h->peer_count; i++) {
		struct peer *p = &h->peer[i];

		if (!p->link_up || p->told_life == id->life)
			continue;
		p->told_life = id->life;
		mp_buf_reset(&h->wire);
		life_put(&h->wire, h->group_id, id->life);
		host_send_wire(h, p->id);
	}
}

static void
report_doubt(struct host *h)
{
	struct raft_event ev = {.type = RAFT_EV_DOUBT, .now = {h->now.mono_ns}};

	ev.u.doubt = h->members.doubt;
	core_handle_event(h, &ev);
	core_refresh_status(h);
}

/*
 * Mark this server as permanently "in doubt" after its removal, so that it
 * neither votes nor campaigns.  No candidate needs this server's vote: the
 * removal is committed, so a majority of the remaining voters has the new
 * configuration.
 */
static void
start_removed_doubt(struct host *h)
{
	if (h->members.doubt == 0)
		h->members.doubt = h->nonce + ++h->members.doubts;
}

void
data_loss_turn(struct host *h)
{
	core_refresh_status(h);
	if (h->removed) {
		start_removed_doubt(h);
	} else if (h->members.doubt != 0 && h->members.doubt == h->st.doubt) {
		if (h->replicate.cleared != 0 && !h->identity.has_own_entries)
			end_doubt(h);
		else if (!replica_needs_leader(&h->identity) &&
			 has_heard_enough(h))
			drop_doubt(h);
	}
	h->replicate.cleared = 0;
	if (h->members.doubt != h->st.doubt)
		report_doubt(h);
	report_life(h);
	vouch_for_joiners(h);
}
