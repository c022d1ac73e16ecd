/*
 * document.h - read and combine the JSON documents of Kubernetes and raftctl.
 *
 * A path is a list of keys, separated by dots.  All functions accept NULL as a
 * document.  The operator exits if it runs out of memory, see main.c.
 */
#ifndef RAFTD_OPERATOR_API_DOCUMENT_H
#define RAFTD_OPERATOR_API_DOCUMENT_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define DOC_TIME_MAX 32

/* Return the value at a path, or else NULL, "", 0 or false. */
json_t *doc_get(const json_t *, const char *path);
const char *doc_text(const json_t *, const char *path);
uint64_t doc_number(const json_t *, const char *path);
bool doc_flag(const json_t *, const char *path);
bool doc_is(const json_t *, const char *path, const char *text);
/* Return the seconds since 1970 of an RFC 3339 time in UTC, or 0. */
int64_t doc_time(const json_t *, const char *path);
/* Return the first object of an array whose key has this text, or NULL. */
json_t *doc_find(const json_t *array, const char *key, const char *text);
/* Return an annotation of a Kubernetes object, or "". */
const char *doc_annotation(const json_t *object, const char *name);
/* Return a condition of a Kubernetes object if it is true, or else NULL. */
const json_t *doc_condition(const json_t *object, const char *type);
bool doc_has_finalizer(const json_t *object, const char *name);

/* Set a value, and create the objects on its path.  Take ownership of it. */
void doc_set(json_t *, const char *path, json_t *value);
/*
 * Copy the members of `patch` into an object.  Merge objects, and lists of
 * objects that have a "name".  A null removes a member.
 */
void doc_merge(json_t *object, json_t *patch);
/*
 * Return true if `whole` has all values of `part`, at the same places.  A null
 * matches a missing member.
 */
bool doc_contains(const json_t *whole, json_t *part);
/* Return a new string with a hash of the document. */
json_t *doc_hash(const json_t *);

/* Format the current time as Kubernetes does. */
void doc_now(char text[DOC_TIME_MAX], bool with_microseconds);
/*
 * Return the value of a quantity such as 10Gi or 1.5e9, or -1.  As Kubernetes
 * does, round it up, and limit it to INT64_MAX.
 */
int64_t doc_quantity(const char *);

#endif
