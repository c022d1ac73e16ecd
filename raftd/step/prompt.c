/*
 * prompt.c - read and execute commands from a terminal or a pipe.
 */
#include "raftd/step/prompt.h"

#include <err.h>
#include <histedit.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>

#include "raftctl/lib/base/text/text_file.h"
#include "raftd/step/script.h"

#define HISTORY_LINES 1000
#define NAMES_MAX 64

struct prompt {
	struct script script;
	bool is_reported; /* the violation was reported */
	bool quit;
};

static void
print_help(void)
{
	(void)puts("The servers are 1, 2, 3 and so on.  The arguments A->B, "
		   "TYPE and NTH select\nmessages; without them, a command "
		   "applies to all messages.  For example,\n\"deliver 1->2 "
		   "vote\" delivers the vote requests from server 1 to server "
		   "2,\nand \"deliver 3\" delivers message 3 in the output of "
		   "\"look\".\n");
	script_help(stdout);
	(void)puts("  help\n\tprint this help\n  quit\n\texit");
}

static void
start_cluster(struct prompt *p)
{
	char line[] = "cluster 3";

	p->script.out = stdout;
	(void)script_run(&p->script, line);
}

/*
 * Run a command.  This function modifies `line`.  Return 0, or -EINVAL with the
 * reason in script.error.
 */
static int
run_line(struct prompt *p, char *line)
{
	struct cluster *before = p->script.cluster, *c;
	size_t start = strspn(line, " \t"), len;
	uint64_t rejected;
	int ret;

	line += start;
	len = strcspn(line, " \t");
	if (*line == '#')
		return 0;
	if (len == 4 && strncmp(line, "help", len) == 0) {
		print_help();
		return 0;
	}
	if (len == 4 && (strncmp(line, "quit", len) == 0 ||
			    strncmp(line, "exit", len) == 0)) {
		p->quit = true;
		return 0;
	}
	rejected = before->rejected;
	ret = script_run(&p->script, line);
	c = p->script.cluster;
	if (c != before)
		p->is_reported = false;
	else if (c->rejected > rejected && p->script.quiet)
		(void)puts("refused: enter \"loud\" to see the details of "
			   "later commands");
	if (c->broken[0] != '\0' && !p->is_reported) {
		p->is_reported = true;
		if (p->script.quiet)
			(void)printf("BROKEN: %s\n", c->broken);
		(void)printf("A guarantee of Raft is broken%s.\n",
		    c->is_unsafe ? ": this cluster uses an unsafe option" : "");
	}
	return ret;
}

/* ---- a pipe -------------------------------------------------------------- */

int
prompt_pipe(bool echo)
{
	struct prompt p = {.quit = false};
	struct errtext et = {""};
	unsigned number = 0;
	int status = 0;
	char *line = NULL;
	size_t cap = 0;
	ssize_t n;

	start_cluster(&p);
	while (
	    status == 0 && !p.quit && (n = getline(&line, &cap, stdin)) > 0) {
		n -= line[n - 1] == '\n';
		if (text_clean(line, (size_t)n, TEXT_COMMENTED, ++number, &et) <
		    0) {
			warnx("%s", et.text);
			status = EX_DATAERR;
			break;
		}
		if (echo)
			(void)printf(PROMPT "%s\n", line);
		if (run_line(&p, line) < 0) {
			(void)fflush(stdout);
			warnx("line %u: %s", number, p.script.error);
			status = EX_DATAERR;
		}
		/* A program may wait for this output before it sends the next
		 * command. */
		if (fflush(stdout) != 0)
			status = EX_IOERR;
	}
	free(line);
	script_release(&p.script);
	return status;
}

/* ---- a terminal ---------------------------------------------------------- */

static char *
get_prompt(EditLine *el)
{
	static char text[] = PROMPT;

	(void)el;
	return text;
}

/*
 * Extend the first word to the longest common prefix of the matching commands.
 */
static unsigned char
complete_word(EditLine *el, int ch)
{
	const LineInfo *line = el_line(el);
	size_t len = (size_t)(line->cursor - line->buffer), common;
	const char *name[NAMES_MAX];
	char begun[32], rest[40];
	unsigned count;

	(void)ch;
	if (len >= sizeof(begun) || memchr(line->buffer, ' ', len) != NULL)
		return CC_ERROR;
	(void)snprintf(begun, sizeof(begun), "%.*s", (int)len, line->buffer);
	count = script_complete(begun, name, NAMES_MAX);
	if (count == 0)
		return CC_ERROR;
	common = strlen(name[0]);
	for (unsigned i = 1; i < count; i++)
		while (strncmp(name[0], name[i], common) != 0)
			common--;
	if (count > 1 && common == len) {
		for (unsigned i = 0; i < count; i++)
			(void)printf("%s%s", i == 0 ? "\n" : "  ", name[i]);
		(void)putchar('\n');
		(void)fflush(stdout);
		return CC_REDISPLAY;
	}
	(void)snprintf(rest, sizeof(rest), "%.*s%s", (int)(common - len),
	    name[0] + len, count == 1 ? " " : "");
	return el_insertstr(el, rest) < 0 ? CC_ERROR : CC_REFRESH;
}

static void
read_lines(struct prompt *p, EditLine *el, History *past)
{
	const char *line;
	HistEvent ev;
	char *copy;
	int len;

	while (!p->quit && (line = el_gets(el, &len)) != NULL && len > 0) {
		if ((copy = strdup(line)) == NULL)
			return;
		copy[strcspn(copy, "\n")] = '\0';
		if (copy[strspn(copy, " \t")] != '\0')
			(void)history(past, &ev, H_ENTER, copy);
		if (run_line(p, copy) < 0)
			(void)printf("%s\n", p->script.error);
		free(copy);
	}
	if (!p->quit)
		(void)putchar('\n');
}

int
prompt_terminal(void)
{
	struct prompt p = {.quit = false};
	EditLine *el = el_init("raftstep", stdin, stdout, stderr);
	History *past = history_init();
	HistEvent ev;

	if (el == NULL || past == NULL)
		err(EX_OSERR, "cannot read from the terminal");
	(void)history(past, &ev, H_SETSIZE, HISTORY_LINES);
	(void)el_set(el, EL_SIGNAL, 1);
	(void)el_set(el, EL_EDITOR, "emacs");
	(void)el_set(el, EL_PROMPT, get_prompt);
	(void)el_set(el, EL_HIST, history, past);
	(void)el_set(el, EL_ADDFN, "step-complete", "complete", complete_word);
	(void)el_set(el, EL_BIND, "^I", "step-complete", NULL);
	(void)el_source(el, NULL);
	(void)puts("Three new servers are running.  Try \"timeout 1\", "
		   "\"look\", \"deliver\" and \"help\".\nraftkit-learn(7) is "
		   "a guided tour.");
	start_cluster(&p);
	read_lines(&p, el, past);
	script_release(&p.script);
	history_end(past);
	el_end(el);
	return 0;
}
