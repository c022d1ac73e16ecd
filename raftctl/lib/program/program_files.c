/*
 * program_files.c - find files that belong to this program.
 */
#include "raftctl/lib/program/program_files.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

static bool
find_relative(const char *name, const char *const *places, int mode, char *path)
{
	char self[PATH_MAX];
	ssize_t n = readlink("/proc/self/exe", self, sizeof(self) - 1);

	self[n > 0 ? n : 0] = '\0';
	if (strrchr(self, '/') != NULL)
		strrchr(self, '/')[1] = '\0';
	for (; *places != NULL; places++)
		if (snprintf(path, PATH_MAX, "%s%s%s", self, *places, name) <
			PATH_MAX &&
		    access(path, mode) == 0)
			return true;
	return false;
}

bool
self_program(const char *name, char path[PATH_MAX])
{
	static const char *const places[] = {"", "../../../bin/", NULL};

	if (find_relative(name, places, X_OK, path))
		return true;
	(void)snprintf(path, PATH_MAX, "%s", name);
	return false;
}

bool
self_library(const char *name, char path[PATH_MAX])
{
	/* These paths are relative to the directory of this program.  The first
	 * path is for a program that is installed or in a build directory.  The
	 * second is for a program in the source tree's bin/, and the third is
	 * for a test. */
	static const char *const places[] = {"../lib/raftkit/",
	    "../.build/gcc/lib/raftkit/", "../../lib/raftkit/", NULL};

	return find_relative(name, places, R_OK, path);
}
