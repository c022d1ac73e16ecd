/*
 * cluster.h - everything that one pass knows about a RaftCluster.
 *
 * Each pass runs in its own process and its own temporary directory, so its
 * documents are freed only when that process exits.
 */
#ifndef RAFTD_OPERATOR_CLUSTER_H
#define RAFTD_OPERATOR_CLUSTER_H

#include "raftd/operator/api/document.h"
#include "raftd/operator/api/kube.h"
#include "raftd/operator/plan/view.h"

#define LABEL_CLUSTER "raftkit.io/cluster"
/* On claims and pods: "ID", or "ID FOUNDERS UID" for a founder. */
#define NOTE_SERVER "raftkit.io/server"
/*
 * The second line of NOTE_SERVER on a volume that may have outlived a majority.
 * It ends with the numbers of all such pods, which the script "pod" reads.
 */
#define NOTE_SURVIVORS "\nsurvivors"
/* On the claim of a founder: its volume is not yet known to be empty. */
#define NOTE_UNCHECKED "raftkit.io/unchecked"
/* On objects and pods: a hash of what the operator has applied. */
#define NOTE_HASH "raftkit.io/hash"
/* On the budget: the time since which no pass has found a leader. */
#define NOTE_NO_LEADER "raftkit.io/no-leader-since"
/* On the budget: the operator has let drains evict the unready pods. */
#define NOTE_OPENED "raftkit.io/opened"

#define PEER_PORT 7001
#define CLIENT_PORT 7002
#define ADDRESS_MAX REGISTRY_ADDRESS_MAX

struct cluster {
	json_t *resource;
	const char *name, *space, *uid;
	json_t *templates; /* content of objects.json */

	/* NULL: missing */
	json_t *set, *budget, *cron_job, *pod[PODS_MAX], *claim[PODS_MAX];
	json_t *jobs;		     /* of the CronJob; NULL: unknown */
	struct errtext jobs_failure; /* why the jobs are unknown, or "" */
	json_t *status[PODS_MAX];    /* of each server */
	json_t *leader;		     /* status of the leader of group 1 */
	json_t *members;	     /* of group 1 */
	json_t *groups;		     /* output of `group ls` */
	/* hash of the authority and the lifetime; NULL: issue no certificate */
	json_t *issuer;
	char endpoints[PODS_MAX * (ADDRESS_MAX + 1)]; /* the leader is first */

	/* time that a slow link adds to a request on a new connection */
	unsigned link_ms;
	struct errtext silence; /* why the members are unknown, or "" */

	struct view view;
	/* the first failure that does not prevent steps, or "" */
	struct errtext problem;
	/* a change of the volumes that Kubernetes has yet to complete, or "" */
	struct errtext pending;
};

struct condition {
	const char *status; /* True, False or Unknown */
	const char *reason;
	struct errtext message;
};

/* Return the target for an object in the namespace of the cluster. */
struct kube_target cluster_target(
    const struct cluster *, enum kube_kind, const char *name);
/* Return false if the address is too long. */
bool cluster_address(
    const struct cluster *, int pod, int port, char address[ADDRESS_MAX]);
/* Return the pod that a pod name or a host name refers to, or NO_POD. */
int cluster_pod_of(const struct cluster *, const char *name);
/* Return a new list of owner references, which names the resource. */
json_t *cluster_owners(const struct cluster *);
bool cluster_owns(const struct cluster *, const json_t *object);
bool cluster_has_label(const struct cluster *, const json_t *object);
/* Return true if an object has the label of the cluster, and no owner. */
bool cluster_can_adopt(const struct cluster *, const json_t *object);
/* Return a duration of the resource in milliseconds, or 0. */
uint64_t cluster_duration_ms(const struct cluster *, const char *path);
void cluster_note_problem(struct cluster *, const struct errtext *);

#endif
