/*
 * timeline_page.c - draw timelines on an HTML page without scripts or external
 * files.
 *
 * Time runs from left to right, with one lane per server.  Positions are
 * percentages of the width, so that the page fits every window.  If the lanes
 * would be too narrow, they scroll.
 */
#include <errno.h>
#include <math.h>
#include <stdbool.h>
#include <string.h>

#include "faults/view/print_timeline.h"
#include "loadgen/judge/html.h"

#define SECOND_PX 4 /* minimum width of one second */
#define LANES_MIN_PX 280
#define NAMES_PX 460 /* minimum lane width for showing fault names */
#define LANES_MAX_PX 30000
#define LETTER_PX 6.5
#define FAULT_ROWS 8
#define ROW_PX 23
#define PIN_PX 22
#define PIN_ROWS 4
#define TICKS 8

static const char style[] =
    "*{box-sizing:border-box}"
    "body{font:15px/1.5 system-ui,sans-serif;margin:1.5em auto;"
    "max-width:1700px;padding:0 1em;color:#1d2733;background:#fff}\n"
    "h1{font-size:1.5em;margin:0 0 .3em}h2{font-size:1.1em;margin:0;"
    "overflow-wrap:anywhere}h3{font-size:1em;margin:1.2em 0 .3em}"
    "p{margin:.3em 0;max-width:75em}\n"
    ".runs{display:grid;gap:1.2em;align-items:start;margin-top:1.2em;"
    "grid-template-columns:repeat(auto-fit,minmax(min(500px,100%),1fr))}\n"
    ".run{border:1px solid #d9e0e7;border-radius:8px;padding:1em;"
    "min-width:0}\n"
    ".key{display:flex;flex-wrap:wrap;gap:.3em 1.4em;margin:.8em 0;"
    "padding:0;list-style:none}.key i{display:inline-block;width:1.7em;"
    "height:1em;margin-right:.45em;vertical-align:-.1em;border-radius:2px}\n"
    ".chart{overflow-x:auto;margin-top:.8em}"
    ".lanes{position:relative;font-size:12px;line-height:22px}\n"
    ".lane{display:flex;margin:3px 0}.lane>b{flex:0 0 78px;font-weight:600;"
    "position:sticky;left:0;background:#fff;z-index:3}"
    ".lane>div{position:relative;flex:1;height:22px}\n"
    ".pins>b{color:#d9304f}.axis>div{border-top:1px solid #9aa7b4}"
    ".lane span{position:absolute;top:0;height:22px;overflow:hidden;"
    "white-space:nowrap;min-width:2px;border-radius:2px}\n"
    ".lane .tick{border-left:1px solid #9aa7b4;border-radius:0;"
    "padding-left:3px;color:#52606d;overflow:visible}\n"
    ".leader{background:#1f6fb2;color:#fff;text-align:center}"
    ".follower{background:#d5e3ef}.unsure{background:#f3dfa2}"
    ".candidate{background:#f09a1a}"
    ".down{background:repeating-linear-gradient(45deg,#fff 0 4px,#8b97a3 4px "
    "6px)}.paused{background:repeating-linear-gradient(90deg,#fff 0 3px,"
    "#8b97a3 3px 5px)}\n"
    ".none{background:#d9304f}.lane .none{min-width:4px}"
    ".early{background:#e6ebf0}.outage{background:#a8743a}"
    ".fault{background:#7a4fb0}.lane .fault{overflow:visible}"
    ".fault em{position:absolute;left:100%;padding:0 3px;"
    "font-style:normal;color:#5b3a88}.fault em.before{left:auto;right:100%}"
    "@media(max-width:700px){.fault em{display:none}}\n"
    ".lane .mark{overflow:visible;background:#1d2733;width:2px}"
    ".lane .voters{border-left:2px solid #1b8a5a;border-radius:0;"
    "padding-left:4px;color:#14694a}\n"
    ".lane .pin{width:22px;margin-left:-11px;border-radius:11px;"
    "background:#d9304f;color:#fff;text-align:center;font-weight:700;"
    "z-index:2}.lines{position:absolute;left:78px;right:0;top:11px;"
    "bottom:28px;z-index:1;pointer-events:none}.lines "
    "u{position:absolute;top:0;bottom:0;"
    "border-left:2px dotted #d9304f}\n"
    "ol{margin:.3em 0;padding-left:2em}li::marker{color:#d9304f;"
    "font-weight:700}table{border-collapse:collapse;font-size:13px;"
    "font-variant-numeric:tabular-nums}"
    "td,th{text-align:left;padding:2px 12px 2px 0;vertical-align:top;"
    "border-bottom:1px solid #e6ebf0}td:first-child{text-align:right}\n"
    "tr.lost{color:#b00020;font-weight:600}summary{cursor:pointer;"
    "margin-top:1em}.wide{overflow-x:auto}\n" HTML_DARK;

struct page {
	FILE *to;
	const struct timeline *s;
	double span;	 /* duration of the longest timeline in ms */
	double width_px; /* minimum width of the lanes */
};

static double
percent_of(const struct page *g, int64_t at)
{
	return 100 * (double)(at - g->s->begin) / g->span;
}

/*
 * Begin a bar from time `at` to time `until`.  The caller adds the title and
 * text.
 */
static void
begin_bar(
    const struct page *g, const char *class, int64_t at, int64_t until, int row)
{
	(void)fprintf(g->to,
	    "<span class=\"%s\" style=\"left:%.3f%%;width:%.3f%%", class,
	    percent_of(g, at), 100 * (double)(until - at) / g->span);
	if (row > 0)
		(void)fprintf(g->to, ";top:%dpx", row * ROW_PX);
	(void)fputs("\" title=\"", g->to);
}

static void
put_title(const struct page *g, const struct timeline_moment *m)
{
	char text[256];

	timeline_describe(m, text, sizeof(text));
	(void)fprintf(g->to, "%.3f s: ", (double)(m->at - g->s->begin) / 1e3);
	if (m->server != 0 && m->what != TIMELINE_LOST &&
	    m->what != TIMELINE_FAULT)
		(void)fprintf(g->to, "server %u ", m->server);
	html_cstr(g->to, text);
	(void)fputs("\">", g->to);
}

static void
open_lane(const struct page *g, const char *name, const char *class)
{
	(void)fprintf(
	    g->to, "<div class=\"lane %s\"><b>%s</b><div>", class, name);
}

static void
close_lane(const struct page *g)
{
	(void)fputs("</div></div>\n", g->to);
}

/* ---- lanes --------------------------------------------------------------- */

/*
 * Draw a numbered marker wherever a leader was lost.  Use the lowest row with
 * free space.  If `draw` is false, draw nothing.  Return the number of rows
 * that are needed.
 */
static int
draw_pins(const struct page *g, int rows, bool draw)
{
	double last[PIN_ROWS], x;
	unsigned number = 0;
	int most = 0;

	for (int i = 0; i < PIN_ROWS; i++)
		last[i] = -INFINITY;
	for (size_t i = 0; i < g->s->count; i++) {
		const struct timeline_moment *m = &g->s->moment[i];
		int row = 0;

		if (m->what != TIMELINE_LOST)
			continue;
		x = percent_of(g, m->at);
		while (row + 1 < PIN_ROWS &&
		       (x - last[row]) / 100 * g->width_px < PIN_PX)
			row++;
		last[row] = x;
		most = row >= most ? row + 1 : most;
		if (!draw)
			continue;
		(void)fprintf(g->to,
		    "<span class=\"pin\" style=\"left:%.3f%%;top:%dpx\" "
		    "title=\"",
		    x, (rows - 1 - row) * PIN_PX);
		put_title(g, m);
		(void)fprintf(g->to, "%u</span>", ++number);
	}
	return most;
}

static void
put_pins(const struct page *g)
{
	int rows = draw_pins(g, 0, false);

	if (rows == 0)
		return;
	(void)fprintf(g->to,
	    "<div class=\"lane pins\"><b>leader lost</b><div "
	    "style=\"height:%dpx\">",
	    rows * PIN_PX);
	(void)draw_pins(g, rows, true);
	close_lane(g);
}

static void
put_lines(const struct page *g)
{
	(void)fputs("<div class=\"lines\">", g->to);
	for (size_t i = 0; i < g->s->count; i++)
		if (g->s->moment[i].what == TIMELINE_LOST)
			(void)fprintf(g->to, "<u style=\"left:%.3f%%\"></u>",
			    percent_of(g, g->s->moment[i].at));
	(void)fputs("</div>\n", g->to);
}

/* Return the time when the leader elected at s->moment[i] was lost. */
static int64_t
leader_end(const struct timeline *s, size_t i)
{
	for (size_t k = 0; k < s->count; k++)
		if (s->moment[k].what == TIMELINE_LOST &&
		    s->moment[k].server == s->moment[i].server &&
		    s->moment[k].term == s->moment[i].term)
			return s->moment[k].at;
	return s->end;
}

/* Draw a bar for each leader, with as much text as fits. */
static void
put_leaders(const struct page *g)
{
	const struct timeline *s = g->s;
	bool is_first = true;

	open_lane(g, "leader", "");
	for (size_t i = 0; i < s->count; i++) {
		const struct timeline_moment *m = &s->moment[i];
		double px;
		int64_t end;

		if (m->what != TIMELINE_LEADER)
			continue;
		if (is_first) {
			begin_bar(g, "early", s->begin, m->at, 0);
			(void)fputs("no leader yet\"></span>", g->to);
			is_first = false;
		}
		end = leader_end(s, i);
		px = (double)(end - m->at) / g->span * g->width_px;
		begin_bar(g, "leader", m->at, end, 0);
		put_title(g, m);
		if (px > 11 * LETTER_PX)
			(void)fprintf(g->to, "server %u", m->server);
		else if (px > 2 * LETTER_PX)
			(void)fprintf(g->to, "%u", m->server);
		(void)fputs("</span>", g->to);
	}
	/* draw losses last, so that longer bars do not hide them */
	for (size_t i = 0; i < s->count; i++) {
		if (s->moment[i].what != TIMELINE_LOST)
			continue;
		begin_bar(g, "none", s->moment[i].at,
		    timeline_until(s, &s->moment[i]), 0);
		put_title(g, &s->moment[i]);
		(void)fputs("</span>", g->to);
	}
	close_lane(g);
}

static const char *
class_of(const struct timeline_moment *m)
{
	switch (m->what) {
	case TIMELINE_UP:
		return "unsure";
	case TIMELINE_FOLLOWER:
		return m->peer == 0 ? "unsure" : "follower";
	case TIMELINE_PRECANDIDATE:
	case TIMELINE_CANDIDATE:
		return "candidate";
	case TIMELINE_LEADER:
		return "leader";
	case TIMELINE_DOWN:
		return "down";
	case TIMELINE_REPLACED:
	case TIMELINE_SNAPSHOT:
		return "mark";
	case TIMELINE_FAULT:
		return strstr(m->text, " pause ") != NULL ? "paused" : NULL;
	default:
		return NULL;
	}
}

static void
put_server(const struct page *g, unsigned id)
{
	char name[32];

	(void)snprintf(name, sizeof(name), "server %u", id);
	open_lane(g, name, "");
	/* draw the states of the server first, and then other events over
	 * them */
	for (int over = 0; over < 2; over++)
		for (size_t i = 0; i < g->s->count; i++) {
			const struct timeline_moment *m = &g->s->moment[i];
			const char *class = class_of(m);

			if (m->server != id || class == NULL ||
			    (m->what > TIMELINE_DOWN) != (over == 1))
				continue;
			begin_bar(g, class, m->at, timeline_until(g->s, m), 0);
			put_title(g, m);
			(void)fputs("</span>", g->to);
		}
	close_lane(g);
}

/*
 * Draw each fault in the first row with free space for its bar and name.  If
 * `draw` is false, draw nothing.  Return the number of rows that are needed.
 */
static int
fault_bars(const struct page *g, bool draw)
{
	double width = fmax(g->width_px, NAMES_PX), full[FAULT_ROWS] = {0};
	int rows = 0;

	for (size_t i = 0; i < g->s->count; i++) {
		const struct timeline_moment *m = &g->s->moment[i];
		const char *name = m->text;
		double x, end, letters;
		bool is_before;
		int row = 0;

		if (m->what != TIMELINE_FAULT)
			continue;
		if (strncmp(name, "fault: ", 7) == 0)
			name += 7;
		letters = LETTER_PX * (double)(strlen(name) + 1);
		x = percent_of(g, m->at) / 100 * width;
		end = percent_of(g, timeline_until(g->s, m)) / 100 * width;
		/* put the name to the right of the bar, or to the left if the
		 * bar is too close to the right edge */
		is_before = end + letters > width && x > letters;
		while (row + 1 < FAULT_ROWS &&
		       full[row] > (is_before ? x - letters : x))
			row++;
		full[row] = is_before ? end : end + letters;
		rows = row >= rows ? row + 1 : rows;
		if (!draw)
			continue;
		begin_bar(g, "fault", m->at, timeline_until(g->s, m), row);
		put_title(g, m);
		(void)fprintf(
		    g->to, "<em%s>", is_before ? " class=\"before\"" : "");
		html_cstr(g->to, name);
		(void)fputs("</em></span>", g->to);
	}
	return rows;
}

static void
put_faults(const struct page *g)
{
	int rows = fault_bars(g, false);

	if (rows == 0)
		return;
	(void)fprintf(g->to,
	    "<div class=\"lane\"><b>faults</b><div style=\"height:%dpx\">",
	    rows * ROW_PX);
	(void)fault_bars(g, true);
	close_lane(g);
}

static void
put_outages(const struct page *g)
{
	bool any = false;

	for (size_t i = 0; i < g->s->count; i++) {
		const struct timeline_moment *m = &g->s->moment[i];

		if (m->what != TIMELINE_OUTAGE)
			continue;
		if (!any)
			open_lane(g, "clients", "");
		any = true;
		begin_bar(g, "outage", m->at, timeline_until(g->s, m), 0);
		put_title(g, m);
		(void)fputs("</span>", g->to);
	}
	if (any)
		close_lane(g);
}

/* Draw a bar for each configuration, up to the start of the next one. */
static void
put_voters(const struct page *g)
{
	const struct timeline *s = g->s;

	open_lane(g, "voters", "");
	for (size_t i = 0; i < s->count; i++) {
		size_t next = i + 1;

		if (s->moment[i].what != TIMELINE_CONFIG)
			continue;
		while (
		    next < s->count && s->moment[next].what != TIMELINE_CONFIG)
			next++;
		begin_bar(g, "voters", s->moment[i].at,
		    next < s->count ? s->moment[next].at : s->end, 0);
		put_title(g, &s->moment[i]);
		html_cstr(g->to, strncmp(s->moment[i].text, "voters: ", 8) == 0
				     ? s->moment[i].text + 8
				     : s->moment[i].text);
		(void)fputs("</span>", g->to);
	}
	close_lane(g);
}

static void
put_axis(const struct page *g)
{
	static const double steps[] = {0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 30, 60,
	    120, 300, 600, 1200, 1800, 3600, 7200, 14400, 43200};
	double seconds = g->span / 1e3, step;
	size_t i = 0;

	while (i + 1 < sizeof(steps) / sizeof(steps[0]) &&
	       seconds / steps[i] > TICKS)
		i++;
	step = steps[i];
	open_lane(g, "seconds", "axis");
	for (i = 0; (double)i * step < seconds * 0.97 && i < 1000; i++)
		(void)fprintf(g->to,
		    "<span class=\"tick\" style=\"left:%.3f%%\">%g</span>",
		    100 * (double)i * step / seconds, (double)i * step);
	close_lane(g);
}

/* ---- the page ------------------------------------------------------------ */

static void
put_losses(const struct page *g)
{
	bool any = false;

	for (size_t i = 0; i < g->s->count; i++) {
		const struct timeline_moment *m = &g->s->moment[i];

		if (m->what != TIMELINE_LOST)
			continue;
		if (!any)
			(void)fputs(
			    "<h3>Losses of the leader</h3>\n<ol>\n", g->to);
		any = true;
		(void)fprintf(g->to,
		    "<li>At %.3f s: ", (double)(m->at - g->s->begin) / 1e3);
		/* omit "LEADER LOST: ", because the heading of the list says
		 * the same */
		html_cstr(g->to, strncmp(m->text, "LEADER LOST: ", 13) == 0
				     ? m->text + 13
				     : m->text);
		(void)fputs(".</li>\n", g->to);
	}
	if (any)
		(void)fputs("</ol>\n", g->to);
}

static void
put_table(const struct page *g)
{
	char text[256];

	(void)fprintf(g->to,
	    "<details><summary>All %zu events</summary>"
	    "<div class=\"wide\"><table>\n<tr><th>seconds</th><th>server</th>"
	    "<th>what</th></tr>\n",
	    g->s->count);
	for (size_t i = 0; i < g->s->count; i++) {
		const struct timeline_moment *m = &g->s->moment[i];

		(void)fprintf(g->to, "<tr%s><td>%.3f</td><td>",
		    m->what == TIMELINE_LOST ? " class=\"lost\"" : "",
		    (double)(m->at - g->s->begin) / 1e3);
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
put_run(const struct page *g)
{
	char text[256];

	(void)fputs("<section class=\"run\"><h2>", g->to);
	html_cstr(g->to, g->s->name);
	describe_losses(g->s, text, sizeof(text));
	(void)fprintf(g->to,
	    "</h2>\n<p>%s</p>\n<div class=\"chart\"><div class=\"lanes\" "
	    "style=\"min-width:%.0fpx\">\n",
	    text, g->width_px + 78);
	put_lines(g);
	put_pins(g);
	put_leaders(g);
	for (unsigned id = 1; id <= g->s->servers; id++)
		put_server(g, id);
	put_outages(g);
	put_faults(g);
	put_voters(g);
	put_axis(g);
	(void)fputs("</div></div>\n", g->to);
	put_losses(g);
	put_table(g);
	(void)fputs("</section>\n", g->to);
}

static const struct {
	const char *class, *text;
} legend[] = {
    {"none", "leader lost, no new leader yet"},
    {"leader", "leader"},
    {"follower", "follower"},
    {"unsure", "leader unknown"},
    {"candidate", "candidate for leadership"},
    {"down", "not running"},
    {"paused", "paused"},
    {"fault", "injected fault"},
    {"outage", "no successful write by clients"},
};

int
print_page(FILE *to, const struct timeline *s, unsigned count)
{
	struct page g = {.to = to, .span = 1};

	for (unsigned i = 0; i < count; i++)
		g.span = fmax(g.span, (double)(s[i].end - s[i].begin));
	g.width_px =
	    fmin(fmax(g.span / 1e3 * SECOND_PX, LANES_MIN_PX), LANES_MAX_PX);
	(void)fprintf(to,
	    "<!DOCTYPE html>\n<html lang=\"en\"><head><meta "
	    "charset=\"utf-8\">\n<meta name=\"viewport\" "
	    "content=\"width=device-width\">\n<title>raftlab timeline</title>"
	    "\n<style>\n%s</style></head><body>\n"
	    "<h1>Leaders, faults and outages of the cluster</h1>\n"
	    "<p>The servers keep copies of the same data. All writes go "
	    "through the leader. If the leader is lost, the other servers "
	    "elect a new one. Until then, no write succeeds. Each red number "
	    "marks the loss of a leader.</p>\n"
	    "<ul class=\"key\">\n",
	    style);
	for (size_t i = 0; i < sizeof(legend) / sizeof(legend[0]); i++)
		(void)fprintf(to, "<li><i class=\"%s\"></i>%s</li>\n",
		    legend[i].class, legend[i].text);
	(void)fputs("</ul>\n<div class=\"runs\">\n", to);
	for (unsigned i = 0; i < count; i++) {
		g.s = &s[i];
		put_run(&g);
	}
	(void)fputs("</div>\n</body></html>\n", to);
	return ferror(to) ? -EIO : 0;
}
