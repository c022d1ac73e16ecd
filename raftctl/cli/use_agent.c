/*
 * use_agent.c - let short commands use the TLS agent, and start the agent.
 */
#include "raftctl/cli/use_agent.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "raftctl/agent/address.h"
#include "raftctl/lib/base/text/text_file.h"
#include "raftctl/lib/program/child.h"
#include "raftctl/lib/program/program_files.h"

/* An agent that needs longer for its greeting is stopped or overloaded. */
#define GREETING_MS 250
/* A command starts an agent only this soon after the previous command. */
#define SERIES_S 2
#define LAST_USE "last-use" /* an empty file with the time of that command */
/* A symbolic link to the endpoint that lost the last race, and its lifetime. */
#define LATE_SERVER "late-server"
#define LATE_S 10
#define ROOT_TEXT_MAX 256
#define ANCESTORS_MAX 100
#define PROCESS_TEXT_MAX 128

static struct agent_address address;
static struct sockaddr_un path;
static int greeted = -1; /* an unused connection to the agent */
static bool is_declined;

/* ---- starting ------------------------------------------------------------ */

/* Return true if a command came shortly before, and record this one. */
static bool
is_in_series(int directory)
{
	struct stat st;
	bool is_recent = fstatat(directory, LAST_USE, &st, 0) == 0 &&
			 llabs(time(NULL) - st.st_mtime) <= SERIES_S;
	int fd = openat(directory, LAST_USE,
	    O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, S_IRUSR | S_IWUSR);

	if (fd >= 0)
		(void)close(fd);
	return is_recent;
}

/*
 * Return true if the last agent is a zombie.  The first process of many
 * containers reaps no children, so further agents would use up the process IDs.
 */
static bool
has_left_zombie(int directory)
{
	char text[PROCESS_TEXT_MAX] = "";

	return readlinkat(directory, AGENT_LAST, text, sizeof(text) - 1) > 0 &&
	       strstr(text_peek(text, sizeof(text), "/proc/%ld/stat",
			  strtol(text, NULL, 10)),
		   " (" AGENT_PROGRAM ") Z ") != NULL;
}

/* Return the parent, 0 for the first process, or -1 for a guard or error. */
static long
parent_unless_guard(long pid)
{
	char text[PROCESS_TEXT_MAX], *end;

	/* The text is "PID (NAME) STATE PARENT ...". */
	if (*text_peek(text, sizeof(text), "/proc/%ld/stat", pid) == '\0')
		return pid == 1 ? 0 : -1;
	end = strrchr(text, ')');
	if (end == NULL || strlen(end) < sizeof(") S") ||
	    strstr(text, " (" GUARD_NAME ") ") != NULL)
		return -1;
	return strtol(end + sizeof(") S"), NULL, 10);
}

/*
 * Return true if this command may belong to a lock or a job.  The guard would
 * adopt the agent, and keep the lock until the agent exits, or kill the agent.
 */
static bool
may_be_guarded(void)
{
	long pid = getppid();

	for (int i = 0; i < ANCESTORS_MAX && pid > 0; i++)
		pid = parent_unless_guard(pid);
	return pid != 0;
}

/*
 * Get the device and the directory that are mounted as the root of a process,
 * or "" if its root is no mount point.  Return false if the table is hidden.
 */
static bool
read_root(const char *table, char root[ROOT_TEXT_MAX])
{
	FILE *in = fopen(table, "re");
	char *line = NULL, point[3];
	size_t size = 0;
	int from, to;

	if (in == NULL)
		return false;
	root[0] = '\0';
	while (getline(&line, &size, in) > 0)
		if (sscanf(line, "%*s %*s %n%*s %*s%n %2s", &from, &to,
			point) == 1 &&
		    strcmp(point, "/") == 0)
			(void)snprintf(root, ROOT_TEXT_MAX, "%.*s", to - from,
			    line + from);
	free(line);
	(void)fclose(in);
	return true;
}

/* The mounts of a chroot are usually removed after its last command. */
static bool
is_in_chroot(void)
{
	char ours[ROOT_TEXT_MAX], first[ROOT_TEXT_MAX];

	return read_root("/proc/self/mountinfo", ours) &&
	       read_root("/proc/1/mountinfo", first) &&
	       strcmp(ours, first) != 0;
}

static void
start_agent(const struct tls_files *f)
{
	char program[PATH_MAX];
	char *argv[] = {program, strdup(f->authority), strdup(f->certificate),
	    strdup(f->key), NULL};
	const struct child child = {.argv = argv,
	    .in = CHILD_NULL,
	    .out = CHILD_NULL,
	    .err = CHILD_NULL};
	pid_t pid;

	if (argv[1] != NULL && argv[2] != NULL && argv[3] != NULL &&
	    self_library(AGENT_PROGRAM, program) &&
	    child_start(&child, &pid) == 0)
		(void)child_wait(pid);
	for (int i = 1; i <= 3; i++)
		free(argv[i]);
}

/* ---- connecting ---------------------------------------------------------- */

/*
 * Return a connection that the agent has greeted, or -errno.  -ECONNREFUSED and
 * -ETIMEDOUT mean that the socket has no working agent.
 */
static int
connect_to_agent(void)
{
	struct pollfd p = {.events = POLLIN};
	int error = EAGAIN;
	char byte;

	p.fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (p.fd < 0)
		return -errno;
	if (connect(p.fd, (const struct sockaddr *)&path, sizeof(path)) < 0)
		error = errno;
	else if (poll(&p, 1, GREETING_MS) == 0)
		error = ETIMEDOUT;
	else if (agent_is_same_user(p.fd) && read(p.fd, &byte, 1) == 1)
		return p.fd;
	(void)close(p.fd);
	return -error;
}

static bool
find(const struct tls_files *files)
{
	int directory;

	if (greeted >= 0)
		(void)close(greeted);
	greeted = -1;
	if (!agent_get_address(files, &address))
		return false;
	directory = agent_open_directory(&address, &path);
	if (directory < 0)
		return false;
	greeted = connect_to_agent();
	if (greeted == -ECONNREFUSED || greeted == -ETIMEDOUT) {
		(void)unlinkat(directory, address.name, 0);
	} else if (greeted == -ENOENT && is_in_series(directory) &&
		   !may_be_guarded() && !has_left_zombie(directory) &&
		   !is_in_chroot()) {
		start_agent(files);
		greeted = connect_to_agent();
	}
	(void)close(directory);
	return greeted >= 0;
}

static bool
send_request(int agent, int fd, const struct tls_target *to)
{
	union agent_control control = {.room = {0}};
	struct agent_request r = {.token = {0}};
	struct iovec all = {&r, sizeof(r)};
	const struct msghdr m = {.msg_iov = &all,
	    .msg_iovlen = 1,
	    .msg_control = &control,
	    .msg_controllen = sizeof(control.room)};

	memcpy(r.token, address.token, sizeof(r.token));
	if (snprintf(r.host, sizeof(r.host), "%s", to->host) >= AGENT_TEXT_MAX)
		return false;
	if (to->group != NULL)
		(void)snprintf(r.group, sizeof(r.group), "%s", to->group);
	control.head.cmsg_len = CMSG_LEN(sizeof(fd));
	control.head.cmsg_level = SOL_SOCKET;
	control.head.cmsg_type = SCM_RIGHTS;
	memcpy(CMSG_DATA(&control.head), &fd, sizeof(fd));
	return sendmsg(agent, &m, MSG_NOSIGNAL) == sizeof(r);
}

static int
wrap(int fd, const struct tls_target *to)
{
	int agent = greeted >= 0 ? greeted : connect_to_agent();

	greeted = -1;
	if (agent < 0)
		return -1;
	if (send_request(agent, fd, to))
		return agent;
	(void)close(agent);
	return -1;
}

/* ---- late servers -------------------------------------------------------- */

static void
get_late_path(char name[PATH_MAX])
{
	(void)snprintf(name, PATH_MAX, "%.*s/" LATE_SERVER,
	    (int)(strrchr(path.sun_path, '/') - path.sun_path), path.sun_path);
}

static bool
was_late(const char *endpoint)
{
	char name[PATH_MAX], late[ENDPOINT_TEXT_MAX] = "";
	struct stat st;

	get_late_path(name);
	return lstat(name, &st) == 0 &&
	       llabs(time(NULL) - st.st_mtime) <= LATE_S &&
	       readlink(name, late, sizeof(late) - 1) > 0 &&
	       strcmp(late, endpoint) == 0;
}

static bool
set_late(const char *endpoint)
{
	char name[PATH_MAX];

	get_late_path(name);
	(void)unlink(name);
	return endpoint == NULL || symlink(endpoint, name) == 0;
}

/* ---- commands ------------------------------------------------------------ */

void
agent_decline(void)
{
	is_declined = true;
}

const struct tls_agent *
agent_get(void)
{
	static const struct tls_agent agent = {find, wrap, was_late, set_late};
	const char *wanted = getenv("RAFT_TLS_AGENT");
	/* A preloaded library may change the clock or the sockets. */
	const char *preload = getenv("LD_PRELOAD");

	if (is_declined || (wanted != NULL && strcmp(wanted, "no") == 0) ||
	    (preload != NULL && preload[0] != '\0'))
		return NULL;
	return &agent;
}
