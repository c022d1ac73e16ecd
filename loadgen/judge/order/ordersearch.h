/*
 * ordersearch.h - the state of the replay of a key, for orderreplay.c and
 * ordersearch.c.
 *
 * A "point" is a write or read with a known revision.  Points are sorted by
 * revision.  The replay proceeds from point to point.  An operation without a
 * revision is called "loose".  If a result requires a loose write, the replay
 * inserts this write between two points.
 *
 * A loose read is complete when the current value matches its result.  If the
 * replay later inserts a write that must precede this read, the replay has to
 * find a new match for the read.
 */
#ifndef LOADGEN_JUDGE_ORDER_ORDERSEARCH_H
#define LOADGEN_JUDGE_ORDER_ORDERSEARCH_H

#include "loadgen/judge/order/orderreplay.h"

/*
 * The value of a key, represented by its length and a hash.  This saves time,
 * because values are compared often and can be long.
 */
struct text {
	uint64_t hash, len; /* `len` is TEXT_NULL if the key is absent */
};
#define TEXT_NULL UINT64_MAX

struct point {
	enum point_kind {
		POINT_WRITE,
		POINT_READ,
		/* the first possible revision of a loose operation */
		POINT_PASS,
		POINT_END
	} kind;
	uint64_t rev;
	const struct item *it;
	/* The next point that requires a certain value or replaces the
	 * current value.  This can be the point itself. */
	size_t decider;
};

/* An operation without a revision. */
struct loose {
	const struct item *it;
	const struct history_op *op;
	uint64_t ret;	 /* HISTORY_NEVER: outcome unknown */
	uint32_t result; /* the new value, or the appended value */
	bool is_read;
	/* a put with unknown outcome whose value no operation needs */
	bool is_spare;
	uint8_t state;
};
enum {
	LOOSE_DUE,   /* the operation has no position yet */
	LOOSE_FOUND, /* a read that matched, or a delete of an absent key */
	LOOSE_PLACED /* a write with a position */
};

/* The current position of the replay. */
struct position {
	size_t at; /* the next point */
	uint64_t rev;
	struct text text;
	uint64_t changed; /* revision at which the text was written */
	size_t writer;	  /* operation that wrote the text, or SIZE_MAX */
	/* all loose operations before this index are complete */
	size_t head;
	size_t due;  /* no loose operation before this index is due */
	size_t tail; /* all loose operations at or after this index are due */
	/* used operations with unknown outcome, as a sum of hashes */
	uint64_t used;
	size_t spare; /* the spare puts before this index are in use */
	/* No operation has seen the effect of the last inserted write yet.  The
	 * search must not overwrite the value until an operation has seen it,
	 * because the write would then have no effect and could be omitted. */
	bool is_idle;
};

/* The earlier state of a loose operation, saved for backtracking. */
struct undo {
	size_t loose;
	uint8_t state;
};

/* A position to which the search can return. */
struct frame {
	struct position before;
	size_t undos_n;
	/* choices before this index belong to earlier frames */
	size_t choices_n;
	bool is_listed;
};

/* Maximum number of initial values that the replay tries for one key. */
#define INITIAL_TEXTS_MAX 256

/* The values that a key may have had before the history. */
struct initial {
	const struct order *o;
	bool *is_appended; /* indexed by value */
	uint32_t *lens;	   /* distinct lengths of appended values, sorted */
	size_t lens_n;
	struct text texts[INITIAL_TEXTS_MAX];
	size_t texts_n;
	bool is_incomplete; /* a limit was reached; more values are possible */
};

struct search {
	struct order *o;
	struct text *texts; /* indexed by value */
	bool *is_sought;    /* indexed by value: an operation needs it */
	uint32_t group;
	struct initial initial;
	struct position now;
	struct point *points;
	size_t points_n;
	/* The loose operations in three parts.  From 0 to loose_n: completed
	 * operations, sorted by call.  From loose_n to spare_n: operations
	 * with unknown outcome, sorted by result.  From spare_n to all_n:
	 * spare operations, sorted by call.  These are puts with unknown
	 * outcome whose value no operation needs. */
	struct loose *loose;
	size_t loose_n, spare_n, all_n;
	bool has_appends;
	struct undo *undos;
	struct frame *frames;
	size_t *choices;
	uint32_t *wanted;
	uint64_t *failed; /* hashes of positions without a solution */
	size_t undos_n, undos_cap, frames_n, frames_cap, choices_n, choices_cap,
	    wanted_n, wanted_cap, failed_n, failed_cap;
	size_t steps; /* remaining steps */
	size_t
	    next_check; /* check the time when this number of steps remains */
	/* The furthest point that the search has reached, and the reason why it
	 * could not pass this point. */
	size_t far;
	size_t culprit, other;
	const char *why;
	bool is_out_of_memory, is_expired;
};

/* ordertext.c */
struct text text_of(const struct intern_item *);
struct text text_join(struct text, struct text);
/*
 * Return true if v begins with the text.  An absent text counts as a prefix of
 * every value.  The time is proportional to the length of the text.
 */
bool text_begins(struct text, const struct intern_item *);
static inline bool
text_is(struct text a, struct text b)
{
	return a.hash == b.hash && a.len == b.len;
}

/*
 * Advance the replay past the next point.  Return false if this is impossible.
 * The search must then restore the position.  This function is defined in
 * orderreplay.c.
 */
bool search_pass_point(struct search *);
/*
 * Insert a loose write at the current position.  Return false if this is
 * impossible.  The search must then restore the position.
 */
bool search_insert(struct search *, size_t loose);
/*
 * Return true if this write can have a revision before the next point, and set
 * *rev to this revision.  Return false if no revision is free, or if an
 * operation that must come before this write has no position yet.
 */
bool search_has_room(struct search *, const struct loose *, uint64_t *rev);
struct text search_text(const struct search *, uint32_t value);

/* orderinitial.c */
/* Return 0 or -ENOMEM.  Call initial_release() even after an error. */
int initial_init(struct initial *, const struct order *);
void initial_release(struct initial *);
/*
 * List the possible initial values of one key, except "absent".  The items must
 * be sorted by invocation.  Return 0 or -ENOMEM.
 */
int initial_list(struct initial *, const struct search *,
    const struct item *first, const struct item *end);

/* ordersearch.c */
uint64_t search_mix(uint64_t hash, uint64_t n);
/* Reduce the remaining steps by the cost of examining n elements. */
void search_spend(struct search *, size_t n);
/*
 * Replay a key.  Return 0 if the replay explains all results, or 1 if that is
 * impossible.  Return -ENOMEM, or -EAGAIN if the limit for steps or time was
 * reached.
 */
int search_run(struct search *);
void search_release(struct search *);

#endif
