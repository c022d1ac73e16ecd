/*
 * check_groups.c - check the histories of the groups, and their members.
 */
#include "tests/sim/admin/check_groups.h"

#include <inttypes.h>
#include <stdio.h>

#include "raftctl/lib/wire/feature_level.h"
#include "raftd/host/group/group.h"
#include "raftd/host/members/stray_replica.h"
#include "raftd/server/children/replica_files.h"
#include "tests/sim/admin/check_replicas.h"
#include "tests/sim/admin/groups.h"

#define HISTORIES_MAX 512 /* cluster IDs of groups in one run */
#define RECENT_MAX 1024	  /* entries and terms that are compared */

/* What the first replica has shown for an index or a term. */
struct sighting {
	uint64_t history, number, value;
};

struct histories {
	struct {
		uint64_t history;
		unsigned cluster;
	} owner[HISTORIES_MAX];
	unsigned count;
	struct sighting state[GROUP_ROLES][RECENT_MAX];
	struct sighting leader[GROUP_ROLES][RECENT_MAX];
};

struct histories *
histories_new(void)
{
	return nonnull(calloc(1, sizeof(struct histories)));
}

/* ---- histories ----------------------------------------------------------- */

/* A history belongs to the cluster in which it was first seen. */
static void
check_owner(struct admin *a, const struct server *s, uint64_t history)
{
	struct histories *l = a->histories;
	const unsigned cluster = a->node[s->number].cluster;
	unsigned i = 0;

	while (i < l->count && l->owner[i].history != history)
		i++;
	if (i == HISTORIES_MAX)
		abort();
	if (i == l->count) {
		l->owner[i].history = history;
		l->owner[l->count++].cluster = cluster;
	}
	if (l->owner[i].cluster != cluster)
		admin_fail(a, "n%u serves group %" PRIu32 " of another cluster",
		    s->number + 1, s->sim->group);
}

/* Return false if another replica has shown another value. */
static bool
agrees(
    struct sighting *recent, uint64_t history, uint64_t number, uint64_t value)
{
	struct sighting *seen = &recent[number % RECENT_MAX];

	if (seen->history == history && seen->number == number)
		return seen->value == value;
	*seen = (struct sighting){history, number, value};
	return true;
}

/*
 * Return true if a replica answers for its group.  An old copy of a lone voter
 * leads until group 1 of its server has caught up, but gets no clients.
 */
static bool
is_in_service(const struct host *h)
{
	return group_get_refusal(h) == NULL && !h->identity.has_own_entries &&
	       (h->group_id == KEY_GROUP || h->group.notice.is_current ||
		   !group_config_self_is_quorum(h));
}

static void
check_history(
    struct admin *a, uint32_t group, const struct server *s, uint64_t history)
{
	struct histories *l = a->histories;
	const struct host *h = s->host;

	if (!is_in_service(h) || a->group[group].is_unchecked ||
	    h->applied == 0)
		return;
	if (!agrees(l->state[group], history, h->applied, host_digest(h).lo))
		admin_fail(a,
		    "two histories: n%u has another state of group %" PRIu32
		    " at index %" PRIu64,
		    s->number + 1, s->sim->group, h->applied);
	if (h->st.role == RAFT_LEADER &&
	    !agrees(l->leader[group], history, h->hard.term, s->id))
		admin_fail(a,
		    "two histories: group %" PRIu32
		    " has two leaders in term %" PRIu64,
		    s->sim->group, h->hard.term);
}

void
histories_check(struct admin *a, const struct server *s)
{
	const struct node *node = &a->node[s->number];
	uint64_t history;

	memcpy(&history, s->host->identity.cluster, sizeof(history));
	if (history == 0)
		return;
	check_owner(a, s, history);
	FOR_EACH_GROUP (g, a)
		if (node->cluster == a->cluster &&
		    a->group[g].number == s->sim->group)
			check_history(a, g, s, history);
}

/* ---- stray replicas ------------------------------------------------------ */

static bool
is_needed(const struct admin *a, uint32_t group, uint64_t id)
{
	const struct replica_set *set = group_record(a, group);

	FOR_EACH_NODE (n, a->used) {
		const struct server *s = admin_server(a, group, n);

		if (server_is_up(s) &&
		    config_find_member(&s->host->group.config[0].e, id) >= 0)
			return true;
	}
	return set != NULL && replica_is_expected(set, id);
}

void
groups_check_stray(struct admin *a, const struct server *s)
{
	if (!stray_is_confirmed(s->host))
		return;
	mark(MARK_ADMIN_STRAY_DELETED);
	FOR_EACH_GROUP (g, a)
		if (a->group[g].number == s->sim->group &&
		    is_needed(a, g, s->id))
			admin_fail(a,
			    "n%u deletes a replica that group '%s' needs",
			    s->number + 1, a->group[g].name);
}

/* ---- wanted replicas ----------------------------------------------------- */

void
groups_check_wanted(struct admin *a, uint64_t begun_ns)
{
	const unsigned room =
	    nodes_count(a->wanted & ~a->learners & ~a->drained);
	struct group_members all;

	if (a->loss_ns + SILENCE_NS >= begun_ns)
		return;
	FOR_EACH_GROUP (g, a) {
		const unsigned wanted =
		    a->group[g].wanted < room ? a->group[g].wanted : room;
		unsigned voters = 0;

		if (g == KEY_GROUP || !group_read(a, g, &all))
			continue;
		FOR_EACH_MEMBER (m, &all)
			voters += m->is_voter && m->node >= 0 &&
				  (a->wanted & NODE_BIT(m->node));
		if (voters < wanted)
			admin_fail(a,
			    "healthy, but group '%s' has %u of %u replicas",
			    a->group[g].name, voters, wanted);
	}
}

/* ---- wishes -------------------------------------------------------------- */

/*
 * Return true if a fault has deleted the identity of a replica.  The server
 * keeps the other files, because they may be the only copy.
 */
static bool
has_lost_identity(const struct admin *a, uint32_t group, unsigned node)
{
	const struct server *s = admin_server(a, group, node);

	return a->node[node].replica[a->group[group].slot].is_harmed &&
	       disk_is_missing(simdisk_disk(s->disk), REPLICA_IDENTITY);
}

static const char *
find_in_group(const struct admin *a, uint32_t group)
{
	const struct replica_set *set = group_record(a, group);
	uint32_t others = group_nodes(a, group);
	struct group_members all;

	if (set == NULL || !group_read(a, group, &all))
		return "has no leader";
	if (set->moves > 0 || set->lead != 0)
		return "has a wish that is not finished";
	if (group == KEY_GROUP)
		return NULL;
	if (!plan_is_reported(groups_plan(a), set) || set->count != all.count)
		return "has a record that is out of date";
	FOR_EACH_MEMBER (m, &all) {
		const struct replica_place *r =
		    replica_set_find_member(set, m->id);

		if (!m->is_voter)
			return "keeps a learner";
		if (r == NULL || m->node < 0 ||
		    r->server != a->node[m->node].id)
			return "has a member on another server than its record";
		others &= ~NODE_BIT(m->node);
	}
	FOR_EACH_NODE (n, others)
		if (!has_lost_identity(a, group, n))
			return "has a replica that is no member";
	return NULL;
}

static bool
has_removed_group(const struct admin *a)
{
	FOR_EACH_SLOT (slot, a) {
		bool exists = false;

		FOR_EACH_GROUP (g, a)
			exists |= a->group[g].slot == slot;
		FOR_EACH_NODE (n, exists ? 0 : a->wanted)
			if (admin_slot_server(a, slot, n)->id != 0)
				return true;
	}
	return false;
}

static void
check_stream_level(struct admin *a)
{
	const struct server *leader = group_leader(a, STREAM_GROUP);

	if (leader != NULL && host_level(leader->host) == FSM_LEVEL_FLOOR)
		admin_fail(a, "the stream group has a level that it must omit");
}

const char *
groups_find_unfinished(struct admin *a)
{
	static char text[128];

	if (group_leader(a, KEY_GROUP) == NULL)
		return "group 1 has no leader";
	if (has_removed_group(a))
		return "a removed group keeps a replica";
	check_stream_level(a);
	FOR_EACH_GROUP (g, a) {
		const char *problem = find_in_group(a, g);

		if (problem != NULL) {
			snprintf(text, sizeof(text), "group '%s' %s",
			    a->group[g].name, problem);
			return text;
		}
	}
	return NULL;
}

/* After a loss, the cluster may choose other servers for the replicas. */
static void
check_wish(struct admin *a, uint32_t group, const struct group_members *all)
{
	const struct wish *w = &a->wish;
	const struct group_member *stayed = group_find_address(all, w->from);
	const struct replica_set *set = group_record(a, group);
	const struct replica_place *r =
	    stayed != NULL && set != NULL
		? replica_set_find_member(set, stayed->id)
		: NULL;

	if ((w->groups >> group & 1) == 0 || a->loss_ns >= w->made_ns ||
	    a->world.conf.rebuild_ms != 0)
		return;
	mark(MARK_ADMIN_WISH_CHECKED);
	/* A group that lacks a replica can get one on the same server again. */
	if (stayed != NULL && (r == NULL || !r->is_unasked))
		admin_fail(a,
		    "a wish is lost: group '%s' is still at " PEER_ADDRESS,
		    a->group[group].name, w->from);
	if (w->to != 0 && group_find_address(all, w->to) == NULL)
		admin_fail(a,
		    "a wish is lost: group '%s' is not at " PEER_ADDRESS,
		    a->group[group].name, w->to);
}

void
groups_settle(struct admin *a)
{
	struct group_members all;

	FOR_EACH_GROUP (g, a) {
		if (!group_read(a, g, &all))
			continue;
		check_wish(a, g, &all);
		if (all.voters > a->group[g].wanted)
			a->group[g].wanted = all.voters;
	}
	a->wish.groups = a->leaving = 0;
	a->is_changing = false;
}
