/*
 * draw.c - axes, scales and numbers of drawings.
 */
#include "loadgen/draw.h"

#include <math.h>

#define TICKS 5
#define DECADE_MIN (-3) /* 10^-3 ms is 1 us */
#define DECADE_MAX 7

/* ---- numbers ------------------------------------------------------------ */

double
draw_value(const json_t *o, const char *key)
{
	double v = json_number_value(json_object_get(o, key));

	return isfinite(v) && v >= 0 && v < 1e15 ? v : 0;
}

/*
 * Return the tick spacing for an axis from 0 to v.  The spacing is 1, 2 or 5
 * times a power of ten, and gives at most TICKS intervals.
 */
static double
tick_of(double v)
{
	double raw = v / TICKS, base, f;

	if (!(raw > 0))
		return 1;
	base = pow(10, floor(log10(raw)));
	f = raw / base;
	return base * (f <= 1 ? 1 : f <= 2 ? 2 : f <= 5 ? 5 : 10);
}

double
draw_round_up(double v)
{
	double t = tick_of(v);

	return v > 0 ? ceil(v / t) * t : 1;
}

static void
draw_number(FILE *out, double v)
{
	if (v >= 1e6)
		fprintf(out, "%.3gM", v / 1e6);
	else if (v >= 1e4)
		fprintf(out, "%.3gk", v / 1e3);
	else if (v >= 1000)
		fprintf(out, "%.0f", v);
	else
		fprintf(out, "%.3g", v);
}

double
draw_x(double v, double max)
{
	double f = max > 0 ? v / max : 0;

	return DRAW_LEFT + DRAW_PLOT_W * (f < 0 ? 0 : f > 1 ? 1 : f);
}

double
draw_y(double v, double max)
{
	double f = max > 0 ? v / max : 0;

	return DRAW_TOP + DRAW_PLOT_H * (1 - (f < 0 ? 0 : f > 1 ? 1 : f));
}

void
draw_log_widen(struct draw_log *l, double ms)
{
	if (ms <= 0)
		return;
	if (floor(log10(ms)) < l->low)
		l->low = (int)floor(log10(ms));
	if (ceil(log10(ms)) > l->high)
		l->high = (int)ceil(log10(ms));
}

void
draw_log_fit(struct draw_log *l)
{
	l->low = l->low < DECADE_MIN ? DECADE_MIN : l->low;
	l->high = l->high > DECADE_MAX ? DECADE_MAX : l->high;
	if (l->low >= l->high)
		*l = (struct draw_log){-1, 1};
}

double
draw_log_part(const struct draw_log *l, double ms)
{
	double f = (log10(ms) - l->low) / (l->high - l->low);

	return f < 0 ? 0 : f > 1 ? 1 : f;
}

double
draw_log_y(const struct draw_log *l, double ms)
{
	return DRAW_TOP + DRAW_PLOT_H * (1 - draw_log_part(l, ms));
}

/* ---- parts of all drawings ---------------------------------------------- */

void
draw_begin(FILE *out, const char *what)
{
	fprintf(out,
	    "<h3>%s</h3>\n<svg viewBox=\"0 0 %d %d\" role=\"img\" "
	    "aria-label=\"%s\">\n",
	    what, DRAW_WIDTH, DRAW_HEIGHT, what);
}

void
draw_end(FILE *out)
{
	fprintf(out,
	    "<path class=\"axis\" fill=\"none\" "
	    "d=\"M%d %dV%dH%d\"/>\n</svg>\n",
	    DRAW_LEFT, DRAW_TOP, DRAW_HEIGHT - DRAW_BOTTOM,
	    DRAW_WIDTH - DRAW_RIGHT);
}

static void
draw_rule_y(FILE *out, double y)
{
	fprintf(out,
	    "<path class=\"rule\" d=\"M%d %.1fH%d\"/><text x=\"%d\" "
	    "y=\"%.1f\" text-anchor=\"end\">",
	    DRAW_LEFT, y, DRAW_WIDTH - DRAW_RIGHT, DRAW_LEFT - 6, y + 4);
}

void
draw_mark_x(FILE *out, double x)
{
	fprintf(out,
	    "<path class=\"axis\" d=\"M%.1f %dv4\"/><text x=\"%.1f\" "
	    "y=\"%d\" text-anchor=\"middle\">",
	    x, DRAW_HEIGHT - DRAW_BOTTOM, x, DRAW_HEIGHT - DRAW_BOTTOM + 21);
}

void
draw_axis_y(FILE *out, double max)
{
	double tick = tick_of(max), v;
	int i;

	for (i = 0; i <= 2 * TICKS && (v = tick * i) <= max * 1.0001; i++) {
		draw_rule_y(out, draw_y(v, max));
		draw_number(out, v);
		fputs("</text>\n", out);
	}
}

void
draw_axis_x(FILE *out, double max, const char *unit)
{
	double tick = tick_of(max), v;
	int i;

	for (i = 0; i <= 2 * TICKS && (v = tick * i) <= max * 1.0001; i++) {
		draw_mark_x(out, draw_x(v, max));
		draw_number(out, v);
		fprintf(out, "%s</text>\n", i == 0 ? "" : unit);
	}
}

void
draw_decade(FILE *out, int decade)
{
	double ms = pow(10, decade);

	if (ms < 0.999)
		fprintf(out, "%.0f \302\265s</text>\n", ms * 1000);
	else if (ms < 999)
		fprintf(out, "%.0f ms</text>\n", ms);
	else
		fprintf(out, "%.0f s</text>\n", ms / 1000);
}

void
draw_log_axis_y(FILE *out, const struct draw_log *l)
{
	for (int d = l->low; d <= l->high; d++) {
		draw_rule_y(out, draw_log_y(l, pow(10, d)));
		draw_decade(out, d);
	}
}
