/*
 * listed_replicas.c - choose the replicas that Metadata lists for a partition.
 */
#include "raftd/kafka/topics/listed_replicas.h"

enum rank { RANK_LEADER, RANK_INSYNC, RANK_BEHIND, RANK_LEARNER };

static enum rank
rank_of(const struct streams *s, const struct replica *one)
{
	if (one->node == s->leader)
		return RANK_LEADER;
	if (!one->is_voter)
		return RANK_LEARNER;
	return one->is_insync ? RANK_INSYNC : RANK_BEHIND;
}

unsigned
replicas_count(const struct streams *s, unsigned factor)
{
	const unsigned copies = cluster_count_copies(s);

	return factor != 0 && factor < copies ? factor : copies;
}

void
replicas_choose(
    struct listed_replicas *list, const struct streams *s, unsigned factor)
{
	unsigned most;

	list->count = list->insync_count = 0;
	if (s == NULL)
		return;
	most = replicas_count(s, factor);
	for (enum rank rank = RANK_LEADER; rank < RANK_LEARNER; rank++)
		for (const struct replica *one = s->replica;
		     one < s->replica + s->replicas && list->count < most;
		     one++) {
			if (rank_of(s, one) != rank)
				continue;
			list->node[list->count++] = one->node;
			if (one->is_insync)
				list->insync[list->insync_count++] = one->node;
		}
}
