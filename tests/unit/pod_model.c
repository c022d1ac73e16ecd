/*
 * pod_model.c - a model of Kubernetes and of Raft groups, for the operator.
 */
#include "tests/unit/pod_model.h"

#include <string.h>

#include "tests/common/random.h"

#define YOUNG_AGE 20
#define FOR_PODS(i, pods)                       \
	for (int(i) = 0; (i) < PODS_MAX; (i)++) \
		if ((pods)&pod_bit(i))

unsigned
model_random(struct model *m, unsigned limit)
{
	return (unsigned)(random_split(&m->random) % limit);
}

/* Most things happen soon, but in any order. */
static bool
happens(struct model *m)
{
	return model_random(m, 3) != 0;
}

static void
require(struct model *m, bool holds, const char *violation)
{
	if (!holds && m->violation == NULL)
		m->violation = violation;
}

static int
pick(struct model *m, unsigned pods)
{
	for (unsigned n = model_random(m, pods_count(pods)); n > 0; n--)
		pods &= pods - 1;
	return __builtin_ctz(pods);
}

/* ---- Raft ---------------------------------------------------------------- */

static bool
was_removed(const struct model *m, uint64_t id)
{
	for (unsigned i = 0; i < m->removed_count; i++)
		if (m->removed[i] == id)
			return true;
	return false;
}

static unsigned
get_members(const struct model_group *g)
{
	return g->voters | g->old_voters | g->learners;
}

/* Return the members that have a running server. */
static unsigned
get_running(const struct model *m, const struct model_group *g)
{
	unsigned pods = 0;

	FOR_PODS (i, get_members(g)) {
		if (m->pod[i].runs && m->claim[i].server == g->id[i])
			pods |= pod_bit(i);
	}
	return pods;
}

static bool
is_quorum(const struct model_group *g, unsigned pods)
{
	pods &= g->holders;
	return pods_count(pods & g->voters) * 2 > pods_count(g->voters) &&
	       (g->old_voters == 0 || pods_count(pods & g->old_voters) * 2 >
					  pods_count(g->old_voters));
}

static bool
has_leader(const struct model *m, const struct model_group *g)
{
	const unsigned running = get_running(m, g);

	return g->leader != NO_POD && (running & g->holders) &&
	       (running & pod_bit(g->leader)) && is_quorum(g, running);
}

unsigned
model_safe_groups(const struct model *m, unsigned pods)
{
	unsigned groups = 0;

	for (int i = 0; i < PODS_MAX; i++)
		if (i >= (int)m->set_replicas || m->pod[i].is_terminating)
			pods &= ~pod_bit(i);
	for (unsigned i = 0; i < m->groups; i++)
		if (is_quorum(
			&m->group[i], get_running(m, &m->group[i]) & pods))
			groups |= 1u << i;
	return groups;
}

bool
model_can_recover(const struct model *m)
{
	unsigned kept = 0, founders = 0, count = 0;

	for (int i = 0; i < PODS_MAX; i++) {
		const struct model_claim *c = &m->claim[i];

		if (c->exists && !c->is_deleted && c->note.founders != 0)
			founders |= pod_bit(i);
		if (c->exists && !c->is_deleted)
			kept |= pod_bit(i);
		if (c->note.founders > count)
			count = c->note.founders;
	}
	if (m->groups == 0)
		return !m->has_set || pods_count(founders) * 2 > count;
	for (unsigned i = 0; i < m->groups; i++) {
		struct model_group g = m->group[i];

		g.holders |= i == 0 ? founders : 0;
		if (!is_quorum(&g, kept))
			return false;
	}
	return true;
}

static void
forget_member(struct model *m, struct model_group *g, int pod)
{
	if (g == m->group && m->removed_count < MODEL_REMOVED_MAX)
		m->removed[m->removed_count++] = g->id[pod];
	for (unsigned i = 0; i < m->groups; i++)
		if (g == m->group || g == &m->group[i])
			m->group[i].holders &= ~pod_bit(pod);
	if (g == m->group)
		m->pod[pod].runs = false;
	if (g->leader == pod)
		g->leader = NO_POD;
	g->in_sync &= ~pod_bit(pod);
	g->id[pod] = 0;
}

static void
advance_group(struct model *m, struct model_group *g)
{
	const unsigned running = get_running(m, g);
	const unsigned leaving = g->old_voters & ~(g->voters | g->learners);

	if (!has_leader(m, g)) {
		g->leader = NO_POD;
		g->in_sync = 0;
		if (is_quorum(g, running) && happens(m))
			g->leader = pick(m, running & g->holders & g->voters);
		return;
	}
	FOR_PODS (i, get_members(g)) {
		if (!happens(m))
			continue;
		g->holders |= running & pod_bit(i);
		g->in_sync =
		    (g->in_sync & ~pod_bit(i)) | (running & pod_bit(i));
	}
	if (g->old_voters == 0 || !happens(m))
		return;
	g->old_voters = 0;
	FOR_PODS (i, leaving) {
		forget_member(m, g, i);
	}
}

static void
change_members(
    struct model *m, struct model_group *g, unsigned voters, unsigned learners)
{
	const unsigned members = get_members(g);

	if (!has_leader(m, g) || g->old_voters != 0)
		return;
	require(m, voters != 0, "a group loses all voters");
	require(m, (voters & ~members) == 0, "a new member is not a learner");
	FOR_PODS (i, learners & ~members) {
		g->id[i] = m->claim[i].note.id;
		g->holders &= ~pod_bit(i);
		require(m, !was_removed(m, g->id[i]), "a removed ID is added");
	}
	FOR_PODS (i, members & ~(voters | learners)) {
		if (g->learners & pod_bit(i))
			forget_member(m, g, i);
	}
	if (voters != g->voters)
		g->old_voters = g->voters;
	g->voters = voters;
	g->learners = learners;
	if (g == m->group)
		m->cooldown = 2;
}

void
model_remove_server(struct model *m, int pod)
{
	struct model_group *g = m->group;

	if (m->groups > 0 && pods_count(g->voters) > 1)
		change_members(m, g, g->voters & ~pod_bit(pod),
		    g->learners & ~pod_bit(pod));
}

void
model_create_group(struct model *m)
{
	const struct model_group *first = m->group;
	struct model_group *g = &m->group[m->groups];
	unsigned servers, count = 1 + model_random(m, 5);

	if (m->groups == 0 || m->groups == MODEL_GROUPS_MAX ||
	    !has_leader(m, first) || first->old_voters != 0)
		return;
	servers = first->voters & get_running(m, first);
	*g = (struct model_group){.leader = NO_POD};
	for (; count > 0 && servers != 0; count--) {
		const int pod = pick(m, servers);

		servers &= ~pod_bit(pod);
		g->voters |= pod_bit(pod);
		g->id[pod] = first->id[pod];
	}
	g->holders = g->voters;
	m->groups++;
}

static void
found(struct model *m, int pod, unsigned founders)
{
	struct model_group *g = m->group;

	require(m, !(m->have_begun & pod_bit(pod)),
	    "an empty volume founds a second cluster");
	if (m->groups == 0) {
		m->groups = 1;
		*g = (struct model_group){
		    .leader = NO_POD, .voters = pod_bit((int)founders) - 1};
		FOR_PODS (i, g->voters) {
			g->id[i] = (uint64_t)i + 1;
		}
	}
	if (g->id[pod] == m->pod[pod].note.id)
		g->holders |= pod_bit(pod);
}

/* ---- Kubernetes ---------------------------------------------------------- */

static void
start_server(struct model *m, int i)
{
	struct model_claim *c = &m->claim[i];
	struct model_pod *p = &m->pod[i];

	if (!p->is_scheduled || p->is_terminating || (m->down & pod_bit(i)) ||
	    p->image == MODEL_BAD_IMAGE)
		return;
	if (c->server == 0 && p->note.id != 0) {
		c->server = p->note.id;
		if (p->note.founders != 0)
			found(m, i, p->note.founders);
		m->have_begun |= pod_bit(i);
	}
	p->runs = c->server != 0 && !was_removed(m, c->server);
}

/* Report readiness as /groups/syncz does. */
static bool
is_in_sync(const struct model *m, int pod)
{
	for (unsigned i = 0; i < m->groups; i++) {
		const struct model_group *g = &m->group[i];

		if ((i == 0 || (get_running(m, g) & pod_bit(pod))) &&
		    !(has_leader(m, g) && (g->holders & pod_bit(pod))))
			return false;
	}
	return m->pod[pod].runs;
}

static void
advance_claim(struct model *m, int i)
{
	if (!m->claim[i].is_deleted || m->pod[i].is_scheduled || !happens(m))
		return;
	m->claim[i] = (struct model_claim){0};
	for (unsigned g = 0; g < m->groups; g++)
		m->group[g].holders &= ~pod_bit(i);
}

static void
advance_pod(struct model *m, int i)
{
	struct model_claim *c = &m->claim[i];
	struct model_pod *p = &m->pod[i];
	const bool is_wanted = i < (int)m->set_replicas;

	if (is_wanted && !p->is_scheduled && !c->exists && happens(m))
		c->exists = true;
	if (!p->exists) {
		if (is_wanted && c->exists && !c->is_deleted &&
		    !m->is_set_pending && happens(m))
			*p = (struct model_pod){
			    .exists = true, .image = m->set_image};
		return;
	}
	p->age++;
	if (p->is_terminating && happens(m)) {
		*p = (struct model_pod){0};
		return;
	}
	if (!is_wanted && happens(m))
		p->is_terminating = true;
	if (c->exists && !c->is_deleted && happens(m))
		p->is_scheduled = true;
	if (!p->runs && happens(m))
		start_server(m, i);
	/* Without a probe that succeeds, no other server has seen this one. */
	if (p->runs || happens(m))
		p->is_started = p->runs;
	if (happens(m))
		p->is_ready = is_in_sync(m, i);
}

void
model_advance(struct model *m)
{
	if (m->is_set_pending && happens(m))
		m->is_set_pending = false;
	for (int i = 0; i < PODS_MAX; i++) {
		advance_claim(m, i);
		advance_pod(m, i);
	}
	for (unsigned i = 0; i < m->groups; i++)
		advance_group(m, &m->group[i]);
	if (m->cooldown > 0)
		m->cooldown--;
}

/* ---- the operator -------------------------------------------------------- */

static void
observe_pod(const struct model *m, struct view *v, int i)
{
	const struct model_claim *c = &m->claim[i];
	const struct model_pod *p = &m->pod[i];
	const unsigned bit = pod_bit(i);

	v->id[i] = c->note.id;
	v->founders[i] = c->note.founders;
	v->claims |= c->exists ? bit : 0;
	v->deleted_claims |= c->is_deleted ? bit : 0;
	v->own_founders |= c->note.founders != 0 ? bit : 0;
	if (!p->exists)
		return;
	v->pods |= bit;
	v->terminating |= p->is_terminating ? bit : 0;
	v->scheduled |= p->is_scheduled ? bit : 0;
	v->started |= p->is_started ? bit : 0;
	v->ready |= p->is_ready ? bit : 0;
	v->young |= p->age < YOUNG_AGE || p->is_terminating ? bit : 0;
	v->outdated |= p->image != m->set_image ? bit : 0;
	if (p->note.id == c->note.id && p->note.founders == c->note.founders)
		v->informed |= bit;
	if (p->is_started && p->runs && c->server == c->note.id)
		v->responding |= bit;
}

static void
observe_group(
    const struct model *m, const struct model_group *g, struct group_view *out)
{
	*out = (struct group_view){.name = "g", .leader = NO_POD};
	if (!has_leader(m, g))
		return;
	out->leader = g->leader;
	out->is_changing = g->old_voters != 0;
	out->voters = g->voters | g->old_voters;
	out->learners = g->learners & ~out->voters;
	out->in_sync = g->in_sync & g->holders;
	memcpy(out->id, g->id, sizeof(out->id));
}

/* Like a real pass, first update the template of the StatefulSet. */
void
model_observe(struct model *m, struct view *v, struct group_view *groups)
{
	if (m->has_set && !m->is_paused && m->set_image != m->image) {
		m->set_image = m->image;
		m->is_set_pending = true;
	}
	*v = (struct view){.name = "c",
	    .replicas = m->replicas,
	    .is_paused = m->is_paused,
	    .has_cluster_id = m->has_cluster_id,
	    .phase = m->phase,
	    .last_voters = m->last_voters,
	    .has_set = m->has_set,
	    .set_replicas = m->set_replicas,
	    .is_set_pending = m->is_set_pending,
	    .group = groups};
	for (int i = 0; i < PODS_MAX; i++)
		observe_pod(m, v, i);
	if (m->groups == 0 || !has_leader(m, m->group) ||
	    !m->pod[m->group[0].leader].is_started)
		return;
	v->groups = m->groups;
	v->is_new_cluster = !m->has_cluster_id;
	v->is_cooling = m->cooldown > 0;
	for (unsigned i = 0; i < m->groups; i++)
		observe_group(m, &m->group[i], &groups[i]);
	for (int i = 0; i < PODS_MAX && !groups[0].is_changing; i++) {
		v->removed |= was_removed(m, v->id[i]) ? pod_bit(i) : 0;
		v->unused_id[i] = (uint64_t)i + 1;
		while (was_removed(m, v->unused_id[i]))
			v->unused_id[i] += ID_STEP;
	}
}

/* Add a learner, and promote it if it catches up before the command ends. */
static void
place_replica(struct model *m, struct model_group *g, unsigned from, int to)
{
	change_members(m, g, g->voters, g->learners | pod_bit(to));
	if (!(g->learners & get_running(m, g) & pod_bit(to)) || !happens(m))
		return;
	g->holders |= pod_bit(to);
	change_members(m, g, (g->voters & ~from) | pod_bit(to),
	    g->learners & ~pod_bit(to));
}

static void
balance_leaders(struct model *m)
{
	unsigned leads[PODS_MAX] = {0};

	for (unsigned i = 1; i < m->groups; i++)
		if (m->group[i].leader != NO_POD)
			leads[m->group[i].leader]++;
	for (struct model_group *g = m->group + 1; g < m->group + m->groups;
	     g++)
		FOR_PODS (pod, has_leader(m, g) ? g->voters & g->in_sync : 0) {
			if (leads[g->leader] >= leads[pod] + 2) {
				g->leader = pod;
				return;
			}
		}
}

static void
delete_claim(struct model *m, int pod)
{
	for (unsigned i = 0; i < m->groups; i++)
		require(m, !(m->group[i].holders & pod_bit(pod)),
		    "the claim of a member is deleted");
	m->claim[pod].is_deleted = m->claim[pod].exists;
}

void
model_act(struct model *m, const struct step *s)
{
	struct model_group *g = &m->group[s->group];

	switch (s->kind) {
	case STEP_WRITE_CLAIM:
		require(m, s->founders == 0 || !m->has_set,
		    "a founder is chosen after the first pod");
		m->claim[s->pod].exists = true;
		m->claim[s->pod].note = (struct model_note){s->id, s->founders};
		break;
	case STEP_DELETE_CLAIM:
		delete_claim(m, s->pod);
		break;
	case STEP_SCALE:
		m->set_image = m->has_set ? m->set_image : m->image;
		m->has_set = m->is_set_pending = true;
		m->set_replicas = s->replicas;
		break;
	case STEP_INFORM_POD:
		if (m->pod[s->pod].is_scheduled)
			m->pod[s->pod].note = m->claim[s->pod].note;
		break;
	case STEP_DELETE_POD:
		m->pod[s->pod].is_terminating = m->pod[s->pod].exists;
		break;
	case STEP_RECONCILE:
		if (g != m->group || m->cooldown == 0)
			change_members(m, g, s->voters, s->learners);
		break;
	case STEP_MOVE:
	case STEP_GROW:
		place_replica(
		    m, g, s->kind == STEP_MOVE ? pod_bit(s->pod) : 0, s->to);
		break;
	case STEP_BALANCE:
		balance_leaders(m);
		break;
	default:
		break;
	}
}
