/*
 * html.h - write user-supplied text into HTML pages.
 */
#ifndef LOADGEN_JUDGE_EXPLAIN_HTML_H
#define LOADGEN_JUDGE_EXPLAIN_HTML_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

/*
 * The last part of the style sheet of each page.  In dark mode, this part
 * inverts all colors.  The style sheet therefore defines each color only once.
 */
#define HTML_DARK                                                 \
	"@media(prefers-color-scheme:dark){html{background:#fff;" \
	"filter:invert(.89) hue-rotate(180deg)}}\n"

/*
 * Write up to len_max bytes, followed by "..." if the text is longer.  HTML
 * characters are escaped, and bytes that are not printable ASCII become \xNN.
 * The result is also valid in quoted attributes.
 */
void html_text(FILE *, const uint8_t *, size_t len, size_t len_max);
void html_cstr(FILE *, const char *);

#endif
