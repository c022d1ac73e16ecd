/*
 * password.h - compute what the table of users stores of a password.
 *
 * A user has a hash of crypt(3), for etcd's Authenticate and for SASL PLAIN.
 * SCRAM (RFC 5802) cannot use this hash, so the user also has secrets for it:
 *
 *	4 bytes		number of iterations, in big-endian order
 *	16		seed
 *	32 + 32		StoredKey and ServerKey for SHA-256
 *	64 + 64		the same for SHA-512
 *
 * SCRAM tells the salt and the number of iterations to anybody who asks.  The
 * salt is therefore an HMAC of the name with the seed, and a new user inherits
 * the seed and the iterations from the table.  An unknown name then gets the
 * same answer from all servers as it would get if the user existed.
 *
 * Kafka's tools send no password, but a credential for one mechanism, with a
 * salt of their own.  The secrets are then MessagePack, with empty keys for a
 * missing credential:
 *
 *	iterations, salt, keys		for SHA-256
 *	iterations, salt, keys		for SHA-512
 *	nil				only if the length would be 212
 *
 * The hash of such a user consists of a salt, so no password matches it.
 *
 * raftctl loads these functions as password.so, so that it starts faster.
 *
 * Threads: any.  password_compute() takes about 30 ms and 16 MiB.
 */
#ifndef RAFTCTL_LIB_USERS_PASSWORD_H
#define RAFTCTL_LIB_USERS_PASSWORD_H

#include "raftctl/lib/users/auth_table.h"

#define PASSWORD_LEN_MAX 511   /* limit of libcrypt */
#define PASSWORD_HASH_SIZE 384 /* includes the NUL */
#define PASSWORD_RANDOM_LEN 32
#define SCRAM_SALT_LEN 16
#define SCRAM_SALT_MAX 1024 /* of a credential, as in Kafka */
#define SCRAM_KEY_MAX 64
#define SCRAM_SECRETS_LEN 212

/* The effort for a new password.  Tests can lower it. */
struct password_cost {
	const char *method;  /* a prefix for crypt_gensalt(3) */
	uint32_t iterations; /* of SCRAM */
};

/* yescrypt, and the default of Kafka, which is also the minimum of clients. */
#define PASSWORD_COST ((struct password_cost){"$y$", 4096})

/* The input and the result of password_compute(). */
struct password_work {
	char password[PASSWORD_LEN_MAX + 1];
	/* a hash whose salt is used, then the result; "" after an error */
	char hash[PASSWORD_HASH_SIZE];
	bool has_secrets;
	uint8_t salt[SCRAM_SALT_LEN];
	uint8_t secrets[SCRAM_SECRETS_LEN];
};

/* What password_prepare() needs. */
struct password_input {
	const struct auth_table *table;
	struct mp_span user, password;
	/* true: a new hash and new secrets; false: only a hash, which equals
	 * that of the user if the password is right */
	bool is_new;
	struct password_cost cost;
	uint8_t random[PASSWORD_RANDOM_LEN];
};

/* Return true if the password is not too long and contains no NUL. */
static inline bool
password_is_valid(struct mp_span s)
{
	return s.len <= PASSWORD_LEN_MAX &&
	       (s.len == 0 || memchr(s.p, '\0', s.len) == NULL);
}

/*
 * Prepare the work for a valid password.  Return false after an error.  An
 * unknown user causes the same work as a known one.
 */
bool password_prepare(struct password_work *, const struct password_input *);
/* Compute the result, and erase the password. */
void password_compute(struct password_work *);
/* Write a hash that costs the usual work, but matches no password. */
bool password_lock(struct password_cost,
    const uint8_t random[PASSWORD_RANDOM_LEN], char hash[PASSWORD_HASH_SIZE]);

/* Compare secrets in a time that does not depend on their content. */
bool secrets_are_equal(struct mp_span, struct mp_span);

enum scram_hash { SCRAM_SHA_256, SCRAM_SHA_512, SCRAM_HASHES };

/* What a client needs to compute its proof. */
struct scram_salt {
	uint8_t bytes[SCRAM_SALT_MAX];
	uint32_t len, iterations;
};

/* Get the salt for a name, which can be unknown.  Return false on error. */
bool scram_find_salt(enum scram_hash, const struct auth_table *,
    struct mp_span user, struct password_cost, struct scram_salt *);
/*
 * Write StoredKey and ServerKey of a password to `keys`.  Return the length of
 * one key, or 0 after an error.
 */
size_t scram_derive_keys(enum scram_hash, struct mp_span password,
    const struct scram_salt *, uint8_t *keys);
/*
 * Return true if `proof` shows that the client knows the password of these
 * secrets.  `signature` then has the server's proof, which is equally long.
 * Empty secrets take the same time, and never match.
 */
bool scram_verify(enum scram_hash, struct mp_span secrets,
    struct mp_span message, struct mp_span proof,
    uint8_t signature[SCRAM_KEY_MAX]);

/* A credential as Kafka's tools send it. */
struct scram_credential {
	struct mp_span salt, salted_password;
	uint32_t iterations;
};

/* Return the length of a key, and of a salted password. */
size_t scram_key_len(enum scram_hash);
/* Return the iterations of a user, or 0 if it lacks this mechanism. */
uint32_t scram_iterations(enum scram_hash, const struct auth_row *user);
/*
 * Append the secrets that a user has with a new, valid credential, or without
 * this mechanism if the credential is NULL.  Append nothing if no mechanism
 * remains.  A new credential also replaces the other mechanism if that comes
 * from a password, which must not stay valid.  Return false after an error.
 */
bool scram_change_secrets(enum scram_hash, const struct auth_row *user,
    const struct scram_credential *, struct mp_buf *);

/* The symbol that password.so exports. */
#define PASSWORD_MODULE "password_module"
struct password_module {
	bool (*prepare)(struct password_work *, const struct password_input *);
	void (*compute)(struct password_work *);
};
extern const struct password_module password_module;

#endif
