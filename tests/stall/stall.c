/*
 * stall.c - stall.so: delay processes through LD_PRELOAD, as a busy machine
 * does.
 *
 * STALL is a list of the modes that tests/stall/run describes, and STALL_MS is
 * the length of a stall.  Time is divided into periods of four times that
 * length.  A hash of the period's number selects when its stall begins, so all
 * processes agree on that time without communicating.
 */
#include <dlfcn.h>
#include <errno.h>
#include <poll.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define ALL_PROCESSES 0
/* In mode "cpu", a process stalls in one of this many periods. */
#define PERIODS_PER_STALL 2
/* Starts stall less often, because scripts start thousands of processes. */
#define PERIODS_PER_START_STALL 24

static uint64_t length_ms;
static bool stalls_disk, stalls_cpu, stalls_all;

static uint64_t
hash(uint64_t x)
{
	x *= 0x9e3779b97f4a7c15ull;
	x = (x ^ x >> 31) * 0xbf58476d1ce4e5b9ull;
	return x ^ x >> 29;
}

/*
 * Sleep until the current stall of `pid` ends, if there is one.  Use system
 * calls, because faults-clock.so may have replaced the clock.
 */
static void
stall(pid_t pid, unsigned periods_per_stall)
{
	int saved = errno;
	struct timespec ts = {0};
	uint64_t now_ms, period, choice, begin_ms, left_ms;

	if (length_ms == 0)
		return;
	(void)syscall(SYS_clock_gettime, CLOCK_MONOTONIC, &ts);
	now_ms = (uint64_t)ts.tv_sec * 1000 + (uint64_t)ts.tv_nsec / 1000000;
	period = now_ms / (4 * length_ms);
	choice = hash(period + hash((uint64_t)pid));
	/* Leave a gap at the end, so that two stalls never merge. */
	begin_ms = period * 4 * length_ms + (choice >> 8) % (5 * length_ms / 2);
	if (choice % periods_per_stall != 0 || now_ms < begin_ms ||
	    now_ms >= begin_ms + length_ms)
		return;
	left_ms = begin_ms + length_ms - now_ms;
	ts.tv_sec = (time_t)(left_ms / 1000);
	ts.tv_nsec = (long)(left_ms % 1000 * 1000000);
	while (syscall(SYS_nanosleep, &ts, &ts) < 0 && errno == EINTR)
		continue;
	errno = saved;
}

static void
stall_process(unsigned periods_per_stall)
{
	if (stalls_all)
		stall(ALL_PROCESSES, 1);
	if (stalls_cpu)
		stall(getpid(), periods_per_stall);
}

static int
stall_and_sync(long call, int fd)
{
	if (stalls_disk || stalls_all)
		stall(ALL_PROCESSES, 1);
	return (int)syscall(call, fd);
}

__attribute__((constructor)) static void
begin(void)
{
	const char *modes = getenv("STALL"), *ms = getenv("STALL_MS");

	if (modes == NULL || ms == NULL)
		return;
	length_ms = strtoull(ms, NULL, 10);
	stalls_disk = strstr(modes, "disk") != NULL;
	stalls_cpu = strstr(modes, "cpu") != NULL;
	stalls_all = strstr(modes, "all") != NULL;
	stall_process(PERIODS_PER_START_STALL);
}

int
fsync(int fd)
{
	return stall_and_sync(SYS_fsync, fd);
}

int
fdatasync(int fd)
{
	return stall_and_sync(SYS_fdatasync, fd);
}

int
epoll_wait(int fd, struct epoll_event *events, int max, int timeout_ms)
{
	static int (*next)(int, struct epoll_event *, int, int);
	int r;

	if (next == NULL)
		*(void **)&next = dlsym(RTLD_NEXT, "epoll_wait");
	r = next(fd, events, max, timeout_ms);
	stall_process(PERIODS_PER_STALL);
	return r;
}

int
epoll_pwait2(int fd, struct epoll_event *events, int max,
    const struct timespec *timeout, const sigset_t *signals)
{
	static int (*next)(int, struct epoll_event *, int,
	    const struct timespec *, const sigset_t *);
	int r;

	if (next == NULL)
		*(void **)&next = dlsym(RTLD_NEXT, "epoll_pwait2");
	r = next(fd, events, max, timeout, signals);
	stall_process(PERIODS_PER_STALL);
	return r;
}

int
poll(struct pollfd *fds, nfds_t count, int timeout_ms)
{
	static int (*next)(struct pollfd *, nfds_t, int);
	int r;

	if (next == NULL)
		*(void **)&next = dlsym(RTLD_NEXT, "poll");
	r = next(fds, count, timeout_ms);
	stall_process(PERIODS_PER_STALL);
	return r;
}
