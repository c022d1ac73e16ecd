/*
 * conflict_text.h - describe operations and conflicts, as plain text or HTML.
 *
 * The operations of a conflict have the names A, B, C and so on, in the order
 * of their invocation.  Keys and values appear in quotes.  Control characters
 * and invalid UTF-8 become \xNN.  HTML output contains only ASCII.
 */
#ifndef LOADGEN_JUDGE_EXPLAIN_CONFLICT_TEXT_H
#define LOADGEN_JUDGE_EXPLAIN_CONFLICT_TEXT_H

#include "loadgen/judge/explain/conflict.h"

#include <stdio.h>

struct conflict_writer {
	FILE *out;
	const struct history *h;
	bool is_html;
};

/* Return a title such as "Stale read". */
const char *conflict_title(const struct history *, const struct conflict *);
/* Write the sentences that explain the contradiction. */
void conflict_put_reason(
    const struct conflict_writer *, const struct conflict *);
/* Write the name of an operation of the conflict. */
void conflict_put_name(
    const struct conflict_writer *, const struct conflict *, size_t op);

/* Write a key or a value.  Omit the middle of a long text. */
void conflict_put_bytes(
    const struct conflict_writer *, const struct intern_item *);
/* Write an operation and its result: get -> "a" */
void conflict_put_op(const struct conflict_writer *, const struct history_op *);
/* Write the process, the lines and the revision of an operation. */
void conflict_put_origin(
    const struct conflict_writer *, const struct history_op *);
/* Return true if the operations of the conflict have different keys. */
bool conflict_has_many_keys(const struct history *, const struct conflict *);

#endif
