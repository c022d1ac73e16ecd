/*
 * kvargs.h - parse and check the parameters of the key-value store's methods.
 *
 * The functions read only the bytes of a command, so that admit() and apply()
 * reach the same result.
 *
 * The spans and cursors in struct kv_args point into the params.
 *
 * NOTE: raftd/fsm/args.h lists the error texts that must never change.
 */
#ifndef RAFTD_FSM_KV_KVARGS_H
#define RAFTD_FSM_KV_KVARGS_H

#include "raftctl/lib/wire/guard.h"
#include "raftctl/lib/wire/mp.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/fsm/args.h"
#include "raftd/fsm/fsm.h"

/*
 * The numbers of the methods are bits, so that an option can list the methods
 * that accept it.  NOTE: stored fingerprints of sessions depend on the numbers.
 */
enum kv_method {
	KV_PUT = 1,
	KV_DELETE = 2,
	KV_GET = 4,
	KV_LIST = 8,
	KV_INCR = 16,
	KV_TXN = 32,
	KV_WATCH = 64,
	KV_LEASE_GRANT = 1 << 8,
	KV_LEASE_RENEW = 1 << 9,
	KV_LEASE_REVOKE = 1 << 10,
	KV_LEASE_SHOW = 1 << 11,
	KV_LEASE_LIST = 1 << 12,
	KV_LOCK = 1 << 13,
	KV_UNLOCK = 1 << 14,
	KV_LOCK_LIST = 1 << 15,
	KV_LOCK_WAIT = 1 << 16,
	KV_APPEND = 1 << 17,  /* adds values to a topic */
	KV_COMPACT = 1 << 18, /* "history.compact" */
	KV_RANGE = 1 << 19,   /* not a method: the range of a transaction */
	KV_JOB_TAKE = 1 << 20,
	KV_JOB_RENEW = 1 << 21,
	KV_JOB_END = 1 << 22,
	KV_JOB_QUEUES = 1 << 23,
	KV_ALARM_ACTIVATE = 1 << 24,
	KV_ALARM_DEACTIVATE = 1 << 25,
	KV_ALARM_LIST = 1 << 26,
	KV_HASH = 1 << 27,  /* "keys.hash" */
	KV_ERASE = 1 << 28, /* "history.erase" */
	KV_STREAMS_UPGRADE = 1 << 29,
	KV_JOB_RETRY = 1 << 30,
};
#define KV_QUERIES                                                         \
	(KV_GET | KV_LIST | KV_LEASE_SHOW | KV_LEASE_LIST | KV_LOCK_LIST | \
	    KV_ALARM_LIST | KV_HASH | KV_JOB_QUEUES)
#define KV_UNUSED (1 << 7)
/* All other numbers are commands, and accept the options of sessions. */
#define KV_COMMANDS                                                    \
	(~(unsigned)(KV_QUERIES | KV_WATCH | KV_LOCK_WAIT | KV_RANGE | \
		     KV_UNUSED))

enum kv_option {	   /* bits of kv_args.given */
	KV_OPT_NO_BIT = 0, /* the option has no bit, only a value */
	KV_OPT_IF_ABSENT = 1 << 0,
	KV_OPT_IF_REV = 1 << 1,
	KV_OPT_IF_VALUE = 1 << 2,
	KV_OPT_IF_CHANGED = 1 << 3,
	KV_OPT_APPEND = 1 << 4,
	KV_OPT_PREV = 1 << 5,
	KV_OPT_FROM = 1 << 6,
	KV_OPT_TO = 1 << 7,
	KV_OPT_AFTER = 1 << 8,
	KV_OPT_LIMIT = 1 << 9,
	KV_OPT_REVERSE = 1 << 10,
	KV_OPT_REV = 1 << 11,
	KV_OPT_KEYS_ONLY = 1 << 12,
	KV_OPT_COUNT = 1 << 13,
	KV_OPT_HOST_READ = 1 << 14,  /* checked by raftd/host */
	KV_OPT_HOST_GROUP = 1 << 15, /* used by raftd/host */
	KV_OPT_SESSION = 1 << 16,
	KV_OPT_SEQ = 1 << 17,
	KV_OPT_ACK = 1 << 18,
	KV_OPT_SINCE = 1 << 19, /* option of a session or a watch */
	KV_OPT_PREFIX = 1 << 20,
	KV_OPT_WAIT = 1 << 21,
	KV_OPT_PROGRESS = 1 << 28,
	KV_OPT_HOST_STALE = 1 << 29,
	KV_OPT_STATE = 1 << 30,
	KV_OPT_LEASE = 1 << 22, /* ID of a client's lease */
	KV_OPT_TTL = 1 << 23,
	KV_OPT_IF_LOCK = 1 << 24,
	KV_OPT_IF_TOKEN = 1 << 25,
	KV_OPT_SLOTS = 1 << 26,
	KV_OPT_CHANGED = 1 << 27,
};

/*
 * Sort order of a list.  Records with equal sort values are in the order of
 * their keys.
 */
enum kv_sort {
	KV_SORT_KEY,
	KV_SORT_VERSION,
	KV_SORT_CREATE_REV,
	KV_SORT_MOD_REV,
	KV_SORT_VALUE,
};

#define KV_NO_STATUS UINT64_MAX /* the option `status` is missing */

struct kv_args {
	enum kv_method method;
	struct mp_span key;   /* key, prefix, topic, or name of a lock */
	struct mp_span value; /* value of a put */
	struct mp_cur keys;   /* keys to delete, values, leases or job IDs */
	uint32_t key_count;
	int64_t increment; /* number that `incr` adds */
	struct mp_cur txn; /* cursor at the map of the transaction */
	size_t keys_len, txn_len;
	struct fsm_txn_size txn_size;
	uint64_t number; /* lease ID, time to live in ms, revision or member */

	unsigned given; /* options in the request: enum kv_option */
	bool if_absent, if_changed, append, prev;
	bool reverse, keys_only, count, prefix, state, stale, checkpoints;
	bool prev_optional;
	uint64_t if_rev, rev, limit;
	struct mp_span if_value, from, to, after;
	enum kv_sort sort;
	/* inclusive bounds for the method `list`; 0: no bound */
	uint64_t min_mod_rev, max_mod_rev, min_create_rev, max_create_rev;
	struct mp_span session; /* see session.h */
	uint64_t seq, ack, since, wait, progress;
	uint64_t lease, ttl, if_token, slots, pid, order, changed, from_token;
	struct mp_span if_lock, holder, host, read;
	bool shared, queue, drain, override, final;
	struct mp_span id, claim, next; /* see job_methods.h */
	uint64_t attempts, delay, status, max_running;
	/* kv.c sets these two members, which are not in the params. */
	struct guard guard;
	size_t reply_max; /* see txn_apply() */
	bool may_pause;	  /* see fsm_command */
	/* name of a condition that was given as nil; NULL if there is none */
	const char *nil_condition;
	uint32_t level;	    /* feature level that the options need */
	uint32_t nil_level; /* level required by options that are nil */
};

/* Apply a command.  `reply` and `err` can be NULL. */
typedef enum wire_status kv_apply_fn(struct fsm *, const struct kv_args *,
    struct mp_buf *reply, struct wire_error *err);
/* Answer a query.  The function may change the arguments. */
typedef enum wire_status kv_query_fn(struct fsm *, struct kv_args *,
    struct mp_buf *reply, struct wire_error *err);

/* A parser for the parameters before the options. */
struct kv_parser {
	uint32_t count; /* number of these parameters */
	enum wire_status (*read)(
	    struct mp_cur *, struct kv_args *, struct wire_error *);
};

extern const struct kv_parser kvargs_nothing, kvargs_one_key, kvargs_keys,
    kvargs_prefix, kvargs_watched, kvargs_key_value, kvargs_increment,
    kvargs_values, kvargs_number, kvargs_leases;

/*
 * Parse the params of a method.  Return WIRE_OK, or set *err and return its
 * status.  `err` can be NULL.
 */
enum wire_status kvargs_read(enum kv_method, const struct kv_parser *,
    struct mp_span params, struct kv_args *, struct wire_error *err);

/*
 * Return the name of option i.  Set *methods to the methods that accept the
 * option, and *level to the feature level that it needs.  Return NULL if i is
 * after the last option.
 */
const char *kvargs_option_name(size_t i, unsigned *methods, uint32_t *level);
bool kvargs_has_option(enum kv_method, struct mp_span option);
/* Read the value of an option.  The method must accept this option. */
enum wire_status kvargs_read_option(enum kv_method, struct mp_span option,
    struct mp_cur *, struct kv_args *, struct wire_error *err);
/*
 * Check the options `limit` and `sort`.  Call this after all options were read.
 */
enum wire_status kvargs_check_range(
    const struct kv_args *, struct wire_error *);

/*
 * Read a key (kvargs_key()) or a value (kvargs_value()).  A key must have at
 * least `min` bytes.  `what` is the name of the parameter in error messages.
 */
enum wire_status kvargs_key(struct mp_cur *, size_t min, const char *what,
    struct mp_span *key, struct wire_error *err);
enum wire_status kvargs_value(struct mp_cur *, const char *what,
    struct mp_span *value, struct wire_error *err);

#endif
