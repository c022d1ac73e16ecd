/*
 * coprocess.c - a program that answers each line of input with a line of
 * output.
 */
#include "raftctl/command/process/coprocess.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/program/child.h"

#define READ_LEN (64u * 1024)

int
coproc_start(struct coproc *p, char **argv)
{
	int in[2], out[2], error;

	*p = (struct coproc){.in = -1, .out = -1};
	if (pipe2(in, O_CLOEXEC) < 0)
		return -errno;
	if (pipe2(out, O_CLOEXEC) < 0) {
		error = -errno;
		(void)close(in[0]);
		(void)close(in[1]);
		return error;
	}
	error = child_start(
	    &(struct child){
		.argv = argv, .in = in[0], .out = out[1], .err = CHILD_SAME},
	    &p->pid);
	(void)close(in[0]);
	(void)close(out[1]);
	p->in = in[1];
	p->out = out[0];
	(void)fcntl(p->in, F_SETFL, O_NONBLOCK);
	(void)fcntl(p->out, F_SETFL, O_NONBLOCK);
	if (error < 0) {
		(void)close(p->in);
		(void)close(p->out);
	}
	return error;
}

/* ---- input and output ------------------------------------------------- */

static int
write_input(struct coproc *p)
{
	ssize_t n = write(
	    p->in, p->input.data + p->input_sent, p->input.len - p->input_sent);

	if (n < 0)
		return errno == EAGAIN || errno == EINTR ? 0 : -errno;
	p->input_sent += (size_t)n;
	if (p->input_sent == p->input.len) {
		mp_buf_reset(&p->input);
		p->input_sent = 0;
	}
	return 0;
}

/* Read available answers.  Return 0, or -EPIPE after the end of the output. */
static int
read_output(struct coproc *p)
{
	uint8_t *room;
	ssize_t n;

	if (p->output_read > 0) {
		p->output.len -= p->output_read;
		p->output_searched -= p->output_read;
		memmove(p->output.data, p->output.data + p->output_read,
		    p->output.len);
		p->output_read = 0;
	}
	room = mp_buf_reserve(&p->output, READ_LEN);
	if (room == NULL)
		return -ENOMEM;
	n = read(p->out, room, READ_LEN);
	if (n < 0)
		return errno == EAGAIN || errno == EINTR ? 0 : -errno;
	p->output.len += (size_t)n;
	return n == 0 ? -EPIPE : 0;
}

/*
 * Transfer data in both directions.  Return 1 if data was transferred within
 * wait_ms, else 0.
 */
static int
transfer_data(struct coproc *p, int wait_ms)
{
	struct pollfd f[2] = {
	    {.fd = p->out, .events = POLLIN},
	    {.fd = p->input.len > p->input_sent ? p->in : -1,
		.events = POLLOUT},
	};
	int n, error = 0;

	/* A deferred signal must not end a wait that has no time limit. */
	do
		n = poll(f, 2, wait_ms);
	while (n < 0 && errno == EINTR && wait_ms < 0);
	if (n <= 0)
		return n == 0 || errno == EINTR ? 0 : -errno;
	if (f[0].revents != 0)
		error = read_output(p);
	/* A program that has closed its input may still write answers. */
	if (error == 0 && f[1].revents != 0 && write_input(p) < 0) {
		mp_buf_reset(&p->input);
		p->input_sent = 0;
	}
	return error < 0 ? error : 1;
}

int
coproc_write_line(
    struct coproc *p, const char *id, const void *line, size_t len)
{
	int moved = 0;

	if (id[0] != '\0') {
		mp_put_raw(&p->input, id, strlen(id));
		mp_put_raw(&p->input, " ", 1);
	}
	mp_put_raw(&p->input, line, len);
	mp_put_raw(&p->input, "\n", 1);
	if (p->input.failed)
		return -ENOMEM;
	while (moved >= 0 && p->input.len - p->input_sent > COPROC_BACKLOG_MAX)
		moved = transfer_data(p, -1);
	return moved < 0 && moved != -EPIPE ? moved : 0;
}

static bool
next_answer(struct coproc *p, struct mp_span *answer)
{
	const uint8_t *from, *newline;

	if (p->output.len == p->output_searched)
		return false;
	newline = memchr(p->output.data + p->output_searched, '\n',
	    p->output.len - p->output_searched);
	if (newline == NULL) {
		p->output_searched = p->output.len;
		return false;
	}
	from = p->output.data + p->output_read;
	*answer = mp_span(from, (size_t)(newline - from));
	p->output_read = p->output_searched =
	    (size_t)(newline - p->output.data) + 1;
	return true;
}

int
coproc_read_answer(struct coproc *p, int wait_ms, struct mp_span *answer)
{
	int moved = 1;

	while (!next_answer(p, answer)) {
		if (p->output.len - p->output_read > COPROC_LINE_MAX)
			return -EMSGSIZE;
		if (moved <= 0)
			return moved;
		moved = transfer_data(p, wait_ms);
	}
	return 1;
}

int
coproc_end(struct coproc *p)
{
	int status;

	(void)close(p->in);
	(void)close(p->out);
	mp_buf_release(&p->input);
	mp_buf_release(&p->output);
	status = child_wait(p->pid);
	return status < 0 ? 127 : status;
}
