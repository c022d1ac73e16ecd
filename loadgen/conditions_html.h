/*
 * conditions_html.h - show the conditions of a result on an HTML page: command
 * line, time and settings.
 */
#ifndef LOADGEN_CONDITIONS_HTML_H
#define LOADGEN_CONDITIONS_HTML_H

#include <jansson.h>
#include <stdio.h>

void conditions_write_html(FILE *, const json_t *result);

#endif
