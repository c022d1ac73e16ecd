/*
 * programs.c - run raftctl, raftsnap and raftwal inside the simulation.
 */
#include "tests/sim/admin/programs.h"

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include "raftctl/command/commands.h"
#include "raftctl/lib/client/servers/settings.h"
#include "raftctl/lib/program/child.h"
#include "raftsnap/snaptool.h"
#include "tests/sim/admin/sockets.h"
#include "tests/sim/check_repairs.h"

#define WORDS_MAX 32
#define INTERRUPTED (128 + SIGINT)
#define UPTIME_NS (1000 * SIM_S) /* the monotonic clock at the start */

/* Declare the replacement of a function, and the name of the original. */
#define WRAPPED(type, name, parameters)                       \
	type wrap_##name parameters __asm__("__wrap_" #name); \
	type real_##name parameters __asm__("__real_" #name)

WRAPPED(int, child_start, (const struct child *, pid_t *));
WRAPPED(int, child_wait, (pid_t));
WRAPPED(int, connect, (int, const struct sockaddr *, socklen_t));
WRAPPED(int, fdatasync, (int));
WRAPPED(int, fsync, (int));
WRAPPED(ssize_t, getrandom, (void *, size_t, unsigned));
WRAPPED(int, nanosleep, (const struct timespec *, struct timespec *));
WRAPPED(int, poll, (struct pollfd *, nfds_t, int));
WRAPPED(int, sigaction, (int, const struct sigaction *, struct sigaction *));
WRAPPED(time_t, time, (time_t *));

/* raftwal/tool/waltool.h cannot be included together with those of raftctl. */
int tool_main(int argc, char **argv);

/* Output in memory. */
struct text {
	char *p;
	size_t len;
};

struct running_program {
	struct admin *admin;
	struct sockets sockets;
	struct prng prng;
	FILE *other_out, *other_err; /* the streams that are not in use */
	uint64_t skipped_ns;	     /* waits after the end of the run */
	int child_status;
};

static struct running_program
    *running; /* NULL while the simulator has control */
static struct text output, errors;
static bool was_interrupted;

/* ---- time ---------------------------------------------------------------- */

/* Give control to the program, or with NULL to the simulator. */
static void
switch_to(struct running_program *to)
{
	struct running_program *p = to != NULL ? to : running;
	FILE *out = stdout, *error = stderr;

	stdout = p->other_out;
	stderr = p->other_err;
	p->other_out = out;
	p->other_err = error;
	running = to;
}

static uint64_t
now_ns(void)
{
	return running->admin->world.now + running->skipped_ns;
}

static void
read_requests(void)
{
	struct running_program *p = running;

	switch_to(NULL);
	sockets_read(&p->sockets);
	switch_to(p);
}

/* Run the simulation until a response arrives, at most until this time. */
static void
wait_for_response(uint64_t until_ns)
{
	struct running_program *p = running;
	const uint64_t left_ns = until_ns - now_ns();

	/* A killed program runs to its end unnoticed, to free its memory. */
	if (p->sockets.is_killed) {
		p->skipped_ns += left_ns + SIM_S;
		return;
	}
	switch_to(NULL);
	if (!task_wait(p->admin->task, until_ns))
		p->skipped_ns += left_ns;
	switch_to(p);
}

static void
sleep_ns(uint64_t ns)
{
	const uint64_t until_ns = now_ns() + ns;

	read_requests();
	while (now_ns() < until_ns)
		wait_for_response(until_ns);
}

/* libevent is a shared library, so the linker cannot wrap its two calls. */
int
clock_gettime(clockid_t id, struct timespec *t)
{
	uint64_t ns;

	if (running == NULL)
		return (int)syscall(SYS_clock_gettime, id, t);
	ns = now_ns() + UPTIME_NS;
	if (id == CLOCK_REALTIME)
		ns = now_ns() +
		     admin_server(running->admin, KEY_GROUP, 0)->wall_ms *
			 SIM_MS;
	*t = (struct timespec){(time_t)(ns / SIM_S), (long)(ns % SIM_S)};
	return 0;
}

int
epoll_wait(int fd, struct epoll_event *events, int max, int timeout_ms)
{
	uint64_t until_ns;
	int n;

	if (running == NULL)
		return epoll_pwait(fd, events, max, timeout_ms, NULL);
	until_ns = now_ns() + (timeout_ms < 0 ? SIM_S : timeout_ms * SIM_MS);
	read_requests();
	while ((n = epoll_pwait(fd, events, max, 0, NULL)) == 0 &&
	       now_ns() < until_ns)
		wait_for_response(until_ns);
	return n;
}

int
wrap_nanosleep(const struct timespec *t, struct timespec *left)
{
	if (running == NULL)
		return real_nanosleep(t, left);
	sleep_ns((uint64_t)t->tv_sec * SIM_S + (uint64_t)t->tv_nsec);
	return 0;
}

int
wrap_poll(struct pollfd *fds, nfds_t count, int timeout_ms)
{
	if (running == NULL || count > 0)
		return real_poll(fds, count, timeout_ms);
	sleep_ns((uint64_t)timeout_ms * SIM_MS);
	return 0;
}

time_t
wrap_time(time_t *out)
{
	struct timespec t;

	if (running == NULL)
		return real_time(out);
	(void)clock_gettime(CLOCK_REALTIME, &t);
	if (out != NULL)
		*out = t.tv_sec;
	return t.tv_sec;
}

/* ---- other services of the system ---------------------------------------- */

ssize_t
wrap_getrandom(void *buf, size_t len, unsigned flags)
{
	if (running == NULL)
		return real_getrandom(buf, len, flags);
	prng_bytes(&running->prng, buf, len);
	return (ssize_t)len;
}

int
wrap_connect(int fd, const struct sockaddr *to, socklen_t len)
{
	int error = -ECONNREFUSED;

	if (running == NULL)
		return real_connect(fd, to, len);
	if (to->sa_family == AF_UNIX)
		error = sockets_connect(&running->sockets, running->admin, fd,
		    ((const struct sockaddr_un *)(const void *)to)->sun_path);
	errno = -error;
	return error < 0 ? -1 : 0;
}

/* The real files are only copies, so they need not be durable. */
int
wrap_fsync(int fd)
{
	return running == NULL ? real_fsync(fd) : 0;
}

int
wrap_fdatasync(int fd)
{
	return running == NULL ? real_fdatasync(fd) : 0;
}

/* A signal must end the simulator, even after a program has run. */
int
wrap_sigaction(int number, const struct sigaction *to, struct sigaction *old)
{
	return real_sigaction(number, running == NULL ? to : NULL, old);
}

/* ---- programs ------------------------------------------------------------ */

static int
call_main(char **argv)
{
	const char *slash = strrchr(argv[0], '/');
	const char *name = slash != NULL ? slash + 1 : argv[0];
	int argc = 0;

	while (argv[argc] != NULL)
		argc++;
	optind = 0;
	if (strcmp(name, "raftsnap") == 0)
		return snaptool_main(argc, argv);
	if (strcmp(name, "raftwal") == 0)
		return tool_main(argc, argv);
	if (strcmp(name, "raftctl") != 0)
		abort();
	return cli_main(cli_command_table, cli_subject_table, cli_example_table,
	    argc, argv);
}

static FILE *
open_text(struct text *t)
{
	free(t->p);
	return nonnull(open_memstream(&t->p, &t->len));
}

/* Run the child to its end, and put its output into the parent's pipe. */
int
wrap_child_start(const struct child *c, pid_t *pid)
{
	FILE *out = stdout, *error = stderr;
	struct text printed = {0}, ignored = {0};

	if (running == NULL)
		return real_child_start(c, pid);
	stdout = open_text(&printed);
	stderr = open_text(&ignored);
	running->child_status = call_main(c->argv);
	(void)fclose(stdout);
	(void)fclose(stderr);
	stdout = out;
	stderr = error;
	if (fcntl(c->out, F_SETFL, O_NONBLOCK) < 0 ||
	    write(c->out, printed.p, printed.len) != (ssize_t)printed.len)
		abort();
	free(printed.p);
	free(ignored.p);
	*pid = 0;
	return 0;
}

int
wrap_child_wait(pid_t pid)
{
	return running == NULL ? real_child_wait(pid) : running->child_status;
}

/* Keep the settings of the user who runs the simulator from the programs. */
static void
clear_environment(void)
{
	static char no_settings[] = SETTINGS_VARIABLE "=";
	static char *only[] = {no_settings, NULL, NULL};

	for (char **v = environ; *v != NULL; v++)
		if (strncmp(*v, "TMPDIR=", strlen("TMPDIR=")) == 0)
			only[1] = *v;
	environ = only;
}

/* Open the directory that this command repairs.  Return false for others. */
static bool
open_repaired(char **argv, int argc, struct disk *disk)
{
	if (argc < 3 || strcmp(argv[1], "repair") != 0)
		return false;
	while (argc > 3 && argv[argc - 1][0] == '-')
		argc--;
	return disk_real_open(argv[argc - 1], false, false, disk, NULL) == 0;
}

/* Call main(), and check that a repair hides no record. */
static int
call_checked(struct running_program *p, char **argv, int argc)
{
	struct readable before;
	struct disk disk;
	const bool is_repair = open_repaired(argv, argc, &disk);
	uint64_t lost;
	int status;

	if (is_repair)
		readable_list(&disk, &before);
	switch_to(p);
	status = call_main(argv);
	switch_to(NULL);
	if (!is_repair)
		return status;
	lost = readable_find_lost(&disk, &before);
	disk_real_close(&disk);
	if (lost != 0)
		admin_fail(p->admin, "a repair has made entry %llu unreadable",
		    (unsigned long long)lost);
	return status;
}

/* Kill the program after this many requests, unless the number is 0. */
static int
run_line(struct admin *a, char *line, uint64_t requests)
{
	struct running_program p = {
	    .admin = a, .sockets.requests_left = requests};
	char *argv[WORDS_MAX + 1] = {NULL}, *rest;
	int argc = 0, status;

	admin_log(a, "$ %s", line);
	for (char *word = strtok_r(line, " '", &rest);
	     word != NULL && argc < WORDS_MAX;
	     word = strtok_r(NULL, " '", &rest))
		argv[argc++] = word;
	if (argc == 0)
		abort();
	clear_environment();
	prng_init(&p.prng, prng_next(&a->task->prng), PRNG_ADMIN_PROGRAMS);
	p.other_out = open_text(&output);
	p.other_err = open_text(&errors);
	status = call_checked(&p, argv, argc);
	(void)fclose(p.other_out);
	(void)fclose(p.other_err);
	sockets_close(&p.sockets);
	was_interrupted = p.sockets.is_killed;
	if (was_interrupted) {
		mark(MARK_ADMIN_INTERRUPTED);
		status = INTERRUPTED;
		output.p[0] = errors.p[0] = '\0';
	}
	admin_log(a, "%s%sstatus %d", output.p, errors.p, status);
	sim_trace(a->world.group[KEY_GROUP], (uint64_t)status);
	return status;
}

int
program_run(struct admin *a, const char *fmt, ...)
{
	char line[PROGRAM_LINE_MAX];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(line, sizeof(line), fmt, ap);
	va_end(ap);
	return run_line(a, line, 0);
}

int
program_change(struct admin *a, const char *fmt, ...)
{
	struct prng *p = &a->task->prng;
	const uint64_t most = ONE_OF(p, 0, 0, 0, 16, 32, 64);
	char line[PROGRAM_LINE_MAX];
	const int len = snprintf(
	    line, sizeof(line), "raftctl -o json -s %s ", program_endpoints(a));
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(line + len, sizeof(line) - (size_t)len, fmt, ap);
	va_end(ap);
	return run_line(a, line, prng_below(p, most));
}

bool
program_was_interrupted(void)
{
	return was_interrupted;
}

const char *
program_output(void)
{
	return output.p;
}

const char *
program_errors(void)
{
	return errors.p;
}

const char *
program_endpoints(const struct admin *a)
{
	static char list[PROGRAM_LINE_MAX / 2];
	size_t len = 0;

	FOR_EACH_NODE (n, a->used)
		if (a->node[n].is_on)
			len += (size_t)snprintf(list + len, sizeof(list) - len,
			    "," SOCKET_PATH, a->node[n].address);
	return len > 0 ? list + 1 : "/simulated/0";
}
