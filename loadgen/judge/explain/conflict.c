/*
 * conflict.c - recognize the common kinds of violation.
 *
 * Each match_*() function is a complete proof.  It examines all operations on
 * the key, and never succeeds for a linearizable history.
 */
#include "loadgen/judge/explain/conflict.h"

#include <string.h>

/* Search at most this many bytes for the texts of appends. */
#define SCAN_LEN_MAX ((size_t)1 << 30)

/* An attempt to prove that the result of `op` is impossible. */
struct proof {
	struct conflict *c;
	const struct history *h;
	const struct history_op *op;
	size_t index;	/* of op */
	uint32_t value; /* the value that op saw or expected */
	bool initial_any;
};

/* The operations that can have produced the value in some period. */
struct sources {
	size_t count; /* includes the initial state */
	size_t last;  /* CONFLICT_NONE: at most the initial state */
};

void
conflict_add(struct conflict *c, size_t op, enum conflict_role role)
{
	size_t at = 0;

	while (at < c->ops_n && c->ops[at].op < op)
		at++;
	if (op == CONFLICT_NONE || (at < c->ops_n && c->ops[at].op == op))
		return;
	if (c->ops_n == CONFLICT_OPS_MAX) {
		c->omitted += role == CONFLICT_PARTY;
		return;
	}
	memmove(
	    &c->ops[at + 1], &c->ops[at], (c->ops_n - at) * sizeof(*c->ops));
	c->ops[at] = (struct conflict_op){op, role};
	c->ops_n++;
}

void
conflict_init(struct conflict *c, enum conflict_kind kind, size_t culprit)
{
	*c = (struct conflict){.kind = kind,
	    .culprit = culprit,
	    .witness = CONFLICT_NONE,
	    .source = CONFLICT_NONE,
	    .seer = CONFLICT_NONE,
	    .barrier = CONFLICT_NONE};
	conflict_add(c, culprit, CONFLICT_CULPRIT);
}

/* ---- facts about one operation ------------------------------------------ */

static bool
may_write(const struct history_op *op)
{
	return op->f != HISTORY_GET && op->result != HISTORY_FAIL &&
	       !history_is_refused(op);
}

/* Return true if the key has exactly this value after the operation works. */
static bool
leaves(const struct history_op *op, uint32_t value)
{
	switch (op->f) {
	case HISTORY_GET:
		return op->out == value;
	case HISTORY_PUT:
		return op->arg == value;
	case HISTORY_DELETE:
		return value == HISTORY_NULL;
	case HISTORY_CAS:
		return op->arg2 == value;
	default:
		return false;
	}
}

/* Return true if the key can have the value after the operation works. */
static bool
may_leave(const struct proof *p, const struct history_op *op)
{
	const struct intern_item *v, *tail;

	if (op->f != HISTORY_APPEND || p->value == HISTORY_NULL)
		return leaves(op, p->value);
	v = &p->h->values.items[p->value];
	tail = &p->h->values.items[op->arg];
	return tail->len == 0 ||
	       (tail->len <= v->len && memcmp(v->data + v->len - tail->len,
					   tail->data, tail->len) == 0);
}

/* Return true if the key cannot have the value after a completed operation. */
static bool
excludes_value(const struct proof *p, const struct history_op *op)
{
	return history_is_refused(op) ? op->arg == p->value : !may_leave(p, op);
}

static bool
replaces_value(const struct proof *p, const struct history_op *op)
{
	return may_write(op) && !may_leave(p, op);
}

/* Return true if the key has the value after a completed operation. */
static bool
ensures_value(const struct proof *p, const struct history_op *op)
{
	return !history_is_refused(op) && leaves(op, p->value);
}

/* Return true if the key had the value before a completed operation. */
static bool
sees_value(const struct proof *p, const struct history_op *op)
{
	if (op->f == HISTORY_CAS)
		return op->swapped && op->arg == p->value;
	return op->f == HISTORY_GET && op->out == p->value;
}

static bool
swaps_value(const struct proof *p, const struct history_op *op)
{
	return op->f == HISTORY_CAS && sees_value(p, op) && op->arg2 != op->arg;
}

/* ---- searches in the history -------------------------------------------- */

static bool
is_other(const struct proof *p, const struct history_op *op)
{
	return op->key == p->op->key && op != p->op;
}

/*
 * Find the successful operations that completed before `event` and pass the
 * test.  Return the one that began last.
 */
static size_t
find_before(const struct proof *p, uint64_t event,
    bool (*test)(const struct proof *, const struct history_op *))
{
	for (size_t i = p->h->ops_n; i-- > 0;) {
		const struct history_op *op = &p->h->ops[i];

		if (is_other(p, op) && op->result == HISTORY_OK &&
		    op->ret < event && test(p, op))
			return i;
	}
	return CONFLICT_NONE;
}

/* Return true if a write can take effect between two events. */
static bool
may_write_between(const struct history_op *op, uint64_t from, uint64_t to)
{
	return may_write(op) && op->call < to &&
	       (op->result == HISTORY_UNKNOWN || op->ret > from);
}

/*
 * Find the sources of the value between the operation `after` and the event
 * `to`.  If `after` is CONFLICT_NONE, begin with the initial state.
 */
static struct sources
find_sources(const struct proof *p, size_t after, uint64_t to)
{
	struct sources s = {0, CONFLICT_NONE};
	uint64_t from = after != CONFLICT_NONE ? p->h->ops[after].call : 0;

	if (after == CONFLICT_NONE)
		s.count = p->initial_any || p->value == HISTORY_NULL;
	for (size_t i = 0; i < p->h->ops_n; i++) {
		const struct history_op *op = &p->h->ops[i];

		if (is_other(p, op) && may_write_between(op, from, to) &&
		    may_leave(p, op)) {
			s.count++;
			s.last = i;
		}
	}
	return s;
}

/*
 * Return true if the key can get the value only once between two events.  Set
 * *source to the write, and *barrier to the operation that rules out older
 * sources.  Both can be CONFLICT_NONE.
 */
static bool
has_one_source(const struct proof *p, uint64_t from, uint64_t to,
    size_t *source, size_t *barrier)
{
	struct sources s = find_sources(p, CONFLICT_NONE, to);

	*barrier = CONFLICT_NONE;
	if (s.count > 1) {
		*barrier = find_before(p, from, excludes_value);
		s = find_sources(p, *barrier, to);
	}
	*source = s.last;
	return s.count == 1;
}

/* Store the parts of a successful proof.  Return true. */
static bool
conclude(const struct proof *p, enum conflict_kind kind, size_t witness,
    size_t source)
{
	conflict_init(p->c, kind, p->index);
	p->c->witness = witness;
	p->c->source = source;
	conflict_add(p->c, witness, CONFLICT_PARTY);
	conflict_add(p->c, source, CONFLICT_CONTEXT);
	return true;
}

/* For a read, add the write that may have produced its result. */
static void
add_origin(const struct proof *p, size_t op)
{
	struct proof read = *p;

	read.op = &p->h->ops[op];
	read.value = read.op->out;
	if (read.op->f == HISTORY_GET)
		conflict_add(p->c,
		    find_sources(&read, CONFLICT_NONE, read.op->ret).last,
		    CONFLICT_CONTEXT);
}

/* ---- proofs ------------------------------------------------------------- */

/* Prove that no operation had written the value. */
static bool
match_unwritten(const struct proof *p)
{
	size_t witness = find_before(p, p->op->call, excludes_value);
	size_t source = CONFLICT_NONE;
	enum conflict_kind kind = CONFLICT_NEVER_WRITTEN;

	if (p->value == HISTORY_NULL ||
	    find_sources(p, CONFLICT_NONE, p->op->ret).last != CONFLICT_NONE ||
	    (p->initial_any && witness == CONFLICT_NONE))
		return false;
	for (size_t i = 0; i < p->h->ops_n; i++) {
		const struct history_op *op = &p->h->ops[i];

		if (!is_other(p, op) || op->f == HISTORY_GET ||
		    !leaves(op, p->value))
			continue;
		if (op->call < p->op->ret) {
			kind = CONFLICT_FAILED_WRITE;
			source = i;
		} else if (source == CONFLICT_NONE && may_write(op)) {
			kind = CONFLICT_FUTURE_WRITE;
			source = i;
		}
	}
	conclude(
	    p, kind, p->initial_any ? witness : CONFLICT_NONE, CONFLICT_NONE);
	p->c->source = source;
	conflict_add(p->c, source, CONFLICT_PARTY);
	p->c->assumes_absent = witness == CONFLICT_NONE;
	return true;
}

/* Prove that two cas operations replaced the result of the same write. */
static bool
match_double_cas(const struct proof *p)
{
	size_t seer, source, barrier;
	uint64_t from;

	if (!swaps_value(p, p->op) ||
	    (seer = find_before(p, p->op->ret, swaps_value)) == CONFLICT_NONE)
		return false;
	from = p->h->ops[seer < p->index ? seer : p->index].call;
	if (!has_one_source(p, from, p->op->ret, &source, &barrier))
		return false;
	conclude(p, CONFLICT_DOUBLE_CAS, seer, source);
	p->c->barrier = barrier;
	conflict_add(p->c, barrier, CONFLICT_CONTEXT);
	return true;
}

/* Return the last event at which a write can undo appends before p->op. */
static uint64_t
find_last_reset(const struct proof *p)
{
	uint64_t reset = 0;

	for (size_t i = 0; i < p->h->ops_n; i++) {
		const struct history_op *op = &p->h->ops[i];

		if (is_other(p, op) && op->f != HISTORY_APPEND &&
		    may_write_between(op, reset, p->op->ret))
			reset =
			    op->result == HISTORY_OK ? op->ret : HISTORY_NEVER;
	}
	return reset;
}

/*
 * Find the text of an append in the value, at or after offset `from`.  Return
 * the offset after the text, or SIZE_MAX.
 */
static size_t
find_text(const struct proof *p, size_t append, size_t from)
{
	const struct intern_item *v = &p->h->values.items[p->value];
	const struct intern_item *text =
	    &p->h->values.items[p->h->ops[append].arg];
	const uint8_t *at;

	if (text->len == 0)
		return from;
	if (text->len > v->len - from)
		return SIZE_MAX;
	at = memmem(v->data + from, v->len - from, text->data, text->len);
	return at != NULL ? (size_t)(at - v->data) + text->len : SIZE_MAX;
}

/* Prove that the value lacks an append, or has two in the wrong order. */
static bool
match_appends(const struct proof *p)
{
	size_t later = CONFLICT_NONE, tries, end;
	uint64_t reset = find_last_reset(p);

	if (p->value == HISTORY_NULL)
		return false;
	tries =
	    1 + SCAN_LEN_MAX / ((size_t)p->h->values.items[p->value].len + 1);
	for (size_t i = p->index; i-- > 0 && tries > 0;) {
		const struct history_op *op = &p->h->ops[i];

		if (!is_other(p, op) || op->f != HISTORY_APPEND ||
		    op->result != HISTORY_OK || op->call < reset ||
		    op->ret > p->op->call)
			continue;
		tries--;
		end = find_text(p, i, 0);
		if (end == SIZE_MAX)
			return conclude(
			    p, CONFLICT_LOST_APPEND, i, CONFLICT_NONE);
		if (later != CONFLICT_NONE && op->ret < p->h->ops[later].call &&
		    find_text(p, later, end) == SIZE_MAX) {
			conclude(
			    p, CONFLICT_APPEND_ORDER, later, CONFLICT_NONE);
			p->c->source = i;
			conflict_add(p->c, i, CONFLICT_PARTY);
			return true;
		}
		later = i;
	}
	return false;
}

/* Prove that the key lost the value before the operation, and for good. */
static bool
match_stale(const struct proof *p,
    bool (*test)(const struct proof *, const struct history_op *))
{
	size_t witness = find_before(p, p->op->call, test), source;

	if (witness == CONFLICT_NONE ||
	    find_sources(p, witness, p->op->ret).count > 0)
		return false;
	source = find_sources(p, CONFLICT_NONE, p->op->ret).last;
	/* An append is not known to have produced exactly this value. */
	if (p->value == HISTORY_NULL ||
	    (source != CONFLICT_NONE && p->h->ops[source].f == HISTORY_APPEND))
		source = CONFLICT_NONE;
	conclude(p, p->value == HISTORY_NULL ? CONFLICT_LOST : CONFLICT_STALE,
	    witness, source);
	add_origin(p, witness);
	return true;
}

/* Prove that the value came, went and returned, but has only one source. */
static bool
match_repeated(const struct proof *p)
{
	size_t witness = find_before(p, p->op->call, excludes_value);
	size_t seer = witness, source, barrier;

	if (witness == CONFLICT_NONE)
		return false;
	if (!sees_value(p, &p->h->ops[witness]))
		seer = find_before(p, p->h->ops[witness].call, sees_value);
	if (seer == CONFLICT_NONE ||
	    !has_one_source(
		p, p->h->ops[seer].call, p->op->ret, &source, &barrier) ||
	    source == CONFLICT_NONE)
		return false;
	conclude(p, CONFLICT_REPEATED, witness, CONFLICT_NONE);
	p->c->seer = seer != witness ? seer : CONFLICT_NONE;
	p->c->source = source;
	p->c->barrier = barrier;
	conflict_add(p->c, seer, CONFLICT_PARTY);
	conflict_add(p->c, source, CONFLICT_CONTEXT);
	conflict_add(p->c, barrier, CONFLICT_CONTEXT);
	return true;
}

static bool
reads_other_value(const struct proof *p, const struct history_op *op)
{
	return op->f == HISTORY_GET && op->out != p->value;
}

/* Prove that two reads differ, although no write can separate them. */
static bool
match_disagreement(const struct proof *p)
{
	size_t witness = find_before(p, p->op->ret, reads_other_value);
	uint64_t from;

	if (p->op->f != HISTORY_GET || witness == CONFLICT_NONE)
		return false;
	from = p->h->ops[witness < p->index ? witness : p->index].call;
	for (size_t i = 0; i < p->h->ops_n; i++)
		if (is_other(p, &p->h->ops[i]) &&
		    may_write_between(&p->h->ops[i], from, p->op->ret))
			return false;
	conclude(p, CONFLICT_DISAGREEMENT, witness, CONFLICT_NONE);
	add_origin(p, witness);
	add_origin(p, p->index);
	return true;
}

/* Prove that the key had the expected value during the whole refused cas. */
static bool
match_wrong_refusal(const struct proof *p)
{
	size_t witness = find_before(p, p->op->call, ensures_value);

	if (witness == CONFLICT_NONE)
		return false;
	for (size_t i = 0; i < p->h->ops_n; i++) {
		const struct history_op *op = &p->h->ops[i];

		if (is_other(p, op) && !leaves(op, p->value) &&
		    may_write_between(op, p->h->ops[witness].call, p->op->ret))
			return false;
	}
	return conclude(p, CONFLICT_WRONG_REFUSAL, witness, CONFLICT_NONE);
}

bool
conflict_match(
    struct conflict *c, const struct history *h, size_t index, bool initial_any)
{
	const struct history_op *op = &h->ops[index];
	const struct proof p = {c, h, op, index,
	    op->f == HISTORY_GET ? op->out : op->arg, initial_any};

	if (op->result != HISTORY_OK ||
	    (op->f != HISTORY_GET && op->f != HISTORY_CAS))
		return false;
	if (history_is_refused(op))
		return match_wrong_refusal(&p);
	/* A write is a clearer witness than a read, so try writes first. */
	return match_unwritten(&p) || match_double_cas(&p) ||
	       match_appends(&p) || match_stale(&p, replaces_value) ||
	       match_stale(&p, excludes_value) || match_repeated(&p) ||
	       match_disagreement(&p);
}

void
conflict_of_order(struct conflict *c, const struct history *h, bool initial_any,
    const struct ordercheck_result *res)
{
	for (size_t i = res->window_n; i-- > 0;)
		if (conflict_match(c, h, res->window[i], initial_any))
			return;
	conflict_init(c, CONFLICT_REVISIONS, res->culprit);
	c->why = res->why;
	for (size_t i = 0; i < res->window_n; i++)
		conflict_add(c, res->window[i], CONFLICT_PARTY);
}
