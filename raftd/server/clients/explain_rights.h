/*
 * explain_rights.h - answer the methods access.rights and access.check.
 *
 * Both ask the code that decides requests, with the rules that this process
 * enforces.  The answers are therefore for its group.
 *
 * Format: raftrpc(5).
 */
#ifndef RAFTD_SERVER_CLIENTS_EXPLAIN_RIGHTS_H
#define RAFTD_SERVER_CLIENTS_EXPLAIN_RIGHTS_H

#include "raftd/server/clients/connections/connection.h"

void explain_own_rights(struct conn *, const struct frame *);
void explain_decision(struct conn *, const struct frame *);

#endif
