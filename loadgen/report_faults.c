/*
 * report_faults.c - the parts of a report that show faults and their effects.
 */
#include "loadgen/report_faults.h"

#include <math.h>
#include <stdbool.h>
#include <string.h>

#include "loadgen/draw.h"
#include "loadgen/judge/explain/html.h"
#include "raftctl/lib/base/text/json_member.h"

#define ROW_HEIGHT 30	 /* in SVG units */
#define NAME_LEN_MAX 24	 /* bytes of a kind or a detail in a label */
#define OUTAGES_LISTED 3 /* number of outages that get a sentence */
#define CAUSES_LISTED 3	 /* number of faults in such a sentence */
/* With more rows than this, all faults of one kind share a row. */
#define DETAILED_ROWS_MAX 8
/*
 * Earlier releases also recorded the pauses of a low --rate as outages; their
 * outages lack "failed".  Ignore those with fewer due operations than this.
 */
#define OUTAGE_OPS_MIN 20
/* faults(8) can record a fault shortly after its first effect. */
#define CAUSE_SLACK_S 0.1

bool
report_next_span(const struct report *r, const json_t *run, unsigned *i,
    struct report_span *s)
{
	double began = draw_value(run, "began_ms");
	double end = draw_value(run, "seconds");

	while (began > 0 && *i < r->fault_count) {
		s->fault = r->fault[(*i)++];
		s->since =
		    fmax(0, (draw_value(s->fault, "since") - began) / 1e3);
		s->until = end;
		if (json_is_number(json_object_get(s->fault, "until")))
			s->until = fmin(
			    end, (draw_value(s->fault, "until") - began) / 1e3);
		if (s->since < end && s->until >= s->since)
			return true;
	}
	return false;
}

static void
put_short(FILE *out, const char *text)
{
	html_text(out, (const uint8_t *)text, strlen(text), NAME_LEN_MAX);
}

/* Return the text between the kind of a fault and its detail. */
static const char *
get_separator(const char *detail)
{
	if (detail[0] == '\0')
		return "";
	return detail[strspn(detail, "0123456789")] == '\0' ? " server " : " ";
}

void
report_format_fault(const json_t *fault, char *text, size_t size)
{
	const char *detail = json_member_text(fault, "detail");

	(void)snprintf(text, size, "%s%s%s", json_member_text(fault, "kind"),
	    get_separator(detail), detail);
}

/* Write the name of a fault, such as "kill server 2" or "delay 1 20ms". */
static void
put_name(FILE *out, const json_t *fault)
{
	const char *detail = json_member_text(fault, "detail");

	put_short(out, json_member_text(fault, "kind"));
	fputs(get_separator(detail), out);
	put_short(out, detail);
}

/* ---- drawings ----------------------------------------------------------- */

static void
draw_span(FILE *out, const struct report_span *s, double seconds,
    const char *class, int y, int height)
{
	double x = draw_x(s->since, seconds);

	fprintf(out,
	    "<rect class=\"%s\" x=\"%.1f\" y=\"%d\" width=\"%.1f\" "
	    "height=\"%d\"><title>",
	    class, x, y, fmax(2, draw_x(s->until, seconds) - x), height);
	put_name(out, s->fault);
	fprintf(out, ", %.1f s to %.1f s</title></rect>\n", s->since, s->until);
}

void
report_shade_faults(
    FILE *out, const struct report *r, const json_t *run, double seconds)
{
	struct report_span s;

	for (unsigned i = 0; report_next_span(r, run, &i, &s);)
		draw_span(out, &s, seconds, "fault", DRAW_TOP, DRAW_PLOT_H);
}

/* The faults of one run, grouped into labeled rows. */
struct rows {
	const struct report *report;
	const json_t *run;
	bool by_detail; /* false: all faults of one kind share a row */
};

static bool
is_same_row(const struct rows *g, const json_t *a, const json_t *b)
{
	return strcmp(json_member_text(a, "kind"),
		   json_member_text(b, "kind")) == 0 &&
	       (!g->by_detail || strcmp(json_member_text(a, "detail"),
				     json_member_text(b, "detail")) == 0);
}

/* Find the next fault that is the first of its row. */
static bool
next_row(const struct rows *g, unsigned *i, struct report_span *s)
{
	struct report_span first;
	unsigned k;

	while (report_next_span(g->report, g->run, i, s)) {
		k = 0;
		while (report_next_span(g->report, g->run, &k, &first) &&
		       !is_same_row(g, first.fault, s->fault))
			continue;
		if (k == *i)
			return true;
	}
	return false;
}

static int
count_rows(const struct rows *g)
{
	struct report_span s;
	int n = 0;

	for (unsigned i = 0; next_row(g, &i, &s);)
		n++;
	return n;
}

/* Draw all faults of one row, with a label above the first. */
static void
draw_row(FILE *out, const struct rows *g, const struct report_span *first,
    double seconds, int y)
{
	bool is_right = first->since > seconds / 2;
	unsigned count = 0;
	struct report_span s;

	for (unsigned i = 0; report_next_span(g->report, g->run, &i, &s);) {
		if (!is_same_row(g, first->fault, s.fault))
			continue;
		draw_span(out, &s, seconds, "span", y + ROW_HEIGHT - 9, 7);
		count++;
	}
	fprintf(out, "<text class=\"err\" x=\"%.1f\" y=\"%d\"%s>",
	    draw_x(is_right ? first->until : first->since, seconds),
	    y + ROW_HEIGHT - 14, is_right ? " text-anchor=\"end\"" : "");
	if (count == 1 || g->by_detail)
		put_name(out, first->fault);
	else
		put_short(out, json_member_text(first->fault, "kind"));
	if (count > 1)
		fprintf(out, " (%u times)", count);
	fputs("</text>\n", out);
}

void
report_name_faults(
    FILE *out, const struct report *r, const json_t *run, double seconds)
{
	struct rows g = {r, run, true};
	struct report_span s;
	int n;

	g.by_detail = count_rows(&g) <= DETAILED_ROWS_MAX;
	n = count_rows(&g);
	if (n == 0)
		return;
	fprintf(out,
	    "<div><svg viewBox=\"0 0 %d %d\" role=\"img\" "
	    "aria-label=\"Faults\">\n",
	    DRAW_WIDTH, n * ROW_HEIGHT);
	n = 0;
	for (unsigned i = 0; next_row(&g, &i, &s);)
		draw_row(out, &g, &s, seconds, ROW_HEIGHT * n++);
	fputs("</svg></div>\n", out);
}

/* ---- the table ---------------------------------------------------------- */

/* Return true if an outage of an old result is only a pause of a low rate. */
static bool
is_pause(const json_t *run, const json_t *outage)
{
	double rate = draw_value(json_object_get(run, "conditions"), "rate");

	return json_object_get(outage, "failed") == NULL && rate > 0 &&
	       rate * draw_value(outage, "ms") / 1e3 < OUTAGE_OPS_MIN;
}

struct report_outages
report_sum_outages(const json_t *run, double since, double until)
{
	struct report_outages sum = {};
	const json_t *o;
	size_t i;

	json_array_foreach(json_object_get(run, "outages"), i, o)
	{
		double from = draw_value(o, "t"), ms = draw_value(o, "ms");
		double to = from + ms / 1e3;

		if (from >= until || to <= since || is_pause(run, o))
			continue;
		sum.count++;
		sum.all_ms += (fmin(to, until) - fmax(from, since)) * 1e3;
		if (ms > sum.longest_ms) {
			sum.longest_ms = ms;
			sum.longest_at = from;
		}
	}
	return sum;
}

/* Print how long writes were unavailable during a fault. */
static void
put_fault_row(FILE *out, const json_t *run, const struct report_span *s)
{
	const struct report_outages o =
	    report_sum_outages(run, s->since, s->until);

	fputs("<tr><td>", out);
	html_cstr(out, json_member_text(s->fault, "kind"));
	fputs("</td><td>", out);
	html_cstr(out, json_member_text(s->fault, "detail"));
	fprintf(out,
	    "</td><td>%.1f</td><td>%.1f</td><td%s>%.0f</td><td>%.0f</td></"
	    "tr>\n",
	    s->since, s->until - s->since, o.all_ms > 0 ? " class=\"bad\"" : "",
	    o.all_ms, o.longest_ms);
}

void
report_list_faults(FILE *out, const struct report *r, const json_t *run)
{
	struct report_span s;
	unsigned i = 0;

	if (!json_is_array(json_object_get(run, "outages")) ||
	    !report_next_span(r, run, &i, &s))
		return;
	fputs("<div class=\"wide\"><table>\n<tr><th>fault</th><th>detail</th>"
	      "<th>start (s)</th><th>duration (s)</th>"
	      "<th>time without writes (ms)</th>"
	      "<th>longest outage (ms)</th></tr>\n",
	    out);
	do
		put_fault_row(out, run, &s);
	while (report_next_span(r, run, &i, &s));
	fputs("</table></div>\n", out);
}

/* ---- sentences ---------------------------------------------------------- */

static const json_t *
get_first_leader(const json_t *run)
{
	return json_object_get(
	    json_object_get(run, "conditions"), "first_leader");
}

/* Return the status of the server with the highest term that knows a leader. */
static const json_t *
find_last_leader(const json_t *run)
{
	const json_t *c = json_object_get(run, "conditions"), *s, *best = NULL;
	size_t i;

	json_array_foreach(json_object_get(c, "servers"), i, s)
	{
		if (draw_value(s, "leader") > 0 &&
		    draw_value(s, "term") > draw_value(best, "term"))
			best = s;
	}
	return best;
}

/* Return true if the fault affects only the server that led at the start. */
static bool
hits_first_leader(const json_t *run, const json_t *fault)
{
	const json_t *to = json_object_get(fault, "to");

	return json_array_size(to) == 1 &&
	       json_array_size(json_object_get(fault, "from")) == 0 &&
	       json_equal(json_array_get(to, 0),
		   json_object_get(get_first_leader(run), "id"));
}

static bool
has_server(const json_t *ids, const json_t *id)
{
	for (size_t i = 0; i < json_array_size(ids); i++)
		if (json_equal(json_array_get(ids, i), id))
			return true;
	return false;
}

/*
 * Return true if another fault can have deposed the first leader instead of
 * this one: it began earlier, or it also involves that server.
 */
static bool
has_rival(
    const struct report *r, const json_t *run, const struct report_span *hit)
{
	const json_t *id = json_object_get(get_first_leader(run), "id");
	struct report_span s;

	for (unsigned i = 0; report_next_span(r, run, &i, &s);)
		if (s.fault != hit->fault &&
		    (s.since <= hit->since ||
			has_server(json_object_get(s.fault, "to"), id) ||
			has_server(json_object_get(s.fault, "from"), id)))
			return true;
	return false;
}

static void
put_leaders(FILE *out, const struct report *r, const json_t *run)
{
	const json_t *first = get_first_leader(run),
		     *last = find_last_leader(run);
	struct report_span s;

	if (draw_value(first, "id") == 0 || last == NULL ||
	    draw_value(first, "term") >= draw_value(last, "term"))
		return;
	fprintf(out,
	    "<li><b>The term rose by %.0f.</b> Each new term begins with an "
	    "election. Server %.0f led at the start (term %.0f).",
	    draw_value(last, "term") - draw_value(first, "term"),
	    draw_value(first, "id"), draw_value(first, "term"));
	for (unsigned i = 0; report_next_span(r, run, &i, &s);) {
		if (!hits_first_leader(run, s.fault))
			continue;
		if (has_rival(r, run, &s))
			break;
		fprintf(out, " At %.1f s, the fault <i>", s.since);
		put_name(out, s.fault);
		fputs("</i> hit that server.", out);
		break;
	}
	fprintf(out, " Server %.0f led at the end (term %.0f).</li>\n",
	    draw_value(last, "leader"), draw_value(last, "term"));
}

void
report_put_steady_leader(FILE *out, const json_t *run, const char *tag)
{
	const json_t *c = json_object_get(run, "conditions"), *s;
	const json_t *first = get_first_leader(run);
	double term = draw_value(first, "term");
	size_t i;

	if (term == 0 || draw_value(find_last_leader(run), "term") != term)
		return;
	json_array_foreach(json_object_get(c, "servers"), i, s)
	{
		if (draw_value(s, "term") > term)
			return;
	}
	fprintf(out,
	    "<%s>The leader never changed: server %.0f led during the whole "
	    "run (term %.0f).</%s>\n",
	    tag, draw_value(first, "id"), term, tag);
}

/* Name the faults that were active when an outage began. */
static void
put_causes(FILE *out, const struct report *r, const json_t *run, double at)
{
	unsigned count = 0;
	struct report_span s;

	for (unsigned i = 0; report_next_span(r, run, &i, &s);) {
		if (s.since > at + CAUSE_SLACK_S || s.until < at ||
		    count++ >= CAUSES_LISTED)
			continue;
		fputs(count == 1 ? ", during <i>" : " and <i>", out);
		put_name(out, s.fault);
		fputs("</i>", out);
	}
	if (count > CAUSES_LISTED)
		fprintf(out, " and %u more", count - CAUSES_LISTED);
}

/* Count the outages that are longer than outage k, or as long and earlier. */
static size_t
rank_outage(const json_t *outages, size_t k)
{
	double ms = draw_value(json_array_get(outages, k), "ms"), other;
	size_t rank = 0;

	for (size_t i = 0;
	     i < json_array_size(outages) && rank < OUTAGES_LISTED; i++) {
		other = draw_value(json_array_get(outages, i), "ms");
		rank += other > ms || (other == ms && i < k);
	}
	return rank;
}

bool
report_has_faults(const struct report *r, const json_t *run)
{
	struct report_span s;
	unsigned i = 0;

	return report_next_span(r, run, &i, &s);
}

void
report_list_outages(FILE *out, const struct report *r, const json_t *run)
{
	const json_t *outages = json_object_get(run, "outages"), *o;
	size_t i, n = 0;
	double at, ms;

	put_leaders(out, r, run);
	json_array_foreach(outages, i, o)
	{
		at = draw_value(o, "t");
		ms = draw_value(o, "ms");
		if (is_pause(run, o))
			continue;
		n++;
		if (rank_outage(outages, i) >= OUTAGES_LISTED)
			continue;
		fprintf(out, "<li><b>At %.1f s, writes stopped for %.0f ms</b>",
		    at, ms);
		put_causes(out, r, run, at);
		fputs(
		    at + ms / 1e3 > draw_value(run, "seconds") - 0.01
			? ". The outage lasted until the end of the run.</li>\n"
			: ". Then they resumed.</li>\n",
		    out);
	}
	if (n > OUTAGES_LISTED)
		fprintf(out,
		    "<li>The run had %zu more outage%s, none of them "
		    "longer.</li>\n",
		    n - OUTAGES_LISTED, n - OUTAGES_LISTED == 1 ? "" : "s");
}
