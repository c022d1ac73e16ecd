/*
 * user_connections.h - count the connections of each user.
 *
 * The caller chooses the names.  A new connection has no name yet, so the
 * limits of connections know users by their sockets: the account, or the IP
 * address.
 *
 * Threads: the event thread.
 */
#ifndef RAFTCTL_LIB_BASE_USER_CONNECTIONS_H
#define RAFTCTL_LIB_BASE_USER_CONNECTIONS_H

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
/* Begin or end to omit one connection from the counts above. */
void users_set_exempt(struct user *, bool is_exempt);
/* Return a variable in which the caller can add up a figure for this user. */
size_t *users_sum(struct user *);
const char *users_get_name(const struct user *);
uint32_t users_get_count(const struct user *);
/* Return the user's unique number, which is never 0. */
uint64_t users_get_number(const struct user *);

#endif
