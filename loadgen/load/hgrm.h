/*
 * hgrm.h - write a histogram in the percentile format of HdrHistogram.
 *
 * Such text files have the extension .hgrm.  The plotter of HdrHistogram and
 * other tools read them.
 */
#ifndef LOADGEN_LOAD_HGRM_H
#define LOADGEN_LOAD_HGRM_H

#include <stdio.h>

#include "loadgen/load/hist.h"

/*
 * Number of output lines in each percentile range: 0-50, 50-75, 75-87.5, etc.
 */
#define HGRM_TICKS 5

/* Write the histogram with values in milliseconds. */
void hgrm_write(FILE *, const struct hist *);

#endif
