/*
 * add_up_users.h - add up the connections and the gateways' reports by user.
 */
#ifndef RAFTD_SERVER_CLIENTS_CONNECTIONS_ADD_UP_USERS_H
#define RAFTD_SERVER_CLIENTS_CONNECTIONS_ADD_UP_USERS_H

#include "raftd/server/clients/connections/connection.h"

/*
 * Fill an empty table with the current figures of all users.  Return false if
 * out of memory.  The caller releases the table in both cases.
 */
bool users_add_up(struct service *, struct user_totals *sums);
/* Remember the users that are heavy now, for a person who looks later. */
void users_note_peaks(struct service *);

#endif
