/*
 * cmd_check.c - loadgen check: check whether a history is linearizable.
 */
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <unistd.h>

#include "loadgen/judge/calls/callcheck.h"
#include "loadgen/judge/explain/conflict_text.h"
#include "loadgen/judge/explain/lincheck_html.h"
#include "loadgen/judge/history/call_history.h"
#include "loadgen/judge/history/etcdreport.h"
#include "loadgen/judge/history/history.h"
#include "loadgen/judge/linear/lincheck.h"
#include "loadgen/judge/linear/txncheck.h"
#include "loadgen/judge/order/ordercheck.h"
#include "loadgen/loadgen_commands.h"
#include "loadgen/option.h"
#include "loadgen/report.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/base/text/utf8.h"
#include "raftctl/lib/program/options.h"
#include "raftctl/lib/program/output/output.h"

#define MEM_DEFAULT ((size_t)2 << 30)
#define TIME_DEFAULT_MS (5u * 60 * 1000)
/* Time limit for reducing a violation to the operations that matter. */
#define REDUCE_MS 5000u
#define EX_VIOLATION 1

struct check {
	const char *file;
	const char *html;
	bool json, order, initial_any, is_register;
	const char *initial; /* initial value of all keys, or NULL */
	size_t mem_max;
	uint64_t time_max_ms;
	uint64_t start_ns;
	struct membudget budget;
	struct history h;
	/* used instead of `h` if the history contains requests and responses */
	struct calls calls;
};

/* The result of a check. */
struct result {
	enum lincheck_verdict verdict;
	const char *why;
	const char *limit; /* name of the limit that was reached, or NULL */
	size_t keys_undecided;
	uint64_t configs;
	const size_t *window;
	size_t window_n, culprit;
	const struct conflict *conflict; /* the explanation, or NULL */
	/* for a history of requests and responses: key of the violation, or
	 * HISTORY_NULL */
	uint32_t key;
};

static bool
is_time_over(void *arg)
{
	const struct check *c = arg;

	return (mono_ns() - c->start_ns) / 1000000u >= c->time_max_ms;
}

/* Print an error as text or JSON, and return the status. */
static int __attribute__((format(printf, 4, 5))) print_error(
    const struct check *c, int status, const char *code, const char *fmt, ...)
{
	char text[512];
	json_t *o;
	va_list ap;
	char *s;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	if (!c->json) {
		fprintf(stderr, "loadgen: %s\n", text);
		return status;
	}
	o = json_pack("{s:{s:s,s:i,s:b,s:o,s:o}}", "error", "code", code,
	    "exit", status, "retry", 0, "message", jsontext_string(text),
	    "cause", jsontext_string(text));
	s = o != NULL ? json_dumps(o, JSON_COMPACT) : NULL;
	fprintf(stderr, "%s\n", s != NULL ? s : "{\"error\":{}}");
	free(s);
	json_decref(o);
	return status;
}

/* --- arguments --- */

static int
parse_size(const char *s, size_t *out)
{
	uint64_t v;

	if (units_size(s, &v) < 0 || v > SIZE_MAX / 2)
		return -EINVAL;
	*out = (size_t)v;
	return 0;
}

static int
set_output(struct check *c, const char *s)
{
	if (strcmp(s, "json") == 0)
		c->json = true;
	else if (strcmp(s, "text") == 0)
		c->json = false;
	else
		return -EINVAL;
	return 0;
}

static int
parse_choice(const char *s, const char *no, const char *yes, bool *out)
{
	if (strcmp(s, no) != 0 && strcmp(s, yes) != 0)
		return -EINVAL;
	*out = strcmp(s, yes) == 0;
	return 0;
}

enum {
	OPT_JSON,
	OPT_OUTPUT,
	OPT_HTML,
	OPT_INITIAL,
	OPT_MAX_MEM,
	OPT_MAX_TIME,
	OPT_MODEL,
	OPT_ORDER,
	OPT_HELP,
};

static const struct program_option check_options[] = {
    [OPT_JSON] = {"json", 'j', NULL, "print JSON; same as -o json"},
    [OPT_OUTPUT] = {"output", 'o', "FORMAT",
	"output format: text or json; default $RAFT_OUTPUT"},
    [OPT_HTML] = {"html", 0, "FILE",
	"write an HTML page that explains a violation"},
    [OPT_INITIAL] = {"initial", 0, "STATE",
	"initial state of all keys; default absent"},
    [OPT_MAX_MEM] = {"max-mem", 0, "SIZE", "memory limit; default 2G"},
    [OPT_MAX_TIME] = {"max-time", 0, "D", "time limit; default 5m"},
    [OPT_MODEL] = {"model", 0, "NAME", "data model: kv (default) or register"},
    [OPT_ORDER] = {"order", 0, NULL,
	"check only the order that the revisions define"},
    [OPT_HELP] = {"help", 0, NULL, "print this help"},
    {0},
};

static void
check_usage(FILE *to)
{
	fprintf(to,
	    "usage: loadgen check [options] HISTORY\n"
	    "For --initial, STATE is 'absent' (no key exists), 'any' (keys\n"
	    "can have any value), or '=VALUE' (each register holds VALUE).\n");
	options_print(to, check_options);
}

static int
set_check_option(struct check *c, int opt)
{
	switch (opt) {
	case OPT_JSON:
		c->json = true;
		return 0;
	case OPT_OUTPUT:
		return set_output(c, optarg);
	case OPT_HTML:
		c->html = optarg;
		return 0;
	case OPT_INITIAL:
		c->initial = optarg[0] == '=' ? optarg + 1 : NULL;
		return c->initial != NULL ? 0
					  : parse_choice(optarg, "absent",
						"any", &c->initial_any);
	case OPT_MAX_MEM:
		return parse_size(optarg, &c->mem_max);
	case OPT_MAX_TIME:
		return units_duration_ms(optarg, &c->time_max_ms);
	case OPT_MODEL:
		return parse_choice(optarg, "kv", "register", &c->is_register);
	case OPT_ORDER:
		c->order = true;
		return 0;
	default:
		return -ENOENT;
	}
}

/*
 * Parse the options.  Return -1 if they are valid.  After --help or an error,
 * return the exit status.
 */
static int
parse_check_options(struct check *c, int argc, char **argv)
{
	const char *output = getenv("RAFT_OUTPUT");
	int opt, err;

	c->json = !isatty(STDOUT_FILENO);
	/* Ignore the formats that only raftctl supports. */
	if (output != NULL &&
	    (output[0] == '\0' || strcmp(output, "raw") == 0 ||
		strcmp(output, "fields") == 0))
		output = NULL;
	if (output != NULL && set_output(c, output) < 0) {
		warnx("unknown output format '%s' in RAFT_OUTPUT", output);
		return EX_USAGE;
	}
	optind = 0; /* reset getopt, because an earlier call may have used it */
	while ((opt = options_next(check_options, NULL, false, argc, argv,
		    NULL)) != OPTIONS_END) {
		if (opt == OPT_HELP) {
			check_usage(stdout);
			return 0;
		}
		err = set_check_option(c, opt);
		if (err == -EINVAL || err == -ERANGE)
			warnx("invalid value '%s' for --%s", optarg,
			    check_options[opt].name);
		if (err < 0) {
			warnx("try 'loadgen check --help'");
			return EX_USAGE;
		}
	}
	if (argc - optind != 1) {
		warnx("the check command requires exactly one HISTORY argument "
		      "after the options");
		warnx("try 'loadgen check --help'");
		return EX_USAGE;
	}
	c->file = argv[optind];
	return -1;
}

/* --- output --- */

static bool
is_binary(const struct intern_item *it)
{
	return it != NULL && !utf8_is_valid(it->data, it->len);
}

/*
 * Convert an item to a JSON string, in base64 if as_b64 is set.  If the item is
 * NULL, return null.
 */
static json_t *
item_json(const struct intern_item *it, bool as_b64)
{
	if (it == NULL)
		return json_null();
	return as_b64 ? jsontext_base64(it->data, it->len)
		      : json_stringn(
			    it->len > 0 ? (const char *)it->data : "", it->len);
}

static const struct intern_item *
value_of(const struct history *h, uint32_t value)
{
	return value != HISTORY_NULL ? &h->values.items[value] : NULL;
}

/*
 * Convert an item to a JSON string: text if it is valid UTF-8, otherwise
 * base64.
 */
static json_t *
text_or_base64(const struct intern_item *it)
{
	return item_json(it, is_binary(it));
}

/* Return the steps of a transaction: [["read","x","1"],...] */
static json_t *
steps_json(const struct history *h, const struct history_op *op)
{
	static const char *const kinds[] = {"write", "read", "read"};
	const struct history_step *step = &h->steps[op->arg];
	json_t *all = json_array();
	uint32_t i;

	for (i = 0; i < op->arg2; i++, step++)
		json_array_append_new(
		    all, json_pack("[s,o,o]", kinds[step->kind],
			     text_or_base64(&h->keys.items[step->key]),
			     text_or_base64(value_of(h, step->value))));
	return all;
}

static void
set_value(json_t *o, const struct history *h, const struct history_op *op)
{
	const struct intern_item *a, *b = NULL;
	bool as_b64;
	json_t *v;

	if (op->f == HISTORY_TXN) {
		json_object_set_new(o, "value", steps_json(h, op));
		return;
	}
	a = value_of(h, op->f == HISTORY_GET ? op->out : op->arg);
	if (op->f == HISTORY_CAS)
		b = value_of(h, op->arg2);
	as_b64 = is_binary(a) || is_binary(b);
	v = item_json(a, as_b64);
	if (op->f == HISTORY_CAS)
		v = json_pack("[o,o]", v, item_json(b, as_b64));
	json_object_set_new(o, as_b64 ? "value_b64" : "value", v);
}

static json_t *
time_json(uint64_t ns)
{
	return ns != HISTORY_NO_TIME ? json_integer((json_int_t)ns)
				     : json_null();
}

static json_t *
op_json(const struct history *h, const struct history_op *op)
{
	static const char *const results[] = {"info", "ok", "fail"};
	json_t *o = json_object();

	json_object_set_new(
	    o, "process", json_integer((json_int_t)op->process));
	json_object_set_new(o, "f", json_string(history_f_name(op->f)));
	set_value(o, h, op);
	json_object_set_new(o, "type", json_string(results[op->result]));
	json_object_set_new(o, "swapped",
	    op->f == HISTORY_CAS && op->result == HISTORY_OK
		? json_boolean(op->swapped)
		: json_null());
	json_object_set_new(o, "rev",
	    op->has_rev ? json_integer((json_int_t)op->rev) : json_null());
	json_object_set_new(
	    o, "invoke_line", json_integer((json_int_t)op->call));
	json_object_set_new(o, "complete_line",
	    op->ret != HISTORY_NEVER ? json_integer((json_int_t)op->ret)
				     : json_null());
	json_object_set_new(o, "invoke_time", time_json(op->call_ns));
	json_object_set_new(o, "complete_time", time_json(op->ret_ns));
	return o;
}

/* Convert a call to a JSON object in the format of op_json(). */
static json_t *
call_json(const struct call *c)
{
	static const char *const results[] = {"info", "ok", "fail"};

	return json_pack("{s:I,s:s,s:n,s:s,s:n,s:o,s:I,s:o,s:o,s:o}", "process",
	    (json_int_t)c->process, "f", calls_method_name(c->method), "value",
	    "type", results[c->result], "swapped", "rev",
	    c->result == HISTORY_OK ? json_integer((json_int_t)c->rev)
				    : json_null(),
	    "invoke_line", (json_int_t)c->call, "complete_line",
	    c->ret != HISTORY_NEVER ? json_integer((json_int_t)c->ret)
				    : json_null(),
	    "invoke_time", time_json(c->call_ns), "complete_time",
	    time_json(c->ret_ns));
}

/*
 * Return the key of a violation, or NULL if the violation does not concern a
 * single key.
 */
static const struct intern_item *
find_key(const struct check *c, const struct result *a)
{
	if (c->calls.calls_n == 0)
		return &c->h.keys.items[c->h.ops[a->culprit].key];
	return a->key != HISTORY_NULL ? &c->calls.keys.items[a->key] : NULL;
}

static size_t
count_ops(const struct check *c)
{
	return c->calls.calls_n > 0 ? c->calls.calls_n : c->h.ops_n;
}

static uint32_t
count_keys(const struct check *c)
{
	return c->calls.calls_n > 0 ? c->calls.keys.items_n : c->h.keys.items_n;
}

static size_t
count_results(const struct check *c, enum history_result result)
{
	size_t n = 0;

	for (size_t i = 0; i < c->h.ops_n; i++)
		n += c->h.ops[i].result == result;
	for (size_t i = 0; i < c->calls.calls_n; i++)
		n += c->calls.calls[i].result == result;
	return n;
}

/* Return true if a successful operation can have shown the stored data. */
static bool
has_read(const struct check *c)
{
	for (size_t i = 0; i < c->h.ops_n; i++) {
		const struct history_op *op = &c->h.ops[i];

		if (op->result == HISTORY_OK &&
		    (op->f == HISTORY_GET || op->f == HISTORY_CAS ||
			op->f == HISTORY_TXN))
			return true;
	}
	for (size_t i = 0; i < c->calls.calls_n; i++) {
		const struct call *call = &c->calls.calls[i];

		if (call->result == HISTORY_OK &&
		    (call->method == CALL_GET || call->method == CALL_LIST ||
			call->method == CALL_TXN ||
			call->method == CALL_WATCH ||
			call->method == CALL_READ))
			return true;
	}
	return false;
}

static json_t *
detail_json(const struct check *c, const struct result *a)
{
	bool is_calls = c->calls.calls_n > 0, as_b64;
	const struct intern_item *key;
	json_t *window;
	uint64_t call, ret;
	size_t i;

	if (a->window_n == 0)
		return json_null();
	key = find_key(c, a);
	as_b64 = is_binary(key);
	call = is_calls ? c->calls.calls[a->culprit].call
			: c->h.ops[a->culprit].call;
	ret = is_calls ? c->calls.calls[a->culprit].ret
		       : c->h.ops[a->culprit].ret;
	window = json_array();
	for (i = 0; i < a->window_n; i++)
		json_array_append_new(
		    window, is_calls ? call_json(&c->calls.calls[a->window[i]])
				     : op_json(&c->h, &c->h.ops[a->window[i]]));
	return json_pack("{s:o,s:s,s:I,s:o}", as_b64 ? "key_b64" : "key",
	    item_json(key, as_b64), "why", a->why, "line",
	    (json_int_t)(ret != HISTORY_NEVER ? ret : call), "window", window);
}

static double
elapsed_s(const struct check *c)
{
	return (double)((mono_ns() - c->start_ns) / 1000) / 1e6;
}

static void
print_check_json(const struct check *c, const struct result *a)
{
	json_t *o = json_object();

	json_object_set_new(
	    o, "verdict", json_string(lincheck_verdict_name(a->verdict)));
	json_object_set_new(o, "mode",
	    json_string(c->order || c->calls.calls_n > 0 ? "order" : "search"));
	json_object_set_new(o, "ops", json_integer((json_int_t)count_ops(c)));
	json_object_set_new(o, "keys", json_integer((json_int_t)count_keys(c)));
	json_object_set_new(
	    o, "keys_undecided", json_integer((json_int_t)a->keys_undecided));
	json_object_set_new(o, "configs", json_integer((json_int_t)a->configs));
	json_object_set_new(o, "seconds", json_real(elapsed_s(c)));
	json_object_set_new(
	    o, "limit", a->limit != NULL ? json_string(a->limit) : json_null());
	json_object_set_new(o, "detail", detail_json(c, a));
	json_object_update_new(
	    o, json_pack("{s:b,s:I,s:I,s:I}", "has_read", has_read(c),
		   "succeeded", (json_int_t)count_results(c, HISTORY_OK),
		   "failed", (json_int_t)count_results(c, HISTORY_FAIL),
		   "unknown", (json_int_t)count_results(c, HISTORY_UNKNOWN)));
	json_dumpf(o, stdout, JSON_COMPACT | JSON_REAL_PRECISION(6));
	putchar('\n');
	json_decref(o);
}

static void
print_call(const struct call *call)
{
	printf("process %llu: %s, request in line %llu",
	    (unsigned long long)call->process, calls_method_name(call->method),
	    (unsigned long long)call->call);
	if (call->ret != HISTORY_NEVER)
		printf(
		    ", response in line %llu", (unsigned long long)call->ret);
	/* In a stream group, the response to a read has no revision. */
	if (call->result == HISTORY_OK && call->rev != 0)
		printf(", revision %llu", (unsigned long long)call->rev);
}

static void
print_op(
    const struct conflict_writer *w, const struct history_op *op, bool with_key)
{
	conflict_put_op(w, op);
	fputs(" (", stdout);
	if (with_key) {
		fputs("key ", stdout);
		conflict_put_bytes(w, &w->h->keys.items[op->key]);
		fputs(", ", stdout);
	}
	conflict_put_origin(w, op);
	putchar(')');
}

static void
print_conflict(const struct conflict_writer *w, const struct conflict *c)
{
	printf("%s: ", conflict_title(w->h, c));
	conflict_put_reason(w, c);
	putchar('\n');
	for (size_t i = 0; i < c->ops_n; i++) {
		fputs(c->ops[i].role == CONFLICT_CULPRIT ? "> " : "  ", stdout);
		conflict_put_name(w, c, c->ops[i].op);
		putchar(' ');
		print_op(w, &w->h->ops[c->ops[i].op],
		    conflict_has_many_keys(w->h, c));
		putchar('\n');
	}
}

/* Print a JSON value and free it. */
static void
print_value(json_t *value)
{
	char *s = json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY);

	fputs(s != NULL ? s : "", stdout);
	free(s);
	json_decref(value);
}

/* Print the limits of the verdict "ok", on the same line. */
static void
print_coverage(const struct check *c)
{
	const size_t succeeded = count_results(c, HISTORY_OK);

	if (succeeded < count_ops(c))
		printf("; %zu succeeded, %zu failed, %zu with unknown outcome",
		    succeeded, count_results(c, HISTORY_FAIL),
		    count_results(c, HISTORY_UNKNOWN));
	if (!has_read(c))
		printf("; no read succeeded, so no stored value was checked");
}

static void
print_text(const struct check *c, const struct result *a)
{
	const struct conflict_writer w = {stdout, &c->h, false};
	const struct intern_item *key;
	size_t i;

	printf("%s: %zu operations, %u keys, %.2f s",
	    lincheck_verdict_name(a->verdict), count_ops(c), count_keys(c),
	    elapsed_s(c));
	if (a->verdict == LINCHECK_OK)
		print_coverage(c);
	putchar('\n');
	if (a->limit != NULL)
		printf("reached the limit --%s, %zu keys undecided\n", a->limit,
		    a->keys_undecided);
	if (a->window_n == 0)
		return;
	key = find_key(c, a);
	if (key != NULL) {
		fputs("key ", stdout);
		print_value(text_or_base64(key));
		fputs(": ", stdout);
	}
	puts(a->why);
	if (a->conflict != NULL) {
		print_conflict(&w, a->conflict);
		return;
	}
	for (i = 0; i < a->window_n; i++) {
		fputs(a->window[i] == a->culprit ? "> " : "  ", stdout);
		if (c->calls.calls_n > 0)
			print_call(&c->calls.calls[a->window[i]]);
		else
			print_op(&w, &c->h.ops[a->window[i]], false);
		putchar('\n');
	}
}

static int
write_html(const struct check *c, const struct result *a)
{
	struct linhtml_view view;
	FILE *f;
	int err;

	memset(&view, 0, sizeof(view));
	view.title = c->file;
	view.verdict = lincheck_verdict_name(a->verdict);
	view.why = a->why;
	view.conflict = a->conflict;
	if (report_file_has_json(c->html))
		return print_error(c, EX_CANTCREAT, "CANNOT_CREATE",
		    "will not overwrite the JSON in '%s': --html names the "
		    "page",
		    c->html);
	f = option_create(c->html);
	if (f == NULL)
		return print_error(c, EX_CANTCREAT, "CANNOT_CREATE",
		    "cannot create '%s': %s", c->html, strerror(errno));
	err = linhtml_write(f, &c->h, &view);
	if (fclose(f) != 0 || err < 0)
		return print_error(
		    c, EX_IOERR, "IO", "cannot write '%s'", c->html);
	return 0;
}

/* --- checks --- */

static int
print_result(const struct check *c, struct result *a)
{
	int status = 0;

	/* A history without a successful operation proves nothing. */
	if (a->verdict == LINCHECK_OK && count_results(c, HISTORY_OK) == 0) {
		a->verdict = LINCHECK_UNDECIDED;
		a->why = "no operation succeeded, so nothing was tested";
		a->keys_undecided = count_keys(c);
	}
	if (c->html != NULL)
		status = write_html(c, a);
	if (c->html != NULL && strcmp(c->html, "-") == 0)
		; /* print nothing: the page contains the verdict */
	else if (c->json)
		print_check_json(c, a);
	else
		print_text(c, a);
	if (fflush(stdout) != 0 && errno != EPIPE)
		status = print_error(c, EX_IOERR, "IO",
		    "cannot write the result: %s", strerror(errno));
	if (status != 0)
		return status;
	switch (a->verdict) {
	case LINCHECK_OK:
		return 0;
	case LINCHECK_VIOLATION:
		return EX_VIOLATION;
	case LINCHECK_UNDECIDED:
		break;
	}
	return print_error(c, EX_TEMPFAIL, "UNDECIDED", "undecided: %s%s",
	    a->limit != NULL ? "reached the limit --" : "",
	    a->limit != NULL ? a->limit : a->why);
}

static const char *const limits[] = {NULL, "max-time", "max-mem", NULL};

/* Return true if the history consists of transactions. */
static bool
has_txns(const struct check *c)
{
	return c->h.ops_n > 0 && c->h.ops[0].f == HISTORY_TXN;
}

static bool
has_revisions(const struct check *c)
{
	for (size_t i = 0; i < c->h.ops_n; i++)
		if (c->h.ops[i].has_rev)
			return true;
	return false;
}

/* Reduce a violation.  Stop after REDUCE_MS, or at --max-time. */
static void
explain_violation(struct check *c, const struct lincheck_opts *opts,
    const struct lincheck_result *res, struct conflict *conflict)
{
	uint64_t end_ms = (mono_ns() - c->start_ns) / 1000000u + REDUCE_MS;

	if (end_ms < c->time_max_ms)
		c->time_max_ms = end_ms;
	conflict_reduce(conflict, &c->h, opts, res);
}

static int
check_by_search(struct check *c)
{
	struct lincheck_opts opts;
	struct lincheck_result res;
	struct conflict conflict;
	struct result a;
	int status;

	memset(&opts, 0, sizeof(opts));
	opts.initial_any = c->initial_any;
	opts.expired_cb = is_time_over;
	opts.expired_arg = c;
	if (has_txns(c))
		txncheck(&c->h, &opts, &res);
	else
		lincheck(&c->h, &opts, &res);
	memset(&a, 0, sizeof(a));
	a.verdict = res.verdict;
	a.limit = limits[res.limit];
	a.keys_undecided = res.keys_undecided;
	a.configs = res.configs;
	a.window = res.window;
	a.window_n = res.window_n;
	a.culprit = res.culprit;
	if (res.verdict == LINCHECK_VIOLATION)
		a.why = "no order of these operations explains their results";
	else if (res.verdict == LINCHECK_UNDECIDED)
		a.why = "the time or memory limit was reached before all keys "
			"were checked";
	if (res.verdict == LINCHECK_VIOLATION && !has_txns(c) &&
	    (c->html != NULL || !c->json)) {
		explain_violation(c, &opts, &res, &conflict);
		a.conflict = &conflict;
	}
	status = print_result(c, &a);
	lincheck_release(&c->h, &res);
	return status;
}

static int
check_by_order(struct check *c)
{
	struct ordercheck_result res;
	struct conflict conflict;
	struct result a;

	memset(&a, 0, sizeof(a));
	if (ordercheck(&c->h, c->initial_any, is_time_over, c, &res) < 0) {
		a.verdict = LINCHECK_UNDECIDED;
		a.limit = "max-mem";
		a.why = "the memory limit was reached";
		a.keys_undecided = c->h.keys.items_n;
		return print_result(c, &a);
	}
	a.verdict = res.verdict;
	a.why = res.why;
	a.window = res.window;
	a.window_n = res.window_n;
	a.limit = limits[res.limit];
	a.keys_undecided = res.verdict == LINCHECK_UNDECIDED;
	if (res.window_n > 0)
		a.culprit = res.window[res.window_n - 1];
	if (res.verdict == LINCHECK_VIOLATION) {
		conflict_of_order(&conflict, &c->h, c->initial_any, &res);
		a.conflict = &conflict;
	}
	return print_result(c, &a);
}

/*
 * Check a history that contains complete requests and responses.  The revisions
 * in the responses show the order of all changes.
 */
static int
check_calls(struct check *c)
{
	struct callcheck_opts opts = {c->initial_any, is_time_over, c};
	struct callcheck_result res;
	struct result a;

	if (c->html != NULL)
		return print_error(c, EX_USAGE, "USAGE",
		    "--html does not support histories of whole calls, see "
		    "loadgen-history(5)");
	callcheck(&c->calls, &opts, &res);
	memset(&a, 0, sizeof(a));
	a.verdict = res.verdict;
	a.why = res.why;
	a.limit = limits[res.limit];
	a.window = res.window;
	a.window_n = res.window_n;
	a.key = res.key;
	a.keys_undecided =
	    res.verdict == LINCHECK_UNDECIDED ? c->calls.keys.items_n : 0;
	if (res.window_n > 0)
		a.culprit = res.window[res.window_n - 1];
	/* If a.limit is set, print_result() prints the limit instead. */
	if (res.verdict == LINCHECK_UNDECIDED)
		a.why = "the calls with unknown outcome allow too many "
			"combinations to check";
	return print_result(c, &a);
}

/* Read and check a report directory from etcd's robustness tests. */
static int
read_report(struct check *c, int fd)
{
	struct errtext et = {""};
	int err = etcdreport_read(&c->calls, fd, &et);

	if (err == 0 && c->calls.calls_n > 0)
		return check_calls(c);
	if (err == 0 || err == -ENOENT)
		return print_error(c, EX_NOINPUT, "NO_INPUT",
		    "the directory '%s' contains no report of etcd's "
		    "robustness tests",
		    c->file);
	return print_error(c,
	    err == -EBADMSG  ? EX_DATAERR
	    : err == -ENOMEM ? EX_OSERR
			     : EX_IOERR,
	    err == -EBADMSG ? "BAD_DATA" : "IO", "'%s': %s", c->file,
	    et.text[0] != '\0' ? et.text : strerror(-err));
}

static int
read_history(struct check *c, int fd)
{
	struct history_read_opts opts;
	struct errtext et = {""};
	struct result a;
	int err;

	memset(&opts, 0, sizeof(opts));
	opts.keyless = opts.register_only = c->is_register;
	opts.expired_cb = is_time_over;
	opts.expired_arg = c;
	opts.calls = &c->calls;
	if (c->initial != NULL)
		opts.initial =
		    (struct history_bytes){c->initial, strlen(c->initial)};
	err = history_read(&c->h, fd, &opts, &et);
	switch (err) {
	case 0:
		if (c->calls.calls_n > 0)
			return check_calls(c);
		if (has_txns(c) && (c->order || c->html != NULL))
			return print_error(c, EX_USAGE, "USAGE",
			    "--order and --html do not support histories of "
			    "transactions");
		/* Without a read, every store would pass the search. */
		if (!c->order && !has_read(c) && has_revisions(c))
			c->order = c->initial_any = true;
		return c->order ? check_by_order(c) : check_by_search(c);
	case -EBADMSG:
		return print_error(
		    c, EX_DATAERR, "BAD_DATA", "'%s': %s", c->file, et.text);
	case -ENOMEM:
	case -ETIMEDOUT:
		memset(&a, 0, sizeof(a));
		a.verdict = LINCHECK_UNDECIDED;
		a.limit = err == -ENOMEM ? "max-mem" : "max-time";
		a.why = "the time or memory limit was reached while reading "
			"the history";
		a.keys_undecided = count_keys(c);
		return print_result(c, &a);
	case -EISDIR:
		return print_error(c, EX_NOINPUT, "NO_INPUT",
		    "cannot read '%s': %s", c->file, strerror(-err));
	default:
		return print_error(c, EX_IOERR, "IO", "cannot read '%s': %s",
		    c->file, strerror(-err));
	}
}

int
cmd_check(int argc, char **argv)
{
	struct check c;
	struct stat st;
	int status, fd = STDIN_FILENO;

	memset(&c, 0, sizeof(c));
	c.mem_max = MEM_DEFAULT;
	c.time_max_ms = TIME_DEFAULT_MS;
	c.start_ns = mono_ns();
	status = parse_check_options(&c, argc, argv);
	if (status >= 0)
		return status;
	if (strcmp(c.file, "-") != 0)
		fd = open(c.file, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return print_error(&c, EX_NOINPUT, "NO_INPUT",
		    "cannot open '%s': %s", c.file, strerror(errno));
	c.budget.max = c.mem_max;
	history_init_empty(&c.h, &c.budget);
	calls_init(&c.calls, &c.budget);
	status = fstat(fd, &st) == 0 && S_ISDIR(st.st_mode)
		     ? read_report(&c, fd)
		     : read_history(&c, fd);
	calls_release(&c.calls);
	history_release(&c.h);
	if (fd != STDIN_FILENO)
		(void)close(fd);
	return status;
}
