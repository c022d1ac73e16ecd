/*
 * accept.h - decide which new connections to accept, and which client to drop
 * when connections run out.  accept.c describes the rules.
 */
#ifndef RAFTD_SERVER_CLIENTS_ACCEPT_H
#define RAFTD_SERVER_CLIENTS_ACCEPT_H

#include <stdint.h>

/* A client that has sent nothing for this time can be disconnected to make room
 * for another user. */
#define SERVICE_IDLE_NS 1000000000ull

struct conn;
struct service;

/* Return true if the server runs as this user, such as "uid:0". */
bool accept_is_own_account(const char *user);
/* Return the number of connections that count against their limit. */
uint32_t accept_count_places(const struct service *);
/* Return the table in which a new connection counts, or NULL to refuse it. */
struct user_counts *accept_find_place(
    struct service *, const char *user, bool is_unix);
/* Free the place of a connection that has turned out to be a gateway's. */
void accept_note_gateway(struct conn *);
/* Refuse a request of a connection that has must_leave set. */
void accept_refuse_request(struct conn *, uint64_t msgid);
/*
 * Close the connections in the list `leaving` that are idle now.  Return the
 * time of the next check.
 */
uint64_t accept_close_leaving(struct service *);

#endif
