/*
 * large_pages.h - use large pages for memory.
 *
 * This is for programs with a whole store in memory: raftd, and `raftsnap
 * restore`.
 *
 * Requests access random addresses of the store, so address translation takes a
 * large part of the time of a put.  With 4 KiB pages, even a small store has
 * more pages than the TLB can hold.  In addition, a starting server takes a
 * page fault for every page.  With small pages, these faults take longer than
 * reading the snapshot.
 *
 * Therefore, heap_init() makes malloc request pages of 2 MiB.  malloc reads
 * this setting from the environment before main().  The setting has no effect
 * without large pages or without glibc's malloc.
 */
#ifndef RAFTCTL_PROGRAM_LARGE_PAGES_H
#define RAFTCTL_PROGRAM_LARGE_PAGES_H

/*
 * Call this first in main().  It sets the environment for malloc and executes
 * the program again, with the same arguments and process ID.  If the
 * environment already contains settings for malloc, the program keeps those
 * settings and is not executed again.
 */
void heap_init(char **argv);

#endif
