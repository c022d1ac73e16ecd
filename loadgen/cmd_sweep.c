/*
 * cmd_sweep.c - loadgen sweep: repeat a load with an increasing number of
 * clients or an increasing rate, and draw the curve.
 */
#include <err.h>
#include <math.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>

#include "loadgen/curve.h"
#include "loadgen/draw.h"
#include "loadgen/keyspace.h"
#include "loadgen/loadgen_commands.h"
#include "loadgen/measure.h"
#include "loadgen/option.h"
#include "loadgen/report.h"
#include "loadgen/summary.h"
#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/client/servers/settings.h"
#include "raftctl/lib/program/options.h"

#define STEPS_MAX CURVE_POINTS_MAX
#define STEP_LEN_MAX 24
#define ARGS_MAX 256
#define DEFAULT_CLIENTS "1,2,4,8,16,32,64,128"
/* A last step that gains this factor has not reached the limit. */
#define RISE_MIN 1.1
/* A rate has held if a step reaches this share of it. */
#define HELD_SHARE 0.95
#define RATE_CLIENTS "256" /* default of --clients in a sweep over rates */

struct sweep {
	/* arguments of --clients, --rate and --html, or NULL */
	const char *clients, *rate, *html;
	const char *over; /* the quantity that increases: "clients" or "rate" */
	/* true if the HTML page goes to standard output; print nothing else
	 * there */
	bool is_page;
	unsigned count;
	char step[STEPS_MAX][STEP_LEN_MAX];
	struct run_options run[STEPS_MAX];
	json_t *result[STEPS_MAX];
};

static volatile int stop;

static void
sweep_stop_cb(int sig)
{
	stop = sig;
}

static const struct program_option sweep_options[] = {
    {"clients", 0, "N,...", "client counts; default " DEFAULT_CLIENTS},
    {"rate", 0, "R,...",
	"rates to test with " RATE_CLIENTS " clients, in ops/s"},
    {"html", 0, "FILE", "also write the results to FILE as an HTML page"},
    {"time", 0, "D", "duration of each measurement; default 3s"},
    {"help", 0, NULL, "print this help"},
    {0},
};

static void
sweep_usage(FILE *to)
{
	fputs("usage: loadgen sweep [--clients N,... | --rate R,...] [options]"
	      "\nMeasure once for each client count or rate in the list."
	      "\nThis command also accepts the options of 'loadgen run'.\n",
	    to);
	options_print(to, sweep_options);
}

/* ---- options ------------------------------------------------------------- */

/*
 * Split the list of client counts or rates; run_options_parse() checks the
 * numbers.
 */
static int
parse_steps(struct sweep *s, const char *list)
{
	const char *rest = list, *item;
	size_t len;

	while (*rest != '\0') {
		item = units_item(&rest, &len);
		if (len == 0 || len >= STEP_LEN_MAX || s->count == STEPS_MAX) {
			fprintf(stderr,
			    "loadgen: --%s must be a comma-separated list of "
			    "at most %d numbers, not '%s'\n",
			    s->over, STEPS_MAX, list);
			return EX_USAGE;
		}
		memcpy(s->step[s->count++], item, len);
		rest += *rest == ',';
	}
	if (s->count > 0)
		return -1;
	fprintf(stderr, "loadgen: --%s needs at least one number\n", s->over);
	return EX_USAGE;
}

static int
choose_steps(struct sweep *s)
{
	bool many_clients = s->clients != NULL && strchr(s->clients, ',');
	bool many_rates = s->rate != NULL && strchr(s->rate, ',');

	if (many_clients && many_rates) {
		fprintf(stderr, "loadgen: only one of --clients and --rate can "
				"be a list\n");
		return EX_USAGE;
	}
	s->over = s->rate != NULL && !many_clients ? "rate" : "clients";
	if (strcmp(s->over, "rate") == 0)
		return parse_steps(s, s->rate);
	return parse_steps(
	    s, s->clients != NULL ? s->clients : DEFAULT_CLIENTS);
}

/*
 * Extract the options of `loadgen sweep`, and copy all other arguments to
 * `rest`.  Return the number of copied arguments, or -1 after an error.
 */
static int
extract_own_options(struct sweep *s, int argc, char **argv, char **rest)
{
	static const char *const names[] = {"--clients", "--rate", "--html"};
	const char **values[] = {&s->clients, &s->rate, &s->html};
	int i, k = 0, n;

	for (i = 1; i < argc; i += n) {
		n = 0;
		for (size_t j = 0; j < 3 && n == 0; j++) {
			n = option_matches(argv, i, names[j], values[j]);
			if (n > 0 && *values[j] == NULL) {
				fprintf(stderr, "loadgen: %s needs a value\n",
				    names[j]);
				return -1;
			}
		}
		if (n > 0)
			continue;
		rest[k++] = argv[i];
		n = 1;
	}
	return k;
}

/*
 * Parse the options for measurement i: the common options in `rest`, plus the
 * client count or rate of this measurement.
 */
static int
parse_step(struct sweep *s, unsigned i, char **rest, int count)
{
	char clients[] = "--clients", rate[] = "--rate", time[] = "--time=3s";
	char *argv[ARGS_MAX + 8] = {(char[]){"sweep"}, time};
	const char *n = s->clients != NULL ? s->clients : RATE_CLIENTS;
	char one[STEP_LEN_MAX];
	int k = 2;

	for (int j = 0; j < count; j++)
		argv[k++] = rest[j];
	argv[k++] = clients;
	if (strcmp(s->over, "rate") == 0) {
		(void)snprintf(one, sizeof(one), "%s", n);
		argv[k++] = one;
		argv[k++] = rate;
		argv[k++] = s->step[i];
	} else {
		argv[k++] = s->step[i];
		if (s->rate != NULL) {
			(void)snprintf(one, sizeof(one), "%s", s->rate);
			argv[k++] = rate;
			argv[k++] = one;
		}
	}
	argv[k] = NULL;
	return run_options_parse(k, argv, &s->run[i]);
}

/*
 * Parse the options.  Return -1 if they are valid.  After --help or an error,
 * return the exit status.
 */
static int
parse_sweep_options(struct sweep *s, int argc, char **argv)
{
	char *rest[ARGS_MAX];
	int count, status;

	for (int i = 1; i < argc; i++)
		if (strcmp(argv[i], "--help") == 0) {
			sweep_usage(stdout);
			return 0;
		}
	if (argc > ARGS_MAX) {
		fprintf(stderr, "loadgen: too many arguments\n");
		return EX_USAGE;
	}
	count = extract_own_options(s, argc, argv, rest);
	if (count < 0)
		return EX_USAGE;
	status = choose_steps(s);
	for (unsigned i = 0; i < s->count && status < 0; i++)
		status = parse_step(s, i, rest, count);
	if (status < 0 &&
	    (s->run[0].history != NULL || s->run[0].hgrm != NULL)) {
		fprintf(stderr,
		    "loadgen: sweep does not support --history or --hgrm\n");
		return EX_USAGE;
	}
	return status;
}

/* ---- results ------------------------------------------------------------- */

static void
print_head(const struct sweep *s)
{
	printf("%9s %10s %9s %9s %9s %9s\n", s->over, "ops/s", "p50 ms",
	    "p99 ms", "p99.9 ms", "failed");
}

/*
 * Return the number of operations that were refused or have an unknown outcome.
 */
static json_int_t
count_failures(const json_t *result)
{
	json_int_t sum = json_integer_value(json_object_get(result, "unknown"));
	const char *key;
	json_t *v;

	json_object_foreach(json_object_get(result, "errors"), key, v) sum +=
	    json_integer_value(v);
	return sum;
}

/* Return true if a step has kept up with its rate, without any failure. */
static bool
has_held(const struct sweep *s, unsigned i)
{
	const json_t *result = s->result[i];
	char text[SUMMARY_TEXT_LEN];

	return !json_is_true(json_object_get(result, "interrupted")) &&
	       count_failures(result) == 0 && !summary_overload(result, text) &&
	       draw_value(result, "ops_per_s") >= HELD_SHARE * s->run[i].rate;
}

/* Name the highest rate that has held in a sweep over rates. */
static void
print_held(const struct sweep *s)
{
	double tried = 0, held = 0, p99 = 0;

	for (unsigned i = 0; i < s->count && s->result[i] != NULL; i++) {
		tried = fmax(tried, s->run[i].rate);
		if (s->run[i].rate <= held || !has_held(s, i))
			continue;
		held = s->run[i].rate;
		p99 = draw_value(
		    json_object_get(s->result[i], "latency_ms"), "p99");
	}
	if (held == 0)
		printf("\nno rate held\n");
	else
		printf("\nhighest rate that held: %.10g ops/s, with p99 %.3f "
		       "ms\n%s",
		    held, p99,
		    held == tried ? "to find the limit, raise --rate\n" : "");
}

static void
print_row(const struct sweep *s, unsigned i)
{
	const json_t *l = json_object_get(s->result[i], "latency_ms");

	printf("%9s %10.0f %9.3f %9.3f %9.3f %9lld\n", s->step[i],
	    json_number_value(json_object_get(s->result[i], "ops_per_s")),
	    json_number_value(json_object_get(l, "p50")),
	    json_number_value(json_object_get(l, "p99")),
	    json_number_value(json_object_get(l, "p999")),
	    (long long)count_failures(s->result[i]));
}

static void
print_json(const json_t *result)
{
	(void)json_dumpf(result, stdout, JSON_COMPACT | JSON_REAL_PRECISION(7));
	(void)putchar('\n');
}

static void
print_curve(const struct sweep *s)
{
	struct curve c = {.count = 0};
	bool first;

	for (unsigned i = 0; i < s->count && s->result[i] != NULL; i++)
		(void)curve_add(&c, s->result[i], &first);
	(void)putchar('\n');
	curve_text(&c, stdout);
	if (strcmp(s->over, "rate") == 0)
		print_held(s);
}

static int
write_sweep_page(struct sweep *s, FILE *page)
{
	static char name[STEPS_MAX][STEP_LEN_MAX + 16];
	static struct report r;
	int error;

	for (unsigned i = 0; i < s->count && s->result[i] != NULL; i++) {
		(void)snprintf(
		    name[i], sizeof(name[i]), "%s %s", s->over, s->step[i]);
		r.run[r.run_count++] =
		    (struct report_run){name[i], s->result[i]};
	}
	error = report_write(page, &r);
	if (fclose(page) != 0 || error < 0) {
		warn("cannot write '%s'", s->html);
		return EX_IOERR;
	}
	return 0;
}

/* Warn if a complete sweep has ended before the throughput reached its top. */
static void
warn_if_rising(const struct sweep *s)
{
	unsigned last = s->count - 1;
	double top = draw_value(s->result[last], "ops_per_s");

	if (last == 0 || top == 0 || stop != 0 || s->rate != NULL ||
	    !run_options_want_warnings(&s->run[last]))
		return;
	for (unsigned i = 0; i < last; i++)
		if (s->run[i].clients >= s->run[last].clients ||
		    draw_value(s->result[i], "ops_per_s") * RISE_MIN > top)
			return;
	warnx("the throughput was still rising at %s clients; to find its "
	      "limit, raise --clients",
	    s->step[last]);
}

static int
run_steps(struct sweep *s, bool as_text)
{
	int status = 0, failed = 0;

	if (as_text && !s->is_page)
		print_head(s);
	for (unsigned i = 0; i < s->count && status == 0 && stop == 0; i++) {
		const struct measure m = {.opt = &s->run[i], .stop = &stop};
		double at = strcmp(s->over, "rate") == 0 ? s->run[i].rate
							 : s->run[i].clients;

		/* Store the keys only before the first step. */
		s->run[i].load = s->run[i].load && i == 0;
		s->run[i].preloads = s->run[i].preloads && i == 0;
		s->run[i].prefix = s->run[0].prefix;
		s->run[i].cluster = s->run[0].cluster;
		s->result[i] = measure(&m, &status);
		if (s->result[i] == NULL || status == EX_PROTOCOL)
			break;
		/* A step without a success does not end the sweep. */
		failed = status != 0 ? status : failed;
		status = 0;
		json_object_set_new(s->result[i], "sweep",
		    json_pack("{s:s,s:o,s:i,s:i,s:o}", "over", s->over, "at",
			at == floor(at) ? json_integer((json_int_t)at)
					: json_real(at),
			"step", (int)i + 1, "steps", (int)s->count, "held",
			s->rate != NULL ? json_boolean(has_held(s, i))
					: json_null()));
		if (s->is_page)
			continue;
		if (as_text)
			print_row(s, i);
		else
			print_json(s->result[i]);
		status = option_end_output(0);
		if (run_options_want_warnings(&s->run[i]))
			summary_warn(s->result[i]);
		if (ferror(stdout))
			break;
	}
	if (as_text && !s->is_page && status == 0 && s->result[0] != NULL)
		print_curve(s);
	warn_if_rising(s);
	return status != 0 ? status : failed;
}

int
cmd_sweep(int argc, char **argv)
{
	static struct sweep s;
	struct errtext et;
	FILE *page = NULL;
	int status, written, cleaned;
	bool as_text;

	if (settings_read(&et) < 0) {
		warnx("%s", et.text);
		return EX_CONFIG;
	}
	status = parse_sweep_options(&s, argc, argv);
	if (status >= 0)
		return status;
	if (s.html != NULL && (page = option_create(s.html)) == NULL) {
		warn("cannot create '%s'", s.html);
		return EX_CANTCREAT;
	}
	s.is_page = s.html != NULL && strcmp(s.html, "-") == 0;
	as_text = run_options_want_text(&s.run[0]);
	measure_catch_signals(sweep_stop_cb);
	if (s.run[0].is_fresh)
		measure_catch_hangup(sweep_stop_cb);
	run_options_warn_connections(&s.run[s.count - 1]);
	status = keyspace_begin(&s.run[0]);
	if (status == 0) {
		status = run_steps(&s, as_text);
		cleaned = keyspace_end(&s.run[0]);
		status = status != 0 ? status : cleaned;
	}
	if (page != NULL) {
		written = write_sweep_page(&s, page);
		status = status != 0 ? status : written;
	}
	for (unsigned i = 0; i < s.count; i++)
		json_decref(s.result[i]);
	return status;
}
