/*
 * model_state.h - data of the model of keys, used only by its own files.
 */
#ifndef TESTS_SIM_MODEL_STATE_H
#define TESTS_SIM_MODEL_STATE_H

#include "tests/sim/expected.h"
#include "tests/sim/history.h"
#include "tests/sim/model.h"

#define KEYS_MAX (MODEL_KEYS + MODEL_OWNED + MODEL_COUNTERS)
#define REV_NOW UINT64_MAX /* the current state, even inside a transaction */

struct version {
	uint64_t index; /* valid from this index on */
	uint64_t rev, create_rev, number, lease;
	uint64_t hash;	/* of the value */
	size_t at, len; /* of the value in key.values */
	bool exists;
};

struct key {
	struct version *version;
	size_t count, cap;
	struct mp_buf values; /* of all versions; the current one is last */
	uint64_t op;
	uint64_t lease; /* or 0 */
	char name[8];
};

struct model {
	struct key key[KEYS_MAX];
	struct key *sorted[KEYS_MAX]; /* by name */
	uint64_t applied, rev;
	struct history revs;
	bool has_alarm;
	char **entry; /* key of each write to MODEL_TOPIC, for its event */
	size_t entry_count, entry_cap;
	uint64_t last_entry; /* highest number in these keys */
	uint64_t lead;	     /* of new numbers over the revision */
	struct lock_model *locks;
	struct model_event *event;
	size_t event_count, event_cap;
	struct expected expected; /* for txn and incr */
};

/* A key with one of its versions, which is NULL if the key does not exist. */
struct model_record {
	struct key *key;
	const struct version *version;
};

/* in model.c: */
struct key *model_key(struct model *, struct mp_span name);
struct model_record model_record(struct key *, uint64_t rev);
struct mp_span model_value(struct model_record);
/* Store a new version with revision rev.  The key gets this lease, or none. */
void model_put(struct model *, struct key *, struct mp_span value, bool appends,
    uint64_t lease, uint64_t rev);
void model_delete(struct model *, struct key *, uint64_t rev);
/* Return -1, 0 or 1, in the order of keys. */
int model_order(struct mp_span, struct mp_span);

/* in model_range.c: */
/*
 * Select the records of a revision, in order, by the fields key, prefix, from
 * and to of a map.  Return their number.
 */
size_t model_select(const struct model *, const struct mp_map *, uint64_t rev,
    struct model_record out[KEYS_MAX]);
/* Write the pattern of a record, or nil.  The caller adds `more` fields. */
void model_put_record(
    struct mp_buf *, struct model_record, bool has_value, uint32_t more);
/* Write the pattern for the operation `range` of a transaction. */
void model_put_range(struct model *, const struct mp_map *, struct mp_buf *);

/* in model_txn.c: */
/* Return the operation that is named in the params of txn or incr. */
uint64_t model_txn_op(struct mp_cur params);
uint64_t model_incr_op(struct mp_cur params);
/* Apply a command, and write the pattern of its result. */
enum wire_status model_txn(
    struct model *, struct mp_cur params, struct model_result *);
enum wire_status model_incr(
    struct model *, struct mp_cur params, struct model_result *);

#endif
