/*
 * revisions.h - a stranger who tries to move the revision, and the check of the
 * revision at which a restored or recovered cluster starts.
 */
#ifndef TESTS_SIM_ADMIN_REVISIONS_H
#define TESTS_SIM_ADMIN_REVISIONS_H

#include "tests/sim/admin/admin.h"

void revisions_start(struct admin *);
void revisions_note_turn(struct admin *, const struct server *);
/* Note that the programs, which began at begun_ns, have made a new cluster. */
void revisions_note_renewal(struct admin *, uint64_t begun_ns);

#endif
