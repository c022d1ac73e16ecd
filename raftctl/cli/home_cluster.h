/*
 * home_cluster.h - keep a command and its children in one cluster.
 *
 * A child inherits the ID together with the list of endpoints, and ignores it
 * for any other list.  The setting cluster-id would not do: it applies to all
 * endpoints, and refuses a cluster after its recovery.
 */
#ifndef RAFTCTL_HOME_CLUSTER_H
#define RAFTCTL_HOME_CLUSTER_H

#include "raftctl/lib/client/client.h"

/* Return the home of this process, for client_config.home. */
struct client_home *home_get(void);
/* Set the command's endpoints, which may be NULL, and inherit their cluster. */
void home_select(const char *endpoints);
/* Learn the cluster in any group.  Call this before a parent connects. */
void home_require(void);
/* Do the same, and let the children follow if the cluster is replaced. */
void home_require_movable(void);
/* Let the lines of a shell share a cluster.  Return 0 or -errno. */
int home_open_shell(void);
/* Inherit the cluster of the earlier lines.  Call this before each line. */
void home_begin_line(void);

#endif
