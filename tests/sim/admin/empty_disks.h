/*
 * empty_disks.h - servers that start with an empty disk at a bad moment.
 *
 * Both steps need a cluster without faults, whose replicas are all intact.
 */
#ifndef TESTS_SIM_ADMIN_EMPTY_DISKS_H
#define TESTS_SIM_ADMIN_EMPTY_DISKS_H

#include "tests/sim/admin/admin.h"

/*
 * Let a server lose its disk, and start it while only servers run that have
 * never met it and lack the last writes.
 */
void empty_disks_lose_unmet(struct admin *);
/* Start a majority of the servers once before their volumes are mounted. */
void empty_disks_mount_late(struct admin *);

#endif
