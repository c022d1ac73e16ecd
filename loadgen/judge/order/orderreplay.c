/*
 * orderreplay.c - check whether the order of the revisions explains all
 * results.  ordersearch.h explains points and loose operations.
 */
#include "loadgen/judge/order/orderreplay.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "loadgen/judge/order/ordersearch.h"

/* ---- the current value --------------------------------------------------- */

struct text
search_text(const struct search *s, uint32_t value)
{
	return value == HISTORY_NULL ? (struct text){0, TEXT_NULL}
				     : s->texts[value];
}

/*
 * Return true if the current value explains the result of the operation.  For a
 * delete, return true only if the key was already absent, so that the delete
 * found nothing.
 */
static bool
matches_value(const struct search *s, const struct history_op *op)
{
	if (op->f == HISTORY_CAS)
		return text_is(s->now.text, search_text(s, op->arg)) ==
		       op->swapped;
	return text_is(s->now.text,
	    search_text(s, op->f == HISTORY_GET ? op->out : HISTORY_NULL));
}

/*
 * Store the reason for a failure, unless an earlier attempt got at least as
 * far.  Return false.
 */
static bool
set_failure(struct search *s, size_t op, size_t other, const char *why)
{
	if (s->culprit == SIZE_MAX || s->now.at > s->far) {
		s->far = s->now.at;
		s->culprit = op;
		s->other = other;
		s->why = why;
	}
	return false;
}

static bool
fail_loose(struct search *s, const struct loose *l)
{
	/* If several operations have no possible position at the same point,
	 * report the last one. */
	if (s->now.at == s->far && s->culprit != SIZE_MAX &&
	    s->culprit < l->it->op && !s->o->h->ops[s->culprit].has_rev)
		s->culprit = SIZE_MAX;
	return set_failure(s, l->it->op, s->now.writer,
	    l->op->f == HISTORY_GET ? "a read returned a value that the key "
				      "did not have at any possible revision"
	    : history_is_refused(l->op)
		? "a cas was refused, but the key had the expected value at "
		  "every possible revision"
	    : l->op->f == HISTORY_CAS
		? "a cas succeeded, but the key did not have the expected "
		  "value at any possible revision"
		: "a write without a revision has no possible position in the "
		  "order");
}

/* ---- operations without revision ----------------------------------------- */

static void
set_state(struct search *s, size_t loose, uint8_t state)
{
	s->undos[s->undos_n++] = (struct undo){loose, s->loose[loose].state};
	s->loose[loose].state = state;
	if (loose < s->loose_n && loose >= s->now.tail)
		s->now.tail = loose + 1;
	if (state == LOOSE_DUE && loose < s->now.due)
		s->now.due = loose;
}

/*
 * Return true if the replay has passed the last possible revision of this
 * operation.  A write needs a revision after the current one.  A read, or a
 * delete of an absent key, can have the current revision.
 */
static bool
is_too_late(const struct search *s, const struct loose *l)
{
	return l->is_read || l->op->f == HISTORY_DELETE
		   ? l->it->until < s->now.rev
		   : l->it->until <= s->now.rev;
}

/*
 * Match the current value against the operations that have no revision.  A read
 * matches if it returned this value, and a delete matches if the key is absent.
 * Call this function after each change of the value or the revision.  Return
 * false if the replay is past the last possible revision of an unmatched
 * operation.
 */
static bool
match_loose(struct search *s)
{
	size_t i, first = s->now.due, due = SIZE_MAX;
	uint64_t ret = HISTORY_NEVER;
	struct loose *l;

	for (i = first; i < s->loose_n; i++) {
		l = &s->loose[i];
		if (l->it->rev > s->now.rev || l->op->call > ret)
			break;
		if (l->state != LOOSE_DUE)
			continue;
		if (is_too_late(s, l))
			return fail_loose(s, l);
		if ((l->is_read || l->op->f == HISTORY_DELETE) &&
		    matches_value(s, l->op)) {
			set_state(s, i, LOOSE_FOUND);
			s->now.is_idle = false;
			continue;
		}
		if (due == SIZE_MAX)
			due = i;
		if (l->ret < ret)
			ret = l->ret;
	}
	search_spend(s, i - first);
	s->now.due = due != SIZE_MAX ? due : i;
	for (; s->now.head < s->now.due; s->now.head++) {
		l = &s->loose[s->now.head];
		if (l->state == LOOSE_FOUND && !is_too_late(s, l))
			break;
	}
	return true;
}

/*
 * Return the highest revision that the write `l` can have if it precedes the
 * next operation in s->points.
 */
static uint64_t
last_before_next(const struct search *s, const struct loose *l)
{
	const struct point *p = &s->points[s->now.at];

	/* Two deletes can share a revision.  If the delete at the next point
	 * found nothing, it may have reported the revision that the delete `l`
	 * created. */
	if (p->kind != POINT_WRITE || p->rev == 0 ||
	    (l->op->f == HISTORY_DELETE &&
		s->o->h->ops[p->it->op].f == HISTORY_DELETE))
		return p->rev;
	return p->rev - 1;
}

/*
 * Return an operation that must precede `op` but is not yet placed in the
 * order.  Return NULL if there is no such operation.
 */
static const struct loose *
due_before(struct search *s, const struct history_op *op)
{
	const struct loose *l = NULL;
	size_t i;

	for (i = s->now.due;
	     i < s->loose_n && l == NULL && s->loose[i].op->call < op->call;
	     i++)
		if (s->loose[i].state == LOOSE_DUE &&
		    s->loose[i].ret < op->call)
			l = &s->loose[i];
	search_spend(s, i - s->now.due);
	return l;
}

bool
search_has_room(struct search *s, const struct loose *l, uint64_t *rev)
{
	uint64_t last = last_before_next(s, l),
		 above = s->now.rev > l->it->rev ? s->now.rev : l->it->rev;

	if (last > l->it->until)
		last = l->it->until;
	*rev = order_next_free(s->o, s->group, above);
	return *rev <= last && due_before(s, l->op) == NULL;
}

bool
search_insert(struct search *s, size_t loose)
{
	struct loose *l = &s->loose[loose], *other;
	const struct history_op *op = l->op;
	struct text text = search_text(s, l->result);
	/* True if the search may omit this write when no other operation sees
	 * its effect. */
	bool is_free = loose >= s->loose_n || l->state == LOOSE_FOUND;
	uint64_t rev;
	size_t i;

	if (!search_has_room(s, l, &rev) ||
	    (op->f == HISTORY_CAS &&
		!text_is(s->now.text, search_text(s, op->arg))) ||
	    (op->f == HISTORY_DELETE && s->now.text.len == TEXT_NULL))
		return false;
	if (op->f == HISTORY_APPEND)
		text = text_join(s->now.text, text);
	else if (op->f != HISTORY_CAS && s->now.is_idle)
		return false;
	for (i = s->now.head; i < s->now.tail; i++) {
		other = &s->loose[i];
		if (other->state != LOOSE_FOUND)
			continue;
		if (other->ret < op->call)
			set_state(s, i, LOOSE_PLACED);
		else if (other->op->call > l->ret)
			set_state(s, i, LOOSE_DUE);
	}
	search_spend(s, i - s->now.head);
	set_state(s, loose, LOOSE_PLACED);
	if (loose >= s->loose_n)
		s->now.used += search_mix(search_mix(1, loose), loose);
	s->now.rev = s->now.changed = rev;
	s->now.text = text;
	s->now.writer = l->it->op;
	s->now.is_idle = is_free;
	return match_loose(s);
}

/* ---- points -------------------------------------------------------------- */

/*
 * Check a delete that removed a value and has the same revision as other
 * deletes.  At most one of these deletes is allowed to remove a value.
 */
static bool
check_shared_delete(struct search *s, const struct item *it)
{
	struct claim *c = order_find_claim(s->o, it->group, it->rev);

	if (c->remover != NULL && c->remover != it)
		return set_failure(s, it->op, s->now.writer,
		    "two deletes with the same revision both removed a value");
	/* If the key has operations without revisions, one of them may have
	 * deleted the value before this delete.  Skip the check in that
	 * case. */
	if (s->all_n == 0)
		c->remover = it;
	return true;
}

static bool
pass_write(struct search *s, const struct point *p)
{
	const struct history_op *op = &s->o->h->ops[p->it->op];
	const struct loose *due;
	struct text text =
	    search_text(s, op->f == HISTORY_CAS	     ? op->arg2
			   : op->f == HISTORY_DELETE ? HISTORY_NULL
						     : op->arg);

	if (op->f == HISTORY_CAS && !matches_value(s, op))
		return set_failure(s, p->it->op, s->now.writer,
		    "a cas succeeded, although the key did not have the "
		    "expected value");
	/* A delete that found nothing reports the revision of another write.
	 * Operations that precede this delete can therefore have the same
	 * revision as the delete. */
	if (op->f == HISTORY_DELETE && s->now.text.len == TEXT_NULL) {
		s->now.rev = p->rev;
		if (!match_loose(s))
			return false;
	}
	due = op->f == HISTORY_DELETE ? due_before(s, op) : NULL;
	if (due != NULL)
		return fail_loose(s, due);
	if (op->f == HISTORY_APPEND)
		text = text_join(s->now.text, text);
	else if (op->f == HISTORY_CAS)
		s->now.is_idle = false;
	else if (p->it->is_shared && s->now.text.len == TEXT_NULL)
		s->now.is_idle = false; /* this delete needs an absent key */
	else if (s->now.is_idle)
		return false;
	if (p->it->is_shared && s->now.text.len != TEXT_NULL &&
	    !check_shared_delete(s, p->it))
		return false;
	if (op->f != HISTORY_APPEND && op->f != HISTORY_CAS)
		s->now.is_idle = false;
	if (op->f != HISTORY_DELETE || s->now.text.len != TEXT_NULL)
		s->now.changed = p->rev;
	s->now.text = text;
	s->now.writer = p->it->op;
	return true;
}

static bool
pass_end(struct search *s)
{
	size_t i;

	if (s->now.is_idle)
		return false;
	for (i = s->now.due; i < s->loose_n; i++)
		if (s->loose[i].state == LOOSE_DUE)
			return fail_loose(s, &s->loose[i]);
	s->now.at++;
	return true;
}

bool
search_pass_point(struct search *s)
{
	const struct point *p = &s->points[s->now.at];
	const struct history_op *op;

	if (p->kind == POINT_END)
		return pass_end(s);
	if (p->kind == POINT_WRITE && !pass_write(s, p))
		return false;
	if (p->kind == POINT_READ) {
		op = &s->o->h->ops[p->it->op];
		if (!matches_value(s, op))
			return set_failure(s, p->it->op, s->now.writer,
			    op->f == HISTORY_GET
				? "a read did not return the value that the "
				  "key had at the reported revision"
			    : op->f == HISTORY_CAS
				? "a cas was refused, although the key had the "
				  "expected value"
				: "a delete reported the revision of another "
				  "write, although the key existed");
		/* The read has reported the revision of its record, so the
		 * record must not have changed after that revision. */
		if (op->rev < p->rev && s->now.changed > op->rev)
			return set_failure(s, p->it->op, s->now.writer,
			    "a read reported a revision lower than that of the "
			    "last write to its key");
		s->now.is_idle = false;
	}
	if (s->now.rev < p->rev)
		s->now.rev = p->rev;
	s->now.at++;
	return match_loose(s);
}

/* ---- replay a key -------------------------------------------------------- */

static int
compare_points(const void *va, const void *vb)
{
	const struct point *a = va, *b = vb;

	if (a->rev != b->rev)
		return a->rev < b->rev ? -1 : 1;
	if (a->kind != b->kind)
		return a->kind < b->kind ? -1 : 1;
	return (a->it->op > b->it->op) - (a->it->op < b->it->op);
}

static int
compare_unknown_ops(const void *va, const void *vb)
{
	const struct loose *a = va, *b = vb;

	if (a->is_spare != b->is_spare)
		return a->is_spare ? 1 : -1;
	if (a->is_spare)
		return (a->it->op > b->it->op) - (a->it->op < b->it->op);
	if (a->result != b->result)
		return a->result < b->result ? -1 : 1;
	if (a->op->f != b->op->f)
		return a->op->f < b->op->f ? -1 : 1;
	if (a->op->arg != b->op->arg)
		return a->op->arg < b->op->arg ? -1 : 1;
	return (a->it->op > b->it->op) - (a->it->op < b->it->op);
}

static struct loose
make_loose(const struct search *s, const struct item *it)
{
	const struct history_op *op = &s->o->h->ops[it->op];
	struct loose l = {.it = it,
	    .op = op,
	    .ret = HISTORY_NEVER,
	    .result = HISTORY_NULL,
	    .state = LOOSE_DUE};

	if (it->role == ROLE_LOOSE)
		l.ret = op->ret;
	l.is_read = op->f == HISTORY_GET || history_is_refused(op);
	if (op->f == HISTORY_CAS)
		l.result = op->arg2;
	else if (op->f == HISTORY_PUT || op->f == HISTORY_APPEND)
		l.result = op->arg;
	l.is_spare = it->role == ROLE_UNKNOWN && op->f == HISTORY_PUT &&
		     !s->is_sought[op->arg];
	return l;
}

static void
link_deciders(struct search *s)
{
	size_t i, decider = s->points_n - 1;
	const struct history_op *op;
	const struct point *p;

	for (i = s->points_n; i > 0; i--) {
		p = &s->points[i - 1];
		op = p->it != NULL ? &s->o->h->ops[p->it->op] : NULL;
		if ((p->kind == POINT_READ && !history_is_refused(op)) ||
		    (p->kind == POINT_WRITE && op->f != HISTORY_APPEND))
			decider = i - 1;
		s->points[i - 1].decider = decider;
	}
}

/*
 * Collect the operations of a key: in s->points if they have a revision,
 * otherwise in s->loose.  The items must be sorted by invocation.
 */
static void
list_points(struct search *s, const struct item *first, const struct item *end)
{
	const struct item *it;
	struct loose *l;

	s->points_n = s->loose_n = 0;
	s->has_appends = false;
	s->group = s->o->group[first->key];
	for (it = first; it < end; it++) {
		if (it->role == ROLE_NONE)
			continue;
		s->has_appends |= s->o->h->ops[it->op].f == HISTORY_APPEND;
		if (it->role == ROLE_WRITE || it->role == ROLE_READ)
			s->points[s->points_n++] = (struct point){
			    it->role == ROLE_WRITE ? POINT_WRITE : POINT_READ,
			    it->rev, it, 0};
		if (it->role != ROLE_LOOSE)
			continue;
		l = &s->loose[s->loose_n++];
		*l = make_loose(s, it);
		if (l->is_read || l->op->f == HISTORY_DELETE)
			s->points[s->points_n++] =
			    (struct point){POINT_PASS, it->rev, it, 0};
	}
	s->all_n = s->spare_n = s->loose_n;
	for (it = first; it < end; it++) {
		if (it->role != ROLE_UNKNOWN)
			continue;
		s->loose[s->all_n] = make_loose(s, it);
		s->spare_n += !s->loose[s->all_n++].is_spare;
	}
	if (s->all_n > s->loose_n)
		qsort(s->loose + s->loose_n, s->all_n - s->loose_n,
		    sizeof(*s->loose), compare_unknown_ops);
	if (s->points_n > 0)
		qsort(
		    s->points, s->points_n, sizeof(*s->points), compare_points);
	s->points[s->points_n++] =
	    (struct point){POINT_END, UINT64_MAX - 1, NULL, 0};
	link_deciders(s);
}

/* Replay the key from this initial value.  Return like search_run(). */
static int
replay_from(struct search *s, struct text initial)
{
	for (size_t i = 0; i < s->all_n; i++)
		s->loose[i].state = LOOSE_DUE;
	s->now = (struct position){
	    .text = initial, .writer = SIZE_MAX, .spare = s->spare_n};
	return search_run(s);
}

/*
 * Replay the key from each possible initial value, until one of them explains
 * all results.  `result` is the result for an absent key.  Return like
 * search_run().
 */
static int
replay_from_any(struct search *s, const struct item *first,
    const struct item *end, int result)
{
	struct initial *in = &s->initial;
	int err;

	if (initial_list(in, s, first, end) < 0)
		return -ENOMEM;
	for (size_t i = 0; i < in->texts_n && !s->is_expired; i++) {
		err = replay_from(s, in->texts[i]);
		if (err == 0 || err == -ENOMEM)
			return err;
		if (err == -EAGAIN)
			result = err;
	}
	if (!in->is_incomplete)
		return result;
	s->why = "a key has too many possible initial values";
	return -EAGAIN;
}

static int
replay_key(struct search *s, const struct item *first, const struct item *end)
{
	int err;

	list_points(s, first, end);
	s->far = 0;
	s->why = "operations without a revision have too many possible "
		 "positions in the order";
	s->culprit = SIZE_MAX;
	err = replay_from(s, search_text(s, HISTORY_NULL));
	if (s->o->initial_any && (err == 1 || err == -EAGAIN))
		err = replay_from_any(s, first, end, err);
	if (err == -EAGAIN) {
		order_set_undecided(s->o,
		    s->culprit != SIZE_MAX ? s->culprit : first->op, s->why);
		if (!s->is_expired)
			return 0;
		s->o->res->limit = LINCHECK_TIME;
		return 1;
	}
	return err == 1 ? order_violation(s->o, s->culprit, s->other, s->why)
			: err;
}

static int
compare_items(const void *va, const void *vb)
{
	const struct item *a = va, *b = vb;

	if (a->key != b->key)
		return a->key < b->key ? -1 : 1;
	return (a->op > b->op) - (a->op < b->op);
}

static int
replay_keys(struct search *s)
{
	struct order *o = s->o;
	uint32_t value;
	size_t i, end;
	int err = 0;

	for (i = 0; i < o->h->values.items_n; i++)
		s->texts[i] = text_of(&o->h->values.items[i]);
	for (i = 0; i < o->h->ops_n; i++) {
		value = o->h->ops[i].f == HISTORY_CAS	? o->h->ops[i].arg
			: o->h->ops[i].f == HISTORY_GET ? o->h->ops[i].out
							: HISTORY_NULL;
		if (value != HISTORY_NULL)
			s->is_sought[value] = true;
	}
	for (i = 0; i < o->items_n && err == 0; i = end) {
		for (end = i;
		     end < o->items_n && o->items[end].key == o->items[i].key;
		     end++)
			;
		err = replay_key(s, &o->items[i], &o->items[end]);
	}
	return err;
}

int
order_replay(struct order *o)
{
	size_t values_n = o->h->values.items_n + 1, n = 0, i, first = 0;
	struct search s = {.o = o};
	int err = -ENOMEM;

	if (o->items_n > 0)
		qsort(o->items, o->items_n, sizeof(*o->items), compare_items);
	for (i = 0; i < o->items_n; i++) {
		if (o->items[i].key != o->items[first].key)
			first = i;
		if (i - first >= n)
			n = i - first + 1;
	}
	n++; /* for POINT_END */
	s.texts = membudget_alloc(o->budget, values_n * sizeof(*s.texts));
	s.is_sought = membudget_alloc(o->budget, values_n);
	s.points = membudget_alloc(o->budget, n * sizeof(*s.points));
	s.loose = membudget_alloc(o->budget, n * sizeof(*s.loose));
	if (s.texts != NULL && s.is_sought != NULL && s.points != NULL &&
	    s.loose != NULL &&
	    (!o->initial_any || initial_init(&s.initial, o) == 0))
		err = replay_keys(&s);
	initial_release(&s.initial);
	search_release(&s);
	membudget_free(o->budget, s.texts, values_n * sizeof(*s.texts));
	membudget_free(o->budget, s.is_sought, values_n);
	membudget_free(o->budget, s.points, n * sizeof(*s.points));
	membudget_free(o->budget, s.loose, n * sizeof(*s.loose));
	return err;
}
