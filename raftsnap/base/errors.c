/*
 * errors.c - print errors, and remember the signal that interrupted raftsnap.
 */
#include "raftsnap/base/errors.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

volatile sig_atomic_t snaptool_signal;

int
snaptool_fail(int error, const char *name, const char *why)
{
	fprintf(stderr, "raftsnap: '%s': %s\n", name,
	    why != NULL && why[0] != '\0' ? why : strerror(-error));
	switch (error) {
	case -EBADMSG:
	case -EPROTO:
	case -EINVAL:
	case -EOVERFLOW:
		return TOOL_DATA;
	case -ENOENT:
		return TOOL_INPUT;
	case -EEXIST:
	case -ENOTEMPTY:
	case -ENOTDIR:
	case -EWOULDBLOCK:
		return TOOL_CREATE;
	case -ENOMEM:
		return TOOL_OS;
	default:
		return TOOL_IO;
	}
}

int
snaptool_output_fail(int error, const char *name, const char *why)
{
	const int status = snaptool_fail(error, name, why);

	return status == TOOL_DATA    ? TOOL_IO
	       : status == TOOL_INPUT ? TOOL_CREATE
				      : status;
}
