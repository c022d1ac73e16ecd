/*
 * shell_words.h - split a line of `raftctl shell` into words.
 *
 * Quotes, backslashes and comments are those of sh(1).  There are no operators
 * and no substitutions.  If a line seems to use them, the caller must decide
 * whether its remaining words can become operands, for example keys to delete.
 */
#ifndef RAFTCTL_COMMAND_SHELL_WORDS_H
#define RAFTCTL_COMMAND_SHELL_WORDS_H

#include <stdbool.h>
#include <stddef.h>

#include "raftctl/lib/base/errtext.h"

struct shell_words {
	/* "raftctl", the words and NULL; `argc` includes the first */
	char **argv;
	int argc;
	/* the first word that may be an operator or a comment, or NULL */
	const char *doubtful;
	bool ends_in_word; /* no blank follows the last word */
	bool has_comment;
	char open_quote; /* with -EINVAL: the last word lacks this character */
	char *text;	 /* storage of the words */
};

/*
 * Return 0, -ENOMEM, or -EINVAL with the reason in the errtext.  Release the
 * words in each case.
 */
int shell_words_split(struct shell_words *, const char *line, struct errtext *);
void shell_words_release(struct shell_words *);

#endif
