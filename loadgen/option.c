/*
 * option.c - options and output files that several commands share.
 */
#include "loadgen/option.h"

#include <err.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#include "raftctl/lib/program/output/flush_output.h"

int
option_matches(char **argv, int i, const char *name, const char **value)
{
	size_t len = strlen(name);

	if (strncmp(argv[i], name, len) != 0)
		return 0;
	if (argv[i][len] == '=') {
		*value = argv[i] + len + 1;
		return 1;
	}
	if (argv[i][len] != '\0')
		return 0;
	*value = argv[i + 1];
	return 2;
}

int
option_number(const char *name, const char *text, unsigned min, unsigned max,
    unsigned *out)
{
	unsigned long v;
	char *end;

	v = text != NULL ? strtoul(text, &end, 10) : 0;
	if (text == NULL || *text < '0' || *text > '9' || *end != '\0' ||
	    v < min || v > max) {
		fprintf(stderr, "loadgen: %s requires a number from %u to %u\n",
		    name, min, max);
		return EX_USAGE;
	}
	*out = (unsigned)v;
	return -1;
}

FILE *
option_create(const char *file)
{
	int fd;

	if (strcmp(file, "-") != 0)
		return fopen(file, "we");
	fd = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0);
	return fd < 0 ? NULL : fdopen(fd, "w");
}

int
option_end_output(int failed)
{
	bool is_ours = failed < 0 && !ferror(stdout);
	int error = flush_output();

	if (error == 0 && !is_ours)
		return 0;
	warnx("cannot write the result: %s",
	    is_ours ? "invalid JSON" : strerror(-error));
	return EX_IOERR;
}
