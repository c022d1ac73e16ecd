/*
 * flush_output.h - flush standard output before the program exits.
 */
#ifndef RAFTCTL_LIB_PROGRAM_OUTPUT_FLUSH_OUTPUT_H
#define RAFTCTL_LIB_PROGRAM_OUTPUT_FLUSH_OUTPUT_H

/*
 * Flush standard output.  Return 0, or -errno if some output could not be
 * written.  If the reader of a pipe has exited, that is not an error: return 0.
 */
int flush_output(void);

#endif
