/*
 * model_txn.c - the methods txn and incr in the model.
 *
 * A transaction is applied in two passes.  The first pass evaluates all
 * comparisons on the old state, and finds the reasons for a refusal.  The
 * second pass executes the operations.  Our clients never write a key twice.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "tests/sim/marks.h"
#include "tests/sim/model_state.h"

#define BRANCHES_MAX 256 /* transactions in one command of our clients */

struct txn {
	struct model *model;
	uint64_t rev; /* of its changes */
	/* the results of the `if` lists, in the order of execution */
	bool succeeded[BRANCHES_MAX];
	unsigned decided, executed;
	unsigned leases; /* that its puts create */
	/* of the first put that fails */
	enum wire_status status;
};

/* The elements of a list that were not read yet. */
struct list {
	struct mp_cur cur;
	uint32_t count;
};

static struct list
get_list(const struct mp_map *map, const char *name)
{
	struct list l = {{0}, 0};

	if (mp_get(map, name, &l.cur) == 0)
		(void)mp_read_array(&l.cur, &l.count);
	return l;
}

static bool
next_map(struct list *l, struct mp_map *map)
{
	if (l->count == 0)
		return false;
	l->count--;
	return mp_read_mapping(&l->cur, map) == 0;
}

/* Read an operation: {name: args}. */
static bool
next_operation(struct list *l, struct mp_span *name, struct mp_map *args)
{
	struct mp_map map;

	return next_map(l, &map) && mp_read_bytes(&map.body, name) == 0 &&
	       mp_read_mapping(&map.body, args) == 0;
}

static bool
is_set(const struct mp_map *map, const char *name)
{
	bool value = false;

	(void)mp_opt_bool(map, name, &value);
	return value;
}

static struct mp_span
get_bytes(const struct mp_map *map, const char *name)
{
	struct mp_span s = {0};

	(void)mp_opt_bytes(map, name, &s, SIZE_MAX);
	return s;
}

/* Return the current record of the field `key`. */
static struct model_record
get_record(struct model *m, const struct mp_map *map)
{
	return model_record(model_key(m, get_bytes(map, "key")), REV_NOW);
}

/* ---- comparisons -------------------------------------------------------- */

static bool
is_in_order(struct mp_span op, int order)
{
	if (mp_span_eq(op, "!="))
		return order != 0;
	return order == (mp_span_eq(op, "<") ? -1 : mp_span_eq(op, ">"));
}

static bool
is_true_for(const struct mp_map *c, struct model_record r)
{
	static const struct version missing;
	const struct version *v = r.version != NULL ? r.version : &missing;
	const struct {
		const char *name;
		uint64_t value;
	} field[] = {{"rev", v->rev}, {"create_rev", v->create_rev},
	    {"version", v->number}, {"lease", v->lease}};
	struct mp_span op = get_bytes(c, "op"), value;
	bool exists;
	uint64_t n;

	for (size_t i = 0; i < sizeof(field) / sizeof(field[0]); i++)
		if (mp_get_u64(c, field[i].name, &n) == 0 &&
		    !is_in_order(
			op, (field[i].value > n) - (field[i].value < n)))
			return false;
	if (mp_get_bool(c, "exists", &exists) == 0 &&
	    !is_in_order(op, v->exists - exists))
		return false;
	if (mp_get_bytes(c, "value", &value, SIZE_MAX) < 0)
		return true;
	return v->exists ? is_in_order(op, model_order(model_value(r), value))
			 : mp_span_eq(op, "!=");
}

static bool
is_true(const struct model *m, const struct mp_map *c)
{
	struct model_record r[KEYS_MAX];
	size_t count = model_select(m, c, REV_NOW, r);

	if (count == 0)
		return is_true_for(c, (struct model_record){NULL, NULL});
	if (count > 1)
		mark(MARK_TXN_COMPARED_RANGE);
	while (count > 0 && is_true_for(c, r[count - 1]))
		count--;
	return count == 0;
}

/* ---- the first pass ----------------------------------------------------- */

static bool
has_put(const struct mp_map *txn)
{
	for (int i = 0; i < 2; i++) {
		struct list l = get_list(txn, i == 0 ? "then" : "else");
		struct mp_span name;
		struct mp_map args;

		while (next_operation(&l, &name, &args))
			if (mp_span_eq(name, "put") ||
			    (mp_span_eq(name, "txn") && has_put(&args)))
				return true;
	}
	return false;
}

static enum wire_status
check_operation(struct txn *t, const struct mp_map *args)
{
	uint64_t ttl;

	if ((is_set(args, "keep_value") || is_set(args, "keep_lease")) &&
	    get_record(t->model, args).version == NULL)
		return WIRE_CONDITION;
	if (mp_get_u64(args, "ttl", &ttl) == 0 &&
	    !lock_model_has_room(t->model->locks, ++t->leases))
		return WIRE_BUSY;
	return WIRE_OK;
}

static void
decide(struct txn *t, const struct mp_map *txn)
{
	struct list l = get_list(txn, "if");
	bool succeeded = true;
	struct mp_span name;
	struct mp_map args;

	while (succeeded && next_map(&l, &args))
		succeeded = is_true(t->model, &args);
	if (t->decided == BRANCHES_MAX)
		abort();
	t->succeeded[t->decided++] = succeeded;
	l = get_list(txn, succeeded ? "then" : "else");
	while (next_operation(&l, &name, &args)) {
		if (mp_span_eq(name, "txn"))
			decide(t, &args);
		else if (t->status == WIRE_OK)
			t->status = check_operation(t, &args);
	}
}

/* ---- the second pass ---------------------------------------------------- */

static void
execute_put(struct txn *t, const struct mp_map *args, struct mp_buf *b)
{
	struct model *m = t->model;
	struct key *k = get_record(m, args).key;
	bool appends = is_set(args, "append"), has_prev = is_set(args, "prev");
	uint64_t lease = appends || is_set(args, "keep_lease") ? k->lease : 0;
	uint64_t ttl;

	if (mp_get_u64(args, "ttl", &ttl) == 0)
		lease = lock_model_grant(m->locks, ttl, true);
	/* With keep_value there is no value, so append nothing. */
	model_put(m, k, get_bytes(args, "value"),
	    appends || is_set(args, "keep_value"), lease, t->rev);
	model_put_record(b, model_record(k, REV_NOW), false, has_prev);
	if (has_prev) {
		mp_put_str(b, "prev");
		model_put_record(b, model_record(k, t->rev - 1), true, 0);
	}
}

static void
execute_delete(struct txn *t, const struct mp_map *args, struct mp_buf *b)
{
	struct model_record r[KEYS_MAX];
	size_t count = model_select(t->model, args, REV_NOW, r);
	bool has_prev = is_set(args, "prev");

	mp_put_map(b, 1 + has_prev);
	mp_put_kv_u64(b, "deleted", count);
	if (has_prev) {
		mp_put_str(b, "prev");
		mp_put_array(b, (uint32_t)count);
	}
	for (size_t i = 0; i < count; i++) {
		if (has_prev)
			model_put_record(b, r[i], true, 0);
		model_delete(t->model, r[i].key, t->rev);
	}
	if (count > 1)
		mark(MARK_TXN_DELETED_RANGE);
}

static void
execute_get(struct txn *t, const struct mp_map *args, struct mp_buf *b)
{
	struct model_record r = get_record(t->model, args);

	if (r.version != NULL && r.version->rev == t->rev)
		mark(MARK_TXN_READ_OWN);
	model_put_record(b, r, true, 0);
}

/* Write the fields `succeeded` and `results`. */
static void
execute(struct txn *t, const struct mp_map *txn, struct mp_buf *b)
{
	bool succeeded = t->succeeded[t->executed++];
	struct list l = get_list(txn, succeeded ? "then" : "else");
	struct mp_span name;
	struct mp_map args;

	mark(succeeded ? MARK_TXN_THEN : MARK_TXN_ELSE);
	mp_put_kv_bool(b, "succeeded", succeeded);
	mp_put_str(b, "results");
	mp_put_array(b, l.count);
	while (next_operation(&l, &name, &args)) {
		if (mp_span_eq(name, "put")) {
			execute_put(t, &args, b);
		} else if (mp_span_eq(name, "del")) {
			execute_delete(t, &args, b);
		} else if (mp_span_eq(name, "get")) {
			execute_get(t, &args, b);
		} else if (mp_span_eq(name, "range")) {
			model_put_range(t->model, &args, b);
		} else {
			mark(MARK_TXN_NESTED);
			mp_put_map(b, 2);
			execute(t, &args, b);
		}
	}
}

/* The first comparison has the key "~o17.", which never exists. */
uint64_t
model_txn_op(struct mp_cur params)
{
	struct mp_map txn, first;
	struct mp_span key;
	struct list l;

	if (mp_read_mapping(&params, &txn) < 0)
		return 0;
	l = get_list(&txn, "if");
	if (!next_map(&l, &first) ||
	    mp_get_bytes(&first, "key", &key, SIZE_MAX) < 0)
		return 0;
	return strtoull((const char *)key.p + strlen("~o"), NULL, 10);
}

enum wire_status
model_txn(struct model *m, struct mp_cur params, struct model_result *r)
{
	struct txn t = {.model = m, .rev = m->rev + 1};
	struct mp_buf *b = &m->expected.patterns;
	struct mp_map txn;

	if (mp_read_mapping(&params, &txn) < 0)
		abort();
	r->is_refused = m->has_alarm && has_put(&txn);
	if (r->is_refused)
		return WIRE_NOSPACE;
	decide(&t, &txn);
	r->is_refused = t.status == WIRE_BUSY;
	if (t.status != WIRE_OK) {
		mark(MARK_TXN_REFUSED);
		return t.status;
	}
	r->succeeded = t.succeeded[0];
	mp_put_map(b, 3);
	execute(&t, &txn, b);
	mp_put_kv_u64(b, "rev", m->rev);
	return WIRE_OK;
}

/* ---- incr --------------------------------------------------------------- */

/* Parse the value of a counter.  Our clients write no spaces and no "+". */
static bool
read_counter(struct model_record r, int64_t *number)
{
	struct mp_span value;
	char text[32] = "", *end;

	*number = 0;
	if (r.version == NULL)
		return true;
	value = model_value(r);
	if (value.len == 0 || value.len >= sizeof(text))
		return false;
	memcpy(text, value.p, value.len);
	errno = 0;
	*number = strtoll(text, &end, 10);
	return errno == 0 && end != text &&
	       (end[0] == '\0' || strcmp(end, "\n") == 0);
}

/* The number to add is the ID of the operation, with either sign. */
uint64_t
model_incr_op(struct mp_cur params)
{
	int64_t number;

	if (mp_skip(&params) < 0 || mp_read_i64(&params, &number) < 0)
		return 0;
	return (uint64_t)(number < 0 ? -number : number);
}

enum wire_status
model_incr(struct model *m, struct mp_cur params, struct model_result *r)
{
	struct mp_buf *b = &m->expected.patterns;
	struct model_record old;
	struct mp_map options;
	struct mp_span name;
	int64_t number, sum;
	uint64_t rev;
	char text[32];

	if (mp_read_bytes(&params, &name) < 0 ||
	    mp_read_i64(&params, &number) < 0 ||
	    mp_read_mapping(&params, &options) < 0)
		abort();
	r->is_refused = m->has_alarm;
	if (r->is_refused)
		return WIRE_NOSPACE;
	old = model_record(model_key(m, name), REV_NOW);
	if (!read_counter(old, &sum)) {
		mark(MARK_INCR_NO_NUMBER);
		return WIRE_DATA;
	}
	r->succeeded = mp_get_u64(&options, "if_rev", &rev) < 0 ||
		       rev == (old.version != NULL ? old.version->rev : 0);
	if (r->succeeded && __builtin_add_overflow(sum, number, &sum)) {
		mark(MARK_INCR_OVERFLOW);
		return WIRE_DATA;
	}
	mark(r->succeeded ? MARK_INCR_DONE : MARK_INCR_CONDITION);
	if (r->succeeded) {
		snprintf(text, sizeof(text), "%" PRId64, sum);
		model_put(m, old.key, mp_span(text, strlen(text)), false,
		    old.key->lease, m->rev + 1);
	}
	mp_put_map(b, 3);
	mp_put_kv_u64(b, "rev", m->rev);
	mp_put_kv_bool(b, "succeeded", r->succeeded);
	mp_put_str(b, "value");
	mp_put_i64(b, sum);
	return WIRE_OK;
}
