/*
 * harm.h - the faults of the profile "admin".
 *
 * Any file of any node can be damaged or lost, as long as another replica is
 * intact.  Only deleted records are damaged on the last intact node, or on all
 * nodes together.
 */
#ifndef TESTS_SIM_ADMIN_HARM_H
#define TESTS_SIM_ADMIN_HARM_H

#include "tests/sim/admin/admin.h"

void harm_start(struct admin *);
/* Sometimes harm a node during the next move, which faults rarely hit. */
void harm_next_move(struct admin *);
/* Cause no more faults. */
void harm_pause(struct admin *);
/* Cause no more faults, and end the temporary ones. */
void harm_calm_down(struct admin *);
/*
 * Return true if each durable group has an intact replica outside these nodes.
 * That replica must have every acknowledged write, and must not be moving.
 */
bool harm_is_allowed(const struct admin *, uint32_t nodes);
/*
 * Return true if the data does not depend on the replicas of these nodes.
 * Without hidden damage, trust the verdict "healthy", even if a voter lags.
 */
bool harm_can_leave(struct admin *, uint32_t nodes);
bool harm_can_leave_group(struct admin *, uint32_t group, uint32_t nodes);
/* Return true if files may be damaged: rebuild-after can move any replica. */
bool harm_may_damage(const struct admin *);
/* Damage or delete a random file of a node. */
void harm_file(struct admin *, unsigned node, struct prng *);
/* Damage the oldest record.  Return false if it is not in the archive. */
bool harm_oldest_record(struct admin *, unsigned node);

#endif
