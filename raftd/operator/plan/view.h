/*
 * view.h - the facts from which the operator decides its next step.
 *
 * A view is one snapshot of a RaftCluster, its Kubernetes objects and its
 * members.  Pods are numbered from 0, and a set of pods is a mask with one bit
 * for each.  A claim or a member has the number of its pod.
 *
 * The ID of a pod's server is stored in the pod's claim.  A founder's claim may
 * begin a new cluster; a pod with any other empty volume only joins one.  Even
 * a new claim can get an old volume, so a founder is unchecked at first.
 */
#ifndef RAFTD_OPERATOR_PLAN_VIEW_H
#define RAFTD_OPERATOR_PLAN_VIEW_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/records/registry.h"

#define PODS_MAX 9
#define NO_POD (-1)
/* The IDs of pod n are n + 1, n + 11, n + 21 and so on. */
#define ID_STEP 10

enum phase {
	PHASE_CREATING,
	PHASE_RUNNING,
	PHASE_RECONFIGURING,
	PHASE_UPDATING,
	PHASE_DEGRADED,
	PHASE_STOPPED,
	PHASE_COUNT,
};

/* What the disruption budget does for the pods that are not ready. */
enum budget {
	BUDGET_PROTECTS, /* they may work, so a drain must wait */
	BUDGET_DOUBTS,	 /* the same, but no pass has found a leader lately */
	BUDGET_OPEN,	 /* the cluster is broken, so a drain may evict them */
};

/* What `raftctl recover plan` says about a group without a leader. */
enum loss {
	LOSS_UNKNOWN,  /* the group may elect a leader by itself */
	LOSS_MAJORITY, /* it needs a recovery */
	LOSS_ALL,      /* no member of group 1 has a replica */
};

/* A replica that the members of the cluster cannot replace. */
struct last_replica {
	unsigned group; /* its number; 0: the pod does not say what it has */
	char name[REGISTRY_NAME_MAX + 1];
};

/* A Raft group as its leader sees it.  Without a leader, the sets are empty. */
struct group_view {
	char name[REGISTRY_NAME_MAX + 1];
	int leader;	   /* NO_POD: none, or it is not a pod */
	bool is_changing;  /* a change of the members is not complete */
	bool has_stranger; /* a member is not a pod */
	/* the pods that each pod does not reach */
	unsigned unreached[PODS_MAX];
	/* The servers also place replicas themselves. */
	bool has_moves;	 /* they are carrying out a move, or will */
	unsigned wanted; /* they grow the group to this number of voters */
	unsigned voters, learners;
	unsigned in_sync; /* excludes quarantined members */
	uint64_t id[PODS_MAX];
	enum loss loss;
};

struct view {
	/* the resource */
	const char *name;
	unsigned replicas;
	bool is_paused;
	bool restores;	      /* spec.restoreFrom is set */
	bool votes_early;     /* learners need not catch up */
	bool has_cluster_id;  /* in the status */
	enum phase phase;     /* in the status */
	unsigned last_voters; /* in the status */

	/* the StatefulSet */
	bool has_set;
	unsigned set_replicas;
	bool is_set_pending; /* Kubernetes has not seen its last change yet */
	bool is_held_low;    /* its level-max is below FSM_LEVEL_FLOOR */

	/* the disruption budget */
	enum budget budget;
	bool is_doubt_old; /* it has been BUDGET_DOUBTS for a minute */

	/* the claims */
	unsigned claims, deleted_claims;
	unsigned blank_claims;	     /* have never had a volume */
	uint64_t id[PODS_MAX];	     /* 0: none */
	unsigned founders[PODS_MAX]; /* size of the new cluster, or 0 */
	unsigned own_founders;	     /* founders of this very resource */
	unsigned noted[PODS_MAX];    /* the pods in NOTE_SURVIVORS, or 0 */
	unsigned unchecked;	     /* founders whose volumes may have data */

	/* the claims again, read after the pods, and only to found a cluster */
	unsigned unlabelled_claims; /* these are in no other set */
	unsigned changing_claims;   /* are not as described above, or will go */
	unsigned empty_claims;	    /* their pods have found no data */
	unsigned forbidden_logs;    /* the operator may not read that report */

	/* the pods */
	unsigned pods, terminating, scheduled, started, ready;
	unsigned young;		/* created or deleted a short while ago */
	unsigned outdated;	/* not made from the current template */
	unsigned informed;	/* has the same ID and founders as its claim */
	unsigned other_image;	/* differs from the image of the template */
	unsigned misconfigured; /* the server has rejected its settings */
	/*
	 * A restart of the container or the kubelet clears `started` and
	 * `ready` for a moment, but does not change these sets.
	 */
	unsigned proven;       /* is ready, or has been */
	unsigned long_unready; /* has not been ready for minutes */
	unsigned failing;      /* the server does not start, or keeps exiting */

	/* the servers */
	unsigned serving;      /* a server responds, with any ID */
	unsigned responding;   /* it has the ID of its claim */
	unsigned below_floor;  /* it allows no level from FSM_LEVEL_FLOOR on */
	bool knows_leader;     /* a server names a leader of group 1 */
	bool is_other_cluster; /* the only leader has a wrong cluster ID */
	bool is_new_cluster;   /* the leader's cluster is not in the status */
	bool is_cooling;       /* the members have changed too recently */
	bool has_zones;	       /* a person has given zones to servers */
	unsigned removed;      /* the claim has the ID of a removed member */
	uint64_t unused_id[PODS_MAX];
	struct group_view *group; /* group[0] is group 1 */
	unsigned groups;	  /* 0: group 1 has no leader */

	/* a recovery, while group 1 has no leader */
	unsigned survivors;    /* have data, or may have some */
	bool is_majority_lost; /* even if all survivors run */

	/* and afterwards */
	unsigned former; /* the server has data of another cluster */
	unsigned needed; /* no member, but has or may have a last replica */
	struct last_replica last_replica[PODS_MAX];
};

static inline unsigned
pod_bit(int pod)
{
	return 1u << pod;
}

static inline unsigned
pods_count(unsigned pods)
{
	return (unsigned)__builtin_popcount(pods);
}

static inline unsigned
view_founders(const struct view *v)
{
	unsigned pods = 0;

	for (int i = 0; i < PODS_MAX; i++)
		pods |= v->founders[i] != 0 ? pod_bit(i) : 0;
	return pods;
}

/* Return the claims that are noted as survivors. */
static inline unsigned
view_noted(const struct view *v)
{
	unsigned pods = 0;

	for (int i = 0; i < PODS_MAX; i++)
		pods |= v->noted[i] != 0 ? pod_bit(i) : 0;
	return pods;
}

/* Return true if the next steps can lead to a new cluster. */
static inline bool
view_may_found(const struct view *v)
{
	return !v->has_cluster_id &&
	       (view_founders(v) != 0 || (v->claims == 0 && !v->has_set));
}

/* Return the number of servers with which the cluster is founded, or 0. */
static inline unsigned
view_founding_size(const struct view *v)
{
	unsigned size = 0;

	for (int i = 0; i < PODS_MAX; i++)
		if (v->founders[i] > size)
			size = v->founders[i];
	return size;
}

/*
 * Return the claims that may have the data of an earlier cluster.  A claim
 * without a volume can still get an old one.  It counts until a majority of the
 * founders has waited for it with empty volumes for minutes.
 */
static inline unsigned
view_doubtful_claims(const struct view *v)
{
	const unsigned founders = view_founders(v),
		       unknown = v->claims & (~founders | v->unchecked) &
				 ~v->empty_claims,
		       waiting =
			   founders & ~unknown & v->scheduled & v->long_unready;

	return pods_count(waiting) > view_founding_size(v) / 2
		   ? unknown & ~v->blank_claims
		   : unknown;
}

/* Return the claims whose data of an earlier cluster prevents a restore. */
static inline unsigned
view_old_claims(const struct view *v)
{
	unsigned old = view_doubtful_claims(v) & v->serving;

	if (!v->restores || v->has_cluster_id)
		return 0;
	/* The claims of members show this before any pod has started. */
	for (int i = 0; i < PODS_MAX && !v->has_set; i++)
		old |= v->id[i] != 0 && v->founders[i] == 0 ? pod_bit(i) : 0;
	return old & ~v->deleted_claims;
}

#endif
