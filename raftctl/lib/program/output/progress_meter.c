/*
 * progress_meter.c - show the progress of long operations.
 */
#include "raftctl/lib/program/output/progress_meter.h"

#include <errno.h>
#include <jansson.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"

#define TERMINAL_MS 200
#define JSON_MS 1000
#define COLUMNS 60

static volatile sig_atomic_t is_requested;

static struct {
	const char *what; /* name of the current operation; NULL: none */
	const char *unit; /* NULL: bytes */
	uint64_t done, total;
	uint64_t began_ms, printed_ms;
	bool is_terminal, is_json;
	bool drawn; /* the terminal shows a progress line */
} progress;

static void
requested_cb(int sig)
{
	(void)sig;
	is_requested = 1;
}

int
meter_set_format(const char *how)
{
	if (how != NULL && strcmp(how, "text") != 0 &&
	    strcmp(how, "json") != 0 && strcmp(how, "none") != 0)
		return -EINVAL;
	progress.is_json = how != NULL && strcmp(how, "json") == 0;
	progress.is_terminal = !progress.is_json &&
			       (how == NULL || strcmp(how, "text") == 0) &&
			       isatty(STDERR_FILENO) == 1;
	return 0;
}

int
meter_init(const char *how)
{
	/* Without SA_RESTART, the signal interrupts a blocked read, so that the
	 * line is printed immediately. */
	struct sigaction sa = {.sa_handler = requested_cb};

	(void)sigemptyset(&sa.sa_mask);
	(void)sigaction(SIGUSR1, &sa, NULL);
	return meter_set_format(how);
}

static void
print_json_progress(uint64_t ms, bool done)
{
	json_t *o = json_pack("{s:s,s:I,s:o,s:f,s:b}", "what", progress.what,
	    progress.unit != NULL ? progress.unit : "bytes",
	    (json_int_t)progress.done, "total",
	    progress.total > 0 ? json_integer((json_int_t)progress.total)
			       : json_null(),
	    "seconds", (double)ms / 1e3, "done", (int)done);

	(void)json_dumpf(o, stderr, JSON_COMPACT | JSON_REAL_PRECISION(6));
	(void)fputc('\n', stderr);
	json_decref(o);
}

static void
print_text_progress(uint64_t ms, const char *end)
{
	const bool is_bytes = progress.unit == NULL;
	const char *unit = is_bytes ? "MB" : progress.unit;
	const double scale = is_bytes ? 1e6 : 1;
	const double done = (double)progress.done / scale;
	const int digits = is_bytes ? 1 : 0;
	char line[COLUMNS + 1];
	int n;

	n = snprintf(line, sizeof(line), "%s: %.*f %s", progress.what, digits,
	    done, unit);
	if (progress.total > 0)
		n += snprintf(line + n, sizeof(line) - (size_t)n,
		    " of %.*f, %d%%", digits, (double)progress.total / scale,
		    (int)(100 * (double)progress.done /
			  (double)progress.total));
	if (ms > 0 && n < COLUMNS)
		(void)snprintf(line + n, sizeof(line) - (size_t)n,
		    ", %.*f %s/s", digits, done * 1e3 / (double)ms, unit);
	fprintf(
	    stderr, "%s%-*s%s", *end == '\0' ? "\r" : "", COLUMNS, line, end);
}

void
meter_poke(void)
{
	if (is_requested == 0 || progress.what == NULL)
		return;
	is_requested = 0;
	if (progress.drawn)
		(void)fputc('\r', stderr);
	print_text_progress(mono_ms() - progress.began_ms, "\n");
	progress.drawn = false;
}

void
meter_begin(const char *what, uint64_t total)
{
	meter_begin_count(what, NULL, total);
}

void
meter_begin_count(const char *what, const char *unit, uint64_t total)
{
	progress.what = what;
	progress.unit = unit;
	progress.done = 0;
	progress.total = total;
	progress.began_ms = progress.printed_ms = mono_ms();
}

void
meter_add(uint64_t bytes)
{
	uint64_t now, wait = progress.is_json ? JSON_MS : TERMINAL_MS;

	progress.done += bytes;
	meter_poke();
	if (!progress.is_json && !progress.is_terminal)
		return;
	now = mono_ms();
	if (progress.what == NULL || now - progress.printed_ms < wait)
		return;
	progress.printed_ms = now;
	if (progress.is_json) {
		print_json_progress(now - progress.began_ms, false);
	} else {
		print_text_progress(now - progress.began_ms, "");
		progress.drawn = true;
	}
}

void
meter_hide(void)
{
	if (progress.drawn)
		fprintf(stderr, "\r%*s\r", COLUMNS, "");
	progress.drawn = false;
}

void
meter_end(void)
{
	if (progress.what == NULL)
		return;
	if (progress.is_json)
		print_json_progress(mono_ms() - progress.began_ms, true);
	meter_hide();
	progress.what = NULL;
}
