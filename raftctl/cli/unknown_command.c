/*
 * unknown_command.c - suggest a command for a word that raftctl does not know.
 */
#include "raftctl/cli/unknown_command.h"

#include <string.h>

/*
 * Commands of other programs, such as etcdctl, and what to use instead.
 * Without a hint, a user who typed 'rm' might try 'remove', which removes a
 * server.
 */
static const struct {
	const char *word, *advice;
} foreign[] = {
    {"alarm", "'health' lists the problems; an alarm ends with its cause"},
    {"auth", "'user' manages users; see raftkit-etcd-auth(7) for the rest"},
    {"backup", "did you mean 'raftsnap save'?"},
    {"cat", "did you mean 'get'?"},
    {"compaction", "did you mean 'compact REV'?"},
    {"defrag", "none is needed, but 'compact' truncates a server's log"},
    {"delete", "did you mean 'del'?"},
    {"endpoint", "did you mean 'status --all', 'health' or 'hash --all'?"},
    {"keys", "did you mean 'ls'?"},
    {"list", "did you mean 'ls'?"},
    {"member", "did you mean 'members', 'add', 'promote' or 'remove'?"},
    {"move-leader", "did you mean 'transfer'?"},
    {"restore", "did you mean 'raftsnap restore'?"},
    {"rm", "did you mean 'del'?"},
    {"role", "'user' manages users; see raftkit-etcd-auth(7) for roles"},
    {"version", "did you mean '--version'?"},
};

/*
 * Return true if `word` is `name` with one typo: a wrong, missing or extra
 * letter, or two swapped letters.
 */
static bool
is_typo(const char *word, const char *name)
{
	size_t a = strlen(word), b = strlen(name);

	for (; a > 0 && b > 0 && *word == *name; a--, b--) {
		word++;
		name++;
	}
	while (a > 0 && b > 0 && word[a - 1] == name[b - 1]) {
		a--;
		b--;
	}
	return (a <= 1 && b <= 1) ||
	       (a == 2 && b == 2 && word[0] == name[1] && word[1] == name[0]);
}

int
cli_fail_unknown_command(struct cli *cli, const char *word)
{
	for (size_t i = 0; i < sizeof(foreign) / sizeof(foreign[0]); i++)
		if (strcmp(word, foreign[i].word) == 0)
			return cli_usage(cli, "unknown command '%s'; %s", word,
			    foreign[i].advice);
	for (const struct command *c = cli->commands; c->name != NULL; c++)
		if (is_typo(word, c->name))
			return cli_usage(cli,
			    "unknown command '%s'; did you mean '%s'?", word,
			    c->name);
	return cli_usage(cli, "unknown command '%s'", word);
}
