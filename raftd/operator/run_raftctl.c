/*
 * run_raftctl.c - run raftctl as a child, and read its JSON output.
 */
#include "raftd/operator/run_raftctl.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "raftctl/lib/program/child.h"
#include "raftctl/lib/program/program_files.h"
#include "raftd/operator/api/document.h"

#define ARGUMENTS_MAX 48
#define CANNOT_START 126

static int
write_input(int fd, const json_t *input)
{
	if (json_is_string(input))
		return dprintf(fd, "%s", json_string_value(input));
	return input != NULL ? json_dumpfd(input, fd, 0) : 0;
}

static int
start_child(struct raftctl *r, const json_t *input, char *words)
{
	char path[PATH_MAX], json[] = "-j",
			     *argv[ARGUMENTS_MAX + 1] = {path, json};
	const int in = memfd_create("input", MFD_CLOEXEC);
	const struct child child = {
	    .argv = argv, .in = in, .out = r->out, .err = r->err};
	int error;

	(void)self_program("raftctl", path);
	for (int n = 2; n < ARGUMENTS_MAX && words != NULL; n++)
		argv[n] = strsep(&words, " ");
	if (in < 0 || r->out < 0 || r->err < 0 || write_input(in, input) < 0 ||
	    lseek(in, 0, SEEK_SET) < 0)
		error = -errno;
	else
		error = words != NULL ? -E2BIG : child_start(&child, &r->pid);
	if (in >= 0)
		(void)close(in);
	return error;
}

void
raftctl_start(struct raftctl *r, const json_t *input, const char *format, ...)
{
	va_list ap;
	char *words;
	int len;

	r->out = memfd_create("output", MFD_CLOEXEC);
	r->err = memfd_create("errors", MFD_CLOEXEC);
	va_start(ap, format);
	len = vasprintf(&words, format, ap);
	va_end(ap);
	r->error = len < 0 ? -ENOMEM : start_child(r, input, words);
	if (len >= 0)
		free(words);
}

/* Return the lines of a file, and close it.  Other text becomes a string. */
static json_t *
read_lines(int fd)
{
	FILE *f =
	    fd >= 0 && lseek(fd, 0, SEEK_SET) == 0 ? fdopen(fd, "r") : NULL;
	json_t *lines = json_array();
	char *line = NULL;
	size_t size = 0;

	while (f != NULL && getline(&line, &size, f) > 0) {
		json_t *record = json_loads(line, 0, NULL);

		(void)json_array_append_new(lines,
		    record != NULL ? record
				   : json_stringn(line, strcspn(line, "\n")));
	}
	free(line);
	if (f != NULL)
		(void)fclose(f);
	else if (fd >= 0)
		(void)close(fd);
	return lines;
}

static json_t *
get_last(const json_t *lines)
{
	return json_array_get(lines, json_array_size(lines) - 1);
}

int
raftctl_finish(struct raftctl *r, json_t **lines, struct errtext *et)
{
	const int status = r->error < 0 ? r->error : child_wait(r->pid);
	json_t *out = read_lines(r->out), *err = read_lines(r->err);
	const json_t *last = get_last(err);

	if (status < 0)
		(void)errtext(
		    et, 0, "cannot run raftctl: %s", strerror(-status));
	else if (status != 0 && json_is_string(last))
		(void)errtext(et, 0, "%s", json_string_value(last));
	else if (status != 0 && last != NULL)
		(void)errtext(et, 0, "%s", doc_text(last, "error.message"));
	else if (status != 0)
		(void)errtext(et, 0, "raftctl exits with status %d: %s", status,
		    doc_text(get_last(out), "reason"));
	if (lines != NULL)
		*lines = json_incref(out);
	json_decref(out);
	json_decref(err);
	return status < 0 ? CANNOT_START : status;
}
