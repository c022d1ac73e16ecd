/*
 * standard_streams.h - open missing standard streams.
 */
#ifndef RAFTCTL_PROGRAM_STANDARD_STREAMS_H
#define RAFTCTL_PROGRAM_STANDARD_STREAMS_H

/*
 * Open /dev/null for each of the descriptors 0, 1 and 2 that is closed, as
 * after ssh(1) or `>&-`.  Call this first in main().  Otherwise, the next log
 * file or socket would get the descriptor of a standard stream, and other code
 * would mistake it for that stream.
 *
 * Standard input is opened only for writing, and the other two only for
 * reading.  Therefore, a program that uses a missing stream still gets an
 * error.
 */
void streams_init(void);

#endif
