/*
 * txn_execute.c - execute the operations of a transaction, at once or in steps.
 */
#include "raftd/fsm/kv/txn_execute.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/fsm/kv/entry_ids.h"
#include "raftd/fsm/kv/jobs/job_methods.h"
#include "raftd/fsm/kv/kvlist.h"

/* ---- deletion of ranges ------------------------------------------------ */

static void
put_deleted_records(
    const struct fsm *f, const struct range *g, struct mp_buf *b)
{
	struct range_walk w = range_walk(f, g, false, RANGE_NOW);
	const struct record *r;
	uint32_t count = 0;

	while (range_next(&w) != NULL)
		count++;
	mp_put_str(b, "prev");
	mp_put_array(b, count);
	w = range_walk(f, g, false, RANGE_NOW);
	while ((r = range_next(&w)) != NULL)
		kvlist_put_record(f, b, r, false);
}

/* The progress of the operation that deletes a range. */
struct deletion {
	bool is_begun, has_result;
	uint64_t count;
	const struct record *last; /* the newest tombstone, or NULL */
};

/*
 * Delete up to *keys_left keys of a range, and subtract their number.  Return 1
 * if more keys remain, 0 or -ENOMEM.
 */
static int
delete_range(struct fsm *f, struct range *g, uint64_t rev, struct deletion *d,
    uint64_t *keys_left)
{
	struct tree_path path = {.found = false};
	struct range_walk w;

	if (d->last != NULL)
		g->low = record_key_span(d->last);
	w = range_walk(f, g, false, RANGE_NOW);
	for (; range_next(&w) != NULL; --*keys_left) {
		if (*keys_left == 0)
			return 1;
		tree_find_passed(&w.pos, &path);
		if (kvstore_delete(f, rev, &path, 0) < 0)
			return -ENOMEM;
		d->last = tree_record(&f->tree, &path);
		d->count++;
	}
	return 0;
}

/* ---- execution --------------------------------------------------------- */

/* The remaining operations of a list. */
struct op_list {
	struct mp_cur ops;
	uint32_t count;
};

struct execution {
	uint64_t rev;  /* revision of all changes */
	uint64_t left; /* remaining number of records for range results */
	size_t room;   /* remaining number of bytes for range results */
	struct txn_choice *choice;
	struct mp_buf *reply; /* NULL: no reply is needed */
	size_t reply_max;
	/* the lists that have begun, the outermost first */
	struct op_list list[1 + TXN_DEPTH_MAX];
	unsigned depth;
	struct deletion deletion;
	uint64_t keys_left; /* in this step */
	/* The changes, and the next one for jobmethods_clean().  They count
	 * like ring.first, because the history can shrink between steps. */
	size_t first_change, end_change, next_change;
};

/* A paused transaction, followed by a copy of its bytes. */
struct txn_steps {
	struct execution execution;
	struct txn_choice choice;
	uint8_t bytes[];
};

static bool
returns_results(const struct execution *w)
{
	return w->reply != NULL && w->reply->len <= w->reply_max;
}

static void
apply_range(const struct fsm *f, struct txn_op *o, struct execution *w)
{
	/*
	 * Read the current state, including the changes of earlier operations.
	 */
	o->range.rev = RANGE_NOW;
	if (!o->range.has.limit || o->range.limit > w->left)
		o->range.limit = w->left;
	o->range.has.limit = true;
	w->left -= kvlist_range(f, &o->range, &w->room, w->reply);
}

/*
 * Find or create the lease for the key of a put.  Set *l to NULL if the put
 * has no lease.  Return -1 if out of memory.
 */
static int
get_op_lease(struct fsm *f, const struct txn_op *o, const struct record *cur,
    struct lease **l)
{
	bool full;

	*l = NULL;
	if (o->ttl != 0)
		*l = lease_grant_for(f, o->key, o->ttl, &full);
	else if (o->lease != 0)
		*l = lease_find(f, o->lease);
	else if ((o->append || o->keep_lease) && cur != NULL &&
		 (cur->flags & RECORD_LEASED) != 0)
		*l = record_attachment(cur)->lease;
	return o->ttl != 0 && *l == NULL ? -1 : 0;
}

/* The following functions return false if out of memory. */

static bool
apply_put_op(struct fsm *f, struct txn_op *o, struct execution *w)
{
	struct tree_path path;
	const struct record *cur = kvstore_find(f, o->key, &path);
	struct lease *l;

	if (o->keep_value && cur != NULL)
		o->value = mp_span(record_value(cur), record_value_len(cur));
	if (get_op_lease(f, o, cur, &l) < 0 ||
	    kvstore_put(f, w->rev, &path, o->key, o->value, o->append, l) < 0)
		return false;
	if (!returns_results(w))
		return true;
	mp_put_map(w->reply, KVLIST_RECORD_PAIRS + o->prev);
	kvlist_put_pairs(f, w->reply, kvstore_find(f, o->key, &path), true);
	if (o->prev) {
		mp_put_str(w->reply, "prev");
		kvlist_put_record(f, w->reply, cur, false);
	}
	return true;
}

/* The reply has the same format as for a range. */
static bool
apply_del_op(struct fsm *f, const struct txn_op *o, struct execution *w)
{
	struct tree_path path;
	const struct record *r = kvstore_find(f, o->key, &path);

	if (r != NULL && kvstore_delete(f, w->rev, &path, 0) < 0)
		return false;
	if (!returns_results(w))
		return true;
	mp_put_map(w->reply, 1 + o->prev);
	if (o->prev) {
		mp_put_str(w->reply, "prev");
		mp_put_array(w->reply, r != NULL);
		if (r != NULL)
			kvlist_put_record(f, w->reply, r, false);
	}
	mp_put_kv_u64(w->reply, "deleted", r != NULL);
	return true;
}

static bool
apply_op(struct fsm *f, struct txn_op *o, struct execution *w)
{
	bool silent = w->reply != NULL && !returns_results(w);
	struct tree_path path;
	bool done = true;

	if (o->kind == TXN_PUT)
		done = apply_put_op(f, o, w);
	else if (o->kind == TXN_DEL)
		done = apply_del_op(f, o, w);
	else if (returns_results(w) && o->kind == TXN_RANGE)
		apply_range(f, o, w);
	else if (returns_results(w))
		kvlist_put_record(
		    f, w->reply, kvstore_find(f, o->key, &path), false);
	if (silent)
		mp_put_nil(w->reply);
	return done;
}

/* The following functions return 1 at the end of a step, 0 or -ENOMEM. */

static int
apply_range_del(struct fsm *f, const struct txn_op *o, struct execution *w)
{
	struct deletion *d = &w->deletion;
	struct range g;
	int more;

	range_init(&g, &o->range, false);
	range_skip_own(&g);
	if (!d->is_begun) {
		*d = (struct deletion){
		    .is_begun = true, .has_result = returns_results(w)};
		if (d->has_result)
			mp_put_map(w->reply, 1 + o->prev);
		if (d->has_result && o->prev)
			put_deleted_records(f, &g, w->reply);
	}
	more = delete_range(f, &g, w->rev, d, &w->keys_left);
	if (more != 0)
		return more;
	if (d->has_result)
		mp_put_kv_u64(w->reply, "deleted", d->count);
	else if (w->reply != NULL)
		mp_put_nil(w->reply);
	d->is_begun = false;
	return 0;
}

/* Begin the chosen list of a transaction, and the array of its results. */
static void
begin_list(struct mp_cur txn, struct execution *w)
{
	const bool holds = w->choice->holds[w->choice->at];
	struct op_list *l;

	assert(w->depth <= TXN_DEPTH_MAX);
	l = &w->list[w->depth++];
	l->count = txn_next_list(w->choice, txn, &l->ops);
	if (w->reply == NULL)
		return;
	mp_put_kv_bool(w->reply, "succeeded", holds);
	mp_put_str(w->reply, "results");
	mp_put_array(w->reply, l->count);
}

static int
apply_next_op(struct fsm *f, struct op_list *l, struct execution *w)
{
	struct mp_cur rest = l->ops;
	struct txn_op o;
	int more = 0;

	if (txn_read_op(&rest, &o, NULL) != WIRE_OK)
		return -ENOMEM;
	if (o.kind == TXN_NESTED) {
		if (w->reply != NULL)
			mp_put_map(w->reply, 2);
		begin_list(o.txn, w);
	} else if (o.kind == TXN_DEL && o.is_range) {
		more = apply_range_del(f, &o, w);
	} else if (!apply_op(f, &o, w)) {
		more = -ENOMEM;
	}
	if (more == 0)
		*l = (struct op_list){rest, l->count - 1};
	return more;
}

/* Make the changes that follow from those of the operations. */
static int
finish_changes(struct fsm *f, struct execution *w)
{
	const size_t removed = f->history.changes.first;
	const size_t next = w->next_change - removed;
	size_t count = w->end_change - w->next_change;

	if (count > w->keys_left)
		count = (size_t)w->keys_left;
	if (jobmethods_clean(f, next, next + count) < 0)
		return -ENOMEM;
	w->next_change += count;
	if (w->next_change != w->end_change)
		return 1;
	if (entry_raise_leads(f, w->first_change - removed) < 0)
		return -ENOMEM;
	if (w->reply != NULL)
		mp_put_kv_u64(w->reply, "rev", f->rev);
	return 0;
}

static int
run_step(struct fsm *f, struct execution *w, uint64_t keys)
{
	const struct ring *changes = &f->history.changes;
	int more = 0;

	w->keys_left = keys;
	while (more == 0 && w->depth > 0) {
		struct op_list *l = &w->list[w->depth - 1];

		if (l->count > 0)
			more = apply_next_op(f, l, w);
		else
			w->depth--;
		w->end_change = changes->first + changes->count;
	}
	return more != 0 ? more : finish_changes(f, w);
}

static void
begin_execution(const struct fsm *f, struct mp_cur txn, struct execution *w)
{
	w->first_change = w->next_change =
	    f->history.changes.first + f->history.changes.count;
	if (w->reply != NULL) {
		mp_put_map(w->reply, 5);
		mp_put_kv_u64(w->reply, "group", f->group);
		mp_put_kv_bool(w->reply, "duplicate", false);
	}
	w->choice->at = 0;
	begin_list(txn, w);
}

/* Move an execution to f->paused.  Return 1 or -ENOMEM. */
static int
pause_execution(
    struct fsm *f, const struct kv_args *a, const struct execution *w)
{
	struct txn_steps *s = malloc(sizeof(*s) + a->txn_len);

	if (s == NULL || (f->paused = calloc(1, sizeof(*f->paused))) == NULL) {
		free(s);
		return -ENOMEM;
	}
	f->paused->txn = s;
	mp_buf_init(&f->paused->reply);
	memcpy(s->bytes, a->txn.p, a->txn_len);
	s->choice = *w->choice;
	s->execution = *w;
	s->execution.choice = &s->choice;
	s->execution.reply = &f->paused->reply;
	begin_execution(f, mp_cur(s->bytes, a->txn_len), &s->execution);
	return 1;
}

int
txn_execute(struct fsm *f, const struct kv_args *a, const struct txn_plan *plan,
    struct mp_buf *reply)
{
	struct execution w = {.rev = plan->rev,
	    .left = WIRE_LIST_LIMIT_MAX,
	    .room = TXN_RANGE_BYTES_MAX,
	    .choice = plan->choice,
	    .reply = reply,
	    .reply_max = a->reply_max};

	if (plan->pauses)
		return pause_execution(f, a, &w);
	begin_execution(f, a->txn, &w);
	return run_step(f, &w, UINT64_MAX);
}

int
txn_continue(struct fsm *f)
{
	return run_step(f, &f->paused->txn->execution, f->step_keys);
}
