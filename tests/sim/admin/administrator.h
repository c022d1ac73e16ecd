/*
 * administrator.h - the daily work, and what to do if the cluster is not
 * healthy.
 */
#ifndef TESTS_SIM_ADMIN_ADMINISTRATOR_H
#define TESTS_SIM_ADMIN_ADMINISTRATOR_H

#include "tests/sim/admin/admin.h"

/* Run the task.  It sets admin.is_done when it has made the last check. */
void administrator_run(struct task *, void *admin);

/* Do what the manual says until the cluster is healthy and at rest. */
void administrator_make_healthy(struct admin *);
/* Pause the faults, and do the same until all replicas are found intact. */
void administrator_verify(struct admin *);
void administrator_replace_server(struct admin *);
bool administrator_may_add_server(const struct admin *);
/* Sometimes add a server to a small cluster, so that replicas can move. */
void administrator_add_spare(struct admin *);

#endif
