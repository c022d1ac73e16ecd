/*
 * pattern.h - regular expressions in the syntax of RE2, which Kafka uses.
 *
 * RE2 does not backtrack: for each byte of a name, it runs each instruction of
 * the compiled pattern at most once.  The counts of steps below are such upper
 * bounds.  They depend only on the arguments, so the simulator can repeat them.
 *
 * A compiled pattern can use some hundred KiB, so keep few of them.  RE2 ends
 * the process if it is out of memory.
 */
#ifndef RAFTD_KAFKA_PROTOCOL_PATTERN_H
#define RAFTD_KAFKA_PROTOCOL_PATTERN_H

#include <stddef.h>

#define PATTERN_LEN_MAX 4096
#define PATTERN_WHY_MAX 192

/* For names in ASCII, a class such as \pL needs far fewer instructions. */
enum pattern_names { PATTERN_ASCII, PATTERN_UTF8 };

struct pattern;

/* After a failure, return NULL, and write the reason to `why`. */
struct pattern *pattern_new(const void *text, size_t len, enum pattern_names,
    char why[PATTERN_WHY_MAX]);
void pattern_free(struct pattern *);
/* Return true if the whole name matches. */
bool pattern_matches(const struct pattern *, const void *name, size_t len);
size_t pattern_match_steps(const struct pattern *, size_t name_len);
size_t pattern_compile_steps(const struct pattern *);

#endif
