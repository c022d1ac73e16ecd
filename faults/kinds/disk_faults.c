/*
 * disk_faults.c - faults of a server's disk.
 *
 * With `raftlab up --disk`, the disk of each server is a FUSE file system that
 * accepts commands, see faults/disk/disk_orders.h.  Without such disks, the
 * faults `slow` and `eio` use strace(1) to delay the server's system calls or
 * make them fail.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "faults/disk/disk_orders.h"
#include "faults/kinds/fault.h"
#include "faults/lab/spawn.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/text_file.h"
#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/program/child.h"

#define SLOW_MS 100
#define SLOW_MAX_MS 60000
#define STALL_US (365ull * 24 * 3600 * 1000000)
#define ATTACH_MAX_MS 3000
#define BALLAST "ballast"

enum disk_what {
	FULL,
	SLOW,
	STALL,
	EIO_CALLS,
	CORRUPT,
	POWERLOSS,
	TORN,
	WHATS
};

/* Arguments that a fault accepts after the server's ID. */
enum word { WORD_TIME = 1, WORD_CALL = 2, WORD_SHARE = 4, WORD_NAMES = 8 };

static const struct {
	const char *name;
	bool wants_disk;
	unsigned words;
	const char *calls; /* calls that are affected by default */
} whats[WHATS] = {
    {"full", true, 0, ""},
    {"slow", false, WORD_TIME | WORD_CALL | WORD_SHARE, "fdatasync,fsync"},
    {"stall", true, 0, ""},
    {"eio", false, WORD_CALL | WORD_SHARE, "fdatasync,fsync"},
    {"corrupt", true, WORD_CALL | WORD_SHARE, "pwrite64"},
    {"powerloss", true, 0, ""},
    {"torn", true, WORD_NAMES, ""},
};

static const struct {
	const char *name;
	enum disk_call call;
	bool has_data;
} calls[] = {
    {"fdatasync", CALL_FDATASYNC, false},
    {"fsync", CALL_FSYNC, false},
    {"pwrite64", CALL_WRITE, true},
    {"pwritev", CALL_WRITE, true},
    {"pread64", CALL_READ, true},
    {"openat", CALL_OPEN, false},
    {"ftruncate", CALL_TRUNCATE, false},
    {"renameat", CALL_RENAME, false},
    {"unlinkat", CALL_UNLINK, false},
    {"mkdirat", CALL_MKDIR, false},
    {"getdents64", CALL_LIST, false},
};
#define CALLS (sizeof(calls) / sizeof(calls[0]))

static enum disk_what
what_of(const struct fault *f)
{
	int i = 0;

	while (i + 1 < WHATS &&
	       strncmp(f->detail, whats[i].name, strlen(whats[i].name)) != 0)
		i++;
	return (enum disk_what)i;
}

/*
 * Parse `word` as an argument of the disk fault, and store its value in `f`.
 * Return false if the argument is invalid for this fault.
 */
static bool
take_word(struct fault *f, enum disk_what what, const char *word)
{
	unsigned words = whats[what].words;
	uint64_t ms;

	if ((words & WORD_TIME) != 0 && units_duration_ms(word, &ms) == 0 &&
	    ms > 0 && ms <= SLOW_MAX_MS) {
		f->delay_us = ms * 1000;
		return true;
	}
	if ((words & WORD_SHARE) != 0 && strchr(word, '%') != NULL)
		return parse_percent(word, &f->ppm, NULL) == 0;
	if ((words & WORD_NAMES) != 0 && strcmp(word, "names") == 0) {
		(void)snprintf(f->word, sizeof(f->word), "%s", word);
		return true;
	}
	for (size_t i = 0; (words & WORD_CALL) != 0 && i < CALLS; i++)
		if (strcmp(word, calls[i].name) == 0 &&
		    (what != CORRUPT || calls[i].has_data)) {
			(void)snprintf(f->word, sizeof(f->word), "%s", word);
			return true;
		}
	return false;
}

int
disk_parse(const struct lab *lab, struct fault *f, int argc, char *const argv[],
    struct errtext *et)
{
	int what = 0, ret;
	size_t len;

	if ((ret = parse_count(f, argc, 2, 5, et)) < 0)
		return ret;
	while (what < WHATS && strcmp(argv[0], whats[what].name) != 0)
		what++;
	if (what == WHATS)
		return errtext(
		    et, -EINVAL, "unknown disk fault: '%s'", argv[0]);
	if ((ret = links_server(lab->count, argv[1], &f->server, et)) < 0)
		return ret;
	f->delay_us = what == SLOW ? SLOW_MS * 1000 : 0;
	f->ppm = PPM;
	(void)snprintf(f->word, sizeof(f->word), "%s", whats[what].calls);
	len = (size_t)snprintf(
	    f->detail, sizeof(f->detail), "%s %.16s", argv[0], argv[1]);
	for (int i = 2; i < argc; i++) {
		if (!take_word(f, (enum disk_what)what, argv[i]))
			return errtext(et, -EINVAL,
			    "'%s' cannot be used with 'disk %s'", argv[i],
			    argv[0]);
		len += (size_t)snprintf(f->detail + len,
		    sizeof(f->detail) - len, " %.16s", argv[i]);
	}
	(void)snprintf(f->mechanism, sizeof(f->mechanism), "%s",
	    lab->disk ? "fuse" : "strace");
	if (lab->disk)
		return 0;
	if (whats[what].wants_disk || f->ppm != PPM)
		return errtext(et, -ENOTSUP,
		    "'disk %s' needs a lab with disks: start a lab with "
		    "'raftlab up --disk SIZE'",
		    f->detail);
	return child_is_executable("strace")
		   ? 0
		   : errtext(et, -ENOTSUP, "strace is not installed");
}

/* ---- lab disks ----------------------------------------------------------- */

static void
mount_path(
    const struct lab_faults *s, const struct fault *f, char path[PATH_MAX])
{
	if (snprintf(path, PATH_MAX, "%s/%u.disk", s->lab.dir, f->server) >=
	    PATH_MAX)
		path[0] = '\0';
}

static int
send_order(
    const struct lab_faults *s, const struct fault *f, struct disk_order *o)
{
	char path[PATH_MAX];
	int fd, ret;

	mount_path(s, f, path);
	fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	ret = ioctl(fd, DISK_ORDER, o) < 0 ? -errno : 0;
	(void)close(fd);
	return ret;
}

/* Fill the whole disk, including space that fallocate(2) cannot allocate. */
static int
fill_disk(const struct lab_faults *s, const struct fault *f)
{
	static const char zeros[4096];
	char path[PATH_MAX], name[PATH_MAX + 16];
	off_t len = 0;
	int fd, ret = 0;

	mount_path(s, f, path);
	(void)snprintf(name, sizeof(name), "%s/" BALLAST, path);
	fd = open(name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0)
		return -errno;
	for (off_t step = 64 << 20; step >= 4096; step /= 2)
		while (fallocate(fd, 0, len, step) == 0)
			len += step;
	while (pwrite(fd, zeros, sizeof(zeros), len) == sizeof(zeros))
		len += (off_t)sizeof(zeros);
	if (errno != ENOSPC)
		ret = -errno;
	if (fsync(fd) < 0 && ret == 0 && errno != ENOSPC)
		ret = -errno;
	(void)close(fd);
	return ret;
}

/*
 * Delete the file that fills the disk, and sync, because the space becomes free
 * only after the sync.
 */
static int
free_disk(const struct lab_faults *s, const struct fault *f)
{
	char path[PATH_MAX];
	int fd, ret = 0;

	mount_path(s, f, path);
	fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return errno == ENOTCONN || errno == ENOENT ? 0 : -errno;
	if ((unlinkat(fd, BALLAST, 0) < 0 && errno != ENOENT) || fsync(fd) < 0)
		ret = -errno;
	(void)close(fd);
	return ret == -ENOTCONN ? 0 : ret;
}

static int
set_rule(const struct lab_faults *s, const struct fault *f, enum disk_what what)
{
	struct disk_order o = {.what = ORDER_RULE,
	    .rule = what == EIO_CALLS ? RULE_FAIL
		    : what == CORRUPT ? RULE_CORRUPT
				      : RULE_DELAY,
	    .ppm = (uint32_t)f->ppm,
	    .delay_us = what == STALL ? STALL_US : f->delay_us,
	    .seed = f->id};
	const char *words = f->word;

	if (what == STALL)
		o.calls = CALLS_CHANGING;
	while (*words != '\0') {
		size_t len;
		const char *word = units_item(&words, &len);

		for (size_t i = 0; i < CALLS; i++)
			if (strlen(calls[i].name) == len &&
			    memcmp(calls[i].name, word, len) == 0)
				o.calls |= calls[i].call;
		words += *words == ',';
	}
	return send_order(s, f, &o);
}

static int
lose_power(struct lab_faults *s, struct fault *f, enum disk_what what)
{
	bool with_names = strcmp(f->word, "names") == 0;
	struct disk_order o = {.what = ORDER_LOSE,
	    .seed = f->id,
	    .sectors_ppm = what == TORN ? ORDER_PPM / 2 : 0,
	    .names_ppm = with_names ? ORDER_PPM / 2 : 0};
	int ret;

	/* Set f->undo and write it to the journal before the power loss, so
	 * that the undo function knows that it must restart the server. */
	(void)snprintf(f->undo, sizeof(f->undo), "serve");
	ret = journal_put(s, f, NULL);
	if (ret < 0)
		return ret;
	/* Suspend the server before its disk fails, so that the server cannot
	 * report the errors to clients or other servers. */
	if (kill(f->target, SIGSTOP) < 0)
		return -errno;
	ret = send_order(s, f, &o);
	if (kill(f->target, SIGKILL) < 0 && ret == 0)
		ret = -errno;
	if (ret == 0)
		ret = proc_wait_gone(f->target, f->target_start, 10000);
	if (what == TORN)
		(void)snprintf(f->detail, sizeof(f->detail),
		    with_names
			? "torn %u: kept %u of %u sectors, %u of %u names"
			: "torn %u: kept %u of %u sectors",
		    f->server, o.sectors_kept, o.sectors, o.names_kept,
		    o.names);
	return ret;
}

static int
restart_server(struct lab_faults *s, struct fault *f, struct errtext *et)
{
	if (proc_is(f->target, f->target_start)) {
		(void)kill(f->target, SIGKILL);
		(void)proc_wait_gone(f->target, f->target_start, 10000);
	}
	return start_undo(s, f, et);
}

/* ---- strace -------------------------------------------------------------- */

/* Replace this process with strace.  Does not return. */
static void
become_strace(const struct fault *f, pid_t target)
{
	char trace[80], inject[160], pid[16];

	(void)snprintf(pid, sizeof(pid), "%d", (int)target);
	(void)snprintf(trace, sizeof(trace), "trace=%s", f->word);
	if (f->delay_us > 0)
		(void)snprintf(inject, sizeof(inject),
		    "inject=%s:delay_enter=%llu", f->word,
		    (unsigned long long)f->delay_us);
	else
		(void)snprintf(
		    inject, sizeof(inject), "inject=%s:error=EIO", f->word);
	(void)prctl(PR_SET_PDEATHSIG, SIGTERM);
	child_restore();
	(void)execlp("strace", "strace", "-q", "-f", "-o", "/dev/null", "-e",
	    trace, "-e", inject, "-p", pid, (char *)NULL);
	_exit(127);
}

static void
end_cb(int number)
{
	(void)number;
	while (waitpid(-1, NULL, 0) > 0)
		continue;
	_exit(0);
}

static void
strace_body(const struct lab_faults *s, const struct fault *f)
{
	uint64_t start;
	pid_t target;

	(void)signal(SIGTERM, end_cb);
	do {
		pid_t child;

		target = helper_wait_server(s, f, &start);
		child = fork();
		if (child == 0)
			become_strace(f, target);
		while (
		    child > 0 && waitpid(child, NULL, 0) < 0 && errno == EINTR)
			continue;
		/* helper_stop() also sends SIGTERM to strace, which then
		 * detaches from the server.  end_cb() waits for strace to
		 * exit. */
	} while (!proc_is(target, start));
}

/* Return true if a tracer such as strace is attached to process `pid`. */
static bool
is_traced(pid_t pid)
{
	char text[1024];
	const char *field =
	    strstr(text_peek(text, sizeof(text), "/proc/%d/status", (int)pid),
		"TracerPid:");

	return field != NULL && strtol(strchr(field, ':') + 1, NULL, 10) != 0;
}

static int
start_strace(struct lab_faults *s, struct fault *f, struct errtext *et)
{
	uint64_t end = mono_ms() + ATTACH_MAX_MS;
	int ret = helper_start(s, f, strace_body, et);

	while (ret == 0 && proc_is(f->target, f->target_start) &&
	       !is_traced(f->target)) {
		if (mono_ms() > end || !proc_is(f->helper, f->helper_start))
			return errtext(et, -EPERM,
			    "strace needs root to trace server %u", f->server);
		sleep_ms(5);
	}
	return ret;
}

int
disk_apply(struct lab_faults *s, struct fault *f, struct errtext *et)
{
	enum disk_what what = what_of(f);
	int ret;

	if (!s->lab.disk)
		return start_strace(s, f, et);
	if (geteuid() != 0)
		return errtext(
		    et, -EPERM, "'disk %s' needs root", whats[what].name);
	if (what == FULL)
		ret = fill_disk(s, f);
	else if (what == POWERLOSS || what == TORN)
		ret = lose_power(s, f, what);
	else
		ret = set_rule(s, f, what);
	if (ret == -ENOTTY || ret == -ENOTCONN)
		return errtext(et, -ENOTSUP,
		    "the disk of server %u is not mounted", f->server);
	if (ret < 0)
		return errtext(et, ret, "cannot apply 'disk %s': %s",
		    whats[what].name, strerror(-ret));
	return 0;
}

/*
 * End the fault on the disk.  If the process that serves the disk has died,
 * there is nothing to end.
 */
static int
end_orders(struct lab_faults *s, struct fault *f, struct errtext *et)
{
	struct disk_order o = {.what = ORDER_SERVE};
	int ret = send_order(s, f, &o);

	if (ret == 0 || ret == -ENOTTY || ret == -ENOTCONN || ret == -ENOENT)
		return 0;
	return errtext(et, ret,
	    "cannot end the fault on the disk of server %u: %s", f->server,
	    strerror(-ret));
}

int
disk_undo(struct lab_faults *s, struct fault *f, struct errtext *et)
{
	enum disk_what what = what_of(f);
	int ret;

	if (!s->lab.disk) {
		helper_stop(f);
		/* the server exits after a failed write, so start it again */
		if (f->helper != 0 && what == EIO_CALLS)
			return start_undo(s, f, et);
		return 0;
	}
	if ((ret = end_orders(s, f, et)) < 0)
		return ret;
	if (what == FULL && (ret = free_disk(s, f)) < 0)
		return errtext(et, ret,
		    "cannot free space on the disk of server %u: %s", f->server,
		    strerror(-ret));
	if (what == POWERLOSS || what == TORN)
		return f->undo[0] != '\0' ? restart_server(s, f, et) : 0;
	return what == STALL || what == SLOW ? 0 : start_undo(s, f, et);
}
