/*
 * orderreplay.h - replay the writes of a key in the order of their revisions,
 * for ordercheck.c.
 *
 * ordercheck() first creates an item for each operation.  Then ordercheck()
 * checks that the revisions do not contradict each other or real time.  This
 * step also finds bounds for the operations that reported no revision.
 * order_replay() then checks the results of all operations.
 */
#ifndef LOADGEN_JUDGE_ORDER_ORDERREPLAY_H
#define LOADGEN_JUDGE_ORDER_ORDERREPLAY_H

#include "loadgen/judge/order/ordercheck.h"

/* Group number for a key whose responses report no group. */
#define ORDER_NO_GROUP UINT32_MAX

enum role {
	ROLE_NONE,
	ROLE_WRITE,  /* takes effect at its revision */
	ROLE_READ,   /* sees the state at its revision */
	ROLE_LOOSE,  /* completed without a revision; must have a position */
	ROLE_UNKNOWN /* a write with unknown outcome; can have a position */
};

struct item {
	/* For ROLE_WRITE and ROLE_READ, this is the revision.  For ROLE_LOOSE
	 * and ROLE_UNKNOWN, this is a lower limit: a write has a higher
	 * revision, and a read has at least this revision. */
	uint64_t rev;
	uint64_t until; /* for ROLE_LOOSE: highest possible revision */
	size_t op;
	uint32_t key, group;
	uint8_t role;
	bool is_shared; /* a delete with the same revision as other deletes */
};

/* The revision that the server reported in its response to a write. */
struct claim {
	uint64_t rev;
	uint32_t group;
	uint32_t item;
	/* Number of earlier claims that are not deletes.  Deletes do not count,
	 * because a delete may report the revision of another write. */
	size_t before;
	/* the delete that removed a value at this revision, or NULL */
	const struct item *remover;
};

struct order {
	const struct history *h;
	struct ordercheck_result *res;
	struct membudget *budget;
	bool initial_any;
	bool (*expired_cb)(void *arg);
	void *expired_arg;
	struct item *items; /* one per operation; later sorted by key */
	size_t items_n;
	uint32_t *at; /* indexed by event: index of the operation + 1 */
	/* indexed by key: highest revision in a response so far */
	uint64_t *floor;
	uint32_t *group;      /* indexed by key */
	struct claim *claims; /* for writes; sorted by group and revision */
	size_t claims_n;
	/* for each group: highest revision in a response so far */
	struct claim *groups;
	size_t groups_n;
};

/*
 * Store a violation in the result.  The operations `op` and `other` show the
 * violation; `other` can be SIZE_MAX.  Return 1.
 */
int order_violation(struct order *, size_t op, size_t other, const char *why);
/*
 * Set the result to "undecided", unless it was already set to another verdict.
 */
void order_set_undecided(struct order *, size_t op, const char *why);

/* Return the first claim in the group that has at least this revision. */
struct claim *order_find_claim(
    const struct order *, uint32_t group, uint64_t rev);
/* Return the lowest revision after `rev` that is unused in the group. */
uint64_t order_next_free(const struct order *, uint32_t group, uint64_t rev);

/*
 * Check the results of all operations.  Return 0 if they are correct, 1 after a
 * violation, or -ENOMEM.
 */
int order_replay(struct order *);

#endif
