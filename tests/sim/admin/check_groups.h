/*
 * check_groups.h - check the histories of the groups, and their members.
 */
#ifndef TESTS_SIM_ADMIN_CHECK_GROUPS_H
#define TESTS_SIM_ADMIN_CHECK_GROUPS_H

#include "tests/sim/admin/admin.h"

struct histories *histories_new(void); /* for free() */
/* Compare a replica with all others after its turn: the rules 7 and 8. */
void histories_check(struct admin *, const struct server *);
/* Check rule 16 after a turn. */
void groups_check_stray(struct admin *, const struct server *);

/* Check rule 9 after a successful `wait healthy` that began at this time. */
void groups_check_wanted(struct admin *, uint64_t begun_ns);
/* Return what keeps rule 10 from being true now, or NULL. */
const char *groups_find_unfinished(struct admin *);
/* Check the result of the last wish, and note that all changes have ended. */
void groups_settle(struct admin *);

#endif
