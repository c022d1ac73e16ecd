/*
 * txn_clients.c - the operations txn, incr and list of the clients.
 *
 * NOTE: C does not define the order in which arguments are evaluated.  A
 * statement must therefore draw at most one random number.
 */
#include "tests/sim/txn_clients.h"

#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/check_storage.h"
#include "tests/sim/model.h"

#define SHARED_KEYS 12 /* k0 and up, also used by the other operations */
#define SLOTS (SHARED_KEYS + MODEL_COUNTERS)
#define NESTED_MAX 3
#define TEXT_LEN_MAX 32

/* The keys of these clients.  A "slot" is a position in this table. */
static const char *const slot_name[SLOTS] = {"k0", "k1", "k2", "k3", "k4", "k5",
    "k6", "k7", "k8", "k9", "k10", "k11", "n0", "n1", "n2", "n3"};

/* The state while a request is created. */
struct draft {
	struct sim *sim;
	const struct model *model;
	const struct op *op;
	struct prng *prng;
	struct mp_buf *b;
};

/* The slots that a list of operations may write, one bit each. */
struct writes {
	uint32_t put, deleted;
};

/* NULL: no such limit. */
struct range {
	const char *prefix, *from, *to;
};

/* A map with up to 15 fields, whose number is not known in advance. */
struct fields {
	struct mp_buf *b;
	size_t head;
};

static struct fields
begin_fields(struct mp_buf *b)
{
	mp_put_map(b, 0);
	return (struct fields){b, b->len - 1};
}

/* Add the name of a field, and return the buffer for its value. */
static struct mp_buf *
field(struct fields f, const char *name)
{
	if (f.b->failed ||
	    f.b->data[f.head]++ == MP_SHORT_MAP + MP_SHORT_COUNT_MAX)
		abort();
	mp_put_str(f.b, name);
	return f.b;
}

static bool
one_in(const struct draft *d, uint64_t n)
{
	return prng_below(d->prng, n) == 0;
}

/* Set an option to true in one of n cases.  Return true if it was set. */
static bool
maybe_set(const struct draft *d, struct fields f, const char *name, uint64_t n)
{
	if (!one_in(d, n))
		return false;
	mp_put_bool(field(f, name), true);
	return true;
}

/* Return the number, or one of its neighbors. */
static uint64_t
draw_near(const struct draft *d, uint64_t n)
{
	n += ONE_OF(d->prng, 0, 1, 1, 2);
	return n > 0 ? n - 1 : 0;
}

static unsigned
draw_slot(const struct draft *d)
{
	uint64_t keys = d->sim->conf.keys;

	if (one_in(d, 3))
		return SHARED_KEYS +
		       (unsigned)prng_below(d->prng, MODEL_COUNTERS);
	return (unsigned)prng_below(
	    d->prng, keys < SHARED_KEYS ? keys + 1 : SHARED_KEYS);
}

static struct model_view
draw_view(const struct draft *d)
{
	return model_view(d->model, slot_name[draw_slot(d)]);
}

/* ---- ranges ------------------------------------------------------------- */

/* Draw a range.  Only reads can include the keys of the lease clients. */
static struct range
draw_range(const struct draft *d, bool is_read)
{
	static const char *const prefix[] = {"k", "k", "k1", "n", "t"};
	const char *a = slot_name[draw_slot(d)];
	const char *b = slot_name[draw_slot(d)];
	struct range r = {NULL, a, b};

	if (strcmp(a, b) > 0)
		r = (struct range){NULL, b, a};
	if (one_in(d, 3))
		return r;
	r.prefix = prefix[prng_below(d->prng, is_read ? 5 : 4)];
	if (!one_in(d, 4))
		r.from = NULL;
	if (!one_in(d, 4))
		r.to = NULL;
	return r;
}

static uint32_t
slots_of(struct range r)
{
	uint32_t slots = 0;

	for (unsigned i = 0; i < SLOTS; i++)
		if ((r.prefix == NULL || strncmp(slot_name[i], r.prefix,
					     strlen(r.prefix)) == 0) &&
		    (r.from == NULL || strcmp(slot_name[i], r.from) >= 0) &&
		    (r.to == NULL || strcmp(slot_name[i], r.to) < 0))
			slots |= 1u << i;
	return slots;
}

static void
put_range(struct fields f, struct range r)
{
	if (r.prefix != NULL)
		mp_put_str(field(f, "prefix"), r.prefix);
	if (r.from != NULL)
		mp_put_str(field(f, "from"), r.from);
	if (r.to != NULL)
		mp_put_str(field(f, "to"), r.to);
}

/* Return true if a response with all values could exceed a server's limits. */
static bool
has_long_values(const struct draft *d)
{
	return d->sim->conf.value_max > 100;
}

static void
put_limit(const struct draft *d, struct fields f)
{
	uint64_t limit = prng_range(d->prng, 1, has_long_values(d) ? 2 : 8);

	if (has_long_values(d) || one_in(d, 2))
		mp_put_u64(field(f, "limit"), limit);
}

/* Add options of list.  Return true if the records are sorted by key. */
static bool
put_listing(const struct draft *d, struct fields f)
{
	static const char *const sort[] = {
	    "version", "create_rev", "mod_rev", "value"};
	static const char *const filter[] = {
	    "min_mod_rev", "max_mod_rev", "min_create_rev", "max_create_rev"};
	const char *by = sort[prng_below(d->prng, 4)];

	(void)maybe_set(d, f, "reverse", 3);
	(void)maybe_set(d, f, "keys_only", 4);
	(void)maybe_set(d, f, "count", 8);
	for (unsigned i = 0; i < 4; i++) {
		struct model_view v;

		if (!one_in(d, 10))
			continue;
		v = draw_view(d);
		mp_put_u64(field(f, filter[i]), i < 2 ? v.rev : v.create_rev);
	}
	if (!one_in(d, 4))
		return true;
	mp_put_str(field(f, "sort"), by);
	return false;
}

/* ---- transactions ------------------------------------------------------- */

static void
put_comparison(const struct draft *d)
{
	static const char *const op[] = {"=", "=", "!=", "<", ">"};
	const char *key = slot_name[draw_slot(d)];
	struct model_view v = model_view(d->model, key);
	struct fields f = begin_fields(d->b);
	uint64_t what = prng_below(d->prng, 6);
	uint64_t how = prng_below(d->prng, what == 0 ? 3 : 5);
	const char *name[] = {"rev", "create_rev", "version", "lease"};
	uint64_t number[] = {v.rev, v.create_rev, v.version, v.lease};

	if (one_in(d, 4))
		put_range(f, draw_range(d, true));
	else
		mp_put_str(field(f, "key"), key);
	if (how > 0)
		mp_put_str(field(f, "op"), op[how]);
	if (what == 0)
		mp_put_bool(field(f, "exists"), one_in(d, 2));
	else if (what == 1)
		mp_put_bin(field(f, "value"), v.value.p,
		    v.value.len < 100 ? v.value.len : 100);
	else
		mp_put_u64(
		    field(f, name[what - 2]), draw_near(d, number[what - 2]));
}

/* Write a value.  That of a counter is a number, and often close to a limit. */
static void
put_value(const struct draft *d, struct fields f, unsigned slot)
{
	int64_t id = (int64_t)d->op->id;
	const int64_t number[] = {id, -id, INT64_MAX - id, INT64_MIN + id};
	uint64_t form = prng_below(d->prng, 8);
	char text[TEXT_LEN_MAX];

	if (slot < SHARED_KEYS)
		snprintf(text, sizeof(text), "o%" PRId64 ".%u", id, slot);
	else
		snprintf(text, sizeof(text), "%" PRId64 "%s", number[form % 4],
		    form < 4 ? "" : "\n");
	mp_put_str(field(f, "value"), text);
}

static void
put_put(const struct draft *d, struct fields f, unsigned slot)
{
	bool is_counter = slot >= SHARED_KEYS;

	mp_put_str(field(f, "key"), slot_name[slot]);
	(void)maybe_set(d, f, "prev", 4);
	if (!maybe_set(d, f, "keep_value", 12)) {
		put_value(d, f, slot);
		if (!is_counter)
			(void)maybe_set(d, f, "append", 4);
	}
	if (is_counter && !maybe_set(d, f, "keep_lease", 8) && one_in(d, 3))
		mp_put_u64(field(f, "ttl"), prng_range(d->prng, 1, 2000));
}

static struct fields
begin_operation(const struct draft *d, const char *name)
{
	mp_put_map(d->b, 1);
	mp_put_str(d->b, name);
	return begin_fields(d->b);
}

static void put_txn(
    const struct draft *, struct fields, unsigned depth, struct writes *);

/* Write an operation.  If it would write a key twice, read the key instead. */
static void
put_operation(const struct draft *d, unsigned depth, struct writes *w)
{
	enum { PUT, DELETE, GET, READ_RANGE, DELETE_RANGE, NESTED };
	const uint64_t weight[] = {8, 2, 3, 3, 1, depth < NESTED_MAX ? 2 : 0};
	size_t kind = prng_weighted(d->prng, weight, NESTED + 1);
	unsigned slot = draw_slot(d);
	struct range r = draw_range(d, kind == READ_RANGE);
	uint32_t bit = 1u << slot;
	struct fields f;

	if (kind == PUT && ((w->put | w->deleted) & bit) == 0) {
		w->put |= bit;
		put_put(d, begin_operation(d, "put"), slot);
	} else if (kind == DELETE && (w->put & bit) == 0) {
		w->deleted |= bit;
		f = begin_operation(d, "del");
		mp_put_str(field(f, "key"), slot_name[slot]);
		(void)maybe_set(d, f, "prev", 3);
	} else if (kind == DELETE_RANGE && (w->put & slots_of(r)) == 0) {
		w->deleted |= slots_of(r);
		f = begin_operation(d, "del");
		put_range(f, r);
		if (!has_long_values(d))
			(void)maybe_set(d, f, "prev", 3);
	} else if (kind == READ_RANGE) {
		f = begin_operation(d, "range");
		r.prefix = r.prefix != NULL ? r.prefix : "";
		put_range(f, r);
		put_limit(d, f);
		(void)put_listing(d, f);
	} else if (kind == NESTED) {
		put_txn(d, begin_operation(d, "txn"), depth + 1, w);
	} else {
		f = begin_operation(d, "get");
		mp_put_str(field(f, "key"), slot_name[slot]);
	}
}

static void
put_txn(
    const struct draft *d, struct fields f, unsigned depth, struct writes *w)
{
	uint32_t count = (uint32_t)prng_below(d->prng, 3);
	const struct writes before = *w;
	char id[TEXT_LEN_MAX];

	mp_put_array(field(f, "if"), count + (depth == 0));
	if (depth == 0) {
		/* This key never exists.  It names the operation. */
		snprintf(id, sizeof(id), "~o%" PRIu64 ".", d->op->id);
		mp_put_map(d->b, 2);
		mp_put_kv_str(d->b, "key", id);
		mp_put_kv_bool(d->b, "exists", false);
	}
	for (; count > 0; count--)
		put_comparison(d);
	for (int i = 0; i < 2; i++) {
		struct writes branch = before;

		count = (uint32_t)prng_below(d->prng, depth == 0 ? 6 : 4);
		if (count > 0)
			mp_put_array(field(f, i == 0 ? "then" : "else"), count);
		for (; count > 0; count--)
			put_operation(d, depth, &branch);
		w->put |= branch.put;
		w->deleted |= branch.deleted;
	}
}

/* ---- requests ----------------------------------------------------------- */

/* Write the options of a write.  The caller adds `more` fields. */
static void
put_options(const struct draft *d, uint32_t more)
{
	mp_put_map(d->b, more + (d->op->seq > 0 ? CLIENT_SESSION_PAIRS : 0));
	if (d->op->seq > 0)
		clients_put_session(d->b, d->op);
}

static void
create_txn(struct draft *d)
{
	struct writes w = {0, 0};

	mp_put_str(d->b, "txn");
	mp_put_array(d->b, 2);
	put_txn(d, begin_fields(d->b), 0, &w);
	put_options(d, 0);
}

static void
create_incr(const struct draft *d)
{
	unsigned slot = draw_slot(d);
	int64_t id = (int64_t)d->op->id;
	bool has_condition = false;

	if (!one_in(d, 8)) {
		slot = SHARED_KEYS + slot % MODEL_COUNTERS;
		has_condition = one_in(d, 4);
	}
	mp_put_str(d->b, "incr");
	mp_put_array(d->b, 3);
	mp_put_str(d->b, slot_name[slot]);
	mp_put_i64(d->b, one_in(d, 2) ? id : -id);
	put_options(d, has_condition);
	if (has_condition)
		mp_put_kv_u64(d->b, "if_rev",
		    draw_near(d, model_view(d->model, slot_name[slot]).rev));
}

static void
create_list(const struct draft *d, struct op *op)
{
	static const char *const read[] = {"linearizable", "lease", "stale"};
	uint64_t kind = prng_below(d->prng, 3);
	uint64_t rev = model_rev_at(d->model, op->floor);
	struct range r = draw_range(d, true);
	struct fields f;

	mp_put_str(d->b, "list");
	mp_put_array(d->b, 2);
	mp_put_str(d->b, r.prefix != NULL ? r.prefix : "");
	f = begin_fields(d->b);
	r.prefix = NULL;
	put_range(f, r);
	put_limit(d, f);
	if (put_listing(d, f) && one_in(d, 3))
		mp_put_str(field(f, "after"), slot_name[draw_slot(d)]);
	if (rev > 0 && one_in(d, 3))
		mp_put_u64(field(f, "rev"),
		    rev - prng_below(d->prng, rev < 50 ? rev : 50));
	if (kind == 1 && d->sim->conf.lease_ppm == 0)
		kind = 0;
	mp_put_str(field(f, "read"), read[kind]);
	op->is_stale = kind == 2;
}

void
txns_sim_create(struct sim *sim, struct op *op, struct prng *p)
{
	struct draft d = {sim, check_model(sim), op, p, &op->command};

	if (op->kind == OP_TXN)
		create_txn(&d);
	else if (op->kind == OP_INCR)
		create_incr(&d);
	else
		create_list(&d, op);
}

/* ---- responses ---------------------------------------------------------- */

static void
on_list(struct sim *sim, struct op *op, struct mp_span result)
{
	struct mp_cur params = mp_cur(op->command.data, op->command.len);
	/* EXCUSE: "a server returns its own state" */
	uint64_t index = op->is_stale ? 0 : op->floor;
	const char *wrong;

	(void)mp_skip(&params);
	wrong = model_check_list(check_model(sim), params, result, &index);
	if (wrong != NULL) {
		sim_fail(sim,
		    "operation %" PRIu64 ", a list, returns a wrong %s", op->id,
		    wrong);
	} else if (!op->is_stale) {
		mark(MARK_LIST_DONE);
		check_done_at(sim, op, index);
	} else if (model_rev_at(check_model(sim), index) <
		   model_rev_at(check_model(sim), op->floor)) {
		mark(MARK_LIST_STALE);
	}
}

/* Return true if the result has this field with the value true. */
static bool
has_flag(struct mp_span result, const char *name)
{
	struct mp_cur cur = mp_cur_span(result);
	struct mp_map map;
	bool flag;

	return mp_read_mapping(&cur, &map) == 0 &&
	       mp_get_bool(&map, name, &flag) == 0 && flag;
}

/* Check the retry of a transaction whose results the server has discarded. */
static void
on_shortened(struct sim *sim, struct op *op, struct mp_span result)
{
	struct mp_cur cur = mp_cur_span(result);
	uint64_t rev = UINT64_MAX;
	struct mp_map map;

	mark(MARK_TXN_SHORTENED);
	if (mp_read_mapping(&cur, &map) == 0)
		(void)mp_get_u64(&map, "rev", &rev);
	check_write_done(sim, op, has_flag(result, "succeeded"), rev);
}

enum op_outcome
txns_sim_response(struct sim *sim, struct op *op, enum wire_status status,
    struct mp_span result)
{
	bool is_repeat = has_flag(result, "duplicate");

	if (op->kind == OP_LIST && status == WIRE_OK) {
		on_list(sim, op, result);
	} else if (op->kind == OP_LIST &&
		   (status == WIRE_COMPACTED || status == WIRE_TOO_LARGE)) {
		return OUTCOME_UNKNOWN;
	} else if (is_repeat && has_flag(result, "shortened")) {
		on_shortened(sim, op, result);
	} else {
		if (is_repeat)
			mark(MARK_TXN_AGAIN);
		(void)clients_check_response(
		    sim, op, model_expected(check_model(sim)), status, result);
	}
	return OUTCOME_DONE;
}
