/*
 * errors.h - exit statuses, error messages and signals.
 */
#ifndef RAFTSNAP_BASE_ERRORS_H
#define RAFTSNAP_BASE_ERRORS_H

#include <signal.h>

enum {
	TOOL_OK = 0,
	TOOL_NO = 1,
	TOOL_USAGE = 64,
	TOOL_DATA = 65,
	TOOL_INPUT = 66,
	TOOL_UNAVAILABLE = 69,
	TOOL_OS = 71,
	TOOL_CREATE = 73,
	TOOL_IO = 74,
	TOOL_BUSY = 75,
	TOOL_PROTOCOL = 76,
	TOOL_DENIED = 77,
	TOOL_CONFIG = 78,
};

/* signal that has interrupted the program, or 0 */
extern volatile sig_atomic_t snaptool_signal;

/* Print an error and return the exit status for it. */
int snaptool_fail(int error, const char *name, const char *why);
/* Do the same for an error of the output, which never means damaged data. */
int snaptool_output_fail(int error, const char *name, const char *why);

#endif
