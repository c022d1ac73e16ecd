/*
 * print_clients.c - print the rows of rank_clients.h.
 *
 * The text format has short numbers.  On a terminal, it also cuts long texts
 * and omits columns, so that a row fits.
 */
#include "raftctl/command/clients/print_clients.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "raftctl/command/clients/rank_clients.h"
#include "raftctl/lib/base/text/utf8.h"
#include "raftctl/lib/program/output/fit_terminal.h"

/* With these limits, a name, any address and one figure fit into 80 columns. */
#define WHO_LEN_MAX 30
#define PROGRAM_LEN_MAX 12
#define RECENT_LEN_MIN 14
#define WIDE_TERMINAL 120 /* from this width on, names are complete */
/* A user's part of a table is shown from this weight on. */
#define HOLDS_WEIGHT_MIN 0.01

static const struct output_column user_columns[] = {
    {"WHO", "who"},
    {"FROM", "from"},
    {"PROGRAM", "program"},
    {"CONNS", "connections"},
    {"TOTAL", "requests"},
    {"REQ/S", "requests_per_s"},
    {"B/S", "bytes_per_s"},
    {"READ%", "read_percent"},
    {"WATCH", "watches"},
    {"HOLDS", "holds"},
    {"RECENT", "recent"},
    {0},
};

static const struct output_column connection_columns[] = {
    {"SERVER", "server"},
    {"GROUP", "group"},
    {"CLIENT", "client"},
    {"WHO", "who"},
    {"FROM", "from"},
    {"PROGRAM", "program"},
    {"PID", "pid"},
    {"CONNS", "connections"},
    {"REQ/S", "requests_per_s"},
    {"B/S", "bytes_per_s"},
    {"READ%", "read_percent"},
    {"WATCH", "watches"},
    {"RECENT", "recent"},
    {0},
};

/* A narrow terminal loses the first of these columns that it must. */
static const char *const dispensable[] = {"client", "pid", "group", "program",
    "server", "requests", "recent", "read_percent", "watches", "connections",
    "bytes_per_s", "requests_per_s", "holds", NULL};

/* Write a number with at most four characters, such as 0.3, 12 or 3.4M. */
static void
format_number(char text[16], double n)
{
	const char *unit = "kMGTP";
	char suffix[2] = "";

	while (n >= 999.5 && *unit != '\0') {
		n /= 1000;
		suffix[0] = *unit++;
	}
	if (n < 9.95 && (suffix[0] != '\0' || n != (double)(int)n))
		(void)snprintf(text, 16, "%.1f%s", n, suffix);
	else
		(void)snprintf(text, 16, "%.0f%s", n, suffix);
}

static size_t
get_width(const json_t *row, const char *key)
{
	const json_t *value = json_object_get(row, key);

	return json_is_string(value)
		   ? output_text_width(
			 json_string_value(value), json_string_length(value))
		   : 0;
}

/* Cut a text to a number of columns. */
static void
cut_text(json_t *row, const char *key, size_t max)
{
	const json_t *value = json_object_get(row, key);
	const char *text = json_string_value(value);
	size_t len = json_string_length(value);

	if (get_width(row, key) <= max)
		return;
	while (output_text_width(text, len) > max - strlen("..."))
		len = utf8_start(text, len - 1);
	(void)json_object_set_new(
	    row, key, json_sprintf("%.*s...", (int)len, text));
}

/* Add the cells that combine several keys of the JSON. */
static void
add_summaries(json_t *row)
{
	static const char *const keys[] = {"key", "key_b64", "key_hex"};
	static const char *const marks[] = {"", "base64:", "hex:"};
	const char *method = json_string_value(json_object_get(row, "method"));
	struct load l = load_of_row(row);
	enum load_figure table;
	struct mp_buf b = {0};
	char number[16];

	mp_put_fmt(&b, "%s", method != NULL ? method : "");
	for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
		json_t *key = json_object_get(row, keys[i]);

		if (json_string_length(key) == 0)
			continue;
		mp_put_fmt(&b, " %s", marks[i]);
		mp_put_raw(&b, json_string_value(key), json_string_length(key));
	}
	if (b.len > 0)
		(void)json_object_set_new(
		    row, "recent", json_stringn((const char *)b.data, b.len));
	mp_buf_release(&b);
	if (json_is_number(json_object_get(row, "read_ms_per_s")))
		(void)json_object_set_new(row, "read_percent",
		    json_real(load_round(l.figure[LOAD_READ_MS_PER_S] / 10)));
	memset(l.figure, 0, LOAD_OF_CONNECTION * sizeof(l.figure[0]));
	table = load_find_heaviest(&l);
	format_number(number, l.figure[table]);
	if (load_get_weight(&l) >= HOLDS_WEIGHT_MIN)
		(void)json_object_set_new(row, "holds",
		    json_sprintf("%s %s", number, load_info(table)->name));
}

static void
shorten_row(json_t *row)
{
	static const char *const figures[] = {"connections", "requests",
	    "requests_per_s", "bytes_per_s", "read_percent", "watches"};
	const char *program =
	    json_string_value(json_object_get(row, "program"));
	char number[16];

	for (size_t i = 0; i < sizeof(figures) / sizeof(figures[0]); i++) {
		json_t *value = json_object_get(row, figures[i]);

		format_number(number, json_number_value(value));
		if (json_is_number(value))
			(void)json_object_set_new(
			    row, figures[i], json_string(number));
	}
	if (fit_width() >= WIDE_TERMINAL)
		return;
	if (program != NULL) /* omit the version */
		(void)json_object_set_new(row, "program",
		    json_stringn(program, strcspn(program, "/")));
	cut_text(row, "who", WHO_LEN_MAX);
	cut_text(row, "program", PROGRAM_LEN_MAX);
}

/* Print a table.  Shorten its last column before any other is omitted. */
static void
end_table(struct output_table *t)
{
	size_t longest = 0, width, i;
	json_t *row;

	json_array_foreach(t->rows, i, row) longest =
	    MAX(longest, get_width(row, "recent"));
	width = t->format == OUTPUT_TEXT ? output_width(t) : 0;
	if (width > fit_width()) {
		longest -= MIN(longest, width - fit_width());
		json_array_foreach(t->rows, i, row)
		    cut_text(row, "recent", MAX(longest, RECENT_LEN_MIN));
	}
	fit_end_table(t, dispensable);
}

static void
print_rows(enum output_format format, const struct output_column *columns,
    json_t *rows, size_t max)
{
	struct output_table t;

	output_begin(&t, format, columns);
	for (size_t i = 0; i < json_array_size(rows) && i < max; i++) {
		json_t *row = json_copy(json_array_get(rows, i));

		if (t.format == OUTPUT_TEXT || t.format == OUTPUT_RAW)
			add_summaries(row);
		if (t.format == OUTPUT_TEXT)
			shorten_row(row);
		output_record(&t, row);
		/* A table would print a full part without fitting it. */
		if (json_array_size(t.rows) == OUTPUT_ROWS_MAX - 1) {
			end_table(&t);
			output_begin(&t, format, columns);
		}
	}
	end_table(&t);
}

void
print_users(enum output_format format, json_t *users, size_t max)
{
	print_rows(format, user_columns, users, max);
}

void
print_connections(enum output_format format, json_t *connections)
{
	print_rows(format, connection_columns, connections, SIZE_MAX);
}
