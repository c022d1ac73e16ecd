/*
 * progress_meter.h - show the progress of long operations on standard error.
 *
 * On a terminal, the meter updates a single line.  With the format "json", it
 * prints JSON lines.  SIGUSR1 makes it print one line, whatever the format.  A
 * process has only one meter.
 */
#ifndef RAFTCTL_LIB_PROGRAM_OUTPUT_PROGRESS_METER_H
#define RAFTCTL_LIB_PROGRAM_OUTPUT_PROGRESS_METER_H

#include <stdint.h>

/*
 * Set the format: "text", "json" or "none"; NULL means "text".  Return -EINVAL
 * for any other word.
 */
int meter_init(const char *how);
/* Like meter_init(), for a program that must not catch SIGUSR1. */
int meter_set_format(const char *how);
void meter_begin(const char *what, uint64_t total); /* total 0: unknown */
/* Like meter_begin(), but count a `unit` such as "keys" instead of bytes. */
void meter_begin_count(const char *what, const char *unit, uint64_t total);
void meter_add(uint64_t bytes);
void meter_poke(void); /* print a line if SIGUSR1 has requested it */
void meter_hide(void); /* call this before printing anything else */
void meter_end(void);

#endif
