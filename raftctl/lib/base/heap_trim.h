/*
 * heap_trim.h - return the free pages of the heap to the kernel.
 */
#ifndef RAFTCTL_LIB_BASE_HEAP_TRIM_H
#define RAFTCTL_LIB_BASE_HEAP_TRIM_H

/* Trimming blocks malloc(3), so it must free at least this much. */
#define HEAP_TRIM_MIN (8u << 20)

void heap_trim(void);

#endif
