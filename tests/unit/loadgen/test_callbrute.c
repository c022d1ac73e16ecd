/*
 * test_callbrute.c - compare the judge of complete calls with a search through
 * all orders, for short histories.
 *
 * Random clients use a small store.  Some of them get no response to a call,
 * which took effect, takes effect later, or never does.  Every other history
 * has a false answer, from an older record or with a missing one.
 */
#include "loadgen/judge/calls/callcheck.h"
#include "tests/common/random.h"
#include "tests/common/suite.h"

#include <check.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KEYS 3u
#define CALLS_MAX 16u
#define REVS_MAX 64u
#define TEXT_MAX 2048u
#define COND_MAX 64u
#define TRIED_MAX 200000u /* skip histories that need more steps */
#define CLIENTS 3u

struct record {
	uint32_t value, mod, create, version; /* value 0: missing */
};

struct store {
	uint32_t rev;
	struct record now[KEYS];
	/* State after each revision, and a bit for each key that it changed. */
	struct record then[REVS_MAX][KEYS];
	uint8_t changed[REVS_MAX];
};

enum kind { PUT, DELETE, TXN, GET, LIST, WATCH };

struct step {
	bool is_put;
	uint8_t key;
	uint32_t value;
};

struct call_made {
	enum kind kind;
	unsigned process;
	struct step steps[3]; /* of a put, a delete or a txn */
	unsigned steps_n;
	/* Condition of a txn: the key has this revision, is missing (0), or has
	 * this value. */
	uint8_t if_key;
	enum { IF_NOTHING, IF_REV, IF_THERE, IF_VALUE } if_what;
	uint32_t if_number;
	uint8_t key;
	uint32_t since; /* of a watch */
	uint32_t floor; /* highest revision in earlier answers */
	uint32_t rev;	/* in the answer */
	enum history_result result;
	char answer[TEXT_MAX];
};

static struct membudget budget = {0, (size_t)64 * 1024 * 1024};
static struct calls h;
static struct call_made made[CALLS_MAX];
static unsigned made_n;
static unsigned tried; /* steps of the search for an order */
static uint64_t dice;
static uint64_t line;
static char history[CALLS_MAX * 2 * TEXT_MAX];

static uint32_t
random_below(uint32_t n)
{
	return (uint32_t)(random_split(&dice) % n);
}

/* ---- the store ----------------------------------------------------------- */

__attribute__((format(printf, 2, 3))) static void
add(char *text, const char *format, ...)
{
	size_t len = strlen(text);
	va_list ap;

	va_start(ap, format);
	ck_assert_int_lt(
	    vsnprintf(text + len, TEXT_MAX - len, format, ap), TEXT_MAX - len);
	va_end(ap);
}

static void
add_record(char *text, unsigned key, const struct record *r)
{
	if (r->value == 0)
		add(text, "null");
	else
		add(text,
		    "{\"key\":\"%c\",\"value\":\"%u\",\"mod_rev\":%u,"
		    "\"create_rev\":%u,\"version\":%u,\"lease\":0}",
		    'a' + key, r->value, r->mod, r->create, r->version);
}

static void
add_event(char *text, uint32_t rev, unsigned key, const struct record *r)
{
	if (text[strlen(text) - 1] != '[')
		add(text, ",");
	if (r->value == 0)
		add(text,
		    "{\"type\":\"delete\",\"rev\":%u,\"key\":\"%c\","
		    "\"value\":null}",
		    rev, 'a' + key);
	else
		add(text,
		    "{\"type\":\"put\",\"rev\":%u,\"key\":\"%c\",\"value\":"
		    "\"%u\",\"create_rev\":%u,\"version\":%u,\"lease\":0}",
		    rev, 'a' + key, r->value, r->create, r->version);
}

/* Change the store at this revision.  Return false if nothing changed. */
static bool
change(struct store *s, const struct call_made *c, uint32_t rev, char *results)
{
	const struct step *step;
	struct record *r;
	unsigned i;

	s->changed[rev] = 0;
	for (i = 0; i < c->steps_n; i++) {
		step = &c->steps[i];
		r = &s->now[step->key];
		add(results, i > 0 ? "," : "");
		if (step->is_put) {
			add(results, "null");
			*r = (struct record){step->value, rev,
			    r->value == 0 ? rev : r->create,
			    r->value == 0 ? 1 : r->version + 1};
		} else {
			add(results, "{\"deleted\":%d}", r->value != 0);
			if (r->value == 0)
				continue;
			*r = (struct record){0, 0, 0, 0};
		}
		s->changed[rev] |= (uint8_t)(1u << step->key);
	}
	memcpy(s->then[rev], s->now, sizeof(s->now));
	return s->changed[rev] != 0;
}

/*
 * Run the call and write the answer for the client.  A change uses the
 * revision.  Return false if nothing changed.
 */
static bool
run_call(struct store *s, const struct call_made *c, uint32_t rev, char *answer)
{
	char results[TEXT_MAX] = "";
	const struct record *cond = &s->now[c->if_key];
	bool has_changed = false, holds = true;
	unsigned i, n = 0;
	uint32_t r;

	answer[0] = '\0';
	if (c->kind == TXN && c->if_what == IF_REV)
		holds = (cond->value != 0 ? cond->mod : 0) == c->if_number;
	else if (c->kind == TXN && c->if_what == IF_THERE)
		holds = (cond->value != 0) == (c->if_number != 0);
	else if (c->kind == TXN && c->if_what == IF_VALUE)
		holds = cond->value != 0 && cond->value == c->if_number;
	if (c->kind <= TXN && holds) {
		for (i = 0; i < KEYS; i++)
			n += s->now[i].value != 0;
		has_changed = change(s, c, rev, results);
		for (i = 0; i < KEYS; i++)
			n -= s->now[i].value != 0;
	}
	if (!has_changed)
		rev = s->rev;
	s->rev = rev;
	switch (c->kind) {
	case PUT:
		add(answer, "{\"rev\":%u,\"succeeded\":true,\"prev\":null}",
		    rev);
		break;
	case DELETE:
		add(answer, "{\"rev\":%u,\"succeeded\":true,\"deleted\":%u}",
		    rev, n);
		break;
	case TXN:
		add(answer, "{\"rev\":%u,\"succeeded\":%s,\"results\":[%s]}",
		    rev, holds ? "true" : "false", results);
		break;
	case GET:
		add(answer, "{\"rev\":%u,\"time\":5,\"record\":", rev);
		add_record(answer, c->key, &s->now[c->key]);
		add(answer, "}");
		break;
	case LIST:
		add(answer, "{\"rev\":%u,\"more\":false,\"records\":[", rev);
		for (i = 0; i < KEYS; i++) {
			if (s->now[i].value == 0)
				continue;
			if (answer[strlen(answer) - 1] != '[')
				add(answer, ",");
			add_record(answer, i, &s->now[i]);
		}
		add(answer, "]}");
		break;
	case WATCH:
		add(answer, "{\"rev\":%u,\"events\":[", rev);
		for (r = c->since + 1; r <= rev; r++)
			for (i = 0; i < KEYS; i++)
				if ((s->changed[r] >> i & 1) != 0 &&
				    (c->key == KEYS || c->key == i))
					add_event(answer, r, i, &s->then[r][i]);
		add(answer, "]}");
		break;
	}
	return has_changed;
}

/* ---- all orders ---------------------------------------------------------- */

/*
 * Return true if all answers with this revision from calls without changes are
 * correct.
 */
static bool
reads_are_correct(const struct store *s, int changer)
{
	char answer[TEXT_MAX];
	struct store copy;
	unsigned i;

	for (i = 0; i < made_n; i++) {
		if (made[i].result != HISTORY_OK || made[i].rev != s->rev ||
		    (int)i == changer)
			continue;
		copy = *s;
		if (run_call(&copy, &made[i], s->rev + 1, answer) ||
		    strcmp(answer, made[i].answer) != 0)
			return false;
	}
	return true;
}

/*
 * Return true if the history can continue from here to the last revision. used
 * has a bit for each call of unknown outcome that already took effect.
 */
static bool
has_order(const struct store *s, uint32_t last, unsigned used)
{
	char answer[TEXT_MAX];
	struct store next;
	unsigned i;

	if (s->rev == last)
		return true;
	if (++tried > TRIED_MAX)
		return false;
	/* Try a change that is not in the history. */
	next = *s;
	next.changed[++next.rev] = 0;
	if (reads_are_correct(&next, -1) && has_order(&next, last, used))
		return true;
	for (i = 0; i < made_n; i++) {
		if (made[i].kind > TXN || made[i].result == HISTORY_FAIL ||
		    made[i].floor > s->rev || (used >> i & 1) != 0 ||
		    (made[i].result == HISTORY_OK && made[i].rev != s->rev + 1))
			continue;
		next = *s;
		if (run_call(&next, &made[i], s->rev + 1, answer) &&
		    (made[i].result != HISTORY_OK ||
			strcmp(answer, made[i].answer) == 0) &&
		    reads_are_correct(&next, (int)i) &&
		    has_order(&next, last,
			made[i].result == HISTORY_OK ? used : used | 1u << i))
			return true;
	}
	return false;
}

static bool
is_good(void)
{
	struct store s;
	uint32_t last = 0;
	unsigned i;

	memset(&s, 0, sizeof(s));
	for (i = 0; i < made_n; i++) {
		if (made[i].result != HISTORY_OK)
			continue;
		if (made[i].rev < made[i].floor)
			return false;
		if (made[i].rev > last)
			last = made[i].rev;
	}
	return reads_are_correct(&s, -1) && has_order(&s, last, 0);
}

/* ---- histories ----------------------------------------------------------- */

__attribute__((format(printf, 1, 2))) static void
event(const char *format, ...)
{
	char text[TEXT_MAX];
	struct errtext et = {""};
	va_list ap;

	va_start(ap, format);
	ck_assert_int_lt(vsnprintf(text, sizeof(text), format, ap), TEXT_MAX);
	va_end(ap);
	strcat(strcat(history, text), "\n");
	ck_assert_msg(calls_add(&h, text, strlen(text), ++line, &et) == 0,
	    "%s: %s", text, et.text);
}

static void
random_step(struct step *step, bool is_put, uint32_t values)
{
	static uint32_t fresh;

	step->is_put = is_put;
	step->key = (uint8_t)random_below(KEYS);
	step->value =
	    values > 0 ? 1 + random_below(values) : 100 + ++fresh % 1000;
}

static void
random_condition(struct call_made *c, uint32_t rev, uint32_t values, char *text)
{
	switch (random_below(4)) {
	case 0:
		c->if_what = IF_THERE;
		c->if_number = random_below(2);
		snprintf(text, COND_MAX, "\"exists\":%s",
		    c->if_number != 0 ? "true" : "false");
		break;
	case 1:
		c->if_what = IF_VALUE;
		c->if_number = values > 0 ? 1 + random_below(values) : 1;
		snprintf(text, COND_MAX, "\"value\":\"%u\"", c->if_number);
		break;
	default:
		c->if_what = IF_REV;
		c->if_number = random_below(rev + 1);
		snprintf(text, COND_MAX, "\"mod_rev\":%u", c->if_number);
		break;
	}
}

static void
random_call(struct call_made *c, uint64_t seed, uint32_t rev, uint32_t values)
{
	/* A mix of all calls, or mostly deletes and transactions. */
	static const enum kind kinds[2][13] = {
	    {PUT, PUT, PUT, DELETE, DELETE, DELETE, TXN, TXN, GET, GET, LIST,
		WATCH, WATCH},
	    {PUT, PUT, DELETE, DELETE, DELETE, TXN, TXN, TXN, TXN, TXN, GET,
		GET, WATCH}};
	char text[TEXT_MAX] = "", cond[COND_MAX];
	unsigned i;

	c->kind = kinds[seed / 2 % 2][random_below(13)];
	c->key = (uint8_t)random_below(KEYS + (c->kind == WATCH));
	c->since = random_below(rev + 1);
	if (c->kind <= TXN)
		c->steps_n = c->kind == PUT ? 1 : 1 + random_below(3);
	for (i = 0; i < c->steps_n; i++) {
		random_step(&c->steps[i],
		    c->kind == PUT || (c->kind == TXN && random_below(2) == 0),
		    values);
		/* A transaction changes each key at most once. */
		if (i > 0 && c->kind == TXN)
			c->steps[i].key =
			    (uint8_t)((c->steps[i - 1].key + 1) % KEYS);
		add(text, i > 0 ? "," : "");
		if (c->kind == DELETE)
			add(text, "\"%c\"", 'a' + c->steps[i].key);
		else if (c->kind == TXN && c->steps[i].is_put)
			add(text, "{\"put\":{\"key\":\"%c\",\"value\":\"%u\"}}",
			    'a' + c->steps[i].key, c->steps[i].value);
		else if (c->kind == TXN)
			add(text, "{\"del\":{\"key\":\"%c\"}}",
			    'a' + c->steps[i].key);
	}
	switch (c->kind) {
	case PUT:
		event("{\"process\":%u,\"type\":\"invoke\",\"method\":\"put\","
		      "\"params\":[\"%c\",\"%u\"]}",
		    c->process, 'a' + c->steps[0].key, c->steps[0].value);
		break;
	case DELETE:
		event("{\"process\":%u,\"type\":\"invoke\",\"method\":"
		      "\"delete\",\"params\":[[%s]]}",
		    c->process, text);
		break;
	case TXN:
		if (random_below(2) == 0) {
			c->if_key = (uint8_t)random_below(KEYS);
			random_condition(c, rev, values, cond);
			event("{\"process\":%u,\"type\":\"invoke\",\"method\":"
			      "\"txn\",\"params\":[{\"if\":[{\"key\":\"%c\","
			      "%s}],\"then\":[%s]}]}",
			    c->process, 'a' + c->if_key, cond, text);
		} else {
			event("{\"process\":%u,\"type\":\"invoke\",\"method\":"
			      "\"txn\",\"params\":[{\"then\":[%s]}]}",
			    c->process, text);
		}
		break;
	case GET:
		event("{\"process\":%u,\"type\":\"invoke\",\"method\":\"get\","
		      "\"params\":[\"%c\",{\"state\":true}]}",
		    c->process, 'a' + c->key);
		break;
	case LIST:
		event("{\"process\":%u,\"type\":\"invoke\",\"method\":"
		      "\"list\",\"params\":[\"\"]}",
		    c->process);
		break;
	case WATCH:
		event("{\"process\":%u,\"type\":\"invoke\",\"method\":"
		      "\"watch.next\",\"params\":[\"%s\",{\"prefix\":%s,"
		      "\"since\":%u}]}",
		    c->process,
		    c->key == KEYS ? ""
		    : c->key == 0  ? "a"
		    : c->key == 1  ? "b"
				   : "c",
		    c->key == KEYS ? "true" : "false", c->since);
		break;
	}
}

/* Replace the record of one key by that of an earlier revision. */
static void
make_stale(struct store *s)
{
	unsigned key = random_below(KEYS);
	uint32_t rev = random_below(s->rev + 1), r;

	s->now[key] = s->then[rev][key];
	r = 1 + random_below(s->rev + 1);
	if (r <= s->rev)
		s->changed[r] &= (uint8_t) ~(1u << key);
}

static void
random_history(uint64_t seed)
{
	struct call_made *open[CLIENTS] = {NULL}, *c;
	enum { WAITS, DONE } stage[CLIENTS] = {WAITS};
	struct store s, stale;
	uint32_t floor = 0, values, unknown, wrong, clients;
	unsigned calls_n, p, i, later = 0;
	char answer[TEXT_MAX];

	dice = seed;
	memset(&s, 0, sizeof(s));
	memset(made, 0, sizeof(made));
	history[0] = '\0';
	made_n = 0;
	line = 0;
	calls_n = 4 + random_below(CALLS_MAX - 4);
	values = random_below(3) == 0 ? 2 : 0;
	unknown = 10 * random_below(9);
	clients = 1 + random_below(CLIENTS);
	wrong = seed % 2 != 0 ? random_below(calls_n) : CALLS_MAX;
	while (made_n < calls_n || open[0] != NULL || open[1] != NULL ||
	       open[2] != NULL) {
		p = random_below(clients);
		c = open[p];
		if (random_below(8) == 0 && s.rev < REVS_MAX / 2) {
			/* Apply a change of another client, or a call that
			 * timed out. */
			for (i = 0; i < made_n; i++)
				if ((later >> i & 1) != 0 &&
				    random_below(2) == 0)
					break;
			if (i < made_n) {
				later &= ~(1u << i);
				(void)run_call(&s, &made[i], s.rev + 1, answer);
			} else if (random_below(4) == 0) {
				memcpy(s.then[s.rev + 1], s.now, sizeof(s.now));
				s.rev++;
			}
		} else if (c == NULL && made_n < calls_n) {
			c = open[p] = &made[made_n++];
			stage[p] = WAITS;
			c->process = p;
			c->floor = floor;
			random_call(c, seed, s.rev, values);
		} else if (c != NULL && stage[p] == WAITS) {
			i = (unsigned)(c - made);
			stale = s;
			stage[p] = DONE;
			if (c->kind <= TXN && random_below(100) < unknown) {
				c->result = HISTORY_UNKNOWN;
				if (random_below(2) == 0)
					(void)run_call(
					    &s, c, s.rev + 1, c->answer);
				else if (random_below(2) == 0)
					later |= 1u << i;
				continue;
			}
			c->result = HISTORY_OK;
			if (i == wrong)
				make_stale(&stale);
			(void)run_call(&s, c, s.rev + 1, c->answer);
			if (i == wrong && c->kind > TXN)
				(void)run_call(
				    &stale, c, stale.rev + 1, c->answer);
			/* Lose an acknowledged change. */
			else if (i == wrong)
				s = stale;
			ck_assert_int_eq(
			    sscanf(c->answer, "{\"rev\":%u", &c->rev), 1);
			if (s.rev < c->rev) {
				memcpy(s.then[c->rev], s.now, sizeof(s.now));
				s.changed[c->rev] = 0;
				s.rev = c->rev;
			}
		} else if (c != NULL) {
			open[p] = NULL;
			if (c->result == HISTORY_UNKNOWN) {
				event("{\"process\":%u,\"type\":\"info\"}", p);
				continue;
			}
			event("{\"process\":%u,\"type\":\"ok\",\"result\":%s}",
			    p, c->answer);
			if (c->rev > floor)
				floor = c->rev;
		}
	}
}

/*
 * The judge refuses no good history.  It accepts a few bad ones in these cases:
 *
 * - It judges each key alone if a put of unknown outcome was never read.
 * - The number of deleted keys does not always tell which keys were deleted.
 * - It does not check the conditions of a delete that no answer shows.
 */
START_TEST(test_callcheck_agrees_with_brute_force)
{
	static const struct callcheck_opts opts;
	struct callcheck_result res;
	unsigned good = 0, bad = 0, missed = 0;
	const char *more = getenv("SEEDS"); /* FIRST,NUMBER */
	unsigned long long first = 1, n = 20000;
	uint64_t seed;

	if (more != NULL)
		ck_assert_int_eq(sscanf(more, "%llu,%llu", &first, &n), 2);
	for (seed = first; seed < first + n; seed++) {
		calls_init(&h, &budget);
		random_history(seed);
		callcheck(&h, &opts, &res);
		tried = 0;
		if (is_good()) {
			good++;
			ck_assert_msg(res.verdict == LINCHECK_OK,
			    "seed %u: %s, yet there is an order\n%s",
			    (unsigned)seed, res.why, history);
		} else if (tried <= TRIED_MAX) {
			bad++;
			missed += res.verdict == LINCHECK_OK;
		}
		calls_release(&h);
		ck_assert_uint_eq(budget.used, 0);
	}
	ck_assert_uint_gt(good, n / 2);
	ck_assert_uint_gt(bad, n / 20);
	ck_assert_uint_le(missed, bad / 20);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("callbrute");
	TCase *tc = tcase_create("callbrute");

	tcase_set_timeout(tc, 120);
	tcase_add_test(tc, test_callcheck_agrees_with_brute_force);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
