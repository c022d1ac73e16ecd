/*
 * process_usage.c - read resource usage of a process from proc(5).
 */
#include "raftd/gateway/curl/process_usage.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "raftctl/lib/base/text/text_file.h"

/*
 * Return the boot time in seconds since 1970, or -1.  Use btime from
 * /proc/stat, which is constant.  A boot time computed from two clocks would
 * vary, and so would the start time of the process.  Monitoring would treat
 * each change of the start time as a restart.
 */
static double
boot_time(void)
{
	FILE *f = fopen("/proc/stat", "re");
	unsigned long long at;
	double boot = -1;
	char *line = NULL;
	size_t size = 0;

	if (f == NULL)
		return -1;
	while (boot < 0 && getline(&line, &size, f) > 0)
		if (sscanf(line, "btime %llu", &at) == 1)
			boot = (double)at;
	free(line);
	(void)fclose(f);
	return boot;
}

static void
read_stat(pid_t pid, struct process_usage *p)
{
	double ticks = (double)sysconf(_SC_CLK_TCK), boot;
	unsigned long long user, system, began, pages;
	char text[1024], *end;

	/* Start after the program name, which can contain spaces and
	 * parentheses. */
	end = strrchr(
	    text_peek(text, sizeof(text), "/proc/%d/stat", (int)pid), ')');
	if (end == NULL ||
	    sscanf(end,
		") %*c %*d %*d %*d %*d %*d %*u %*u %*u %*u %*u %llu %llu "
		"%*d %*d %*d %*d %*d %*d %llu %*u %llu",
		&user, &system, &began, &pages) != 4)
		return;
	p->cpu_s = (double)(user + system) / ticks;
	p->resident_bytes = (double)pages * (double)sysconf(_SC_PAGESIZE);
	boot = boot_time();
	if (boot >= 0)
		p->began_s = boot + (double)began / ticks;
}

static double
count_fds(pid_t pid)
{
	char path[64];
	double count = 0;
	struct dirent *e;
	DIR *d;

	(void)snprintf(path, sizeof(path), "/proc/%d/fd", (int)pid);
	d = opendir(path);
	if (d == NULL)
		return -1;
	while ((e = readdir(d)) != NULL)
		count += e->d_name[0] != '.';
	(void)closedir(d);
	return count;
}

void
process_usage_read(pid_t pid, struct process_usage *out)
{
	struct process_usage p = {-1, -1, -1, -1, -1};
	struct rlimit limit;

	read_stat(pid, &p);
	p.open_fds = count_fds(pid);
	if (prlimit(pid, RLIMIT_NOFILE, NULL, &limit) == 0)
		p.max_fds = (double)limit.rlim_cur;
	*out = p;
}
