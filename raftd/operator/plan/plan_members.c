/*
 * plan_members.c - steps for the servers, and for the replicas of the groups.
 *
 * These steps only choose the next members.  raftctl makes the change, and the
 * leader checks it again.
 */
#include "raftd/operator/plan/plan_internal.h"

static void
declare(struct plan *p, const struct group_view *g, unsigned voters,
    unsigned learners)
{
	p->phase = PHASE_RECONFIGURING;
	p->step->group = (unsigned)(g - p->v->group);
	p->step->voters = voters;
	p->step->learners = learners;
}

static bool
remove_learner(struct plan *p, const struct group_view *g, int pod)
{
	declare(p, g, g->voters, g->learners & ~pod_bit(pod));
	return step_choose(p, STEP_RECONCILE, "RemoveLearner",
	    "remove the learner on pod %s-%d from group %s", p->v->name, pod,
	    g->name);
}

/* Remove voters only while all others work, because their data is deleted. */
static bool
remove_voters(struct plan *p, const struct group_view *g, unsigned staying)
{
	const unsigned voters = g->voters & staying,
		       down = voters & ~(g->in_sync & p->healthy);

	declare(p, g, voters, g->learners);
	if (down != 0)
		return step_wait_for_pods(p, down, "before voters are removed");
	return step_choose(p, STEP_RECONCILE, "RemoveVoters",
	    "reduce group %s from %u to %u voters", g->name,
	    pods_count(g->voters), pods_count(voters));
}

/* ---- group 1 ------------------------------------------------------------- */

bool
plan_add_servers(struct plan *p)
{
	const struct view *v = p->v;
	const struct group_view *g = &v->group[0];
	const unsigned alive = v->responding & ~v->terminating,
		       missing = p->wanted & ~p->servers & ~v->needed,
		       startable =
			   missing & alive & ~v->removed & ~v->deleted_claims;
	/* A replica of a lost group keeps its pod unready. */
	const unsigned fit = p->unsettled != NULL && p->is_calm
				 ? g->in_sync & alive
				 : p->healthy;
	const unsigned behind = g->learners & ~(v->votes_early ? alive : fit);
	const int extra = pods_last(g->learners & ~p->wanted);

	/* A learner of group 1 can be a voter of another group. */
	if (extra != NO_POD && p->unsettled == NULL &&
	    !(p->hosts & pod_bit(extra)))
		return remove_learner(p, g, extra);
	/* A removed server can get a new ID once its replicas have moved. */
	if ((missing | g->learners) == 0 || (missing & p->used))
		return false;
	if (startable != 0) {
		p->step->pod = __builtin_ctz(startable);
		declare(p, g, g->voters, g->learners | pod_bit(p->step->pod));
		return step_choose(p, STEP_RECONCILE, "AddLearner",
		    "add pod %s-%d as a learner", v->name, p->step->pod);
	}
	/* Promote all learners at once, which avoids an even size. */
	declare(p, g, g->voters | g->learners, 0);
	if (missing != 0)
		return step_wait_for_pods(p, missing, "to start");
	if (extra != NO_POD)
		return false;
	if (behind & ~alive)
		return step_wait_for_pods(p, behind & ~alive, "to catch up");
	if (behind != 0 && p->unsettled != NULL)
		return step_wait_for_group(p);
	if (behind != 0)
		return step_choose(p, STEP_WAIT, "CatchUp",
		    "wait for pod %s-%d to catch up", v->name,
		    pods_last(behind));
	return step_choose(p, STEP_RECONCILE, "PromoteLearners",
	    "enlarge group 1 from %u to %u voters", pods_count(g->voters),
	    pods_count(p->step->voters));
}

bool
plan_remove_servers(struct plan *p)
{
	const struct group_view *g = &p->v->group[0];

	if ((g->voters & ~p->wanted) == 0 || (p->wanted & ~g->voters) != 0)
		return false;
	return p->unsettled != NULL ? step_wait_for_group(p)
				    : remove_voters(p, g, p->wanted);
}

/* ---- the other groups ---------------------------------------------------- */

static unsigned
count_replicas(const struct view *v, int pod)
{
	unsigned count = 0;

	for (unsigned i = 1; i < v->groups; i++)
		count += (v->group[i].voters & pod_bit(pod)) != 0;
	return count;
}

/* Return the pod with the most or the fewest replicas, or NO_POD. */
static int
find_extreme(const struct view *v, unsigned pods, bool most)
{
	int best = NO_POD;

	for (int i = 0; i < PODS_MAX; i++)
		if ((pods & pod_bit(i)) &&
		    (best == NO_POD ||
			(most ? count_replicas(v, i) > count_replicas(v, best)
			      : count_replicas(v, i) <
				    count_replicas(v, best))))
			best = i;
	return best;
}

static bool
is_worth_moving(const struct view *v, int from, int to)
{
	return count_replicas(v, from) >= count_replicas(v, to) + 2;
}

static bool
move_replica(struct plan *p, const struct group_view *g, int from, int to)
{
	declare(p, g, 0, 0);
	p->step->pod = from;
	p->step->to = to;
	return step_choose(p, STEP_MOVE, "MoveReplica",
	    "move group %s from pod %s-%d to pod %s-%d", g->name, p->v->name,
	    from, p->v->name, to);
}

/*
 * Complete a move that has outlasted its command, or cancel it.  The purpose of
 * the learner follows from the same rules that have added it.
 */
static bool
plan_learner(
    struct plan *p, const struct group_view *g, unsigned staying, bool is_short)
{
	const struct view *v = p->v;
	const int to = pods_last(g->learners),
		  busiest = find_extreme(v, g->voters, true);
	const bool has_copied = g->in_sync & ~v->terminating & pod_bit(to);
	unsigned from = g->voters & ~staying;

	if (!(staying & pod_bit(to)) ||
	    (from == 0 && !is_short && !is_worth_moving(v, busiest, to)))
		return remove_learner(p, g, to);
	if (from != 0)
		from = pod_bit(pods_last(from));
	else if (!is_short)
		from = pod_bit(busiest);
	declare(p, g, (g->voters & ~from) | pod_bit(to),
	    g->learners & ~pod_bit(to));
	if (!(v->responding & pod_bit(to)))
		return step_wait_for_pods(
		    p, pod_bit(to), "to copy group %s", g->name);
	if (!has_copied && p->unsettled != NULL)
		return step_wait_for_group(p);
	if (!has_copied)
		return step_choose(p, STEP_WAIT, "CatchUp",
		    "wait until pod %s-%d has copied group %s", v->name, to,
		    g->name);
	return step_choose(p, STEP_RECONCILE, "PromoteReplica",
	    "let pod %s-%d vote in group %s", v->name, to, g->name);
}

/*
 * Wait while the servers add or move a replica.  They would repeat a step that
 * the operator undoes, and a second growth would give the group too many.
 */
static bool
plan_await_servers(struct plan *p, const struct group_view *g, unsigned staying)
{
	const struct view *v = p->v;
	const bool grows = g->wanted > pods_count(g->voters);
	const unsigned down = g->learners & ~v->responding,
		       useless = (grows ? down : g->learners) & ~staying;

	if (!g->has_moves &&
	    !(grows && g->learners == 0 &&
		(v->group[0].voters & p->healthy & ~g->voters) != 0))
		return false;
	if (useless != 0)
		return remove_learner(p, g, pods_last(useless));
	declare(p, g, 0, 0);
	if (down != 0)
		return step_wait_for_pods(p, down, "to copy group %s", g->name);
	if (p->unsettled != NULL)
		return step_wait_for_group(p);
	return step_choose(p, STEP_WAIT, "CatchUp",
	    "wait until the servers have placed the replicas of group %s: see "
	    "'raftctl group changes'",
	    g->name);
}

static bool
plan_group(struct plan *p, const struct group_view *g)
{
	/* A person can have removed all servers that should stay. */
	const unsigned staying =
	    p->wanted & p->servers ? p->wanted & p->servers : p->servers;
	const unsigned leaving = g->voters & ~staying,
		       spare = staying & ~g->voters;
	const bool is_short =
	    spare != 0 && pods_count(g->voters & staying) < PLAN_REPLICAS_MIN;
	/* `group move` needs a server as its source. */
	const bool moves = spare != 0 && (leaving & p->servers) != 0;
	const int to = find_extreme(p->v, spare & p->healthy, false);

	if (plan_await_servers(p, g, staying))
		return true;
	if (g->learners != 0)
		return plan_learner(p, g, staying, is_short);
	if (!moves && !is_short)
		return leaving != 0 && remove_voters(p, g, staying);
	declare(p, g, 0, 0);
	if (to == NO_POD)
		return step_wait_for_pods(
		    p, spare, "to take group %s", g->name);
	if (moves)
		return move_replica(p, g, pods_last(leaving & p->servers), to);
	p->step->to = to;
	return step_choose(p, STEP_GROW, "AddReplica",
	    "add a replica of group %s on pod %s-%d", g->name, p->v->name, to);
}

/* Take replicas off the pods that leave, and give each group enough of them. */
bool
plan_place_replicas(struct plan *p)
{
	const struct view *v = p->v;

	for (unsigned i = 1; i < v->groups; i++) {
		const struct group_view *g = &v->group[i];

		if (g->leader == NO_POD || g->has_stranger)
			continue;
		/* The servers refuse replicas from another cluster's server. */
		if (v->former & pod_bit(g->leader))
			continue;
		/* Wait, so that only one group copies its data at a time. */
		if (g->is_changing) {
			p->unsettled = g;
			return step_wait_for_group(p);
		}
		if (plan_group(p, g))
			return true;
	}
	return false;
}

/* Apply the rule of `group balance`. */
static bool
are_leaders_even(const struct view *v)
{
	unsigned leads[PODS_MAX] = {0};

	for (unsigned i = 1; i < v->groups; i++)
		leads[v->group[i].leader]++;
	for (unsigned i = 1; i < v->groups; i++)
		for (int pod = 0; pod < PODS_MAX; pod++)
			if ((v->group[i].voters & pod_bit(pod)) &&
			    leads[v->group[i].leader] >= leads[pod] + 2)
				return false;
	return true;
}

/*
 * All servers are healthy now.  Move one replica at a time: after a timeout,
 * `group balance` would begin the next move.
 */
bool
plan_balance(struct plan *p)
{
	const struct view *v = p->v;
	const int from = find_extreme(v, p->servers, true),
		  to = find_extreme(v, p->servers, false);
	/* A move that ignores the zones would undo `group balance`. */
	const bool moves = !v->has_zones && is_worth_moving(v, from, to);

	if (!moves && are_leaders_even(v))
		return false;
	p->phase = PHASE_RECONFIGURING;
	if (v->is_cooling)
		return step_choose(p, STEP_WAIT, "Cooldown",
		    "wait for the cooldown before the groups are balanced");
	for (unsigned i = 1; i < v->groups && moves; i++)
		if ((v->group[i].voters & pod_bit(from)) &&
		    !(v->group[i].voters & pod_bit(to)))
			return move_replica(p, &v->group[i], from, to);
	return step_choose(p, STEP_BALANCE, "BalanceLeaders",
	    "spread the leaders of the groups");
}
