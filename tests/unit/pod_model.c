/*
 * pod_model.c - a model of Kubernetes, and of the operator's access to it.
 */
#include "tests/unit/pod_model.h"

#include <string.h>

#include "tests/unit/pod_model_groups.h"

/* The times of observe.c, in turns. */
#define YOUNG_AGE 20
#define DOUBT_AGE 10
#define SHORT_RUN 5

/* ---- containers and kubelets --------------------------------------------- */

bool
model_is_good(const struct model *m, unsigned image)
{
	return image >= MODEL_GOOD && !(m->worn_images & 1u << image);
}

void
model_kill_container(struct model *m, int pod)
{
	m->pod[pod].has_container = m->pod[pod].runs = false;
	if (m->groups > 0 && !group_has_leader(m, m->group))
		m->leader_age = 0;
}

static void
set_report(struct model_pod *p, struct model_report r)
{
	r.was_ready |= r.is_ready;
	p->version += memcmp(&r, &p->report, sizeof(r)) != 0;
	p->report = r;
}

/* A new kubelet has no results of probes yet. */
void
model_restart_kubelet(struct model *m, int pod)
{
	struct model_pod *p = &m->pod[pod];
	struct model_report r = p->report;

	r.is_started = r.is_ready = false;
	set_report(p, r);
	p->kubelet_pause = model_random(m, 4);
}

static void
start_server(struct model *m, int i)
{
	struct model_claim *c = &m->claim[i];
	struct model_pod *p = &m->pod[i];

	if (!p->has_container)
		p->run_age = 0;
	p->has_container =
	    p->image != MODEL_CRASHES && !(m->worn_images & 1u << p->image);
	if (!p->has_container || p->image == MODEL_HANGS)
		return;
	if (c->server == 0 && p->note.id != 0) {
		c->server = p->note.id;
		if (p->note.founders != 0)
			groups_found(m, i, p->note.founders);
		m->have_begun |= pod_bit(i);
	}
	p->runs = c->server != 0 && !groups_have_removed(m, c->server);
	p->has_container = p->runs || c->server == 0;
}

/* The kubelet reports a start at once, and all else with some delay. */
static void
advance_kubelet(struct model *m, int i)
{
	struct model_pod *p = &m->pod[i];
	struct model_report r = p->report;

	if (!p->runs && !p->is_terminating && model_happens(m))
		start_server(m, i);
	if (p->has_container || model_happens(m)) {
		r.is_running = p->has_container;
		r.is_started = p->runs;
		r.had_long_run = p->run_age >= SHORT_RUN;
	}
	if (model_happens(m))
		r.is_ready =
		    groups_are_in_sync(m, i) && !(m->full & pod_bit(i));
	r.is_ready &= r.is_started;
	set_report(p, r);
}

unsigned
model_running_pods(const struct model *m)
{
	unsigned pods = 0;

	for (int i = 0; i < PODS_MAX; i++)
		if (m->pod[i].runs && m->pod[i].image != MODEL_ISOLATED)
			pods |= pod_bit(i);
	return pods;
}

unsigned
model_able_pods(const struct model *m)
{
	unsigned pods = model_running_pods(m);

	for (int i = 0; i < PODS_MAX; i++) {
		const struct model_pod *p = &m->pod[i];

		if (model_is_good(m, p->image) &&
		    (p->run_age >= SHORT_RUN ||
			(p->report.was_ready && p->unready_age < YOUNG_AGE)))
			pods |= pod_bit(i);
	}
	return pods;
}

/* ---- the disruption budget ----------------------------------------------- */

static unsigned
get_ready(const struct model *m)
{
	unsigned pods = 0;

	for (int i = 0; i < PODS_MAX; i++)
		if (m->pod[i].report.is_ready && !m->pod[i].is_terminating)
			pods |= pod_bit(i);
	return pods;
}

/*
 * Apply the rules of the API server for maxUnavailable: 1.  The status of the
 * budget counts a ready pod with some delay.  It drops an unready pod at once,
 * because no client of Kubernetes can be safe from that short delay.
 */
bool
model_evict(struct model *m, int pod)
{
	struct model_pod *p = &m->pod[pod];
	const unsigned healthy = pods_count(m->counted & get_ready(m)),
		       desired = m->set_replicas - (m->set_replicas > 0);
	const bool is_pending = !p->is_scheduled;
	bool allows = is_pending || healthy > desired;

	if (!p->report.is_ready)
		allows |= m->budget == BUDGET_OPEN ||
			  (healthy >= desired && desired > 0);
	p->is_terminating |= allows && p->exists;
	return allows;
}

/* ---- controllers --------------------------------------------------------- */

static void
create_claim(struct model *m, int i)
{
	if (!m->claim[i].exists)
		m->claim[i] = (struct model_claim){
		    .exists = true, .has_bad_class = m->has_bad_class};
}

static void
bind_claim(struct model *m, int i)
{
	struct model_claim *c = &m->claim[i];

	c->is_bound = true;
	if (m->reserved & pod_bit(i))
		c->server = MODEL_OLD_SERVER;
	m->reserved &= ~pod_bit(i);
}

static void
advance_claim(struct model *m, int i)
{
	struct model_claim *c = &m->claim[i];

	if (c->exists && !c->is_bound && !c->has_bad_class && model_happens(m))
		bind_claim(m, i);
	if (!c->is_deleted || m->pod[i].is_scheduled || !model_happens(m))
		return;
	*c = (struct model_claim){0};
	for (unsigned g = 0; g < m->groups; g++)
		m->group[g].holders &= ~pod_bit(i);
}

static void
advance_pod(struct model *m, int i)
{
	struct model_claim *c = &m->claim[i];
	struct model_pod *p = &m->pod[i];
	const bool is_wanted = i < (int)m->set_replicas;

	if (is_wanted && !p->is_scheduled && !c->exists && model_happens(m))
		create_claim(m, i);
	if (!p->exists) {
		if (is_wanted && c->exists && !c->is_deleted &&
		    !m->is_set_pending && model_happens(m))
			*p = (struct model_pod){.exists = true,
			    .uid = ++m->last_pod_uid,
			    .image = m->set_image};
		return;
	}
	p->age++;
	p->run_age += p->has_container;
	p->unready_age = p->report.is_ready ? 0 : p->unready_age + 1;
	if (p->is_terminating && model_happens(m)) {
		*p = (struct model_pod){0};
		return;
	}
	if (!is_wanted && model_happens(m))
		p->is_terminating = true;
	if (!p->is_scheduled && c->is_bound && !c->is_deleted &&
	    p->image != MODEL_UNSCHEDULABLE)
		p->is_scheduled = model_happens(m);
	if (m->down & pod_bit(i)) {
		/* The node controller changes only the readiness. */
		struct model_report r = p->report;

		r.is_ready &= model_happens(m);
		set_report(p, r);
	} else if (p->kubelet_pause > 0) {
		p->kubelet_pause--;
	} else if (p->is_scheduled) {
		advance_kubelet(m, i);
	}
}

void
model_advance(struct model *m)
{
	if (m->is_set_pending && model_happens(m))
		m->is_set_pending = false;
	for (int i = 0; i < PODS_MAX; i++) {
		advance_claim(m, i);
		advance_pod(m, i);
	}
	if (model_happens(m))
		m->counted = get_ready(m);
	for (unsigned i = 0; i < m->groups; i++)
		group_advance(m, &m->group[i]);
	if (m->groups > 0 && group_has_leader(m, m->group))
		m->leader_age++;
	else
		m->leader_age = 0;
	m->has_had_leader |= m->leader_age > 0;
	if (++m->budget_age == 3 * DOUBT_AGE && m->budget == BUDGET_DOUBTS)
		m->budget = BUDGET_PROTECTS;
	if (m->cooldown > 0)
		m->cooldown--;
}

void
model_recreate(struct model *m, bool keeps_claims)
{
	m->uid++;
	m->has_cluster_id = m->has_set = m->is_set_pending = false;
	m->last_voters = m->set_replicas = 0;
	m->phase = PHASE_CREATING;
	m->budget = BUDGET_PROTECTS;
	for (int i = 0; i < PODS_MAX && !keeps_claims; i++)
		m->claim[i].is_deleted = m->claim[i].exists;
}

/* ---- the operator -------------------------------------------------------- */

static void
observe_claim(const struct model *m, struct view *v, int i)
{
	const struct model_claim *c = &m->claim[i];
	const unsigned bit = pod_bit(i);

	v->id[i] = c->note.id;
	v->founders[i] = c->note.founders;
	v->claims |= c->exists ? bit : 0;
	v->deleted_claims |= c->is_deleted ? bit : 0;
	v->blank_claims |= c->exists && !c->is_bound ? bit : 0;
	if (c->note.founders != 0 && c->founder_uid == m->uid)
		v->own_founders |= bit;
	v->unchecked |= c->is_unchecked ? bit : 0;
}

static bool
is_known_empty(const struct model *m, int i)
{
	const struct model_claim *c = &m->claim[i];
	const struct model_pod *p = &m->pod[i];

	return p->has_container && p->report.is_running &&
	       p->image != MODEL_HANGS && c->server == 0;
}

static void
observe_volumes(const struct model *m, struct view *v)
{
	if (v->own_founders != 0)
		v->unchecked |= view_founders(v) & ~v->own_founders;
	FOR_PODS (i, view_may_found(v) ? ~0u : 0) {
		if (m->claim[i].is_unlabelled)
			v->unlabelled_claims |= pod_bit(i);
		else if (m->claim[i].exists && is_known_empty(m, i))
			v->empty_claims |= pod_bit(i);
	}
}

static void
observe_pod(const struct model *m, struct view *v, int i)
{
	const struct model_claim *c = &m->claim[i];
	const struct model_pod *p = &m->pod[i];
	const struct model_report *r = &p->report;
	const unsigned bit = pod_bit(i);

	v->pods |= bit;
	v->terminating |= p->is_terminating ? bit : 0;
	v->scheduled |= p->is_scheduled ? bit : 0;
	v->started |= r->is_started ? bit : 0;
	v->ready |= r->is_ready ? bit : 0;
	v->proven |= r->was_ready ? bit : 0;
	v->long_unready |= p->unready_age >= YOUNG_AGE ? bit : 0;
	v->young |= p->age < YOUNG_AGE || p->is_terminating ? bit : 0;
	v->outdated |= m->has_set && p->image != m->set_image ? bit : 0;
	v->failing |= !r->is_running && !r->had_long_run ? bit : 0;
	if (p->note.id == c->note.id && p->note.founders == c->note.founders)
		v->informed |= bit;
}

/* Return the servers that respond. */
static unsigned
query_pods(const struct model *m, const struct view *v, unsigned missed)
{
	unsigned pods = 0;

	FOR_PODS (i, v->pods & ~missed) {
		if (m->pod[i].runs &&
		    ((v->started | v->proven | ~v->young) & pod_bit(i)))
			pods |= pod_bit(i);
	}
	return pods;
}

static void
observe_servers(const struct model *m, struct view *v, unsigned reached)
{
	v->serving = reached;
	FOR_PODS (i, reached) {
		if (m->claim[i].server == v->id[i])
			v->responding |= pod_bit(i);
	}
	if (m->groups == 0 || !group_has_leader(m, m->group))
		return;
	v->knows_leader = reached & model_running_pods(m) & m->group[0].holders;
	if (!(reached & pod_bit(m->group[0].leader)))
		return;
	v->groups = m->groups;
	v->is_new_cluster = !m->has_cluster_id;
	v->is_cooling = m->cooldown > 0;
	for (unsigned i = 0; i < m->groups; i++)
		group_observe(m, &m->group[i], &v->group[i]);
	for (int i = 0; i < PODS_MAX && !v->group[0].is_changing; i++) {
		v->removed |= groups_have_removed(m, v->id[i]) ? pod_bit(i) : 0;
		v->unused_id[i] = (uint64_t)i + 1;
		while (groups_have_removed(m, v->unused_id[i]))
			v->unused_id[i] += ID_STEP;
	}
}

/* Like a real pass, first update the template of the StatefulSet. */
void
model_observe(
    struct model *m, unsigned missed, struct view *v, struct group_view *groups)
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
	    .budget = m->budget,
	    .is_doubt_old =
		m->budget == BUDGET_DOUBTS && m->budget_age >= DOUBT_AGE,
	    .group = groups};
	for (int i = 0; i < PODS_MAX; i++) {
		if (m->claim[i].exists && !m->claim[i].is_unlabelled)
			observe_claim(m, v, i);
		if (m->pod[i].exists)
			observe_pod(m, v, i);
	}
	observe_volumes(m, v);
	observe_servers(m, v, query_pods(m, v, missed));
}

/* The first founder of a resource begins a new cluster. */
static void
choose_founder(struct model *m)
{
	model_require(
	    m, !m->has_set, "a founder is chosen after the first pod");
	if (m->founder_uid == m->uid)
		return;
	for (int i = 0; i < PODS_MAX; i++)
		model_require(m, m->claim[i].server == 0,
		    "a second cluster is founded next to the data of the "
		    "first");
	m->founder_uid = m->uid;
	m->groups = m->removed_count = m->have_begun = 0;
	m->has_had_leader = false;
}

static void
write_claim(struct model *m, const struct step *s)
{
	const bool chooses = s->kind == STEP_WRITE_CLAIM && s->founders != 0;

	/* Kubernetes refuses a second claim, and the patch of a missing one. */
	if (m->claim[s->pod].is_unlabelled ||
	    (!m->claim[s->pod].exists &&
		(s->kind == STEP_CHECK_CLAIM || s->id == 0)))
		return;
	if (chooses)
		choose_founder(m);
	create_claim(m, s->pod);
	m->claim[s->pod].is_unchecked = chooses;
	m->claim[s->pod].note = (struct model_note){s->id, s->founders};
	m->claim[s->pod].founder_uid = m->uid;
}

static void
inform_pod(struct model *m, int pod)
{
	m->pod[pod].note = m->claim[pod].note;
	FOR_PODS (i, m->pod[pod].note.founders != 0 ? ~0u : 0) {
		model_require(m, m->claim[i].server != MODEL_OLD_SERVER,
		    "a pod may found a cluster next to an old volume");
	}
}

static void
delete_claim(struct model *m, int pod)
{
	for (unsigned i = 0; i < m->groups; i++)
		model_require(m, !(m->group[i].holders & pod_bit(pod)),
		    "the claim of a member is deleted");
	m->claim[pod].is_deleted = m->claim[pod].exists;
}

static void
update_budget(struct model *m, enum budget budget)
{
	if (budget == m->budget)
		return;
	model_require(m, budget != BUDGET_OPEN || m->leader_age < 3 * DOUBT_AGE,
	    "a working cluster loses the protection of its budget");
	m->budget = budget;
	m->budget_age = 0;
}

void
model_act(struct model *m, const struct step *s, const struct model_pod *seen)
{
	struct model_group *g = &m->group[s->group];
	struct model_pod *p = &m->pod[s->pod];

	update_budget(m, s->budget);
	switch (s->kind) {
	case STEP_WRITE_CLAIM:
	case STEP_CHECK_CLAIM:
		write_claim(m, s);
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
		if (p->uid == seen->uid)
			inform_pod(m, s->pod);
		break;
	case STEP_EVICT_POD:
		if (p->uid == seen->uid)
			(void)model_evict(m, s->pod);
		break;
	case STEP_DELETE_POD:
		if (p->uid == seen->uid && p->version == seen->version)
			p->is_terminating = true;
		break;
	case STEP_RECONCILE:
		if (g != m->group || m->cooldown == 0)
			group_change_members(m, g, s->voters, s->learners);
		break;
	case STEP_MOVE:
	case STEP_GROW:
		group_place_replica(
		    m, g, s->kind == STEP_MOVE ? pod_bit(s->pod) : 0, s->to);
		break;
	case STEP_BALANCE:
		groups_balance_leaders(m);
		break;
	default:
		break;
	}
}
