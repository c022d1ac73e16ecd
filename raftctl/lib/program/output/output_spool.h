/*
 * output_spool.h - write to a pipe without waiting for its reader.
 *
 * Output that the pipe does not accept waits in an unnamed file in $TMPDIR.
 * If that file cannot be created or is full, the functions wait for the reader.
 * The bytes always reach standard output in their order.
 *
 * Only output.c uses this module, see output_read_ahead().
 */
#ifndef RAFTCTL_LIB_PROGRAM_OUTPUT_OUTPUT_SPOOL_H
#define RAFTCTL_LIB_PROGRAM_OUTPUT_OUTPUT_SPOOL_H

#include <stddef.h>

/* Append bytes to standard output.  Return 0 or -errno. */
int output_spool_write(const void *, size_t len);
/* Wait until standard output has accepted all bytes.  Return 0 or -errno. */
int output_spool_flush(void);
/* Discard the unsent bytes, and return to the initial state. */
void output_spool_reset(void);

#endif
