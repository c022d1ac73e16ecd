/*
 * progress_meter.h - show the progress of long operations on standard error.
 *
 * On a terminal, the meter updates a single line.  With the format "json", it
 * prints JSON lines.  SIGUSR1 makes it print one line, whatever the format.  A
 * process has only one meter.
 */
#ifndef RAFTCTL_LIB_PROGRAM_PROGRESS_METER_H
#define RAFTCTL_LIB_PROGRAM_PROGRESS_METER_H

#include <stdint.h>

/*
 * Set the format: "text", "json" or "none"; NULL means "text".  Return -EINVAL
 * for any other word.
 */
int meter_init(const char *how);
void meter_begin(const char *what, uint64_t total); /* total 0: unknown */
void meter_add(uint64_t bytes);
void meter_poke(void); /* print a line if SIGUSR1 has requested it */
void meter_hide(void); /* call this before printing anything else */
void meter_end(void);

#endif
