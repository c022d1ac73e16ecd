/*
 * user_connections.h - count the connections of each user.
 *
 * A new connection has no name yet, so the limit of connections knows users by
 * their sockets: the user ID of a Unix socket, or the IP address.
 *
 * Threads: the event thread.
 */
#ifndef RAFTD_SERVER_CLIENTS_USER_CONNECTIONS_H
#define RAFTD_SERVER_CLIENTS_USER_CONNECTIONS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define USERS_NAME_MAX 160 /* size of a name, including the NUL */

struct user;
struct users;

struct users *users_new(void); /* return NULL if out of memory */
/*
 * Free the struct.  The caller must first remove all users.  The argument can
 * be NULL.
 */
void users_free(struct users *);

/*
 * Set `name` to "uid:NUMBER" for a Unix socket, or to the client's IP address
 * for a TCP socket.  If the user is unknown, set it to "".
 */
void users_name_of_socket(int fd, char name[USERS_NAME_MAX]);

uint32_t users_count(const struct users *, const char *name);
/*
 * Return the user with the most connections.  Return NULL unless that user's
 * connection count exceeds the argument `than`.
 */
const struct user *users_largest(const struct users *, uint32_t than);
/*
 * Count a new connection of this user.  When the connection is closed, call
 * users_remove().  Return NULL if out of memory.
 */
struct user *users_add(struct users *, const char *name);
void users_remove(struct users *, struct user *); /* the user can be NULL */
const char *users_get_name(
    const struct user *); /* see users_name_of_socket() */
/* Return the user's unique number, which is never 0. */
uint64_t users_get_number(const struct user *);

#endif
