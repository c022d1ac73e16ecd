/*
 * curve.h - draw the latency as a function of the throughput, with a point for
 * each step of `loadgen sweep`.
 */
#ifndef LOADGEN_CURVE_H
#define LOADGEN_CURVE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

#define CURVE_POINTS_MAX 32

struct curve_point {
	double at; /* number of clients, or requested operations per second */
	double ops_per_s, p50, p99;
};

struct curve {
	char over[16]; /* the quantity that increases: "clients" or "rate" */
	unsigned count;
	struct curve_point point[CURVE_POINTS_MAX];
};

/*
 * Add the result of a step.  Set *first to true if this is the first step of a
 * sweep, which begins a new curve.  Return false if the result does not belong
 * to a sweep, or if the curve already has CURVE_POINTS_MAX points.
 */
bool curve_add(struct curve *, const json_t *result, bool *first);
void curve_text(const struct curve *, FILE *);
void curve_draw(const struct curve *, FILE *); /* as SVG */

#endif
