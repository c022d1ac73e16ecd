/*
 * linmodel.h - prepare the operations of one key for the search.
 *
 * The search represents the current value of the key as a number, the state.
 * Only values that an operation saw or compared can make a difference.  These
 * values are the targets, sorted by their bytes.  A state is one of:
 *
 *	(rank << 32 | len)  the first len bytes of target rank, where rank is
 *			    the first target that begins with them;
 *	LIN_ABSENT	    no value;
 *	LIN_JUNK	    a value that is not a prefix of any target: no
 *			    operation sees it, but it explains why a cas found
 *			    a different value;
 *	LIN_ANY		    an unknown value, only at the start of the search.
 *
 * Equal states therefore have equal numbers.  To apply an append, the search
 * looks up the result among the sorted targets, so that values need not be
 * concatenated.
 *
 * Operations with unknown outcome and the same effect form a class.  The search
 * uses the operations of a class in the order of their invocation.  A class
 * exists from the invocation of its first operation until the last completion
 * that can depend on one of its operations.
 */
#ifndef LOADGEN_JUDGE_LINEAR_LINMODEL_H
#define LOADGEN_JUDGE_LINEAR_LINMODEL_H

#include "loadgen/judge/history/history.h"

#define LIN_ABSENT UINT64_MAX
#define LIN_JUNK (UINT64_MAX - 1)
#define LIN_ANY (UINT64_MAX - 2)

#define LIN_NONE UINT32_MAX

enum lin_kind {
	LIN_READ,  /* requires the state `pre` */
	LIN_NREAD, /* requires a state other than `pre`: a refused cas */
	LIN_SET,   /* changes the state to `post` */
	LIN_CAS,   /* requires the state `pre`, and changes it to `post` */
	LIN_APPEND /* appends `operand`; an absent value counts as empty */
};

struct lin_effect {
	enum lin_kind kind;
	uint32_t operand; /* index of the appended value */
	uint64_t pre, post;
	/* the targets that equal `pre` and `post`, or LIN_NONE */
	uint32_t sees, makes;
};

/* An operation that certainly took effect between `call` and `ret`. */
struct lin_op {
	struct lin_effect e;
	uint64_t call, ret; /* event numbers */
	size_t op;	    /* index in the history */
	uint32_t at;	    /* position of ret among all returns */
	/* bit of the operation in a configuration; reused after ret */
	uint32_t slot;
	bool is_executed;
};

/* Operations with unknown outcome and the same effect. */
struct lin_class {
	struct lin_effect e;
	uint32_t first, n; /* members: p->calls[first..first+n) */
	uint32_t used;
	/* first and last return event at which the class exists */
	uint32_t birth, death;
	uint32_t slot;
	/* when the class no longer exists, its unused operations count as
	 * junk */
	bool turns_junk;
};

/*
 * The events of p->ops as a doubly linked list, in order.  Node 2k is the call
 * of operation k, and node 2k + 1 is its return.  With n operations, node 2n is
 * the head of the list.
 */
struct lin_node {
	uint32_t prev, next;
};

struct lin_range {
	uint64_t from, to; /* events, inclusive */
	bool initial_any;
};

#define LIN_ALLOCS_MAX 48

struct lin_problem {
	const struct history *h;
	struct lin_op *ops;
	uint32_t ops_n;
	uint32_t *returns; /* indexes of ops, sorted by ret */
	struct lin_node *nodes;
	uint32_t slots_n, class_slots_n;
	struct lin_class *classes;
	uint32_t classes_n;
	uint64_t *calls;
	uint32_t *births, *deaths; /* class indexes, sorted by birth or death */
	/* junk: invocations of writes with unknown outcome whose value no
	 * operation sees */
	uint64_t *junk;
	uint32_t junk_n;
	/* next_reset[i] is the first return, at or after return i, at which an
	 * operation from some class can replace the value. */
	uint32_t *next_reset;
	/* sorted indexes of values; the target number targets_n is not in the
	 * array and means null (an absent key) */
	uint32_t *targets;
	uint32_t targets_n;
	/* indexed by target: number of unexecuted operations that see the
	 * target (sees_n) or create it (makes_n) */
	uint32_t *sees_n, *makes_n;
	/* indexed by target: an operation may see the target before any write
	 * has replaced the initial value; only for LIN_ANY with appends */
	bool *is_early;
	uint32_t nreads_n, appends_n, resets_n;
	bool has_append, has_nread;
	uint64_t initial;
	struct {
		void *p;
		size_t len;
	} allocs[LIN_ALLOCS_MAX];
	unsigned allocs_n;
};

/*
 * Prepare the search for these operations on one key.  The operations must be
 * sorted by invocation.  Only operations in the range are included.  An
 * operation that is open at the start or end of the range may have taken effect
 * inside or outside the range.
 *
 * Return 0 or -ENOMEM.  The caller must call lin_release(), even after an
 * error.
 */
int lin_build(struct lin_problem *, const struct history *,
    const size_t *op_numbers, size_t n, const struct lin_range *);
void lin_release(struct lin_problem *);

/* Return the target that is equal to a state, or LIN_NONE. */
uint32_t lin_target(const struct lin_problem *, uint64_t state);
/* Return the state for the first len bytes of a target. */
uint64_t lin_prefix(const struct lin_problem *, uint32_t target, uint32_t len);
/* Return the state after appending a value.  `state` is not LIN_ANY. */
uint64_t lin_append(const struct lin_problem *, uint64_t state, uint32_t value);
/* Return true if the target begins with the bytes of the state. */
bool lin_begins(const struct lin_problem *, uint64_t state, uint32_t target);

/* A position in the list of guesses.  A zeroed struct is the beginning. */
struct lin_guess {
	uint32_t target, len;
};

/*
 * Set *state to the next initial value that is worth trying before an append.
 * At least one operation must be unexecuted.  Return false after the last one.
 */
bool lin_next_guess(
    const struct lin_problem *, struct lin_guess *, uint64_t *state);

enum lin_answer {
	LIN_YES,
	LIN_NO,
	LIN_OUT_OF_CONFIGS,
	LIN_OUT_OF_MEMORY,
	LIN_EXPIRED
};

struct lin_search {
	uint64_t configs_max, configs;
	bool (*expired_cb)(void *arg);
	void *expired_arg;
};

/*
 * Run the search.  The search changes the problem, so afterwards the caller can
 * only release the problem.
 */
enum lin_answer lin_solve(struct lin_problem *, struct lin_search *);

#endif
