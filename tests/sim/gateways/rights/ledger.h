/*
 * ledger.h - the state of group 1 after each committed entry.
 *
 * The ledger applies the entries to its own copy of the real store, and reads
 * the result.  It therefore reports what took effect, right or wrong.  It uses
 * no code of the gateway to read the table of users.
 */
#ifndef TESTS_SIM_GATEWAYS_RIGHTS_LEDGER_H
#define TESTS_SIM_GATEWAYS_RIGHTS_LEDGER_H

#include "tests/sim/gateways/rights/rights.h"

struct user {
	bool exists, has_role; /* has_role: the role exists */
	bool is_member;
	uint64_t password;  /* n for the password "pn" */
	uint64_t salt;	    /* changes with the password */
	struct zones role;  /* permissions of the role */
	struct zones zones; /* permissions of the user */
};

struct users {
	uint64_t secret; /* hash of the secret; 0: authentication is off */
	bool has_root, is_root_member;
	struct user user[USERS];
};

/* A key or a held lock. */
struct item {
	char name[NAME_LEN_MAX];
	bool is_lock;
	unsigned zone;	  /* as a set */
	uint64_t request; /* that wrote the value; 0: the item is for a lock */
	uint64_t rev, lease;
};

/* The state after one entry. */
struct moment {
	uint64_t rev, committed_ns;
	uint64_t users_rev;
	uint64_t rules_rev;  /* of the stored access rules; 0: none */
	size_t rules_number; /* from the first line of their text */
	struct users users;
	struct item *item;
	size_t item_count;
	unsigned changed; /* zones in which the entry changed a key */
};

struct ledger {
	struct fsm *store;
	struct moment *moment; /* by index */
	size_t cap;
	uint64_t last;
	uint64_t last_password; /* the highest one that root has sent */
};

struct ledger *ledger_new(void);
void ledger_free(struct ledger *);
/*
 * Apply the next entry.  Return true if its command was executed, and not only
 * answered from a session.  Set the method and the parameters of *command.
 */
bool ledger_apply(struct ledger *, struct fsm_command *command,
    struct mp_span payload, uint64_t now);

static inline const struct moment *
ledger_now(const struct ledger *l)
{
	return &l->moment[l->last];
}

/* Return the first index with at least this revision, or last + 1. */
uint64_t ledger_find(const struct ledger *, uint64_t rev);
/* Return true if the lease exists after the last entry. */
bool ledger_has_lease(const struct ledger *, uint64_t lease);
/* Return the zones of the keys and locks of a lease. */
unsigned moment_lease_zones(const struct moment *, uint64_t lease);
/* Return the item with the name and kind of `like`, or NULL. */
const struct item *moment_find(const struct moment *, const struct item *like);

#endif
