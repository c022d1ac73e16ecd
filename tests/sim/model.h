/*
 * model.h - a second implementation of the key-value store, as its manual page
 * describes it.  It is simple and slow, and serves to check the real one.
 *
 * It receives the committed entries in order.  For each key it keeps every
 * version and the index from which it was valid.  Reads are checked against
 * these versions.  For txn and incr it predicts the whole response
 * (expected.h).  Its files share model_state.h.
 */
#ifndef TESTS_SIM_MODEL_H
#define TESTS_SIM_MODEL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"
#include "tests/sim/lock_model.h"

#define MODEL_KEYS 256	 /* k0 and up, written by clients */
#define MODEL_OWNED 64	 /* t00 and up, attached to leases */
#define MODEL_COUNTERS 4 /* n0 and up, written by txn and incr */
#define MODEL_TOPIC "e"

struct expected;
struct model;

struct model *model_new(void);
void model_free(struct model *);

/* The command in an entry's payload. */
struct model_command {
	uint64_t op; /* operation named in the value, or 0 */
	bool known;  /* a write in the form that our clients use */
};
void model_parse(const uint8_t *payload, size_t len, struct model_command *);

struct model_result {
	bool succeeded;
	uint64_t rev;
	bool is_refused; /* by the alarm or a limit; a retry can take effect */
};
/*
 * Advance the time to the stamp of an entry, which may be of any kind, and
 * expire leases.
 */
void model_time(struct model *, uint64_t index, uint64_t stamp);
/* Apply the command of the entry at index, which must be the next one. */
void model_apply(struct model *, uint64_t index, const uint8_t *payload,
    size_t len, struct model_result *);

/* The events that watchers receive, in order. */
struct model_event {
	uint64_t rev;
	uint64_t hash; /* of the value */
	uint64_t len;
	const char *key;
	const char *type; /* "put", "delete", "expire" */
};
/* Return event n, or NULL if it has not happened yet. */
const struct model_event *model_event(const struct model *, size_t n);
bool model_event_is(
    const struct model_event *, struct mp_span type, struct mp_span value);
struct lock_model *model_locks(const struct model *);

/*
 * Return the lowest index >= floor at which the key had this value, or was
 * absent if found is false.  Return 0 if there is no such index.
 */
uint64_t model_find_index(const struct model *, unsigned key, bool found,
    const uint8_t *value, size_t len, uint64_t floor);
/*
 * Return the operation that last wrote the current value; 0 if the key is
 * absent.
 */
uint64_t model_key_op(const struct model *, unsigned key);
uint64_t model_applied(const struct model *);
uint64_t model_rev_at(const struct model *, uint64_t index);

/* The current record of a key.  It is zero if the key is absent. */
struct model_view {
	uint64_t rev, create_rev, version, lease;
	struct mp_span value; /* valid until the next entry */
};
struct model_view model_view(const struct model *, const char *key);

/* Return the responses to the commands txn and incr. */
const struct expected *model_expected(const struct model *);
/*
 * Check the result of a list, and raise *index to the index at which it took
 * effect.  Return NULL, or the name of the field that is wrong.
 */
const char *model_check_list(const struct model *, struct mp_cur params,
    struct mp_span result, uint64_t *index);

#endif
