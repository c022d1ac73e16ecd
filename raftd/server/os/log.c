/*
 * log.c - write raftd's log: one event per line on stderr, as key=value.
 */
#include "raftd/server/os/log.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/utf8.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/server/os/log_thread.h"

static enum host_log_level level_max = HOST_INFO;
static char group[48]; /* "in=NAME " or "" */
static uint64_t lost;  /* number of lines that could not be written */

static const char *const level_name[] = {
    [HOST_ERROR] = "error",
    [HOST_WARN] = "warn",
    [HOST_INFO] = "info",
    [HOST_DEBUG] = "debug",
};

void
log_level_set(enum host_log_level level)
{
	level_max = level;
}

void
log_group_set(const char *name, uint32_t id)
{
	if (name != NULL)
		(void)snprintf(group, sizeof(group), "in=%s ", name);
	else
		(void)snprintf(group, sizeof(group), "in=%" PRIu32 " ", id);
}

size_t
log_format(char *buf, size_t size, uint64_t time_ms, enum host_log_level level,
    const char *fields)
{
	time_t s = (time_t)(time_ms / 1000);
	struct tm tm;
	char ts[32];
	size_t len;
	int n;

	if (gmtime_r(&s, &tm) == NULL ||
	    strftime(ts, sizeof(ts), "%Y-%m-%dT%H:%M:%S", &tm) == 0)
		(void)snprintf(ts, sizeof(ts), "?");
	n = snprintf(buf, size, "ts=%s.%03uZ level=%s %s%s\n", ts,
	    (unsigned)(time_ms % 1000), level_name[level], group, fields);
	len = n < 0 ? 0 : (size_t)n;
	if (len >= size)
		len = size - 1;
	/* A truncated line must end with a newline, too. */
	if (len > 0)
		buf[len - 1] = '\n';
	return len;
}

/*
 * Return whether stderr is the systemd journal, which understands priorities;
 * see systemd.exec(5).
 */
static bool
is_journal(void)
{
	static int is = -1;
	const char *stream = getenv("JOURNAL_STREAM");
	unsigned long long dev, ino;
	struct stat st;

	if (is < 0)
		is = stream != NULL &&
		     sscanf(stream, "%llu:%llu", &dev, &ino) == 2 &&
		     fstat(STDERR_FILENO, &st) == 0 && st.st_dev == dev &&
		     st.st_ino == ino;
	return is != 0;
}

/* Write a line.  Return false if it was not written. */
static bool
write_line(uint64_t time_ms, enum host_log_level level, const char *fields)
{
	static const char *const priority[] = {
	    [HOST_ERROR] = "<3>",
	    [HOST_WARN] = "<4>",
	    [HOST_INFO] = "<6>",
	    [HOST_DEBUG] = "<7>",
	};
	struct pollfd p = {.fd = STDERR_FILENO, .events = POLLOUT};
	char line[LOG_LINE_MAX];
	size_t len = 0;

	if (poll(&p, 1, 0) == 0)
		return false;
	if (is_journal()) {
		len = strlen(priority[level]);
		memcpy(line, priority[level], len);
	}
	len +=
	    log_format(line + len, sizeof(line) - len, time_ms, level, fields);
	/* A failed write cannot be logged, so the caller counts the line as
	 * lost. */
	return write(STDERR_FILENO, line, len) == (ssize_t)len;
}

/* Write a line, after a report of the lines that were lost before it. */
static void
write_cb(uint64_t time_ms, enum host_log_level level, const char *fields,
    uint64_t dropped)
{
	char note[64];

	lost += dropped;
	if (lost > 0) {
		(void)snprintf(
		    note, sizeof(note), "event=log.lost lines=%" PRIu64, lost);
		if (write_line(time_ms, HOST_WARN, note))
			lost = 0;
	}
	if (!write_line(time_ms, level, fields))
		lost++;
}

/* Return whether a thread writes the lines.  Start it if stderr is a file. */
static bool
uses_thread(void)
{
	static int uses = -1;
	struct stat st;

	/* Call is_journal() here first, because getenv(3) is not safe on the
	 * other thread. */
	if (uses < 0)
		uses = !is_journal() && fstat(STDERR_FILENO, &st) == 0 &&
		       S_ISREG(st.st_mode) && log_thread_start(write_cb) == 0;
	return uses != 0;
}

static void
add_line(enum host_log_level level, const char *fields)
{
	if (uses_thread())
		log_thread_add(wall_ms(), level, fields);
	else
		write_cb(wall_ms(), level, fields, 0);
}

void
log_fields(enum host_log_level level, const char *fields)
{
	if (level > level_max)
		return;
	add_line(level, fields);
	log_wait();
}

void
log_queue(enum host_log_level level, const char *fmt, ...)
{
	char fields[LOG_LINE_MAX];
	va_list ap;

	if (level > level_max)
		return;
	va_start(ap, fmt);
	(void)vsnprintf(fields, sizeof(fields), fmt, ap);
	va_end(ap);
	add_line(level, fields);
}

void
log_wait(void)
{
	log_thread_wait();
}

void
log_event(enum host_log_level level, const char *fmt, ...)
{
	char fields[LOG_LINE_MAX];
	va_list ap;

	if (level > level_max)
		return;
	va_start(ap, fmt);
	(void)vsnprintf(fields, sizeof(fields), fmt, ap);
	va_end(ap);
	log_fields(level, fields);
}

/*
 * Return the index of this line in the list of recent lines.  If it is not in
 * the list, return the index of the oldest line.
 */
static unsigned
find_recent(const struct log_recent *r, const char *fields)
{
	unsigned at = 0;

	for (unsigned i = 0; i < LOG_RECENT_LINES; i++) {
		if (strcmp(r->line[i].fields, fields) == 0)
			return i;
		if (r->line[i].at_ns < r->line[at].at_ns)
			at = i;
	}
	return at;
}

void
log_once_per_minute(
    struct log_recent *r, enum host_log_level level, const char *fmt, ...)
{
	char fields[sizeof(r->line[0].fields)];
	uint64_t t = boot_ns();
	unsigned i;
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(fields, sizeof(fields), fmt, ap);
	va_end(ap);
	i = find_recent(r, fields);
	if (strcmp(r->line[i].fields, fields) != 0) {
		memcpy(r->line[i].fields, fields, sizeof(fields));
		r->line[i].more = 0;
	} else if (t - r->line[i].at_ns < LOG_RECENT_NS) {
		r->line[i].more++;
		return;
	}
	r->line[i].at_ns = t;
	if (r->line[i].more > 0)
		log_event(level, "%s more=%" PRIu64, fields, r->line[i].more);
	else
		log_fields(level, fields);
	r->line[i].more = 0;
}

static bool
is_plain(struct mp_span value)
{
	for (size_t i = 0; i < value.len; i++) {
		const uint8_t c = value.p[i];

		if (c <= ' ' || c >= 0x7f || c == '"' || c == '\\' || c == '=')
			return false;
	}
	return value.len > 0;
}

bool
log_limit_count(struct log_limit *l, unsigned max, uint64_t now_ns)
{
	if (now_ns - l->since_ns >= 1000000000) {
		l->since_ns = now_ns;
		l->lines = 0;
	}
	if (l->lines >= max)
		return false;
	l->lines++;
	return true;
}

const char *
log_quote(char *buf, size_t size, const char *value)
{
	return log_quote_bytes(buf, size, mp_span(value, strlen(value)));
}

const char *
log_quote_bytes(char *buf, size_t size, struct mp_span value)
{
	size_t len = 0;

	if (size < 8) {
		if (size > 0)
			buf[0] = '\0';
		return buf;
	}
	if (is_plain(value) && value.len < size) {
		memcpy(buf, value.p, value.len);
		buf[value.len] = '\0';
		return buf;
	}
	buf[len++] = '"';
	/* Reserve 4 bytes for the longest escape, and 2 for the quote and the
	 * NUL. */
	for (size_t i = 0; i < value.len && len + 6 <= size; i++) {
		const uint8_t *p = value.p + i;
		/* An invalid byte would make grep(1) call the log binary. */
		const size_t n = utf8_printable_len(p, value.len - i);

		if (*p == '"' || *p == '\\') {
			buf[len++] = '\\';
			buf[len++] = (char)*p;
		} else if (*p == '\n') {
			buf[len++] = '\\';
			buf[len++] = 'n';
		} else if (n == 0) {
			len += (size_t)snprintf(
			    buf + len, size - len, "\\x%02x", *p);
		} else {
			memcpy(buf + len, p, n);
			len += n;
			i += n - 1;
		}
	}
	buf[len++] = '"';
	buf[len] = '\0';
	return buf;
}

int
log_start_failed(int status, const char *cause)
{
	return log_start_advice(status, cause, NULL);
}

int
log_start_advice(int status, const char *cause, const char *advice)
{
	char quoted[400], quoted_advice[440] = "";

	if (advice != NULL)
		(void)log_quote(quoted_advice, sizeof(quoted_advice), advice);
	log_event(HOST_ERROR, "event=start.failed status=%d cause=%s%s%s",
	    status, log_quote(quoted, sizeof(quoted), cause),
	    advice != NULL ? " advice=" : "", quoted_advice);
	return status;
}
