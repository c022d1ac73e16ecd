/*
 * outlast_outage.c - let one write wait for the servers without a time limit.
 */
#include "raftctl/command/keys/outlast_outage.h"

#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "raftctl/lib/program/child.h"

static void
report_cb(int sig)
{
	static const char text[] = "raftctl: no server responds: retrying\n";
	int saved = errno;

	(void)sig;
	if (write(STDERR_FILENO, text, sizeof(text) - 1) < 0)
		errno = saved;
}

void
outage_begin(struct cli *cli, struct outage *o)
{
	/* SIGALRM is not used, because it must still end the process. */
	struct sigevent event = {
	    .sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGRTMIN};
	const struct itimerspec when = {
	    .it_value = {(time_t)(cli->timeout_ms / 1000),
		(long)(cli->timeout_ms % 1000) * 1000000}};

	child_catch(SIGRTMIN, report_cb);
	o->has_timer = timer_create(CLOCK_MONOTONIC, &event, &o->timer) == 0;
	if (o->has_timer)
		(void)timer_settime(o->timer, 0, &when, NULL);
	o->timeout_ms = cli->timeout_ms;
	cli->timeout_ms = UINT32_MAX; /* 49 days, the longest call */
}

void
outage_end(struct cli *cli, struct outage *o)
{
	if (o->has_timer)
		(void)timer_delete(o->timer);
	cli->timeout_ms = o->timeout_ms;
	cli_restart_timeout(cli);
}
