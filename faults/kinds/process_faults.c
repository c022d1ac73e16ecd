/*
 * process_faults.c - faults of a server's process.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "faults/kinds/fault.h"
#include "faults/lab/spawn.h"
#include "raftctl/lib/program/program_files.h"

#define GONE_MAX_MS 10000
#define FOLLOW_MS 20 /* how often to check if the server started */
#define CGROUP_CPU "/sys/fs/cgroup/cpu"
#define CGROUP_PERIOD_US 20000
/* The kernel accepts no shorter quota, and no period above a second. */
#define CGROUP_QUOTA_MIN_US 1000
#define CGROUP_PERIOD_MAX_US 1000000
#define DUTY_PERIOD_US 20000

/* ---- raftlab ----------------------------------------------------------- */

/*
 * Run a raftlab command.  raftlab inherits the lab's lock, but the servers that
 * it starts do not.  If this process is killed, the lock is therefore released
 * when raftlab exits.
 */
int
raftlab_run(const struct lab_faults *s, const char *command, unsigned id,
    struct errtext *et)
{
	char path[PATH_MAX], number[16];
	const char *argv[] = {path, "-d", s->lab.dir, command, number, NULL};
	struct spawn with = {.hold_fd = s->lock_fd, .hold_as = RAFTLAB_FD};

	(void)self_program("raftlab", path);
	(void)snprintf(number, sizeof(number), "%u", id);
	if (id == 0)
		argv[4] = NULL;
	return spawn_check(&with, argv, et);
}

/* ---- helpers ----------------------------------------------------------- */

int
helper_start(struct lab_faults *s, struct fault *f,
    void (*body)(const struct lab_faults *, const struct fault *),
    struct errtext *et)
{
	char byte = 'g', state;
	int go[2], ret, null;
	pid_t pid;

	if (pipe2(go, O_CLOEXEC) < 0)
		return errtext(
		    et, -errno, "cannot create a pipe: %s", strerror(errno));
	pid = fork();
	if (pid < 0) {
		ret = errtext(et, -errno, "cannot fork: %s", strerror(errno));
		goto out;
	}
	if (pid == 0) {
		(void)close(go[1]);
		/* do nothing before the parent has written the journal */
		if (read(go[0], &byte, 1) != 1)
			_exit(0);
		(void)setsid();
		signals_default();
		null = open("/dev/null", O_RDWR | O_CLOEXEC);
		if (null < 0 || dup2(null, 0) < 0 || dup2(null, 1) < 0 ||
		    dup2(null, 2) < 0)
			_exit(1);
		for (int fd = 3; fd < 256; fd++)
			(void)close(fd);
		body(s, f);
		_exit(1);
	}
	f->helper = pid;
	ret = proc_start(pid, &state, &f->helper_start);
	if (ret == 0)
		ret = journal_put(s, f, et);
	if (ret == 0 && write(go[1], &byte, 1) != 1)
		ret = errtext(et, -errno,
		    "the process that applies the fault has exited");
out:
	(void)close(go[0]);
	(void)close(go[1]);
	return ret;
}

pid_t
helper_wait_server(
    const struct lab_faults *s, const struct fault *f, uint64_t *start)
{
	char path[PATH_MAX];
	pid_t pid;

	fault_path(s, f, path);
	while (lab_pid(&s->lab, f->server, &pid, start) < 0) {
		/* the fault was removed by force, or the lab was deleted */
		if (access(path, F_OK) < 0)
			_exit(0);
		sleep_ms(FOLLOW_MS);
	}
	return pid;
}

/* Kill the helper and its children, which are all in one process group. */
void
helper_stop(struct fault *f)
{
	if (!proc_is(f->helper, f->helper_start))
		return;
	(void)kill(-f->helper, SIGTERM);
	(void)kill(-f->helper, SIGCONT);
	if (proc_wait_gone(f->helper, f->helper_start, 2000) < 0)
		(void)kill(f->helper, SIGKILL);
	(void)waitpid(f->helper, NULL, WNOHANG);
}

/* ---- kill, stop -------------------------------------------------------- */

static int
signal_server(const struct fault *f, int number, struct errtext *et)
{
	if (!proc_is(f->target, f->target_start))
		return errtext(et, -ESRCH, "server %u has exited", f->server);
	if (kill(f->target, number) < 0)
		return errtext(et, -errno,
		    "cannot send a signal to server %u: %s", f->server,
		    strerror(errno));
	return 0;
}

int
kill_apply(struct lab_faults *s, struct fault *f, struct errtext *et)
{
	bool is_stop = strcmp(f->kind->name, "stop") == 0;
	int ret;

	(void)s;
	ret = signal_server(f, is_stop ? SIGTERM : SIGKILL, et);
	if (ret == 0 &&
	    proc_wait_gone(f->target, f->target_start, GONE_MAX_MS) < 0)
		return errtext(et, -ETIMEDOUT,
		    "server %u did not exit within %d s", f->server,
		    GONE_MAX_MS / 1000);
	return ret;
}

/*
 * Start the server again if it is not running.  Do nothing after a reboot of
 * the machine.
 */
int
start_undo(struct lab_faults *s, struct fault *f, struct errtext *et)
{
	uint64_t start;
	pid_t pid;

	if (!f->same_boot || !s->lab.same_boot ||
	    lab_pid(&s->lab, f->server, &pid, &start) == 0)
		return 0;
	return raftlab_run(s, "start", f->server, et);
}

/* ---- pause ------------------------------------------------------------- */

int
pause_apply(struct lab_faults *s, struct fault *f, struct errtext *et)
{
	(void)s;
	return signal_server(f, SIGSTOP, et);
}

int
pause_undo(struct lab_faults *s, struct fault *f, struct errtext *et)
{
	(void)s;
	if (!f->same_boot || !proc_is(f->target, f->target_start))
		return 0;
	return signal_server(f, SIGCONT, et);
}

/* ---- cpu --------------------------------------------------------------- */

const char *
cpu_mechanism(void)
{
	/* root in a user namespace sees the control groups but cannot change
	 * them */
	return access(CGROUP_CPU "/cgroup.procs", W_OK) == 0 ? "cgroup"
							     : "sigstop";
}

/* Set `path` to the directory of the process's cpu control group. */
static int
cgroup_of(pid_t pid, char *path, size_t size)
{
	char name[64], line[PATH_MAX];
	int ret = -ENOTSUP;
	FILE *f;

	(void)snprintf(name, sizeof(name), "/proc/%d/cgroup", (int)pid);
	f = fopen(name, "re");
	if (f == NULL)
		return -errno;
	while (fgets(line, sizeof(line), f) != NULL) {
		char *names = strchr(line, ':'), *at;

		if (names == NULL || (at = strchr(names + 1, ':')) == NULL)
			continue;
		*at++ = '\0';
		at[strcspn(at, "\n")] = '\0';
		/* "cpu", or part of a list such as "cpu,cpuacct" */
		if (strcmp(names + 1, "cpu") != 0 &&
		    strncmp(names + 1, "cpu,", 4) != 0 &&
		    strstr(names + 1, ",cpu,") == NULL)
			continue;
		if ((size_t)snprintf(path, size, CGROUP_CPU "%s",
			strcmp(at, "/") == 0 ? "" : at) < size)
			ret = 0;
		break;
	}
	(void)fclose(f);
	return ret;
}

void
cpu_remove_groups(const struct lab *lab)
{
	char above[PATH_MAX], path[PATH_MAX + 64];

	/* the lab's control groups are subdirectories of this process's control
	 * group, because the servers start in that group */
	if (cgroup_of(getpid(), above, sizeof(above)) < 0)
		return;
	for (unsigned id = 1; id <= LAB_SERVERS_MAX; id++) {
		(void)snprintf(
		    path, sizeof(path), "%s/faults-%s-%u", above, lab->run, id);
		(void)rmdir(path);
	}
}

static int
put_number(const char *dir, const char *name, long number)
{
	char path[PATH_MAX + 64];
	int ret = 0;
	FILE *f;

	(void)snprintf(path, sizeof(path), "%s/%s", dir, name);
	f = fopen(path, "we");
	if (f == NULL)
		return -errno;
	if (fprintf(f, "%ld\n", number) < 0)
		ret = -EIO;
	if (fclose(f) != 0 && ret == 0)
		ret = -errno;
	return ret;
}

/* Whenever the server restarts, move its new process to the fault's cgroup. */
static void
group_body(const struct lab_faults *s, const struct fault *f)
{
	uint64_t start;

	for (;;) {
		pid_t pid = helper_wait_server(s, f, &start);

		(void)put_number(f->undo, "cgroup.procs", pid);
		while (proc_is(pid, start))
			sleep_ms(FOLLOW_MS);
	}
}

/* Move all processes from the fault's cgroup back to their previous cgroup. */
static int
leave_group(const struct fault *f)
{
	char path[PATH_MAX + 16];
	int ret = 0;
	long pid;
	FILE *in;

	(void)snprintf(path, sizeof(path), "%s/cgroup.procs", f->undo);
	in = fopen(path, "re");
	if (in == NULL)
		return errno == ENOENT ? 0 : -errno;
	while (fscanf(in, "%ld", &pid) == 1)
		ret = put_number(f->before, "cgroup.procs", pid);
	(void)fclose(in);
	return ret;
}

static int
cgroup_apply(struct lab_faults *s, struct fault *f, struct errtext *et)
{
	const long quota =
	    MAX((long)(f->ppm * CGROUP_PERIOD_US / PPM), CGROUP_QUOTA_MIN_US);
	const long period =
	    MIN(quota * (long)PPM / (long)MAX(f->ppm, 1), CGROUP_PERIOD_MAX_US);
	int ret = cgroup_of(f->target, f->before, sizeof(f->before));

	if (ret < 0 ||
	    (size_t)snprintf(f->undo, sizeof(f->undo), "%s/faults-%s-%u",
		f->before, s->lab.run, f->server) >= sizeof(f->undo))
		return errtext(et, -ENOTSUP,
		    "cannot find the cpu control group of server %u",
		    f->server);
	if ((ret = journal_put(s, f, et)) < 0)
		return ret;
	if (mkdir(f->undo, 0755) < 0 && errno != EEXIST)
		ret = -errno;
	if (ret == 0)
		ret = put_number(f->undo, "cpu.cfs_period_us", period);
	if (ret == 0)
		ret = put_number(f->undo, "cpu.cfs_quota_us", quota);
	if (ret == 0)
		ret = put_number(f->undo, "cgroup.procs", f->target);
	if (ret < 0)
		return errtext(et, ret, "cannot set the CPU limit in '%s': %s",
		    f->undo, strerror(-ret));
	return helper_start(s, f, group_body, et);
}

static void
duty_body(const struct lab_faults *s, const struct fault *f)
{
	useconds_t run = (useconds_t)(f->ppm * DUTY_PERIOD_US / PPM);
	uint64_t start;

	for (;;) {
		pid_t pid = helper_wait_server(s, f, &start);

		while (proc_is(pid, start)) {
			(void)kill(pid, SIGSTOP);
			(void)usleep(DUTY_PERIOD_US - run);
			(void)kill(pid, SIGCONT);
			(void)usleep(run);
		}
	}
}

int
cpu_apply(struct lab_faults *s, struct fault *f, struct errtext *et)
{
	if (strcmp(f->mechanism, "cgroup") == 0)
		return cgroup_apply(s, f, et);
	return helper_start(s, f, duty_body, et);
}

int
cpu_undo(struct lab_faults *s, struct fault *f, struct errtext *et)
{
	uint64_t start;
	pid_t pid;
	int ret;

	helper_stop(f);
	if (!f->same_boot)
		return 0;
	if (f->helper != 0 && f->undo[0] == '\0' &&
	    lab_pid(&s->lab, f->server, &pid, &start) == 0)
		(void)kill(pid, SIGCONT);
	if (f->undo[0] == '\0' || access(f->undo, F_OK) < 0)
		return 0;
	ret = leave_group(f);
	/* an exited process leaves its group with a short delay */
	for (int i = 0; i < 200; i++) {
		if (rmdir(f->undo) == 0 || errno == ENOENT)
			return 0;
		sleep_ms(5);
	}
	return errtext(et, ret < 0 ? ret : -EBUSY,
	    "cannot remove the control group '%s'", f->undo);
}
