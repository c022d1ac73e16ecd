/*
 * pattern.h - regular expressions in the syntax of RE2, which Kafka uses.
 *
 * A pattern is compiled to the steps of a nondeterministic automaton.  Matching
 * follows all its paths at once, so it takes each step at most once for each
 * character, and cannot fail.  The limit of steps applies when a pattern is
 * compiled, and never depends on a name.
 *
 * PCRE2 only decides whether one character belongs to a class.  Its matchers
 * need exponential or cubic time for some patterns, and the library of RE2 has
 * no interface for C.
 *
 * Version 1.15 accepted the syntax of PCRE2, which also has lookaheads.  PCRE2
 * therefore matches a pattern that is not valid for RE2.  It backtracks, and
 * gives up on a name that needs too many steps.
 */
#ifndef RAFTD_KAFKA_PROTOCOL_PATTERN_H
#define RAFTD_KAFKA_PROTOCOL_PATTERN_H

#include <stdbool.h>
#include <stddef.h>

#include "raftctl/lib/wire/mp.h"

#define PATTERN_WHY_MAX 128

struct pattern;

/*
 * Compile a pattern of up to len_max bytes.  Its counted repetitions may expand
 * it to twice as many steps.  After a failure, return NULL, and write the
 * reason to `why` unless that is NULL.
 */
struct pattern *pattern_new(
    struct mp_span text, size_t len_max, char why[PATTERN_WHY_MAX]);
void pattern_free(struct pattern *);
/* Return the memory that the pattern uses. */
size_t pattern_size(const struct pattern *);
/* Return true if the whole name matches.  Add the steps taken to *steps. */
bool pattern_matches(struct pattern *, struct mp_span name, size_t *steps);
/* Return true if the last name has needed too many steps. */
bool pattern_has_given_up(const struct pattern *);

#endif
