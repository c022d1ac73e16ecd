/*
 * defer_signals.c - postpone the signals that end the process.
 */
#include "raftctl/command/process/defer_signals.h"

#include <stdbool.h>
#include <stddef.h>
#include <unistd.h>

#define DEFER_S_MAX 5

static const int endings[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT};
#define ENDING_COUNT (sizeof(endings) / sizeof(endings[0]))

static volatile sig_atomic_t is_deferring, deferred, waited_s;
static struct sigaction previous[ENDING_COUNT];

static void
end_by(int sig)
{
	is_deferring = 0;
	(void)alarm(0);
	for (size_t i = 0; i < ENDING_COUNT; i++)
		if (endings[i] == sig)
			(void)sigaction(sig, &previous[i], NULL);
	(void)raise(sig);
}

static void
alarm_cb(int sig)
{
	(void)sig;
	if (++waited_s < DEFER_S_MAX)
		(void)alarm(1);
	else
		end_by(deferred);
}

/* NOTE: a second signal is not more urgent, because timeout(1) sends two. */
static void
ending_cb(int sig)
{
	/* Without SA_RESTART, the alarm interrupts a blocked system call. */
	const struct sigaction sa = {.sa_handler = alarm_cb};

	if (!is_deferring) {
		end_by(sig);
	} else if (deferred == 0) {
		deferred = sig;
		(void)sigaction(SIGALRM, &sa, NULL);
		(void)alarm(1);
	}
}

static void
catch_endings(void)
{
	struct sigaction sa = {.sa_handler = ending_cb, .sa_flags = SA_RESTART};

	(void)sigemptyset(&sa.sa_mask);
	for (size_t i = 0; i < ENDING_COUNT; i++)
		if (sigaction(endings[i], NULL, &previous[i]) == 0 &&
		    previous[i].sa_handler != SIG_IGN)
			(void)sigaction(endings[i], &sa, NULL);
}

void
signals_defer(void)
{
	static bool is_catching;

	if (!is_catching)
		catch_endings();
	is_catching = true;
	is_deferring = 1;
}

int
signals_deferred(void)
{
	return deferred;
}

void
signals_deliver(void)
{
	is_deferring = 0;
	if (deferred != 0)
		end_by(deferred);
}

void
signals_block(sigset_t *old)
{
	sigset_t set;

	(void)sigemptyset(&set);
	for (size_t i = 0; i < ENDING_COUNT; i++)
		(void)sigaddset(&set, endings[i]);
	(void)sigprocmask(SIG_BLOCK, &set, old);
}
