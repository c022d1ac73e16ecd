/*
 * report_text.h - compare results in tables for a terminal of 80 columns.
 */
#ifndef LOADGEN_REPORT_TEXT_H
#define LOADGEN_REPORT_TEXT_H

#include "loadgen/report.h"

/* Print one table for each later run, which compares it with the first. */
void report_print_text(const struct report *);

#endif
