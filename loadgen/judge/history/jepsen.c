/*
 * jepsen.c - read histories in the formats of Jepsen, Knossos and Porcupine.
 */
#include "loadgen/judge/history/jepsen.h"

#include <errno.h>
#include <string.h>

#include "loadgen/judge/history/edn.h"
#include "raftctl/lib/base/text/text_file.h"

#define EXPIRED_EVERY 4096u /* events between calls of expired_cb() */

struct reading {
	struct history *h;
	const struct history_read_opts *opts;
	struct edn edn;
	uint64_t before, seen, line;
	struct history_bytes initial;
	bool is_log;
	bool has_keys;	/* operations have a separate field for the key */
	bool has_pairs; /* values are [key value] */
	bool has_txns, has_others;
};

/* An event in any of the formats.  Missing fields are NULL. */
struct event {
	const struct edn_node *process, *type, *f, *key, *value;
};

struct word {
	const char *name;
	int value;
};

static int
find_word(const struct word *words, const struct edn_node *n)
{
	for (; words->name != NULL; words++)
		if (edn_is(n, EDN_KEYWORD, words->name) ||
		    edn_is(n, EDN_STRING, words->name))
			return words->value;
	return -1;
}

enum { ACQUIRE = HISTORY_TXN + 1, RELEASE };

static const struct word functions[] = {{"read", HISTORY_GET},
    {"get", HISTORY_GET}, {"write", HISTORY_PUT}, {"put", HISTORY_PUT},
    {"append", HISTORY_APPEND}, {"cas", HISTORY_CAS}, {"acquire", ACQUIRE},
    {"release", RELEASE}, {"txn", HISTORY_TXN}, {NULL, 0}};

static const struct word steps[] = {{"read", HISTORY_STEP_READ},
    {"r", HISTORY_STEP_READ}, {"write", HISTORY_STEP_WRITE},
    {"w", HISTORY_STEP_WRITE}, {NULL, 0}};

enum { TYPE_INVOKE, TYPE_OK, TYPE_FAIL, TYPE_INFO };

static const struct word types[] = {{"invoke", TYPE_INVOKE}, {"ok", TYPE_OK},
    {"fail", TYPE_FAIL}, {"info", TYPE_INFO}, {NULL, 0}};

/*
 * Return the bytes of a value.  Set `data` to NULL for the initial value,
 * because a key with this value is treated as absent.
 */
static struct history_bytes
bytes_of(const struct reading *r, const struct edn_node *n)
{
	struct history_bytes b = {NULL, 0};

	if (n == NULL || n->type == EDN_NIL)
		return b;
	if (r->initial.data != NULL && r->initial.len == n->len &&
	    (n->len == 0 || memcmp(r->initial.data, n->text, n->len) == 0))
		return b;
	b.data = n->text;
	b.len = n->len;
	return b;
}

/*
 * If the value of an event is a pair [key value], set e->key and e->value to
 * its parts.
 */
static void
split_pair(struct reading *r, struct event *e, int f, bool is_invoke)
{
	const struct edn_node *second = edn_at(&r->edn, e->value, 1);
	bool is_pair = second != NULL && e->value->count == 2;

	if (f == HISTORY_CAS)
		is_pair = is_pair && second->type == EDN_LIST;
	else if (is_invoke)
		r->has_pairs |= is_pair;
	if (!is_pair || (f != HISTORY_CAS && !r->has_pairs))
		return;
	r->has_pairs = true;
	e->key = edn_at(&r->edn, e->value, 0);
	e->value = second;
}

/*
 * Add the steps of a transaction, such as [[:read :x nil] [:write :y 2]].  Only
 * the completion contains the results of reads.
 */
static int
add_steps(struct reading *r, const struct edn_node *list, bool is_completion,
    uint32_t *n, struct errtext *et)
{
	const struct edn_node *step, *key, *value;
	struct history_bytes k, v;
	int kind;

	if (list == NULL || list->type != EDN_LIST || list->count == 0)
		return errtext(
		    et, -EBADMSG, "the value of a txn must be a list of steps");
	for (*n = 0; *n < list->count; (*n)++) {
		step = edn_at(&r->edn, list, *n);
		if (step->type != EDN_LIST || step->count != 3)
			return errtext(et, -EBADMSG,
			    "a step of a txn must be [function key value]");
		kind = find_word(steps, edn_at(&r->edn, step, 0));
		key = edn_at(&r->edn, step, 1);
		value = edn_at(&r->edn, step, 2);
		if (kind < 0 || key->text == NULL || value->type == EDN_LIST ||
		    value->type == EDN_MAP)
			return errtext(et, -EBADMSG,
			    "a step of a txn must read or write a single "
			    "value");
		if (kind == HISTORY_STEP_READ &&
		    (!is_completion || (value->type == EDN_NIL && !r->is_log)))
			kind = HISTORY_STEP_UNKNOWN;
		k = (struct history_bytes){key->text, key->len};
		v = bytes_of(r, value);
		if (history_add_step(
			r->h, (enum history_step_kind)kind, &k, &v) < 0)
			return errtext(et, -ENOMEM, "memory limit reached");
	}
	return 0;
}

static int
invoke_txn(
    struct reading *r, struct event *e, uint64_t process, struct errtext *et)
{
	const struct edn_node *key;
	struct history_call call;
	int err;

	memset(&call, 0, sizeof(call));
	err = add_steps(r, e->value, false, &call.steps_n, et);
	if (err < 0)
		return err;
	key = edn_at(&r->edn, edn_at(&r->edn, e->value, 0), 1);
	call.key = (struct history_bytes){key->text, key->len};
	call.process = process;
	call.time_ns = HISTORY_NO_TIME;
	call.f = HISTORY_TXN;
	return history_invoke(r->h, &call, et);
}

static int
invoke_op(
    struct reading *r, struct event *e, uint64_t process, struct errtext *et)
{
	static const struct history_bytes empty = {"", 0}, held = {"held", 4};
	struct history_call call;
	int f = find_word(functions, e->f);

	if (f < 0)
		return errtext(et, -EBADMSG, "unknown operation '%.*s'",
		    e->f != NULL ? (int)(e->f->len < 40 ? e->f->len : 40) : 0,
		    e->f != NULL ? e->f->text : "");
	r->has_txns |= f == HISTORY_TXN;
	r->has_others |= f != HISTORY_TXN;
	if (r->has_txns && r->has_others)
		return errtext(et, -EBADMSG,
		    "transactions cannot be mixed with other operations");
	if (f == HISTORY_TXN)
		return invoke_txn(r, e, process, et);
	if (e->key != NULL && !r->has_keys) {
		r->has_keys = true;
		if (r->initial.data == NULL)
			r->initial = empty;
	}
	if (e->key == NULL)
		split_pair(r, e, f, true);
	memset(&call, 0, sizeof(call));
	call.process = process;
	call.time_ns = HISTORY_NO_TIME;
	call.key = empty;
	if (e->key != NULL)
		call.key = (struct history_bytes){e->key->text, e->key->len};
	call.f = f < HISTORY_F_N ? (enum history_f)f : HISTORY_CAS;
	if (f == HISTORY_CAS) {
		if (e->value == NULL || e->value->type != EDN_LIST ||
		    e->value->count != 2)
			return errtext(et, -EBADMSG,
			    "the value of a cas must be [old new]");
		call.arg = bytes_of(r, edn_at(&r->edn, e->value, 0));
		call.arg2 = bytes_of(r, edn_at(&r->edn, e->value, 1));
	} else if (f == HISTORY_PUT || f == HISTORY_APPEND) {
		call.arg = bytes_of(r, e->value);
		if (call.arg.data == NULL && f == HISTORY_PUT)
			call.f = HISTORY_DELETE;
		else if (call.arg.data == NULL)
			call.f = HISTORY_GET;
	} else if (f == ACQUIRE) {
		call.arg2 = held;
	} else if (f == RELEASE) {
		call.arg = held;
	}
	return history_invoke(r->h, &call, et);
}

static int
complete_op(struct reading *r, struct event *e, uint64_t process, int type,
    struct errtext *et)
{
	struct history_done done;
	int f = find_word(functions, e->f);

	if (f == HISTORY_GET && e->key == NULL && type == TYPE_OK)
		split_pair(r, e, f, false);
	memset(&done, 0, sizeof(done));
	done.process = process;
	done.time_ns = HISTORY_NO_TIME;
	done.swapped = true;
	done.result = type == TYPE_OK	  ? HISTORY_OK
		      : type == TYPE_FAIL ? HISTORY_FAIL
					  : HISTORY_UNKNOWN;
	if (f == HISTORY_GET && type == TYPE_OK) {
		if (e->value != NULL &&
		    (e->value->type == EDN_LIST || e->value->type == EDN_MAP))
			return errtext(et, -EBADMSG,
			    "the result of a read is not a single value");
		done.out = bytes_of(r, e->value);
		if (!r->is_log &&
		    (e->value == NULL || e->value->type == EDN_NIL))
			done.result = HISTORY_UNKNOWN;
	}
	if (f == HISTORY_TXN && type == TYPE_OK && e->value != NULL &&
	    e->value->type != EDN_NIL) {
		int err = add_steps(r, e->value, true, &done.steps_n, et);

		if (err < 0)
			return err;
	}
	/* An append of an empty string changes nothing, so invoke_op() may have
	 * stored it as a get.  Mark the result as unknown, because this get did
	 * not read a value. */
	if (f == HISTORY_APPEND && e->value != NULL &&
	    e->value->type == EDN_STRING && e->value->len == 0)
		done.result = HISTORY_UNKNOWN;
	/* In a log, a cas that found a different value has the type :fail and
	 * repeats its arguments. */
	if (r->is_log && type == TYPE_FAIL && f == HISTORY_CAS &&
	    e->value != NULL && e->value->type == EDN_LIST) {
		done.result = HISTORY_OK;
		done.swapped = false;
	}
	return history_complete(r->h, &done, et);
}

static int
add_event(struct reading *r, struct event *e, struct errtext *et)
{
	uint64_t process;
	int type = find_word(types, e->type);

	if (type < 0 || e->process == NULL)
		return errtext(et, -EBADMSG, ":process or :type is missing");
	/* The process that injects faults has a name instead of a number.
	 * This process does not use the store, so ignore its events. */
	if (e->process->type != EDN_ATOM)
		return 0;
	if (!edn_number(e->process, &process))
		return errtext(et, -EBADMSG, ":process is not a number");
	if (r->h->events < r->before + r->line - 1)
		r->h->events = r->before + r->line - 1;
	if (++r->seen % EXPIRED_EVERY == 0 && r->opts->expired_cb != NULL &&
	    r->opts->expired_cb(r->opts->expired_arg))
		return errtext(et, -ETIMEDOUT, "time limit reached");
	return type == TYPE_INVOKE ? invoke_op(r, e, process, et)
				   : complete_op(r, e, process, type, et);
}

/* Read maps, either one after the other or in a list. */
static int
read_maps(struct reading *r, struct errtext *et)
{
	struct edn *edn = &r->edn;
	struct event e;
	char closer = 0;
	int err;

	while (edn_skip(edn, false)) {
		r->line = edn->line;
		if (closer != 0 && *edn->p == closer) {
			closer = 0;
			edn->p++;
			continue;
		}
		if (closer == 0 && (*edn->p == '[' || *edn->p == '(')) {
			closer = *edn->p == '[' ? ']' : ')';
			edn->p++;
			continue;
		}
		err = edn_read(edn, et);
		if (err < 0)
			return err;
		if (edn->nodes[0].type != EDN_MAP)
			return errtext(et, -EBADMSG, "an event must be a map");
		e.process = edn_get(edn, 0, "process");
		e.type = edn_get(edn, 0, "type");
		e.f = edn_get(edn, 0, "f");
		e.key = edn_get(edn, 0, "key");
		e.value = edn_get(edn, 0, "value");
		err = add_event(r, &e, et);
		if (err < 0)
			return err;
	}
	return closer == 0
		   ? 0
		   : errtext(et, -EBADMSG,
			 "a '%c' is missing at the end of the file", closer);
}

/*
 * Read a line that has the fields process, type, function and value.  Skip
 * lines that are not events, such as other log messages.
 */
static int
read_line(struct reading *r, struct errtext *et)
{
	struct edn_node nodes[3];
	struct event e = {&nodes[0], &nodes[1], &nodes[2], NULL, NULL};
	unsigned i;
	int err;

	for (i = 0; i < 4 && edn_skip(&r->edn, false); i++) {
		err = edn_read(&r->edn, et);
		if (err < 0)
			return i < 2 ? 0 : err;
		if (i < 3)
			nodes[i] = r->edn.nodes[0];
		else
			e.value = &r->edn.nodes[0];
		if (i == 1 && find_word(types, e.type) < 0)
			return 0;
	}
	if (i < 2)
		return 0;
	return i == 4 || (i == 3 && e.process->type != EDN_ATOM)
		   ? add_event(r, &e, et)
		   : errtext(et, -EBADMSG,
			 "the line must have a process, a type, a function and "
			 "a value");
}

static int
read_lines(struct reading *r, struct errtext *et)
{
	const char *end = r->edn.end, *line = r->edn.p, *dash, *stop;
	int err = 0;

	for (; line < end && err == 0; line = stop + 1, r->line++) {
		stop = memchr(line, '\n', (size_t)(end - line));
		if (stop == NULL)
			stop = end;
		/* skip "INFO jepsen.util - " */
		dash = memmem(line, (size_t)(stop - line), " - ", 3);
		if (dash != NULL && *line >= 'A' && *line <= 'Z')
			line = dash + 3;
		r->edn.p = line;
		r->edn.end = stop;
		err = read_line(r, et);
		if (err < 0)
			return err;
	}
	return r->seen > 0
		   ? 0
		   : errtext(et, -EBADMSG, "the file contains no operations");
}

static const char *
first_word(const char *p, const char *end)
{
	while (p < end && strchr(" \t\r\n", *p) != NULL && *p != '\0')
		p++;
	return p;
}

static bool
is_line_of_log(const char *p, const char *end)
{
	static const char *const signs[] = {
	    "jepsen", ":invoke", ":info", ":ok", ":fail"};
	const char *stop = memchr(p, '\n', (size_t)(end - p));
	size_t i, len = (size_t)((stop != NULL ? stop : end) - p);

	for (i = 0; i < sizeof(signs) / sizeof(signs[0]); i++)
		if (memmem(p, len, signs[i], strlen(signs[i])) != NULL)
			return true;
	return false;
}

static bool
is_word(char c)
{
	return (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == ':';
}

bool
jepsen_detect(const char *text, size_t len)
{
	const char *end = text + len,
		   *p = first_word(text_trim(text, &len), end);

	if (p < end && *p == '[')
		p = first_word(p + 1, end);
	if (p < end && *p == '{')
		p = first_word(p + 1, end);
	if (p == end)
		return false;
	if (*p == '(' || *p == ';' || *p == '#')
		return true;
	return is_word(*p) && is_line_of_log(p, end);
}

int
jepsen_read(struct history *h, char *text, size_t len,
    const struct history_read_opts *opts, struct errtext *et)
{
	const char *start;
	struct errtext why = {""};
	struct reading r;
	int err;

	memset(&r, 0, sizeof(r));
	r.h = h;
	r.opts = opts;
	r.before = h->events;
	r.initial = opts->initial;
	edn_init(&r.edn, text, len, h->budget);
	r.edn.p += text_trim(text, &len) - text;
	start = first_word(r.edn.p, r.edn.end);
	r.is_log = start < r.edn.end && is_word(*start);
	r.line = 1;
	err = r.is_log ? read_lines(&r, &why) : read_maps(&r, &why);
	edn_release(&r.edn);
	return err == 0 ? 0
			: errtext(et, err, "line %llu: %.200s",
			      (unsigned long long)r.line, why.text);
}
