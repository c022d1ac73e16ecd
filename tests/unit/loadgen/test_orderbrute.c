/*
 * test_orderbrute.c - compare the judge of the claimed order with a search
 * through all orders.
 *
 * The histories are short, and some answers lack a revision.
 */
#include "loadgen/judge/order/ordercheck.h"
#include "tests/common/historygen.h"
#include "tests/common/random.h"
#include "tests/common/suite.h"

#include <check.h>
#include <stdlib.h>
#include <string.h>

#define KEYS_MAX 2u
#define TEXT_MAX 512u
#define SLOTS 1048576u /* size of the table of visited states */

/*
 * Abort unless the condition holds.  An assertion of libcheck makes a system
 * call even if it holds, which is too slow here.
 */
static void
abort_unless(bool is_so)
{
	if (!is_so)
		ck_abort();
}

static struct membudget budget = {0, (size_t)256 * 1024 * 1024};
static struct history h;

/* ---- all orders ---------------------------------------------------------- */

/* State of the store after some of the operations. */
struct store {
	uint64_t done; /* a bit for each operation */
	uint64_t rev;
	uint64_t changed[KEYS_MAX]; /* revision of the last write */
	bool is_there[KEYS_MAX];
	char text[KEYS_MAX][TEXT_MAX];
};

static uint64_t seen[SLOTS];
static unsigned seen_n;
static uint64_t seen_seed; /* separates the states of different histories */

static bool
is_new(const struct store *s)
{
	uint64_t n = (seen_seed * 8191 + s->done) * 31 + s->rev,
		 hash = random_split(&n);
	const char *p;
	unsigned i;

	for (i = 0; i < KEYS_MAX; i++) {
		n = hash + s->changed[i] * 2 + s->is_there[i];
		for (p = s->text[i]; *p != '\0'; p++)
			n = n * 1099511628211u + (uint8_t)*p;
		hash = random_split(&n);
	}
	hash |= 1;
	for (i = hash / 2 % SLOTS; seen[i] != 0; i = (i + 1) % SLOTS)
		if (seen[i] == hash)
			return false;
	abort_unless(++seen_n < SLOTS / 4 * 3);
	seen[i] = hash;
	return true;
}

static bool
has_value(const struct store *s, uint32_t key, uint32_t value)
{
	const struct intern_item *v;

	if (value == HISTORY_NULL)
		return !s->is_there[key];
	v = &h.values.items[value];
	return s->is_there[key] && strlen(s->text[key]) == v->len &&
	       memcmp(s->text[key], v->data, v->len) == 0;
}

/* Return true if no successful put, append or cas has this revision. */
static bool
is_free(uint64_t rev)
{
	size_t i;

	for (i = 0; i < h.ops_n; i++)
		if (h.ops[i].has_rev && h.ops[i].rev == rev &&
		    h.ops[i].result == HISTORY_OK &&
		    (h.ops[i].f == HISTORY_PUT ||
			h.ops[i].f == HISTORY_APPEND ||
			(h.ops[i].f == HISTORY_CAS && h.ops[i].swapped)))
			return false;
	return true;
}

/*
 * Check the revision of a read against the store.  A get or a refused cas may
 * return the revision at which the record was written.
 */
static bool
read_store(struct store *s, const struct history_op *op)
{
	bool is_of_nothing = op->f == HISTORY_DELETE ||
			     (op->f == HISTORY_GET && op->out == HISTORY_NULL);

	if (!op->has_rev || op->result != HISTORY_OK)
		return true;
	if (op->rev < s->rev)
		return !is_of_nothing && op->rev >= s->changed[op->key];
	s->rev = op->rev;
	return true;
}

static bool
write_store(struct store *s, const struct history_op *op, uint32_t value)
{
	const struct intern_item *v;
	size_t len = 0;

	if (op->has_rev && op->result == HISTORY_OK) {
		if (op->rev <= s->rev)
			return false;
		s->rev = op->rev;
	} else {
		do
			s->rev++;
		while (!is_free(s->rev));
	}
	if (op->f == HISTORY_APPEND)
		len = strlen(s->text[op->key]);
	memset(s->text[op->key] + len, 0, TEXT_MAX - len);
	s->is_there[op->key] = value != HISTORY_NULL;
	s->changed[op->key] = s->rev;
	if (value == HISTORY_NULL)
		return true;
	v = &h.values.items[value];
	abort_unless(len + v->len < TEXT_MAX);
	memcpy(s->text[op->key] + len, v->data, v->len);
	return true;
}

static bool
apply(struct store *s, const struct history_op *op)
{
	bool is_known = op->result == HISTORY_OK;

	switch (op->f) {
	case HISTORY_GET:
		return has_value(s, op->key, op->out) && read_store(s, op);
	case HISTORY_DELETE:
		return s->is_there[op->key] ? write_store(s, op, HISTORY_NULL)
					    : read_store(s, op);
	case HISTORY_CAS:
		if (is_known && has_value(s, op->key, op->arg) != op->swapped)
			return false;
		return has_value(s, op->key, op->arg)
			   ? write_store(s, op, op->arg2)
			   : read_store(s, op);
	default:
		return write_store(s, op, op->arg);
	}
}

static bool
can_be_next(const struct store *s, size_t n)
{
	size_t i;

	if ((s->done >> n & 1) != 0 || h.ops[n].result == HISTORY_FAIL ||
	    (h.ops[n].result == HISTORY_UNKNOWN && h.ops[n].f == HISTORY_GET))
		return false;
	for (i = 0; i < h.ops_n; i++)
		if ((s->done >> i & 1) == 0 && h.ops[i].result == HISTORY_OK &&
		    h.ops[i].ret < h.ops[n].call)
			return false;
	return true;
}

/*
 * Return true if a read returned a lower revision than an earlier answer for
 * the same key.  The judge refuses that, even if one answer has the revision of
 * the store and the other that of the record.
 */
static bool
goes_back(void)
{
	const struct history_op *a, *b;

	for (a = h.ops; a < h.ops + h.ops_n; a++)
		for (b = h.ops; b < a; b++)
			if (a->has_rev && b->has_rev && a->key == b->key &&
			    b->ret < a->call && b->rev > a->rev &&
			    (b->f != HISTORY_CAS || b->swapped))
				return true;
	return false;
}

/*
 * Return true if some order of the remaining operations explains all answers.
 */
static bool
has_order(const struct store *s)
{
	struct store next;
	bool is_whole = true;
	size_t i;

	for (i = 0; i < h.ops_n; i++)
		is_whole &=
		    h.ops[i].result != HISTORY_OK || (s->done >> i & 1) != 0;
	if (is_whole)
		return true;
	if (!is_new(s))
		return false;
	for (i = 0; i < h.ops_n; i++) {
		if (!can_be_next(s, i))
			continue;
		next = *s;
		next.done |= UINT64_C(1) << i;
		if (apply(&next, &h.ops[i]) && has_order(&next))
			return true;
	}
	return false;
}

/* ---- random histories ---------------------------------------------------- */

#define CLIENTS 3u
#define OPS_MAX 12u

/* A client and its current operation. */
struct client {
	enum { IDLE, CALLED, APPLIED } stage;
	enum history_f f;
	uint32_t key;
	const char *arg, *arg2; /* NULL: null */
	struct history_done done;
	char out[TEXT_MAX];
	bool is_lost; /* takes effect only after the timeout */
	bool has_found;
};

/* Parameters of a random history. */
struct mix {
	const char *const *texts;
	uint32_t texts_n;
	uint32_t weights[HISTORY_F_N];
	uint32_t clients;
	/* Percentages: unknown outcomes; answers with a revision; deletes of a
	 * missing key with a revision; puts of the other key. */
	uint32_t unknown, with_rev, missing_with_rev, others;
};

static uint64_t dice;
static struct store made;
static const char *latest;  /* last written text */
static const char *initial; /* value of the keys before the history, or NULL */
static bool tells_records;  /* gets return the revision of the record */

static uint32_t
random_below(uint32_t n)
{
	return (uint32_t)(random_split(&dice) % n);
}

static bool
has_text(uint32_t key, const char *text)
{
	return text == NULL
		   ? !made.is_there[key]
		   : made.is_there[key] && strcmp(made.text[key], text) == 0;
}

static void
write_made(uint32_t key, const char *text, bool is_append)
{
	size_t len = is_append ? strlen(made.text[key]) : 0;

	made.is_there[key] = text != NULL;
	made.changed[key] = ++made.rev;
	abort_unless(len + 8 < TEXT_MAX);
	memset(made.text[key] + len, 0, TEXT_MAX - len);
	if (text == NULL)
		return;
	strcpy(made.text[key] + len, text);
	latest = text;
}

static void
take_effect(struct client *c)
{
	bool is_found = made.is_there[c->key];

	c->has_found = is_found;
	c->done.rev = made.rev;
	c->done.out.data = NULL;
	switch (c->f) {
	case HISTORY_GET:
		if (is_found && tells_records)
			c->done.rev = made.changed[c->key];
		strcpy(c->out, made.text[c->key]);
		c->done.out = (struct history_bytes){
		    is_found ? c->out : NULL, strlen(c->out)};
		return;
	case HISTORY_DELETE:
		if (!is_found)
			return;
		write_made(c->key, NULL, false);
		break;
	case HISTORY_CAS:
		c->done.swapped = has_text(c->key, c->arg);
		if (!c->done.swapped)
			return;
		write_made(c->key, c->arg2, false);
		break;
	default:
		write_made(c->key, c->arg, c->f == HISTORY_APPEND);
		break;
	}
	c->done.rev = made.rev;
}

static void
invoke(struct client *c, unsigned process)
{
	struct history_call call = {.process = process, .f = c->f};

	call.key = (struct history_bytes){c->key == 0 ? "k" : "o", 1};
	call.arg =
	    (struct history_bytes){c->arg, c->arg != NULL ? strlen(c->arg) : 0};
	call.arg2 = (struct history_bytes){
	    c->arg2, c->arg2 != NULL ? strlen(c->arg2) : 0};
	abort_unless(history_invoke(&h, &call, NULL) == 0);
	c->done = (struct history_done){.process = process};
	c->stage = CALLED;
}

static void
start_operation(
    const struct mix *m, struct client *c, unsigned process, uint32_t keys)
{
	uint32_t sum = 0, r, f;

	for (f = 0; f < HISTORY_F_N; f++)
		sum += m->weights[f];
	r = random_below(sum);
	for (f = 0; r >= m->weights[f]; f++)
		r -= m->weights[f];
	c->f = (enum history_f)f;
	c->key = random_below(keys);
	c->arg = c->arg2 = NULL;
	if (f == HISTORY_PUT || f == HISTORY_APPEND)
		c->arg = m->texts[random_below(m->texts_n)];
	if (f == HISTORY_CAS) {
		if (random_below(6) != 0)
			c->arg = latest != NULL && random_below(2) == 0
				     ? latest
				     : m->texts[random_below(m->texts_n)];
		c->arg2 = m->texts[random_below(m->texts_n)];
	}
	invoke(c, process);
	c->done.result = f != HISTORY_GET && random_below(100) < m->unknown
			     ? HISTORY_UNKNOWN
			     : HISTORY_OK;
	c->is_lost = c->done.result == HISTORY_UNKNOWN && random_below(2) == 0;
}

static void
complete_operation(const struct mix *m, struct client *c)
{
	bool is_missing = c->f == HISTORY_DELETE && !c->has_found;

	c->done.has_rev = c->done.result == HISTORY_OK && c->done.rev > 0 &&
			  random_below(100) <
			      (is_missing ? m->missing_with_rev : m->with_rev);
	abort_unless(history_complete(&h, &c->done, NULL) == 0);
	c->stage = IDLE;
}

/* Put another key.  This uses a revision, and the response contains it. */
static void
put_other(void)
{
	struct client c = {.f = HISTORY_PUT, .key = 1, .arg = "x"};

	invoke(&c, CLIENTS);
	take_effect(&c);
	c.done.result = HISTORY_OK;
	c.done.has_rev = true;
	abort_unless(history_complete(&h, &c.done, NULL) == 0);
}

/*
 * Run random operations of several clients.  An operation that timed out may
 * still take effect later.
 */
static void
run_clients(const struct mix *m, size_t ops, uint32_t keys)
{
	struct client clients[CLIENTS] = {0}, late[OPS_MAX], *c;
	unsigned busy = 0, late_n = 0, i;

	memset(&made, 0, sizeof(made));
	latest = initial;
	for (i = 0; i < keys && initial != NULL; i++) {
		made.is_there[i] = true;
		strcpy(made.text[i], initial);
	}
	while (h.ops_n < ops || busy > 0) {
		if (late_n > 0 && random_below(6) == 0) {
			i = random_below(late_n);
			take_effect(&late[i]);
			late[i] = late[--late_n];
		}
		i = random_below(m->clients);
		c = &clients[i];
		if (c->stage == IDLE && h.ops_n < ops &&
		    random_below(100) < m->others) {
			put_other();
		} else if (c->stage == IDLE && h.ops_n < ops) {
			start_operation(m, c, i, keys);
			busy++;
		} else if (c->stage == CALLED && !c->is_lost) {
			take_effect(c);
			c->stage = APPLIED;
		} else if (c->stage != IDLE) {
			if (c->is_lost && random_below(2) == 0)
				late[late_n++] = *c;
			complete_operation(m, c);
			busy--;
		}
	}
}

/*
 * Falsify one answer: another value of a get, the opposite result of a cas, or
 * another revision.
 */
static void
falsify_answer(void)
{
	struct history_op *op = &h.ops[random_below((uint32_t)h.ops_n)];
	const struct history_op *other =
	    &h.ops[random_below((uint32_t)h.ops_n)];
	uint32_t n = random_below(h.values.items_n + 1);

	if (op->result != HISTORY_OK || (op->key == 1 && op->f == HISTORY_PUT))
		return;
	if (op->has_rev && random_below(2) == 0)
		op->rev = other->has_rev ? other->rev : op->rev + 1;
	else if (op->f == HISTORY_GET)
		op->out = n < h.values.items_n ? n : HISTORY_NULL;
	else if (op->f == HISTORY_CAS)
		op->swapped = !op->swapped;
}

/*
 * Generate a history: a mix of all operations, or a history that is hard to
 * check. Hard ones have many deletes, refused cas, or appends with unknown
 * outcomes whose texts can be combined in several ways.
 */
static void
make_history(uint64_t seed, uint32_t keys)
{
	static const char *const few[] = {"a", "b"},
				 *const many[] = {"a", "b", "c", "d", "e", "f"},
				 *const parts[] = {"a", "ab", "bc", "c"};
	static const uint32_t kinds[4][HISTORY_F_N] = {
	    {2, 3, 1, 2, 2}, {0, 2, 0, 5, 0}, {0, 4, 0, 3, 4}, {3, 0, 8, 0, 0}};
	struct mix m = {.texts = many, .texts_n = 6};
	uint32_t kind, i;

	dice = seed;
	/* Deletes let two keys share revisions. */
	kind = keys > 1 && random_below(2) == 0 ? 1 : random_below(4);
	for (i = 0; i < HISTORY_F_N; i++)
		m.weights[i] = kinds[kind][i] * 3 + (random_below(6) == 0);
	if (kind == 3) {
		m.texts = parts;
		m.texts_n = 4;
	} else if (random_below(2) == 0) {
		m.texts = few;
		m.texts_n = 2;
	}
	m.clients = kind == 2 ? 1 : 1 + random_below(CLIENTS);
	m.unknown = (kind == 3 ? 7 + random_below(4) : random_below(7)) * 10;
	m.with_rev = 100 - random_below(3) * 30;
	m.missing_with_rev = random_below(2) * 100;
	m.others = (kind == 2 ? 4 : random_below(3)) * 10;
	tells_records = random_below(2) == 0;
	run_clients(&m, 4 + random_below(OPS_MAX - 4), keys);
	for (i = random_below(2) * (1 + random_below(3)); i > 0; i--)
		falsify_answer();
}

/* Return true if any answer has a revision of the judged key. */
static bool
has_revision(void)
{
	size_t i;

	for (i = 0; i < h.ops_n; i++)
		if (h.ops[i].has_rev &&
		    h.keys.items[h.ops[i].key].data[0] == 'k')
			return true;
	return false;
}

/*
 * Compare the verdicts for many random histories.
 *
 * With one key, and another key whose puts return all revisions, both verdicts
 * must be equal.  With two keys, the judge only must not call a good history a
 * violation: it judges each key alone, and does not know which key took a
 * revision that no answer has.
 */
static void
compare(uint32_t keys, uint64_t first, uint64_t seeds)
{
	struct ordercheck_result res;
	struct store store;
	uint64_t seed;
	unsigned good = 0, bad = 0, wrong = 0;
	bool is_good, is_exact;

	memset(seen, 0, sizeof(seen));
	seen_n = 0;
	for (seed = first; seed < first + seeds; seed++) {
		history_init_empty(&h, &budget);
		make_history(seed, keys);
		is_exact = keys == 1 && has_revision();
		memset(&store, 0, sizeof(store));
		seen_seed = seed;
		if (seen_n > SLOTS / 4) {
			memset(seen, 0, sizeof(seen));
			seen_n = 0;
		}
		is_good = !goes_back() && has_order(&store);
		abort_unless(ordercheck(&h, false, NULL, NULL, &res) == 0);
		good += is_good && res.with_rev > 0;
		bad += !is_good && is_exact;
		if (res.with_rev > 0 && (is_good || is_exact) &&
		    res.verdict !=
			(is_good ? LINCHECK_OK : LINCHECK_VIOLATION)) {
			fprintf(stderr,
			    "seed %llu: %s, yet there is %s order\n",
			    (unsigned long long)seed,
			    lincheck_verdict_name(res.verdict),
			    is_good ? "an" : "no");
			if (wrong++ == 0)
				(void)historygen_print(&h, stderr);
		}
		history_release(&h);
	}
	ck_assert_uint_eq(wrong, 0);
	ck_assert_uint_gt(good, seeds / 4);
	ck_assert(keys > 1 || bad > seeds / 16);
}

/* Return true if an order exists when key "k" begins with these bytes. */
static bool
has_order_from(const void *data, size_t len)
{
	struct store store = {0};
	uint32_t key;

	abort_unless(intern_find(&h.keys, "k", 1, &key) == 0);
	store.is_there[key] = data != NULL;
	if (data != NULL)
		memcpy(store.text[key], data, len);
	return has_order(&store);
}

/* Try no key, an unseen value, and each prefix of each value as the start. */
static bool
has_order_from_any(void)
{
	const struct intern_item *v = h.values.items;

	if (has_order_from(NULL, 0) || has_order_from("?", 1))
		return true;
	for (uint32_t i = 0; i < h.values.items_n; i++)
		for (size_t len = 0; len <= v[i].len; len++)
			if (has_order_from(v[i].data, len))
				return true;
	return false;
}

START_TEST(test_ordercheck_agrees_with_brute_force_for_any_initial_value)
{
	static const char *const texts[] = {"a", "old", "bc", NULL};
	struct ordercheck_result res;
	unsigned good = 0, bad = 0;
	bool is_good;

	for (seen_seed = 1; seen_seed <= 20000; seen_seed++) {
		if (seen_n > SLOTS / 4) {
			memset(seen, 0, sizeof(seen));
			seen_n = 0;
		}
		history_init_empty(&h, &budget);
		initial = texts[seen_seed % 4];
		make_history(seen_seed, 1);
		if (has_revision()) {
			is_good = !goes_back() && has_order_from_any();
			abort_unless(
			    ordercheck(&h, true, NULL, NULL, &res) == 0);
			if (res.verdict !=
			    (is_good ? LINCHECK_OK : LINCHECK_VIOLATION)) {
				(void)historygen_print(&h, stderr);
				ck_abort_msg("seed %u: wrong verdict %s",
				    (unsigned)seen_seed,
				    lincheck_verdict_name(res.verdict));
			}
			good += is_good;
			bad += !is_good;
		}
		history_release(&h);
	}
	initial = NULL;
	ck_assert_uint_gt(good, 5000);
	ck_assert_uint_gt(bad, 1000);
	ck_assert_uint_eq(budget.used, 0);
}
END_TEST

/*
 * Compare the default seeds, or those of the environment: SEEDS=FIRST,NUMBER.
 */
static void
compare_all(uint32_t keys, uint64_t seeds)
{
	const char *more = getenv("SEEDS");
	unsigned long long first = 1, n = seeds;

	if (more != NULL)
		ck_assert_int_eq(sscanf(more, "%llu,%llu", &first, &n), 2);
	compare(keys, first, n);
}

START_TEST(test_ordercheck_agrees_with_brute_force_for_one_key)
{
	compare_all(1, 100000);
	/*
	 * Seed 254346 draws a rare history: a read must move when a write is
	 * placed before it.
	 */
	compare(1, 254000, 1000);
}
END_TEST

START_TEST(test_ordercheck_accepts_good_histories_of_two_keys)
{
	compare_all(2, 60000);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("orderbrute");
	TCase *tc = tcase_create("orderbrute");

	tcase_set_timeout(tc, 120);
	tcase_add_test(tc, test_ordercheck_agrees_with_brute_force_for_one_key);
	tcase_add_test(tc, test_ordercheck_accepts_good_histories_of_two_keys);
	tcase_add_test(
	    tc, test_ordercheck_agrees_with_brute_force_for_any_initial_value);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
