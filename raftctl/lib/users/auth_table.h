/*
 * auth_table.h - the users of both gateways, and the roles of etcd clients.
 *
 * The table is the value of one key, REGISTRY_AUTH.  Therefore each change is
 * atomic, and snapshots and backups contain the table.  The format is a
 * MessagePack array of rows [kind, name, key, end, number], sorted by the first
 * four fields:
 *
 *	kind		name	key		end	number
 *	ENABLED			token secret
 *	USER		user	password hash	secrets	random number
 *	ROLE		role
 *	MEMBER		user	role
 *	PERMISSION	role	key		end	enum auth_right
 *
 * A user without a password has an empty hash.  The user's random number
 * changes with the password, and is part of the signature of each token.  The
 * secrets are for SCRAM, see password.h, and can be empty.  Every release
 * replaces the whole row with a new password, so they are never outdated.
 *
 * Ownership: the spans in a table's rows point into the table.
 */
#ifndef RAFTCTL_LIB_USERS_AUTH_TABLE_H
#define RAFTCTL_LIB_USERS_AUTH_TABLE_H

#include "raftctl/lib/wire/mp.h"

/*
 * The limit is low because each gateway reads the table once per second.  It
 * does not count the secrets, because releases without them had the same limit.
 */
#define AUTH_TABLE_LEN_MAX (512u * 1024)
#define AUTH_NAME_MAX 255 /* longest name of a user or role */
/* A client that has logged in has this prefix in raftd.access(5). */
#define AUTH_LOGIN "login:"
#define AUTH_LOGIN_NAME_MAX 64 /* a user with a longer name has no such login */
#define AUTH_ROOT "root" /* name of a user, and of the role with all rights */

/* The methods with which an administrator reads and writes the table. */
#define USERS_GET "users.get"
#define USERS_PUT "users.put"

enum auth_kind {
	AUTH_ENABLED,
	AUTH_USER,
	AUTH_ROLE,
	AUTH_MEMBER,
	AUTH_PERMISSION,
	AUTH_KINDS
};

enum auth_right { AUTH_READ = 1, AUTH_WRITE = 2, AUTH_READ_WRITE = 3 };

/* A row, or a pattern.  In a pattern, a span with p == NULL matches all. */
struct auth_row {
	enum auth_kind kind;
	struct mp_span name, key, end;
	uint64_t number;
};

/* A table that is set to zero is empty. */
struct auth_table {
	uint8_t *data;
	struct auth_row *row;
	size_t count;
	bool is_enabled;
};

#define AUTH_PATTERNS_MAX 3

/* Remove the rows that match a pattern, and then add a row. */
struct auth_change {
	struct auth_row remove[AUTH_PATTERNS_MAX];
	unsigned remove_count;
	struct auth_row add;
	bool has_add;
};

/*
 * Read a table.  Return 0 or -ENOMEM.  A malformed value results in a table
 * that is enabled and has no users, so that all clients are refused.
 */
int auth_table_read(struct auth_table *, struct mp_span value);
void auth_table_release(struct auth_table *);
/*
 * Read the result of a `get` of the table with the option `state`: the revision
 * of the store, and the revision and value of the table.  Without a table, they
 * are 0 and empty.  Return false if the result is invalid.
 */
bool auth_read_result(struct mp_span result, uint64_t *store_rev,
    uint64_t *table_rev, struct mp_span *value);
/* Append the value that the table has after a change. */
void auth_table_write(
    const struct auth_table *, const struct auth_change *, struct mp_buf *);

/* The length of the value, and the part of it that the secrets take. */
struct auth_size {
	size_t len, secrets_len;
};

/* Return the size after a change.  Out of memory, `len` is SIZE_MAX. */
struct auth_size auth_table_measure(
    const struct auth_table *, const struct auth_change *);
/* Return true if the size respects AUTH_TABLE_LEN_MAX and raftd's value-max. */
bool auth_size_fits(struct auth_size, size_t value_len_max);
/*
 * Return true if a change that sets a password can store its secrets.  Once the
 * value exceeds AUTH_TABLE_LEN_MAX, additional secrets must leave room for the
 * rest of the table to reach that limit.
 */
bool auth_has_room_for_secrets(const struct auth_table *,
    const struct auth_change *, size_t value_len_max);

/*
 * Return the first or next row that matches a pattern, or NULL.  Only the last
 * fields of the pattern may be NULL.
 */
const struct auth_row *auth_first(const struct auth_table *, struct auth_row);
const struct auth_row *auth_next(
    const struct auth_table *, struct auth_row, const struct auth_row *last);

/* Return true if a rule of raftd.access(5) can name this user. */
bool auth_is_login_name(struct mp_span);
/* Return the row of a user, or NULL. */
const struct auth_row *auth_user(const struct auth_table *, struct mp_span);
bool auth_has_role(
    const struct auth_table *, struct mp_span user, struct mp_span role);
bool auth_is_root(const struct auth_table *, struct mp_span user);

/*
 * Return true if the user has `rights` for all keys in [key, end).  As in etcd,
 * an empty `end` means one key, and "\0" means no upper bound.  Several
 * permissions can cover the range together.
 */
bool auth_permits(const struct auth_table *, struct mp_span user,
    unsigned rights, struct mp_span key, struct mp_span end);

/* A walk through the permissions of a user that include a right. */
struct auth_grants {
	const struct auth_table *table;
	struct mp_span user;
	unsigned right;
	const struct auth_row *member, *permission; /* NULL at the start */
};

/* Return the next permission, or NULL after the last.  Skip empty ranges. */
const struct auth_row *auth_next_grant(struct auth_grants *);
/* Return a permission that gives the user a right for a key, or NULL. */
const struct auth_row *auth_find_grant(const struct auth_table *,
    struct mp_span user, unsigned right, struct mp_span key);

/* Return true if the user has all rights in `now` that it had `before`. */
bool auth_keeps_rights(const struct auth_table *before,
    const struct auth_table *now, struct mp_span user);

#endif
