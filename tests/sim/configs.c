/*
 * configs.c - check the configurations of the cluster.
 *
 * The last configuration that a server wrote to its log must be in force there.
 * The configuration in its Raft core is compared with it.
 */
#include <inttypes.h>
#include <string.h>

#include "raftd/host/base/message.h"
#include "tests/sim/check_state.h"

bool
config_has(const struct raft_config *c, uint64_t id)
{
	for (uint32_t i = 0; i < c->count; i++)
		if (c->member[i].id == id)
			return true;
	return false;
}

static uint8_t
voter_bits(const struct raft_config *c, uint64_t id)
{
	for (uint32_t i = 0; i < c->count; i++)
		if (c->member[i].id == id)
			return c->member[i].voter;
	return 0;
}

bool
config_majority(
    const struct sim *sim, const struct raft_config *c, uint32_t servers)
{
	static const uint8_t sets[] = {RAFT_VOTER_NEW, RAFT_VOTER_OLD};

	for (size_t k = 0; k < sizeof(sets); k++) {
		unsigned voters = 0, have = 0;

		for (uint32_t i = 0; i < c->count; i++)
			voters += (c->member[i].voter & sets[k]) != 0;
		if (voters == 0)
			continue;
		for (unsigned i = 0; i < sim->server_count; i++)
			have += (servers & (1u << i)) != 0 &&
				(voter_bits(c, sim->server[i]->id) & sets[k]);
		if (have * 2 <= voters)
			return false;
	}
	return c->count > 0;
}

/* Return true if set a_set of a and set b_set of b contain the same voters. */
static bool
same_voters(const struct raft_config *a, uint8_t a_set,
    const struct raft_config *b, uint8_t b_set)
{
	for (uint32_t i = 0; i < a->count; i++)
		if ((a->member[i].voter & a_set) &&
		    !(voter_bits(b, a->member[i].id) & b_set))
			return false;
	for (uint32_t i = 0; i < b->count; i++)
		if ((b->member[i].voter & b_set) &&
		    !(voter_bits(a, b->member[i].id) & a_set))
			return false;
	return true;
}

bool
check_was_member(const struct sim *sim, unsigned server)
{
	return sim->checker->member[server] > 0;
}

void
check_bootstrap(struct sim *sim)
{
	struct checker *c = sim->checker;

	/* Sort the members by ID, as in a log entry. */
	for (unsigned n = 0; n < sim->conf.servers; n++) {
		uint32_t at = c->first.count++;

		while (
		    at > 0 && c->first.member[at - 1].id > sim->server[n]->id) {
			c->first.member[at] = c->first.member[at - 1];
			at--;
		}
		c->first.member[at] =
		    (struct raft_member){sim->server[n]->id, RAFT_VOTER_NEW};
		c->member[n] = 1;
	}
	c->config = c->first;
	c->config_index = 1;
}

struct raft_config *
configs_read(struct sim *sim, const uint8_t *payload, size_t len)
{
	static struct config_entry e;
	struct raft_config *c = nonnull(malloc(sizeof(*c)));

	if (config_read(mp_span(payload, len), &e) < 0)
		sim_fail(sim, "a server writes an invalid configuration");
	*c = e.config;
	return c;
}

/* Return the configuration at this index of a server's log. */
static const struct raft_config *
config_at(const struct server *s, uint64_t index)
{
	struct checker *c = s->sim->checker;
	const struct shadow *sh = shadow_of(s);
	const struct entry *e;

	if (index <= 1)
		return &c->first;
	e = entry_find(c, index, terms_at(&sh->log, index));
	return e != NULL && e->config != NULL ? e->config : &c->first;
}

static uint64_t
config_last(const struct shadow *sh)
{
	return sh->config_count > 0 ? sh->config[sh->config_count - 1] : 0;
}

static void
config_push(struct shadow *sh, uint64_t index)
{
	sh->config = grow_array(sh->config, &sh->config_cap, sh->config_count,
	    sizeof(sh->config[0]));
	sh->config[sh->config_count++] = index;
}

/* Count the kinds of changes for the marks. */
static void
mark_changes(const struct raft_config *old, const struct raft_config *new)
{
	if (new->joint) {
		mark(MARK_JOINT_ENTERED);
		return;
	}
	if (old->joint)
		mark(MARK_JOINT_LEFT);
	for (uint32_t i = 0; i < new->count; i++) {
		uint64_t id = new->member[i].id;
		bool was_voter = voter_bits(old, id) & RAFT_VOTER_OLD;

		if (!config_has(old, id))
			mark(MARK_MEMBER_ADDED);
		else if (old->joint && new->member[i].voter != 0 && !was_voter)
			mark(MARK_MEMBER_PROMOTED);
		else if (old->joint && new->member[i].voter == 0 && was_voter)
			mark(MARK_MEMBER_DEMOTED);
	}
	for (uint32_t i = 0; i < old->count; i++)
		if (!config_has(new, old->member[i].id))
			mark(old->member[i].voter != 0 ? MARK_VOTER_REMOVED
						       : MARK_LEARNER_REMOVED);
}

/* Check that voters change only by joint consensus (dissertation, 4.3). */
static void
check_transition(struct server *s, uint64_t index,
    const struct raft_config *old, const struct raft_config *new)
{
	bool good;

	if (new->joint)
		good = !old->joint &&
		       same_voters(old, RAFT_VOTER_NEW, new, RAFT_VOTER_OLD);
	else
		good = same_voters(old, RAFT_VOTER_NEW, new, RAFT_VOTER_NEW);
	if (!good)
		sim_fail(s->sim,
		    "configuration %" PRIu64 " of s%u changes the voters, but "
		    "is not joint",
		    index, s->number + 1);
}

/*
 * Check that a leader may start a change now.  The rules are from the
 * dissertation, 4.1, and from a correction on raft-dev in 2015 (bugs 35 and 36
 * of tests/cluster/project/bugs.txt).
 */
static void
check_proposal(
    struct server *s, uint64_t index, uint64_t term, uint64_t old_index)
{
	const struct raft *core = host_core(s->host, s->sim->group);
	struct raft_status st;

	raft_status(core, &st);
	if (st.role != RAFT_LEADER || st.hard.term != term)
		return;
	if (old_index > st.commit)
		sim_fail(s->sim,
		    "s%u proposes configuration %" PRIu64 " before "
		    "configuration %" PRIu64 " is committed: commit index "
		    "%" PRIu64,
		    s->number + 1, index, old_index, st.commit);
	else if (st.commit == 0 || raft_term_at(core, st.commit) != term)
		sim_fail(s->sim,
		    "s%u proposes configuration %" PRIu64
		    " before an entry of its own term is committed",
		    s->number + 1, index);
}

/*
 * Mark if two leaders have each started a change (bug 35 of
 * tests/cluster/project/bugs.txt).
 */
static void
mark_concurrent_change(struct sim *sim, uint64_t term)
{
	const struct checker *c = sim->checker;

	for (unsigned i = 0; i < sim->server_count; i++) {
		const struct shadow *sh = &c->shadow[i];
		uint64_t last = config_last(sh);

		if (last > c->config_index && terms_at(&sh->log, last) != term)
			mark(MARK_CONFIG_TWO);
	}
}

void
configs_written(struct server *s, uint64_t index, uint64_t term)
{
	struct shadow *sh = shadow_of(s);
	const struct entry *e = entry_find(s->sim->checker, index, term);

	while (config_last(sh) >= index && sh->config_count > 0) {
		mark(MARK_CONFIG_ROLLED_BACK);
		sh->config_count--;
	}
	if (e == NULL || e->config == NULL)
		return;
	if (index > 1) {
		const struct raft_config *old = config_at(s, config_last(sh));

		check_transition(s, index, old, e->config);
		check_proposal(s, index, term, config_last(sh));
		if (host_core(s->host, s->sim->group) != NULL &&
		    sh->role == RAFT_LEADER)
			mark_changes(old, e->config);
	}
	config_push(sh, index);
	if (index > s->sim->checker->config_index)
		mark_concurrent_change(s->sim, term);
}

void
configs_rebuild(struct server *s)
{
	struct checker *c = s->sim->checker;
	struct shadow *sh = shadow_of(s);

	sh->config_count = 0;
	for (uint64_t i = 1; i <= sh->log.last; i++) {
		const struct entry *e = entry_find(c, i, terms_at(&sh->log, i));

		if (i == 1 || (e != NULL && e->config != NULL))
			config_push(sh, i);
	}
}

void
configs_committed(struct sim *sim, uint64_t index, const struct entry *e)
{
	struct checker *c = sim->checker;

	if (e == NULL || e->config == NULL)
		return;
	c->config = *e->config;
	c->config_index = index;
	for (unsigned i = 0; i < sim->server_count; i++)
		if (config_has(&c->config, sim->server[i]->id))
			c->member[i] = index;
}

void
configs_check(struct server *s, const struct raft_status *st)
{
	const struct shadow *sh = shadow_of(s);
	uint64_t index = config_last(sh);
	const struct raft_config *c = config_at(s, index);

	/* The log is empty: the server waits until it is added to the cluster.
	 * Or it has lost its snapshot, waits for another one, and uses the
	 * members named in the log. */
	if (st->last == 0)
		return;
	if (host_has_queued_records(s->host))
		return; /* some records still wait for storage */
	if (st->role == RAFT_LEADER && !config_has(c, s->id)) {
		mark(MARK_LEADER_REMOVED);
		if (c->count == 1)
			mark(MARK_PAIR_LEADER_REMOVED);
	}
	if (st->config_index != index) {
		sim_fail(s->sim,
		    "s%u uses the configuration of index %" PRIu64 ", but the "
		    "last one in its log has index %" PRIu64,
		    s->number + 1, st->config_index, index);
		return;
	}
	if (memcmp(&st->config, c, sizeof(*c)) == 0)
		return; /* usually true, and faster than comparing sets */
	if (st->config.count != c->count || st->config.joint != c->joint ||
	    !same_voters(&st->config, RAFT_VOTER_NEW, c, RAFT_VOTER_NEW) ||
	    !same_voters(&st->config, RAFT_VOTER_OLD, c, RAFT_VOTER_OLD))
		sim_fail(s->sim,
		    "s%u uses a configuration that differs from the one at "
		    "index %" PRIu64 " of its log",
		    s->number + 1, index);
}

const struct raft_config *
check_config(const struct sim *sim, unsigned n)
{
	const struct checker *c = sim->checker;

	if (n == 0)
		return &c->config;
	for (unsigned i = 0; i < sim->server_count; i++) {
		const struct shadow *sh = &c->shadow[i];

		for (size_t k = sh->config_count; k-- > 0;)
			if (sh->config[k] > c->config_index && --n == 0)
				return config_at(sim->server[i], sh->config[k]);
	}
	return NULL;
}
