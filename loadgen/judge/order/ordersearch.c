/*
 * ordersearch.c - find positions for writes without revisions, so that the
 * order explains every observed value.  ordersearch.h explains points and loose
 * operations.
 *
 * The search proceeds from point to point, and inserts no writes while all
 * results match.  If a result does not match, or a write must come before the
 * next point, the search backtracks to the last point that has an untried
 * choice.  There it inserts a write that completed, or a write with unknown
 * outcome that creates a needed value.  The search remembers positions without
 * a solution, and does not try them again.
 */
#include "loadgen/judge/order/ordersearch.h"

#include <errno.h>
#include <string.h>

/*
 * The search of one key takes at most STEPS_MIN steps, plus STEPS_EACH steps
 * for each point.
 */
#define STEPS_MIN 1000000u
#define STEPS_EACH 64u
/*
 * Maximum length of s->wanted, the list of values that the next operations must
 * see.  If they need more values, the search tries writes of any value.
 */
#define WANTED_MAX 256u

/* Examining this many elements counts as one step. */
#define ELEMENTS_PER_STEP 256u
/* Interval for checking the time, in steps. */
#define EXPIRED_EVERY 4096u

void
search_spend(struct search *s, size_t n)
{
	n /= ELEMENTS_PER_STEP;
	s->steps -= n < s->steps ? n : s->steps;
}

/*
 * Make space for n more elements in an array.  The array may move.  This is
 * safe, because no other array contains pointers into it.
 */
static bool
make_room(struct search *s, void *array, size_t used, size_t n, size_t *cap,
    size_t size)
{
	size_t want = *cap;
	void *p;

	if (used + n <= *cap)
		return true;
	while (want < used + n)
		want = want == 0 ? 64 : want * 2;
	memcpy(&p, array, sizeof(p));
	p = membudget_grow(s->o->budget, p, *cap * size, want * size);
	if (p == NULL) {
		s->is_out_of_memory = true;
		return false;
	}
	memcpy(array, &p, sizeof(p));
	*cap = want;
	return true;
}

/* ---- positions without a solution ---------------------------------------- */

uint64_t
search_mix(uint64_t hash, uint64_t n)
{
	hash = (hash ^ n) * UINT64_C(0xff51afd7ed558ccd);
	return hash ^ hash >> 32;
}

static uint64_t
hash_position(struct search *s)
{
	const struct position *m = &s->now;
	uint64_t hash = search_mix(1, m->at);
	size_t i;

	hash = search_mix(search_mix(hash, m->rev), m->used);
	hash = search_mix(hash, m->changed);
	hash = search_mix(search_mix(hash, m->text.hash), m->text.len);
	hash = search_mix(hash, m->head * 2 + m->is_idle);
	for (i = m->head; i < m->tail; i++)
		if (s->loose[i].state != LOOSE_DUE)
			hash = search_mix(hash, i * 4 + s->loose[i].state);
	search_spend(s, i - m->head);
	return hash | 1;
}

static uint64_t *
failed_slot(const struct search *s, uint64_t hash)
{
	size_t i = hash >> 1 & (s->failed_cap - 1);

	while (s->failed[i] != 0 && s->failed[i] != hash)
		i = (i + 1) & (s->failed_cap - 1);
	return &s->failed[i];
}

static bool
has_failed(struct search *s)
{
	return s->failed_n > 0 && *failed_slot(s, hash_position(s)) != 0;
}

static void
add_failed(struct search *s)
{
	uint64_t *old = s->failed, *slot, hash = hash_position(s);
	size_t cap = s->failed_cap, i;

	if (s->failed_n * 2 >= cap) {
		s->failed_cap = cap == 0 ? 64 : cap * 2;
		s->failed = membudget_alloc(
		    s->o->budget, s->failed_cap * sizeof(*s->failed));
		if (s->failed == NULL) {
			s->failed = old;
			s->failed_cap = cap;
			s->is_out_of_memory = true;
			return;
		}
		for (i = 0; i < cap; i++)
			if (old[i] != 0)
				*failed_slot(s, old[i]) = old[i];
		membudget_free(s->o->budget, old, cap * sizeof(*old));
	}
	slot = failed_slot(s, hash);
	s->failed_n += *slot == 0;
	*slot = hash;
}

static void
free_failed(struct search *s)
{
	membudget_free(
	    s->o->budget, s->failed, s->failed_cap * sizeof(*s->failed));
	s->failed = NULL;
	s->failed_n = s->failed_cap = 0;
}

/* ---- useful writes ------------------------------------------------------- */

/*
 * The values that the next operations need: one of s->wanted or, if is_any is
 * set, any value except the current one.
 */
struct wanted {
	struct search *s;
	bool is_any;
	/* A read or a refused cas reported this revision of its record.  A
	 * write that creates the needed value must not have a higher
	 * revision. */
	uint64_t until;
};

static void
add_wanted(struct wanted *w, uint32_t value)
{
	struct search *s = w->s;
	size_t i;

	for (i = 0; i < s->wanted_n; i++)
		if (s->wanted[i] == value)
			return;
	if (s->wanted_n < WANTED_MAX)
		s->wanted[s->wanted_n++] = value;
	else
		w->is_any = true;
}

/*
 * Return true if `text` equals the value, or if later appends can turn `text`
 * into the value.
 */
static bool
can_become(struct search *s, struct text text, uint32_t value)
{
	const struct intern_item *v;

	if (text_is(text, search_text(s, value)))
		return true;
	if (!s->has_appends || value == HISTORY_NULL)
		return false;
	v = &s->o->h->values.items[value];
	if (text.len != TEXT_NULL && text.len > v->len)
		return false;
	search_spend(s, text.len != TEXT_NULL ? text.len : 0);
	return text_begins(text, v);
}

/*
 * Add to s->wanted the value that `op` must see.  A refused cas is an
 * exception: it must see any value other than op->arg.  If the key could have
 * the value op->arg at this cas, set w->is_any, because inserting any write may
 * then explain the refusal.  `text` is the current value.  `grows` means that
 * an append may extend `text` before `op`.
 */
static void
add_wanted_for(
    struct wanted *w, const struct history_op *op, struct text text, bool grows)
{
	struct search *s = w->s;

	if (history_is_refused(op))
		w->is_any |= text_is(text, search_text(s, op->arg)) ||
			     (grows && can_become(s, text, op->arg));
	else
		add_wanted(w, op->f == HISTORY_GET   ? op->out
			      : op->f == HISTORY_CAS ? op->arg
						     : HISTORY_NULL);
}

/*
 * Return true if a completed append is not yet placed in the order and can come
 * before revision `rev`.
 */
static bool
has_due_append(struct search *s, uint64_t rev)
{
	bool has_one = false;
	size_t i;

	if (!s->has_appends)
		return false;
	for (i = s->now.due;
	     i < s->loose_n && !has_one && s->loose[i].it->rev <= rev; i++)
		has_one = s->loose[i].state == LOOSE_DUE &&
			  s->loose[i].op->f == HISTORY_APPEND;
	search_spend(s, i - s->now.due);
	return has_one;
}

static bool
is_wanted(const struct wanted *w, const struct loose *l)
{
	struct search *s = w->s;
	struct text text = search_text(s, l->result);
	size_t i;

	if (l->op->f == HISTORY_CAS &&
	    !text_is(s->now.text, search_text(s, l->op->arg)))
		return false;
	if (w->is_any || (l->state == LOOSE_DUE && l->ret != HISTORY_NEVER))
		return true;
	if (l->op->f == HISTORY_APPEND)
		text = text_join(s->now.text, text);
	for (i = 0; i < s->wanted_n; i++)
		if (can_become(s, text, s->wanted[i]))
			return true;
	return false;
}

/*
 * Return the index of the first operation with unknown outcome whose `result`
 * is at least `value`.  These operations are sorted by `result`.
 */
static size_t
find_unknowns(const struct search *s, uint32_t value)
{
	size_t lo = s->loose_n, hi = s->spare_n, mid;

	while (lo < hi) {
		mid = lo + (hi - lo) / 2;
		if (s->loose[mid].result < value)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo;
}

/*
 * For each cas that creates a value in s->wanted, add the expected value of the
 * cas to s->wanted.
 */
static void
add_wanted_causes(struct wanted *w, size_t window_end)
{
	struct search *s = w->s;
	const struct loose *l;
	size_t i, k, from;

	for (i = 0; i < s->wanted_n && s->steps > 0; i++) {
		for (k = s->now.due; k < window_end; k++) {
			l = &s->loose[k];
			if (l->op->f == HISTORY_CAS && !l->is_read &&
			    l->state != LOOSE_PLACED &&
			    (l->result == s->wanted[i] || s->has_appends))
				add_wanted(w, l->op->arg);
		}
		search_spend(s, k - s->now.due);
		from = s->has_appends ? s->loose_n
				      : find_unknowns(s, s->wanted[i]);
		for (k = from;
		     k < s->spare_n &&
		     (s->has_appends || s->loose[k].result == s->wanted[i]);
		     k++) {
			l = &s->loose[k];
			if (l->op->f == HISTORY_CAS && l->state == LOOSE_DUE)
				add_wanted(w, l->op->arg);
		}
		search_spend(s, k - from);
	}
}

static bool
is_same(const struct loose *a, const struct loose *b)
{
	return a->op->f == b->op->f && a->op->arg == b->op->arg &&
	       a->result == b->result;
}

/*
 * Add to s->choices the operations with unknown outcome that can create a
 * needed value.  If several operations are equal, add only the earliest.
 */
static void
choose_unknowns(const struct wanted *w, size_t from, size_t end)
{
	struct search *s = w->s;
	const struct loose *l, *last = NULL;

	for (; from < end && s->steps > 0; from++) {
		l = &s->loose[from];
		s->steps--;
		if (l->state != LOOSE_DUE || (last != NULL && is_same(last, l)))
			continue;
		last = l;
		if (is_wanted(w, l))
			s->choices[s->choices_n++] = from;
	}
}

/*
 * Choose a write whose only purpose is to replace the current value.  Use a put
 * whose value no operation needs, because other writes may be needed later.
 * Take the earliest such put, because it fits wherever a later put would fit.
 * Return false if there is no such put, or no free revision for the put.
 */
static bool
choose_spare(struct search *s, uint64_t until)
{
	uint64_t rev;

	while (s->now.spare < s->all_n &&
	       s->loose[s->now.spare].state != LOOSE_DUE)
		s->now.spare++;
	if (s->now.spare == s->all_n ||
	    !search_has_room(s, &s->loose[s->now.spare], &rev) || rev > until)
		return false;
	s->choices[s->choices_n++] = s->now.spare;
	return true;
}

/*
 * Fill s->wanted with the values that the next operations must see.  Include
 * the operations up to the next `decider` (see struct point).  Also include
 * completed operations that have no revision and can precede the decider.
 */
static void
list_wanted(struct wanted *w)
{
	struct search *s = w->s;
	size_t decider = s->points[s->now.at].decider, i;
	const struct point *next = &s->points[decider], *p;
	struct text text = s->now.text;
	const struct history_op *op;
	const struct loose *l;
	bool grows = has_due_append(s, next->rev), has_grown = grows;

	s->wanted_n = 0;
	for (i = s->now.at; i <= decider && s->steps > 0; i++) {
		p = &s->points[i];
		op = p->it != NULL ? &s->o->h->ops[p->it->op] : NULL;
		s->steps--;
		if (p->kind == POINT_READ ||
		    (p->kind == POINT_WRITE &&
			(op->f == HISTORY_CAS || p->it->is_shared)))
			add_wanted_for(w, op, text, grows);
		if (p->kind == POINT_READ && op->rev < p->rev &&
		    op->rev < w->until)
			w->until = op->rev;
		if (p->kind != POINT_WRITE || op->f != HISTORY_APPEND)
			continue;
		text = text_join(text, search_text(s, op->arg));
		has_grown = true;
	}
	for (i = s->now.due; i < s->loose_n && s->steps > 0; i++) {
		l = &s->loose[i];
		if (l->it->rev > next->rev)
			break;
		s->steps--;
		if (l->state == LOOSE_DUE &&
		    (l->is_read || l->op->f == HISTORY_CAS ||
			l->op->f == HISTORY_DELETE))
			add_wanted_for(w, l->op, s->now.text, has_grown);
	}
	add_wanted_causes(w, i);
}

/*
 * Add to s->choices the writes that can precede the next operation with a known
 * revision.  The search tries the choices in reverse order, so put the best
 * write last.
 */
static bool
list_choices(struct search *s)
{
	struct wanted w = {s, false, UINT64_MAX};
	uint64_t rev = s->points[s->now.at].rev, ret = HISTORY_NEVER;
	const struct loose *l;
	size_t i, end;

	if (!make_room(s, &s->choices, s->choices_n, s->all_n, &s->choices_cap,
		sizeof(*s->choices)) ||
	    !make_room(s, &s->wanted, 0, WANTED_MAX, &s->wanted_cap,
		sizeof(*s->wanted)))
		return false;
	list_wanted(&w);
	if (s->has_appends || (w.is_any && (s->wanted_n == WANTED_MAX ||
					       !choose_spare(s, w.until)))) {
		choose_unknowns(&w, s->loose_n, s->all_n);
	} else {
		for (i = 0; i < s->wanted_n; i++)
			choose_unknowns(&w, find_unknowns(s, s->wanted[i]),
			    s->wanted[i] == HISTORY_NULL
				? s->spare_n
				: find_unknowns(s, s->wanted[i] + 1));
	}
	for (end = s->now.due; end < s->loose_n; end++) {
		l = &s->loose[end];
		if (l->it->rev >= rev || l->op->call > ret)
			break;
		if (l->state == LOOSE_DUE && l->ret < ret)
			ret = l->ret;
	}
	for (i = end; i > s->now.head; i--) {
		l = &s->loose[i - 1];
		if (!l->is_read && l->state != LOOSE_PLACED && is_wanted(&w, l))
			s->choices[s->choices_n++] = i - 1;
	}
	search_spend(s, end - s->now.head);
	return true;
}

/* ---- the search ---------------------------------------------------------- */

static void
restore_frame(struct search *s, const struct frame *f)
{
	while (s->undos_n > f->undos_n) {
		s->undos_n--;
		s->loose[s->undos[s->undos_n].loose].state =
		    s->undos[s->undos_n].state;
	}
	s->now = f->before;
}

/*
 * Backtrack to the last position that has an untried choice, and try that
 * choice.  Return false if no choice is left.
 */
static bool
try_another(struct search *s)
{
	struct frame *f;

	while (s->frames_n > 0 && s->steps > 0 && !s->is_out_of_memory) {
		f = &s->frames[s->frames_n - 1];
		restore_frame(s, f);
		if (!f->is_listed && !list_choices(s))
			return false;
		f->is_listed = true;
		if (s->choices_n > f->choices_n) {
			s->steps -= s->steps > 0;
			if (search_insert(s, s->choices[--s->choices_n]))
				return true;
			continue;
		}
		add_failed(s);
		s->frames_n--;
	}
	return false;
}

/* Save the search position for backtracking. */
static bool
push_frame(struct search *s)
{
	if (!make_room(s, &s->frames, s->frames_n, 1, &s->frames_cap,
		sizeof(*s->frames)) ||
	    !make_room(s, &s->undos, s->undos_n, s->loose_n * 4 + 4,
		&s->undos_cap, sizeof(*s->undos)))
		return false;
	s->frames[s->frames_n++] =
	    (struct frame){s->now, s->undos_n, s->choices_n, false};
	return true;
}

/*
 * Return true if the time limit has expired.  Check only once per EXPIRED_EVERY
 * steps.
 */
static bool
is_expired(struct search *s)
{
	if (s->steps > s->next_check || s->o->expired_cb == NULL)
		return false;
	s->next_check = s->steps > EXPIRED_EVERY ? s->steps - EXPIRED_EVERY : 0;
	s->is_expired = s->o->expired_cb(s->o->expired_arg);
	return s->is_expired;
}

int
search_run(struct search *s)
{
	bool is_matching = true;

	s->undos_n = s->frames_n = s->choices_n = 0;
	s->steps = s->next_check = STEPS_MIN + s->points_n * STEPS_EACH;
	while (s->now.at < s->points_n && s->steps > 0 && !is_expired(s)) {
		if (is_matching && has_failed(s))
			is_matching = false;
		else if (is_matching && s->all_n > 0 && !push_frame(s))
			break;
		s->steps -= s->steps > 0;
		if (is_matching)
			is_matching = search_pass_point(s);
		else if (!try_another(s))
			break;
		else
			is_matching = true;
	}
	if (s->failed_n > 0)
		free_failed(s);
	if (s->is_out_of_memory)
		return -ENOMEM;
	if (s->now.at == s->points_n && is_matching)
		return 0;
	return s->steps == 0 || s->is_expired ? -EAGAIN : 1;
}

void
search_release(struct search *s)
{
	struct membudget *b = s->o->budget;

	free_failed(s);
	membudget_free(b, s->undos, s->undos_cap * sizeof(*s->undos));
	membudget_free(b, s->frames, s->frames_cap * sizeof(*s->frames));
	membudget_free(b, s->choices, s->choices_cap * sizeof(*s->choices));
	membudget_free(b, s->wanted, s->wanted_cap * sizeof(*s->wanted));
}
