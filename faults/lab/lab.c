/*
 * lab.c - read the files of raftlab.
 */
#include "faults/lab/lab.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/address.h"
#include "raftctl/lib/base/text/text_file.h"
#include "raftctl/lib/base/text/units.h"

#define LINE_LEN 1024

static void
read_boot(char *boot, size_t size)
{
	if (*text_peek(boot, size, "/proc/sys/kernel/random/boot_id") == '\0')
		(void)snprintf(boot, size, "unknown");
	boot[strcspn(boot, "\n")] = '\0';
}

static int
read_lab(struct lab *lab, struct errtext *et)
{
	char text[LINE_LEN],
	    *rest = text_peek(text, sizeof(text), "%s/lab", lab->dir);
	const char *boot;
	uint64_t count;

	if (text[0] == '\0')
		return errtext(et, -ENOENT, "no lab in '%s'", lab->dir);
	if (strcmp(strsep(&rest, "\n"), "raftlab 1") != 0 ||
	    (boot = strsep(&rest, "\n")) == NULL || rest == NULL ||
	    units_u64(strsep(&rest, "\n"), &count) < 0 || count == 0 ||
	    count > LAB_SERVERS_MAX)
		return errtext(
		    et, -EBADMSG, "'%s/lab' is not a valid lab file", lab->dir);
	lab->same_boot = strcmp(boot, lab->boot) == 0;
	lab->count = (unsigned)count;
	return 0;
}

/* Parse a line with ID, peer address and client address, separated by tabs. */
static int
read_address(struct lab *lab, char *line)
{
	char *peer = strchr(line, '\t'), *client;
	struct lab_server *s;
	struct address a;
	uint64_t id;

	if (peer == NULL || (client = strchr(peer + 1, '\t')) == NULL)
		return -EBADMSG;
	*peer++ = '\0';
	*client++ = '\0';
	/* A server that was added later has a fourth column. */
	client[strcspn(client, "\t")] = '\0';
	if (units_u64(line, &id) < 0 || id == 0 || id > lab->count ||
	    strlen(client) >= sizeof(lab->server[0].client))
		return -EBADMSG;
	s = &lab->server[id];
	(void)snprintf(s->client, sizeof(s->client), "%s", client);
	if (address_path(peer) != NULL)
		return 0;
	if (address_parse(peer, &a, NULL) < 0 || a.port == 0 ||
	    strlen(a.host) >= sizeof(s->host))
		return -EBADMSG;
	memcpy(s->host, a.host, sizeof(s->host));
	s->port = a.port;
	return 0;
}

static int
read_addresses(struct lab *lab, struct errtext *et)
{
	char path[PATH_MAX + 16], *text, *rest;
	int ret = 0;

	(void)snprintf(path, sizeof(path), "%s/addresses", lab->dir);
	if (text_load(path, (size_t)LAB_SERVERS_MAX * LINE_LEN, TEXT_BYTES,
		&text, NULL) < 0)
		return errtext(
		    et, -EBADMSG, "'%s/addresses' is missing", lab->dir);
	for (rest = text; ret == 0 && rest != NULL && *rest != '\0';)
		ret = read_address(lab, strsep(&rest, "\n"));
	free(text);
	if (ret < 0)
		return errtext(et, ret, "'%s/addresses' is damaged", lab->dir);
	return 0;
}

int
lab_read_again(struct lab *lab, struct errtext *et)
{
	int ret;

	memset(lab->server, 0, sizeof(lab->server));
	ret = read_lab(lab, et);
	return ret < 0 ? ret : read_addresses(lab, et);
}

bool
lab_has(const struct lab *lab, unsigned id)
{
	return id <= lab->count && lab->server[id].client[0] != '\0';
}

unsigned
lab_size(const struct lab *lab)
{
	unsigned n = 0;

	for (unsigned id = 1; id <= lab->count; id++)
		n += lab_has(lab, id);
	return n;
}

void
lab_endpoints(const struct lab *lab, char text[LAB_ENDPOINTS_MAX])
{
	size_t len = 0;

	text[0] = '\0';
	for (unsigned id = 1; id <= lab->count; id++)
		if (lab_has(lab, id))
			len += (size_t)snprintf(text + len,
			    LAB_ENDPOINTS_MAX - len, "%s%s", len > 0 ? "," : "",
			    lab->server[id].client);
}

static void
name_run(struct lab *lab)
{
	uint32_t hash = 2166136261u;

	for (const char *p = lab->dir; *p != '\0'; p++)
		hash = (hash ^ (unsigned char)*p) * 16777619u;
	(void)snprintf(lab->run, sizeof(lab->run), "%08x", (unsigned)hash);
}

/* Give raftctl the lab's client certificate, if the lab has TLS. */
static int
export_certificate(const struct lab *lab, struct errtext *et)
{
	char ca[PATH_MAX + 64], pem[PATH_MAX + 64];

	(void)snprintf(ca, sizeof(ca), "%s/tls/admin/client-ca.pem", lab->dir);
	(void)snprintf(pem, sizeof(pem), "%s/tls/admin/client.pem", lab->dir);
	if (access(ca, F_OK) == 0 && (setenv("RAFT_TLS_CA", ca, 1) < 0 ||
					 setenv("RAFT_TLS_CERT", pem, 1) < 0 ||
					 setenv("RAFT_TLS_KEY", pem, 1) < 0))
		return errtext(et, -ENOMEM, "out of memory");
	return 0;
}

int
lab_open(struct lab *lab, const char *dir, struct errtext *et)
{
	char path[PATH_MAX + 16];
	int ret;

	memset(lab, 0, sizeof(*lab));
	if (dir == NULL)
		dir = getenv("RAFT_LAB");
	if (dir == NULL || *dir == '\0')
		return errtext(
		    et, -EINVAL, "no lab: give --lab DIR or set RAFT_LAB");
	if (realpath(dir, lab->dir) == NULL)
		return errtext(et, -ENOENT, "no lab in '%s'", dir);
	read_boot(lab->boot, sizeof(lab->boot));
	name_run(lab);
	if ((ret = lab_read_again(lab, et)) < 0)
		return ret;
	(void)text_peek(lab->netns, sizeof(lab->netns), "%s/netns", lab->dir);
	lab->netns[strcspn(lab->netns, "\n")] = '\0';
	(void)snprintf(path, sizeof(path), "%s/disk", lab->dir);
	lab->disk = access(path, F_OK) == 0;
	return export_certificate(lab, et);
}

int
lab_open_deleted(struct lab *lab, const char *dir)
{
	char parent[PATH_MAX], above[PATH_MAX], *name;
	size_t len;

	if (dir == NULL)
		dir = getenv("RAFT_LAB");
	if (dir == NULL || (size_t)snprintf(parent, sizeof(parent), "./%s",
			       dir) >= sizeof(parent))
		return -ENOENT;
	memset(lab, 0, sizeof(*lab));
	if (realpath(dir, lab->dir) == NULL) {
		/* the parent of "/a/b/" is "/a" */
		char *path = *dir == '/' ? parent + 2 : parent;

		for (len = strlen(path); len > 1 && path[len - 1] == '/';)
			path[--len] = '\0';
		name = strrchr(path, '/');
		*name++ = '\0';
		if (realpath(*path == '\0' ? "/" : path, above) == NULL ||
		    (size_t)snprintf(lab->dir, sizeof(lab->dir), "%s/%s",
			strcmp(above, "/") == 0 ? "" : above,
			name) >= sizeof(lab->dir))
			return -ENOENT;
	}
	name_run(lab);
	return 0;
}

int
proc_start(pid_t pid, char *state, uint64_t *start)
{
	char line[LINE_LEN], *p;
	unsigned long threads = 0;
	unsigned long long at;

	/* the process name can contain spaces and parentheses */
	p = strrchr(
	    text_peek(line, sizeof(line), "/proc/%d/stat", (int)pid), ')');
	if (p == NULL || p[1] == '\0')
		return -ESRCH;
	*state = p[2];
	/* Field 3 is the state, 20 the number of threads, 22 the start time. */
	for (int field = 2; field < 22; field++) {
		p = strchr(p + 1, ' ');
		if (p == NULL)
			return -ESRCH;
		if (field == 19)
			threads = strtoul(p + 1, NULL, 10);
	}
	at = strtoull(p + 1, NULL, 10);
	/* Treat a zombie as running until all its threads have exited, as
	 * raftlab(1) does, because the threads still hold the sockets and the
	 * directory of the server. */
	if ((*state == 'Z' && threads <= 1) || *state == 'X')
		return -ESRCH;
	*start = at;
	return 0;
}

bool
proc_is(pid_t pid, uint64_t start)
{
	uint64_t now;
	char state;

	return pid > 1 && proc_start(pid, &state, &now) == 0 && now == start;
}

int
proc_from_file(const char *path, pid_t *pid, uint64_t *start)
{
	unsigned long long at;
	char text[64];
	int number;

	if (sscanf(text_peek(text, sizeof(text), "%s", path), "%d %llu",
		&number, &at) != 2 ||
	    !proc_is(number, at))
		return -ESRCH;
	*pid = number;
	*start = at;
	return 0;
}

int
lab_pid(const struct lab *lab, unsigned id, pid_t *pid, uint64_t *start)
{
	char path[PATH_MAX + 32];

	if (!lab->same_boot)
		return -ESRCH;
	(void)snprintf(path, sizeof(path), "%s/%u.pid", lab->dir, id);
	return proc_from_file(path, pid, start);
}

int
proc_wait_gone(pid_t pid, uint64_t start, unsigned limit_ms)
{
	uint64_t end = mono_ms() + limit_ms;

	while (proc_is(pid, start)) {
		if (mono_ms() > end)
			return -ETIMEDOUT;
		sleep_ms(5);
	}
	return 0;
}

void
sleep_ms(unsigned ms)
{
	struct timespec t = {ms / 1000, (long)(ms % 1000) * 1000000};

	(void)nanosleep(&t, NULL);
}
