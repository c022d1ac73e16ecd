/*
 * input.c - read values, files and standard input.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/cli/cli.h"
#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/base/text/text_file.h"

/*
 * JSON input may be longer than the longest value, because a transaction may
 * contain several values in base64.
 */
#define JSON_LEN_MAX ((size_t)4 * WIRE_VALUE_LEN_MAX)

/*
 * Read a stream to its end.  Return an exit status, or a negative number if the
 * command should continue.
 */
static int
read_stream(struct cli *cli, FILE *f, const char *name, struct cli_bytes *v)
{
	size_t len;
	int error;
	char *data = text_read_all(f, WIRE_VALUE_LEN_MAX, &len, &error);

	if (error == -EFBIG)
		return cli_fail(cli, WIRE_TOO_LARGE,
		    "'%s' is too long for a value: limit %u bytes", name,
		    WIRE_VALUE_LEN_MAX);
	if (error == -ENOMEM)
		return cli_fail(cli, WIRE_BUG, "out of memory");
	if (error < 0)
		return cli_fail_file(cli, CLI_EXIT_IO, "read", name);
	*v = (struct cli_bytes){data, len, data};
	return -1;
}

int
cli_read_file(struct cli *cli, const char *name, struct cli_bytes *v)
{
	FILE *f;
	int status;

	if (strcmp(name, "-") == 0)
		return read_stream(cli, stdin, "-", v);
	f = fopen(name, "re");
	if (f == NULL)
		return cli_fail_file(cli, CLI_EXIT_INPUT, "open", name);
	status = read_stream(cli, f, name, v);
	fclose(f);
	return status;
}

int
cli_read_value(struct cli *cli, const char *arg, bool raw, struct cli_bytes *v)
{
	*v = (struct cli_bytes){arg, strlen(arg), NULL};
	if (raw || (arg[0] != '@' && strcmp(arg, "-") != 0))
		return -1;
	return cli_read_file(cli, arg[0] == '@' ? arg + 1 : arg, v);
}

int
cli_read_json(struct cli *cli, const char *name, size_t flags, json_t **out)
{
	struct errtext et = {""};
	char *text;
	int r = text_load(name, JSON_LEN_MAX, TEXT_PLAIN, &text, &et);

	if (r == -EBADMSG || r == -EFBIG)
		return cli_fail(cli, WIRE_DATA, "%s", et.text);
	if (r < 0) {
		errno = r == -EIO ? errno : -r;
		return cli_fail_file(cli,
		    r == -EIO ? CLI_EXIT_IO : CLI_EXIT_INPUT,
		    r == -EIO ? "read" : "open", name);
	}
	*out = jsontext_parse(text, strlen(text), 1, flags, &et);
	free(text);
	return *out != NULL
		   ? -1
		   : cli_fail(cli, WIRE_DATA, "'%.100s' %s", name, et.text);
}
