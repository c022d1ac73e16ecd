/*
 * survivors.c - find out which pods have data that a recovery needs.
 */
#include "raftd/operator/storage/survivors.h"

#include <string.h>

#include "raftd/operator/observe.h"
#include "raftd/operator/run_raftctl.h"

static bool
has_empty_log(const json_t *status)
{
	return doc_get(status, "last") != NULL &&
	       doc_number(status, "last") == 0;
}

static bool
has_same_cluster(const json_t *a, const json_t *b)
{
	return doc_is(a, "cluster", doc_text(b, "cluster"));
}

/* ---- group 1 has no leader ----------------------------------------------- */

/* Return the status with the newest members, or NULL. */
static const json_t *
find_newest_status(const struct cluster *c)
{
	const json_t *newest = NULL;

	for (int i = 0; i < PODS_MAX; i++)
		if (doc_number(c->status[i], "config.index") >
		    doc_number(newest, "config.index"))
			newest = c->status[i];
	return newest;
}

static unsigned
get_voters(const struct cluster *c, const json_t *status)
{
	const json_t *m;
	unsigned voters = 0;
	size_t i;

	json_array_foreach(doc_get(status, "config.members"), i, m)
	{
		const int pod = cluster_pod_of(c, doc_text(m, "address"));

		if (pod != NO_POD && doc_number(m, "voter") != 0)
			voters |= pod_bit(pod);
	}
	return voters != 0 ? voters : c->view.last_voters;
}

static bool
may_have_data(const struct cluster *c, int pod, const json_t *newest)
{
	const struct view *v = &c->view;
	const json_t *status = c->status[pod];

	/* A recovery empties the log of group 1, but not all others. */
	if (status != NULL)
		return !has_empty_log(status) ||
		       (doc_number(status, "epoch") > 0 &&
			   !has_same_cluster(status, newest));
	return (v->claims & ~v->deleted_claims & ~v->blank_claims &
		   pod_bit(pod)) &&
	       !observe_is_empty(c, pod);
}

static void
observe_volumes(struct cluster *c)
{
	const json_t *newest = find_newest_status(c);
	const unsigned voters = get_voters(c, newest);
	struct view *v = &c->view;

	for (int i = 0; i < PODS_MAX; i++)
		v->survivors |= may_have_data(c, i, newest) ? pod_bit(i) : 0;
	v->is_majority_lost =
	    voters != 0 && v->survivors != 0 &&
	    pods_count(v->survivors & voters) <= pods_count(voters) / 2;
}

/* ---- group 1 has a leader ------------------------------------------------ */

/* Return the groups in a plan for these pods, or NULL if there is no plan. */
static json_t *
make_plan(const struct cluster *c, unsigned pods)
{
	char list[sizeof(c->endpoints) + 1] = "", address[ADDRESS_MAX];
	json_t *lines, *groups;
	struct errtext et;
	struct raftctl r;

	for (int i = 0; i < PODS_MAX; i++)
		if ((pods & pod_bit(i)) &&
		    cluster_address(c, i, CLIENT_PORT, address))
			(void)snprintf(list + strlen(list),
			    sizeof(list) - strlen(list), " %s", address);
	raftctl_start(&r, NULL, "recover plan --all%s", list);
	(void)raftctl_finish(&r, &lines, &et);
	groups = json_incref(doc_get(json_array_get(lines, 0), "groups"));
	json_decref(lines);
	return groups;
}

static const json_t *
find_group(const json_t *plan, uint64_t number)
{
	const json_t *row;
	size_t i;

	json_array_foreach(plan, i, row)
	{
		if (doc_number(row, "group") == number)
			return row;
	}
	return NULL;
}

static enum loss
get_loss(const json_t *row)
{
	if (doc_is(row, "state", "lost"))
		return LOSS_ALL;
	return doc_is(row, "state", "recover") ? LOSS_MAJORITY : LOSS_UNKNOWN;
}

/*
 * Return true if a pod may have a replica of a group that does not work on the
 * members, according to their `plan`.  Describe that replica in the view.
 */
static bool
find_last_replica(struct cluster *c, int pod, const json_t *plan)
{
	struct last_replica *last = &c->view.last_replica[pod];
	const json_t *row;
	json_t *own;
	size_t i;

	/* Without its log of group 1, a server cannot list its groups. */
	if (has_empty_log(c->status[pod]))
		return may_have_data(c, pod, c->leader);
	if (c->status[pod] == NULL || plan == NULL ||
	    (own = make_plan(c, pod_bit(pod))) == NULL)
		return true;
	json_array_foreach(own, i, row)
	{
		const json_t *same = find_group(plan, doc_number(row, "group"));

		if (i == 0 || json_array_size(doc_get(row, "servers")) == 0 ||
		    doc_is(row, "state", "removed") ||
		    (doc_is(same, "state", "majority") &&
			doc_number(same, "born") == doc_number(row, "born")))
			continue;
		last->group = (unsigned)doc_number(row, "group");
		(void)snprintf(last->name, sizeof(last->name), "%s",
		    doc_text(row, "name"));
	}
	json_decref(own);
	return last->group != 0;
}

static void
observe_replicas(struct cluster *c)
{
	struct view *v = &c->view;
	const unsigned members = v->group[0].voters | v->group[0].learners,
		       others = v->claims & ~v->deleted_claims & ~members;
	unsigned outsiders, asked;
	bool lacks_leader = false;
	json_t *plan;

	for (int i = 0; i < PODS_MAX; i++)
		if (doc_number(c->status[i], "last") > 0 &&
		    !has_same_cluster(c->status[i], c->leader))
			v->former |= pod_bit(i);
	for (unsigned i = 1; i < v->groups; i++)
		lacks_leader |= v->group[i].leader == NO_POD;
	outsiders = others & (view_noted(v) | v->former);
	if (outsiders == 0 && !lacks_leader)
		return;
	asked = members & v->serving & ~v->former;
	plan = make_plan(c, asked);
	for (unsigned i = 1; i < v->groups && asked == members; i++) {
		const uint64_t number =
		    doc_number(json_array_get(c->groups, i - 1), "group");

		if (v->group[i].leader == NO_POD)
			v->group[i].loss = get_loss(find_group(plan, number));
		/*
		 * A removed server exits, and cannot show what it has.  Its
		 * claim then needs a person, so an election is not enough.
		 */
		if (v->group[i].loss != LOSS_UNKNOWN)
			outsiders |= others & v->removed;
	}
	for (int i = 0; i < PODS_MAX; i++)
		if ((outsiders & pod_bit(i)) && find_last_replica(c, i, plan))
			v->needed |= pod_bit(i);
	json_decref(plan);
}

void
survivors_observe(struct cluster *c)
{
	const struct view *v = &c->view;

	if (v->groups > 0)
		observe_replicas(c);
	else if (!v->knows_leader && view_founders(v) == 0)
		observe_volumes(c);
}
