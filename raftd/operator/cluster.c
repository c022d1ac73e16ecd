/*
 * cluster.c - the names and the owner of the objects of a RaftCluster.
 */
#include "raftd/operator/cluster.h"

#include <string.h>

#include "raftctl/lib/base/text/units.h"

struct kube_target
cluster_target(const struct cluster *c, enum kube_kind kind, const char *name)
{
	return (struct kube_target){kind, c->space, name};
}

bool
cluster_address(
    const struct cluster *c, int pod, int port, char address[ADDRESS_MAX])
{
	return snprintf(address, ADDRESS_MAX, "%s-%d.%s.%s.svc:%d", c->name,
		   pod, c->name, c->space, port) < ADDRESS_MAX;
}

int
cluster_pod_of(const struct cluster *c, const char *name)
{
	const size_t len = strlen(c->name);
	const char *rest;

	if (strncmp(name, c->name, len) != 0)
		return NO_POD;
	rest = name + len;
	return rest[0] == '-' && rest[1] >= '0' && rest[1] < '0' + PODS_MAX &&
		       (rest[2] == '\0' || rest[2] == '.')
		   ? rest[1] - '0'
		   : NO_POD;
}

json_t *
cluster_owners(const struct cluster *c)
{
	return json_pack("[{s:s, s:s, s:s, s:s, s:b, s:b}]", "apiVersion",
	    "raftkit.io/v1", "kind", "RaftCluster", "name", c->name, "uid",
	    c->uid, "controller", true, "blockOwnerDeletion", true);
}

bool
cluster_owns(const struct cluster *c, const json_t *object)
{
	return doc_find(doc_get(object, "metadata.ownerReferences"), "uid",
		   c->uid) != NULL;
}

bool
cluster_has_label(const struct cluster *c, const json_t *object)
{
	const char *label = json_string_value(
	    json_object_get(doc_get(object, "metadata.labels"), LABEL_CLUSTER));

	return label != NULL && strcmp(label, c->name) == 0;
}

/* Backup tools and `kubectl delete --cascade=orphan` remove the owner. */
bool
cluster_can_adopt(const struct cluster *c, const json_t *object)
{
	return cluster_has_label(c, object) &&
	       json_array_size(doc_get(object, "metadata.ownerReferences")) ==
		   0;
}

uint64_t
cluster_duration_ms(const struct cluster *c, const char *path)
{
	uint64_t ms;

	return units_duration_ms(doc_text(c->resource, path), &ms) == 0 ? ms
									: 0;
}

void
cluster_note_problem(struct cluster *c, const struct errtext *et)
{
	if (c->problem.text[0] == '\0')
		c->problem = *et;
}
