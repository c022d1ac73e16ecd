/*
 * clock.c - faults-clock.so: change the clocks of one process through
 * LD_PRELOAD.
 *
 * FAULTS_CLOCK is "OFFSET,RATE".  OFFSET in nanoseconds is added to the wall
 * clock.  Once the process starts, all clocks run faster by RATE parts per
 * million.  Timeouts change by the same rate, as with a real clock that runs
 * fast or slow.
 *
 * FAULTS_CLOCK_AHEAD names a file with two 64-bit numbers of nanoseconds.  All
 * clocks are ahead by the first, and the wall clock also by the second.  A test
 * raises them to let time pass, see tests/common/moved_clock.sh.
 *
 * The library replaces only the functions that raftkit, libevent and the
 * tests use.
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#define NS 1000000000ll
#define PPM 1000000ll
#define CLOCKS 8 /* the highest clock ID is CLOCK_BOOTTIME, 7 */
#define MS 1000000ll
#define SLICE_MS 50 /* a waiting process notices a step after this time */

static int64_t offset_ns, rate_ppm, start_ns[CLOCKS];
static const _Atomic int64_t *ahead; /* NULL without FAULTS_CLOCK_AHEAD */

static int64_t
ns_of(const struct timespec *ts)
{
	return (int64_t)ts->tv_sec * NS + ts->tv_nsec;
}

static struct timespec
ts_of(int64_t ns)
{
	return (struct timespec){(time_t)(ns / NS), (long)(ns % NS)};
}

/*
 * Read the real clock with a system call, because this library replaces
 * clock_gettime().
 */
static int64_t
true_ns(clockid_t clock)
{
	struct timespec ts = {0};

	(void)syscall(SYS_clock_gettime, clock, &ts);
	return ns_of(&ts);
}

static void
map_ahead(const char *path)
{
	int fd = path != NULL ? open(path, O_RDONLY | O_CLOEXEC) : -1;
	void *map;

	if (fd < 0)
		return;
	map = mmap(NULL, 2 * sizeof(*ahead), PROT_READ, MAP_SHARED, fd, 0);
	if (map != MAP_FAILED)
		ahead = map;
	(void)close(fd);
}

/* Save the start time of all clocks before any other code reads a clock. */
__attribute__((constructor)) static void
begin(void)
{
	const char *text = getenv("FAULTS_CLOCK");
	char *end;

	map_ahead(getenv("FAULTS_CLOCK_AHEAD"));
	if (text == NULL)
		return;
	offset_ns = strtoll(text, &end, 10);
	rate_ppm = *end == ',' ? strtoll(end + 1, NULL, 10) : 0;
	for (clockid_t c = 0; c < CLOCKS; c++)
		start_ns[c] = true_ns(c);
}

static bool
is_shifted(clockid_t clock)
{
	return clock >= 0 && clock < CLOCKS &&
	       clock != CLOCK_PROCESS_CPUTIME_ID &&
	       clock != CLOCK_THREAD_CPUTIME_ID;
}

static bool
is_wall(clockid_t clock)
{
	return clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE;
}

static int64_t
ahead_ns(clockid_t clock)
{
	if (ahead == NULL)
		return 0;
	return atomic_load(ahead) +
	       (is_wall(clock) ? atomic_load(ahead + 1) : 0);
}

static int64_t
shown_ns(clockid_t clock)
{
	int64_t t = true_ns(clock);

	/* this calculation cannot overflow for years, because the added drift
	 * is at most the elapsed time */
	t += (t - start_ns[clock]) / 1000 * rate_ppm / (PPM / 1000);
	t += ahead_ns(clock);
	return is_wall(clock) ? t + offset_ns : t;
}

/* Convert a duration on the simulated clock to a real duration. */
static int64_t
true_span(int64_t ns)
{
	return (int64_t)((double)ns * PPM / (double)(PPM + rate_ppm));
}

int
clock_gettime(clockid_t clock, struct timespec *ts)
{
	if (!is_shifted(clock))
		return (int)syscall(SYS_clock_gettime, clock, ts);
	*ts = ts_of(shown_ns(clock));
	return 0;
}

int
gettimeofday(struct timeval *restrict tv, void *restrict zone)
{
	int64_t ns = shown_ns(CLOCK_REALTIME);

	(void)zone;
	tv->tv_sec = (time_t)(ns / NS);
	tv->tv_usec = (suseconds_t)(ns % NS / 1000);
	return 0;
}

time_t
time(time_t *out)
{
	time_t t = (time_t)(shown_ns(CLOCK_REALTIME) / NS);

	if (out != NULL)
		*out = t;
	return t;
}

/* Return the real milliseconds to wait before checking the deadline again. */
static int
slice_ms(int64_t until_ns)
{
	int64_t ns = true_span(until_ns - shown_ns(CLOCK_MONOTONIC));
	int64_t ms = ns > 0 ? (ns + MS - 1) / MS : 0;

	return (int)(ahead != NULL && ms > SLICE_MS ? SLICE_MS : ms);
}

int
epoll_wait(int fd, struct epoll_event *events, int max, int timeout_ms)
{
	int64_t until_ns = shown_ns(CLOCK_MONOTONIC) + timeout_ms * MS;
	int n;

	do
		n = (int)syscall(SYS_epoll_pwait, fd, events, max,
		    timeout_ms > 0 ? slice_ms(until_ns) : timeout_ms, NULL, 0);
	while (n == 0 && slice_ms(until_ns) > 0);
	return n;
}

int
poll(struct pollfd *fds, nfds_t count, int timeout_ms)
{
	static int (*next)(struct pollfd *, nfds_t, int);
	int64_t until_ns = shown_ns(CLOCK_MONOTONIC) + timeout_ms * MS;
	int n;

	if (next == NULL)
		*(void **)&next = dlsym(RTLD_NEXT, "poll");
	if (ahead == NULL || timeout_ms <= 0)
		return next(fds, count, timeout_ms);
	do
		n = next(fds, count, slice_ms(until_ns));
	while (n == 0 && slice_ms(until_ns) > 0);
	return n;
}

/*
 * Convert a deadline to the real clock.  Zero stays zero: it stops a timer.
 *
 * NOTE: A later step of the clocks does not shorten the wait.
 */
static struct timespec
without_ahead(clockid_t clock, struct timespec at)
{
	int64_t step = ahead_ns(clock);

	if (step == 0 || (at.tv_sec == 0 && at.tv_nsec == 0))
		return at;
	return ts_of(ns_of(&at) > step ? ns_of(&at) - step : 1);
}

int
timerfd_settime(
    int fd, int flags, const struct itimerspec *to, struct itimerspec *old)
{
	struct itimerspec t = *to;

	if ((flags & TFD_TIMER_ABSTIME) != 0)
		t.it_value = without_ahead(CLOCK_BOOTTIME, t.it_value);
	return (int)syscall(SYS_timerfd_settime, fd, flags, &t, old);
}

int
clock_nanosleep(clockid_t clock, int flags, const struct timespec *to,
    struct timespec *left)
{
	static int (*next)(
	    clockid_t, int, const struct timespec *, struct timespec *);
	struct timespec t =
	    flags & TIMER_ABSTIME ? without_ahead(clock, *to) : *to;

	if (next == NULL)
		*(void **)&next = dlsym(RTLD_NEXT, "clock_nanosleep");
	return next(clock, flags, &t, left);
}

/*
 * Guess which clock the deadline `until` refers to, because the arguments do
 * not show this.  Choose the clock whose current time is closer to the
 * deadline.
 */
int
pthread_cond_timedwait(pthread_cond_t *restrict cond,
    pthread_mutex_t *restrict lock, const struct timespec *restrict until)
{
	static int (*next)(
	    pthread_cond_t *, pthread_mutex_t *, const struct timespec *);
	int64_t at = ns_of(until), wall = at - shown_ns(CLOCK_REALTIME);
	int64_t mono = at - shown_ns(CLOCK_MONOTONIC);
	struct timespec ts;

	if (next == NULL)
		*(void **)&next = dlsym(RTLD_NEXT, "pthread_cond_timedwait");
	/* After a step, the deadline can be older than the real clock. */
	if (llabs(wall) < llabs(mono))
		ts = ts_of(true_ns(CLOCK_REALTIME) + true_span(MAX(wall, 0)));
	else
		ts = ts_of(true_ns(CLOCK_MONOTONIC) + true_span(MAX(mono, 0)));
	return next(cond, lock, &ts);
}
