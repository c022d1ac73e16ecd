/*
 * report.c - draw results on an HTML page.
 */
#include "loadgen/report.h"

#include <errno.h>
#include <math.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "loadgen/conditions_html.h"
#include "loadgen/curve.h"
#include "loadgen/draw.h"
#include "loadgen/judge/explain/html.h"
#include "loadgen/load/hist.h"
#include "loadgen/report_faults.h"
#include "loadgen/report_findings.h"

/* A shorter last interval has too few operations for a meaningful rate. */
#define INTERVAL_MIN_S 0.05
/* No run has a narrower step in its histogram. */
#define STEP_RATIO_MIN 1.01

static const char style[] =
    "body{font:14px/1.45 system-ui,sans-serif;margin:1.2em auto;"
    "max-width:1500px;padding:0 1.5em;color:#1d2733;background:#fff}\n"
    "h1{font-size:1.5em;margin:0 0 .2em}h2{font-size:1.05em;"
    "margin:0 0 .4em;overflow-wrap:anywhere}"
    "h3{font-size:.85em;margin:.9em 0 .1em;color:#52606d;"
    "font-weight:600}\n"
    ".grid{display:grid;gap:1.2em;align-items:start;margin-top:1.4em;"
    "grid-template-columns:repeat(auto-fit,minmax(min(480px,100%),1fr))}\n"
    ".charts{margin:0;gap:0 1.2em}\n"
    ".card{border:1px solid #d9e0e7;border-radius:8px;padding:1em;"
    "min-width:0}\n"
    ".wide{overflow-x:auto}svg{display:block;width:100%;height:auto;"
    "max-width:720px;overflow:visible}\n"
    "svg text{font:13px system-ui,sans-serif;fill:#52606d}\n"
    "table{border-collapse:collapse;font-variant-numeric:tabular-nums}\n"
    "td,th{padding:4px 12px;text-align:right;border-bottom:1px solid "
    "#e6ebf0;white-space:nowrap}"
    "th{font-weight:600;color:#52606d;white-space:normal;vertical-align:bottom}"
    "\n"
    "td:first-child,th:first-child{text-align:left;padding-left:0}\n"
    ".axis{stroke:#9aa7b4}.rule{stroke:#e6ebf0}\n"
    ".ops{stroke:#1f6fb2;fill:none}.p50{stroke:#1b8a5a;fill:none}"
    ".p90{stroke:#8a7a00;fill:none}.p99{stroke:#c2410c;fill:none}"
    ".p999{stroke:#7b3fa0;fill:none}.max{stroke:#7a8794;fill:none}"
    ".err{stroke:#b00020;fill:none}\n"
    "path{stroke-width:1.6;stroke-linejoin:round;stroke-linecap:round}"
    ".dot{stroke-width:4}\n"
    ".bar{fill:#8fb8da}.fault{fill:#d9304f;fill-opacity:.14}.span{fill:#d9304f}"
    "\n"
    "text.p50{fill:#1b8a5a;stroke:none}"
    "text.p90{fill:#8a7a00;stroke:none}text.p99{fill:#c2410c;stroke:none}"
    "text.p999{fill:#7b3fa0;stroke:none}text.max{fill:#7a8794;stroke:none}"
    "text.ops{fill:#1f6fb2;stroke:none}text.err{fill:#b00020;stroke:none}\n"
    "pre{margin:.4em 0;font-size:.9em;white-space:pre-wrap;"
    "overflow-wrap:anywhere}summary{color:#52606d}\n"
    ".made td{text-align:left;white-space:normal;overflow-wrap:anywhere}\n"
    ".note{color:#52606d;margin:.2em 0}.bad{color:#b00020}\n"
    ".findings{border-left:5px solid #c2410c;background:#fff4e5;"
    "margin:.8em 0;padding:.5em .8em;overflow-wrap:anywhere}"
    "ul{margin:0;padding-left:1.1em}code{white-space:nowrap}\n"
    /* A narrow screen shows each row of the table as a block. */
    "@media(max-width:900px){.runs,.runs tbody{display:block}"
    ".runs tr{display:grid;border-bottom:1px solid #e6ebf0;"
    "grid-template-columns:repeat(auto-fill,minmax(6.2em,1fr))}"
    ".runs tr:first-child{display:none}"
    ".runs td{border:0;padding:2px 4px 2px 0;text-align:left;"
    "white-space:normal;overflow-wrap:anywhere}"
    ".runs td:first-child{grid-column:1/-1;font-weight:600}"
    ".runs td::before{content:attr(data-label);display:block;font-size:12px;"
    "color:#52606d}}\n"
    /* A narrow screen shrinks the drawings, so enlarge their text. */
    "@media(max-width:560px){body{padding:0 .5em}.card{padding:.6em}"
    "td,th{padding:4px 6px}svg text{font-size:15px}}\n"
    "@media(max-width:460px){svg text{font-size:18px}}\n" HTML_DARK;

struct scale {
	double seconds, ops; /* maximum of all runs */
	struct draw_log ms;  /* scale of latencies */
	double share;	     /* tallest bar of all histograms, in percent */
	double kill_ms;
};

struct page {
	FILE *out;
	const struct report *report;
	struct scale scale;
};

/* ---- numbers ------------------------------------------------------------ */

static double
get_latency(const json_t *run, const char *key)
{
	return draw_value(json_object_get(run, "latency_ms"), key);
}

/* ---- over time ---------------------------------------------------------- */

struct point {
	double t, seconds, ops, errors, p50, p90, p99, p999, max;
};

/*
 * Combine the next intervals into one point, beginning with interval *i.
 * Return false if there are no more intervals.
 */
static bool
next_point(const json_t *list, size_t *i, double *last_t, struct point *p)
{
	size_t n = json_array_size(list), end;
	const json_t *v;
	double t = *last_t;

	if (*i >= n)
		return false;
	memset(p, 0, sizeof(*p));
	for (end = *i + n / REPORT_POINTS_MAX + 1; *i < end && *i < n; ++*i) {
		v = json_array_get(list, *i);
		t = draw_value(v, "t");
		p->ops += draw_value(v, "ops");
		p->errors += draw_value(v, "errors");
		p->p50 = fmax(p->p50, draw_value(v, "p50"));
		p->p90 = fmax(p->p90, draw_value(v, "p90"));
		p->p99 = fmax(p->p99, draw_value(v, "p99"));
		p->p999 = fmax(p->p999, draw_value(v, "p999"));
		p->max = fmax(p->max, draw_value(v, "max"));
	}
	p->seconds = t > *last_t ? t - *last_t : 0;
	p->t = t;
	*last_t = t;
	return true;
}

/* Return false for an incomplete last second, unless it is the whole run. */
static bool
is_drawn(const struct point *p)
{
	return p->seconds >= INTERVAL_MIN_S || p->seconds == p->t;
}

/* Return true if the run has only one point to draw. */
static bool
has_one_point(const json_t *list)
{
	struct point p;
	double last = 0;
	size_t i = 0, n = 0;

	while (n < 2 && next_point(list, &i, &last, &p))
		n += is_drawn(&p);
	return n == 1;
}

static double
rate_of(const struct point *p)
{
	return p->seconds > 0 ? p->ops / p->seconds : 0;
}

static double
error_rate_of(const struct point *p)
{
	return p->seconds > 0 ? p->errors / p->seconds : 0;
}

static double
p50_of(const struct point *p)
{
	return p->p50;
}

static double
p90_of(const struct point *p)
{
	return p->p90;
}

static double
p99_of(const struct point *p)
{
	return p->p99;
}

static double
p999_of(const struct point *p)
{
	return p->p999;
}

static double
max_of(const struct point *p)
{
	return p->max;
}

/* The percentiles of the latency in an interval. */
static const struct {
	const char *key, *name;
	double (*of)(const struct point *);
} percentiles[] = {{"p50", "p50", p50_of}, {"p90", "p90", p90_of},
    {"p99", "p99", p99_of}, {"p999", "p99.9", p999_of}, {"max", "max", max_of}};
#define PERCENTILES (sizeof(percentiles) / sizeof(percentiles[0]))

static bool
has_percentile(const json_t *run, const char *key)
{
	const json_t *list = json_object_get(run, "intervals");

	return json_object_get(json_array_get(list, 0), key) != NULL;
}

/*
 * Plot a value against time.  If is_log is set, the values are latencies on the
 * logarithmic scale, and the line has gaps where no operation succeeded.
 */
static void
draw_line(const struct page *g, const json_t *run, const char *class,
    double (*value)(const struct point *), bool is_log)
{
	const json_t *list = json_object_get(run, "intervals");
	const struct scale *s = &g->scale;
	struct point p;
	double last = 0, v, y;
	bool is_drawing = false, is_single = has_one_point(list);
	size_t i = 0;

	fprintf(g->out, "<path class=\"%s\" d=\"", class);
	while (next_point(list, &i, &last, &p)) {
		v = value(&p);
		if (!is_drawn(&p) || (is_log && v <= 0)) {
			is_drawing = false;
			continue;
		}
		y = is_log ? draw_log_y(&s->ms, v) : draw_y(v, s->ops);
		/* Draw the only point as a line across its interval. */
		if (is_single)
			fprintf(g->out, "M%.1f %.1fL%.1f %.1f",
			    draw_x(p.t - p.seconds, s->seconds), y,
			    draw_x(p.t, s->seconds), y);
		else
			fprintf(g->out, "%s%.1f %.1f%s", is_drawing ? "L" : "M",
			    draw_x(p.t - p.seconds / 2, s->seconds), y,
			    is_drawing ? "" : "h0");
		is_drawing = true;
	}
	fputs("\"/>\n", g->out);
}

static void
put_label(const struct page *g, const char *class, int x, const char *text)
{
	fprintf(g->out, "<text class=\"%s\" x=\"%d\" y=\"14\">%s</text>\n",
	    class, x, text);
}

static bool
has_errors(const json_t *run)
{
	return draw_value(run, "unknown") > 0 ||
	       json_object_size(json_object_get(run, "errors")) > 0;
}

static void
draw_throughput(const struct page *g, const json_t *run)
{
	draw_begin(g->out, "Operations per second");
	draw_axis_y(g->out, g->scale.ops);
	draw_axis_x(g->out, g->scale.seconds, " s");
	report_shade_faults(g->out, g->report, run, g->scale.seconds);
	draw_line(g, run, "ops", rate_of, false);
	if (has_errors(run)) {
		draw_line(g, run, "err", error_rate_of, false);
		put_label(g, "err", DRAW_LEFT + 110, "errors");
		put_label(g, "ops", DRAW_LEFT, "successful");
	}
	draw_end(g->out);
	report_name_faults(g->out, g->report, run, g->scale.seconds);
}

static void
draw_latency(const struct page *g, const json_t *run)
{
	int x = DRAW_LEFT;

	draw_begin(g->out, "Latency");
	draw_log_axis_y(g->out, &g->scale.ms);
	draw_axis_x(g->out, g->scale.seconds, " s");
	report_shade_faults(g->out, g->report, run, g->scale.seconds);
	for (size_t i = 0; i < PERCENTILES; i++) {
		/* results from older versions of loadgen have only two
		 * percentiles */
		if (!has_percentile(run, percentiles[i].key))
			continue;
		draw_line(g, run, percentiles[i].key, percentiles[i].of, true);
		put_label(g, percentiles[i].key, x, percentiles[i].name);
		x += 14 + 11 * (int)strlen(percentiles[i].name);
	}
	draw_end(g->out);
}

/* ---- histograms --------------------------------------------------------- */

static double
step_number(const json_t *step, size_t i)
{
	double v = json_number_value(json_array_get(step, i));

	return isfinite(v) && v >= 0 && v < 1e15 ? v : 0;
}

static double
sum_of(const json_t *steps)
{
	double sum = 0;
	size_t i;

	for (i = 0; i < json_array_size(steps); i++)
		sum += step_number(json_array_get(steps, i), 2);
	return sum;
}

/*
 * Return the percentage of a step, scaled to the mean width of all steps.  The
 * steps double their size at each power of two, which would look like a peak.
 */
static double
get_bar_height(const json_t *step, double sum)
{
	const double from = step_number(step, 0), to = step_number(step, 1);
	const double share = step_number(step, 2) / sum * 100;

	if (from == 0 || to / from < STEP_RATIO_MIN)
		return share;
	return share / (log2(to / from) * (1 << HIST_STEPS_BITS));
}

static void
draw_histogram(const struct page *g, const json_t *run)
{
	const json_t *steps = json_object_get(run, "histogram"), *step;
	const struct scale *s = &g->scale;
	double sum = sum_of(steps), x1, x2, y, from;
	size_t i;
	int d;

	if (sum <= 0)
		return;
	draw_begin(g->out, "Latency distribution (percent of operations)");
	draw_axis_y(g->out, s->share);
	for (i = 0; i < json_array_size(steps); i++) {
		step = json_array_get(steps, i);
		from = step_number(step, 0);
		x1 = DRAW_LEFT +
		     (from > 0 ? DRAW_PLOT_W * draw_log_part(&s->ms, from) : 0);
		x2 = DRAW_LEFT + DRAW_PLOT_W * draw_log_part(&s->ms,
						   step_number(step, 1) + 1e-9);
		y = draw_y(get_bar_height(step, sum), s->share);
		fprintf(g->out,
		    "<rect class=\"bar\" x=\"%.1f\" y=\"%.1f\" "
		    "width=\"%.1f\" height=\"%.1f\"/>\n",
		    x1, y, x2 - x1 > 0.6 ? x2 - x1 - 0.4 : 0.6,
		    DRAW_HEIGHT - DRAW_BOTTOM - y);
	}
	for (d = s->ms.low; d <= s->ms.high; d++) {
		draw_mark_x(g->out, DRAW_LEFT + (double)DRAW_PLOT_W *
						    (d - s->ms.low) /
						    (s->ms.high - s->ms.low));
		draw_decade(g->out, d);
	}
	draw_end(g->out);
}

/* ---- failover ----------------------------------------------------------- */

static void
draw_kills(const struct page *g, const json_t *run)
{
	const json_t *o = json_object_get(run, "failover_ms"),
		     *list = json_object_get(o, "list");
	size_t i, n = json_array_size(list);
	double max = g->scale.kill_ms, width, v, y;

	draw_begin(g->out, "Time from leader failure to the next put (ms)");
	draw_axis_y(g->out, max);
	width = (double)DRAW_PLOT_W / (double)(n > 0 ? n : 1);
	for (i = 0; i < n; i++) {
		v = json_number_value(json_array_get(list, i));
		y = draw_y(isfinite(v) ? v : 0, max);
		fprintf(g->out,
		    "<rect class=\"bar\" x=\"%.1f\" y=\"%.1f\" width=\"%.1f\" "
		    "height=\"%.1f\"><title>%.1f ms</title></rect>\n",
		    DRAW_LEFT + width * ((double)i + 0.1), y, width * 0.8,
		    DRAW_HEIGHT - DRAW_BOTTOM - y, v);
	}
	fprintf(g->out,
	    "<text x=\"%d\" y=\"%d\" text-anchor=\"middle\">%zu failures "
	    "in order of time</text>\n",
	    DRAW_LEFT + DRAW_PLOT_W / 2, DRAW_HEIGHT - DRAW_BOTTOM + 21, n);
	draw_end(g->out);
	fprintf(g->out, "<p class=\"note\">Median %.1f ms, maximum %.1f ms. ",
	    draw_value(o, "median"), draw_value(o, "worst"));
	if (json_object_get(run, "lost") == NULL)
		fputs("The stored values were not checked.</p>\n", g->out);
	else
		fprintf(g->out,
		    "%.0f acknowledged puts, <span%s>%.0f lost</span>.</p>\n",
		    draw_value(run, "acknowledged"),
		    draw_value(run, "lost") > 0 ? " class=\"bad\"" : "",
		    draw_value(run, "lost"));
	o = json_object_get(run, "vanished_ms");
	if (json_is_object(o))
		fprintf(g->out,
		    "<p class=\"note\">Leader suspended, to simulate a failed "
		    "machine: median %.1f ms, maximum %.1f ms.</p>\n",
		    draw_value(o, "median"), draw_value(o, "worst"));
}

/* ---- the page ----------------------------------------------------------- */

static bool
is_run(const json_t *j)
{
	return json_is_array(json_object_get(j, "intervals"));
}

static void
widen_scale(struct scale *s, const json_t *run)
{
	const json_t *list = json_object_get(run, "intervals"), *step;
	const json_t *steps = json_object_get(run, "histogram");
	struct point p;
	double last = 0, sum = sum_of(steps);
	size_t i = 0;

	while (next_point(list, &i, &last, &p)) {
		if (is_drawn(&p))
			s->ops =
			    fmax(s->ops, fmax(rate_of(&p), error_rate_of(&p)));
		for (size_t k = 0; k < PERCENTILES; k++)
			draw_log_widen(&s->ms, percentiles[k].of(&p));
	}
	s->seconds = fmax(s->seconds, last);
	for (i = 0; i < json_array_size(steps) && sum > 0; i++) {
		step = json_array_get(steps, i);
		s->share = fmax(s->share, get_bar_height(step, sum));
		draw_log_widen(&s->ms, step_number(step, 0));
		draw_log_widen(&s->ms, step_number(step, 1));
	}
	s->kill_ms = fmax(s->kill_ms,
	    draw_value(json_object_get(run, "failover_ms"), "worst"));
}

static void
find_report_scale(struct page *g)
{
	struct scale *s = &g->scale;
	unsigned i;

	*s = (struct scale){.ms = DRAW_LOG_EMPTY};
	for (i = 0; i < g->report->run_count; i++)
		widen_scale(s, g->report->run[i].json);
	draw_log_fit(&s->ms);
	s->ops = draw_round_up(s->ops);
	s->share = draw_round_up(s->share);
	s->kill_ms = draw_round_up(s->kill_ms);
	s->seconds = s->seconds > 0 ? s->seconds : 1;
}

static void
put_mix(FILE *out, json_t *mix)
{
	const char *key, *sep = "";
	json_t *v;

	json_object_foreach(mix, key, v)
	{
		fprintf(out, "%s", sep);
		html_cstr(out, key);
		sep = " ";
		if (json_object_size(mix) > 1)
			fprintf(out, "&#160;%lld",
			    (long long)json_integer_value(v));
	}
}

/* Return the disk's sync times, which only `loadgen bench` measures. */
static const json_t *
get_fsync(const json_t *run)
{
	return json_object_get(json_object_get(run, "conditions"), "fsync_ms");
}

/* Write a number.  A narrow screen shows the label in place of the header. */
static void
put_cell(FILE *out, const char *label, int decimals, double v, bool is_bad)
{
	fprintf(out, "<td data-label=\"%s\"%s>%.*f</td>", label,
	    is_bad ? " class=\"bad\"" : "", decimals, v);
}

static void
put_row(FILE *out, const struct report_run *r, double first, bool with_fsync)
{
	const json_t *c = json_object_get(r->json, "conditions");
	double rate = draw_value(r->json, "ops_per_s");
	double errors = report_count_errors(r->json);

	fputs("<tr><td>", out);
	html_cstr(out, r->name);
	fputs("</td>", out);
	put_cell(out, "ops/s", 0, rate, false);
	if (first > 0)
		put_cell(out, "ratio to first", 2, rate / first, false);
	else
		fputs("<td data-label=\"ratio to first\">-</td>", out);
	put_cell(out, "p50 (ms)", 2, get_latency(r->json, "p50"), false);
	put_cell(out, "p99 (ms)", 2, get_latency(r->json, "p99"), false);
	put_cell(out, "p99.9 (ms)", 2, get_latency(r->json, "p999"), false);
	put_cell(out, "max (ms)", 2, get_latency(r->json, "max"), false);
	put_cell(out, "errors", 0, errors, errors > 0);
	put_cell(out, "unknown", 0, draw_value(r->json, "unknown"), false);
	put_cell(out, "clients", 0, draw_value(c, "clients"), false);
	put_cell(out, "value size", 0, draw_value(c, "value_size"), false);
	fputs("<td data-label=\"mix\">", out);
	put_mix(out, json_object_get(c, "mix"));
	fputs("</td>", out);
	if (json_is_object(get_fsync(r->json)))
		put_cell(out, "fsync (ms)", 2,
		    draw_value(get_fsync(r->json), "p50"), false);
	else if (with_fsync)
		fputs("<td data-label=\"fsync (ms)\">not measured</td>", out);
	fputs("</tr>\n", out);
}

static void
put_table(const struct page *g)
{
	const struct report *r = g->report;
	bool with_fsync = false;
	double first = 0;
	unsigned i;

	for (i = 0; i < r->run_count; i++)
		with_fsync |= is_run(r->run[i].json) &&
			      json_is_object(get_fsync(r->run[i].json));
	for (i = 0; i < r->run_count && !is_run(r->run[i].json); i++)
		continue;
	if (i == r->run_count)
		return;
	fprintf(g->out,
	    "<div class=\"wide\"><table class=\"runs\">\n"
	    "<tr><th>run</th><th>ops/s</th>"
	    "<th>ratio&#160;to first&#160;run</th><th>p50 (ms)</th><th>p99</th>"
	    "<th>p99.9</th><th>max</th><th>errors</th>"
	    "<th>unknown outcome</th><th>clients</th>"
	    "<th>value size</th><th>mix</th>%s</tr>\n",
	    with_fsync ? "<th>fsync (ms)</th>" : "");
	first = draw_value(r->run[i].json, "ops_per_s");
	for (; i < r->run_count; i++)
		if (is_run(r->run[i].json))
			put_row(g->out, &r->run[i], first, with_fsync);
	fputs("</table></div>\n", g->out);
}

/* Print the latency that --watchers or --lockers measured. */
static void
put_probe(const struct page *g, const json_t *run, const char *key,
    const char *count, const char *what)
{
	const json_t *part = json_object_get(run, key);

	if (!json_is_object(part))
		return;
	fprintf(g->out,
	    "<p class=\"note\">%s: p50 %.2f ms, p99 %.2f ms, max %.2f ms "
	    "(%.0f measurements)</p>\n",
	    what, get_latency(part, "p50"), get_latency(part, "p99"),
	    get_latency(part, "max"), draw_value(part, count));
}

/* List the steps of a bench that ran during this load. */
static void
put_steps(FILE *out, const json_t *steps)
{
	const json_t *step;
	size_t i;

	if (json_array_size(steps) == 0)
		return;
	fputs("<table>\n<tr><th>step</th><th>duration (ms)</th></tr>\n", out);
	json_array_foreach(steps, i, step)
	{
		const char *what =
		    json_string_value(json_object_get(step, "what"));

		fputs("<tr><td>", out);
		html_cstr(out, what != NULL ? what : "?");
		fprintf(
		    out, "</td><td>%.1f</td></tr>\n", draw_value(step, "ms"));
	}
	fputs("</table>\n", out);
}

static void
put_card(const struct page *g, const struct report_run *r)
{
	const json_t *c = json_object_get(r->json, "conditions");
	const char *kernel = json_string_value(json_object_get(c, "kernel"));
	const char *version = json_string_value(json_object_get(c, "version"));

	fputs("<section class=\"card\"><h2>", g->out);
	html_cstr(g->out, r->name);
	fprintf(g->out, "</h2>\n<p class=\"note\">version ");
	html_cstr(g->out, version != NULL ? version : "?");
	fprintf(g->out, ", %.0f cores, kernel ", draw_value(c, "cores"));
	html_cstr(g->out, kernel != NULL ? kernel : "?");
	if (json_is_true(json_object_get(r->json, "interrupted")))
		fputs(", <span class=\"bad\">interrupted</span>", g->out);
	fputs("</p>\n", g->out);
	if (is_run(r->json)) {
		fputs("<div class=\"grid charts\"><div>\n", g->out);
		draw_throughput(g, r->json);
		fputs("</div><div>\n", g->out);
		draw_latency(g, r->json);
		fputs("</div><div>\n", g->out);
		draw_histogram(g, r->json);
		fputs("</div></div>\n", g->out);
		put_probe(g, r->json, "watch", "told",
		    "Watch latency, from a put to its watchers");
		put_probe(g, r->json, "lock", "passed",
		    "Lock latency, from a release to the next holder");
		report_list_faults(g->out, g->report, r->json);
		put_steps(g->out, json_object_get(r->json, "steps"));
	}
	if (json_is_object(json_object_get(r->json, "failover_ms")))
		draw_kills(g, r->json);
	conditions_write_html(g->out, r->json);
	fputs("</section>\n", g->out);
}

/* Draw a curve for each sweep among the runs. */
static void
put_curves(const struct page *g)
{
	const struct report *r = g->report;
	struct curve c = {.count = 0}, last;
	bool first;

	for (unsigned i = 0; i <= r->run_count; i++) {
		last = c;
		first = i == r->run_count;
		if (!first && !curve_add(&c, r->run[i].json, &first))
			continue;
		if (!first || last.count == 0)
			continue;
		fputs("<div class=\"card\">\n", g->out);
		curve_draw(&last, g->out);
		fputs("</div>\n", g->out);
	}
}

int
report_write(FILE *out, const struct report *r)
{
	struct page g = {.out = out, .report = r};
	unsigned i;

	find_report_scale(&g);
	fprintf(out,
	    "<!DOCTYPE html>\n<html lang=\"en\"><head><meta "
	    "charset=\"utf-8\">\n<meta name=\"viewport\" "
	    "content=\"width=device-width\">\n<title>loadgen report</title>\n"
	    "<style>\n%s</style></head><body>\n<h1>loadgen report</h1>\n"
	    "<p class=\"note\">%u result%s. Charts of the same kind have "
	    "the same scales. Latencies include only successful "
	    "operations.%s</p>\n",
	    style, r->run_count, r->run_count == 1 ? "" : "s",
	    r->fault_count > 0 ? " Faults are shaded in red." : "");
	for (i = 0; i < r->run_count; i++)
		report_put_findings(out, r, &r->run[i]);
	put_table(&g);
	fputs("<div class=\"grid\">\n", out);
	put_curves(&g);
	for (i = 0; i < r->run_count; i++)
		put_card(&g, &r->run[i]);
	fputs("</div>\n</body></html>\n", out);
	return ferror(out) ? -EIO : 0;
}

int
report_check_run(const json_t *j)
{
	if (!json_is_object(j))
		return -EBADMSG;
	if (json_is_array(json_object_get(j, "intervals")) &&
	    json_is_number(json_object_get(j, "ops_per_s")))
		return 0;
	return json_is_array(
		   json_object_get(json_object_get(j, "failover_ms"), "list"))
		   ? 0
		   : -EBADMSG;
}

int
report_check_fault(const json_t *j)
{
	return json_is_number(json_object_get(j, "since")) &&
		       json_is_string(json_object_get(j, "kind"))
		   ? 0
		   : -EBADMSG;
}

bool
report_file_has_json(const char *path)
{
	struct stat st;
	char first = '\0';
	bool is_json;
	FILE *in;

	if (strcmp(path, "-") == 0 || stat(path, &st) < 0 ||
	    !S_ISREG(st.st_mode) || (in = fopen(path, "re")) == NULL)
		return false;
	is_json = fscanf(in, " %c", &first) == 1 && first == '{';
	(void)fclose(in);
	return is_json;
}
