/*
 * control_group.c - read the limits of this process's control groups.
 */
#include "raftd/server/os/control_group.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/text/text_file.h"

#define LIMIT_PATH_MAX 4096

uint64_t
cgroup_min(uint64_t a, uint64_t b)
{
	return b != 0 && (a == 0 || b < a) ? b : a;
}

uint64_t
cgroup_read(const char *dir, const char *file)
{
	char text[32];
	const long long n = strtoll(
	    text_peek(text, sizeof(text), "%s/%s", dir, file), NULL, 10);

	return n > 0 ? (uint64_t)n : 0;
}

/* The limit of a parent also applies to its children. */
static uint64_t
get_limit_with_parents(const char *root, const char *top, const char *group,
    cgroup_limit_cb *limit_cb)
{
	char dir[LIMIT_PATH_MAX / 2];
	uint64_t limit = 0;
	size_t base;
	char *slash;

	base = (size_t)snprintf(
	    dir, sizeof(dir), "%s/sys/fs/cgroup/%s", root, top);
	if (base + strlen(group) >= sizeof(dir))
		return 0;
	memcpy(dir + base, group, strlen(group) + 1);
	do {
		limit = cgroup_min(limit, limit_cb(dir));
		slash = strrchr(dir + base, '/');
		if (slash != NULL)
			*slash = '\0';
	} while (slash != NULL);
	return limit;
}

/* Return true if a list such as "cpu,cpuacct" has this name. */
static bool
is_listed(char *names, const char *name)
{
	while (names != NULL)
		if (strcmp(strsep(&names, ","), name) == 0)
			return true;
	return false;
}

/*
 * /proc/self/cgroup has lines such as "NUMBER:CONTROLLERS:/GROUP".  With
 * version 2, CONTROLLERS is empty.
 */
uint64_t
cgroup_limit(
    const char *root, const char *controller, cgroup_limit_cb *limit_cb)
{
	char path[LIMIT_PATH_MAX], line[LIMIT_PATH_MAX];
	uint64_t limit = 0;
	FILE *f;

	(void)snprintf(path, sizeof(path), "%s/proc/self/cgroup", root);
	f = fopen(path, "re");
	if (f == NULL)
		return 0;
	while (fgets(line, sizeof(line), f) != NULL) {
		char *names = strchr(line, ':'), *group;
		const char *top = "";

		line[strcspn(line, "\n")] = '\0';
		if (names == NULL || (group = strchr(++names, ':')) == NULL)
			continue;
		*group++ = '\0';
		if (names[0] != '\0') {
			if (!is_listed(names, controller))
				continue;
			top = controller;
		}
		limit = cgroup_min(
		    limit, get_limit_with_parents(root, top, group, limit_cb));
	}
	(void)fclose(f);
	return limit;
}
