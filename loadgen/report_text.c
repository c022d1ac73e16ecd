/*
 * report_text.c - compare results in tables for a terminal of 80 columns.
 */
#include "loadgen/report_text.h"

#include <math.h>
#include <stdlib.h>

#include "loadgen/draw.h"
#include "loadgen/report_faults.h"
#include "loadgen/report_findings.h"
#include "loadgen/summary.h"
#include "raftctl/lib/program/output/fit_terminal.h"

#define TITLE "%-20s"
#define CELL_COLUMNS 16
#define RATIO_COLUMNS 10
#define LINE_LEN_MAX 512
#define FAULT_NAME_MAX 200
#define MISSING (-1.0)

static const struct figure {
	const char *title;
	int decimals;
	const char *path[3];
} figures[] = {
    {"ops/s", 0, {"ops_per_s"}},
    {"p50 ms", 3, {"latency_ms", "p50"}},
    {"p99 ms", 3, {"latency_ms", "p99"}},
    {"p99.9 ms", 3, {"latency_ms", "p999"}},
    {"max ms", 3, {"latency_ms", "max"}},
    {"errors", 0, {"errors"}},
    {"unknown outcome", 0, {"unknown"}},
    {"watch p99 ms", 3, {"watch", "latency_ms", "p99"}},
    {"lock p99 ms", 3, {"lock", "latency_ms", "p99"}},
    {"failover median ms", 1, {"failover_ms", "median"}},
    {"failover max ms", 1, {"failover_ms", "worst"}},
    {"lost puts", 0, {"lost"}},
    {"server CPU us/op", 1, {"server_cpu_us"}},
    {"fsync p50 ms", 3, {"conditions", "fsync_ms", "p50"}},
};

/* A reader must know of a difference in these conditions to judge a ratio. */
static const char *const conditions[] = {"version", "cores", "target",
    "clients", "pipeline", "connections", "rate", "mix", "dist", "keys",
    "value_size", "values", "read", "watchers", "lockers", "server_count",
    "raftd_options", NULL};

/* Return a figure of a run, or MISSING.  The run can be NULL. */
static double
get_figure(const json_t *run, const struct figure *f)
{
	const json_t *parent = run, *value;
	size_t i = 0;

	while (i < 2 && f->path[i + 1] != NULL)
		parent = json_object_get(parent, f->path[i++]);
	value = json_object_get(parent, f->path[i]);
	/* Only the errors are an object, with a count for each kind. */
	if (json_is_object(value))
		return report_count_errors(run);
	return json_is_number(value) ? draw_value(parent, f->path[i]) : MISSING;
}

/* Sum up the outages of a run.  Return false if it has measured none. */
static bool
get_outages(const json_t *run, struct report_outages *out)
{
	*out = report_sum_outages(run, 0, INFINITY);
	return json_is_array(json_object_get(run, "outages"));
}

static void
print_cell(double value, int decimals)
{
	if (value < 0)
		printf(" %*s", CELL_COLUMNS, "-");
	else
		printf(" %*.*f", CELL_COLUMNS, decimals, value);
}

static void
print_row(const char *title, int decimals, double x, double y, bool has_b)
{
	if (x < 0 && y < 0)
		return;
	printf(TITLE, title);
	print_cell(x, decimals);
	if (has_b)
		print_cell(y, decimals);
	if (x > 0 && y >= 0)
		printf(" %*.2f", RATIO_COLUMNS, y / x);
	printf("\n");
}

static void
print_figures(const json_t *a, const json_t *b)
{
	struct report_outages x, y;
	const bool has_x = get_outages(a, &x), has_y = get_outages(b, &y);

	for (size_t i = 0; i < sizeof(figures) / sizeof(figures[0]); i++)
		print_row(figures[i].title, figures[i].decimals,
		    get_figure(a, &figures[i]), get_figure(b, &figures[i]),
		    b != NULL);
	print_row("outages", 0, has_x ? (double)x.count : MISSING,
	    has_y ? (double)y.count : MISSING, b != NULL);
	if (x.count + y.count > 0)
		print_row("ms without writes", 0, has_x ? x.all_ms : MISSING,
		    has_y ? y.all_ms : MISSING, b != NULL);
}

/* Print a line about run A or B.  A file's name can have any bytes. */
static void
print_about(char letter, const char *verb, const char *text)
{
	char line[LINE_LEN_MAX];

	(void)snprintf(line, sizeof(line), "%c%s %s", letter, verb, text);
	for (char *p = line; *p != '\0'; p++)
		if ((unsigned char)*p < ' ' || *p == 0x7f)
			*p = '?';
	fit_print_line(line);
}

static void
print_faults(char letter, const struct report *r, const json_t *run)
{
	char name[FAULT_NAME_MAX], text[LINE_LEN_MAX / 4 * 3];
	struct report_outages o;
	struct report_span s;
	const bool has_outages = get_outages(run, &o);

	if (r->fault_count > 0 && !report_has_faults(r, run))
		print_about(letter, ":", "none of the faults is in this run");
	for (unsigned i = 0; report_next_span(r, run, &i, &s);) {
		char effect[80] = "";

		o = report_sum_outages(run, s.since, s.until);
		report_format_fault(s.fault, name, sizeof(name));
		if (o.count > 0)
			(void)snprintf(effect, sizeof(effect),
			    ": %.0f ms without writes, longest outage %.0f ms",
			    o.all_ms, o.longest_ms);
		(void)snprintf(text, sizeof(text), "%s, %.1f s to %.1f s%s",
		    name, s.since, s.until,
		    o.count == 0 && has_outages ? ": no outage" : effect);
		print_about(letter, ":", text);
	}
}

static void
print_findings(char letter, const struct report *r, const json_t *run)
{
	char text[SUMMARY_TEXT_LEN];
	struct report_outages o;

	if (json_is_true(json_object_get(run, "interrupted")))
		print_about(letter, " was", "interrupted");
	if (summary_overload(run, text))
		print_about(letter, " was overloaded:", text);
	if (summary_absent(run, text))
		print_about(letter, ":", text);
	if (get_outages(run, &o) && o.count > 0) {
		(void)snprintf(text, sizeof(text),
		    "the longest outage began at %.1f s, and took %.0f ms",
		    o.longest_at, o.longest_ms);
		print_about(letter, ":", text);
	}
	print_faults(letter, r, run);
}

static void
print_difference(const char *key, const json_t *a, const json_t *b)
{
	const size_t flags = JSON_COMPACT | JSON_ENCODE_ANY |
			     JSON_ENSURE_ASCII | JSON_REAL_PRECISION(7);
	const json_t *x =
	    json_object_get(json_object_get(a, "conditions"), key);
	const json_t *y =
	    json_object_get(json_object_get(b, "conditions"), key);
	char line[LINE_LEN_MAX], *first, *second;

	if (x == NULL || y == NULL || json_equal(x, y) == 1)
		return;
	first = json_dumps(x, flags);
	second = json_dumps(y, flags);
	(void)snprintf(line, sizeof(line),
	    "%s differs: A has %.200s, B has %.200s", key,
	    first != NULL ? first : "?", second != NULL ? second : "?");
	fit_print_line(line);
	free(first);
	free(second);
}

/* Compare the first run with another one.  b->json can be NULL. */
static void
print_pair(const struct report *r, const struct report_run *b)
{
	const struct report_run *a = &r->run[0];

	print_about('A', ":", a->name);
	if (b->json != NULL) {
		print_about('B', ":", b->name);
		printf(TITLE " %*s %*s %*s\n", "", CELL_COLUMNS, "A",
		    CELL_COLUMNS, "B", RATIO_COLUMNS, "B/A");
	}
	print_figures(a->json, b->json);
	for (const char *const *key = conditions; *key != NULL; key++)
		print_difference(*key, a->json, b->json);
	print_findings('A', r, a->json);
	if (b->json != NULL)
		print_findings('B', r, b->json);
}

void
report_print_text(const struct report *r)
{
	if (r->run_count == 1)
		print_pair(r, &(struct report_run){NULL, NULL});
	for (unsigned i = 1; i < r->run_count; i++) {
		if (i > 1)
			printf("\n");
		print_pair(r, &r->run[i]);
	}
}
