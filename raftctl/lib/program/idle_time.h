/*
 * idle_time.h - find the times at which a process can return its memory.
 *
 * A busy process would need the memory again immediately, and its clients would
 * have to wait for heap_trim().
 */
#ifndef RAFTCTL_LIB_PROGRAM_IDLE_TIME_H
#define RAFTCTL_LIB_PROGRAM_IDLE_TIME_H

#include <stddef.h>
#include <stdint.h>

#define IDLE_PERIOD_NS UINT64_C(5000000000)

/* The start of a period.  A zeroed struct has no period yet. */
struct idle_period {
	uint64_t now_ns, cpu_ns;
};

/*
 * Begin the next period.  Return true if the process has used less than a tenth
 * of a processor in the one that ends.
 */
bool idle_end_period(struct idle_period *, uint64_t now_ns);
/* Return the resident memory that is not shared, or 0 if it is unknown. */
size_t idle_resident_bytes(void);

#endif
