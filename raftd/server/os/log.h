/*
 * log.h - write raftd's log: one event per line on stderr, as key=value.
 *
 *	ts=2031-01-31T12:00:00.123Z level=info event=leader group=1 term=7
 *
 * Each line is one write of at most LOG_LINE_MAX bytes, and is written only if
 * the write cannot block.  If the process that reads stderr stalls, lines are
 * lost, but the event thread never waits.  Lost lines are counted, and reported
 * when the reader resumes.  In the systemd journal, each line has the priority
 * of its level.  If stderr is a file, log_thread.h writes the lines.
 *
 * Threads: the event thread.
 */
#ifndef RAFTD_SERVER_OS_LOG_H
#define RAFTD_SERVER_OS_LOG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftd/host/host.h"

/*
 * If poll(2) reports that a pipe is writable, the pipe accepts this number of
 * bytes without blocking (PIPE_BUF).
 */
#define LOG_LINE_MAX 4096

void log_level_set(enum host_log_level);
/*
 * Add the group to each line: in=NAME, or in=NUMBER if `name` is NULL.  Only
 * processes that serve one of several groups call this function.
 */
void log_group_set(const char *name, uint32_t id);

/* Write a line.  `fields` is "event=... key=value", without ts and level. */
void log_fields(enum host_log_level, const char *fields);
void log_event(enum host_log_level, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
/*
 * Like log_event(), but a log file may lack the line until log_wait() or the
 * next other line.  Use this pair if each request has a line, because a wait
 * costs two switches between threads.
 */
void log_queue(enum host_log_level, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
void log_wait(void);

/*
 * Write the value of a field to `buf`, and return `buf`.  A single plain word
 * is copied unchanged.  Other values are quoted, with \" \\ \n and \xHH as
 * escapes.  Long values are truncated to fit the buffer.
 */
const char *log_quote(char *buf, size_t size, const char *value);
/* Do the same for bytes that can contain a NUL. */
const char *log_quote_bytes(char *buf, size_t size, struct mp_span value);

/* Log why raftd cannot start, and return the given exit status. */
int log_start_failed(int status, const char *cause);
/* Do the same, and add the field `advice` unless it is NULL. */
int log_start_advice(int status, const char *cause, const char *advice);

/*
 * Rate limit for log lines that untrusted clients can trigger.  Lines above the
 * limit are dropped.
 */
struct log_limit {
	uint64_t since_ns;
	unsigned lines;
};
/*
 * Count a line.  Return false if the line exceeds the limit and must be
 * dropped.
 */
bool log_limit_count(struct log_limit *, unsigned max, uint64_t now_ns);

#define LOG_RECENT_LINES 16 /* number of lines in struct log_recent */
/* Minimum interval between two identical lines from log_once_per_minute(). */
#define LOG_RECENT_NS 60000000000ull
/*
 * A list of recently logged lines, for events that clients or other servers can
 * trigger repeatedly.  log_once_per_minute() writes the same line at most once
 * a minute.  When it writes the line again, it adds the number of suppressed
 * repeats.
 */
struct log_recent {
	struct {
		char fields[800];
		uint64_t at_ns, more;
	} line[LOG_RECENT_LINES];
};
void log_once_per_minute(struct log_recent *, enum host_log_level,
    const char *fmt, ...) __attribute__((format(printf, 3, 4)));

/*
 * Format a line without writing it, and return its length including the
 * newline.
 */
size_t log_format(char *buf, size_t size, uint64_t time_ms, enum host_log_level,
    const char *fields);

#endif
