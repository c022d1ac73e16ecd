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

/* RFC 5802, 3.  Like Kafka, do not normalize the password. */
size_t
scram_derive_keys(enum scram_hash h, struct mp_span password,
    const struct scram_salt *salt, uint8_t *keys)
{
	const size_t len = hashes[h].len;
	uint8_t salted[SCRAM_KEY_MAX], client[SCRAM_KEY_MAX];
	const bool is_done =
	    PKCS5_PBKDF2_HMAC((const char *)password.p, (int)password.len,
		salt->bytes, SCRAM_SALT_LEN, (int)salt->iterations,
		hashes[h].digest(), (int)len, salted) == 1 &&
	    sign(h, salted, mp_span("Client Key", 10), client) &&
	    hash_key(h, client, keys) &&
	    sign(h, salted, mp_span("Server Key", 10), keys + len);

	explicit_bzero(salted, sizeof(salted));
	explicit_bzero(client, sizeof(client));
	return is_done ? len : 0;
}

bool
scram_verify(enum scram_hash h, struct mp_span secrets, struct mp_span message,
    struct mp_span proof, uint8_t signature[SCRAM_KEY_MAX])
{
	static const uint8_t none[SCRAM_SECRETS_LEN];
	const bool has_secrets = secrets.len == SCRAM_SECRETS_LEN;
	const uint8_t *keys =
	    (has_secrets ? secrets.p : none) + hashes[h].keys_at;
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

static uint32_t
read_iterations(const uint8_t head[HEAD_LEN])
{
	uint32_t iterations;

	memcpy(&iterations, head, sizeof(iterations));
	return be32toh(iterations);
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
scram_find_salt(const struct auth_table *t, struct mp_span user,
    struct password_cost cost, struct scram_salt *salt)
{
	static const uint8_t no_seed[SEED_LEN];
	uint8_t head[HEAD_LEN];

	find_head(t, user, cost, no_seed, head);
	salt->iterations = read_iterations(head);
	return derive_salt(head, user, salt->bytes);
}

/* ---- hashes and secrets -------------------------------------------------- */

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
	if (crypt_gensalt_rn(in->cost.method, 0,
		(const char *)in->random + SEED_LEN, CRYPT_SALT_LEN, w->hash,
		sizeof(w->hash)) == NULL)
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
	struct scram_salt salt = {.iterations = read_iterations(w->secrets)};

	memcpy(salt.bytes, w->salt, sizeof(salt.bytes));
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
