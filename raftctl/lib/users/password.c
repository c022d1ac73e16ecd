/*
 * password.c - compute what the table of users stores of a password.
 */
#include "raftctl/lib/users/password.h"

#include <assert.h>
#include <crypt.h>
#include <endian.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#define SEED_AT 4
#define SEED_LEN 16
#define HEAD_LEN (SEED_AT + SEED_LEN) /* what all users have in common */
#define CRYPT_SALT_LEN (PASSWORD_RANDOM_LEN - SEED_LEN)

static_assert(PASSWORD_HASH_SIZE == CRYPT_OUTPUT_SIZE, "size of a hash");

static const struct {
	const EVP_MD *(*digest)(void);
	size_t len, keys_at;
} hashes[] = {
    [SCRAM_SHA_256] = {EVP_sha256, 32, HEAD_LEN},
    [SCRAM_SHA_512] = {EVP_sha512, 64, HEAD_LEN + 2 * 32},
};

static_assert(SCRAM_SECRETS_LEN == HEAD_LEN + 2 * 32 + 2 * 64, "format");

bool
secrets_are_equal(struct mp_span a, struct mp_span b)
{
	return a.len == b.len &&
	       (a.len == 0 || CRYPTO_memcmp(a.p, b.p, a.len) == 0);
}

/* ---- SCRAM --------------------------------------------------------------- */

static bool
sign(enum scram_hash h, const uint8_t *key, struct mp_span text, uint8_t *out)
{
	return HMAC(hashes[h].digest(), key, (int)hashes[h].len, text.p,
		   text.len, out, NULL) != NULL;
}

static bool
hash_key(enum scram_hash h, const uint8_t *key, uint8_t *out)
{
	return EVP_Digest(key, hashes[h].len, out, NULL, hashes[h].digest(),
		   NULL) == 1;
}

size_t
scram_key_len(enum scram_hash h)
{
	return hashes[h].len;
}

/* Write StoredKey and ServerKey (RFC 5802, 3). */
static bool
derive_keys(enum scram_hash h, const uint8_t *salted, uint8_t *keys)
{
	uint8_t client[SCRAM_KEY_MAX];
	const bool is_done =
	    sign(h, salted, mp_span("Client Key", 10), client) &&
	    hash_key(h, client, keys) &&
	    sign(h, salted, mp_span("Server Key", 10), keys + hashes[h].len);

	explicit_bzero(client, sizeof(client));
	return is_done;
}

/* Like Kafka, do not normalize the password. */
size_t
scram_derive_keys(enum scram_hash h, struct mp_span password,
    const struct scram_salt *salt, uint8_t *keys)
{
	const size_t len = hashes[h].len;
	uint8_t salted[SCRAM_KEY_MAX];
	const bool is_done =
	    PKCS5_PBKDF2_HMAC((const char *)password.p, (int)password.len,
		salt->bytes, (int)salt->len, (int)salt->iterations,
		hashes[h].digest(), (int)len, salted) == 1 &&
	    derive_keys(h, salted, keys);

	explicit_bzero(salted, sizeof(salted));
	return is_done ? len : 0;
}

static uint32_t
read_iterations(const uint8_t head[HEAD_LEN])
{
	uint32_t iterations;

	memcpy(&iterations, head, sizeof(iterations));
	return be32toh(iterations);
}

/* The secrets for one mechanism.  Without them, all fields are zero. */
struct mechanism {
	struct mp_span salt; /* p is NULL if the seed determines it */
	struct mp_span keys;
	uint64_t iterations;
};

static struct mechanism
read_mechanism(enum scram_hash h, struct mp_span secrets)
{
	const struct mechanism none = {.iterations = 0};
	struct mechanism m = none;
	struct mp_cur c;

	if (secrets.len == 0)
		return none;
	if (secrets.len == SCRAM_SECRETS_LEN)
		return (struct mechanism){
		    .keys = {secrets.p + hashes[h].keys_at, 2 * hashes[h].len},
		    .iterations = read_iterations(secrets.p)};
	c = mp_cur_span(secrets);
	for (enum scram_hash at = SCRAM_SHA_256; at <= h; at++)
		if (mp_read_u64(&c, &m.iterations) < 0 ||
		    mp_read_bytes(&c, &m.salt) < 0 ||
		    mp_read_bytes(&c, &m.keys) < 0)
			return none;
	return m.keys.len == 2 * hashes[h].len &&
		       m.salt.len <= SCRAM_SALT_MAX && m.iterations <= INT32_MAX
		   ? m
		   : none;
}

static struct mechanism
mechanism_of(enum scram_hash h, const struct auth_row *user)
{
	return read_mechanism(h, user != NULL ? user->end : mp_span(NULL, 0));
}

uint32_t
scram_iterations(enum scram_hash h, const struct auth_row *user)
{
	return (uint32_t)mechanism_of(h, user).iterations;
}

bool
scram_verify(enum scram_hash h, struct mp_span secrets, struct mp_span message,
    struct mp_span proof, uint8_t signature[SCRAM_KEY_MAX])
{
	static const uint8_t none[2 * SCRAM_KEY_MAX];
	const struct mechanism m = read_mechanism(h, secrets);
	const bool has_secrets = m.keys.len > 0;
	const uint8_t *keys = has_secrets ? m.keys.p : none;
	const size_t len = hashes[h].len;
	uint8_t client[SCRAM_KEY_MAX], stored[SCRAM_KEY_MAX];
	bool is_right;

	if (proof.len != len || !sign(h, keys, message, client))
		return false;
	for (size_t i = 0; i < len; i++)
		client[i] ^= proof.p[i];
	is_right = hash_key(h, client, stored) &&
		   secrets_are_equal(mp_span(stored, len), mp_span(keys, len));
	explicit_bzero(client, sizeof(client));
	return is_right && has_secrets &&
	       sign(h, keys + len, message, signature);
}

static bool
has_secrets(const struct auth_row *r)
{
	return r != NULL && r->kind == AUTH_USER &&
	       r->end.len == SCRAM_SECRETS_LEN;
}

/*
 * Get the iterations and the seed for a name: those of its user, else those of
 * the first user with secrets, else new ones.
 */
static void
find_head(const struct auth_table *t, struct mp_span name,
    struct password_cost cost, const uint8_t *new_seed, uint8_t head[HEAD_LEN])
{
	const uint32_t iterations = htobe32(cost.iterations);
	const struct auth_row *first = NULL, *user = auth_user(t, name);

	for (size_t i = 0; i < t->count && first == NULL; i++)
		if (has_secrets(&t->row[i]))
			first = &t->row[i];
	if (first != NULL) {
		memcpy(
		    head, (has_secrets(user) ? user : first)->end.p, HEAD_LEN);
		return;
	}
	memcpy(head, &iterations, sizeof(iterations));
	memcpy(head + SEED_AT, new_seed, SEED_LEN);
}

static bool
derive_salt(const uint8_t head[HEAD_LEN], struct mp_span name, uint8_t *salt)
{
	uint8_t mac[SCRAM_KEY_MAX];

	if (HMAC(EVP_sha256(), head + SEED_AT, SEED_LEN, name.p, name.len, mac,
		NULL) == NULL)
		return false;
	memcpy(salt, mac, SCRAM_SALT_LEN);
	return true;
}

bool
scram_find_salt(enum scram_hash h, const struct auth_table *t,
    struct mp_span user, struct password_cost cost, struct scram_salt *salt)
{
	static const uint8_t no_seed[SEED_LEN];
	const struct mechanism m = mechanism_of(h, auth_user(t, user));
	uint8_t head[HEAD_LEN];

	if (m.salt.p != NULL) {
		memcpy(salt->bytes, m.salt.p, m.salt.len);
		salt->len = (uint32_t)m.salt.len;
		salt->iterations = (uint32_t)m.iterations;
		return true;
	}
	find_head(t, user, cost, no_seed, head);
	salt->len = SCRAM_SALT_LEN;
	salt->iterations = read_iterations(head);
	return derive_salt(head, user, salt->bytes);
}

static void
put_mechanisms(struct mp_buf *b, const struct mechanism m[SCRAM_HASHES])
{
	const size_t start = b->len;

	if (m[SCRAM_SHA_256].keys.len + m[SCRAM_SHA_512].keys.len == 0)
		return;
	for (enum scram_hash h = SCRAM_SHA_256; h < SCRAM_HASHES; h++) {
		mp_put_u64(b, m[h].iterations);
		mp_put_bin(b, m[h].salt.p, m[h].salt.len);
		mp_put_bin(b, m[h].keys.p, m[h].keys.len);
	}
	if (b->len - start == SCRAM_SECRETS_LEN)
		mp_put_nil(b);
}

bool
scram_change_secrets(enum scram_hash h, const struct auth_row *user,
    const struct scram_credential *c, struct mp_buf *b)
{
	const enum scram_hash other =
	    h == SCRAM_SHA_256 ? SCRAM_SHA_512 : SCRAM_SHA_256;
	struct mechanism m[SCRAM_HASHES] = {{.iterations = 0}};
	uint8_t keys[2 * SCRAM_KEY_MAX], salt[SCRAM_SALT_LEN];

	if (c == NULL || !has_secrets(user))
		m[other] = mechanism_of(other, user);
	if (c != NULL) {
		assert(c->salted_password.len == hashes[h].len);
		if (!derive_keys(h, c->salted_password.p, keys))
			return false;
		m[h] = (struct mechanism){
		    c->salt, {keys, 2 * hashes[h].len}, c->iterations};
	} else if (has_secrets(user)) {
		if (!derive_salt(user->end.p, user->name, salt))
			return false;
		m[other].salt = mp_span(salt, sizeof(salt));
	}
	put_mechanisms(b, m);
	return !b->failed;
}

/* ---- hashes and secrets -------------------------------------------------- */

bool
password_lock(struct password_cost cost,
    const uint8_t random[PASSWORD_RANDOM_LEN], char hash[PASSWORD_HASH_SIZE])
{
	return crypt_gensalt_rn(cost.method, 0, (const char *)random + SEED_LEN,
		   CRYPT_SALT_LEN, hash, PASSWORD_HASH_SIZE) != NULL;
}

bool
password_prepare(struct password_work *w, const struct password_input *in)
{
	const struct auth_row *user = auth_user(in->table, in->user);

	assert(password_is_valid(in->password));
	*w = (struct password_work){.has_secrets = in->is_new};
	if (in->password.len > 0)
		memcpy(w->password, in->password.p, in->password.len);
	if (!in->is_new && user != NULL && user->key.len > 0 &&
	    user->key.len < sizeof(w->hash)) {
		memcpy(w->hash, user->key.p, user->key.len);
		return true;
	}
	if (!password_lock(in->cost, in->random, w->hash))
		return false;
	if (!in->is_new)
		return true;
	find_head(in->table, in->user, in->cost, in->random, w->secrets);
	return derive_salt(w->secrets, in->user, w->salt);
}

static bool
compute_secrets(struct password_work *w)
{
	const struct mp_span password =
	    mp_span(w->password, strlen(w->password));
	struct scram_salt salt = {
	    .len = SCRAM_SALT_LEN, .iterations = read_iterations(w->secrets)};

	memcpy(salt.bytes, w->salt, salt.len);
	for (enum scram_hash h = SCRAM_SHA_256; h <= SCRAM_SHA_512; h++)
		if (scram_derive_keys(h, password, &salt,
			w->secrets + hashes[h].keys_at) == 0)
			return false;
	return true;
}

void
password_compute(struct password_work *w)
{
	struct crypt_data data = {.initialized = 0};
	const char *hash = crypt_rn(w->password, w->hash, &data, sizeof(data));

	w->hash[0] = '\0';
	if (hash != NULL && (!w->has_secrets || compute_secrets(w)))
		memcpy(w->hash, hash, strlen(hash) + 1);
	explicit_bzero(&data, sizeof(data));
	explicit_bzero(w->password, sizeof(w->password));
}

const struct password_module password_module = {
    password_prepare, password_compute};
