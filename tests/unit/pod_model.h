/*
 * pod_model.h - a model of Kubernetes and of Raft groups, for the operator.
 *
 * The model follows each step without the checks of a real leader, so the plan
 * alone must be safe.  Sets of pods are masks, as in view.h.
 */
#ifndef TESTS_UNIT_POD_MODEL_H
#define TESTS_UNIT_POD_MODEL_H

#include "raftd/operator/plan.h"

#define MODEL_GROUPS_MAX 5
#define MODEL_REMOVED_MAX 512
#define MODEL_BAD_IMAGE 0 /* its containers do not start */

struct model_note {
	uint64_t id;
	unsigned founders;
};

struct model_claim {
	bool exists, is_deleted;
	struct model_note note;
	uint64_t server; /* ID of the data on the volume; 0: empty */
};

struct model_pod {
	bool exists, is_scheduled, is_terminating, runs;
	bool is_started, is_ready; /* as reported by the kubelet */
	unsigned image, age;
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
	unsigned replicas, image, last_voters;
	bool is_paused, has_cluster_id;
	enum phase phase;

	/* Kubernetes */
	bool has_set, is_set_pending;
	unsigned set_replicas, set_image;
	struct model_claim claim[PODS_MAX];
	struct model_pod pod[PODS_MAX];
	unsigned down;	     /* the machine has failed */
	unsigned have_begun; /* these pods have had data */

	/* Raft */
	struct model_group group[MODEL_GROUPS_MAX];
	unsigned groups, cooldown, removed_count;
	uint64_t removed[MODEL_REMOVED_MAX];
};

/* Return a number below `limit`. */
unsigned model_random(struct model *, unsigned limit);
/* Let Kubernetes and the servers make some progress. */
void model_advance(struct model *);
void model_create_group(struct model *);
/* Remove a server from group 1, as `raftctl member rm` does. */
void model_remove_server(struct model *, int pod);

void model_observe(struct model *, struct view *, struct group_view *);
void model_act(struct model *, const struct step *);

/* Return the groups that have a majority of these pods, if not deleted. */
unsigned model_safe_groups(const struct model *, unsigned pods);
/* Return true if each group has a majority once all machines work. */
bool model_can_recover(const struct model *);

#endif
