/*
 * output_spool.c - write to a pipe without waiting for its reader.
 */
#include "raftctl/lib/program/output/output_spool.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"

/* Total wait for the reader.  A fast reader therefore needs no file. */
#define PATIENCE_MS 100
#define FILE_LEN_MAX (UINT64_C(1) << 30) /* $TMPDIR can be in memory */

static struct {
	/* the newest bytes; a pipe with room accepts them without blocking */
	uint8_t block[PIPE_BUF];
	size_t len;
	uint64_t waited_ms;
	bool has_tried_file;
	int fd;
	/* The file has whole blocks, and those from head to tail are unsent. */
	uint64_t head, tail, tail_max;
} spool;

/* Return true if a write would not block.  It can still fail. */
static bool
is_writable(int timeout_ms)
{
	struct pollfd p = {.fd = STDOUT_FILENO, .events = POLLOUT};

	return poll(&p, 1, timeout_ms) > 0;
}

static bool
wait_briefly(void)
{
	uint64_t begun_ms;
	bool is_ready = is_writable(0);

	if (is_ready || spool.waited_ms >= PATIENCE_MS)
		return is_ready;
	begun_ms = mono_ms();
	is_ready = is_writable((int)(PATIENCE_MS - spool.waited_ms));
	spool.waited_ms += mono_ms() - begun_ms;
	return is_ready;
}

static int
send_bytes(const uint8_t *p, size_t len)
{
	while (len > 0) {
		const ssize_t n = write(STDOUT_FILENO, p, len);

		if (n >= 0) {
			p += n;
			len -= (size_t)n;
		} else if (errno == EAGAIN) {
			(void)is_writable(-1);
		} else if (errno != EINTR) {
			return -errno;
		}
	}
	return 0;
}

/* Send the file's blocks: all of them, or as many as the pipe accepts now. */
static int
send_file(bool waits)
{
	uint8_t block[PIPE_BUF];
	int error = 0;

	while (error == 0 && spool.head < spool.tail &&
	       (waits || is_writable(0))) {
		if (pread(spool.fd, block, sizeof(block), (off_t)spool.head) !=
		    (ssize_t)sizeof(block))
			return -EIO;
		spool.head += sizeof(block);
		error = send_bytes(block, sizeof(block));
	}
	if (spool.head == spool.tail)
		spool.head = spool.tail = 0;
	return error;
}

/* Create the file.  Leave half of the free space, which a server may need. */
static void
open_file(void)
{
	const char *dir = getenv("TMPDIR");
	struct rlimit limit;
	struct statvfs fs;

	spool.has_tried_file = true;
	spool.fd = open(dir != NULL && dir[0] != '\0' ? dir : "/tmp",
	    O_TMPFILE | O_EXCL | O_RDWR | O_CLOEXEC, 0600);
	if (spool.fd < 0 || fstatvfs(spool.fd, &fs) < 0 ||
	    getrlimit(RLIMIT_FSIZE, &limit) < 0)
		return;
	spool.tail_max = MIN((uint64_t)fs.f_bavail * fs.f_frsize / 2,
	    MIN(FILE_LEN_MAX, limit.rlim_cur));
}

/* Move the full block to the file.  Return false if the file has no room. */
static bool
store_block(void)
{
	if (!spool.has_tried_file)
		open_file();
	if (spool.tail + spool.len > spool.tail_max ||
	    pwrite(spool.fd, spool.block, spool.len, (off_t)spool.tail) !=
		(ssize_t)spool.len)
		return false;
	spool.tail += spool.len;
	spool.len = 0;
	return true;
}

static int
pass_block(void)
{
	const int error = send_file(false);

	if (error < 0)
		return error;
	if (spool.tail == 0 && wait_briefly())
		return output_spool_flush();
	return store_block() ? 0 : output_spool_flush();
}

int
output_spool_write(const void *bytes, size_t len)
{
	const uint8_t *p = bytes;
	int error = 0;

	while (error == 0 && len > 0) {
		const size_t n = MIN(len, sizeof(spool.block) - spool.len);

		memcpy(spool.block + spool.len, p, n);
		spool.len += n;
		p += n;
		len -= n;
		if (spool.len == sizeof(spool.block))
			error = pass_block();
	}
	return error;
}

int
output_spool_flush(void)
{
	const size_t len = spool.len;
	const int error = send_file(true);

	spool.len = 0;
	return error < 0 ? error : send_bytes(spool.block, len);
}

void
output_spool_reset(void)
{
	if (spool.has_tried_file && spool.fd >= 0)
		(void)close(spool.fd);
	memset(&spool, 0, sizeof(spool));
}
