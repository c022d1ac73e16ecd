/*
 * keep_sizes.c - keep groups from growing when an earlier raftctl adds a voter.
 *
 * Before version 1.14, a group got only the replicas that a command asked for.
 * The raftctl of those versions relies on that: its `group drain`, `move` and
 * `grow` refuse a server that already has a replica.  They decide so before the
 * servers learn of the command, so the servers must not add that replica.
 */
#include <stdio.h>

#include "raftd/host/placement/placement.h"

/* Return the number of members with which a group was created, or 0. */
static unsigned
count_founders(struct host *h, uint32_t group)
{
	struct registry_group g = {.count = 0};
	struct mp_buf params, reply;
	struct mp_span value;
	struct mp_map m;
	struct mp_cur c;
	char key[48];
	const int len = snprintf(key, sizeof(key), REGISTRY_PREFIX "%u", group);

	mp_buf_init(&params);
	mp_buf_init(&reply);
	mp_put_array(&params, 1);
	mp_put_str(&params, key);
	if (!params.failed)
		(void)h->ops->query(h->fsm, mp_span("get", 3),
		    mp_span(params.data, params.len), &reply, NULL);
	c = mp_cur(reply.data, reply.len);
	if (reply.failed || mp_read_mapping(&c, &m) < 0 ||
	    mp_get_bytes(&m, "value", &value, SIZE_MAX) < 0 ||
	    registry_read(mp_span(key, (size_t)len), value, &g) < 0)
		g.count = 0;
	mp_buf_release(&params);
	mp_buf_release(&reply);
	return g.count;
}

/*
 * Return true if a group was created with fewer replicas than it wants, and has
 * not grown yet.  A group that has lost a replica must still get a new one.
 */
static bool
awaits_growth(struct host *h, const struct replica_set *s)
{
	const unsigned voters = replica_set_count_voters(s);

	return s->moves == 0 && voters < s->wanted && !s->has_shrunk &&
	       voters == count_founders(h, s->group);
}

bool
sizes_keep_next(struct host *h, const struct plan *p)
{
	if (h->group.change.keep_sizes_term != h->hard.term)
		return false;
	for (size_t i = 0; i < p->groups; i++) {
		struct replica_set s = p->group[i].set;

		if (!awaits_growth(h, &s))
			continue;
		s.wanted = replica_set_count_voters(&s);
		host_log(h, HOST_WARN,
		    "event=group_size group=%u replicas=%u text=\"an earlier "
		    "raftctl has added a server, so the group does not grow by "
		    "itself: use 'raftctl group grow'\"",
		    s.group, (unsigned)s.wanted);
		own_write_set(h, &s, NULL);
		return true;
	}
	h->group.change.keep_sizes_term = 0;
	return false;
}
