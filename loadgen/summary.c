/*
 * summary.c - print the result of `loadgen run` or `loadgen bench`.
 */
#include "loadgen/summary.h"

#include <err.h>
#include <stdio.h>

#include "loadgen/draw.h"
#include "loadgen/option.h"

/*
 * A healthy run also ends with a few due operations.  Report an overload only
 * above this share of all operations.
 */
#define OVERLOAD_SHARE 0.01
#define OVERLOAD_ADVICE "lower --rate or raise --clients"
#define ABSENT_SHARE 0.1 /* report reads of missing keys from this share on */
#define ABSENT_ADVICE "--load stores the keys first"

static double
get_number(const json_t *o, const char *key)
{
	return json_number_value(json_object_get(o, key));
}

bool
summary_overload(const json_t *result, char text[SUMMARY_TEXT_LEN])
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
	(void)snprintf(text, SUMMARY_TEXT_LEN,
	    "%.0f of %.0f operations (%.1f%%) were never started, because no "
	    "client was free at --rate %.10g",
	    late, due, 100 * late / due,
	    draw_value(json_object_get(result, "conditions"), "rate"));
	return true;
}

bool
summary_absent(const json_t *result, char text[SUMMARY_TEXT_LEN])
{
	const json_t *by_op = json_object_get(result, "by_op");
	double absent = draw_value(result, "absent");
	double reads = draw_value(json_object_get(by_op, "get"), "ops") +
		       draw_value(json_object_get(by_op, "rmw"), "ops");

	/* An rmw counts as absent even if its put has failed. */
	if (absent > reads)
		absent = reads;
	if (absent == 0 || absent < reads * ABSENT_SHARE)
		return false;
	(void)snprintf(text, SUMMARY_TEXT_LEN,
	    "%.0f of %.0f reads (%.0f%%) found no key, and returned no value",
	    absent, reads, 100 * absent / reads);
	return true;
}

void
summary_warn(const json_t *result)
{
	char text[SUMMARY_TEXT_LEN];

	if (summary_overload(result, text))
		warnx("overloaded: %s; " OVERLOAD_ADVICE, text);
	if (summary_absent(result, text))
		warnx("absent: %s; " ABSENT_ADVICE, text);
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

/* Print the load that really ran.  The two runs of a bench do not have it. */
static void
print_load(const json_t *result, FILE *to)
{
	const json_t *c = json_object_get(result, "conditions");

	if (c != NULL)
		(void)fprintf(to,
		    "clients: %.0f, pipeline: %.0f, connections: %.0f, keys: "
		    "%.0f\n",
		    get_number(c, "clients"), get_number(c, "pipeline"),
		    get_number(c, "connections"), get_number(c, "keys"));
}

static void
print_run(const json_t *result, FILE *to)
{
	union {
		const json_t *from;
		json_t *to;
	} by_op = {json_object_get(result, "by_op")};
	char text[SUMMARY_TEXT_LEN];
	const char *name;
	const json_t *part;

	(void)fprintf(to, "%.0f operations in %.1f s, %.0f per second%s\n",
	    get_number(result, "ops"), get_number(result, "seconds"),
	    get_number(result, "ops_per_s"),
	    json_is_true(json_object_get(result, "interrupted"))
		? ", interrupted"
		: "");
	print_errors(result, to);
	if (summary_overload(result, text))
		(void)fprintf(
		    to, "overloaded: %s; " OVERLOAD_ADVICE "\n", text);
	if (summary_absent(result, text))
		(void)fprintf(to, "absent: %s; " ABSENT_ADVICE "\n", text);
	print_outages(result, to);
	print_load(result, to);
	(void)fprintf(to, "\n%-8s %10s %9s %9s %9s %9s %9s  ms\n", "", "ops",
	    "p50", "p90", "p99", "p99.9", "max");
	print_latency("all", get_number(result, "ops"), result, to);
	json_object_foreach(by_op.to, name, part)
	    print_latency(name, get_number(part, "ops"), part, to);
	print_probe(result, "watch", "told", "watchers", to);
	print_probe(result, "lock", "passed", "lockers", to);
}

/* ---- benches ------------------------------------------------------------ */

static void
print_cluster(const json_t *result, FILE *to)
{
	const json_t *c = json_object_get(result, "conditions");
	const json_t *fsync = json_object_get(c, "fsync_ms");

	(void)fprintf(to, "bench %s; servers: %.0f, clients: %.0f",
	    json_string_value(json_object_get(result, "bench")),
	    get_number(c, "server_count"), get_number(c, "clients"));
	if (json_is_object(fsync))
		(void)fprintf(to, ", median disk sync: %.2f ms",
		    get_number(fsync, "p50"));
	(void)fputs("\n\n", to);
}

static void
print_times(const json_t *result, const char *key, const char *what, FILE *to)
{
	const json_t *times = json_object_get(result, key);
	size_t count = json_array_size(json_object_get(times, "list"));

	if (count > 0)
		(void)fprintf(to, "%-32s %6zu %9.1f %9.1f\n", what, count,
		    get_number(times, "median"), get_number(times, "worst"));
}

static void
print_failover(const json_t *result, FILE *to)
{
	char fault[32];

	(void)snprintf(fault, sizeof(fault), "fault: %s",
	    json_string_value(json_object_get(result, "fault")));
	(void)fprintf(
	    to, "%-32s %6s %9s %9s  ms\n", fault, "faults", "median", "worst");
	print_times(result, "failover_ms", "until the first put", to);
	print_times(result, "all_clients_ms", "until a put of each client", to);
	print_times(result, "outage_ms", "longest time without a put", to);
	print_times(result, "vanished_ms", "leader suspended: first put", to);
	if (json_object_get(result, "lost") == NULL)
		(void)fputs(
		    "\ninterrupted: the stored values were not checked\n", to);
	else
		(void)fprintf(to,
		    "\nputs: %.0f acknowledged, %.0f of them lost; %.0f "
		    "failed; "
		    "outcome unknown: %.0f\n",
		    get_number(result, "acknowledged"),
		    get_number(result, "lost"), get_number(result, "errors"),
		    get_number(result, "unknown"));
}

static void
print_steps(const json_t *result, FILE *to)
{
	const json_t *step;
	size_t i;

	(void)fputs("quiet: ", to);
	print_run(json_object_get(result, "quiet"), to);
	(void)fputs("\nduring the steps: ", to);
	print_run(json_object_get(result, "during"), to);
	(void)fprintf(to, "\n%-9s %9s %12s\n", "step", "ms", "bytes");
	json_array_foreach(json_object_get(result, "steps"), i, step)
	{
		double bytes =
		    get_number(step, "bytes") + get_number(step, "sent_bytes");

		(void)fprintf(to, "%-9s %9.1f",
		    json_string_value(json_object_get(step, "what")),
		    get_number(step, "ms"));
		if (bytes > 0)
			(void)fprintf(to, " %12.0f\n", bytes);
		else
			(void)fprintf(to, " %12s\n", "-");
	}
}

static void
print_text(const json_t *result, FILE *to)
{
	const json_t *cpu = json_object_get(result, "server_cpu_us");

	if (json_object_get(result, "bench") != NULL)
		print_cluster(result, to);
	if (json_object_get(result, "failover_ms") != NULL)
		print_failover(result, to);
	else if (json_object_get(result, "steps") != NULL)
		print_steps(result, to);
	else
		print_run(result, to);
	if (json_is_number(cpu))
		(void)fprintf(to,
		    "\nprocessor time of all servers: %.1f us per operation\n",
		    json_number_value(cpu));
}

int
summary_output(const json_t *result, const struct run_options *o)
{
	bool is_printed = !run_options_fill_stdout(o);
	int failed;

	if (is_printed && run_options_want_text(o)) {
		print_text(result, stdout);
		return option_end_output(ferror(stdout) ? -1 : 0);
	}
	if (run_options_want_warnings(o)) {
		summary_warn(result);
		summary_warn(json_object_get(result, "quiet"));
		summary_warn(json_object_get(result, "during"));
	}
	if (!is_printed)
		return 0;
	failed =
	    json_dumpf(result, stdout, JSON_COMPACT | JSON_REAL_PRECISION(7));
	if (failed == 0)
		(void)putchar('\n');
	return option_end_output(failed);
}
