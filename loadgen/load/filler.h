/*
 * filler.h - random bytes that fill a value up to its size.
 *
 * A value begins with a number.  The filler after the number cannot be
 * compressed, because it does not repeat within a value or across values.  The
 * same number always produces the same bytes, so that a reader can verify a
 * value.
 */
#ifndef LOADGEN_LOAD_FILLER_H
#define LOADGEN_LOAD_FILLER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Write the first len bytes of the filler for this number. */
void filler_put(uint8_t *to, size_t len, uint64_t number);
/*
 * Return true if value[from] to value[len - 1] match the filler for `number`.
 */
bool filler_matches(
    const uint8_t *value, size_t from, size_t len, uint64_t number);

#endif
