/*
 * model.c - a second implementation of the key-value store.
 */
#include "tests/sim/model.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/alloc.h"
#include "tests/sim/model_state.h"

#define ENTRY_KEY MODEL_TOPIC "/0000000000000000-0000"

/* The keys, in the order of model.key. */
static const struct {
	char letter;
	int digits;
	unsigned count;
} family[] = {
    {'k', 1, MODEL_KEYS}, {'t', 2, MODEL_OWNED}, {'n', 1, MODEL_COUNTERS}};
#define FAMILIES (sizeof(family) / sizeof(family[0]))

static uint64_t next_rev(void *ctx, bool next);
static void end_keys(void *ctx, uint64_t lease, bool expired);
static bool has_keys(void *ctx, uint64_t lease);

static int
compare_names(const void *a, const void *b)
{
	return strcmp(
	    (*(struct key *const *)a)->name, (*(struct key *const *)b)->name);
}

struct model *
model_new(void)
{
	struct model *m = nonnull(calloc(1, sizeof(*m)));
	struct lock_model_ops ops = {m, next_rev, end_keys, has_keys};
	struct key *k = m->key;

	m->locks = lock_model_new(&ops);
	for (size_t i = 0; i < FAMILIES; i++)
		for (unsigned n = 0; n < family[i].count; n++, k++) {
			snprintf(k->name, sizeof(k->name), "%c%0*u",
			    family[i].letter, family[i].digits, n % 1000);
			m->sorted[k - m->key] = k;
		}
	qsort(m->sorted, KEYS_MAX, sizeof(m->sorted[0]), compare_names);
	return m;
}

void
model_free(struct model *m)
{
	if (m == NULL)
		return;
	for (unsigned i = 0; i < KEYS_MAX; i++) {
		free(m->key[i].version);
		mp_buf_release(&m->key[i].values);
	}
	for (size_t i = 0; i < m->entry_count; i++)
		free(m->entry[i]);
	free(m->entry);
	lock_model_free(m->locks);
	free(m->event);
	history_release(&m->revs);
	expected_release(&m->expected);
	free(m);
}

struct lock_model *
model_locks(const struct model *m)
{
	return m->locks;
}

uint64_t
model_applied(const struct model *m)
{
	return m->applied;
}

uint64_t
model_rev_at(const struct model *m, uint64_t index)
{
	return history_at(&m->revs, index).a;
}

const struct expected *
model_expected(const struct model *m)
{
	return &m->expected;
}

/* Parse the name of a key to its position in model.key. */
static bool
read_key(struct mp_span s, unsigned *key)
{
	unsigned k = 0;

	if (s.len < 2 || s.len > 4)
		return false;
	for (size_t i = 1; i < s.len; i++) {
		if (s.p[i] < '0' || s.p[i] > '9')
			return false;
		k = k * 10 + (unsigned)(s.p[i] - '0');
	}
	for (size_t i = 0, first = 0; i < FAMILIES; first += family[i++].count)
		if (s.p[0] == family[i].letter && k < family[i].count) {
			*key = (unsigned)first + k;
			return true;
		}
	return false;
}

/* Parse the number in a value: "o17.xxx" is 17 if `of` is 'o'. */
static uint64_t
read_number(struct mp_span s, uint8_t of)
{
	uint64_t number = 0;

	if (s.len < 3 || s.p[0] != of)
		return 0;
	for (size_t i = 1; i < s.len && s.p[i] != '.'; i++) {
		if (s.p[i] < '0' || s.p[i] > '9')
			return 0;
		number = number * 10 + (uint64_t)(s.p[i] - '0');
	}
	return number;
}

struct command {
	enum {
		PUT,
		DELETE,
		IMPORT,
		ENTRY,
		ALARM_ON,
		ALARM_OFF,
		TXN,
		INCR
	} kind;
	struct mp_span payload;
	struct mp_cur params; /* TXN and INCR: at the first one */
	uint64_t entry;	      /* IMPORT: the revision in the key */
	unsigned key;
	struct mp_span value, if_value;
	bool append, if_absent, has_if_value;
	uint64_t op;
	/* for clients that hold leases or locks: */
	uint64_t request, lease, ttl, if_token;
	struct mp_span if_lock;
};

static bool
read_delete(struct mp_cur *cur, struct command *c)
{
	struct mp_span key, name;
	uint32_t count;

	if (mp_read_array(cur, &count) < 0 || count != 2 ||
	    mp_read_bytes(cur, &key) < 0 || mp_read_bytes(cur, &name) < 0 ||
	    name.len < 1 || name.p[0] != '~')
		return false;
	c->kind = DELETE;
	c->op = read_number(mp_span(name.p + 1, name.len - 1), 'o');
	return read_key(key, &c->key);
}

static bool
read_put(struct mp_cur *cur, uint32_t count, struct command *c)
{
	struct mp_map map = {0};
	struct mp_span key;

	if (mp_read_bytes(cur, &key) < 0 || mp_read_bytes(cur, &c->value) < 0)
		return false;
	if (count == 3) {
		if (mp_read_mapping(cur, &map) < 0)
			return false;
		(void)mp_opt_bool(&map, "append", &c->append);
		(void)mp_opt_bool(&map, "if_absent", &c->if_absent);
		c->has_if_value =
		    mp_get_bytes(&map, "if_value", &c->if_value, SIZE_MAX) == 0;
		(void)mp_opt_u64(&map, "lease", &c->lease);
		(void)mp_opt_u64(&map, "ttl", &c->ttl);
		(void)mp_opt_u64(&map, "if_token", &c->if_token);
		(void)mp_opt_bytes(&map, "if_lock", &c->if_lock, SIZE_MAX);
	}
	c->op = read_number(c->value, 'o');
	c->request = read_number(c->value, 'h');
	if (key.len != strlen(ENTRY_KEY))
		return read_key(key, &c->key);
	c->kind = IMPORT;
	/* The '-' in the key ends the number. */
	c->entry =
	    strtoull((const char *)key.p + strlen(MODEL_TOPIC "/"), NULL, 10);
	return true;
}

static bool
read_entry(struct mp_cur *cur, struct command *c)
{
	uint32_t count;

	if (mp_skip(cur) < 0 || mp_read_array(cur, &count) < 0 || count != 1 ||
	    mp_read_bytes(cur, &c->value) < 0)
		return false;
	c->kind = ENTRY;
	c->op = read_number(c->value, 'o');
	return true;
}

static bool
read_alarm(struct mp_cur *cur, bool activates, struct command *c)
{
	struct mp_map map;

	c->kind = activates ? ALARM_ON : ALARM_OFF;
	return mp_skip(cur) == 0 && mp_read_mapping(cur, &map) == 0 &&
	       mp_get_u64(&map, "seq", &c->op) == 0;
}

static bool
read_command(const uint8_t *payload, size_t len, struct command *c)
{
	struct mp_cur cur = mp_cur(payload, len);
	struct mp_span method;
	uint32_t count;

	*c = (struct command){.payload = mp_span(payload, len)};
	if (mp_read_bytes(&cur, &method) < 0 || mp_read_array(&cur, &count) < 0)
		return false;
	if (mp_span_eq(method, "delete"))
		return read_delete(&cur, c);
	if (mp_span_eq(method, "put"))
		return read_put(&cur, count, c);
	if (mp_span_eq(method, "append"))
		return read_entry(&cur, c);
	if (mp_span_eq(method, "alarm.activate"))
		return read_alarm(&cur, true, c);
	if (mp_span_eq(method, "alarm.deactivate"))
		return read_alarm(&cur, false, c);
	c->params = cur;
	if (mp_span_eq(method, "txn")) {
		c->kind = TXN;
		c->op = model_txn_op(cur);
	} else if (mp_span_eq(method, "incr")) {
		c->kind = INCR;
		c->op = model_incr_op(cur);
	}
	return c->op != 0;
}

void
model_parse(const uint8_t *payload, size_t len, struct model_command *out)
{
	struct command c;

	out->known = read_command(payload, len, &c);
	out->op = out->known ? c.op : 0;
}

/* ---- keys --------------------------------------------------------------- */

struct key *
model_key(struct model *m, struct mp_span name)
{
	unsigned key;

	if (!read_key(name, &key))
		abort();
	return &m->key[key];
}

/* Return the version of a key at a revision, or NULL if it did not exist. */
static const struct version *
version_at(const struct key *k, uint64_t rev)
{
	size_t n = k->count;

	while (n > 0 && k->version[n - 1].rev > rev)
		n--;
	return n > 0 && k->version[n - 1].exists ? &k->version[n - 1] : NULL;
}

struct model_record
model_record(struct key *k, uint64_t rev)
{
	return (struct model_record){k, version_at(k, rev)};
}

struct mp_span
model_value(struct model_record r)
{
	return mp_span(r.key->values.data + r.version->at, r.version->len);
}

struct model_view
model_view(const struct model *m, const char *name)
{
	const struct version *v;
	unsigned key;

	if (!read_key(mp_span(name, strlen(name)), &key))
		abort();
	v = version_at(&m->key[key], REV_NOW);
	if (v == NULL)
		return (struct model_view){.value = mp_span("", 0)};
	return (struct model_view){v->rev, v->create_rev, v->number, v->lease,
	    mp_span(m->key[key].values.data + v->at, v->len)};
}

int
model_order(struct mp_span a, struct mp_span b)
{
	for (size_t i = 0; i < a.len && i < b.len; i++)
		if (a.p[i] != b.p[i])
			return a.p[i] < b.p[i] ? -1 : 1;
	return (a.len > b.len) - (a.len < b.len);
}

static void
add_event(struct model *m, struct model_event e)
{
	m->event = grow_array(
	    m->event, &m->event_cap, m->event_count, sizeof(m->event[0]));
	m->event[m->event_count++] = e;
}

static void
add_version(struct model *m, struct key *k, struct version v, const char *type)
{
	uint64_t before = k->lease;

	v.index = m->applied;
	v.hash = expected_hash(k->values.data + v.at, v.len);
	k->version =
	    grow_array(k->version, &k->cap, k->count, sizeof(k->version[0]));
	k->version[k->count++] = v;
	k->lease = v.lease;
	m->rev = v.rev;
	add_event(m, (struct model_event){.rev = v.rev,
			 .hash = v.hash,
			 .len = v.len,
			 .key = k->name,
			 .type = type});
	if (before != 0 && before != k->lease)
		lock_model_end_unused(m->locks, before);
}

void
model_put(struct model *m, struct key *k, struct mp_span value, bool appends,
    uint64_t lease, uint64_t rev)
{
	const struct version *old = version_at(k, REV_NOW);
	struct version v = {.rev = rev,
	    .create_rev = old != NULL ? old->create_rev : rev,
	    .number = old != NULL ? old->number + 1 : 1,
	    .lease = lease,
	    .at = old != NULL && appends ? old->at : k->values.len,
	    .exists = true};

	if (value.len > 0)
		mp_put_raw(&k->values, value.p, value.len);
	if (k->values.failed)
		abort();
	v.len = k->values.len - v.at;
	k->op = read_number(value, 'o');
	add_version(m, k, v, "put");
}

void
model_delete(struct model *m, struct key *k, uint64_t rev)
{
	if (version_at(k, REV_NOW) != NULL)
		add_version(m, k, (struct version){.rev = rev}, "delete");
}

const struct model_event *
model_event(const struct model *m, size_t n)
{
	return n < m->event_count ? &m->event[n] : NULL;
}

bool
model_event_is(
    const struct model_event *e, struct mp_span type, struct mp_span value)
{
	return mp_span_eq(type, e->type) && value.len == e->len &&
	       expected_hash(value.p, value.len) == e->hash;
}

/* ---- functions for leases and locks ------------------------------------- */

static uint64_t
next_rev(void *ctx, bool next)
{
	struct model *m = ctx;

	return next ? ++m->rev : m->rev;
}

static void
end_keys(void *ctx, uint64_t lease, bool expired)
{
	struct model *m = ctx;
	uint64_t rev = m->rev + 1;

	for (unsigned i = MODEL_KEYS; i < KEYS_MAX; i++) {
		struct key *k = &m->key[i];

		if (k->lease != lease)
			continue;
		k->lease = 0;
		add_version(m, k, (struct version){.rev = rev},
		    expired ? "expire" : "delete");
	}
}

static bool
has_keys(void *ctx, uint64_t lease)
{
	struct model *m = ctx;

	for (unsigned i = MODEL_KEYS; i < KEYS_MAX; i++)
		if (m->key[i].lease == lease)
			return true;
	return false;
}

/* ---- commands ----------------------------------------------------------- */

void
model_time(struct model *m, uint64_t index, uint64_t stamp)
{
	m->applied = index;
	lock_model_time(m->locks, stamp);
	history_set(&m->revs, index, (struct history_value){m->rev, 0});
}

static bool
is_condition_true(const struct model *m, struct key *k, const struct command *c)
{
	struct model_record r = model_record(k, REV_NOW);

	if (c->if_lock.len > 0 &&
	    !lock_model_has_token(m->locks, c->if_lock, c->if_token))
		return false;
	if (c->if_absent && r.version != NULL)
		return false;
	return !c->has_if_value ||
	       (r.version != NULL &&
		   model_order(model_value(r), c->if_value) == 0);
}

static void
apply_put(struct model *m, const struct command *c, struct model_result *r)
{
	const struct model_lease *l = lock_model_lease(m->locks, c->lease);
	struct key *k = &m->key[c->key];
	struct lock_result none, *a = &none;

	if (c->request != 0)
		a = lock_model_result(m->locks, c->request);
	if (is_condition_true(m, k, c)) {
		r->is_refused = c->ttl > 0 && !lock_model_has_room(m->locks, 1);
		if (r->is_refused)
			return;
		a->absent = c->lease != 0 && (l == NULL || !l->exists);
		r->succeeded = !a->absent;
	}
	if (r->succeeded)
		model_put(m, k, c->value, c->append,
		    c->ttl > 0 ? lock_model_grant(m->locks, c->ttl, true)
			       : c->lease,
		    m->rev + 1);
	a->known = true;
	a->succeeded = r->succeeded;
	a->rev = m->rev;
}

/* Store an entry of MODEL_TOPIC.  Clients never delete these entries. */
static void
apply_entry(struct model *m, const struct command *c)
{
	uint64_t floor = c->kind == IMPORT ? c->entry : m->last_entry + 1, id;
	char *key = nonnull(malloc(sizeof(ENTRY_KEY)));

	m->rev++;
	if (m->rev + m->lead < floor)
		m->lead = floor - m->rev;
	id = c->kind == IMPORT ? c->entry : m->rev + m->lead;
	if (id > m->last_entry)
		m->last_entry = id;
	snprintf(key, sizeof(ENTRY_KEY), MODEL_TOPIC "/%016" PRIu64 "-0000",
	    id % 10000000000000000);
	m->entry = grow_array(
	    m->entry, &m->entry_cap, m->entry_count, sizeof(m->entry[0]));
	m->entry[m->entry_count++] = key;
	add_event(m, (struct model_event){.rev = m->rev,
			 .hash = expected_hash(c->value.p, c->value.len),
			 .len = c->value.len,
			 .key = key,
			 .type = "put"});
}

static void
apply_command(struct model *m, const struct command *c, struct model_result *r)
{
	r->is_refused = m->has_alarm && (c->kind == PUT || c->kind == IMPORT ||
					    c->kind == ENTRY);
	if (r->is_refused)
		return;
	r->succeeded = c->kind != PUT;
	switch (c->kind) {
	case PUT:
		apply_put(m, c, r);
		break;
	case DELETE:
		model_delete(m, &m->key[c->key], m->rev + 1);
		break;
	case TXN:
		expected_add(&m->expected, m->applied, c->payload,
		    model_txn(m, c->params, r));
		break;
	case INCR:
		expected_add(&m->expected, m->applied, c->payload,
		    model_incr(m, c->params, r));
		break;
	case IMPORT:
	case ENTRY:
		apply_entry(m, c);
		break;
	case ALARM_ON:
	case ALARM_OFF:
		m->rev += m->has_alarm != (c->kind == ALARM_ON);
		m->has_alarm = c->kind == ALARM_ON;
		break;
	}
}

/* Apply a command for leases or locks. */
static void
apply_other(struct model *m, struct mp_cur cur)
{
	struct mp_span method;
	uint32_t count;

	if (mp_read_bytes(&cur, &method) < 0 ||
	    mp_read_array(&cur, &count) < 0 || count == 0)
		return;
	if (!m->has_alarm || !mp_span_eq(method, "lease.grant"))
		(void)lock_model_apply(m->locks, method, &cur);
}

void
model_apply(struct model *m, uint64_t index, const uint8_t *payload, size_t len,
    struct model_result *r)
{
	struct command c;
	bool is_entry = false;

	m->applied = index;
	*r = (struct model_result){0};
	if (payload != NULL && read_command(payload, len, &c)) {
		apply_command(m, &c, r);
		is_entry = c.kind == ENTRY;
	} else if (payload != NULL) {
		apply_other(m, mp_cur(payload, len));
	}
	/* An append returns the number in its ID. */
	r->rev = m->rev + (is_entry ? m->lead : 0);
	history_set(&m->revs, index, (struct history_value){m->rev, 0});
}

uint64_t
model_find_index(const struct model *m, unsigned key, bool found,
    const uint8_t *value, size_t len, uint64_t floor)
{
	const struct key *k = &m->key[key];
	uint64_t hash =
	    found ? expected_hash(value, len) : expected_hash(NULL, 0);
	size_t lo = 0, hi = k->count;

	/* Find the version that was valid at floor: the last one with index <=
	 * floor. */
	while (lo < hi) {
		size_t mid = (lo + hi) / 2;

		if (k->version[mid].index <= floor)
			lo = mid + 1;
		else
			hi = mid;
	}
	if (lo == 0 && !found)
		return floor == 0 ? 1 : floor; /* not written yet */
	for (size_t i = lo == 0 ? 0 : lo - 1; i < k->count; i++) {
		const struct version *v = &k->version[i];

		if (v->exists == found && v->len == (found ? len : 0) &&
		    v->hash == hash)
			return v->index > floor ? v->index
			       : floor == 0	? 1
						: floor;
	}
	return 0;
}

uint64_t
model_key_op(const struct model *m, unsigned key)
{
	return version_at(&m->key[key], REV_NOW) != NULL ? m->key[key].op : 0;
}
