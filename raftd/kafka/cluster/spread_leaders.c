/*
 * spread_leaders.c - distribute the leaders of stream groups evenly among the
 * servers.
 */
#include "raftd/kafka/cluster/spread_leaders.h"

#include "raftctl/lib/client/client.h"
#include "raftd/kafka/kafka.h"

/* Return the number of groups that a server leads. */
static unsigned
count_led(const struct cluster *c, int32_t node)
{
	unsigned count = 0;

	for (unsigned i = 0; i < c->groups; i++)
		count +=
		    !c->streams[i].is_deleted && c->streams[i].leader == node;
	return count;
}

/*
 * Return true if this server leads more groups than every other server.  In a
 * tie, the server with the lowest ID wins.  Return false while a group has no
 * known leader.
 */
static bool
leads_most(const struct kafka *k, unsigned ours)
{
	const struct cluster *c = &k->cluster;
	unsigned count;

	if (count_led(c, -1) > 0)
		return false;
	for (unsigned i = 0; i < c->brokers; i++) {
		count = count_led(c, c->broker[i].node);
		if (count > ours ||
		    (count == ours && c->broker[i].node < c->self))
			return false;
	}
	return true;
}

static bool
can_take_over(const struct kafka *k, const struct replica *one)
{
	return one->can_lead && cluster_can_serve(k, one->node);
}

/*
 * Choose a new leader for the group `s`: the eligible member that leads the
 * fewest groups.  Return NULL unless that member leads at least two fewer
 * groups than this server.
 */
static const struct replica *
choose_new_leader(const struct kafka *k, const struct streams *s, unsigned ours)
{
	const struct replica *best = NULL;
	unsigned count, least = ours - 1;

	for (unsigned i = 0; i < s->replicas; i++) {
		const struct replica *one = &s->replica[i];

		if (!can_take_over(k, one))
			continue;
		count = count_led(&k->cluster, one->node);
		if (count < least) {
			least = count;
			best = one;
		}
	}
	return best;
}

static void
on_transfer(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	(void)call, (void)r;
	cluster_poll_now(k);
}

static void
transfer_leader(struct kafka *k, const struct streams *s, uint64_t member)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 1);
	mp_put_u64(&b, member);
	(void)own_call_run(
	    &k->spread.call, k, s->group, "transfer", &b, 0, on_transfer);
}

/* Return true if this server follows a leader that group 1 cannot reach. */
static bool
is_stranded(const struct kafka *k, const struct streams *s)
{
	const struct broker *leader = cluster_broker(k, s->leader);

	return !s->is_deleted && s->member != 0 && leader != NULL &&
	       !leader->is_up && k->cluster.contact.leaderless_ns == 0;
}

/* Return the first replica that could take over.  All servers find the same. */
static const struct replica *
find_heir(const struct kafka *k, const struct streams *s)
{
	for (unsigned i = 0; i < s->replicas; i++)
		if (can_take_over(k, &s->replica[i]))
			return &s->replica[i];
	return NULL;
}

static void
take_over_if_stranded(struct kafka *k, struct streams *s)
{
	const uint64_t now = process_now(&k->process);
	const struct replica *heir;

	if (s->has_priorities || !is_stranded(k, s)) {
		s->stranded_ns = 0;
		return;
	}
	if (s->stranded_ns == 0)
		s->stranded_ns = now;
	if (now - s->stranded_ns < SPREAD_STRANDED_NS ||
	    own_call_is_open(&k->spread.call))
		return;
	heir = find_heir(k, s);
	if (heir == NULL || heir->node != k->cluster.self)
		return;
	s->stranded_ns = 0;
	transfer_leader(k, s, heir->member);
}

static void
give_one_away(struct kafka *k)
{
	const struct cluster *c = &k->cluster;
	unsigned ours = count_led(c, c->self);
	const struct replica *to;

	if (process_now(&k->process) < k->spread.next_ns || ours < 2 ||
	    !leads_most(k, ours))
		return;
	k->spread.next_ns = process_now(&k->process) + SPREAD_EVERY_NS;
	for (unsigned i = 0; i < c->groups; i++) {
		const struct streams *s = &c->streams[i];

		if (s->is_deleted || !s->has_replica || s->leader != c->self ||
		    s->has_priorities)
			continue;
		to = choose_new_leader(k, s, ours);
		if (to != NULL) {
			transfer_leader(k, s, to->member);
			return;
		}
	}
}

void
spread_leaders(struct kafka *k)
{
	for (unsigned i = 0; i < k->cluster.groups; i++)
		take_over_if_stranded(k, &k->cluster.streams[i]);
	give_one_away(k);
}
