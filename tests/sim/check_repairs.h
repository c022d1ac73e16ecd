/*
 * check_repairs.h - check that `raftwal repair` hides no record: each entry of
 * a stream group that was readable before the repair is readable after it.
 */
#ifndef TESTS_SIM_CHECK_REPAIRS_H
#define TESTS_SIM_CHECK_REPAIRS_H

#include "tests/sim/sim_server.h"

/* The entries that a server could read from a directory. */
struct readable {
	bool *has; /* by index; NULL if it is not a stream group */
	uint64_t count;
};

/* List them before a repair. */
void readable_list(struct disk *, struct readable *);
/* Return an entry that is no longer readable, or 0.  Release the list. */
uint64_t readable_find_lost(struct disk *, struct readable *before);

/*
 * Damage copies of an intact disk, and repair them from peers with shorter
 * logs.  The server and the run do not change.
 */
void repairs_check_copies(struct server *);

#endif
