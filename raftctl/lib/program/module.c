/*
 * module.c - load raftkit's own libraries when they are needed.
 */
#include "raftctl/lib/program/module.h"

#include <dlfcn.h>

#include "raftctl/lib/program/program_files.h"

const void *
module_load(const char *file, const char *name, struct errtext *et)
{
	const void *found = NULL;
	char path[PATH_MAX];
	void *module;

	if (!self_library(file, path)) {
		(void)errtext(et, 0, "missing file ../lib/raftkit/%s", file);
		return NULL;
	}
	module = dlopen(path, RTLD_NOW | RTLD_LOCAL);
	if (module != NULL)
		found = dlsym(module, name);
	if (found == NULL)
		(void)errtext(et, 0, "%s", dlerror());
	return found;
}
