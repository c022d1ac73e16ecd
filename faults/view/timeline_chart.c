/*
 * timeline_chart.c - draw the lanes of a timeline as HTML.
 */
#include "faults/view/timeline_chart.h"

#include <inttypes.h>
#include <math.h>
#include <string.h>

#include "loadgen/judge/explain/html.h"

#define LABELS_PX 78  /* width of the names of the lanes */
#define NARROW_PX 460 /* a chart with shorter lanes rarely scrolls */
#define LETTER_PX 7
#define FAULT_ROWS 8
#define ROW_PX 23
#define PIN_PX 22
#define PIN_ROWS 4
#define OVERVIEW_PIN_ROWS 2
#define TICK_PX 40	/* minimum distance between ticks in a narrow chart */
#define WIDE_TICK_PX 90 /* the same in a chart that scrolls */
#define SLICES 60	/* number of links from the overview to the details */

const char chart_style[] =
    ".key{display:flex;flex-wrap:wrap;gap:.1em 1.2em;margin:.5em 0;padding:0;"
    "list-style:none;font-size:13px}.key i{display:inline-block;width:1.7em;"
    "height:1em;margin-right:.45em;vertical-align:-.1em;border-radius:2px}\n"
    ".chart{overflow-x:auto;margin-top:.5em}"
    ".lanes{position:relative;font-size:12px;line-height:22px;"
    "margin-right:11px}\n"
    ".lane{display:flex;padding:2px 0}.lane>b{flex:0 0 78px;font-weight:600;"
    "position:sticky;left:0;background:#fff;z-index:3}"
    ".lane>div{position:relative;flex:1;height:22px}\n"
    ".pins>b{color:#d9304f}.overview .pins>b,.narrow .pins>b{z-index:1}"
    ".details .lane>b{box-shadow:0 2px #fff,0 -2px #fff}"
    ".axis>div{border-top:1px solid #9aa7b4}"
    ".lane span,.pin{position:absolute;top:0;height:22px;overflow:hidden;"
    "white-space:nowrap;min-width:2px;border-radius:2px}\n"
    ".lane .tick{border-left:1px solid #9aa7b4;border-radius:0;"
    "padding-left:3px;color:#52606d;overflow:visible}\n"
    ".leader{background:#1f6fb2;color:#fff;text-align:center}"
    /* A bar shows "server 2, term 3", "2, term 3", "2" or nothing. */
    ".lane .leader{container-type:inline-size;overflow:clip}"
    ".leader em,.leader i{font-style:normal}"
    ".leader em{display:inline-block;position:sticky;left:82px;right:4px}"
    "@container(max-width:112px){.leader .long{display:none}}"
    "@container(max-width:68px){.leader .term{display:none}}"
    "@container(max-width:11px){.leader i{display:none}}\n"
    ".follower{background:#a3c0da}.unsure{background:#e8cf6e}"
    ".candidate{background:#f09a1a}.deposed{background:#e8a9b5}"
    ".down{background:repeating-linear-gradient(45deg,#fff 0 4px,#8b97a3 4px "
    "6px)}.paused{background:repeating-linear-gradient(90deg,#fff 0 3px,"
    "#8b97a3 3px 5px)}\n"
    ".none{background:#d9304f}.lane .none{min-width:4px}"
    ".early{box-shadow:inset 0 0 0 1px #d9304f}"
    ".outage{background:#a8743a}"
    ".fault{background:#7a4fb0}.lane .fault{overflow:visible}"
    ".fault em{position:absolute;left:100%;padding:0 3px;"
    "font-style:normal;color:#5b3a88}.fault em.before{left:auto;right:100%}"
    ".fault em.inside{left:0;color:#fff}\n"
    ".mark{background:#1d2733}.key .mark{width:3px}"
    ".lane .voters{border-left:2px solid #1b8a5a;border-radius:0;"
    "padding-left:4px;color:#14694a;overflow:clip}"
    ".voters i{position:sticky;left:82px;font-style:normal}\n"
    ".pin{width:22px;margin-left:-11px;border-radius:11px;"
    "background:#d9304f;color:#fff;text-align:center;font-weight:700;"
    "text-decoration:none;z-index:2}\n"
    ".lines{position:absolute;left:78px;right:0;top:11px;bottom:26px;"
    "z-index:1;pointer-events:none}.lines>*{position:absolute;top:0;bottom:0}"
    ".lines u{border-left:2px dotted #d9304f}"
    ".lines a{pointer-events:auto}.lines a:hover{background:#0002}\n"
    /* A link to an event scrolls to its place, and marks this place. */
    ".lines s{bottom:-26px;scroll-margin:45vh 30vw 2em 45vw}"
    ".lines s:target{border-left:3px solid #000;margin-left:-1px;"
    "box-shadow:0 0 0 3px #ffd400}\n";

static const struct {
	const char *class, *text;
} legend[] = {
    {"leader", "leader"},
    {"none", "no leader"},
    {"early", "before the first leader"},
    {"follower", "follower"},
    {"unsure", "knows no leader"},
    {"candidate", "candidate"},
    {"deposed", "lost the lead, but has not noticed"},
    {"down", "not running"},
    {"paused", "paused"},
    {"mark", "log entries replaced"},
    {"fault", "injected fault"},
    {"outage", "no successful write by clients"},
};
#define LEGEND_COUNT (sizeof(legend) / sizeof(legend[0]))

/* Return the position of a time.  Omitted times are at the left edge. */
static double
percent_of(const struct chart *g, int64_t at)
{
	return 100 * fmax((double)(at - g->s->since), 0) / g->span;
}

/*
 * Begin a bar from time `at` to time `until`.  The caller adds the title and
 * text.
 */
static void
begin_bar(
    struct chart *g, const char *class, int64_t at, int64_t until, int row)
{
	for (size_t i = 0; i < LEGEND_COUNT; i++)
		if (strcmp(class, legend[i].class) == 0)
			g->drawn |= 1u << i;
	(void)fprintf(g->to,
	    "<span class=\"%s\" style=\"left:%.3f%%;width:%.3f%%", class,
	    percent_of(g, at), percent_of(g, until) - percent_of(g, at));
	if (row > 0)
		(void)fprintf(g->to, ";top:%dpx", row * ROW_PX);
	(void)fputs("\" title=\"", g->to);
}

static void
put_title(const struct chart *g, const struct timeline_moment *m)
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

void
chart_put_href(const struct chart *g, const struct timeline_moment *m)
{
	(void)fprintf(g->to, " href=\"#e%u-%td\"", g->run, m - g->s->moment);
}

static void
open_lane(const struct chart *g, const char *name, const char *class)
{
	(void)fprintf(
	    g->to, "<div class=\"lane %s\"><b>%s</b><div>", class, name);
}

static void
close_lane(const struct chart *g)
{
	(void)fputs("</div></div>\n", g->to);
}

/* ---- lanes --------------------------------------------------------------- */

/* Write 1 as A, 26 as Z, and 27 as AA.  Digits would look like server IDs. */
static void
put_letters(FILE *to, unsigned number)
{
	if (number > 26)
		put_letters(to, (number - 1) / 26);
	(void)fputc('A' + (int)((number - 1) % 26), to);
}

/*
 * Draw a lettered marker wherever a leader was lost.  Use the lowest row with
 * free space.  The overview skips markers that do not fit.  If `draw` is false,
 * draw nothing.  Return the number of rows that are needed.
 */
static int
draw_pins(const struct chart *g, int rows, bool draw)
{
	int most = 0, rows_max = g->is_overview ? OVERVIEW_PIN_ROWS : PIN_ROWS;
	double last[PIN_ROWS], x;
	unsigned number = 0;

	for (int i = 0; i < PIN_ROWS; i++)
		last[i] = -INFINITY;
	for (size_t i = 0; i < g->s->count; i++) {
		const struct timeline_moment *m = &g->s->moment[i];
		int row = 0;

		if (m->what != TIMELINE_LOST)
			continue;
		number++;
		x = percent_of(g, m->at);
		while (row < rows_max &&
		       (x - last[row]) / 100 * g->width_px < PIN_PX)
			row++;
		if (row == rows_max && g->is_overview)
			continue;
		row -= row == rows_max;
		last[row] = x;
		most = row >= most ? row + 1 : most;
		if (!draw)
			continue;
		(void)fputs("<a class=\"pin\"", g->to);
		chart_put_href(g, m);
		(void)fprintf(g->to, " style=\"left:%.3f%%;top:%dpx\" title=\"",
		    x, (rows - 1 - row) * PIN_PX);
		put_title(g, m);
		put_letters(g->to, number);
		(void)fputs("</a>", g->to);
	}
	return most;
}

static void
put_pins(const struct chart *g)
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

/*
 * Divide the chart into slices.  Each slice of the overview is a link to the
 * same slice of the details.
 */
static void
put_slices(const struct chart *g)
{
	double width = 100.0 / SLICES;

	for (int i = 0; i < SLICES; i++)
		if (g->is_overview)
			(void)fprintf(g->to,
			    "<a href=\"#s%u-%d\" tabindex=\"-1\" "
			    "style=\"left:%.3f%%;width:%.3f%%\"></a>",
			    g->run, i, i * width, width);
		else
			(void)fprintf(g->to,
			    "<s id=\"s%u-%d\" style=\"left:%.3f%%\"></s>",
			    g->run, i, (i + 0.5) * width);
}

/* Draw a line at each loss of a leader, and the targets of all links. */
static void
put_lines(const struct chart *g)
{
	(void)fputs("<div class=\"lines\">", g->to);
	for (size_t i = 0; i < g->s->count && !g->is_overview; i++) {
		double x = percent_of(g, g->s->moment[i].at);

		if (g->s->moment[i].what == TIMELINE_LOST)
			(void)fprintf(
			    g->to, "<u style=\"left:%.3f%%\"></u>", x);
		(void)fprintf(g->to,
		    "<s id=\"e%u-%zu\" style=\"left:%.3f%%\"></s>", g->run, i,
		    x);
	}
	if (g->is_overview || g->width_px > CHART_MIN_PX)
		put_slices(g);
	(void)fputs("</div>\n", g->to);
}

/* Draw the time in which the server that `m` names led the cluster. */
static void
put_leader(struct chart *g, const struct timeline_moment *m, bool with_server)
{
	int64_t end = timeline_leader_end(g->s, m);

	if (end < g->s->since)
		return;
	begin_bar(g, "leader", m->at, end < g->s->end ? end : g->s->end, 0);
	put_title(g, m);
	(void)fputs("<em>", g->to);
	if (with_server)
		(void)fprintf(g->to,
		    "<i class=\"long\">server </i><i>%u</i>"
		    "<i class=\"term\">, term %" PRIu64 "</i>",
		    m->server, m->term);
	else
		(void)fprintf(
		    g->to, "<i class=\"term\">term %" PRIu64 "</i>", m->term);
	(void)fputs("</em></span>", g->to);
}

/* Draw the time before the first leader. */
static void
put_early(struct chart *g)
{
	const struct timeline *s = g->s;
	int64_t until = s->end;

	for (size_t i = s->count; i-- > 0;)
		if (s->moment[i].what == TIMELINE_LEADER ||
		    s->moment[i].what == TIMELINE_LOST)
			until = s->moment[i].at;
	if (until <= s->since)
		return;
	begin_bar(g, "early", s->since, until, 0);
	(void)fputs("no leader yet\"></span>", g->to);
}

static void
put_leaders(struct chart *g)
{
	const struct timeline *s = g->s;

	open_lane(g, "leader", "");
	put_early(g);
	for (size_t i = 0; i < s->count; i++)
		if (s->moment[i].what == TIMELINE_LEADER)
			put_leader(g, &s->moment[i], true);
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
		return "deposed";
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

/*
 * Draw a state or an event of a server.  A leader that is cut off keeps its
 * role for a while.  That time has its own color, so that only one server at a
 * time looks like the leader.
 */
static void
put_state(struct chart *g, const struct timeline_moment *m, const char *class)
{
	int64_t at = m->at, until = timeline_until(g->s, m);

	if (m->what == TIMELINE_LEADER) {
		put_leader(g, m, false);
		if ((at = timeline_leader_end(g->s, m)) >= until)
			return;
	}
	begin_bar(g, class, at, until, 0);
	put_title(g, m);
	(void)fputs("</span>", g->to);
}

static void
put_server(struct chart *g, unsigned id)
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

			if (m->server == id && class != NULL &&
			    (m->what > TIMELINE_DOWN) == (over == 1))
				put_state(g, m, class);
		}
	close_lane(g);
}

/*
 * Draw each fault in the first row with free space for its bar and name.  If
 * `draw` is false, draw nothing.  Return the number of rows that are needed.
 * The overview has one row and no names.
 */
static int
fault_bars(struct chart *g, bool draw)
{
	double width = g->width_px, full[FAULT_ROWS] = {0};
	int rows = 0;

	for (size_t i = 0; i < g->s->count; i++) {
		const struct timeline_moment *m = &g->s->moment[i];
		const char *name = m->text;
		double x, end, letters;
		bool is_inside, is_before, has_room;
		int row = 0;

		if (m->what != TIMELINE_FAULT)
			continue;
		if (strncmp(name, "fault: ", 7) == 0)
			name += 7;
		letters = LETTER_PX * (double)(strlen(name) + 1);
		x = percent_of(g, m->at) / 100 * width;
		end = percent_of(g, timeline_until(g->s, m)) / 100 * width;
		/* Put the name into the bar if it fits.  Otherwise put it to
		 * the right, or to the left near the right edge. */
		is_inside = end - x >= letters;
		is_before = !is_inside && end + letters > width && x > letters;
		while (!g->is_overview && row + 1 < FAULT_ROWS &&
		       full[row] > (is_before ? x - letters : x))
			row++;
		has_room = full[row] <= (is_before ? x - letters : x);
		full[row] = fmax(full[row],
		    is_inside || is_before || !has_room ? end : end + letters);
		rows = row >= rows ? row + 1 : rows;
		if (!draw)
			continue;
		begin_bar(g, "fault", m->at, timeline_until(g->s, m), row);
		put_title(g, m);
		if (!g->is_overview && has_room) {
			(void)fprintf(g->to, "<em%s>",
			    is_inside	? " class=\"inside\""
			    : is_before ? " class=\"before\""
					: "");
			html_cstr(g->to, name);
			(void)fputs("</em>", g->to);
		}
		(void)fputs("</span>", g->to);
	}
	return rows;
}

static void
put_faults(struct chart *g)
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
put_outages(struct chart *g)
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
put_voters(struct chart *g)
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
		(void)fputs("<i>", g->to);
		html_cstr(g->to, strncmp(s->moment[i].text, "voters: ", 8) == 0
				     ? s->moment[i].text + 8
				     : s->moment[i].text);
		(void)fputs("</i></span>", g->to);
	}
	close_lane(g);
}

static void
put_axis(const struct chart *g)
{
	static const double steps[] = {0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 30, 60,
	    120, 300, 600, 1200, 1800, 3600, 7200, 14400, 43200};
	double seconds = g->span / 1e3, step;
	double first = (double)(g->s->since - g->s->begin) / 1e3;
	double ticks = fmax(CHART_MIN_PX / TICK_PX, g->width_px / WIDE_TICK_PX);
	size_t i = 0;

	while (i + 1 < sizeof(steps) / sizeof(steps[0]) &&
	       seconds / steps[i] > ticks)
		i++;
	step = fmax(steps[i], ceil(seconds / ticks / steps[i]) * steps[i]);
	open_lane(g, "seconds", "axis");
	for (i = 0; (double)i <= ticks; i++) {
		double at = (ceil(first / step) + (double)i) * step;
		double part = fmax(at - first, 0) / seconds;

		/* the number must fit before the right edge */
		if ((1 - part) * g->width_px > TICK_PX / 2)
			(void)fprintf(g->to,
			    "<span class=\"tick\" "
			    "style=\"left:%.3f%%\">%.10g</span>",
			    100 * part, at);
	}
	close_lane(g);
}

/* ---- the chart ----------------------------------------------------------- */

void
chart_put(struct chart *g)
{
	(void)fprintf(g->to,
	    "<div class=\"chart %s\"><div class=\"lanes\" "
	    "style=\"min-width:%.0fpx\">\n",
	    g->is_overview	      ? "overview"
	    : g->width_px < NARROW_PX ? "narrow"
				      : "details",
	    g->width_px + LABELS_PX);
	put_lines(g);
	put_pins(g);
	put_leaders(g);
	for (unsigned id = 1; id <= g->s->servers; id++)
		put_server(g, id);
	put_outages(g);
	put_faults(g);
	if (!g->is_overview)
		put_voters(g);
	put_axis(g);
	(void)fputs("</div></div>\n", g->to);
}

void
chart_put_legend(const struct chart *g)
{
	(void)fputs("<ul class=\"key\">\n", g->to);
	for (size_t i = 0; i < LEGEND_COUNT; i++)
		if ((g->drawn & 1u << i) != 0)
			(void)fprintf(g->to,
			    "<li><i class=\"%s\"></i>%s</li>\n",
			    legend[i].class, legend[i].text);
	(void)fputs("</ul>\n", g->to);
}
