/*
 * move_steps.c - the changes of members that carry out one move.
 */
#include "raftctl/lib/placement/move_steps.h"

bool
move_find_members(struct replica_move *m, const struct replica_set *s)
{
	const struct replica_place *old = replica_set_find_server(s, m->from);
	const struct replica_place *new = replica_set_find_server(s, m->to);

	if (m->from != 0 && (old == NULL || old == new))
		return false;
	m->old_member = old != NULL ? old->member : 0;
	m->new_member = new != NULL ? new->member : 0;
	m->is_learner = old != NULL && !old->is_voter;
	return true;
}

/* ---- steps --------------------------------------------------------------- */

static struct move_step
step(enum move_action action, const struct move_member *m)
{
	return (struct move_step){action, m != NULL ? m->id : 0};
}

/*
 * Add the new member.  A group cannot have two members at one address, so a
 * silent predecessor leaves first.  The leader refuses the step if any other
 * member has the address.
 */
static struct move_step
add_member(const struct replica_move *m, const struct move_member *there)
{
	if (there == NULL || (there->id != m->old_member && !there->is_lost))
		return (struct move_step){MOVE_ADD, m->new_member};
	return step(there->has_caught_up ? MOVE_WAIT : MOVE_REMOVE, there);
}

struct move_step
move_next_step(
    const struct replica_move *m, const struct move_member *all, unsigned count)
{
	const struct move_member *old = NULL, *new = NULL, *there = NULL;

	for (const struct move_member *at = all; at != all + count; at++) {
		old = at->id == m->old_member ? at : old;
		new = at->id == m->new_member ? at : new;
		there = strcmp(at->address, m->address) == 0 ? at : there;
	}
	if (m->is_cancelled)
		return step(
		    new != NULL && !new->is_voter ? MOVE_REMOVE : MOVE_DONE,
		    new);
	if (m->new_member == 0)
		return step(
		    old != NULL && old->is_lost ? MOVE_REMOVE : MOVE_DONE, old);
	if (new == NULL)
		return add_member(m, there);
	if (old == NULL && (new->is_voter || m->is_learner))
		return step(MOVE_DONE, new);
	if (!new->has_caught_up)
		return step(MOVE_WAIT, new);
	if (new->is_voter || m->is_learner)
		return step(MOVE_REMOVE, old);
	return old != NULL && old->is_voter ? step(MOVE_REPLACE, old)
					    : step(MOVE_PROMOTE, new);
}

void
move_put_step(
    struct mp_buf *b, const struct replica_move *m, struct move_step s)
{
	static const char *const op[] = {[MOVE_ADD] = "add",
	    [MOVE_PROMOTE] = "promote",
	    [MOVE_REPLACE] = "replace",
	    [MOVE_REMOVE] = "remove"};

	mp_put_array(b, 1);
	mp_put_map(b, s.action == MOVE_ADD ? 6 : 4);
	mp_put_kv_str(b, "op", op[s.action]);
	mp_put_kv_u64(b, "id", s.member);
	if (s.action == MOVE_ADD) {
		mp_put_kv_str(b, "address", m->address);
		mp_put_kv_bool(b, "learner", true);
		mp_put_kv_str(b, "zone", m->zone);
		mp_put_kv_u64(b, "priority", m->priority);
	} else {
		mp_put_kv_u64(b, "with", m->new_member);
		/* The replicas of a replaced server have moves of their own. */
		mp_put_kv_bool(b, "keep_replicas", true);
	}
}

/* ---- the record follows the group ---------------------------------------- */

/* Count the voters of `a` that do not vote in `b`, except the member `but`. */
static unsigned
count_missing(
    const struct replica_set *a, const struct replica_set *b, uint64_t but)
{
	unsigned count = 0;

	for (unsigned i = 0; i < a->count; i++) {
		const struct replica_place *r = &a->replica[i];
		const struct replica_place *other =
		    replica_set_find_member(b, r->member);

		count += r->is_voter && !r->is_lost && r->member != but &&
			 (other == NULL || !other->is_voter);
	}
	return count;
}

void
move_follow(struct replica_set *s, const struct replica_set *seen)
{
	const struct replica_set was = *s;
	const struct replica_move m =
	    s->moves > 0 ? s->move[0] : (struct replica_move){.from = 0};
	const unsigned voters = replica_set_count_voters(seen);
	const bool continues =
	    s->index != 0 &&
	    memcmp(s->cluster, seen->cluster, sizeof(s->cluster)) == 0 &&
	    memcmp(s->history, seen->history, sizeof(s->history)) == 0;

	/* A recovery or a restore ends the moves, but keeps what is wanted. */
	while (!continues && s->moves > 0)
		replica_set_drop_move(s, 0);
	if (continues && count_missing(&was, seen, m.old_member) >
			     count_missing(seen, &was, m.new_member))
		s->wanted = voters;
	if (voters > s->wanted &&
	    (!continues || voters > replica_set_count_voters(&was)))
		s->wanted = voters;
	s->has_shrunk |= voters < replica_set_count_voters(&was);
	memcpy(s->cluster, seen->cluster, sizeof(s->cluster));
	memcpy(s->history, seen->history, sizeof(s->history));
	memcpy(s->former, seen->former, sizeof(s->former));
	s->formers = seen->formers;
	s->index = seen->index;
	s->count = seen->count;
	for (unsigned i = 0; i < s->count; i++) {
		struct replica_place *r = &s->replica[i];
		const struct replica_place *old =
		    replica_set_find_member(&was, seen->replica[i].member);

		*r = seen->replica[i];
		r->is_unasked = old != NULL
				    ? old->is_unasked
				    : r->member == m.new_member && m.is_unasked;
		r->is_guest =
		    r->is_unasked && (old != NULL ? old->is_guest : m.is_guest);
		/* A client has added it to the group itself, by its address. */
		if (continues && old == NULL && r->member != m.new_member)
			s->is_unnamed = false;
	}
}
