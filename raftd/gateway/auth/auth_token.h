/*
 * auth_token.h - the tokens that clients get for their passwords.
 *
 * A token is NAME.TIME.SIGNATURE, all in hex.  The signature is an HMAC-SHA256
 * with the secret in the table.  It also covers the user's random number.
 * Therefore every server can check a token, and a new password ends it.
 *
 * A token is valid for TOKEN_LIFE_S.  After that, it remains valid on each
 * server on which it is used at least every TOKEN_IDLE_S.  Several client
 * libraries depend on this extension, because they authenticate only once.
 *
 * Times are seconds of the wall clock.
 */
#ifndef RAFTD_GATEWAY_AUTH_AUTH_TOKEN_H
#define RAFTD_GATEWAY_AUTH_AUTH_TOKEN_H

#include <sys/queue.h>

#include "raftctl/lib/users/auth_table.h"

#define TOKEN_LIFE_S 3600
#define TOKEN_IDLE_S 600
#define TOKEN_SECRET_LEN 32
#define TOKEN_SIZE (2 * AUTH_NAME_MAX + 84) /* includes the NUL */
#define TOKEN_USES_MAX 65536 /* above this, the least recent use is dropped */

/* The last use of each token that has expired or will expire soon. */
struct token_uses {
	void *tree;
	TAILQ_HEAD(, token_use) by_time;
	size_t count;
};

void token_uses_init(struct token_uses *);
void token_uses_release(struct token_uses *);

/* Create a token.  The table must contain the row AUTH_ENABLED. */
void token_create(const struct auth_table *, const struct auth_row *user,
    uint64_t now_s, char out[TOKEN_SIZE]);
/*
 * Return the user of a token, or NULL if the token is invalid or has expired.
 * If `uses` is NULL, ignore the age of the token.
 */
const struct auth_row *token_check(const struct auth_table *, const char *token,
    struct token_uses *uses, uint64_t now_s);

#endif
