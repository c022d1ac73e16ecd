/*
 * draw.h - the common parts of all drawings on a page: the SVG element, axes,
 * scales that end at round numbers, and readable numbers.
 */
#ifndef LOADGEN_DRAW_H
#define LOADGEN_DRAW_H

#include <jansson.h>
#include <stdio.h>

/*
 * The size of a drawing in SVG units.  Browsers scale the drawing to the page.
 */
#define DRAW_WIDTH 540
#define DRAW_HEIGHT 220
#define DRAW_LEFT 68
#define DRAW_RIGHT 24
#define DRAW_TOP 26
#define DRAW_BOTTOM 34
#define DRAW_PLOT_W (DRAW_WIDTH - DRAW_LEFT - DRAW_RIGHT)
#define DRAW_PLOT_H (DRAW_HEIGHT - DRAW_TOP - DRAW_BOTTOM)

/*
 * Read a number from an object that a user has provided.  Return 0 if the
 * number is missing, negative, infinite or at least 1e15.
 */
double draw_value(const json_t *object, const char *key);
/* Round a value up to a number that is suitable as the end of a scale. */
double draw_round_up(double);

/* Return the position of a value on an axis from 0 to max. */
double draw_x(double v, double max);
double draw_y(double v, double max);

/*
 * A logarithmic scale of milliseconds, in powers of ten.  Initialize the scale
 * with DRAW_LOG_EMPTY, call draw_log_widen() for each value, and then
 * draw_log_fit().
 */
struct draw_log {
	int low, high;
};
#define DRAW_LOG_EMPTY ((struct draw_log){100, -100})
void draw_log_widen(struct draw_log *, double ms);
void draw_log_fit(struct draw_log *);
/* Return the position of a latency on the scale, from 0 to 1. */
double draw_log_part(const struct draw_log *, double ms);
double draw_log_y(const struct draw_log *, double ms);
void draw_log_axis_y(FILE *, const struct draw_log *);

void draw_begin(FILE *, const char *what);
void draw_end(FILE *);
void draw_axis_x(FILE *, double max, const char *unit);
void draw_axis_y(FILE *, double max);
/*
 * Draw a mark on the x axis, and open a <text> element for its label.  The
 * caller must write the label and close the element.
 */
void draw_mark_x(FILE *, double x);
/* Write 10^decade milliseconds as a label, and close the <text> element. */
void draw_decade(FILE *, int decade);

#endif
