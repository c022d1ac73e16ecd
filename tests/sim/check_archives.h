/*
 * check_archives.h - check that the archives of the simulated servers reproduce
 * earlier states.
 */
#ifndef TESTS_SIM_CHECK_ARCHIVES_H
#define TESTS_SIM_CHECK_ARCHIVES_H

#include "tests/sim/sim_server.h"

/*
 * Restore some earlier states from each disk and check them.  Called at the end
 * of a run.
 */
void archives_check(struct sim *);
/*
 * Check that a server of a stream group can read all entries from the first one
 * that it claims to have.
 */
void archives_check_log(struct server *);
/*
 * Do so for all servers with an intact disk, and try repairs on copies of one.
 * Called at the end of a run.
 */
void archives_check_logs(struct sim *);

#endif
