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
#ifndef RAFTD_FSM_KV_ARGS_KVARGS_H
#define RAFTD_FSM_KV_ARGS_KVARGS_H

#include "raftctl/lib/wire/guard.h"
#include "raftctl/lib/wire/mp.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/fsm/args.h"
#include "raftd/fsm/fsm.h"

/*
 * The methods.  In a list of methods, KV_QUERIES and KV_COMMANDS each mean all
 * methods of the section that they begin, and KV_NO_METHOD is the last item.
 */
enum kv_method {
	KV_RANGE = -32767, /* not a method: the range of a transaction */
	KV_WATCH,
	KV_LOCK_WAIT,

	KV_QUERIES,
	KV_GET,
	KV_LIST,
	KV_LEASE_SHOW,
	KV_LEASE_LIST,
	KV_LOCK_LIST,
	KV_JOB_QUEUES,
	KV_ALARM_LIST,
	KV_HASH,  /* "keys.hash" */
	KV_USAGE, /* "keys.usage" */
	KV_TXN_READ,

	KV_NO_METHOD = -1,
	/* NOTE: stored fingerprints contain the numbers of the commands.  Add a
	 * new command at the end, where it needs no explicit number. */
	KV_COMMANDS,
	KV_PUT,
	KV_DELETE,
	KV_INCR = 16,
	KV_TXN = 32,
	KV_LEASE_GRANT = 1 << 8,
	KV_LEASE_RENEW = 1 << 9,
	KV_LEASE_REVOKE = 1 << 10,
	KV_LOCK = 1 << 13,
	KV_UNLOCK = 1 << 14,
	KV_APPEND = 1 << 17,  /* adds values to a topic */
	KV_COMPACT = 1 << 18, /* "history.compact" */
	KV_JOB_TAKE = 1 << 20,
	KV_JOB_RENEW = 1 << 21,
	KV_JOB_END = 1 << 22,
	KV_ALARM_ACTIVATE = 1 << 24,
	KV_ALARM_DEACTIVATE = 1 << 25,
	KV_ERASE = 1 << 28, /* "history.erase" */
	KV_STREAMS_UPGRADE = 1 << 29,
	KV_JOB_RETRY = 1 << 30,
	KV_BLOCK,  /* "clients.block" */
	KV_ACCESS, /* "access.set" */
};

/* The options that a request contains with a value other than nil. */
struct kv_given {
	bool session, seq, ack, since, group, read, max_stale;
	bool if_absent, if_rev, if_value, if_changed, if_seq, append, prev;
	bool from, to, after, limit, reverse, sort, rev, keys_only, count;
	bool min_mod_rev, max_mod_rev, min_create_rev, max_create_rev, slice;
	bool state, progress, prefix, stale, checkpoints, prev_optional, wait;
	bool lease, ttl, if_lock, if_token, slots, shared, queue, holder, host;
	bool pid, order, changed, from_token;
	bool claim, id, attempts, delay, drain, status, next, override;
	bool max_running, final, depth, separator, offset;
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

/* Largest `limit` of a list of keys only.  The result fits MP_OBJECTS_MAX. */
#define KV_LIST_KEYS_MAX 4000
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

	struct kv_given has;
	/* number of these options, except those that all commands accept */
	uint32_t own_options;
	bool if_absent, if_changed, append, prev;
	bool reverse, keys_only, count, prefix, state, stale, checkpoints;
	bool prev_optional, slice;
	uint64_t if_rev, rev, limit;
	struct mp_span if_value, from, to, after;
	enum kv_sort sort;
	uint64_t depth; /* see quota_usage() */
	struct mp_span separator;
	/* inclusive bounds for the method `list`; 0: no bound */
	uint64_t min_mod_rev, max_mod_rev, min_create_rev, max_create_rev;
	struct mp_span session; /* see session.h */
	uint64_t seq, ack, since, if_seq, offset, wait, progress;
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
	uint32_t level; /* feature level that the request needs, or 0 */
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
 * Return the name of option i, or NULL after the last option.  Set *level to
 * the feature level that it needs.
 */
const char *kvargs_option_name(size_t i, uint32_t *level);
bool kvargs_option_is_for(size_t i, enum kv_method);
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
