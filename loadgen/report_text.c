/*
 * report_text.c - compare results in tables for a terminal of 80 columns.
 */
#include "loadgen/report_text.h"

#include <stdlib.h>

#include "loadgen/draw.h"
#include "loadgen/report_findings.h"
#include "loadgen/summary.h"
#include "raftctl/lib/program/fit_terminal.h"

#define TITLE "%-20s"
#define CELL_COLUMNS 16
#define RATIO_COLUMNS 10
#define LINE_LEN_MAX 512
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

static void
print_cell(double value, int decimals)
{
	if (value < 0)
		printf(" %*s", CELL_COLUMNS, "-");
	else
		printf(" %*.*f", CELL_COLUMNS, decimals, value);
}

static void
print_figure(const struct figure *f, const json_t *a, const json_t *b)
{
	const double x = get_figure(a, f), y = get_figure(b, f);

	if (x < 0 && y < 0)
		return;
	printf(TITLE, f->title);
	print_cell(x, f->decimals);
	if (b != NULL)
		print_cell(y, f->decimals);
	if (x > 0 && y >= 0)
		printf(" %*.2f", RATIO_COLUMNS, y / x);
	printf("\n");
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
print_findings(char letter, const json_t *run)
{
	char text[SUMMARY_TEXT_LEN];

	if (json_is_true(json_object_get(run, "interrupted")))
		print_about(letter, " was", "interrupted");
	if (summary_overload(run, text))
		print_about(letter, " was overloaded:", text);
	if (summary_absent(run, text))
		print_about(letter, ":", text);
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

/* Print the table of one run, or of two.  b->json can be NULL. */
static void
print_pair(const struct report_run *a, const struct report_run *b)
{
	print_about('A', ":", a->name);
	if (b->json != NULL) {
		print_about('B', ":", b->name);
		printf(TITLE " %*s %*s %*s\n", "", CELL_COLUMNS, "A",
		    CELL_COLUMNS, "B", RATIO_COLUMNS, "B/A");
	}
	for (size_t i = 0; i < sizeof(figures) / sizeof(figures[0]); i++)
		print_figure(&figures[i], a->json, b->json);
	for (const char *const *key = conditions; *key != NULL; key++)
		print_difference(*key, a->json, b->json);
	print_findings('A', a->json);
	if (b->json != NULL)
		print_findings('B', b->json);
}

void
report_print_text(const struct report *r)
{
	if (r->run_count == 1)
		print_pair(&r->run[0], &(struct report_run){NULL, NULL});
	for (unsigned i = 1; i < r->run_count; i++) {
		if (i > 1)
			printf("\n");
		print_pair(&r->run[0], &r->run[i]);
	}
}
