/*
 * shell_input.c - read the lines of a script from standard input.
 */
#include "raftctl/command/shell_input.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

/* Most lines are short, and the rest of a block is read again. */
#define BLOCK_LEN_MIN 256
#define BLOCK_LEN_MAX 65536

void
shell_input_open(struct shell_input *in)
{
	struct stat st;

	in->kind = INPUT_BYTES;
	if (fstat(STDIN_FILENO, &st) < 0)
		return;
	if (S_ISREG(st.st_mode) && lseek(STDIN_FILENO, 0, SEEK_CUR) >= 0)
		in->kind = INPUT_FILE;
	else if (S_ISFIFO(st.st_mode) && pipe2(in->copy, O_CLOEXEC) == 0)
		in->kind = INPUT_PIPE;
	else if (S_ISSOCK(st.st_mode))
		in->kind = INPUT_SOCKET;
}

void
shell_input_close(struct shell_input *in)
{
	if (in->kind != INPUT_PIPE)
		return;
	(void)close(in->copy[0]);
	(void)close(in->copy[1]);
}

/* Copy the next bytes without consuming them.  Return like read(2). */
static ssize_t
peek(const struct shell_input *in, char *block, size_t len)
{
	ssize_t n;

	switch (in->kind) {
	case INPUT_FILE:
		return pread(
		    STDIN_FILENO, block, len, lseek(STDIN_FILENO, 0, SEEK_CUR));
	case INPUT_PIPE:
		n = tee(STDIN_FILENO, in->copy[1], len, 0);
		return n > 0 ? read(in->copy[0], block, (size_t)n) : n;
	case INPUT_SOCKET:
		return recv(STDIN_FILENO, block, len, MSG_PEEK);
	case INPUT_BYTES:
		break;
	}
	return -1;
}

/* Read up to `len` bytes, but none after a newline.  Return like read(2). */
static ssize_t
read_piece(const struct shell_input *in, char *block, size_t len)
{
	const ssize_t n = peek(in, block, len);
	const char *newline;

	if (n <= 0) /* read(2) tells the end, or the error */
		return read(STDIN_FILENO, block, 1);
	newline = memchr(block, '\n', (size_t)n);
	return read(STDIN_FILENO, block,
	    (size_t)(newline != NULL ? newline + 1 - block : n));
}

int
shell_input_next(const struct shell_input *in, struct mp_buf *line,
    size_t len_max, size_t *len)
{
	char block[BLOCK_LEN_MAX];
	bool has_ended = false;

	for (*len = 0; !has_ended;) {
		ssize_t n = read_piece(
		    in, block, MIN(BLOCK_LEN_MIN + 4 * *len, sizeof(block)));

		if (n <= 0)
			return n < 0 ? -errno : *len > 0;
		has_ended = block[n - 1] == '\n';
		n -= has_ended;
		if (*len < len_max)
			mp_put_raw(line, block, MIN((size_t)n, len_max - *len));
		*len += (size_t)n;
	}
	return 1;
}
