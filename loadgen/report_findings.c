/*
 * report_findings.c - the summary of a run at the top of a report.
 */
#include "loadgen/report_findings.h"

#include <stdbool.h>
#include <stdlib.h>

#include "loadgen/draw.h"
#include "loadgen/judge/explain/html.h"
#include "loadgen/report_faults.h"
#include "loadgen/summary.h"

double
report_count_errors(const json_t *run)
{
	json_t *errors = json_object_get(run, "errors"), *value;
	const char *key;
	double sum = 0;

	json_object_foreach(errors, key, value) sum += draw_value(errors, key);
	return sum;
}

static void
put_errors(FILE *out, const json_t *run)
{
	double errors = report_count_errors(run);
	double unknown = draw_value(run, "unknown");

	if (errors + unknown > 0)
		fprintf(out,
		    "<li>%.0f operation%s failed, and %.0f had an unknown "
		    "outcome.</li>\n",
		    errors, errors == 1 ? "" : "s", unknown);
}

/* Count the servers that did not respond at the end, or reported a problem. */
static size_t
count_unhealthy(const json_t *servers)
{
	const json_t *s;
	size_t i, n = 0;

	json_array_foreach(servers, i, s)
	{
		n += !json_is_true(json_object_get(s, "ok")) ||
		     json_array_size(json_object_get(s, "problems")) > 0;
	}
	return n;
}

static void
put_advice(FILE *out, const json_t *servers, bool is_overloaded)
{
	size_t n = json_array_size(servers), bad = count_unhealthy(servers);

	if (n == 0 && !is_overloaded)
		return;
	fputs("<li><b>What to do:</b>", out);
	if (is_overloaded)
		fputs(" Repeat the run with a lower <code>--rate</code> or "
		      "more <code>--clients</code>.",
		    out);
	if (bad > 0)
		fprintf(out,
		    " Run raftctl doctor. <b>At the end, %zu of %zu servers "
		    "did "
		    "not respond or reported a problem.</b>",
		    bad, n);
	else if (!is_overloaded)
		fprintf(out,
		    " Nothing. At the end, %zu of %zu servers were healthy.", n,
		    n);
	fputs("</li>\n", out);
}

/* Write the findings as list items.  Write nothing for an uneventful run. */
static void
put_items(FILE *out, const struct report *r, const json_t *run)
{
	const json_t *servers =
	    json_object_get(json_object_get(run, "conditions"), "servers");
	char overload[SUMMARY_TEXT_LEN];
	bool is_overloaded = summary_overload(run, overload);

	if (is_overloaded)
		fprintf(out,
		    "<li><b>Overloaded:</b> %s. The latencies include the wait "
		    "for a free client, and omit the operations that never "
		    "started.</li>\n",
		    overload);
	report_list_outages(out, r, run);
	put_errors(out, run);
	if (ftell(out) == 0 && count_unhealthy(servers) == 0 &&
	    !report_has_faults(r, run))
		return;
	report_put_steady_leader(out, run, "li");
	put_advice(out, servers, is_overloaded);
}

static void
put_absent(FILE *out, const json_t *run)
{
	char text[SUMMARY_TEXT_LEN];
	bool is_only_item = ftell(out) == 0;

	if (!summary_absent(run, text))
		return;
	fprintf(out,
	    "<li><b>Absent:</b> %s. To measure reads of values, store the keys "
	    "first with <code>--load</code>.</li>\n",
	    text);
	if (is_only_item)
		report_put_steady_leader(out, run, "li");
}

void
report_put_findings(
    FILE *out, const struct report *r, const struct report_run *run)
{
	char *items = NULL;
	size_t len = 0;
	FILE *list = open_memstream(&items, &len);

	if (list == NULL)
		return;
	put_items(list, r, run->json);
	put_absent(list, run->json);
	if (fclose(list) == 0 && len > 0) {
		fputs("<div class=\"findings\">", out);
		if (r->run_count > 1) {
			html_cstr(out, run->name);
			fputc(':', out);
		}
		fprintf(out, "<ul>\n%s</ul></div>\n", items);
	} else if (r->run_count == 1) {
		report_put_steady_leader(out, run->json, "p");
	}
	free(items);
}
