/*
 * callreplay.h - replay the changes of the store in the order of their
 * revisions.  callcheck.c and the related files share these functions.
 */
#ifndef LOADGEN_JUDGE_CALLS_CALLREPLAY_H
#define LOADGEN_JUDGE_CALLS_CALLREPLAY_H

#include "loadgen/judge/calls/callcheck.h"

#define CALL_NONE SIZE_MAX

/*
 * Tolerances for the duration of leases.  The clock of a leader can run fast by
 * up to DRIFT_PERCENT.  ROUND_MS allows for rounding errors, because responses
 * contain times in whole milliseconds.
 */
#define DRIFT_PERCENT 5u
#define ROUND_MS 5u

/* The state of a key at the current revision of the replay. */
struct cell {
	uint64_t rev, create_rev, version;
	uint64_t lease, ttl_ms; /* `lease` is 0 if the lease ID is unknown */
	/* latest replicated time at which the key can expire; 0: unknown */
	uint64_t latest_ms;
	size_t seen;   /* the call whose response determined latest_ms */
	size_t writer; /* call that wrote the key, or CALL_NONE */
	uint32_t value;
	/* last revision at which a response contained the key */
	uint64_t seen_rev;
	/* last revision at which a response showed whether the key exists */
	uint64_t known_rev;
	/* A change with unknown outcome could have written the key after
	 * unknown_put_rev, or removed it after unknown_end_rev. */
	uint64_t unknown_put_rev, unknown_end_rev;
	bool exists;
	bool is_expired; /* the key was deleted because its lease expired */
	/* The key may be unchanged since before the history began, and no
	 * response has shown its state yet. */
	bool is_unknown;
	bool is_counted; /* check_deleted_count() has counted this key */
};

/*
 * A change that the replay has made.  callwatch.c compares these changes with
 * the events of the watches.
 */
struct change {
	uint64_t rev;
	uint64_t create_rev, version; /* for a put; version 0: unknown */
	/* the call that made the change, or CALL_NONE */
	size_t call;
	uint32_t key, value;
	bool is_put;
	bool is_uncertain; /* the deleted key may not have existed */
};

/*
 * A key that disappeared between two revisions.  It is unknown at which
 * revision this happened, and whether the key was deleted or expired.
 */
struct gap {
	uint64_t from, until;
	size_t call; /* the call that did not find the key */
	uint32_t key;
};

/*
 * A change that a call with unknown outcome may have made.  For a delete,
 * `value` is HISTORY_NULL.
 */
struct unknown {
	uint32_t key, value;
	size_t call;
	/* the change can remove the key: a delete, or a put with a TTL */
	bool is_end;
	bool is_used;
	/* Entries with the same key and value form a run.  The following
	 * members are valid only in the first entry of a run.  The first
	 * spent_n entries of the run cannot explain any more changes. */
	uint32_t spent_n;
	/* number of usable entries, minus those reserved for changes at later
	 * revisions */
	int64_t spare_n;
};

/* Result of checking conditions. */
enum condition { CONDITION_FALSE, CONDITION_TRUE, CONDITION_UNSURE };

/* How a call with unknown outcome took effect. */
struct effect {
	enum part_branch branch; /* BRANCH_IF: unknown */
	/* an assumption (struct pin) reserves the call for a later revision */
	bool is_reserved;
};

/*
 * An assumption about a call with unknown outcome.  If `key` is HISTORY_NULL,
 * the call made the change that was seen at revision `rev`.  Otherwise the call
 * removed `key`, which was missing at revision `rev`.
 */
struct pin {
	uint64_t rev;
	size_t call;
	uint32_t key;
	uint8_t branch;
};

#define PINS_MAX 32u

/* Another call that the replay could have selected instead of `selected`. */
struct alternative {
	struct pin pin;
	size_t selected;
	bool is_truncated; /* some calls were not compared; `pin` is not set */
};

struct renewal {
	uint64_t lease;
	size_t call;
};

enum { STEP_RECORD, STEP_CHANGE, STEP_SEEN, STEP_READ };

/* A step of the replay.  At each revision, changes come before reads. */
struct step {
	uint64_t rev;
	size_t what; /* index of a call or a record, or index in `seen` */
	uint8_t kind;
};

struct replay {
	const struct calls *h;
	const struct callcheck_opts *opts;
	struct callcheck_result *res;
	struct membudget *budget;
	uint64_t rev; /* current revision */
	/* indexed by call: revision of the call, or 0 */
	uint64_t *at;
	struct effect *effects; /* indexed by call */
	/* lowest revision of any response, except for stale responses */
	uint64_t base;
	struct cell *cells; /* indexed by key */
	uint32_t *sorted;   /* keys, sorted by their bytes */
	uint32_t *rank;	    /* position of each key in `sorted` */
	uint64_t *live;	    /* bitmap by rank: the key exists */
	/* For each key, the last revision at which a range read showed whether
	 * the key exists.  The array is a binary tree with one leaf for each
	 * rank.  The revision for a key is the maximum on the path from its
	 * leaf to the root. */
	uint64_t *listed;
	uint32_t keys_n;
	struct unknown *unknowns;
	size_t unknowns_n, unknowns_cap;
	/* Records that no successful call wrote, sorted by revision and key. */
	size_t *seen;
	size_t seen_n, seen_cap;
	struct step *steps;
	size_t steps_n, steps_cap;
	uint64_t *taken_revs; /* revisions of all known changes */
	size_t taken_revs_n, taken_revs_cap;
	struct change *changes;
	size_t changes_n, changes_cap;
	struct gap *gaps;
	size_t gaps_n, gaps_cap;
	/* Deletes that happened before the history began.  Only watches report
	 * such deletes. */
	struct change *ends;
	size_t ends_n, ends_cap;
	/* sorted by lease and then by call */
	struct renewal *renewals;
	size_t renewals_n;
	/* indexed by call: highest revision in all responses that arrived
	 * before the request of this call */
	uint64_t *floor;
	struct pin pins[PINS_MAX];
	size_t pins_n;
	/* Alternatives to the selected calls, if lists_alternatives is set. */
	struct alternative *alternatives;
	size_t alternatives_n, alternatives_cap;
	bool lists_alternatives;
	/* Number of steps, records and events that agree with this replay so
	 * far.  Every replay checks them in the same order, so a higher number
	 * means that the replay got further. */
	uint64_t explained_n;
};

static inline const struct call_part *
replay_part(const struct replay *r, const struct call *c, uint32_t i)
{
	return &r->h->parts[c->parts + i];
}

/* ---- replay_state.c ------------------------------------------------------ */

/*
 * Store a violation in the result.  `call` and `other` are the calls that show
 * the violation; `other` can be CALL_NONE.  Return 1.
 */
int callcheck_violation(struct callcheck_result *, size_t call, size_t other,
    uint32_t key, const char *why);
/*
 * Return true if the time limit was reached.  In this case, also set the
 * verdict to "undecided".
 */
bool callcheck_is_expired(
    const struct callcheck_opts *, struct callcheck_result *);
/* Call callcheck_violation() with the result of the replay. */
int replay_violation(
    struct replay *, size_t call, size_t other, uint32_t key, const char *why);
/* Call callcheck_is_expired() with the options and result of the replay. */
bool replay_is_expired(struct replay *);
void replay_set_live(struct replay *, uint32_t key, bool is_live);
/* Return true if the replay may be wrong about whether the key exists. */
bool replay_is_existence_unsure(const struct replay *, const struct cell *);
/* Return true if the key may have changed since its state was last known. */
bool replay_is_state_unsure(const struct replay *, const struct cell *);
/*
 * Return true if a TTL could have expired before the call `until` took effect.
 * `from` is the call that started the TTL.  Always return true if the outcome
 * of `until` is unknown, because `until` can then take effect at any later
 * time.
 */
bool replay_may_expire(
    const struct call *from, const struct call *until, uint64_t ttl_ms);
/*
 * Search the first n steps for a change at this revision.  Return NULL if there
 * is no such change.
 */
const struct step *replay_change_at(
    const struct replay *r, size_t n, uint64_t rev);
/* Return the lowest revision after `above` that no known change uses. */
uint64_t replay_next_free_rev(const struct replay *r, uint64_t above);
/*
 * Return the last revision at which a response showed whether the key exists.
 */
uint64_t replay_last_known_rev(const struct replay *r, const struct cell *cell);
/*
 * Return true if the key's lease could have expired before `observer`
 * completed.
 */
bool replay_may_lease_be_over(
    const struct replay *r, const struct cell *cell, size_t observer);
/*
 * Return the number of renewals that could have taken effect between the
 * responses to the calls `seen` and `now`.
 */
uint64_t replay_renewals_between(
    const struct replay *r, const struct cell *cell, size_t seen, size_t now);

/* ---- call_conditions.c --------------------------------------------------- */

/* Return true if the state of the key in the replay satisfies the condition. */
bool replay_is_condition_true(
    const struct cell *cell, const struct call_part *p);
enum condition replay_check_conditions(const struct replay *r, size_t call);
/* Return true if an unobserved change could have made the condition true. */
bool replay_may_be_true(
    const struct replay *r, const struct cell *cell, const struct call_part *p);
/*
 * Check whether the call could have executed this branch at the
 * current revision and thereby written the record.
 */
enum condition replay_check_branch(const struct replay *, size_t call,
    enum part_branch, const struct call_record *);

/* ---- the checks ---------------------------------------------------------- */

/* call_unknown_seen.c: sort changes with unknown outcome by key and value. */
void replay_sort_unknowns(struct replay *);
/*
 * Mark all changes with unknown outcome as unused.  Call this before each
 * replay.
 */
void replay_reset_unknowns(struct replay *);
/*
 * Return the changes with unknown outcome that may have written the value,
 * sorted by call.  If `value` is HISTORY_NULL, return the changes that may have
 * deleted the key.  Set *end to the end of this list.  Leave out changes at the
 * start of the list that can no longer be used.
 */
struct unknown *replay_find_unknowns(
    struct replay *, uint32_t key, uint32_t value, const struct unknown **end);
/*
 * Use an unobserved change to explain a missing key, and set its `is_used`
 * flag.  Return false if all remaining changes with this key and value are
 * needed to explain later revisions.
 */
bool replay_use_unknown(struct replay *, struct unknown *);
void replay_sort_seen(struct replay *);
/*
 * Find the call with unknown outcome that made the changes at the current
 * revision, and assign the revision to this call.  `first` is the index of the
 * first of these changes in `seen`.  Return 0 if a call was found, 1 after a
 * violation, or -ENOMEM.
 */
int replay_find_writer(struct replay *, size_t first, size_t *call);
/* Return the assumption for this revision and key, or NULL. */
const struct pin *replay_find_pin(
    const struct replay *, uint64_t rev, uint32_t key);
/*
 * Add an alternative to the call `selected`.  If `pin` is NULL, record that
 * some calls were not compared.  Return 0 or -ENOMEM.
 */
int replay_add_alternative(
    struct replay *, const struct pin *, size_t selected);
/* Return true if both calls have the same request. */
bool replay_is_same_request(const struct replay *, size_t call, size_t other);
/*
 * Return true if a response shows that the key got this value at this revision,
 * and no successful call wrote the value.  If `value` is HISTORY_NULL, return
 * true if a response shows that the key was deleted at this revision.
 */
bool replay_was_seen(
    const struct replay *, uint64_t rev, uint32_t key, uint32_t value);

/*
 * replay_steps.c: replay the whole history.  Return 0 if the replay explains
 * the history, 1 after a violation or at the time limit, or -ENOMEM.
 */
int replay_run(struct replay *);
/*
 * call_assumptions.c: after a violation, try the alternatives.  Return 0 if a
 * replay explains everything, 1 after a violation or if the result is
 * undecided, or -ENOMEM if the memory budget is used up.  For a violation,
 * report the result of the replay that explained the largest part of the
 * history.
 */
int replay_try_alternatives(struct replay *);

/*
 * The following functions are in call_unknown_unseen.c, and concern changes
 * with unknown outcome that no call saw.
 */
/*
 * Remove the key from the replay, because `observer` did not find it.  The key
 * disappeared at an unknown revision.  Return 0 or -ENOMEM.
 */
int replay_end_key(struct replay *, size_t observer, uint32_t key);
/*
 * Check whether a change with unknown outcome could have removed the key.  Each
 * change can explain only one missing key.  Return 1 if this is possible, 0 if
 * it is not, or -ENOMEM.
 */
int replay_find_unseen_end(struct replay *, size_t observer, uint32_t key);
/*
 * Return true if the key may have disappeared before `call` took effect.
 * Return false if the outcome of `call` is HISTORY_OK, or if a response shows
 * that `call` deleted the key.
 */
bool replay_may_have_ended(struct replay *, size_t call, uint32_t key);

/*
 * callwatch.c: check the events of the watches.  Return 0 if they are correct,
 * 1 after a violation, or -ENOMEM.
 */
int replay_watches(struct replay *);
/*
 * calllock.c: check the locks.  Return 0 if they are correct, 1 after a
 * violation, or -ENOMEM.
 */
int replay_locks(struct replay *);

#endif
