/*
 * pod_model.h - a model of Kubernetes and of Raft groups, for the operator.
 *
 * The model follows each step without the checks of a real leader, so the plan
 * alone must be safe.  Sets of pods are masks, as in view.h.
 */
#ifndef TESTS_UNIT_POD_MODEL_H
#define TESTS_UNIT_POD_MODEL_H

#include "raftd/operator/plan/plan.h"

#define MODEL_GROUPS_MAX 5
#define MODEL_REMOVED_MAX 512
#define MODEL_OLD_SERVER 1000 /* belongs to no group of the model */

#define FOR_PODS(i, pods)                       \
	for (int(i) = 0; (i) < PODS_MAX; (i)++) \
		if ((pods)&pod_bit(i))

/* An image represents the whole template of a pod. */
enum {
	MODEL_CRASHES,	     /* its server exits at once */
	MODEL_HANGS,	     /* its container runs, but has no server */
	MODEL_ISOLATED,	     /* its server finds no other server */
	MODEL_UNSCHEDULABLE, /* its pod stays pending */
	MODEL_GOOD,	     /* the first of the good images */
};

struct model_note {
	uint64_t id;
	unsigned founders;
};

struct model_claim {
	bool exists, is_deleted, is_bound, has_bad_class;
	bool is_unlabelled, is_unchecked;
	struct model_note note;
	unsigned founder_uid;
	uint64_t server; /* ID of the data on the volume; 0: empty */
};

/* The status of a pod, as its kubelet has reported it. */
struct model_report {
	bool is_running, is_started, is_ready, was_ready;
	bool had_long_run; /* before its last exit */
};

struct model_pod {
	bool exists, is_scheduled, is_terminating;
	bool has_container, runs; /* the container runs; and so does raftd */
	unsigned uid, version, image;
	/* turns since its creation, its container's start, and its readiness */
	unsigned age, run_age, unready_age;
	unsigned kubelet_pause; /* turns until the next report */
	struct model_report report;
	struct model_note note;
};

struct model_group {
	unsigned voters, learners;
	unsigned old_voters; /* 0: the configuration is not joint */
	unsigned holders;    /* have the log, and may vote */
	unsigned in_sync;    /* as reported by the leader */
	int leader;
	uint64_t id[PODS_MAX];
};

struct model {
	uint64_t random;
	const char *violation; /* the first broken rule, or NULL */

	/* the resource */
	unsigned uid, replicas, image, last_voters;
	bool is_paused, has_cluster_id, has_bad_class;
	enum phase phase;

	/* Kubernetes */
	bool has_set, is_set_pending;
	unsigned set_replicas, set_image;
	struct model_claim claim[PODS_MAX];
	struct model_pod pod[PODS_MAX];
	unsigned down;	      /* the machine has failed */
	unsigned full;	      /* the disk is full: the pod works, unready */
	unsigned have_begun;  /* these pods have had data */
	unsigned worn_images; /* have worked, but run out of memory now */
	unsigned reserved;    /* the next claim gets an old server's volume */
	unsigned last_pod_uid, founder_uid;

	/* the disruption budget */
	enum budget budget;
	unsigned budget_age;
	unsigned counted; /* ready pods, according to its status */

	/* Raft */
	struct model_group group[MODEL_GROUPS_MAX];
	unsigned groups, cooldown, removed_count;
	unsigned leader_age; /* turns for which group 1 has had a leader */
	bool has_had_leader;
	uint64_t removed[MODEL_REMOVED_MAX];
};

/* Return a number below `limit`. */
unsigned model_random(struct model *, unsigned limit);

/* Most things happen soon, but in any order. */
static inline bool
model_happens(struct model *m)
{
	return model_random(m, 3) != 0;
}

static inline void
model_require(struct model *m, bool holds, const char *violation)
{
	if (!holds && m->violation == NULL)
		m->violation = violation;
}

/* Let Kubernetes and the servers make some progress. */
void model_advance(struct model *);
void model_create_group(struct model *);
/* Remove a server from group 1, as `raftctl member rm` does. */
void model_remove_server(struct model *, int pod);
void model_kill_container(struct model *, int pod);
void model_restart_kubelet(struct model *, int pod);
/* Request an eviction, and return true if the budget allows it. */
bool model_evict(struct model *, int pod);
/* Delete the resource, and create it again with the same spec. */
void model_recreate(struct model *, bool keeps_claims);
bool model_is_good(const struct model *, unsigned image);

/* Fill in a view.  The queries of the pods in `missed` time out. */
void model_observe(
    struct model *, unsigned missed, struct view *, struct group_view *);
/* Take a step.  `seen` is the step's pod at the time of the view. */
void model_act(
    struct model *, const struct step *, const struct model_pod *seen);

/* Return the pods whose servers run, and reach the others. */
unsigned model_running_pods(const struct model *);
/* Return these, and the pods that have worked and only need a restart. */
unsigned model_able_pods(const struct model *);
/* Return the groups that have a majority of these pods, if not deleted. */
unsigned model_safe_groups(const struct model *, unsigned pods);
/* Return true if each group has a majority once all machines work. */
bool model_can_recover(const struct model *);

#endif
