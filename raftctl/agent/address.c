/*
 * address.c - where raftctl finds its TLS agent.
 */
#include "raftctl/agent/address.h"

#include <fcntl.h>
#include <sha2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raftctl/lib/base/text/hex.h"

/* Change this with the protocol, so that no command finds an older agent. */
#define PROTOCOL "1 " RAFTKIT_VERSION
/* A socket keeps its file system busy, and jobs unmount or remove TMPDIR. */
#define DEFAULT_BASE "/dev/shm"
#define FILE_LEN_MAX (1 << 20)

static void
add_text(SHA2_CTX *digest, const char *text)
{
	SHA256Update(digest, (const uint8_t *)text, strlen(text) + 1);
}

static bool
add_file(SHA2_CTX *digest, const char *path)
{
	uint8_t data[4096];
	struct stat st;
	off_t len = 0;
	ssize_t n;
	int fd;

	/* Do not open a pipe, because its contents can be read only once. */
	if (stat(path, &st) < 0 || !S_ISREG(st.st_mode))
		return false;
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	while ((n = read(fd, data, sizeof(data))) > 0 && len < FILE_LEN_MAX) {
		SHA256Update(digest, data, (size_t)n);
		len += n;
	}
	(void)close(fd);
	explicit_bzero(data, sizeof(data));
	SHA256Update(digest, (const uint8_t *)&len, sizeof(len));
	return n == 0;
}

/*
 * Add the service or container of this process.  Commands of others would keep
 * its agent running, use its resources, and lose their connections at its end.
 */
static void
add_control_group(SHA2_CTX *digest)
{
	char space[64] = "";

	(void)add_file(digest, "/proc/self/cgroup");
	if (readlink("/proc/self/ns/cgroup", space, sizeof(space) - 1) > 0)
		add_text(digest, space);
}

bool
agent_get_address(const struct tls_files *f, struct agent_address *a)
{
	const char *settings = getenv("OPENSSL_CONF");
	uint8_t sum[SHA256_DIGEST_LENGTH];
	SHA2_CTX digest;

	SHA256Init(&digest);
	add_text(&digest, PROTOCOL);
	add_text(&digest, settings != NULL ? settings : "");
	add_control_group(&digest);
	if (!add_file(&digest, f->authority) ||
	    !add_file(&digest, f->certificate) || !add_file(&digest, f->key))
		return false;
	SHA256Final(sum, &digest);
	(void)hex_encode(sum, AGENT_TOKEN_LEN, a->name);
	memcpy(a->token, sum + AGENT_TOKEN_LEN, AGENT_TOKEN_LEN);
	return true;
}

/* Open our directory below `base`, or return -1. */
static int
open_below(const char *base, const char *suffix, const char *name,
    struct sockaddr_un *sa)
{
	const size_t size = sizeof(sa->sun_path);
	size_t len;
	int fd;

	if (base == NULL || base[0] != '/')
		return -1;
	*sa = (struct sockaddr_un){.sun_family = AF_UNIX};
	len = (size_t)snprintf(sa->sun_path, size, "%s/raftkit-%lu%s", base,
	    (unsigned long)geteuid(), suffix);
	if (len + 1 + strlen(name) >= size)
		return -1;
	(void)mkdir(sa->sun_path, S_IRWXU);
	fd =
	    open(sa->sun_path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0)
		return -1;
	(void)snprintf(sa->sun_path + len, size - len, "/%s", name);
	return fd;
}

/* Containers can share DEFAULT_BASE, but each needs its own AGENT_LAST. */
static int
open_default(const char *name, struct sockaddr_un *sa)
{
	char suffix[24];
	struct stat space;

	if (stat("/proc/self/ns/pid", &space) < 0)
		return -1;
	(void)snprintf(
	    suffix, sizeof(suffix), "-%lx", (unsigned long)space.st_ino);
	return open_below(DEFAULT_BASE, suffix, name, sa);
}

int
agent_open_directory(const struct agent_address *a, struct sockaddr_un *sa)
{
	int fd = open_below(getenv("XDG_RUNTIME_DIR"), "", a->name, sa);
	struct stat st;

	if (fd < 0 && (fd = open_default(a->name, sa)) < 0)
		return -1;
	if (fstat(fd, &st) == 0 && st.st_uid == geteuid() &&
	    (st.st_mode & (S_IRWXG | S_IRWXO)) == 0)
		return fd;
	(void)close(fd);
	return -1;
}

bool
agent_is_same_user(int fd)
{
	struct ucred u;
	socklen_t len = sizeof(u);

	return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &u, &len) == 0 &&
	       u.uid == geteuid();
}
