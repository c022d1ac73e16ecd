/*
 * volumes.h - the disk space that the groups of a node share, and rule 11.
 */
#ifndef TESTS_SIM_ADMIN_VOLUMES_H
#define TESTS_SIM_ADMIN_VOLUMES_H

#include "tests/sim/admin/admin.h"

/* Put the disk of a process on the volume of its node. */
void volume_attach(struct admin *, unsigned node, struct simdisk *);
void volumes_check_turn(struct admin *, const struct server *);
/* Leave little space on the disks, and cause copies of replicas. */
void volumes_copy_to_tight(struct admin *);
/* Do the same, but cause the copies of a cleaning. */
void volumes_clean_on_tight(struct admin *);

#endif
