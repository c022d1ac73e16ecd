/*
 * summary.c - print the result of `loadgen run` as text.
 */
#include "loadgen/summary.h"

#include <err.h>
#include <errno.h>

#include "loadgen/draw.h"

/*
 * A healthy run also ends with a few due operations.  Report an overload only
 * above this share of all operations.
 */
#define OVERLOAD_SHARE 0.01
#define OVERLOAD_ADVICE "lower --rate or raise --clients"

static double
get_number(const json_t *o, const char *key)
{
	return json_number_value(json_object_get(o, key));
}

bool
summary_overload(const json_t *result, char text[SUMMARY_OVERLOAD_LEN])
{
	double late = draw_value(result, "late");
	double due =
	    late + draw_value(result, "ops") + draw_value(result, "unknown");
	json_t *errors = json_object_get(result, "errors"), *value;
	const char *key;

	json_object_foreach(errors, key, value) due += draw_value(errors, key);
	/* The last operation can become due just as a signal ends the run. */
	if (late < 2 || late < due * OVERLOAD_SHARE)
		return false;
	(void)snprintf(text, SUMMARY_OVERLOAD_LEN,
	    "%.0f of %.0f operations (%.1f%%) were never started, because no "
	    "client was free at --rate %.10g",
	    late, due, 100 * late / due,
	    draw_value(json_object_get(result, "conditions"), "rate"));
	return true;
}

void
summary_warn_overload(const json_t *result)
{
	char text[SUMMARY_OVERLOAD_LEN];

	if (summary_overload(result, text))
		warnx("overloaded: %s; " OVERLOAD_ADVICE, text);
}

static void
print_errors(const json_t *result, FILE *to)
{
	const json_t *errors = json_object_get(result, "errors"), *value;
	const char *key;
	size_t i = 0;
	/* json_object_foreach() needs a pointer that is not const */
	union {
		const json_t *from;
		json_t *to;
	} all = {errors};

	(void)fprintf(to, "errors: ");
	json_object_foreach(all.to, key, value)(void) fprintf(to, "%s%lld %s",
	    i++ > 0 ? ", " : "", (long long)json_integer_value(value), key);
	if (i == 0)
		(void)fputs("none", to);
	if (get_number(result, "unknown") > 0)
		(void)fprintf(to, "; outcome unknown: %.0f",
		    get_number(result, "unknown"));
	(void)fputc('\n', to);
}

static void
print_latency(const char *name, double count, const json_t *part, FILE *to)
{
	static const char *const columns[] = {
	    "p50", "p90", "p99", "p999", "max"};
	const json_t *latency = json_object_get(part, "latency_ms");

	(void)fprintf(to, "%-8s %10.0f", name, count);
	for (size_t i = 0; i < sizeof(columns) / sizeof(columns[0]); i++) {
		const json_t *v = json_object_get(latency, columns[i]);

		if (json_is_number(v))
			(void)fprintf(to, " %9.3f", json_number_value(v));
		else
			(void)fprintf(to, " %9s", "-");
	}
	(void)fputc('\n', to);
}

static void
print_outages(const json_t *result, FILE *to)
{
	const json_t *outages = json_object_get(result, "outages");
	size_t count = json_array_size(outages);
	double ms = 0, at = 0;

	for (size_t i = 0; i < count; i++) {
		const json_t *o = json_array_get(outages, i);

		if (get_number(o, "ms") > ms) {
			ms = get_number(o, "ms");
			at = get_number(o, "t");
		}
	}
	if (count > 0)
		(void)fprintf(to,
		    "outages (no write for 100 ms or more): %zu; longest: "
		    "%.0f ms, starting at %.1f s\n",
		    count, ms, at);
}

/* Print the latency that --watchers or --lockers measured. */
static void
print_probe(const json_t *result, const char *name, const char *count,
    const char *what, FILE *to)
{
	const json_t *part = json_object_get(result, name);

	if (part != NULL)
		print_latency(what, get_number(part, count), part, to);
}

int
summary_print(const json_t *result, FILE *to)
{
	union {
		const json_t *from;
		json_t *to;
	} by_op = {json_object_get(result, "by_op")};
	char overload[SUMMARY_OVERLOAD_LEN];
	const char *name;
	const json_t *part;

	(void)fprintf(to, "%.0f operations in %.1f s, %.0f per second%s\n",
	    get_number(result, "ops"), get_number(result, "seconds"),
	    get_number(result, "ops_per_s"),
	    json_is_true(json_object_get(result, "interrupted"))
		? ", interrupted"
		: "");
	print_errors(result, to);
	if (summary_overload(result, overload))
		(void)fprintf(
		    to, "overloaded: %s; " OVERLOAD_ADVICE "\n", overload);
	print_outages(result, to);
	(void)fprintf(to, "\n%-8s %10s %9s %9s %9s %9s %9s  ms\n", "", "ops",
	    "p50", "p90", "p99", "p99.9", "max");
	print_latency("all", get_number(result, "ops"), result, to);
	json_object_foreach(by_op.to, name, part)
	    print_latency(name, get_number(part, "ops"), part, to);
	print_probe(result, "watch", "told", "watchers", to);
	print_probe(result, "lock", "passed", "lockers", to);
	return ferror(to) ? -EIO : 0;
}
