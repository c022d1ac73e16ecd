/*
 * descendants.c - the descendants of a process.
 */
#include "raftctl/command/process/descendants.h"

#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/base/array.h"
#include "raftctl/lib/base/text/text_file.h"

struct process {
	pid_t pid, parent;
	bool is_below;
};

/*
 * Read the parent's process ID from /proc/PID/stat, which has the format
 * "PID (NAME) STATE PARENT ...".  NAME can contain any character, even ')'.
 */
static bool
read_parent(const char *pid, pid_t *parent)
{
	char text[512];
	const char *end =
	    strrchr(text_peek(text, sizeof(text), "/proc/%s/stat", pid), ')');
	int value;

	if (end == NULL || sscanf(end, ") %*c %d", &value) != 1)
		return false;
	*parent = (pid_t)value;
	return true;
}

/* List all processes.  Return NULL if no process can be read. */
static struct process *
list_processes(size_t *count)
{
	struct process *p = NULL, *more;
	DIR *dir = opendir("/proc");
	struct dirent *e;
	size_t cap = 0;
	pid_t parent;

	*count = 0;
	while (dir != NULL && (e = readdir(dir)) != NULL) {
		if (strspn(e->d_name, "0123456789") != strlen(e->d_name) ||
		    !read_parent(e->d_name, &parent))
			continue;
		more = array_grow(p, &cap, *count + 1, sizeof(*p));
		if (more == NULL)
			break;
		p = more;
		p[(*count)++] =
		    (struct process){.pid = (pid_t)strtol(e->d_name, NULL, 10),
			.parent = parent};
	}
	if (dir != NULL)
		(void)closedir(dir);
	return p;
}

static int
compare_pids(const void *a, const void *b)
{
	const struct process *x = a, *y = b;

	return (x->pid > y->pid) - (x->pid < y->pid);
}

static bool
is_descendant(const struct process *p, size_t count, pid_t root, pid_t pid)
{
	const struct process key = {.pid = pid}, *found;

	if (pid == root)
		return true;
	found = bsearch(&key, p, count, sizeof(*p), compare_pids);
	return found != NULL && found->is_below;
}

void
descendants_signal(pid_t root, pid_t spared_group, int sig)
{
	size_t count;
	struct process *p = list_processes(&count);
	bool found = count > 0;

	if (found)
		qsort(p, count, sizeof(*p), compare_pids);
	/* Each round finds at least one more generation. */
	while (found) {
		found = false;
		for (size_t i = 0; i < count; i++) {
			if (p[i].is_below ||
			    !is_descendant(p, count, root, p[i].parent))
				continue;
			p[i].is_below = found = true;
		}
	}
	for (size_t i = 0; i < count; i++)
		if (p[i].is_below &&
		    (spared_group == 0 || getpgid(p[i].pid) != spared_group))
			(void)kill(p[i].pid, sig);
	free(p);
}
