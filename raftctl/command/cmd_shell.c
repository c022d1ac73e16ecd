/*
 * cmd_shell.c - shell: run commands from a prompt or from standard input.
 *
 * A line runs as a raftctl command in a child process, which inherits the
 * options of this process.  Therefore, ^C ends only the command, and no command
 * can change the state of the shell.  A script ends at ^C anyway, so it runs
 * the plain commands for keys in this process, where they share a connection.
 */
#include <ctype.h>
#include <errno.h>
#include <getopt.h>
#include <histedit.h>
#include <locale.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <wchar.h>

#include "raftctl/cli/home_cluster.h"
#include "raftctl/cli/kept_connection.h"
#include "raftctl/command/commands.h"
#include "raftctl/command/complete.h"
#include "raftctl/command/shell_input.h"
#include "raftctl/command/shell_words.h"
#include "raftctl/lib/base/text/text_file.h"
#include "raftctl/lib/program/child.h"

#define LINE_LEN_MAX (2u << 20) /* enough for a line with a value */
#define HISTORY_LINES 1000

struct shell {
	struct cli *cli;
	struct cli line; /* of the current command */
	int status;	 /* exit status of the last command */
	bool quit;
	EditLine *el;
	History *history;
	char path[4096]; /* history file; empty: no history */
	char prompt[40];
};

/* ---- commands --------------------------------------------------------- */

static int
run_child(struct shell *s, int argc, char **argv)
{
	int status;
	pid_t pid;

	kept_connection_close();
	(void)fflush(stdout);
	pid = fork();
	if (pid < 0)
		return cli_fail(
		    s->cli, WIRE_BUG, "cannot fork: %s", strerror(errno));
	if (pid == 0) {
		(void)signal(
		    SIGINT, child_was_ignored(SIGINT) ? SIG_IGN : SIG_DFL);
		status = cli_run_line(s->cli, &s->line, argc, argv);
		kept_connection_close();
		_exit(status);
	}
	status = child_wait(pid);
	return status < 0 ? 127 : status;
}

/* Return the index of the first operand after argv[0], or else argc. */
static int
skip_options(const struct program_option *own, int argc, char **argv)
{
	char error[OPTIONS_ERROR_MAX];
	int option;

	optind = 0;
	do
		option =
		    options_next(own, cli_globals(), false, argc, argv, error);
	while (option >= 0);
	return option == OPTIONS_END ? optind : argc;
}

/*
 * Return true if a form of the command, such as "rm QUEUE ID...", ends with a
 * list.  Skip the forms of other subcommands, and lists that need "--".
 */
static bool
has_list_form(const struct command *c, const char *operand)
{
	const char *form = c->args, *end;

	for (; *form != '\0'; form = end + strspn(end, " |")) {
		const size_t name_len = strcspn(form, " ");
		size_t len;

		end = strstr(form, " | ");
		if (end == NULL)
			end = form + strlen(form);
		len = (size_t)(end - form);
		if (islower((unsigned char)*form) &&
		    (strlen(operand) != name_len ||
			strncmp(form, operand, name_len) != 0))
			continue;
		if (memmem(form, len, "...", 3) != NULL &&
		    memmem(form, len, "-- ", 3) == NULL)
			return true;
	}
	return false;
}

/* Return the command of a line, or NULL.  Set *first to its first operand. */
static const struct command *
find_command(const struct shell *s, int argc, char **argv, int *first)
{
	const int name = skip_options(NULL, argc, argv);
	const struct command *c =
	    name < argc ? cli_find_command(s->cli, argv[name]) : NULL;

	if (c != NULL)
		*first =
		    name + skip_options(c->options, argc - name, argv + name);
	return c;
}

static bool
has_dashes(int argc, char **argv, int first)
{
	for (int i = first; i < argc; i++)
		if (strcmp(argv[i], "--") == 0)
			return true;
	return false;
}

/*
 * Return true if the command may take any number of operands.  Other commands
 * refuse the additional words of a comment or of a second command themselves.
 */
static bool
takes_list(const struct shell *s, int argc, char **argv)
{
	int first;
	const struct command *c = find_command(s, argc, argv, &first);

	return c == NULL || has_dashes(argc, argv, first) || first == argc ||
	       has_list_form(c, argv[first]);
}

/*
 * Return true if the line frees what it allocates, starts no program, and
 * changes no state of the process that cli_run_line() does not reset.
 */
static bool
is_plain(const struct shell *s, int argc, char **argv)
{
	static const char *const names[] = {
	    "get", "put", "del", "ls", "ttl", "incr", "txn", "append"};
	int first;
	const struct command *c = find_command(s, argc, argv, &first);

	if (c == NULL || has_dashes(argc, argv, first))
		return false;
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		if (strcmp(c->name, names[i]) == 0)
			return true;
	return false;
}

static void
run_words(struct shell *s, int argc, char **argv)
{
	if (strcmp(argv[1], "exit") == 0 || strcmp(argv[1], "quit") == 0)
		s->quit = true;
	else if (strcmp(argv[1], "shell") == 0)
		s->status = cli_usage(
		    s->cli, "'shell' cannot run inside a raftctl shell");
	else if (s->el == NULL && is_plain(s, argc, argv))
		s->status = cli_run_line(s->cli, &s->line, argc, argv);
	else
		s->status = run_child(s, argc, argv);
}

static void
run_line(struct shell *s, const char *line)
{
	struct errtext et = {""};
	struct shell_words words;
	int error = shell_words_split(&words, line, &et);

	if (error == 0 && words.doubtful != NULL &&
	    takes_list(s, words.argc, words.argv))
		error = errtext(&et, -EINVAL,
		    words.doubtful[0] == '#'
			? "'%.60s' may be a comment or an operand: add a blank "
			  "after the '#', or quote the word"
			: "'%.60s' looks like syntax of sh, which is not "
			  "supported: write one command per line, or quote the "
			  "word",
		    words.doubtful);
	if (error == -ENOMEM)
		s->status = cli_fail(s->cli, WIRE_BUG, "out of memory");
	else if (error < 0)
		s->status = cli_usage(s->cli, "%s", et.text);
	else if (words.argc > 1)
		run_words(s, words.argc, words.argv);
	shell_words_release(&words);
}

/* ---- at a terminal ---------------------------------------------------- */

/* ^C was typed since the prompt appeared. */
static volatile sig_atomic_t is_interrupted;

static void
interrupt_cb(int sig)
{
	(void)sig;
	is_interrupted = 1;
}

/* Wait for input.  Return false after ^C, even if it came before the call. */
static bool
wait_for_input(void)
{
	struct pollfd p = {.fd = STDIN_FILENO, .events = POLLIN};
	sigset_t set, old;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGINT);
	(void)sigprocmask(SIG_BLOCK, &set, &old);
	while (
	    !is_interrupted && ppoll(&p, 1, NULL, &old) < 0 && errno == EINTR)
		continue;
	(void)sigprocmask(SIG_SETMASK, &old, NULL);
	return !is_interrupted;
}

/*
 * Read a character for libedit, and skip invalid bytes.  libedit's own function
 * misses a ^C that arrives between two reads, such as during a completion.
 */
static int
read_character(EditLine *el, wchar_t *c)
{
	mbstate_t state = {0};
	size_t len;
	ssize_t n;
	char byte;

	(void)el;
	do {
		n = wait_for_input() ? read(STDIN_FILENO, &byte, 1) : -1;
		if (n != 1)
			return (int)n;
		len = mbrtowc(c, &byte, 1, &state);
		if (len == (size_t)-1)
			state = (mbstate_t){0};
	} while (len > 1);
	return 1;
}

static char *
get_prompt(EditLine *el)
{
	struct shell *s;

	(void)el_get(el, EL_CLIENTDATA, &s);
	if (s->status == 0)
		(void)snprintf(s->prompt, sizeof(s->prompt), "raftctl> ");
	else
		(void)snprintf(
		    s->prompt, sizeof(s->prompt), "%d raftctl> ", s->status);
	return s->prompt;
}

/*
 * The completion candidates, their count, and the length of their common
 * prefix.
 */
struct found {
	char *text[COMPLETE_MAX];
	size_t count, common;
	char quote[2]; /* open quote before the word, or empty */
};

static void
found_cb(const char *text, void *ctx)
{
	struct found *f = ctx;
	size_t n = 0;

	/* Skip names that would need an escape inside the quotes. */
	if (strpbrk(text, f->quote[0] == '"' ? "\"\\" : f->quote) != NULL)
		return;
	if (f->count == COMPLETE_MAX ||
	    (f->text[f->count] = strdup(text)) == NULL)
		return;
	if (f->count == 0) {
		f->common = strlen(text);
	} else {
		while (n < f->common && text[n] == f->text[0][n])
			n++;
		f->common = n;
	}
	f->count++;
}

static void
list_candidates(const struct found *f)
{
	putchar('\n');
	for (size_t i = 0; i < f->count; i++)
		printf("%s%s", f->text[i],
		    i + 1 == f->count ? "\n"
		    : i % 4 == 3      ? "\n"
				      : "  ");
	(void)fflush(stdout);
}

static unsigned char
insert_completion(EditLine *el, const struct found *f, size_t len)
{
	char rest[WIRE_KEY_LEN_MAX + 80];
	bool is_complete = f->count == 1;

	if (f->count == 0)
		return CC_ERROR;
	if (!is_complete && f->common <= len) {
		list_candidates(f);
		return CC_REDISPLAY;
	}
	/* Insert no space after '=', because a value must follow. */
	if (is_complete && f->text[0][f->common - 1] == '=')
		is_complete = false;
	(void)snprintf(rest, sizeof(rest), "%.*s%s%s", (int)(f->common - len),
	    f->text[0] + len, is_complete ? f->quote : "",
	    is_complete ? " " : "");
	return rest[0] != '\0' && el_insertstr(el, rest) < 0 ? CC_ERROR
							     : CC_REFRESH;
}

/* Complete the word before the cursor, unless it is in a comment. */
static unsigned char
complete_line(EditLine *el, int ch)
{
	const LineInfo *line = el_line(el);
	char *begun =
	    strndup(line->buffer, (size_t)(line->cursor - line->buffer));
	struct shell_words words = {.argc = 0};
	struct found f = {.count = 0};
	unsigned char ret = CC_ERROR;
	char none[] = "";
	struct shell *s;

	(void)ch;
	(void)el_get(el, EL_CLIENTDATA, &s);
	if (begun != NULL && (shell_words_split(&words, begun, NULL) == 0
				     ? !words.has_comment
				     : words.open_quote != '\0')) {
		f.quote[0] = words.open_quote;
		if (!words.ends_in_word)
			words.argv[words.argc++] = none;
		complete_words(s->cli, words.argc - 1, words.argv + 1,
		    words.open_quote != '\0', found_cb, &f);
		ret = insert_completion(
		    el, &f, strlen(words.argv[words.argc - 1]));
	}
	for (size_t i = 0; i < f.count; i++)
		free(f.text[i]);
	shell_words_release(&words);
	free(begun);
	return ret;
}

static int
open_terminal(struct shell *s)
{
	const char *home = getenv("HOME");
	HistEvent ev;

	s->el = el_init("raftctl", stdin, stdout, stderr);
	s->history = history_init();
	if (s->el == NULL || s->history == NULL)
		return -ENOMEM;
	(void)history(s->history, &ev, H_SETSIZE, HISTORY_LINES);
	(void)history(s->history, &ev, H_SETUNIQUE, 1);
	if (home != NULL && (size_t)snprintf(s->path, sizeof(s->path),
				"%s/.raftctl_history", home) >= sizeof(s->path))
		s->path[0] = '\0';
	if (s->path[0] != '\0')
		(void)history(s->history, &ev, H_LOAD, s->path);
	(void)el_set(s->el, EL_CLIENTDATA, s);
	(void)el_set(s->el, EL_EDITOR, "emacs");
	(void)el_set(s->el, EL_PROMPT, get_prompt);
	(void)el_set(s->el, EL_GETCFN, read_character);
	(void)el_set(s->el, EL_HIST, history, s->history);
	(void)el_set(
	    s->el, EL_ADDFN, "raft-complete", "complete", complete_line);
	(void)el_set(s->el, EL_BIND, "^I", "raft-complete", NULL);
	(void)el_source(s->el, NULL);
	return 0;
}

/*
 * Save the history.  Only the user may read the file, because values may be
 * secret.  A user can turn the history off by linking the file to /dev/null.
 * In this case, do not call libedit, which would change the permissions of
 * /dev/null.
 */
static void
save_history(struct shell *s)
{
	struct stat st;
	HistEvent ev;
	mode_t mask;

	if (s->path[0] == '\0' ||
	    (stat(s->path, &st) == 0 && !S_ISREG(st.st_mode)))
		return;
	mask = umask(077);
	(void)history(s->history, &ev, H_SAVE, s->path);
	(void)umask(mask);
}

/* Return the next line that ^C has not discarded, or NULL at the end. */
static const char *
read_terminal_line(struct shell *s)
{
	const char *line;
	int len;

	do {
		if (is_interrupted)
			putchar('\n');
		is_interrupted = 0;
		line = el_gets(s->el, &len);
	} while (is_interrupted);
	return len > 0 ? line : NULL;
}

static void
read_terminal_lines(struct shell *s)
{
	const char *line;
	char *copy;
	HistEvent ev;

	while (!s->quit && (line = read_terminal_line(s)) != NULL) {
		copy = strdup(line);
		if (copy == NULL)
			return;
		copy[strcspn(copy, "\n")] = '\0';
		if (copy[strspn(copy, " \t")] != '\0')
			(void)history(s->history, &ev, H_ENTER, copy);
		run_line(s, copy);
		free(copy);
	}
	if (!s->quit)
		putchar('\n');
	save_history(s);
}

/* ---- from a file or a pipe -------------------------------------------- */

/*
 * Read a command line.  Return false if there are no more lines.  If a line is
 * too long, skip the rest of it, and set *is_complete to false.
 */
static bool
next_line(struct shell *s, const struct shell_input *in, struct mp_buf *b,
    bool *is_complete)
{
	size_t len;
	int got;

	mp_buf_reset(b);
	got = shell_input_next(in, b, LINE_LEN_MAX, &len);
	if (got < 0) {
		errno = -got;
		s->status = cli_fail_file(
		    s->cli, CLI_EXIT_IO, "read", "standard input");
	}
	*is_complete = len <= LINE_LEN_MAX;
	return got > 0 && !b->failed;
}

/* Return a negative number if the line can be run, else the exit status. */
static int
clean_line(struct shell *s, struct mp_buf *b, unsigned number, bool is_complete)
{
	struct errtext et = {""};

	if (!is_complete)
		return cli_fail(s->cli, WIRE_DATA,
		    "line %u is longer than %u bytes, and is not run", number,
		    LINE_LEN_MAX);
	mp_put_raw(b, "", 1);
	if (b->failed)
		return cli_fail(s->cli, WIRE_BUG, "out of memory");
	/* The words are bytes, like the operands of a command. */
	if (text_clean((char *)b->data, b->len - 1, TEXT_BYTES, number, &et) <
	    0)
		return cli_fail(s->cli, WIRE_DATA, "%s", et.text);
	return -1;
}

/* Return the status of the first error, or else of the last command. */
static int
read_input_lines(struct shell *s)
{
	struct shell_input in;
	struct mp_buf line;
	unsigned number = 0;
	bool is_complete;
	int status, error = 0;

	mp_buf_init(&line);
	shell_input_open(&in);
	while (!s->quit && next_line(s, &in, &line, &is_complete)) {
		status = clean_line(s, &line, ++number, is_complete);
		if (status < 0)
			run_line(s, (const char *)line.data);
		else
			s->status = status;
		/* Status 1 is an answer, such as "no such key". */
		if (error == 0 && s->status > 1)
			error = s->status;
	}
	kept_connection_close();
	shell_input_close(&in);
	mp_buf_release(&line);
	return error != 0 ? error : s->status;
}

int
cmd_shell(struct cli *cli, int argc, char **argv)
{
	struct shell s = {.cli = cli};

	if (cli_next_option(cli, argc, argv) == CLI_EXIT)
		return cli->status;
	if (optind < argc)
		return cli_usage(cli, "'shell' takes no operands");
	if (home_open_shell() < 0)
		return cli_fail(cli, WIRE_BUG, "out of memory");
	if (!isatty(STDIN_FILENO))
		return read_input_lines(&s);
	/* ^C must discard the line even if SIGINT was ignored at the start. */
	(void)signal(SIGINT, interrupt_cb);
	(void)setlocale(LC_CTYPE, "");
	if (open_terminal(&s) < 0)
		s.status = cli_fail(cli, WIRE_BUG, "out of memory");
	else
		read_terminal_lines(&s);
	if (s.history != NULL)
		history_end(s.history);
	if (s.el != NULL)
		el_end(s.el);
	return s.status;
}
