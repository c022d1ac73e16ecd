/*
 * shell_words.c - split a line of `raftctl shell` into words.
 */
#include "raftctl/command/shell_words.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define PROGRAM "raftctl"
#define BLANKS " \t"
#define OPERATORS ";&|<>`"
#define SPECIAL BLANKS OPERATORS "\\\"'$"

/* A word of the line, before its quotes are removed. */
struct word {
	const char *begin, *end;
	/* the first and the last unquoted operator, or NULL */
	const char *first_operator, *last_operator;
	char open_quote;
};

static bool
ends_word(char c)
{
	return c == '\0' || strchr(BLANKS, c) != NULL;
}

/* Return true if only a comment, or nothing, follows the blanks at `p`. */
static bool
ends_command(const char *p)
{
	p += strspn(p, BLANKS);
	return *p == '\0' || (*p == '#' && ends_word(p[strspn(p, "#")]));
}

/* Copy the word at w->begin without its quotes to *to, and advance *to. */
static int
read_word(struct word *w, char **to, struct errtext *et)
{
	const char *p = w->begin;
	char quote = '\0';

	for (; quote == '\0' ? !ends_word(*p) : *p != '\0'; p++) {
		const size_t ordinary = strcspn(p, SPECIAL);

		if (ordinary > 0) {
			*to = mempcpy(*to, p, ordinary);
			p += ordinary - 1;
			continue;
		}
		if (*p == '\\' && quote == '\0' && p[1] == '\0')
			return errtext(et, -EINVAL,
			    "the line ends with a backslash, but a command "
			    "cannot continue on the next line");
		if (*p == '\\' && quote != '\'' && p[1] != '\0' &&
		    (quote == '\0' || strchr("$`\"\\", p[1]) != NULL)) {
			*(*to)++ = *++p;
		} else if (*p == quote) {
			quote = '\0';
		} else if (quote == '\0' && (*p == '"' || *p == '\'')) {
			quote = *p;
		} else {
			if (quote == '\0' && (strchr(OPERATORS, *p) != NULL ||
						 strncmp(p, "$(", 2) == 0))
				w->last_operator = p;
			if (w->first_operator == NULL)
				w->first_operator = w->last_operator;
			*(*to)++ = *p;
		}
	}
	*(*to)++ = '\0';
	w->end = p;
	w->open_quote = quote;
	return quote == '\0' ? 0
			     : errtext(et, -EINVAL, "missing closing quote");
}

/*
 * Return true if the newest word may be syntax of sh(1).  Scripts have unquoted
 * operands such as #ff0000 and auth0|123.  Accept them where a misreading
 * cannot add operands: at the end of the command.
 */
static bool
is_doubtful(const struct shell_words *s, const struct word *w)
{
	const bool is_last = ends_command(w->end);

	if (*w->begin == '#' && !(is_last && s->argc == 3))
		return true;
	return w->first_operator != NULL &&
	       (!is_last || w->first_operator == w->begin ||
		   w->last_operator + 1 == w->end);
}

/* Count the runs of blanks, which limit the number of words. */
static size_t
count_blanks(const char *p)
{
	size_t count = 0;

	for (; (p = strpbrk(p, BLANKS)) != NULL; p += strspn(p, BLANKS))
		count++;
	return count;
}

int
shell_words_split(struct shell_words *s, const char *line, struct errtext *et)
{
	const size_t len = strlen(line);
	const char *p = line + strspn(line, BLANKS);
	int error = 0;
	char *to;

	*s = (struct shell_words){
	    .argv = calloc(count_blanks(line) + 4, sizeof(char *)),
	    .text = malloc(sizeof(PROGRAM) + len + 1)};
	if (s->argv == NULL || s->text == NULL)
		return -ENOMEM;
	s->argv[s->argc++] = s->text;
	to = mempcpy(s->text, PROGRAM, sizeof(PROGRAM));
	while (error == 0 && !ends_command(p) && !(s->argc == 1 && *p == '#')) {
		struct word w = {.begin = p, .end = p};

		s->argv[s->argc++] = to;
		error = read_word(&w, &to, et);
		if (s->doubtful == NULL && is_doubtful(s, &w))
			s->doubtful = s->argv[s->argc - 1];
		s->open_quote = w.open_quote;
		s->ends_in_word = *w.end == '\0';
		p = w.end + strspn(w.end, BLANKS);
	}
	s->has_comment = *p == '#';
	return error;
}

void
shell_words_release(struct shell_words *s)
{
	free(s->argv);
	free(s->text);
}
