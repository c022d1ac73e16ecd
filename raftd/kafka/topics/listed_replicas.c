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

void
replicas_choose(
    struct listed_replicas *list, const struct streams *s, unsigned factor)
{
	bool is_chosen[REGISTRY_MEMBERS_MAX] = {false};
	unsigned left;

	list->count = list->insync_count = 0;
	if (s == NULL)
		return;
	left = cluster_count_copies(s);
	if (factor != 0 && factor < left)
		left = factor;
	for (enum rank rank = RANK_LEADER; rank < RANK_LEARNER; rank++)
		for (unsigned i = 0; i < s->replicas && left > 0; i++)
			if (rank_of(s, &s->replica[i]) == rank) {
				is_chosen[i] = true;
				left--;
			}
	for (unsigned i = 0; i < s->replicas; i++) {
		if (!is_chosen[i])
			continue;
		list->node[list->count++] = s->replica[i].node;
		if (s->replica[i].is_insync)
			list->insync[list->insync_count++] = s->replica[i].node;
	}
}
