/*
 * readers.h - let retention overtake `raftctl tail`, and check rule 15.
 */
#ifndef TESTS_SIM_ADMIN_READERS_H
#define TESTS_SIM_ADMIN_READERS_H

#include "tests/sim/admin/admin.h"

/*
 * Read a new topic with a named reader or a cursor, while a client appends,
 * and while old records expire or are trimmed.  Then delete the topic.
 */
void readers_overtake(struct admin *);

#endif
