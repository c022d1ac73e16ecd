/*
 * tolerance.c - the failures that a group survives.
 *
 * A set of replicas has one bit for each.  A replica on a known server has the
 * bit of that server, and the others have higher bits.
 */
#include "raftctl/lib/placement/tolerance.h"

#include <assert.h>
#include <sys/param.h>

#define BIT(n) (UINT64_C(1) << (n))
#define FIRST_STRAY REGISTRY_MEMBERS_MAX
#define FIRST_TARGET (2 * REGISTRY_MEMBERS_MAX)
#define CHANGES_MAX (REGISTRY_MEMBERS_MAX + REPLICA_MOVES_MAX)
static_assert(FIRST_TARGET + REPLICA_MOVES_MAX <= 64, "a set has 64 bits");

/* The sets of voters, each of which must keep a quorum. */
struct quorums {
	uint64_t voters[2 + 2 * CHANGES_MAX];
	unsigned count;
	uint64_t last;	   /* the voters after all changes so far */
	uint64_t learners; /* the other replicas at that time */
	uint64_t working;
	uint64_t faulty;	    /* in sync, but not working */
	uint64_t cut[FIRST_TARGET]; /* the replicas that each does not reach */
};

static int
count_bits(uint64_t set)
{
	return __builtin_popcountll(set);
}

static uint64_t
find_server(const struct tolerance_facts *f, uint64_t id)
{
	for (unsigned i = 0; i < f->servers; i++)
		if (f->server[i].id == id)
			return BIT(i);
	return 0;
}

static uint64_t
find_member(const struct tolerance_facts *f, unsigned at)
{
	const uint64_t bit = find_server(f, f->member[at].server);

	return bit != 0 ? bit : BIT(FIRST_STRAY + at);
}

/* Return the replica that a move takes away, whose server may have left. */
static uint64_t
find_source(const struct tolerance_facts *f, const struct replica_move *m)
{
	for (unsigned i = 0; i < f->members && m->from != 0; i++)
		if (f->member[i].server == m->from)
			return find_member(f, i);
	return find_server(f, m->from);
}

/*
 * Add the voters after a change, both with and without the earlier changes.  A
 * replica gets its vote only when it is in sync, so it then works, unless it
 * has another fault or its server is not chosen yet.
 */
static void
add_change(struct quorums *q, uint64_t from, uint64_t to)
{
	const uint64_t now = q->voters[0];

	if (to < BIT(FIRST_TARGET))
		q->working |= to & ~now & ~q->faulty;
	q->last = (q->last & ~from) | to;
	q->learners &= ~from & ~to;
	q->voters[q->count++] = q->last;
	if (from == 0 || (from & now) != 0)
		q->voters[q->count++] = (now & ~from) | to;
}

static void
add_move(const struct tolerance_facts *f, struct quorums *q, unsigned at)
{
	const struct replica_move *m = &f->record->move[at];
	const uint64_t from = find_source(f, m);
	uint64_t to = find_server(f, m->to);

	if (m->is_cancelled)
		return;
	if (m->is_learner || (from & q->learners) != 0) {
		q->learners |= to & ~q->last;
		return;
	}
	/* A move that has begun without a new member only removes the old. */
	if (to == 0 && (m->old_member == 0 || m->new_member != 0))
		to = BIT(FIRST_TARGET + at);
	add_change(q, from, to);
}

static bool
has_link(const struct tolerance_facts *f, const struct tolerance_links *l,
    unsigned a, unsigned b)
{
	const uint32_t age_ms = MAX(l->age_ms[a][b], l->age_ms[b][a]);

	return a == b || (age_ms != TOLERANCE_NO_LINK &&
			     (f->link_ms_max == 0 || age_ms <= f->link_ms_max));
}

bool
tolerance_has_link(const struct tolerance_facts *f, unsigned a, unsigned b)
{
	return has_link(f, &f->links, a, b);
}

/* Return true if another position may have a link to this one. */
static bool
is_reached(const struct tolerance_links *l, unsigned count, unsigned at)
{
	for (unsigned i = 0; i < count; i++)
		if (i != at && l->age_ms[i][at] != TOLERANCE_NO_LINK)
			return true;
	return false;
}

/*
 * A future voter that has not started yet will have the links of its server.
 * If that server is down, the replica gets no vote, so its links do not matter.
 */
static void
list_cuts(const struct tolerance_facts *f, struct quorums *q)
{
	uint64_t bit[REGISTRY_MEMBERS_MAX] = {0}, members = 0, future = 0;

	for (unsigned a = 0; a < f->members; a++)
		if (f->member[a].halves != 0 || f->member[a].works ||
		    is_reached(&f->links, f->members, a))
			members |= bit[a] = find_member(f, a);
	for (unsigned a = 0; a < f->members; a++)
		for (unsigned b = 0; b < f->members; b++)
			if (bit[a] != 0 && !tolerance_has_link(f, a, b))
				q->cut[__builtin_ctzll(bit[a])] |= bit[b];
	for (unsigned a = 0; a < f->servers; a++)
		if (is_reached(&f->server_links, f->servers, a))
			future |= BIT(a) & ~members;
	for (unsigned a = 0; a < f->servers; a++)
		for (unsigned b = 0; b < f->servers; b++)
			if ((future & BIT(a)) != 0 &&
			    ((future | members) & BIT(b)) != 0 &&
			    !has_link(f, &f->server_links, a, b)) {
				q->cut[a] |= BIT(b);
				q->cut[b] |= BIT(a);
			}
}

static void
list_quorums(const struct tolerance_facts *f, struct quorums *q)
{
	uint64_t old = 0;

	*q = (struct quorums){.count = 1};
	for (unsigned i = 0; i < f->members; i++) {
		const struct tolerance_member *m = &f->member[i];
		const uint64_t bit = find_member(f, i);

		q->last |= m->halves & TOLERANCE_NEW ? bit : 0;
		old |= m->halves & TOLERANCE_OLD ? bit : 0;
		q->learners |= m->halves == 0 ? bit : 0;
		q->working |= m->works ? bit : 0;
		q->faulty |=
		    !m->works && (m->is_in_sync || m->halves != 0) ? bit : 0;
	}
	q->voters[0] = q->last;
	if (old != 0)
		q->voters[q->count++] = old;
	for (unsigned i = 0; i < f->members; i++)
		if (f->member[i].is_leaving)
			add_change(q, find_member(f, i), 0);
		else if (f->member[i].will_vote)
			add_change(q, 0, find_member(f, i));
	for (unsigned i = 0; f->record != NULL && i < f->record->moves; i++)
		add_move(f, q, i);
	list_cuts(f, q);
}

static bool
has_quorums(
    const struct tolerance_facts *f, const struct quorums *q, uint64_t running)
{
	const int least = (int)MIN(f->min_insync, REGISTRY_MEMBERS_MAX + 1);

	for (unsigned i = 0; i < q->count; i++)
		if (count_bits(q->voters[i] & running) <
		    MAX(count_bits(q->voters[i]) / 2 + 1, least))
			return false;
	return true;
}

/*
 * A replica that reaches no quorum cannot win an election.  If it has the
 * longest log, it gives no vote either (5.4.1), so the others must do without
 * it.  Among the replicas that remain, the one with the longest log can win.
 */
static bool
survives(
    const struct tolerance_facts *f, const struct quorums *q, uint64_t stopped)
{
	uint64_t left = q->working & ~stopped, before;

	do {
		before = left;
		for (unsigned i = 0; i < FIRST_TARGET; i++)
			if ((left & BIT(i)) != 0 && (left & q->cut[i]) != 0 &&
			    !has_quorums(f, q, left & ~q->cut[i]))
				left &= ~BIT(i);
	} while (left != before);
	return has_quorums(f, q, left);
}

bool
tolerance_survives(const struct tolerance_facts *f, uint32_t stopped)
{
	struct quorums q;

	list_quorums(f, &q);
	return survives(f, &q, stopped);
}

/* ---- zones --------------------------------------------------------------- */

static uint32_t
find_exact_zone(const struct tolerance_facts *f, const char *zone)
{
	uint32_t set = 0;

	for (unsigned i = 0; i < f->servers; i++)
		if (strcmp(f->server[i].zone, zone) == 0)
			set |= UINT32_C(1) << i;
	return set;
}

uint32_t
tolerance_find_zone(const struct tolerance_facts *f, const char *zone)
{
	/* The replicas on unknown servers have no zone either. */
	const uint32_t strays = ~((UINT32_C(1) << FIRST_STRAY) - 1);

	return find_exact_zone(f, zone) | find_exact_zone(f, "") | strays;
}

/* ---- counts -------------------------------------------------------------- */

/* The sets of replicas that fail together: servers, or else zones. */
struct domains {
	uint64_t set[FIRST_TARGET];
	unsigned count;
};

/* Return true if the group survives the loss of any `more` further domains. */
static bool
survives_any(const struct tolerance_facts *f, const struct quorums *q,
    const struct domains *d, unsigned first, unsigned more, uint64_t lost)
{
	if (more == 0)
		return survives(f, q, lost);
	for (unsigned i = first; i + more <= d->count; i++)
		if (!survives_any(f, q, d, i + 1, more - 1, lost | d->set[i]))
			return false;
	return true;
}

static unsigned
count_spare(const struct tolerance_facts *f, const struct quorums *q,
    const struct domains *d, uint64_t lost)
{
	unsigned spare = 0;

	while (spare < d->count && survives_any(f, q, d, 0, spare + 1, lost))
		spare++;
	return spare;
}

struct tolerance
tolerance_count(const struct tolerance_facts *f)
{
	struct domains servers = {.count = 0}, zones = {.count = 0};
	uint64_t voters = 0, seen = find_exact_zone(f, "");
	struct tolerance t = {.cluster_zones = 0};
	struct quorums q;

	list_quorums(f, &q);
	for (unsigned i = 0; i < q.count; i++)
		voters |= q.voters[i] & q.working;
	for (unsigned i = 0; i < FIRST_TARGET; i++)
		if ((voters & BIT(i)) != 0)
			servers.set[servers.count++] = BIT(i);
	for (unsigned i = 0; i < f->servers; i++) {
		const uint64_t zone = find_exact_zone(f, f->server[i].zone);

		if ((seen & zone) != 0)
			continue;
		seen |= zone;
		t.cluster_zones++;
		if ((zone & voters) != 0)
			zones.set[zones.count++] = zone;
	}
	t.servers = count_spare(f, &q, &servers, 0);
	t.zones = count_spare(f, &q, &zones, tolerance_find_zone(f, ""));
	return t;
}
