/*
 * large_pages.c - use large pages for memory.
 */
#include "raftctl/lib/program/large_pages.h"

#include <malloc.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/auxv.h>
#include <unistd.h>

#include "raftctl/lib/program/child.h"

#define TUNABLES "GLIBC_TUNABLES"
#define STEP (32 << 20)

void
heap_init(char **argv)
{
	const char *path = (const char *)getauxval(AT_EXECFN);

	/* glibc removes GLIBC_TUNABLES from the environment of a privileged
	 * program, such as a setuid one.  Do not re-execute such a program,
	 * because it would loop forever. */
	if (getenv(TUNABLES) == NULL && getauxval(AT_SECURE) == 0 &&
	    path != NULL &&
	    setenv(TUNABLES, "glibc.malloc.hugetlb=1", 1) == 0) {
		/* Restore the initial signals and limits, because child.c in
		 * the restarted program will save the state that it finds as
		 * the initial state. */
		child_restore();
		(void)execv(path, argv);
		(void)signal(SIGCHLD, SIG_DFL);
	}
	/* Do not return freed memory to the kernel, because the kernel would
	 * have to clear it before the next use. */
	(void)mallopt(M_TOP_PAD, STEP);
	(void)mallopt(M_TRIM_THRESHOLD, 2 * STEP);
	(void)mallopt(M_MMAP_THRESHOLD, STEP);
}
