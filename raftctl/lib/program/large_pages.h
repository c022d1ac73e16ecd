/*
 * large_pages.h - use large pages for memory.
 *
 * This module is for programs that keep the whole key-value store in memory:
 * raftd, and `raftsnap restore`.
 *
 * Each request touches random addresses in the store, so a `put` spends much of
 * its time on address translation.  With 4 KiB pages, even a small store has
 * more pages than the TLB can hold.  In addition, a server takes a page fault
 * for every page during startup.  With small pages, these faults take longer
 * than reading the snapshot.
 *
 * Therefore, heap_init() configures malloc to use pages of 2 MiB.  malloc reads
 * this setting from the environment before main().  The setting has no effect
 * if the system has no large pages or does not use glibc's malloc.
 */
#ifndef RAFTCTL_LIB_PROGRAM_LARGE_PAGES_H
#define RAFTCTL_LIB_PROGRAM_LARGE_PAGES_H

/*
 * Call this first in main().  It sets the environment for malloc and executes
 * the program again, with the same arguments and process ID.  If the
 * environment already contains settings for malloc, the program keeps those
 * settings and is not executed again.
 */
void heap_init(char **argv);

#endif
