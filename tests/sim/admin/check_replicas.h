/*
 * check_replicas.h - find out from its disk whether a replica is complete.
 *
 * A complete replica can restart without help, has only valid snapshots, and
 * has the value of each item in its files.  A replica of the stream group also
 * has a base: see raftkit-streams(7).
 */
#ifndef TESTS_SIM_ADMIN_CHECK_REPLICAS_H
#define TESTS_SIM_ADMIN_CHECK_REPLICAS_H

#include "tests/sim/admin/admin.h"

/* EXCUSE: "notices a silent member only after some election timeouts" */
#define SILENCE_NS (20 * SIM_S)

/*
 * Return true if a disk of this server's group has all items that were
 * acknowledged before this time.  Otherwise, describe what it lacks.
 */
bool replica_is_complete(struct admin *, uint32_t group, const struct server *,
    struct simdisk *, uint64_t before_ns, struct errtext *);
/*
 * Check the voters after a successful `wait healthy` that began at this time.
 * Return true if all of them are now known to be complete.
 */
bool replicas_check_verdict(struct admin *, uint64_t begun_ns);
/* Fail if a voter had long been down when such a `wait healthy` began. */
void replicas_check_running(struct admin *, uint64_t begun_ns);
/* Return true unless a replica keeps much more log than its records need. */
bool replicas_free_space(const struct admin *);

#endif
