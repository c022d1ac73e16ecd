/*
 * fit_terminal.c - fit text and tables of servers into the terminal's width.
 */
#include "raftctl/lib/program/output/fit_terminal.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "raftctl/lib/base/text/jsontext.h"

#define WIDTH_DEFAULT 80 /* if the terminal does not report its width */

size_t
fit_width(void)
{
	struct winsize size;

	if (!isatty(STDOUT_FILENO))
		return SIZE_MAX;
	if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) < 0 || size.ws_col == 0)
		return WIDTH_DEFAULT;
	return size.ws_col;
}

void
fit_print_line(const char *text)
{
	const size_t width = fit_width();

	while (strlen(text) > width) {
		const char *space = memrchr(text, ' ', width + 1);
		size_t len = space != NULL ? (size_t)(space - text) : width;

		printf("%.*s\n", (int)len, text);
		text += len + (space != NULL);
	}
	printf("%s\n", text);
}

static void
remove_column(struct output_column *c, const char *path)
{
	while (c->title != NULL && strcmp(c->path, path) != 0)
		c++;
	for (; c->title != NULL; c++)
		c[0] = c[1];
}

/* Print why the server of a row did not respond, if it has an error. */
static void
print_error(json_t *row)
{
	json_t *error = json_object_get(row, "error");
	const char *message =
	    json_string_value(json_object_get(error, "message"));
	const char *cause = json_string_value(json_object_get(error, "cause"));
	const char *code = json_string_value(json_object_get(error, "code"));
	const long long server = jsontext_integer(row, "server");
	const long long id = server != 0 ? server : jsontext_integer(row, "id");
	struct wire_error e = {0};
	char text[WIRE_ERROR_TEXT_MAX], line[WIRE_ERROR_TEXT_MAX + 32];

	if (message == NULL)
		return;
	/* The message "no server responds" is about the row's server only. */
	if (code != NULL && strcmp(code, "UNREACHABLE") == 0 && cause != NULL &&
	    cause[0] != '\0')
		message = "";
	(void)snprintf(e.message, sizeof(e.message), "%s", message);
	(void)snprintf(
	    e.cause, sizeof(e.cause), "%s", cause != NULL ? cause : "");
	(void)snprintf(line, sizeof(line), "server %lld: %s", id,
	    wire_error_text(&e, text));
	for (char *p = line; *p != '\0'; p++)
		if ((unsigned char)*p < 0x20 || *p == 0x7f)
			*p = '?';
	printf("\n");
	fit_print_line(id != 0 ? line : strchr(line, ':') + 2);
}

void
fit_end_table(struct output_table *t, const char *const *dispensable)
{
	struct output_column shown[OUTPUT_COLUMNS_MAX + 1] = {{0}};
	struct output_table fitted = *t;
	const size_t width = fit_width();
	json_t *rows;

	if (t->format != OUTPUT_TEXT || width == SIZE_MAX) {
		output_end(t);
		return;
	}
	for (size_t i = 0; t->columns[i].title != NULL; i++) {
		assert(i < OUTPUT_COLUMNS_MAX);
		shown[i] = t->columns[i];
	}
	fitted.columns = shown;
	remove_column(shown, "error.message");
	remove_column(shown, "error.cause");
	while (*dispensable != NULL && output_width(&fitted) > width)
		remove_column(shown, *dispensable++);
	rows = json_copy(t->rows);
	output_end(&fitted);
	for (size_t i = 0; i < json_array_size(rows); i++)
		print_error(json_array_get(rows, i));
	json_decref(rows);
}
