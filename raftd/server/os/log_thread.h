/*
 * log_thread.h - pass log lines to a thread, because a write to a file can
 * block although poll(2) reports the file as writable.
 *
 * The caller adds lines and then waits for them, so that they are in the file
 * before a client sees the result of the events.  If one line takes
 * LOG_THREAD_WAIT_NS, the file counts as blocked, and the caller stops waiting
 * until the thread has caught up.
 *
 * Limits: LOG_THREAD_LINES_MAX queued lines.  A further line waits for room.
 * If the file is blocked, the line is counted and dropped.
 *
 * Threads: the event thread.  A process has one log thread, which never exits.
 */
#ifndef RAFTD_SERVER_OS_LOG_THREAD_H
#define RAFTD_SERVER_OS_LOG_THREAD_H

#include "raftd/server/os/log.h"

#define LOG_THREAD_WAIT_NS 100000000ull
#define LOG_THREAD_FLUSH_NS 30000000000ull
#define LOG_THREAD_LINES_MAX 256

/* Write a line.  `dropped` counts the missing lines directly before it. */
typedef void log_write_cb(uint64_t time_ms, enum host_log_level,
    const char *fields, uint64_t dropped);

/* Start the thread.  Return 0 or -errno. */
int log_thread_start(log_write_cb *);
/* Queue a line.  The thread may sleep until the next wait. */
void log_thread_add(uint64_t time_ms, enum host_log_level, const char *fields);
/* Wait for the queued lines, unless the file is blocked. */
void log_thread_wait(void);
/*
 * Wait up to LOG_THREAD_FLUSH_NS for the queued lines, if any.  exit(3) calls
 * this function, but _exit(2) does not.
 */
void log_thread_flush(void);

#endif
