/*
 * plan.c - the servers and groups of a cluster, and the rule that places
 * replicas on them.
 */
#include "raftctl/lib/placement/plan.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "raftctl/lib/base/array.h"

#define ID_SCALE_MIN 1000

/* ---- the registry -------------------------------------------------------- */

/* Read the next decimal number of a text.  Return 0 if there is none. */
static uint64_t
take_number(struct mp_span *s)
{
	uint64_t n = 0;

	while (s->len > 0 && (*s->p < '1' || *s->p > '9'))
		*s = mp_span(s->p + 1, s->len - 1);
	while (s->len > 0 && *s->p >= '0' && *s->p <= '9') {
		n = n * 10 + (uint64_t)(*s->p - '0');
		*s = mp_span(s->p + 1, s->len - 1);
	}
	return n;
}

static void
raise_last(struct plan *p, uint64_t number)
{
	if (number > p->last)
		p->last = number;
}

static int
add_group(struct plan *p, const struct registry_group *g)
{
	struct plan_group *all, *new;

	/* Assign no number twice, even if the counter was lost. */
	raise_last(p, g->id);
	if (g->removed)
		return 0;
	all = array_grow(p->group, &p->cap, p->groups + 1, sizeof(*all));
	if (all == NULL)
		return -ENOMEM;
	p->group = all;
	new = memset(&all[p->groups++], 0, sizeof(*new));
	memcpy(new->name, g->name, sizeof(new->name));
	new->leader = PLAN_NOWHERE;
	new->streams = g->streams;
	new->set.group = g->id;
	new->set.born = g->born;
	new->set.count = g->count;
	for (unsigned i = 0; i < g->count; i++)
		new->set.replica[i] = (struct replica_place){
		    g->member[i].id, g->member[i].id, .is_voter = true};
	return 0;
}

/* The record of the replicas follows that of their group. */
static void
add_replicas(struct plan *p, uint32_t group, const struct registry_key *k)
{
	struct replica_set *set = &p->first, read;

	if (group != 1) {
		if (p->groups == 0 ||
		    p->group[p->groups - 1].set.group != group) {
			p->leftover = group;
			return;
		}
		set = &p->group[p->groups - 1].set;
	}
	if (replica_set_read(k->value, &read) == 0 && read.born == set->born)
		*set = read;
	set->group = group;
	set->rev = k->rev;
}

int
plan_add_key(struct plan *p, const struct registry_key *k)
{
	const uint32_t group = replica_set_group(k->key);
	struct mp_span value = k->value;
	struct registry_group g;
	uint64_t id;

	if (group != 0) {
		add_replicas(p, group, k);
	} else if (mp_span_eq(k->key, REGISTRY_LAST)) {
		raise_last(p, take_number(&value));
		p->last_rev = k->rev;
	} else if (mp_span_eq(k->key, REGISTRY_DRAINED)) {
		while (p->drained_count < REGISTRY_MEMBERS_MAX &&
		       (id = take_number(&value)) != 0)
			p->drained[p->drained_count++] = id;
	} else if (registry_read(k->key, value, &g) == 0) {
		return add_group(p, &g);
	}
	return 0;
}

void
plan_reset(struct plan *p)
{
	memset(&p->first, 0, sizeof(p->first));
	p->first.group = 1;
	p->groups = p->drained_count = p->leftover = 0;
	p->last = p->last_rev = 0;
}

void
plan_release(struct plan *p)
{
	free(p->group);
	p->group = NULL;
	p->groups = p->cap = 0;
}

/* ---- servers and replicas ------------------------------------------------ */

int
plan_find_server(const struct plan *p, uint64_t id)
{
	for (unsigned i = 0; i < p->servers; i++)
		if (p->server[i].id == id)
			return (int)i;
	return PLAN_NOWHERE;
}

struct plan_group *
plan_find_group(const struct plan *p, uint32_t group)
{
	for (size_t i = 0; i < p->groups; i++)
		if (p->group[i].set.group == group)
			return &p->group[i];
	return NULL;
}

bool
plan_is_reported(const struct plan *p, const struct replica_set *s)
{
	return s->index != 0 &&
	       memcmp(s->cluster, p->cluster, sizeof(p->cluster)) == 0;
}

void
plan_locate(struct plan *p)
{
	for (size_t k = 0; k < p->groups; k++) {
		struct plan_group *g = &p->group[k];

		g->now = 0;
		for (unsigned i = 0; i < g->set.count; i++)
			g->now |= plan_bit(
			    plan_find_server(p, g->set.replica[i].server));
	}
	plan_count(p);
}

static uint32_t
apply_moves(const struct plan *p, const struct plan_group *g)
{
	uint32_t has = g->now;

	for (const struct replica_move *m = g->set.move;
	     m != g->set.move + g->set.moves; m++) {
		const uint32_t to = plan_bit(plan_find_server(p, m->to));
		const struct replica_place *r =
		    replica_set_find_server(&g->set, m->to);

		if (!m->is_cancelled)
			has = (has & ~plan_bit(plan_find_server(p, m->from))) |
			      to;
		else if (r == NULL || !r->is_voter)
			has &= ~to;
	}
	return has;
}

/* Return true if the replica that a server has, or gets, is only a guest. */
static bool
is_guest(const struct replica_set *s, uint64_t server)
{
	const struct replica_place *r = replica_set_find_server(s, server);

	if (r != NULL)
		return r->is_guest && r->is_unasked;
	return s->moves > 0 && s->move[0].to == server && s->move[0].is_guest &&
	       s->move[0].is_unasked;
}

unsigned
plan_count_streams(const struct plan *p, size_t count)
{
	unsigned streams = 0;

	for (size_t i = 0; i < count; i++)
		streams += p->group[i].streams;
	return streams;
}

void
plan_count(struct plan *p)
{
	for (size_t i = 0; i < p->groups; i++)
		p->group[i].later = apply_moves(p, &p->group[i]);
	for (int at = 0; at < (int)p->servers; at++) {
		struct plan_server *s = &p->server[at];
		unsigned guests = 0;

		s->replicas = 0;
		s->is_drained =
		    replica_set_find_leaving(&p->first, s->id) != NULL;
		for (size_t i = 0; i < p->groups; i++) {
			if ((p->group[i].later & plan_bit(at)) == 0)
				continue;
			s->replicas++;
			guests += is_guest(&p->group[i].set, s->id);
		}
		for (unsigned i = 0; i < p->drained_count; i++)
			s->is_drained |=
			    p->drained[i] == s->id && s->replicas == guests;
	}
}

unsigned
plan_capacity(const struct plan *p)
{
	unsigned count = 0;

	for (unsigned i = 0; i < p->servers; i++)
		count += p->server[i].is_voter && !p->server[i].is_leaving &&
			 !p->server[i].is_drained;
	return count;
}

unsigned
plan_wanted(const struct replica_set *s, unsigned capacity)
{
	const unsigned stored =
	    s->wanted < capacity ? (unsigned)s->wanted : capacity;
	unsigned grown = replica_set_count_voters(s);

	for (unsigned i = 0; i < s->moves; i++) {
		const struct replica_move *m = &s->move[i];
		const struct replica_place *r =
		    replica_set_find_server(s, m->to);

		grown += m->from == 0 && m->old_member == 0 &&
			 !m->is_cancelled && (r == NULL || !r->is_voter);
	}
	return grown > stored ? grown : stored;
}

uint64_t
plan_next_number(const struct plan *p)
{
	return p->last < REGISTRY_FIRST ? REGISTRY_FIRST : p->last + 1;
}

uint64_t
plan_member_id(uint64_t number, uint64_t server)
{
	uint64_t scale = ID_SCALE_MIN, id;

	while (scale <= server && scale < INT64_MAX / 10)
		scale *= 10;
	/* If a long ID leaves no room, keep its last digits. */
	if (scale <= server || __builtin_mul_overflow(number, scale, &id) ||
	    id > INT64_MAX - server)
		return number * ID_SCALE_MIN + server % ID_SCALE_MIN;
	return id + server;
}

/* ---- disk space ---------------------------------------------------------- */

/*
 * Return the room that a copy needs.  A copy can take more space than its
 * original, for example if only one disk compresses.  Doubling the demand from
 * the second withdrawal on therefore ends the attempts.
 */
static uint64_t
get_need(const struct replica_set *s)
{
	uint64_t need = s->bytes > 0 ? s->bytes : 1;

	for (uint64_t i = 1; i < s->withdrawals && need < INT64_MAX; i++)
		need *= 2;
	return need;
}

bool
plan_fits(const struct plan *p, const struct plan_group *g, int server)
{
	const struct plan_server *s;

	if (server == PLAN_NOWHERE || (g->now & plan_bit(server)) != 0)
		return true;
	s = &p->server[server];
	if (s->knows_room)
		return s->room >= get_need(&g->set);
	/* Nothing would show that this server has room again. */
	return g->set.withdrawals == 0 ||
	       (g->set.refusers & replica_set_refuser_bit(s->id)) == 0;
}

void
plan_reserve(struct plan *p, const struct plan_group *g, int server)
{
	if (server != PLAN_NOWHERE && (g->now & plan_bit(server)) == 0) {
		uint64_t *room = &p->server[server].room;

		*room -= g->set.bytes < *room ? g->set.bytes : *room;
	}
}

void
plan_fail_no_room(
    struct wire_error *e, const struct replica_set *s, uint64_t server)
{
	char size[40] = "";

	if (s->bytes > 0)
		(void)snprintf(size, sizeof(size), " of %lluM",
		    (unsigned long long)((get_need(s) - 1) >> 20) + 1);
	(void)wire_fail(e, WIRE_NOSPACE, WIRE_REASON_NO_ROOM,
	    "server %llu has no room for a copy%s: free disk space there, or "
	    "use another server",
	    (unsigned long long)server, size);
}

/* ---- the rule ------------------------------------------------------------ */

unsigned
plan_count_in_zone(const struct plan *p, uint32_t has, int server)
{
	const char *zone = p->server[server].zone;
	unsigned count = 0;

	for (int i = 0; i < (int)p->servers && zone[0] != '\0'; i++)
		count += (has & plan_bit(i)) != 0 &&
			 strcmp(p->server[i].zone, zone) == 0;
	return count;
}

bool
plan_has_room(const struct plan *p, const struct plan_group *g, int server)
{
	const struct plan_server *s = &p->server[server];

	return !s->is_leaving && s->replicas < PLAN_GROUPS_MAX &&
	       (g == NULL || plan_fits(p, g, server));
}

static bool
is_better(const struct plan *p, uint32_t others, int a, int b)
{
	const unsigned zone_a = plan_count_in_zone(p, others, a);
	const unsigned zone_b = plan_count_in_zone(p, others, b);

	if (p->server[a].is_drained != p->server[b].is_drained)
		return p->server[b].is_drained;
	if (zone_a != zone_b)
		return zone_a < zone_b;
	return p->server[a].replicas < p->server[b].replicas;
}

int
plan_choose_for(
    const struct plan *p, const struct plan_group *g, uint32_t has, int from)
{
	uint32_t free = 0, voters = 0;
	int best = PLAN_NOWHERE;

	for (int i = 0; i < (int)p->servers; i++) {
		if (plan_has_room(p, g, i))
			free |= plan_bit(i) & ~has & ~plan_bit(from);
		if (p->server[i].is_voter)
			voters |= plan_bit(i);
	}
	if ((free & voters) != 0)
		free &= voters;
	for (int i = 0; i < (int)p->servers; i++)
		if ((free & plan_bit(i)) != 0 && p->server[i].is_in_sync &&
		    (best == PLAN_NOWHERE ||
			is_better(p, has & ~plan_bit(from), i, best)))
			best = i;
	return best;
}

int
plan_choose(const struct plan *p, uint32_t has, int from)
{
	return plan_choose_for(p, NULL, has, from);
}

int
plan_find_learner(const struct plan *p, const struct replica_set *s)
{
	for (unsigned i = 0; i < s->count; i++) {
		const int at = plan_find_server(p, s->replica[i].server);

		if (!s->replica[i].is_voter && at != PLAN_NOWHERE &&
		    p->server[at].is_voter && p->server[at].is_in_sync)
			return at;
	}
	return PLAN_NOWHERE;
}

/* ---- balance ------------------------------------------------------------- */

/* What a move gains, most important first. */
struct gain {
	int rule;     /* 1: a vote leaves a learner, or a zone is relieved */
	int replicas; /* difference between the two servers */
	bool spares_leader;
};

static bool
is_greater(const struct gain *a, const struct gain *b)
{
	if (a->rule != b->rule)
		return a->rule > b->rule;
	if (a->replicas != b->replicas)
		return a->replicas > b->replicas;
	return a->spares_leader && !b->spares_leader;
}

/* Return false if the move is impossible, or breaks the rule. */
static bool
rate_move(const struct plan *p, const struct plan_group *g, int from, int to,
    struct gain *out)
{
	const struct plan_server *a = &p->server[from], *b = &p->server[to];
	const struct replica_place *r = replica_set_find_server(&g->set, a->id);
	const uint32_t others = g->later & ~plan_bit(from);
	unsigned before, after;

	if (others == g->later || (g->later & plan_bit(to)) != 0 ||
	    !a->is_in_sync || !b->is_in_sync || !b->is_voter ||
	    !plan_has_room(p, g, to) || (r != NULL && !r->is_voter))
		return false;
	before = plan_count_in_zone(p, others, from);
	after = plan_count_in_zone(p, others, to);
	*out = (struct gain){.rule = !a->is_voter || after < before,
	    .replicas = (int)a->replicas - (int)b->replicas,
	    .spares_leader = g->leader != from};
	return after <= before;
}

struct plan_group *
plan_improve(const struct plan *p, int *from, int *to)
{
	/* A move between servers that differ by one gains nothing. */
	struct gain best = {.replicas = 1, .spares_leader = true}, gain;
	struct plan_group *found = NULL;
	const int servers = (int)p->servers;

	for (int pair = 0; servers > 0 && pair < servers * servers; pair++) {
		const int a = pair / servers, b = pair % servers;

		for (size_t i = 0; i < p->groups; i++) {
			struct plan_group *g = &p->group[i];

			if (g->stays || g->set.moves == REPLICA_MOVES_MAX ||
			    !rate_move(p, g, a, b, &gain) ||
			    !is_greater(&gain, &best))
				continue;
			best = gain;
			found = g;
			*from = a;
			*to = b;
		}
	}
	return found;
}
