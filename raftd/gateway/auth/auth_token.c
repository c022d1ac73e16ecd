/*
 * auth_token.c - the tokens that clients get for their passwords.
 */
#include "raftd/gateway/auth/auth_token.h"

#include <assert.h>
#include <endian.h>
#include <search.h>
#include <stdlib.h>

#include "raftctl/lib/base/hmac.h"
#include "raftctl/lib/base/text/hex.h"
#include "raftctl/lib/users/password.h"

#define MAC_LEN HMAC_LEN

struct token_use {
	uint8_t mac[MAC_LEN]; /* first member, see compare_uses() */
	uint64_t used_s;
	TAILQ_ENTRY(token_use) link;
};

/* ---- signatures ---------------------------------------------------------- */

/* Compute the HMAC (RFC 2104).  `issued` is in big-endian order. */
static void
sign_token(const struct auth_table *t, const struct auth_row *user,
    uint64_t issued, uint8_t mac[MAC_LEN])
{
	const uint64_t numbers[] = {issued, htobe64(user->number)};
	uint8_t text[sizeof(numbers) + AUTH_NAME_MAX];

	assert(t->count > 0 && t->row[0].kind == AUTH_ENABLED);
	assert(user->name.len <= AUTH_NAME_MAX);
	memcpy(text, numbers, sizeof(numbers));
	memcpy(text + sizeof(numbers), user->name.p, user->name.len);
	hmac_sha256(t->row[0].key.p, t->row[0].key.len, text,
	    sizeof(numbers) + user->name.len, mac);
}

/* ---- recent uses --------------------------------------------------------- */

static int
compare_uses(const void *a, const void *b)
{
	return memcmp(a, b, MAC_LEN);
}

void
token_uses_init(struct token_uses *u)
{
	u->tree = NULL;
	u->count = 0;
	TAILQ_INIT(&u->by_time);
}

void
token_uses_release(struct token_uses *u)
{
	tdestroy(u->tree, free);
	token_uses_init(u);
}

static void
drop_old_uses(struct token_uses *u, uint64_t now_s)
{
	struct token_use *use;

	while (
	    (use = TAILQ_FIRST(&u->by_time)) != NULL &&
	    (u->count > TOKEN_USES_MAX || use->used_s + TOKEN_IDLE_S < now_s)) {
		TAILQ_REMOVE(&u->by_time, use, link);
		(void)tdelete(use, &u->tree, compare_uses);
		u->count--;
		free(use);
	}
}

static void
add_use(struct token_uses *u, const uint8_t mac[MAC_LEN], uint64_t now_s)
{
	struct token_use *use = malloc(sizeof(*use));

	if (use == NULL)
		return;
	memcpy(use->mac, mac, MAC_LEN);
	use->used_s = now_s;
	if (tsearch(use, &u->tree, compare_uses) == NULL) {
		free(use);
		return;
	}
	TAILQ_INSERT_TAIL(&u->by_time, use, link);
	u->count++;
}

/* Record the use of a token.  Return false if the token has expired. */
static bool
use_token(struct token_uses *u, const uint8_t mac[MAC_LEN], uint64_t issued_s,
    uint64_t now_s)
{
	struct token_use **found;

	if (now_s + TOKEN_IDLE_S < issued_s + TOKEN_LIFE_S)
		return true;
	drop_old_uses(u, now_s);
	found = tfind(mac, &u->tree, compare_uses);
	if (found != NULL) {
		(*found)->used_s = now_s;
		TAILQ_REMOVE(&u->by_time, *found, link);
		TAILQ_INSERT_TAIL(&u->by_time, *found, link);
		return true;
	}
	if (now_s >= issued_s + TOKEN_LIFE_S)
		return false;
	add_use(u, mac, now_s);
	return true;
}

/* ---- text ---------------------------------------------------------------- */

/* Write bytes in hex, followed by `end`.  Return the position after `end`. */
static char *
put_hex(char *out, const void *bytes, size_t len, char end)
{
	(void)hex_encode(bytes, len, out);
	out[2 * len] = end;
	return out + 2 * len + 1;
}

/*
 * Read up to `size` bytes in hex, followed by `end`, and advance *text.  Return
 * the number of bytes, or 0 after an error.
 */
static size_t
read_hex(const char **text, void *out, size_t size, char end)
{
	const char *p = *text;
	size_t len = strspn(p, HEX_DIGITS);

	if (len % 2 != 0 || len > 2 * size || p[len] != end)
		return 0;
	(void)hex_decode(p, len / 2, out);
	*text = p + len + 1;
	return len / 2;
}

void
token_create(const struct auth_table *t, const struct auth_row *user,
    uint64_t now_s, char out[TOKEN_SIZE])
{
	uint64_t issued = htobe64(now_s);
	uint8_t mac[MAC_LEN];
	char *at;

	sign_token(t, user, issued, mac);
	at = put_hex(out, user->name.p, user->name.len, '.');
	at = put_hex(at, &issued, sizeof(issued), '.');
	(void)put_hex(at, mac, sizeof(mac), '\0');
}

const struct auth_row *
token_check(const struct auth_table *t, const char *token,
    struct token_uses *uses, uint64_t now_s)
{
	uint8_t name[AUTH_NAME_MAX], given[MAC_LEN], mac[MAC_LEN];
	size_t len = read_hex(&token, name, sizeof(name), '.');
	const struct auth_row *user = auth_user(t, mp_span(name, len));
	uint64_t issued;

	if (!t->is_enabled || user == NULL ||
	    read_hex(&token, &issued, sizeof(issued), '.') != sizeof(issued) ||
	    read_hex(&token, given, sizeof(given), '\0') != sizeof(given))
		return NULL;
	sign_token(t, user, issued, mac);
	if (!secrets_are_equal(mp_span(mac, MAC_LEN), mp_span(given, MAC_LEN)))
		return NULL;
	return uses == NULL || use_token(uses, mac, be64toh(issued), now_s)
		   ? user
		   : NULL;
}
