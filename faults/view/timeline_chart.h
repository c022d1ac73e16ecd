/*
 * timeline_chart.h - draw the lanes of a timeline as HTML.
 *
 * Time runs from left to right, with one lane per server.  Positions are
 * percentages of the width, so that the chart fits every window.  If the window
 * is narrower than width_px, the lanes scroll.
 */
#ifndef FAULTS_VIEW_TIMELINE_CHART_H
#define FAULTS_VIEW_TIMELINE_CHART_H

#include <stdbool.h>
#include <stdio.h>

#include "faults/view/timeline.h"

#define CHART_MIN_PX 240.0 /* width of lanes that fit on a phone */

struct chart {
	FILE *to;
	const struct timeline *s;
	unsigned run;	 /* number of the timeline on the page */
	double span;	 /* duration that the full width represents, in ms */
	double width_px; /* minimum width of the lanes */
	/* An overview has fewer labels, and links to the detailed chart. */
	bool is_overview;
	unsigned drawn; /* one bit for each line of the legend that is in use */
};

extern const char chart_style[];

void chart_put(struct chart *);
/* Explain the colors that chart_put() has used. */
void chart_put_legend(const struct chart *);
/* Write the attribute of a link to the place of an event in the chart. */
void chart_put_href(const struct chart *, const struct timeline_moment *);

#endif
