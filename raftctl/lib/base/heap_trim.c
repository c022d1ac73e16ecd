/*
 * heap_trim.c - return the free pages of the heap to the kernel.
 */
#include "raftctl/lib/base/heap_trim.h"

#include <malloc.h>
#include <stdint.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <unistd.h>

void
heap_trim(void)
{
	extern char end; /* of the program's data; the heap follows */
	const uintptr_t page = (uintptr_t)getpagesize();
	const uintptr_t from = roundup((uintptr_t)&end, page),
			to = (uintptr_t)sbrk(0);

	/*
	 * The kernel would soon fill the holes again, to make huge pages of
	 * them.  Existing huge pages stay, and a growing heap gets new ones.
	 */
	if (to > from)
		(void)madvise((void *)from, to - from, MADV_NOHUGEPAGE);
	(void)malloc_trim(0);
}
