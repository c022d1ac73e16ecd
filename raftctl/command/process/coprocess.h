/*
 * coprocess.h - a program that answers each line of input with a line of
 * output.
 *
 * The answers come in the order of the input.  The caller and the program do
 * not block each other, because this module buffers unread input and unread
 * answers.
 */
#ifndef RAFTCTL_COMMAND_PROCESS_COPROCESS_H
#define RAFTCTL_COMMAND_PROCESS_COPROCESS_H

#include <stdint.h>
#include <sys/types.h>

#include "raftctl/lib/wire/mp.h"

#define COPROC_LINE_MAX (1u << 20) /* longest answer */
/*
 * coproc_write_line() blocks while more than this many bytes of input are
 * queued for the program
 */
#define COPROC_BACKLOG_MAX (1u << 20)

struct coproc {
	pid_t pid;
	/* pipes to and from the program */
	int in, out;
	struct mp_buf input;
	size_t input_sent; /* bytes of `input` that were sent */
	struct mp_buf output;
	/* how many bytes of `output` the caller has read, and how many were
	 * searched for a newline */
	size_t output_read, output_searched;
};

/* Start the program.  Return 0, or -errno if it cannot be run. */
int coproc_start(struct coproc *, char **argv);
/*
 * Send a line, which must not contain a newline.  If `id` is not empty, prefix
 * the line with `id` and a space.  Block while more than COPROC_BACKLOG_MAX
 * bytes are queued for the program.  Return 0 or -errno.
 */
int coproc_write_line(
    struct coproc *, const char *id, const void *, size_t len);
/*
 * Read the next answer, without its newline.  The answer is valid until the
 * next call.  Return 1 on success, or 0 if no answer has arrived in time.
 * Return -EPIPE if the program has ended, and -EMSGSIZE if the answer is longer
 * than COPROC_LINE_MAX.
 */
int coproc_read_answer(struct coproc *, int wait_ms, struct mp_span *answer);
/*
 * Close the program's standard input, and wait for the program to exit.  Return
 * its exit status, or 128 plus the number of the signal that killed it.
 */
int coproc_end(struct coproc *);

#endif
