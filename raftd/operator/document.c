/*
 * document.c - read and combine the JSON documents of Kubernetes and raftctl.
 */
#include "raftd/operator/document.h"

#include <math.h>
#include <sha2.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "raftctl/lib/base/clock.h"

#define TIME_FORMAT "%Y-%m-%dT%H:%M:%S"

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

double
doc_quantity(const char *text)
{
	static const char decimal[] = "kMGTPE", binary[] = "KMGTPE";
	char *unit;
	const double n = strtod(text, &unit);
	const char *at;

	if (unit == text)
		return -1;
	if (unit[0] == '\0')
		return n;
	if (strcmp(unit, "m") == 0)
		return n / 1000;
	at = strchr(decimal, unit[0]);
	if (at != NULL && unit[1] == '\0')
		return n * pow(1000, (double)(at - decimal + 1));
	at = strchr(binary, unit[0]);
	if (at != NULL && strcmp(unit + 1, "i") == 0)
		return n * pow(1024, (double)(at - binary + 1));
	return -1;
}
