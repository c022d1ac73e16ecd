/*
 * conditions_html.c - show the conditions of a result on an HTML page.
 */
#include "loadgen/conditions_html.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "loadgen/draw.h"
#include "loadgen/judge/explain/html.h"

#define TEXT_LEN_MAX 2000
#define ROWS_MAX 100

static void
put_plain_text(FILE *out, const char *text)
{
	html_text(out, (const uint8_t *)text, strlen(text), TEXT_LEN_MAX);
}

/* Print strings without quotes, and other values as JSON. */
static void
put_json_value(FILE *out, const json_t *v)
{
	char *text;

	if (json_is_string(v)) {
		put_plain_text(out, json_string_value(v));
		return;
	}
	text = json_dumps(
	    v, JSON_COMPACT | JSON_ENCODE_ANY | JSON_REAL_PRECISION(7));
	if (text != NULL)
		put_plain_text(out, text);
	free(text);
}

static void
put_condition(FILE *out, const char *name, const json_t *v)
{
	fputs("<tr><td>", out);
	put_plain_text(out, name);
	fputs("</td><td>", out);
	put_json_value(out, v);
	fputs("</td></tr>\n", out);
}

/*
 * Print the status of a server.  Omit counters and other values that always
 * change.
 */
static void
put_server(FILE *out, const json_t *server)
{
	static const char *const keys[] = {
	    "endpoint", "ok", "id", "role", "version", "fsync_ms"};
	json_t *some = json_object();

	for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
		if (json_object_get(server, keys[i]) != NULL)
			json_object_set(
			    some, keys[i], json_object_get(server, keys[i]));
	put_condition(out, "server", some);
	json_decref(some);
}

static void
put_time(FILE *out, double ms)
{
	time_t at = (time_t)(ms / 1000);
	char text[64];
	struct tm tm;

	if (ms > 0 && gmtime_r(&at, &tm) != NULL &&
	    strftime(text, sizeof(text), "%Y-%m-%d %H:%M:%S UTC", &tm) > 0)
		fprintf(out, "<p class=\"note\">Started %s</p>\n", text);
}

void
conditions_write_html(FILE *out, const json_t *result)
{
	json_t *c = json_object_get(result, "conditions"), *v;
	const json_t *command = json_object_get(c, "command");
	const char *key;
	unsigned rows = 0;
	size_t i;

	put_time(out, draw_value(result, "began_ms"));
	if (json_is_string(command)) {
		fputs("<pre>", out);
		put_json_value(out, command);
		fputs("</pre>\n", out);
	}
	fputs("<details><summary>Test conditions</summary>\n"
	      "<div class=\"wide\"><table class=\"made\">\n",
	    out);
	json_object_foreach(c, key, v)
	{
		if (rows++ == ROWS_MAX)
			break;
		if (v != command && strcmp(key, "servers") != 0)
			put_condition(out, key, v);
	}
	json_array_foreach(json_object_get(c, "servers"), i, v)
	{
		if (rows++ == ROWS_MAX)
			break;
		put_server(out, v);
	}
	fputs("</table></div></details>\n", out);
}
