/*
 * curve.c - draw the latency as a function of the throughput.
 */
#include "loadgen/curve.h"

#include <math.h>
#include <string.h>

#include "loadgen/draw.h"

#define COLUMNS 64
#define MAX_OPS_COLUMNS 21 /* puts the title of the axis into the middle */
#define LINES 16
#define MARK_P50 'o'
#define MARK_P99 '#'

bool
curve_add(struct curve *c, const json_t *result, bool *first)
{
	const json_t *sweep = json_object_get(result, "sweep");
	const json_t *latency = json_object_get(result, "latency_ms");
	const char *over = json_string_value(json_object_get(sweep, "over"));

	if (over == NULL)
		return false;
	*first = draw_value(sweep, "step") <= 1;
	if (*first)
		c->count = 0;
	if (c->count == CURVE_POINTS_MAX)
		return false;
	(void)snprintf(c->over, sizeof(c->over), "%s",
	    strcmp(over, "rate") == 0 ? "rate" : "clients");
	c->point[c->count++] =
	    (struct curve_point){.at = draw_value(sweep, "at"),
		.ops_per_s = draw_value(result, "ops_per_s"),
		.p50 = draw_value(latency, "p50"),
		.p99 = draw_value(latency, "p99")};
	return true;
}

static double
curve_p50(const struct curve_point *p)
{
	return p->p50;
}

static double
curve_p99(const struct curve_point *p)
{
	return p->p99;
}

static double
find_curve_scale(const struct curve *c, struct draw_log *ms)
{
	double max_ops = 0;

	*ms = DRAW_LOG_EMPTY;
	for (unsigned i = 0; i < c->count; i++) {
		draw_log_widen(ms, c->point[i].p50);
		draw_log_widen(ms, c->point[i].p99);
		max_ops = fmax(max_ops, c->point[i].ops_per_s);
	}
	draw_log_fit(ms);
	return draw_round_up(max_ops);
}

/* ---- text ---------------------------------------------------------------- */

struct grid {
	char cell[LINES][COLUMNS + 1];
	struct draw_log ms;
	double max_ops;
};

static void
get_position(const struct grid *g, const struct curve_point *p, double ms,
    double *x, double *y)
{
	*x = p->ops_per_s / g->max_ops * (COLUMNS - 1);
	*y = (1 - draw_log_part(&g->ms, ms)) * (LINES - 1);
}

static void
set_cell(struct grid *g, double x, double y, char mark)
{
	char *cell = &g->cell[(int)lround(y)][(int)lround(x)];

	if (mark != '.' || *cell == ' ')
		*cell = mark;
}

static void
put_series(struct grid *g, const struct curve *c,
    double (*of)(const struct curve_point *), char mark)
{
	double x, y, last_x = 0, last_y = 0;
	bool has_last = false;

	for (unsigned i = 0; i < c->count; i++) {
		/* no operation succeeded in this step */
		if (!(of(&c->point[i]) > 0))
			continue;
		get_position(g, &c->point[i], of(&c->point[i]), &x, &y);
		for (int k = 1; has_last && k < COLUMNS; k++)
			set_cell(g, last_x + (x - last_x) * k / COLUMNS,
			    last_y + (y - last_y) * k / COLUMNS, '.');
		last_x = x;
		last_y = y;
		has_last = true;
	}
	for (unsigned i = 0; i < c->count; i++)
		if (of(&c->point[i]) > 0) {
			get_position(g, &c->point[i], of(&c->point[i]), &x, &y);
			set_cell(g, x, y, mark);
		}
}

void
curve_text(const struct curve *c, FILE *to)
{
	struct grid g;
	int decades;

	g.max_ops = find_curve_scale(c, &g.ms);
	memset(g.cell, ' ', sizeof(g.cell));
	put_series(&g, c, curve_p50, MARK_P50);
	put_series(&g, c, curve_p99, MARK_P99);
	decades = g.ms.high - g.ms.low;
	fprintf(to, "%9s  %c p50  %c p99\n", "ms", MARK_P50, MARK_P99);
	for (int i = 0; i < LINES; i++) {
		int end = COLUMNS;
		/* rounded distance from the top, in powers of ten */
		long down = lround((double)i * decades / (LINES - 1));

		while (end > 0 && g.cell[i][end - 1] == ' ')
			end--;
		if (lround((double)down * (LINES - 1) / decades) == i)
			fprintf(to, "%9g |", pow(10, g.ms.high - (int)down));
		else
			fprintf(to, "%9s |", "");
		fprintf(to, "%.*s\n", end, g.cell[i]);
	}
	fprintf(to, "%9s +", "");
	for (int i = 0; i < COLUMNS; i++)
		fputc('-', to);
	fprintf(to, "\n%9s  0%*s%*.0f\n", "", COLUMNS - 1 - MAX_OPS_COLUMNS,
	    "operations per second", MAX_OPS_COLUMNS, g.max_ops);
}

/* ---- a page -------------------------------------------------------------- */

static void
draw_series(const struct curve *c, double max_ops, const struct draw_log *ms,
    const char *class, double (*of)(const struct curve_point *), FILE *out)
{
	bool has_last = false;

	fprintf(out, "<path class=\"%s\" d=\"", class);
	for (unsigned i = 0; i < c->count; i++) {
		if (!(of(&c->point[i]) > 0))
			continue;
		fprintf(out, "%s%.1f %.1f", has_last ? "L" : "M",
		    draw_x(c->point[i].ops_per_s, max_ops),
		    draw_log_y(ms, of(&c->point[i])));
		has_last = true;
	}
	fputs("\"/>\n", out);
	for (unsigned i = 0; i < c->count; i++)
		if (of(&c->point[i]) > 0)
			fprintf(out,
			    "<path class=\"%s dot\" d=\"M%.1f %.1fh0\"><title>"
			    "%s %g: %.0f operations per second, %s %.3f ms"
			    "</title></path>\n",
			    class, draw_x(c->point[i].ops_per_s, max_ops),
			    draw_log_y(ms, of(&c->point[i])), c->over,
			    c->point[i].at, c->point[i].ops_per_s, class,
			    of(&c->point[i]));
}

void
curve_draw(const struct curve *c, FILE *out)
{
	struct draw_log ms;
	double max_ops = find_curve_scale(c, &ms);

	draw_begin(out, "Latency by throughput");
	draw_log_axis_y(out, &ms);
	draw_axis_x(out, max_ops, "/s");
	draw_series(c, max_ops, &ms, "p50", curve_p50, out);
	draw_series(c, max_ops, &ms, "p99", curve_p99, out);
	fprintf(out,
	    "<text class=\"p50\" x=\"%d\" y=\"14\">p50</text>\n"
	    "<text class=\"p99\" x=\"%d\" y=\"14\">p99</text>\n",
	    DRAW_LEFT, DRAW_LEFT + 47);
	draw_end(out);
}
