/*
 * standard_streams.h - open missing standard streams.
 */
#ifndef RAFTCTL_LIB_PROGRAM_STANDARD_STREAMS_H
#define RAFTCTL_LIB_PROGRAM_STANDARD_STREAMS_H

/*
 * If descriptor 0, 1 or 2 is closed, open /dev/null in its place.  For example,
 * ssh(1) or `>&-` can leave these descriptors closed.  Call this function first
 * in main().  Otherwise, the next log file or socket would get the descriptor
 * of a standard stream, and other code would mistake it for that stream.
 *
 * Standard input is opened only for writing, and the other two only for
 * reading.  Therefore, using one of these streams fails, as it would if the
 * descriptor were closed.
 */
void streams_init(void);

#endif
