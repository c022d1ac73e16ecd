/*
 * pod_view.c - a preloaded library that gives a program the view from a pod.
 *
 * It needs no privileges, and also works for the programs of older releases.
 *
 *	POD_NAMES	a folder with a symbolic link from each name to its
 *			address; no other name resolves
 *	POD_ADDRESS	the loopback address that replaces a wildcard address
 *	POD_HOST	the name of this host
 *	POD_ACCOUNT	the folder that replaces that of the service account; a
 *			connection to the API server then comes from the address
 *			127.0.0.0 plus the process ID
 *	POD_CLOCK	a file; each of its bytes advances the monotonic clock
 *			of this process, but not of its children, by a second
 *	POD_PATIENT	if set, the requests of libcurl have no time limit
 */
#include <arpa/inet.h>
#include <curl/curl.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <limits.h>
#include <netdb.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define ACCOUNT "/var/run/secrets/kubernetes.io/serviceaccount/"
#define NEXT(function) ((__typeof__(&(function)))dlsym(RTLD_NEXT, #function))

static const char *clock_path;
static pid_t clock_pid;
static time_t clock_offset;
static int (*next_clock)(clockid_t, struct timespec *);

__attribute__((constructor)) static void
take_clock(void)
{
	next_clock = NEXT(clock_gettime);
	clock_path = getenv("POD_CLOCK");
	clock_pid = getpid();
	(void)unsetenv("POD_CLOCK");
}

/* Advance the clock only in a pause, so that no request seems to be slow. */
int
poll(struct pollfd *fds, nfds_t count, int timeout_ms)
{
	const int result = NEXT(poll)(fds, count, timeout_ms);
	struct stat st;

	if (count == 0 && clock_path != NULL && getpid() == clock_pid &&
	    stat(clock_path, &st) == 0)
		clock_offset = st.st_size;
	return result;
}

/* A sanitizer's allocator reads the clock, so dlsym() must not run here. */
int
clock_gettime(clockid_t id, struct timespec *now)
{
	const int result = next_clock != NULL
			       ? next_clock(id, now)
			       : (int)syscall(SYS_clock_gettime, id, now);

	if (id == CLOCK_MONOTONIC)
		now->tv_sec += clock_offset;
	return result;
}

#undef curl_easy_setopt
/* Each option has one argument, which is passed like a pointer. */
CURLcode
curl_easy_setopt(CURL *curl, CURLoption option, ...)
{
	void *value;
	va_list ap;

	if (option == CURLOPT_TIMEOUT_MS && getenv("POD_PATIENT") != NULL)
		return CURLE_OK;
	va_start(ap, option);
	value = va_arg(ap, void *);
	va_end(ap);
	return NEXT(curl_easy_setopt)(curl, option, value);
}

int
gethostname(char *name, size_t len)
{
	const char *host = getenv("POD_HOST");

	(void)snprintf(name, len, "%s", host != NULL ? host : "pod");
	return 0;
}

int
getaddrinfo(const char *name, const char *service, const struct addrinfo *hints,
    struct addrinfo **list)
{
	struct addrinfo numeric = hints != NULL ? *hints : (struct addrinfo){0};
	char path[PATH_MAX], address[INET_ADDRSTRLEN] = "";
	const char *names = getenv("POD_NAMES");

	if (name != NULL && names != NULL) {
		(void)snprintf(path, sizeof(path), "%s/%s", names, name);
		if (!(numeric.ai_flags & AI_NUMERICHOST) &&
		    readlink(path, address, sizeof(address) - 1) > 0)
			name = address;
	}
	numeric.ai_flags |= AI_NUMERICHOST;
	return NEXT(getaddrinfo)(name, service, &numeric, list);
}

/* The C library declares the address as a transparent union. */
int
bind(int fd, __CONST_SOCKADDR_ARG address, socklen_t len)
{
	const char *own = getenv("POD_ADDRESS");
	const int family = address.__sockaddr__->sa_family;
	struct sockaddr_in6 in6;
	struct sockaddr_in in;

	if (own != NULL && family == AF_INET) {
		in = *address.__sockaddr_in__;
		if (in.sin_addr.s_addr == INADDR_ANY)
			(void)inet_pton(AF_INET, own, &in.sin_addr);
		address.__sockaddr_in__ = &in;
	} else if (own != NULL && family == AF_INET6) {
		in6 = *address.__sockaddr_in6__;
		if (IN6_IS_ADDR_UNSPECIFIED(&in6.sin6_addr)) {
			in6.sin6_addr.s6_addr16[5] = 0xffff;
			(void)inet_pton(
			    AF_INET, own, &in6.sin6_addr.s6_addr32[3]);
		}
		address.__sockaddr_in6__ = &in6;
	}
	return NEXT(bind)(fd, address, len);
}

int
connect(int fd, __CONST_SOCKADDR_ARG address, socklen_t len)
{
	const struct sockaddr_in own = {.sin_family = AF_INET,
	    .sin_addr.s_addr = htonl(0x7f000000 + (uint32_t)getpid())};

	if (getenv("POD_ACCOUNT") != NULL &&
	    address.__sockaddr__->sa_family == AF_INET &&
	    address.__sockaddr_in__->sin_addr.s_addr ==
		htonl(INADDR_LOOPBACK) &&
	    bind(fd, &own, sizeof(own)) < 0)
		return -1;
	return NEXT(connect)(fd, address, len);
}

static const char *
redirect(const char *path, char buffer[PATH_MAX])
{
	const char *account = getenv("POD_ACCOUNT");

	if (account == NULL || strncmp(path, ACCOUNT, strlen(ACCOUNT)) != 0)
		return path;
	(void)snprintf(
	    buffer, PATH_MAX, "%s/%s", account, path + strlen(ACCOUNT));
	return buffer;
}

int
open(const char *path, int flags, ...)
{
	char buffer[PATH_MAX];
	mode_t mode = 0;
	va_list ap;

	va_start(ap, flags);
	if ((flags & O_CREAT) || (flags & O_TMPFILE) == O_TMPFILE)
		mode = va_arg(ap, mode_t);
	va_end(ap);
	return NEXT(open)(redirect(path, buffer), flags, mode);
}

FILE *
fopen(const char *path, const char *mode)
{
	char buffer[PATH_MAX];

	return NEXT(fopen)(redirect(path, buffer), mode);
}

FILE *
fopen64(const char *path, const char *mode)
{
	return fopen(path, mode);
}
