/*
 * bench_cluster.c - start and stop a cluster for a bench.
 */
#include "loadgen/bench_cluster.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <unistd.h>

#include "loadgen/load/hist.h"
#include "loadgen/option.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/text_file.h"
#include "raftctl/lib/program/child.h"
#include "raftctl/lib/program/program_files.h"

#define ARGS_MAX 128
#define FSYNC_BYTES 4096
#define FSYNC_SPACE 65536
#define FSYNC_COUNT_MAX 200
#define FSYNC_NS_MAX 400000000u

/* ---- configuration ------------------------------------------------------ */

void
lab_config_init(struct lab_config *c)
{
	c->parent = getenv("TMPDIR");
	if (c->parent == NULL || c->parent[0] == '\0')
		c->parent = "/tmp";
	c->servers = 3;
}

int
lab_config_parse(
    struct lab_config *c, unsigned servers_max, char **argv, int i, int *status)
{
	const char *value;
	int n = option_matches(argv, i, "--servers", &value);

	if (n > 0) {
		*status = option_number(
		    "--servers", value, 1, servers_max, &c->servers);
		return n;
	}
	n = option_matches(argv, i, "--dir", &value);
	if (n > 0 && (value == NULL || value[0] == '\0')) {
		fprintf(stderr, "loadgen: --dir needs a directory\n");
		*status = EX_USAGE;
	} else if (n > 0) {
		c->parent = value;
	}
	return n;
}

void
lab_config_json(const struct lab_config *c, json_t *conditions)
{
	json_t *args = json_array();

	for (char **a = c->raftd_args; *a != NULL; a++)
		json_array_append_new(args, json_string(*a));
	json_object_set_new(
	    conditions, "server_count", json_integer(c->servers));
	json_object_set_new(conditions, "raftd_options", args);
}

/* ---- programs ---------------------------------------------------------- */

/*
 * Find raftlab and raftctl.  If RAFTLAB_BIN is not set, set it to the directory
 * of raftctl, so that raftlab starts raftd from the same directory.
 */
static void
find_programs(struct lab *lab)
{
	char *slash;

	(void)self_program("raftlab", lab->raftlab);
	if (!self_program("raftctl", lab->raftctl))
		return;
	slash = strrchr(lab->raftctl, '/');
	*slash = '\0';
	(void)setenv("RAFTLAB_BIN", lab->raftctl, 0);
	*slash = '/';
}

/*
 * Start a program.  `out` becomes its standard output.  If `out` is -1, the
 * output is discarded.  The program gets its own process group, so that ^C
 * reaches only loadgen.  loadgen then stops the program at the right time.
 */
static pid_t
start_program(char **argv, int out)
{
	struct child c = {.argv = argv,
	    .in = CHILD_NULL,
	    .out = out >= 0 ? out : CHILD_NULL,
	    .err = CHILD_SAME,
	    .own_group = true};
	pid_t pid;

	return child_start(&c, &pid) < 0 ? -1 : pid;
}

static int
wait_for(pid_t pid)
{
	int status = pid < 0 ? -ENOENT : child_wait(pid);

	return status > 0 ? -ECHILD : status;
}

static int
run_quietly(char **argv)
{
	return wait_for(start_program(argv, -1));
}

/*
 * Append args to argv.  Both arrays end with NULL.  Return false if argv would
 * have more than ARGS_MAX arguments.
 */
static bool
append_args(char *argv[ARGS_MAX + 1], const char *const args[])
{
	int n = 0;

	while (argv[n] != NULL)
		n++;
	for (; *args != NULL && n < ARGS_MAX; args++)
		argv[n++] = (char *)(uintptr_t)*args;
	return *args == NULL;
}

static pid_t
start_raftlab(struct lab *lab, int out, const char *const args[])
{
	char *argv[ARGS_MAX + 1] = {lab->raftlab, (char[]){"-d"}, lab->path};

	(void)append_args(argv, args);
	return start_program(argv, out);
}

static int
run_raftlab(struct lab *lab, const char *const args[])
{
	return wait_for(start_raftlab(lab, -1, args));
}

static int
run_raftctl(struct lab *lab, const char *timeout, const char *const args[])
{
	const char *const options[] = {
	    "-s", lab->endpoints, "-t", timeout, NULL};
	char *argv[ARGS_MAX + 1] = {lab->raftctl};

	(void)append_args(argv, options);
	(void)append_args(argv, args);
	return run_quietly(argv);
}

/*
 * Read the whole output of a program, and append a NUL.  Return 0, -E2BIG if
 * the output is too long, -EINTR if *stop was set, or another error.
 */
static int
read_output(int fd, char *text, const volatile int *stop)
{
	struct pollfd p = {.fd = fd, .events = POLLIN};
	size_t len = 0;
	ssize_t n;

	for (;;) {
		if (stop != NULL && *stop != 0)
			return -EINTR;
		n = poll(&p, 1, 50);
		if (n == 0 || (n < 0 && errno == EINTR))
			continue;
		n = read(fd, text + len, LAB_OUT_MAX - len);
		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return -errno;
		if (n == 0)
			break;
		len += (size_t)n;
		if (len == LAB_OUT_MAX)
			return -E2BIG;
	}
	text[len] = '\0';
	return 0;
}

/* ---- the supervisor ----------------------------------------------------- */

static bool
is_pipe_closed(int control, int timeout_ms)
{
	struct pollfd p = {.fd = control, .events = POLLIN};

	return poll(&p, 1, timeout_ms) > 0;
}

/*
 * Start the cluster, wait until the `control` pipe closes, and then remove the
 * cluster.  This function does not return.
 */
static void
run_supervisor(struct lab *lab, char **up, int control, int out)
{
	static const char *const down[] = {"down", NULL};
	char file[PATH_MAX + 16];
	int status, err;
	pid_t pid;

	(void)setsid();
	(void)signal(SIGINT, SIG_IGN);
	(void)signal(SIGTERM, SIG_IGN);
	(void)signal(SIGHUP, SIG_IGN);
	(void)signal(SIGPIPE, SIG_IGN);
	pid = start_program(up, out);
	close(out);
	/* after SIGTERM, raftlab itself removes an incomplete cluster */
	while (pid > 0 && waitpid(pid, &status, WNOHANG) == 0) {
		if (is_pipe_closed(control, 10)) {
			(void)kill(pid, SIGTERM);
			(void)wait_for(pid);
			break;
		}
	}
	while (!is_pipe_closed(control, -1))
		continue;
	(void)snprintf(file, sizeof(file), "%s/lab", lab->path);
	err = access(file, F_OK) == 0 ? run_raftlab(lab, down) : 0;
	if (rmdir(lab->path) < 0 && errno != ENOENT)
		err = -errno;
	if (rmdir(lab->dir) < 0)
		err = -errno;
	_exit(err < 0);
}

/*
 * Find the addresses in the output of raftlab.  The output contains the line
 * "export RAFT_ENDPOINTS='ADDRESSES'".
 */
static char *
find_endpoints(const char *text)
{
	static const char before[] = "RAFT_ENDPOINTS='";
	const char *p = strstr(text, before), *end;

	if (p == NULL)
		return NULL;
	p += sizeof(before) - 1;
	end = strchr(p, '\'');
	return end != NULL ? strndup(p, (size_t)(end - p)) : NULL;
}

static int
start_supervisor(struct lab *lab, const struct lab_config *c, int *out)
{
	static const char *const end[] = {"--", NULL};
	char n[16];
	char *up[ARGS_MAX + 1] = {lab->raftlab, (char[]){"up"}, (char[]){"-n"},
	    n, (char[]){"-d"}, lab->path};
	int control[2], pipe_out[2];

	(void)snprintf(n, sizeof(n), "%u", c->servers);
	if (!append_args(up, c->raftlab_args) || !append_args(up, end) ||
	    !append_args(up, (const char *const *)c->raftd_args))
		return -E2BIG;
	if (pipe2(control, O_CLOEXEC) < 0)
		return -errno;
	if (pipe2(pipe_out, O_CLOEXEC) < 0) {
		close(control[0]);
		close(control[1]);
		return -errno;
	}
	lab->supervisor = fork();
	if (lab->supervisor == 0) {
		close(control[1]);
		close(pipe_out[0]);
		run_supervisor(lab, up, control[0], pipe_out[1]);
	}
	close(control[0]);
	close(pipe_out[1]);
	lab->control = control[1];
	*out = pipe_out[0];
	if (lab->supervisor < 0) {
		close(control[1]);
		close(pipe_out[0]);
		return -EAGAIN;
	}
	return 0;
}

int
lab_start(struct lab *lab, const struct lab_config *c, const volatile int *stop,
    struct errtext *et)
{
	char *text;
	int out, err;

	memset(lab, 0, sizeof(*lab));
	lab->supervisor = -1;
	(void)snprintf(
	    lab->dir, sizeof(lab->dir), "%s/loadgen.XXXXXX", c->parent);
	if (mkdtemp(lab->dir) == NULL) {
		err = -errno;
		(void)errtext(et, err, "cannot create a directory in '%s': %s",
		    c->parent, strerror(-err));
		return err;
	}
	(void)snprintf(lab->path, sizeof(lab->path), "%s/lab", lab->dir);
	find_programs(lab);
	err = start_supervisor(lab, c, &out);
	if (err < 0) {
		(void)rmdir(lab->dir);
		(void)errtext(
		    et, err, "cannot start raftlab: %s", strerror(-err));
		lab->supervisor = -1;
		return err;
	}
	text = malloc(LAB_OUT_MAX + 1);
	err = text == NULL ? -ENOMEM : read_output(out, text, stop);
	close(out);
	if (err == 0) {
		lab->endpoints = find_endpoints(text);
		err = lab->endpoints != NULL ? 0 : -ECHILD;
	}
	free(text);
	if (err < 0) {
		(void)errtext(et, err, "raftlab could not start a cluster");
		(void)lab_stop(lab);
	}
	return err;
}

int
lab_stop(struct lab *lab)
{
	int err;

	if (lab->supervisor < 0)
		return 0;
	close(lab->control);
	err = wait_for(lab->supervisor);
	lab->supervisor = -1;
	free(lab->endpoints);
	lab->endpoints = NULL;
	return err;
}

/* ---- single servers ---------------------------------------------------- */

/* Return the process ID of a server, or 0 if the server is not running. */
static pid_t
find_pid(struct lab *lab, unsigned id)
{
	static const char *const ps[] = {"ps", "-j", NULL};
	json_int_t number, p, found = 0;
	char *text = malloc(LAB_OUT_MAX + 1), *line, *rest;
	json_t *j;
	int fd[2], pid;

	if (text == NULL || pipe2(fd, O_CLOEXEC) < 0) {
		free(text);
		return 0;
	}
	pid = start_raftlab(lab, fd[1], ps);
	close(fd[1]);
	if (pid < 0 || read_output(fd[0], text, NULL) < 0)
		text[0] = '\0';
	close(fd[0]);
	if (pid > 0)
		(void)wait_for(pid);
	for (line = strtok_r(text, "\n", &rest); line != NULL;
	     line = strtok_r(NULL, "\n", &rest)) {
		j = json_loads(line, 0, NULL);
		if (json_unpack(j, "{s:I,s:I}", "id", &number, "pid", &p) ==
			0 &&
		    number == (json_int_t)id)
			found = p;
		json_decref(j);
	}
	free(text);
	return found > 1 && found <= INT_MAX ? (pid_t)found : 0;
}

uint64_t
lab_kill(struct lab *lab, unsigned id)
{
	pid_t pid = find_pid(lab, id);
	uint64_t at = mono_ns();

	return pid > 0 && kill(pid, SIGKILL) == 0 ? at : 0;
}

int
lab_start_server(struct lab *lab, unsigned id)
{
	char n[16];
	const char *const start[] = {"start", n, NULL};

	(void)snprintf(n, sizeof(n), "%u", id);
	return run_raftlab(lab, start);
}

int
lab_add(struct lab *lab)
{
	static const char *const add[] = {"add", NULL};

	return run_raftlab(lab, add);
}

int
lab_raftctl(struct lab *lab, const char *const words[])
{
	return run_raftctl(lab, "60s", words);
}

int
lab_faults(struct lab *lab, const char *const words[])
{
	const char *slash = strrchr(lab->raftctl, '/');
	char faults[PATH_MAX];
	char *argv[ARGS_MAX + 1] = {faults, (char[]){"--lab"}, lab->path};

	/* faults(8) is in the same directory as raftctl */
	(void)snprintf(faults, sizeof(faults), "%.*sfaults",
	    slash != NULL ? (int)(slash - lab->raftctl) + 1 : 0, lab->raftctl);
	(void)append_args(argv, words);
	return run_quietly(argv);
}

int
lab_wait_healthy(struct lab *lab)
{
	static const char *const wait[] = {"wait", "healthy", NULL};

	return run_raftctl(lab, "30s", wait);
}

/* ---- measurements ------------------------------------------------------ */

static unsigned long long
read_cpu_ticks(long pid)
{
	unsigned long long user, sys;
	char line[1024], *p;

	/* skip the process name, which can contain spaces and parentheses */
	p = strrchr(text_peek(line, sizeof(line), "/proc/%ld/stat", pid), ')');
	if (p == NULL ||
	    sscanf(p, ") %*c %*d %*d %*d %*d %*d %*u %*u %*u %*u %*u %llu %llu",
		&user, &sys) != 2)
		return 0;
	return user + sys;
}

double
lab_cpu_s(struct lab *lab)
{
	unsigned long long sum = 0;
	char pid[32];

	for (unsigned id = 1; id <= LAB_SERVERS_MAX &&
			      *text_peek(pid, sizeof(pid), "%s/lab/%u.pid",
				  lab->dir, id) != '\0';
	     id++)
		sum += read_cpu_ticks(strtol(pid, NULL, 10));
	return (double)sum / (double)sysconf(_SC_CLK_TCK);
}

static void
measure_syncs(int fd, struct hist *h)
{
	static uint8_t block[FSYNC_SPACE];
	uint64_t begin, t;
	unsigned i;

	memset(block, 'x', sizeof(block));
	if (pwrite(fd, block, sizeof(block), 0) != (ssize_t)sizeof(block) ||
	    fsync(fd) < 0)
		return;
	begin = mono_ns();
	for (i = 0; i < FSYNC_COUNT_MAX; i++) {
		t = mono_ns();
		if (t - begin > FSYNC_NS_MAX)
			return;
		if (pwrite(fd, block, FSYNC_BYTES,
			(off_t)(i * FSYNC_BYTES % FSYNC_SPACE)) !=
			FSYNC_BYTES ||
		    fdatasync(fd) < 0)
			return;
		hist_add(h, mono_ns() - t);
	}
}

json_t *
lab_fsync(struct lab *lab)
{
	static struct hist h;
	char path[PATH_MAX + 16];
	int fd;

	hist_reset(&h);
	(void)snprintf(path, sizeof(path), "%s/sync", lab->dir);
	fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		return json_null();
	(void)unlink(path);
	measure_syncs(fd, &h);
	close(fd);
	return json_pack("{s:I,s:I,s:f,s:f,s:f}", "bytes",
	    (json_int_t)FSYNC_BYTES, "count", (json_int_t)h.count, "p50",
	    (double)hist_quantile(&h, 0.5) / 1e6, "p99",
	    (double)hist_quantile(&h, 0.99) / 1e6, "mean", hist_mean(&h) / 1e6);
}
