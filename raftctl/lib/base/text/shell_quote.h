/*
 * shell_quote.h - print commands that a user can paste into a shell.
 */
#ifndef RAFTCTL_LIB_BASE_TEXT_SHELL_QUOTE_H
#define RAFTCTL_LIB_BASE_TEXT_SHELL_QUOTE_H

#include <stdio.h>
#include <string.h>

/* Print a word of a command line, with quotes if a shell needs them. */
static inline void
shell_put_word(FILE *to, const char *word)
{
	static const char plain[] = "abcdefghijklmnopqrstuvwxyz"
				    "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
				    "0123456789_-+=.,:/%@";

	if (word[0] != '\0' && word[strspn(word, plain)] == '\0') {
		(void)fputs(word, to);
		return;
	}
	(void)fputc('\'', to);
	for (; *word != '\0'; word++)
		if (*word == '\'')
			(void)fputs("'\\''", to);
		else
			(void)fputc(*word, to);
	(void)fputc('\'', to);
}

#endif
