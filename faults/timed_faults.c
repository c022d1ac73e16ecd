/*
 * timed_faults.c - run faults and scenarios, and end each fault on schedule.
 */
#include "faults/timed_faults.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "faults/lab/leader_word.h"
#include "raftctl/lib/base/clock.h"

/*
 * Time limit for beginning or ending a fault.  Either step may have to start a
 * server on a busy machine.
 */
#define STEP_MS 60000

/* ---- signals ------------------------------------------------------------ */

static void
block_signals(sigset_t *set)
{
	(void)sigemptyset(set);
	(void)sigaddset(set, SIGINT);
	(void)sigaddset(set, SIGTERM);
	(void)sigaddset(set, SIGHUP);
	(void)sigprocmask(SIG_BLOCK, set, NULL);
}

/*
 * Wait until mono_ms() reaches end_ms, or until a signal arrives.  Return 0 or
 * the number of the signal.
 */
static int
wait_until(const sigset_t *set, uint64_t end_ms)
{
	for (;;) {
		uint64_t now = mono_ms();
		uint64_t left = end_ms > now ? end_ms - now : 0;
		struct timespec t = {
		    (time_t)(left / 1000), (long)(left % 1000) * 1000000};
		int number = sigtimedwait(set, NULL, &t);

		if (number > 0)
			return number;
		if (errno == EAGAIN && mono_ms() >= end_ms)
			return 0;
	}
}

/* ---- the watchdog -------------------------------------------------------- */

/*
 * A process that ends the faults if its parent dies or hangs.  Each message
 * from the parent contains a time in milliseconds.  If no other message follows
 * within this time, the watchdog ends the faults.  A time of 0 means that no
 * fault is active; the watchdog then exits.
 */
struct watchdog {
	int fd; /* the parent's end of the socket */
	pid_t pid;
};

static void
run_watchdog(const struct lab *lab, int fd, pid_t owner, uint64_t start)
{
	struct fault_filter filter = {.owner = owner, .owner_start = start};
	struct pollfd p = {.fd = fd, .events = POLLIN};
	uint64_t end = mono_ms() + STEP_MS, allowed_ms;
	unsigned ended;
	int null;

	(void)setsid();
	null = open("/dev/null", O_RDWR | O_CLOEXEC);
	if (null >= 0)
		for (int i = 0; i < 3; i++)
			(void)dup2(null, i);
	for (;;) {
		uint64_t now = mono_ms();
		uint64_t left = end > now ? end - now : 0;

		if (left == 0)
			break;
		if (poll(&p, 1, left > 60000 ? 60000 : (int)left) <= 0)
			continue;
		if (read(fd, &allowed_ms, sizeof(allowed_ms)) !=
		    (ssize_t)sizeof(allowed_ms))
			break;
		if (allowed_ms == 0)
			_exit(0);
		end = mono_ms() + allowed_ms;
	}
	_exit(fault_end_all(lab, &filter, false, &ended, NULL) < 0);
}

static int
watchdog_start(struct watchdog *w, const struct lab *lab, struct errtext *et)
{
	pid_t self = getpid();
	uint64_t start;
	char state;
	int fd[2];

	if (proc_start(self, &state, &start) < 0)
		return errtext(et, -ESRCH, "cannot read /proc/self/stat");
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fd) < 0)
		return errtext(
		    et, -errno, "cannot create a socket: %s", strerror(errno));
	w->pid = fork();
	if (w->pid < 0) {
		(void)close(fd[0]);
		(void)close(fd[1]);
		return errtext(et, -errno, "cannot fork: %s", strerror(errno));
	}
	if (w->pid == 0) {
		(void)close(fd[1]);
		run_watchdog(lab, fd[0], self, start);
	}
	(void)close(fd[0]);
	w->fd = fd[1];
	return 0;
}

/*
 * Tell the watchdog that this process will wait for wait_ms milliseconds and
 * will then begin or end a fault.
 */
static void
watchdog_allow(const struct watchdog *w, uint64_t wait_ms)
{
	uint64_t allowed_ms = wait_ms + STEP_MS;

	/* if the watchdog was killed, this process still ends the faults */
	(void)send(w->fd, &allowed_ms, sizeof(allowed_ms), MSG_NOSIGNAL);
}

/*
 * Stop the watchdog process.  If is_healed is false, the watchdog tries to end
 * the remaining faults before it exits.
 */
static void
watchdog_end(struct watchdog *w, bool is_healed)
{
	uint64_t done = 0;

	if (is_healed)
		(void)send(w->fd, &done, sizeof(done), MSG_NOSIGNAL);
	(void)close(w->fd);
	while (waitpid(w->pid, NULL, 0) < 0 && errno == EINTR)
		continue;
}

/* ---- one fault ----------------------------------------------------------- */

int
run_timed_fault(const struct lab *lab, int argc, char *const argv[],
    uint64_t for_ms, struct errtext *et)
{
	struct watchdog dog;
	uint64_t id = 0;
	int ret, ended, number;
	sigset_t set;

	block_signals(&set);
	ret = watchdog_start(&dog, lab, et);
	if (ret < 0)
		return ret;
	ret = fault_begin(lab, argc, argv, for_ms, true, &id, et);
	if (ret < 0) {
		watchdog_end(&dog, false);
		return ret;
	}
	watchdog_allow(&dog, for_ms);
	number = wait_until(&set, mono_ms() + for_ms);
	ended = fault_end(lab, id, et);
	watchdog_end(&dog, ended == 0);
	return ended < 0 ? ended : number;
}

/* ---- scenarios ----------------------------------------------------------- */

static int
begin_action(const struct lab *lab, const struct action *a, uint64_t *id,
    struct errtext *et)
{
	char copies[PLAN_WORDS_MAX][PLAN_WORD_LEN];
	char *argv[PLAN_WORDS_MAX + 1];
	struct lab now = *lab;
	unsigned leader;
	int ret = lab_read_again(&now, et);

	if (ret < 0)
		return ret;
	memcpy(copies, a->word, sizeof(copies));
	for (int i = 0; i < a->argc; i++)
		argv[i] = copies[i];
	argv[a->argc] = NULL;
	ret = leader_resolve(&now, a->argc - 1, argv + 1, &leader, et);
	if (ret < 0)
		return ret;
	return fault_begin(&now, a->argc, argv, a->for_ms, true, id, et);
}

/*
 * A fault with a planned end.  A fault can begin late, because injecting it
 * takes time and another process may hold the lock of the lab.  The fault then
 * also ends late, so that it lasts as long as the scenario says.  Actions that
 * are planned after the end of the fault wait until it has ended.
 */
struct timed_fault {
	uint64_t id;
	uint64_t end_ms;  /* planned end; UINT64_MAX: at the next heal */
	uint64_t late_ms; /* how late the fault began */
};

struct scenario {
	const struct lab *lab;
	struct watchdog dog;
	uint64_t start_ms;
	uint64_t last_ms; /* planned time of the last action */
	unsigned open, refused;
	struct timed_fault timed_fault[FAULTS_MAX];
	struct fault_filter ours;
	int error; /* error while ending faults */
	struct errtext *et;
};

static void
do_action(struct scenario *p, const struct action *a)
{
	struct timed_fault *w = &p->timed_fault[p->open];
	struct errtext why = {""};
	unsigned ended;
	int ret;

	if (strcmp(a->word[0], "heal") == 0) {
		ret = fault_end_all(p->lab, &p->ours, false, &ended, p->et);
		p->error = p->error < 0 ? p->error : ret;
		p->open = 0;
		return;
	}
	if (p->open == FAULTS_MAX)
		ret = errtext(&why, -EBUSY, "too many active faults");
	else
		ret = begin_action(p->lab, a, &w->id, &why);
	if (ret < 0) {
		p->refused++;
		(void)fprintf(stderr,
		    "faults: cannot begin '%s%s%s' at %llums: %s\n", a->word[0],
		    a->argc > 1 ? " " : "", a->argc > 1 ? a->word[1] : "",
		    (unsigned long long)a->at_ms, why.text);
		return;
	}
	w->end_ms = a->for_ms == 0 ? UINT64_MAX : a->at_ms + a->for_ms;
	w->late_ms = mono_ms() - p->start_ms - a->at_ms;
	p->open++;
}

/*
 * Return the time when the next fault ends, and set *which to the index of this
 * fault.  Return UINT64_MAX if no active fault has a planned end.
 */
static uint64_t
next_end(const struct scenario *p, unsigned *which)
{
	uint64_t least = UINT64_MAX;

	for (unsigned i = 0; i < p->open; i++) {
		const struct timed_fault *w = &p->timed_fault[i];

		if (w->end_ms != UINT64_MAX && w->end_ms + w->late_ms < least) {
			least = w->end_ms + w->late_ms;
			*which = i;
		}
	}
	return least;
}

static void
end_timed_fault(struct scenario *p, unsigned which)
{
	struct timed_fault *w = &p->timed_fault[which];
	int ret = fault_end(p->lab, w->id, p->et);

	p->error = p->error < 0 ? p->error : ret;
	if (w->end_ms > p->last_ms)
		p->last_ms = w->end_ms;
	*w = p->timed_fault[--p->open];
}

/*
 * Return the earliest start time for an action that is planned for at_ms.  The
 * action must wait for all faults that were planned to end by then.  A `heal`
 * action also waits if a fault began late, so that the fault lasts as long as
 * planned.
 */
static uint64_t
action_time(const struct scenario *p, uint64_t at_ms, bool heals)
{
	uint64_t due_ms = at_ms;

	for (unsigned i = 0; i < p->open; i++) {
		const struct timed_fault *w = &p->timed_fault[i];
		uint64_t end_ms = w->end_ms < at_ms ? w->end_ms : at_ms;

		if ((heals || w->end_ms <= at_ms) &&
		    end_ms + w->late_ms > due_ms)
			due_ms = end_ms + w->late_ms;
	}
	return due_ms;
}

/*
 * Wait until time at_ms of the scenario, or until a signal arrives.  Return 0
 * or the number of the signal.
 */
static int
wait_for(const struct scenario *p, const sigset_t *set, uint64_t at_ms)
{
	uint64_t end_ms = p->start_ms + at_ms, now = mono_ms();

	watchdog_allow(&p->dog, end_ms > now ? end_ms - now : 0);
	return wait_until(set, end_ms);
}

static int
run_actions(struct scenario *p, const struct plan *plan, const sigset_t *set)
{
	unsigned next = 0, which = 0;

	while (next < plan->count || next_end(p, &which) != UINT64_MAX) {
		const struct action *a = &plan->action[next];
		uint64_t end = next_end(p, &which), at = UINT64_MAX;
		int number;

		if (next < plan->count)
			at = action_time(
			    p, a->at_ms, strcmp(a->word[0], "heal") == 0);
		number = wait_for(p, set, end <= at ? end : at);
		if (number > 0)
			return number;
		/* if a fault ends when another one begins, end the old fault
		 * first */
		if (end <= at) {
			end_timed_fault(p, which);
			continue;
		}
		if (a->at_ms > p->last_ms)
			p->last_ms = a->at_ms;
		do_action(p, a);
		next++;
	}
	/* the end of the scenario ends all remaining faults */
	return wait_for(p, set, action_time(p, p->last_ms, true));
}

int
run_scenario(const struct lab *lab, const struct plan *plan, unsigned *refused,
    struct errtext *et)
{
	static struct scenario p;
	unsigned ended;
	sigset_t set;
	char state;
	int number, ret;

	memset(&p, 0, sizeof(p));
	p.lab = lab;
	p.et = et;
	block_signals(&set);
	ret = watchdog_start(&p.dog, lab, et);
	if (ret < 0)
		return ret;
	p.ours.owner = getpid();
	(void)proc_start(p.ours.owner, &state, &p.ours.owner_start);
	p.start_ms = mono_ms();
	number = run_actions(&p, plan, &set);
	ret = fault_end_all(lab, &p.ours, false, &ended, et);
	*refused = p.refused;
	if (ret == 0)
		ret = p.error;
	watchdog_end(&p.dog, ret == 0);
	return ret < 0 ? ret : number;
}
