/*
 * document.c - read and combine the JSON documents of Kubernetes and raftctl.
 */
#include "raftd/operator/api/document.h"

#include <ctype.h>
#include <sha2.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "raftctl/lib/base/clock.h"

#define TIME_FORMAT "%Y-%m-%dT%H:%M:%S"
#define DIGITS_MAX 128 /* of a quantity, after the multiplication by its unit */

/* ---- reading ------------------------------------------------------------- */

json_t *
doc_get(const json_t *doc, const char *path)
{
	const size_t len = strcspn(path, ".");
	json_t *value = json_object_getn(doc, path, len);

	return path[len] == '\0' ? value : doc_get(value, path + len + 1);
}

static const char *
text_of(const json_t *value)
{
	return json_is_string(value) ? json_string_value(value) : "";
}

const char *
doc_text(const json_t *doc, const char *path)
{
	return text_of(doc_get(doc, path));
}

uint64_t
doc_number(const json_t *doc, const char *path)
{
	const json_int_t n = json_integer_value(doc_get(doc, path));

	return n > 0 ? (uint64_t)n : 0;
}

bool
doc_flag(const json_t *doc, const char *path)
{
	return json_is_true(doc_get(doc, path));
}

bool
doc_is(const json_t *doc, const char *path, const char *text)
{
	return strcmp(doc_text(doc, path), text) == 0;
}

int64_t
doc_time(const json_t *doc, const char *path)
{
	struct tm tm = {0};

	return strptime(doc_text(doc, path), TIME_FORMAT, &tm) != NULL
		   ? timegm(&tm)
		   : 0;
}

json_t *
doc_find(const json_t *array, const char *key, const char *text)
{
	for (size_t i = 0; i < json_array_size(array); i++)
		if (doc_is(json_array_get(array, i), key, text))
			return json_array_get(array, i);
	return NULL;
}

const char *
doc_annotation(const json_t *object, const char *name)
{
	return text_of(
	    json_object_get(doc_get(object, "metadata.annotations"), name));
}

const json_t *
doc_condition(const json_t *object, const char *type)
{
	const json_t *condition =
	    doc_find(doc_get(object, "status.conditions"), "type", type);

	return doc_is(condition, "status", "True") ? condition : NULL;
}

bool
doc_has_finalizer(const json_t *object, const char *name)
{
	const json_t *list = doc_get(object, "metadata.finalizers");

	for (size_t i = 0; i < json_array_size(list); i++)
		if (strcmp(text_of(json_array_get(list, i)), name) == 0)
			return true;
	return false;
}

/* ---- combining ----------------------------------------------------------- */

void
doc_set(json_t *doc, const char *path, json_t *value)
{
	const size_t len = strcspn(path, ".");

	if (path[len] == '\0') {
		(void)json_object_set_new(doc, path, value);
		return;
	}
	if (!json_is_object(json_object_getn(doc, path, len)))
		(void)json_object_setn_new(doc, path, len, json_object());
	doc_set(json_object_getn(doc, path, len), path + len + 1, value);
}

static bool
is_named_list(const json_t *list)
{
	return json_is_array(list) && doc_find(list, "name", "") == NULL;
}

static void
merge_lists(json_t *list, const json_t *patch)
{
	/* The patch can repeat a name: a volume can have several mounts. */
	json_t *before = json_copy(list);

	for (size_t i = 0; i < json_array_size(patch); i++) {
		json_t *item = json_array_get(patch, i);
		json_t *old = doc_find(before, "name", doc_text(item, "name"));

		if (old != NULL)
			doc_merge(old, item);
		else
			(void)json_array_append_new(list, json_deep_copy(item));
	}
	json_decref(before);
}

void
doc_merge(json_t *object, json_t *patch)
{
	const char *key;
	json_t *value;

	json_object_foreach(patch, key, value)
	{
		json_t *old = json_object_get(object, key);

		if (json_is_null(value))
			(void)json_object_del(object, key);
		else if (json_is_object(old) && json_is_object(value))
			doc_merge(old, value);
		else if (is_named_list(old) && is_named_list(value))
			merge_lists(old, value);
		else
			(void)json_object_set_new(
			    object, key, json_deep_copy(value));
	}
}

bool
doc_contains(const json_t *whole, json_t *part)
{
	bool has_all = true;
	const char *key;
	json_t *value;

	if (whole == NULL && json_is_null(part))
		return true;
	json_object_foreach(part, key, value)
	{
		has_all &= doc_contains(json_object_get(whole, key), value);
	}
	for (size_t i = 0; i < json_array_size(part); i++)
		has_all &= doc_contains(
		    json_array_get(whole, i), json_array_get(part, i));
	return json_is_object(part) || json_is_array(part)
		   ? has_all
		   : json_equal(whole, part) == 1;
}

json_t *
doc_hash(const json_t *doc)
{
	char *text = json_dumps(doc, JSON_COMPACT | JSON_SORT_KEYS);
	char sum[SHA256_DIGEST_STRING_LENGTH];

	(void)SHA256Data((const uint8_t *)text, strlen(text), sum);
	free(text);
	return json_stringn(sum, 16);
}

/* ---- values -------------------------------------------------------------- */

void
doc_now(char text[DOC_TIME_MAX], bool with_microseconds)
{
	const uint64_t us = clock_ns(CLOCK_REALTIME) / 1000;
	const time_t seconds = (time_t)(us / 1000000);
	struct tm tm;
	const size_t len =
	    strftime(text, DOC_TIME_MAX, TIME_FORMAT, gmtime_r(&seconds, &tm));

	if (with_microseconds)
		(void)snprintf(text + len, DOC_TIME_MAX - len, ".%06uZ",
		    (unsigned)(us % 1000000));
	else
		(void)snprintf(text + len, DOC_TIME_MAX - len, "Z");
}

/* Read a unit as 10^*tens * 2^*twos.  Return false if it is unknown. */
static bool
parse_unit(const char *unit, long *tens, long *twos)
{
	static const char decimal[] = "num kMGTPE", binary[] = "KMGTPE";
	const char *at = strchr(binary, unit[0]);
	char *end;

	*tens = *twos = 0;
	if (unit[0] == '\0')
		return true;
	if (at != NULL && strcmp(unit + 1, "i") == 0) {
		*twos = 10 * (at - binary + 1);
		return true;
	}
	if (unit[1] == '\0') {
		at = strchr(decimal, unit[0]);
		*tens = at != NULL ? 3 * (at - decimal - 3) : 0;
		return *tens != 0;
	}
	*tens = strtol(unit + 1, &end, 10);
	return tolower((unsigned char)unit[0]) == 'e' && *end == '\0' &&
	       *tens > -DIGITS_MAX && *tens < DIGITS_MAX;
}

/* Compute with decimal digits, because a double cannot hold 4.1. */
int64_t
doc_quantity(const char *text)
{
	static const char figures[] = "0123456789";
	const size_t whole = strspn(text, figures), point = text[whole] == '.';
	const size_t fraction = strspn(text + whole + point, figures);
	int digit[DIGITS_MAX] = {0}; /* the highest first */
	int64_t n = 0;
	bool has_rest = false;
	long tens, twos;

	if (whole + fraction == 0 || whole + fraction > DIGITS_MAX / 2 ||
	    !parse_unit(text + whole + point + fraction, &tens, &twos))
		return -1;
	for (size_t i = 0; i < whole + fraction; i++)
		digit[DIGITS_MAX - whole - fraction + i] =
		    text[i < whole ? i : i + point] - '0';
	for (; twos > 0; twos--)
		for (int i = DIGITS_MAX - 1, carry = 0; i >= 0; i--) {
			carry += 2 * digit[i];
			digit[i] = carry % 10;
			carry /= 10;
		}
	tens -= (long)fraction;
	for (long i = 0; i < DIGITS_MAX || i < DIGITS_MAX + tens; i++) {
		const int next = i < DIGITS_MAX ? digit[i] : 0;

		if (i >= DIGITS_MAX + tens)
			has_rest |= next != 0;
		else if (__builtin_mul_overflow(n, 10, &n) ||
			 __builtin_add_overflow(n, next, &n))
			return INT64_MAX;
	}
	return has_rest && n < INT64_MAX ? n + 1 : n;
}
