/*
 * timeline_page.c - write timelines as an HTML page without scripts or external
 * files.
 *
 * Each run begins with a summary.  A long run then has an overview that fits
 * the window, followed by a detailed chart that scrolls.
 */
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <math.h>
#include <string.h>
#include <time.h>

#include "faults/view/final_state.h"
#include "faults/view/print_timeline.h"
#include "faults/view/timeline_chart.h"
#include "loadgen/judge/explain/html.h"

#define SECOND_PX 4 /* minimum width of one second in the detailed chart */
#define LANES_MAX_PX 30000

static const char style[] =
    "*{box-sizing:border-box}"
    "body{font:15px/1.45 system-ui,sans-serif;margin:1em auto;"
    "max-width:1700px;padding:0 .8em;color:#1d2733;background:#fff}\n"
    "h1{font-size:1.25em;margin:0}h2{font-size:1em;margin:0;"
    "overflow-wrap:anywhere}h3{font-size:1em;margin:.9em 0 .2em}"
    "h3 small{font-weight:400;font-size:13px;color:#52606d}"
    "p{margin:.3em 0;max-width:75em}a{color:#155a96;white-space:nowrap}"
    "code{white-space:nowrap;background:#0001;padding:0 .2em}\n"
    ".runs{display:grid;gap:1.2em;align-items:start;margin:.6em 0 1em;"
    "grid-template-columns:repeat(auto-fit,minmax(min(500px,100%),1fr))}\n"
    ".run{border-top:1px solid #d9e0e7;padding-top:.5em;min-width:0}\n"
    ".state{margin:.4em 0;padding:.3em .8em;border-left:6px solid;"
    "border-radius:4px}.state strong{font-size:1.15em}"
    ".good{border-color:#1b8a5a;background:#e7f5ee}"
    ".warn{border-color:#d98a00;background:#fdf3dc}"
    ".bad{border-color:#d9304f;background:#fde8ec}\n"
    "ol{margin:.3em 0;padding-left:2.2em;list-style:upper-alpha}"
    "li::marker{color:#d9304f;"
    "font-weight:700}table{border-collapse:collapse;font-size:13px;"
    "font-variant-numeric:tabular-nums}"
    "td,th{text-align:left;padding:2px 12px 2px 0;vertical-align:top;"
    "border-bottom:1px solid #e6ebf0}td:first-child{text-align:right}\n"
    "tr.lost{color:#b00020;font-weight:600}summary{cursor:pointer;"
    "margin-top:1em}.wide{overflow-x:auto}\n";

/* Write the time of an event as a link to its place in the chart. */
static void
put_link(
    const struct chart *g, const struct timeline_moment *m, const char *unit)
{
	(void)fputs("<a", g->to);
	chart_put_href(g, m);
	(void)fprintf(
	    g->to, ">%.3f%s</a>", (double)(m->at - g->s->begin) / 1e3, unit);
}

static void
put_clock(FILE *to, int64_t at)
{
	time_t seconds = (time_t)(at / 1000);
	char text[32] = "";
	struct tm tm;

	if (gmtime_r(&seconds, &tm) != NULL)
		(void)strftime(text, sizeof(text), "%H:%M:%S UTC", &tm);
	(void)fputs(text, to);
}

/* Write a text, and keep each number on the same line as its unit "s". */
static void
put_sentence(FILE *to, const char *text)
{
	for (const char *p = text; *p != '\0'; p++)
		if (p > text && isdigit((unsigned char)p[-1]) && p[0] == ' ' &&
		    p[1] == 's' && !isalpha((unsigned char)p[2]))
			(void)fputs("&#160;", to);
		else
			html_text(to, (const uint8_t *)p, 1, 1);
}

/* Write when and why a leader was lost, and the term of the next leader. */
static void
put_loss(const struct chart *g, const struct timeline_moment *lost)
{
	const struct timeline_moment *m, *end = g->s->moment + g->s->count;
	static const char prefix[] = "LEADER LOST: ";
	size_t len = sizeof(prefix) - 1;

	put_link(g, lost, " s");
	(void)fputs(" (", g->to);
	put_clock(g->to, lost->at);
	(void)fputs("): ", g->to);
	put_sentence(g->to,
	    lost->text + (strncmp(lost->text, prefix, len) == 0 ? len : 0));
	/* The election may precede the loss within the same millisecond. */
	for (m = lost; m > g->s->moment && m[-1].at == lost->at;)
		m--;
	for (; lost->peer != 0 && m < end && m->at <= lost->until; m++)
		if (m->what == TIMELINE_LEADER && m->term > lost->term) {
			(void)fprintf(g->to, ", in term %" PRIu64, m->term);
			break;
		}
	(void)fputc('.', g->to);
}

/* ---- the summary --------------------------------------------------------- */

static void
put_ids(FILE *to, uint64_t servers, const char *separator)
{
	for (; servers != 0; servers &= servers - 1)
		(void)fprintf(to, "%d%s", __builtin_ctzll(servers) + 1,
		    (servers & (servers - 1)) != 0 ? separator : "");
}

/* Name the servers that are in a bad state, and the command that ends it. */
static void
put_remedy(FILE *to, uint64_t servers, const char *state, const char *command)
{
	bool is_one = (servers & (servers - 1)) == 0;

	if (servers == 0)
		return;
	(void)fputs(is_one ? " Server " : " Servers ", to);
	put_ids(to, servers, ", ");
	(void)fprintf(to, " %s %s: run <code>raftlab %s ",
	    is_one ? "is" : "are", state, command);
	put_ids(to, servers, " ");
	(void)fputs("</code>.", to);
}

static void
put_advice(FILE *to, const struct final_state *f)
{
	(void)fputs("<p><b>What to do:</b>", to);
	if (f->fault != NULL) {
		(void)fputs(" The fault '", to);
		html_cstr(to, f->fault->text + strlen("fault: "));
		(void)fputs(
		    "' is still active: run <code>faults heal</code>.", to);
	}
	put_remedy(to, f->down, "not running", "start");
	put_remedy(to, f->paused, "paused", "resume");
	if (f->fault == NULL && (f->down | f->paused) == 0)
		(void)fputs(f->leader != NULL
				? " Nothing. All voting servers are running."
				: " Run <code>raftctl doctor</code> to find "
				  "out why no leader is elected.",
		    to);
	(void)fputs("</p>", to);
}

static void
put_summary(const struct chart *g)
{
	struct final_state f = final_state_of(g->s);
	char text[256];

	(void)fprintf(g->to, "<div class=\"state %s\"><p><strong>",
	    f.leader == NULL				  ? "bad"
	    : f.fault != NULL || (f.down | f.paused) != 0 ? "warn"
							  : "good");
	if (f.leader != NULL)
		(void)fprintf(g->to,
		    "Server %u is the leader, in term %" PRIu64,
		    f.leader->server, f.leader->term);
	else
		(void)fputs("There is no leader, and writes fail", g->to);
	(void)fprintf(g->to, "</strong> (end of the recording: %.1f s, ",
	    (double)(g->s->end - g->s->begin) / 1e3);
	put_clock(g->to, g->s->end);
	(void)fputs(").</p>\n", g->to);
	put_advice(g->to, &f);
	describe_losses(g->s, text, sizeof(text));
	(void)fputs("</div>\n<p>", g->to);
	put_sentence(g->to, text);
	(void)fputs("</p>\n", g->to);
	if (f.lost == NULL)
		return;
	(void)fputs("<p><b>Last loss</b> at ", g->to);
	put_loss(g, f.lost);
	(void)fputs("</p>\n", g->to);
}

/* ---- the page ------------------------------------------------------------ */

static void
put_charts(struct chart *g)
{
	struct chart overview = *g;

	if (g->width_px <= CHART_MIN_PX) {
		chart_put(g);
		chart_put_legend(g);
		return;
	}
	overview.is_overview = true;
	overview.width_px = CHART_MIN_PX;
	(void)fputs(
	    "<h3>Overview <small>click to see the details</small></h3>\n",
	    g->to);
	chart_put(&overview);
	chart_put_legend(&overview);
	(void)fputs("<h3>Details <small>scroll sideways</small></h3>\n", g->to);
	chart_put(g);
}

static void
put_losses(const struct chart *g)
{
	if (sum_losses(g->s).lost < 2)
		return;
	(void)fputs("<h3>Losses of the leader</h3>\n<ol>\n", g->to);
	for (size_t i = 0; i < g->s->count; i++) {
		if (g->s->moment[i].what != TIMELINE_LOST)
			continue;
		(void)fputs("<li>At ", g->to);
		put_loss(g, &g->s->moment[i]);
		(void)fputs("</li>\n", g->to);
	}
	(void)fputs("</ol>\n", g->to);
}

static void
put_table(const struct chart *g)
{
	char text[256];

	(void)fprintf(g->to,
	    "<details><summary>All %zu events</summary>"
	    "<div class=\"wide\"><table>\n<tr><th>seconds</th><th>server</th>"
	    "<th>what</th></tr>\n",
	    g->s->count);
	for (size_t i = 0; i < g->s->count; i++) {
		const struct timeline_moment *m = &g->s->moment[i];

		(void)fprintf(g->to, "<tr%s><td>",
		    m->what == TIMELINE_LOST ? " class=\"lost\"" : "");
		put_link(g, m, "");
		(void)fputs("</td><td>", g->to);
		if (m->server != 0)
			(void)fprintf(g->to, "%u", m->server);
		(void)fputs("</td><td>", g->to);
		timeline_describe(m, text, sizeof(text));
		html_cstr(g->to, text);
		(void)fputs("</td></tr>\n", g->to);
	}
	(void)fputs("</table></div></details>\n", g->to);
}

static void
put_run(struct chart *g)
{
	(void)fputs("<section class=\"run\"><h2>Run: ", g->to);
	html_cstr(g->to, g->s->name);
	(void)fputs("</h2>\n", g->to);
	put_summary(g);
	put_charts(g);
	put_losses(g);
	put_table(g);
	(void)fputs("</section>\n", g->to);
}

int
print_page(FILE *to, const struct timeline *s, unsigned count)
{
	double span = 1, width_px;

	for (unsigned i = 0; i < count; i++)
		span = fmax(span, (double)(s[i].end - s[i].since));
	width_px =
	    fmin(fmax(span / 1e3 * SECOND_PX, CHART_MIN_PX), LANES_MAX_PX);
	(void)fprintf(to,
	    "<!DOCTYPE html>\n<html lang=\"en\"><head><meta "
	    "charset=\"utf-8\">\n<meta name=\"viewport\" "
	    "content=\"width=device-width\">\n<title>raftlab timeline</title>"
	    "\n<style>\n%s%s%s</style></head><body>\n"
	    "<h1>Timeline of the cluster</h1>\n<div class=\"runs\">\n",
	    style, chart_style, HTML_DARK);
	for (unsigned i = 0; i < count; i++)
		put_run(&(struct chart){.to = to,
		    .s = &s[i],
		    .run = i + 1,
		    .span = span,
		    .width_px = width_px});
	(void)fputs(
	    "</div>\n<p>The servers keep copies of the same data. All "
	    "writes go through the leader. If the leader is lost, the "
	    "other servers elect a new one. Until then, no write "
	    "succeeds. Each election begins a new term. Each red letter "
	    "marks the loss of a leader.</p>\n</body></html>\n",
	    to);
	return ferror(to) ? -EIO : 0;
}
