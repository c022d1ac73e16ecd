/*
 * rules.h - store the access rules that a RaftCluster states.
 *
 * The stored text is spec.accessRules, followed by the rules that the operator,
 * the backups and the commands in the pods need.  A resource without this field
 * leaves the stored rules as they are.
 */
#ifndef RAFTD_OPERATOR_SECURITY_RULES_H
#define RAFTD_OPERATOR_SECURITY_RULES_H

#include "raftd/operator/cluster.h"

/*
 * Store the rules if they differ.  Return 1 if the cluster has the rules of the
 * resource, or if the resource states none.  Return 0 without a leader, -EPERM
 * if the cluster refuses the rules, and -EIO if a retry can succeed.
 */
int rules_update(const struct cluster *, struct errtext *);

#endif
