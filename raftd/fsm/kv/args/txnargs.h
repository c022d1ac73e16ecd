/*
 * txnargs.h - parse and check a transaction (txn.h).  The functions read only
 * the bytes of the transaction, and their results point into these bytes.
 */
#ifndef RAFTD_FSM_KV_ARGS_TXNARGS_H
#define RAFTD_FSM_KV_ARGS_TXNARGS_H

#include "raftd/fsm/kv/args/kvargs.h"

/*
 * Default limits: the length of `if`, `then` or `else`, and the number of
 * operations in all lists and nested transactions.
 */
#define TXN_OPS_MAX 128
#define TXN_ALL_OPS_MAX 1024
/*
 * The same limits for an entry.  A server applies lower limits when a request
 * arrives, according to its setting txn-ops-max.  The results of 8192 puts have
 * almost MP_OBJECTS_MAX objects.
 */
#define TXN_LARGE_OPS_MAX 8192
#define TXN_LARGE_ALL_OPS_MAX (2 * TXN_LARGE_OPS_MAX)
#define TXN_DEPTH_MAX 3 /* maximum depth of nested transactions */

enum txn_relation { TXN_EQUAL, TXN_UNEQUAL, TXN_LESS, TXN_GREATER };

enum {
	TXN_HAS_REV = 1,
	TXN_HAS_CREATE = 2,
	TXN_HAS_VERSION = 4,
	TXN_HAS_VALUE = 8,
	TXN_HAS_EXISTS = 16,
	TXN_HAS_TOKEN = 32,
	TXN_HAS_LEASE = 64,
};

struct txn_compare {
	struct mp_span key, value, lock;
	bool is_range; /* compares all keys in `range`, not one key */
	struct kv_args range;
	enum txn_relation relation;
	unsigned has;
	uint64_t rev, create_rev, version, lease, token;
	bool exists;
	uint32_t needs; /* feature level that the comparison needs */
};

enum txn_kind { TXN_PUT, TXN_DEL, TXN_GET, TXN_RANGE, TXN_NESTED };

struct txn_op {
	enum txn_kind kind;
	struct mp_span key, value;
	bool append, keep_value, keep_lease, prev;
	uint64_t lease; /* lease ID, or 0 */
	uint64_t ttl;	/* time to live in ms, or 0 */
	bool is_range;	/* del: deletes all keys in `range`, not one key */
	struct kv_args range;
	struct mp_cur txn; /* nested transaction, positioned at its map */
	uint32_t needs;	   /* feature level that the operation needs */
};

/* The lists `if`, `then` and `else`, each positioned at its first element. */
struct txn_lists {
	struct mp_cur cond, yes, no;
	uint32_t conds, yes_ops, no_ops;
};

/*
 * Return the i-th keyword of the transaction syntax.  Set *in to the contexts
 * in which the keyword is allowed, and *level to the feature level that it
 * needs.  Return NULL if i is after the last keyword.
 */
const char *txn_word(size_t i, unsigned *in, uint32_t *level);

enum wire_status txn_read_lists(
    struct mp_cur, struct txn_lists *, struct wire_error *);
enum wire_status txn_read_compare(
    struct mp_cur *, struct txn_compare *, struct wire_error *);
enum wire_status txn_read_op(
    struct mp_cur *, struct txn_op *, struct wire_error *);

/*
 * The parser checks the whole transaction, and sets its level and its size.
 * For KV_TXN_READ, it refuses a write in any branch.
 */
extern const struct kv_parser txn_parser;

/*
 * Check the size of a transaction.  `list_max` is the maximum length of each
 * list.  Return WIRE_TOO_LARGE or WIRE_OK.
 */
enum wire_status txn_check_size(
    struct fsm_txn_size, uint32_t list_max, struct wire_error *);

/*
 * Branch (`then` or `else`) that the comparisons chose for each transaction.
 * The outermost transaction is first; the nested ones follow in execution
 * order.
 */
struct txn_choice {
	bool holds[1 + TXN_LARGE_ALL_OPS_MAX];
	uint32_t count;
	uint32_t at; /* next transaction to be executed */
};

/*
 * Set *ops to the chosen list of the next transaction, and return its length.
 */
uint32_t txn_next_list(
    struct txn_choice *, struct mp_cur txn, struct mp_cur *ops);

/*
 * Check that each key is put only once, and that no key is both put and
 * deleted.  If the txn_choice argument is not NULL, also check the chosen
 * branches of nested transactions.  Return WIRE_BUG if out of memory.
 */
enum wire_status txn_check_writes(struct mp_cur ops, uint32_t count,
    struct txn_choice *, struct wire_error *);

#endif
