/*
 * shell_input.h - read the lines of a script from standard input.
 *
 * The rest of the input belongs to the commands, and to the programs that run
 * after the shell.  So the reader only looks at a block, and then consumes no
 * more than the line.  Where that is impossible, it reads single bytes.
 */
#ifndef RAFTCTL_COMMAND_SHELL_INPUT_H
#define RAFTCTL_COMMAND_SHELL_INPUT_H

#include <sys/types.h>

#include "raftctl/lib/wire/mp.h"

struct shell_input {
	enum { INPUT_BYTES, INPUT_FILE, INPUT_PIPE, INPUT_SOCKET } kind;
	int copy[2]; /* the pipe for tee(2) */
};

void shell_input_open(struct shell_input *);
void shell_input_close(struct shell_input *);
/*
 * Consume a line, and append at most len_max of its bytes, without the newline.
 * Set *len to its full length.  Return 1, 0 at the end of the input, or -errno.
 */
int shell_input_next(
    const struct shell_input *, struct mp_buf *, size_t len_max, size_t *len);

#endif
